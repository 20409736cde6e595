/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "maps/adaptive-timeout.h"

/** One event for the adaptive path timeout of a map, @after_ms after the previous event. */
struct step {
	uint32_t after_ms;
	uint32_t lost; /* the session that times out; 0: periodic check */
	bool alone;
	bool drained;    /* the write drain succeeds and the writes are resent immediately */
	uint32_t now_ms; /* expected timeout afterwards; base 1000, maximum 30000 */
};

struct scenario {
	const char *name;
	struct step steps[10];
};

static const struct scenario scenarios[] = {
	{ "timeouts that follow resent writes across paths double the timeout",
	  { { 0, 1, false, true, 1000 },
	    { 1000, 2, false, true, 2000 },
	    { 2000, 3, false, true, 4000 },
	    { 4010, 4, false, true, 8000 } } },
	{ "repeated timeouts on the only path double the timeout",
	  { { 0, 1, true, true, 1000 }, { 1000, 1, true, true, 2000 } } },
	{ "the timeout is capped at command-timeout",
	  { { 0, 1, true, true, 1000 },
	    { 1000, 1, true, true, 2000 },
	    { 2000, 1, true, true, 4000 },
	    { 4000, 1, true, true, 8000 },
	    { 8000, 1, true, true, 16000 },
	    { 16000, 1, true, true, 30000 },
	    { 30000, 1, true, true, 30000 } } },
	{ "one path that drops data does not change the timeout",
	  { { 0, 1, false, true, 1000 },
	    { 1000, 1, false, true, 1000 },
	    { 1000, 1, false, true, 1000 } } },
	{ "many consecutive timeouts on one path double the timeout",
	  { { 0, 1, false, true, 1000 },
	    { 1000, 1, false, true, 1000 },
	    { 1000, 1, false, true, 1000 },
	    { 1000, 1, false, true, 1000 },
	    { 1000, 1, false, true, 1000 },
	    { 1000, 1, false, true, 2000 },
	    { 2000, 1, false, true, 4000 } } },
	{ "repeated late timeouts after large writes double the timeout",
	  { { 0, 1, false, true, 1000 },
	    { 12000, 2, false, true, 1000 },
	    { 3000, 1, false, true, 1000 },
	    { 3000, 2, false, true, 1000 },
	    { 3000, 1, false, true, 1000 },
	    { 3000, 2, false, true, 2000 },
	    { 5000, 1, false, true, 4000 } } },
	{ "a much later timeout is a separate outage",
	  { { 0, 1, false, true, 1000 },
	    { 3000, 2, false, true, 1000 },
	    { 3000, 1, false, true, 1000 },
	    { 3000, 2, false, true, 1000 },
	    { 3000, 1, false, true, 1000 },
	    { 12001, 2, false, true, 1000 } } },
	{ "two paths that time out together are an outage",
	  { { 0, 1, false, true, 1000 }, { 499, 2, false, true, 1000 } } },
	{ "two paths that time out far apart are an outage",
	  { { 0, 1, false, true, 1000 }, { 2001, 2, false, true, 1000 } } },
	{ "two timeouts without a write drain are an outage",
	  { { 0, 1, false, false, 1000 }, { 1000, 2, false, false, 1000 } } },
	{ "the timeout shrinks after a minute without timeouts",
	  { { 0, 1, true, true, 1000 },
	    { 1000, 1, true, true, 2000 },
	    { 2000, 1, true, true, 4000 },
	    { 59999, 0, false, false, 4000 },
	    { 1, 0, false, false, 2000 },
	    { 1, 0, false, false, 1000 },
	    { 1, 0, false, false, 1000 } } },
};

static void check_scenario(void **state)
{
	const struct scenario *scenario = *state;
	struct map_timeout silence = { 0 };
	uint64_t now_ms = 1000000;

	for (const struct step *step = scenario->steps; step->now_ms > 0; step++) {
		const uint32_t before_ms = map_timeout_current_ms(&silence, 1000, 30000);

		now_ms += step->after_ms;
		if (step->lost == 0)
			map_timeout_decay(&silence, now_ms);
		else
			map_timeout_on_loss(&silence, step->lost, step->alone, before_ms, now_ms);
		if (step->drained)
			silence.writes_resent_ms = now_ms;
		assert_int_equal(map_timeout_current_ms(&silence, 1000, 30000), step->now_ms);
	}
}

/* Reads and flushes are not drained. All times are relative to the first timeout, of session 1. */
struct retry_row {
	const char *name;
	bool alone;
	uint32_t probed_ms;  /* a path responds; 0: none does */
	uint32_t session_id; /* of the second timeout */
	uint32_t lost_ms;
	uint32_t timeout_ms; /* expected afterwards */
};

static const struct retry_row retry_rows[] = {
	{ "a slow read on the only path doubles the timeout", true, 2000, 1, 3000, 2000 },
	{ "a slow read that moves to another path doubles the timeout", false, 800, 2, 1000, 2000 },
	{ "an outage of two paths does not change the timeout", false, 0, 2, 1000, 1000 },
	{ "one bad path does not change the timeout", false, 100, 1, 1100, 1000 },
	{ "a later failure of the only path does not change the timeout", true, 2000, 1, 4001,
	  1000 },
};

static void check_retry_row(void **state)
{
	const struct retry_row *row = *state;
	struct map_timeout silence = { 0 };
	const uint64_t start_ms = 1000000;

	map_timeout_on_probe(&silence, start_ms - 1000);
	assert_false(map_timeout_on_loss(&silence, 1, row->alone, 1000, start_ms));
	if (row->probed_ms != 0)
		map_timeout_on_probe(&silence, start_ms + row->probed_ms);
	map_timeout_on_loss(&silence, row->session_id, row->alone, 1000, start_ms + row->lost_ms);
	assert_int_equal(map_timeout_current_ms(&silence, 1000, 30000), row->timeout_ms);
}

/* On a busy connection, the target executes other commands before it reaches the retried read. */
static void a_slow_read_that_stalls_late_doubles_the_timeout(void **state)
{
	struct map_timeout timeout = { 0 };
	uint64_t now_ms = 1000000;

	for (unsigned int count = 1; count <= 6; count++) {
		assert_int_equal(map_timeout_on_loss(&timeout, 1 + count % 2, false, 1000, now_ms),
				 count == 6);
		map_timeout_on_probe(&timeout, now_ms + 500);
		now_ms += 3000;
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(scenarios) + ARRAY_SIZE(retry_rows) + 1] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(scenarios); i++) {
		tests[i].name = scenarios[i].name;
		tests[i].test_func = check_scenario;
		tests[i].initial_state = (void *)&scenarios[i];
	}
	for (size_t i = 0; i < ARRAY_SIZE(retry_rows); i++)
		tests[ARRAY_SIZE(scenarios) + i] = (struct CMUnitTest){
			.name = retry_rows[i].name,
			.test_func = check_retry_row,
			.initial_state = (void *)&retry_rows[i],
		};
	tests[ARRAY_SIZE(tests) - 1] = (struct CMUnitTest)cmocka_unit_test(
		a_slow_read_that_stalls_late_doubles_the_timeout);
	return cmocka_run_group_tests_name("map-silence", tests, NULL, NULL);
}
