/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Determine whether a map has writes in flight that may have been sent to a given disk.
 * Source: Linux Documentation/ABI/stable/sysfs-block.
 */
#include <dirent.h>
#include <stdio.h>
#include <sys/sysmacros.h>

#include "kernel/maps.h"
#include "util/shortage.h"
#include "util/text-file.h"

/* The kernel counts I/O in flight only if queue/iostats is on. Assume writes if it is off. */
static bool may_write(int holders, const char *name)
{
	char path[300], text[64];
	unsigned int writes;

	snprintf(path, sizeof(path), "%s/queue/iostats", name);
	if (text_file_line(holders, path, text, sizeof(text)) < 0 || strcmp(text, "1") != 0)
		return true;
	snprintf(path, sizeof(path), "%s/inflight", name);
	return text_file_line(holders, path, text, sizeof(text)) < 0 ||
	       sscanf(text, "%*u %u", &writes) != 1 || writes > 0;
}

bool dm_maps_may_write(const char *root, dev_t device)
{
	char path[256];
	cleanup(closedirp) DIR *directory = NULL;
	const struct dirent *entry;

	snprintf(path, sizeof(path), "%s/sys/dev/block/%u:%u/holders", root, major(device),
		 minor(device));
	directory = SHORTAGE_RETRY(NULL, opendir(path));
	if (!directory)
		return true;
	while ((entry = readdir(directory)))
		if (entry->d_name[0] != '.' && may_write(dirfd(directory), entry->d_name))
			return true;
	return false;
}
