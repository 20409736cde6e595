/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Remove and restore the block device of a SCSI device, by unbinding and binding the sd driver.
 * The SCSI device and its sg node stay, so pathd's commands still reach the LUN. A scan skips a
 * SCSI device that exists, and the next daemon sees in sysfs that it has no driver.
 * Source: Linux drivers/base/bus.c (unbind_store, bind_store).
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "disks-private.h"
#include "host/disk-users.h"
#include "util/text-file.h"
#include "waiter.h"

#define SD_DRIVER "/sys/bus/scsi/drivers/sd/"

static bool find_address(dev_t device, struct disk_address *out)
{
	char path[64], target[PATH_MAX] = "";

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(device), minor(device));
	return readlink(path, target, sizeof(target) - 1) > 0 && disk_address_in_path(target, out);
}

/* This also reveals a user that has closed the disk for a moment, or is in another PID namespace. */
static bool may_have_been_written(const struct sysfs_device *disk)
{
	unsigned long long writes;
	char text[400];

	return !sysfs_read_class(text, sizeof(text), "block/%s/stat", disk->name) ||
	       sscanf(text, "%*u %*u %*u %*u %llu", &writes) != 1 || writes > 0;
}

void disks_unbind_unused(dev_t device, uint64_t sequence)
{
	const unsigned int failures = shortage_failures();
	char node[48], name[DISK_ADDRESS_SIZE];
	cleanup(closep) int fd = -1;
	struct disk_address address;
	struct sysfs_device disk;
	struct stat status;
	bool is_in_use;

	if (!find_address(device, &address) || sysfs_read_device(&address, &disk) < 0 ||
	    disk.state != DISK_RUNNING || disk.sequence != sequence)
		return;
	/* While this descriptor is open, nothing can mount the disk or build a device on it. */
	snprintf(node, sizeof(node), "/dev/%s", disk.name);
	fd = SHORTAGE_RETRY(-1, open(node, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC));
	if (fd < 0 || fstat(fd, &status) < 0 || status.st_rdev != device)
		return;
	is_in_use = disk_find_user(NULL, disk.name, DISK_USER_PROCESS, NULL, 0) ||
		    may_have_been_written(&disk);
	if (is_in_use || shortage_failures() != failures)
		return;
	disk_address_format(&address, name);
	waiter_write(SD_DRIVER "unbind", name);
}

bool disks_is_unbound(const struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	const struct disk_address address = { .port = *port, .lun = lun };
	const struct sdev *sdev = disk_table_find(&disks->table, &address);

	if (!sdev || !sdev->is_disk || sdev->deleting || sdev->block != 0 ||
	    !sdev->port->session[0])
		return false;
	/* A new SCSI device has no driver either, because sd probes it asynchronously. */
	return (sdev->probed || sdev->inherited) && !sysfs_exists(&address, "driver", "") &&
	       sysfs_exists(&address, "type", "");
}

void sd_driver_bind(const struct disk_address *address)
{
	char name[DISK_ADDRESS_SIZE];
	int code;

	if (sysfs_exists(address, "driver", ""))
		return;
	disk_address_format(address, name);
	code = waiter_write(SD_DRIVER "bind", name);
	if (code < 0 && code != -EBUSY && sysfs_exists(address, "type", ""))
		log_line(LOG_LEVEL_WARNING,
			 "cannot restore the disk of SCSI device %s: %s; log out of its session, "
			 "and log in again",
			 name, strerror(-code));
}
