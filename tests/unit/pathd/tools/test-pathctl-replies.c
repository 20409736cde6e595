/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests that pathctl's decisions do not depend on the wording of the daemon's replies. */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "fake-pathd.h"
#include "lib/json.h"
#include "lib/varlink-client.h"
#include "pathctl/check/check.h"
#include "pathctl/cli/context.h"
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

/* Returns whether the target check finds the quirk no-ordered in a map with these @quirks. */
static bool finds_no_ordered(const char *quirks)
{
	char reply[200];
	const struct fake_reply replies[] = { { "GetMap", reply }, { 0 } };
	struct context context = { 0 };
	struct target_check check = { .context = &context };
	struct fake_pathd *daemon;
	bool found;

	snprintf(reply, sizeof(reply), "{\"parameters\":{\"map\":{\"quirks\":\"%s\"}}}", quirks);
	daemon = fake_pathd_start(replies);
	context.socket_path = getenv("PATHD_SOCKET");
	check_limit_time(&check, 60000, 60000);
	found = check_has_quirk(&check, DSM_QUIRK_NO_ORDERED);
	client_close(context.client);
	free(fake_pathd_stop(daemon));
	assert_string_equal(check.error, "");
	return found;
}

static void quirk_is_found_only_by_its_whole_name(void **state)
{
	assert_true(finds_no_ordered("no-ordered"));
	assert_true(finds_no_ordered("lio, no-ordered, key-per-login"));
	assert_true(finds_no_ordered("no-ordered-reads, no-ordered"));
	assert_false(finds_no_ordered("lio, no-ordered-reads"));
	assert_false(finds_no_ordered("has-no-ordered"));
	assert_false(finds_no_ordered(""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(edit_reports_the_failed_changes_of_maps_only),
		cmocka_unit_test(quirk_is_found_only_by_its_whole_name),
	};

	return cmocka_run_group_tests_name("pathctl replies", tests, NULL, NULL);
}
