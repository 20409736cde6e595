/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of fencing while an array that is optional for fencing ("optional-for-fencing") is unavailable,
 * and of what happens when it returns.
 */
#include <errno.h>

#include "manager-reserve-steps.h"
#include "maps/maps.h"

/* Does not wait for the login, because an unresponsive LUN keeps it from completing. */
static void begin_login(void)
{
	assert_int_equal(manager_login(reserve->fixture->manager, FIXTURE_TARGET, NULL, 0, NULL,
				       NULL, NULL),
			 0);
}

static bool one_map_has_all_paths(struct fixture *fixture)
{
	size_t whole = 0;

	for (size_t i = 0; i < 3; i++)
		whole += fixture->maps[i].path_count == 4;
	return whole == 1;
}

static void make_optional_for_fence(const char *name)
{
	struct config_reservation *config = &reserve->fixture->config->reservation;

	strcpy(config->fence_optional[0].targets, "*:another ");
	strcat(config->fence_optional[0].targets, name);
	config->fence_optional_count = 1;
}

static const char *wwid_of(unsigned int lun)
{
	return fixture_map(reserve->fixture, name_of(lun))->identity;
}

static char lun_2_map_name[128]; /* name of the map of LUN 2 */

static void start_with_lun_2_missing(uint32_t peers[3])
{
	share_three_luns(peers);
	make_optional_for_fence(wwid_of(2));
	strcpy(lun_2_map_name, name_of(2));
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
	const struct fixture_map *map = fixture_map(fixture, lun_2_map_name);

	if (registrations(2, 2) == 0)
		return true;
	assert_true(!map || map->path_count == 0);
	return false;
}

static void check_pending_fence_completes(void)
{
	fixture_run(reserve->fixture, fenced_before_first_path);
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	assert_int_equal(fence_on(2).state, STORE_FENCE_DONE);
	assert_string_equal(fence_on(2).requester, "the test");
}

static void pending_fence_completes_before_lun_is_used(void **state)
{
	lose_lun_2_and_fence();
	assert_true(has_event_text("it will be fenced before this node uses it again"));
	make_lun_2_reachable();
	check_pending_fence_completes();
}

static void pending_fence_survives_a_restart(void **state)
{
	lose_lun_2_and_fence();
	fixture_restart(reserve->fixture);
	reserve->fixture->luns[2].silent = false;
	log_in_again();
	check_pending_fence_completes();
}

/* The daemon knows this LUN only from its database record. */
static void optional_lun_unseen_since_start_gets_pending_fence(void **state)
{
	static const char away[] = "iqn.2026-01.org.example:away";
	struct store_change login = { .kind = STORE_PUT_LOGIN,
				      .login = { .id = 77,
						 .address = { "127.0.0.1", 1, false, 0 } } };
	struct store_change map = { .kind = STORE_PUT_MAP,
				    .map = { "naa.7", "far", .policy = "" } };
	struct store_change target = { .kind = STORE_PUT_MAP_TARGET, .map_target.wwid = "naa.7" };
	const struct store_change reservation = {
		.kind = STORE_PUT_RESERVATION,
		.reservation = { "naa.7",
				 { .intent = DSM_RESERVATION_REGISTERED,
				   .key = fixture_node_key(1) } },
	};
	struct store_fence fence = { 0 };
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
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
	assert_true(manager_visit_fences(reserve->fixture->manager, "far", note_fence, &fence));
	assert_true(fence.victim == fixture_node_key(2));
	assert_int_equal(fence.state, STORE_FENCE_PENDING);
}

static bool the_fence_has_failed(struct fixture *fixture)
{
	return has_event_text("failed: the LUN does not support PREEMPT AND ABORT");
}

static void forced_join_cancels_a_failing_pending_fence(void **state)
{
	struct manager_reservation_request join = {
		.request = { .op = DSM_RESERVATION_JOIN, .force = true },
		.requester = "the test",
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	reserve->fixture->config->reservation.abort = DSM_RESERVATION_ABORT_REQUIRE;
	lose_lun_2_and_fence();
	reserve->luns[2].quirks = SIM_NO_ABORT;
	make_lun_2_reachable();
	fixture_run(reserve->fixture, the_fence_has_failed);
	assert_true(two_maps_have_all_paths(reserve->fixture));
	join.map = name_of(2);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &join, &reply, NULL),
			 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	assert_int_equal(fence_on(2).state, STORE_FENCE_CANCELLED);
	assert_int_equal(registrations(2, 2), 1);
}

static void count_failures(void *owner, const struct manager_event *event)
{
	*(unsigned int *)owner += strstr(event->text, "failed: the LUN does not support PREEMPT") !=
				  NULL;
}

static void failing_pending_fence_is_reported_once(void **state)
{
	struct manager_subscription *subscription;
	unsigned int failures = 0;

	reserve->fixture->config->reservation.abort = DSM_RESERVATION_ABORT_REQUIRE;
	lose_lun_2_and_fence();
	reserve->luns[2].quirks = SIM_NO_ABORT;
	make_lun_2_reachable();
	fixture_run(reserve->fixture, the_fence_has_failed);
	run_event_loop_ms(1000); /* time for several attempts */
	assert_int_equal(manager_subscribe(reserve->fixture->manager, 0, count_failures, &failures,
					   &subscription, NULL),
			 0);
	manager_unsubscribe(subscription);
	assert_int_equal(failures, 1);
}

/* This happens after a start, when the cluster manager is faster than the logins. */
static void unfence_waits_for_an_optional_lun(void **state)
{
	const struct manager_reservation_request unfence = { .request.op =
								     DSM_RESERVATION_UNFENCE };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];

	share_three_luns(peers);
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

	share_three_luns(peers);
	make_optional_for_fence(wwid_of(2));
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &order, &reply,
						    NULL),
			 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_MISSING_LUN_SKIPPED), 1);
}

/*
 * The peer may reach the LUNs that are missing here, and be allowed to fence without the one that
 * this node reaches.
 */
static void fence_fails_with_less_than_half_of_the_luns(void **state)
{
	struct fixture *fixture = reserve->fixture;
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	make_optional_for_fence(wwid_of(2));
	strcat(reserve->fixture->config->reservation.fence_optional[0].targets, " ");
	strcat(reserve->fixture->config->reservation.fence_optional[0].targets, wwid_of(1));
	fixture->luns[1].silent = true;
	make_lun_2_unreachable();
	fixture_run(fixture, one_map_has_all_paths);
	fence_node_two(&result);
	assert_int_equal(result.code, -ENODATA);
	assert_int_equal(result.failed_parts, 0);
	assert_int_equal(registrations(0, 2), 0);
}

/* In a partition, each of two nodes could reach only its own array and fence without the other. */
static void fence_fails_on_missing_lun_if_all_are_optional(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	make_optional_for_fence("*");
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	fence_node_two(&result);
	assert_int_equal(result.code, -ENODATA);
	assert_int_equal(result.failed_parts, 0);
	make_lun_2_reachable();
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	run_event_loop_ms(100);
	assert_int_equal(registrations(2, 2), 1);
	assert_int_equal(fence_on(2).state, STORE_FENCE_CANCELLED);
}

/* A command to the LUN is in flight. The fence must not wait 10 s for the LUN to return. */
static void optional_lun_failing_in_a_fence_gets_pending_fence(void **state)
{
	const struct manager_reservation_request fence = {
		.request = { .op = DSM_RESERVATION_FENCE, .key = fixture_node_key(2) },
		.requester = "the test",
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];
	uint64_t lost_ms;

	share_three_luns(peers);
	make_optional_for_fence(wwid_of(2));
	strcpy(lun_2_map_name, name_of(2));
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &fence, &reply,
						    NULL),
			 0);
	fixture_run(reserve->fixture, is_held);
	make_lun_2_unreachable();
	fixture_reserve_resume(reserve);
	lost_ms = manager_now_ms(reserve->fixture->manager);
	fixture_wait(reserve->fixture, &result);
	assert_in_range(manager_now_ms(reserve->fixture->manager) - lost_ms, 0, 5000);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	make_lun_2_reachable();
	check_pending_fence_completes();
}

static bool fenced_peer_was_reported(struct fixture *fixture)
{
	return count_events_of(fixture, EVENT_FENCED_NODE_REGISTERED) > 0;
}

static bool lun_2_is_used(void)
{
	const struct fixture_map *map = fixture_map(reserve->fixture, lun_2_map_name);

	return map && map->path_count > 0;
}

/* Node 2 was fenced on the other LUNs while LUN 2 was missing. LUN 2 has now returned. */
static void check_lun_2_waits_for_peer(void)
{
	fixture_run(reserve->fixture, fenced_peer_was_reported);
	run_event_loop_ms(100);
	assert_false(lun_2_is_used());
	fixture_peer(reserve, 2, 0);
	fixture_run(reserve->fixture, all_maps_have_all_paths);
}

/*
 * Another node fenced node 2 while LUN 2 was missing, and this node is the first to reach LUN 2
 * again.
 */
static void lun_with_key_of_fenced_peer_is_not_used(void **state)
{
	uint32_t peers[3];

	start_with_lun_2_missing(peers);
	fixture_peer(reserve, 0, 0);
	fixture_peer(reserve, 1, 0);
	make_lun_2_reachable();
	check_lun_2_waits_for_peer();
}

static void key_of_fenced_peer_is_detected_after_restart(void **state)
{
	uint32_t peers[3];

	start_with_lun_2_missing(peers);
	fixture_restart(reserve->fixture);
	begin_login();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	fixture_peer(reserve, 0, 0);
	fixture_peer(reserve, 1, 0);
	make_lun_2_reachable();
	check_lun_2_waits_for_peer();
}

static bool lun_2_has_joined(struct fixture *fixture)
{
	return strcmp(reservation_field(lun_2_map_name, "/0/state"), "joined") == 0;
}

/* The only LUN that decides fences becomes available a moment later. */
static void key_of_fenced_peer_is_detected_after_reboot(void **state)
{
	struct fixture *fixture = reserve->fixture;
	uint32_t peers[3];

	share_three_luns(peers);
	make_optional_for_fence(wwid_of(2));
	strcat(fixture->config->reservation.fence_optional[0].targets, " ");
	strcat(fixture->config->reservation.fence_optional[0].targets, wwid_of(0));
	strcpy(lun_2_map_name, name_of(2));
	fixture_peer(reserve, 0, 0);
	fixture_peer(reserve, 1, 0);
	fixture->luns[1].silent = true;
	fixture_restart_changed(fixture, "UPDATE reservations SET boot = 'the one before'");
	begin_login();
	fixture_run(fixture, lun_2_has_joined);
	run_event_loop_ms(100);
	assert_false(lun_2_is_used());
	fixture->luns[1].silent = false;
	make_lun_2_reachable();
	check_lun_2_waits_for_peer();
}

static bool own_fence_was_reported(struct fixture *fixture)
{
	return count_events_of(fixture, EVENT_FENCED_NODE_REGISTERED) > 0 &&
	       has_event_text("this node");
}

/* This node was fenced on the other LUNs while it could not reach LUN 2. */
static void fenced_node_does_not_use_a_returning_lun(void **state)
{
	const struct fixture_map *map;
	uint32_t peers[3];

	start_with_lun_2_missing(peers);
	for (unsigned int lun = 0; lun < 2; lun++)
		assert_int_equal(sim_lun_pr_out(&reserve->luns[lun], peers[lun], SCSI_PR_PREEMPT,
						reserve->luns[lun].type, fixture_node_key(2),
						fixture_node_key(1)),
				 0);
	make_lun_2_reachable();
	fixture_run(reserve->fixture, own_fence_was_reported);
	run_event_loop_ms(100);
	map = fixture_map(reserve->fixture, lun_2_map_name);
	assert_true(!map || map->path_count == 0);
}

/* A peer that is registered on all LUNs is not considered fenced. */
static void returning_lun_is_used_if_no_peer_was_fenced(void **state)
{
	uint32_t peers[3];

	share_three_luns(peers);
	make_optional_for_fence(wwid_of(2));
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	make_lun_2_reachable();
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	assert_false(fenced_peer_was_reported(reserve->fixture));
}

static int state_of_pending_fence(void)
{
	struct store_fence fence = { 0 };

	assert_true(manager_visit_fences(reserve->fixture->manager, lun_2_map_name, note_fence,
					 &fence));
	return (int)fence.state;
}

static bool fence_is_cancelled(struct fixture *fixture)
{
	return state_of_pending_fence() == STORE_FENCE_CANCELLED;
}

/*
 * A single registration may have been in flight during the fence, so it does not show that the peer
 * was unfenced.
 */
static void pending_fence_is_cancelled_when_peer_rejoins(void **state)
{
	const struct sim_port port = { "iqn.2026-01.org.example:peer", 2, 1 };
	struct sim_lun *lun = &reserve->luns[0];
	uint32_t login;

	lose_lun_2_and_fence();
	fixture_peer(reserve, 0, fixture_node_key(2));
	run_event_loop_ms(300); /* several reads of the keys */
	assert_int_equal(state_of_pending_fence(), STORE_FENCE_PENDING);
	login = sim_lun_login(lun, &port);
	while (registrations(0, 2) < 2) /* the first attempt gets the login's unit attention */
		sim_lun_pr_out(lun, login, SCSI_PR_REGISTER, 0, 0, fixture_node_key(2));
	fixture_run(reserve->fixture, fence_is_cancelled);
	assert_true(
		has_event_text("pending fence of node 2: cancelled because the node was unfenced"));
	make_lun_2_reachable();
	fixture_run(reserve->fixture, all_maps_have_all_paths);
	run_event_loop_ms(100);
	assert_int_equal(registrations(2, 2), 1);
}

/* The peer has since rejoined and then left these LUNs, so they cannot decide the new fence. */
static void lifted_fence_does_not_decide_a_new_one(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	share_three_luns(peers);
	make_optional_for_fence(wwid_of(2));
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		peers[lun] = fixture_peer(reserve, lun, fixture_node_key(2));
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_VERIFY },
				&result);
	assert_int_equal(fence_on(0).state, STORE_FENCE_LIFTED);
	for (unsigned int lun = 0; lun < 2; lun++)
		assert_int_equal(sim_lun_pr_out(&reserve->luns[lun], peers[lun], SCSI_PR_REGISTER,
						SCSI_PR_TYPE_NONE, fixture_node_key(2), 0),
				 0);
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	fence_node_two(&result);
	assert_int_equal(result.code, -ENODATA);
	assert_int_equal(result.failed_parts, 0);
}

/* LUN 2 was missing when this node changed its key, so it still has the previous key. */
static void own_previous_key_is_not_taken_for_a_fenced_node(void **state)
{
	struct manager_reservation_request rekey = { .request.op = DSM_RESERVATION_REKEY };
	struct fixture *fixture = reserve->fixture;
	char names[2][128];
	uint32_t peers[3];

	share_three_luns(peers);
	make_optional_for_fence(wwid_of(2));
	strcpy(lun_2_map_name, name_of(2));
	for (unsigned int lun = 0; lun < 2; lun++)
		strcpy(names[lun], name_of(lun));
	make_lun_2_unreachable();
	fixture_run(fixture, two_maps_have_all_paths);
	fixture->config->reservation.node_id = 7;
	manager_reconfigure(fixture->manager, fixture->config);
	fixture_run(fixture, NULL);
	for (unsigned int lun = 0; lun < 2; lun++) {
		struct fixture_command_result result;
		const struct manager_reply reply = fixture_reply(&result);

		rekey.map = names[lun];
		assert_int_equal(manager_reservation_change(fixture->manager, &rekey, &reply, NULL),
				 0);
		fixture_wait(fixture, &result);
		assert_int_equal(result.code, 0);
	}
	make_lun_2_reachable();
	fixture_run(fixture, all_maps_have_all_paths);
	assert_int_equal(registrations(2, 1), 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(pending_fence_completes_before_lun_is_used),
		ROW(pending_fence_survives_a_restart),
		ROW(optional_lun_unseen_since_start_gets_pending_fence),
		ROW(forced_join_cancels_a_failing_pending_fence),
		ROW(failing_pending_fence_is_reported_once),
		ROW(optional_lun_failing_in_a_fence_gets_pending_fence),
		ROW(lun_with_key_of_fenced_peer_is_not_used),
		ROW(key_of_fenced_peer_is_detected_after_restart),
		ROW(key_of_fenced_peer_is_detected_after_reboot),
		ROW(fenced_node_does_not_use_a_returning_lun),
		ROW(returning_lun_is_used_if_no_peer_was_fenced),
		ROW(pending_fence_is_cancelled_when_peer_rejoins),
		ROW(unfence_waits_for_an_optional_lun),
		ROW(reserve_reports_a_skipped_missing_lun),
		ROW(fence_fails_with_less_than_half_of_the_luns),
		ROW(fence_fails_on_missing_lun_if_all_are_optional),
		ROW(lifted_fence_does_not_decide_a_new_one),
		ROW(own_previous_key_is_not_taken_for_a_fenced_node),
	};

	return cmocka_run_group_tests_name("manager: missing arrays", tests, NULL, NULL);
}
