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
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "unit/pathd/manager/manager-fixture-planes.h"

#define OLD_NAA 2 /* last NAA byte of LUN 1 */
#define NEW_NAA 9

static bool has_two_maps(struct fixture *fixture)
{
	return status_of(fixture).maps_ok == 2 && status_of(fixture).paths_usable == 8;
}

/* Log in to four portals with two LUNs. */
static struct fixture *log_in_to_two(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = OLD_NAA, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_two_maps);
	return fixture;
}

static bool has_one_map(struct fixture *fixture)
{
	return status_of(fixture).maps == 1 && status_of(fixture).paths_usable == 4;
}

static bool both_luns_revalidated(struct fixture *fixture)
{
	for (size_t i = 0; i < 2; i++) {
		const struct fixture_map *map = &fixture->maps[i];

		for (size_t j = 0; j < map->path_count; j++)
			if (map->paths[j].revalidation_seq < fixture->revalidation_seq)
				return false;
	}
	return true;
}

static void count(void *owner, const struct manager_event *event)
{
	(*(size_t *)owner)++;
}

static size_t count_events(struct fixture *fixture)
{
	struct manager_subscription *subscription;
	size_t events = 0;

	subscription = manager_subscribe(fixture->manager, 0, count, &events);
	manager_unsubscribe(subscription);
	return events;
}

static void lun_change_revalidates_all_luns_without_events(void **state)
{
	struct fixture *fixture = log_in_to_two(state);
	const unsigned int publications = fixture->maps[0].publications;
	const size_t events = count_events(fixture);

	fixture_report_lun_change(fixture, 2);
	assert_false(both_luns_revalidated(fixture));
	fixture_run(fixture, both_luns_revalidated);
	assert_int_equal(count_events(fixture), events);
	assert_int_equal(fixture->maps[0].path_count, 4);
	assert_int_equal(fixture->maps[1].path_count, 4);
	assert_in_range(fixture->maps[0].publications - publications, 1, 4);
}

/* Session 1 saw LUN changes 1 and 3 and reports them as one event. Session 2 saw change 2. */
static void newest_lun_change_applies_in_any_report_order(void **state)
{
	struct fixture *fixture = log_in_to_two(state);

	fixture->revalidation_seq = 3;
	fixture->events->session_luns_suspect(fixture->manager, 1, 3);
	fixture->events->session_luns_suspect(fixture->manager, 2, 2);
	fixture_run(fixture, both_luns_revalidated);
}

static void busy_lun_is_not_treated_as_replaced(void **state)
{
	struct fixture *fixture = log_in_to_two(state);
	const size_t events = count_events(fixture);

	fixture->luns[1].busy_pages = 3;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, both_luns_revalidated);
	assert_int_equal(fixture->luns[1].busy_pages, 0);
	assert_int_equal(fixture->revalidation_seq, 1);
	assert_int_equal(count_events(fixture), events);
}

static void revalidation_does_not_wait_for_test_read(void **state)
{
	struct fixture *fixture = log_in_to_two(state);

	fixture->config->map.verify_with = CONFIG_VERIFY_READ;
	fixture->reads_wait = true;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, both_luns_revalidated);
	assert_int_equal(status_of(fixture).paths_usable, 8);
}

static uint32_t old_id; /* map id of LUN 1 */

static bool old_map_was_replaced(struct fixture *fixture)
{
	return !fixture_map_by_id(fixture, old_id) && has_two_maps(fixture);
}

static bool old_map_was_replaced_alone(struct fixture *fixture)
{
	return !fixture_map_by_id(fixture, old_id) && has_one_map(fixture);
}

/* Each of the four sessions detects the removal, which must not start further revalidations. */
static void removed_lun_causes_only_one_revalidation(void **state)
{
	struct fixture *fixture = log_in_to_two(state);

	fixture->luns[1].present = false;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, has_one_map);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture->revalidation_seq, 1);
}

/* Replace LUN 1 on all paths without raising a unit attention. */
static void replace_lun_silently(struct fixture *fixture)
{
	old_id = fixture->maps[1].id;
	fixture->luns[1].naa = NEW_NAA;
}

static void revalidation_detects_silently_replaced_lun(void **state)
{
	struct fixture *fixture = log_in_to_two(state);

	replace_lun_silently(fixture);
	fixture_report_lun_change(fixture, 3);
	fixture_run(fixture, old_map_was_replaced);
}

static void raise_luns_changed_ua(struct fixture *fixture)
{
	fixture->luns[0].attention_asc = 0x3f;
	fixture->luns[0].attention_ascq = 0x0e;
	for (size_t i = 0; i < FIXTURE_SESSIONS; i++)
		fixture->sessions[i].attention_due = true;
}

/* REPORT LUNS would clear the unit attention before the manager has seen it. */
static void unit_attention_is_read_before_report_luns(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.timers.nop_interval_ms = 600000;
	fixture->config->session.scan_interval_ms = 100;
	log_in_to_two(state);
	fixture->report_luns_clears_ua = true;
	replace_lun_silently(fixture);
	raise_luns_changed_ua(fixture);
	fixture_run(fixture, old_map_was_replaced);
}

static bool old_lun_has_no_map(struct fixture *fixture)
{
	return !fixture_map_by_id(fixture, old_id);
}

/* Since SPC-4, the new LUN may be the only one that reports the change. */
static void unit_attention_of_new_lun_revalidates_all_luns(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.timers.nop_interval_ms = 600000;
	fixture->config->session.scan_interval_ms = 100;
	log_in_to_two(state);
	replace_lun_silently(fixture);
	raise_luns_changed_ua(fixture);
	fixture->luns[2] = fixture->luns[0];
	fixture->luns[2].naa = 3;
	fixture->luns[0].attention_asc = 0;
	fixture_run(fixture, old_lun_has_no_map);
}

static bool all_have_listed(struct fixture *fixture)
{
	return fixture->lists >= FIXTURE_PORTALS;
}

/* If LUN 0 is a controller, it has a unit attention for the same change. */
static void controller_lun_causes_no_second_revalidation(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].device_type = 0x0c;
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = OLD_NAA, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_one_map);
	raise_luns_changed_ua(fixture);
	fixture->lists = 0;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, all_have_listed);
	assert_int_equal(fixture->revalidation_seq, 1);
}

static void periodic_path_check_detects_replaced_lun(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.verify_interval_ms = 50;
	fixture_restart(fixture); /* paths without a map use the value from startup */
	log_in_to_two(state);
	replace_lun_silently(fixture);
	fixture_run(fixture, old_map_was_replaced);
}

/* The kernel data plane reports a change in this way if it follows another one closely. */
static void repeated_report_detects_replaced_lun_without_periodic_checks(void **state)
{
	struct fixture *fixture = log_in_to_two(state);

	fixture->config->map.verify_interval_ms = 0;
	replace_lun_silently(fixture);
	fixture->events->session_luns_suspect(fixture->manager, 1, 0);
	run_ms(fixture, 2500);
	assert_true(old_map_was_replaced(fixture));
}

static void default_checks_detect_replaced_lun_within_a_minute(void **state)
{
	struct fixture *fixture = log_in_to_two(state);

	fixture->inquiries = 0;
	run_ms(fixture, 22000);
	run_ms(fixture, 22000);
	assert_int_equal(fixture->inquiries, 0);
	replace_lun_silently(fixture);
	run_ms(fixture, 19000);
	assert_true(old_map_was_replaced(fixture));
}

static void without_lun_0_polling_detects_replaced_lun(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.timers.nop_interval_ms = 100;
	log_in_to_two(state);
	fixture->luns[0].present = false;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, has_one_map);
	replace_lun_silently(fixture);
	fixture_run(fixture, old_map_was_replaced_alone);
}

/* A unit attention during path initialization predates any use of the LUN. */
static void unit_attention_at_login_causes_no_revalidation(void **state)
{
	struct fixture *fixture = *state;

	raise_luns_changed_ua(fixture);
	log_in_to_two(state);
	assert_int_equal(fixture->revalidation_seq, 0);
}

/* ---- many LUNs ---- */

#define CHECK_COMMANDS 3
#define CHECK_SLOTS 32

static bool has_all_maps(struct fixture *fixture)
{
	return status_of(fixture).maps_ok == FIXTURE_LUNS &&
	       status_of(fixture).paths_usable == 4 * FIXTURE_LUNS;
}

static bool all_luns_revalidated(struct fixture *fixture)
{
	for (size_t i = 0; i < FIXTURE_LUNS; i++)
		for (size_t j = 0; j < fixture->maps[i].path_count; j++)
			if (fixture->maps[i].paths[j].revalidation_seq < fixture->revalidation_seq)
				return false;
	return true;
}

static bool one_session_has_no_paths(struct fixture *fixture)
{
	return status_of(fixture).paths_usable == 3 * FIXTURE_LUNS;
}

static struct fixture *log_in_to_many(void **state)
{
	struct fixture *fixture = *state;

	for (uint8_t lun = 0; lun < FIXTURE_LUNS; lun++)
		fixture->luns[lun] =
			(struct fixture_lun){ .present = true, .naa = lun + 1, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_all_maps);
	fixture->max_batch_commands = 0;
	return fixture;
}

static void concurrent_checks_per_session_are_limited(void **state)
{
	struct fixture *fixture = log_in_to_many(state);

	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, all_luns_revalidated);
	assert_in_range(fixture->max_batch_commands, CHECK_SLOTS,
			CHECK_SLOTS * CHECK_COMMANDS + 2); /* plus REPORT LUNS */
	assert_true(has_all_maps(fixture));
}

static void unresponsive_port_gets_more_concurrent_checks(void **state)
{
	struct fixture *fixture = log_in_to_many(state);

	fixture->sessions[1].deaf = true;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, one_session_has_no_paths);
	assert_true(fixture->max_batch_commands > CHECK_SLOTS * CHECK_COMMANDS + 2);
}

static bool sent_full_batch(struct fixture *fixture)
{
	return fixture->max_batch_commands >= CHECK_SLOTS;
}

static void connection_loss_releases_check_slots(void **state)
{
	struct fixture *fixture = log_in_to_many(state);

	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, sent_full_batch);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_all_maps);
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, all_luns_revalidated);
	assert_true(has_all_maps(fixture));
}

#define SLOW_CHECK_SLOTS 8

static bool has_sent_any(struct fixture *fixture)
{
	return fixture->max_batch_commands > 0;
}

static void slow_responses_temporarily_reduce_check_slots(void **state)
{
	struct fixture *fixture = log_in_to_many(state);

	fixture->stall_ms = 1100;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, sent_full_batch);
	fixture->max_batch_commands = 0;
	fixture_run(fixture, has_sent_any);
	assert_in_range(fixture->max_batch_commands, SLOW_CHECK_SLOTS * CHECK_COMMANDS,
			SLOW_CHECK_SLOTS * CHECK_COMMANDS + 2);
	fixture_run(fixture, all_luns_revalidated);
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, all_luns_revalidated);
	assert_true(fixture->max_batch_commands > SLOW_CHECK_SLOTS * CHECK_COMMANDS + 2);
}

#define HUNG (FIXTURE_LUNS - 8)

static bool hung_luns_are_failed(struct fixture *fixture)
{
	return status_of(fixture).paths_usable == 4 * (FIXTURE_LUNS - HUNG);
}

static bool hung_luns_fill_check_queue(struct fixture *fixture)
{
	unsigned int ignored = 0;

	for (size_t lun = 0; lun < HUNG; lun++)
		ignored += fixture->luns[lun].ignored;
	return ignored >= 4 * CHECK_SLOTS * CHECK_COMMANDS;
}

/*
 * Hung LUNs are checked repeatedly, and each check takes the full timeout. I/O to the healthy LUNs
 * waits for their own checks, so those must not queue behind the hung ones.
 */
static void hung_luns_do_not_delay_checks_of_healthy_luns(void **state)
{
	struct fixture *fixture = log_in_to_many(state);

	for (size_t lun = 0; lun < HUNG; lun++)
		fixture->luns[lun].timed_out = true;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, hung_luns_are_failed);
	for (size_t lun = 0; lun < HUNG; lun++)
		fixture->luns[lun].silent = true;
	fixture_run(fixture, hung_luns_fill_check_queue);
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, all_luns_revalidated);
	assert_true(hung_luns_are_failed(fixture));
}

static void run_seconds(struct fixture *fixture, unsigned int seconds)
{
	while (seconds-- > 0)
		run_ms(fixture, 1000);
}

static unsigned int scans_in_two_minutes(struct fixture *fixture)
{
	const unsigned int before = fixture->lists;

	run_seconds(fixture, 120);
	return fixture->lists - before;
}

static void sessions_of_a_target_share_one_scan_in_each_interval(void **state)
{
	struct fixture *fixture = log_in_to_two(state);

	assert_int_equal(scans_in_two_minutes(fixture), 4);
	take_down(fixture, 2);
	assert_int_equal(scans_in_two_minutes(fixture), 4);
}

static void sessions_that_show_different_luns_all_scan(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = OLD_NAA, .blocks = 4096 };
	fixture->views[3].hidden_luns = 1 << 1;
	fixture_log_in(fixture, NULL);
	run_seconds(fixture, 1);
	assert_int_equal(scans_in_two_minutes(fixture), 16);
}

static void lun_that_one_scan_finds_gets_all_its_paths(void **state)
{
	struct fixture *fixture = log_in_to_two(state);

	fixture->luns[2] = (struct fixture_lun){ .present = true, .naa = NEW_NAA, .blocks = 4096 };
	run_seconds(fixture, 31);
	assert_int_equal(status_of(fixture).paths_usable, 12);
}

static void backlog_delays_routine_work_but_no_revalidation(void **state)
{
	struct fixture *fixture = log_in_to_two(state);
	unsigned int commands;

	fixture->kernel.has_backlog = true;
	run_seconds(fixture, 5);
	commands = fixture->commands;
	run_seconds(fixture, 60);
	assert_int_equal(fixture->commands, commands);
	fixture_report_lun_change(fixture, 1);
	run_seconds(fixture, 5);
	assert_true(both_luns_revalidated(fixture));
	commands = fixture->commands;
	fixture->kernel.has_backlog = false;
	run_seconds(fixture, 1);
	assert_true(fixture->commands >= commands + 8);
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
		ROW(repeated_report_detects_replaced_lun_without_periodic_checks),
		ROW(default_checks_detect_replaced_lun_within_a_minute),
		ROW(without_lun_0_polling_detects_replaced_lun),
		ROW(unit_attention_at_login_causes_no_revalidation),
		ROW(concurrent_checks_per_session_are_limited),
		ROW(unresponsive_port_gets_more_concurrent_checks),
		ROW(connection_loss_releases_check_slots),
		ROW(slow_responses_temporarily_reduce_check_slots),
		ROW(hung_luns_do_not_delay_checks_of_healthy_luns),
		BOTH_PLANES(sessions_of_a_target_share_one_scan_in_each_interval),
		BOTH_PLANES(sessions_that_show_different_luns_all_scan),
		BOTH_PLANES(lun_that_one_scan_finds_gets_all_its_paths),
		KERNEL_ROW(backlog_delays_routine_work_but_no_revalidation),
	};

	return cmocka_run_group_tests_name("manager LUN revalidation", tests, NULL, NULL);
}
