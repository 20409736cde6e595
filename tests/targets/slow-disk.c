/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * LD_PRELOAD library that simulates a slow disk for a file-backed target. A write whose data begins
 * with "slow MS;" is delayed by MS milliseconds. Only the first attempt is delayed: a resent write
 * with the same offset and the same first bytes runs at normal speed. While the file that
 * SLOW_DISK_HOLD names exists, the delay does not begin. SLOW_DISK_LARGE_MS delays every write of at
 * least LARGE_BYTES.
 */
#undef _FILE_OFFSET_BITS /* it would make pwrite() an alias of pwrite64() */
#include <dlfcn.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

#define PREFIX_BYTES 32
#define LARGE_BYTES 65536
#define HASH_SLOTS 1048576

static atomic_bool seen[HASH_SLOTS];

static size_t hash_write(const char prefix[PREFIX_BYTES], off64_t at)
{
	uint64_t hash = (uint64_t)at;

	for (size_t i = 0; i < PREFIX_BYTES; i++)
		hash = (hash ^ (uint8_t)prefix[i]) * 0x100000001b3;
	return (hash >> 20) % HASH_SLOTS;
}

static void sleep_ms(unsigned int ms)
{
	const struct timespec pause = { ms / 1000, ms % 1000 * 1000000L };

	nanosleep(&pause, NULL);
}

static void delay_write(unsigned int ms)
{
	const char *hold = getenv("SLOW_DISK_HOLD");

	while (hold && access(hold, F_OK) == 0)
		sleep_ms(50);
	sleep_ms(ms);
}

/*
 * The data is not copied before the delay: the buffer belongs to the target, which may modify it in
 * the meantime.
 */
ssize_t pwrite64(int fd, const void *data, size_t length, off64_t at)
{
	static ssize_t (*real)(int, const void *, size_t, off64_t);
	char prefix[PREFIX_BYTES + 1] = "";
	const char *large_ms = getenv("SLOW_DISK_LARGE_MS");
	unsigned int ms;

	if (!real)
		*(void **)&real = dlsym(RTLD_NEXT, "pwrite64");
	if (length >= PREFIX_BYTES)
		memcpy(prefix, data, PREFIX_BYTES);
	if (sscanf(prefix, "slow %5u;", &ms) == 1 &&
	    !atomic_exchange(&seen[hash_write(prefix, at)], true))
		delay_write(ms);
	if (large_ms && length >= LARGE_BYTES)
		sleep_ms((unsigned int)atoi(large_ms));
	return real(fd, data, length, at);
}

ssize_t pwrite(int fd, const void *data, size_t length, off_t at)
{
	return pwrite64(fd, data, length, at);
}
