/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the users of a map and of its disks, before a leave or a first join. */
#include <errno.h>

#include "maps/in-use.h"
#include "reservation.h"

int reservations_check_unused(const struct map *map, uint64_t since_ms, struct fault *fault)
{
	const struct plane_map_user user = map_find_user(map->manager, map->record);
	const bool map_is_busy = user.checked_ms >= since_ms && user.active;
	struct disk_users disks = { .since_ms = since_ms };
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		disk_users_check(&disks, path->nexus, &path->lun);
	if (map_is_busy || disks.busy)
		return fault_set(fault, -ETXTBSY, "map %s is in use (%s)", map->record->stored.name,
				 map_is_busy ? user.text : disks.why.text);
	if (user.checked_ms < since_ms || disks.unknown)
		return fault_set(
			fault, -EAGAIN,
			"the search for users of map %s has not finished; retry the command",
			map->record->stored.name);
	return 0;
}

/* A user that was found takes precedence over a search that has not finished. */
static void check_map(const struct map *map, uint64_t since_ms, struct fault *fault)
{
	struct fault user = { 0 };

	if (reservations_check_unused(map, since_ms, &user) == -ETXTBSY)
		fault_set(fault, -ETXTBSY,
			  "cannot unregister this node's key: %s, and would lose access to its LUN",
			  user.text);
	else if (user.code < 0 && fault->code == 0)
		fault_set(fault, -ETXTBSY, "cannot unregister this node's key: %s", user.text);
}

void cluster_find_user(const struct cluster *cluster, struct cluster_lun *lun, uint64_t since_ms)
{
	const struct cluster_lun *each;

	lun->user.code = 0;
	if (&lun->dsm != cluster->dsm.arbiter)
		check_map(lun->reservation->map, since_ms, &lun->user);
	else
		list_for_each(each, &cluster->dsm.luns, dsm.node)
			if (each->reservation && !each->dsm.leaving)
				check_map(each->reservation->map, since_ms, &lun->user);
	lun->dsm.user = lun->user.code < 0 ? lun->user.text : NULL;
}
