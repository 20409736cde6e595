/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "commands.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#include "view.h"
#include "words.h"

static const struct command *const tables[] = { command_show_table, command_modify_table,
						command_key_table };

/* All keywords of multipathd, because they determine which abbreviations are unique. */
static const char *const keywords[] = {
	"add",           "all",           "blacklist",     "config",
	"daemon",        "del",           "devices",       "disablequeueing",
	"exit",          "fail",          "forcequeueing", "format",
	"getprhold",     "getprkey",      "getprstatus",   "group",
	"json",          "key",           "list",          "local",
	"map",           "maps",          "multipath",     "multipaths",
	"path",          "pathlist",      "paths",         "quit",
	"raw",           "reconfigure",   "reinstate",     "reload",
	"remove",        "reset",         "resize",        "restorequeueing",
	"resume",        "setmarginal",   "setprhold",     "setprkey",
	"setprstatus",   "show",          "shutdown",      "stats",
	"status",        "suspend",       "switch",        "switchgroup",
	"topology",      "unsetmarginal", "unsetprhold",   "unsetprkey",
	"unsetprstatus", "wildcards",
};

/* Returns the only keyword that starts with @word, or else @word. */
static const char *expand(const char *word)
{
	const char *found = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(keywords); i++) {
		if (strncmp(keywords[i], word, strlen(word)) != 0)
			continue;
		if (found)
			return word;
		found = keywords[i];
	}
	return found ?: word;
}

/* Replaces an abbreviation or a synonym with the word that the patterns use. */
static const char *canonical_word(const char *word)
{
	static const struct {
		const char *word;
		const char *canonical;
	} rows[] = {
		{ "list", "show" },     { "remove", "del" },         { "multipaths", "maps" },
		{ "multipath", "map" }, { "switch", "switchgroup" },
	};

	word = expand(word);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (strcmp(word, rows[i].word) == 0)
			return rows[i].canonical;
	return word;
}

/* Whether @words match @pattern. If so, the arguments are stored in @call. */
static bool matches(const char *pattern, const struct words *words, struct command_call *call)
{
	size_t argument = 0;

	for (size_t i = 0; i < words->count; i++) {
		const size_t length = strcspn(pattern, " ");
		const char *word = canonical_word(words->word[i]);

		if (length == 1 && *pattern == '*')
			call->arguments[argument++] = words->word[i];
		else if (length == 0 || strlen(word) != length ||
			 strncmp(pattern, word, length) != 0)
			return false;
		pattern += length;
		pattern += strspn(pattern, " ");
	}
	return !*pattern;
}

static const struct command *find(const struct words *words, struct command_call *call)
{
	for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
		for (const struct command *row = tables[i]; row->pattern; row++)
			if (matches(row->pattern, words, call))
				return row;
	return NULL;
}

/* The second line is for humans, except for the fixed messages below, which clients match. */
static void write_failure(FILE *out, int result, const struct fault *fault)
{
	fputs("fail\n", out);
	switch (-result) {
	case ETIMEDOUT:
		fputs("timeout\n", out);
		break;
	case EBUSY:
		fputs("map or partition in use\n", out);
		break;
	case ENODEV:
	case ENOENT:
		fputs("device not found\n", out);
		break;
	default:
		if (*fault->text)
			fprintf(out, "%s\n", fault->text);
	}
}

/* XCP-ng sends `help`, and considers the daemon dead unless the reply contains "switchgroup". */
static void write_help(FILE *out, bool requested)
{
	if (!requested)
		fputs("fail\nunknown or unsupported command\n", out);
	fputs("pathd supports these commands:\n", out);
	for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
		for (const struct command *row = tables[i]; row->pattern; row++)
			fprintf(out, "  %s\n", row->pattern);
}

static struct multipath_query query_of(const struct command_call *call, bool privileged)
{
	const struct command *command = call->command;
	const bool names_object = strstr(command->pattern, " map *") ||
				  strstr(command->pattern, " path *");

	return (struct multipath_query){
		.name = names_object ? call->arguments[0] : NULL,
		.needs = command->needs_for ? command->needs_for(call) : command->needs,
		.ignores_links = !privileged,
	};
}

static void run(const struct words *words, bool privileged, struct command_call *call)
{
	struct multipath_query query;
	struct multipath_view view;
	struct fault fault = { 0 };
	int result;

	call->command = find(words, call);
	if (!call->command) {
		write_help(call->out, words->count == 1 && strcmp(words->word[0], "help") == 0);
		return;
	}
	if (!privileged && strncmp(call->command->pattern, "show ", strlen("show ")) != 0) {
		fputs(COMMAND_DENIED, call->out);
		return;
	}
	query = query_of(call, privileged);
	result = multipath_view_read(call->socket, &query, &view, &fault);
	call->view = &view;
	if (result == 0)
		result = call->command->run(call, &fault);
	else if (result == -ENOENT) /* pathd's socket is missing, not the device */
		result = -ECONNREFUSED;
	call->view = NULL;
	multipath_view_free(&view);
	if (result < 0)
		write_failure(call->out, result, &fault);
	else if (ftell(call->out) == 0)
		fputs("ok\n", call->out);
}

char *command_reply(const char *line, bool privileged, const char *socket)
{
	struct command_call call = { .socket = socket };
	struct words words;
	char *reply = NULL;
	size_t length;

	call.out = open_memstream(&reply, &length);
	if (!call.out)
		return NULL;
	if (words_split(line, &words) < 0)
		write_help(call.out, false);
	else
		run(&words, privileged, &call);
	words_free(&words);
	if (fclose(call.out) == 0)
		return reply;
	free(reply);
	return NULL;
}
