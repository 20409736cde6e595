/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints a paragraph in lines that fit a terminal. */
#pragma once

#include <stdio.h>
#include <string.h>

#define WRAP_COLUMNS 78

/** wrap_print - print @text, wrapped at spaces. Each line starts with @prefix. */
static inline void wrap_print(FILE *out, const char *prefix, const char *text)
{
	size_t column = 0;

	while (*text) {
		const size_t length = strcspn(text, " ");

		if (column > 0 && column + 1 + length > WRAP_COLUMNS) {
			fputc('\n', out);
			column = 0;
		}
		column += (size_t)fprintf(out, "%s%.*s", column > 0 ? " " : prefix, (int)length,
					  text);
		text += length;
		text += strspn(text, " ");
	}
	fputc('\n', out);
}
