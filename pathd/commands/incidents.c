/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "incidents.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "problem-list.h"
#include "util/json-members.h"

/* ---- comparing problems ---- */

static bool agree_in(struct json_object *a, struct json_object *b, const char *member)
{
	return strcmp(get_text(a, member), get_text(b, member)) == 0;
}

static bool share_element(struct json_object *a, struct json_object *b, const char *member)
{
	struct json_object *of_a = json_object_object_get(a, member);
	struct json_object *of_b = json_object_object_get(b, member);
	const size_t count_a = get_length(a, member), count_b = get_length(b, member);

	for (size_t i = 0; i < count_a; i++)
		for (size_t k = 0; k < count_b; k++)
			if (json_object_equal(json_object_array_get_idx(of_a, i),
					      json_object_array_get_idx(of_b, k)))
				return true;
	return false;
}

/* The status lists the sessions in ascending order, and there can be a thousand. */
static bool share_session(struct json_object *a, struct json_object *b)
{
	struct json_object *of_a = json_object_object_get(a, "sessions");
	struct json_object *of_b = json_object_object_get(b, "sessions");

	for (size_t i = 0, k = 0; i < get_length(a, "sessions") && k < get_length(b, "sessions");) {
		const int difference = json_object_get_int(json_object_array_get_idx(of_a, i)) -
				       json_object_get_int(json_object_array_get_idx(of_b, k));

		if (difference == 0)
			return true;
		i += difference < 0;
		k += difference > 0;
	}
	return false;
}

/* Two portals that fail independently have the same maps, so the sessions take precedence. */
static bool overlap(struct json_object *a, struct json_object *b)
{
	if (get_length(a, "sessions") > 0 && get_length(b, "sessions") > 0)
		return share_session(a, b);
	return share_element(a, b, "maps") || share_element(a, b, "disks");
}

/* A problem of several maps or paths has no object. */
static bool is_same(struct json_object *a, struct json_object *b)
{
	/* A link that loses its carrier is later reported as flapping. */
	if (strcmp(get_text(a, "kind"), "interface") == 0)
		return agree_in(a, b, "kind") && agree_in(a, b, "object");
	if (!agree_in(a, b, "kind") || !agree_in(a, b, "cause") || !agree_in(a, b, "event") ||
	    get_number(a, "code") != get_number(b, "code"))
		return false;
	return agree_in(a, b, "object") ||
	       ((!*get_text(a, "object") || !*get_text(b, "object")) && overlap(a, b));
}

/* Paths are also not ready during an ordinary login. */
static bool has_done_harm(const struct sighting *sighting)
{
	const char *cause = get_text(sighting->problem, "cause");

	return sighting->sessions_down > 0 || (*cause && strcmp(cause, "path-not-ready") != 0);
}

/* ---- incidents ---- */

static void set_sighting(struct sighting *to, struct sighting from)
{
	json_object_get(from.problem);
	json_object_put(to->problem);
	*to = from;
}

static struct incident *incident_new(struct incidents *incidents, struct sighting sighting,
				     uint64_t now_ms)
{
	struct incident *incident = calloc(1, sizeof(*incident));

	if (!incident)
		return NULL;
	set_sighting(&incident->diagnosis, sighting);
	incident->start_ms = now_ms;
	incident->occurrences = 1;
	list_append(&incidents->all, &incident->node);
	return incident;
}

static void incident_free(struct incidents *incidents, struct incident *incident)
{
	json_object_put(incident->diagnosis.problem);
	json_object_put(incident->now.problem);
	if (incident->data)
		incidents->ops->free_data(incident->data);
	list_remove(&incident->node);
	free(incident);
}

static void report(struct incidents *incidents, struct incident *incident,
		   enum incident_change change)
{
	if (change == INCIDENT_BEGUN)
		incident->id = ++incidents->last_id;
	if (incident->id != 0)
		incidents->ops->changed(incidents->owner, incident, change);
}

void incidents_close(struct incidents *incidents, struct incident *incident)
{
	report(incidents, incident, INCIDENT_CLOSED);
	incident_free(incidents, incident);
}

/* ---- matching the problems to the incidents ---- */

static bool is_young(const struct incident *incident, uint64_t now_ms)
{
	return now_ms < incident->start_ms + INCIDENT_REFINE_MS;
}

static bool names_volume(struct json_object *problem, const char *member, const char *name)
{
	struct json_object *names = json_object_object_get(problem, member);

	for (size_t i = 0; i < get_length(problem, member); i++)
		if (strcmp(json_object_get_string(json_object_array_get_idx(names, i)), name) == 0)
			return true;
	return false;
}

/* Sessions keep the time of their failure across a restart, which shows that the problem is old. */
static bool continues(struct json_object *stored, struct json_object *problem)
{
	struct json_object *volumes = json_object_object_get(stored, "volumes");
	const uint64_t since_us = get_number(problem, "since_us");

	if (since_us == 0 || since_us > get_number(stored, "seen_us"))
		return false;
	for (size_t i = 0; i < get_length(stored, "volumes"); i++) {
		const char *name = get_text(json_object_array_get_idx(volumes, i), "name");

		if (names_volume(problem, "maps", name) || names_volume(problem, "disks", name))
			return true;
	}
	return false;
}

static bool is_remainder(const struct incident *incident, const struct sighting *sighting,
			 uint64_t now_ms)
{
	struct json_object *before = incident->diagnosis.problem, *now = sighting->problem;

	return now_ms < (incident->differs_ms ?: now_ms) + INCIDENT_RECOVERY_MS &&
	       sighting->sessions_down > 0 &&
	       sighting->sessions_down < incident->diagnosis.sessions_down &&
	       share_session(before, now) &&
	       ((*get_text(now, "cause") && agree_in(before, now, "cause")) ||
		strcmp(get_text(now, "io"), "fails") == 0);
}

/* Sessions that recover also change the problem, but leave fewer of them down. */
static bool is_refined_by(const struct incident *incident, const struct sighting *sighting,
			  uint64_t now_ms)
{
	if (incident->state == INCIDENT_INHERITED)
		return continues(incident->diagnosis.problem, sighting->problem);
	if (incident->state == INCIDENT_PRESENT && is_remainder(incident, sighting, now_ms))
		return true;
	return incident->state == INCIDENT_PRESENT && is_young(incident, now_ms) &&
	       sighting->sessions_down >= incident->diagnosis.sessions_down &&
	       has_done_harm(sighting) && overlap(incident->diagnosis.problem, sighting->problem);
}

static struct incident *find(struct incidents *incidents, const struct sighting *sighting,
			     bool refined, uint64_t now_ms)
{
	struct incident *incident;

	list_for_each(incident, &incidents->all, node)
		if (!incident->now.problem &&
		    (refined ? is_refined_by(incident, sighting, now_ms)
			     : is_same(incident->diagnosis.problem, sighting->problem)))
			return incident;
	return NULL;
}

/* An unchanged problem has precedence over one that could refine its incident. */
static void match(struct incidents *incidents, const struct sighting *sightings, size_t count,
		  uint64_t now_ms)
{
	bool matched[PROBLEMS_MAX] = { false };
	struct incident *incident;

	list_for_each(incident, &incidents->all, node)
		set_sighting(&incident->now, (struct sighting){ 0 });
	for (int pass = 0; pass < 2; pass++) {
		for (size_t i = 0; i < count && i < PROBLEMS_MAX; i++) {
			if (matched[i])
				continue;
			incident = find(incidents, &sightings[i], pass == 1, now_ms);
			if (!incident && pass == 1)
				incident = incident_new(incidents, sightings[i], now_ms);
			matched[i] = incident != NULL;
			if (incident)
				set_sighting(&incident->now, sightings[i]);
		}
	}
}

/* ---- transitions ---- */

/* A problem that has just gone may also have been a first diagnosis of the one that is present. */
static bool may_explain(const struct incident *other, const struct incident *incident)
{
	const bool counts = other->id != 0 || (other->now.problem && !incident->now.problem);

	return other != incident && counts &&
	       (other->state == INCIDENT_PRESENT ||
		incident->start_ms < other->end_ms + INCIDENT_FAULT_MS) &&
	       other->diagnosis.sessions_down >= incident->diagnosis.sessions_down &&
	       overlap(other->diagnosis.problem, incident->diagnosis.problem);
}

static bool may_be_explained(const struct incidents *incidents, const struct incident *incident)
{
	const struct incident *other;

	list_for_each(other, &incidents->all, node)
		if (may_explain(other, incident))
			return true;
	return false;
}

static bool is_due(const struct incidents *incidents, const struct incident *incident,
		   uint64_t now_ms)
{
	const char *io = get_text(incident->now.problem, "io");
	const bool stops_io = strcmp(io, "stalled") == 0 || strcmp(io, "fails") == 0;
	const uint64_t age_ms = now_ms - incident->start_ms;

	if (age_ms >= INCIDENT_MINOR_MS)
		return true;
	/* A map also lacks paths for a moment while it is created or removed. */
	return (has_done_harm(&incident->diagnosis) || stops_io) &&
	       (age_ms >= INCIDENT_FAULT_MS || !incident->now.problem) &&
	       !may_be_explained(incidents, incident);
}

/* After a repair, a session has no response until its next login. That must not hide the cause. */
static bool is_better(const struct sighting *now, const struct sighting *before)
{
	const char *cause = get_text(before->problem, "cause");

	if (now->sessions_down != before->sessions_down)
		return now->sessions_down > before->sessions_down;
	return strcmp(get_text(now->problem, "cause"), "timed-out") != 0 || !*cause ||
	       strcmp(cause, "timed-out") == 0;
}

/* Returns whether the incident has changed. */
static bool on_present(struct incident *incident, uint64_t now_ms)
{
	bool changed = incident->state != INCIDENT_PRESENT;

	if (is_better(&incident->now, &incident->diagnosis)) {
		changed |= !is_same(incident->diagnosis.problem, incident->now.problem);
		set_sighting(&incident->diagnosis, incident->now);
	}
	if (is_same(incident->diagnosis.problem, incident->now.problem))
		incident->differs_ms = 0;
	else if (incident->differs_ms == 0)
		incident->differs_ms = now_ms;
	incident->occurrences += incident->state == INCIDENT_ABSENT;
	incident->state = INCIDENT_PRESENT;
	return changed;
}

static void advance(struct incidents *incidents, struct incident *incident, uint64_t now_ms)
{
	const bool changed = incident->now.problem ? on_present(incident, now_ms)
						   : incident->state == INCIDENT_PRESENT;

	if (!incident->now.problem && changed) {
		incident->state = INCIDENT_ABSENT;
		incident->end_ms = now_ms;
	}
	incidents->ops->observe(incidents->owner, incident);
	if (incident->id == 0 && is_due(incidents, incident, now_ms))
		report(incidents, incident, INCIDENT_BEGUN);
	else if (changed)
		report(incidents, incident, INCIDENT_CHANGED);
	if (incident->state != INCIDENT_PRESENT &&
	    (incident->id == 0 || now_ms >= incident->end_ms + INCIDENT_QUIET_MS))
		incidents_close(incidents, incident);
}

void incidents_update(struct incidents *incidents, const struct sighting *sightings, size_t count,
		      uint64_t now_ms)
{
	struct incident *incident, *after;

	match(incidents, sightings, count, now_ms);
	list_for_each_safe(incident, after, &incidents->all, node)
		advance(incidents, incident, now_ms);
}

struct incident *incidents_inherit(struct incidents *incidents, struct json_object *stored,
				   uint64_t now_ms)
{
	struct incident *incident = incident_new(incidents, (struct sighting){ .problem = stored },
						 now_ms);

	if (incident) {
		incident->id = get_number(stored, "id");
		incident->occurrences = (uint32_t)get_number(stored, "occurrences");
		incident->state = get_number(stored, "end_us") ? INCIDENT_ABSENT
							       : INCIDENT_INHERITED;
		incident->end_ms = now_ms;
	}
	return incident;
}

void incidents_clear(struct incidents *incidents)
{
	struct incident *incident, *after;

	list_for_each_safe(incident, after, &incidents->all, node) {
		if (incident->state != INCIDENT_INHERITED)
			report(incidents, incident, INCIDENT_CHANGED);
		incident_free(incidents, incident);
	}
}
