/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Requests work for the next iteration of the event loop. These functions never do that work. */
#include "kernel.h"

#include "util/timer.h"

void kernel_schedule_work(struct plane *plane)
{
	sd_event_source_set_enabled(plane->deferred_work, SD_EVENT_ONESHOT);
}

void kernel_map_touch(struct plane *plane, struct dm_map *map)
{
	list_remove(&map->dirty);
	list_append(&plane->dirty_maps, &map->dirty);
	kernel_schedule_work(plane);
}

void kernel_maps_touch_session(struct plane *plane, uint32_t session_id)
{
	struct dm_map *map;

	list_for_each(map, &plane->kernel_maps->all, node) {
		for (size_t i = 0; i < map->path_count; i++) {
			if (map->paths[i].path.session_id != session_id)
				continue;
			kernel_map_touch(plane, map);
			break;
		}
	}
}

void kernel_maps_touch_lun(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct kernel_path *path = NULL;

	while ((path = dm_path_of_lun(plane->kernel_maps, session_id, lun, path)))
		kernel_map_touch(plane, path->map);
}

void kernel_teardown_schedule(struct plane *plane)
{
	if (list_empty(&plane->teardowns))
		return;
	sd_event_source_set_time(plane->teardown_timer,
				 loop_now_us(sd_event_source_get_event(plane->teardown_timer)));
	sd_event_source_set_enabled(plane->teardown_timer, SD_EVENT_ONESHOT);
}
