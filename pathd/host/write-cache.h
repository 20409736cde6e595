/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The cache mode of a block device, which decides whether the kernel sends flushes to it. */
#pragma once

#include <sys/types.h>

/** Returns whether the kernel takes the disk or map @device for write-through. False if it is gone. */
bool write_cache_discards_flushes(dev_t device);

/**
 * write_cache_keep_flushes - make the kernel send flushes to @disk, whose LUN has a write cache.
 *
 * The sd driver assumes a write-through cache if MODE SENSE fails, for example with a reservation
 * conflict before the path has a key. After this call, it no longer reads the mode from the LUN.
 * A map takes the mode from its disks when its table is loaded, so call this before.
 *
 * Leaves a write-protected disk alone; the rescan that makes it writable reads its mode. Sends no
 * SCSI command, but may block.
 */
void write_cache_keep_flushes(dev_t disk);
