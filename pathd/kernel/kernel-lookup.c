/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Looks up the kernel data plane's maps by ID, and by the LUNs and ports of their paths. Hash
 * tables are used because thousands of disks may report events at the same time.
 */
#include "kernel.h"

#include <string.h>

static uint64_t lun_hash(uint32_t session_id, uint64_t lun)
{
	return hash_number(lun ^ hash_number(session_id));
}

void kernel_map_index_paths(struct plane *plane, struct kernel_map *map)
{
	for (size_t i = 0; i < map->path_count; i++) {
		struct kernel_path *path = &map->paths[i];

		path->map = map;
		hash_put(&plane->paths_by_session_lun, &path->lun_node,
			 lun_hash(path->path.session_id, path->path.lun));
	}
}

void kernel_map_unindex_paths(struct plane *plane, struct kernel_map *map)
{
	for (size_t i = 0; i < map->path_count; i++)
		hash_remove(&plane->paths_by_session_lun, &map->paths[i].lun_node);
}

struct kernel_path *kernel_path_of_lun(struct plane *plane, uint32_t session_id, uint64_t lun,
				       const struct kernel_path *before)
{
	struct hash_node *node = before ? hash_next(&before->lun_node)
					: hash_first(&plane->paths_by_session_lun,
						     lun_hash(session_id, lun));

	for (; node; node = hash_next(node)) {
		struct kernel_path *path = container_of(node, struct kernel_path, lun_node);

		if (path->path.session_id == session_id && path->path.lun == lun)
			return path;
	}
	return NULL;
}

struct kernel_map *kernel_map_by_id(struct plane *plane, uint32_t map_id)
{
	struct kernel_map *map;

	hash_for_each(map, &plane->maps_by_id, hash_number(map_id), by_id)
		if (map->map_id == map_id)
			return map;
	return NULL;
}

void kernel_map_touch(struct plane *plane, struct kernel_map *map)
{
	list_remove(&map->dirty);
	list_append(&plane->dirty_maps, &map->dirty);
	kernel_schedule_work(plane);
}

void kernel_maps_touch_session(struct plane *plane, uint32_t session_id)
{
	struct kernel_map *map;

	list_for_each(map, &plane->maps, node) {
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

	while ((path = kernel_path_of_lun(plane, session_id, lun, path)))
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
