/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Error messages, and the prefixes that callers add to them. */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>
#include <errno.h>

#include "base/fault.h"

static void a_layer_puts_its_words_in_front(void **state)
{
	struct fault fault = { 0 };

	assert_int_equal(fault_set(&fault, -EIO, "read of %u bytes failed", 48), -EIO);
	assert_int_equal(fault_prefix(&fault, "portal %s", "10.0.0.7"), -EIO);
	assert_string_equal(fault.text, "portal 10.0.0.7: read of 48 bytes failed");
	assert_int_equal(fault.code, -EIO);
}

static void the_longest_text_still_ends(void **state)
{
	struct fault fault = { 0 };

	fault_set(&fault, -EIO, "%0*d", FAULT_TEXT_MAX - 1, 7);
	assert_int_equal(strlen(fault.text), FAULT_TEXT_MAX - 1);
	fault_prefix(&fault, "high");
	assert_int_equal(strlen(fault.text), FAULT_TEXT_MAX - 1);
	assert_memory_equal(fault.text, "high: 000", 9);
}

static void a_prefix_may_fill_it_all(void **state)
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

static void without_a_fault_the_code_is_enough(void **state)
{
	assert_int_equal(fault_set(NULL, -EPROTO, "unseen"), -EPROTO);
	assert_int_equal(fault_prefix(NULL, "unseen"), -EIO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_layer_puts_its_words_in_front),
		cmocka_unit_test(the_longest_text_still_ends),
		cmocka_unit_test(a_prefix_may_fill_it_all),
		cmocka_unit_test(without_a_fault_the_code_is_enough),
	};

	return cmocka_run_group_tests_name("fault", tests, NULL, NULL);
}
