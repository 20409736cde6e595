/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Two nodes fence each other on several LUNs. Each LUN has a separate fixture, and all clocks
 * advance together.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "pathd/dsm-fence-order.h"

#include "scenario.h"

#define LUNS 5
#define RACES 400
#define RACE_MS 30000

/** How a node uses a LUN. */
enum use {
	NONE,
	STALE_KEY,  /* only its key remains from earlier use */
	PATHS_DOWN, /* it uses the LUN, but all paths are down */
	USES,
};

struct cluster {
	struct fixture *luns[LUNS]; /* in the same order on both nodes */
	enum use uses[LUNS][2];
	uint64_t random;
	uint64_t now_ms;
	uint64_t begun_ms[2]; /* start of each node's fence; 0: not started */
	uint64_t gone_ms[LUNS][2];
	bool lost[2];
};

/* Use only short delays: a response takes at most 80 ms. */
static uint32_t choose_quick(void *owner, uint32_t count)
{
	uint64_t *state = owner;

	*state = *state * 6364136223846793005 + 1442695040888963407;
	return (uint32_t)(*state >> 33) % MIN_OF(count, 6U);
}

/* ---- a multi-LUN fence, sequenced as the manager does it ---- */

static bool takes_part(const struct cluster *cluster, size_t lun, enum node node)
{
	return cluster->uses[lun][node] >= PATHS_DOWN;
}

static void begin_fence(struct cluster *cluster, enum node node)
{
	const struct dsm_reservation_request fence = {
		.op = DSM_RESERVATION_FENCE,
		.key = fixture_key(1 - node, false),
		.await_proceed = true,
	};

	cluster->begun_ms[node] = cluster->now_ms;
	for (size_t i = 0; i < LUNS; i++)
		if (takes_part(cluster, i, node))
			assert_true(fixture_request(cluster->luns[i], node, &fence));
}

static void proceed_all(struct cluster *cluster, enum node node, int error)
{
	for (size_t i = 0; i < LUNS; i++)
		if (takes_part(cluster, i, node))
			fixture_proceed(cluster->luns[i], node, error);
}

static size_t choose_next(const struct cluster *cluster, enum node node)
{
	struct dsm_fence_order_lun luns[LUNS];

	for (size_t i = 0; i < LUNS; i++) {
		luns[i].phase =
			takes_part(cluster, i, node)
				? dsm_reservation_fence_phase(cluster->luns[i]->nodes[node].machine)
				: DSM_FENCE_PHASE_DONE;
		luns[i].has_path = cluster->uses[i][node] == USES;
		luns[i].proceed_ms = cluster->gone_ms[i][node];
	}
	return dsm_fence_order_next(luns, LUNS, cluster->now_ms - cluster->begun_ms[node], false);
}

static void advance_fence(struct cluster *cluster, enum node node)
{
	size_t next;

	for (size_t i = 0; i < LUNS && !cluster->lost[node]; i++) {
		if (!takes_part(cluster, i, node) || !cluster->luns[i]->nodes[node].done ||
		    fixture_state(cluster->luns[i], node) != DSM_RESERVATION_STATE_FENCED)
			continue;
		cluster->lost[node] = true;
		proceed_all(cluster, node, -ECANCELED);
	}
	while ((next = choose_next(cluster, node)) < LUNS) {
		cluster->gone_ms[next][node] = cluster->now_ms - cluster->begun_ms[node];
		fixture_proceed(cluster->luns[next], node, 0);
	}
}

static void run(struct cluster *cluster, uint64_t ms)
{
	for (uint64_t i = 0; i < ms; i++) {
		cluster->now_ms++;
		for (size_t k = 0; k < LUNS; k++)
			pass(cluster->luns[k], 1);
		for (int node = A; node <= B; node++)
			if (cluster->begun_ms[node] != 0)
				advance_fence(cluster, (enum node)node);
	}
}

/* ---- outcome of a mutual fence ---- */

static void set_uses(struct cluster *cluster, uint32_t quirks)
{
	cluster->now_ms = 1;
	cluster->begun_ms[A] = cluster->begun_ms[B] = 0;
	cluster->lost[A] = cluster->lost[B] = false;
	for (size_t i = 0; i < LUNS; i++) {
		struct fixture *fixture = cluster->luns[i];

		fixture_start(fixture, quirks, 2, 2);
		fixture->choose = choose_quick;
		fixture->owner = &cluster->random;
		for (int node = A; node <= B; node++)
			if (cluster->uses[i][node] != NONE)
				bring_up(fixture, (enum node)node);
		pass(fixture, SETTLE_MS);
		for (int node = A; node <= B; node++) {
			if (cluster->uses[i][node] == STALE_KEY)
				fixture_crash(fixture, (size_t)node, false);
			for (size_t path = 0; path < 2 && cluster->uses[i][node] == PATHS_DOWN;
			     path++)
				fixture_down(fixture, (size_t)node, path);
		}
	}
}

/* Both nodes fence each other, the second starting @late_ms after the first. */
static void race(struct cluster *cluster, enum node first, uint32_t late_ms)
{
	begin_fence(cluster, first);
	run(cluster, late_ms);
	begin_fence(cluster, (enum node)(1 - first));
	run(cluster, RACE_MS);
}

/* One node must keep all shared LUNs, and the other none. */
static void check_one_winner(const struct cluster *cluster)
{
	size_t won[2] = { 0 }, shared = 0;

	for (size_t i = 0; i < LUNS; i++) {
		if (cluster->uses[i][A] != USES || cluster->uses[i][B] != USES)
			continue;
		shared++;
		for (int node = A; node <= B; node++)
			won[node] += fixture_registrations(cluster->luns[i], (size_t)node) > 0;
	}
	assert_int_equal(won[A] + won[B], shared);
	assert_true(won[A] == 0 || won[B] == 0);
}

static void mutual_fence_has_one_winner_on_all_luns(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	static const enum use uses[] = { NONE, STALE_KEY, USES, USES };
	struct cluster *cluster = *state;

	for (uint64_t seed = 0; seed < RACES; seed++) {
		cluster->random = seed;
		for (size_t i = 0; i < LUNS * 2; i++)
			cluster->uses[i / 2][i % 2] = uses[choose_quick(&cluster->random, 4)];
		set_uses(cluster, quirks[seed % ARRAY_SIZE(quirks)]);
		race(cluster, choose_quick(&cluster->random, 2) ? A : B,
		     25 * choose_quick(&cluster->random, 5));
		check_one_winner(cluster);
	}
}

static void node_with_unreachable_lun_loses_race(void **state)
{
	struct cluster *cluster = *state;

	for (uint32_t late_ms = 0; late_ms <= 100; late_ms += 50) {
		for (size_t i = 0; i < LUNS; i++)
			cluster->uses[i][A] = cluster->uses[i][B] = USES;
		cluster->uses[0][A] = PATHS_DOWN;
		set_uses(cluster, 0);
		race(cluster, A, late_ms);
		check_one_winner(cluster);
		assert_true(cluster->lost[A]);
		assert_false(cluster->lost[B]);
	}
}

static void fence_skips_unreachable_lun(void **state)
{
	struct cluster *cluster = *state;

	for (size_t i = 0; i < LUNS; i++) {
		cluster->uses[i][A] = USES;
		cluster->uses[i][B] = STALE_KEY;
	}
	cluster->uses[0][A] = PATHS_DOWN;
	set_uses(cluster, 0);
	begin_fence(cluster, A);
	run(cluster, 2 * DSM_FENCE_NO_PATH_MS + SETTLE_MS);
	for (size_t i = 0; i < LUNS; i++)
		assert_int_equal(fixture_registrations(cluster->luns[i], B), i == 0 ? 2 : 0);
}

/* ---- choosing the next LUN ---- */

#define READING DSM_FENCE_PHASE_READING
#define WAITING DSM_FENCE_PHASE_WAITING
#define PREEMPTING DSM_FENCE_PHASE_PREEMPTING
#define DONE DSM_FENCE_PHASE_DONE
#define UP(turn)              \
	{                     \
		turn, true, 0 \
	}
#define STARTED(at_ms)                  \
	{                               \
		PREEMPTING, true, at_ms \
	}
#define DOWN(turn)             \
	{                      \
		turn, false, 0 \
	}
#define NO_LUN 3

static const struct row {
	const char *name;
	struct dsm_fence_order_lun luns[3];
	uint64_t waited_ms;
	bool won;
	size_t next;
} rows[] = {
	{ "first LUN is preempted first", { UP(WAITING), UP(WAITING), UP(WAITING) }, 0, false, 0 },
	{ "next LUN waits while the first is being preempted",
	  { UP(PREEMPTING), UP(WAITING), UP(WAITING) },
	  0,
	  false,
	  NO_LUN },
	{ "completed LUN is skipped", { UP(DONE), UP(WAITING), UP(WAITING) }, 0, false, 1 },
	{ "after winning the arbiter LUN, the rest are preempted concurrently",
	  { UP(DONE), UP(PREEMPTING), UP(WAITING) },
	  0,
	  true,
	  2 },
	{ "no LUN is preempted until the keys of all LUNs are read",
	  { UP(WAITING), UP(WAITING), UP(READING) },
	  4999,
	  false,
	  NO_LUN },
	{ "wait for the keys expires after 5 s",
	  { UP(WAITING), UP(WAITING), UP(READING) },
	  5000,
	  false,
	  0 },
	{ "LUN without a path is waited for",
	  { DOWN(READING), UP(WAITING), UP(DONE) },
	  499,
	  false,
	  NO_LUN },
	{ "LUN without a path is skipped after 500 ms",
	  { DOWN(READING), UP(WAITING), UP(DONE) },
	  500,
	  false,
	  1 },
	{ "LUN that loses its paths during the preempt does not block the next",
	  { DOWN(PREEMPTING), UP(WAITING), UP(DONE) },
	  0,
	  false,
	  1 },
	{ "slow preempt blocks the next LUN for up to 5 s",
	  { STARTED(9), UP(WAITING), UP(WAITING) },
	  5008,
	  false,
	  NO_LUN },
	{ "hung preempt is skipped after 5 s",
	  { STARTED(9), UP(WAITING), UP(WAITING) },
	  5009,
	  false,
	  1 },
	{ "second slow preempt blocks the next LUN for up to 500 ms",
	  { STARTED(0), STARTED(5000), UP(WAITING) },
	  5499,
	  false,
	  NO_LUN },
	{ "second hung preempt is skipped after 500 ms",
	  { STARTED(0), STARTED(5000), UP(WAITING) },
	  5500,
	  false,
	  2 },
};

static void check_row(void **state)
{
	const struct row *row = *state;

	assert_int_equal(dsm_fence_order_next(row->luns, 3, row->waited_ms, row->won), row->next);
}

/* ---- deciding the winner if LUNs are missing ---- */

#define SHARED 6

static struct dsm_fence_order_result count_luns(unsigned int seen)
{
	struct dsm_fence_order_result result = { 0 };

	for (unsigned int i = 0; i < SHARED; i++) {
		const char wwid[] = { (char)('a' + i), '\0' };

		dsm_fence_order_count(&result, wwid, seen >> i & 1);
	}
	return result;
}

/* This must hold for any set of missing LUNs. If both nodes reach a LUN, that LUN decides. */
static void nodes_without_common_lun_never_both_win(void **state)
{
	size_t won = 0;

	for (unsigned int seen = 0; seen < 1U << SHARED; seen++) {
		const struct dsm_fence_order_result one = count_luns(seen);

		won += dsm_fence_order_won(&one);
		for (unsigned int other = 0; other < 1U << SHARED; other++) {
			const struct dsm_fence_order_result two = count_luns(other);

			if ((seen & other) == 0)
				assert_false(dsm_fence_order_won(&one) &&
					     dsm_fence_order_won(&two));
		}
	}
	assert_int_equal(won, 1U << (SHARED - 1)); /* exactly one of two complementary sets wins */
}

static int make_cluster(void **state)
{
	struct cluster *cluster = calloc(1, sizeof(*cluster));

	for (size_t i = 0; i < LUNS; i++)
		cluster->luns[i] = fixture_new();
	*state = cluster;
	return 0;
}

static int free_cluster(void **state)
{
	struct cluster *cluster = *state;

	for (size_t i = 0; i < LUNS; i++)
		fixture_free(cluster->luns[i]);
	free(cluster);
	return 0;
}

#define RACE(function) cmocka_unit_test_setup_teardown(function, make_cluster, free_cluster)

int main(void)
{
	const struct CMUnitTest races[] = {
		RACE(mutual_fence_has_one_winner_on_all_luns),
		RACE(node_with_unreachable_lun_loses_race),
		RACE(fence_skips_unreachable_lun),
		cmocka_unit_test(nodes_without_common_lun_never_both_win),
	};
	struct CMUnitTest turns[ARRAY_SIZE(rows)] = { 0 };
	int failed;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		turns[i].name = rows[i].name;
		turns[i].test_func = check_row;
		turns[i].initial_state = (void *)&rows[i];
	}
	failed = cmocka_run_group_tests_name("fence order", turns, NULL, NULL);
	return failed + cmocka_run_group_tests_name("fence races", races, NULL, NULL);
}
