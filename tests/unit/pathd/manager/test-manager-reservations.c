/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of persistent reservations in the manager, mainly of when paths are published. */
#include <errno.h>

#include "base/bytes.h"
#include "manager-reserve-steps.h"
#include "manager-fixture-interface.h"
#include "manager-problems.h"
#include "pathd/dsm-verdict.h"
#include "reservations/scsi.h"
#include "reservations/reservation.h"

#define FOREIGN_KEY 0x1122334455660001

/* ---- predicates ---- */

static size_t path_count(void)
{
	const struct fixture_map *map = fixture_map(reserve->fixture, NULL);

	return map ? map->path_count : 0;
}

static bool has_three_paths(struct fixture *fixture)
{
	return path_count() == 3;
}

static bool has_four_paths(struct fixture *fixture)
{
	return path_count() == 4;
}

static bool session_one_is_back(struct fixture *fixture)
{
	return fixture->sessions[1].nexus != 0;
}

static bool is_blocked(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	return map && map->blocked;
}

/* ---- enabling paths ---- */

static void a_path_is_published_when_its_key_is_confirmed(void **state)
{
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	assert_int_equal(registrations(0, 1), 4);
	assert_false(is_blocked(reserve->fixture));
	assert_false(reserve->unconfirmed);
	assert_false(reserve->stored_late);
}

static void unit_attention_of_a_reservation_command_reaches_the_path(void **state)
{
	struct fixture *fixture = reserve->fixture;
	struct sim_lun *lun = &reserve->luns[0];

	fixture->alua = true;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_four_paths);
	fixture->alua_states[4] = DSM_ALUA_UNAVAILABLE;
	for (size_t i = 0; i < ARRAY_SIZE(lun->nexuses); i++) {
		lun->nexuses[i].attentions[0] = 0x2a06; /* asymmetric access state changed */
		lun->nexuses[i].attention_count = 1;
	}
	fixture_run(fixture, has_three_paths);
}

/* Another node has reserved the LUN, so no path may be used without a registration. */
static void log_in_without_joining(void)
{
	const uint32_t peer = fixture_peer(reserve, 0, fixture_node_key(2));

	assert_int_equal(sim_lun_pr_out(&reserve->luns[0], peer, SCSI_PR_RESERVE,
					SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS, fixture_node_key(2),
					0),
			 0);
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	assert_int_equal(run_op(DSM_RESERVATION_LEAVE, NULL), 0);
	fixture_restart(reserve->fixture);
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, is_blocked);
	assert_int_equal(path_count(), 0);
	reserve->tables = 0;
}

static void paths_without_a_key_are_not_counted_as_usable(void **state)
{
	struct manager_status status;

	log_in_without_joining();
	manager_status(reserve->fixture->manager, &status);
	assert_string_equal(fixture_map_field(reserve->fixture, "paths_usable"), "0");
	assert_int_equal(status.paths_usable, 0);
}

static void join_publishes_all_paths_in_one_table(void **state)
{
	const struct dsm_reservation_request join = { .op = DSM_RESERVATION_JOIN };
	struct fixture_command_result result;

	log_in_without_joining();
	run_reservation_request(&join, &result);
	assert_int_equal(result.code, 0);
	while (sd_event_run(reserve->fixture->event, 0) > 0)
		;
	assert_int_equal(path_count(), 4); /* immediately, without waiting for a timeout */
	assert_int_equal(reserve->tables, 1);
}

static struct map *log_in_without_reservations(void)
{
	reserve->fixture->config->map.reservation = CONFIG_RESERVATION_AUTO;
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	run_event_loop_ms(200);
	assert_int_equal(registrations(0, 1), 0);
	return map_find(reserve->fixture->manager, "mpath0");
}

static void join_ends_the_alert_for_an_earlier_conflict(void **state)
{
	map_alerts_on_rule(log_in_without_reservations(), &(struct dsm_rule){ .error = EBADE });
	assert_string_equal(overall_state(reserve->fixture), "failed");
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, "mpath0"), 0);
	run_event_loop_ms(200);
	assert_string_equal(overall_state(reserve->fixture), "ok");
}

static void reject_warning(void *owner, const struct manager_event *event)
{
	if (event->level >= MANAGER_EVENT_WARNING)
		fail_msg("%s: %s", event->to ?: "", event->text);
}

static void first_join_of_a_map_in_use_logs_no_warning(void **state)
{
	struct manager *manager = reserve->fixture->manager;
	struct manager_subscription *subscription;

	reserve->fixture->events->map_clients(manager, log_in_without_reservations()->id, 1);
	subscription = manager_subscribe(manager, UINT64_MAX, reject_warning, NULL);
	assert_int_equal(run_op(DSM_RESERVATION_JOIN, "mpath0"), 0);
	run_event_loop_ms(200);
	manager_unsubscribe(subscription);
	assert_true(has_event_text("0 of 4 paths usable until"));
}

static bool has_one_path(struct fixture *fixture)
{
	return path_count() == 1;
}

static bool one_has_joined(struct fixture *fixture)
{
	return registrations(0, 1) == 1;
}

static void a_new_map_does_not_wait_for_a_path_that_hangs(void **state)
{
	const struct manager_reservation_request join = { .request.op = DSM_RESERVATION_JOIN };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	log_in_without_joining();
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &join, &reply, NULL),
			 0);
	fixture_run(reserve->fixture, one_has_joined);
	reserve->hold = true;
	fixture_run(reserve->fixture, has_one_path);
	fixture_reserve_resume(reserve);
	fixture_run(reserve->fixture, has_four_paths);
}

static void reconnected_path_waits_for_its_key(void **state)
{
	struct fixture *fixture = reserve->fixture;

	reserve->luns[0].quirks = SIM_TGT;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_four_paths);
	reserve->hold = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_three_paths);
	fixture_run(fixture, session_one_is_back);
	fixture_run(fixture, is_held);
	run_event_loop_ms(100);
	assert_int_equal(path_count(), 3);
	fixture_reserve_resume(reserve);
	fixture_run(fixture, has_four_paths);
	assert_false(reserve->unconfirmed);
}

/* The session reconnected while the path was disabled, so its earlier registration may be gone. */
static void a_reinstated_path_waits_for_its_key(void **state)
{
	struct fixture *fixture = reserve->fixture;
	uint32_t path_id;

	reserve->luns[0].quirks = SIM_TGT;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_four_paths);
	path_id = fixture_map_path(fixture_map(fixture, NULL), 1)->path_id;
	assert_int_equal(manager_path_fail(fixture->manager, path_id, false, NULL), 0);
	fixture_run(fixture, has_three_paths);
	reserve->hold = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_back);
	assert_int_equal(manager_path_reinstate(fixture->manager, path_id, NULL), 0);
	fixture_run(fixture, is_held);
	run_event_loop_ms(100);
	assert_int_equal(path_count(), 3);
	fixture_reserve_resume(reserve);
	fixture_run(fixture, has_four_paths);
	assert_false(reserve->unconfirmed);
}

static void lun_with_foreign_key_is_not_joined(void **state)
{
	fixture_peer(reserve, 0, FOREIGN_KEY);
	fixture_log_in(reserve->fixture, NULL);
	run_event_loop_ms(200);
	assert_int_equal(path_count(), 0);
	assert_int_equal(reserve->changes, 0);
	assert_true(has_event_text("has the key 1122334455660001"));
	assert_true(has_event_text("reservation = no in [map]"));
}

/* ---- hints in the status ---- */

static void status_hints_how_to_register(void **state)
{
	log_in_without_joining();
	assert_string_equal(reservation_field(NULL, "/0/state"), "unregistered");
	assert_int_equal(problem_count(reserve->fixture), 1);
	assert_string_equal(problem_field(reserve->fixture, 0, "hint"),
			    "run `pathctl pr unfence --all` if this node was fenced; otherwise "
			    "register it with `pathctl pr join MAP`");
}

static bool is_split(struct fixture *fixture)
{
	return strcmp(reservation_field(NULL, "/0/state"), "split") == 0;
}

static void status_hints_how_to_repair_split_keys(void **state)
{
	reserve->luns[0].quirks = SIM_SPLIT_CONTROLLERS;
	fixture_peer(reserve, 0, fixture_node_key(2));
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, is_split);
	assert_int_equal(problem_count(reserve->fixture), 1);
	assert_string_equal(problem_field(reserve->fixture, 0, "hint"),
			    "stop using the map, run `pathctl pr leave MAP` on all nodes, then "
			    "`pathctl pr join MAP`; see pathd-cluster(7)");
}

/* ---- fenced ---- */

static void get_fenced_by_peer(void)
{
	uint32_t peer;

	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	peer = fixture_peer(reserve, 0, fixture_node_key(2));
	assert_int_equal(sim_lun_pr_out(&reserve->luns[0], peer, SCSI_PR_PREEMPT_AND_ABORT,
					reserve->luns[0].type, fixture_node_key(2),
					fixture_node_key(1)),
			 0);
	fixture_run(reserve->fixture, is_blocked);
}

static void fenced_node_stays_blocked_after_reconnect(void **state)
{
	struct fixture *fixture = reserve->fixture;
	struct manager_status status;

	get_fenced_by_peer();
	manager_status(fixture->manager, &status);
	assert_int_equal(status.maps_fenced, 1);
	assert_string_equal(status.fenced_by, "node 2");
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "reason"), "fenced by node 2");
	assert_string_equal(problem_field(fixture, 0, "manual"), "true");
	assert_string_equal(problem_field(fixture, 0, "io"), "fails");
	assert_true(has_event_text("key was preempted by node 2"));
	assert_int_equal(path_count(), 0);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, session_one_is_back);
	run_event_loop_ms(200);
	assert_int_equal(path_count(), 0);
	assert_true(is_blocked(fixture));
	assert_int_equal(registrations(0, 1), 0);
}

static void fenced_node_stays_blocked_after_restart(void **state)
{
	struct manager_status before;
	struct manager_status after;

	get_fenced_by_peer();
	manager_status(reserve->fixture->manager, &before);
	assert_true(before.fenced_us > 0);
	fixture_restart(reserve->fixture);
	log_in_again();
	fixture_run(reserve->fixture, is_blocked);
	run_event_loop_ms(100);
	assert_int_equal(path_count(), 0);
	assert_int_equal(registrations(0, 1), 0);
	manager_status(reserve->fixture->manager, &after);
	assert_true(after.fenced_us == before.fenced_us);
	assert_string_equal(after.fenced_by, "node 2");
}

/* ---- maps that cannot use reservations ---- */

static void count_refusal(void *owner, const struct manager_condition_view *view)
{
	++*(unsigned int *)owner;
}

static void without_a_key_one_path_is_used_at_a_time(void **state)
{
	unsigned int warnings = 0;

	reserve->fixture->config->reservation.cluster_id = 0;
	fixture_restart(reserve->fixture);
	fixture_log_in(reserve->fixture, NULL);
	assert_string_equal(fixture_map(reserve->fixture, NULL)->policy, "failover");
	assert_true(has_event_text(
		"policy restricted to failover, and this node cannot be fenced: persistent "
		"reservations are configured, but this node has "
		"no key: set cluster-id and node-id; if the map needs no reservations, set reservation = no in [map]"));
	manager_visit_conditions(reserve->fixture->manager, count_refusal, &warnings);
	assert_int_equal(warnings, 1);
	assert_int_equal(reserve->changes, 0);
}

static void without_reservations_one_path_is_used_at_a_time(void **state)
{
	reserve->luns[0].quirks = SIM_NO_RESERVATIONS;
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	assert_string_equal(fixture_map(reserve->fixture, NULL)->policy, "failover");
	assert_true(has_event_text(
		"policy restricted to failover, and this node cannot be fenced: persistent "
		"reservations are configured, but the LUN does not support persistent reservations"));
}

static void reason_for_not_using_reservations_is_reported(void **state)
{
	struct config *config = reserve->fixture->config;

	config->reservation.cluster_id = 0;
	fixture_restart(reserve->fixture);
	fixture_log_in(reserve->fixture, NULL);
	assert_string_equal(reservation_field(NULL, "/0/reason"),
			    "this node has no key: set cluster-id and node-id");
	config->map.reservation = CONFIG_RESERVATION_NO;
	assert_string_equal(reservation_field(NULL, "/0/reason"),
			    "disabled by reservation = no in [map]");
	config->reservation.use = false;
	assert_string_equal(reservation_field(NULL, "/0/reason"),
			    "disabled by use = no in [reservation]");
}

static void keys_are_reported_with_their_owners(void **state)
{
	static const struct {
		const char *path;
		const char *text;
	} rows[] = {
		{ "/0/state", "joined" },
		{ "/0/reason", "" },
		{ "/0/type", "write-exclusive-all-registrants" },
		{ "/0/holder", "" },
		{ "/0/missing", "false" },
		{ "/0/keys/0/owner", "own" },
		{ "/0/keys/0/owner_text", "this node" },
		{ "/0/keys/0/node", "1" },
		{ "/0/keys/0/registrations", "4" },
		{ "/0/paths/3/registration", "yes" },
		{ "/0/paths/3/admitted", "true" },
	};
	struct manager *manager;

	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	run_event_loop_ms(100);
	manager = reserve->fixture->manager;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (strcmp(reservation_field(NULL, rows[i].path), rows[i].text) != 0)
			fail_msg("%s is \"%s\"", rows[i].path,
				 reservation_field(NULL, rows[i].path));
	assert_int_equal(fixture_check_interface("ListReservations", 0,
						 manager_describe_reservations(manager, NULL)),
			 1);
}

static bool has_no_key(struct fixture *fixture)
{
	return registrations(0, 1) == 0;
}

static void leave_works_after_reservations_are_disabled(void **state)
{
	const struct manager_reservation_request join = { .request.op = DSM_RESERVATION_JOIN };
	struct fixture_command_result result;

	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	reserve->fixture->config->reservation.use = false;
	fixture_restart(reserve->fixture);
	log_in_again();
	fixture_run(reserve->fixture, has_four_paths);
	run_event_loop_ms(100);
	assert_int_equal(registrations(0, 1), 4);
	assert_non_null(strstr(reservation_field(NULL, "/0/reason"),
			       "still registered; run `pathctl pr leave`"));
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &join, NULL, NULL),
			 -EOPNOTSUPP);
	reserve->tables = 0;
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_LEAVE },
				&result);
	assert_int_equal(manager_reservation_change(reserve->fixture->manager, &join, NULL, NULL),
			 -EOPNOTSUPP);
	assert_int_equal(result.code, 0);
	assert_int_equal(result.parts, 1);
	fixture_run(reserve->fixture, has_no_key);
	run_event_loop_ms(100);
	assert_int_equal(path_count(), 4);
	assert_int_equal(reserve->tables, 0); /* I/O was not interrupted */
	assert_string_equal(reservation_field(NULL, "/0/state"), "off");
	assert_string_equal(reservation_field(NULL, "/0/reason"),
			    "disabled by use = no in [reservation]");
	assert_int_equal(registrations(0, 1), 0);
}

/* ---- changing cluster and node ids ---- */

static void new_node_id_takes_effect_only_on_rekey(void **state)
{
	const struct dsm_reservation_request rekey = { .op = DSM_RESERVATION_REKEY };
	struct fixture_command_result result;

	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	reserve->fixture->config->reservation.node_id = 7;
	manager_reconfigure(reserve->fixture->manager, reserve->fixture->config);
	run_event_loop_ms(200);
	assert_true(count_events_of(reserve->fixture, EVENT_RESERVATION_KEY_CHANGED) > 0);
	assert_int_equal(registrations(0, 1), 4);
	assert_int_equal(registrations(0, 7), 0);
	assert_int_equal(path_count(), 4);
	run_reservation_request(&rekey, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(registrations(0, 1), 0);
	assert_int_equal(registrations(0, 7), 4);
}

static _Atomic uint16_t corosync_node; /* read in a thread; 0: no response */

static int query_corosync(uint64_t *cluster_id, uint16_t *node_id, struct fault *fault)
{
	*cluster_id = FIXTURE_CLUSTER;
	*node_id = corosync_node;
	return corosync_node ? 0 : fault_set(fault, -EAGAIN, "corosync does not answer");
}

static uint16_t node_id(void)
{
	struct manager_node_ids ids;

	manager_node_ids(reserve->fixture->manager, &ids);
	return ids.node_id;
}

static bool is_node_three(struct fixture *fixture)
{
	return node_id() == 3;
}

static bool is_node_four(struct fixture *fixture)
{
	return node_id() == 4;
}

static void restart_with_corosync(uint16_t node)
{
	corosync_node = node;
	fixture_restart(reserve->fixture);
}

static void ids_are_read_from_corosync(void **state)
{
	struct config_reservation *config = &reserve->fixture->config->reservation;
	struct manager_node_ids ids;

	config->cluster_id = 0;
	config->node_id = 0;
	config->ids_from = CONFIG_IDS_COROSYNC;
	reserve->fixture->read_cluster_ids = query_corosync;
	restart_with_corosync(3);
	fixture_run(reserve->fixture, is_node_three);
	manager_node_ids(reserve->fixture->manager, &ids);
	assert_int_equal(ids.source, MANAGER_IDS_COROSYNC);
	assert_int_equal(manager_node_set_ids(reserve->fixture->manager,
					      &(struct manager_ids_change){ .node_id = 5 }, NULL,
					      NULL),
			 -EPERM);
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	assert_int_equal(registrations(0, 3), 4);

	restart_with_corosync(0); /* corosync is not up yet: the last known ids apply */
	assert_int_equal(node_id(), 3);

	restart_with_corosync(4);
	fixture_run(reserve->fixture, is_node_four);
	assert_true(count_events_of(reserve->fixture, EVENT_RESERVATION_KEY_CHANGED) > 0);
	log_in_again();
	fixture_run(reserve->fixture, has_four_paths);
	assert_int_equal(registrations(0, 3), 4);
	assert_int_equal(registrations(0, 4), 0);
}

static void on_ids_set(void *code, const struct fault *fault)
{
	*(int *)code = fault ? fault->code : 0;
}

static int ids_result; /* 1: pending */

static bool has_ids_result(struct fixture *fixture)
{
	return ids_result <= 0;
}

static int set_ids(enum manager_ids_source source, uint16_t node)
{
	const struct manager_ids_change change = { .source = source, .node_id = node };
	const struct manager_reply reply = { .done = on_ids_set, .owner = &ids_result };

	ids_result = manager_node_set_ids(reserve->fixture->manager, &change, &reply, NULL) ?: 1;
	fixture_run(reserve->fixture, has_ids_result);
	return ids_result;
}

static void command_selects_corosync_only_if_it_responds(void **state)
{
	reserve->fixture->config->reservation.cluster_id = 0;
	reserve->fixture->config->reservation.node_id = 0;
	reserve->fixture->read_cluster_ids = query_corosync;
	restart_with_corosync(0);
	assert_int_equal(set_ids(MANAGER_IDS_COROSYNC, 0), -EOPNOTSUPP);
	assert_int_equal(set_ids(MANAGER_IDS_NONE, 5), 0);

	corosync_node = 3;
	assert_int_equal(set_ids(MANAGER_IDS_COROSYNC, 0), 0);
	assert_int_equal(node_id(), 3);
	assert_int_equal(set_ids(MANAGER_IDS_NONE, 5), -EINVAL);
	restart_with_corosync(4);
	fixture_run(reserve->fixture, is_node_four);

	assert_int_equal(set_ids(MANAGER_IDS_STORED, 5), 0);
	restart_with_corosync(4);
	fixture_run(reserve->fixture, NULL);
	assert_int_equal(node_id(), 5);
}

/* ---- SCSI pass-through ---- */

struct scsi_result {
	bool done;
	uint32_t response; /* SCSI status, or sense key, ASC and ASCQ */
};

static void on_scsi_done(void *owner, const struct manager_scsi_response *response,
			 const struct fault *fault)
{
	struct scsi_result *scsi_result = owner;

	assert_null(fault);
	scsi_result->done = true;
	scsi_result->response = response->status;
	if (response->status == SCSI_CHECK_CONDITION)
		scsi_result->response = (uint32_t)response->sense[2] << 16 |
					get_be16(response->sense + 12);
}

static int send_cdb(uint8_t opcode, size_t length, struct scsi_result *scsi_result)
{
	const struct manager_scsi_command command = {
		.map = fixture_map(reserve->fixture, NULL)->name,
		.cdb = { opcode },
		.cdb_length = length,
	};

	*scsi_result = (struct scsi_result){ 0 };
	return manager_scsi(reserve->fixture->manager, &command, on_scsi_done, scsi_result, NULL);
}

static uint32_t run_cdb(uint8_t opcode, size_t length)
{
	struct scsi_result scsi_result;

	assert_int_equal(send_cdb(opcode, length, &scsi_result), 0);
	while (!scsi_result.done)
		assert_true(sd_event_run(reserve->fixture->event, 10000) >= 0);
	return scsi_result.response;
}

static void map_with_reservations_rejects_pr_pass_through(void **state)
{
	struct scsi_result scsi_result;

	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	assert_int_equal(run_cdb(SCSI_TEST_UNIT_READY, 6), SCSI_GOOD);
	assert_int_equal(run_cdb(SCSI_PERSISTENT_RESERVE_IN, 10), 0x052400);
	assert_int_equal(run_cdb(SCSI_PERSISTENT_RESERVE_OUT, 10), 0x052400);
	assert_int_equal(send_cdb(SCSI_WRITE_10, 10, &scsi_result), -EBUSY);
	assert_int_equal(send_cdb(SCSI_READ_10, 6, &scsi_result), -EINVAL);
}

static void log_in_for_scsi2(void)
{
	reserve->fixture->config->map.reservation = CONFIG_RESERVATION_SCSI2;
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	assert_int_equal(registrations(0, 1), 0);
}

static void a_scsi2_owner_has_all_its_paths(void **state)
{
	log_in_for_scsi2();
	assert_int_equal(run_cdb(0x16, 6), SCSI_GOOD);
	fixture_run(reserve->fixture, has_four_paths);
	assert_int_equal(registrations(0, 1), 4);
	assert_int_equal(reserve->luns[0].type, SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS);
	assert_int_equal(run_cdb(0x17, 6), SCSI_GOOD);
	assert_int_equal(registrations(0, 1), 0);
	fixture_run(reserve->fixture, has_four_paths);
}

/* While it is registered, this node could write although the other node owns the LUN. */
static void loser_of_scsi2_reserve_race_never_has_a_path(void **state)
{
	struct scsi_result scsi_result;
	uint32_t peer;

	log_in_for_scsi2();
	reserve->hold = true;
	assert_int_equal(send_cdb(0x16, 6, &scsi_result), 0);
	fixture_run(reserve->fixture, is_held);
	peer = fixture_peer(reserve, 0, fixture_node_key(2));
	assert_int_equal(sim_lun_pr_out(&reserve->luns[0], peer, SCSI_PR_RESERVE,
					SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS, fixture_node_key(2),
					0),
			 0);
	run_event_loop_ms(50);
	assert_int_equal(path_count(), 0);
	fixture_reserve_resume(reserve);
	while (!scsi_result.done) {
		assert_true(sd_event_run(reserve->fixture->event, 10000) >= 0);
		assert_int_equal(path_count(), 0);
	}
	assert_int_equal(scsi_result.response, SCSI_RESERVATION_CONFLICT);
	assert_int_equal(registrations(0, 1), 0);
	fixture_run(reserve->fixture, is_blocked);
}

/* ---- logout, restart and detach ---- */

static void path_can_be_removed_with_pr_out_in_flight(void **state)
{
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };
	struct fixture *fixture = reserve->fixture;

	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_four_paths);
	run_reservation_request(&(struct dsm_reservation_request){ .op = DSM_RESERVATION_LEAVE },
				&(struct fixture_command_result){ 0 });
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(fixture->manager,
						    &(struct manager_reservation_request){
							    .request.op = DSM_RESERVATION_JOIN },
						    NULL, NULL),
			 0);
	fixture_run(fixture, is_held);
	assert_int_equal(manager_logout(fixture->manager, &which, true, NULL, NULL), 0);
	run_event_loop_ms(50);
	fixture_reserve_resume(reserve);
	fixture_run(fixture, has_three_paths);
	assert_int_equal(registrations(0, 1), 3);
	assert_false(reserve->unconfirmed);
}

static void unconfirmed_registration_state_is_stored(void **state)
{
	const struct store_change put = {
		.op = STORE_PUT,
		.table = &store_reservations,
		.reservation = { "naa.1",
				 STORE_DISK_CLUSTER,
				 { .intent = DSM_RESERVATION_REGISTERED,
				   .key = 1,
				   .confirmed = true,
				   .boot_id = "boot",
				   .unconfirmed = 2,
				   .confirmed_offset = UINT32_MAX,
				   .earlier_port = UINT64_MAX } },
	};
	struct store_image image = { 0 };

	fixture_store(reserve->fixture, &put);
	assert_int_equal(store_load(reserve->fixture->store, &image, NULL), 0);
	assert_int_equal(image.reservation_count, 1);
	assert_string_equal(image.reservations[0].record.boot_id, "boot");
	assert_int_equal(image.reservations[0].record.unconfirmed, 2);
	assert_int_equal(image.reservations[0].record.confirmed_offset, UINT32_MAX);
	assert_int_equal(image.reservations[0].record.earlier_port, UINT64_MAX);
	store_image_free(&image);
}

/* The next user of the LUN could not write to it and would not know why. */
static void detach_reports_the_remaining_registration(void **state)
{
	const struct manager_lun lun = { .target = FIXTURE_TARGET, .lun = 0 };
	char key[20];
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	assert_int_equal(manager_lun_detach(reserve->fixture->manager, &lun, false, 60000, &reply,
					    NULL),
			 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(registrations(0, 1), 4);
	snprintf(key, sizeof(key), "%016llx", (unsigned long long)fixture_node_key(1));
	assert_non_null(strstr(result.last_detail, key));
}

static bool is_never_gone(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return false;
}

static void timed_out_detach_reports_remaining_registration(void **state)
{
	const struct manager_lun lun = { .target = FIXTURE_TARGET, .lun = 0 };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_reserve_free(reserve);
	reserve = fixture_reserve_new_kernel();
	fixture_log_in(reserve->fixture, NULL);
	fixture_run(reserve->fixture, has_four_paths);
	reserve->fixture->host.lun_is_gone = is_never_gone;
	assert_int_equal(manager_lun_detach(reserve->fixture->manager, &lun, false, 100, &reply,
					    NULL),
			 0);
	fixture_wait(reserve->fixture, &result);
	assert_int_equal(result.code, -ETIMEDOUT);
	assert_true(has_event_text("is still registered on the LUN"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_path_is_published_when_its_key_is_confirmed),
		ROW(unit_attention_of_a_reservation_command_reaches_the_path),
		ROW(paths_without_a_key_are_not_counted_as_usable),
		ROW(join_publishes_all_paths_in_one_table),
		ROW(join_ends_the_alert_for_an_earlier_conflict),
		ROW(first_join_of_a_map_in_use_logs_no_warning),
		ROW(a_new_map_does_not_wait_for_a_path_that_hangs),
		ROW(detach_reports_the_remaining_registration),
		ROW(timed_out_detach_reports_remaining_registration),
		ROW(reconnected_path_waits_for_its_key),
		ROW(a_reinstated_path_waits_for_its_key),
		ROW(lun_with_foreign_key_is_not_joined),
		ROW(status_hints_how_to_register),
		ROW(status_hints_how_to_repair_split_keys),
		ROW(fenced_node_stays_blocked_after_reconnect),
		ROW(fenced_node_stays_blocked_after_restart),
		ROW(without_a_key_one_path_is_used_at_a_time),
		ROW(without_reservations_one_path_is_used_at_a_time),
		ROW(reason_for_not_using_reservations_is_reported),
		ROW(keys_are_reported_with_their_owners),
		ROW(leave_works_after_reservations_are_disabled),
		ROW(new_node_id_takes_effect_only_on_rekey),
		ROW(ids_are_read_from_corosync),
		ROW(command_selects_corosync_only_if_it_responds),
		ROW(map_with_reservations_rejects_pr_pass_through),
		ROW(a_scsi2_owner_has_all_its_paths),
		ROW(loser_of_scsi2_reserve_race_never_has_a_path),
		ROW(path_can_be_removed_with_pr_out_in_flight),
		ROW(unconfirmed_registration_state_is_stored),
	};

	return cmocka_run_group_tests_name("manager: reservations", tests, NULL, NULL);
}
