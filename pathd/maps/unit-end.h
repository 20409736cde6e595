/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The last step of a detach: the paths of the unit end at once, and the kernel ends their disks later. */
#pragma once

#include "units.h"

/** A disk whose end is waited for. */
struct ending_disk {
	uint32_t nexus_id;
	uint64_t lun;
};

/** Zeroed by its owner. */
struct unit_end {
	struct ending_disk *disks;
	size_t disk_count;
};

/**
 * unit_end_check - would somebody lose a disk by unit_end_paths() who is no user of @map?
 *
 * @since_ms and the result are those of plane_ops.check_disks.
 */
int unit_end_check(struct manager *manager, const struct unit_places *places, const struct map *map,
		   uint64_t since_ms, struct fault *fault);
/** unit_end_paths - those of @map (NULL: it has none) and all at @places, but of another unit. Never blocks. */
void unit_end_paths(struct unit_end *end, struct manager *manager, const struct unit_places *places,
		    const struct map *map);
/** A disk that the kernel has still; NULL: all have ended. */
const struct ending_disk *unit_end_awaited(const struct unit_end *end, const struct manager *manager);
void unit_end_clear(struct unit_end *end);
