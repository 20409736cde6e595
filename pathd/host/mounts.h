/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* An iterator over /proc/self/mountinfo. Source: proc_pid_mountinfo(5). */
#pragma once

#include <limits.h>
#include <stdio.h>
#include <sys/types.h>

/** One mount. The strings keep the kernel's octal escapes, and last until the next mounts_next(). */
struct mount {
	/* File systems such as btrfs have an anonymous number (major 0); ->source names their disk. */
	dev_t device;
	const char *point;
	/*
	 * "/dev/sda1", "tmpfs", or "". It is "" for a FUSE mount of a user other than root,
	 * because that user can name any disk. Resolve it only with device_node_resolve().
	 */
	const char *source;
};

struct mounts {
	FILE *file;
	char *line;
	size_t capacity;
};

/**
 * mounts_open - start reading the mount table. A table that cannot be read is empty.
 * @root: "" or an alternative root directory
 */
struct mounts mounts_open(const char *root);
/**
 * mounts_open_host - start reading the mount table of PID 1, which no sandbox changes. Reads the
 * table of this process if that file cannot be opened.
 */
struct mounts mounts_open_host(void);
void mounts_close(struct mounts *mounts); /* also usable with cleanup() */

/** mounts_next - read the next mount. Returns false after the last. May block briefly. */
bool mounts_next(struct mounts *mounts, struct mount *out);

/** mount_point_decode - copy the mount point to @out without the octal escapes, and return @out. */
const char *mount_point_decode(const struct mount *mount, char out[PATH_MAX]);
