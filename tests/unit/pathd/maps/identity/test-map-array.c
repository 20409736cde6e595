/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of whether LUNs with the same WWID on different targets share a map. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "unit/pathd/manager/manager-fixture-arrays.h"
#include "maps/identity/identity.h"
#include "maps/records/records.h"
#include "config/secrets.h"

static void log_out(struct fixture *fixture, const char *target)
{
	const struct manager_session_selector which = { .target = target };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_logout(fixture->manager, &which, true, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, NULL);
}

static bool has_none_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 0;
}

/* ---- WWIDs that are not globally unique ---- */

static void paths_of_one_target_need_no_globally_unique_wwid(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].unregistered = true;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, has_four_up);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void lun_without_identifier_is_reported_in_status(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].nameless = true;
	log_in(fixture, ALPHA, 0, &persistent);
	assert_string_equal(search(fixture, ALPHA).map, "");
	assert_int_equal(refusals_of(fixture).count, 1);
	assert_non_null(strstr(refusals_of(fixture).reason, "cannot identify the LUN"));
	assert_non_null(strstr(refusals_of(fixture).hint, "a unique WWID"));
}

/* Each map name stays with its target, whichever target logs in first after a restart. */
static void two_arrays_with_same_local_wwid_get_two_maps(void **state)
{
	struct fixture *fixture = *state;
	struct refusals refusals;
	struct search alpha;
	struct search beta;

	fixture->luns[0].unregistered = true;
	log_in(fixture, ALPHA, 0, &persistent);
	log_in(fixture, BETA, 1, &persistent);
	alpha = search(fixture, ALPHA);
	beta = search(fixture, BETA);
	assert_int_equal(alpha.maps, 2);
	assert_string_not_equal(alpha.map, beta.map);
	assert_int_equal(fixture_map(fixture, alpha.map)->path_count, 1);
	assert_int_equal(fixture_map(fixture, beta.map)->path_count, 1);
	assert_string_equal(alpha.identity, "360000000000000000000000000000001");
	assert_memory_equal(beta.identity, alpha.identity, strlen(alpha.identity));
	assert_int_equal(beta.identity[strlen(alpha.identity)], '-');
	refusals = refusals_of(fixture);
	assert_int_equal(refusals.count, 1);
	assert_string_equal(refusals.object + strlen("map "), beta.map);
	assert_non_null(strstr(refusals.reason, alpha.map));
	assert_non_null(strstr(refusals.hint, "same-array"));

	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	fixture_run(fixture, NULL);
	assert_string_equal(search(fixture, BETA).map, beta.map);
	assert_int_equal(refusals_of(fixture).count, 0);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_two_up);
	fixture_run(fixture, NULL);
	assert_string_equal(search(fixture, ALPHA).map, alpha.map);
	assert_string_equal(search(fixture, ALPHA).identity, alpha.identity);
	assert_int_equal(refusals_of(fixture).count, 1);
	log_out(fixture, BETA);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void status_warning_uses_the_new_map_name(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture->luns[0].unregistered = true;
	log_in(fixture, ALPHA, 0, NULL);
	log_in(fixture, BETA, 1, NULL);
	assert_int_equal(manager_map_rename(fixture->manager, search(fixture, BETA).map, "data",
					    &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_string_equal(refusals_of(fixture).object, "map data");
}

static void new_map_does_not_get_the_first_name_of_a_renamed_map(void **state)
{
	static const char *const names[] = { "data", "archive" };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct search first;

	fixture->luns[0].unregistered = true;
	log_in(fixture, ALPHA, 0, &persistent);
	first = search(fixture, ALPHA);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const struct manager_reply reply = fixture_reply(&result);

		assert_int_equal(manager_map_rename(fixture->manager, search(fixture, ALPHA).map,
						    names[i], &reply, NULL),
				 0);
		fixture_wait(fixture, &result);
	}
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	log_in(fixture, BETA, 1, NULL);
	assert_int_equal(search(fixture, BETA).maps, 2);
	assert_string_not_equal(search(fixture, BETA).map, first.map);
}

/* The map was named before the database recorded which target a map belongs to. */
static void map_without_recorded_target_keeps_its_name(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].unregistered = true;
	log_in(fixture, ALPHA, 0, &persistent);
	fixture_restart_changed(fixture, "UPDATE maps SET name = 'old'; DELETE FROM map_targets");
	fixture_run(fixture, has_one_up);
	fixture_run(fixture, NULL);
	assert_string_equal(search(fixture, ALPHA).map, "old");
	log_in(fixture, BETA, 1, NULL);
	assert_string_equal(search(fixture, ALPHA).map, "old");
	assert_string_equal(search(fixture, BETA).map, "mpath1");
}

static void targets_configured_as_one_array_share_a_map(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].unregistered = true;
	configure(fixture,
		  "[claim]\nsame-array = iqn.*:other\nsame-array = " ALPHA " IQN.*:b?ta\n");
	log_in(fixture, ALPHA, 0, &persistent);
	log_in(fixture, BETA, 1, &persistent);
	assert_int_equal(search(fixture, ALPHA).maps, 1);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void targets_with_globally_unique_wwid_share_a_map(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, &persistent);
	log_in(fixture, BETA, 1, &persistent);
	assert_int_equal(search(fixture, ALPHA).maps, 1);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_int_equal(refusals_of(fixture).count, 0);
	assert_int_equal(count_events_of(fixture, EVENT_TARGET_SHARES_LUNS), 1);
	fixture_restart(fixture);
	fixture_run(fixture, has_two_up);
	assert_int_equal(count_events_of(fixture, EVENT_TARGET_SHARES_LUNS), 0);
}

/* ---- which targets may join a map ---- */

static const struct secret secret = { "rather secret", 13 };
static const struct manager_login_options with_chap = {
	.has_auth = true,
	.auth = STORE_AUTH_CHAP,
	.secret = &secret,
	.persistent = true,
};

static void restart_with_one(struct fixture *fixture, unsigned int portal)
{
	fixture->portals[1 - portal].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	fixture_run(fixture, NULL);
	fixture->portals[1 - portal].behavior = FIXTURE_PORTAL_ACCEPTS;
}

/* A target without CHAP is also refused if it is the first to log in after a restart. */
static void target_without_chap_cannot_join_map_with_chap(void **state)
{
	struct fixture *fixture = *state;
	struct refusals refusals;

	log_in(fixture, ALPHA, 0, &with_chap);
	log_in(fixture, BETA, 1, &persistent);
	for (unsigned int turn = 0; turn < 2; turn++) {
		assert_string_equal(search(fixture, BETA).map, "");
		assert_int_equal(fixture_map(fixture, search(fixture, ALPHA).map)->path_count, 1);
		refusals = refusals_of(fixture);
		assert_int_equal(refusals.count, 1);
		assert_non_null(strstr(refusals.reason, BETA " is logged in without CHAP"));
		assert_non_null(strstr(refusals.hint, "join = any"));
		assert_int_equal(events_about(fixture, "path", "join = any"), 1);
		if (turn == 1)
			break;
		restart_with_one(fixture, 1);
		assert_null(fixture_map(fixture, NULL));
		fixture_run(fixture, has_two_up);
		fixture_run(fixture, NULL);
	}
	configure(fixture, "[map]\njoin = any\n");
	fixture_run(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_int_equal(refusals_of(fixture).count, 0);
	/* accepted earlier, so the target is no longer treated as an impostor */
	configure(fixture, "");
	restart_with_one(fixture, 1);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
}

/* pathd cannot know which target is the real one, but all data goes to only one of them. */
static void target_with_chap_cannot_join_map_without_chap(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture, BETA, 1, &persistent);
	log_in(fixture, ALPHA, 0, &with_chap);
	assert_string_equal(search(fixture, ALPHA).map, "");
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
	restart_with_one(fixture, 0);
	assert_null(fixture_map(fixture, NULL));
}

static void refused_target_joins_when_the_old_one_is_removed(void **state)
{
	const struct manager_login_options without = { 0 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, &without);
	log_in(fixture, BETA, 1, &chap);
	assert_int_equal(refusals_of(fixture).count, 1);
	log_out(fixture, ALPHA);
	assert_int_equal(refusals_of(fixture).count, 0);
	assert_int_equal(fixture_map(fixture, "mpath0")->path_count, 1);
}

static void volume_moves_to_a_target_with_chap(void **state)
{
	const struct manager_login_options without = { 0 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, &without);
	log_out(fixture, ALPHA);
	fixture_restart(fixture);
	log_in(fixture, BETA, 1, &chap);
	assert_int_equal(fixture_map(fixture, "mpath0")->path_count, 1);
	assert_int_equal(refusals_of(fixture).count, 0);
	log_in(fixture, ALPHA, 0, &without);
	assert_int_equal(fixture_map(fixture, "mpath0")->path_count, 1);
	assert_int_equal(refusals_of(fixture).count, 1);
}

/*
 * CHAP is enabled, and later disabled, on one controller at a time. A target that drops CHAP is
 * refused while another path of the map still has it.
 */
static void chap_can_be_switched_one_target_at_a_time(void **state)
{
	const struct manager_login_options without = { 0 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, &without);
	log_in(fixture, BETA, 1, &without);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	log_out(fixture, ALPHA);
	log_in(fixture, ALPHA, 0, &chap);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	log_out(fixture, BETA);
	log_in(fixture, BETA, 1, &chap);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_int_equal(refusals_of(fixture).count, 0);
	log_out(fixture, BETA);
	log_in(fixture, BETA, 1, &without);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
	assert_non_null(strstr(refusals_of(fixture).reason, "previously logged in with CHAP"));
	log_out(fixture, ALPHA);
	log_in(fixture, ALPHA, 0, &without);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_int_equal(refusals_of(fixture).count, 0);
}

/* A new controller has CHAP before the old one does. */
static void refused_chap_target_joins_once_all_use_chap(void **state)
{
	const struct manager_login_options without = { 0 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, &without);
	log_in(fixture, BETA, 1, &chap);
	assert_int_equal(refusals_of(fixture).count, 1);
	log_out(fixture, ALPHA);
	log_in(fixture, ALPHA, 0, &chap);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_int_equal(refusals_of(fixture).count, 0);
}

/* The session has not used CHAP yet, but its next login must. */
static void lost_session_configured_for_chap_counts_as_chap(void **state)
{
	const struct manager_login_options without = { 0 };
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;

	log_in(fixture, ALPHA, 0, &chap);
	log_in(fixture, BETA, 1, &chap);
	log_out(fixture, BETA);
	log_out(fixture, ALPHA);
	log_in(fixture, ALPHA, 0, &without);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, fixture_map(fixture, NULL)->paths[0].session_id, PLANE_DOWN_RESET);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, ALPHA, NULL, 0, &chap, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	log_in(fixture, BETA, 1, &without);
	assert_int_equal(refusals_of(fixture).count, 1);
	assert_non_null(strstr(refusals_of(fixture).reason, "previously logged in with CHAP"));
}

static int set_up_kernel(void **state)
{
	*state = fixture_new_kernel(NULL);
	return 0;
}

/*
 * The secret was for one login only. The kernel keeps the session, and the next login has no CHAP.
 */
static void adopted_session_may_reconnect_without_chap(void **state)
{
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, &chap);
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
	fixture_lose(fixture, fixture_map(fixture, NULL)->paths[0].session_id, PLANE_DOWN_RESET);
	fixture_run(fixture, has_none_up);
	fixture_run(fixture, has_one_up);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static bool beta_has_a_map(struct fixture *fixture)
{
	return *search(fixture, BETA).map != '\0';
}

static bool alpha_has_a_map(struct fixture *fixture)
{
	return *search(fixture, ALPHA).map != '\0';
}

/*
 * The kernel has maps of both arrays, possibly in use. Each map must keep its own disk, whichever
 * target is probed first.
 */
static void kernel_maps_keep_their_array_after_database_loss(void **state)
{
	struct fixture *fixture = *state;
	struct search alpha;
	struct search beta;

	fixture->luns[0].unregistered = true;
	log_in(fixture, ALPHA, 0, NULL);
	log_in(fixture, BETA, 1, NULL);
	alpha = search(fixture, ALPHA);
	beta = search(fixture, BETA);
	fixture_restart_changed(fixture,
				"DELETE FROM maps; DELETE FROM map_targets; DELETE FROM paths");
	fixture->sessions[1].deaf = true;
	fixture_run(fixture, beta_has_a_map);
	fixture->sessions[1].deaf = false;
	fixture_run(fixture, alpha_has_a_map);
	fixture_run(fixture, NULL);
	assert_string_equal(search(fixture, BETA).identity, beta.identity);
	assert_string_equal(search(fixture, BETA).map, beta.map);
	assert_string_equal(search(fixture, ALPHA).identity, alpha.identity);
	assert_string_equal(search(fixture, ALPHA).map, alpha.map);
	assert_int_equal(fixture_map(fixture, alpha.map)->paths[0].session_id, 1);
	assert_int_equal(fixture_map(fixture, beta.map)->paths[0].session_id, 2);
}

/* The first array no longer responds, so its map gets no new record. */
static void map_keeps_wwid_suffix_if_first_array_is_down(void **state)
{
	struct fixture *fixture = *state;
	struct search beta;

	fixture->luns[0].unregistered = true;
	log_in(fixture, ALPHA, 0, NULL);
	log_in(fixture, BETA, 1, NULL);
	beta = search(fixture, BETA);
	fixture_restart_changed(fixture,
				"DELETE FROM maps; DELETE FROM map_targets; DELETE FROM paths");
	for (unsigned int start = 0; start < 2; start++) {
		fixture->sessions[1].deaf = true;
		fixture_run(fixture, beta_has_a_map);
		assert_string_equal(search(fixture, BETA).identity, beta.identity);
		assert_string_equal(search(fixture, BETA).map, beta.map);
		fixture_restart(fixture);
	}
}

/* The WWID of a snapshot may be the WWID of its volume followed by a date. */
static void wwid_with_date_suffix_is_a_different_lun(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].unregistered = true;
	fixture_restart_changed(
		fixture, "INSERT INTO maps VALUES ('360000000000000000000000000000001-20261222',"
			 " 'snapshot', '', '', '', '', '', 0, '', 0, 0, 0);"
			 "INSERT INTO map_targets VALUES"
			 " ('360000000000000000000000000000001-20261222', '" ALPHA "', 0, 0)");
	log_in(fixture, BETA, 1, NULL);
	log_in(fixture, ALPHA, 0, NULL);
	assert_int_equal(search(fixture, ALPHA).maps, 2);
	assert_string_not_equal(search(fixture, ALPHA).map, "snapshot");
}

/* Log in to two arrays, mark the map of one as in use, and log out of all sessions. */
static void log_out_of_all(struct fixture *fixture, struct fixture_command_result *result)
{
	const struct manager_session_selector all = { .all = true };
	const struct manager_reply reply = fixture_reply(result);

	fixture->luns[0].unregistered = true;
	log_in(fixture, ALPHA, 0, &persistent);
	log_in(fixture, BETA, 1, &persistent);
	fixture->kernel.used_map = fixture_map(fixture, search(fixture, ALPHA).map)->id;
	fixture->kernel.users = 1;
	fixture->events->map_clients(fixture->manager, fixture->kernel.used_map, 1);
	assert_int_equal(manager_logout(fixture->manager, &all, false, &reply, NULL), 0);
	fixture_wait(fixture, result);
	fixture_run(fixture, NULL);
}

static void logout_all_keeps_session_of_map_in_use(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	log_out_of_all(fixture, &result);
	assert_int_equal(result.code, -EBUSY);
	assert_int_equal(result.parts, 2);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(fixture_map(fixture, search(fixture, ALPHA).map)->path_count, 1);
	assert_int_equal(search(fixture, ALPHA).maps, 1);
}

/* The map was opened at the last moment. */
static void failed_map_removal_keeps_only_that_maps_session(void **state)
{
	struct fixture *fixture = *state;

	fixture->kernel.map_in_use = true;
	fixture->kernel.users_close_after = 3;
	logout_all_keeps_session_of_map_in_use(state);
}

static void add_iscsid_chap_sessions(struct fixture *fixture)
{
	for (unsigned int i = 0; i < 2; i++) {
		struct plane_found *found = &fixture->kernel.found[i].found;

		*found = (struct plane_found){
			.key = 77 + i,
			.kind = PLANE_FOUND_ISCSI,
			.transport = "iscsi",
			.running = true,
			.chap = true,
			.names = { .target_name = ALPHA },
		};
		strcpy(found->names.address.host, "127.0.0.1");
		found->names.address.port = fixture->portals[i].port;
	}
	fixture->kernel.found_count = 2;
	fixture->config->daemon.adopt = CONFIG_ADOPT_ALL;
}

static int set_up_iscsid(void **state)
{
	*state = fixture_new_kernel(add_iscsid_chap_sessions);
	return 0;
}

/*
 * pathd does not have the secret. The sessions reconnect without CHAP one by one and stay in the
 * map.
 */
static void adopted_iscsid_chap_session_counts_as_chap(void **state)
{
	const struct manager_login_options without = { 0 };
	struct fixture *fixture = *state;

	fixture_run(fixture, has_two_up);
	fixture_run(fixture, NULL);
	log_in(fixture, BETA, 2, &without);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_non_null(strstr(refusals_of(fixture).reason, BETA " is logged in without CHAP"));
	fixture_lose(fixture, fixture_map(fixture, NULL)->paths[0].session_id, PLANE_DOWN_RESET);
	fixture_run(fixture, has_two_up);
	fixture_run(fixture, has_three_up);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 2);
	assert_int_equal(refusals_of(fixture).count, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(paths_of_one_target_need_no_globally_unique_wwid),
		ROW(lun_without_identifier_is_reported_in_status),
		ROW(two_arrays_with_same_local_wwid_get_two_maps),
		ROW(status_warning_uses_the_new_map_name),
		ROW(new_map_does_not_get_the_first_name_of_a_renamed_map),
		ROW(map_without_recorded_target_keeps_its_name),
		ROW(targets_configured_as_one_array_share_a_map),
		ROW(targets_with_globally_unique_wwid_share_a_map),
		ROW(target_without_chap_cannot_join_map_with_chap),
		ROW(target_with_chap_cannot_join_map_without_chap),
		ROW(refused_target_joins_when_the_old_one_is_removed),
		ROW(volume_moves_to_a_target_with_chap),
		ROW(chap_can_be_switched_one_target_at_a_time),
		ROW(refused_chap_target_joins_once_all_use_chap),
		ROW(lost_session_configured_for_chap_counts_as_chap),
		cmocka_unit_test_setup_teardown(adopted_session_may_reconnect_without_chap,
						set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(kernel_maps_keep_their_array_after_database_loss,
						set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(map_keeps_wwid_suffix_if_first_array_is_down,
						set_up_kernel, tear_down),
		ROW(wwid_with_date_suffix_is_a_different_lun),
		ROW(logout_all_keeps_session_of_map_in_use),
		cmocka_unit_test_setup_teardown(logout_all_keeps_session_of_map_in_use,
						set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(failed_map_removal_keeps_only_that_maps_session,
						set_up_kernel, tear_down),
		cmocka_unit_test_setup_teardown(adopted_iscsid_chap_session_counts_as_chap,
						set_up_iscsid, tear_down),
	};

	return cmocka_run_group_tests_name("manager arrays", tests, NULL, NULL);
}
