/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Find all disks that belong to the same LUN, on any transport or session, whether or not pathd
 * manages them. The kernel has read the device identifier (VPD page 83h) of each disk, and reports
 * the same WWID for all disks of one LUN.
 *
 * Disks are indexed by the WWID that they had when they appeared, and a lookup reads it again.
 * Adding a disk costs one sysfs read, and so does a lookup for a LUN that has no other disks.
 */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "host/iscsi-sessions.h"
#include "util/memory.h"
#include "util/text-file.h"

#include "disks-private.h"

#define WWID_SIZE 256
#define MARK_PATH_SIZE 512

struct wwid_index {
	struct hash_node by_wwid;
	struct hash_node by_device;
	dev_t device;
};

static bool read_wwid(dev_t device, char out[WWID_SIZE])
{
	char path[64];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/device/wwid", major(device),
		 minor(device));
	return text_file_line(AT_FDCWD, path, out, WWID_SIZE) > 0;
}

static struct wwid_index *find(const struct disks *disks, dev_t device)
{
	struct hash_node *node = hash_first(&disks->wwids_by_device, hash_number(device));
	struct wwid_index *wwid_index = hash_entry(node, struct wwid_index, by_device);

	while (wwid_index && wwid_index->device != device) {
		node = hash_next(node);
		wwid_index = hash_entry(node, struct wwid_index, by_device);
	}
	return wwid_index;
}

static void drop(struct disks *disks, struct wwid_index *wwid_index)
{
	hash_remove(&disks->wwid_index, &wwid_index->by_wwid);
	hash_remove(&disks->wwids_by_device, &wwid_index->by_device);
	free(wwid_index);
}

void same_lun_remove(struct disks *disks, dev_t device)
{
	struct wwid_index *wwid_index = find(disks, device);

	if (wwid_index)
		drop(disks, wwid_index);
}

void same_lun_add(struct disks *disks, dev_t device)
{
	char wwid[WWID_SIZE];
	struct wwid_index *wwid_index;

	if (find(disks, device) || !read_wwid(device, wwid))
		return;
	wwid_index = memory_new(sizeof(*wwid_index));
	wwid_index->device = device;
	hash_put(&disks->wwid_index, &wwid_index->by_wwid, hash_text(wwid));
	hash_put(&disks->wwids_by_device, &wwid_index->by_device, hash_number(device));
}

void same_lun_refresh(struct disks *disks, dev_t device)
{
	same_lun_remove(disks, device);
	same_lun_add(disks, device);
}

void same_lun_free(struct disks *disks)
{
	for (size_t i = 0; i < disks->wwids_by_device.bucket_count; i++)
		while (disks->wwids_by_device.buckets[i])
			drop(disks, hash_entry(disks->wwids_by_device.buckets[i], struct wwid_index,
					       by_device));
	hash_clear(&disks->wwid_index);
	hash_clear(&disks->wwids_by_device);
}

/* Read the iSCSI target name of a disk. Returns false if it does not belong to an iSCSI session. */
static bool read_target(dev_t device, char *out, size_t size)
{
	const uint32_t sid = kernel_session_in_path(
		file_link("/sys/dev/block/%u:%u", major(device), minor(device)).text);

	return sid != 0 &&
	       snprintf(out, size, "%s", kernel_session_read("", sid, "targetname").text) > 0;
}

/*
 * Targets with default settings can report identical WWIDs for different LUNs. A WWID that is not
 * worldwide unique therefore identifies a LUN only within one target.
 */
static bool is_same_lun(dev_t device, const char *wwid, dev_t other)
{
	char other_wwid[WWID_SIZE], target[256], other_target[256];

	if (!read_wwid(other, other_wwid) || strcmp(other_wwid, wwid) != 0)
		return false;
	return disk_wwid_is_worldwide(wwid) ||
	       (read_target(device, target, sizeof(target)) &&
		read_target(other, other_target, sizeof(other_target)) &&
		strcmp(target, other_target) == 0);
}

/*
 * Collect the disks with this WWID, except @device, which is one of them. @device may be 0 if no
 * disk is known; the WWID must be worldwide unique in that case.
 */
static size_t find_disks(const struct disks *disks, const char *wwid, dev_t device,
			 bool (*filter)(void *owner, dev_t device), void *owner, dev_t *others,
			 size_t max)
{
	struct hash_node *node;
	size_t count = 0;

	for (node = hash_first(&disks->wwid_index, hash_text(wwid)); node && count < max;
	     node = hash_next(node)) {
		const struct wwid_index *wwid_index = container_of(node, struct wwid_index,
								   by_wwid);

		if (wwid_index->device != device && filter(owner, wwid_index->device) &&
		    is_same_lun(device, wwid, wwid_index->device))
			others[count++] = wwid_index->device;
	}
	return count;
}

size_t disks_of_lun(const struct disks *disks, dev_t device,
		    bool (*filter)(void *owner, dev_t device), void *owner, dev_t *others,
		    size_t max)
{
	char wwid[WWID_SIZE];

	return read_wwid(device, wwid) ? find_disks(disks, wwid, device, filter, owner, others, max)
				       : 0;
}

size_t disks_of_marker(const struct disks *disks, const char *mark,
		       bool (*filter)(void *owner, dev_t device), void *owner, dev_t *others,
		       size_t max)
{
	return find_disks(disks, mark, 0, filter, owner, others, max);
}

/* ---- WWID claim markers for the udev rules ---- */

static void mark_path(const struct disks *disks, const char *mark, char out[MARK_PATH_SIZE])
{
	snprintf(out, MARK_PATH_SIZE, "%s/claimed/%s", disks->run_dir, mark);
}

bool disks_find_marker(const char *wwid, char mark[DISK_MARKER_SIZE])
{
	return disk_wwid_format(wwid, mark, DISK_MARKER_SIZE) && disk_wwid_is_worldwide(mark);
}

bool disks_claim_marker(struct disks *disks, const char *mark)
{
	char path[MARK_PATH_SIZE];

	mark_path(disks, mark, path);
	return mknod(path, S_IFREG | 0644, 0) == 0 || errno == EEXIST;
}

void disks_claim_identity(struct disks *disks, dev_t device, char mark[DISK_MARKER_SIZE])
{
	char wwid[WWID_SIZE];

	mark[0] = '\0';
	if (read_wwid(device, wwid) && disk_wwid_is_worldwide(wwid) &&
	    strlen(wwid) < DISK_MARKER_SIZE && disks_claim_marker(disks, wwid))
		strcpy(mark, wwid);
}

void disks_release_identity(struct disks *disks, const char *mark)
{
	char path[MARK_PATH_SIZE];

	mark_path(disks, mark, path);
	unlink(path);
}

void disks_retrigger_udev(struct disks *disks, dev_t device)
{
	char link[64], link_target[PATH_MAX];
	ssize_t length;

	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(device), minor(device));
	length = readlink(link, link_target, sizeof(link_target) - 1);
	if (length <= 0)
		return;
	link_target[length] = '\0';
	sysfs_trigger(strrchr(link_target, '/') + 1, "change");
}
