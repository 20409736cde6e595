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

#include "manager-fixture-checks.h"
#include "pathd/cause.h"
#include "commands/required-maps.h"

struct seen {
	struct manager_map_view map;
	char portal[64];
};

static void record_map(void *owner, const struct manager_map_view *view)
{
	struct seen *seen = owner;

	seen->map = *view;
	snprintf(seen->portal, sizeof(seen->portal), "%s", view->loss.portal);
}

/* Return the view of the map if the status lists it as unhealthy, otherwise zeroes. */
static struct seen unhealthy_map(struct rig *rig)
{
	struct seen seen = { 0 };

	manager_visit_unhealthy_maps(rig->manager, 1, record_map, &seen);
	return seen;
}

static bool one_path_is_missing(struct rig *rig)
{
	const struct seen seen = unhealthy_map(rig);

	return seen.map.state == MANAGER_MAP_DEGRADED && seen.map.usable_count == 3 &&
	       seen.map.path_count == 4;
}

static bool is_ok_with_paths(struct rig *rig, const char *paths)
{
	return strcmp(rig_map_field(rig, "state"), "ok") == 0 &&
	       strcmp(rig_map_field(rig, "paths"), paths) == 0 &&
	       strcmp(rig_map_field(rig, "paths_usable"), paths) == 0;
}

static bool has_all_paths(struct rig *rig)
{
	return is_ok_with_paths(rig, "4") && *rig_map_field(rig, "lost_portal") == '\0';
}

static void log_in_persistently(struct rig *rig)
{
	const struct manager_login_options options = { .persistent = true };

	rig_log_in(rig, &options);
}

static void portal_down_at_start_is_reported_as_missing_path(void **state)
{
	struct rig *rig = *state;
	char portal[32];
	uint64_t since_us;

	log_in_persistently(rig);
	rig->portals[2].behavior = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, one_path_is_missing);
	assert_int_equal(unhealthy_map(rig).map.loss.sessions, 1);
	assert_string_equal(unhealthy_map(rig).portal, rig_portal_name(rig, 2, portal));
	assert_false(unhealthy_map(rig).map.loss.refused);
	since_us = unhealthy_map(rig).map.loss.since_us;
	rig->portals[2].refusals = 0;
	while (rig->portals[2].refusals < 3)
		rig_run(rig, NULL);
	assert_int_equal(unhealthy_map(rig).map.loss.since_us,
			 since_us); /* not reset by each attempt */
	rig->portals[2].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_all_paths);
}

static void denied_login_is_reported_as_refused(void **state)
{
	struct rig *rig = *state;

	log_in_persistently(rig);
	rig->portals[1].behavior = RIG_DENIES;
	rig_restart(rig);
	rig_run(rig, one_path_is_missing);
	assert_true(unhealthy_map(rig).map.loss.refused);
}

static void service_unavailable_is_reported_as_refused(void **state)
{
	struct rig *rig = *state;

	log_in_persistently(rig);
	rig->portals[1].behavior = RIG_FAILS;
	rig_restart(rig);
	rig_run(rig, one_path_is_missing);
	assert_true(unhealthy_map(rig).map.loss.refused);
}

static bool has_three_of_three(struct rig *rig)
{
	return is_ok_with_paths(rig, "3");
}

static void logout_clears_the_missing_path(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char portal[32];
	const struct manager_session_selector which = { .portal = rig_portal_name(rig, 2, portal) };

	log_in_persistently(rig);
	rig->portals[2].behavior = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, one_path_is_missing);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_run(rig, has_three_of_three);
}

static void lost_path_is_reported_with_its_portal(void **state)
{
	struct rig *rig = *state;
	char portal[32];

	log_in_persistently(rig);
	rig->portals[0].behavior = RIG_REFUSES;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		if (memcmp(rig->sessions[id].isid, rig->portals[0].last_isid, 6) == 0)
			rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, one_path_is_missing);
	assert_string_equal(unhealthy_map(rig).portal, rig_portal_name(rig, 0, portal));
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

static void maps_are_missing_while_all_portals_are_down(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	log_in_persistently(rig);
	assert_int_equal(absent_maps(rig), 0);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, lacks_both_maps);
	/* One reachable portal is enough to show that the second LUN no longer exists. */
	rig->units[1].present = false;
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	while (status_of(rig).maps == 0 || absent_maps(rig) > 0)
		rig_run(rig, NULL);
	assert_int_equal(status_of(rig).maps, 1);
}

static void map_of_non_persistent_login_is_not_missing(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig_restart(rig);
	rig_run(rig, NULL);
	assert_int_equal(absent_maps(rig), 0);
}

/* An empty list would mean that there are no volumes to wait for. */
static void early_boot_instance_cannot_list_bound_volumes(void **state)
{
	struct rig *rig = *state;
	struct fault fault = { 0 };

	rig->early = true;
	rig_restart(rig);
	assert_null(manager_describe_volumes(rig->manager, NULL, &fault));
	assert_int_equal(fault.cause, CAUSE_EARLY_BOOT_INSTANCE);
	assert_int_equal(manager_bind(rig->manager, NULL, true, NULL, &fault), -EAGAIN);
	assert_string_equal(rig_json_field(manager_describe_volumes(rig->manager, "data", &fault),
					   "/0/state"),
			    "missing");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(portal_down_at_start_is_reported_as_missing_path),
		ROW(denied_login_is_reported_as_refused),
		ROW(service_unavailable_is_reported_as_refused),
		ROW(logout_clears_the_missing_path),
		ROW(lost_path_is_reported_with_its_portal),
		ROW(maps_are_missing_while_all_portals_are_down),
		ROW(map_of_non_persistent_login_is_not_missing),
		ROW(early_boot_instance_cannot_list_bound_volumes),
	};

	return cmocka_run_group_tests_name("manager missing sessions", tests, NULL, NULL);
}
