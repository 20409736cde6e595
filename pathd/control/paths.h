/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lookup of paths by the names that users enter. */
#pragma once

#include <stdint.h>

#include "pathd/policy.h"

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

struct path_selection {
	size_t count;
	uint32_t ids[POLICY_PATHS_MAX];
};

/**
 * paths_for_setting - find the paths of @map that a path setting names.
 * @name: an interface, a portal, SESSION:LUN, PORTAL/LUN or a path ID
 *
 * Settings are stored by target and portal, so this selects one path for each of these pairs.
 * Returns 0, -ENOENT if no path matches, or -EINVAL if the name is ambiguous or another interface
 * reaches the same portal.
 */
int paths_for_setting(struct manager *manager, const char *map, const char *name,
		      struct path_selection *out, struct fault *fault);
