/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "format.h"

#include <string.h>

#include "view.h"

/* Column widths, indexed by wildcard letter. A repeated wildcard has the same width each time. */
typedef unsigned short widths[128];

static const struct multipath_wildcard *find(const struct multipath_wildcard *table, char letter)
{
	for (; table->letter; table++)
		if (table->letter == letter)
			return table;
	return NULL;
}

/* Expands @format once. A NULL @item prints the headings, and a NULL @width disables padding. */
static void write_line(FILE *out, const char *format, const struct multipath_wildcard *table,
		       const struct multipath_item *item, const unsigned short *width)
{
	const char *sign;

	for (; (sign = strchr(format, '%')); format = sign + (sign[1] ? 2 : 1)) {
		const struct multipath_wildcard *wildcard = find(table, sign[1]);
		char field[MULTIPATH_FIELD_SIZE];

		fwrite(format, 1, (size_t)(sign - format), out);
		if (!wildcard)
			continue;
		if (item)
			multipath_field(wildcard, item, field);
		fprintf(out, "%-*s", width ? width[(unsigned char)wildcard->letter] : 0,
			item ? field : wildcard->heading);
	}
	fputs(format, out);
}

static void measure(const char *format, const struct multipath_wildcard *table,
		    const struct multipath_item *item, unsigned short *width)
{
	for (; (format = strchr(format, '%')) && format[1]; format += 2) {
		const struct multipath_wildcard *wildcard = find(table, format[1]);
		char field[MULTIPATH_FIELD_SIZE];
		size_t length;

		if (!wildcard)
			continue;
		if (item)
			multipath_field(wildcard, item, field);
		length = strlen(item ? field : wildcard->heading);
		if (length > width[(unsigned char)wildcard->letter])
			width[(unsigned char)wildcard->letter] = (unsigned short)length;
	}
}

static struct multipath_item item_at(const struct multipath_view *view, bool paths, size_t index)
{
	return paths ? (struct multipath_item){ view->paths[index].map, &view->paths[index] }
		     : (struct multipath_item){ &view->maps[index], NULL };
}

static void write_lines(FILE *out, const char *format, bool raw, const struct multipath_view *view,
			bool paths)
{
	const struct multipath_wildcard *table = paths ? multipath_path_wildcards
						       : multipath_map_wildcards;
	const size_t count = paths ? view->path_count : view->map_count;
	widths width = { 0 };

	if (count > 0 && !raw) {
		measure(format, table, NULL, width);
		for (size_t i = 0; i < count; i++) {
			const struct multipath_item item = item_at(view, paths, i);

			measure(format, table, &item, width);
		}
		write_line(out, format, table, NULL, width);
		fputc('\n', out);
	}
	for (size_t i = 0; i < count; i++) {
		const struct multipath_item item = item_at(view, paths, i);

		write_line(out, format, table, &item, width);
		fputc('\n', out);
	}
}

void format_maps(FILE *out, const char *format, bool raw, const struct multipath_view *view)
{
	write_lines(out, format, raw, view, false);
}

void format_paths(FILE *out, const char *format, bool raw, const struct multipath_view *view)
{
	write_lines(out, format, raw, view, true);
}

void format_item(FILE *out, const char *format, const struct multipath_wildcard *table,
		 const struct multipath_item *item)
{
	write_line(out, format, table, item, NULL);
}

static void list(FILE *out, const char *title, const struct multipath_wildcard *table)
{
	fputs(title, out);
	for (; table->letter; table++)
		fprintf(out, "%%%c  %s\n", table->letter, table->heading);
}

void format_wildcards(FILE *out)
{
	list(out, "multipath format wildcards:\n", multipath_map_wildcards);
	list(out, "\npath format wildcards:\n", multipath_path_wildcards);
}
