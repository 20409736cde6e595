/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "block-stack.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "device-node.h"
#include "iscsi-sessions.h"
#include "mounts.h"
#include "util/text-file.h"

#define LAYERS_MAX 16 /* our limit: depth of stacked block devices */

bool block_name_of(const char *root, dev_t device, char name[32])
{
	const struct file_text link = file_link("%s/sys/dev/block/%u:%u", root, major(device),
						minor(device));

	return *link.text && snprintf(name, 32, "%s", basename(link.text)) < 32;
}

dev_t block_number(const char *dir)
{
	unsigned int upper, lower;

	if (sscanf(file_line("%s/dev", dir).text, "%u:%u", &upper, &lower) != 2)
		return 0;
	return makedev(upper, lower);
}

dev_t block_of_node(const char *root, const char *node)
{
	char path[PATH_MAX];
	struct stat status;

	if (!device_node_resolve(root, node, path, &status) || !S_ISBLK(status.st_mode))
		return 0;
	return status.st_rdev;
}

/* btrfs reports an anonymous device number. */
dev_t block_of_mount(const char *root, const struct mount *mount)
{
	return major(mount->device) != 0 ? mount->device : block_of_node(root, mount->source);
}

static struct file_text wwid_of(struct file_text uuid)
{
	struct file_text wwid = {};

	if (strncmp(uuid.text, "mpath-", 6) == 0 || strncmp(uuid.text, "pathd-", 6) == 0)
		strcpy(wwid.text, uuid.text + 6);
	return wwid;
}

struct file_text block_map_wwid(const char *dir)
{
	return wwid_of(file_line("%s/dm/uuid", dir));
}

/* Several device-mapper devices can hold the same disk. */
bool disk_is_path(const char *dir)
{
	files_each(holder, files_list("%s/holders", dir))
		if (*wwid_of(file_line("%s/holders/%s/dm/uuid", dir, holder)).text)
			return true;
	return false;
}

const char *disk_transport(const char *dir)
{
	cleanup(freep) char *real = realpath(dir, NULL);

	if (real && kernel_session_in_path(real) != 0)
		return "iscsi";
	if (real && strstr(real, "/rport-"))
		return "fc";
	return real && strstr(real, "/end_device-") ? "sas" : "scsi";
}

uint32_t disk_session(const char *dir)
{
	cleanup(freep) char *real = realpath(dir, NULL);

	return kernel_session_in_path(real ?: "");
}

struct file_text disk_inquiry(const char *dir, const char *field)
{
	struct file_text line = file_line("%s/device/%s", dir, field);

	for (size_t length = strlen(line.text); length > 0 && line.text[length - 1] == ' ';
	     length--)
		line.text[length - 1] = '\0';
	return line;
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

static void visit_layer(const char *root, const char *name, unsigned int layer,
			void (*visit)(void *owner, const char *name), void *owner)
{
	visit(owner, name);
	if (layer == LAYERS_MAX)
		return;
	files_each(lower, files_list(BLOCK_DIR "/slaves", root, name))
		visit_layer(root, lower, layer + 1, visit, owner);

	/* A partition is a subdirectory of its disk. */
	if (file_exists(BLOCK_DIR "/partition", root, name)) {
		struct file_text link = file_link(BLOCK_DIR, root, name);

		*(strrchr(link.text, '/') ?: link.text) = '\0';
		visit_layer(root, basename(link.text), layer + 1, visit, owner);
	}
}

void block_visit_lower(const char *root, const char *name,
		       void (*visit)(void *owner, const char *name), void *owner)
{
	visit_layer(root, name, 0, visit, owner);
}
