/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "original.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

/* Without open-iscsi, the child is pathd's replacement, which must not run itself again. */
#define NESTED "PATHD_NESTED_ISCSIADM"

static void execute(const char *const *object, const char *const *action, int errors)
{
	/* pathd-compat renames the original, and installs its own program as iscsiadm. */
	static const char *const programs[] = { "iscsiadm.original", "/sbin/iscsiadm.original",
						"iscsiadm", "/sbin/iscsiadm" };
	char *argv[20] = { strdup("iscsiadm") };
	size_t count = 1;

	while (*object)
		argv[count++] = strdup(*object++);
	while (*action)
		argv[count++] = strdup(*action++);
	setenv(NESTED, "1", 1);
	if (freopen("/dev/null", "w", stdout) && dup2(errors, STDERR_FILENO) >= 0)
		for (size_t i = 0; i < ARRAY_SIZE(programs); i++)
			execvp(programs[i], argv);
	dprintf(errors, "cannot run iscsiadm: %s\n", strerror(errno));
	_exit(ORIGINAL_NOT_INSTALLED);
}

int original_run(const char *const *object, const char *const *action, struct fault *fault)
{
	cleanup(fclosep) FILE *errors = tmpfile();
	char text[300] = "";
	int status;
	pid_t child;

	if (getenv(NESTED)) {
		fault_set(fault, -ENOENT,
			  "cannot run the iscsiadm of open-iscsi: it is not installed");
		return ORIGINAL_NOT_INSTALLED;
	}
	fflush(NULL);
	child = errors ? fork() : -1;
	if (child == 0)
		execute(object, action, fileno(errors));
	if (child < 0 || waitpid(child, &status, 0) < 0)
		return fault_set(fault, -errno, "cannot run iscsiadm: %s", strerror(errno));
	if (!WIFEXITED(status))
		return fault_set(fault, -EINTR, "iscsiadm was killed by signal %d",
				 WTERMSIG(status));
	rewind(errors);
	text[fread(text, 1, sizeof(text) - 1, errors)] = '\0';
	for (char *c = text; (c = strchr(c, '\n'));)
		*c = ' ';
	fault_set(fault, -EIO, "%s(exit status %d)", text, WEXITSTATUS(status));
	return WEXITSTATUS(status);
}

int original_log_out(int64_t sid, struct fault *fault)
{
	char text[24];

	snprintf(text, sizeof(text), "%lld", (long long)sid);
	return original_run(WORDS("-m", "session", "-r", text), WORDS("--logout"), fault);
}
