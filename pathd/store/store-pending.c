/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "store-pending.h"

#include <stdlib.h>
#include <string.h>

#include "util/memory.h"

#include "store-table.h"

struct key {
	const char *bytes;
	size_t length;
};

/* The key columns of a table come first. Beyond them, the key is empty. */
static struct key key_at(const struct store_change *change, size_t index)
{
	const struct store_column *column = &change->table->columns[index];
	const char *bytes = (const char *)&change->portal + column->offset;

	if (!column->key)
		return (struct key){ bytes, 0 };
	return (struct key){ bytes, column->type == STORE_TEXT ? strlen(bytes) : column->size };
}

/* Returns the number of key columns that select the records of @change. */
static size_t count_keys(const struct store_change *change)
{
	size_t count = 0;

	while (change->table->columns[count].key)
		count++;
	return change->op == STORE_CLEAR ? change->table->owner_keys : count;
}

/* Returns whether the keys of @newer select all records of @older. */
static bool covers(const struct store_change *newer, const struct store_change *older)
{
	const size_t count = count_keys(newer);

	if (count > count_keys(older))
		return false;
	for (size_t i = 0; i < count; i++) {
		const struct key a = key_at(newer, i), b = key_at(older, i);

		if (a.length != b.length || memcmp(a.bytes, b.bytes, a.length) != 0)
			return false;
	}
	return true;
}

static bool makes_obsolete(const struct store_change *newer, const struct store_change *older)
{
	const bool same_table = strcmp(newer->table->name, older->table->name) == 0;

	if (!covers(newer, older))
		return false;
	switch (newer->op) {
	case STORE_UPDATE:
		return older->op == STORE_UPDATE && older->table == newer->table;
	case STORE_PUT:
	case STORE_FORCE_ISID:
		/* A deletion remains, because it also deletes the dependent records. */
		return same_table && (older->op == newer->op || older->op == STORE_UPDATE);
	case STORE_DELETE:
	case STORE_CLEAR:
		break;
	}
	return same_table || newer->table == older->table->parent;
}

static void free_write(struct store_pending *pending, struct pending_write *write)
{
	hash_remove(&pending->by_owner, &write->by_owner);
	list_remove(&write->node);
	free(write);
}

void store_pending_add(struct store_pending *pending, const struct store_change *change)
{
	const struct key owner = key_at(change, 0);
	const uint64_t hash = hash_bytes(owner.bytes, owner.length);
	struct pending_write *write = NULL;

	for (struct hash_node *node = hash_first(&pending->by_owner, hash); node;) {
		struct pending_write *older = container_of(node, struct pending_write, by_owner);

		node = hash_next(node);
		if (!makes_obsolete(change, &older->change))
			continue;
		/* The record keeps its position, ahead of the records that refer to it. */
		if (change->op == STORE_PUT && older->change.op == STORE_PUT)
			write = older;
		else
			free_write(pending, older);
	}
	if (!write) {
		write = memory_new(sizeof(*write));
		list_append(&pending->writes, &write->node);
		hash_put(&pending->by_owner, &write->by_owner, hash);
	}
	write->change = *change;
}

void store_pending_init(struct store_pending *pending)
{
	list_init(&pending->writes);
	hash_init(&pending->by_owner);
}

void store_pending_clear(struct store_pending *pending)
{
	for (struct pending_write *write;
	     (write = list_pop(&pending->writes, struct pending_write, node));)
		free(write);
	hash_clear(&pending->by_owner);
	store_pending_init(pending);
}
