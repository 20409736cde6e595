/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "incidents.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "status/problem-list.h"
#include "util/json-members.h"
#include "util/memory.h"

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

static bool has_session(struct json_object *problem, uint32_t id)
{
	struct json_object *ids = json_object_object_get(problem, "sessions");

	for (size_t i = 0; i < get_length(problem, "sessions"); i++)
		if (json_object_get_int64(json_object_array_get_idx(ids, i)) == id)
			return true;
	return false;
}

/* Two portals that fail independently have the same maps, so the sessions take precedence. */
static bool overlap(struct json_object *a, struct json_object *b)
{
	/* The errors of one LUN fail its paths in turn. */
	if (*get_text(a, "object") && agree_in(a, b, "kind") && agree_in(a, b, "object"))
		return true;
	if (get_length(a, "sessions") > 0 && get_length(b, "sessions") > 0)
		return share_session(a, b);
	return share_element(a, b, "maps") || share_element(a, b, "disks");
}

/* A condition of sessions is reported at a broader object when it reaches more of them. */
static bool is_same_condition(struct json_object *a, struct json_object *b)
{
	return *get_text(a, "event") && agree_in(a, b, "event") && share_session(a, b);
}

static bool has_receded(struct json_object *before, struct json_object *now)
{
	return is_same_condition(before, now) &&
	       get_length(now, "sessions") < get_length(before, "sessions");
}

/* A problem of several maps or paths has no object. */
static bool is_same(struct json_object *a, struct json_object *b)
{
	if (is_same_condition(a, b))
		return true;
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

static bool stops_io(struct json_object *problem)
{
	const char *io = get_text(problem, "io");

	return strcmp(io, "stalled") == 0 || strcmp(io, "fails") == 0;
}

/* Many faults have these effects. A later one reveals more about the fault than an earlier one. */
enum rank {
	RANK_MARGINAL,
	RANK_STALL,
	RANK_ERRORS,
	RANK_DROPPED,
	RANK_FLAPPING,
	RANK_PATH_FAILED,
	RANK_PACKET_LOSS, /* it is reported for two minutes after a fault has dropped packets */
	RANK_CAUSE
};

static enum rank rank_of(const struct sighting *sighting)
{
	static const struct {
		const char *name;
		enum rank rank;
	} rows[] = {
		{ "path-not-ready", RANK_MARGINAL },
		{ "path-marginal", RANK_MARGINAL },
		{ "io-stalled", RANK_STALL },
		{ "io-failed", RANK_ERRORS },
		{ "connection-flapping", RANK_FLAPPING },
		{ "path-failed", RANK_PATH_FAILED },
		{ "packet-loss", RANK_PACKET_LOSS },
	};
	const char *cause = get_text(sighting->problem, "cause");

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (strcmp(*cause ? cause : get_text(sighting->problem, "event"), rows[i].name) ==
		    0)
			return rows[i].rank;
	return sighting->only_dropped && strcmp(cause, "timed-out") == 0 ? RANK_DROPPED
									 : RANK_CAUSE;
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
	struct incident *incident = memory_new(sizeof(*incident));
	set_sighting(&incident->diagnosis, sighting);
	incident->start_ms = incident->active_ms = incident->confirmed_ms = now_ms;
	incident->occurrences = 1;
	list_append(&incidents->all, &incident->node);
	return incident;
}

static void incident_free(struct incidents *incidents, struct incident *incident)
{
	json_object_put(incident->diagnosis.problem);
	json_object_put(incident->now.problem);
	json_object_put(incident->effects);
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
	if (strcmp(get_text(stored, "kind"), "portal") == 0 && agree_in(stored, problem, "kind") &&
	    !agree_in(stored, problem, "object"))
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
	const bool fails = strcmp(get_text(now, "io"), "fails") == 0;

	if (now_ms >= (incident->differs_ms ?: now_ms) + INCIDENT_RECOVERY_MS ||
	    sighting->sessions_down == 0 || !share_session(before, now))
		return false;
	/* After a repair, the sessions have no response until their next login. */
	if (sighting->sessions_down == incident->diagnosis.sessions_down)
		return fails && strcmp(get_text(now, "cause"), "timed-out") == 0;
	return sighting->sessions_down < incident->diagnosis.sessions_down &&
	       (stops_io(now) || (*get_text(now, "cause") && agree_in(before, now, "cause")));
}

/* An array that reboots is first silent, then refuses connections, and then rejects logins. */
static bool is_next_phase(const struct incident *incident, const struct sighting *sighting)
{
	struct json_object *before = incident->diagnosis.problem, *now = sighting->problem;

	return incident->diagnosis.sessions_down > 0 && sighting->sessions_down > 0 &&
	       agree_in(before, now, "kind") && agree_in(before, now, "object");
}

/* A problem can vanish for a moment, such as between two retries. */
static bool is_current(const struct incident *incident, uint64_t now_ms)
{
	return incident->now.problem || incident->state == INCIDENT_PRESENT ||
	       now_ms < incident->end_ms + INCIDENT_MINOR_MS;
}

/* Returns whether @sighting explains an incident that has shown only effects so far. */
static bool reveals_cause(const struct incident *incident, const struct sighting *sighting,
			  uint64_t now_ms)
{
	struct json_object *before = incident->diagnosis.problem, *now = sighting->problem;

	if (rank_of(&incident->diagnosis) == RANK_ERRORS &&
	    strcmp(get_text(now, "io"), "continues") == 0)
		return false;
	if (rank_of(&incident->diagnosis) == RANK_PACKET_LOSS && !is_young(incident, now_ms))
		return false;
	return is_current(incident, now_ms) &&
	       (share_session(before, now) || (is_young(incident, now_ms) && overlap(before, now)));
}

/* A session can stall a map before its path in that map has failed. */
static bool may_affect(const struct incident *incident, const struct sighting *sighting)
{
	struct json_object *diagnosis = incident->diagnosis.problem;

	if (sighting->stalled_session == 0)
		return overlap(diagnosis, sighting->problem);
	if (has_session(diagnosis, sighting->stalled_session))
		return true;
	/* Sessions that have logged in again do not delay the requests of another session. */
	return (incident->diagnosis.sessions_down == 0 || incident->now.sessions_down > 0) &&
	       overlap(diagnosis, sighting->problem);
}

/* A fault that has long been steady, such as a dead portal, does not explain a new problem. */
static bool has_effect(const struct incident *incident, const struct sighting *sighting,
		       uint64_t now_ms)
{
	const enum rank rank = rank_of(sighting);

	/* The sessions that recover last can be reported as several problems. */
	if (incident->now.problem && is_remainder(incident, sighting, now_ms))
		return true;
	if (rank == RANK_CAUSE || rank > rank_of(&incident->diagnosis) ||
	    !may_affect(incident, sighting))
		return false;
	/* A path that passes its check returns too soon for most samples to show its failures. */
	if (!is_current(incident, now_ms) &&
	    (rank != RANK_STALL || rank_of(&incident->diagnosis) != RANK_PATH_FAILED))
		return false;
	if (rank == RANK_ERRORS && !stops_io(incident->now.problem) &&
	    (incident->stopped_ms == 0 || now_ms >= incident->stopped_ms + INCIDENT_QUIET_MS))
		return false;
	if (!incident->now.problem)
		return now_ms < (incident->differs_ms ?: now_ms) + INCIDENT_EFFECTS_MS;
	/* The sessions of a fault recover in turn, and their paths return as marginal. */
	if (rank == RANK_MARGINAL &&
	    has_receded(incident->diagnosis.problem, incident->now.problem))
		return true;
	return now_ms < incident->active_ms + INCIDENT_QUIET_MS;
}

/* Sessions that recover also change the problem, but leave fewer of them down. */
static bool is_refined_by(const struct incident *incident, const struct sighting *sighting,
			  uint64_t now_ms)
{
	/* A stored diagnosis lists no sessions, and stays until this daemon has a better one. */
	if (incident->state != INCIDENT_ABSENT &&
	    get_number(incident->diagnosis.problem, "id") != 0)
		return continues(incident->diagnosis.problem, sighting->problem);
	if (incident->state == INCIDENT_PRESENT &&
	    (is_next_phase(incident, sighting) || is_remainder(incident, sighting, now_ms)))
		return true;
	if (rank_of(sighting) != rank_of(&incident->diagnosis))
		return rank_of(sighting) > rank_of(&incident->diagnosis) &&
		       reveals_cause(incident, sighting, now_ms);
	return incident->state == INCIDENT_PRESENT && is_young(incident, now_ms) &&
	       sighting->sessions_down >= incident->diagnosis.sessions_down &&
	       has_done_harm(sighting) && overlap(incident->diagnosis.problem, sighting->problem);
}

/* The ways in which a problem can belong to an incident, in the order of their precedence. */
enum relation { RELATION_SAME, RELATION_REFINES, RELATION_EFFECT, RELATION_NEW };

static struct incident *find(struct incidents *incidents, const struct sighting *sighting,
			     enum relation relation, uint64_t now_ms)
{
	struct incident *incident, *found = NULL;

	if (relation == RELATION_NEW)
		return incident_new(incidents, *sighting, now_ms);
	list_for_each(incident, &incidents->all, node) {
		if (relation != RELATION_EFFECT && incident->now.problem)
			continue;
		/* An incident that was already reported must not end in favour of one that was not. */
		if (found && (found->id != 0 || incident->id == 0))
			continue;
		if (relation == RELATION_SAME
			    ? is_same(incident->diagnosis.problem, sighting->problem)
		    : relation == RELATION_REFINES ? is_refined_by(incident, sighting, now_ms)
						   : has_effect(incident, sighting, now_ms))
			found = incident;
	}
	return found;
}

static void assign(struct incident *incident, const struct sighting *sighting, uint64_t now_ms)
{
	struct json_object *before = incident->diagnosis.problem;

	if (incident->state != INCIDENT_PRESENT || !agree_in(before, sighting->problem, "reason") ||
	    !agree_in(before, sighting->problem, "io"))
		incident->active_ms = now_ms;
	if (stops_io(sighting->problem))
		incident->stopped_ms = now_ms;
	if (!incident->now.problem) {
		set_sighting(&incident->now, *sighting);
		return;
	}
	incident->effects = incident->effects ?: json_object_new_array();
	json_object_array_add(incident->effects, json_object_get(sighting->problem));
}

/* Causes come first, so that their effects find their incidents. */
static void match(struct incidents *incidents, const struct sighting *sightings, size_t count,
		  uint64_t now_ms)
{
	int ranks[PROBLEMS_MAX]; /* -1: it has an incident */
	struct incident *incident;

	count = MIN_OF(count, (size_t)PROBLEMS_MAX);
	for (size_t i = 0; i < count; i++)
		ranks[i] = (int)rank_of(&sightings[i]);
	list_for_each(incident, &incidents->all, node) {
		set_sighting(&incident->now, (struct sighting){ 0 });
		json_object_put(take(incident->effects));
	}
	for (int rank = RANK_CAUSE; rank >= 0; rank--)
		for (enum relation relation = 0; relation <= RELATION_NEW; relation++)
			for (size_t i = 0; i < count; i++) {
				incident = ranks[i] == rank ? find(incidents, &sightings[i],
								   relation, now_ms)
							    : NULL;
				if (!incident)
					continue;
				assign(incident, &sightings[i], now_ms);
				ranks[i] = -1;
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
	       overlap(other->diagnosis.problem, incident->diagnosis.problem);
}

/*
 * If a portal or array falls silent, its sessions time out one after another. Until then, they show
 * only the effects.
 */
static bool may_spread_to(const struct incident *other, const struct incident *incident)
{
	struct json_object *first = other->now.problem, *second = incident->now.problem;

	return other->id != 0 && first && second && is_young(other, incident->start_ms) &&
	       strcmp(get_text(first, "cause"), "timed-out") == 0 &&
	       (rank_of(&incident->now) < RANK_CAUSE || agree_in(first, second, "cause"));
}

/* While one of two faults ends, all sessions can briefly have the same symptom. */
static bool may_be_explained(const struct incidents *incidents, const struct incident *incident)
{
	const struct incident *other;
	size_t explained = 0;

	list_for_each(other, &incidents->all, node) {
		if (may_spread_to(other, incident))
			return true;
		if (!may_explain(other, incident))
			continue;
		explained += other->diagnosis.sessions_down;
		if (explained >= incident->diagnosis.sessions_down)
			return true;
	}
	return false;
}

static bool is_due(const struct incidents *incidents, const struct incident *incident,
		   uint64_t now_ms)
{
	const uint64_t age_ms = now_ms - incident->start_ms;

	if (age_ms >= INCIDENT_MINOR_MS)
		return true;
	/* A map also lacks paths for a moment while it is created or removed. */
	return (has_done_harm(&incident->diagnosis) || stops_io(incident->now.problem)) &&
	       (age_ms >= INCIDENT_FAULT_MS || !incident->now.problem) &&
	       !may_be_explained(incidents, incident);
}

/* After a repair, a session has no response until its next login. That must not hide the cause. */
static bool is_better(const struct sighting *now, const struct sighting *before)
{
	const char *cause = get_text(before->problem, "cause");

	if (rank_of(now) != rank_of(before))
		return rank_of(now) > rank_of(before);
	if (has_receded(before->problem, now->problem))
		return false;
	if (now->sessions_down != before->sessions_down)
		return now->sessions_down > before->sessions_down;
	return strcmp(get_text(now->problem, "cause"), "timed-out") != 0 || !*cause ||
	       strcmp(cause, "timed-out") == 0;
}

/* A target that starts may give another error for a moment. That must not hide the outage's cause. */
static bool is_brief_phase(const struct incident *incident, uint64_t now_ms)
{
	const struct sighting *before = &incident->diagnosis, *now = &incident->now;

	return is_next_phase(incident, now) && !is_same(before->problem, now->problem) &&
	       rank_of(now) == rank_of(before) &&
	       now_ms - incident->confirmed_ms < MIN_OF(incident->confirmed_ms - incident->start_ms,
							(uint64_t)INCIDENT_MINOR_MS);
}

/* Returns whether the incident has changed. */
static bool on_present(struct incident *incident, uint64_t now_ms)
{
	bool changed = incident->state != INCIDENT_PRESENT;

	if (is_better(&incident->now, &incident->diagnosis) && !is_brief_phase(incident, now_ms)) {
		changed |= !is_same(incident->diagnosis.problem, incident->now.problem);
		set_sighting(&incident->diagnosis, incident->now);
		incident->confirmed_ms = now_ms;
	}
	if (is_same(incident->diagnosis.problem, incident->now.problem) ||
	    is_next_phase(incident, &incident->now))
		incident->differs_ms = 0;
	else if (incident->differs_ms == 0)
		incident->differs_ms = now_ms;
	incident->occurrences += incident->state == INCIDENT_ABSENT && incident->differs_ms == 0;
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

const struct incident *incidents_find(const struct incidents *incidents,
				      struct json_object *problem)
{
	const struct incident *incident;

	list_for_each(incident, &incidents->all, node)
		if (is_same(incident->diagnosis.problem, problem))
			return incident;
	return NULL;
}

struct incident *incidents_inherit(struct incidents *incidents, struct json_object *stored,
				   uint64_t now_ms)
{
	struct incident *incident = incident_new(incidents, (struct sighting){ .problem = stored },
						 now_ms);

	incident->id = get_number(stored, "id");
	incident->occurrences = (uint32_t)get_number(stored, "occurrences");
	incident->state = get_number(stored, "end_us") ? INCIDENT_ABSENT : INCIDENT_INHERITED;
	incident->end_ms = now_ms;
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
