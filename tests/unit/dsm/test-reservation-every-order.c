/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Run short scenarios in every interleaving of their commands and responses. Each choice is
 * explored with two alternatives, up to a fixed depth. The invariants are in reservation-oracle.c.
 */
#include <errno.h>

#include "base/array.h"

#include "scenario.h"

#define DEPTH 13 /* choices: at most 2^13 runs per scenario and target */

/*
 * Depth-first search state. The next run changes the last choice that has an untried alternative.
 */
struct explorer {
	uint8_t taken[DEPTH];
	uint8_t alternatives[DEPTH];
	size_t depth;
};

static uint32_t choose_next(void *owner, uint32_t count)
{
	struct explorer *explorer = owner;
	const size_t at = explorer->depth;

	if (at == DEPTH || count < 2)
		return 0;
	explorer->depth++;
	explorer->alternatives[at] = 2;
	/*
	 * Try only the first alternative and a late one: a short delay, or one that reorders
	 * events.
	 */
	return explorer->taken[at] == 0 ? 0 : count / 2 + (count > 2);
}

static bool backtrack(struct explorer *explorer)
{
	while (explorer->depth > 0) {
		const size_t last = explorer->depth - 1;

		if (explorer->taken[last] + 1 < explorer->alternatives[last]) {
			explorer->taken[last]++;
			explorer->depth = 0;
			return true;
		}
		explorer->taken[last] = 0;
		explorer->depth--;
	}
	return false;
}

enum event { END, FENCE, LEAVE, JOIN, REKEY, RELEASE, DOWN, UP, CRASH, RESTART, POWER };

static const struct scene {
	const char *name;
	struct {
		enum event event;
		enum node node;
	} events[5];
} scenes[] = {
	{ "two nodes fence each other", { { FENCE, A }, { FENCE, B } } },
	{ "node is fenced while a path recovers", { { DOWN, A }, { FENCE, B }, { UP, A } } },
	{ "node is fenced while it unregisters", { { LEAVE, A }, { FENCE, B }, { LEAVE, B } } },
	{ "node is fenced while it registers again", { { LEAVE, A }, { JOIN, A }, { FENCE, B } } },
	{ "node is fenced while it changes its key", { { REKEY, A }, { FENCE, B } } },
	{ "node is fenced while its daemon is down",
	  { { CRASH, A }, { FENCE, B }, { RESTART, A } } },
	{ "LUN loses its registrations after a fence",
	  { { FENCE, B }, { POWER, A }, { UP, A }, { UP, B } } },
	{ "reservation is released while a path is down",
	  { { DOWN, A }, { RELEASE, A }, { UP, A } } },
};

static void issue_request(struct fixture *fixture, enum node node, enum dsm_reservation_op verb)
{
	const struct dsm_reservation_request order = {
		.op = verb,
		.key = verb == DSM_RESERVATION_FENCE ? fixture_key(1 - node, false) : 0,
		.force = verb == DSM_RESERVATION_REKEY || verb == DSM_RESERVATION_RELEASE,
	};

	fixture_request(fixture, node, &order);
}

static void apply_event(struct fixture *fixture, enum event event, enum node node)
{
	switch (event) {
	case END:
		break;
	case FENCE:
		issue_request(fixture, node, DSM_RESERVATION_FENCE);
		break;
	case LEAVE:
		issue_request(fixture, node, DSM_RESERVATION_LEAVE);
		break;
	case JOIN:
		issue_request(fixture, node, DSM_RESERVATION_JOIN);
		break;
	case REKEY:
		fixture->nodes[node].config.key = fixture_key(node, true);
		fixture_configure(fixture, node);
		issue_request(fixture, node, DSM_RESERVATION_REKEY);
		break;
	case RELEASE:
		issue_request(fixture, node, DSM_RESERVATION_RELEASE);
		break;
	case DOWN:
		fixture_down(fixture, node, 0);
		break;
	case UP:
		bring_up(fixture, node);
		break;
	case CRASH:
		fixture_crash(fixture, node, true);
		break;
	case RESTART:
		fixture_restart(fixture, node, "");
		break;
	case POWER:
		fixture_power_cycle(fixture);
		break;
	}
}

static void run_scene(struct fixture *fixture, const struct scene *scene, struct explorer *explorer)
{
	fixture->choose = choose_next;
	fixture->owner = explorer;
	for (size_t i = 0; i < ARRAY_SIZE(scene->events) && scene->events[i].event != END; i++) {
		apply_event(fixture, scene->events[i].event, scene->events[i].node);
		fixture_write(fixture, A);
		fixture_write(fixture, B);
		pass(fixture, fixture->choose(explorer, 2) ? 50 : 4);
	}
	for (int i = 0; i < 4; i++) {
		fixture_write(fixture, A);
		fixture_write(fixture, B);
		pass(fixture, 1500);
	}
}

static void check_scene(void **state)
{
	static const uint32_t targets[] = { 0, SIM_TGT, SIM_LIO };
	const struct scene *scene = *state;
	struct fixture *fixture = fixture_new();

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		struct explorer explorer = { .depth = 0 };

		do {
			join_both(fixture, targets[i]);
			run_scene(fixture, scene, &explorer);
		} while (backtrack(&explorer));
	}
	fixture_free(fixture);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(scenes)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(scenes); i++) {
		tests[i].name = scenes[i].name;
		tests[i].test_func = check_scene;
		tests[i].initial_state = (void *)&scenes[i];
	}
	return cmocka_run_group_tests_name("reservation interleavings", tests, NULL, NULL);
}
