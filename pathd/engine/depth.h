/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Limits the commands that one path may have outstanding: to the number that its LUN accepts, and
 * to a share of its session that leaves room for the session's other LUNs.
 */
#pragma once

#include <stdint.h>

#include "link.h"
#include "map.h"

/* Our limit: a LUN may have this many commands outstanding for each slot that it leaves free. */
#define DEPTH_SHARE 4

/** Raise the queue depth of @path for the time that has passed, and return it. */
uint32_t path_depth_recover(struct engine_path *path, uint64_t now_ns);

/**
 * Lower the queue depth of @path, which has rejected one of its outstanding commands with TASK SET
 * FULL. Returns false if it has no other command outstanding. No completion will then make room, so
 * the status means the same as BUSY.
 */
bool path_depth_on_full(struct engine_path *path, uint64_t now_ns);

/** Record that a map has a path to @lun on this link. */
void link_note_lun(struct link *link, uint64_t lun);

/*
 * One stuck LUN stops at four fifths of the slots, the next one at four fifths of the rest, and so
 * on. Busy LUNs converge on equal shares. The target's command window counts too, because many
 * targets open it only as commands complete.
 * Source: Choudhury and Hahne, "Dynamic Queue Length Thresholds" (1998).
 */
static inline bool link_has_share(const struct link *link, uint32_t path_inflight)
{
	uint32_t free_slots;

	if (link->load.inflight >= link->slots)
		return false;
	free_slots = iscsi_session_available_slots(link->session);
	if (link->luns.count < 2 || free_slots == 0)
		return free_slots > 0;
	free_slots = MIN_OF(free_slots, link->slots - link->load.inflight);
	return path_inflight <= DEPTH_SHARE * (free_slots - 1);
}

/** Return whether @path may send another command on its @link. */
static inline bool path_has_free_slot(struct engine_path *path, const struct link *link,
				      uint64_t now_ns)
{
	const uint32_t inflight = path->counters->inflight;

	if (path->depth.limit != 0 && inflight >= path->depth.limit &&
	    inflight >= path_depth_recover(path, now_ns))
		return false;
	return link_has_share(link, inflight);
}
