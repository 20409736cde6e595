/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A timer wheel: the timers of many objects on one event source. sd-event dispatches one source in
 * each loop iteration, which costs more than most periodic work does. A wheel runs the timers that
 * are due in batches. Main loop thread only.
 */
#pragma once

#include <stdint.h>
#include <systemd/sd-event.h>

#include "base/list.h"

struct fault;

#define WHEEL_SLOTS 61    /* a prime, so that the multiples of a period use all slots */
#define WHEEL_BATCH 64    /* timers that run in one loop iteration */
#define WHEEL_PAUSE_MS 50 /* between the batches of a WHEEL_ROUTINE wheel */

enum wheel_kind {
	WHEEL_EXACT,   /* its timers run as soon as they are due */
	WHEEL_ROUTINE, /* they can wait: the wheel pauses after each batch */
};

/** A one-shot timer. Its owner embeds it, and must stop it before freeing it. */
struct wheel_timer {
	struct list node; /* in a slot; unlinked while the timer is stopped */
	uint64_t at_ms;   /* CLOCK_MONOTONIC; still valid in fire() */
	/** May set, stop or free any timer. */
	void (*fire)(struct wheel_timer *timer);
};

struct wheel {
	enum wheel_kind kind;
	/** Optional. While it returns true, the wheel pauses instead of starting a batch. */
	bool (*must_wait)(void *owner);
	void *owner;
	bool is_firing; /* a batch is running */

	/* private */
	sd_event_source *source;
	uint64_t resume_ms;             /* the end of the pause */
	struct list slots[WHEEL_SLOTS]; /* each is sorted by time */
};

/** wheel_open - set up a zeroed wheel. */
void wheel_open(struct wheel *wheel, sd_event *event, enum wheel_kind kind);

/** wheel_close - stop all timers and free the event source. @wheel may still be zeroed. */
void wheel_close(struct wheel *wheel);

/**
 * wheel_set - run @timer at @at_ms, or soon if that time has passed. Cannot fail.
 *
 * A timer that is already set moves, also from another wheel. Equal times run in the order in which
 * they were set.
 */
void wheel_set(struct wheel *wheel, struct wheel_timer *timer, uint64_t at_ms);

static inline void wheel_timer_init(struct wheel_timer *timer,
				    void (*fire)(struct wheel_timer *timer))
{
	list_init(&timer->node);
	timer->fire = fire;
}

static inline void wheel_timer_stop(struct wheel_timer *timer)
{
	list_remove(&timer->node);
}

static inline bool wheel_timer_is_set(const struct wheel_timer *timer)
{
	return !list_empty(&timer->node);
}

/** wheel_set_earlier - run @timer at @at_ms, unless it is already set to run no later. */
static inline void wheel_set_earlier(struct wheel *wheel, struct wheel_timer *timer, uint64_t at_ms)
{
	if (!wheel_timer_is_set(timer) || at_ms < timer->at_ms)
		wheel_set(wheel, timer, at_ms);
}

/** Returns the first multiple of @period_ms after @after_ms. Timers at such times share a batch. */
static inline uint64_t next_multiple(uint64_t after_ms, uint64_t period_ms)
{
	return (after_ms / period_ms + 1) * period_ms;
}
