/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/backoff.h"

static const struct backoff_rule rule = {
	.immediate = 2, .first_ms = 100, .max_ms = 500, .forget_ms = 1000
};

static void delay_doubles_from_the_immediate_attempts_to_the_limit(void **state)
{
	static const uint32_t delays_ms[] = { 0, 0, 100, 200, 400, 500, 500 };
	struct backoff backoff = { 0 };
	uint64_t now_ms = 5000;

	for (size_t i = 0; i < ARRAY_SIZE(delays_ms); i++) {
		assert_true(backoff_is_due(&backoff, now_ms));
		assert_int_equal(backoff_count(&backoff, &rule, now_ms), delays_ms[i]);
		assert_int_equal(backoff_at_limit(&backoff, &rule), delays_ms[i] == 500);
		now_ms += delays_ms[i];
		assert_false(backoff_is_due(&backoff, now_ms - 1));
	}
}

static void attempts_are_forgotten_only_after_a_quiet_period(void **state)
{
	struct backoff backoff = { .attempts = 9, .next_ms = 5000 }, copy = backoff;

	assert_int_equal(backoff_count(&backoff, &rule, 5999), 500);
	assert_int_equal(backoff_count(&copy, &rule, 6000), 0);
}

static void count_and_delay_do_not_overflow(void **state)
{
	const struct backoff_rule long_rule = { .first_ms = 3, .max_ms = UINT32_MAX };
	struct backoff backoff = { .attempts = UINT32_MAX };

	assert_int_equal(backoff_count(&backoff, &long_rule, 5000), UINT32_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(delay_doubles_from_the_immediate_attempts_to_the_limit),
		cmocka_unit_test(attempts_are_forgotten_only_after_a_quiet_period),
		cmocka_unit_test(count_and_delay_do_not_overflow),
	};

	return cmocka_run_group_tests_name("backoff", tests, NULL, NULL);
}
