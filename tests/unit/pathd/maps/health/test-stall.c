/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of how the manager reports stalled and failed requests, and of the event rate limit. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <systemd/sd-event.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-events.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "unit/pathd/manager/manager-problems.h"
#include "maps/paths/task.h"
#include "pathd/scsi-cdb.h"
#include "maps/paths/paths.h"

static void report(struct fixture *fixture, struct plane_io_report report)
{
	fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id, &report);
}

static void report_stall(struct fixture *fixture, enum plane_wait wait)
{
	report(fixture, (struct plane_io_report){ .stalled = 3, .longest_ms = 1500, .wait = wait });
}

static struct fixture *logged_in(void **state)
{
	fixture_log_in(*state, NULL);
	fixture_run(*state, has_four_up);
	return *state;
}

static void stall_is_a_condition_and_ends_with_one_event(void **state)
{
	struct fixture *fixture = logged_in(state);

	report_stall(fixture, PLANE_WAIT_DRAIN);
	report_stall(fixture, PLANE_WAIT_DRAIN);
	assert_int_equal(status_of(fixture).conditions[EVENT_IO_STALLED], 1);
	assert_string_equal(fixture_map_field(fixture, "stats/stalled"), "3");
	assert_string_equal(fixture_map_field(fixture, "stats/queued"), "3");
	assert_string_equal(fixture_map_field(fixture, "stats/longest_ms"), "1500");
	assert_string_equal(fixture_map_field(fixture, "stats/waiting_for"), "write_drain");
	assert_int_equal(count_events_of(fixture, EVENT_IO_STALLED), 0);
	report(fixture, (struct plane_io_report){ .longest_ms = 1700 });
	assert_int_equal(status_of(fixture).conditions[EVENT_IO_STALLED], 0);
	assert_int_equal(count_events_of(fixture, EVENT_IO_STALLED), 1);
	assert_string_equal(fixture_map_field(fixture, "stats/stalled"), "0");
	assert_string_equal(fixture_map_field(fixture, "stats/stalls"), "1");
	assert_string_equal(fixture_map_field(fixture, "stats/stalls_total_ms"), "1700");
	assert_int_equal(manager_reset_stats(fixture->manager, NULL, NULL), 0);
	assert_string_equal(fixture_map_field(fixture, "stats/longest_ms"), "0");
}

static void keep_text(void *owner, const struct manager_event *event)
{
	if (strstr(event->text, "I/O was stalled"))
		snprintf(owner, FAULT_TEXT_MAX, "%s", event->text);
}

static void stall_event_names_the_path_on_which_it_began(void **state)
{
	struct fixture *fixture = logged_in(state);
	struct plane_io_report stall = { .stalled = 1, .wait = PLANE_WAIT_RESPONSE };
	struct manager_subscription *subscription;
	char text[FAULT_TEXT_MAX] = "";

	for (uint32_t session_id = 2; session_id <= 3; session_id++) {
		stall.path_id = fixture_map_path(fixture_map(fixture, NULL), session_id)->path_id;
		stall.longest_ms += 1500;
		report(fixture, stall);
	}
	report(fixture, (struct plane_io_report){ .longest_ms = 3100 });
	subscription = manager_subscribe(fixture->manager, 0, keep_text, text);
	manager_unsubscribe(subscription);
	assert_non_null(strstr(text, "sent on path 2:"));
}

static void hold_reasons_explain_a_wait_for_a_path(void **state)
{
	struct fixture *fixture = logged_in(state);

	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture_report_lun_change(fixture, id);
	report_stall(fixture, PLANE_WAIT_PATH);
	assert_string_equal(fixture_map_field(fixture, "stats/waiting_for"), "revalidation");
}

static bool has_no_session(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 0;
}

static void held_write_without_any_path_waits_for_a_path(void **state)
{
	struct fixture *fixture = logged_in(state);

	for (uint32_t i = 0; i < FIXTURE_PORTALS; i++) {
		fixture->portals[i].behavior = FIXTURE_REFUSES;
		fixture_lose(fixture, i + 1, PLANE_DOWN_RESET);
	}
	fixture_run(fixture, has_no_session);
	report_stall(fixture, PLANE_WAIT_DRAIN);
	assert_string_equal(fixture_map_field(fixture, "stats/waiting_for"), "path");
}

static void deadline_that_passes_with_usable_paths_is_reported(void **state)
{
	struct fixture *fixture = logged_in(state);

	report_stall(fixture, PLANE_WAIT_RETRY);
	fixture->events->map_expired(fixture->manager, fixture_map(fixture, NULL)->id);
	assert_int_equal(count_events_of(fixture, EVENT_IO_FAILED), 1);
}

/* The kernel data plane reports this for a map that does not queue when it is adopted. */
static void deadline_without_waiting_requests_is_not_reported(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->events->map_expired(fixture->manager, fixture_map(fixture, NULL)->id);
	assert_int_equal(count_events_of(fixture, EVENT_IO_FAILED), 0);
}

static void failed_requests_are_a_condition(void **state)
{
	struct fixture *fixture = logged_in(state);

	for (int i = 0; i < 3; i++) {
		report(fixture, (struct plane_io_report){ .error = EIO });
		assert_int_equal(status_of(fixture).conditions[EVENT_IO_FAILED], 1);
		report(fixture, (struct plane_io_report){ 0 });
		assert_int_equal(status_of(fixture).conditions[EVENT_IO_FAILED], 0);
	}
	assert_int_equal(count_events_of(fixture, EVENT_IO_FAILED), 1);
	assert_int_equal(count_events_of(fixture, EVENT_IO_STALLED), 0);
}

static void conditions_decide_the_severity_of_a_map_with_paths(void **state)
{
	static const struct {
		enum condition_kind kinds[2];
		const char *map, *overall;
	} rows[] = {
		{ { CONDITION_OUT_OF_SPACE }, "failing", "failed" },
		{ { CONDITION_RESERVATION_CONFLICT }, "failing", "failed" },
		{ { CONDITION_IO_FAILED }, "failing", "failed" },
		{ { CONDITION_WRITE_PROTECTED }, "failing", "failed" },
		{ { CONDITION_FILE_SYSTEM_STOPPED }, "failing", "failed" },
		{ { CONDITION_MEDIUM_ERROR, CONDITION_IO_FAILED }, "failing", "failed" },
		{ { CONDITION_SHRUNK, CONDITION_IO_FAILED }, "failing", "failed" },
		{ { CONDITION_MEDIUM_ERROR }, "ok", "degraded" },
		{ { CONDITION_SPACE_LOW }, "ok", "degraded" },
		{ { CONDITION_IO_STALLED }, "ok", "degraded" },
	};
	struct fixture *fixture = logged_in(state);
	struct event_origin *origin = &map_find(fixture->manager, "mpath0")->origin;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const bool fails = strcmp(rows[i].map, "failing") == 0;

		for (size_t j = 0; j < 2 && rows[i].kinds[j]; j++)
			condition_raise(origin, rows[i].kinds[j], "test");
		assert_string_equal(fixture_map_field(fixture, "state"), rows[i].map);
		assert_string_equal(overall_state(fixture), rows[i].overall);
		assert_int_equal(problem_count(fixture), 1);
		assert_int_equal(status_of(fixture).maps_failing, fails);
		assert_int_equal(status_of(fixture).maps_ok, !fails);
		for (size_t j = 0; j < 2; j++)
			condition_clear(origin, rows[i].kinds[j]);
		assert_string_equal(overall_state(fixture), "ok");
	}
}

static bool has_delayed_stall_event(struct fixture *fixture)
{
	return count_events_of(fixture, EVENT_IO_STALLED) > EVENT_BURST;
}

static void events_beyond_the_burst_are_merged_and_delayed(void **state)
{
	struct fixture *fixture = logged_in(state);
	const uint64_t begin_us = now_us(fixture);

	for (int i = 0; i < 500; i++)
		report(fixture, (struct plane_io_report){ .longest_ms = 1100 });
	assert_int_equal(count_events_of(fixture, EVENT_IO_STALLED), EVENT_BURST);
	assert_string_equal(fixture_map_field(fixture, "stats/stalls"), "500");
	fixture_run(fixture, has_delayed_stall_event);
	assert_elapsed_ms(fixture, begin_us, EVENT_INTERVAL_MS);
	/* This one is still delayed when the map is freed. */
	report(fixture, (struct plane_io_report){ .longest_ms = 1100 });
	assert_int_equal(count_events_of(fixture, EVENT_IO_STALLED), EVENT_BURST + 1);
}

static void flapping_path_has_a_bounded_event_rate(void **state)
{
	struct fixture *fixture = logged_in(state);
	struct path *path = list_first(&map_find(fixture->manager, "mpath0")->paths, struct path,
				       in_map);
	const uint64_t before = status_of(fixture).last_event;

	for (int i = 0; i < 500; i++)
		origin_state_event(&path->origin, EVENT_STATE_CHANGE, MANAGER_EVENT_INFO, "up",
				   "failed", "test");
	assert_in_range(status_of(fixture).last_event - before, EVENT_BURST / 2, EVENT_BURST);
}

/* ---- paths that complete nothing ---- */

static struct path *path_of(struct fixture *fixture, uint32_t session_id)
{
	return list_first(&nexus_by_id(fixture->manager, session_id)->paths, struct path, node);
}

static void stall_for(struct fixture *fixture, uint32_t ms)
{
	const uint64_t end_us = now_us(fixture) + ms * 1000ULL;

	while (now_us(fixture) < end_us) {
		report_stall(fixture, PLANE_WAIT_RESPONSE);
		assert_true(sd_event_run(fixture->event, 100000) >= 0);
	}
}

static void stuck_path_fails_while_another_works_and_returns_later(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->views[2].read_status = SCSI_BUSY;
	stall_for(fixture, 2500);
	assert_true(has_four_up(fixture));
	stall_for(fixture, 2000);
	assert_true(map_has_three_paths(fixture));
	assert_null(fixture_map_path(fixture_map(fixture, NULL), 2));
	assert_int_equal(status_of(fixture).sessions_up, 4);
	for (int i = 0; i < 20; i++) {
		stall_for(fixture, 500);
		assert_int_equal(path_state(path_of(fixture, 2)), MANAGER_PATH_FAILED);
		assert_int_equal(path_of(fixture, 2)->dsm.reason, DSM_PATH_REASON_STUCK);
	}
	fixture->views[2].read_status = SCSI_GOOD;
	fixture_run(fixture, has_four_up);
}

static bool uses_the_stuck_path(struct fixture *fixture)
{
	const struct plane_path *path = fixture_map_path(fixture_map(fixture, NULL), 2);

	return path && path->usable;
}

static void stuck_path_returns_at_once_when_no_other_is_left(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->views[2].read_status = SCSI_BUSY;
	for (unsigned int turn = 0; turn < 1000 && uses_the_stuck_path(fixture); turn++)
		stall_for(fixture, 1);
	assert_true(map_has_three_paths(fixture));
	fixture->reads_wait = true; /* its transfer test gets no result */
	for (uint32_t session_id = 1; session_id <= 4; session_id++)
		if (session_id != 2)
			fixture_lose(fixture, session_id, PLANE_DOWN_RESET);
	fixture_run(fixture, uses_the_stuck_path);
}

static void expect_no_failed_path(struct fixture *fixture)
{
	const unsigned int publications = fixture_map(fixture, NULL)->publications;

	stall_for(fixture, 20000);
	assert_int_equal(fixture_map(fixture, NULL)->publications, publications);
}

static void lun_that_is_slow_on_all_paths_loses_none(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->reads_wait = true;
	expect_no_failed_path(fixture);
}

static void path_that_completes_other_io_is_not_stuck(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->views[2].read_status = SCSI_BUSY;
	fixture->path_reads = 1;
	fixture->path_read_bytes = 512;
	expect_no_failed_path(fixture);
}

static void path_that_completes_only_path_checks_is_stuck(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->views[2].read_status = SCSI_BUSY;
	fixture->path_reads = 1;
	stall_for(fixture, 4500);
	assert_true(map_has_three_paths(fixture));
}

static void path_of_an_unresponsive_session_is_left_to_the_data_plane(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->views[2].read_status = SCSI_BUSY;
	fixture->sessions[2].unresponsive = true;
	assert_int_equal(path_holds(path_of(fixture, 2)), PATH_HOLD_UNRESPONSIVE);
	expect_no_failed_path(fixture);
}

/* ---- pathd's own commands ---- */

static void unit_attention_of_an_alua_report_reaches_the_path(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	logged_in(state);
	fixture_run(fixture, NULL);
	fixture->luns[0].blocks *= 2;
	fixture->luns[0].attention_asc = 0x2a; /* CAPACITY DATA HAS CHANGED */
	fixture->luns[0].attention_ascq = 0x09;
	task_port_groups(path_of(fixture, 1)->map);
	fixture->sessions[path_of(fixture, 1)->map->port_groups->nexus->id].attention_due = true;
	stall_for(fixture, 3000);
	assert_int_equal(fixture_map(fixture, NULL)->blocks, fixture->luns[0].blocks);
}

static void (*fixture_execute)(struct plane *plane, struct plane_command *command);
static unsigned int block_device_reads;

static void count_block_device_reads(struct plane *plane, struct plane_command *command)
{
	block_device_reads += command->cdb[0] == SCSI_READ_16 && !command->through_sg;
	fixture_execute(plane, command);
}

static bool has_read_under_io(struct fixture *fixture)
{
	report(fixture, (struct plane_io_report){ 0 });
	return fixture->reads > 0;
}

static void checks_on_lio_read_only_while_the_map_has_io(void **state)
{
	struct fixture *fixture = *state;
	uint64_t end_us;

	fixture->luns[0].vendor = "LIO-ORG ";
	end_us = now_us(logged_in(state)) + 120000000;
	while (now_us(fixture) < end_us)
		assert_true(sd_event_run(fixture->event, 1000000) >= 0);
	assert_int_equal(fixture->reads, 0);
	fixture_run(fixture, has_read_under_io);
}

static void only_the_test_after_a_failure_reads_the_block_device(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].vendor = "LIO-ORG ";
	fixture_execute = fixture->ops.execute;
	fixture->ops.execute = count_block_device_reads;
	fixture_run(logged_in(state), has_read_under_io);
	assert_int_equal(block_device_reads, 0);
	path_event(path_of(fixture, 2), &(struct dsm_path_event){ .kind = DSM_PATH_STUCK });
	stall_for(fixture, 2000);
	assert_int_equal(block_device_reads, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(stall_is_a_condition_and_ends_with_one_event),
		ROW(stall_event_names_the_path_on_which_it_began),
		ROW(hold_reasons_explain_a_wait_for_a_path),
		ROW(held_write_without_any_path_waits_for_a_path),
		ROW(deadline_that_passes_with_usable_paths_is_reported),
		ROW(deadline_without_waiting_requests_is_not_reported),
		ROW(failed_requests_are_a_condition),
		ROW(conditions_decide_the_severity_of_a_map_with_paths),
		ROW(events_beyond_the_burst_are_merged_and_delayed),
		ROW(flapping_path_has_a_bounded_event_rate),
		ROW(stuck_path_fails_while_another_works_and_returns_later),
		ROW(stuck_path_returns_at_once_when_no_other_is_left),
		ROW(lun_that_is_slow_on_all_paths_loses_none),
		ROW(path_that_completes_other_io_is_not_stuck),
		ROW(path_that_completes_only_path_checks_is_stuck),
		ROW(path_of_an_unresponsive_session_is_left_to_the_data_plane),
		ROW(unit_attention_of_an_alua_report_reaches_the_path),
		ROW(checks_on_lio_read_only_while_the_map_has_io),
		ROW(only_the_test_after_a_failure_reads_the_block_device),
	};

	return cmocka_run_group_tests_name("manager stalls", tests, NULL, NULL);
}
