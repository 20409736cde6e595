/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests that pathctl's decisions do not depend on the wording of the daemon's replies. */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "lib/json.h"
#include "pathctl/import/edited.h"
#include "pathctl/import/plan.h"

static void edit_reports_the_failed_changes_of_maps_only(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(json_putp) struct json_object *reply = json_tokener_parse(
		"{'changes': [{'what': 'volume a', 'map': 'a', 'fault': {'reason': 'in use'}},"
		"{'what': 'volume b', 'map': 'b'},"
		"{'what': 'map of the portals', 'fault': {'reason': 'unreachable'}}]}");

	import_report_reload(&plan, reply);
	assert_int_equal(plan.line_count, 1);
	assert_string_equal(plan.lines[0].what, "volume a");
	assert_string_equal(plan.lines[0].how, "in use");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(edit_reports_the_failed_changes_of_maps_only),
	};

	return cmocka_run_group_tests_name("pathctl replies", tests, NULL, NULL);
}
