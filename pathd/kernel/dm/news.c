/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Deliver the callbacks of struct dm_maps_events to the owner. They run from their own event
 * source, never from inside a call into this module.
 */
#include "map.h"

#include "base/cleanup.h"
#include "state/turn.h"

void news_add(struct dm_map *map)
{
	/* The owner does not know a map until it has published it. */
	if (!map->wish.name && !map->news.removed)
		return;
	list_remove(&map->news.node);
	list_append(&map->maps->news, &map->news.node);
	sd_event_source_set_enabled(map->maps->tell, SD_EVENT_ONESHOT);
}

/*
 * The callback may publish the map, which replaces the paths, so restart the scan after each call.
 */
static void tell_paths(struct dm_map *map, const struct dm_maps_events *events, void *owner)
{
	size_t i = 0;

	while (i < map->wish.path_count) {
		struct dm_map_path *path = &map->wish.paths[i];

		if (!path->tell) {
			i++;
			continue;
		}
		path->tell = false;
		events->path_failed(owner, map->map_id, path->published.path_id);
		i = 0;
	}
}

static bool take_flag(bool *flag)
{
	const bool was = *flag;

	*flag = false;
	return was;
}

static void tell(struct dm_map *map)
{
	const struct dm_maps_events *events = map->maps->events;
	void *owner = map->maps->owner;
	struct dm_map_news *news = &map->news;

	if (take_flag(&news->vanished))
		events->vanished(owner, map->map_id);
	if (take_flag(&news->paths))
		tell_paths(map, events, owner);
	if (take_flag(&news->starved))
		events->starved(owner, map->map_id, map->outage.starved);
	if (take_flag(&news->expired))
		events->expired(owner, map->map_id);
	if (take_flag(&news->loaded))
		events->loaded(owner, map->map_id);
	if (take_flag(&news->users))
		events->users(owner, map->map_id, map->kernel.users);
	if (take_flag(&news->shared))
		events->shared(owner, map->map_id, &map->kernel.shared);
	if (news->trouble.code < 0) {
		const struct fault trouble = news->trouble;

		news->trouble.code = 0;
		events->trouble(owner, map->map_id, &trouble);
	}
	if (take_flag(&news->kept)) {
		const struct fault why = news->why_kept;

		events->kept(owner, map->map_id, &why);
	}
}

static int on_tell(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	struct dm_maps *maps = userdata;

	while (!list_empty(&maps->news)) {
		struct dm_map *map = list_first(&maps->news, struct dm_map, news.node);
		const uint32_t map_id = map->map_id;
		const bool published = map->wish.name != NULL;

		list_remove(&map->news.node);
		if (map->news.removed) {
			dm_map_free(map);
			if (published)
				maps->events->removed(maps->owner, map_id);
		} else {
			tell(map);
		}
		if (!list_empty(&maps->news) && loop_turn_over(maps->event))
			return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
	}
	return 0;
}

int news_open(struct dm_maps *maps, struct fault *fault)
{
	const int result = loop_add_work(maps->event, &maps->tell, on_tell, maps);

	if (result < 0)
		return fault_set(fault, result, "cannot make an event source: %s",
				 strerror(-result));
	return 0;
}
