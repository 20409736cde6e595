/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of LUN revalidation: how the manager detects that a LUN now maps to another logical unit,
 * and which LUNs it checks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-event.h>

#include <cmocka.h>

#include "base/array.h"
#include "manager-rig-checks.h"

#define OLD 2 /* last NAA byte of LUN 1 */
#define NEW 9

static bool has_two_maps(struct rig *rig)
{
	return status_of(rig).maps_ok == 2 && status_of(rig).paths_usable == 8;
}

/* Log in to four portals with two LUNs. */
static struct rig *log_in_to_two(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_unit){ .present = true, .naa = OLD, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig_run(rig, has_two_maps);
	return rig;
}

static bool has_one_map(struct rig *rig)
{
	return status_of(rig).maps == 1 && status_of(rig).paths_usable == 4;
}

static bool all_were_asked(struct rig *rig)
{
	for (size_t i = 0; i < 2; i++) {
		const struct rig_map *map = &rig->maps[i];

		for (size_t j = 0; j < map->path_count; j++)
			if (map->paths[j].doubts < rig->doubts)
				return false;
	}
	return true;
}

static void count(void *owner, const struct manager_event *event)
{
	(*(size_t *)owner)++;
}

static size_t count_events(struct rig *rig)
{
	struct manager_subscription *subscription;
	size_t events = 0;

	assert_int_equal(manager_subscribe(rig->manager, 0, count, &events, &subscription, NULL),
			 0);
	manager_unsubscribe(subscription);
	return events;
}

static void a_doubt_has_all_units_asked_and_is_no_news(void **state)
{
	struct rig *rig = log_in_to_two(state);
	const unsigned int publications = rig->maps[0].publications;
	const size_t events = count_events(rig);

	rig_doubt(rig, 2);
	assert_false(all_were_asked(rig));
	rig_run(rig, all_were_asked);
	assert_int_equal(count_events(rig), events);
	assert_int_equal(rig->maps[0].path_count, 4);
	assert_int_equal(rig->maps[1].path_count, 4);
	assert_in_range(rig->maps[0].publications - publications, 1, 4);
}

/* Session 1 saw LUN changes 1 and 3 and reports them as one event. Session 2 saw change 2. */
static void the_newest_doubt_counts_whichever_is_told_last(void **state)
{
	struct rig *rig = log_in_to_two(state);

	rig->doubts = 3;
	rig->events->session_doubted(rig->manager, 1, 3);
	rig->events->session_doubted(rig->manager, 2, 2);
	rig_run(rig, all_were_asked);
}

static void a_unit_that_is_busy_is_no_other(void **state)
{
	struct rig *rig = log_in_to_two(state);
	const size_t events = count_events(rig);

	rig->units[1].busy_pages = 3;
	rig_doubt(rig, 1);
	rig_run(rig, all_were_asked);
	assert_int_equal(rig->units[1].busy_pages, 0);
	assert_int_equal(rig->doubts, 1);
	assert_int_equal(count_events(rig), events);
}

static void who_it_is_counts_before_the_disk_is_read(void **state)
{
	struct rig *rig = log_in_to_two(state);

	rig->config->map.verify_with = CONFIG_VERIFY_READ;
	rig->reads_wait = true;
	rig_doubt(rig, 1);
	rig_run(rig, all_were_asked);
	assert_int_equal(status_of(rig).paths_usable, 8);
}

static uint32_t old_id; /* map id of LUN 1 */

static bool old_map_has_ended(struct rig *rig)
{
	return !rig_map_by_id(rig, old_id) && has_two_maps(rig);
}

static bool the_other_has_ended(struct rig *rig)
{
	return !rig_map_by_id(rig, old_id) && has_one_map(rig);
}

/* Each of the four sessions detects the removal, which must not start further revalidations. */
static void a_unit_that_is_gone_is_one_doubt(void **state)
{
	struct rig *rig = log_in_to_two(state);

	rig->units[1].present = false;
	rig_doubt(rig, 1);
	rig_run(rig, has_one_map);
	rig_run(rig, NULL);
	assert_int_equal(rig->doubts, 1);
}

/* Replace LUN 1 on all paths without raising a unit attention. */
static void replace_in_silence(struct rig *rig)
{
	old_id = rig->maps[1].id;
	rig->units[1].naa = NEW;
}

static void what_one_unit_hears_finds_another_that_was_replaced(void **state)
{
	struct rig *rig = log_in_to_two(state);

	replace_in_silence(rig);
	rig_doubt(rig, 3);
	rig_run(rig, old_map_has_ended);
}

static void say_that_luns_changed(struct rig *rig)
{
	rig->units[0].attention_asc = 0x3f;
	rig->units[0].attention_ascq = 0x0e;
	for (size_t i = 0; i < RIG_SESSIONS; i++)
		rig->sessions[i].attention_due = true;
}

/* REPORT LUNS would clear the unit attention before the manager has seen it. */
static void the_word_is_heard_before_the_next_list(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.nop_interval_ms = 600000;
	rig->config->session.scan_interval_ms = 100;
	log_in_to_two(state);
	rig->lists_end_attentions = true;
	replace_in_silence(rig);
	say_that_luns_changed(rig);
	rig_run(rig, old_map_has_ended);
}

static bool old_unit_has_no_map(struct rig *rig)
{
	return !rig_map_by_id(rig, old_id);
}

/* Since SPC-4, the new LUN may be the only one that reports the change. */
static void what_a_new_unit_says_has_all_asked(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.nop_interval_ms = 600000;
	rig->config->session.scan_interval_ms = 100;
	log_in_to_two(state);
	replace_in_silence(rig);
	say_that_luns_changed(rig);
	rig->units[2] = rig->units[0];
	rig->units[2].naa = 3;
	rig->units[0].attention_asc = 0;
	rig_run(rig, old_unit_has_no_map);
}

static bool all_have_listed(struct rig *rig)
{
	return rig->lists >= RIG_PORTALS;
}

/* If LUN 0 is a controller, it has a unit attention for the same change. */
static void a_controller_repeats_what_is_known(void **state)
{
	struct rig *rig = *state;

	rig->units[0].device_type = 0x0c;
	rig->units[1] = (struct rig_unit){ .present = true, .naa = OLD, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig_run(rig, has_one_map);
	say_that_luns_changed(rig);
	rig->lists = 0;
	rig_doubt(rig, 1);
	rig_run(rig, all_have_listed);
	assert_int_equal(rig->doubts, 1);
}

static void each_check_asks_who_the_unit_is(void **state)
{
	struct rig *rig = *state;

	rig->config->map.verify_interval_ms = 50;
	rig_restart(rig); /* paths without a map use the value from startup */
	log_in_to_two(state);
	replace_in_silence(rig);
	rig_run(rig, old_map_has_ended);
}

static void units_are_asked_in_turn_where_none_hears_of_others(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.nop_interval_ms = 100;
	log_in_to_two(state);
	rig->units[0].present = false;
	rig_doubt(rig, 1);
	rig_run(rig, has_one_map);
	replace_in_silence(rig);
	rig_run(rig, the_other_has_ended);
}

/* A unit attention during path initialization predates any use of the LUN. */
static void a_login_doubts_nobody(void **state)
{
	struct rig *rig = *state;

	say_that_luns_changed(rig);
	log_in_to_two(state);
	assert_int_equal(rig->doubts, 0);
}

/* ---- many LUNs ---- */

#define CHECK_COMMANDS 3
#define TURNS 32

static bool has_all_maps(struct rig *rig)
{
	return status_of(rig).maps_ok == RIG_LUNS && status_of(rig).paths_usable == 4 * RIG_LUNS;
}

static bool each_was_asked(struct rig *rig)
{
	for (size_t i = 0; i < RIG_LUNS; i++)
		for (size_t j = 0; j < rig->maps[i].path_count; j++)
			if (rig->maps[i].paths[j].doubts < rig->doubts)
				return false;
	return true;
}

static bool one_session_is_out(struct rig *rig)
{
	return status_of(rig).paths_usable == 3 * RIG_LUNS;
}

static struct rig *log_in_to_many(void **state)
{
	struct rig *rig = *state;

	for (uint8_t lun = 0; lun < RIG_LUNS; lun++)
		rig->units[lun] = (struct rig_unit){ .present = true, .naa = lun + 1, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig_run(rig, has_all_maps);
	rig->most_out = 0;
	return rig;
}

static void many_units_take_turns(void **state)
{
	struct rig *rig = log_in_to_many(state);

	rig_doubt(rig, 1);
	rig_run(rig, each_was_asked);
	assert_in_range(rig->most_out, TURNS, TURNS * CHECK_COMMANDS + 2); /* plus REPORT LUNS */
	assert_true(has_all_maps(rig));
}

static void a_silent_port_has_more_asked_at_once(void **state)
{
	struct rig *rig = log_in_to_many(state);

	rig->sessions[1].deaf = true;
	rig_doubt(rig, 1);
	rig_run(rig, one_session_is_out);
	assert_true(rig->most_out > TURNS * CHECK_COMMANDS + 2);
}

static bool has_sent(struct rig *rig)
{
	return rig->most_out >= TURNS;
}

static void turns_that_are_lost_with_a_connection_are_given_anew(void **state)
{
	struct rig *rig = log_in_to_many(state);

	rig_doubt(rig, 1);
	rig_run(rig, has_sent);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_all_maps);
	rig_doubt(rig, 1);
	rig_run(rig, each_was_asked);
	assert_true(has_all_maps(rig));
}

#define SLOW_TURNS 8

static bool has_sent_any(struct rig *rig)
{
	return rig->most_out > 0;
}

static void late_answers_make_fewer_turns_for_a_while(void **state)
{
	struct rig *rig = log_in_to_many(state);

	rig->stall_ms = 1100;
	rig_doubt(rig, 1);
	rig_run(rig, has_sent);
	rig->most_out = 0;
	rig_run(rig, has_sent_any);
	assert_in_range(rig->most_out, SLOW_TURNS * CHECK_COMMANDS, SLOW_TURNS * CHECK_COMMANDS + 2);
	rig_run(rig, each_was_asked);
	rig_doubt(rig, 1);
	rig_run(rig, each_was_asked);
	assert_true(rig->most_out > SLOW_TURNS * CHECK_COMMANDS + 2);
}

#define HUNG (RIG_LUNS - 8)

static bool the_hung_are_out(struct rig *rig)
{
	return status_of(rig).paths_usable == 4 * (RIG_LUNS - HUNG);
}

static bool the_hung_fill_a_line(struct rig *rig)
{
	unsigned int ignored = 0;

	for (size_t lun = 0; lun < HUNG; lun++)
		ignored += rig->units[lun].ignored;
	return ignored >= 4 * TURNS * CHECK_COMMANDS;
}

/*
 * Hung LUNs are checked repeatedly, and each check takes the full timeout. I/O to the healthy LUNs
 * waits for their own checks, so those must not queue behind the hung ones.
 */
static void units_that_hang_do_not_keep_the_others_waiting(void **state)
{
	struct rig *rig = log_in_to_many(state);

	for (size_t lun = 0; lun < HUNG; lun++)
		rig->units[lun].timed_out = true;
	rig_doubt(rig, 1);
	rig_run(rig, the_hung_are_out);
	for (size_t lun = 0; lun < HUNG; lun++)
		rig->units[lun].silent = true;
	rig_run(rig, the_hung_fill_a_line);
	rig_doubt(rig, 1);
	rig_run(rig, each_was_asked);
	assert_true(the_hung_are_out(rig));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_doubt_has_all_units_asked_and_is_no_news),
		ROW(the_newest_doubt_counts_whichever_is_told_last),
		ROW(a_unit_that_is_busy_is_no_other),
		ROW(who_it_is_counts_before_the_disk_is_read),
		ROW(a_unit_that_is_gone_is_one_doubt),
		ROW(what_one_unit_hears_finds_another_that_was_replaced),
		ROW(the_word_is_heard_before_the_next_list),
		ROW(what_a_new_unit_says_has_all_asked),
		ROW(a_controller_repeats_what_is_known),
		ROW(each_check_asks_who_the_unit_is),
		ROW(units_are_asked_in_turn_where_none_hears_of_others),
		ROW(a_login_doubts_nobody),
		ROW(many_units_take_turns),
		ROW(a_silent_port_has_more_asked_at_once),
		ROW(turns_that_are_lost_with_a_connection_are_given_anew),
		ROW(late_answers_make_fewer_turns_for_a_while),
		ROW(units_that_hang_do_not_keep_the_others_waiting),
	};

	return cmocka_run_group_tests_name("manager doubts", tests, NULL, NULL);
}
