/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Handle the partition maps that kpartx created on a multipath map. Each of them keeps the map
 * open. These functions may block for as long as a disk delays I/O.
 */
#pragma once

#include "control.h"

#define PARTITIONS_MAX 128 /* our own limit, per map */

struct partitions {
	const char *map_uuid;
	size_t count;
	char uuids[PARTITIONS_MAX][DM_UUID_MAX];
};

/**
 * partitions_find - list the partition maps of @device. Keeps the @map_uuid pointer, not a copy.
 */
void partitions_find(struct partitions *partitions, const char *map_uuid,
		     const struct device *device);

/**
 * partitions_count_users - return the open count of a map, counting the users of each partition
 * instead of the partition itself.
 */
uint32_t partitions_count_users(const char *map_uuid, const struct device *device);

/** partitions_in_use - return true if a partition is open, and describe its user in @fault. */
bool partitions_in_use(const struct partitions *partitions, struct fault *fault);

/** Remove the partition maps. With @deferred, an open one is removed on its last close. */
int partitions_remove(const struct partitions *partitions, int control_fd, bool deferred,
		      struct fault *fault);

/** partitions_restore - trigger an "add" uevent for the map, so that udev runs kpartx again. */
void partitions_restore(const struct device *device);
