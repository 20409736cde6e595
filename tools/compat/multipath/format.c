/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "format.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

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

/* Returns the next known wildcard in *@format and advances past it, or returns NULL. */
static const struct multipath_wildcard *next_wildcard(const char **format,
						      const struct multipath_wildcard *table)
{
	const struct multipath_wildcard *wildcard = NULL;

	while (!wildcard && (*format = strchr(*format, '%')) && (*format)[1]) {
		wildcard = find(table, (*format)[1]);
		*format += 2;
	}
	return wildcard;
}

enum multipath_needs format_needs(const char *format, const struct multipath_wildcard *table)
{
	enum multipath_needs needs = NEEDS_MAP_NAMES;

	for (const struct multipath_wildcard *wildcard; (wildcard = next_wildcard(&format, table));)
		needs = MAX_OF(needs, wildcard->needs);
	return needs;
}

/*
 * Appends the fields of @item to @fields, each with its NUL, and widens their columns. A NULL @item
 * stands for the headings. A field may need a read from sysfs, so it is computed only once.
 */
static void collect(FILE *fields, const char *format, const struct multipath_wildcard *table,
		    const struct multipath_item *item, widths width)
{
	for (const struct multipath_wildcard *wildcard;
	     (wildcard = next_wildcard(&format, table));) {
		unsigned short *column = &width[(unsigned char)wildcard->letter];
		char field[MULTIPATH_FIELD_SIZE];
		const char *text = item ? field : wildcard->heading;

		if (item)
			multipath_field(wildcard, item, field);
		fwrite_unlocked(text, 1, strlen(text) + 1, fields);
		*column = MAX_OF(*column, (unsigned short)strlen(text));
	}
}

/* Prints *@format up to its next known wildcard, and returns that, or NULL at the end. */
static const struct multipath_wildcard *print_literal(FILE *out, const char **format,
						      const struct multipath_wildcard *table)
{
	const struct multipath_wildcard *wildcard = NULL;

	while (!wildcard && **format) {
		const char *sign = strchrnul(*format, '%');

		fwrite_unlocked(*format, 1, (size_t)(sign - *format), out);
		wildcard = *sign ? find(table, sign[1]) : NULL;
		*format = sign + strnlen(sign, 2);
	}
	return wildcard;
}

/* Expands @format once, with the next of the collected @fields. Returns the remaining ones. */
static const char *expand(FILE *out, const char *format, const struct multipath_wildcard *table,
			  const char *fields, const widths width)
{
	for (const struct multipath_wildcard *wildcard;
	     (wildcard = print_literal(out, &format, table));) {
		const size_t length = strlen(fields);

		fwrite_unlocked(fields, 1, length, out);
		for (size_t i = length; i < width[(unsigned char)wildcard->letter]; i++)
			fputc_unlocked(' ', out);
		fields += length + 1;
	}
	return fields;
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
	const bool has_headings = count > 0 && !raw;
	cleanup(freep) char *fields = NULL;
	widths width = { 0 };
	const char *next;
	size_t size;
	FILE *collected = open_memstream(&fields, &size);

	if (!collected)
		return;
	if (has_headings)
		collect(collected, format, table, NULL, width);
	for (size_t i = 0; i < count; i++) {
		const struct multipath_item item = item_at(view, paths, i);

		collect(collected, format, table, &item, width);
	}
	if (fclose(collected) != 0)
		return;
	next = fields;
	for (size_t i = 0; i < count + has_headings; i++) {
		next = expand(out, format, table, next, raw ? (widths){ 0 } : width);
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
	for (const struct multipath_wildcard *wildcard;
	     (wildcard = print_literal(out, &format, table));) {
		char field[MULTIPATH_FIELD_SIZE];

		multipath_field(wildcard, item, field);
		fputs_unlocked(field, out);
	}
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
