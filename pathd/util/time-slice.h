/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Time slices for long work in the main event loop, and thread priorities. */
#pragma once

#include <stdint.h>
#include <systemd/sd-event.h>
#include <time.h>

#define TIME_SLICE_MS 5

/**
 * time_slice_expired - return whether this event loop iteration has used up its time slice.
 *
 * Long work, such as handling the events of a thousand paths, then defers the rest to a later
 * iteration. Other event sources run in between, so status queries still get a reply.
 */
static inline bool time_slice_expired(struct sd_event *event)
{
	const uint64_t slice_us = TIME_SLICE_MS * 1000;
	uint64_t began_us = 0;
	struct timespec now;

	sd_event_now(event, CLOCK_MONOTONIC, &began_us);
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000 > began_us + slice_us;
}

#define LOOP_NICE (-20)   /* the main loop, with the kernel data plane */
#define WORKER_NICE (-10) /* many workers together must not starve the main loop */

/**
 * thread_set_priority - set the priority of a new worker thread, if its creator has LOOP_NICE.
 * @urgent: use SCHED_RR. Other threads must not, because they would starve the kernel threads that
 *   send and receive the traffic for which pathd waits.
 */
void thread_set_priority(bool urgent);

/**
 * loop_add_work - add an event source for work that can span many event loop iterations.
 * @handler: after the source is enabled with SD_EVENT_ONESHOT, runs after all sources that are
 *   already pending; its fd argument has no meaning
 *
 * sd_event_add_defer() is unsuitable for this. A defer source that re-enables itself runs before
 * every descriptor and timer until it has no more work.
 *
 * Returns 0 and a disabled source in *out, or a negative errno. Uses one file descriptor.
 */
int loop_add_work(struct sd_event *event, struct sd_event_source **out,
		  sd_event_io_handler_t handler, void *owner);
