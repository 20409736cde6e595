/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "holder.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "host/block-stack.h"
#include "host/disk-users.h"

#include "library.h"

static struct files list_holders(dev_t device)
{
	return files_list("/sys/dev/block/%u:%u/holders", major(device), minor(device));
}

bool holder_find(dev_t device, struct disk_uses *uses, char *text, size_t size)
{
	char name[32];

	if (block_name_of("", device, name))
		return disk_find_user(uses, name, DISK_USER_VISIBLE, text, size);
	snprintf(text, size, "device %u:%u no longer exists", major(device), minor(device));
	return true;
}

bool holder_is_exclusive(dev_t device, char *text, size_t size)
{
	char name[32];

	return block_name_of("", device, name) &&
	       disk_find_user(NULL, name, DISK_USER_EXCLUSIVE | DISK_SKIP_STOPPED, text, size);
}

bool holder_is_gone(dev_t device)
{
	char path[64];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(device), minor(device));
	return access(path, F_OK) < 0 && errno == ENOENT;
}

bool holder_is_other_disk(dev_t device, uint64_t sequence)
{
	const long long found =
		file_number(file_line("/sys/dev/block/%u:%u/diskseq", major(device), minor(device)),
			    0);

	return sequence != 0 && found != 0 && (uint64_t)found != sequence;
}

size_t holder_count(dev_t device)
{
	return files_count(list_holders(device));
}

bool holder_find_map(dev_t device, bool (*matches)(void *owner, const char *uuid), void *owner,
		     char *text, size_t size)
{
	char name[32];

	files_each(holder, list_holders(device)) {
		if (!file_exists(BLOCK_DIR "/dm", "", holder) ||
		    !matches(owner, file_line(BLOCK_DIR "/dm/uuid", "", holder).text))
			continue;
		if (!block_name_of("", device, name))
			return false;
		disk_describe_holder("", name, holder, text, size);
		return true;
	}
	return false;
}

/* The user knows a map by its device-mapper name, so that replaces the kernel's name in the text. */
static void describe_opener(const struct device *device, uint64_t since_ms, char *text, size_t size)
{
	cleanup(disk_uses_clear) struct disk_uses uses = { .since_ms = since_ms };
	char name[32], user[340];

	if (block_name_of("", device->device, name) &&
	    disk_find_user(&uses, name, DISK_USER_MOUNT | DISK_USER_PROCESS, user, sizeof(user)))
		snprintf(text, size, "%s%s", device->name, user + strlen(name));
	else
		snprintf(text, size,
			 "%s is open in the kernel, or mounted in another mount namespace",
			 device->name);
}

bool holder_find_user(const struct device *device, uint64_t since_ms, char *text, size_t size)
{
	struct device upper;
	uint32_t count = 0;

	files_each(holder, list_holders(device->device)) {
		const struct file_text name = file_line(BLOCK_DIR "/dm/name", "", holder);

		count++;
		snprintf(text, size, "%s is used by %s", device->name,
			 *name.text ? name.text : holder);
		if (!*name.text || device_status(NULL, name.text, &upper, NULL) < 0 ||
		    holder_find_user(&upper, since_ms, text, size) ||
		    !device_only_remaps(name.text))
			return true;
	}
	if (device->open_count <= count)
		return false;
	describe_opener(device, since_ms, text, size);
	return true;
}
