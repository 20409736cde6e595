/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Manual control of paths and port groups. The conventions are those of commands/commands.h. */
#pragma once

#include "core/manager-types.h"

/**
 * manager_path_fail - disable a path until it is reinstated. This is not stored.
 * @force: proceed even if it is the last usable path of a map that is in use, or that may be in use
 *   because the data plane has not checked yet. Without it, this fails with -EBUSY.
 */
int manager_path_fail(struct manager *manager, uint32_t path_id, bool force, struct fault *fault);

/**
 * manager_path_reinstate - undo manager_path_fail() or clear the marginal state. The path is probed
 * before it is used.
 */
int manager_path_reinstate(struct manager *manager, uint32_t path_id, struct fault *fault);

/**
 * manager_map_switch - ask the map's LUN to make a target port group active/optimized, and reply
 * once the LUN reports that state.
 * @path_id: a path in that group; NULL: the preferred group
 *
 * Returns 0, -ENOENT, -EOPNOTSUPP (no explicit ALUA), -EACCES (a reservation excludes this node),
 * -EALREADY, -EINVAL (no such group), -ENOTCONN (no working path to the group) or -ENOMEM.
 */
int manager_map_switch(struct manager *manager, const char *map, const uint32_t *path_id,
		       const struct manager_reply *reply, struct fault *fault);
