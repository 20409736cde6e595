/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Local shortages of memory, file descriptors and threads; see docs/waits.md. A call that fails for
 * such a reason is repeated with a reserve. If that does not help, its thread may wait. Any thread
 * may call these functions, and none of them uses malloc().
 */
#pragma once

#include <errno.h>
#include <stdint.h>

#include "base/fault.h"

#define SHORTAGE_RETRY_MS 100

enum shortage {
	SHORTAGE_MEMORY = 1 << 0,
	SHORTAGE_DESCRIPTORS = 1 << 1,
	SHORTAGE_THREADS = 1 << 2,
};

/** Returns the shortage that the positive errno @error shows, or 0. */
static inline unsigned int shortage_of(int error)
{
	if (error == EMFILE || error == ENFILE)
		return SHORTAGE_DESCRIPTORS;
	return error == ENOMEM || error == ENOBUFS ? SHORTAGE_MEMORY : 0;
}

/** Returns true if @fault, which may be NULL, shows nothing about the target or the network. */
static inline bool fault_is_shortage(const struct fault *fault)
{
	return fault && fault->cause == 0 && shortage_of(-fault->code);
}

/**
 * shortage_open - create the reserves, which last until the process exits. Without this call,
 * nothing is repeated or recorded. Returns 0, or a negative errno in @fault.
 */
int shortage_open(struct fault *fault);

/** Returns an eventfd that is signalled when a shortage begins, or -1 before shortage_open(). */
int shortage_fd(void);

/** Records that a resource is lacking, for a caller that has its own retry. */
void shortage_note(enum shortage shortage);

/** Returns the mask of the current shortages. */
unsigned int shortages(void);

/**
 * shortage_expire - end each shortage that has not been noted since the previous call and whose
 * reserve can be restored. Main loop thread only.
 */
void shortage_expire(void);

/**
 * shortage_set_waits - select the shortages for whose end this thread waits. The default is
 * SHORTAGE_MEMORY. Returns the previous mask.
 */
unsigned int shortage_set_waits(unsigned int mask);

/** Returns when any thread last waited (CLOCK_MONOTONIC), or 0. */
uint64_t shortage_waited_us(void);

/**
 * Counts the calls of this thread that have failed despite the retries. If the number changes while
 * a function reads sysfs or /proc, its result is invalid.
 */
unsigned int shortage_failures(void);

/**
 * shortage_retry - return true if the call that has just set errno must be repeated.
 * @is_first: the call has not been repeated yet
 *
 * May sleep for SHORTAGE_RETRY_MS. Preserves errno.
 */
bool shortage_retry(bool is_first);

/**
 * Evaluates @call, and repeats it while it returns @failure and shortage_retry() returns true.
 * Yields the last result. A call that has failed must have had no effect.
 */
#define SHORTAGE_RETRY(failure, call)                                                \
	({                                                                           \
		typeof(call) result_;                                                \
		bool is_first_ = true;                                               \
		while ((result_ = (call)) == (failure) && shortage_retry(is_first_)) \
			is_first_ = false;                                           \
		result_;                                                             \
	})
