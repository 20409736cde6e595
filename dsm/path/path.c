/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The path state machine. One function per event changes the state. dsm_path_handle() then derives
 * the changes to the published table (add, update, remove) and decides whether to log.
 */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "base/array.h"

#include "internal.h"

#define PROBE_INTERVAL_MS 1000 /* minimum interval between background probes */

const struct dsm_path_config dsm_path_defaults = {
	.verify_period_ms = 5000,
	.retry_first_ms = 250,
	.retry_max_ms = 5000,
	.transition_poll_ms = 2000,
	.marginal_window_ms = 60000,
	.marginal_hold_ms = 60000,
	.marginal_errors = 50,
	.marginal_failures = 5,
	.verify = true,
	.marginal = true,
};

void dsm_path_init(struct dsm_path *path, const struct dsm_path_config *config)
{
	memset(path, 0, sizeof(*path));
	path->config = config;
	path->state = DSM_PATH_DOWN;
	path->reason = DSM_PATH_REASON_NEW;
	path->logged_state = path->state;
	path->logged_reason = path->reason;
	path->retry_ms = config->retry_first_ms;
}

bool dsm_path_in_service(const struct dsm_path *path)
{
	return path->state == DSM_PATH_USABLE || path->state == DSM_PATH_STANDBY ||
	       (path->state == DSM_PATH_MARGINAL && path->last_resort);
}

static bool commands_have_failed(const struct dsm_path *path)
{
	return path_is_verdict(path->reason) || path->reason == DSM_PATH_REASON_PROBE_FAILED;
}

bool dsm_path_has_failed(const struct dsm_path *path)
{
	return path->state == DSM_PATH_FAILED || path->state == DSM_PATH_VERIFYING ||
	       (path->state == DSM_PATH_PROBING && commands_have_failed(path));
}

bool dsm_path_probe_pending(const struct dsm_path *path)
{
	return path->probe_outstanding || (path->timers & PATH_TIMER_PROBE);
}

static uint32_t request_probe(struct dsm_path *path, uint64_t now_ms)
{
	path_timer_clear(path, PATH_TIMER_PROBE);
	path->probe_again = path->probe_outstanding;
	if (path->probe_outstanding)
		return 0;
	path->probe_outstanding = true;
	path->probed_ms = now_ms;
	return DSM_PATH_DO_PROBE;
}

/* Probe in the background while I/O continues, rate-limited to avoid a storm of probes. */
static uint32_t request_background_probe(struct dsm_path *path, uint64_t now_ms)
{
	if (!path->probe_outstanding && now_ms - path->probed_ms < PROBE_INTERVAL_MS) {
		path_timer_set(path, PATH_TIMER_PROBE, path->probed_ms + PROBE_INTERVAL_MS);
		return 0;
	}
	return request_probe(path, now_ms);
}

static uint32_t request_check(struct dsm_path *path)
{
	if (path->check_outstanding)
		return 0;
	path->check_outstanding = true;
	return DSM_PATH_DO_CHECK;
}

static uint32_t remove_path(struct dsm_path *path, enum dsm_path_reason reason)
{
	path_enter(path, DSM_PATH_REMOVED, reason);
	path->timers = 0;
	return DSM_PATH_DO_END;
}

static uint32_t on_nexus_up(struct dsm_path *path, const struct dsm_path_event *event)
{
	path->nexus_up = true;
	path->nexus = event->nexus;
	path->verified = false;
	path->probe_outstanding = false;
	path->check_outstanding = false;
	/* The last path is retried after each login. The manager tests the new connection. */
	if (event->other_usable == 0)
		path->needs_test = false;
	path->retry_ms = path->config->retry_first_ms;
	/*
	 * Probe an admin-failed path too: it may have unacknowledged writes that only it can drain.
	 */
	if (!path->admin_failed)
		path_enter(path, DSM_PATH_PROBING, path->verdict ?: DSM_PATH_REASON_CONNECTED);
	path->verdict = DSM_PATH_REASON_NONE;
	return request_probe(path, event->now_ms);
}

static uint32_t on_nexus_down(struct dsm_path *path, uint64_t now_ms)
{
	if (dsm_path_in_service(path))
		path_flap_record(path, now_ms);
	else if (commands_have_failed(path)) /* a login does not show that they work again */
		path->verdict = path->reason;
	path->nexus_up = false;
	path->verified = false;
	path->probe_outstanding = false;
	path->check_outstanding = false;
	path_timer_clear(path, PATH_TIMER_PROBE);
	if (!path->admin_failed)
		path_enter(path, DSM_PATH_DOWN, DSM_PATH_REASON_NEXUS_LOST);
	return 0;
}

/* Store the probe result. Preserve the known size if a standby port did not report one. */
static void store_probe_result(struct dsm_path *path, const struct dsm_lun *lun)
{
	const struct dsm_geometry known = path->lun.geometry;

	path->lun = *lun;
	if (path->has_lun && !lun->geometry.capacity_blocks)
		path->lun.geometry = known;
	path->has_lun = true;
	path->verified = true;
}

static uint32_t on_probe_done(struct dsm_path *path, const struct dsm_path_event *event)
{
	const bool was_verified = path->verified;
	uint32_t changes = 0, todo = 0;

	path->probe_outstanding = false;
	if (path->probe_again)
		return request_probe(path, event->now_ms);
	if (path->has_lun)
		changes = dsm_lun_compare(&path->lun, event->lun);
	if (changes & DSM_LUN_IDENTITY)
		return remove_path(path, DSM_PATH_REASON_IDENTITY_CHANGED);
	if (changes & DSM_LUN_BLOCK_SIZE)
		return remove_path(path, DSM_PATH_REASON_BLOCK_SIZE_CHANGED);
	store_probe_result(path, event->lun);
	path->retry_ms = path->config->retry_first_ms;
	if (!path->admin_failed)
		path_apply_alua_state(path, event->now_ms);
	/* The probe can have consumed the unit attention, or be older than the last RTPG. */
	if (was_verified && path->lun.port.alua && (changes & DSM_LUN_PORT))
		todo |= DSM_PATH_DO_PG_REFRESH;
	if (changes & DSM_LUN_CAPACITY)
		todo |= DSM_PATH_DO_RESIZE;
	return todo | (changes ? DSM_PATH_DO_UPDATE : 0) |
	       (path->not_owner ? request_check(path) : 0);
}

static uint32_t on_probe_failed(struct dsm_path *path, const struct dsm_path_event *event)
{
	const bool gone = event->error == ENODEV;

	path->probe_outstanding = false;
	path->probe_again = false;
	path->verified = false;
	path->error = event->error;
	if (path->admin_failed)
		return 0;
	path_fail(path, gone ? DSM_PATH_REASON_LUN_GONE : DSM_PATH_REASON_PROBE_FAILED,
		  event->now_ms);
	path->error = event->error;
	return gone && path->logged_reason != path->reason ? DSM_PATH_DO_SCAN : 0;
}

/* Apply a port group state from sense data. With ALUA, use RTPG instead, which is more reliable. */
static uint32_t on_group_sense(struct dsm_path *path, uint32_t events, uint64_t now_ms)
{
	if (path->has_lun && path->lun.port.alua)
		return events & DSM_EVENT_PG_REFRESH ? DSM_PATH_DO_PG_REFRESH : 0;
	if (!(events & (DSM_EVENT_STANDBY | DSM_EVENT_UNAVAILABLE)) || !path->verified)
		return 0;
	path->lun.port.state = events & DSM_EVENT_STANDBY ? DSM_ALUA_STANDBY : DSM_ALUA_UNAVAILABLE;
	if (path->state != DSM_PATH_PROBING && !path->admin_failed)
		path_apply_alua_state(path, now_ms);
	return 0;
}

static uint32_t stop_io_and_probe(struct dsm_path *path, uint64_t now_ms)
{
	path->verified = false;
	if (!path->admin_failed)
		path_enter(path, DSM_PATH_PROBING, DSM_PATH_REASON_IDENTITY_CHECK);
	return request_probe(path, now_ms);
}

static uint32_t on_flags(struct dsm_path *path, uint32_t events, uint64_t now_ms)
{
	uint32_t todo = on_group_sense(path, events, now_ms);

	if (events & DSM_EVENT_LUNS)
		todo |= DSM_PATH_DO_SCAN;
	if (events & DSM_EVENT_IDENT_FIRST)
		todo |= stop_io_and_probe(path, now_ms);
	else if (events & (DSM_EVENT_IDENT | DSM_EVENT_CAPACITY | DSM_EVENT_READ_ONLY))
		todo |= request_background_probe(path, now_ms);
	return todo;
}

static uint32_t on_io_result(struct dsm_path *path, const struct dsm_path_event *event)
{
	const struct dsm_rule *rule = event->rule;

	if (rule->events & DSM_EVENT_NOT_OWNER) {
		path_set_not_owner(path, event->now_ms);
	} else if (path_io_result_fails(event) && dsm_path_in_service(path)) {
		const bool gone = rule->action == DSM_ACTION_LUN_GONE;

		path_fail_under_io(path,
				   gone ? DSM_PATH_REASON_LUN_GONE : DSM_PATH_REASON_IO_FAILED,
				   event);
	}
	if ((rule->events & DSM_EVENT_PATH_ERROR) && path_flap_error(path, event->now_ms) &&
	    path->state == DSM_PATH_USABLE)
		path_set_marginal(path, DSM_PATH_REASON_ERROR_RATE, event->now_ms);
	return on_flags(path, rule->events, event->now_ms);
}

static uint32_t on_good_check(struct dsm_path *path, uint64_t now_ms)
{
	if (path->needs_test) {
		if (path->state == DSM_PATH_FAILED) /* the check began before the failure */
			return 0;
		path->needs_test = false;
		path_enter(path, DSM_PATH_VERIFYING, path->reason);
	}
	path->not_owner = false;
	if (!path->lun.port.alua)
		path->lun.port.state = DSM_ALUA_OPTIMIZED;
	path_apply_alua_state(path, now_ms);
	/* The port may be active now. Any command can have consumed the unit attention for that. */
	return path->state == DSM_PATH_STANDBY ? DSM_PATH_DO_PG_REFRESH : 0;
}

/* The LUN responds, but the port group accepts no I/O. With ALUA, RTPG determines the state. */
static uint32_t on_group_check(struct dsm_path *path, const struct dsm_rule *rule, uint64_t now_ms)
{
	if (path->lun.port.alua && path->state != DSM_PATH_VERIFYING)
		return DSM_PATH_DO_PG_REFRESH;
	path->lun.port.state = rule->events & DSM_EVENT_STANDBY       ? DSM_ALUA_STANDBY
			       : rule->events & DSM_EVENT_UNAVAILABLE ? DSM_ALUA_UNAVAILABLE
								      : DSM_ALUA_TRANSITIONING;
	path_apply_alua_state(path, now_ms);
	return path->lun.port.alua ? DSM_PATH_DO_PG_REFRESH : 0;
}

static uint32_t on_check_result(struct dsm_path *path, const struct dsm_path_event *event)
{
	const struct dsm_rule *rule = event->rule;
	uint32_t todo;

	path->check_outstanding = false;
	if (path->admin_failed || !path->verified)
		return 0;
	if (event->other_lun)
		return stop_io_and_probe(path, event->now_ms);
	if (!rule || rule->action == DSM_ACTION_OK)
		return on_good_check(path, event->now_ms);
	if ((rule->events & DSM_EVENT_NOT_OWNER) ||
	    (path->not_owner && (rule->events & DSM_EVENT_ATTENTION))) {
		path_set_not_owner(path, event->now_ms);
		return on_flags(path, rule->events, event->now_ms);
	}
	if (event->test_failed && rule->action != DSM_ACTION_PG_REFRESH &&
	    rule->action != DSM_ACTION_LUN_GONE) {
		todo = path_on_failed_test(path, event);
		return todo | on_flags(path, rule->events, event->now_ms);
	}
	if ((rule->events & DSM_EVENT_ATTENTION) &&
	    !path->needs_test) /* reported only once; the LUN is reachable */
		return on_good_check(path, event->now_ms) |
		       on_flags(path, rule->events, event->now_ms);
	if (rule->action == DSM_ACTION_PG_REFRESH)
		return on_group_check(path, rule, event->now_ms);
	if (rule->action == DSM_ACTION_BUSY) { /* the LUN exists, but may not be ready */
		if (path->state == DSM_PATH_VERIFYING) {
			path_enter(path, DSM_PATH_FAILED, path->reason);
			path_timer_retry(path, event->now_ms);
		}
		return 0;
	}
	todo = path_fail_check(path,
			       rule->action == DSM_ACTION_LUN_GONE ? DSM_PATH_REASON_LUN_GONE
								   : DSM_PATH_REASON_CHECK_FAILED,
			       event);
	return todo | on_flags(path, rule->events, event->now_ms);
}

static uint32_t on_alua(struct dsm_path *path, const struct dsm_path_event *event)
{
	const struct dsm_port before = path->lun.port;
	const struct dsm_port *after = event->port;
	const bool changed = before.state != after->state || before.preferred != after->preferred ||
			     before.group_id != after->group_id;

	if (!path->has_lun)
		return 0;
	path->lun.port = *after;
	if (!path->verified || !path_follows_group(path))
		return 0;
	/* The port did not report the size while in standby. Probe before it handles I/O. */
	if (!path->lun.geometry.capacity_blocks && dsm_alua_state_active(after->state))
		return stop_io_and_probe(path, event->now_ms);
	path_apply_alua_state(path, event->now_ms);
	return changed ? DSM_PATH_DO_UPDATE : 0;
}

static uint32_t on_hint(struct dsm_path *path, const struct dsm_path_event *event)
{
	if (!path->nexus_up || path->admin_failed)
		return 0;
	return request_background_probe(path, event->now_ms);
}

static uint32_t on_stuck(struct dsm_path *path, const struct dsm_path_event *event)
{
	if (dsm_path_in_service(path))
		path_fail_under_io(path, DSM_PATH_REASON_STUCK, event);
	return 0;
}

static uint32_t on_disk_deleted(struct dsm_path *path, uint64_t now_ms)
{
	path->verified = false;
	if (path->nexus_up && !path->admin_failed)
		path_fail(path, DSM_PATH_REASON_DISK_DELETED, now_ms);
	return 0;
}

static uint32_t on_other_paths_changed(struct dsm_path *path, const struct dsm_path_event *event)
{
	const uint64_t soon_ms = event->now_ms + path->config->transition_poll_ms;

	if (event->other_usable > 0)
		return 0;
	/* A stuck path may only be slow. It was failed in favour of a path that is now gone. */
	if (path->reason == DSM_PATH_REASON_STUCK && path->verified && dsm_path_has_failed(path)) {
		path_set_marginal(path, DSM_PATH_REASON_STUCK, event->now_ms);
		return request_check(path);
	}
	/* The owning controller may have failed. Check whether this one owns the LUN now. */
	if (path->not_owner && path->state == DSM_PATH_STANDBY && path->verify_at_ms > soon_ms)
		return request_check(path);
	return 0;
}

static uint32_t on_admin_fail(struct dsm_path *path)
{
	path->admin_failed = true;
	path_enter(path, DSM_PATH_ADMIN_FAILED, DSM_PATH_REASON_ADMIN);
	path_timer_clear(path, PATH_TIMER_PROBE);
	return 0;
}

static uint32_t on_admin_reinstate(struct dsm_path *path, uint64_t now_ms)
{
	path_flap_reset(path);
	path->needs_test = false;
	path->admin_failed = false;
	if (path->state == DSM_PATH_MARGINAL) {
		path_enter_service(path, DSM_PATH_USABLE, DSM_PATH_REASON_NONE, now_ms);
		return 0;
	}
	if (path->state != DSM_PATH_ADMIN_FAILED && path->state != DSM_PATH_FAILED)
		return 0;
	if (!path->nexus_up) {
		path_enter(path, DSM_PATH_DOWN, DSM_PATH_REASON_NEXUS_LOST);
		return 0;
	}
	path->verified = false;
	path_enter(path, DSM_PATH_PROBING, DSM_PATH_REASON_ADMIN);
	return request_probe(path, now_ms);
}

/* Retry a failed path with RTPG, a full probe or a short check. */
static uint32_t retry(struct dsm_path *path, uint64_t now_ms)
{
	const enum dsm_path_reason reason = path->reason;

	if (path->verified && path->lun.port.alua && path_follows_group(path)) {
		if (reason == DSM_PATH_REASON_GROUP_TRANSITION)
			path_timer_set(path, PATH_TIMER_RETRY,
				       now_ms + path->config->transition_poll_ms);
		else
			path_timer_retry(path, now_ms);
		return DSM_PATH_DO_PG_REFRESH;
	}
	if (!path->verified) {
		path_enter(path, DSM_PATH_PROBING, reason);
		return request_probe(path, now_ms);
	}
	path_enter(path, DSM_PATH_VERIFYING, reason);
	return 0;
}

static uint32_t on_tick(struct dsm_path *path, uint64_t now_ms)
{
	const unsigned int due = path_timer_pop_due(path, now_ms);
	uint32_t todo = 0;

	if ((due & PATH_TIMER_RELEASE) && path->needs_test) {
		path_set_marginal(path, path->reason, now_ms);
		todo |= request_check(path);
	} else if (due & PATH_TIMER_RELEASE) {
		path_flap_reset(path);
		path_enter_service(path, DSM_PATH_USABLE, DSM_PATH_REASON_NONE, now_ms);
	}
	if (due & PATH_TIMER_VERIFY) {
		/* A delay within the slack must not lengthen the period. */
		const uint64_t late_ms = MIN_OF(now_ms - path->verify_at_ms,
						(uint64_t)path->slack_ms);

		if (path->config->verify)
			path_timer_set(path, PATH_TIMER_VERIFY,
				       now_ms - late_ms + path->config->verify_period_ms);
		todo |= request_check(path);
	}
	if (due & PATH_TIMER_RETRY)
		todo |= retry(path, now_ms);
	if ((due & PATH_TIMER_PROBE) && path->nexus_up)
		todo |= request_probe(path, now_ms);
	return todo;
}

/* Results from an older nexus, and results that were not requested, are ignored. */
static bool is_stale(const struct dsm_path *path, const struct dsm_path_event *event)
{
	switch (event->kind) {
	case DSM_PATH_PROBE_DONE:
	case DSM_PATH_PROBE_FAILED:
		return !path->nexus_up || event->nexus != path->nexus || !path->probe_outstanding;
	case DSM_PATH_CHECK_RESULT:
		return !path->nexus_up || event->nexus != path->nexus || !path->check_outstanding;
	case DSM_PATH_IO_RESULT:
		return !path->nexus_up || event->nexus != path->nexus || !event->rule;
	case DSM_PATH_NEXUS_DOWN:
		return !path->nexus_up;
	case DSM_PATH_NEXUS_UP:
	case DSM_PATH_STUCK:
	case DSM_PATH_DISK_DELETED:
	case DSM_PATH_ALUA:
	case DSM_PATH_IDENTITY_HINT:
	case DSM_PATH_CHECK_NOW:
	case DSM_PATH_ADMIN_FAIL:
	case DSM_PATH_ADMIN_REINSTATE:
	case DSM_PATH_OTHER_PATHS_CHANGED:
	case DSM_PATH_TICK:
	case DSM_PATH_REMOVE:
		break;
	}
	return false;
}

static uint32_t on_event(struct dsm_path *path, const struct dsm_path_event *event)
{
	switch (event->kind) {
	case DSM_PATH_NEXUS_UP:
		if (dsm_path_in_service(path))
			path_flap_record(path, event->now_ms);
		return on_nexus_up(path, event);
	case DSM_PATH_NEXUS_DOWN:
		return on_nexus_down(path, event->now_ms);
	case DSM_PATH_PROBE_DONE:
		return on_probe_done(path, event);
	case DSM_PATH_PROBE_FAILED:
		return on_probe_failed(path, event);
	case DSM_PATH_CHECK_RESULT:
		return on_check_result(path, event);
	case DSM_PATH_IO_RESULT:
		return on_io_result(path, event);
	case DSM_PATH_STUCK:
		return on_stuck(path, event);
	case DSM_PATH_DISK_DELETED:
		return on_disk_deleted(path, event->now_ms);
	case DSM_PATH_ALUA:
		return on_alua(path, event);
	case DSM_PATH_IDENTITY_HINT:
		return on_hint(path, event);
	case DSM_PATH_CHECK_NOW:
		return dsm_path_in_service(path) ? request_check(path) : 0;
	case DSM_PATH_ADMIN_FAIL:
		return on_admin_fail(path);
	case DSM_PATH_ADMIN_REINSTATE:
		return on_admin_reinstate(path, event->now_ms);
	case DSM_PATH_TICK:
		return on_tick(path, event->now_ms);
	case DSM_PATH_REMOVE:
		return remove_path(path, DSM_PATH_REASON_SESSION_REMOVED);
	case DSM_PATH_OTHER_PATHS_CHANGED:
		return on_other_paths_changed(path, event);
	}
	return 0;
}

/* Probing or checking again for the same failure is not logged. */
static bool should_log(const struct dsm_path *path)
{
	if (path->state == DSM_PATH_VERIFYING)
		return false;
	if (path->state == DSM_PATH_PROBING && path->reason == path->logged_reason)
		return false;
	return path->state != path->logged_state || path->reason != path->logged_reason;
}

uint32_t dsm_path_handle(struct dsm_path *path, const struct dsm_path_event *event)
{
	const bool served = dsm_path_in_service(path);
	const enum dsm_path_state state = path->state;
	uint32_t todo;

	if (path->state == DSM_PATH_REMOVED || is_stale(path, event))
		return 0;
	todo = on_event(path, event);
	if (path->state == DSM_PATH_VERIFYING)
		todo |= request_check(path);
	path->last_resort = path->state == DSM_PATH_MARGINAL && event->other_usable == 0;
	path_poll_ownership(path, event);
	path_timer_arm(path);
	if (served && !dsm_path_in_service(path))
		todo |= DSM_PATH_DO_WITHDRAW;
	else if (!served && dsm_path_in_service(path))
		todo |= DSM_PATH_DO_ADMIT;
	else if (served && state != path->state)
		todo |= DSM_PATH_DO_UPDATE;
	if (!dsm_path_in_service(path) || (todo & DSM_PATH_DO_ADMIT))
		todo &= ~(uint32_t)DSM_PATH_DO_UPDATE;
	if (should_log(path)) {
		path->logged_state = path->state;
		path->logged_reason = path->reason;
		todo |= DSM_PATH_DO_LOG;
	}
	return todo;
}
