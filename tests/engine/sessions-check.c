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

static struct fixture fixture;

static int set_up(void **state)
{
	memset(&fixture, 0, sizeof(fixture));
	fixture.options = (struct fixture_options){
		.target_name = "iqn.2026-01.org.example:null",
		.portals = { getenv("PATHD_PORTAL_0"), getenv("PATHD_PORTAL_1") },
		.portal_count = 2,
		.run_dir = getenv("PATHD_RUN_DIR"),
		.no_path = PLANE_NO_PATH_FAIL,
		.stay_down = true,
	};
	return fixture_start(&fixture) ? 0 : -1;
}

static int tear_down(void **state)
{
	fixture_stop(&fixture);
	return 0;
}

static bool is_down(void *owner)
{
	return fixture.seen.downs > 0;
}

static bool has_no_path(void *owner)
{
	return fixture.seen.starved > 0;
}

static bool has_path_again(void *owner)
{
	return fixture.seen.fed > 0;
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
	struct plane_result result = fixture_execute(&fixture, &command);
	uint8_t data[96];

	assert_int_equal(result.outcome, PLANE_OUTCOME_RESPONSE);
	assert_int_equal(result.status, SCSI_GOOD);

	command = (struct plane_command){ .data = data,
					  .data_length = sizeof(data),
					  .timeout_ms = TIMEOUT_MS };
	command.cdb_length = (uint8_t)scsi_cdb_inquiry(command.cdb, sizeof(data));
	result = fixture_execute(&fixture, &command);
	assert_int_equal(result.status, SCSI_GOOD);
	assert_in_range(result.transferred, 36, sizeof(data));

	/* A command to a LUN that does not exist must return sense data. */
	command = test_unit_ready(0, scsi_lun_from_number(77));
	result = fixture_execute(&fixture, &command);
	assert_int_equal(result.outcome, PLANE_OUTCOME_RESPONSE);
	assert_int_equal(result.status, SCSI_CHECK_CONDITION);
	assert_true(result.sense_length >= 14);
}

static void commands_without_a_session_are_not_sent(void **state)
{
	struct plane_command command = test_unit_ready(5, 0);

	assert_int_equal(fixture_execute(&fixture, &command).outcome, PLANE_OUTCOME_NOT_SENT);
}

static void attaching_an_attached_session_fails(void **state)
{
	/*
	 * The engine rejects the second attach. The target treats the login as session
	 * reinstatement and closes the old connection, after which an attach succeeds.
	 */
	assert_false(fixture_login(&fixture, 0));
	assert_true(fixture_run(&fixture, is_down, NULL, TIMEOUT_MS));
	assert_true(fixture_login(&fixture, 0));
}

static void logout_closes_session_with_reason_logout(void **state)
{
	struct plane_session_stats stats;

	plane_engine.session_logout(fixture.plane, 0, 1000);
	assert_true(fixture_run(&fixture, is_down, NULL, TIMEOUT_MS));
	assert_int_equal(fixture.seen.last_reason, PLANE_DOWN_LOGOUT);
	assert_true(plane_engine.session_stats(fixture.plane, 0, &stats));
	assert_int_equal(stats.nexus, 0);
	plane_engine.session_release(fixture.plane, 0);
	assert_false(plane_engine.session_stats(fixture.plane, 0, &stats));
}

static void drop_closes_session_immediately(void **state)
{
	struct plane_command command = test_unit_ready(0, 0);

	plane_engine.session_drop(fixture.plane, 0);
	assert_int_equal(fixture_execute(&fixture, &command).outcome, PLANE_OUTCOME_NOT_SENT);
	assert_true(fixture_run(&fixture, is_down, NULL, TIMEOUT_MS));
	assert_int_equal(fixture.seen.last_reason, PLANE_DOWN_DROPPED);
}

static void path_with_stale_nexus_is_not_used(void **state)
{
	fixture.paths[0].nexus--;
	fixture.paths[1].nexus--;
	assert_true(fixture_publish(&fixture));
	assert_true(fixture_run(&fixture, has_no_path, NULL, TIMEOUT_MS));
	fixture.seen.starved = 0;
	fixture.paths[1].nexus++;
	assert_true(fixture_publish(&fixture));
	assert_true(fixture_run(&fixture, has_path_again, NULL, TIMEOUT_MS));
	assert_int_equal(fixture.seen.starved, 0);
}

static void unusable_path_is_not_used(void **state)
{
	fixture.paths[0].unusable = true;
	fixture.paths[1].unusable = true;
	assert_true(fixture_publish(&fixture));
	assert_true(fixture_run(&fixture, has_no_path, NULL, TIMEOUT_MS));
	fixture.seen.starved = 0;
	fixture.paths[1].unusable = false;
	assert_true(fixture_publish(&fixture));
	assert_true(fixture_run(&fixture, has_path_again, NULL, TIMEOUT_MS));
	assert_int_equal(fixture.seen.starved, 0);
}

static void invalid_map_config_is_rejected(void **state)
{
	struct plane_map_config config = {
		.map_id = 9,
		.name = "good",
		.spec.lun = { .block_size = 512, .capacity_blocks = 8 },
		.spec.policy = policy_find("round-robin"),
	};
	struct plane_map_config invalid[5];
	struct fault fault;

	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
		invalid[i] = config;
	invalid[0].name = "../evil";
	invalid[1].name = "";
	invalid[2].spec.lun.block_size = 520;
	invalid[3].spec.lun.capacity_blocks = UINT64_MAX;
	invalid[4].path_count = POLICY_PATHS_MAX + 1;
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		memset(&fault, 0, sizeof(fault));
		assert_int_equal(plane_engine.map_publish(fixture.plane, &invalid[i], &fault),
				 -EINVAL);
		assert_string_not_equal(fault.text, "");
	}
	assert_int_equal(plane_engine.map_publish(fixture.plane, &config, &fault), 0);
	config.spec.lun.block_size = 4096;
	assert_int_equal(plane_engine.map_publish(fixture.plane, &config, &fault), -EINVAL);
}

static void map_remove_deletes_socket_and_statistics(void **state)
{
	struct plane_map_stats stats;
	char path[512];

	snprintf(path, sizeof(path), "%s/nbd/rig.sock", fixture.options.run_dir);
	assert_int_equal(access(path, F_OK), 0);
	assert_true(plane_engine.map_stats(fixture.plane, FIXTURE_MAP, false, &stats));
	plane_engine.map_remove(fixture.plane, FIXTURE_MAP, true);
	assert_int_equal(access(path, F_OK), -1);
	assert_false(plane_engine.map_stats(fixture.plane, FIXTURE_MAP, false, &stats));
	fixture_run(&fixture, never, NULL, 50);
	/* The ID and the name of a removed map can be reused. */
	assert_true(fixture_publish(&fixture));
	assert_int_equal(access(path, F_OK), 0);
}

static bool has_client(void *owner)
{
	return fixture.seen.clients == 1;
}

static bool has_no_client(void *owner)
{
	return fixture.seen.clients == 0;
}

static void new_client_sees_size_of_resized_map(void **state)
{
	const uint64_t blocks = fixture.lun.capacity_blocks;
	uint64_t before, after;
	int first = fixture_connect(&fixture, &before), second;

	assert_int_equal(before, blocks * fixture.lun.block_size);
	fixture.lun.capacity_blocks = blocks * 2;
	assert_true(fixture_publish(&fixture));
	/* the first client is still connected */
	assert_true(fixture_run(&fixture, has_client, NULL, TIMEOUT_MS));
	fixture_run(&fixture, never, NULL, 50);
	second = fixture_connect(&fixture, &after);
	assert_int_equal(after, blocks * 2 * fixture.lun.block_size);
	close(first);
	close(second);
	assert_true(fixture_run(&fixture, has_no_client, NULL, TIMEOUT_MS));
}

static void clients_of_a_removed_map_are_disconnected(void **state)
{
	uint64_t size_bytes;
	uint8_t byte;
	int fd = fixture_connect(&fixture, &size_bytes);

	assert_true(fixture_run(&fixture, has_client, NULL, TIMEOUT_MS));
	plane_engine.map_remove(fixture.plane, FIXTURE_MAP, true);
	assert_int_equal(recv(fd, &byte, 1, 0), 0);
	close(fd);
}

static void nbd_socket_has_mode_0600(void **state)
{
	struct stat status;
	char path[512];

	snprintf(path, sizeof(path), "%s/nbd/rig.sock", fixture.options.run_dir);
	assert_int_equal(stat(path, &status), 0);
	assert_int_equal(status.st_mode & 0777, 0600);
}

static void statistics_exist_only_for_known_objects(void **state)
{
	struct plane_session_stats session;
	struct plane_path_stats path;

	assert_true(plane_engine.session_stats(fixture.plane, 0, &session));
	assert_int_equal(session.nexus, 1);
	assert_true(session.commands > 0);
	assert_false(plane_engine.session_stats(fixture.plane, 77, &session));
	assert_true(plane_engine.path_stats(fixture.plane, FIXTURE_MAP, 100, &path));
	assert_false(plane_engine.path_stats(fixture.plane, FIXTURE_MAP, 999, &path));
	assert_false(plane_engine.path_stats(fixture.plane, 999, 100, &path));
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
		plane_engine.execute(fixture.plane,
				     &commands[i]); /* closing must not call done() */
	}
	plane_engine.session_logout(fixture.plane, 1, 5000);
	plane_engine.map_remove(fixture.plane, FIXTURE_MAP, true);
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
		cmocka_unit_test_setup_teardown(nbd_socket_has_mode_0600, set_up, tear_down),
		cmocka_unit_test_setup_teardown(statistics_exist_only_for_known_objects, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(sockets_discard_unsent_data_on_close, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(closing_with_commands_outstanding_is_safe, set_up,
						tear_down),
	};

	return cmocka_run_group_tests_name("sessions", tests, NULL, NULL);
}
