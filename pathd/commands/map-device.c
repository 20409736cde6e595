/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Lets commands wait until their maps can be opened, because callers open the maps right after a
 * login. The kernel creates a map shortly after it is published, and udev creates its device node
 * after reading its contents. Commands also wait for a new path of an existing map, because callers
 * immediately check which device holds their disk.
 */
#include "internal.h"
#include "util/timer.h"

#define POLL_INTERVAL_MS 20

bool map_can_be_opened(const struct map *map)
{
	const struct plane_host_ops *host = map->manager->setup.plane_ops->host;

	return map->published && !(map->holds & (MAP_HOLD_REMOVED | MAP_HOLD_REJECTED)) &&
	       map_count_usable(map, NULL) > 0 &&
	       (!host || host->map_ready(map->manager->plane, map->id));
}

/* A map that has no path, is blocked or failed to load will not get a device soon. */
static bool expects_device(const struct map *map)
{
	return !(map->holds & MAP_HOLD_REJECTED) && !map->published->spec.blocked &&
	       map_count_usable(map, NULL) > 0;
}

const struct map *map_without_device(struct manager *manager,
				     bool (*counts)(const void *owner, const struct map *map),
				     const void *owner)
{
	struct map *map;
	struct map *after;

	list_for_each_safe(map, after, &manager->awaited_maps, awaited) {
		if (!map->published ||
		    manager->setup.plane_ops->host->map_ready(manager->plane, map->id))
			list_remove(&map->awaited);
		else if (expects_device(map) && counts(owner, map))
			return map;
	}
	return NULL;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	manager_settle_soon(owner);
	return 0;
}

bool map_devices_poll_later(struct manager *manager)
{
	if (!manager->devices_timer &&
	    timer_new(manager->setup.event, on_timer, manager, &manager->devices_timer, NULL) < 0)
		return false;
	timer_set(manager->devices_timer, manager_now_ms(manager) + POLL_INTERVAL_MS);
	return true;
}
