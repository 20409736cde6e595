/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of conditions that LUN alerts, volume reports and the data plane's I/O reports share. */
#include <setjmp.h>
#include <stdarg.h>
#include <systemd/sd-event.h>

#include <cmocka.h>

#include "manager-events.h"
#include "manager-fixture-checks.h"
#include "maps/health/health.h"
#include "maps/health/volume-reports.h"
#include "pathd/dsm-verdict.h"

/* The fixture's devices are not in sysfs. */
int64_t __wrap_block_device_id(const char *name);
int64_t __wrap_block_device_id(const char *name)
{
	return 1;
}

static bool count_a_write(struct plane *plane, uint32_t map_id, uint32_t path_id,
			  struct plane_path_stats *out)
{
	static uint64_t writes;

	*out = (struct plane_path_stats){ .writes = ++writes };
	return true;
}

static struct map *map_of(struct fixture *fixture)
{
	return map_by_id(fixture->manager, fixture_map(fixture, NULL)->id);
}

static int set_up_map(void **state)
{
	struct fixture *fixture = *state = fixture_new_kernel(NULL);

	fixture->ops.path_stats = count_a_write;
	volume_reports_open(fixture->manager);
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_four_up);
	return 0;
}

static int tear_down_map(void **state)
{
	struct fixture *fixture = *state;

	volume_reports_close(fixture->manager);
	return tear_down(state);
}

/* The alert expires after 10 s, because writes succeed. */
static void raise_alert(struct fixture *fixture)
{
	map_alerts_on_rule(map_of(fixture), dsm_classify_sense(7, 0x27, 0x07));
}

static void add_report(struct fixture *fixture, enum report_kind kind, uint32_t lifetime_ms)
{
	struct volume_report report = { .kind = kind,
					.limit = now_us(fixture) / 1000 + lifetime_ms };

	map_device(map_of(fixture), report.device);
	volume_reports_add(fixture->manager, &report);
}

/* Checks after each event that the condition is active and has its original start time. */
static void expect_active_for(struct fixture *fixture, enum condition_kind kind, uint32_t ms)
{
	const struct event_origin *origin = &map_of(fixture)->origin;
	const uint64_t end_us = now_us(fixture) + ms * 1000ULL;
	const uint64_t since_us = condition_since_us(origin, kind);

	while (now_us(fixture) < end_us) {
		assert_true(sd_event_run(fixture->event, 100000) >= 0);
		assert_true(condition_is_active(origin, kind));
		assert_int_equal(condition_since_us(origin, kind), since_us);
	}
}

static bool has_space(struct fixture *fixture)
{
	return !condition_is_active(&map_of(fixture)->origin, CONDITION_OUT_OF_SPACE);
}

static void condition_keeps_its_start_if_the_alert_expires_first(void **state)
{
	struct fixture *fixture = *state;

	raise_alert(fixture);
	add_report(fixture, REPORT_OUT_OF_SPACE, 20000);
	expect_active_for(fixture, CONDITION_OUT_OF_SPACE, 19000);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_WRITABLE), 1);
	fixture_run(fixture, has_space);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_OUT_OF_SPACE), 1);
}

static void condition_keeps_its_start_if_the_volume_report_ends_first(void **state)
{
	struct fixture *fixture = *state;

	raise_alert(fixture);
	add_report(fixture, REPORT_OUT_OF_SPACE, 3000);
	expect_active_for(fixture, CONDITION_OUT_OF_SPACE, 9000);
	fixture_run(fixture, has_space);
}

static void io_report_without_error_does_not_end_a_volume_report(void **state)
{
	struct fixture *fixture = *state;

	add_report(fixture, REPORT_IO_FAILED, 20000);
	fixture->events->map_io_report(fixture->manager, map_of(fixture)->id,
				       &(struct plane_io_report){ 0 });
	expect_active_for(fixture, CONDITION_IO_FAILED, 1000);
}

static void registration_ends_only_the_report_of_a_conflict(void **state)
{
	struct fixture *fixture = *state;

	add_report(fixture, REPORT_CONFLICT, 60000);
	add_report(fixture, REPORT_OUT_OF_SPACE, 60000);
	io_errors_on_registered(map_of(fixture));
	expect_active_for(fixture, CONDITION_OUT_OF_SPACE, 3000);
	assert_false(condition_is_active(&map_of(fixture)->origin, CONDITION_RESERVATION_CONFLICT));
}

#define MAP_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_map, tear_down_map)

int main(void)
{
	const struct CMUnitTest tests[] = {
		MAP_ROW(condition_keeps_its_start_if_the_alert_expires_first),
		MAP_ROW(condition_keeps_its_start_if_the_volume_report_ends_first),
		MAP_ROW(registration_ends_only_the_report_of_a_conflict),
		MAP_ROW(io_report_without_error_does_not_end_a_volume_report),
	};

	return cmocka_run_group_tests_name("manager reporters", tests, NULL, NULL);
}
