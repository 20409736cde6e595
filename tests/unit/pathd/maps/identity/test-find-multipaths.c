/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which LUNs get a map and which remain plain disks in each mode of find-multipaths. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-events.h"
#include "unit/pathd/manager/manager-fixture-planes.h"
#include "unit/pathd/manager/manager-problems.h"

#define YES "[claim]\nfind-multipaths = yes\n"
#define STRICT "[claim]\nfind-multipaths = strict\n"

static char wwids_file[96];

static int set_up_with_wwids(void **state)
{
	struct fixture *fixture = fixture_new_kernel(NULL);

	snprintf(wwids_file, sizeof(wwids_file), "%s/wwids", fixture->state_dir);
	fixture->wwids_file = wwids_file;
	fixture_restart(fixture);
	*state = fixture;
	return 0;
}

static int tear_down_with_wwids(void **state)
{
	unlink(wwids_file);
	return tear_down(state);
}

static const char *wwid_of(struct fixture *fixture)
{
	return fixture_json_field(manager_describe_paths(fixture->manager, NULL, -1), "/0/wwid");
}

/* @prefix: "/", or "#" for a removed WWID */
static void write_wwids(const char *prefix, const char *wwid)
{
	FILE *file = fopen(wwids_file, "w");

	fprintf(file, "# Valid WWIDs:\n/other/\n%s%s/\n", prefix, wwid);
	assert_int_equal(fclose(file), 0);
}

static void log_out(struct fixture *fixture)
{
	const struct manager_session_selector all = { .all = true };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_logout(fixture->manager, &all, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	RUN_UNTIL(fixture, status_of(fixture).sessions == 0 && status_of(fixture).maps == 0);
}

static void log_in_to_plain_disk(struct fixture *fixture, const char *config)
{
	configure(fixture, config);
	log_in(fixture, ALPHA, 0, NULL);
	assert_int_equal(status_of(fixture).maps, 0);
	assert_true(fixture->kernel.lun_releases > 0);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void one_path_gets_a_map_by_default(void **state)
{
	log_in(*state, ALPHA, 0, NULL);
	assert_int_equal(status_of(*state).maps, 1);
}

static void engine_ignores_the_option(void **state)
{
	configure(*state, STRICT);
	one_path_gets_a_map_by_default(state);
}

static void second_path_creates_the_map(void **state)
{
	log_in_to_plain_disk(*state, YES);
	log_in(*state, ALPHA, 1, NULL);
	assert_int_equal(published_paths(*state), 2);
}

static void lun_that_had_a_map_gets_it_with_one_path(void **state)
{
	second_path_creates_the_map(state);
	log_out(*state);
	configure(*state, STRICT);
	log_in(*state, ALPHA, 0, NULL);
	assert_int_equal(published_paths(*state), 1);
}

static void strict_needs_the_wwid_in_the_file(void **state)
{
	log_in_to_plain_disk(*state, STRICT);
	log_in(*state, ALPHA, 1, NULL);
	write_wwids("#", wwid_of(*state));
	rescan(*state, 0);
	assert_int_equal(status_of(*state).maps, 0);
	write_wwids("/", wwid_of(*state));
	rescan(*state, 0);
	assert_int_equal(published_paths(*state), 2);
}

static void disk_of_a_listed_wwid_is_never_released(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, YES);
	write_wwids("/", wwid_of(fixture));
	log_out(fixture);
	fixture->kernel.lun_releases = 0;
	log_in(fixture, ALPHA, 0, NULL);
	assert_int_equal(published_paths(fixture), 1);
	assert_int_equal(fixture->kernel.lun_releases, 0);
}

static void attach_creates_the_map(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_lun lun = { .target = ALPHA, .lun = 0 };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	log_in_to_plain_disk(fixture, STRICT);
	assert_int_equal(manager_lun_attach(fixture->manager, &lun, 1, 5000, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(published_paths(fixture), 1);
}

static void map_section_creates_the_map(void **state)
{
	struct fixture *fixture = *state;
	char config[256];

	log_in_to_plain_disk(fixture, STRICT);
	snprintf(config, sizeof(config), STRICT "[map %s]\nname = data\n", wwid_of(fixture));
	configure(fixture, config);
	RUN_UNTIL(fixture, published_paths(fixture) == 1);
}

static void two_persistent_logins_create_the_map_with_one_path(void **state)
{
	struct fixture *fixture = *state;

	configure(fixture, YES);
	fixture->portals_listed = 2;
	fixture->views[2].hidden_luns = 1;
	fixture_log_in(fixture, &persistent);
	RUN_UNTIL(fixture, published_paths(fixture) == 1);
	assert_int_equal(fixture->kernel.lun_releases, 0);
}

static void deleted_plain_disk_returns_only_on_rescan(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, YES);
	fixture->sessions[1].luns = 0;
	fixture->events->nexus_luns(fixture->manager, 1);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).paths, 0);
	rescan(fixture, 0);
	assert_int_equal(status_of(fixture).paths, 1);
}

/* ---- plain disks as volumes ---- */

static const char *volume_field(struct fixture *fixture, const char *name, const char *path)
{
	return fixture_json_field(manager_describe_volumes(fixture->manager, name), path);
}

static void plain_disk_is_a_volume(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, STRICT);
	assert_string_equal(volume_field(fixture, "1:0", "/0/name"), "sdb0");
	assert_string_equal(volume_field(fixture, "/dev/sdb0", "/0/target"), ALPHA);
	assert_int_equal(status_of(fixture).disks_ok, 1);
	assert_int_equal(status_of(fixture).paths_usable, 1);
	assert_int_equal(problem_count(fixture), 0);
}

static void plain_disk_without_its_session_queues_and_then_fails(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, STRICT);
	take_down(fixture, 1);
	assert_int_equal(status_of(fixture).disks_no_path, 1);
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "disks/0"), "sdb0");
	assert_string_equal(problem_field(fixture, 0, "io"), "stalled");
	fixture->kernel.disks_offline = true;
	assert_string_equal(problem_field(fixture, 0, "io"), "fails");
}

static bool has_a_problem(struct fixture *fixture)
{
	return problem_count(fixture) > 0;
}

static void offline_plain_disk_is_not_blamed_on_the_lun(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, STRICT);
	fixture->sessions[1].deaf = true;
	fixture_run(fixture, has_a_problem);
	assert_string_equal(problem_field(fixture, 0, "cause"), "path-failed");
	fixture->kernel.disks_offline = true;
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "object"), "sdb0");
	assert_string_equal(problem_field(fixture, 0, "cause"), "disk-offline");
	assert_string_equal(problem_field(fixture, 0, "io"), "fails");
}

static void second_disk_of_a_lun_is_critical_only_if_it_is_used(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, STRICT);
	log_in(fixture, ALPHA, 1, NULL);
	take_down(fixture, 1);
	assert_string_equal(volume_field(fixture, "1:0", "/0/state"), "degraded");
	assert_string_equal(problem_field(fixture, 0, "io"), "");
	assert_int_equal(status_of(fixture).disks_no_path, 0);
	fixture->kernel.disk_writes = 1;
	assert_int_equal(status_of(fixture).disks_no_path, 1);
}

static void report_stall(struct fixture *fixture, uint32_t session_id, uint32_t stalled)
{
	fixture->events->disk_io_report(fixture->manager, session_id, 0,
					&(struct plane_io_report){ .stalled = stalled,
								   .longest_ms = 3000 });
}

static void stall_of_a_plain_disk_is_a_problem_and_ends_with_an_event(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, STRICT);
	report_stall(fixture, 1, 2);
	assert_string_equal(problem_field(fixture, 0, "event"), "io-stalled");
	assert_string_equal(problem_field(fixture, 0, "io"), "stalled");
	assert_string_equal(problem_field(fixture, 0, "disks/0"), "sdb0");
	report_stall(fixture, 1, 0);
	assert_int_equal(problem_count(fixture), 0);
	assert_int_equal(count_events_of(fixture, EVENT_IO_STALLED), 1);
}

static void stalls_of_two_plain_disks_are_one_problem(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, STRICT);
	log_in(fixture, ALPHA, 1, NULL);
	report_stall(fixture, 1, 1);
	report_stall(fixture, 2, 1);
	assert_int_equal(problem_count(fixture), 1);
	assert_non_null(strstr(problem_field(fixture, 0, "reason"), "on sdb0,"));
}

static void stall_of_a_plain_disk_is_part_of_its_outage(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, STRICT);
	report_stall(fixture, 1, 1);
	take_down(fixture, 1);
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "event"), "");
}

static void silent_portal_includes_the_session_of_a_stalled_disk(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_plain_disk(fixture, STRICT);
	log_in(fixture, BETA, 0, NULL);
	fixture->portals[0].behavior = FIXTURE_PORTAL_UNRESPONSIVE;
	fixture_lose(fixture, 2, PLANE_DOWN_TIMEOUT);
	run_ms(fixture, 3000);
	assert_int_equal(fixture_count(problems_of(fixture), "/0/sessions"), 1);
	report_stall(fixture, 1, 1);
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "kind"), "portal");
	assert_string_equal(problem_field(fixture, 0, "io"), "stalled");
	assert_string_equal(problem_field(fixture, 0, "disks/1"), "sdb0");
}

static void path_name_selects_its_map(void **state)
{
	log_in(*state, ALPHA, 0, NULL);
	assert_string_equal(volume_field(*state, "1:0", "/0/map"), "mpath0");
	assert_string_equal(volume_field(*state, "1:1", "/0/map"), "");
}

#define TEST(function) \
	cmocka_unit_test_setup_teardown(function, set_up_with_wwids, tear_down_with_wwids)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(one_path_gets_a_map_by_default),
		ENGINE_ROW(engine_ignores_the_option),
		TEST(second_path_creates_the_map),
		TEST(lun_that_had_a_map_gets_it_with_one_path),
		TEST(strict_needs_the_wwid_in_the_file),
		TEST(disk_of_a_listed_wwid_is_never_released),
		TEST(attach_creates_the_map),
		TEST(map_section_creates_the_map),
		TEST(two_persistent_logins_create_the_map_with_one_path),
		TEST(deleted_plain_disk_returns_only_on_rescan),
		TEST(plain_disk_is_a_volume),
		TEST(plain_disk_without_its_session_queues_and_then_fails),
		TEST(offline_plain_disk_is_not_blamed_on_the_lun),
		TEST(second_disk_of_a_lun_is_critical_only_if_it_is_used),
		TEST(stall_of_a_plain_disk_is_a_problem_and_ends_with_an_event),
		TEST(stalls_of_two_plain_disks_are_one_problem),
		TEST(stall_of_a_plain_disk_is_part_of_its_outage),
		TEST(silent_portal_includes_the_session_of_a_stalled_disk),
		TEST(path_name_selects_its_map),
	};

	return cmocka_run_group_tests_name("manager: find-multipaths", tests, NULL, NULL);
}
