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

#include "base/array.h"
#include "manager-fixture-checks.h"
#include "pathd/dsm-lun.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"
#include "util/pool.h"
#include "store/store.h"

/* ---- maps and paths ---- */

static void policy_change_applies_immediately_and_persists(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };
	struct rig_command_result answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	char name[128];

	rig_log_in(rig, &options);
	strcpy(name, rig_map(rig, NULL)->name);
	reply = rig_reply(&answer);
	assert_int_equal(manager_policy_set(rig->manager, name, "no-such", NULL, 0, &reply, &fault),
			 -EINVAL);
	assert_int_equal(manager_policy_set(rig->manager, name, "least-blocks", NULL, 0, &reply,
					    &fault),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_run(rig, NULL);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-blocks");
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-blocks");
	reply = rig_reply(&answer);
	assert_int_equal(manager_policy_reset(rig->manager, name, &reply, &fault), 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-queue-depth");
}

static void reconfigure(struct rig *rig, const char *text)
{
	struct config *config = NULL;
	struct fault fault = { 0 };

	if (config_load_text("test.conf", text, &config, &fault) < 0)
		fail_msg("%s", fault.text);
	manager_reconfigure(rig->manager, config);
	config_free(rig->config);
	rig->config = config;
	rig_run(rig, NULL);
}

static size_t absent_maps(struct rig *rig)
{
	return rig_count(manager_describe_gone_maps(rig->manager), "");
}

static void map_can_be_purged_only_when_its_lun_is_absent(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	char name[128];

	rig_log_in(rig, NULL);
	strcpy(name, rig_map(rig, NULL)->name);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_purge(rig->manager, name, false, &reply, &fault), -EBUSY);
	reboot(rig); /* the login is not persistent */
	assert_int_equal(absent_maps(rig), 1);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_purge(rig->manager, name, false, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(absent_maps(rig), 0);
	rig_restart(rig);
	assert_int_equal(absent_maps(rig), 0);
}

static void store_absent_map(struct rig *rig, enum dsm_reservation_intent intent,
			     enum store_fence_state state)
{
	const struct store_change map = { .kind = STORE_PUT_MAP,
					  .map = { "naa.7", "far", .policy = "" } };
	const struct store_change reservation = {
		.kind = STORE_PUT_RESERVATION,
		.reservation = { "naa.7", { .intent = intent, .key = 7 } },
	};
	const struct store_change fence = {
		.kind = STORE_PUT_FENCE,
		.fence = { .wwid = "naa.7", .victim = 8, .state = state, .who = "the test" },
	};

	rig_store(rig, &map);
	rig_store(rig, &reservation);
	rig_store(rig, &fence);
	rig_restart(rig);
}

/* If the LUN reappeared, pathd would no longer know about its keys and fences. */
static void purging_map_with_keys_or_fences_needs_force(void **state)
{
	static const enum dsm_reservation_intent blocking_intents[] = {
		DSM_RESERVATION_IN,           DSM_RESERVATION_FENCED, DSM_RESERVATION_FOREIGN,
		DSM_RESERVATION_DUPLICATE_ID, DSM_RESERVATION_LOST,
	};
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(blocking_intents); i++) {
		store_absent_map(rig, blocking_intents[i], STORE_FENCE_DONE);
		assert_int_equal(manager_map_purge(rig->manager, "far", false, &reply, &fault),
				 -EBUSY);
	}
	store_absent_map(rig, DSM_RESERVATION_OUT, STORE_FENCE_PENDING);
	assert_int_equal(manager_map_purge(rig->manager, "far", false, &reply, &fault), -EBUSY);
	assert_int_equal(manager_map_purge(rig->manager, "far", true, &reply, &fault), 0);
	assert_int_equal(absent_maps(rig), 0); /* a LUN that reappears now is treated as new */
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_restart(rig);
	assert_int_equal(absent_maps(rig), 0);
}

static void map_record_remains_if_database_delete_fails(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	store_absent_map(rig, DSM_RESERVATION_OUT, STORE_FENCE_DONE);
	rig_restart_changed(rig, "CREATE TRIGGER broken BEFORE DELETE ON maps "
				 "BEGIN SELECT RAISE(ABORT, 'broken'); END");
	assert_int_equal(manager_map_purge(rig->manager, "far", false, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_true(answer.code < 0);
	assert_int_equal(absent_maps(rig), 1);
	reply = rig_reply(&answer); /* the record can still be found */
	assert_int_equal(manager_map_purge(rig->manager, "far", false, &reply, &fault), 0);
	rig_wait(rig, &answer);
}

/* The precedence is: the map's own setting, [device] section, [map] section, built-in default. */
static void most_specific_policy_takes_precedence(void **state)
{
	static const char general[] = "[map]\npolicy = least-blocks\n";
	static const char special[] = "[map]\npolicy = least-blocks\n"
				      "[device \"EXAMPLE/RIG*\"]\npolicy = failover\n";
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;
	struct fault fault = { 0 };

	rig_log_in(rig, NULL);
	assert_string_equal(rig_map_field(rig, "policy_source"), "built_in");
	reconfigure(rig, general);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-blocks");
	assert_string_equal(rig_map_field(rig, "policy_source"), "default");
	reconfigure(rig, special);
	assert_string_equal(rig_map(rig, NULL)->policy, "failover");
	assert_string_equal(rig_map_field(rig, "policy_source"), "hardware");
	reply = rig_reply(&answer);
	assert_int_equal(manager_policy_set(rig->manager, rig_map(rig, NULL)->name,
					    "least-queue-depth", NULL, 0, &reply, &fault),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	reconfigure(rig, general);
	reconfigure(rig, special);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-queue-depth");
	assert_string_equal(rig_map_field(rig, "policy_source"), "map");
	reply = rig_reply(&answer);
	assert_int_equal(manager_policy_reset(rig->manager, rig_map(rig, NULL)->name, &reply,
					      &fault),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_string_equal(rig_map(rig, NULL)->policy, "failover");
}

static void path_settings_do_not_override_the_policy(void **state)
{
	struct rig *rig = *state;
	struct policy_path_setting settings[4];
	struct rig_command_result answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	const struct rig_map *map;

	rig_log_in(rig, NULL);
	reconfigure(rig, "[map]\npolicy = weighted-paths\n");
	map = rig_map(rig, NULL);
	for (size_t i = 0; i < 4; i++)
		settings[i] = (struct policy_path_setting){ .path_id = map->paths[i].path_id,
							    .weight = 7 };
	reply = rig_reply(&answer);
	assert_int_equal(manager_policy_set(rig->manager, map->name, NULL, settings, 4, &reply,
					    &fault),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_int_equal(map->paths[0].weight, 7);
	assert_string_equal(rig_map_field(rig, "policy_source"), "default");
}

static bool has_read_each_path(struct rig *rig)
{
	return rig->reads >= 8;
}

static bool uses_no_path(struct rig *rig)
{
	return status_of(rig).paths_usable == 0;
}

static void a_path_is_tested_with_a_read(void **state)
{
	struct rig *rig = *state;

	reconfigure(rig, "[map]\nverify-interval = 20\nmarginal-failures = 0\n");
	rig_log_in(rig, NULL);
	rig_run(rig, NULL);
	assert_int_equal(rig->reads, 0);
	reconfigure(rig,
		    "[map]\nverify-interval = 20\nverify-with = read\nmarginal-failures = 0\n");
	rig_run(rig, has_read_each_path);
	assert_true(has_four_live_paths(rig));
	/* A medium error in the first block is not a path failure. */
	rig->reads = 0;
	rig->reads_fail = true;
	rig_run(rig, has_read_each_path);
	assert_true(has_four_live_paths(rig));
	rig->reads_hang = true;
	rig_run(rig, uses_no_path);
	rig->reads_hang = false;
	rig_run(rig, has_four_live_paths);
}

static void weights_follow_the_portal_over_a_restart(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };
	struct policy_path_setting settings[4];
	struct rig_command_result answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	struct rig_map *map;

	rig_log_in(rig, &options);
	map = rig_map(rig, NULL);
	for (size_t i = 0; i < 4; i++)
		settings[i] = (struct policy_path_setting){
			.path_id = map->paths[i].path_id,
			.weight = map->paths[i].session_id * 10,
		};
	reply = rig_reply(&answer);
	if (manager_policy_set(rig->manager, map->name, "weighted-paths", settings, 4, &reply,
			       &fault) < 0)
		fail_msg("%s", fault.text);
	rig_wait(rig, &answer);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	map = rig_map(rig, NULL);
	for (size_t i = 0; i < 4; i++) /* persistent sessions keep their ids */
		assert_int_equal(map->paths[i].weight, map->paths[i].session_id * 10);
}

static void fail_and_reinstate_a_path(void **state)
{
	struct rig *rig = *state;
	struct fault fault = { 0 };
	uint32_t path_id;

	rig_log_in(rig, NULL);
	path_id = rig_map(rig, NULL)->paths[0].path_id;
	assert_int_equal(manager_path_fail(rig->manager, 999, false, &fault), -ENOENT);
	assert_int_equal(manager_path_fail(rig->manager, path_id, false, &fault), 0);
	rig_run(rig, map_has_three_paths);
	assert_int_equal(manager_path_reinstate(rig->manager, path_id, &fault), 0);
	rig_run(rig, has_four_live_paths);
}

static void the_last_path_of_a_used_map_is_not_failed(void **state)
{
	struct rig *rig = *state;
	struct fault fault = { 0 };
	uint32_t path_id;

	rig->portals_listed = 1;
	rig_log_in(rig, NULL);
	path_id = rig_map(rig, NULL)->paths[0].path_id;
	rig->events->map_clients(rig->manager, rig_map(rig, NULL)->id, 2);
	assert_int_equal(manager_path_fail(rig->manager, path_id, false, &fault), -EBUSY);
	assert_int_equal(manager_path_fail(rig->manager, path_id, true, &fault), 0);
	/* A session id would mean nothing to a later reader of the log. */
	assert_true(events_about(rig, "path", "mpath0 through 127.0.0.1:") > 0);
}

static bool has_grown(struct rig *rig)
{
	return rig_map(rig, NULL)->blocks == 8192;
}

static void rescan_resizes_map_of_grown_lun(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .all = true };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_log_in(rig, NULL);
	rig->units[0].blocks = 8192;
	reply = rig_reply(&answer);
	assert_int_equal(manager_rescan(rig->manager, &which, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_run(rig, has_grown);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
}

/* Volumes are attached concurrently, and each iscsiadm call rescans all sessions. */
static void concurrent_rescans_both_succeed(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .all = true };
	struct rig_command_result first, second;
	const struct manager_reply replies[] = { rig_reply(&first), rig_reply(&second) };

	rig_log_in(rig, NULL);
	assert_int_equal(manager_rescan(rig->manager, &which, &replies[0], NULL), 0);
	assert_int_equal(manager_rescan(rig->manager, &which, &replies[1], NULL), 0);
	rig_wait(rig, &second);
	if (!first.done)
		rig_wait(rig, &first);
	assert_int_equal(first.failed_parts, 0);
	assert_int_equal(second.failed_parts, 0);
	assert_int_equal(second.code, 0);
}

/* Report that an I/O on this session's path got a CHECK CONDITION with this sense data. */
static void report_sense(struct rig *rig, uint32_t session_id, uint8_t key, uint8_t asc,
			 uint8_t ascq)
{
	const struct rig_map *map = rig_map(rig, NULL);
	const struct plane_path *path = rig_map_path(map, session_id);

	rig->events->path_io_result(rig->manager, map->id, path->path_id, path->nexus,
				    dsm_classify_sense(key, asc, ascq));
}

static void report_unit_attention(struct rig *rig, uint32_t session_id, uint8_t asc, uint8_t ascq)
{
	report_sense(rig, session_id, SCSI_KEY_UNIT_ATTENTION, asc, ascq);
}

static void capacity_unit_attention_resizes_the_map(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[0].blocks = 8192;
	for (uint32_t id = 1; id <= 4; id++)
		report_unit_attention(rig, id, 0x2a, 0x09);
	rig_run(rig, has_grown);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
}

static bool has_two_maps(struct rig *rig)
{
	return status_of(rig).maps == 2 && status_of(rig).maps_ok >= 1;
}

static void luns_changed_unit_attention_finds_new_luns(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	report_unit_attention(rig, 2, 0x3f, 0x0e);
	rig_run(rig, has_two_maps);
}

static void periodic_scan_finds_new_luns(void **state)
{
	struct rig *rig = *state;

	rig->config->session.scan_interval_ms = 100;
	rig_log_in(rig, NULL);
	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_run(rig, has_two_maps);
}

static bool has_no_map(struct rig *rig)
{
	return status_of(rig).maps == 0 && status_of(rig).paths == 0;
}

static void empty_lun_0_is_removed_although_still_listed(void **state)
{
	struct rig *rig = *state;

	reconfigure(rig, "[session]\nscan-interval = 50\n[map]\nverify-interval = 20\n");
	rig->lists_lun_0 = true;
	rig_log_in(rig, NULL);
	rig->units[0].present = false;
	rig_run(rig, has_no_map);
	rig->units[0].present = true;
	rig_run(rig, has_four_live_paths);
}

/*
 * REPORT LUNS is repeated with a larger buffer, and LUNs beyond the first response are not treated
 * as removed.
 */
static void long_lun_list_is_read_completely(void **state)
{
	struct rig *rig = *state;

	rig->empty_luns = 600;
	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	assert_true(has_two_maps(rig));
	assert_int_equal(status_of(rig).paths, 8);
}

static size_t sessions_with_skipped_luns(struct rig *rig)
{
	size_t count = 0;

	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		count += *rig_session_field(rig, id, "skipped_luns") != '\0';
	return count;
}

static bool no_lun_is_skipped(struct rig *rig)
{
	return has_two_maps(rig) && sessions_with_skipped_luns(rig) == 0;
}

/*
 * Skipped LUNs are reported once, however often the target lists them, and are detected when they
 * become disks.
 */
static void non_disk_luns_are_skipped(void **state)
{
	struct rig *rig = *state;
	unsigned int commands;

	rig->config->session.scan_interval_ms = 50;
	rig->units[1] = (struct rig_lun){
		.present = true, .naa = 2, .blocks = 4096, .product = "Universal Xport "
	};
	rig->units[2] =
		(struct rig_lun){ .present = true, .naa = 3, .blocks = 4096, .device_type = 0x0d };
	rig_log_in(rig, NULL);
	assert_int_equal(status_of(rig).maps, 1);
	assert_int_equal(status_of(rig).paths, 4);
	assert_int_equal(sessions_with_skipped_luns(rig), 4);
	assert_string_equal(rig_session_field(rig, 1, "skipped_luns"),
			    "LUN 1: EXAMPLE Universal Xport, a management LUN; LUN 2: enclosure");
	/* the name in 0.1.0 */
	assert_string_equal(rig_session_field(rig, 1, "left_out"),
			    "LUN 1: EXAMPLE Universal Xport, a management LUN; LUN 2: enclosure");
	commands = rig->commands;
	while (rig->commands < commands + 50) /* several scans */
		assert_true(sd_event_run(rig->event, 1000000) >= 0);
	assert_int_equal(count_events_of(rig, EVENT_LUN_UNSUPPORTED), 8);
	rig->units[1].present = false;
	rig->units[2].device_type = 0;
	rig_run(rig, no_lun_is_skipped);
}

static size_t paths_in_group(struct rig *rig, uint32_t group)
{
	const struct rig_map *map = rig_map(rig, NULL);
	size_t count = 0;

	for (size_t i = 0; i < map->path_count; i++)
		count += map->paths[i].group == group;
	return count;
}

static bool last_two_are_preferred(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, NULL);

	return rig_map_path(map, 3)->group == 0 && rig_map_path(map, 1)->group > 0;
}

static void alua_states_determine_path_groups(void **state)
{
	struct rig *rig = *state;
	struct fault fault = { 0 };

	rig->alua = true;
	rig->alua_states[3] = DSM_ALUA_NON_OPTIMIZED;
	rig->alua_states[4] = DSM_ALUA_NON_OPTIMIZED;
	rig_log_in(rig, NULL);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-queue-depth");
	assert_int_equal(paths_in_group(rig, 0), 2);
	assert_int_equal(rig_map_path(rig_map(rig, NULL), 1)->group, 0);
	assert_int_equal(manager_policy_set(rig->manager, rig_map(rig, NULL)->name, "round-robin",
					    NULL, 0, NULL, &fault),
			 -EINVAL); /* it would use non-optimized ports */
	rig->alua_states[1] = DSM_ALUA_NON_OPTIMIZED;
	rig->alua_states[2] = DSM_ALUA_NON_OPTIMIZED;
	rig->alua_states[3] = DSM_ALUA_OPTIMIZED;
	rig->alua_states[4] = DSM_ALUA_OPTIMIZED;
	report_unit_attention(rig, 1, 0x2a, 0x06); /* reported on one path, applies to all */
	rig_run(rig, last_two_are_preferred);
	assert_int_equal(paths_in_group(rig, 0), 2);
}

static bool map_is_ok(struct rig *rig)
{
	return status_of(rig).maps_ok == 1;
}

static bool no_map_is_ok(struct rig *rig)
{
	return status_of(rig).maps_ok == 0;
}

/* On many arrays, half of the ports handle no I/O until the other half fails. */
static void map_with_standby_ports_is_ok(void **state)
{
	struct rig *rig = *state;

	rig->alua = true;
	rig->alua_states[3] = DSM_ALUA_STANDBY;
	rig->alua_states[4] = DSM_ALUA_STANDBY;
	rig_log_in(rig, NULL);
	rig_run(rig, map_is_ok);
	rig->alua_states[4] = DSM_ALUA_UNAVAILABLE;
	report_unit_attention(rig, 1, 0x2a, 0x06);
	rig_run(rig, no_map_is_ok);
}

static bool has_only_paths(struct rig *rig, uint32_t first, uint32_t second)
{
	const struct rig_map *map = rig_map(rig, NULL);

	return map->path_count == 2 && rig_map_path(map, first) && rig_map_path(map, second);
}

static bool map_is_ok_after_read(struct rig *rig)
{
	return rig->reads > 0 && map_is_ok(rig);
}

static bool first_two_are_active(struct rig *rig)
{
	return has_only_paths(rig, 1, 2);
}

static bool last_two_are_active(struct rig *rig)
{
	return has_only_paths(rig, 3, 4);
}

static void set_owning_sessions(struct rig *rig, uint32_t first, uint32_t second)
{
	rig->foreign = ~(1U << first | 1U << second);
}

/*
 * On an array without port groups, only one controller accepts reads and writes, and the owner can
 * change.
 */
static void paths_to_non_owning_controller_are_standby(void **state)
{
	struct rig *rig = *state;

	reconfigure(rig, "[map]\nverify-interval = 20\n");
	rig_log_in(rig, NULL);
	set_owning_sessions(rig, 3, 4);
	report_sense(rig, 1, 5, 0x94, 1);
	report_sense(rig, 2, 5, 0x94, 1);
	rig_run(rig, last_two_are_active);
	assert_true(map_is_ok(rig));
	rig->reads = 0;
	rig_run(rig, has_read_each_path); /* only a successful read shows ownership */
	assert_true(last_two_are_active(rig));
	set_owning_sessions(rig, 1, 2);
	report_sense(rig, 3, 5, 0x94, 1);
	report_sense(rig, 4, 5, 0x94, 1);
	rig_run(rig, first_two_are_active);
}

static void find_disowned(void *owner, const struct manager_map_view *view)
{
	*(size_t *)owner = view->non_owner_count;
}

static bool all_are_refused(struct rig *rig)
{
	size_t disowned = 0;

	manager_visit_unhealthy_maps(rig->manager, 1, find_disowned, &disowned);
	return disowned == 4 && status_of(rig).maps_no_path == 1;
}

/* The owning controller has failed, and the array moves the LUN only on request. */
static void lun_without_owning_controller_is_reported(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->foreign = ~0U;
	for (uint32_t id = 1; id <= 4; id++)
		report_sense(rig, id, 5, 0x94, 1);
	rig_run(rig, all_are_refused);
	assert_int_equal(events_about(rig, "map", "do not own the LUN"), 1);
}

/*
 * If the data plane reports no cause for a path failure, a test read determines it, so that the
 * path does not flap.
 */
static void path_failure_without_cause_triggers_test_read(void **state)
{
	struct rig *rig = *state;
	const struct dsm_outcome outcome = { .command = DSM_COMMAND_READ,
					     .transport = DSM_TRANSPORT_PATH_FAILED };

	rig_log_in(rig, NULL);
	set_owning_sessions(rig, 3, 4);
	for (uint32_t id = 1; id <= 2; id++) {
		const struct rig_map *map = rig_map(rig, NULL);
		const struct plane_path *path = rig_map_path(map, id);

		rig->events->path_io_result(rig->manager, map->id, path->path_id, path->nexus,
					    dsm_classify(&outcome));
	}
	rig_run(rig, map_is_ok_after_read);
	assert_true(last_two_are_active(rig));
}

static void join_reasons(void *owner, const struct manager_refusal_view *view)
{
	char *reported = owner;

	snprintf(reported + strlen(reported), 500 - strlen(reported), "%s: %s\n", view->object,
		 view->reason);
}

/* Thousands of writes on every path may return the same sense data. */
static void each_lun_alert_is_reported_once(void **state)
{
	struct rig *rig = *state;
	char reported[500] = "";

	rig_log_in(rig, NULL);
	for (uint32_t i = 0; i < 8; i++) {
		report_sense(rig, i % 4 + 1, 7, 0x27, 0x07);
		report_sense(rig, i % 4 + 1, 3, 0x11, 0x00);
	}
	assert_int_equal(count_events_of(rig, EVENT_LUN_OUT_OF_SPACE), 1);
	assert_int_equal(count_events_of(rig, EVENT_LUN_MEDIUM_ERROR), 1);
	manager_visit_refusals(rig->manager, 9, join_reasons, reported);
	assert_string_equal(
		reported,
		"map mpath0: writes fail because the LUN is out of space\n"
		"map mpath0: the LUN reports a medium error: some blocks cannot be read or written\n");
	assert_int_equal(live_paths(rig), 4);
}

static void rescan_removes_map_of_unmapped_lun(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector which = { .all = true };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig->units[1].present = false;
	reply = rig_reply(&answer);
	assert_int_equal(manager_rescan(rig->manager, &which, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).maps, 1);
	assert_int_equal(status_of(rig).paths, 4);
}

static void map_names_are_validated_and_applied(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	uint32_t map_id;
	char name[128];

	rig_log_in(rig, NULL);
	strcpy(name, rig_map(rig, NULL)->name);
	assert_int_equal(manager_map_rename(rig->manager, name, "a/b", NULL, &fault), -EINVAL);
	assert_int_equal(manager_map_rename(rig->manager, name, "..", NULL, &fault), -EINVAL);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_alias(rig->manager, name, "data", &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_int_equal(manager_find_map(rig->manager, "data", &map_id, &fault), 0);
	assert_int_equal(map_id, rig_map(rig, NULL)->id);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_rename(rig->manager, "data", "vol0", &reply, &fault), 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_string_equal(rig_map(rig, NULL)->name, "vol0");
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_remove(rig->manager, "vol0", false, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_null(rig_map(rig, NULL));
}

/* Both commands would start from the same settings, and the second write would undo the first. */
static void concurrent_map_change_fails_with_ealready(void **state)
{
	struct rig *rig = *state;
	const enum policy_failback manual = POLICY_FAILBACK_MANUAL;
	const struct manager_map_options options = { .failback = &manual };
	struct rig_command_result answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	char name[128];

	rig_log_in(rig, NULL);
	strcpy(name, rig_map(rig, NULL)->name);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_rename(rig->manager, name, "vol0", &reply, &fault), 0);
	assert_int_equal(manager_map_set(rig->manager, name, &options, NULL, &fault), -EALREADY);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_set(rig->manager, "vol0", &options, &reply, &fault), 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_string_equal(rig_map(rig, NULL)->name, "vol0");
}

static int publish_fails_enomem(struct plane *plane, const struct plane_map_config *config,
				struct fault *fault)
{
	return fault_set(fault, -ENOMEM, "no memory for map %s", config->name);
}

static void unpublished_rename_is_applied_with_next_change(void **state)
{
	struct rig *rig = *state;
	const enum policy_failback manual = POLICY_FAILBACK_MANUAL;
	const struct manager_map_options options = { .failback = &manual };
	const struct plane_ops ops = rig->ops;
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->ops.map_publish = publish_fails_enomem;
	assert_int_equal(manager_map_rename(rig->manager, rig_map(rig, NULL)->name, "vol0", &reply,
					    NULL),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	rig->ops = ops;
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_set(rig->manager, "vol0", &options, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_string_equal(rig_map(rig, NULL)->name, "vol0");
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
	struct rig *rig = *state;
	const struct manager_session_selector all = { .all = true };
	struct busy_store busy = {
		.job = { .run = wait_for_mutex, .done = on_job_done, .lane = POOL_QUEUE_STORE },
		.mutex = PTHREAD_MUTEX_INITIALIZER,
	};
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	pthread_mutex_lock(&busy.mutex);
	pool_submit(rig->pool, &busy.job);
	assert_int_equal(manager_map_rename(rig->manager, rig_map(rig, NULL)->name, "vol0", &reply,
					    NULL),
			 0);
	assert_int_equal(manager_logout(rig->manager, &all, true, NULL, NULL), 0);
	rig_run(rig, has_no_map);
	pthread_mutex_unlock(&busy.mutex);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_string_equal(rig_map(rig, NULL)->name, "vol0");
}

static void ignore_session(void *owner, const struct manager_session_view *view)
{
}

static void ignore_map(void *owner, const struct manager_map_view *view)
{
}

/* The data plane may have to query the kernel for each of thousands of objects. */
static void counters_are_read_only_on_request(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, map_has_three_paths);
	rig->stats_read = 0;
	manager_visit_unhealthy_maps(rig->manager, 1, ignore_map, NULL);
	manager_visit_sessions(rig->manager, ignore_session, NULL);
	assert_int_equal(rig->stats_read, 0);
	assert_string_equal(rig_map_field(rig, "stats/clients"), "0");
	assert_string_equal(rig_session_field(rig, 2, "stats/inflight"), "0");
	assert_int_equal(rig->stats_read, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(policy_change_applies_immediately_and_persists),
		ROW(map_can_be_purged_only_when_its_lun_is_absent),
		ROW(purging_map_with_keys_or_fences_needs_force),
		ROW(map_record_remains_if_database_delete_fails),
		ROW(most_specific_policy_takes_precedence),
		ROW(path_settings_do_not_override_the_policy),
		ROW(a_path_is_tested_with_a_read),
		ROW(weights_follow_the_portal_over_a_restart),
		ROW(fail_and_reinstate_a_path),
		ROW(the_last_path_of_a_used_map_is_not_failed),
		ROW(rescan_resizes_map_of_grown_lun),
		ROW(concurrent_rescans_both_succeed),
		ROW(capacity_unit_attention_resizes_the_map),
		ROW(luns_changed_unit_attention_finds_new_luns),
		ROW(periodic_scan_finds_new_luns),
		ROW(empty_lun_0_is_removed_although_still_listed),
		ROW(long_lun_list_is_read_completely),
		ROW(non_disk_luns_are_skipped),
		ROW(alua_states_determine_path_groups),
		ROW(map_with_standby_ports_is_ok),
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
