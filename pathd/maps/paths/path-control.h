/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Manual control of paths. The conventions are those of commands/commands.h. */
#pragma once

#include "core/manager-types.h"
#include "pathd/plane.h"

#define PATH_SET_IDS_MAX 64 /* our limit */

/** All paths of some sessions, and some single paths. */
struct path_set {
	bool sessions[PLANE_SESSIONS_MAX]; /* indexed by session ID */
	uint32_t ids[PATH_SET_IDS_MAX];
	size_t id_count;
};

/**
 * manager_path_fail - disable a path until it is reinstated. This is not stored.
 * @force: proceed even if it is the last usable path of a map. Without it, this fails with -EBUSY.
 */
int manager_path_fail(struct manager *manager, uint32_t path_id, bool force, struct fault *fault);

/**
 * manager_path_reinstate - undo manager_path_fail() or clear the marginal state. The path is probed
 * before it is used.
 */
int manager_path_reinstate(struct manager *manager, uint32_t path_id, struct fault *fault);

/**
 * manager_paths_fail - disable those paths of @set that are in a map. A failure changes nothing.
 * @force: proceed even if a map or a plain disk loses its last usable path. Without it, this fails
 *   with -EBUSY.
 *
 * Returns the number of paths that it has changed, or a negative errno.
 */
int manager_paths_fail(struct manager *manager, const struct path_set *set, bool force,
		       struct fault *fault);

/**
 * manager_paths_reinstate - undo the disabling or the marginal state of the paths of @set. Each
 * path is probed before it is used.
 *
 * Returns the number of paths that it has reinstated, or -ENOENT if a session or path does not exist.
 */
int manager_paths_reinstate(struct manager *manager, const struct path_set *set,
			    struct fault *fault);
