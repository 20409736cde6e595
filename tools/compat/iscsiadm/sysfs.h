/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The kernel's view of the iSCSI sessions, which is also available while pathd is not running. */
#pragma once

#include <stdint.h>

#define ADM_SYSFS_TEXT_SIZE 256

struct json_object;

/** adm_sysfs - return "/sys", or $PATHD_SYSFS in tests. */
const char *adm_sysfs(void);

/**
 * adm_sysfs_read - read the first line of the file whose path @format gives.
 *
 * Returns @text, which is empty if the attribute is missing or has no value.
 */
const char *adm_sysfs_read(char text[ADM_SYSFS_TEXT_SIZE], const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/**
 * adm_sysfs_session - read the first line of the attribute @name of the session @sid.
 *
 * Returns @text, which is empty if the attribute is missing or has no value.
 */
const char *adm_sysfs_session(char text[ADM_SYSFS_TEXT_SIZE], int64_t sid, const char *name);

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
void adm_sysfs_add_iscsid_sessions(struct json_object *list);
