/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which cause the manager gives to a stall, and which paths it tests during one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/array.h"
#include "unit/pathd/manager/manager-fixture-planes.h"
#include "maps/health/health.h"

static struct fixture *logged_in(void **state)
{
	fixture_log_in(*state, NULL);
	fixture_run(*state, NULL);
	return *state;
}

static void report(struct fixture *fixture, uint32_t stalled, uint32_t ms, enum plane_wait wait)
{
	const struct plane_io_report report = { .stalled = stalled,
						.longest_ms = ms,
						.wait = wait };

	fixture->events->map_io_report(fixture->manager, fixture_map(fixture, NULL)->id, &report);
}

static void keep_text(void *owner, const struct manager_event *event)
{
	if (event->name && strcmp(event->name, event_row(EVENT_IO_STALLED, NULL, NULL)->name) == 0)
		snprintf(owner, FAULT_TEXT_MAX, "%s", event->text);
}

static void expect_event(struct fixture *fixture, const char *requests, enum stall_cause cause)
{
	char text[FAULT_TEXT_MAX] = "";

	manager_unsubscribe(manager_subscribe(fixture->manager, 0, keep_text, text));
	if (!strstr(text, requests) || !strstr(text, stall_cause_text(cause)))
		fail_msg("unexpected event: %s", text);
}

static void each_wait_has_its_cause(void **state)
{
	static const struct {
		enum plane_wait wait;
		const char *cause;
	} rows[] = {
		{ PLANE_WAIT_RESPONSE, "response" }, { PLANE_WAIT_RETRY, "retry" },
		{ PLANE_WAIT_SLOT, "queue" },        { PLANE_WAIT_KEYS, "reservation" },
		{ PLANE_WAIT_DRAIN, "write_drain" }, { PLANE_WAIT_PATH, "path" },
	};
	struct fixture *fixture = logged_in(state);

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		report(fixture, 1, 1500, rows[i].wait);
		assert_string_equal(fixture_map_field(fixture, "stats/waiting_for"), rows[i].cause);
	}
}

static void standby_paths_explain_a_stall_only_while_they_are_connected(void **state)
{
	struct fixture *fixture = *state;

	fixture->no_unacked_writes = fixture->alua = true;
	fixture->alua_states[4] = DSM_ALUA_STANDBY;
	logged_in(state);
	for (uint32_t id = 1; id <= 3; id++)
		take_down(fixture, id);
	report(fixture, 1, 1500, PLANE_WAIT_PATH);
	assert_string_equal(fixture_map_field(fixture, "stats/waiting_for"), "port_group");
	take_down(fixture, 4);
	report(fixture, 1, 2500, PLANE_WAIT_PATH);
	assert_string_equal(fixture_map_field(fixture, "stats/waiting_for"), "path");
}

static void event_names_the_longest_cause_and_the_most_requests(void **state)
{
	struct fixture *fixture = logged_in(state);

	report(fixture, 1, 1100, PLANE_WAIT_SLOT);
	report(fixture, 7, 4000, PLANE_WAIT_RETRY);
	report(fixture, 2, 5000, PLANE_WAIT_SLOT);
	report(fixture, 0, 5100, PLANE_WAIT_SLOT);
	expect_event(fixture, "7 requests", STALL_RETRY);
	report(fixture, 1, 1100, PLANE_WAIT_SLOT);
	report(fixture, 1, 2300, PLANE_WAIT_SLOT);
	report(fixture, 0, 2400, PLANE_WAIT_SLOT);
	expect_event(fixture, "1 request ", STALL_QUEUE);
	assert_string_equal(fixture_map_field(fixture, "stats/stalls_total_ms"), "7500");
	assert_string_equal(fixture_map_field(fixture, "stats/longest_ms"), "5100");
}

static void wait_before_the_first_report_has_no_known_cause(void **state)
{
	struct fixture *fixture = logged_in(state);

	report(fixture, 1, 3000, PLANE_WAIT_RETRY);
	report(fixture, 1, 4000, PLANE_WAIT_RETRY);
	report(fixture, 0, 4100, PLANE_WAIT_RETRY);
	expect_event(fixture, "1 request ", STALL_UNKNOWN);
}

static void stall_that_is_seen_only_at_its_end_is_an_event(void **state)
{
	struct fixture *fixture = logged_in(state);

	report(fixture, 0, 0, PLANE_WAIT_PATH);
	assert_int_equal(count_events_of(fixture, EVENT_IO_STALLED), 0);
	report(fixture, 0, 1200, PLANE_WAIT_PATH);
	expect_event(fixture, "1 request ", STALL_PATH);
	report(fixture, 0, 1200, PLANE_WAIT_RESPONSE);
	expect_event(fixture, "1 request ", STALL_UNKNOWN);
}

/* ---- test reads ---- */

static unsigned int reads_after(struct fixture *fixture, uint32_t stalled, enum plane_wait wait)
{
	run_ms(fixture, 1100);
	fixture->reads = 0;
	report(fixture, stalled, 1500, wait);
	run_ms(fixture, 1);
	return fixture->reads;
}

static void paths_are_tested_only_while_requests_wait_for_the_target(void **state)
{
	struct fixture *fixture = logged_in(state);

	assert_int_equal(reads_after(fixture, 1, PLANE_WAIT_RESPONSE), FIXTURE_PORTALS);
	assert_int_equal(reads_after(fixture, 1, PLANE_WAIT_SLOT), FIXTURE_PORTALS);
	assert_int_equal(reads_after(fixture, 1, PLANE_WAIT_RETRY), 0);
	assert_int_equal(reads_after(fixture, 1, PLANE_WAIT_DRAIN), 0);
	assert_int_equal(reads_after(fixture, 0, PLANE_WAIT_RESPONSE), 0);
}

static void last_path_is_not_tested(void **state)
{
	struct fixture *fixture = logged_in(state);

	fixture->no_unacked_writes = true;
	take_down(fixture, 1);
	take_down(fixture, 2);
	assert_int_equal(reads_after(fixture, 1, PLANE_WAIT_RESPONSE), 2);
	take_down(fixture, 3);
	assert_int_equal(reads_after(fixture, 1, PLANE_WAIT_RESPONSE), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(each_wait_has_its_cause),
		ROW(standby_paths_explain_a_stall_only_while_they_are_connected),
		ROW(event_names_the_longest_cause_and_the_most_requests),
		ROW(wait_before_the_first_report_has_no_known_cause),
		ROW(stall_that_is_seen_only_at_its_end_is_an_event),
		ROW(paths_are_tested_only_while_requests_wait_for_the_target),
		ROW(last_path_is_not_tested),
	};

	return cmocka_run_group_tests_name("manager: causes of stalls", tests, NULL, NULL);
}
