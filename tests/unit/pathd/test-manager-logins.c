/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of changes to the options, credentials and names of existing logins. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "manager-rig-checks.h"
#include "pathd/state/secrets.h"

static const struct secret secret = { .bytes = "123456789abc", .length = 12 };

static void log_in(struct rig *rig, const struct manager_login_options *options)
{
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

static void log_out(struct rig *rig)
{
	const struct manager_which which = { .target = RIG_TARGET };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_logout(rig->manager, &which, true, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

/* ---- options ---- */

static void options_count_for_sessions_that_are_there(void **state)
{
	struct rig *rig = *state;
	struct manager_login_options options = { 0 };

	rig_log_in(rig, NULL);
	login_set(&options.values, LOGIN_PATH_TIMEOUT, 1234);
	login_set(&options.values, LOGIN_DATA_DIGEST, ISCSI_DIGEST_OFFER_CRC32C_NONE);
	log_in(rig, &options);
	assert_int_equal(rig->portals[0].logins, 1); /* no reconnect, so I/O is not interrupted */
	assert_int_equal(rig->sessions[1].path_timeout_ms, 1234);
	assert_false(rig->portals[0].asked_for_digest);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	assert_true(rig->portals[0].asked_for_digest);
	assert_false(rig->portals[1].asked_for_digest);
}

static void what_is_not_said_of_a_stored_login_stays(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options chap = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.secret = &secret,
		.persistent = true,
	};
	const struct manager_login_options persistent = { .persistent = true };

	rig_log_in(rig, &chap);
	log_out(rig);
	log_in(rig, &persistent);
	assert_int_equal(rig_count_chap(rig), 4);
	rig_restart(rig);
	assert_int_equal(rig_count_chap(rig), 4);
}

static void options_count_for_all_sessions_of_a_portal(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options twice = { .sessions = 2 };
	const struct manager_login_options options = { .values = LOGIN_ONE(PATH_TIMEOUT, 1234) };

	rig_log_in(rig, NULL);
	log_in(rig, &twice);
	log_in(rig, &options);
	for (size_t id = 1; id <= 2 * RIG_PORTALS; id++)
		assert_int_equal(rig->sessions[id].path_timeout_ms, 1234);
	assert_int_equal(status_of(rig).sessions, 2 * RIG_PORTALS);
}

/* This holds whether or not the login currently has a session. */
static void what_is_said_of_a_stored_login_is_stored(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };

	rig_log_in(rig, &persistent);
	for (uint32_t timeout_ms = 1000; timeout_ms <= 2000; timeout_ms += 1000) {
		const struct manager_login_options options = {
			.values = LOGIN_ONE(PATH_TIMEOUT, timeout_ms),
		};

		log_in(rig, &options);
		rig_restart(rig);
		rig_run(rig, has_four_up);
		/* A login after a logout gets new session ids. */
		assert_int_equal(rig->sessions[timeout_ms == 1000 ? 1 : 5].path_timeout_ms, timeout_ms);
		log_out(rig);
	}
}

/* ---- changing credentials on both sides ---- */

static struct manager_login_options as_user(const char *user)
{
	return (struct manager_login_options){
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.user = user,
		.secret = &secret,
		.persistent = true,
	};
}

static void let_in(struct rig *rig, const char *user)
{
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].user = user;
}

static bool has_a_stranger(struct rig *rig)
{
	return rig->portals[0].strangers > 0;
}

/* Drop the session to the first portal, with no writes in flight. */
static void lose_one(struct rig *rig)
{
	uint32_t id = 0;

	while (rig->sessions[id].nexus == 0)
		id++;
	rig->nothing_lost = true;
	rig_lose(rig, id, PLANE_DOWN_RESET);
}

static void lose_for_a_while(struct rig *rig)
{
	lose_one(rig);
	rig_run(rig, has_four_up);
}

static size_t former_sessions(struct rig *rig)
{
	size_t count = 0;

	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		count += strcmp(rig_session_told(rig, id, "former"), "true") == 0;
	return count;
}

static void a_session_shows_what_let_it_in(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	rig_log_in(rig, &before);
	assert_int_equal(former_sessions(rig), 0);
	log_in(rig, &after);
	assert_int_equal(former_sessions(rig), 4);
	assert_string_equal(rig_session_told(rig, 4, "chap_user"), "before");
	lose_for_a_while(rig);
	assert_int_equal(former_sessions(rig), 3);
	reboot(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(former_sessions(rig), 0);
	assert_string_equal(rig_session_told(rig, 4, "chap_user"), "after");
}

static void a_secret_may_change_at_the_target_first(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	let_in(rig, "before");
	rig_log_in(rig, &before);
	let_in(rig, "after");
	log_in(rig, &after);
	lose_for_a_while(rig);
	assert_int_equal(rig->portals[0].strangers, 0);
}

static void a_secret_may_change_here_first(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	let_in(rig, "before");
	rig_log_in(rig, &before);
	log_in(rig, &after);
	lose_for_a_while(rig);
	lose_for_a_while(rig);
	assert_int_equal(rig->portals[0].strangers, 2);
	assert_int_equal(count_events_of(rig, EVENT_PREVIOUS_LOGIN_SETTINGS_USED), 1);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	let_in(rig, "after");
	lose_for_a_while(rig);
	/* The target has accepted the new credentials, so the previous ones are no longer tried. */
	let_in(rig, "before");
	rig->portals[0].strangers = 0;
	lose_one(rig);
	rig_run(rig, has_a_stranger);
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).sessions_up, 3);
}

static void a_target_may_refuse_without_a_word(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	let_in(rig, "before");
	rig_log_in(rig, &before);
	log_in(rig, &after);
	rig->portals[0].hangs_up = true;
	lose_for_a_while(rig);
	assert_int_equal(rig->portals[0].strangers, 1);
}

/* Otherwise a target could avoid authenticating itself by rejecting the new credentials. */
static void a_target_that_is_to_prove_itself_is_not_asked_without(void **state)
{
	struct rig *rig = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };
	const struct manager_login_options before = as_user("before");
	struct manager_login_options after = as_user("after");

	let_in(rig, "before");
	rig_log_in(rig, &before);
	after.auth = STORE_AUTH_MUTUAL;
	after.target_secret = &theirs;
	log_in(rig, &after);
	lose_one(rig);
	rig_run(rig, has_a_stranger);
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).sessions_up, 3);
}

static int try_chap(struct rig *rig, bool one_way)
{
	const struct manager_login_options options = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.secret = &secret,
		.one_way = one_way,
	};
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	return answer.code;
}

/* The rig's target never authenticates itself. */
static void targets_prove_the_secret_that_is_set_for_all(void **state)
{
	struct rig *rig = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };

	rig_log_in(rig, NULL);
	log_out(rig);
	assert_int_equal(try_chap(rig, false), 0);
	rig_set_target_secret(rig, &theirs);
	lose_for_a_while(rig); /* an existing one-way CHAP session still reconnects */
	log_out(rig);
	assert_true(try_chap(rig, false) < 0);
	assert_int_equal(try_chap(rig, true), 0);
	log_out(rig);
	rig_set_target_secret(rig, NULL);
	assert_int_equal(try_chap(rig, false), 0);
}

/* No session was logged in when the secret was removed, so none has it as previous credentials. */
static void a_stored_login_outlives_the_secret_that_is_set_for_all(void **state)
{
	struct rig *rig = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };
	const struct manager_login_options stored = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.secret = &secret,
		.persistent_only = true,
	};

	rig_log_in(rig, NULL);
	log_out(rig);
	rig_set_target_secret(rig, &theirs);
	log_in(rig, &stored);
	rig_set_target_secret(rig, NULL);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(rig_count_chap(rig), 4);
}

/* ---- initiator name ---- */

#define OLD_NAME "iqn.2026-01.org.example:old"
#define NEW_NAME "iqn.2026-01.org.example:new"

static void rename_node(struct rig *rig, const char *name)
{
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_node_set_name(rig->manager, name, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

static void list_name(struct rig *rig, const char *name)
{
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].initiator = name;
}

static void a_renamed_node_keeps_its_storage(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };

	rename_node(rig, OLD_NAME);
	list_name(rig, OLD_NAME);
	rig_log_in(rig, &persistent);
	rename_node(rig, NEW_NAME);
	assert_int_equal(status_of(rig).sessions_up, 4);
	lose_for_a_while(rig);
	assert_int_equal(rig->portals[0].strangers, 1);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	list_name(rig, NEW_NAME);
	lose_for_a_while(rig);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	rig->portals[0].strangers = 0;
	lose_for_a_while(rig);
	assert_int_equal(rig->portals[0].strangers, 0);
}

/* The target presents its LUNs only to the old initiator name. */
static void rename_and_lose(struct rig *rig)
{
	rename_node(rig, OLD_NAME);
	rig->shown_to = OLD_NAME;
	rig_log_in(rig, NULL);
	rename_node(rig, NEW_NAME);
	lose_for_a_while(rig);
}

/* The target accepts logins from any initiator name. */
static void units_may_be_shown_to_the_old_name_only(void **state)
{
	struct rig *rig = *state;

	rename_and_lose(rig);
	lose_for_a_while(rig);
	assert_int_equal(events_about(rig, "session", "shows no units to the new name"), 1);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	rig->shown_to = NEW_NAME;
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_string_equal(rig->sessions[1].names.initiator_name, NEW_NAME);
}

/* In the kernel data plane, the session changes its initiator name and keeps its disks. */
static void a_kept_session_goes_back_to_the_old_name(void **state)
{
	struct rig *rig = *state;

	rename_and_lose(rig);
	assert_string_equal(rig->sessions[1].names.initiator_name, OLD_NAME);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	rig->shown_to = NULL;
	lose_for_a_while(rig);
	assert_string_equal(rig->sessions[1].names.initiator_name, NEW_NAME);
}

static void a_login_that_a_file_says_stays_the_files(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true, .file = "storage.conf" };
	struct fault fault = { 0 };

	rename_node(rig, OLD_NAME);
	rig_log_in(rig, &options);
	rename_node(rig, NEW_NAME);
	rig->nothing_lost = true;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++) {
		rig_lose(rig, id, PLANE_DOWN_RESET);
		rig_run(rig, has_four_up);
	}
	rig_restart(rig);
	assert_int_equal(manager_persistent_remove(rig->manager, RIG_TARGET, NULL, NULL, NULL, &fault), -EPERM);
	assert_non_null(strstr(fault.text, "storage.conf"));
}

/* ---- target name ---- */

static bool has_three_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 3;
}

static void a_target_hears_its_name_as_it_spells_it(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };

	rig->spelling = "iqn.2026-01.org.example:Rig";
	rig_log_in(rig, &persistent); /* uses the normalized name */
	rig->portals[0].manner = RIG_REFUSES; /* rediscovery fails */
	rig_restart(rig);
	rig_run(rig, has_three_up);
}

/* A caller of iscsiadm knows the target from elsewhere; pathd has not discovered it. */
static void one_that_is_not_listed_hears_it_as_its_caller_does(void **state)
{
	const struct manager_login_options unlisted = { .unlisted = true };
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];
	const char *portal = rig_portal_name(rig, 0, text);

	rig->spelling = "iqn.2026-01.org.example:Rig";
	assert_int_equal(manager_login(rig->manager, rig->spelling, &portal, 1, &unlisted, &reply,
				       NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	assert_int_equal(status_of(rig).sessions_up, 1);
	assert_string_equal(rig_session_told(rig, 1, "spelling"), rig->spelling);
}

/* ---- discovery ---- */

static void credentials_may_be_for_logins_only(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];

	rig->portals[0].lists_freely = true;
	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), &chap, &reply,
					    NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	log_in(rig, NULL);
	assert_int_equal(rig_count_chap(rig), 4);
}

static void add_portal(struct rig *rig, const char *user)
{
	const struct manager_login_options options = as_user(user);
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];

	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), &options, &reply,
					    NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

/* Normal logins do the same. */
static void a_discovery_offers_another_algorithm(void **state)
{
	struct rig *rig = *state;

	rig->portals[0].only_md5 = true;
	add_portal(rig, "anyone");
	assert_int_equal(rig->portals[0].strangers, 2);
}

static void credentials_of_a_portal_change_there(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options stored = { .persistent = true };

	let_in(rig, "before");
	add_portal(rig, "before");
	log_in(rig, &stored);
	let_in(rig, "after");
	add_portal(rig, "after");
	lose_for_a_while(rig);
	log_out(rig);
	let_in(rig, "latest");
	add_portal(rig, "latest"); /* while no session is logged in */
	log_in(rig, NULL);
	assert_int_equal(rig_count_chap(rig), 4);
	assert_int_equal(rig->portals[0].strangers, 0);
}

/* ---- restarts ---- */

static void a_restart_logs_in_again(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };

	rig_log_in(rig, &chap);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(rig_count_chap(rig), 4);
	assert_int_equal(status_of(rig).persistents, 0);
	log_out(rig);
	rig_restart(rig);
	assert_int_equal(status_of(rig).sessions, 0);
}

static void another_boot_has_persistent_logins_only(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	char text[32];
	const char *portal = rig_portal_name(rig, 0, text);
	struct rig_answer answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, &persistent, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	reboot(rig);
	assert_int_equal(status_of(rig).sessions, 1);
	reply = rig_reply(&answer);
	assert_int_equal(manager_persistent_remove(rig->manager, RIG_TARGET, NULL, NULL, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_restart(rig);
	assert_int_equal(status_of(rig).sessions, 1);
	assert_int_equal(status_of(rig).persistents, 0);
}

static int set_up_kernel(void **state)
{
	*state = rig_new_kernel(NULL);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(options_count_for_sessions_that_are_there),
		ROW(options_count_for_all_sessions_of_a_portal),
		ROW(what_is_not_said_of_a_stored_login_stays),
		ROW(what_is_said_of_a_stored_login_is_stored),
		ROW(a_session_shows_what_let_it_in),
		ROW(a_secret_may_change_at_the_target_first),
		ROW(a_secret_may_change_here_first),
		ROW(a_target_may_refuse_without_a_word),
		ROW(a_target_that_is_to_prove_itself_is_not_asked_without),
		ROW(targets_prove_the_secret_that_is_set_for_all),
		ROW(a_stored_login_outlives_the_secret_that_is_set_for_all),
		ROW(a_renamed_node_keeps_its_storage),
		ROW(units_may_be_shown_to_the_old_name_only),
		cmocka_unit_test_setup_teardown(a_kept_session_goes_back_to_the_old_name, set_up_kernel,
						tear_down),
		ROW(a_login_that_a_file_says_stays_the_files),
		ROW(a_target_hears_its_name_as_it_spells_it),
		ROW(one_that_is_not_listed_hears_it_as_its_caller_does),
		ROW(credentials_may_be_for_logins_only),
		ROW(a_discovery_offers_another_algorithm),
		ROW(credentials_of_a_portal_change_there),
		ROW(a_restart_logs_in_again),
		ROW(another_boot_has_persistent_logins_only),
	};

	return cmocka_run_group_tests_name("manager logins", tests, NULL, NULL);
}
