/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Brings a changed map up to date: its attributes, its keys, and then its table. This is above
 * maps/ because the keys decide which paths the table enables.
 */
#include "caller-key.h"
#include "reservation.h"

void map_reconcile(struct map *map)
{
	reservation_catch_up(map);
	if (map->members.count > 0 || map->users.count > 0 || map->life == MAP_REMOVAL_REFUSED) {
		map_refresh(map);
		reservation_reconcile(map);
		if (!map->reservation)
			caller_key_reconcile(map);
		map_apply(map);
	} else if (map->life != MAP_REMOVING) {
		if (map->published && map->manager->setup.plane_ops->host)
			map_remove(map, MAP_REMOVAL_UNUSED, NULL, NULL);
		else
			map_destroy(map);
	}
}
