/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A disk gets a handler only if the module is loaded when the disk appears. Linux 7.3 adopts the
 * handler of any disk in a table, but does not prepare the earlier paths for it, so the map hangs.
 * Naming the handler in the table would make older kernels switch port groups too.
 * Source: Linux drivers/md/dm-mpath.c (parse_path, setup_scsi_dh).
 */
#include "handlers.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"

constexpr size_t NAME_SIZE = 32;

static int open_state(dev_t device, int flags)
{
	char path[64];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/device/dh_state", major(device),
		 minor(device));
	return open(path, flags | O_CLOEXEC);
}

static bool read_handler(dev_t device, char name[NAME_SIZE])
{
	cleanup(closep) const int fd = open_state(device, O_RDONLY);
	const ssize_t length = fd < 0 ? 0 : read(fd, name, NAME_SIZE - 1);

	if (length <= 0)
		return false;
	name[length - 1] = '\0'; /* the newline */
	return strcmp(name, "detached") != 0;
}

/* This fails if the disk has just disappeared, and then so does the table load. */
static void attach(dev_t device, const char *name)
{
	cleanup(closep) const int fd = open_state(device, O_WRONLY);

	if (fd >= 0)
		dprintf(fd, "%s", name);
}

void dm_handlers_align(const struct dm_table *table)
{
	char name[NAME_SIZE], other[NAME_SIZE];
	size_t first = 0;

	if (table->path_count < 2)
		return;
	while (first < table->path_count && !read_handler(table->paths[first].device, name))
		first++;
	for (size_t i = 0; first < table->path_count && i < table->path_count; i++)
		if (i != first && !read_handler(table->paths[i].device, other))
			attach(table->paths[i].device, name);
}
