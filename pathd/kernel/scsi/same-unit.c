/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Find all disks that belong to the same LUN, on any transport or session, whether or not pathd
 * manages them. The kernel has read the device identifier (VPD page 83h) of each disk, and reports
 * the same WWID for all disks of one LUN.
 *
 * Disks are indexed by the WWID that they had when they appeared, and a lookup reads it again.
 * Adding a disk costs one sysfs read, and so does a lookup for a LUN that has no other disks.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "kernel/text-file.h"

#include "disks-private.h"

#define IDENTITY_SIZE 256
#define MARK_PATH_SIZE 512

struct shown {
	struct hash_node by_identity;
	struct hash_node by_device;
	dev_t device;
};

static bool read_identity(dev_t device, char out[IDENTITY_SIZE])
{
	char path[64];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/device/wwid", major(device),
		 minor(device));
	return text_file_line(AT_FDCWD, path, out, IDENTITY_SIZE) > 0;
}

static struct shown *find(const struct disks *disks, dev_t device)
{
	struct hash_node *node = hash_first(&disks->shown_by_device, hash_number(device));
	struct shown *shown = hash_entry(node, struct shown, by_device);

	while (shown && shown->device != device) {
		node = hash_next(node);
		shown = hash_entry(node, struct shown, by_device);
	}
	return shown;
}

static void drop(struct disks *disks, struct shown *shown)
{
	hash_remove(&disks->shown, &shown->by_identity);
	hash_remove(&disks->shown_by_device, &shown->by_device);
	free(shown);
}

void same_unit_gone(struct disks *disks, dev_t device)
{
	struct shown *shown = find(disks, device);

	if (shown)
		drop(disks, shown);
}

void same_unit_add(struct disks *disks, dev_t device)
{
	char identity[IDENTITY_SIZE];
	struct shown *shown;

	if (find(disks, device) || !read_identity(device, identity))
		return;
	shown = calloc(1, sizeof(*shown));
	if (!shown)
		return;
	shown->device = device;
	hash_put(&disks->shown, &shown->by_identity, hash_text(identity));
	hash_put(&disks->shown_by_device, &shown->by_device, hash_number(device));
}

void same_unit_renew(struct disks *disks, dev_t device)
{
	same_unit_gone(disks, device);
	same_unit_add(disks, device);
}

void same_unit_free(struct disks *disks)
{
	for (size_t i = 0; i < disks->shown_by_device.bucket_count; i++)
		while (disks->shown_by_device.buckets[i])
			drop(disks, hash_entry(disks->shown_by_device.buckets[i], struct shown,
					       by_device));
	hash_clear(&disks->shown);
	hash_clear(&disks->shown_by_device);
}

/* Read the iSCSI target name of a disk. Returns false if it does not belong to an iSCSI session. */
static bool read_target(dev_t device, char *out, size_t size)
{
	char link[64], place[PATH_MAX];
	const char *session;
	unsigned int number;
	ssize_t length;

	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(device), minor(device));
	length = readlink(link, place, sizeof(place) - 1);
	place[length > 0 ? length : 0] = '\0';
	session = strstr(place, "/session");
	return session && sscanf(session, "/session%u/", &number) == 1 &&
	       sysfs_read_class(out, size, "iscsi_session/session%u/targetname", number);
}

/*
 * Targets with default settings can report identical WWIDs for different LUNs. A WWID that is not
 * worldwide unique therefore identifies a LUN only within one target.
 */
static bool is_same(dev_t device, const char *identity, dev_t other)
{
	char its[IDENTITY_SIZE], target[256], its_target[256];

	if (!read_identity(other, its) || strcmp(its, identity) != 0)
		return false;
	return disk_wwid_is_worldwide(identity) ||
	       (read_target(device, target, sizeof(target)) &&
		read_target(other, its_target, sizeof(its_target)) &&
		strcmp(target, its_target) == 0);
}

/*
 * Collect the disks with this WWID, except @device, which is one of them. @device may be 0 if no
 * disk is known; the WWID must be worldwide unique in that case.
 */
static size_t find_disks(const struct disks *disks, const char *identity, dev_t device,
			 bool (*counts)(void *owner, dev_t device), void *owner, dev_t *others,
			 size_t max)
{
	struct hash_node *node;
	size_t count = 0;

	for (node = hash_first(&disks->shown, hash_text(identity)); node && count < max;
	     node = hash_next(node)) {
		const struct shown *shown = container_of(node, struct shown, by_identity);

		if (shown->device != device && counts(owner, shown->device) &&
		    is_same(device, identity, shown->device))
			others[count++] = shown->device;
	}
	return count;
}

size_t disks_of_unit(const struct disks *disks, dev_t device,
		     bool (*counts)(void *owner, dev_t device), void *owner, dev_t *others,
		     size_t max)
{
	char identity[IDENTITY_SIZE];

	return read_identity(device, identity)
		       ? find_disks(disks, identity, device, counts, owner, others, max)
		       : 0;
}

size_t disks_of_mark(const struct disks *disks, const char *mark,
		     bool (*counts)(void *owner, dev_t device), void *owner, dev_t *others,
		     size_t max)
{
	return find_disks(disks, mark, 0, counts, owner, others, max);
}

/* ---- WWID claim markers for the udev rules ---- */

static void mark_path(const struct disks *disks, const char *mark, char out[MARK_PATH_SIZE])
{
	snprintf(out, MARK_PATH_SIZE, "%s/claimed/%s", disks->run_dir, mark);
}

bool disks_find_mark(const char *identity, char mark[DISK_MARK_SIZE])
{
	return disk_wwid_format(identity, mark, DISK_MARK_SIZE) && disk_wwid_is_worldwide(mark);
}

bool disks_claim_mark(struct disks *disks, const char *mark)
{
	char path[MARK_PATH_SIZE];
	cleanup(closep) int fd = -1;

	mark_path(disks, mark, path);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
	return fd >= 0;
}

void disks_claim_identity(struct disks *disks, dev_t device, char mark[DISK_MARK_SIZE])
{
	char identity[IDENTITY_SIZE];

	mark[0] = '\0';
	if (read_identity(device, identity) && disk_wwid_is_worldwide(identity) &&
	    strlen(identity) < DISK_MARK_SIZE && disks_claim_mark(disks, identity))
		strcpy(mark, identity);
}

void disks_release_identity(struct disks *disks, const char *mark)
{
	char path[MARK_PATH_SIZE];

	mark_path(disks, mark, path);
	unlink(path);
}

void disks_show_again(struct disks *disks, dev_t device)
{
	char link[64], place[PATH_MAX];
	ssize_t length;

	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(device), minor(device));
	length = readlink(link, place, sizeof(place) - 1);
	if (length <= 0)
		return;
	place[length] = '\0';
	sysfs_trigger(strrchr(place, '/') + 1, "change");
}
