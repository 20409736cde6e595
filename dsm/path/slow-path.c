/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The rules for slow paths; see dsm-slow.h. All limits are our own. */
#include <assert.h>

#include "base/array.h"
#include "pathd/dsm-slow.h"

#define SLOW_FACTOR 3
#define SLOW_MARGIN_US 2000 /* smaller differences are normal between equal paths */
#define LOAD_FACTOR 2       /* tolerance for a latency that the load explains */
#define SLOW_SAMPLES 2      /* consecutive samples that raise a suspicion */

/*
 * If half of the reads on a healthy path are slow by chance, one suspicion in ten million reaches
 * SCORE_MARGINAL.
 */
#define SCORE_OUTLIER 2
#define SCORE_MARGINAL 24
#define SCORE_PENALTY 4
#define MARGINAL_AFTER_MS 4000

#define BACKOFF_FIRST_MS 250U
#define BACKOFF_MAX_MS 4000U
#define MEAN_READS 4 /* in the moving average of the reported latencies */

static bool is_slow(uint64_t latency_us, uint64_t peer_us)
{
	return latency_us > SLOW_FACTOR * peer_us + SLOW_MARGIN_US;
}

static bool has_recovered(uint64_t latency_us, uint64_t peer_us)
{
	return latency_us <= (SLOW_FACTOR * peer_us + SLOW_MARGIN_US) / 2;
}

/* Returns the index of the greatest value in the lower half. With an odd count, that is the median. */
static size_t lower_median(const uint64_t *values, size_t count)
{
	size_t median = 0;

	for (size_t i = 0; i < count; i++) {
		size_t rank = 0;

		for (size_t j = 0; j < count; j++)
			rank += values[j] < values[i] || (values[j] == values[i] && j < i);
		if (rank == (count - 1) / 2)
			median = i;
	}
	return median;
}

void dsm_slow_clear(struct dsm_slow *path, uint64_t now_ms)
{
	if (path->state == DSM_SLOW_NORMAL)
		return;
	if (path->state == DSM_SLOW_MARGINAL)
		path->recovered_ms = now_ms;
	if (now_ms - path->cleared_ms > 2 * BACKOFF_MAX_MS)
		path->backoff_ms = 0;
	path->backoff_ms = MIN_OF(2 * path->backoff_ms + BACKOFF_FIRST_MS, BACKOFF_MAX_MS);
	path->cleared_ms = now_ms;
	path->state = DSM_SLOW_NORMAL;
	path->slow_samples = 0;
	path->score = 0;
}

/* ---- the counters ---- */

void dsm_slow_sample(struct dsm_slow *path, const struct dsm_io_totals *totals, uint64_t now_ms)
{
	const struct dsm_io_totals *old = &path->totals;
	const double elapsed_us = (double)(now_ms - path->sampled_ms) * 1000;

	path->rate = (struct dsm_io_rate){ 0 };
	/* The counters start again when the kernel creates a new disk for the path. */
	if (path->sampled_ms != 0 && now_ms > path->sampled_ms && totals->ios > old->ios &&
	    totals->bytes > old->bytes && totals->waited_us >= old->waited_us)
		path->rate = (struct dsm_io_rate){
			.ios = (double)(totals->ios - old->ios) / elapsed_us,
			.bytes = (double)(totals->bytes - old->bytes) / elapsed_us,
			.depth = (double)(totals->waited_us - old->waited_us) / elapsed_us,
		};
	path->totals = *totals;
	path->sampled_ms = now_ms;
}

static double at_least_one(double value)
{
	return value > 1 ? value : 1;
}

/*
 * Returns how many times longer a request would take on @nexus than on an equal @peer, because it
 * finds more or larger requests ahead of it. With round robin, the whole queue often collects on
 * one of two equal paths.
 */
static double load_ratio(const struct dsm_io_rate *nexus, const struct dsm_io_rate *peer)
{
	return at_least_one(nexus->depth / at_least_one(peer->depth)) *
	       at_least_one((nexus->bytes / nexus->ios) / (peer->bytes / peer->ios));
}

static void on_sample(struct dsm_slow *path, bool slow, uint64_t excess_us, uint64_t now_ms)
{
	if (path->state == DSM_SLOW_MARGINAL)
		return;
	if (!slow) {
		if (path->slow_samples > 0 && --path->slow_samples == 0)
			dsm_slow_clear(path, now_ms);
		return;
	}
	/* One stalled request inflates a sample, so use the smaller of the last two. */
	path->excess_us = path->slow_samples > 0 && path->excess_us < excess_us ? path->excess_us
										: excess_us;
	path->slow_samples = MIN_OF(path->slow_samples + 1, SLOW_SAMPLES);
	if (path->state == DSM_SLOW_NORMAL && path->slow_samples == SLOW_SAMPLES &&
	    now_ms - path->cleared_ms >= path->backoff_ms) {
		path->state = DSM_SLOW_SUSPECT;
		path->since_ms = now_ms;
	}
}

void dsm_slow_compare(const struct dsm_slow_peer *peers, size_t count, uint64_t now_ms)
{
	const struct dsm_slow_peer *active[DSM_SLOW_PEERS_MAX];
	uint64_t latencies_us[DSM_SLOW_PEERS_MAX];
	size_t active_count = 0;
	size_t median;

	assert(count <= DSM_SLOW_PEERS_MAX);
	for (size_t i = 0; i < count; i++) {
		const struct dsm_io_rate *rate = &peers[i].path->rate;

		if (rate->ios <= 0)
			continue;
		active[active_count] = &peers[i];
		latencies_us[active_count++] = (uint64_t)(rate->depth / rate->ios);
	}
	if (active_count < 2)
		return;
	median = lower_median(latencies_us, active_count);
	for (size_t i = 0; i < active_count; i++) {
		const uint64_t peer_us = latencies_us[median];
		const double explained_us = (double)peer_us *
					    load_ratio(&active[i]->nexus, &active[median]->nexus);
		const bool slow = is_slow(latencies_us[i], peer_us) &&
				  (double)latencies_us[i] > LOAD_FACTOR * explained_us;

		on_sample(active[i]->path, slow, slow ? latencies_us[i] - peer_us : 0, now_ms);
	}
}

/* ---- the test reads ---- */

static void add_to_mean(uint64_t *mean_us, uint64_t latency_us, bool first)
{
	*mean_us = first ? latency_us : (*mean_us * (MEAN_READS - 1) + latency_us) / MEAN_READS;
}

static void count_slow_read(struct dsm_slow *path, uint64_t read_us, uint64_t peer_us)
{
	add_to_mean(&path->latency_us, read_us, path->score == 0);
	add_to_mean(&path->peer_latency_us, peer_us, path->score == 0);
	path->score = MIN_OF(path->score + 1, SCORE_MARGINAL);
}

/* A path that the policy skips has no I/O, so its counters cannot confirm the suspicion again. */
static bool counters_agree(const struct dsm_slow *path)
{
	return path->slow_samples == SLOW_SAMPLES || path->rate.ios <= 0;
}

/*
 * The read must show at least half of the delay that the counters showed. A read that only waits
 * for the rest of a slow request, on a target that executes one command at a time, often does not.
 */
static void on_suspect_read(struct dsm_slow *path, uint64_t read_us, uint64_t peer_us,
			    bool may_be_marginal, uint64_t now_ms)
{
	if (read_us != DSM_SLOW_READ_FAILED && is_slow(read_us, peer_us) &&
	    read_us - peer_us >= path->excess_us / 2)
		count_slow_read(path, read_us, peer_us);
	else
		path->score -= SCORE_PENALTY;
	if (path->score <= 0) {
		dsm_slow_clear(path, now_ms);
	} else if (may_be_marginal && path->score == SCORE_MARGINAL && counters_agree(path) &&
		   now_ms - path->since_ms >= MARGINAL_AFTER_MS) {
		path->state = DSM_SLOW_MARGINAL;
		path->since_ms = now_ms;
	} else if (path->score >= SCORE_OUTLIER) {
		path->state = DSM_SLOW_OUTLIER;
	}
}

/* A path that is slow only under load passes the test reads. The hold time keeps it from flapping. */
static bool is_held(const struct dsm_slow *path, const struct dsm_path_config *config,
		    uint64_t now_ms)
{
	return path->recovered_ms != 0 &&
	       path->since_ms - path->recovered_ms < config->marginal_window_ms &&
	       now_ms - path->since_ms < config->marginal_hold_ms;
}

static void on_marginal_read(struct dsm_slow *path, uint64_t read_us, uint64_t peer_us,
			     const struct dsm_path_config *config, uint64_t now_ms)
{
	if (read_us == DSM_SLOW_READ_FAILED || has_recovered(read_us, peer_us))
		path->score = MAX_OF(path->score - SCORE_PENALTY, 0);
	else
		count_slow_read(path, read_us, peer_us);
	if (!config->marginal || (path->score == 0 && !is_held(path, config, now_ms)))
		dsm_slow_clear(path, now_ms);
}

/* Too many paths can be slow after one of the others has failed. Marginal paths stay slow first. */
static void keep_half_in_use(const struct dsm_slow_peer *peers, size_t count, uint64_t now_ms)
{
	static const enum dsm_slow_state order[] = { DSM_SLOW_MARGINAL, DSM_SLOW_OUTLIER };
	size_t avoided = 0;

	for (size_t at = 0; at < ARRAY_SIZE(order); at++)
		for (size_t i = 0; i < count; i++)
			if (peers[i].path->state == order[at] && ++avoided > count / 2)
				dsm_slow_clear(peers[i].path, now_ms);
}

void dsm_slow_on_reads(const struct dsm_slow_peer *peers, size_t count,
		       const struct dsm_path_config *config, uint64_t now_ms)
{
	uint64_t reads_us[DSM_SLOW_PEERS_MAX] = { 0 };
	uint64_t peer_us;

	assert(count <= DSM_SLOW_PEERS_MAX);
	for (size_t i = 0; i < count; i++)
		reads_us[i] = peers[i].read_us;
	peer_us = reads_us[lower_median(reads_us, count)];
	for (size_t i = 0; i < count; i++) {
		struct dsm_slow *path = peers[i].path;

		/* If the median read has failed, no path is slower than it. */
		if (path->state == DSM_SLOW_MARGINAL)
			on_marginal_read(path, MAX_OF(reads_us[i], peer_us), peer_us, config,
					 now_ms);
		else if (path->state != DSM_SLOW_NORMAL)
			on_suspect_read(path, MAX_OF(reads_us[i], peer_us), peer_us,
					config->marginal, now_ms);
	}
	keep_half_in_use(peers, count, now_ms);
}

bool dsm_slow_is_undecided(const struct dsm_slow *path)
{
	if (path->state == DSM_SLOW_MARGINAL)
		return path->score > 0 && path->score < SCORE_MARGINAL;
	return path->state != DSM_SLOW_NORMAL && path->score < SCORE_MARGINAL;
}
