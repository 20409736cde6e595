/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "incidents.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "util/memory.h"

/* ---- comparing problems ---- */

static bool same_object(const struct problem *a, const struct problem *b)
{
	return a->kind == b->kind && strcmp(a->object, b->object) == 0;
}

static bool share_session(const struct problem *a, const struct problem *b)
{
	if (a->sessions.count == 0 || b->sessions.count == 0)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(a->sessions.ids); i++)
		if (a->sessions.ids[i] & b->sessions.ids[i])
			return true;
	return false;
}

static bool share_volume(const struct problem_volumes *a, const struct problem_volumes *b)
{
	for (size_t i = 0; i < problem_volumes_named(a); i++)
		if (problem_volumes_has(b, a->names[i]))
			return true;
	return false;
}

/* Two portals that fail independently have the same maps, so the sessions take precedence. */
static bool overlap(const struct problem *a, const struct problem *b)
{
	/* The errors of one LUN fail its paths in turn. */
	if (*a->object && same_object(a, b))
		return true;
	if (a->sessions.count > 0 && b->sessions.count > 0)
		return share_session(a, b);
	return share_volume(&a->maps, &b->maps) || share_volume(&a->disks, &b->disks);
}

/* A condition of sessions is reported at a broader object when it reaches more of them. */
static bool is_same_condition(const struct problem *a, const struct problem *b)
{
	return a->event && a->event == b->event && share_session(a, b);
}

static bool has_receded(const struct problem *before, const struct problem *now)
{
	return is_same_condition(before, now) && now->sessions.count < before->sessions.count;
}

/* Returns whether an administrator has disabled its paths or removed its map. */
static bool is_deliberate(const struct problem *problem)
{
	return (problem->cause && problem->cause->cause == CAUSE_PATH_DISABLED) ||
	       (problem->kind == PROBLEM_MAP && problem->code == ENODEV && problem->manual);
}

static bool is_same(const struct problem *a, const struct problem *b)
{
	const bool has_several_objects = !*a->object || !*b->object;

	if (is_same_condition(a, b))
		return true;
	/* A link that loses its carrier is later reported as flapping. */
	if (a->kind == PROBLEM_INTERFACE)
		return same_object(a, b) && is_deliberate(a) == is_deliberate(b);
	if (a->kind != b->kind || a->cause != b->cause || a->event != b->event ||
	    a->code != b->code)
		return false;
	return same_object(a, b) || (has_several_objects && overlap(a, b));
}

/* Paths are also not ready during an ordinary login. */
static bool has_done_harm(const struct problem *problem)
{
	return problem->sessions.down > 0 ||
	       (problem->cause && problem->cause->cause != CAUSE_PATH_NOT_READY);
}

/* Returns whether its sessions have lost their connections, but no login has failed since. */
static bool has_only_dropped(const struct problem *problem)
{
	return problem_is_silence(problem) && problem->sessions.count > 0 &&
	       problem->sessions.without_error == problem->sessions.count;
}

/* Many faults have these effects. A later one reveals more about the fault than an earlier one. */
enum rank {
	RANK_MARGINAL,
	RANK_STALL,
	RANK_ERRORS,
	RANK_DROPPED,
	RANK_FLAPPING,
	RANK_PATH_FAILED,
	RANK_CAUSE
};

static enum rank rank_of(const struct problem *problem)
{
	if (problem->event == EVENT_IO_STALLED)
		return RANK_STALL;
	if (problem->event == EVENT_IO_FAILED)
		return RANK_ERRORS;
	switch (problem->cause ? problem->cause->cause : CAUSE_FROM_ERRNO) {
	case CAUSE_PATH_NOT_READY:
	case CAUSE_PATH_MARGINAL:
		return RANK_MARGINAL;
	case CAUSE_CONNECTION_FLAPPING:
		return RANK_FLAPPING;
	case CAUSE_PATH_FAILED:
		return RANK_PATH_FAILED;
	default:
		return has_only_dropped(problem) ? RANK_DROPPED : RANK_CAUSE;
	}
}

/* ---- incidents ---- */

static struct incident *incident_new(struct incidents *incidents, struct problem *problem,
				     uint64_t now_ms)
{
	struct incident *incident = memory_new(sizeof(*incident));

	incident->diagnosis = problem_get(problem);
	list_init(&incident->problems);
	incident->start_ms = incident->active_ms = incident->confirmed_ms = now_ms;
	incident->occurrences = 1;
	list_append(&incidents->all, &incident->node);
	return incident;
}

static void incident_free(struct incidents *incidents, struct incident *incident)
{
	problem_put(incident->diagnosis);
	problems_clear(&incident->problems);
	problem_volumes_clear(&incident->stored.volumes);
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

static bool is_young(const struct incident *incident, uint64_t now_ms)
{
	return now_ms < incident->start_ms + INCIDENT_REFINE_MS;
}

/* A problem can vanish for a moment, such as between two retries. */
static bool is_current(const struct incident *incident, uint64_t now_ms)
{
	return incident->now || incident->state == INCIDENT_PRESENT ||
	       now_ms < incident->end_ms + INCIDENT_MINOR_MS;
}

/* Returns for how long the incident has had only problems that differ from its diagnosis. */
static uint64_t differs_for_ms(const struct incident *incident, uint64_t now_ms)
{
	return incident->differs_ms ? now_ms - incident->differs_ms : 0;
}

static bool has_recently_stopped_io(const struct incident *incident, uint64_t now_ms)
{
	return incident->stopped_ms != 0 && now_ms < incident->stopped_ms + INCIDENT_QUIET_MS;
}

/* ---- the rules that relate a problem to an incident ---- */

/* Sessions keep the time of their failure across a restart, which shows that the problem is old. */
static bool predates_restart(const struct incident *incident, const struct problem *problem)
{
	const struct problem *stored = incident->diagnosis;
	const bool is_other_portal = stored->kind == PROBLEM_PORTAL &&
				     problem->kind == PROBLEM_PORTAL &&
				     !same_object(stored, problem);
	/* A stall precedes the timeout that reveals its cause. */
	const uint64_t detection_us = rank_of(stored) == RANK_STALL ? INCIDENT_REFINE_MS * 1000ULL
								    : 0;
	const bool began_later = problem->since_us > incident->stored.seen_us + detection_us;

	if (problem->since_us == 0 || began_later || is_other_portal)
		return false;
	return share_volume(&incident->stored.volumes, &problem->maps) ||
	       share_volume(&incident->stored.volumes, &problem->disks);
}

/* An array that reboots is first silent, then refuses connections, and then rejects logins. */
static bool is_next_phase(const struct incident *incident, const struct problem *problem)
{
	return incident->diagnosis->sessions.down > 0 && problem->sessions.down > 0 &&
	       same_object(incident->diagnosis, problem);
}

/* The sessions of a fault recover in turn, and the last ones have separate problems. */
static bool is_remainder(const struct incident *incident, const struct problem *problem,
			 uint64_t now_ms)
{
	const struct problem *before = incident->diagnosis;
	const bool has_same_cause = problem->cause && problem->cause == before->cause;

	if (differs_for_ms(incident, now_ms) >= INCIDENT_RECOVERY_MS ||
	    problem->sessions.down == 0 || !share_session(before, problem))
		return false;
	/* After a repair, the sessions have no response until their next login. */
	if (problem->sessions.down == before->sessions.down)
		return problem->io == PROBLEM_IO_FAILS && problem_is_silence(problem);
	return problem->sessions.down < before->sessions.down &&
	       (problem_stops_io(problem) || has_same_cause);
}

static bool is_series_of_losses(const struct problem *problem)
{
	return problem->cause && (problem->cause->cause == CAUSE_CLOSED_BY_TARGET ||
				  problem->cause->cause == CAUSE_CONNECTION_FLAPPING);
}

/* Returns whether @problem explains an incident that has shown only effects so far. */
static bool reveals_cause(const struct incident *incident, const struct problem *problem,
			  uint64_t now_ms)
{
	const struct problem *before = incident->diagnosis;

	/* The series counts those losses too, however long the pauses between them are. */
	if (rank_of(before) == RANK_DROPPED && is_series_of_losses(problem))
		return share_session(before, problem);
	if (rank_of(problem) <= rank_of(before) || !is_current(incident, now_ms))
		return false;
	if (rank_of(before) == RANK_ERRORS && problem->io == PROBLEM_IO_CONTINUES)
		return false;
	return is_young(incident, now_ms) ? overlap(before, problem)
					  : share_session(before, problem);
}

/* Sessions that recover also change the problem, but leave fewer of them down. */
static bool is_broader(const struct incident *incident, const struct problem *problem,
		       uint64_t now_ms)
{
	const struct problem *before = incident->diagnosis;

	if (!is_young(incident, now_ms) || rank_of(problem) != rank_of(before))
		return false;
	return problem->sessions.down >= before->sessions.down && has_done_harm(problem) &&
	       overlap(before, problem);
}

/* Returns whether @problem is a further fault, which cannot have caused what the incident has shown. */
static bool is_later_fault(const struct incident *incident, const struct problem *problem,
			   uint64_t now_ms)
{
	const enum cause cause = problem->cause ? problem->cause->cause : CAUSE_FROM_ERRNO;
	const enum rank rank = rank_of(incident->diagnosis);

	/* A fence breaks no connection. */
	if (problem->kind == PROBLEM_NODE && problem->code == EKEYREVOKED)
		return rank == RANK_DROPPED || rank == RANK_FLAPPING;
	if (cause != CAUSE_NO_CARRIER && cause != CAUSE_INTERFACE_DOWN)
		return false;
	return incident->diagnosis->sessions.down == 0 &&
	       now_ms > incident->start_ms + INCIDENT_LINK_MS;
}

static bool is_refined_by(const struct incident *incident, const struct problem *problem,
			  uint64_t now_ms)
{
	/* An administrator's reaction to a fault must not replace it as the cause. */
	if (is_deliberate(problem) && !is_deliberate(incident->diagnosis))
		return false;
	/* A stored diagnosis lists no sessions, and stays until this daemon has a better one. */
	if (incident->has_stored_diagnosis && incident->state != INCIDENT_ABSENT)
		return predates_restart(incident, problem);
	if (is_later_fault(incident, problem, now_ms))
		return false;
	if (reveals_cause(incident, problem, now_ms))
		return true;
	if (incident->state != INCIDENT_PRESENT)
		return false;
	return is_broader(incident, problem, now_ms) || is_next_phase(incident, problem) ||
	       is_remainder(incident, problem, now_ms);
}

/* A session can stall a map before its path in that map has failed. */
static bool may_affect(const struct incident *incident, const struct problem *problem)
{
	const struct problem *diagnosis = incident->diagnosis;
	const bool has_logged_in_again = diagnosis->sessions.down > 0 &&
					 (!incident->now || incident->now->sessions.down == 0);

	/* Simultaneous stalls of maps are one problem, and those of plain disks belong to it. */
	if (rank_of(diagnosis) == RANK_STALL && rank_of(problem) == RANK_STALL && incident->now)
		return true;
	if (problem->stalled_session == 0)
		return overlap(diagnosis, problem);
	if (problem_sessions_has(&diagnosis->sessions, problem->stalled_session))
		return true;
	/* Sessions that have logged in again do not delay the requests of another session. */
	return !has_logged_in_again && overlap(diagnosis, problem);
}

/* A fault that has long been steady, such as a dead portal, does not explain a new problem. */
static bool has_effect(const struct incident *incident, const struct problem *problem,
		       uint64_t now_ms)
{
	const enum rank rank = rank_of(problem), own_rank = rank_of(incident->diagnosis);
	/* A path that passes its check returns too soon for most samples to show its failures. */
	const bool stalls_on_failing_path = rank == RANK_STALL && own_rank == RANK_PATH_FAILED;

	/* The sessions that recover last can be reported as several problems. */
	if (incident->now && is_remainder(incident, problem, now_ms))
		return true;
	if (rank == RANK_CAUSE || rank > own_rank || !may_affect(incident, problem))
		return false;
	if (!is_current(incident, now_ms) && !stalls_on_failing_path)
		return false;
	if (rank == RANK_ERRORS && !has_recently_stopped_io(incident, now_ms))
		return false;
	if (!incident->now)
		return differs_for_ms(incident, now_ms) < INCIDENT_EFFECTS_MS;
	/* The sessions of a fault recover in turn, and their paths return as marginal. */
	if (rank == RANK_MARGINAL && has_receded(incident->diagnosis, incident->now))
		return true;
	return now_ms < incident->active_ms + INCIDENT_QUIET_MS;
}

/* ---- matching the problems to the incidents ---- */

/* The ways in which a problem can belong to an incident, in the order of their precedence. */
enum relation { RELATION_SAME, RELATION_REFINES, RELATION_EFFECT };

static bool is_related(const struct incident *incident, const struct problem *problem,
		       enum relation relation, uint64_t now_ms)
{
	if (relation == RELATION_EFFECT)
		return has_effect(incident, problem, now_ms);
	if (incident->now)
		return false;
	if (relation == RELATION_SAME)
		return is_same(incident->diagnosis, problem);
	return is_refined_by(incident, problem, now_ms);
}

static bool may_begin_incident(const struct incidents *incidents, const struct problem *problem)
{
	const size_t limit = INCIDENTS_PER_KIND_MAX * (problem_stops_io(problem) ? 2 : 1);
	const struct incident *incident;
	size_t count = 0;

	list_for_each(incident, &incidents->all, node)
		count += incident->diagnosis->kind == problem->kind;
	return count < limit;
}

static struct incident *find(struct incidents *incidents, struct problem *problem,
			     enum relation relation, uint64_t now_ms)
{
	struct incident *incident, *unrecorded = NULL;

	list_for_each(incident, &incidents->all, node) {
		if (!is_related(incident, problem, relation, now_ms))
			continue;
		/* An incident that was already reported must not end in favour of one that was not. */
		if (incident->id != 0)
			return incident;
		unrecorded = unrecorded ?: incident;
	}
	return unrecorded;
}

static void assign(struct incident *incident, struct problem *problem, uint64_t now_ms)
{
	const struct problem *before = incident->diagnosis;

	if (incident->state != INCIDENT_PRESENT || before->io != problem->io ||
	    strcmp(before->reason, problem->reason) != 0)
		incident->active_ms = now_ms;
	if (problem_stops_io(problem))
		incident->stopped_ms = now_ms;
	if (problem->io == PROBLEM_IO_FAILS)
		incident->failed_ms = now_ms;
	incident->now = incident->now ?: problem;
	list_remove(&problem->node);
	list_append(&incident->problems, &problem->node);
}

/* Moves each of the @problems that has this rank to its incident, unless it cannot get one. */
static void match_rank(struct incidents *incidents, struct list *problems, enum rank rank,
		       uint64_t now_ms)
{
	struct problem *problem, *after;
	struct incident *incident;

	for (enum relation relation = 0; relation <= RELATION_EFFECT; relation++)
		list_for_each_safe(problem, after, problems, node) {
			if (rank_of(problem) != rank)
				continue;
			incident = find(incidents, problem, relation, now_ms);
			if (!incident && relation == RELATION_EFFECT &&
			    may_begin_incident(incidents, problem))
				incident = incident_new(incidents, problem, now_ms);
			if (incident)
				assign(incident, problem, now_ms);
		}
}

/* ---- transitions ---- */

/* The diagnosis lags behind a problem that has spread until advance() reaches its incident. */
static const struct problem *broadest_problem(const struct incident *incident)
{
	const struct problem *now = incident->now, *diagnosis = incident->diagnosis;

	return now && now->sessions.down > diagnosis->sessions.down ? now : diagnosis;
}

/* A problem that has just gone may also have been a first diagnosis of the one that is present. */
static bool may_explain(const struct incident *other, const struct incident *incident)
{
	const bool counts = other->id != 0 || (other->now && !incident->now);
	const bool was_present = other->state == INCIDENT_PRESENT ||
				 incident->start_ms < other->end_ms + INCIDENT_FAULT_MS;

	return other != incident && counts && was_present &&
	       overlap(broadest_problem(other), incident->diagnosis);
}

/*
 * If a portal or array falls silent, its sessions time out one after another. Until then, they show
 * only the effects.
 */
static bool may_spread_to(const struct incident *other, const struct incident *incident)
{
	if (other->id == 0 || !other->now || !incident->now || !is_young(other, incident->start_ms))
		return false;
	return problem_is_silence(other->now) &&
	       (problem_is_silence(incident->now) || rank_of(incident->now) < RANK_CAUSE);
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
		explained += broadest_problem(other)->sessions.down;
		if (explained >= incident->diagnosis->sessions.down)
			return true;
	}
	return false;
}

static bool is_due(const struct incidents *incidents, const struct incident *incident,
		   uint64_t now_ms)
{
	const uint64_t age_ms = now_ms - incident->start_ms;
	const bool is_harmful = has_done_harm(incident->diagnosis) ||
				(incident->now && problem_stops_io(incident->now));

	if (age_ms >= INCIDENT_MINOR_MS)
		return true;
	/* A map also lacks paths for a moment while it is created or removed. */
	if (!is_harmful || (incident->now && age_ms < INCIDENT_FAULT_MS))
		return false;
	return !may_be_explained(incidents, incident);
}

/*
 * After a repair, a session has no response or no route until its next login. An interface that has
 * just been enabled has no carrier yet.
 */
static bool hides_cause(const struct problem *now, const struct problem *before)
{
	if (!before->cause)
		return false;
	if (now->cause && now->cause->cause == CAUSE_FROM_ERRNO && now->code == ENETUNREACH)
		return before->cause->cause == CAUSE_ADDRESS_REMOVED ||
		       before->cause->cause == CAUSE_INTERFACE_DOWN;
	if (now->cause && now->cause->cause == CAUSE_NO_CARRIER)
		return before->cause->cause == CAUSE_INTERFACE_DOWN;
	return problem_is_silence(now) && !problem_is_silence(before);
}

/* Returns whether some of the sessions or volumes of the same problem have recovered. */
static bool is_recovering(const struct problem *now, const struct problem *before)
{
	const bool has_fewer_volumes = now->maps.count + now->disks.count <
				       before->maps.count + before->disks.count;
	const bool has_fewer_objects = !*before->object && (*now->object || has_fewer_volumes);

	return has_receded(before, now) || (has_fewer_objects && is_same(before, now));
}

static bool is_better(const struct problem *now, const struct problem *before)
{
	if (rank_of(now) != rank_of(before))
		return rank_of(now) > rank_of(before);
	if (is_recovering(now, before))
		return false;
	if (now->sessions.down != before->sessions.down)
		return now->sessions.down > before->sessions.down;
	return !hides_cause(now, before);
}

/* A target that starts may give another error for a moment. That must not hide the outage's cause. */
static bool is_brief_phase(const struct incident *incident, uint64_t now_ms)
{
	const struct problem *before = incident->diagnosis, *now = incident->now;
	const uint64_t lasted_ms = incident->confirmed_ms - incident->start_ms;

	return is_next_phase(incident, now) && !is_same(before, now) &&
	       rank_of(now) == rank_of(before) &&
	       now_ms - incident->confirmed_ms < MIN_OF(lasted_ms, (uint64_t)INCIDENT_MINOR_MS);
}

/* Returns whether the incident has changed. */
static bool on_present(struct incident *incident, uint64_t now_ms)
{
	bool changed = incident->state != INCIDENT_PRESENT;

	if (is_better(incident->now, incident->diagnosis) && !is_brief_phase(incident, now_ms)) {
		changed |= !is_same(incident->diagnosis, incident->now);
		problem_put(incident->diagnosis);
		incident->diagnosis = problem_get(incident->now);
		incident->has_stored_diagnosis = false;
		incident->confirmed_ms = now_ms;
	}
	if (is_same(incident->diagnosis, incident->now) || is_next_phase(incident, incident->now))
		incident->differs_ms = 0;
	else if (incident->differs_ms == 0)
		incident->differs_ms = now_ms;
	incident->occurrences += incident->state == INCIDENT_ABSENT && incident->differs_ms == 0;
	incident->state = INCIDENT_PRESENT;
	return changed;
}

static void advance(struct incidents *incidents, struct incident *incident, uint64_t now_ms)
{
	const bool changed = incident->now ? on_present(incident, now_ms)
					   : incident->state == INCIDENT_PRESENT;

	if (!incident->now && changed) {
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

void incidents_update(struct incidents *incidents, struct list *problems, uint64_t now_ms)
{
	struct incident *incident, *after;

	incidents->previous_ms = incidents->sampled_ms;
	incidents->sampled_ms = now_ms;
	list_for_each(incident, &incidents->all, node) {
		problems_clear(&incident->problems);
		incident->now = NULL;
	}
	/* Causes come first, so that their effects find their incidents. */
	for (int rank = RANK_CAUSE; rank >= 0; rank--)
		match_rank(incidents, problems, rank, now_ms);
	problems_clear(problems);
	list_for_each_safe(incident, after, &incidents->all, node)
		advance(incidents, incident, now_ms);
}

static bool is_during(const struct incidents *incidents, struct incident_effect effect,
		      uint64_t at_ms)
{
	return at_ms != 0 &&
	       (at_ms >= incidents->previous_ms || at_ms + effect.wait_ms >= incidents->sampled_ms);
}

static bool has_just_changed(const struct incident *incident, uint64_t now_ms)
{
	if (incident->now)
		return now_ms < incident->active_ms + INCIDENT_QUIET_MS;
	return incident->state == INCIDENT_PRESENT ||
	       now_ms < incident->end_ms + INCIDENT_AFTERMATH_MS;
}

enum incident_blame incident_blame(const struct incidents *incidents,
				   const struct incident *incident, struct incident_effect effect)
{
	if (effect.kind == INCIDENT_ERRORS && is_during(incidents, effect, incident->failed_ms))
		return BLAME_FAILS_IO;
	if (is_during(incidents, effect, incident->stopped_ms))
		return BLAME_STOPS_IO;
	return has_just_changed(incident, incidents->sampled_ms) ? BLAME_CHANGED : BLAME_NONE;
}

/* A path that keeps failing is marginal between its failures. */
static bool is_between_failures(const struct incident *incident, const struct problem *problem)
{
	return incident->now && rank_of(incident->diagnosis) == RANK_PATH_FAILED &&
	       rank_of(problem) == RANK_MARGINAL && overlap(incident->diagnosis, problem);
}

const struct incident *incidents_find(const struct incidents *incidents,
				      const struct problem *problem)
{
	const struct incident *incident;

	list_for_each(incident, &incidents->all, node)
		if (is_same(incident->diagnosis, problem) || is_between_failures(incident, problem))
			return incident;
	return NULL;
}

struct incident *incidents_inherit(struct incidents *incidents, struct problem *diagnosis,
				   const struct stored_incident *stored, uint64_t now_ms)
{
	struct incident *incident = incident_new(incidents, diagnosis, now_ms);

	problem_put(diagnosis);
	incident->stored = *stored;
	incident->has_stored_diagnosis = true;
	incident->id = stored->id;
	incident->occurrences = stored->occurrences;
	incident->state = stored->end_us ? INCIDENT_ABSENT : INCIDENT_INHERITED;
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
