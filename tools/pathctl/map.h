/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "pathctl/cli/context.h"

struct cell;
struct json_object;
struct screen;
struct table;

/** map_print_tree - print a GetMap reply as a tree of the map, its path groups and their paths. */
void map_print_tree(const struct screen *screen, struct json_object *reply);

/** map_print_settings - print the name and the settings that commands can change, from a GetMap reply. */
void map_print_settings(const struct screen *screen, struct json_object *reply);

/** map_print_policy - print the name, the settings and the path groups from a GetMap reply. */
void map_print_policy(const struct screen *screen, struct json_object *reply);

/** map_show_result - pass the GetMap reply for a changed map to @print, unless --json was given. */
void map_show_result(struct context *context, const char *map,
		     void (*print)(const struct screen *screen, struct json_object *reply));

/** map_policy_source - describe where a policy was set: "built in", "pathd.conf", … */
const char *map_policy_source(const char *source);

/** The table for a ListMaps reply. */
extern const struct table map_table;

/** cell_usable_paths - format the usable and the expected paths of a Map or Volume, as in "1/2". */
void cell_usable_paths(struct cell *cell);

/** map_list_names - call ListMaps for only the names. */
enum status map_list_names(struct context *context, struct json_object **reply);
