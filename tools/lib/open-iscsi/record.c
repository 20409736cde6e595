/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parsing, editing and formatting of a record, which consists of unquoted `KEY = VALUE` lines. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "record-internal.h"

#define VERSION "2.1.8" /* the open-iscsi version that the keys come from */
#define EMPTY "<empty>" /* printed for an empty value; callers also write it back */
#define MASK "********"
#define EXPLICIT "#explicit:" /* followed by a key; open-iscsi ignores the line as a comment */

enum record_kind record_kind(const struct record *record)
{
	return record->kind;
}

void record_free(struct record *record)
{
	if (!record)
		return;
	for (size_t i = 0; i < record->count; i++) {
		free(record->lines[i].key);
		free(record->lines[i].value);
	}
	free(record->lines);
	free(record->path);
	free(record);
}

void record_freep(struct record **record)
{
	record_free(*record);
}

/* Returns the index of the key in open-iscsi's order, or the number of keys if it is unknown. */
static size_t key_index(enum record_kind kind, const char *name)
{
	size_t count;
	const struct record_key *keys = record_keys(kind, &count);
	size_t position = 0;

	while (position < count && strcmp(keys[position].name, name) != 0)
		position++;
	return position;
}

bool record_is_valid_key(enum record_kind kind, const char *key)
{
	size_t count;

	record_keys(kind, &count);
	return key_index(kind, key) < count;
}

static struct record_line *find_line(const struct record *record, const char *key)
{
	const size_t length = strlen(key);

	/* Most keys have the same beginning, so compare their lengths first. */
	for (size_t i = 0; i < record->count; i++)
		if (record->lines[i].key_length == length && strcmp(record->lines[i].key, key) == 0)
			return &record->lines[i];
	return NULL;
}

const char *record_get(const struct record *record, const char *key)
{
	const struct record_line *line = find_line(record, key);
	size_t count;
	const struct record_key *keys = record_keys(record->kind, &count);
	size_t position;

	if (line)
		return line->value;
	position = key_index(record->kind, key);
	return position < count ? keys[position].value : "";
}

static void remove_line(struct record *record, struct record_line *line)
{
	const size_t after = record->count - 1 - (size_t)(line - record->lines);

	free(line->key);
	free(line->value);
	memmove(line, line + 1, after * sizeof(*line));
	record->count--;
}

/* A new line goes after that of the nearest earlier key, and after any unknown keys that follow it. */
static size_t insert_position(const struct record *record, const char *key)
{
	size_t count;
	const struct record_key *keys = record_keys(record->kind, &count);
	const struct record_line *before = NULL;
	size_t at;

	for (size_t position = key_index(record->kind, key); position > 0 && !before; position--)
		before = find_line(record, keys[position - 1].name);
	at = before ? (size_t)(before - record->lines) + 1 : 0;
	while (at < record->count && !record_is_valid_key(record->kind, record->lines[at].key))
		at++;
	return at;
}

static int insert_line(struct record *record, size_t at, const char *key, char *value)
{
	struct record_line *lines = reallocarray(record->lines, record->count + 1,
						 sizeof(*record->lines));
	char *name = strdup(key);

	if (lines)
		record->lines = lines;
	if (!lines || !name) {
		free(name);
		return -ENOMEM;
	}
	memmove(lines + at + 1, lines + at, (record->count - at) * sizeof(*lines));
	lines[at] = (struct record_line){ .key = name, .value = value, .key_length = strlen(name) };
	record->count++;
	return 0;
}

/* Returns a trimmed copy, with "<empty>" converted to "", or NULL if out of memory. */
static char *clean_value(const char *value)
{
	size_t length;

	while (isspace((unsigned char)*value))
		value++;
	length = strlen(value);
	while (length > 0 && isspace((unsigned char)value[length - 1]))
		length--;
	if (length == strlen(EMPTY) && strncmp(value, EMPTY, length) == 0)
		length = 0;
	return strndup(value, length);
}

/* Returns the length of the decimal number with which @text begins, or 0. */
static size_t number_length(const char *text)
{
	const size_t sign = text[0] == '-';
	const size_t digits = strspn(text + sign, "0123456789");

	return digits > 0 ? sign + digits : 0;
}

/*
 * open-iscsi reads a numeric setting with strtoul(), so it ignores a comment or other text after the
 * number. The numeric settings are those with a numeric default.
 */
static void cut_after_number(enum record_kind kind, const char *key, char *value)
{
	const size_t length = number_length(value);
	size_t count;
	const struct record_key *keys = record_keys(kind, &count);
	size_t position;

	if (length == 0 || value[length] == '\0')
		return;
	position = key_index(kind, key);
	if (position < count && number_length(keys[position].value) > 0)
		value[length] = '\0';
}

/*
 * With @append, a new line goes at the end. That keeps the order of a parsed file and is cheaper
 * than finding each line's position.
 */
static int put_value(struct record *record, const char *key, const char *value, bool append)
{
	struct record_line *line = find_line(record, key);
	cleanup(freep) char *copy = clean_value(value);
	int code;

	if (!copy)
		return -ENOMEM;
	cut_after_number(record->kind, key, copy);
	if (copy[0] == '\0') {
		if (line)
			remove_line(record, line);
		return 0;
	}
	if (line) {
		free(line->value);
		line->value = take(copy);
		return 0;
	}
	code = insert_line(record, append ? record->count : insert_position(record, key), key,
			   copy);
	if (code == 0)
		(void)take(copy);
	return code;
}

int record_set(struct record *record, const char *key, const char *value, struct fault *fault)
{
	if (!record_is_valid_key(record->kind, key))
		return fault_set(fault, -EINVAL, "%s: not a valid open-iscsi setting", key);
	if (strpbrk(value, "\r\n"))
		return fault_set(fault, -EINVAL, "%s: must be a single line", key);
	if (put_value(record, key, value, false) < 0)
		return fault_set(fault, -ENOMEM, "%s: out of memory", key);
	return 0;
}

int record_mark_explicit(struct record *record, const char *key)
{
	char mark[128];

	snprintf(mark, sizeof(mark), EXPLICIT "%s", key);
	return put_value(record, mark, "Yes", true);
}

bool record_is_explicit(const struct record *record, const char *key)
{
	char mark[128];

	snprintf(mark, sizeof(mark), EXPLICIT "%s", key);
	return find_line(record, mark) != NULL;
}

static bool is_mark(const char *key)
{
	return strncmp(key, EXPLICIT, strlen(EXPLICIT)) == 0;
}

struct record *record_new(enum record_kind kind)
{
	cleanup(record_freep) struct record *record = calloc(1, sizeof(*record));
	size_t count;
	const struct record_key *keys = record_keys(kind, &count);

	if (!record)
		return NULL;
	record->kind = kind;
	for (size_t i = 0; i < count; i++)
		if (*keys[i].value && put_value(record, keys[i].name, keys[i].value, true) < 0)
			return NULL;
	return take(record);
}

/* Parses one line, modifying it in place. Returns 0 also for comments and other ignored lines. */
static int parse_line(struct record *record, char *line, bool known_only)
{
	char *value;

	line += strspn(line, " \t");
	value = strchr(line, '=');
	if ((line[0] == '#' && !is_mark(line)) || !value)
		return 0;
	*value++ = '\0';
	line[strcspn(line, " \t")] = '\0';
	if (line[0] == '\0' || (known_only && !record_is_valid_key(record->kind, line)))
		return 0;
	return put_value(record, line, value, !known_only);
}

int record_parse(enum record_kind kind, const char *text, struct record **out, struct fault *fault)
{
	cleanup(record_freep) struct record *record = calloc(1, sizeof(*record));
	cleanup(freep) char *copy = strdup(text);
	char *rest = copy;
	char *line;

	if (!record || !copy)
		return fault_set(fault, -ENOMEM, "out of memory");
	record->kind = kind;
	while ((line = strsep(&rest, "\r\n")))
		if (parse_line(record, line, false) < 0)
			return fault_set(fault, -ENOMEM, "out of memory");
	if (record->count == 0)
		return fault_set(fault, -EINVAL, "contains no KEY = VALUE line");
	*out = take(record);
	return 0;
}

int record_read_defaults(struct record *record, const char *path, struct fault *fault)
{
	cleanup(fclosep) FILE *file = fopen(path, "re");
	cleanup(freep) char *line = NULL;
	size_t size = 0;

	if (!file)
		return errno == ENOENT ? 0 : fault_set(fault, -errno, "%s: %m", path);
	while (getline(&line, &size, file) > 0)
		if (parse_line(record, line, true) < 0)
			return fault_set(fault, -ENOMEM, "%s: out of memory", path);
	return 0;
}

static bool is_secret(const char *key)
{
	const char *last = strrchr(key, '.');

	return last && strncmp(last, ".password", strlen(".password")) == 0;
}

static void print_line(FILE *out, const char *key, const char *value, enum record_view view)
{
	if (value[0] == '\0')
		value = EMPTY;
	else if (view == RECORD_MASKED && is_secret(key))
		value = MASK;
	fprintf(out, "%s = %s\n", key, value);
}

static void print_all(FILE *out, const struct record *record, enum record_view view)
{
	size_t count;
	const struct record_key *keys = record_keys(record->kind, &count);

	for (size_t i = 0; i < count; i++)
		print_line(out, keys[i].name, record_get(record, keys[i].name), view);
	for (size_t i = 0; i < record->count; i++)
		if (!record_is_valid_key(record->kind, record->lines[i].key) &&
		    !is_mark(record->lines[i].key))
			print_line(out, record->lines[i].key, record->lines[i].value, view);
}

bool record_next_unknown(const struct record *record, size_t *position, const char **key)
{
	while (*position < record->count) {
		*key = record->lines[(*position)++].key;
		if (!record_is_valid_key(record->kind, *key) && !is_mark(*key) &&
		    *record_get(record, *key))
			return true;
	}
	return false;
}

char *record_format(const struct record *record, enum record_view view)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&text, &size);

	if (!out)
		return NULL;
	fputs("# BEGIN RECORD " VERSION "\n", out);
	if (view == RECORD_FILE)
		for (size_t i = 0; i < record->count; i++)
			print_line(out, record->lines[i].key, record->lines[i].value, view);
	else
		print_all(out, record, view);
	fputs("# END RECORD\n", out);
	if (fclose(out) != 0) {
		free(text);
		return NULL;
	}
	return text;
}
