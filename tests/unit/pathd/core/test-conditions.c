/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for conditions: their events, their lines in the status and their rate limit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/internal.h"
#include "util/log.h"

static struct {
	struct manager manager;
	struct event_origin origin;
	struct manager_subscription *subscription;
	const char *name;
	uint64_t now_ms;
	struct manager_event event;         /* the newest one */
	struct manager_condition_view line; /* the last one that count_lines() visited */
	char object[64];
	size_t logged[LOG_LEVEL_DEBUG + 1]; /* lines of each level */
} test;

int __wrap_sd_event_now(sd_event *event, clockid_t clock, uint64_t *now_us);
int __wrap_sd_event_now(sd_event *event, clockid_t clock, uint64_t *now_us)
{
	*now_us = test.now_ms * 1000;
	return 0;
}

void __wrap_log_fields(enum log_level level, const struct log_field *fields, size_t count,
		       const char *text);
void __wrap_log_fields(enum log_level level, const struct log_field *fields, size_t count,
		       const char *text)
{
	test.logged[level]++;
}

static void identify(const struct event_origin *origin, struct origin_name *name)
{
	name->kind = ORIGIN_MAP;
	name->noun = "map";
	name->object = test.name;
}

static void on_event(void *owner, const struct manager_event *event)
{
	test.event = *event;
}

static void on_line(void *owner, const struct manager_condition_view *view)
{
	++*(size_t *)owner;
	test.line = *view;
	strcpy(test.object, view->object);
}

static size_t count_lines(void)
{
	size_t count = 0;

	manager_visit_conditions(&test.manager, on_line, &count);
	return count;
}

/* Raises a condition, and returns whether that emitted an event. */
static bool emits(enum condition_kind kind, const char *reason)
{
	const uint64_t before = test.event.sequence;

	condition_raise(&test.origin, kind, "%s", reason);
	return test.event.sequence != before;
}

static int set_up(void **state)
{
	memset(&test, 0, sizeof(test));
	test.name = "data";
	test.manager.events = events_new();
	list_init(&test.manager.core.conditions);
	test.origin = (struct event_origin){ .manager = &test.manager, .identify = identify };
	test.subscription = manager_subscribe(&test.manager, 0, on_event, NULL);
	return 0;
}

static int tear_down(void **state)
{
	conditions_free(&test.origin);
	manager_unsubscribe(test.subscription);
	events_free(test.manager.events);
	return list_empty(&test.manager.core.conditions) ? 0 : -1;
}

static void each_kind_has_a_named_event(void **state)
{
	for (size_t kind = CONDITION_NONE + 1; kind < CONDITION_COUNT; kind++) {
		const struct condition_row *row = &condition_rows[kind];

		assert_non_null(event_row(row->event, NULL, NULL));
		assert_int_equal(condition_rows[row->variant_of].variant_of, CONDITION_NONE);
	}
}

static void condition_is_listed_until_cleared_and_emits_once(void **state)
{
	uint64_t since_us;

	assert_true(condition_raise(&test.origin, CONDITION_OUT_OF_SPACE, "A%d", 1));
	assert_string_equal(test.event.name, "lun-out-of-space");
	assert_int_equal(test.event.level, MANAGER_EVENT_ERROR);
	assert_non_null(strstr(test.event.text, condition_rows[CONDITION_OUT_OF_SPACE].hint));
	assert_string_equal(test.origin.last_event, "A1");
	assert_int_equal(count_lines(), 1);
	since_us = test.line.since_us;

	assert_false(condition_raise(&test.origin, CONDITION_OUT_OF_SPACE, "B"));
	assert_int_equal(test.event.sequence, 1);
	assert_int_equal(count_lines(), 1);
	assert_string_equal(test.line.reason, "B");
	assert_int_equal(test.line.since_us, since_us);

	condition_clear(&test.origin, CONDITION_OUT_OF_SPACE);
	assert_false(condition_is_active(&test.origin, CONDITION_OUT_OF_SPACE));
	assert_int_equal(count_lines(), 0);
	assert_true(emits(CONDITION_OUT_OF_SPACE, "B"));
}

static void status_shows_the_current_name(void **state)
{
	emits(CONDITION_SPACE_LOW, "A");
	test.name = "logs";
	assert_int_equal(count_lines(), 1);
	assert_string_equal(test.object, "logs");
}

static void hint_of_the_caller_is_copied(void **state)
{
	char hint[] = "H1";

	condition_raise_with_hint(&test.origin, CONDITION_SPACE_LOW, hint, "A");
	hint[1] = '2';
	assert_string_equal(test.event.text, "A; H1");
	assert_int_equal(count_lines(), 1);
	assert_string_equal(test.line.hint, "H1");
}

static void rate_limit_outlasts_clearing(void **state)
{
	assert_true(emits(CONDITION_CLIENT_LIMIT, "A"));
	assert_null(strstr(test.event.text, condition_rows[CONDITION_CLIENT_LIMIT].hint));
	condition_clear(&test.origin, CONDITION_CLIENT_LIMIT);
	test.now_ms = 59999;
	assert_false(emits(CONDITION_CLIENT_LIMIT, "A"));
	assert_int_equal(count_lines(), 1);
	test.now_ms = 60000;
	assert_true(emits(CONDITION_CLIENT_LIMIT, "A"));
}

static void event_is_repeated_as_the_row_specifies(void **state)
{
	assert_true(emits(CONDITION_LOAD_FAILED, "A"));
	assert_false(emits(CONDITION_LOAD_FAILED, "A"));
	assert_true(emits(CONDITION_LOAD_FAILED, "B"));

	assert_true(emits(CONDITION_PATH_SKIPPED, "A"));
	assert_false(emits(CONDITION_PATH_SKIPPED, "A"));
	origin_note(&test.origin, "B");
	assert_true(emits(CONDITION_PATH_SKIPPED, "A"));
}

static void variant_replaces_its_condition_and_is_cleared_with_it(void **state)
{
	assert_true(emits(CONDITION_USED_OUTSIDE_MAP, "A"));
	assert_false(emits(CONDITION_DISK_IN_USE, "B"));
	assert_int_equal(count_lines(), 1);
	assert_int_equal(test.line.event, EVENT_MAP_LOAD_FAILED);
	condition_clear(&test.origin, CONDITION_USED_OUTSIDE_MAP);
	assert_int_equal(count_lines(), 0);
}

static void status_lists_the_newest_last_and_omits_unlisted_conditions(void **state)
{
	emits(CONDITION_LOAD_FAILED, "A");
	emits(CONDITION_SPACE_LOW, "B");
	emits(CONDITION_MEDIUM_ERROR, "C");
	assert_int_equal(count_lines(), 2);
	assert_int_equal(test.line.event, EVENT_LUN_MEDIUM_ERROR);
}

static void active_conditions_are_counted_by_event(void **state)
{
	size_t counts[EVENT_COUNT] = { 0 };

	emits(CONDITION_LOAD_FAILED, "A");
	emits(CONDITION_SPACE_LOW, "B");
	condition_clear(&test.origin, CONDITION_SPACE_LOW);
	conditions_count(&test.manager, counts);
	assert_int_equal(counts[EVENT_MAP_LOAD_FAILED], 1);
	assert_int_equal(counts[EVENT_LUN_SPACE_LOW], 0);
}

static void condition_that_becomes_an_incident_logs_only_a_notice(void **state)
{
	test.manager.setup.history_file = "history";
	emits(CONDITION_MEDIUM_ERROR, "A");
	assert_int_equal(test.event.level, MANAGER_EVENT_ERROR);
	assert_int_equal(conditions_level_of(EVENT_LUN_MEDIUM_ERROR), MANAGER_EVENT_ERROR);
	emits(CONDITION_PATH_SLOW, "B");
	test.now_ms = 30000;
	conditions_free(&test.origin);
	assert_int_equal(test.logged[LOG_LEVEL_NOTICE], 2);
	assert_int_equal(test.logged[LOG_LEVEL_WARNING] + test.logged[LOG_LEVEL_ERROR], 0);
}

static void condition_that_may_be_no_incident_keeps_its_warning(void **state)
{
	emits(CONDITION_NOT_RESERVED, "the early-boot instance has no history");
	assert_int_equal(test.logged[LOG_LEVEL_WARNING], 1);
	test.manager.setup.history_file = "history";
	emits(CONDITION_WWID_MISMATCH, "the status does not list it");
	assert_int_equal(test.logged[LOG_LEVEL_WARNING], 2);
	emits(CONDITION_SPACE_LOW, "it ends early");
	test.now_ms = 29999;
	condition_clear(&test.origin, CONDITION_SPACE_LOW);
	condition_clear(&test.origin, CONDITION_SPACE_LOW);
	assert_int_equal(test.logged[LOG_LEVEL_WARNING], 3);
}

static void clearing_removes_all_reporters(void **state)
{
	condition_report(&test.origin, CONDITION_IO_FAILED, REPORTER_VOLUME_REPORT, NULL, "A");
	condition_clear(&test.origin, CONDITION_IO_FAILED);
	assert_false(condition_is_active(&test.origin, CONDITION_IO_FAILED));
	condition_report(&test.origin, CONDITION_IO_FAILED, REPORTER_IO_REPORT, NULL, "B");
	condition_withdraw(&test.origin, CONDITION_IO_FAILED, REPORTER_IO_REPORT);
	assert_false(condition_is_active(&test.origin, CONDITION_IO_FAILED));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(each_kind_has_a_named_event),
		TEST(condition_is_listed_until_cleared_and_emits_once),
		TEST(condition_that_becomes_an_incident_logs_only_a_notice),
		TEST(condition_that_may_be_no_incident_keeps_its_warning),
		TEST(clearing_removes_all_reporters),
		TEST(status_shows_the_current_name),
		TEST(hint_of_the_caller_is_copied),
		TEST(rate_limit_outlasts_clearing),
		TEST(event_is_repeated_as_the_row_specifies),
		TEST(variant_replaces_its_condition_and_is_cleared_with_it),
		TEST(status_lists_the_newest_last_and_omits_unlisted_conditions),
		TEST(active_conditions_are_counted_by_event),
	};

	return cmocka_run_group_tests_name("conditions", tests, NULL, NULL);
}
