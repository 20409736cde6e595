/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Who uses a block device. Reads /sys and /proc; may block shortly. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/**
 * holder_find - why device-mapper cannot have the device, or cannot let it go.
 * @text: "sdb is mounted at /mnt", "sdb1 is used by dm-0 (vg-root)", "8:16 is gone"
 *
 * False: nobody that can be seen.
 */
bool holder_find(dev_t device, char *text, size_t size);

/**
 * holder_keeps_out - somebody has opened the disk for himself alone: where holder_find() sees nobody,
 * it may be mounted in another mount namespace. May wait for the disk.
 */
bool holder_keeps_out(dev_t device, char *text, size_t size);

/** holder_is_gone - nothing has the device's number. */
bool holder_is_gone(dev_t device);

/**
 * holder_is_other - the device's number is that of another disk now.
 * @sequence: of the disk that is meant (diskseq in sysfs, from Linux 5.15 on); 0: cannot be told
 */
bool holder_is_other(dev_t device, uint64_t sequence);

/**
 * holder_visit_maps - the UUIDs of the device-mapper's devices that use this one; "" of one that has none.
 */
void holder_visit_maps(dev_t device, void (*visit)(void *owner, const char *uuid), void *owner);

/** holder_find_map - the first of these that @fits. @text: as of holder_find(); not touched when none does */
bool holder_find_map(dev_t device, bool (*fits)(void *owner, const char *uuid), void *owner, char *text,
		     size_t size);
