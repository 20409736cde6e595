/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Applies host/disk-users.h to device numbers and to stacks of device-mapper devices. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct device;
struct disk_uses;

/**
 * holder_find - find the reason why device-mapper cannot claim or release a device.
 * @uses: shared by a pass over many disks; NULL for a single disk
 * @text: receives the reason: "sdb is mounted at /mnt", "sdb1 is used by dm-0 (vg-root)",
 *   "device 8:16 no longer exists"
 *
 * Returns false if no user is visible in /sys or /proc.
 */
bool holder_find(dev_t device, struct disk_uses *uses, char *text, size_t size);

/**
 * holder_is_exclusive - test with O_EXCL whether the disk is opened exclusively.
 *
 * This detects users that holder_find() cannot see, such as a mount in another mount namespace. May
 * block on the disk.
 */
bool holder_is_exclusive(dev_t device, char *text, size_t size);

/** holder_is_gone - return true if no block device has this device number. */
bool holder_is_gone(dev_t device);

/**
 * holder_is_other_disk - return true if the device number now belongs to a different disk.
 * @sequence: diskseq of the intended disk (in sysfs since Linux 5.15); if it is 0 (unknown), the
 *   function returns false
 */
bool holder_is_other_disk(dev_t device, uint64_t sequence);

/**
 * holder_find_map - find the first device-mapper holder of @device whose UUID @matches accepts.
 * @text: receives the holder, as in "sdb is used by dm-0 (vg-root)"; unchanged if none matches
 *
 * The UUID is "" for a holder that has none. Returns whether there is such a holder.
 */
bool holder_find_map(dev_t device, bool (*matches)(void *owner, const char *uuid), void *owner,
		     char *text, size_t size);

/**
 * holder_find_user - find a user of a device-mapper device, or of the volumes on it.
 * @since_ms: CLOCK_MONOTONIC; a scan of /proc that began after this time is reused
 * @text: receives the user; unchanged if the device is not open
 *
 * Returns false if there is no user except unopened partitions and linear or striped volumes. @text
 * then names one of those. May block while it examines every open file of the host.
 */
bool holder_find_user(const struct device *device, uint64_t since_ms, char *text, size_t size);

/** Return the number of devices that sysfs lists as holders of @device; 0 if it is gone. */
size_t holder_count(dev_t device);
