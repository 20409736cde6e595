/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Timers of one thread, in a binary heap. Arming a timer costs O(log n). A user whose deadline
 * moves later with every received byte should not rearm each time, but recheck the deadline when
 * the timer fires.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/** Embedded in its owner. Zero it before use. */
struct timer {
	uint64_t at_ns;                                   /* monotonic; valid while armed */
	size_t heap_index;                                /* heap index, from 1; 0: not armed */
	void (*fire)(void *context, struct timer *timer); /* may rearm the timer */
};

struct timers {
	struct timer **heap; /* [1 .. count] */
	size_t count;
	size_t size;     /* allocated entries */
	size_t reserved; /* number of timers that exist */
};

/** Reserve heap entries for @count timers when their owner is created. Returns 0 or -ENOMEM. */
int timers_reserve(struct timers *timers, size_t count);

/** Disarm @timer and release its reserved entry. */
void timers_release(struct timers *timers, struct timer *timer);

void timers_close(struct timers *timers);

/** Arm or rearm @timer for @at_ns. Cannot fail, because its heap entry is reserved. */
void timer_arm(struct timers *timers, struct timer *timer, uint64_t at_ns);

void timer_disarm(struct timers *timers, struct timer *timer);

static inline bool timer_armed(const struct timer *timer)
{
	return timer->heap_index != 0;
}

/** Arm @timer for @at_ns unless it is already armed to fire by then. */
static inline void timer_arm_sooner(struct timers *timers, struct timer *timer, uint64_t at_ns)
{
	if (!timer_armed(timer) || timer->at_ns > at_ns)
		timer_arm(timers, timer, at_ns);
}

/** Return the earliest expiry time, or UINT64_MAX if no timer is armed. */
static inline uint64_t timers_next(const struct timers *timers)
{
	return timers->count ? timers->heap[1]->at_ns : UINT64_MAX;
}

/** Fire all expired timers. */
void timers_run(struct timers *timers, uint64_t now_ns, void *context);
