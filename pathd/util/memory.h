/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Allocation that does not fail. During a memory shortage, these functions block the calling thread
 * until they succeed, whatever the size; see docs/waits.md. One of our limits must therefore bound
 * each size that a peer or a client influences. The caller releases the result with free().
 *
 * If the thread does not wait for memory, a failure aborts the process. That applies to the tools,
 * which do not call shortage_open(), and to code that runs with shortage_set_waits(0), such as the
 * engine's I/O thread. Such code uses malloc() and handles its failure.
 */
#pragma once

#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include "shortage.h"

/**
 * memory_check - return @memory, or abort if it is NULL. Use it for a small allocation in a library,
 * which pathd/daemon/allocator.c repeats until it succeeds.
 */
__attribute__((returns_nonnull)) static inline void *memory_check(void *memory)
{
	if (!memory)
		abort();
	return memory;
}

/* A size that overflows is a bug, and waiting for it would never end. Returns at least 1. */
static inline size_t memory_array_bytes(size_t count, size_t bytes)
{
	size_t total;

	if (ckd_mul(&total, count, bytes))
		abort();
	return total ?: 1;
}

/** memory_new_array - allocate @count zeroed elements of @bytes each. Either number may be 0. */
static inline void *memory_new_array(size_t count, size_t bytes)
{
	return memory_check(SHORTAGE_RETRY(NULL, calloc(1, memory_array_bytes(count, bytes))));
}

/** memory_new - allocate @bytes of zeroed memory. @bytes may be 0. */
static inline void *memory_new(size_t bytes)
{
	return memory_new_array(1, bytes);
}

/**
 * memory_resize - resize an array to @count elements of @bytes each.
 * @memory: the previous array, which becomes invalid, or NULL
 *
 * Added elements are not initialized. A @count of 0 does not free the array. Do not use this
 * function for secrets, because it can leave a copy behind.
 */
static inline void *memory_resize(void *memory, size_t count, size_t bytes)
{
	const size_t total = memory_array_bytes(count, bytes);

	return memory_check(SHORTAGE_RETRY(NULL, realloc(memory, total)));
}

/** text_copy - return a copy of @text, which the caller frees. @text must not be NULL. */
static inline char *text_copy(const char *text)
{
	return strcpy(memory_new(strlen(text) + 1), text);
}
