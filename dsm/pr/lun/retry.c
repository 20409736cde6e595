/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Limit the PERSISTENT RESERVE OUT commands that this node sends on its own initiative. Each has a
 * goal. If the next read shows that the goal is unmet, the attempt has failed, whatever its status.
 * After a few attempts, only that command backs off, so reads, paths and requests continue.
 */
#include "internal.h"

#define IMMEDIATE_ATTEMPTS 4 /* a race with another node or a unit attention can defeat a few */

static const struct backoff_rule retry_rule = { IMMEDIATE_ATTEMPTS - 1, .first_ms = 1000,
						.max_ms = 64000 };

/* The removal of a non-member is a request, which reports its own failure. */
static const char *const failures[GOAL_COUNT] = {
	[GOAL_KEY] = "the LUN accepts REGISTER, but does not list this node's key",
	[GOAL_RESERVATION] = "the LUN rejects or ignores RESERVE, so any host can write",
	[GOAL_TAKEOVER] =
		"the LUN rejects or ignores the PREEMPT that takes over the reservation of a node that has left",
	[GOAL_MOVE] =
		"the LUN rejects or ignores the PREEMPT that removes other registrations of this node's key",
	[GOAL_NO_OLD_KEY] =
		"the LUN rejects or ignores the PREEMPT that removes this node's previous key",
	[GOAL_APTPL] = "the LUN rejects the REGISTER that activates APTPL",
};

/* Returns GOAL_COUNT if a request or the backoff of a path limits the command. */
static enum reservation_goal goal_of(const struct dsm_reservation *pr, enum reservation_step step,
				     enum reservation_status status)
{
	switch (step) {
	case STEP_REGISTER:
		return status == PR_STATUS_GOOD ? GOAL_KEY : GOAL_COUNT;
	case STEP_RESERVE:
		return GOAL_RESERVATION;
	case STEP_PREEMPT_VACANT:
		return GOAL_TAKEOVER;
	case STEP_MOVE:
		return GOAL_MOVE;
	case STEP_SWEEP:
		return GOAL_NO_OLD_KEY;
	case STEP_CHECK_OWN_KEY:
		return pr->cur_request.conflict_nexus == 0 ? GOAL_APTPL : GOAL_COUNT;
	case STEP_PREEMPT:
	case STEP_PREEMPT_AND_ABORT:
		return pr->cur_request.params.only_if_listed && pr->observed.peer_key_count > 0
			       ? GOAL_NO_NONMEMBER
			       : GOAL_COUNT;
	default:
		return GOAL_COUNT;
	}
}

bool reservation_is_path_error(const struct dsm_reservation *pr, enum reservation_status status)
{
	return pr->unresponsive || status == PR_STATUS_RETRY;
}

void reservation_count_attempt(struct dsm_reservation *pr, enum reservation_step step,
			       enum reservation_status status)
{
	const enum reservation_goal goal = goal_of(pr, step, status);

	if (goal != GOAL_COUNT && !reservation_is_path_error(pr, status))
		backoff_count(&pr->retries[goal], &retry_rule, pr->now_ms);
}

bool reservation_may_attempt(const struct dsm_reservation *pr, enum reservation_goal goal)
{
	return backoff_is_due(&pr->retries[goal], pr->now_ms);
}

void reservation_end_backoff(struct dsm_reservation *pr, enum dsm_reservation_op op)
{
	for (enum reservation_goal goal = 0; goal < GOAL_COUNT; goal++)
		if (op != DSM_RESERVATION_FENCE || goal <= GOAL_TAKEOVER)
			pr->retries[goal].next_ms = 0;
}

const char *reservation_goal_failure(const struct dsm_reservation *pr, enum reservation_goal goal)
{
	const bool is_unsupported = goal == GOAL_MOVE && pr->support.move == SUPPORT_NO;

	return pr->retries[goal].attempts >= (is_unsupported ? 1 : IMMEDIATE_ATTEMPTS)
		       ? failures[goal]
		       : NULL;
}

const char *reservation_failure(const struct dsm_reservation *pr)
{
	const char *failure = NULL;

	for (enum reservation_goal goal = 0; goal < GOAL_COUNT && !failure; goal++)
		failure = reservation_goal_failure(pr, goal);
	return failure;
}
