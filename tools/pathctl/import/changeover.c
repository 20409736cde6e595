/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "changeover.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/*
 * The environment makes the script use this executable and the same daemon socket, even if another
 * pathctl is installed.
 */
static void run_script(const struct context *context, const char *direction)
{
	char program[PATH_MAX] = "";

	if (readlink("/proc/self/exe", program, sizeof(program) - 1) > 0)
		setenv("PATHCTL", program, 1);
	setenv("PATHD_SOCKET", context->socket_path, 1);
	if (context->json)
		dup2(STDERR_FILENO, STDOUT_FILENO);
	execl(CHANGEOVER, CHANGEOVER, direction, (char *)NULL);
	_exit(127);
}

enum status migration_run(struct context *context, const char *direction)
{
	int status = 0;
	pid_t child;

	fflush(context->screen.out);
	child = fork();
	if (child == 0)
		run_script(context, direction);
	if (child < 0 || waitpid(child, &status, 0) < 0)
		return report_error(context, NULL, "cannot run %s: %s", CHANGEOVER,
				    strerror(errno));
	if (WIFEXITED(status) && WEXITSTATUS(status) == 127)
		return report_error(context,
				    "this program is part of pathd; check the installation",
				    "cannot run %s", CHANGEOVER);
	return status == 0 ? STATUS_DONE : STATUS_FAILED;
}
