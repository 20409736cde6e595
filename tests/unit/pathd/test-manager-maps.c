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
#include "manager-rig-checks.h"
#include "pathd/dsm-unit.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-cdb.h"
#include "pathd/state/pool.h"
#include "pathd/state/store.h"

/* ---- maps and paths ---- */

static void a_policy_is_live_and_kept(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };
	struct rig_answer answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	char name[128];

	rig_log_in(rig, &options);
	strcpy(name, rig_map(rig, NULL)->name);
	reply = rig_reply(&answer);
	assert_int_equal(manager_policy_set(rig->manager, name, "no-such", NULL, 0, &reply, &fault),
			 -EINVAL);
	assert_int_equal(manager_policy_set(rig->manager, name, "least-blocks", NULL, 0,
					    &reply, &fault),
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

static size_t gone_maps(struct rig *rig)
{
	return rig_count(manager_describe_gone_maps(rig->manager), "");
}

static void a_map_is_forgotten_once_its_unit_is_gone(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	struct manager_reply reply;
	struct fault fault = { 0 };
	char name[128];

	rig_log_in(rig, NULL);
	strcpy(name, rig_map(rig, NULL)->name);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_forget(rig->manager, name, false, &reply, &fault), -EBUSY);
	reboot(rig); /* the login is not persistent */
	assert_int_equal(gone_maps(rig), 1);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_forget(rig->manager, name, false, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(gone_maps(rig), 0);
	rig_restart(rig);
	assert_int_equal(gone_maps(rig), 0);
}

static void store_gone_map(struct rig *rig, enum dsm_reservation_intent intent,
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
static void keys_and_fences_are_forgotten_by_force_only(void **state)
{
	static const enum dsm_reservation_intent ties[] = {
		DSM_RESERVATION_IN,   DSM_RESERVATION_FENCED, DSM_RESERVATION_FOREIGN,
		DSM_RESERVATION_TWIN, DSM_RESERVATION_LOST,
	};
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(ties); i++) {
		store_gone_map(rig, ties[i], STORE_FENCE_DONE);
		assert_int_equal(manager_map_forget(rig->manager, "far", false, &reply, &fault),
				 -EBUSY);
	}
	store_gone_map(rig, DSM_RESERVATION_OUT, STORE_FENCE_OPEN);
	assert_int_equal(manager_map_forget(rig->manager, "far", false, &reply, &fault), -EBUSY);
	assert_int_equal(manager_map_forget(rig->manager, "far", true, &reply, &fault), 0);
	assert_int_equal(gone_maps(rig), 0); /* a LUN that reappears now is treated as new */
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_restart(rig);
	assert_int_equal(gone_maps(rig), 0);
}

static void a_map_that_stays_on_disk_is_not_forgotten(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	store_gone_map(rig, DSM_RESERVATION_OUT, STORE_FENCE_DONE);
	rig_restart_changed(rig, "CREATE TRIGGER broken BEFORE DELETE ON maps "
				 "BEGIN SELECT RAISE(ABORT, 'broken'); END");
	assert_int_equal(manager_map_forget(rig->manager, "far", false, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_true(answer.code < 0);
	assert_int_equal(gone_maps(rig), 1);
	reply = rig_reply(&answer); /* the record can still be found */
	assert_int_equal(manager_map_forget(rig->manager, "far", false, &reply, &fault), 0);
	rig_wait(rig, &answer);
}

/* The precedence is: the map's own setting, [device] section, [map] section, built-in default. */
static void the_most_special_policy_counts(void **state)
{
	static const char general[] = "[map]\npolicy = least-blocks\n";
	static const char special[] = "[map]\npolicy = least-blocks\n"
				      "[device \"EXAMPLE/RIG*\"]\npolicy = failover\n";
	struct rig *rig = *state;
	struct rig_answer answer;
	struct manager_reply reply;
	struct fault fault = { 0 };

	rig_log_in(rig, NULL);
	assert_string_equal(rig_map_told(rig, "policy_source"), "built_in");
	reconfigure(rig, general);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-blocks");
	assert_string_equal(rig_map_told(rig, "policy_source"), "default");
	reconfigure(rig, special);
	assert_string_equal(rig_map(rig, NULL)->policy, "failover");
	assert_string_equal(rig_map_told(rig, "policy_source"), "hardware");
	reply = rig_reply(&answer);
	assert_int_equal(manager_policy_set(rig->manager, rig_map(rig, NULL)->name,
					    "least-queue-depth", NULL, 0, &reply, &fault),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	reconfigure(rig, general);
	reconfigure(rig, special);
	assert_string_equal(rig_map(rig, NULL)->policy, "least-queue-depth");
	assert_string_equal(rig_map_told(rig, "policy_source"), "map");
	reply = rig_reply(&answer);
	assert_int_equal(manager_policy_reset(rig->manager, rig_map(rig, NULL)->name, &reply,
					      &fault),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_string_equal(rig_map(rig, NULL)->policy, "failover");
}

static void settings_of_paths_choose_no_policy(void **state)
{
	struct rig *rig = *state;
	struct policy_path_setting settings[4];
	struct rig_answer answer;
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
	assert_string_equal(rig_map_told(rig, "policy_source"), "default");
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
	assert_true(has_four(rig));
	/* A medium error in the first block is not a path failure. */
	rig->reads = 0;
	rig->reads_fail = true;
	rig_run(rig, has_read_each_path);
	assert_true(has_four(rig));
	rig->reads_hang = true;
	rig_run(rig, uses_no_path);
	rig->reads_hang = false;
	rig_run(rig, has_four);
}

static void weights_follow_the_portal_over_a_restart(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true };
	struct policy_path_setting settings[4];
	struct rig_answer answer;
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
	rig_run(rig, has_three);
	assert_int_equal(manager_path_reinstate(rig->manager, path_id, &fault), 0);
	rig_run(rig, has_four);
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

static void a_unit_that_grew_is_served_bigger(void **state)
{
	struct rig *rig = *state;
	const struct manager_which which = { .all = true };
	struct rig_answer answer;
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
static void two_may_look_for_units_at_once(void **state)
{
	struct rig *rig = *state;
	const struct manager_which which = { .all = true };
	struct rig_answer first, second;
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
static void meet_sense(struct rig *rig, uint32_t session_id, uint8_t key, uint8_t asc, uint8_t ascq)
{
	const struct rig_map *map = rig_map(rig, NULL);
	const struct plane_path *path = rig_map_path(map, session_id);

	rig->events->path_verdict(rig->manager, map->id, path->path_id, path->nexus,
				  dsm_classify_sense(key, asc, ascq));
}

static void meet(struct rig *rig, uint32_t session_id, uint8_t asc, uint8_t ascq)
{
	meet_sense(rig, session_id, SCSI_KEY_UNIT_ATTENTION, asc, ascq);
}

static void an_attention_about_capacity_resizes(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[0].blocks = 8192;
	for (uint32_t id = 1; id <= 4; id++)
		meet(rig, id, 0x2a, 0x09);
	rig_run(rig, has_grown);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
}

static bool has_two_maps(struct rig *rig)
{
	return status_of(rig).maps == 2 && status_of(rig).maps_ok >= 1;
}

static void an_attention_about_luns_finds_new_ones(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	meet(rig, 2, 0x3f, 0x0e);
	rig_run(rig, has_two_maps);
}

static void a_target_that_tells_nothing_is_asked_for_new_units(void **state)
{
	struct rig *rig = *state;

	rig->config->session.scan_interval_ms = 100;
	rig_log_in(rig, NULL);
	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	rig_run(rig, has_two_maps);
}

static bool has_no_map(struct rig *rig)
{
	return status_of(rig).maps == 0 && status_of(rig).paths == 0;
}

static void the_last_unit_goes_although_its_number_is_listed(void **state)
{
	struct rig *rig = *state;

	reconfigure(rig, "[session]\nscan-interval = 50\n[map]\nverify-interval = 20\n");
	rig->lists_lun_0 = true;
	rig_log_in(rig, NULL);
	rig->units[0].present = false;
	rig_run(rig, has_no_map);
	rig->units[0].present = true;
	rig_run(rig, has_four);
}

/*
 * REPORT LUNS is repeated with a larger buffer, and LUNs beyond the first response are not treated
 * as removed.
 */
static void a_list_of_many_units_is_read_to_its_end(void **state)
{
	struct rig *rig = *state;

	rig->empty_luns = 600;
	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	assert_true(has_two_maps(rig));
	assert_int_equal(status_of(rig).paths, 8);
}

static size_t sessions_that_left_out(struct rig *rig)
{
	size_t count = 0;

	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		count += *rig_session_told(rig, id, "left_out") != '\0';
	return count;
}

static bool nothing_is_left_out(struct rig *rig)
{
	return has_two_maps(rig) && sessions_that_left_out(rig) == 0;
}

/*
 * Skipped LUNs are reported once, however often the target lists them, and are detected when they
 * become disks.
 */
static void what_is_no_disk_is_left_out(void **state)
{
	struct rig *rig = *state;
	unsigned int commands;

	rig->config->session.scan_interval_ms = 50;
	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096,
					   .product = "Universal Xport " };
	rig->units[2] = (struct rig_unit){ .present = true, .naa = 3, .blocks = 4096,
					   .device_type = 0x0d };
	rig_log_in(rig, NULL);
	assert_int_equal(status_of(rig).maps, 1);
	assert_int_equal(status_of(rig).paths, 4);
	assert_int_equal(sessions_that_left_out(rig), 4);
	assert_string_equal(rig_session_told(rig, 1, "left_out"),
			    "LUN 1: EXAMPLE Universal Xport, for managing the array; LUN 2: enclosure");
	commands = rig->commands;
	while (rig->commands < commands + 50) /* several scans */
		assert_true(sd_event_run(rig->event, 1000000) >= 0);
	assert_int_equal(count_events_of(rig, EVENT_LUN_UNSUPPORTED), 8);
	rig->units[1].present = false;
	rig->units[2].device_type = 0;
	rig_run(rig, nothing_is_left_out);
}

static size_t paths_in_group(struct rig *rig, uint32_t group)
{
	const struct rig_map *map = rig_map(rig, NULL);
	size_t count = 0;

	for (size_t i = 0; i < map->path_count; i++)
		count += map->paths[i].group == group;
	return count;
}

static bool second_half_leads(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, NULL);

	return rig_map_path(map, 3)->group == 0 && rig_map_path(map, 1)->group > 0;
}

static void port_groups_make_groups_of_paths(void **state)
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
	meet(rig, 1, 0x2a, 0x06); /* reported on one path, applies to all */
	rig_run(rig, second_half_leads);
	assert_int_equal(paths_in_group(rig, 0), 2);
}

static bool a_map_is_in_order(struct rig *rig)
{
	return status_of(rig).maps_ok == 1;
}

static bool no_map_is_in_order(struct rig *rig)
{
	return status_of(rig).maps_ok == 0;
}

/* On many arrays, half of the ports handle no I/O until the other half fails. */
static void a_map_with_standby_ports_is_in_order(void **state)
{
	struct rig *rig = *state;

	rig->alua = true;
	rig->alua_states[3] = DSM_ALUA_STANDBY;
	rig->alua_states[4] = DSM_ALUA_STANDBY;
	rig_log_in(rig, NULL);
	rig_run(rig, a_map_is_in_order);
	rig->alua_states[4] = DSM_ALUA_UNAVAILABLE;
	meet(rig, 1, 0x2a, 0x06);
	rig_run(rig, no_map_is_in_order);
}

static bool carries(struct rig *rig, uint32_t first, uint32_t second)
{
	const struct rig_map *map = rig_map(rig, NULL);

	return map->path_count == 2 && rig_map_path(map, first) && rig_map_path(map, second);
}

static bool a_map_is_in_order_again(struct rig *rig)
{
	return rig->reads > 0 && a_map_is_in_order(rig);
}

static bool first_two_carry(struct rig *rig)
{
	return carries(rig, 1, 2);
}

static bool last_two_carry(struct rig *rig)
{
	return carries(rig, 3, 4);
}

static void own(struct rig *rig, uint32_t first, uint32_t second)
{
	rig->foreign = ~(1U << first | 1U << second);
}

/*
 * On an array without port groups, only one controller accepts reads and writes, and the owner can
 * change.
 */
static void paths_of_a_controller_that_does_not_own_the_unit_stand_by(void **state)
{
	struct rig *rig = *state;

	reconfigure(rig, "[map]\nverify-interval = 20\n");
	rig_log_in(rig, NULL);
	own(rig, 3, 4);
	meet_sense(rig, 1, 5, 0x94, 1);
	meet_sense(rig, 2, 5, 0x94, 1);
	rig_run(rig, last_two_carry);
	assert_true(a_map_is_in_order(rig));
	rig->reads = 0;
	rig_run(rig, has_read_each_path); /* only a successful read shows ownership */
	assert_true(last_two_carry(rig));
	own(rig, 1, 2);
	meet_sense(rig, 3, 5, 0x94, 1);
	meet_sense(rig, 4, 5, 0x94, 1);
	rig_run(rig, first_two_carry);
}

static void find_disowned(void *owner, const struct manager_map_view *view)
{
	*(size_t *)owner = view->disowned_count;
}

static bool all_are_refused(struct rig *rig)
{
	size_t disowned = 0;

	manager_visit_troubled_maps(rig->manager, 1, find_disowned, &disowned);
	return disowned == 4 && status_of(rig).maps_no_path == 1;
}

/* The owning controller has failed, and the array moves the LUN only on request. */
static void a_unit_that_no_controller_serves_is_told(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->foreign = ~0U;
	for (uint32_t id = 1; id <= 4; id++)
		meet_sense(rig, id, 5, 0x94, 1);
	rig_run(rig, all_are_refused);
	assert_int_equal(events_about(rig, "map", "do not own the unit"), 1);
}

/*
 * If the data plane reports no cause for a path failure, a test read determines it, so that the
 * path does not flap.
 */
static void a_path_that_failed_for_no_known_reason_is_read(void **state)
{
	struct rig *rig = *state;
	const struct dsm_outcome outcome = { .command = DSM_COMMAND_READ,
					     .transport = DSM_TRANSPORT_PATH_FAILED };

	rig_log_in(rig, NULL);
	own(rig, 3, 4);
	for (uint32_t id = 1; id <= 2; id++) {
		const struct rig_map *map = rig_map(rig, NULL);
		const struct plane_path *path = rig_map_path(map, id);

		rig->events->path_verdict(rig->manager, map->id, path->path_id, path->nexus,
					  dsm_classify(&outcome));
	}
	rig_run(rig, a_map_is_in_order_again);
	assert_true(last_two_carry(rig));
}

static void join_reasons(void *owner, const struct manager_refusal_view *view)
{
	char *told = owner;

	snprintf(told + strlen(told), 500 - strlen(told), "%s: %s\n", view->object, view->reason);
}

/* Thousands of writes on every path may return the same sense data. */
static void what_a_unit_complains_of_is_told_once(void **state)
{
	struct rig *rig = *state;
	char told[500] = "";

	rig_log_in(rig, NULL);
	for (uint32_t i = 0; i < 8; i++) {
		meet_sense(rig, i % 4 + 1, 7, 0x27, 0x07);
		meet_sense(rig, i % 4 + 1, 3, 0x11, 0x00);
	}
	assert_int_equal(count_events_of(rig, EVENT_UNIT_FULL), 1);
	assert_int_equal(count_events_of(rig, EVENT_UNIT_MEDIUM), 1);
	manager_visit_refusals(rig->manager, 9, join_reasons, told);
	assert_string_equal(told, "map mpath0: its unit has no space left, so writes fail\n"
				  "map mpath0: its unit has blocks that cannot be read or written\n");
	assert_int_equal(live_paths(rig), 4);
}

static void a_unit_that_went_is_taken_out(void **state)
{
	struct rig *rig = *state;
	const struct manager_which which = { .all = true };
	struct rig_answer answer;
	struct manager_reply reply;

	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	rig_log_in(rig, NULL);
	rig->units[1].present = false;
	reply = rig_reply(&answer);
	assert_int_equal(manager_rescan(rig->manager, &which, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).maps, 1);
	assert_int_equal(status_of(rig).paths, 4);
}

static void names_are_checked_and_kept(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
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
static void a_map_is_changed_by_one_at_a_time(void **state)
{
	struct rig *rig = *state;
	const enum policy_failback manual = POLICY_FAILBACK_MANUAL;
	const struct manager_map_options options = { .failback = &manual };
	struct rig_answer answer;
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

static int has_no_memory(struct plane *plane, const struct plane_map_config *config,
			 struct fault *fault)
{
	return fault_set(fault, -ENOMEM, "no memory for map %s", config->name);
}

static void a_new_name_comes_with_the_next_change_at_last(void **state)
{
	struct rig *rig = *state;
	const enum policy_failback manual = POLICY_FAILBACK_MANUAL;
	const struct manager_map_options options = { .failback = &manual };
	const struct plane_ops ops = rig->ops;
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->ops.map_publish = has_no_memory;
	assert_int_equal(manager_map_rename(rig->manager, rig_map(rig, NULL)->name, "vol0", &reply, NULL),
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
	pthread_mutex_t gate;
};

static void run_at_gate(struct pool_job *job)
{
	struct busy_store *busy = container_of(job, struct busy_store, job);

	pthread_mutex_lock(&busy->gate);
	pthread_mutex_unlock(&busy->gate);
}

static void nothing_follows(struct pool_job *job)
{
}

static void a_map_that_ends_while_it_is_renamed_comes_back_with_its_new_name(void **state)
{
	struct rig *rig = *state;
	const struct manager_which all = { .all = true };
	struct busy_store busy = {
		.job = { .run = run_at_gate, .done = nothing_follows, .lane = POOL_LANE_STORE },
		.gate = PTHREAD_MUTEX_INITIALIZER,
	};
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	pthread_mutex_lock(&busy.gate);
	pool_submit(rig->pool, &busy.job);
	assert_int_equal(manager_map_rename(rig->manager, rig_map(rig, NULL)->name, "vol0", &reply, NULL),
			 0);
	assert_int_equal(manager_logout(rig->manager, &all, true, NULL, NULL), 0);
	rig_run(rig, has_no_map);
	pthread_mutex_unlock(&busy.gate);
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
static void counters_are_read_when_they_are_wanted(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_three);
	rig->stats_read = 0;
	manager_visit_troubled_maps(rig->manager, 1, ignore_map, NULL);
	manager_visit_sessions(rig->manager, ignore_session, NULL);
	assert_int_equal(rig->stats_read, 0);
	assert_string_equal(rig_map_told(rig, "stats/clients"), "0");
	assert_string_equal(rig_session_told(rig, 2, "stats/inflight"), "0");
	assert_int_equal(rig->stats_read, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_policy_is_live_and_kept),
		ROW(a_map_is_forgotten_once_its_unit_is_gone),
		ROW(keys_and_fences_are_forgotten_by_force_only),
		ROW(a_map_that_stays_on_disk_is_not_forgotten),
		ROW(the_most_special_policy_counts),
		ROW(settings_of_paths_choose_no_policy),
		ROW(a_path_is_tested_with_a_read),
		ROW(weights_follow_the_portal_over_a_restart),
		ROW(fail_and_reinstate_a_path),
		ROW(the_last_path_of_a_used_map_is_not_failed),
		ROW(a_unit_that_grew_is_served_bigger),
		ROW(two_may_look_for_units_at_once),
		ROW(an_attention_about_capacity_resizes),
		ROW(an_attention_about_luns_finds_new_ones),
		ROW(a_target_that_tells_nothing_is_asked_for_new_units),
		ROW(the_last_unit_goes_although_its_number_is_listed),
		ROW(a_list_of_many_units_is_read_to_its_end),
		ROW(what_is_no_disk_is_left_out),
		ROW(port_groups_make_groups_of_paths),
		ROW(a_map_with_standby_ports_is_in_order),
		ROW(paths_of_a_controller_that_does_not_own_the_unit_stand_by),
		ROW(a_unit_that_no_controller_serves_is_told),
		ROW(a_path_that_failed_for_no_known_reason_is_read),
		ROW(what_a_unit_complains_of_is_told_once),
		ROW(a_unit_that_went_is_taken_out),
		ROW(names_are_checked_and_kept),
		ROW(a_map_is_changed_by_one_at_a_time),
		ROW(a_new_name_comes_with_the_next_change_at_last),
		ROW(a_map_that_ends_while_it_is_renamed_comes_back_with_its_new_name),
		ROW(counters_are_read_when_they_are_wanted),
	};

	return cmocka_run_group_tests_name("manager maps", tests, NULL, NULL);
}
