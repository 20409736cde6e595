/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests table output on terminals of different widths, and when the output is not a terminal. */
#include <json-c/json.h>
#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathctl/cli/context.h"
#include "pathctl/cli/fields.h"
#include "lib/json.h"
#include "pathctl/cli/table.h"
#include "lib/text.h"

#define ROW(id, name, state, note)                                                              \
	"{\"id\":" id ",\"target\":\"" name "\",\"state\":\"" state "\",\"note\":\"" note "\"," \
	"\"stats\":{\"ios\":7}}"
#define LONG_NAME "iqn.2026-01.org.example.storage.array-17:volume-group-a.data" /* 60 characters */

static const struct table table = {
	.list = "rows",
	.type = "Session",
	.name = "id",
	.empty = "nothing",
	.failed = "gone failed",
	.degraded = "slow",
	.columns = {
		{ "ID", "id", cell_number, COLUMN_REQUIRED },
		{ "TARGET", "target", NULL, COLUMN_WRAPPED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "I/O COUNT", "stats.ios", cell_number, COLUMN_OPTIONAL },
		{ "NOTE", "note", NULL, COLUMN_NOTE },
		{ "WELL", "well", cell_yes, COLUMN_OPTIONAL },
	},
};

static const char rows_text[] = "{\"rows\":[" ROW("1", "a", "up", "") "," ROW(
	"2", "b", "slow", "x  y ") "," ROW("3", "c", "failed", "") "," ROW("4", "d", "up",
									   "\\u001b[2J") "]}";

/* Returns the printed table. The caller frees it. */
static char *print(const char *text, struct screen screen)
{
	struct json_object *reply = json_tokener_parse(text);
	char *output = NULL;
	size_t length;

	assert_non_null(reply);
	screen.utf8 = true;
	screen.out = open_memstream(&output, &length);
	table_print(&table, &screen, reply);
	fclose(screen.out);
	json_object_put(reply);
	return output;
}

static void check(const char *text, struct screen screen, const char *expected)
{
	char *output = print(text, screen);

	assert_string_equal(output, expected);
	free(output);
}

static void non_terminal_output_is_unwrapped_and_unsorted(void **state)
{
	check(rows_text, (struct screen){ 0 },
	      "ID  TARGET  STATE   I/O COUNT  NOTE  WELL\n"
	      "1   a       up              7  -     no\n"
	      "2   b       slow            7  x y   no\n"
	      "3   c       failed          7  -     no\n"
	      "4   d       up              7  ?[2J  no\n");
	check("{\"rows\":[]}", (struct screen){ 0 }, "nothing\n");
}

static void terminal_output_lists_failed_rows_first(void **state)
{
	check(rows_text, (struct screen){ .width = 80 },
	      "ID  TARGET  STATE   I/O COUNT  NOTE  WELL\n"
	      "3   c       failed          7  -     no\n"
	      "2   b       slow            7  x y   no\n"
	      "1   a       up              7  -     no\n"
	      "4   d       up              7  ?[2J  no\n");
}

static void wide_characters_take_two_columns(void **state)
{
	check("{\"rows\":[" ROW("1", "倉庫é", "up", "") "]}", (struct screen){ 0 },
	      "ID  TARGET  STATE  I/O COUNT  NOTE  WELL\n"
	      "1   倉庫é   up             7  -     no\n");
}

static void failed_rows_are_red(void **state)
{
	char *output = print(rows_text, (struct screen){ .width = 80, .colour = true });
	const char *red = strstr(output, "\x1b[31m3   c");

	assert_non_null(red);
	assert_non_null(strstr(output, "no\x1b[0m\n\x1b[1;33m2   b"));
	assert_null(strstr(strchr(red, '\n'), "\x1b[31m"));
	assert_non_null(strstr(output, "\n1   a"));
	free(output);
}

/* Asserts that all lines fit in @width and that the wrapped second column adds up to LONG_NAME. */
static void check_wrapped(const char *output, size_t width)
{
	char name[100] = "";
	char *copy = strdup(output);
	char *rest = NULL;
	size_t lines = 0;

	for (char *line = strtok_r(copy, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
		assert_true(text_width(line) <= width);
		if (lines++ > 0 && strlen(line) > 4)
			strncat(name, line + 4, strcspn(line + 4, " "));
	}
	assert_string_equal(name, LONG_NAME);
	free(copy);
}

static void long_names_are_wrapped_not_truncated(void **state)
{
	static const char text[] = "{\"rows\":[" ROW("1", LONG_NAME, "up", "") "]}";
	static const size_t widths[] = { 40, 79, 80 };

	for (size_t i = 0; i < ARRAY_SIZE(widths); i++) {
		char *output = print(text, (struct screen){ .width = (unsigned int)widths[i] });

		check_wrapped(output, widths[i]);
		free(output);
	}
}

static void optional_columns_are_dropped_from_the_right(void **state)
{
	check(rows_text, (struct screen){ .width = 41 },
	      "ID  TARGET  STATE   I/O COUNT  NOTE  WELL\n"
	      "3   c       failed          7  -     no\n"
	      "2   b       slow            7  x y   no\n"
	      "1   a       up              7  -     no\n"
	      "4   d       up              7  ?[2J  no\n");
	check("{\"rows\":[" ROW("1", "a", "up", "x") "]}", (struct screen){ .width = 39 },
	      "ID  TARGET  STATE  I/O COUNT  NOTE\n"
	      "1   a       up             7  x\n");
	check("{\"rows\":[" ROW("1", "a", "up", "x") "]}", (struct screen){ .width = 33 },
	      "ID  TARGET  STATE  NOTE\n"
	      "1   a       up     x\n");
}

#define LONG_NOTE "target returned login status 0x0301: service unavailable"

static void long_note_is_wrapped_between_words(void **state)
{
	check("{\"rows\":[" ROW("1", "iqn.2026-01.org.example:a", "up", LONG_NOTE) "]}",
	      (struct screen){ .width = 62 },
	      "ID  TARGET                     STATE  NOTE\n"
	      "1   iqn.2026-01.org.example:a  up     target returned login\n"
	      "                                      status 0x0301: service\n"
	      "                                      unavailable\n");
}

static void long_note_is_omitted_before_a_name_is_wrapped(void **state)
{
	check("{\"rows\":[" ROW("1", "iqn.2026-01.org.example:a", "up", LONG_NOTE) "]}",
	      (struct screen){ .width = 61 },
	      "ID  TARGET                     STATE  I/O COUNT  WELL\n"
	      "1   iqn.2026-01.org.example:a  up             7  no\n");
}

static void long_name_is_wrapped_after_punctuation(void **state)
{
	check("{\"rows\":[" ROW("1", LONG_NAME, "up", "") "]}",
	      (struct screen){ .width = 48, .columns = "id,target" },
	      "ID  TARGET\n"
	      "1   iqn.2026-01.org.example.storage.array-17:\n"
	      "    volume-group-a.data\n");
}

static void columns_are_chosen_by_name(void **state)
{
	check("{\"rows\":[" ROW("1", "a", "up", "x") "]}",
	      (struct screen){ .columns = "i/o-count,id,target" },
	      "I/O COUNT  ID  TARGET\n"
	      "7           1  a\n");
	check("{\"rows\":[" ROW("1", "a", "up", "x") "]}",
	      (struct screen){ .columns = "well,id", .width = 3 },
	      "WELL  ID\n"
	      "no     1\n");
}

/* Any field of the daemon's reply can be shown, even if it has no predefined column. */
static void interface_fields_can_be_selected_as_columns(void **state)
{
	static const struct {
		const char *type;
		const char *path;
		bool exists;
	} rows[] = {
		{ "Map", "state", true },
		{ "Map", "stats.ios", true },
		{ "Map", "no_path_timeout_ms", true },
		{ "Map", "stat", false },
		{ "Map", "stats", false },
		{ "Map", "stats.", false },
		{ "Map", "state.ios", false },
		{ "Session", "agreed.header_digest", true },
		{ "Session", "options", false },
		{ "Nothing", "state", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (fields_have(rows[i].type, rows[i].path, strlen(rows[i].path)) != rows[i].exists)
			fail_msg("unexpected result for column %s of type %s", rows[i].path,
				 rows[i].type);
	check("{\"rows\":[{\"id\":1,\"last_error\":\"gone\",\"agreed\":{\"data_digest\":true}},"
	      "{\"id\":2,\"last_error\":\"\"}]}",
	      (struct screen){ .columns = "agreed.data_digest,id,last_error" },
	      "AGREED DATA DIGEST  ID  LAST ERROR\n"
	      "true                 1  gone\n"
	      "-                    2  -\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(non_terminal_output_is_unwrapped_and_unsorted),
		cmocka_unit_test(terminal_output_lists_failed_rows_first),
		cmocka_unit_test(wide_characters_take_two_columns),
		cmocka_unit_test(failed_rows_are_red),
		cmocka_unit_test(long_names_are_wrapped_not_truncated),
		cmocka_unit_test(optional_columns_are_dropped_from_the_right),
		cmocka_unit_test(long_note_is_wrapped_between_words),
		cmocka_unit_test(long_note_is_omitted_before_a_name_is_wrapped),
		cmocka_unit_test(long_name_is_wrapped_after_punctuation),
		cmocka_unit_test(columns_are_chosen_by_name),
		cmocka_unit_test(interface_fields_can_be_selected_as_columns),
	};

	setlocale(LC_ALL, "C.UTF-8");
	return cmocka_run_group_tests_name("pathctl table", tests, NULL, NULL);
}
