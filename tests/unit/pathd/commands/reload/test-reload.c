/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of portals, logins and maps that are declared in configuration files, and of what happens
 * when a declaration is removed.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "base/array.h"
#include "unit/pathd/manager/manager-config.h"
#include "unit/pathd/manager/manager-fixture-planes.h"
#include "config/secrets.h"
#include "config/config-objects.h"

static void begin_reload(struct fixture *fixture, const char *text,
			 struct fixture_command_result *result)
{
	const struct manager_reply reply = fixture_reply(result);

	load_config(fixture, text);
	manager_apply_config(fixture->manager, NULL, &reply);
}

static struct fixture_command_result reload(struct fixture *fixture, const char *text)
{
	struct fixture_command_result result;

	begin_reload(fixture, text, &result);
	fixture_wait(fixture, &result);
	return result;
}

/* Return a configuration with one portal and a login to its target with @options. */
static const char *login_config(const struct fixture *fixture, const char *options)
{
	static char text[512];
	char portal[32];

	snprintf(text, sizeof(text), "[portal %s]\n[login " FIXTURE_TARGET "]\n%s",
		 fixture_portal_name(fixture, 0, portal), options);
	return text;
}

static void use_map(struct fixture *fixture, uint32_t clients)
{
	fixture->events->map_clients(fixture->manager, fixture_map(fixture, NULL)->id, clients);
}

static void reload_adds_and_removes_declared_logins(void **state)
{
	struct fixture *fixture = *state;

	assert_int_equal(reload(fixture, login_config(fixture, "")).code, 0);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	assert_int_equal(status_of(fixture).persistents, 4);
	assert_int_equal(reload(fixture, login_config(fixture, "")).parts, 0);
	assert_int_equal(reload(fixture, "").code, 0);
	assert_int_equal(status_of(fixture).sessions, 0);
	assert_int_equal(status_of(fixture).persistents, 0);
	assert_int_equal(status_of(fixture).portals, 0);
}

/* The target compares names byte by byte, and no discovery has reported its spelling. */
static void login_uses_target_name_case_from_the_file(void **state)
{
	struct fixture *fixture = *state;
	char text[256], portal[32];

	fixture->spelling = "iqn.2026-01.org.example:Rig_1";
	snprintf(text, sizeof(text), "[login %s]\nportal = %s\n", fixture->spelling,
		 fixture_portal_name(fixture, 0, portal));
	assert_int_equal(reload(fixture, text).code, 0);
	assert_int_equal(status_of(fixture).sessions_up, 1);
}

/*
 * The file's directory may not be mounted yet, or the file may be in the middle of being written.
 */
static void removed_file_keeps_sessions_of_map_in_use(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	reload(fixture, login_config(fixture, ""));
	use_map(fixture, 1);
	result = reload(fixture, "");
	assert_int_equal(result.code, -EBUSY);
	assert_int_equal(result.failed_parts, 4);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	assert_int_equal(status_of(fixture).persistents, 4);
	reload(fixture, login_config(fixture, ""));
	assert_int_equal(reload(fixture, login_config(fixture, "")).parts, 0);
}

static bool has_none_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 0;
}

/* While the array is unavailable, the map's users are waiting for it. */
static void removed_file_keeps_lost_sessions_of_map_in_use(void **state)
{
	struct fixture *fixture = *state;

	reload(fixture, login_config(fixture, ""));
	use_map(fixture, 1);
	fixture->no_unacked_writes = true;
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	for (uint32_t id = 1; id < FIXTURE_SESSIONS; id++)
		if (fixture->sessions[id].nexus != 0)
			fixture_lose(fixture, id, PLANE_DOWN_RESET);
	fixture_run(fixture, has_none_up);
	assert_int_equal(reload(fixture, "").code, -EBUSY);
	assert_int_equal(status_of(fixture).sessions, 4);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
}

/* With the kernel data plane, the users of a map are known only after an explicit check. */
static void removed_file_keeps_sessions_of_open_kernel_map(void **state)
{
	struct fixture *fixture = *state;

	reload(fixture, login_config(fixture, ""));
	fixture->kernel.users = 1;
	assert_int_equal(reload(fixture, "").code, -EBUSY);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	fixture->kernel.users = 0;
	assert_int_equal(reload(fixture, "").code, 0);
	assert_int_equal(status_of(fixture).sessions, 0);
	assert_null(fixture_map(fixture, NULL));
}

/* The array has been unavailable since before the daemon started. */
static void removed_file_keeps_sessions_of_missing_map(void **state)
{
	struct fixture *fixture = *state;

	reload(fixture, login_config(fixture, ""));
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	assert_int_equal(reload(fixture, "").code, -EBUSY);
	assert_int_equal(status_of(fixture).sessions, 4);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
}

static void lose_file(struct fixture *fixture)
{
	struct config *config = parse_config(fixture, "");

	config_free(fixture->config);
	fixture->config = config;
}

static void restart_without_the_file_waits_for_nbd_clients(void **state)
{
	struct fixture *fixture = *state;

	reload(fixture, login_config(fixture, ""));
	fixture_restart_after(fixture, lose_file);
	run_ms(fixture, 25000);
	run_ms(fixture, 25000);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	use_map(fixture, 1);
	run_ms(fixture, 25000);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	use_map(fixture, 0);
	run_ms(fixture, 12000);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void only_a_reload_removes_what_the_import_has_declared(void **state)
{
	struct fixture *fixture = *state;

	reload(fixture, login_config(fixture, ""));
	load_config(fixture, "");
	fixture_restart_changed(fixture, "UPDATE logins SET file = 'conf.d/00-import.conf'; "
					 "UPDATE portals SET file = 'conf.d/00-import.conf'");
	for (unsigned int i = 0; i < 3; i++)
		run_ms(fixture, 25000);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	assert_int_equal(status_of(fixture).portals, 1);
	assert_int_equal(reload(fixture, "").code, 0);
	assert_int_equal(status_of(fixture).sessions + status_of(fixture).portals, 0);
}

static void reload_reports_a_refusal_during_a_background_attempt(void **state)
{
	struct fixture *fixture = *state;

	reload(fixture, login_config(fixture, ""));
	fixture->kernel.users = 1;
	for (unsigned int i = 0; i < 25; i++) {
		assert_int_equal(reload(fixture, "").code, -EBUSY);
		run_ms(fixture, 700 * i);
	}
}

static void removed_name_is_replaced_by_a_generated_one(void **state)
{
	struct fixture *fixture = *state;
	char name[ISCSI_NAME_SIZE];

	reload(fixture, "[initiator]\nname = iqn.2026-01.org.example:declared\n");
	fixture_restart_changed(fixture, "UPDATE node SET name = ''");
	reload(fixture, "");
	snprintf(name, sizeof(name), "%s", manager_node_name(fixture->manager));
	assert_non_null(strstr(name, "org.pathd"));
	fixture_restart(fixture);
	assert_string_equal(manager_node_name(fixture->manager), name);
}

static void removed_option_reverts_to_its_default(void **state)
{
	struct fixture *fixture = *state;
	const uint32_t default_ms = fixture->config->session.timers.path_timeout_ms;

	reload(fixture, login_config(fixture, "path-timeout = 1234ms\nqueue-depth = 7\n"));
	assert_int_equal(fixture->sessions[1].path_timeout_ms, 1234);
	reload(fixture, login_config(fixture, "queue-depth = 7\n"));
	assert_int_equal(fixture->sessions[1].path_timeout_ms, default_ms);
	assert_int_equal(reload(fixture, login_config(fixture, "queue-depth = 7\n")).parts, 0);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->sessions[1].path_timeout_ms, default_ms);
	assert_int_equal(reload(fixture, login_config(fixture, "queue-depth = 7\n")).parts, 0);
}

/* The rename rewrites the login records. */
static void declared_logins_stay_declared_after_node_rename(void **state)
{
	struct fixture *fixture = *state;

	reload(fixture, login_config(fixture, ""));
	assert_int_equal(manager_node_set_name(fixture->manager, "iqn.2026-01.org.example:new",
					       NULL, NULL),
			 0);
	fixture_run(fixture, NULL);
	fixture->no_unacked_writes = true;
	for (uint32_t id = 1; id <= 4; id++)
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up);
	load_config(fixture, "");
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	for (unsigned int i = 0; i < 3; i++) /* NBD clients have a minute to reconnect */
		run_ms(fixture, 25000);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static bool map_is_adopted(struct fixture *fixture)
{
	return fixture_map(fixture, NULL)->id != 0;
}

/* The previous daemon left the map in the kernel, and a process may have it open. */
static void busy_map_with_use_no_is_managed_until_removed(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	char text[700];

	reload(fixture, login_config(fixture, ""));
	snprintf(text, sizeof(text), "%s[map %s]\nuse = no\n", login_config(fixture, ""),
		 fixture_map(fixture, NULL)->identity);
	load_config(fixture, text);
	fixture->kernel.map_in_use = true;
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(reload(fixture, text).code, -EBUSY); /* the map is not adopted yet */
	fixture_run(fixture, map_is_adopted);
	result = reload(fixture, text);
	assert_int_equal(result.code, -EBUSY);
	assert_int_equal(result.parts, 1);
	assert_string_equal(result.last_map, fixture_map(fixture, NULL)->name);
	fixture_run(fixture, has_four_up);
	fixture->kernel.map_in_use = false;
	assert_int_equal(reload(fixture, text).code, 0);
	assert_null(fixture_map(fixture, NULL));
	assert_int_equal(reload(fixture, text).parts, 0);
	assert_null(fixture_map(fixture, NULL));
}

static size_t bound_sessions(struct fixture *fixture)
{
	size_t count = 0;

	for (uint32_t id = 0; id < FIXTURE_SESSIONS; id++)
		count += strcmp(fixture_session_field(fixture, id, "from"), "lo") == 0;
	return count;
}

static void a_file_binds_logins_to_interfaces(void **state)
{
	struct fixture *fixture = *state;

	reload(fixture, login_config(fixture, ""));
	assert_int_equal(bound_sessions(fixture), 0);
	reload(fixture, login_config(fixture, "from = lo\n"));
	assert_int_equal(bound_sessions(fixture), 4);
	assert_int_equal(status_of(fixture).sessions, 4);
	assert_int_equal(reload(fixture, login_config(fixture, "from = lo\n")).parts, 0);
	/* the address of lo */
	assert_int_equal(reload(fixture, login_config(fixture, "from = 127.0.0.1\n")).parts, 0);
	assert_int_equal(reload(fixture, login_config(fixture, "")).code, 0);
	assert_int_equal(bound_sessions(fixture), 0);
	assert_int_equal(status_of(fixture).sessions_up, 4);
	reload(fixture, login_config(fixture, "from = lo\n"));
	reload(fixture, login_config(fixture, "from = nosuch0\n"));
	assert_int_equal(bound_sessions(fixture), 0);
}

/* Each name becomes free only when the other map releases it. */
static void maps_swap_their_names(void **state)
{
	struct fixture *fixture = *state;
	char identity[128];
	char text[700];

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 4096 };
	reload(fixture, login_config(fixture, ""));
	snprintf(identity, sizeof(identity), "%s", fixture_map(fixture, "mpath0")->identity);
	snprintf(text, sizeof(text), "%s[map %s]\nname = mpath1\n[map %s]\nname = mpath0\n",
		 login_config(fixture, ""), identity, fixture_map(fixture, "mpath1")->identity);
	assert_int_equal(reload(fixture, text).code, 0);
	assert_string_equal(fixture_map(fixture, "mpath1")->identity, identity);
	assert_non_null(fixture_map(fixture, "mpath0"));
	assert_int_equal(reload(fixture, text).parts, 0);
}

static void undiscovered_target_is_reported(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	char text[700];

	snprintf(text, sizeof(text), "%s[login iqn.2026-01.org.example:rog]\n",
		 login_config(fixture, ""));
	for (size_t i = 0; i < 2; i++) { /* first with a new portal, then with a known one */
		result = reload(fixture, text);
		assert_int_equal(result.failed_parts, 1);
		assert_string_equal(
			result.text,
			"no portal has reported this target; check its name in storage.conf:3");
	}
	assert_int_equal(status_of(fixture).sessions_up, 4);
}

static bool all_down_for_50_ms(struct fixture *fixture)
{
	static uint64_t since_us;

	if (!has_none_up(fixture))
		since_us = 0;
	else if (since_us == 0)
		since_us = now_us(fixture);
	return since_us != 0 && now_us(fixture) > since_us + 50000;
}

/* Otherwise I/O would fail immediately if the outage is already longer than the new timeout. */
static void shorter_no_path_timeout_starts_at_reload(void **state)
{
	struct fixture *fixture = *state;
	char text[700];

	reload(fixture, login_config(fixture, ""));
	snprintf(text, sizeof(text), "%s[map %s]\nno-path = queue\n", login_config(fixture, ""),
		 fixture_map(fixture, NULL)->identity);
	reload(fixture, text);
	fixture->no_unacked_writes = true;
	for (uint32_t id = 1; id <= 4; id++) {
		fixture->portals[id - 1].behavior = FIXTURE_REFUSES;
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	}
	fixture_run(fixture, all_down_for_50_ms);
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_QUEUE);
	snprintf(text, sizeof(text), "%s[map]\nno-path = timeout\n", login_config(fixture, ""));
	load_config(fixture, text);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	assert_true(fixture_map(fixture, NULL)->no_path_timeout_ms >= PLANE_NO_PATH_MS + 50);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture_map(fixture, NULL)->no_path_timeout_ms, PLANE_NO_PATH_MS);
}

static struct fixture_command_result log_in_by_command(struct fixture *fixture,
						       const struct manager_login_options *options,
						       int code)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	char portal[32];
	const char *first = fixture_portal_name(fixture, 0, portal);

	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, &first, 1, options, &reply,
				       NULL),
			 code);
	if (code == 0)
		fixture_wait(fixture, &result);
	return result;
}

static void removed_file_keeps_logins_added_by_commands(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options two = { .persistent = true, .sessions = 2 };

	reload(fixture, login_config(fixture, ""));
	assert_int_equal(log_in_by_command(fixture, &two, 0).code, 0);
	assert_int_equal(status_of(fixture).persistents, 5);
	assert_int_equal(reload(fixture, "").code, 0);
	assert_int_equal(status_of(fixture).sessions_up, 1);
	assert_int_equal(status_of(fixture).persistents, 1);
}

static void commands_cannot_change_declared_logins(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options options = { .values = LOGIN_ONE(PATH_TIMEOUT, 1234) };
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };

	reload(fixture, login_config(fixture, ""));
	log_in_by_command(fixture, &options, -EPERM);
	assert_int_equal(manager_persistent_remove(fixture->manager, FIXTURE_TARGET, NULL, NULL,
						   NULL, NULL),
			 -EPERM);
	log_in_by_command(fixture, &persistent, 0);
	assert_int_equal(manager_logout(fixture->manager, &which, true, NULL, NULL), 0);
	fixture_run(fixture, NULL);
	log_in_by_command(fixture, &persistent, 0);
	assert_int_equal(reload(fixture, login_config(fixture, "")).parts, 0);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(reload(fixture, login_config(fixture, "")).parts, 0);
	assert_int_equal(reload(fixture, "").code, 0);
	assert_int_equal(status_of(fixture).sessions, 0);
}

static void file_restored_during_logout_restores_logins(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result gone;
	struct fixture_command_result back;

	reload(fixture, login_config(fixture, ""));
	begin_reload(fixture, "", &gone);
	begin_reload(fixture, login_config(fixture, ""), &back);
	fixture_wait(fixture, &gone);
	fixture_run(fixture, has_four_up);
	assert_int_equal(status_of(fixture).persistents, 4);
	assert_int_equal(status_of(fixture).portals, 1);
	assert_int_equal(reload(fixture, login_config(fixture, "")).parts, 0);
}

/* ---- secrets ---- */

static void write_secret(const struct fixture *fixture, const char *name, const char *text,
			 char path[96])
{
	FILE *file;

	snprintf(path, 96, "%s/%s", fixture->state_dir, name);
	file = fopen(path, "w");
	assert_non_null(file);
	assert_int_equal(fchmod(fileno(file), 0600), 0);
	fputs(text, file);
	fclose(file);
}

/* The fixture's target never authenticates itself. */
static void default_target_secret_leaves_existing_logins_alone(void **state)
{
	struct fixture *fixture = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };
	char options[128];
	char path[96];

	write_secret(fixture, "secret", "123456789abc", path);
	snprintf(options, sizeof(options), "user = alice\nsecret-file = %s\n", path);
	reload(fixture, login_config(fixture, options));
	fixture_set_target_secret(fixture, &theirs);
	assert_int_equal(reload(fixture, login_config(fixture, options)).parts, 0);
	fixture->no_unacked_writes = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up);
	assert_int_equal(reload(fixture, "").code, 0);
	assert_true(reload(fixture, login_config(fixture, options)).code < 0);
	/* the logins retry indefinitely */
	assert_int_equal(reload(fixture, login_config(fixture, options)).parts, 0);
}

/* The fixture's target accepts any secret, but only one user name. */
static const char *chap_config(struct fixture *fixture, const char *user)
{
	char options[160], path[96];

	write_secret(fixture, "secret", "123456789abc", path);
	snprintf(options, sizeof(options), "user = %s\nsecret-file = %s\n", user, path);
	return login_config(fixture, options);
}

static void accept_only(struct fixture *fixture, const char *user)
{
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++) {
		fixture->portals[i].user = user;
		fixture->portals[i].open_discovery = true;
	}
}

static void log_out_all(struct fixture *fixture)
{
	const struct manager_session_selector all = { .all = true };

	assert_int_equal(manager_logout(fixture->manager, &all, false, NULL, NULL), 0);
	RUN_UNTIL(fixture, status_of(fixture).sessions == 0);
}

static void removed_credentials_remain_as_a_fallback(void **state)
{
	struct fixture *fixture = *state;

	accept_only(fixture, "alice");
	reload(fixture, chap_config(fixture, "alice"));
	assert_true(reload(fixture, login_config(fixture, "")).changed);
	log_out_all(fixture);
	reboot(fixture);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture_session_field(fixture, 1, "auth"), "chap");
}

static void credentials_changed_without_a_session_keep_the_old_ones(void **state)
{
	struct fixture *fixture = *state;

	accept_only(fixture, "alice");
	reload(fixture, chap_config(fixture, "alice"));
	log_out_all(fixture);
	assert_int_equal(reload(fixture, chap_config(fixture, "mistyped")).code, 0);
	reboot(fixture);
	fixture_run(fixture, has_four_up);
}

static void declared_login_with_rejected_credentials_is_retried(void **state)
{
	struct fixture *fixture = *state;

	accept_only(fixture, "alice");
	assert_true(reload(fixture, chap_config(fixture, "bob")).code < 0);
	accept_only(fixture, "bob");
	fixture_run(fixture, has_four_up);
}

/* ---- access that the array grants later ---- */

static bool has_one_or_more_up(struct fixture *fixture)
{
	return status_of(fixture).sessions_up > 0;
}

static void assert_logs_in_within_a_minute(struct fixture *fixture, const char *config,
					   enum fixture_portal_behavior behavior)
{
	uint64_t granted_us;

	fixture->spelling = "iqn.2026-01.org.example:other";
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = behavior;
	load_config(fixture, config);
	reboot(fixture);
	for (unsigned int i = 0; i < 60; i++)
		run_ms(fixture, 20000);
	fixture->spelling = NULL;
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	granted_us = now_us(fixture);
	fixture_run(fixture, has_one_or_more_up);
	assert_true(now_us(fixture) - granted_us < 55000000);
}

static void target_that_is_listed_later_gets_its_login(void **state)
{
	assert_logs_in_within_a_minute(*state, login_config(*state, ""), FIXTURE_PORTAL_ACCEPTS);
}

static void discovery_that_is_allowed_later_leads_to_the_login(void **state)
{
	assert_logs_in_within_a_minute(*state, login_config(*state, ""), FIXTURE_DENIES);
}

static void login_that_is_allowed_later_succeeds(void **state)
{
	char text[128], portal[32];

	snprintf(text, sizeof(text), "[login " FIXTURE_TARGET "]\nportal = %s\n",
		 fixture_portal_name(*state, 0, portal));
	assert_logs_in_within_a_minute(*state, text, FIXTURE_DENIES);
}

/* ---- path settings ---- */

static void file_sets_roles_and_weights(void **state)
{
	struct fixture *fixture = *state;
	const struct policy_path_setting setting = { .path_id = 1, .weight = 1 };
	char text[800], first[32];

	reload(fixture, login_config(fixture, ""));
	fixture_portal_name(fixture, 0, first);
	snprintf(text, sizeof(text), "%s[map %s]\npolicy = weighted-paths\nweight = %s=7\n",
		 login_config(fixture, ""), fixture_map(fixture, NULL)->identity, first);
	assert_int_equal(reload(fixture, text).warnings, 0);
	assert_int_equal(fixture_map_path(fixture_map(fixture, NULL), 1)->weight, 7);
	assert_int_equal(manager_policy_set(fixture->manager, "mpath0", NULL, &setting, 1, true,
					    NULL, NULL),
			 -EPERM);
	snprintf(text, sizeof(text), "%s[map %s]\npolicy = round-robin-subset\nstandby = %s\n",
		 login_config(fixture, ""), fixture_map(fixture, NULL)->identity, first);
	assert_int_equal(reload(fixture, text).warnings, 0);
	assert_true(fixture_map_path(fixture_map(fixture, NULL), 1)->group >
		    fixture_map_path(fixture_map(fixture, NULL), 2)->group);
	strcat(text, "weight = 192.0.2.1=3\n");
	assert_int_equal(reload(fixture, text).warnings, 2); /* the portal and the policy */
}

static void excluded_map_is_removed_when_it_is_closed(void **state)
{
	struct fixture *fixture = *state;
	char text[700];

	reload(fixture, login_config(fixture, ""));
	use_map(fixture, 1);
	snprintf(text, sizeof(text), "%s[map %s]\nuse = no\n", login_config(fixture, ""),
		 fixture_map(fixture, NULL)->identity);
	assert_int_equal(reload(fixture, text).code, -EBUSY);
	use_map(fixture, 0);
	RUN_UNTIL(fixture, !fixture_map(fixture, NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(reload_adds_and_removes_declared_logins),
		ROW(login_uses_target_name_case_from_the_file),
		ROW(removed_file_keeps_sessions_of_map_in_use),
		ROW(removed_file_keeps_lost_sessions_of_map_in_use),
		cmocka_unit_test_setup_teardown(removed_file_keeps_sessions_of_open_kernel_map,
						set_up_kernel, tear_down),
		ROW(removed_file_keeps_sessions_of_missing_map),
		ROW(restart_without_the_file_waits_for_nbd_clients),
		ROW(only_a_reload_removes_what_the_import_has_declared),
		cmocka_unit_test_setup_teardown(reload_reports_a_refusal_during_a_background_attempt,
						set_up_kernel, tear_down),
		ROW(removed_name_is_replaced_by_a_generated_one),
		ROW(removed_option_reverts_to_its_default),
		ROW(declared_logins_stay_declared_after_node_rename),
		cmocka_unit_test_setup_teardown(busy_map_with_use_no_is_managed_until_removed,
						set_up_kernel, tear_down),
		ROW(a_file_binds_logins_to_interfaces),
		ROW(maps_swap_their_names),
		ROW(undiscovered_target_is_reported),
		ROW(shorter_no_path_timeout_starts_at_reload),
		ROW(removed_file_keeps_logins_added_by_commands),
		ROW(commands_cannot_change_declared_logins),
		ROW(file_restored_during_logout_restores_logins),
		ROW(default_target_secret_leaves_existing_logins_alone),
		ROW(removed_credentials_remain_as_a_fallback),
		ROW(credentials_changed_without_a_session_keep_the_old_ones),
		ROW(declared_login_with_rejected_credentials_is_retried),
		ROW(target_that_is_listed_later_gets_its_login),
		ROW(discovery_that_is_allowed_later_leads_to_the_login),
		ROW(login_that_is_allowed_later_succeeds),
		ROW(file_sets_roles_and_weights),
		ROW(excluded_map_is_removed_when_it_is_closed),
	};

	return cmocka_run_group_tests_name("manager declared configuration", tests, NULL, NULL);
}
