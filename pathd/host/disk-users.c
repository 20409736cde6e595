/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "disk-users.h"

#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "util/text-file.h"

/* Only call stat() on paths in /dev. Any other path may be on an unresponsive disk. */
static bool is_node(const char *path, dev_t device)
{
	struct stat status;

	return strncmp(path, "/dev/", 5) == 0 && stat(path, &status) == 0 &&
	       S_ISBLK(status.st_mode) && status.st_rdev == device;
}

/*
 * Parse a line of mountinfo: ID PARENT MAJOR:MINOR ROOT MOUNTPOINT OPTIONS … - TYPE SOURCE OPTIONS.
 * File systems such as btrfs have an anonymous device number and list the disk as SOURCE.
 */
static bool is_mount(const char *line, dev_t device, char *text, size_t size)
{
	const char *rest = strstr(line, " - ");
	char where[256], source[256];
	unsigned int upper, lower;

	if (sscanf(line, "%*s %*s %u:%u %*s %255s", &upper, &lower, where) != 3)
		return false;
	snprintf(text, size, "mounted at %s", where);
	if (upper != 0)
		return makedev(upper, lower) == device;
	return rest && sscanf(rest, " - %*s %255s", source) == 1 && is_node(source, device);
}

/* Parse a line of /proc/swaps: "/dev/sdb1 partition …". */
static bool is_swap(const char *line, dev_t device, char *text, size_t size)
{
	char path[256];

	snprintf(text, size, "used as swap space");
	return sscanf(line, "%255s", path) == 1 && is_node(path, device);
}

static bool find_line(const char *path, dev_t device, char *text, size_t size,
		      bool (*matches)(const char *line, dev_t device, char *text, size_t size))
{
	FILE *file = fopen(path, "re");
	size_t capacity = 0;
	char *line = NULL;
	bool found = false;

	while (file && !found && getline(&line, &capacity, file) > 0)
		found = matches(line, device, text, size);
	free(line);
	if (file)
		fclose(file);
	return found;
}

/* A btrfs file system can have many devices, but mountinfo lists only one of them. */
static bool find_btrfs(dev_t device, char *text, size_t size)
{
	unsigned int upper, lower;
	char numbers[32];
	bool found = false;
	glob_t all;

	if (glob("/sys/fs/btrfs/*/devices/*/dev", 0, NULL, &all) != 0)
		return false;
	for (size_t i = 0; i < all.gl_pathc && !found; i++) {
		text_file_line(AT_FDCWD, all.gl_pathv[i], numbers, sizeof(numbers));
		found = sscanf(numbers, "%u:%u", &upper, &lower) == 2 &&
			makedev(upper, lower) == device;
	}
	globfree(&all);
	snprintf(text, size, "part of a mounted btrfs file system");
	return found;
}

/* A loop device does not open its backing device exclusively, so the kernel allows other users. */
static bool find_loop(dev_t device, char *text, size_t size)
{
	static const char directory[] = "/sys/block/";
	char node[256];
	bool found = false;
	glob_t all;

	if (glob("/sys/block/loop*/loop/backing_file", 0, NULL, &all) != 0)
		return false;
	for (size_t i = 0; i < all.gl_pathc && !found; i++) {
		const char *name = all.gl_pathv[i] + strlen(directory);

		found = text_file_line(AT_FDCWD, all.gl_pathv[i], node, sizeof(node)) > 0 &&
			is_node(node, device);
		snprintf(text, size, "used by %.*s", (int)strcspn(name, "/"), name);
	}
	globfree(&all);
	return found;
}

bool mounted_find(dev_t device, char *text, size_t size)
{
	return find_line("/proc/self/mountinfo", device, text, size, is_mount) ||
	       find_line("/proc/swaps", device, text, size, is_swap) ||
	       find_btrfs(device, text, size) || find_loop(device, text, size);
}
