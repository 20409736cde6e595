/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "multipath-conf.h"

#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fnv.h"

#include "bindings.h"

#define DEPTH_MAX 2
#define NAME_SIZE 64 /* longer than the name of any valid section */

/** Parser state for one file. */
struct parser {
	struct multipath_conf_reader *reader;
	const char *file;
	unsigned int line;
	unsigned int depth;
	char names[DEPTH_MAX][NAME_SIZE]; /* of the open sections */
};

/* multipath-tools treats bytes that are not ASCII, such as a byte order mark, as spaces. */
static bool is_space(char c)
{
	return (unsigned char)c > 0x7f || (c && strchr(" \t\r\n", c));
}

static const char *skip_spaces(const char *text)
{
	while (is_space(*text))
		text++;
	return text;
}

/*
 * Returns the next word, brace or "quoted text", in which "" stands for one quote. Returns NULL at
 * the end of the line or at a comment. The token is stored at *@buffer, which is advanced past it.
 */
static const char *next_word(const char **rest, char **buffer)
{
	const char *from = skip_spaces(*rest);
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
					: !is_space(*from) && !strchr("\"#!{}", *from))) {
			from += quoted && *from == '"';
			*to++ = *from++;
		}
	*rest = from + (quoted && *from);
	*to = '\0';
	*buffer = to + 1;
	return word;
}

static void visit_entry(struct parser *parser, const char *key, const char *value)
{
	struct multipath_conf_reader *reader = parser->reader;
	const struct conf_entry entry = {
		.section = parser->names[0],
		.block = parser->depth > 1 ? reader->blocks : 0,
		.block_name = parser->depth > 1 ? parser->names[1] : "",
		.key = key,
		.value = value,
		.file = parser->file,
		.line = parser->line,
	};

	if (entry.block == 0 && strcmp(entry.section, "defaults") == 0 &&
	    strcmp(key, "config_dir") == 0)
		snprintf(reader->config_dir, sizeof(reader->config_dir), "%s", value);
	reader->visit(reader->owner, &entry);
}

static void visit_unparsed(struct parser *parser, const char *line, const char *why)
{
	const struct conf_entry entry = {
		.section = "",
		.block_name = why,
		.key = "text",
		.value = line + strspn(line, " \t"),
		.file = parser->file,
		.line = parser->line,
	};

	parser->reader->visit(parser->reader->owner, &entry);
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
		snprintf(parser->names[parser->depth], NAME_SIZE, "%s", *name ? name : "\"\"");
	parser->depth++;
	parser->reader->blocks += parser->depth == DEPTH_MAX;
}

/* Returns 0 or -ENOMEM. */
static int parse_line(struct parser *parser, char *line)
{
	cleanup(freep) char *words = malloc(2 * strlen(line) + 2);
	char *buffer = words;
	const char *rest = line;
	const char *first, *second;
	bool brace;

	if (!words)
		return -ENOMEM;
	line[strcspn(line, "\r\n")] = '\0';
	first = next_word(&rest, &buffer);
	if (!first)
		return 0;
	second = next_word(&rest, &buffer);
	brace = strcmp(first, "{") == 0 || strcmp(first, "}") == 0;
	if (second && (brace || next_word(&rest, &buffer)))
		visit_unparsed(parser, line,
			       "the end of the line is ignored; write one keyword on each line, and "
			       "quote a value that has spaces");
	if (brace)
		parser->depth -= first[0] == '}' && parser->depth > 0;
	else if (opens_section(parser, first, second))
		open_section(parser, first);
	else if (parser->depth == 0 || parser->depth > DEPTH_MAX)
		visit_unparsed(parser, line, "the line is not in a valid section");
	else
		visit_entry(parser, first, second ? second : "");
	return 0;
}

int multipath_conf_parse_dump(struct multipath_conf_reader *reader, const char *text)
{
	cleanup(freep) char *copy = strdup(text);
	struct parser parser = { .reader = reader };
	int code = copy ? 0 : -ENOMEM;

	for (char *rest = copy; rest && code == 0;) {
		char *line = strsep(&rest, "\n");
		const size_t indent = strspn(line, "\t");

		/* Version 0.9.4 does not close a blacklisted device that has no product. */
		if (strchr(line, '{') && indent < parser.depth)
			parser.depth = (unsigned int)indent;
		code = parse_line(&parser, line);
	}
	return code;
}

static int read_file(struct multipath_conf_reader *reader, const char *root, const char *path,
		     struct fault *fault)
{
	cleanup(fclosep) FILE *file = fopen(path, "re");
	cleanup(freep) char *line = NULL;
	struct parser parser = { .reader = reader, .file = path + strlen(root) };
	size_t size = 0;

	if (!file)
		return errno == ENOENT ? 0 : fault_set(fault, -errno, "%s: %m", path);
	while (getline(&line, &size, file) > 0) {
		parser.line++;
		if (parse_line(&parser, line) < 0)
			return fault_set(fault, -ENOMEM, "%s: out of memory", path);
	}
	return 0;
}

int multipath_conf_read(struct multipath_conf_reader *reader, const char *root, struct fault *fault)
{
	char path[2 * PATH_MAX];
	glob_t files = { 0 };
	int first_error;

	snprintf(path, sizeof(path), "%s/etc/multipath.conf", root);
	first_error = read_file(reader, root, path, fault);
	snprintf(path, sizeof(path), "%s%s/*.conf", root,
		 *reader->config_dir ? reader->config_dir : "/etc/multipath/conf.d");
	glob(path, 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		const int code = read_file(reader, root, files.gl_pathv[i],
					   first_error ? NULL : fault);

		first_error = first_error ?: code;
	}
	globfree(&files);
	return first_error;
}

struct hash {
	uint64_t digest;
	char bindings_file[PATH_MAX];
	bool has_friendly_names;
};

static void hash_text(struct hash *hash, const char *text)
{
	hash->digest = fnv64(hash->digest, text, strlen(text) + 1);
}

static void hash_entry(void *owner, const struct conf_entry *entry)
{
	struct hash *hash = owner;

	hash_text(hash, entry->section);
	hash->digest = fnv64(hash->digest, &entry->block, sizeof(entry->block));
	hash_text(hash, entry->key);
	hash_text(hash, entry->value);
	hash->has_friendly_names |= strcmp(entry->key, "user_friendly_names") == 0;
	if (strcmp(entry->key, "bindings_file") == 0)
		snprintf(hash->bindings_file, sizeof(hash->bindings_file), "%s", entry->value);
}

static void hash_bindings(struct hash *hash, const char *root)
{
	const struct bindings_mark mark = bindings_mark_read(root);
	cleanup(fclosep) FILE *file = NULL;
	char path[2 * PATH_MAX], line[600];
	struct binding binding;

	snprintf(path, sizeof(path), "%s%s", root, hash->bindings_file);
	file = fopen(path, "re");
	while (file && fgets(line, sizeof(line), file))
		if (binding_parse(line, &mark, &binding) && !binding.is_own) {
			hash_text(hash, binding.name);
			hash_text(hash, binding.wwid);
		}
}

int multipath_conf_digest(const char *root, struct multipath_conf_digest *out, struct fault *fault)
{
	struct hash hash = { .bindings_file = BINDINGS_FILE };
	struct multipath_conf_reader reader = { .visit = hash_entry, .owner = &hash };
	const int code = multipath_conf_read(&reader, root, fault);

	if (hash.has_friendly_names)
		hash_bindings(&hash, root);
	snprintf(out->text, sizeof(out->text), "%" PRIx64, hash.digest);
	return code;
}
