/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The output of `pathctl top` on a terminal. */
#pragma once

#include "sample.h"

struct screen;

enum top_by { TOP_BY_MAP, TOP_BY_SESSION, TOP_BY_INTERFACE, TOP_BY_COUNT };

/** What the user has selected with keys, and the size of the terminal. */
struct top_view {
	enum top_by by;
	enum top_sort sort;
	bool reverse;
	bool maps_only;  /* hide the paths and sessions that have no problem */
	char filter[40]; /* show only the rows that contain this text */
	bool edits_filter;
	size_t first; /* index of the first line of the list that is on the screen */
	size_t page;  /* number of lines of the list that fit; set by top_view_draw() */
	unsigned int width;
	unsigned int height;
};

/** top_view_draw - sort @sample, draw the whole screen, and limit ->first to the list. */
void top_view_draw(struct top_view *view, const struct screen *screen, struct top_sample *sample);

/** top_view_print - print the view by map as ordinary lines that fit the terminal. */
void top_view_print(const struct screen *screen, struct top_sample *sample);

/** top_view_draw_text - draw a screen that has only the lines of @text and a @footer. */
void top_view_draw_text(const struct top_view *view, const struct screen *screen, const char *text,
			const char *footer);

/** Describes the keys and the columns. */
extern const char top_view_help[];

/** top_view_on_key - apply a result of terminal_read_key(). Unknown keys are ignored. */
void top_view_on_key(struct top_view *view, int key);

/** top_view_edit_filter - apply a key to the filter text. Call it while ->edits_filter is set. */
void top_view_edit_filter(struct top_view *view, int key);
