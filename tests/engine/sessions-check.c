/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of sessions, commands and maps through the engine's struct plane_ops. sessions.sh starts
 * the target and runs this program.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "pathd/scsi-cdb.h"
#include "fixture.h"

#define TIMEOUT_MS 20000 /* generous, because the host may be under heavy load */

static struct rig rig;

static int set_up(void **state)
{
	memset(&rig, 0, sizeof(rig));
	rig.options = (struct rig_options){
		.target_name = "iqn.2026-01.org.example:null",
		.portals = { getenv("PATHD_PORTAL_0"), getenv("PATHD_PORTAL_1") },
		.portal_count = 2,
		.run_dir = getenv("PATHD_RUN_DIR"),
		.no_path = PLANE_NO_PATH_FAIL,
		.stay_down = true,
	};
	return rig_start(&rig) ? 0 : -1;
}

static int tear_down(void **state)
{
	rig_stop(&rig);
	return 0;
}

static bool is_down(void *owner)
{
	return rig.seen.downs > 0;
}

static bool has_no_path(void *owner)
{
	return rig.seen.starved > 0;
}

static bool has_path_again(void *owner)
{
	return rig.seen.fed > 0;
}

static bool never(void *owner)
{
	return false;
}

static struct plane_command test_unit_ready(uint32_t session_id, uint64_t lun)
{
	struct plane_command command = {
		.session_id = session_id,
		.lun = lun,
		.timeout_ms = TIMEOUT_MS,
	};

	command.cdb_length = (uint8_t)scsi_cdb_test_unit_ready(command.cdb);
	return command;
}

static void commands_return_status_data_and_sense(void **state)
{
	struct plane_command command = test_unit_ready(1, 0);
	struct plane_result result = rig_execute(&rig, &command);
	uint8_t data[96];

	assert_int_equal(result.outcome, PLANE_OUTCOME_RESPONSE);
	assert_int_equal(result.status, SCSI_GOOD);

	command = (struct plane_command){ .data = data,
					  .data_length = sizeof(data),
					  .timeout_ms = TIMEOUT_MS };
	command.cdb_length = (uint8_t)scsi_cdb_inquiry(command.cdb, sizeof(data));
	result = rig_execute(&rig, &command);
	assert_int_equal(result.status, SCSI_GOOD);
	assert_in_range(result.transferred, 36, sizeof(data));

	/* A command to a LUN that does not exist must return sense data. */
	command = test_unit_ready(0, scsi_lun_from_number(77));
	result = rig_execute(&rig, &command);
	assert_int_equal(result.outcome, PLANE_OUTCOME_RESPONSE);
	assert_int_equal(result.status, SCSI_CHECK_CONDITION);
	assert_true(result.sense_length >= 14);
}

static void commands_without_a_session_are_not_sent(void **state)
{
	struct plane_command command = test_unit_ready(5, 0);

	assert_int_equal(rig_execute(&rig, &command).outcome, PLANE_OUTCOME_NOT_SENT);
}

static void attaching_an_attached_session_fails(void **state)
{
	/*
	 * The engine rejects the second attach. The target treats the login as session
	 * reinstatement and closes the old connection, after which an attach succeeds.
	 */
	assert_false(rig_login(&rig, 0));
	assert_true(rig_run(&rig, is_down, NULL, TIMEOUT_MS));
	assert_true(rig_login(&rig, 0));
}

static void logout_closes_session_with_reason_logout(void **state)
{
	struct plane_session_stats stats;

	plane_engine.session_logout(rig.plane, 0, 1000);
	assert_true(rig_run(&rig, is_down, NULL, TIMEOUT_MS));
	assert_int_equal(rig.seen.last_reason, PLANE_DOWN_LOGOUT);
	assert_true(plane_engine.session_stats(rig.plane, 0, &stats));
	assert_int_equal(stats.nexus, 0);
}

static void drop_closes_session_immediately(void **state)
{
	struct plane_command command = test_unit_ready(0, 0);

	plane_engine.session_drop(rig.plane, 0);
	assert_int_equal(rig_execute(&rig, &command).outcome, PLANE_OUTCOME_NOT_SENT);
	assert_true(rig_run(&rig, is_down, NULL, TIMEOUT_MS));
	assert_int_equal(rig.seen.last_reason, PLANE_DOWN_DROPPED);
}

static void path_with_stale_nexus_is_not_used(void **state)
{
	rig.paths[0].nexus--;
	rig.paths[1].nexus--;
	assert_true(rig_publish(&rig));
	assert_true(rig_run(&rig, has_no_path, NULL, TIMEOUT_MS));
	rig.seen.starved = 0;
	rig.paths[1].nexus++;
	assert_true(rig_publish(&rig));
	assert_true(rig_run(&rig, has_path_again, NULL, TIMEOUT_MS));
	assert_int_equal(rig.seen.starved, 0);
}

static void unusable_path_is_not_used(void **state)
{
	rig.paths[0].unusable = true;
	rig.paths[1].unusable = true;
	assert_true(rig_publish(&rig));
	assert_true(rig_run(&rig, has_no_path, NULL, TIMEOUT_MS));
	rig.seen.starved = 0;
	rig.paths[1].unusable = false;
	assert_true(rig_publish(&rig));
	assert_true(rig_run(&rig, has_path_again, NULL, TIMEOUT_MS));
	assert_int_equal(rig.seen.starved, 0);
}

static void invalid_map_config_is_rejected(void **state)
{
	struct plane_map_config config = {
		.map_id = 9,
		.name = "good",
		.unit = { .block_size = 512, .capacity_blocks = 8 },
		.policy = policy_find("round-robin"),
		.rr_min_io = 1,
	};
	struct plane_map_config invalid[6];
	struct fault fault;

	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
		invalid[i] = config;
	invalid[0].name = "../evil";
	invalid[1].name = "";
	invalid[2].unit.block_size = 520;
	invalid[3].unit.capacity_blocks = UINT64_MAX;
	invalid[4].rr_min_io = 0;
	invalid[5].path_count = POLICY_PATHS_MAX + 1;
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		memset(&fault, 0, sizeof(fault));
		assert_int_equal(plane_engine.map_publish(rig.plane, &invalid[i], &fault), -EINVAL);
		assert_string_not_equal(fault.text, "");
	}
	assert_int_equal(plane_engine.map_publish(rig.plane, &config, &fault), 0);
	config.unit.block_size = 4096;
	assert_int_equal(plane_engine.map_publish(rig.plane, &config, &fault), -EINVAL);
}

static void map_remove_deletes_socket_and_statistics(void **state)
{
	struct plane_map_stats stats;
	char path[512];

	snprintf(path, sizeof(path), "%s/nbd/rig.sock", rig.options.run_dir);
	assert_int_equal(access(path, F_OK), 0);
	assert_true(plane_engine.map_stats(rig.plane, RIG_MAP, false, &stats));
	plane_engine.map_remove(rig.plane, RIG_MAP, true);
	assert_int_equal(access(path, F_OK), -1);
	assert_false(plane_engine.map_stats(rig.plane, RIG_MAP, false, &stats));
	rig_run(&rig, never, NULL, 50);
	/* The ID and the name of a removed map can be reused. */
	assert_true(rig_publish(&rig));
	assert_int_equal(access(path, F_OK), 0);
}

static bool has_client(void *owner)
{
	return rig.seen.clients == 1;
}

static bool has_no_client(void *owner)
{
	return rig.seen.clients == 0;
}

static void new_client_sees_size_of_resized_map(void **state)
{
	const uint64_t blocks = rig.unit.capacity_blocks;
	uint64_t before, after;
	int first = rig_connect(&rig, &before), second;

	assert_int_equal(before, blocks * rig.unit.block_size);
	rig.unit.capacity_blocks = blocks * 2;
	assert_true(rig_publish(&rig));
	/* the first client is still connected */
	assert_true(rig_run(&rig, has_client, NULL, TIMEOUT_MS));
	rig_run(&rig, never, NULL, 50);
	second = rig_connect(&rig, &after);
	assert_int_equal(after, blocks * 2 * rig.unit.block_size);
	close(first);
	close(second);
	assert_true(rig_run(&rig, has_no_client, NULL, TIMEOUT_MS));
}

static void clients_of_a_removed_map_are_disconnected(void **state)
{
	uint64_t size_bytes;
	uint8_t byte;
	int fd = rig_connect(&rig, &size_bytes);

	assert_true(rig_run(&rig, has_client, NULL, TIMEOUT_MS));
	plane_engine.map_remove(rig.plane, RIG_MAP, true);
	assert_int_equal(recv(fd, &byte, 1, 0), 0);
	close(fd);
}

static void nbd_socket_has_mode_0660(void **state)
{
	struct stat status;
	char path[512];

	snprintf(path, sizeof(path), "%s/nbd/rig.sock", rig.options.run_dir);
	assert_int_equal(stat(path, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0660);
}

static void statistics_exist_only_for_known_objects(void **state)
{
	struct plane_session_stats session;
	struct plane_path_stats path;

	assert_true(plane_engine.session_stats(rig.plane, 0, &session));
	assert_int_equal(session.nexus, 1);
	assert_true(session.commands > 0);
	assert_false(plane_engine.session_stats(rig.plane, 77, &session));
	assert_true(plane_engine.path_stats(rig.plane, RIG_MAP, 100, &path));
	assert_false(plane_engine.path_stats(rig.plane, RIG_MAP, 999, &path));
	assert_false(plane_engine.path_stats(rig.plane, 999, 100, &path));
}

/*
 * SO_LINGER with a timeout of 0 discards unsent data on close, even if the process is killed. Such
 * data must not reach the target later.
 */
static void sockets_discard_unsent_data_on_close(void **state)
{
	size_t found = 0;

	for (int fd = 3; fd < 256; fd++) {
		struct linger linger = { 0 };
		socklen_t linger_size = sizeof(linger);
		struct sockaddr peer = { 0 };
		socklen_t peer_size = sizeof(peer);

		if (getpeername(fd, &peer, &peer_size) < 0 || peer.sa_family != AF_INET)
			continue;
		assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, &linger_size), 0);
		assert_true(linger.l_onoff && linger.l_linger == 0);
		found++;
	}
	assert_int_equal(found, 2);
}

static void closing_with_commands_outstanding_is_safe(void **state)
{
	static struct plane_command commands[50];

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		commands[i] = test_unit_ready(i % 2, 0);
		plane_engine.execute(rig.plane, &commands[i]); /* closing must not call done() */
	}
	plane_engine.session_logout(rig.plane, 1, 5000);
	plane_engine.map_remove(rig.plane, RIG_MAP, true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(commands_return_status_data_and_sense, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(commands_without_a_session_are_not_sent, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(attaching_an_attached_session_fails, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(logout_closes_session_with_reason_logout, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(drop_closes_session_immediately, set_up, tear_down),
		cmocka_unit_test_setup_teardown(path_with_stale_nexus_is_not_used, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(unusable_path_is_not_used, set_up, tear_down),
		cmocka_unit_test_setup_teardown(invalid_map_config_is_rejected, set_up, tear_down),
		cmocka_unit_test_setup_teardown(map_remove_deletes_socket_and_statistics, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(new_client_sees_size_of_resized_map, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(clients_of_a_removed_map_are_disconnected, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(nbd_socket_has_mode_0660, set_up, tear_down),
		cmocka_unit_test_setup_teardown(statistics_exist_only_for_known_objects, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(sockets_discard_unsent_data_on_close, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(closing_with_commands_outstanding_is_safe, set_up,
						tear_down),
	};

	return cmocka_run_group_tests_name("sessions", tests, NULL, NULL);
}
