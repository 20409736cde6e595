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
#include "util/shortage.h"
#include "util/text-file.h"

#include "library.h"

#define MAP_TEXT_SIZE 256 /* device-mapper names and UUIDs have at most 129 bytes */

/* Read dm/@attribute of @holder from sysfs. Returns false if it is not a device-mapper device. */
static bool read_dm_attribute(const char *holder, const char *attribute, char text[MAP_TEXT_SIZE])
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "/sys/class/block/%s/dm/%s", holder, attribute);
	return text_file_line(AT_FDCWD, path, text, MAP_TEXT_SIZE) >= 0;
}

/* Get the sysfs directory of @device, ending in its name. Returns false if it does not exist. */
static bool find_directory(dev_t device, char dir[PATH_MAX])
{
	char link[64], target[PATH_MAX - 32];
	ssize_t length;

	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(device), minor(device));
	length = readlink(link, target, sizeof(target) - 1);
	if (length <= 0)
		return false;
	target[length] = '\0';
	snprintf(dir, PATH_MAX, "/sys/dev/block/%s", target);
	return true;
}

bool holder_find(dev_t device, struct disk_uses *uses, char *text, size_t size)
{
	cleanup(disk_uses_clear) struct disk_uses current = { 0 };
	char dir[PATH_MAX];

	if (find_directory(device, dir))
		return disk_find_user(uses ?: &current, dir, text, size);
	snprintf(text, size, "device %u:%u no longer exists", major(device), minor(device));
	return true;
}

bool holder_is_exclusive(dev_t device, char *text, size_t size)
{
	char dir[PATH_MAX];

	if (!find_directory(device, dir) || !disk_is_exclusive("", dir))
		return false;
	snprintf(text, size,
		 "%s is opened exclusively by a process, or mounted in another mount namespace",
		 basename(dir));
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
	return SHORTAGE_RETRY(NULL, opendir(path));
}

size_t holder_count(dev_t device)
{
	cleanup(closedirp) DIR *holders = open_holders(device);
	const struct dirent *entry;
	size_t count = 0;

	while (holders && (entry = readdir(holders)))
		count += entry->d_name[0] != '.';
	return count;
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
	cleanup(closedirp) DIR *holders = open_holders(device);
	char uuid[MAP_TEXT_SIZE];

	while (next_map(holders, uuid))
		visit(owner, uuid);
}

bool holder_find_map(dev_t device, bool (*matches)(void *owner, const char *uuid), void *owner,
		     char *text, size_t size)
{
	cleanup(closedirp) DIR *holders = open_holders(device);
	char uuid[MAP_TEXT_SIZE], dir[PATH_MAX];
	const char *holder;

	do
		holder = next_map(holders, uuid);
	while (holder && !matches(owner, uuid));
	if (!holder || !find_directory(device, dir))
		return false;
	disk_describe_holder(dir, holder, text, size);
	return true;
}

static void describe_opener(const struct device *device, uint64_t since_ms, char *text, size_t size)
{
	cleanup(disk_uses_clear) struct disk_uses uses = { 0 };
	char user[300];

	if (disk_find_mount(&uses, device->device, user, sizeof(user)))
		snprintf(text, size, "%s is %s", device->name, user);
	else if (opener_find("", device->device, false, since_ms, user))
		snprintf(text, size, "%s is open in %s", device->name, user);
	else
		snprintf(text, size,
			 "%s is open in the kernel, or mounted in another mount namespace",
			 device->name);
}

bool holder_find_user(const struct device *device, uint64_t since_ms, char *text, size_t size)
{
	cleanup(closedirp) DIR *holders = open_holders(device->device);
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
