/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* How the size and write protection of a path relate to those of its map. */
#pragma once

#include "paths/paths.h"

static inline uint64_t path_blocks(const struct path *path)
{
	return path->dsm.lun.geometry.capacity_blocks;
}

/** Returns whether @path handles I/O, or would as a last resort, unless it is mismatched. */
static inline bool path_is_active(const struct path *path)
{
	const struct dsm_path *dsm = &path->dsm;

	return (dsm->state == DSM_PATH_USABLE || dsm->state == DSM_PATH_MARGINAL) &&
	       !dsm->not_owner && dsm_alua_state_active(dsm->lun.port.state) &&
	       path->nexus->wanted && path_knows_size(path);
}

/** Returns whether @path can change the size or the write protection of its map. */
static inline bool path_is_authoritative(const struct path *path)
{
	return path_is_active(path) && path->attributes.source == PATH_PROBED_ACTIVE;
}

/** Returns why @path cannot handle the I/O of @map, as of their current attributes. */
static inline enum path_mismatch path_find_mismatch(const struct map *map, const struct path *path)
{
	if (path_knows_size(path) && path_blocks(path) < map->lun.geometry.capacity_blocks)
		return PATH_MISMATCH_SIZE;
	if (path->dsm.lun.read_only && !map->lun.read_only)
		return PATH_MISMATCH_READ_ONLY;
	return PATH_MISMATCH_NONE;
}
