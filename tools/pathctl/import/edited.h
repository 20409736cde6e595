/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Applies later edits of the files of open-iscsi and multipath-tools to the running daemon. */
#pragma once

#include "pathctl/cli/context.h"

struct plan;

/**
 * import_edited - apply an edit of one of the files in host/old-files.h to the running daemon.
 * @force: stop reporting the parts that cannot be applied
 */
enum status import_edited(struct context *context, const char *path, bool force);

/** import_report_reload - report in @plan the map settings that a @reply to Reload has not applied. */
void import_report_reload(struct plan *plan, struct json_object *reply);

/** import_mark_applied - record in the daemon, if one is running, that all those files are imported. */
void import_mark_applied(const struct context *context);
