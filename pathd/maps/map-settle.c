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

static void release(struct gathering *gathering)
{
	while (!list_empty(&gathering->maps)) {
		struct map *map = list_first(&gathering->maps, struct map, gathered);

		list_remove(&map->gathered);
		map_touch(map);
	}
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;
	struct gathering *gathering = &manager->gathering;
	struct map *map;

	if (gathering->placed == manager->placed) {
		gathering->over = gathering->begun;
		list_for_each(map, &gathering->maps, gathered)
			map->late = true;
		release(gathering);
		return 0;
	}
	gathering->placed = manager->placed;
	timer_set(source, manager_now_ms(manager) + QUIET_MS);
	return 0;
}

static bool is_new(const struct map *map)
{
	return !map->served && !map_is_preexisting(map->manager, map->record->stored.wwid);
}

void map_settle_begin(struct manager *manager)
{
	manager->gathering.begun = true;
}

static bool should_wait(const struct map *map)
{
	const struct manager *manager = map->manager;
	const struct gathering *gathering = &manager->gathering;
	const bool probe_burst = gathering->begun && !gathering->over && is_probing(manager);

	return !map->late && (probe_burst || reservation_is_joining(map)) && is_new(map);
}

bool map_settle_delays(struct map *map)
{
	struct manager *manager = map->manager;
	struct gathering *gathering = &manager->gathering;

	if (!should_wait(map)) {
		list_remove(&map->gathered);
		return false;
	}
	if (!list_empty(&map->gathered))
		return true;
	if (!gathering->timer &&
	    timer_new(manager->setup.event, on_timer, manager, &gathering->timer, NULL) < 0)
		return false;
	if (list_empty(&gathering->maps)) {
		gathering->placed = manager->placed;
		timer_set(gathering->timer, manager_now_ms(manager) + QUIET_MS);
	}
	list_append(&gathering->maps, &map->gathered);
	return true;
}

void map_settle_check(struct manager *manager)
{
	struct gathering *gathering = &manager->gathering;

	if (!gathering->begun || is_probing(manager))
		return;
	gathering->begun = false;
	gathering->over = false;
	release(gathering);
}
