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
#include "manager-rig-checks.h"
#include "pathd/state/secrets.h"
#include "pathd/state/wish.h"

/* Load @text as the new configuration. */
static void say(struct rig *rig, const char *text)
{
	struct config *before = rig->config;
	struct fault fault = { 0 };
	struct config *said;

	if (config_load_text("storage.conf", text, &said, &fault) < 0)
		fail_msg("%s", fault.text);
	if (said->wishes && wishes_read_secrets(said->wishes, rig->key, 0, &fault) < 0)
		fail_msg("%s", fault.text);
	said->claim.transports = before->claim.transports;
	said->session = before->session;
	rig->config = said;
	manager_reconfigure(rig->manager, said);
	config_free(before);
}

static void begin_reload(struct rig *rig, const char *text, struct rig_answer *answer)
{
	const struct manager_reply reply = rig_reply(answer);

	say(rig, text);
	assert_int_equal(manager_fulfil(rig->manager, &reply, NULL), 0);
}

static struct rig_answer reload(struct rig *rig, const char *text)
{
	struct rig_answer answer;

	begin_reload(rig, text, &answer);
	rig_wait(rig, &answer);
	return answer;
}

/* Return a configuration with one portal and a login to its target with @options. */
static const char *storage(const struct rig *rig, const char *options)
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

static void files_say_what_there_is(void **state)
{
	struct rig *rig = *state;

	assert_int_equal(reload(rig, storage(rig, "")).code, 0);
	assert_int_equal(status_of(rig).sessions_up, 4);
	assert_int_equal(status_of(rig).persistents, 4);
	assert_int_equal(reload(rig, storage(rig, "")).parts, 0);
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
	assert_int_equal(status_of(rig).persistents, 0);
	assert_int_equal(status_of(rig).portals, 0);
}

/* The target compares names byte by byte, and no discovery has reported its spelling. */
static void a_target_hears_its_name_as_the_file_spells_it(void **state)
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
static void a_file_that_vanished_takes_no_path_of_a_map_in_use(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	reload(rig, storage(rig, ""));
	use_map(rig, 1);
	answer = reload(rig, "");
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(answer.failed_parts, 4);
	assert_int_equal(status_of(rig).sessions_up, 4);
	assert_int_equal(status_of(rig).persistents, 4);
	reload(rig, storage(rig, ""));
	assert_int_equal(reload(rig, storage(rig, "")).parts, 0);
}

static bool has_none_up(struct rig *rig)
{
	return status_of(rig).sessions_up == 0;
}

/* While the array is unavailable, the map's users are waiting for it. */
static void nor_of_one_whose_storage_is_away(void **state)
{
	struct rig *rig = *state;

	reload(rig, storage(rig, ""));
	use_map(rig, 1);
	rig->nothing_lost = true;
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	for (uint32_t id = 1; id < RIG_SESSIONS; id++)
		if (rig->sessions[id].nexus != 0)
			rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, has_none_up);
	assert_int_equal(reload(rig, "").code, -EBUSY);
	assert_int_equal(status_of(rig).sessions, 4);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
}

static int set_up_kernel(void **state)
{
	*state = rig_new_kernel(NULL);
	return 0;
}

/* With the kernel data plane, the users of a map are known only after an explicit check. */
static void nor_in_the_kernel(void **state)
{
	struct rig *rig = *state;

	reload(rig, storage(rig, ""));
	rig->kernel.users = 1;
	assert_int_equal(reload(rig, "").code, -EBUSY);
	assert_int_equal(status_of(rig).sessions_up, 4);
	rig->kernel.users = 0;
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
	assert_null(rig_map(rig, NULL));
}

/* The array has been unavailable since before the daemon started. */
static void nor_where_a_map_is_not_back_yet(void **state)
{
	struct rig *rig = *state;

	reload(rig, storage(rig, ""));
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	rig_restart(rig);
	assert_int_equal(reload(rig, "").code, -EBUSY);
	assert_int_equal(status_of(rig).sessions, 4);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
}

static void what_a_file_drops_is_as_usual_again(void **state)
{
	struct rig *rig = *state;
	const uint32_t usual_ms = rig->config->session.timers.path_timeout_ms;

	reload(rig, storage(rig, "path-timeout = 1234\nqueue-depth = 7\n"));
	assert_int_equal(rig->sessions[1].path_timeout_ms, 1234);
	reload(rig, storage(rig, "queue-depth = 7\n"));
	assert_int_equal(rig->sessions[1].path_timeout_ms, usual_ms);
	assert_int_equal(reload(rig, storage(rig, "queue-depth = 7\n")).parts, 0);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(rig->sessions[1].path_timeout_ms, usual_ms);
	assert_int_equal(reload(rig, storage(rig, "queue-depth = 7\n")).parts, 0);
}

/* The rename rewrites the login records. */
static void a_renamed_node_keeps_the_files_of_its_logins(void **state)
{
	struct rig *rig = *state;

	reload(rig, storage(rig, ""));
	assert_int_equal(manager_node_set_name(rig->manager, "iqn.2026-01.org.example:new", NULL, NULL), 0);
	rig_run(rig, NULL);
	rig->nothing_lost = true;
	for (uint32_t id = 1; id <= 4; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	say(rig, "");
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
}

static bool is_taken_over(struct rig *rig)
{
	return rig_map(rig, NULL)->id != 0;
}

/* The previous daemon left the map in the kernel, and a process may have it open. */
static void a_map_that_is_not_to_be_used_is_looked_after_until_it_ends(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	char text[700];

	reload(rig, storage(rig, ""));
	snprintf(text, sizeof(text), "%s[map %s]\nuse = no\n", storage(rig, ""), rig_map(rig, NULL)->identity);
	say(rig, text);
	rig->kernel.map_in_use = true;
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(reload(rig, text).code, -EBUSY); /* the map is not adopted yet */
	rig_run(rig, is_taken_over);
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

	reload(rig, storage(rig, ""));
	assert_int_equal(bound_sessions(rig), 0);
	reload(rig, storage(rig, "from = lo\n"));
	assert_int_equal(bound_sessions(rig), 4);
	assert_int_equal(status_of(rig).sessions, 4);
	assert_int_equal(reload(rig, storage(rig, "from = lo\n")).parts, 0);
	/* the address of lo */
	assert_int_equal(reload(rig, storage(rig, "from = 127.0.0.1\n")).parts, 0);
	assert_int_equal(reload(rig, storage(rig, "")).parts, 0);
	reload(rig, storage(rig, "from = nosuch0\n"));
	assert_int_equal(bound_sessions(rig), 0);
}

/* Each name becomes free only when the other map releases it. */
static void maps_swap_their_names(void **state)
{
	struct rig *rig = *state;
	char identity[128];
	char text[700];

	rig->units[1] = (struct rig_unit){ .present = true, .naa = 2, .blocks = 4096 };
	reload(rig, storage(rig, ""));
	snprintf(identity, sizeof(identity), "%s", rig_map(rig, "mpath0")->identity);
	snprintf(text, sizeof(text), "%s[map %s]\nname = mpath1\n[map %s]\nname = mpath0\n", storage(rig, ""),
		 identity, rig_map(rig, "mpath1")->identity);
	assert_int_equal(reload(rig, text).code, 0);
	assert_string_equal(rig_map(rig, "mpath1")->identity, identity);
	assert_non_null(rig_map(rig, "mpath0"));
	assert_int_equal(reload(rig, text).parts, 0);
}

static void a_target_that_nobody_knows_is_told(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	char text[700];

	snprintf(text, sizeof(text), "%s[login iqn.2026-01.org.example:rog]\n", storage(rig, ""));
	for (size_t i = 0; i < 2; i++) { /* first with a new portal, then with a known one */
		answer = reload(rig, text);
		assert_int_equal(answer.failed_parts, 1);
		assert_string_equal(answer.text, "no portal has told of it, storage.conf:3");
	}
	assert_int_equal(status_of(rig).sessions_up, 4);
}

static bool waits_a_while(struct rig *rig)
{
	static uint64_t since_us;

	if (!has_none_up(rig))
		since_us = 0;
	else if (since_us == 0)
		since_us = now_us(rig);
	return since_us != 0 && now_us(rig) > since_us + 50000;
}

/* Otherwise I/O would fail immediately if the outage is already longer than the new timeout. */
static void a_shorter_wait_begins_when_the_files_are_read(void **state)
{
	struct rig *rig = *state;
	char text[700];

	reload(rig, storage(rig, ""));
	snprintf(text, sizeof(text), "%s[map %s]\nno-path = queue\n", storage(rig, ""),
		 rig_map(rig, NULL)->identity);
	reload(rig, text);
	rig->nothing_lost = true;
	for (uint32_t id = 1; id <= 4; id++) {
		rig->portals[id - 1].manner = RIG_REFUSES;
		rig_lose(rig, id, PLANE_DOWN_RESET);
	}
	rig_run(rig, waits_a_while);
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_QUEUE);
	say(rig, storage(rig, ""));
	rig_run(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	assert_true(rig_map(rig, NULL)->no_path_timeout_ms >= PLANE_HOLD_MS + 50);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_ANSWERS;
	rig_run(rig, has_four_up);
	assert_int_equal(rig_map(rig, NULL)->no_path_timeout_ms, PLANE_HOLD_MS);
}

static struct rig_answer log_in(struct rig *rig, const struct manager_login_options *options, int code)
{
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	char portal[32];
	const char *first = rig_portal_name(rig, 0, portal);

	assert_int_equal(manager_login(rig->manager, RIG_TARGET, &first, 1, options, &reply, NULL), code);
	if (code == 0)
		rig_wait(rig, &answer);
	return answer;
}

static void what_commands_made_beside_it_stays(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options two = { .persistent = true, .sessions = 2 };

	reload(rig, storage(rig, ""));
	assert_int_equal(log_in(rig, &two, 0).code, 0);
	assert_int_equal(status_of(rig).persistents, 5);
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions_up, 1);
	assert_int_equal(status_of(rig).persistents, 1);
}

static void commands_do_not_change_what_files_say(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	const struct manager_login_options options = { .values = LOGIN_ONE(PATH_TIMEOUT, 1234) };
	const struct manager_which which = { .has_session = true, .session_id = 1 };

	reload(rig, storage(rig, ""));
	log_in(rig, &options, -EPERM);
	assert_int_equal(manager_persistent_remove(rig->manager, RIG_TARGET, NULL, NULL, NULL, NULL), -EPERM);
	log_in(rig, &persistent, 0);
	assert_int_equal(manager_logout(rig->manager, &which, true, NULL, NULL), 0);
	rig_run(rig, NULL);
	log_in(rig, &persistent, 0);
	assert_int_equal(reload(rig, storage(rig, "")).parts, 0);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(reload(rig, storage(rig, "")).parts, 0);
	assert_int_equal(reload(rig, "").code, 0);
	assert_int_equal(status_of(rig).sessions, 0);
}

static void files_that_come_back_during_a_logout_count(void **state)
{
	struct rig *rig = *state;
	struct rig_answer gone;
	struct rig_answer back;

	reload(rig, storage(rig, ""));
	begin_reload(rig, "", &gone);
	begin_reload(rig, storage(rig, ""), &back);
	rig_wait(rig, &gone);
	rig_run(rig, has_four_up);
	assert_int_equal(status_of(rig).persistents, 4);
	assert_int_equal(status_of(rig).portals, 1);
	assert_int_equal(reload(rig, storage(rig, "")).parts, 0);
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
static void a_secret_for_all_targets_changes_no_login_that_is_there(void **state)
{
	struct rig *rig = *state;
	const struct secret theirs = { .bytes = "abcdefghijkl", .length = 12 };
	char options[128];
	char path[96];

	write_secret(rig, "secret", "123456789abc", path);
	snprintf(options, sizeof(options), "user = alice\nsecret-file = %s\n", path);
	reload(rig, storage(rig, options));
	rig_set_target_secret(rig, &theirs);
	assert_int_equal(reload(rig, storage(rig, options)).parts, 0);
	rig->nothing_lost = true;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	assert_int_equal(reload(rig, "").code, 0);
	assert_true(reload(rig, storage(rig, options)).code < 0);
	/* the logins retry indefinitely */
	assert_int_equal(reload(rig, storage(rig, options)).parts, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(files_say_what_there_is),
		ROW(a_target_hears_its_name_as_the_file_spells_it),
		ROW(a_file_that_vanished_takes_no_path_of_a_map_in_use),
		ROW(nor_of_one_whose_storage_is_away),
		cmocka_unit_test_setup_teardown(nor_in_the_kernel, set_up_kernel, tear_down),
		ROW(nor_where_a_map_is_not_back_yet),
		ROW(what_a_file_drops_is_as_usual_again),
		ROW(a_renamed_node_keeps_the_files_of_its_logins),
		cmocka_unit_test_setup_teardown(a_map_that_is_not_to_be_used_is_looked_after_until_it_ends,
						set_up_kernel, tear_down),
		ROW(a_file_binds_logins_to_interfaces),
		ROW(maps_swap_their_names),
		ROW(a_target_that_nobody_knows_is_told),
		ROW(a_shorter_wait_begins_when_the_files_are_read),
		ROW(what_commands_made_beside_it_stays),
		ROW(commands_do_not_change_what_files_say),
		ROW(files_that_come_back_during_a_logout_count),
		ROW(a_secret_for_all_targets_changes_no_login_that_is_there),
	};

	return cmocka_run_group_tests_name("manager wishes", tests, NULL, NULL);
}
