/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "disk-users.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"
#include "util/shortage.h"

#include "block-stack.h"
#include "mounts.h"
#include "openers.h"

#define SD_MINORS 16          /* the device numbers of a SCSI disk and its first partitions */
#define USE_PREFIX "\n%u:%u " /* starts each entry of disk_uses.list */

/* ---- mounts, swap space and loop devices ---- */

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
		add_use(list, block_of_mount(root, &mount), "mounted at ", mount.point);
}

/* A line of /proc/swaps is "/dev/sdb1 partition …". */
static void add_swap(FILE *list, const char *root)
{
	cleanup(fclosep) FILE *file = NULL;
	char path[PATH_MAX], node[256];

	snprintf(path, sizeof(path), "%s/proc/swaps", root);
	file = SHORTAGE_RETRY(NULL, fopen(path, "re"));
	while (file && fscanf(file, "%255s%*[^\n]", node) == 1)
		add_use(list, block_of_node(root, node), "used as swap space", "");
}

/* A btrfs file system can have many devices, but mountinfo lists only one of them. */
static void add_btrfs(FILE *list, const char *root)
{
	files_each(member, files_find("%s/sys/fs/btrfs/*/devices/*", root))
		add_use(list, block_number(member), "part of a mounted btrfs file system", "");
}

/* A loop device does not open its backing device exclusively, so the kernel allows other users. */
static void add_loops(FILE *list, const char *root)
{
	files_each(name, files_list("%s/sys/block", root)) {
		struct file_text node;

		if (strncmp(name, "loop", 4) != 0)
			continue;
		node = file_line("%s/sys/block/%s/loop/backing_file", root, name);
		add_use(list, block_of_node(root, node.text), "used by ", name);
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

static bool find_mount(struct disk_uses *uses, dev_t device, char *text, size_t size)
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

/* ---- the search ---- */

/*
 * The hint for LVM includes --devices, because LVM otherwise hides a volume group whose LUN has
 * several disks and no map.
 */
void disk_describe_holder(const char *root, const char *name, const char *holder, char *text,
			  size_t size)
{
	const struct file_text map = file_line(BLOCK_DIR "/dm/name", root, holder);
	const struct file_text uuid = file_line(BLOCK_DIR "/dm/uuid", root, holder);

	if (!*map.text)
		snprintf(text, size, "%s is used by %s", name, holder);
	else if (strncmp(name, "dm-", 3) != 0 && strncmp(uuid.text, "LVM-", 4) == 0)
		snprintf(text, size,
			 "%s is used by %s (%s); deactivate the volume group with `vgchange -an "
			 "--devices /dev/%s`",
			 name, holder, map.text, name);
	else
		snprintf(text, size, "%s is used by %s (%s)", name, holder, map.text);
}

static dev_t number_of(const char *root, const char *name)
{
	char dir[PATH_MAX];

	snprintf(dir, sizeof(dir), BLOCK_DIR, root, name);
	return block_number(dir);
}

static enum disk_user find_visible(struct disk_uses *uses, const char *name, unsigned int kinds,
				   char *text, size_t size)
{
	const char *root = uses->root ?: "";
	char use[300];

	if (kinds & DISK_USER_HOLDER)
		files_each(holder, files_list(BLOCK_DIR "/holders", root, name)) {
			disk_describe_holder(root, name, holder, text, size);
			return DISK_USER_HOLDER;
		}
	if ((kinds & DISK_USER_MOUNT) &&
	    find_mount(uses, number_of(root, name), use, sizeof(use))) {
		snprintf(text, size, "%s is %s", name, use);
		return DISK_USER_MOUNT;
	}
	return DISK_USER_NONE;
}

/* The kernel rejects the open with EBUSY before it accesses the disk. */
static bool is_exclusive(const char *root, const char *name, unsigned int kinds)
{
	cleanup(closep) int fd = -1;
	char node[PATH_MAX];

	if ((kinds & DISK_SKIP_STOPPED) &&
	    strcmp(file_line(BLOCK_DIR "/device/state", root, name).text, "running") != 0)
		return false;
	snprintf(node, sizeof(node), "%s/dev/%s", root, name);
	fd = SHORTAGE_RETRY(-1, open(node, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC));
	return fd < 0 && errno == EBUSY;
}

enum disk_user disk_find_user(struct disk_uses *uses, const char *name, unsigned int kinds,
			      char *text, size_t size)
{
	cleanup(disk_uses_clear) struct disk_uses single = { .since_ms = UINT64_MAX };
	const bool only_writers = !(kinds & DISK_USER_READER);
	char process[OPENER_TEXT_SIZE];
	enum disk_user user;
	const char *root;

	uses = uses ?: &single;
	root = uses->root ?: "";
	user = find_visible(uses, name, kinds, text, size);
	/* Each partition is a subdirectory of the disk, named after the disk plus a number. */
	if (!user && (kinds & DISK_USER_VISIBLE))
		files_each(entry, files_list(BLOCK_DIR, root, name))
			if (!user && strncmp(entry, name, strlen(name)) == 0)
				user = find_visible(uses, entry, kinds, text, size);
	if (user)
		return user;

	if ((kinds & DISK_USER_EXCLUSIVE) && is_exclusive(root, name, kinds)) {
		snprintf(
			text, size,
			"%s is opened exclusively by a process, or mounted in another mount namespace",
			name);
		return DISK_USER_EXCLUSIVE;
	}
	if ((kinds & DISK_USER_PROCESS) &&
	    opener_find(root, number_of(root, name), only_writers, uses->since_ms, process)) {
		snprintf(text, size, "%s is open %sin %s", name, only_writers ? "for writing " : "",
			 process);
		return kinds & DISK_USER_PROCESS;
	}
	return DISK_USER_NONE;
}

bool deleted_disk_has_user(const char *name, dev_t device, uint64_t since_ms)
{
	cleanup(disk_uses_clear) struct disk_uses uses = { 0 };
	char text[OPENER_TEXT_SIZE];

	/* A holder keeps its link, which now dangles. */
	if (files_count(files_find("/sys/block/*/slaves/%s", name)) > 0 ||
	    files_count(files_find("/sys/block/*/slaves/%s[0-9]*", name)) > 0)
		return true;
	for (unsigned int i = 0; i < SD_MINORS; i++)
		if (find_mount(&uses, device + i, text, sizeof(text)) ||
		    opener_find("", device + i, false, since_ms, text))
			return true;
	return false;
}
