/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Records the problems of the status as incidents. It samples the problems after events, and
 * periodically only while an incident is open, so an idle, healthy host has no timer.
 */
#include <errno.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "core/describe.h"
#include "gap.h"
#include "history-file.h"
#include "incident-record.h"
#include "pathd/cause.h"
#include "series.h"
#include "status/problem-json.h"
#include "status/problems.h"
#include "util/json-members.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/timer.h"
#include "views/maps.h"

/* Our limits for the time until the next sample. */
#define AFTER_WARNING_MS 250 /* the failover comes first */
#define AFTER_EVENT_MS 5000  /* for other events, while no incident is open */
#define PERIOD_MIN_MS 1000
#define PERIOD_MAX_MS 30000 /* some problems end without an event */
#define FINAL_MS 65000 /* after the last event; some problems begin when a grace period expires */

#define REFRESH_MIN_MS 60000 /* a lasting incident is stored again, ever less often */
#define WAIT_STEP_MS 2000    /* and if its longest wait has grown by a quarter and this much */

struct history {
	struct manager *manager;
	struct incidents incidents;
	struct all_series series;
	struct manager_subscription *subscription;
	sd_event_source *timer;
	uint64_t sampled_ms;
	uint64_t event_ms;   /* of the last event */
	struct list queries; /* only the first one is in the worker pool */
};

/* ---- storing and logging ---- */

static void store(struct history *history, struct incident_record *record)
{
	const struct manager_setup *setup = &history->manager->setup;

	record->stored_ms = manager_now_ms(history->manager);
	record->stored_wait_ms = get_number(record->json, "longest_wait_ms");
	history_file_append(setup->pool, setup->history_file, record->json, record->stored_ms);
}

static void observe(void *owner, struct incident *incident)
{
	struct history *history = owner;
	struct incident_record *record = incident->data ?: incident_record_new(NULL);
	const uint64_t now_ms = manager_now_ms(history->manager);
	uint64_t severity, age_ms;

	incident->data = record;
	severity = get_number(record->json, "severity");
	incident_record_update(record, &history->incidents, incident, history->manager);
	age_ms = (get_number(record->json, "seen_us") - get_number(record->json, "start_us")) /
		 1000;
	if (incident->id != 0 && incident->now &&
	    (get_number(record->json, "severity") > severity ||
	     get_number(record->json, "longest_wait_ms") >
		     record->stored_wait_ms * 5 / 4 + WAIT_STEP_MS ||
	     now_ms >= record->stored_ms + MAX_OF(age_ms / 8, (uint64_t)REFRESH_MIN_MS)))
		store(history, record);
}

static void log_begin(struct manager *manager, const char *id, const struct problem *problem)
{
	named_event(manager, EVENT_INCIDENT_BEGUN,
		    problem->io == PROBLEM_IO_FAILS ? MANAGER_EVENT_ERROR
						    : conditions_level_of(problem->event),
		    "incident", id, "%s: %s%s%s", problem->what, problem->reason,
		    *problem->impact ? "; " : "", problem->impact);
}

static void log_end(struct manager *manager, const char *id, struct json_object *json)
{
	const uint64_t start_us = get_number(json, "start_us");
	const uint64_t end_us = MAX_OF(get_number(json, "end_us"), start_us);

	named_event(manager, EVENT_INCIDENT_ENDED, MANAGER_EVENT_NOTICE, "incident", id,
		    "ended after %s%.0f s: %s: %s",
		    get_number(json, "end_unknown") ? "at least " : "",
		    (double)(end_us - start_us) / 1e6, get_text(json, "what"),
		    get_text(json, "reason"));
}

static void on_changed(void *owner, struct incident *incident, enum incident_change change)
{
	struct history *history = owner;
	struct incident_record *record = incident->data;
	char id[24];

	incident_record_finish(record, incident, change);
	store(history, record);
	snprintf(id, sizeof(id), "%" PRIu64, incident->id);
	if (change == INCIDENT_BEGUN)
		log_begin(history->manager, id, incident->diagnosis);
	else if (change == INCIDENT_CLOSED)
		log_end(history->manager, id, record->json);
}

static void free_record(void *record)
{
	incident_record_free(record);
}

static const struct incident_ops incident_ops = {
	.observe = observe,
	.changed = on_changed,
	.free_data = free_record,
};

/* ---- incidents that are recorded after their end ---- */

static void store_past(struct history *history, struct incident_record *record)
{
	if (get_number(record->json, "id") == 0)
		put_number(record->json, "id", ++history->incidents.last_id);
	store(history, record);
}

static void store_gap(struct history *history)
{
	struct incident_record *record = gap_on_start(history->manager);

	if (!record)
		return;
	store_past(history, record);
	log_end(history->manager, get_text(record->json, "id"), record->json);
	incident_record_free(record);
}

/* A long series is stored ever less often, so that it does not displace other incidents. */
static void store_series(struct history *history, struct series *series)
{
	struct json_object *json = series->record->json;
	const uint64_t count = get_number(json, "occurrences");

	if (count <= series->stored_count * 9 / 8)
		return;
	store_past(history, series->record);
	if (series->stored_count == 0)
		named_event(history->manager, EVENT_INCIDENT_BEGUN, MANAGER_EVENT_WARNING,
			    "incident", get_text(json, "id"), "%s: %s%s", get_text(json, "what"),
			    get_text(json, "reason"), count > 1 ? " (repeatedly)" : "");
	series->stored_count = count;
}

static void end_series(struct history *history, struct series *series)
{
	if (series->is_due) {
		store_past(history, series->record);
		log_end(history->manager, get_text(series->record->json, "id"),
			series->record->json);
	}
	series_clear(series);
}

static void update_series(struct history *history, uint64_t now_ms)
{
	struct series *const first = history->series.of, *const end = first + SERIES_KINDS;

	for (struct series *series = first; series < end; series++)
		if (now_ms >= series->last_ms + SERIES_GAP_MS)
			end_series(history, series);
	series_update(&history->series, &history->incidents, history->manager);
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
			problem_put(problem);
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
	incidents_update(&history->incidents, &problems, now_ms);
	update_series(history, now_ms);
	if (!list_empty(&history->incidents.all))
		timer_set_earlier(source, now_ms + MIN_OF(period_ms, (uint64_t)PERIOD_MAX_MS));
	else if (now_ms < history->event_ms + FINAL_MS)
		timer_set_earlier(source, history->event_ms + FINAL_MS);
	return 0;
}

static void on_activity(struct history *history, bool is_warning)
{
	const bool is_urgent = is_warning || !list_empty(&history->incidents.all);

	history->event_ms = manager_now_ms(history->manager);
	timer_set_earlier(history->timer, MAX_OF(history->event_ms + (is_urgent ? AFTER_WARNING_MS
										: AFTER_EVENT_MS),
						 history->sampled_ms + PERIOD_MIN_MS));
}

static bool involves_session(const struct incident *incident, uint32_t session_id)
{
	const struct problem *problem;

	list_for_each(problem, &incident->problems, node)
		if (problem_sessions_has(&problem->sessions, session_id) ||
		    problem->stalled_session == session_id)
			return true;
	return problem_sessions_has(&incident->diagnosis->sessions, session_id);
}

/* Marks the latest incident of the session. One whose problem is present takes precedence. */
static void note_unconfirmed_resend(struct history *history, uint32_t session_id)
{
	struct incident *incident, *found = NULL;
	struct incident_record *record;

	list_for_each(incident, &history->incidents.all, node)
		if (involves_session(incident, session_id) &&
		    (incident->now || !found || !found->now))
			found = incident;
	if (!found)
		return;
	record = found->data;
	json_object_object_add(record->json, "unconfirmed_resend", json_object_new_boolean(true));
	if (found->id != 0)
		store(history, record);
}

static void on_event(void *history, const struct manager_event *event)
{
	if (event->kind == EVENT_WRITE_DRAIN_TIMEOUT && strcmp(event->noun, "session") == 0)
		note_unconfirmed_resend(history, (uint32_t)strtoul(event->object, NULL, 10));
	on_activity(history, event->level >= MANAGER_EVENT_WARNING);
}

/* The kernel data plane reports stalled requests only while a map or path completes nothing. */
static uint64_t count_completed(const struct map *map)
{
	const struct plane_ops *ops = map->manager->setup.plane_ops;
	struct plane_map_stats stats = { 0 };

	if (!ops->host)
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

/* ---- queries ---- */

struct query {
	struct pool_job job;
	struct list node;        /* in history->queries */
	struct history *history; /* NULL: the manager has closed */
	const char *path;
	manager_incidents_fn done;
	void *owner;
	uint64_t since_us;
	char volume[STORE_WWID_SIZE]; /* a name or WWID; "": all */
	bool volume_exists;
	struct json_object *stored;
	int error; /* errno, if ->stored is NULL */
};

static bool is_selected(const struct query *query, struct json_object *incident)
{
	const bool lacks_names = incident_is_gap(incident) ||
				 get_length(incident, "volumes") <
					 get_number(incident, "volume_count");

	return (get_number(incident, "end_us") ?: UINT64_MAX) >= query->since_us &&
	       (!*query->volume || lacks_names || incident_lists_volume(incident, query->volume));
}

/* A mistyped name must not look like a volume without incidents. */
static bool is_volume_known(const struct query *query)
{
	json_object_object_foreach(query->stored, id, incident)
		if (*id && incident_lists_volume(incident, query->volume))
			return true;
	return !*query->volume || query->volume_exists;
}

/* The objects of a problem restart its time with each retry, and in each new daemon. */
static void date_from_incident(const struct history *history, struct problem *problem)
{
	const struct incident *incident = incidents_find(&history->incidents, problem);
	const struct incident_record *record = incident ? incident->data : NULL;

	if (record)
		problem->since_us = get_number(record->json, "start_us");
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
			date_from_incident(history, problem);
		json_object_array_add(out, problem_describe(problem));
	}
	problems_clear(&problems);
	return out;
}

struct json_object *manager_describe_open_incidents(struct manager *manager)
{
	struct json_object *list = json_object_new_array();
	const struct incident *incident;

	if (manager->monitors->history)
		list_for_each(incident, &manager->monitors->history->incidents.all, node) {
			const struct incident_record *record = incident->data;

			if (incident->id != 0)
				json_object_array_add(list, json_object_get(record->json));
		}
	return list;
}

/* The file may have an older version of an open incident or of a series, or none. */
static struct json_object *select_incidents(const struct query *query)
{
	struct json_object *open = manager_describe_open_incidents(query->history->manager);
	struct json_object *list = json_object_new_array();
	const struct series *series = query->history->series.of;

	for (size_t i = 0; i < SERIES_KINDS; i++)
		if (series[i].is_due)
			json_object_array_add(open, json_object_get(series[i].record->json));
	for (size_t i = 0; i < json_object_array_length(open); i++) {
		struct json_object *incident = json_object_array_get_idx(open, i);

		json_object_object_add(query->stored, get_text(incident, "id"),
				       json_object_get(incident));
	}
	json_object_put(open);
	json_object_object_foreach(query->stored, id, incident)
		if (*id && is_selected(query, incident))
			json_object_array_add(list, json_object_get(incident));
	return list;
}

static void run_query(struct pool_job *job)
{
	struct query *query = container_of(job, struct query, job);

	query->stored = history_file_read(query->path);
	query->error = errno;
}

/*
 * The parsed file takes megabytes, and a worker can parse it faster than a busy event loop frees it.
 * So a query starts only when the previous one has freed its copy.
 */
static void start_first_query(struct history *history)
{
	if (!list_empty(&history->queries))
		pool_submit(history->manager->setup.pool,
			    &list_first(&history->queries, struct query, node)->job);
}

static void on_query_done(struct pool_job *job)
{
	cleanup(freep) struct query *query = container_of(job, struct query, job);
	struct fault fault = { 0 };

	if (!query->stored)
		fault_set(&fault, -query->error, "cannot read %s: %s", query->path,
			  strerror(query->error));
	else if (!is_volume_known(query))
		fault_set_cause(&fault, CAUSE_MAP_NOT_FOUND, -ENOENT,
				"volume %s does not exist, and no incident names it",
				query->volume);
	if (query->history)
		query->done(query->owner, fault.code < 0 ? NULL : select_incidents(query), &fault);
	json_object_put(query->stored);
	list_remove(&query->node);
	if (query->history)
		start_first_query(query->history);
}

int manager_list_incidents(struct manager *manager, const char *volume, uint64_t since_us,
			   manager_incidents_fn done, void *owner, struct fault *fault)
{
	struct history *history = manager->monitors->history;
	const char *wwid = volume ? volume_wwid(manager, volume) : NULL;
	struct query *query;

	if (!history)
		return fault_set(fault, -EOPNOTSUPP, "the early-boot instance has no history");
	query = memory_new(sizeof(*query));
	*query = (struct query){
		.job = { .run = run_query, .done = on_query_done, .queue = POOL_QUEUE_HISTORY },
		.history = history,
		.path = manager->setup.history_file,
		.done = done,
		.owner = owner,
		.since_us = since_us,
		.volume_exists = wwid != NULL,
	};
	snprintf(query->volume, sizeof(query->volume), "%s", wwid ?: volume ?: "");
	list_append(&history->queries, &query->node);
	if (query == list_first(&history->queries, struct query, node))
		start_first_query(history);
	return 0;
}

/* ---- setup ---- */

static void inherit(struct history *history, struct json_object *json)
{
	struct stored_incident stored;
	struct incident *incident;

	stored_incident_read(json, &stored);
	incident = incidents_inherit(&history->incidents, problem_read(json), &stored,
				     manager_now_ms(history->manager));
	incident->data = incident_record_new(json);
	if (stored.end_us != 0 && wall_clock_us() > stored.end_us + INCIDENT_QUIET_MS * 1000ULL)
		incidents_close(&history->incidents, incident);
}

static void load(struct history *history, const char *path)
{
	struct json_object *stored = history_file_read(path);

	if (!stored) {
		log_line(LOG_LEVEL_WARNING, "cannot read %s: %s; earlier incidents may be replaced",
			 path, strerror(errno));
		return;
	}
	json_object_object_foreach(stored, id, json) {
		history->incidents.last_id = MAX_OF(history->incidents.last_id,
						    (uint64_t)strtoull(id, NULL, 10));
		if (get_number(json, "severity") > 0)
			inherit(history, json);
	}
	json_object_put(stored);
}

void history_open(struct manager *manager)
{
	struct history *history;

	if (!manager->setup.history_file)
		return;
	history = manager->monitors->history = memory_new(sizeof(*history));
	history->manager = manager;
	history->event_ms = history->series.sampled_ms = manager_now_ms(manager);
	history->incidents = (struct incidents){ .ops = &incident_ops, .owner = history };
	list_init(&history->incidents.all);
	list_init(&history->queries);
	history->timer = timer_new(manager->setup.event, on_timer, history);
	load(history, manager->setup.history_file);
	store_gap(history);
	timer_set(history->timer, history->event_ms + AFTER_EVENT_MS);
	history->subscription = manager_subscribe(manager, UINT64_MAX, on_event, history);
}

void history_close(struct manager *manager)
{
	cleanup(freep) struct history *history = take(manager->monitors->history);
	struct query *query;

	if (!history)
		return;
	gap_on_stop(manager);
	manager_unsubscribe(history->subscription);
	incidents_clear(&history->incidents);
	for (size_t i = 0; i < SERIES_KINDS; i++)
		end_series(history, &history->series.of[i]);
	query = list_pop(&history->queries, struct query, node);
	if (query) /* the pool still calls on_query_done() */
		query->history = NULL;
	while ((query = list_pop(&history->queries, struct query, node)))
		free(query);
	sd_event_source_disable_unref(history->timer);
}
