/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUN alerts: conditions that a LUN reports and an administrator must fix, and when they expire. */
#pragma once

#include <stdint.h>

struct dsm_rule;

enum lun_alert {
	LUN_ALERT_NONE,
	LUN_ALERT_OUT_OF_SPACE,
	LUN_ALERT_RESERVED,
	LUN_ALERT_SPACE_LOW,
	LUN_ALERT_HEALTH,
	LUN_ALERT_MEDIUM,
	LUN_ALERT_COUNT,
};

/** The state of one kind of alert. Zeroed: not active. */
struct lun_alert_state {
	uint64_t last_report_ms; /* when it was last reported; 0: not active */
	uint64_t expired_ms;     /* when it last expired; 0: never */
	uint64_t writes;         /* the map's write count when it was last reported */
	uint32_t quiet_ms; /* how long writes must succeed; doubles each time the alert returns */
};

/** lun_alert_from_rule - return the alert that the result of a command indicates. */
enum lun_alert lun_alert_from_rule(const struct dsm_rule *rule);

/**
 * Returns whether writes fail during this alert. The functions below use @writes only if they do.
 */
static inline bool lun_alert_fails_writes(enum lun_alert alert)
{
	return alert == LUN_ALERT_OUT_OF_SPACE || alert == LUN_ALERT_RESERVED;
}

/**
 * lun_alert_raise - record a report of an alert, and return whether the alert is new.
 * @writes: the map's current write count
 */
bool lun_alert_raise(struct lun_alert_state *state, uint64_t writes, uint64_t now_ms);

/**
 * lun_alert_expire - clear an active alert if it has expired, and return whether it has.
 *
 * Call periodically. An alert that fails writes expires when writes have succeeded for a while.
 * LUNs do not report the end of the other conditions, so those alerts expire after a day.
 */
bool lun_alert_expire(struct lun_alert_state *state, enum lun_alert alert, uint64_t writes,
		      uint64_t now_ms);

/** lun_alert_next_check_ms - return when to call lun_alert_expire() again. */
uint64_t lun_alert_next_check_ms(const struct lun_alert_state *state, enum lun_alert alert,
				 uint64_t now_ms);
