/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests what a restart of the daemon keeps, and what a reboot of the host discards. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "manager-fixture-planes.h"

static struct fixture *logged_in(void **state)
{
	struct fixture *fixture = *state;

	fixture->portals[0].tag = 9; /* only session 1 can confirm its own drain */
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	fixture_run(fixture, has_four_up);
	return fixture;
}

static void restart(struct fixture *fixture)
{
	fixture_restart(fixture);
	run_ms(fixture, 500);
}

#define assert_map(fixture, state, usable, paths)                                         \
	do {                                                                              \
		assert_string_equal(fixture_map_field(fixture, "state"), state);          \
		assert_string_equal(fixture_map_field(fixture, "paths_usable"), #usable); \
		assert_string_equal(fixture_map_field(fixture, "paths"), #paths);         \
	} while (0)

/* @session_id: 0 for all */
static void log_out(struct fixture *fixture, uint32_t session_id)
{
	const struct manager_session_selector which = { .all = session_id == 0,
							.has_session = session_id != 0,
							.session_id = session_id };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
}

static void remove_map(struct fixture *fixture)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_map_remove(fixture->manager, "mpath0", false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
}

/* ---- commands ---- */

static void disabled_path_stays_disabled_until_it_is_reinstated(void **state)
{
	struct fixture *fixture = logged_in(state);
	uint32_t id = fixture_map_path(fixture_map(fixture, NULL), 2)->path_id;

	assert_int_equal(manager_path_fail(fixture->manager, id, false, NULL), 0);
	restart(fixture);
	restart(fixture);
	assert_map(fixture, "degraded", 3, 4);
	assert_int_equal(fixture_map(fixture, NULL)->idle_paths[0].session_id, 2);
	id = fixture_map(fixture, NULL)->idle_paths[0].path_id;
	assert_int_equal(manager_path_reinstate(fixture->manager, id, NULL), 0);
	restart(fixture);
	assert_map(fixture, "ok", 4, 4);
}

static void queueing_stays_disabled(void **state)
{
	struct fixture *fixture = logged_in(state);
	const struct manager_map_options options = { .queueing = &(bool){ false } };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_map_set(fixture->manager, "mpath0", &options, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture->kernel.expects_no_queueing = true;
	restart(fixture);
	assert_int_equal(published_paths(fixture), 4);
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_FAIL);
}

static void removed_map_stays_removed_until_a_rescan(void **state)
{
	struct fixture *fixture = logged_in(state);
	size_t problems;

	remove_map(fixture);
	run_ms(fixture, 16000); /* a logout could follow within 30 s */
	run_ms(fixture, 16000);
	problems = problem_count(fixture);
	restart(fixture);
	restart(fixture);
	assert_null(fixture_map(fixture, NULL));
	assert_int_equal(problem_count(fixture), problems);
	rescan(fixture, 0);
	restart(fixture);
	assert_int_equal(published_paths(fixture), 4);
}

static void deleted_disks_stay_deleted_until_a_rescan(void **state)
{
	struct fixture *fixture = logged_in(state);

	remove_map(fixture);
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++) {
		fixture->sessions[id].luns = 0;
		fixture->events->nexus_luns(fixture->manager, id);
	}
	run_ms(fixture, 500);
	assert_int_equal(status_of(fixture).paths, 0);
	restart(fixture);
	assert_int_equal(status_of(fixture).paths, 0);
	rescan(fixture, 0);
	RUN_UNTIL(fixture, published_paths(fixture) == 4);
}

static void persistent_login_stays_logged_out_until_a_reboot(void **state)
{
	struct fixture *fixture = logged_in(state);

	log_out(fixture, 2);
	restart(fixture);
	restart(fixture);
	assert_map(fixture, "ok", 3, 3);
	reboot(fixture);
	fixture_run(fixture, has_four_up);
}

/* ---- expected paths ---- */

static void portal_that_returns_without_its_lun_degrades_the_map(void **state)
{
	struct fixture *fixture = logged_in(state);
	char since_us[32];

	fixture->no_unacked_writes = true;
	take_down(fixture, 2);
	strcpy(since_us, problem_field(fixture, 0, "since_us"));
	restart(fixture);
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "since_us"), since_us);
	/* This does not apply to a loss that has not been reported yet. */
	assert_int_equal(manager_map_acknowledge(fixture->manager, NULL, NULL), 0);
	fixture->views[2].hidden_luns = 1;
	bring_up(fixture, 2);
	assert_map(fixture, "degraded", 3, 4);
	assert_string_equal(problem_field(fixture, 0, "cause"), "lun-unmapped");
}

static void reboot_without_lun_on_session_2(struct fixture *fixture)
{
	fixture->views[2].hidden_luns = 1;
	reboot(fixture);
	run_ms(fixture, 500);
	assert_int_equal(status_of(fixture).sessions_up, 4);
}

static void path_is_not_expected_after_a_logout(void **state)
{
	struct fixture *fixture = logged_in(state);

	log_out(fixture, 2);
	reboot_without_lun_on_session_2(fixture);
	assert_map(fixture, "ok", 3, 3);
}

static void path_is_expected_after_the_logout_of_a_shutdown(void **state)
{
	struct fixture *fixture = logged_in(state);
	char marker[96];

	snprintf(marker, sizeof(marker), "%s/shutdown", fixture->state_dir);
	assert_int_equal(close(creat(marker, 0600)), 0);
	log_out(fixture, 0);
	reboot_without_lun_on_session_2(fixture);
	assert_map(fixture, "degraded", 3, 4);
}

/* ---- the write drain ---- */

/* The drain may also release them to a map whose paths it keeps disabled. */
static bool writes_are_resent(struct fixture *fixture)
{
	return fixture->sessions[1].drained != 0 && published_paths(fixture) > 0;
}

/* Restarts @after_ms into a drain that cannot be confirmed. Returns when the drain began. */
static uint64_t restart_during_drain(struct fixture *fixture, uint32_t after_ms, uint64_t outage_id)
{
	const uint64_t begin_us = now_us(fixture);

	fixture->kernel.outage_id = 1;
	fixture->no_unacked_writes = false;
	take_down(fixture, 1);
	run_ms(fixture, after_ms);
	fixture->kernel.outage_id = outage_id;
	restart(fixture);
	return begin_us;
}

static void drain_keeps_its_time_limit(void **state)
{
	struct fixture *fixture = logged_in(state);
	const uint64_t begin_us = restart_during_drain(fixture, 2500, 1);

	RUN_UNTIL(fixture, writes_are_resent(fixture));
	assert_in_range(now_us(fixture) - begin_us, 4999000, 5100000);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
}

static void finished_drain_is_not_repeated(void **state)
{
	struct fixture *fixture = logged_in(state);

	restart_during_drain(fixture, 6000, 1);
	assert_true(writes_are_resent(fixture));
	assert_int_equal(drain_timeouts(fixture, "session"), 0);
}

static void finished_drain_does_not_cover_a_later_outage(void **state)
{
	struct fixture *fixture = logged_in(state);

	restart_during_drain(fixture, 6000, 2);
	run_ms(fixture, 14000);
	assert_false(writes_are_resent(fixture));
}

static void finished_drain_does_not_cover_writes_after_a_login(void **state)
{
	struct fixture *fixture = logged_in(state);

	restart_during_drain(fixture, 6000, 1);
	bring_up(fixture, 1);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture->sessions[1].nexus = 0; /* it fails while no daemon runs */
	restart(fixture);
	run_ms(fixture, 14000);
	assert_false(writes_are_resent(fixture));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(disabled_path_stays_disabled_until_it_is_reinstated),
		BOTH_PLANES(queueing_stays_disabled),
		BOTH_PLANES(removed_map_stays_removed_until_a_rescan),
		KERNEL_ROW(deleted_disks_stay_deleted_until_a_rescan),
		BOTH_PLANES(persistent_login_stays_logged_out_until_a_reboot),
		BOTH_PLANES(portal_that_returns_without_its_lun_degrades_the_map),
		BOTH_PLANES(path_is_not_expected_after_a_logout),
		BOTH_PLANES(path_is_expected_after_the_logout_of_a_shutdown),
		KERNEL_ROW(drain_keeps_its_time_limit),
		KERNEL_ROW(finished_drain_is_not_repeated),
		KERNEL_ROW(finished_drain_does_not_cover_a_later_outage),
		KERNEL_ROW(finished_drain_does_not_cover_writes_after_a_login),
	};

	return cmocka_run_group_tests_name("manager restart", tests, NULL, NULL);
}
