/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <string.h>

#include "base/array.h"
#include "base/near.h"
#include "pathd/login-options.h"
#include "pathd/policy.h"

#include "command.h"

#define WIDTH 80
#define COLUMN 28         /* width of the left column in lists of subcommands and options */
#define GROUP_NOUNS_MAX 9 /* including the terminating NULL */

/* All nouns, grouped by task, in the order in which the help lists them. */
static const struct group {
	const char *title;
	const struct noun *nouns[GROUP_NOUNS_MAX];
} groups[] = {
	{ "Monitoring",
	  { &noun_status, &noun_acknowledge, &noun_top, &noun_history, &noun_events, &noun_stats,
	    &noun_doctor } },
	{ "Discovery",
	  { &noun_portal, &noun_target, &noun_isns, &noun_adapter, &noun_ping, &noun_check } },
	{ "Sessions",
	  { &noun_login, &noun_logout, &noun_rescan, &noun_session, &noun_persistent } },
	{ "Multipath",
	  { &noun_map, &noun_path, &noun_policy, &noun_lun, &noun_require, &noun_wait, &noun_scsi,
	    &noun_what_if } },
	{ "Access control", { &noun_ipsec, &noun_pr } },
	{ "Host setup", { &noun_node, &noun_reload, &noun_import, &noun_support } },
};

const struct noun *noun_at(size_t index)
{
	for (size_t i = 0; i < ARRAY_SIZE(groups); i++)
		for (const struct noun *const *noun = groups[i].nouns; *noun; noun++)
			if (index-- == 0)
				return *noun;
	return NULL;
}

const struct noun *noun_find(const char *name)
{
	const struct noun *noun;

	for (size_t i = 0; (noun = noun_at(i)); i++)
		if (strcmp(noun->name, name) == 0)
			return noun;
	return NULL;
}

const struct verb *verb_find(const struct noun *noun, const char *name)
{
	for (const struct verb *verb = noun->verbs; verb->run; verb++)
		if (strcmp(verb->name, name ? name : "") == 0)
			return verb;
	return NULL;
}

/* ---- suggestions ---- */

/* Returns true if @a and @b differ only by two adjacent letters that are swapped. */
static bool is_transposed(const char *a, const char *b)
{
	for (; *a && *a == *b; a++)
		b++;
	return a[0] && b[0] && a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0;
}

/*
 * Returns true, and updates @best, if @typed is a likely typo or abbreviation of @name and is
 * closer to it than to all earlier candidates.
 */
static bool is_closer(const char *typed, const char *name, unsigned int *best)
{
	const size_t length = strlen(typed);
	const bool abbreviated = length >= 3 && strncmp(typed, name, length) == 0;
	const unsigned int distance = abbreviated || is_transposed(typed, name)
					      ? 1
					      : near_edit_distance(typed, name);

	/* With two edits, almost any short word would match. */
	if (distance > (length >= 4 ? 2U : 1U) || distance >= *best)
		return false;
	*best = distance;
	return true;
}

const struct noun *noun_suggest(const char *name)
{
	unsigned int best = NEAR_NAME_MAX;
	const struct noun *closest = NULL;
	const struct noun *noun;

	for (size_t i = 0; (noun = noun_at(i)); i++)
		if (is_closer(name, noun->name, &best))
			closest = noun;
	return closest;
}

const struct verb *verb_suggest(const struct noun *noun, const char *name)
{
	unsigned int best = NEAR_NAME_MAX;
	const struct verb *closest = NULL;

	for (const struct verb *verb = noun->verbs; verb->run; verb++)
		if (*verb->name && is_closer(name, verb->name, &best))
			closest = verb;
	return closest;
}

/* ---- help texts ---- */

/*
 * Prints @text and a newline, wrapped at spaces to fit WIDTH. The cursor must be in column @indent,
 * where the following lines also start.
 */
static void print_wrapped(FILE *out, const char *text, int indent)
{
	const size_t width = (size_t)(WIDTH - indent);

	for (;;) {
		size_t length = strcspn(text, "\n");

		if (length > width) {
			const char *space = memrchr(text, ' ', width + 1);

			length = space ? (size_t)(space - text) : strcspn(text, " \n");
		}
		fprintf(out, "%.*s\n", (int)length, text);
		if (!text[length])
			return;
		text += length + 1;
		fprintf(out, "%*s", indent, "");
	}
}

/* Prints two aligned columns. If @left is too long, @right goes on the next line. */
static void print_pair(FILE *out, const char *left, const char *right)
{
	if (strlen(left) + 2 <= COLUMN)
		fprintf(out, "  %-*s", COLUMN, left);
	else
		fprintf(out, "  %s\n  %*s", left, COLUMN, "");
	print_wrapped(out, right, COLUMN + 2);
}

static void print_verb_lines(FILE *out, const struct noun *noun)
{
	for (const struct verb *verb = noun->verbs; verb->run; verb++) {
		char left[160];

		snprintf(left, sizeof(left), "%s%s%s%s%s", noun->name, *verb->name ? " " : "",
			 verb->name, *verb->words ? " " : "", verb->words);
		print_pair(out, left, verb->summary);
	}
}

/* These are the digests, timers, queue depths and iSCSI parameters of a login. */
static bool is_tuning(const struct option_spec *option)
{
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++)
		if (strcmp(login_option_table[i].option, option->name) == 0)
			return strcmp(option->name, "adapter") != 0 &&
			       strcmp(option->name, "scan") != 0;
	return false;
}

/* Prints either the tuning options or the others, under @title if there are any. */
static void print_options(FILE *out, const char *title, const struct option_spec *options,
			  bool tuning)
{
	for (; options && options->name; options++) {
		char left[80];

		if (is_tuning(options) != tuning)
			continue;
		if (title)
			fprintf(out, "\n%s:\n", title);
		title = NULL;
		snprintf(left, sizeof(left), "--%s%s%s%s", options->name, options->value ? " " : "",
			 options->value ? options->value : "", options->repeatable ? " ..." : "");
		print_pair(out, left, options->help);
	}
}

static const char usage[] = "Usage: pathctl COMMAND [SUBCOMMAND] [ARGUMENT]... [OPTION]...\n"
			    "Manage the iSCSI sessions and multipath devices (maps) of pathd.\n";

void help_overview(FILE *out)
{
	fputs(usage, out);
	fputs("\nCommon commands:\n", out);
	print_pair(out, "status", "Show the overall state and any problems");
	print_pair(out, "portal add ADDRESS", "Discover the targets at an address");
	print_pair(out, "target list", "List the discovered targets");
	print_pair(out, "login TARGET", "Log in; add --persistent to log in at every boot");
	print_pair(out, "map list", "List the maps and their devices");
	print_pair(out, "map show [MAP]", "Show the paths of a map and their states");
	print_pair(out, "logout TARGET", "Log out of a target");
	print_pair(out, "doctor", "Check this host for configuration problems");
	fputs("\nAll commands, by task:\n", out);
	for (size_t i = 0; i < ARRAY_SIZE(groups); i++) {
		fprintf(out, "  %-15s", groups[i].title);
		for (size_t j = 0; groups[i].nouns[j]; j++)
			fprintf(out, "%s %s", j > 0 ? "," : "", groups[i].nouns[j]->name);
		fputc('\n', out);
	}
	fputs("\nRun `pathctl help COMMAND` for details, or `pathctl help --all` for a full list.\n",
	      out);
}

void help_all(FILE *out)
{
	fputs(usage, out);
	for (size_t i = 0; i < ARRAY_SIZE(groups); i++) {
		fprintf(out, "\n%s:\n", groups[i].title);
		for (size_t j = 0; groups[i].nouns[j]; j++)
			print_verb_lines(out, groups[i].nouns[j]);
	}
	fputs("\nHelp:\n", out);
	print_pair(out, "help [COMMAND [SUBCOMMAND]]", "Show the help for a command");
	print_pair(out, "help --list", "List commands and options for scripts");
	print_pair(out, "--version", "Print the version of pathctl");
	print_options(out, "Options of all commands", global_options, false);
	fputs("\nExit status: 0 success, 1 failure, 2 usage error, 3 pathd is not running.\n"
	      "`status --check` and the pr commands use other values; see pathctl(1).\n",
	      out);
}

void help_noun(FILE *out, const struct noun *noun)
{
	if (!*noun->verbs->name) {
		help_verb(out, noun, noun->verbs);
		return;
	}
	fprintf(out, "Usage: pathctl %s SUBCOMMAND [ARGUMENT]... [OPTION]...\n%s.\n\n", noun->name,
		noun->summary);
	print_verb_lines(out, noun);
	fprintf(out, "\nRun `pathctl %s SUBCOMMAND --help` for details and options.\n", noun->name);
}

void help_verb(FILE *out, const struct noun *noun, const struct verb *verb)
{
	fprintf(out, "Usage: pathctl %s%s%s%s%s [OPTION]...\n%s.\n", noun->name,
		*verb->name ? " " : "", verb->name, *verb->words ? " " : "", verb->words,
		verb->summary);
	if (verb->details) {
		fputc('\n', out);
		print_wrapped(out, verb->details, 0);
	}
	if (strstr(verb->words, "POLICY")) {
		fputs("\nPolicies:\n", out);
		for (size_t i = 0; policy_table[i]; i++)
			print_pair(out, policy_table[i]->name, policy_table[i]->help);
	}
	print_options(out, "Options", verb->options, false);
	print_options(out, "Tuning options", verb->options, true);
	print_options(out, "Options of all commands", global_options, false);
}

static void print_option_names(FILE *out, const struct option_spec *options)
{
	for (; options && options->name; options++)
		fprintf(out, " --%s%s", options->name, options->value ? "=" : "");
}

static void print_list_line(FILE *out, const struct noun *noun, const struct verb *verb)
{
	fprintf(out, "%s %s", noun->name, *verb->name ? verb->name : "-");
	print_option_names(out, verb->options);
	print_option_names(out, global_options);
	fputc('\n', out);
}

void help_list(FILE *out)
{
	const struct noun *noun;

	for (size_t i = 0; (noun = noun_at(i)); i++)
		for (const struct verb *verb = noun->verbs; verb->run; verb++)
			print_list_line(out, noun, verb);
}
