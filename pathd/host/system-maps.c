/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "system-maps.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"

#include "block-stack.h"
#include "device-node.h"
#include "mounts.h"

bool system_maps_have(const struct system_maps *maps, const char *wwid)
{
	for (size_t i = 0; maps && i < maps->count; i++)
		if (strcmp(maps->wwids[i], wwid) == 0)
			return true;
	return false;
}

struct search {
	const char *root;
	struct system_maps *maps;
};

static void add_if_map(void *owner, const char *name)
{
	const struct search *search = owner;
	struct system_maps *maps = search->maps;
	struct file_text wwid;
	char dir[PATH_MAX];

	snprintf(dir, sizeof(dir), BLOCK_DIR, search->root, name);
	wwid = block_map_wwid(dir);
	if (*wwid.text && maps->count < SYSTEM_MAPS_MAX && !system_maps_have(maps, wwid.text))
		snprintf(maps->wwids[maps->count++], PLANE_NAME_MAX, "%.127s", wwid.text);
}

static void add_below(const char *root, const struct mount *mount, struct system_maps *maps)
{
	struct search search = { root, maps };
	char name[32], node[PATH_MAX];
	struct stat status;

	/* btrfs reports an anonymous device number. */
	if (major(mount->device) == 0 && device_node_resolve(root, mount->source, node, &status))
		block_visit_lower(root, basename(node), add_if_map, &search);
	else if (block_name_of(root, mount->device, name))
		block_visit_lower(root, name, add_if_map, &search);
}

static bool is_within(const char *dir, const char *mount_point)
{
	const size_t length = strlen(mount_point);

	return strncmp(dir, mount_point, length) == 0 &&
	       (length == 1 || dir[length] == '/' || dir[length] == '\0');
}

static void add_mount_of(const char *root, const char *path, struct system_maps *maps)
{
	cleanup(mounts_close) struct mounts mounts = mounts_open(root);
	char source[PATH_MAX] = "";
	struct mount mount, found = { .source = source };
	size_t longest = 0;

	while (mounts_next(&mounts, &mount))
		if (strlen(mount.point) >= longest && is_within(path, mount.point)) {
			longest = strlen(mount.point);
			found.device = mount.device;
			snprintf(source, sizeof(source), "%s", mount.source);
		}
	add_below(root, &found, maps);
}

void system_maps_add(const char *root, const char *dir, struct system_maps *maps)
{
	cleanup(freep) char *real = *root ? NULL : realpath(dir, NULL);

	add_mount_of(root, real ?: dir, maps);
}

/* A line of /proc/swaps is "/dev/dm-1 partition …" or "/srv/swap file …". */
void system_maps_add_swap(const char *root, struct system_maps *maps)
{
	cleanup(fclosep) FILE *file = NULL;
	char path[PATH_MAX], name[256], type[16];

	snprintf(path, sizeof(path), "%s/proc/swaps", root);
	file = fopen(path, "re");
	while (file && fscanf(file, "%255s %15s%*[^\n]", name, type) == 2)
		if (strcmp(type, "file") == 0)
			add_mount_of(root, name, maps);
		else if (strcmp(type, "partition") == 0)
			add_below(root, &(struct mount){ .source = name }, maps);
}

bool system_has_dm_device(const char *name, const char *except)
{
	files_each(dir, files_find("/sys/block/dm-*"))
		if (strcmp(basename(dir), except) != 0 &&
		    strcmp(file_line("%s/dm/name", dir).text, name) == 0)
			return true;
	return false;
}
