/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of cluster membership in the manager: published tables, conditions and stored state. */
#include <errno.h>
#include <json-c/json.h>

#include "../store/full-disk.h"
#include "maps/maps.h"
#include "maps/records/records.h"
#include "pathd/cause.h"
#include "pathd/scsi-cdb.h"

#include "manager-fixture-interface.h"
#include "manager-reserve-steps.h"
#include "manager-problems.h"
#include "reservations/scsi.h"

#define FOREIGN_KEY 0x1122334455660001
#define REBOOT "UPDATE reservations SET boot = 'the one before'"

/* Return the value at JSON pointer @path in the reply of ListMembers. */
static const char *members_field(const char *path)
{
	struct json_object *members;

	assert_int_equal(manager_describe_members(reserve->fixture->manager, &members, NULL), 0);
	return fixture_json_field(members, path);
}

struct problem {
	enum event event;
	bool active;
	char hint[FAULT_TEXT_MAX];
};

static void note_problem(void *owner, const struct manager_condition_view *view)
{
	struct problem *problem = owner;

	if (view->event != problem->event)
		return;
	problem->active = true;
	snprintf(problem->hint, sizeof(problem->hint), "%s", view->hint);
}

static struct problem problem_of(enum event event)
{
	struct problem problem = { .event = event };

	manager_visit_conditions(reserve->fixture->manager, note_problem, &problem);
	return problem;
}

static void use_kernel_plane(void)
{
	fixture_reserve_free(reserve);
	reserve = fixture_reserve_new_kernel();
}

/* ---- joining and leaving ---- */

static void members_are_listed_only_with_an_arbiter(void **state)
{
	struct json_object *members, *nodes;
	struct fault fault = { 0 };
	uint32_t peers[3];

	assert_int_equal(manager_describe_members(reserve->fixture->manager, &members, &fault),
			 -EOPNOTSUPP);
	assert_int_equal(fault.cause, CAUSE_ARBITER_REQUIRED);
	configure_arbiter();
	assert_string_equal(members_field("/membership"), "unknown");
	start_cluster(peers);
	assert_string_equal(members_field("/arbiter"), wwid_of(0));
	assert_string_equal(members_field("/membership"), "member");
	assert_string_equal(members_field("/nodes/0/node"), "2");
	assert_string_equal(members_field("/nodes/0/state"), "member");
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_string_equal(members_field("/nodes/0/state"), "removed");
	assert_int_equal(manager_describe_members(reserve->fixture->manager, &members, NULL), 0);
	nodes = json_object_get(json_object_object_get(members, "nodes"));
	json_object_put(members);
	assert_int_equal(fixture_check_interface("ListMembers", 2, nodes), 1);
}

static void only_the_arbiter_uses_aptpl_by_default(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, NULL), 0);
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, NULL), 0);
	assert_true(reserve->luns[0].aptpl);
	assert_false(reserve->luns[1].aptpl);
	assert_false(reserve->unconfirmed);
}

static void preempt_of_a_member_on_one_lun_needs_force(void **state)
{
	struct manager_reservation_request preempt = {
		.request = { .op = DSM_RESERVATION_PREEMPT, .key = fixture_node_key(2) },
	};
	uint32_t peers[3];

	start_cluster(peers);
	preempt.map = name_of(1);
	for (int force = 0; force < 2; force++) {
		struct fixture_command_result result;
		const struct manager_reply reply = fixture_reply(&result);

		preempt.request.force = force;
		assert_int_equal(manager_reservation_change(reserve->fixture->manager, &preempt,
							    &reply, NULL),
				 0);
		fixture_wait(reserve->fixture, &result);
		assert_int_equal(result.code, force ? 0 : -EBUSY);
		assert_int_equal(registrations(1, 2), !force);
	}
}

static bool has_left_all_luns(struct fixture *fixture)
{
	if (registrations(0, 1) == 4)
		return false;
	assert_int_equal(registrations(1, 1) + registrations(2, 1), 0);
	return registrations(0, 1) == 0;
}

static void node_leaves_the_arbiter_last(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(0)), -EBUSY);
	submit(DSM_RESERVATION_LEAVE, NULL, &result);
	fixture_run(reserve->fixture, has_left_all_luns);
	run_event_loop_ms(100);
	assert_true(result.done);
	assert_int_equal(result.code, 0);
	assert_string_equal(members_field("/membership"), "unregistered");
}

static void timeout_of_the_caller_extends_a_fence(void **state)
{
	const struct manager_reservation_request fence = {
		.request = { .op = DSM_RESERVATION_FENCE, .key = fixture_node_key(2) },
		.timeout_ms = 40000,
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	uint32_t peers[3];

	start_cluster(peers);
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &fence, &reply,
						    NULL),
			 0);
	run_event_loop_ms(39000);
	assert_false(result.done);
	run_event_loop_ms(2500);
	assert_int_equal(result.code, -ENODATA);
	fixture_reserve_resume(reserve);
}

static void rekey_applies_to_all_luns(void **state)
{
	struct manager_reservation_request rekey = { .request.op = DSM_RESERVATION_REKEY };
	uint32_t peers[3];

	start_cluster(peers);
	reserve->fixture->config->reservation.node_id = 7;
	manager_reconfigure(reserve->fixture->manager, reserve->fixture->config);
	run_event_loop_ms(200);
	rekey.map = wwid_of(1);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &rekey, NULL, NULL),
			 -EINVAL);
	assert_int_equal(run_op(DSM_RESERVATION_REKEY, NULL), 0);
	run_event_loop_ms(200);
	for (unsigned int lun = 0; lun < 3; lun++) {
		assert_int_equal(registrations(lun, 1), 0);
		assert_int_equal(registrations(lun, 7), 4);
		assert_int_equal(registrations(lun, 2), 1);
		assert_int_equal(paths_of(lun), 4);
	}
}

static void configuring_an_arbiter_does_not_interrupt_io(void **state)
{
	uint32_t peers[3];

	share_three_luns(peers);
	run_event_loop_ms(200);
	reserve->tables = 0;
	configure_arbiter();
	run_event_loop_ms(1000);
	assert_string_equal(members_field("/membership"), "member");
	assert_int_equal(reserve->tables, 0);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	reserve->fixture->config->reservation.arbiter[0] = '\0';
	manager_reconfigure(reserve->fixture->manager, reserve->fixture->config);
	run_event_loop_ms(1000);
	assert_int_equal(reserve->tables, 0);
	assert_true(all_are_joined(reserve->fixture));
}

static void configuring_an_arbiter_keeps_a_node_that_is_not_on_it(void **state)
{
	uint32_t peers[3];

	share_three_luns(peers);
	fixture_peer(reserve, 0, 0);
	run_event_loop_ms(200);
	configure_arbiter();
	run_event_loop_ms(1000);
	assert_string_equal(members_field("/nodes/0/state"), "former");
	assert_int_equal(reserve->preempt_count, 0);
}

static void member_removes_the_keys_of_a_node_that_left_the_arbiter(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	reserve->tables = 0;
	fixture_peer(reserve, 0, 0);
	run_event_loop_ms(200);
	assert_int_equal(registrations(1, 2) + registrations(2, 2), 0);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_FENCED_NODE_REGISTERED), 2);
	assert_int_equal(reserve->tables, 0);
}

/* ---- this node is fenced ---- */

static bool all_are_blocked(struct fixture *fixture)
{
	return map_of(0)->blocked && map_of(1)->blocked && map_of(2)->blocked;
}

static void cluster_disk_holds_io_for_a_minute_unless_the_node_is_fenced(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	run_event_loop_ms(55000);
	assert_int_equal(map_of(2)->no_path, PLANE_NO_PATH_TIMEOUT);
	assert_int_equal(map_of(2)->no_path_timeout_ms, 60000);
	assert_false(map_of(2)->blocked);
	peer_preempts(0, peers[0], 1);
	run_event_loop_ms(1000);
	assert_true(map_of(2)->blocked);
}

static const char *arbiter_fence_state(void)
{
	return fixture_json_field(manager_describe_fences(reserve->fixture->manager, name_of(0)),
				  "/0/state");
}

static void fenced_node_blocks_all_maps_until_it_is_unfenced(void **state)
{
	struct fixture_command_result result;
	struct manager_status status;
	uint32_t peers[3];

	start_cluster(peers);
	make_lun_2_unreachable();
	fixture_run(reserve->fixture, two_maps_have_all_paths);
	peer_preempts(0, peers[0], 1);
	fixture_run(reserve->fixture, all_are_blocked);
	submit_override(NULL, &result);
	run_event_loop_ms(DSM_CLUSTER_FENCED_MS - 50);
	assert_true(all_are_blocked(reserve->fixture));
	assert_int_equal(registrations(0, 1), 0);
	assert_int_equal(registrations(1, 1), 4); /* the reservation may depend on them */
	assert_int_equal(paths_of(1), 0);
	assert_string_equal(members_field("/membership"), "fenced");
	manager_status(reserve->fixture->manager, &status);
	assert_int_equal(status.maps_fenced, 3);
	assert_string_equal(arbiter_fence_state(), "fenced-by-peer");
	make_lun_2_reachable();
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	run_event_loop_ms(100);
	assert_true(all_are_joined(reserve->fixture));
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_false(map_of(lun)->blocked);
	assert_string_equal(arbiter_fence_state(), "lifted");
}

/* The unfence is what makes this node notice the fence. */
static void unfence_right_after_a_fence_blocks_all_maps_first(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	for (unsigned int lun = 0; lun < 3; lun++)
		peer_preempts(lun, peers[lun], 1);
	submit_override(NULL, &result);
	fixture_run(reserve->fixture, all_are_blocked);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	fixture_run(reserve->fixture, all_are_joined);
}

static void fenced_node_needs_an_unfence_after_a_reboot(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	for (unsigned int lun = 0; lun < 3; lun++)
		peer_preempts(lun, peers[lun], 1);
	fixture_run(reserve->fixture, all_are_blocked);
	reserve->fixture->luns[3] =
		(struct fixture_lun){ .present = true, .naa = 4, .blocks = 2048 };
	reserve->fixture->boot_id[0] = 'x';
	fixture_restart_changed(reserve->fixture, REBOOT);
	log_in_again();
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, NULL), -EKEYREVOKED);
	run_event_loop_ms(1000);
	for (unsigned int lun = 0; lun < 4; lun++)
		assert_int_equal(registrations(lun, 1), 0);
	assert_int_equal(run_op(DSM_RESERVATION_UNFENCE, NULL), 0);
	for (unsigned int lun = 0; lun < 4; lun++)
		assert_int_equal(registrations(lun, 1), 4);
}

/* ---- conditions ---- */

static void unreachable_arbiter_is_reported_after_a_delay(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	set_reachable(0, false);
	run_event_loop_ms(DSM_CLUSTER_WAIT_MS - 100);
	assert_false(problem_of(EVENT_ARBITER_UNAVAILABLE).active);
	run_event_loop_ms(200);
	assert_true(problem_of(EVENT_ARBITER_UNAVAILABLE).active);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_ARBITER_UNAVAILABLE), 1);
	/* These LUNs have lost all paths, so they need the arbiter again. */
	assert_int_equal(paths_of(1) + paths_of(2), 0);
	assert_string_equal(state_of(1), "joining");
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, NULL), -ENODATA);
	set_reachable(0, true);
	fixture_run(reserve->fixture, all_are_joined);
	assert_false(problem_of(EVENT_ARBITER_UNAVAILABLE).active);
}

static void mistyped_arbiter_is_reported_and_no_lun_is_joined(void **state)
{
	strcpy(reserve->fixture->config->reservation.arbiter, "3600mistyped");
	fixture_restart(reserve->fixture);
	fixture_log_in(reserve->fixture, NULL);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	assert_true(problem_of(EVENT_ARBITER_UNAVAILABLE).active);
	assert_int_equal(reserve->changes, 0);
}

static bool session_is_back_on_luns_1_and_2(struct fixture *fixture)
{
	return paths_of(1) == 4 && paths_of(2) == 4;
}

static void open_luns_recover_paths_without_the_arbiter(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	reserve->fixture->no_unacked_writes = true;
	reserve->fixture->luns[0].silent = true;
	for (uint32_t session = 1; session <= FIXTURE_PORTALS; session++) {
		fixture_lose(reserve->fixture, session, PLANE_DOWN_RESET);
		run_event_loop_ms(1);
		fixture_run(reserve->fixture, session_is_back_on_luns_1_and_2);
	}
	assert_int_equal(paths_of(0), 0);
}

static void lose_keys_of_the_arbiter(void)
{
	uint32_t peers[3];

	start_cluster(peers);
	reserve->tables = 0;
	drop_registrations(0);
	run_event_loop_ms(1000);
	assert_string_equal(members_field("/membership"), "lost");
	assert_non_null(
		strstr(problem_field(reserve->fixture, 0, "hint"), "`pathctl pr unfence --all`"));
	assert_int_equal(paths_of(1) + paths_of(2), 8);
}

static void former_member_is_reported_until_it_is_fenced(void **state)
{
	struct problem problem;

	lose_keys_of_the_arbiter();
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, NULL), -ENOKEY);
	assert_int_equal(unfence_without_reboot(NULL), 0);
	run_event_loop_ms(1000);
	problem = problem_of(EVENT_FORMER_MEMBER);
	assert_non_null(strstr(problem.hint, "pathctl pr unfence --all"));
	assert_non_null(strstr(problem.hint, "pathctl pr fence 2 --all"));
	assert_int_equal(count_events_of(reserve->fixture, EVENT_FORMER_MEMBER), 1);
	assert_int_equal(reserve->preempt_count, 0);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_false(problem_of(EVENT_FORMER_MEMBER).active);
	assert_int_equal(registrations(1, 2) + registrations(2, 2), 0);
}

static void former_member_survives_a_restart_and_keeps_luns_closed(void **state)
{
	lose_keys_of_the_arbiter();
	assert_int_equal(unfence_without_reboot(NULL), 0);
	fixture_restart_changed(reserve->fixture, REBOOT);
	log_in_again();
	run_event_loop_ms(1000);
	assert_string_equal(members_field("/nodes/0/state"), "former");
	assert_true(problem_of(EVENT_FORMER_MEMBER).active);
	assert_int_equal(reserve->preempt_count, 0);
	assert_int_equal(paths_of(1) + paths_of(2), 0);
	fixture_peer(reserve, 0, fixture_node_key(2));
	fixture_run(reserve->fixture, all_are_joined);
	assert_false(problem_of(EVENT_FORMER_MEMBER).active);
}

static void roster_of_another_arbiter_is_not_used(void **state)
{
	lose_keys_of_the_arbiter();
	strcpy(reserve->fixture->config->reservation.arbiter, wwid_of(1));
	fixture_restart(reserve->fixture);
	assert_string_equal(members_field("/nodes/0/state"), "");
}

static void register_third_host(unsigned int lun, uint64_t key)
{
	const struct sim_port port = { "iqn.2026-01.org.example:third", 1, 1 };
	const uint32_t login = sim_lun_login(&reserve->luns[lun], &port);

	while (sim_lun_key(&reserve->luns[lun], login) != key) /* unit attentions come first */
		sim_lun_pr_out(&reserve->luns[lun], login, SCSI_PR_REGISTER_AND_IGNORE,
			       SCSI_PR_TYPE_NONE, 0, key);
	run_event_loop_ms(200);
}

/* The arbiter has lost its keys before this node's first start, or node 3 uses another arbiter. */
static void unknown_node_is_kept_if_no_node_was_ever_fenced(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	register_third_host(1, fixture_node_key(3));
	assert_true(problem_of(EVENT_FORMER_MEMBER).active);
	assert_int_equal(reserve->preempt_count, 0);
}

static void unfence_skips_a_lun_that_was_handed_to_another_cluster(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	fixture_peer(reserve, 2, 0);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(2)), 0);
	register_third_host(2, FOREIGN_KEY);
	assert_int_equal(run_op(DSM_RESERVATION_UNFENCE, NULL), 0);
	assert_int_equal(registrations(2, 1), 0);
}

static void foreign_key_on_a_joined_lun_is_reported(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	register_third_host(1, FOREIGN_KEY);
	assert_true(problem_of(EVENT_FOREIGN_KEY).active);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_FOREIGN_KEY), 1);
	assert_true(all_are_joined(reserve->fixture));
	register_third_host(1, 0);
	assert_false(problem_of(EVENT_FOREIGN_KEY).active);
}

static void istgt_is_reported_with_three_nodes(void **state)
{
	reserve->fixture->luns[0].vendor = "FreeBSD ";
	fixture_log_in(reserve->fixture, NULL);
	fixture_peer(reserve, 0, fixture_node_key(2));
	run_event_loop_ms(200);
	assert_false(problem_of(EVENT_PREEMPT_REMOVES_ALL_KEYS).active);
	register_third_host(0, fixture_node_key(3));
	assert_true(problem_of(EVENT_PREEMPT_REMOVES_ALL_KEYS).active);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_PREEMPT_REMOVES_ALL_KEYS), 1);
	register_third_host(0, 0);
	assert_false(problem_of(EVENT_PREEMPT_REMOVES_ALL_KEYS).active);
}

/* ---- restarts ---- */

static bool is_adopted(struct fixture *fixture)
{
	return fixture->kernel.adoption_ends > 0;
}

/* Otherwise the data plane would remove that working path from the table. */
static void adoption_waits_for_the_key_of_a_path_that_is_probed_late(void **state)
{
	uint32_t peers[3];

	use_kernel_plane();
	start_cluster(peers);
	reserve->fixture->luns[1].busy_pages = 1;
	fixture_restart(reserve->fixture);
	fixture_run(reserve->fixture, is_adopted);
	assert_int_equal(paths_of(1), 4);
}

static void ignore_response(void *owner, const struct manager_scsi_response *response,
			    const struct fault *fault)
{
}

static void adoption_also_waits_for_the_key_of_another_program(void **state)
{
	uint8_t parameters[SCSI_PR_OUT_BYTES];
	struct manager_scsi_command command = { .data_out = parameters,
						.data_out_length = sizeof(parameters),
						.force = true };

	use_kernel_plane();
	reserve->fixture->config->map.reservation = CONFIG_RESERVATION_NO;
	fixture_log_in(reserve->fixture, NULL);
	command.map = name_of(0);
	command.cdb_length = scsi_cdb_pr_out(command.cdb, SCSI_PR_REGISTER, 0, sizeof(parameters));
	scsi_pr_parameters_encode(parameters, &(struct scsi_pr_parameters){ .service_key = 7 });
	manager_scsi(reserve->fixture->manager, &command, ignore_response, NULL, NULL);
	run_event_loop_ms(200);
	assert_int_equal(sim_lun_count(&reserve->luns[0], 7), 4);
	reserve->fixture->luns[0].busy_pages = 1;
	fixture_restart(reserve->fixture);
	fixture_run(reserve->fixture, is_adopted);
	assert_int_equal(fixture_map(reserve->fixture, NULL)->path_count, 4);
}

static void restart_without_the_arbiter(void)
{
	uint32_t peers[3];

	start_cluster(peers);
	reserve->fixture->luns[0].present = false;
	fixture_restart(reserve->fixture);
	run_event_loop_ms(5000);
}

static void adopted_luns_stay_open_without_the_arbiter(void **state)
{
	use_kernel_plane();
	restart_without_the_arbiter();
	assert_string_equal(state_of(1), "joined");
	assert_int_equal(paths_of(1), 4);
}

static void adopted_luns_wait_for_the_arbiter_after_losing_all_paths(void **state)
{
	use_kernel_plane();
	restart_without_the_arbiter();
	set_reachable(1, true);
	run_event_loop_ms(5000);
	assert_string_equal(state_of(1), "joining");
	assert_int_equal(paths_of(1), 0);
}

static void luns_of_new_sessions_wait_for_the_arbiter(void **state)
{
	restart_without_the_arbiter();
	assert_string_equal(state_of(1), "joining");
	assert_int_equal(paths_of(1), 0);
}

/* An upgraded database can have no roster, and the default use and gateways. */
static void node_is_a_member_after_an_upgrade(void **state)
{
	uint32_t peers[3];

	share_three_luns(peers);
	strcpy(reserve->fixture->config->reservation.arbiter, wwid_of(0));
	fixture_restart_changed(reserve->fixture,
				"DELETE FROM rosters; UPDATE reservations SET use = 0, "
				"gateways = zeroblob(length(gateways))");
	log_in_again();
	fixture_run(reserve->fixture, all_are_joined);
	assert_string_equal(members_field("/nodes/0/state"), "member");
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
}

static int fence_without_portal_3(const char *sql)
{
	uint32_t peers[3];

	start_cluster(peers);
	reserve->fixture->portals[3].behavior = FIXTURE_REFUSES;
	fixture_restart_changed(reserve->fixture, sql);
	run_event_loop_ms(1000);
	return run_op(DSM_RESERVATION_FENCE, NULL);
}

static void unreachable_gateway_that_shared_its_keys_does_not_fail_a_fence(void **state)
{
	assert_int_equal(fence_without_portal_3(REBOOT), 0);
}

static void unreachable_gateway_that_was_never_compared_fails_a_fence(void **state)
{
	assert_int_equal(fence_without_portal_3(
				 "UPDATE reservations SET gateways = zeroblob(length(gateways))"),
			 -ENODATA);
}

/* ---- a new initiator name ---- */

#define NEW_NAME "iqn.2026-01.org.example:new"

static unsigned int sessions_up(void)
{
	struct manager_status status;

	manager_status(reserve->fixture->manager, &status);
	return (unsigned int)status.sessions_up;
}

static void renamed_node_gives_up_its_keys_only_after_a_reboot(void **state)
{
	const struct dsm_reservation_request unfence = { .op = DSM_RESERVATION_UNFENCE,
							 .force = true };
	struct fixture *fixture = reserve->fixture;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char old_name[ISCSI_NAME_SIZE];
	uint32_t peers[3];

	fixture->config->map.quirks |= 1U << DSM_QUIRK_PREEMPT_KEEPS_HOLDER;
	start_cluster(peers);
	assert_int_equal(manager_node_set_name(fixture->manager, NEW_NAME, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].initiator = NEW_NAME;
	fixture_restart(fixture);
	run_event_loop_ms(30000);
	assert_int_equal(sessions_up(), 0);

	/* The simulated LUNs refer to the text of the name that a nexus has logged in with. */
	strcpy(old_name, reserve->initiator);
	for (unsigned int lun = 0; lun < 3; lun++)
		for (size_t i = 0; i < reserve->luns[lun].registration_count; i++)
			if (reserve->luns[lun].registrations[i].port.initiator ==
			    reserve->initiator)
				reserve->luns[lun].registrations[i].port.initiator = old_name;
	strcpy(reserve->initiator, NEW_NAME);
	fixture_restart_changed(fixture, REBOOT);
	run_event_loop_ms(30000);
	assert_int_equal(sessions_up(), 4);
	assert_string_equal(state_of(0), "duplicate-id");
	assert_non_null(strstr(problem_field(reserve->fixture, 0, "hint"),
			       "`pathctl pr unfence --all --force`"));
	run_reservation_request(&unfence, &result);
	assert_int_equal(result.code, 0);
	fixture_run(fixture, all_are_joined);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 1);
}

/* ---- cluster disks ---- */

static void log_in_with_only_the_arbiter_named(void)
{
	reserve->fixture->config->map.reservation = CONFIG_RESERVATION_AUTO;
	configure_arbiter();
	for (unsigned int lun = 0; lun < 3; lun++)
		reserve->fixture->luns[lun] = (struct fixture_lun){
			.present = true,
			.naa = (uint8_t)(3 - lun),
			.blocks = 2048,
		};
	fixture_log_in(reserve->fixture, NULL);
	run_event_loop_ms(200);
}

static void node_joins_only_luns_with_keys_of_its_cluster_alone(void **state)
{
	log_in_with_only_the_arbiter_named();
	assert_string_equal(state_of(0), "joined");
	assert_int_equal(registrations(1, 1) + registrations(2, 1), 0);
	assert_int_equal(paths_of(1), 4);
	fixture_peer(reserve, 0, fixture_node_key(2));
	fixture_peer(reserve, 1, fixture_node_key(2));
	fixture_peer(reserve, 2, FOREIGN_KEY);
	run_event_loop_ms(300);
	assert_string_equal(state_of(1), "joined");
	assert_string_equal(state_of(2), "off");
}

static void refused_join_leaves_a_plain_map_usable(void **state)
{
	log_in_with_only_the_arbiter_named();
	fixture_peer(reserve, 2, FOREIGN_KEY);
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(2)), -EKEYREJECTED);
	run_event_loop_ms(100);
	assert_string_equal(state_of(2), "off");
	assert_int_equal(paths_of(2), 4);
}

static void first_reservation_waits_only_for_members_and_stops_no_io(void **state)
{
	log_in_with_only_the_arbiter_named();
	fixture_peer(reserve, 0, fixture_node_key(2));
	reserve->fixture->config->reservation.nodes =
		(struct dsm_node_list){ .count = 3, .nodes = { 1, 2, 3 } };
	reservations_configure(reserve->fixture->manager);
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(1)), 0);
	run_event_loop_ms(200);
	assert_int_equal(paths_of(1), 4);
	assert_true(problem_of(EVENT_NOT_RESERVED).active);
	fixture_peer(reserve, 1, fixture_node_key(2));
	run_event_loop_ms(200);
	assert_int_not_equal(reserve->luns[1].type, SCSI_PR_TYPE_NONE);
	assert_false(problem_of(EVENT_NOT_RESERVED).active);
}

static void new_disk_waits_for_the_members_without_a_node_list(void **state)
{
	log_in_with_only_the_arbiter_named();
	fixture_peer(reserve, 0, fixture_node_key(2));
	run_event_loop_ms(5000);
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(1)), 0);
	run_event_loop_ms(200);
	assert_int_equal(reserve->luns[1].type, SCSI_PR_TYPE_NONE);
	fixture_peer(reserve, 1, fixture_node_key(2));
	run_event_loop_ms(200);
	assert_int_not_equal(reserve->luns[1].type, SCSI_PR_TYPE_NONE);
}

static void map_in_use_is_not_joined_while_the_arbiter_is_unreachable(void **state)
{
	log_in_with_only_the_arbiter_named();
	set_reachable(0, false);
	fixture_peer(reserve, 1, fixture_node_key(2));
	run_event_loop_ms(5000);
	assert_string_equal(state_of(1), "off");
	assert_int_equal(paths_of(1), 4);
	set_reachable(0, true);
	fixture_peer(reserve, 0, fixture_node_key(2));
	run_event_loop_ms(5000);
	assert_string_equal(state_of(1), "joined");
}

static void cluster_disk_stays_one_when_the_configuration_no_longer_names_it(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	reserve->fixture->config->map.reservation = CONFIG_RESERVATION_AUTO;
	drop_registrations(1);
	fixture_restart(reserve->fixture);
	log_in_again();
	run_event_loop_ms(300);
	assert_string_equal(state_of(1), "joined");
}

static void first_reservation_waits_for_corosync_and_its_nodes(void **state)
{
	reserve->fixture->config->reservation.ids_from = CONFIG_IDS_COROSYNC;
	log_in_with_only_the_arbiter_named();
	assert_int_equal(registrations(0, 1), 4);
	assert_int_equal(reserve->luns[0].type, SCSI_PR_TYPE_NONE);
	reservations_set_corosync_nodes(reserve->fixture->manager,
					&(struct dsm_node_list){ .count = 2, .nodes = { 1, 2 } },
					"");
	assert_int_equal(run_op(DSM_RESERVATION_RESERVE, NULL), -EBUSY);
	fixture_peer(reserve, 0, fixture_node_key(2));
	run_event_loop_ms(200);
	assert_int_not_equal(reserve->luns[0].type, SCSI_PR_TYPE_NONE);
}

static void member_registers_again_after_a_clear_but_not_after_a_preempt(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(sim_lun_pr_out(&reserve->luns[1], peers[1], SCSI_PR_CLEAR,
					SCSI_PR_TYPE_NONE, fixture_node_key(2), 0),
			 0);
	run_event_loop_ms(500);
	peer_preempts(2, peers[2], 1);
	run_event_loop_ms(500);
	assert_string_equal(state_of(1), "joined");
	assert_string_equal(state_of(2), "fenced");
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(2)), -EKEYREVOKED);
	assert_int_equal(registrations(2, 1), 0);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -EKEYREVOKED);
	assert_int_equal(registrations(0, 2), 1);
	assert_int_equal(unfence_without_reboot(wwid_of(0)), 0);
	run_event_loop_ms(300);
	assert_string_equal(state_of(2), "joined");
}

static void override_succeeds_if_it_is_the_first_to_detect_a_preempt(void **state)
{
	uint32_t peers[3];

	reserve->fixture->config->reservation.check_interval_ms = 60000;
	start_cluster(peers);
	peer_preempts(1, peers[1], 1);
	peer_preempts(2, peers[2], 1);
	assert_int_equal(unfence_without_reboot(NULL), 0);
	assert_string_equal(state_of(1), "joined");
	assert_string_equal(state_of(2), "joined");
}

static void node_names_no_fencing_node_without_evidence(void **state)
{
	struct manager_status status;
	uint32_t peers[3];

	start_cluster(peers);
	set_reachable(0, false);
	peer_preempts(0, peers[0], 1);
	for (size_t i = 0; i < reserve->luns[0].nexus_count; i++)
		reserve->luns[0].nexuses[i].attention_count = 0;
	set_reachable(0, true);
	run_event_loop_ms(5000);
	manager_status(reserve->fixture->manager, &status);
	assert_int_equal(status.maps_fenced, 3);
	assert_string_equal(status.fenced_by, "");
}

static void map_stays_plain_while_the_arbiter_has_lost_its_keys(void **state)
{
	struct manager_reservation_request join = { .request.op = DSM_RESERVATION_JOIN };
	struct fault fault = { 0 };

	log_in_with_only_the_arbiter_named();
	drop_registrations(0);
	run_event_loop_ms(1000);
	join.map = wwid_of(1);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &join, NULL, &fault),
			 -ENOKEY);
	fixture_peer(reserve, 1, fixture_node_key(2));
	run_event_loop_ms(1000);
	assert_int_equal(paths_of(1), 4);
}

static void join_that_fails_after_registering_leaves_a_plain_map(void **state)
{
	log_in_with_only_the_arbiter_named();
	reserve->fixture->config->reservation.type =
		(enum scsi_pr_type)2; /* obsolete, so the LUN rejects it */
	assert_int_not_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(1)), 0);
	run_event_loop_ms(2000);
	assert_string_equal(state_of(1), "off");
	assert_int_equal(registrations(1, 1), 0);
	assert_int_equal(paths_of(1), 4);
}

/* Node 2 registers on LUN 1, and this node does not read the keys there again for a minute. */
static void let_peer_join_unnoticed(void)
{
	reserve->fixture->config->reservation.check_interval_ms = 60000;
	log_in_with_only_the_arbiter_named();
	fixture_peer(reserve, 0, fixture_node_key(2));
	fixture_peer(reserve, 1, fixture_node_key(2));
}

static void fence_covers_a_plain_lun_with_a_stray_key(void **state)
{
	let_peer_join_unnoticed();
	register_third_host(1, FOREIGN_KEY);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_int_equal(registrations(1, 2), 0);
	assert_int_not_equal(reserve->luns[1].type, SCSI_PR_TYPE_NONE);
	assert_int_equal(sim_lun_count(&reserve->luns[1], FOREIGN_KEY), 1);
	assert_string_equal(state_of(2), "off");
}

static void fence_fails_if_its_victim_has_a_key_under_a_foreign_reservation(void **state)
{
	let_peer_join_unnoticed();
	register_third_host(1, FOREIGN_KEY);
	reserve->luns[1].type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	reserve->luns[1].registrations[1].holder = true;
	assert_int_not_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_int_not_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), 0);
	assert_int_equal(registrations(0, 2) + registrations(1, 1), 0);
}

static void check_fails_for_a_stray_key_with_a_members_id(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	register_third_host(1, FOREIGN_KEY + 2);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), 0);
	register_third_host(1, FOREIGN_KEY + 1);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
}

static void list_nodes(size_t count)
{
	reserve->fixture->config->reservation.nodes =
		(struct dsm_node_list){ .count = count, .nodes = { 1, 2, 3 } };
	manager_reconfigure(reserve->fixture->manager, reserve->fixture->config);
}

/* Node 2 has its key on LUNs 0 and 2, but @key on LUN 1. */
static void let_peer_use_another_key(uint64_t key)
{
	log_in_with_only_the_arbiter_named();
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(1)), 0);
	fixture_peer(reserve, 0, fixture_node_key(2));
	fixture_peer(reserve, 2, fixture_node_key(2));
	register_third_host(0, key);
	register_third_host(1, key);
}

static void foreign_key_fails_the_fence_of_a_node_that_the_lun_never_showed(void **state)
{
	const struct dsm_reservation_request forced = { .op = DSM_RESERVATION_FENCE,
							.key = fixture_node_key(2),
							.force = true };
	struct fixture_command_result result;

	let_peer_use_another_key(FOREIGN_KEY);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	assert_true(has_event_text("may be using the key 1122334455660001"));
	assert_int_equal(registrations(0, 2) + registrations(2, 2), 0);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	run_reservation_request(&forced, &result);
	assert_int_equal(result.code, 0);
}

/* Nodes 2 and 66 share a bit in the stored set of the nodes that a LUN has shown. */
static void unlisted_id_fails_a_fence_only_if_a_node_list_exists(void **state)
{
	let_peer_use_another_key(fixture_node_key(66));
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	list_nodes(2);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	assert_true(has_event_text("(node 66); correct the node list"));
}

static void unlisted_node_is_reported_until_it_is_listed(void **state)
{
	log_in_with_only_the_arbiter_named();
	register_third_host(0, fixture_node_key(3));
	assert_false(problem_of(EVENT_FOREIGN_KEY).active);
	list_nodes(2);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
	assert_true(problem_of(EVENT_FOREIGN_KEY).active);
	list_nodes(3);
	assert_false(problem_of(EVENT_FOREIGN_KEY).active);
	list_nodes(2);
	assert_true(problem_of(EVENT_FOREIGN_KEY).active);
}

static void fence_of_a_seen_node_can_be_repeated_despite_foreign_keys(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	register_third_host(0, FOREIGN_KEY);
	register_third_host(1, FOREIGN_KEY);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	fixture_restart(reserve->fixture);
	log_in_again();
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), 0);
	list_nodes(3);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
}

static void check_fails_for_a_stray_key_with_a_fenced_nodes_id(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	list_nodes(2);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	register_third_host(1, FOREIGN_KEY + 1);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
}

static void check_fails_for_a_foreign_reservation_on_a_lun_that_was_left(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(1)), 0);
	register_third_host(1, FOREIGN_KEY);
	reserve->luns[1].type = SCSI_PR_WRITE_EXCLUSIVE_REGISTRANTS;
	reserve->luns[1].registrations[0].holder = false;
	reserve->luns[1].registrations[1].holder = true;
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -EKEYREJECTED);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -EKEYREJECTED);
}

static void lun_without_a_map_fails_a_fence_if_it_may_have_the_victims_key(void **state)
{
	struct config_claim *claim = &reserve->fixture->config->claim;

	claim->exclude[claim->exclude_count++] = (struct config_pattern){ "*", "*01",
									  CONFIG_PATTERN_WWID };
	let_peer_join_unnoticed();
	assert_null(map_of(2));
	reserve->hangs[2] = true;
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), 0);
	reserve->hangs[2] = false;
	fixture_peer(reserve, 2, fixture_node_key(2));
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	assert_int_equal(registrations(0, 2) + registrations(1, 2), 0);
	reserve->hangs[2] = true;
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	reserve->hangs[2] = false;
	drop_registrations(2);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
}

static void key_that_a_fence_cannot_remove_is_a_problem_until_it_is_gone(void **state)
{
	struct config *config = reserve->fixture->config;
	uint32_t peers[3];

	config->reservation.abort = DSM_RESERVATION_ABORT_REQUIRE;
	reserve->luns[1].quirks |= SIM_NO_ABORT;
	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -EOPNOTSUPP);
	for (int second = 0; second < 10; second++) {
		assert_true(problem_of(EVENT_FENCE_INCOMPLETE).active);
		run_event_loop_ms(1000);
	}
	config->reservation.abort = DSM_RESERVATION_ABORT_NONE;
	manager_reconfigure(reserve->fixture->manager, config);
	run_event_loop_ms(5000);
	assert_int_equal(registrations(1, 2), 0);
	assert_false(problem_of(EVENT_FENCE_INCOMPLETE).active);
}

static void fenced_nodes_key_is_a_problem_only_on_a_lun_that_was_left(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(1)), 0);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, wwid_of(0)), 0);
	run_event_loop_ms(1000);
	assert_true(problem_of(EVENT_FENCE_INCOMPLETE).active);
	assert_int_equal(count_events_of(reserve->fixture, EVENT_FENCE_INCOMPLETE), 1);
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_false(problem_of(EVENT_FENCE_INCOMPLETE).active);
}

static void fence_waits_2_s_for_a_plain_lun(void **state)
{
	struct fixture_command_result result;

	let_peer_join_unnoticed();
	reserve->hangs[2] = true;
	submit(DSM_RESERVATION_FENCE, NULL, &result);
	run_event_loop_ms(DSM_CLUSTER_READ_MS - 100);
	assert_false(result.done);
	assert_int_equal(registrations(1, 2), 0);
	run_event_loop_ms(300);
	assert_true(result.done);
	assert_int_equal(result.code, 0);
}

static void retired_lun_with_the_victims_key_is_fenced_or_fails_the_fence(void **state)
{
	let_peer_join_unnoticed();
	assert_int_equal(manager_reservation_retire(reserve->fixture->manager, wwid_of(1), false,
						    NULL, NULL),
			 0);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), 0);
	assert_int_equal(registrations(1, 1), 0);
	reserve->hangs[1] = true;
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	reserve->hangs[1] = false;
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), 0);
	assert_int_equal(registrations(1, 2), 0);
}

static void retirement_that_cannot_be_stored_is_undone(void **state)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	let_peer_join_unnoticed();
	set_disk_full(true);
	manager_reservation_retire(reserve->fixture->manager, wwid_of(1), true, &reply, NULL);
	fixture_wait(reserve->fixture, &result);
	set_disk_full(false);
	assert_int_equal(result.code, -EIO);
	fixture_restart(reserve->fixture);
	assert_int_not_equal(map_record_find(reserve->fixture->manager, wwid_of(1))->disk_mode,
			     STORE_DISK_RETIRED);
}

static void fence_that_fails_on_the_arbiter_still_removes_other_keys(void **state)
{
	lose_keys_of_the_arbiter();
	assert_int_equal(unfence_without_reboot(NULL), 0);
	register_third_host(0, FOREIGN_KEY + 1); /* it has the ID of node 2 */
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	assert_int_equal(registrations(1, 2) + registrations(2, 2), 0);
}

static void rebooted_member_stays_off_a_cleared_lun_until_a_key_appears(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	reserve->fixture->config->map.reservation = CONFIG_RESERVATION_AUTO;
	assert_int_equal(sim_lun_pr_out(&reserve->luns[1], peers[1], SCSI_PR_CLEAR,
					SCSI_PR_TYPE_NONE, fixture_node_key(2), 0),
			 0);
	fixture_restart_changed(reserve->fixture, REBOOT);
	log_in_again();
	assert_int_equal(run_op(DSM_RESERVATION_UNFENCE, NULL), 0);
	assert_int_equal(registrations(1, 1) + paths_of(1), 0);
	fixture_peer(reserve, 1, fixture_node_key(2));
	fixture_run(reserve->fixture, all_are_joined);
}

/* ---- reservation = scsi2 ---- */

#define RESERVE_6 0x16
#define RELEASE_6 0x17

static void on_scsi_done(void *owner, const struct manager_scsi_response *response,
			 const struct fault *fault)
{
	assert_null(fault);
	*(int *)owner = response->status;
}

/* Return the SCSI status of a 6-byte command to the only map. */
static int run_cdb(uint8_t opcode)
{
	const struct manager_scsi_command command = {
		.map = fixture_map(reserve->fixture, NULL)->name,
		.cdb = { opcode },
		.cdb_length = 6,
	};
	int status = -1;

	assert_int_equal(manager_scsi(reserve->fixture->manager, &command, on_scsi_done, &status,
				      NULL),
			 0);
	while (status < 0)
		assert_true(sd_event_run(reserve->fixture->event, 10000) >= 0);
	run_event_loop_ms(200);
	return status;
}

/* The option applies to all maps, so no LUN can be the arbiter. */
static void scsi2_reservations_work_but_provide_no_arbiter(void **state)
{
	reserve->fixture->config->map.reservation = CONFIG_RESERVATION_SCSI2;
	reserve->fixture->luns[0].naa = 3;
	configure_arbiter();
	fixture_log_in(reserve->fixture, NULL);
	assert_int_equal(run_cdb(RESERVE_6), SCSI_GOOD);
	assert_int_equal(registrations(0, 1), 4);
	assert_int_equal(paths_of(0), 4);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), -ENODATA);
	assert_true(problem_of(EVENT_ARBITER_UNAVAILABLE).active);
	assert_int_equal(run_cdb(RELEASE_6), SCSI_GOOD);
	assert_int_equal(registrations(0, 1), 0);
	assert_int_equal(paths_of(0), 4);
}

/* ---- refusals and errors ---- */

static void node_cannot_fence_its_own_key(void **state)
{
	const struct manager_reservation_request fence = {
		.request = { .op = DSM_RESERVATION_FENCE, .key = fixture_node_key(1) },
	};
	uint32_t peers[3];

	start_cluster(peers);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &fence, NULL, NULL),
			 -EINVAL);
	run_event_loop_ms(100);
	assert_true(all_are_joined(reserve->fixture));
}

static void configured_or_joined_lun_cannot_be_retired(void **state)
{
	struct manager *manager = reserve->fixture->manager;
	struct fault fault = { 0 };

	log_in_with_only_the_arbiter_named();
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(1)), 0);
	assert_int_equal(manager_reservation_retire(manager, wwid_of(0), true, NULL, &fault),
			 -EPERM);
	assert_int_equal(fault.cause, CAUSE_SET_BY_CONFIGURATION);
	assert_int_equal(manager_reservation_retire(manager, wwid_of(1), false, NULL, &fault),
			 -EBUSY);
	assert_int_equal(fault.cause, CAUSE_NEEDS_FORCE);
	assert_string_equal(state_of(1), "joined");
}

static void plain_lun_without_reservations_does_not_delay_a_fence(void **state)
{
	struct fixture_command_result result;

	reserve->luns[2].quirks |= SIM_NO_RESERVATIONS;
	let_peer_join_unnoticed();
	submit(DSM_RESERVATION_FENCE, NULL, &result);
	run_event_loop_ms(DSM_CLUSTER_READ_MS / 2);
	assert_true(result.done);
	assert_int_equal(result.code, 0);
	assert_int_equal(registrations(1, 2), 0);
}

/* The victim's key may still be there. */
static void fence_fails_if_a_lun_that_had_the_victims_key_rejects_read_keys(void **state)
{
	let_peer_join_unnoticed();
	assert_int_equal(manager_reservation_retire(reserve->fixture->manager, wwid_of(1), false,
						    NULL, NULL),
			 0);
	assert_int_equal(run_op(DSM_RESERVATION_CHECK_FENCE, NULL), 0);
	run_event_loop_ms(100);
	reserve->luns[1].quirks |= SIM_NO_RESERVATIONS;
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
}

static void key_of_another_program_on_a_plain_lun_fails_a_fence_and_a_join(void **state)
{
	struct manager_reservation_request join = { .request.op = DSM_RESERVATION_JOIN };
	struct manager *manager = reserve->fixture->manager;
	struct fault fault = { 0 };

	let_peer_join_unnoticed();
	map_record_find(manager, wwid_of(1))->caller_key.key = FOREIGN_KEY;
	assert_int_equal(run_op(DSM_RESERVATION_FENCE, NULL), -ENODATA);
	join.map = wwid_of(1);
	assert_int_equal(manager_reservation_change(manager, &join, NULL, &fault), -EBUSY);
	assert_int_equal(fault.cause, CAUSE_NEEDS_FORCE);
	assert_int_equal(registrations(1, 1), 0);
}

static bool has_fenced_luns_0_and_2(struct fixture *fixture)
{
	return registrations(0, 2) + registrations(2, 2) == 0;
}

static void fence_is_repeated_if_the_victim_registers_again_meanwhile(void **state)
{
	struct fixture_command_result result;
	uint32_t peers[3];

	start_cluster(peers);
	reserve->hangs[1] = true;
	submit(DSM_RESERVATION_FENCE, NULL, &result);
	fixture_run(reserve->fixture, has_fenced_luns_0_and_2);
	run_event_loop_ms(100);
	fixture_peer(reserve, 0, fixture_node_key(2));
	fixture_peer(reserve, 2, fixture_node_key(2));
	reserve->hangs[1] = false;
	fixture_reserve_resume(reserve);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		assert_int_equal(registrations(lun, 2), 0);
}

static enum dsm_reboot reboot_reason(void)
{
	return reservations_reboot_reason(reserve->fixture->manager);
}

static void fence_that_only_the_database_records_requires_a_reboot(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	peer_preempts(0, peers[0], 1);
	assert_int_equal(run_op(DSM_RESERVATION_UNFENCE, NULL), -ETXTBSY);
	run_event_loop_ms(100);
	reserve->fixture->boot_id[0] = 'x'; /* loses the run state */
	fixture_restart(reserve->fixture);
	assert_int_equal(reboot_reason(), DSM_REBOOT_FENCED);
}

static void preempt_by_another_tool_requires_a_reboot(void **state)
{
	uint32_t peers[3];

	start_cluster(peers);
	peer_preempts(2, peers[2], 1);
	assert_int_equal(run_op(DSM_RESERVATION_UNFENCE, NULL), -ETXTBSY);
	assert_int_equal(registrations(2, 1), 0);
	assert_int_equal(reboot_reason(), DSM_REBOOT_FENCED);
}

static void without_an_arbiter_the_reboot_rule_applies_to_each_lun(void **state)
{
	uint32_t peers[3];

	share_three_luns(peers);
	reserve->tables = 0;
	drop_registrations(1);
	run_event_loop_ms(1000);
	assert_int_equal(reboot_reason(), DSM_REBOOT_KEYS_LOST);
	assert_int_equal(run_op(DSM_RESERVATION_UNFENCE, wwid_of(0)), 0);
	assert_int_equal(run_op(DSM_RESERVATION_UNFENCE, wwid_of(1)), -ETXTBSY);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, wwid_of(1)), -EKEYREVOKED);
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, wwid_of(1)), -EKEYREVOKED);
	assert_int_equal(unfence_without_reboot(wwid_of(1)), 0);
	assert_int_equal(reboot_reason(), DSM_REBOOT_NONE);
}

static void no_key_is_registered_if_the_state_cannot_be_stored(void **state)
{
	int code;

	log_in_with_only_the_arbiter_named();
	set_disk_full(true);
	code = run_op(DSM_RESERVATION_JOIN, wwid_of(1));
	set_disk_full(false);
	assert_true(code < 0);
	assert_int_equal(registrations(1, 1), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(members_are_listed_only_with_an_arbiter),
		ROW(only_the_arbiter_uses_aptpl_by_default),
		ROW(preempt_of_a_member_on_one_lun_needs_force),
		ROW(node_leaves_the_arbiter_last),
		ROW(timeout_of_the_caller_extends_a_fence),
		ROW(rekey_applies_to_all_luns),
		ROW(cluster_disk_holds_io_for_a_minute_unless_the_node_is_fenced),
		ROW(configuring_an_arbiter_does_not_interrupt_io),
		ROW(configuring_an_arbiter_keeps_a_node_that_is_not_on_it),
		ROW(member_removes_the_keys_of_a_node_that_left_the_arbiter),
		ROW(fenced_node_blocks_all_maps_until_it_is_unfenced),
		ROW(unfence_right_after_a_fence_blocks_all_maps_first),
		ROW(fenced_node_needs_an_unfence_after_a_reboot),
		ROW(unreachable_arbiter_is_reported_after_a_delay),
		ROW(mistyped_arbiter_is_reported_and_no_lun_is_joined),
		ROW(open_luns_recover_paths_without_the_arbiter),
		ROW(former_member_is_reported_until_it_is_fenced),
		ROW(former_member_survives_a_restart_and_keeps_luns_closed),
		ROW(roster_of_another_arbiter_is_not_used),
		ROW(unknown_node_is_kept_if_no_node_was_ever_fenced),
		ROW(unfence_skips_a_lun_that_was_handed_to_another_cluster),
		ROW(foreign_key_on_a_joined_lun_is_reported),
		ROW(istgt_is_reported_with_three_nodes),
		ROW(adoption_waits_for_the_key_of_a_path_that_is_probed_late),
		ROW(adoption_also_waits_for_the_key_of_another_program),
		ROW(adopted_luns_stay_open_without_the_arbiter),
		ROW(adopted_luns_wait_for_the_arbiter_after_losing_all_paths),
		ROW(luns_of_new_sessions_wait_for_the_arbiter),
		ROW(node_is_a_member_after_an_upgrade),
		ROW(unreachable_gateway_that_shared_its_keys_does_not_fail_a_fence),
		ROW(unreachable_gateway_that_was_never_compared_fails_a_fence),
		ROW(renamed_node_gives_up_its_keys_only_after_a_reboot),
		ROW(node_joins_only_luns_with_keys_of_its_cluster_alone),
		ROW(refused_join_leaves_a_plain_map_usable),
		ROW(first_reservation_waits_only_for_members_and_stops_no_io),
		ROW(new_disk_waits_for_the_members_without_a_node_list),
		ROW(map_in_use_is_not_joined_while_the_arbiter_is_unreachable),
		ROW(cluster_disk_stays_one_when_the_configuration_no_longer_names_it),
		ROW(first_reservation_waits_for_corosync_and_its_nodes),
		ROW(member_registers_again_after_a_clear_but_not_after_a_preempt),
		ROW(override_succeeds_if_it_is_the_first_to_detect_a_preempt),
		ROW(node_names_no_fencing_node_without_evidence),
		ROW(map_stays_plain_while_the_arbiter_has_lost_its_keys),
		ROW(join_that_fails_after_registering_leaves_a_plain_map),
		ROW(fence_covers_a_plain_lun_with_a_stray_key),
		ROW(fence_fails_if_its_victim_has_a_key_under_a_foreign_reservation),
		ROW(check_fails_for_a_stray_key_with_a_members_id),
		ROW(foreign_key_fails_the_fence_of_a_node_that_the_lun_never_showed),
		ROW(unlisted_id_fails_a_fence_only_if_a_node_list_exists),
		ROW(unlisted_node_is_reported_until_it_is_listed),
		ROW(fence_of_a_seen_node_can_be_repeated_despite_foreign_keys),
		ROW(check_fails_for_a_stray_key_with_a_fenced_nodes_id),
		ROW(check_fails_for_a_foreign_reservation_on_a_lun_that_was_left),
		ROW(lun_without_a_map_fails_a_fence_if_it_may_have_the_victims_key),
		ROW(key_that_a_fence_cannot_remove_is_a_problem_until_it_is_gone),
		ROW(fenced_nodes_key_is_a_problem_only_on_a_lun_that_was_left),
		ROW(fence_waits_2_s_for_a_plain_lun),
		ROW(retired_lun_with_the_victims_key_is_fenced_or_fails_the_fence),
		ROW(retirement_that_cannot_be_stored_is_undone),
		ROW(fence_that_fails_on_the_arbiter_still_removes_other_keys),
		ROW(rebooted_member_stays_off_a_cleared_lun_until_a_key_appears),
		ROW(scsi2_reservations_work_but_provide_no_arbiter),
		ROW(node_cannot_fence_its_own_key),
		ROW(configured_or_joined_lun_cannot_be_retired),
		ROW(plain_lun_without_reservations_does_not_delay_a_fence),
		ROW(fence_fails_if_a_lun_that_had_the_victims_key_rejects_read_keys),
		ROW(key_of_another_program_on_a_plain_lun_fails_a_fence_and_a_join),
		ROW(fence_is_repeated_if_the_victim_registers_again_meanwhile),
		ROW(fence_that_only_the_database_records_requires_a_reboot),
		ROW(preempt_by_another_tool_requires_a_reboot),
		ROW(without_an_arbiter_the_reboot_rule_applies_to_each_lun),
		ROW(no_key_is_registered_if_the_state_cannot_be_stored),
	};

	return cmocka_run_group_tests_name("manager: arbiter", tests, NULL, NULL);
}
