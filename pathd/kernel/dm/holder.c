/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "holder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "host/disk-users.h"
#include "host/openers.h"
#include "util/text-file.h"

#include "library.h"

#define MAP_TEXT_SIZE 256 /* device-mapper names and UUIDs have at most 129 bytes */

static void dir_closep(DIR **dir)
{
	if (*dir)
		closedir(*dir);
}

static DIR *open_directory(int at, const char *path)
{
	cleanup(closep) int fd = openat(at, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);

	if (dir)
		take_fd(&fd);
	return dir;
}

static bool first_holder(int at, char name[NAME_MAX + 1])
{
	cleanup(dir_closep) DIR *dir = open_directory(at, "holders");
	const struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		if (entry->d_name[0] == '.')
			continue;
		snprintf(name, NAME_MAX + 1, "%s", entry->d_name);
		return true;
	}
	return false;
}

/* Read dm/@attribute of @holder from sysfs. Returns false if it is not a device-mapper device. */
static bool read_dm_attribute(const char *holder, const char *attribute, char text[MAP_TEXT_SIZE])
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "/sys/class/block/%s/dm/%s", holder, attribute);
	return text_file_line(AT_FDCWD, path, text, MAP_TEXT_SIZE) >= 0;
}

/*
 * Describe the holder in @text. The hint for LVM includes --devices, because LVM otherwise hides a
 * volume group whose LUN has several disks and no map.
 */
static void describe_holder(const char *name, const char *holder, char *text, size_t size)
{
	char map[MAP_TEXT_SIZE], uuid[MAP_TEXT_SIZE];

	if (!read_dm_attribute(holder, "name", map))
		snprintf(text, size, "%s is used by %s", name, holder);
	else if (strncmp(name, "dm-", 3) != 0 && read_dm_attribute(holder, "uuid", uuid) &&
		 strncmp(uuid, "LVM-", 4) == 0)
		snprintf(text, size,
			 "%s is used by %s (%s); deactivate it with `vgchange -an --devices "
			 "/dev/%s`",
			 name, holder, map, name);
	else
		snprintf(text, size, "%s is used by %s (%s)", name, holder, map);
}

/* @at is the sysfs directory of the disk or partition @name. */
static bool is_held(int at, const char *name, dev_t device, char *text, size_t size)
{
	char holder[NAME_MAX + 1], more[300];

	if (first_holder(at, holder)) {
		describe_holder(name, holder, text, size);
		return true;
	}
	if (!mounted_find(device, more, sizeof(more)))
		return false;
	snprintf(text, size, "%s is %s", name, more);
	return true;
}

/* Each partition is a subdirectory of the disk in sysfs, named after the disk plus a number. */
static bool is_partition_held(int at, const char *disk, char *text, size_t size)
{
	cleanup(dir_closep) DIR *dir = open_directory(at, ".");
	const struct dirent *entry;
	unsigned int upper, lower;
	char numbers[32];

	while (dir && (entry = readdir(dir))) {
		cleanup(closep) int partition = -1;

		if (strncmp(entry->d_name, disk, strlen(disk)) != 0)
			continue;
		partition = openat(at, entry->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
		if (partition >= 0 &&
		    text_file_line(partition, "dev", numbers, sizeof(numbers)) > 0 &&
		    sscanf(numbers, "%u:%u", &upper, &lower) == 2 &&
		    is_held(partition, entry->d_name, makedev(upper, lower), text, size))
			return true;
	}
	return false;
}

/*
 * Open the sysfs directory of @device and store its name ("sdb"). Returns -1 if it does not exist.
 */
static int open_device(dev_t device, char name[NAME_MAX + 1])
{
	char directory[64], link_target[PATH_MAX];
	ssize_t length;

	snprintf(directory, sizeof(directory), "/sys/dev/block/%u:%u", major(device),
		 minor(device));
	length = readlink(directory, link_target, sizeof(link_target) - 1);
	if (length <= 0)
		return -1;
	link_target[length] = '\0';
	snprintf(name, NAME_MAX + 1, "%s", strrchr(link_target, '/') + 1);
	return open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

bool holder_find(dev_t device, char *text, size_t size)
{
	char name[NAME_MAX + 1];
	cleanup(closep) int at = open_device(device, name);

	if (at < 0) {
		snprintf(text, size, "device %u:%u no longer exists", major(device), minor(device));
		return true;
	}
	return is_held(at, name, device, text, size) || is_partition_held(at, name, text, size);
}

/*
 * The kernel rejects the open with EBUSY before it accesses the disk. Skip disks that are not
 * running, because an unresponsive disk would reveal nothing more.
 */
bool holder_is_exclusive(dev_t device, char *text, size_t size)
{
	char name[NAME_MAX + 1], node[NAME_MAX + 8], state[32];
	cleanup(closep) int at = open_device(device, name);
	cleanup(closep) int fd = -1;

	if (at < 0 || text_file_line(at, "device/state", state, sizeof(state)) <= 0 ||
	    strcmp(state, "running") != 0)
		return false;
	snprintf(node, sizeof(node), "/dev/%s", name);
	fd = open(node, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0 || errno != EBUSY)
		return false;
	snprintf(text, size,
		 "%s is opened exclusively by a process, or mounted in another mount namespace",
		 name);
	return true;
}

bool holder_is_gone(dev_t device)
{
	char path[64];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(device), minor(device));
	return access(path, F_OK) < 0 && errno == ENOENT;
}

bool holder_is_other_disk(dev_t device, uint64_t sequence)
{
	char path[64], line[32];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/diskseq", major(device), minor(device));
	return sequence != 0 && text_file_line(AT_FDCWD, path, line, sizeof(line)) > 0 &&
	       strtoull(line, NULL, 10) != sequence;
}

static DIR *open_holders(dev_t device)
{
	char path[64];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/holders", major(device), minor(device));
	return opendir(path);
}

/* Return the name of the next dm holder ("dm-0"), valid until the next call, or NULL at the end. */
static const char *next_map(DIR *holders, char uuid[MAP_TEXT_SIZE])
{
	const struct dirent *entry;

	while (holders && (entry = readdir(holders)))
		if (entry->d_name[0] != '.' && read_dm_attribute(entry->d_name, "uuid", uuid))
			return entry->d_name;
	return NULL;
}

void holder_visit_maps(dev_t device, void (*visit)(void *owner, const char *uuid), void *owner)
{
	cleanup(dir_closep) DIR *holders = open_holders(device);
	char uuid[MAP_TEXT_SIZE];

	while (next_map(holders, uuid))
		visit(owner, uuid);
}

bool holder_find_map(dev_t device, bool (*matches)(void *owner, const char *uuid), void *owner,
		     char *text, size_t size)
{
	cleanup(dir_closep) DIR *holders = open_holders(device);
	char uuid[MAP_TEXT_SIZE], name[NAME_MAX + 1];
	cleanup(closep) int at = -1;
	const char *holder;

	do
		holder = next_map(holders, uuid);
	while (holder && !matches(owner, uuid));
	if (holder)
		at = open_device(device, name);
	if (at >= 0)
		describe_holder(name, holder, text, size);
	return at >= 0;
}

static void describe_opener(const struct device *device, uint64_t since_ms, char *text, size_t size)
{
	char user[300];

	if (mounted_find(device->device, user, sizeof(user)))
		snprintf(text, size, "%s is %s", device->name, user);
	else if (opener_find(device->device, false, since_ms, user))
		snprintf(text, size, "%s is open in %s", device->name, user);
	else
		snprintf(text, size,
			 "%s is open in the kernel, or mounted in another mount namespace",
			 device->name);
}

bool holder_find_user(const struct device *device, uint64_t since_ms, char *text, size_t size)
{
	cleanup(dir_closep) DIR *holders = open_holders(device->device);
	const struct dirent *entry;
	char name[MAP_TEXT_SIZE];
	struct device holder;
	uint32_t count = 0;

	while (holders && (entry = readdir(holders))) {
		bool is_dm;

		if (entry->d_name[0] == '.')
			continue;
		count++;
		is_dm = read_dm_attribute(entry->d_name, "name", name);
		snprintf(text, size, "%s is used by %s", device->name,
			 is_dm ? name : entry->d_name);
		if (!is_dm || device_status(NULL, name, &holder, NULL) < 0 ||
		    holder_find_user(&holder, since_ms, text, size) || !device_only_remaps(name))
			return true;
	}
	if (device->open_count <= count)
		return false;
	describe_opener(device, since_ms, text, size);
	return true;
}
