/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Compares least-delay with the default policy in a deterministic simulation of two paths. A link
 * transfers one response at a time, and a client keeps a fixed number of reads in flight.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/policy.h"

#define PATHS 2
#define DEPTH_MAX 64
#define REQUESTS 20000
#define SMALL 4096
#define LARGE (256 * 1024)
#define CLIENT_NS 5000 /* the host's time for one completion */

struct link {
	uint64_t round_trip_us;
	uint64_t mbit_s;
	uint32_t loss_percent; /* of the responses; each loss stops the link for a round trip */
};

static const struct link good = { 4000, 200, 0 }, narrow = { 4000, 20, 0 }, far = { 10000, 200, 0 },
			 lossy = { 4000, 200, 6 }, local = { 100, 10000, 0 },
			 gigabit = { 100, 1000, 0 }, dead = { 1000000000, 200, 0 };

struct workload {
	size_t depth;
	uint32_t large_percent;
	uint32_t miss_percent; /* of the reads; they wait up to 10 ms for a disk, on any path */
};

struct request {
	size_t path;
	uint32_t bytes; /* 0: not in flight */
	uint64_t queued_bytes, sent_ns, done_ns;
};

struct simulation {
	const struct policy_ops *policy;
	uint64_t memory[POLICY_MEMORY_MAX / sizeof(uint64_t)];
	const struct link *links[PATHS];
	uint64_t busy_until_ns[PATHS];
	struct policy_nexus_load loads[PATHS];
	struct policy_estimate estimates[PATHS];
	struct workload workload;
	struct request requests[DEPTH_MAX];
	uint64_t now_ns, random;
};

struct result {
	uint64_t took_ns;
	uint64_t p99_ns;
	uint64_t second_percent; /* the second path's share of the requests */
};

static uint64_t random_below(struct simulation *simulation, uint64_t limit)
{
	simulation->random = simulation->random * 6364136223846793005ULL + 1442695040888963407ULL;
	return (simulation->random >> 33) % limit;
}

/* Always takes four random numbers, so that each policy gets the same requests. */
static uint64_t completion_ns(struct simulation *simulation, const struct request *request)
{
	const struct link *link = simulation->links[request->path];
	const uint64_t round_trip_ns = link->round_trip_us * 1000;
	const uint64_t jitter_ns = random_below(simulation, round_trip_ns / 10);
	const uint64_t disk_ns = random_below(simulation, 10000000);
	const bool is_miss = random_below(simulation, 100) < simulation->workload.miss_percent;
	const bool is_lost = random_below(simulation, 100) < link->loss_percent;
	uint64_t *busy_ns = &simulation->busy_until_ns[request->path];

	*busy_ns = MAX_OF(*busy_ns, simulation->now_ns + round_trip_ns + jitter_ns) +
		   request->bytes * 8000ULL / link->mbit_s + (is_lost ? round_trip_ns : 0);
	return *busy_ns + (is_miss ? disk_ns : 0);
}

static void submit(struct simulation *simulation, struct request *request)
{
	const bool is_large = random_below(simulation, 100) < simulation->workload.large_percent;
	const struct policy_io io = { .bytes = is_large ? LARGE : SMALL,
				      .is_read = true,
				      .now_ns = simulation->now_ns };
	struct policy_candidate candidates[PATHS];
	struct policy_nexus_load *load;

	for (size_t i = 0; i < PATHS; i++)
		candidates[i] = (struct policy_candidate){ .nexus = &simulation->loads[i],
							   .estimate = &simulation->estimates[i] };
	request->path = simulation->policy->choose(simulation->memory, candidates, PATHS, &io);
	load = &simulation->loads[request->path];
	if (load->inflight++ == 0)
		load->silent_since_ns = io.now_ns;
	load->inflight_bytes += io.bytes;
	request->bytes = io.bytes;
	request->queued_bytes = load->inflight_bytes;
	request->sent_ns = io.now_ns;
	request->done_ns = completion_ns(simulation, request);
}

/* Fills the queue, then completes and returns the earliest request. */
static const struct request *step(struct simulation *simulation)
{
	struct request *first = simulation->requests;
	struct policy_nexus_load *load;
	uint64_t took_ns;

	for (size_t i = 0; i < simulation->workload.depth; i++) {
		struct request *request = &simulation->requests[i];

		if (request->bytes == 0)
			submit(simulation, request);
		if (request->done_ns < first->done_ns)
			first = request;
	}
	simulation->now_ns = MAX_OF(simulation->now_ns, first->done_ns) + CLIENT_NS;
	took_ns = simulation->now_ns - first->sent_ns;
	load = &simulation->loads[first->path];
	load->silent_since_ns = --load->inflight > 0 ? simulation->now_ns : 0;
	load->inflight_bytes -= first->bytes;
	load->latency_ns = policy_latency_update(load->latency_ns, took_ns);
	if (simulation->policy->learn)
		simulation->policy->learn(&simulation->estimates[first->path], took_ns,
					  first->queued_bytes);
	first->bytes = 0;
	return first;
}

static int compare_times(const void *a, const void *b)
{
	const uint64_t *first = a, *second = b;

	return (*first > *second) - (*first < *second);
}

static struct result run(struct simulation *simulation, size_t count)
{
	static uint64_t latencies_ns[REQUESTS];
	const uint64_t begin_ns = simulation->now_ns;
	size_t on_second = 0;

	for (size_t i = 0; i < count; i++) {
		const struct request *request = step(simulation);

		latencies_ns[i] = simulation->now_ns - request->sent_ns;
		on_second += request->path;
	}
	qsort(latencies_ns, count, sizeof(*latencies_ns), compare_times);
	return (struct result){ simulation->now_ns - begin_ns, latencies_ns[count * 99 / 100],
				100 * on_second / count };
}

static struct simulation begin(const char *policy, const struct link *first,
			       const struct link *second, struct workload workload)
{
	return (struct simulation){ .policy = policy_find(policy),
				    .links = { first, second },
				    .workload = workload,
				    .now_ns = 1 };
}

static const struct row {
	const char *name;
	const struct link *first, *second;
	struct workload workload;
	/* in percent of the default policy's result */
	unsigned int least_throughput, most_p99;
} rows[] = {
	{ "equal paths lose nothing at depth 1", &good, &good, { 1, 0, 0 }, 99, 105 },
	{ "equal paths lose nothing at depth 16", &good, &good, { 16, 0, 0 }, 99, 105 },
	{ "equal paths lose nothing when saturated", &good, &good, { 64, 0, 0 }, 99, 105 },
	{ "equal paths lose nothing with mixed sizes", &good, &good, { 16, 20, 0 }, 99, 105 },
	{ "equal paths lose nothing with large reads", &good, &good, { 4, 100, 0 }, 99, 105 },
	{ "equal paths lose nothing with rare cache misses", &local, &local, { 32, 20, 5 }, 99, 105 },
	{ "equal paths lose nothing with slow disks", &gigabit, &gigabit, { 32, 20, 80 }, 99, 105 },
	{ "a narrow path gets few small reads", &good, &narrow, { 16, 0, 0 }, 130, 66 },
	{ "a narrow path gets few large reads", &good, &narrow, { 16, 20, 0 }, 99, 66 },
	{ "a gigabit path does not delay a faster one", &local, &gigabit, { 16, 20, 0 }, 99, 66 },
	{ "a distant path is avoided at depth 1", &good, &far, { 1, 0, 0 }, 115, 66 },
	{ "a distant path is avoided at depth 16", &good, &far, { 16, 0, 0 }, 130, 66 },
	{ "a distant path adds its bandwidth", &good, &far, { 16, 20, 0 }, 99, 105 },
	{ "a lossy path is avoided", &good, &lossy, { 16, 0, 0 }, 105, 100 },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct simulation by_delay = begin("least-delay", row->first, row->second, row->workload);
	struct simulation by_depth = begin("least-queue-depth", row->first, row->second,
					   row->workload);
	const struct result delay = run(&by_delay, REQUESTS), depth = run(&by_depth, REQUESTS);

	assert_in_range(100 * depth.took_ns / delay.took_ns, row->least_throughput, 1000);
	assert_in_range(100 * delay.p99_ns / depth.p99_ns, 1, row->most_p99);
}

static void a_path_is_avoided_only_while_it_is_slow(void **state)
{
	static const struct {
		const struct link *slow;
		struct workload workload;
	} cases[] = { { &far, { 1, 0, 0 } },
		      { &far, { 16, 0, 0 } },
		      { &narrow, { 16, 0, 0 } },
		      { &narrow, { 1, 100, 0 } } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct simulation simulation = begin("least-delay", &good, &good,
						     cases[i].workload);

		assert_in_range(run(&simulation, 1000).second_percent, 45, 55);
		simulation.links[1] = cases[i].slow;
		run(&simulation, 200);
		assert_in_range(run(&simulation, REQUESTS).second_percent, 0, 1);
		simulation.links[1] = &good;
		run(&simulation, 2000);
		assert_in_range(run(&simulation, 1000).second_percent, 33, 67);
	}
}

static void the_faster_path_gets_no_more_io_once_it_is_silent(void **state)
{
	struct simulation simulation = begin("least-delay", &far, &good,
					     (struct workload){ 1, 0, 0 });

	run(&simulation, 1000);
	simulation.links[1] = &dead;
	submit(&simulation, &simulation.requests[0]);
	simulation.now_ns += 50000000;
	simulation.workload.depth = 16;
	run(&simulation, 1000);
	assert_int_equal(simulation.loads[1].inflight, 1);
	assert_true(simulation.now_ns < dead.round_trip_us * 1000);
}

static void small_reads_that_arrive_together_share_a_path(void **state)
{
	struct simulation simulation = begin("least-delay", &good, &good,
					     (struct workload){ 16, 0, 0 });
	struct request burst[3];

	run(&simulation, 1000);
	for (size_t i = 0; i < ARRAY_SIZE(burst); i++) {
		submit(&simulation, &burst[i]);
		assert_int_equal(burst[i].path, burst[0].path);
	}
}

int main(void)
{
	struct CMUnitTest tests[3 + ARRAY_SIZE(rows)] = {
		cmocka_unit_test(a_path_is_avoided_only_while_it_is_slow),
		cmocka_unit_test(the_faster_path_gets_no_more_io_once_it_is_silent),
		cmocka_unit_test(small_reads_that_arrive_together_share_a_path),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[3 + i] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("least-delay", tests, NULL, NULL);
}
