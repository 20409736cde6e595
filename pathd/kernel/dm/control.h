/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Direct ioctls on /dev/mapper/control, for two things that libdevmapper does not support: calls
 * from several threads at once, and polling for events. None of these calls waits for I/O.
 * Source: Linux include/uapi/linux/dm-ioctl.h, drivers/md/dm-ioctl.c.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/fault.h"

#define DM_UUID_MAX 129 /* includes the NUL, as in the kernel */
#define DM_NAME_MAX 128
/* Our own limit for the text of a table: several times what 64 paths need. */
#define DM_CONTROL_TEXT_MAX 16384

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

/** State of a device-mapper device, as reported by the kernel. */
struct device {
	bool exists;
	bool suspended;
	bool read_only;
	bool deferred_remove;
	dev_t device;
	uint32_t event_nr;
	uint32_t open_count;
	char name[DM_NAME_MAX];
	char uuid[DM_UUID_MAX];
};

/**
 * dm_control_status - get the state of one device (DM_DEV_STATUS).
 * @uuid: selects the device; if NULL, @name selects it
 *
 * Returns 0, or the negative errno recorded in @fault. If there is no such device, the function
 * returns 0 with ->exists false.
 */
int dm_control_status(int fd, const char *uuid, const char *name, struct device *out,
		      struct fault *fault);

/** The multipath target of a device. */
struct dm_control_target {
	bool is_multipath; /* the device has one target, of type multipath */
	uint64_t size_sectors;
	char text[DM_CONTROL_TEXT_MAX];
};

/**
 * dm_control_target - get the state of a device and the text of its target (DM_TABLE_STATUS).
 * @table: true to read the table, false to read its status
 */
int dm_control_target(int fd, const char *uuid, bool table, struct device *out,
		      struct dm_control_target *target, struct fault *fault);

/** A snapshot of all device-mapper devices. Entries point into ->buffer, which the caller frees. */
struct dm_control_list {
	char *buffer;
	size_t size;
	size_t next; /* offset of the next entry; 0 at the end */
};

struct dm_control_device {
	dev_t device;
	uint32_t event_nr;
	const char *name;
	const char *uuid;   /* "" if it has none or none was reported */
	bool uuid_reported; /* false with kernels before 5.13 */
};

int dm_control_list(int fd, struct dm_control_list *out, struct fault *fault);
/** Get the next entry of @list. Returns false at the end. */
bool dm_control_list_next(struct dm_control_list *list, struct dm_control_device *out);
