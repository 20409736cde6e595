/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Relates file systems and stacked block devices to their disks. @name is the kernel's name of a
 * block device, such as "dm-3". These functions read only sysfs, and never access a device.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

/** block_name_of - get the name of a block device. Returns false if there is no such device. */
bool block_name_of(dev_t device, char name[32]);

/** block_device_id - return a positive number that changes if @name is reused, or a negative errno. */
int64_t block_device_id(const char *name);

/**
 * block_file_system_id - identify the ext4, XFS or btrfs instance on a device, in any mount namespace.
 *
 * Returns a positive number that changes if the file system is unmounted and mounted again, -ENOENT
 * if none is mounted, or another negative errno if that cannot be determined.
 */
int64_t block_file_system_id(const char *name);

/** block_visit_lower - call @visit for @name, and for the devices on all levels below it. */
void block_visit_lower(const char *name, void (*visit)(void *owner, const char *name), void *owner);
