/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The lookup of maps by name, and their state as it is shown to users. Nothing here blocks. */
#pragma once

#include "maps/maps.h"

struct json_object;

/**
 * Returns the map with this name, alias, WWID or device. Otherwise returns NULL, and sets @fault to
 * -ENETDOWN if the map has had no path since pathd started, or to -ENOENT.
 */
struct map *map_find_or_fail(struct manager *manager, const char *name, struct fault *fault);

/** Updates the I/O counters of the map with this name, or of all maps if @name is NULL. */
void maps_read_counters(struct manager *manager, const char *name);

/**
 * volume_shown_state - return the state of a map or plain disk for users.
 * @state: what follows from its paths
 * @origin: has its conditions, which can fail I/O although a path works
 */
enum manager_map_state volume_shown_state(enum manager_map_state state,
					  const struct event_origin *origin);
/** Returns the state for users. A map that a command has removed cannot be used, so it is new. */
enum manager_map_state map_shown_state(const struct map *map);
/**
 * Writes the map's kernel device name to @name and returns it; "" if the map has no device. The map
 * need not be adopted yet.
 */
const char *map_shown_device(const struct map *map, char name[32]);
/**
 * Returns the wall-clock time at which queued I/O fails; 0 if the map is not queueing or has no
 * known limit. The map need not be adopted yet.
 */
uint64_t map_shown_deadline_us(const struct map *map);
/** Adds the members of Volume that describe the map's device, size, paths, timeout and errors. */
void map_put_volume(struct json_object *out, const struct map *map);
/** Returns the failed requests of @map; see io_errors_are_counted(). */
uint64_t map_count_errors(const struct map *map);
