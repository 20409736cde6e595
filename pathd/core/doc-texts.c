/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Build-time tool that prints the tables of events and causes as the journal catalog or as
 * pathd-events(7).
 *
 * Usage: doc-texts catalog|manual
 */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "pathd/cause.h"

#include "event-table.h"

#define OBJECT "@PATHD_OBJECT@"
#define LINE_COLUMNS 78

/* Wraps at spaces, because journalctl prints catalog lines unchanged. */
static void print_wrapped(const char *text)
{
	size_t column = 0;

	while (*text) {
		const size_t length = strcspn(text, " ");

		if (column > 0 && column + 1 + length > LINE_COLUMNS) {
			putchar('\n');
			column = 0;
		}
		column += (size_t)printf("%s%.*s", column > 0 ? " " : "", (int)length, text);
		text += length;
		text += strspn(text, " ");
	}
	putchar('\n');
}

static void print_catalog(void)
{
	const struct event_row *row;

	printf("# Generated from pathd/core/event-table.c. See pathd-events(7).\n");
	for (size_t i = 0; (row = event_row_at(i)); i++) {
		printf("\n-- %s\nSubject: %s\nDefined-By: pathd\n"
		       "Documentation: man:pathd-events(7)\n\n",
		       row->id, row->subject);
		print_wrapped(row->help);
	}
}

/*
 * Prints `commands` in bold and the object placeholder in italics. Hyphens are escaped so that they
 * can be copied and pasted.
 */
static void print_roff(const char *text)
{
	bool command = false;

	for (; *text; text++) {
		if (strncmp(text, OBJECT, strlen(OBJECT)) == 0) {
			printf("\\fINAME\\f%c", command ? 'B' : 'R');
			text += strlen(OBJECT) - 1;
		} else if (*text == '`') {
			command = !command;
			printf("\\f%c", command ? 'B' : 'R');
		} else if (*text == '-') {
			printf("\\-");
		} else {
			putchar(*text);
		}
	}
	putchar('\n');
}

static void print_events(void)
{
	const struct event_row *row;

	for (size_t i = 0; (row = event_row_at(i)); i++) {
		printf(".TP\n.B ");
		print_roff(row->name);
		print_roff(row->subject);
		printf(".br\n");
		print_roff(row->help);
		printf(".br\nMESSAGE_ID=%s\n", row->id);
	}
}

static void print_causes(void)
{
	const struct cause_row *row;

	for (size_t i = 0; (row = cause_row_at(i)); i++) {
		printf(".TP\n.B ");
		print_roff(row->name);
		print_roff(row->hint);
	}
}

static void print_manual(void)
{
	printf(".\\\" SPDX-License-Identifier: LGPL-2.1-or-later\n"
	       ".TH PATHD-EVENTS 7 \"\" \"pathd\" \"Miscellaneous\"\n"
	       ".SH NAME\npathd\\-events \\- events and error causes reported by pathd\n"
	       ".SH DESCRIPTION\n"
	       "pathd reports events through\n.B pathctl events\nand in the journal.\n"
	       ".B journalctl \\-x\nshows the explanations below. To filter by journal field:\n"
	       ".PP\n.nf\n"
	       "journalctl PATHD_MAP=mpath0\n"
	       "journalctl PATHD_EVENT=map\\-queueing\n"
	       "journalctl \\-F PATHD_MAP\n.fi\n.PP\n"
	       "PATHD_PATH, PATHD_SESSION, PATHD_TARGET, PATHD_PORTAL and PATHD_NODE identify other "
	       "objects. Every event has PATHD_NOUN and PATHD_OBJECT, the type and name of its object. "
	       "A state change also has PATHD_FROM and PATHD_TO, the old and new state.\n"
	       ".PP\nMatch events by name, not by their text, which may change. In the output of\n"
	       ".BR \"pathctl status \\-\\-json\" ,\nsome problems have the name of their event in the field\n"
	       ".BR event ,\nor the cause of a failed login in the field\n.BR cause .\n"
	       ".SH EVENTS\n");
	print_events();
	printf(".SH ERROR CAUSES\n"
	       "A command that fails prints one of the hints below. Scripts can read the name of "
	       "the cause from the field\n"
	       ".B cause\n"
	       "in the output of\n"
	       ".BR \"pathctl \\-\\-json\" .\n");
	print_causes();
	printf(".SH SEE ALSO\n.BR journalctl (1),\n.BR pathctl (1),\n.BR pathd (8)\n");
}

int main(int count, char **arguments)
{
	if (count == 2 && strcmp(arguments[1], "catalog") == 0)
		print_catalog();
	else if (count == 2 && strcmp(arguments[1], "manual") == 0)
		print_manual();
	else
		return 2;
	return ferror(stdout) || fflush(stdout) != 0;
}
