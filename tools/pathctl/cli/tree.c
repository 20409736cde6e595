/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <string.h>

#include "context.h"
#include "lib/text.h"
#include "tree.h"

#define LABEL_WIDTH 10

void tree_branch(const struct screen *screen, const char *prefix, bool last)
{
	const char *branch = last ? "└─ " : "├─ ";

	if (!screen->utf8)
		branch = last ? "`- " : "|- ";
	fprintf(screen->out, "%s%s", prefix, branch);
}

const char *tree_rows(const struct screen *screen, const char *prefix, const char *text,
		      size_t count)
{
	while (count-- > 0) {
		const size_t length = strcspn(text, "\n");

		tree_branch(screen, prefix, count == 0);
		fprintf(screen->out, "%.*s\n", (int)length, text);
		text += length + (text[length] == '\n');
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
	fprintf(screen->out, "%s%s  %-*s", prefix, screen->utf8 ? "│" : "|", LABEL_WIDTH, label);
	print_safe(screen->out, text, screen->utf8);
	fputc('\n', screen->out);
}
