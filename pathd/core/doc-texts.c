/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Build-time tool that prints the tables of events and causes as the journal catalog or as
 * pathd-events(7), and the option table as pathd.conf(5).
 *
 * Usage: doc-texts catalog|events|options
 *
 * "options" copies a template from standard input. It replaces each line "@OPTION section key@" with
 * that option, "@OPTIONS section@" with the options of that section that it has not printed yet, and
 * "@POLICIES@" with the list of policies.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/wrap.h"
#include "pathd/cause.h"

#include "config/config.h"
#include "event-table.h"

#define OBJECT "@PATHD_OBJECT@"
#define OPTIONS_MAX 256

static void print_catalog(void)
{
	const struct event_row *row;

	printf("# Generated from pathd/core/event-table.c. See pathd-events(7).\n");
	for (size_t i = 0; (row = event_row_at(i)); i++) {
		printf("\n-- %s\nSubject: %s\nDefined-By: pathd\n"
		       "Documentation: man:pathd-events(7)\n\n",
		       row->id, row->subject);
		wrap_print(stdout, "", row->help); /* journalctl prints the lines unchanged */
	}
}

/*
 * Prints `commands` in bold and the object placeholder in italics. Hyphens and tildes are escaped
 * so that they can be copied and pasted.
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
		} else if (*text == '~') {
			printf("\\(ti");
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
		printf("\\%%"); /* do not hyphenate */
		print_roff(row->name);
	}
}

static void print_events_page(void)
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
	       ".PP\nA\n.I map\nis the multipath device of one LUN. A\n.I cluster disk\n"
	       "is a map whose LUN this host shares with other nodes, under a persistent reservation; see\n"
	       ".BR pathd\\-cluster (7).\n"
	       ".SH EVENTS\n");
	print_events();
	printf(".SH ERROR CAUSES\n"
	       "With\n.BR \\-\\-json ,\na command that fails reports one of these names in the field\n"
	       ".BR cause ,\ntogether with a message and a hint:\n.PP\n.ad l\n");
	print_causes();
	printf(".SH SEE ALSO\n.BR journalctl (1),\n.BR pathctl (1),\n.BR pathd (8)\n");
}

static void print_policies(void)
{
	for (size_t i = 0; policy_table[i]; i++) {
		printf(".IP \\(bu 2\n.B ");
		print_roff(policy_table[i]->name);
		printf("(%u): %s\n", policy_table[i]->number, policy_table[i]->help);
	}
}

/*
 * Prints the option @key of @section, or with NULL all its options, except those that @printed marks.
 * Returns the number of options that it has printed.
 */
static size_t print_options(const char *section, const char *key, bool printed[OPTIONS_MAX])
{
	struct config_option_info info;
	size_t count = 0;
	char line[CONFIG_VALUES_SIZE + 128];

	for (size_t i = 0; config_option_at(i, &info); i++) {
		assert(i < OPTIONS_MAX);
		if (printed[i] || strcmp(info.section, section) != 0 ||
		    (key && strcmp(info.key, key) != 0))
			continue;
		printed[i] = true;
		count++;
		snprintf(line, sizeof(line), ".TP\n`%s` = %s", info.key,
			 info.default_value[0] ? info.default_value : "(empty)");
		print_roff(line);
		print_roff(info.help);
		snprintf(line, sizeof(line), ".br\nValues: %s.", info.values);
		print_roff(line);
		if (!info.live)
			printf("At start only.\n");
		if (info.is_protective)
			printf("Protective.\n");
		if (info.plane)
			printf("Only in the %s data plane.\n", info.plane);
	}
	return count;
}

/* Returns false if the template omits an option, or has a line that yields none. */
static bool print_options_page(void)
{
	bool printed[OPTIONS_MAX] = { false };
	struct config_option_info info;
	char line[CONFIG_VALUES_SIZE + 128], section[32], key[64];
	size_t total = 0;

	while (fgets(line, sizeof(line), stdin)) {
		size_t count = 0;

		if (strcmp(line, "@POLICIES@\n") == 0) {
			print_policies();
			continue;
		}
		if (line[0] != '@') {
			fputs(line, stdout);
			continue;
		}
		if (sscanf(line, "@OPTIONS %31[a-z]@", section) == 1)
			count = print_options(section, NULL, printed);
		else if (sscanf(line, "@OPTION %31[a-z] %63[a-z0-9-]@", section, key) == 2)
			count = print_options(section, key, printed);
		if (count == 0)
			return false;
		total += count;
	}
	return !config_option_at(total, &info);
}

int main(int count, char **arguments)
{
	const char *text = count == 2 ? arguments[1] : "";

	if (strcmp(text, "catalog") == 0) {
		print_catalog();
	} else if (strcmp(text, "events") == 0) {
		print_events_page();
	} else if (strcmp(text, "options") != 0) {
		return 2;
	} else if (!print_options_page()) {
		fprintf(stderr,
			"the template omits an option, or names an unknown or repeated one\n");
		return 1;
	}
	return ferror(stdout) || fflush(stdout) != 0;
}
