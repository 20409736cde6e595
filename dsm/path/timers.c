/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Path timers, and the failure history that detects flapping. */
#include <string.h>

#include "base/array.h"

#include "internal.h"

#define VERIFY_SLACK 32 /* the slack is 1/32 of the period: about 1 s for 30 s */

static uint64_t *timer_expiry(struct dsm_path *path, enum path_timer timer)
{
	switch (timer) {
	case PATH_TIMER_VERIFY:
		return &path->verify_at_ms;
	case PATH_TIMER_RETRY:
		return &path->retry_at_ms;
	case PATH_TIMER_RELEASE:
		return &path->release_at_ms;
	case PATH_TIMER_PROBE:
		break;
	}
	return &path->probe_at_ms;
}

void path_timer_set(struct dsm_path *path, enum path_timer timer, uint64_t at_ms)
{
	*timer_expiry(path, timer) = at_ms;
	path->timers |= timer;
}

void path_timer_clear(struct dsm_path *path, unsigned int timers)
{
	path->timers &= (uint8_t)~timers;
}

unsigned int path_timer_pop_due(struct dsm_path *path, uint64_t now_ms)
{
	unsigned int due = 0;

	for (unsigned int timer = PATH_TIMER_VERIFY; timer <= PATH_TIMER_PROBE; timer <<= 1) {
		if ((path->timers & timer) && *timer_expiry(path, (enum path_timer)timer) <= now_ms)
			due |= timer;
	}
	path_timer_clear(path, due);
	return due;
}

void path_timer_arm(struct dsm_path *path)
{
	path->has_wake = path->timers != 0;
	path->wake_ms = UINT64_MAX;
	for (unsigned int timer = PATH_TIMER_VERIFY; timer <= PATH_TIMER_PROBE; timer <<= 1) {
		if (path->timers & timer)
			path->wake_ms = MIN_OF(path->wake_ms,
					       *timer_expiry(path, (enum path_timer)timer));
	}
	/* I/O may be waiting for a check that shows a recovery. */
	path->slack_ms = path->timers == PATH_TIMER_VERIFY && !path->not_owner && !path->needs_test
				 ? path->config->verify_period_ms / VERIFY_SLACK
				 : 0;
}

void path_timer_retry(struct dsm_path *path, uint64_t now_ms)
{
	path_timer_set(path, PATH_TIMER_RETRY, now_ms + path->retry_ms);
	path->retry_ms = MIN_OF(path->retry_ms * 2, path->config->retry_max_ms);
}

static void set_no_later(struct dsm_path *path, enum path_timer timer, uint64_t at_ms)
{
	if (!(path->timers & timer) || *timer_expiry(path, timer) > at_ms)
		path_timer_set(path, timer, at_ms);
}

void dsm_path_retime(struct dsm_path *path, uint64_t now_ms)
{
	const struct dsm_path_config *config = path->config;
	const bool works = dsm_path_in_service(path) || path->state == DSM_PATH_MARGINAL;

	path->retry_ms = MIN_OF(path->retry_ms, config->retry_max_ms);
	if (path->timers & PATH_TIMER_RETRY)
		set_no_later(path, PATH_TIMER_RETRY, now_ms + config->retry_max_ms);
	if (works && config->verify)
		set_no_later(path, PATH_TIMER_VERIFY, now_ms + config->verify_period_ms);
	else if (!path->not_owner) /* such a path needs a check to recover */
		path_timer_clear(path, PATH_TIMER_VERIFY);
	path_timer_arm(path);
}

bool dsm_path_schedule_read(struct dsm_path *path, uint64_t now_ms)
{
	const struct dsm_path_config *config = path->config;

	if (!dsm_path_in_service(path))
		return true;
	if (!config->verify || now_ms < path->read_at_ms)
		return false;
	/* Slightly less than a period, so that every periodic check qualifies. */
	path->read_at_ms = now_ms + config->verify_period_ms - config->verify_period_ms / 8;
	return true;
}

void path_flap_record(struct dsm_path *path, uint64_t now_ms)
{
	if (path->failure_count == DSM_PATH_FAILURES_MAX) {
		memmove(path->failures_ms, path->failures_ms + 1,
			sizeof(path->failures_ms) - sizeof(path->failures_ms[0]));
		path->failure_count--;
	}
	path->failures_ms[path->failure_count++] = now_ms;
}

unsigned int path_flap_count(const struct dsm_path *path, uint64_t now_ms)
{
	unsigned int recent = 0;

	for (size_t i = 0; i < path->failure_count; i++) {
		if (now_ms - path->failures_ms[i] < path->config->marginal_window_ms)
			recent++;
	}
	return recent;
}

bool path_flap_exceeded(const struct dsm_path *path, uint64_t now_ms)
{
	return path->config->marginal &&
	       path_flap_count(path, now_ms) >= path->config->marginal_failures;
}

bool path_flap_error(struct dsm_path *path, uint64_t now_ms)
{
	if (path->errors == 0 ||
	    now_ms - path->errors_since_ms >= path->config->marginal_window_ms) {
		path->errors = 0;
		path->errors_since_ms = now_ms;
	}
	path->errors++;
	return path->config->marginal && path->errors >= path->config->marginal_errors;
}

void path_flap_reset(struct dsm_path *path)
{
	path->failure_count = 0;
	path->errors = 0;
}
