/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of non-iSCSI disks: which of them get maps, and how their ports handle iSCSI-only commands.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-event.h>

#include <cmocka.h>

#include "base/array.h"
#include "manager-fixture-checks.h"

#define LUN(number) (1U << (number))

/* LUN 0 is reachable through both ports. LUN 1 has a single path, like a local disk. */
static void two_ports(struct rig *rig)
{
	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	rig_port(rig, 11, "2:0:0", LUN(0) | LUN(1));
	rig_port(rig, 12, "3:0:0", LUN(0));
}

static int set_up_ports(void **state)
{
	*state = rig_new_kernel(two_ports);
	return 0;
}

static bool is_adopted(struct rig *rig)
{
	return rig->kernel.adoption_ends == 1;
}

static void only_luns_with_two_paths_get_maps(void **state)
{
	struct rig *rig = *state;

	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions_up, 2);
	assert_int_equal(status_of(rig).paths, 3);
	assert_int_equal(status_of(rig).maps, 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_int_equal(rig_map(rig, NULL)->blocks, 2048);
}

static void one_port(struct rig *rig)
{
	rig->config->map.verify_interval_ms = 10;
	rig_port(rig, 11, "2:0:0", LUN(0));
}

static bool has_a_map_of_two(struct rig *rig)
{
	return rig_map(rig, NULL) && rig_map(rig, NULL)->path_count == 2;
}

static void single_disk_is_not_checked_until_second_path(void **state)
{
	struct rig *rig = rig_new_kernel(one_port);
	unsigned int commands;

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).maps, 0);
	commands = rig->commands;
	for (unsigned int turn = 0; turn < 20; turn++) /* several check intervals */
		assert_true(sd_event_run(rig->event, 20000) >= 0);
	assert_int_equal(rig->commands, commands);
	rig_hotplug_port(rig, 12, "3:0:0", LUN(0));
	rig_run(rig, has_a_map_of_two);
	assert_int_equal(rig_map(rig, NULL)->publications, 1);
}

static void same_serial_number(struct rig *rig)
{
	two_ports(rig);
	rig->units[0].unregistered = true;
}

static bool mentions_same_array_option(struct rig *rig, const char *path)
{
	return strstr(rig_json_field(manager_describe_paths(rig->manager, NULL, -1), path),
		      "same-array");
}

static void disks_with_non_unique_wwid_get_no_map_and_a_hint(void **state)
{
	struct rig *rig = rig_new_kernel(same_serial_number);

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).maps, 0);
	assert_true(mentions_same_array_option(rig, "/0/last_event") ||
		    mentions_same_array_option(rig, "/1/last_event"));
}

static bool has_one_path(struct rig *rig)
{
	return rig_map(rig, NULL) && rig_map(rig, NULL)->path_count == 1;
}

static void previously_mapped_lun_gets_map_with_one_path(void **state)
{
	struct rig *rig = *state;
	char name[128];

	rig_run(rig, is_adopted);
	strcpy(name, rig_map(rig, NULL)->name);
	rig->sessions[2].luns = 0;
	rig->events->nexus_luns(rig->manager, 2);
	rig_run(rig, has_one_path);
	rig_restart(rig);
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).sessions, 1);
	assert_non_null(rig_map(rig, name));
	assert_int_equal(rig_map(rig, name)->path_count, 1);
}

static void include_scsi_debug(struct rig *rig)
{
	struct config_pattern *pattern = &rig->config->claim.include[0];

	two_ports(rig);
	*pattern = (struct config_pattern){ "*", "*", "scsi_debug" };
	rig->config->claim.include_count = 1;
}

static void included_transport_gets_maps_for_single_disks(void **state)
{
	struct rig *rig = rig_new_kernel(include_scsi_debug);

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).maps, 2);
}

static void exclude_scsi_debug(struct rig *rig)
{
	struct config_pattern *pattern = &rig->config->claim.exclude[0];

	two_ports(rig);
	*pattern = (struct config_pattern){ "*", "*", "scsi_debug" };
	rig->config->claim.exclude_count = 1;
}

static void excluded_disks_are_left_alone(void **state)
{
	struct rig *rig = rig_new_kernel(exclude_scsi_debug);

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).maps, 0);
	assert_int_equal(status_of(rig).paths, 3);
}

static bool has_five_paths(struct rig *rig)
{
	return rig_map(rig, NULL) && rig_map(rig, NULL)->path_count == 5;
}

static void non_iscsi_disk_joins_iscsi_map_of_same_lun(void **state)
{
	struct rig *rig = rig_new_kernel(one_port);

	*state = rig;
	rig_run(rig, is_adopted);
	assert_int_equal(status_of(rig).maps, 0);
	rig_log_in(rig, NULL);
	rig_run(rig, has_five_paths);
}

/* ---- hotplug of LUNs and ports ---- */

static bool has_two_maps_of_two(struct rig *rig)
{
	return status_of(rig).maps_ok == 2 && status_of(rig).paths_usable == 4;
}

static bool has_three_paths(struct rig *rig)
{
	return status_of(rig).paths == 3;
}

static bool has_one_session(struct rig *rig)
{
	return status_of(rig).sessions == 1;
}

static void paths_follow_lun_changes_of_the_port(void **state)
{
	struct rig *rig = *state;

	rig_run(rig, is_adopted);
	rig->sessions[2].luns = LUN(0) | LUN(1);
	rig->events->nexus_luns(rig->manager, 2);
	rig_run(rig, has_two_maps_of_two);
	rig->sessions[2].luns = LUN(1);
	rig->events->nexus_luns(rig->manager, 2);
	rig_run(rig, has_three_paths);
	assert_int_equal(rig->kernel.lun_deletes, 0); /* the disk was already removed */
	rig->sessions[2].luns = 0;
	rig->events->nexus_luns(rig->manager, 2);
	rig_run(rig, has_one_session);
	assert_int_equal(rig->sessions[2].forgets, 1);
	assert_int_equal(status_of(rig).maps, 2); /* both have map records by now */
	rig_hotplug_port(rig, 13, "3:0:0", LUN(0) | LUN(1));
	rig_run(rig, has_two_maps_of_two);
}

static bool map_has_both_paths(struct rig *rig)
{
	return status_of(rig).maps_ok == 1 && status_of(rig).paths_usable == 2;
}

static void port_without_luns_is_removed_and_found_again(void **state)
{
	struct rig *rig = *state;

	rig_run(rig, is_adopted);
	rig->sessions[2].luns = 0;
	rig_lose(rig, 2, PLANE_DOWN_RESET);
	rig_run(rig, has_one_session);
	assert_int_equal(rig->sessions[2].forgets, 1);
	rig_hotplug_port(rig, 13, "3:0:0", LUN(0));
	rig_run(rig, map_has_both_paths);
	assert_int_equal(status_of(rig).sessions, 2);
	assert_int_equal(status_of(rig).paths, 3); /* one is the only path to its LUN */
}

/* ---- iSCSI-only commands ---- */

static void check_port(struct rig *rig, uint32_t session_id, const char *name)
{
	assert_string_equal(rig_session_field(rig, session_id, "transport"), "scsi_debug");
	assert_string_equal(rig_session_field(rig, session_id, "target"), name);
	assert_string_equal(rig_session_field(rig, session_id, "portal"), "");
	assert_string_equal(rig_session_field(rig, session_id, "state"), "up");
	assert_string_equal(rig_session_field(rig, session_id, "logins"), "0");
}

static void ports_are_listed_but_refuse_login_and_logout(void **state)
{
	const struct manager_session_selector by_number = { .has_session = true, .session_id = 1 };
	const struct manager_session_selector by_name = { .target = "3:0:0" };
	const struct manager_session_selector all = { .all = true };
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	rig_run(rig, is_adopted);
	check_port(rig, 1, "2:0:0");
	check_port(rig, 2, "3:0:0");
	assert_int_equal(manager_logout(rig->manager, &by_number, true, NULL, &fault), -EOPNOTSUPP);
	assert_non_null(strstr(fault.text, "2:0:0"));
	assert_non_null(strstr(fault.text, "scsi_debug"));
	assert_int_equal(manager_logout(rig->manager, &by_name, true, NULL, &fault), -EOPNOTSUPP);
	assert_non_null(strstr(fault.text, "3:0:0"));
	/* selects no port */
	assert_int_equal(manager_logout(rig->manager, &all, true, NULL, &fault), 0);
	assert_int_equal(manager_session_drop(rig->manager, 1, &fault), -EOPNOTSUPP);
	assert_int_equal(manager_login(rig->manager, "2:0:0", NULL, 0, NULL, NULL, &fault),
			 -EOPNOTSUPP);
	assert_int_equal(manager_rescan(rig->manager, &all, &reply, &fault), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 2);
	assert_int_equal(status_of(rig).paths_usable, 2);
}

static void weights_follow_the_port_over_a_restart(void **state)
{
	struct policy_path_setting settings[2];
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };
	struct rig_map *map;

	rig_run(rig, is_adopted);
	map = rig_map(rig, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(settings); i++)
		settings[i] = (struct policy_path_setting){
			.path_id = map->paths[i].path_id,
			.weight = map->paths[i].session_id * 10,
		};
	if (manager_policy_set(rig->manager, map->name, "weighted-paths", settings, 2, &reply,
			       &fault) < 0)
		fail_msg("%s", fault.text);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_restart(rig);
	rig_run(rig, is_adopted);
	map = rig_map(rig, NULL);
	assert_int_equal(map->path_count, 2);
	for (size_t i = 0; i < map->path_count; i++) /* the ports are found in the same order */
		assert_int_equal(map->paths[i].weight, map->paths[i].session_id * 10);
}

/* ---- many LUNs ---- */

#define MANY 12 /* more than one port probes concurrently */

static void many_luns(struct rig *rig)
{
	for (uint8_t i = 0; i < MANY; i++)
		rig->units[i] = (struct rig_lun){ .present = true, .naa = i + 1, .blocks = 2048 };
	rig_port(rig, 11, "2:0:0", LUN(MANY) - 1);
	rig_port(rig, 12, "3:0:0", LUN(MANY) - 1);
}

static bool has_a_map(struct rig *rig)
{
	return rig_map(rig, NULL);
}

static void new_maps_wait_until_all_luns_are_probed(void **state)
{
	struct rig *rig = rig_new_kernel(many_luns);

	*state = rig;
	rig_run(rig, is_adopted);
	rig_restart(rig); /* with the records of the maps, as after a reboot */
	memset(rig->maps, 0, sizeof(rig->maps));
	rig_run(rig, has_a_map);
	assert_int_equal(status_of(rig).paths_usable, 2 * MANY);
	rig_run(rig, is_adopted);
	for (size_t i = 0; i < MANY; i++) {
		assert_int_equal(rig->maps[i].path_count, 2);
		assert_int_equal(rig->maps[i].publications, 1);
	}
}

static void add_hanging_port(struct rig *rig)
{
	many_luns(rig);
	for (uint8_t i = MANY; i < 2 * MANY; i++)
		rig->units[i] = (struct rig_lun){ .present = true, .silent = true };
	rig_port(rig, 13, "4:0:0", (LUN(MANY) - 1) << MANY);
}

static void new_maps_do_not_wait_for_hung_luns(void **state)
{
	struct rig *rig = rig_new_kernel(add_hanging_port);

	*state = rig;
	rig_run(rig, has_a_map);
	assert_int_equal(status_of(rig).paths_usable, 2 * MANY);
}

#define PORT_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_ports, tear_down)
#define OWN_ROW(function) cmocka_unit_test_teardown(function, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		PORT_ROW(only_luns_with_two_paths_get_maps),
		OWN_ROW(single_disk_is_not_checked_until_second_path),
		OWN_ROW(disks_with_non_unique_wwid_get_no_map_and_a_hint),
		PORT_ROW(previously_mapped_lun_gets_map_with_one_path),
		OWN_ROW(included_transport_gets_maps_for_single_disks),
		OWN_ROW(excluded_disks_are_left_alone),
		OWN_ROW(non_iscsi_disk_joins_iscsi_map_of_same_lun),
		PORT_ROW(paths_follow_lun_changes_of_the_port),
		PORT_ROW(port_without_luns_is_removed_and_found_again),
		PORT_ROW(ports_are_listed_but_refuse_login_and_logout),
		PORT_ROW(weights_follow_the_port_over_a_restart),
		OWN_ROW(new_maps_wait_until_all_luns_are_probed),
		OWN_ROW(new_maps_do_not_wait_for_hung_luns),
	};

	return cmocka_run_group_tests_name("manager ports", tests, NULL, NULL);
}
