/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads the kernel's iSCSI sessions from sysfs, whichever program has created them. @root is "" or an
 * alternative root directory, and @sid the number of a session, which is never 0.
 */
#pragma once

#include <stdint.h>

#include "files.h"
#include "pathd/iscsi-name.h"

#define KERNEL_SESSION_DIR "%s/sys/class/iscsi_session/session%u" /* a format for @root and @sid */
#define KERNEL_CONNECTION_DIR "%s/sys/class/iscsi_connection/connection%u:0"

/** Iterates over the sessions in ascending order. This declares @sid. */
#define kernel_sessions_each(sid, root)                   \
	FILES_HOLD(sid##_all, kernel_sessions_list(root)) \
	for (uint32_t sid; (sid = kernel_sessions_next(&sid##_all)) != 0;)

struct files kernel_sessions_list(const char *root);
uint32_t kernel_sessions_next(struct files *sessions);

/** Returns the session that a sysfs path leads through, without resolving links, or 0. */
uint32_t kernel_session_in_path(const char *path);

/** These read an attribute of the session, of its connection, and of its iSCSI host; see file_line(). */
struct file_text kernel_session_read(const char *root, uint32_t sid, const char *name);
struct file_text kernel_connection_read(const char *root, uint32_t sid, const char *name);
struct file_text kernel_session_read_host(const char *root, uint32_t sid, const char *name);

/** Gets the number of the session's SCSI host. Returns false if the session does not exist. */
bool kernel_session_host(const char *root, uint32_t sid, uint32_t *host);

/** Returns open-iscsi's name for the driver: "tcp", "iser", that of an offload HBA, or "" if unknown. */
struct file_text kernel_session_driver(const char *root, uint32_t sid);

/** Returns the portal that the session was created for, before any redirect. Never waits for a reconnect. */
struct iscsi_address kernel_session_portal(const char *root, uint32_t sid);

/** Returns the process that has created the session, or -1 for pathd and for the firmware of an HBA. */
long long kernel_session_creator(const char *root, uint32_t sid);

/**
 * Returns pathd's mark, "pathd:ISID:SLOT:TSIH[:INTERFACE]", or "" if pathd has never logged the session
 * in. See kernel/netlink/parameters.h.
 */
struct file_text kernel_session_mark(const char *root, uint32_t sid);

/** Returns the sysfs directories of the session's disks. */
struct files kernel_session_disks(const char *root, uint32_t sid);
