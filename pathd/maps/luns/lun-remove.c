/* SPDX-License-Identifier: LGPL-2.1-or-later */

#include <stdlib.h>

#include "maps/in-use.h"
#include "maps/paths/paths.h"
#include "pathd/scsi-cdb.h"
#include "util/memory.h"
#include "luns.h"

static void check_locations(struct disk_users *users, struct nexus *nexus,
			    const struct lun_locations *locations, const struct map *map)
{
	for (size_t i = 0; i < locations->count; i++) {
		const struct store_lun *location = &locations->locations[i];
		const uint64_t lun = nexus_lun(nexus, location->lun);
		const struct path *path;

		if (!lun_location_is_on(location, nexus))
			continue;
		path = lun_location_path(location, nexus);
		if (!path)
			disk_users_check(users, nexus, &lun);
		else if (!(map && path->map == map) && !lun_location_is_reused(location, path))
			disk_users_check(users, nexus, &path->lun);
	}
}

int lun_removal_check(struct manager *manager, const struct lun_locations *locations,
		      const struct map *map, uint64_t since_ms, struct fault *fault)
{
	struct disk_users users = { .since_ms = since_ms };
	const struct path *path;
	struct nexus *nexus;

	if (map)
		list_for_each(path, &map->paths, in_map)
			disk_users_check(&users, path->nexus, &path->lun);
	list_for_each(nexus, &manager->maps->nexuses, node)
		check_locations(&users, nexus, locations, map);
	*fault = users.why;
	return fault->code;
}

static void add_disk(struct lun_removal *removal, const struct nexus *nexus, uint64_t lun)
{
	struct pending_disk *grown = memory_resize(removal->disks, removal->disk_count + 1,
						   sizeof(*grown));

	removal->disks = grown;
	grown[removal->disk_count++] = (struct pending_disk){ nexus->id, lun };
}

/* Also removes a path whose session is down, which would otherwise wait for the reconnect. */
static void remove_path(struct lun_removal *removal, struct path *path)
{
	struct dsm_path_event gone = { .kind = DSM_PATH_REMOVE };
	struct nexus *nexus = path->nexus;
	const uint64_t lun = path->lun;

	add_disk(removal, nexus, lun);
	if (path_event(path, &gone))
		path_free(path);
	if (nexus->number == 0 || nexus->kind == NEXUS_SCSI)
		lun_deletion_schedule(nexus, lun, false);
}

/* A disk can lack a path if, for example, its session has not come up since pathd started. */
static void delete_disks_without_path(struct lun_removal *removal,
				      const struct lun_locations *locations, struct nexus *nexus)
{
	for (size_t i = 0; i < locations->count; i++) {
		const struct store_lun *location = &locations->locations[i];
		const uint64_t lun = nexus_lun(nexus, location->lun);

		if (!lun_location_is_on(location, nexus) || lun_location_path(location, nexus))
			continue;
		lun_delete_disk(nexus, lun);
		/* also if an earlier detach has requested its deletion */
		add_disk(removal, nexus, lun);
	}
}

/*
 * Another logical unit now has this LUN number. Delete the LUN record, so that the new logical
 * unit is not treated as detached, even after a restart.
 */
static void keep_reused_lun(struct manager *manager, const struct store_lun *location)
{
	struct lun_record *record = lun_record_find(manager, location->target_name, location->lun);

	if (record)
		lun_record_delete(manager, record);
}

void lun_removal_announce(struct lun_removal *removal, struct manager *manager,
			  const struct lun_locations *locations, uint32_t map_id)
{
	removal->locations = locations;
	removal->map_id = map_id;
	list_append(&manager->maps->lun_removals, &removal->node);
}

void lun_removal_start(struct lun_removal *removal, struct manager *manager,
		       const struct lun_locations *locations, const struct map *map)
{
	struct nexus *nexus;
	struct path *path;
	struct path *after;

	list_for_each(nexus, &manager->maps->nexuses, node)
		delete_disks_without_path(removal, locations, nexus);
	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each_safe(path, after, &nexus->paths, node) {
			const struct store_lun *location = lun_location_of(locations, path);

			if (map && path->map == map)
				remove_path(removal, path);
			else if (location && lun_location_is_reused(location, path))
				keep_reused_lun(manager, location);
			else if (location)
				remove_path(removal, path);
		}
}

const struct pending_disk *lun_removal_pending_disk(const struct lun_removal *removal,
						    const struct manager *manager)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;

	for (size_t i = 0; host && i < removal->disk_count; i++)
		if (!host->lun_is_gone(manager->plane, removal->disks[i].nexus_id,
				       removal->disks[i].lun))
			return &removal->disks[i];
	return NULL;
}

void lun_removal_clear(struct lun_removal *removal)
{
	if (removal->locations)
		list_remove(&removal->node);
	free(removal->disks);
	*removal = (struct lun_removal){ 0 };
}
