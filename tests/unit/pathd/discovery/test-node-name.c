/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of how a host gets its first initiator name and keeps it. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/fault.h"

#include "pathd/iscsi-name.h"
#include "host/host-name.h"

#include "unit/pathd/manager/manager-fixture-checks.h"

/*
 * Write an initiatorname.iscsi file in open-iscsi's format. It is removed with the state directory.
 */
static const char *write_file(struct fixture *fixture, const char *text)
{
	static char path[96];
	FILE *file;

	snprintf(path, sizeof(path), "%s/initiatorname.iscsi", fixture->state_dir);
	file = fopen(path, "w");
	assert_non_null(file);
	fputs(text, file);
	fclose(file);
	return path;
}

/* Restart the manager without a stored name, as on the first start. */
static void start_first(struct fixture *fixture)
{
	fixture_restart_changed(fixture, "UPDATE node SET name = ''");
}

static void open_iscsi_name_is_imported_on_first_start_only(void **state)
{
	struct fixture *fixture = *state;

	fixture->host_name_file =
		write_file(fixture, "## do not edit\n#InitiatorName=iqn.2026-01.org.example:old\n"
				    " InitiatorName = iqn.2026-01.org.example:Host # new\r\n");
	start_first(fixture);
	assert_string_equal(manager_node_name(fixture->manager), "iqn.2026-01.org.example:Host");
	write_file(fixture, "InitiatorName=iqn.2026-01.org.example:other\n");
	fixture_restart(fixture);
	assert_string_equal(manager_node_name(fixture->manager), "iqn.2026-01.org.example:Host");
}

static const char *set_name_to(struct fixture *fixture, const char *name)
{
	assert_int_equal(manager_node_set_name(fixture->manager, name, NULL, NULL), 0);
	fixture_run(fixture, NULL);
	return manager_node_name(fixture->manager);
}

static void typed_name_is_folded_unless_it_is_that_of_open_iscsi(void **state)
{
	struct fixture *fixture = *state;

	fixture->host_name_file = write_file(fixture, "InitiatorName=iqn.2026-01.org.example:a\n");
	start_first(fixture);
	assert_string_equal(set_name_to(fixture, "iqn.2026-01.org.example:B"),
			    "iqn.2026-01.org.example:b");
	write_file(fixture, "InitiatorName=iqn.2026-01.org.example:B\n");
	assert_string_equal(set_name_to(fixture, "iqn.2026-01.org.example:B"),
			    "iqn.2026-01.org.example:b");
	write_file(fixture, "InitiatorName=iqn.2026-01.org.example:C\n");
	assert_string_equal(set_name_to(fixture, "iqn.2026-01.org.example:C"),
			    "iqn.2026-01.org.example:C");
	fixture_log_in(fixture, NULL);
	assert_int_equal(status_of(fixture).sessions_up, 4);
}

static void name_is_generated_once(void **state)
{
	struct fixture *fixture = *state;
	char first[ISCSI_NAME_SIZE];

	fixture->host_name_file = write_file(fixture, "GenerateName=yes\n");
	start_first(fixture);
	strcpy(first, manager_node_name(fixture->manager));
	assert_int_equal(iscsi_name_check(first, NULL), 0);
	fixture_restart(fixture);
	assert_string_equal(manager_node_name(fixture->manager), first);
}

static void an_unusable_name_is_replaced(void **state)
{
	struct fixture *fixture = *state;

	fixture->host_name_file = write_file(fixture,
					     "InitiatorName=iqn.2026-01.org.example:my/host\n");
	start_first(fixture);
	assert_int_equal(iscsi_name_check(manager_node_name(fixture->manager), NULL), 0);
}

/*
 * Targets may know the host by a name in a file that only root can read. A read error is therefore
 * worth a warning, unlike a missing file.
 */
static void missing_and_unreadable_name_files_differ(void **state)
{
	char name[ISCSI_NAME_SIZE];
	struct fault fault = { 0 };

	assert_int_equal(host_name_read("/dev/none", name, &fault), -ENOENT);
	assert_int_equal(host_name_read("/dev/null/none", name, &fault), -ENOTDIR);
}

/* ---- clones ---- */

#define TEMPLATE "iqn.2026-01.org.example:template"

static void start_clone(struct fixture *fixture, const char *name_in_file)
{
	char line[128];

	snprintf(line, sizeof(line), "InitiatorName=%s\n", name_in_file);
	fixture->host_name_file = write_file(fixture, line);
	fixture_restart_changed(fixture, "UPDATE node SET name = '" TEMPLATE
					 "', machine = 'other', host = 'other'; "
					 "UPDATE logins SET initiator_name = '" TEMPLATE "'");
}

static void clone_without_logins_gets_a_new_name(void **state)
{
	struct fixture *fixture = *state;

	start_clone(fixture, TEMPLATE);
	assert_string_not_equal(manager_node_name(fixture->manager), TEMPLATE);
	assert_int_equal(problem_count(fixture), 0);
	start_clone(fixture, "iqn.2026-01.org.example:regenerated");
	assert_string_equal(manager_node_name(fixture->manager),
			    "iqn.2026-01.org.example:regenerated");
}

static void copy_with_logins_is_reported_until_its_name_is_confirmed(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &(struct manager_login_options){ .persistent = true });
	start_clone(fixture, "iqn.2026-01.org.example:regenerated");
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_string_equal(manager_node_name(fixture->manager), TEMPLATE);
	assert_non_null(strstr(problem_field(fixture, 0, "hint"), "node set --name " TEMPLATE));
	assert_int_equal(manager_node_set_name(fixture->manager, TEMPLATE, NULL, NULL), 0);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(problem_count(fixture), 0);
}

/* ---- per-login initiator names ---- */

#define LOGIN_INITIATOR "iqn.2026-01.org.example:pool"

static int log_in_as(struct fixture *fixture, const char *initiator)
{
	const struct manager_login_options options = { .initiator = initiator };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };
	const int code = manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &options, &reply,
				       &fault);

	if (code == 0)
		fixture_wait(fixture, &result);
	return code;
}

static void per_login_name_survives_reconnect_and_reboot(void **state)
{
	const struct manager_login_options own = { .initiator = "iqn.2026-01.org.example:Pool",
						   .persistent = true };
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &own);
	assert_string_equal(fixture_session_field(fixture, 1, "initiator"), LOGIN_INITIATOR);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture_session_field(fixture, 1, "initiator"), LOGIN_INITIATOR);
	reboot(fixture);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture_session_field(fixture, 1, "initiator"), LOGIN_INITIATOR);
	assert_string_equal(fixture_session_field(fixture, 1, "initiator_override"),
			    LOGIN_INITIATOR);
	assert_string_equal(fixture_json_field(manager_describe_persistents(fixture->manager),
					       "/0/initiator_override"),
			    LOGIN_INITIATOR);
}

static void login_with_other_name_than_its_session_is_refused(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &(struct manager_login_options){ .initiator = LOGIN_INITIATOR });
	assert_int_equal(log_in_as(fixture, LOGIN_INITIATOR), 0);
	assert_int_equal(log_in_as(fixture, NULL), 0);
	assert_int_equal(log_in_as(fixture, ""), -EOPNOTSUPP);
	assert_int_equal(log_in_as(fixture, LOGIN_INITIATOR "2"), -EOPNOTSUPP);
	assert_int_equal(log_in_as(fixture, "no name"), -EINVAL);
	assert_string_equal(fixture_session_field(fixture, 1, "initiator"), LOGIN_INITIATOR);
}

static void explicit_login_name_overrides_the_stored_one(void **state)
{
	const struct manager_session_selector all = { .all = true };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, &(struct manager_login_options){ .initiator = LOGIN_INITIATOR,
								 .persistent = true });
	assert_int_equal(manager_logout(fixture->manager, &all, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(log_in_as(fixture, ""), 0);
	reboot(fixture);
	fixture_run(fixture, has_four_up);
	assert_string_equal(fixture_session_field(fixture, 5, "initiator"),
			    manager_node_name(fixture->manager));
}

/* Many hosts share a host name such as localhost, but must get different initiator names. */
static void generated_names_are_unique(void **state)
{
	char names[2][ISCSI_NAME_SIZE];
	struct fault fault = { 0 };

	(void)state;
	for (size_t i = 0; i < 2; i++)
		assert_int_equal(host_name_generate(names[i], &fault), 0);
	assert_memory_equal(names[0], "iqn.", 4);
	assert_string_not_equal(names[0], names[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(open_iscsi_name_is_imported_on_first_start_only),
		ROW(typed_name_is_folded_unless_it_is_that_of_open_iscsi),
		ROW(name_is_generated_once),
		ROW(clone_without_logins_gets_a_new_name),
		ROW(copy_with_logins_is_reported_until_its_name_is_confirmed),
		ROW(an_unusable_name_is_replaced),
		ROW(per_login_name_survives_reconnect_and_reboot),
		ROW(login_with_other_name_than_its_session_is_refused),
		ROW(explicit_login_name_overrides_the_stored_one),
		cmocka_unit_test(missing_and_unreadable_name_files_differ),
		cmocka_unit_test(generated_names_are_unique),
	};

	return cmocka_run_group_tests_name("manager name", tests, NULL, NULL);
}
