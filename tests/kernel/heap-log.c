/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the allocated bytes of a process to standard error every minute. Load it with LD_PRELOAD. */
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#if !__GLIBC_PREREQ(2, 33)
#define mallinfo2 mallinfo
#endif

static void *log_heap(void *unused)
{
	sigset_t all;

	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, NULL);
	while (sleep(60) == 0) {
		const struct mallinfo2 heap = mallinfo2();

		dprintf(STDERR_FILENO, "heap %zu\n", (size_t)(heap.uordblks + heap.hblkhd));
	}
	return NULL;
}

__attribute__((constructor)) static void start(void)
{
	pthread_t thread;

	pthread_create(&thread, NULL, log_heap, NULL);
}
