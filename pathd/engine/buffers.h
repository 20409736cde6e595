/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Data buffer allocator of one I/O thread, with power-of-two size classes. Freed buffers are
 * cached, so a steady load allocates nothing. The cache is bounded, and is shrunk first when memory
 * is short.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define BUFFER_CLASSES 14 /* 4 KiB .. 32 MiB */
#define BUFFER_BYTES_MAX ((size_t)4096 << (BUFFER_CLASSES - 1))

struct buffers {
	void *free[BUFFER_CLASSES]; /* free lists, linked through each buffer's first word */
	size_t cached_bytes;
	size_t cache_bytes_max;
	size_t used_bytes;
	/* limit for used plus cached; the caller enforces it with buffers_left() */
	size_t bytes_max;
	bool returned; /* clients_resume_waiting() must recheck, e.g. after a buffer release */
};

/** Return the size actually allocated for a buffer of @bytes (1 .. BUFFER_BYTES_MAX). */
size_t buffer_size(size_t bytes);

/** Return @mib in bytes, or SIZE_MAX if that exceeds the address space of a 32-bit machine. */
size_t buffers_limit(uint32_t mib);

size_t buffers_left(const struct buffers *buffers);

/** Get a 4096-aligned buffer of at least @bytes (1 .. BUFFER_BYTES_MAX). NULL: out of memory. */
void *buffer_get(struct buffers *buffers, size_t bytes);

/** Release @buffer, which may be NULL. @bytes is the value passed to buffer_get(). */
void buffer_put(struct buffers *buffers, void *buffer, size_t bytes);

void buffers_close(struct buffers *buffers);
