/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Matches a LUN with the pre-existing map on its disks. Another program may have derived that map's
 * WWID from another identifier, or in another form. The record keeps pathd's WWID, and with it the
 * keys and fences; only the data plane uses the other WWID.
 *
 * A disk alone proves nothing: the array may have given its LUN number to another volume, and the
 * map may still be mounted. So the map's WWID must match one of the LUN's current identifiers.
 */
#include <string.h>

#include "pathd/wwid.h"
#include "identity.h"
#include "maps/records/map-name.h"
#include "maps/records/records.h"

static bool is_wwid_of(const struct path *path, const char *wwid)
{
	const struct dsm_lun *lun = &path->dsm.lun;
	char text[PLANE_NAME_MAX];

	wwid_unescape(wwid, text, sizeof(text));
	return !path->nexus->manager->setup.config->daemon.coexist_with_multipathd &&
	       dsm_wwid_is_derived(text, &lun->identity, lun->product.vendor, lun->product.product);
}

bool path_is_in_kernel_map(const struct path *path, char wwid[PLANE_NAME_MAX])
{
	const struct manager *manager = path->nexus->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;

	if (host)
		host->lun_map_wwid(manager->plane, path->nexus->id, path->lun, wwid);
	return host && wwid[0];
}

/* @owner points to the path, and is set to NULL at the first match. */
static void match_wwid(void *owner, const char *name, const char *wwid)
{
	const struct path **path = owner;

	if (*path && is_wwid_of(*path, wwid))
		*path = NULL;
}

bool path_wwid_is_preexisting(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;

	if (map_is_preexisting(manager, path->dsm.lun.identity.wwid))
		return true;
	if (manager->setup.plane_ops->host)
		manager->setup.plane_ops->host->unpublished_maps(manager->plane, match_wwid, &path);
	return !path;
}

bool map_record_adopt(struct map_record *record, const struct path *path)
{
	struct manager *manager = path->nexus->manager;
	const struct map_record *owner;
	char wwid[PLANE_NAME_MAX];

	if (!path_is_in_kernel_map(path, wwid) || !map_is_preexisting(manager, wwid))
		return false;
	if (map_is_preexisting(manager, map_dm_wwid(record)))
		return strcmp(wwid, map_dm_wwid(record)) == 0;
	owner = map_record_find_any(manager, wwid);
	if (owner ? owner != record : !is_wwid_of(path, wwid))
		return false;
	strcpy(record->stored.dm_wwid, strcmp(wwid, record->stored.wwid) == 0 ? "" : wwid);
	return true;
}

void map_adopt_device(struct map *map)
{
	struct store_change put = { .op = STORE_PUT, .table = &store_maps, .retry = true };
	struct map_record *record = map->record;
	const struct store_map before = record->stored;
	const struct path *path;
	bool found = false;

	if (map->life == MAP_REMOVING || record->changing || *map_device(map, (char[32]){ 0 }))
		return;
	list_for_each(path, &map->paths, in_map)
		found = found || map_record_adopt(record, path);
	if (!found)
		return;
	put.map = record->stored;
	/* The early-boot instance did not know the stored name. */
	if (map->manager->setup.after_early && !map_is_removed(map) && !map->published)
		map_plan_rename(map);
	else
		map_name_keep(map->manager, record, put.map.name);
	if (map_is_removed(map))
		map_unhide(map);
	if (strcmp(put.map.name, before.name) == 0 && strcmp(put.map.dm_wwid, before.dm_wwid) == 0)
		return;
	map_record_change(map->manager, record, &put.map);
	manager_store(map->manager, &put, 1, NULL, NULL);
	map_record_link_config(map->manager, record);
	map_read_config(map);
	map_event(map, EVENT_MAP_CHANGED_EXTERNALLY, MANAGER_EVENT_NOTICE,
		  "adopting the map with WWID %s that another program has created in place of %s",
		  map_dm_wwid(record), before.name);
	/* The other program was faster than the data plane. The removal ends with another call. */
	if (map->published) {
		map_on_load_error(map, &(struct fault){ 0 });
		map_remove(map, MAP_REMOVAL_COMMAND, NULL, NULL);
	}
}
