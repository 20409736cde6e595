/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <stdbool.h>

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

/** Returns whether a Session depends on @name: an interface, portal, address, target or adapter. */
bool what_if_affects(struct json_object *session, const char *name);
