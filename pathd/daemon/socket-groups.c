/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "socket-groups.h"

#include <errno.h>
#include <string.h>

#include "base/fault.h"

#include "control/control.h"
#include "util/log.h"
#include "manager/manager.h"
#include "config/config.h"
#include "host/group.h"

#define WAIT_MS 1000               /* our limit: a healthy name service responds within this time */
#define READ_GROUP "pathd-metrics" /* see packaging/sysusers.conf */

static void set_control_group(void *owner, const char *name, int code, uint32_t gid)
{
	const struct socket_groups *groups = owner;

	if (!groups->manager)
		return;
	if (code == 0)
		control_set_group(groups->control, gid);
	else if (code == -ENOENT)
		log_line(LOG_LEVEL_NOTICE,
			 "control-group %s does not exist, so only root and the daemon's user can "
			 "administer pathd",
			 name);
	else
		log_line(LOG_LEVEL_WARNING,
			 "cannot look up control-group %s: %s; only root and the daemon's user can "
			 "administer pathd",
			 name, strerror(-code));
}

static void set_read_group(void *owner, const char *name, int code, uint32_t gid)
{
	const struct socket_groups *groups = owner;

	if (groups->manager && code == 0)
		control_set_read_group(groups->control, gid);
}

static int set_nbd_group(const struct socket_groups *groups, const char *name, int code,
			 uint32_t gid, struct fault *fault)
{
	if (code == 0)
		return manager_set_socket_group(groups->manager, gid, fault);
	if (code == -ENOENT)
		return fault_set(fault, -EINVAL, "socket-group=%s: no such group", name);
	return fault_set(fault, code, "socket-group=%s: cannot look up the group: %s", name,
			 strerror(-code));
}

static void on_late_nbd_group(void *owner, const char *name, int code, uint32_t gid)
{
	const struct socket_groups *groups = owner;
	struct fault fault = { 0 };

	if (groups->manager && set_nbd_group(groups, name, code, gid, &fault) < 0)
		log_line(LOG_LEVEL_ERROR, "%s%s", fault.text,
			 code < 0 ? "; the group of the NBD sockets is unchanged" : "");
}

static void log_slow_lookup(const char *option, const char *name)
{
	log_line(LOG_LEVEL_WARNING,
		 "%s=%s: the group lookup has not finished; until it does, the members of that group "
		 "have no additional access",
		 option, name);
}

int socket_groups_apply(struct socket_groups *groups, struct pool *pool,
			const struct config *config, struct fault *fault)
{
	const char *name = config->daemon.control_group;
	uint32_t gid = 0;
	int code;

	code = name[0] ? group_find(pool, name, WAIT_MS, &gid, set_control_group, groups) : 0;
	if (code == -EINPROGRESS)
		log_slow_lookup("control-group", name);
	else if (name[0])
		set_control_group(groups, name, code, gid);
	/* A name service that hangs must not occupy all threads of the pool. */
	if (code != -EINPROGRESS || !config->nbd.socket_group[0]) {
		code = group_find(pool, READ_GROUP, WAIT_MS, &gid, set_read_group, groups);
		set_read_group(groups, READ_GROUP, code, gid);
	}
	name = config->nbd.socket_group;
	if (!name[0])
		return 0;
	code = group_find(pool, name, WAIT_MS, &gid, on_late_nbd_group, groups);
	if (code != -EINPROGRESS)
		return set_nbd_group(groups, name, code, gid, fault);
	log_slow_lookup("socket-group", name);
	return 0;
}
