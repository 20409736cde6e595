/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <stddef.h>

/**
 * session_mark_read - read pathd's mark of an iSCSI session; see kernel/netlink/parameters.h.
 * @dir: the session's directory in /sys/class/iscsi_session
 * @text: receives "pathd:ISID:SLOT:TSIH[:INTERFACE]", truncated to @size bytes
 *
 * Returns false if pathd has never logged the session in. Reads only sysfs.
 */
bool session_mark_read(const char *dir, char *text, size_t size);
