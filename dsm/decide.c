/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Retry limits for the rules: by count, by duration, and by the command's deadline. */
#include <assert.h>

#include "base/array.h"

#include "dsm-internal.h"

static struct dsm_step fail(const struct dsm_rule *rule)
{
	return (struct dsm_step){ .kind = DSM_STEP_FAIL, .error = rule->error };
}

static bool is_adjustable(const struct dsm_rule *rule)
{
	return rule->retries > 0 && !(rule->events & DSM_EVENT_ATTENTION);
}

static unsigned int retries_of(const struct dsm_rule *rule, const struct dsm_choices *choices)
{
	return is_adjustable(rule) && choices->retries.count ? choices->retries.count : rule->retries;
}

static uint32_t delay_of(const struct dsm_rule *rule, const struct dsm_choices *choices)
{
	return is_adjustable(rule) && choices->retries.interval_ms ? choices->retries.interval_ms
								   : rule->delay_ms;
}

/* Every retry except one after a path failure is counted here. */
static struct dsm_step repeat(const struct dsm_rule *rule, enum dsm_step_kind kind,
			      struct dsm_attempts *attempts, const struct dsm_choices *choices,
			      uint32_t delay_ms)
{
	const uint64_t at_ms = choices->now_ms + delay_ms;

	if (attempts->total >= DSM_ATTEMPTS_MAX)
		return fail(rule);
	if (choices->has_deadline && at_ms > choices->deadline_ms)
		return fail(rule);
	attempts->total++;
	return (struct dsm_step){ .kind = kind, .at_ms = at_ms };
}

static struct dsm_step same(const struct dsm_rule *rule, struct dsm_attempts *attempts,
			    const struct dsm_choices *choices, uint32_t delay_ms)
{
	attempts->same++;
	return repeat(rule, DSM_STEP_SAME, attempts, choices, delay_ms);
}

/* Retry on another path, at most @limit times. Add a delay once every other path has been tried. */
static struct dsm_step other(const struct dsm_rule *rule, struct dsm_attempts *attempts,
			     const struct dsm_choices *choices, unsigned int limit,
			     uint32_t delay_ms)
{
	if (attempts->other >= limit)
		return fail(rule);
	if (attempts->other >= choices->other_paths)
		delay_ms = MAX_OF(delay_ms, (uint32_t)DSM_REVISIT_DELAY_MS);
	attempts->other++;
	return repeat(rule, DSM_STEP_OTHER, attempts, choices, delay_ms);
}

/* Allow one retry per other path, or one in total if there is no other path. */
static unsigned int moves(const struct dsm_rule *rule, const struct dsm_choices *choices)
{
	const unsigned int most = rule->retries ? rule->retries : DSM_OTHER_MAX;
	const unsigned int paths = choices->other_paths ? choices->other_paths : 1;

	return is_adjustable(rule) && choices->retries.count ? choices->retries.count
							     : MIN_OF(most, paths);
}

static struct dsm_step fail_path(const struct dsm_rule *rule, struct dsm_attempts *attempts,
				 const struct dsm_choices *choices, unsigned int limit)
{
	/* If a command times out on every path, each attempt takes a full timeout. */
	const bool late = rule->transport == DSM_TRANSPORT_TIMEOUT && choices->has_deadline &&
			  choices->now_ms > choices->deadline_ms;

	if (late || attempts->losses >= limit)
		return fail(rule);
	attempts->losses++;
	return (struct dsm_step){ .kind = DSM_STEP_FAIL_PATH, .at_ms = choices->now_ms };
}

/* Apply the fallback action once the retries of the rule are exhausted. */
static struct dsm_step then(const struct dsm_rule *rule, struct dsm_attempts *attempts,
			    const struct dsm_choices *choices)
{
	if (rule->then == DSM_ACTION_FAIL_PATH)
		return fail_path(rule, attempts, choices, DSM_LOSSES_MAX);
	if (rule->then == DSM_ACTION_RETRY_OTHER)
		return other(rule, attempts, choices, DSM_OTHER_MAX, rule->delay_ms);
	return fail(rule);
}

static uint32_t met_for_ms(const struct dsm_attempts *attempts, uint64_t now_ms)
{
	return (uint32_t)now_ms - attempts->since_ms;
}

static bool used_up(const struct dsm_rule *rule, const struct dsm_attempts *attempts,
		    const struct dsm_choices *choices)
{
	if (rule->retries && attempts->same >= retries_of(rule, choices))
		return true;
	return rule->window_ms && met_for_ms(attempts, choices->now_ms) >= rule->window_ms;
}

static struct dsm_step retry_same(const struct dsm_rule *rule, struct dsm_attempts *attempts,
				  const struct dsm_choices *choices)
{
	if (used_up(rule, attempts, choices))
		return then(rule, attempts, choices);
	return same(rule, attempts, choices, delay_of(rule, choices));
}

static struct dsm_step busy(const struct dsm_rule *rule, struct dsm_attempts *attempts,
			    const struct dsm_choices *choices)
{
	uint32_t delay_ms = rule->delay_ms << MIN_OF(attempts->same, 8);

	if (used_up(rule, attempts, choices))
		return then(rule, attempts, choices);
	return same(rule, attempts, choices,
		    MIN_OF(delay_ms, (uint32_t)DSM_BUSY_DELAY_MAX_MS));
}

/*
 * The ALUA transition time bounds these retries, not the rule's count. Try the other paths first,
 * then wait for a state change. A path check does not wait, because its purpose is to get the
 * current state.
 */
static struct dsm_step refresh(const struct dsm_rule *rule, enum dsm_command_class command,
			       struct dsm_attempts *attempts, const struct dsm_choices *choices)
{
	const uint32_t window_ms =
		choices->transition_ms ? choices->transition_ms : DSM_TRANSITION_MS;

	if (command == DSM_COMMAND_PROBE || met_for_ms(attempts, choices->now_ms) >= window_ms)
		return then(rule, attempts, choices);
	if (attempts->other < choices->other_paths) {
		attempts->other++;
		return repeat(rule, DSM_STEP_OTHER, attempts, choices, 0);
	}
	return repeat(rule, choices->other_paths ? DSM_STEP_OTHER : DSM_STEP_SAME, attempts,
		      choices, rule->delay_ms);
}

/* A repeated conflict needs another check: a key may have been preempted or registered since. */
static bool may_hold(const struct dsm_attempts *attempts, const struct dsm_choices *choices)
{
	return choices->can_check_resv && attempts->holds < DSM_HOLDS_MAX &&
	       !(choices->has_deadline && choices->now_ms > choices->deadline_ms);
}

static struct dsm_step hold(struct dsm_attempts *attempts)
{
	attempts->holds++;
	return (struct dsm_step){ .kind = DSM_STEP_HOLD };
}

static void meet(const struct dsm_rule *rule, struct dsm_attempts *attempts, uint64_t now_ms)
{
	const uint8_t index = dsm_rule_index(rule);

	if (attempts->met && attempts->rule == index)
		return;
	attempts->met = true;
	attempts->rule = index;
	attempts->since_ms = (uint32_t)now_ms;
	attempts->same = 0;
	attempts->other = 0;
}

struct dsm_step dsm_decide(const struct dsm_rule *rule, enum dsm_command_class command,
			   struct dsm_attempts *attempts, const struct dsm_choices *choices)
{
	assert(rule->commands & command);
	meet(rule, attempts, choices->now_ms);
	/* no default, so that a new action causes a warning */
	switch ((enum dsm_action)rule->action) {
	case DSM_ACTION_OK:
		return (struct dsm_step){ .kind = DSM_STEP_DONE };
	case DSM_ACTION_RETRY_SAME:
		return retry_same(rule, attempts, choices);
	case DSM_ACTION_RETRY_OTHER:
		return other(rule, attempts, choices, moves(rule, choices), delay_of(rule, choices));
	case DSM_ACTION_FAIL_PATH:
		return fail_path(rule, attempts, choices,
				 rule->retries ? rule->retries : DSM_LOSSES_MAX);
	case DSM_ACTION_LUN_GONE:
	case DSM_ACTION_START_UNIT: /* only the probe starts a stopped LUN */
		return fail_path(rule, attempts, choices, DSM_LOSSES_MAX);
	case DSM_ACTION_PG_REFRESH:
		return refresh(rule, command, attempts, choices);
	case DSM_ACTION_BUSY:
		return busy(rule, attempts, choices);
	case DSM_ACTION_RESV_CHECK:
		return may_hold(attempts, choices) ? hold(attempts) : fail(rule);
	case DSM_ACTION_PREEMPT_UA:
		return may_hold(attempts, choices) ? hold(attempts)
						   : retry_same(rule, attempts, choices);
	case DSM_ACTION_CALLER:
		return fail(rule);
	case DSM_ACTION_READ_BACK:
		break;
	}
	return (struct dsm_step){ .kind = DSM_STEP_READ_BACK, .error = rule->error };
}

const char *dsm_action_name(enum dsm_action action)
{
	static const char *const names[] = {
		[DSM_ACTION_OK] = "ok",
		[DSM_ACTION_RETRY_SAME] = "retry-same",
		[DSM_ACTION_RETRY_OTHER] = "retry-other",
		[DSM_ACTION_FAIL_PATH] = "fail-path",
		[DSM_ACTION_LUN_GONE] = "lun-gone",
		[DSM_ACTION_PG_REFRESH] = "port-group-refresh",
		[DSM_ACTION_BUSY] = "busy",
		[DSM_ACTION_CALLER] = "caller",
		[DSM_ACTION_RESV_CHECK] = "reservation-check",
		[DSM_ACTION_PREEMPT_UA] = "preempted",
		[DSM_ACTION_START_UNIT] = "start-unit",
		[DSM_ACTION_READ_BACK] = "read-back",
	};

	return names[action];
}
