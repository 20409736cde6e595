/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Determines whether a map or a disk is in use, before a command removes it. */
#pragma once

#include "maps.h"

/**
 * Returns the result of the last search for a user of the map, and starts another search. The map
 * need not be adopted yet.
 */
struct plane_map_user map_find_user(const struct manager *manager, const struct map_record *record);
/** Has the kernel data plane count the map's users again. */
void map_refresh_users(struct map *map);
/** Records the number of users, and completes a refresh. */
void map_set_users(struct map *map, uint32_t count);
/** Returns whether the map has users, or their number is being determined. */
bool map_may_be_in_use(const struct map *map);
/** Returns whether the map has users, and the data plane would remove it anyway. */
bool map_removal_must_wait(const struct map *map);
/**
 * Sets @fault to -EBUSY for a map that may be in use, and returns that code.
 * @effect: why that matters, such as "would lose its last path"; may be NULL if it has users
 */
int map_error_in_use(const struct map *map, enum cause cause, const char *effect,
		     struct fault *fault);

/** The combined result for several disks. The caller zeroes it and sets ->since_ms. */
struct disk_users {
	uint64_t since_ms; /* see plane_host_ops.check_disks() */
	bool busy;         /* a disk is used directly, bypassing its map */
	bool unknown;      /* the result for a disk is still pending */
	/* about the first busy disk, or else a pending one; code 0: neither exists */
	struct fault why;
	uint32_t session_id; /* the session of that disk */
};

/** Adds the disk at @lun to @users, or all disks of @nexus if @lun is NULL. */
void disk_users_check(struct disk_users *users, const struct nexus *nexus, const uint64_t *lun);
