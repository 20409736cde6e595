/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests where messages and trees are wrapped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathctl/cli/context.h"
#include "pathctl/cli/tree.h"
#include "pathctl/cli/wrap.h"

static void as_line(const struct screen *screen, const char *text)
{
	print_line(screen, "%s", text);
}

static void as_note(const struct screen *screen, const char *text)
{
	tree_note(screen, "", "label", text);
}

static void as_two_rows(const struct screen *screen, const char *text)
{
	assert_string_equal(tree_rows(screen, "", text, 2), "");
}

static const struct row {
	const char *name;
	void (*print)(const struct screen *screen, const char *text);
	unsigned int width;
	const char *text;
	const char *expected;
} rows[] = {
	{ "a pipe gets one line", as_line, 0, "one two three", "one two three\n" },
	{ "a line may fill the terminal", as_line, 13, "one two thrée", "one two thrée\n" },
	{ "a longer line is wrapped between words", as_line, 12, "one two three four",
	  "one two\n    three\n    four\n" },
	{ "a long word is not split", as_line, 8, "  a-long-name b", "  a-long-name\n    b\n" },
	{ "a command stays on one line", as_line, 22, "then run `pathctl map list`",
	  "then run\n    `pathctl map list`\n" },
	{ "a command that fits on no line is wrapped", as_line, 16, "run `pathctl map list`",
	  "run `pathctl map\n    list`\n" },
	{ "control characters are replaced", as_line, 80, "a\033b\nc", "a?b?c\n" },
	{ "a note of a tree continues below its text", as_note, 20, "one two three",
	  "│  label     one two\n│            three\n" },
	{ "a row of a tree is wrapped between cells", as_two_rows, 14, "a  b c  d e f\ng    h i  j",
	  "├─ a  b c\n│    d e f\n└─ g    h i  j\n" },
	{ "colours take no space in a row", as_two_rows, 7, "\033[31ma  b\033[0m\nc  d",
	  "├─ \033[31ma  b\033[0m\n└─ c  d\n" },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct screen screen = { .utf8 = true, .width = row->width };
	char *output = NULL;
	size_t length;

	screen.out = open_memstream(&output, &length);
	row->print(&screen, row->text);
	fclose(screen.out);
	assert_string_equal(output, row->expected);
	free(output);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("pathctl wrap", tests, NULL, NULL);
}
