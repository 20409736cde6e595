/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for the parser and the formatter of numbers, durations and sizes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/quantity.h"

#define REJECTED UINT64_MAX

static const struct row {
	const char *text;
	enum quantity_unit unit;
	uint64_t value;
} rows[] = {
	{ "500ms", QUANTITY_MS, 500 },
	{ "30s", QUANTITY_MS, 30000 },
	{ "30 s", QUANTITY_MS, 30000 },
	{ "15min", QUANTITY_S, 900 },
	{ "1h", QUANTITY_S, 3600 },
	{ "1d", QUANTITY_S, 86400 },
	{ "2ms", QUANTITY_US, 2000 },
	{ "2000ms", QUANTITY_S, 2 },
	{ "1500ms", QUANTITY_S, REJECTED },
	{ "4MiB", QUANTITY_KIB, 4096 },
	{ "1GiB", QUANTITY_MIB, 1024 },
	{ "512B", QUANTITY_BYTES, 512 },
	{ "0", QUANTITY_MS, 0 },
	{ "0s", QUANTITY_MS, 0 },
	{ "30", QUANTITY_MS, REJECTED },
	{ "8", QUANTITY_NONE, 8 },
	{ "8s", QUANTITY_NONE, REJECTED },
	{ "8 ", QUANTITY_NONE, REJECTED },
	{ "4MiB", QUANTITY_MS, REJECTED },
	{ "4MB", QUANTITY_KIB, REJECTED },
	{ "2m", QUANTITY_MS, REJECTED },
	{ "1.5s", QUANTITY_MS, REJECTED },
	{ "-1s", QUANTITY_MS, REJECTED },
	{ "s", QUANTITY_MS, REJECTED },
	{ "", QUANTITY_NONE, REJECTED },
	{ "18446744073709551617", QUANTITY_NONE, REJECTED },
	{ "17179869185GiB", QUANTITY_MIB, REJECTED },
};

static void text_is_parsed_or_rejected(void **state)
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct quantity_range range = { rows[i].unit, 0, UINT32_MAX };
		uint64_t value = REJECTED;

		if (quantity_parse(rows[i].text, range, &value) != (rows[i].value != REJECTED) ||
		    value != rows[i].value)
			fail_msg("'%s' gives %" PRIu64, rows[i].text, value);
	}
}

static void range_includes_both_limits(void **state)
{
	const struct quantity_range range = { QUANTITY_MS, 100, 600000 };
	uint64_t value;

	assert_false(quantity_parse("0", range, &value));
	assert_false(quantity_parse("99ms", range, &value));
	assert_true(quantity_parse("100ms", range, &value));
	assert_true(quantity_parse("10min", range, &value));
	assert_false(quantity_parse("600001ms", range, &value));
	assert_string_equal(quantity_range_format(range).text, "100ms to 10min");
}

static void only_a_bare_number_other_than_zero_lacks_its_unit(void **state)
{
	assert_true(quantity_lacks_unit("30", QUANTITY_MS));
	assert_false(quantity_lacks_unit("30", QUANTITY_NONE));
	assert_false(quantity_lacks_unit("30s", QUANTITY_MS));
	assert_false(quantity_lacks_unit("0", QUANTITY_MS));
	assert_false(quantity_lacks_unit("", QUANTITY_MS));
}

static void formatted_value_is_short_and_parses_to_itself(void **state)
{
	assert_string_equal(quantity_format(900000, QUANTITY_MS).text, "15min");
	assert_string_equal(quantity_format(86400, QUANTITY_S).text, "24h");
	assert_string_equal(quantity_format(1500, QUANTITY_MS).text, "1500ms");
	assert_string_equal(quantity_format(4096, QUANTITY_KIB).text, "4MiB");
	for (enum quantity_unit unit = 0; unit < QUANTITY_UNITS; unit++)
		for (uint64_t value = 0; value <= 7200; value++) {
			const struct quantity_range range = { unit, value, value };
			uint64_t parsed;

			assert_true(
				quantity_parse(quantity_format(value, unit).text, range, &parsed));
		}
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(text_is_parsed_or_rejected),
		cmocka_unit_test(range_includes_both_limits),
		cmocka_unit_test(only_a_bare_number_other_than_zero_lacks_its_unit),
		cmocka_unit_test(formatted_value_is_short_and_parses_to_itself),
	};

	return cmocka_run_group_tests_name("quantity", tests, NULL, NULL);
}
