/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds the maps that hold the system's own file systems, through any layers of partitions, volumes
 * or encryption. Nothing works without these maps: the daemon could not even record that their
 * paths may be used again.
 */
#pragma once

#include <stddef.h>

#include "pathd/plane.h"

#define SYSTEM_MAPS_MAX 32 /* our limit */

struct system_maps {
	char wwids[SYSTEM_MAPS_MAX][PLANE_NAME_MAX];
	size_t count;
};

/**
 * system_maps_add - add the maps that hold directory @dir, which need not exist yet.
 * @root: "" or an alternative root directory
 *
 * Blocks. A device whose sysfs entries cannot be read is assumed not to be on a map.
 */
void system_maps_add(const char *root, const char *dir, struct system_maps *maps);

/**
 * system_maps_add_swap - add the maps that hold swap partitions or swap files. Blocks.
 * @root: "" or an alternative root directory
 */
void system_maps_add_swap(const char *root, struct system_maps *maps);

/** system_maps_have - return whether @wwid is in @maps. NULL is treated as an empty set. */
bool system_maps_have(const struct system_maps *maps, const char *wwid);

/**
 * system_has_dm_device - return whether any device-mapper device, such as a logical volume, is
 * called @name. Reads only sysfs, and does not wait for storage.
 * @except: a device to ignore, such as "dm-3"; "" for none
 */
bool system_has_dm_device(const char *name, const char *except);
