/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The device-mapper calls that cannot block on storage, made through libdevmapper. The library is
 * not thread safe, so one lock serializes them. Any call that can wait for a disk would delay all
 * maps while it holds that lock, and belongs in control.h or device.h instead. Except at startup, the
 * main loop must not call these functions.
 *
 * Functions with @fault return 0 or the negative errno recorded there.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/fault.h"

#define DM_UUID_MAX 129 /* includes the NUL, as in the kernel */
#define DM_NAME_MAX 128

/** State of a device-mapper device, as reported by the kernel. */
struct device {
	bool exists;
	bool suspended;
	bool read_only; /* its table is read-only, or `blockdev --setro` has set the disk's flag */
	bool deferred_remove;
	bool other_target; /* set by device_target(): it has a table, but not a multipath table */
	dev_t device;
	uint32_t event_nr;
	uint32_t open_count;
	char name[DM_NAME_MAX];
	char uuid[DM_UUID_MAX];
};

/** device_start - initialize libdevmapper. Call it from one thread, before all other functions. */
void device_start(void);

/**
 * device_status - get the state of one device. If there is none, ->exists is false.
 * @uuid: selects the device; if NULL, @name selects it
 */
int device_status(const char *uuid, const char *name, struct device *out, struct fault *fault);

/**
 * device_target - get the state of a device and the text of its target.
 * @table: true to read the table, false to read its status
 * @text: set to a string that the caller frees, or to NULL unless the device has exactly one
 *   target, of type multipath
 */
int device_target(const char *uuid, bool table, struct device *out, uint64_t *size_sectors,
		  char **text, struct fault *fault);

/** Return true if the device @name has only linear and striped targets, which cache nothing. */
bool device_only_remaps(const char *name);

/** List all devices in an array that the caller frees. Sets only ->device, ->name and ->event_nr. */
int device_list(struct device **out, size_t *count, struct fault *fault);

/** Create a device without a table. Returns 0 or a negative errno. */
int device_add(const char *uuid, const char *name);

int device_rename(const char *name, const char *new_name, struct fault *fault);

/** Return the flags for the udev rules that every uevent must have. */
uint16_t device_udev_flags(void);

/** Unless udev is running, create or remove the node in /dev/mapper to match the kernel. */
void device_update_node(const char *name);
