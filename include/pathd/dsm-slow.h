/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects a path that is much slower than its peers, the other usable paths of its path group.
 *
 * The I/O counters only raise a suspicion, because the paths carry different requests. Rounds of
 * test reads decide: each round reads the same block on all peers at the same time. A slow LUN or
 * an overloaded host delays all reads of a round, or a different one in each round.
 *
 * Every comparison is with the slowest path of the faster half. So at most half of the peers can
 * be slow.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pathd/dsm-path.h"

#define DSM_SLOW_PEERS_MAX 64
#define DSM_SLOW_READ_FAILED UINT64_MAX

enum dsm_slow_state {
	DSM_SLOW_NORMAL,
	DSM_SLOW_SUSPECT,  /* the counters show a high latency; test reads are needed */
	DSM_SLOW_OUTLIER,  /* the first test reads agree; load-aware policies skip the path */
	DSM_SLOW_MARGINAL, /* the path has stayed slow; no policy uses it while a peer works */
};

/** The completed reads and writes of a path. */
struct dsm_io_totals {
	uint64_t ios;
	uint64_t bytes;
	uint64_t waited_us; /* sum of their latencies */
};

/** The growth of struct dsm_io_totals per microsecond. */
struct dsm_io_rate {
	double ios;
	double bytes;
	double depth; /* mean number of outstanding requests */
};

/** The state of one path. Zero it before use. */
struct dsm_slow {
	enum dsm_slow_state state;
	struct dsm_io_rate rate; /* between the last two samples */
	uint64_t sampled_ms;     /* 0: never */
	uint64_t latency_us;     /* mean of its recent test reads; valid from DSM_SLOW_OUTLIER on */
	uint64_t peer_latency_us; /* likewise, of the peers that they were compared with */
	/* Private. */
	struct dsm_io_totals totals;
	uint64_t excess_us;    /* by how much the counters showed it to be slower than its peers */
	uint64_t since_ms;     /* start of the suspicion, or of the marginal state */
	uint64_t cleared_ms;   /* end of the last suspicion; 0: none */
	uint64_t recovered_ms; /* end of the last marginal state; 0: none */
	uint32_t backoff_ms;   /* no new suspicion for this long after ->cleared_ms */
	int slow_samples;
	int score; /* rises with each slow test read, and falls faster with each other one */
};

/** A usable path of the active path group. */
struct dsm_slow_peer {
	struct dsm_slow *path;
	struct dsm_io_rate nexus; /* for dsm_slow_compare(): the sum over all LUNs of its nexus */
	uint64_t read_us;         /* for dsm_slow_on_reads(): latency, or DSM_SLOW_READ_FAILED */
};

/** Updates ->rate from the current counters of the path. */
void dsm_slow_sample(struct dsm_slow *path, const struct dsm_io_totals *totals, uint64_t now_ms);

/** Compares the rates of the peers. Call it once after each sample. @count: 0 .. DSM_SLOW_PEERS_MAX */
void dsm_slow_compare(const struct dsm_slow_peer *peers, size_t count, uint64_t now_ms);

/**
 * Applies a round of test reads. Rounds are needed while any peer is not DSM_SLOW_NORMAL.
 * @count: 1 .. DSM_SLOW_PEERS_MAX
 */
void dsm_slow_on_reads(const struct dsm_slow_peer *peers, size_t count,
		       const struct dsm_path_config *config, uint64_t now_ms);

/** Returns whether the next test reads may change the state soon, so that they should be frequent. */
bool dsm_slow_is_undecided(const struct dsm_slow *path);

/** Returns the path to DSM_SLOW_NORMAL. */
void dsm_slow_clear(struct dsm_slow *path, uint64_t now_ms);
