/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The column of `pathctl top` that has a path's state and its share of the I/O. */
#pragma once

#include "sample.h"

#define TOP_STATE_WIDTH_MIN 12U /* fits the name of every state */
#define TOP_STATE_WIDTH_MAX 64U

struct top_state_cell {
	char text[3 * TOP_STATE_WIDTH_MAX + 1]; /* padded to the width */
	bool has_bar;
};

/**
 * top_state_cell - format the state of @row and, if it fits, its share of the reads and writes.
 * @parent: the row that includes @row, or NULL
 * @is_path: @row is a path, not a session
 */
struct top_state_cell top_state_cell(const struct top_row *row, const struct top_row *parent,
				     bool is_path, size_t width, bool utf8);
