/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Determines which disks the blacklist in multipath.conf excludes from multipathd. */
#pragma once

/**
 * multipath_conf_blacklists - read /etc/multipath.conf and its drop-in files below @root.
 * @iscsi: set to whether the blacklist covers all iSCSI disks
 * @all: set to whether the blacklist covers all SCSI disks
 *
 * Only protocol, devnode and wwid rules that match a whole class of disks are considered, and only
 * if blacklist_exceptions has no rule with the same keyword. An unreadable file is skipped.
 */
void multipath_conf_blacklists(const char *root, bool *iscsi, bool *all);
