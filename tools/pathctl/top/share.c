/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "share.h"

#include <string.h>

#include "base/array.h"

#include "lib/json.h"
#include "lib/text.h"

#define PERCENT_WIDTH 4U /* "99% "; "100% " takes one character from the bar */

static void append(struct top_state_cell *cell, const char *text)
{
	const size_t length = strlen(cell->text);

	snprintf(cell->text + length, sizeof(cell->text) - length, "%s", text);
}

static void pad(struct top_state_cell *cell, size_t width)
{
	for (size_t used = text_width(cell->text); used < width; used++)
		append(cell, " ");
}

static void append_bar(struct top_state_cell *cell, double share, size_t width, bool utf8)
{
	static const char *const parts[] = { "", "▏", "▎", "▍", "▌", "▋", "▊", "▉" };
	const size_t steps = utf8 ? ARRAY_SIZE(parts) : 1;
	const size_t length = (size_t)(share * (double)(width * steps) + 0.5);

	for (size_t i = 0; i < length / steps; i++)
		append(cell, utf8 ? "█" : "#");
	append(cell, parts[length % steps]);
	cell->has_bar = true;
}

/* The path could handle I/O, but the policy or its ALUA state puts it into a later path group. */
static bool is_standby(const struct top_row *path)
{
	return *text_of(path->object, "map") && !flag_of(path->object, "in_use") &&
	       length_of(path->object, "holds") == 0;
}

struct top_state_cell top_state_cell(const struct top_row *row, const struct top_row *parent,
				     bool is_path, size_t width, bool utf8)
{
	const bool is_up = strcmp(row->state, "up") == 0;
	const bool has_share = parent && parent->io.ios > 0 && row->measured &&
			       (is_up || row->io.ios > 0);
	const size_t used = strlen(row->state) + 1 + PERCENT_WIDTH;
	struct top_state_cell cell = { 0 };

	append(&cell, row->state);
	if (is_path && is_up && is_standby(row)) {
		append(&cell, " (standby)");
	} else if (has_share && used < width) {
		const double share = (double)row->io.ios / (double)parent->io.ios;
		char percent[16];

		snprintf(percent, sizeof(percent), " %2.0f%% ", 100 * share);
		append(&cell, percent);
		append_bar(&cell, share, width - strlen(cell.text), utf8);
	}
	pad(&cell, width);
	return cell;
}
