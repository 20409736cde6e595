/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"

#include "control/access.h"

#define DAEMON 900
#define GROUP 800

struct row {
	const char *name;
	bool has_group;
	bool unprivileged_status;
	uid_t uid;
	gid_t gid;
	gid_t second_group;
	enum access_level level;
};

static const struct row rows[] = {
	{ .name = "root has full access",
	  .uid = 0,
	  .gid = 0,
	  .second_group = 0,
	  .level = ACCESS_ALL },
	{ .name = "the daemon's user has full access",
	  .uid = DAEMON,
	  .gid = 5,
	  .second_group = 5,
	  .level = ACCESS_ALL },
	{ .name = "other users have no access",
	  .has_group = true,
	  .uid = 1000,
	  .gid = 1000,
	  .second_group = 1000,
	  .level = ACCESS_NONE },
	{ .name = "other users have read access with allow-unprivileged-status",
	  .has_group = true,
	  .unprivileged_status = true,
	  .uid = 1000,
	  .gid = 1000,
	  .second_group = 1000,
	  .level = ACCESS_READ },
	{ .name = "control group as primary group gives control access",
	  .has_group = true,
	  .uid = 1000,
	  .gid = GROUP,
	  .second_group = 1000,
	  .level = ACCESS_CONTROL },
	{ .name = "control group as supplementary group gives control access",
	  .has_group = true,
	  .uid = 1000,
	  .gid = 1000,
	  .second_group = GROUP,
	  .level = ACCESS_CONTROL },
	{ .name = "the group ID is ignored if no control group is set",
	  .uid = 1000,
	  .gid = GROUP,
	  .second_group = GROUP,
	  .level = ACCESS_NONE },
	{ .name = "group 0 is not the control group",
	  .has_group = true,
	  .uid = 1000,
	  .gid = 0,
	  .second_group = 0,
	  .level = ACCESS_NONE },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	const struct access_rule rule = { .daemon_uid = DAEMON,
					  .group = GROUP,
					  .has_group = row->has_group,
					  .unprivileged_status = row->unprivileged_status };
	const gid_t groups[] = { 7, row->second_group };
	const struct access_peer peer = { row->uid, row->gid, groups, ARRAY_SIZE(groups) };

	assert_int_equal(access_decide(&rule, &peer), row->level);
}

static void access_uses_socket_peer_credentials(void **state)
{
	const struct access_rule rule = { .daemon_uid = geteuid() };
	enum access_level level = ACCESS_NONE;
	struct fault fault = { 0 };
	uid_t uid = (uid_t)-1;
	int fds[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	assert_int_equal(access_of_socket(&rule, fds[0], &level, &uid, &fault), 0);
	assert_int_equal(level, ACCESS_ALL);
	assert_int_equal(uid, geteuid());
	close(fds[0]);
	close(fds[1]);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = {
		[ARRAY_SIZE(rows)] = cmocka_unit_test(access_uses_socket_peer_credentials),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("control access", tests, NULL, NULL);
}
