/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests when a volume report begins and ends, and that it outlasts the daemon and its path. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-devices.h"
#include "maps/in-use.h"
#include "util/run-state.h"

static void add_report(struct fixture *fixture, enum report_kind kind, uint64_t limit)
{
	struct volume_report report = { .kind = kind, .limit = limit };

	strcpy(report.device, devices.volume);
	volume_reports_add(fixture->manager, &report);
}

static uint64_t after_ms(struct fixture *fixture, uint64_t ms)
{
	return now_us(fixture) / 1000 + ms;
}

static void set_in_use(struct fixture *fixture, bool in_use)
{
	devices.has_user = in_use;
	fixture->kernel.users = in_use;
	fixture->kernel.held_session = in_use && !fixture_map(fixture, NULL) ? 1 : 0;
	if (volume_of(fixture).map)
		map_refresh_users(volume_of(fixture).map);
}

static void run_two_ticks(struct fixture *fixture)
{
	run_ms(fixture, 2 * REPORT_TICK_MS);
}

/* pathd polls the size and the write protection with each path check. */
static void run_until_polled(struct fixture *fixture)
{
	pass_ms(fixture, 70000);
}

static void set_write_protection(struct fixture *fixture, bool protected)
{
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture->views[id].write_protected = protected;
	run_until_polled(fixture);
}

struct ownerless {
	size_t count;
	enum cause cause;
	enum condition_kind condition;
	uint64_t since_us;
	char map[32], device[32];
};

static void keep_ownerless(void *owner, const struct ownerless_report *report)
{
	struct ownerless *last = owner;

	last->count++;
	last->cause = report->cause;
	last->condition = report->condition;
	last->since_us = report->since_us;
	snprintf(last->map, sizeof(last->map), "%s", report->map ?: "");
	snprintf(last->device, sizeof(last->device), "%s", report->device);
}

static struct ownerless ownerless_of(struct fixture *fixture)
{
	struct ownerless last = { 0 };

	volume_reports_visit_ownerless(fixture->manager, keep_ownerless, &last);
	return last;
}

/* ---- volumes ---- */

static void map_is_a_volume_but_its_path_is_not(void **state)
{
	struct fixture *fixture = *state;
	struct volume volume = volume_of(fixture);

	assert_ptr_equal(volume.record, volume.map->record);
	assert_null(volume.nexus);
	assert_false(volume_find(fixture->manager, PLAIN_DISK, &volume));
	assert_false(volume_find(fixture->manager, "dm-99", &volume));
	fixture->kernel.held_session = 1;
	volume_reports_add_disk(nexus_by_id(fixture->manager, 1), 0, REPORT_UNMAPPED, 0);
	run_two_ticks(fixture);
	assert_int_equal(problem_count(fixture), 0);
}

static void plain_disk_is_a_volume(void **state)
{
	struct fixture *fixture = *state;
	struct volume volume = volume_of(fixture);

	assert_null(volume.record);
	assert_int_equal(volume.nexus->id, 1);
	assert_ptr_equal(volume.path->nexus, volume.nexus);
	assert_false(volume_find(fixture->manager, "sdb1", &volume));
}

/* ---- failed requests ---- */

static void renewed_report_lasts_until_its_new_limit(void **state)
{
	add_report(*state, REPORT_IO_FAILED, after_ms(*state, 5000));
	assert_true(has_condition(*state, CONDITION_IO_FAILED));
	assert_int_equal(ownerless_of(*state).count, 0);
	add_report(*state, REPORT_IO_FAILED, after_ms(*state, 10000));
	run_ms(*state, 9500);
	assert_true(has_condition(*state, CONDITION_IO_FAILED));
	assert_int_equal(count_events_of(*state, EVENT_IO_FAILED), 1);
	run_ms(*state, 500 + REPORT_TICK_MS);
	assert_false(has_condition(*state, CONDITION_IO_FAILED));
}

static void reports_of_different_kinds_are_independent(void **state)
{
	add_report(*state, REPORT_IO_FAILED, after_ms(*state, 20000));
	add_report(*state, REPORT_OUT_OF_SPACE, after_ms(*state, 1000));
	run_two_ticks(*state);
	assert_true(has_condition(*state, CONDITION_IO_FAILED));
	assert_false(has_condition(*state, CONDITION_OUT_OF_SPACE));
}

static void report_ends_if_the_name_belongs_to_a_new_device(void **state)
{
	add_report(*state, REPORT_IO_FAILED, after_ms(*state, 60000));
	devices.id = -EMFILE;
	run_two_ticks(*state);
	assert_true(has_condition(*state, CONDITION_IO_FAILED));
	devices.id = 2;
	run_ms(*state, REPORT_TICK_MS);
	assert_false(has_condition(*state, CONDITION_IO_FAILED));
}

static void missing_device_gets_no_report(void **state)
{
	devices.id = -ENOENT;
	add_report(*state, REPORT_IO_FAILED, after_ms(*state, 60000));
	devices.id = 1;
	run_two_ticks(*state);
	assert_int_equal(problem_count(*state), 0);
}

static void report_outlasts_a_restart_but_an_ended_one_does_not(void **state)
{
	struct fixture *fixture = *state;

	add_report(fixture, REPORT_MEDIUM_ERROR, after_ms(fixture, 20000));
	add_report(fixture, REPORT_CONFLICT, after_ms(fixture, 20000));
	fixture_restart(fixture);
	run_two_ticks(fixture);
	assert_true(has_condition(fixture, CONDITION_MEDIUM_ERROR));
	assert_true(has_condition(fixture, CONDITION_RESERVATION_CONFLICT));
	assert_false(has_condition(fixture, CONDITION_IO_FAILED));
	run_ms(fixture, 20000);
	assert_false(has_condition(fixture, CONDITION_MEDIUM_ERROR));
	fixture_restart(fixture);
	assert_int_equal(ownerless_of(fixture).count, 0);
}

static void report_is_shown_while_the_lun_is_not_identified(void **state)
{
	struct fixture *fixture = *state;
	struct ownerless before;

	add_report(fixture, REPORT_OUT_OF_SPACE, after_ms(fixture, 20000));
	fixture->luns[0].silent = true;
	fixture_restart(fixture);
	before = ownerless_of(fixture);
	run_two_ticks(fixture);
	assert_null(volume_of(fixture).path);
	assert_int_equal(ownerless_of(fixture).count, 1);
	assert_int_equal(ownerless_of(fixture).since_us, before.since_us);
	assert_int_equal(before.condition, CONDITION_OUT_OF_SPACE);
	assert_string_equal(before.device, PLAIN_DISK);
	assert_string_equal(before.map, "");
}

static void note_that_cannot_be_parsed_is_ignored(void **state)
{
	struct fixture *fixture = *state;

	run_state_set(fixture->run_state, run_key("report future " PLAIN_DISK " "),
		      "1 0 1 1 reason");
	run_state_set(fixture->run_state, run_key("report failed " PLAIN_DISK " "), "1 0");
	fixture_restart(fixture);
	assert_int_equal(ownerless_of(fixture).count, 0);
}

/* ---- changes of the LUN ---- */

static void write_protection_is_reported_until_the_lun_is_writable(void **state)
{
	set_in_use(*state, true);
	set_write_protection(*state, true);
	assert_true(has_condition(*state, CONDITION_WRITE_PROTECTED));
	set_write_protection(*state, false);
	assert_false(has_condition(*state, CONDITION_WRITE_PROTECTED));
}

static void write_protection_is_reported_until_the_last_user_stops(void **state)
{
	set_in_use(*state, true);
	set_write_protection(*state, true);
	set_in_use(*state, false);
	run_two_ticks(*state);
	assert_false(has_condition(*state, CONDITION_WRITE_PROTECTED));
	set_in_use(*state, true);
	run_two_ticks(*state);
	assert_false(has_condition(*state, CONDITION_WRITE_PROTECTED));
}

static void shrinking_is_reported_until_the_lun_has_its_old_size(void **state)
{
	struct fixture *fixture = *state;
	const uint64_t blocks = fixture->luns[0].blocks;

	set_in_use(fixture, true);
	add_report(fixture, REPORT_SHRUNK, blocks);
	run_two_ticks(fixture);
	assert_false(has_condition(fixture, CONDITION_SHRUNK));
	add_report(fixture, REPORT_SHRUNK, blocks + 1);
	assert_false(has_condition(fixture, CONDITION_SHRUNK)); /* the user may be udev */
	run_two_ticks(fixture);
	assert_true(has_condition(fixture, CONDITION_SHRUNK));
	fixture->luns[0].blocks++;
	run_until_polled(fixture);
	assert_false(has_condition(fixture, CONDITION_SHRUNK));
}

static void unknown_users_neither_begin_nor_end_a_report(void **state)
{
	struct fixture *fixture = *state;

	set_in_use(fixture, true);
	fixture->kernel.disks_unknown = 1000;
	add_report(fixture, REPORT_SHRUNK, UINT64_MAX);
	run_two_ticks(fixture);
	assert_int_equal(problem_count(fixture), 0);
	fixture->kernel.disks_unknown = 0;
	run_two_ticks(fixture);
	assert_true(has_condition(fixture, CONDITION_SHRUNK));
	fixture->kernel.disks_unknown = 1000;
	run_two_ticks(fixture);
	assert_true(has_condition(fixture, CONDITION_SHRUNK));
}

static void acknowledgement_ends_only_reports_that_depend_on_users(void **state)
{
	struct fixture *fixture = *state;
	const char *name = volume_of(fixture).map ? "mpath0" : PLAIN_DISK;

	set_in_use(fixture, true);
	set_write_protection(fixture, true);
	add_report(fixture, REPORT_IO_FAILED, after_ms(fixture, 60000));
	assert_int_equal(volume_reports_acknowledge(fixture->manager, "mpath9"), 0);
	assert_int_equal(volume_reports_acknowledge(fixture->manager, name), 1);
	assert_false(has_condition(fixture, CONDITION_WRITE_PROTECTED));
	add_report(fixture, REPORT_SHRUNK, UINT64_MAX);
	assert_int_equal(volume_reports_acknowledge(fixture->manager, NULL), 1);
	run_two_ticks(fixture);
	assert_false(has_condition(fixture, CONDITION_SHRUNK));
	assert_true(has_condition(fixture, CONDITION_IO_FAILED));
}

static void unmapped_disk_is_reported_until_it_has_a_path(void **state)
{
	struct fixture *fixture = *state;

	set_in_use(fixture, true);
	add_report(fixture, REPORT_UNMAPPED, 0);
	run_two_ticks(fixture);
	assert_int_equal(ownerless_of(fixture).count, 0);
	fixture->luns[0].silent = true;
	fixture_restart(fixture);
	run_two_ticks(fixture);
	add_report(fixture, REPORT_UNMAPPED, 0);
	run_two_ticks(fixture);
	assert_int_equal(ownerless_of(fixture).cause, CAUSE_LUN_UNMAPPED);
	fixture->luns[0].silent = false;
	fixture_restart(fixture);
	run_two_ticks(fixture);
	assert_int_equal(ownerless_of(fixture).count, 0);
}

/* ---- a disk that pathd deletes ---- */

static void delete_disk(struct fixture *fixture)
{
	devices.has_user = true;
	add_report(fixture, REPORT_REPLACED, after_ms(fixture, 10000));
	run_two_ticks(fixture);
	assert_int_equal(ownerless_of(fixture).count, 0);
	devices.id = -ENOENT;
	run_ms(fixture, 20000);
	assert_int_equal(ownerless_of(fixture).cause, CAUSE_LUN_REPLACED);
	assert_int_equal(count_events_of(fixture, EVENT_IO_FAILED), 1);
}

static void deleted_disk_is_reported_while_it_has_a_user(void **state)
{
	delete_disk(*state);
	devices.has_user = false;
	run_two_ticks(*state);
	assert_int_equal(ownerless_of(*state).count, 0);
}

static void deleted_disk_is_reported_until_its_name_is_reused(void **state)
{
	delete_disk(*state);
	devices.id = 2;
	run_ms(*state, REPORT_TICK_MS);
	assert_int_equal(ownerless_of(*state).count, 0);
}

static void disk_that_is_not_deleted_in_time_gets_no_report(void **state)
{
	devices.has_user = true;
	add_report(*state, REPORT_REPLACED, after_ms(*state, 1000));
	run_two_ticks(*state);
	devices.id = -ENOENT;
	run_two_ticks(*state);
	assert_int_equal(ownerless_of(*state).count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		MAP_ROW(map_is_a_volume_but_its_path_is_not),
		DISK_ROW(plain_disk_is_a_volume),
		VOLUME_ROWS(renewed_report_lasts_until_its_new_limit),
		MAP_ROW(reports_of_different_kinds_are_independent),
		VOLUME_ROWS(report_ends_if_the_name_belongs_to_a_new_device),
		MAP_ROW(missing_device_gets_no_report),
		VOLUME_ROWS(report_outlasts_a_restart_but_an_ended_one_does_not),
		DISK_ROW(report_is_shown_while_the_lun_is_not_identified),
		DISK_ROW(note_that_cannot_be_parsed_is_ignored),
		VOLUME_ROWS(write_protection_is_reported_until_the_lun_is_writable),
		VOLUME_ROWS(write_protection_is_reported_until_the_last_user_stops),
		VOLUME_ROWS(shrinking_is_reported_until_the_lun_has_its_old_size),
		DISK_ROW(unknown_users_neither_begin_nor_end_a_report),
		VOLUME_ROWS(acknowledgement_ends_only_reports_that_depend_on_users),
		DISK_ROW(unmapped_disk_is_reported_until_it_has_a_path),
		DISK_ROW(deleted_disk_is_reported_while_it_has_a_user),
		DISK_ROW(deleted_disk_is_reported_until_its_name_is_reused),
		DISK_ROW(disk_that_is_not_deleted_in_time_gets_no_report),
	};

	return cmocka_run_group_tests_name("manager: volume reports", tests, NULL, NULL);
}
