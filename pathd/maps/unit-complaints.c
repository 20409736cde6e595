/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "unit-complaints.h"

#include <errno.h>

#include "base/array.h"
#include "pathd/dsm-verdict.h"

#define QUIET_MS 10000U       /* our limit: error-free time before a write clears an alert */
#define QUIET_MAX_MS 3600000U /* upper limit of that time, for recurring alerts */
#define LASTS_MS 86400000     /* our limit: other alerts last a day after their last report */

enum unit_complaint unit_complaint_of(const struct dsm_rule *rule)
{
	const bool attention = rule->events & DSM_EVENT_ATTENTION;

	if (rule->events & DSM_EVENT_SPACE)
		return attention ? UNIT_COMPLAINT_FILLS :
		       rule->action == DSM_ACTION_CALLER ? UNIT_COMPLAINT_FULL :
							   UNIT_COMPLAINT_NONE;
	/* A deferred error means that an acknowledged write has failed later. */
	if ((rule->events & DSM_EVENT_MEDIUM) || rule->sense == DSM_RULE_DEFERRED)
		return UNIT_COMPLAINT_MEDIUM;
	if (rule->events & DSM_EVENT_HEALTH)
		return UNIT_COMPLAINT_HEALTH;
	return rule->error == EBADE ? UNIT_COMPLAINT_RESERVED : UNIT_COMPLAINT_NONE;
}

/*
 * A full thin-provisioned LUN accepts writes to allocated blocks and rejects only some others. If
 * an alert returns within a day, it was cleared too early, so double the quiet period.
 */
static uint32_t next_quiet_ms(const struct unit_hearing *hearing, uint64_t now_ms)
{
	if (hearing->over_ms == 0 || now_ms - hearing->over_ms >= LASTS_MS)
		return QUIET_MS;
	return MIN_OF(2 * hearing->quiet_ms, QUIET_MAX_MS);
}

bool unit_complaint_hear(struct unit_hearing *hearing, uint64_t writes, uint64_t now_ms)
{
	const bool news = hearing->heard_ms == 0;

	if (news)
		hearing->quiet_ms = next_quiet_ms(hearing, now_ms);
	hearing->heard_ms = now_ms;
	hearing->writes = writes;
	return news;
}

bool unit_complaint_is_over(struct unit_hearing *hearing, enum unit_complaint complaint,
			    uint64_t writes, uint64_t now_ms)
{
	const uint64_t since_ms = now_ms - hearing->heard_ms;
	const bool over = unit_complaint_fails_writes(complaint)
				  ? since_ms >= hearing->quiet_ms && writes > hearing->writes
				  : since_ms >= LASTS_MS;

	if (over) {
		hearing->heard_ms = 0;
		hearing->over_ms = now_ms;
	}
	return over;
}

uint64_t unit_complaint_look_ms(const struct unit_hearing *hearing, enum unit_complaint complaint,
				uint64_t now_ms)
{
	if (!unit_complaint_fails_writes(complaint))
		return hearing->heard_ms + LASTS_MS;
	return MAX_OF(hearing->heard_ms + hearing->quiet_ms, now_ms + QUIET_MS);
}
