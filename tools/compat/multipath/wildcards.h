/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The wildcards in multipathd's format strings. Each one stands for a field of a map, path group or
 * path; for example, "%w" is the WWID. A table entry has the letter, the heading and the source of
 * the value.
 * Source: multipathd(8), `show wildcards` of multipath-tools 0.9.4 and later.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "view.h"

#define MULTIPATH_FIELD_SIZE 256

/**
 * The object that a field describes: a map, or a path, whose ->map may be NULL. A path group is
 * represented by its first path.
 */
struct multipath_item {
	const struct multipath_map *map;
	const struct multipath_path *path;
};

struct multipath_wildcard {
	char letter; /* 0 terminates the table */
	const char *heading;
	const char *member; /* JSON member of the map or path; NULL if ->write is set */
	/** Optional. Writes at most MULTIPATH_FIELD_SIZE bytes to @field, which is initially "". */
	void (*write)(const struct multipath_item *item, char *field);
	enum multipath_needs needs;
};

extern const struct multipath_wildcard multipath_map_wildcards[];
extern const struct multipath_wildcard multipath_path_wildcards[];
extern const struct multipath_wildcard multipath_group_wildcards[];

/** multipath_field - format one field of @item. */
void multipath_field(const struct multipath_wildcard *wildcard, const struct multipath_item *item,
		     char field[MULTIPATH_FIELD_SIZE]);

/** multipath_no_path_checks - return the map's no-path timeout in multipathd's path checks. */
int64_t multipath_no_path_checks(const struct multipath_map *map);

/** multipath_group_of - return the number of the path's group, or -1 if it is in none. */
int64_t multipath_group_of(const struct multipath_path *path);

/**
 * multipath_checker_word - return %T for a path's state: "ready", "ghost", "faulty" or "undef".
 *
 * Programs that call multipathd match these words.
 */
const char *multipath_checker_word(const char *state);
