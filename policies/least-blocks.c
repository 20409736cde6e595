/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Least-blocks policy: selects the path whose I_T nexus has the fewest bytes outstanding over all
 * its LUNs. The first path wins a tie.
 *
 * A command that is neither a read nor a write stays on the previous path. So does an I/O that
 * starts at or after the end of that path's last I/O: a read always, and a write if the nexus then
 * has at most CACHE_BYTES outstanding. The kernel's path selector counts only the bytes of this map
 * and has no such affinity.
 * Source: Microsoft MPIO, "Least Blocks" and its default cache size of 1 MiB.
 */
#include "grouping.h"
#include "table.h"

#define CACHE_BYTES (1024 * 1024)

struct last_path {
	uint32_t index; /* its index among the candidates */
	uint32_t path_id;
	bool known;
};

static bool stays_on_path(const struct policy_candidate *path, const struct policy_io *io)
{
	if (!io->is_read && !io->is_write)
		return true;
	if (io->lba < path->next_lba)
		return false;
	return io->is_read || path->nexus->inflight_bytes + io->bytes <= CACHE_BYTES;
}

static size_t choose(void *memory, const struct policy_candidate *candidates, size_t count,
		     const struct policy_io *io)
{
	struct last_path *last = memory;
	uint64_t least = candidates[0].nexus->inflight_bytes;
	size_t best = 0;

	/*
	 * If the group has changed, the index may refer to another path. Select a new one in that
	 * case.
	 */
	if (last->known && last->index < count &&
	    candidates[last->index].path_id == last->path_id &&
	    stays_on_path(&candidates[last->index], io))
		return last->index;
	for (size_t i = 1; i < count; i++) {
		const uint64_t bytes = candidates[i].nexus->inflight_bytes;

		best = bytes < least ? i : best; /* branchless, to avoid mispredictions */
		least = bytes < least ? bytes : least;
	}
	*last = (struct last_path){ (uint32_t)best, candidates[best].path_id, true };
	return best;
}

const struct policy_ops policy_least_blocks = {
	.name = "least-blocks",
	.alias = "lb",
	.number = 6,
	.help = "use the path with the fewest outstanding bytes",
	.flags = POLICY_SKIPS_OUTLIERS,
	.memory_bytes = sizeof(struct last_path),
	.selector = "service-time",
	.selector_path_args = "1 1",
	.plan = grouping_by_access,
	.choose = choose,
};
