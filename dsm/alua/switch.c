/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Explicit ALUA failover and failback decisions; see dsm-switch.h. */
#include <assert.h>

#include "base/array.h"

#include "pathd/dsm-verdict.h"
#include "switch-internal.h"

#define POLL_MS 2000          /* an implicit transition is reported only in response to a command */
#define SOON_MS 250           /* poll interval while I/O waits for an operation in progress */
#define ATTENTIONS_MAX 8      /* pathd's limit: consecutive unit attentions that fail an attempt */
#define FAILBACK_DELAYS 5     /* the preferred group must be ready for this many times delay_ms */
#define FAILBACKS_MAX 3       /* pathd's limit on failback attempts; I/O works without one */
#define DOUBLINGS_MAX 4U      /* of the delay after a failure */
#define SERIES_RESET_MS 60000 /* pathd's limit: a switch that works this long resets the series */
#define BACKOFF_MAX_MS 300000 /* pathd's limit: the other group may have been repaired by then */
#define SERIES_FREE 2         /* pathd's limit on failovers without a backoff */
#define SERIES_MAX 14         /* enough for the smallest delay_ms to reach BACKOFF_MAX_MS */

static void wake_at(struct dsm_switch *sw, uint64_t at_ms)
{
	sw->wake_ms = sw->has_wake ? MIN_OF(sw->wake_ms, at_ms) : at_ms;
	sw->has_wake = true;
}

/* Request REPORT TARGET PORT GROUPS if it is due, and schedule the next by @next_ms. */
static uint32_t request_report(struct dsm_switch *sw, uint64_t now_ms, uint64_t next_ms)
{
	const bool due = now_ms >= sw->check_ms;

	sw->check_ms = due ? next_ms : MIN_OF(sw->check_ms, next_ms);
	wake_at(sw, sw->check_ms);
	return due ? DSM_SWITCH_DO_REPORT : 0;
}

/* ---- updating the history ---- */

static void update_active_path(struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	const struct dsm_switch_path *active = switch_active(view);
	struct dsm_switch_history *past = &sw->history;

	if (active && past->no_active_path) {
		sw->attempt.failures = 0;
		sw->attempt.retry_at_ms = 0;
		sw->yields = false;
	}
	/*
	 * Reset only while this node is using the LUN. A node that has yielded does not try again.
	 */
	if (past->used && !past->no_active_path &&
	    view->now_ms - past->takeover_ms >= DSM_SWITCH_QUIET_MS)
		past->takes = 0;
	if (active) {
		past->used = true;
		past->used_group = active->group_id;
		past->no_active_path = false;
	} else if (!past->no_active_path) {
		past->no_active_path = true;
		past->no_active_since_ms = view->now_ms;
		if (view->now_ms - sw->series.switch_ms >= SERIES_RESET_MS)
			sw->series.failovers = 0;
		sw->attempt.failures = 0;
		sw->attempt.retry_at_ms = 0;
		sw->check_ms = 0;
	}
}

/* After an outage of all paths, the active path may recover slightly later: restart the delay. */
static void update_standby_path(struct dsm_switch_history *past, const struct dsm_switch_view *view)
{
	const bool there = switch_has_ready(view, DSM_ALUA_STANDBY);

	if (!there && past->standby_ready)
		past->standby_lost_ms = view->now_ms;
	if (there && !past->standby_ready && view->now_ms - past->standby_lost_ms >= view->delay_ms)
		past->no_active_since_ms = view->now_ms;
	past->standby_ready = there;
}

/* Do not fail back if the LUN has been moved again since; assume that was deliberate. */
static void update_preferred_group(struct dsm_switch_history *past,
				   const struct dsm_switch_view *view)
{
	const struct dsm_switch_path *preferred_path = dsm_switch_preferred(view->paths,
									    view->count);
	const struct dsm_switch_path *there = switch_member(view, past->moved_to);
	const bool ready = preferred_path && preferred_path->readiness == DSM_SWITCH_READY &&
			   !preferred_path->marginal &&
			   (preferred_path->state == DSM_ALUA_STANDBY ||
			    preferred_path->state == DSM_ALUA_NON_OPTIMIZED);

	if (!there ||
	    (there->state != DSM_ALUA_OPTIMIZED && there->state != DSM_ALUA_TRANSITIONING) ||
	    (preferred_path && preferred_path->state == DSM_ALUA_OPTIMIZED))
		past->moved = false;
	if (ready && !past->preferred_ready)
		past->preferred_since_ms = view->now_ms;
	past->preferred_ready = ready;
}

/* ---- completing an attempt ---- */

static void extend_series(struct dsm_switch_series *series, enum dsm_switch_reason reason,
			  uint64_t now_ms)
{
	series->switch_ms = now_ms;
	if (reason == DSM_SWITCH_MANUAL)
		series->failovers = 0;
	if (reason != DSM_SWITCH_FAILOVER)
		return;
	series->failovers += series->failovers < SERIES_MAX;
	series->failover_ms = now_ms;
}

static uint32_t succeed(struct dsm_switch *sw, uint64_t now_ms)
{
	struct dsm_switch_attempt *attempt = &sw->attempt;
	struct dsm_switch_history *past = &sw->history;
	const bool caused_by_us = attempt->result == DSM_SWITCH_RESULT_GOOD ||
				  attempt->result == DSM_SWITCH_RESULT_UNKNOWN;

	attempt->phase = DSM_SWITCH_IDLE;
	attempt->failures = 0;
	attempt->attentions = 0;
	past->no_active_since_ms = now_ms; /* the paths may first have to be probed for the size */
	if (attempt->reason == DSM_SWITCH_MANUAL) {
		sw->requested = false;
		past->takes = 0;
	} else if (!caused_by_us) {
		return 0;
	}
	extend_series(&sw->series, attempt->reason, now_ms);
	past->moved = attempt->reason == DSM_SWITCH_FAILOVER;
	past->moved_to = attempt->group_id;
	past->preferred_ready = false;
	if (past->moved && attempt->takes) {
		past->takes = attempt->lost_own_paths ? MAX_OF(past->takes, (uint8_t)1)
						      : past->takes + 1;
		past->takeover_ms = now_ms;
	}
	return DSM_SWITCH_DO_SWITCHED;
}

static uint32_t fail(struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	struct dsm_switch_attempt *attempt = &sw->attempt;
	const unsigned int doublings = MIN_OF((unsigned int)attempt->failures, DOUBLINGS_MAX);

	attempt->phase = DSM_SWITCH_IDLE;
	attempt->attentions = 0;
	attempt->retry_at_ms = view->now_ms + ((uint64_t)view->delay_ms << doublings);
	if (attempt->reason == DSM_SWITCH_MANUAL) {
		sw->requested = false;
		return DSM_SWITCH_DO_FAILED;
	}
	/* Wrap instead of saturating, so that paths still rotate and the delay remains long. */
	attempt->failures = attempt->failures < UINT8_MAX ? attempt->failures + 1U : DOUBLINGS_MAX;
	if (attempt->reason == DSM_SWITCH_FAILBACK && attempt->failures >= FAILBACKS_MAX)
		sw->history.moved = false;
	return DSM_SWITCH_DO_FAILED;
}

/* A command lost with its connection may have been executed. Wait for a path to check that. */
static bool is_group_unreachable(const struct dsm_switch_attempt *attempt,
				 const struct dsm_switch_view *view)
{
	return !switch_group_is_ready(view, attempt->group_id) &&
	       (attempt->result == DSM_SWITCH_RESULT_REFUSED ||
		!switch_member(view, attempt->group_id) ||
		view->now_ms - attempt->responded_ms >= DSM_SWITCH_PENDING_MS);
}

/* The reported ALUA state decides, not the command's status: GOOD may precede the transition. */
static uint32_t check_attempt(struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	struct dsm_switch_attempt *attempt = &sw->attempt;
	const struct dsm_switch_path *member = switch_member(view, attempt->group_id);
	const uint64_t waited_ms = view->now_ms - attempt->responded_ms;

	if (view->report && member &&
	    (member->state == DSM_ALUA_OPTIMIZED ||
	     (attempt->reason == DSM_SWITCH_FAILOVER && dsm_alua_state_active(member->state))))
		return succeed(sw, view->now_ms);
	if (attempt->result == DSM_SWITCH_RESULT_ATTENTION &&
	    ++attempt->attentions < ATTENTIONS_MAX) {
		attempt->phase = DSM_SWITCH_IDLE;
		return 0;
	}
	if (waited_ms >= DSM_TRANSITION_MS || is_group_unreachable(attempt, view) ||
	    attempt->result == DSM_SWITCH_RESULT_ATTENTION)
		return fail(sw, view);
	if (view->report && !view->report->transition &&
	    (attempt->result != DSM_SWITCH_RESULT_GOOD ||
	     waited_ms >= 2 * (uint64_t)view->delay_ms))
		return fail(sw, view);
	return request_report(sw, view->now_ms, view->now_ms + SOON_MS);
}

/* ---- starting an attempt ---- */

/*
 * Start an attempt at @due_ms or later. A transition delays it for at most DSM_TRANSITION_MS after
 * @since_ms, the time when the switch became necessary.
 */
static uint32_t attempt_at(struct dsm_switch *sw, const struct dsm_switch_view *view,
			   enum dsm_switch_reason reason, const struct dsm_switch_path *path,
			   uint64_t since_ms, uint64_t due_ms)
{
	struct dsm_switch_attempt *attempt = &sw->attempt;
	const uint64_t now_ms = view->now_ms;

	if (now_ms < due_ms)
		return request_report(sw, now_ms, MIN_OF(now_ms + POLL_MS, due_ms));
	if (view->held) {
		sw->check_ms = 0;
		wake_at(sw, now_ms + SOON_MS);
		return 0;
	}
	if (!view->report || (view->report->transition && now_ms - since_ms < DSM_TRANSITION_MS))
		return request_report(sw, now_ms, now_ms + POLL_MS);
	attempt->phase = DSM_SWITCH_SENT;
	attempt->reason = reason;
	attempt->path_id = path->id;
	attempt->group_id = path->group_id;
	attempt->takes = view->report->active;
	attempt->lost_own_paths = sw->history.used &&
				  !switch_group_is_ready(view, sw->history.used_group);
	return DSM_SWITCH_DO_SEND;
}

static uint32_t run_manual_request(struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	const struct dsm_switch_path *path = switch_pick_in_group(view, sw->requested_group);

	if (!path || view->now_ms - sw->switch_requested_ms >= DSM_TRANSITION_MS) {
		sw->requested = false;
		return DSM_SWITCH_DO_ABANDON;
	}
	if (view->report && path->state == DSM_ALUA_OPTIMIZED) {
		sw->requested = false;
		sw->history.moved = false;
		return DSM_SWITCH_DO_UNNEEDED;
	}
	return attempt_at(sw, view, DSM_SWITCH_MANUAL, path, sw->switch_requested_ms, 0);
}

/*
 * Every switch disturbs all hosts, so wait for @backoffs times a delay that doubles with each
 * failover in a series. The wait starts at the last failover, so a mistaken failback is undone
 * without it.
 */
static uint64_t earliest_ms(const struct dsm_switch *sw, const struct dsm_switch_view *view,
			    unsigned int backoffs)
{
	const struct dsm_switch_series *series = &sw->series;
	const uint64_t backoff_ms = series->failovers <= SERIES_FREE
					    ? 0
					    : (uint64_t)view->delay_ms
						      << (series->failovers - SERIES_FREE);
	const uint64_t backoff_end_ms = series->failover_ms +
					backoffs * MIN_OF(backoff_ms, (uint64_t)BACKOFF_MAX_MS);

	return MAX_OF(backoff_end_ms, sw->attempt.retry_at_ms);
}

/* Delay a failover: the connection may recover, or the LUN may fail over implicitly. */
static uint64_t failover_due_ms(const struct dsm_switch *sw, const struct dsm_switch_view *view,
				bool lost_own_paths)
{
	const struct dsm_switch_history *past = &sw->history;
	const unsigned int doublings = MIN_OF(past->takes, (uint8_t)(DSM_SWITCH_TAKEOVERS_MAX - 1));
	uint64_t pause_ms = (uint64_t)view->delay_ms * (view->implicit ? 2 : 1);

	if (!lost_own_paths)
		pause_ms = MAX_OF(pause_ms, (uint64_t)view->delay_ms << doublings);
	if (switch_has_pending_active(view) || (!past->used && view->scan_pending))
		pause_ms = MAX_OF(pause_ms, (uint64_t)DSM_SWITCH_PENDING_MS);
	return MAX_OF(past->no_active_since_ms + pause_ms, earliest_ms(sw, view, 1));
}

static uint32_t fail_over(struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	const struct dsm_switch_path *path = switch_pick_standby(view, sw->attempt.failures);
	const struct dsm_switch_history *past = &sw->history;
	const bool lost_own_paths = past->used && !switch_group_is_ready(view, past->used_group);

	/* If no group is active, a switch takes the LUN from no other node. */
	if (lost_own_paths || past->takes < DSM_SWITCH_TAKEOVERS_MAX)
		sw->yields = false;
	else if (view->report && !view->report->transition)
		sw->yields = path && view->report->active;
	if (!switch_has_readiness(view, DSM_SWITCH_READY))
		return 0;
	if (!path || sw->yields)
		return request_report(sw, view->now_ms, view->now_ms + POLL_MS);
	return attempt_at(sw, view, DSM_SWITCH_FAILOVER, path, past->no_active_since_ms,
			  failover_due_ms(sw, view, lost_own_paths));
}

static uint32_t fail_back(struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	const struct dsm_switch_history *past = &sw->history;
	const uint32_t delay_ms = MAX_OF(view->delay_ms * FAILBACK_DELAYS, view->failback_delay_ms);
	const uint64_t due_ms = MAX_OF(past->preferred_since_ms + delay_ms,
				       earliest_ms(sw, view, FAILBACK_DELAYS));

	if (!view->failback || !past->moved || !past->preferred_ready)
		return 0;
	return attempt_at(sw, view, DSM_SWITCH_FAILBACK,
			  dsm_switch_preferred(view->paths, view->count), past->preferred_since_ms,
			  due_ms);
}

static uint32_t choose_switch(struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	if (sw->requested)
		return run_manual_request(sw, view);
	if (!view->automatic) {
		sw->yields = false;
		return 0;
	}
	return sw->history.no_active_path ? fail_over(sw, view) : fail_back(sw, view);
}

static bool switch_may_help(const struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	if (sw->attempt.phase != DSM_SWITCH_IDLE)
		return true;
	if (!view->automatic || sw->yields)
		return false;
	return switch_has_ready(view, DSM_ALUA_STANDBY) ||
	       switch_has_ready(view, DSM_ALUA_TRANSITIONING) ||
	       (sw->history.no_active_path && sw->attempt.responded_ms != 0 &&
		switch_has_pending_active(view));
}

uint32_t dsm_switch_step(struct dsm_switch *sw, const struct dsm_switch_view *view)
{
	uint32_t todo = 0;

	sw->has_wake = false;
	if (sw->attempt.phase == DSM_SWITCH_COMPLETED)
		todo = check_attempt(sw, view);
	if (sw->attempt.phase == DSM_SWITCH_IDLE) {
		update_active_path(sw, view);
		update_standby_path(&sw->history, view);
		update_preferred_group(&sw->history, view);
		if (todo == 0)
			todo = choose_switch(sw, view);
		else /* let the caller read ->attempt before the next one starts */
			wake_at(sw, view->now_ms);
	}
	if (todo & (DSM_SWITCH_DO_UNNEEDED | DSM_SWITCH_DO_ABANDON))
		wake_at(sw, view->now_ms);
	sw->may_provide_path = switch_may_help(sw, view);
	return todo;
}

void dsm_switch_completed(struct dsm_switch *sw, enum dsm_switch_result result, uint64_t now_ms)
{
	assert(sw->attempt.phase == DSM_SWITCH_SENT);
	sw->attempt.phase = DSM_SWITCH_COMPLETED;
	sw->attempt.result = result;
	sw->attempt.responded_ms = now_ms;
	sw->check_ms = 0;
}

void dsm_switch_request(struct dsm_switch *sw, uint16_t group_id, uint64_t now_ms)
{
	assert(!sw->requested);
	sw->requested = true;
	sw->requested_group = group_id;
	sw->switch_requested_ms = now_ms;
	sw->check_ms = 0;
}
