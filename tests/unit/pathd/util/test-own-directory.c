/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which run and state directories a daemon accepts if it runs as root. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/fault.h"
#include "util/own-directory.h"

static const struct row {
	const char *name;
	const char *command; /* changes the directory "own" */
	const char *error;   /* NULL: the directory is accepted */
} rows[] = {
	{ "files of root are accepted", "touch own/file own/early/conf.d/file", NULL },
	{ "a missing directory is accepted", "rm -r own", NULL },
	{ "the directory itself may be a link", "mv own real && ln -s real own", NULL },
	{ "the group root may write", "chgrp 0 own && chmod g+w own", NULL },
	{ "a directory of another user is refused", "chown 65534 own", "/own belongs to" },
	{ "a link to such a directory is refused",
	  "mv own real && chown 65534 real && ln -s real own", "/own belongs to" },
	{ "a file of another user is refused", "touch own/file && chown 65534 own/file",
	  "/file belongs to" },
	{ "a world-writable directory is refused", "chmod 1777 own", "/own is writable" },
	{ "a directory that another group can write is refused",
	  "chgrp 65534 own/early && chmod g+w own/early", "/early is writable" },
	{ "a world-writable file is refused", "touch own/file && chmod 666 own/file",
	  "/file is writable" },
	{ "a link is refused", "ln -s /none own/history", "/history is a symbolic link" },
	{ "a link in a subdirectory is refused", "ln -s /none own/early/conf.d/a.conf",
	  "/a.conf is a symbolic link" },
	{ "a FIFO is refused", "mkfifo own/run-state", "/run-state is a FIFO" },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	char dir[] = "/tmp/pathd-test-own-XXXXXX";
	struct fault fault = { 0 };
	char text[300];
	int result;

	if (geteuid() != 0)
		skip();
	assert_non_null(mkdtemp(dir));
	snprintf(text, sizeof(text), "cd %s && umask 022 && mkdir -p own/early/conf.d && %s", dir,
		 row->command);
	assert_int_equal(system(text), 0);
	snprintf(text, sizeof(text), "%s/own", dir);
	result = own_directory_check(text, &fault);
	snprintf(text, sizeof(text), "rm -rf %s", dir);
	assert_int_equal(system(text), 0);
	assert_int_equal(result, row->error ? -EPERM : 0);
	assert_non_null(strstr(fault.text, row->error ?: ""));
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[i] = (struct CMUnitTest){ .name = rows[i].name,
						.test_func = check_row,
						.initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("own directory", tests, NULL, NULL);
}
