/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Create, load and remove a multipath device, with direct ioctls. These calls may block for as long as a disk
 * delays I/O. Several threads therefore call them, each for a different device, so that one hung
 * disk does not delay the other maps.
 *
 * If udev is running, it creates the nodes and links in /dev/mapper, and these functions do not
 * wait for it. Otherwise libdevmapper creates them.
 * Source: Linux include/uapi/linux/dm-ioctl.h; libdevmapper.h for the flags passed to udev rules.
 */
#pragma once

#include "control.h"
#include "table.h"

/**
 * Callback that checks whether the disks of a new table are still the intended ones. It runs after
 * the kernel has opened the disks, so their device numbers can no longer be reused, and before any
 * I/O reaches them.
 */
struct device_check {
	bool (*verify)(void *owner);
	void *owner;
};

/**
 * device_create - create a map, load @table and resume the map.
 *
 * Returns -ESTALE if @check rejects a disk; the map does not exist in that case.
 */
int device_create(int control_fd, const char *uuid, const char *name, const struct dm_table *table,
		  const struct device_check *check, struct fault *fault);
/**
 * device_load - load a new table. The device is left running even if this fails.
 * @flush: complete the I/O in flight first; used when the size changes
 * @check: NULL if the table has no disks
 *
 * Returns -ESTALE if @check rejects a disk; the previous table then stays in use.
 */
int device_load(int control_fd, const char *uuid, const struct dm_table *table, bool flush,
		const struct device_check *check, struct fault *fault);
/**
 * Remove a device. Returns -EBUSY if it is open.
 * @deferred: if the device is open, let the kernel remove it on the last close
 */
int device_remove(int control_fd, const char *uuid, bool deferred, struct fault *fault);
