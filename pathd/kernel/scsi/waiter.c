/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A waiter uses the thread-local data of its creator, so it makes only raw system calls. */
#include "waiter.h"

#include <linux/close_range.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "util/memory.h"
#include "util/text-file.h"

#define STACK_BYTES 16384
#define WAITER_NAME "pathd-wait"

struct stack {
	alignas(16) char bytes[STACK_BYTES];
};

static pid_t start_waiter(int (*run)(void *argument), void *argument, struct stack *stack,
			  int flags)
{
	if (syscall(__NR_close_range, ~0U, ~0U, 0) < 0)
		return -1;
	return clone(run, stack + 1, CLONE_VM | flags, argument);
}

/* ---- sysfs ---- */

struct write_request {
	const char *path;
	const char *value;
	size_t length;
	int result;
};

static int run_write(void *argument)
{
	struct write_request *request = argument;
	long fd;

	syscall(SYS_prctl, PR_SET_NAME, WAITER_NAME, 0, 0, 0);
	if (syscall(__NR_close_range, 0, ~0U, CLOSE_RANGE_UNSHARE) < 0 ||
	    (fd = syscall(SYS_openat, AT_FDCWD, request->path, O_WRONLY | O_TRUNC)) < 0 ||
	    syscall(SYS_write, fd, request->value, request->length) < 0)
		request->result = -errno;
	else
		request->result = 0;
	return 0;
}

int waiter_write(const char *path, const char *value)
{
	struct write_request request = { path, value, strlen(value), -EINTR };
	struct stack stack;
	/* CLONE_FILES avoids copying thousands of descriptors only to close them. */
	const pid_t pid = start_waiter(run_write, &request, &stack, CLONE_VFORK | CLONE_FILES);

	if (pid < 0)
		return text_file_write(path, value);
	waitpid(pid, NULL, __WALL);
	log_debug("sysfs: write '%s' to %s: %s", value, path, log_result(request.result));
	return request.result;
}

/* ---- AIO ---- */

struct memory_holder {
	struct stack stack;
	int pipe[2];
	pid_t pid;
};

/* The kernel closes the daemon's end of the pipe after all its threads have released the memory. */
static int run_holder(void *argument)
{
	const struct memory_holder *holder = argument;
	const int fd = holder->pipe[0];
	char byte;

	syscall(SYS_prctl, PR_SET_NAME, WAITER_NAME, 0, 0, 0);
	if (fd > 0)
		syscall(__NR_close_range, 0, fd - 1, 0);
	syscall(__NR_close_range, fd + 1, ~0U, 0);
	syscall(SYS_read, fd, &byte, 1);
	return 0;
}

struct memory_holder *memory_holder_start(void)
{
	cleanup(freep) struct memory_holder *holder = memory_new(sizeof(*holder));

	if (pipe2(holder->pipe, O_CLOEXEC) < 0)
		return NULL;
	holder->pid = start_waiter(run_holder, holder, &holder->stack, 0);
	close(holder->pipe[0]);
	if (holder->pid >= 0)
		return take(holder);
	close(holder->pipe[1]);
	return NULL;
}

void memory_holder_stop(struct memory_holder *holder)
{
	if (!holder)
		return;
	kill(holder->pid, SIGKILL);
	waitpid(holder->pid, NULL, __WALL);
	close(holder->pipe[1]);
	free(holder);
}
