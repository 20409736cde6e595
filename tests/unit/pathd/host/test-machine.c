/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests how hosts are distinguished from each other, using fake root directories. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "host/machine.h"

struct files {
	const char *uuid;
	const char *serial;
	const char *name;
	const char *state_dir;
};

static void read_files(const struct files *files, struct machine *out)
{
	char dir[] = "/tmp/pathd-test-machine-XXXXXX";
	char command[600];

	assert_non_null(mkdtemp(dir));
	snprintf(command, sizeof(command),
		 "cd %s && mkdir -p sys/class/dmi/id proc/sys/kernel && "
		 "echo '%s' >sys/class/dmi/id/product_uuid && "
		 "echo '%s' >sys/class/dmi/id/board_serial && "
		 "echo '%s' >proc/sys/kernel/hostname",
		 dir, files->uuid, files->serial, files->name);
	assert_int_equal(system(command), 0);
	machine_identify(dir, files->state_dir, out);
	snprintf(command, sizeof(command), "rm -rf %s", dir);
	assert_int_equal(system(command), 0);
}

#define UUID "9b1f0a52-7c6e-4f0b-8d11-5f0c2e7a9d34"
#define STATE_DIR "/var/lib/pathd"

struct row {
	const char *name;
	struct files first, second;
	bool differs;
};

static const struct row rows[] = {
	{ "the same host gets the same ID",
	  { UUID, "PF2X", "a", STATE_DIR },
	  { UUID, "PF2X", "a", STATE_DIR },
	  false },
	{ "a different serial number changes the ID",
	  { UUID, "PF2X", "a", STATE_DIR },
	  { UUID, "PF2Y", "a", STATE_DIR },
	  true },
	{ "a different host name changes the ID",
	  { UUID, "PF2X", "a", STATE_DIR },
	  { UUID, "PF2X", "b", STATE_DIR },
	  true },
	{ "a different state directory changes the ID",
	  { UUID, "PF2X", "a", STATE_DIR },
	  { UUID, "PF2X", "a", "/srv" },
	  true },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct machine first, second;

	read_files(&row->first, &first);
	read_files(&row->second, &second);
	assert_true(first.host[0] && second.host[0]);
	strcpy(first.id, "of one boot");
	strcpy(second.id, "of another");
	assert_int_equal(machine_differs(&first, &second), row->differs);
}

static void placeholder_dmi_values_are_ignored(void **state)
{
	static const char *const defaults[] = {
		"",
		"00000000-0000-0000-0000-000000000000",
		"FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF",
		"To be filled by O.E.M.",
		"Not Specified",
		"03000200-0400-0500-0006-000700080009",
	};
	struct machine machine;

	for (size_t i = 0; i < ARRAY_SIZE(defaults); i++) {
		read_files(&(struct files){ defaults[i], defaults[i], "a", STATE_DIR }, &machine);
		assert_string_equal(machine.host, "");
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[i] = (struct CMUnitTest){ .name = rows[i].name,
						.test_func = check_row,
						.initial_state = (void *)&rows[i] };
	tests[ARRAY_SIZE(rows)] =
		(struct CMUnitTest)cmocka_unit_test(placeholder_dmi_values_are_ignored);
	return cmocka_run_group_tests_name("machine", tests, NULL, NULL);
}
