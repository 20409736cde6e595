/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Applies later edits of the files of open-iscsi and multipath-tools to the running daemon. */
#pragma once

#include "pathctl/cli/context.h"

struct plan;

/** import_edited - apply /etc/multipath.conf or a new name in initiatorname.iscsi to the daemon. */
enum status import_edited(struct context *context, const char *path);

/** import_report_reload - report in @plan the map settings that a @reply to Reload has not applied. */
void import_report_reload(struct plan *plan, struct json_object *reply);
