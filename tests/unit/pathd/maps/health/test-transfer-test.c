/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the transfer test after a login and after an I/O failure, with both data planes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "pathd/dsm-lun.h"
#include "pathd/dsm-path.h"
#include "pathd/scsi-cdb.h"

#include "maps/paths/paths.h"
#include "unit/pathd/manager/manager-fixture-planes.h"
#include "unit/pathd/manager/manager-problems.h"

static void run_for(struct fixture *fixture, uint64_t ms)
{
	const uint64_t end_us = now_us(fixture) + ms * 1000;

	RUN_UNTIL(fixture, now_us(fixture) >= end_us);
}

static bool is_enabled(struct fixture *fixture, uint32_t session_id)
{
	return fixture_map_path(fixture_map(fixture, NULL), session_id) != NULL;
}

static void add_luns(struct fixture *fixture, uint8_t count)
{
	for (uint8_t i = 1; i < count; i++)
		fixture->luns[i] =
			(struct fixture_lun){ .present = true, .naa = 100 + i, .blocks = 2048 };
}

static void fail_under_io(struct fixture *fixture, uint32_t session_id)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);
	const struct plane_path *path = fixture_map_path(map, session_id);

	fixture->events->path_io_result(fixture->manager, map->id, path->path_id, path->nexus,
					dsm_classify_sense(2, 0x08, 0), true);
	RUN_UNTIL(fixture, !is_enabled(fixture, session_id));
}

/* Loses the connection, and waits until the next one has sent its test. */
static void reconnect(struct fixture *fixture, uint32_t session_id, enum plane_down reason)
{
	const unsigned int tests = fixture->views[session_id].transfer_tests;

	fixture->no_unacked_writes = true;
	fixture_lose(fixture, session_id, reason);
	RUN_UNTIL(fixture, fixture->views[session_id].transfer_tests > tests);
}

static void login_sends_one_test_per_session(void **state)
{
	struct fixture *fixture = *state;

	add_luns(fixture, 16);
	fixture_log_in(fixture, NULL);
	assert_int_equal(status_of(fixture).paths_usable, 16 * FIXTURE_PORTALS);
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++) {
		assert_int_equal(fixture->views[id].transfer_tests, 1);
		assert_true(fixture->views[id].ping_data);
	}
}

static void blocked_connection_gets_no_io_until_it_passes(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[2].drops_large_frames = true;
	fixture_log_in(fixture, NULL);
	assert_int_equal(published_paths(fixture), 3);
	for (int i = 0; i < 2; i++) {
		reconnect(fixture, 2, PLANE_DOWN_TIMEOUT);
		run_for(fixture, 2000);
		assert_false(is_enabled(fixture, 2));
	}
	assert_int_equal(events_named(fixture, "large-transfers-fail"), 1);
	assert_int_equal(status_of(fixture).conditions[EVENT_LARGE_TRANSFERS_FAIL], 1);
	fixture->views[2].drops_large_frames = false;
	reconnect(fixture, 2, PLANE_DOWN_TIMEOUT);
	RUN_UNTIL(fixture, is_enabled(fixture, 2));
	assert_int_equal(status_of(fixture).conditions[EVENT_LARGE_TRANSFERS_FAIL], 0);
}

static void timeout_during_the_probes_makes_the_next_login_probe_one_lun_at_a_time(void **state)
{
	struct fixture *fixture = *state;
	const struct nexus *nexus;

	add_luns(fixture, 16);
	fixture_log_in(fixture, NULL);
	nexus = nexus_by_id(fixture->manager, 2);
	fixture->no_unacked_writes = true;
	for (size_t i = 0; i < 16; i++)
		fixture->luns[i].silent = true;
	fixture_lose(fixture, 2, PLANE_DOWN_TIMEOUT);
	RUN_UNTIL(fixture, nexus->probes.running == PROBES_PER_NEXUS);
	fixture_lose(fixture, 2, PLANE_DOWN_TIMEOUT);
	RUN_UNTIL(fixture, nexus->probes.running > 0);
	run_for(fixture, 100);
	assert_int_equal(nexus->probes.running, 1);
	for (size_t i = 0; i < 16; i++)
		fixture->luns[i].silent = false;
	fixture_lose(fixture, 2, PLANE_DOWN_TIMEOUT);
	RUN_UNTIL(fixture, status_of(fixture).paths_usable == 16 * FIXTURE_PORTALS);
}

static void failed_test_explains_a_session_that_waits_for_its_own(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[2].drops_large_frames = fixture->views[3].drops_large_frames = true;
	fixture_log_in(fixture, NULL);
	reconnect(fixture, 2, PLANE_DOWN_TIMEOUT);
	run_for(fixture, 2000);
	assert_int_equal(reported_sessions(fixture), 2);
	for (size_t i = 0; i < problem_count(fixture); i++)
		assert_string_equal(problem_field(fixture, i, "event"), "large-transfers-fail");
}

/* The kernel can return the test read after the login's wait for it has expired. */
static void connection_is_lost_while_the_login_waits_for_the_test(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->views[2].drops_large_frames = true;
	reconnect(fixture, 2, PLANE_DOWN_RESET);
	fixture->views[2].drops_large_frames = false;
	reconnect(fixture, 2, PLANE_DOWN_RESET);
	run_for(fixture, 2000);
	assert_true(is_enabled(fixture, 2));
}

static void map_is_not_ok_if_all_connections_fail_the_test(void **state)
{
	struct fixture *fixture = *state;

	fixture->no_unacked_writes = true;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture->views[id].drops_large_frames = true;
	fixture_log_in(fixture, NULL);
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		reconnect(fixture, id, PLANE_DOWN_TIMEOUT);
	run_for(fixture, 1000);
	assert_int_equal(status_of(fixture).paths_usable, FIXTURE_PORTALS);
	assert_int_equal(status_of(fixture).maps_ok, 0);
}

static void untested_path_is_used_while_no_other_has_passed(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[1].drops_large_frames = true;
	fixture->no_unacked_writes = true;
	fixture_log_in(fixture, NULL);
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		take_down(fixture, id);
	assert_true(is_enabled(fixture, 1));
	bring_up(fixture, 2);
	assert_false(is_enabled(fixture, 1));
}

static void no_path_fail_waits_for_an_untested_path(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.no_path = PLANE_NO_PATH_FAIL;
	fixture->views[1].drops_large_frames = true;
	fixture->no_unacked_writes = true;
	fixture_log_in(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	assert_int_equal(fixture_map(fixture, NULL)->no_path_timeout_ms, PLANE_NO_PATH_CHECK_MS);
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		take_down(fixture, id);
	assert_true(is_enabled(fixture, 1));
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_FAIL);
}

static void no_path_fail_waits_for_a_marginal_path(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.no_path = PLANE_NO_PATH_FAIL;
	fixture_log_in(fixture, NULL);
	assert_false(fixture_map(fixture, NULL)->has_reserve);
	for (unsigned int i = 0; i < dsm_path_defaults.marginal_failures; i++) {
		RUN_UNTIL(fixture, is_enabled(fixture, 1));
		reconnect(fixture, 1, PLANE_DOWN_RESET);
	}
	RUN_UNTIL(fixture, fixture_map(fixture, NULL)->has_reserve);
	assert_false(is_enabled(fixture, 1));
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	assert_int_equal(fixture_map(fixture, NULL)->no_path_timeout_ms, PLANE_NO_PATH_CHECK_MS);
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		take_down(fixture, id);
	assert_true(is_enabled(fixture, 1));
	assert_false(fixture_map(fixture, NULL)->has_reserve);
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_FAIL);
}

static void refused_read_passes(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[1].read_status = SCSI_RESERVATION_CONFLICT;
	fixture->reads_fail = true;
	fixture_log_in(fixture, NULL);
	assert_int_equal(published_paths(fixture), 4);
	for (uint32_t id = 1; id <= 2; id++) {
		fail_under_io(fixture, id);
		RUN_UNTIL(fixture, is_enabled(fixture, id));
		assert_int_equal(fixture->views[id].transfer_tests, 2);
	}
}

static void standby_path_is_not_tested(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[4] = 2;
	fixture_log_in(fixture, NULL);
	assert_int_equal(fixture->views[4].transfer_tests, 0);
	assert_string_equal(fixture_map_field(fixture, "state"), "ok");
}

static void transition_ends_although_the_active_path_is_blocked(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[1] = DSM_ALUA_TRANSITIONING;
	fixture_log_in(fixture, NULL);
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		fixture->views[id].ignores_port_groups = true;
	run_for(fixture, 3000);
	fixture->alua_states[1] = DSM_ALUA_OPTIMIZED;
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		fixture->sessions[id].unresponsive = true;
	assert_false(is_enabled(fixture, 1));
	RUN_UNTIL(fixture, is_enabled(fixture, 1));
}

static void transition_ends_although_the_active_path_is_busy(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[1] = DSM_ALUA_TRANSITIONING;
	fixture_log_in(fixture, NULL);
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		fixture->views[id].port_groups_busy = true;
	fixture->alua_states[1] = DSM_ALUA_OPTIMIZED;
	assert_false(is_enabled(fixture, 1));
	RUN_UNTIL(fixture, is_enabled(fixture, 1));
}

static void failing_lun_does_not_disable_other_luns(void **state)
{
	struct fixture *fixture = *state;

	add_luns(fixture, 3);
	fixture_log_in(fixture, NULL);
	fixture->views[1].offline_luns = 1 << 0 | 1 << 1;
	reconnect(fixture, 1, PLANE_DOWN_RESET);
	run_for(fixture, 10000);
	assert_int_equal(status_of(fixture).paths_usable, 3 * FIXTURE_PORTALS - 2);
}

static void ping_data_is_omitted_if_the_target_closes_the_connection(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_view *view = &fixture->views[1];

	fixture_log_in(fixture, NULL);
	for (int i = 0; i < 2; i++) {
		view->drops_large_frames = true;
		reconnect(fixture, 1, PLANE_DOWN_RESET);
		assert_true(view->ping_data);
		view->drops_large_frames = false;
		reconnect(fixture, 1, PLANE_DOWN_RESET);
		assert_false(view->ping_data);
		RUN_UNTIL(fixture, is_enabled(fixture, 1));
	}
	reconnect(fixture, 1, PLANE_DOWN_RESET);
	assert_false(view->ping_data);
	assert_int_equal(events_named(fixture, "large-transfers-fail"), 0);
}

static void failed_path_returns_only_when_reads_work(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->views[1].read_status = SCSI_BUSY;
	fail_under_io(fixture, 1);
	run_for(fixture, 20000);
	assert_false(is_enabled(fixture, 1));
	assert_in_range(fixture->views[1].transfer_tests, 5, 10);
	fixture->views[1].read_status = SCSI_GOOD;
	RUN_UNTIL(fixture, is_enabled(fixture, 1));
}

static void last_path_is_retried_although_its_test_fails(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++) {
		fixture->views[id].offline_luns = 1;
		fail_under_io(fixture, id);
	}
	run_for(fixture, 2000);
	assert_string_equal(fixture_map_field(fixture, "state"), "queueing");
	RUN_UNTIL(fixture, published_paths(fixture) > 0);
	run_for(fixture, 10000);
	assert_int_equal(published_paths(fixture), 1);
	assert_string_equal(fixture_map_field(fixture, "state"), "degraded");
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture->views[id].offline_luns = 0;
	fixture_run(fixture, has_four_live_paths);
}

static void test_waits_briefly_for_the_write_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture->portals[0].tag = 9; /* only session 1 can drain its writes */
	fixture_log_in(fixture, NULL);
	fixture->luns[0].stuck = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	RUN_UNTIL(fixture, fixture->luns[0].ignored > 0);
	run_for(fixture, 500);
	assert_int_equal(fixture->views[1].transfer_tests, 1);
	run_for(fixture, 1000);
	assert_int_equal(fixture->views[1].transfer_tests, 2);
}

static void test_that_blocked_a_connection_waits_for_the_whole_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture->portals[0].tag = 9;
	fixture->views[1].drops_large_frames = true;
	fixture_log_in(fixture, NULL);
	fixture->luns[0].stuck = true;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	RUN_UNTIL(fixture, fixture->sessions[1].barrier);
	run_for(fixture, 20000);
	assert_int_equal(fixture->views[1].transfer_tests, 1);
	fixture->views[1].drops_large_frames = false;
	fixture->luns[0].stuck = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	RUN_UNTIL(fixture, is_enabled(fixture, 1));
}

static void test_of_failed_path_waits_for_the_write_drain(void **state)
{
	struct fixture *fixture = *state;
	unsigned int tests;

	fixture->portals[0].tag = 9;
	add_luns(fixture, 2);
	fixture_log_in(fixture, NULL);
	fixture->views[1].read_status = SCSI_BUSY;
	fail_under_io(fixture, 1);
	fixture->views[1].read_status = SCSI_GOOD;
	fixture->luns[0].stuck = true;
	tests = fixture->views[1].transfer_tests;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	RUN_UNTIL(fixture, fixture->sessions[1].barrier);
	run_for(fixture, 500);
	assert_int_equal(fixture->views[1].transfer_tests, tests);
	fixture->luns[0].stuck = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	RUN_UNTIL(fixture, is_enabled(fixture, 1));
}

static void crash_recovery_does_not_wait_for_the_test(void **state)
{
	struct fixture *fixture = *state;
	uint64_t began_us;

	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	fixture->killed = true;
	fixture_restart(fixture);
	fixture->killed = false;
	began_us = now_us(fixture);
	fixture_run(fixture, has_four_live_paths);
	assert_in_range(now_us(fixture) - began_us, 0, 900000);
}

static void check_repeats_only_commands_that_got_task_set_full(void **state)
{
	struct fixture *fixture = *state;
	unsigned int commands[2];

	fixture_log_in(fixture, NULL);
	for (unsigned int rejected = 0; rejected < 2; rejected++) {
		const unsigned int before = fixture->commands;

		fixture->luns[0].busy_pages = rejected;
		fail_under_io(fixture, 1);
		RUN_UNTIL(fixture, is_enabled(fixture, 1));
		commands[rejected] = fixture->commands - before;
	}
	assert_int_equal(commands[1], commands[0] + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(login_sends_one_test_per_session),
		BOTH_PLANES(blocked_connection_gets_no_io_until_it_passes),
		BOTH_PLANES(timeout_during_the_probes_makes_the_next_login_probe_one_lun_at_a_time),
		BOTH_PLANES(failed_test_explains_a_session_that_waits_for_its_own),
		BOTH_PLANES(connection_is_lost_while_the_login_waits_for_the_test),
		BOTH_PLANES(map_is_not_ok_if_all_connections_fail_the_test),
		BOTH_PLANES(untested_path_is_used_while_no_other_has_passed),
		BOTH_PLANES(no_path_fail_waits_for_an_untested_path),
		BOTH_PLANES(no_path_fail_waits_for_a_marginal_path),
		BOTH_PLANES(refused_read_passes),
		BOTH_PLANES(standby_path_is_not_tested),
		BOTH_PLANES(transition_ends_although_the_active_path_is_blocked),
		BOTH_PLANES(transition_ends_although_the_active_path_is_busy),
		BOTH_PLANES(failing_lun_does_not_disable_other_luns),
		ENGINE_ROW(ping_data_is_omitted_if_the_target_closes_the_connection),
		BOTH_PLANES(failed_path_returns_only_when_reads_work),
		BOTH_PLANES(last_path_is_retried_although_its_test_fails),
		ENGINE_ROW(test_waits_briefly_for_the_write_drain),
		ENGINE_ROW(test_that_blocked_a_connection_waits_for_the_whole_drain),
		ENGINE_ROW(test_of_failed_path_waits_for_the_write_drain),
		ENGINE_ROW(crash_recovery_does_not_wait_for_the_test),
		ENGINE_ROW(check_repeats_only_commands_that_got_task_set_full),
	};

	return cmocka_run_group_tests_name("manager: transfer test", tests, NULL, NULL);
}
