/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reservation holders, handover and rekeying. Scenario numbers are stable and never reused. */
#include <errno.h>
#include <string.h>

#include "base/array.h"

#include "scenario.h"

/* ---- the reservation ---- */

/* Join with type 5, where one path of node A is the holder. */
static void join_with_holder(struct fixture *fixture, uint32_t quirks)
{
	fixture_start(fixture, quirks, 2, 2);
	fixture->nodes[A].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	fixture->nodes[B].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
}

static void scenario_17_18_reserve_succeeds_if_already_reserved(void **state)
{
	struct fixture *fixture = *state;

	join_with_holder(fixture, 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_RESERVE, 0), 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_RESERVE, 0), 0);
	assert_int_equal(write_blocks(fixture, B, 10), 10);
}

static void scenario_19_release_keeps_registrations(void **state)
{
	struct fixture *fixture = *state;

	join_with_holder(fixture, 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_RELEASE, 0), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
}

/* A waiting initiator reserves the LUN before A has verified the release. */
static void scenario_19_release_succeeds_if_reserved_again(void **state)
{
	const struct dsm_reservation_request release = { .op = DSM_RESERVATION_RELEASE };
	struct fixture *fixture = *state;
	uint32_t other, status = 0;

	join_with_holder(fixture, 0);
	other = login_other_initiator(fixture);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, other, SCSI_PR_REGISTER, 0, 0, KEY_B), 0);
	assert_true(fixture_request(fixture, A, &release));
	for (uint64_t ms = 0; fixture->lun.type != SCSI_PR_TYPE_NONE && ms < ORDER_MS; ms++)
		pass(fixture, 1);
	assert_false(fixture->nodes[A].done);
	for (int i = 0; i < 2; i++) /* the first gets the unit attention of the release */
		status = sim_lun_pr_out(&fixture->lun, other, SCSI_PR_RESERVE,
					SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS, KEY_B, 0);
	assert_int_equal(status, 0);
	pass(fixture, SETTLE_MS);
	assert_true(fixture->nodes[A].done);
	assert_int_equal(fixture->nodes[A].result, 0);
}

static void release_after_holder_was_lost(struct fixture *fixture, uint32_t quirks)
{
	join_with_holder(fixture, quirks);
	for (size_t i = 0; i < 2; i++) {
		if (fixture->lun.registrations[0].port.relative_port ==
		    fixture->nodes[A].paths[i].port.relative_port)
			fixture_down(fixture, A, i);
	}
	/* Otherwise B would reserve the LUN again immediately. */
	fixture->nodes[B].config.reserve = false;
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_RELEASE, 0), 0);
	assert_int_equal(fixture->lun.type, SCSI_PR_TYPE_NONE);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	assert_int_equal(write_blocks(fixture, A, 20), 20);
	assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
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
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_LIO, 1, 2);
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	fixture_down(fixture, A, 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_RELEASE, 0), -EBUSY);
	assert_int_equal(submit_forced(fixture, A, DSM_RESERVATION_RELEASE), 0);
	assert_int_equal(fixture->lun.type, SCSI_PR_TYPE_NONE);
}

/* Crash at many points. Afterwards every path must be registered before it handles I/O. */
static void scenario_23_crash_during_reservation_move_recovers(void **state)
{
	const struct dsm_reservation_request release = { .op = DSM_RESERVATION_RELEASE };
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 1500; ms += 7) {
		join_with_holder(fixture, 0);
		fixture_down(fixture, A, 0);
		fixture_request(fixture, A, &release);
		pass(fixture, ms);
		fixture_crash(fixture, A, true);
		pass(fixture, 100);
		fixture_restart(fixture, A, "");
		bring_up(fixture, A);
		write_blocks(fixture, A, 5);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(write_blocks(fixture, A, 5), 5);
	}
}

/* Moving the reservation also removes A's other keys. A must distinguish that from a fence. */
static void scenario_24_fence_during_reservation_move_is_detected(void **state)
{
	const struct dsm_reservation_request release = { .op = DSM_RESERVATION_RELEASE };
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 1200; ms += 7) {
		join_with_holder(fixture, 0);
		fixture_down(fixture, A, 0);
		fixture_request(fixture, A, &release);
		pass(fixture, ms);
		if (fixture->lun.type == SCSI_PR_TYPE_NONE)
			break; /* already released, so A cannot be fenced */
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		bring_up(fixture, A);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	}
}

/* The LUN would return 5/26/04 or RESERVATION CONFLICT, so no RELEASE is sent. */
static void scenario_25_release_of_wrong_type_is_refused(void **state)
{
	const struct dsm_reservation_request other = {
		.op = DSM_RESERVATION_RELEASE,
		.type = SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS,
	};
	struct fixture *fixture = *state;
	uint32_t changes;

	join_with_holder(fixture, 0);
	changes = fixture->nodes[A].changes;
	assert_int_equal(submit_with(fixture, A, &other), -EBADE);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(fixture->nodes[A].changes, changes);
}

static void scenario_26_release_by_non_holder_is_refused(void **state)
{
	struct fixture *fixture = *state;

	join_with_holder(fixture, 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_RELEASE, 0), -EBADE);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
}

static void scenario_27_released_reservation_is_restored(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	assert_int_equal(submit_forced(fixture, B, DSM_RESERVATION_RELEASE), 0);
	write_blocks(fixture, A, 5);
	pass(fixture, 10000);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_ALL_REGISTRANTS);
}

/* A third node is fenced. Its daemon has crashed, but an application on it keeps writing. */
static void scenario_74_holder_leave_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < 3; i++) {
		fixture_start(fixture, quirks[i], 3, 2);
		for (size_t node = 0; node < 3; node++) {
			fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			bring_up(fixture, node);
			pass(fixture, SETTLE_MS);
		}
		fixture_crash(fixture, 2, true);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE,
						fixture_key(2, false)),
				 0);
		assert_true(fixture_request(fixture, A, &leave));
		while (!fixture->nodes[A].done) {
			pass(fixture, 1);
			assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		}
		assert_int_equal(fixture->nodes[A].result, 0);
		assert_int_equal(fixture_registrations(fixture, A), 0);
		assert_int_equal(write_blocks(fixture, 2, 10), 0);
		assert_int_equal(write_blocks(fixture, B, 10), 10);
		/* The last node does not wait for a next holder. */
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_LEAVE, 0), 0);
		assert_int_equal(fixture->lun.registration_count, 0);
	}
}

/* A's paths have just recovered, and the LUN does not report which of them has the key. */
static void holder_leave_after_reconnect_keeps_lun_reserved(void **state)
{
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	struct fixture *fixture = *state;

	join_with_holder(fixture, SIM_NO_FULL_STATUS);
	fixture_down(fixture, A, 0);
	fixture_down(fixture, A, 1);
	assert_true(fixture_request(fixture, A, &leave));
	bring_up(fixture, A);
	while (!fixture->nodes[A].done) {
		pass(fixture, 1);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
	assert_int_equal(fixture->nodes[A].result, 0);
	assert_int_equal(fixture_registrations(fixture, A), 0);
	assert_int_equal(write_blocks(fixture, B, 10), 10);
}

/* Before leaving, the holder moves the reservation to one path. That PREEMPT is lost. */
static void holder_leave_with_lost_preempt_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	const struct fixture_plan lost = {
		.times = 1,
		.fate = FIXTURE_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_PREEMPT,
	};
	struct fixture *fixture = *state;

	for (size_t i = 0; i < 3; i++) {
		join_with_holder(fixture, quirks[i]);
		fixture->nodes[A].config.command_timeout_ms = 1000;
		fixture_plan(fixture, &lost);
		assert_true(fixture_request(fixture, A, &leave));
		while (!fixture->nodes[A].done) {
			pass(fixture, 1);
			assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		}
		assert_int_equal(fixture->plans[0].times, 0);
		assert_int_equal(fixture->nodes[A].result, 0);
		assert_int_equal(fixture_registrations(fixture, A), 0);
	}
}

/*
 * A's key has replaced a probe key that a previous daemon left. The command that hands over the
 * reservation is lost, and the LUN does not report which path has the key.
 */
static void holder_leave_after_probe_key_keeps_lun_reserved(void **state)
{
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	const struct fixture_plan lost = {
		.times = 1,
		.fate = FIXTURE_LOST,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
	};
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_NO_FULL_STATUS, 2, 1);
	fixture->nodes[A].config.type = fixture->nodes[B].config.type =
		SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	fixture->nodes[A].config.command_timeout_ms = 1000;
	fixture_up(fixture, A, 0);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, fixture->nodes[A].paths[0].nexus,
					SCSI_PR_REGISTER, 0, 0, sim_probe_key(1, 0)),
			 0);
	pass(fixture, SETTLE_MS);
	bring_up(fixture, B);
	pass(fixture, SETTLE_MS);
	fixture_plan(fixture, &lost);
	assert_true(fixture_request(fixture, A, &leave));
	while (!fixture->nodes[A].done) {
		pass(fixture, 1);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
	assert_int_equal(fixture->plans[0].times, 0);
	assert_int_equal(fixture->nodes[A].result, 0);
	assert_int_equal(fixture_registrations(fixture, A), 0);
	assert_int_equal(write_blocks(fixture, B, 10), 10);
}

/* After A has moved the reservation to one path, a lost REGISTER of the other path is executed. */
static void holder_leave_with_late_register_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO, SIM_NO_FULL_STATUS };
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		const struct fixture_flight *flight = &fixture->nodes[A].flight;

		join_with_holder(fixture, quirks[i]);
		assert_true(fixture_request(fixture, A, &leave));
		while (flight->phase != FIXTURE_RESPONDING ||
		       flight->command.cdb[1] != SCSI_PR_PREEMPT)
			pass(fixture, 1);
		for (size_t k = 0; k < 2 && sim_lun_count(&fixture->lun, KEY_A) < 2; k++)
			while (sim_lun_pr_out(&fixture->lun, fixture->nodes[A].paths[k].nexus,
					      SCSI_PR_REGISTER, 0, 0, KEY_A) > SIM_CONFLICT)
				; /* retry after the unit attention of the PREEMPT */
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 2);
		while (!fixture->nodes[A].done) {
			pass(fixture, 1);
			assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		}
		assert_int_equal(fixture->nodes[A].result, 0);
		assert_int_equal(write_blocks(fixture, B, 10), 10);
	}
}

/*
 * B starts to join while A, the last node, leaves. Until B has reserved the LUN, it is unprotected,
 * as always between the last leave and the first join. A fenced third node keeps writing.
 */
static void join_during_last_leave_reserves_lun(void **state)
{
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 120; ms++) {
		fixture_start(fixture, 0, 3, 1);
		for (size_t node = 0; node < 3; node++)
			fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
		bring_up(fixture, A);
		bring_up(fixture, 2);
		pass(fixture, SETTLE_MS);
		fixture_crash(fixture, 2, true);
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_FENCE,
						fixture_key(2, false)),
				 0);
		fixture->nodes[A].disk_ms = 50; /* so that A reads the keys before B registers */
		assert_true(fixture_request(fixture, A, &leave));
		pass(fixture, ms);
		bring_up(fixture, B);
		for (int i = 0; i < 150; i++) {
			fixture_write(fixture, 2);
			pass(fixture, 1);
		}
		pass(fixture, ORDER_MS);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(fixture, 2, 10), 0);
		assert_int_equal(write_blocks(fixture, B, 10), 10);
	}
}

/* To leave, A preempts its own key. Its other path reports that unit attention at the next join. */
static void own_preempt_during_leave_is_not_a_fence(void **state)
{
	const struct fixture_plan unknown = {
		.times = 1,
		.fate = FIXTURE_INJECTED,
		.opcode = SCSI_PERSISTENT_RESERVE_OUT,
		.action = SCSI_PR_REGISTER,
		.response = { .status = SCSI_CHECK_CONDITION, .key = 2, .code = 0x0800 },
	};
	struct fixture *fixture = *state;

	join_with_holder(fixture, 0);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
	fixture_plan(fixture, &unknown);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), 0);
	assert_int_equal(fixture->plans[0].times, 0);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* Fail A's only path at every moment of the leave. A must be able to join again. */
static void join_succeeds_after_interrupted_leave(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 200; ms++) {
		fixture_start(fixture, quirks[ms % 3], 2, 1);
		for (size_t node = 0; node < 2; node++) {
			fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			bring_up(fixture, node);
			pass(fixture, SETTLE_MS);
		}
		fixture_crash(fixture, B, true); /* no node can become the next holder */
		assert_true(fixture_request(fixture, A, &leave));
		pass(fixture, ms);
		fixture_down(fixture, A, 0);
		pass(fixture, ORDER_MS);
		assert_true(fixture->nodes[A].done);
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_JOIN, 0), 0);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
	}
}

/* Crash A's daemon at every moment of the leave. Its sessions remain and could still write. */
static void node_crashed_during_leave_can_be_fenced(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO };
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 150; ms++) {
		fixture_start(fixture, quirks[ms % 3], 2, 1 + ms % 2);
		for (size_t node = 0; node < 2; node++) {
			fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			bring_up(fixture, node);
			pass(fixture, SETTLE_MS);
		}
		assert_true(fixture_request(fixture, A, &leave));
		pass(fixture, ms);
		fixture_crash(fixture, A, true);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A), 0);
		for (size_t i = 0; i < fixture->lun.registration_count; i++)
			assert_true(fixture->lun.registrations[i].key == KEY_B);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(fixture, B, 5), 5);
	}
}

/* A is the only node. Crash its daemon at every moment: the next daemon must finish the leave. */
static void restarted_daemon_completes_leave(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_LIO, SIM_NO_FULL_STATUS };
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 150; ms++) {
		fixture_start(fixture, quirks[ms % 3], 1, 1 + ms % 2);
		fixture->nodes[A].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
		bring_up(fixture, A);
		pass(fixture, SETTLE_MS);
		assert_true(fixture_request(fixture, A, &leave));
		pass(fixture, ms);
		fixture_crash(fixture, A, ms % 5 == 0);
		fixture_restart(fixture, A, "");
		bring_up(fixture, A);
		pass(fixture, 30000);
		if (fixture->nodes[A].disk.intent == DSM_RESERVATION_REGISTERED)
			continue; /* nothing was stored yet */
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_UNREGISTERED);
		assert_int_equal(fixture->lun.registration_count, 0);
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
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 100; ms++) {
		join_with_holder(fixture, quirks[ms % 2]);
		fixture_down(fixture, A, 1);
		fixture->lun.node_count = 2000;
		fixture->lun.generation += 2000;
		pass(fixture, 2 * SETTLE_MS);
		fixture_up(fixture, A, 1);
		pass(fixture, ms / 2);
		fixture_crash(fixture, A, true);
		fixture_restart(fixture, A, "");
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
	}
}

/*
 * A's keys do not fit into the list. The holder's path fails while another path is registered and a
 * third node is fenced. The reservation shows that A's older key was not preempted.
 */
static void holder_with_truncated_list_stays_joined(void **state)
{
	const uint64_t key_c = fixture_key(2, false);
	struct fixture *fixture = *state;
	uint32_t third;

	for (uint64_t ms = 0; ms < 30; ms++) {
		fixture_start(fixture, SIM_NO_FULL_STATUS, 2, 2);
		for (size_t node = 0; node < 2; node++) {
			fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			fixture_up(fixture, node, 0);
			pass(fixture, SETTLE_MS);
		}
		third = login_other_initiator(fixture);
		assert_int_equal(sim_lun_pr_out(&fixture->lun, third, SCSI_PR_REGISTER, 0, 0,
						key_c),
				 0);
		fixture->lun.node_count = 2000;
		fixture->lun.generation += 2000;
		pass(fixture, 2 * SETTLE_MS);
		fixture_up(fixture, A, 1);
		pass(fixture, ms);
		assert_int_equal(sim_lun_pr_out(&fixture->lun, third, SCSI_PR_PREEMPT,
						fixture->lun.type, key_c, key_c),
				 0);
		fixture_down(fixture, A, 0);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(fixture, A, 10), 10);
	}
}

/* B checks only once a minute. Until it takes over, unregistered initiators must not write. */
static void lun_stays_reserved_until_slow_peer_takes_over(void **state)
{
	struct fixture *fixture = *state;

	join_with_holder(fixture, 0);
	fixture->nodes[B].config.check_interval_ms = 60000;
	pass(fixture, SETTLE_MS);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	pass(fixture, 61000);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(fixture->lun.registration_count, sim_lun_count(&fixture->lun, KEY_B));
}

/* The keys of both nodes do not fit into the list. */
static void holder_leave_with_truncated_list_keeps_lun_reserved(void **state)
{
	static const uint32_t quirks[] = { 0, SIM_TGT, SIM_LIO, SIM_NO_FULL_STATUS };
	struct fixture *fixture = *state;

	for (size_t i = 0; i < ARRAY_SIZE(quirks); i++) {
		join_with_holder(fixture, quirks[i]);
		fixture->lun.node_count = 2000;
		fixture->lun.generation += 2000;
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_LEAVE, 0), 0);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
		assert_int_equal(write_blocks(fixture, B, 10), 10);
	}
}

/* A restarted daemon must leave when it knows that the holder's path has a key, but not which. */
static void holder_leave_right_after_restart_keeps_lun_reserved(void **state)
{
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 60; ms++) {
		fixture_start(fixture, SIM_NO_FULL_STATUS, 2, 2);
		for (size_t node = 0; node < 2; node++) {
			fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			fixture_up(fixture, node, 0);
			pass(fixture, SETTLE_MS);
		}
		fixture_crash(fixture, A, false);
		fixture_restart(fixture, A, "");
		bring_up(fixture, A);
		pass(fixture, ms);
		assert_true(fixture_request(fixture, A, &leave));
		pass(fixture, ORDER_MS);
		assert_int_equal(fixture->nodes[A].result, 0);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
}

/*
 * A third node is fenced while the holder is down, and the LUN does not report whose key was
 * removed. The holder therefore does not rejoin, but the other nodes depend on its reservation.
 */
static void holder_that_does_not_rejoin_keeps_lun_reserved(void **state)
{
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 60; ms++) {
		fixture_start(fixture, SIM_NO_FULL_STATUS, 3, 2);
		for (size_t node = 0; node < 3; node++) {
			fixture->nodes[node].config.type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
			bring_up(fixture, (enum node)node);
			pass(fixture, SETTLE_MS);
		}
		fixture_down(fixture, A, 1);
		pass(fixture, SETTLE_MS);
		fixture_up(fixture, A, 1);
		pass(fixture, ms);
		fixture_crash(fixture, A, false);
		assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE,
						fixture_key(2, false)),
				 0);
		fixture_restart(fixture, A, "boot 2");
		bring_up(fixture, A);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	}
}

/* ---- rekeying ---- */

static void change_key(struct fixture *fixture, enum node node, uint64_t key)
{
	fixture->nodes[node].config.key = key;
	fixture_configure(fixture, node);
}

static bool has_begun_to_leave(const struct dsm_reservation_record *record)
{
	return record->intent == DSM_RESERVATION_UNREGISTERED && !record->confirmed;
}

/*
 * The holder's daemon crashes while leaving, and restarts with another node ID, so the new key
 * holds the reservation. It then backs off because of a foreign key, but B depends on the
 * reservation.
 */
static void holder_backing_off_with_new_id_keeps_lun_reserved(void **state)
{
	const struct dsm_reservation_request leave = { .op = DSM_RESERVATION_LEAVE };
	const struct dsm_reservation_request join = { .op = DSM_RESERVATION_JOIN };
	struct fixture *fixture = *state;
	uint32_t other;

	join_with_holder(fixture, 0);
	other = login_other_initiator(fixture);
	fixture_down(fixture, A, 1);
	assert_true(fixture_request(fixture, A, &leave));
	for (int i = 0; i < SETTLE_MS && !has_begun_to_leave(&fixture->nodes[A].disk); i++)
		pass(fixture, 1);
	fixture_crash(fixture, A, false);
	change_key(fixture, A, KEY_A2);
	fixture_restart(fixture, A, "");
	assert_true(fixture_request(fixture, A, &join));
	fixture_up(fixture, A, 0);
	for (int i = 0; i < SETTLE_MS && sim_lun_count(&fixture->lun, KEY_A2) == 0; i++)
		pass(fixture, 1);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A2), 1);
	assert_int_equal(sim_lun_pr_out(&fixture->lun, other, SCSI_PR_REGISTER, 0, 0,
					0x1122334455660003),
			 0);
	pass(fixture, 2 * SETTLE_MS);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(write_blocks(fixture, B, 10), 10);
}

static void scenario_28_rekey_replaces_key_on_all_paths(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	change_key(fixture, A, KEY_A2);
	assert_int_equal(write_blocks(fixture, A, 5), 5);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_REKEY, 0), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A2), 2);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

/* A path that is down would keep the old key, which a fence of the new key would not remove. */
static void scenario_29_rekey_with_path_down_needs_force(void **state)
{
	struct fixture *fixture = *state;

	join_both(fixture, 0);
	fixture_down(fixture, A, 1);
	change_key(fixture, A, KEY_A2);
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_REKEY, 0), -EBUSY);
	assert_int_equal(submit_forced(fixture, A, DSM_RESERVATION_REKEY), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	assert_int_equal(submit_request(fixture, B, DSM_RESERVATION_FENCE, KEY_A2), 0);
	fixture_up(fixture, A, 1);
	assert_int_equal(write_blocks(fixture, A, 20), 0);
	pass(fixture, SETTLE_MS);
	assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_FENCED);
}

/* After a restart, the LUN hides the APTPL key of a path until that path logs in. */
static void unfence_removes_key_of_previous_node_id(void **state)
{
	struct dsm_reservation_view view;
	struct fixture *fixture = *state;

	fixture_start(fixture, SIM_LIO, 1, 2);
	fixture->nodes[A].config.aptpl = true;
	bring_up(fixture, A);
	pass(fixture, SETTLE_MS);
	fixture_power_cycle(fixture);
	fixture_up(fixture, A, 0);
	pass(fixture, SETTLE_MS);
	change_key(fixture, A, KEY_A2);
	assert_int_equal(submit_forced(fixture, A, DSM_RESERVATION_REKEY), 0);
	fixture_up(fixture, A, 1);
	pass(fixture, SETTLE_MS);
	assert_true(admits(fixture, A, 0) && !admits(fixture, A, 1));
	dsm_reservation_view(fixture->nodes[A].machine, &view);
	assert_non_null(strstr(view.nexuses[1].reason, "`pathctl pr unfence`"));
	assert_int_equal(submit_request(fixture, A, DSM_RESERVATION_UNFENCE, 0), 0);
	pass(fixture, SETTLE_MS);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	assert_true(admits(fixture, A, 0) && admits(fixture, A, 1));
}

static void scenario_30_rekey_with_holder_down_keeps_reservation(void **state)
{
	struct fixture *fixture = *state;

	join_with_holder(fixture, 0);
	fixture_down(fixture, A, 0);
	change_key(fixture, A, KEY_A2);
	assert_int_equal(submit_forced(fixture, A, DSM_RESERVATION_REKEY), 0);
	assert_int_equal(sim_lun_count(&fixture->lun, KEY_A), 0);
	assert_int_equal(fixture->lun.type, SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS);
	assert_int_equal(write_blocks(fixture, A, 10), 10);
}

static void scenario_31_crash_during_rekey_leaves_no_mixed_keys(void **state)
{
	const struct dsm_reservation_request rekey = { .op = DSM_RESERVATION_REKEY };
	struct fixture *fixture = *state;

	for (uint64_t ms = 0; ms < 60; ms++) {
		join_both(fixture, 0);
		change_key(fixture, A, KEY_A2);
		fixture_request(fixture, A, &rekey);
		pass(fixture, ms);
		fixture_crash(fixture, A, false);
		fixture_restart(fixture, A, "");
		bring_up(fixture, A);
		pass(fixture, 2 * SETTLE_MS);
		assert_int_equal(fixture_state(fixture, A), DSM_RESERVATION_STATE_JOINED);
		assert_int_equal(sim_lun_count(&fixture->lun, KEY_A) +
					 sim_lun_count(&fixture->lun, KEY_A2),
				 2);
		assert_true(sim_lun_count(&fixture->lun, KEY_A) != 1);
		assert_int_equal(write_blocks(fixture, A, 5), 5);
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
