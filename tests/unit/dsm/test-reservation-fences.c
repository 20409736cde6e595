/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Fencing a node, and being fenced. Scenario numbers are stable and never reused. */
#include <errno.h>

#include "base/array.h"
#include "base/bytes.h"

#include "scenario.h"

#define FOREIGN_KEY 0x1122334455660001 /* key of another cluster */

static const uint32_t targets[] = { 0, SIM_TGT, SIM_LIO };

static void scenario_33_restarted_daemon_detects_fence(void **state)
{
	struct fixture *fixture = *state;
	uint32_t changes;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		join_both(fixture, targets[i]);
		fixture_crash(fixture, A, i % 2);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		changes = fixture->nodes[A].changes;
		fixture_restart(fixture, A, "");
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(fixture->nodes[A].changes, changes);
	}
}

static void scenario_36_41_fence_blocks_writes_immediately(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		join_both(fixture, targets[i]);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(write_blocks(fixture, A, 100), 0);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
		assert_true(dsm_reservation_blocked(fixture->nodes[A].machine));
		assert_int_equal(write_blocks(fixture, B, 10), 10);
	}
}

static bool fence_sends_preempt(struct fixture *fixture, uint64_t key)
{
	const struct fixture_node *node = &fixture->nodes[B];
	const uint32_t changes = node->changes;
	const uint64_t started_ms = fixture->now_ms;

	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, key), 0);
	assert_true(node->read_keys_ms >= started_ms);
	assert_int_not_equal(dsm_reservation_abort_method(node->machine), DSM_ABORT_METHOD_NONE);
	return node->changes != changes;
}

static void repeated_fence_only_reads_an_unchanged_lun(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		join_both(fixture, targets[i]);
		assert_true(fence_sends_preempt(fixture, KEY_A));
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_CHECK_FENCE, 0), 0);
		assert_false(fence_sends_preempt(fixture, KEY_A));
		fixture->lun.generation += 2; /* the key was registered and removed */
		assert_true(fence_sends_preempt(fixture, KEY_A));
		assert_false(fence_sends_preempt(fixture, KEY_A));
		assert_true(fence_sends_preempt(fixture, KEY_A2));
	}
}

static void repeated_fence_aborts_again_after_a_release(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_true(fence_sends_preempt(fixture, KEY_A));
	assert_int_equal(submit_forced(fixture, B, DSM_RESERVATION_RELEASE), 0);
	assert_int_equal(submit_forced(fixture, B, DSM_RESERVATION_RESERVE), 0);
	assert_true(fence_sends_preempt(fixture, KEY_A));
}

static void late_preempt_response_applies_only_to_the_same_key(void **state)
{
	const struct dsm_reservation_request fence = { .op = DSM_RESERVATION_FENCE, .key = KEY_A };
	struct fixture *fixture = *state;

	for (int same_key = 0; same_key < 2; same_key++) {
		join_both(fixture, 0);
		assert_true(fixture_request(fixture, B, &fence));
		for (int ms = 0; ms < 100 && sim_lun_count(&fixture->lun, KEY_A) > 0; ms++)
			pass(fixture, 1);
		fixture_abort(fixture, B);
		assert_int_equal(fixture->nodes[B].result, -ENODATA);
		if (same_key)
			pass(fixture, SETTLE_MS);
		assert_int_equal(fence_sends_preempt(fixture, same_key ? KEY_A : KEY_A2),
				 !same_key);
	}
}

static void scenario_38_no_preempt_and_abort_follows_abort_option(void **state)
{
	static const struct {
		uint32_t quirks;
		enum dsm_reservation_abort abort;
		int result;
		size_t keys; /* remaining keys of the fenced node */
	} rows[] = {
		{ SIM_TGT, DSM_RESERVATION_ABORT_RESET, 0, 0 },
		{ SIM_TGT, DSM_RESERVATION_ABORT_REQUIRE, -EOPNOTSUPP, 2 },
		{ SIM_TGT, DSM_RESERVATION_ABORT_NONE, 0, 0 },
		{ SIM_LIO | SIM_NO_ABORT, DSM_RESERVATION_ABORT_REQUIRE, 0, 0 },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		join_both(fixture, rows[i].quirks);
		fixture->nodes[B].config.abort = rows[i].abort;
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A),
				 rows[i].result);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), rows[i].keys);
	}
}

/* A write that the LUN has accepted must not reach the medium after the fence completes. */
static void scenario_39_accepted_write_never_commits_after_fence(void **state)
{
	const struct dsm_reservation_request fence = { .op = DSM_RESERVATION_FENCE, .key = KEY_A };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		const uint32_t landed = targets[i] == SIM_LIO; /* the fence waits for it */
		struct fixture_write *write;

		join_both(fixture, targets[i]);
		write = &fixture->nodes[A].writes[0];
		assert_true(fixture_write(fixture, A));
		pass(fixture, 1);
		assert_int_equal(write->phase, FIXTURE_WRITE_ACCEPTED);
		write->at_ms = fixture->now_ms + SETTLE_MS;
		assert_int_equal(submit_with(fixture, B, &fence), 0);
		assert_int_equal(fixture->nodes[A].blocks, landed);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(write->phase, FIXTURE_FREE);
		assert_int_equal(fixture->nodes[A].blocks, landed);
	}
}

static void scenario_40_idle_node_detects_fence(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		join_both(fixture, targets[i]);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		pass(fixture, fixture->nodes[A].config.check_interval_ms + 500);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
	}
}

static void scenario_42_43_fence_persists_until_unfence(void **state)
{
	struct fixture *fixture = *state;
	uint32_t changes;

	join_both(fixture, SIM_TGT);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	pass(fixture, 10000);
	changes = fixture->nodes[A].changes;
	fixture_down(fixture, A, 0);
	fixture_up(fixture, A, 0);
	pass(fixture, 10000);
	fixture_crash(fixture, A, false);
	fixture_restart(fixture, A, "");
	bring_up(fixture, A);
	pass(fixture, 10000);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), -EKEYREVOKED);
	assert_int_equal(fixture->nodes[A].changes, changes);

	fixture_crash(fixture, A, false);
	fixture_restart(fixture, A, "boot 2");
	bring_up(fixture, A);
	pass(fixture, 10000);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_UNREGISTERED);
	assert_int_equal(fixture->nodes[A].changes, changes);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_UNFENCE, 0), 0);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* LOGICAL UNIT NOT SUPPORTED on one path does not mean that the LUN lacks reservations. */
static void lun_missing_on_one_path_keeps_io_blocked(void **state)
{
	const struct fixture_plan plan = {
		.times = 1,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.response = { .status = SCSI_CHECK_CONDITION, .key = 5, .code = 0x2500 },
	};
	struct fixture *fixture = *state;

	join_both(fixture, SIM_LIO);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
	fixture_plan(fixture, &plan);
	for (int i = 0; fixture->plans[0].times > 0 && i < 1000; i++) {
		pass(fixture, 10);
		assert_true(dsm_reservation_blocked(fixture->nodes[A].machine));
	}
	pass(fixture, 100);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
	assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_JOINED);
}

static void lost_reset_or_flush_is_retried(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, SIM_TGT);
	fixture_plan(fixture,
		     &(struct fixture_plan){ .times = 1, .fate = FIXTURE_LOST, .reset = true });
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	assert_int_equal(fixture->plans[0].times, 0);
	join_both(fixture, SIM_LIO);
	fixture_plan(fixture, &(struct fixture_plan){
				      .times = 1,
				      .fate = FIXTURE_LOST,
				      .opcode = SCSI_SYNCHRONIZE_CACHE_10,
			      });
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	assert_int_equal(fixture->plans[0].times, 0);
}

/* A reset aborts the commands of all nodes, so it must not be used if it is not needed. */
static void no_reset_if_preempt_and_abort_is_supported(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_both(fixture, quirks[i]);
		fixture_plan(fixture, &(struct fixture_plan){ .times = 1,
							      .fate = FIXTURE_DELIVERED,
							      .reset = true });
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(fixture->plans[0].times, 1);
	}
}

/* The LUN stops responding after the first PERSISTENT RESERVE OUT. The request must time out. */
static void request_times_out_on_unresponsive_lun(void **state)
{
	const struct dsm_reservation_request orders[] = {
		{ .op = DSM_RESERVATION_FENCE, .key = KEY_A },
		{ .op = DSM_RESERVATION_LEAVE },
		{ .op = DSM_RESERVATION_JOIN },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(orders); i++) {
		uint64_t from_ms;

		join_both(fixture, 0);
		if (orders[i].op == DSM_RESERVATION_JOIN)
			assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_LEAVE, 0), 0);
		from_ms = fixture->now_ms;
		assert_true(fixture_request(fixture, B, &orders[i]));
		while (fixture->nodes[B].flight.command.data_out_length == 0)
			pass(fixture, 1);
		for (uint8_t action = SCSI_PR_READ_KEYS; action <= SCSI_PR_READ_FULL_STATUS;
		     action++)
			fixture_plan(fixture, &(struct fixture_plan){
						      .times = 1000,
						      .fate = FIXTURE_LOST,
						      .opcode = SCSI_PERSISTENT_RESERVE_IN,
						      .action = action,
					      });
		while (!fixture->nodes[B].done)
			pass(fixture, 100);
		assert_int_equal(fixture->nodes[B].result, -ENODATA);
		assert_in_range(fixture->now_ms - from_ms, 0, 26000);
	}
}

/* A successful READ KEYS resets the count of transient errors. */
static void transient_errors_do_not_accumulate(void **state)
{
	const struct fixture_plan busy = {
		.times = 2,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.response = { .status = SCSI_BUSY },
	};
	struct fixture *fixture = *state;

	join_both(fixture, SIM_LIO);
	for (int i = 0; i < 12; i++) {
		fixture->plans[0] = busy;
		pass(fixture, 100000);
		assert_int_equal(fixture->plans[0].times, 0);
	}
	fixture->plans[0] = busy;
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
}

/* The node has no key under the new cluster ID, but still writes with its key of the old one. */
static void fence_fails_during_cluster_id_change(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, SIM_LIO);
	fixture->nodes[B].config.key = 0x1122334455660002;
	fixture_configure(fixture, B);
	pass(fixture, SETTLE_MS);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, 0x1122334455660001),
			 -ENODATA);
	write_blocks(fixture, A, 4); /* consume the reset's unit attention on each path */
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* A key of another cluster must not be mistaken for a peer under another cluster ID. */
static void fence_ignores_keys_of_other_cluster(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, SIM_LIO);
	sim_lun_pr_out(&fixture->lun, login_other_initiator(fixture), SCSI_PR_REGISTER, 0, 0,
		       0x1122334455660009);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, 0x1122334455660009), 1);
}

/* Whichever node is first, exactly one wins, and both nodes report the correct state. */
static void scenario_44_mutual_fence_has_one_winner(void **state)
{
	const struct dsm_reservation_request orders[] = {
		{ .op = DSM_RESERVATION_FENCE, .key = KEY_B },
		{ .op = DSM_RESERVATION_FENCE, .key = KEY_A },
	};
	struct fixture *fixture = *state;

	for (uint64_t lead_ms = 0; lead_ms < 20; lead_ms++) {
		size_t winner;

		join_both(fixture, targets[lead_ms % ARRAY_SIZE(targets)]);
		fixture_request(fixture, lead_ms % 2, &orders[lead_ms % 2]);
		pass(fixture, lead_ms);
		fixture_request(fixture, 1 - lead_ms % 2, &orders[1 - lead_ms % 2]);
		pass(fixture, ORDER_MS);
		assert_true(fixture->nodes[A].done && fixture->nodes[B].done);
		winner = fixture->nodes[A].result == 0 ? A : B;
		assert_int_equal(fixture->nodes[winner].result, 0);
		assert_true(fixture->nodes[1 - winner].result == -ENOKEY ||
			    fixture->nodes[1 - winner].result == -EKEYREVOKED);
		assert_int_equal(fixture_state(fixture, winner), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(fixture_state(fixture, 1 - winner), DSM_RESERVATION_STATE_FENCED);
	}
}

static void scenario_45_fenced_node_cannot_fence(void **state)
{
	struct fixture *fixture = *state;
	uint32_t changes;

	join_both(fixture, 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	changes = fixture->nodes[A].changes;
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), -EKEYREVOKED);
	assert_int_equal(fixture->nodes[A].changes, changes);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_B), 2);
}

/* Without a reservation, a node that has no key can still write. */
static void scenario_46_fence_fails_without_reservation(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 1, 2);
	fixture->nodes[A].config.reserve = false;
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture->lun.type, SCSI_PR_TYPE_NONE);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), -EBADE);
}

static void scenario_47_repeated_fence_succeeds(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
}

static void scenario_48_fence_is_detected_after_all_paths_recover(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		join_both(fixture, targets[i]);
		fixture_down(fixture, A, 0);
		fixture_down(fixture, A, 1);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		bring_up(fixture, A);
		assert_int_equal(write_blocks(fixture, A, 50), 0);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	}
}

/* A repeated PREEMPT returns RESERVATION CONFLICT. READ KEYS shows that the first was executed. */
static void scenario_50_fence_survives_lost_preempt(void **state)
{
	static const enum fixture_fate fates[] = { FIXTURE_REPLY_LOST, FIXTURE_LOST };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(fates); i++) {
		join_both(fixture, 0);
		fixture_plan(fixture, &(struct fixture_plan){
					      .times = 1,
					      .fate = fates[i],
					      .opcode = SCSI_PERSISTENT_RESERVE_OUT,
					      .action = SCSI_PR_PREEMPT_AND_ABORT,
				      });
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(fixture->plans[0].times, 0);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
		assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_JOINED);
	}
}

/* ---- unlisted keys ---- */

/* An unlisted key may still exist: the list may be truncated, or omit logged-out nodes. */
static void unlisted_key_is_preempted(void **state)
{
	static const struct {
		uint32_t quirks, node_count;
	} rows[] = {
		{ SIM_LISTS_PRESENT, 0 },
		{ SIM_LISTS_PRESENT | SIM_NO_FULL_STATUS | SIM_NO_ABORT, 0 },
		{ 0, 2000 },
		{ SIM_TGT, 2000 },
		{ SIM_LIO, 2000 },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		join_both(fixture, rows[i].quirks);
		fixture_crash(fixture, A, false);
		fixture->lun.node_count = rows[i].node_count;
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(write_blocks(fixture, B, 10), 10);
	}
}

/* After a restart LIO hides an APTPL key until its node logs in, so it cannot be preempted. */
static void fence_of_hidden_aptpl_key_needs_force(void **state)
{
	const struct dsm_reservation_request force = { .op = DSM_RESERVATION_FENCE,
						       .key = KEY_A,
						       .force = true };
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_LIO, 2, 2);
	for (enum node node = A; node <= B; node++) {
		fixture->nodes[node].config.aptpl = true;
		bring_up(fixture, node);
	}
	pass(fixture, SETTLE_MS);
	fixture_crash(fixture, A, false);
	fixture_power_cycle(fixture);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), -ENODATA);
	assert_int_equal(submit_with(fixture, B, &force), 0);
	fixture_restart(fixture, A, "");
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_registrations(fixture, A), 2);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	assert_int_equal(fixture_registrations(fixture, A), 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
}

/* ---- concurrent registrations ---- */

static uint32_t log_in(struct fixture *fixture, const char *initiator)
{
	const struct sim_port port = { initiator, 0x800000000002, 1 };
	const uint8_t ready[SCSI_CDB_SIZE] = { SCSI_TEST_UNIT_READY };
	const uint32_t login = sim_lun_login(&fixture->lun, &port);

	while (sim_lun_try(&fixture->lun, login, &(struct sim_command){ .cdb = ready }) !=
	       SCSI_GOOD)
		;
	return login;
}

/* Remove @key with PREEMPT, which does not abort the writes sent with it. */
static void preempt_key(struct fixture *fixture, uint32_t login, uint64_t own, uint64_t key)
{
	for (int i = 0; i < SIM_ATTENTIONS_MAX && sim_lun_count(&fixture->lun, key) > 0; i++)
		sim_lun_pr_out(&fixture->lun, login, SCSI_PR_PREEMPT, fixture->lun.type, own, key);
	assert_int_equal(sim_lun_count(&fixture->lun, key), 0);
}

/* The fenced node registers again and writes. A third node preempts that key without aborting. */
static void fence_aborts_writes_of_reregistered_key(void **state)
{
	const struct dsm_reservation_request fence = { .op = DSM_RESERVATION_FENCE, .key = KEY_B };
	const uint64_t key_c = fixture_key(2, false);
	struct fixture *fixture = *state;
	uint8_t write[SCSI_CDB_SIZE];
	uint32_t victim, third;

	scsi_cdb_write_16(write, 0, 1, false);
	fixture_start(fixture, SIM_TGT, 1, 2);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	fixture_request(fixture, A, &fence);
	for (int i = 0; !fixture->nodes[A].flight.command.reset && i < SETTLE_MS; i++)
		pass(fixture, 1);
	pass(fixture, 1);
	assert_int_equal(fixture->nodes[A].flight.phase, FIXTURE_RESPONDING);
	victim = log_in(fixture, "iqn.victim");
	third = log_in(fixture, "iqn.third");
	assert_int_equal(sim_lun_pr_out(&fixture->lun, victim, SCSI_PR_REGISTER, 0, 0, KEY_B), 0);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, third, SCSI_PR_REGISTER, 0, 0, key_c), 0);
	assert_int_equal(sim_lun_try(&fixture->lun, victim, &(struct sim_command){ .cdb = write }),
			 0);
	preempt_key(fixture, third, key_c, KEY_B);
	assert_true(sim_lun_is_writing(&fixture->lun));
	pass(fixture, SETTLE_MS);
	assert_true(fixture->nodes[A].done);
	assert_int_equal(fixture->nodes[A].result, 0);
	assert_false(sim_lun_is_writing(&fixture->lun));
}

/*
 * Another program preempts A's keys without aborting its writes. Then a late REGISTER adds a key.
 */
static void fence_aborts_writes_older_than_late_key(void **state)
{
	const uint64_t pauses_ms[] = { 0, 30000 }; /* the second pause includes periodic reads */
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(pauses_ms); i++) {
		struct fixture_write *write;
		uint32_t late;

		join_both(fixture, 0);
		write = &fixture->nodes[A].writes[0];
		assert_true(fixture_write(fixture, A));
		pass(fixture, 1);
		assert_int_equal(write->phase, FIXTURE_WRITE_ACCEPTED);
		write->at_ms = fixture->now_ms + pauses_ms[i] + SETTLE_MS;
		late = fixture->nodes[A].paths[write->path_id == 1].nexus;
		fixture_crash(fixture, A, true);
		fixture_preempt(fixture, B, A);
		while (sim_lun_key(&fixture->lun, late) == 0)
			sim_lun_pr_out(&fixture->lun, late, SCSI_PR_REGISTER, 0, 0, KEY_A);
		pass(fixture, pauses_ms[i]);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(write->phase, FIXTURE_FREE);
		assert_int_equal(fixture->nodes[A].blocks, 0);
	}
}

/* A previous daemon sent the REGISTER, and exited before the response. */
static void late_key_of_previous_daemon_does_not_unfence(void **state)
{
	struct fixture *fixture = *state;
	uint32_t late;

	join_both(fixture, 0);
	late = fixture->nodes[A].paths[1].nexus;
	fixture_preempt(fixture, B, A);
	while (sim_lun_key(&fixture->lun, late) == 0) /* the first gets a unit attention */
		sim_lun_pr_out(&fixture->lun, late, SCSI_PR_REGISTER, 0, 0, KEY_A);
	pass(fixture, fixture->nodes[A].config.check_interval_ms + SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
}

/* Wait until A has a PERSISTENT RESERVE OUT in flight on @path_id. */
static void wait_for_register(struct fixture *fixture, uint32_t path_id)
{
	const struct fixture_flight *flight = &fixture->nodes[A].flight;

	for (int i = 0; i < SETTLE_MS; i++) {
		if (flight->phase == FIXTURE_SENT && flight->command.path_id == path_id &&
		    flight->command.cdb[0] == SCSI_PERSISTENT_RESERVE_OUT)
			return;
		pass(fixture, 1);
	}
	fail_msg("path %u is not registered", path_id);
}

/* Wait until A has sent PERSISTENT RESERVE IN with this service action. */
static void wait_for_pr_in(struct fixture *fixture, enum scsi_pr_in service_action)
{
	const struct fixture_flight *flight = &fixture->nodes[A].flight;

	for (int i = 0; i < SETTLE_MS; i++) {
		if (flight->phase == FIXTURE_SENT && flight->command.data_in_length > 0 &&
		    (flight->command.cdb[1] & 0x1f) == service_action)
			return;
		pass(fixture, 1);
	}
	fail_msg("PERSISTENT RESERVE IN service action %d was not sent", service_action);
}

static void wait_until(struct fixture *fixture, bool (*does)(const struct fixture_node *node),
		       const char *what)
{
	for (int i = 0; i < SETTLE_MS; i++) {
		if (does(&fixture->nodes[A]))
			return;
		pass(fixture, 1);
	}
	fail_msg("node A never %s", what);
}

/* Whether a read is in flight, which implies that the preceding change has completed. */
static bool is_reading(const struct fixture_node *node)
{
	return node->flight.phase == FIXTURE_SENT && node->flight.command.data_out_length == 0;
}

static bool sends_own_key(const struct fixture_node *node)
{
	return node->flight.phase == FIXTURE_SENT && node->flight.command.data_out_length > 0 &&
	       get_be64(node->flight.command.data_out) == KEY_A;
}

static bool is_storing(const struct fixture_node *node)
{
	return node->storing;
}

/* B has joined. A has registered its first key, and has not read the keys since. */
static void begin_to_join(struct fixture *fixture)
{
	fixture_start(fixture, 0, 2, 2);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 0);
	wait_for_register(fixture, 1);
	wait_until(fixture, is_reading, "rereads the keys");
}

/* Preempt A's keys through B, and discard the unit attentions so that A is not notified. */
static void fence_without_notice(struct fixture *fixture)
{
	const uint8_t ready[SCSI_CDB_SIZE] = { SCSI_TEST_UNIT_READY };

	preempt_key(fixture, fixture->nodes[B].paths[0].nexus, KEY_B, KEY_A);
	for (size_t i = 0; i < fixture->nodes[A].path_count; i++)
		for (int k = 0; k < SIM_ATTENTIONS_MAX; k++)
			sim_lun_try(&fixture->lun, fixture->nodes[A].paths[i].nexus,
				    &(struct sim_command){ .cdb = ready });
	fixture->nodes[A].robbed = true;
}

static void check_fenced(struct fixture *fixture)
{
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
	assert_int_equal(write_blocks(fixture, A, 10), 0);
}

/* The LUN has so many keys that A's do not fit into the list. */
static void fence_is_detected_with_truncated_key_list(void **state)
{
	const uint64_t key_c = fixture_key(2, false);
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		join_both(fixture, targets[i]);
		fixture->lun.node_count = 2000;
		pass(fixture, 20000);
		/* Preempting a third node's key must not affect A. */
		assert_int_equal(sim_lun_pr_out(&fixture->lun, log_in(fixture, "iqn.third"),
						SCSI_PR_REGISTER, 0, 0, key_c),
				 0);
		preempt_key(fixture, fixture->nodes[B].paths[0].nexus, KEY_B, key_c);
		pass(fixture, 20000);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
		fence_without_notice(fixture);
		check_fenced(fixture);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	}
}

/*
 * The LUN reports one port for the whole initiator. That port is down, but its key is the older
 * one.
 */
static void lost_register_with_older_key_is_not_a_fence(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_INITIATOR_REGISTERS, 2, 2);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	fixture_crash(fixture, A, false);
	fixture_restart(fixture, A, "");
	fixture_up(fixture, A, 1);
	wait_for_register(fixture, 2);
	fixture_down(fixture, A, 1);
	fixture_up(fixture, A, 1);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* The response to A's only REGISTER is lost, but A later finds the key. */
static void preempt_of_first_key_found_later_is_a_fence(void **state)
{
	const struct fixture_plan lost = {
		.times = 1,
		.fate = FIXTURE_REPLY_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
	};
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_INITIATOR_REGISTERS, 2, 2);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture_plan(fixture, &lost);
	fixture_up(fixture, A, 0);
	wait_for_register(fixture, 1);
	pass(fixture, 5);
	fixture_down(fixture, A, 0);
	fixture_up(fixture, A, 1);
	wait_until(fixture, sends_own_key, "sends its key");
	wait_until(fixture, is_reading, "rereads the keys");
	fixture_down(fixture, A, 1);
	fence_without_notice(fixture);
	fixture_up(fixture, A, 0);
	check_fenced(fixture);
}

/* The daemon crashes during its first join. The next one sees the key, and then that path fails. */
static void preempt_of_key_seen_during_join_is_a_fence(void **state)
{
	struct fixture *fixture = *state;

	begin_to_join(fixture);
	fixture_crash(fixture, A, false);
	fixture_restart(fixture, A, "");
	fixture_up(fixture, A, 0);
	wait_for_pr_in(fixture, SCSI_PR_READ_FULL_STATUS);
	fixture_up(fixture, A, 1);
	wait_for_pr_in(fixture, SCSI_PR_READ_KEYS);
	fixture_down(fixture, A, 0);
	fence_without_notice(fixture);
	check_fenced(fixture);
}

/*
 * The restarted daemon sees its key through the second path, because the first returns BUSY. It
 * registers the second path just as the first key is preempted.
 */
static void new_key_does_not_mask_preempt_of_seen_key(void **state)
{
	const struct fixture_plan busy = {
		.times = 1000,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.path_id = 1,
		.response = { .status = SCSI_BUSY },
	};
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 2, 2);
	fixture->group_per_port = true;
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 0);
	wait_for_register(fixture, 1);
	wait_until(fixture, is_reading, "rereads the keys");
	fixture_crash(fixture, A, true);
	fixture_plan(fixture, &busy);
	fixture_restart(fixture, A, "");
	fixture_up(fixture, A, 1);
	wait_for_register(fixture, 2);
	fence_without_notice(fixture);
	check_fenced(fixture);
}

/*
 * READ KEYS lists the key, but it is gone by READ FULL STATUS. A second key, whose REGISTER
 * response is lost, could be mistaken for it.
 */
static void preempt_before_read_full_status_is_a_fence(void **state)
{
	const struct fixture_plan lost = {
		.times = 1,
		.fate = FIXTURE_REPLY_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
	};
	struct fixture *fixture = *state;

	begin_to_join(fixture);
	fixture_down(fixture, A, 0);
	fixture_up(fixture, A, 1);
	wait_for_pr_in(fixture, SCSI_PR_READ_FULL_STATUS);
	fence_without_notice(fixture);
	fixture_plan(fixture, &lost);
	check_fenced(fixture);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
}

/*
 * The first key is preempted while the second REGISTER is in flight. The first path recovers during
 * the READ FULL STATUS that shows the second key.
 */
static void key_registered_after_fence_does_not_mask_it(void **state)
{
	const struct fixture_plan busy = {
		.times = 1,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.path_id = 1,
		.response = { .status = SCSI_BUSY },
	};
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 2, 2);
	fixture->group_per_port = true;
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	bring_up(fixture, A);
	wait_for_register(fixture, 1);
	fixture_plan(fixture, &busy);
	wait_until(fixture, is_reading, "rereads the keys");
	wait_for_register(fixture, 2);
	fence_without_notice(fixture);
	for (int i = 0; i < SETTLE_MS && sim_lun_count(&fixture->lun, KEY_A) == 0; i++)
		pass(fixture, 1);
	fixture_down(fixture, A, 0);
	fixture_down(fixture, A, 1);
	fixture_up(fixture, A, 1);
	wait_for_pr_in(fixture, SCSI_PR_READ_FULL_STATUS);
	fixture_up(fixture, A, 0);
	check_fenced(fixture);
}

/* A starts to join and finds a key of another cluster. Returns that initiator's login. */
static uint32_t join_with_foreign_key(struct fixture *fixture)
{
	uint32_t other;

	fixture_start(fixture, 0, 2, 2);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	other = login_other_initiator(fixture);
	fixture_up(fixture, A, 0);
	wait_for_register(fixture, 1);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, other, SCSI_PR_REGISTER, 0, 0, FOREIGN_KEY),
			 0);
	wait_until(fixture, is_reading, "rereads the keys");
	wait_until(fixture, is_storing, "stores the observed state");
	assert_int_equal(fixture->nodes[A].store.intent, DSM_RESERVATION_FOREIGN);
	return other;
}

static void change_node_id(struct fixture *fixture)
{
	fixture->nodes[A].config.key = KEY_A2;
	fixture_configure(fixture, A);
}

/* A's key is preempted before A unregisters it. A receives the unit attention then, or never. */
static void node_id_change_does_not_undo_fence(void **state)
{
	struct fixture *fixture = *state;

	for (int notified = 0; notified < 2; notified++) {
		const uint32_t other = join_with_foreign_key(fixture);

		if (notified) {
			wait_for_register(fixture, 1); /* to unregister */
			preempt_key(fixture, fixture->nodes[B].paths[0].nexus, KEY_B, KEY_A);
			pass(fixture, 2);
		} else {
			fence_without_notice(fixture);
		}
		fixture->nodes[A].robbed = true;
		assert_int_equal(sim_lun_pr_out(&fixture->lun, other, SCSI_PR_REGISTER, 0,
						FOREIGN_KEY, 0),
				 0);
		change_node_id(fixture);
		check_fenced(fixture);
	}
}

/* The path with the old key is down, and the key does not fit into the list. */
static void old_key_is_removed_after_node_id_change(void **state)
{
	struct fixture *fixture = *state;

	join_with_foreign_key(fixture);
	fixture_down(fixture, A, 0);
	fixture->lun.node_count = 2000;
	fixture_up(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	change_node_id(fixture);
	pass(fixture, SETTLE_MS);
	fixture->lun.node_count = 0;
	fixture_up(fixture, A, 0);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FOREIGN);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
}

static bool has_preempted(const struct fixture_node *node)
{
	return node->flight.phase == FIXTURE_RESPONDING &&
	       node->flight.command.cdb[1] == SCSI_PR_PREEMPT;
}

/*
 * While leaving, A preempts its own key, which removes all its registrations, and is then asked to
 * join. Its last REGISTER was just sent, and has completed if @responded.
 */
static void rejoin_while_leaving(struct fixture *fixture, uint32_t quirks, bool responded)
{
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };

	fixture_start(fixture, quirks, 2, 3);
	for (int node = B; node >= A; node--) {
		fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
		fixture_up(fixture, (size_t)node, 0);
		fixture_up(fixture, (size_t)node, 1);
		pass(fixture, SETTLE_MS);
	}
	fixture_down(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 2);
	wait_for_register(fixture, 3);
	if (responded)
		wait_until(fixture, is_reading, "rereads the keys");
	/* This fails the request. A continues to leave once its disk works again. */
	fixture->nodes[A].disk_error = -EIO;
	assert_true(fixture_request(fixture, A, &leave));
	pass(fixture, 10);
	assert_true(fixture->nodes[A].done);
	fixture->nodes[A].disk_error = 0;
	wait_until(fixture, has_preempted, "preempts its keys");
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), 0);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

static void rejoin_while_leaving_is_not_a_fence(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO, SIM_NO_FULL_STATUS };

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		rejoin_while_leaving(*state, quirks[i], false);
		rejoin_while_leaving(*state, quirks[i], true);
	}
}

/* Another node with the same ID registers, unregisters and registers again. Both then back off. */
static void duplicate_node_unregistering_is_not_a_fence(void **state)
{
	struct fixture *fixture = *state;
	uint32_t duplicate;

	fixture_start(fixture, 0, 2, 2);
	duplicate = login_other_initiator(fixture);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, duplicate, SCSI_PR_REGISTER, 0, 0, KEY_A),
			 0);
	fixture_up(fixture, A, 0);
	wait_for_pr_in(fixture, SCSI_PR_READ_FULL_STATUS);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, duplicate, SCSI_PR_REGISTER, 0, KEY_A, 0),
			 0);
	wait_for_register(fixture, 1);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, duplicate, SCSI_PR_REGISTER, 0, 0, KEY_A),
			 0);
	wait_until(fixture, is_reading, "rereads the keys");
	wait_until(fixture, is_storing, "stores the observed state");
	assert_int_equal(fixture->nodes[A].store.intent, DSM_RESERVATION_DUPLICATE_ID);
	wait_for_register(fixture, 1); /* to unregister */
	wait_until(fixture, is_reading, "rereads the keys");
	assert_int_equal(sim_lun_pr_out(&fixture->lun, duplicate, SCSI_PR_REGISTER, 0, KEY_A, 0),
			 0);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_DUPLICATE_ID);
}

/* A is fenced while joining and not notified. Its leave request then fails to store the record. */
static void join_request_does_not_undo_fence_during_join(void **state)
{
	struct fixture *fixture = *state;

	begin_to_join(fixture);
	fence_without_notice(fixture);
	fixture->nodes[A].disk_error = -EIO;
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), -EIO);
	fixture->nodes[A].disk_error = 0;
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), -EKEYREVOKED);
	check_fenced(fixture);
}

static void fence_during_unfence_takes_effect(void **state)
{
	const struct dsm_reservation_request unfence = { .op = DSM_RESERVATION_UNFENCE };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(targets); i++) {
		join_both(fixture, targets[i]);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		pass(fixture, 2 * SETTLE_MS);
		fixture_request(fixture, A, &unfence);
		wait_for_register(fixture, 1);
		pass(fixture, 2);
		fixture_down(fixture, A, 0);
		fence_without_notice(fixture);
		check_fenced(fixture);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
		assert_int_equal(fixture->nodes[A].result, -EKEYREVOKED);
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_UNFENCE, 0), 0);
	}
}

/* If one registration covers all ports, the new key makes the older path look registered too. */
static void initiator_wide_new_key_does_not_mask_fence(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_INITIATOR_REGISTERS, 2, 2);
	fixture_up(fixture, A, 0);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 1);
	wait_for_register(fixture, 2);
	fence_without_notice(fixture);
	check_fenced(fixture);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
}

/* The daemon crashes after a REGISTER, before it has checked that the older key still exists. */
static void unconfirmed_registration_survives_daemon_crash(void **state)
{
	struct fixture *fixture = *state;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(targets); i++) {
		const bool fenced = i % 2;

		fixture_start(fixture, targets[i / 2], 2, 2);
		fixture_up(fixture, A, 0);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture->nodes[A].disk.unconfirmed, 0);
		fixture_up(fixture, A, 1);
		wait_for_register(fixture, 2);
		assert_int_equal(fixture->nodes[A].disk.unconfirmed, 1);
		if (fenced)
			fence_without_notice(fixture);
		pass(fixture, 1);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), fenced ? 1 : 2);
		fixture_crash(fixture, A, false);
		fixture_restart(fixture, A, "");
		bring_up(fixture, A);
		if (fenced) {
			check_fenced(fixture);
			continue;
		}
		pass(fixture, SETTLE_MS);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
		assert_int_equal(fixture->nodes[A].disk.unconfirmed, 0);
	}
}

static bool has_unconfirmed_record(const struct fixture_node *node)
{
	return node->disk.unconfirmed > 0;
}

static bool is_unregistering(const struct fixture_node *node)
{
	return sends_own_key(node) && node->disk.intent == DSM_RESERVATION_UNREGISTERED;
}

/* A leaves just before a REGISTER, and is asked to join again before its older key is removed. */
static void leave_clears_unconfirmed_registration(void **state)
{
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	const struct dsm_reservation_request join = { .op = DSM_RESERVATION_JOIN };
	const struct fixture_plan busy = {
		.times = 1,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
		.response = { .status = SCSI_BUSY },
	};
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 2, 2);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	fixture_plan(fixture, &busy);
	fixture_up(fixture, A, 1);
	wait_until(fixture, has_unconfirmed_record, "records an unconfirmed registration");
	assert_true(fixture_request(fixture, A, &leave));
	wait_until(fixture, is_unregistering, "unregisters its key");
	fixture_crash(fixture, A, true);
	fixture_restart(fixture, A, "");
	assert_true(fixture_request(fixture, A, &join));
	wait_for_register(fixture, 2);
	fixture_crash(fixture, A, false);
	fixture_restart(fixture, A, "");
	bring_up(fixture, A);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
}

/*
 * With a truncated key list, A would resolve a stale unconfirmed registration in its record by
 * unregistering. That would release the reservation if A is the holder.
 */
static void failed_path_leaves_no_unconfirmed_registration(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_NO_FULL_STATUS, 2, 2);
	fixture->nodes[A].config.type = fixture->nodes[B].config.type =
		SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	bring_up(fixture, B);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 1);
	wait_for_register(fixture, 2);
	wait_for_pr_in(fixture, SCSI_PR_READ_KEYS);
	fixture_down(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), 0);
	fixture_crash(fixture, A, true);
	fixture->lun.node_count = 2000;
	fixture->lun.generation += 2000;
	fixture_restart(fixture, A, "");
	for (int i = 0; i < 2 * SETTLE_MS; i++) {
		pass(fixture, 1);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* Choose that the target misses the disconnect, so that it executes the lost session's command. */
static uint32_t choose_missed_disconnect(void *owner, uint32_t count)
{
	bool *sent = owner;
	const bool missed = *sent && count == 2;

	*sent = count > 1000 || (*sent && !missed); /* count > 1000: the delay of a late command */
	return missed;
}

static void late_register_does_not_undo_fence(void **state)
{
	struct fixture *fixture = *state;
	bool sent = false;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(targets); i++) {
		fixture_start(fixture, targets[i / 2], 2, 2);
		fixture->late = true;
		fixture->choose = choose_missed_disconnect;
		fixture->owner = &sent;
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		fixture_up(fixture, A, 0);
		wait_for_register(fixture, 1);
		fixture_down(fixture, A, 0);
		fixture->late_commands[0].at_ms = UINT64_MAX;
		fixture_up(fixture, A, 1);
		pass(fixture, SETTLE_MS);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
		fence_without_notice(fixture);
		if (i % 2)
			fixture_down(fixture, A, 1);
		fixture->late_commands[0].at_ms = fixture->now_ms;
		pass(fixture, 1);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 1);
		bring_up(fixture, A);
		check_fenced(fixture);
	}
}

/* A's first key is preempted before its second REGISTER is executed, whose response is lost. */
static void register_with_lost_response_does_not_mask_fence(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_NO_FULL_STATUS };
	const struct fixture_plan unanswered = {
		.times = 1,
		.fate = FIXTURE_REPLY_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
	};
	const struct fixture_plan busy = {
		.times = 1,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.path_id = 1,
		.response = { .status = SCSI_BUSY },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		fixture_start(fixture, quirks[i], 2, 2);
		fixture->group_per_port = true;
		fixture->nodes[A].config.command_timeout_ms = 1000;
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		fixture_plan(fixture, &unanswered);
		bring_up(fixture, A);
		wait_for_register(fixture, 1);
		fixture_plan(fixture, &busy);
		wait_for_register(fixture, 2);
		preempt_key(fixture, fixture->nodes[B].paths[0].nexus, KEY_B, KEY_A);
		fixture->nodes[A].robbed = true;
		pass(fixture, 1);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 1);
		check_fenced(fixture);
	}
}

/* Preempt A's first key, execute its second REGISTER without a response, and fail both paths. */
static void preempt_first_of_two_keys(struct fixture *fixture, uint32_t quirks)
{
	const struct fixture_plan busy = {
		.times = 1,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.path_id = 1,
		.response = { .status = SCSI_BUSY },
	};

	fixture_start(fixture, quirks, 2, 3);
	fixture->group_per_port = true;
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 0);
	fixture_up(fixture, A, 1);
	wait_for_register(fixture, 1);
	fixture_plan(fixture, &busy);
	wait_for_register(fixture, 2);
	fence_without_notice(fixture);
	pass(fixture, 1);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 1);
	fixture_down(fixture, A, 1);
	fixture_down(fixture, A, 0);
}

/* The second key is not mistaken for the first, because the first path accepts a new REGISTER. */
static void path_accepting_second_register_reveals_fence(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_NO_FULL_STATUS };

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		preempt_first_of_two_keys(*state, quirks[i]);
		fixture_up(*state, A, 0);
		check_fenced(*state);
	}
}

/* The remaining path had no key, and cannot determine which of the two keys still exists. */
static void ambiguous_remaining_key_is_treated_as_fence(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_NO_FULL_STATUS };

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		preempt_first_of_two_keys(*state, quirks[i]);
		fixture_up(*state, A, 2);
		check_fenced(*state);
	}
}

/*
 * A's keys do not fit into the list. After a fence, another program moves the reservation to A's
 * new key, so holding it does not prove that a key is older. The preempted path can reveal the
 * fence, unless it is @gone.
 */
static void move_reservation_to_new_key(struct fixture *fixture, bool gone)
{
	const uint64_t key_c = fixture_key(2, false);

	fixture_start(fixture, SIM_NO_FULL_STATUS, 3, 2);
	for (int node = 2; node >= A; node--) {
		fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
		fixture_up(fixture, (size_t)node, 0);
		pass(fixture, SETTLE_MS);
	}
	fixture->lun.node_count = 2000;
	fixture->lun.generation += 2000;
	pass(fixture, 2 * SETTLE_MS);
	fixture_up(fixture, A, 1);
	wait_for_register(fixture, 2);
	preempt_key(fixture, fixture->nodes[B].paths[0].nexus, KEY_B, KEY_A);
	pass(fixture, 1);
	preempt_key(fixture, fixture->nodes[A].paths[1].nexus, KEY_A, key_c);
	fixture->nodes[A].robbed = fixture->nodes[2].robbed = true;
	if (gone) {
		wait_for_pr_in(fixture, SCSI_PR_READ_RESERVATION);
		fixture_down(fixture, A, 0);
	}
	check_fenced(fixture);
}

static void moved_reservation_does_not_mask_fence(void **state)
{
	move_reservation_to_new_key(*state, false);
	move_reservation_to_new_key(*state, true);
}

/*
 * After a restart the LUN immediately has so many keys that the list cannot show which are missing.
 */
static void lun_restart_with_truncated_list_does_not_unfence(void **state)
{
	struct fixture *fixture = *state;
	uint32_t generation_offset;

	join_both(fixture, SIM_NO_FULL_STATUS);
	generation_offset = fixture->lun.generation - (uint32_t)fixture->lun.registration_count;
	fence_without_notice(fixture);
	fixture_power_cycle(fixture);
	fixture->lun.node_count = 2000;
	fixture->lun.generation = 2000 + generation_offset;
	fixture_up(fixture, A, 1);
	check_fenced(fixture);
}

/* Fence at every moment of the join. An old session has left a key of A's previous node ID. */
static void fence_during_join_with_stale_key_is_detected(void **state)
{
	struct fixture *fixture = *state;
	uint32_t login;

	for (uint64_t ms = 0; ms < 100; ms++) {
		fixture_start(fixture, SIM_TGT, 2, 1);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		login = log_in(fixture, fixture->nodes[A].paths[0].port.initiator);
		assert_int_equal(sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, 0,
						KEY_A),
				 0);
		fixture->nodes[A].config.key = KEY_A2;
		bring_up(fixture, A);
		pass(fixture, ms);
		if (sim_lun_count(&fixture->lun, KEY_A2) == 0)
			continue;
		preempt_key(fixture, fixture->nodes[B].paths[0].nexus, KEY_B, KEY_A2);
		fixture->nodes[A].robbed = true;
		check_fenced(fixture);
	}
}

/*
 * The REGISTER was not executed, and a third node's key was preempted, so A's old key still exists.
 * tgt is excluded because it does not report the owners of keys.
 */
static void unconfirmed_register_with_old_key_is_not_a_fence(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO };
	const uint64_t key_c = fixture_key(2, false);
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		fixture_start(fixture, quirks[i], 2, 2);
		fixture_up(fixture, A, 0);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		fixture_plan(fixture, &(struct fixture_plan){
					      .times = 1,
					      .fate = FIXTURE_LOST,
					      .opcode = SCSI_PERSISTENT_RESERVE_OUT,
					      .action = SCSI_PR_REGISTER,
					      .path_id = 2,
				      });
		fixture_up(fixture, A, 1);
		wait_for_register(fixture, 2);
		assert_int_equal(sim_lun_pr_out(&fixture->lun, log_in(fixture, "iqn.third"),
						SCSI_PR_REGISTER, 0, 0, key_c),
				 0);
		preempt_key(fixture, fixture->nodes[B].paths[0].nexus, KEY_B, key_c);
		fixture_crash(fixture, A, false);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 1);
		fixture_restart(fixture, A, "");
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
	}
}

/* The key is gone, but the fenced node's commands may still be running. */
static void fence_fails_if_every_reset_or_flush_is_lost(void **state)
{
	static const struct {
		uint32_t quirks;
		struct fixture_plan plan;
	} rows[] = {
		{ .quirks = SIM_TGT,
		  .plan = { .times = 1000, .fate = FIXTURE_LOST, .reset = true } },
		{ .quirks = SIM_LIO,
		  .plan = { .times = 1000,
			    .fate = FIXTURE_LOST,
			    .opcode = SCSI_SYNCHRONIZE_CACHE_10 } },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		join_both(fixture, rows[i].quirks);
		fixture_plan(fixture, &rows[i].plan);
		assert_true(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A) < 0);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	}
}

static void fence_fails_if_every_flush_is_rejected(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, SIM_LIO);
	fixture_plan(fixture, &(struct fixture_plan){
				      .times = 1000,
				      .fate = FIXTURE_INJECTED,
				      .opcode = SCSI_SYNCHRONIZE_CACHE_10,
				      .response = { .status = SCSI_CHECK_CONDITION,
						    .key = SCSI_KEY_HARDWARE_ERROR,
						    .code = 0x4400 },
			      });
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), -EIO);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
}

static void clear_with_keys_of_other_nodes_needs_force(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_CLEAR, 0), -EBUSY);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
}

static void reserve_does_not_change_the_type_of_a_reservation(void **state)
{
	const struct dsm_reservation_request request = { .op = DSM_RESERVATION_RESERVE,
							 .type = SCSI_PR_EXCLUSIVE_ACCESS };
	struct fixture *fixture = *state;
	enum scsi_pr_type type;

	join_both(fixture, 0);
	type = fixture->lun.type;
	assert_int_equal(submit_with(fixture, B, &request), -EBADE);
	assert_int_equal(fixture->lun.type, type);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(scenario_33_restarted_daemon_detects_fence),
		scenario(scenario_36_41_fence_blocks_writes_immediately),
		scenario(repeated_fence_only_reads_an_unchanged_lun),
		scenario(repeated_fence_aborts_again_after_a_release),
		scenario(late_preempt_response_applies_only_to_the_same_key),
		scenario(scenario_38_no_preempt_and_abort_follows_abort_option),
		scenario(scenario_39_accepted_write_never_commits_after_fence),
		scenario(scenario_40_idle_node_detects_fence),
		scenario(scenario_42_43_fence_persists_until_unfence),
		scenario(lun_missing_on_one_path_keeps_io_blocked),
		scenario(lost_reset_or_flush_is_retried),
		scenario(no_reset_if_preempt_and_abort_is_supported),
		scenario(request_times_out_on_unresponsive_lun),
		scenario(transient_errors_do_not_accumulate),
		scenario(fence_fails_during_cluster_id_change),
		scenario(fence_ignores_keys_of_other_cluster),
		scenario(scenario_44_mutual_fence_has_one_winner),
		scenario(scenario_45_fenced_node_cannot_fence),
		scenario(scenario_46_fence_fails_without_reservation),
		scenario(scenario_47_repeated_fence_succeeds),
		scenario(scenario_48_fence_is_detected_after_all_paths_recover),
		scenario(scenario_50_fence_survives_lost_preempt),
		scenario(unlisted_key_is_preempted),
		scenario(fence_of_hidden_aptpl_key_needs_force),
		scenario(fence_aborts_writes_of_reregistered_key),
		scenario(fence_aborts_writes_older_than_late_key),
		scenario(late_key_of_previous_daemon_does_not_unfence),
		scenario(fence_is_detected_with_truncated_key_list),
		scenario(lost_register_with_older_key_is_not_a_fence),
		scenario(preempt_of_first_key_found_later_is_a_fence),
		scenario(preempt_of_key_seen_during_join_is_a_fence),
		scenario(new_key_does_not_mask_preempt_of_seen_key),
		scenario(preempt_before_read_full_status_is_a_fence),
		scenario(key_registered_after_fence_does_not_mask_it),
		scenario(node_id_change_does_not_undo_fence),
		scenario(old_key_is_removed_after_node_id_change),
		scenario(rejoin_while_leaving_is_not_a_fence),
		scenario(duplicate_node_unregistering_is_not_a_fence),
		scenario(join_request_does_not_undo_fence_during_join),
		scenario(fence_during_unfence_takes_effect),
		scenario(initiator_wide_new_key_does_not_mask_fence),
		scenario(unconfirmed_registration_survives_daemon_crash),
		scenario(failed_path_leaves_no_unconfirmed_registration),
		scenario(leave_clears_unconfirmed_registration),
		scenario(late_register_does_not_undo_fence),
		scenario(register_with_lost_response_does_not_mask_fence),
		scenario(path_accepting_second_register_reveals_fence),
		scenario(ambiguous_remaining_key_is_treated_as_fence),
		scenario(moved_reservation_does_not_mask_fence),
		scenario(lun_restart_with_truncated_list_does_not_unfence),
		scenario(fence_during_join_with_stale_key_is_detected),
		scenario(unconfirmed_register_with_old_key_is_not_a_fence),
		scenario(fence_fails_if_every_reset_or_flush_is_lost),
		scenario(fence_fails_if_every_flush_is_rejected),
		scenario(clear_with_keys_of_other_nodes_needs_force),
		scenario(reserve_does_not_change_the_type_of_a_reservation),
	};

	return cmocka_run_group_tests_name("reservation fences", tests, NULL, NULL);
}
