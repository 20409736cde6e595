/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Repeats small allocations until they succeed, as the kernel does. A failed one would lose a probe,
 * a table or a write drain, and json-c does not survive it. These functions take precedence over
 * those of the C library, also in other libraries. The engine's I/O buffers use aligned_alloc(),
 * which can still fail.
 */
#include <dlfcn.h>
#include <stdckdint.h>
#include <stdlib.h>

#include "util/shortage.h"

#define SMALL_BYTES (1024 * 1024) /* our limit: a larger request may never succeed */

static void *(*next_malloc)(size_t bytes);
static void *(*next_calloc)(size_t count, size_t bytes);
static void *(*next_realloc)(void *memory, size_t bytes);

/*
 * The first allocation precedes the second thread. Before glibc 2.34, dlsym() itself calls calloc(),
 * and tolerates a failure.
 */
static bool resolve(void)
{
	static volatile bool started;

	if (!started) {
		started = true;
		next_malloc = dlsym(RTLD_NEXT, "malloc");
		next_calloc = dlsym(RTLD_NEXT, "calloc");
		next_realloc = dlsym(RTLD_NEXT, "realloc");
	}
	return next_realloc != NULL;
}

/* For 0 bytes, NULL is no failure. */
static bool is_small(size_t bytes)
{
	return bytes > 0 && bytes <= SMALL_BYTES;
}

void *malloc(size_t bytes)
{
	if (!resolve())
		return NULL;
	return is_small(bytes) ? SHORTAGE_RETRY(NULL, next_malloc(bytes)) : next_malloc(bytes);
}

void *calloc(size_t count, size_t bytes)
{
	size_t total;

	if (!resolve())
		return NULL;
	if (ckd_mul(&total, count, bytes) || !is_small(total))
		return next_calloc(count, bytes);
	return SHORTAGE_RETRY(NULL, next_calloc(count, bytes));
}

void *realloc(void *memory, size_t bytes)
{
	if (!resolve())
		return NULL;
	if (!is_small(bytes))
		return next_realloc(memory, bytes);
	return SHORTAGE_RETRY(NULL, next_realloc(memory, bytes));
}
