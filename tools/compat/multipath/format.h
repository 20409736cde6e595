/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Expands multipathd format strings, whose wildcards stand for fields of a map or path. */
#pragma once

#include <stddef.h>
#include <stdio.h>

#include "wildcards.h"

struct multipath_view;

/**
 * format_maps, format_paths - print one line for each map or path.
 * @raw: omit the heading and the padding
 *
 * An unknown wildcard is dropped, including its letter. Prints nothing if there are no maps or
 * paths.
 */
void format_maps(FILE *out, const char *format, bool raw, const struct multipath_view *view);
void format_paths(FILE *out, const char *format, bool raw, const struct multipath_view *view);

/** format_needs - return the part of a view that the wildcards in @format read. */
enum multipath_needs format_needs(const char *format, const struct multipath_wildcard *table);

/** format_item - expand @format for one item, without padding, heading or added newline. */
void format_item(FILE *out, const char *format, const struct multipath_wildcard *table,
		 const struct multipath_item *item);

/** format_wildcards - print the list of wildcards, for `show wildcards`. */
void format_wildcards(FILE *out);
