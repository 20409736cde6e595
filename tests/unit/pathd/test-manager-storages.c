/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of whether LUNs with the same WWID on different targets share a map. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "manager-rig-storages.h"
#include "pathd/maps/maps.h"
#include "pathd/state/secrets.h"

static void log_out(struct rig *rig, const char *target)
{
	const struct manager_which which = { .target = target };
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_logout(rig->manager, &which, true, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_run(rig, NULL);
}

static bool has_none_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 0;
}

/* ---- WWIDs that are not globally unique ---- */

static void one_target_needs_no_worldwide_identity(void **state)
{
	struct rig *rig = *state;

	rig->units[0].unregistered = true;
	rig_log_in(rig, NULL);
	rig_run(rig, has_four_up);
	assert_int_equal(refusals_of(rig).count, 0);
}

static void a_unit_without_identity_stands_in_the_status(void **state)
{
	struct rig *rig = *state;

	rig->units[0].nameless = true;
	log_in(rig, ALPHA, 0, &persistent);
	assert_string_equal(search(rig, ALPHA).map, "");
	assert_int_equal(refusals_of(rig).count, 1);
	assert_non_null(strstr(refusals_of(rig).reason, "cannot be told from others"));
	assert_non_null(strstr(refusals_of(rig).hint, "an identity of its own"));
}

/* Each map name stays with its target, whichever target logs in first after a restart. */
static void two_storages_that_count_alike_have_two_maps(void **state)
{
	struct rig *rig = *state;
	struct refusals refusals;
	struct search alpha;
	struct search beta;

	rig->units[0].unregistered = true;
	log_in(rig, ALPHA, 0, &persistent);
	log_in(rig, BETA, 1, &persistent);
	alpha = search(rig, ALPHA);
	beta = search(rig, BETA);
	assert_int_equal(alpha.maps, 2);
	assert_string_not_equal(alpha.map, beta.map);
	assert_int_equal(rig_map(rig, alpha.map)->path_count, 1);
	assert_int_equal(rig_map(rig, beta.map)->path_count, 1);
	assert_string_equal(alpha.identity, "360000000000000000000000000000001");
	assert_memory_equal(beta.identity, alpha.identity, strlen(alpha.identity));
	assert_int_equal(beta.identity[strlen(alpha.identity)], '-');
	refusals = refusals_of(rig);
	assert_int_equal(refusals.count, 1);
	assert_string_equal(refusals.object + strlen("map "), beta.map);
	assert_non_null(strstr(refusals.reason, alpha.map));
	assert_non_null(strstr(refusals.hint, "same-storage"));

	rig->portals[0].manner = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, has_one_up);
	rig_run(rig, NULL);
	assert_string_equal(search(rig, BETA).map, beta.map);
	assert_int_equal(refusals_of(rig).count, 0);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, has_two_up);
	rig_run(rig, NULL);
	assert_string_equal(search(rig, ALPHA).map, alpha.map);
	assert_string_equal(search(rig, ALPHA).identity, alpha.identity);
	assert_int_equal(refusals_of(rig).count, 1);
	log_out(rig, BETA);
	assert_int_equal(refusals_of(rig).count, 0);
}

static void the_status_knows_a_map_by_its_new_name(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig->units[0].unregistered = true;
	log_in(rig, ALPHA, 0, NULL);
	log_in(rig, BETA, 1, NULL);
	assert_int_equal(manager_map_rename(rig->manager, search(rig, BETA).map, "data", &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_string_equal(refusals_of(rig).object, "map data");
}

/* The map was named before the database recorded which target a map belongs to. */
static void a_map_of_before_keeps_its_name(void **state)
{
	struct rig *rig = *state;
	char name[128];

	rig->units[0].unregistered = true;
	log_in(rig, ALPHA, 0, &persistent);
	strcpy(name, search(rig, ALPHA).map);
	rig_restart_changed(rig, "UPDATE maps SET name = 'old'; DELETE FROM map_targets");
	rig_run(rig, has_one_up);
	rig_run(rig, NULL);
	assert_string_equal(search(rig, ALPHA).map, "old");
	log_in(rig, BETA, 1, NULL);
	assert_string_equal(search(rig, ALPHA).map, "old");
	assert_string_equal(search(rig, BETA).map, name);
}

static void targets_that_are_named_together_share_a_map(void **state)
{
	struct rig *rig = *state;

	rig->units[0].unregistered = true;
	configure(rig, "[claim]\nsame-storage = iqn.*:other\nsame-storage = " ALPHA " IQN.*:b?ta\n");
	log_in(rig, ALPHA, 0, &persistent);
	log_in(rig, BETA, 1, &persistent);
	assert_int_equal(search(rig, ALPHA).maps, 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_int_equal(refusals_of(rig).count, 0);
}

static void a_worldwide_identity_joins_targets(void **state)
{
	struct rig *rig = *state;

	log_in(rig, ALPHA, 0, &persistent);
	log_in(rig, BETA, 1, &persistent);
	assert_int_equal(search(rig, ALPHA).maps, 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_int_equal(refusals_of(rig).count, 0);
	assert_int_equal(count_events_of(rig, EVENT_TARGET_SHARES_LUNS), 1);
	rig_restart(rig);
	rig_run(rig, has_two_up);
	assert_int_equal(count_events_of(rig, EVENT_TARGET_SHARES_LUNS), 0);
}

/* ---- which targets may join a map ---- */

static const struct secret secret = { "rather secret", 13 };
static const struct manager_login_options with_chap = {
	.has_auth = true,
	.auth = STORE_AUTH_CHAP,
	.secret = &secret,
	.persistent = true,
};

static void restart_with_one(struct rig *rig, unsigned int portal)
{
	rig->portals[1 - portal].manner = RIG_REFUSES;
	rig_restart(rig);
	rig_run(rig, has_one_up);
	rig_run(rig, NULL);
	rig->portals[1 - portal].manner = RIG_ANSWERS;
}

/* A target without CHAP is also refused if it is the first to log in after a restart. */
static void an_impostor_joins_no_targets_with_chap(void **state)
{
	struct rig *rig = *state;
	struct refusals refusals;

	log_in(rig, ALPHA, 0, &with_chap);
	log_in(rig, BETA, 1, &persistent);
	for (unsigned int turn = 0; turn < 2; turn++) {
		assert_string_equal(search(rig, BETA).map, "");
		assert_int_equal(rig_map(rig, search(rig, ALPHA).map)->path_count, 1);
		refusals = refusals_of(rig);
		assert_int_equal(refusals.count, 1);
		assert_non_null(strstr(refusals.reason, BETA " is logged in to without CHAP"));
		assert_non_null(strstr(refusals.hint, "join = any"));
		assert_int_equal(events_about(rig, "path", "join = any"), 1);
		if (turn == 1)
			break;
		restart_with_one(rig, 1);
		assert_null(rig_map(rig, NULL));
		rig_run(rig, has_two_up);
		rig_run(rig, NULL);
	}
	configure(rig, "[map]\njoin = any\n");
	rig_run(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_int_equal(refusals_of(rig).count, 0);
	/* accepted earlier, so the target is no longer treated as an impostor */
	configure(rig, "");
	restart_with_one(rig, 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
}

/* pathd cannot know which target is the real one, but all data goes to only one of them. */
static void an_impostor_that_was_first_is_not_joined(void **state)
{
	struct rig *rig = *state;

	log_in(rig, BETA, 1, &persistent);
	log_in(rig, ALPHA, 0, &with_chap);
	assert_string_equal(search(rig, ALPHA).map, "");
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
	restart_with_one(rig, 0);
	assert_null(rig_map(rig, NULL));
}

/*
 * CHAP is enabled, and later disabled, on one controller at a time. A target that drops CHAP is
 * refused while another path of the map still has it.
 */
static void targets_get_and_lose_chap_together(void **state)
{
	const struct manager_login_options without = { 0 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct rig *rig = *state;

	log_in(rig, ALPHA, 0, &without);
	log_in(rig, BETA, 1, &without);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	log_out(rig, ALPHA);
	log_in(rig, ALPHA, 0, &chap);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	log_out(rig, BETA);
	log_in(rig, BETA, 1, &chap);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_int_equal(refusals_of(rig).count, 0);
	log_out(rig, BETA);
	log_in(rig, BETA, 1, &without);
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
	assert_non_null(strstr(refusals_of(rig).reason, "was with CHAP when it showed map"));
	log_out(rig, ALPHA);
	log_in(rig, ALPHA, 0, &without);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_int_equal(refusals_of(rig).count, 0);
}

/* A new controller has CHAP before the old one does. */
static void a_target_that_gets_chap_lets_others_in(void **state)
{
	const struct manager_login_options without = { 0 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct rig *rig = *state;

	log_in(rig, ALPHA, 0, &without);
	log_in(rig, BETA, 1, &chap);
	assert_int_equal(refusals_of(rig).count, 1);
	log_out(rig, ALPHA);
	log_in(rig, ALPHA, 0, &chap);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_int_equal(refusals_of(rig).count, 0);
}

/* The session has not used CHAP yet, but its next login must. */
static void a_lost_target_that_is_to_have_chap_counts_so(void **state)
{
	const struct manager_login_options without = { 0 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct rig *rig = *state;
	struct rig_answer answer;
	struct manager_reply reply;

	log_in(rig, ALPHA, 0, &chap);
	log_in(rig, BETA, 1, &chap);
	log_out(rig, BETA);
	log_out(rig, ALPHA);
	log_in(rig, ALPHA, 0, &without);
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, rig_map(rig, NULL)->paths[0].session_id, PLANE_DOWN_RESET);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, ALPHA, NULL, 0, &chap, &reply, NULL), 0);
	rig_wait(rig, &answer);
	log_in(rig, BETA, 1, &without);
	assert_int_equal(refusals_of(rig).count, 1);
	assert_non_null(strstr(refusals_of(rig).reason, "was with CHAP when it showed map"));
}

static int set_up_kernel(void **state)
{
	*state = rig_new_kernel(NULL);
	return 0;
}

/*
 * The secret was for one login only. The kernel keeps the session, and the next login has no CHAP.
 */
static void a_session_that_is_taken_over_may_come_back_without_chap(void **state)
{
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct rig *rig = *state;

	log_in(rig, ALPHA, 0, &chap);
	rig_restart(rig);
	rig_run(rig, has_one_up);
	rig_run(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
	rig_lose(rig, rig_map(rig, NULL)->paths[0].session_id, PLANE_DOWN_RESET);
	rig_run(rig, has_none_up);
	rig_run(rig, has_one_up);
	rig_run(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
	assert_int_equal(refusals_of(rig).count, 0);
}

static bool beta_has_a_map(struct rig *rig)
{
	return *search(rig, BETA).map != '\0';
}

static bool alpha_has_a_map(struct rig *rig)
{
	return *search(rig, ALPHA).map != '\0';
}

/*
 * The kernel has maps of both arrays, possibly in use. Each map must keep its own disk, whichever
 * target is probed first.
 */
static void maps_keep_their_storage_without_the_database(void **state)
{
	struct rig *rig = *state;
	struct search alpha;
	struct search beta;

	rig->units[0].unregistered = true;
	log_in(rig, ALPHA, 0, NULL);
	log_in(rig, BETA, 1, NULL);
	alpha = search(rig, ALPHA);
	beta = search(rig, BETA);
	rig_restart_changed(rig, "DELETE FROM maps; DELETE FROM map_targets; DELETE FROM paths");
	rig->sessions[1].deaf = true;
	rig_run(rig, beta_has_a_map);
	rig->sessions[1].deaf = false;
	rig_run(rig, alpha_has_a_map);
	rig_run(rig, NULL);
	assert_string_equal(search(rig, BETA).identity, beta.identity);
	assert_string_equal(search(rig, BETA).map, beta.map);
	assert_string_equal(search(rig, ALPHA).identity, alpha.identity);
	assert_string_equal(search(rig, ALPHA).map, alpha.map);
	assert_int_equal(rig_map(rig, alpha.map)->paths[0].session_id, 1);
	assert_int_equal(rig_map(rig, beta.map)->paths[0].session_id, 2);
}

/* The first array no longer responds, so its map gets no new record. */
static void a_map_keeps_its_number_when_nobody_has_the_first(void **state)
{
	struct rig *rig = *state;
	struct search beta;

	rig->units[0].unregistered = true;
	log_in(rig, ALPHA, 0, NULL);
	log_in(rig, BETA, 1, NULL);
	beta = search(rig, BETA);
	rig_restart_changed(rig, "DELETE FROM maps; DELETE FROM map_targets; DELETE FROM paths");
	for (unsigned int start = 0; start < 2; start++) {
		rig->sessions[1].deaf = true;
		rig_run(rig, beta_has_a_map);
		assert_string_equal(search(rig, BETA).identity, beta.identity);
		assert_string_equal(search(rig, BETA).map, beta.map);
		rig_restart(rig);
	}
}

/* On another node that reached BETA first, the WWID without a suffix refers to BETA's LUN. */
static void of_two_that_look_alike_only_a_number_means_one(void **state)
{
	struct rig *rig = *state;
	const struct map_record *alpha;
	const struct map_record *beta;
	char of_alpha[sizeof(((struct search *)0)->identity) + 16];
	struct search found;

	rig->units[0].unregistered = true;
	log_in(rig, ALPHA, 0, NULL);
	found = search(rig, ALPHA);
	alpha = map_record_find(rig->manager, found.identity);
	assert_true(map_record_is_meant(rig->manager, alpha, found.identity));
	snprintf(of_alpha, sizeof(of_alpha), "%s-%08x", found.identity, (uint32_t)hash_text(ALPHA));
	log_in(rig, BETA, 1, NULL);
	beta = map_record_find(rig->manager, search(rig, BETA).identity);
	assert_false(map_record_is_meant(rig->manager, alpha, found.identity));
	assert_false(map_record_is_meant(rig->manager, beta, found.identity));
	assert_true(map_record_is_meant(rig->manager, alpha, of_alpha));
	assert_false(map_record_is_meant(rig->manager, beta, of_alpha));
	assert_true(map_record_is_meant(rig->manager, beta, beta->stored.wwid));
}

/* The WWID of a snapshot may be the WWID of its volume followed by a date. */
static void a_longer_identity_is_another_unit(void **state)
{
	struct rig *rig = *state;

	rig->units[0].unregistered = true;
	rig_restart_changed(rig, "INSERT INTO maps VALUES ('360000000000000000000000000000001-20261222',"
				 " 'snapshot', '', 0, '', 0, 0, 0, 0);"
				 "INSERT INTO map_targets VALUES"
				 " ('360000000000000000000000000000001-20261222', '" ALPHA "', 0)");
	log_in(rig, BETA, 1, NULL);
	log_in(rig, ALPHA, 0, NULL);
	assert_int_equal(search(rig, ALPHA).maps, 2);
	assert_string_not_equal(search(rig, ALPHA).map, "snapshot");
}

static uint64_t later_us;

static bool alpha_is_back_for_a_while(struct rig *rig)
{
	if (status_of(rig).sessions_up < 2 || rig->sessions[1].proven == 0)
		later_us = now_us(rig) + 2500000;
	return now_us(rig) >= later_us;
}

static bool alpha_has_more_time(struct rig *rig)
{
	return rig->sessions[1].path_timeout_ms == 6000;
}

/*
 * One array's disk is slow and gets a longer path timeout. The other array's sessions are
 * unchanged.
 */
static void silence_is_one_storage_s_own(void **state)
{
	struct rig *rig = *state;

	rig->config->session.timers.path_timeout_ms = 3000;
	rig->units[0].unregistered = true;
	log_in(rig, ALPHA, 0, NULL);
	log_in(rig, BETA, 1, NULL);
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, has_one_up);
	rig_run(rig, alpha_is_back_for_a_while);
	rig_lose(rig, 1, PLANE_DOWN_TIMEOUT);
	rig_run(rig, alpha_has_more_time);
	assert_int_equal(rig->sessions[2].retimes, 0);
}

/* Log in to two arrays, mark the map of one as in use, and log out of all sessions. */
static void log_out_of_all(struct rig *rig, struct rig_answer *answer)
{
	const struct manager_which all = { .all = true };
	const struct manager_reply reply = rig_reply(answer);

	rig->units[0].unregistered = true;
	log_in(rig, ALPHA, 0, &persistent);
	log_in(rig, BETA, 1, &persistent);
	rig->kernel.used_map = rig_map(rig, search(rig, ALPHA).map)->id;
	rig->kernel.users = 1;
	rig->events->map_clients(rig->manager, rig->kernel.used_map, 1);
	assert_int_equal(manager_logout(rig->manager, &all, false, &reply, NULL), 0);
	rig_wait(rig, answer);
	rig_run(rig, NULL);
}

static void a_logout_of_all_leaves_out_who_is_needed(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	log_out_of_all(rig, &answer);
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(answer.parts, 2);
	assert_int_equal(status_of(rig).sessions, 1);
	assert_int_equal(rig_map(rig, search(rig, ALPHA).map)->path_count, 1);
	assert_int_equal(search(rig, ALPHA).maps, 1);
}

/* The map was opened at the last moment. */
static void a_map_that_does_not_end_keeps_its_session_only(void **state)
{
	struct rig *rig = *state;

	rig->kernel.map_in_use = true;
	rig->kernel.users_go_after = 3;
	a_logout_of_all_leaves_out_who_is_needed(state);
}

static void leave_two_with_chap(struct rig *rig)
{
	for (unsigned int i = 0; i < 2; i++) {
		struct plane_found *found = &rig->kernel.found[i].found;

		*found = (struct plane_found){
			.key = 77 + i,
			.kind = PLANE_FOUND_ISCSI,
			.transport = "iscsi",
			.running = true,
			.chap = true,
			.names = { .target_name = ALPHA },
		};
		strcpy(found->names.address.host, "127.0.0.1");
		found->names.address.port = rig->portals[i].port;
	}
	rig->kernel.found_count = 2;
	rig->config->daemon.adopt = CONFIG_ADOPT_ALL;
}

static int set_up_iscsid(void **state)
{
	*state = rig_new_kernel(leave_two_with_chap);
	return 0;
}

/*
 * pathd does not have the secret. The sessions reconnect without CHAP one by one and stay in the
 * map.
 */
static void what_iscsid_logged_in_to_with_chap_counts_so(void **state)
{
	const struct manager_login_options without = { 0 };
	struct rig *rig = *state;

	rig_run(rig, has_two_up);
	rig_run(rig, NULL);
	log_in(rig, BETA, 2, &without);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_non_null(strstr(refusals_of(rig).reason, BETA " is logged in to without CHAP"));
	rig_lose(rig, rig_map(rig, NULL)->paths[0].session_id, PLANE_DOWN_RESET);
	rig_run(rig, has_two_up);
	rig_run(rig, has_three_up);
	rig_run(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->path_count, 2);
	assert_int_equal(refusals_of(rig).count, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(one_target_needs_no_worldwide_identity),
		ROW(a_unit_without_identity_stands_in_the_status),
		ROW(two_storages_that_count_alike_have_two_maps),
		ROW(the_status_knows_a_map_by_its_new_name),
		ROW(a_map_of_before_keeps_its_name),
		ROW(targets_that_are_named_together_share_a_map),
		ROW(a_worldwide_identity_joins_targets),
		ROW(an_impostor_joins_no_targets_with_chap),
		ROW(an_impostor_that_was_first_is_not_joined),
		ROW(targets_get_and_lose_chap_together),
		ROW(a_target_that_gets_chap_lets_others_in),
		ROW(a_lost_target_that_is_to_have_chap_counts_so),
		cmocka_unit_test_setup_teardown(
			a_session_that_is_taken_over_may_come_back_without_chap, set_up_kernel,
			tear_down),
		cmocka_unit_test_setup_teardown(maps_keep_their_storage_without_the_database,
						set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(a_map_keeps_its_number_when_nobody_has_the_first,
						set_up_kernel, tear_down),
		ROW(of_two_that_look_alike_only_a_number_means_one),
		ROW(a_longer_identity_is_another_unit),
		ROW(silence_is_one_storage_s_own),
		ROW(a_logout_of_all_leaves_out_who_is_needed),
		cmocka_unit_test_setup_teardown(a_logout_of_all_leaves_out_who_is_needed,
						set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(a_map_that_does_not_end_keeps_its_session_only,
						set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(what_iscsid_logged_in_to_with_chap_counts_so,
						set_up_iscsid, tear_down),
	};

	return cmocka_run_group_tests_name("manager storages", tests, NULL, NULL);
}
