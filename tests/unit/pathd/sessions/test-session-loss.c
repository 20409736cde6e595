/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of lost sessions: reconnects, write drains and replaced LUNs. */
#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-event.h>
#include <time.h>

#include <cmocka.h>

#include "pathd/dsm-quirks.h"
#include "base/array.h"
#include "connect/admission.h"
#include "core/objects.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "unit/pathd/manager/manager-fixture-internal.h"
#include "util/timer.h"
#include "pathd/scsi-cdb.h"
#include "util/pool.h"
#include "store/store.h"

/* ---- connection losses ---- */

static bool session_one_is_drained(struct fixture *fixture)
{
	return fixture->sessions[1].drained != 0;
}

static void lost_session_reconnects_with_new_nexus_number(void **state)
{
	struct fixture *fixture = *state;
	uint32_t nexus;
	uint8_t isid[6];

	fixture_log_in(fixture, NULL);
	nexus = fixture->sessions[1].nexus;
	memcpy(isid, fixture->sessions[1].isid, 6);
	/* No other portal may confirm the drain, even if this one is slow. */
	for (unsigned int i = 1; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture,
		    map_has_three_paths); /* the path leaves the table before it is enabled again */
	fixture_run(fixture, has_four_up);
	assert_true(fixture->sessions[1].nexus > nexus);
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(fixture->sessions[1].drained, nexus);
	assert_int_equal(fixture->barriers, 1); /* the login alone does not confirm the drain */
	assert_memory_equal(fixture->sessions[1].isid, isid, 6);
	assert_int_equal(fixture_map_path(fixture_map(fixture, NULL), 1)->nexus,
			 fixture->sessions[1].nexus);
}

static void map_with_a_failed_path_is_degraded(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_four_up);
	assert_int_equal(problem_count(fixture), 0);
	assert_int_equal(status_of(fixture).paths_usable, 4);
	assert_string_equal(fixture_map_field(fixture, "stats/failovers"), "0");
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, map_has_three_paths);
	assert_string_equal(fixture_map_field(fixture, "state"), "degraded");
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "impact"),
			    "I/O continues; 1 session is down; map mpath0 has 3 of 4 paths");
	assert_string_equal(fixture_session_field(fixture, 1, "interface"), "lo");
	assert_int_equal(status_of(fixture).paths_usable, 3);
	assert_int_equal(status_of(fixture).maps_no_path, 0);
	assert_string_equal(fixture_map_field(fixture, "stats/failovers"), "1");
}

static bool the_map_queues(struct fixture *fixture)
{
	return strcmp(fixture_map_field(fixture, "state"), "queueing") == 0;
}

/* File systems survive a delay, but not an I/O error. */
static void run_for_ms(struct fixture *fixture, uint64_t ms)
{
	const uint64_t end_us = now_us(fixture) + ms * 1000;

	while (now_us(fixture) < end_us)
		assert_true(sd_event_run(fixture->event, 10000000) >= 0);
}

static void lose_all_paths(struct fixture *fixture)
{
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	for (uint32_t i = 1; i <= 4; i++)
		fixture_lose(fixture, i, PLANE_DOWN_RESET);
	fixture_run(fixture, the_map_queues);
}

static bool the_map_has_a_deadline(struct fixture *fixture)
{
	return *fixture_map_field(fixture, "held_until_us") != '\0';
}

static void map_queues_until_every_portal_forbids_the_login(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reconnect_max_ms = 20000;
	fixture_log_in(fixture, NULL);
	lose_all_paths(fixture);
	for (unsigned int i = 1; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_DENIES;
	run_for_ms(fixture, 20 * 60 * 1000);
	assert_string_equal(fixture_map_field(fixture, "no_path"), "queue");
	assert_false(the_map_has_a_deadline(fixture));

	/* The outage so far does not count. */
	fixture->portals[0].behavior = FIXTURE_DENIES;
	run_for_ms(fixture, 50 * 1000);
	assert_string_equal(fixture_map_field(fixture, "no_path_timeout_ms"), "900000");
	assert_in_range(strtoull(fixture_map_field(fixture, "held_until_us"), NULL, 10),
			wall_clock_us() + 840000000, wall_clock_us() + 900000000);

	fixture->portals[0].behavior = FIXTURE_FAILS;
	run_for_ms(fixture, 10 * 60 * 1000);
	assert_false(the_map_has_a_deadline(fixture));
}

static void written_timeout_queues_for_15_minutes(void **state)
{
	struct fixture *fixture = *state;
	const uint64_t begun_us = wall_clock_us();
	uint64_t held_until_us;

	fixture->config->map.no_path = PLANE_NO_PATH_TIMEOUT;
	fixture_log_in(fixture, NULL);
	assert_false(the_map_has_a_deadline(fixture));
	lose_all_paths(fixture);
	assert_string_equal(fixture_map_field(fixture, "no_path"), "timeout");
	assert_string_equal(fixture_map_field(fixture, "no_path_timeout_ms"), "900000");
	assert_int_equal(fixture_map(fixture, NULL)->no_path_timeout_ms, 15 * 60 * 1000);
	held_until_us = strtoull(fixture_map_field(fixture, "held_until_us"), NULL, 10);
	assert_in_range(held_until_us, begun_us + 900000000, wall_clock_us() + 900000000);
}

/* A cluster manager stops the users of its disks, and that must not hang. */
static void map_with_reservations_queues_for_60_seconds(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.reservation = CONFIG_RESERVATION_YES;
	fixture_log_in(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->no_path_timeout_ms, 60000);
}

static void configured_timeout_applies_with_reservations(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.reservation = CONFIG_RESERVATION_YES;
	fixture->config->map.no_path_timeout_ms = 60000;
	fixture_log_in(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->no_path_timeout_ms, 60000);
}

static void set_no_path(struct fixture *fixture, const struct manager_map_options *options)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_map_set(fixture->manager, fixture_map(fixture, NULL)->name,
					 options, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
}

static void no_path_setting_can_be_reset_to_auto(void **state)
{
	const enum plane_no_path fail = PLANE_NO_PATH_FAIL;
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	set_no_path(fixture, &(struct manager_map_options){ .no_path = &fail });
	assert_string_equal(fixture_map_field(fixture, "no_path"), "fail");
	set_no_path(fixture, &(struct manager_map_options){ .no_path_auto = true });
	assert_string_equal(fixture_map_field(fixture, "no_path"), "queue");
}

static void write_drain_of_dead_portal_uses_another_portal(void **state)
{
	struct fixture *fixture = *state;
	uint32_t nexus;

	fixture_log_in(fixture, NULL);
	nexus = fixture->sessions[1].nexus;
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(fixture->sessions[1].drained, nexus);
	/* the login alone does not confirm the drain */
	assert_int_equal(fixture->portals[1].ordered, 1);
	assert_int_equal(fixture->sessions[1].nexus, 0);
	assert_memory_equal(fixture->portals[1].last_isid, fixture->sessions[1].isid, 6);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
}

/* Returns whether the drain has needed its whole timeout. */
static bool drain_with_quirk_times_out(struct fixture *fixture, enum dsm_quirk quirk)
{
	uint64_t lost_us;

	fixture->config->map.quirks = 1U << quirk;
	fixture->config->session.reinstate_timeout_ms = 2000;
	fixture_log_in(fixture, NULL);
	lost_us = now_us(fixture);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(fixture->barriers, 0);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		assert_int_equal(fixture->portals[i].ordered, 0);
	return now_us(fixture) / 1000 - lost_us / 1000 >= 2000;
}

static void no_ordered_quirk_confirms_no_drain(void **state)
{
	assert_true(drain_with_quirk_times_out(*state, DSM_QUIRK_NO_ORDERED));
}

static void drains_at_login_quirk_needs_no_ordered_command(void **state)
{
	assert_false(drain_with_quirk_times_out(*state, DSM_QUIRK_DRAINS_AT_LOGIN));
}

static bool other_portal_requires_digest(struct fixture *fixture)
{
	return fixture->portals[1].digest_required;
}

static void drain_through_another_portal_keeps_a_required_digest(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_false(other_portal_requires_digest(fixture));
	fixture->config->session.offer.data_digest = ISCSI_DIGEST_OFFER_CRC32C;
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, other_portal_requires_digest);
}

static uint64_t until_us;

static bool deadline_passed(struct fixture *fixture)
{
	return now_us(fixture) >= until_us;
}

static void no_write_drain_without_unacked_writes(void **state)
{
	struct fixture *fixture = *state;

	fixture->no_unacked_writes = true;
	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	until_us = now_us(fixture) + 200000;
	fixture_run(fixture, deadline_passed);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture->sessions[1].drained, 0);
	assert_int_equal(fixture->portals[1].ordered + fixture->barriers, 0);
}

static void set_all_portals(struct fixture *fixture, enum fixture_portal_behavior behavior)
{
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = behavior;
}

static void write_drain_times_out_if_all_portals_are_down(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lost_us;

	fixture->config->session.reinstate_timeout_ms = 500;
	fixture_log_in(fixture, NULL);
	set_all_portals(fixture, FIXTURE_REFUSES);
	lost_us = now_us(fixture);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_elapsed_ms(fixture, lost_us, 500);
}

/*
 * Delay the last command of a probe until until_us, so that its response and the timeout arrive
 * together.
 */
static void execute_until(struct plane *plane, struct plane_command *command)
{
	const struct timespec end = {
		.tv_sec = (time_t)(until_us / 1000000),
		.tv_nsec = (long)(until_us % 1000000 * 1000),
	};

	if (command->cdb[0] == SCSI_MODE_SENSE_6)
		clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL);
	fixture_plane.execute(plane, command);
}

static void probe_finishing_at_timeout_confirms_write_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 2000;
	fixture_log_in(fixture, NULL);
	set_all_portals(fixture, FIXTURE_REFUSES);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	until_us = now_us(fixture) + 1700000;
	fixture_run(fixture, deadline_passed);
	until_us += 400000;
	fixture->ops.execute = execute_until;
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(drain_timeouts(fixture, "session"), 0);
	assert_int_equal(fixture->barriers, 1);
}

/* Another login, to an unresponsive portal, occupies the only login slot. */
static void write_drain_does_not_time_out_waiting_for_login_slot(void **state)
{
	static const char other[] = "iqn.2026-01.org.example:other";
	struct fixture *fixture = *state;
	char name[32];
	const char *const portals[] = { fixture_portal_name(fixture, 3, name) };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	fixture->config->session.reinstate_timeout_ms = 1000;
	fixture->config->session.login_timeout_ms = 2500;
	fixture->manager->admission->limit = 1;
	manager_reconfigure(fixture->manager, fixture->config);
	fixture->portals[3].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	assert_int_equal(manager_target_add(fixture->manager, other, portals, 1, NULL, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, other, NULL, 0, NULL, &reply, NULL), 0);
	fixture_run(fixture, NULL);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_true(result.done);
	assert_int_equal(drain_timeouts(fixture, "session"), 0);
}

static void write_drain_waits_for_slow_login_response(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 200;
	fixture_log_in(fixture, NULL);
	set_all_portals(fixture, FIXTURE_PORTAL_UNRESPONSIVE);
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	until_us = now_us(fixture) + 1000000;
	fixture_run(fixture, deadline_passed);
	assert_int_equal(fixture->sessions[1].drained, 0);
	set_all_portals(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture_run(fixture, session_one_is_drained);
}

/* Early in an outage, an attempt has 400 ms to reach the portal. */
static void connected_login_is_not_abandoned_before_login_timeout(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	set_all_portals(fixture, FIXTURE_PORTAL_UNRESPONSIVE);
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	until_us = now_us(fixture) + 1000000;
	fixture_run(fixture, deadline_passed);
	assert_string_equal(fixture_json_field(manager_describe_login_failures(fixture->manager),
					       "/0/count"),
			    "");
}

/* LIO reports "service unavailable" for as long as a portal group is disabled. */
static void target_error_delays_writes_only_for_reinstate_timeout(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lost_us;

	fixture_log_in(fixture, NULL);
	set_all_portals(fixture, FIXTURE_FAILS);
	lost_us = now_us(fixture);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_elapsed_ms(fixture, lost_us, 5000);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
}

/* A firewall can reject new connections while the target still works on the old one. */
static void refusal_does_not_shorten_the_wait_for_a_silent_connection(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lost_us;

	fixture_log_in(fixture, NULL);
	set_all_portals(fixture, FIXTURE_REFUSES);
	lost_us = now_us(fixture);
	fixture->sessions[1].unresponsive_ms = 1000;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	fixture_run(fixture, session_one_is_drained);
	assert_elapsed_ms(fixture, lost_us, 15000 - 1000);
}

/* The target process hangs, but its kernel accepts connections. */
static void check_hung_controller(struct fixture *fixture, uint32_t limit_ms)
{
	uint64_t lost_us;

	fixture->portals[0].tag = 9;
	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	lost_us = now_us(fixture);
	fixture->sessions[1].unresponsive_ms = 10000;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	fixture_run(fixture, session_one_is_drained);
	assert_elapsed_ms(fixture, lost_us, limit_ms - 10000);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
}

static void hung_controller_delays_writes_for_drain_login_timeout(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.quirks = 0;
	check_hung_controller(fixture, 25000);
}

static void hung_controller_of_a_verified_target_delays_writes_for_50_seconds(void **state)
{
	check_hung_controller(*state, 50000);
}

static void fast_io_fail_tmo_extends_the_wait_for_a_hung_controller(void **state)
{
	struct fixture *fixture = *state;
	uint64_t lost_us;

	fixture->config->map.quirks = 0;
	fixture->config->map.plane.fast_io_fail_s = 25;
	fixture->portals[0].tag = 9;
	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	lost_us = now_us(fixture);
	fixture->sessions[1].unresponsive_ms = 5000;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	fixture_run(fixture, session_one_is_drained);
	assert_elapsed_ms(fixture, lost_us, 35000 - 5000);
}

static bool session_one_is_up(struct fixture *fixture)
{
	return strcmp(fixture_session_field(fixture, 1, "state"), "up") == 0;
}

/* Sessions 1 and 4 have different LUNs. Each round logs out one loop iteration later. */
static void logout_at_any_moment_does_not_strand_the_login_of_another_session(void **state)
{
	const struct manager_session_selector fourth = { .has_session = true, .session_id = 4 };
	bool was_up = false;

	for (unsigned int iterations = 0; !was_up; iterations++) {
		struct fixture *fixture = fixture_new();
		struct fixture_command_result result;
		const struct manager_reply reply = fixture_reply(&result);

		assert_in_range(iterations, 0, 200);
		fixture->no_unacked_writes = true;
		fixture->luns[1] = fixture->luns[0];
		fixture->luns[1].naa++;
		fixture->views[1].hidden_luns = ~1U;
		fixture->views[4].hidden_luns = 1;
		fixture_log_in(fixture, NULL);
		fixture_lose(fixture, 1, PLANE_DOWN_RESET);
		for (unsigned int i = 0; i < iterations; i++)
			sd_event_run(fixture->event, 1000000);
		was_up = session_one_is_up(fixture);
		assert_int_equal(manager_logout(fixture->manager, &fourth, false, &reply, NULL), 0);
		fixture_wait(fixture, &result);
		until_us = now_us(fixture) + 2000000;
		fixture_run(fixture, session_one_is_up);
		assert_false(deadline_passed(fixture));
		fixture_free(fixture);
	}
}

static void write_drain_of_stuck_lun_ends_at_the_hold_limit(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 200;
	fixture->ops.holds_unacked_ms = 2000;
	fixture_log_in(fixture, NULL);
	fixture->luns[0].stuck = true;
	until_us = now_us(fixture) + 1999000;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_true(deadline_passed(fixture));
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
	assert_int_equal(status_of(fixture).write_drain_timeouts, 1);
	fixture_run(fixture, has_four_up);
}

static bool drain_read_was_refused(struct fixture *fixture)
{
	return fixture->barriers > 0 && !fixture->sessions[1].barrier;
}

/* During the takeover, the LUN accepts I/O through the other controller. */
static void write_drain_waits_for_alua_transition(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 200;
	fixture_log_in(fixture, NULL);
	for (unsigned int i = 1; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture->alua_transitioning = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, drain_read_was_refused);
	until_us = now_us(fixture) + 1000000;
	fixture_run(fixture, deadline_passed);
	assert_int_equal(fixture->sessions[1].drained, 0);
	fixture->alua_transitioning = false;
	fixture_run(fixture, session_one_is_drained);
}

/* An administrator disables a bad path, and its connection then fails with writes in flight. */
static void manually_failed_path_still_gets_a_write_drain(void **state)
{
	struct fixture *fixture = *state;
	uint32_t path_id;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, NULL);
	path_id = fixture_map_path(fixture_map(fixture, NULL), 1)->path_id;
	for (unsigned int i = 1; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	assert_int_equal(manager_path_fail(fixture->manager, path_id, false, NULL), 0);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(fixture->barriers, 1);
	fixture_run(fixture, NULL);
	assert_true(map_has_three_paths(fixture));
}

static bool other_portal_got_drain_read(struct fixture *fixture)
{
	return fixture->portals[1].ordered + fixture->portals[2].ordered +
		       fixture->portals[3].ordered >
	       0;
}

/* A login with the same ISID would close the barrier's connection. */
static void session_does_not_reconnect_while_another_portal_has_its_barrier(void **state)
{
	struct fixture *fixture = *state;

	fixture->ops.holds_unacked_ms = 10000;
	fixture->config->session.reinstate_timeout_ms = 200;
	fixture_log_in(fixture, NULL);
	fixture->luns[0].stuck = true;
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, other_portal_got_drain_read);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture->portals[0].logins = 0;
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, NULL, NULL),
			 0);
	until_us = now_us(fixture) + 9000000;
	fixture_run(fixture, deadline_passed);
	assert_int_equal(fixture->portals[0].logins, 0);
	assert_int_equal(fixture->sessions[1].drained, 0);
	fixture_run(fixture, has_four_up);
}

static void short_outage_is_retried_several_times_a_second(void **state)
{
	struct fixture *fixture = *state;
	unsigned int before;

	fixture->config->session.reconnect_max_ms = 5000;
	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	until_us = now_us(fixture) + 2000000;
	fixture_run(fixture, deadline_passed);
	before = fixture->portals[0].refusals;
	until_us += 2000000;
	fixture_run(fixture, deadline_passed);
	assert_in_range(fixture->portals[0].refusals - before, 8, 30);
}

static bool second_portal_has_two_logins(struct fixture *fixture)
{
	return fixture->portals[1].logins >= 2;
}

static const char *session_one_state(struct fixture *fixture)
{
	return fixture_session_field(fixture, 1, "state");
}

static void log_out_one(struct fixture *fixture, bool force, struct fixture_command_result *result)
{
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	const struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_logout(fixture->manager, &which, force, &reply, NULL), 0);
}

/* The map may be sending newer data to the LUN over the other paths. */
static void logout_with_writes_in_flight_drains_them(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	uint32_t nexus;
	uint8_t isid[6];

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, NULL);
	nexus = fixture->sessions[1].nexus;
	memcpy(isid, fixture->sessions[1].isid, 6);
	fixture->commands_hang = true;
	log_out_one(fixture, false, &result);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(fixture->sessions[1].drained, nexus);
	assert_int_equal(fixture->portals[0].ordered + fixture->portals[1].ordered, 1);
	assert_memory_equal(fixture->portals[0].last_isid, isid, 6);
	assert_int_equal(fixture->sessions[1].nexus, 0);
	assert_int_equal(status_of(fixture).sessions, 3);
}

static void logout_of_lost_session_waits_for_write_drain_unless_forced(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result first, second;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, NULL);
	fixture->luns[0].stuck = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	log_out_one(fixture, false, &first);
	until_us = now_us(fixture) + 500000;
	fixture_run(fixture, deadline_passed);
	assert_false(first.done);
	assert_string_equal(session_one_state(fixture), "logging-out");
	log_out_one(fixture, true, &second);
	fixture_wait(fixture, &second);
	assert_true(first.done);
	assert_int_equal(fixture->sessions[1].drained,
			 0); /* only the timeout can end the drain now */
	assert_int_equal(status_of(fixture).sessions, 3);
}

/* A new ISID would create and store a second session to the same portal. */
static void login_reuses_session_that_is_still_draining(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	struct fixture *fixture = *state;
	struct fixture_command_result out, in;
	struct manager_reply reply;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, &options);
	fixture->luns[0].stuck = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	log_out_one(fixture, false, &out);
	until_us = now_us(fixture) + 100000;
	fixture_run(fixture, deadline_passed);
	assert_false(out.done);
	reply = fixture_reply(&in);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, &reply,
				       NULL),
			 0);
	fixture->luns[0].stuck = false;
	fixture_portal_disconnect(&fixture->portals[0]); /* it has discarded the first barrier */
	fixture_wait(fixture, &in);
	assert_int_equal(in.code, 0);
	assert_int_equal(out.code, -ECANCELED);
	fixture_run(fixture, has_four_up);
	assert_int_equal(status_of(fixture).sessions, 4);
	assert_int_equal(status_of(fixture).persistents, 4);
}

/*
 * The other portals have left the session's portal group. A login there is another I_T nexus and
 * does not terminate the old commands.
 */
static void portal_that_changed_group_confirms_no_write_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	for (size_t i = 1; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].tag = 2;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, second_portal_has_two_logins);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture->sessions[1].drained, 0);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
}

/*
 * The second login in the new group only reinstates the first one, which did not terminate the
 * commands of the lost session either.
 */
static void repeated_login_in_other_group_confirms_no_write_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, NULL);
	for (unsigned int i = 1; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture->portals[0].tag = 2;
	for (unsigned int i = 0; i < 2; i++) {
		fixture_lose(fixture, 1, PLANE_DOWN_RESET);
		fixture_run(fixture, map_has_three_paths);
		fixture_run(fixture, has_four_up);
	}
	fixture_run(fixture, NULL);
	assert_int_equal(fixture->barriers, 0);
	assert_int_equal(fixture->sessions[1].drained, 0);
}

static void write_drain_of_unresponsive_portal_uses_another_portal(void **state)
{
	struct fixture *fixture = *state;
	uint32_t nexus;

	fixture_log_in(fixture, NULL);
	nexus = fixture->sessions[1].nexus;
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 1, PLANE_DOWN_TIMEOUT);
	fixture_run(fixture, session_one_is_drained);
	assert_int_equal(fixture->sessions[1].drained, nexus);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
}

static bool second_map_is_published(struct fixture *fixture)
{
	return fixture->maps[1].present && fixture->maps[1].path_count > 0;
}

static void count_replaced(void *owner, const struct manager_event *event)
{
	*(unsigned int *)owner += event->name && strcmp(event->name, "lun-wwid-changed") == 0;
}

static void replaced_lun_never_joins_the_old_map(void **state)
{
	struct fixture *fixture = *state;
	struct manager_subscription *subscription;
	unsigned int replaced_events = 0;
	struct fixture_map *old;
	struct fixture_map *new;
	uint32_t old_id;

	fixture_log_in(fixture, NULL);
	old_id = fixture_map(fixture, NULL)->id;
	fixture->luns[0].naa = 9;
	fixture->no_unacked_writes = true; /* a write drain would check the other paths */
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, map_has_three_paths);
	fixture_run(fixture, second_map_is_published);
	old = &fixture->maps[0];
	new = &fixture->maps[1];
	assert_int_equal(old->id, old_id);
	assert_int_equal(old->path_count, 3);
	assert_null(fixture_map_path(old, 1));
	assert_non_null(fixture_map_path(new, 1));
	assert_int_equal(new->path_count, 1);
	subscription = manager_subscribe(fixture->manager, 0, count_replaced, &replaced_events);
	manager_unsubscribe(subscription);
	assert_int_equal(replaced_events, 1);
}

static void async_logout_request_causes_logout_and_relogin(void **state)
{
	struct fixture *fixture = *state;
	const struct plane_async async = { .event = 1, .parameter3 = 3 };
	uint32_t nexus;

	fixture_log_in(fixture, NULL);
	nexus = fixture->sessions[2].nexus;
	fixture->events->session_async(fixture->manager, 2, nexus, &async);
	assert_int_equal(fixture->sessions[2].logouts, 1);
	/* the path is removed before the logout */
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 3);
	fixture_run(fixture, has_four_up);
	assert_true(fixture->sessions[2].nexus > nexus);
}

static bool session_one_waits(struct fixture *fixture)
{
	return strcmp(session_one_state(fixture), "reconnecting") == 0;
}

static void time2wait_in_logout_response_delays_relogin(void **state)
{
	struct fixture *fixture = *state;
	const struct plane_async async = { .event = 1, .parameter3 = 3 };

	fixture_log_in(fixture, NULL);
	fixture->sessions[1].time2wait_s = 1;
	fixture->events->session_async(fixture->manager, 1, fixture->sessions[1].nexus, &async);
	fixture_run(fixture, session_one_waits);
	fixture_run(fixture, has_four_up);
}

static unsigned long session_one_retry_ms(struct fixture *fixture)
{
	return strtoul(fixture_session_field(fixture, 1, "retry_in_ms"), NULL, 10);
}

static void time2wait_in_async_message_is_capped(void **state)
{
	struct fixture *fixture = *state;
	const struct plane_async drop = { .event = 3, .parameter2 = UINT16_MAX };

	fixture_log_in(fixture, NULL);
	fixture->events->session_async(fixture->manager, 1, fixture->sessions[1].nexus, &drop);
	fixture_lose(fixture, 1, PLANE_DOWN_TARGET);
	assert_in_range(session_one_retry_ms(fixture), 50000, 60000);
}

static void time2wait_in_logout_response_is_capped(void **state)
{
	struct fixture *fixture = *state;
	const struct plane_async leave = { .event = 1, .parameter3 = 3 };

	fixture_log_in(fixture, NULL);
	fixture->sessions[1].time2wait_s = UINT16_MAX;
	fixture->events->session_async(fixture->manager, 1, fixture->sessions[1].nexus, &leave);
	fixture_run(fixture, session_one_waits);
	assert_in_range(session_one_retry_ms(fixture), 50000, 60000);
}

/*
 * The first three reconnects are immediate and later ones are delayed. This avoids a login storm
 * against a target that accepts a login and then drops the connection.
 */
static void flapping_session_backs_off(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reconnect_min_ms = 50;
	fixture_log_in(fixture, NULL);
	for (unsigned int i = 0; i < 3; i++) {
		fixture_lose(fixture, 1, PLANE_DOWN_PROTOCOL);
		assert_string_equal(session_one_state(fixture), "connecting");
		fixture_run(fixture, has_four_up);
	}
	fixture_lose(fixture, 1, PLANE_DOWN_PROTOCOL);
	assert_string_equal(session_one_state(fixture), "reconnecting");
	fixture_run(fixture, has_four_up);
	assert_int_equal(count_events_of(fixture, EVENT_SESSION_FLAPPING), 1);
	assert_int_equal(count_events_of(fixture, EVENT_INITIATOR_NAME_CONFLICT), 0);
}

static void last_session_of_a_map_has_short_backoff(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reconnect_min_ms = 20000;
	fixture->config->session.reconnect_max_ms = 60000;
	fixture_log_in(fixture, NULL);
	for (uint32_t session = 2; session <= 4; session++) {
		fixture->portals[session - 1].behavior = FIXTURE_REFUSES;
		fixture_lose(fixture, session, PLANE_DOWN_RESET);
	}
	for (unsigned int i = 0; i < 5; i++) {
		fixture_lose(fixture, 1, PLANE_DOWN_RESET);
		assert_in_range(session_one_retry_ms(fixture), 0, 700);
		fixture_run(fixture, session_one_is_up);
	}
}

/* Checks the sessions only, whatever the state of their paths. */
static bool all_are_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 4;
}

static void suspected_duplicate_initiator_is_reported_once(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	for (unsigned int i = 0; i < 6; i++) {
		assert_int_equal(count_events_of(fixture, EVENT_INITIATOR_NAME_CONFLICT), i > 3);
		fixture_lose(fixture, 1, PLANE_DOWN_RESET);
		fixture_run(fixture, all_are_up);
	}
	assert_int_equal(count_events_of(fixture, EVENT_INITIATOR_NAME_CONFLICT), 1);
}

static void configured_time2wait_delays_relogin(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .values = LOGIN_ONE(TIME2WAIT, 1) };

	fixture_log_in(fixture, &options);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	assert_string_equal(session_one_state(fixture), "reconnecting");
	fixture_run(fixture, has_four_up);
}

static void time2wait_in_async_message_delays_relogin(void **state)
{
	struct fixture *fixture = *state;
	const struct plane_async async = { .event = 3, .parameter2 = 1 };

	fixture_log_in(fixture, NULL);
	fixture->events->session_async(fixture->manager, 1, fixture->sessions[1].nexus, &async);
	fixture_lose(fixture, 1, PLANE_DOWN_TARGET);
	assert_string_equal(session_one_state(fixture), "reconnecting");
	fixture_run(fixture, has_four_up);
}

/* ---- portals with a host name ---- */

struct stuck {
	struct pool_job job;
	sem_t end;
	bool done;
};

static void run_stuck(struct pool_job *job)
{
	sem_wait(&container_of(job, struct stuck, job)->end);
}

static void on_stuck(struct pool_job *job)
{
	container_of(job, struct stuck, job)->done = true;
}

static bool one_is_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1;
}

static bool portal_has_refused(struct fixture *fixture)
{
	return fixture->portals[0].refusals > 0;
}

/* The name resolver may be waiting for a disk that depends on this session. */
static void named_portal_reconnects_while_resolver_hangs(void **state)
{
	static struct stuck stuck = { .job = { .run = run_stuck, .done = on_stuck } };
	struct fixture *fixture = *state;
	char name[32];
	const char *portals[] = { name };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	snprintf(name, sizeof(name), "localhost:%u", fixture->portals[0].port);
	assert_int_equal(manager_target_add(fixture->manager, FIXTURE_TARGET, portals, 1, NULL,
					    &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);

	sem_init(&stuck.end, 0, 0);
	pool_submit(fixture->pool, &stuck.job); /* the fixture has one thread for name lookups */
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, one_is_up);
	/* After a failed attempt, the next one tries a name lookup, which hangs. */
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture->portals[0].refusals = 0;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, portal_has_refused);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, one_is_up);
	assert_false(stuck.done);
	sem_post(&stuck.end);
}

static void connection_loss_fails_a_running_rescan(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, NULL);
	reply = fixture_reply(&result);
	assert_int_equal(manager_rescan(fixture->manager, &which, &reply, NULL), 0);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, -ENOTCONN);
	assert_int_equal(result.parts, 1);
}

/* Simulate a full disk: storing an ISID fails until the chap_memory table has a row. */
static void failed_isid_write_is_retried_before_login(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options persistent = { .persistent = true };
	const struct store_change room = {
		.op = STORE_PUT,
		.table = &store_chap_memory,
		.chap_memory = { .target_name = "iqn.2026-01.org.example:room" },
	};
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	char text[32];

	fixture_restart_changed(fixture, "CREATE TRIGGER full BEFORE INSERT ON isids "
					 "WHEN NOT EXISTS (SELECT 1 FROM chap_memory) "
					 "BEGIN SELECT RAISE(ABORT, 'full'); END");
	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    NULL, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &persistent,
				       &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.failed_parts, 4);
	assert_int_equal(status_of(fixture).sessions, 4);
	fixture_store(fixture, &room);
	fixture_run(fixture, has_four_up);
	assert_false(fixture->isid_used_early);
}

/* Simulate a full disk: storing an ISID fails once the chap_memory table has a row. */
static void a_known_isid_is_not_written_again(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .all = true };
	const struct store_change full = {
		.op = STORE_PUT,
		.table = &store_chap_memory,
		.chap_memory = { .target_name = "iqn.2026-01.org.example:full" },
	};
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_restart_changed(fixture, "CREATE TRIGGER full BEFORE INSERT ON isids "
					 "WHEN EXISTS (SELECT 1 FROM chap_memory) "
					 "BEGIN SELECT RAISE(ABORT, 'full'); END");
	fixture_log_in(fixture, NULL);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &which, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture_store(fixture, &full);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(drain_through_another_portal_keeps_a_required_digest),
		ROW(lost_session_reconnects_with_new_nexus_number),
		ROW(map_with_a_failed_path_is_degraded),
		ROW(map_queues_until_every_portal_forbids_the_login),
		ROW(written_timeout_queues_for_15_minutes),
		ROW(map_with_reservations_queues_for_60_seconds),
		ROW(configured_timeout_applies_with_reservations),
		ROW(no_path_setting_can_be_reset_to_auto),
		ROW(no_ordered_quirk_confirms_no_drain),
		ROW(drains_at_login_quirk_needs_no_ordered_command),
		ROW(write_drain_of_dead_portal_uses_another_portal),
		ROW(no_write_drain_without_unacked_writes),
		ROW(write_drain_times_out_if_all_portals_are_down),
		ROW(probe_finishing_at_timeout_confirms_write_drain),
		ROW(write_drain_does_not_time_out_waiting_for_login_slot),
		ROW(write_drain_waits_for_slow_login_response),
		ROW(refusal_does_not_shorten_the_wait_for_a_silent_connection),
		ROW(target_error_delays_writes_only_for_reinstate_timeout),
		cmocka_unit_test(logout_at_any_moment_does_not_strand_the_login_of_another_session),
		ROW(hung_controller_delays_writes_for_drain_login_timeout),
		ROW(hung_controller_of_a_verified_target_delays_writes_for_50_seconds),
		ROW(fast_io_fail_tmo_extends_the_wait_for_a_hung_controller),
		ROW(connected_login_is_not_abandoned_before_login_timeout),
		ROW(write_drain_of_stuck_lun_ends_at_the_hold_limit),
		ROW(write_drain_waits_for_alua_transition),
		ROW(manually_failed_path_still_gets_a_write_drain),
		ROW(session_does_not_reconnect_while_another_portal_has_its_barrier),
		ROW(short_outage_is_retried_several_times_a_second),
		ROW(logout_with_writes_in_flight_drains_them),
		ROW(logout_of_lost_session_waits_for_write_drain_unless_forced),
		ROW(login_reuses_session_that_is_still_draining),
		ROW(portal_that_changed_group_confirms_no_write_drain),
		ROW(repeated_login_in_other_group_confirms_no_write_drain),
		ROW(write_drain_of_unresponsive_portal_uses_another_portal),
		ROW(replaced_lun_never_joins_the_old_map),
		ROW(async_logout_request_causes_logout_and_relogin),
		ROW(time2wait_in_logout_response_delays_relogin),
		ROW(time2wait_in_async_message_is_capped),
		ROW(time2wait_in_logout_response_is_capped),
		ROW(flapping_session_backs_off),
		ROW(last_session_of_a_map_has_short_backoff),
		ROW(suspected_duplicate_initiator_is_reported_once),
		ROW(named_portal_reconnects_while_resolver_hangs),
		ROW(configured_time2wait_delays_relogin),
		ROW(time2wait_in_async_message_delays_relogin),
		ROW(connection_loss_fails_a_running_rescan),
		ROW(failed_isid_write_is_retried_before_login),
		ROW(a_known_isid_is_not_written_again),
	};

	return cmocka_run_group_tests_name("manager connection loss", tests, NULL, NULL);
}
