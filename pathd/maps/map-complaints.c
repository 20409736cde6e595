/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reports the LUN alerts of maps: one event when an alert is raised, a status entry while it is
 * active, and an event when writes succeed again.
 */
#include <stdlib.h>

#include "base/cleanup.h"
#include "maps.h"
#include "manager/timer.h"
#include "unit-complaints.h"

struct map_complaints {
	struct unit_hearing heard[UNIT_COMPLAINT_COUNT];
	struct refusal *shown[UNIT_COMPLAINT_COUNT];
	sd_event_source *timer;
};

static const struct {
	enum event event;
	enum manager_event_level level;
	const char *text;
	const char *hint;
} words[] = {
	[UNIT_COMPLAINT_FULL] = { EVENT_UNIT_FULL, MANAGER_EVENT_ERROR,
		"its unit has no space left, so writes fail",
		"add space at the storage, or delete there what nobody needs" },
	[UNIT_COMPLAINT_RESERVED] = { EVENT_UNIT_RESERVED, MANAGER_EVENT_ERROR,
		"its unit is reserved by others, so I/O fails",
		"`pathctl pr keys` shows whose keys there are; who has reserved it must release it" },
	[UNIT_COMPLAINT_FILLS] = { EVENT_UNIT_FILLS, MANAGER_EVENT_WARNING,
		"its unit warns that it will be full soon",
		"add space at the storage in time; `fstrim` gives back what file systems have freed" },
	[UNIT_COMPLAINT_HEALTH] = { EVENT_UNIT_HEALTH, MANAGER_EVENT_WARNING,
		"its unit predicts that it will fail",
		"make sure that there is a copy, and look at the disks on the storage" },
	[UNIT_COMPLAINT_MEDIUM] = { EVENT_UNIT_MEDIUM, MANAGER_EVENT_ERROR,
		"its unit has blocks that cannot be read or written",
		"look at the disks on the storage, and check what lies on the map" },
};

/*
 * Sums the writes of all paths. This may query the kernel, so it is done only for alerts that need
 * it.
 */
static uint64_t count_writes(const struct map *map, enum unit_complaint complaint)
{
	const struct manager *manager = map->manager;
	const struct path *path;
	uint64_t writes = 0;

	if (!unit_complaint_fails_writes(complaint))
		return 0;
	list_for_each(path, &map->paths, in_map) {
		struct plane_path_stats stats = { 0 };

		if (manager->setup.plane_ops->path_stats(manager->plane, map->id, path->id, &stats))
			writes += stats.writes;
	}
	return writes;
}

static void tell(const struct map *map, enum event event, enum manager_event_level level,
		 const char *text, const char *hint)
{
	events_tell(map->manager->events, event,
		    &(struct event_subject){ level, "map", map->record->stored.name, NULL, NULL },
		    "%s%s%s", text, hint ? "; " : "", hint ? hint : "");
}

static void end(struct map *map, enum unit_complaint complaint)
{
	refusal_end(&map->complaints->shown[complaint]);
	if (unit_complaint_fails_writes(complaint))
		tell(map, EVENT_UNIT_WELL, MANAGER_EVENT_NOTICE, "its unit takes writes again", NULL);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct map *map = owner;
	const uint64_t now_ms = manager_now_ms(map->manager);

	for (size_t i = UNIT_COMPLAINT_NONE + 1; i < UNIT_COMPLAINT_COUNT; i++) {
		struct unit_hearing *hearing = &map->complaints->heard[i];

		if (hearing->heard_ms == 0)
			continue;
		if (unit_complaint_is_over(hearing, i, count_writes(map, i), now_ms))
			end(map, i);
		else
			timer_set_earlier(source, unit_complaint_look_ms(hearing, i, now_ms));
	}
	return 0;
}

static struct map_complaints *begin(struct map *map)
{
	struct map_complaints *complaints = calloc(1, sizeof(*complaints));

	if (!complaints || timer_new(map->manager->setup.event, on_timer, map, &complaints->timer,
				     NULL) < 0) {
		free(complaints);
		return NULL;
	}
	return complaints;
}

void map_hear_complaint(struct map *map, const struct dsm_rule *rule)
{
	const enum unit_complaint complaint = unit_complaint_of(rule);
	const uint64_t now_ms = manager_now_ms(map->manager);
	struct unit_hearing *hearing;

	/* A map that uses reservations reports conflicts itself, in more detail. */
	if (complaint == UNIT_COMPLAINT_NONE ||
	    (complaint == UNIT_COMPLAINT_RESERVED && map->reservation))
		return;
	if (!map->complaints)
		map->complaints = begin(map);
	if (!map->complaints)
		return;
	hearing = &map->complaints->heard[complaint];
	if (!unit_complaint_hear(hearing, count_writes(map, complaint), now_ms))
		return;
	map_note(map, words[complaint].text);
	refusal_keep(map->manager, &map->complaints->shown[complaint], words[complaint].event, "map",
		     map->record->stored.name, words[complaint].text, words[complaint].hint);
	tell(map, words[complaint].event, words[complaint].level, words[complaint].text,
	     words[complaint].hint);
	timer_set_earlier(map->complaints->timer,
			  unit_complaint_look_ms(hearing, complaint, now_ms));
}

void map_rename_complaints(struct map *map)
{
	for (size_t i = 0; map->complaints && i < UNIT_COMPLAINT_COUNT; i++)
		refusal_rename(map->complaints->shown[i], "map", map->record->stored.name);
}

void map_end_complaints(struct map *map)
{
	if (!map->complaints)
		return;
	for (size_t i = 0; i < UNIT_COMPLAINT_COUNT; i++)
		refusal_end(&map->complaints->shown[i]);
	sd_event_source_disable_unref(map->complaints->timer);
	free(take(map->complaints));
}
