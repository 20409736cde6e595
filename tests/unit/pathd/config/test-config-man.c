/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks that pathd.conf(5) matches the option table. The page must list every option in its
 * section, with its default, its values and when it takes effect, and no other options. Also checks
 * that the installed example file is valid and changes no default.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "config/config.h"

static char *read_source(const char *path)
{
	char *text = calloc(1, 131072);
	char whole[512];
	FILE *file;

	snprintf(whole, sizeof(whole), "%s/%s", SOURCE_ROOT, path);
	file = fopen(whole, "re");
	if (!file)
		fail_msg("cannot open %s", path);
	assert_true(fread(text, 1, 131071, file) < 131071);
	fclose(file);
	return text;
}

/* Returns the man page with each `\-` replaced by `-`, and each `\(ti` by `~`. */
static char *read_page(void)
{
	char *text = read_source("docs/man/pathd.conf.5");
	char *to = text;

	for (const char *from = text; *from; from++) {
		if (strncmp(from, "\\(ti", 4) == 0) {
			*to++ = '~';
			from += 3;
		} else if (from[0] != '\\' || from[1] != '-') {
			*to++ = *from;
		}
	}
	*to = '\0';
	return text;
}

/* Returns a copy of the text between the section's heading and the next heading. */
static char *section_of(const char *page, const char *section)
{
	char heading[64];
	const char *start;
	const char *end;

	snprintf(heading, sizeof(heading), "\n.SH [%s]\n", section);
	start = strstr(page, heading);
	if (!start)
		fail_msg("the man page has no section [%s]", section);
	start += strlen(heading) - 1;
	end = strstr(start, "\n.SH ");
	assert_non_null(end);
	return strndup(start, (size_t)(end - start) + 1);
}

static void expect(const struct config_option_info *info, const char *entry, const char *what)
{
	if (!strstr(entry, what))
		fail_msg("[%s] %s: missing from the man page: %s", info->section, info->key, what);
}

static void check_option(const char *page, const struct config_option_info *info)
{
	cleanup(freep) char *section = section_of(page, info->section);
	char text[512];
	char *entry;
	char *end;

	snprintf(text, sizeof(text), "\n.TP\n.BR %s \" =%s%s\"\n", info->key,
		 info->default_value[0] ? " " : "", info->default_value);
	expect(info, section, text);
	entry = strstr(section, text) + strlen(text);
	end = strstr(entry, "\n.TP\n");
	if (end)
		end[1] = '\0';
	snprintf(text, sizeof(text), "\nValues: %s.%s%s\n", info->values,
		 info->live ? "" : " At start only.",
		 !info->plane                         ? ""
		 : strcmp(info->plane, "kernel") == 0 ? " Kernel plane only."
						      : " Engine plane only.");
	expect(info, entry, text);
}

static void man_page_documents_every_option(void **state)
{
	cleanup(freep) char *page = read_page();
	struct config_option_info info;
	size_t count = 0;
	size_t described = 0;

	for (; config_option_at(count, &info); count++)
		check_option(page, &info);
	for (const char *at = page; (at = strstr(at, "\nValues: ")); at++)
		described++;
	assert_int_equal(described, count);
}

static void example_file_keeps_all_defaults(void **state)
{
	cleanup(freep) char *text = read_source("packaging/pathd.conf");
	cleanup(config_freep) struct config *example = NULL;
	cleanup(config_freep) struct config *none = config_new();
	struct fault fault = { 0 };

	if (config_load_text("pathd.conf", text, &example, &fault) < 0)
		fail_msg("%s", fault.text);
	assert_memory_equal(example, none, sizeof(*example));
}

/* The example file must still be valid when its commented-out options are enabled. */
static void uncommented_example_file_is_valid(void **state)
{
	cleanup(freep) char *text = read_source("packaging/pathd.conf");
	cleanup(config_freep) struct config *config = NULL;
	struct fault fault = { 0 };

	for (char *at = text; *at; at++)
		if (at[0] == '\n' && at[1] == '#' && at[2] != ' ')
			at[1] = ' ';
	if (config_load_text("pathd.conf", text, &config, &fault) < 0)
		fail_msg("%s", fault.text);
	assert_int_equal(config->device_count, 1);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(man_page_documents_every_option),
		cmocka_unit_test(example_file_keeps_all_defaults),
		cmocka_unit_test(uncommented_example_file_is_valid),
	};

	return cmocka_run_group_tests_name("config man page", tests, NULL, NULL);
}
