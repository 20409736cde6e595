/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The write drain during an outage of all paths, in both data planes and after a crash. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "manager-fixture-checks.h"
#include "pathd/plane.h"

#define TIMEOUT_MS 200

static uint64_t until_us;

static bool has_waited(struct rig *rig)
{
	return now_us(rig) >= until_us;
}

static void run_for(struct rig *rig, uint32_t ms)
{
	until_us = now_us(rig) + ms * 1000ULL;
	rig_run(rig, has_waited);
}

static void set_portals(struct rig *rig, enum rig_portal_behavior behavior)
{
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = behavior;
}

static bool is_kernel(const struct rig *rig)
{
	return rig->ops.login_open != NULL;
}

static unsigned int barriers(const struct rig *rig)
{
	unsigned int count = rig->barriers;

	for (size_t i = 0; i < RIG_PORTALS; i++)
		count += rig->portals[i].ordered;
	return count;
}

static bool has_barrier(struct rig *rig)
{
	return barriers(rig) > 0;
}

static bool has_timed_out(struct rig *rig)
{
	return status_of(rig).write_drain_timeouts > 0;
}

static bool is_released(struct rig *rig)
{
	return rig->sessions[1].proven != 0;
}

static bool has_path(struct rig *rig)
{
	return live_paths(rig) > 0;
}

/* Can a newer write reach the LUN? The engine orders writes itself, until session_drained(). */
static bool can_overwrite(struct rig *rig)
{
	return has_path(rig) && (is_kernel(rig) || is_released(rig));
}

static bool has_session_up(struct rig *rig)
{
	return status_of(rig).sessions_up > 0;
}

/* Portal 0 is alone in its portal group, so that only session 1 can drain its own writes. */
static void log_in(struct rig *rig)
{
	rig->config->session.reinstate_timeout_ms = TIMEOUT_MS;
	rig->portals[0].tag = 9;
	rig_log_in(rig, &(struct manager_login_options){ .persistent = true });
	rig_run(rig, has_four_up);
}

static bool one_session_is_left(struct rig *rig)
{
	return status_of(rig).sessions_up == 1;
}

/* Only session 1 has writes in flight. */
static void fail_all_sessions(struct rig *rig)
{
	set_portals(rig, RIG_REFUSES);
	rig->no_unacked_writes = true;
	for (uint32_t id = 2; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, one_session_is_left);
	rig->no_unacked_writes = false;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
}

static void outlast_timeout(struct rig *rig)
{
	run_for(rig, 3 * TIMEOUT_MS);
	assert_false(has_timed_out(rig));
}

static void begin_outage(struct rig *rig)
{
	log_in(rig);
	fail_all_sessions(rig);
	outlast_timeout(rig);
	assert_int_equal(is_released(rig), is_kernel(rig));
}

static void crash(struct rig *rig)
{
	rig->killed = true;
	rig_restart(rig);
	rig->killed = false;
}

static void the_barrier_is_sent_after_an_outage(void **state)
{
	struct rig *rig = *state;

	begin_outage(rig);
	set_portals(rig, RIG_PORTAL_ACCEPTS);
	rig_run(rig, can_overwrite);
	assert_true(has_barrier(rig));
	rig_run(rig, has_four_up);
	assert_false(has_timed_out(rig));
}

static void writes_wait_for_a_slow_barrier_after_an_outage(void **state)
{
	struct rig *rig = *state;

	begin_outage(rig);
	rig->units[0].stuck = true;
	set_portals(rig, RIG_PORTAL_ACCEPTS);
	rig_run(rig, has_session_up);
	run_for(rig, TIMEOUT_MS);
	assert_false(can_overwrite(rig));
}

static void the_timeout_starts_when_another_path_returns(void **state)
{
	struct rig *rig = *state;

	begin_outage(rig);
	until_us = now_us(rig) + (TIMEOUT_MS - 1) * 1000;
	rig->portals[1].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, can_overwrite);
	assert_true(has_waited(rig));
	assert_int_equal(drain_timeouts(rig, "session"), 1);
}

/* A refused login is repeated after a second at the earliest, which is longer than the timeout. */
static void the_reconnect_backoff_does_not_use_up_the_timeout(void **state)
{
	struct rig *rig = *state;

	log_in(rig);
	fail_all_sessions(rig);
	rig->portals[0].behavior = RIG_DENIES;
	run_for(rig, TIMEOUT_MS);
	set_portals(rig, RIG_PORTAL_ACCEPTS);
	rig_run(rig, can_overwrite);
	assert_false(has_timed_out(rig));
}

static void a_logout_does_not_wait_for_the_end_of_an_outage(void **state)
{
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	begin_outage(rig);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_true(has_timed_out(rig));
}

/* The other sessions are idle, and their failure has not been detected yet. */
static void idle_paths_are_checked_before_the_timeout(void **state)
{
	struct rig *rig = *state;

	log_in(rig);
	rig->config->session.reinstate_timeout_ms = 2000;
	set_portals(rig, RIG_REFUSES);
	rig->units[0].silent = true;
	rig->no_unacked_writes = false;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_timed_out);
	assert_true(rig->units[0].ignored >= RIG_PORTALS - 1);
}

static void the_barrier_is_sent_after_a_crash_during_an_outage(void **state)
{
	struct rig *rig = *state;

	begin_outage(rig);
	crash(rig);
	outlast_timeout(rig);
	set_portals(rig, RIG_PORTAL_ACCEPTS);
	rig_run(rig, has_path);
	assert_true(has_barrier(rig));
	rig_run(rig, has_four_up);
	assert_false(has_timed_out(rig));
}

static void after_a_crash_the_timeout_starts_when_another_path_returns(void **state)
{
	struct rig *rig = *state;

	begin_outage(rig);
	crash(rig);
	outlast_timeout(rig);
	until_us = now_us(rig) + (TIMEOUT_MS - 1) * 1000;
	rig->portals[1].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_path);
	assert_true(has_waited(rig));
	assert_true(has_timed_out(rig));
}

static bool all_sessions_are_up(struct rig *rig)
{
	return status_of(rig).sessions_up == RIG_PORTALS;
}

static void a_lun_that_is_listed_late_after_a_crash_and_an_outage_waits(void **state)
{
	struct rig *rig = *state;

	begin_outage(rig);
	crash(rig);
	outlast_timeout(rig);
	rig->config->session.reinstate_timeout_ms = 2000;
	rig->units[0].present = false;
	set_portals(rig, RIG_PORTAL_ACCEPTS);
	until_us = now_us(rig) + 1999000;
	rig_run(rig, all_sessions_are_up);
	rig->units[0].present = true;
	assert_int_equal(manager_rescan(rig->manager,
					&(struct manager_session_selector){ .all = true }, NULL,
					NULL),
			 0);
	rig_run(rig, has_path);
	assert_true(has_waited(rig));
}

static void no_path_fail_releases_held_io_without_waiting_for_the_timer(void **state)
{
	struct rig *rig = *state;

	rig->config->map.no_path = PLANE_NO_PATH_FAIL;
	log_in(rig);
	rig->config->session.reinstate_timeout_ms = 600000;
	fail_all_sessions(rig);
	rig_run(rig, is_released);
	assert_string_equal(rig_map_field(rig, "state"), "failing");
	rig->portals[1].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_session_up);
	rig_run(rig, NULL);
	assert_false(has_path(rig));
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_path);
	assert_true(has_barrier(rig));
}

static bool has_usable_path(struct rig *rig)
{
	return status_of(rig).paths_usable > 0;
}

static void check_disabled_map(struct rig *rig, enum plane_no_path no_path, const char *state)
{
	rig_run(rig, NULL);
	assert_false(has_path(rig));
	assert_int_equal(rig->maps[0].no_path, no_path);
	assert_string_equal(rig_map_field(rig, "state"), state);
}

static void check_io_waits_for_the_drain(struct rig *rig, enum plane_no_path policy)
{
	rig->config->map.no_path = policy;
	log_in(rig);
	rig->config->session.reinstate_timeout_ms = 600000;
	fail_all_sessions(rig);
	rig_run(rig, NULL);
	if (policy == PLANE_NO_PATH_TIMEOUT)
		rig->events->map_expired(rig->manager, rig->maps[0].id);
	rig_run(rig, is_released);
	check_disabled_map(rig, policy, "failing");

	rig->portals[1].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_usable_path);
	check_disabled_map(rig, PLANE_NO_PATH_QUEUE, "queueing");

	rig->portals[1].behavior = RIG_REFUSES;
	rig->no_unacked_writes = true;
	rig_lose(rig, 2, PLANE_DOWN_RESET);
	check_disabled_map(rig, policy, "failing");

	set_portals(rig, RIG_PORTAL_ACCEPTS);
	rig_run(rig, has_path);
	assert_true(has_barrier(rig));
	assert_int_equal(rig->maps[0].no_path, policy);
}

static void io_waits_for_the_drain_with_no_path_fail(void **state)
{
	check_io_waits_for_the_drain(*state, PLANE_NO_PATH_FAIL);
}

static void io_waits_for_the_drain_after_the_no_path_timeout(void **state)
{
	check_io_waits_for_the_drain(*state, PLANE_NO_PATH_TIMEOUT);
}

/* A login in another portal group cannot drain the writes, and the session is needed as a path. */
static void the_timeout_runs_if_the_only_session_logs_in_but_cannot_drain(void **state)
{
	struct rig *rig = *state;

	begin_outage(rig);
	rig->portals[0].tag = 10;
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, can_overwrite);
	assert_true(has_timed_out(rig));
}

static int set_up_kernel(void **state)
{
	*state = rig_new_kernel(NULL);
	return 0;
}

#define KERNEL_ROW(function)                                                    \
	{                                                                       \
#function " (kernel)", function, set_up_kernel, tear_down, NULL \
	}
#define BOTH_ROWS(function) ROW(function), KERNEL_ROW(function)

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_ROWS(the_barrier_is_sent_after_an_outage),
		BOTH_ROWS(writes_wait_for_a_slow_barrier_after_an_outage),
		BOTH_ROWS(the_timeout_starts_when_another_path_returns),
		BOTH_ROWS(the_reconnect_backoff_does_not_use_up_the_timeout),
		BOTH_ROWS(a_logout_does_not_wait_for_the_end_of_an_outage),
		BOTH_ROWS(the_barrier_is_sent_after_a_crash_during_an_outage),
		BOTH_ROWS(after_a_crash_the_timeout_starts_when_another_path_returns),
		BOTH_ROWS(the_timeout_runs_if_the_only_session_logs_in_but_cannot_drain),
		ROW(idle_paths_are_checked_before_the_timeout),
		ROW(a_lun_that_is_listed_late_after_a_crash_and_an_outage_waits),
		KERNEL_ROW(no_path_fail_releases_held_io_without_waiting_for_the_timer),
		KERNEL_ROW(io_waits_for_the_drain_with_no_path_fail),
		KERNEL_ROW(io_waits_for_the_drain_after_the_no_path_timeout),
	};

	return cmocka_run_group_tests_name("manager drain", tests, NULL, NULL);
}
