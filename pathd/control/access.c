/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/cleanup.h"

#include "util/memory.h"

#include "access.h"

#define GROUPS_FIRST 32

static bool is_member(const struct access_peer *peer, gid_t group)
{
	for (size_t i = 0; i < peer->group_count; i++)
		if (peer->groups[i] == group)
			return true;
	return peer->gid == group;
}

enum access_level access_decide(const struct access_rule *rule, const struct access_peer *peer)
{
	if (peer->uid == 0 || peer->uid == rule->daemon_uid)
		return ACCESS_ALL;
	if (rule->has_group && is_member(peer, rule->group))
		return ACCESS_CONTROL;
	if (rule->has_read_group && is_member(peer, rule->read_group))
		return ACCESS_READ;
	return rule->unprivileged_status ? ACCESS_READ : ACCESS_NONE;
}

/*
 * Return the supplementary groups that the peer had when it connected. Kernels before 4.13 lack
 * SO_PEERGROUPS, so there the list is empty.
 */
static gid_t *read_groups(int fd, size_t *count)
{
	socklen_t length = GROUPS_FIRST * sizeof(gid_t);
	gid_t *groups = memory_new(length);

	*count = 0;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, groups, &length) < 0) {
		const int error = errno;

		free(groups);
		if (error != ERANGE)
			return NULL;
		groups = memory_new(length);
		if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, groups, &length) < 0) {
			free(groups);
			return NULL;
		}
	}
	*count = length / sizeof(gid_t);
	return groups;
}

int access_of_socket(const struct access_rule *rule, int fd, enum access_level *level, uid_t *uid,
		     struct fault *fault)
{
	cleanup(freep) gid_t *groups = NULL;
	struct access_peer peer = { 0 };
	struct ucred credentials;
	socklen_t length = sizeof(credentials);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &length) < 0)
		return fault_set(fault, -errno, "cannot read a control client's credentials: %s",
				 strerror(errno));
	groups = read_groups(fd, &peer.group_count);
	peer.uid = credentials.uid;
	peer.gid = credentials.gid;
	peer.groups = groups;
	*level = access_decide(rule, &peer);
	*uid = credentials.uid;
	return 0;
}
