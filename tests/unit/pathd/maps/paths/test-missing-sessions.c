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

#include "unit/pathd/manager/manager-fixture-checks.h"
#include "pathd/cause.h"
#include "commands/required-maps.h"

static bool one_path_is_missing(struct fixture *fixture)
{
	return strcmp(fixture_map_field(fixture, "state"), "degraded") == 0 &&
	       strcmp(fixture_map_field(fixture, "paths_usable"), "3") == 0 &&
	       strcmp(fixture_map_field(fixture, "paths"), "4") == 0;
}

static void assert_only_problem(struct fixture *fixture, const char *kind, const char *cause)
{
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "kind"), kind);
	assert_string_equal(problem_field(fixture, 0, "cause"), cause);
}

static bool is_ok_with_paths(struct fixture *fixture, const char *paths)
{
	return strcmp(fixture_map_field(fixture, "state"), "ok") == 0 &&
	       strcmp(fixture_map_field(fixture, "paths"), paths) == 0 &&
	       strcmp(fixture_map_field(fixture, "paths_usable"), paths) == 0;
}

static bool has_all_paths(struct fixture *fixture)
{
	return is_ok_with_paths(fixture, "4") && *fixture_map_field(fixture, "lost_portal") == '\0';
}

static void log_in_persistently(struct fixture *fixture)
{
	const struct manager_login_options options = { .persistent = true };

	fixture_log_in(fixture, &options);
}

static void portal_down_at_start_is_reported_as_missing_path(void **state)
{
	struct fixture *fixture = *state;
	char portal[32];
	char since_us[32];

	log_in_persistently(fixture);
	fixture->portals[2].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	fixture_run(fixture, one_path_is_missing);
	assert_only_problem(fixture, "portal", "connection-lost");
	assert_string_equal(problem_field(fixture, 0, "object"),
			    fixture_portal_name(fixture, 2, portal));
	assert_string_equal(problem_field(fixture, 0, "maps/0"), "mpath0");
	strcpy(since_us, problem_field(fixture, 0, "since_us"));
	assert_string_not_equal(since_us, "");
	fixture->portals[2].refusals = 0;
	while (fixture->portals[2].refusals < 3)
		fixture_run(fixture, NULL);
	assert_string_equal(problem_field(fixture, 0, "since_us"),
			    since_us); /* not reset by each attempt */
	fixture->portals[2].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_all_paths);
}

static bool has_map_with_three_paths(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) && status_of(fixture).paths_usable == 3;
}

static void map_is_not_ok_while_a_silent_portal_delays_its_first_login(void **state)
{
	struct fixture *fixture = *state;

	log_in_persistently(fixture);
	fixture->portals[2].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_restart(fixture);
	fixture_run(fixture, has_map_with_three_paths);
	assert_true(one_path_is_missing(fixture));
	assert_int_equal(problem_count(fixture), 1);
}

static bool discovery_is_ok(struct fixture *fixture)
{
	return strcmp(fixture_json_field(manager_describe_portals(fixture->manager), "/0/state"),
		      "ok") == 0;
}

static void failed_discovery_is_retried_when_its_portal_accepts_a_login(void **state)
{
	struct fixture *fixture = *state;
	uint64_t begin_us;

	log_in_persistently(fixture);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	/* The next retry of the discovery is then due in two minutes. */
	for (begin_us = now_us(fixture); now_us(fixture) - begin_us < 130000000;)
		assert_true(sd_event_run(fixture->event, 1000000) >= 0);
	assert_false(discovery_is_ok(fixture));
	assert_only_problem(fixture, "portal", "connection-lost");
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_all_paths);
	begin_us = now_us(fixture);
	fixture_run(fixture, discovery_is_ok);
	assert_in_range(now_us(fixture) - begin_us, 0, 1100000);
}

static void denied_login_is_reported_as_refused(void **state)
{
	struct fixture *fixture = *state;

	log_in_persistently(fixture);
	fixture->portals[1].behavior = FIXTURE_DENIES;
	fixture_restart(fixture);
	fixture_run(fixture, one_path_is_missing);
	assert_only_problem(fixture, "portal", "login-not-allowed");
}

static void service_unavailable_is_reported_as_refused(void **state)
{
	struct fixture *fixture = *state;

	log_in_persistently(fixture);
	fixture->portals[1].behavior = FIXTURE_FAILS;
	fixture_restart(fixture);
	fixture_run(fixture, one_path_is_missing);
	assert_only_problem(fixture, "portal", "login-unavailable");
}

static bool has_three_of_three(struct fixture *fixture)
{
	return is_ok_with_paths(fixture, "3");
}

static void logout_clears_the_missing_path(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char portal[32];
	const struct manager_session_selector which = { .portal = fixture_portal_name(fixture, 2,
										      portal) };

	log_in_persistently(fixture);
	fixture->portals[2].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	fixture_run(fixture, one_path_is_missing);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, has_three_of_three);
}

static void lost_path_is_reported_with_its_portal(void **state)
{
	struct fixture *fixture = *state;
	char portal[32];

	log_in_persistently(fixture);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		if (memcmp(fixture->sessions[id].isid, fixture->portals[0].last_isid, 6) == 0)
			fixture_lose(fixture, id, PLANE_DOWN_RESET);
	fixture_run(fixture, one_path_is_missing);
	assert_string_equal(problem_field(fixture, 0, "object"),
			    fixture_portal_name(fixture, 0, portal));
}

/* ---- maps ---- */

static size_t absent_maps(struct fixture *fixture)
{
	return status_of(fixture).maps_absent;
}

static bool lacks_both_maps(struct fixture *fixture)
{
	return absent_maps(fixture) == 2;
}

static void maps_are_missing_while_all_portals_are_down(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	log_in_persistently(fixture);
	assert_int_equal(absent_maps(fixture), 0);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	fixture_run(fixture, lacks_both_maps);
	fixture_run(fixture, NULL);
	/* The outage is the only problem: neither the maps nor the discovery are blamed. */
	assert_only_problem(fixture, "target", "connection-lost");
	assert_string_equal(problem_field(fixture, 0, "map_count"), "2");
	assert_string_equal(problem_field(fixture, 0, "io"), "stalled");
	/* One reachable portal is enough to show that the second LUN no longer exists. */
	fixture->luns[1].present = false;
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	while (status_of(fixture).maps == 0 || absent_maps(fixture) > 0)
		fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).maps, 1);
}

static void map_of_non_persistent_login_is_not_missing(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture_restart(fixture);
	fixture_run(fixture, NULL);
	assert_int_equal(absent_maps(fixture), 0);
}

/* An empty list would mean that there are no maps to wait for. */
static void early_boot_instance_cannot_list_required_maps(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };

	fixture->early = true;
	fixture_restart(fixture);
	assert_null(manager_describe_required_maps(fixture->manager, NULL, &fault));
	assert_int_equal(fault.cause, CAUSE_EARLY_BOOT_INSTANCE);
	assert_int_equal(manager_bind(fixture->manager, NULL, true, NULL, &fault), -EAGAIN);
	assert_string_equal(fixture_json_field(manager_describe_required_maps(fixture->manager,
									      "data", &fault),
					       "/0/state"),
			    "missing");
}

/* ---- paths whose LUN has vanished ---- */

static void present_lun(struct fixture *fixture, uint32_t session_id, bool present)
{
	fixture->views[session_id].hidden_luns = !present;
	fixture->events->unit_attention(fixture->manager, session_id, UINT64_C(9) << 48, 0x3f,
					0x0e);
}

static bool lun_is_missing_on_one_path(struct fixture *fixture)
{
	return one_path_is_missing(fixture) && *fixture_map_field(fixture, "lun_missing_at") &&
	       status_of(fixture).sessions_up == 4;
}

static bool has_three_healthy_paths(struct fixture *fixture)
{
	return is_ok_with_paths(fixture, "3");
}

static struct fixture *lose_lun_on_session_2(void **state)
{
	struct fixture *fixture = *state;
	char portal[32];

	log_in_persistently(fixture);
	fixture_run(fixture, has_all_paths);
	present_lun(fixture, 2, false);
	fixture_run(fixture, lun_is_missing_on_one_path);
	assert_only_problem(fixture, "map", "lun-unmapped");
	assert_string_equal(fixture_map_field(fixture, "lun_missing_at"),
			    fixture_portal_name(fixture, 1, portal));
	return fixture;
}

static void map_is_degraded_until_the_lun_returns_even_after_a_restart(void **state)
{
	struct fixture *fixture = lose_lun_on_session_2(state);

	fixture_restart(fixture);
	fixture_run(fixture, lun_is_missing_on_one_path);
	present_lun(fixture, 2, true);
	fixture_run(fixture, has_all_paths);
}

static void acknowledged_loss_is_not_reported_even_after_a_restart(void **state)
{
	struct fixture *fixture = lose_lun_on_session_2(state);

	assert_int_equal(manager_map_acknowledge(fixture->manager, "mpath0", NULL), 0);
	fixture_run(fixture, has_three_healthy_paths);
	fixture_run(fixture, NULL);
	fixture_restart(fixture);
	fixture_run(fixture, has_three_healthy_paths);
}

static void logout_clears_the_loss_of_a_lun(void **state)
{
	struct fixture *fixture = lose_lun_on_session_2(state);
	const struct manager_session_selector which = { .has_session = true, .session_id = 2 };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, has_three_healthy_paths);
}

static void portal_that_never_presented_the_lun_is_no_loss(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[2].hidden_luns = 1;
	log_in_persistently(fixture);
	fixture_run(fixture, has_three_healthy_paths);
}

/* ---- LUNs that were replaced, or have fewer paths than their neighbours ---- */

static void run_for(struct fixture *fixture, unsigned int seconds)
{
	const uint64_t end_us = now_us(fixture) + seconds * 1000000ULL;

	while (now_us(fixture) < end_us)
		assert_true(sd_event_run(fixture->event, end_us - now_us(fixture)) >= 0);
}

static void reused_lun_number_is_not_reported_as_unmapped(void **state)
{
	struct fixture *fixture = *state;

	log_in_persistently(fixture);
	fixture->events->map_clients(fixture->manager, fixture_map(fixture, NULL)->id, 1);
	fixture->luns[0].naa = 9;
	fixture_report_lun_change(fixture, 1);
	run_for(fixture, 30);
	assert_only_problem(fixture, "map", "lun-replaced");
	assert_string_equal(problem_field(fixture, 0, "object"), "mpath0");
	assert_non_null(strstr(problem_field(fixture, 0, "reason"), "mpath1"));
}

static struct fixture *add_second_lun(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	return fixture;
}

static void lun_with_fewer_paths_is_reported_until_it_is_acknowledged(void **state)
{
	struct fixture *fixture = add_second_lun(state);
	char portal[32];

	fixture->views[2].hidden_luns = 1 << 1;
	log_in_persistently(fixture);
	run_for(fixture, 55);
	assert_int_equal(problem_count(fixture), 0);
	run_for(fixture, 5);
	assert_only_problem(fixture, "map", "fewer-paths");
	assert_string_equal(problem_field(fixture, 0, "object"), "mpath1");
	assert_non_null(strstr(problem_field(fixture, 0, "reason"),
			       fixture_portal_name(fixture, 1, portal)));
	assert_int_equal(status_of(fixture).maps_ok, 2);
	assert_int_equal(manager_map_acknowledge(fixture->manager, "mpath1", NULL), 0);
	assert_int_equal(problem_count(fixture), 0);
	fixture_run(fixture, NULL);
	fixture_restart(fixture);
	run_for(fixture, 70);
	assert_int_equal(problem_count(fixture), 0);
}

static void luns_on_different_portals_with_equally_many_paths_are_ok(void **state)
{
	struct fixture *fixture = add_second_lun(state);

	fixture->views[1].hidden_luns = 1 << 0;
	fixture->views[2].hidden_luns = 1 << 1;
	log_in_persistently(fixture);
	run_for(fixture, 70);
	assert_int_equal(problem_count(fixture), 0);
}

static void lost_path_of_one_of_two_luns_needs_one_acknowledgement(void **state)
{
	struct fixture *fixture = add_second_lun(state);

	log_in_persistently(fixture);
	present_lun(fixture, 2, false);
	run_for(fixture, 70);
	assert_only_problem(fixture, "map", "lun-unmapped");
	assert_int_equal(manager_map_acknowledge(fixture->manager, NULL, NULL), 0);
	run_for(fixture, 70);
	assert_int_equal(problem_count(fixture), 0);
}

/* ---- portals that fail at a login, hang or flap ---- */

static void portal_that_is_unavailable_at_a_login_is_reported_and_retried(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char portal[32];

	fixture->portals[1].behavior = FIXTURE_FAILS;
	assert_int_equal(manager_portal_add(fixture->manager,
					    fixture_portal_name(fixture, 0, portal), NULL, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, one_path_is_missing);
	assert_only_problem(fixture, "portal", "login-unavailable");
	fixture_restart(fixture);
	fixture_run(fixture, one_path_is_missing);
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_all_paths);
}

static void frozen_portal_is_not_blamed_on_the_network(void **state)
{
	struct fixture *fixture = *state;

	log_in_persistently(fixture);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	for (int i = 0; i < 10; i++) {
		run_for(fixture, 4);
		assert_only_problem(fixture, "portal", "target-unresponsive");
	}
}

static void session_that_fails_later_shares_the_problem_of_its_portal(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	log_in_persistently(fixture);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0,
				       &(struct manager_login_options){ .sessions = 2 }, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	run_for(fixture, 5);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	run_for(fixture, 8);
	fixture_lose(fixture, 5, PLANE_DOWN_TIMEOUT);
	assert_only_problem(fixture, "portal", "target-unresponsive");
	assert_int_equal(reported_sessions(fixture), 2);
}

static void lose_repeatedly(struct fixture *fixture, enum plane_down reason, int times,
			    unsigned int interval_s)
{
	for (int i = 0; i < times; i++) {
		fixture_lose(fixture, 1, reason);
		run_for(fixture, interval_s);
	}
}

static void flapping_is_reported_from_the_fifth_loss_until_two_minutes_after_the_last(void **state)
{
	struct fixture *fixture = *state;

	log_in_persistently(fixture);
	lose_repeatedly(fixture, PLANE_DOWN_TIMEOUT, 4, 119);
	assert_int_equal(problem_count(fixture), 0);
	lose_repeatedly(fixture, PLANE_DOWN_TIMEOUT, 1, 119);
	assert_only_problem(fixture, "portal", "connection-flapping");
	assert_true(has_all_paths(fixture));
	run_for(fixture, 1);
	assert_int_equal(problem_count(fixture), 0);
	lose_repeatedly(fixture, PLANE_DOWN_TIMEOUT, 1, 10);
	assert_int_equal(problem_count(fixture), 0);
}

static void displaced_session_has_one_problem_while_it_is_up_and_down(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.marginal.failures = 0; /* has no effect on the report */
	log_in_persistently(fixture);
	lose_repeatedly(fixture, PLANE_DOWN_RESET, 5, 2);
	assert_only_problem(fixture, "portal", "closed-by-target");
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	assert_only_problem(fixture, "portal", "closed-by-target");
	fixture->portals[0].behavior = FIXTURE_DENIES;
	run_for(fixture, 10);
	assert_only_problem(fixture, "portal", "login-not-allowed");
}

static void sessions_that_pathd_drops_do_not_flap(void **state)
{
	struct fixture *fixture = *state;

	log_in_persistently(fixture);
	lose_repeatedly(fixture, PLANE_DOWN_DROPPED, 6, 20);
	assert_int_equal(problem_count(fixture), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(portal_down_at_start_is_reported_as_missing_path),
		ROW(map_is_not_ok_while_a_silent_portal_delays_its_first_login),
		ROW(failed_discovery_is_retried_when_its_portal_accepts_a_login),
		ROW(denied_login_is_reported_as_refused),
		ROW(service_unavailable_is_reported_as_refused),
		ROW(logout_clears_the_missing_path),
		ROW(lost_path_is_reported_with_its_portal),
		ROW(maps_are_missing_while_all_portals_are_down),
		ROW(map_of_non_persistent_login_is_not_missing),
		ROW(early_boot_instance_cannot_list_required_maps),
		ROW(map_is_degraded_until_the_lun_returns_even_after_a_restart),
		ROW(acknowledged_loss_is_not_reported_even_after_a_restart),
		ROW(logout_clears_the_loss_of_a_lun),
		ROW(portal_that_never_presented_the_lun_is_no_loss),
		ROW(reused_lun_number_is_not_reported_as_unmapped),
		ROW(lun_with_fewer_paths_is_reported_until_it_is_acknowledged),
		ROW(luns_on_different_portals_with_equally_many_paths_are_ok),
		ROW(lost_path_of_one_of_two_luns_needs_one_acknowledgement),
		ROW(portal_that_is_unavailable_at_a_login_is_reported_and_retried),
		ROW(frozen_portal_is_not_blamed_on_the_network),
		ROW(session_that_fails_later_shares_the_problem_of_its_portal),
		ROW(flapping_is_reported_from_the_fifth_loss_until_two_minutes_after_the_last),
		ROW(displaced_session_has_one_problem_while_it_is_up_and_down),
		ROW(sessions_that_pathd_drops_do_not_flap),
	};

	return cmocka_run_group_tests_name("manager missing sessions", tests, NULL, NULL);
}
