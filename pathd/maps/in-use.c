/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "in-use.h"

#include <errno.h>

struct plane_map_user map_find_user(const struct manager *manager, const struct map_record *record)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	struct plane_map_user user = { .checked_ms = UINT64_MAX };
	const struct map *map = record->map;

	if (host) {
		host->map_user(manager->plane, map ? map->id : PLANE_ALL_MAPS, map_dm_wwid(record),
			       &user);
	} else if (map && map->users.count > 0) {
		user.active = true;
		strcpy(user.text, "an NBD client is connected");
	}
	return user;
}

void map_refresh_users(struct map *map)
{
	if (map->users.count > 0)
		map_find_user(map->manager, map->record); /* for map_error_in_use() */
	map->users.refreshing = true;
	map->manager->setup.plane_ops->host->map_refresh_clients(map->manager->plane, map->id);
}

void map_set_users(struct map *map, uint32_t count)
{
	map->users = (struct map_users){ .count = count };
}

bool map_may_be_in_use(const struct map *map)
{
	return map->users.count > 0 || map->users.refreshing;
}

bool map_removal_must_wait(const struct map *map)
{
	return map->users.count > 0 && !plane_traits(map->manager)->refuses_removal;
}

int map_error_in_use(const struct map *map, enum cause cause, const char *effect,
		     struct fault *fault)
{
	const char *name = map->record->stored.name;
	const struct plane_map_user user = map_find_user(map->manager, map->record);

	if (effect && (map->users.refreshing || map->users.count == 0))
		return fault_set_cause(fault, cause, -EBUSY,
				       "map %s %s, and pathd has not yet determined whether the map "
				       "is in use",
				       name, effect);
	return fault_set_cause(fault, cause, -EBUSY, "map %s has %u user%s%s%s%s%s", name,
			       map->users.count, map->users.count == 1 ? "" : "s",
			       effect ? " and " : "", effect ? effect : "",
			       user.text[0] ? ": " : "", user.text);
}

void disk_users_check(struct disk_users *users, const struct nexus *nexus, const uint64_t *lun)
{
	const struct manager *manager = nexus->manager;
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	struct fault why = { 0 };
	const int code =
		host ? host->check_disks(manager->plane, nexus->id, lun, users->since_ms, &why) : 0;

	if (code < 0 && !users->busy) {
		users->why = why;
		users->why.code = code;
		users->session_id = nexus->id;
	}
	users->busy |= code == -EBUSY;
	users->unknown |= code == -EAGAIN;
}
