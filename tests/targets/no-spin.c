/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * For LD_PRELOAD. Keeps fio from spinning while it limits its rate.
 *
 * At its start, fio times ten calls of nanosleep() for 1 µs. It then spends the longest of these
 * times in a busy loop at the end of every pause. On a busy machine, that can be the whole pause.
 */
#include <errno.h>
#include <time.h>

int nanosleep(const struct timespec *duration, struct timespec *remaining)
{
	int code;

	if (duration->tv_sec == 0 && duration->tv_nsec <= 1000)
		return 0;
	code = clock_nanosleep(CLOCK_MONOTONIC, 0, duration, remaining);
	if (code == 0)
		return 0;
	errno = code;
	return -1;
}
