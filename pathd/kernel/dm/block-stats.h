/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Read the I/O statistics of block devices.
 * Source: Linux Documentation/block/stat.rst and Documentation/admin-guide/iostats.rst.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "pathd/plane.h"

#include "progress.h"

/** Counters of a block device since it was created. */
struct block_stats {
	uint64_t reads;
	uint64_t writes;
	uint64_t others;
	uint64_t sectors_read;
	uint64_t sectors_written;
	uint64_t read_ms;  /* total time of all reads */
	uint64_t write_ms; /* total time of all writes */
	uint64_t queue_ms; /* total time of all requests, including discards and flushes */
	uint32_t inflight;
};

/** Convert the counters of a disk. The block layer counts neither errors nor retries. */
static inline struct plane_path_stats block_stats_of_path(const struct block_stats *stats)
{
	return (struct plane_path_stats){
		.inflight = stats->inflight,
		.reads = stats->reads,
		.writes = stats->writes,
		.other_commands = stats->others,
		.bytes_read = stats->sectors_read * 512,
		.bytes_written = stats->sectors_written * 512,
		.waited_us = (stats->read_ms + stats->write_ms) * 1000,
	};
}

/** Read the counters of @device. Sets all of them to zero if the device no longer exists. */
void block_stats_read(dev_t device, struct block_stats *out);

/** Descriptors that stay open, because open() costs twice as much as the read. Zeroed: none. */
struct block_stats_files {
	struct block_stats_file *all;
	size_t count;
};

/**
 * Read the counters of @device, and keep the descriptor at @index of @files for the next call. Sets
 * all counters to zero if the device no longer exists.
 */
void block_stats_reread(struct block_stats_files *files, size_t index, dev_t device,
			struct block_stats *out);

/** Close all descriptors except the first @count. With 0, also free the memory. */
void block_stats_files_truncate(struct block_stats_files *files, size_t count);

struct block_stats_row {
	dev_t device;
	struct block_stats stats;
};

/**
 * block_stats_read_all - read the counters of all block devices from /proc/diskstats.
 * @count: set to the number of rows
 *
 * Returns the rows in no particular order, or NULL if the file cannot be read. The caller frees
 * them. For each device, this takes a fraction of the time of block_stats_read().
 */
struct block_stats_row *block_stats_read_all(size_t *count);

/** Return how many commands of the SCSI disk @device have got a status other than GOOD, or 0. */
uint32_t block_stats_scsi_errors(dev_t device);

/** Return the number of writes and discards in flight on @device; 0 if it no longer exists. */
uint32_t block_stats_writes_inflight(dev_t device);

/** Return the sample for all requests of @device, whose counters are @stats. */
static inline struct progress_sample block_stats_progress(dev_t device,
							  const struct block_stats *stats)
{
	return (struct progress_sample){
		.device = device,
		.completed = stats->reads + stats->writes + stats->others,
		.total_ms = stats->read_ms + stats->write_ms,
		.inflight = stats->inflight,
	};
}

/** Return the sample for its writes and discards. Reads sysfs if requests are in flight. */
static inline struct progress_sample block_stats_write_progress(dev_t device,
								const struct block_stats *stats)
{
	return (struct progress_sample){
		.device = device,
		.completed = stats->writes + stats->others,
		.total_ms = stats->write_ms,
		.inflight = stats->inflight > 0 ? block_stats_writes_inflight(device) : 0,
	};
}
