/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Registering and unregistering a node's key on each path. Scenario numbers are stable and never
 * reused. More scenarios are in test-reservation-holders.c, test-reservation-fences.c and
 * test-reservation-units.c.
 */
#include <errno.h>

#include "scenario.h"

static void scenario_1_registers_every_path(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 2);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

static void scenario_2_late_path_waits_for_its_key(void **state)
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
static void scenario_3_path_without_key_carries_nothing(void **state)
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
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 2);
}

static void scenario_4_registered_without_answer(void **state)
{
	lose_register(*state, RIG_REPLY_LOST);
}

static void scenario_5_lost_register_is_repeated(void **state)
{
	lose_register(*state, RIG_LOST);
}

/*
 * The only remaining key could have been registered after a fence. The LUN does not report which
 * path has it, but PRGENERATION shows that only registrations have happened.
 */
static void scenario_5_lost_register_is_no_fence(void **state)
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
static void scenario_6_another_key_on_our_path(void **state)
{
	struct rig *rig = *state;
	uint32_t login;

	rig_start(rig, 0, 1, 2);
	login = sim_unit_login(&rig->unit, &rig->nodes[A].paths[0].port);
	sim_unit_change(&rig->unit, login, SCSI_PR_REGISTER, 0, 0, KEY_A2);
	assert_int_equal(sim_unit_change(&rig->unit, login, SCSI_PR_REGISTER, 0, 0, KEY_A2), 0);
	sim_unit_logout(&rig->unit, login);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_false(admits(rig, A, 0));
	assert_true(admits(rig, A, 1));
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A2), 1);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_UNFENCE, 0), 0);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0));
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A2), 0);
}

/* An unfence allows overwriting other keys only for a limited time. */
static void scenario_6_another_key_comes_later(void **state)
{
	struct rig *rig = *state;
	uint32_t login;

	rig_start(rig, 0, 1, 2);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_UNFENCE, 0), 0);
	rig_down(rig, A, 0);
	login = sim_unit_login(&rig->unit, &rig->nodes[A].paths[0].port);
	/* consumes the unit attention */
	sim_unit_change(&rig->unit, login, SCSI_PR_REGISTER, 0, KEY_A, KEY_A2);
	assert_int_equal(sim_unit_change(&rig->unit, login, SCSI_PR_REGISTER, 0, KEY_A, KEY_A2), 0);
	sim_unit_logout(&rig->unit, login);
	rig_up(rig, A, 0);
	pass(rig, SETTLE_MS);
	assert_false(admits(rig, A, 0));
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A2), 1);
}

/* The restarted daemon has seen its key on the LUN. Then one path loses its registration. */
static void a_path_that_was_seen_is_registered_again_at_once(void **state)
{
	struct rig *rig = *state;
	uint32_t nexus;

	join_both(rig, 0);
	rig_crash(rig, A, true);
	rig_restart(rig, A, "");
	pass(rig, SETTLE_MS);
	nexus = rig->nodes[A].paths[0].nexus;
	assert_int_equal(sim_unit_change(&rig->unit, nexus, SCSI_PR_REGISTER, 0, KEY_A, 0), 0);
	sim_unit_nexus(&rig->unit, nexus)->robbed = true;
	assert_true(rig_write(rig, A));
	pass(rig, 100);
	assert_int_equal(sim_unit_key(&rig->unit, nexus), KEY_A);
	assert_true(admits(rig, A, 0));
}

static void scenario_7_unit_forgets_with_the_session(void **state)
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
static void scenario_7_keys_of_ended_sessions_are_swept(void **state)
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
		assert_in_range(sim_unit_count(&rig->unit, KEY_A), 2, 36);
		assert_in_range(sim_unit_count(&rig->unit, KEY_B), 2, 36);
		for (enum node node = A; node <= B; node++) {
			assert_int_equal(write_blocks(rig, node, 2), 2);
			assert_int_equal(rig_state(rig, node), DSM_RESERVATION_STATE_JOINED);
		}
	}
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
}

static void scenario_8_unit_remembers_the_port(void **state)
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
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 2);
}

/* Alternate between the two paths. */
static uint32_t choose_in_turn(void *owner, uint32_t count)
{
	uint32_t *turn = owner;

	return count == 2 ? (*turn)++ % 2 : 0;
}

/* RESERVATION CONFLICT on a registered path is a problem of that path, not a fence. */
static void scenario_9_registered_path_is_refused(void **state)
{
	struct rig *rig = *state;
	uint32_t turn = 0;

	rig_start(rig, SIM_LIO | SIM_ONE_WRITES, 1, 2);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	rig->choose = choose_in_turn;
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

static void scenario_10_without_keeping_over_power_loss(void **state)
{
	struct rig *rig = *state;

	rig_start(rig, SIM_TGT, 1, 2);
	rig->nodes[A].config.aptpl = true;
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_false(rig->unit.aptpl);
}

static void scenario_11_35_keeps_keys_over_power_loss(void **state)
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
	assert_int_equal(sim_unit_try(&rig->unit, login, &command), 0);
}

static void scenario_12_a_key_on_all_ports_is_taken_over_and_back(void **state)
{
	struct rig *rig = *state;
	uint32_t login;

	rig_start(rig, SIM_LIO | SIM_NO_FULL_STATUS, 1, 2);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	rig_down(rig, A, 0);
	login = sim_unit_login(&rig->unit, &rig->nodes[A].paths[0].port);
	assert_int_equal(sim_unit_change(&rig->unit, login, SCSI_PR_REGISTER, 0, KEY_A, 0), 0);
	register_all_ports(rig, login);
	sim_unit_logout(&rig->unit, login);
	rig_up(rig, A, 0);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 0);
}

static void scenario_13_one_key_for_all_ports(void **state)
{
	struct rig *rig = *state;

	join_both(rig, SIM_INITIATOR_REGISTERS);
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 1);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

static void scenario_14_no_room_for_another_key(void **state)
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
	assert_non_null(strstr(view.nexuses[1].reason, "room"));
}

static void scenario_15_more_keys_than_fit(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	rig->unit.crowd = 2000;
	pass(rig, 60000);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 0);
}

static void scenario_16_leaves_nothing_behind(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 0);
	assert_int_equal(write_blocks(rig, A, 10), 0);
	assert_true(dsm_reservation_blocked(rig->nodes[A].machine));
	assert_int_equal(write_blocks(rig, B, 10), 10);
}

/* A path that returns BUSY still has its key, so the leave must wait for it. */
static void scenario_16_left_is_without_a_key(void **state)
{
	const struct rig_plan busy = {
		.times = 2,
		.fate = RIG_ANSWERED,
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
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 0);
}

/*
 * A has registered, but not seen the key yet. The LUN restarts and hides it until its path is back.
 */
static void who_left_without_a_key_joins_anew(void **state)
{
	const struct dsm_reservation_order leave = { .verb = DSM_RESERVATION_LEAVE };
	const struct rig_flight *flight = &((struct rig *)*state)->nodes[A].flight;
	struct rig *rig = *state;

	rig_start(rig, SIM_LIO, 1, 2);
	rig->heads = true;
	rig->nodes[A].config.aptpl = true;
	bring_up(rig, A);
	while (sim_unit_count(&rig->unit, KEY_A) == 0 || flight->phase != RIG_SENT ||
	       flight->command.path_id != 2)
		pass(rig, 1);
	rig_power_cycle(rig);
	assert_true(rig_order(rig, A, &leave));
	rig_up(rig, A, 1);
	pass(rig, SETTLE_MS);
	assert_true(rig->nodes[A].done);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), 0);
	assert_int_equal(write_blocks(rig, A, 10), 10);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 2);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

/* Request a join at every moment while A is unregistering its keys. */
static void who_was_leaving_writes_with_a_key_only(void **state)
{
	const struct dsm_reservation_order join = { .verb = DSM_RESERVATION_JOIN };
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
		assert_true(rig_order(rig, A, &join));
		write_blocks(rig, A, 1);
		pass(rig, SETTLE_MS);
		assert_int_equal(sim_unit_count(&rig->unit, KEY_A), 2);
		assert_int_equal(write_blocks(rig, A, 10), 10);
	}
}

/*
 * A node without a key must not write to an unreserved LUN, unless it is configured not to reserve.
 */
static void scenario_16_without_a_key_nothing_is_written(void **state)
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
		scenario(scenario_1_registers_every_path),
		scenario(scenario_2_late_path_waits_for_its_key),
		scenario(scenario_3_path_without_key_carries_nothing),
		scenario(scenario_4_registered_without_answer),
		scenario(scenario_5_lost_register_is_repeated),
		scenario(scenario_5_lost_register_is_no_fence),
		scenario(scenario_6_another_key_on_our_path),
		scenario(scenario_6_another_key_comes_later),
		scenario(a_path_that_was_seen_is_registered_again_at_once),
		scenario(scenario_7_unit_forgets_with_the_session),
		scenario(scenario_7_keys_of_ended_sessions_are_swept),
		scenario(scenario_8_unit_remembers_the_port),
		scenario(scenario_9_registered_path_is_refused),
		scenario(scenario_10_without_keeping_over_power_loss),
		scenario(scenario_11_35_keeps_keys_over_power_loss),
		scenario(scenario_12_a_key_on_all_ports_is_taken_over_and_back),
		scenario(scenario_13_one_key_for_all_ports),
		scenario(scenario_14_no_room_for_another_key),
		scenario(scenario_15_more_keys_than_fit),
		scenario(scenario_16_leaves_nothing_behind),
		scenario(scenario_16_left_is_without_a_key),
		scenario(who_left_without_a_key_joins_anew),
		scenario(who_was_leaving_writes_with_a_key_only),
		scenario(scenario_16_without_a_key_nothing_is_written),
	};

	return cmocka_run_group_tests_name("reservation registers", tests, NULL, NULL);
}
