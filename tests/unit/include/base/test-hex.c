/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parsing and formatting of hexadecimal byte strings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/hex.h"

#define BYTES_MAX 4

struct row {
	const char *name;
	const char *text;
	ssize_t result;
};

static const struct row rows[] = {
	{ "nothing", "", 0 },
	{ "one byte", "a5", 1 },
	{ "mixed case", "aF09", 2 },
	{ "input fills the buffer", "00ff10ee", 4 },
	{ "input exceeds the buffer", "00ff10ee00", -EINVAL },
	{ "odd number of digits", "00f", -EINVAL },
	{ "character before '0'", "0/", -EINVAL },
	{ "character after 'f'", "g0", -EINVAL },
	{ "a space", "00 ff", -EINVAL },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	char text[2 * BYTES_MAX + 1];
	uint8_t bytes[BYTES_MAX];
	uint8_t again[BYTES_MAX];

	assert_int_equal(hex_parse(row->text, bytes, sizeof(bytes)), row->result);
	if (row->result < 0)
		return;
	hex_format(bytes, (size_t)row->result, text);
	assert_int_equal(hex_parse(text, again, sizeof(again)), row->result);
	assert_memory_equal(again, bytes, (size_t)row->result);
}

static void first_digit_is_high_nibble(void **state)
{
	uint8_t byte;

	assert_int_equal(hex_parse("1e", &byte, 1), 1);
	assert_int_equal(byte, 0x1e);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = {
		cmocka_unit_test(first_digit_is_high_nibble),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 1].name = rows[i].name;
		tests[i + 1].test_func = check_row;
		tests[i + 1].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("hex", tests, NULL, NULL);
}
