/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The kernel's view of the iSCSI sessions, which is also available while pathd is not running. */
#pragma once

struct json_object;

/** adm_root - return the directory that has "sys": "", or $PATHD_SYSFS_ROOT in tests. */
const char *adm_root(void);

/**
 * adm_sysfs_sessions - list the TCP and iSER sessions in the format of pathd's ListSessions reply.
 *
 * The sessions lack the members that only pathd knows, such as "id".
 */
struct json_object *adm_sysfs_sessions(void);

/**
 * adm_sysfs_add_iscsid_sessions - append the TCP and iSER sessions of iscsid to those of pathd.
 *
 * pathd itself lists such a session only if it has disks. The new entries have the flag "of_iscsid".
 */
void adm_sysfs_add_iscsid_sessions(struct json_object *list, const char *target);
