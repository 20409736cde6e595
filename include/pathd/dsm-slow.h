/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects a path that is much slower than its peers, the other paths that could take its I/O.
 *
 * The I/O counters only raise a suspicion, because the paths carry different requests. Rounds of
 * test reads decide: each round reads the same block on all peers at the same time. A slow LUN or
 * an overloaded host delays all reads of a round, or a different one in each round.
 *
 * A test read waits behind the queue of its path. If that queue could explain the latency, an unload
 * test decides: the peers take the path's I/O for a moment, and a healthy path is then fast.
 *
 * Every comparison is with the slowest path of the faster half. So at most half of the peers can
 * be slow.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/dsm-path.h"

#define DSM_SLOW_PEERS_MAX 64
#define DSM_SLOW_READ_FAILED UINT64_MAX
#define DSM_SLOW_LARGE_BYTES 65536 /* of the test read that measures the bandwidth */

enum dsm_slow_state {
	DSM_SLOW_NORMAL,
	DSM_SLOW_SUSPECT,  /* the counters show a high latency; test reads are needed */
	DSM_SLOW_OUTLIER,  /* the first test reads agree; load-aware policies skip the path */
	DSM_SLOW_UNLOADED, /* the unload test runs; no policy uses the path while a peer works */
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

/** What the counters show about a path, in ascending order of evidence. */
enum dsm_slow_evidence {
	DSM_SLOW_NO_EVIDENCE,
	DSM_SLOW_ALONE,       /* its latency is high, and the policy gives its peers no I/O */
	DSM_SLOW_QUEUED,      /* it is slower, but has a longer queue: a cause or an effect */
	DSM_SLOW_UNEXPLAINED, /* it is slower than its load can explain */
};

/** The evidence against a path. Private. */
struct dsm_slow_suspicion {
	enum dsm_slow_evidence evidence; /* the weakest of the slow samples */
	uint64_t excess_us; /* by how much the counters showed it to be slower than its peers */
	uint64_t loaded_us; /* its latency in the last slow sample */
	struct dsm_io_rate load; /* of its nexus in that sample */
	int slow_samples;
	int quiet_samples; /* in the unload test: its nexus had no more load than that of a peer */
	int rounds;        /* of the unload test */
	int score;        /* rises with each slow test read, and falls faster with each other one */
	int stall_score;  /* rises even if only some of the test reads are slow */
	int narrow_score; /* rises with each round that shows a low bandwidth, otherwise falls */
};

/** The state of one path. Zero it before use. */
struct dsm_slow {
	enum dsm_slow_state state;
	struct dsm_io_rate rate; /* between the last two samples */
	uint64_t sampled_ms;     /* 0: never */
	uint64_t latency_us;     /* mean of its recent test reads; valid from DSM_SLOW_OUTLIER on */
	uint64_t peer_latency_us; /* mean of its peers' test reads; valid from DSM_SLOW_OUTLIER on */
	/* Private. */
	struct dsm_io_totals totals;
	uint64_t counted_ms; /* start of the period that the next ->rate covers */
	struct dsm_slow_suspicion suspicion;
	uint64_t since_ms;     /* start of the suspicion, or of the marginal state */
	uint64_t cleared_ms;   /* end of the last suspicion; 0: none */
	uint64_t recovered_ms; /* end of the last marginal state; 0: none */
	uint32_t backoff_ms;   /* no new suspicion for this long after ->cleared_ms */
	uint64_t excused_us;   /* a latency that its own queue has explained */
	uint64_t excused_until_ms;
	double excused_bytes; /* half of this rate on its nexus extends that time; 0: nothing does */
};

/** A usable path that handles I/O, or could do so as well as those that do. */
struct dsm_slow_peer {
	struct dsm_slow *path;
	/* For dsm_slow_compare(). */
	struct dsm_io_rate nexus; /* the sum over all LUNs of its nexus */
	bool is_reserve;          /* it is not in the active path group */
	/* For dsm_slow_on_reads(): latencies, or DSM_SLOW_READ_FAILED. */
	uint64_t read_us;       /* of one block */
	uint64_t large_read_us; /* of the large read that was sent directly after it; 0: none */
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

/** Returns whether the next round should also read DSM_SLOW_LARGE_BYTES on all peers. */
bool dsm_slow_needs_large_reads(const struct dsm_slow *path);

/** Returns the path to DSM_SLOW_NORMAL. */
void dsm_slow_clear(struct dsm_slow *path, uint64_t now_ms);
