/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The evidence that a fence needs if a LUN has several gateways, and CHECK_FENCE. */
#include <errno.h>

#include "base/array.h"

#include "scenario.h"

static const uint32_t targets[] = { 0, SIM_TGT, SIM_LIO };

/* Start two nodes with two gateways, which report no port groups. Only A logs in. */
static void start_gateways(struct fixture *fixture, uint32_t quirks)
{
	fixture_start(fixture, quirks, 2, 2);
	fixture->gateway_per_port = true;
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
}

static void reboot_with_first_path(struct fixture *fixture, enum node node)
{
	fixture_crash(fixture, node, false);
	fixture_restart(fixture, node, "boot 2");
	fixture_up(fixture, node, 0);
	pass(fixture, SETTLE_MS);
}

static int check_fence(struct fixture *fixture, enum node node)
{
	return submit_request(fixture, node, DSM_RESERVATION_CHECK_FENCE, 0);
}

/* Run a request on B. Returns a bit for each path that read the keys after A's key was gone. */
static unsigned int paths_read_without_key(struct fixture *fixture, enum dsm_reservation_op op)
{
	const struct fixture_node *node = &fixture->nodes[B];
	const struct dsm_reservation_command *command = &node->flight.command;
	unsigned int paths = 0;

	assert_true(fixture_request(fixture, B,
				    &(struct dsm_reservation_request){
					    .op = op,
					    .key = op == DSM_RESERVATION_FENCE ? KEY_A : 0 }));
	for (int ms = 0; ms < ORDER_MS && !node->done; ms++) {
		if (node->flight.phase == FIXTURE_SENT &&
		    sim_lun_count(&fixture->lun, KEY_A) == 0 &&
		    command->cdb[0] == SCSI_PERSISTENT_RESERVE_IN &&
		    command->cdb[1] == SCSI_PR_READ_KEYS)
			paths |= 1U << (command->path_id - 1);
		pass(fixture, 1);
	}
	assert_true(node->done);
	assert_int_equal(node->result, 0);
	return paths;
}

/* This applies even to paths of one gateway, or of gateways that were seen to share their keys. */
static void fence_and_check_read_every_path(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(targets); i++) {
		fixture_start(fixture, targets[i / 2], 2, 3);
		fixture->gateway_per_port = i % 2;
		bring_up(fixture, A);
		bring_up(fixture, B);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(paths_read_without_key(fixture, DSM_RESERVATION_FENCE), 0x7);
		assert_int_equal(paths_read_without_key(fixture, DSM_RESERVATION_CHECK_FENCE), 0x7);
	}
}

static void periodic_check_reads_one_of_the_shared_gateways(void **state)
{
	struct fixture *fixture = *state;
	uint32_t commands[2];

	for (size_t i = 0; i < 2; i++) {
		fixture_start(fixture, 0, 1, 3);
		fixture->gateway_per_port = i;
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		fixture->nodes[A].commands = 0;
		pass(fixture, 60000);
		commands[i] = fixture->nodes[A].commands;
	}
	assert_int_equal(commands[1], commands[0]);
}

/* A uses only the second gateway, so its key is not visible through B's first path. */
static void check_separate_keys(struct fixture *fixture, bool one_group)
{
	fixture_start(fixture, SIM_SPLIT_CONTROLLERS, 2, 2);
	fixture->one_group = one_group;
	fixture->gateway_per_port = true;
	fixture_up(fixture, B, 0);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_registrations(fixture, A), 1);
	fixture_up(fixture, B, 1);
	pass(fixture, 20000);
	assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_SPLIT);
	assert_true(admits(fixture, B, 0) && !admits(fixture, B, 1));
	assert_int_equal(check_fence(fixture, B), -EOPNOTSUPP);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), -EOPNOTSUPP);
	/* The difference is no longer visible, but A can still write. */
	fixture_down(fixture, B, 1);
	pass(fixture, 20000);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), -ENODATA);
}

/* Neither equal nor missing port group IDs show that two gateways share their keys. */
static void gateways_with_separate_keys_fail_fence(void **state)
{
	check_separate_keys(*state, true);
	check_separate_keys(*state, false);
}

static void fence_preempts_on_gateways_that_stopped_sharing_keys(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		start_gateways(fixture, quirks[i]);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		fixture->lun.quirks |= SIM_SPLIT_CONTROLLERS;
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
		assert_int_equal(write_blocks(fixture, A, 10), 0);
	}
}

static void gateways_seen_to_differ_no_longer_count_as_shared(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 2, 2);
	fixture->gateway_per_port = true;
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture->lun.quirks |= SIM_SPLIT_CONTROLLERS;
	fixture_up(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	assert_int_equal(check_fence(fixture, B), -EOPNOTSUPP);
	reboot_with_first_path(fixture, B);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), -ENODATA);
}

static void unreachable_gateway_fails_fence_unless_seen_to_share_keys(void **state)
{
	static const struct {
		bool seen, rebooted, force;
		int result;
	} rows[] = {
		{ .result = -ENODATA }, { .rebooted = true, .result = -ENODATA }, { .force = true },
		{ .seen = true },       { .seen = true, .rebooted = true },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows) * ARRAY_SIZE(targets); i++) {
		const size_t row = i % ARRAY_SIZE(rows);
		const struct dsm_reservation_request fence = {
			.op = DSM_RESERVATION_FENCE,
			.key = KEY_A,
			.force = rows[row].force,
		};

		start_gateways(fixture, targets[i / ARRAY_SIZE(rows)]);
		fixture_up(fixture, B, 0);
		if (rows[row].seen)
			fixture_up(fixture, B, 1);
		pass(fixture, SETTLE_MS);
		fixture_down(fixture, B, 1);
		if (rows[row].rebooted)
			reboot_with_first_path(fixture, B);
		assert_int_equal(check_fence(fixture, B), rows[row].seen ? 0 : -ENODATA);
		assert_int_equal(submit_with(fixture, B, &fence), rows[row].result);
		/* Even a fence that fails removes the keys that it can reach. */
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	}
}

/* The session of the second gateway exists, but the gateway has never returned the keys. */
static void unresponsive_gateway_fails_fence_until_it_responds(void **state)
{
	const struct fixture_plan hang = {
		.times = 1000,
		.fate = FIXTURE_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.path_id = 2,
	};
	struct fixture *fixture = *state;

	start_gateways(fixture, 0);
	fixture_plan(fixture, &hang);
	bring_up(fixture, B);
	pass(fixture, 60000);
	assert_int_equal(check_fence(fixture, B), -ENODATA);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), -ENODATA);
	fixture->plans[0].times = 0;
	pass(fixture, 20000);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
}

static void check_fence_changes_nothing(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		join_both(fixture, targets[i]);
		fixture->nodes[B].changes = 0;
		assert_int_equal(check_fence(fixture, B), 0);
		assert_int_equal(fixture->nodes[B].changes, 0);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
	}
}

static void expect_both_to_fail(struct fixture *fixture, int result)
{
	assert_int_equal(check_fence(fixture, B), result);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), result);
}

static void check_fence_fails_like_a_fence(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), 0);
	expect_both_to_fail(fixture, -EKEYREVOKED);

	join_both(fixture, 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_LEAVE, 0), 0);
	expect_both_to_fail(fixture, -ENOKEY);

	join_both(fixture, 0);
	fixture_down(fixture, B, 0);
	fixture_down(fixture, B, 1);
	expect_both_to_fail(fixture, -ENODATA);

	fixture_start(fixture, 0, 2, 2);
	fixture->nodes[B].config.reserve = false;
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	expect_both_to_fail(fixture, -EBADE);

	/* Only an attempt shows that the LUN rejects PREEMPT AND ABORT. */
	join_both(fixture, SIM_NO_ABORT);
	fixture->nodes[B].config.abort = DSM_RESERVATION_ABORT_REQUIRE;
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), -EOPNOTSUPP);
	expect_both_to_fail(fixture, -EOPNOTSUPP);
}

/* One registration for both paths does not show that the gateways share their keys. */
static void busy_gateway_fails_fence_only_if_it_stays_busy(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_INITIATOR_REGISTERS, 2, 2);
	fixture->gateway_per_port = true;
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 1);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture->plans[0] = (struct fixture_plan){ .times = 1,
						   .fate = FIXTURE_INJECTED,
						   .opcode = SCSI_PERSISTENT_RESERVE_IN,
						   .action = SCSI_PR_READ_KEYS,
						   .path_id = 1,
						   .response.status = SCSI_TASK_SET_FULL };
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), 0);
	fixture->plans[0].path_id = 2;
	fixture->plans[0].times = 1;
	assert_int_equal(check_fence(fixture, A), 0);
	fixture->plans[0].times = 1000;
	assert_int_equal(check_fence(fixture, A), -ENODATA);
	assert_in_range(fixture->plans[0].times, 990, 999);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(fence_and_check_read_every_path),
		scenario(periodic_check_reads_one_of_the_shared_gateways),
		scenario(gateways_with_separate_keys_fail_fence),
		scenario(fence_preempts_on_gateways_that_stopped_sharing_keys),
		scenario(gateways_seen_to_differ_no_longer_count_as_shared),
		scenario(unreachable_gateway_fails_fence_unless_seen_to_share_keys),
		scenario(unresponsive_gateway_fails_fence_until_it_responds),
		scenario(busy_gateway_fails_fence_only_if_it_stays_busy),
		scenario(check_fence_changes_nothing),
		scenario(check_fence_fails_like_a_fence),
	};

	return cmocka_run_group_tests_name("reservation gateways", tests, NULL, NULL);
}
