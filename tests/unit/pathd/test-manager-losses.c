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
#include "manager-rig-checks.h"
#include "manager-rig-internal.h"
#include "pathd/manager/timer.h"
#include "pathd/scsi-cdb.h"
#include "pathd/state/pool.h"
#include "pathd/state/store.h"

/* ---- connection losses ---- */

static bool session_one_is_proven(struct rig *rig)
{
	return rig->sessions[1].proven != 0;
}

static void a_lost_session_comes_back_on_a_new_nexus(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;
	uint8_t isid[6];

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	memcpy(isid, rig->sessions[1].isid, 6);
	/* No other portal may confirm the drain, even if this one is slow. */
	for (unsigned int i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_three); /* the path leaves the table before it is enabled again */
	rig_run(rig, has_four_up);
	assert_true(rig->sessions[1].nexus > nexus);
	rig_run(rig, session_one_is_proven);
	assert_int_equal(rig->sessions[1].proven, nexus);
	assert_int_equal(rig->barriers, 1); /* the login alone does not confirm the drain */
	assert_memory_equal(rig->sessions[1].isid, isid, 6);
	assert_int_equal(rig_map_path(rig_map(rig, NULL), 1)->nexus, rig->sessions[1].nexus);
}

static void count_troubled(void *owner, const struct manager_map_view *view)
{
	size_t *count = owner;

	assert_int_equal(view->state, MANAGER_MAP_DEGRADED);
	assert_int_equal(view->usable_count, 3);
	(*count)++;
}

static size_t troubled(struct rig *rig, size_t max)
{
	size_t count = 0;

	manager_visit_troubled_maps(rig->manager, max, count_troubled, &count);
	return count;
}

static void a_map_without_one_of_its_paths_is_troubled(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig_run(rig, has_four_up);
	assert_int_equal(troubled(rig, 8), 0);
	assert_int_equal(status_of(rig).paths_usable, 4);
	assert_string_equal(rig_map_told(rig, "stats/failovers"), "0");
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_three);
	assert_int_equal(troubled(rig, 8), 1);
	assert_int_equal(troubled(rig, 0), 0);
	assert_int_equal(status_of(rig).paths_usable, 3);
	assert_int_equal(status_of(rig).maps_no_path, 0);
	assert_string_equal(rig_map_told(rig, "stats/failovers"), "1");
}

static bool the_map_queues(struct rig *rig)
{
	return strcmp(rig_map_told(rig, "state"), "queueing") == 0;
}

/* File systems survive a delay, but not an I/O error. */
static void an_outage_is_waited_for(void **state)
{
	struct rig *rig = *state;
	const uint64_t begun_us = wall_clock_us();
	uint64_t held_until_us;

	rig_log_in(rig, NULL);
	assert_string_equal(rig_map_told(rig, "held_until_us"), "");
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	for (uint32_t i = 1; i <= 4; i++)
		rig_lose(rig, i, PLANE_DOWN_RESET);
	rig_run(rig, the_map_queues);
	assert_string_equal(rig_map_told(rig, "no_path"), "timeout");
	assert_string_equal(rig_map_told(rig, "no_path_timeout_ms"), "900000");
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, 15 * 60 * 1000);
	held_until_us = strtoull(rig_map_told(rig, "held_until_us"), NULL, 10);
	assert_in_range(held_until_us, begun_us + 900000000, wall_clock_us() + 900000000);
}

/* A cluster manager stops the users of its disks, and that must not hang. */
static void a_protected_map_waits_for_seconds(void **state)
{
	struct rig *rig = *state;

	rig->config->reservation.use = true;
	rig_log_in(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, 20000);
}

static void what_was_set_counts_for_a_protected_map(void **state)
{
	struct rig *rig = *state;

	rig->config->reservation.use = true;
	rig->config->map.no_path_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, 60000);
}

static void set_no_path(struct rig *rig, const struct manager_map_options *options)
{
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_map_set(rig->manager, rig_map(rig, NULL)->name, options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
}

static void what_was_set_for_a_map_can_be_taken_back(void **state)
{
	const enum plane_no_path queue = PLANE_NO_PATH_QUEUE;
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	set_no_path(rig, &(struct manager_map_options){ .no_path = &queue });
	assert_string_equal(rig_map_told(rig, "no_path"), "queue");
	set_no_path(rig, &(struct manager_map_options){ .no_path_auto = true });
	assert_string_equal(rig_map_told(rig, "no_path"), "timeout");
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, 15 * 60 * 1000);
}

static void another_portal_tells_for_a_dead_one(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_proven);
	assert_int_equal(rig->sessions[1].proven, nexus);
	/* the login alone does not confirm the drain */
	assert_int_equal(rig->portals[1].ordered, 1);
	assert_int_equal(rig->sessions[1].nexus, 0);
	assert_memory_equal(rig->portals[1].last_isid, rig->sessions[1].isid, 6);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
}

static uint64_t until_us;

static bool time_is_over(struct rig *rig)
{
	return now_us(rig) >= until_us;
}

static void nobody_is_asked_when_nothing_was_lost(void **state)
{
	struct rig *rig = *state;

	rig->nothing_lost = true;
	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 200000;
	rig_run(rig, time_is_over);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
	rig_run(rig, NULL);
	assert_int_equal(rig->sessions[1].proven, 0);
	assert_int_equal(rig->portals[1].ordered + rig->barriers, 0);
}

static void set_all_portals(struct rig *rig, enum rig_manner manner)
{
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = manner;
}

static void time_counts_while_nobody_answers(void **state)
{
	struct rig *rig = *state;
	uint64_t lost_us;

	rig->config->session.reinstate_timeout_ms = 500;
	rig_log_in(rig, NULL);
	set_all_portals(rig, RIG_REFUSES);
	lost_us = now_us(rig);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_proven);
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

static void who_answers_at_the_last_moment_is_asked(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 2000;
	rig_log_in(rig, NULL);
	set_all_portals(rig, RIG_REFUSES);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 1700000;
	rig_run(rig, time_is_over);
	until_us += 400000;
	rig->ops.execute = execute_until;
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, session_one_is_proven);
	assert_int_equal(drain_timeouts(rig, "session"), 0);
	assert_int_equal(rig->barriers, 1);
}

/* Another login, to an unresponsive portal, occupies the only login slot. */
static void who_waits_for_its_turn_to_ask_loses_no_time(void **state)
{
	static const char other[] = "iqn.2026-01.org.example:other";
	struct rig *rig = *state;
	char name[32];
	const char *const portals[] = { rig_portal_name(rig, 3, name) };
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->config->session.reinstate_timeout_ms = 1000;
	rig->config->session.login_timeout_ms = 2500;
	rig->config->session.login_concurrency = 1;
	manager_reconfigure(rig->manager, rig->config);
	rig->portals[3].manner = RIG_SWALLOWS;
	assert_int_equal(manager_target_add(rig->manager, other, portals, 1, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, other, NULL, 0, NULL, &reply, NULL), 0);
	rig_run(rig, NULL);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_proven);
	assert_true(answer.done);
	assert_int_equal(drain_timeouts(rig, "session"), 0);
}

static void a_slow_answer_is_waited_for(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig_log_in(rig, NULL);
	set_all_portals(rig, RIG_SWALLOWS);
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 1000000;
	rig_run(rig, time_is_over);
	assert_int_equal(rig->sessions[1].proven, 0);
	set_all_portals(rig, RIG_ANSWERS);
	rig_run(rig, session_one_is_proven);
}

/*
 * A controller reports "service unavailable" both during a takeover and when it is permanently
 * broken.
 */
static void a_target_that_fails_is_waited_for_but_not_for_ever(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig->ops.holds_lost_ms = 2000;
	rig_log_in(rig, NULL);
	set_all_portals(rig, RIG_FAILS);
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 1000000;
	rig_run(rig, time_is_over);
	assert_int_equal(rig->sessions[1].proven, 0);
	rig_run(rig, session_one_is_proven);
	assert_true(drain_timeouts(rig, "session") > 0);
}

static void a_unit_that_never_answers_is_given_up(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig->ops.holds_lost_ms = 2000;
	rig_log_in(rig, NULL);
	rig->units[0].stuck = true;
	until_us = now_us(rig) + 1999000;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_proven);
	assert_true(time_is_over(rig));
	assert_int_equal(drain_timeouts(rig, "session"), 1);
	assert_int_equal(status_of(rig).write_drain_timeouts, 1);
	rig_run(rig, has_four_up);
}

static bool a_barrier_was_refused(struct rig *rig)
{
	return rig->barriers > 0 && !rig->sessions[1].barrier;
}

/* During the takeover, the LUN accepts I/O through the other controller. */
static void a_takeover_is_waited_for(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig_log_in(rig, NULL);
	for (unsigned int i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	rig->takes_over = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, a_barrier_was_refused);
	until_us = now_us(rig) + 1000000;
	rig_run(rig, time_is_over);
	assert_int_equal(rig->sessions[1].proven, 0);
	rig->takes_over = false;
	rig_run(rig, session_one_is_proven);
}

/* An administrator disables a bad path, and its connection then fails with writes in flight. */
static void a_path_out_of_use_tells_of_its_writes(void **state)
{
	struct rig *rig = *state;
	uint32_t path_id;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	path_id = rig_map_path(rig_map(rig, NULL), 1)->path_id;
	for (unsigned int i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	assert_int_equal(manager_path_fail(rig->manager, path_id, false, NULL), 0);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_proven);
	assert_int_equal(rig->barriers, 1);
	rig_run(rig, NULL);
	assert_true(has_three(rig));
}

static bool somebody_was_asked(struct rig *rig)
{
	return rig->portals[1].ordered + rig->portals[2].ordered + rig->portals[3].ordered > 0;
}

/* The session must reconnect, because it may have paths to other LUNs, too. */
static void a_stuck_unit_keeps_no_session_out(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 200;
	rig_log_in(rig, NULL);
	rig->units[0].stuck = true;
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, somebody_was_asked);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].proven, 0);
}

static void after_seconds_a_portal_is_asked_often(void **state)
{
	struct rig *rig = *state;
	unsigned int before;

	rig->config->session.reconnect_max_ms = 5000;
	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	until_us = now_us(rig) + 2000000;
	rig_run(rig, time_is_over);
	before = rig->portals[0].refusals;
	until_us += 2000000;
	rig_run(rig, time_is_over);
	assert_in_range(rig->portals[0].refusals - before, 8, 30);
}

static bool second_portal_had_two(struct rig *rig)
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

static void log_out_one(struct rig *rig, bool force, struct rig_answer *answer)
{
	const struct manager_which which = { .has_session = true, .session_id = 1 };
	const struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_logout(rig->manager, &which, force, &reply, NULL), 0);
}

/* The map may be sending newer data to the LUN over the other paths. */
static void a_logout_that_cuts_off_writes_asks_whether_they_are_over(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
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

static void a_lost_session_that_is_logged_out_still_asks_unless_forced(void **state)
{
	struct rig *rig = *state;
	struct rig_answer first, second;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	rig->units[0].stuck = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	log_out_one(rig, false, &first);
	until_us = now_us(rig) + 500000;
	rig_run(rig, time_is_over);
	assert_false(first.done);
	assert_int_equal(session_one_state(rig), MANAGER_SESSION_LOGGING_OUT);
	log_out_one(rig, true, &second);
	rig_wait(rig, &second);
	assert_true(first.done);
	assert_int_equal(rig->sessions[1].proven, 0); /* only the timeout can end the drain now */
	assert_int_equal(status_of(rig).sessions, 3);
}

/* A new ISID would create and store a second session to the same portal. */
static void a_session_that_still_asks_is_the_one_that_logs_in_again(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	struct rig *rig = *state;
	struct rig_answer out, in;
	struct manager_reply reply;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, &options);
	rig->units[0].stuck = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	log_out_one(rig, false, &out);
	until_us = now_us(rig) + 100000;
	rig_run(rig, time_is_over);
	assert_false(out.done);
	reply = rig_reply(&in);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL), 0);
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
static void a_portal_that_changed_its_group_proves_nothing(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->portals[0].manner = RIG_REFUSES;
	for (size_t i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].tag = 2;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, second_portal_had_two);
	rig_run(rig, NULL);
	assert_int_equal(rig->sessions[1].proven, 0);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
}

/*
 * The second login in the new group only reinstates the first one, which did not terminate the
 * commands of the lost session either.
 */
static void another_group_never_tells(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reinstate_timeout_ms = 60000;
	rig_log_in(rig, NULL);
	for (unsigned int i = 1; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	rig->portals[0].tag = 2;
	for (unsigned int i = 0; i < 2; i++) {
		rig_lose(rig, 1, PLANE_DOWN_RESET);
		rig_run(rig, has_three);
		rig_run(rig, has_four_up);
	}
	rig_run(rig, NULL);
	assert_int_equal(rig->barriers, 0);
	assert_int_equal(rig->sessions[1].proven, 0);
}

static void another_portal_tells_for_a_silent_one(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	rig_log_in(rig, NULL);
	nexus = rig->sessions[1].nexus;
	rig->portals[0].manner = RIG_SWALLOWS;
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, session_one_is_proven);
	assert_int_equal(rig->sessions[1].proven, nexus);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
}

static bool second_map_is_published(struct rig *rig)
{
	return rig->maps[1].present && rig->maps[1].path_count > 0;
}

static void count_replaced(void *owner, const struct manager_event *event)
{
	*(unsigned int *)owner += event->name && strcmp(event->name, "unit-replaced") == 0;
}

static void a_replaced_unit_never_joins_the_map(void **state)
{
	struct rig *rig = *state;
	struct manager_subscription *subscription;
	unsigned int told = 0;
	struct rig_map *old;
	struct rig_map *new;
	uint32_t old_id;

	rig_log_in(rig, NULL);
	old_id = rig_map(rig, NULL)->id;
	rig->units[0].naa = 9;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_three);
	rig_run(rig, second_map_is_published);
	old = &rig->maps[0];
	new = &rig->maps[1];
	assert_int_equal(old->id, old_id);
	assert_int_equal(old->path_count, 3);
	assert_null(rig_map_path(old, 1));
	assert_non_null(rig_map_path(new, 1));
	assert_int_equal(new->path_count, 1);
	assert_int_equal(manager_subscribe(rig->manager, 0, count_replaced, &told, &subscription, NULL),
			 0);
	manager_unsubscribe(subscription);
	assert_int_equal(told, 1);
}

static void a_target_asks_for_logout(void **state)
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

static void a_logout_response_tells_when_to_come_back(void **state)
{
	struct rig *rig = *state;
	const struct plane_async async = { .event = 1, .parameter3 = 3 };

	rig_log_in(rig, NULL);
	rig->sessions[1].time2wait_s = 1;
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &async);
	rig_run(rig, session_one_waits);
	rig_run(rig, has_four_up);
}

static unsigned long session_one_pause_ms(struct rig *rig)
{
	return strtoul(rig_session_told(rig, 1, "retry_in_ms"), NULL, 10);
}

static void no_message_keeps_a_session_away_for_hours(void **state)
{
	struct rig *rig = *state;
	const struct plane_async drop = { .event = 3, .parameter2 = UINT16_MAX };

	rig_log_in(rig, NULL);
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &drop);
	rig_lose(rig, 1, PLANE_DOWN_TARGET);
	assert_in_range(session_one_pause_ms(rig), 50000, 60000);
}

static void nor_does_a_logout_response(void **state)
{
	struct rig *rig = *state;
	const struct plane_async leave = { .event = 1, .parameter3 = 3 };

	rig_log_in(rig, NULL);
	rig->sessions[1].time2wait_s = UINT16_MAX;
	rig->events->session_async(rig->manager, 1, rig->sessions[1].nexus, &leave);
	rig_run(rig, session_one_waits);
	assert_in_range(session_one_pause_ms(rig), 50000, 60000);
}

/*
 * The first three reconnects are immediate and later ones are delayed. This avoids a login storm
 * against a target that accepts a login and then drops the connection.
 */
static void a_session_that_dies_young_is_paced(void **state)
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

static void a_session_that_io_waits_for_is_soon_back(void **state)
{
	struct rig *rig = *state;

	rig->config->session.reconnect_min_ms = 20000;
	rig->config->session.reconnect_max_ms = 60000;
	rig_log_in(rig, NULL);
	for (uint32_t session = 2; session <= 4; session++) {
		rig->portals[session - 1].manner = RIG_REFUSES;
		rig_lose(rig, session, PLANE_DOWN_RESET);
	}
	for (unsigned int i = 0; i < 5; i++) {
		rig_lose(rig, 1, PLANE_DOWN_RESET);
		assert_in_range(session_one_pause_ms(rig), 0, 700);
		rig_run(rig, session_one_is_up);
	}
}

/* Checks the sessions only, whatever the state of their paths. */
static bool all_are_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 4;
}

static void another_host_with_our_name_is_suspected_once(void **state)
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

static void time2wait_that_was_asked_for_is_waited(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .values = LOGIN_ONE(TIME2WAIT, 1) };

	rig_log_in(rig, &options);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	assert_int_equal(session_one_state(rig), MANAGER_SESSION_WAITING);
	rig_run(rig, has_four_up);
}

static void a_dropping_target_tells_when_to_come_back(void **state)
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
static void a_named_portal_needs_no_name_server_to_come_back(void **state)
{
	static struct stuck stuck = { .job = { .run = run_stuck, .done = on_stuck } };
	struct rig *rig = *state;
	char name[32];
	const char *portals[] = { name };
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	snprintf(name, sizeof(name), "localhost:%u", rig->portals[0].port);
	assert_int_equal(manager_target_add(rig->manager, RIG_TARGET, portals, 1, NULL, &reply, NULL),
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
	rig->portals[0].manner = RIG_REFUSES;
	rig->portals[0].refusals = 0;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, portal_has_refused);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, one_is_up);
	assert_false(stuck.done);
	sem_post(&stuck.end);
}

static void a_rescan_ends_with_its_connection(void **state)
{
	struct rig *rig = *state;
	const struct manager_which which = { .has_session = true, .session_id = 1 };
	struct rig_answer answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	reply = rig_reply(&answer);
	assert_int_equal(manager_rescan(rig->manager, &which, &reply, NULL), 0);
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, -ENOTCONN);
	assert_int_equal(answer.parts, 1);
}

/* Simulate a full disk: storing an ISID fails until the chap_memory table has a row. */
static void an_isid_that_was_not_kept_is_written_again(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	const struct store_change room = {
		.kind = STORE_PUT_CHAP_MEMORY,
		.chap_memory = { .target_name = "iqn.2026-01.org.example:room" },
	};
	struct rig_answer answer;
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
	const struct manager_which which = { .all = true };
	const struct store_change full = {
		.kind = STORE_PUT_CHAP_MEMORY,
		.chap_memory = { .target_name = "iqn.2026-01.org.example:full" },
	};
	struct rig_answer answer;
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
	return session_one_is_proven(rig) && has_four_sessions_up(rig);
}

/* A slow disk takes equally long for the resent write on any path. */
static void silence_that_follows_the_writes_is_waited_out(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.path_timeout_ms = 2000;
	rig_log_in(rig, NULL);
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, session_one_is_back);
	until_us = now_us(rig) + 1500000;
	rig_run(rig, time_is_over);
	assert_int_equal(rig->sessions[3].path_timeout_ms, 2000);
	rig_lose(rig, 2, PLANE_DOWN_TIMEOUT);
	rig_run(rig, has_three);
	assert_int_equal(rig->sessions[3].path_timeout_ms, 4000);
	rig_run(rig, has_four_sessions_up);
	assert_int_equal(rig->sessions[2].path_timeout_ms, 4000);
	assert_int_equal(count_events_of(rig, EVENT_PATH_TIMEOUT_EXTENDED), rig->all_lost ? 4 : 1);
}

/* The session's timeouts are updated once, not once for each of possibly thousands of maps. */
static void a_silent_target_costs_one_look_for_each_session(void **state)
{
	struct rig *rig = *state;
	unsigned int before;

	for (uint64_t lun = 1; lun < 4; lun++)
		rig->units[lun] = (struct rig_unit){ .present = true, .naa = lun + 1, .blocks = 2048 };
	rig->all_lost = true;
	before = rig->sessions[3].retimes;
	silence_that_follows_the_writes_is_waited_out(state);
	assert_int_equal(rig->sessions[3].retimes, before + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_lost_session_comes_back_on_a_new_nexus),
		ROW(a_map_without_one_of_its_paths_is_troubled),
		ROW(an_outage_is_waited_for),
		ROW(a_protected_map_waits_for_seconds),
		ROW(what_was_set_counts_for_a_protected_map),
		ROW(what_was_set_for_a_map_can_be_taken_back),
		ROW(another_portal_tells_for_a_dead_one),
		ROW(nobody_is_asked_when_nothing_was_lost),
		ROW(time_counts_while_nobody_answers),
		ROW(who_answers_at_the_last_moment_is_asked),
		ROW(who_waits_for_its_turn_to_ask_loses_no_time),
		ROW(a_slow_answer_is_waited_for),
		ROW(a_target_that_fails_is_waited_for_but_not_for_ever),
		ROW(a_unit_that_never_answers_is_given_up),
		ROW(a_takeover_is_waited_for),
		ROW(a_path_out_of_use_tells_of_its_writes),
		ROW(a_stuck_unit_keeps_no_session_out),
		ROW(after_seconds_a_portal_is_asked_often),
		ROW(a_logout_that_cuts_off_writes_asks_whether_they_are_over),
		ROW(a_lost_session_that_is_logged_out_still_asks_unless_forced),
		ROW(a_session_that_still_asks_is_the_one_that_logs_in_again),
		ROW(a_portal_that_changed_its_group_proves_nothing),
		ROW(another_group_never_tells),
		ROW(another_portal_tells_for_a_silent_one),
		ROW(silence_that_follows_the_writes_is_waited_out),
		ROW(a_silent_target_costs_one_look_for_each_session),
		ROW(a_replaced_unit_never_joins_the_map),
		ROW(a_target_asks_for_logout),
		ROW(a_logout_response_tells_when_to_come_back),
		ROW(no_message_keeps_a_session_away_for_hours),
		ROW(nor_does_a_logout_response),
		ROW(a_session_that_dies_young_is_paced),
		ROW(a_session_that_io_waits_for_is_soon_back),
		ROW(another_host_with_our_name_is_suspected_once),
		ROW(a_named_portal_needs_no_name_server_to_come_back),
		ROW(time2wait_that_was_asked_for_is_waited),
		ROW(a_dropping_target_tells_when_to_come_back),
		ROW(a_rescan_ends_with_its_connection),
		ROW(an_isid_that_was_not_kept_is_written_again),
		ROW(a_known_isid_is_not_written_again),
	};

	return cmocka_run_group_tests_name("manager losses", tests, NULL, NULL);
}
