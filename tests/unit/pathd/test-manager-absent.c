/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests that paths and maps are reported as missing if their portals are unavailable, especially
 * when the daemon starts.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager-rig-checks.h"
#include "pathd/cause.h"
#include "pathd/manager/bindings.h"

struct seen {
	struct manager_map_view map;
	char portal[64];
};

static void take_map(void *owner, const struct manager_map_view *view)
{
	struct seen *seen = owner;

	seen->map = *view;
	snprintf(seen->portal, sizeof(seen->portal), "%s", view->loss.portal);
}

/* Return the view of the map if the status lists it as unhealthy, otherwise zeroes. */
static struct seen look(struct rig *rig)
{
	struct seen seen = { 0 };

	manager_visit_troubled_maps(rig->manager, 1, take_map, &seen);
	return seen;
}

static bool lacks_one(struct rig *rig)
{
	const struct seen seen = look(rig);

	return seen.map.state == MANAGER_MAP_DEGRADED && seen.map.usable_count == 3 &&
	       seen.map.path_count == 4;
}

static bool is_in_order(struct rig *rig, const char *paths)
{
	return strcmp(rig_map_told(rig, "state"), "ok") == 0 &&
	       strcmp(rig_map_told(rig, "paths"), paths) == 0 &&
	       strcmp(rig_map_told(rig, "paths_usable"), paths) == 0;
}

static bool is_whole(struct rig *rig)
{
	return is_in_order(rig, "4") && *rig_map_told(rig, "lost_portal") == '\0';
}

static void log_in_for_good(struct rig *rig)
{
	const struct manager_login_options options = { .persistent = true };

	rig_log_in(rig, &options);
}

static void a_map_lacks_the_path_of_a_portal_that_was_away_at_start(void **state)
{
	struct rig *rig = *state;
	char portal[32];
	uint64_t since_us;

	log_in_for_good(rig);
	rig->portals[2].manner = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, lacks_one);
	assert_int_equal(look(rig).map.loss.sessions, 1);
	assert_string_equal(look(rig).portal, rig_portal_name(rig, 2, portal));
	assert_false(look(rig).map.loss.refused);
	since_us = look(rig).map.loss.since_us;
	rig->portals[2].refusals = 0;
	while (rig->portals[2].refusals < 3)
		rig_run(rig, NULL);
	assert_int_equal(look(rig).map.loss.since_us, since_us); /* not reset by each attempt */
	rig->portals[2].manner = RIG_ANSWERS;
	rig_run(rig, is_whole);
}

static void a_portal_that_lets_nobody_in_is_told_apart(void **state)
{
	struct rig *rig = *state;

	log_in_for_good(rig);
	rig->portals[1].manner = RIG_DENIES;
	rig_restart(rig);
	rig_run(rig, lacks_one);
	assert_true(look(rig).map.loss.refused);
}

static void so_is_one_that_says_it_is_out_of_service(void **state)
{
	struct rig *rig = *state;

	log_in_for_good(rig);
	rig->portals[1].manner = RIG_FAILS;
	rig_restart(rig);
	rig_run(rig, lacks_one);
	assert_true(look(rig).map.loss.refused);
}

static bool has_three_of_three(struct rig *rig)
{
	return is_in_order(rig, "3");
}

static void who_logs_out_misses_nothing(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	char portal[32];
	const struct manager_which which = { .portal = rig_portal_name(rig, 2, portal) };

	log_in_for_good(rig);
	rig->portals[2].manner = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, lacks_one);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_run(rig, has_three_of_three);
}

static void a_path_that_went_down_tells_of_its_portal(void **state)
{
	struct rig *rig = *state;
	char portal[32];

	log_in_for_good(rig);
	rig->portals[0].manner = RIG_REFUSES;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		if (memcmp(rig->sessions[id].isid, rig->portals[0].last_isid, 6) == 0)
			rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, lacks_one);
	assert_string_equal(look(rig).portal, rig_portal_name(rig, 0, portal));
}

/* ---- maps ---- */

static void count_absent(void *owner, const struct manager_absent_map_view *view)
{
	assert_true(view->loss.sessions > 0);
	(*(size_t *)owner)++;
}

static size_t absent_maps(struct rig *rig)
{
	size_t visited = 0;
	const size_t count = manager_visit_absent_maps(rig->manager, 1, count_absent, &visited);

	assert_int_equal(visited, MIN_OF(count, (size_t)1));
	return count;
}

static bool lacks_both_maps(struct rig *rig)
{
	return absent_maps(rig) == 2;
}

static void maps_whose_portals_are_all_away_ought_to_be_there(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	log_in_for_good(rig);
	assert_int_equal(absent_maps(rig), 0);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, lacks_both_maps);
	/* One reachable portal is enough to show that the second LUN no longer exists. */
	rig->units[1].present = false;
	rig->portals[0].manner = RIG_ANSWERS;
	while (status_of(rig).maps == 0 || absent_maps(rig) > 0)
		rig_run(rig, NULL);
	assert_int_equal(status_of(rig).maps, 1);
}

static void a_map_that_nobody_logs_in_for_is_not_missed(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig_restart(rig);
	rig_run(rig, NULL);
	assert_int_equal(absent_maps(rig), 0);
}

/* An empty list would mean that there are no volumes to wait for. */
static void the_early_daemon_does_not_know_what_is_bound(void **state)
{
	struct rig *rig = *state;
	struct fault fault = { 0 };

	rig->early = true;
	rig_restart(rig);
	assert_null(manager_describe_volumes(rig->manager, NULL, &fault));
	assert_int_equal(fault.cause, CAUSE_EARLY_DAEMON);
	assert_int_equal(manager_bind(rig->manager, NULL, true, NULL, &fault), -EAGAIN);
	assert_string_equal(rig_told(manager_describe_volumes(rig->manager, "data", &fault), "/0/state"),
			    "missing");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_map_lacks_the_path_of_a_portal_that_was_away_at_start),
		ROW(a_portal_that_lets_nobody_in_is_told_apart),
		ROW(so_is_one_that_says_it_is_out_of_service),
		ROW(who_logs_out_misses_nothing),
		ROW(a_path_that_went_down_tells_of_its_portal),
		ROW(maps_whose_portals_are_all_away_ought_to_be_there),
		ROW(a_map_that_nobody_logs_in_for_is_not_missed),
		ROW(the_early_daemon_does_not_know_what_is_bound),
	};

	return cmocka_run_group_tests_name("manager absent", tests, NULL, NULL);
}
