/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for the table of error causes. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "pathd/cause.h"

static void each_cause_has_one_unique_entry(void **state)
{
	const struct cause_row *row;
	unsigned int rows[CAUSE_COUNT] = { 0 };

	for (size_t i = 0; (row = cause_row_at(i)); i++) {
		const struct cause_row *other;

		rows[row->cause]++;
		for (size_t j = 0; j < i && (other = cause_row_at(j)); j++) {
			assert_string_not_equal(row->name, other->name);
			if (row->code != 0)
				assert_int_not_equal(row->code, other->code);
		}
		assert_true(i < CAUSE_ROWS_MAX);
	}
	for (size_t i = CAUSE_FROM_ERRNO + 1; i < CAUSE_COUNT; i++)
		if (rows[i] != 1)
			fail_msg("cause %zu has %u table entries, expected 1", i, rows[i]);
}

static void explicit_cause_overrides_errno(void **state)
{
	struct fault fault = { 0 };

	assert_int_equal(fault_set_cause(&fault, CAUSE_LOGIN_TOO_MANY, -ECONNREFUSED, "no"),
			 -ECONNREFUSED);
	assert_string_equal(cause_row(&fault)->name, "login-too-many");
	assert_int_equal(fault_prefix(&fault, "there"), -ECONNREFUSED);
	assert_string_equal(cause_row(&fault)->name, "login-too-many");
	/* fault_set() clears the previous cause. */
	fault_set(&fault, -ECONNREFUSED, "no");
	assert_string_equal(cause_row(&fault)->name, "connection-refused");
	fault_set(&fault, -EXDEV, "no");
	assert_string_equal(cause_row(&fault)->name, "failed");
}

static void hints_have_options_only_in_commands_or_parentheses(void **state)
{
	const struct cause_row *row;

	for (size_t i = 0; (row = cause_row_at(i)); i++)
		for (const char *at = row->hint; *at; at++) {
			if (strncmp(at, " (--", 4) == 0 || strncmp(at, " (`pathctl ", 11) == 0)
				at = strchr(at, ')');
			else if (*at == '`')
				at = strchr(at + 1, '`');
			else if (strncmp(at, "--", 2) == 0)
				fail_msg("the Cockpit page would show an option: %s", row->hint);
			assert_non_null(at);
		}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_cause_has_one_unique_entry),
		cmocka_unit_test(explicit_cause_overrides_errno),
		cmocka_unit_test(hints_have_options_only_in_commands_or_parentheses),
	};

	return cmocka_run_group_tests_name("cause", tests, NULL, NULL);
}
