/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests for the estimate of waiting times from the counters of a block device. The kernel does not
 * show the age of a request, so a stall is reported up to a second late, and a request that waits on
 * two paths can count as two shorter stalls.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "kernel/dm/progress.h"

struct step {
	uint64_t now_ms;
	struct progress_sample sample; /* device, completed, total_ms, inflight, may_requeue */
};

static const struct row {
	const char *name;
	struct step steps[5];
	uint32_t wait_ms; /* after the last step */
	uint32_t waiting;
} rows[] = {
	{ "idle device has no wait",
	  { { 1, { 1, 5, 9, 0, false } }, { 9001, { 1, 5, 9, 0, false } } },
	  0,
	  0 },
	{ "first sample shows no wait", { { 1, { 1, 1, 9000, 3, false } } }, 0, 0 },
	{ "busy device shows its mean latency",
	  { { 1, { 1, 0, 0, 32, false } }, { 5001, { 1, 80000, 160000, 32, false } } },
	  2,
	  0 },
	{ "requests wait while none completes",
	  { { 1, { 1, 5, 9, 2, false } },
	    { 201, { 1, 5, 9, 2, false } },
	    { 1201, { 1, 5, 9, 3, false } } },
	  1200,
	  3 },
	{ "idle time before a request does not count",
	  { { 1, { 1, 5, 9, 0, false } },
	    { 9001, { 1, 5, 9, 1, false } },
	    { 9201, { 1, 5, 9, 1, false } } },
	  200,
	  1 },
	{ "slow request between two samples is found",
	  { { 1, { 1, 5, 9, 0, false } }, { 9001, { 1, 6, 1509, 0, false } } },
	  1500,
	  0 },
	{ "fast requests after a stall do not hide it",
	  { { 1, { 1, 0, 0, 4, false } },
	    { 2801, { 1, 0, 0, 4, false } },
	    { 3001, { 1, 900, 12500, 4, false } } },
	  3000,
	  0 },
	{ "requeued requests still wait",
	  { { 1, { 1, 0, 0, 4, false } },
	    { 201, { 1, 0, 0, 4, false } },
	    { 3001, { 1, 0, 0, 0, true } } },
	  3000,
	  4 },
	{ "requeued requests that were never seen are found when they complete",
	  { { 1, { 1, 0, 0, 0, true } },
	    { 2601, { 1, 0, 0, 0, true } },
	    { 2801, { 1, 0, 0, 4, true } },
	    { 3001, { 1, 900, 12500, 0, false } } },
	  3000,
	  0 },
	{ "outage of an idle device is no stall",
	  { { 1, { 1, 0, 0, 0, true } },
	    { 9001, { 1, 0, 0, 0, true } },
	    { 9201, { 1, 3, 6, 0, false } } },
	  6,
	  0 },
	{ "another device starts again",
	  { { 1, { 1, 0, 0, 4, false } },
	    { 201, { 1, 0, 0, 4, false } },
	    { 3001, { 2, 0, 0, 4, false } } },
	  0,
	  0 },
	{ "overflow of the time is ignored",
	  { { 1, { 1, 5, 4294967000, 0, false } }, { 201, { 1, 6, 3, 0, false } } },
	  0,
	  0 },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct progress progress = { 0 };
	uint32_t wait_ms = 0;

	for (const struct step *step = row->steps; step->now_ms != 0; step++)
		wait_ms = progress_add_sample(&progress, &step->sample, step->now_ms);
	assert_int_equal(wait_ms, row->wait_ms);
	assert_int_equal(progress.waiting, row->waiting);
}

/* Four requests have waited for 9 s before a sample that has these counters. */
static uint32_t wait_after_skipping(uint64_t completed, uint64_t total_ms, uint32_t inflight)
{
	const struct progress_sample stalled = { 1, 0, 0, 4, false };
	const struct progress_sample sample = { 1, completed, total_ms, inflight, false };
	struct progress progress = { 0 };

	progress_add_sample(&progress, &stalled, 1);
	progress_add_sample(&progress, &stalled, 9001);
	progress_skip_newer(&progress, &sample);
	return progress_add_sample(&progress, &sample, 9201);
}

static void oldest_request_waits_while_newer_ones_pass_it(void **state)
{
	assert_int_equal(wait_after_skipping(2, 4000, 3), 9200);
	assert_int_equal(wait_after_skipping(1, 9100, 3), 9100); /* it may have completed */
	assert_int_equal(wait_after_skipping(4, 40, 0), 40);     /* none is in flight */
}

static void request_waits_while_only_short_requests_complete(void **state)
{
	struct request_witness witness = { .since_ms = 1000, .seen_ms = 3000, .total_ms = 50 };

	assert_true(witness_add_sample(&witness, 1050, 3000));
	assert_false(witness_add_sample(&witness, 2051, 4000));
	assert_false(witness_add_sample(&witness, 2051, 5000));
}

static void any_completion_may_be_that_of_a_new_request(void **state)
{
	struct request_witness witness = { .since_ms = 1000, .seen_ms = 1000, .total_ms = 50 };

	assert_false(witness_add_sample(&witness, 51, 9000));
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 3] = {
		[ARRAY_SIZE(rows)] =
			cmocka_unit_test(request_waits_while_only_short_requests_complete),
		cmocka_unit_test(oldest_request_waits_while_newer_ones_pass_it),
		cmocka_unit_test(any_completion_may_be_that_of_a_new_request),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("dm progress", tests, NULL, NULL);
}
