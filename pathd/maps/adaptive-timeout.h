/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Adapts the path timeout of a map to slow targets. Pure computation: no I/O and no clock. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/**
 * History of the session timeouts of a map. Some targets stop responding completely while their
 * disk is slow. The resent commands then cause another timeout, on whichever path they use. A real
 * outage, in contrast, does not follow the commands to another path.
 */
struct map_timeout {
	uint32_t session_id;   /* the session that timed out last */
	uint64_t timed_out_ms; /* when it timed out */
	uint64_t writes_resent_ms; /* when its writes were resent; 0: not yet, or without a write drain */
	/* when its other commands were resent; 0: no path has responded since */
	uint64_t retried_ms;
	bool only_path;           /* no other path was usable, so the commands had to wait */
	unsigned int consecutive; /* consecutive timeouts that followed resent commands */
	unsigned int doublings;   /* how often path-timeout is doubled, for all paths of the map */
};

/**
 * map_timeout_on_loss - record that a session of the map has timed out.
 * @only_path: no other path of the map is usable
 * @timeout_ms: the timeout that expired
 *
 * Returns whether the timeout was increased.
 */
bool map_timeout_on_loss(struct map_timeout *timeout, uint32_t session_id, bool only_path,
			 uint32_t timeout_ms, uint64_t now_ms);

/**
 * map_timeout_on_probe - record that a path of the map has responded to a probe.
 *
 * This shows that the target was slow rather than unreachable, as the write drain does for writes.
 */
void map_timeout_on_probe(struct map_timeout *timeout, uint64_t now_ms);

/**
 * Halves an increased timeout after a quiet period, and returns whether it did. Call periodically.
 */
bool map_timeout_decay(struct map_timeout *timeout, uint64_t now_ms);

/** Returns the current timeout: at least @timeout_ms, and at most @max_ms if that is greater. */
uint32_t map_timeout_current_ms(const struct map_timeout *timeout, uint32_t timeout_ms,
				uint32_t max_ms);
