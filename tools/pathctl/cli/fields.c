/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "fields.h"

#include <stdio.h>
#include <string.h>

#include "pathctl/interface.h"

/*
 * Returns the first line of a type's body, which ends at a line ")", or NULL if it is not defined.
 */
static const char *find_type(const char *name, size_t length)
{
	char start[64];
	const char *found;

	snprintf(start, sizeof(start), "\ntype %.*s (\n", (int)length, name);
	found = strstr(interface_text, start);
	return found ? found + strlen(start) : NULL;
}

/* Returns the field's type, which follows "  NAME: " and an optional '?', or NULL if not found. */
static const char *find_field(const char *line, const char *name, size_t length)
{
	for (; line && *line != ')'; line = strchr(line, '\n') + 1)
		if (strncmp(line, "  ", 2) == 0 && strncmp(line + 2, name, length) == 0 &&
		    strncmp(line + 2 + length, ": ", 2) == 0)
			return line + length + 4 + (line[length + 4] == '?');
	return NULL;
}

bool fields_have(const char *type, const char *path, size_t length)
{
	const char *lines = find_type(type, strlen(type));
	const char *dot = memchr(path, '.', length);
	const size_t own = dot ? (size_t)(dot - path) : length;
	const char *value = own > 0 ? find_field(lines, path, own) : NULL;
	const bool is_type = value && *value >= 'A' && *value <= 'Z';
	char inner[64];

	if (!value || !dot)
		return value && !is_type && *value != '['; /* neither an object nor an array */
	snprintf(inner, sizeof(inner), "%.*s", (int)strcspn(value, ",\n"), value);
	return is_type && fields_have(inner, dot + 1, length - own - 1);
}
