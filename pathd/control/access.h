/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Access control for the control socket. */
#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "base/fault.h"

enum access_level {
	ACCESS_NONE,
	ACCESS_READ,    /* read-only methods */
	ACCESS_CONTROL, /* all methods except those that are reserved for root */
	ACCESS_ALL,
};

/** The configured access rules. */
struct access_rule {
	uid_t daemon_uid; /* has full access like root, since it controls the daemon anyway */
	gid_t group;      /* valid when has_group */
	bool has_group;
	gid_t read_group; /* valid when has_read_group */
	bool has_read_group;
	bool unprivileged_status;
};

/** The peer's credentials, as reported by the kernel. */
struct access_peer {
	uid_t uid;
	gid_t gid;
	const gid_t *groups; /* supplementary */
	size_t group_count;
};

/**
 * access_decide - return the peer's access level. It has no side effects.
 *
 * Root and the daemon's user have full access, and members of the control group ACCESS_CONTROL.
 * Members of the read group have read access, and so have all users if unprivileged_status is set.
 */
enum access_level access_decide(const struct access_rule *rule, const struct access_peer *peer);

/**
 * access_of_socket - read the peer's credentials from @fd and determine its access level.
 * @uid: receives the peer's user ID, for messages
 *
 * Returns 0, or a negative errno in @fault.
 */
int access_of_socket(const struct access_rule *rule, int fd, enum access_level *level, uid_t *uid,
		     struct fault *fault);
