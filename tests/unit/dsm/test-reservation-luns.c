/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUNs that lose their keys, belong to other clusters, lack reservations, or return errors. */
#include <errno.h>

#include "base/array.h"

#include "pathd/reservation-key.h"
#include "scenario.h"

/* ---- daemon and LUN restarts ---- */

static void scenario_32_daemon_restart_changes_no_keys(void **state)
{
	struct rig *rig = *state;
	uint32_t generation;

	join_both(rig, 0);
	generation = rig->unit.generation;
	rig_crash(rig, A, true);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	rig_restart(rig, A, "");
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(rig->unit.generation, generation);
}

static void scenario_34_key_loss_rejoins_only_if_configured(void **state)
{
	struct rig *rig = *state;

	for (int rejoin = 0; rejoin < 2; rejoin++) {
		join_both(rig, SIM_TGT);
		rig->nodes[A].config.rejoin = rejoin;
		rig_power_cycle(rig);
		bring_up(rig, A);
		assert_int_equal(write_blocks(rig, A, 1), 0);
		pass(rig, SETTLE_MS);
		if (!rejoin) {
			assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_LOST);
			assert_int_equal(write_blocks(rig, A, 10), 0);
			assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), 0);
		}
		pass(rig, SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS);
		assert_int_equal(write_blocks(rig, A, 10), 10);
	}
}

/* A is fenced and reboots. Then the LUN loses its keys and reservation. */
static void scenario_34_fenced_node_stays_blocked_after_key_loss(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_both(rig, quirks[i]);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		pass(rig, 2 * SETTLE_MS);
		rig_crash(rig, A, false);
		rig_restart(rig, A, "boot 2");
		bring_up(rig, A);
		pass(rig, SETTLE_MS);
		rig_power_cycle(rig);
		bring_up(rig, A);
		pass(rig, 10000);
		assert_int_equal(rig->unit.type, SCSI_PR_TYPE_NONE);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_LEFT);
		assert_int_equal(write_blocks(rig, A, 10), 0);
		bring_up(rig, B);
		pass(rig, SETTLE_MS);
		assert_int_equal(rig_state(rig, B), DSM_RESERVATION_STATE_LOST);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_JOIN, 0), 0);
		assert_int_equal(write_blocks(rig, B, 10), 10);
	}
}

/* ---- LUNs of other clusters ---- */

#define KEY_FOREIGN 0x1122334455660001

/* Register a key of another cluster, and return the login of its initiator. */
static uint32_t register_foreign(struct rig *rig)
{
	const uint32_t login = login_other_initiator(rig);

	sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, 0, KEY_FOREIGN);
	return login;
}

static void scenario_51_foreign_key_blocks_join_without_force(void **state)
{
	struct rig *rig = *state;

	rig_start(rig, 0, 1, 2);
	register_foreign(rig);
	bring_up(rig, A);
	pass(rig, 60000);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_FOREIGN);
	assert_int_equal(rig->nodes[A].changes, 0);
	assert_int_equal(write_blocks(rig, A, 10), 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), -EKEYREJECTED);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), -EKEYREJECTED);
	pass(rig, 60000);
	assert_int_equal(write_blocks(rig, A, 10), 0);
	assert_int_equal(rig->nodes[A].changes, 0);
	assert_int_equal(tell_force(rig, A, DSM_RESERVATION_JOIN), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_FOREIGN), 1);
}

/* Another host is verifying that two paths reach the same LUN, or has left its probe key. */
static void probe_key_of_other_host_does_not_block_join(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const uint64_t mark = reservation_probe_key(0xa1b2c3, 0);
	struct rig *rig = *state;
	uint32_t login;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		rig_start(rig, quirks[i], 2, 2);
		login = login_other_initiator(rig);
		sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, 0, mark);
		assert_int_equal(sim_lun_count(&rig->unit, mark), 1);
		bring_up(rig, A);
		pass(rig, SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, mark, 0);
		bring_up(rig, B);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, B), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(write_blocks(rig, A, 10), 10);
	}
}

/*
 * The daemon crashed while verifying paths. Its probe keys remain, along with one of another host.
 */
static void own_key_replaces_stale_probe_keys(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO, SIM_NO_FULL_STATUS };
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		const uint32_t *logins[] = { &rig->nodes[A].paths[0].nexus,
					     &rig->nodes[A].paths[1].nexus };

		rig_start(rig, quirks[i], 2, 2);
		sim_lun_pr_out(&rig->unit, login_other_initiator(rig), SCSI_PR_REGISTER, 0, 0,
			       reservation_probe_key(0xa1b2c3, 0));
		bring_up(rig, A);
		for (uint8_t k = 0; k < 2; k++)
			while (sim_lun_count(&rig->unit, reservation_probe_key(7, k)) == 0)
				sim_lun_pr_out(&rig->unit, *logins[k], SCSI_PR_REGISTER, 0, 0,
					       reservation_probe_key(7, k));
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 2);
		assert_true(admits(rig, A, 0) && admits(rig, A, 1));
	}
}

static void scenario_51_join_is_manual_after_foreign_key_is_gone(void **state)
{
	struct rig *rig = *state;
	uint32_t login;

	rig_start(rig, 0, 1, 2);
	login = register_foreign(rig);
	bring_up(rig, A);
	pass(rig, 10000);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), -EKEYREJECTED);
	sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, KEY_FOREIGN, 0);
	pass(rig, 20000);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_FOREIGN);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), -EKEYREJECTED);
	assert_int_equal(write_blocks(rig, A, 10), 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), 0);
	assert_int_equal(write_blocks(rig, A, 10), 10);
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
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(rows) * ARRAY_SIZE(quirks); i++) {
		const size_t row = i % ARRAY_SIZE(rows);

		rig_start(rig, quirks[i / ARRAY_SIZE(rows)], 2, 2);
		rig->nodes[B].config.key = rows[row].key;
		bring_up(rig, A);
		pass(rig, SETTLE_MS);
		bring_up(rig, B);
		pass(rig, SETTLE_MS);
		rig_power_cycle(rig);
		rig_crash(rig, B, false);
		rig_restart(rig, B, "boot 2");
		bring_up(rig, B);
		pass(rig, 20000);
		assert_int_equal(rig_state(rig, B), rows[row].state);
		assert_int_equal(rig->nodes[B].changes, 0);
		assert_int_equal(write_blocks(rig, B, 10), 0);
		/* With a new ID, B is a different node and may join. */
		rig->nodes[B].config.key = KEY_B;
		rig_configure(rig, B);
		pass(rig, SETTLE_MS);
		assert_int_equal(rig_state(rig, B), DSM_RESERVATION_STATE_JOINED);
	}
}

/* The power cycle resets PRGENERATION. */
static void scenario_35_fence_after_aptpl_restart_is_detected(void **state)
{
	struct rig *rig = *state;

	for (int rejoin = 0; rejoin < 2; rejoin++) {
		rig_start(rig, 0, 2, 2);
		for (enum node node = A; node <= B; node++)
			rig->nodes[node].config.aptpl = true;
		rig->nodes[A].config.rejoin = rejoin;
		bring_up(rig, B);
		pass(rig, SETTLE_MS);
		bring_up(rig, A);
		pass(rig, SETTLE_MS);
		rig_power_cycle(rig);
		bring_up(rig, A);
		bring_up(rig, B);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), -EKEYREVOKED);
		assert_int_equal(write_blocks(rig, A, 10), 0);
	}
}

/*
 * A is fenced before it sees that the keys survived. With one path, the fence leaves no evidence.
 */
static void scenario_35_fence_before_first_read_blocks_writes(void **state)
{
	struct rig *rig = *state;

	for (int i = 0; i < 4; i++) {
		const size_t paths = 1 + i / 2;

		rig_start(rig, 0, 2, paths);
		for (enum node node = A; node <= B; node++)
			rig->nodes[node].config.aptpl = true;
		rig->nodes[A].config.rejoin = i % 2;
		bring_up(rig, A);
		bring_up(rig, B);
		pass(rig, SETTLE_MS);
		rig_power_cycle(rig);
		bring_up(rig, B);
		pass(rig, SETTLE_MS);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		bring_up(rig, A);
		pass(rig, 20000);
		assert_int_equal(rig_state(rig, A), paths > 1 ? DSM_RESERVATION_STATE_FENCED
							      : DSM_RESERVATION_STATE_LOST);
		assert_int_equal(rig_registrations(rig, A), 0);
		assert_int_equal(write_blocks(rig, A, 10), 0);
	}
}

static void scenario_34_no_rejoin_if_other_cluster_registered_first(void **state)
{
	struct rig *rig = *state;

	join_both(rig, SIM_TGT);
	rig->nodes[A].config.rejoin = true;
	rig_power_cycle(rig);
	register_foreign(rig);
	bring_up(rig, A);
	pass(rig, 20000);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_LOST);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
	assert_int_equal(write_blocks(rig, A, 10), 0);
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
	struct rig *rig = *state;

	for (size_t i = 0; i < 120; i++) {
		const size_t row = i % ARRAY_SIZE(rows);
		size_t joined = 0;

		rig_start(rig, (const uint32_t[]){ 0, SIM_TGT, SIM_LIO }[i / 2 % 3], 2, 2);
		rig->nodes[B].config.key = rows[row].key;
		bring_up(rig, A);
		pass(rig, i / 6);
		bring_up(rig, B);
		pass(rig, 20000);
		for (enum node node = A; node <= B; node++) {
			if (rig_state(rig, node) == DSM_RESERVATION_STATE_JOINED) {
				joined++;
				continue;
			}
			assert_int_equal(rig_state(rig, node), rows[row].state);
			assert_int_equal(rig_registrations(rig, node), 0);
			assert_int_equal(write_blocks(rig, node, 10), 0);
		}
		assert_in_range(joined, i / 6 > 10, 1);
		if (joined == 0)
			assert_int_equal(tell(rig, B, DSM_RESERVATION_JOIN, 0), 0);
	}
}

static void scenario_52_later_foreign_key_does_not_affect_node(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	register_foreign(rig);
	pass(rig, 20000);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_FOREIGN), 1);
}

static void scenario_53_second_node_with_same_id_is_refused(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT };
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		rig_start(rig, quirks[i], 2, 2);
		rig->nodes[B].config.key = KEY_A;
		bring_up(rig, A);
		pass(rig, SETTLE_MS);
		bring_up(rig, B);
		pass(rig, SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(rig_state(rig, B), DSM_RESERVATION_STATE_DUPLICATE_ID);
		assert_int_equal(rig->nodes[B].changes, 0);
		assert_int_equal(write_blocks(rig, B, 10), 0);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_JOIN, 0), -EKEYREJECTED);
	}
}

/* A crashes and is fenced, and another host replaces it with the same ID. Then A starts again. */
static void scenario_53_replaced_node_does_not_rejoin(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	struct rig *rig = *state;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(quirks); i++) {
		const size_t other = 2;
		const bool booted = i % 2;

		if (!booted && quirks[i / 2] == SIM_TGT)
			continue; /* tgt does not report the owner of a key */
		rig_start(rig, quirks[i / 2], 3, 2);
		rig->nodes[other].config.key = KEY_A;
		bring_up(rig, A);
		bring_up(rig, B);
		pass(rig, SETTLE_MS);
		rig_crash(rig, A, false);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		bring_up(rig, other);
		pass(rig, SETTLE_MS);
		assert_int_equal(rig_state(rig, other), DSM_RESERVATION_STATE_JOINED);
		rig_restart(rig, A, booted ? "boot 2" : "");
		bring_up(rig, A);
		pass(rig, 10000);
		assert_int_equal(rig_state(rig, A), booted ? DSM_RESERVATION_STATE_DUPLICATE_ID
							   : DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(write_blocks(rig, A, 10), 0);
		assert_int_equal(write_blocks(rig, other, 10), 10);
		/* A must not join automatically when the replacement leaves. */
		assert_int_equal(tell(rig, other, DSM_RESERVATION_LEAVE, 0), 0);
		pass(rig, 10000);
		assert_int_equal(rig_registrations(rig, A), 0);
		if (booted)
			assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), 0);
	}
}

static void scenario_53_node_rejoins_after_reboot(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		rig_start(rig, quirks[i], 3, 2);
		for (size_t node = 0; node < 3; node++)
			bring_up(rig, node);
		pass(rig, SETTLE_MS);
		assert_int_equal(tell(rig, 2, DSM_RESERVATION_LEAVE, 0), 0);
		pass(rig, 10000);
		rig_crash(rig, A, false);
		rig_restart(rig, A, "boot 2");
		bring_up(rig, A);
		pass(rig, SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(write_blocks(rig, A, 10), 10);
	}
}

static void scenario_56_scsi2_reservation_delays_join(void **state)
{
	const uint8_t reserve[SCSI_CDB_SIZE] = { 0x16 };
	struct rig *rig = *state;
	uint32_t login;

	rig_start(rig, 0, 1, 2);
	login = login_other_initiator(rig);
	assert_int_equal(sim_lun_try(&rig->unit, login, &(struct sim_command){ .cdb = reserve }),
			 0);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_BLOCKED);
	assert_int_equal(write_blocks(rig, A, 10), 0);
	sim_lun_logout(&rig->unit, login);
	pass(rig, 2 * SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
}

static void scenario_59_lun_without_reservations_allows_io(void **state)
{
	struct rig *rig = *state;
	uint32_t before;

	rig_start(rig, SIM_NO_RESERVATIONS, 1, 2);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_UNSUPPORTED);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_FENCE, KEY_B), -EOPNOTSUPP);
	/* The node checks again for support, but rarely. */
	before = rig->nodes[A].commands;
	pass(rig, 200000);
	assert_in_range(rig->nodes[A].commands - before, 2, 4);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_UNSUPPORTED);
}

/* The LUN had keys before, so rejecting READ KEYS at times must not allow unregistered writes. */
static void scenario_59_rejected_read_keys_keeps_io_blocked(void **state)
{
	const struct rig_plan refused = {
		.times = 3,
		.fate = RIG_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.answer = { .status = SCSI_CHECK_CONDITION, .key = 5, .code = 0x2000 },
	};
	struct rig *rig = *state;

	join_both(rig, 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	rig_plan(rig, &refused);
	for (int i = 0; rig->plans[0].times > 0 && i < 30; i++) {
		pass(rig, 1000);
		assert_int_equal(write_blocks(rig, A, 10), 0);
	}
	assert_int_equal(rig->plans[0].times, 0);
	assert_int_equal(write_blocks(rig, B, 10), 10);
	pass(rig, 10000);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_LEFT);
	assert_int_equal(rig_state(rig, B), DSM_RESERVATION_STATE_JOINED);
}

static void scenario_61_node_stays_joined_after_lun_reset(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	assert_true(sim_lun_reset(&rig->unit, rig->nodes[B].paths[0].nexus));
	write_blocks(rig, A, 5);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

/* The path's port group is unavailable at first. The path is registered once that changes. */
static void scenario_63_unavailable_path_is_registered_later(void **state)
{
	struct rig_plan plan = refuse_register(2, 2, 0x040c);
	struct rig *rig = *state;

	plan.times = 6;
	rig_start(rig, 0, 1, 2);
	rig_plan(rig, &plan);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0) && !admits(rig, A, 1));
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	pass(rig, 60000);
	assert_true(admits(rig, A, 1));
}

/* ---- arrays with two controllers ---- */

static void join_two_controllers(struct rig *rig, uint32_t quirks)
{
	rig_start(rig, quirks, 2, 2);
	rig->group_per_port = true;
	bring_up(rig, A);
	bring_up(rig, B);
	pass(rig, 2 * SETTLE_MS);
}

static void scenario_73_path_needs_key_seen_on_its_controller(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct rig_plan silent = {
		.times = 1000,
		.fate = RIG_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.path_id = 2,
		.answer = { .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x040c },
	};
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_two_controllers(rig, quirks[i]);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_true(admits(rig, A, 0) && admits(rig, A, 1));
		assert_int_equal(tell(rig, A, DSM_RESERVATION_FENCE, KEY_B), 0);
	}
	rig_down(rig, A, 1);
	rig_plan(rig, &silent);
	rig_up(rig, A, 1);
	pass(rig, 20000);
	assert_true(admits(rig, A, 0) && !admits(rig, A, 1));
	rig->plans[0].times = 0;
	pass(rig, 20000);
	assert_true(admits(rig, A, 1));
}

/* The controllers have stopped sharing their reservation state. */
static void scenario_73_fence_preempts_on_each_controller(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO };
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_two_controllers(rig, quirks[i]);
		rig->unit.quirks |= SIM_SPLIT_CONTROLLERS;
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
		pass(rig, 20000);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(rig_state(rig, B), DSM_RESERVATION_STATE_JOINED);
	}
}

static void hang(struct rig *rig, uint32_t path_id)
{
	struct rig_plan plan = {
		.times = 1000,
		.fate = RIG_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_IN,
		.action = SCSI_PR_READ_KEYS,
		.path_id = path_id,
	};

	rig_plan(rig, &plan);
	plan.opcode = SCSI_PERSISTENT_RESERVE_OUT;
	plan.action = SCSI_PR_PREEMPT_AND_ABORT;
	rig_plan(rig, &plan);
}

/* B is still logged in to the hung controllers, but they do not respond. */
static void fence_succeeds_despite_hung_controllers(void **state)
{
	struct rig *rig = *state;

	for (size_t good = 0; good < 3; good++) {
		rig_start(rig, 0, 2, 3);
		rig->group_per_port = true;
		bring_up(rig, A);
		bring_up(rig, B);
		pass(rig, 2 * SETTLE_MS);
		for (size_t path = 0; path < 3; path++)
			if (path != good)
				hang(rig, rig->nodes[B].paths[path].id);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
	}
}

static void scenario_73_split_controllers_make_fence_unsupported(void **state)
{
	struct rig *rig = *state;

	join_two_controllers(rig, SIM_SPLIT_CONTROLLERS);
	pass(rig, 20000);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_SPLIT);
	assert_true(admits(rig, A, 0) && !admits(rig, A, 1));
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_FENCE, KEY_B), -EOPNOTSUPP);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
}

/* ---- error responses ---- */

/* The node must join even if the first three REGISTER commands fail with any of these. */
static void scenario_67_join_survives_any_register_error(void **state)
{
	static const struct sim_response answers[] = {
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
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
		struct rig_plan plan = refuse_register(0, 0, 0);

		plan.times = 3;
		plan.answer = answers[i];
		rig_start(rig, 0, 1, 2);
		rig_plan(rig, &plan);
		bring_up(rig, A);
		pass(rig, 60000);
		assert_int_equal(rig->plans[0].times, 0);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_true(admits(rig, A, 0) && admits(rig, A, 1));
		assert_true(rig->nodes[A].commands < 100);
	}
}

static void scenario_68_node_survives_unit_attention_storm(void **state)
{
	struct rig *rig = *state;
	uint32_t commands;

	join_both(rig, 0);
	commands = rig->nodes[A].commands;
	rig_plan(rig,
		 &(struct rig_plan){
			 .times = 20,
			 .fate = RIG_INJECTED,
			 .opcode = SCSI_PERSISTENT_RESERVE_IN,
			 .action = SCSI_PR_READ_KEYS,
			 .answer = { .status = SCSI_CHECK_CONDITION, .key = 6, .code = 0x2a03 },
		 });
	pass(rig, 60000);
	assert_int_equal(rig->plans[0].times, 0);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_true(rig->nodes[A].commands < commands + 100);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(scenario_32_daemon_restart_changes_no_keys),
		scenario(scenario_34_key_loss_rejoins_only_if_configured),
		scenario(scenario_34_no_rejoin_if_other_cluster_registered_first),
		scenario(scenario_34_fenced_node_stays_blocked_after_key_loss),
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
