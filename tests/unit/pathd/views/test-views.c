/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of the manager's JSON descriptions of its objects, and that they match org.pathd.varlink.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "unit/pathd/manager/manager-fixture-interface.h"
#include "unit/pathd/manager/manager-fixture-planes.h"
#include "pathd/latency.h"
#include "commands/required-maps.h"
#include "util/json-members.h"

/* ---- the interface ---- */

static struct json_object *describe_targets(struct manager *manager)
{
	return manager_describe_targets(manager, NULL);
}

static struct json_object *describe_sessions(struct manager *manager)
{
	return manager_describe_sessions(manager, NULL, -1);
}

static struct json_object *describe_paths(struct manager *manager)
{
	return manager_describe_paths(manager, NULL, -1);
}

static struct json_object *describe_timed_paths(struct manager *manager)
{
	return manager_describe_timed_paths(manager, NULL, -1, NULL);
}

static struct json_object *describe_path_stats(struct manager *manager)
{
	return manager_describe_path_stats(manager, NULL);
}

static struct json_object *describe_maps(struct manager *manager)
{
	return manager_describe_maps(manager, NULL);
}

static struct json_object *describe_volumes(struct manager *manager)
{
	return manager_describe_volumes(manager, NULL);
}

static struct json_object *describe_map_stats(struct manager *manager)
{
	return manager_describe_map_stats(manager, NULL);
}

static struct json_object *describe_reservations(struct manager *manager)
{
	return manager_describe_reservations(manager, NULL);
}

static struct json_object *describe_volume(struct manager *manager)
{
	return manager_describe_required_maps(manager, "mpath0", NULL);
}

static const struct {
	const char *method;
	size_t field; /* index of the list among the method's output parameters */
	struct json_object *(*describe)(struct manager *manager);
} lists[] = {
	{ "ListPortals", 0, manager_describe_portals },
	{ "ListTargets", 0, describe_targets },
	{ "ListPersistent", 0, manager_describe_persistents },
	{ "ListSessions", 0, describe_sessions },
	{ "ListPaths", 0, describe_paths },
	{ "ListPaths", 0, describe_timed_paths },
	{ "ListMaps", 0, describe_maps },
	{ "ListVolumes", 0, describe_volumes },
	{ "ListAbsentMaps", 0, manager_describe_absent_maps },
	{ "ListRequiredMaps", 0, describe_volume },
	{ "ListReservations", 0, describe_reservations },
	{ "GetStats", 0, describe_map_stats },
	{ "GetStats", 1, describe_path_stats },
	{ "GetStats", 2, manager_describe_session_stats },
	{ "GetStatus", 10, manager_describe_login_failures },
};

/* Validate all lists, and record in @seen which of them are not empty. */
static void check_lists(struct fixture *fixture, bool seen[ARRAY_SIZE(lists)])
{
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		seen[i] |= fixture_check_interface(lists[i].method, lists[i].field,
						   lists[i].describe(fixture->manager)) > 0;
}

static void plain_disks_have_the_members_of_the_interface(void **state)
{
	bool seen[ARRAY_SIZE(lists)] = { false };
	struct fixture *fixture = *state;

	configure(fixture, "[claim]\nexclude = */*\n");
	log_in(fixture, ALPHA, 0, NULL);
	assert_int_equal(status_of(fixture).disks, 1);
	check_lists(fixture, seen);
	take_down(fixture, 1);
	check_lists(fixture, seen);
}

static bool a_login_has_failed(struct fixture *fixture)
{
	return *fixture_json_field(manager_describe_login_failures(fixture->manager), "/0/count") !=
	       '\0';
}

static void objects_have_the_members_of_the_interface(void **state)
{
	const struct manager_login_options options = { .persistent = true };
	bool seen[ARRAY_SIZE(lists)] = { false };
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &options);
	check_lists(fixture, seen);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_DENIES;
	reboot(fixture);
	fixture_run(fixture, a_login_has_failed);
	fixture_run(fixture, NULL);
	check_lists(fixture, seen);
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		if (!seen[i])
			fail_msg("%s returned no objects to check", lists[i].method);
}

/* ---- values ---- */

static void failed_logins_are_counted_by_cause(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_false(a_login_has_failed(fixture));
	fixture->portals[0].behavior = FIXTURE_DENIES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, a_login_has_failed);
	assert_string_equal(fixture_json_field(manager_describe_login_failures(fixture->manager),
					       "/0/cause"),
			    "login-not-allowed");
	assert_string_equal(fixture_json_field(manager_describe_login_failures(fixture->manager),
					       "/1/cause"),
			    "");
}

static const char *holds_of(struct fixture *fixture, uint32_t session_id)
{
	return fixture_json_field(manager_describe_paths(fixture->manager, NULL, session_id),
				  "/0/holds");
}

static void path_reports_why_it_handles_no_io(void **state)
{
	struct fixture *fixture = *state;
	const struct plane_path *path;
	uint32_t session_id;
	bool seen[ARRAY_SIZE(lists)] = { false };

	fixture_log_in(fixture, NULL);
	path = &fixture_map(fixture, NULL)->paths[0];
	session_id = path->session_id;
	assert_string_equal(holds_of(fixture, session_id), "[ ]");
	assert_int_equal(manager_path_fail(fixture->manager, path->path_id, false, NULL), 0);
	assert_string_equal(holds_of(fixture, session_id), "[ \"out_of_service\" ]");
	check_lists(fixture, seen);
	fixture_lose(fixture, session_id, PLANE_DOWN_RESET);
	assert_string_equal(holds_of(fixture, session_id), "[ \"no_session\" ]");
}

static void latency_falls_into_the_right_bucket(void **state)
{
	static const struct {
		uint64_t took_ns;
		size_t bucket;
	} rows[] = {
		{ 0, 0 },           { 65535, 0 },       { 65536, 1 },
		{ 131071, 1 },      { 131072, 2 },      { 1000000, 4 },
		{ 8589934591, 17 }, { 8589934592, 18 }, { 17179869184, 18 },
		{ UINT64_MAX, 18 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_int_equal(latency_bucket(rows[i].took_ns), rows[i].bucket);
}

static bool checks_were_timed(struct fixture *fixture)
{
	long long count = 0;
	char member[48];

	for (size_t i = 0; i < LATENCY_BUCKETS; i++) {
		snprintf(member, sizeof(member), "/0/check_latency/counts/%zu", i);
		count += atoll(fixture_json_field(describe_timed_paths(fixture->manager), member));
	}
	return count >= 3;
}

/* The fixture's data plane has no I/O statistics. */
static void checks_are_timed_and_unknown_latency_is_omitted(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.verify_interval_ms = 10;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, checks_were_timed);
	assert_string_equal(fixture_json_field(describe_timed_paths(fixture->manager),
					       "/0/io_latency/sum_us"),
			    "");
	assert_string_equal(fixture_json_field(describe_paths(fixture->manager),
					       "/0/check_latency/sum_us"),
			    "");
}

static void persistent_login_reports_its_options(void **state)
{
	const struct manager_login_options options = {
		.persistent = true,
		.values = {
			.given = 1U << LOGIN_HEADER_DIGEST | 1U << LOGIN_PATH_TIMEOUT,
			.values = {
				[LOGIN_HEADER_DIGEST] = ISCSI_DIGEST_OFFER_NONE_CRC32C,
				[LOGIN_PATH_TIMEOUT] = 2500,
			},
		},
	};
	static const struct {
		const char *path;
		const char *text;
	} rows[] = {
		{ "/0/target", FIXTURE_TARGET }, { "/0/header_digest", "prefer_none" },
		{ "/0/data_digest", "unset" },   { "/0/path_timeout_ms", "2500" },
		{ "/0/time2wait_s", "" },        { "/0/auth", "unset" },
		{ "/0/sessions", "1" },
	};
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &options);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_string_equal(fixture_json_field(manager_describe_persistents(
							       fixture->manager),
						       rows[i].path),
				    rows[i].text);
}

static void session_reports_parameters_and_their_source(void **state)
{
	const struct manager_login_options options = { .values = LOGIN_ONE(PATH_TIMEOUT, 2500) };
	struct fixture *fixture = *state;
	char isid[16];
	const uint8_t *used = fixture->sessions[1].isid;

	fixture_log_in(fixture, &options);
	snprintf(isid, sizeof(isid), "%02x%02x%02x%02x%02x%02x", used[0], used[1], used[2], used[3],
		 used[4], used[5]);
	assert_string_equal(fixture_session_field(fixture, 1, "isid"), isid);
	assert_string_equal(fixture_session_field(fixture, 1, "agreed/header_digest"), "false");
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++) {
		const bool given = login_option_table[i].number == LOGIN_PATH_TIMEOUT;
		char member[32];

		snprintf(member, sizeof(member), "options/%zu/source", i);
		assert_string_equal(fixture_session_field(fixture, 1, member),
				    given ? "login" : "configuration");
		snprintf(member, sizeof(member), "options/%zu/value", i);
		if (given)
			assert_string_equal(fixture_session_field(fixture, 1, member), "2500ms");
	}
}

static void descriptions_are_filtered_by_map_and_session(void **state)
{
	struct fixture *fixture = *state;
	char name[128];

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	strcpy(name, fixture_map_field(fixture, "name"));
	assert_int_equal(fixture_count(manager_describe_maps(fixture->manager, name), ""), 1);
	assert_int_equal(fixture_count(manager_describe_paths(fixture->manager, name, -1), ""), 4);
	assert_int_equal(fixture_count(manager_describe_paths(fixture->manager, name, 1), ""), 1);
	assert_int_equal(fixture_count(manager_describe_paths(fixture->manager, NULL, 1), ""), 2);
	assert_int_equal(fixture_count(manager_describe_sessions(fixture->manager, "IQN.X", -1),
				       ""),
			 0);
}

/* Releases both arguments. */
static void assert_same_json(struct json_object *write_only, struct json_object *ordinary)
{
	struct json_object *parsed = json_tokener_parse(json_object_to_json_string(write_only));

	assert_string_equal(json_object_to_json_string(parsed),
			    json_object_to_json_string(ordinary));
	json_object_put(parsed);
	json_object_put(write_only);
	json_object_put(ordinary);
}

static void formatted_lists_equal_the_descriptions(void **state)
{
	const char *const all[] = { NULL };
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	assert_same_json(manager_format_paths(fixture->manager, NULL, -1, all),
			 describe_paths(fixture->manager));
	assert_same_json(manager_format_maps(fixture->manager, NULL, all),
			 describe_maps(fixture->manager));
	assert_same_json(manager_format_sessions(fixture->manager, NULL, all),
			 manager_describe_sessions(fixture->manager, NULL, -1));
}

static void a_list_has_only_the_requested_members(void **state)
{
	const char *const members[] = {
		"paths", "stats.stalls", "stat", "name.x.y", "unknown", NULL
	};
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_same_json(manager_format_maps(fixture->manager, "mpath0", members),
			 json_tokener_parse(
				 "[{\"name\":\"mpath0\",\"paths\":4,\"stats\":{\"stalls\":0}}]"));
}

static struct json_object *put_extreme_values(struct json_object *out)
{
	char long_text[5000] = "";

	memset(long_text, '"', sizeof(long_text) - 1);
	put_text(out, "hostile", "\",\"x\":\"\\\n\033\177\377/\303\244\\");
	put_text(out, "long", long_text);
	put_text(out, "null", NULL);
	put_number(out, "zero", 0);
	put_number(out, "huge", UINT64_MAX);
	put(out, "empty", object_new_like(out, "empty"));
	return out;
}

static void write_only_object_escapes_text_and_limits_numbers(void **state)
{
	assert_same_json(put_extreme_values(object_new_with((const char *[]){ NULL })),
			 put_extreme_values(json_object_new_object()));
}

static void target_lookup_is_case_insensitive(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_int_equal(fixture_count(manager_describe_targets(fixture->manager,
								"IQN.2026-01.org.example:RIG"),
				       ""),
			 1);
	assert_int_equal(fixture_count(manager_describe_targets(fixture->manager,
								"iqn.2026-01.org.example:ri"),
				       ""),
			 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(plain_disks_have_the_members_of_the_interface,
						set_up_kernel, tear_down),
		ROW(objects_have_the_members_of_the_interface),
		ROW(failed_logins_are_counted_by_cause),
		ROW(path_reports_why_it_handles_no_io),
		cmocka_unit_test(latency_falls_into_the_right_bucket),
		ROW(checks_are_timed_and_unknown_latency_is_omitted),
		ROW(persistent_login_reports_its_options),
		ROW(session_reports_parameters_and_their_source),
		ROW(descriptions_are_filtered_by_map_and_session),
		ROW(formatted_lists_equal_the_descriptions),
		ROW(a_list_has_only_the_requested_members),
		cmocka_unit_test(write_only_object_escapes_text_and_limits_numbers),
		ROW(target_lookup_is_case_insensitive),
	};

	return cmocka_run_group_tests_name("manager views", tests, NULL, NULL);
}
