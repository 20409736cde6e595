/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the import of open-iscsi and multipath-tools configuration. For any input, the import
 * must produce a file that the daemon accepts. The input is an open-iscsi node record, a line of
 * three hyphens, and a multipath.conf.
 */
#include <assert.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/fault.h"
#include "pathctl/import/effective.h"
#include "pathctl/import/import.h"
#include "pathctl/import/plan.h"
#include "config/config.h"

#define DIVIDER "\n---\n"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char root[64];

static void remove_root(void)
{
	char command[128];

	snprintf(command, sizeof(command), "rm -rf %s", root);
	assert(system(command) == 0);
}

static void make_root(void)
{
	static const char *const directories[] = { "", "/etc", "/etc/iscsi", "/etc/iscsi/nodes",
						   "/etc/iscsi/nodes/t" };
	char path[128];

	snprintf(root, sizeof(root), "/dev/shm/fuzz-import-%d", (int)getpid());
	for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
		snprintf(path, sizeof(path), "%s%s", root, directories[i]);
		mkdir(path, 0700);
	}
	atexit(remove_root);
}

static void put_file(const char *name, const char *text, size_t size)
{
	char path[128];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s", root, name);
	file = fopen(path, "we");
	assert(file);
	fwrite(text, 1, size, file);
	fclose(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *divider = memmem(data, size, DIVIDER, strlen(DIVIDER));
	const size_t first = divider ? (size_t)(divider - (const char *)data) : size;
	const size_t second = divider ? first + strlen(DIVIDER) : size;
	struct config *config = NULL;
	struct plan plan = { 0 };
	struct fault fault;
	char *text;

	if (!root[0])
		make_root();
	put_file("etc/iscsi/nodes/t/192.0.2.10,3260", (const char *)data, first);
	put_file("etc/multipath.conf", (const char *)data + second, size - second);
	import_nodes(&plan, root);
	import_maps(&plan, root, &(struct effective_dump){ 0 });
	text = plan_text(&plan);
	if (config_load_text("import.conf", text, &config, &fault) < 0) {
		fprintf(stderr, "%s in:\n%s", fault.text, text);
		abort();
	}
	config_free(config);
	plan_free(&plan);
	free(text);
	return 0;
}
