/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUN alerts: conditions that a LUN reports and an administrator must fix, and when they expire. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct dsm_rule;

enum unit_complaint {
	UNIT_COMPLAINT_NONE,
	UNIT_COMPLAINT_FULL,
	UNIT_COMPLAINT_RESERVED,
	UNIT_COMPLAINT_FILLS,
	UNIT_COMPLAINT_HEALTH,
	UNIT_COMPLAINT_MEDIUM,
	UNIT_COMPLAINT_COUNT,
};

/** The state of one kind of alert. Zeroed: not active. */
struct unit_hearing {
	uint64_t heard_ms; /* when it was last reported; 0: not active */
	uint64_t over_ms;  /* when it last expired; 0: never */
	uint64_t writes;   /* the map's write count when it was last reported */
	uint32_t quiet_ms; /* how long writes must succeed; doubles each time the alert returns */
};

/** lun_alert_from_rule - return the alert that the result of a command indicates. */
enum unit_complaint unit_complaint_of(const struct dsm_rule *rule);

/**
 * Returns whether writes fail during this alert. The functions below use @writes only if they do.
 */
static inline bool unit_complaint_fails_writes(enum unit_complaint complaint)
{
	return complaint == UNIT_COMPLAINT_FULL || complaint == UNIT_COMPLAINT_RESERVED;
}

/**
 * lun_alert_raise - record a report of an alert, and return whether the alert is new.
 * @writes: the map's current write count
 */
bool unit_complaint_hear(struct unit_hearing *hearing, uint64_t writes, uint64_t now_ms);

/**
 * lun_alert_expire - clear an active alert if it has expired, and return whether it has.
 *
 * Call periodically. An alert that fails writes expires when writes have succeeded for a while.
 * LUNs do not report the end of the other conditions, so those alerts expire after a day.
 */
bool unit_complaint_is_over(struct unit_hearing *hearing, enum unit_complaint complaint,
			    uint64_t writes, uint64_t now_ms);

/** lun_alert_next_check_ms - return when to call lun_alert_expire() again. */
uint64_t unit_complaint_look_ms(const struct unit_hearing *hearing, enum unit_complaint complaint,
				uint64_t now_ms);
