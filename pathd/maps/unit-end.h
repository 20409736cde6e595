/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The last step of a detach: remove the LUN's paths, then wait until the kernel has deleted their
 * disks.
 */
#pragma once

#include "units.h"

/** A disk whose deletion is pending. */
struct ending_disk {
	uint32_t nexus_id;
	uint64_t lun;
};

/** The owner must zero this before use. */
struct unit_end {
	struct ending_disk *disks;
	size_t disk_count;
};

/**
 * lun_removal_check - check whether lun_removal_start() would delete a disk that is used outside
 * @map.
 *
 * @since_ms and the return value are those of plane_ops.check_disks.
 */
int unit_end_check(struct manager *manager, const struct unit_places *places, const struct map *map,
		   uint64_t since_ms, struct fault *fault);
/**
 * lun_removal_start - remove the paths of @map, and all paths at @places except those that now
 * reach a different logical unit. @map may be NULL. Never blocks.
 */
void unit_end_paths(struct unit_end *end, struct manager *manager, const struct unit_places *places,
		    const struct map *map);
/** Returns a disk that the kernel has not deleted yet, or NULL if all are gone. */
const struct ending_disk *unit_end_awaited(const struct unit_end *end, const struct manager *manager);
void unit_end_clear(struct unit_end *end);
