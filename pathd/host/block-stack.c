/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "block-stack.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "util/text-file.h"

bool block_name_of(dev_t device, char name[32])
{
	char link[48], target[PATH_MAX];
	ssize_t length;

	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(device), minor(device));
	length = device == 0 ? -1 : readlink(link, target, sizeof(target) - 1);
	if (length < 0)
		return false;
	target[length] = '\0';
	return snprintf(name, 32, "%s", basename(target)) < 32;
}

/* sysfs gives each new directory or link a new inode number. */
static int64_t inode_of(const char *dir, const char *name)
{
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "/sys/%s/%s", dir, name);
	return lstat(path, &status) < 0 ? -errno : (int64_t)(status.st_ino & INT64_MAX);
}

int64_t block_device_id(const char *name)
{
	return inode_of("class/block", name);
}

static int64_t btrfs_id(const char *name)
{
	cleanup(closedirp) DIR *all = SHORTAGE_RETRY(NULL, opendir("/sys/fs/btrfs"));
	int64_t id = all ? -ENOENT : -errno;
	const struct dirent *entry;
	char dir[NAME_MAX + 32];

	while (all && id == -ENOENT && (entry = readdir(all))) {
		snprintf(dir, sizeof(dir), "fs/btrfs/%s/devices", entry->d_name);
		id = inode_of(dir, name);
	}
	return id;
}

int64_t block_file_system_id(const char *name)
{
	int64_t id = inode_of("fs/ext4", name);

	if (id == -ENOENT)
		id = inode_of("fs/xfs", name);
	return id == -ENOENT ? btrfs_id(name) : id;
}

void block_visit_lower(const char *name, void (*visit)(void *owner, const char *name), void *owner)
{
	cleanup(closedirp) DIR *lower = NULL;
	cleanup(freep) char *disk = NULL;
	const struct dirent *entry;
	char path[NAME_MAX + 32];

	visit(owner, name);
	snprintf(path, sizeof(path), "/sys/class/block/%s/slaves", name);
	lower = SHORTAGE_RETRY(NULL, opendir(path));
	while (lower && (entry = readdir(lower)))
		if (entry->d_name[0] != '.')
			block_visit_lower(entry->d_name, visit, owner);
	if (lower)
		return;
	/* A partition is a subdirectory of its disk. */
	snprintf(path, sizeof(path), "/sys/class/block/%s/..", name);
	disk = realpath(path, NULL);
	if (disk && strcmp(basename(disk), "block") != 0)
		block_visit_lower(basename(disk), visit, owner);
}
