/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tree output. Each line starts with a prefix that draws the branches of its ancestors. */
#pragma once

#include <stddef.h>

struct screen;

/** tree_branch - print @prefix and the branch to a node: "├─ ", or "└─ " for the last child. */
void tree_branch(const struct screen *screen, const char *prefix, bool last);

/**
 * tree_rows - print the next @count lines of @text as the remaining children of a node.
 *
 * @text must have at least @count lines. On a terminal, a long line is wrapped between its cells.
 * Returns the rest of @text.
 */
const char *tree_rows(const struct screen *screen, const char *prefix, const char *text,
		      size_t count);

/** tree_child_prefix - write the prefix for a node's children to @out (TREE_PREFIX_MAX bytes). */
#define TREE_PREFIX_MAX 64
#define TREE_INDENT 3 /* terminal columns per level */
void tree_child_prefix(const struct screen *screen, const char *prefix, bool last, char *out);

/** tree_note - print an attribute line "│  label     text" between a node and its children. */
void tree_note(const struct screen *screen, const char *prefix, const char *label,
	       const char *text);
