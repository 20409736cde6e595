/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Allocate and free map objects, and find them by their IDs, devices and LUNs. */
#include "map.h"

#include <stdlib.h>

#include "util/memory.h"

struct dm_map *dm_map_by_handle(const struct dm_maps *maps, uint32_t handle)
{
	struct dm_map *map;

	hash_for_each(map, &maps->by_handle, hash_number(handle), by_handle)
		if (map->handle == handle)
			return map;
	return NULL;
}

struct dm_map *dm_map_by_id(const struct dm_maps *maps, uint32_t map_id)
{
	struct dm_map *map;

	hash_for_each(map, &maps->by_id, hash_number(map_id), by_id)
		if (map->map_id == map_id)
			return map;
	return NULL;
}

struct dm_map *dm_map_published(const struct dm_maps *maps, uint32_t map_id)
{
	struct dm_map *map = dm_map_by_id(maps, map_id);

	return map && dm_map_is_published(map) ? map : NULL;
}

struct dm_map *dm_map_by_device(const struct dm_maps *maps, dev_t device)
{
	struct dm_map *map;

	hash_for_each(map, &maps->by_device, hash_number(device), by_device)
		if (map->kernel.device.device == device)
			return map;
	return NULL;
}

struct dm_map *dm_map_by_uuid(const struct dm_maps *maps, const char *uuid)
{
	struct dm_map *map, *leaving = NULL;

	hash_for_each(map, &maps->by_uuid, hash_text(uuid), by_uuid) {
		if (strcmp(map->uuid, uuid) != 0)
			continue;
		if (!map->removal.requested)
			return map;
		if (!leaving || map->handle > leaving->handle)
			leaving = map;
	}
	return leaving;
}

bool dm_map_predecessor_busy(const struct dm_map *map)
{
	const struct dm_map *other;

	hash_for_each(other, &map->maps->by_uuid, hash_text(map->uuid), by_uuid)
		if (other != map && other->work.job && strcmp(other->uuid, map->uuid) == 0)
			return true;
	return false;
}

static const char *const prefixes[] = { "mpath-", "pathd-" };

const char *dm_uuid_wwid(const char *uuid)
{
	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
		const size_t length = strlen(prefixes[i]);

		if (strncmp(uuid, prefixes[i], length) == 0)
			return uuid + length;
	}
	return NULL;
}

struct dm_map *dm_map_find_preexisting(const struct dm_maps *maps, const char *wwid)
{
	char uuid[DM_UUID_MAX];
	struct dm_map *map;

	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
		snprintf(uuid, sizeof(uuid), "%s%s", prefixes[i], wwid);
		map = dm_map_by_uuid(maps, uuid);
		if (map && !dm_map_is_published(map) && !map->removal.requested)
			return map;
	}
	return NULL;
}

static uint64_t lun_hash(uint32_t session_id, uint64_t lun)
{
	return hash_number(lun ^ hash_number(session_id));
}

struct kernel_path *dm_path_of_lun(const struct dm_maps *maps, uint32_t session_id, uint64_t lun,
				   const struct kernel_path *before)
{
	struct hash_node *node = before ? hash_next(&before->lun_node)
					: hash_first(&maps->paths_by_lun,
						     lun_hash(session_id, lun));

	for (; node; node = hash_next(node)) {
		struct kernel_path *path = container_of(node, struct kernel_path, lun_node);

		if (path->path.session_id == session_id && path->path.lun == lun)
			return path;
	}
	return NULL;
}

static void unindex_paths(struct dm_map *map)
{
	for (size_t i = 0; i < map->path_count; i++)
		hash_remove(&map->maps->paths_by_lun, &map->paths[i].lun_node);
}

void dm_map_set_paths(struct dm_map *map, struct kernel_path *paths, size_t count)
{
	unindex_paths(map);
	free(map->paths);
	map->paths = paths;
	map->path_count = count;
	for (size_t i = 0; i < count; i++) {
		paths[i].map = map;
		hash_put(&map->maps->paths_by_lun, &paths[i].lun_node,
			 lun_hash(paths[i].path.session_id, paths[i].path.lun));
	}
}

struct dm_map *dm_map_new(struct dm_maps *maps)
{
	struct dm_map *map = memory_new(sizeof(*map));

	map->maps = maps;
	map->spec.no_path = PLANE_NO_PATH_QUEUE;
	list_init(&map->dirty);
	list_init(&map->callbacks.node);
	wheel_timer_init(&map->stall.timer, NULL); /* see dm_map_sample_soon() */
	list_append(&maps->all, &map->node);
	return map;
}

void dm_map_set_uuid(struct dm_map *map, const char *uuid, uint32_t handle)
{
	snprintf(map->uuid, sizeof(map->uuid), "%s", uuid);
	map->handle = handle;
	hash_put(&map->maps->by_uuid, &map->by_uuid, hash_text(uuid));
	hash_put(&map->maps->by_handle, &map->by_handle, hash_number(handle));
}

dev_t *dm_copy_devices(const dev_t *devices, size_t count)
{
	dev_t *copy = devices && count > 0 ? memory_new(count * sizeof(*copy)) : NULL;

	if (copy)
		memcpy(copy, devices, count * sizeof(*copy));
	return copy;
}

void dm_map_set_others(struct dm_map *map, const dev_t *devices, size_t count)
{
	free(map->others);
	map->others = dm_copy_devices(devices, count);
	map->other_count = count;
}

void dm_map_set_device(struct dm_map *map, const struct device *device)
{
	map->kernel.device = *device;
	hash_remove(&map->maps->by_device, &map->by_device);
	if (device->exists)
		hash_put(&map->maps->by_device, &map->by_device, hash_number(device->device));
}

void dm_map_unlist(struct dm_map *map)
{
	wheel_timer_stop(&map->stall.timer);
	block_stats_files_truncate(&map->stall.files, 0);
	list_remove(&map->node);
	list_remove(&map->dirty);
	unindex_paths(map);
	hash_remove(&map->maps->by_handle, &map->by_handle);
	hash_remove(&map->maps->by_id, &map->by_id);
	hash_remove(&map->maps->by_uuid, &map->by_uuid);
	hash_remove(&map->maps->by_device, &map->by_device);
}

/*
 * A job that is still in flight is safe: on completion, the lookup of its map's handle fails. The
 * alarm must not be pending.
 */
void dm_map_free(struct dm_map *map)
{
	if (!map)
		return;
	dm_map_unlist(map);
	list_remove(&map->callbacks.node);
	sd_event_source_disable_unref(map->work.timer);
	free(map->paths);
	free(map->others);
	free(map->kernel.found_name);
	free(map->kernel.other_user);
	free(map->kernel.table);
	free(map->work.loading);
	free(map);
}

struct dm_maps *dm_maps_new(const struct plane_config *config, const struct dm_maps_events *events,
			    void *owner)
{
	struct dm_maps *maps = memory_new(sizeof(*maps));

	maps->event = config->event;
	maps->manager_events = config->events;
	maps->manager = config->owner;
	maps->events = events;
	maps->owner = owner;
	maps->adopting = true;
	maps->control_fd = -1;
	list_init(&maps->all);
	list_init(&maps->callbacks);
	hash_init(&maps->by_handle);
	hash_init(&maps->by_id);
	hash_init(&maps->by_uuid);
	hash_init(&maps->by_device);
	hash_init(&maps->paths_by_lun);
	return maps;
}

void dm_maps_free(struct dm_maps *maps)
{
	while (!list_empty(&maps->all))
		dm_map_free(list_first(&maps->all, struct dm_map, node));
	/* These are removed maps whose removed() callback is still pending. */
	while (!list_empty(&maps->callbacks))
		dm_map_free(list_first(&maps->callbacks, struct dm_map, callbacks.node));
	hash_clear(&maps->by_handle);
	hash_clear(&maps->by_id);
	hash_clear(&maps->by_uuid);
	hash_clear(&maps->by_device);
	hash_clear(&maps->paths_by_lun);
	sd_event_source_disable_unref(maps->callback_source);
	wheel_close(&maps->observer);
	disk_uses_clear(&maps->uses);
	free(maps);
}
