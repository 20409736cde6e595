/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "module.h"

#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fault.h"

#include "util/text-file.h"

/* Returns false for a built-in module, which has no initstate file. */
static bool is_loaded(const char *name)
{
	char path[128], state[8];

	snprintf(path, sizeof(path), "/sys/module/%s/initstate", name);
	for (char *at = path; *at; at++)
		if (*at == '-')
			*at = '_';
	text_file_line(AT_FDCWD, path, state, sizeof(state));
	return strcmp(state, "live") == 0;
}

int module_load(const char *name, struct fault *fault)
{
	/* -b makes modprobe honour the module blacklist. */
	char *const arguments[] = { "modprobe", "-q", "-b", (char *)name, NULL };
	int status = 0, result;
	pid_t child;

	if (is_loaded(name))
		return 0;
	result = -posix_spawnp(&child, arguments[0], NULL, NULL, arguments, environ);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot load kernel module %s: cannot run modprobe: %s", name,
				 strerror(-result));
	while (waitpid(child, &status, 0) < 0 && errno == EINTR)
		;
	if (status != 0)
		return fault_set(fault, -ENOENT,
				 "cannot load kernel module %s: modprobe failed; the module may be "
				 "missing or blacklisted",
				 name);
	return 0;
}
