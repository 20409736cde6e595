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
#include "manager-fixture-checks.h"

#define OLD_NAA 2 /* last NAA byte of LUN 1 */
#define NEW_NAA 9

static bool has_two_maps(struct rig *rig)
{
	return status_of(rig).maps_ok == 2 && status_of(rig).paths_usable == 8;
}

/* Log in to four portals with two LUNs. */
static struct rig *log_in_to_two(void **state)
{
	struct rig *rig = *state;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = OLD_NAA, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig_run(rig, has_two_maps);
	return rig;
}

static bool has_one_map(struct rig *rig)
{
	return status_of(rig).maps == 1 && status_of(rig).paths_usable == 4;
}

static bool both_luns_revalidated(struct rig *rig)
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

static void lun_change_revalidates_all_luns_without_events(void **state)
{
	struct rig *rig = log_in_to_two(state);
	const unsigned int publications = rig->maps[0].publications;
	const size_t events = count_events(rig);

	rig_report_lun_change(rig, 2);
	assert_false(both_luns_revalidated(rig));
	rig_run(rig, both_luns_revalidated);
	assert_int_equal(count_events(rig), events);
	assert_int_equal(rig->maps[0].path_count, 4);
	assert_int_equal(rig->maps[1].path_count, 4);
	assert_in_range(rig->maps[0].publications - publications, 1, 4);
}

/* Session 1 saw LUN changes 1 and 3 and reports them as one event. Session 2 saw change 2. */
static void newest_lun_change_applies_in_any_report_order(void **state)
{
	struct rig *rig = log_in_to_two(state);

	rig->doubts = 3;
	rig->events->session_luns_suspect(rig->manager, 1, 3);
	rig->events->session_luns_suspect(rig->manager, 2, 2);
	rig_run(rig, both_luns_revalidated);
}

static void busy_lun_is_not_treated_as_replaced(void **state)
{
	struct rig *rig = log_in_to_two(state);
	const size_t events = count_events(rig);

	rig->units[1].busy_pages = 3;
	rig_report_lun_change(rig, 1);
	rig_run(rig, both_luns_revalidated);
	assert_int_equal(rig->units[1].busy_pages, 0);
	assert_int_equal(rig->doubts, 1);
	assert_int_equal(count_events(rig), events);
}

static void revalidation_does_not_wait_for_test_read(void **state)
{
	struct rig *rig = log_in_to_two(state);

	rig->config->map.verify_with = CONFIG_VERIFY_READ;
	rig->reads_wait = true;
	rig_report_lun_change(rig, 1);
	rig_run(rig, both_luns_revalidated);
	assert_int_equal(status_of(rig).paths_usable, 8);
}

static uint32_t old_id; /* map id of LUN 1 */

static bool old_map_was_replaced(struct rig *rig)
{
	return !rig_map_by_id(rig, old_id) && has_two_maps(rig);
}

static bool old_map_was_replaced_alone(struct rig *rig)
{
	return !rig_map_by_id(rig, old_id) && has_one_map(rig);
}

/* Each of the four sessions detects the removal, which must not start further revalidations. */
static void removed_lun_causes_only_one_revalidation(void **state)
{
	struct rig *rig = log_in_to_two(state);

	rig->units[1].present = false;
	rig_report_lun_change(rig, 1);
	rig_run(rig, has_one_map);
	rig_run(rig, NULL);
	assert_int_equal(rig->doubts, 1);
}

/* Replace LUN 1 on all paths without raising a unit attention. */
static void replace_lun_silently(struct rig *rig)
{
	old_id = rig->maps[1].id;
	rig->units[1].naa = NEW_NAA;
}

static void revalidation_detects_silently_replaced_lun(void **state)
{
	struct rig *rig = log_in_to_two(state);

	replace_lun_silently(rig);
	rig_report_lun_change(rig, 3);
	rig_run(rig, old_map_was_replaced);
}

static void raise_luns_changed_ua(struct rig *rig)
{
	rig->units[0].attention_asc = 0x3f;
	rig->units[0].attention_ascq = 0x0e;
	for (size_t i = 0; i < RIG_SESSIONS; i++)
		rig->sessions[i].attention_due = true;
}

/* REPORT LUNS would clear the unit attention before the manager has seen it. */
static void unit_attention_is_read_before_report_luns(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.nop_interval_ms = 600000;
	rig->config->session.scan_interval_ms = 100;
	log_in_to_two(state);
	rig->report_luns_clears_ua = true;
	replace_lun_silently(rig);
	raise_luns_changed_ua(rig);
	rig_run(rig, old_map_was_replaced);
}

static bool old_lun_has_no_map(struct rig *rig)
{
	return !rig_map_by_id(rig, old_id);
}

/* Since SPC-4, the new LUN may be the only one that reports the change. */
static void unit_attention_of_new_lun_revalidates_all_luns(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.nop_interval_ms = 600000;
	rig->config->session.scan_interval_ms = 100;
	log_in_to_two(state);
	replace_lun_silently(rig);
	raise_luns_changed_ua(rig);
	rig->units[2] = rig->units[0];
	rig->units[2].naa = 3;
	rig->units[0].attention_asc = 0;
	rig_run(rig, old_lun_has_no_map);
}

static bool all_have_listed(struct rig *rig)
{
	return rig->lists >= RIG_PORTALS;
}

/* If LUN 0 is a controller, it has a unit attention for the same change. */
static void controller_lun_causes_no_second_revalidation(void **state)
{
	struct rig *rig = *state;

	rig->units[0].device_type = 0x0c;
	rig->units[1] = (struct rig_lun){ .present = true, .naa = OLD_NAA, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig_run(rig, has_one_map);
	raise_luns_changed_ua(rig);
	rig->lists = 0;
	rig_report_lun_change(rig, 1);
	rig_run(rig, all_have_listed);
	assert_int_equal(rig->doubts, 1);
}

static void periodic_path_check_detects_replaced_lun(void **state)
{
	struct rig *rig = *state;

	rig->config->map.verify_interval_ms = 50;
	rig_restart(rig); /* paths without a map use the value from startup */
	log_in_to_two(state);
	replace_lun_silently(rig);
	rig_run(rig, old_map_was_replaced);
}

static void without_lun_0_polling_detects_replaced_lun(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.nop_interval_ms = 100;
	log_in_to_two(state);
	rig->units[0].present = false;
	rig_report_lun_change(rig, 1);
	rig_run(rig, has_one_map);
	replace_lun_silently(rig);
	rig_run(rig, old_map_was_replaced_alone);
}

/* A unit attention during path initialization predates any use of the LUN. */
static void unit_attention_at_login_causes_no_revalidation(void **state)
{
	struct rig *rig = *state;

	raise_luns_changed_ua(rig);
	log_in_to_two(state);
	assert_int_equal(rig->doubts, 0);
}

/* ---- many LUNs ---- */

#define CHECK_COMMANDS 3
#define CHECK_SLOTS 32

static bool has_all_maps(struct rig *rig)
{
	return status_of(rig).maps_ok == RIG_LUNS && status_of(rig).paths_usable == 4 * RIG_LUNS;
}

static bool all_luns_revalidated(struct rig *rig)
{
	for (size_t i = 0; i < RIG_LUNS; i++)
		for (size_t j = 0; j < rig->maps[i].path_count; j++)
			if (rig->maps[i].paths[j].doubts < rig->doubts)
				return false;
	return true;
}

static bool one_session_has_no_paths(struct rig *rig)
{
	return status_of(rig).paths_usable == 3 * RIG_LUNS;
}

static struct rig *log_in_to_many(void **state)
{
	struct rig *rig = *state;

	for (uint8_t lun = 0; lun < RIG_LUNS; lun++)
		rig->units[lun] =
			(struct rig_lun){ .present = true, .naa = lun + 1, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig_run(rig, has_all_maps);
	rig->max_batch_commands = 0;
	return rig;
}

static void concurrent_checks_per_session_are_limited(void **state)
{
	struct rig *rig = log_in_to_many(state);

	rig_report_lun_change(rig, 1);
	rig_run(rig, all_luns_revalidated);
	assert_in_range(rig->max_batch_commands, CHECK_SLOTS,
			CHECK_SLOTS * CHECK_COMMANDS + 2); /* plus REPORT LUNS */
	assert_true(has_all_maps(rig));
}

static void unresponsive_port_gets_more_concurrent_checks(void **state)
{
	struct rig *rig = log_in_to_many(state);

	rig->sessions[1].deaf = true;
	rig_report_lun_change(rig, 1);
	rig_run(rig, one_session_has_no_paths);
	assert_true(rig->max_batch_commands > CHECK_SLOTS * CHECK_COMMANDS + 2);
}

static bool sent_full_batch(struct rig *rig)
{
	return rig->max_batch_commands >= CHECK_SLOTS;
}

static void connection_loss_releases_check_slots(void **state)
{
	struct rig *rig = log_in_to_many(state);

	rig_report_lun_change(rig, 1);
	rig_run(rig, sent_full_batch);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_all_maps);
	rig_report_lun_change(rig, 1);
	rig_run(rig, all_luns_revalidated);
	assert_true(has_all_maps(rig));
}

#define SLOW_CHECK_SLOTS 8

static bool has_sent_any(struct rig *rig)
{
	return rig->max_batch_commands > 0;
}

static void slow_responses_temporarily_reduce_check_slots(void **state)
{
	struct rig *rig = log_in_to_many(state);

	rig->stall_ms = 1100;
	rig_report_lun_change(rig, 1);
	rig_run(rig, sent_full_batch);
	rig->max_batch_commands = 0;
	rig_run(rig, has_sent_any);
	assert_in_range(rig->max_batch_commands, SLOW_CHECK_SLOTS * CHECK_COMMANDS,
			SLOW_CHECK_SLOTS * CHECK_COMMANDS + 2);
	rig_run(rig, all_luns_revalidated);
	rig_report_lun_change(rig, 1);
	rig_run(rig, all_luns_revalidated);
	assert_true(rig->max_batch_commands > SLOW_CHECK_SLOTS * CHECK_COMMANDS + 2);
}

#define HUNG (RIG_LUNS - 8)

static bool hung_luns_are_failed(struct rig *rig)
{
	return status_of(rig).paths_usable == 4 * (RIG_LUNS - HUNG);
}

static bool hung_luns_fill_check_queue(struct rig *rig)
{
	unsigned int ignored = 0;

	for (size_t lun = 0; lun < HUNG; lun++)
		ignored += rig->units[lun].ignored;
	return ignored >= 4 * CHECK_SLOTS * CHECK_COMMANDS;
}

/*
 * Hung LUNs are checked repeatedly, and each check takes the full timeout. I/O to the healthy LUNs
 * waits for their own checks, so those must not queue behind the hung ones.
 */
static void hung_luns_do_not_delay_checks_of_healthy_luns(void **state)
{
	struct rig *rig = log_in_to_many(state);

	for (size_t lun = 0; lun < HUNG; lun++)
		rig->units[lun].timed_out = true;
	rig_report_lun_change(rig, 1);
	rig_run(rig, hung_luns_are_failed);
	for (size_t lun = 0; lun < HUNG; lun++)
		rig->units[lun].silent = true;
	rig_run(rig, hung_luns_fill_check_queue);
	rig_report_lun_change(rig, 1);
	rig_run(rig, all_luns_revalidated);
	assert_true(hung_luns_are_failed(rig));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(lun_change_revalidates_all_luns_without_events),
		ROW(newest_lun_change_applies_in_any_report_order),
		ROW(busy_lun_is_not_treated_as_replaced),
		ROW(revalidation_does_not_wait_for_test_read),
		ROW(removed_lun_causes_only_one_revalidation),
		ROW(revalidation_detects_silently_replaced_lun),
		ROW(unit_attention_is_read_before_report_luns),
		ROW(unit_attention_of_new_lun_revalidates_all_luns),
		ROW(controller_lun_causes_no_second_revalidation),
		ROW(periodic_path_check_detects_replaced_lun),
		ROW(without_lun_0_polling_detects_replaced_lun),
		ROW(unit_attention_at_login_causes_no_revalidation),
		ROW(concurrent_checks_per_session_are_limited),
		ROW(unresponsive_port_gets_more_concurrent_checks),
		ROW(connection_loss_releases_check_slots),
		ROW(slow_responses_temporarily_reduce_check_slots),
		ROW(hung_luns_do_not_delay_checks_of_healthy_luns),
	};

	return cmocka_run_group_tests_name("manager LUN revalidation", tests, NULL, NULL);
}
