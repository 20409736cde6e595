/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Handles the events of device-mapper. */
#include "kernel.h"

#include <errno.h>

static void on_load_error(void *owner, uint32_t map_id, const struct fault *fault)
{
	struct plane *plane = owner;
	struct dm_map *map = dm_map_by_id(plane->kernel_maps, map_id);
	char device[32];

	if (map && fault->code == -EBUSY)
		kernel_map_refused(plane, map);
	dm_maps_device(plane->kernel_maps, map_id, device);
	if (map && !device[0]) {
		map->create_failed = true;
		kernel_new_disks_update(plane, map);
	}
	plane->events->map_load_error(plane->owner, map_id, fault);
}

static void on_loaded(void *owner, uint32_t map_id)
{
	struct plane *plane = owner;
	struct dm_map *map = dm_map_by_id(plane->kernel_maps, map_id);

	if (!map)
		return;
	kernel_map_loaded(plane, map);
	if (map->callbacks.error.code != -ELOOP) /* a load does not end that problem */
		plane->events->map_load_error(plane->owner, map_id, &(struct fault){ 0 });
	map->create_failed = false;
	kernel_new_disks_update(plane, map);
}

static void on_remove_failed(void *owner, uint32_t map_id, const struct fault *fault)
{
	struct plane *plane = owner;
	struct dm_map *map = dm_map_by_id(plane->kernel_maps, map_id);

	if (map)
		kernel_map_touch(plane, map);
	plane->events->map_remove_failed(plane->owner, map_id, fault);
}

static void on_disk_mapped(void *owner, dev_t device)
{
	struct plane *plane = owner;
	const struct kernel_session *session;
	struct disk disk;

	if (disks_by_device(plane->disks, device, &disk) &&
	    (session = kernel_session_at(plane, &disk.port)))
		plane->events->lun_mapped(plane->owner, session->session_id, disk.lun);
}

static void on_removed(void *owner, struct dm_map *map)
{
	struct plane *plane = owner;

	kernel_map_removed(plane, map);
	plane->events->map_removed(plane->owner, map->map_id);
}

static bool session_is_idle(void *owner, uint32_t session_id)
{
	const struct plane *plane = owner;

	return netlink_sessions_is_idle(plane->kernel_sessions, session_id);
}

const struct dm_maps_events kernel_maps_events = {
	.path_failed = kernel_on_path_failed,
	.path_idle = kernel_hold_on_path_idle,
	.loaded = on_loaded,
	.load_failed = on_load_error,
	.remove_failed = on_remove_failed,
	.disk_mapped = on_disk_mapped,
	.removed = on_removed,
	.session_is_idle = session_is_idle,
	.remove_disk = disks_unbind_unused,
};
