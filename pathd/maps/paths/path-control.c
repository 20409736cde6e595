/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Disables and reinstates one path, or a set of paths. */
#include <errno.h>

#include "maps/health/health.h"
#include "maps/records/records.h"
#include "paths.h"
#include "pathd/cause.h"

static bool has_id(const struct path_set *set, uint32_t path_id)
{
	for (size_t i = 0; i < set->id_count; i++)
		if (set->ids[i] == path_id)
			return true;
	return false;
}

static bool is_in_set(const struct path *path, const struct path_set *set)
{
	return set->sessions[path->nexus->id] || has_id(set, path->id);
}

/* @set: the paths that are disabled together with @path; NULL: none */
static bool is_last_path(const struct path *path, const struct path_set *set)
{
	const struct path *other;

	if (!path->map || !path->map->published || path_rank(path) < RANK_LAST_RESORT)
		return false;
	list_for_each(other, &path->map->paths, in_map)
		if (other != path && !(set && is_in_set(other, set)) &&
		    path_allows(other, PATH_HOLDS_IO | PATH_HOLD_LOGOUT | PATH_HOLD_UNRESPONSIVE))
			return false;
	return true;
}

static int refuse_plain_disk(const struct path *path, struct fault *fault)
{
	return fault_set(fault, -EOPNOTSUPP,
			 "cannot disable the path: /dev/%s is a plain disk, whose I/O does not "
			 "pass through a map; to stop its I/O, use `pathctl lun detach`",
			 path_device(path, (char[32]){ 0 }));
}

int manager_path_fail(struct manager *manager, uint32_t path_id, bool force, struct fault *fault)
{
	struct path *path = path_find(manager, path_id);

	if (!path)
		return fault_set_cause(fault, CAUSE_PATH_NOT_FOUND, -ENOENT, "path %u not found",
				       path_id);
	if (path_is_released(path))
		return refuse_plain_disk(path, fault);
	if (!force && is_last_path(path, NULL))
		return fault_set_cause(fault, CAUSE_LAST_PATH, -EBUSY,
				       "this is the last usable path of map %s",
				       path->map->record->stored.name);
	path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_ADMIN_FAIL });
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

/* ---- sets of paths ---- */

static int check_set(struct manager *manager, const struct path_set *set, struct fault *fault)
{
	for (uint32_t id = 0; id < PLANE_SESSIONS_MAX; id++)
		if (set->sessions[id] && !nexus_by_id(manager, id))
			return fault_set_cause(fault, CAUSE_SESSION_NOT_FOUND, -ENOENT,
					       "session %u not found", id);
	for (size_t i = 0; i < set->id_count; i++)
		if (!path_find(manager, set->ids[i]))
			return fault_set_cause(fault, CAUSE_PATH_NOT_FOUND, -ENOENT,
					       "path %u not found", set->ids[i]);
	return 0;
}

static int check_fail(const struct path *path, const struct path_set *set, bool force,
		      struct fault *fault)
{
	char name[32];

	if (path_is_released(path) && has_id(set, path->id))
		return refuse_plain_disk(path, fault);
	if (force)
		return 0;
	if (path_is_released(path) && path->nexus->number != 0)
		return fault_set_cause(fault, CAUSE_LAST_PATH, -EBUSY,
				       "cannot disable the paths: the plain disk /dev/%s of %s has "
				       "no other path",
				       path_device(path, name), path->nexus->target);
	if (is_last_path(path, set))
		return fault_set_cause(
			fault, CAUSE_LAST_PATH, -EBUSY,
			"cannot disable the paths: map %s would lose its last usable path",
			path->map->record->stored.name);
	return 0;
}

int manager_paths_fail(struct manager *manager, const struct path_set *set, bool force,
		       struct fault *fault)
{
	struct nexus *nexus;
	struct path *path;
	int count = 0;

	if (check_set(manager, set, fault) < 0)
		return -ENOENT;
	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node) {
			const int code = is_in_set(path, set) ? check_fail(path, set, force, fault)
							      : 0;

			if (code < 0)
				return code;
		}
	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node) {
			if (!is_in_set(path, set) || !path->map || path->dsm.admin_failed)
				continue;
			path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_ADMIN_FAIL });
			count++;
		}
	return count;
}

int manager_paths_reinstate(struct manager *manager, const struct path_set *set,
			    struct fault *fault)
{
	struct nexus *nexus;
	struct path *path;
	int count = 0;

	if (check_set(manager, set, fault) < 0)
		return -ENOENT;
	list_for_each(nexus, &manager->maps->nexuses, node) {
		/* A session that has been down since a restart has only the notes of its paths. */
		if (set->sessions[nexus->id])
			notes_clear_paths(nexus);
		list_for_each(path, &nexus->paths, node) {
			if (!is_in_set(path, set) || !path->map ||
			    path_state(path) == MANAGER_PATH_UP ||
			    path_state(path) == MANAGER_PATH_STANDBY)
				continue;
			if (has_id(set, path->id) && path_is_slow(path))
				slow_portal_set_accepted(nexus, false);
			reinstate(path);
			count++;
		}
	}
	return count;
}
