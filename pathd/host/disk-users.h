/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds out what is using a block device. These functions read /sys and /proc, and may block briefly.
 * For processes that have a disk open without O_EXCL, see openers.h.
 *
 * @root is "" or an alternative root directory. @dir is the sysfs directory of a disk or partition,
 * including @root; its last component is the device's name, such as "sdb".
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct mount;

/**
 * The host's mounts, swap areas, btrfs members and loop devices. The first query reads them, and later
 * queries reuse the result, so one pass over many disks should share one object.
 */
struct disk_uses {
	const char *root; /* may be NULL */
	char *list;       /* NULL until it is read; one line for each use */
};

/** disk_uses_clear - free the result, so that the next query reads again. Usable with cleanup(). */
void disk_uses_clear(struct disk_uses *uses);

/** disk_read_number - get the device number. Returns false if the device does not exist. */
bool disk_read_number(const char *dir, dev_t *device);

/** disk_of_mount - return the block device of a mount, or 0. Never accesses the mount point. */
dev_t disk_of_mount(const char *root, const struct mount *mount);

/**
 * disk_find_user - find a holder, mount or other visible use of a disk or one of its partitions.
 * @text: receives the use: "sdb is mounted at /mnt", "sdb1 is used by dm-0 (vg-root)"
 */
bool disk_find_user(struct disk_uses *uses, const char *dir, char *text, size_t size);

/**
 * disk_find_mount - find a user of a block device other than device-mapper or md.
 * @text: receives the use: "mounted at /mnt", "part of a mounted btrfs file system",
 *   "used as swap space", "used by loop0"
 */
bool disk_find_mount(struct disk_uses *uses, dev_t device, char *text, size_t size);

/**
 * deleted_disk_has_user - find a holder, mount or opener of a deleted SCSI disk or its partitions.
 * @name, @device: those that the disk had
 * @since_ms: see opener_find(), which this function calls, and which blocks
 */
bool deleted_disk_has_user(const char *name, dev_t device, uint64_t since_ms);

/** disk_describe_holder - write "sdb is used by dm-0 (vg-root)" to @text. @holder is "dm-0". */
void disk_describe_holder(const char *dir, const char *holder, char *text, size_t size);

/** disk_read_map_name - get the name of a map of pathd or multipathd. False for other devices. */
bool disk_read_map_name(const char *dir, char *name, size_t size);

/** disk_is_path - return whether the disk is a path of a map of pathd or multipathd. */
bool disk_is_path(const char *dir);

/**
 * disk_node_is_exclusive - test with O_EXCL whether the disk @name is opened exclusively.
 *
 * This detects users that disk_find_user() cannot see, such as ZFS or a mount in another mount
 * namespace. May block on the disk.
 */
bool disk_node_is_exclusive(const char *root, const char *name);

/**
 * disk_is_exclusive - test with O_EXCL whether the disk with the sysfs directory @dir is opened
 * exclusively. Returns false for a disk that is not running. May block on the disk.
 */
bool disk_is_exclusive(const char *root, const char *dir);
