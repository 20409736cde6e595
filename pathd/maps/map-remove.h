/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The removal of a map from the data plane. */
#pragma once

#include "base/fault.h"

struct map;

enum map_removal_reason {
	MAP_REMOVAL_NONE,
	MAP_REMOVAL_UNUSED,  /* it has no paths and no known users; map_reconcile() then frees it */
	MAP_REMOVAL_COMMAND, /* it stays removed until map_unhide(), or until a path joins */
	MAP_REMOVAL_FORCED,  /* like COMMAND, but even if the map is in use */
	MAP_REMOVAL_LOGOUT,  /* its sessions are about to be logged out; see map_removal_end() */
};

/** @refusal is NULL if the map was removed. Otherwise the map is unchanged. */
typedef void (*map_removed_fn)(void *owner, const struct fault *refusal);

/** A pending removal. That of a logout remains after it has succeeded, until map_removal_end(). */
struct map_removal {
	enum map_removal_reason why;
	map_removed_fn done;
	void *owner;
};

/**
 * map_remove - remove @map, which is not MAP_REMOVING, from the data plane.
 * @done: called once with the result; may be NULL
 *
 * The kernel data plane reports the result later, and refuses to remove an open map. If the map is
 * not published, or with the engine, @done is called before this function returns.
 */
void map_remove(struct map *map, enum map_removal_reason why, map_removed_fn done, void *owner);
/** Ends the removal for a logout. The map is published again if it still has a path. */
void map_removal_end(struct map *map);
/** Handles the data plane's result of a pending removal. @refusal is NULL on success. */
void map_on_removal_result(struct map *map, const struct fault *refusal);
