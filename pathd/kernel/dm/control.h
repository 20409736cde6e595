/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Direct ioctls on /dev/mapper/control, for the calls that must not take the lock of library.h:
 * messages, so that a failover waits for no other map, and the main loop's poll for events.
 * Source: Linux include/uapi/linux/dm-ioctl.h, drivers/md/dm-ioctl.c.
 */
#pragma once

#include "library.h"

/** Open /dev/mapper/control. Returns a descriptor, or the negative errno recorded in @fault. */
int dm_control_open(struct fault *fault);

struct dm_ioctl;

/**
 * Initialize the header of an ioctl request of @size bytes in total.
 * @uuid: UUID of the device; NULL if the request does not select a device by UUID
 */
void dm_control_prepare(struct dm_ioctl *request, size_t size, const char *uuid);
/** Run the ioctl @command. Returns 0 or a negative errno. */
int dm_control_run(int fd, unsigned long command, struct dm_ioctl *request);

/**
 * dm_control_message - send a message to the single target of a map (DM_TARGET_MSG).
 *
 * Returns 0 or a negative errno; -EBUSY if the map is suspended.
 */
int dm_control_message(int fd, const char *uuid, const char *text);

/** dm_control_arm - make @fd become readable at the next device-mapper event (DM_DEV_ARM_POLL). */
int dm_control_arm(int fd);
