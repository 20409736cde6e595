/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The rules for slow paths; see dsm-slow.h. All limits are our own. */
#include <assert.h>

#include "base/array.h"
#include "pathd/dsm-slow.h"

#define SLOW_FACTOR 3
#define SLOW_MARGIN_US 2000 /* smaller differences are normal between equal paths */
#define LOAD_FACTOR 2       /* tolerance for a latency that the load explains */
#define PAUSE_MAX_MS 900    /* a shorter pause between completions is part of the next sample */
#define SLOW_SAMPLES 2      /* consecutive samples that raise a suspicion */

/*
 * If half of the reads on a healthy path are slow by chance, one suspicion in ten million reaches
 * SCORE_MARGINAL.
 */
#define SCORE_OUTLIER 2
#define SCORE_UNLOADED 12 /* at the start of the unload test, which a lower score ends */
#define SCORE_MARGINAL 24
#define SCORE_PENALTY 4
#define MARGINAL_AFTER_MS 4000
#define SCORE_OVERDUE 8 /* enough for an unload test if the rounds are long */
#define OVERDUE_AFTER_MS 20000

/* A path that loses packets stalls from time to time. One slow read in five is enough. */
#define STALL_GAIN 4
#define STALL_SCORE 32

#define LARGE_LOAD_BYTES 16384 /* with less data in flight, the bandwidth hardly matters */
#define NARROW_SCORE 5         /* from here on, the path counts as having a low bandwidth */
#define ALONE_DEPTH_MAX 5      /* see is_behind_own_queue() */
#define UNLOAD_ROUNDS_MIN 30 /* before a faster peer counts; it must outlast a burst of the load */
#define UNLOAD_ROUNDS_MAX 60
#define EXCUSE_MS (15 * 60 * 1000) /* limits the unload tests of a healthy, saturated path */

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
	path->suspicion = (struct dsm_slow_suspicion){ 0 };
}

/* ---- the counters ---- */

void dsm_slow_sample(struct dsm_slow *path, const struct dsm_io_totals *totals, uint64_t now_ms)
{
	const struct dsm_io_totals *old = &path->totals;
	const double elapsed_us = (double)(now_ms - path->counted_ms) * 1000;

	path->rate = (struct dsm_io_rate){ 0 };
	/* The counters start again when the kernel creates a new disk for the path. */
	if (path->sampled_ms != 0 && now_ms > path->counted_ms && totals->ios > old->ios &&
	    totals->bytes > old->bytes && totals->waited_us >= old->waited_us)
		path->rate = (struct dsm_io_rate){
			.ios = (double)(totals->ios - old->ios) / elapsed_us,
			.bytes = (double)(totals->bytes - old->bytes) / elapsed_us,
			.depth = (double)(totals->waited_us - old->waited_us) / elapsed_us,
		};
	/* Requests that take longer than a sample complete in bursts, which would inflate the rates. */
	if (totals->ios != old->ios || now_ms - path->counted_ms >= PAUSE_MAX_MS)
		path->counted_ms = now_ms;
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

static double latency_of(const struct dsm_io_rate *rate)
{
	return rate->depth / rate->ios;
}

/* A longer queue alone proves nothing, but a nexus that completes more work has a reason for it. */
static enum dsm_slow_evidence weigh(uint64_t latency_us, const struct dsm_io_rate *nexus,
				    const struct dsm_slow_peer *peer)
{
	const double peer_us = latency_of(&peer->path->rate);

	if (!is_slow(latency_us, (uint64_t)peer_us))
		return DSM_SLOW_NO_EVIDENCE;
	if ((double)latency_us > LOAD_FACTOR * peer_us * load_ratio(nexus, &peer->nexus))
		return DSM_SLOW_UNEXPLAINED;
	if (nexus->ios > LOAD_FACTOR * peer->nexus.ios ||
	    nexus->bytes > LOAD_FACTOR * peer->nexus.bytes)
		return DSM_SLOW_NO_EVIDENCE;
	return DSM_SLOW_QUEUED;
}

static bool is_excused(const struct dsm_slow *path, uint64_t latency_us, uint64_t now_ms)
{
	return !is_slow(latency_us, now_ms < path->excused_until_ms ? path->excused_us : 0);
}

/*
 * With failover, an unload test moves the I/O off the path that the administrator has chosen. It is
 * not repeated while the path completes about as much work as when it passed the test.
 */
static void extend_excuse(const struct dsm_slow_peer *own, uint64_t now_ms)
{
	struct dsm_slow *path = own->path;

	if (now_ms < path->excused_until_ms && path->excused_bytes > 0 &&
	    LOAD_FACTOR * own->nexus.bytes >= path->excused_bytes)
		path->excused_until_ms = now_ms + EXCUSE_MS;
}

static void on_sample(const struct dsm_slow_peer *own, enum dsm_slow_evidence evidence,
		      uint64_t peer_us, uint64_t now_ms)
{
	struct dsm_slow *path = own->path;
	struct dsm_slow_suspicion *suspicion = &path->suspicion;
	const uint64_t latency_us = (uint64_t)latency_of(&path->rate);
	const bool is_first = path->state == DSM_SLOW_NORMAL && suspicion->slow_samples == 0;

	if (path->state >= DSM_SLOW_UNLOADED)
		return;
	if (evidence == DSM_SLOW_NO_EVIDENCE ||
	    (evidence != DSM_SLOW_UNEXPLAINED && is_excused(path, latency_us, now_ms))) {
		if (suspicion->slow_samples > 0 && --suspicion->slow_samples == 0 &&
		    suspicion->stall_score == 0)
			dsm_slow_clear(path, now_ms);
		return;
	}
	if (is_first || evidence < suspicion->evidence)
		suspicion->evidence = evidence;
	/* One stalled request inflates a sample, so use the smallest. */
	if (is_first || latency_us - peer_us < suspicion->excess_us)
		suspicion->excess_us = latency_us - peer_us;
	suspicion->loaded_us = latency_us;
	suspicion->load = own->nexus;
	suspicion->slow_samples = MIN_OF(suspicion->slow_samples + 1, SLOW_SAMPLES);
	if (path->state == DSM_SLOW_NORMAL && suspicion->slow_samples == SLOW_SAMPLES &&
	    now_ms - path->cleared_ms >= path->backoff_ms) {
		path->state = DSM_SLOW_SUSPECT;
		/* The first reads of an idle peer are slow, until its TCP window has opened. */
		suspicion->stall_score = evidence == DSM_SLOW_ALONE ? STALL_GAIN : 0;
		path->since_ms = now_ms;
	}
}

static void count_sample(int *consecutive, bool matches)
{
	*consecutive = matches ? MIN_OF(*consecutive + 1, SLOW_SAMPLES) : 0;
}

/*
 * Compares the last sample of the loaded path with a @peer that has the load now. @peer is NULL if
 * the map is idle.
 */
static void on_unloaded_sample(const struct dsm_slow_peer *own, const struct dsm_slow_peer *peer)
{
	struct dsm_slow_suspicion *suspicion = &own->path->suspicion;

	count_sample(&suspicion->slow_samples, peer && weigh(suspicion->loaded_us, &suspicion->load,
							     peer) == DSM_SLOW_UNEXPLAINED);
	count_sample(&suspicion->quiet_samples,
		     own->nexus.ios <= 0 ||
			     (peer && load_ratio(&own->nexus, &peer->nexus) <= LOAD_FACTOR));
}

void dsm_slow_compare(const struct dsm_slow_peer *peers, size_t count, uint64_t now_ms)
{
	const struct dsm_slow_peer *active[DSM_SLOW_PEERS_MAX] = { 0 };
	uint64_t latencies_us[DSM_SLOW_PEERS_MAX] = { 0 };
	size_t active_count = 0, reserves = 0, unloaded = 0;
	size_t median;

	assert(count <= DSM_SLOW_PEERS_MAX);
	for (size_t i = 0; i < count; i++) {
		const struct dsm_slow *path = peers[i].path;

		reserves += peers[i].is_reserve;
		unloaded += path->state == DSM_SLOW_UNLOADED;
		if (path->rate.ios <= 0 || path->state == DSM_SLOW_UNLOADED)
			continue;
		active[active_count] = &peers[i];
		latencies_us[active_count++] = (uint64_t)latency_of(&path->rate);
	}
	median = lower_median(latencies_us, active_count);
	for (size_t i = 0; i < count; i++)
		if (peers[i].path->state == DSM_SLOW_UNLOADED)
			on_unloaded_sample(&peers[i], active[median]);
	/* A standby may be slow by design. The I/O of an unload test raises no suspicion against it. */
	if (active_count == 1 && reserves > 0 && reserves == count - 1 && unloaded == 0 &&
	    !active[0]->is_reserve) {
		extend_excuse(active[0], now_ms);
		on_sample(active[0], DSM_SLOW_ALONE, 0, now_ms);
	}
	if (active_count < 2)
		return;
	for (size_t i = 0; i < active_count; i++)
		on_sample(active[i], weigh(latencies_us[i], &active[i]->nexus, active[median]),
			  latencies_us[median], now_ms);
}

/* ---- the test reads ---- */

/* The result of a round for one path, and for the peer that it is compared with. */
struct round {
	uint64_t read_us, peer_us; /* ->read_us is DSM_SLOW_READ_FAILED if either read has failed */
	/* How much later the large read has completed. No queue delays it further. 0: unknown */
	uint64_t transfer_us, peer_transfer_us;
	uint64_t fastest_us, slowest_us; /* of the reads on the other paths that are in use */
	uint64_t slowest_transfer_us;    /* of the transfers on those paths */
};

static bool has_high_latency(const struct round *round)
{
	return round->read_us != DSM_SLOW_READ_FAILED && is_slow(round->read_us, round->peer_us);
}

static bool has_low_bandwidth(const struct round *round)
{
	return is_slow(round->transfer_us, round->peer_transfer_us);
}

static bool is_narrow(const struct dsm_slow *path)
{
	return path->suspicion.narrow_score >= NARROW_SCORE;
}

static void add_to_mean(uint64_t *mean_us, uint64_t latency_us, bool first)
{
	*mean_us = first ? latency_us : (*mean_us * (MEAN_READS - 1) + latency_us) / MEAN_READS;
}

static void count_slow_read(struct dsm_slow *path, const struct round *round)
{
	const bool large = has_low_bandwidth(round);
	const bool first = path->suspicion.score == 0 &&
			   path->suspicion.stall_score <= 2 * STALL_GAIN;

	add_to_mean(&path->latency_us, round->read_us + (large ? round->transfer_us : 0), first);
	add_to_mean(&path->peer_latency_us, round->peer_us + (large ? round->peer_transfer_us : 0),
		    first);
	path->suspicion.score = MIN_OF(path->suspicion.score + 1, SCORE_MARGINAL);
}

static void count_bandwidth(struct dsm_slow_suspicion *suspicion, const struct round *round)
{
	if (has_low_bandwidth(round))
		suspicion->narrow_score = MIN_OF(suspicion->narrow_score + 1, 2 * NARROW_SCORE);
	else
		suspicion->narrow_score = MAX_OF(suspicion->narrow_score - 1, 0);
}

static void set_marginal(struct dsm_slow *path, uint64_t now_ms)
{
	path->state = DSM_SLOW_MARGINAL;
	path->since_ms = now_ms;
}

/* Ends the suspicion. Only a much higher latency than @latency_us can soon raise a weak one again. */
static void excuse(struct dsm_slow *path, uint64_t latency_us, uint64_t now_ms)
{
	path->excused_us = latency_us;
	path->excused_until_ms = now_ms + EXCUSE_MS;
	path->excused_bytes = 0;
	dsm_slow_clear(path, now_ms);
}

/* A path that the policy skips has no I/O, so its counters cannot confirm the suspicion again. */
static bool counters_agree(const struct dsm_slow *path)
{
	return path->suspicion.slow_samples == SLOW_SAMPLES || path->rate.ios <= 0;
}

static double bytes_in_flight(const struct dsm_io_rate *load)
{
	return at_least_one(load->depth) * load->bytes / load->ios;
}

/*
 * A path that handles all I/O is always slower than its idle peers, and its unload test overrides
 * the order that the administrator has chosen. So the delay must be well above the time that the
 * slowest peer would need for the same queue. A deep queue takes far less time for each request than
 * a single read does, so only a few requests count.
 */
static bool is_behind_own_queue(const struct dsm_io_rate *load, const struct round *round)
{
	const double requests = MIN_OF(at_least_one(load->depth), (double)ALONE_DEPTH_MAX);
	const double transfers = bytes_in_flight(load) / DSM_SLOW_LARGE_BYTES;

	return (double)round->read_us <=
	       LOAD_FACTOR * (requests * (double)round->slowest_us +
			      transfers * (double)round->slowest_transfer_us);
}

static bool is_slow_round(const struct dsm_slow_suspicion *suspicion, const struct round *round)
{
	if (has_low_bandwidth(round))
		return true;
	return has_high_latency(round) && (suspicion->evidence != DSM_SLOW_ALONE ||
					   !is_behind_own_queue(&suspicion->load, round));
}

/*
 * Without an unload test, the read must show at least half of the delay that the counters showed. A
 * read that only waits for the rest of a slow request, on a target that executes one command at a
 * time, often does not.
 */
static bool confirms(const struct dsm_slow_suspicion *suspicion, const struct round *round)
{
	if (!is_slow_round(suspicion, round))
		return false;
	return suspicion->evidence != DSM_SLOW_UNEXPLAINED || has_low_bandwidth(round) ||
	       round->read_us - round->peer_us >= suspicion->excess_us / 2;
}

/* On an overloaded host, or with a slow LUN, the peers stall as often. */
static void count_stall(struct dsm_slow *path, const struct round *round, uint64_t now_ms)
{
	struct dsm_slow_suspicion *suspicion = &path->suspicion;

	if (round->read_us == DSM_SLOW_READ_FAILED || is_slow(round->fastest_us, round->read_us) ||
	    is_excused(path, suspicion->loaded_us, now_ms))
		suspicion->stall_score = 0;
	else if (is_slow_round(suspicion, round))
		suspicion->stall_score = MIN_OF(suspicion->stall_score + STALL_GAIN, STALL_SCORE);
	else
		suspicion->stall_score = MAX_OF(suspicion->stall_score - 1, 0);
}

/* One round can fail by chance, so the excused latency of a path without busy peers only doubles. */
static void dismiss(struct dsm_slow *path, uint64_t now_ms)
{
	const uint64_t before_us = now_ms < path->excused_until_ms ? path->excused_us : 0;

	if (path->suspicion.evidence == DSM_SLOW_ALONE)
		excuse(path, MIN_OF(2 * before_us + SLOW_MARGIN_US, path->suspicion.loaded_us),
		       now_ms);
	else
		dsm_slow_clear(path, now_ms);
}

/* A path that is slow only under load passes the test reads whenever the policy skips it. */
static bool keeps_relapsing(const struct dsm_slow *path)
{
	return path->backoff_ms == BACKOFF_MAX_MS &&
	       path->since_ms - path->cleared_ms <= 2 * BACKOFF_MAX_MS;
}

/* Behind the queue of a very slow path, a round can take seconds. Without it, the rest is quick. */
static void conclude(struct dsm_slow *path, uint64_t now_ms)
{
	struct dsm_slow_suspicion *suspicion = &path->suspicion;
	const bool is_confirmed = suspicion->score == SCORE_MARGINAL;
	const bool is_overdue = suspicion->score >= SCORE_OVERDUE &&
				now_ms - path->since_ms >= OVERDUE_AFTER_MS;
	const bool stalls = suspicion->stall_score == STALL_SCORE &&
			    suspicion->score < SCORE_OVERDUE;

	if (!counters_agree(path) || now_ms - path->since_ms < MARGINAL_AFTER_MS)
		return;
	/* If its queue has recently explained such a latency, only another unload test can decide. */
	if (is_confirmed && suspicion->evidence == DSM_SLOW_UNEXPLAINED &&
	    !is_excused(path, suspicion->loaded_us, now_ms)) {
		set_marginal(path, now_ms);
	} else if (is_confirmed || is_overdue || stalls || is_narrow(path)) {
		path->state = DSM_SLOW_UNLOADED;
		suspicion->score = SCORE_UNLOADED;
		suspicion->slow_samples = 0;
	}
}

static void on_suspect_read(struct dsm_slow *path, const struct round *round, bool may_be_marginal,
			    uint64_t now_ms)
{
	struct dsm_slow_suspicion *suspicion = &path->suspicion;
	const bool is_unexplained = suspicion->evidence == DSM_SLOW_UNEXPLAINED;

	count_bandwidth(suspicion, round);
	count_stall(path, round, now_ms);
	if (confirms(suspicion, round))
		count_slow_read(path, round);
	else
		suspicion->score = MAX_OF(suspicion->score - SCORE_PENALTY, 0);
	if (suspicion->score == 0 && (suspicion->stall_score == 0 || !may_be_marginal)) {
		dismiss(path, now_ms);
		return;
	}
	if (suspicion->score == 0)
		path->state = DSM_SLOW_SUSPECT;
	if (suspicion->score >= SCORE_OUTLIER && is_unexplained &&
	    !(may_be_marginal && keeps_relapsing(path)))
		path->state = DSM_SLOW_OUTLIER;
	if (may_be_marginal)
		conclude(path, now_ms);
	else if (path->state == DSM_SLOW_SUSPECT && !is_unexplained)
		excuse(path, suspicion->loaded_us, now_ms);
}

/*
 * The load may have changed just as the peer took it, so only a repetition counts. The first time is
 * recorded like a recovery, and the path is therefore held after the second.
 */
static void on_faster_peer(struct dsm_slow *path, const struct dsm_path_config *config,
			   uint64_t now_ms)
{
	if (path->recovered_ms != 0 && now_ms - path->recovered_ms < config->marginal_window_ms) {
		set_marginal(path, now_ms);
		return;
	}
	path->recovered_ms = now_ms;
	dsm_slow_clear(path, now_ms);
}

static void pass_unload_test(struct dsm_slow *path, uint64_t now_ms)
{
	const struct dsm_slow_suspicion suspicion = path->suspicion;

	excuse(path, suspicion.loaded_us, now_ms);
	if (suspicion.evidence == DSM_SLOW_ALONE)
		path->excused_bytes = suspicion.load.bytes;
}

/*
 * The path is slow if it stays so without its load, or if a peer handles that load much faster. It
 * is healthy if the load makes a peer as slow.
 */
static void on_unloaded_read(struct dsm_slow *path, const struct round *round,
			     const struct dsm_path_config *config, uint64_t now_ms)
{
	struct dsm_slow_suspicion *suspicion = &path->suspicion;
	const bool is_still_slow = has_high_latency(round) || has_low_bandwidth(round);
	const bool peer_is_as_slow = !is_still_slow && round->slowest_us != DSM_SLOW_READ_FAILED &&
				     !is_slow(path->latency_us, round->slowest_us);

	count_bandwidth(suspicion, round);
	suspicion->rounds++;
	if (is_still_slow && (suspicion->quiet_samples == SLOW_SAMPLES ||
			      suspicion->evidence == DSM_SLOW_UNEXPLAINED))
		count_slow_read(path, round);
	else if (peer_is_as_slow)
		suspicion->score -= SCORE_PENALTY;
	if (suspicion->score < SCORE_UNLOADED)
		pass_unload_test(path, now_ms);
	else if (!config->marginal || suspicion->rounds == UNLOAD_ROUNDS_MAX)
		excuse(path, suspicion->loaded_us, now_ms);
	else if (suspicion->score == SCORE_MARGINAL)
		set_marginal(path, now_ms);
	else if (suspicion->slow_samples == SLOW_SAMPLES && suspicion->rounds >= UNLOAD_ROUNDS_MIN)
		on_faster_peer(path, config, now_ms);
}

/* A path that is slow only under load passes the test reads. The hold time keeps it from flapping. */
static bool is_held(const struct dsm_slow *path, const struct dsm_path_config *config,
		    uint64_t now_ms)
{
	return path->recovered_ms != 0 &&
	       path->since_ms - path->recovered_ms < config->marginal_window_ms &&
	       now_ms - path->since_ms < config->marginal_hold_ms;
}

/* After a pause, TCP's slow start needs two more round trips for the large read. */
static bool shows_recovery(const struct dsm_slow *path, const struct round *round)
{
	if (round->read_us == DSM_SLOW_READ_FAILED)
		return true;
	if (!has_recovered(round->read_us, round->peer_us))
		return false;
	return !is_narrow(path) || has_recovered(round->transfer_us, round->peer_transfer_us) ||
	       round->transfer_us <= 2 * round->read_us + round->peer_transfer_us;
}

static void on_marginal_read(struct dsm_slow *path, const struct round *round,
			     const struct dsm_path_config *config, uint64_t now_ms)
{
	struct dsm_slow_suspicion *suspicion = &path->suspicion;

	if (shows_recovery(path, round))
		suspicion->score = MAX_OF(suspicion->score - SCORE_PENALTY, 0);
	else
		count_slow_read(path, round);
	if (!config->marginal || (suspicion->score == 0 && !is_held(path, config, now_ms)))
		dsm_slow_clear(path, now_ms);
}

/* Too many paths can be slow after one of the others has failed. Marginal paths stay slow first. */
static void keep_half_in_use(const struct dsm_slow_peer *peers, size_t count, uint64_t now_ms)
{
	static const enum dsm_slow_state order[] = { DSM_SLOW_MARGINAL, DSM_SLOW_UNLOADED,
						     DSM_SLOW_OUTLIER };
	size_t avoided = 0;

	for (size_t at = 0; at < ARRAY_SIZE(order); at++)
		for (size_t i = 0; i < count; i++)
			if (peers[i].path->state == order[at] && ++avoided > count / 2)
				dsm_slow_clear(peers[i].path, now_ms);
}

/* Leaves @transfers_us zeroed unless all reads of the round have succeeded. */
static void measure_transfers(const struct dsm_slow_peer *peers, size_t count,
			      uint64_t *transfers_us)
{
	for (size_t i = 0; i < count; i++)
		if (peers[i].read_us == DSM_SLOW_READ_FAILED ||
		    peers[i].large_read_us == DSM_SLOW_READ_FAILED)
			return;
	for (size_t i = 0; i < count; i++)
		transfers_us[i] = MAX_OF(peers[i].large_read_us, peers[i].read_us) -
				  peers[i].read_us;
}

static void find_extremes(const struct dsm_slow_peer *peers, size_t count, size_t own,
			  const uint64_t *transfers_us, struct round *round)
{
	round->fastest_us = DSM_SLOW_READ_FAILED;
	round->slowest_us = round->slowest_transfer_us = 0;
	for (size_t i = 0; i < count; i++) {
		if (i == own || peers[i].path->state >= DSM_SLOW_UNLOADED)
			continue;
		round->fastest_us = MIN_OF(round->fastest_us, peers[i].read_us);
		round->slowest_us = MAX_OF(round->slowest_us, peers[i].read_us);
		round->slowest_transfer_us = MAX_OF(round->slowest_transfer_us, transfers_us[i]);
	}
}

void dsm_slow_on_reads(const struct dsm_slow_peer *peers, size_t count,
		       const struct dsm_path_config *config, uint64_t now_ms)
{
	uint64_t reads_us[DSM_SLOW_PEERS_MAX] = { 0 }, transfers_us[DSM_SLOW_PEERS_MAX] = { 0 };
	struct round round = { 0 };

	assert(count <= DSM_SLOW_PEERS_MAX);
	for (size_t i = 0; i < count; i++)
		reads_us[i] = peers[i].read_us;
	measure_transfers(peers, count, transfers_us);
	round.peer_us = reads_us[lower_median(reads_us, count)];
	round.peer_transfer_us = transfers_us[lower_median(transfers_us, count)];
	for (size_t i = 0; i < count; i++) {
		struct dsm_slow *path = peers[i].path;

		/* If the median read has failed, no path is slower than it. */
		round.read_us = MAX_OF(reads_us[i], round.peer_us);
		round.transfer_us = transfers_us[i];
		find_extremes(peers, count, i, transfers_us, &round);
		if (path->state == DSM_SLOW_MARGINAL)
			on_marginal_read(path, &round, config, now_ms);
		else if (path->state == DSM_SLOW_UNLOADED)
			on_unloaded_read(path, &round, config, now_ms);
		else if (path->state != DSM_SLOW_NORMAL)
			on_suspect_read(path, &round, config->marginal, now_ms);
	}
	keep_half_in_use(peers, count, now_ms);
}

bool dsm_slow_is_undecided(const struct dsm_slow *path)
{
	const int score = path->suspicion.score;

	if (path->state == DSM_SLOW_MARGINAL)
		return score > 0 && score < SCORE_MARGINAL;
	return path->state != DSM_SLOW_NORMAL && score < SCORE_MARGINAL;
}

bool dsm_slow_needs_large_reads(const struct dsm_slow *path)
{
	if (path->state == DSM_SLOW_MARGINAL)
		return is_narrow(path);
	return path->state != DSM_SLOW_NORMAL &&
	       bytes_in_flight(&path->suspicion.load) >= LARGE_LOAD_BYTES;
}
