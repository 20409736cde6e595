/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Shell completion. The scripts for bash, zsh and fish only pass the command line to `pathctl help
 * --complete`. Commands and options come from the command tables, and object names from the daemon.
 */
#include <json-c/json.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "command.h"
#include "lib/json.h"

#define FILES ":files" /* printed instead of candidates: the shell completes file names */
#define WORDS_MAX 12   /* of a command that lists names */

/*
 * The candidates for a positional argument ("NOUN VERB POSITION") or for the value of an option.
 * The first matching row applies. The candidates are separated by commas. Each is a literal word,
 * FILES, "@interfaces", or "@" and a pathctl command that prints one name per line.
 */
static const struct source {
	const char *subject;
	const char *candidates;
} sources[] = {
#define MAPS "@map list --names"
#define PATHS "@path list --names"
#define PORTALS "@portal list --names"
#define SESSIONS "@session list --names"
#define TARGETS "@target list --names"
#define VOLUMES "@lun list --names"
#define DIGESTS "none,crc32c,prefer-none,prefer-crc32c"
	{ "ping - 1", PORTALS },
	{ "ipsec add 1", PORTALS },
	{ "ipsec remove 1", "@ipsec list --names" },
	{ "what-if - 1", "@session list --output portal,@interfaces," TARGETS },
	{ "target add 1", "" },
	{ "acknowledge - 1", MAPS ",@persistent list --names" },
	{ "require remove 1", "@require list --names" },
	{ "map purge 1", "@map list --absent --names" },
	{ "rescan - 1", VOLUMES "," TARGETS },
	{ "lun detach 1", VOLUMES "," TARGETS },
	{ "lun detach 2", "" },
	{ "scsi - 1", MAPS "," PATHS },
	{ "scsi - 2", "ready,inquiry,capacity,luns,reserve,release,reset,cdb" },

	/* All other positional arguments, by their name in the help. */
	{ "MAP", MAPS },
	{ "VOLUME", VOLUMES },
	{ "PATH", PATHS },
	{ "PORTAL", PORTALS },
	{ "SESSION", SESSIONS },
	{ "TARGET", TARGETS },
	{ "SERVER", "@isns list --names" },
	{ "POLICY", "default,@policy list --names" },
	{ "INTERFACE", "@interfaces" },

	{ "--secret-file", FILES },
	{ "--target-secret-file", FILES },
	{ "--key-file", FILES },
	{ "--socket", FILES },
	{ "--root", FILES },
	{ "--report", FILES },
	{ "--from", "all,@interfaces" },
	{ "--portal", PORTALS },
	{ "--session", SESSIONS },
	{ "--preferred", PATHS },
	{ "--primary", PATHS },
	{ "--standby", PATHS },
	{ "--weight", PATHS },
	{ "--failback", "immediate,manual" },
	{ "--no-path", "auto,fail,queue" },
	{ "--header-digest", DIGESTS },
	{ "--data-digest", DIGESTS },
	{ "--type", "write-exclusive-registrants,exclusive-access-registrants,"
		    "write-exclusive-all-registrants,exclusive-access-all-registrants" },
	{ "--noun", "portal,isns,target,session,path,map,reservation,node,daemon" },
	{ "--sort", "name,iops,throughput,latency,in-flight,errors" },
};

/* What the words before the cursor have selected. */
struct completion {
	FILE *out;
	const char *current; /* the word at the cursor */
	size_t kept;         /* length of its start that is not completed, such as "--sort=" */
	bool for_help;       /* the command is `help` */
	bool unknown;        /* the command or subcommand does not exist */
	const struct noun *noun;
	const struct verb *verb;
	size_t position;                  /* number of positional arguments */
	const struct option_spec *option; /* the option whose value is being completed */
	const char *socket;
};

static void offer(const struct completion *completion, const char *word, const char *description)
{
	const char *typed = completion->current + completion->kept;

	if (*word && strncmp(word, typed, strlen(typed)) == 0)
		fprintf(completion->out, "%.*s%s%s%s\n", (int)completion->kept, completion->current,
			word, description ? "\t" : "", description ? description : "");
}

/* ---- names and values ---- */

/* Runs pathctl with the space-separated @command. Returns its output, which the caller frees. */
static char *capture(const struct completion *completion, char *command)
{
	const char *words[WORDS_MAX] = { "pathctl", "--timeout", "2s", "--socket",
					 completion->socket };
	int count = completion->socket ? 5 : 3;
	cleanup(freep) char *error_text = NULL;
	char *text = NULL;
	size_t size, error_size;
	FILE *out = open_memstream(&text, &size);
	FILE *errors = open_memstream(&error_text, &error_size);

	if (!out || !errors)
		abort();
	while (command && count < WORDS_MAX)
		words[count++] = strsep(&command, " ");
	pathctl_main(count, words, out, errors);
	fclose(errors);
	fclose(out);
	return text;
}

static void offer_names(const struct completion *completion, char *command)
{
	const bool has_heading = strstr(command, "--output");
	cleanup(freep) char *text = capture(completion, command);
	char *rest = text;

	if (has_heading)
		strsep(&rest, "\n");
	while (rest)
		offer(completion, strsep(&rest, "\n"), NULL);
}

static void offer_interfaces(const struct completion *completion)
{
	struct if_nameindex *all = if_nameindex();

	for (size_t i = 0; all && all[i].if_name; i++)
		offer(completion, all[i].if_name, NULL);
	if (all)
		if_freenameindex(all);
}

/* Returns false if @subject has no row. */
static bool offer_source(const struct completion *completion, const char *subject)
{
	const struct source *source = sources;
	char text[256];

	while (strcmp(source->subject, subject) != 0)
		if (++source == sources + ARRAY_SIZE(sources))
			return false;
	snprintf(text, sizeof(text), "%s", source->candidates);
	for (char *rest = text; rest;) {
		char *candidate = strsep(&rest, ",");

		if (strcmp(candidate, FILES) == 0)
			fputs(FILES "\n", completion->out);
		else if (strcmp(candidate, "@interfaces") == 0)
			offer_interfaces(completion);
		else if (*candidate == '@')
			offer_names(completion, candidate + 1);
		else
			offer(completion, candidate, NULL);
	}
	return true;
}

/* An empty --output fails before the command does anything, and the error lists the columns. */
static void offer_columns(struct completion *completion)
{
	const char *comma = strrchr(completion->current, ',');
	cleanup(freep) char *text = NULL;
	struct json_object *error, *parameters;
	char command[128];

	snprintf(command, sizeof(command), "%s%s%s --output= --json", completion->noun->name,
		 *completion->verb->name ? " " : "", completion->verb->name);
	text = capture(completion, command);
	error = json_tokener_parse(text);
	parameters = member_of(error, "parameters");
	if (comma)
		completion->kept = (size_t)(comma + 1 - completion->current);
	for (size_t i = 0; i < length_of(parameters, "allowed"); i++)
		offer(completion, json_object_get_string(element_of(parameters, "allowed", i)),
		      NULL);
	json_object_put(error);
}

static void offer_value(struct completion *completion)
{
	char subject[64];

	snprintf(subject, sizeof(subject), "--%s", completion->option->name);
	if (strcmp(subject, "--output") == 0)
		offer_columns(completion);
	else
		offer_source(completion, subject);
}

static void offer_argument(const struct completion *completion)
{
	const struct verb *verb = completion->verb;
	const char *name = verb->words;
	const bool repeats_first = !strchr(name, ' ') && strstr(name, "...");
	const size_t position = repeats_first ? 0 : completion->position;
	char subject[64];

	snprintf(subject, sizeof(subject), "%s %s %zu", completion->noun->name,
		 *verb->name ? verb->name : "-", position + 1);
	if (completion->position >= verb->max_args || offer_source(completion, subject))
		return;
	for (size_t i = 0; i < position; i++)
		name += strcspn(name, " ") + (strchr(name, ' ') != NULL);
	name += *name == '[';
	snprintf(subject, sizeof(subject), "%.*s", (int)strcspn(name, " |]"), name);
	offer_source(completion, subject);
}

/* ---- commands and options ---- */

static void offer_nouns(const struct completion *completion)
{
	const struct noun *noun;

	for (size_t i = 0; (noun = noun_at(i)); i++)
		offer(completion, noun->name, noun->summary);
	if (!completion->for_help)
		offer(completion, "help", "Show the help for a command");
}

static void offer_options(const struct completion *completion, const struct option_spec *options)
{
	char word[64];

	for (; options && options->name; options++) {
		snprintf(word, sizeof(word), "--%s", options->name);
		offer(completion, word, options->help);
	}
}

/* Returns the option that @word names, if it has a value. @word may include that value. */
static const struct option_spec *find_option(const struct completion *completion, const char *word)
{
	const struct option_spec *const lists[] = { global_options,
						    completion->verb ? completion->verb->options
								     : NULL };

	if (strcmp(word, "-o") == 0)
		word = "--output";
	if (strncmp(word, "--", 2) != 0)
		return NULL;
	word += 2;
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		for (const struct option_spec *option = lists[i]; option && option->name; option++)
			if (option->value && strlen(option->name) == strcspn(word, "=") &&
			    strncmp(option->name, word, strlen(option->name)) == 0)
				return option;
	return NULL;
}

static void read_word(struct completion *completion, const char *word)
{
	if (completion->option) {
		if (strcmp(completion->option->name, "socket") == 0)
			completion->socket = word;
		completion->option = NULL;
	} else if (*word == '-') {
		completion->option = find_option(completion, word);
		if (completion->option && strchr(word, '='))
			read_word(completion, strchr(word, '=') + 1);
	} else if (!completion->noun && strcmp(word, "help") == 0) {
		completion->for_help = true;
	} else if (!completion->noun) {
		completion->noun = noun_find(word);
		completion->unknown = !completion->noun;
		completion->verb = completion->noun ? verb_find(completion->noun, NULL) : NULL;
	} else if (!completion->verb) {
		completion->verb = verb_find(completion->noun, word);
		completion->unknown = !completion->verb;
	} else {
		completion->position++;
	}
}

void help_complete(FILE *out, const char *const *words, size_t count)
{
	struct completion completion = { .out = out, .current = count > 0 ? words[count - 1] : "" };
	const char *equals = strchr(completion.current, '=');

	for (size_t i = 0; i + 1 < count && !completion.unknown; i++)
		read_word(&completion, words[i]);
	if (completion.unknown || (completion.for_help && completion.verb))
		return;
	if (!completion.option && equals) {
		completion.option = find_option(&completion, completion.current);
		completion.kept = completion.option ? (size_t)(equals + 1 - completion.current) : 0;
	}
	if (completion.option) {
		offer_value(&completion);
	} else if (*completion.current == '-') {
		offer_options(&completion, completion.verb ? completion.verb->options : NULL);
		offer_options(&completion, global_options);
	} else if (!completion.noun) {
		offer_nouns(&completion);
	} else if (!completion.verb) {
		for (const struct verb *verb = completion.noun->verbs; verb->run; verb++)
			offer(&completion, verb->name, verb->summary);
	} else {
		offer_argument(&completion);
	}
}
