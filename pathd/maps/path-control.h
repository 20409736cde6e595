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
