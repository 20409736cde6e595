/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Registering and unregistering a node's key on each path. Scenario numbers are stable and never
 * reused. More scenarios are in test-reservation-holders.c, test-reservation-fences.c and
 * test-reservation-luns.c.
 */
#include <errno.h>

#include "scenario.h"

static void scenario_1_join_registers_every_path(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 2);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

static void scenario_2_recovered_path_is_disabled_until_registered(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	rig_down(rig, A, 1);
	pass(rig, SETTLE_MS);
	rig_up(rig, A, 1);
	assert_false(admits(rig, A, 1));
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 1));
}

/* If the unregistered path were enabled, every second write would fail. */
static void scenario_3_unregistered_path_gets_no_io(void **state)
{
	const struct rig_plan plan = refuse_register(2, 5, 0x2400);
	struct rig *rig = *state;

	rig_start(rig, 0, 2, 2);
	rig_plan(rig, &plan);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_false(admits(rig, A, 1));
	assert_int_equal(write_blocks(rig, A, 100), 100);
}

static void lose_register(struct rig *rig, enum rig_fate fate)
{
	const struct rig_plan plan = {
		.times = 1,
		.fate = fate,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
	};

	rig_start(rig, 0, 1, 2);
	rig_plan(rig, &plan);
	bring_up(rig, A);
	pass(rig, 40000);
	assert_int_equal(rig->plans[0].times, 0);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 2);
}

static void scenario_4_join_survives_lost_register_response(void **state)
{
	lose_register(*state, RIG_REPLY_LOST);
}

static void scenario_5_lost_register_is_retried(void **state)
{
	lose_register(*state, RIG_LOST);
}

/*
 * The only remaining key could have been registered after a fence. The LUN does not report which
 * path has it, but PRGENERATION shows that only registrations have happened.
 */
static void scenario_5_lost_register_is_not_a_fence(void **state)
{
	const struct rig_plan plan = {
		.times = 1,
		.fate = RIG_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
	};
	struct rig *rig = *state;

	rig_start(rig, SIM_NO_FULL_STATUS, 2, 3);
	rig_up(rig, A, 0);
	pass(rig, SETTLE_MS);
	rig_plan(rig, &plan);
	rig_up(rig, A, 1);
	pass(rig, 1000);
	assert_int_equal(rig->plans[0].times, 0);
	rig_down(rig, A, 0);
	rig_down(rig, A, 1);
	bring_up(rig, B);
	pass(rig, SETTLE_MS);
	rig_up(rig, A, 2);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

/* An earlier session of this port left another key. Only an administrator may overwrite it. */
static void scenario_6_other_key_on_path_needs_unfence(void **state)
{
	struct rig *rig = *state;
	uint32_t login;

	rig_start(rig, 0, 1, 2);
	login = sim_lun_login(&rig->unit, &rig->nodes[A].paths[0].port);
	sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, 0, KEY_A2);
	assert_int_equal(sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, 0, KEY_A2), 0);
	sim_lun_logout(&rig->unit, login);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_false(admits(rig, A, 0));
	assert_true(admits(rig, A, 1));
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A2), 1);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_UNFENCE, 0), 0);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0));
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A2), 0);
}

/* An unfence allows overwriting other keys only for a limited time. */
static void scenario_6_other_key_after_unfence_is_not_overwritten(void **state)
{
	struct rig *rig = *state;
	uint32_t login;

	rig_start(rig, 0, 1, 2);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_UNFENCE, 0), 0);
	rig_down(rig, A, 0);
	login = sim_lun_login(&rig->unit, &rig->nodes[A].paths[0].port);
	/* consumes the unit attention */
	sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, KEY_A, KEY_A2);
	assert_int_equal(sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, KEY_A, KEY_A2), 0);
	sim_lun_logout(&rig->unit, login);
	rig_up(rig, A, 0);
	pass(rig, SETTLE_MS);
	assert_false(admits(rig, A, 0));
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A2), 1);
}

/* The restarted daemon has seen its key on the LUN. Then one path loses its registration. */
static void path_losing_its_key_is_reregistered_immediately(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	join_both(rig, 0);
	rig_crash(rig, A, true);
	rig_restart(rig, A, "");
	pass(rig, SETTLE_MS);
	nexus = rig->nodes[A].paths[0].nexus;
	assert_int_equal(sim_lun_pr_out(&rig->unit, nexus, SCSI_PR_REGISTER, 0, KEY_A, 0), 0);
	sim_lun_nexus(&rig->unit, nexus)->robbed = true;
	assert_true(rig_write(rig, A));
	pass(rig, 100);
	assert_int_equal(sim_lun_key(&rig->unit, nexus), KEY_A);
	assert_true(admits(rig, A, 0));
}

static void scenario_7_per_login_key_is_registered_after_relogin(void **state)
{
	struct rig *rig = *state;

	join_both(rig, SIM_TGT);
	rig_down(rig, A, 0);
	rig_up(rig, A, 0);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0));
	assert_int_equal(write_blocks(rig, A, 20), 20);
}

/* On tgt, each login leaves the key of the previous session behind. */
static void scenario_7_stale_keys_of_old_sessions_are_removed(void **state)
{
	struct rig *rig = *state;

	rig_start(rig, SIM_TGT, 2, 2);
	for (enum node node = A; node <= B; node++) {
		rig->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
		bring_up(rig, node);
		pass(rig, SETTLE_MS);
	}
	for (int i = 0; i < 100; i++) {
		for (enum node node = A; node <= B; node++) {
			rig_down(rig, node, i % 2);
			rig_up(rig, node, i % 2);
		}
		pass(rig, SETTLE_MS);
		assert_in_range(sim_lun_count(&rig->unit, KEY_A), 2, 36);
		assert_in_range(sim_lun_count(&rig->unit, KEY_B), 2, 36);
		for (enum node node = A; node <= B; node++) {
			assert_int_equal(write_blocks(rig, node, 2), 2);
			assert_int_equal(rig_state(rig, node), DSM_RESERVATION_STATE_JOINED);
		}
	}
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
}

static void scenario_8_registration_survives_relogin(void **state)
{
	struct rig *rig = *state;
	uint32_t changes;

	join_both(rig, SIM_LIO);
	changes = rig->nodes[A].changes;
	rig_down(rig, A, 0);
	rig_up(rig, A, 0);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0));
	assert_true(rig->nodes[A].changes <= changes + 2);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 2);
}

/* Alternate between the two paths. */
static uint32_t choose_alternating(void *owner, uint32_t count)
{
	uint32_t *turn = owner;

	return count == 2 ? (*turn)++ % 2 : 0;
}

/* RESERVATION CONFLICT on a registered path is a problem of that path, not a fence. */
static void scenario_9_registered_path_with_conflicts_is_disabled(void **state)
{
	struct rig *rig = *state;
	uint32_t turn = 0;

	rig_start(rig, SIM_LIO | SIM_ONE_WRITES, 1, 2);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	rig->choose = choose_alternating;
	rig->owner = &turn;
	for (int i = 0; i < 100; i++) {
		write_blocks(rig, A, 1);
		pass(rig, 1000);
	}
	assert_true(rig->nodes[A].blocks >= 90);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_true(admits(rig, A, 0) && !admits(rig, A, 1));
	assert_int_equal(write_blocks(rig, A, 100), 100);
}

static void scenario_10_join_succeeds_without_aptpl_support(void **state)
{
	struct rig *rig = *state;

	rig_start(rig, SIM_TGT, 1, 2);
	rig->nodes[A].config.aptpl = true;
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_false(rig->unit.aptpl);
}

static void scenario_11_35_aptpl_keys_survive_power_cycle(void **state)
{
	struct rig *rig = *state;

	rig_start(rig, 0, 1, 2);
	rig->nodes[A].config.aptpl = true;
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	rig_down(rig, A, 1);
	rig_up(rig, A, 1);
	pass(rig, SETTLE_MS);
	assert_true(rig->unit.aptpl); /* the last REGISTER sets APTPL for the whole LUN */
	rig_power_cycle(rig);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

/* Register A's key with ALL_TG_PT, as another program might. */
static void register_all_ports(struct rig *rig, uint32_t login)
{
	const struct scsi_pr_parameters parameters = { .service_key = KEY_A,
						       .all_target_ports = true };
	uint8_t data[SCSI_PR_OUT_BYTES], cdb[SCSI_CDB_SIZE];
	const struct sim_command command = { cdb, data, sizeof(data), NULL };

	scsi_cdb_pr_out(cdb, SCSI_PR_REGISTER, SCSI_PR_TYPE_NONE, sizeof(data));
	scsi_pr_parameters_encode(data, &parameters);
	assert_int_equal(sim_lun_try(&rig->unit, login, &command), 0);
}

static void scenario_12_all_tg_pt_key_is_adopted_and_unregistered(void **state)
{
	struct rig *rig = *state;
	uint32_t login;

	rig_start(rig, SIM_LIO | SIM_NO_FULL_STATUS, 1, 2);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	rig_down(rig, A, 0);
	login = sim_lun_login(&rig->unit, &rig->nodes[A].paths[0].port);
	assert_int_equal(sim_lun_pr_out(&rig->unit, login, SCSI_PR_REGISTER, 0, KEY_A, 0), 0);
	register_all_ports(rig, login);
	sim_lun_logout(&rig->unit, login);
	rig_up(rig, A, 0);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
}

static void scenario_13_initiator_wide_key_enables_all_paths(void **state)
{
	struct rig *rig = *state;

	join_both(rig, SIM_INITIATOR_REGISTERS);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 1);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

static void scenario_14_full_registration_table_disables_path(void **state)
{
	const struct rig_plan plan = refuse_register(2, 5, 0x5504);
	struct dsm_reservation_view view;
	struct rig *rig = *state;

	rig_start(rig, 0, 1, 2);
	rig_plan(rig, &plan);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0) && !admits(rig, A, 1));
	dsm_reservation_view(rig->nodes[A].machine, &view);
	assert_int_equal(view.nexuses[1].registration, DSM_REGISTRATION_REFUSED);
	assert_non_null(strstr(view.nexuses[1].reason, "resources"));
}

static void scenario_15_node_stays_joined_with_truncated_key_list(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	rig->unit.crowd = 2000;
	pass(rig, 60000);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
}

static void scenario_16_leave_removes_keys_and_blocks_io(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
	assert_int_equal(write_blocks(rig, A, 10), 0);
	assert_true(dsm_reservation_blocked(rig->nodes[A].machine));
	assert_int_equal(write_blocks(rig, B, 10), 10);
}

/* A path that returns BUSY still has its key, so the leave must wait for it. */
static void scenario_16_leave_waits_for_busy_path(void **state)
{
	const struct rig_plan busy = {
		.times = 2,
		.fate = RIG_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
		.answer = { .status = SCSI_BUSY },
	};
	struct rig *rig = *state;

	join_both(rig, 0);
	rig_plan(rig, &busy);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(rig->plans[0].times, 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
}

/*
 * A has registered, but not seen the key yet. The LUN restarts and hides it until its path is back.
 */
static void join_succeeds_after_leave_with_hidden_key(void **state)
{
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	const struct rig_flight *flight = &((struct rig *)*state)->nodes[A].flight;
	struct rig *rig = *state;

	rig_start(rig, SIM_LIO, 1, 2);
	rig->group_per_port = true;
	rig->nodes[A].config.aptpl = true;
	bring_up(rig, A);
	while (sim_lun_count(&rig->unit, KEY_A) == 0 || flight->phase != RIG_SENT ||
	       flight->command.path_id != 2)
		pass(rig, 1);
	rig_power_cycle(rig);
	assert_true(rig_request(rig, A, &leave));
	rig_up(rig, A, 1);
	pass(rig, SETTLE_MS);
	assert_true(rig->nodes[A].done);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), 0);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 2);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

/* Request a join at every moment while A is unregistering its keys. */
static void join_during_leave_writes_only_when_registered(void **state)
{
	const struct dsm_reservation_request join = { .verb = DSM_RESERVATION_JOIN };
	const struct rig_flight *flight = &((struct rig *)*state)->nodes[A].flight;
	struct rig *rig = *state;

	for (uint64_t ms = 900; ms < 1100; ms++) {
		rig_start(rig, 0, 1, 2);
		bring_up(rig, A);
		while (flight->phase != RIG_SENT || flight->command.data_out_length == 0 ||
		       flight->command.path_id != 2)
			pass(rig, 1);
		rig->nodes[A].disk_error = -EIO;
		assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), -EIO);
		rig->nodes[A].disk_error = 0;
		pass(rig, ms);
		assert_true(rig_request(rig, A, &join));
		write_blocks(rig, A, 1);
		pass(rig, SETTLE_MS);
		assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 2);
		assert_int_equal(write_blocks(rig, A, 10), 10);
	}
}

/*
 * A node without a key must not write to an unreserved LUN, unless it is configured not to reserve.
 */
static void scenario_16_no_writes_without_key_if_reserve_is_set(void **state)
{
	struct rig *rig = *state;

	for (int reserve = 0; reserve < 2; reserve++) {
		rig_start(rig, 0, 2, 2);
		for (enum node node = A; node <= B; node++) {
			rig->nodes[node].config.reserve = reserve;
			rig->nodes[node].config.join = false;
			bring_up(rig, node);
		}
		pass(rig, SETTLE_MS);
		assert_int_equal(write_blocks(rig, A, 10), reserve ? 0 : 10);
		assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), 0);
		assert_int_equal(write_blocks(rig, A, 10), 10);
		assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
		pass(rig, 10000);
		assert_int_equal(rig->unit.type, SCSI_PR_TYPE_NONE);
		assert_int_equal(write_blocks(rig, A, 10), reserve ? 0 : 10);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(scenario_1_join_registers_every_path),
		scenario(scenario_2_recovered_path_is_disabled_until_registered),
		scenario(scenario_3_unregistered_path_gets_no_io),
		scenario(scenario_4_join_survives_lost_register_response),
		scenario(scenario_5_lost_register_is_retried),
		scenario(scenario_5_lost_register_is_not_a_fence),
		scenario(scenario_6_other_key_on_path_needs_unfence),
		scenario(scenario_6_other_key_after_unfence_is_not_overwritten),
		scenario(path_losing_its_key_is_reregistered_immediately),
		scenario(scenario_7_per_login_key_is_registered_after_relogin),
		scenario(scenario_7_stale_keys_of_old_sessions_are_removed),
		scenario(scenario_8_registration_survives_relogin),
		scenario(scenario_9_registered_path_with_conflicts_is_disabled),
		scenario(scenario_10_join_succeeds_without_aptpl_support),
		scenario(scenario_11_35_aptpl_keys_survive_power_cycle),
		scenario(scenario_12_all_tg_pt_key_is_adopted_and_unregistered),
		scenario(scenario_13_initiator_wide_key_enables_all_paths),
		scenario(scenario_14_full_registration_table_disables_path),
		scenario(scenario_15_node_stays_joined_with_truncated_key_list),
		scenario(scenario_16_leave_removes_keys_and_blocks_io),
		scenario(scenario_16_leave_waits_for_busy_path),
		scenario(join_succeeds_after_leave_with_hidden_key),
		scenario(join_during_leave_writes_only_when_registered),
		scenario(scenario_16_no_writes_without_key_if_reserve_is_set),
	};

	return cmocka_run_group_tests_name("reservation registration", tests, NULL, NULL);
}
