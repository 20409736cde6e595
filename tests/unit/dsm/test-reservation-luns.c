/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUNs that lose their keys, belong to other clusters, lack reservations, or return errors. */
#include <errno.h>

#include "base/array.h"

#include "pathd/reservation-key.h"
#include "scenario.h"

/* ---- daemon and LUN restarts ---- */

static void scenario_32_daemon_restart_changes_no_keys(void **state)
{
	struct fixture *fixture = *state;
	uint32_t generation;

	join_both(fixture, 0);
	generation = fixture->lun.generation;
	fixture_crash(fixture, A, true);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	fixture_restart(fixture, A, "");
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(fixture->lun.generation, generation);
}

static void scenario_34_key_loss_needs_join(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, SIM_TGT);
	fixture_power_cycle(fixture);
	bring_up(fixture, A);
	assert_int_equal(write_blocks(fixture, A, 1), 0);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_LOST);
	assert_int_equal(write_blocks(fixture, A, 10), 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), 0);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* A is fenced and reboots. Then the LUN loses its keys and reservation. */
static void scenario_34_fenced_node_stays_blocked_after_key_loss(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_both(fixture, quirks[i]);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		pass(fixture, 2 * SETTLE_MS);
		fixture_crash(fixture, A, false);
		fixture_restart(fixture, A, "boot 2");
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		fixture_power_cycle(fixture);
		bring_up(fixture, A);
		pass(fixture, 10000);
		assert_int_equal(fixture->lun.type, SCSI_PR_TYPE_NONE);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_UNREGISTERED);
		assert_int_equal(write_blocks(fixture, A, 10), 0);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_LOST);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_JOIN, 0), 0);
		assert_int_equal(write_blocks(fixture, B, 10), 10);
	}
}

/* ---- LUNs of other clusters ---- */

#define KEY_FOREIGN 0x1122334455660001

/* Register a key of another cluster, and return the login of its initiator. */
static uint32_t register_foreign(struct fixture *fixture)
{
	const uint32_t login = login_other_initiator(fixture);

	sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, 0, KEY_FOREIGN);
	return login;
}

static void scenario_51_foreign_key_blocks_join_without_force(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 1, 2);
	register_foreign(fixture);
	bring_up(fixture, A);
	pass(fixture, 60000);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FOREIGN);
	assert_int_equal(fixture->nodes[A].changes, 0);
	assert_int_equal(write_blocks(fixture, A, 10), 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), -EKEYREJECTED);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), -EKEYREJECTED);
	pass(fixture, 60000);
	assert_int_equal(write_blocks(fixture, A, 10), 0);
	assert_int_equal(fixture->nodes[A].changes, 0);
	assert_int_equal(submit_forced(fixture, A, DSM_RESERVATION_JOIN), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_FOREIGN), 1);
}

/* Another host is verifying that two paths reach the same LUN, or has left its probe key. */
static void probe_key_of_other_host_does_not_block_join(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const uint64_t mark = sim_probe_key(0xa1b2c3, 0);
	struct fixture *fixture = *state;
	uint32_t login;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		fixture_start(fixture, quirks[i], 2, 2);
		login = login_other_initiator(fixture);
		sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, 0, mark);
		assert_int_equal(sim_lun_count(&fixture->lun, mark), 1);
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, mark, 0);
		bring_up(fixture, B);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
	}
}

/*
 * The daemon crashed while verifying paths. Its probe keys remain, along with one of another host.
 */
static void own_key_replaces_stale_probe_keys(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO, SIM_NO_FULL_STATUS };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		const uint32_t *logins[] = { &fixture->nodes[A].paths[0].nexus,
					     &fixture->nodes[A].paths[1].nexus };

		fixture_start(fixture, quirks[i], 2, 2);
		sim_lun_pr_out(&fixture->lun, login_other_initiator(fixture), SCSI_PR_REGISTER, 0,
			       0, sim_probe_key(0xa1b2c3, 0));
		bring_up(fixture, A);
		for (uint8_t k = 0; k < 2; k++)
			while (sim_lun_count(&fixture->lun, sim_probe_key(7, k)) == 0)
				sim_lun_pr_out(&fixture->lun, *logins[k], SCSI_PR_REGISTER, 0, 0,
					       sim_probe_key(7, k));
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
		assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
	}
}

static void scenario_51_join_is_manual_after_foreign_key_is_gone(void **state)
{
	struct fixture *fixture = *state;
	uint32_t login;

	fixture_start(fixture, 0, 1, 2);
	login = register_foreign(fixture);
	bring_up(fixture, A);
	pass(fixture, 10000);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), -EKEYREJECTED);
	sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, KEY_FOREIGN, 0);
	pass(fixture, 20000);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FOREIGN);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), -EKEYREJECTED);
	assert_int_equal(write_blocks(fixture, A, 10), 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), 0);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* The target restarts and loses all keys. A node that was refused earlier must still not join. */
static void scenario_51_53_refused_node_does_not_join_after_key_loss(void **state)
{
	const struct {
		uint64_t key;
		enum dsm_reservation_state state;
	} rows[] = {
		{ KEY_FOREIGN, DSM_RESERVATION_STATE_FOREIGN },
		{ KEY_A, DSM_RESERVATION_STATE_DUPLICATE_ID },
	};
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows) * ARRAY_SIZE(quirks); i++) {
		const size_t row = i % ARRAY_SIZE(rows);

		fixture_start(fixture, quirks[i / ARRAY_SIZE(rows)], 2, 2);
		fixture->nodes[B].config.key = rows[row].key;
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		fixture_power_cycle(fixture);
		fixture_crash(fixture, B, false);
		fixture_restart(fixture, B, "boot 2");
		bring_up(fixture, B);
		pass(fixture, 20000);
		assert_int_equal(fixture_state(fixture, B), rows[row].state);
		assert_int_equal(fixture->nodes[B].changes, 0);
		assert_int_equal(write_blocks(fixture, B, 10), 0);
		/* With a new ID, B is a different node and may join. */
		fixture->nodes[B].config.key = KEY_B;
		fixture_configure(fixture, B);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_JOINED);
	}
}

/* An arbiter is configured while the nodes are running, or while their daemons are down. */
static void aptpl_is_activated_on_joined_lun(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO, SIM_NO_FULL_STATUS, SIM_TGT };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(quirks); i++) {
		const bool supported = !(quirks[i / 2] & SIM_NO_OPTIONS);

		join_both(fixture, quirks[i / 2]);
		assert_false(fixture->lun.aptpl);
		fixture->nodes[A].config.aptpl = true;
		if (i % 2) {
			fixture_crash(fixture, A, true);
			fixture_restart(fixture, A, "");
			pass(fixture, SETTLE_MS);
		} else {
			fixture_configure(fixture, A);
		}
		assert_int_equal(write_blocks(fixture, A, 10), 10);
		assert_int_equal(fixture->lun.aptpl, supported);
		fixture->nodes[A].changes = 0;
		pass(fixture, 60000);
		assert_int_equal(fixture->nodes[A].changes, 0);
		fixture_power_cycle(fixture);
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), supported ? DSM_RESERVATION_STATE_JOINED
								      : DSM_RESERVATION_STATE_LOST);
	}
}

/* The only REGISTER that would activate APTPL is not executed. */
static void aptpl_activation_is_retried(void **state)
{
	static const struct fixture_plan failures[] = {
		{ .fate = FIXTURE_LOST },
		{ .fate = FIXTURE_INJECTED, .response = { .status = SCSI_BUSY } },
		{ .fate = FIXTURE_INJECTED,
		  .response = { .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x2900 } },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(failures); i++) {
		struct fixture_plan plan = failures[i];

		plan.times = 1;
		plan.opcode = SCSI_PERSISTENT_RESERVE_OUT;
		plan.action = SCSI_PR_REGISTER;
		join_both(fixture, 0);
		fixture_plan(fixture, &plan);
		fixture->nodes[A].config.aptpl = true;
		fixture_configure(fixture, A);
		pass(fixture, 60000);
		assert_int_equal(fixture->plans[0].times, 0);
		assert_true(fixture->lun.aptpl);
	}
}

static void refused_aptpl_activation_is_not_repeated(void **state)
{
	const struct fixture_plan plan = refuse_register(0, 5, 0x2600);
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	fixture_plan(fixture, &plan);
	fixture->nodes[A].config.aptpl = true;
	fixture_configure(fixture, A);
	pass(fixture, 60000);
	assert_in_range(plan.times - fixture->plans[0].times, 1, 2); /* also with ALL_TG_PT */
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* The power cycle resets PRGENERATION. */
static void scenario_35_fence_after_aptpl_restart_is_detected(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 2, 2);
	for (enum node node = A; node <= B; node++)
		fixture->nodes[node].config.aptpl = true;
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	fixture_power_cycle(fixture);
	bring_up(fixture, A);
	bring_up(fixture, B);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), -EKEYREVOKED);
	assert_int_equal(write_blocks(fixture, A, 10), 0);
}

/*
 * A is fenced before it sees that the keys survived. With one path, the fence leaves no evidence.
 */
static void scenario_35_fence_before_first_read_blocks_writes(void **state)
{
	struct fixture *fixture = *state;

	for (size_t paths = 1; paths <= 2; paths++) {
		fixture_start(fixture, 0, 2, paths);
		for (enum node node = A; node <= B; node++)
			fixture->nodes[node].config.aptpl = true;
		bring_up(fixture, A);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		fixture_power_cycle(fixture);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		bring_up(fixture, A);
		pass(fixture, 20000);
		assert_int_equal(fixture_state(fixture, A), paths > 1 ? DSM_RESERVATION_STATE_FENCED
								      : DSM_RESERVATION_STATE_LOST);
		assert_int_equal(fixture_registrations(fixture, A), 0);
		assert_int_equal(write_blocks(fixture, A, 10), 0);
	}
}

/* Both read the keys before either registers. One joins, or both back off and leave no key. */
static void scenario_51_53_conflicting_joins_admit_at_most_one_node(void **state)
{
	const struct {
		uint64_t key;
		enum dsm_reservation_state state;
	} rows[] = {
		{ KEY_FOREIGN, DSM_RESERVATION_STATE_FOREIGN },
		{ KEY_A, DSM_RESERVATION_STATE_DUPLICATE_ID },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < 120; i++) {
		const size_t row = i % ARRAY_SIZE(rows);
		size_t joined = 0;

		fixture_start(fixture, (const uint32_t[]){ 0, SIM_TGT, SIM_LIO }[i / 2 % 3], 2, 2);
		fixture->nodes[B].config.key = rows[row].key;
		bring_up(fixture, A);
		pass(fixture, i / 6);
		bring_up(fixture, B);
		pass(fixture, 20000);
		for (enum node node = A; node <= B; node++) {
			if (fixture_state(fixture, node) == DSM_RESERVATION_STATE_JOINED) {
				joined++;
				continue;
			}
			assert_int_equal(fixture_state(fixture, node), rows[row].state);
			assert_int_equal(fixture_registrations(fixture, node), 0);
			assert_int_equal(write_blocks(fixture, node, 10), 0);
		}
		assert_in_range(joined, i / 6 > 10, 1);
		if (joined == 0)
			assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_JOIN, 0), 0);
	}
}

static void scenario_52_later_foreign_key_does_not_affect_node(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	register_foreign(fixture);
	pass(fixture, 20000);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_FOREIGN), 1);
}

static void scenario_53_second_node_with_same_id_is_refused(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		fixture_start(fixture, quirks[i], 2, 2);
		fixture->nodes[B].config.key = KEY_A;
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_DUPLICATE_ID);
		assert_int_equal(fixture->nodes[B].changes, 0);
		assert_int_equal(write_blocks(fixture, B, 10), 0);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_JOIN, 0),
				 -EKEYREJECTED);
	}
}

/* A crashes and is fenced, and another host replaces it with the same ID. Then A starts again. */
static void scenario_53_replaced_node_does_not_rejoin(void **state)
{
	static const uint32_t quirks[] = { 0,
					   SIM_LIO }; /* tgt does not report the owner of a key */
	struct fixture *fixture = *state;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(quirks); i++) {
		const size_t other = 2;
		const bool booted = i % 2;

		fixture_start(fixture, quirks[i / 2], 3, 2);
		fixture->nodes[other].config.key = KEY_A;
		bring_up(fixture, A);
		bring_up(fixture, B);
		pass(fixture, SETTLE_MS);
		fixture_crash(fixture, A, false);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		bring_up(fixture, other);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, other), DSM_RESERVATION_STATE_JOINED);
		fixture_restart(fixture, A, booted ? "boot 2" : "");
		bring_up(fixture, A);
		pass(fixture, 10000);
		assert_int_equal(fixture_state(fixture, A),
				 booted ? DSM_RESERVATION_STATE_DUPLICATE_ID
					: DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(write_blocks(fixture, A, 10), 0);
		assert_int_equal(write_blocks(fixture, other, 10), 10);
		/* A must not join automatically when the replacement leaves. */
		assert_int_equal(submit_request(fixture, other, DSM_RESERVATION_LEAVE, 0), 0);
		pass(fixture, 10000);
		assert_int_equal(fixture_registrations(fixture, A), 0);
		if (booted)
			assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), 0);
	}
}

static void scenario_53_node_rejoins_after_reboot(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		fixture_start(fixture, quirks[i], 3, 2);
		for (size_t node = 0; node < 3; node++)
			bring_up(fixture, node);
		pass(fixture, SETTLE_MS);
		assert_int_equal(submit_request(fixture, 2, DSM_RESERVATION_LEAVE, 0), 0);
		pass(fixture, 10000);
		fixture_crash(fixture, A, false);
		fixture_restart(fixture, A, "boot 2");
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
	}
}

static void scenario_56_scsi2_reservation_delays_join(void **state)
{
	const uint8_t reserve[SCSI_CDB_SIZE] = { 0x16 };
	struct fixture *fixture = *state;
	uint32_t login;

	fixture_start(fixture, 0, 1, 2);
	login = login_other_initiator(fixture);
	assert_int_equal(sim_lun_try(&fixture->lun, login, &(struct sim_command){ .cdb = reserve }),
			 0);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_BLOCKED);
	assert_int_equal(write_blocks(fixture, A, 10), 0);
	sim_lun_logout(&fixture->lun, login);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
}

static void scenario_59_lun_without_reservations_allows_io(void **state)
{
	struct fixture *fixture = *state;
	uint32_t before;

	fixture_start(fixture, SIM_NO_RESERVATIONS, 1, 2);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_UNSUPPORTED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), -EOPNOTSUPP);
	/* The node checks again for support, but rarely. */
	before = fixture->nodes[A].commands;
	pass(fixture, 200000);
	assert_in_range(fixture->nodes[A].commands - before, 2, 4);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_UNSUPPORTED);
}

/* The LUN had keys before, so rejecting READ KEYS at times must not allow unregistered writes. */
static void scenario_59_rejected_read_keys_keeps_io_blocked(void **state)
{
	const struct fixture_plan refused = {
		.times = 3,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.response = { .status = SCSI_CHECK_CONDITION, .key = 5, .code = 0x2000 },
	};
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
	fixture_plan(fixture, &refused);
	for (int i = 0; fixture->plans[0].times > 0 && i < 30; i++) {
		pass(fixture, 1000);
		assert_int_equal(write_blocks(fixture, A, 10), 0);
	}
	assert_int_equal(fixture->plans[0].times, 0);
	assert_int_equal(write_blocks(fixture, B, 10), 10);
	pass(fixture, 10000);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_UNREGISTERED);
	assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_JOINED);
}

static void scenario_61_node_stays_joined_after_lun_reset(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_true(sim_lun_reset(&fixture->lun, fixture->nodes[B].paths[0].nexus));
	write_blocks(fixture, A, 5);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* The path's port group is unavailable at first. The path is registered once that changes. */
static void scenario_63_unavailable_path_is_registered_later(void **state)
{
	struct fixture_plan plan = refuse_register(2, 2, 0x040c);
	struct fixture *fixture = *state;

	plan.times = 6;
	fixture_start(fixture, 0, 1, 2);
	fixture_plan(fixture, &plan);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_true(admits(fixture, A, 0) && !admits(fixture, A, 1));
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	pass(fixture, 60000);
	assert_true(admits(fixture, A, 1));
}

/* ---- arrays with two controllers ---- */

static void join_two_controllers(struct fixture *fixture, uint32_t quirks)
{
	fixture_start(fixture, quirks, 2, 2);
	fixture->group_per_port = true;
	bring_up(fixture, A);
	bring_up(fixture, B);
	pass(fixture, 2 * SETTLE_MS);
}

static void scenario_73_path_needs_key_seen_on_its_controller(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct fixture_plan silent = {
		.times = 1000,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.path_id = 2,
		.response = { .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x040c },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_two_controllers(fixture, quirks[i]);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), 0);
	}
	fixture_down(fixture, A, 1);
	fixture_plan(fixture, &silent);
	fixture_up(fixture, A, 1);
	pass(fixture, 20000);
	assert_true(admits(fixture, A, 0) && !admits(fixture, A, 1));
	fixture->plans[0].times = 0;
	pass(fixture, 20000);
	assert_true(admits(fixture, A, 1));
}

/* The controllers have stopped sharing their reservation state. */
static void scenario_73_fence_preempts_on_each_controller(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_two_controllers(fixture, quirks[i]);
		fixture->lun.quirks |= SIM_SPLIT_CONTROLLERS;
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
		pass(fixture, 20000);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(fixture_state(fixture, B), DSM_RESERVATION_STATE_JOINED);
	}
}

static void hang(struct fixture *fixture, uint32_t path_id)
{
	struct fixture_plan plan = {
		.times = 1000,
		.fate = FIXTURE_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.path_id = path_id,
	};

	fixture_plan(fixture, &plan);
	plan.opcode = SCSI_PERSISTENT_RESERVE_OUT;
	plan.action = SCSI_PR_PREEMPT_AND_ABORT;
	fixture_plan(fixture, &plan);
}

/* B is still logged in to the hung controllers, but they do not respond. */
static void fence_succeeds_despite_hung_controllers(void **state)
{
	struct fixture *fixture = *state;

	for (size_t good = 0; good < 3; good++) {
		fixture_start(fixture, 0, 2, 3);
		fixture->group_per_port = true;
		bring_up(fixture, A);
		bring_up(fixture, B);
		pass(fixture, 2 * SETTLE_MS);
		for (size_t path = 0; path < 3; path++)
			if (path != good)
				hang(fixture, fixture->nodes[B].paths[path].id);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	}
}

static void scenario_73_split_controllers_make_fence_unsupported(void **state)
{
	struct fixture *fixture = *state;

	join_two_controllers(fixture, SIM_SPLIT_CONTROLLERS);
	pass(fixture, 20000);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_SPLIT);
	assert_true(admits(fixture, A, 0) && !admits(fixture, A, 1));
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE, KEY_B), -EOPNOTSUPP);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
}

/* ---- error responses ---- */

/* The node must join even if the first three REGISTER commands fail with any of these. */
static void scenario_67_join_survives_any_register_error(void **state)
{
	static const struct sim_response responses[] = {
		{ .status = SCSI_BUSY },
		{ .status = SCSI_TASK_SET_FULL },
		{ .status = SCSI_TASK_ABORTED },
		{ .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x0401 }, /* becoming ready */
		{ .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x040a }, /* transition */
		{ .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x040c }, /* unavailable */
		{ .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x0800 }, /* communication */
		{ .status = SCSI_CHECK_CONDITION, .key = 4, .code = 0x4400 }, /* internal failure */
		{ .status = SCSI_CHECK_CONDITION, .key = 5, .code = 0x2400 }, /* invalid field */
		{ .status = SCSI_CHECK_CONDITION, .key = 5, .code = 0x2600 }, /* parameter list */
		/* insufficient resources */
		{ .status = SCSI_CHECK_CONDITION, .key = 5, .code = 0x5504 },
		{ .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x2900 }, /* reset */
		{ .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x2a03 },
		{ .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x2a04 },
		{ .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x3f0e },   /* LUNs changed */
		{ .status = SCSI_CHECK_CONDITION, .key = 0xb, .code = 0x4700 }, /* aborted */
		{ .status = SCSI_CHECK_CONDITION, .key = 0, .code = 0 },
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(responses); i++) {
		struct fixture_plan plan = refuse_register(0, 0, 0);

		plan.times = 3;
		plan.response = responses[i];
		fixture_start(fixture, 0, 1, 2);
		fixture_plan(fixture, &plan);
		bring_up(fixture, A);
		pass(fixture, 60000);
		assert_int_equal(fixture->plans[0].times, 0);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
		assert_true(fixture->nodes[A].commands < 100);
	}
}

static void scenario_68_node_survives_unit_attention_storm(void **state)
{
	struct fixture *fixture = *state;
	uint32_t commands;

	join_both(fixture, 0);
	commands = fixture->nodes[A].commands;
	fixture_plan(fixture, &(struct fixture_plan){
				      .times = 20,
				      .fate = FIXTURE_INJECTED,
				      .opcode = SCSI_PERSISTENT_RESERVE_IN,
				      .action = SCSI_PR_READ_KEYS,
				      .response = { .status = SCSI_CHECK_CONDITION,
						    .key = 6,
						    .code = 0x2a03 },
			      });
	pass(fixture, 60000);
	assert_int_equal(fixture->plans[0].times, 0);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_true(fixture->nodes[A].commands < commands + 100);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(scenario_32_daemon_restart_changes_no_keys),
		scenario(scenario_34_key_loss_needs_join),
		scenario(scenario_34_fenced_node_stays_blocked_after_key_loss),
		scenario(aptpl_is_activated_on_joined_lun),
		scenario(aptpl_activation_is_retried),
		scenario(refused_aptpl_activation_is_not_repeated),
		scenario(scenario_35_fence_after_aptpl_restart_is_detected),
		scenario(scenario_35_fence_before_first_read_blocks_writes),
		scenario(scenario_51_foreign_key_blocks_join_without_force),
		scenario(probe_key_of_other_host_does_not_block_join),
		scenario(own_key_replaces_stale_probe_keys),
		scenario(scenario_51_join_is_manual_after_foreign_key_is_gone),
		scenario(scenario_51_53_refused_node_does_not_join_after_key_loss),
		scenario(scenario_51_53_conflicting_joins_admit_at_most_one_node),
		scenario(scenario_52_later_foreign_key_does_not_affect_node),
		scenario(scenario_53_second_node_with_same_id_is_refused),
		scenario(scenario_53_replaced_node_does_not_rejoin),
		scenario(scenario_53_node_rejoins_after_reboot),
		scenario(scenario_56_scsi2_reservation_delays_join),
		scenario(scenario_59_lun_without_reservations_allows_io),
		scenario(scenario_59_rejected_read_keys_keeps_io_blocked),
		scenario(scenario_61_node_stays_joined_after_lun_reset),
		scenario(scenario_63_unavailable_path_is_registered_later),
		scenario(scenario_73_path_needs_key_seen_on_its_controller),
		scenario(scenario_73_fence_preempts_on_each_controller),
		scenario(scenario_73_split_controllers_make_fence_unsupported),
		scenario(fence_succeeds_despite_hung_controllers),
		scenario(scenario_67_join_survives_any_register_error),
		scenario(scenario_68_node_survives_unit_attention_storm),
	};

	return cmocka_run_group_tests_name("reservation LUN behavior", tests, NULL, NULL);
}
