/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Relates file systems and stacked block devices to their disks. These functions read only sysfs and
 * /dev, and never access a device. @root is "" or an alternative root directory, @name the kernel's name
 * of a block device, such as "dm-3", and @dir any path of its sysfs directory.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "files.h"

#define BLOCK_DIR "%s/sys/class/block/%s" /* a format for @root and @name */

struct mount;

/** block_name_of - get the name of a block device. Returns false if there is no such device. */
bool block_name_of(const char *root, dev_t device, char name[32]);

/** block_number - return the device number, or 0 if the device does not exist. */
dev_t block_number(const char *dir);

/** block_of_node - return the block device of a node in /dev, or 0. */
dev_t block_of_node(const char *root, const char *node);

/** block_of_mount - return the block device of a mount, or 0. Never accesses the mount point. */
dev_t block_of_mount(const char *root, const struct mount *mount);

/** block_map_wwid - return the WWID of a map of pathd or multipathd, or "" for another device. */
struct file_text block_map_wwid(const char *dir);

/** disk_is_path - return whether the disk is a path of such a map. */
bool disk_is_path(const char *dir);

/** disk_transport - return "iscsi", "fc" or "sas" for a disk, or "scsi" for any other. */
const char *disk_transport(const char *dir);

/** disk_session - return the number of the disk's iSCSI session, or 0. */
uint32_t disk_session(const char *dir);

/** disk_inquiry - return the "vendor", "model" or "rev" of a disk, without trailing spaces. */
struct file_text disk_inquiry(const char *dir, const char *field);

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
void block_visit_lower(const char *root, const char *name,
		       void (*visit)(void *owner, const char *name), void *owner);
