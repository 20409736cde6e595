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

#include "base/array.h"
#include "manager-fixture-checks.h"
#include "manager-fixture-internal.h"
#include "util/timer.h"
#include "pathd/scsi-cdb.h"
#include "util/pool.h"
#include "store/store.h"

/* ---- connection losses ---- */

static bool session_one_is_drained(struct rig *rig)
{
	return rig->sessions[1].proven != 0;
}

static void lost_session_reconnects_with_new_nexus_number(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;
	uint8_t isid[6];

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	memcpy(isid, rig->sessions[1].isid, 6);
	/* No other portal may confirm the drain, even if this one is slow. */
	for (unsigned int i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig,
		map_has_three_paths); /* the path leaves the table before it is enabled again */
	rig_run(rig, has_four_up);
	assert_true(rig->sessions[1].nexus > nexus);
	rig_run(rig, session_one_is_drained);
	assert_int_equal(rig->sessions[1].proven, nexus);
	assert_int_equal(rig->barriers, 1); /* the login alone does not confirm the drain */
	assert_memory_equal(rig->sessions[1].isid, isid, 6);
	assert_int_equal(rig_map_path(rig_map(rig, NULL), 1)->nexus, rig->sessions[1].nexus);
}

static void count_degraded(void *owner, const struct manager_map_view *view)
{
	size_t *count = owner;

	assert_int_equal(view->state, MANAGER_MAP_DEGRADED);
	assert_int_equal(view->usable_count, 3);
	(*count)++;
}

static size_t degraded_maps(struct rig *rig, size_t max)
{
	size_t count = 0;

	manager_visit_unhealthy_maps(rig->manager, max, count_degraded, &count);
	return count;
}

static void map_with_a_failed_path_is_degraded(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig_run(rig, has_four_up);
	assert_int_equal(degraded_maps(rig, 8), 0);
	assert_int_equal(status_of(rig).paths_usable, 4);
	assert_string_equal(rig_map_field(rig, "stats/failovers"), "0");
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, map_has_three_paths);
	assert_int_equal(degraded_maps(rig, 8), 1);
	assert_int_equal(degraded_maps(rig, 0), 0);
	assert_int_equal(status_of(rig).paths_usable, 3);
	assert_int_equal(status_of(rig).maps_no_path, 0);
	assert_string_equal(rig_map_field(rig, "stats/failovers"), "1");
}

static bool the_map_queues(struct rig *rig)
{
	return strcmp(rig_map_field(rig, "state"), "queueing") == 0;
}

/* File systems survive a delay, but not an I/O error. */
static void map_queues_for_15_minutes_by_default(void **state)
{
	struct rig *rig = *state;
	const uint64_t begun_us = wall_clock_us();
	uint64_t held_until_us;

	rig_log_in(rig, NULL);
	assert_string_equal(rig_map_field(rig, "held_until_us"), "");
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	for (uint32_t i = 1; i <= 4; i++)
		rig_lose(rig, i, PLANE_DOWN_RESET);
	rig_run(rig, the_map_queues);
	assert_string_equal(rig_map_field(rig, "no_path"), "timeout");
	assert_string_equal(rig_map_field(rig, "no_path_timeout_ms"), "900000");
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, 15 * 60 * 1000);
	held_until_us = strtoull(rig_map_field(rig, "held_until_us"), NULL, 10);
	assert_in_range(held_until_us, begun_us + 900000000, wall_clock_us() + 900000000);
}

/* A cluster manager stops the users of its disks, and that must not hang. */
static void map_with_reservations_queues_for_20_seconds(void **state)
{
	struct rig *rig = *state;

	rig->config->reservation.use = true;
	rig_log_in(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, 20000);
}

static void configured_timeout_applies_with_reservations(void **state)
{
	struct rig *rig = *state;

	rig->config->reservation.use = true;
	rig->config->map.no_path_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, 60000);
}

static void set_no_path(struct rig *rig, const struct manager_map_options *options)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_map_set(rig->manager, rig_map(rig, NULL)->name, options, &reply,
					 NULL),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
}

static void no_path_setting_can_be_reset_to_auto(void **state)
{
	const enum plane_no_path queue = PLANE_NO_PATH_QUEUE;
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	set_no_path(rig, &(struct manager_map_options){ .no_path = &queue });
	assert_string_equal(rig_map_field(rig, "no_path"), "queue");
	set_no_path(rig, &(struct manager_map_options){ .no_path_auto = true });
	assert_string_equal(rig_map_field(rig, "no_path"), "timeout");
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, 15 * 60 * 1000);
}

static void dead_portal_is_drained_through_another_portal(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_drained);
	assert_int_equal(rig->sessions[1].proven, nexus);
	/* the login alone does not confirm the drain */
	assert_int_equal(rig->portals[1].ordered, 1);
	assert_int_equal(rig->sessions[1].nexus, 0);
	assert_memory_equal(rig->portals[1].last_isid, rig->sessions[1].isid, 6);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
}

static uint64_t until_us;

static bool deadline_passed(struct rig *rig)
{
	return now_us(rig) >= until_us;
}

static void no_drain_without_unacked_writes(void **state)
{
	struct rig *rig = *state;

	rig->no_unacked_writes = true;
	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 200000;
	rig_run(rig, deadline_passed);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
	rig_run(rig, NULL);
	assert_int_equal(rig->sessions[1].proven, 0);
	assert_int_equal(rig->portals[1].ordered + rig->barriers, 0);
}

static void set_all_portals(struct rig *rig, enum rig_portal_behavior behavior)
{
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = behavior;
}

static void drain_times_out_if_all_portals_are_down(void **state)
{
	struct rig *rig = *state;
	uint64_t lost_us;

	rig->config->session.reinstate_timeout_ms = 500;
	rig_log_in(rig, NULL);
	set_all_portals(rig, RIG_REFUSES);
	lost_us = now_us(rig);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_drained);
	assert_elapsed_ms(rig, lost_us, 500);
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
	rig_plane.execute(plane, command);
}

static void probe_finishing_at_timeout_still_drains(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 2000;
	rig_log_in(rig, NULL);
	set_all_portals(rig, RIG_REFUSES);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 1700000;
	rig_run(rig, deadline_passed);
	until_us += 400000;
	rig->ops.execute = execute_until;
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, session_one_is_drained);
	assert_int_equal(drain_timeouts(rig, "session"), 0);
	assert_int_equal(rig->barriers, 1);
}

/* Another login, to an unresponsive portal, occupies the only login slot. */
static void drain_does_not_time_out_waiting_for_login_slot(void **state)
{
	static const char other[] = "iqn.2026-01.org.example:other";
	struct rig *rig = *state;
	char name[32];
	const char *const portals[] = { rig_portal_name(rig, 3, name) };
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->config->session.reinstate_timeout_ms = 1000;
	rig->config->session.login_timeout_ms = 2500;
	rig->config->session.login_concurrency = 1;
	manager_reconfigure(rig->manager, rig->config);
	rig->portals[3].behavior = RIG_PORTAL_UNRESPONSIVE;
	assert_int_equal(manager_target_add(rig->manager, other, portals, 1, NULL, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, other, NULL, 0, NULL, &reply, NULL), 0);
	rig_run(rig, NULL);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_drained);
	assert_true(answer.done);
	assert_int_equal(drain_timeouts(rig, "session"), 0);
}

static void drain_waits_for_slow_login_response(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig_log_in(rig, NULL);
	set_all_portals(rig, RIG_PORTAL_UNRESPONSIVE);
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 1000000;
	rig_run(rig, deadline_passed);
	assert_int_equal(rig->sessions[1].proven, 0);
	set_all_portals(rig, RIG_PORTAL_ACCEPTS);
	rig_run(rig, session_one_is_drained);
}

/*
 * A controller reports "service unavailable" both during a takeover and when it is permanently
 * broken.
 */
static void target_error_extends_drain_up_to_the_hold_limit(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig->ops.holds_unacked_ms = 2000;
	rig_log_in(rig, NULL);
	set_all_portals(rig, RIG_FAILS);
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 1000000;
	rig_run(rig, deadline_passed);
	assert_int_equal(rig->sessions[1].proven, 0);
	rig_run(rig, session_one_is_drained);
	assert_true(drain_timeouts(rig, "session") > 0);
}

static void drain_of_stuck_lun_ends_at_the_hold_limit(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig->ops.holds_unacked_ms = 2000;
	rig_log_in(rig, NULL);
	rig->units[0].stuck = true;
	until_us = now_us(rig) + 1999000;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_drained);
	assert_true(deadline_passed(rig));
	assert_int_equal(drain_timeouts(rig, "session"), 1);
	assert_int_equal(status_of(rig).write_drain_timeouts, 1);
	rig_run(rig, has_four_up);
}

static bool drain_read_was_refused(struct rig *rig)
{
	return rig->barriers > 0 && !rig->sessions[1].barrier;
}

/* During the takeover, the LUN accepts I/O through the other controller. */
static void drain_waits_for_alua_transition(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig_log_in(rig, NULL);
	for (unsigned int i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	rig->alua_transitioning = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, drain_read_was_refused);
	until_us = now_us(rig) + 1000000;
	rig_run(rig, deadline_passed);
	assert_int_equal(rig->sessions[1].proven, 0);
	rig->alua_transitioning = false;
	rig_run(rig, session_one_is_drained);
}

/* An administrator disables a bad path, and its connection then fails with writes in flight. */
static void manually_failed_path_is_still_drained(void **state)
{
	struct rig *rig = *state;
	uint32_t path_id;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	path_id = rig_map_path(rig_map(rig, NULL), 1)->path_id;
	for (unsigned int i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	assert_int_equal(manager_path_fail(rig->manager, path_id, false, NULL), 0);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_drained);
	assert_int_equal(rig->barriers, 1);
	rig_run(rig, NULL);
	assert_true(map_has_three_paths(rig));
}

static bool other_portal_got_drain_read(struct rig *rig)
{
	return rig->portals[1].ordered + rig->portals[2].ordered + rig->portals[3].ordered > 0;
}

/* The session must reconnect, because it may have paths to other LUNs, too. */
static void stuck_drain_does_not_block_reconnect(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig_log_in(rig, NULL);
	rig->units[0].stuck = true;
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, other_portal_got_drain_read);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].proven, 0);
}

static void short_outage_is_retried_several_times_a_second(void **state)
{
	struct rig *rig = *state;
	unsigned int before;

	rig->config->session.reconnect_max_ms = 5000;
	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 2000000;
	rig_run(rig, deadline_passed);
	before = rig->portals[0].refusals;
	until_us += 2000000;
	rig_run(rig, deadline_passed);
	assert_in_range(rig->portals[0].refusals - before, 8, 30);
}

static bool second_portal_has_two_logins(struct rig *rig)
{
	return rig->portals[1].logins >= 2;
}

static void view_state(void *owner, const struct manager_session_view *view)
{
	enum manager_session_state *state = owner;

	if (view->id == 1)
		*state = view->state;
}

static enum manager_session_state session_one_state(struct rig *rig)
{
	enum manager_session_state state = MANAGER_SESSION_UP;

	manager_visit_sessions(rig->manager, view_state, &state);
	return state;
}

static void log_out_one(struct rig *rig, bool force, struct rig_command_result *answer)
{
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	const struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_logout(rig->manager, &which, force, &reply, NULL), 0);
}

/* The map may be sending newer data to the LUN over the other paths. */
static void logout_with_writes_in_flight_drains_them(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	uint32_t nexus;
	uint8_t isid[6];

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	memcpy(isid, rig->sessions[1].isid, 6);
	rig->commands_hang = true;
	log_out_one(rig, false, &answer);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(rig->sessions[1].proven, nexus);
	assert_int_equal(rig->portals[0].ordered + rig->portals[1].ordered, 1);
	assert_memory_equal(rig->portals[0].last_isid, isid, 6);
	assert_int_equal(rig->sessions[1].nexus, 0);
	assert_int_equal(status_of(rig).sessions, 3);
}

static void logout_of_lost_session_waits_for_drain_unless_forced(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result first, second;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	rig->units[0].stuck = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	log_out_one(rig, false, &first);
	until_us = now_us(rig) + 500000;
	rig_run(rig, deadline_passed);
	assert_false(first.done);
	assert_int_equal(session_one_state(rig), MANAGER_SESSION_LOGGING_OUT);
	log_out_one(rig, true, &second);
	rig_wait(rig, &second);
	assert_true(first.done);
	assert_int_equal(rig->sessions[1].proven, 0); /* only the timeout can end the drain now */
	assert_int_equal(status_of(rig).sessions, 3);
}

/* A new ISID would create and store a second session to the same portal. */
static void login_reuses_session_that_is_still_draining(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	struct rig *rig = *state;
	struct rig_command_result out, in;
	struct manager_reply reply;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &options);
	rig->units[0].stuck = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	log_out_one(rig, false, &out);
	until_us = now_us(rig) + 100000;
	rig_run(rig, deadline_passed);
	assert_false(out.done);
	reply = rig_reply(&in);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL),
			 0);
	rig->units[0].stuck = false;
	rig_wait(rig, &in);
	assert_int_equal(in.code, 0);
	assert_int_equal(out.code, -ECANCELED);
	rig_run(rig, has_four_up);
	assert_int_equal(status_of(rig).sessions, 4);
	assert_int_equal(status_of(rig).persistents, 4);
}

/*
 * The other portals have left the session's portal group. A login there is another I_T nexus and
 * does not terminate the old commands.
 */
static void portal_that_changed_group_confirms_no_drain(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->portals[0].behavior = RIG_REFUSES;
	for (size_t i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].tag = 2;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, second_portal_has_two_logins);
	rig_run(rig, NULL);
	assert_int_equal(rig->sessions[1].proven, 0);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
}

/*
 * The second login in the new group only reinstates the first one, which did not terminate the
 * commands of the lost session either.
 */
static void repeated_login_in_other_group_confirms_no_drain(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	for (unsigned int i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	rig->portals[0].tag = 2;
	for (unsigned int i = 0; i < 2; i++) {
		rig_lose(rig, 1, PLANE_DOWN_RESET);
		rig_run(rig, map_has_three_paths);
		rig_run(rig, has_four_up);
	}
	rig_run(rig, NULL);
	assert_int_equal(rig->barriers, 0);
	assert_int_equal(rig->sessions[1].proven, 0);
}

static void unresponsive_portal_is_drained_through_another(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	rig->portals[0].behavior = RIG_PORTAL_UNRESPONSIVE;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, session_one_is_drained);
	assert_int_equal(rig->sessions[1].proven, nexus);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
}

static bool second_map_is_published(struct rig *rig)
{
	return rig->maps[1].present && rig->maps[1].path_count > 0;
}

static void count_replaced(void *owner, const struct manager_event *event)
{
	*(unsigned int *)owner += event->name && strcmp(event->name, "lun-wwid-changed") == 0;
}

static void replaced_lun_never_joins_the_old_map(void **state)
{
	struct rig *rig = *state;
	struct manager_subscription *subscription;
	unsigned int replaced_events = 0;
	struct rig_map *old;
	struct rig_map *new;
	uint32_t old_id;

	rig_log_in(rig, NULL);
	old_id = rig_map(rig, NULL)->id;
	rig->units[0].naa = 9;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, map_has_three_paths);
	rig_run(rig, second_map_is_published);
	old = &rig->maps[0];
	new = &rig->maps[1];
	assert_int_equal(old->id, old_id);
	assert_int_equal(old->path_count, 3);
	assert_null(rig_map_path(old, 1));
	assert_non_null(rig_map_path(new, 1));
	assert_int_equal(new->path_count, 1);
	assert_int_equal(manager_subscribe(rig->manager, 0, count_replaced, &replaced_events,
					   &subscription, NULL),
			 0);
	manager_unsubscribe(subscription);
	assert_int_equal(replaced_events, 1);
}

static void async_logout_request_causes_logout_and_relogin(void **state)
{
	struct rig *rig = *state;
	const struct plane_async async = { .event = 1, .parameter3 = 3 };
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[2].nexus;
	rig->events->session_async(rig->manager, 2, nexus, &async);
	assert_int_equal(rig->sessions[2].logouts, 1);
	/* the path is removed before the logout */
	assert_int_equal(rig_map(rig, NULL)->path_count, 3);
	rig_run(rig, has_four_up);
	assert_true(rig->sessions[2].nexus > nexus);
}

static bool session_one_waits(struct rig *rig)
{
	return session_one_state(rig) == MANAGER_SESSION_WAITING;
}

static void time2wait_in_logout_response_delays_relogin(void **state)
{
	struct rig *rig = *state;
	const struct plane_async async = { .event = 1, .parameter3 = 3 };

	rig_log_in(rig, NULL);
	rig->sessions[1].time2wait_s = 1;
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &async);
	rig_run(rig, session_one_waits);
	rig_run(rig, has_four_up);
}

static unsigned long session_one_retry_ms(struct rig *rig)
{
	return strtoul(rig_session_field(rig, 1, "retry_in_ms"), NULL, 10);
}

static void time2wait_in_async_message_is_capped(void **state)
{
	struct rig *rig = *state;
	const struct plane_async drop = { .event = 3, .parameter2 = UINT16_MAX };

	rig_log_in(rig, NULL);
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &drop);
	rig_lose(rig, 1, PLANE_DOWN_TARGET);
	assert_in_range(session_one_retry_ms(rig), 50000, 60000);
}

static void time2wait_in_logout_response_is_capped(void **state)
{
	struct rig *rig = *state;
	const struct plane_async leave = { .event = 1, .parameter3 = 3 };

	rig_log_in(rig, NULL);
	rig->sessions[1].time2wait_s = UINT16_MAX;
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &leave);
	rig_run(rig, session_one_waits);
	assert_in_range(session_one_retry_ms(rig), 50000, 60000);
}

/*
 * The first three reconnects are immediate and later ones are delayed. This avoids a login storm
 * against a target that accepts a login and then drops the connection.
 */
static void flapping_session_backs_off(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reconnect_min_ms = 50;
	rig_log_in(rig, NULL);
	for (unsigned int i = 0; i < 3; i++) {
		rig_lose(rig, 1, PLANE_DOWN_PROTOCOL);
		assert_int_equal(session_one_state(rig), MANAGER_SESSION_CONNECTING);
		rig_run(rig, has_four_up);
	}
	rig_lose(rig, 1, PLANE_DOWN_PROTOCOL);
	assert_int_equal(session_one_state(rig), MANAGER_SESSION_WAITING);
	rig_run(rig, has_four_up);
	assert_int_equal(count_events_of(rig, EVENT_SESSION_FLAPPING), 1);
	assert_int_equal(count_events_of(rig, EVENT_INITIATOR_NAME_CONFLICT), 0);
}

static bool session_one_is_up(struct rig *rig)
{
	return session_one_state(rig) == MANAGER_SESSION_UP;
}

static void last_session_of_a_map_has_short_backoff(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reconnect_min_ms = 20000;
	rig->config->session.reconnect_max_ms = 60000;
	rig_log_in(rig, NULL);
	for (uint32_t session = 2; session <= 4; session++) {
		rig->portals[session - 1].behavior = RIG_REFUSES;
		rig_lose(rig, session, PLANE_DOWN_RESET);
	}
	for (unsigned int i = 0; i < 5; i++) {
		rig_lose(rig, 1, PLANE_DOWN_RESET);
		assert_in_range(session_one_retry_ms(rig), 0, 700);
		rig_run(rig, session_one_is_up);
	}
}

/* Checks the sessions only, whatever the state of their paths. */
static bool all_are_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 4;
}

static void suspected_duplicate_initiator_is_reported_once(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	for (unsigned int i = 0; i < 6; i++) {
		assert_int_equal(count_events_of(rig, EVENT_INITIATOR_NAME_CONFLICT), i > 3);
		rig_lose(rig, 1, PLANE_DOWN_RESET);
		rig_run(rig, all_are_up);
	}
	assert_int_equal(count_events_of(rig, EVENT_INITIATOR_NAME_CONFLICT), 1);
}

static void configured_time2wait_delays_relogin(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .values = LOGIN_ONE(TIME2WAIT, 1) };

	rig_log_in(rig, &options);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	assert_int_equal(session_one_state(rig), MANAGER_SESSION_WAITING);
	rig_run(rig, has_four_up);
}

static void time2wait_in_async_message_delays_relogin(void **state)
{
	struct rig *rig = *state;
	const struct plane_async async = { .event = 3, .parameter2 = 1 };

	rig_log_in(rig, NULL);
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &async);
	rig_lose(rig, 1, PLANE_DOWN_TARGET);
	assert_int_equal(session_one_state(rig), MANAGER_SESSION_WAITING);
	rig_run(rig, has_four_up);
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

static bool one_is_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 1;
}

static bool portal_has_refused(struct rig *rig)
{
	return rig->portals[0].refusals > 0;
}

/* The name resolver may be waiting for a disk that depends on this session. */
static void named_portal_reconnects_while_resolver_hangs(void **state)
{
	static struct stuck stuck = { .job = { .run = run_stuck, .done = on_stuck } };
	struct rig *rig = *state;
	char name[32];
	const char *portals[] = { name };
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	snprintf(name, sizeof(name), "localhost:%u", rig->portals[0].port);
	assert_int_equal(manager_target_add(rig->manager, RIG_TARGET, portals, 1, NULL, &reply,
					    NULL),
			 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);

	sem_init(&stuck.end, 0, 0);
	pool_submit(rig->pool, &stuck.job); /* the rig has one thread for name lookups */
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, one_is_up);
	/* After a failed attempt, the next one tries a name lookup, which hangs. */
	rig->portals[0].behavior = RIG_REFUSES;
	rig->portals[0].refusals = 0;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, portal_has_refused);
	rig->portals[0].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, one_is_up);
	assert_false(stuck.done);
	sem_post(&stuck.end);
}

static void connection_loss_fails_a_running_rescan(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	reply = rig_reply(&answer);
	assert_int_equal(manager_rescan(rig->manager, &which, &reply, NULL), 0);
	rig->portals[0].behavior = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, -ENOTCONN);
	assert_int_equal(answer.parts, 1);
}

/* Simulate a full disk: storing an ISID fails until the chap_memory table has a row. */
static void failed_isid_write_is_retried_before_login(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	const struct store_change room = {
		.kind = STORE_PUT_CHAP_MEMORY,
		.chap_memory = { .target_name = "iqn.2026-01.org.example:room" },
	};
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	char text[32];

	rig_restart_changed(rig, "CREATE TRIGGER full BEFORE INSERT ON isids "
				 "WHEN NOT EXISTS (SELECT 1 FROM chap_memory) "
				 "BEGIN SELECT RAISE(ABORT, 'full'); END");
	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), NULL,
					    &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &persistent, &reply,
				       NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.failed_parts, 4);
	assert_int_equal(status_of(rig).sessions, 4);
	rig_store(rig, &room);
	rig_run(rig, has_four_up);
	assert_false(rig->isid_used_early);
}

/* Simulate a full disk: storing an ISID fails once the chap_memory table has a row. */
static void a_known_isid_is_not_written_again(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .all = true };
	const struct store_change full = {
		.kind = STORE_PUT_CHAP_MEMORY,
		.chap_memory = { .target_name = "iqn.2026-01.org.example:full" },
	};
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_restart_changed(rig, "CREATE TRIGGER full BEFORE INSERT ON isids "
				 "WHEN EXISTS (SELECT 1 FROM chap_memory) "
				 "BEGIN SELECT RAISE(ABORT, 'full'); END");
	rig_log_in(rig, NULL);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &which, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_store(rig, &full);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

static bool has_four_sessions_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 4;
}

static bool session_one_is_back(struct rig *rig)
{
	return session_one_is_drained(rig) && has_four_sessions_up(rig);
}

/* A slow disk takes equally long for the resent write on any path. */
static void timeout_after_resent_writes_doubles_path_timeout(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.path_timeout_ms = 2000;
	rig_log_in(rig, NULL);
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, session_one_is_back);
	until_us = now_us(rig) + 1500000;
	rig_run(rig, deadline_passed);
	assert_int_equal(rig->sessions[3].path_timeout_ms, 2000);
	rig_lose(rig, 2, PLANE_DOWN_TIMEOUT);
	rig_run(rig, map_has_three_paths);
	assert_int_equal(rig->sessions[3].path_timeout_ms, 4000);
	rig_run(rig, has_four_sessions_up);
	assert_int_equal(rig->sessions[2].path_timeout_ms, 4000);
	assert_int_equal(count_events_of(rig, EVENT_PATH_TIMEOUT_EXTENDED),
			 rig->all_luns_unacked ? 4 : 1);
}

/* The session's timeouts are updated once, not once for each of possibly thousands of maps. */
static void path_timeout_is_updated_once_per_session(void **state)
{
	struct rig *rig = *state;
	unsigned int before;

	for (uint64_t lun = 1; lun < 4; lun++)
		rig->units[lun] =
			(struct rig_lun){ .present = true, .naa = lun + 1, .blocks = 2048 };
	rig->all_luns_unacked = true;
	before = rig->sessions[3].retimes;
	timeout_after_resent_writes_doubles_path_timeout(state);
	assert_int_equal(rig->sessions[3].retimes, before + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(lost_session_reconnects_with_new_nexus_number),
		ROW(map_with_a_failed_path_is_degraded),
		ROW(map_queues_for_15_minutes_by_default),
		ROW(map_with_reservations_queues_for_20_seconds),
		ROW(configured_timeout_applies_with_reservations),
		ROW(no_path_setting_can_be_reset_to_auto),
		ROW(dead_portal_is_drained_through_another_portal),
		ROW(no_drain_without_unacked_writes),
		ROW(drain_times_out_if_all_portals_are_down),
		ROW(probe_finishing_at_timeout_still_drains),
		ROW(drain_does_not_time_out_waiting_for_login_slot),
		ROW(drain_waits_for_slow_login_response),
		ROW(target_error_extends_drain_up_to_the_hold_limit),
		ROW(drain_of_stuck_lun_ends_at_the_hold_limit),
		ROW(drain_waits_for_alua_transition),
		ROW(manually_failed_path_is_still_drained),
		ROW(stuck_drain_does_not_block_reconnect),
		ROW(short_outage_is_retried_several_times_a_second),
		ROW(logout_with_writes_in_flight_drains_them),
		ROW(logout_of_lost_session_waits_for_drain_unless_forced),
		ROW(login_reuses_session_that_is_still_draining),
		ROW(portal_that_changed_group_confirms_no_drain),
		ROW(repeated_login_in_other_group_confirms_no_drain),
		ROW(unresponsive_portal_is_drained_through_another),
		ROW(timeout_after_resent_writes_doubles_path_timeout),
		ROW(path_timeout_is_updated_once_per_session),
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
