/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of reservation requests that apply to all maps, mostly fences. */
#include <errno.h>

#include "base/array.h"
#include "manager-reserve-steps.h"
#include "core/internal.h"
#include "manager-fixture-interface.h"

#define FOREIGN_KEY 0x1122334455660001

/* ---- requests for all maps ---- */

static void fence_preempts_in_wwid_order(void **state)
{
	const struct dsm_reservation_request fence = {
		.verb = DSM_RESERVATION_FENCE,
		.key = rig_node_key(2),
	};
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	run_reservation_request(&fence, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_int_equal(reserve->preempt_count, 3);
	assert_int_equal(reserve->preempted[0], 2);
	assert_int_equal(reserve->preempted[1], 1);
	assert_int_equal(reserve->preempted[2], 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
	assert_true(has_event_text("fence of node 2 by the test: node 2 has no key any more"));
}

static bool one_key_was_preempted(struct rig *rig)
{
	return reserve->preempt_count == 1;
}

static bool two_are_held(struct rig *rig)
{
	return reserve->held == 2;
}

/* Start a fence, execute its first PREEMPT and hold the following ones. */
static void preempt_first_key(struct rig_command_result *answer)
{
	const struct manager_reservation_request fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
	};
	const struct manager_reply reply = rig_reply(answer);

	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &fence, &reply, NULL),
			 0);
	rig_run(reserve->rig, is_held);
	run_event_loop_ms(100);
	assert_int_equal(reserve->held, 1);
	rig_reserve_pass_one(reserve);
	rig_run(reserve->rig, one_key_was_preempted);
}

/* The first key may be stale, and another node may be fencing this node on the remaining LUNs. */
static void fence_preempts_one_lun_at_a_time(void **state)
{
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	preempt_first_key(&answer);
	rig_run(reserve->rig, is_held);
	run_event_loop_ms(100);
	assert_int_equal(reserve->held, 1);
	rig_reserve_resume(reserve);
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
}

static void fence_runs_concurrently_after_winning_arbiter(void **state)
{
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	strcpy(reserve->rig->config->reservation.arbiter,
	       reservation_field(name_of(0), "/0/identity"));
	preempt_first_key(&answer);
	assert_int_equal(reserve->preempted[0], 0);
	rig_run(reserve->rig, two_are_held);
	rig_reserve_resume(reserve);
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
}

static void dead_lun_does_not_block_fence_on_other_luns(void **state)
{
	const struct manager_reservation_request fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
	};
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];

	share_three_luns(peers);
	make_lun_2_unreachable();
	rig_run(reserve->rig, two_maps_have_all_paths);
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &fence, &reply, NULL),
			 0);
	rig_run(reserve->rig, luns_0_and_1_are_fenced);
	rig_run(reserve->rig, NULL);
	assert_int_equal(answer.failed_parts, 0);
	assert_false(answer.done);
	assert_int_equal(registrations(2, 2), 1);
	make_lun_2_reachable();
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_int_equal(registrations(2, 2), 0);
}

static void lun_failing_during_fence_does_not_block_other_luns(void **state)
{
	const struct manager_reservation_request fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
	};
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];

	share_three_luns(peers);
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &fence, &reply, NULL),
			 0);
	rig_run(reserve->rig, is_held);
	make_lun_2_unreachable();
	rig_reserve_resume(reserve);
	rig_run(reserve->rig, luns_0_and_1_are_fenced);
	assert_int_equal(answer.failed_parts, 0);
	make_lun_2_reachable();
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(registrations(2, 2), 0);
}

/* ---- many LUNs ---- */

#define MANY 64

static bool is_dead(unsigned int lun)
{
	return lun % 8 == 7;
}

static size_t maps_with_all_paths(const struct rig *rig)
{
	size_t whole = 0;

	for (size_t i = 0; i < ARRAY_SIZE(rig->maps); i++)
		whole += rig->maps[i].path_count == RIG_PORTALS;
	return whole;
}

static bool all_maps_have_all_paths(struct rig *rig)
{
	return maps_with_all_paths(rig) == MANY;
}

static bool live_luns_have_all_paths(struct rig *rig)
{
	return maps_with_all_paths(rig) == MANY - MANY / 8;
}

static bool live_luns_are_fenced(struct rig *rig)
{
	for (unsigned int lun = 0; lun < MANY; lun++)
		if (!is_dead(lun) && registrations(lun, 2) > 0)
			return false;
	return true;
}

/* The fence waits 10 s for each unreachable LUN, which must not delay the other LUNs. */
static void many_dead_luns_do_not_block_fence_on_other_luns(void **state)
{
	const struct manager_reservation_request fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
	};
	struct rig *rig = reserve->rig;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint64_t start_ms;

	for (unsigned int lun = 0; lun <= MANY; lun++)
		rig->units[lun] = (struct rig_lun){
			.present = true,
			.naa = (uint8_t)(lun + 1),
			.blocks = 2048,
		};
	rig_peer(reserve, MANY, FOREIGN_KEY);
	rig_log_in(rig, NULL);
	rig_run(rig, all_maps_have_all_paths);
	for (unsigned int lun = 0; lun < MANY; lun++) {
		rig_peer(reserve, lun, rig_node_key(2));
		rig->units[lun].silent = is_dead(lun);
	}
	for (uint32_t session = 1; session <= RIG_PORTALS; session++)
		rig_lose(rig, session, PLANE_DOWN_RESET);
	rig_run(rig, live_luns_have_all_paths);
	assert_int_equal(manager_reservation_change(rig->manager, &fence, &reply, NULL), 0);
	start_ms = manager_now_ms(rig->manager);
	rig_run(rig, live_luns_are_fenced);
	assert_in_range(manager_now_ms(rig->manager) - start_ms, 0, 5000);
	assert_false(answer.done);
	for (unsigned int lun = 0; lun < MANY; lun++)
		assert_int_equal(registrations(lun, 2), is_dead(lun));
	assert_int_equal(sim_lun_count(&reserve->units[MANY], FOREIGN_KEY), 1);
}

/* Return the value at JSON pointer @path in the fence records of LUN 1. */
static const char *fence_field(const char *path)
{
	return rig_json_field(manager_describe_fences(reserve->rig->manager, name_of(1)), path);
}

/* ---- fence records ---- */

static void fence_record_survives_a_restart(void **state)
{
	struct store_fence fence;
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	fence_node_two(&answer);
	rig_restart(reserve->rig);
	log_in_again();
	rig_run(reserve->rig, all_are_joined);
	fence = fence_on(1);
	assert_int_equal(fence.state, STORE_FENCE_DONE);
	assert_string_equal(fence.who, "the test");
	assert_string_equal(fence.result, "node 2 has no key any more");
	assert_true(fence.requested_us > 0 && fence.ended_us >= fence.requested_us);
	assert_int_equal(fence.ending, DSM_ABORT_METHOD_PREEMPT);
	assert_int_equal(fence.before.count, 2);
	assert_true(fence.before.keys[1] == rig_node_key(2));
	assert_int_equal(fence.before.registrations[1], 1);
	assert_int_equal(fence.after.count, 1);
	assert_int_equal(fence.after.registrations[0], 4);
	assert_true(fence.after.generation > fence.before.generation);
	assert_null(manager_describe_fences(reserve->rig->manager, "nothing"));
	assert_true(rig_check_interface("ListFences", 0,
					manager_describe_fences(reserve->rig->manager, NULL)) > 0);
	assert_string_equal(fence_field("/0/before/keys/1/owner_text"), "node 2");
	assert_string_equal(fence_field("/0/requested_by"), "the test");
	assert_string_equal(fence_field("/0/abort_method"), "abort");
	/* the names in 0.1.0 */
	assert_string_equal(fence_field("/0/before/keys/1/whose"), "node 2");
	assert_string_equal(fence_field("/0/who"), "the test");
	assert_string_equal(fence_field("/0/ending"), "abort");
}

/* ---- LUNs that a fence does not apply to ---- */

static bool is_blocked_somewhere(struct rig *rig)
{
	return rig->maps[0].blocked || rig->maps[1].blocked || rig->maps[2].blocked;
}

/* Drop all registrations as a target restart would, but keep the sessions. */
static void drop_registrations(unsigned int lun)
{
	reserve->units[lun].registration_count = 0;
	reserve->units[lun].generation = 0;
	reserve->units[lun].type = SCSI_PR_TYPE_NONE;
}

static void fence_skips_lun_that_this_node_left(void **state)
{
	struct manager_reservation_request leave = { .order.verb = DSM_RESERVATION_LEAVE };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];

	share_three_luns(peers);
	leave.map = name_of(2);
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &leave, &reply, NULL),
			 0);
	rig_wait(reserve->rig, &answer);
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_true(luns_0_and_1_are_fenced(reserve->rig));
	assert_int_equal(registrations(2, 2), 1);
}

static void fence_skips_lun_of_another_cluster(void **state)
{
	struct rig_command_result answer;
	uint32_t peers[3];

	rig_peer(reserve, 3, FOREIGN_KEY);
	reserve->rig->units[3] = (struct rig_lun){ .present = true, .naa = 0, .blocks = 2048 };
	share_three_luns(peers);
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 4);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
	assert_int_equal(sim_lun_count(&reserve->units[3], FOREIGN_KEY), 1);
}

static void fence_succeeds_if_a_lun_lost_all_keys(void **state)
{
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	drop_registrations(2);
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_true(luns_0_and_1_are_fenced(reserve->rig));
}

/* The peer may still write to that LUN without this node knowing. */
static void fence_fails_if_only_the_peer_reregistered(void **state)
{
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	drop_registrations(2);
	rig_peer(reserve, 2, rig_node_key(2));
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENOKEY);
	assert_int_equal(answer.failed_parts, 1);
	assert_true(luns_0_and_1_are_fenced(reserve->rig));
}

static bool two_are_joined(struct rig *rig)
{
	return registrations(0, 1) == 4 && registrations(1, 1) == 4 && two_maps_have_all_paths(rig);
}

/* The peer is the only registered node on that LUN, and this node has not rejoined yet. */
static void fence_fails_on_lun_preempted_before_reboot(void **state)
{
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	sim_lun_pr_out(&reserve->units[2], peers[2], SCSI_PR_PREEMPT_AND_ABORT,
		       reserve->units[2].type, rig_node_key(2), rig_node_key(1));
	rig_run(reserve->rig, is_blocked_somewhere);
	rig_restart_changed(reserve->rig, "UPDATE reservations SET boot = 'the one before'");
	log_in_again();
	rig_run(reserve->rig, two_are_joined);
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENOKEY);
	assert_int_equal(answer.failed_parts, 1);
	assert_true(luns_0_and_1_are_fenced(reserve->rig));
}

static bool lun_2_is_joined(struct rig *rig)
{
	return registrations(2, 1) == 4;
}

/*
 * A LUN that lost its keys has no trace of which node was fenced on it. The other LUNs may show it.
 */
static void fenced_node_does_not_rejoin_lun_that_lost_keys(void **state)
{
	struct config_reservation *config = &reserve->rig->config->reservation;
	struct rig_command_result answer;
	uint32_t peers[3];

	config->rejoin = true;
	config->check_interval_ms = 100;
	share_three_luns(peers);
	sim_lun_pr_out(&reserve->units[0], peers[0], SCSI_PR_PREEMPT_AND_ABORT,
		       reserve->units[0].type, rig_node_key(2), rig_node_key(1));
	drop_registrations(2);
	rig_run(reserve->rig, is_blocked_somewhere);
	run_event_loop_ms(1000);
	assert_int_equal(registrations(2, 1), 0);
	run_reservation_request(
		&(struct dsm_reservation_request){ .verb = DSM_RESERVATION_UNFENCE }, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(registrations(2, 1), 4);
	drop_registrations(2);
	rig_run(reserve->rig, lun_2_is_joined);
}

static void unregistered_node_cannot_fence(void **state)
{
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	run_reservation_request(&(struct dsm_reservation_request){ .verb = DSM_RESERVATION_LEAVE },
				&answer);
	assert_int_equal(answer.code, 0);
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENOKEY);
	assert_int_equal(answer.failed_parts, 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 1);
}

static void forced_request_for_all_maps_skips_other_clusters(void **state)
{
	static const enum dsm_reservation_op verbs[] = { DSM_RESERVATION_JOIN,
							 DSM_RESERVATION_UNFENCE,
							 DSM_RESERVATION_CLEAR };
	struct rig_command_result answer;
	uint32_t peers[3];

	rig_peer(reserve, 3, FOREIGN_KEY);
	reserve->rig->units[3] = (struct rig_lun){ .present = true, .naa = 4, .blocks = 2048 };
	share_three_luns(peers);
	rig_peer(reserve, 0, FOREIGN_KEY); /* on a LUN where this node is registered */
	run_event_loop_ms(200);
	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
		run_reservation_request(&(struct dsm_reservation_request){ .verb = verbs[i],
									   .force = true },
					&answer);
		assert_int_equal(answer.code, -EBUSY);
		assert_true(has_event_text(
			"by the test: failed: the LUN has or may have foreign keys"));
		assert_int_equal(answer.failed_parts, 1);
		assert_int_equal(answer.parts, 4);
		assert_int_equal(registrations(3, 1), 0);
		assert_int_equal(sim_lun_count(&reserve->units[3], FOREIGN_KEY), 1);
		assert_int_equal(sim_lun_count(&reserve->units[0], FOREIGN_KEY), 1);
	}
	assert_int_equal(registrations(1, 2), 0);
}

static void foreign_lun_fails_verify_but_not_unfence(void **state)
{
	struct rig_command_result answer;
	uint32_t peers[3];

	rig_peer(reserve, 3, FOREIGN_KEY);
	reserve->rig->units[3] = (struct rig_lun){ .present = true, .naa = 4, .blocks = 2048 };
	share_three_luns(peers);
	run_reservation_request(
		&(struct dsm_reservation_request){ .verb = DSM_RESERVATION_UNFENCE }, &answer);
	assert_int_equal(answer.code, 0);
	run_reservation_request(&(struct dsm_reservation_request){ .verb = DSM_RESERVATION_VERIFY },
				&answer);
	assert_int_equal(answer.code, -EKEYREJECTED);
}

/* A target that has not been reached yet may have LUNs that the fenced node writes to. */
static void fence_fails_while_a_target_was_never_reached(void **state)
{
	const struct dsm_reservation_request fence = {
		.verb = DSM_RESERVATION_FENCE,
		.key = rig_node_key(2),
	};
	const struct manager_login_options persistent = { .persistent = true };
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);
	struct rig *rig = reserve->rig;
	char name[32];
	const char *portal = rig_portal_name(rig, 3, name);
	uint32_t peers[3];

	share_three_luns(peers);
	rig->portals[3].behavior = RIG_REFUSES;
	assert_int_equal(manager_target_add(rig->manager, "iqn.2026-01.org.example:away", &portal,
					    1, NULL, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, "iqn.2026-01.org.example:away", NULL, 0,
				       &persistent, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	run_reservation_request(&fence, &answer);
	assert_int_equal(answer.code, -ENODATA);
	assert_int_equal(answer.parts, 4);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
}

static void fence_stops_after_losing_the_race_on_first_lun(void **state)
{
	const struct dsm_reservation_request fence = {
		.verb = DSM_RESERVATION_FENCE,
		.key = rig_node_key(2),
	};
	struct rig_command_result answer;
	uint32_t peers[3];

	share_three_luns(peers);
	sim_lun_pr_out(&reserve->units[2], peers[2], SCSI_PR_PREEMPT_AND_ABORT,
		       reserve->units[2].type, rig_node_key(2), rig_node_key(1));
	run_reservation_request(&fence, &answer);
	assert_true(answer.code == -EKEYREVOKED || answer.code == -ENOKEY);
	assert_int_equal(answer.parts, 1);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(fence_preempts_in_wwid_order),
		ROW(fence_preempts_one_lun_at_a_time),
		ROW(fence_runs_concurrently_after_winning_arbiter),
		ROW(dead_lun_does_not_block_fence_on_other_luns),
		ROW(lun_failing_during_fence_does_not_block_other_luns),
		ROW(many_dead_luns_do_not_block_fence_on_other_luns),
		ROW(fence_record_survives_a_restart),
		ROW(fence_skips_lun_that_this_node_left),
		ROW(fence_skips_lun_of_another_cluster),
		ROW(fence_succeeds_if_a_lun_lost_all_keys),
		ROW(fence_fails_if_only_the_peer_reregistered),
		ROW(fence_fails_on_lun_preempted_before_reboot),
		ROW(fenced_node_does_not_rejoin_lun_that_lost_keys),
		ROW(unregistered_node_cannot_fence),
		ROW(forced_request_for_all_maps_skips_other_clusters),
		ROW(foreign_lun_fails_verify_but_not_unfence),
		ROW(fence_fails_while_a_target_was_never_reached),
		ROW(fence_stops_after_losing_the_race_on_first_lun),
	};

	return cmocka_run_group_tests_name("manager: fences", tests, NULL, NULL);
}
