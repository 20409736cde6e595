/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which daemon instance may lock the run directory. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/fault.h"

#include "daemon/run-lock.h"

static const struct row {
	const char *name;
	enum run_lock_role first;
	bool first_keeps_lock;
	enum run_lock_role second;
	int code;
} rows[] = {
	{ "a second daemon is refused", RUN_LOCK_PLAIN, true, RUN_LOCK_PLAIN, -EBUSY },
	{ "a successor replaces only an early-boot instance", RUN_LOCK_PLAIN, true,
	  RUN_LOCK_SUCCESSOR, -EBUSY },
	{ "a daemon can restart", RUN_LOCK_SUCCESSOR, false, RUN_LOCK_PLAIN, 0 },
	{ "an early-boot instance can restart", RUN_LOCK_EARLY, false, RUN_LOCK_EARLY, 0 },
	{ "an early-boot instance cannot start after its successor", RUN_LOCK_SUCCESSOR, false,
	  RUN_LOCK_EARLY, -EALREADY },
	{ "an early-boot instance cannot start after a normal daemon", RUN_LOCK_PLAIN, false,
	  RUN_LOCK_EARLY, -EALREADY },
};

static void remove_dir(const char *dir)
{
	static const char *const files[] = { "pathd.lock", "has-run", "" };
	char path[64];

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		snprintf(path, sizeof(path), "%s/%s", dir, files[i]);
		remove(path);
	}
}

static void check_row(void **state)
{
	const struct row *row = *state;
	char dir[] = "/tmp/pathd-lock.XXXXXX";
	struct fault fault = { 0 };
	int first, second;

	assert_non_null(mkdtemp(dir));
	first = run_lock_take(dir, row->first, &fault);
	if (!row->first_keeps_lock)
		close(first);
	second = run_lock_take(dir, row->second, &fault);
	if (row->first_keeps_lock)
		close(first);
	if (second >= 0)
		close(second);
	remove_dir(dir);
	assert_true(first >= 0);
	assert_int_equal(second < 0 ? second : 0, row->code);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("run lock", tests, NULL, NULL);
}
