/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "multipath-conf.h"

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

void conf_free(struct conf *conf)
{
	for (size_t i = 0; i < conf->count; i++) {
		free(conf->entries[i].key);
		free(conf->entries[i].value);
	}
	for (size_t i = 0; i < conf->text_count; i++)
		free(conf->texts[i]);
	free(conf->entries);
	free(conf->texts);
	*conf = (struct conf){ 0 };
}

/* Returns a copy of @text that is freed with @conf, or NULL if out of memory. */
static const char *store_string(struct conf *conf, const char *text)
{
	char **texts = reallocarray(conf->texts, conf->text_count + 1, sizeof(*texts));

	if (!texts)
		return NULL;
	conf->texts = texts;
	texts[conf->text_count] = strdup(text);
	return texts[conf->text_count] ? texts[conf->text_count++] : NULL;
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

static int add_entry(struct parser *parser, const char *key, const char *value)
{
	struct conf *conf = parser->conf;
	struct conf_entry *entries = reallocarray(conf->entries, conf->count + 1, sizeof(*entries));
	struct conf_entry *entry;

	if (!entries)
		return -ENOMEM;
	conf->entries = entries;
	entry = &entries[conf->count++];
	*entry = (struct conf_entry){
		.section = parser->names[0],
		.block = parser->depth > 1 ? conf->blocks : 0,
		.block_name = parser->depth > 1 ? parser->names[1] : "",
		.key = strdup(key),
		.value = strdup(value),
		.file = parser->file,
		.line = parser->line,
	};
	return entry->key && entry->value ? 0 : -ENOMEM;
}

/* multipath-tools warns about a missing opening brace and continues as if it were present. */
static bool opens_section(const struct parser *parser, const char *first, const char *second)
{
	if (second)
		return strcmp(second, "{") == 0;
	return parser->depth == 0 || strcmp(first, "device") == 0 ||
	       strcmp(first, "multipath") == 0;
}

static int parse_line(struct parser *parser, const char *line)
{
	cleanup(freep) char *words = malloc(strlen(line) + 2);
	char *buffer = words;
	const char *first = words ? next_word(&line, &buffer) : NULL;
	const char *second = first ? next_word(&line, &buffer) : NULL;

	if (!words)
		return -ENOMEM;
	if (!first || strcmp(first, "{") == 0)
		return 0;
	if (strcmp(first, "}") == 0) {
		parser->depth -= parser->depth > 0;
		return 0;
	}
	if (opens_section(parser, first, second)) {
		if (parser->depth < DEPTH_MAX) {
			parser->names[parser->depth] = store_string(parser->conf, first);
			if (!parser->names[parser->depth])
				return -ENOMEM;
		}
		parser->depth++;
		parser->conf->blocks += parser->depth == DEPTH_MAX;
		return 0;
	}
	if (parser->depth == 0 || parser->depth > DEPTH_MAX)
		return 0;
	return add_entry(parser, first, second ? second : "");
}

static int read_file(struct conf *conf, const char *root, const char *path, struct fault *fault)
{
	cleanup(fclosep) FILE *file = fopen(path, "re");
	cleanup(freep) char *line = NULL;
	struct parser parser = { .conf = conf };
	size_t size = 0;
	int code = 0;

	if (!file)
		return errno == ENOENT ? 0 : fault_set(fault, -errno, "%s: %m", path);
	parser.file = store_string(conf, path + strlen(root));
	if (!parser.file)
		code = -ENOMEM;
	while (code == 0 && getline(&line, &size, file) > 0) {
		parser.line++;
		code = parse_line(&parser, line);
	}
	return code < 0 ? fault_set(fault, code, "%s: out of memory", path) : 0;
}

/*
 * Returns a string that identifies the block's map or device, which the caller frees. Returns NULL
 * if the block cannot be merged with others, or if out of memory.
 */
static char *block_identity(const struct conf *conf, unsigned int block)
{
	const struct conf_entry *wwid = conf_get(conf, "multipaths", block, "wwid");
	const struct conf_entry *vendor = conf_get(conf, "devices", block, "vendor");
	const struct conf_entry *product = conf_get(conf, "devices", block, "product");
	const struct conf_entry *revision = conf_get(conf, "devices", block, "revision");
	char *name = NULL;

	if (wwid)
		return strdup(wwid->value);
	if (!vendor || !product ||
	    asprintf(&name, "%s\n%s\n%s", vendor->value, product->value,
		     revision ? revision->value : "") < 0)
		return NULL;
	return name;
}

static void renumber(struct conf *conf, unsigned int block, unsigned int number)
{
	for (size_t i = 0; i < conf->count; i++)
		if (conf->entries[i].block == block)
			conf->entries[i].block = number;
}

/* Merges blocks for the same map or device, so that values from a drop-in file take precedence. */
static int merge_duplicate_blocks(struct conf *conf, struct fault *fault)
{
	cleanup(freep) char **names = calloc(conf->blocks + 1, sizeof(*names));

	if (!names)
		return fault_set(fault, -ENOMEM, "out of memory");
	for (unsigned int block = 1; block <= conf->blocks; block++) {
		names[block] = block_identity(conf, block);
		for (unsigned int earlier = 1; names[block] && earlier < block; earlier++)
			if (names[earlier] && strcmp(names[earlier], names[block]) == 0)
				renumber(conf, earlier, block);
	}
	for (unsigned int block = 1; block <= conf->blocks; block++)
		free(names[block]);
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

int conf_read(const char *root, struct conf *out, struct fault *fault)
{
	cleanup(freep) char *path = plan_format("%s/etc/multipath.conf", root);
	int code;

	*out = (struct conf){ 0 };
	code = read_file(out, root, path, fault);
	if (code == 0)
		code = read_drop_ins(out, root, fault);
	return code < 0 ? code : merge_duplicate_blocks(out, fault);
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
