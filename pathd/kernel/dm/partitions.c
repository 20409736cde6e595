/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "partitions.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "util/text-file.h"

#include "device.h"
#include "holder.h"

/* The UUID of a partition is "partN-" followed by the UUID of the map. Never ends the search. */
static bool note_partition(void *owner, const char *uuid)
{
	struct partitions *partitions = owner;
	unsigned int number;
	int length = 0;

	if (sscanf(uuid, "part%4u-%n", &number, &length) != 1 || length == 0 ||
	    strcmp(uuid + length, partitions->map_uuid) != 0 || partitions->count == PARTITIONS_MAX)
		return false;
	snprintf(partitions->uuids[partitions->count++], DM_UUID_MAX, "%s", uuid);
	return false;
}

void partitions_find(struct partitions *partitions, const char *map_uuid,
		     const struct device *device)
{
	partitions->map_uuid = map_uuid;
	partitions->count = 0;
	if (device->open_count > 0)
		holder_find_map(device->device, note_partition, partitions, NULL, 0);
}

uint32_t partitions_count_users(const char *map_uuid, const struct device *device)
{
	uint32_t users = device->open_count;
	struct partitions partitions;
	struct device partition;

	partitions_find(&partitions, map_uuid, device);
	for (size_t i = 0; i < partitions.count; i++) {
		if (device_status(partitions.uuids[i], NULL, &partition, NULL) < 0 ||
		    !partition.exists)
			continue;
		users -= users > 0;
		users += partition.open_count;
	}
	return users;
}

bool partitions_in_use(const struct partitions *partitions, struct fault *fault)
{
	struct device partition;
	char why[256];

	for (size_t i = 0; i < partitions->count; i++) {
		if (device_status(partitions->uuids[i], NULL, &partition, NULL) < 0 ||
		    partition.open_count == 0)
			continue;
		holder_find_user(&partition, UINT64_MAX, why, sizeof(why));
		fault_set(fault, -EBUSY, "%s", why);
		return true;
	}
	return false;
}

int partitions_remove(const struct partitions *partitions, int control_fd, bool deferred,
		      struct fault *fault)
{
	for (size_t i = 0; i < partitions->count; i++)
		if (device_remove(control_fd, partitions->uuids[i], deferred, fault) < 0)
			return fault->code;
	return 0;
}

void partitions_restore(const struct device *device)
{
	char path[64];

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/uevent", major(device->device),
		 minor(device->device));
	text_file_write(path, "add"); /* fails only if the map is gone */
}
