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
#include "pathd/state/host-name.h"

#include "manager-rig-checks.h"

/*
 * Write an initiatorname.iscsi file in open-iscsi's format. It is removed with the state directory.
 */
static const char *write_file(struct rig *rig, const char *text)
{
	static char path[96];
	FILE *file;

	snprintf(path, sizeof(path), "%s/initiatorname.iscsi", rig->state_dir);
	file = fopen(path, "w");
	assert_non_null(file);
	fputs(text, file);
	fclose(file);
	return path;
}

/* Restart the manager without a stored name, as on the first start. */
static void start_first(struct rig *rig)
{
	rig_restart_changed(rig, "UPDATE node SET name = ''");
}

static void a_host_keeps_the_name_it_has(void **state)
{
	struct rig *rig = *state;

	rig->host_name_file = write_file(rig, "## do not edit\n#InitiatorName=iqn.2026-01.org.example:old\n"
					      "InitiatorName=iqn.2026-01.org.example:Host \r\n");
	start_first(rig);
	assert_string_equal(manager_node_name(rig->manager), "iqn.2026-01.org.example:host");
	write_file(rig, "InitiatorName=iqn.2026-01.org.example:other\n");
	rig_restart(rig);
	assert_string_equal(manager_node_name(rig->manager), "iqn.2026-01.org.example:host");
}

static void a_name_is_made_once(void **state)
{
	struct rig *rig = *state;
	char first[ISCSI_NAME_SIZE];

	rig->host_name_file = write_file(rig, "GenerateName=yes\n");
	start_first(rig);
	strcpy(first, manager_node_name(rig->manager));
	assert_int_equal(iscsi_name_check(first, NULL), 0);
	rig_restart(rig);
	assert_string_equal(manager_node_name(rig->manager), first);
}

static void an_unusable_name_is_replaced(void **state)
{
	struct rig *rig = *state;

	rig->host_name_file = write_file(rig, "InitiatorName=iqn.2026-01.org.example:my_host\n");
	start_first(rig);
	assert_int_equal(iscsi_name_check(manager_node_name(rig->manager), NULL), 0);
}

/*
 * Targets may know the host by a name in a file that only root can read. A read error is therefore
 * worth a warning, unlike a missing file.
 */
static void no_name_is_not_one_that_cannot_be_read(void **state)
{
	char name[ISCSI_NAME_SIZE];
	struct fault fault = { 0 };

	assert_int_equal(host_name_read("/dev/none", name, &fault), -ENOENT);
	assert_int_equal(host_name_read("/dev/null/none", name, &fault), -ENOTDIR);
}

static void a_name_that_targets_know_stays(void **state)
{
	struct rig *rig = *state;

	rig->host_name_file = write_file(rig, "InitiatorName=iqn.2026-01.org.example:host\n");
	rig_log_in(rig, NULL);
	rig_restart_changed(rig, "UPDATE node SET name = '';"
				 "UPDATE isids SET initiator_name = 'iqn.2026-01.io.pathd:node1'");
	assert_string_equal(manager_node_name(rig->manager), "iqn.2026-01.io.pathd:node1");
}

/* ---- per-login initiator names ---- */

#define OWN "iqn.2026-01.org.example:pool"

static int log_in_as(struct rig *rig, const char *initiator)
{
	const struct manager_login_options options = { .initiator = initiator };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };
	const int code = manager_login(rig->manager, RIG_TARGET, NULL, 0, &options, &reply, &fault);

	if (code == 0)
		rig_wait(rig, &answer);
	return code;
}

static void a_login_keeps_a_name_of_its_own(void **state)
{
	const struct manager_login_options own = { .initiator = "iqn.2026-01.org.example:Pool",
						   .persistent = true };
	struct rig *rig = *state;

	rig_log_in(rig, &own);
	assert_string_equal(rig_session_told(rig, 1, "initiator"), OWN);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_four_up);
	assert_string_equal(rig_session_told(rig, 1, "initiator"), OWN);
	reboot(rig);
	rig_run(rig, has_four_up);
	assert_string_equal(rig_session_told(rig, 1, "initiator"), OWN);
	assert_string_equal(rig_session_told(rig, 1, "own_initiator"), OWN);
	assert_string_equal(rig_told(manager_describe_persistents(rig->manager), "/0/own_initiator"),
			    OWN);
}

static void no_session_is_taken_for_that_of_another_name(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &(struct manager_login_options){ .initiator = OWN });
	assert_int_equal(log_in_as(rig, OWN), 0);
	assert_int_equal(log_in_as(rig, NULL), 0);
	assert_int_equal(log_in_as(rig, ""), -EOPNOTSUPP);
	assert_int_equal(log_in_as(rig, OWN "2"), -EOPNOTSUPP);
	assert_int_equal(log_in_as(rig, "no name"), -EINVAL);
	assert_string_equal(rig_session_told(rig, 1, "initiator"), OWN);
}

static void what_a_login_says_comes_before_a_stored_name(void **state)
{
	const struct manager_which all = { .all = true };
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, &(struct manager_login_options){ .initiator = OWN, .persistent = true });
	assert_int_equal(manager_logout(rig->manager, &all, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(log_in_as(rig, ""), 0);
	reboot(rig);
	rig_run(rig, has_four_up);
	assert_string_equal(rig_session_told(rig, 5, "initiator"), manager_node_name(rig->manager));
}

/* Many hosts share a host name such as localhost, but must get different initiator names. */
static void no_two_names_are_alike(void **state)
{
	char names[2][ISCSI_NAME_SIZE];
	struct fault fault = { 0 };

	(void)state;
	if (iscsi_name_of_host("localhost.localdomain", 2026, 12, names[0], NULL) == 0)
		fail_msg("a name that many hosts have is used");
	for (size_t i = 0; i < 2; i++)
		assert_int_equal(host_name_make(names[i], &fault), 0);
	if (strncmp(names[0], "naa.", 4) == 0)
		assert_string_not_equal(names[0], names[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_host_keeps_the_name_it_has),
		ROW(a_name_is_made_once),
		ROW(an_unusable_name_is_replaced),
		ROW(a_name_that_targets_know_stays),
		ROW(a_login_keeps_a_name_of_its_own),
		ROW(no_session_is_taken_for_that_of_another_name),
		ROW(what_a_login_says_comes_before_a_stored_name),
		cmocka_unit_test(no_name_is_not_one_that_cannot_be_read),
		cmocka_unit_test(no_two_names_are_alike),
	};

	return cmocka_run_group_tests_name("manager name", tests, NULL, NULL);
}
