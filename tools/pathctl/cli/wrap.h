/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Line breaks for terminals. Output to a file or a pipe is never wrapped. */
#pragma once

#include <stddef.h>
#include <stdio.h>

struct json_object;
struct screen;

/** terminal_width - return the number of columns of @stream, or 0 if it is not a terminal. */
unsigned int terminal_width(FILE *stream);

/** wrap_skip - return the end of the first @width characters of @text, or its end. */
const char *wrap_skip(const char *text, size_t width);

/**
 * wrap_length - return the number of bytes of @text that belong on a line of @width columns.
 *
 * The line ends at a space, and not within a command in backquotes that fits on the next line. A
 * word that is longer than @width is not split, so that it can still be copied.
 */
size_t wrap_length(const char *text, size_t width);

/**
 * wrap_print - print @text with print_safe(), and a newline. On a terminal, wrap it between words.
 * @column: the position of the cursor, from 0
 * @indent: starts each further line
 */
void wrap_print(const struct screen *screen, size_t column, const char *indent, const char *text);

/** print_line - print a whole line with wrap_print(). Further lines are indented. */
void print_line(const struct screen *screen, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/** print_lines - call @print, and pass each line of its output to print_line(). */
void print_lines(const struct screen *screen, struct json_object *object,
		 void (*print)(const struct screen *screen, struct json_object *object));
