/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "disk-users.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"
#include "util/text-file.h"

#include "mounts.h"

#define MAP_TEXT_SIZE 256 /* device-mapper names and UUIDs have at most 129 bytes */

static bool read_attribute(const char *dir, const char *name, char *text, size_t size)
{
	char path[PATH_MAX];

	return snprintf(path, sizeof(path), "%s/%s", dir, name) < PATH_MAX &&
	       text_file_line(AT_FDCWD, path, text, size) >= 0;
}

bool disk_read_number(const char *dir, dev_t *device)
{
	unsigned int upper, lower;
	char numbers[32];

	if (!read_attribute(dir, "dev", numbers, sizeof(numbers)) ||
	    sscanf(numbers, "%u:%u", &upper, &lower) != 2)
		return false;
	*device = makedev(upper, lower);
	return true;
}

/* ---- mounts, swap space and loop devices ---- */

/* Only call stat() on paths in /dev. Any other path may be on an unresponsive disk. */
static bool is_node(const char *root, const char *node, dev_t device)
{
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "%s%s", root, node);
	return strncmp(node, "/dev/", 5) == 0 && stat(path, &status) == 0 &&
	       S_ISBLK(status.st_mode) && status.st_rdev == device;
}

static glob_t find_all(const char *root, const char *pattern)
{
	char path[PATH_MAX];
	glob_t all = { 0 };

	snprintf(path, sizeof(path), "%s%s", root, pattern);
	glob(path, 0, NULL, &all);
	return all;
}

static bool find_mount(const char *root, dev_t device, char *text, size_t size)
{
	cleanup(mounts_close) struct mounts mounts = mounts_open(root);
	struct mount mount;

	while (mounts_next(&mounts, &mount))
		if (major(mount.device) != 0 ? mount.device == device
					     : is_node(root, mount.source, device)) {
			snprintf(text, size, "mounted at %s", mount.point);
			return true;
		}
	return false;
}

/* A line of /proc/swaps is "/dev/sdb1 partition …". */
static bool find_swap(const char *root, dev_t device, char *text, size_t size)
{
	cleanup(fclosep) FILE *file = NULL;
	char path[PATH_MAX], node[256];

	snprintf(path, sizeof(path), "%s/proc/swaps", root);
	file = fopen(path, "re");
	while (file && fscanf(file, "%255s%*[^\n]", node) == 1)
		if (is_node(root, node, device)) {
			snprintf(text, size, "used as swap space");
			return true;
		}
	return false;
}

/* A btrfs file system can have many devices, but mountinfo lists only one of them. */
static bool find_btrfs(const char *root, dev_t device, char *text, size_t size)
{
	cleanup(globfree) glob_t all = find_all(root, "/sys/fs/btrfs/*/devices/*");
	dev_t member;

	for (size_t i = 0; i < all.gl_pathc; i++)
		if (disk_read_number(all.gl_pathv[i], &member) && member == device) {
			snprintf(text, size, "part of a mounted btrfs file system");
			return true;
		}
	return false;
}

/* A loop device does not open its backing device exclusively, so the kernel allows other users. */
static bool find_loop(const char *root, dev_t device, char *text, size_t size)
{
	cleanup(globfree) glob_t all = find_all(root, "/sys/block/loop*");
	char node[256];

	for (size_t i = 0; i < all.gl_pathc; i++)
		if (read_attribute(all.gl_pathv[i], "loop/backing_file", node, sizeof(node)) &&
		    is_node(root, node, device)) {
			snprintf(text, size, "used by %s", basename(all.gl_pathv[i]));
			return true;
		}
	return false;
}

bool disk_find_mount(const char *root, dev_t device, char *text, size_t size)
{
	return find_mount(root, device, text, size) || find_swap(root, device, text, size) ||
	       find_btrfs(root, device, text, size) || find_loop(root, device, text, size);
}

/* ---- holders ---- */

static DIR *open_holders(const char *dir)
{
	char path[PATH_MAX];

	return snprintf(path, sizeof(path), "%s/holders", dir) < PATH_MAX ? opendir(path) : NULL;
}

/* Returns the name of the next holder, valid until the next call, or NULL at the end. */
static const char *next_holder(DIR *holders)
{
	const struct dirent *entry;

	while (holders && (entry = readdir(holders)))
		if (entry->d_name[0] != '.')
			return entry->d_name;
	return NULL;
}

/* Read dm/@attribute of @holder. Returns false if it is not a device-mapper device. */
static bool read_dm_attribute(const char *dir, const char *holder, const char *attribute,
			      char text[MAP_TEXT_SIZE])
{
	char name[NAME_MAX + 32];

	snprintf(name, sizeof(name), "holders/%s/dm/%s", holder, attribute);
	return read_attribute(dir, name, text, MAP_TEXT_SIZE);
}

/* Several device-mapper devices can hold the same disk. */
bool disk_is_path(const char *dir)
{
	cleanup(closedirp) DIR *holders = open_holders(dir);
	char uuid[MAP_TEXT_SIZE];
	const char *holder;

	while ((holder = next_holder(holders)))
		if (read_dm_attribute(dir, holder, "uuid", uuid) &&
		    (strncmp(uuid, "mpath-", 6) == 0 || strncmp(uuid, "pathd-", 6) == 0))
			return true;
	return false;
}

/*
 * The hint for LVM includes --devices, because LVM otherwise hides a volume group whose LUN has
 * several disks and no map.
 */
void disk_describe_holder(const char *dir, const char *holder, char *text, size_t size)
{
	const char *name = basename(dir);
	char map[MAP_TEXT_SIZE], uuid[MAP_TEXT_SIZE];

	if (!read_dm_attribute(dir, holder, "name", map))
		snprintf(text, size, "%s is used by %s", name, holder);
	else if (strncmp(name, "dm-", 3) != 0 && read_dm_attribute(dir, holder, "uuid", uuid) &&
		 strncmp(uuid, "LVM-", 4) == 0)
		snprintf(text, size,
			 "%s is used by %s (%s); deactivate it with `vgchange -an --devices "
			 "/dev/%s`",
			 name, holder, map, name);
	else
		snprintf(text, size, "%s is used by %s (%s)", name, holder, map);
}

static bool is_held(const char *root, const char *dir, char *text, size_t size)
{
	cleanup(closedirp) DIR *holders = open_holders(dir);
	const char *holder = next_holder(holders);
	char use[300];
	dev_t device;

	if (holder) {
		disk_describe_holder(dir, holder, text, size);
		return true;
	}
	if (!disk_read_number(dir, &device) || !disk_find_mount(root, device, use, sizeof(use)))
		return false;
	snprintf(text, size, "%s is %s", basename(dir), use);
	return true;
}

/* Each partition is a subdirectory of the disk in sysfs, named after the disk plus a number. */
static bool is_partition_held(const char *root, const char *dir, char *text, size_t size)
{
	cleanup(closedirp) DIR *entries = opendir(dir);
	const char *disk = basename(dir);
	const struct dirent *entry;
	char partition[PATH_MAX];

	while (entries && (entry = readdir(entries)))
		if (strncmp(entry->d_name, disk, strlen(disk)) == 0 &&
		    snprintf(partition, sizeof(partition), "%s/%s", dir, entry->d_name) <
			    PATH_MAX &&
		    is_held(root, partition, text, size))
			return true;
	return false;
}

bool disk_find_user(const char *root, const char *dir, char *text, size_t size)
{
	return is_held(root, dir, text, size) || is_partition_held(root, dir, text, size);
}

/* ---- exclusive opens ---- */

bool disk_node_is_exclusive(const char *root, const char *name)
{
	cleanup(closep) int fd = -1;
	char node[PATH_MAX];

	snprintf(node, sizeof(node), "%s/dev/%s", root, name);
	fd = open(node, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
	return fd < 0 && errno == EBUSY;
}

/*
 * The kernel rejects the open with EBUSY before it accesses the disk. Skip disks that are not
 * running, because an unresponsive disk would reveal nothing more.
 */
bool disk_is_exclusive(const char *root, const char *dir)
{
	char state[32];

	return read_attribute(dir, "device/state", state, sizeof(state)) &&
	       strcmp(state, "running") == 0 && disk_node_is_exclusive(root, basename(dir));
}
