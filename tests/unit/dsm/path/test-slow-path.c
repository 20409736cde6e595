/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests which paths count as slow. One step is a sample of the counters and a round of test
 * reads. The latencies are fixed; test-slow-path-load.c has the cases in which they depend on the load.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/dsm-slow.h"

#define PATHS 4
#define STEP_MS 100
#define HOUR_MS 3600000

struct path_model {
	uint64_t io_us;      /* mean latency of the map's I/O */
	uint64_t read_us;    /* of a test read; 0: like ->io_us */
	uint64_t ios;        /* per step; 0: 50 */
	uint64_t bytes;      /* per I/O; 0: 4096 */
	unsigned int others; /* the nexus has this many more LUNs with 1 MiB outstanding each */
	bool waits_for_random_part; /* a test read takes a random part of ->io_us */
	bool is_skipped;            /* it gets only test reads */
};

struct row {
	const char *name;
	size_t count;
	struct path_model paths[PATHS];
	uint64_t noise_us;     /* half of all measurements are delayed by up to this */
	unsigned int marginal; /* mask of the paths that become marginal */
};

static const struct row rows[] = {
	{ "a path that is 30 ms slower is marginal", 2,
	  .paths = { { .io_us = 200 }, { .io_us = 30200 } }, .marginal = 2 },
	{ "a slow path on which round robin has queued all I/O is marginal", 2,
	  .paths = { { .io_us = 200 }, { .io_us = 30200, .ios = 53 } }, .marginal = 2 },
	{ "a slow path to a rotating disk is marginal", 2,
	  .paths = { { .io_us = 8000, .read_us = 300, .ios = 10 },
		     { .io_us = 38000, .read_us = 30300, .ios = 5 } },
	  .marginal = 2 },
	{ "a slow path is marginal on a noisy host", 2,
	  .paths = { { .io_us = 200, .ios = 500 }, { .io_us = 30200 } }, .noise_us = 3000,
	  .marginal = 2 },
	{ "two slow paths of four are marginal", 4,
	  .paths = { { .io_us = 30000 }, { .io_us = 200 }, { .io_us = 30000 }, { .io_us = 200 } },
	  .marginal = 5 },
	{ "three slow paths of four stay in use", 4,
	  .paths = { { .io_us = 30000 },
		     { .io_us = 200 },
		     { .io_us = 30000 },
		     { .io_us = 30000 } } },
	{ "equal paths stay in use", 2, .paths = { { .io_us = 200 }, { .io_us = 200 } } },
	{ "three times the latency plus 2 ms is not slow", 2,
	  .paths = { { .io_us = 1000 }, { .io_us = 5000, .ios = 10 } } },
	{ "a higher latency is slow", 2,
	  .paths = { { .io_us = 1000 }, { .io_us = 5010, .ios = 10 } }, .marginal = 2 },
	{ "a LUN that is slow on all paths has no slow path", 2,
	  .paths = { { .io_us = 500000, .ios = 1 }, { .io_us = 500000, .ios = 1 } },
	  .noise_us = 20000000 },
	{ "an overloaded host has no slow path", 2,
	  .paths = { { .io_us = 200, .ios = 2 }, { .io_us = 200, .ios = 2 } }, .noise_us = 200000 },
	{ "an overloaded host has no slow path among four", 4,
	  .paths = { { .io_us = 200, .ios = 2 },
		     { .io_us = 200, .ios = 2 },
		     { .io_us = 200, .ios = 2 },
		     { .io_us = 200, .ios = 2 } },
	  .noise_us = 200000 },
	{ "a path that gets the large requests is not slow", 2,
	  .paths = { { .io_us = 200, .ios = 10 },
		     { .io_us = 10000, .ios = 10, .bytes = 1 << 20 } } },
	{ "a path whose session is loaded by other LUNs is not slow", 2,
	  .paths = { { .io_us = 200, .ios = 2 }, { .io_us = 50000, .ios = 2, .others = 32 } } },
	{ "a path that gets the writes is not slow", 2,
	  .paths = { { .io_us = 200, .ios = 3 }, { .io_us = 30000, .read_us = 200, .ios = 3 } } },
	{ "a path whose test reads wait for a write is not slow", 2,
	  .paths = { { .io_us = 200, .ios = 3 },
		     { .io_us = 30000, .ios = 3, .waits_for_random_part = true } } },
	{ "a path whose test reads fail is not slow", 2,
	  .paths = { { .io_us = 200 }, { .io_us = 30000, .read_us = DSM_SLOW_READ_FAILED } } },
	{ "a path is not slow if the test reads of its peer fail", 2,
	  .paths = { { .io_us = 200, .read_us = DSM_SLOW_READ_FAILED }, { .io_us = 30000 } } },
};

static struct {
	struct row row;
	struct dsm_path_config config;
	struct dsm_slow paths[PATHS];
	struct dsm_io_totals totals[PATHS];
	uint64_t now_ms;
	uint64_t random;
} model;

static uint64_t random_below(uint64_t limit)
{
	model.random = model.random * 6364136223846793005ULL + 1442695040888963407ULL;
	return (model.random >> 24) % limit;
}

static uint64_t noise_us(void)
{
	return model.row.noise_us && random_below(2) ? random_below(model.row.noise_us) : 0;
}

/* If the second path only waits for its writes, they delay the first path during an unload test. */
static const struct path_model *model_of(size_t index)
{
	const bool moved = model.row.paths[1].waits_for_random_part &&
			   model.paths[1].state == DSM_SLOW_UNLOADED;

	return &model.row.paths[moved ? !index : index];
}

static struct dsm_slow_peer measure(size_t index)
{
	const struct path_model *path = model_of(index);
	const uint64_t ios = path->is_skipped ? 0 : path->ios ? path->ios : 50;
	struct dsm_io_totals *totals = &model.totals[index];
	struct dsm_slow_peer peer = { .path = &model.paths[index] };

	totals->ios += ios;
	totals->bytes += ios * (path->bytes ? path->bytes : 4096);
	totals->waited_us += ios * (path->io_us + noise_us());
	dsm_slow_sample(peer.path, totals, model.now_ms);
	peer.nexus = peer.path->rate;
	peer.nexus.depth += path->others;
	peer.nexus.ios += path->others / (double)path->io_us;
	peer.nexus.bytes += path->others / (double)path->io_us * (1 << 20);
	peer.read_us = path->read_us ? path->read_us : path->io_us + noise_us();
	if (path->waits_for_random_part)
		peer.read_us = random_below(path->io_us);
	return peer;
}

/* Returns the mask of the paths that are marginal afterwards. */
static unsigned int step(void)
{
	struct dsm_slow_peer peers[PATHS];
	unsigned int marginal = 0;

	model.now_ms += STEP_MS;
	for (size_t i = 0; i < model.row.count; i++)
		peers[i] = measure(i);
	dsm_slow_compare(peers, model.row.count, model.now_ms);
	dsm_slow_on_reads(peers, model.row.count, &model.config, model.now_ms);
	for (size_t i = 0; i < model.row.count; i++)
		marginal |= (model.paths[i].state == DSM_SLOW_MARGINAL) << i;
	return marginal;
}

static void begin(const struct row *row)
{
	model = (typeof(model)){ .row = *row, .config = dsm_path_defaults, .now_ms = HOUR_MS };
}

static uint64_t ms_until(unsigned int marginal)
{
	const uint64_t start_ms = model.now_ms;

	while (step() != marginal)
		assert_true(model.now_ms < start_ms + HOUR_MS);
	return model.now_ms - start_ms;
}

static void check_row(void **state)
{
	const struct row *row = *state;

	begin(row);
	assert_in_range(ms_until(row->marginal), row->marginal ? 4000 : 0, 6000);
	for (unsigned int i = 0; i < HOUR_MS / STEP_MS; i++)
		assert_int_equal(step(), row->marginal);
}

static void recovered_path_returns_soon_but_is_held_the_second_time(void **state)
{
	begin(&rows[0]);
	ms_until(2);
	assert_int_equal(model.paths[1].latency_us, 30200);
	assert_int_equal(model.paths[1].peer_latency_us, 200);
	model.row.paths[1].io_us = 200;
	assert_in_range(ms_until(0), 200, 1000);
	model.row.paths[1].io_us = 30200;
	ms_until(2);
	model.row.paths[1].io_us = 200;
	assert_int_equal(ms_until(0), model.config.marginal_hold_ms);
}

static void marginal_path_returns_only_at_half_the_limit(void **state)
{
	begin(&rows[0]);
	ms_until(2);
	model.row.paths[1].io_us = 1301;
	for (unsigned int i = 0; i < 100; i++)
		assert_int_equal(step(), 2);
	model.row.paths[1].io_us = 1300;
	ms_until(0);
}

static void slow_path_returns_if_less_than_half_would_be_in_use(void **state)
{
	begin(&rows[4]);
	ms_until(5);
	model.row.count = 3;
	assert_int_equal(step(), 1);
}

static void without_marginal_paths_a_slow_path_stays_an_outlier(void **state)
{
	begin(&rows[0]);
	model.config.marginal = false;
	for (unsigned int i = 0; i < 100; i++)
		assert_int_equal(step(), 0);
	assert_int_equal(model.paths[1].state, DSM_SLOW_OUTLIER);
	assert_false(dsm_slow_is_undecided(&model.paths[1]));
}

static void skipped_path_becomes_marginal_after_one_normal_sample(void **state)
{
	begin(&rows[0]);
	while (model.paths[1].state != DSM_SLOW_OUTLIER)
		step();
	model.row.paths[1] = (struct path_model){ .io_us = 200, .read_us = 30200 };
	step();
	model.row.paths[1].is_skipped = true;
	assert_in_range(ms_until(2), 3000, 6000);
}

int main(void)
{
	struct CMUnitTest tests[5 + ARRAY_SIZE(rows)] = {
		cmocka_unit_test(recovered_path_returns_soon_but_is_held_the_second_time),
		cmocka_unit_test(marginal_path_returns_only_at_half_the_limit),
		cmocka_unit_test(slow_path_returns_if_less_than_half_would_be_in_use),
		cmocka_unit_test(without_marginal_paths_a_slow_path_stays_an_outlier),
		cmocka_unit_test(skipped_path_becomes_marginal_after_one_normal_sample),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[5 + i] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("slow paths", tests, NULL, NULL);
}
