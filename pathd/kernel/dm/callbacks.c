/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Deliver the callbacks of struct dm_maps_events and struct plane_events. They run from their own event
 * source, never from inside a call into this module.
 */
#include "map.h"

#include <errno.h>

#include "base/cleanup.h"
#include "util/time-slice.h"

void callbacks_schedule(struct dm_map *map)
{
	/* The owner expects no events before it has published a map. */
	if (!dm_map_is_published(map) && !map->callbacks.removed)
		return;
	list_remove(&map->callbacks.node);
	list_append(&map->maps->callbacks, &map->callbacks.node);
	sd_event_source_set_enabled(map->maps->callback_source, SD_EVENT_ONESHOT);
}

void dm_map_retire(struct dm_map *map)
{
	dm_map_unlist(map);
	map->callbacks.removed = true;
	callbacks_schedule(map);
}

/*
 * The callback may publish the map, which replaces the paths, so restart the scan after each call.
 */
static void report_failed_paths(struct dm_map *map, const struct dm_maps_events *events,
				void *owner)
{
	size_t i = 0;

	while (i < map->path_count) {
		struct kernel_path *path = &map->paths[i];

		if (!path->history.report_failure) {
			i++;
			continue;
		}
		path->history.report_failure = false;
		events->path_failed(owner, map->map_id, path->path.path_id);
		i = 0;
	}
}

static bool test_and_clear(bool *flag)
{
	const bool was = *flag;

	*flag = false;
	return was;
}

static void run_callbacks(struct dm_map *map)
{
	const struct dm_maps_events *events = map->maps->events;
	const struct plane_events *manager_events = map->maps->manager_events;
	void *owner = map->maps->owner, *manager = map->maps->manager;
	struct dm_map_callbacks *callbacks = &map->callbacks;
	const enum plane_outside_change outside = callbacks->outside;

	callbacks->outside = PLANE_OUTSIDE_NONE;
	if (outside != PLANE_OUTSIDE_NONE)
		manager_events->map_changed_externally(manager, map->map_id, outside);
	if (test_and_clear(&callbacks->paths))
		report_failed_paths(map, events, owner);
	if (test_and_clear(&callbacks->no_path))
		manager_events->map_no_path_changed(manager, map->map_id, map->outage.no_path);
	if (test_and_clear(&callbacks->expired))
		manager_events->map_expired(manager, map->map_id);
	if (callbacks->loaded && map->kernel.selector != DM_SELECTOR_UNTRIED)
		manager_events->map_selector(manager, map->map_id,
					     map->kernel.selector == DM_SELECTOR_REFUSED);
	if (test_and_clear(&callbacks->loaded))
		events->loaded(owner, map->map_id);
	if (test_and_clear(&callbacks->users))
		manager_events->map_clients(manager, map->map_id, map->kernel.users);
	if (test_and_clear(&callbacks->shared)) {
		struct fault user = { 0 };

		if (map->kernel.other_user)
			fault_set(&user, -EBUSY, "%s", map->kernel.other_user);
		manager_events->map_shared(manager, map->map_id, &user);
	}
	if (test_and_clear(&callbacks->load_failed))
		events->load_failed(owner, map->map_id, &callbacks->error);
	if (test_and_clear(&callbacks->remove_failed))
		events->remove_failed(owner, map->map_id, &callbacks->error);
}

static int on_callbacks_pending(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	struct dm_maps *maps = userdata;

	for (struct dm_map *map;
	     (map = list_pop(&maps->callbacks, struct dm_map, callbacks.node));) {
		if (map->callbacks.removed) {
			if (map->name[0]) /* otherwise it is pre-existing */
				maps->events->removed(maps->owner, map);
			dm_map_free(map);
		} else {
			run_callbacks(map);
		}
		if (!list_empty(&maps->callbacks) && time_slice_expired(maps->event))
			return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
	}
	return 0;
}

int callbacks_open(struct dm_maps *maps, struct fault *fault)
{
	const int result = loop_add_work(maps->event, &maps->callback_source, on_callbacks_pending,
					 maps);

	if (result < 0)
		return fault_set(fault, result, "cannot create an event source: %s",
				 strerror(-result));
	return 0;
}
