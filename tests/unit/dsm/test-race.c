/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Two nodes fence each other on several LUNs. Each LUN has a separate fixture, and all clocks
 * advance together.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "pathd/dsm-race.h"

#include "scenario.h"

#define UNITS 5
#define RACES 400
#define RACE_MS 30000

/** How a node uses a LUN. */
enum use {
	NONE,
	ONCE, /* only its key remains from earlier use */
	AWAY, /* it uses the LUN, but all paths are down */
	USES,
};

struct cluster {
	struct rig *units[UNITS]; /* in the same order on both nodes */
	enum use uses[UNITS][2];
	uint64_t random;
	uint64_t now_ms;
	uint64_t begun_ms[2]; /* start of each node's fence; 0: not started */
	uint64_t gone_ms[UNITS][2];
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

static bool takes_part(const struct cluster *cluster, size_t unit, enum node node)
{
	return cluster->uses[unit][node] >= AWAY;
}

static void begin_fence(struct cluster *cluster, enum node node)
{
	const struct dsm_reservation_order fence = {
		.verb = DSM_RESERVATION_FENCE,
		.key = rig_key(1 - node, false),
		.in_turn = true,
	};

	cluster->begun_ms[node] = cluster->now_ms;
	for (size_t i = 0; i < UNITS; i++)
		if (takes_part(cluster, i, node))
			assert_true(rig_order(cluster->units[i], node, &fence));
}

static void tell_all(struct cluster *cluster, enum node node, int error)
{
	for (size_t i = 0; i < UNITS; i++)
		if (takes_part(cluster, i, node))
			rig_go(cluster->units[i], node, error);
}

static size_t choose_next(const struct cluster *cluster, enum node node)
{
	struct dsm_race_unit units[UNITS];

	for (size_t i = 0; i < UNITS; i++) {
		units[i].turn = takes_part(cluster, i, node)
					? dsm_reservation_turn(cluster->units[i]->nodes[node].machine)
					: DSM_RESERVATION_TURN_OVER;
		units[i].reached = cluster->uses[i][node] == USES;
		units[i].gone_ms = cluster->gone_ms[i][node];
	}
	return dsm_race_next(units, UNITS, cluster->now_ms - cluster->begun_ms[node], false);
}

static void give_turns(struct cluster *cluster, enum node node)
{
	size_t next;

	for (size_t i = 0; i < UNITS && !cluster->lost[node]; i++) {
		if (!takes_part(cluster, i, node) || !cluster->units[i]->nodes[node].done ||
		    rig_state(cluster->units[i], node) != DSM_RESERVATION_STATE_FENCED)
			continue;
		cluster->lost[node] = true;
		tell_all(cluster, node, -ECANCELED);
	}
	while ((next = choose_next(cluster, node)) < UNITS) {
		cluster->gone_ms[next][node] = cluster->now_ms - cluster->begun_ms[node];
		rig_go(cluster->units[next], node, 0);
	}
}

static void run(struct cluster *cluster, uint64_t ms)
{
	for (uint64_t i = 0; i < ms; i++) {
		cluster->now_ms++;
		for (size_t k = 0; k < UNITS; k++)
			pass(cluster->units[k], 1);
		for (int node = A; node <= B; node++)
			if (cluster->begun_ms[node] != 0)
				give_turns(cluster, (enum node)node);
	}
}

/* ---- outcome of a mutual fence ---- */

static void set_uses(struct cluster *cluster, uint32_t quirks)
{
	cluster->now_ms = 1;
	cluster->begun_ms[A] = cluster->begun_ms[B] = 0;
	cluster->lost[A] = cluster->lost[B] = false;
	for (size_t i = 0; i < UNITS; i++) {
		struct rig *rig = cluster->units[i];

		rig_start(rig, quirks, 2, 2);
		rig->choose = choose_quick;
		rig->owner = &cluster->random;
		for (int node = A; node <= B; node++)
			if (cluster->uses[i][node] != NONE)
				bring_up(rig, (enum node)node);
		pass(rig, SETTLE_MS);
		for (int node = A; node <= B; node++) {
			if (cluster->uses[i][node] == ONCE)
				rig_crash(rig, (size_t)node, false);
			for (size_t path = 0; path < 2 && cluster->uses[i][node] == AWAY; path++)
				rig_down(rig, (size_t)node, path);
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

	for (size_t i = 0; i < UNITS; i++) {
		if (cluster->uses[i][A] != USES || cluster->uses[i][B] != USES)
			continue;
		shared++;
		for (int node = A; node <= B; node++)
			won[node] += rig_registrations(cluster->units[i], (size_t)node) > 0;
	}
	assert_int_equal(won[A] + won[B], shared);
	assert_true(won[A] == 0 || won[B] == 0);
}

static void two_that_fence_each_other_never_both_lose(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	static const enum use uses[] = { NONE, ONCE, USES, USES };
	struct cluster *cluster = *state;

	for (uint64_t seed = 0; seed < RACES; seed++) {
		cluster->random = seed;
		for (size_t i = 0; i < UNITS * 2; i++)
			cluster->uses[i / 2][i % 2] = uses[choose_quick(&cluster->random, 4)];
		set_uses(cluster, quirks[seed % ARRAY_SIZE(quirks)]);
		race(cluster, choose_quick(&cluster->random, 2) ? A : B,
		     25 * choose_quick(&cluster->random, 5));
		check_one_winner(cluster);
	}
}

static void who_misses_a_unit_is_late(void **state)
{
	struct cluster *cluster = *state;

	for (uint32_t late_ms = 0; late_ms <= 100; late_ms += 50) {
		for (size_t i = 0; i < UNITS; i++)
			cluster->uses[i][A] = cluster->uses[i][B] = USES;
		cluster->uses[0][A] = AWAY;
		set_uses(cluster, 0);
		race(cluster, A, late_ms);
		check_one_winner(cluster);
		assert_true(cluster->lost[A]);
		assert_false(cluster->lost[B]);
	}
}

static void who_misses_a_unit_fences_on_the_others(void **state)
{
	struct cluster *cluster = *state;

	for (size_t i = 0; i < UNITS; i++) {
		cluster->uses[i][A] = USES;
		cluster->uses[i][B] = ONCE;
	}
	cluster->uses[0][A] = AWAY;
	set_uses(cluster, 0);
	begin_fence(cluster, A);
	run(cluster, 2 * DSM_RACE_PATIENCE_MS + SETTLE_MS);
	for (size_t i = 0; i < UNITS; i++)
		assert_int_equal(rig_registrations(cluster->units[i], B), i == 0 ? 2 : 0);
}

/* ---- choosing the next LUN ---- */

#define LOOKS DSM_RESERVATION_TURN_LOOKS
#define WAITS DSM_RESERVATION_TURN_WAITS
#define TAKES DSM_RESERVATION_TURN_TAKES
#define OVER DSM_RESERVATION_TURN_OVER
#define UP(turn) { turn, true, 0 }
#define GONE(at_ms) { TAKES, true, at_ms }
#define DOWN(turn) { turn, false, 0 }
#define NOBODY 3

static const struct row {
	const char *name;
	struct dsm_race_unit units[3];
	uint64_t waited_ms;
	bool won;
	size_t next;
} rows[] = {
	{ "the first comes first", { UP(WAITS), UP(WAITS), UP(WAITS) }, 0, false, 0 },
	{ "one after the other", { UP(TAKES), UP(WAITS), UP(WAITS) }, 0, false, NOBODY },
	{ "a key that is gone is in nobody's way", { UP(OVER), UP(WAITS), UP(WAITS) }, 0, false, 1 },
	{ "who won the arbiter takes all at once", { UP(OVER), UP(TAKES), UP(WAITS) }, 0, true, 2 },
	{ "all are looked at before", { UP(WAITS), UP(WAITS), UP(LOOKS) }, 4999, false, NOBODY },
	{ "but not for ever", { UP(WAITS), UP(WAITS), UP(LOOKS) }, 5000, false, 0 },
	{ "one without a path is waited for", { DOWN(LOOKS), UP(WAITS), UP(OVER) }, 499, false, NOBODY },
	{ "and then passed by", { DOWN(LOOKS), UP(WAITS), UP(OVER) }, 500, false, 1 },
	{ "one that lost its paths holds up no other", { DOWN(TAKES), UP(WAITS), UP(OVER) }, 0, false, 1 },
	{ "one that may only be slow does", { GONE(9), UP(WAITS), UP(WAITS) }, 5008, false, NOBODY },
	{ "one that hangs is passed by", { GONE(9), UP(WAITS), UP(WAITS) }, 5009, false, 1 },
	{ "the next is given a moment", { GONE(0), GONE(5000), UP(WAITS) }, 5499, false, NOBODY },
	{ "but not so long", { GONE(0), GONE(5000), UP(WAITS) }, 5500, false, 2 },
};

static void check_row(void **state)
{
	const struct row *row = *state;

	assert_int_equal(dsm_race_next(row->units, 3, row->waited_ms, row->won), row->next);
}

/* ---- deciding the winner if LUNs are missing ---- */

#define SHARED 6

static struct dsm_race_result count_units(unsigned int seen)
{
	struct dsm_race_result result = { 0 };

	for (unsigned int i = 0; i < SHARED; i++) {
		const char wwid[] = { (char)('a' + i), '\0' };

		dsm_race_count(&result, wwid, seen >> i & 1);
	}
	return result;
}

/* This must hold for any set of missing LUNs. If both nodes reach a LUN, that LUN decides. */
static void two_that_see_no_common_unit_never_both_win(void **state)
{
	size_t won = 0;

	for (unsigned int seen = 0; seen < 1U << SHARED; seen++) {
		const struct dsm_race_result one = count_units(seen);

		won += dsm_race_decides(&one);
		for (unsigned int other = 0; other < 1U << SHARED; other++) {
			const struct dsm_race_result two = count_units(other);

			if ((seen & other) == 0)
				assert_false(dsm_race_decides(&one) && dsm_race_decides(&two));
		}
	}
	assert_int_equal(won, 1U << (SHARED - 1)); /* exactly one of two complementary sets wins */
}

static int make_cluster(void **state)
{
	struct cluster *cluster = calloc(1, sizeof(*cluster));

	for (size_t i = 0; i < UNITS; i++)
		cluster->units[i] = rig_new();
	*state = cluster;
	return 0;
}

static int free_cluster(void **state)
{
	struct cluster *cluster = *state;

	for (size_t i = 0; i < UNITS; i++)
		rig_free(cluster->units[i]);
	free(cluster);
	return 0;
}

#define RACE(function) cmocka_unit_test_setup_teardown(function, make_cluster, free_cluster)

int main(void)
{
	const struct CMUnitTest races[] = {
		RACE(two_that_fence_each_other_never_both_lose),
		RACE(who_misses_a_unit_is_late),
		RACE(who_misses_a_unit_fences_on_the_others),
		cmocka_unit_test(two_that_see_no_common_unit_never_both_win),
	};
	struct CMUnitTest turns[ARRAY_SIZE(rows)] = { 0 };
	int failed;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		turns[i].name = rows[i].name;
		turns[i].test_func = check_row;
		turns[i].initial_state = (void *)&rows[i];
	}
	failed = cmocka_run_group_tests_name("whose turn it is", turns, NULL, NULL);
	return failed + cmocka_run_group_tests_name("races of nodes", races, NULL, NULL);
}
