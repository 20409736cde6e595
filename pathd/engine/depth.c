/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "depth.h"

#define RECOVER_NS (200 * NS_PER_MS) /* our limit: the depth grows by one command in this time */

__attribute__((cold, noinline)) uint32_t path_depth_recover(struct engine_path *path,
							    uint64_t now_ns)
{
	struct path_depth *depth = &path->depth;
	const uint64_t steps = (now_ns - depth->changed_ns) / RECOVER_NS;

	depth->limit = (uint32_t)MIN_OF(depth->limit + steps, (uint64_t)ISCSI_SESSION_SLOTS_MAX);
	depth->changed_ns += steps * RECOVER_NS;
	return depth->limit;
}

bool path_depth_on_full(struct engine_path *path, uint64_t now_ns)
{
	const uint32_t others = path->counters->inflight - 1;

	path->depth = (struct path_depth){ .limit = MAX_OF(others, 1U), .changed_ns = now_ns };
	return others > 0;
}

void link_note_lun(struct link *link, uint64_t lun)
{
	if (link->luns.count == 0)
		link->luns = (struct link_luns){ .count = 1, .first = lun };
	else if (link->luns.first != lun)
		link->luns.count = 2;
}
