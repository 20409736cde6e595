/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Makes a map without a device adopt the one that another program has created on its disks. */
#include <string.h>

#include "identity.h"
#include "maps/records/map-name.h"
#include "maps/records/records.h"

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
	record->declared = map_record_section(map->manager, record);
	map_read_config(map);
	map_event(map, EVENT_MAP_CHANGED_EXTERNALLY, MANAGER_EVENT_NOTICE,
		  "adopting the map with WWID %s that another program has created in place of %s",
		  map_dm_wwid(record), before.name);
	/* The other program was faster than the data plane. The removal ends with another call. */
	if (map->published) {
		map_set_hold(map, MAP_HOLD_REJECTED, false);
		condition_clear(&map->origin, CONDITION_LOAD_FAILED);
		map_remove(map, MAP_REMOVAL_COMMAND, NULL, NULL);
	}
}
