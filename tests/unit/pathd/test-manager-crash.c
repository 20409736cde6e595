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

#include "base/array.h"
#include "base/fault.h"
#include "manager-fixture-checks.h"
#include "store/store.h"

static const struct manager_login_options persistent = { .persistent = true };

static void kill_and_restart(struct rig *rig)
{
	rig->killed = true;
	rig_restart(rig);
	rig->killed = false;
}

static bool is_open(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, NULL);

	return map && map->path_count > 0;
}

static unsigned int drain_reads_at_portals(const struct rig *rig)
{
	unsigned int count = 0;

	for (size_t i = 0; i < RIG_PORTALS; i++)
		count += rig->portals[i].ordered;
	return count;
}

static void every_session_is_drained_before_map_opens(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_true(rig->barriers + drain_reads_at_portals(rig) >= RIG_PORTALS);
	rig_run(rig, has_four_up);
}

/* A session whose REPORT LUNS failed has not confirmed that the writes to its LUNs are drained. */
static void lost_report_luns_does_not_skip_the_drain(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	rig->lists_lost = RIG_PORTALS;
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_true(rig->barriers + drain_reads_at_portals(rig) >= RIG_PORTALS);
}

static void clean_shutdown_needs_no_drain(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->barriers + drain_reads_at_portals(rig), 0);
}

static void shutdown_with_writes_in_flight_needs_a_drain(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig->has_writes_in_flight = true;
	rig_restart(rig);
	rig_run(rig, is_open);
	assert_true(rig->barriers + drain_reads_at_portals(rig) >= RIG_PORTALS);
}

static void dead_portal_is_drained_through_another_portal(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	rig->portals[0].behavior = RIG_REFUSES;
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_true(drain_reads_at_portals(rig) > 0);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
}

static bool all_lists_are_lost(struct rig *rig)
{
	return count_events_of(rig, EVENT_LUN_SCAN_FAILED) == RIG_PORTALS;
}

static bool first_portal_refused(struct rig *rig)
{
	return rig->portals[0].refusals > 0;
}

/*
 * A session without a LUN list has no paths. That does not imply that the dead session had no LUNs.
 */
static void session_without_lun_list_confirms_no_drain(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .all = true };

	rig->config->session.reinstate_timeout_ms = 60000;
	rig->no_unacked_writes = true;
	rig_log_in(rig, &persistent);
	rig->lists_lost = UINT_MAX;
	kill_and_restart(rig);
	rig_run(rig, all_lists_are_lost);
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, first_portal_refused);
	rig_run(rig, NULL);
	rig->lists_lost = 0;
	assert_int_equal(manager_rescan(rig->manager, &which, NULL, NULL), 0);
	rig_run(rig, is_open);
	assert_true(drain_reads_at_portals(rig) > 0);
}

static void map_opens_after_timeout_if_group_is_unreachable(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig->config->session.reinstate_timeout_ms = 500;
	rig->portals[0].tag = 9;
	rig_log_in(rig, &persistent);
	rig->portals[0].behavior = RIG_REFUSES;
	begun_us = now_us(rig);
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_elapsed_ms(rig, begun_us, 500);
	assert_int_equal(drain_timeouts(rig, "map"), 0); /* reported for the session instead */
}

static bool all_drains_timed_out(struct rig *rig)
{
	return drain_timeouts(rig, "target") == RIG_PORTALS;
}

static bool knows_a_target(struct rig *rig)
{
	return status_of(rig).targets > 0;
}

static void login_that_is_not_restored_delays_only_one_start(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig->config->session.reinstate_timeout_ms = 500;
	rig_log_in(rig, NULL);
	rig->killed = true;
	reboot(rig);
	rig->killed = false;
	rig_run(rig, all_drains_timed_out);
	rig_restart(rig);
	rig_run(rig, knows_a_target);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->barriers + drain_reads_at_portals(rig), 0);
}

static uint64_t until_us;

static bool deadline_passed(struct rig *rig)
{
	return now_us(rig) >= until_us;
}

/* The probe may be failing because of the very write that has not finished. */
static void a_path_that_cannot_be_probed_is_waited_for(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	kill_and_restart(rig);
	rig->sessions[1].deaf = true;
	until_us = now_us(rig) + 1000000;
	rig_run(rig, deadline_passed);
	assert_true(!is_open(rig) || drain_reads_at_portals(rig) > 0);
	rig->sessions[1].deaf = false;
	rig_run(rig, is_open);
}

static bool second_map_is_open(struct rig *rig)
{
	for (size_t i = 0; i < ARRAY_SIZE(rig->maps); i++)
		if (rig->maps[i].present && rig->maps[i].blocks == rig->units[1].blocks &&
		    rig->maps[i].path_count > 0)
			return true;
	return false;
}

static void stuck_lun_blocks_only_its_own_map(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, &persistent);
	rig->units[0].stuck = true;
	kill_and_restart(rig);
	rig_run(rig, second_map_is_open);
}

static bool map_is_ok(struct rig *rig)
{
	return status_of(rig).maps_ok == 1;
}

static bool has_no_path(struct rig *rig)
{
	return status_of(rig).maps_no_path == 1;
}

static void unopened_map_stays_new_after_losing_all_paths(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig->units[0].stuck = true;
	kill_and_restart(rig);
	rig_run(rig, map_is_ok);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		if (rig->sessions[id].nexus != 0)
			rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, has_no_path);
	assert_false(is_open(rig));
	assert_string_equal(rig_map_field(rig, "state"), "new");
}

static bool other_portal_got_drain_read(struct rig *rig)
{
	return drain_reads_at_portals(rig) > 0;
}

static bool first_session_is_up(struct rig *rig)
{
	return rig->sessions[1].nexus != 0;
}

/*
 * An old write keeps the LUN busy. The LUN responds neither through another portal nor on the
 * session itself.
 */
static void wait_for_busy_lun(struct rig *rig, struct rig_lun *unit)
{
	rig->config->session.reinstate_timeout_ms = 500;
	rig_log_in(rig, &persistent);
	rig->portals[0].behavior = RIG_REFUSES;
	unit->stuck = true;
	kill_and_restart(rig);
	rig_run(rig, other_portal_got_drain_read);
	unit->silent = true;
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, first_session_is_up);
	until_us = now_us(rig) + 1500000;
	rig_run(rig, deadline_passed);
	assert_int_equal(drain_timeouts(rig, "session"), 0);
}

static void drain_does_not_time_out_during_slow_probe(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	wait_for_busy_lun(rig, &rig->units[1]);
}

/* REPORT LUNS is sent to LUN 0. */
static void drain_does_not_time_out_during_slow_report_luns(void **state)
{
	struct rig *rig = *state;

	wait_for_busy_lun(rig, &rig->units[0]);
}

/* ---- LUNs that are not presented after the crash ---- */

#define RECOVERY_TIMEOUT_MS 2000

static bool all_sessions_are_up(struct rig *rig)
{
	return status_of(rig).sessions_up == RIG_PORTALS;
}

static bool has_a_map(struct rig *rig)
{
	return status_of(rig).maps == 1;
}

/* Returns the time of the crash. */
static uint64_t crash_with_a_stuck_write(struct rig *rig)
{
	const uint64_t begun_us = now_us(rig);

	rig->config->session.reinstate_timeout_ms = RECOVERY_TIMEOUT_MS;
	rig->units[0].stuck = true;
	kill_and_restart(rig);
	return begun_us;
}

static void assert_timeout_expired(struct rig *rig, uint64_t begun_us)
{
	assert_elapsed_ms(rig, begun_us, RECOVERY_TIMEOUT_MS);
}

static void assert_opens_after_timeout(struct rig *rig, uint64_t begun_us)
{
	rig_run(rig, has_a_map);
	rig_run(rig, is_open);
	assert_timeout_expired(rig, begun_us);
	assert_int_equal(drain_timeouts(rig, "map"), 1);
}

/* Present the LUN only after all sessions have listed their LUNs. Returns the time of the crash. */
static uint64_t crash_and_present_lun_late(struct rig *rig, struct rig_lun *unit)
{
	const struct manager_session_selector all = { .all = true };
	uint64_t begun_us;

	unit->present = false;
	begun_us = crash_with_a_stuck_write(rig);
	rig_run(rig, all_sessions_are_up);
	rig_run(rig, NULL);
	unit->present = true;
	assert_int_equal(manager_rescan(rig->manager, &all, NULL, NULL), 0);
	return begun_us;
}

/* This can happen during a controller takeover. */
static void late_lun_opens_only_after_timeout(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	assert_opens_after_timeout(rig, crash_and_present_lun_late(rig, &rig->units[0]));
}

/* The write drains are still running, because the other LUN is stuck. */
static void lun_appearing_during_drain_opens_after_timeout(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, &persistent);
	crash_and_present_lun_late(rig, &rig->units[1]);
	begun_us = now_us(
		rig); /* the wait starts when the LUN is found to be missing from the drain */
	rig_run(rig, second_map_is_open);
	assert_timeout_expired(rig, begun_us);
}

static void new_lun_opens_without_waiting(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig->units[1] = (struct rig_lun){ .naa = 2, .blocks = 4096 };
	crash_and_present_lun_late(rig, &rig->units[1]);
	rig_run(rig, second_map_is_open);
	assert_int_equal(drain_timeouts(rig, "map"), 0);
}

static void clean_restart_keeps_waiting_for_late_lun(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig_log_in(rig, &persistent);
	begun_us = crash_and_present_lun_late(rig, &rig->units[0]);
	rig_run(rig, has_a_map);
	rig_restart(rig);
	rig_run(rig, all_sessions_are_up);
	rig_run(rig, NULL);
	if (is_open(rig))
		assert_timeout_expired(rig, begun_us);
}

static void drain_of_replaced_lun_does_not_open_the_old_map(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig->units[0].blocks = rig->units[1].blocks =
		2048; /* second_map_is_open() looks for that size */
	rig_log_in(rig, &persistent);
	rig->units[RIG_LUNS - 1] = (struct rig_lun){ .naa = 7, .blocks = 4096 };
	rig->other_unit = 1U << 1;
	rig->config->session.reinstate_timeout_ms = RECOVERY_TIMEOUT_MS;
	begun_us = now_us(rig);
	kill_and_restart(rig);
	rig_run(rig, second_map_is_open);
	assert_timeout_expired(rig, begun_us);
	assert_int_equal(drain_timeouts(rig, "map"), 1);
}

static void log_in_as(struct rig *rig, unsigned int portal, const char *initiator)
{
	const struct manager_login_options options = { .persistent = true, .initiator = initiator };
	char name[32];
	const char *const portals[] = { rig_portal_name(rig, portal, name) };
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_target_add(rig->manager, RIG_TARGET, portals, 1, NULL, &reply,
					    NULL),
			 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, portals, 1, &options, &reply,
				       NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

static bool other_portal_got_drain_login(struct rig *rig)
{
	return rig->portals[1].logins >= 3;
}

static void lun_hidden_from_other_initiator_opens_after_timeout(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig->shown_to = "iqn.2026-01.org.example:a";
	log_in_as(rig, 0, rig->shown_to);
	log_in_as(rig, 1, "iqn.2026-01.org.example:b");
	rig_run(rig, is_open);
	rig->portals[0].behavior = RIG_REFUSES;
	begun_us = crash_with_a_stuck_write(rig);
	rig_run(rig, other_portal_got_drain_login);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	assert_opens_after_timeout(rig, begun_us);
}

/* ---- portal groups ---- */

#define OTHER_GROUP 9

static uint32_t first_record_group(struct rig *rig)
{
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	uint32_t group;

	assert_int_equal(store_load(rig->store, &image, &fault), 0);
	assert_true(image.open_nexus_count > 0);
	group = image.open_nexuses[0].portal_group;
	store_image_free(&image);
	return group;
}

static bool record_has_group(struct rig *rig)
{
	return first_record_group(rig) != STORE_GROUP_UNKNOWN;
}

static bool record_has_other_group(struct rig *rig)
{
	return first_record_group(rig) == OTHER_GROUP;
}

static bool record_has_several_groups(struct rig *rig)
{
	return first_record_group(rig) == STORE_GROUP_SEVERAL;
}

/* Log in to the first portal. The next portal, to which it may redirect, is in another group. */
static void log_in_at_first(struct rig *rig, enum rig_portal_behavior behavior)
{
	rig->config->session.reinstate_timeout_ms = 60000;
	rig->portals[1].tag = OTHER_GROUP;
	rig->portals[0].behavior = behavior;
	log_in_as(rig, 0, NULL);
	rig_run(rig, is_open);
	rig_run(rig, record_has_group);
}

static void crash_and_expect_timeout(struct rig *rig)
{
	uint64_t begun_us;

	rig->config->session.reinstate_timeout_ms = RECOVERY_TIMEOUT_MS;
	begun_us = now_us(rig);
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_timeout_expired(rig, begun_us);
	assert_int_equal(drain_timeouts(rig, "session"), 1);
}

static void crash_and_expect_drain(struct rig *rig)
{
	rig->config->session.reinstate_timeout_ms = 60000;
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_true(rig->barriers + drain_reads_at_portals(rig) > 0);
}

static void redirect_to_other_group_confirms_no_drain(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_PORTAL_ACCEPTS);
	rig->portals[0].behavior = RIG_MOVED;
	crash_and_expect_timeout(rig);
}

static void login_at_formerly_redirecting_portal_confirms_no_drain(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_MOVED);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	crash_and_expect_timeout(rig);
}

static void redirect_to_the_recorded_group_confirms_the_drain(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_MOVED);
	crash_and_expect_drain(rig);
}

/* The dead portal had redirected the session to a portal group other than its own. */
static void other_portals_confirm_drain_only_for_their_group(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig_log_in(rig, &persistent);
	rig->portals[0].behavior = RIG_REFUSES;
	rig->config->session.reinstate_timeout_ms = RECOVERY_TIMEOUT_MS;
	begun_us = now_us(rig);
	rig->killed = true;
	rig_restart_changed(rig, "UPDATE open_nexuses SET portal_group = 9 WHERE slot = 0");
	rig_run(rig, is_open);
	assert_timeout_expired(rig, begun_us);
}

static void record_without_group_uses_group_of_its_portal(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	rig->portals[0].behavior = RIG_REFUSES;
	rig->killed = true;
	rig_restart_changed(rig, "ALTER TABLE open_nexuses DROP COLUMN portal_group");
	rig_run(rig, is_open);
	assert_true(drain_reads_at_portals(rig) > 0);
}

static void disconnect_and_redirect(struct rig *rig)
{
	rig->portals[0].behavior = RIG_MOVED;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
}

static void record_with_several_groups_waits_for_timeout(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_PORTAL_ACCEPTS);
	disconnect_and_redirect(rig);
	rig_run(rig, record_has_several_groups);
	crash_and_expect_timeout(rig);
}

static void old_group_stays_recorded_until_drain_times_out(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_PORTAL_ACCEPTS);
	rig->config->session.reinstate_timeout_ms = 500;
	disconnect_and_redirect(rig);
	rig_run(rig, record_has_other_group);
	assert_int_equal(drain_timeouts(rig, "session"), 1);
	crash_and_expect_drain(rig);
}

static bool one_session_is_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 1;
}

/*
 * The previous daemon's writes went to the first portal group. The session moves to the other group
 * while the LUN is still not presented.
 */
static void redirect_while_lun_is_hidden(struct rig *rig, uint32_t timeout_ms)
{
	rig->no_unacked_writes = true;
	log_in_at_first(rig, RIG_PORTAL_ACCEPTS);
	rig->config->session.reinstate_timeout_ms = timeout_ms;
	rig->units[0].present = false;
	kill_and_restart(rig);
	rig_run(rig, one_session_is_up);
	rig_run(rig, NULL);
	disconnect_and_redirect(rig);
}

static void old_group_stays_recorded_for_hidden_lun(void **state)
{
	redirect_while_lun_is_hidden(*state, 600000);
	rig_run(*state, record_has_several_groups);
}

static void old_group_of_hidden_lun_is_dropped_after_timeout(void **state)
{
	redirect_while_lun_is_hidden(*state, RECOVERY_TIMEOUT_MS);
	rig_run(*state, record_has_other_group);
}

/* A portal that is added without a tag is assumed to be in group 1. */
static void assumed_portal_group_tag_causes_no_timeout(void **state)
{
	struct rig *rig = *state;

	rig->portals[0].tag = OTHER_GROUP;
	log_in_at_first(rig, RIG_PORTAL_ACCEPTS);
	rig->portals[0].behavior = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, first_portal_refused);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	crash_and_expect_drain(rig);
}

/* ---- records of open nexuses ---- */

static size_t count_nexus_records(struct rig *rig)
{
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	size_t count;

	assert_int_equal(store_load(rig->store, &image, &fault), 0);
	count = image.open_nexus_count;
	store_image_free(&image);
	return count;
}

static bool has_no_nexus_records(struct rig *rig)
{
	return count_nexus_records(rig) == 0;
}

static void log_out(struct rig *rig)
{
	const struct manager_session_selector which = { .all = true };
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_logout(rig->manager, &which, true, &reply, NULL), 0);
	rig_wait(rig, &answer);
}

static void log_in_again(struct rig *rig, struct rig_command_result *answer)
{
	struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
}

/* Such a record can result from a renamed initiator, a deleted login or a copied database. */
static void orphaned_nexus_record_delays_only_one_start(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig->config->session.reinstate_timeout_ms = 300;
	rig_restart_changed(rig,
			    "INSERT INTO open_nexuses (initiator_name, target_name, slot) VALUES "
			    "('iqn.2026-01.org.example:old', '" RIG_TARGET "', 0)");
	rig_run(rig, is_open);
	rig_run(rig, NULL);
	rig->config->session.reinstate_timeout_ms = 60000;
	rig_restart(rig);
	rig_run(rig, is_open);
}

static void outage_without_unacked_writes_needs_no_drain(void **state)
{
	struct rig *rig = *state;

	rig->no_unacked_writes = true; /* same as if the writes were already drained */
	rig_log_in(rig, &persistent);
	for (uint32_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_restart(rig);
	for (uint32_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
	assert_int_equal(rig->barriers + drain_reads_at_portals(rig), 0);
}

/* The previous session is not drained yet when the new session uses the same I_T nexus. */
static void new_login_takes_over_pending_crash_recovery(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	kill_and_restart(rig);
	log_out(rig);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_ACCEPTS;
	log_in_again(rig, &answer);
	rig_wait(rig, &answer);
	rig_run(rig, has_four_up);
	assert_int_equal(count_nexus_records(rig), RIG_PORTALS);
}

static bool no_session_is_attached(struct rig *rig)
{
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		if (rig->sessions[id].nexus != 0)
			return false;
	return true;
}

/*
 * The first logout drops connections with commands in flight. The second one removes the sessions
 * before a write drain is possible.
 */
static void log_out_twice(struct rig *rig)
{
	const struct manager_session_selector which = { .all = true };

	rig->commands_hang = true;
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	assert_int_equal(manager_logout(rig->manager, &which, true, NULL, NULL), 0);
	rig_run(rig, no_session_is_attached);
	log_out(rig);
}

/*
 * The unacknowledged writes may still execute after the daemon exits, so the next daemon must know
 * about them.
 */
static void logout_with_unacked_writes_keeps_nexus_record(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	log_out_twice(rig);
	kill_and_restart(rig);
	assert_int_equal(count_nexus_records(rig), RIG_PORTALS);
}

static void nexus_record_is_deleted_after_drain_timeout(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 500;
	rig_log_in(rig, NULL);
	log_out_twice(rig);
	rig_run(rig, has_no_nexus_records);
}

static void login_in_other_group_keeps_old_group_recorded(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_PORTAL_ACCEPTS);
	log_out_twice(rig);
	rig->commands_hang = false;
	rig->portals[0].behavior = RIG_MOVED;
	rig->portals[1].behavior = RIG_PORTAL_ACCEPTS;
	log_in_as(rig, 0, NULL);
	rig_run(rig, record_has_several_groups);
}

static void cancelled_login_leaves_no_nexus_record(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig->no_unacked_writes = true;
	rig_log_in(rig, NULL);
	log_out(rig);
	rig_run(rig, has_no_nexus_records);
	log_in_again(rig, &answer);
	log_out(rig);
	rig_run(rig, NULL);
	assert_int_equal(count_nexus_records(rig), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(every_session_is_drained_before_map_opens),
		ROW(lost_report_luns_does_not_skip_the_drain),
		ROW(clean_shutdown_needs_no_drain),
		ROW(shutdown_with_writes_in_flight_needs_a_drain),
		ROW(dead_portal_is_drained_through_another_portal),
		ROW(session_without_lun_list_confirms_no_drain),
		ROW(map_opens_after_timeout_if_group_is_unreachable),
		ROW(login_that_is_not_restored_delays_only_one_start),
		ROW(a_path_that_cannot_be_probed_is_waited_for),
		ROW(stuck_lun_blocks_only_its_own_map),
		ROW(unopened_map_stays_new_after_losing_all_paths),
		ROW(drain_does_not_time_out_during_slow_probe),
		ROW(drain_does_not_time_out_during_slow_report_luns),
		ROW(late_lun_opens_only_after_timeout),
		ROW(lun_hidden_from_other_initiator_opens_after_timeout),
		ROW(lun_appearing_during_drain_opens_after_timeout),
		ROW(new_lun_opens_without_waiting),
		ROW(clean_restart_keeps_waiting_for_late_lun),
		ROW(drain_of_replaced_lun_does_not_open_the_old_map),
		ROW(redirect_to_other_group_confirms_no_drain),
		ROW(login_at_formerly_redirecting_portal_confirms_no_drain),
		ROW(redirect_to_the_recorded_group_confirms_the_drain),
		ROW(other_portals_confirm_drain_only_for_their_group),
		ROW(record_without_group_uses_group_of_its_portal),
		ROW(record_with_several_groups_waits_for_timeout),
		ROW(old_group_stays_recorded_until_drain_times_out),
		ROW(old_group_stays_recorded_for_hidden_lun),
		ROW(old_group_of_hidden_lun_is_dropped_after_timeout),
		ROW(assumed_portal_group_tag_causes_no_timeout),
		ROW(orphaned_nexus_record_delays_only_one_start),
		ROW(outage_without_unacked_writes_needs_no_drain),
		ROW(new_login_takes_over_pending_crash_recovery),
		ROW(logout_with_unacked_writes_keeps_nexus_record),
		ROW(nexus_record_is_deleted_after_drain_timeout),
		ROW(login_in_other_group_keeps_old_group_recorded),
		ROW(cancelled_login_leaves_no_nexus_record),
	};

	return cmocka_run_group_tests_name("manager crash", tests, NULL, NULL);
}
