/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Latency histogram. Each bucket's upper bound is twice the previous one, so the highest set bit of
 * a duration selects its bucket. That is cheap enough for the I/O thread to do for every read and
 * write.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* The bounds range from 66 us, which few networks beat, to 8.6 s, after which timeouts apply. */
#define LATENCY_FIRST_BIT 16
#define LATENCY_BUCKETS 19 /* the last bucket has no upper bound */
#define LATENCY_FIRST_BOUND_NS (UINT64_C(1) << LATENCY_FIRST_BIT)
#define LATENCY_LAST_BOUND_NS (LATENCY_FIRST_BOUND_NS << (LATENCY_BUCKETS - 2))

/** A zeroed histogram is empty. */
struct latency {
	uint64_t counts[LATENCY_BUCKETS]; /* not cumulative */
	uint64_t sum_ns;
};

/** latency_bucket - return the first bucket whose bound exceeds @took_ns, or the last bucket. */
static inline size_t latency_bucket(uint64_t took_ns)
{
	const uint64_t ns = took_ns < LATENCY_LAST_BOUND_NS ? took_ns : LATENCY_LAST_BOUND_NS;

	return (size_t)(63 - __builtin_clzll(ns | (LATENCY_FIRST_BOUND_NS - 1))) -
	       (LATENCY_FIRST_BIT - 1);
}

/** latency_add - record one duration. No other thread may read @latency concurrently. */
static inline void latency_add(struct latency *latency, uint64_t took_ns)
{
	latency->counts[latency_bucket(took_ns)]++;
	latency->sum_ns += took_ns;
}
