/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * An intrusive hash table: nodes are embedded in the objects. For a lookup, the caller iterates
 * over the nodes with a given hash value and compares the keys itself. Duplicate keys are allowed.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/array.h"

struct hash_node {
	struct hash_node *next; /* in its bucket */
	uint64_t hash;
};

#define HASH_FIRST_BUCKETS 8

struct hash {
	struct hash_node **buckets; /* ->first, or allocated */
	size_t bucket_count;        /* a power of two */
	size_t count;
	struct hash_node *first[HASH_FIRST_BUCKETS];
};

void hash_init(struct hash *hash);
/** Empty the table and free its buckets. Does not touch the nodes. */
void hash_clear(struct hash *hash);
/** Insert @node, which must not be in a table. If memory is short, the table only gets slower. */
void hash_put(struct hash *hash, struct hash_node *node, uint64_t key_hash);
/** Remove @node if it is in this table. It must be zeroed or have been in a table. */
void hash_remove(struct hash *hash, struct hash_node *node);
/**
 * Return the first node with @key_hash, or NULL. Continue with hash_next(). Other nodes may be
 * removed during the iteration. Do not insert any: growing the table reorders the nodes.
 */
struct hash_node *hash_first(const struct hash *hash, uint64_t key_hash);
struct hash_node *hash_next(const struct hash_node *node);

uint64_t hash_bytes(const void *bytes, size_t length);
uint64_t hash_text(const char *text);
uint64_t hash_number(uint64_t number);

/** Return the struct that embeds @node as @member, or NULL if @node is NULL. */
#define hash_entry(node, type, member)                            \
	({                                                        \
		struct hash_node *node_ = (node);                 \
		node_ ? container_of(node_, type, member) : NULL; \
	})

/** Iterate over the objects with @key_hash. The loop body must not remove the current one. */
#define hash_for_each(entry, table, key_hash, member)                                        \
	for (entry = hash_entry(hash_first(table, key_hash), typeof(*entry), member); entry; \
	     entry = hash_entry(hash_next(&entry->member), typeof(*entry), member))
