/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "in-use.h"

#include <errno.h>

bool map_may_be_in_use(const struct map *map)
{
	return map->clients > 0 || map->refreshing_clients;
}

int map_error_in_use(const struct map *map, enum cause cause, const char *effect,
		     struct fault *fault)
{
	const char *name = map->record->stored.name;

	if (effect && (map->refreshing_clients || map->clients == 0))
		return fault_set_cause(fault, cause, -EBUSY,
				       "map %s %s, and pathd has not yet determined whether the map "
				       "is in use",
				       name, effect);
	return fault_set_cause(fault, cause, -EBUSY, "map %s has %u user%s%s%s", name, map->clients,
			       map->clients == 1 ? "" : "s", effect ? " and " : "",
			       effect ? effect : "");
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
