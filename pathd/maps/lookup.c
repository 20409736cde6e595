/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds and counts nexuses, paths and maps, and keeps the list of dirty maps. Nothing here runs a
 * state machine, so every file of this directory may call it.
 */
#include <string.h>

#include "pathd/scsi-cdb.h"
#include "maps.h"
#include "paths/paths.h"
#include "records/records.h"
#include "util/memory.h"

struct nexus *nexus_by_id(struct manager *manager, uint32_t id)
{
	return id < PLANE_SESSIONS_MAX ? manager->maps->nexuses_by_id[id] : NULL;
}

struct path *path_find(struct manager *manager, uint32_t path_id)
{
	struct nexus *nexus;
	struct path *path;

	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node)
			if (path->id == path_id)
				return path;
	return NULL;
}

struct path *path_at(struct nexus *nexus, uint64_t lun)
{
	struct hash_node *node = hash_first(&nexus->paths_by_lun, hash_number(lun));

	for (; node; node = hash_next(node)) {
		struct path *path = container_of(node, struct path, by_lun);

		if (path->lun == lun)
			return path;
	}
	return NULL;
}

struct map *map_by_id(struct manager *manager, uint32_t map_id)
{
	struct hash_node *node = hash_first(&manager->maps->by_id, hash_number(map_id));
	struct map *map = hash_entry(node, struct map, links.by_id);

	while (map && map->id != map_id) {
		node = hash_next(node);
		map = hash_entry(node, struct map, links.by_id);
	}
	return map;
}

const char *path_device(const struct path *path, char name[32])
{
	const struct manager *manager = path->nexus->manager;

	name[0] = '\0';
	if (manager->setup.plane_ops->host)
		manager->setup.plane_ops->host->lun_device_name(manager->plane, path->nexus->id,
								path->lun, name);
	return name;
}

const char *map_socket(const struct map *map, char path[MAP_SOCKET_SIZE])
{
	const struct manager_setup *setup = &map->manager->setup;

	path[0] = '\0';
	if (map->published && !plane_traits(map->manager)->has_block_devices)
		snprintf(path, MAP_SOCKET_SIZE, "%s/nbd/%s.sock", setup->config->daemon.run_dir,
			 map->record->stored.name);
	return path;
}

void path_name(const struct path *path, char text[32])
{
	uint32_t number;

	if (scsi_lun_number(path->lun, &number) == 0)
		snprintf(text, 32, "%u:%u", path->nexus->id, number);
	else
		snprintf(text, 32, "%u:0x%016llx", path->nexus->id, (unsigned long long)path->lun);
}

static bool names_path(const char *name, const struct path *path)
{
	char text[32];

	if (!strchr(name, ':'))
		return names_device(name, path_device(path, text));
	path_name(path, text);
	return strcmp(name, text) == 0;
}

struct path *map_path_by_device(const struct map *map, const char *name)
{
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (names_path(name, path))
			return path;
	return NULL;
}

bool path_is_plain_disk(const struct path *path)
{
	const bool is_left_to_iscsid = path->membership == PATH_UNMANAGED &&
				       nexus_is_iscsid_session(path->nexus);

	return (path->membership == PATH_RELEASED || is_left_to_iscsid) &&
	       *path_device(path, (char[32]){ 0 });
}

bool path_is_own_plain_disk(const struct path *path)
{
	return path_is_released(path) && path_is_plain_disk(path);
}

struct path *plain_disk_find(const struct manager *manager, const char *name)
{
	struct nexus *nexus;
	struct path *path;

	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node)
			if (path_is_plain_disk(path) && names_path(name, path))
				return path;
	return NULL;
}

struct map *map_find(const struct manager *manager, const char *name)
{
	const struct map_record *record = map_record_find_indexed(manager, name);
	struct map *map;

	if (record && record->map)
		return record->map;
	list_for_each(map, &manager->maps->all, node)
		if (map_record_matches_name(map->record, name))
			return map;
	return map_find_by_device(manager, name);
}

struct map *map_find_by_device(const struct manager *manager, const char *name)
{
	char socket[MAP_SOCKET_SIZE], device[32];
	struct map *map;

	/* Most names that are not found are WWIDs, for which the search would only cost time. */
	if (name[0] != '/' && strncmp(name, "sd", 2) != 0 && strncmp(name, "dm-", 3) != 0 &&
	    !strchr(name, ':'))
		return NULL;
	list_for_each(map, &manager->maps->all, node)
		if (names_device(name, map_device(map, device)) || map_path_by_device(map, name) ||
		    strcmp(name, map_socket(map, socket)) == 0)
			return map;
	return NULL;
}

struct path *map_path(const struct map *map, uint32_t path_id)
{
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->id == path_id)
			return path;
	return NULL;
}

bool map_has_target(const struct map *map, const char *target_name)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (strcmp(path->nexus->target, target_name) == 0)
			return true;
	return false;
}

size_t map_in_service(const struct map *map)
{
	const struct path *path;
	size_t count = 0;

	list_for_each(path, &map->paths, in_map)
		count += path_allows(path, PATH_HOLDS_SERVICE);
	return count;
}

size_t map_count_non_owners(const struct map *map)
{
	const struct path *path;
	size_t count = 0;

	list_for_each(path, &map->paths, in_map)
		count += path->nexus->number != 0 && path->dsm.not_owner;
	return count;
}

bool map_is_removed(const struct map *map)
{
	return (map->holds & MAP_HOLD_REMOVED) && map->life != MAP_REMOVING &&
	       map->removal.why != MAP_REMOVAL_LOGOUT;
}

/* With a data plane that has no block devices, the name stays "". */
const char *map_device(const struct map *map, char name[32])
{
	const struct manager *manager = map->manager;

	name[0] = '\0';
	if (map->published && manager->setup.plane_ops->host)
		manager->setup.plane_ops->host->map_device(manager->plane, map->id, name);
	return name;
}

bool map_asymmetric(const struct map *map)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path->dsm.lun.port.alua)
			return true;
	return false;
}

void map_touch(struct map *map)
{
	if (!map || !list_empty(&map->links.dirty))
		return;
	list_append(&map->manager->maps->dirty, &map->links.dirty);
	manager_settle_soon(map->manager);
}

/*
 * If the target reports no logical unit, the kernel creates no disk, and the probe cannot be sent.
 */
bool path_has_no_logical_unit(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const bool probe_has_failed = !path->dsm.has_lun && path->dsm.error != 0 &&
				      path->dsm.error != ETIMEDOUT;

	return path->nexus->number != 0 && probe_has_failed && host &&
	       host->lun_is_gone(manager->plane, path->nexus->id, path->lun);
}

bool path_is_released(const struct path *path)
{
	return path->membership == PATH_RELEASED &&
	       plane_traits(path->nexus->manager)->has_block_devices;
}

bool map_is_awaited(const struct map *map)
{
	return !list_empty(&map->links.awaited);
}

/* A map that has no path, is blocked or failed to load will not get a device soon. */
static bool expects_device(const struct map *map)
{
	return !(map->holds & MAP_HOLD_REJECTED) && !map->published->spec.blocked &&
	       map_count_usable(map, NULL) > 0;
}

const struct map *map_without_device(struct manager *manager,
				     bool (*counts)(const void *owner, const struct map *map),
				     const void *owner)
{
	struct map *map;
	struct map *after;

	list_for_each_safe(map, after, &manager->maps->awaited, links.awaited) {
		if (!map->published ||
		    manager->setup.plane_ops->host->map_ready(manager->plane, map->id))
			list_remove(&map->links.awaited);
		else if (expects_device(map) && counts(owner, map))
			return map;
	}
	return NULL;
}

static void on_republish(struct wheel_timer *timer)
{
	struct manager_maps *maps = container_of(timer, struct manager_maps, republish);
	struct map *map;

	list_for_each(map, &maps->all, node)
		if (condition_is_active(&map->origin, CONDITION_LOAD_FAILED))
			map_touch(map);
}

void maps_init(struct manager_maps *maps)
{
	wheel_timer_init(&maps->republish, on_republish);
	list_init(&maps->nexuses);
	list_init(&maps->absent_nexuses);
	list_init(&maps->probed_paths);
	list_init(&maps->settled_nexuses);
	list_init(&maps->all);
	list_init(&maps->dirty);
	list_init(&maps->awaited);
	list_init(&maps->settle.maps);
	list_init(&maps->records);
	list_init(&maps->expiry.records);
	list_init(&maps->expiry.targets);
	hash_init(&maps->expiry.targets_by_name);
	list_init(&maps->boot_maps);
	list_init(&maps->lun_records);
	list_init(&maps->lun_removals);
	list_init(&maps->lun_deletions);
	list_init(&maps->tasks);
	list_init(&maps->scsi_passthroughs);
	hash_init(&maps->by_id);
	hash_init(&maps->by_lun);
	hash_init(&maps->waiting_by_lun);
	hash_init(&maps->records_by_wwid);
	hash_init(&maps->records_by_name);
	hash_init(&maps->records_by_alias);
	hash_init(&maps->records_by_first_name);
	hash_init(&maps->records_by_reported_wwid);
	hash_init(&maps->boot_maps_by_wwid);
	hash_init(&maps->lun_records_by_lun);
}

void maps_clear(struct manager_maps *maps)
{
	hash_clear(&maps->by_id);
	hash_clear(&maps->by_lun);
	hash_clear(&maps->waiting_by_lun);
	sd_event_source_disable_unref(maps->settle.timer);
	wheel_close(&maps->timers);
	wheel_close(&maps->routine);
}

uint32_t nexus_new_number(struct manager *manager)
{
	return ++manager->maps->last_nexus;
}

uint64_t wwid_check_new_seq(struct manager *manager)
{
	return ++manager->maps->wwid_check_seq;
}

struct map *maps_next_touched(struct manager *manager)
{
	return list_pop(&manager->maps->dirty, struct map, links.dirty);
}

struct path *paths_next_probed(struct manager *manager)
{
	return list_pop(&manager->maps->probed_paths, struct path, probed);
}

struct nexus *nexuses_next_settled(struct manager *manager)
{
	return list_pop(&manager->maps->settled_nexuses, struct nexus, settled);
}

size_t nexus_read_luns(const struct nexus *nexus, uint64_t **out)
{
	const struct manager *manager = nexus->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	const size_t capacity = host->nexus_luns(manager->plane, nexus->id, NULL, 0);
	size_t count;

	*out = memory_new_array(capacity, sizeof(**out));
	count = host->nexus_luns(manager->plane, nexus->id, *out, capacity);
	return MIN_OF(count, capacity);
}
