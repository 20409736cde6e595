/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of changes to the options, credentials and names of existing logins. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "manager-fixture-checks.h"
#include "config/secrets.h"

static const struct secret secret = { .bytes = "123456789abc", .length = 12 };

static void log_in(struct rig *rig, const struct manager_login_options *options)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

static void log_out(struct rig *rig)
{
	const struct manager_session_selector which = { .target = RIG_TARGET };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_logout(rig->manager, &which, true, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

/* ---- options ---- */

static void new_options_apply_to_existing_sessions(void **state)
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

static void omitted_options_keep_their_stored_values(void **state)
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

static void new_options_apply_to_all_sessions_of_a_portal(void **state)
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
static void new_options_of_a_persistent_login_are_stored(void **state)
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
		assert_int_equal(rig->sessions[timeout_ms == 1000 ? 1 : 5].path_timeout_ms,
				 timeout_ms);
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

static void set_accepted_user(struct rig *rig, const char *user)
{
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].user = user;
}

static bool login_was_rejected(struct rig *rig)
{
	return rig->portals[0].strangers > 0;
}

/* Drop the session to the first portal, with no writes in flight. */
static void drop_first_session(struct rig *rig)
{
	uint32_t id = 0;

	while (rig->sessions[id].nexus == 0)
		id++;
	rig->no_unacked_writes = true;
	rig_lose(rig, id, PLANE_DOWN_RESET);
}

static void drop_and_reconnect(struct rig *rig)
{
	drop_first_session(rig);
	rig_run(rig, has_four_up);
}

static size_t count_previous_credentials(struct rig *rig)
{
	size_t count = 0;

	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		count += strcmp(rig_session_field(rig, id, "uses_previous_credentials"), "true") ==
			 0;
	return count;
}

static void session_reports_the_credentials_it_logged_in_with(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	rig_log_in(rig, &before);
	assert_int_equal(count_previous_credentials(rig), 0);
	log_in(rig, &after);
	assert_int_equal(count_previous_credentials(rig), 4);
	assert_string_equal(rig_session_field(rig, 4, "chap_user"), "before");
	drop_and_reconnect(rig);
	assert_int_equal(count_previous_credentials(rig), 3);
	reboot(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(count_previous_credentials(rig), 0);
	assert_string_equal(rig_session_field(rig, 4, "chap_user"), "after");
}

static void a_secret_may_change_at_the_target_first(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	set_accepted_user(rig, "before");
	rig_log_in(rig, &before);
	set_accepted_user(rig, "after");
	log_in(rig, &after);
	drop_and_reconnect(rig);
	assert_int_equal(rig->portals[0].strangers, 0);
}

static void a_secret_may_change_at_the_initiator_first(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	set_accepted_user(rig, "before");
	rig_log_in(rig, &before);
	log_in(rig, &after);
	drop_and_reconnect(rig);
	drop_and_reconnect(rig);
	assert_int_equal(rig->portals[0].strangers, 2);
	assert_int_equal(count_events_of(rig, EVENT_PREVIOUS_LOGIN_SETTINGS_USED), 1);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	set_accepted_user(rig, "after");
	drop_and_reconnect(rig);
	/* The target has accepted the new credentials, so the previous ones are no longer tried. */
	set_accepted_user(rig, "before");
	rig->portals[0].strangers = 0;
	drop_first_session(rig);
	rig_run(rig, login_was_rejected);
	rig_run(rig, NULL);
	assert_int_equal(status_of(rig).sessions_up, 3);
}

static void closed_connection_falls_back_to_previous_secret(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	set_accepted_user(rig, "before");
	rig_log_in(rig, &before);
	log_in(rig, &after);
	rig->portals[0].hangs_up = true;
	drop_and_reconnect(rig);
	assert_int_equal(rig->portals[0].strangers, 1);
}

/* Otherwise a target could avoid authenticating itself by rejecting the new credentials. */
static void mutual_chap_does_not_fall_back_to_one_way_chap(void **state)
{
	struct rig *rig = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };
	const struct manager_login_options before = as_user("before");
	struct manager_login_options after = as_user("after");

	set_accepted_user(rig, "before");
	rig_log_in(rig, &before);
	after.auth = STORE_AUTH_MUTUAL;
	after.target_secret = &theirs;
	log_in(rig, &after);
	drop_first_session(rig);
	rig_run(rig, login_was_rejected);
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
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	return answer.code;
}

/* The rig's target never authenticates itself. */
static void default_target_secret_requires_mutual_chap(void **state)
{
	struct rig *rig = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };

	rig_log_in(rig, NULL);
	log_out(rig);
	assert_int_equal(try_chap(rig, false), 0);
	rig_set_target_secret(rig, &theirs);
	drop_and_reconnect(rig); /* an existing one-way CHAP session still reconnects */
	log_out(rig);
	assert_true(try_chap(rig, false) < 0);
	assert_int_equal(try_chap(rig, true), 0);
	log_out(rig);
	rig_set_target_secret(rig, NULL);
	assert_int_equal(try_chap(rig, false), 0);
}

/* No session was logged in when the secret was removed, so none has it as previous credentials. */
static void stored_login_works_after_target_secret_is_removed(void **state)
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
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_node_set_name(rig->manager, name, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

static void set_accepted_initiator(struct rig *rig, const char *name)
{
	for (size_t i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].initiator = name;
}

static void renamed_node_falls_back_to_old_name_if_rejected(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };

	rename_node(rig, OLD_NAME);
	set_accepted_initiator(rig, OLD_NAME);
	rig_log_in(rig, &persistent);
	rename_node(rig, NEW_NAME);
	assert_int_equal(status_of(rig).sessions_up, 4);
	drop_and_reconnect(rig);
	assert_int_equal(rig->portals[0].strangers, 1);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	set_accepted_initiator(rig, NEW_NAME);
	drop_and_reconnect(rig);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	rig->portals[0].strangers = 0;
	drop_and_reconnect(rig);
	assert_int_equal(rig->portals[0].strangers, 0);
}

/* The target presents its LUNs only to the old initiator name. */
static void rename_and_reconnect(struct rig *rig)
{
	rename_node(rig, OLD_NAME);
	rig->shown_to = OLD_NAME;
	rig_log_in(rig, NULL);
	rename_node(rig, NEW_NAME);
	drop_and_reconnect(rig);
}

/* The target accepts logins from any initiator name. */
static void renamed_node_falls_back_if_new_name_sees_no_luns(void **state)
{
	struct rig *rig = *state;

	rename_and_reconnect(rig);
	drop_and_reconnect(rig);
	assert_int_equal(events_about(rig, "session", "no LUNs to the new initiator name"), 1);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	rig->shown_to = NEW_NAME;
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_string_equal(rig->sessions[1].names.initiator_name, NEW_NAME);
}

/* In the kernel data plane, the session changes its initiator name and keeps its disks. */
static void kernel_session_falls_back_to_the_old_name(void **state)
{
	struct rig *rig = *state;

	rename_and_reconnect(rig);
	assert_string_equal(rig->sessions[1].names.initiator_name, OLD_NAME);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	rig->shown_to = NULL;
	drop_and_reconnect(rig);
	assert_string_equal(rig->sessions[1].names.initiator_name, NEW_NAME);
}

static void configured_login_keeps_its_file_after_node_rename(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options options = { .persistent = true, .file = "storage.conf" };
	struct fault fault = { 0 };

	rename_node(rig, OLD_NAME);
	rig_log_in(rig, &options);
	rename_node(rig, NEW_NAME);
	rig->no_unacked_writes = true;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++) {
		rig_lose(rig, id, PLANE_DOWN_RESET);
		rig_run(rig, has_four_up);
	}
	rig_restart(rig);
	assert_int_equal(manager_persistent_remove(rig->manager, RIG_TARGET, NULL, NULL, NULL,
						   &fault),
			 -EPERM);
	assert_non_null(strstr(fault.text, "storage.conf"));
}

/* ---- target name ---- */

static bool has_three_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 3;
}

static void login_uses_target_name_case_from_discovery(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };

	rig->spelling = "iqn.2026-01.org.example:Rig";
	rig_log_in(rig, &persistent);           /* uses the normalized name */
	rig->portals[0].behavior = RIG_REFUSES; /* rediscovery fails */
	rig_restart(rig);
	rig_run(rig, has_three_up);
}

/* A caller of iscsiadm knows the target from elsewhere; pathd has not discovered it. */
static void login_without_discovery_keeps_callers_name_case(void **state)
{
	const struct manager_login_options unlisted = { .unlisted = true };
	struct rig *rig = *state;
	struct rig_command_result answer;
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
	assert_string_equal(rig_session_field(rig, 1, "reported_name"), rig->spelling);
}

/* ---- discovery ---- */

static void discovery_without_chap_accepts_portal_credentials(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];

	rig->portals[0].open_discovery = true;
	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), &chap,
					    &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	log_in(rig, NULL);
	assert_int_equal(rig_count_chap(rig), 4);
}

static void add_portal(struct rig *rig, const char *user)
{
	const struct manager_login_options options = as_user(user);
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char text[32];

	assert_int_equal(manager_portal_add(rig->manager, rig_portal_name(rig, 0, text), &options,
					    &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
}

/* Normal logins do the same. */
static void discovery_retries_with_another_chap_algorithm(void **state)
{
	struct rig *rig = *state;

	rig->portals[0].only_md5 = true;
	add_portal(rig, "anyone");
	assert_int_equal(rig->portals[0].strangers, 2);
}

static void new_portal_credentials_apply_to_its_logins(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options stored = { .persistent = true };

	set_accepted_user(rig, "before");
	add_portal(rig, "before");
	log_in(rig, &stored);
	set_accepted_user(rig, "after");
	add_portal(rig, "after");
	drop_and_reconnect(rig);
	log_out(rig);
	set_accepted_user(rig, "latest");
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

static void reboot_restores_only_persistent_logins(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	char text[32];
	const char *portal = rig_portal_name(rig, 0, text);
	struct rig_command_result answer;
	struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &portal, 1, &persistent, &reply,
				       NULL),
			 0);
	rig_wait(rig, &answer);
	reboot(rig);
	assert_int_equal(status_of(rig).sessions, 1);
	reply = rig_reply(&answer);
	assert_int_equal(manager_persistent_remove(rig->manager, RIG_TARGET, NULL, NULL, &reply,
						   NULL),
			 0);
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
		ROW(new_options_apply_to_existing_sessions),
		ROW(new_options_apply_to_all_sessions_of_a_portal),
		ROW(omitted_options_keep_their_stored_values),
		ROW(new_options_of_a_persistent_login_are_stored),
		ROW(session_reports_the_credentials_it_logged_in_with),
		ROW(a_secret_may_change_at_the_target_first),
		ROW(a_secret_may_change_at_the_initiator_first),
		ROW(closed_connection_falls_back_to_previous_secret),
		ROW(mutual_chap_does_not_fall_back_to_one_way_chap),
		ROW(default_target_secret_requires_mutual_chap),
		ROW(stored_login_works_after_target_secret_is_removed),
		ROW(renamed_node_falls_back_to_old_name_if_rejected),
		ROW(renamed_node_falls_back_if_new_name_sees_no_luns),
		cmocka_unit_test_setup_teardown(kernel_session_falls_back_to_the_old_name,
						set_up_kernel, tear_down),
		ROW(configured_login_keeps_its_file_after_node_rename),
		ROW(login_uses_target_name_case_from_discovery),
		ROW(login_without_discovery_keeps_callers_name_case),
		ROW(discovery_without_chap_accepts_portal_credentials),
		ROW(discovery_retries_with_another_chap_algorithm),
		ROW(new_portal_credentials_apply_to_its_logins),
		ROW(a_restart_logs_in_again),
		ROW(reboot_restores_only_persistent_logins),
	};

	return cmocka_run_group_tests_name("manager logins", tests, NULL, NULL);
}
