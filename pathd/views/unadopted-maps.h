/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Shows the maps that existed before pathd started and have had no usable path since. Such a map may
 * be mounted and queue I/O, so its state and device come from the kernel.
 *
 * If none of its paths has been probed, the manager has only its record: the identity of the LUN is
 * unknown, and the rules for fences and logouts depend on that. The views then get a temporary map
 * object without paths.
 */
#pragma once

#include "maps/maps.h"

#define MAP_ID_UNADOPTED 0 /* the ID of every temporary object; no map has it */

/** Reads the kernel's state of @map. Returns false unless the map awaits its adoption. */
bool unadopted_map_read(const struct map *map, struct plane_found_map *out);
/** Returns the state of a map that awaits its adoption, and otherwise the state that it has. */
enum manager_map_state unadopted_map_state(const struct map *map);
/** Returns whether maps_visit_shown() has a temporary object for @record. */
bool map_record_is_shown(const struct manager *manager, const struct map_record *record);
/**
 * Calls @visit for each map that users see. The object is valid only during the call.
 * @name: the name, alias, WWID or device of one map; NULL: all
 *
 * Returns the number of calls. Never blocks.
 */
size_t maps_visit_shown(const struct manager *manager, const char *name,
			void (*visit)(void *owner, const struct map *map), void *owner);
