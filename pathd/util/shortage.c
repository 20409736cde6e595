/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "shortage.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/array.h"

#include "timer.h"

#define RESERVED_DESCRIPTORS 32U
/* The memory is never touched. It is released in parts, because I/O buffers compete for it. */
#define RESERVED_PARTS 8U
#define PART_BYTES (512 * 1024)

static struct {
	pthread_mutex_t lock; /* for the reserves and ->waited_us */
	int descriptors[RESERVED_DESCRIPTORS];
	void *parts[RESERVED_PARTS];
	size_t descriptor_count, part_count;
	uint64_t waited_us;
	atomic_int fd;
	atomic_uint active;
	unsigned int noted; /* since shortage_expire(); needs the lock */
} state = { .lock = PTHREAD_MUTEX_INITIALIZER, .fd = -1 };

static thread_local unsigned int waits = SHORTAGE_MEMORY;
static thread_local unsigned int failures;

/* ---- the reserves; the caller holds the lock ---- */

/* Opening the descriptors to count them would take them from other threads. */
static bool has_free_descriptors(unsigned int wanted)
{
	struct rlimit limit = { 0 };

	getrlimit(RLIMIT_NOFILE, &limit);
	for (int fd = (int)MIN_OF(limit.rlim_cur, (rlim_t)INT_MAX); fd > 0 && wanted > 0; fd--)
		wanted -= fcntl(fd - 1, F_GETFD) < 0;
	return wanted == 0;
}

static bool reserve_descriptors(void)
{
	if (!has_free_descriptors(2 * RESERVED_DESCRIPTORS))
		return false;
	while (state.descriptor_count < RESERVED_DESCRIPTORS) {
		const int fd = eventfd(0, EFD_CLOEXEC);

		if (fd < 0)
			return false;
		state.descriptors[state.descriptor_count++] = fd;
	}
	return true;
}

static bool reserve_memory(void)
{
	while (state.part_count < RESERVED_PARTS) {
		void *part = mmap(NULL, PART_BYTES, PROT_READ | PROT_WRITE,
				  MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

		if (part == MAP_FAILED)
			return false;
		state.parts[state.part_count++] = part;
	}
	return true;
}

/* Releases all descriptors, so that libraries can open files too. Returns false if nothing is left. */
static bool release(enum shortage shortage)
{
	if (shortage == SHORTAGE_MEMORY)
		return state.part_count > 0 &&
		       munmap(state.parts[--state.part_count], PART_BYTES) == 0;
	if (state.descriptor_count == 0)
		return false;
	while (state.descriptor_count > 0)
		close(state.descriptors[--state.descriptor_count]);
	return true;
}

/* ---- the state of the process ---- */

int shortage_open(struct fault *fault)
{
	const int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

	if (fd < 0)
		return fault_set(fault, -errno, "cannot create an eventfd: %s", strerror(errno));
	reserve_descriptors();
	reserve_memory();
	state.fd = fd; /* other threads use the reserves only from now on */
	return 0;
}

int shortage_fd(void)
{
	return state.fd;
}

void shortage_note(enum shortage shortage)
{
	if (state.fd < 0)
		return;
	pthread_mutex_lock(&state.lock);
	state.noted |= shortage;
	if (!(atomic_fetch_or(&state.active, shortage) & shortage))
		eventfd_write(state.fd, 1);
	pthread_mutex_unlock(&state.lock);
}

unsigned int shortages(void)
{
	return state.active;
}

void shortage_expire(void)
{
	unsigned int ended;

	pthread_mutex_lock(&state.lock);
	ended = state.active & ~state.noted;
	if ((ended & SHORTAGE_DESCRIPTORS) && !reserve_descriptors())
		ended &= ~SHORTAGE_DESCRIPTORS;
	if ((ended & SHORTAGE_MEMORY) && !reserve_memory())
		ended &= ~SHORTAGE_MEMORY;
	state.active &= ~ended;
	state.noted = 0;
	pthread_mutex_unlock(&state.lock);
}

uint64_t shortage_waited_us(void)
{
	uint64_t waited_us;

	pthread_mutex_lock(&state.lock);
	waited_us = state.waited_us;
	pthread_mutex_unlock(&state.lock);
	return waited_us;
}

/* ---- the calling thread ---- */

unsigned int shortage_set_waits(unsigned int mask)
{
	const unsigned int before = waits;

	waits = mask;
	return before;
}

unsigned int shortage_failures(void)
{
	return failures;
}

static bool make_available(enum shortage shortage, bool is_first)
{
	bool released;

	shortage_note(shortage);
	pthread_mutex_lock(&state.lock);
	/* Another thread may have released the reserve since the first attempt. */
	released = release(shortage) || is_first;
	if (!released && (waits & shortage))
		state.waited_us = monotonic_clock_us();
	pthread_mutex_unlock(&state.lock);
	if (released || !(waits & shortage))
		return released;
	nanosleep(&(struct timespec){ .tv_nsec = SHORTAGE_RETRY_MS * 1000000L }, NULL);
	return true;
}

bool shortage_retry(bool is_first)
{
	const int error = errno;
	bool retries;

	if (!shortage_of(error))
		return false;
	retries = state.fd >= 0 && make_available(shortage_of(error), is_first);
	failures += !retries;
	errno = error;
	return retries;
}
