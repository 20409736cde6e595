/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The verdicts on a map with two paths, of which the first is in use. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/dsm-health.h"

#define START_MS 100000

/* Unless its name says otherwise, an input concerns the first path. */
enum input {
	END,
	STALL,
	STALL_ENDS,
	GOOD,
	OTHER_GOOD,
	REJECTED,
	OTHER_REJECTED,
	IO,
	LATE,
	TIMEOUT,
	OVERTAKEN,
	CHECK_ENDS
};

struct step {
	uint32_t at_ms;
	enum input input;
	const char *verdicts; /* for each path: none (-), read (r), check again (c), Hung or Stuck */
};

struct row {
	const char *name;
	enum path_rank other;
	struct step steps[8];
};

#define OVERTAKEN_AT_1000                          \
	{ 0, STALL, "r-" }, { 1000, STALL, "-r" }, \
	{                                          \
		1000, OTHER_GOOD, "--"             \
	}

static const struct row rows[] = {
	{ "the other path group gets a read only after 1 s",
	  RANK_ACTIVE,
	  { { 0, STALL, "r-" }, { 999, STALL, "--" }, { 1000, STALL, "-r" } } },
	{ "a path gets one read per second",
	  RANK_ACTIVE,
	  { { 0, STALL, "r-" }, { 0, GOOD, "--" }, { 999, STALL, "--" }, { 1000, STALL, "r-" } } },
	{ "a standby path gets no read",
	  RANK_STANDBY,
	  { { 0, STALL, "r-" }, { 9000, STALL, "--" } } },
	{ "a path that is overtaken for 2 s is stuck",
	  RANK_ACTIVE,
	  { OVERTAKEN_AT_1000, { 2999, OTHER_GOOD, "--" }, { 3000, OTHER_GOOD, "S-" } } },
	{ "a marginal path can overtake it",
	  RANK_LAST_RESORT,
	  { OVERTAKEN_AT_1000, { 3000, OTHER_GOOD, "S-" } } },
	{ "a path that completes I/O is not stuck",
	  RANK_ACTIVE,
	  { OVERTAKEN_AT_1000,
	    { 2000, IO, "--" },
	    { 3000, OTHER_GOOD, "--" },
	    { 4000, OTHER_GOOD, "--" },
	    { 6000, OTHER_GOOD, "S-" } } },
	{ "a path that completes its read is not stuck",
	  RANK_ACTIVE,
	  { OVERTAKEN_AT_1000, { 2000, GOOD, "--" }, { 3000, OTHER_GOOD, "--" } } },
	{ "no path is stuck after the stall",
	  RANK_ACTIVE,
	  { OVERTAKEN_AT_1000, { 2000, STALL_ENDS, "--" }, { 3000, OTHER_GOOD, "--" } } },
	{ "rejected reads fail a path if another path reads in between",
	  RANK_ACTIVE,
	  { { 0, OTHER_GOOD, "--" },
	    { 1, REJECTED, "--" },
	    { 2, REJECTED, "--" },
	    { 3, OTHER_GOOD, "--" },
	    { 4, REJECTED, "S-" } } },
	{ "reads that all paths reject fail no path",
	  RANK_ACTIVE,
	  { { 0, REJECTED, "--" },
	    { 1, OTHER_GOOD, "--" },
	    { 2, OTHER_REJECTED, "--" },
	    { 3, REJECTED, "--" },
	    { 4, OTHER_REJECTED, "--" } } },
	{ "rejected reads do not fail the last path",
	  RANK_NONE,
	  { { 0, REJECTED, "--" }, { 1, OTHER_GOOD, "--" }, { 2, REJECTED, "--" } } },
	{ "rejected reads do not fail a path that completes I/O",
	  RANK_ACTIVE,
	  { { 0, REJECTED, "--" },
	    { 1, OTHER_GOOD, "--" },
	    { 2, IO, "--" },
	    { 3, REJECTED, "--" } } },
	{ "a good read clears a rejected one",
	  RANK_ACTIVE,
	  { { 0, REJECTED, "--" },
	    { 1, GOOD, "--" },
	    { 2, OTHER_GOOD, "--" },
	    { 3, REJECTED, "--" } } },
	{ "I/O before a check is late does not excuse its timeout",
	  RANK_ACTIVE,
	  { { 0, IO, "--" }, { 1, LATE, "--" }, { 2, TIMEOUT, "H-" } } },
	{ "another LUN excuses only two timeouts",
	  RANK_ACTIVE,
	  { { 0, OVERTAKEN, "c-" }, { 1, OVERTAKEN, "c-" }, { 2, OVERTAKEN, "H-" } } },
	{ "I/O excuses a timeout and renews that limit",
	  RANK_ACTIVE,
	  { { 0, OVERTAKEN, "c-" },
	    { 1, OVERTAKEN, "c-" },
	    { 2, IO, "--" },
	    { 3, TIMEOUT, "c-" },
	    { 4, OVERTAKEN, "c-" } } },
	{ "each check has its own limit",
	  RANK_ACTIVE,
	  { { 0, OVERTAKEN, "c-" },
	    { 1, OVERTAKEN, "c-" },
	    { 2, CHECK_ENDS, "--" },
	    { 3, OVERTAKEN, "c-" } } },
};

static void feed(struct dsm_health_path paths[2], enum input input, uint64_t now_ms)
{
	struct dsm_health_path *path = &paths[input == OTHER_GOOD || input == OTHER_REJECTED];
	struct dsm_health_event event = { .now_ms = now_ms,
					  .path = path->health,
					  .other_lun_responded = input == OVERTAKEN };

	switch (input) {
	case END:
		return;
	case IO:
		path->transferred += 512;
		return;
	case STALL_ENDS:
		dsm_health_end_stall(path->health);
		return;
	case CHECK_ENDS:
		dsm_health_end_check(path->health);
		return;
	case STALL:
		event = (struct dsm_health_event){ .kind = DSM_HEALTH_STALL, .now_ms = now_ms };
		break;
	case GOOD:
	case OTHER_GOOD:
		path->reading = false;
		dsm_health_on_good_read(path->health, now_ms);
		event = (struct dsm_health_event){ .kind = DSM_HEALTH_READ_DONE, .now_ms = now_ms };
		break;
	case REJECTED:
	case OTHER_REJECTED:
		event.kind = DSM_HEALTH_READ_REJECTED;
		break;
	case LATE:
		event.kind = DSM_HEALTH_CHECK_LATE;
		break;
	case TIMEOUT:
	case OVERTAKEN:
		event.kind = DSM_HEALTH_CHECK_TIMEOUT;
		break;
	}
	dsm_health_decide(paths, 2, &event);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct dsm_health health[2] = { 0 };
	struct dsm_health_path paths[2] = {
		{ .health = &health[0], .rank = RANK_ACTIVE, .in_use = true },
		{ .health = &health[1], .rank = row->other },
	};

	for (const struct step *step = row->steps; step->input != END; step++) {
		char verdicts[3] = "";

		feed(paths, step->input, START_MS + step->at_ms);
		for (size_t i = 0; i < 2; i++) {
			verdicts[i] = "-rcHS"[paths[i].verdict];
			paths[i].reading |= paths[i].verdict == DSM_HEALTH_READ;
			paths[i].verdict = DSM_HEALTH_NONE;
		}
		assert_string_equal(verdicts, step->verdicts);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("dsm health", tests, NULL, NULL);
}
