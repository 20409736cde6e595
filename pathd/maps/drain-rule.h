/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Selects the barrier of a LUN and what it confirms, from the known arrays and the configuration. */
#pragma once

#include "pathd/dsm-barrier.h"
#include "pathd/dsm-drain.h"

struct map;
struct path;

/** Returns the command that drains the writes of @path; DSM_BARRIER_UNKNOWN before its first probe. */
enum dsm_barrier_method path_barrier_method(const struct path *path);
/** Returns what releases the unacknowledged writes of @path, which must have been probed. */
enum dsm_drain_rule path_drain_rule(const struct path *path);
/** Returns whether the unacknowledged writes of @path wait for a timer even if a barrier succeeds. */
bool path_has_slow_drain(const struct path *path);

/**
 * Returns the command that drains the writes of a path of @map that is not known;
 * DSM_BARRIER_UNKNOWN if the map's LUN has not been identified.
 */
enum dsm_barrier_method map_barrier_method(const struct map *map);
/** Returns what releases the unacknowledged writes of a path of @map that is not known. */
enum dsm_drain_rule map_drain_rule(const struct map *map);
