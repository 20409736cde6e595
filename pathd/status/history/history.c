/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Samples the problems of the status for the history. It does so after events, and periodically only
 * while an incident is open, so an idle, healthy host has no timer.
 */
#include "history.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "core/describe.h"
#include "gap.h"
#include "status/problem-json.h"
#include "status/problems.h"
#include "util/json-members.h"
#include "util/memory.h"
#include "util/timer.h"

/* Our limits for the time until the next sample. */
#define AFTER_WARNING_MS 250 /* the failover comes first */
#define AFTER_EVENT_MS 5000  /* for other events, while no incident is open */
#define PERIOD_MIN_MS 1000
#define PERIOD_MAX_MS 30000 /* some problems end without an event */
#define FINAL_MS 65000 /* after the last event; some problems begin when a grace period expires */

/* ---- incidents that are recorded after their end ---- */

static void store_gap(struct history *history)
{
	struct json_object *record = gap_on_start(history->manager);

	if (!record)
		return;
	records_store(&history->records, record);
	records_log_end(&history->records, get_text(record, "id"), record);
	json_object_put(record);
}

/* A long series is stored ever less often, so that it does not displace other incidents. */
static void store_series(struct history *history, struct series *series)
{
	struct json_object *json = series->record;
	const uint64_t count = get_number(json, "occurrences");

	if (count <= series->stored_count * 9 / 8)
		return;
	records_store(&history->records, series->record);
	if (series->stored_count == 0)
		named_event(history->manager, EVENT_INCIDENT_BEGUN, MANAGER_EVENT_WARNING,
			    "incident", get_text(json, "id"), "%s: %s%s", get_text(json, "what"),
			    get_text(json, "reason"), count > 1 ? " (repeatedly)" : "");
	series->stored_count = count;
}

static void end_series(struct history *history, struct series *series)
{
	if (series->is_due) {
		records_store(&history->records, series->record);
		records_log_end(&history->records, get_text(series->record, "id"), series->record);
	}
	series_clear(series);
}

static void update_series(struct history *history, uint64_t now_ms)
{
	struct series *const first = history->series.of, *const end = first + SERIES_KINDS;

	for (struct series *series = first; series < end; series++)
		if (now_ms >= series->last_ms + SERIES_GAP_MS)
			end_series(history, series);
	series_update(&history->series, &history->records.all, history->manager);
	for (struct series *series = first; series < end; series++)
		if (series->is_due) {
			store_series(history, series);
			timer_set_earlier(history->timer, series->last_ms + SERIES_GAP_MS);
		} else if (series->record && now_ms < series->last_ms + LOSS_SERIES_GAP_MS) {
			/* By then it is known whether a connection is flapping. */
			timer_set_earlier(history->timer, series->last_ms + LOSS_SERIES_GAP_MS);
		}
}

/* ---- sampling ---- */

/* A problem is not recorded if all its sessions are in their first login attempt or are logging out. */
static void drop_transitions(struct list *problems)
{
	struct problem *problem, *after;

	list_for_each_safe(problem, after, problems, node)
		if (problem->sessions.count > 0 &&
		    problem->sessions.in_transition == problem->sessions.count) {
			list_remove(&problem->node);
			problem_free(problem);
		}
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct history *history = owner;
	struct manager *manager = history->manager;
	const uint64_t now_ms = manager_now_ms(manager);
	const uint64_t period_ms = MAX_OF((now_ms - history->event_ms) / 4,
					  (uint64_t)PERIOD_MIN_MS);
	struct manager_status status;
	struct list problems;

	list_init(&problems);
	manager_status(manager, &status);
	problems_collect(manager, &status, &problems);
	drop_transitions(&problems);
	history->sampled_ms = now_ms;
	records_update(&history->records, &problems);
	problems_clear(&problems);
	update_series(history, now_ms);
	if (!list_empty(&history->records.all))
		timer_set_earlier(source, now_ms + MIN_OF(period_ms, (uint64_t)PERIOD_MAX_MS));
	else if (now_ms < history->event_ms + FINAL_MS)
		timer_set_earlier(source, history->event_ms + FINAL_MS);
	return 0;
}

static void on_activity(struct history *history, bool is_warning)
{
	const bool is_urgent = is_warning || !list_empty(&history->records.all);

	history->event_ms = manager_now_ms(history->manager);
	timer_set_earlier(history->timer, MAX_OF(history->event_ms + (is_urgent ? AFTER_WARNING_MS
										: AFTER_EVENT_MS),
						 history->sampled_ms + PERIOD_MIN_MS));
}

static void on_event(void *owner, const struct manager_event *event)
{
	struct history *history = owner;

	if (event->kind == EVENT_WRITE_DRAIN_TIMEOUT && strcmp(event->noun, "session") == 0)
		records_note_resend(&history->records, (uint32_t)strtoul(event->object, NULL, 10));
	on_activity(history, event->level >= MANAGER_EVENT_WARNING);
}

/* The kernel data plane reports stalled requests only while a map or path completes nothing. */
static uint64_t count_completed(const struct map *map)
{
	const struct plane_ops *ops = map->manager->setup.plane_ops;
	struct plane_map_stats stats = { 0 };

	if (!ops->traits.samples_counters)
		ops->map_stats(map->manager->plane, map->id, false, &stats);
	return stats.ios;
}

void history_on_io_report(const struct map *map, const struct plane_io_report *report)
{
	struct history *history = map->manager->monitors->history;

	if (!history)
		return;
	series_on_io_report(&history->series, map->record->stored.name, count_completed(map),
			    report);
	if ((report->stalled > 0) != (map->status.stall.now.requests > 0))
		on_activity(history, true);
}

void history_on_disk_report(const struct path *path, const struct plane_io_report *report)
{
	struct history *history = path->nexus->manager->monitors->history;
	char disk[32];

	if (!history)
		return;
	series_on_io_report(&history->series, path_device(path, disk), 0, report);
	if ((report->stalled > 0) != condition_is_active(&path->origin, CONDITION_IO_STALLED))
		on_activity(history, true);
}

/* ---- the status ---- */

/* The objects of a problem restart its time with each retry, and in each new daemon. */
static void date_from_record(const struct history *history, struct problem *problem)
{
	const uint64_t start_us = records_start_us(&history->records, problem);

	if (start_us != 0)
		problem->since_us = MIN_OF(problem->since_us ?: start_us, start_us);
}

struct json_object *manager_describe_problems(struct manager *manager,
					      const struct manager_status *status, size_t *omitted,
					      const char **state)
{
	const struct history *history = manager->monitors->history;
	struct json_object *out = json_object_new_array();
	struct problem *problem;
	struct list problems;

	list_init(&problems);
	*state = problems_collect(manager, status, &problems);
	*omitted = 0;
	list_for_each(problem, &problems, node) {
		if (json_object_array_length(out) == PROBLEMS_MAX) {
			++*omitted;
			continue;
		}
		if (history)
			date_from_record(history, problem);
		json_object_array_add(out, problem_describe(problem));
	}
	problems_clear(&problems);
	return out;
}

struct json_object *manager_describe_open_incidents(struct manager *manager)
{
	const struct history *history = manager->monitors->history;

	return history ? records_describe(&history->records) : json_object_new_array();
}

/* ---- setup ---- */

void history_open(struct manager *manager)
{
	struct history *history;

	if (!manager->setup.history_file)
		return;
	history = manager->monitors->history = memory_new(sizeof(*history));
	history->manager = manager;
	history->event_ms = history->series.sampled_ms = manager_now_ms(manager);
	list_init(&history->queries);
	history->timer = timer_new(manager->setup.event, on_timer, history);
	records_open(&history->records, manager);
	store_gap(history);
	timer_set(history->timer, history->event_ms + AFTER_EVENT_MS);
	history->subscription = manager_subscribe(manager, UINT64_MAX, on_event, history);
}

void history_close(struct manager *manager)
{
	cleanup(freep) struct history *history = take(manager->monitors->history);

	if (!history)
		return;
	gap_on_stop(manager);
	manager_unsubscribe(history->subscription);
	records_close(&history->records);
	for (size_t i = 0; i < SERIES_KINDS; i++)
		end_series(history, &history->series.of[i]);
	history_cancel_queries(history);
	sd_event_source_disable_unref(history->timer);
}
