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
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
	assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

static void scenario_2_recovered_path_is_disabled_until_registered(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	fixture_down(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 1);
	assert_false(admits(fixture, A, 1));
	pass(fixture, SETTLE_MS);
	assert_true(admits(fixture, A, 1));
}

/* If the unregistered path were enabled, every second write would fail. */
static void scenario_3_unregistered_path_gets_no_io(void **state)
{
	const struct fixture_plan plan = refuse_register(2, 5, 0x2400);
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 2, 2);
	fixture_plan(fixture, &plan);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_false(admits(fixture, A, 1));
	assert_int_equal(write_blocks(fixture, A, 100), 100);
}

static void lose_register(struct fixture *fixture, enum fixture_fate fate)
{
	const struct fixture_plan plan = {
		.times = 1,
		.fate = fate,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
	};

	fixture_start(fixture, 0, 1, 2);
	fixture_plan(fixture, &plan);
	bring_up(fixture, A);
	pass(fixture, 40000);
	assert_int_equal(fixture->plans[0].times, 0);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
}

static void scenario_4_join_survives_lost_register_response(void **state)
{
	lose_register(*state, FIXTURE_REPLY_LOST);
}

static void scenario_5_lost_register_is_retried(void **state)
{
	lose_register(*state, FIXTURE_LOST);
}

/*
 * The only remaining key could have been registered after a fence. The LUN does not report which
 * path has it, but PRGENERATION shows that only registrations have happened.
 */
static void scenario_5_lost_register_is_not_a_fence(void **state)
{
	const struct fixture_plan plan = {
		.times = 1,
		.fate = FIXTURE_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
	};
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_NO_FULL_STATUS, 2, 3);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	fixture_plan(fixture, &plan);
	fixture_up(fixture, A, 1);
	pass(fixture, 1000);
	assert_int_equal(fixture->plans[0].times, 0);
	fixture_down(fixture, A, 0);
	fixture_down(fixture, A, 1);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture_up(fixture, A, 2);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* An earlier session of this port left another key. Only an administrator may overwrite it. */
static void scenario_6_other_key_on_path_needs_unfence(void **state)
{
	struct fixture *fixture = *state;
	uint32_t login;

	fixture_start(fixture, 0, 1, 2);
	login = sim_lun_login(&fixture->lun, &fixture->nodes[A].paths[0].port);
	sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, 0, KEY_A2);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, 0, KEY_A2), 0);
	sim_lun_logout(&fixture->lun, login);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_false(admits(fixture, A, 0));
	assert_true(admits(fixture, A, 1));
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A2), 1);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_UNFENCE, 0), 0);
	pass(fixture, SETTLE_MS);
	assert_true(admits(fixture, A, 0));
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A2), 0);
}

/* An unfence allows overwriting other keys only for a limited time. */
static void scenario_6_other_key_after_unfence_is_not_overwritten(void **state)
{
	struct fixture *fixture = *state;
	uint32_t login;

	fixture_start(fixture, 0, 1, 2);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_UNFENCE, 0), 0);
	fixture_down(fixture, A, 0);
	login = sim_lun_login(&fixture->lun, &fixture->nodes[A].paths[0].port);
	/* consumes the unit attention */
	sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, KEY_A, KEY_A2);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, KEY_A, KEY_A2),
			 0);
	sim_lun_logout(&fixture->lun, login);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	assert_false(admits(fixture, A, 0));
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A2), 1);
}

/* The restarted daemon has seen its key on the LUN. Then one path loses its registration. */
static void path_losing_its_key_is_reregistered_immediately(void **state)
{
	struct fixture *fixture = *state;
	uint32_t nexus;

	join_both(fixture, 0);
	fixture_crash(fixture, A, true);
	fixture_restart(fixture, A, "");
	pass(fixture, SETTLE_MS);
	nexus = fixture->nodes[A].paths[0].nexus;
	assert_int_equal(sim_lun_pr_out(&fixture->lun, nexus, SCSI_PR_REGISTER, 0, KEY_A, 0), 0);
	sim_lun_nexus(&fixture->lun, nexus)->robbed = true;
	assert_true(fixture_write(fixture, A));
	pass(fixture, 100);
	assert_int_equal(sim_lun_key(&fixture->lun, nexus), KEY_A);
	assert_true(admits(fixture, A, 0));
}

static void scenario_7_per_login_key_is_registered_after_relogin(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, SIM_TGT);
	fixture_down(fixture, A, 0);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	assert_true(admits(fixture, A, 0));
	assert_int_equal(write_blocks(fixture, A, 20), 20);
}

/* On tgt, each login leaves the key of the previous session behind. */
static void scenario_7_stale_keys_of_old_sessions_are_removed(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_TGT, 2, 2);
	for (enum node node = A; node <= B; node++) {
		fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
		bring_up(fixture, node);
		pass(fixture, SETTLE_MS);
	}
	for (int i = 0; i < 100; i++) {
		for (enum node node = A; node <= B; node++) {
			fixture_down(fixture, node, i % 2);
			fixture_up(fixture, node, i % 2);
		}
		pass(fixture, SETTLE_MS);
		assert_in_range(sim_lun_count(&fixture->lun, KEY_A), 2, 36);
		assert_in_range(sim_lun_count(&fixture->lun, KEY_B), 2, 36);
		for (enum node node = A; node <= B; node++) {
			assert_int_equal(write_blocks(fixture, node, 2), 2);
			assert_int_equal(fixture_state(fixture, node),
					 DSM_RESERVATION_STATE_JOINED);
		}
	}
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
}

static void scenario_8_registration_survives_relogin(void **state)
{
	struct fixture *fixture = *state;
	uint32_t changes;

	join_both(fixture, SIM_LIO);
	changes = fixture->nodes[A].changes;
	fixture_down(fixture, A, 0);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	assert_true(admits(fixture, A, 0));
	assert_true(fixture->nodes[A].changes <= changes + 2);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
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
	struct fixture *fixture = *state;
	uint32_t turn = 0;

	fixture_start(fixture, SIM_LIO | SIM_ONE_WRITES, 1, 2);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	fixture->choose = choose_alternating;
	fixture->owner = &turn;
	for (int i = 0; i < 100; i++) {
		write_blocks(fixture, A, 1);
		pass(fixture, 1000);
	}
	assert_true(fixture->nodes[A].blocks >= 90);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_true(admits(fixture, A, 0) && !admits(fixture, A, 1));
	assert_int_equal(write_blocks(fixture, A, 100), 100);
}

static void scenario_10_join_succeeds_without_aptpl_support(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_TGT, 1, 2);
	fixture->nodes[A].config.aptpl = true;
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_false(fixture->lun.aptpl);
}

static void scenario_11_35_aptpl_keys_survive_power_cycle(void **state)
{
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 1, 2);
	fixture->nodes[A].config.aptpl = true;
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	fixture_down(fixture, A, 1);
	fixture_up(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	assert_true(fixture->lun.aptpl); /* the last REGISTER sets APTPL for the whole LUN */
	fixture_power_cycle(fixture);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* Register A's key with ALL_TG_PT, as another program might. */
static void register_all_ports(struct fixture *fixture, uint32_t login)
{
	const struct scsi_pr_parameters parameters = { .service_key = KEY_A,
						       .all_target_ports = true };
	uint8_t data[SCSI_PR_OUT_BYTES], cdb[SCSI_CDB_SIZE];
	const struct sim_command command = { cdb, data, sizeof(data), NULL };

	scsi_cdb_pr_out(cdb, SCSI_PR_REGISTER, SCSI_PR_TYPE_NONE, sizeof(data));
	scsi_pr_parameters_encode(data, &parameters);
	assert_int_equal(sim_lun_try(&fixture->lun, login, &command), 0);
}

static void scenario_12_all_tg_pt_key_is_adopted_and_unregistered(void **state)
{
	struct fixture *fixture = *state;
	uint32_t login;

	fixture_start(fixture, SIM_LIO | SIM_NO_FULL_STATUS, 1, 2);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	fixture_down(fixture, A, 0);
	login = sim_lun_login(&fixture->lun, &fixture->nodes[A].paths[0].port);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, login, SCSI_PR_REGISTER, 0, KEY_A, 0), 0);
	register_all_ports(fixture, login);
	sim_lun_logout(&fixture->lun, login);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
}

static void scenario_13_initiator_wide_key_enables_all_paths(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, SIM_INITIATOR_REGISTERS);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 1);
	assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

static void scenario_14_full_registration_table_disables_path(void **state)
{
	const struct fixture_plan plan = refuse_register(2, 5, 0x5504);
	struct dsm_reservation_view view;
	struct fixture *fixture = *state;

	fixture_start(fixture, 0, 1, 2);
	fixture_plan(fixture, &plan);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_true(admits(fixture, A, 0) && !admits(fixture, A, 1));
	dsm_reservation_view(fixture->nodes[A].machine, &view);
	assert_int_equal(view.nexuses[1].registration, DSM_REGISTRATION_REFUSED);
	assert_non_null(strstr(view.nexuses[1].reason, "resources"));
}

static void scenario_15_node_stays_joined_with_truncated_key_list(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	fixture->lun.node_count = 2000;
	pass(fixture, 60000);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
}

static void scenario_16_leave_removes_keys_and_blocks_io(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	assert_int_equal(write_blocks(fixture, A, 10), 0);
	assert_true(dsm_reservation_blocked(fixture->nodes[A].machine));
	assert_int_equal(write_blocks(fixture, B, 10), 10);
}

/* A path that returns BUSY still has its key, so the leave must wait for it. */
static void scenario_16_leave_waits_for_busy_path(void **state)
{
	const struct fixture_plan busy = {
		.times = 2,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.path_id = 2,
		.response = { .status = SCSI_BUSY },
	};
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	fixture_plan(fixture, &busy);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(fixture->plans[0].times, 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
}

/*
 * A has registered, but not seen the key yet. The LUN restarts and hides it until its path is back.
 */
static void join_succeeds_after_leave_with_hidden_key(void **state)
{
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	const struct fixture_flight *flight = &((struct fixture *)*state)->nodes[A].flight;
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_LIO, 1, 2);
	fixture->group_per_port = true;
	fixture->nodes[A].config.aptpl = true;
	bring_up(fixture, A);
	while (sim_lun_count(&fixture->lun, KEY_A) == 0 || flight->phase != FIXTURE_SENT ||
	       flight->command.path_id != 2)
		pass(fixture, 1);
	fixture_power_cycle(fixture);
	assert_true(fixture_request(fixture, A, &leave));
	fixture_up(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	assert_true(fixture->nodes[A].done);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), 0);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* Request a join at every moment while A is unregistering its keys. */
static void join_during_leave_writes_only_when_registered(void **state)
{
	const struct dsm_reservation_request join = { .op = DSM_RESERVATION_JOIN };
	const struct fixture_flight *flight = &((struct fixture *)*state)->nodes[A].flight;
	struct fixture *fixture = *state;

	for (uint64_t ms = 900; ms < 1100; ms++) {
		fixture_start(fixture, 0, 1, 2);
		bring_up(fixture, A);
		while (flight->phase != FIXTURE_SENT || flight->command.data_out_length == 0 ||
		       flight->command.path_id != 2)
			pass(fixture, 1);
		fixture->nodes[A].disk_error = -EIO;
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), -EIO);
		fixture->nodes[A].disk_error = 0;
		pass(fixture, ms);
		assert_true(fixture_request(fixture, A, &join));
		write_blocks(fixture, A, 1);
		pass(fixture, SETTLE_MS);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
	}
}

/*
 * A node without a key must not write to an unreserved LUN, unless it is configured not to reserve.
 */
static void scenario_16_no_writes_without_key_if_reserve_is_set(void **state)
{
	struct fixture *fixture = *state;

	for (int reserve = 0; reserve < 2; reserve++) {
		fixture_start(fixture, 0, 2, 2);
		for (enum node node = A; node <= B; node++) {
			fixture->nodes[node].config.reserve = reserve;
			fixture->nodes[node].config.join = false;
			bring_up(fixture, node);
		}
		pass(fixture, SETTLE_MS);
		assert_int_equal(write_blocks(fixture, A, 10), reserve ? 0 : 10);
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), 0);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
		pass(fixture, 10000);
		assert_int_equal(fixture->lun.type, SCSI_PR_TYPE_NONE);
		assert_int_equal(write_blocks(fixture, A, 10), reserve ? 0 : 10);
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
