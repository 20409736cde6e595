/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Disables and reinstates one path, or all paths of some sessions. */
#include <errno.h>

#include "maps/health/health.h"
#include "maps/records/records.h"
#include "paths.h"
#include "pathd/cause.h"

/* @sessions: those whose paths are disabled together with @path; NULL: none */
static bool is_last_path(const struct path *path, const bool *sessions)
{
	const struct path *other;

	if (!path->map || !path->map->published || path_rank(path) < RANK_LAST_RESORT)
		return false;
	list_for_each(other, &path->map->paths, in_map)
		if (other != path && !(sessions && sessions[other->nexus->id]) &&
		    path_allows(other, PATH_HOLDS_IO | PATH_HOLD_LOGOUT | PATH_HOLD_UNRESPONSIVE))
			return false;
	return true;
}

/* If the data plane reports users only asynchronously, assume that there are some. */
static bool may_have_users(const struct map *map)
{
	return map->users.count > 0 || map->manager->setup.plane_ops->host;
}

int manager_path_fail(struct manager *manager, uint32_t path_id, bool force, struct fault *fault)
{
	struct path *path = path_find(manager, path_id);
	struct dsm_path_event event = { .kind = DSM_PATH_ADMIN_FAIL };
	const struct map *map;

	if (!path)
		return fault_set_cause(fault, CAUSE_PATH_NOT_FOUND, -ENOENT, "path %u not found",
				       path_id);
	if (path_is_released(path))
		return fault_set(
			fault, -EOPNOTSUPP,
			"cannot disable the path: /dev/%s is a plain disk, whose I/O does not "
			"pass through a map; to stop its I/O, use `pathctl lun detach`",
			path_device(path, (char[32]){ 0 }));
	map = path->map;
	if (!force && is_last_path(path, NULL) && may_have_users(map))
		return fault_set_cause(fault, CAUSE_LAST_PATH, -EBUSY,
				       "this is the last usable path of map %s, which %s in use",
				       map->record->stored.name,
				       map->users.count > 0 ? "is" : "may be");
	path_event(path, &event);
	return 0;
}

static void reinstate(struct path *path)
{
	slow_path_clear(path);
	map_touch(path->map);
	path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_ADMIN_REINSTATE });
}

int manager_path_reinstate(struct manager *manager, uint32_t path_id, struct fault *fault)
{
	struct path *path = path_find(manager, path_id);

	if (!path)
		return fault_set_cause(fault, CAUSE_PATH_NOT_FOUND, -ENOENT, "path %u not found",
				       path_id);
	if (path_is_slow(path))
		slow_portal_set_accepted(path->nexus, false);
	reinstate(path);
	return 0;
}

/* ---- all paths of some sessions ---- */

static int check_sessions(struct manager *manager, const bool *sessions, struct fault *fault)
{
	for (uint32_t id = 0; id < PLANE_SESSIONS_MAX; id++)
		if (sessions[id] && !nexus_by_id(manager, id))
			return fault_set_cause(fault, CAUSE_SESSION_NOT_FOUND, -ENOENT,
					       "session %u not found", id);
	return 0;
}

static int check_last_path(const struct path *path, const bool *sessions, struct fault *fault)
{
	char name[32];

	if (path_is_released(path) && path->nexus->number != 0)
		return fault_set_cause(fault, CAUSE_LAST_PATH, -EBUSY,
				       "cannot disable the paths: the plain disk /dev/%s of %s has "
				       "no other path",
				       path_device(path, name), path->nexus->target);
	if (is_last_path(path, sessions))
		return fault_set_cause(
			fault, CAUSE_LAST_PATH, -EBUSY,
			"cannot disable the paths: map %s would lose its last usable path",
			path->map->record->stored.name);
	return 0;
}

int manager_paths_fail(struct manager *manager, const bool *sessions, bool force,
		       struct fault *fault)
{
	struct nexus *nexus;
	struct path *path;
	int count = 0;

	if (check_sessions(manager, sessions, fault) < 0)
		return -ENOENT;
	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node)
			if (!force && sessions[nexus->id] &&
			    check_last_path(path, sessions, fault) < 0)
				return -EBUSY;
	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node) {
			if (!sessions[nexus->id] || !path->map || path->dsm.admin_failed)
				continue;
			path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_ADMIN_FAIL });
			count++;
		}
	return count;
}

int manager_paths_reinstate(struct manager *manager, const bool *sessions, struct fault *fault)
{
	struct nexus *nexus;
	struct path *path;
	int count = 0;

	if (check_sessions(manager, sessions, fault) < 0)
		return -ENOENT;
	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (!sessions[nexus->id])
			continue;
		/* A session that has been down since a restart has only the notes of its paths. */
		notes_clear_paths(nexus);
		list_for_each(path, &nexus->paths, node) {
			if (!path->map || path_state(path) == MANAGER_PATH_UP ||
			    path_state(path) == MANAGER_PATH_STANDBY)
				continue;
			reinstate(path);
			count++;
		}
	}
	return count;
}
