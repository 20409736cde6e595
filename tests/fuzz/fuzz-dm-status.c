/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the dm-multipath table and status parsers. The input is a table, a newline and a
 * status line. Invariants:
 * - A table that uses only features that pathd writes (->plain) is unchanged by formatting and
 *   parsing it again.
 * - A rejected status line leaves the table unchanged.
 * - The messages from dm_change_find() change the path states of one table to those of another,
 *   after which no further message is needed.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "kernel/dm/change.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t bytes_of(const struct dm_table *table)
{
	return sizeof(*table) + table->path_count * sizeof(table->paths[0]);
}

static struct dm_table *copy_of(const struct dm_table *table)
{
	struct dm_table *copy = malloc(bytes_of(table));

	assert(copy);
	memcpy(copy, table, bytes_of(table));
	return copy;
}

static void check_round_trip(const struct dm_table *table)
{
	cleanup(freep) struct dm_table *again = NULL;
	char text[DM_TABLE_TEXT_MAX], second[DM_TABLE_TEXT_MAX];

	if (!table->plain)
		return;
	dm_table_format(table, text);
	assert(dm_table_parse(table->size_sectors, text, &again, NULL) == 0);
	assert(again->plain && again->path_count == table->path_count);
	for (size_t i = 0; i < table->path_count; i++)
		assert(again->paths[i].device == table->paths[i].device &&
		       again->paths[i].group == table->paths[i].group);
	dm_table_format(again, second);
	assert(strcmp(text, second) == 0);
}

static bool has_duplicate_devices(const struct dm_table *table)
{
	for (size_t i = 0; i < table->path_count; i++)
		if (dm_table_find(table, table->paths[i].device) != &table->paths[i])
			return true;
	return false;
}

/* @want must not list a device twice. The manager never creates such a table. */
static void check_change(const struct dm_table *want, struct dm_table *have)
{
	struct dm_change change;

	dm_change_find(want, have, &change);
	assert(change.load != DM_LOAD_CREATE);
	for (size_t i = 0; i < change.message_count; i++)
		dm_table_apply_message(have, &change.messages[i]);
	assert(have->queue == want->queue);
	for (size_t i = 0; i < want->path_count; i++) {
		const struct dm_table_path *path = dm_table_find(have, want->paths[i].device);

		assert(!path || path->active == want->paths[i].active);
	}
	dm_change_find(want, have, &change);
	assert(change.message_count == 0);
}

static void check(struct dm_table *table, const char *status)
{
	cleanup(freep) struct dm_table *before = copy_of(table);

	if (dm_status_apply(table, status, NULL) < 0)
		assert(memcmp(table, before, bytes_of(table)) == 0);
	assert(table->current < table->group_count || table->group_count == 0);
	if (has_duplicate_devices(table))
		return;
	check_change(table, before);
	before->current = dm_table_best_group(before);
	check_change(before, table);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	cleanup(freep) char *text = calloc(1, size + 1);
	cleanup(freep) struct dm_table *table = NULL;
	char *status;

	assert(text);
	memcpy(text, data, size);
	status = strchr(text, '\n');
	if (status)
		*status++ = '\0';
	if (dm_table_parse(2048, text, &table, NULL) < 0)
		return 0;
	check_round_trip(table);
	check(table, status ? status : "");
	return 0;
}
