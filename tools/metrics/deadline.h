/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Deadlines that span several steps of an operation, in milliseconds of CLOCK_MONOTONIC. */
#pragma once

#include <stdint.h>
#include <time.h>

static inline int64_t deadline_in(int timeout_ms)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000 + timeout_ms;
}

/** deadline_left - return the remaining milliseconds, for poll(). Returns 0 once it has expired. */
static inline int deadline_left(int64_t deadline_ms)
{
	const int64_t left_ms = deadline_ms - deadline_in(0);

	return left_ms <= 0 ? 0 : (int)left_ms;
}
