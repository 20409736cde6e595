/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which names of device nodes are resolved, using a fake root directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "host/device-node.h"

/* Each refused name would lead to dev/dm-0 if the kernel resolved it. */
static const char files[] =
	"umask 022 && mkdir -p mnt dev/mapper dev/vg dev/shm dev/group && cd dev && touch dm-0 && "
	"chmod 1777 shm && chmod 775 group && ln -s ../dev/dm-0 ../mnt/link && ln -s ../mnt out && "
	"for dir in mapper shm group; do ln -s ../dm-0 $dir/one; done && ln -s mapper alias && "
	"ln -s /dev/mapper/one vg/absolute && ln -s /mnt/link vg/outside && ln -s loop loop";

static const struct row {
	const char *name;
	const char *node;
	bool resolves;
} rows[] = {
	{ "a node is found", "/dev/dm-0", true },
	{ "a relative link is followed", "/dev/mapper/one", true },
	{ "an absolute link into /dev is followed", "/dev/vg/absolute", true },
	{ "a link to a directory is followed", "/dev/alias/one", true },
	{ "dots within /dev are accepted", "/dev//./mapper/../dm-0", true },
	{ "a missing node is not found", "/dev/dm-1", false },
	{ "a directory is not a node", "/dev/mapper", false },
	{ "a node is not a directory", "/dev/dm-0/x", false },
	{ "a relative name is refused", "dm-0", false },
	{ "a name outside of /dev is refused", "/mnt/link", false },
	{ "a name that leaves /dev is refused", "/dev/../mnt/link", false },
	{ "a relative link that leaves /dev is refused", "/dev/out/link", false },
	{ "an absolute link that leaves /dev is refused", "/dev/vg/outside", false },
	{ "a world-writable directory is not entered", "/dev/shm/one", false },
	{ "a group-writable directory is not entered", "/dev/group/one", false },
	{ "a loop of links ends", "/dev/loop", false },
};

static char root[] = "/tmp/pathd-test-node-XXXXXX";

static int create_root(void **state)
{
	char command[600];

	if (!mkdtemp(root))
		return -1;
	snprintf(command, sizeof(command), "cd %s && %s", root, files);
	return system(command);
}

static int remove_root(void **state)
{
	char command[64];

	snprintf(command, sizeof(command), "rm -rf %s", root);
	return system(command);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	char path[PATH_MAX];
	struct stat status;

	assert_int_equal(device_node_resolve(root, row->node, path, &status), row->resolves);
	if (row->resolves)
		assert_string_equal(path + strlen(root), "/dev/dm-0");
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[i] = (struct CMUnitTest){ .name = rows[i].name,
						.test_func = check_row,
						.initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("device nodes", tests, create_root, remove_root);
}
