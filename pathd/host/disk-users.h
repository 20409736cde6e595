/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds out what is using a block device. Any thread may call these functions. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/** The kinds of users. A search for any but the first two can block for long. */
enum disk_user {
	DISK_USER_NONE = 0,
	DISK_USER_HOLDER = 1 << 0, /* a device that is stacked on it, such as a map or md */
	DISK_USER_MOUNT = 1 << 1,  /* a mount, swap space or a loop device */
	/* It has used O_EXCL: ZFS, or a mount in another namespace. The test can make a mount fail. */
	DISK_USER_EXCLUSIVE = 1 << 2,
	DISK_USER_WRITER = 1 << 3, /* a process in /proc, which needs CAP_SYS_PTRACE */
	DISK_USER_READER = 1 << 4,
	DISK_SKIP_STOPPED = 1 << 5, /* no user: do not open a SCSI disk that is not running */

	DISK_USER_VISIBLE = DISK_USER_HOLDER | DISK_USER_MOUNT,
	DISK_USER_PROCESS = DISK_USER_WRITER | DISK_USER_READER,
};

/** Lets the searches for many disks share what they read. */
struct disk_uses {
	const char *root; /* NULL, or an alternative root directory */
	uint64_t since_ms; /* CLOCK_MONOTONIC: a scan of /proc that began after this time is reused */
	char *list;        /* the mounts; NULL until they are read */
};

/** Frees the mounts, so that the next search reads them again. Usable with cleanup(). */
void disk_uses_clear(struct disk_uses *uses);

/**
 * disk_find_user - find a user of a block device or of one of its partitions.
 * @uses: NULL for a single search
 * @name: the kernel's name of the device, such as "sdb"
 * @kinds: the enum disk_user to search for, which is done in that order
 * @text: receives "sdb is mounted at /mnt" or "sdb1 is used by dm-0 (vg-root)"; may be NULL if @size is 0
 *
 * Returns the kind of the first user. For a process, that is DISK_USER_PROCESS & @kinds.
 */
enum disk_user disk_find_user(struct disk_uses *uses, const char *name, unsigned int kinds,
			      char *text, size_t size);

/** Like that for a SCSI disk that was deleted, and had this name and number. Blocks. */
bool deleted_disk_has_user(const char *name, dev_t device, uint64_t since_ms);

/** Writes "sdb is used by dm-0 (vg-root)" to @text. @root may be "", and @holder is "dm-0". */
void disk_describe_holder(const char *root, const char *name, const char *holder, char *text,
			  size_t size);
