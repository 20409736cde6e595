/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Crash recovery tests. After the daemon was killed, its successor opens a map only when the
 * previous daemon's writes can no longer be executed, or when reinstate-timeout expires.
 */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "pathd/dsm-quirks.h"
#include "base/array.h"
#include "base/fault.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "store/store.h"

static const struct manager_login_options persistent = { .persistent = true };

static void kill_and_restart(struct fixture *fixture)
{
	fixture->killed = true;
	fixture_restart(fixture);
	fixture->killed = false;
}

static bool is_open(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	return map && map->path_count > 0;
}

static unsigned int drain_reads_at_portals(const struct fixture *fixture)
{
	unsigned int count = 0;

	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		count += fixture->portals[i].ordered;
	return count;
}

static void map_opens_after_write_drain_of_every_session(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &persistent);
	kill_and_restart(fixture);
	fixture_run(fixture, is_open);
	assert_true(fixture->barriers + drain_reads_at_portals(fixture) >= FIXTURE_PORTALS);
	fixture_run(fixture, has_four_up);
}

/* A session whose REPORT LUNS failed has not confirmed that the writes to its LUNs are drained. */
static void lost_report_luns_does_not_skip_the_write_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, &persistent);
	fixture->lists_lost = FIXTURE_PORTALS;
	kill_and_restart(fixture);
	fixture_run(fixture, is_open);
	assert_true(fixture->barriers + drain_reads_at_portals(fixture) >= FIXTURE_PORTALS);
}

static void clean_shutdown_needs_no_write_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &persistent);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->barriers + drain_reads_at_portals(fixture), 0);
}

static void shutdown_with_writes_in_flight_needs_a_write_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &persistent);
	fixture->has_writes_in_flight = true;
	fixture_restart(fixture);
	fixture_run(fixture, is_open);
	assert_true(fixture->barriers + drain_reads_at_portals(fixture) >= FIXTURE_PORTALS);
}

static void write_drain_of_dead_portal_uses_another_portal(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	kill_and_restart(fixture);
	fixture_run(fixture, is_open);
	assert_true(drain_reads_at_portals(fixture) > 0);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
}

static void crash_recovery_respects_configured_quirks(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.quirks = 1U << DSM_QUIRK_DRAINS_AT_LOGIN;
	fixture_log_in(fixture, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	kill_and_restart(fixture);
	fixture_run(fixture, is_open);
	assert_int_equal(fixture->barriers + drain_reads_at_portals(fixture), 0);
}

static bool all_lists_are_lost(struct fixture *fixture)
{
	return count_events_of(fixture, EVENT_LUN_SCAN_FAILED) == FIXTURE_PORTALS;
}

static bool first_portal_refused(struct fixture *fixture)
{
	return fixture->portals[0].refusals > 0;
}

/*
 * A session without a LUN list has no paths. That does not imply that the dead session had no LUNs.
 */
static void session_without_lun_list_confirms_no_write_drain(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .all = true };

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture->no_unacked_writes = true;
	fixture_log_in(fixture, &persistent);
	fixture->lists_lost = UINT_MAX;
	kill_and_restart(fixture);
	fixture_run(fixture, all_lists_are_lost);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, first_portal_refused);
	fixture_run(fixture, NULL);
	fixture->lists_lost = 0;
	assert_int_equal(manager_rescan(fixture->manager, &which, NULL, NULL), 0);
	fixture_run(fixture, is_open);
	assert_true(drain_reads_at_portals(fixture) > 0);
}

static void map_opens_after_timeout_if_group_is_unreachable(void **state)
{
	struct fixture *fixture = *state;
	uint64_t begun_us;

	fixture->config->session.reinstate_timeout_ms = 500;
	fixture->portals[0].tag = 9;
	fixture_log_in(fixture, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	begun_us = now_us(fixture);
	kill_and_restart(fixture);
	fixture_run(fixture, is_open);
	assert_elapsed_ms(fixture, begun_us, 500);
	assert_int_equal(drain_timeouts(fixture, "map"), 0); /* reported for the session instead */
}

static bool all_drains_timed_out(struct fixture *fixture)
{
	return drain_timeouts(fixture, "target") == FIXTURE_PORTALS;
}

static bool knows_a_target(struct fixture *fixture)
{
	return status_of(fixture).targets > 0;
}

static void login_that_is_not_restored_delays_only_one_start(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture->config->session.reinstate_timeout_ms = 500;
	fixture_log_in(fixture, NULL);
	fixture->killed = true;
	reboot(fixture);
	fixture->killed = false;
	fixture_run(fixture, all_drains_timed_out);
	fixture_restart(fixture);
	fixture_run(fixture, knows_a_target);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->barriers + drain_reads_at_portals(fixture), 0);
}

static uint64_t until_us;

static bool deadline_passed(struct fixture *fixture)
{
	return now_us(fixture) >= until_us;
}

/* The probe may be failing because of the very write that has not finished. */
static void a_path_that_cannot_be_probed_is_waited_for(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, &persistent);
	kill_and_restart(fixture);
	fixture->sessions[1].deaf = true;
	until_us = now_us(fixture) + 1000000;
	fixture_run(fixture, deadline_passed);
	assert_true(!is_open(fixture) || drain_reads_at_portals(fixture) > 0);
	fixture->sessions[1].deaf = false;
	fixture_run(fixture, is_open);
}

static bool second_map_is_open(struct fixture *fixture)
{
	for (size_t i = 0; i < ARRAY_SIZE(fixture->maps); i++)
		if (fixture->maps[i].present &&
		    fixture->maps[i].blocks == fixture->luns[1].blocks &&
		    fixture->maps[i].path_count > 0)
			return true;
	return false;
}

static void stuck_lun_blocks_only_its_own_map(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, &persistent);
	fixture->luns[0].stuck = true;
	kill_and_restart(fixture);
	fixture_run(fixture, second_map_is_open);
}

static bool paths_are_usable(struct fixture *fixture)
{
	return status_of(fixture).paths_usable > 0;
}

static bool has_no_path(struct fixture *fixture)
{
	return status_of(fixture).maps_no_path == 1;
}

static void unopened_map_stays_new_after_losing_all_paths(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &persistent);
	fixture->luns[0].stuck = true;
	kill_and_restart(fixture);
	fixture_run(fixture, paths_are_usable);
	assert_int_equal(status_of(fixture).maps_ok, 0);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		if (fixture->sessions[id].nexus != 0)
			fixture_lose(fixture, id, PLANE_DOWN_RESET);
	fixture_run(fixture, has_no_path);
	assert_false(is_open(fixture));
	assert_string_equal(fixture_map_field(fixture, "state"), "new");
}

static bool other_portal_got_drain_read(struct fixture *fixture)
{
	return drain_reads_at_portals(fixture) > 0;
}

static bool first_session_is_up(struct fixture *fixture)
{
	return fixture->sessions[1].nexus != 0;
}

/*
 * An old write keeps the LUN busy. The LUN responds neither through another portal nor on the
 * session itself.
 */
static void wait_for_busy_lun(struct fixture *fixture, struct fixture_lun *lun)
{
	fixture->config->session.reinstate_timeout_ms = 500;
	fixture_log_in(fixture, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	lun->stuck = true;
	kill_and_restart(fixture);
	fixture_run(fixture, other_portal_got_drain_read);
	for (size_t i = 1; i < FIXTURE_PORTALS; i++) {
		fixture->portals[i].behavior = FIXTURE_REFUSES;
		fixture_portal_disconnect(&fixture->portals[i]);
	}
	lun->silent = true;
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, first_session_is_up);
	until_us = now_us(fixture) + 1500000;
	fixture_run(fixture, deadline_passed);
	assert_int_equal(drain_timeouts(fixture, "session"), 0);
}

static void write_drain_does_not_time_out_during_slow_probe(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	wait_for_busy_lun(fixture, &fixture->luns[1]);
}

/* REPORT LUNS is sent to LUN 0. */
static void write_drain_does_not_time_out_during_slow_report_luns(void **state)
{
	struct fixture *fixture = *state;

	wait_for_busy_lun(fixture, &fixture->luns[0]);
}

/* ---- LUNs that are not presented after the crash ---- */

#define RECOVERY_TIMEOUT_MS 2000

static bool all_sessions_are_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == FIXTURE_PORTALS;
}

static bool has_a_map(struct fixture *fixture)
{
	return status_of(fixture).maps == 1;
}

/* Returns the time of the crash. */
static uint64_t crash_with_a_stuck_write(struct fixture *fixture)
{
	const uint64_t begun_us = now_us(fixture);

	fixture->config->session.reinstate_timeout_ms = RECOVERY_TIMEOUT_MS;
	fixture->luns[0].stuck = true;
	kill_and_restart(fixture);
	return begun_us;
}

static void assert_timeout_expired(struct fixture *fixture, uint64_t begun_us)
{
	assert_elapsed_ms(fixture, begun_us, RECOVERY_TIMEOUT_MS);
}

static void assert_opens_after_timeout(struct fixture *fixture, uint64_t begun_us)
{
	fixture_run(fixture, has_a_map);
	fixture_run(fixture, is_open);
	assert_timeout_expired(fixture, begun_us);
	assert_int_equal(drain_timeouts(fixture, "map"), 1);
}

/* Present the LUN only after all sessions have listed their LUNs. Returns the time of the crash. */
static uint64_t crash_and_present_lun_late(struct fixture *fixture, struct fixture_lun *lun)
{
	const struct manager_session_selector all = { .all = true };
	uint64_t begun_us;

	lun->present = false;
	begun_us = crash_with_a_stuck_write(fixture);
	fixture_run(fixture, all_sessions_are_up);
	fixture_run(fixture, NULL);
	lun->present = true;
	assert_int_equal(manager_rescan(fixture->manager, &all, NULL, NULL), 0);
	return begun_us;
}

/* This can happen during a controller takeover. */
static void late_lun_opens_only_after_timeout(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &persistent);
	assert_opens_after_timeout(fixture, crash_and_present_lun_late(fixture, &fixture->luns[0]));
}

/* The write drains are still running, because the other LUN is stuck. */
static void lun_appearing_during_write_drain_opens_after_timeout(void **state)
{
	struct fixture *fixture = *state;
	uint64_t begun_us;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, &persistent);
	crash_and_present_lun_late(fixture, &fixture->luns[1]);
	begun_us = now_us(
		fixture); /* the wait starts when the LUN is found to be missing from the drain */
	fixture_run(fixture, second_map_is_open);
	assert_timeout_expired(fixture, begun_us);
}

static void new_lun_opens_without_waiting(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &persistent);
	fixture->luns[1] = (struct fixture_lun){ .naa = 2, .blocks = 4096 };
	crash_and_present_lun_late(fixture, &fixture->luns[1]);
	fixture_run(fixture, second_map_is_open);
	assert_int_equal(drain_timeouts(fixture, "map"), 0);
}

static void clean_restart_keeps_waiting_for_late_lun(void **state)
{
	struct fixture *fixture = *state;
	uint64_t begun_us;

	fixture_log_in(fixture, &persistent);
	begun_us = crash_and_present_lun_late(fixture, &fixture->luns[0]);
	fixture_run(fixture, has_a_map);
	fixture_restart(fixture);
	fixture_run(fixture, all_sessions_are_up);
	fixture_run(fixture, NULL);
	if (is_open(fixture))
		assert_timeout_expired(fixture, begun_us);
}

static void write_drain_of_replaced_lun_does_not_open_the_old_map(void **state)
{
	struct fixture *fixture = *state;
	uint64_t begun_us;

	fixture->luns[0].blocks = fixture->luns[1].blocks =
		2048; /* second_map_is_open() looks for that size */
	fixture_log_in(fixture, &persistent);
	fixture->luns[FIXTURE_LUNS - 1] = (struct fixture_lun){ .naa = 7, .blocks = 4096 };
	fixture->other_lun = 1U << 1;
	fixture->config->session.reinstate_timeout_ms = RECOVERY_TIMEOUT_MS;
	begun_us = now_us(fixture);
	kill_and_restart(fixture);
	fixture_run(fixture, second_map_is_open);
	assert_timeout_expired(fixture, begun_us);
	assert_int_equal(drain_timeouts(fixture, "map"), 1);
}

static void log_in_as(struct fixture *fixture, unsigned int portal, const char *initiator)
{
	const struct manager_login_options options = { .persistent = true, .initiator = initiator };
	char name[32];
	const char *const portals[] = { fixture_portal_name(fixture, portal, name) };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_target_add(fixture->manager, FIXTURE_TARGET, portals, 1, NULL,
					    &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, portals, 1, &options,
				       &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

static bool other_portal_got_drain_login(struct fixture *fixture)
{
	return fixture->portals[1].logins >= 3;
}

static void lun_hidden_from_other_initiator_opens_after_timeout(void **state)
{
	struct fixture *fixture = *state;
	uint64_t begun_us;

	fixture->shown_to = "iqn.2026-01.org.example:a";
	log_in_as(fixture, 0, fixture->shown_to);
	log_in_as(fixture, 1, "iqn.2026-01.org.example:b");
	fixture_run(fixture, is_open);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	begun_us = crash_with_a_stuck_write(fixture);
	fixture_run(fixture, other_portal_got_drain_login);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	assert_opens_after_timeout(fixture, begun_us);
}

/* ---- portal groups ---- */

#define OTHER_GROUP 9

static uint32_t first_record_group(struct fixture *fixture)
{
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	uint32_t group;

	assert_int_equal(store_load(fixture->store, &image, &fault), 0);
	assert_true(image.open_nexus_count > 0);
	group = image.open_nexuses[0].portal_group;
	store_image_free(&image);
	return group;
}

static bool record_has_group(struct fixture *fixture)
{
	return first_record_group(fixture) != STORE_GROUP_UNKNOWN;
}

static bool record_has_other_group(struct fixture *fixture)
{
	return first_record_group(fixture) == OTHER_GROUP;
}

static bool record_has_several_groups(struct fixture *fixture)
{
	return first_record_group(fixture) == STORE_GROUP_SEVERAL;
}

/* Log in to the first portal. The next portal, to which it may redirect, is in another group. */
static void log_in_at_first(struct fixture *fixture, enum fixture_portal_behavior behavior)
{
	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture->portals[1].tag = OTHER_GROUP;
	fixture->portals[0].behavior = behavior;
	log_in_as(fixture, 0, NULL);
	fixture_run(fixture, is_open);
	fixture_run(fixture, record_has_group);
}

static void crash_and_expect_timeout(struct fixture *fixture)
{
	uint64_t begun_us;

	fixture->config->session.reinstate_timeout_ms = RECOVERY_TIMEOUT_MS;
	begun_us = now_us(fixture);
	kill_and_restart(fixture);
	fixture_run(fixture, is_open);
	assert_timeout_expired(fixture, begun_us);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
}

static void crash_and_expect_drain(struct fixture *fixture)
{
	fixture->config->session.reinstate_timeout_ms = 60000;
	kill_and_restart(fixture);
	fixture_run(fixture, is_open);
	assert_true(fixture->barriers + drain_reads_at_portals(fixture) > 0);
}

static void redirect_to_other_group_confirms_no_write_drain(void **state)
{
	struct fixture *fixture = *state;

	log_in_at_first(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture->portals[0].behavior = FIXTURE_MOVED;
	crash_and_expect_timeout(fixture);
}

static void login_at_formerly_redirecting_portal_confirms_no_write_drain(void **state)
{
	struct fixture *fixture = *state;

	log_in_at_first(fixture, FIXTURE_MOVED);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	crash_and_expect_timeout(fixture);
}

static void redirect_to_the_recorded_group_confirms_the_write_drain(void **state)
{
	struct fixture *fixture = *state;

	log_in_at_first(fixture, FIXTURE_MOVED);
	crash_and_expect_drain(fixture);
}

/* The dead portal had redirected the session to a portal group other than its own. */
static void other_portals_confirm_write_drain_only_for_their_group(void **state)
{
	struct fixture *fixture = *state;
	uint64_t begun_us;

	fixture_log_in(fixture, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture->config->session.reinstate_timeout_ms = RECOVERY_TIMEOUT_MS;
	begun_us = now_us(fixture);
	fixture->killed = true;
	fixture_restart_changed(fixture, "UPDATE open_nexuses SET portal_group = 9 WHERE slot = 0");
	fixture_run(fixture, is_open);
	assert_timeout_expired(fixture, begun_us);
}

static void record_without_group_uses_group_of_its_portal(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture->killed = true;
	fixture_restart_changed(fixture, "UPDATE open_nexuses SET portal_group = 65536");
	fixture_run(fixture, is_open);
	assert_true(drain_reads_at_portals(fixture) > 0);
}

static void disconnect_and_redirect(struct fixture *fixture)
{
	fixture->portals[0].behavior = FIXTURE_MOVED;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
}

static void record_with_several_groups_waits_for_timeout(void **state)
{
	struct fixture *fixture = *state;

	log_in_at_first(fixture, FIXTURE_PORTAL_ACCEPTS);
	disconnect_and_redirect(fixture);
	fixture_run(fixture, record_has_several_groups);
	crash_and_expect_timeout(fixture);
}

static void old_group_stays_recorded_until_write_drain_times_out(void **state)
{
	struct fixture *fixture = *state;

	log_in_at_first(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture->config->session.reinstate_timeout_ms = 500;
	disconnect_and_redirect(fixture);
	fixture_run(fixture, record_has_other_group);
	assert_int_equal(drain_timeouts(fixture, "session"), 1);
	crash_and_expect_drain(fixture);
}

static bool one_session_is_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1;
}

/*
 * The previous daemon's writes went to the first portal group. The session moves to the other group
 * while the LUN is still not presented.
 */
static void redirect_while_lun_is_hidden(struct fixture *fixture, uint32_t timeout_ms)
{
	fixture->no_unacked_writes = true;
	log_in_at_first(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture->config->session.reinstate_timeout_ms = timeout_ms;
	fixture->luns[0].present = false;
	kill_and_restart(fixture);
	fixture_run(fixture, one_session_is_up);
	fixture_run(fixture, NULL);
	disconnect_and_redirect(fixture);
}

static void old_group_stays_recorded_for_hidden_lun(void **state)
{
	redirect_while_lun_is_hidden(*state, 600000);
	fixture_run(*state, record_has_several_groups);
}

static void old_group_of_hidden_lun_is_dropped_after_timeout(void **state)
{
	redirect_while_lun_is_hidden(*state, RECOVERY_TIMEOUT_MS);
	fixture_run(*state, record_has_other_group);
}

/* A portal that is added without a tag is assumed to be in group 1. */
static void assumed_portal_group_tag_causes_no_timeout(void **state)
{
	struct fixture *fixture = *state;

	fixture->portals[0].tag = OTHER_GROUP;
	log_in_at_first(fixture, FIXTURE_PORTAL_ACCEPTS);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	fixture_run(fixture, first_portal_refused);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	crash_and_expect_drain(fixture);
}

/* ---- records of open nexuses ---- */

static size_t count_nexus_records(struct fixture *fixture)
{
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	size_t count;

	assert_int_equal(store_load(fixture->store, &image, &fault), 0);
	count = image.open_nexus_count;
	store_image_free(&image);
	return count;
}

static bool has_no_nexus_records(struct fixture *fixture)
{
	return count_nexus_records(fixture) == 0;
}

static void log_out(struct fixture *fixture)
{
	const struct manager_session_selector which = { .all = true };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_logout(fixture->manager, &which, true, &reply, NULL), 0);
	fixture_wait(fixture, &result);
}

static void log_in_again(struct fixture *fixture, struct fixture_command_result *result)
{
	struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
}

/* Such a record can result from a renamed initiator, a deleted login or a copied database. */
static void orphaned_nexus_record_delays_only_one_start(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &persistent);
	fixture->config->session.reinstate_timeout_ms = 300;
	fixture_restart_changed(fixture,
				"INSERT INTO open_nexuses VALUES ('iqn.2026-01.org.example:old', "
				"'" FIXTURE_TARGET "', 0, 65536)"); /* STORE_GROUP_UNKNOWN */
	fixture_run(fixture, is_open);
	fixture_run(fixture, NULL);
	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_restart(fixture);
	fixture_run(fixture, is_open);
}

static void outage_without_unacked_writes_needs_no_write_drain(void **state)
{
	struct fixture *fixture = *state;

	fixture->no_unacked_writes = true; /* same as if the writes were already drained */
	fixture_log_in(fixture, &persistent);
	for (uint32_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	fixture_restart(fixture);
	for (uint32_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->barriers + drain_reads_at_portals(fixture), 0);
}

/* The previous session is not drained yet when the new session uses the same I_T nexus. */
static void new_login_takes_over_pending_crash_recovery(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, &persistent);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	kill_and_restart(fixture);
	log_out(fixture);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	log_in_again(fixture, &result);
	fixture_wait(fixture, &result);
	fixture_run(fixture, has_four_up);
	assert_int_equal(count_nexus_records(fixture), FIXTURE_PORTALS);
}

static bool no_session_is_attached(struct fixture *fixture)
{
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		if (fixture->sessions[id].nexus != 0)
			return false;
	return true;
}

/*
 * The first logout drops connections with commands in flight. The second one removes the sessions
 * before a write drain is possible.
 */
static void log_out_twice(struct fixture *fixture)
{
	const struct manager_session_selector which = { .all = true };

	fixture->commands_hang = true;
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	assert_int_equal(manager_logout(fixture->manager, &which, true, NULL, NULL), 0);
	fixture_run(fixture, no_session_is_attached);
	log_out(fixture);
}

/*
 * The unacknowledged writes may still execute after the daemon exits, so the next daemon must know
 * about them.
 */
static void logout_with_unacked_writes_keeps_nexus_record(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 60000;
	fixture_log_in(fixture, NULL);
	log_out_twice(fixture);
	kill_and_restart(fixture);
	assert_int_equal(count_nexus_records(fixture), FIXTURE_PORTALS);
}

static void nexus_record_is_deleted_after_write_drain_timeout(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.reinstate_timeout_ms = 500;
	fixture_log_in(fixture, NULL);
	log_out_twice(fixture);
	fixture_run(fixture, has_no_nexus_records);
}

static void login_in_other_group_keeps_old_group_recorded(void **state)
{
	struct fixture *fixture = *state;

	log_in_at_first(fixture, FIXTURE_PORTAL_ACCEPTS);
	log_out_twice(fixture);
	fixture->commands_hang = false;
	fixture->portals[0].behavior = FIXTURE_MOVED;
	fixture->portals[1].behavior = FIXTURE_PORTAL_ACCEPTS;
	log_in_as(fixture, 0, NULL);
	fixture_run(fixture, record_has_several_groups);
}

static void cancelled_login_leaves_no_nexus_record(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture->no_unacked_writes = true;
	fixture_log_in(fixture, NULL);
	log_out(fixture);
	fixture_run(fixture, has_no_nexus_records);
	log_in_again(fixture, &result);
	log_out(fixture);
	fixture_run(fixture, NULL);
	assert_int_equal(count_nexus_records(fixture), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(map_opens_after_write_drain_of_every_session),
		ROW(lost_report_luns_does_not_skip_the_write_drain),
		ROW(clean_shutdown_needs_no_write_drain),
		ROW(shutdown_with_writes_in_flight_needs_a_write_drain),
		ROW(write_drain_of_dead_portal_uses_another_portal),
		ROW(session_without_lun_list_confirms_no_write_drain),
		ROW(map_opens_after_timeout_if_group_is_unreachable),
		ROW(login_that_is_not_restored_delays_only_one_start),
		ROW(a_path_that_cannot_be_probed_is_waited_for),
		ROW(stuck_lun_blocks_only_its_own_map),
		ROW(unopened_map_stays_new_after_losing_all_paths),
		ROW(write_drain_does_not_time_out_during_slow_probe),
		ROW(write_drain_does_not_time_out_during_slow_report_luns),
		ROW(late_lun_opens_only_after_timeout),
		ROW(lun_hidden_from_other_initiator_opens_after_timeout),
		ROW(lun_appearing_during_write_drain_opens_after_timeout),
		ROW(crash_recovery_respects_configured_quirks),
		ROW(new_lun_opens_without_waiting),
		ROW(clean_restart_keeps_waiting_for_late_lun),
		ROW(write_drain_of_replaced_lun_does_not_open_the_old_map),
		ROW(redirect_to_other_group_confirms_no_write_drain),
		ROW(login_at_formerly_redirecting_portal_confirms_no_write_drain),
		ROW(redirect_to_the_recorded_group_confirms_the_write_drain),
		ROW(other_portals_confirm_write_drain_only_for_their_group),
		ROW(record_without_group_uses_group_of_its_portal),
		ROW(record_with_several_groups_waits_for_timeout),
		ROW(old_group_stays_recorded_until_write_drain_times_out),
		ROW(old_group_stays_recorded_for_hidden_lun),
		ROW(old_group_of_hidden_lun_is_dropped_after_timeout),
		ROW(assumed_portal_group_tag_causes_no_timeout),
		ROW(orphaned_nexus_record_delays_only_one_start),
		ROW(outage_without_unacked_writes_needs_no_write_drain),
		ROW(new_login_takes_over_pending_crash_recovery),
		ROW(logout_with_unacked_writes_keeps_nexus_record),
		ROW(nexus_record_is_deleted_after_write_drain_timeout),
		ROW(login_in_other_group_keeps_old_group_recorded),
		ROW(cancelled_login_leaves_no_nexus_record),
	};

	return cmocka_run_group_tests_name("manager crash", tests, NULL, NULL);
}
