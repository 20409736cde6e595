/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Delays publishing a new map until its other paths are ready, because each later path costs a
 * table reload. New maps also wait while many LUNs are being probed: udev runs programs for each
 * map, which would slow down the probes. A map that already exists in the data plane is never
 * delayed.
 */
#include "maps.h"
#include "util/timer.h"

#define QUIET_MS 1000 /* stop waiting if no path has been added for this long */

static bool is_probing(const struct manager *manager)
{
	const struct nexus *nexus;

	list_for_each(nexus, &manager->nexuses, node)
		if (nexus->number != 0 &&
		    (nexus->state == MANAGER_SESSION_PROBING || !list_empty(&nexus->waiting) ||
		     nexus->probes_running > 0))
			return true;
	return false;
}

static void release(struct map_settle *gathering)
{
	while (!list_empty(&gathering->maps)) {
		struct map *map = list_first(&gathering->maps, struct map, settling);

		list_remove(&map->settling);
		map_touch(map);
	}
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;
	struct map_settle *gathering = &manager->map_settle;
	struct map *map;

	if (gathering->paths_placed == manager->paths_placed) {
		gathering->timed_out = gathering->probe_burst;
		list_for_each(map, &gathering->maps, settling)
			map->settle_timed_out = true;
		release(gathering);
		return 0;
	}
	gathering->paths_placed = manager->paths_placed;
	timer_set(source, manager_now_ms(manager) + QUIET_MS);
	return 0;
}

static bool is_new(const struct map *map)
{
	return !map->published_usable &&
	       !map_is_preexisting(map->manager, map->record->stored.wwid);
}

void map_settle_begin(struct manager *manager)
{
	manager->map_settle.probe_burst = true;
}

static bool should_wait(const struct map *map)
{
	const struct manager *manager = map->manager;
	const struct map_settle *gathering = &manager->map_settle;
	const bool probe_burst = gathering->probe_burst && !gathering->timed_out &&
				 is_probing(manager);

	return !map->settle_timed_out && (probe_burst || reservation_is_joining(map)) &&
	       is_new(map);
}

bool map_settle_delays(struct map *map)
{
	struct manager *manager = map->manager;
	struct map_settle *gathering = &manager->map_settle;

	if (!should_wait(map)) {
		list_remove(&map->settling);
		return false;
	}
	if (!list_empty(&map->settling))
		return true;
	if (!gathering->timer &&
	    timer_new(manager->setup.event, on_timer, manager, &gathering->timer, NULL) < 0)
		return false;
	if (list_empty(&gathering->maps)) {
		gathering->paths_placed = manager->paths_placed;
		timer_set(gathering->timer, manager_now_ms(manager) + QUIET_MS);
	}
	list_append(&gathering->maps, &map->settling);
	return true;
}

void map_settle_check(struct manager *manager)
{
	struct map_settle *gathering = &manager->map_settle;

	if (!gathering->probe_burst || is_probing(manager))
		return;
	gathering->probe_burst = false;
	gathering->timed_out = false;
	release(gathering);
}
