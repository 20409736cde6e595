/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Round-robin-with-subset policy: rotates over the primary paths. If none is usable, I/O moves to a
 * single standby path or rotates over the non-optimized paths; see grouping_subset(). Unless
 * failback is manual, I/O returns as soon as a primary path recovers.
 * Source: Microsoft MPIO, "Round Robin With Subset".
 */
#include "grouping.h"
#include "table.h"

static void plan(const struct policy_path *paths, size_t count, enum policy_failback failback,
		 uint32_t *groups)
{
	grouping_subset(paths, count, true, failback, groups);
}

const struct policy_ops policy_round_robin_subset = {
	.name = "round-robin-subset",
	.alias = "rrws",
	.number = 3,
	.help = "use the primary paths in rotation",
	.flags = POLICY_HAS_ROLES | POLICY_BATCHES,
	.memory_bytes = sizeof(struct rotation),
	.selector = "round-robin",
	.selector_path_args = "1",
	.plan = plan,
	.choose = rotation_choose,
};
