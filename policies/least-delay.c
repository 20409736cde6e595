/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Least-delay policy: selects the path on which an I/O is expected to complete first.
 *
 * The expected delay is a base latency plus a time for each byte that the I_T nexus has outstanding.
 * The two terms separate a distant path from a narrow one, and both are learned from completions.
 * They are noisy, so the path with the fewest outstanding bytes is selected unless another path is
 * clearly faster. Equal paths therefore share the load evenly.
 */
#include "base/array.h"

#include "grouping.h"
#include "table.h"

/* These values were chosen with the simulation in tests/unit/policies/test-least-delay.c. */
#define MEAN_SAMPLES 16
#define BASE_SAMPLES 256    /* the base latency falls immediately, and rises this slowly */
#define MARGIN_DIVISOR 8    /* delays that differ by less than an eighth are equal */
#define PROBE_INTERVAL 256U /* an avoided path gets one I/O in this many */
#define PROBE_BYTES 16384   /* a larger I/O is a probe only after four intervals */

#define RUN_BYTES (32 * 1024)      /* as for POLICY_BATCHES */
#define SAMPLE_NS_MAX (1ULL << 30) /* so that its product with a byte count cannot overflow */

struct history {
	uint32_t transfers; /* number of reads and writes */
	/* The I/Os that have arrived together and were sent to one path. */
	struct run {
		uint64_t now_ns;
		uint64_t bytes;
		size_t index;
	} run;
	struct last_choice {
		uint32_t number;    /* value of ->transfers */
		uint32_t probed_ns; /* the mean latency at that time; 0 if it was not a probe */
	} last[POLICY_PATHS_MAX];
};

static void learn(struct policy_estimate *estimate, uint64_t took_ns, uint64_t queued_bytes)
{
	const int64_t ns = (int64_t)MIN_OF(took_ns, SAMPLE_NS_MAX) + 1;
	const int64_t bytes = (int64_t)queued_bytes;

	if (estimate->base_ns == 0)
		*estimate = (struct policy_estimate){ ns, ns, bytes };
	if (ns < estimate->base_ns)
		estimate->base_ns = ns;
	else
		estimate->base_ns += MIN_OF(ns - estimate->base_ns, estimate->base_ns) /
				     BASE_SAMPLES;
	estimate->mean_ns += (ns - estimate->mean_ns) / MEAN_SAMPLES;
	estimate->mean_bytes += (bytes - estimate->mean_bytes) / MEAN_SAMPLES;
}

/*
 * An eighth of the base latency is attributed to the bytes, so that a queue always has a cost. A
 * path that stops responding yields no samples, so its silence is a lower bound.
 */
static int64_t expected_ns(const struct policy_candidate *path, const struct policy_io *io)
{
	const struct policy_estimate *estimate = path->estimate;
	const struct policy_nexus_load *nexus = path->nexus;
	const int64_t bytes = (int64_t)MIN_OF(nexus->inflight_bytes + io->bytes, UINT32_MAX);
	const int64_t fixed_ns = estimate->base_ns - estimate->base_ns / 8;
	const int64_t queue_ns = MAX_OF(estimate->mean_ns - fixed_ns, 0);
	const int64_t silent_ns = nexus->silent_since_ns
					  ? (int64_t)(io->now_ns - nexus->silent_since_ns)
					  : 0;

	return MAX_OF(fixed_ns + queue_ns * bytes / (estimate->mean_bytes + 1), silent_ns);
}

static uint32_t age_of(const struct history *history, size_t index)
{
	return history->transfers - history->last[index].number;
}

/* Only I/O shows that an avoided path has recovered. A probe that was fast is repeated immediately. */
static bool needs_probe(const struct history *history, size_t index,
			const struct policy_candidate *path, const struct policy_io *io)
{
	const uint32_t interval = io->bytes <= PROBE_BYTES ? PROBE_INTERVAL : 4 * PROBE_INTERVAL;
	const uint32_t probed_ns = history->last[index].probed_ns;
	const bool was_fast = path->estimate->mean_ns <
			      probed_ns - probed_ns / (MEAN_SAMPLES * MARGIN_DIVISOR);
	const bool is_stuck = path->nexus->silent_since_ns != 0 &&
			      (int64_t)(io->now_ns - path->nexus->silent_since_ns) >
				      path->estimate->mean_ns;

	return (was_fast || age_of(history, index) > interval) && !is_stuck;
}

/* Returns the path with the fewest outstanding bytes. Paths with equal loads alternate. */
static size_t least_loaded(const struct history *history, const struct policy_candidate *candidates,
			   size_t count)
{
	size_t best = 0;

	for (size_t i = 1; i < count; i++) {
		const uint64_t bytes = candidates[i].nexus->inflight_bytes;
		const uint64_t least = candidates[best].nexus->inflight_bytes;

		if (bytes < least || (bytes == least && age_of(history, i) > age_of(history, best)))
			best = i;
	}
	return best;
}

/* Returns @usual, unless another path is known to be clearly faster. */
static size_t fastest_or(size_t usual, const struct policy_candidate *candidates, size_t count,
			 const struct policy_io *io)
{
	const int64_t usual_ns = expected_ns(&candidates[usual], io);
	int64_t least_ns = usual_ns - usual_ns / MARGIN_DIVISOR;
	size_t best = usual;

	for (size_t i = 0; i < count; i++) {
		const bool is_rival = i != usual && candidates[i].estimate->base_ns != 0;
		const int64_t ns = is_rival ? expected_ns(&candidates[i], io) : INT64_MAX;

		if (ns < least_ns) {
			least_ns = ns;
			best = i;
		}
	}
	return best;
}

/*
 * Small I/Os that arrive together stay on one path, which saves system calls. POLICY_BATCHES would
 * also let them follow a probe onto a slow path.
 */
static size_t choose_by_delay(struct history *history, const struct policy_candidate *candidates,
			      size_t count, const struct policy_io *io)
{
	struct run *run = &history->run;
	const bool continues = run->now_ns == io->now_ns && run->bytes + io->bytes <= RUN_BYTES &&
			       run->index < count;
	const size_t usual = continues ? run->index : least_loaded(history, candidates, count);
	const size_t best = fastest_or(usual, candidates, count, io);

	if (!continues || best != run->index)
		*run = (struct run){ .now_ns = io->now_ns, .index = best };
	run->bytes += io->bytes;
	return best;
}

static size_t choose(void *memory, const struct policy_candidate *candidates, size_t count,
		     const struct policy_io *io)
{
	struct history *history = memory;
	/* Examining one path for each I/O is sufficient, and cheaper. */
	size_t index = history->transfers % (uint32_t)count;
	const bool is_transfer = io->is_read || io->is_write;
	uint32_t probed_ns = 0;

	history->transfers += is_transfer;
	if (is_transfer && needs_probe(history, index, &candidates[index], io))
		probed_ns = (uint32_t)candidates[index].estimate->mean_ns;
	else
		index = choose_by_delay(history, candidates, count, io);
	history->last[index] = (struct last_choice){ history->transfers, probed_ns };
	return index;
}

const struct policy_ops policy_least_delay = {
	.name = "least-delay",
	.alias = "ld",
	.number = 7,
	.help = "use the path that is expected to respond first",
	.flags = POLICY_SKIPS_OUTLIERS,
	.memory_bytes = sizeof(struct history),
	.selector = "service-time",
	.selector_path_args = "1 1",
	.better_selector = "historical-service-time 0",
	.plan = grouping_by_access,
	.choose = choose,
	.learn = learn,
};
