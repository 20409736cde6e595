/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Parse dm-multipath tables and status lines. Both consist of space-separated words, and most
 * numbers give the count of the words that follow.
 */
#include "table.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"

#define WORD_MAX 64

struct words {
	const char *at;
	bool invalid; /* a word was missing, too long, or not the expected number */
};

static void next_word(struct words *words, char word[WORD_MAX])
{
	size_t length;

	words->at += strspn(words->at, " ");
	length = strcspn(words->at, " ");
	if (length == 0 || length >= WORD_MAX) {
		words->invalid = true;
		length = 0;
	}
	memcpy(word, words->at, length);
	word[length] = '\0';
	words->at += length;
}

static uint64_t next_number(struct words *words, uint64_t max)
{
	char word[WORD_MAX];
	char *end;
	uint64_t number;

	next_word(words, word);
	if (word[0] < '0' || word[0] > '9') {
		words->invalid = true;
		return 0;
	}
	errno = 0;
	number = strtoull(word, &end, 10);
	if (*end || errno || number > max) {
		words->invalid = true;
		return 0;
	}
	return number;
}

/* Parse a device number such as "8:16". */
static dev_t next_device(struct words *words)
{
	char word[WORD_MAX], *end;
	unsigned long high, low;

	next_word(words, word);
	high = strtoul(word, &end, 10);
	if (word[0] < '0' || word[0] > '9' || *end != ':' || end[1] < '0' || end[1] > '9') {
		words->invalid = true;
		return 0;
	}
	low = strtoul(end + 1, &end, 10);
	/* The kernel's dev_t has a 12-bit major and a 20-bit minor number. */
	if (*end || high >= 1UL << 12 || low >= 1UL << 20) {
		words->invalid = true;
		return 0;
	}
	return makedev(high, low);
}

static void skip_words(struct words *words, uint64_t count)
{
	char word[WORD_MAX];

	while (count-- > 0 && !words->invalid)
		next_word(words, word);
}

static bool at_end(struct words *words)
{
	words->at += strspn(words->at, " ");
	return *words->at == '\0';
}

/* ---- the table ---- */

#define COUNT_MAX 1024 /* the kernel's limit for groups, paths per group and arguments */

/* Copy the list of words from @start to the current position. */
static void copy_list(const struct words *words, const char *start, char out[DM_LIST_TEXT_MAX])
{
	while (start < words->at && *start == ' ')
		start++;
	snprintf(out, DM_LIST_TEXT_MAX, "%.*s", (int)(words->at - start), start);
}

static void parse_features(struct words *words, struct dm_table *table)
{
	uint64_t left = next_number(words, 8);
	char word[WORD_MAX];

	while (left > 0 && !words->invalid) {
		next_word(words, word);
		left--;
		if (strcmp(word, "queue_if_no_path") == 0) {
			table->queue = true;
		} else if (strcmp(word, "queue_mode") == 0 && left > 0) {
			next_word(words, word);
			left--;
			table->bio_mode = strcmp(word, "bio") == 0;
		}
		/*
		 * Ignore the other features. They concern the hardware handler, which the kernel
		 * manages.
		 */
	}
}

static void set_selector(struct dm_table *table, const char *name)
{
	if (table->group_count == 0 && strlen(name) < sizeof(table->selector))
		memcpy(table->selector, name, strlen(name) + 1);
	if (strcmp(table->selector, name) != 0)
		table->plain = false;
}

static void parse_path(struct words *words, struct dm_table *table, uint64_t argument_count)
{
	const dev_t device = next_device(words);
	char arguments[DM_PATH_ARGS_MAX] = "", word[WORD_MAX];
	size_t length = 0;

	for (uint64_t i = 0; i < argument_count && !words->invalid; i++) {
		const size_t space = sizeof(arguments) - length;

		next_word(words, word);
		if (strlen(word) + 1 < space)
			length += (size_t)snprintf(arguments + length, space, "%s%s",
						   length ? " " : "", word);
		else
			table->plain = false;
	}
	if (words->invalid)
		return;
	if (table->path_count == 0)
		memcpy(table->path_args, arguments, sizeof(arguments));
	else if (strcmp(table->path_args, arguments) != 0)
		table->plain = false;
	table->paths[table->path_count++] = (struct dm_table_path){
		.device = device,
		.group = table->group_count,
		.active = true,
	};
}

static void parse_group(struct words *words, struct dm_table *table)
{
	uint64_t paths, path_arguments;
	char name[WORD_MAX];

	next_word(words, name);
	skip_words(words, next_number(words, COUNT_MAX));
	set_selector(table, name);
	paths = next_number(words, COUNT_MAX);
	path_arguments = next_number(words, COUNT_MAX);
	if (paths == 0)
		words->invalid = true;
	for (uint64_t i = 0; i < paths && !words->invalid; i++)
		parse_path(words, table, path_arguments);
	table->group_count++;
}

static void parse_target(struct words *words, struct dm_table *table, struct dm_table_lists *lists)
{
	const char *start = words->at;
	uint64_t groups, current;

	parse_features(words, table);
	copy_list(words, start, lists->features);
	start = words->at;
	skip_words(words, next_number(words, COUNT_MAX));
	copy_list(words, start, lists->handler);
	groups = next_number(words, COUNT_MAX);
	current = next_number(words, groups);
	if ((groups == 0) != (current == 0))
		words->invalid = true;
	for (uint64_t i = 0; i < groups && !words->invalid; i++)
		parse_group(words, table);
	table->current = current ? (uint32_t)current - 1 : 0;
}

static size_t bytes_of(size_t path_count)
{
	return sizeof(struct dm_table) + path_count * sizeof(struct dm_table_path);
}

int dm_table_parse_any(const char *text, struct dm_table **out, struct dm_table_lists *lists,
		       struct fault *fault)
{
	/* No path is shorter than " 8:0". */
	cleanup(freep) struct dm_table *table = calloc(1, bytes_of(strlen(text) / 4));
	struct words words = { .at = text };
	struct dm_table *exact;

	if (!table)
		return fault_set(fault, -ENOMEM, "cannot parse a multipath table: out of memory");
	table->plain = true;
	parse_target(&words, table, lists);
	if (words.invalid || !at_end(&words))
		return fault_set(fault, -EINVAL, "not a multipath table: %.200s", text);
	exact = realloc(table, bytes_of(table->path_count));
	if (!exact)
		return fault_set(fault, -ENOMEM, "cannot parse a multipath table: out of memory");
	table = NULL;
	*out = exact;
	return 0;
}

int dm_table_parse(uint64_t size_sectors, const char *text, struct dm_table **out,
		   struct fault *fault)
{
	cleanup(freep) struct dm_table *table = NULL;
	struct dm_table_lists lists;
	const int code = dm_table_parse_any(text, &table, &lists, fault);

	if (code < 0)
		return code;
	if (table->path_count > POLICY_PATHS_MAX)
		return fault_set(fault, -E2BIG, "multipath table has more than %u paths",
				 POLICY_PATHS_MAX);
	table->size_sectors = size_sectors;
	*out = take(table);
	return 0;
}

/* ---- the status ---- */

/*
 * queue-length counts a request from before its dispatch until its completion. service-time counts
 * bytes in 32 bits, and large discards can add up to 0. In bio mode, a bio that fails after a requeue
 * is subtracted twice.
 */
bool dm_table_counts_requests(const struct dm_table *table)
{
	return table->plain && strcmp(table->selector, "queue-length") == 0 && !table->bio_mode;
}

/* Parse the status of one path: "8:16 A 0", followed by the selector's counters. */
static void parse_path_status(struct words *words, const struct dm_table *table,
			      struct dm_table_path *path, uint64_t arguments)
{
	const dev_t device = next_device(words);
	char word[WORD_MAX];

	next_word(words, word);
	if (device != path->device || (strcmp(word, "A") != 0 && strcmp(word, "F") != 0)) {
		words->invalid = true;
		return;
	}
	path->active = word[0] == 'A';
	path->fail_count = (uint32_t)next_number(words, UINT32_MAX);
	path->idle = false;
	if (arguments == 0)
		return;
	next_word(words, word);
	path->idle = arguments == 1 && dm_table_counts_requests(table) && strcmp(word, "0") == 0;
	skip_words(words, arguments - 1);
}

static void parse_group_status(struct words *words, struct dm_table *table, uint32_t group,
			       size_t *path)
{
	uint64_t paths, arguments;
	char word[WORD_MAX];

	next_word(words, word);
	if (strlen(word) != 1 || !strchr("ADE", word[0]))
		words->invalid = true;
	skip_words(words, next_number(words, COUNT_MAX));
	paths = next_number(words, COUNT_MAX);
	arguments = next_number(words, COUNT_MAX);
	for (uint64_t i = 0; i < paths && !words->invalid; i++) {
		if (*path == table->path_count || table->paths[*path].group != group) {
			words->invalid = true;
			return;
		}
		table->paths[*path].in_use = word[0] == 'A';
		parse_path_status(words, table, &table->paths[(*path)++], arguments);
	}
}

int dm_status_apply(struct dm_table *table, const char *text, struct fault *fault)
{
	const size_t bytes = bytes_of(table->path_count);
	cleanup(freep) struct dm_table *draft = malloc(bytes);
	struct words words = { .at = text };
	uint64_t groups, current;
	size_t path = 0;

	if (!draft)
		return fault_set(fault, -ENOMEM, "cannot parse a multipath status: out of memory");
	memcpy(draft, table, bytes);
	skip_words(&words, next_number(&words, COUNT_MAX)); /* features */
	skip_words(&words, next_number(&words, COUNT_MAX)); /* hardware handler */
	groups = next_number(&words, COUNT_MAX);
	current = next_number(&words, groups);
	if (groups != draft->group_count || (groups == 0) != (current == 0))
		words.invalid = true;
	for (uint32_t i = 0; i < groups && !words.invalid; i++)
		parse_group_status(&words, draft, i, &path);
	if (words.invalid || path != draft->path_count || !at_end(&words))
		return fault_set(fault, -EINVAL,
				 "the kernel's status of a multipath device does not match its "
				 "table: %.200s",
				 text);
	draft->current = current ? (uint32_t)current - 1 : 0;
	memcpy(table, draft, bytes);
	return 0;
}
