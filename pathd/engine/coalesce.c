/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reduces wake-ups at high queue depth by raising SO_RCVLOWAT, so that the socket wakes the I/O
 * thread only after several responses have arrived.
 *
 * A low-water mark above what the target actually sends would hang the session. So the mark is
 * derived from the expected bytes, it is disabled whenever something must not wait, and a guard
 * timer reads the socket anyway.
 */
#include <sys/socket.h>

#include "link.h"

#define DEPTH_MIN 8               /* commands; below this depth, latency matters more */
#define REPLIES_MAX 8             /* wait for at most this many responses */
#define LOW_WATER_MAX (32u << 10) /* a quarter of a connection's initial receive buffer */

static void set_low_water(struct link *link, uint32_t bytes)
{
	const int value = (int)bytes;

	if (bytes == link->coalescing.low_water)
		return;
	if (setsockopt(link->watch.fd, SOL_SOCKET, SO_RCVLOWAT, &value, sizeof(value)) == 0)
		link->coalescing.low_water = bytes;
}

void link_stop_coalescing(struct link *link)
{
	link->coalescing.stalled = true;
	link->coalescing.stalled_at = iscsi_session_counters(link->session)->bytes_received;
	set_low_water(link, 1);
}

/** Return true if no data has arrived since the guard timer fired. Any byte must then wake us. */
static bool stalled(struct link_coalescing *coalescing, const struct iscsi_session *session)
{
	if (coalescing->stalled &&
	    coalescing->stalled_at != iscsi_session_counters(session)->bytes_received)
		coalescing->stalled = false;
	return coalescing->stalled;
}

static uint32_t desired_low_water(const struct link *link)
{
	const uint32_t depth = iscsi_session_outstanding(link->session);
	uint64_t bytes = iscsi_session_expected_bytes(link->session);

	if (depth < DEPTH_MIN || bytes == 0)
		return 1;
	bytes = MIN_OF(bytes / 4, bytes / depth * REPLIES_MAX);
	if (bytes > LOW_WATER_MAX)
		return LOW_WATER_MAX;
	return bytes > 1 ? (uint32_t)bytes : 1;
}

void link_coalesce(struct worker *worker, struct link *link)
{
	struct link_coalescing *coalescing = &link->coalescing;
	uint32_t bytes;

	if (coalescing->bound_us == 0)
		return;
	bytes = stalled(coalescing, link->session) ? 1 : desired_low_water(link);
	/* Each change costs a system call, so keep a value that is close enough. */
	if (bytes == 1 || coalescing->low_water > bytes || coalescing->low_water < bytes / 2)
		set_low_water(link, bytes);
	if (coalescing->low_water > 1)
		timer_arm(&worker->timers, &coalescing->guard,
			  worker->clock.now_ns + coalescing->bound_us * 1000ULL);
	else
		timer_disarm(&worker->timers, &coalescing->guard);
}
