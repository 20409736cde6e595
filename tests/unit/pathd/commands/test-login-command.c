/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of changes to the options, credentials and names of existing logins. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "config/secrets.h"

static const struct secret secret = { .bytes = "123456789abc", .length = 12 };

static void log_in(struct fixture *fixture, const struct manager_login_options *options)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

static void log_out(struct fixture *fixture)
{
	const struct manager_session_selector which = { .target = FIXTURE_TARGET };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_logout(fixture->manager, &which, true, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

/* ---- names for new maps ---- */

static void add_target_with_lun_name(struct fixture *fixture, const char *entry)
{
	const struct manager_login_options options = { .lun_names = &entry,
						       .lun_name_count = 1,
						       .hidden = true };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_target_add(fixture->manager, FIXTURE_TARGET, NULL, 0, &options,
					    &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
}

static void login_uses_the_stored_lun_names_of_the_static_target(void **state)
{
	struct fixture *fixture = *state;

	add_target_with_lun_name(fixture, "00=static");
	fixture_restart(fixture);
	fixture_log_in(fixture, NULL);
	assert_string_equal(fixture_map_field(fixture, "name"), "static");
}

static void stored_lun_names_of_a_login_take_precedence(void **state)
{
	const char *const entries[] = { "10=other", "0=data" };
	const struct manager_login_options options = { .lun_names = entries,
						       .lun_name_count = ARRAY_SIZE(entries),
						       .persistent_only = true };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char portal[32];

	add_target_with_lun_name(fixture, "0=static");
	assert_int_equal(manager_portal_add(fixture->manager,
					    fixture_portal_name(fixture, 0, portal), NULL, &reply,
					    NULL),
			 0);
	fixture_wait(fixture, &result);
	log_in(fixture, &options);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture_map_field(fixture, "name"), "data");
}

static void lun_name_that_is_in_use_causes_a_warning(void **state)
{
	const char *const entries[] = { "0=data", "1=data" };
	const struct manager_login_options options = { .lun_names = entries, .lun_name_count = 2 };
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 101, .blocks = 2048 };
	fixture_log_in(fixture, &options);
	assert_int_equal(events_about(fixture, "session", "cannot give the name data"), 1);
}

static void invalid_lun_names_are_rejected(void **state)
{
	static const char *const invalid[] = {
		"data", "=data", "1=", "1=a b", "16384=a", "7=again"
	};
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		const char *const entries[] = { "7=valid", invalid[i] };
		const struct manager_login_options options = { .lun_names = entries,
							       .lun_name_count = 2 };

		assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options,
					       NULL, NULL),
				 -EINVAL);
	}
}

/* ---- options ---- */

static void new_options_apply_to_existing_sessions(void **state)
{
	struct fixture *fixture = *state;
	struct manager_login_options options = { 0 };

	fixture_log_in(fixture, NULL);
	login_set(&options.values, LOGIN_PATH_TIMEOUT, 1234);
	login_set(&options.values, LOGIN_DATA_DIGEST, ISCSI_DIGEST_OFFER_CRC32C_NONE);
	log_in(fixture, &options);
	assert_int_equal(fixture->portals[0].logins,
			 1); /* no reconnect, so I/O is not interrupted */
	assert_int_equal(fixture->sessions[1].path_timeout_ms, 1234);
	assert_false(fixture->portals[0].digest_requested);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up);
	assert_true(fixture->portals[0].digest_requested);
	assert_false(fixture->portals[1].digest_requested);
}

static void omitted_options_keep_their_stored_values(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options chap = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.secret = &secret,
		.persistent = true,
	};
	const struct manager_login_options persistent = { .persistent = true };

	fixture_log_in(fixture, &chap);
	log_out(fixture);
	log_in(fixture, &persistent);
	assert_int_equal(fixture_count_chap(fixture), 4);
	fixture_restart(fixture);
	assert_int_equal(fixture_count_chap(fixture), 4);
}

static void new_options_apply_to_all_sessions_of_a_portal(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options twice = { .sessions = 2 };
	const struct manager_login_options options = { .values = LOGIN_ONE(PATH_TIMEOUT, 1234) };

	fixture_log_in(fixture, NULL);
	log_in(fixture, &twice);
	log_in(fixture, &options);
	for (size_t id = 1; id <= 2 * FIXTURE_PORTALS; id++)
		assert_int_equal(fixture->sessions[id].path_timeout_ms, 1234);
	assert_int_equal(status_of(fixture).sessions, 2 * FIXTURE_PORTALS);
}

/* This holds whether or not the login currently has a session. */
static void new_options_of_a_persistent_login_are_stored(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options persistent = { .persistent = true };

	fixture_log_in(fixture, &persistent);
	for (uint32_t timeout_ms = 1000; timeout_ms <= 2000; timeout_ms += 1000) {
		const struct manager_login_options options = {
			.values = LOGIN_ONE(PATH_TIMEOUT, timeout_ms),
		};

		log_in(fixture, &options);
		fixture_restart(fixture);
		fixture_run(fixture, has_four_up);
		/* A login after a logout gets new session ids. */
		assert_int_equal(fixture->sessions[timeout_ms == 1000 ? 1 : 5].path_timeout_ms,
				 timeout_ms);
		log_out(fixture);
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

static void set_accepted_user(struct fixture *fixture, const char *user)
{
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].user = user;
}

static bool login_was_rejected(struct fixture *fixture)
{
	return fixture->portals[0].foreign_count > 0;
}

/* Drop the session to the first portal, with no writes in flight. */
static void drop_first_session(struct fixture *fixture)
{
	uint32_t id = 0;

	while (fixture->sessions[id].nexus == 0)
		id++;
	fixture->no_unacked_writes = true;
	fixture_lose(fixture, id, PLANE_DOWN_RESET);
}

static void drop_and_reconnect(struct fixture *fixture)
{
	drop_first_session(fixture);
	fixture_run(fixture, has_four_up);
}

static size_t count_previous_credentials(struct fixture *fixture)
{
	size_t count = 0;

	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		count += strcmp(fixture_session_field(fixture, id, "uses_previous_credentials"),
				"true") == 0;
	return count;
}

static void session_reports_the_credentials_it_logged_in_with(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	fixture_log_in(fixture, &before);
	assert_int_equal(count_previous_credentials(fixture), 0);
	log_in(fixture, &after);
	assert_int_equal(count_previous_credentials(fixture), 4);
	assert_string_equal(fixture_session_field(fixture, 4, "chap_user"), "before");
	drop_and_reconnect(fixture);
	assert_int_equal(count_previous_credentials(fixture), 3);
	reboot(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(count_previous_credentials(fixture), 0);
	assert_string_equal(fixture_session_field(fixture, 4, "chap_user"), "after");
}

static void a_secret_may_change_at_the_target_first(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	set_accepted_user(fixture, "before");
	fixture_log_in(fixture, &before);
	set_accepted_user(fixture, "after");
	log_in(fixture, &after);
	drop_and_reconnect(fixture);
	assert_int_equal(fixture->portals[0].foreign_count, 0);
}

static void a_secret_may_change_at_the_initiator_first(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	set_accepted_user(fixture, "before");
	fixture_log_in(fixture, &before);
	log_in(fixture, &after);
	drop_and_reconnect(fixture);
	drop_and_reconnect(fixture);
	assert_int_equal(fixture->portals[0].foreign_count, 2);
	assert_int_equal(count_events_of(fixture, EVENT_PREVIOUS_LOGIN_SETTINGS_USED), 1);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	set_accepted_user(fixture, "after");
	drop_and_reconnect(fixture);
	/* The target has accepted the new credentials, so the previous ones are no longer tried. */
	set_accepted_user(fixture, "before");
	fixture->portals[0].foreign_count = 0;
	drop_first_session(fixture);
	fixture_run(fixture, login_was_rejected);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).sessions_up, 3);
}

static void error_of_the_fallback_does_not_replace_that_of_the_new_secret(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options mistyped = as_user("mistyped");

	fixture_log_in(fixture, NULL);
	log_in(fixture, &mistyped);
	set_accepted_user(fixture, "right");
	drop_first_session(fixture);
	fixture_run(fixture, login_was_rejected);
	fixture_run(fixture, NULL);
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "cause"), "login-unauthenticated");
	assert_null(strstr(problem_field(fixture, 0, "reason"), "no secret"));
}

static void closed_connection_falls_back_to_previous_secret(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options before = as_user("before"), after = as_user("after");

	set_accepted_user(fixture, "before");
	fixture_log_in(fixture, &before);
	log_in(fixture, &after);
	fixture->portals[0].hangs_up = true;
	drop_and_reconnect(fixture);
	assert_int_equal(fixture->portals[0].foreign_count, 1);
}

/* Otherwise a target could avoid authenticating itself by rejecting the new credentials. */
static void mutual_chap_does_not_fall_back_to_one_way_chap(void **state)
{
	struct fixture *fixture = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };
	const struct manager_login_options before = as_user("before");
	struct manager_login_options after = as_user("after");

	set_accepted_user(fixture, "before");
	fixture_log_in(fixture, &before);
	after.auth = STORE_AUTH_MUTUAL;
	after.target_secret = &theirs;
	log_in(fixture, &after);
	drop_first_session(fixture);
	fixture_run(fixture, login_was_rejected);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).sessions_up, 3);
}

static int try_chap(struct fixture *fixture, bool one_way)
{
	const struct manager_login_options options = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.secret = &secret,
		.one_way = one_way,
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, &reply,
				       NULL),
			 0);
	fixture_wait(fixture, &result);
	return result.code;
}

/* The fixture's target never authenticates itself. */
static void default_target_secret_requires_mutual_chap(void **state)
{
	struct fixture *fixture = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };

	fixture_log_in(fixture, NULL);
	log_out(fixture);
	assert_int_equal(try_chap(fixture, false), 0);
	fixture_set_target_secret(fixture, &theirs);
	drop_and_reconnect(fixture); /* an existing one-way CHAP session still reconnects */
	log_out(fixture);
	assert_true(try_chap(fixture, false) < 0);
	assert_int_equal(try_chap(fixture, true), 0);
	log_out(fixture);
	fixture_set_target_secret(fixture, NULL);
	assert_int_equal(try_chap(fixture, false), 0);
}

/* No session was logged in when the secret was removed, so none has it as previous credentials. */
static void stored_login_works_after_target_secret_is_removed(void **state)
{
	struct fixture *fixture = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };
	const struct manager_login_options stored = {
		.has_auth = true,
		.auth = STORE_AUTH_CHAP,
		.secret = &secret,
		.persistent_only = true,
	};

	fixture_log_in(fixture, NULL);
	log_out(fixture);
	fixture_set_target_secret(fixture, &theirs);
	log_in(fixture, &stored);
	fixture_set_target_secret(fixture, NULL);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture_count_chap(fixture), 4);
}

/* ---- initiator name ---- */

#define OLD_NAME "iqn.2026-01.org.example:old"
#define NEW_NAME "iqn.2026-01.org.example:new"

static void rename_node(struct fixture *fixture, const char *name)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_node_set_name(fixture->manager, name, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

static void set_accepted_initiator(struct fixture *fixture, const char *name)
{
	for (size_t i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].initiator = name;
}

static void renamed_node_falls_back_to_old_name_if_rejected(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options persistent = { .persistent = true };

	rename_node(fixture, OLD_NAME);
	set_accepted_initiator(fixture, OLD_NAME);
	fixture_log_in(fixture, &persistent);
	rename_node(fixture, NEW_NAME);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	drop_and_reconnect(fixture);
	assert_int_equal(fixture->portals[0].foreign_count, 1);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	set_accepted_initiator(fixture, NEW_NAME);
	drop_and_reconnect(fixture);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	fixture->portals[0].foreign_count = 0;
	drop_and_reconnect(fixture);
	assert_int_equal(fixture->portals[0].foreign_count, 0);
}

/* The target presents its LUNs only to the old initiator name. */
static void rename_and_reconnect(struct fixture *fixture)
{
	rename_node(fixture, OLD_NAME);
	fixture->shown_to = OLD_NAME;
	fixture_log_in(fixture, NULL);
	rename_node(fixture, NEW_NAME);
	drop_and_reconnect(fixture);
}

/* The target accepts logins from any initiator name. */
static void renamed_node_falls_back_if_new_name_sees_no_luns(void **state)
{
	struct fixture *fixture = *state;

	rename_and_reconnect(fixture);
	drop_and_reconnect(fixture);
	assert_int_equal(events_about(fixture, "session", "no LUNs to the new initiator name"), 1);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	fixture->shown_to = NEW_NAME;
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture->sessions[1].names.initiator_name, NEW_NAME);
}

/* In the kernel data plane, the session changes its initiator name and keeps its disks. */
static void kernel_session_falls_back_to_the_old_name(void **state)
{
	struct fixture *fixture = *state;

	rename_and_reconnect(fixture);
	assert_string_equal(fixture->sessions[1].names.initiator_name, OLD_NAME);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	fixture->shown_to = NULL;
	drop_and_reconnect(fixture);
	assert_string_equal(fixture->sessions[1].names.initiator_name, NEW_NAME);
}

static void configured_login_keeps_its_file_after_node_rename(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .persistent = true, .file = "storage.conf" };
	cleanup(config_freep) struct config *declaring = NULL;
	struct fault fault = { 0 };

	rename_node(fixture, OLD_NAME);
	fixture_log_in(fixture, &options);
	rename_node(fixture, NEW_NAME);
	fixture->no_unacked_writes = true;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++) {
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
		fixture_run(fixture, has_four_up);
	}
	fixture_restart(fixture);
	assert_int_equal(config_load_text("other.conf", "[login " FIXTURE_TARGET "]\n", &declaring,
					  NULL),
			 0);
	fixture->config->config_objects = take(declaring->config_objects);
	assert_int_equal(manager_persistent_remove(fixture->manager, FIXTURE_TARGET, NULL, NULL,
						   NULL, &fault),
			 -EPERM);
	assert_non_null(strstr(fault.text, "storage.conf"));
}

/* ---- target name ---- */

static bool has_three_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 3;
}

static void login_uses_target_name_case_from_discovery(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options persistent = { .persistent = true };

	fixture->spelling = "iqn.2026-01.org.example:Rig";
	fixture_log_in(fixture, &persistent);           /* uses the normalized name */
	fixture->portals[0].behavior = FIXTURE_REFUSES; /* rediscovery fails */
	fixture_restart(fixture);
	fixture_run(fixture, has_three_up);
}

/* A caller of iscsiadm knows the target from elsewhere; pathd has not discovered it. */
static void login_without_discovery_keeps_callers_name_case(void **state)
{
	const struct manager_login_options unlisted = { .allow_unknown_portals = true };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];
	const char *portal = fixture_portal_name(fixture, 0, text);

	fixture->spelling = "iqn.2026-01.org.example:Rig";
	assert_int_equal(manager_login(fixture->manager, fixture->spelling, &portal, 1, &unlisted,
				       &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_int_equal(status_of(fixture).sessions_up, 1);
	assert_string_equal(fixture_session_field(fixture, 1, "reported_name"), fixture->spelling);
}

/* ---- discovery ---- */

static void discovery_without_chap_accepts_portal_credentials(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];

	fixture->portals[0].open_discovery = true;
	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    &chap, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	log_in(fixture, NULL);
	assert_int_equal(fixture_count_chap(fixture), 4);
}

static void required_chap_uses_discovery_user_for_portal_without_credentials(void **state)
{
	struct fixture *fixture = *state;
	struct config_chap *chap = &fixture->config->chap;
	const struct manager_login_options no_credentials = { 0 };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];
	int fd;

	snprintf(chap->discovery_secret_file, sizeof(chap->discovery_secret_file), "%s/secret",
		 fixture->state_dir);
	fd = open(chap->discovery_secret_file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	assert_int_equal(write(fd, secret.bytes, secret.length), secret.length);
	close(fd);
	strcpy(chap->discovery_user, "finder");
	chap->required = true;
	fixture_restart(fixture);

	fixture->portals[0].user = "finder";
	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    &no_credentials, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);

	/* The discovery credentials do not apply to normal sessions. */
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, NULL,
				       (struct manager_reply[]){ fixture_reply(&result) }, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, -EACCES);
}

static void add_portal(struct fixture *fixture, const char *user)
{
	const struct manager_login_options options = as_user(user);
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char text[32];

	assert_int_equal(manager_portal_add(fixture->manager, fixture_portal_name(fixture, 0, text),
					    &options, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
}

/* Normal logins do the same. */
static void discovery_retries_with_another_chap_algorithm(void **state)
{
	struct fixture *fixture = *state;

	fixture->portals[0].only_md5 = true;
	add_portal(fixture, "anyone");
	assert_int_equal(fixture->portals[0].foreign_count, 2);
}

static void new_portal_credentials_apply_to_its_logins(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options stored = { .persistent = true };

	set_accepted_user(fixture, "before");
	add_portal(fixture, "before");
	log_in(fixture, &stored);
	set_accepted_user(fixture, "after");
	add_portal(fixture, "after");
	drop_and_reconnect(fixture);
	log_out(fixture);
	set_accepted_user(fixture, "latest");
	add_portal(fixture, "latest"); /* while no session is logged in */
	log_in(fixture, NULL);
	assert_int_equal(fixture_count_chap(fixture), 4);
	assert_int_equal(fixture->portals[0].foreign_count, 0);
}

/* ---- restarts ---- */

static void a_restart_logs_in_again(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options chap = { .has_auth = true,
						    .auth = STORE_AUTH_CHAP,
						    .secret = &secret };

	fixture_log_in(fixture, &chap);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture_count_chap(fixture), 4);
	assert_int_equal(status_of(fixture).persistents, 0);
	log_out(fixture);
	fixture_restart(fixture);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void removing_a_stored_login_stops_its_attempts(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options persistent = { .persistent = true };
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, &persistent);
	fixture->portals[1].behavior = FIXTURE_DENIES;
	reboot(fixture);
	fixture_run(fixture, has_three_up);
	assert_int_equal(status_of(fixture).sessions, 4);
	assert_int_equal(manager_persistent_remove(fixture->manager, FIXTURE_TARGET, NULL, NULL,
						   &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(status_of(fixture).sessions, 3);
	assert_int_equal(status_of(fixture).sessions_up, 3);
	fixture_restart(fixture);
	assert_int_equal(status_of(fixture).sessions, 3);
}

static bool has_one_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 1;
}

static void reboot_restores_only_persistent_logins(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options persistent = { .persistent = true };
	char text[32];
	const char *portal = fixture_portal_name(fixture, 0, text);
	struct fixture_command_result result;
	struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, &portal, 1, &persistent,
				       &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	reboot(fixture);
	assert_int_equal(status_of(fixture).sessions, 1);
	fixture_run(fixture, has_one_up);
	reply = fixture_reply(&result);
	assert_int_equal(manager_persistent_remove(fixture->manager, FIXTURE_TARGET, NULL, NULL,
						   &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_restart(fixture);
	assert_int_equal(status_of(fixture).sessions, 1);
	assert_int_equal(status_of(fixture).persistents, 0);
}

static int set_up_kernel(void **state)
{
	*state = fixture_new_kernel(NULL);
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
		ROW(error_of_the_fallback_does_not_replace_that_of_the_new_secret),
		ROW(login_uses_the_stored_lun_names_of_the_static_target),
		ROW(stored_lun_names_of_a_login_take_precedence),
		ROW(lun_name_that_is_in_use_causes_a_warning),
		ROW(invalid_lun_names_are_rejected),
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
		ROW(required_chap_uses_discovery_user_for_portal_without_credentials),
		ROW(discovery_retries_with_another_chap_algorithm),
		ROW(new_portal_credentials_apply_to_its_logins),
		ROW(a_restart_logs_in_again),
		ROW(removing_a_stored_login_stops_its_attempts),
		ROW(reboot_restores_only_persistent_logins),
	};

	return cmocka_run_group_tests_name("manager logins", tests, NULL, NULL);
}
