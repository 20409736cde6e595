/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Limits the request size of a map through queue/max_sectors_kb of its disks. */
#pragma once

#include <stdint.h>
#include <sys/types.h>

/**
 * transfer_limit_apply - set the limit of @disk before it is added to a table. May block.
 * @map: the device of the map, or 0 if the map is about to be created
 * @limit_kib: the configured limit; 0: none
 *
 * A new map inherits the lowest limit of its disks. An existing map may hold requests as large as
 * its current limit, and the kernel fails those on a disk with a lower one. The map's limit
 * therefore takes precedence over a lower @limit_kib. Logs a warning if the kernel rejects the value.
 */
void transfer_limit_apply(dev_t disk, dev_t map, uint64_t limit_kib);
