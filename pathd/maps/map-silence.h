/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* How long the targets of a map may be silent. Numbers in, numbers out. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/**
 * Sessions of the map that timed out. Some targets answer nothing while their disk is
 * slow: what was cut off and sent again falls silent again, on whichever path. An outage stays where
 * it is.
 */
struct map_silence {
	uint32_t session_id;    /* that was lost last */
	uint64_t lost_ms;       /* when */
	uint64_t again_ms;      /* when its writes were sent again; 0: not yet, or without proof */
	uint64_t retried_ms;    /* when its other commands were sent again; 0: no path has responded since */
	bool alone;             /* they had to wait for a path */
	unsigned int row;       /* losses that followed the commands, one after the other */
	unsigned int doublings; /* of path-timeout, for all paths of the map */
};

/**
 * map_silence_on_loss - a session was lost so.
 * @alone: no other path of the map is usable
 * @timeout_ms: the silence that it was given
 *
 * Returns whether the next may last longer.
 */
bool map_silence_on_loss(struct map_silence *silence, uint32_t session_id, bool alone,
			 uint32_t timeout_ms, uint64_t now_ms);

/**
 * map_silence_on_probe - a path of the map has responded to a probe.
 *
 * This shows that the target was slow rather than unreachable, as the write drain does for writes.
 */
void map_silence_on_probe(struct map_silence *silence, uint64_t now_ms);

/** Now and then. Returns whether the next silence may not last as long any more. */
bool map_silence_calm_down(struct map_silence *silence, uint64_t now_ms);

/** For so long a target may be silent: at least @timeout_ms, at most @most_ms if that is more. */
uint32_t map_silence_ms(const struct map_silence *silence, uint32_t timeout_ms, uint32_t most_ms);
