/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fails the paths of failed sessions and disks, and forwards device-mapper events to the manager.
 */
#include "kernel.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "pathd/dsm-verdict.h"

/* ---- failures ---- */

/*
 * Marks the map's usable paths on this session as unusable and stores their devices in @devices.
 * Returns their number.
 */
static size_t collect_usable_devices(struct kernel_map *map, uint32_t session_id, dev_t *devices)
{
	size_t count = 0;

	for (size_t i = 0; i < map->path_count; i++) {
		struct kernel_path *path = &map->paths[i];

		if (path->path.session_id != session_id || !path->usable)
			continue;
		path->usable = false;
		devices[count++] = path->device;
	}
	return count;
}

void kernel_maps_fail_session(struct plane *plane, uint32_t session_id)
{
	cleanup(freep) dev_t *devices = NULL;
	struct kernel_map *map;
	size_t count = 0, capacity = 0;

	list_for_each(map, &plane->maps, node)
		capacity += map->path_count;
	devices = calloc(capacity + 1, sizeof(*devices));
	if (!devices) {
		/* Fall back to failing the paths with a table update. */
		kernel_maps_touch_session(plane, session_id);
		return;
	}
	list_for_each(map, &plane->maps, node)
		count += collect_usable_devices(map, session_id, devices + count);
	if (count > 0)
		dm_maps_fail_devices(plane->kernel_maps, devices, count);
}

static const struct dsm_rule *path_failed_rule(void)
{
	const struct dsm_outcome outcome = {
		.command = DSM_COMMAND_READ,
		.transport = DSM_TRANSPORT_PATH_FAILED,
	};

	return dsm_classify(&outcome);
}

static void report_path_failed(struct plane *plane, uint32_t map_id, const struct kernel_path *path)
{
	plane->events->path_io_result(plane->owner, map_id, path->path.path_id, path->path.nexus,
				      path_failed_rule());
}

void kernel_maps_fail_lun(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	struct kernel_path *path = kernel_path_of_lun(plane, session_id, lun, NULL);

	while (path && !path->usable)
		path = kernel_path_of_lun(plane, session_id, lun, path);
	if (!path)
		return;
	path->usable = false;
	dm_maps_fail_path(plane->kernel_maps, path->map->map_id, path->device);
	report_path_failed(plane, path->map->map_id, path);
}

/* ---- device-mapper events ---- */

/* Ignores the event if pathd has already failed the path itself. */
static void on_path_failed(void *owner, uint32_t map_id, uint32_t path_id)
{
	struct plane *plane = owner;
	struct kernel_map *map = kernel_map_by_id(plane, map_id);
	struct kernel_path *path = map ? kernel_map_path(map, path_id) : NULL;

	if (!path || !path->usable)
		return;
	path->usable = false;
	report_path_failed(plane, map_id, path);
}

static void on_no_path_changed(void *owner, uint32_t map_id, bool no_path)
{
	struct plane *plane = owner;

	plane->events->map_no_path_changed(plane->owner, map_id, no_path);
}

static void on_expired(void *owner, uint32_t map_id)
{
	struct plane *plane = owner;

	plane->events->map_expired(plane->owner, map_id);
}

static void on_open_count_changed(void *owner, uint32_t map_id, uint32_t open_count)
{
	struct plane *plane = owner;

	plane->events->map_clients(plane->owner, map_id, open_count);
}

static void on_load_error(void *owner, uint32_t map_id, const struct fault *fault)
{
	struct plane *plane = owner;
	struct kernel_map *map = kernel_map_by_id(plane, map_id);
	char device[32];

	if (map && fault->code == -EBUSY)
		kernel_map_refused(plane, map);
	dm_maps_device(plane->kernel_maps, map_id, device);
	if (map && !device[0])
		map->create_failed = true;
	plane->events->map_load_error(plane->owner, map_id, fault);
}

static void on_used_outside_map(void *owner, uint32_t map_id, const struct fault *fault)
{
	struct plane *plane = owner;

	plane->events->map_shared(plane->owner, map_id, fault);
}

static void on_loaded(void *owner, uint32_t map_id)
{
	struct plane *plane = owner;
	struct kernel_map *map = kernel_map_by_id(plane, map_id);

	if (!map)
		return;
	kernel_map_loaded(plane, map);
	if (map->create_failed)
		plane->events->map_load_error(plane->owner, map_id, &(struct fault){ 0 });
	map->create_failed = false;
}

static void on_remove_failed(void *owner, uint32_t map_id, const struct fault *fault)
{
	struct plane *plane = owner;
	struct kernel_map *map = kernel_map_by_id(plane, map_id);

	if (map && map->removing) {
		map->removing = false;
		kernel_map_touch(plane, map);
	}
	plane->events->map_remove_failed(plane->owner, map_id, fault);
}

static void on_removed(void *owner, uint32_t map_id)
{
	struct plane *plane = owner;
	struct kernel_map *map = kernel_map_by_id(plane, map_id);

	if (map && map->removing)
		kernel_map_removed(plane, map);
	plane->events->map_removed(plane->owner, map_id);
}

static void on_vanished(void *owner, uint32_t map_id)
{
	struct plane *plane = owner;

	plane->events->map_removed_externally(plane->owner, map_id);
}

const struct dm_maps_events kernel_maps_events = {
	.path_failed = on_path_failed,
	.no_path = on_no_path_changed,
	.expired = on_expired,
	.open_count_changed = on_open_count_changed,
	.loaded = on_loaded,
	.load_failed = on_load_error,
	.used_outside_map = on_used_outside_map,
	.remove_failed = on_remove_failed,
	.removed = on_removed,
	.vanished = on_vanished,
};
