/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What is known about users of a disk that appear neither in sysfs nor in the mount table. */
#pragma once

#include <stdint.h>

/*
 * The kernel does not report when a program closes a disk, so a write keeps the disk in use for
 * this long. Our limit: too short costs I/O errors, too long only a slower failover.
 */
#define DISK_USAGE_WRITE_MS (60 * 60 * 1000)

/** Zeroed for a new disk. */
struct disk_usage {
	uint64_t writes;        /* completed writes at the last sample */
	uint64_t busy_until_ms; /* monotonic; in use until then because of a write */
	uint64_t probed_ios;    /* completed reads and writes at the last O_EXCL probe */
	bool skip_writes;       /* the writes up to the next sample came from a known user */
};
