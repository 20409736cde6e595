/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "incidents.h"

#include <json-c/json.h>
#include <stdlib.h>

#include "base/array.h"
#include "record-json.h"
#include "util/json-members.h"

/* ---- grouping ---- */

/* A fault that has been steady for a minute, such as a dead portal, is followed only by its end. */
static bool follows(const struct incident_member *later, const struct incident_member *earlier)
{
	constexpr uint64_t pause_us = INCIDENT_PAUSE_MS * 1000ULL;

	if (later->start_us < earlier->start_us)
		return false;
	if (later->start_us - earlier->start_us <= pause_us)
		return true;
	return later->start_us + RECORD_LAG_US >= earlier->end_us &&
	       later->start_us <= earlier->end_us + pause_us;
}

/* A gap, a series and an incident of 0.5.0 have no list of sessions, and are complete incidents. */
static bool belong_together(const struct incident_member *a, const struct incident_member *b)
{
	return (follows(a, b) || follows(b, a)) && json_object_object_get(a->record, "sessions") &&
	       json_object_object_get(b->record, "sessions") &&
	       records_overlap(a->record, b->record);
}

static void merge(struct incident_member *members, size_t count, size_t a, size_t b)
{
	for (size_t i = 0; i < count; i++)
		if (members[i].first == MAX_OF(a, b))
			members[i].first = MIN_OF(a, b);
}

static bool is_brief(const struct incident_member *member)
{
	return member->end_us - member->start_us < INCIDENT_BRIEF_MS * 1000ULL;
}

/*
 * The sessions of one fault fail and recover in turn, and its first symptom can be a stall. Returns
 * whether @step is such a moment of @main.
 */
static bool is_step_of(const struct incident_member *step, const struct incident_member *main)
{
	/* The check that finds the cause of a failure can take some seconds. */
	const uint64_t lead_us = is_brief(main) ? RECORD_LAG_US : INCIDENT_BRIEF_MS * 1000ULL;

	if (step == main || step->first != main->first || !is_brief(step))
		return false;
	if (main->start_us - lead_us > step->end_us ||
	    step->start_us - RECORD_LAG_US > main->end_us)
		return false;
	if (!record_has_sessions_of(main->record, step->record))
		return false;
	/* Of two brief problems of the same sessions, the first one remains. */
	return !is_brief(main) || main < step ||
	       !record_has_sessions_of(step->record, main->record);
}

static int compare_ids(const void *a, const void *b)
{
	const struct incident_member *first = a, *second = b;

	return get_number(first->record, "id") < get_number(second->record, "id") ? -1 : 1;
}

void incidents_group(struct incident_member *members, size_t count)
{
	qsort(members, count, sizeof(*members), compare_ids);
	for (size_t i = 0; i < count; i++) {
		struct incident_member *member = &members[i];

		member->start_us = get_number(member->record, "start_us");
		member->end_us = get_number(member->record, "end_us") ?: UINT64_MAX;
		member->first = i;
		for (size_t k = 0; k < i; k++)
			if (members[k].first != member->first &&
			    belong_together(member, &members[k]))
				merge(members, i + 1, members[k].first, member->first);
	}
	for (size_t i = 0; i < count; i++) {
		members[i].is_transient = false;
		for (size_t k = members[i].first; k < count && !members[i].is_transient; k++)
			members[i].is_transient = is_step_of(&members[i], &members[k]);
	}
}

/* ---- describing ---- */

static void copy_members(struct json_object *to, struct json_object *from, const char *const *names)
{
	for (; *names; names++) {
		struct json_object *value = json_object_object_get(from, *names);

		if (value)
			json_object_object_add(to, *names, json_object_get(value));
		else
			json_object_object_del(to, *names);
	}
}

/* Extends the period of an Incident or IncidentProblem, which may have none yet, to @member. */
static void add_period(struct json_object *out, const struct incident_member *member)
{
	static const char *const end[] = { "end_us", "end_unknown", nullptr };
	const bool is_new = !json_object_object_get(out, "start_us");

	if (is_new || member->start_us < get_number(out, "start_us"))
		record_set_number(out, "start_us", member->start_us);
	if (is_new || member->end_us > (get_number(out, "end_us") ?: UINT64_MAX))
		copy_members(out, member->record, end);
}

static const char *const diagnosis[] = { "what", "kind",  "object", "reason", "cause",
					 "code", "event", "hint",   nullptr };

/* If the last portal fails too, the status reports the target instead, but the first is still down. */
static bool is_replaced_by(const struct incident_member *member,
			   const struct incident_member *wider)
{
	const size_t sessions = get_length(member->record, "sessions");

	return wider->first == member->first && wider->start_us > member->start_us &&
	       wider->start_us - RECORD_LAG_US <= member->end_us &&
	       member->end_us <= wider->start_us + RECORD_LAG_US && sessions > 0 &&
	       sessions < get_length(wider->record, "sessions") &&
	       record_has_sessions_of(wider->record, member->record);
}

/* A line covers the whole time for which the fault was present, also under another description. */
static void add_continuations(struct json_object *problem, const struct incident_member *member,
			      const struct incident_member *members, size_t count)
{
	for (const struct incident_member *other = members + member->first; other < members + count;
	     other++)
		if (is_replaced_by(member, other) || is_step_of(other, member))
			add_period(problem, other);
}

/* The recurrences of a problem are one IncidentProblem, with the latest reason. */
static struct json_object *add_problem(struct json_object *problems,
				       const struct incident_member *member)
{
	const uint64_t key = record_key(member->record);
	struct json_object *problem = nullptr;
	bool continues;

	for (size_t i = 0; i < json_object_array_length(problems) && !problem; i++) {
		struct json_object *other = json_object_array_get_idx(problems, i);

		if (record_key(other) == key &&
		    get_number(other, "transient") == member->is_transient)
			problem = other;
	}
	if (!problem) {
		problem = json_object_new_object();
		put_number(problem, "id", get_number(member->record, "id"));
		if (member->is_transient)
			put_flag(problem, "transient", true);
		json_object_array_add(problems, problem);
	}
	continues = get_number(problem, "start_us") != 0 &&
		    member->start_us <= (get_number(problem, "end_us") ?: UINT64_MAX);
	copy_members(problem, member->record, diagnosis);
	add_period(problem, member);
	record_set_number(problem, "occurrences",
			  get_number(problem, "occurrences") +
				  get_number(member->record, "occurrences") - continues);
	return problem;
}

static void add_effects(struct json_object *incident, struct json_object *record)
{
	static const char *const flags[] = { "has_plain_disks", "unconfirmed_resend" };
	struct json_object *volumes = json_object_object_get(record, "volumes");

	record_raise_number(incident, "seen_us", get_number(record, "seen_us"));
	record_raise_number(incident, "severity", get_number(record, "severity"));
	record_raise_io(incident, record_io(record));
	for (size_t i = 0; i < get_length(record, "volumes"); i++) {
		struct json_object *volume = json_object_array_get_idx(volumes, i);

		record_add_volume(incident, get_text(volume, "name"), get_text(volume, "wwid"));
	}
	record_raise_number(incident, "volume_count", get_number(record, "volume_count"));
	if (get_number(record, "paths") > 0)
		record_note_paths(incident, get_number(record, "paths"),
				  get_number(record, "paths_usable"));
	record_note_wait(incident, get_number(record, "longest_wait_ms"),
			 get_text(record, "waited_on"));
	/* Simultaneous problems count the same errors, so the largest count is the lower bound. */
	record_raise_number(incident, "errors", get_number(record, "errors"));
	for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
		if (get_number(record, flags[i]))
			record_set_flag(incident, flags[i]);
}

static int compare_starts(const void *a, const void *b)
{
	struct json_object *const *first = (struct json_object *const *)a;
	struct json_object *const *second = (struct json_object *const *)b;
	const char *name = get_number(*first, "start_us") == get_number(*second, "start_us")
				   ? "id"
				   : "start_us";

	return get_number(*first, name) < get_number(*second, name) ? -1 : 1;
}

void incident_set_heading(struct json_object *incident, struct json_object *record)
{
	copy_members(incident, record, diagnosis);
}

/* Takes over the @problems. The first one that is not transient becomes the heading. */
static void put_problems(struct json_object *incident, struct json_object *problems)
{
	struct json_object *heading = nullptr;

	json_object_array_sort(problems, compare_starts);
	for (size_t i = json_object_array_length(problems); i-- > 0;)
		if (!get_number(json_object_array_get_idx(problems, i), "transient"))
			heading = json_object_array_get_idx(problems, i);
	incident_set_heading(incident, heading);
	put_number(incident, "occurrences", get_number(heading, "occurrences"));
	if (json_object_array_length(problems) > 1)
		put(incident, "problems", problems);
	else
		json_object_put(problems);
}

struct json_object *incident_describe(const struct incident_member *members, size_t count,
				      size_t first)
{
	struct json_object *incident = record_json_new();
	struct json_object *problems = json_object_new_array();
	bool counts_all_errors = true, knows_all_waits = true;

	put_number(incident, "id", get_number(members[first].record, "id"));
	for (const struct incident_member *member = members + first; member < members + count;
	     member++) {
		struct json_object *problem;

		if (member->first != first)
			continue;
		add_period(incident, member);
		problem = add_problem(problems, member);
		if (!member->is_transient)
			add_continuations(problem, member, members, count);
		add_effects(incident, member->record);
		counts_all_errors &= json_object_object_get(member->record, "errors") != nullptr;
		knows_all_waits &= !get_number(member->record, "wait_unknown");
	}
	if (counts_all_errors)
		record_set_number(incident, "errors", get_number(incident, "errors"));
	if (!knows_all_waits) {
		json_object_object_del(incident, "longest_wait_ms");
		json_object_object_del(incident, "waited_on");
	}
	put_problems(incident, problems);
	return incident;
}
