/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of reservation requests that apply to all maps, mostly fences. */
#include <errno.h>

#include "base/array.h"
#include "manager-reserve-steps.h"
#include "pathd/manager/internal.h"
#include "manager-rig-interface.h"

#define FOREIGN_KEY 0x1122334455660001

/* ---- requests for all maps ---- */

static void a_fence_goes_in_the_order_of_wwids(void **state)
{
	const struct dsm_reservation_order fence = {
		.verb = DSM_RESERVATION_FENCE,
		.key = rig_node_key(2),
	};
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	give_order(&fence, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_int_equal(reserve->preempt_count, 3);
	assert_int_equal(reserve->preempted[0], 2);
	assert_int_equal(reserve->preempted[1], 1);
	assert_int_equal(reserve->preempted[2], 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
	assert_true(was_told("fence of node 2 by the test: node 2 has no key any more"));
}

static bool one_was_taken(struct rig *rig)
{
	return reserve->preempt_count == 1;
}

static bool two_are_held(struct rig *rig)
{
	return reserve->held == 2;
}

/* Start a fence, execute its first PREEMPT and hold the following ones. */
static void take_the_first_key(struct rig_answer *answer)
{
	const struct manager_reservation_order fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
	};
	const struct manager_reply reply = rig_reply(answer);

	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &fence, &reply, NULL),
			 0);
	rig_run(reserve->rig, is_held);
	let_pass(100);
	assert_int_equal(reserve->held, 1);
	rig_reserve_pass_one(reserve);
	rig_run(reserve->rig, one_was_taken);
}

/* The first key may be stale, and another node may be fencing this node on the remaining LUNs. */
static void one_key_is_taken_after_the_other(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	take_the_first_key(&answer);
	rig_run(reserve->rig, is_held);
	let_pass(100);
	assert_int_equal(reserve->held, 1);
	rig_reserve_go_on(reserve);
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
}

static void who_wins_on_the_arbiter_takes_the_rest_at_once(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	strcpy(reserve->rig->config->reservation.arbiter, told_of(name_of(0), "/0/identity"));
	take_the_first_key(&answer);
	assert_int_equal(reserve->preempted[0], 0);
	rig_run(reserve->rig, two_are_held);
	rig_reserve_go_on(reserve);
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
}

static void a_dead_unit_keeps_a_fence_from_no_other(void **state)
{
	const struct manager_reservation_order fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
	};
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];

	share_three_units(peers);
	lose_unit_two();
	rig_run(reserve->rig, all_but_two_are_back);
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &fence, &reply, NULL),
			 0);
	rig_run(reserve->rig, the_others_are_fenced);
	rig_run(reserve->rig, NULL);
	assert_int_equal(answer.failed_parts, 0);
	assert_false(answer.done);
	assert_int_equal(registrations(2, 2), 1);
	bring_unit_two_back();
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_int_equal(registrations(2, 2), 0);
}

static void a_unit_that_dies_in_a_fence_keeps_it_from_no_other(void **state)
{
	const struct manager_reservation_order fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
	};
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];

	share_three_units(peers);
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &fence, &reply, NULL),
			 0);
	rig_run(reserve->rig, is_held);
	lose_unit_two();
	rig_reserve_go_on(reserve);
	rig_run(reserve->rig, the_others_are_fenced);
	assert_int_equal(answer.failed_parts, 0);
	bring_unit_two_back();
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

static size_t whole_maps(const struct rig *rig)
{
	size_t whole = 0;

	for (size_t i = 0; i < ARRAY_SIZE(rig->maps); i++)
		whole += rig->maps[i].path_count == RIG_PORTALS;
	return whole;
}

static bool many_are_whole(struct rig *rig)
{
	return whole_maps(rig) == MANY;
}

static bool the_living_are_whole(struct rig *rig)
{
	return whole_maps(rig) == MANY - MANY / 8;
}

static bool the_living_are_fenced(struct rig *rig)
{
	for (unsigned int lun = 0; lun < MANY; lun++)
		if (!is_dead(lun) && registrations(lun, 2) > 0)
			return false;
	return true;
}

/* The fence waits 10 s for each unreachable LUN, which must not delay the other LUNs. */
static void dead_units_keep_a_fence_of_many_from_no_other(void **state)
{
	const struct manager_reservation_order fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
	};
	struct rig *rig = reserve->rig;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint64_t start_ms;

	for (unsigned int lun = 0; lun <= MANY; lun++)
		rig->units[lun] = (struct rig_unit){
			.present = true,
			.naa = (uint8_t)(lun + 1),
			.blocks = 2048,
		};
	rig_peer(reserve, MANY, FOREIGN_KEY);
	rig_log_in(rig, NULL);
	rig_run(rig, many_are_whole);
	for (unsigned int lun = 0; lun < MANY; lun++) {
		rig_peer(reserve, lun, rig_node_key(2));
		rig->units[lun].silent = is_dead(lun);
	}
	for (uint32_t session = 1; session <= RIG_PORTALS; session++)
		rig_lose(rig, session, PLANE_DOWN_RESET);
	rig_run(rig, the_living_are_whole);
	assert_int_equal(manager_reservation_change(rig->manager, &fence, &reply, NULL), 0);
	start_ms = manager_now_ms(rig->manager);
	rig_run(rig, the_living_are_fenced);
	assert_in_range(manager_now_ms(rig->manager) - start_ms, 0, 5000);
	assert_false(answer.done);
	for (unsigned int lun = 0; lun < MANY; lun++)
		assert_int_equal(registrations(lun, 2), is_dead(lun));
	assert_int_equal(sim_unit_count(&reserve->units[MANY], FOREIGN_KEY), 1);
}

/* ---- fence records ---- */

static void a_fence_leaves_a_certificate(void **state)
{
	struct store_fence fence;
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	fence_node_two(&answer);
	rig_restart(reserve->rig);
	log_in_again();
	rig_run(reserve->rig, all_are_joined);
	fence = fence_on(1);
	assert_int_equal(fence.state, STORE_FENCE_DONE);
	assert_string_equal(fence.who, "the test");
	assert_string_equal(fence.result, "node 2 has no key any more");
	assert_true(fence.ordered_us > 0 && fence.ended_us >= fence.ordered_us);
	assert_int_equal(fence.ending, DSM_RESERVATION_ENDING_ABORT);
	assert_int_equal(fence.before.count, 2);
	assert_true(fence.before.keys[1] == rig_node_key(2));
	assert_int_equal(fence.before.registrations[1], 1);
	assert_int_equal(fence.after.count, 1);
	assert_int_equal(fence.after.registrations[0], 4);
	assert_true(fence.after.generation > fence.before.generation);
	assert_null(manager_describe_fences(reserve->rig->manager, "nothing"));
	assert_true(rig_check_interface("ListFences", 0,
					manager_describe_fences(reserve->rig->manager, NULL)) > 0);
	assert_string_equal(rig_told(manager_describe_fences(reserve->rig->manager, name_of(1)),
				     "/0/before/keys/1/whose"),
			    "node 2");
}

/* ---- LUNs that a fence does not apply to ---- */

static bool is_blocked_somewhere(struct rig *rig)
{
	return rig->maps[0].blocked || rig->maps[1].blocked || rig->maps[2].blocked;
}

/* Drop all registrations as a target restart would, but keep the sessions. */
static void forget_keys(unsigned int lun)
{
	reserve->units[lun].registration_count = 0;
	reserve->units[lun].generation = 0;
	reserve->units[lun].type = SCSI_PR_TYPE_NONE;
}

static void a_unit_that_was_left_stops_no_fence(void **state)
{
	struct manager_reservation_order leave = { .order.verb = DSM_RESERVATION_LEAVE };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];

	share_three_units(peers);
	leave.map = name_of(2);
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &leave, &reply, NULL),
			 0);
	rig_wait(reserve->rig, &answer);
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_true(the_others_are_fenced(reserve->rig));
	assert_int_equal(registrations(2, 2), 1);
}

static void a_foreign_unit_stops_no_fence(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	rig_peer(reserve, 3, FOREIGN_KEY);
	reserve->rig->units[3] = (struct rig_unit){ .present = true, .naa = 0, .blocks = 2048 };
	share_three_units(peers);
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 4);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
	assert_int_equal(sim_unit_count(&reserve->units[3], FOREIGN_KEY), 1);
}

static void a_unit_that_lost_its_keys_stops_no_fence(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	forget_keys(2);
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_true(the_others_are_fenced(reserve->rig));
}

/* The peer may still write to that LUN without this node knowing. */
static void a_victim_alone_on_a_unit_that_lost_its_keys_is_not_fenced(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	forget_keys(2);
	rig_peer(reserve, 2, rig_node_key(2));
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENOKEY);
	assert_int_equal(answer.failed_parts, 1);
	assert_true(the_others_are_fenced(reserve->rig));
}

static bool two_are_joined(struct rig *rig)
{
	return registrations(0, 1) == 4 && registrations(1, 1) == 4 && all_but_two_are_back(rig);
}

/* The peer is the only registered node on that LUN, and this node has not rejoined yet. */
static void a_victim_that_fenced_this_node_before_its_boot_counts(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	sim_unit_change(&reserve->units[2], peers[2], SCSI_PR_PREEMPT_AND_ABORT,
			reserve->units[2].type, rig_node_key(2), rig_node_key(1));
	rig_run(reserve->rig, is_blocked_somewhere);
	rig_restart_changed(reserve->rig, "UPDATE reservations SET boot = 'the one before'");
	log_in_again();
	rig_run(reserve->rig, two_are_joined);
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENOKEY);
	assert_int_equal(answer.failed_parts, 1);
	assert_true(the_others_are_fenced(reserve->rig));
}

static bool unit_two_is_joined(struct rig *rig)
{
	return registrations(2, 1) == 4;
}

/*
 * A LUN that lost its keys has no trace of which node was fenced on it. The other LUNs may show it.
 */
static void a_fenced_node_does_not_come_back_where_keys_were_lost(void **state)
{
	struct config_reservation *config = &reserve->rig->config->reservation;
	struct rig_answer answer;
	uint32_t peers[3];

	config->rejoin = true;
	config->check_interval_ms = 100;
	share_three_units(peers);
	sim_unit_change(&reserve->units[0], peers[0], SCSI_PR_PREEMPT_AND_ABORT,
			reserve->units[0].type, rig_node_key(2), rig_node_key(1));
	forget_keys(2);
	rig_run(reserve->rig, is_blocked_somewhere);
	let_pass(1000);
	assert_int_equal(registrations(2, 1), 0);
	give_order(&(struct dsm_reservation_order){ .verb = DSM_RESERVATION_UNFENCE }, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(registrations(2, 1), 4);
	forget_keys(2);
	rig_run(reserve->rig, unit_two_is_joined);
}

static void who_is_in_nowhere_fences_nobody(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	give_order(&(struct dsm_reservation_order){ .verb = DSM_RESERVATION_LEAVE }, &answer);
	assert_int_equal(answer.code, 0);
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENOKEY);
	assert_int_equal(answer.failed_parts, 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 1);
}

static void what_is_forced_on_all_spares_other_clusters(void **state)
{
	static const enum dsm_reservation_verb verbs[] = { DSM_RESERVATION_JOIN,
							   DSM_RESERVATION_UNFENCE,
							   DSM_RESERVATION_CLEAR };
	struct rig_answer answer;
	uint32_t peers[3];

	rig_peer(reserve, 3, FOREIGN_KEY);
	reserve->rig->units[3] = (struct rig_unit){ .present = true, .naa = 4, .blocks = 2048 };
	share_three_units(peers);
	rig_peer(reserve, 0, FOREIGN_KEY); /* on a LUN where this node is registered */
	let_pass(200);
	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
		give_order(&(struct dsm_reservation_order){ .verb = verbs[i], .force = true },
			   &answer);
		assert_int_equal(answer.code, -EBUSY);
		assert_true(was_told("by the test: failed: others have keys there"));
		assert_int_equal(answer.failed_parts, 1);
		assert_int_equal(answer.parts, 4);
		assert_int_equal(registrations(3, 1), 0);
		assert_int_equal(sim_unit_count(&reserve->units[3], FOREIGN_KEY), 1);
		assert_int_equal(sim_unit_count(&reserve->units[0], FOREIGN_KEY), 1);
	}
	assert_int_equal(registrations(1, 2), 0);
}

static void units_of_others_stop_no_order_over_all(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	rig_peer(reserve, 3, FOREIGN_KEY);
	reserve->rig->units[3] = (struct rig_unit){ .present = true, .naa = 4, .blocks = 2048 };
	share_three_units(peers);
	give_order(&(struct dsm_reservation_order){ .verb = DSM_RESERVATION_UNFENCE }, &answer);
	assert_int_equal(answer.code, 0);
	give_order(&(struct dsm_reservation_order){ .verb = DSM_RESERVATION_VERIFY }, &answer);
	assert_int_equal(answer.code, -EKEYREJECTED);
}

/* A target that has not been reached yet may have LUNs that the fenced node writes to. */
static void a_fence_does_not_vouch_for_unknown_units(void **state)
{
	const struct dsm_reservation_order fence = {
		.verb = DSM_RESERVATION_FENCE,
		.key = rig_node_key(2),
	};
	const struct manager_login_options persistent = { .persistent = true };
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);
	struct rig *rig = reserve->rig;
	char name[32];
	const char *portal = rig_portal_name(rig, 3, name);
	uint32_t peers[3];

	share_three_units(peers);
	rig->portals[3].manner = RIG_REFUSES;
	assert_int_equal(manager_target_add(rig->manager, "iqn.2026-01.org.example:away", &portal, 1,
					    NULL, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, "iqn.2026-01.org.example:away", NULL, 0,
				       &persistent, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	give_order(&fence, &answer);
	assert_int_equal(answer.code, -ENODATA);
	assert_int_equal(answer.parts, 4);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
}

static void a_lost_fence_ends_there(void **state)
{
	const struct dsm_reservation_order fence = {
		.verb = DSM_RESERVATION_FENCE,
		.key = rig_node_key(2),
	};
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	sim_unit_change(&reserve->units[2], peers[2], SCSI_PR_PREEMPT_AND_ABORT,
			reserve->units[2].type, rig_node_key(2), rig_node_key(1));
	give_order(&fence, &answer);
	assert_true(answer.code == -EKEYREVOKED || answer.code == -ENOKEY);
	assert_int_equal(answer.parts, 1);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_fence_goes_in_the_order_of_wwids),
		ROW(one_key_is_taken_after_the_other),
		ROW(who_wins_on_the_arbiter_takes_the_rest_at_once),
		ROW(a_dead_unit_keeps_a_fence_from_no_other),
		ROW(a_unit_that_dies_in_a_fence_keeps_it_from_no_other),
		ROW(dead_units_keep_a_fence_of_many_from_no_other),
		ROW(a_fence_leaves_a_certificate),
		ROW(a_unit_that_was_left_stops_no_fence),
		ROW(a_foreign_unit_stops_no_fence),
		ROW(a_unit_that_lost_its_keys_stops_no_fence),
		ROW(a_victim_alone_on_a_unit_that_lost_its_keys_is_not_fenced),
		ROW(a_victim_that_fenced_this_node_before_its_boot_counts),
		ROW(a_fenced_node_does_not_come_back_where_keys_were_lost),
		ROW(who_is_in_nowhere_fences_nobody),
		ROW(what_is_forced_on_all_spares_other_clusters),
		ROW(units_of_others_stop_no_order_over_all),
		ROW(a_fence_does_not_vouch_for_unknown_units),
		ROW(a_lost_fence_ends_there),
	};

	return cmocka_run_group_tests_name("manager: fences", tests, NULL, NULL);
}
