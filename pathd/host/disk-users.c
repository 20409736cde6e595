/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "disk-users.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"
#include "util/shortage.h"
#include "util/text-file.h"

#include "device-node.h"
#include "mounts.h"
#include "openers.h"

#define SD_MINORS 16          /* the device numbers of a SCSI disk and its first partitions */
#define MAP_TEXT_SIZE 256     /* device-mapper names and UUIDs have at most 129 bytes */
#define USE_PREFIX "\n%u:%u " /* starts each entry of disk_uses.list */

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

static dev_t node_device(const char *root, const char *node)
{
	char path[PATH_MAX];
	struct stat status;

	if (!device_node_resolve(root, node, path, &status) || !S_ISBLK(status.st_mode))
		return 0;
	return status.st_rdev;
}

dev_t disk_of_mount(const char *root, const struct mount *mount)
{
	return major(mount->device) != 0 ? mount->device : node_device(root, mount->source);
}

static void add_use(FILE *list, dev_t device, const char *use, const char *object)
{
	if (device != 0)
		fprintf(list, USE_PREFIX "%s%s", major(device), minor(device), use, object);
}

static void add_mounts(FILE *list, const char *root)
{
	cleanup(mounts_close) struct mounts mounts = mounts_open(root);
	struct mount mount;

	while (mounts_next(&mounts, &mount))
		add_use(list, disk_of_mount(root, &mount), "mounted at ", mount.point);
}

/* A line of /proc/swaps is "/dev/sdb1 partition …". */
static void add_swap(FILE *list, const char *root)
{
	cleanup(fclosep) FILE *file = NULL;
	char path[PATH_MAX], node[256];

	snprintf(path, sizeof(path), "%s/proc/swaps", root);
	file = SHORTAGE_RETRY(NULL, fopen(path, "re"));
	while (file && fscanf(file, "%255s%*[^\n]", node) == 1)
		add_use(list, node_device(root, node), "used as swap space", "");
}

/* A btrfs file system can have many devices, but mountinfo lists only one of them. */
static void add_btrfs(FILE *list, const char *root)
{
	cleanup(globfree) glob_t all = { 0 };
	char pattern[PATH_MAX];
	dev_t member;

	snprintf(pattern, sizeof(pattern), "%s/sys/fs/btrfs/*/devices/*", root);
	glob(pattern, 0, NULL, &all);
	for (size_t i = 0; i < all.gl_pathc; i++)
		if (disk_read_number(all.gl_pathv[i], &member))
			add_use(list, member, "part of a mounted btrfs file system", "");
}

/* A loop device does not open its backing device exclusively, so the kernel allows other users. */
static void add_loops(FILE *list, const char *root)
{
	cleanup(closedirp) DIR *entries = NULL;
	char dir[PATH_MAX], file[NAME_MAX + 32], node[256];
	const struct dirent *entry;

	snprintf(dir, sizeof(dir), "%s/sys/block", root);
	entries = SHORTAGE_RETRY(NULL, opendir(dir));
	while (entries && (entry = readdir(entries))) {
		snprintf(file, sizeof(file), "%s/loop/backing_file", entry->d_name);
		if (strncmp(file, "loop", 4) == 0 && read_attribute(dir, file, node, sizeof(node)))
			add_use(list, node_device(root, node), "used by ", entry->d_name);
	}
}

static bool read_uses(struct disk_uses *uses)
{
	const char *root = uses->root ?: "";
	size_t length;
	FILE *list = open_memstream(&uses->list, &length);

	if (!list)
		return false;
	add_mounts(list, root);
	add_swap(list, root);
	add_btrfs(list, root);
	add_loops(list, root);
	if (ferror(list) | fclose(list))
		disk_uses_clear(uses);
	return uses->list;
}

void disk_uses_clear(struct disk_uses *uses)
{
	free(take(uses->list));
}

bool disk_find_mount(struct disk_uses *uses, dev_t device, char *text, size_t size)
{
	char prefix[32];
	const int length = snprintf(prefix, sizeof(prefix), USE_PREFIX, major(device),
				    minor(device));
	const char *use;

	if (!uses->list && !read_uses(uses)) {
		snprintf(text, size, "possibly in use; the check ran out of memory");
		return true;
	}
	use = strstr(uses->list, prefix);
	if (use)
		snprintf(text, size, "%.*s", (int)strcspn(use + length, "\n"), use + length);
	return use;
}

/* ---- holders ---- */

static DIR *open_holders(const char *dir)
{
	char path[PATH_MAX];

	return snprintf(path, sizeof(path), "%s/holders", dir) < PATH_MAX
		       ? SHORTAGE_RETRY(NULL, opendir(path))
		       : NULL;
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

static bool is_map_uuid(const char *uuid)
{
	return strncmp(uuid, "mpath-", 6) == 0 || strncmp(uuid, "pathd-", 6) == 0;
}

bool disk_read_map_name(const char *dir, char *name, size_t size)
{
	char uuid[MAP_TEXT_SIZE];

	return read_attribute(dir, "dm/uuid", uuid, sizeof(uuid)) && is_map_uuid(uuid) &&
	       read_attribute(dir, "dm/name", name, size);
}

/* Several device-mapper devices can hold the same disk. */
bool disk_is_path(const char *dir)
{
	cleanup(closedirp) DIR *holders = open_holders(dir);
	char uuid[MAP_TEXT_SIZE];
	const char *holder;

	while ((holder = next_holder(holders)))
		if (read_dm_attribute(dir, holder, "uuid", uuid) && is_map_uuid(uuid))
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
			 "%s is used by %s (%s); deactivate the volume group with `vgchange -an "
			 "--devices /dev/%s`",
			 name, holder, map, name);
	else
		snprintf(text, size, "%s is used by %s (%s)", name, holder, map);
}

static bool has_user(struct disk_uses *uses, const char *dir, char *text, size_t size)
{
	cleanup(closedirp) DIR *holders = open_holders(dir);
	const char *holder = next_holder(holders);
	char use[300];
	dev_t device;

	if (holder) {
		disk_describe_holder(dir, holder, text, size);
		return true;
	}
	if (!disk_read_number(dir, &device) || !disk_find_mount(uses, device, use, sizeof(use)))
		return false;
	snprintf(text, size, "%s is %s", basename(dir), use);
	return true;
}

/* Each partition is a subdirectory of the disk in sysfs, named after the disk plus a number. */
static bool has_partition_user(struct disk_uses *uses, const char *dir, char *text, size_t size)
{
	cleanup(closedirp) DIR *entries = SHORTAGE_RETRY(NULL, opendir(dir));
	const char *disk = basename(dir);
	const struct dirent *entry;
	char partition[PATH_MAX];

	while (entries && (entry = readdir(entries)))
		if (strncmp(entry->d_name, disk, strlen(disk)) == 0 &&
		    snprintf(partition, sizeof(partition), "%s/%s", dir, entry->d_name) <
			    PATH_MAX &&
		    has_user(uses, partition, text, size))
			return true;
	return false;
}

bool disk_find_user(struct disk_uses *uses, const char *dir, char *text, size_t size)
{
	return has_user(uses, dir, text, size) || has_partition_user(uses, dir, text, size);
}

bool deleted_disk_has_user(const char *name, dev_t device, uint64_t since_ms)
{
	cleanup(disk_uses_clear) struct disk_uses uses = { 0 };
	cleanup(globfree) glob_t links = { 0 };
	char pattern[96], text[OPENER_TEXT_SIZE];

	/* A holder keeps its link, which now dangles. */
	snprintf(pattern, sizeof(pattern), "/sys/block/*/slaves/%s{,[0-9]*}", name);
	if (glob(pattern, GLOB_BRACE | GLOB_NOSORT, NULL, &links) == 0)
		return true;
	for (unsigned int i = 0; i < SD_MINORS; i++)
		if (disk_find_mount(&uses, device + i, text, sizeof(text)) ||
		    opener_find("", device + i, false, since_ms, text))
			return true;
	return false;
}

/* ---- exclusive opens ---- */

bool disk_node_is_exclusive(const char *root, const char *name)
{
	cleanup(closep) int fd = -1;
	char node[PATH_MAX];

	snprintf(node, sizeof(node), "%s/dev/%s", root, name);
	fd = SHORTAGE_RETRY(-1, open(node, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC));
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
