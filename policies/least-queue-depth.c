/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Least-queue-depth policy: selects the path whose I_T nexus has the fewest commands outstanding
 * over all its LUNs.
 *
 * Paths with equal queue depth alternate, weighted by latency. A path that is n times slower is
 * selected 1/(n * n) as often, so it adds only 1/n to the total time. A client with one I/O in
 * flight therefore hardly notices a slow path. The kernel's path selector counts only the commands
 * of this map and ignores latency.
 * Source: Microsoft MPIO, "Least Queue Depth"; for the weighting, Goyal et al., "Start-time Fair
 * Queuing" (1996).
 */
#include "grouping.h"
#include "table.h"

#define TIME_BITS 40              /* fits the longest wait; higher bits hold the queue depth */
#define LATENCY_US_MAX UINT16_MAX /* so that a very slow path is retried within minutes */

/*
 * Virtual time, which only I/O advances. Selecting a path costs the square of its latency in
 * microseconds.
 */
struct fair_queue {
	uint64_t now;
	uint64_t next[POLICY_PATHS_MAX]; /* virtual time at which each candidate is due */
};

/* Return the virtual time that one I/O costs. It is at least 1, even without a latency sample. */
static uint64_t virtual_cost(const struct policy_nexus_load *nexus)
{
	const uint64_t latency_us = nexus->latency_ns / 1024;

	return latency_us < LATENCY_US_MAX ? latency_us * latency_us + 1
					   : (uint64_t)LATENCY_US_MAX * LATENCY_US_MAX;
}

static size_t choose(void *memory, const struct policy_candidate *candidates, size_t count,
		     const struct policy_io *io)
{
	struct fair_queue *fair_queue = memory;
	const uint64_t now = fair_queue->now;
	uint64_t least = UINT64_MAX;
	size_t best = 0;

	for (size_t i = 0; i < count; i++) {
		const uint64_t next = fair_queue->next[i];
		const uint64_t wait = next > now ? next - now : 0;
		const uint64_t cost = (uint64_t)candidates[i].nexus->inflight << TIME_BITS | wait;

		best = cost < least ? i : best; /* branchless, to avoid mispredictions */
		least = cost < least ? cost : least;
	}
	fair_queue->now = fair_queue->next[best] > now ? fair_queue->next[best] : now;
	fair_queue->next[best] = fair_queue->now + virtual_cost(candidates[best].nexus);
	return best;
}

const struct policy_ops policy_least_queue_depth = {
	.name = "least-queue-depth",
	.alias = "lqd",
	.number = 4,
	.help = "use the path with the fewest outstanding commands",
	.flags = POLICY_BATCHES | POLICY_SKIPS_OUTLIERS,
	.memory_bytes = sizeof(struct fair_queue),
	.selector = "queue-length",
	.selector_path_args = "1",
	.plan = grouping_by_access,
	.choose = choose,
};
