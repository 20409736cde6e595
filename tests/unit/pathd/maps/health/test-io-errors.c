/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests how the errors in the kernel's log become counts and conditions of maps and plain disks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/array.h"
#include "host/kernel-log.h"
#include "unit/pathd/manager/manager-fixture-devices.h"

#define CONFLICT "reservation conflict"

static unsigned int key_checks;

typeof(map_suspect_keys) __wrap_map_suspect_keys;
void __wrap_map_suspect_keys(struct map *map)
{
	key_checks++;
}

static void log_error_on(const char *device, const char *error, const char *operation)
{
	kernel_log("%s error, dev %s, sector 8 op 0x0:(%s) flags 0x0", error, device, operation);
}

static void fail_request(struct fixture *fixture, const char *error, const char *operation)
{
	log_error_on(devices.volume, error, operation);
	run_ms(fixture, 1);
}

static uint64_t error_count(struct fixture *fixture)
{
	const struct volume volume = volume_of(fixture);

	return volume.map ? volume.map->status.logged_errors : volume.path->logged_errors;
}

/* ---- failed requests ---- */

static void each_error_raises_its_own_condition_for_a_minute(void **state)
{
	static const struct {
		const char *error, *operation;
		enum condition_kind condition;
	} rows[] = {
		{ "I/O", "READ", CONDITION_IO_FAILED },
		{ "critical space allocation", "WRITE", CONDITION_OUT_OF_SPACE },
		{ CONFLICT, "FLUSH", CONDITION_RESERVATION_CONFLICT },
		{ "critical medium", "READ", CONDITION_MEDIUM_ERROR },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		fail_request(fixture, rows[i].error, rows[i].operation);
		assert_int_equal(error_count(fixture), i + 1);
		pass_ms(fixture, PLANE_ERROR_MS - 500);
		for (size_t k = 1; k < ARRAY_SIZE(rows); k++)
			assert_int_equal(has_condition(fixture, rows[k].condition), k == i);
		assert_int_equal(problem_count(fixture), 1);
		assert_string_equal(problem_field(fixture, 0, "io"), "fails");
		assert_true(has_condition(fixture, rows[i].condition));
		pass_ms(fixture, 500 + REPORT_TICK_MS);
		assert_int_equal(problem_count(fixture), 0);
	}
}

static void only_a_target_error_is_reported_as_a_rejection(void **state)
{
	fail_request(*state, "I/O", "WRITE");
	assert_non_null(strstr(reason_of(*state, CONDITION_IO_FAILED), "no reason"));
	fail_request(*state, "critical target", "WRITE");
	assert_non_null(strstr(reason_of(*state, CONDITION_IO_FAILED), "rejects"));
}

static void failed_discard_and_errors_of_other_devices_are_ignored(void **state)
{
	log_error_on("dm-99", "I/O", "WRITE");
	log_error_on("sdz9", "I/O", "WRITE");
	fail_request(*state, "critical target", "DISCARD");
	assert_int_equal(error_count(*state), 0);
	assert_int_equal(problem_count(*state), 0);
}

static void error_on_a_path_is_no_error_of_its_map(void **state)
{
	log_error_on(PLAIN_DISK, "I/O", "WRITE");
	run_ms(*state, 1);
	assert_int_equal(error_count(*state), 0);
	assert_int_equal(problem_count(*state), 0);
}

static void conflict_of_a_read_counts_only_if_the_volume_has_a_user(void **state)
{
	fail_request(*state, CONFLICT, "READ");
	assert_int_equal(error_count(*state), 0);
	devices.has_user = true;
	fail_request(*state, CONFLICT, "READ");
	assert_int_equal(error_count(*state), 1);
	assert_true(has_condition(*state, CONDITION_RESERVATION_CONFLICT));
}

static void only_a_conflict_starts_a_check_of_the_keys(void **state)
{
	key_checks = 0;
	fail_request(*state, "I/O", "WRITE");
	assert_int_equal(key_checks, 0);
	fail_request(*state, CONFLICT, "WRITE");
	assert_int_equal(key_checks, 1);
}

static void read_of_an_unused_standby_disk_is_ignored(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[1] = DSM_ALUA_STANDBY;
	fixture_restart(fixture);
	run_ms(fixture, 3000);
	fail_request(fixture, "I/O", "READ");
	assert_int_equal(error_count(fixture), 0);
	fail_request(fixture, "I/O", "WRITE");
	assert_int_equal(error_count(fixture), 1);
}

static void map_without_a_path_counts_errors_but_gets_no_second_problem(void **state)
{
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		take_down(*state, id);
	fail_request(*state, "I/O", "WRITE");
	assert_int_equal(error_count(*state), 1);
	assert_false(has_condition(*state, CONDITION_IO_FAILED));
}

static void map_with_one_path_left_reports_its_errors(void **state)
{
	for (uint32_t id = 2; id <= FIXTURE_PORTALS; id++)
		take_down(*state, id);
	fail_request(*state, "I/O", "WRITE");
	assert_true(has_condition(*state, CONDITION_IO_FAILED));
}

static void errors_during_an_outage_are_reported_until_the_login(void **state)
{
	take_down(*state, 1);
	fail_request(*state, "I/O", "WRITE");
	run_ms(*state, REPORT_TICK_MS);
	assert_non_null(strstr(reason_of(*state, CONDITION_IO_FAILED), "session was down"));
	bring_up(*state, 1);
	run_ms(*state, REPORT_TICK_MS);
	assert_false(has_condition(*state, CONDITION_IO_FAILED));
}

static void errors_before_the_start_are_skipped(void **state)
{
	log_error_on(devices.volume, "I/O", "WRITE");
	fixture_restart(*state);
	run_ms(*state, 3000);
	assert_int_equal(problem_count(*state), 0);
}

/* ---- no-path-timeout ---- */

static bool expiry_is_reported(struct fixture *fixture, uint32_t waiting_requests)
{
	const struct plane_io_report report = { .stalled = waiting_requests,
						.longest_ms = waiting_requests * 2000,
						.wait = PLANE_WAIT_PATH };

	stall_on_report(volume_of(fixture).map, &report);
	io_errors_on_expired(volume_of(fixture).map);
	return has_condition(fixture, CONDITION_IO_FAILED);
}

static void expiry_is_reported_if_requests_wait_on_a_live_session(void **state)
{
	for (uint32_t id = 1; id < FIXTURE_PORTALS; id++)
		take_down(*state, id);
	assert_false(expiry_is_reported(*state, 0));
	assert_true(expiry_is_reported(*state, 1));
}

static void expiry_without_a_session_is_left_to_the_state_of_the_map(void **state)
{
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		take_down(*state, id);
	assert_false(expiry_is_reported(*state, 1));
}

/* ---- the limits of the log ---- */

static void fail_discards(struct fixture *fixture, unsigned int count)
{
	while (count-- > 0)
		log_error_on("sdz9", "critical target", "DISCARD");
	run_ms(fixture, 1);
}

static void full_burst_makes_the_counts_incomplete_for_a_minute(void **state)
{
	struct fixture *fixture = *state;

	fail_discards(fixture, KERNEL_LOG_BURST - 1);
	assert_false(io_errors_may_be_missing(fixture->manager));
	run_ms(fixture, KERNEL_LOG_BURST_MS - 500);
	fail_request(fixture, "I/O", "READ");
	assert_non_null(strstr(reason_of(fixture, CONDITION_IO_FAILED), IO_ERRORS_INCOMPLETE));
	pass_ms(fixture, PLANE_ERROR_MS - 1000);
	assert_true(io_errors_may_be_missing(fixture->manager));
	run_ms(fixture, 1000);
	assert_false(io_errors_may_be_missing(fixture->manager));
	assert_true(io_errors_are_counted(fixture->manager));
}

static void errors_of_an_outage_can_also_be_incomplete(void **state)
{
	take_down(*state, 1);
	fail_discards(*state, KERNEL_LOG_BURST);
	fail_request(*state, "I/O", "WRITE");
	assert_non_null(strstr(reason_of(*state, CONDITION_IO_FAILED), IO_ERRORS_INCOMPLETE));
}

static void errors_below_the_rate_limit_are_complete(void **state)
{
	struct fixture *fixture = *state;

	for (int i = 0; i < 3; i++) {
		fail_discards(fixture, KERNEL_LOG_BURST - 1);
		run_ms(fixture, KERNEL_LOG_BURST_MS);
	}
	fail_request(fixture, "I/O", "READ");
	assert_false(io_errors_may_be_missing(fixture->manager));
	assert_null(strstr(reason_of(fixture, CONDITION_IO_FAILED), IO_ERRORS_INCOMPLETE));
}

static void errors_are_unknown_if_the_log_cannot_be_read(void **state)
{
	struct fixture *fixture = *state;

	fixture->host.error_log = "/nonexistent";
	fixture_restart(fixture);
	assert_false(io_errors_are_counted(fixture->manager));
	assert_true(io_errors_may_be_missing(fixture->manager));
}

static void data_plane_without_a_log_counts_all_errors(void **state)
{
	const struct fixture *fixture = *state;

	assert_true(io_errors_are_counted(fixture->manager));
	assert_false(io_errors_may_be_missing(fixture->manager));
}

/* ---- stopped file systems ---- */

static void stop_file_system(struct fixture *fixture, const char *device)
{
	kernel_log("EXT4-fs (%s): Remounting filesystem read-only", device);
	run_ms(fixture, 1);
}

static void stopped_file_system_is_reported_until_it_is_mounted_again(void **state)
{
	devices.has_user = true;
	stop_file_system(*state, devices.volume);
	pass_ms(*state, 2 * PLANE_ERROR_MS);
	assert_non_null(strstr(reason_of(*state, CONDITION_FILE_SYSTEM_STOPPED), "/mnt"));
	devices.file_system_id = -EIO;
	run_ms(*state, REPORT_TICK_MS);
	assert_true(has_condition(*state, CONDITION_FILE_SYSTEM_STOPPED));
	devices.file_system_id = 2;
	run_ms(*state, REPORT_TICK_MS);
	assert_false(has_condition(*state, CONDITION_FILE_SYSTEM_STOPPED));
}

static void unmounted_or_unrelated_file_system_is_ignored(void **state)
{
	stop_file_system(*state, "sdz9");
	devices.unmounted = devices.volume;
	stop_file_system(*state, devices.volume);
	assert_int_equal(problem_count(*state), 0);
}

static void condition_lasts_until_the_last_stopped_file_system_is_unmounted(void **state)
{
	struct fixture *fixture = *state;
	uint64_t since_us;

	fail_request(fixture, "I/O", "WRITE");
	stop_file_system(fixture, UPPER_DEVICE "1");
	stop_file_system(fixture, UPPER_DEVICE "2");
	assert_true(has_condition(fixture, CONDITION_FILE_SYSTEM_STOPPED));
	since_us = condition_since_us(origin_of(fixture), CONDITION_FILE_SYSTEM_STOPPED);
	run_ms(fixture, 5 * REPORT_TICK_MS);
	devices.unmounted = UPPER_DEVICE "2";
	run_ms(fixture, 2 * REPORT_TICK_MS);
	assert_true(has_condition(fixture, CONDITION_FILE_SYSTEM_STOPPED));
	assert_int_equal(condition_since_us(origin_of(fixture), CONDITION_FILE_SYSTEM_STOPPED),
			 since_us);
	assert_in_range(count_events_of(fixture,
					condition_rows[CONDITION_FILE_SYSTEM_STOPPED].event),
			1, 2);
	devices.file_system_id = -ENOENT;
	run_ms(fixture, REPORT_TICK_MS);
	assert_false(has_condition(fixture, CONDITION_FILE_SYSTEM_STOPPED));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		VOLUME_ROWS(each_error_raises_its_own_condition_for_a_minute),
		VOLUME_ROWS(only_a_target_error_is_reported_as_a_rejection),
		VOLUME_ROWS(failed_discard_and_errors_of_other_devices_are_ignored),
		MAP_ROW(error_on_a_path_is_no_error_of_its_map),
		VOLUME_ROWS(conflict_of_a_read_counts_only_if_the_volume_has_a_user),
		MAP_ROW(only_a_conflict_starts_a_check_of_the_keys),
		DISK_ROW(read_of_an_unused_standby_disk_is_ignored),
		MAP_ROW(map_without_a_path_counts_errors_but_gets_no_second_problem),
		MAP_ROW(map_with_one_path_left_reports_its_errors),
		DISK_ROW(errors_during_an_outage_are_reported_until_the_login),
		DISK_ROW(errors_before_the_start_are_skipped),
		MAP_ROW(expiry_is_reported_if_requests_wait_on_a_live_session),
		MAP_ROW(expiry_without_a_session_is_left_to_the_state_of_the_map),
		MAP_ROW(full_burst_makes_the_counts_incomplete_for_a_minute),
		DISK_ROW(errors_of_an_outage_can_also_be_incomplete),
		MAP_ROW(errors_below_the_rate_limit_are_complete),
		MAP_ROW(errors_are_unknown_if_the_log_cannot_be_read),
		BOTH_PLANES(data_plane_without_a_log_counts_all_errors),
		VOLUME_ROWS(stopped_file_system_is_reported_until_it_is_mounted_again),
		MAP_ROW(unmounted_or_unrelated_file_system_is_ignored),
		VOLUME_ROWS(condition_lasts_until_the_last_stopped_file_system_is_unmounted),
	};

	return cmocka_run_group_tests_name("manager: I/O errors", tests, NULL, NULL);
}
