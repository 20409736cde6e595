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

	return map->published &&
	       !(map->holds & (MAP_HOLD_REMOVED | MAP_HOLD_REJECTED | MAP_HOLD_WIPED)) &&
	       map_count_usable(map, NULL) > 0 &&
	       (!host || host->map_ready(map->manager->plane, map->id));
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	manager_settle_soon(owner);
	return 0;
}

void map_devices_poll_later(struct manager *manager)
{
	if (!manager->operations->devices_timer)
		manager->operations->devices_timer = timer_new(manager->setup.event, on_timer,
							       manager);
	timer_set(manager->operations->devices_timer, manager_now_ms(manager) + POLL_INTERVAL_MS);
}

void map_devices_stop(struct manager *manager)
{
	sd_event_source_disable_unref(manager->operations->devices_timer);
}
