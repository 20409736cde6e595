/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of fencing while an array that is optional for fencing ("optional-for-fencing") is unavailable,
 * and of what happens when it returns.
 */
#include <errno.h>

#include "manager-reserve-steps.h"
#include "maps/maps.h"

static void make_optional_for_fence(const char *name)
{
	struct config_reservation *config = &reserve->fixture->config->reservation;

	strcpy(config->fence_optional[0].targets, "*:another ");
	strcat(config->fence_optional[0].targets, name);
	config->fence_optional_count = 1;
	manager_reconfigure(reserve->fixture->manager, reserve->fixture->config);
}

static void start_with_lun_2_missing(uint32_t peers[3])
{
	start_cluster(peers);
	make_optional_for_fence(wwid_of(2));
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
}

static void lose_lun_2_and_fence(void)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_with_lun_2_missing(peers);
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_true(luns_0_and_1_are_fenced(reserve->fixture));
	assert_int_equal(registrations(2, 2), 1);
}

static bool all_maps_have_all_paths(struct fixture *fixture)
{
	return fixture->maps[0].path_count == 4 && fixture->maps[1].path_count == 4 &&
	       fixture->maps[2].path_count == 4;
}

/* Returns true once the peer is fenced on LUN 2. Asserts that no path is enabled before that. */
static bool fenced_before_first_path(struct fixture *fixture)
{
	if (registrations(2, 2) == 0)
		return true;
	assert_int_equal(paths_of(2), 0);
	return false;
}

static void check_key_is_removed_before_use(void)
{
	fixture_run(reserve->fixture, fenced_before_first_path);
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	assert_int_equal(fence_on(2).state, STORE_FENCE_DONE);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_FENCED_NODE_REGISTERED), 1);
}

static void skipped_lun_is_fenced_before_it_is_used(void **state)
{
	lose_lun_2_and_fence();
	assert_int_equal(count_events_of(reserve->fixture, EVENT_MISSING_LUN_SKIPPED), 1);
	make_lun_2_reachable();
	check_key_is_removed_before_use();
}

static void skipped_lun_is_fenced_after_a_restart(void **state)
{
	lose_lun_2_and_fence();
	fixture_restart(reserve->fixture);
	reserve->fixture->luns[2].silent = false;
	log_in_again();
	check_key_is_removed_before_use();
}

/* The daemon knows this LUN only from its database record. */
static void optional_lun_unseen_since_start_is_skipped(void **state)
{
	static const char away[] = "iqn.2026-01.org.example:away";
	struct store_change login = { .op = STORE_PUT,
				      .table = &store_logins,
				      .login = { .id = 77,
						 .address = { "127.0.0.1", 1, false, 0 } } };
	struct store_change map = { .op = STORE_PUT,
				    .table = &store_maps,
				    .map = { "naa.7", "far", .policy = "" } };
	struct store_change target = { .op = STORE_PUT,
				       .table = &store_map_targets,
				       .map_target.wwid = "naa.7" };
	const struct store_change reservation = {
		.op = STORE_PUT,
		.table = &store_reservations,
		.reservation = { "naa.7",
				 STORE_DISK_CLUSTER,
				 { .intent = DSM_RESERVATION_REGISTERED,
				   .key = fixture_node_key(1) } },
	};
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	strcpy(login.login.target_name, away);
	strcpy(login.login.initiator_name, reserve->initiator);
	strcpy(target.map_target.target_name, away);
	fixture_store(reserve->fixture, &login);
	fixture_store(reserve->fixture, &map);
	fixture_store(reserve->fixture, &target);
	fixture_store(reserve->fixture, &reservation);
	make_optional_for_fence(away);
	fixture_restart(reserve->fixture);
	log_in_again();
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 4);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_MISSING_LUN_SKIPPED), 1);
}

/* This happens after a start, when the cluster manager is faster than the logins. */
static void unfence_waits_for_an_optional_lun(void **state)
{
	const struct manager_reservation_request unfence = { .request.op =
								     DSM_RESERVATION_UNFENCE };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];

	start_cluster(peers);
	make_optional_for_fence(wwid_of(2));
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &unfence, &reply,
						    NULL),
			 0);
	fixture_run(reserve->fixture, NULL);
	assert_false(result.done);
	make_lun_2_reachable();
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_MISSING_LUN_SKIPPED), 0);
}

static void reserve_reports_a_skipped_missing_lun(void **state)
{
	const struct manager_reservation_request order = {
		.request = { .op = DSM_RESERVATION_RESERVE, .force = true },
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];

	start_cluster(peers);
	make_optional_for_fence(wwid_of(2));
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &order, &reply,
						    NULL),
			 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_MISSING_LUN_SKIPPED), 1);
}

/* A command to the LUN is in flight. The fence must not wait 10 s for the LUN to return. */
static void optional_lun_failing_in_a_fence_is_skipped(void **state)
{
	const struct manager_reservation_request fence = {
		.request = { .op = DSM_RESERVATION_FENCE, .key = fixture_node_key(2) },
		.requester = "the test",
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];
	uint64_t lost_ms;

	start_cluster(peers);
	make_optional_for_fence(wwid_of(2));
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &fence, &reply,
						    NULL),
			 0);
	fixture_run(reserve->fixture, is_held);
	fixture_reserve_pass_one(reserve); /* the arbiter */
	run_event_loop_ms(100);
	assert_int_equal(reserve->held, 2);
	make_lun_2_unreachable();
	fixture_reserve_resume(reserve);
	lost_ms = manager_now_ms(reserve->fixture->manager);
	fixture_wait(reserve->fixture, &result);
	assert_in_range(manager_now_ms(reserve->fixture->manager) - lost_ms, 0, 5000);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	make_lun_2_reachable();
	check_key_is_removed_before_use();
}

static bool fenced_peer_was_reported(struct fixture *fixture)
{
	return count_events_of(fixture, EVENT_FENCED_NODE_REGISTERED) > 0;
}

/* A peer that is registered on all LUNs is not considered fenced. */
static void returning_lun_is_used_if_no_peer_was_fenced(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	make_optional_for_fence(wwid_of(2));
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	make_lun_2_reachable();
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	assert_false(fenced_peer_was_reported(reserve->fixture));
}

/* Another node fenced node 2 while LUN 2 was missing. This node is the first to reach it again. */
static void key_of_peer_fenced_by_another_node_is_removed(void **state)
{
	uint32_t peers[3];

	start_with_lun_2_missing(peers);
	fixture_peer(reserve, 0, 0);
	fixture_peer(reserve, 1, 0);
	make_lun_2_reachable();
	check_key_is_removed_before_use();
}

static void key_of_peer_fenced_during_a_reboot_is_removed(void **state)
{
	uint32_t peers[3];

	start_with_lun_2_missing(peers);
	fixture_restart_changed(reserve->fixture,
				"UPDATE reservations SET boot = 'the one before'");
	fixture_peer(reserve, 0, 0);
	fixture_peer(reserve, 1, 0);
	make_lun_2_reachable();
	begin_login();
	check_key_is_removed_before_use();
}

static bool is_fenced_on_lun_2(struct fixture *fixture)
{
	assert_int_equal(paths_of(2), 0);
	return strcmp(state_of(2), "fenced") == 0;
}

/* This node was fenced on the other LUNs while it could not reach LUN 2. */
static void fenced_node_does_not_use_a_returning_lun(void **state)
{
	uint32_t peers[3];

	start_with_lun_2_missing(peers);
	for (unsigned int lun = 0; lun < 2; lun++)
		peer_preempts(lun, peers[lun], 1);
	make_lun_2_reachable();
	fixture_run(reserve->fixture, is_fenced_on_lun_2);
	for (int i = 0; i < 200; i++) {
		run_event_loop_ms(10);
		assert_true(is_fenced_on_lun_2(reserve->fixture));
	}
	assert_int_equal(registrations(2, 2), 1);
}

static void peer_that_was_unfenced_keeps_its_key_on_a_skipped_lun(void **state)
{
	lose_lun_2_and_fence();
	fixture_peer(reserve, 0, fixture_node_key(2));
	make_lun_2_reachable();
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	run_event_loop_ms(200);
	assert_int_equal(registrations(2, 2), 1);
}

static void lun_is_not_used_while_the_key_cannot_be_removed(void **state)
{
	reserve->fixture->config->reservation.abort = DSM_RESERVATION_ABORT_REQUIRE;
	lose_lun_2_and_fence();
	reserve->luns[2].quirks = SIM_NO_ABORT;
	make_lun_2_reachable();
	fixture_run(reserve->fixture, fenced_peer_was_reported);
	run_event_loop_ms(10000);
	assert_int_equal(paths_of(2), 0);
	assert_string_equal(state_of(2), "joining");
	fixture_peer(reserve, 2, 0);
	fixture_run(reserve->fixture, all_maps_have_all_paths);
}

static void arbiter_is_never_optional(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	make_optional_for_fence("*");
	set_reachable(0, false);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	assert_int_equal(reserve->preempt_count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(skipped_lun_is_fenced_before_it_is_used),
		ROW(skipped_lun_is_fenced_after_a_restart),
		ROW(optional_lun_unseen_since_start_is_skipped),
		ROW(unfence_waits_for_an_optional_lun),
		ROW(reserve_reports_a_skipped_missing_lun),
		ROW(optional_lun_failing_in_a_fence_is_skipped),
		ROW(returning_lun_is_used_if_no_peer_was_fenced),
		ROW(key_of_peer_fenced_by_another_node_is_removed),
		ROW(key_of_peer_fenced_during_a_reboot_is_removed),
		ROW(fenced_node_does_not_use_a_returning_lun),
		ROW(peer_that_was_unfenced_keeps_its_key_on_a_skipped_lun),
		ROW(lun_is_not_used_while_the_key_cannot_be_removed),
		ROW(arbiter_is_never_optional),
	};

	return cmocka_run_group_tests_name("manager: missing arrays", tests, NULL, NULL);
}
