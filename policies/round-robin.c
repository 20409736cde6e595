/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Round-robin policy: rotates over all paths. On a LUN with asymmetric access, it behaves like
 * round robin with subset.
 * Source: Microsoft MPIO, "Round Robin".
 */
#include "grouping.h"
#include "table.h"

static void plan(const struct policy_path *paths, size_t count, enum policy_failback failback,
		 uint32_t *groups)
{
	grouping_subset(paths, count, grouping_asymmetric(paths, count), failback, groups);
}

size_t rotation_choose(void *memory, const struct policy_candidate *candidates, size_t count,
		       const struct policy_io *io)
{
	struct rotation *rotation = memory;
	const uint32_t now = rotation->next < count ? rotation->next : 0;

	rotation->next = now + 1;
	return now;
}

const struct policy_ops policy_round_robin = {
	.name = "round-robin",
	.alias = "rr",
	.number = 2,
	.help = "use all paths in rotation",
	.flags = POLICY_BATCHES,
	.with_alua = &policy_round_robin_subset,
	.memory_bytes = sizeof(struct rotation),
	.selector = "round-robin",
	.selector_path_args = "1",
	.plan = plan,
	.choose = rotation_choose,
};
