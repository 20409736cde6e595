/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lookup of paths by the names that users enter. */
#pragma once

#include <stdint.h>

struct fault;
struct manager;

/**
 * path_by_name - find a path by SESSION:LUN, PORTAL/LUN or its ID.
 * @map: search only the paths of this map; NULL: search all paths
 *
 * Returns 0 and sets *path_id, or a negative errno in @fault: -ENOENT, or -EINVAL if the name is
 * ambiguous.
 */
int path_by_name(struct manager *manager, const char *map, const char *path, uint32_t *path_id,
		 struct fault *fault);
