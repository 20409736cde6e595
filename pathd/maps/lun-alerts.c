/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "lun-alerts.h"

#include <errno.h>

#include "base/array.h"
#include "pathd/dsm-verdict.h"

#define QUIET_MS 10000U            /* our limit: error-free time before a write clears an alert */
#define QUIET_MAX_MS 3600000U      /* upper limit of the error-free time, for recurring alerts */
#define ALERT_LIFETIME_MS 86400000 /* our limit: other alerts last a day after their last report */

enum lun_alert lun_alert_from_rule(const struct dsm_rule *rule)
{
	const bool attention = rule->events & DSM_EVENT_ATTENTION;

	if ((rule->events & DSM_EVENT_SPACE) && attention)
		return LUN_ALERT_SPACE_LOW;
	if (rule->events & DSM_EVENT_SPACE)
		return rule->action == DSM_ACTION_CALLER ? LUN_ALERT_OUT_OF_SPACE : LUN_ALERT_NONE;
	/* A deferred error means that an acknowledged write has failed later. */
	if ((rule->events & DSM_EVENT_MEDIUM) || rule->sense == DSM_RULE_DEFERRED)
		return LUN_ALERT_MEDIUM;
	if (rule->events & DSM_EVENT_HEALTH)
		return LUN_ALERT_HEALTH;
	return rule->error == EBADE ? LUN_ALERT_RESERVED : LUN_ALERT_NONE;
}

/*
 * A full thin-provisioned LUN accepts writes to allocated blocks and rejects only some others. If
 * an alert returns within a day, it was cleared too early, so double the quiet period.
 */
static uint32_t next_quiet_ms(const struct lun_alert_state *state, uint64_t now_ms)
{
	if (state->expired_ms == 0 || now_ms - state->expired_ms >= ALERT_LIFETIME_MS)
		return QUIET_MS;
	return MIN_OF(2 * state->quiet_ms, QUIET_MAX_MS);
}

bool lun_alert_raise(struct lun_alert_state *state, uint64_t writes, uint64_t now_ms)
{
	const bool is_new = state->last_report_ms == 0;

	if (is_new)
		state->quiet_ms = next_quiet_ms(state, now_ms);
	state->last_report_ms = now_ms;
	state->writes = writes;
	return is_new;
}

bool lun_alert_expire(struct lun_alert_state *state, enum lun_alert alert, uint64_t writes,
		      uint64_t now_ms)
{
	const uint64_t since_ms = now_ms - state->last_report_ms;
	const bool over = lun_alert_fails_writes(alert)
				  ? since_ms >= state->quiet_ms && writes > state->writes
				  : since_ms >= ALERT_LIFETIME_MS;

	if (over) {
		state->last_report_ms = 0;
		state->expired_ms = now_ms;
	}
	return over;
}

uint64_t lun_alert_next_check_ms(const struct lun_alert_state *state, enum lun_alert alert,
				 uint64_t now_ms)
{
	if (!lun_alert_fails_writes(alert))
		return state->last_report_ms + ALERT_LIFETIME_MS;
	return MAX_OF(state->last_report_ms + state->quiet_ms, now_ms + QUIET_MS);
}
