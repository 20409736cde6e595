/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* For LD_PRELOAD. The signal SIGRTMIN + MODE selects which allocations fail, also in libraries. */
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>

enum mode {
	FAIL_EVERY_SECOND, /* of each thread, so each allocation fails once if it is repeated */
	FAIL_ALL,
	FAIL_NONE,
};

void *__libc_malloc(size_t bytes);
void *__libc_calloc(size_t count, size_t bytes);
void *__libc_realloc(void *memory, size_t bytes);

static atomic_int mode = FAIL_NONE;

static void on_signal(int number)
{
	mode = number - SIGRTMIN;
}

__attribute__((constructor)) static void set_up(void)
{
	for (int i = 0; i <= FAIL_NONE; i++)
		signal(SIGRTMIN + i, on_signal);
}

static bool fails(void)
{
	static thread_local bool failed;

	failed = mode == FAIL_ALL || (mode == FAIL_EVERY_SECOND && !failed);
	if (failed)
		errno = ENOMEM;
	return failed;
}

void *malloc(size_t bytes)
{
	return fails() ? NULL : __libc_malloc(bytes);
}

void *calloc(size_t count, size_t bytes)
{
	return fails() ? NULL : __libc_calloc(count, bytes);
}

void *realloc(void *memory, size_t bytes)
{
	return fails() ? NULL : __libc_realloc(memory, bytes);
}
