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
#include "manager-rig-checks.h"
#include "pathd/state/store.h"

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

static unsigned int asked_elsewhere(const struct rig *rig)
{
	unsigned int count = 0;

	for (size_t i = 0; i < RIG_PORTALS; i++)
		count += rig->portals[i].ordered;
	return count;
}

static void each_session_is_asked_first(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_true(rig->barriers + asked_elsewhere(rig) >= RIG_PORTALS);
	rig_run(rig, has_four_up);
}

/* A session whose REPORT LUNS failed has not confirmed that the writes to its LUNs are drained. */
static void a_list_that_is_lost_proves_nothing(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	rig->lists_lost = RIG_PORTALS;
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_true(rig->barriers + asked_elsewhere(rig) >= RIG_PORTALS);
}

static void an_orderly_end_leaves_nothing_to_ask(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->barriers + asked_elsewhere(rig), 0);
}

static void unless_writes_are_on_their_way(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig->writes_are_out = true;
	rig_restart(rig);
	rig_run(rig, is_open);
	assert_true(rig->barriers + asked_elsewhere(rig) >= RIG_PORTALS);
}

static void another_portal_tells_for_a_dead_one(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	rig->portals[0].manner = RIG_REFUSES;
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_true(asked_elsewhere(rig) > 0);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
}

static bool all_lists_are_lost(struct rig *rig)
{
	return count_events_of(rig, EVENT_LUN_SCAN_FAILED) == RIG_PORTALS;
}

static bool the_first_was_refused(struct rig *rig)
{
	return rig->portals[0].refusals > 0;
}

/*
 * A session without a LUN list has no paths. That does not imply that the dead session had no LUNs.
 */
static void who_has_no_list_tells_for_nobody(void **state)
{
	struct rig *rig = *state;
	const struct manager_which which = { .all = true };

	rig->config->session.reinstate_timeout_ms = 60000;
	rig->nothing_lost = true;
	rig_log_in(rig, &persistent);
	rig->lists_lost = UINT_MAX;
	kill_and_restart(rig);
	rig_run(rig, all_lists_are_lost);
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, the_first_was_refused);
	rig_run(rig, NULL);
	rig->lists_lost = 0;
	assert_int_equal(manager_rescan(rig->manager, &which, NULL, NULL), 0);
	rig_run(rig, is_open);
	assert_true(asked_elsewhere(rig) > 0);
}

static void time_tells_where_nobody_else_can(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig->config->session.reinstate_timeout_ms = 500;
	rig->portals[0].tag = 9;
	rig_log_in(rig, &persistent);
	rig->portals[0].manner = RIG_REFUSES;
	begun_us = now_us(rig);
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_elapsed_ms(rig, begun_us, 500);
	assert_int_equal(drain_timeouts(rig, "map"), 0); /* reported for the session instead */
}

static bool all_are_given_up(struct rig *rig)
{
	return drain_timeouts(rig, "target") == RIG_PORTALS;
}

static bool knows_a_target(struct rig *rig)
{
	return status_of(rig).targets > 0;
}

static void a_login_that_nobody_repeats_is_waited_for_once(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig->config->session.reinstate_timeout_ms = 500;
	rig_log_in(rig, NULL);
	rig->killed = true;
	reboot(rig);
	rig->killed = false;
	rig_run(rig, all_are_given_up);
	rig_restart(rig);
	rig_run(rig, knows_a_target);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->barriers + asked_elsewhere(rig), 0);
}

static uint64_t until_us;

static bool time_is_over(struct rig *rig)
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
	rig_run(rig, time_is_over);
	assert_true(!is_open(rig) || asked_elsewhere(rig) > 0);
	rig->sessions[1].deaf = false;
	rig_run(rig, is_open);
}

static bool the_second_is_open(struct rig *rig)
{
	for (size_t i = 0; i < ARRAY_SIZE(rig->maps); i++)
		if (rig->maps[i].present && rig->maps[i].blocks == rig->units[1].blocks &&
		    rig->maps[i].path_count > 0)
			return true;
	return false;
}

static void a_stuck_unit_holds_up_its_own_map_only(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, &persistent);
	rig->units[0].stuck = true;
	kill_and_restart(rig);
	rig_run(rig, the_second_is_open);
}

static bool is_in_order(struct rig *rig)
{
	return status_of(rig).maps_ok == 1;
}

static bool has_no_path(struct rig *rig)
{
	return status_of(rig).maps_no_path == 1;
}

static void a_map_that_is_not_open_yet_fails_nobody(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig->units[0].stuck = true;
	kill_and_restart(rig);
	rig_run(rig, is_in_order);
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		if (rig->sessions[id].nexus != 0)
			rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, has_no_path);
	assert_false(is_open(rig));
	assert_string_equal(rig_map_told(rig, "state"), "new");
}

static bool another_portal_is_asked(struct rig *rig)
{
	return asked_elsewhere(rig) > 0;
}

static bool the_first_is_in(struct rig *rig)
{
	return rig->sessions[1].nexus != 0;
}

/*
 * An old write keeps the LUN busy. The LUN responds neither through another portal nor on the
 * session itself.
 */
static void wait_for_busy_unit(struct rig *rig, struct rig_unit *unit)
{
	rig->config->session.reinstate_timeout_ms = 500;
	rig_log_in(rig, &persistent);
	rig->portals[0].manner = RIG_REFUSES;
	unit->stuck = true;
	kill_and_restart(rig);
	rig_run(rig, another_portal_is_asked);
	unit->silent = true;
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, the_first_is_in);
	until_us = now_us(rig) + 1500000;
	rig_run(rig, time_is_over);
	assert_int_equal(drain_timeouts(rig, "session"), 0);
}

static void who_was_asked_elsewhere_has_time_to_be_probed(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	wait_for_busy_unit(rig, &rig->units[1]);
}

/* REPORT LUNS is sent to LUN 0. */
static void who_was_asked_elsewhere_has_time_to_be_listed(void **state)
{
	struct rig *rig = *state;

	wait_for_busy_unit(rig, &rig->units[0]);
}

/* ---- LUNs that are not presented after the crash ---- */

#define UNASKED_MS 2000

static bool all_are_in(struct rig *rig)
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

	rig->config->session.reinstate_timeout_ms = UNASKED_MS;
	rig->units[0].stuck = true;
	kill_and_restart(rig);
	return begun_us;
}

static void assert_time_is_over(struct rig *rig, uint64_t begun_us)
{
	assert_elapsed_ms(rig, begun_us, UNASKED_MS);
}

static void assert_only_time_opens(struct rig *rig, uint64_t begun_us)
{
	rig_run(rig, has_a_map);
	rig_run(rig, is_open);
	assert_time_is_over(rig, begun_us);
	assert_int_equal(drain_timeouts(rig, "map"), 1);
}

/* Present the LUN only after all sessions have listed their LUNs. Returns the time of the crash. */
static uint64_t crash_and_show_late(struct rig *rig, struct rig_unit *unit)
{
	const struct manager_which all = { .all = true };
	uint64_t begun_us;

	unit->present = false;
	begun_us = crash_with_a_stuck_write(rig);
	rig_run(rig, all_are_in);
	rig_run(rig, NULL);
	unit->present = true;
	assert_int_equal(manager_rescan(rig->manager, &all, NULL, NULL), 0);
	return begun_us;
}

/* This can happen during a controller takeover. */
static void a_unit_that_comes_late_is_waited_for(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	assert_only_time_opens(rig, crash_and_show_late(rig, &rig->units[0]));
}

/* The write drains are still running, because the other LUN is stuck. */
static void so_is_one_that_comes_while_another_is_asked(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, &persistent);
	crash_and_show_late(rig, &rig->units[1]);
	begun_us = now_us(rig); /* the wait starts when the LUN is found to be missing from the drain */
	rig_run(rig, the_second_is_open);
	assert_time_is_over(rig, begun_us);
}

static void a_unit_that_is_new_is_not(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig->units[1] = (struct rig_unit){ .naa = 2, .blocks = 4096 };
	crash_and_show_late(rig, &rig->units[1]);
	rig_run(rig, the_second_is_open);
	assert_int_equal(drain_timeouts(rig, "map"), 0);
}

static void an_orderly_restart_does_not_end_that_wait(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig_log_in(rig, &persistent);
	begun_us = crash_and_show_late(rig, &rig->units[0]);
	rig_run(rig, has_a_map);
	rig_restart(rig);
	rig_run(rig, all_are_in);
	rig_run(rig, NULL);
	if (is_open(rig))
		assert_time_is_over(rig, begun_us);
}

static void another_unit_at_its_lun_does_not_tell_for_it(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig->units[0].blocks = rig->units[1].blocks = 2048; /* the_second_is_open() looks for that size */
	rig_log_in(rig, &persistent);
	rig->units[RIG_LUNS - 1] = (struct rig_unit){ .naa = 7, .blocks = 4096 };
	rig->other_unit = 1U << 1;
	rig->config->session.reinstate_timeout_ms = UNASKED_MS;
	begun_us = now_us(rig);
	kill_and_restart(rig);
	rig_run(rig, the_second_is_open);
	assert_time_is_over(rig, begun_us);
	assert_int_equal(drain_timeouts(rig, "map"), 1);
}

static void log_in_as(struct rig *rig, unsigned int portal, const char *initiator)
{
	const struct manager_login_options options = { .persistent = true, .initiator = initiator };
	char name[32];
	const char *const portals[] = { rig_portal_name(rig, portal, name) };
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_target_add(rig->manager, RIG_TARGET, portals, 1, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, portals, 1, &options, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

static bool was_told_elsewhere(struct rig *rig)
{
	return rig->portals[1].logins >= 3;
}

static void a_unit_that_the_other_initiator_lacks_is_waited_for(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig->shown_to = "iqn.2026-01.org.example:a";
	log_in_as(rig, 0, rig->shown_to);
	log_in_as(rig, 1, "iqn.2026-01.org.example:b");
	rig_run(rig, is_open);
	rig->portals[0].manner = RIG_REFUSES;
	begun_us = crash_with_a_stuck_write(rig);
	rig_run(rig, was_told_elsewhere);
	rig->portals[0].manner = RIG_ANSWERS;
	assert_only_time_opens(rig, begun_us);
}

/* ---- portal groups ---- */

#define OTHER_GROUP 9

static uint32_t first_row_group(struct rig *rig)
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

static bool row_has_a_group(struct rig *rig)
{
	return first_row_group(rig) != STORE_GROUP_UNKNOWN;
}

static bool row_has_other_group(struct rig *rig)
{
	return first_row_group(rig) == OTHER_GROUP;
}

static bool row_has_several_groups(struct rig *rig)
{
	return first_row_group(rig) == STORE_GROUP_SEVERAL;
}

/* Log in to the first portal. The next portal, to which it may redirect, is in another group. */
static void log_in_at_first(struct rig *rig, enum rig_manner manner)
{
	rig->config->session.reinstate_timeout_ms = 60000;
	rig->portals[1].tag = OTHER_GROUP;
	rig->portals[0].manner = manner;
	log_in_as(rig, 0, NULL);
	rig_run(rig, is_open);
	rig_run(rig, row_has_a_group);
}

static void crash_and_open_by_time(struct rig *rig)
{
	uint64_t begun_us;

	rig->config->session.reinstate_timeout_ms = UNASKED_MS;
	begun_us = now_us(rig);
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_time_is_over(rig, begun_us);
	assert_int_equal(drain_timeouts(rig, "session"), 1);
}

static void crash_and_open_by_proof(struct rig *rig)
{
	rig->config->session.reinstate_timeout_ms = 60000;
	kill_and_restart(rig);
	rig_run(rig, is_open);
	assert_true(rig->barriers + asked_elsewhere(rig) > 0);
}

static void a_redirect_to_another_group_tells_nothing(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_ANSWERS);
	rig->portals[0].manner = RIG_MOVED;
	crash_and_open_by_time(rig);
}

static void nor_does_the_portal_that_had_sent_us_away(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_MOVED);
	rig->portals[0].manner = RIG_ANSWERS;
	crash_and_open_by_time(rig);
}

static void the_group_that_it_sent_us_to_does(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_MOVED);
	crash_and_open_by_proof(rig);
}

/* The dead portal had redirected the session to a portal group other than its own. */
static void the_neighbours_of_a_dead_portal_tell_for_their_group_only(void **state)
{
	struct rig *rig = *state;
	uint64_t begun_us;

	rig_log_in(rig, &persistent);
	rig->portals[0].manner = RIG_REFUSES;
	rig->config->session.reinstate_timeout_ms = UNASKED_MS;
	begun_us = now_us(rig);
	rig->killed = true;
	rig_restart_changed(rig, "UPDATE open_nexuses SET portal_group = 9 WHERE slot = 0");
	rig_run(rig, is_open);
	assert_time_is_over(rig, begun_us);
}

static void a_row_without_a_group_has_that_of_its_portal(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	rig->portals[0].manner = RIG_REFUSES;
	rig->killed = true;
	rig_restart_changed(rig, "ALTER TABLE open_nexuses DROP COLUMN portal_group");
	rig_run(rig, is_open);
	assert_true(asked_elsewhere(rig) > 0);
}

static void lose_and_move(struct rig *rig)
{
	rig->portals[0].manner = RIG_MOVED;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
}

static void no_login_tells_for_two_groups(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_ANSWERS);
	lose_and_move(rig);
	rig_run(rig, row_has_several_groups);
	crash_and_open_by_time(rig);
}

static void the_old_group_counts_until_its_writes_are_given_up(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_ANSWERS);
	rig->config->session.reinstate_timeout_ms = 500;
	lose_and_move(rig);
	rig_run(rig, row_has_other_group);
	assert_int_equal(drain_timeouts(rig, "session"), 1);
	crash_and_open_by_proof(rig);
}

static bool one_is_in(struct rig *rig)
{
	return status_of(rig).sessions_up == 1;
}

/*
 * The previous daemon's writes went to the first portal group. The session moves to the other group
 * while the LUN is still not presented.
 */
static void move_while_a_unit_is_not_shown(struct rig *rig, uint32_t timeout_ms)
{
	rig->nothing_lost = true;
	log_in_at_first(rig, RIG_ANSWERS);
	rig->config->session.reinstate_timeout_ms = timeout_ms;
	rig->units[0].present = false;
	kill_and_restart(rig);
	rig_run(rig, one_is_in);
	rig_run(rig, NULL);
	lose_and_move(rig);
}

static void the_old_group_counts_for_a_unit_that_is_not_shown(void **state)
{
	move_while_a_unit_is_not_shown(*state, 600000);
	rig_run(*state, row_has_several_groups);
}

static void until_that_is_waited_for_no_more(void **state)
{
	move_while_a_unit_is_not_shown(*state, UNASKED_MS);
	rig_run(*state, row_has_other_group);
}

/* A portal that is added without a tag is assumed to be in group 1. */
static void a_tag_that_was_guessed_costs_no_wait(void **state)
{
	struct rig *rig = *state;

	rig->portals[0].tag = OTHER_GROUP;
	log_in_at_first(rig, RIG_ANSWERS);
	rig->portals[0].manner = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, the_first_was_refused);
	rig->portals[0].manner = RIG_ANSWERS;
	crash_and_open_by_proof(rig);
}

/* ---- records of open nexuses ---- */

static size_t count_rows(struct rig *rig)
{
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	size_t count;

	assert_int_equal(store_load(rig->store, &image, &fault), 0);
	count = image.open_nexus_count;
	store_image_free(&image);
	return count;
}

static bool has_no_rows(struct rig *rig)
{
	return count_rows(rig) == 0;
}

static void log_out(struct rig *rig)
{
	const struct manager_which which = { .all = true };
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_logout(rig->manager, &which, true, &reply, NULL), 0);
	rig_wait(rig, &answer);
}

static void log_in_again(struct rig *rig, struct rig_answer *answer)
{
	struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
}

/* Such a record can result from a renamed initiator, a deleted login or a copied database. */
static void what_nobody_has_is_waited_for_once(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &persistent);
	rig->config->session.reinstate_timeout_ms = 300;
	rig_restart_changed(rig, "INSERT INTO open_nexuses (initiator_name, target_name, slot) VALUES "
				 "('iqn.2026-01.org.example:old', '" RIG_TARGET "', 0)");
	rig_run(rig, is_open);
	rig_run(rig, NULL);
	rig->config->session.reinstate_timeout_ms = 60000;
	rig_restart(rig);
	rig_run(rig, is_open);
}

static void an_outage_that_lasts_leaves_nothing_to_ask(void **state)
{
	struct rig *rig = *state;

	rig->nothing_lost = true; /* same as if the writes were already drained */
	rig_log_in(rig, &persistent);
	for (uint32_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_restart(rig);
	for (uint32_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
	assert_int_equal(rig->barriers + asked_elsewhere(rig), 0);
}

/* The previous session is not drained yet when the new session uses the same I_T nexus. */
static void a_new_login_is_asked_as_the_old_one(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &persistent);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	kill_and_restart(rig);
	log_out(rig);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_ANSWERS;
	log_in_again(rig, &answer);
	rig_wait(rig, &answer);
	rig_run(rig, has_four_up);
	assert_int_equal(count_rows(rig), RIG_PORTALS);
}

static bool none_is_in(struct rig *rig)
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
	const struct manager_which which = { .all = true };

	rig->commands_hang = true;
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	assert_int_equal(manager_logout(rig->manager, &which, true, NULL, NULL), 0);
	rig_run(rig, none_is_in);
	log_out(rig);
}

/*
 * The unacknowledged writes may still execute after the daemon exits, so the next daemon must know
 * about them.
 */
static void a_logout_with_lost_writes_keeps_its_row(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	log_out_twice(rig);
	kill_and_restart(rig);
	assert_int_equal(count_rows(rig), RIG_PORTALS);
}

static void it_goes_when_they_are_waited_for_no_more(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 500;
	rig_log_in(rig, NULL);
	log_out_twice(rig);
	rig_run(rig, has_no_rows);
}

static void the_next_login_in_another_group_does_not_hide_them(void **state)
{
	struct rig *rig = *state;

	log_in_at_first(rig, RIG_ANSWERS);
	log_out_twice(rig);
	rig->commands_hang = false;
	rig->portals[0].manner = RIG_MOVED;
	rig->portals[1].manner = RIG_ANSWERS;
	log_in_as(rig, 0, NULL);
	rig_run(rig, row_has_several_groups);
}

static void a_login_that_was_taken_back_leaves_no_row(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig->nothing_lost = true;
	rig_log_in(rig, NULL);
	log_out(rig);
	rig_run(rig, has_no_rows);
	log_in_again(rig, &answer);
	log_out(rig);
	rig_run(rig, NULL);
	assert_int_equal(count_rows(rig), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(each_session_is_asked_first),
		ROW(a_list_that_is_lost_proves_nothing),
		ROW(an_orderly_end_leaves_nothing_to_ask),
		ROW(unless_writes_are_on_their_way),
		ROW(another_portal_tells_for_a_dead_one),
		ROW(who_has_no_list_tells_for_nobody),
		ROW(time_tells_where_nobody_else_can),
		ROW(a_login_that_nobody_repeats_is_waited_for_once),
		ROW(a_path_that_cannot_be_probed_is_waited_for),
		ROW(a_stuck_unit_holds_up_its_own_map_only),
		ROW(a_map_that_is_not_open_yet_fails_nobody),
		ROW(who_was_asked_elsewhere_has_time_to_be_probed),
		ROW(who_was_asked_elsewhere_has_time_to_be_listed),
		ROW(a_unit_that_comes_late_is_waited_for),
		ROW(a_unit_that_the_other_initiator_lacks_is_waited_for),
		ROW(so_is_one_that_comes_while_another_is_asked),
		ROW(a_unit_that_is_new_is_not),
		ROW(an_orderly_restart_does_not_end_that_wait),
		ROW(another_unit_at_its_lun_does_not_tell_for_it),
		ROW(a_redirect_to_another_group_tells_nothing),
		ROW(nor_does_the_portal_that_had_sent_us_away),
		ROW(the_group_that_it_sent_us_to_does),
		ROW(the_neighbours_of_a_dead_portal_tell_for_their_group_only),
		ROW(a_row_without_a_group_has_that_of_its_portal),
		ROW(no_login_tells_for_two_groups),
		ROW(the_old_group_counts_until_its_writes_are_given_up),
		ROW(the_old_group_counts_for_a_unit_that_is_not_shown),
		ROW(until_that_is_waited_for_no_more),
		ROW(a_tag_that_was_guessed_costs_no_wait),
		ROW(what_nobody_has_is_waited_for_once),
		ROW(an_outage_that_lasts_leaves_nothing_to_ask),
		ROW(a_new_login_is_asked_as_the_old_one),
		ROW(a_logout_with_lost_writes_keeps_its_row),
		ROW(it_goes_when_they_are_waited_for_no_more),
		ROW(the_next_login_in_another_group_does_not_hide_them),
		ROW(a_login_that_was_taken_back_leaves_no_row),
	};

	return cmocka_run_group_tests_name("manager crash", tests, NULL, NULL);
}
