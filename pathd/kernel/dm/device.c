/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "device.h"

#include <errno.h>
#include <libdevmapper.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "handlers.h"

/* This flag tells the multipath udev rules that the table changed but the content did not. */
#define UDEV_RELOAD DM_SUBSYSTEM_UDEV_FLAG0
#define UDEV_SKIP_KPARTX DM_SUBSYSTEM_UDEV_FLAG1

/* ---- ioctls ---- */

/* Run an ioctl that generates a uevent. @flags tells the udev rules what to skip. */
static int run_for_udev(int fd, unsigned long command, struct dm_ioctl *request, uint32_t flags)
{
	request->event_nr = (flags | device_udev_flags()) << DM_UDEV_FLAGS_SHIFT;
	return dm_control_run(fd, command, request);
}

static int load(int fd, const char *uuid, const struct dm_table *table,
		const struct device_check *check)
{
	struct {
		struct dm_ioctl header;
		struct dm_target_spec target;
		char text[DM_TABLE_TEXT_MAX];
	} request = { 0 };
	int result;

	dm_control_prepare(&request.header, sizeof(request), uuid);
	request.header.flags = table->read_only ? DM_READONLY_FLAG : 0;
	request.header.target_count = 1;
	request.target.length = table->size_sectors;
	request.target.next = sizeof(request) - sizeof(request.header);
	snprintf(request.target.target_type, sizeof(request.target.target_type), "multipath");
	dm_table_format(table, request.text);
	dm_handlers_align(table);
	result = dm_control_run(fd, DM_TABLE_LOAD, &request.header);
	return result == 0 && check && !check->verify(check->owner) ? -ESTALE : result;
}

static int resume(int fd, const char *uuid, bool flush, uint32_t udev_flags)
{
	struct dm_ioctl request;

	dm_control_prepare(&request, sizeof(request), uuid);
	/*
	 * Without DM_SUSPEND_FLAG this resumes the device, after a brief suspend if a new table is
	 * loaded.
	 */
	request.flags = DM_SKIP_LOCKFS_FLAG | (flush ? 0 : DM_NOFLUSH_FLAG);
	return run_for_udev(fd, DM_DEV_SUSPEND, &request, udev_flags);
}

static int remove_device(int fd, const char *uuid, bool deferred)
{
	struct dm_ioctl request;

	dm_control_prepare(&request, sizeof(request), uuid);
	request.flags = deferred ? DM_DEFERRED_REMOVE : 0;
	return run_for_udev(fd, DM_DEV_REMOVE, &request, 0);
}

/* ---- public functions ---- */

int device_create(int control_fd, const char *uuid, const char *name, const struct dm_table *table,
		  const struct device_check *check, struct fault *fault)
{
	int result = device_add(uuid, name);

	if (result == 0) {
		result = load(control_fd, uuid, table, check);
		if (result == 0)
			result = resume(control_fd, uuid, true,
					table->partitions ? 0 : UDEV_SKIP_KPARTX);
		if (result < 0)
			remove_device(control_fd, uuid, false);
	}
	if (result < 0)
		return fault_set(fault, result, "cannot create map %s: %s", name,
				 strerror(-result));
	device_update_node(name);
	return 0;
}

/* Discard a table that was loaded but not activated, and resume the device if it is suspended. */
static void clear_inactive_table(int control_fd, const char *uuid)
{
	struct dm_ioctl request;
	struct device device;

	dm_control_prepare(&request, sizeof(request), uuid);
	dm_control_run(control_fd, DM_TABLE_CLEAR, &request);
	if (device_status(uuid, NULL, &device, NULL) == 0 && device.suspended)
		resume(control_fd, uuid, false, UDEV_RELOAD);
}

int device_load(int control_fd, const char *uuid, const struct dm_table *table, bool flush,
		const struct device_check *check, struct fault *fault)
{
	int result = load(control_fd, uuid, table, check);

	if (result == -ESTALE)
		clear_inactive_table(control_fd, uuid);
	if (result < 0)
		return fault_set(fault, result, "cannot load the device-mapper table: %s",
				 strerror(-result));
	result = resume(control_fd, uuid, flush, flush ? 0 : UDEV_RELOAD);
	if (result == 0)
		return 0;
	clear_inactive_table(control_fd, uuid);
	return fault_set(fault, result, "cannot activate the device-mapper table: %s",
			 strerror(-result));
}

int device_remove(int control_fd, const char *uuid, bool deferred, struct fault *fault)
{
	struct device device;
	int result;

	/* Get the name first; it is needed to remove the node. */
	if (device_status(uuid, NULL, &device, fault) < 0)
		return fault->code;
	if (!device.exists)
		return 0;
	result = remove_device(control_fd, uuid, deferred);
	if (result < 0 && result != -ENXIO)
		return fault_set(fault, result, "cannot remove the map: %s", strerror(-result));
	device_update_node(device.name);
	return 0;
}
