/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Applies random sequences of files, reloads and boots, with and without a volume in use, and compares
 * the result with the dry run and with a new host. Usage: test-reload-convergence [SEQUENCES [FIRST-SEED]]
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-config.h"
#include "unit/pathd/manager/manager-fixture-planes.h"

constexpr size_t TEXT_SIZE = 8192;
constexpr unsigned int STEPS_MAX = 5;

static unsigned int sequences = 40, first_seed = 1;
static unsigned int seed, state_of_draws;
static char wwid[128], history[TEXT_SIZE];

/* cmocka truncates long messages. */
#define FAIL(...)                               \
	do {                                    \
		fprintf(stderr, "%s", history); \
		fprintf(stderr, __VA_ARGS__);   \
		fail_msg("seed %u", seed);      \
	} while (0)
#define CHECK(condition)                              \
	do {                                          \
		if (!(condition))                     \
			FAIL("not %s\n", #condition); \
	} while (0)

static unsigned int draw(unsigned int count)
{
	return (unsigned int)rand_r(&state_of_draws) % count;
}

[[gnu::format(printf, 2, 3)]] static void append(char *text, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text + strlen(text), TEXT_SIZE - strlen(text), format, arguments);
	va_end(arguments);
}

/* ---- files ---- */

static void add_options(const struct fixture *fixture, char *text)
{
	if (draw(3) == 0)
		append(text, "queue-depth = %u\n", 8 + draw(2));
	if (draw(3) == 0)
		append(text, "user = user%u\nsecret-file = %s/secret\n", draw(2),
		       fixture->state_dir);
	if (draw(4) == 0)
		append(text, "from = lo\n");
}

/* Returns whether the file declares the target. */
static bool draw_file(const struct fixture *fixture, char *text)
{
	const bool has_portal = draw(4) > 0;
	const bool has_all = has_portal && draw(3) == 0;
	const bool has_login = draw(4) > 0;
	char portal[32];

	*text = '\0';
	if (has_portal) {
		append(text, "[portal %s]\n%s", fixture_portal_name(fixture, draw(2), portal),
		       has_all ? "login = all\n" : "");
		add_options(fixture, text);
	}
	if (has_login) {
		const unsigned int listed = !has_portal || draw(2) ? 1 + draw(15) : 0;

		append(text, "[login " FIXTURE_TARGET "]\nsessions = %u\n", 1 + (draw(4) == 0));
		for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
			if (listed >> i & 1)
				append(text, "portal = %s\n",
				       fixture_portal_name(fixture, i, portal));
		add_options(fixture, text);
	}
	append(text, "[map %s]\nname = volume%u\n", wwid, draw(2));
	if (draw(3) == 0)
		append(text, "policy = failover\npreferred = %s\n",
		       fixture_portal_name(fixture, draw(FIXTURE_PORTALS), portal));
	if (draw(3) == 0)
		append(text, "no-path = fail\n");
	if ((has_all || has_login) && draw(4) == 0)
		append(text, "required = yes\n");
	return has_all || has_login;
}

/* ---- the state of the host ---- */

static int compare_lines(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* Appends the @members of each object in @list, in sorted order, and releases @list. */
static void add_objects(char *text, struct json_object *list, const char *const *members)
{
	static char lines[FIXTURE_SESSIONS][256];
	const size_t count = json_object_array_length(list);

	for (size_t i = 0; i < count; i++) {
		size_t length = 0;

		for (const char *const *member = members; *member; member++) {
			struct json_object *value = nullptr;

			if (!json_object_object_get_ex(json_object_array_get_idx(list, i), *member,
						       &value))
				assert_string_equal(*member, "queue_depth");
			length += (size_t)snprintf(lines[i] + length, sizeof(lines[i]) - length,
						   "%s=%s ", *member,
						   json_object_get_string(value) ?: "");
		}
	}
	qsort(lines, count, sizeof(lines[0]), compare_lines);
	for (size_t i = 0; i < count; i++)
		append(text, "%s\n", lines[i]);
	append(text, "--\n");
	json_object_put(list);
}

#define MEMBERS(...) ((const char *const[]){ __VA_ARGS__, nullptr })

static void describe_host(struct fixture *fixture, char *text)
{
	struct manager *manager = fixture->manager;

	*text = '\0';
	add_objects(text, manager_describe_portals(manager),
		    MEMBERS("name", "from", "auth", "chap_user"));
	add_objects(text, manager_describe_persistents(manager),
		    MEMBERS("portal", "from", "auth", "chap_user", "queue_depth"));
	add_objects(text, manager_describe_sessions(manager, nullptr, -1),
		    MEMBERS("portal", "from", "state", "persistent"));
	add_objects(text, manager_describe_maps(manager, nullptr),
		    MEMBERS("name", "policy", "no_path"));
	add_objects(text, manager_describe_paths(manager, nullptr, -1),
		    MEMBERS("portal", "state", "map", "preferred"));
}

/* ---- actions ---- */

static struct fixture_command_result reload(struct fixture *fixture, const char *file)
{
	struct fixture_command_result predicted, result;
	struct manager_reply reply = fixture_reply(&predicted);
	struct config *config = parse_config(fixture, file), *old = fixture->config;
	char before[TEXT_SIZE], after[TEXT_SIZE];

	describe_host(fixture, before);
	manager_preview_config(fixture->manager, config, &reply);
	fixture_wait(fixture, &predicted);
	describe_host(fixture, after);
	assert_string_equal(before, after);

	reply = fixture_reply(&result);
	fixture->config = config;
	fixture->kernel.expects_no_queueing = strstr(file, "no-path = fail");
	manager_reconfigure(fixture->manager, config);
	manager_apply_config(fixture->manager, old, &reply);
	config_free(old);
	fixture_wait(fixture, &result);
	run_ms(fixture, 100);
	describe_host(fixture, after);
	if (predicted.changed != result.changed || (strcmp(before, after) != 0 && !result.changed))
		FAIL("predicted %d and reported %d for the change from\n%s\nto\n%s",
		     predicted.changed, result.changed, before, after);
	return result;
}

static const char *file_at_boot;

static void edit_while_off(struct fixture *fixture)
{
	struct config *config = parse_config(fixture, file_at_boot);

	config_free(fixture->config);
	fixture->config = config;
}

static void boot(struct fixture *fixture, const char *file, bool is_new_host)
{
	file_at_boot = file;
	fixture->kernel.expects_no_queueing = strstr(file, "no-path = fail");
	fixture->boot_id[0] = fixture->boot_id[0] == 'a' ? 'b' : 'a';
	fixture_boot(fixture, edit_while_off, is_new_host);
	run_ms(fixture, 3000);
}

static void set_users(struct fixture *fixture, uint32_t count)
{
	fixture->kernel.users = count;
	if (fixture_map(fixture, nullptr))
		fixture->events->map_clients(fixture->manager, fixture_map(fixture, nullptr)->id,
					     count);
}

/* Paths without CHAP do not join a map while it has paths with CHAP, so one of those may stay. */
static bool mixes_authentication(struct fixture *fixture)
{
	const size_t count = fixture_count_chap(fixture);

	return count > 0 && count < status_of(fixture).sessions_up;
}

static void reload_in_use(struct fixture *fixture, const char *file, bool is_declared)
{
	const size_t sessions = status_of(fixture).sessions_up;
	const uint32_t map_id = fixture_map(fixture, nullptr)->id;
	int code;

	set_users(fixture, 1);
	code = reload(fixture, file).code;
	if (!is_declared || !mixes_authentication(fixture))
		CHECK(code == (is_declared ? 0 : -EBUSY));
	run_ms(fixture, 12000);
	CHECK(fixture_map_by_id(fixture, map_id) && published_paths(fixture) > 0);
	if (!is_declared) {
		CHECK(status_of(fixture).sessions_up == sessions);
		CHECK(strcmp(problem_field(fixture, 0, "kind"), "login") == 0);
	}
	CHECK(!reload(fixture, file).changed);
	set_users(fixture, 0);
	run_ms(fixture, 12000);
}

static void run_sequence(struct fixture *fixture)
{
	char file[TEXT_SIZE], host[TEXT_SIZE], expected[TEXT_SIZE];

	*history = '\0';
	for (unsigned int steps = 1 + draw(STEPS_MAX); steps > 0; steps--) {
		const bool is_declared = draw_file(fixture, file);
		const unsigned int action = draw(3);

		append(history, "# action %u\n%s", action, file);
		if (action == 0)
			boot(fixture, file, false);
		else if (action == 1 && fixture_map(fixture, nullptr))
			reload_in_use(fixture, file, is_declared);
		else
			CHECK(reload(fixture, file).code == 0 || mixes_authentication(fixture));
		if (strstr(file, "required") && mixes_authentication(fixture))
			return;
		describe_host(fixture, host);
		if (reload(fixture, file).changed)
			FAIL("a second reload has changed\n%s", host);
	}
	boot(fixture, file, true);
	describe_host(fixture, expected);
	if (strcmp(host, expected) != 0)
		FAIL("the host has\n%s\na new host has\n%s", host, expected);
}

static void host_converges_to_its_file(void **state)
{
	struct fixture *fixture = *state;
	char path[96];
	FILE *secret;

	snprintf(path, sizeof(path), "%s/secret", fixture->state_dir);
	secret = fopen(path, "w");
	assert_non_null(secret);
	assert_int_equal(fchmod(fileno(secret), 0600), 0);
	fputs("123456789abc", secret);
	fclose(secret);
	fixture->no_unacked_writes = true;
	fixture_log_in(fixture, nullptr);
	snprintf(wwid, sizeof(wwid), "%s", fixture_map(fixture, nullptr)->identity);
	boot(fixture, "", true);
	for (seed = first_seed; seed < first_seed + sequences; seed++) {
		state_of_draws = seed * 2654435761U;
		run_sequence(fixture);
		boot(fixture, "", true);
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = { BOTH_PLANES(host_converges_to_its_file) };

	if (argc > 1)
		sequences = (unsigned int)strtoul(argv[1], nullptr, 10);
	if (argc > 2)
		first_seed = (unsigned int)strtoul(argv[2], nullptr, 10);
	return cmocka_run_group_tests_name("convergence", tests, nullptr, nullptr);
}
