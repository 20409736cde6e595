/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Path state transitions, and the timers that they start and stop. */
#include "base/array.h"

#include "internal.h"

bool path_is_verdict(enum dsm_path_reason reason)
{
	return reason == DSM_PATH_REASON_IO_FAILED || reason == DSM_PATH_REASON_STUCK ||
	       reason == DSM_PATH_REASON_CHECK_FAILED || reason == DSM_PATH_REASON_TEST_FAILED;
}

void path_enter(struct dsm_path *path, enum dsm_path_state state, enum dsm_path_reason reason)
{
	path->state = state;
	path->reason = reason;
	if (reason != DSM_PATH_REASON_PROBE_FAILED && reason != DSM_PATH_REASON_LUN_GONE)
		path->error = 0;
	if (!path_is_verdict(reason))
		path->rule = NULL;
	if (state != DSM_PATH_USABLE && state != DSM_PATH_STANDBY && state != DSM_PATH_MARGINAL)
		path_timer_clear(path, PATH_TIMER_VERIFY);
	if (state != DSM_PATH_FAILED)
		path_timer_clear(path, PATH_TIMER_RETRY);
	if (state != DSM_PATH_MARGINAL)
		path_timer_clear(path, PATH_TIMER_RELEASE);
}

void path_enter_service(struct dsm_path *path, enum dsm_path_state state,
			enum dsm_path_reason reason, uint64_t now_ms)
{
	path_enter(path, state, reason);
	path->retry_ms = path->config->retry_first_ms;
	/* Standby explains the last failure, so it does not count. A test read would be refused. */
	if (state == DSM_PATH_STANDBY && path->needs_test) {
		path->needs_test = false;
		path->failure_count -= path->failure_count > 0;
	}
	if (path->config->verify && !(path->timers & PATH_TIMER_VERIFY))
		path_timer_set(path, PATH_TIMER_VERIFY, now_ms + path->config->verify_period_ms);
}

void path_set_marginal(struct dsm_path *path, enum dsm_path_reason reason, uint64_t now_ms)
{
	path_enter_service(path, DSM_PATH_MARGINAL, reason, now_ms);
	path_timer_set(path, PATH_TIMER_RELEASE, now_ms + path->config->marginal_hold_ms);
}

void path_fail(struct dsm_path *path, enum dsm_path_reason reason, uint64_t now_ms)
{
	/* A standby port is right to reject I/O. */
	const bool expected = path->state == DSM_PATH_STANDBY &&
			      reason == DSM_PATH_REASON_IO_FAILED;

	if (dsm_path_in_service(path) && !expected)
		path_flap_record(path, now_ms);
	path_enter(path, DSM_PATH_FAILED, reason);
	path_timer_retry(path, now_ms);
}

void path_fail_under_io(struct dsm_path *path, enum dsm_path_reason reason,
			const struct dsm_path_event *event)
{
	const struct dsm_path_config *config = path->config;

	/* The test does not detect every fault, so a path that keeps failing returns later each time. */
	if (event->other_usable > 0)
		path->retry_ms = MIN_OF(config->retry_first_ms
						<< path_flap_count(path, event->now_ms),
					config->retry_max_ms);
	path->needs_test = reason != DSM_PATH_REASON_LUN_GONE && path->state != DSM_PATH_STANDBY;
	path_fail(path, reason, event->now_ms);
	path->rule = event->rule;
}

uint32_t path_fail_check(struct dsm_path *path, enum dsm_path_reason reason,
			 const struct dsm_path_event *event)
{
	const bool had_response = path->rule && path->rule->transport == DSM_TRANSPORT_DELIVERED;
	const bool has_response = event->rule->transport == DSM_TRANSPORT_DELIVERED;
	const bool stays = dsm_path_has_failed(path) && path_is_verdict(path->reason) &&
			   path_is_verdict(reason);

	path_fail(path, stays ? path->reason : reason, event->now_ms);
	if (!stays || has_response || event->rule->transport == DSM_TRANSPORT_TIMEOUT)
		path->rule = event->rule;
	return stays && has_response && !had_response ? DSM_PATH_DO_LOG : 0;
}

/* The test can fail while other I/O works: LIO reports an unreadable block as NOT READY. */
uint32_t path_on_failed_test(struct dsm_path *path, const struct dsm_path_event *event)
{
	const bool due = path->failure_count == 0 ||
			 event->now_ms - path->failures_ms[path->failure_count - 1] >=
				 DSM_FAILOVER_MS;

	if (event->other_usable > 0 || !due)
		return path_fail_check(path, DSM_PATH_REASON_TEST_FAILED, event);
	path_set_marginal(path, DSM_PATH_REASON_TEST_FAILED, event->now_ms);
	/* Without I/O, only another test shows that the path has recovered. */
	path_timer_set(path, PATH_TIMER_VERIFY, event->now_ms + path->config->retry_max_ms);
	path->rule = event->rule;
	return 0;
}

static void enable_path(struct dsm_path *path, uint64_t now_ms)
{
	if (path->state == DSM_PATH_USABLE || path->state == DSM_PATH_MARGINAL)
		return;
	if (path->needs_test)
		path_enter(path, DSM_PATH_VERIFYING,
			   path_is_verdict(path->reason) ? path->reason
							 : DSM_PATH_REASON_IO_FAILED);
	else if (path_flap_exceeded(path, now_ms))
		path_set_marginal(path, DSM_PATH_REASON_FLAPPING, now_ms);
	else
		path_enter_service(path, DSM_PATH_USABLE, DSM_PATH_REASON_NONE, now_ms);
}

void path_apply_alua_state(struct dsm_path *path, uint64_t now_ms)
{
	if (path->not_owner) {
		path_enter_service(path, DSM_PATH_STANDBY, DSM_PATH_REASON_NOT_OWNER, now_ms);
		return;
	}
	switch (path->lun.port.state) {
	case DSM_ALUA_OPTIMIZED:
	case DSM_ALUA_NON_OPTIMIZED:
	case DSM_ALUA_LBA_DEPENDENT:
		enable_path(path, now_ms);
		break;
	case DSM_ALUA_STANDBY:
		path_enter_service(path, DSM_PATH_STANDBY, DSM_PATH_REASON_GROUP_STANDBY, now_ms);
		break;
	case DSM_ALUA_UNAVAILABLE:
	case DSM_ALUA_OFFLINE:
		path_enter(path, DSM_PATH_FAILED, DSM_PATH_REASON_GROUP_UNAVAILABLE);
		path_timer_retry(path, now_ms);
		break;
	case DSM_ALUA_TRANSITIONING:
		path_enter(path, DSM_PATH_FAILED, DSM_PATH_REASON_GROUP_TRANSITION);
		path_timer_set(path, PATH_TIMER_RETRY, now_ms + path->config->transition_poll_ms);
		break;
	}
}

bool path_follows_group(const struct dsm_path *path)
{
	switch (path->state) {
	case DSM_PATH_USABLE:
	case DSM_PATH_STANDBY:
	case DSM_PATH_MARGINAL:
		return true;
	case DSM_PATH_FAILED:
		return path->reason == DSM_PATH_REASON_GROUP_UNAVAILABLE ||
		       path->reason == DSM_PATH_REASON_GROUP_TRANSITION ||
		       path->reason == DSM_PATH_REASON_GROUP_STANDBY;
	case DSM_PATH_DOWN:
	case DSM_PATH_PROBING:
	case DSM_PATH_VERIFYING:
	case DSM_PATH_ADMIN_FAILED:
	case DSM_PATH_REMOVED:
		break;
	}
	return false;
}

void path_set_not_owner(struct dsm_path *path, uint64_t now_ms)
{
	path->not_owner = true;
	if (dsm_path_in_service(path) || path->state == DSM_PATH_VERIFYING)
		path_apply_alua_state(path, now_ms);
}

void path_poll_ownership(struct dsm_path *path, const struct dsm_path_event *event)
{
	const struct dsm_path_config *config = path->config;
	const uint64_t at_ms = event->now_ms + (event->other_usable == 0
							? config->transition_poll_ms
						: config->verify ? config->verify_period_ms
								 : config->retry_max_ms);

	if (path->state != DSM_PATH_STANDBY || path->check_outstanding ||
	    (!path->not_owner && event->other_usable > 0))
		return;
	if (!(path->timers & PATH_TIMER_VERIFY) || path->verify_at_ms > at_ms)
		path_timer_set(path, PATH_TIMER_VERIFY, at_ms);
}

/* NEXUS_DOWN reports a lost nexus for all its paths together, so these results are ignored. */
static bool is_about_nexus(const struct dsm_rule *rule)
{
	switch ((enum dsm_transport)rule->transport) {
	case DSM_TRANSPORT_NO_CONNECTION:
	case DSM_TRANSPORT_BLOCKED:
	case DSM_TRANSPORT_LOGIN_REFUSED:
	case DSM_TRANSPORT_TARGET_MOVED:
	case DSM_TRANSPORT_LOST:
	case DSM_TRANSPORT_LOGOUT:
		return true;
	case DSM_TRANSPORT_DELIVERED:
	case DSM_TRANSPORT_TIMEOUT:
	case DSM_TRANSPORT_REJECTED:
	case DSM_TRANSPORT_MARGINAL:
	case DSM_TRANSPORT_PATH_FAILED:
	case DSM_TRANSPORT_CORRUPT:
	case DSM_TRANSPORT_NO_MEMORY:
		break;
	}
	return false;
}

bool path_io_result_fails(const struct dsm_path_event *event)
{
	if (is_about_nexus(event->rule))
		return false;
	return event->path_failed || event->rule->action == DSM_ACTION_FAIL_PATH ||
	       event->rule->action == DSM_ACTION_LUN_GONE ||
	       event->rule->action == DSM_ACTION_START_UNIT;
}
