/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Read the I/O statistics of a block device from sysfs.
 * Source: Linux Documentation/block/stat.rst.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

/** Counters of a block device since it was created. */
struct block_stats {
	uint64_t reads;
	uint64_t writes;
	uint64_t others;
	uint64_t sectors_read;
	uint64_t sectors_written;
	uint64_t read_ms;  /* total time of all reads */
	uint64_t write_ms; /* total time of all writes */
	uint32_t inflight;
};

/** Read the counters of @device. Sets all of them to zero if the device no longer exists. */
void block_stats_read(dev_t device, struct block_stats *out);

/** Return the number of writes and discards in flight on @device; 0 if it no longer exists. */
uint32_t block_stats_writes_inflight(dev_t device);
