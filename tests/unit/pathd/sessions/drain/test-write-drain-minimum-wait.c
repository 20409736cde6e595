/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Which targets are verified for the write drain, and how long writes wait on the others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/array.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "unit/pathd/manager/manager-problems.h"
#include "pathd/dsm-quirks.h"

#define QUIRK(name) (1U << DSM_QUIRK_##name)

struct row {
	const char *name;
	const char *rule;
	uint32_t released_ms;         /* after the failure */
	const char *vendor, *product; /* as in struct fixture_lun */
	unsigned int quirks;
	uint32_t fast_io_fail_s;
	uint32_t silent_ms;                  /* 0: the connection is reset */
	enum fixture_portal_behavior portal; /* after the failure */
	bool is_last_path;
};

static const struct row rows[] = {
	{ "an unknown target gets reinstate-timeout after a reset", "minimum_wait",
	  .released_ms = 5000 },
	{ "a silent path also gets nop-timeout", "minimum_wait", 14000, .silent_ms = 1000 },
	{ "a barrier through another portal does not shorten the wait", "minimum_wait", 5000,
	  .portal = FIXTURE_REFUSES },
	{ "the last path gets the same wait", "minimum_wait", 5000, .is_last_path = true },
	{ "fast-io-fail-tmo applies while the portal is down", "minimum_wait", 20000,
	  .fast_io_fail_s = 20, .portal = FIXTURE_REFUSES },
	{ "fast-io-fail-tmo does not apply after a login", "minimum_wait", 5000,
	  .fast_io_fail_s = 20 },
	{ "an array's built-in fast-io-fail-tmo applies", "minimum_wait", 15000, "DellEMC ",
	  "PowerStore      ", .portal = FIXTURE_REFUSES },
	{ "it also applies after a silence", "minimum_wait", 19000, "PURE    ", "FlashArray      ",
	  .silent_ms = 1000, .portal = FIXTURE_REFUSES },
	{ "the option replaces it", "minimum_wait", 7000, "DellEMC ", "PowerStore      ",
	  .fast_io_fail_s = 7, .portal = FIXTURE_REFUSES },
	{ "LIO is verified", "verified", 0, .vendor = "LIO-ORG " },
	{ "TCMU is not verified", "minimum_wait", 5000, "LIO-ORG ", .product = "TCMU device     " },
	{ "SCST is verified", "verified", 0, .vendor = "SCST_BIO" },
	{ "SCST is not verified after an abandoned login", "verified", 5000, "SCST_FIO",
	  .portal = FIXTURE_PORTAL_UNRESPONSIVE },
	{ "TrueNAS is not verified", "minimum_wait", 5000, .vendor = "TrueNAS " },
	{ "IET without tgt's controller is not verified", "minimum_wait", 5000,
	  .vendor = "IET     " },
	{ "SPDK gets the timeout", "timeout", 5000, .vendor = "INTEL   " },
	{ "drains-at-barrier verifies a target", "verified", 0,
	  .quirks = QUIRK(DRAINS_AT_BARRIER) },
	{ "drains-at-login verifies a target", "verified", 0, .quirks = QUIRK(DRAINS_AT_LOGIN) },
};

static bool is_released(struct fixture *fixture)
{
	return fixture->sessions[1].drained != 0;
}

static bool has_path(struct fixture *fixture)
{
	return live_paths(fixture) > 0;
}

/* Without a path, the kernel data plane holds the writes in the map instead of the session. */
static bool can_resend(struct fixture *fixture)
{
	return is_released(fixture) && has_path(fixture);
}

static bool one_session_is_left(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1;
}

static void fail_other_sessions(struct fixture *fixture)
{
	fixture->no_unacked_writes = true;
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++) {
		fixture->portals[id - 1].behavior = FIXTURE_REFUSES;
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	}
	fixture_run(fixture, one_session_is_left);
}

static void check_row_in(struct fixture *fixture, const struct row *row)
{
	const bool times_out = strcmp(row->rule, "timeout") == 0;
	uint64_t lost_us;

	fixture->config->map.quirks = row->quirks;
	if (row->fast_io_fail_s)
		fixture->config->map.plane.fast_io_fail_s = row->fast_io_fail_s;
	fixture->luns[0].vendor = row->vendor;
	fixture->luns[0].product = row->product;
	fixture_log_in(fixture, NULL);
	assert_string_equal(fixture_map_field(fixture, "write_drain"), row->rule);
	if (row->is_last_path)
		fail_other_sessions(fixture);

	fixture->no_unacked_writes = false;
	fixture->portals[0].behavior = row->portal;
	fixture->portals[0].logins = 0;
	fixture->sessions[1].unresponsive_ms = row->silent_ms;
	lost_us = now_us(fixture);
	fixture_lose(fixture, 1, row->silent_ms ? PLANE_DOWN_TIMEOUT : PLANE_DOWN_RESET);
	fixture_run(fixture, can_resend);
	assert_elapsed_ms(fixture, lost_us, row->released_ms);
	assert_int_equal(drain_timeouts(fixture, "session"), times_out);
	assert_int_equal(fixture_count(manager_describe_unconfirmed_writes(fixture->manager), ""),
			 times_out);

	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, row->is_last_path ? one_session_is_left : has_four_up);
	assert_in_range(fixture->portals[0].logins, 1, 2);
	fixture_free(fixture);
}

static void check_row(void **state)
{
	check_row_in(fixture_new(), *state);
	check_row_in(fixture_new_kernel(NULL), *state);
}

static void check_denied_barrier(bool is_last_path)
{
	struct fixture *fixture = fixture_new_kernel(NULL);
	uint64_t lost_us;

	fixture_log_in(fixture, NULL);
	if (is_last_path)
		fail_other_sessions(fixture);
	fixture->no_unacked_writes = false;
	fixture->portals[0].status = SCSI_RESERVATION_CONFLICT;
	fixture->portals[0].logins = 0;
	lost_us = now_us(fixture);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, can_resend);
	assert_elapsed_ms(fixture, lost_us, 5000);
	fixture_run(fixture, is_last_path ? one_session_is_left : has_four_up);
	assert_int_equal(fixture->portals[0].logins, 2); /* for the barrier, and for the session */
	fixture_free(fixture);
}

static void a_port_that_denies_the_barrier_gets_no_further_login_for_it(void **state)
{
	check_denied_barrier(false);
	check_denied_barrier(true);
}

static void tgt_is_verified_by_its_controller(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.quirks = 0;
	fixture->luns[0].vendor = "IET     ";
	fixture->luns[1] = fixture->luns[0];
	fixture->luns[0].product = "Controller      ";
	fixture->luns[0].device_type = 0x0c;
	fixture_log_in(fixture, NULL);
	assert_string_equal(fixture_map_field(fixture, "write_drain"), "verified");
}

static uint64_t until_us;

static bool has_waited(struct fixture *fixture)
{
	return now_us(fixture) >= until_us;
}

static void after_a_crash_the_wait_runs_from_the_start_of_the_daemon(void **state)
{
	struct fixture *fixture = *state;
	uint64_t started_us;

	fixture->config->map.quirks = 0;
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture->killed = true;
	started_us = now_us(fixture);
	fixture_restart(fixture);
	until_us = started_us + 1000000;
	fixture_run(fixture, has_waited);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_path);
	assert_elapsed_ms(fixture, started_us, 5000);
	assert_int_equal(status_of(fixture).write_drain_timeouts, 0);
}

static void a_logout_waits_until_the_writes_are_released(void **state)
{
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint64_t lost_us;

	fixture->config->map.quirks = 0;
	fixture_log_in(fixture, NULL);
	fixture->no_unacked_writes = false;
	lost_us = now_us(fixture);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	until_us = lost_us + 1000000;
	fixture_run(fixture, has_waited);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_elapsed_ms(fixture, lost_us, 5000);
	assert_true(is_released(fixture));
	assert_int_equal(status_of(fixture).write_drain_timeouts, 0);
}

static void status_does_not_report_a_portal_that_accepts_logins_as_silent(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.quirks = 0;
	fixture_log_in(fixture, NULL);
	fixture->no_unacked_writes = false;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	until_us = now_us(fixture) + 3000000;
	fixture_run(fixture, has_waited);
	assert_int_equal(problem_count(fixture), 1);
	assert_non_null(strstr(problem_field(fixture, 0, "reason"), "accepts logins"));
}

static void a_map_that_waits_for_a_drain_after_a_restart_is_queueing(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.quirks = 0;
	/* The drains of the portals that stay down then outlast that of the portal that returns. */
	fixture->config->map.plane.fast_io_fail_s = 20;
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	fixture->no_unacked_writes = false;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++) {
		fixture->portals[id - 1].behavior = FIXTURE_REFUSES;
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	}
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_restart(fixture);
	fixture_run(fixture, one_session_is_left);
	until_us = now_us(fixture) + 500000;
	fixture_run(fixture, has_waited);
	assert_false(has_path(fixture));
	assert_string_equal(fixture_map_field(fixture, "state"), "queueing");
}

static int set_up_kernel(void **state)
{
	*state = fixture_new_kernel(NULL);
	return 0;
}

int main(void)
{
	struct CMUnitTest tests[7 + ARRAY_SIZE(rows)] = {
		ROW(tgt_is_verified_by_its_controller),
		cmocka_unit_test(a_port_that_denies_the_barrier_gets_no_further_login_for_it),
		ROW(after_a_crash_the_wait_runs_from_the_start_of_the_daemon),
		ROW(a_logout_waits_until_the_writes_are_released),
		cmocka_unit_test_setup_teardown(a_logout_waits_until_the_writes_are_released,
						set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(
			status_does_not_report_a_portal_that_accepts_logins_as_silent,
			set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(
			a_map_that_waits_for_a_drain_after_a_restart_is_queueing, set_up_kernel,
			tear_down),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[7 + i] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("manager minimum wait", tests, NULL, NULL);
}
