/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "write-cache.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "util/log.h"
#include "util/text-file.h"

#define PATH_SIZE 160

static bool has_attribute(dev_t device, const char *name, const char *value)
{
	char path[PATH_SIZE], text[24] = "";

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/%s", major(device), minor(device), name);
	text_file_line(AT_FDCWD, path, text, sizeof(text));
	return strcmp(text, value) == 0;
}

bool write_cache_discards_flushes(dev_t device)
{
	return has_attribute(device, "queue/write_cache", "write through");
}

/* The link "device" ends with the SCSI address. Returns false if the disk is gone. */
static bool find_cache_type(dev_t disk, char path[PATH_SIZE])
{
	char link[PATH_SIZE / 2] = "";
	const char *address;

	snprintf(path, PATH_SIZE, "/sys/dev/block/%u:%u/device", major(disk), minor(disk));
	if (readlink(path, link, sizeof(link) - 1) < 0)
		return false;
	address = strrchr(link, '/');
	snprintf(path, PATH_SIZE, "/sys/class/scsi_disk/%s/cache_type",
		 address ? address + 1 : link);
	return true;
}

void write_cache_keep_flushes(dev_t disk)
{
	char path[PATH_SIZE];
	int code;

	/* On a write-protected disk, sd would store "write through" instead, and keep that. */
	if (has_attribute(disk, "ro", "1") || !find_cache_type(disk, path))
		return;
	/* Without "temporary", the driver would change the LUN with MODE SELECT. */
	code = text_file_write(path, "temporary write back\n");
	if (code < 0)
		log_line(LOG_LEVEL_WARNING, "cannot enable flushes in %s: %s", path,
			 strerror(-code));
}
