/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Starts the manager with the history file that pathd 0.5.0 has written, and compares every field.
 * tests/unit/pathd/store/formats/README.md describes how the file was recorded.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "base/cleanup.h"
#include "status/history/record-json.h"
#include "unit/pathd/manager/manager-config.h"
#include "unit/pathd/manager/manager-fixture-interface.h"
#include "unit/pathd/manager/manager-fixture-planes.h"

#define RECORDED_HISTORY UNIT_DIRECTORY "/pathd/status/history/history-0.5.0.jsonl"

/* Each line replaces the earlier ones with its ID. These are the last ones, counted from 1. */
enum {
	CLOSED_PORTAL_LINE = 4,
	CLOSED_CRASH_LINE = 5,
	OPEN_TARGET_LINE = 9,
};

/* The caller owns the result. */
static struct json_object *recorded_incident(int line_number)
{
	cleanup(fclosep) FILE *file = fopen(RECORDED_HISTORY, "re");
	cleanup(freep) char *line = nullptr;
	struct json_object *incident;
	size_t size = 0;

	assert_non_null(file);
	for (int i = 0; i < line_number; i++)
		assert_true(getline(&line, &size, file) > 0);
	incident = json_tokener_parse(line);
	assert_non_null(incident);
	return incident;
}

static void start_with_recorded_history(struct fixture *fixture)
{
	cleanup(fclosep) FILE *recorded = fopen(RECORDED_HISTORY, "re");
	cleanup(freep) char *text = nullptr;
	size_t size = 0;
	FILE *copy;

	assert_non_null(recorded);
	assert_true(getdelim(&text, &size, '\0', recorded) > 0);
	assert_true(snprintf(fixture->history_file, sizeof(fixture->history_file), "%s/history",
			     fixture->state_dir) > 0);
	copy = fopen(fixture->history_file, "we");
	assert_non_null(copy);
	assert_true(fputs(text, copy) >= 0);
	assert_int_equal(fclose(copy), 0);
	fixture->no_unacked_writes = true;
	fixture_restart(fixture);
}

static void on_listed(void *out, struct json_object *incidents, const struct fault *)
{
	assert_non_null(incidents);
	*(struct json_object **)out = incidents;
}

/* The caller owns the result. */
static struct json_object *list_incidents(struct fixture *fixture)
{
	struct json_object *incidents = nullptr;

	assert_int_equal(manager_list_incidents(fixture->manager, nullptr, 0, on_listed,
						(void *)&incidents, nullptr),
			 0);
	RUN_UNTIL(fixture, incidents);
	return incidents;
}

/* Releases @expected. */
static void check_incident(struct json_object *incidents, size_t index,
			   struct json_object *expected)
{
	struct json_object *listed = json_object_array_get_idx(incidents, index);

	if (!json_object_equal(listed, expected))
		fail_msg("listed %s\ninstead of %s", json_object_to_json_string(listed),
			 json_object_to_json_string(expected));
	json_object_put(expected);
}

static void every_field_is_listed_unchanged(void **state)
{
	struct fixture *fixture = *state;
	struct json_object *incidents;

	start_with_recorded_history(fixture);
	incidents = list_incidents(fixture);
	check_incident(incidents, 0, recorded_incident(CLOSED_PORTAL_LINE));
	check_incident(incidents, 1, recorded_incident(CLOSED_CRASH_LINE));
	check_incident(incidents, 2, recorded_incident(OPEN_TARGET_LINE));
	/* The interface must still declare each field, or clients would not get it. */
	assert_int_equal(fixture_check_interface("ListIncidents", 0, incidents), 3);
	incidents = manager_describe_open_incidents(fixture->manager);
	assert_string_equal(fixture_json_field(incidents, "/0/id"), "3");
}

/* Otherwise the next daemon would not continue the problem. */
static void open_incident_has_the_key_of_its_problem(void **)
{
	const struct fault fault = { .code = -ECONNREFUSED };
	const struct problem problem = { .kind = PROBLEM_TARGET,
					 .object = "iqn.2026-01.org.example:array",
					 .cause = cause_row(&fault),
					 .code = ENOTCONN };
	struct json_object *json = recorded_incident(OPEN_TARGET_LINE);

	assert_int_equal(record_key(json), record_key_of_problem(&problem));
	json_object_put(json);
}

static void open_incident_is_closed_and_a_new_one_gets_the_next_id(void **state)
{
	struct fixture *fixture = *state;
	struct json_object *closed = recorded_incident(OPEN_TARGET_LINE);
	struct json_object *incidents;

	start_with_recorded_history(fixture);
	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	fixture_run(fixture, has_four_up);
	for (int second = 0; second < 200; second++)
		run_ms(fixture, 1000);
	take_down(fixture, 2);
	for (int second = 0; second < 10; second++)
		run_ms(fixture, 1000);
	fixture_restart(fixture);

	/* No daemon has seen the end of the open incident. */
	json_object_object_del(closed, "severity");
	json_object_object_add(closed, "end_unknown", json_object_new_boolean(true));
	json_object_object_add(closed, "end_us",
			       json_object_get(json_object_object_get(closed, "seen_us")));
	incidents = list_incidents(fixture);
	check_incident(incidents, 0, recorded_incident(CLOSED_PORTAL_LINE));
	check_incident(incidents, 1, recorded_incident(CLOSED_CRASH_LINE));
	check_incident(incidents, 2, closed);
	assert_string_equal(fixture_json_field(incidents, "/3/id"), "4");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		ENGINE_ROW(every_field_is_listed_unchanged),
		cmocka_unit_test(open_incident_has_the_key_of_its_problem),
		ENGINE_ROW(open_incident_is_closed_and_a_new_one_gets_the_next_id),
	};

	return cmocka_run_group_tests_name("history of 0.5.0", tests, nullptr, nullptr);
}
