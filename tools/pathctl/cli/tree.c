/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <string.h>

#include "context.h"
#include "lib/text.h"
#include "tree.h"
#include "wrap.h"

#define LABEL_WIDTH 10

void tree_branch(const struct screen *screen, const char *prefix, bool last)
{
	const char *branch = last ? "└─ " : "├─ ";

	if (!screen->utf8)
		branch = last ? "`- " : "|- ";
	fprintf(screen->out, "%s%s", prefix, branch);
}

/* Returns the end of the last cell of @row that fits in @width, or else of its first cell. */
static const char *cells_end(const char *row, size_t width)
{
	const char *end = NULL;
	size_t used = 0;

	for (const char *c = row;; c = wrap_skip(c, 1), used++) {
		while (*c == '\033') /* a colour */
			c = strchr(c, 'm') + 1;
		if (end && used > width)
			return end;
		if (!*c || *c == '\n')
			return c;
		if (c > row && c[-1] != ' ' && strncmp(c, "  ", 2) == 0)
			end = c;
	}
}

const char *tree_rows(const struct screen *screen, const char *prefix, const char *text,
		      size_t count)
{
	while (count-- > 0) {
		size_t column = text_width(prefix) + TREE_INDENT;
		char indent[TREE_PREFIX_MAX];

		tree_branch(screen, prefix, count == 0);
		tree_child_prefix(screen, prefix, count == 0, indent);
		for (;;) {
			const char *end = screen->width > column
						  ? cells_end(text, screen->width - column)
						  : strchrnul(text, '\n');

			fprintf(screen->out, "%.*s\n", (int)(end - text), text);
			text = end + strspn(end, " ");
			if (!*text || *text == '\n')
				break;
			fprintf(screen->out, "%s  ", indent);
			column = text_width(indent) + 2;
		}
		text += *text == '\n';
	}
	return text;
}

void tree_child_prefix(const struct screen *screen, const char *prefix, bool last, char *out)
{
	const char *line = screen->utf8 ? "│  " : "|  ";

	snprintf(out, TREE_PREFIX_MAX, "%s%s", prefix, last ? "   " : line);
}

void tree_note(const struct screen *screen, const char *prefix, const char *label, const char *text)
{
	const char *line = screen->utf8 ? "│" : "|";
	char indent[TREE_PREFIX_MAX + LABEL_WIDTH + 8];

	snprintf(indent, sizeof(indent), "%s%s  %*s", prefix, line, LABEL_WIDTH, "");
	fprintf(screen->out, "%s%s  %-*s", prefix, line, LABEL_WIDTH, label);
	wrap_print(screen, text_width(indent), indent, text);
}
