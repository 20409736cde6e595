/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The checks of progress and of the no-path deadline; see rules.h. */
#include "rules.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "simulation.h"
#include "target-internal.h"
#include "virtual.h"

#define SLACK_MS 2000
#define RECOVERY_MS 20000     /* login-timeout and reconnect-max */
#define TEST_BACKOFF_MS 60000 /* until a transfer test that has blocked a connection is repeated */
#define MINIMUM_WAIT_MS 5000U /* after a reset, or after a silence of nop-timeout */
#define EARLY_MS 100          /* tolerance for a request that fails before its deadline */

/*
 * How long a fault on one path may delay a request. The delays of several faults and paths add up,
 * because a request can meet them one after the other.
 */
static const struct effect {
	enum { WORKS, BREAKS, BREAKS_LARGE } result;
	uint32_t failover_ms; /* until the request leaves the path for a reliable one */
	uint32_t last_ms;     /* the same if there is none, or the request was cut off before */
	uint32_t drain_ms;    /* in addition, if there were unacknowledged writes */
} effects[FAULT_KINDS] = {
	[FAULT_DROP] = { BREAKS, 1000, 30000, 14000 },
	[FAULT_LARGE_OUT] = { BREAKS_LARGE, 1000, 30000, 14000 },
	[FAULT_LARGE_IN] = { BREAKS_LARGE, 10000, 30000, 5000 },
	[FAULT_REFUSE] = { BREAKS, 0, 0, 5000 },
	[FAULT_REJECT] = { BREAKS, 0, 0, 5000 },
	[FAULT_HANG] = { BREAKS, 10000, 30000, 15000 },
	[FAULT_RESTART] = { BREAKS, 0, 0, 5000 },
	[FAULT_SLOW_LOGIN] = { WORKS, 0, 0, 0 }, /* see slowness_ms() */
	[FAULT_SLOW] = { WORKS, 0, 0, 0 },
	[FAULT_QUEUE_LIMIT] = { WORKS, 1000, 1000, 0 },
	[FAULT_BUSY] = { BREAKS, 10000, 10000, 5000 },
	[FAULT_TASK_SET_FULL] = { BREAKS, 10000, 10000, 5000 },
	[FAULT_NOT_READY] = { BREAKS, 10000, 10000, 5000 },
	[FAULT_TRANSITION] = { BREAKS, 10000, 10000, 5000 },
	[FAULT_FAILING] = { BREAKS, 10000, 10000, 5000 },
	[FAULT_STUCK] = { BREAKS, 35000, 35000, 25000 }, /* command-timeout and abort-timeout */
	[FAULT_MEDIUM_ERROR] = { WORKS, 0, 0, 0 },
};

void rules_violated(struct rules *rules, enum rule rule, const char *format, ...)
{
	char *text = rules->violations[rule];
	va_list arguments;
	int length;

	if (text[0])
		return;
	length = sprintf(text, "at %lu, ", virtual_now_ms());
	va_start(arguments, format);
	vsnprintf(text + length, sizeof(rules->violations[0]) - (size_t)length, format, arguments);
	va_end(arguments);
	simulation_trace("VIOLATION %s", text);
}

/* ---- what the paths can do ---- */

/* A failed abort closes the connection, which affects all of its LUNs. */
static bool disturbs(const struct scenario_fault *fault, uint32_t portal, uint32_t lun)
{
	if (fault->kind == FAULT_STUCK && fault->variant)
		return fault->portals >> portal & 1;
	return fault_affects(fault, portal, lun);
}

static uint32_t slowness_ms(const struct scenario_fault *fault)
{
	return fault->kind == FAULT_SLOW || fault->kind == FAULT_SLOW_LOGIN ? fault->value : 0;
}

/* A recovery needs a login, a barrier and a test read, each of which may be slow. */
static uint64_t recovery_ms(const struct scenario *scenario, uint32_t portal)
{
	uint64_t ms = RECOVERY_MS;

	for (uint32_t i = 0; i < scenario->fault_count; i++)
		if (scenario->faults[i].portals >> portal & 1)
			ms += 2 * slowness_ms(&scenario->faults[i]);
	return ms;
}

static bool is_reliable(const struct rules *rules, uint32_t portal, uint32_t lun)
{
	const struct scenario *scenario = rules->scenario;
	const uint64_t now_ms = virtual_now_ms();
	uint64_t broken_ms = rules->luns[lun].blocked_ms[portal];

	for (uint32_t i = 0; i < scenario->fault_count; i++) {
		const struct scenario_fault *fault = &scenario->faults[i];

		if (fault->begin_ms > now_ms || !disturbs(fault, portal, lun))
			continue;
		if (effects[fault->kind].result != WORKS)
			broken_ms = MAX_OF(broken_ms, fault->end_ms);
		else if (fault->kind == FAULT_SLOW_LOGIN)
			broken_ms = MAX_OF(broken_ms, fault->begin_ms);
	}
	return now_ms >= broken_ms + recovery_ms(scenario, portal);
}

static bool has_reliable_path(const struct rules *rules, uint32_t lun)
{
	for (uint32_t portal = 0; portal < rules->scenario->portals; portal++)
		if (is_reliable(rules, portal, lun))
			return true;
	return false;
}

uint64_t rules_settled_ms(const struct rules *rules)
{
	const struct scenario *scenario = rules->scenario;
	uint64_t end_ms = 0;

	for (uint32_t i = 0; i < scenario->fault_count; i++)
		end_ms = MAX_OF(end_ms, scenario->faults[i].end_ms);
	return end_ms + scenario->orphan_delay_ms + RECOVERY_MS;
}

/* @request may be NULL for a small one. */
static bool prevents(const struct scenario_fault *fault, const struct user_request *request)
{
	if (effects[fault->kind].result != BREAKS_LARGE)
		return effects[fault->kind].result == BREAKS;
	return request && request->blocks * TARGET_BLOCK_BYTES > SCENARIO_MTU &&
	       request->type == (fault->kind == FAULT_LARGE_IN ? TYPE_READ : TYPE_WRITE);
}

static bool is_impossible(const struct scenario *scenario, uint32_t lun,
			  const struct user_request *request)
{
	uint32_t broken = 0;

	for (uint32_t i = 0; i < scenario->fault_count; i++) {
		const struct scenario_fault *fault = &scenario->faults[i];

		if (fault_is_active(fault, virtual_now_ms()) && (fault->luns >> lun & 1) &&
		    prevents(fault, request))
			broken |= fault->portals;
	}
	return broken == (1U << scenario->portals) - 1;
}

bool rules_is_outage(const struct rules *rules, uint32_t lun)
{
	return is_impossible(rules->scenario, lun, NULL);
}

/* An old command can block a path that has no fault: behind a barrier, or by delaying the login. */
static void note_blocked_paths(struct rules *rules, uint32_t lun)
{
	const struct task *task;

	for (uint32_t portal = 0; portal < rules->scenario->portals; portal++) {
		bool blocked = array_barrier_blocks(rules->array, portal, lun) ||
			       drain_delays_login(rules, portal);

		if (rules->scenario->login_waits)
			list_for_each(task, &rules->array->target->tasks, node)
				blocked |= !task->link && task->connection->portal == portal;
		if (blocked)
			rules->luns[lun].blocked_ms[portal] = virtual_now_ms();
	}
}

/* ---- time limits ---- */

/* With no-path = fail, the last path is retried for as long as the kernel would retry it. */
static uint32_t last_path_ms(const struct scenario *scenario, const struct scenario_fault *fault)
{
	const uint32_t ms = effects[fault->kind].last_ms;

	if (scenario->no_path != PLANE_NO_PATH_FAIL)
		return ms;
	switch (fault->kind) {
	case FAULT_BUSY:
	case FAULT_TASK_SET_FULL:
		return ms + 180000;
	case FAULT_NOT_READY:
		return ms + (fault->value == 0x0407 ? 180000 : fault->value == 0x0401 ? 30000 : 0);
	case FAULT_TRANSITION:
		return ms + 60000;
	default:
		return ms;
	}
}

/* A verified target that delays the login gets 50 s instead of 25 s. */
static uint32_t drain_ms_of(const struct scenario *scenario, int kind)
{
	const bool delays_login = kind == FAULT_HANG || kind == FAULT_STUCK;

	return effects[kind].drain_ms + (delays_login && !scenario->unverified ? 25000 : 0);
}

/* If packets begin to vanish during a slow login, the portal has accepted TCP but never responds. */
static uint32_t drain_ms(const struct scenario *scenario, const struct scenario_fault *fault,
			 uint32_t portal)
{
	for (uint32_t i = 0; fault->kind == FAULT_DROP && i < scenario->fault_count; i++) {
		const struct scenario_fault *slow = &scenario->faults[i];

		if (slow->kind == FAULT_SLOW_LOGIN && fault_affects(slow, portal, 0) &&
		    fault_is_active(slow, fault->begin_ms))
			return drain_ms_of(scenario, FAULT_HANG) + effects[FAULT_DROP].drain_ms;
	}
	return MAX_OF(drain_ms_of(scenario, fault->kind),
		      scenario->unverified ? MINIMUM_WAIT_MS : 0);
}

/* Returns how long the faults may delay @watched, with a reliable path or without any. */
static uint64_t allowance_ms(const struct rules *rules, uint32_t lun,
			     const struct watched_request *watched, bool outage)
{
	const struct scenario *scenario = rules->scenario;
	uint64_t failover_ms = 0, last_ms = 0, other_ms = SLACK_MS;
	uint32_t count = 0, slow_ms = 0, attempt_ms = 0, stuck_ms = 0;
	bool limited = false;

	for (uint32_t i = 0; i < scenario->fault_count; i++) {
		const struct scenario_fault *fault = &scenario->faults[i];
		const struct effect *effect = &effects[fault->kind];
		const uint32_t backoff_ms = effect->result == BREAKS_LARGE ? TEST_BACKOFF_MS : 0;

		if (fault->begin_ms > virtual_now_ms() ||
		    fault->end_ms + backoff_ms + RECOVERY_MS < watched->submitted_ms)
			continue;
		for (uint32_t portal = 0; portal < scenario->portals; portal++) {
			/* The login of the drain waits for the old commands of all LUNs. */
			if (scenario->login_waits && watched->met_drain &&
			    (fault->portals >> portal & 1) && !disturbs(fault, portal, lun))
				other_ms += fault->kind == FAULT_STUCK
						    ? drain_ms_of(scenario, FAULT_STUCK)
						    : slowness_ms(fault);
			if (!disturbs(fault, portal, lun))
				continue;
			count += effect->result != WORKS;
			failover_ms += effect->failover_ms;
			last_ms += outage ? last_path_ms(scenario, fault) : effect->last_ms;
			attempt_ms = MAX_OF(attempt_ms, effect->last_ms);
			slow_ms += slowness_ms(fault);
			stuck_ms += fault->kind == FAULT_STUCK ? effect->last_ms : 0;
			limited |= fault->kind == FAULT_QUEUE_LIMIT;
			if (watched->met_drain && !outage)
				other_ms += drain_ms(scenario, fault, portal);
		}
	}
	/* A request is sent once, and again after each fault; with a queue limit, they take turns. */
	other_ms +=
		(uint64_t)slow_ms *
		(1 + count + watched->met_drain + watched->request->fua + watched->predecessors) *
		(limited ? USER_REQUESTS : 1);
	/* A request can wait for the slot of a stuck command, and then get stuck itself. */
	if (limited)
		other_ms += stuck_ms;
	if (watched->met_drain)
		other_ms += scenario->orphan_delay_ms;
	/* A request fails only after an attempt on each path and one more, as do its predecessors. */
	if (outage)
		return other_ms + last_ms + attempt_ms * (1 + watched->predecessors);
	return other_ms + (count > 1 ? last_ms : failover_ms);
}

static void check_open_request(struct rules *rules, uint32_t lun,
			       const struct watched_request *watched)
{
	const struct scenario *scenario = rules->scenario;

	if (watched->reliable_ms > SLACK_MS &&
	    watched->reliable_ms > allowance_ms(rules, lun, watched, false))
		rules_violated(
			rules, watched->met_drain ? RULE_DRAIN : RULE_PROGRESS,
			"request %lu of LUN %u from %lu has waited %lu ms with a reliable path",
			watched->request->cookie, lun, watched->submitted_ms, watched->reliable_ms);
	if (scenario->no_path != PLANE_NO_PATH_QUEUE &&
	    watched->outage_ms > scenario->no_path_timeout_ms &&
	    watched->outage_ms >
		    scenario->no_path_timeout_ms + allowance_ms(rules, lun, watched, true))
		rules_violated(rules, RULE_DEADLINE,
			       "request %lu of LUN %u from %lu has waited %lu ms without a path",
			       watched->request->cookie, lun, watched->submitted_ms,
			       watched->outage_ms);
}

void rules_elapse(struct rules *rules, uint64_t ms)
{
	for (uint32_t lun = 0; lun < rules->scenario->luns; lun++) {
		struct watched_lun *state = &rules->luns[lun];
		enum drain_phase drain;
		bool reliable;

		note_blocked_paths(rules, lun);
		reliable = has_reliable_path(rules, lun);
		drain = drain_elapse(rules, lun, reliable, ms);
		if (reliable)
			state->reliable_ms = virtual_now_ms() + ms;
		for (size_t i = 0; i < USER_REQUESTS; i++) {
			struct watched_request *watched = &state->requests[i];

			if (!watched->request)
				continue;
			check_open_request(rules, lun, watched);
			watched->met_drain |= drain != DRAIN_NONE;
			if (reliable && drain != DRAIN_BARRIER)
				watched->reliable_ms += ms;
			if (!reliable)
				watched->unreliable_ms += ms;
			/* A LUN without a write cache needs no path for a flush. */
			if (watched->request->type == TYPE_FLUSH ||
			    !is_impossible(rules->scenario, lun, watched->request))
				watched->outage_ms = 0;
			else if (!drain_awaits_response(rules, lun))
				watched->outage_ms += ms;
		}
	}
}

/* ---- replies ---- */

static bool met_medium_error(const struct scenario *scenario, uint32_t lun,
			     const struct watched_request *watched)
{
	const struct user_request *request = watched->request;

	if (request->type != TYPE_READ || SCENARIO_BAD_BLOCK - request->lba >= request->blocks)
		return false;
	for (uint32_t i = 0; i < scenario->fault_count; i++) {
		const struct scenario_fault *fault = &scenario->faults[i];

		if (fault->kind == FAULT_MEDIUM_ERROR && fault_affects(fault, 0, lun) &&
		    fault->begin_ms <= virtual_now_ms() && fault->end_ms >= watched->submitted_ms)
			return true;
	}
	return false;
}

/*
 * The outage cannot have begun while a path was reliable. If other requests have succeeded since,
 * this one must have waited for the whole timeout itself. A path that returns and fails again does
 * not restart the timeout of an open request.
 */
static void check_failure(struct rules *rules, uint32_t lun, const struct watched_request *watched)
{
	const struct scenario *scenario = rules->scenario;
	const struct watched_lun *state = &rules->luns[lun];
	const uint64_t completed_ms = MIN_OF(state->completed_ms, watched->submitted_ms);
	const uint64_t outage_ms = virtual_now_ms() - MAX_OF(state->reliable_ms, completed_ms);

	if (met_medium_error(scenario, lun, watched))
		return;
	if (has_reliable_path(rules, lun))
		rules_violated(rules, RULE_PROGRESS,
			       "request %lu of LUN %u from %lu has failed with a reliable path",
			       watched->request->cookie, lun, watched->submitted_ms);
	else if (scenario->no_path == PLANE_NO_PATH_QUEUE ||
		 MAX_OF(outage_ms, watched->unreliable_ms) + EARLY_MS <
			 scenario->no_path_timeout_ms)
		rules_violated(
			rules, RULE_DEADLINE,
			"request %lu of LUN %u from %lu has failed after %lu ms without a path",
			watched->request->cookie, lun, watched->submitted_ms, outage_ms);
}

/* The engine may have to send overlapping requests one after the other. */
static uint32_t count_predecessors(const struct watched_lun *lun,
				   const struct user_request *request)
{
	uint32_t longest = 0, open = 0;

	for (size_t i = 0; i < USER_REQUESTS; i++) {
		const struct user_request *other = lun->requests[i].request;

		open += other != NULL;
		if (other && (other->type != TYPE_READ || request->type != TYPE_READ) &&
		    other->lba < request->lba + request->blocks &&
		    request->lba < other->lba + other->blocks)
			longest = MAX_OF(longest, lun->requests[i].predecessors + 1);
	}
	return MIN_OF(longest, open);
}

void rules_on_submit(struct rules *rules, uint32_t lun, const struct user_request *request)
{
	struct watched_request *watched = rules->luns[lun].requests;

	while (watched->request)
		watched++;
	*watched = (struct watched_request){
		.request = request,
		.submitted_ms = virtual_now_ms(),
		.predecessors = count_predecessors(&rules->luns[lun], request),
	};
	simulation_trace("request %lu of LUN %u: type %u, LBA %u, %u blocks", request->cookie, lun,
			 request->type, request->lba, request->blocks);
}

void rules_collect_replies(struct rules *rules)
{
	for (uint32_t lun = 0; lun < rules->scenario->luns; lun++)
		for (size_t i = 0; i < USER_REQUESTS; i++) {
			struct watched_request *watched = &rules->luns[lun].requests[i];
			const struct user_request *request = watched->request;

			if (!request || request->open)
				continue;
			simulation_trace("request %lu of LUN %u: error %u", request->cookie, lun,
					 request->error);
			if (request->error != 0)
				check_failure(rules, lun, watched);
			else if (request->type != TYPE_FLUSH)
				rules->luns[lun].completed_ms = rules->array->accepted_ms[lun];
			status_on_reply(rules, lun, watched);
			watched->request = NULL;
		}
}

void rules_on_event(void *owner, const struct manager_event *event)
{
	struct rules *rules = owner;

	simulation_trace("event %s %s: %s", event->noun, event->object, event->text);
	status_on_event(rules, event);
	if (!event->name || strcmp(event->name, "write-drain-timeout") != 0)
		return;
	for (uint32_t portal = 0; portal < rules->scenario->portals; portal++)
		for (uint32_t lun = 0; lun < rules->scenario->luns; lun++)
			if (rules->session_ids[portal] == strtoul(event->object, NULL, 10) &&
			    strstr(event->text, rules->luns[lun].map))
				drain_on_warning(rules, portal, lun);
}
