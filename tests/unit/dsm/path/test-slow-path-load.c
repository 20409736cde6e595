/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Simulates every request of a map, so that the queues follow from the policy and the paths. Each
 * situation runs with all combinations of policy, data plane, queue depth and request size.
 *
 * Known limits of the detection:
 * - An array usually serves test reads from its cache. A path that is slow only for uncached reads
 *   or for writes is detected only while the test reads wait behind those requests.
 * - A path that loses packets is detected only under a steady load. Without load it passes the test
 *   reads, so it returns to use after each marginal-hold.
 * - Test reads wait behind the queue, so detection takes up to two minutes with 8 MiB in flight on
 *   a link of 10 Mbit/s.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/dsm-slow.h"

#define PATHS 2
#define DEPTH_MAX 128
#define SECOND UINT64_C(1000000)
#define START_US (3600 * SECOND)
#define FAULT_US (START_US + 5 * SECOND)
#define RETRANSMIT_US 200000
#define COST_S 1000 /* long enough for a second unload test */

enum policy { ROUND_ROBIN, LEAST_QUEUE, FAILOVER, POLICIES };

/* A path transfers one request at a time, in order. Its round trip delays all of them in parallel. */
struct link {
	uint64_t round_trip_us;
	uint64_t mbit;
	uint64_t stall_gap_us; /* mean time from the end of a retransmission timeout to the next; 0: none */
};

struct situation {
	const char *name;
	struct link healthy;
	struct link faulty;    /* path 0 from FAULT_US on; zeroed: it stays healthy */
	struct link standby;   /* path 1; if set, only the policy failover is simulated */
	uint64_t disk_us;      /* the LUN executes one request at a time, and needs this long */
	bool disk_blocks_path; /* the path waits for the disk, as with LIO's file back end */
	uint64_t phase_s; /* the disk is slow only in every second period of this length; 0: always */
	unsigned int neighbours; /* requests of 256 KiB that another LUN keeps on path 0 */
	uint64_t least_bytes;    /* a load with less data in flight suffers too little */
	uint64_t limit_s;        /* path 0 is marginal after this time; 0: no path ever is */
	uint64_t avoided_s;      /* otherwise, the limit for unload tests in a minute */
	uint64_t lost_s;         /* if set, the limit for the throughput that COST_S seconds lose */
	unsigned int moves;      /* then also the limit for the unload tests of failover */
};

static const struct situation situations[] = {
	{ "a path with 30 times the latency is marginal", .healthy = { 10000, 10000, 0 },
	  .faulty = { 300000, 10000, 0 }, .limit_s = 30 },
	{ "a link of 10 Mbit/s is marginal", .healthy = { 1000, 1000, 0 },
	  .faulty = { 1000, 10, 0 }, .least_bytes = 32768, .limit_s = 60 },
	{ "a link of 100 Mbit/s is marginal", .healthy = { 1000, 1000, 0 },
	  .faulty = { 1000, 100, 0 }, .least_bytes = 131072, .limit_s = 30 },
	{ "a path that mostly waits for retransmissions is marginal", .healthy = { 1000, 1000, 0 },
	  .faulty = { 1000, 1000, 30000 }, .least_bytes = 65536, .limit_s = 90 },
	{ "saturated equal paths raise no alarm", .healthy = { 200, 100, 0 }, .avoided_s = 8 },
	{ "saturated paths that differ by a tenth raise no alarm", .healthy = { 200, 100, 0 },
	  .faulty = { 200, 90, 0 }, .avoided_s = 8 },
	{ "a path with half the bandwidth raises no alarm", .healthy = { 200, 100, 0 },
	  .faulty = { 200, 50, 0 }, .avoided_s = 10 },
	{ "distant equal paths raise no alarm", .healthy = { 30000, 1000, 0 } },
	{ "another LUN's load on one path raises no alarm", .healthy = { 500, 200, 0 },
	  .neighbours = 16, .avoided_s = 20 },
	{ "a slow LUN raises no alarm", .healthy = { 200, 1000, 0 }, .disk_us = 10000 },
	{ "a slow LUN that blocks the paths raises no alarm", .healthy = { 200, 1000, 0 },
	  .disk_us = 10000, .disk_blocks_path = true, .avoided_s = 8 },
	{ "a LUN that is slow in phases raises no alarm", .healthy = { 1000, 200, 0 },
	  .disk_us = 10000, .disk_blocks_path = true, .phase_s = 3, .avoided_s = 20 },

	{ "cost: saturated equal paths", .healthy = { 200, 100, 0 }, .least_bytes = 262144,
	  .lost_s = 5 },
	{ "cost: a path with half the bandwidth", .healthy = { 200, 100, 0 },
	  .faulty = { 200, 50, 0 }, .least_bytes = 262144, .lost_s = 15, .moves = 1 },
	{ "cost: a slow LUN that blocks the paths", .healthy = { 200, 1000, 0 }, .disk_us = 10000,
	  .disk_blocks_path = true, .lost_s = 3, .moves = 1 },
	{ "cost: a saturated path with a distant standby", .healthy = { 200, 100, 0 },
	  .standby = { 20000, 100, 0 }, .least_bytes = 262144, .lost_s = 3 },
	{ "cost: a saturated path with a standby of 10 Mbit/s", .healthy = { 200, 100, 0 },
	  .standby = { 200, 10, 0 }, .least_bytes = 262144, .lost_s = 3 },
	{ "cost: a blocking LUN with a distant standby", .healthy = { 200, 1000, 0 },
	  .standby = { 20000, 100, 0 }, .disk_us = 10000, .disk_blocks_path = true, .lost_s = 3,
	  .moves = 1 },
	{ "cost: a blocking LUN with a standby of 10 Mbit/s", .healthy = { 200, 1000, 0 },
	  .standby = { 200, 10, 0 }, .disk_us = 10000, .disk_blocks_path = true, .lost_s = 3,
	  .moves = 1 },
};

struct load {
	enum policy policy;
	bool is_kernel; /* it samples less often, and no policy skips an outlier */
	unsigned int depth;
	uint64_t bytes;
};

struct request {
	size_t path;
	uint64_t bytes, sent_us, done_us;
	bool is_neighbour;
};

struct path {
	struct link link;
	uint64_t free_us;  /* when it has transferred all requests so far */
	uint64_t stall_us; /* when it next loses a packet */
	unsigned int outstanding;
	struct dsm_io_totals totals[2]; /* of the map, and of the other LUN */
	struct dsm_slow slow, neighbour;
};

static struct {
	const struct situation *situation;
	struct load load;
	struct path paths[PATHS];
	struct request requests[DEPTH_MAX + 16]; /* a heap, ordered by ->done_us */
	size_t count, next_path;
	uint64_t now_us, disk_free_us, random;
	uint64_t sample_us, round_us; /* the next sample, and the next start or end of a round */
	struct dsm_slow_peer round[PATHS];
	uint64_t round_sent_us; /* 0: no round is running */
	uint64_t avoided_us[PATHS];
	bool was_marginal[PATHS];
	unsigned int moves; /* of the I/O away from path 0 */
} sim;

static uint64_t random_below(uint64_t limit)
{
	sim.random = sim.random * 6364136223846793005ULL + 1442695040888963407ULL;
	return (sim.random >> 24) % limit;
}

/* Returns 0.75 to 1.25 times @mean. */
static uint64_t vary(uint64_t mean)
{
	return mean * 3 / 4 + random_below(mean / 2 + 1);
}

static bool is_disk_slow(void)
{
	const uint64_t phase_us = sim.situation->phase_s * SECOND;

	return sim.situation->disk_us > 0 && (phase_us == 0 || sim.now_us / phase_us % 2 == 0);
}

/* Returns the time of the completion. A test read comes from the cache, so it needs no disk. */
static uint64_t transfer(struct path *path, uint64_t bytes, bool uses_disk)
{
	const struct link *link = &path->link;
	uint64_t done_us = MAX_OF(sim.now_us, path->free_us) + vary(50 + bytes * 8 / link->mbit);

	if (link->stall_gap_us > 0 && done_us >= path->stall_us) {
		done_us += RETRANSMIT_US;
		path->stall_us = done_us + random_below(2 * link->stall_gap_us);
	}
	path->free_us = done_us;
	if (uses_disk && is_disk_slow()) {
		done_us = MAX_OF(done_us, sim.disk_free_us) + vary(sim.situation->disk_us);
		sim.disk_free_us = done_us;
		if (sim.situation->disk_blocks_path)
			path->free_us = done_us;
	}
	return done_us + link->round_trip_us;
}

static bool is_avoided(size_t index)
{
	const enum dsm_slow_state state = sim.paths[index].slow.state;

	return state >= DSM_SLOW_UNLOADED ||
	       (state == DSM_SLOW_OUTLIER && sim.load.policy == LEAST_QUEUE && !sim.load.is_kernel);
}

static size_t choose_path(void)
{
	if (is_avoided(0) || is_avoided(1) || sim.load.policy == FAILOVER)
		return is_avoided(0);
	if (sim.load.policy == LEAST_QUEUE && sim.paths[0].outstanding != sim.paths[1].outstanding)
		return sim.paths[1].outstanding < sim.paths[0].outstanding;
	return sim.next_path++ % PATHS;
}

static void submit(bool is_neighbour)
{
	struct request request = { .path = is_neighbour ? 0 : choose_path(),
				   .bytes = is_neighbour ? 262144 : sim.load.bytes,
				   .sent_us = sim.now_us,
				   .is_neighbour = is_neighbour };
	size_t at = sim.count++;

	request.done_us = transfer(&sim.paths[request.path], request.bytes, true);
	sim.paths[request.path].outstanding += !is_neighbour;
	for (; at > 0 && sim.requests[(at - 1) / 2].done_us > request.done_us; at = (at - 1) / 2)
		sim.requests[at] = sim.requests[(at - 1) / 2];
	sim.requests[at] = request;
}

static struct request take_first(void)
{
	const struct request first = sim.requests[0], last = sim.requests[--sim.count];
	size_t at = 0;

	for (size_t child = 1; child < sim.count; at = child, child = 2 * at + 1) {
		if (child + 1 < sim.count &&
		    sim.requests[child + 1].done_us < sim.requests[child].done_us)
			child++;
		if (last.done_us <= sim.requests[child].done_us)
			break;
		sim.requests[at] = sim.requests[child];
	}
	sim.requests[at] = last;
	return first;
}

static void complete_request(void)
{
	const struct request request = take_first();
	struct dsm_io_totals *totals = &sim.paths[request.path].totals[request.is_neighbour];

	totals->ios++;
	totals->bytes += request.bytes;
	totals->waited_us += sim.now_us - request.sent_us;
	sim.paths[request.path].outstanding -= !request.is_neighbour;
	submit(request.is_neighbour);
}

static bool needs_rounds(void)
{
	return sim.paths[0].slow.state != DSM_SLOW_NORMAL ||
	       sim.paths[1].slow.state != DSM_SLOW_NORMAL;
}

static void sample(void)
{
	const uint64_t period_us = sim.load.is_kernel ? SECOND : SECOND / 10;
	struct dsm_slow_peer peers[PATHS];

	for (size_t i = 0; i < PATHS; i++) {
		struct path *path = &sim.paths[i];
		const struct dsm_io_rate *own = &path->slow.rate, *other = &path->neighbour.rate;

		dsm_slow_sample(&path->slow, &path->totals[0], sim.now_us / 1000);
		dsm_slow_sample(&path->neighbour, &path->totals[1], sim.now_us / 1000);
		peers[i] = (struct dsm_slow_peer){
			.path = &path->slow,
			.nexus = { own->ios + other->ios, own->bytes + other->bytes,
				   own->depth + other->depth },
			.is_reserve = sim.load.policy == FAILOVER && i != is_avoided(0),
		};
		sim.avoided_us[i] += is_avoided(i) ? period_us : 0;
	}
	dsm_slow_compare(peers, PATHS, sim.now_us / 1000);
	if (sim.round_us == UINT64_MAX && needs_rounds())
		sim.round_us = sim.now_us;
	sim.sample_us += period_us;
}

static void start_round(void)
{
	const bool large = dsm_slow_needs_large_reads(&sim.paths[0].slow) ||
			   dsm_slow_needs_large_reads(&sim.paths[1].slow);

	sim.round_sent_us = sim.now_us;
	for (size_t i = 0; i < PATHS; i++) {
		struct dsm_slow_peer *peer = &sim.round[i];

		*peer = (struct dsm_slow_peer){ .path = &sim.paths[i].slow };
		peer->read_us = transfer(&sim.paths[i], 512, false) - sim.now_us;
		if (large)
			peer->large_read_us = transfer(&sim.paths[i], DSM_SLOW_LARGE_BYTES, false) -
					      sim.now_us;
		sim.round_us = MAX_OF(sim.round_us, sim.now_us + peer->read_us);
		sim.round_us = MAX_OF(sim.round_us, sim.now_us + peer->large_read_us);
	}
}

/* The pause is that of pathd/maps/health/slow-monitor.c. */
static void finish_round(void)
{
	const bool was_avoided = is_avoided(0);
	uint64_t gap_us = SECOND;

	dsm_slow_on_reads(sim.round, PATHS, &dsm_path_defaults, sim.now_us / 1000);
	sim.moves += is_avoided(0) && !was_avoided;
	for (size_t i = 0; i < PATHS; i++) {
		sim.was_marginal[i] |= sim.paths[i].slow.state == DSM_SLOW_MARGINAL;
		if (dsm_slow_is_undecided(&sim.paths[i].slow))
			gap_us = SECOND / 10;
	}
	gap_us = gap_us / 2 + random_below(MAX_OF(gap_us, sim.now_us - sim.round_sent_us));
	sim.round_us = needs_rounds() ? sim.now_us + gap_us : UINT64_MAX;
	sim.round_sent_us = 0;
}

static void step(void)
{
	const uint64_t timer_us = MIN_OF(sim.sample_us, sim.round_us);

	sim.now_us = MIN_OF(sim.requests[0].done_us, timer_us);
	if (sim.now_us == sim.sample_us)
		sample();
	else if (sim.now_us != sim.round_us)
		complete_request();
	else if (sim.round_sent_us == 0)
		start_round();
	else
		finish_round();
}

static void run_for(uint64_t seconds)
{
	for (const uint64_t end_us = sim.now_us + seconds * SECOND; sim.now_us < end_us;)
		step();
}

static bool reaches(enum dsm_slow_state state, uint64_t seconds)
{
	const uint64_t end_us = sim.now_us + seconds * SECOND;

	while (sim.paths[0].slow.state != state && sim.now_us < end_us)
		step();
	return sim.paths[0].slow.state == state;
}

static void begin(const struct situation *situation, const struct load *load, bool is_monitored)
{
	sim = (typeof(sim)){ .situation = situation,
			     .load = *load,
			     .now_us = START_US,
			     .sample_us = is_monitored ? START_US : UINT64_MAX,
			     .round_us = UINT64_MAX };
	for (size_t i = 0; i < PATHS; i++)
		sim.paths[i].link = situation->healthy;
	if (situation->standby.mbit > 0)
		sim.paths[1].link = situation->standby;
	for (unsigned int i = 0; i < load->depth + situation->neighbours; i++)
		submit(i >= load->depth);
	run_for((FAULT_US - START_US) / SECOND);
	if (situation->faulty.mbit > 0)
		sim.paths[0].link = situation->faulty;
}

/* The following functions return what is wrong, or NULL. */

static const char *run_healthy(void)
{
	run_for(60);
	if (sim.was_marginal[0] || sim.was_marginal[1])
		return "a path was marginal";
	if (sim.avoided_us[0] + sim.avoided_us[1] > sim.situation->avoided_s * SECOND)
		return "a path was avoided for too long";
	return NULL;
}

static uint64_t completed_bytes(void)
{
	return sim.paths[0].totals[0].bytes + sim.paths[1].totals[0].bytes;
}

/* Compares the throughput with that of a map that gets neither test reads nor unload tests. */
static const char *run_cost(const struct situation *situation, const struct load *load)
{
	uint64_t full_bytes;

	begin(situation, load, false);
	run_for(COST_S);
	full_bytes = completed_bytes();
	begin(situation, load, true);
	run_for(COST_S);
	if (sim.was_marginal[0] || sim.was_marginal[1])
		return "a path was marginal";
	if (completed_bytes() < full_bytes - full_bytes * situation->lost_s / COST_S)
		return "too much throughput was lost";
	if (load->policy == FAILOVER && sim.moves > situation->moves)
		return "the I/O has left the chosen path too often";
	return NULL;
}

/* A lossy path passes its test reads when it is idle, so it returns to use from time to time. */
static const char *run_faulty(void)
{
	const bool is_steady = sim.situation->faulty.stall_gap_us == 0;
	/* Test reads wait behind the queue, so a very long one delays the result. */
	const uint64_t factor = 1 + sim.load.depth * sim.load.bytes / (4 << 20);

	if (!reaches(DSM_SLOW_MARGINAL, sim.situation->limit_s * factor))
		return "the path was not marginal in time";
	if (is_steady && reaches(DSM_SLOW_NORMAL, 10))
		return "the path has returned to use although it is slow";
	sim.paths[0].link = sim.situation->healthy;
	if (!reaches(DSM_SLOW_NORMAL, is_steady ? 10 : 70))
		return "the path has not returned to use after its repair";
	return sim.was_marginal[1] ? "the healthy path was marginal" : NULL;
}

static bool check_load(const struct situation *situation, const struct load *load)
{
	static const char *const names[] = { "round-robin", "least-queue-depth", "failover" };
	const char *error;

	if (load->depth * load->bytes < situation->least_bytes ||
	    (situation->standby.mbit > 0 && load->policy != FAILOVER))
		return true;
	if (situation->lost_s > 0) {
		error = run_cost(situation, load);
	} else {
		begin(situation, load, true);
		error = situation->limit_s ? run_faulty() : run_healthy();
	}
	if (error)
		print_error("%s, %s, %u requests of %u KiB: %s\n", names[load->policy],
			    load->is_kernel ? "kernel" : "engine", load->depth,
			    (unsigned int)(load->bytes / 1024), error);
	return !error;
}

static void check_situation(void **state)
{
	static const struct {
		unsigned int depth, kib;
	} sizes[] = { { 1, 4 },  { 1, 64 },  { 1, 256 },  { 4, 64 },        { 4, 1024 },
		      { 32, 4 }, { 32, 64 }, { 32, 256 }, { DEPTH_MAX, 16 } };
	unsigned int failures = 0;

	for (enum policy policy = 0; policy < POLICIES; policy++)
		for (int is_kernel = 0; is_kernel <= 1; is_kernel++)
			for (size_t i = 0; i < ARRAY_SIZE(sizes); i++)
				failures += !check_load(*state,
							&(struct load){ policy, is_kernel,
									sizes[i].depth,
									sizes[i].kib * 1024 });
	assert_int_equal(failures, 0);
}

/* The fault does not triple the latency, but the path then completes much less work. */
static void passed_unload_test_does_not_hide_a_later_fault(void **state)
{
	static struct situation situation = { .healthy = { 200, 1000, 0 },
					      .disk_us = 10000,
					      .disk_blocks_path = true };

	begin(&situation, &(struct load){ FAILOVER, true, 32, 65536 }, true);
	run_for(3600);
	assert_int_equal(sim.moves, 1);
	situation.disk_us = 0;
	sim.load.bytes = 4096;
	sim.paths[0].link.round_trip_us = 300000;
	assert_true(reaches(DSM_SLOW_MARGINAL, COST_S));
}

int main(void)
{
	struct CMUnitTest tests[1 + ARRAY_SIZE(situations)] = {
		cmocka_unit_test(passed_unload_test_does_not_hide_a_later_fault),
	};

	for (size_t i = 0; i < ARRAY_SIZE(situations); i++)
		tests[1 + i] = (struct CMUnitTest){ .name = situations[i].name,
						    .test_func = check_situation,
						    .initial_state = (void *)&situations[i] };
	return cmocka_run_group_tests_name("slow paths under load", tests, NULL, NULL);
}
