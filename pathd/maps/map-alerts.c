/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reports the LUN alerts of maps: one event when an alert is raised, a status entry while it is
 * active, and an event when writes succeed again.
 */
#include <stdlib.h>

#include "base/cleanup.h"
#include "maps.h"
#include "util/timer.h"
#include "lun-alerts.h"

struct map_alerts {
	struct lun_alert_state states[LUN_ALERT_COUNT];
	struct problem *status_entries[LUN_ALERT_COUNT];
	sd_event_source *timer;
};

static const struct {
	enum event event;
	enum manager_event_level level;
	const char *text;
	const char *hint;
} alert_messages[] = {
	[LUN_ALERT_OUT_OF_SPACE] = { EVENT_LUN_OUT_OF_SPACE, MANAGER_EVENT_ERROR,
				     "writes fail because the LUN is out of space",
				     "add or free space on the array" },
	[LUN_ALERT_RESERVED] = { EVENT_LUN_RESERVATION_CONFLICT, MANAGER_EVENT_ERROR,
				 "I/O fails because another initiator has reserved the LUN",
				 "the holder must release the reservation; `pathctl pr keys` "
				 "lists the registered keys" },
	[LUN_ALERT_SPACE_LOW] = { EVENT_LUN_SPACE_LOW, MANAGER_EVENT_WARNING,
				  "the thin-provisioned LUN is low on space",
				  "add space on the array, or run `fstrim` to release unused "
				  "blocks" },
	[LUN_ALERT_HEALTH] = { EVENT_LUN_FAILURE_PREDICTED, MANAGER_EVENT_WARNING,
			       "the LUN reports a predicted failure",
			       "make sure that you have a backup, and check the disks of the array" },
	[LUN_ALERT_MEDIUM] = { EVENT_LUN_MEDIUM_ERROR, MANAGER_EVENT_ERROR,
			       "the LUN reports a medium error: some blocks cannot be read or written",
			       "check the disks of the array and the data on the map" },
};

/*
 * Sums the writes of all paths. This may query the kernel, so it is done only for alerts that need
 * it.
 */
static uint64_t count_writes(const struct map *map, enum lun_alert alert)
{
	const struct manager *manager = map->manager;
	const struct path *path;
	uint64_t writes = 0;

	if (!lun_alert_fails_writes(alert))
		return 0;
	list_for_each(path, &map->paths, in_map) {
		struct plane_path_stats stats = { 0 };

		if (manager->setup.plane_ops->path_stats(manager->plane, map->id, path->id, &stats))
			writes += stats.writes;
	}
	return writes;
}

static void emit_event(const struct map *map, enum event event, enum manager_event_level level,
		       const char *text, const char *hint)
{
	events_report(map->manager->events, event,
		      &(struct event_subject){ level, "map", map->record->stored.name, NULL, NULL },
		      "%s%s%s", text, hint ? "; " : "", hint ? hint : "");
}

static void clear_alert(struct map *map, enum lun_alert alert)
{
	problem_clear(&map->alerts->status_entries[alert]);
	if (lun_alert_fails_writes(alert))
		emit_event(map, EVENT_LUN_WRITABLE, MANAGER_EVENT_NOTICE,
			   "the LUN accepts writes again", NULL);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct map *map = owner;
	const uint64_t now_ms = manager_now_ms(map->manager);

	for (size_t i = LUN_ALERT_NONE + 1; i < LUN_ALERT_COUNT; i++) {
		struct lun_alert_state *alert_state = &map->alerts->states[i];

		if (alert_state->last_report_ms == 0)
			continue;
		if (lun_alert_expire(alert_state, i, count_writes(map, i), now_ms))
			clear_alert(map, i);
		else
			timer_set_earlier(source, lun_alert_next_check_ms(alert_state, i, now_ms));
	}
	return 0;
}

static struct map_alerts *alerts_new(struct map *map)
{
	struct map_alerts *alerts = calloc(1, sizeof(*alerts));

	if (!alerts ||
	    timer_new(map->manager->setup.event, on_timer, map, &alerts->timer, NULL) < 0) {
		free(alerts);
		return NULL;
	}
	return alerts;
}

void map_alerts_on_rule(struct map *map, const struct dsm_rule *rule)
{
	const enum lun_alert alert = lun_alert_from_rule(rule);
	const uint64_t now_ms = manager_now_ms(map->manager);
	struct lun_alert_state *alert_state;

	/* A map that uses reservations reports conflicts itself, in more detail. */
	if (alert == LUN_ALERT_NONE || (alert == LUN_ALERT_RESERVED && map->reservation))
		return;
	if (!map->alerts)
		map->alerts = alerts_new(map);
	if (!map->alerts)
		return;
	alert_state = &map->alerts->states[alert];
	if (!lun_alert_raise(alert_state, count_writes(map, alert), now_ms))
		return;
	map_note(map, alert_messages[alert].text);
	problem_set(map->manager, &map->alerts->status_entries[alert], alert_messages[alert].event,
		    "map", map->record->stored.name, alert_messages[alert].text,
		    alert_messages[alert].hint);
	emit_event(map, alert_messages[alert].event, alert_messages[alert].level,
		   alert_messages[alert].text, alert_messages[alert].hint);
	timer_set_earlier(map->alerts->timer, lun_alert_next_check_ms(alert_state, alert, now_ms));
}

void map_alerts_rename(struct map *map)
{
	for (size_t i = 0; map->alerts && i < LUN_ALERT_COUNT; i++)
		problem_rename(map->alerts->status_entries[i], "map", map->record->stored.name);
}

void map_alerts_free(struct map *map)
{
	if (!map->alerts)
		return;
	for (size_t i = 0; i < LUN_ALERT_COUNT; i++)
		problem_clear(&map->alerts->status_entries[i]);
	sd_event_source_disable_unref(map->alerts->timer);
	free(take(map->alerts));
}
