/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Error messages, and the prefixes that callers add to them. */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>
#include <errno.h>

#include "base/fault.h"

static void prefix_is_prepended_to_text(void **state)
{
	struct fault fault = { 0 };

	assert_int_equal(fault_set(&fault, -EIO, "read of %u bytes failed", 48), -EIO);
	assert_int_equal(fault_prefix(&fault, "portal %s", "10.0.0.7"), -EIO);
	assert_string_equal(fault.text, "portal 10.0.0.7: read of 48 bytes failed");
	assert_int_equal(fault.code, -EIO);
}

static void prefix_truncates_longest_text(void **state)
{
	struct fault fault = { 0 };

	fault_set(&fault, -EIO, "%0*d", FAULT_TEXT_MAX - 1, 7);
	assert_int_equal(strlen(fault.text), FAULT_TEXT_MAX - 1);
	fault_prefix(&fault, "high");
	assert_int_equal(strlen(fault.text), FAULT_TEXT_MAX - 1);
	assert_memory_equal(fault.text, "high: 000", 9);
}

static void oversized_prefix_is_truncated(void **state)
{
	struct fault fault = { 0 };

	fault_set(&fault, -EIO, "low");
	fault_prefix(&fault, "%0*d", 2 * FAULT_TEXT_MAX, 7);
	assert_int_equal(strlen(fault.text), FAULT_TEXT_MAX - 1);
	fault_set(&fault, -EIO, "low");
	fault_prefix(&fault, "%0*d", FAULT_TEXT_MAX - 4, 7);
	assert_int_equal(strlen(fault.text), FAULT_TEXT_MAX - 1);
	assert_string_equal(fault.text + FAULT_TEXT_MAX - 5, "7: l");
}

static void null_fault_still_returns_a_code(void **state)
{
	assert_int_equal(fault_set(NULL, -EPROTO, "unseen"), -EPROTO);
	assert_int_equal(fault_prefix(NULL, "unseen"), -EIO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(prefix_is_prepended_to_text),
		cmocka_unit_test(prefix_truncates_longest_text),
		cmocka_unit_test(oversized_prefix_is_truncated),
		cmocka_unit_test(null_fault_still_returns_a_code),
	};

	return cmocka_run_group_tests_name("fault", tests, NULL, NULL);
}
