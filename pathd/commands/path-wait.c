/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Delays the reply to a reinstate command until its paths work. */
#include <errno.h>
#include <stdlib.h>

#include "internal.h"
#include "pathd/cause.h"
#include "maps/paths/paths.h"
#include "util/memory.h"

#define WAIT_S 20 /* our limit: several reconnects and path checks at the default intervals */

struct path_wait {
	struct command_wait wait;
	struct path_set set;
};

/* A standby port and a fenced or passive cluster node deny I/O on purpose. */
static bool works(const struct path *path)
{
	const enum manager_path_state state = path_state(path);
	const struct map *map = path->map;

	if (!map)
		return true;
	if (state == MANAGER_PATH_AWAITING_KEY)
		return map->published && map->published->spec.blocked;
	return (state == MANAGER_PATH_UP || state == MANAGER_PATH_STANDBY) &&
	       path_allows(path, PATH_HOLD_UNRESPONSIVE);
}

static int check_path(const struct path *path, struct fault *fault)
{
	const struct nexus *nexus = path->nexus;

	if (works(path))
		return 0;
	return fault_set_cause(
		fault, CAUSE_PATH_NOT_READY, -ENOLINK,
		"the path of map %s through %s is enabled, but does not work after %d s: %s",
		path->map->record->stored.name, *nexus->portal ? nexus->portal : nexus->target,
		WAIT_S,
		nexus->number == 0                           ? "its session is not logged in"
		: !path_allows(path, PATH_HOLD_UNRESPONSIVE) ? "its session does not respond"
							     : path->origin.last_event);
}

/* A session that has been down since pathd started has no paths yet. */
static int check_session(const struct nexus *nexus, struct fault *fault)
{
	const struct path *path;

	list_for_each(path, &nexus->paths, node)
		if (check_path(path, fault) < 0)
			return fault->code;
	if (nexus->state == MANAGER_SESSION_UP || nexus->presence.acknowledged ||
	    !(nexus->expected || nexus->ever_connected))
		return 0;
	return fault_set_cause(
		fault, CAUSE_PATH_NOT_READY, -ENOLINK,
		"the paths through %s are enabled, but session %u is not up after %d s",
		nexus->portal, nexus->id, WAIT_S);
}

static int check(const struct path_wait *paths, struct fault *fault)
{
	struct manager *manager = paths->wait.manager;
	const struct nexus *nexus;

	for (size_t i = 0; i < paths->set.id_count; i++) {
		const struct path *path = path_find(manager, paths->set.ids[i]);

		if (!path)
			return fault_set_cause(fault, CAUSE_PATH_NOT_FOUND, -ENOENT,
					       "the path was removed while it was being checked");
		if (check_path(path, fault) < 0)
			return fault->code;
	}
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (paths->set.sessions[nexus->id] && nexus->wanted &&
		    check_session(nexus, fault) < 0)
			return fault->code;
	return 0;
}

static void finish(struct path_wait *paths, const struct fault *fault)
{
	command_wait_end(&paths->wait, fault);
	free(paths);
}

static void poll_paths(struct command_wait *wait)
{
	struct path_wait *paths = container_of(wait, struct path_wait, wait);
	struct fault fault = { 0 };
	const int code = check(paths, &fault);

	if (code == -ENOLINK && !command_wait_expired(wait))
		command_wait_again(wait);
	else
		finish(paths, code < 0 ? &fault : NULL);
}

void manager_paths_await(struct manager *manager, const struct path_set *set,
			 const struct manager_reply *reply)
{
	struct path_wait *paths = memory_new(sizeof(*paths));

	paths->set = *set;
	paths->wait.command = command_new(manager, reply);
	command_wait_begin(&paths->wait, manager, &manager->operations->path_waits, WAIT_S * 1000,
			   poll_paths);
	command_wait_again(&paths->wait);
}

void path_waits_free(struct manager *manager)
{
	struct list *waits = &manager->operations->path_waits;

	while (!list_empty(waits))
		finish(list_first(waits, struct path_wait, wait.node),
		       &(struct fault){ .code = -ESHUTDOWN, .text = "pathd is stopping" });
}
