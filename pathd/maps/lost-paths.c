/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Remembers the paths that a map has lost because their LUN vanished. No path object is left to
 * show the loss, but the map has less redundancy than the administrator has set up. The records
 * are stored, so that a restart of the daemon does not hide the loss.
 */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "identity/identity.h"
#include "maps.h"
#include "util/log.h"

static const char *portal_of(const struct nexus *nexus)
{
	return nexus->kind == NEXUS_ISCSI ? nexus->portal : "";
}

static struct store_lost_path *find(const struct map_record *record, const struct nexus *nexus)
{
	for (size_t i = 0; i < record->lost_path_count; i++)
		if (strcmp(record->lost_paths[i].target_name, nexus->target) == 0 &&
		    strcmp(record->lost_paths[i].portal, portal_of(nexus)) == 0)
			return &record->lost_paths[i];
	return NULL;
}

static void save(struct manager *manager, const struct map_record *record)
{
	const size_t count = 1 + record->lost_path_count;
	cleanup(freep) struct store_change *changes = calloc(count, sizeof(*changes));

	if (!changes) {
		log_line(LOG_LEVEL_ERROR, "cannot store the lost paths of map %s: out of memory",
			 record->stored.name);
		return;
	}
	changes[0].op = STORE_CLEAR;
	changes[0].table = &store_lost_paths;
	strcpy(changes[0].lost_path.wwid, record->stored.wwid);
	for (size_t i = 1; i < count; i++) {
		changes[i].op = STORE_PUT;
		changes[i].table = &store_lost_paths;
		changes[i].lost_path = record->lost_paths[i - 1];
	}
	manager_store(manager, changes, count, NULL, NULL, NULL);
}

bool map_record_add_lost_path(struct map_record *record, const struct store_lost_path *lost)
{
	struct store_lost_path *grown = reallocarray(record->lost_paths,
						     record->lost_path_count + 1, sizeof(*grown));

	if (!grown)
		return false;
	grown[record->lost_path_count++] = *lost;
	record->lost_paths = grown;
	return true;
}

/*
 * On other transports, pathd sees only that the disk is gone. If the path still worked, an
 * administrator has deleted the disk. A port without a stable name could never be seen to return.
 */
static bool is_loss(const struct path *path)
{
	const struct nexus *nexus = path->nexus;

	if (!path->map || !nexus->wanted || (path->map->holds & MAP_HOLD_REMOVED))
		return false;
	return nexus->kind == NEXUS_ISCSI ||
	       (!dsm_path_in_service(&path->dsm) && !path->dsm.admin_failed &&
		nexus_array_name(nexus) == nexus->target);
}

void lost_paths_add(const struct path *path)
{
	struct store_lost_path lost = { 0 };

	if (!is_loss(path) || find(path->map->record, path->nexus))
		return;
	strcpy(lost.wwid, path->map->record->stored.wwid);
	snprintf(lost.target_name, sizeof(lost.target_name), "%s", path->nexus->target);
	snprintf(lost.portal, sizeof(lost.portal), "%s", portal_of(path->nexus));
	if (map_record_add_lost_path(path->map->record, &lost))
		save(path->nexus->manager, path->map->record);
}

/* A portal can have several sessions. Those that are logged out no longer count. */
static size_t count_lacking_sessions(const struct map *map, const struct store_lost_path *lost)
{
	const struct nexus *nexus;
	size_t count = 0;

	list_for_each(nexus, &map->manager->maps->nexuses, node)
		count += nexus->wanted && find(map->record, nexus) == lost &&
			 !map_has_path_of(map, nexus) && !map_awaits_first_login(map, nexus);
	return count;
}

void lost_paths_on_join(const struct path *path)
{
	struct map_record *record = path->map->record;
	struct store_lost_path *lost = find(record, path->nexus);

	if (!lost || count_lacking_sessions(path->map, lost) > 0)
		return;
	*lost = record->lost_paths[--record->lost_path_count];
	save(path->nexus->manager, record);
}

void lost_paths_on_session(const struct nexus *nexus)
{
	struct map *map;

	list_for_each(map, &nexus->manager->maps->all, node)
		if (find(map->record, nexus))
			map_touch(map);
}

bool lost_paths_clear(struct manager *manager, struct map_record *record)
{
	if (record->lost_path_count == 0)
		return false;
	record->lost_path_count = 0;
	save(manager, record);
	map_touch(record->map);
	return true;
}

size_t lost_paths_count(const struct map *map, const char **where)
{
	size_t total = 0;

	for (size_t i = 0; i < map->record->lost_path_count; i++) {
		const struct store_lost_path *lost = &map->record->lost_paths[i];
		const size_t count = lost->portal[0] ? count_lacking_sessions(map, lost) : 1;

		if (where && count > 0)
			*where = lost->portal[0] ? lost->portal : lost->target_name;
		total += count;
	}
	return total;
}
