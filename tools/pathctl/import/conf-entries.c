/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "conf-entries.h"

#include <errno.h>
#include <glob.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "machine.h"
#include "plan.h"

#define DEPTH_MAX 2

/** Parser state for one file. */
struct parser {
	struct conf *conf;
	const char *file;
	unsigned int line;
	unsigned int depth;
	const char *names[DEPTH_MAX]; /* of the open sections */
};

void conf_truncate(struct conf *conf, size_t count)
{
	while (conf->count > count) {
		conf->count--;
		free(conf->entries[conf->count].key);
		free(conf->entries[conf->count].value);
	}
}

void conf_free(struct conf *conf)
{
	conf_truncate(conf, 0);
	for (size_t i = 0; i < conf->text_count; i++)
		free(conf->texts[i]);
	free(conf->entries);
	free(conf->texts);
	*conf = (struct conf){ 0 };
}

/* Returns a copy of @text that is freed with @conf. */
static const char *store_string(struct conf *conf, const char *text)
{
	conf->texts = plan_check_alloc(
		reallocarray(conf->texts, conf->text_count + 1, sizeof(*conf->texts)));
	conf->texts[conf->text_count] = plan_format("%s", text);
	return conf->texts[conf->text_count++];
}

/*
 * Returns the next word, brace or "quoted text", in which "" stands for one quote. Returns NULL at
 * the end of the line or at a comment. The token is stored at *@buffer, which is advanced past it.
 */
static const char *next_word(const char **rest, char **buffer)
{
	const char *from = *rest + strspn(*rest, " \t\r\n");
	const bool quoted = *from == '"';
	char *const word = *buffer;
	char *to = word;

	if (*from == '\0' || *from == '#' || *from == '!')
		return NULL;
	from += quoted;
	if (!quoted && (*from == '{' || *from == '}'))
		*to++ = *from++;
	else
		while (*from && (quoted ? *from != '"' || from[1] == '"'
					: !strchr(" \t\r\n\"#!{}", *from))) {
			from += quoted && *from == '"';
			*to++ = *from++;
		}
	*rest = from + (quoted && *from);
	*to = '\0';
	*buffer = to + 1;
	return word;
}

static void append(struct parser *parser, struct conf_entry entry)
{
	struct conf *conf = parser->conf;

	entry.file = parser->file;
	entry.line = parser->line;
	conf->entries =
		plan_check_alloc(reallocarray(conf->entries, conf->count + 1, sizeof(entry)));
	conf->entries[conf->count++] = entry;
}

static void add_entry(struct parser *parser, const char *key, const char *value)
{
	const struct conf_entry entry = {
		.section = parser->names[0],
		.block = parser->depth > 1 ? parser->conf->blocks : 0,
		.block_name = parser->depth > 1 ? parser->names[1] : "",
		.key = plan_format("%s", key),
		.value = plan_format("%s", value),
	};

	append(parser, entry);
}

static void add_unparsed(struct parser *parser, const char *line, const char *why)
{
	const char *text = line + strspn(line, " \t");
	const struct conf_entry entry = {
		.section = "",
		.block_name = why,
		.key = plan_format("text"),
		.value = plan_format("`%.*s`", (int)strcspn(text, "\r\n"), text),
	};

	append(parser, entry);
}

/* multipath-tools warns about a missing opening brace and continues as if it were present. */
static bool opens_section(const struct parser *parser, const char *first, const char *second)
{
	if (second)
		return strcmp(second, "{") == 0;
	return parser->depth == 0 || strcmp(first, "device") == 0 ||
	       strcmp(first, "multipath") == 0;
}

static void open_section(struct parser *parser, const char *name)
{
	if (parser->depth < DEPTH_MAX)
		parser->names[parser->depth] = store_string(parser->conf, *name ? name : "\"\"");
	parser->depth++;
	parser->conf->blocks += parser->depth == DEPTH_MAX;
}

static void parse_line(struct parser *parser, const char *line)
{
	cleanup(freep) char *words = plan_check_alloc(malloc(2 * strlen(line) + 2));
	char *buffer = words;
	const char *rest = line;
	const char *first = next_word(&rest, &buffer);
	const char *second = first ? next_word(&rest, &buffer) : NULL;
	const bool brace = first && conf_is_one_of(first, "{ }");

	if (!first)
		return;
	if (second && (brace || next_word(&rest, &buffer)))
		add_unparsed(parser, line,
			     "the end of the line is ignored; write one keyword on each line, and "
			     "quote a value that has spaces");
	if (brace)
		parser->depth -= first[0] == '}' && parser->depth > 0;
	else if (opens_section(parser, first, second))
		open_section(parser, first);
	else if (parser->depth == 0 || parser->depth > DEPTH_MAX)
		add_unparsed(parser, line, "the line is not in a valid section");
	else
		add_entry(parser, first, second ? second : "");
}

void conf_add_built_in(struct conf *conf, const char *text)
{
	cleanup(freep) char *copy = plan_format("%s", text);
	struct parser parser = { .conf = conf };

	for (char *rest = copy; rest;) {
		const char *line = strsep(&rest, "\n");
		const size_t indent = strspn(line, "\t");

		/* Version 0.9.4 does not close a blacklisted device that has no product. */
		if (strchr(line, '{') && indent < parser.depth)
			parser.depth = (unsigned int)indent;
		parse_line(&parser, line);
	}
}

static int read_file(struct conf *conf, const char *root, const char *path, struct fault *fault)
{
	cleanup(fclosep) FILE *file = fopen(path, "re");
	cleanup(freep) char *line = NULL;
	struct parser parser = { .conf = conf };
	size_t size = 0;

	if (!file)
		return errno == ENOENT ? 0 : fault_set(fault, -errno, "%s: %m", path);
	parser.file = store_string(conf, path + strlen(root));
	while (getline(&line, &size, file) > 0) {
		parser.line++;
		parse_line(&parser, line);
	}
	return 0;
}

static int read_drop_ins(struct conf *conf, const char *root, struct fault *fault)
{
	const struct conf_entry *directory = conf_get(conf, "defaults", 0, "config_dir");
	glob_t files = machine_find("%s%s/*.conf", root,
				    directory ? directory->value : "/etc/multipath/conf.d");
	int code = 0;

	for (size_t i = 0; code == 0 && i < files.gl_pathc; i++)
		code = read_file(conf, root, files.gl_pathv[i], fault);
	globfree(&files);
	return code;
}

int conf_add_files(struct conf *conf, const char *root, struct fault *fault)
{
	cleanup(freep) char *path = plan_format("%s/etc/multipath.conf", root);
	const int code = read_file(conf, root, path, fault);

	return code < 0 ? code : read_drop_ins(conf, root, fault);
}

static void renumber(struct conf *conf, unsigned int block, unsigned int number)
{
	for (size_t i = 0; i < conf->count; i++)
		if (conf->entries[i].block == block)
			conf->entries[i].block = number;
}

void conf_merge_map_blocks(struct conf *conf)
{
	cleanup(freep)
		const char **wwids = plan_check_alloc(calloc(conf->blocks + 1, sizeof(*wwids)));

	for (unsigned int block = 1; block <= conf->blocks; block++) {
		wwids[block] = conf_value(conf, "multipaths", block, "wwid");
		for (unsigned int earlier = 1; wwids[block][0] && earlier < block; earlier++)
			if (strcmp(wwids[earlier], wwids[block]) == 0)
				renumber(conf, earlier, block);
	}
}

const struct conf_entry *conf_get(const struct conf *conf, const char *section, unsigned int block,
				  const char *key)
{
	for (size_t i = conf->count; i > 0; i--) {
		const struct conf_entry *entry = &conf->entries[i - 1];

		if (entry->block == block && strcmp(entry->section, section) == 0 &&
		    strcmp(entry->key, key) == 0)
			return entry;
	}
	return NULL;
}

const char *conf_value(const struct conf *conf, const char *section, unsigned int block,
		       const char *key)
{
	const struct conf_entry *entry = conf_get(conf, section, block, key);

	return entry ? entry->value : "";
}

char *conf_describe(const struct conf_entry *entry)
{
	cleanup(freep) char *text = conf_is_blacklist(entry)
					    ? plan_format("%s: %s %s", entry->section, entry->key,
							  entry->value)
					    : plan_format("%s %s", entry->key, entry->value);

	if (entry->file)
		return plan_format("%s (%s:%u)", text, entry->file, entry->line);
	return plan_format("%s (multipath-tools, section %s)", text, entry->section);
}

bool conf_is_in(const struct conf_entry *entry, const char *section)
{
	return strcmp(entry->section, section) == 0;
}

bool conf_is_blacklist(const struct conf_entry *entry)
{
	return conf_is_one_of(entry->section, "blacklist blacklist_exceptions");
}

bool conf_is_unparsed(const struct conf_entry *entry)
{
	return conf_is_in(entry, "");
}

bool conf_is_one_of(const char *word, const char *list)
{
	const size_t length = strlen(word);

	for (; *list; list += strcspn(list, " "), list += *list == ' ')
		if (strcspn(list, " ") == length && strncmp(list, word, length) == 0)
			return true;
	return false;
}
