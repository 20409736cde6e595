/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of reservation requests that apply to all maps, mostly fences. */
#include <errno.h>

#include "pathd/cause.h"

#include "manager-reserve-steps.h"
#include "manager-problems.h"
#include "maps/maps.h"
#include "manager-fixture-interface.h"

#define FOREIGN_KEY 0x1122334455660001

/* ---- requests for all maps ---- */

static void fence_of_all_maps_requires_an_arbiter(void **state)
{
	static const enum dsm_reservation_op ops[] = { DSM_RESERVATION_FENCE,
						       DSM_RESERVATION_CHECK_FENCE };
	char line[80];
	uint32_t peers[3];

	share_three_luns(peers);
	snprintf(line, sizeof(line), "pr join %s --arbiter", wwid_of(2)); /* the lowest WWID */
	for (size_t i = 0; i < ARRAY_SIZE(ops); i++) {
		const struct manager_reservation_request request = {
			.request = { .op = ops[i], .key = fixture_node_key(2) },
		};
		struct fault fault = { 0 };

		assert_int_equal(manager_reservation_change(reserve->fixture->manager, &request,
							    NULL, &fault),
				 -EOPNOTSUPP);
		assert_int_equal(fault.cause, CAUSE_ARBITER_REQUIRED);
		assert_non_null(strstr(fault.text, line));
	}
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, name_of(1)), 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), lun != 1);
}

static uint64_t time_reread_ms(void)
{
	const uint64_t start_ms = manager_now_ms(reserve->fixture->manager);
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	manager_keys_reread(reserve->fixture->manager, &reply);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	return manager_now_ms(reserve->fixture->manager) - start_ms;
}

static void reread_waits_one_second_for_a_hung_lun(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	assert_in_range(time_reread_ms(), 0, 100);
	reserve->hangs[1] = true;
	assert_in_range(time_reread_ms(), 1000, 1100);
	manager_keys_reread(reserve->fixture->manager,
			    NULL); /* the manager closes during this one */
}

static void fence_preempts_on_the_arbiter_first(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_int_equal(reserve->preempt_count, 3);
	assert_int_equal(reserve->preempted[0], 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
	assert_true(has_event_text("fence of node 2 by the test: node 2 has no key any more"));
}

static void fence_succeeds_despite_queued_requests_and_new_maps(void **state)
{
	const struct manager_reservation_request verify = { .request.op = DSM_RESERVATION_VERIFY };
	struct fixture_command_result result;
	struct fault fault = { 0 };
	struct manager *manager;
	uint32_t peers[3];

	start_cluster(peers);
	manager = reserve->fixture->manager;
	while (manager_reservation_change(manager, &verify, NULL, &fault) == 0)
		continue;
	assert_int_equal(fault.cause, CAUSE_TOO_MANY_CONNECTIONS);
	manager->maps->records_pending++; /* as during a stream of logins */
	fence_node_two(&result);
	manager->maps->records_pending--;
	assert_int_equal(result.code, 0);
}

static void fence_of_one_map_preempts_on_the_arbiter_first(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, name_of(2)), 0);
	assert_int_equal(reserve->preempted[0], 0);
	assert_int_equal(reserve->preempted[1], 2);
}

static void fence_check_changes_nothing_and_needs_every_lun(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	reserve->changes = 0;
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), 0);
	assert_int_equal(reserve->changes, 0);
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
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

static void fence_runs_concurrently_after_winning_arbiter(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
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

	start_cluster(peers);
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

	start_cluster(peers);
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
	configure_arbiter();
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

	start_cluster(peers);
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
	assert_string_equal(fence_field("/0/before/keys/1/owner_text"), "node 2");
	assert_string_equal(fence_field("/0/requested_by"), "the test");
	assert_string_equal(fence_field("/0/abort_method"), "abort");
}

/* ---- LUNs that a fence does not apply to ---- */

static bool has_left_lun_2(struct fixture *fixture)
{
	assert_int_equal(paths_of(2), 0);
	assert_int_not_equal(reserve->luns[2].type, SCSI_PR_TYPE_NONE);
	return strcmp(state_of(2), "unregistered") == 0;
}

static void fence_keeps_the_reservation_of_a_lun_that_this_node_left(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(2)), 0);
	run_event_loop_ms(100);
	submit(DSM_RESERVATION_FENCE, NULL, &result);
	while (!result.done) {
		assert_true(sd_event_run(reserve->fixture->event, 10000) >= 0);
		assert_int_equal(paths_of(2), 0);
	}
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_int_equal(registrations(2, 2), 0);
	fixture_run(reserve->fixture, has_left_lun_2);
	run_event_loop_ms(500);
	assert_true(has_left_lun_2(reserve->fixture));
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(2)), 0);
	assert_int_equal(registrations(2, 1), 0);
}

static bool is_registered_on_lun_2(struct fixture *fixture)
{
	return registrations(2, 1) > 0;
}

static void registration_for_a_fence_allows_no_io_after_a_restart(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(2)), 0);
	submit(DSM_RESERVATION_FENCE, NULL, &result);
	fixture_run(reserve->fixture, is_registered_on_lun_2);
	fixture_restart(reserve->fixture);
	log_in_again();
	fixture_run(reserve->fixture, has_left_lun_2);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(2)), 0);
	assert_int_equal(registrations(2, 1), 0);
}

static void fence_fails_for_a_foreign_lun_and_leaves_it_unchanged(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	fixture_peer(reserve, 3, FOREIGN_KEY);
	reserve->fixture->luns[3] =
		(struct fixture_lun){ .present = true, .naa = 4, .blocks = 2048 };
	start_cluster(peers);
	fence_node_two(&result);
	assert_int_equal(result.code, -ENODATA);
	assert_int_equal(result.parts, 4);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
	assert_int_equal(sim_lun_count(&reserve->luns[3], FOREIGN_KEY), 1);
}

static void fence_reserves_a_lun_that_lost_all_keys(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	drop_registrations(2);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_true(luns_0_and_1_are_fenced(reserve->fixture));
	assert_int_not_equal(reserve->luns[2].type, SCSI_PR_TYPE_NONE);
}

static void fence_covers_a_lun_on_which_only_the_peer_is_registered(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	drop_registrations(2);
	fixture_peer(reserve, 2, fixture_node_key(2));
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_int_equal(registrations(2, 2), 0);
	fixture_run(reserve->fixture, all_are_joined);
}

static void unregistered_node_cannot_fence(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_LEAVE },
				&result);
	assert_int_equal(result.code, 0);
	fence_node_two(&result);
	assert_int_equal(result.code, -ENOKEY);
	assert_int_equal(result.parts, 1);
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
	start_cluster(peers);
	fixture_peer(reserve, 1, FOREIGN_KEY); /* on a LUN where this node is registered */
	run_event_loop_ms(200);
	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
		run_reservation_request(&(struct dsm_reservation_request){ .op = verbs[i],
									   .force = true },
					&result);
		assert_int_equal(result.code, -EBUSY);
		assert_true(has_event_text(
			"by the test: failed: the LUN has or may have keys from outside this cluster"));
		assert_int_equal(result.failed_parts, 1);
		/* A clear would end on the arbiter. */
		assert_int_equal(result.parts, verbs[i] == DSM_RESERVATION_CLEAR ? 3 : 4);
		assert_int_equal(registrations(3, 1), 0);
		assert_int_equal(sim_lun_count(&reserve->luns[3], FOREIGN_KEY), 1);
		assert_int_equal(sim_lun_count(&reserve->luns[1], FOREIGN_KEY), 1);
	}
	assert_int_equal(registrations(2, 2), 0);
}

static void foreign_lun_fails_verify_but_not_unfence(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	fixture_peer(reserve, 3, FOREIGN_KEY);
	reserve->fixture->luns[3] =
		(struct fixture_lun){ .present = true, .naa = 4, .blocks = 2048 };
	start_cluster(peers);
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_UNFENCE },
				&result);
	assert_int_equal(result.code, 0);
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_VERIFY },
				&result);
	assert_int_equal(result.code, -EKEYREJECTED);
}

/* This node opens the LUNs of that target only after it has removed the keys of non-members. */
static void target_that_was_never_reached_does_not_block_a_fence(void **state)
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

	start_cluster(peers);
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
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
}

static void fence_stops_after_losing_the_race_on_the_arbiter(void **state)
{
	const struct dsm_reservation_request fence = {
		.op = DSM_RESERVATION_FENCE,
		.key = fixture_node_key(2),
	};
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	peer_preempts(0, peers[0], 1);
	run_reservation_request(&fence, &result);
	assert_true(result.code == -EKEYREVOKED || result.code == -ENOKEY);
	assert_int_equal(result.parts, 1);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 1);
}

/* ---- LUNs that only the state database lists ---- */

struct deleted_luns {
	size_t count;
	char map[128];
};

static void note_deleted_lun(void *owner, const char *map)
{
	struct deleted_luns *deleted = owner;

	deleted->count++;
	snprintf(deleted->map, sizeof(deleted->map), "%s", map);
}

static struct deleted_luns deleted_luns(void)
{
	struct deleted_luns deleted = { 0 };

	manager_visit_deleted_luns(reserve->fixture->manager, note_deleted_lun, &deleted);
	return deleted;
}

static void fence_right_after_start_waits_for_all_luns(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	reserve->fixture->luns[2].silent = true;
	fixture_restart(reserve->fixture);
	submit(DSM_RESERVATION_FENCE, NULL, &result);
	fixture_run(reserve->fixture, luns_0_and_1_are_fenced);
	run_event_loop_ms(2000);
	assert_false(result.done);
	assert_int_equal(deleted_luns().count, 0);
	make_lun_2_reachable();
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_int_equal(registrations(2, 2), 0);
}

static void deleted_lun_fails_fences_until_it_is_purged(void **state)
{
	struct fixture_command_result result;
	struct manager_reply reply;
	struct deleted_luns deleted;
	char name[128];
	uint32_t peers[3];

	start_cluster(peers);
	strcpy(name, name_of(2));
	reserve->fixture->luns[2].present = false;
	fixture_restart(reserve->fixture);
	log_in_again();
	fence_node_two(&result);
	assert_int_equal(result.code, -ENODATA);
	assert_int_equal(result.failed_parts, 1);
	assert_true(luns_0_and_1_are_fenced(reserve->fixture));
	deleted = deleted_luns();
	assert_int_equal(deleted.count, 1);
	assert_string_equal(deleted.map, name);
	assert_non_null(strstr(problem_field(reserve->fixture, 0, "hint"), "pathctl pr retire"));
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_purge(reserve->fixture->manager, name, true, &reply, NULL), 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(deleted_luns().count, 0);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
}

static void detach(unsigned int lun)
{
	const struct manager_lun which = { .target = FIXTURE_TARGET, .lun = lun };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_lun_detach(reserve->fixture->manager, &which, true, 1000, &reply,
					    NULL),
			 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
}

static void fence_skips_a_detached_lun(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	detach(2);
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 2);
	assert_int_equal(deleted_luns().count, 0);
}

static void lun_that_was_left_can_be_detached_attached_and_joined(void **state)
{
	const struct manager_lun which = { .target = FIXTURE_TARGET, .lun = 2 };
	struct manager *manager = reserve->fixture->manager;
	struct fixture_command_result result;
	struct manager_reply reply;
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(2)), 0);
	detach(2);
	assert_int_equal(reserve->fixture->flushes, 0); /* it would fail until the timeout */
	reply = fixture_reply(&result);
	assert_int_equal(manager_lun_attach(manager, &which, 0, 1000, &reply, NULL), 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, -ENOKEY);
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(2)), 0);
}

static void purge_takes_effect_while_another_command_waits_for_the_lun(void **state)
{
	struct fixture_command_result check, purge;
	struct manager_reply reply;
	char name[128];
	uint32_t peers[3];

	start_cluster(peers);
	strcpy(name, name_of(2));
	reserve->fixture->luns[2].present = false;
	fixture_restart(reserve->fixture);
	log_in_again();
	submit(DSM_RESERVATION_CHECK_FENCE, NULL, &check);
	run_event_loop_ms(1000);
	reply = fixture_reply(&purge);
	assert_int_equal(manager_map_purge(reserve->fixture->manager, name, true, &reply, NULL), 0);
	fixture_wait(reserve->fixture, &purge);
	assert_false(check.done);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_true(check.done);
}

static void fence_skips_lun_of_a_target_without_a_login(void **state)
{
	const struct store_change changes[] = {
		{ .op = STORE_PUT, .table = &store_maps, .map = { "naa.7", "far", .policy = "" } },
		{ .op = STORE_PUT,
		  .table = &store_map_targets,
		  .map_target = { .wwid = "naa.7",
				  .target_name = "iqn.2026-01.org.example:away" } },
		{ .op = STORE_PUT,
		  .table = &store_reservations,
		  .reservation = { "naa.7",
				   STORE_DISK_CLUSTER,
				   { .intent = DSM_RESERVATION_REGISTERED,
				     .key = fixture_node_key(1) } } },
	};
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	for (size_t i = 0; i < ARRAY_SIZE(changes); i++)
		fixture_store(reserve->fixture, &changes[i]);
	fixture_restart(reserve->fixture);
	log_in_again();
	fence_node_two(&result);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 3);
	assert_int_equal(deleted_luns().count, 0);
}

/* ---- the queue ---- */

/* Start a request that occupies LUN 2 until fixture_reserve_resume(). */
static void occupy_lun_2(struct fixture_command_result *result)
{
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(2)), 0);
	reserve->hold = true;
	submit(DSM_RESERVATION_JOIN, wwid_of(2), result);
	fixture_run(reserve->fixture, is_held);
}

/* Without an arbiter, a fence fails on a LUN that this node has left. */
static void fence_overtakes_queued_requests(void **state)
{
	struct fixture_command_result join, leave, fence;
	uint32_t peers[3];

	share_three_luns(peers);
	occupy_lun_2(&join);
	submit(DSM_RESERVATION_LEAVE, wwid_of(2), &leave);
	run_event_loop_ms(100);
	submit(DSM_RESERVATION_FENCE, wwid_of(2), &fence);
	run_event_loop_ms(100);
	fixture_reserve_resume(reserve);
	fixture_wait(reserve->fixture, &leave);
	assert_true(join.done && fence.done);
	assert_int_equal(join.code, 0);
	assert_int_equal(fence.code, 0);
	assert_int_equal(leave.code, 0);
	assert_int_equal(reserve->luns[2].registration_count, 0);
}

static void full_queue_rejects_a_request(void **state)
{
	static struct fixture_command_result results[DSM_CLUSTER_COMMANDS_MAX - 16]; /* FENCE_SLOTS */
	const struct manager_reservation_request verify = { .request.op = DSM_RESERVATION_VERIFY };
	uint32_t peers[3];

	start_cluster(peers);
	for (size_t i = 0; i < ARRAY_SIZE(results); i++)
		submit(DSM_RESERVATION_VERIFY, NULL, &results[i]);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &verify, NULL, NULL),
			 -EALREADY);
	fixture_wait(reserve->fixture, &results[ARRAY_SIZE(results) - 1]);
	for (size_t i = 0; i < ARRAY_SIZE(results); i++)
		assert_true(results[i].done && results[i].code == 0);
}

static void removing_a_map_fails_its_running_and_queued_requests(void **state)
{
	struct fixture_command_result results[3];
	uint32_t peers[3];

	start_cluster(peers);
	occupy_lun_2(&results[0]);
	submit(DSM_RESERVATION_VERIFY, wwid_of(2), &results[1]);
	submit(DSM_RESERVATION_VERIFY, NULL, &results[2]);
	run_event_loop_ms(100);
	detach(2);
	fixture_reserve_resume(reserve);
	run_event_loop_ms(100);
	for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
		assert_true(results[i].done);
		assert_int_equal(results[i].code, -ENOENT);
	}
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
}

static void removing_the_arbiter_fails_a_running_fence(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	reserve->hold = true;
	submit(DSM_RESERVATION_FENCE, NULL, &result);
	fixture_run(reserve->fixture, is_held);
	detach(0);
	run_event_loop_ms(100);
	assert_int_equal(result.code, -ENOENT);
	assert_int_equal(registrations(1, 2), 1);
}

static void closing_the_manager_drops_queued_requests(void **state)
{
	struct fixture_command_result results[3];
	uint32_t peers[3];

	start_cluster(peers);
	occupy_lun_2(&results[0]);
	submit(DSM_RESERVATION_VERIFY, NULL, &results[1]);
	submit(DSM_RESERVATION_FENCE, NULL, &results[2]);
	run_event_loop_ms(100);
	fixture_restart(reserve->fixture);
	fixture_reserve_resume(reserve);
	log_in_again();
	fixture_run(reserve->fixture, all_are_joined);
	for (size_t i = 0; i < ARRAY_SIZE(results); i++)
		assert_false(results[i].done);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(fence_of_all_maps_requires_an_arbiter),
		ROW(reread_waits_one_second_for_a_hung_lun),
		ROW(fence_preempts_on_the_arbiter_first),
		ROW(fence_succeeds_despite_queued_requests_and_new_maps),
		ROW(fence_of_one_map_preempts_on_the_arbiter_first),
		ROW(fence_check_changes_nothing_and_needs_every_lun),
		ROW(fence_runs_concurrently_after_winning_arbiter),
		ROW(dead_lun_does_not_block_fence_on_other_luns),
		ROW(lun_failing_during_fence_does_not_block_other_luns),
		ROW(many_dead_luns_do_not_block_fence_on_other_luns),
		ROW(fence_record_survives_a_restart),
		ROW(fence_keeps_the_reservation_of_a_lun_that_this_node_left),
		ROW(registration_for_a_fence_allows_no_io_after_a_restart),
		ROW(fence_fails_for_a_foreign_lun_and_leaves_it_unchanged),
		ROW(fence_reserves_a_lun_that_lost_all_keys),
		ROW(fence_covers_a_lun_on_which_only_the_peer_is_registered),
		ROW(unregistered_node_cannot_fence),
		ROW(forced_request_for_all_maps_skips_other_clusters),
		ROW(foreign_lun_fails_verify_but_not_unfence),
		ROW(target_that_was_never_reached_does_not_block_a_fence),
		ROW(fence_stops_after_losing_the_race_on_the_arbiter),
		ROW(fence_right_after_start_waits_for_all_luns),
		ROW(deleted_lun_fails_fences_until_it_is_purged),
		ROW(fence_skips_a_detached_lun),
		ROW(lun_that_was_left_can_be_detached_attached_and_joined),
		ROW(purge_takes_effect_while_another_command_waits_for_the_lun),
		ROW(fence_skips_lun_of_a_target_without_a_login),
		ROW(fence_overtakes_queued_requests),
		ROW(full_queue_rejects_a_request),
		ROW(removing_a_map_fails_its_running_and_queued_requests),
		ROW(removing_the_arbiter_fails_a_running_fence),
		ROW(closing_the_manager_drops_queued_requests),
	};

	return cmocka_run_group_tests_name("manager: fences", tests, NULL, NULL);
}
