/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "buffers.h"

#include <assert.h>
#include <stdlib.h>

#include "base/array.h"

static unsigned int class_of(size_t bytes)
{
	assert(bytes > 0 && bytes <= BUFFER_BYTES_MAX);
	return bytes <= 4096 ? 0 : 52 - (unsigned int)__builtin_clzll(bytes - 1);
}

static size_t size_of(unsigned int class)
{
	return (size_t)4096 << class;
}

size_t buffer_size(size_t bytes)
{
	return size_of(class_of(bytes));
}

size_t buffers_limit(uint32_t mib)
{
	return (size_t)MIN_OF((uint64_t)mib << 20, (uint64_t)SIZE_MAX);
}

size_t buffers_left(const struct buffers *buffers)
{
	return buffers->bytes_max - MIN_OF(buffers->used_bytes, buffers->bytes_max);
}

static void *pop_cached(struct buffers *buffers, unsigned int class)
{
	void *buffer = buffers->free[class];

	if (buffer) {
		buffers->free[class] = *(void **)buffer;
		buffers->cached_bytes -= size_of(class);
	}
	return buffer;
}

/* Free cached buffers, largest first, until at most @bytes remain cached. */
static void shrink_cache(struct buffers *buffers, size_t bytes)
{
	for (unsigned int class = BUFFER_CLASSES; class -- > 0;)
		while (buffers->free[class] && buffers->cached_bytes > bytes)
			free(pop_cached(buffers, class));
}

static void *allocate(struct buffers *buffers, size_t size)
{
	const size_t left = buffers_left(buffers);
	void *buffer;

	shrink_cache(buffers, left - MIN_OF(size, left));
	buffer = aligned_alloc(4096, size);
	if (buffer || buffers->cached_bytes == 0)
		return buffer;
	shrink_cache(buffers, 0);
	return aligned_alloc(4096, size);
}

void *buffer_get(struct buffers *buffers, size_t bytes)
{
	const unsigned int class = class_of(bytes);
	void *buffer = pop_cached(buffers, class);

	if (!buffer)
		buffer = allocate(buffers, size_of(class));
	if (buffer)
		buffers->used_bytes += size_of(class);
	return buffer;
}

void buffer_put(struct buffers *buffers, void *buffer, size_t bytes)
{
	unsigned int class;

	if (!buffer)
		return;
	class = class_of(bytes);
	buffers->used_bytes -= size_of(class);
	buffers->returned = true;
	if (buffers->cached_bytes + size_of(class) >
	    MIN_OF(buffers->cache_bytes_max, buffers_left(buffers))) {
		free(buffer);
		return;
	}
	*(void **)buffer = buffers->free[class];
	buffers->free[class] = buffer;
	buffers->cached_bytes += size_of(class);
}

void buffers_close(struct buffers *buffers)
{
	shrink_cache(buffers, 0);
}
