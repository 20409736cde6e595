/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "timers.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

int timers_reserve(struct timers *timers, size_t count)
{
	/* Index 0 of the heap is unused. */
	if (timers->reserved + count + 1 > timers->size) {
		const size_t size = (timers->size + count + 32) * 2;
		struct timer **heap = realloc(timers->heap, size * sizeof(struct timer *));

		if (!heap)
			return -ENOMEM;
		timers->heap = heap;
		timers->size = size;
	}
	timers->reserved += count;
	return 0;
}

void timers_release(struct timers *timers, struct timer *timer)
{
	timer_disarm(timers, timer);
	timers->reserved--;
}

void timers_close(struct timers *timers)
{
	free(timers->heap);
	*timers = (struct timers){ 0 };
}

static void put(struct timers *timers, size_t place, struct timer *timer)
{
	timers->heap[place] = timer;
	timer->heap_index = place;
}

static void sift_up(struct timers *timers, size_t place, struct timer *timer)
{
	while (place > 1 && timers->heap[place / 2]->at_ns > timer->at_ns) {
		put(timers, place, timers->heap[place / 2]);
		place /= 2;
	}
	put(timers, place, timer);
}

static void sift_down(struct timers *timers, size_t place, struct timer *timer)
{
	for (;;) {
		size_t child = place * 2;

		if (child > timers->count)
			break;
		if (child < timers->count &&
		    timers->heap[child + 1]->at_ns < timers->heap[child]->at_ns)
			child++;
		if (timers->heap[child]->at_ns >= timer->at_ns)
			break;
		put(timers, place, timers->heap[child]);
		place = child;
	}
	put(timers, place, timer);
}

void timer_disarm(struct timers *timers, struct timer *timer)
{
	const size_t place = timer->heap_index;
	struct timer *last;

	if (place == 0)
		return;
	timer->heap_index = 0;
	last = timers->heap[timers->count--];
	if (last == timer)
		return;
	sift_down(timers, place, last);
	sift_up(timers, last->heap_index, last);
}

void timer_arm(struct timers *timers, struct timer *timer, uint64_t at_ns)
{
	timer_disarm(timers, timer);
	assert(timers->count < timers->reserved);
	timer->at_ns = at_ns;
	sift_up(timers, ++timers->count, timer);
}

void timers_run(struct timers *timers, uint64_t now_ns, void *context)
{
	while (timers_next(timers) <= now_ns) {
		struct timer *timer = timers->heap[1];

		timer_disarm(timers, timer);
		timer->fire(context, timer);
	}
}
