/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of reservation requests that apply to all maps, mostly fences. */
#include <errno.h>

#include "base/array.h"
#include "manager-reserve-steps.h"
#include "maps/maps.h"
#include "manager-fixture-interface.h"

#define FOREIGN_KEY 0x1122334455660001

/* ---- requests for all maps ---- */

static void fence_preempts_in_wwid_order(void **state)
{
	const struct dsm_reservation_request fence = {
		.op = DSM_RESERVATION_FENCE,
		.key = fixture_node_key(2),
	};
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	run_reservation_request(&fence, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_int_equal(reserve->preempt_count, 3);
	assert_int_equal(reserve->preempted[0], 2);
	assert_int_equal(reserve->preempted[1], 1);
	assert_int_equal(reserve->preempted[2], 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
	assert_true(has_event_text("fence of node 2 by the test: node 2 has no key any more"));
}

static bool one_key_was_preempted(struct fixture *fixture)
{
	return reserve->preempt_count == 1;
}

static bool two_are_held(struct fixture *fixture)
{
	return reserve->held == 2;
}

/* Start a fence, execute its first PREEMPT and hold the following ones. */
static void preempt_first_key(struct fixture_command_result *result)
{
	const struct manager_reservation_request fence = {
		.request = { .op = DSM_RESERVATION_FENCE, .key = fixture_node_key(2) },
	};
	const struct manager_reply reply = fixture_reply(result);

	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &fence, &reply,
						    NULL),
			 0);
	fixture_run(reserve->fixture, is_held);
	run_event_loop_ms(100);
	assert_int_equal(reserve->held, 1);
	fixture_reserve_pass_one(reserve);
	fixture_run(reserve->fixture, one_key_was_preempted);
}

/* The first key may be stale, and another node may be fencing this node on the remaining LUNs. */
static void fence_preempts_one_lun_at_a_time(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	preempt_first_key(&result);
	fixture_run(reserve->fixture, is_held);
	run_event_loop_ms(100);
	assert_int_equal(reserve->held, 1);
	fixture_reserve_resume(reserve);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
}

static void fence_runs_concurrently_after_winning_arbiter(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	strcpy(reserve->fixture->config->reservation.arbiter,
	       reservation_field(name_of(0), "/0/identity"));
	preempt_first_key(&result);
	assert_int_equal(reserve->preempted[0], 0);
	fixture_run(reserve->fixture, two_are_held);
	fixture_reserve_resume(reserve);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
}

static void dead_lun_does_not_block_fence_on_other_luns(void **state)
{
	const struct manager_reservation_request fence = {
		.request = { .op = DSM_RESERVATION_FENCE, .key = fixture_node_key(2) },
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];

	share_three_luns(peers);
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &fence, &reply,
						    NULL),
			 0);
	fixture_run(reserve->fixture, luns_0_and_1_are_fenced);
	fixture_run(reserve->fixture, NULL);
	assert_int_equal(result.failed_parts, 0);
	assert_false(result.done);
	assert_int_equal(registrations(2, 2), 1);
	make_lun_2_reachable();
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_int_equal(registrations(2, 2), 0);
}

static void lun_failing_during_fence_does_not_block_other_luns(void **state)
{
	const struct manager_reservation_request fence = {
		.request = { .op = DSM_RESERVATION_FENCE, .key = fixture_node_key(2) },
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];

	share_three_luns(peers);
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &fence, &reply,
						    NULL),
			 0);
	fixture_run(reserve->fixture, is_held);
	make_lun_2_unreachable();
	fixture_reserve_resume(reserve);
	fixture_run(reserve->fixture, luns_0_and_1_are_fenced);
	assert_int_equal(result.failed_parts, 0);
	make_lun_2_reachable();
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(registrations(2, 2), 0);
}

/* ---- many LUNs ---- */

#define MANY 64

static bool is_dead(unsigned int lun)
{
	return lun % 8 == 7;
}

static size_t maps_with_all_paths(const struct fixture *fixture)
{
	size_t whole = 0;

	for (size_t i = 0; i < ARRAY_SIZE(fixture->maps); i++)
		whole += fixture->maps[i].path_count == FIXTURE_PORTALS;
	return whole;
}

static bool all_maps_have_all_paths(struct fixture *fixture)
{
	return maps_with_all_paths(fixture) == MANY;
}

static bool live_luns_have_all_paths(struct fixture *fixture)
{
	return maps_with_all_paths(fixture) == MANY - MANY / 8;
}

static bool live_luns_are_fenced(struct fixture *fixture)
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
		.request = { .op = DSM_RESERVATION_FENCE, .key = fixture_node_key(2) },
	};
	struct fixture *fixture = reserve->fixture;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint64_t start_ms;

	for (unsigned int lun = 0; lun <= MANY; lun++)
		fixture->luns[lun] = (struct fixture_lun){
			.present = true,
			.naa = (uint8_t)(lun + 1),
			.blocks = 2048,
		};
	fixture_peer(reserve, MANY, FOREIGN_KEY);
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, all_maps_have_all_paths);
	for (unsigned int lun = 0; lun < MANY; lun++) {
		fixture_peer(reserve, lun, fixture_node_key(2));
		fixture->luns[lun].silent = is_dead(lun);
	}
	for (uint32_t session = 1; session <= FIXTURE_PORTALS; session++)
		fixture_lose(fixture, session, PLANE_DOWN_RESET);
	fixture_run(fixture, live_luns_have_all_paths);
	assert_int_equal(manager_reservation_change(fixture->manager, &fence, &reply, NULL), 0);
	start_ms = manager_now_ms(fixture->manager);
	fixture_run(fixture, live_luns_are_fenced);
	assert_in_range(manager_now_ms(fixture->manager) - start_ms, 0, 5000);
	assert_false(result.done);
	for (unsigned int lun = 0; lun < MANY; lun++)
		assert_int_equal(registrations(lun, 2), is_dead(lun));
	assert_int_equal(sim_lun_count(&reserve->luns[MANY], FOREIGN_KEY), 1);
}

/* Return the value at JSON pointer @path in the fence records of LUN 1. */
static const char *fence_field(const char *path)
{
	return fixture_json_field(manager_describe_fences(reserve->fixture->manager, name_of(1)),
				  path);
}

/* ---- fence records ---- */

static void fence_record_survives_a_restart(void **state)
{
	struct store_fence fence;
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	fence_node_two(&result);
	fixture_restart(reserve->fixture);
	log_in_again();
	fixture_run(reserve->fixture, all_are_joined);
	fence = fence_on(1);
	assert_int_equal(fence.state, STORE_FENCE_DONE);
	assert_string_equal(fence.requester, "the test");
	assert_string_equal(fence.result, "node 2 has no key any more");
	assert_true(fence.requested_us > 0 && fence.ended_us >= fence.requested_us);
	assert_int_equal(fence.abort_method, DSM_ABORT_METHOD_PREEMPT);
	assert_int_equal(fence.before.count, 2);
	assert_true(fence.before.keys[1] == fixture_node_key(2));
	assert_int_equal(fence.before.registrations[1], 1);
	assert_int_equal(fence.after.count, 1);
	assert_int_equal(fence.after.registrations[0], 4);
	assert_true(fence.after.generation > fence.before.generation);
	assert_null(manager_describe_fences(reserve->fixture->manager, "nothing"));
	assert_true(fixture_check_interface("ListFences", 0,
					    manager_describe_fences(reserve->fixture->manager,
								    NULL)) > 0);
	assert_string_equal(fence_field("/0/before/keys/1/owner_text"), "node 2");
	assert_string_equal(fence_field("/0/requested_by"), "the test");
	assert_string_equal(fence_field("/0/abort_method"), "abort");
	/* the names in 0.1.0 */
	assert_string_equal(fence_field("/0/before/keys/1/whose"), "node 2");
	assert_string_equal(fence_field("/0/who"), "the test");
	assert_string_equal(fence_field("/0/ending"), "abort");
}

/* ---- LUNs that a fence does not apply to ---- */

static bool is_blocked_somewhere(struct fixture *fixture)
{
	return fixture->maps[0].blocked || fixture->maps[1].blocked || fixture->maps[2].blocked;
}

/* Drop all registrations as a target restart would, but keep the sessions. */
static void drop_registrations(unsigned int lun)
{
	reserve->luns[lun].registration_count = 0;
	reserve->luns[lun].generation = 0;
	reserve->luns[lun].type = SCSI_PR_TYPE_NONE;
}

static void fence_skips_lun_that_this_node_left(void **state)
{
	struct manager_reservation_request leave = { .request.op = DSM_RESERVATION_LEAVE };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];

	share_three_luns(peers);
	leave.map = name_of(2);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &leave, &reply,
						    NULL),
			 0);
	fixture_wait(reserve->fixture, &result);
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_true(luns_0_and_1_are_fenced(reserve->fixture));
	assert_int_equal(registrations(2, 2), 1);
}

static void fence_skips_lun_of_another_cluster(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	fixture_peer(reserve, 3, FOREIGN_KEY);
	reserve->fixture->luns[3] =
		(struct fixture_lun){ .present = true, .naa = 0, .blocks = 2048 };
	share_three_luns(peers);
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 4);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
	assert_int_equal(sim_lun_count(&reserve->luns[3], FOREIGN_KEY), 1);
}

static void fence_succeeds_if_a_lun_lost_all_keys(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	drop_registrations(2);
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_true(luns_0_and_1_are_fenced(reserve->fixture));
}

/* The peer may still write to that LUN without this node knowing. */
static void fence_fails_if_only_the_peer_reregistered(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	drop_registrations(2);
	fixture_peer(reserve, 2, fixture_node_key(2));
	fence_node_two(&result);
	assert_int_equal(result.code, -ENOKEY);
	assert_int_equal(result.failed_parts, 1);
	assert_true(luns_0_and_1_are_fenced(reserve->fixture));
}

static bool two_are_joined(struct fixture *fixture)
{
	return registrations(0, 1) == 4 && registrations(1, 1) == 4 &&
	       two_maps_have_all_paths(fixture);
}

/* The peer is the only registered node on that LUN, and this node has not rejoined yet. */
static void fence_fails_on_lun_preempted_before_reboot(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	sim_lun_pr_out(&reserve->luns[2], peers[2], SCSI_PR_PREEMPT_AND_ABORT,
		       reserve->luns[2].type, fixture_node_key(2), fixture_node_key(1));
	fixture_run(reserve->fixture, is_blocked_somewhere);
	fixture_restart_changed(reserve->fixture,
				"UPDATE reservations SET boot = 'the one before'");
	log_in_again();
	fixture_run(reserve->fixture, two_are_joined);
	fence_node_two(&result);
	assert_int_equal(result.code, -ENOKEY);
	assert_int_equal(result.failed_parts, 1);
	assert_true(luns_0_and_1_are_fenced(reserve->fixture));
}

static bool lun_2_is_joined(struct fixture *fixture)
{
	return registrations(2, 1) == 4;
}

/*
 * A LUN that lost its keys has no trace of which node was fenced on it. The other LUNs may show it.
 */
static void fenced_node_does_not_rejoin_lun_that_lost_keys(void **state)
{
	struct config_reservation *config = &reserve->fixture->config->reservation;
	struct fixture_command_result result;
	uint32_t peers[3];

	config->rejoin = true;
	config->check_interval_ms = 100;
	share_three_luns(peers);
	sim_lun_pr_out(&reserve->luns[0], peers[0], SCSI_PR_PREEMPT_AND_ABORT,
		       reserve->luns[0].type, fixture_node_key(2), fixture_node_key(1));
	drop_registrations(2);
	fixture_run(reserve->fixture, is_blocked_somewhere);
	run_event_loop_ms(1000);
	assert_int_equal(registrations(2, 1), 0);
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_UNFENCE },
				&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(registrations(2, 1), 4);
	drop_registrations(2);
	fixture_run(reserve->fixture, lun_2_is_joined);
}

static void unregistered_node_cannot_fence(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_LEAVE },
				&result);
	assert_int_equal(result.code, 0);
	fence_node_two(&result);
	assert_int_equal(result.code, -ENOKEY);
	assert_int_equal(result.failed_parts, 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 1);
}

static void forced_request_for_all_maps_skips_other_clusters(void **state)
{
	static const enum dsm_reservation_op verbs[] = { DSM_RESERVATION_JOIN,
							 DSM_RESERVATION_UNFENCE,
							 DSM_RESERVATION_CLEAR };
	struct fixture_command_result result;
	uint32_t peers[3];

	fixture_peer(reserve, 3, FOREIGN_KEY);
	reserve->fixture->luns[3] =
		(struct fixture_lun){ .present = true, .naa = 4, .blocks = 2048 };
	share_three_luns(peers);
	fixture_peer(reserve, 0, FOREIGN_KEY); /* on a LUN where this node is registered */
	run_event_loop_ms(200);
	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
		run_reservation_request(&(struct dsm_reservation_request){ .op = verbs[i],
									   .force = true },
					&result);
		assert_int_equal(result.code, -EBUSY);
		assert_true(has_event_text(
			"by the test: failed: the LUN has or may have foreign keys"));
		assert_int_equal(result.failed_parts, 1);
		assert_int_equal(result.parts, 4);
		assert_int_equal(registrations(3, 1), 0);
		assert_int_equal(sim_lun_count(&reserve->luns[3], FOREIGN_KEY), 1);
		assert_int_equal(sim_lun_count(&reserve->luns[0], FOREIGN_KEY), 1);
	}
	assert_int_equal(registrations(1, 2), 0);
}

static void foreign_lun_fails_verify_but_not_unfence(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	fixture_peer(reserve, 3, FOREIGN_KEY);
	reserve->fixture->luns[3] =
		(struct fixture_lun){ .present = true, .naa = 4, .blocks = 2048 };
	share_three_luns(peers);
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_UNFENCE },
				&result);
	assert_int_equal(result.code, 0);
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_VERIFY },
				&result);
	assert_int_equal(result.code, -EKEYREJECTED);
}

/* A target that has not been reached yet may have LUNs that the fenced node writes to. */
static void fence_fails_while_a_target_was_never_reached(void **state)
{
	const struct dsm_reservation_request fence = {
		.op = DSM_RESERVATION_FENCE,
		.key = fixture_node_key(2),
	};
	const struct manager_login_options persistent = { .persistent = true };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);
	struct fixture *fixture = reserve->fixture;
	char name[32];
	const char *portal = fixture_portal_name(fixture, 3, name);
	uint32_t peers[3];

	share_three_luns(peers);
	fixture->portals[3].behavior = FIXTURE_REFUSES;
	assert_int_equal(manager_target_add(fixture->manager, "iqn.2026-01.org.example:away",
					    &portal, 1, NULL, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, "iqn.2026-01.org.example:away", NULL, 0,
				       &persistent, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	run_reservation_request(&fence, &result);
	assert_int_equal(result.code, -ENODATA);
	assert_int_equal(result.parts, 4);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
}

static void fence_stops_after_losing_the_race_on_first_lun(void **state)
{
	const struct dsm_reservation_request fence = {
		.op = DSM_RESERVATION_FENCE,
		.key = fixture_node_key(2),
	};
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	sim_lun_pr_out(&reserve->luns[2], peers[2], SCSI_PR_PREEMPT_AND_ABORT,
		       reserve->luns[2].type, fixture_node_key(2), fixture_node_key(1));
	run_reservation_request(&fence, &result);
	assert_true(result.code == -EKEYREVOKED || result.code == -ENOKEY);
	assert_int_equal(result.parts, 1);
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
