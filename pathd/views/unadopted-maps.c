/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "unadopted-maps.h"

#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "util/timer.h"

static bool read_record(const struct manager *manager, const struct map_record *record,
			struct plane_found_map *out)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;

	return host && host->map_unadopted(manager->plane, map_dm_wwid(record), out);
}

bool unadopted_map_read(const struct map *map, struct plane_found_map *out)
{
	return !map->published && read_record(map->manager, map->record, out);
}

/* The kernel fails the paths of a session that is down only when they get I/O. */
enum manager_map_state unadopted_map_state(const struct map *map)
{
	struct plane_found_map found;

	if (!unadopted_map_read(map, &found) ||
	    (found.has_path && !map_record_lacks_sessions(map->manager, map->record)))
		return map->status.state;
	return found.queues ? MANAGER_MAP_QUEUEING : MANAGER_MAP_FAILING;
}

/* A map whose sessions work is adopted within moments. One without sessions is not pathd's. */
static bool is_shown(const struct manager *manager, const struct map_record *record,
		     struct plane_found_map *found)
{
	const struct nexus *nexus;

	if (record->map || !read_record(manager, record, found))
		return false;
	if (manager->adoption.running)
		return map_record_lacks_sessions(manager, record);
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus_should_provide_path(nexus, record))
			return true;
	return false;
}

bool map_record_is_shown(const struct manager *manager, const struct map_record *record)
{
	return is_shown(manager, record, &(struct plane_found_map){ 0 });
}

static void visit_record(const struct manager *manager, struct map_record *record,
			 const struct plane_found_map *found,
			 void (*visit)(void *owner, const struct map *map), void *owner)
{
	struct map map = {
		.manager = (struct manager *)manager,
		.id = MAP_ID_UNADOPTED,
		.record = record,
		.life = MAP_UNPUBLISHED,
		.config = &manager->setup.config->map,
		.lun.geometry.block_bytes = found->block_bytes,
		.lun.geometry.capacity_blocks = found->size_bytes / found->block_bytes,
		.lun.read_only = found->read_only,
		.users.count = found->stats.clients,
		.status.state = MANAGER_MAP_NEW,
		.status.since_us = manager->life.started_us,
	};

	list_init(&map.paths);
	map.status.absent_count = map_count_missing_paths(&map);
	map.status.state = unadopted_map_state(&map);
	visit(owner, &map);
}

size_t maps_visit_shown(const struct manager *manager, const char *name,
			void (*visit)(void *owner, const struct map *map), void *owner)
{
	const struct map *map = name ? map_find(manager, name) : NULL;
	struct plane_found_map found;
	struct map_record *record;
	size_t count = 0;

	if (map) {
		visit(owner, map);
		return 1;
	}
	if (!name)
		list_for_each(map, &manager->maps->all, node) {
			visit(owner, map);
			count++;
		}
	list_for_each(record, &manager->maps->records, node)
		if (is_shown(manager, record, &found) &&
		    (!name || map_record_matches_name(record, name) ||
		     names_device(name, found.device))) {
			visit_record(manager, record, &found, visit, owner);
			count++;
		}
	return count;
}
