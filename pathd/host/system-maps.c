/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "system-maps.h"

#include <glob.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"

#include "device-node.h"
#include "mounts.h"

#define LAYERS_MAX 16 /* our limit: depth of stacked block devices */

bool system_maps_have(const struct system_maps *maps, const char *wwid)
{
	for (size_t i = 0; maps && i < maps->count; i++)
		if (strcmp(maps->wwids[i], wwid) == 0)
			return true;
	return false;
}

__attribute__((format(printf, 1, 2))) static FILE *open_file(const char *format, ...)
{
	char path[PATH_MAX];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(path, sizeof(path), format, arguments);
	va_end(arguments);
	return fopen(path, "re");
}

static bool read_wwid(const char *device, char wwid[PLANE_NAME_MAX])
{
	cleanup(fclosep) FILE *file = open_file("%s/dm/uuid", device);
	char prefix[8];

	static_assert(PLANE_NAME_MAX >= 128, "the buffer must match the scanf field width");
	return file && fscanf(file, "%7[a-z]-%127s", prefix, wwid) == 2 &&
	       (strcmp(prefix, "mpath") == 0 || strcmp(prefix, "pathd") == 0);
}

/*
 * Add the maps at or below @device, a sysfs directory. For a partition of an MD device, the slaves
 * are listed in the parent directory.
 */
static void add_below(const char *device, unsigned int layer, struct system_maps *maps)
{
	cleanup(fclosep) FILE *partition = open_file("%s/partition", device);
	char wwid[PLANE_NAME_MAX], pattern[PATH_MAX];
	glob_t below;

	if (read_wwid(device, wwid)) {
		if (maps->count < SYSTEM_MAPS_MAX && !system_maps_have(maps, wwid))
			strcpy(maps->wwids[maps->count++], wwid);
		return;
	}
	if (snprintf(pattern, sizeof(pattern), "%s%s/slaves/*", device, partition ? "/.." : "") >=
	    PATH_MAX)
		return;
	if (layer == LAYERS_MAX || glob(pattern, 0, NULL, &below) != 0)
		return;
	for (size_t i = 0; i < below.gl_pathc; i++)
		add_below(below.gl_pathv[i], layer + 1, maps);
	globfree(&below);
}

static bool is_within(const char *dir, const char *mount_point)
{
	const size_t length = strlen(mount_point);

	return strncmp(dir, mount_point, length) == 0 &&
	       (length == 1 || dir[length] == '/' || dir[length] == '\0');
}

/*
 * Find the sysfs directory of a mount's device. btrfs reports an anonymous device number (major 0),
 * so use the mount source instead.
 */
static void device_sysfs_dir(const char *root, const struct mount *mount, char device[PATH_MAX])
{
	char node[PATH_MAX];
	struct stat status;

	snprintf(device, PATH_MAX, "%s/sys/dev/block/%u:%u", root, major(mount->device),
		 minor(mount->device));
	if (major(mount->device) == 0 && device_node_resolve(root, mount->source, node, &status))
		snprintf(device, PATH_MAX, "%s/sys/class/block%s", root, strrchr(node, '/'));
}

static bool find_device(const char *root, const char *dir, char device[PATH_MAX])
{
	cleanup(mounts_close) struct mounts mounts = mounts_open(root);
	struct mount mount;
	size_t longest = 0;

	while (mounts_next(&mounts, &mount))
		if (strlen(mount.point) >= longest && is_within(dir, mount.point)) {
			longest = strlen(mount.point);
			device_sysfs_dir(root, &mount, device);
		}
	return longest > 0;
}

void system_maps_add(const char *root, const char *dir, struct system_maps *maps)
{
	cleanup(freep) char *real = *root ? NULL : realpath(dir, NULL);
	char device[PATH_MAX];

	if (find_device(root, real ? real : dir, device))
		add_below(device, 0, maps);
}

/* A line of /proc/swaps is "/dev/dm-1 partition …" or "/srv/swap file …". */
void system_maps_add_swap(const char *root, struct system_maps *maps)
{
	cleanup(fclosep) FILE *file = open_file("%s/proc/swaps", root);
	char name[256], type[16], device[PATH_MAX];

	while (file && fscanf(file, "%255s %15s%*[^\n]", name, type) == 2) {
		if (strcmp(type, "file") == 0 && find_device(root, name, device)) {
			add_below(device, 0, maps);
		} else if (strcmp(type, "partition") == 0) {
			device_sysfs_dir(root, &(struct mount){ .source = name }, device);
			add_below(device, 0, maps);
		}
	}
}

bool system_has_dm_device(const char *name, const char *except)
{
	glob_t files = { 0 };
	bool found = false;
	char ignored[64];

	snprintf(ignored, sizeof(ignored), "/sys/block/%s/dm/name", except);
	glob("/sys/block/dm-*/dm/name", GLOB_NOSORT, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc && !found; i++) {
		FILE *file = open_file("%s", files.gl_pathv[i]);
		char line[PLANE_NAME_MAX + 1] = "";

		if (!file)
			continue;
		if (fgets(line, sizeof(line), file))
			line[strcspn(line, "\n")] = '\0';
		found = strcmp(line, name) == 0 && strcmp(files.gl_pathv[i], ignored) != 0;
		fclose(file);
	}
	globfree(&files);
	return found;
}
