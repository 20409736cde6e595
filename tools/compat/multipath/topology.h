/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints maps with their path groups and paths, for `multipath -ll` and `show maps json`. */
#pragma once

#include <stdio.h>

struct multipath_map;
struct multipath_view;

/**
 * topology_print - print the tree of one map.
 * @checked: include priorities and path checker states, as `multipath -ll` does
 */
void topology_print(FILE *out, const struct multipath_map *map, bool checked);

/** topology_json - print a JSON object for the map @only, or for all maps if @only is NULL. */
void topology_json(FILE *out, const struct multipath_view *view, const struct multipath_map *only);
