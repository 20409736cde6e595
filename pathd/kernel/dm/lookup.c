/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "map.h"

#include <stdlib.h>

#include "base/cleanup.h"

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

struct dm_map *dm_map_find_preexisting(const struct dm_maps *maps, const char *identity)
{
	char uuid[DM_UUID_MAX];
	struct dm_map *map;

	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
		snprintf(uuid, sizeof(uuid), "%s%s", prefixes[i], identity);
		map = dm_map_by_uuid(maps, uuid);
		if (map && !map->desired.name && !map->removal.requested)
			return map;
	}
	return NULL;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata)
{
	dm_map_on_timer(userdata);
	return 0;
}

static void map_freep(struct dm_map **map)
{
	dm_map_free(*map);
}

struct dm_map *dm_map_new(struct dm_maps *maps, const char *uuid)
{
	cleanup(map_freep) struct dm_map *map = calloc(1, sizeof(*map));

	if (!map)
		return NULL;
	map->maps = maps;
	map->handle = ++maps->last_handle;
	map->desired.spec.no_path = PLANE_NO_PATH_QUEUE;
	snprintf(map->uuid, sizeof(map->uuid), "%s", uuid);
	list_init(&map->node);
	list_init(&map->callbacks.node);
	if (sd_event_add_time(maps->event, &map->work.timer, CLOCK_MONOTONIC, 0, 500, on_timer,
			      map) < 0 ||
	    sd_event_source_set_enabled(map->work.timer, SD_EVENT_OFF) < 0)
		return NULL;
	list_append(&maps->all, &map->node);
	hash_put(&maps->by_handle, &map->by_handle, hash_number(map->handle));
	hash_put(&maps->by_uuid, &map->by_uuid, hash_text(uuid));
	return take(map);
}

void dm_map_set_id(struct dm_map *map, uint32_t map_id)
{
	map->map_id = map_id;
	hash_put(&map->maps->by_id, &map->by_id, hash_number(map_id));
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
	list_remove(&map->node);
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
	dm_map_desired_clear(&map->desired);
	free(map->kernel.table);
	free(map->work.loading);
	free(map);
}
