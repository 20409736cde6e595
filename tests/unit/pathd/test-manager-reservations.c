/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of persistent reservations in the manager, mainly of when paths are published. */
#include <errno.h>

#include "base/bytes.h"
#include "manager-reserve-steps.h"
#include "manager-rig-interface.h"
#include "pathd/manager/scsi.h"
#include "pathd/maps/reservation.h"

#define FOREIGN_KEY 0x1122334455660001

/* ---- predicates ---- */

static size_t path_count(void)
{
	const struct rig_map *map = rig_map(reserve->rig, NULL);

	return map ? map->path_count : 0;
}

static bool has_three_paths(struct rig *rig)
{
	return path_count() == 3;
}

static bool has_four_paths(struct rig *rig)
{
	return path_count() == 4;
}

static bool session_one_is_back(struct rig *rig)
{
	return rig->sessions[1].nexus != 0;
}

static bool is_blocked(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, NULL);

	return map && map->blocked;
}

/* ---- enabling paths ---- */

static void a_path_is_published_when_its_key_is_confirmed(void **state)
{
	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	assert_int_equal(registrations(0, 1), 4);
	assert_false(is_blocked(reserve->rig));
	assert_false(reserve->unconfirmed);
	assert_false(reserve->stored_late);
}

/* Another node has reserved the LUN, so no path may be used without a registration. */
static void log_in_without_joining(void)
{
	const uint32_t peer = rig_peer(reserve, 0, rig_node_key(2));

	assert_int_equal(sim_unit_change(&reserve->units[0], peer, SCSI_PR_RESERVE,
					 SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS, rig_node_key(2), 0),
			 0);
	reserve->rig->config->reservation.join = false;
	rig_restart(reserve->rig);
	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, is_blocked);
	assert_int_equal(path_count(), 0);
	reserve->tables = 0;
}

static void a_new_map_has_all_paths_that_join(void **state)
{
	const struct dsm_reservation_order join = { .verb = DSM_RESERVATION_JOIN };
	struct rig_answer answer;

	log_in_without_joining();
	give_order(&join, &answer);
	assert_int_equal(answer.code, 0);
	while (sd_event_run(reserve->rig->event, 0) > 0)
		;
	assert_int_equal(path_count(), 4); /* immediately, without waiting for a timeout */
	assert_int_equal(reserve->tables, 1);
}

static bool has_one_path(struct rig *rig)
{
	return path_count() == 1;
}

static bool one_has_joined(struct rig *rig)
{
	return registrations(0, 1) == 1;
}

static void a_new_map_does_not_wait_for_a_path_that_hangs(void **state)
{
	const struct manager_reservation_order join = { .order.verb = DSM_RESERVATION_JOIN };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	log_in_without_joining();
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &join, &reply, NULL), 0);
	rig_run(reserve->rig, one_has_joined);
	reserve->hold = true;
	rig_run(reserve->rig, has_one_path);
	rig_reserve_go_on(reserve);
	rig_run(reserve->rig, has_four_paths);
}

static void a_path_that_comes_back_waits_for_its_key(void **state)
{
	struct rig *rig = reserve->rig;

	reserve->units[0].quirks = SIM_TGT;
	rig_log_in(rig, NULL);
	rig_run(rig, has_four_paths);
	reserve->hold = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_three_paths);
	rig_run(rig, session_one_is_back);
	rig_run(rig, is_held);
	let_pass(100);
	assert_int_equal(path_count(), 3);
	rig_reserve_go_on(reserve);
	rig_run(rig, has_four_paths);
	assert_false(reserve->unconfirmed);
}

/* The session reconnected while the path was disabled, so its earlier registration may be gone. */
static void a_reinstated_path_waits_for_its_key(void **state)
{
	struct rig *rig = reserve->rig;
	uint32_t path_id;

	reserve->units[0].quirks = SIM_TGT;
	rig_log_in(rig, NULL);
	rig_run(rig, has_four_paths);
	path_id = rig_map_path(rig_map(rig, NULL), 1)->path_id;
	assert_int_equal(manager_path_fail(rig->manager, path_id, false, NULL), 0);
	rig_run(rig, has_three_paths);
	reserve->hold = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_back);
	assert_int_equal(manager_path_reinstate(rig->manager, path_id, NULL), 0);
	rig_run(rig, is_held);
	let_pass(100);
	assert_int_equal(path_count(), 3);
	rig_reserve_go_on(reserve);
	rig_run(rig, has_four_paths);
	assert_false(reserve->unconfirmed);
}

static void a_foreign_unit_is_left_alone(void **state)
{
	rig_peer(reserve, 0, FOREIGN_KEY);
	rig_log_in(reserve->rig, NULL);
	let_pass(200);
	assert_int_equal(path_count(), 0);
	assert_int_equal(reserve->changes, 0);
	assert_true(was_told("it has the key 1122334455660001"));
	assert_true(was_told("reservation = no in [map]"));
}

/* ---- fenced ---- */

static void be_fenced(void)
{
	uint32_t peer;

	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	peer = rig_peer(reserve, 0, rig_node_key(2));
	assert_int_equal(sim_unit_change(&reserve->units[0], peer, SCSI_PR_PREEMPT_AND_ABORT,
					 reserve->units[0].type, rig_node_key(2), rig_node_key(1)),
			 0);
	rig_run(reserve->rig, is_blocked);
}

static void a_fenced_node_is_blocked_and_stays_out(void **state)
{
	struct rig *rig = reserve->rig;
	struct manager_status status;

	be_fenced();
	manager_status(rig->manager, &status);
	assert_int_equal(status.maps_fenced, 1);
	assert_string_equal(status.fenced_by, "node 2");
	assert_true(was_told("its key was taken away by node 2"));
	assert_int_equal(path_count(), 0);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, session_one_is_back);
	let_pass(200);
	assert_int_equal(path_count(), 0);
	assert_true(is_blocked(rig));
	assert_int_equal(registrations(0, 1), 0);
}

static void a_fenced_node_stays_so_over_a_restart(void **state)
{
	struct manager_status before;
	struct manager_status after;

	be_fenced();
	manager_status(reserve->rig->manager, &before);
	assert_true(before.fenced_us > 0);
	rig_restart(reserve->rig);
	log_in_again();
	rig_run(reserve->rig, is_blocked);
	let_pass(100);
	assert_int_equal(path_count(), 0);
	assert_int_equal(registrations(0, 1), 0);
	manager_status(reserve->rig->manager, &after);
	assert_true(after.fenced_us == before.fenced_us);
	assert_string_equal(after.fenced_by, "node 2");
}

/* ---- maps that cannot use reservations ---- */

static void count_refusal(void *owner, const struct manager_refusal_view *view)
{
	++*(unsigned int *)owner;
}

static void without_a_key_one_path_is_used_at_a_time(void **state)
{
	unsigned int standing = 0;

	reserve->rig->config->reservation.cluster_id = 0;
	rig_restart(reserve->rig);
	rig_log_in(reserve->rig, NULL);
	assert_string_equal(rig_map(reserve->rig, NULL)->policy, "failover");
	assert_true(was_told("policy held to failover: it ought to be protected, but this node has "
			     "no key: set cluster-id and node-id; reservation = no in [map]"));
	manager_visit_refusals(reserve->rig->manager, 1, count_refusal, &standing);
	assert_int_equal(standing, 1);
	assert_int_equal(reserve->changes, 0);
}

static void without_reservations_one_path_is_used_at_a_time(void **state)
{
	reserve->units[0].quirks = SIM_NO_RESERVATIONS;
	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	assert_string_equal(rig_map(reserve->rig, NULL)->policy, "failover");
	assert_true(was_told("policy held to failover: it ought to be protected, but the unit has "
			     "no persistent reservations"));
}

static void it_is_told_why_a_map_is_not_protected(void **state)
{
	struct config *config = reserve->rig->config;

	config->reservation.cluster_id = 0;
	rig_restart(reserve->rig);
	rig_log_in(reserve->rig, NULL);
	assert_string_equal(told_of(NULL, "/0/reason"),
			    "this node has no key: set cluster-id and node-id");
	config->map.reservation = CONFIG_PROTECTION_NO;
	assert_string_equal(told_of(NULL, "/0/reason"), "reservation = no in [map]");
	config->reservation.use = false;
	assert_string_equal(told_of(NULL, "/0/reason"), "use = no in [reservation]");
}

static void keys_are_told_with_their_owners(void **state)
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
		{ "/0/keys/0/whose", "this node" },
		{ "/0/keys/0/node", "1" },
		{ "/0/keys/0/registrations", "4" },
		{ "/0/paths/3/registration", "yes" },
		{ "/0/paths/3/admitted", "true" },
	};
	struct manager *manager;

	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	let_pass(100);
	manager = reserve->rig->manager;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (strcmp(told_of(NULL, rows[i].path), rows[i].text) != 0)
			fail_msg("%s is \"%s\"", rows[i].path, told_of(NULL, rows[i].path));
	assert_int_equal(rig_check_interface("ListReservations", 0,
					     manager_describe_reservations(manager, NULL)),
			 1);
}

static void each_state_of_a_reservation_is_described(void **state)
{
	for (int each = 0; each <= DSM_RESERVATION_STATE_SPLIT; each++) {
		const char *name = reservation_state_name((enum dsm_reservation_state)each);

		if (!rig_interface_has_word("ListReservations", "state", name))
			fail_msg("the interface does not know %s", name);
	}
}

static bool has_no_key(struct rig *rig)
{
	return registrations(0, 1) == 0;
}

static void who_uses_no_reservations_any_more_can_leave(void **state)
{
	const struct manager_reservation_order join = { .order.verb = DSM_RESERVATION_JOIN };
	struct rig_answer answer;

	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	reserve->rig->config->reservation.use = false;
	rig_restart(reserve->rig);
	log_in_again();
	rig_run(reserve->rig, has_four_paths);
	let_pass(100);
	assert_int_equal(registrations(0, 1), 4);
	assert_non_null(strstr(told_of(NULL, "/0/reason"), "still there: `pathctl pr leave`"));
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &join, NULL, NULL),
			 -EOPNOTSUPP);
	reserve->tables = 0;
	give_order(&(struct dsm_reservation_order){ .verb = DSM_RESERVATION_LEAVE }, &answer);
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &join, NULL, NULL),
			 -EOPNOTSUPP);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 1);
	rig_run(reserve->rig, has_no_key);
	let_pass(100);
	assert_int_equal(path_count(), 4);
	assert_int_equal(reserve->tables, 0); /* I/O was not interrupted */
	assert_string_equal(told_of(NULL, "/0/state"), "off");
	assert_string_equal(told_of(NULL, "/0/reason"), "use = no in [reservation]");
	assert_int_equal(registrations(0, 1), 0);
}

/* ---- changing cluster and node ids ---- */

static void another_key_counts_when_it_is_asked_for(void **state)
{
	const struct dsm_reservation_order rekey = { .verb = DSM_RESERVATION_REKEY };
	struct rig_answer answer;

	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	reserve->rig->config->reservation.node_id = 7;
	manager_reconfigure(reserve->rig->manager, reserve->rig->config);
	let_pass(200);
	assert_true(count_events_of(reserve->rig, EVENT_RESERVATION_KEY_CHANGED) > 0);
	assert_int_equal(registrations(0, 1), 4);
	assert_int_equal(registrations(0, 7), 0);
	assert_int_equal(path_count(), 4);
	give_order(&rekey, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(registrations(0, 1), 0);
	assert_int_equal(registrations(0, 7), 4);
}

static _Atomic uint16_t corosync_node; /* read in a thread; 0: no response */

static int ask_corosync(uint64_t *cluster_id, uint16_t *node_id, struct fault *fault)
{
	*cluster_id = RIG_CLUSTER;
	*node_id = corosync_node;
	return corosync_node ? 0 : fault_set(fault, -EAGAIN, "corosync does not answer");
}

static uint16_t node_id(void)
{
	struct manager_node_ids ids;

	manager_node_ids(reserve->rig->manager, &ids);
	return ids.node_id;
}

static bool is_node_three(struct rig *rig)
{
	return node_id() == 3;
}

static bool is_node_four(struct rig *rig)
{
	return node_id() == 4;
}

static void restart_with_corosync(uint16_t node)
{
	corosync_node = node;
	rig_restart(reserve->rig);
}

static void corosync_tells_the_ids(void **state)
{
	struct config_reservation *config = &reserve->rig->config->reservation;
	struct manager_node_ids ids;

	config->cluster_id = 0;
	config->node_id = 0;
	config->ids_from = CONFIG_IDS_COROSYNC;
	reserve->rig->ask_ids = ask_corosync;
	restart_with_corosync(3);
	rig_run(reserve->rig, is_node_three);
	manager_node_ids(reserve->rig->manager, &ids);
	assert_int_equal(ids.source, MANAGER_IDS_COROSYNC);
	assert_int_equal(manager_node_set_ids(reserve->rig->manager, 0, 5, NULL, NULL), -EPERM);
	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	assert_int_equal(registrations(0, 3), 4);

	restart_with_corosync(0); /* corosync is not up yet: the last known ids apply */
	assert_int_equal(node_id(), 3);

	restart_with_corosync(4);
	rig_run(reserve->rig, is_node_four);
	assert_true(count_events_of(reserve->rig, EVENT_RESERVATION_KEY_CHANGED) > 0);
	log_in_again();
	rig_run(reserve->rig, has_four_paths);
	assert_int_equal(registrations(0, 3), 4);
	assert_int_equal(registrations(0, 4), 0);
}

/* ---- SCSI pass-through ---- */

struct heard {
	bool done;
	uint32_t answer; /* SCSI status, or sense key, ASC and ASCQ */
};

static void hear(void *owner, const struct manager_scsi_answer *answer, const struct fault *fault)
{
	struct heard *heard = owner;

	assert_null(fault);
	heard->done = true;
	heard->answer = answer->status;
	if (answer->status == SCSI_CHECK_CONDITION)
		heard->answer = (uint32_t)answer->sense[2] << 16 | get_be16(answer->sense + 12);
}

static int send_block(uint8_t opcode, size_t length, struct heard *heard)
{
	const struct manager_scsi_command command = {
		.map = rig_map(reserve->rig, NULL)->name,
		.cdb = { opcode },
		.cdb_length = length,
	};

	*heard = (struct heard){ 0 };
	return manager_scsi(reserve->rig->manager, &command, hear, heard, NULL);
}

static uint32_t ask_unit(uint8_t opcode, size_t length)
{
	struct heard heard;

	assert_int_equal(send_block(opcode, length, &heard), 0);
	while (!heard.done)
		assert_true(sd_event_run(reserve->rig->event, 10000) >= 0);
	return heard.answer;
}

static void a_protected_map_lets_no_reservation_through(void **state)
{
	struct heard heard;

	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	assert_int_equal(ask_unit(SCSI_TEST_UNIT_READY, 6), SCSI_GOOD);
	assert_int_equal(ask_unit(SCSI_PERSISTENT_RESERVE_IN, 10), 0x052400);
	assert_int_equal(ask_unit(SCSI_PERSISTENT_RESERVE_OUT, 10), 0x052400);
	assert_int_equal(send_block(SCSI_WRITE_10, 10, &heard), -EBUSY);
	assert_int_equal(send_block(SCSI_READ_10, 6, &heard), -EINVAL);
}

static void log_in_for_scsi2(void)
{
	reserve->rig->config->map.reservation = CONFIG_PROTECTION_SCSI2;
	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	assert_int_equal(registrations(0, 1), 0);
}

static void a_scsi2_owner_has_all_its_paths(void **state)
{
	log_in_for_scsi2();
	assert_int_equal(ask_unit(0x16, 6), SCSI_GOOD);
	rig_run(reserve->rig, has_four_paths);
	assert_int_equal(registrations(0, 1), 4);
	assert_int_equal(reserve->units[0].type, SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS);
	assert_int_equal(ask_unit(0x17, 6), SCSI_GOOD);
	assert_int_equal(registrations(0, 1), 0);
	rig_run(reserve->rig, has_four_paths);
}

/* While it is registered, this node could write although the other node owns the LUN. */
static void who_loses_the_race_writes_nothing_meanwhile(void **state)
{
	struct heard heard;
	uint32_t peer;

	log_in_for_scsi2();
	reserve->hold = true;
	assert_int_equal(send_block(0x16, 6, &heard), 0);
	rig_run(reserve->rig, is_held);
	peer = rig_peer(reserve, 0, rig_node_key(2));
	assert_int_equal(sim_unit_change(&reserve->units[0], peer, SCSI_PR_RESERVE,
					 SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS, rig_node_key(2), 0),
			 0);
	let_pass(50);
	assert_int_equal(path_count(), 0);
	rig_reserve_go_on(reserve);
	while (!heard.done) {
		assert_true(sd_event_run(reserve->rig->event, 10000) >= 0);
		assert_int_equal(path_count(), 0);
	}
	assert_int_equal(heard.answer, SCSI_RESERVATION_CONFLICT);
	assert_int_equal(registrations(0, 1), 0);
	rig_run(reserve->rig, is_blocked);
}

/* ---- logout, restart and detach ---- */

static void a_path_may_go_while_its_command_is_out(void **state)
{
	const struct manager_which which = { .has_session = true, .session_id = 1 };
	struct rig *rig = reserve->rig;

	rig_log_in(rig, NULL);
	rig_run(rig, has_four_paths);
	give_order(&(struct dsm_reservation_order){ .verb = DSM_RESERVATION_LEAVE },
		   &(struct rig_answer){ 0 });
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(
				 rig->manager,
				 &(struct manager_reservation_order){
					 .order.verb = DSM_RESERVATION_JOIN },
				 NULL, NULL),
			 0);
	rig_run(rig, is_held);
	assert_int_equal(manager_logout(rig->manager, &which, true, NULL, NULL), 0);
	let_pass(50);
	rig_reserve_go_on(reserve);
	rig_run(rig, has_three_paths);
	assert_int_equal(registrations(0, 1), 3);
	assert_false(reserve->unconfirmed);
}

static void a_doubt_is_kept(void **state)
{
	const struct store_change put = {
		.kind = STORE_PUT_RESERVATION,
		.reservation = { "naa.1", { .intent = DSM_RESERVATION_IN, .key = 1, .confirmed = true,
					    .boot = "boot", .doubts = 2, .calm = UINT32_MAX,
					    .elder = UINT64_MAX } },
	};
	struct store_image image = { 0 };

	rig_store(reserve->rig, &put);
	assert_int_equal(store_load(reserve->rig->store, &image, NULL), 0);
	assert_int_equal(image.reservation_count, 1);
	assert_string_equal(image.reservations[0].record.boot, "boot");
	assert_int_equal(image.reservations[0].record.doubts, 2);
	assert_int_equal(image.reservations[0].record.calm, UINT32_MAX);
	assert_int_equal(image.reservations[0].record.elder, UINT64_MAX);
	store_image_free(&image);
}

/* The next user of the LUN could not write to it and would not know why. */
static void a_detach_tells_of_the_key_that_is_left(void **state)
{
	const struct manager_unit unit = { .target = RIG_TARGET, .lun = 0 };
	char key[20];
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	assert_int_equal(manager_unit_detach(reserve->rig->manager, &unit, false, 60000, &reply, NULL), 0);
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(registrations(0, 1), 4);
	snprintf(key, sizeof(key), "%016llx", (unsigned long long)rig_node_key(1));
	assert_non_null(strstr(answer.last_detail, key));
}

static bool is_never_gone(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return false;
}

static void so_does_one_whose_disks_end_too_late(void **state)
{
	const struct manager_unit unit = { .target = RIG_TARGET, .lun = 0 };
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(reserve->rig, NULL);
	rig_run(reserve->rig, has_four_paths);
	reserve->rig->ops.unit_gone = is_never_gone;
	assert_int_equal(manager_unit_detach(reserve->rig->manager, &unit, false, 100, &reply, NULL), 0);
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, -ETIMEDOUT);
	assert_true(was_told("is registered there still"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_path_is_published_when_its_key_is_confirmed),
		ROW(a_new_map_has_all_paths_that_join),
		ROW(a_new_map_does_not_wait_for_a_path_that_hangs),
		ROW(a_detach_tells_of_the_key_that_is_left),
		ROW(so_does_one_whose_disks_end_too_late),
		ROW(a_path_that_comes_back_waits_for_its_key),
		ROW(a_reinstated_path_waits_for_its_key),
		ROW(a_foreign_unit_is_left_alone),
		ROW(a_fenced_node_is_blocked_and_stays_out),
		ROW(a_fenced_node_stays_so_over_a_restart),
		ROW(without_a_key_one_path_is_used_at_a_time),
		ROW(without_reservations_one_path_is_used_at_a_time),
		ROW(it_is_told_why_a_map_is_not_protected),
		ROW(keys_are_told_with_their_owners),
		ROW(each_state_of_a_reservation_is_described),
		ROW(who_uses_no_reservations_any_more_can_leave),
		ROW(another_key_counts_when_it_is_asked_for),
		ROW(corosync_tells_the_ids),
		ROW(a_protected_map_lets_no_reservation_through),
		ROW(a_scsi2_owner_has_all_its_paths),
		ROW(who_loses_the_race_writes_nothing_meanwhile),
		ROW(a_path_may_go_while_its_command_is_out),
		ROW(a_doubt_is_kept),
	};

	return cmocka_run_group_tests_name("manager: reservations", tests, NULL, NULL);
}
