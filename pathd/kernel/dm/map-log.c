/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Logs the desired state of a map at the debug level when it changes.
 *
 * A line takes the state from the result of the decision, and the reason from its inputs. So a wrong
 * decision appears as a contradiction, such as an active path whose session is not up.
 */
#include "map.h"

#include <sys/sysmacros.h>

#include "util/log.h"

/* A map has no UUID before it is published. */
static const char *label(const struct dm_map *map)
{
	return map->uuid[0] ? map->uuid : map->name;
}

static const char *path_state(const struct kernel_path *path)
{
	if (!path->listed)
		return "omitted";
	return dm_map_path_is_active(path) ? "active" : "failed";
}

static const char *path_reason(const struct dm_map *map, const struct kernel_path *path)
{
	if (path->device == 0)
		return "it has no disk";
	if (path->path.mismatched)
		return "its LUN is too small for the map, or is write-protected";
	if (map->spec.blocked)
		return "the map is blocked";
	if (!path->reachable)
		return "its session is not up";
	if (!path->enabled)
		return "it was verified on another nexus";
	if (!path->path.usable)
		return "the manager has not enabled it";
	if (path->size_sectors < map->size_sectors)
		return "its disk is smaller than the map";
	if (!path->listed)
		return "its disk was removed, or belongs to another path";
	if (path->history.trial == PATH_KEPT_FAILED)
		return "it has failed after the no-path deadline";
	if (path->history.failed)
		return "the kernel has failed it, or its disk is not running";
	if (path->history.withdrawn)
		return "its connection is ending or has been replaced";
	if (path->blockage != PATH_NOT_BLOCKED)
		return "its session does not complete requests";
	return "the manager has enabled it";
}

static void log_path(const struct dm_map *map, struct kernel_path *path)
{
	const char *state = path_state(path), *reason = path_reason(map, path);

	if (state == path->logged.state && reason == path->logged.reason)
		return;
	path->logged = (struct logged_decision){ state, reason };
	log_debug("dm %s: path %u (session %u, disk %u:%u) is %s: %s", label(map),
		  path->path.path_id, path->path.session_id, major(path->device),
		  minor(path->device), state, reason);
}

static const char *queueing_reason(const struct dm_map *map)
{
	if (map->spec.blocked)
		return "the map is blocked";
	if (map->spec.no_path == PLANE_NO_PATH_FAIL)
		return "no-path is fail";
	if (map->outage.wait == DM_WAIT_STOPPED)
		return "another program has stopped the queueing";
	if (map->spec.no_path == PLANE_NO_PATH_QUEUE)
		return "no-path is queue";
	return map->outage.wait == DM_WAIT_EXPIRED ? "the no-path timeout has expired"
						   : "the no-path timeout has not expired";
}

static void log_queueing(struct dm_map *map)
{
	const char *state = dm_map_queues(map) ? "queue" : "fail", *reason = queueing_reason(map);

	if (state == map->work.logged_queueing.state && reason == map->work.logged_queueing.reason)
		return;
	map->work.logged_queueing = (struct logged_decision){ state, reason };
	log_debug("dm %s: %s I/O that has no path: %s", label(map), state, reason);
}

void dm_map_log_changes(struct dm_map *map)
{
	if (!log_is_enabled(LOG_LEVEL_DEBUG))
		return;
	for (size_t i = 0; i < map->path_count; i++)
		log_path(map, &map->paths[i]);
	if (dm_map_is_published(map))
		log_queueing(map);
}
