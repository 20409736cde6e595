/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Applies the events of sessions and disks to the maps, and handles the events of device-mapper.
 */
#include "kernel.h"

#include <errno.h>
#include <string.h>

#include "pathd/dsm-verdict.h"

void kernel_map_touch(struct plane *plane, struct dm_map *map)
{
	list_remove(&map->dirty);
	list_append(&plane->dirty_maps, &map->dirty);
	kernel_schedule_work(plane);
}

void kernel_maps_touch_session(struct plane *plane, uint32_t session_id)
{
	struct dm_map *map;

	list_for_each(map, &plane->kernel_maps->all, node) {
		for (size_t i = 0; i < map->path_count; i++) {
			if (map->paths[i].path.session_id != session_id)
				continue;
			kernel_map_touch(plane, map);
			break;
		}
	}
}

void kernel_maps_touch_lun(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_path *path = NULL;

	while ((path = dm_path_of_lun(plane->kernel_maps, session_id, lun, path)))
		kernel_map_touch(plane, path->map);
}

/** Callback context for kernel_maps_use_port(). */
struct port_search {
	const struct disks *disks;
	const struct disk_port *port;
};

static bool is_on_port(void *owner, dev_t device)
{
	const struct port_search *search = owner;
	struct disk disk;

	return disks_by_device(search->disks, device, &disk) &&
	       memcmp(&disk.port, search->port, sizeof(disk.port)) == 0;
}

/*
 * Considers only loaded tables. A disk in a map that is only published may still be used directly.
 */
bool kernel_maps_use_port(struct plane *plane, const struct disk_port *port)
{
	struct port_search search = { plane->disks, port };

	return dm_maps_any_device(plane->kernel_maps, is_on_port, &search);
}

/* ---- failures ---- */

void kernel_maps_fail_session(struct plane *plane, uint32_t session_id)
{
	struct dm_map *map, *after;

	list_for_each_safe(map, after, &plane->kernel_maps->all, node) {
		bool any = false;

		for (size_t i = 0; i < map->path_count; i++) {
			if (map->paths[i].path.session_id != session_id || !map->paths[i].usable)
				continue;
			kernel_path_withdraw(&map->paths[i]);
			any = true;
		}
		if (any)
			dm_map_update(map);
	}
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
				      path_failed_rule(), true);
}

void kernel_maps_fail_lun(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	struct kernel_path *path = dm_path_of_lun(plane->kernel_maps, session_id, lun, NULL);

	while (path && !path->usable)
		path = dm_path_of_lun(plane->kernel_maps, session_id, lun, path);
	if (!path)
		return;
	kernel_path_withdraw(path);
	/* The next table may be built before the manager has published the failure. */
	path->history.failed = true;
	dm_map_update(path->map);
	report_path_failed(plane, path->map->map_id, path);
}

/*
 * The kernel fails the paths of iscsid's session itself, after recovery_tmo. Reread the tables before
 * that, because another program may have sent fail_if_no_path, which raises no event.
 */
void kernel_on_foreign_error(void *owner, uint32_t host)
{
	struct plane *plane = owner;
	struct dm_map *map, *after;

	list_for_each_safe(map, after, &plane->kernel_maps->all, node)
		for (size_t i = 0; i < map->path_count; i++) {
			const struct kernel_session *session =
				kernel_session_find(plane, map->paths[i].path.session_id);

			if (session && session->has_remote_port && session->port.host == host)
				dm_maps_find(plane->kernel_maps, map->uuid);
		}
}

/* ---- device-mapper events ---- */

/* Ignores the event if pathd has already failed the path itself. */
static void on_path_failed(void *owner, uint32_t map_id, uint32_t path_id)
{
	struct plane *plane = owner;
	struct dm_map *map = dm_map_by_id(plane->kernel_maps, map_id);
	struct kernel_path *path = map ? dm_map_path(map, path_id) : NULL;

	if (!path || !path->usable)
		return;
	path->usable = false;
	report_path_failed(plane, map_id, path);
}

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
	.path_failed = on_path_failed,
	.path_idle = kernel_hold_on_path_idle,
	.loaded = on_loaded,
	.load_failed = on_load_error,
	.remove_failed = on_remove_failed,
	.disk_mapped = on_disk_mapped,
	.removed = on_removed,
	.session_is_idle = session_is_idle,
	.remove_disk = disks_unbind_unused,
};
