/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "records.h"

#include <errno.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "core/conditions.h"
#include "core/events.h"
#include "core/views.h"
#include "history-file.h"
#include "status/monitors.h"
#include "util/json-members.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/timer.h"

/* Our limits. */
#define HARMFUL_MS 2000 /* a map also lacks paths for a moment while it is created or removed */
#define RETURN_MS 5000  /* a new daemon notices a silent connection within this time */
#define REFRESH_MIN_MS 60000 /* a lasting problem is stored again, ever less often */
#define WAIT_STEP_MS 2000    /* and if its longest wait has grown by a quarter and this much */
#define PRESENT_MAX 64 /* of one kind, so that many maps cannot hide a portal; twice if I/O stops */
#define ENDED_MAX 256  /* in memory; the oldest ones then remain only in the file */

static bool has_id(const struct record *record)
{
	return get_number(record->json, "id") != 0;
}

static void drop(struct record *record)
{
	list_remove(&record->node);
	record_free(record);
}

void records_store(struct records *records, struct json_object *json)
{
	const struct manager_setup *setup = &records->manager->setup;

	if (get_number(json, "id") == 0)
		record_set_number(json, "id", ++records->last_id);
	history_file_append(setup->pool, setup->history_file, json,
			    manager_now_ms(records->manager));
}

static void store(struct records *records, struct record *record)
{
	record->stored.ms = manager_now_ms(records->manager);
	record->stored.wait_ms = get_number(record->json, "longest_wait_ms");
	records_store(records, record->json);
}

/* ---- one record for each problem ---- */

/* Returns the record that @problem continues, a new one, or NULL if there are too many. */
static struct record *record_for(struct records *records, const struct problem *problem)
{
	const uint64_t key = record_key_of_problem(problem);
	struct record *record;
	size_t present = 0;

	list_for_each(record, &records->all, node) {
		if (record->key == key && !record->now && record->state <= RECORD_INHERITED)
			return record;
		present += record->state == RECORD_PRESENT && record->kind == problem->kind;
	}
	if (present >= (problem_stops_io(problem) ? 2 * PRESENT_MAX : PRESENT_MAX))
		return nullptr;
	record = record_new(nullptr);
	record->key = key;
	record->kind = problem->kind;
	record->level = conditions_level_of(problem->event);
	record->state_ms = manager_now_ms(records->manager);
	record_set_number(record->json, "occurrences", 1);
	list_append(&records->all, &record->node);
	return record;
}

/*
 * The status dates a problem from the failure of its sessions, also if the cause has changed since.
 * The new cause began when the previous one ended.
 */
static void set_start(const struct records *records, struct record *record)
{
	const uint64_t now_us = wall_clock_us();
	uint64_t start_us = MIN_OF(record->now->since_us ?: now_us, now_us);
	const struct record *other;

	list_for_each(other, &records->all, node)
		if (has_id(other) && get_number(other->json, "end_us") > start_us &&
		    records_overlap(record->json, other->json))
			start_us = get_number(other->json, "end_us");
	record_set_number(record->json, "start_us", MIN_OF(start_us, now_us));
}

static void on_present(struct records *records, struct record *record, uint64_t now_ms)
{
	struct json_object *json = record->json;
	const uint64_t severity = get_number(json, "severity");
	uint64_t age_ms;

	record->state = RECORD_PRESENT;
	record_note_problem(record, records->manager);
	if (get_number(json, "start_us") == 0)
		set_start(records, record);
	record_measure(record, records->manager);
	age_ms = now_ms - record->state_ms;

	if (!has_id(record)) {
		const bool is_harmful = record->has_done_harm || problem_stops_io(record->now);

		if (age_ms >= (is_harmful ? HARMFUL_MS : INCIDENT_BRIEF_MS))
			store(records, record);
	} else if (get_number(json, "severity") > severity ||
		   get_number(json, "longest_wait_ms") >
			   record->stored.wait_ms * 5 / 4 + WAIT_STEP_MS ||
		   now_ms >= record->stored.ms + MAX_OF(age_ms / 8, (uint64_t)REFRESH_MIN_MS)) {
		store(records, record);
	}
}

static void close_record(struct records *records, struct record *record)
{
	struct json_object *json = record->json;

	if (record->state == RECORD_INHERITED) {
		record_set_number(json, "end_us", get_number(json, "seen_us"));
		record_set_flag(json, "end_unknown");
	}
	record->state = RECORD_CLOSED;
	json_object_object_del(json, "severity");
	store(records, record);
}

/* A new daemon needs time to find a problem again, but not if the whole host works. */
static bool was_repaired_meanwhile(const struct records *records, const struct record *record,
				   uint64_t now_ms)
{
	struct manager_status status;

	if (record->state != RECORD_INHERITED || now_ms < record->state_ms + RETURN_MS)
		return false;
	manager_status(records->manager, &status);
	return status.sessions_up == status.sessions && status.paths_missing == 0 &&
	       status.maps_ok == status.maps && status.disks_ok == status.disks &&
	       status.maps_absent == 0;
}

/* May free @record. */
static void on_absent(struct records *records, struct record *record, uint64_t now_ms)
{
	const bool has_just_ended = record->state == RECORD_PRESENT;

	if (has_just_ended && !has_id(record) && !record->has_done_harm &&
	    now_ms < record->state_ms + INCIDENT_BRIEF_MS) {
		drop(record);
		return;
	}
	if (has_just_ended) {
		record->state = RECORD_ENDED;
		record->state_ms = now_ms;
		record_end(record);
	}
	if (record->state == RECORD_ENDED)
		record_measure(record, records->manager);

	if (has_just_ended)
		store(records, record);
	else if ((record->state != RECORD_CLOSED &&
		  now_ms >= record->state_ms + INCIDENT_PAUSE_MS) ||
		 was_repaired_meanwhile(records, record, now_ms))
		close_record(records, record);
}

/* ---- incidents ---- */

struct grouping {
	struct incident_member *members; /* the records that have an ID */
	size_t count;
};

static void grouping_clear(struct grouping *grouping)
{
	free(grouping->members);
}

static struct grouping group(const struct records *records)
{
	struct grouping out = { 0 };
	struct record *record;
	size_t capacity = 1;

	list_for_each(record, &records->all, node)
		capacity++;
	out.members = memory_new(capacity * sizeof(*out.members));
	list_for_each(record, &records->all, node)
		if (has_id(record))
			out.members[out.count++] = (struct incident_member){ .record = record->json,
									     .live = record };
	incidents_group(out.members, out.count);
	return out;
}

/* An alert must name what is wrong now, so the heading is the most severe problem that is present. */
static struct json_object *describe_open(const struct grouping *grouping, size_t first)
{
	struct json_object *incident = incident_describe(grouping->members, grouping->count, first);
	uint64_t severity = 0;

	for (size_t i = first; i < grouping->count; i++) {
		const struct incident_member *member = &grouping->members[i];

		if (member->first == first && member->end_us == UINT64_MAX &&
		    get_number(member->record, "severity") > severity) {
			severity = get_number(member->record, "severity");
			incident_set_heading(incident, member->record);
		}
	}
	return incident;
}

struct json_object *records_describe(const struct records *records)
{
	cleanup(grouping_clear) struct grouping grouping = group(records);
	struct json_object *incidents = json_object_new_array();

	for (size_t i = 0; i < grouping.count; i++)
		if (grouping.members[i].first == i)
			json_object_array_add(incidents, describe_open(&grouping, i));
	return incidents;
}

/*
 * Logs the problem at @index as the begin of its incident, or as a further problem. The sessions of
 * one fault fail and recover in turn, so after the first message it waits until that has settled.
 */
static void log_problem(struct records *records, const struct grouping *grouping, size_t index)
{
	const uint64_t now_ms = manager_now_ms(records->manager);
	struct record *record = grouping->members[index].live;
	const struct problem *now = record->now;
	const bool fails_io = record_io(record->json) == PROBLEM_IO_FAILS;
	bool has_begun = false;
	char id[24];

	for (size_t i = 0; i < grouping->count; i++) {
		const struct record *other = grouping->members[i].live;

		if (other->incident_id != record->incident_id || !other->is_logged)
			continue;
		if (other->key == record->key)
			return;
		has_begun = true;
	}
	if (grouping->members[index].is_transient ||
	    (!fails_io && now_ms < records->quiet_until_ms))
		return;
	if (has_begun && now && !fails_io && now_ms < record->state_ms + INCIDENT_BRIEF_MS)
		return;

	record->is_logged = true;
	record->begun_id = has_begun ? 0 : record->incident_id;
	snprintf(id, sizeof(id), "%" PRIu64, record->incident_id);
	named_event(records->manager, has_begun ? EVENT_INCIDENT_EXTENDED : EVENT_INCIDENT_BEGUN,
		    fails_io ? MANAGER_EVENT_ERROR : record->level, "incident", id, "%s: %s%s%s",
		    get_text(record->json, "what"), get_text(record->json, "reason"),
		    now && *now->impact ? "; " : "", now ? now->impact : "");
}

void records_log_end(struct records *records, const char *id, struct json_object *json)
{
	const uint64_t start_us = get_number(json, "start_us");
	const uint64_t end_us = MAX_OF(get_number(json, "end_us"), start_us);

	named_event(records->manager, EVENT_INCIDENT_ENDED, MANAGER_EVENT_NOTICE, "incident", id,
		    "ended after %s%.0f s: %s: %s",
		    get_number(json, "end_unknown") ? "at least " : "",
		    (double)(end_us - start_us) / 1e6, get_text(json, "what"),
		    get_text(json, "reason"));
}

static bool is_closed(const struct grouping *grouping, size_t first)
{
	for (size_t i = first; i < grouping->count; i++)
		if (grouping->members[i].first == first &&
		    grouping->members[i].live->state != RECORD_CLOSED)
			return false;
	return true;
}

/* Two incidents become one if a later problem follows both. The log then has an end for each. */
static void log_ends(struct records *records, const struct grouping *grouping, size_t index)
{
	struct json_object *incident;
	char id[24];

	if (grouping->members[index].live->begun_id == 0)
		return;
	incident = incident_describe(grouping->members, grouping->count,
				     grouping->members[index].first);
	snprintf(id, sizeof(id), "%" PRIu64, grouping->members[index].live->begun_id);
	records_log_end(records, id, incident);
	json_object_put(incident);
}

static void update_incidents(struct records *records)
{
	cleanup(grouping_clear) struct grouping grouping = group(records);
	struct record *record, *after;
	bool has_logged = false;
	struct list finished;
	size_t ended = 0;

	for (size_t i = 0; i < grouping.count; i++) {
		record = grouping.members[i].live;
		record->incident_id = get_number(grouping.members[grouping.members[i].first].record,
						 "id");
		ended += record->state >= RECORD_ENDED;
	}
	list_init(&finished);
	for (size_t i = 0; i < grouping.count; i++) {
		record = grouping.members[i].live;
		if (!record->is_logged) {
			log_problem(records, &grouping, i);
			has_logged |= record->is_logged;
		}
		if (record->state != RECORD_CLOSED ||
		    (ended <= ENDED_MAX && !is_closed(&grouping, grouping.members[i].first)))
			continue;
		log_ends(records, &grouping, i);
		list_remove(&record->node);
		list_append(&finished, &record->node);
		ended--;
	}
	list_for_each_safe(record, after, &finished, node)
		drop(record);
	if (has_logged)
		records->quiet_until_ms = manager_now_ms(records->manager) + INCIDENT_BRIEF_MS;
}

void records_update(struct records *records, const struct list *problems)
{
	const uint64_t now_ms = manager_now_ms(records->manager);
	const struct problem *problem;
	struct record *record, *after;

	list_for_each(problem, problems, node) {
		record = record_for(records, problem);
		if (record)
			record->now = problem;
	}
	/* The ends come first, because set_start() needs them. */
	list_for_each_safe(record, after, &records->all, node)
		if (!record->now)
			on_absent(records, record, now_ms);
	list_for_each_safe(record, after, &records->all, node)
		if (record->now)
			on_present(records, record, now_ms);
	update_incidents(records);
	list_for_each(record, &records->all, node)
		record->now = nullptr;
}

/* ---- other users of the records ---- */

void records_note_resend(struct records *records, uint32_t session_id)
{
	struct record *record, *of_session = nullptr, *stalled = nullptr;

	list_for_each(record, &records->all, node) {
		if (record->state != RECORD_CLOSED &&
		    problem_sessions_has(&record->sessions, session_id))
			of_session = record;
		if (get_number(record->json, "severity") > 1)
			stalled = record;
	}
	/* If the session has returned before a sample, only the stall of its writes has a record. */
	record = of_session ?: stalled;
	if (!record)
		return;
	record_set_flag(record->json, "unconfirmed_resend");
	record->has_done_harm = true;
	if (has_id(record))
		store(records, record);
}

static bool is_failing_path(const char *cause)
{
	return strcmp(cause, "path-failed") == 0 || strcmp(cause, "path-marginal") == 0;
}

/* If a LUN keeps failing requests, its paths take turns at being failed and marginal. */
static bool is_occurrence_of(const struct record *record, const struct problem *problem,
			     uint64_t key)
{
	if (record->key == key)
		return true;
	return problem->cause && is_failing_path(problem->cause->name) &&
	       is_failing_path(get_text(record->json, "cause")) && problem->maps.count > 0 &&
	       record_lists_volume(record->json, problem->maps.names[0]);
}

uint64_t records_start_us(const struct records *records, const struct problem *problem)
{
	const uint64_t key = record_key_of_problem(problem);
	const struct record *record, *latest = nullptr;

	list_for_each(record, &records->all, node)
		if (is_occurrence_of(record, problem, key) && record->state != RECORD_CLOSED &&
		    (!latest || has_id(record) || !has_id(latest)))
			latest = record;
	if (!latest)
		return 0;
	list_for_each(record, &records->all, node)
		if (is_occurrence_of(record, problem, key) &&
		    record->incident_id == latest->incident_id)
			break;
	return get_number(record->json, "start_us");
}

/* ---- setup ---- */

static void inherit(struct records *records, struct json_object *json)
{
	struct record *record = record_new(json);
	const uint64_t end_us = get_number(json, "end_us");

	record->key = record_key(json);
	record->state = end_us ? RECORD_ENDED : RECORD_INHERITED;
	record->state_ms = manager_now_ms(records->manager);
	list_append(&records->all, &record->node);
	if (get_number(json, "severity") == 0)
		record->state = RECORD_CLOSED;
	else if (end_us != 0 && wall_clock_us() > end_us + INCIDENT_PAUSE_MS * 1000ULL)
		close_record(records, record);
}

void records_open(struct records *records, struct manager *manager)
{
	const char *path = manager->setup.history_file;
	struct json_object *stored = history_file_read(path);
	cleanup(grouping_clear) struct grouping grouping = { 0 };

	*records = (struct records){ .manager = manager };
	list_init(&records->all);
	if (!stored) {
		log_line(LOG_LEVEL_WARNING, "cannot read %s: %s; earlier incidents may be replaced",
			 path, strerror(errno));
		return;
	}
	json_object_object_foreach(stored, id, json) {
		records->last_id = MAX_OF(records->last_id, (uint64_t)strtoull(id, nullptr, 10));
		inherit(records, json);
	}
	json_object_put(stored);

	/* The previous daemon has logged the begin of each open incident, and the end of the others. */
	grouping = group(records);
	for (size_t i = 0; i < grouping.count; i++) {
		grouping.members[i].live->is_logged = true;
		if (grouping.members[i].first == i && !is_closed(&grouping, i))
			grouping.members[i].live->begun_id = get_number(grouping.members[i].record,
									"id");
	}
	update_incidents(records);
}

void records_close(struct records *records)
{
	struct record *record, *after;

	list_for_each_safe(record, after, &records->all, node) {
		/* The next daemon cannot know of a wait, however new the problem that has caused it. */
		if ((has_id(record) || get_number(record->json, "longest_wait_ms") > 0) &&
		    (record->state == RECORD_PRESENT || record->state == RECORD_ENDED))
			store(records, record);
		drop(record);
	}
}
