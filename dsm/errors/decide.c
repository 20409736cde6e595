/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Retry limits for the rules. For I/O, the limits decide when a path has failed, and fail the
 * request only for an error about the request itself. Other commands are bound to their path.
 */
#include <assert.h>

#include "base/array.h"

#include "dsm-internal.h"

static struct dsm_step fail(const struct dsm_rule *rule)
{
	return (struct dsm_step){ .kind = DSM_STEP_FAIL, .error = rule->error };
}

/* The command starts with new retry limits on its next path. */
static struct dsm_step fail_path(struct dsm_attempts *attempts,
				 const struct dsm_retry_context *context)
{
	dsm_attempts_restart(attempts);
	if (attempts->path_failures < UINT16_MAX)
		attempts->path_failures++;
	return (struct dsm_step){ .kind = DSM_STEP_FAIL_PATH, .at_ms = context->now_ms };
}

static struct dsm_step stop_retrying(const struct dsm_rule *rule, struct dsm_attempts *attempts,
				     const struct dsm_retry_context *context)
{
	return rule->then == DSM_ACTION_CALLER ? fail(rule) : fail_path(attempts, context);
}

static bool is_adjustable(const struct dsm_rule *rule)
{
	return rule->retries > 0 && !(rule->events & DSM_EVENT_ATTENTION);
}

static unsigned int retries_of(const struct dsm_rule *rule, const struct dsm_retry_context *context)
{
	return is_adjustable(rule) && context->retries.count ? context->retries.count
							     : rule->retries;
}

static uint32_t delay_of(const struct dsm_rule *rule, const struct dsm_retry_context *context)
{
	return is_adjustable(rule) && context->retries.interval_ms ? context->retries.interval_ms
								   : rule->delay_ms;
}

/* Every retry except one after a path failure is counted here. */
static struct dsm_step repeat(const struct dsm_rule *rule, enum dsm_step_kind kind,
			      struct dsm_attempts *attempts,
			      const struct dsm_retry_context *context, uint32_t delay_ms)
{
	const uint64_t at_ms = context->now_ms + delay_ms;

	if (attempts->total >= DSM_ATTEMPTS_MAX)
		return stop_retrying(rule, attempts, context);
	if (context->has_deadline && at_ms > context->deadline_ms)
		return fail(rule);
	attempts->total++;
	return (struct dsm_step){ .kind = kind, .at_ms = at_ms };
}

static struct dsm_step retry_on_same_path(const struct dsm_rule *rule,
					  struct dsm_attempts *attempts,
					  const struct dsm_retry_context *context,
					  uint32_t delay_ms)
{
	attempts->same++;
	return repeat(rule, DSM_STEP_SAME, attempts, context, delay_ms);
}

/* Retry on another path, at most @limit times. Add a delay once every other path has been tried. */
static struct dsm_step retry_on_other_path(const struct dsm_rule *rule,
					   struct dsm_attempts *attempts,
					   const struct dsm_retry_context *context,
					   unsigned int limit, uint32_t delay_ms)
{
	if (attempts->other >= limit)
		return stop_retrying(rule, attempts, context);
	if (attempts->other >= context->other_paths)
		delay_ms = MAX_OF(delay_ms, (uint32_t)DSM_REVISIT_DELAY_MS);
	attempts->other++;
	return repeat(rule, DSM_STEP_OTHER, attempts, context, delay_ms);
}

/* Allow one retry per other path, or one in total if there is no other path. */
static unsigned int other_path_limit(const struct dsm_rule *rule,
				     const struct dsm_retry_context *context)
{
	const unsigned int most = rule->retries ? rule->retries : DSM_OTHER_MAX;
	const unsigned int paths = context->other_paths ? context->other_paths : 1;

	return is_adjustable(rule) && context->retries.count ? context->retries.count
							     : MIN_OF(most, paths);
}

/* Apply the fallback action once the retries of the rule are exhausted. */
static struct dsm_step apply_fallback(const struct dsm_rule *rule, struct dsm_attempts *attempts,
				      const struct dsm_retry_context *context)
{
	if (rule->then == DSM_ACTION_RETRY_OTHER)
		return retry_on_other_path(rule, attempts, context, DSM_OTHER_MAX, rule->delay_ms);
	return stop_retrying(rule, attempts, context);
}

static uint32_t rule_matched_for_ms(const struct dsm_attempts *attempts, uint64_t now_ms)
{
	return (uint32_t)now_ms - attempts->since_ms;
}

static uint32_t window_of(const struct dsm_rule *rule, const struct dsm_retry_context *context)
{
	if (context->may_fail_over && rule->then == DSM_ACTION_FAIL_PATH)
		return MIN_OF(rule->window_ms, (uint32_t)DSM_FAILOVER_MS);
	return rule->window_ms;
}

static bool retries_exhausted(const struct dsm_rule *rule, const struct dsm_attempts *attempts,
			      const struct dsm_retry_context *context)
{
	if (rule->retries && attempts->same >= retries_of(rule, context))
		return true;
	return rule->window_ms &&
	       rule_matched_for_ms(attempts, context->now_ms) >= window_of(rule, context);
}

static struct dsm_step retry_same(const struct dsm_rule *rule, struct dsm_attempts *attempts,
				  const struct dsm_retry_context *context)
{
	if (retries_exhausted(rule, attempts, context))
		return apply_fallback(rule, attempts, context);
	return retry_on_same_path(rule, attempts, context, delay_of(rule, context));
}

static struct dsm_step busy(const struct dsm_rule *rule, struct dsm_attempts *attempts,
			    const struct dsm_retry_context *context)
{
	uint32_t delay_ms = rule->delay_ms << MIN_OF(attempts->same, 8);

	if (retries_exhausted(rule, attempts, context))
		return apply_fallback(rule, attempts, context);
	return retry_on_same_path(rule, attempts, context,
				  MIN_OF(delay_ms, (uint32_t)DSM_BUSY_DELAY_MAX_MS));
}

/*
 * Try the other paths first, then wait for a state change. A path check does not wait, because its
 * purpose is to get the current state.
 */
static struct dsm_step refresh(const struct dsm_rule *rule, enum dsm_command_class command,
			       struct dsm_attempts *attempts,
			       const struct dsm_retry_context *context)
{
	if (command == DSM_COMMAND_PROBE)
		return fail(rule);
	if (retries_exhausted(rule, attempts, context))
		return apply_fallback(rule, attempts, context);
	if (attempts->other < context->other_paths) {
		attempts->other++;
		return repeat(rule, DSM_STEP_OTHER, attempts, context, 0);
	}
	return repeat(rule, context->other_paths ? DSM_STEP_OTHER : DSM_STEP_SAME, attempts,
		      context, rule->delay_ms);
}

/* A repeated conflict needs another check: a key may have been preempted or registered since. */
static bool may_hold(const struct dsm_attempts *attempts, const struct dsm_retry_context *context)
{
	return context->can_check_resv && attempts->holds < DSM_HOLDS_MAX;
}

static struct dsm_step hold(struct dsm_attempts *attempts)
{
	attempts->holds++;
	return (struct dsm_step){ .kind = DSM_STEP_HOLD };
}

static void track_rule(const struct dsm_rule *rule, struct dsm_attempts *attempts, uint64_t now_ms)
{
	const uint8_t index = dsm_rule_index(rule);

	if (attempts->has_rule && attempts->rule == index)
		return;
	attempts->has_rule = true;
	attempts->rule = index;
	attempts->since_ms = (uint32_t)now_ms;
	attempts->same = 0;
	attempts->other = 0;
}

struct dsm_step dsm_decide(const struct dsm_rule *rule, enum dsm_command_class command,
			   struct dsm_attempts *attempts, const struct dsm_retry_context *context)
{
	assert(rule->commands & command);
	track_rule(rule, attempts, context->now_ms);
	/* no default, so that a new action causes a warning */
	switch ((enum dsm_action)rule->action) {
	case DSM_ACTION_OK:
		return (struct dsm_step){ .kind = DSM_STEP_DONE };
	case DSM_ACTION_RETRY_SAME:
		return retry_same(rule, attempts, context);
	case DSM_ACTION_RETRY_OTHER:
		return retry_on_other_path(rule, attempts, context, other_path_limit(rule, context),
					   delay_of(rule, context));
	case DSM_ACTION_FAIL_PATH:
	case DSM_ACTION_LUN_GONE:
	case DSM_ACTION_START_UNIT: /* only the probe starts a stopped LUN */
		return fail_path(attempts, context);
	case DSM_ACTION_PG_REFRESH:
		return refresh(rule, command, attempts, context);
	case DSM_ACTION_BUSY:
		return busy(rule, attempts, context);
	case DSM_ACTION_RESV_CHECK:
		return may_hold(attempts, context) ? hold(attempts) : fail(rule);
	case DSM_ACTION_PREEMPT_UA:
		return may_hold(attempts, context) ? hold(attempts)
						   : retry_same(rule, attempts, context);
	case DSM_ACTION_CALLER:
		return fail(rule);
	case DSM_ACTION_READ_BACK:
		break;
	}
	return (struct dsm_step){ .kind = DSM_STEP_READ_BACK, .error = rule->error };
}
