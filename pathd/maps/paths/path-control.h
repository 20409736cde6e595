/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Manual control of paths. The conventions are those of commands/commands.h. */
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
 * manager_paths_fail - disable those paths of some sessions that are in a map.
 * @sessions: PLANE_SESSIONS_MAX flags, indexed by session ID
 * @force: proceed even if a map or a plain disk, in use or not, loses its last usable path. Without
 *   it, this fails with -EBUSY and changes nothing.
 *
 * Returns the number of paths that it has changed, or a negative errno.
 */
int manager_paths_fail(struct manager *manager, const bool *sessions, bool force,
		       struct fault *fault);

/**
 * manager_paths_reinstate - undo the disabling or the marginal state of the paths of some sessions.
 * Each path is probed before it is used.
 * @sessions: PLANE_SESSIONS_MAX flags, indexed by session ID
 *
 * Returns the number of paths that it has reinstated, or -ENOENT if a session does not exist.
 */
int manager_paths_reinstate(struct manager *manager, const bool *sessions, struct fault *fault);
