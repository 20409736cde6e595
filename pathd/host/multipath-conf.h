/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What multipath.conf keeps multipathd away from. */
#pragma once

#include <stdbool.h>

/**
 * multipath_conf_blacklists - read /etc/multipath.conf and /etc/multipath/conf.d below @root.
 * @iscsi: the blacklist names every disk of an iSCSI session
 * @all: it names every SCSI disk
 *
 * Whole kinds count only, by protocol, devnode or wwid; a file that cannot be read names nothing.
 */
void multipath_conf_blacklists(const char *root, bool *iscsi, bool *all);
