/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for the event table, from which the journal catalog is generated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/event-table.h"

static void each_event_has_unique_id_and_name(void **state)
{
	const struct event_row *row;
	unsigned int rows[EVENT_COUNT] = { 0 };

	for (size_t i = 0; (row = event_row_at(i)); i++) {
		rows[row->event]++;
		assert_int_equal(strlen(row->id), 32);
		assert_int_equal(strspn(row->id, "0123456789abcdef"), 32);
		for (size_t j = 0; j < i; j++) {
			assert_string_not_equal(row->id, event_row_at(j)->id);
			assert_string_not_equal(row->name, event_row_at(j)->name);
		}
	}
	for (size_t i = EVENT_STATE_CHANGE + 1; i < EVENT_COUNT; i++)
		assert_int_equal(rows[i], 1);
}

static void state_change_maps_to_event(void **state)
{
	assert_string_equal(event_row(EVENT_STATE_CHANGE, "map", "queueing")->name, "map-queueing");
	assert_string_equal(event_row(EVENT_STATE_CHANGE, "path", "failed")->name, "path-failed");
	assert_null(event_row(EVENT_STATE_CHANGE, "map", "new"));
	assert_null(event_row(EVENT_STATE_CHANGE, "map", NULL));
	assert_string_equal(event_row(EVENT_LUN_OUT_OF_SPACE, "map", NULL)->name,
			    "lun-out-of-space");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_event_has_unique_id_and_name),
		cmocka_unit_test(state_change_maps_to_event),
	};

	return cmocka_run_group_tests_name("events", tests, NULL, NULL);
}
