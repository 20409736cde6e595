/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Limits an action that does not produce the desired state. Its owner counts each attempt, also one
 * that reports success, and makes the next one only when it is due. It resets the backoff when the
 * state has lasted or another state is desired, so a failover never waits for earlier attempts.
 * docs/waits.md lists the actions.
 */
#pragma once

#include <stdint.h>

struct backoff_rule {
	uint32_t immediate; /* the number of attempts that no delay follows */
	uint32_t first_ms;  /* the first delay, which then doubles; at least 1 */
	uint32_t max_ms;
	uint32_t forget_ms; /* start again if a due attempt is not needed for this long; 0: never */
};

/** A zeroed backoff allows an attempt. */
struct backoff {
	uint32_t attempts;
	uint64_t next_ms; /* make no attempt before this time */
};

/** backoff_latest_ms - return the delay that follows the latest attempt. */
static inline uint32_t backoff_latest_ms(const struct backoff *backoff,
					 const struct backoff_rule *rule)
{
	uint64_t delay_ms = rule->first_ms;

	if (backoff->attempts <= rule->immediate)
		return 0;
	for (uint32_t i = rule->immediate + 1; i < backoff->attempts && delay_ms < rule->max_ms;
	     i++)
		delay_ms *= 2;
	return delay_ms < rule->max_ms ? (uint32_t)delay_ms : rule->max_ms;
}

static inline void backoff_reset(struct backoff *backoff)
{
	*backoff = (struct backoff){ 0 };
}

/** backoff_count - count an attempt that was made at @now_ms. Returns the delay of the next one. */
static inline uint32_t backoff_count(struct backoff *backoff, const struct backoff_rule *rule,
				     uint64_t now_ms)
{
	if (rule->forget_ms > 0 && now_ms >= backoff->next_ms + rule->forget_ms)
		backoff_reset(backoff);
	backoff->attempts += backoff->attempts < UINT32_MAX;
	backoff->next_ms = now_ms + backoff_latest_ms(backoff, rule);
	return backoff_latest_ms(backoff, rule);
}

static inline bool backoff_is_due(const struct backoff *backoff, uint64_t now_ms)
{
	return now_ms >= backoff->next_ms;
}

/** backoff_at_limit - return true if the delay has reached its maximum. Report a problem then. */
static inline bool backoff_at_limit(const struct backoff *backoff, const struct backoff_rule *rule)
{
	return backoff_latest_ms(backoff, rule) == rule->max_ms;
}
