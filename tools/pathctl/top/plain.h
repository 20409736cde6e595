/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The output of `pathctl top` for files, pipes and scripts. */
#pragma once

struct screen;
struct top_sample;

/** top_print_table - print the time, the problems and one line for each map and path. */
void top_print_table(const struct screen *screen, const struct top_sample *sample);

/** top_print_json - print the same as one JSON object on one line. */
void top_print_json(const struct screen *screen, const struct top_sample *sample);
