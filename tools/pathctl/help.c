/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <string.h>

#include "command.h"

#define COLUMN 34

const struct noun *const nouns[] = {
	&noun_status,   &noun_portal,  &noun_isns,       &noun_ipsec,
	&noun_instance, &noun_target,  &noun_login,      &noun_logout,
	&noun_rescan,   &noun_session, &noun_connection, &noun_persistent,
	&noun_lun,      &noun_bind,    &noun_wait,       &noun_ping,
	&noun_map,      &noun_path,    &noun_policy,     &noun_pr,
	&noun_scsi,     &noun_node,    &noun_chap,       &noun_stats,
	&noun_events,   &noun_reload,  &noun_doctor,     &noun_what_if,
	&noun_import,   &noun_leave,   &noun_support,    NULL,
};

const struct noun *noun_find(const char *name)
{
	for (size_t i = 0; nouns[i]; i++)
		if (strcmp(nouns[i]->name, name) == 0)
			return nouns[i];
	return NULL;
}

const struct verb *verb_find(const struct noun *noun, const char *name)
{
	for (const struct verb *verb = noun->verbs; verb->run; verb++)
		if (strcmp(verb->name, name ? name : "") == 0)
			return verb;
	return NULL;
}

/* Prints two aligned columns. If @left is too long, @right goes on the next line. */
static void print_pair(FILE *out, const char *left, const char *right)
{
	const int length = (int)strlen(left);

	if (length < COLUMN)
		fprintf(out, "  %-*s%s\n", COLUMN, left, right);
	else
		fprintf(out, "  %s\n  %*s%s\n", left, COLUMN, "", right);
}

static void print_verb_line(FILE *out, const struct noun *noun, const struct verb *verb)
{
	char left[160];

	snprintf(left, sizeof(left), "%s%s%s%s%s", noun->name, *verb->name ? " " : "", verb->name,
		 *verb->words ? " " : "", verb->words);
	print_pair(out, left, verb->summary);
}

static void print_options(FILE *out, const struct option_spec *options)
{
	for (; options && options->name; options++) {
		char left[80];

		snprintf(left, sizeof(left), "--%s%s%s%s", options->name, options->value ? " " : "",
			 options->value ? options->value : "", options->many ? " ..." : "");
		print_pair(out, left, options->help);
	}
}

void help_all(FILE *out)
{
	fputs("Usage: pathctl NOUN [VERB] [ARGUMENT]... [OPTION]...\n"
	      "Look after pathd: portals, targets, sessions, maps and their paths.\n\n",
	      out);
	for (size_t i = 0; nouns[i]; i++)
		for (const struct verb *verb = nouns[i]->verbs; verb->run; verb++)
			print_verb_line(out, nouns[i], verb);
	print_pair(out, "help [NOUN [VERB]]",
		   "explain; --list: all verbs and options, for programs");
	fputs("\nOptions of every verb:\n", out);
	print_options(out, global_options);
	print_pair(out, "--version", "the version of this command");
	fputs("\nExit status: 0 done, 1 failed, 2 usage, 3 the daemon does not run.\n"
	      "The verbs of pr have their own: see pathctl(1).\n",
	      out);
}

void help_noun(FILE *out, const struct noun *noun)
{
	if (!*noun->verbs->name) {
		help_verb(out, noun, noun->verbs);
		return;
	}
	fprintf(out, "Usage: pathctl %s VERB [ARGUMENT]... [OPTION]...\n%s.\n\n", noun->name,
		noun->summary);
	for (const struct verb *verb = noun->verbs; verb->run; verb++)
		print_verb_line(out, noun, verb);
	fprintf(out, "\npathctl %s VERB --help explains a verb.\n", noun->name);
}

void help_verb(FILE *out, const struct noun *noun, const struct verb *verb)
{
	fprintf(out, "Usage: pathctl %s%s%s%s%s [OPTION]...\n%s.\n", noun->name,
		*verb->name ? " " : "", verb->name, *verb->words ? " " : "", verb->words,
		verb->summary);
	if (verb->details)
		fprintf(out, "\n%s\n", verb->details);
	if (verb->options) {
		fputs("\nOptions:\n", out);
		print_options(out, verb->options);
	}
	fputs("\nOptions of every verb:\n", out);
	print_options(out, global_options);
}

void help_list(FILE *out)
{
	for (size_t i = 0; nouns[i]; i++) {
		for (const struct verb *verb = nouns[i]->verbs; verb->run; verb++) {
			fprintf(out, "%s %s", nouns[i]->name, *verb->name ? verb->name : "-");
			for (const struct option_spec *option = verb->options;
			     option && option->name; option++)
				fprintf(out, " --%s%s", option->name, option->value ? "=" : "");
			for (const struct option_spec *option = global_options; option->name;
			     option++)
				fprintf(out, " --%s%s", option->name, option->value ? "=" : "");
			fputc('\n', out);
		}
	}
}
