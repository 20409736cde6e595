/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reservation holders, handover and rekeying. Scenario numbers are stable and never reused. */
#include <errno.h>
#include <string.h>

#include "base/array.h"

#include "scenario.h"

/* ---- the reservation ---- */

/* Join with type 5, where one path of node A is the holder. */
static void join_with_holder(struct rig *rig, uint32_t quirks)
{
	rig_start(rig, quirks, 2, 2);
	rig->nodes[A].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	rig->nodes[B].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	bring_up(rig, B);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
}

static void scenario_17_18_reserve_succeeds_if_already_reserved(void **state)
{
	struct rig *rig = *state;

	join_with_holder(rig, 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_RESERVE, 0), 0);
	assert_int_equal(tell(rig, B, DSM_RESERVATION_RESERVE, 0), 0);
	assert_int_equal(write_blocks(rig, B, 10), 10);
}

static void scenario_19_release_keeps_registrations(void **state)
{
	struct rig *rig = *state;

	join_with_holder(rig, 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_RELEASE, 0), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 2);
}

/* A waiting initiator reserves the LUN before A has verified the release. */
static void scenario_19_release_succeeds_if_reserved_again(void **state)
{
	const struct dsm_reservation_request release = { .verb = DSM_RESERVATION_RELEASE };
	struct rig *rig = *state;
	uint32_t other, status = 0;

	join_with_holder(rig, 0);
	other = login_other_initiator(rig);
	assert_int_equal(sim_lun_pr_out(&rig->unit, other, SCSI_PR_REGISTER, 0, 0, KEY_B), 0);
	assert_true(rig_request(rig, A, &release));
	for (uint64_t ms = 0; rig->unit.type != SCSI_PR_TYPE_NONE && ms < ORDER_MS; ms++)
		pass(rig, 1);
	assert_false(rig->nodes[A].done);
	for (int i = 0; i < 2; i++) /* the first gets the unit attention of the release */
		status = sim_lun_pr_out(&rig->unit, other, SCSI_PR_RESERVE,
					SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS, KEY_B, 0);
	assert_int_equal(status, 0);
	pass(rig, SETTLE_MS);
	assert_true(rig->nodes[A].done);
	assert_int_equal(rig->nodes[A].result, 0);
}

static void release_after_holder_was_lost(struct rig *rig, uint32_t quirks)
{
	join_with_holder(rig, quirks);
	for (size_t i = 0; i < 2; i++) {
		if (rig->unit.registrations[0].port.relative_port ==
		    rig->nodes[A].paths[i].port.relative_port)
			rig_down(rig, A, i);
	}
	/* Otherwise B would reserve the LUN again immediately. */
	rig->nodes[B].config.reserve = false;
	assert_int_equal(tell(rig, B, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_RELEASE, 0), 0);
	assert_int_equal(rig->unit.type, SCSI_PR_TYPE_NONE);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	assert_int_equal(write_blocks(rig, A, 20), 20);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
}

static void scenario_20_release_succeeds_with_holder_path_down(void **state)
{
	release_after_holder_was_lost(*state, 0);
}

static void scenario_21_release_succeeds_with_stale_holder_key(void **state)
{
	release_after_holder_was_lost(*state, SIM_TGT);
}

static void scenario_22_all_registrants_release_needs_force(void **state)
{
	struct rig *rig = *state;

	rig_start(rig, SIM_LIO, 1, 2);
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	rig_down(rig, A, 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_RELEASE, 0), -EBUSY);
	assert_int_equal(tell_force(rig, A, DSM_RESERVATION_RELEASE), 0);
	assert_int_equal(rig->unit.type, SCSI_PR_TYPE_NONE);
}

/* Crash at many points. Afterwards every path must be registered before it handles I/O. */
static void scenario_23_crash_during_reservation_move_recovers(void **state)
{
	const struct dsm_reservation_request release = { .verb = DSM_RESERVATION_RELEASE };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 1500; ms += 7) {
		join_with_holder(rig, 0);
		rig_down(rig, A, 0);
		rig_request(rig, A, &release);
		pass(rig, ms);
		rig_crash(rig, A, true);
		pass(rig, 100);
		rig_restart(rig, A, "");
		bring_up(rig, A);
		write_blocks(rig, A, 5);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(write_blocks(rig, A, 5), 5);
	}
}

/* Moving the reservation also removes A's other keys. A must distinguish that from a fence. */
static void scenario_24_fence_during_reservation_move_is_detected(void **state)
{
	const struct dsm_reservation_request release = { .verb = DSM_RESERVATION_RELEASE };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 1200; ms += 7) {
		join_with_holder(rig, 0);
		rig_down(rig, A, 0);
		rig_request(rig, A, &release);
		pass(rig, ms);
		if (rig->unit.type == SCSI_PR_TYPE_NONE)
			break; /* already released, so A cannot be fenced */
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		bring_up(rig, A);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
	}
}

/* The LUN would return 5/26/04 or RESERVATION CONFLICT, so no RELEASE is sent. */
static void scenario_25_release_of_wrong_type_is_refused(void **state)
{
	const struct dsm_reservation_request other = {
		.verb = DSM_RESERVATION_RELEASE,
		.type = SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS,
	};
	struct rig *rig = *state;
	uint32_t changes;

	join_with_holder(rig, 0);
	changes = rig->nodes[A].changes;
	assert_int_equal(tell_with(rig, A, &other), -EBADE);
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(rig->nodes[A].changes, changes);
}

static void scenario_26_release_by_non_holder_is_refused(void **state)
{
	struct rig *rig = *state;

	join_with_holder(rig, 0);
	assert_int_equal(tell(rig, B, DSM_RESERVATION_RELEASE, 0), -EBADE);
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
}

static void scenario_27_released_reservation_is_restored(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	assert_int_equal(tell_force(rig, B, DSM_RESERVATION_RELEASE), 0);
	write_blocks(rig, A, 5);
	pass(rig, 10000);
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS);
}

/* A third node is fenced. Its daemon has crashed, but an application on it keeps writing. */
static void scenario_74_holder_leave_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	struct rig *rig = *state;

	for (size_t i = 0; i < 3; i++) {
		rig_start(rig, quirks[i], 3, 2);
		for (size_t node = 0; node < 3; node++) {
			rig->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			bring_up(rig, node);
			pass(rig, SETTLE_MS);
		}
		rig_crash(rig, 2, true);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, rig_key(2, false)), 0);
		assert_true(rig_request(rig, A, &leave));
		while (!rig->nodes[A].done) {
			pass(rig, 1);
			assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		}
		assert_int_equal(rig->nodes[A].result, 0);
		assert_int_equal(rig_registrations(rig, A), 0);
		assert_int_equal(write_blocks(rig, 2, 10), 0);
		assert_int_equal(write_blocks(rig, B, 10), 10);
		/* The last node does not wait for a next holder. */
		assert_int_equal(tell(rig, B, DSM_RESERVATION_LEAVE, 0), 0);
		assert_int_equal(rig->unit.registration_count, 0);
	}
}

/* A's paths have just recovered, and the LUN does not report which of them has the key. */
static void holder_leave_after_reconnect_keeps_lun_reserved(void **state)
{
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	struct rig *rig = *state;

	join_with_holder(rig, SIM_NO_FULL_STATUS);
	rig_down(rig, A, 0);
	rig_down(rig, A, 1);
	assert_true(rig_request(rig, A, &leave));
	bring_up(rig, A);
	while (!rig->nodes[A].done) {
		pass(rig, 1);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
	assert_int_equal(rig->nodes[A].result, 0);
	assert_int_equal(rig_registrations(rig, A), 0);
	assert_int_equal(write_blocks(rig, B, 10), 10);
}

/* Before leaving, the holder moves the reservation to one path. That PREEMPT is lost. */
static void holder_leave_with_lost_preempt_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	const struct rig_plan lost = {
		.times = 1,
		.fate = RIG_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_PREEMPT,
	};
	struct rig *rig = *state;

	for (size_t i = 0; i < 3; i++) {
		join_with_holder(rig, quirks[i]);
		rig->nodes[A].config.command_timeout_ms = 1000;
		rig_plan(rig, &lost);
		assert_true(rig_request(rig, A, &leave));
		while (!rig->nodes[A].done) {
			pass(rig, 1);
			assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		}
		assert_int_equal(rig->plans[0].times, 0);
		assert_int_equal(rig->nodes[A].result, 0);
		assert_int_equal(rig_registrations(rig, A), 0);
	}
}

/*
 * A's key has replaced a probe key that a previous daemon left. The command that hands over the
 * reservation is lost, and the LUN does not report which path has the key.
 */
static void holder_leave_after_probe_key_keeps_lun_reserved(void **state)
{
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	const struct rig_plan lost = {
		.times = 1,
		.fate = RIG_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
	};
	struct rig *rig = *state;

	rig_start(rig, SIM_NO_FULL_STATUS, 2, 1);
	rig->nodes[A].config.type = rig->nodes[B].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	rig->nodes[A].config.command_timeout_ms = 1000;
	rig_up(rig, A, 0);
	assert_int_equal(sim_lun_pr_out(&rig->unit, rig->nodes[A].paths[0].nexus, SCSI_PR_REGISTER,
					0, 0, reservation_probe_key(1, 0)),
			 0);
	pass(rig, SETTLE_MS);
	bring_up(rig, B);
	pass(rig, SETTLE_MS);
	rig_plan(rig, &lost);
	assert_true(rig_request(rig, A, &leave));
	while (!rig->nodes[A].done) {
		pass(rig, 1);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
	assert_int_equal(rig->plans[0].times, 0);
	assert_int_equal(rig->nodes[A].result, 0);
	assert_int_equal(rig_registrations(rig, A), 0);
	assert_int_equal(write_blocks(rig, B, 10), 10);
}

/* After A has moved the reservation to one path, a lost REGISTER of the other path is executed. */
static void holder_leave_with_late_register_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO, SIM_NO_FULL_STATUS };
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		const struct rig_flight *flight = &rig->nodes[A].flight;

		join_with_holder(rig, quirks[i]);
		assert_true(rig_request(rig, A, &leave));
		while (flight->phase != RIG_RESPONDING || flight->command.cdb[1] != SCSI_PR_PREEMPT)
			pass(rig, 1);
		for (size_t k = 0; k < 2 && sim_lun_count(&rig->unit, KEY_A) < 2; k++)
			while (sim_lun_pr_out(&rig->unit, rig->nodes[A].paths[k].nexus,
					      SCSI_PR_REGISTER, 0, 0, KEY_A) > SIM_CONFLICT)
				; /* retry after the unit attention of the PREEMPT */
		assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 2);
		while (!rig->nodes[A].done) {
			pass(rig, 1);
			assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		}
		assert_int_equal(rig->nodes[A].result, 0);
		assert_int_equal(write_blocks(rig, B, 10), 10);
	}
}

/*
 * B starts to join while A, the last node, leaves. Until B has reserved the LUN, it is unprotected,
 * as always between the last leave and the first join. A fenced third node keeps writing.
 */
static void join_during_last_leave_reserves_lun(void **state)
{
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 120; ms++) {
		rig_start(rig, 0, 3, 1);
		for (size_t node = 0; node < 3; node++)
			rig->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
		bring_up(rig, A);
		bring_up(rig, 2);
		pass(rig, SETTLE_MS);
		rig_crash(rig, 2, true);
		assert_int_equal(tell(rig, A, DSM_RESERVATION_FENCE, rig_key(2, false)), 0);
		rig->nodes[A].disk_ms = 50; /* so that A reads the keys before B registers */
		assert_true(rig_request(rig, A, &leave));
		pass(rig, ms);
		bring_up(rig, B);
		for (int i = 0; i < 150; i++) {
			rig_write(rig, 2);
			pass(rig, 1);
		}
		pass(rig, ORDER_MS);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(rig, 2, 10), 0);
		assert_int_equal(write_blocks(rig, B, 10), 10);
	}
}

/* To leave, A preempts its own key. Its other path reports that unit attention at the next join. */
static void own_preempt_during_leave_is_not_a_fence(void **state)
{
	const struct rig_plan unknown = {
		.times = 1,
		.fate = RIG_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.answer = { .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x0800 },
	};
	struct rig *rig = *state;

	join_with_holder(rig, 0);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	rig_plan(rig, &unknown);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), 0);
	assert_int_equal(rig->plans[0].times, 0);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

/* Fail A's only path at every moment of the leave. A must be able to join again. */
static void join_succeeds_after_interrupted_leave(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 200; ms++) {
		rig_start(rig, quirks[ms % 3], 2, 1);
		for (size_t node = 0; node < 2; node++) {
			rig->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			bring_up(rig, node);
			pass(rig, SETTLE_MS);
		}
		rig_crash(rig, B, true); /* no node can become the next holder */
		assert_true(rig_request(rig, A, &leave));
		pass(rig, ms);
		rig_down(rig, A, 0);
		pass(rig, ORDER_MS);
		assert_true(rig->nodes[A].done);
		bring_up(rig, A);
		pass(rig, SETTLE_MS);
		assert_int_equal(tell(rig, A, DSM_RESERVATION_JOIN, 0), 0);
		assert_int_equal(write_blocks(rig, A, 10), 10);
	}
}

/* Crash A's daemon at every moment of the leave. Its sessions remain and could still write. */
static void node_crashed_during_leave_can_be_fenced(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 150; ms++) {
		rig_start(rig, quirks[ms % 3], 2, 1 + ms % 2);
		for (size_t node = 0; node < 2; node++) {
			rig->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			bring_up(rig, node);
			pass(rig, SETTLE_MS);
		}
		assert_true(rig_request(rig, A, &leave));
		pass(rig, ms);
		rig_crash(rig, A, true);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		for (size_t i = 0; i < rig->unit.registration_count; i++)
			assert_true(rig->unit.registrations[i].key == KEY_B);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(rig, B, 5), 5);
	}
}

/* A is the only node. Crash its daemon at every moment: the next daemon must finish the leave. */
static void restarted_daemon_completes_leave(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO, SIM_NO_FULL_STATUS };
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 150; ms++) {
		rig_start(rig, quirks[ms % 3], 1, 1 + ms % 2);
		rig->nodes[A].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
		bring_up(rig, A);
		pass(rig, SETTLE_MS);
		assert_true(rig_request(rig, A, &leave));
		pass(rig, ms);
		rig_crash(rig, A, ms % 5 == 0);
		rig_restart(rig, A, "");
		bring_up(rig, A);
		pass(rig, 30000);
		if (rig->nodes[A].disk.intent == DSM_RESERVATION_IN)
			continue; /* nothing was stored yet */
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_LEFT);
		assert_int_equal(rig->unit.registration_count, 0);
	}
}

/*
 * A's keys do not fit into the list, and the LUN has no READ FULL STATUS. The daemon crashes just
 * after registering another path. Unregistering that key could remove the holder's registration,
 * and release the reservation.
 */
static void crash_with_truncated_list_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { SIM_NO_FULL_STATUS, SIM_TGT };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 100; ms++) {
		join_with_holder(rig, quirks[ms % 2]);
		rig_down(rig, A, 1);
		rig->unit.crowd = 2000;
		rig->unit.generation += 2000;
		pass(rig, 2 * SETTLE_MS);
		rig_up(rig, A, 1);
		pass(rig, ms / 2);
		rig_crash(rig, A, true);
		rig_restart(rig, A, "");
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(rig, A, 10), 10);
	}
}

/*
 * A's keys do not fit into the list. The holder's path fails while another path is registered and a
 * third node is fenced. The reservation shows that A's older key was not preempted.
 */
static void holder_with_truncated_list_stays_joined(void **state)
{
	const uint64_t key_c = rig_key(2, false);
	struct rig *rig = *state;
	uint32_t third;

	for (uint64_t ms = 0; ms < 30; ms++) {
		rig_start(rig, SIM_NO_FULL_STATUS, 2, 2);
		for (size_t node = 0; node < 2; node++) {
			rig->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			rig_up(rig, node, 0);
			pass(rig, SETTLE_MS);
		}
		third = login_other_initiator(rig);
		assert_int_equal(sim_lun_pr_out(&rig->unit, third, SCSI_PR_REGISTER, 0, 0, key_c),
				 0);
		rig->unit.crowd = 2000;
		rig->unit.generation += 2000;
		pass(rig, 2 * SETTLE_MS);
		rig_up(rig, A, 1);
		pass(rig, ms);
		assert_int_equal(sim_lun_pr_out(&rig->unit, third, SCSI_PR_PREEMPT, rig->unit.type,
						key_c, key_c),
				 0);
		rig_down(rig, A, 0);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(rig, A, 10), 10);
	}
}

/* B checks only once a minute. Until it takes over, unregistered initiators must not write. */
static void lun_stays_reserved_until_slow_peer_takes_over(void **state)
{
	struct rig *rig = *state;

	join_with_holder(rig, 0);
	rig->nodes[B].config.check_interval_ms = 60000;
	pass(rig, SETTLE_MS);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	pass(rig, 61000);
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(rig->unit.registration_count, sim_lun_count(&rig->unit, KEY_B));
}

/* The keys of both nodes do not fit into the list. */
static void holder_leave_with_truncated_list_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO, SIM_NO_FULL_STATUS };
	struct rig *rig = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_with_holder(rig, quirks[i]);
		rig->unit.crowd = 2000;
		rig->unit.generation += 2000;
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(tell(rig, A, DSM_RESERVATION_LEAVE, 0), 0);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(rig, B, 10), 10);
	}
}

/* A restarted daemon must leave when it knows that the holder's path has a key, but not which. */
static void holder_leave_right_after_restart_keeps_lun_reserved(void **state)
{
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 60; ms++) {
		rig_start(rig, SIM_NO_FULL_STATUS, 2, 2);
		for (size_t node = 0; node < 2; node++) {
			rig->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			rig_up(rig, node, 0);
			pass(rig, SETTLE_MS);
		}
		rig_crash(rig, A, false);
		rig_restart(rig, A, "");
		bring_up(rig, A);
		pass(rig, ms);
		assert_true(rig_request(rig, A, &leave));
		pass(rig, ORDER_MS);
		assert_int_equal(rig->nodes[A].result, 0);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
}

/*
 * A third node is fenced while the holder is down, and the LUN does not report whose key was
 * removed. The holder therefore does not rejoin, but the other nodes depend on its reservation.
 */
static void holder_that_does_not_rejoin_keeps_lun_reserved(void **state)
{
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 60; ms++) {
		rig_start(rig, SIM_NO_FULL_STATUS, 3, 2);
		for (size_t node = 0; node < 3; node++) {
			rig->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			bring_up(rig, (enum node)node);
			pass(rig, SETTLE_MS);
		}
		rig_down(rig, A, 1);
		pass(rig, SETTLE_MS);
		rig_up(rig, A, 1);
		pass(rig, ms);
		rig_crash(rig, A, false);
		assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, rig_key(2, false)), 0);
		rig_restart(rig, A, "boot 2");
		bring_up(rig, A);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
}

/* ---- rekeying ---- */

static void change_key(struct rig *rig, enum node node, uint64_t key)
{
	rig->nodes[node].config.key = key;
	rig_configure(rig, node);
}

static bool has_begun_to_leave(const struct dsm_reservation_record *record)
{
	return record->intent == DSM_RESERVATION_OUT && !record->confirmed;
}

/*
 * The holder's daemon crashes while leaving, and restarts with another node ID, so the new key
 * holds the reservation. It then backs off because of a foreign key, but B depends on the
 * reservation.
 */
static void holder_backing_off_with_new_id_keeps_lun_reserved(void **state)
{
	const struct dsm_reservation_request leave = { .verb = DSM_RESERVATION_LEAVE };
	const struct dsm_reservation_request join = { .verb = DSM_RESERVATION_JOIN };
	struct rig *rig = *state;
	uint32_t other;

	join_with_holder(rig, 0);
	other = login_other_initiator(rig);
	rig_down(rig, A, 1);
	assert_true(rig_request(rig, A, &leave));
	for (int i = 0; i < SETTLE_MS && !has_begun_to_leave(&rig->nodes[A].disk); i++)
		pass(rig, 1);
	rig_crash(rig, A, false);
	change_key(rig, A, KEY_A2);
	rig_restart(rig, A, "");
	assert_true(rig_request(rig, A, &join));
	rig_up(rig, A, 0);
	for (int i = 0; i < SETTLE_MS && sim_lun_count(&rig->unit, KEY_A2) == 0; i++)
		pass(rig, 1);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A2), 1);
	assert_int_equal(sim_lun_pr_out(&rig->unit, other, SCSI_PR_REGISTER, 0, 0,
					0x1122334455660003),
			 0);
	pass(rig, 2 * SETTLE_MS);
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(write_blocks(rig, B, 10), 10);
}

static void scenario_28_rekey_replaces_key_on_all_paths(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	change_key(rig, A, KEY_A2);
	assert_int_equal(write_blocks(rig, A, 5), 5);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_REKEY, 0), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A2), 2);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

/* A path that is down would keep the old key, which a fence of the new key would not remove. */
static void scenario_29_rekey_with_path_down_needs_force(void **state)
{
	struct rig *rig = *state;

	join_both(rig, 0);
	rig_down(rig, A, 1);
	change_key(rig, A, KEY_A2);
	assert_int_equal(tell(rig, A, DSM_RESERVATION_REKEY, 0), -EBUSY);
	assert_int_equal(tell_force(rig, A, DSM_RESERVATION_REKEY), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
	assert_int_equal(tell(rig, B, DSM_RESERVATION_FENCE, KEY_A2), 0);
	rig_up(rig, A, 1);
	assert_int_equal(write_blocks(rig, A, 20), 0);
	pass(rig, SETTLE_MS);
	assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_FENCED);
}

/* After a restart, the LUN hides the APTPL key of a path until that path logs in. */
static void unfence_removes_key_of_previous_node_id(void **state)
{
	struct dsm_reservation_view view;
	struct rig *rig = *state;

	rig_start(rig, SIM_LIO, 1, 2);
	rig->nodes[A].config.aptpl = true;
	bring_up(rig, A);
	pass(rig, SETTLE_MS);
	rig_power_cycle(rig);
	rig_up(rig, A, 0);
	pass(rig, SETTLE_MS);
	change_key(rig, A, KEY_A2);
	assert_int_equal(tell_force(rig, A, DSM_RESERVATION_REKEY), 0);
	rig_up(rig, A, 1);
	pass(rig, SETTLE_MS);
	assert_true(admits(rig, A, 0) && !admits(rig, A, 1));
	dsm_reservation_view(rig->nodes[A].machine, &view);
	assert_non_null(strstr(view.nexuses[1].reason, "`pathctl pr unfence`"));
	assert_int_equal(tell(rig, A, DSM_RESERVATION_UNFENCE, 0), 0);
	pass(rig, SETTLE_MS);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
	assert_true(admits(rig, A, 0) && admits(rig, A, 1));
}

static void scenario_30_rekey_with_holder_down_keeps_reservation(void **state)
{
	struct rig *rig = *state;

	join_with_holder(rig, 0);
	rig_down(rig, A, 0);
	change_key(rig, A, KEY_A2);
	assert_int_equal(tell_force(rig, A, DSM_RESERVATION_REKEY), 0);
	assert_int_equal(sim_lun_count(&rig->unit, KEY_A), 0);
	assert_int_equal(rig->unit.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(write_blocks(rig, A, 10), 10);
}

static void scenario_31_crash_during_rekey_leaves_no_mixed_keys(void **state)
{
	const struct dsm_reservation_request rekey = { .verb = DSM_RESERVATION_REKEY };
	struct rig *rig = *state;

	for (uint64_t ms = 0; ms < 60; ms++) {
		join_both(rig, 0);
		change_key(rig, A, KEY_A2);
		rig_request(rig, A, &rekey);
		pass(rig, ms);
		rig_crash(rig, A, false);
		rig_restart(rig, A, "");
		bring_up(rig, A);
		pass(rig, 2 * SETTLE_MS);
		assert_int_equal(rig_state(rig, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(sim_lun_count(&rig->unit, KEY_A) +
					 sim_lun_count(&rig->unit, KEY_A2),
				 2);
		assert_true(sim_lun_count(&rig->unit, KEY_A) != 1);
		assert_int_equal(write_blocks(rig, A, 5), 5);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		scenario(scenario_17_18_reserve_succeeds_if_already_reserved),
		scenario(scenario_19_release_keeps_registrations),
		scenario(scenario_19_release_succeeds_if_reserved_again),
		scenario(scenario_20_release_succeeds_with_holder_path_down),
		scenario(scenario_21_release_succeeds_with_stale_holder_key),
		scenario(scenario_22_all_registrants_release_needs_force),
		scenario(scenario_23_crash_during_reservation_move_recovers),
		scenario(scenario_24_fence_during_reservation_move_is_detected),
		scenario(scenario_25_release_of_wrong_type_is_refused),
		scenario(scenario_26_release_by_non_holder_is_refused),
		scenario(scenario_27_released_reservation_is_restored),
		scenario(scenario_74_holder_leave_keeps_lun_reserved),
		scenario(holder_leave_after_reconnect_keeps_lun_reserved),
		scenario(holder_leave_with_lost_preempt_keeps_lun_reserved),
		scenario(holder_leave_after_probe_key_keeps_lun_reserved),
		scenario(holder_leave_with_late_register_keeps_lun_reserved),
		scenario(join_during_last_leave_reserves_lun),
		scenario(own_preempt_during_leave_is_not_a_fence),
		scenario(join_succeeds_after_interrupted_leave),
		scenario(node_crashed_during_leave_can_be_fenced),
		scenario(restarted_daemon_completes_leave),
		scenario(crash_with_truncated_list_keeps_lun_reserved),
		scenario(holder_with_truncated_list_stays_joined),
		scenario(lun_stays_reserved_until_slow_peer_takes_over),
		scenario(holder_leave_with_truncated_list_keeps_lun_reserved),
		scenario(holder_leave_right_after_restart_keeps_lun_reserved),
		scenario(holder_that_does_not_rejoin_keeps_lun_reserved),
		scenario(holder_backing_off_with_new_id_keeps_lun_reserved),
		scenario(scenario_28_rekey_replaces_key_on_all_paths),
		scenario(scenario_29_rekey_with_path_down_needs_force),
		scenario(unfence_removes_key_of_previous_node_id),
		scenario(scenario_30_rekey_with_holder_down_keeps_reservation),
		scenario(scenario_31_crash_during_rekey_leaves_no_mixed_keys),
	};

	return cmocka_run_group_tests_name("reservation holders", tests, NULL, NULL);
}
