/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Checks that the installed example file is valid and changes no default. */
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
		cmocka_unit_test(example_file_keeps_all_defaults),
		cmocka_unit_test(uncommented_example_file_is_valid),
	};

	return cmocka_run_group_tests_name("example configuration", tests, NULL, NULL);
}
