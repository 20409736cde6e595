/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Weighted-paths policy: among the paths with the best ALUA state, selects the one with the lowest
 * weight. The first path wins a tie, so paths of equal weight do not share I/O. A path with
 * POLICY_WEIGHT_NEVER is never used.
 * Source: Microsoft MPIO, "Weighted Paths".
 */
#include "grouping.h"
#include "table.h"

static bool ranks_before(const struct policy_path *a, const struct policy_path *b)
{
	if (a->access != b->access)
		return a->access < b->access;
	return a->weight < b->weight;
}

static bool is_excluded(const struct policy_path *path)
{
	return path->weight == POLICY_WEIGHT_NEVER || path->access == POLICY_ACCESS_UNAVAILABLE;
}

static void plan(const struct policy_path *paths, size_t count, enum policy_failback failback,
		 uint32_t *groups)
{
	for (size_t i = 0; i < count; i++) {
		if (is_excluded(&paths[i])) {
			groups[i] = POLICY_GROUP_NONE;
			continue;
		}
		groups[i] = 0; /* count the paths that rank before this one */
		for (size_t j = 0; j < count; j++)
			if (j != i && !is_excluded(&paths[j]) &&
			    (ranks_before(&paths[j], &paths[i]) ||
			     (j < i && !ranks_before(&paths[i], &paths[j]))))
				groups[i]++;
	}
	grouping_keep_in_use(paths, count, failback, groups);
}

static size_t choose(void *memory, const struct policy_candidate *candidates, size_t count,
		     const struct policy_io *io)
{
	uint32_t least = POLICY_WEIGHT_NEVER;
	size_t best = 0;

	for (size_t i = 0; i < count; i++) {
		if (candidates[i].weight < least) {
			least = candidates[i].weight;
			best = i;
		}
	}
	return best;
}

const struct policy_ops policy_weighted_paths = {
	.name = "weighted-paths",
	.alias = "wp",
	.number = 5,
	.help = "use the path with the lowest weight",
	.flags = POLICY_HAS_WEIGHTS,
	.selector = "queue-length", /* its count of requests can end a write drain */
	.selector_path_args = "1",
	.plan = plan,
	.choose = choose,
};
