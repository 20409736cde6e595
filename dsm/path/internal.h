/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers of the path state machine, private to dsm/path/. */
#pragma once

#include "pathd/dsm-path.h"

enum path_timer {
	PATH_TIMER_VERIFY = 1 << 0,  /* periodic check of a path in service */
	PATH_TIMER_RETRY = 1 << 1,   /* check or probe of a failed path */
	PATH_TIMER_RELEASE = 1 << 2, /* end of the marginal state */
	PATH_TIMER_PROBE = 1 << 3,   /* a probe that was delayed by the rate limit */
};

void path_timer_set(struct dsm_path *path, enum path_timer timer, uint64_t at_ms);
void path_timer_clear(struct dsm_path *path, unsigned int timers);
/** Clear the timers that are due at @now_ms and return them as a mask of enum path_timer. */
unsigned int path_timer_pop_due(struct dsm_path *path, uint64_t now_ms);
/** Update ->has_wake, ->wake_ms and ->slack_ms from the running timers. */
void path_timer_arm(struct dsm_path *path);
/** Schedule the next check of a failed path, with backoff. */
void path_timer_retry(struct dsm_path *path, uint64_t now_ms);

/** Record that the path dropped out of service. */
void path_flap_record(struct dsm_path *path, uint64_t now_ms);
/** Return the number of failures within marginal_window_ms. */
unsigned int path_flap_count(const struct dsm_path *path, uint64_t now_ms);
/** Whether the path has reached marginal_failures within marginal_window_ms. */
bool path_flap_exceeded(const struct dsm_path *path, uint64_t now_ms);
/** Count an error. Returns true once marginal_errors is reached within the window. */
bool path_flap_error(struct dsm_path *path, uint64_t now_ms);
void path_flap_reset(struct dsm_path *path);

/** Return whether @reason is a verdict on commands, which ->rule can describe further. */
bool path_is_verdict(enum dsm_path_reason reason);
/** Change the state and stop the timers that do not apply to the new one. */
void path_enter(struct dsm_path *path, enum dsm_path_state state, enum dsm_path_reason reason);
/** Enter USABLE, STANDBY or MARGINAL, and start periodic checks. */
void path_enter_service(struct dsm_path *path, enum dsm_path_state state,
			enum dsm_path_reason reason, uint64_t now_ms);
/** Enter MARGINAL for marginal_hold_ms. */
void path_set_marginal(struct dsm_path *path, enum dsm_path_reason reason, uint64_t now_ms);
/** Enter FAILED and schedule the next check. */
void path_fail(struct dsm_path *path, enum dsm_path_reason reason, uint64_t now_ms);
/**
 * Enter FAILED because of the I/O result in @event, and schedule the next check. The path then
 * needs a transfer test, unless it was in standby or its LUN is gone.
 */
void path_fail_under_io(struct dsm_path *path, enum dsm_path_reason reason,
			const struct dsm_path_event *event);
/** Keep the path out of service, unless it is the last one and is due for a retry with I/O. */
uint32_t path_on_failed_test(struct dsm_path *path, const struct dsm_path_event *event);
/**
 * Fails the path after a check. A path that has already failed keeps its reason. Returns
 * DSM_PATH_DO_LOG if the target's response explains that reason for the first time.
 */
uint32_t path_fail_check(struct dsm_path *path, enum dsm_path_reason reason,
			 const struct dsm_path_event *event);
/** Set the state of a verified, responding path from the ALUA state of its port group. */
void path_apply_alua_state(struct dsm_path *path, uint64_t now_ms);
/** Another controller owns the LUN: put the path in STANDBY until a read succeeds. */
void path_set_not_owner(struct dsm_path *path, uint64_t now_ms);
/** Schedule the next check whether a standby path has taken over; sooner if no other is usable. */
void path_poll_ownership(struct dsm_path *path, const struct dsm_path_event *event);
/** Whether the path's current state is determined by its port group. */
bool path_follows_group(const struct dsm_path *path);
/** Whether the I/O result in @event fails the path, and not just the command. */
bool path_io_result_fails(const struct dsm_path_event *event);
