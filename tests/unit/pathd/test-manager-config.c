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
#include "manager-fixture-checks.h"
#include "config/secrets.h"
#include "config/config-objects.h"

/* Load @text as the new configuration. */
static void load_config(struct rig *rig, const char *text)
{
	struct config *before = rig->config;
	struct fault fault = { 0 };
	struct config *loaded;

	if (config_load_text("storage.conf", text, &loaded, &fault) < 0)
		fail_msg("%s", fault.text);
	if (loaded->config_objects &&
	    config_objects_read_secrets(loaded->config_objects, rig->key, 0, &fault) < 0)
		fail_msg("%s", fault.text);
	loaded->claim.transports = before->claim.transports;
	loaded->session = before->session;
	rig->config = loaded;
	manager_reconfigure(rig->manager, loaded);
	config_free(before);
}

static void begin_reload(struct rig *rig, const char *text, struct rig_command_result *answer)
{
	const struct manager_reply reply = rig_reply(answer);

	load_config(rig, text);
	assert_int_equal(manager_apply_config(rig->manager, &reply, NULL), 0);
}

static struct rig_command_result reload(struct rig *rig, const char *text)
{
	struct rig_command_result answer;

	begin_reload(rig, text, &answer);
	rig_wait(rig, &answer);
	return answer;
}

/* Return a configuration with one portal and a login to its target with @options. */
static const char *login_config(const struct rig *rig, const char *options)
{
	static char text[512];
	char portal[32];

	snprintf(text, sizeof(text), "[portal %s]\n[login " RIG_TARGET "]\n%s",
		 rig_portal_name(rig, 0, portal), options);
	return text;
}

static void use_map(struct rig *rig, uint32_t clients)
{
	rig->events->map_clients(rig->manager, rig_map(rig, NULL)->id, clients);
}

static void reload_adds_and_removes_declared_logins(void **state)
{
	struct rig *rig = *state;

	assert_int_equal(reload(rig, login_config(rig, "")).code, 0);
	assert_int_equal(status_of(rig).sessions_up, 4);
	assert_int_equal(status_of(rig).persistents, 4);
	assert_int_equal(reload(rig, login_config(rig, "")).parts, 0);
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
	assert_int_equal(status_of(rig).persistents, 0);
	assert_int_equal(status_of(rig).portals, 0);
}

/* The target compares names byte by byte, and no discovery has reported its spelling. */
static void login_uses_target_name_case_from_the_file(void **state)
{
	struct rig *rig = *state;
	char text[256], portal[32];

	rig->spelling = "iqn.2026-01.org.example:Rig_1";
	snprintf(text, sizeof(text), "[login %s]\nportal = %s\n", rig->spelling,
		 rig_portal_name(rig, 0, portal));
	assert_int_equal(reload(rig, text).code, 0);
	assert_int_equal(status_of(rig).sessions_up, 1);
}

/*
 * The file's directory may not be mounted yet, or the file may be in the middle of being written.
 */
static void removed_file_keeps_sessions_of_map_in_use(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	reload(rig, login_config(rig, ""));
	use_map(rig, 1);
	answer = reload(rig, "");
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(answer.failed_parts, 4);
	assert_int_equal(status_of(rig).sessions_up, 4);
	assert_int_equal(status_of(rig).persistents, 4);
	reload(rig, login_config(rig, ""));
	assert_int_equal(reload(rig, login_config(rig, "")).parts, 0);
}

static bool has_none_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 0;
}

/* While the array is unavailable, the map's users are waiting for it. */
static void removed_file_keeps_lost_sessions_of_map_in_use(void **state)
{
	struct rig *rig = *state;

	reload(rig, login_config(rig, ""));
	use_map(rig, 1);
	rig->no_unacked_writes = true;
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	for (uint32_t id = 1; id < RIG_SESSIONS; id++)
		if (rig->sessions[id].nexus != 0)
			rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, has_none_up);
	assert_int_equal(reload(rig, "").code, -EBUSY);
	assert_int_equal(status_of(rig).sessions, 4);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
}

static int set_up_kernel(void **state)
{
	*state = rig_new_kernel(NULL);
	return 0;
}

/* With the kernel data plane, the users of a map are known only after an explicit check. */
static void removed_file_keeps_sessions_of_open_kernel_map(void **state)
{
	struct rig *rig = *state;

	reload(rig, login_config(rig, ""));
	rig->kernel.users = 1;
	assert_int_equal(reload(rig, "").code, -EBUSY);
	assert_int_equal(status_of(rig).sessions_up, 4);
	rig->kernel.users = 0;
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
	assert_null(rig_map(rig, NULL));
}

/* The array has been unavailable since before the daemon started. */
static void removed_file_keeps_sessions_of_missing_map(void **state)
{
	struct rig *rig = *state;

	reload(rig, login_config(rig, ""));
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	rig_restart(rig);
	assert_int_equal(reload(rig, "").code, -EBUSY);
	assert_int_equal(status_of(rig).sessions, 4);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
}

static void removed_option_reverts_to_its_default(void **state)
{
	struct rig *rig = *state;
	const uint32_t default_ms = rig->config->session.timers.path_timeout_ms;

	reload(rig, login_config(rig, "path-timeout = 1234\nqueue-depth = 7\n"));
	assert_int_equal(rig->sessions[1].path_timeout_ms, 1234);
	reload(rig, login_config(rig, "queue-depth = 7\n"));
	assert_int_equal(rig->sessions[1].path_timeout_ms, default_ms);
	assert_int_equal(reload(rig, login_config(rig, "queue-depth = 7\n")).parts, 0);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].path_timeout_ms, default_ms);
	assert_int_equal(reload(rig, login_config(rig, "queue-depth = 7\n")).parts, 0);
}

/* The rename rewrites the login records. */
static void declared_logins_stay_declared_after_node_rename(void **state)
{
	struct rig *rig = *state;

	reload(rig, login_config(rig, ""));
	assert_int_equal(manager_node_set_name(rig->manager, "iqn.2026-01.org.example:new", NULL,
					       NULL),
			 0);
	rig_run(rig, NULL);
	rig->no_unacked_writes = true;
	for (uint32_t id = 1; id <= 4; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	load_config(rig, "");
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
}

static bool map_is_adopted(struct rig *rig)
{
	return rig_map(rig, NULL)->id != 0;
}

/* The previous daemon left the map in the kernel, and a process may have it open. */
static void busy_map_with_use_no_is_managed_until_removed(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	char text[700];

	reload(rig, login_config(rig, ""));
	snprintf(text, sizeof(text), "%s[map %s]\nuse = no\n", login_config(rig, ""),
		 rig_map(rig, NULL)->identity);
	load_config(rig, text);
	rig->kernel.map_in_use = true;
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(reload(rig, text).code, -EBUSY); /* the map is not adopted yet */
	rig_run(rig, map_is_adopted);
	answer = reload(rig, text);
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(answer.parts, 1);
	rig_run(rig, has_four_up);
	rig->kernel.map_in_use = false;
	assert_int_equal(reload(rig, text).code, 0);
	assert_null(rig_map(rig, NULL));
	assert_int_equal(reload(rig, text).parts, 0);
	assert_null(rig_map(rig, NULL));
}

static void count_bound(void *owner, const struct manager_session_view *view)
{
	*(size_t *)owner += strcmp(view->from, "lo") == 0;
}

static size_t bound_sessions(struct rig *rig)
{
	size_t count = 0;

	manager_visit_sessions(rig->manager, count_bound, &count);
	return count;
}

static void a_file_binds_logins_to_interfaces(void **state)
{
	struct rig *rig = *state;

	reload(rig, login_config(rig, ""));
	assert_int_equal(bound_sessions(rig), 0);
	reload(rig, login_config(rig, "from = lo\n"));
	assert_int_equal(bound_sessions(rig), 4);
	assert_int_equal(status_of(rig).sessions, 4);
	assert_int_equal(reload(rig, login_config(rig, "from = lo\n")).parts, 0);
	/* the address of lo */
	assert_int_equal(reload(rig, login_config(rig, "from = 127.0.0.1\n")).parts, 0);
	assert_int_equal(reload(rig, login_config(rig, "")).parts, 0);
	reload(rig, login_config(rig, "from = nosuch0\n"));
	assert_int_equal(bound_sessions(rig), 0);
}

/* Each name becomes free only when the other map releases it. */
static void maps_swap_their_names(void **state)
{
	struct rig *rig = *state;
	char identity[128];
	char text[700];

	rig->units[1] = (struct rig_lun){ .present = true, .naa = 2, .blocks = 4096 };
	reload(rig, login_config(rig, ""));
	snprintf(identity, sizeof(identity), "%s", rig_map(rig, "mpath0")->identity);
	snprintf(text, sizeof(text), "%s[map %s]\nname = mpath1\n[map %s]\nname = mpath0\n",
		 login_config(rig, ""), identity, rig_map(rig, "mpath1")->identity);
	assert_int_equal(reload(rig, text).code, 0);
	assert_string_equal(rig_map(rig, "mpath1")->identity, identity);
	assert_non_null(rig_map(rig, "mpath0"));
	assert_int_equal(reload(rig, text).parts, 0);
}

static void undiscovered_target_is_reported(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	char text[700];

	snprintf(text, sizeof(text), "%s[login iqn.2026-01.org.example:rog]\n",
		 login_config(rig, ""));
	for (size_t i = 0; i < 2; i++) { /* first with a new portal, then with a known one */
		answer = reload(rig, text);
		assert_int_equal(answer.failed_parts, 1);
		assert_string_equal(answer.text,
				    "no portal has reported this target, storage.conf:3");
	}
	assert_int_equal(status_of(rig).sessions_up, 4);
}

static bool all_down_for_50_ms(struct rig *rig)
{
	static uint64_t since_us;

	if (!has_none_up(rig))
		since_us = 0;
	else if (since_us == 0)
		since_us = now_us(rig);
	return since_us != 0 && now_us(rig) > since_us + 50000;
}

/* Otherwise I/O would fail immediately if the outage is already longer than the new timeout. */
static void shorter_no_path_timeout_starts_at_reload(void **state)
{
	struct rig *rig = *state;
	char text[700];

	reload(rig, login_config(rig, ""));
	snprintf(text, sizeof(text), "%s[map %s]\nno-path = queue\n", login_config(rig, ""),
		 rig_map(rig, NULL)->identity);
	reload(rig, text);
	rig->no_unacked_writes = true;
	for (uint32_t id = 1; id <= 4; id++) {
		rig->portals[id - 1].behavior = RIG_REFUSES;
		rig_lose(rig, id, PLANE_DOWN_RESET);
	}
	rig_run(rig, all_down_for_50_ms);
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_QUEUE);
	load_config(rig, login_config(rig, ""));
	rig_run(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	assert_true(rig_map(rig, NULL)->no_path_timeout_ms >= PLANE_HOLD_MS + 50);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_four_up);
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, PLANE_HOLD_MS);
}

static struct rig_command_result log_in(struct rig *rig,
					const struct manager_login_options *options, int code)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	char portal[32];
	const char *first = rig_portal_name(rig, 0, portal);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &first, 1, options, &reply, NULL),
			 code);
	if (code == 0)
		rig_wait(rig, &answer);
	return answer;
}

static void removed_file_keeps_logins_added_by_commands(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options two = { .persistent = true, .sessions = 2 };

	reload(rig, login_config(rig, ""));
	assert_int_equal(log_in(rig, &two, 0).code, 0);
	assert_int_equal(status_of(rig).persistents, 5);
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions_up, 1);
	assert_int_equal(status_of(rig).persistents, 1);
}

static void commands_cannot_change_declared_logins(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	const struct manager_login_options options = { .values = LOGIN_ONE(PATH_TIMEOUT, 1234) };
	const struct manager_session_selector which = { .has_session = true, .session_id = 1 };

	reload(rig, login_config(rig, ""));
	log_in(rig, &options, -EPERM);
	assert_int_equal(manager_persistent_remove(rig->manager, RIG_TARGET, NULL, NULL, NULL,
						   NULL),
			 -EPERM);
	log_in(rig, &persistent, 0);
	assert_int_equal(manager_logout(rig->manager, &which, true, NULL, NULL), 0);
	rig_run(rig, NULL);
	log_in(rig, &persistent, 0);
	assert_int_equal(reload(rig, login_config(rig, "")).parts, 0);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(reload(rig, login_config(rig, "")).parts, 0);
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
}

static void file_restored_during_logout_restores_logins(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result gone;
	struct rig_command_result back;

	reload(rig, login_config(rig, ""));
	begin_reload(rig, "", &gone);
	begin_reload(rig, login_config(rig, ""), &back);
	rig_wait(rig, &gone);
	rig_run(rig, has_four_up);
	assert_int_equal(status_of(rig).persistents, 4);
	assert_int_equal(status_of(rig).portals, 1);
	assert_int_equal(reload(rig, login_config(rig, "")).parts, 0);
}

/* ---- secrets ---- */

static void write_secret(const struct rig *rig, const char *name, const char *text, char path[96])
{
	FILE *file;

	snprintf(path, 96, "%s/%s", rig->state_dir, name);
	file = fopen(path, "w");
	assert_non_null(file);
	assert_int_equal(fchmod(fileno(file), 0600), 0);
	fputs(text, file);
	fclose(file);
}

/* The rig's target never authenticates itself. */
static void default_target_secret_leaves_existing_logins_alone(void **state)
{
	struct rig *rig = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };
	char options[128];
	char path[96];

	write_secret(rig, "secret", "123456789abc", path);
	snprintf(options, sizeof(options), "user = alice\nsecret-file = %s\n", path);
	reload(rig, login_config(rig, options));
	rig_set_target_secret(rig, &theirs);
	assert_int_equal(reload(rig, login_config(rig, options)).parts, 0);
	rig->no_unacked_writes = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	assert_int_equal(reload(rig, "").code, 0);
	assert_true(reload(rig, login_config(rig, options)).code < 0);
	/* the logins retry indefinitely */
	assert_int_equal(reload(rig, login_config(rig, options)).parts, 0);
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
	};

	return cmocka_run_group_tests_name("manager declared configuration", tests, NULL, NULL);
}
