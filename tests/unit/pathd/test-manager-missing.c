/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of fencing while an array that is optional for fencing ("may-be-missing") is unavailable,
 * and of what happens when it returns.
 */
#include <errno.h>

#include "manager-reserve-steps.h"
#include "pathd/manager/internal.h"

/* Does not wait for the login, because an unresponsive LUN keeps it from completing. */
static void begin_login(void)
{
	assert_int_equal(manager_login(reserve->rig->manager, RIG_TARGET, NULL, 0, NULL, NULL, NULL), 0);
}

static bool only_one_is_back(struct rig *rig)
{
	size_t whole = 0;

	for (size_t i = 0; i < 3; i++)
		whole += rig->maps[i].path_count == 4;
	return whole == 1;
}

static void let_be_missing(const char *name)
{
	struct config_reservation *config = &reserve->rig->config->reservation;

	strcpy(config->missing[0].targets, "*:another ");
	strcat(config->missing[0].targets, name);
	config->missing_count = 1;
}

static const char *identity_of(unsigned int lun)
{
	return rig_map(reserve->rig, name_of(lun))->identity;
}

static char unit_two[128]; /* name of the map of LUN 2 */

static void go_on_without_unit_two(uint32_t peers[3])
{
	share_three_units(peers);
	let_be_missing(identity_of(2));
	strcpy(unit_two, name_of(2));
	lose_unit_two();
	rig_run(reserve->rig, all_but_two_are_back);
}

static void lose_unit_two_and_fence(void)
{
	struct rig_answer answer;
	uint32_t peers[3];

	go_on_without_unit_two(peers);
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	assert_true(the_others_are_fenced(reserve->rig));
	assert_int_equal(registrations(2, 2), 1);
}

static bool all_are_used(struct rig *rig)
{
	return rig->maps[0].path_count == 4 && rig->maps[1].path_count == 4 &&
	       rig->maps[2].path_count == 4;
}

/* Returns true once the peer is fenced on LUN 2. Asserts that no path is enabled before that. */
static bool the_fence_came_first(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, unit_two);

	if (registrations(2, 2) == 0)
		return true;
	assert_true(!map || map->path_count == 0);
	return false;
}

static void check_the_open_fence(void)
{
	rig_run(reserve->rig, the_fence_came_first);
	rig_run(reserve->rig, all_are_used);
	assert_int_equal(fence_on(2).state, STORE_FENCE_DONE);
	assert_string_equal(fence_on(2).who, "the test");
}

static void an_open_fence_is_done_before_the_unit_is_used(void **state)
{
	lose_unit_two_and_fence();
	assert_true(was_told("missing, as it may be: to be done before this node uses it again"));
	bring_unit_two_back();
	check_the_open_fence();
}

static void an_open_fence_outlives_the_daemon(void **state)
{
	lose_unit_two_and_fence();
	rig_restart(reserve->rig);
	reserve->rig->units[2].silent = false;
	log_in_again();
	check_the_open_fence();
}

/* The daemon knows this LUN only from its database record. */
static void a_unit_not_seen_since_the_start_may_be_missing(void **state)
{
	static const char away[] = "iqn.2026-01.org.example:away";
	struct store_change login = { .kind = STORE_PUT_LOGIN,
				      .login = { .id = 77, .address = { "127.0.0.1", 1, false, 0 } } };
	struct store_change map = { .kind = STORE_PUT_MAP, .map = { "naa.7", "far", .policy = "" } };
	struct store_change target = { .kind = STORE_PUT_MAP_TARGET, .map_target.wwid = "naa.7" };
	const struct store_change reservation = {
		.kind = STORE_PUT_RESERVATION,
		.reservation = { "naa.7", { .intent = DSM_RESERVATION_IN, .key = rig_node_key(1) } },
	};
	struct store_fence fence = { 0 };
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	strcpy(login.login.target_name, away);
	strcpy(login.login.initiator_name, reserve->initiator);
	strcpy(target.map_target.target_name, away);
	rig_store(reserve->rig, &login);
	rig_store(reserve->rig, &map);
	rig_store(reserve->rig, &target);
	rig_store(reserve->rig, &reservation);
	let_be_missing(away);
	rig_restart(reserve->rig);
	log_in_again();
	rig_run(reserve->rig, all_are_used);
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 4);
	assert_true(manager_visit_fences(reserve->rig->manager, "far", note_fence, &fence));
	assert_true(fence.victim == rig_node_key(2));
	assert_int_equal(fence.state, STORE_FENCE_OPEN);
}

static bool the_fence_has_failed(struct rig *rig)
{
	return was_told("failed: the unit has no PREEMPT AND ABORT");
}

static void who_wants_a_unit_without_its_open_fence_says_so(void **state)
{
	struct manager_reservation_order join = {
		.order = { .verb = DSM_RESERVATION_JOIN, .force = true },
		.who = "the test",
	};
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	reserve->rig->config->reservation.abort = DSM_RESERVATION_ABORT_REQUIRE;
	lose_unit_two_and_fence();
	reserve->units[2].quirks = SIM_NO_ABORT;
	bring_unit_two_back();
	rig_run(reserve->rig, the_fence_has_failed);
	assert_true(all_but_two_are_back(reserve->rig));
	join.map = name_of(2);
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &join, &reply, NULL), 0);
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_run(reserve->rig, all_are_used);
	assert_int_equal(fence_on(2).state, STORE_FENCE_GIVEN_UP);
	assert_int_equal(registrations(2, 2), 1);
}

static void count_failures(void *owner, const struct manager_event *event)
{
	*(unsigned int *)owner += strstr(event->text, "failed: the unit has no PREEMPT") != NULL;
}

static void an_open_fence_that_fails_again_is_no_news(void **state)
{
	struct manager_subscription *subscription;
	unsigned int failures = 0;

	reserve->rig->config->reservation.abort = DSM_RESERVATION_ABORT_REQUIRE;
	lose_unit_two_and_fence();
	reserve->units[2].quirks = SIM_NO_ABORT;
	bring_unit_two_back();
	rig_run(reserve->rig, the_fence_has_failed);
	let_pass(1000); /* time for several attempts */
	assert_int_equal(manager_subscribe(reserve->rig->manager, 0, count_failures, &failures,
					   &subscription, NULL),
			 0);
	manager_unsubscribe(subscription);
	assert_int_equal(failures, 1);
}

/* This happens after a start, when the cluster manager is faster than the logins. */
static void who_joins_waits_for_a_unit_that_may_be_missing(void **state)
{
	const struct manager_reservation_order unfence = { .order.verb = DSM_RESERVATION_UNFENCE };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];

	share_three_units(peers);
	let_be_missing(identity_of(2));
	lose_unit_two();
	rig_run(reserve->rig, all_but_two_are_back);
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &unfence, &reply, NULL),
			 0);
	rig_run(reserve->rig, NULL);
	assert_false(answer.done);
	bring_unit_two_back();
	rig_wait(reserve->rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(count_events_of(reserve->rig, EVENT_MISSING_LUN_SKIPPED), 0);
}

static void reserve_reports_a_skipped_missing_lun(void **state)
{
	const struct manager_reservation_order order = {
		.order = { .verb = DSM_RESERVATION_RESERVE, .force = true },
	};
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];

	share_three_units(peers);
	let_be_missing(identity_of(2));
	lose_unit_two();
	rig_run(reserve->rig, all_but_two_are_back);
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &order, &reply, NULL), 0);
	rig_wait(reserve->rig, &answer);
	assert_int_equal(count_events_of(reserve->rig, EVENT_MISSING_LUN_SKIPPED), 1);
}

/*
 * The peer may reach the LUNs that are missing here, and be allowed to fence without the one that
 * this node reaches.
 */
static void who_sees_less_than_half_does_not_win(void **state)
{
	struct rig *rig = reserve->rig;
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	let_be_missing(identity_of(2));
	strcat(reserve->rig->config->reservation.missing[0].targets, " ");
	strcat(reserve->rig->config->reservation.missing[0].targets, identity_of(1));
	rig->units[1].silent = true;
	lose_unit_two();
	rig_run(rig, only_one_is_back);
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENODATA);
	assert_int_equal(answer.failed_parts, 0);
	assert_int_equal(registrations(0, 2), 0);
}

/* In a partition, each of two nodes could reach only its own array and fence without the other. */
static void where_all_may_be_missing_nobody_wins(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	let_be_missing("*");
	lose_unit_two();
	rig_run(reserve->rig, all_but_two_are_back);
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENODATA);
	assert_int_equal(answer.failed_parts, 0);
	bring_unit_two_back();
	rig_run(reserve->rig, all_are_used);
	let_pass(100);
	assert_int_equal(registrations(2, 2), 1);
	assert_int_equal(fence_on(2).state, STORE_FENCE_GIVEN_UP);
}

/* A command to the LUN is in flight. The fence must not wait 10 s for the LUN to return. */
static void a_unit_that_dies_in_a_fence_may_be_missing(void **state)
{
	const struct manager_reservation_order fence = {
		.order = { .verb = DSM_RESERVATION_FENCE, .key = rig_node_key(2) },
		.who = "the test",
	};
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	uint32_t peers[3];
	uint64_t lost_ms;

	share_three_units(peers);
	let_be_missing(identity_of(2));
	strcpy(unit_two, name_of(2));
	reserve->hold = true;
	assert_int_equal(manager_reservation_change(reserve->rig->manager, &fence, &reply, NULL),
			 0);
	rig_run(reserve->rig, is_held);
	lose_unit_two();
	rig_reserve_go_on(reserve);
	lost_ms = manager_now_ms(reserve->rig->manager);
	rig_wait(reserve->rig, &answer);
	assert_in_range(manager_now_ms(reserve->rig->manager) - lost_ms, 0, 5000);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.parts, 3);
	bring_unit_two_back();
	check_the_open_fence();
}

static bool an_outcast_was_told(struct rig *rig)
{
	return count_events_of(rig, EVENT_FENCED_NODE_REGISTERED) > 0;
}

static bool unit_two_is_used(void)
{
	const struct rig_map *map = rig_map(reserve->rig, unit_two);

	return map && map->path_count > 0;
}

/* Node 2 was fenced on the other LUNs while LUN 2 was missing. LUN 2 has now returned. */
static void check_the_outcast(void)
{
	rig_run(reserve->rig, an_outcast_was_told);
	let_pass(100);
	assert_false(unit_two_is_used());
	rig_peer(reserve, 2, 0);
	rig_run(reserve->rig, all_are_used);
}

/*
 * Another node fenced node 2 while LUN 2 was missing, and this node is the first to reach LUN 2
 * again.
 */
static void nobody_uses_a_unit_beside_an_outcast(void **state)
{
	uint32_t peers[3];

	go_on_without_unit_two(peers);
	rig_peer(reserve, 0, 0);
	rig_peer(reserve, 1, 0);
	bring_unit_two_back();
	check_the_outcast();
}

static void a_restart_hides_no_outcast(void **state)
{
	uint32_t peers[3];

	go_on_without_unit_two(peers);
	rig_restart(reserve->rig);
	begin_login();
	rig_run(reserve->rig, all_but_two_are_back);
	rig_peer(reserve, 0, 0);
	rig_peer(reserve, 1, 0);
	bring_unit_two_back();
	check_the_outcast();
}

static bool unit_two_has_joined(struct rig *rig)
{
	return strcmp(told_of(unit_two, "/0/state"), "joined") == 0;
}

/* The only LUN that decides fences becomes available a moment later. */
static void a_boot_hides_no_outcast(void **state)
{
	struct rig *rig = reserve->rig;
	uint32_t peers[3];

	share_three_units(peers);
	let_be_missing(identity_of(2));
	strcat(rig->config->reservation.missing[0].targets, " ");
	strcat(rig->config->reservation.missing[0].targets, identity_of(0));
	strcpy(unit_two, name_of(2));
	rig_peer(reserve, 0, 0);
	rig_peer(reserve, 1, 0);
	rig->units[1].silent = true;
	rig_restart_changed(rig, "UPDATE reservations SET boot = 'the one before'");
	begin_login();
	rig_run(rig, unit_two_has_joined);
	let_pass(100);
	assert_false(unit_two_is_used());
	rig->units[1].silent = false;
	bring_unit_two_back();
	check_the_outcast();
}

static bool it_is_the_outcast(struct rig *rig)
{
	return count_events_of(rig, EVENT_FENCED_NODE_REGISTERED) > 0 && was_told("this node");
}

/* This node was fenced on the other LUNs while it could not reach LUN 2. */
static void an_outcast_uses_no_unit_that_is_back(void **state)
{
	const struct rig_map *map;
	uint32_t peers[3];

	go_on_without_unit_two(peers);
	for (unsigned int lun = 0; lun < 2; lun++)
		assert_int_equal(sim_unit_change(&reserve->units[lun], peers[lun], SCSI_PR_PREEMPT,
						 reserve->units[lun].type, rig_node_key(2),
						 rig_node_key(1)), 0);
	bring_unit_two_back();
	rig_run(reserve->rig, it_is_the_outcast);
	let_pass(100);
	map = rig_map(reserve->rig, unit_two);
	assert_true(!map || map->path_count == 0);
}

/* A peer that is registered on all LUNs is not considered fenced. */
static void a_unit_that_is_back_is_used_beside_others(void **state)
{
	uint32_t peers[3];

	share_three_units(peers);
	let_be_missing(identity_of(2));
	lose_unit_two();
	rig_run(reserve->rig, all_but_two_are_back);
	bring_unit_two_back();
	rig_run(reserve->rig, all_are_used);
	assert_false(an_outcast_was_told(reserve->rig));
}

static int state_of_open_fence(void)
{
	struct store_fence fence = { 0 };

	assert_true(manager_visit_fences(reserve->rig->manager, unit_two, note_fence, &fence));
	return (int)fence.state;
}

static bool the_fence_is_given_up(struct rig *rig)
{
	return state_of_open_fence() == STORE_FENCE_GIVEN_UP;
}

/*
 * A single registration may have been in flight during the fence, so it does not show that the peer
 * was unfenced.
 */
static void who_was_let_in_again_is_not_fenced_for_the_past(void **state)
{
	const struct sim_port port = { "iqn.2026-01.org.example:peer", 2, 1 };
	struct sim_unit *unit = &reserve->units[0];
	uint32_t login;

	lose_unit_two_and_fence();
	rig_peer(reserve, 0, rig_node_key(2));
	let_pass(300); /* several reads of the keys */
	assert_int_equal(state_of_open_fence(), STORE_FENCE_OPEN);
	login = sim_unit_login(unit, &port);
	while (registrations(0, 2) < 2) /* the first attempt gets the login's unit attention */
		sim_unit_change(unit, login, SCSI_PR_REGISTER, 0, 0, rig_node_key(2));
	rig_run(reserve->rig, the_fence_is_given_up);
	assert_true(was_told("the open fence of node 2 is over: it was let in again"));
	bring_unit_two_back();
	rig_run(reserve->rig, all_are_used);
	let_pass(100);
	assert_int_equal(registrations(2, 2), 1);
}

/* The peer has since rejoined and then left these LUNs, so they cannot decide the new fence. */
static void a_fence_of_before_decides_nothing(void **state)
{
	struct rig_answer answer;
	uint32_t peers[3];

	share_three_units(peers);
	let_be_missing(identity_of(2));
	fence_node_two(&answer);
	assert_int_equal(answer.code, 0);
	for (unsigned int lun = 0; lun < 3; lun++)
		peers[lun] = rig_peer(reserve, lun, rig_node_key(2));
	give_order(&(struct dsm_reservation_order){ .verb = DSM_RESERVATION_VERIFY }, &answer);
	assert_int_equal(fence_on(0).state, STORE_FENCE_OVER);
	for (unsigned int lun = 0; lun < 2; lun++)
		assert_int_equal(sim_unit_change(&reserve->units[lun], peers[lun], SCSI_PR_REGISTER,
						 SCSI_PR_TYPE_NONE, rig_node_key(2), 0),
				 0);
	lose_unit_two();
	rig_run(reserve->rig, all_but_two_are_back);
	fence_node_two(&answer);
	assert_int_equal(answer.code, -ENODATA);
	assert_int_equal(answer.failed_parts, 0);
}

/* LUN 2 was missing when this node changed its key, so it still has the previous key. */
static void who_has_another_key_is_no_outcast(void **state)
{
	struct manager_reservation_order rekey = { .order.verb = DSM_RESERVATION_REKEY };
	struct rig *rig = reserve->rig;
	char names[2][128];
	uint32_t peers[3];

	share_three_units(peers);
	let_be_missing(identity_of(2));
	strcpy(unit_two, name_of(2));
	for (unsigned int lun = 0; lun < 2; lun++)
		strcpy(names[lun], name_of(lun));
	lose_unit_two();
	rig_run(rig, all_but_two_are_back);
	rig->config->reservation.node_id = 7;
	manager_reconfigure(rig->manager, rig->config);
	rig_run(rig, NULL);
	for (unsigned int lun = 0; lun < 2; lun++) {
		struct rig_answer answer;
		const struct manager_reply reply = rig_reply(&answer);

		rekey.map = names[lun];
		assert_int_equal(manager_reservation_change(rig->manager, &rekey, &reply, NULL), 0);
		rig_wait(rig, &answer);
		assert_int_equal(answer.code, 0);
	}
	bring_unit_two_back();
	rig_run(rig, all_are_used);
	assert_int_equal(registrations(2, 1), 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(an_open_fence_is_done_before_the_unit_is_used),
		ROW(an_open_fence_outlives_the_daemon),
		ROW(a_unit_not_seen_since_the_start_may_be_missing),
		ROW(who_wants_a_unit_without_its_open_fence_says_so),
		ROW(an_open_fence_that_fails_again_is_no_news),
		ROW(a_unit_that_dies_in_a_fence_may_be_missing),
		ROW(nobody_uses_a_unit_beside_an_outcast),
		ROW(a_restart_hides_no_outcast),
		ROW(a_boot_hides_no_outcast),
		ROW(an_outcast_uses_no_unit_that_is_back),
		ROW(a_unit_that_is_back_is_used_beside_others),
		ROW(who_was_let_in_again_is_not_fenced_for_the_past),
		ROW(who_joins_waits_for_a_unit_that_may_be_missing),
		ROW(reserve_reports_a_skipped_missing_lun),
		ROW(who_sees_less_than_half_does_not_win),
		ROW(where_all_may_be_missing_nobody_wins),
		ROW(a_fence_of_before_decides_nothing),
		ROW(who_has_another_key_is_no_outcast),
	};

	return cmocka_run_group_tests_name("manager: missing arrays", tests, NULL, NULL);
}
