/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The write drain in both data planes: during an outage of all paths, after a crash, and with
 * portals that may not share their sessions.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-checks.h"
#include "pathd/plane.h"
#include "pathd/scsi-cdb.h"
#include "sessions/reconnect-backoff.h"
#include "sessions/sessions.h"

#define TIMEOUT_MS 200

static uint64_t until_us;

static bool has_waited(struct fixture *fixture)
{
	return now_us(fixture) >= until_us;
}

static void run_for(struct fixture *fixture, uint32_t ms)
{
	until_us = now_us(fixture) + ms * 1000ULL;
	fixture_run(fixture, has_waited);
}

static void set_portals(struct fixture *fixture, enum fixture_portal_behavior behavior)
{
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = behavior;
}

static bool is_kernel(const struct fixture *fixture)
{
	return fixture->ops.host != NULL;
}

static unsigned int barriers(const struct fixture *fixture)
{
	unsigned int count = fixture->barriers;

	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		count += fixture->portals[i].ordered;
	return count;
}

static bool has_barrier(struct fixture *fixture)
{
	return barriers(fixture) > 0;
}

static bool has_timed_out(struct fixture *fixture)
{
	return status_of(fixture).write_drain_timeouts > 0;
}

static bool is_released(struct fixture *fixture)
{
	return fixture->sessions[1].drained != 0;
}

static bool has_path(struct fixture *fixture)
{
	return live_paths(fixture) > 0;
}

/* Can a newer write reach the LUN? The engine orders writes itself, until session_drained(). */
static bool can_overwrite(struct fixture *fixture)
{
	return has_path(fixture) && (is_kernel(fixture) || is_released(fixture));
}

static bool has_session_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up > 0;
}

/* Portal 0 is alone in its portal group, so that only session 1 can drain its own writes. */
static void log_in(struct fixture *fixture)
{
	fixture->config->session.reinstate_timeout_ms = TIMEOUT_MS;
	fixture->portals[0].tag = 9;
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	fixture_run(fixture, has_four_up);
}

static bool one_session_is_left(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1;
}

/* Only session 1 has writes in flight. */
static void fail_all_sessions(struct fixture *fixture)
{
	set_portals(fixture, FIXTURE_REFUSES);
	fixture->no_unacked_writes = true;
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	fixture_run(fixture, one_session_is_left);
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
}

static void outlast_timeout(struct fixture *fixture)
{
	run_for(fixture, 3 * TIMEOUT_MS);
	assert_false(has_timed_out(fixture));
}

static void begin_outage(struct fixture *fixture)
{
	log_in(fixture);
	fail_all_sessions(fixture);
	outlast_timeout(fixture);
	assert_int_equal(is_released(fixture), is_kernel(fixture));
}

static void crash(struct fixture *fixture)
{
	fixture->killed = true;
	fixture_restart(fixture);
	fixture->killed = false;
}

static void the_barrier_is_sent_after_an_outage(void **state)
{
	struct fixture *fixture = *state;

	begin_outage(fixture);
	set_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture_run(fixture, can_overwrite);
	assert_true(has_barrier(fixture));
	fixture_run(fixture, has_four_up);
	assert_false(has_timed_out(fixture));
}

static void writes_wait_for_a_slow_barrier_after_an_outage(void **state)
{
	struct fixture *fixture = *state;

	begin_outage(fixture);
	fixture->luns[0].stuck = true;
	set_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture_run(fixture, has_session_up);
	run_for(fixture, TIMEOUT_MS);
	assert_false(can_overwrite(fixture));
}

static void the_timeout_starts_when_another_path_returns(void **state)
{
	struct fixture *fixture = *state;

	begin_outage(fixture);
	until_us = now_us(fixture) + (TIMEOUT_MS - 1) * 1000;
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, can_overwrite);
	assert_true(has_waited(fixture));
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
}

/* A refused login is repeated after a second at the earliest, which is longer than the timeout. */
static void the_reconnect_backoff_does_not_use_up_the_timeout(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture);
	fail_all_sessions(fixture);
	fixture->portals[0].behavior = FIXTURE_DENIES;
	run_for(fixture, TIMEOUT_MS);
	set_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture_run(fixture, can_overwrite);
	assert_false(has_timed_out(fixture));
}

/* The drain starts a login before the flapping delay has expired. */
static void a_flapping_session_logs_in_after_its_drain(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture);
	fixture->config->session.reconnect_min_ms = 5000;
	fixture->config->session.reconnect_max_ms = 5000;
	fixture->no_unacked_writes = true;
	for (unsigned int i = 0; i < BACKOFF_FLAPS_TOLERATED; i++) {
		fixture_lose(fixture, 1, PLANE_DOWN_RESET);
		fixture_run(fixture, has_four_up);
	}
	set_portals(fixture, FIXTURE_REFUSES);
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture->no_unacked_writes = true;
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	outlast_timeout(fixture);
	assert_string_equal(fixture_session_field(fixture, 1, "failures"), "0");

	set_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture_run(fixture, has_four_up);
	fixture_run(fixture, has_barrier);
	assert_false(has_timed_out(fixture));
}

static void a_logout_does_not_wait_for_the_end_of_an_outage(void **state)
{
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	begin_outage(fixture);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_true(has_timed_out(fixture));
}

/* The other sessions are idle, and their failure has not been detected yet. */
static void idle_paths_are_checked_before_the_timeout(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture);
	fixture->config->session.reinstate_timeout_ms = 2000;
	set_portals(fixture, FIXTURE_REFUSES);
	fixture->luns[0].silent = true;
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_timed_out);
	assert_true(fixture->luns[0].ignored >= FIXTURE_PORTALS - 1);
}

static void an_unresponsive_path_does_not_start_the_timeout(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture);
	set_portals(fixture, FIXTURE_REFUSES);
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		fixture->sessions[id].unresponsive = true;
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	outlast_timeout(fixture);
	fixture->sessions[2].unresponsive = false;
	fixture_run(fixture, has_timed_out);
}

static void the_barrier_is_sent_after_a_crash_during_an_outage(void **state)
{
	struct fixture *fixture = *state;

	begin_outage(fixture);
	crash(fixture);
	outlast_timeout(fixture);
	set_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture_run(fixture, has_path);
	assert_true(has_barrier(fixture));
	fixture_run(fixture, has_four_up);
	assert_false(has_timed_out(fixture));
}

static void after_a_crash_the_timeout_starts_when_another_path_returns(void **state)
{
	struct fixture *fixture = *state;

	begin_outage(fixture);
	crash(fixture);
	outlast_timeout(fixture);
	until_us = now_us(fixture) + (TIMEOUT_MS - 1) * 1000;
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_path);
	assert_true(has_waited(fixture));
	assert_true(has_timed_out(fixture));
}

static bool all_sessions_are_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == FIXTURE_PORTALS;
}

static void a_lun_that_is_listed_late_after_a_crash_and_an_outage_waits(void **state)
{
	struct fixture *fixture = *state;

	begin_outage(fixture);
	crash(fixture);
	outlast_timeout(fixture);
	fixture->config->session.reinstate_timeout_ms = 2000;
	fixture->luns[0].present = false;
	set_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	until_us = now_us(fixture) + 1999000;
	fixture_run(fixture, all_sessions_are_up);
	fixture->luns[0].present = true;
	assert_int_equal(manager_rescan(fixture->manager,
					&(struct manager_session_selector){ .all = true }, NULL,
					NULL),
			 0);
	fixture_run(fixture, has_path);
	assert_true(has_waited(fixture));
}

static void no_path_fail_releases_held_io_without_waiting_for_the_timer(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.no_path = PLANE_NO_PATH_FAIL;
	log_in(fixture);
	fixture->config->session.reinstate_timeout_ms = 600000;
	fail_all_sessions(fixture);
	fixture_run(fixture, is_released);
	assert_string_equal(fixture_map_field(fixture, "state"), "failing");
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_session_up);
	fixture_run(fixture, NULL);
	assert_false(has_path(fixture));
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_path);
	assert_true(has_barrier(fixture));
}

static bool has_usable_path(struct fixture *fixture)
{
	return status_of(fixture).paths_usable > 0;
}

static void check_disabled_map(struct fixture *fixture, enum plane_no_path no_path,
			       const char *state)
{
	fixture_run(fixture, NULL);
	assert_false(has_path(fixture));
	assert_int_equal(fixture->maps[0].no_path, no_path);
	assert_string_equal(fixture_map_field(fixture, "state"), state);
}

static void check_io_waits_for_the_drain(struct fixture *fixture, enum plane_no_path policy)
{
	fixture->config->map.no_path = policy;
	log_in(fixture);
	fixture->config->session.reinstate_timeout_ms = 600000;
	fail_all_sessions(fixture);
	fixture_run(fixture, NULL);
	if (policy == PLANE_NO_PATH_TIMEOUT)
		fixture->events->map_expired(fixture->manager, fixture->maps[0].id);
	fixture_run(fixture, is_released);
	check_disabled_map(fixture, policy, "failing");

	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_usable_path);
	check_disabled_map(fixture, PLANE_NO_PATH_QUEUE, "queueing");

	fixture->portals[1].behavior = FIXTURE_REFUSES;
	fixture->no_unacked_writes = true;
	fixture_lose(fixture, 2, PLANE_DOWN_RESET);
	check_disabled_map(fixture, policy, "failing");

	set_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture_run(fixture, has_path);
	assert_true(has_barrier(fixture));
	assert_int_equal(fixture->maps[0].no_path, policy);
}

static void io_waits_for_the_write_drain_with_no_path_fail(void **state)
{
	check_io_waits_for_the_drain(*state, PLANE_NO_PATH_FAIL);
}

static void io_waits_for_the_write_drain_after_the_no_path_timeout(void **state)
{
	check_io_waits_for_the_drain(*state, PLANE_NO_PATH_TIMEOUT);
}

/* A login in another portal group cannot drain the writes, and the session is needed as a path. */
static void the_timeout_runs_if_the_only_session_logs_in_but_cannot_drain(void **state)
{
	struct fixture *fixture = *state;

	begin_outage(fixture);
	fixture->portals[0].tag = 10;
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, can_overwrite);
	assert_true(has_timed_out(fixture));
}

/* ---- portals that share their sessions ---- */

#define CHECKS_MS 9000 /* enough for all first checks, and less than the delay of a repeated one */

/* @gateways: a digit for each portal */
static void log_in_to_gateways(struct fixture *fixture, const char *gateways)
{
	fixture->config->session.shared_portals = CONFIG_SHARED_PORTALS_VERIFY;
	fixture->reinstates = true;
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].gateway = (unsigned int)gateways[i];
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
}

static void assert_portal_sets(struct fixture *fixture, const char *expected)
{
	char sets[FIXTURE_PORTALS + 1] = "";

	for (uint32_t i = 0; i < FIXTURE_PORTALS; i++)
		sets[i] = *fixture_session_field(fixture, i + 1, "portal_set");
	assert_string_equal(sets, expected);
}

static void fail_first_portal(struct fixture *fixture)
{
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, is_released);
}

static void only_a_verified_portal_confirms_the_drain(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_gateways(fixture, "abba");
	run_for(fixture, CHECKS_MS);
	assert_portal_sets(fixture, "1221");
	fail_first_portal(fixture);
	assert_false(has_timed_out(fixture));
	assert_int_equal(fixture->portals[3].ordered, 1);
	assert_int_equal(barriers(fixture), 1);
}

static void another_gateway_gets_one_login_and_confirms_nothing(void **state)
{
	struct fixture *fixture = *state;
	unsigned int logins;
	uint64_t lost_us;

	log_in_to_gateways(fixture, "abbb");
	run_for(fixture, CHECKS_MS);
	logins = fixture->portals[1].logins;
	lost_us = now_us(fixture);
	fail_first_portal(fixture);
	assert_elapsed_ms(fixture, lost_us, 5000);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
	assert_int_equal(fixture->portals[1].logins, logins + 1);
	assert_int_equal(barriers(fixture), 0);
}

static void verification_survives_a_crash(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_gateways(fixture, "aaaa");
	run_for(fixture, CHECKS_MS);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	crash(fixture);
	fixture_run(fixture, has_path);
	assert_false(has_timed_out(fixture));
}

static void a_portal_that_moves_to_another_gateway_is_checked_again(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_gateways(fixture, "aabb");
	run_for(fixture, CHECKS_MS);
	assert_portal_sets(fixture, "1133");
	fixture->portals[1].gateway = 'b';
	fixture_lose(fixture, 2, PLANE_DOWN_RESET);
	run_for(fixture, 20000);
	assert_portal_sets(fixture, "1222");
}

static void a_target_that_closes_every_spare_session_is_not_verified(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].closes_sessions = true;
	/* The fake data plane does not notice that its own connections are closed too. */
	fixture->portals[0].closes_sessions = false;
	log_in_to_gateways(fixture, "abcd");
	run_for(fixture, 60000);
	assert_portal_sets(fixture, "1234");
	assert_in_range(fixture->portals[1].logins, 2, 5);
}

/* ---- limits and failures ---- */

static void reinstate_timeout_0_releases_the_writes_without_a_barrier(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture);
	fixture->config->session.reinstate_timeout_ms = 0;
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, is_released);
	fixture_run(fixture, has_four_up);
	assert_false(has_barrier(fixture));
	assert_false(has_timed_out(fixture));
}

static bool has_all_paths(struct fixture *fixture)
{
	return status_of(fixture).paths_usable == FIXTURE_LUNS * FIXTURE_PORTALS;
}

static void log_in_to_all_luns(struct fixture *fixture)
{
	static_assert(FIXTURE_LUNS > PLANE_UNACKED_LUNS_MAX, "the list of LUNs must overflow");

	for (size_t i = 0; i < FIXTURE_LUNS; i++)
		fixture->luns[i] = (struct fixture_lun){ .present = true,
							 .naa = (uint8_t)(i + 1),
							 .blocks = 2048 };
	fixture->config->session.reinstate_timeout_ms = TIMEOUT_MS;
	fixture->portals[0].tag = 9;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_all_paths);
	fixture->no_unacked_writes = false;
	fixture->all_luns_unacked = true;
}

static void luns_beyond_the_data_planes_list_are_drained(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_all_luns(fixture);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	run_for(fixture, 10 * TIMEOUT_MS);
	assert_int_equal(barriers(fixture), FIXTURE_LUNS);
	assert_false(has_timed_out(fixture));
}

static void timeout_warning_counts_the_maps_that_it_cannot_name(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_all_luns(fixture);
	fail_first_portal(fixture);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
	assert_int_equal(events_about(fixture, "session", " more maps although"), 1);
}

static void report_idle(struct fixture *fixture, uint32_t nexus, uint32_t lun)
{
	fixture->events->session_lun_idle(fixture->manager, 1, nexus, scsi_lun_from_number(lun));
	run_for(fixture, 1);
}

static void drain_ends_when_its_last_lun_is_found_idle(void **state)
{
	struct fixture *fixture = *state;
	uint32_t nexus;

	log_in_to_all_luns(fixture);
	nexus = fixture->sessions[1].nexus;
	set_portals(fixture, FIXTURE_PORTAL_UNRESPONSIVE);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	for (uint32_t lun = 1; lun < FIXTURE_LUNS; lun++)
		report_idle(fixture, nexus, lun);
	report_idle(fixture, nexus + 1, 0);
	assert_non_null(session_by_id(fixture->manager, 1)->drain);
	report_idle(fixture, nexus, 0);
	assert_null(session_by_id(fixture->manager, 1)->drain);
	assert_true(is_released(fixture));
	set_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture_run(fixture, has_all_paths);
	assert_false(has_timed_out(fixture));
}

static void fail_to_hold_writes(struct fixture *fixture, int code)
{
	log_in(fixture);
	fixture->config->session.reinstate_timeout_ms = 600000;
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	run_for(fixture, TIMEOUT_MS);
	assert_true(has_path(fixture));
	fixture->events->session_hold_failed(fixture->manager, 1,
					     &(struct fault){ .code = code, .text = "the reason" });
	run_for(fixture, TIMEOUT_MS);
}

static void failure_to_hold_the_writes_is_reported(void **state)
{
	struct fixture *fixture = *state;

	fail_to_hold_writes(fixture, -ETIME);
	assert_int_equal(events_about(fixture, "session", "may not have finished: the reason"), 1);
	assert_int_equal(fixture_count(manager_describe_unconfirmed_writes(fixture->manager), ""),
			 1);
	assert_true(has_timed_out(fixture));
}

/* This happens over iSER, just before the kernel returns the writes to the map. */
static void map_is_disabled_if_the_transport_cannot_hold_its_writes(void **state)
{
	struct fixture *fixture = *state;

	fail_to_hold_writes(fixture, -EOPNOTSUPP);
	assert_false(has_path(fixture));
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_path);
	assert_true(has_barrier(fixture));
	assert_false(has_timed_out(fixture));
}

static int set_up_kernel(void **state)
{
	*state = fixture_new_kernel(NULL);
	return 0;
}

#define KERNEL_ROW(function)                                                    \
	{                                                                       \
#function " (kernel)", function, set_up_kernel, tear_down, NULL \
	}
#define BOTH_ROWS(function) ROW(function), KERNEL_ROW(function)

/* The drain interrupts the first login, which therefore has no error to report. */
static void login_error_is_logged_after_a_failed_drain_attempt(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 5000;
	fixture->config->session.login_timeout_ms = 15000;
	fixture_log_in(fixture, NULL);
	fixture->no_unacked_writes = false;
	set_portals(fixture, FIXTURE_REFUSES);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	run_for(fixture, 3000);
	fixture->portals[0].behavior = FIXTURE_FAILS;
	run_for(fixture, 20000);
	assert_int_equal(events_about(fixture, "session", "0x0301"), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_ROWS(the_barrier_is_sent_after_an_outage),
		BOTH_ROWS(writes_wait_for_a_slow_barrier_after_an_outage),
		BOTH_ROWS(the_timeout_starts_when_another_path_returns),
		BOTH_ROWS(the_reconnect_backoff_does_not_use_up_the_timeout),
		BOTH_ROWS(a_flapping_session_logs_in_after_its_drain),
		BOTH_ROWS(a_logout_does_not_wait_for_the_end_of_an_outage),
		BOTH_ROWS(the_barrier_is_sent_after_a_crash_during_an_outage),
		BOTH_ROWS(after_a_crash_the_timeout_starts_when_another_path_returns),
		BOTH_ROWS(the_timeout_runs_if_the_only_session_logs_in_but_cannot_drain),
		BOTH_ROWS(only_a_verified_portal_confirms_the_drain),
		BOTH_ROWS(another_gateway_gets_one_login_and_confirms_nothing),
		ROW(verification_survives_a_crash),
		ROW(a_portal_that_moves_to_another_gateway_is_checked_again),
		ROW(a_target_that_closes_every_spare_session_is_not_verified),
		BOTH_ROWS(an_unresponsive_path_does_not_start_the_timeout),
		ROW(idle_paths_are_checked_before_the_timeout),
		ROW(a_lun_that_is_listed_late_after_a_crash_and_an_outage_waits),
		KERNEL_ROW(no_path_fail_releases_held_io_without_waiting_for_the_timer),
		KERNEL_ROW(io_waits_for_the_write_drain_with_no_path_fail),
		KERNEL_ROW(io_waits_for_the_write_drain_after_the_no_path_timeout),
		BOTH_ROWS(reinstate_timeout_0_releases_the_writes_without_a_barrier),
		ROW(luns_beyond_the_data_planes_list_are_drained),
		ROW(timeout_warning_counts_the_maps_that_it_cannot_name),
		KERNEL_ROW(failure_to_hold_the_writes_is_reported),
		KERNEL_ROW(drain_ends_when_its_last_lun_is_found_idle),
		KERNEL_ROW(map_is_disabled_if_the_transport_cannot_hold_its_writes),
		KERNEL_ROW(login_error_is_logged_after_a_failed_drain_attempt),
	};

	return cmocka_run_group_tests_name("manager drain", tests, NULL, NULL);
}
