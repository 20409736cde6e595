/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * One-shot event loop timers on the monotonic clock. A timer is created once and can be set
 * repeatedly.
 */
#pragma once

#include <errno.h>
#include <stdint.h>
#include <systemd/sd-event.h>
#include <time.h>

#include "base/fault.h"

#include "shortage.h"

/** Returns the event loop's cached time, which is read once per wake-up. */
static inline uint64_t loop_now_us(struct sd_event *event)
{
	uint64_t now_us = 0;

	sd_event_now(event, CLOCK_MONOTONIC, &now_us);
	return now_us;
}

static inline uint64_t loop_now_ms(struct sd_event *event)
{
	return loop_now_us(event) / 1000;
}

/** Reads CLOCK_MONOTONIC, which advances within an iteration of the event loop too. */
static inline uint64_t monotonic_clock_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

/** Returns microseconds since 1970, for display. */
static inline uint64_t wall_clock_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

#define TIMER_ACCURACY_US 500

/**
 * timer_new - create a stopped timer, to be freed with sd_event_source_disable_unref(). The source
 * file and @handler name it in sd-event's messages and in a core dump.
 *
 * Waits if memory is short. Returns NULL and sets errno if the event loop has finished, or if its
 * first timer gets no descriptor. The functions below do nothing for NULL.
 */
#define timer_new(event, handler, owner) \
	timer_new_named(__FILE__ ":" #handler, event, handler, owner)

static inline bool timer_try_add(struct sd_event *event, sd_event_source **out,
				 sd_event_time_handler_t handler, void *owner)
{
	const int result = sd_event_add_time(event, out, CLOCK_MONOTONIC, 0, TIMER_ACCURACY_US,
					     handler, owner);

	if (result < 0)
		errno = -result;
	return result >= 0;
}

/* The queues of sd-event can be larger than the allocations that allocator.c repeats. */
static inline sd_event_source *timer_new_named(const char *name, struct sd_event *event,
					       sd_event_time_handler_t handler, void *owner)
{
	sd_event_source *timer = NULL;

	if (!SHORTAGE_RETRY(false, timer_try_add(event, &timer, handler, owner)))
		return NULL;
	sd_event_source_set_description(timer, name);
	sd_event_source_set_enabled(timer, SD_EVENT_OFF);
	return timer;
}

/** timer_set - fire once at @at_ms, or immediately if that time has passed. */
static inline void timer_set(sd_event_source *timer, uint64_t at_ms)
{
	const uint64_t latest_ms = UINT64_MAX / 1000 - 1;

	sd_event_source_set_time(timer, (at_ms < latest_ms ? at_ms : latest_ms) * 1000);
	sd_event_source_set_enabled(timer, SD_EVENT_ONESHOT);
}

/**
 * timer_set_with_slack - fire once at @at_ms or up to @slack_ms late, so that several timers can
 * share one wake-up.
 */
static inline void timer_set_with_slack(sd_event_source *timer, uint64_t at_ms, uint32_t slack_ms)
{
	sd_event_source_set_time_accuracy(timer,
					  slack_ms > 0 ? slack_ms * 1000ULL : TIMER_ACCURACY_US);
	timer_set(timer, at_ms);
}

/**
 * timer_set_earlier - fire once at @at_ms, unless the timer is already set to fire earlier. This
 * lets several users share one timer.
 */
static inline void timer_set_earlier(sd_event_source *timer, uint64_t at_ms)
{
	int enabled = SD_EVENT_OFF;
	uint64_t set_us = 0;

	sd_event_source_get_enabled(timer, &enabled);
	sd_event_source_get_time(timer, &set_us);
	if (enabled == SD_EVENT_OFF || at_ms < set_us / 1000)
		timer_set(timer, at_ms);
}

static inline void timer_stop(sd_event_source *timer)
{
	sd_event_source_set_enabled(timer, SD_EVENT_OFF);
}

/**
 * timer_debounce - fire @quiet_ms after the last call, but at most @longest_ms after the first one.
 * *@end_ms stores that deadline between calls.
 */
static inline void timer_debounce(sd_event_source *timer, uint32_t quiet_ms, uint32_t longest_ms,
				  uint64_t *end_ms)
{
	const uint64_t now_ms = loop_now_ms(sd_event_source_get_event(timer));
	const uint64_t at_ms = now_ms + quiet_ms;
	int enabled = SD_EVENT_OFF;

	sd_event_source_get_enabled(timer, &enabled);
	if (enabled == SD_EVENT_OFF)
		*end_ms = now_ms + longest_ms;
	timer_set(timer, at_ms < *end_ms ? at_ms : *end_ms);
}
