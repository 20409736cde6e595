/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the users of a map and of its disks, before a leave or a first registration. */
#include <errno.h>

#include "maps/in-use.h"
#include "reservation.h"

struct user_search {
	uint64_t since_ms;
	bool only_disks;
	enum dsm_old_users found;
	struct fault user; /* describes ->found */
};

/* A user that was found takes precedence over a search that has not finished. */
static void search_map(struct user_search *search, const struct map *map)
{
	const char *name = map->record->stored.name;
	const struct plane_map_user user =
		search->only_disks ? (struct plane_map_user){ .checked_ms = UINT64_MAX }
				   : map_find_user(map->manager, map->record);
	const bool map_is_busy = user.checked_ms >= search->since_ms && user.active;
	struct disk_users disks = { .since_ms = search->since_ms };
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		disk_users_check(&disks, path->nexus, &path->lun);
	if (map_is_busy || disks.busy) {
		search->found = DSM_OLD_USERS_FOUND;
		fault_set(&search->user, -EBUSY, "map %s is in use (%s)", name,
			  map_is_busy ? user.text : disks.why.text);
	} else if ((user.checked_ms < search->since_ms || disks.unknown) &&
		   search->found == DSM_OLD_USERS_NONE) {
		search->found = DSM_OLD_USERS_UNKNOWN;
		fault_set(&search->user, -EAGAIN,
			  "the search for users of map %s has not finished; retry the command",
			  name);
	}
}

void cluster_find_leaving_user(const struct cluster *cluster, struct cluster_lun *lun,
			       uint64_t since_ms)
{
	struct user_search search = { .since_ms = since_ms };
	const struct cluster_lun *each;

	if (&lun->dsm != cluster->dsm.arbiter)
		search_map(&search, lun->reservation->map);
	else
		list_for_each(each, &cluster->dsm.luns, dsm.node)
			if (each->reservation && !each->dsm.leaving)
				search_map(&search, each->reservation->map);
	fault_set(&lun->user, -EBUSY, "cannot unregister this node's key: %s%s", search.user.text,
		  search.found == DSM_OLD_USERS_FOUND ? ", and would lose access to its LUN" : "");
	lun->dsm.found = search.found;
	lun->dsm.user = lun->user.text;
}

/* A program that has opened a map without a usable path has not read anything from it. */
void cluster_find_old_user(struct cluster_lun *lun)
{
	const struct map *map = lun->reservation->map;
	struct user_search search = { .since_ms = lun->dsm.search_ms,
				      .only_disks = map_is_new(map) };

	search_map(&search, map);
	lun->dsm.found = search.found;
	if (search.found == DSM_OLD_USERS_FOUND)
		fault_set(
			&lun->user, -EBUSY,
			"this node may have been fenced, because other nodes have reserved the LUN and %s; stop that user, or reboot",
			search.user.text);
	lun->dsm.user = lun->user.text;
}
