/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The last step of a detach: remove the LUN's paths, then wait until the kernel has deleted their
 * disks.
 */
#pragma once

#include "luns.h"

/** A disk whose deletion is pending. */
struct pending_disk {
	uint32_t nexus_id;
	uint64_t lun;
};

/** The owner must zero this before use. */
struct lun_removal {
	struct list node; /* in manager->maps->lun_removals, after lun_removal_announce() */
	const struct lun_locations *locations; /* not owned; NULL: not announced */
	uint32_t map_id;                       /* 0: the LUN had no map */
	struct pending_disk *disks;
	size_t disk_count;
};

/**
 * lun_removal_check - check whether lun_removal_start() would delete a disk that is used outside
 * @map.
 *
 * @since_ms and the return value are those of plane_host_ops.check_disks.
 */
int lun_removal_check(struct manager *manager, const struct lun_locations *locations,
		      const struct map *map, uint64_t since_ms, struct fault *fault);
/** lun_removal_announce - prevent a new map for the LUN at @locations, until lun_removal_clear(). */
void lun_removal_announce(struct lun_removal *removal, struct manager *manager,
			  const struct lun_locations *locations, uint32_t map_id);
/**
 * lun_removal_start - remove the paths of @map, and all paths at @locations except those that now
 * reach a different logical unit. @map may be NULL. Never blocks.
 */
void lun_removal_start(struct lun_removal *removal, struct manager *manager,
		       const struct lun_locations *locations, const struct map *map);
/** Returns a disk that the kernel has not deleted yet, or NULL if all are gone. */
const struct pending_disk *lun_removal_pending_disk(const struct lun_removal *removal,
						    const struct manager *manager);
void lun_removal_clear(struct lun_removal *removal);
