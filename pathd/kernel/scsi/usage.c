/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detect users of a disk that appear neither in sysfs nor in the mount table. ZFS and mounts in
 * containers open the disk exclusively, which an O_EXCL probe detects. A virtual machine or a
 * database may open it without O_EXCL, and then only the write counter shows the use. Reads are no
 * evidence, because udev, blkid and LVM read every disk.
 * Source: Linux Documentation/block/stat.rst.
 */
#include "usage.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "disks-private.h"
#include "util/timer.h"

bool disks_is_plain(const struct disks *disks, dev_t device)
{
	const struct sdev *sdev = disk_table_find_device(&disks->table, device);
	struct disk_address address;

	if (!sdev || sdev->deleting)
		return false;
	address = sdev_address(sdev);
	return sysfs_exists(&address, "block/", sdev->block_name) &&
	       !sysfs_is_mapped(&address, sdev->block_name);
}

bool disks_keeps_io(const struct disks *disks, dev_t device)
{
	const struct sdev *sdev = disk_table_find_device(&disks->table, device);
	struct disk_address address;
	char state[32];

	if (!sdev || sdev->deleting)
		return false;
	address = sdev_address(sdev);
	return sysfs_read_attribute(&address, "state", state, sizeof(state)) &&
	       (strcmp(state, "running") == 0 || strcmp(state, "blocked") == 0);
}

/*
 * device_busy counts all commands, and the block layer only those that are not from SG_IO. A request
 * that starts between the two reads must not hide such a command, so device_busy is read last.
 */
bool disks_has_passthrough(const struct disks *disks, dev_t device)
{
	const struct sdev *sdev = disk_table_find_device(&disks->table, device);
	struct disk_address address;
	uint32_t reads, writes, busy;
	char file[64], text[64];

	if (!sdev)
		return false;
	address = sdev_address(sdev);
	snprintf(file, sizeof(file), "block/%s/inflight", sdev->block_name);
	if (!sysfs_read_attribute(&address, file, text, sizeof(text)) ||
	    sscanf(text, "%" SCNu32 " %" SCNu32, &reads, &writes) != 2)
		return false;
	if (!sysfs_read_attribute(&address, "device_busy", text, sizeof(text)) ||
	    sscanf(text, "%" SCNu32, &busy) != 1)
		return false;
	return busy > reads + writes + channel_count_sent(sdev);
}

static void ignore_writes(struct disk_usage *usage)
{
	usage->skip_writes = true;
	usage->busy_until_ms = 0;
}

void disks_ignore_writes(struct disks *disks, dev_t device)
{
	struct sdev *sdev = disk_table_find_device(&disks->table, device);

	if (sdev)
		ignore_writes(&sdev->usage);
}

static bool read_counters(const struct sdev *sdev, uint64_t *reads, uint64_t *writes)
{
	const struct disk_address address = sdev_address(sdev);
	char file[64], text[400];

	snprintf(file, sizeof(file), "block/%s/stat", sdev->block_name);
	return sysfs_read_attribute(&address, file, text, sizeof(text)) &&
	       sscanf(text, "%" SCNu64 " %*u %*u %*u %" SCNu64, reads, writes) == 2;
}

bool disks_has_hidden_user(struct disks *disks, dev_t device, bool probe)
{
	struct sdev *sdev = disk_table_find_device(&disks->table, device);
	const uint64_t now_ms = loop_now_ms(disks->event);
	struct disk_usage *usage;
	uint64_t reads, writes;

	if (!sdev || !read_counters(sdev, &reads, &writes))
		return false;
	usage = &sdev->usage;
	if (writes != usage->writes && !usage->skip_writes)
		usage->busy_until_ms = now_ms + DISK_USAGE_WRITE_MS;
	usage->writes = writes;
	usage->skip_writes = false;
	/* A probe can make a simultaneous mount fail with EBUSY, so an idle, free disk gets none. */
	if (probe && (sdev->has_exclusive_user || reads + writes != usage->probed_ios)) {
		usage->probed_ios = reads + writes;
		probe_exclusive_open(disks, sdev);
	}
	if (sdev->has_exclusive_user)
		ignore_writes(usage);
	return sdev->has_exclusive_user || now_ms < usage->busy_until_ms;
}
