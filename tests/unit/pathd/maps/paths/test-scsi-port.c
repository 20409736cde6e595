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
#include "unit/pathd/manager/manager-fixture-checks.h"

#define LUN(number) (1U << (number))

/* LUN 0 is reachable through both ports. LUN 1 has a single path, like a local disk. */
static void two_ports(struct fixture *fixture)
{
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	fixture_port(fixture, 11, "2:0:0", LUN(0) | LUN(1));
	fixture_port(fixture, 12, "3:0:0", LUN(0));
}

static int set_up_ports(void **state)
{
	*state = fixture_new_kernel(two_ports);
	return 0;
}

static bool is_adopted(struct fixture *fixture)
{
	return fixture->kernel.adoption_ends == 1;
}

static void only_luns_with_two_paths_get_maps(void **state)
{
	struct fixture *fixture = *state;

	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).sessions_up, 2);
	assert_int_equal(status_of(fixture).paths, 3);
	assert_int_equal(status_of(fixture).maps, 1);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_int_equal(fixture_map(fixture, NULL)->blocks, 2048);
}

static void one_port(struct fixture *fixture)
{
	fixture->config->map.verify_interval_ms = 10;
	fixture_port(fixture, 11, "2:0:0", LUN(0));
}

static bool has_a_map_of_two(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) && fixture_map(fixture, NULL)->path_count == 2;
}

static void single_disk_is_not_checked_until_second_path(void **state)
{
	struct fixture *fixture = fixture_new_kernel(one_port);
	unsigned int commands;

	*state = fixture;
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).maps, 0);
	commands = fixture->commands;
	for (unsigned int turn = 0; turn < 20; turn++) /* several check intervals */
		assert_true(sd_event_run(fixture->event, 20000) >= 0);
	assert_int_equal(fixture->commands, commands);
	fixture_hotplug_port(fixture, 12, "3:0:0", LUN(0));
	fixture_run(fixture, has_a_map_of_two);
	assert_int_equal(fixture_map(fixture, NULL)->publications, 1);
}

static void same_serial_number(struct fixture *fixture)
{
	two_ports(fixture);
	fixture->luns[0].unregistered = true;
}

static bool mentions_same_array_option(struct fixture *fixture, const char *path)
{
	return strstr(fixture_json_field(manager_describe_paths(fixture->manager, NULL, -1), path),
		      "same-array");
}

static void disks_with_non_unique_wwid_get_no_map_and_a_hint(void **state)
{
	struct fixture *fixture = fixture_new_kernel(same_serial_number);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).maps, 0);
	assert_true(mentions_same_array_option(fixture,
					       "/2/last_event")); /* LUN 0 of the second port */
}

static bool has_one_path(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) && fixture_map(fixture, NULL)->path_count == 1;
}

static void previously_mapped_lun_gets_map_with_one_path(void **state)
{
	struct fixture *fixture = *state;
	char name[128];

	fixture_run(fixture, is_adopted);
	strcpy(name, fixture_map(fixture, NULL)->name);
	fixture->sessions[2].luns = 0;
	fixture->events->nexus_luns(fixture->manager, 2);
	fixture_run(fixture, has_one_path);
	fixture_restart(fixture);
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_non_null(fixture_map(fixture, name));
	assert_int_equal(fixture_map(fixture, name)->path_count, 1);
}

static void two_named_ports(struct fixture *fixture)
{
	fixture_port(fixture, 11, "0x5000000000000001", LUN(0));
	fixture_port(fixture, 12, "0x5000000000000002", LUN(0));
}

static const char *state_after_disk_vanishes(void **state, bool failed_before)
{
	struct fixture *fixture = fixture_new_kernel(two_named_ports);

	*state = fixture;
	fixture_run(fixture, has_a_map_of_two);
	if (failed_before) {
		fixture->sessions[2].deaf = true;
		fixture_run(fixture, has_one_path);
	}
	fixture->sessions[2].luns = 0;
	fixture->events->nexus_luns(fixture->manager, 2);
	fixture_run(fixture, has_one_path);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).sessions, 1);
	return fixture_map_field(fixture, "state");
}

static void map_stays_degraded_if_the_disk_of_a_failed_path_vanishes(void **state)
{
	assert_string_equal(state_after_disk_vanishes(state, true), "degraded");
}

/* The kernel still reports the port as working, so the cause is unknown. */
static void hint_for_an_unresponsive_port_includes_the_network(void **state)
{
	struct fixture *fixture = fixture_new_kernel(two_named_ports);

	*state = fixture;
	fixture_run(fixture, has_a_map_of_two);
	fixture->sessions[2].deaf = true;
	fixture_run(fixture, has_one_path);
	assert_non_null(strstr(problem_field(fixture, 0, "hint"), "network"));
}

static void map_is_ok_if_a_working_disk_is_deleted(void **state)
{
	assert_string_equal(state_after_disk_vanishes(state, false), "ok");
}

static void include_scsi_debug(struct fixture *fixture)
{
	struct config_pattern *pattern = &fixture->config->claim.include[0];

	two_ports(fixture);
	*pattern = (struct config_pattern){ "*", "*", "scsi_debug" };
	fixture->config->claim.include_count = 1;
}

static void included_transport_gets_maps_for_single_disks(void **state)
{
	struct fixture *fixture = fixture_new_kernel(include_scsi_debug);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).maps, 2);
}

static void exclude_scsi_debug(struct fixture *fixture)
{
	struct config_pattern *pattern = &fixture->config->claim.exclude[0];

	two_ports(fixture);
	*pattern = (struct config_pattern){ "*", "*", "scsi_debug" };
	fixture->config->claim.exclude_count = 1;
}

static void excluded_disks_are_left_alone(void **state)
{
	struct fixture *fixture = fixture_new_kernel(exclude_scsi_debug);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).maps, 0);
	assert_int_equal(status_of(fixture).paths, 3);
}

static bool has_five_paths(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) && fixture_map(fixture, NULL)->path_count == 5;
}

static void non_iscsi_disk_joins_iscsi_map_of_same_lun(void **state)
{
	struct fixture *fixture = fixture_new_kernel(one_port);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).maps, 0);
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_five_paths);
}

/* ---- hotplug of LUNs and ports ---- */

static bool has_two_maps_of_two(struct fixture *fixture)
{
	return status_of(fixture).maps_ok == 2 && status_of(fixture).paths_usable == 4;
}

static bool has_three_paths(struct fixture *fixture)
{
	return status_of(fixture).paths == 3;
}

static bool has_one_session(struct fixture *fixture)
{
	return status_of(fixture).sessions == 1;
}

static void paths_follow_lun_changes_of_the_port(void **state)
{
	struct fixture *fixture = *state;

	fixture_run(fixture, is_adopted);
	fixture->sessions[2].luns = LUN(0) | LUN(1);
	fixture->events->nexus_luns(fixture->manager, 2);
	fixture_run(fixture, has_two_maps_of_two);
	fixture->sessions[2].luns = LUN(1);
	fixture->events->nexus_luns(fixture->manager, 2);
	fixture_run(fixture, has_three_paths);
	assert_int_equal(fixture->kernel.lun_deletes, 0); /* the disk was already removed */
	fixture->sessions[2].luns = 0;
	fixture->events->nexus_luns(fixture->manager, 2);
	fixture_run(fixture, has_one_session);
	assert_int_equal(fixture->sessions[2].forgets, 1);
	assert_int_equal(status_of(fixture).maps, 2); /* both have map records by now */
	fixture_hotplug_port(fixture, 13, "3:0:0", LUN(0) | LUN(1));
	fixture_run(fixture, has_two_maps_of_two);
}

static bool map_has_both_paths(struct fixture *fixture)
{
	return status_of(fixture).maps_ok == 1 && status_of(fixture).paths_usable == 2;
}

static void port_without_luns_is_removed_and_found_again(void **state)
{
	struct fixture *fixture = *state;

	fixture_run(fixture, is_adopted);
	fixture->sessions[2].luns = 0;
	fixture_lose(fixture, 2, PLANE_DOWN_RESET);
	fixture_run(fixture, has_one_session);
	assert_int_equal(fixture->sessions[2].forgets, 1);
	fixture_hotplug_port(fixture, 13, "3:0:0", LUN(0));
	fixture_run(fixture, map_has_both_paths);
	assert_int_equal(status_of(fixture).sessions, 2);
	assert_int_equal(status_of(fixture).paths, 3); /* one is the only path to its LUN */
}

/* ---- iSCSI-only commands ---- */

static void check_port(struct fixture *fixture, uint32_t session_id, const char *name)
{
	assert_string_equal(fixture_session_field(fixture, session_id, "transport"), "scsi_debug");
	assert_string_equal(fixture_session_field(fixture, session_id, "target"), name);
	assert_string_equal(fixture_session_field(fixture, session_id, "portal"), "");
	assert_string_equal(fixture_session_field(fixture, session_id, "state"), "up");
	assert_string_equal(fixture_session_field(fixture, session_id, "logins"), "0");
}

static void ports_are_listed_but_refuse_login_and_logout(void **state)
{
	const struct manager_session_selector by_number = { .has_session = true, .session_id = 1 };
	const struct manager_session_selector by_name = { .target = "3:0:0" };
	const struct manager_session_selector all = { .all = true };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	fixture_run(fixture, is_adopted);
	check_port(fixture, 1, "2:0:0");
	check_port(fixture, 2, "3:0:0");
	assert_int_equal(manager_logout(fixture->manager, &by_number, true, NULL, &fault),
			 -EOPNOTSUPP);
	assert_non_null(strstr(fault.text, "2:0:0"));
	assert_non_null(strstr(fault.text, "scsi_debug"));
	assert_int_equal(manager_logout(fixture->manager, &by_name, true, NULL, &fault),
			 -EOPNOTSUPP);
	assert_non_null(strstr(fault.text, "3:0:0"));
	/* selects no port */
	assert_int_equal(manager_logout(fixture->manager, &all, true, NULL, &fault), 0);
	assert_int_equal(manager_session_drop(fixture->manager, 1, &fault), -EOPNOTSUPP);
	assert_int_equal(manager_login(fixture->manager, "2:0:0", NULL, 0, NULL, NULL, &fault),
			 -EOPNOTSUPP);
	assert_int_equal(manager_rescan(fixture->manager, &all, &reply, &fault), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 2);
	assert_int_equal(status_of(fixture).paths_usable, 2);
}

static void weights_follow_the_port_over_a_restart(void **state)
{
	struct policy_path_setting settings[2];
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };
	struct fixture_map *map;

	fixture_run(fixture, is_adopted);
	map = fixture_map(fixture, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(settings); i++)
		settings[i] = (struct policy_path_setting){
			.path_id = map->paths[i].path_id,
			.weight = map->paths[i].session_id * 10,
		};
	if (manager_policy_set(fixture->manager, map->name, "weighted-paths", settings, 2, false,
			       &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	fixture_restart(fixture);
	fixture_run(fixture, is_adopted);
	map = fixture_map(fixture, NULL);
	assert_int_equal(map->path_count, 2);
	for (size_t i = 0; i < map->path_count; i++) /* the ports are found in the same order */
		assert_int_equal(map->paths[i].weight, map->paths[i].session_id * 10);
}

/* ---- many LUNs ---- */

#define MANY 12 /* more than one port probes concurrently */

static void many_luns(struct fixture *fixture)
{
	for (uint8_t i = 0; i < MANY; i++)
		fixture->luns[i] =
			(struct fixture_lun){ .present = true, .naa = i + 1, .blocks = 2048 };
	fixture_port(fixture, 11, "2:0:0", LUN(MANY) - 1);
	fixture_port(fixture, 12, "3:0:0", LUN(MANY) - 1);
}

static bool has_a_map(struct fixture *fixture)
{
	return fixture_map(fixture, NULL);
}

static void new_maps_wait_until_all_luns_are_probed(void **state)
{
	struct fixture *fixture = fixture_new_kernel(many_luns);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	fixture_restart(fixture); /* with the records of the maps, as after a reboot */
	memset(fixture->maps, 0, sizeof(fixture->maps));
	fixture_run(fixture, has_a_map);
	assert_int_equal(status_of(fixture).paths_usable, 2 * MANY);
	fixture_run(fixture, is_adopted);
	for (size_t i = 0; i < MANY; i++) {
		assert_int_equal(fixture->maps[i].path_count, 2);
		assert_int_equal(fixture->maps[i].publications, 1);
	}
}

static void add_hanging_port(struct fixture *fixture)
{
	many_luns(fixture);
	for (uint8_t i = MANY; i < 2 * MANY; i++)
		fixture->luns[i] = (struct fixture_lun){ .present = true, .silent = true };
	fixture_port(fixture, 13, "4:0:0", (LUN(MANY) - 1) << MANY);
}

static void new_maps_do_not_wait_for_hung_luns(void **state)
{
	struct fixture *fixture = fixture_new_kernel(add_hanging_port);

	*state = fixture;
	fixture_run(fixture, has_a_map);
	assert_int_equal(status_of(fixture).paths_usable, 2 * MANY);
}

/* ---- iSER and offload sessions ---- */

#define OFFLOADED "iqn.2026-01.org.example:offloaded"

static void add_hardware_session(struct fixture *fixture, uint32_t key, const char *name,
				 const char *driver, const char *host)
{
	struct plane_found *found = &fixture->kernel.found[fixture->kernel.found_count].found;

	fixture_port(fixture, key, name, LUN(0));
	strcpy(found->transport, "iscsi");
	strcpy(found->driver, driver);
	strcpy(found->names.target_name, OFFLOADED);
	assert_int_equal(iscsi_address_parse(host, &found->names.address, NULL), 0);
}

static void two_hardware_sessions(struct fixture *fixture)
{
	add_hardware_session(fixture, 11, "2:0:0", "iser", "192.0.2.10");
	add_hardware_session(fixture, 12, "3:0:1", "qla4xxx", "192.0.2.11");
}

static int set_up_hardware(void **state)
{
	*state = fixture_new_kernel(two_hardware_sessions);
	fixture_run(*state, is_adopted);
	return 0;
}

static const char *target_field(struct fixture *fixture, const char *name, const char *path)
{
	return fixture_json_field(manager_describe_targets(fixture->manager, name), path);
}

static void hardware_sessions_are_shown_with_their_names(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_string_equal(fixture_session_field(fixture, 1, "target"), OFFLOADED);
	assert_string_equal(fixture_session_field(fixture, 1, "portal"), "192.0.2.10:3260");
	assert_string_equal(fixture_session_field(fixture, 1, "transport"), "iser");
	assert_string_equal(fixture_session_field(fixture, 1, "adapter"), "iser");
	assert_string_equal(fixture_session_field(fixture, 1, "auth"), "unknown");
	assert_string_equal(fixture_session_field(fixture, 2, "transport"), "qla4xxx");
	assert_memory_equal(fixture_session_field(fixture, 2, "adapter"), "host", 4);
	assert_string_equal(fixture_json_field(manager_describe_paths(fixture->manager, NULL, 2),
					       "/0/target"),
			    OFFLOADED);
	assert_string_equal(target_field(fixture, OFFLOADED, "/0/sessions"), "2");
	assert_string_equal(target_field(fixture, OFFLOADED, "/0/portals/0/logged_in"), "true");
	fixture->sessions[1].port_failed = true;
	assert_string_equal(fixture_session_field(fixture, 1, "state"), "reconnecting");
	assert_string_equal(fixture_session_field(fixture, 2, "state"), "up");
	assert_string_equal(target_field(fixture, OFFLOADED, "/0/portals/0/logged_in"), "false");
}

static void two_iscsid_sessions(struct fixture *fixture)
{
	add_hardware_session(fixture, 11, "2:0:0", "tcp", "192.0.2.10");
	add_hardware_session(fixture, 12, "3:0:0", "tcp", "192.0.2.11");
}

static bool has_two_sessions_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 2 && status_of(fixture).paths_usable == 2;
}

static void a_login_by_iscsid_makes_its_paths_wait_for_a_probe(void **state)
{
	struct fixture *fixture = fixture_new_kernel(two_iscsid_sessions);
	uint32_t before;

	*state = fixture;
	fixture_run(fixture, has_two_sessions_up);
	assert_string_equal(fixture_session_field(fixture, 1, "adapter"), "iscsid");
	before = fixture->sessions[1].nexus;
	fixture->events->nexus_found(fixture->manager, &fixture->kernel.found[0].found);
	assert_int_equal(status_of(fixture).sessions, 2);
	assert_int_equal(status_of(fixture).paths_usable, 1);
	assert_int_not_equal(fixture->sessions[1].nexus, before);
	fixture_run(fixture, has_two_sessions_up);
}

static bool is_degraded(struct fixture *fixture)
{
	return strcmp(fixture_map_field(fixture, "state"), "degraded") == 0;
}

static bool is_ok(struct fixture *fixture)
{
	return status_of(fixture).maps_ok == 1;
}

static struct fixture *restart_while_an_iscsid_session_is_down(void **state)
{
	struct fixture *fixture = *state = fixture_new_kernel(two_iscsid_sessions);

	fixture_run(fixture, is_adopted);
	fixture_restart(fixture);
	fixture->sessions[2].deaf = fixture->sessions[2].port_failed = true;
	fixture_run(fixture, is_degraded);
	return fixture;
}

static void map_lacks_the_path_of_an_iscsid_session_that_is_down_at_the_start(void **state)
{
	struct fixture *fixture = restart_while_an_iscsid_session_is_down(state);

	assert_string_equal(fixture_map_field(fixture, "paths"), "2");
	assert_string_equal(fixture_map_field(fixture, "paths_usable"), "1");
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "object"), "192.0.2.11:3260");
	assert_string_equal(problem_field(fixture, 0, "maps/0"), "mpath0");
	assert_non_null(
		strstr(problem_field(fixture, 0, "reason"), "the session has no connection"));
	fixture->sessions[2].deaf = fixture->sessions[2].port_failed = false;
	fixture_run(fixture, has_two_sessions_up);
	fixture_run(fixture, is_ok);
	assert_string_equal(fixture_map_field(fixture, "paths"), "2");
}

static void map_is_ok_again_if_that_session_logs_out(void **state)
{
	struct fixture *fixture = restart_while_an_iscsid_session_is_down(state);

	fixture->sessions[2].luns = 0;
	fixture->events->nexus_luns(fixture->manager, 2);
	fixture_run(fixture, NULL);
	assert_true(is_ok(fixture));
}

static void map_is_ok_again_if_that_session_returns_with_another_lun(void **state)
{
	struct fixture *fixture = restart_while_an_iscsid_session_is_down(state);

	fixture->luns[FIXTURE_LUNS - 1] =
		(struct fixture_lun){ .present = true, .naa = 9, .blocks = 4096 };
	fixture->other_lun = 1U << 2;
	fixture->sessions[2].deaf = fixture->sessions[2].port_failed = false;
	fixture_run(fixture, is_ok);
	assert_string_equal(fixture_map_field(fixture, "paths"), "1");
}

static void iscsid_sessions_with_and_without_chap(struct fixture *fixture)
{
	two_iscsid_sessions(fixture);
	fixture->kernel.found[0].found.chap = true;
	strcpy(fixture->kernel.found[1].found.names.target_name, "iqn.2026-01.org.example:other");
}

static void iscsid_sessions_with_other_authentication_share_no_map(void **state)
{
	struct fixture *fixture = fixture_new_kernel(iscsid_sessions_with_and_without_chap);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
}

static void put_flash_entry(const struct fixture *fixture, const char *target)
{
	char command[1024];

	snprintf(command, sizeof(command),
		 "d=%s/sys/bus/iscsi_flashnode/devices; s=$d/flashnode_sess-7:4; "
		 "c=$d/flashnode_conn-7:4:0; mkdir -p $s $c $d/flashnode_sess-7:0 && "
		 "echo %s >$s/targetname && echo 3 >$s/tpgt && echo 192.0.2.70 >$c/ipaddress && "
		 "echo 3260 >$c/port",
		 fixture->state_dir, target);
	assert_int_equal(system(command), 0);
}

static void flash_entries_precede_other_discovery_sources(void **state)
{
	const char *portal = "192.0.2.10";
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	put_flash_entry(fixture, OFFLOADED);
	assert_int_equal(manager_target_add(fixture->manager, OFFLOADED, &portal, 1, NULL, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(status_of(fixture).targets, 1);
	assert_string_equal(target_field(fixture, OFFLOADED, "/0/mechanisms/0"), "flash:host7");
	assert_string_equal(target_field(fixture, OFFLOADED, "/0/mechanisms/1"), "static");
	assert_string_equal(target_field(fixture, OFFLOADED, "/0/mechanisms/2"), "session:iser");
	assert_string_equal(target_field(fixture, OFFLOADED, "/0/portals/0/portal"),
			    "192.0.2.70:3260");
	assert_string_equal(target_field(fixture, OFFLOADED, "/0/portals/0/tag"), "3");
}

static void assert_login_needs(struct fixture *fixture, const char *adapter, const char *command)
{
	const struct manager_login_options options = { .adapter = adapter };
	struct fault fault = { 0 };

	assert_int_equal(manager_login(fixture->manager, OFFLOADED, NULL, 0, &options, NULL,
				       &fault),
			 -EOPNOTSUPP);
	assert_non_null(strstr(fault.text, command));
}

static void logins_through_adapters_name_the_iscsiadm_command(void **state)
{
	struct fixture *fixture = *state;

	put_flash_entry(fixture, OFFLOADED);
	assert_login_needs(fixture, "card", "iscsiadm -m node -T " OFFLOADED " -I card --login");
	assert_login_needs(fixture, "host8", "-I IFACE --login");
	assert_login_needs(fixture, "host7", "iscsiadm -m host -H 7 -C flashnode -x 4 -o login");
	assert_login_needs(fixture, NULL, "iscsiadm -m host -H 7 -C flashnode -x 4 -o login");
}

static void status_reports_a_failed_session_of_a_map(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(status_of(fixture).targets, 1);
	assert_int_equal(reported_sessions(fixture), 0);
	fixture->sessions[1].port_failed = true;
	assert_int_equal(status_of(fixture).sessions_up, 1);
	assert_int_equal(reported_sessions(fixture), 1);
}

static void two_sessions_that_do_not_queue(struct fixture *fixture)
{
	fixture->config->map.no_path = PLANE_NO_PATH_FAIL;
	two_iscsid_sessions(fixture);
}

static void set_port_failed(struct fixture *fixture, uint32_t session_id, bool failed)
{
	fixture->sessions[session_id].port_failed = failed;
	fixture->events->map_no_path_changed(fixture->manager, fixture->maps[0].id, false);
	fixture_run(fixture, NULL);
}

static void paths_of_failed_ports_are_reported_as_down_but_stay_in_the_table(void **state)
{
	struct fixture *fixture = *state = fixture_new_kernel(two_sessions_that_do_not_queue);

	fixture_run(fixture, has_two_sessions_up);
	set_port_failed(fixture, 1, true);
	assert_string_equal(fixture_map_field(fixture, "state"), "degraded");
	assert_string_equal(fixture_map_field(fixture, "paths_usable"), "1");
	assert_string_equal(fixture_json_field(manager_describe_paths(fixture->manager, NULL, 1),
					       "/0/state"),
			    "down");
	set_port_failed(fixture, 2, true);
	assert_string_equal(fixture_map_field(fixture, "state"), "queueing");
	assert_int_equal(status_of(fixture).paths_usable, 0);
	assert_true(fixture->maps[0].paths[0].usable && fixture->maps[0].paths[1].usable);
	set_port_failed(fixture, 1, false);
	set_port_failed(fixture, 2, false);
	assert_string_equal(fixture_map_field(fixture, "state"), "ok");
}

static void status_reports_a_failed_port_with_unidentified_luns(void **state)
{
	struct fixture *fixture = fixture_new_kernel(add_hanging_port);

	*state = fixture;
	fixture_run(fixture, has_a_map);
	fixture->sessions[3].port_failed = true;
	assert_int_equal(reported_sessions(fixture), 1);
}

static void status_ignores_a_failed_port_with_only_excluded_disks(void **state)
{
	struct fixture *fixture = fixture_new_kernel(exclude_scsi_debug);

	*state = fixture;
	fixture_run(fixture, is_adopted);
	fixture->sessions[1].port_failed = true;
	assert_int_equal(reported_sessions(fixture), 0);
}

static void one_iscsid_session(struct fixture *fixture)
{
	fixture->config->map.verify_interval_ms = 10;
	add_hardware_session(fixture, 11, "2:0:0", "tcp", "192.0.2.10");
}

static void excluded_iscsid_session(struct fixture *fixture)
{
	one_iscsid_session(fixture);
	fixture->config->claim.exclude[0] = (struct config_pattern){ "*", "*", "*" };
	fixture->config->claim.exclude_count = 1;
}

static void expect_problem_only_during_use(struct fixture *fixture)
{
	fixture_run(fixture, is_adopted);
	assert_int_equal(status_of(fixture).disks_ok, 1);
	assert_int_equal(problem_count(fixture), 0);

	fixture->kernel.disk_writes = 1;
	fixture->sessions[1].port_failed = true;
	assert_int_equal(status_of(fixture).disks, 0);
	assert_int_equal(problem_count(fixture), 0);

	fixture->kernel.disk_inflight = 1;
	assert_int_equal(status_of(fixture).disks_no_path, 1);
	assert_string_equal(problem_field(fixture, 0, "io"), "stalled");
	fixture->kernel.disks_offline = true;
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "kind"), "portal");
	assert_string_equal(problem_field(fixture, 0, "disks/0"), "sdb0");
	assert_string_equal(problem_field(fixture, 0, "io"), "fails");
}

static void outage_of_a_plain_disk_of_iscsid_is_a_problem_only_during_its_use(void **state)
{
	expect_problem_only_during_use(*state = fixture_new_kernel(one_iscsid_session));
}

static void outage_of_an_excluded_disk_of_iscsid_is_a_problem_only_during_its_use(void **state)
{
	expect_problem_only_during_use(*state = fixture_new_kernel(excluded_iscsid_session));
}

static void plain_disk_of_iscsid_gets_no_commands_and_cannot_be_detached(void **state)
{
	struct fixture *fixture = *state = fixture_new_kernel(one_iscsid_session);
	const struct manager_lun lun = { .map = "sdb0" };
	struct fault fault = { 0 };
	unsigned int commands;

	fixture_run(fixture, is_adopted);
	commands = fixture->commands;
	for (unsigned int turn = 0; turn < 20; turn++) /* several check intervals */
		assert_true(sd_event_run(fixture->event, 20000) >= 0);
	assert_int_equal(fixture->commands, commands);
	assert_int_equal(manager_lun_detach(fixture->manager, &lun, true, 0, NULL, &fault),
			 -ENOENT);
}

static void login_to_a_target_known_only_from_sessions_names_iscsiadm(void **state)
{
	assert_login_needs(*state, NULL, "iscsiadm -m node -T " OFFLOADED " --login");
}

static void logout_leaves_each_hardware_session_to_the_client(void **state)
{
	const struct manager_session_selector by_target = { .target = OFFLOADED };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_logout(fixture->manager, &by_target, true, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, -EOPNOTSUPP);
	assert_int_equal(result.parts, 2);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
}

#define HARDWARE_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_hardware, tear_down)
#define PORT_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_ports, tear_down)
#define OWN_ROW(function) cmocka_unit_test_teardown(function, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		PORT_ROW(only_luns_with_two_paths_get_maps),
		OWN_ROW(single_disk_is_not_checked_until_second_path),
		OWN_ROW(disks_with_non_unique_wwid_get_no_map_and_a_hint),
		PORT_ROW(previously_mapped_lun_gets_map_with_one_path),
		OWN_ROW(map_stays_degraded_if_the_disk_of_a_failed_path_vanishes),
		OWN_ROW(hint_for_an_unresponsive_port_includes_the_network),
		OWN_ROW(map_is_ok_if_a_working_disk_is_deleted),
		OWN_ROW(included_transport_gets_maps_for_single_disks),
		OWN_ROW(excluded_disks_are_left_alone),
		OWN_ROW(non_iscsi_disk_joins_iscsi_map_of_same_lun),
		PORT_ROW(paths_follow_lun_changes_of_the_port),
		PORT_ROW(port_without_luns_is_removed_and_found_again),
		PORT_ROW(ports_are_listed_but_refuse_login_and_logout),
		PORT_ROW(weights_follow_the_port_over_a_restart),
		HARDWARE_ROW(hardware_sessions_are_shown_with_their_names),
		OWN_ROW(a_login_by_iscsid_makes_its_paths_wait_for_a_probe),
		OWN_ROW(map_lacks_the_path_of_an_iscsid_session_that_is_down_at_the_start),
		OWN_ROW(map_is_ok_again_if_that_session_logs_out),
		OWN_ROW(map_is_ok_again_if_that_session_returns_with_another_lun),
		OWN_ROW(iscsid_sessions_with_other_authentication_share_no_map),
		HARDWARE_ROW(flash_entries_precede_other_discovery_sources),
		HARDWARE_ROW(logins_through_adapters_name_the_iscsiadm_command),
		HARDWARE_ROW(status_reports_a_failed_session_of_a_map),
		OWN_ROW(paths_of_failed_ports_are_reported_as_down_but_stay_in_the_table),
		OWN_ROW(status_reports_a_failed_port_with_unidentified_luns),
		OWN_ROW(status_ignores_a_failed_port_with_only_excluded_disks),
		OWN_ROW(outage_of_a_plain_disk_of_iscsid_is_a_problem_only_during_its_use),
		OWN_ROW(outage_of_an_excluded_disk_of_iscsid_is_a_problem_only_during_its_use),
		OWN_ROW(plain_disk_of_iscsid_gets_no_commands_and_cannot_be_detached),
		HARDWARE_ROW(login_to_a_target_known_only_from_sessions_names_iscsiadm),
		HARDWARE_ROW(logout_leaves_each_hardware_session_to_the_client),
		OWN_ROW(new_maps_wait_until_all_luns_are_probed),
		OWN_ROW(new_maps_do_not_wait_for_hung_luns),
	};

	return cmocka_run_group_tests_name("manager ports", tests, NULL, NULL);
}
