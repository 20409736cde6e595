/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Which characters of untrusted text may be printed to a terminal. */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>

#include "base/array.h"
#include "base/utf8.h"

struct row {
	const char *name;
	const char *text;
	size_t length;
};

static const struct row rows[] = {
	{ "end of string", "", 0 },
	{ "a letter", "a", 1 },
	{ "first printable ASCII character", " ", 1 },
	{ "last C0 control", "\x1f", 0 },
	{ "last printable ASCII character", "~", 1 },
	{ "delete", "\x7f", 0 },
	{ "an escape", "\x1b[2J", 0 },
	{ "two bytes", "\xc3\xa9", 2 },
	{ "the last C1 control", "\xc2\x9f", 0 },
	{ "first character after the C1 controls", "\xc2\xa0", 2 },
	{ "overlong two-byte slash", "\xc0\xaf", 0 },
	{ "three bytes", "\xe2\x82\xac", 3 },
	{ "overlong three-byte slash", "\xe0\x80\xaf", 0 },
	{ "last code point before the surrogates", "\xed\x9f\xbf", 3 },
	{ "a surrogate", "\xed\xa0\x80", 0 },
	{ "four bytes", "\xf0\x9f\x98\x80", 4 },
	{ "overlong four-byte sequence", "\xf0\x8f\xbf\xbf", 0 },
	{ "highest code point", "\xf4\x8f\xbf\xbf", 4 },
	{ "beyond the highest code point", "\xf4\x90\x80\x80", 0 },
	{ "lone continuation byte", "\x80", 0 },
	{ "truncated sequence", "\xe2\x82", 0 },
	{ "last code point before the zero-width characters", "\xe2\x80\x8a", 3 },
	{ "zero-width space", "\xe2\x80\x8b", 0 },
	{ "a left-to-right mark", "\xe2\x80\x8e", 0 },
	{ "a right-to-left mark", "\xe2\x80\x8f", 0 },
	{ "a hyphen", "\xe2\x80\x90", 3 },
	{ "an ellipsis", "\xe2\x80\xa6", 3 },
	{ "a line separator", "\xe2\x80\xa8", 0 },
	{ "left-to-right embedding", "\xe2\x80\xaa", 0 },
	{ "a right-to-left override", "\xe2\x80\xae", 0 },
	{ "first code point after the directional overrides", "\xe2\x80\xaf", 3 },
	{ "left-to-right isolate", "\xe2\x81\xa6", 0 },
	{ "pop directional isolate", "\xe2\x81\xa9", 0 },
	{ "an Arabic letter mark", "\xd8\x9c", 0 },
	{ "an Arabic letter", "\xd8\xa7", 2 },
	{ "a byte order mark", "\xef\xbb\xbf", 0 },
	{ "tag character", "\xf3\xa0\x81\x81", 0 },
};

static void check_row(void **state)
{
	const struct row *row = *state;

	assert_int_equal(utf8_printable(row->text), row->length);
}

static void unprintable_bytes_are_replaced_in_place(void **state)
{
	char text[] = "caf\xc3\xa9 \x1b[2J\xe2\x80\xae\xff\xe2\x82";

	utf8_clean(text);
	assert_string_equal(text, "caf\xc3\xa9 ?[2J??????");
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = {
		[ARRAY_SIZE(rows)] = cmocka_unit_test(unprintable_bytes_are_replaced_in_place),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("utf8", tests, NULL, NULL);
}
