/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of how the engine handles persistent reservations and LOGICAL UNIT RESET; reservations.sh
 * starts the target. Session 0 acts as another node that reserves the LUN. Session 1 handles the
 * I/O of the map.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/bytes.h"
#include "pathd/scsi-cdb.h"
#include "fixture.h"

#define TIMEOUT_MS 20000       /* generous, because the host may be under heavy load */
#define NO_REPLY_MS 300        /* how long to wait before concluding that no reply will arrive */
#define MUTE_BYTE (2048 * 512) /* the target never completes I/O that starts here */

#define PEER 0
#define LOCAL_KEY 1
#define PEER_KEY 0x70
#define OUR_KEY 0x71

#define NBD_READ 0
#define NBD_WRITE 1
#define EPERM_ON_THE_WIRE 1
#define NO_REPLY -1

enum action { REGISTER = 0, RESERVE = 1, CLEAR = 3, PREEMPT = 4 };
#define WRITE_EXCLUSIVE_REGISTRANTS 5

static struct fixture fixture;
static int client;

static uint8_t persistent_reserve_out(uint32_t session_id, enum action action, uint64_t key,
				      uint64_t service_key)
{
	uint8_t parameters[24] = { 0 };
	struct plane_command command = {
		.session_id = session_id,
		.cdb = { 0x5f, (uint8_t)action, WRITE_EXCLUSIVE_REGISTRANTS, [8] = 24 },
		.cdb_length = 10,
		.data_out = true,
		.data = parameters,
		.data_length = sizeof(parameters),
		.timeout_ms = TIMEOUT_MS,
	};
	struct plane_result result;

	put_be64(parameters, key);
	put_be64(parameters + 8, service_key);
	result = fixture_execute(&fixture, &command);
	assert_int_equal(result.outcome, PLANE_OUTCOME_RESPONSE);
	return result.status;
}

static struct plane_result reset_lun(uint32_t session_id)
{
	struct plane_command command = { .session_id = session_id,
					 .reset = true,
					 .timeout_ms = TIMEOUT_MS };

	return fixture_execute(&fixture, &command);
}

static int set_up(void **state)
{
	uint64_t size_bytes;

	memset(&fixture, 0, sizeof(fixture));
	fixture.options = (struct fixture_options){
		.target_name = "iqn.2026-01.org.example:null",
		.portals = { getenv("PATHD_PORTAL_0"), getenv("PATHD_PORTAL_1") },
		.portal_count = 2,
		.run_dir = getenv("PATHD_RUN_DIR"),
		.no_path = PLANE_NO_PATH_QUEUE,
		.stay_down = true,
		.reinstate_ms = 60000,
	};
	fixture.paths[PEER].unusable = true;
	fixture.protected = true;
	if (!fixture_start(&fixture))
		return -1;
	client = fixture_connect(&fixture, &size_bytes);
	return client < 0 ? -1 : 0;
}

static int tear_down(void **state)
{
	struct plane_command clear = {
		.cdb = { 0x5f, 6, [8] = 24 },
		.cdb_length = 10,
		.data_out = true,
		.data = (uint8_t[24]){ [15] = PEER_KEY },
		.data_length = 24,
		.timeout_ms = TIMEOUT_MS,
	};

	close(client);
	if (fixture.paths[PEER].up) { /* REGISTER AND IGNORE EXISTING KEY, then CLEAR */
		fixture_execute(&fixture, &clear);
		persistent_reserve_out(PEER, CLEAR, PEER_KEY, 0);
	}
	fixture_stop(&fixture);
	return 0;
}

static void reserve_by_peer(void)
{
	assert_int_equal(persistent_reserve_out(PEER, REGISTER, 0, PEER_KEY), SCSI_GOOD);
	assert_int_equal(persistent_reserve_out(PEER, RESERVE, PEER_KEY, 0), SCSI_GOOD);
}

/* ---- NBD client ---- */

static void send_request(uint16_t command, uint64_t offset)
{
	uint8_t request[28 + 512] = { 0 };
	const size_t length = command == NBD_WRITE ? sizeof(request) : 28;

	put_be32(request, 0x25609513);
	put_be16(request + 6, command);
	put_be64(request + 16, offset);
	put_be32(request + 24, 512);
	assert_int_equal(send(client, request, length, 0), length);
}

static bool has_reply(void *owner)
{
	struct pollfd wait = { .fd = client, .events = POLLIN };

	return poll(&wait, 1, 0) == 1;
}

/**
 * receive_reply - return the error field of the next NBD reply, or NO_REPLY on timeout. The payload
 * of a successful read is not consumed.
 */
static int receive_reply(uint32_t wait_ms)
{
	uint8_t header[16];

	if (!fixture_run(&fixture, has_reply, NULL, wait_ms))
		return NO_REPLY;
	assert_int_equal(recv(client, header, sizeof(header), MSG_WAITALL), sizeof(header));
	return (int)get_be32(header + 4);
}

static bool has_io_results(void *owner)
{
	return fixture.seen.verdicts >= *(unsigned int *)owner;
}

static void await_io_results(unsigned int count)
{
	assert_true(fixture_run(&fixture, has_io_results, &count, TIMEOUT_MS));
}

/**
 * publish_check - report to the engine that the manager has read the reservation keys.
 * @admit: also enable our path again
 */
static void publish_check(bool admit)
{
	fixture.checks++;
	fixture.paths[LOCAL_KEY].admission += admit;
	assert_true(fixture_publish(&fixture));
}

static void block(bool blocked)
{
	fixture.blocked = blocked;
	assert_true(fixture_publish(&fixture));
}

/* ---- commands ---- */

static void reserve_in_and_out_commands_are_executed(void **state)
{
	uint8_t keys[64];
	struct plane_command read_keys = {
		.session_id = LOCAL_KEY,
		.cdb = { 0x5e, [8] = sizeof(keys) },
		.cdb_length = 10,
		.data = keys,
		.data_length = sizeof(keys),
		.timeout_ms = TIMEOUT_MS,
	};
	struct plane_result result;

	reserve_by_peer();
	assert_int_equal(persistent_reserve_out(LOCAL_KEY, REGISTER, 0, OUR_KEY), SCSI_GOOD);
	assert_int_equal(persistent_reserve_out(LOCAL_KEY, REGISTER, 0, 9),
			 SCSI_RESERVATION_CONFLICT);
	result = fixture_execute(&fixture, &read_keys);
	assert_int_equal(result.status, SCSI_GOOD);
	assert_int_equal(result.transferred, 8 + 2 * 8);
	assert_int_equal(get_be64(keys + 8), PEER_KEY);
	assert_int_equal(get_be64(keys + 16), OUR_KEY);
}

static bool both_were_retried(void *owner)
{
	struct plane_path_stats peer, local;

	return plane_engine.path_stats(fixture.plane, FIXTURE_MAP, 100 + PEER, &peer) &&
	       plane_engine.path_stats(fixture.plane, FIXTURE_MAP, 100 + LOCAL_KEY, &local) &&
	       peer.retries > 0 && local.retries > 0;
}

static bool two_are_in_flight(void *owner)
{
	struct plane_session_stats peer, local;

	plane_engine.session_stats(fixture.plane, PEER, &peer);
	plane_engine.session_stats(fixture.plane, LOCAL_KEY, &local);
	return peer.inflight == 1 && local.inflight == 1;
}

static bool one_is_in_flight(void *owner)
{
	struct plane_session_stats peer, local;

	plane_engine.session_stats(fixture.plane, PEER, &peer);
	plane_engine.session_stats(fixture.plane, LOCAL_KEY, &local);
	return peer.inflight + local.inflight == 1;
}

static void lun_reset_resends_aborted_io_on_all_paths(void **state)
{
	struct plane_result result;

	fixture.paths[PEER].unusable = false;
	assert_true(fixture_publish(&fixture));
	send_request(NBD_READ, MUTE_BYTE);
	/*
	 * Wait before sending the second read: the engine sends small I/Os that arrive together on
	 * the same path.
	 */
	assert_true(fixture_run(&fixture, one_is_in_flight, NULL, TIMEOUT_MS));
	send_request(NBD_READ, MUTE_BYTE);
	assert_true(fixture_run(&fixture, two_are_in_flight, NULL, TIMEOUT_MS));
	result = reset_lun(PEER);
	assert_int_equal(result.outcome, PLANE_OUTCOME_RESPONSE);
	assert_int_equal(result.status, SCSI_GOOD);
	/* Both reads must be resent long before their command timeout, without failing a path. */
	assert_true(fixture_run(&fixture, both_were_retried, NULL, TIMEOUT_MS));
	assert_true(fixture_run(&fixture, two_are_in_flight, NULL, TIMEOUT_MS));
	assert_int_equal(fixture.seen.downs, 0);
	assert_int_equal(fixture.seen.starved, 0);
}

static void lun_reset_without_session_is_not_sent(void **state)
{
	assert_int_equal(reset_lun(5).outcome, PLANE_OUTCOME_NOT_SENT);
}

/* ---- maps that use persistent reservations (->protected) ---- */

static void conflict_on_unprotected_map_fails_with_eperm(void **state)
{
	fixture.protected = false;
	assert_true(fixture_publish(&fixture));
	reserve_by_peer();
	send_request(NBD_WRITE, 0);
	assert_int_equal(receive_reply(TIMEOUT_MS), EPERM_ON_THE_WIRE);
	assert_int_equal(fixture.seen.starved, 0);
}

static void conflict_holds_io_until_key_check_and_usable_path(void **state)
{
	reserve_by_peer();
	send_request(NBD_WRITE, 0);
	await_io_results(1);
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	assert_int_equal(persistent_reserve_out(LOCAL_KEY, REGISTER, 0, OUR_KEY), SCSI_GOOD);
	fixture.paths[LOCAL_KEY].admission++; /* enable the path, but report no check of the keys */
	assert_true(fixture_publish(&fixture));
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	publish_check(false);
	assert_int_equal(receive_reply(TIMEOUT_MS), 0);
	assert_int_equal(fixture.seen.verdicts, 1);
}

static void conflict_disables_path_until_it_is_reenabled(void **state)
{
	reserve_by_peer();
	send_request(NBD_WRITE, 0);
	await_io_results(1);
	publish_check(false);
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	assert_int_equal(fixture.seen.verdicts, 1); /* the write was not resent */
	assert_int_equal(persistent_reserve_out(LOCAL_KEY, REGISTER, 0, OUR_KEY), SCSI_GOOD);
	publish_check(true);
	assert_int_equal(receive_reply(TIMEOUT_MS), 0);
}

static void conflicting_io_is_retried_on_another_path(void **state)
{
	reserve_by_peer();
	send_request(NBD_WRITE, 0);
	await_io_results(1);
	fixture.paths[PEER].unusable = false;
	publish_check(false);
	assert_int_equal(receive_reply(TIMEOUT_MS), 0);
}

static void repeated_conflicts_fail_with_eperm(void **state)
{
	reserve_by_peer();
	send_request(NBD_WRITE, 0);
	for (unsigned int held = 1; held <= 4; held++) {
		await_io_results(held); /* every conflict is reported, even in quick succession */
		assert_int_equal(receive_reply(0), NO_REPLY);
		publish_check(true);
	}
	assert_int_equal(receive_reply(TIMEOUT_MS), EPERM_ON_THE_WIRE);
}

static void preempted_unit_attention_holds_io_until_key_check(void **state)
{
	assert_int_equal(persistent_reserve_out(LOCAL_KEY, REGISTER, 0, OUR_KEY), SCSI_GOOD);
	reserve_by_peer();
	assert_int_equal(persistent_reserve_out(PEER, PREEMPT, PEER_KEY, OUR_KEY), SCSI_GOOD);
	send_request(NBD_READ, 0); /* the reservation type allows reads */
	await_io_results(1);
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	publish_check(true);
	assert_int_equal(receive_reply(TIMEOUT_MS), 0);
}

/* ---- maps that reject all I/O (->blocked) ---- */

static void blocked_map_fails_held_queued_and_new_io(void **state)
{
	reserve_by_peer();
	send_request(NBD_WRITE, 0);
	await_io_results(1);
	send_request(NBD_WRITE, 4096); /* queued, because no path is usable */
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	block(true);
	assert_int_equal(receive_reply(TIMEOUT_MS), EPERM_ON_THE_WIRE);
	assert_int_equal(receive_reply(TIMEOUT_MS), EPERM_ON_THE_WIRE);
	send_request(NBD_WRITE, 0);
	assert_int_equal(receive_reply(TIMEOUT_MS), EPERM_ON_THE_WIRE);

	assert_int_equal(persistent_reserve_out(LOCAL_KEY, REGISTER, 0, OUR_KEY), SCSI_GOOD);
	fixture.paths[LOCAL_KEY].admission++;
	block(false);
	send_request(NBD_WRITE, 0);
	assert_int_equal(receive_reply(TIMEOUT_MS), 0);
}

static void blocked_map_does_not_resend_aborted_io(void **state)
{
	struct plane_session_stats stats;

	send_request(NBD_WRITE, MUTE_BYTE);
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	block(true);
	/* the outcome of the write is still unknown */
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	assert_int_equal(reset_lun(LOCAL_KEY).status, SCSI_GOOD);
	assert_int_equal(receive_reply(TIMEOUT_MS), EPERM_ON_THE_WIRE);
	assert_true(plane_engine.session_stats(fixture.plane, LOCAL_KEY, &stats));
	assert_int_equal(stats.inflight, 0);
}

static bool is_down(void *owner)
{
	return fixture.seen.downs > 0;
}

static void blocked_map_fails_unacked_write_without_drain(void **state)
{
	send_request(NBD_WRITE, MUTE_BYTE);
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	plane_engine.session_drop(fixture.plane, LOCAL_KEY);
	assert_true(fixture_run(&fixture, is_down, NULL, TIMEOUT_MS));
	assert_int_equal(receive_reply(NO_REPLY_MS), NO_REPLY);
	block(true);
	assert_int_equal(receive_reply(TIMEOUT_MS), EPERM_ON_THE_WIRE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(reserve_in_and_out_commands_are_executed),
		TEST(lun_reset_resends_aborted_io_on_all_paths),
		TEST(lun_reset_without_session_is_not_sent),
		TEST(conflict_on_unprotected_map_fails_with_eperm),
		TEST(conflict_holds_io_until_key_check_and_usable_path),
		TEST(conflict_disables_path_until_it_is_reenabled),
		TEST(conflicting_io_is_retried_on_another_path),
		TEST(repeated_conflicts_fail_with_eperm),
		TEST(preempted_unit_attention_holds_io_until_key_check),
		TEST(blocked_map_fails_held_queued_and_new_io),
		TEST(blocked_map_does_not_resend_aborted_io),
		TEST(blocked_map_fails_unacked_write_without_drain),
	};

	return cmocka_run_group_tests_name("reservations", tests, NULL, NULL);
}
