/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define WHAT_IF_OBJECTS_MAX 64 /* the bits in the result of what_if_affects() */

struct json_object;
struct screen;

/**
 * what_if_evaluate - determine how the loss of some sessions would affect the maps.
 * @paths: a ListPaths reply
 * @is_lost: returns true if the path's session would be lost
 *
 * Returns a new object whose array "maps" lists the maps that would lose paths. Each entry has
 * "map", "loses" (all, redundancy or some), "paths" (those that can handle I/O now),
 * "paths_left" and "redundant" (the remaining paths use more than one portal or target port).
 */
struct json_object *what_if_evaluate(struct json_object *paths,
				     bool (*is_lost)(const void *owner, struct json_object *path),
				     const void *owner);

void what_if_print(const struct screen *screen, struct json_object *reply);

/**
 * what_if_affects - determine whether a Session is lost if all objects in @names fail together.
 * @names: interfaces, portals, addresses, targets or adapters; NULL entries are skipped
 *
 * Returns a bit for each index of @names that causes the loss, or 0 if the session survives.
 */
uint64_t what_if_affects(struct json_object *session, const char *const *names, size_t count);
