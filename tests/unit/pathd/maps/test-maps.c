/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of maps and their paths: policies, sizes, names and port groups. */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-event.h>

#include <cmocka.h>

#include "unit/pathd/store/full-disk.h"
#include "base/array.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "pathd/dsm-lun.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"
#include "util/pool.h"
#include "store/store.h"

/* ---- maps and paths ---- */

static void policy_change_applies_immediately_and_persists(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .persistent = true };
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };
	char name[128];

	fixture_log_in(fixture, &options);
	strcpy(name, fixture_map(fixture, NULL)->name);
	reply = fixture_reply(&result);
	assert_int_equal(manager_policy_set(fixture->manager, name, "no-such", NULL, 0, false,
					    &reply, &fault),
			 -EINVAL);
	assert_int_equal(manager_policy_set(fixture->manager, name, "least-blocks", NULL, 0, false,
					    &reply, &fault),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "least-blocks");
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "least-blocks");
	reply = fixture_reply(&result);
	assert_int_equal(manager_policy_reset(fixture->manager, name, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "least-queue-depth");
}

static void reconfigure(struct fixture *fixture, const char *text)
{
	struct config *config = NULL;
	struct fault fault = { 0 };

	if (config_load_text("test.conf", text, &config, &fault) < 0)
		fail_msg("%s", fault.text);
	manager_reconfigure(fixture->manager, config);
	config_free(fixture->config);
	fixture->config = config;
	fixture_run(fixture, NULL);
}

static size_t absent_maps(struct fixture *fixture)
{
	return fixture_count(manager_describe_absent_maps(fixture->manager), "");
}

static void map_can_be_purged_only_when_its_lun_is_absent(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };
	char name[128];

	fixture_log_in(fixture, NULL);
	strcpy(name, fixture_map(fixture, NULL)->name);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_purge(fixture->manager, name, false, &reply, &fault), -EBUSY);
	reboot(fixture); /* the login is not persistent */
	assert_int_equal(absent_maps(fixture), 1);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_purge(fixture->manager, name, false, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(absent_maps(fixture), 0);
	fixture_restart(fixture);
	assert_int_equal(absent_maps(fixture), 0);
}

static void store_absent_map(struct fixture *fixture, enum store_disk_role role)
{
	const struct store_change map = { .op = STORE_PUT,
					  .table = &store_maps,
					  .map = { "naa.7", "far", .policy = "" } };
	const struct store_change disk = { .op = STORE_PUT,
					   .table = &store_cluster_disks,
					   .cluster_disk = { "naa.7", role } };

	fixture_store(fixture, &map);
	if (role != STORE_DISK_PLAIN)
		fixture_store(fixture, &disk);
	fixture_restart(fixture);
}

/* If the LUN reappeared, it would handle I/O without a key. */
static void purging_a_cluster_disk_needs_force(void **state)
{
	static const enum store_disk_role roles[] = { STORE_DISK_INHERITED, STORE_DISK_JOINED };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(roles); i++) {
		store_absent_map(fixture, roles[i]);
		assert_int_equal(manager_map_purge(fixture->manager, "far", false, &reply, &fault),
				 -EBUSY);
	}
	assert_int_equal(manager_map_purge(fixture->manager, "far", true, &reply, &fault), 0);
	assert_int_equal(absent_maps(fixture), 0); /* a LUN that reappears now is treated as new */
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	fixture_restart(fixture);
	assert_int_equal(absent_maps(fixture), 0);
}

static void map_record_remains_if_database_delete_fails(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	store_absent_map(fixture, STORE_DISK_PLAIN);
	fixture_restart_changed(fixture, "CREATE TRIGGER broken BEFORE DELETE ON maps "
					 "BEGIN SELECT RAISE(ABORT, 'broken'); END");
	assert_int_equal(manager_map_purge(fixture->manager, "far", false, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_true(result.code < 0);
	assert_int_equal(absent_maps(fixture), 1);
	reply = fixture_reply(&result); /* the record can still be found */
	assert_int_equal(manager_map_purge(fixture->manager, "far", false, &reply, &fault), 0);
	fixture_wait(fixture, &result);
}

static void log_in_to_new_lun_on_full_disk(struct fixture *fixture)
{
	fixture->luns[0].present = false;
	fixture_log_in(fixture, NULL);
	fixture->luns[0].present = true;
	fixture_restart(fixture);
	set_disk_full(true);
	fixture_run(fixture, has_four_up);
	fixture_run(fixture, NULL);
	set_disk_full(false);
	assert_string_equal(problem_field(fixture, 0, "event"), "state-not-stored");
}

static void check_name_is_wwid_after_restart(struct fixture *fixture)
{
	assert_string_equal(fixture_map(fixture, NULL)->name, fixture_map(fixture, NULL)->identity);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture_map(fixture, NULL)->name, fixture_map(fixture, NULL)->identity);
}

static bool has_no_problem(struct fixture *fixture)
{
	return problem_count(fixture) == 0;
}

static void failed_writes_are_reported_until_a_retry_succeeds(void **state)
{
	struct fixture *fixture = *state;
	uint64_t since_us;

	log_in_to_new_lun_on_full_disk(fixture);
	since_us = now_us(fixture);
	fixture_run(fixture, has_no_problem);
	assert_in_range(now_us(fixture) - since_us, 4000000, 5000000);
	check_name_is_wwid_after_restart(fixture);
}

static void failed_writes_are_retried_at_shutdown(void **state)
{
	log_in_to_new_lun_on_full_disk(*state);
	check_name_is_wwid_after_restart(*state);
}

static void device_section_follows_the_revision(void **state)
{
	struct fixture *fixture = *state;
	const uint32_t session_id = 1;

	fixture_log_in(fixture, NULL);
	reconfigure(fixture, "[device \"EXAMPLE/RIG*\"]\nrevision = 1.*\npolicy = failover\n");
	assert_string_equal(fixture_map_field(fixture, "policy_source"), "hardware");
	for (size_t i = 0; i < FIXTURE_LUNS; i++)
		fixture->luns[i].revision = "2.00";
	fixture_lose(fixture, session_id, PLANE_DOWN_RESET);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map_field(fixture, "revision"), "2.00");
	assert_string_equal(fixture_map_field(fixture, "policy_source"), "built_in");
}

/* The precedence is: the map's own setting, [device] section, [map] section, built-in default. */
static void most_specific_policy_takes_precedence(void **state)
{
	static const char general[] = "[map]\npolicy = least-blocks\n";
	static const char special[] = "[map]\npolicy = least-blocks\n"
				      "[device \"EXAMPLE/RIG*\"]\npolicy = failover\n";
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };

	fixture_log_in(fixture, NULL);
	assert_string_equal(fixture_map_field(fixture, "policy_source"), "built_in");
	reconfigure(fixture, general);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "least-blocks");
	assert_string_equal(fixture_map_field(fixture, "policy_source"), "default");
	reconfigure(fixture, special);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "failover");
	assert_string_equal(fixture_map_field(fixture, "policy_source"), "hardware");
	reply = fixture_reply(&result);
	assert_int_equal(manager_policy_set(fixture->manager, fixture_map(fixture, NULL)->name,
					    "least-queue-depth", NULL, 0, false, &reply, &fault),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	reconfigure(fixture, general);
	reconfigure(fixture, special);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "least-queue-depth");
	assert_string_equal(fixture_map_field(fixture, "policy_source"), "map");
	reply = fixture_reply(&result);
	assert_int_equal(manager_policy_reset(fixture->manager, fixture_map(fixture, NULL)->name,
					      &reply, &fault),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "failover");
}

static void path_settings_do_not_override_the_policy(void **state)
{
	struct fixture *fixture = *state;
	struct policy_path_setting settings[4];
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };
	const struct fixture_map *map;

	fixture_log_in(fixture, NULL);
	reconfigure(fixture, "[map]\npolicy = weighted-paths\n");
	map = fixture_map(fixture, NULL);
	for (size_t i = 0; i < 4; i++)
		settings[i] = (struct policy_path_setting){ .path_id = map->paths[i].path_id,
							    .weight = 7 };
	reply = fixture_reply(&result);
	assert_int_equal(manager_policy_set(fixture->manager, map->name, NULL, settings, 4, false,
					    &reply, &fault),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_int_equal(map->paths[0].weight, 7);
	assert_string_equal(fixture_map_field(fixture, "policy_source"), "default");
}

static bool has_read_each_path(struct fixture *fixture)
{
	return fixture->reads >= 8;
}

static bool uses_no_path(struct fixture *fixture)
{
	return status_of(fixture).paths_usable == 0;
}

static void a_path_is_tested_with_a_read(void **state)
{
	struct fixture *fixture = *state;

	reconfigure(fixture, "[map]\nverify-interval = 20ms\nmarginal-failures = 0\n");
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture->reads, 0);
	reconfigure(fixture,
		    "[map]\nverify-interval = 20ms\nverify-with = read\nmarginal-failures = 0\n");
	fixture_run(fixture, has_read_each_path);
	assert_true(has_four_live_paths(fixture));
	/* A medium error in the first block is not a path failure. */
	fixture->reads = 0;
	fixture->reads_fail = true;
	fixture_run(fixture, has_read_each_path);
	assert_true(has_four_live_paths(fixture));
	fixture->reads_hang = true;
	fixture_run(fixture, uses_no_path);
	fixture->reads_hang = false;
	fixture_run(fixture, has_four_live_paths);
}

static bool has_repeated_checks(struct fixture *fixture)
{
	assert_true(has_four_live_paths(fixture));
	return fixture->commands > 100;
}

static void check_timeout_fails_no_path_that_completes_io(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->path_reads = 1;
	fixture->path_read_bytes = 512;
	fixture->commands = 0;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture->sessions[id].deaf = true;
	reconfigure(fixture, "[map]\nverify-interval = 20ms\n");
	fixture_run(fixture, has_repeated_checks);
	fixture->path_reads = 0;
	fixture_run(fixture, uses_no_path);
}

static void weights_follow_the_portal_over_a_restart(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .persistent = true };
	struct policy_path_setting settings[4];
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };
	struct fixture_map *map;

	fixture_log_in(fixture, &options);
	map = fixture_map(fixture, NULL);
	for (size_t i = 0; i < 4; i++)
		settings[i] = (struct policy_path_setting){
			.path_id = map->paths[i].path_id,
			.weight = map->paths[i].session_id * 10,
		};
	reply = fixture_reply(&result);
	if (manager_policy_set(fixture->manager, map->name, "weighted-paths", settings, 4, false,
			       &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	fixture_wait(fixture, &result);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	map = fixture_map(fixture, NULL);
	for (size_t i = 0; i < 4; i++) /* persistent sessions keep their ids */
		assert_int_equal(map->paths[i].weight, map->paths[i].session_id * 10);
}

static void fail_and_reinstate_a_path(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };
	uint32_t path_id;

	fixture_log_in(fixture, NULL);
	path_id = fixture_map(fixture, NULL)->paths[0].path_id;
	assert_int_equal(manager_path_fail(fixture->manager, 999, false, &fault), -ENOENT);
	assert_int_equal(manager_path_fail(fixture->manager, path_id, false, &fault), 0);
	fixture_run(fixture, map_has_three_paths);
	assert_int_equal(manager_path_reinstate(fixture->manager, path_id, &fault), 0);
	fixture_run(fixture, has_four_live_paths);
}

static void a_set_of_paths_is_failed_completely_or_not_at_all(void **state)
{
	struct fixture *fixture = *state;
	struct path_set set = { .id_count = 2 };
	const struct plane_path *paths;
	struct fault fault = { 0 };

	fixture_log_in(fixture, NULL);
	paths = fixture_map(fixture, NULL)->paths;
	set.sessions[paths[0].session_id] = set.sessions[paths[1].session_id] = true;
	set.ids[0] = paths[2].path_id;
	set.ids[1] = paths[3].path_id;
	assert_int_equal(manager_paths_fail(fixture->manager, &set, false, &fault), -EBUSY);
	set.ids[1] = 999;
	assert_int_equal(manager_paths_fail(fixture->manager, &set, true, &fault), -ENOENT);
	set.id_count = 1;
	/* Paths that the failed calls had disabled would not be counted. */
	assert_int_equal(manager_paths_fail(fixture->manager, &set, false, &fault), 3);
	assert_int_equal(manager_paths_reinstate(fixture->manager, &set, &fault), 3);
	fixture_run(fixture, has_four_live_paths);
}

static void the_last_path_of_a_map_is_not_failed(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };
	uint32_t path_id;

	fixture->portals_listed = 1;
	fixture_log_in(fixture, NULL);
	path_id = fixture_map(fixture, NULL)->paths[0].path_id;
	assert_int_equal(manager_path_fail(fixture->manager, path_id, false, &fault), -EBUSY);
	assert_int_equal(manager_path_fail(fixture->manager, path_id, true, &fault), 0);
	/* A session id would mean nothing to a later reader of the log. */
	assert_true(events_about(fixture, "path", "mpath0 through 127.0.0.1:") > 0);
}

static bool has_grown(struct fixture *fixture)
{
	return fixture_map(fixture, NULL)->blocks == 8192;
}

static void rescan_resizes_map_of_grown_lun(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .all = true };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, NULL);
	fixture->luns[0].blocks = 8192;
	reply = fixture_reply(&result);
	assert_int_equal(manager_rescan(fixture->manager, &which, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, has_grown);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 4);
}

/* Volumes are attached concurrently, and each iscsiadm call rescans all sessions. */
static void concurrent_rescans_both_succeed(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .all = true };
	struct fixture_command_result first, second;
	const struct manager_reply replies[] = { fixture_reply(&first), fixture_reply(&second) };

	fixture_log_in(fixture, NULL);
	assert_int_equal(manager_rescan(fixture->manager, &which, &replies[0], NULL), 0);
	assert_int_equal(manager_rescan(fixture->manager, &which, &replies[1], NULL), 0);
	fixture_wait(fixture, &second);
	if (!first.done)
		fixture_wait(fixture, &first);
	assert_int_equal(first.failed_parts, 0);
	assert_int_equal(second.failed_parts, 0);
	assert_int_equal(second.code, 0);
}

/* Report that an I/O on this session's path got a CHECK CONDITION with this sense data. */
static void report_sense(struct fixture *fixture, uint32_t session_id, uint8_t key, uint8_t asc,
			 uint8_t ascq)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);
	const struct plane_path *path = fixture_map_path(map, session_id);

	fixture->events->path_io_result(fixture->manager, map->id, path->path_id, path->nexus,
					dsm_classify_sense(key, asc, ascq), false);
}

static void report_unit_attention(struct fixture *fixture, uint32_t session_id, uint8_t asc,
				  uint8_t ascq)
{
	report_sense(fixture, session_id, SCSI_KEY_UNIT_ATTENTION, asc, ascq);
}

static void capacity_unit_attention_resizes_the_map(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->luns[0].blocks = 8192;
	for (uint32_t id = 1; id <= 4; id++)
		report_unit_attention(fixture, id, 0x2a, 0x09);
	fixture_run(fixture, has_grown);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 4);
}

static bool has_two_maps(struct fixture *fixture)
{
	return status_of(fixture).maps == 2 && status_of(fixture).maps_ok >= 1;
}

static void luns_changed_unit_attention_finds_new_luns(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	report_unit_attention(fixture, 2, 0x3f, 0x0e);
	fixture_run(fixture, has_two_maps);
}

static void periodic_scan_finds_new_luns(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.scan_interval_ms = 100;
	fixture_log_in(fixture, NULL);
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_run(fixture, has_two_maps);
}

static void reload_starts_periodic_scans(void **state)
{
	struct fixture *fixture = *state;

	reconfigure(fixture, "[session]\nscan-interval = 0\n");
	fixture_log_in(fixture, NULL);
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	reconfigure(fixture, "[session]\nscan-interval = 100ms\n");
	fixture_run(fixture, has_two_maps);
}

static bool has_no_map(struct fixture *fixture)
{
	return status_of(fixture).maps == 0 && status_of(fixture).paths == 0;
}

static void empty_lun_0_is_removed_although_still_listed(void **state)
{
	struct fixture *fixture = *state;

	reconfigure(fixture, "[session]\nscan-interval = 50ms\n[map]\nverify-interval = 20ms\n");
	fixture->lists_lun_0 = true;
	fixture_log_in(fixture, NULL);
	fixture->luns[0].present = false;
	fixture_run(fixture, has_no_map);
	fixture->luns[0].present = true;
	fixture_run(fixture, has_four_live_paths);
}

/*
 * REPORT LUNS is repeated with a larger buffer, and LUNs beyond the first response are not treated
 * as removed.
 */
static void long_lun_list_is_read_completely(void **state)
{
	struct fixture *fixture = *state;

	fixture->empty_luns = 600;
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	assert_true(has_two_maps(fixture));
	assert_int_equal(status_of(fixture).paths, 8);
}

static size_t sessions_with_skipped_luns(struct fixture *fixture)
{
	size_t count = 0;

	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		count += *fixture_session_field(fixture, id, "skipped_luns") != '\0';
	return count;
}

static bool no_lun_is_skipped(struct fixture *fixture)
{
	return has_two_maps(fixture) && sessions_with_skipped_luns(fixture) == 0;
}

/*
 * Skipped LUNs are reported once, however often the target lists them, and are detected when they
 * become disks.
 */
static void non_disk_luns_are_skipped(void **state)
{
	struct fixture *fixture = *state;
	unsigned int commands;

	fixture->config->session.scan_interval_ms = 50;
	fixture->luns[1] = (struct fixture_lun){
		.present = true, .naa = 2, .blocks = 4096, .product = "Universal Xport "
	};
	fixture->luns[2] = (struct fixture_lun){
		.present = true, .naa = 3, .blocks = 4096, .device_type = 0x0d
	};
	fixture_log_in(fixture, NULL);
	assert_int_equal(status_of(fixture).maps, 1);
	assert_int_equal(status_of(fixture).paths, 4);
	assert_int_equal(sessions_with_skipped_luns(fixture), 4);
	assert_string_equal(fixture_session_field(fixture, 1, "skipped_luns"),
			    "LUN 1: EXAMPLE Universal Xport, a management LUN; LUN 2: enclosure");
	commands = fixture->commands;
	while (fixture->commands < commands + 50) /* several scans */
		assert_true(sd_event_run(fixture->event, 1000000) >= 0);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_UNSUPPORTED), 8);
	fixture->luns[1].present = false;
	fixture->luns[2].device_type = 0;
	fixture_run(fixture, no_lun_is_skipped);
}

static size_t paths_in_group(struct fixture *fixture, uint32_t group)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);
	size_t count = 0;

	for (size_t i = 0; i < map->path_count; i++)
		count += map->paths[i].group == group;
	return count;
}

static bool last_two_are_preferred(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	return fixture_map_path(map, 3)->group == 0 && fixture_map_path(map, 1)->group > 0;
}

static void alua_states_determine_path_groups(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };

	fixture->alua = true;
	fixture->alua_states[3] = DSM_ALUA_NON_OPTIMIZED;
	fixture->alua_states[4] = DSM_ALUA_NON_OPTIMIZED;
	fixture_log_in(fixture, NULL);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "least-queue-depth");
	assert_int_equal(paths_in_group(fixture, 0), 2);
	assert_int_equal(fixture_map_path(fixture_map(fixture, NULL), 1)->group, 0);
	assert_int_equal(manager_policy_set(fixture->manager, fixture_map(fixture, NULL)->name,
					    "round-robin", NULL, 0, NULL, false, &fault),
			 0);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map(fixture, NULL)->policy, "round-robin-subset");
	assert_int_equal(paths_in_group(fixture, 0), 2);
	fixture->alua_states[1] = DSM_ALUA_NON_OPTIMIZED;
	fixture->alua_states[2] = DSM_ALUA_NON_OPTIMIZED;
	fixture->alua_states[3] = DSM_ALUA_OPTIMIZED;
	fixture->alua_states[4] = DSM_ALUA_OPTIMIZED;
	report_unit_attention(fixture, 1, 0x2a, 0x06); /* reported on one path, applies to all */
	fixture_run(fixture, last_two_are_preferred);
	assert_int_equal(paths_in_group(fixture, 0), 2);
}

static bool first_is_usable(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	return map && fixture_map_path(map, 1);
}

static bool only_first_is_unusable(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) && map_has_three_paths(fixture) &&
	       !first_is_usable(fixture);
}

static uint32_t group_of_first(struct fixture *fixture)
{
	return fixture_map_path(fixture_map(fixture, NULL), 1)->group;
}

static void manual_failback_skips_a_recovered_path_but_not_a_late_one(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.failback = POLICY_FAILBACK_MANUAL;
	fixture->alua = true;
	for (uint32_t session = 2; session <= 4; session++)
		fixture->alua_states[session] = DSM_ALUA_NON_OPTIMIZED;
	fixture->views[1].hidden_luns = 1;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, only_first_is_unusable);
	fixture->views[1].hidden_luns = 0;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, has_four_live_paths);
	assert_int_equal(group_of_first(fixture), 0);

	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, only_first_is_unusable);
	fixture_run(fixture, has_four_live_paths);
	assert_int_equal(group_of_first(fixture), 1);
}

static bool map_is_ok(struct fixture *fixture)
{
	return status_of(fixture).maps_ok == 1;
}

static bool no_map_is_ok(struct fixture *fixture)
{
	return status_of(fixture).maps_ok == 0;
}

/* On many arrays, half of the ports handle no I/O until the other half fails. */
static void map_with_standby_ports_is_ok(void **state)
{
	struct fixture *fixture = *state;

	fixture->alua = true;
	fixture->alua_states[3] = DSM_ALUA_STANDBY;
	fixture->alua_states[4] = DSM_ALUA_STANDBY;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, map_is_ok);
	fixture->alua_states[4] = DSM_ALUA_UNAVAILABLE;
	report_unit_attention(fixture, 1, 0x2a, 0x06);
	fixture_run(fixture, no_map_is_ok);
}

static bool fourth_path_is_usable(struct fixture *fixture)
{
	const struct plane_path *path = fixture_map_path(fixture_map(fixture, NULL), 4);

	return path && !path->standby;
}

static void takeover_without_a_unit_attention_is_found_quickly(void **state)
{
	struct fixture *fixture = *state;
	uint64_t since_us;

	fixture->alua = true;
	memset(fixture->alua_states + 2, DSM_ALUA_STANDBY, 3);
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, map_is_ok);
	assert_false(fourth_path_is_usable(fixture));
	fixture->no_unacked_writes = true;
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	since_us = now_us(fixture);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture->alua_states[4] = DSM_ALUA_OPTIMIZED;
	fixture_run(fixture, fourth_path_is_usable);
	assert_in_range(now_us(fixture) - since_us, 0, 3000000); /* with the timer's slack */
}

static bool has_only_paths(struct fixture *fixture, uint32_t first, uint32_t second)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	return map->path_count == 2 && fixture_map_path(map, first) &&
	       fixture_map_path(map, second);
}

static bool map_is_ok_after_read(struct fixture *fixture)
{
	return fixture->reads > 0 && map_is_ok(fixture);
}

static bool first_two_are_active(struct fixture *fixture)
{
	return has_only_paths(fixture, 1, 2);
}

static bool last_two_are_active(struct fixture *fixture)
{
	return has_only_paths(fixture, 3, 4);
}

static void set_owning_sessions(struct fixture *fixture, uint32_t first, uint32_t second)
{
	fixture->foreign = ~(1U << first | 1U << second);
}

/*
 * On an array without port groups, only one controller accepts reads and writes, and the owner can
 * change.
 */
static void paths_to_non_owning_controller_are_standby(void **state)
{
	struct fixture *fixture = *state;

	reconfigure(fixture, "[map]\nverify-interval = 20ms\n");
	fixture_log_in(fixture, NULL);
	set_owning_sessions(fixture, 3, 4);
	report_sense(fixture, 1, 5, 0x94, 1);
	report_sense(fixture, 2, 5, 0x94, 1);
	fixture_run(fixture, last_two_are_active);
	assert_true(map_is_ok(fixture));
	fixture->reads = 0;
	fixture_run(fixture, has_read_each_path); /* only a successful read shows ownership */
	assert_true(last_two_are_active(fixture));
	set_owning_sessions(fixture, 1, 2);
	report_sense(fixture, 3, 5, 0x94, 1);
	report_sense(fixture, 4, 5, 0x94, 1);
	fixture_run(fixture, first_two_are_active);
}

static bool all_are_refused(struct fixture *fixture)
{
	return strcmp(problem_field(fixture, 0, "reason"),
		      "no reachable controller owns the LUN") == 0 &&
	       status_of(fixture).maps_no_path == 1;
}

/* The owning controller has failed, and the array moves the LUN only on request. */
static void lun_without_owning_controller_is_reported(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->foreign = ~0U;
	for (uint32_t id = 1; id <= 4; id++)
		report_sense(fixture, id, 5, 0x94, 1);
	fixture_run(fixture, all_are_refused);
	assert_int_equal(events_about(fixture, "map", "do not own the LUN"), 1);
}

/*
 * If the data plane reports no cause for a path failure, a test read determines it, so that the
 * path does not flap.
 */
static void path_failure_without_cause_triggers_test_read(void **state)
{
	struct fixture *fixture = *state;
	const struct dsm_outcome outcome = { .command = DSM_COMMAND_READ,
					     .transport = DSM_TRANSPORT_PATH_FAILED };

	fixture_log_in(fixture, NULL);
	set_owning_sessions(fixture, 3, 4);
	for (uint32_t id = 1; id <= 2; id++) {
		const struct fixture_map *map = fixture_map(fixture, NULL);
		const struct plane_path *path = fixture_map_path(map, id);

		fixture->events->path_io_result(fixture->manager, map->id, path->path_id,
						path->nexus, dsm_classify(&outcome), true);
	}
	fixture_run(fixture, map_is_ok_after_read);
	assert_true(last_two_are_active(fixture));
}

static void join_reasons(void *owner, const struct manager_condition_view *view)
{
	char *reported = owner;

	snprintf(reported + strlen(reported), 500 - strlen(reported), "%s %s: %s\n", view->noun,
		 view->object, view->reason);
}

/* Thousands of writes on every path may return the same sense data. */
static void each_lun_alert_is_reported_once(void **state)
{
	struct fixture *fixture = *state;
	char reported[500] = "";

	fixture_log_in(fixture, NULL);
	for (uint32_t i = 0; i < 8; i++) {
		report_sense(fixture, i % 4 + 1, 7, 0x27, 0x07);
		report_sense(fixture, i % 4 + 1, 3, 0x11, 0x00);
	}
	assert_int_equal(count_events_of(fixture, EVENT_LUN_OUT_OF_SPACE), 1);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_MEDIUM_ERROR), 1);
	manager_visit_conditions(fixture->manager, join_reasons, reported);
	assert_string_equal(
		reported,
		"map mpath0: writes fail because the LUN is out of space\n"
		"map mpath0: the LUN reports a medium error or a deferred error: some blocks "
		"could not be read or written\n");
	assert_int_equal(live_paths(fixture), 4);
}

static void rescan_removes_map_of_unmapped_lun(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector which = { .all = true };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_log_in(fixture, NULL);
	fixture->luns[1].present = false;
	reply = fixture_reply(&result);
	assert_int_equal(manager_rescan(fixture->manager, &which, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).maps, 1);
	assert_int_equal(status_of(fixture).paths, 4);
}

static void map_names_are_validated_and_applied(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };
	uint32_t map_id;
	char name[128];

	fixture_log_in(fixture, NULL);
	strcpy(name, fixture_map(fixture, NULL)->name);
	assert_int_equal(manager_map_rename(fixture->manager, name, "a/b", NULL, &fault), -EINVAL);
	assert_int_equal(manager_map_rename(fixture->manager, name, "..", NULL, &fault), -EINVAL);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_alias(fixture->manager, name, "data", &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(manager_find_map(fixture->manager, "data", &map_id, &fault), 0);
	assert_int_equal(map_id, fixture_map(fixture, NULL)->id);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_rename(fixture->manager, "data", "vol0", &reply, &fault), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map(fixture, NULL)->name, "vol0");
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_remove(fixture->manager, "vol0", false, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_null(fixture_map(fixture, NULL));
}

/* Both commands would start from the same settings, and the second write would undo the first. */
static void concurrent_map_change_fails_with_ealready(void **state)
{
	struct fixture *fixture = *state;
	const enum policy_failback manual = POLICY_FAILBACK_MANUAL;
	const struct manager_map_options options = { .failback = &manual };
	struct fixture_command_result result;
	struct manager_reply reply;
	struct fault fault = { 0 };
	char name[128];

	fixture_log_in(fixture, NULL);
	strcpy(name, fixture_map(fixture, NULL)->name);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_rename(fixture->manager, name, "vol0", &reply, &fault), 0);
	assert_int_equal(manager_map_set(fixture->manager, name, &options, NULL, &fault),
			 -EALREADY);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_set(fixture->manager, "vol0", &options, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map(fixture, NULL)->name, "vol0");
}

static int publish_fails_enomem(struct plane *plane, const struct plane_map_config *config,
				struct fault *fault)
{
	return fault_set(fault, -ENOMEM, "no memory for map %s", config->name);
}

static void unpublished_rename_is_applied_with_next_change(void **state)
{
	struct fixture *fixture = *state;
	const enum policy_failback manual = POLICY_FAILBACK_MANUAL;
	const struct manager_map_options options = { .failback = &manual };
	const struct plane_ops ops = fixture->ops;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	fixture->ops.map_publish = publish_fails_enomem;
	assert_int_equal(manager_map_rename(fixture->manager, fixture_map(fixture, NULL)->name,
					    "vol0", &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	fixture->ops = ops;
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_set(fixture->manager, "vol0", &options, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
	assert_string_equal(fixture_map(fixture, NULL)->name, "vol0");
}

/* A job that blocks the state database's thread while the mutex is locked. */
struct busy_store {
	struct pool_job job;
	pthread_mutex_t mutex;
};

static void wait_for_mutex(struct pool_job *job)
{
	struct busy_store *busy = container_of(job, struct busy_store, job);

	pthread_mutex_lock(&busy->mutex);
	pthread_mutex_unlock(&busy->mutex);
}

static void on_job_done(struct pool_job *job)
{
}

static void map_removed_during_rename_returns_with_new_name(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector all = { .all = true };
	struct busy_store busy = {
		.job = { .run = wait_for_mutex, .done = on_job_done, .queue = POOL_QUEUE_STORE },
		.mutex = PTHREAD_MUTEX_INITIALIZER,
	};
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	pthread_mutex_lock(&busy.mutex);
	pool_submit(fixture->pool, &busy.job);
	assert_int_equal(manager_map_rename(fixture->manager, fixture_map(fixture, NULL)->name,
					    "vol0", &reply, NULL),
			 0);
	assert_int_equal(manager_logout(fixture->manager, &all, true, NULL, NULL), 0);
	fixture_run(fixture, has_no_map);
	pthread_mutex_unlock(&busy.mutex);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_string_equal(fixture_map(fixture, NULL)->name, "vol0");
}

/* The data plane may have to query the kernel for each of thousands of objects. */
static void counters_are_read_only_on_request(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, map_has_three_paths);
	fixture->stats_read = 0;
	assert_int_equal(problem_count(fixture), 1);
	assert_int_equal(fixture->stats_read, 0);
	assert_string_equal(fixture_map_field(fixture, "stats/clients"), "0");
	assert_string_equal(fixture_session_field(fixture, 2, "stats/inflight"), "0");
	assert_int_equal(fixture->stats_read, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(policy_change_applies_immediately_and_persists),
		ROW(map_can_be_purged_only_when_its_lun_is_absent),
		ROW(purging_a_cluster_disk_needs_force),
		ROW(map_record_remains_if_database_delete_fails),
		ROW(failed_writes_are_reported_until_a_retry_succeeds),
		ROW(failed_writes_are_retried_at_shutdown),
		ROW(device_section_follows_the_revision),
		ROW(most_specific_policy_takes_precedence),
		ROW(path_settings_do_not_override_the_policy),
		ROW(a_path_is_tested_with_a_read),
		ROW(check_timeout_fails_no_path_that_completes_io),
		ROW(weights_follow_the_portal_over_a_restart),
		ROW(fail_and_reinstate_a_path),
		ROW(a_set_of_paths_is_failed_completely_or_not_at_all),
		ROW(the_last_path_of_a_map_is_not_failed),
		ROW(rescan_resizes_map_of_grown_lun),
		ROW(concurrent_rescans_both_succeed),
		ROW(capacity_unit_attention_resizes_the_map),
		ROW(luns_changed_unit_attention_finds_new_luns),
		ROW(periodic_scan_finds_new_luns),
		ROW(reload_starts_periodic_scans),
		ROW(empty_lun_0_is_removed_although_still_listed),
		ROW(long_lun_list_is_read_completely),
		ROW(non_disk_luns_are_skipped),
		ROW(alua_states_determine_path_groups),
		ROW(manual_failback_skips_a_recovered_path_but_not_a_late_one),
		ROW(map_with_standby_ports_is_ok),
		ROW(takeover_without_a_unit_attention_is_found_quickly),
		ROW(paths_to_non_owning_controller_are_standby),
		ROW(lun_without_owning_controller_is_reported),
		ROW(path_failure_without_cause_triggers_test_read),
		ROW(each_lun_alert_is_reported_once),
		ROW(rescan_removes_map_of_unmapped_lun),
		ROW(map_names_are_validated_and_applied),
		ROW(concurrent_map_change_fails_with_ealready),
		ROW(unpublished_rename_is_applied_with_next_change),
		ROW(map_removed_during_rename_returns_with_new_name),
		ROW(counters_are_read_only_on_request),
	};

	return cmocka_run_group_tests_name("manager maps", tests, NULL, NULL);
}
