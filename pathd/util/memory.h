/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Allocation that does not fail: in a shortage, the thread waits for memory (see shortage.h). The
 * engine's I/O thread does not wait, so it must not use these functions.
 */
#pragma once

#include <stdlib.h>
#include <string.h>

#include "shortage.h"

__attribute__((returns_nonnull)) static inline void *memory_check(void *memory)
{
	if (!memory)
		abort();
	return memory;
}

/** These return zeroed memory. */
#define memory_new(bytes) memory_new_array(1, bytes)
static inline void *memory_new_array(size_t count, size_t bytes)
{
	return memory_check(SHORTAGE_RETRY(NULL, calloc(count ?: 1, bytes ?: 1)));
}

static inline void *memory_resize(void *memory, size_t count, size_t bytes)
{
	return memory_check(SHORTAGE_RETRY(NULL, reallocarray(memory, count ?: 1, bytes)));
}

static inline char *text_copy(const char *text)
{
	return strcpy(memory_new(strlen(text) + 1), text);
}
