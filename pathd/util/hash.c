/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "hash.h"

#include <stdlib.h>
#include <string.h>

#include "base/fnv.h"

void hash_init(struct hash *hash)
{
	memset(hash, 0, sizeof(*hash));
	hash->buckets = hash->first;
	hash->bucket_count = HASH_FIRST_BUCKETS;
}

void hash_clear(struct hash *hash)
{
	if (hash->buckets != hash->first)
		free(hash->buckets);
	hash_init(hash);
}

static struct hash_node **bucket_of(const struct hash *hash, uint64_t key_hash)
{
	return &hash->buckets[key_hash & (hash->bucket_count - 1)];
}

static void grow(struct hash *hash)
{
	struct hash_node **before = hash->buckets;
	const size_t count = hash->bucket_count;
	struct hash_node **grown = calloc(2 * count, sizeof(struct hash_node *));

	if (!grown)
		return;
	hash->buckets = grown;
	hash->bucket_count = 2 * count;
	for (size_t i = 0; i < count; i++) {
		struct hash_node *node = before[i];

		while (node) {
			struct hash_node *after = node->next;
			struct hash_node **bucket = bucket_of(hash, node->hash);

			node->next = *bucket;
			*bucket = node;
			node = after;
		}
	}
	if (before != hash->first)
		free(before);
}

void hash_put(struct hash *hash, struct hash_node *node, uint64_t key_hash)
{
	struct hash_node **bucket;

	if (hash->count == hash->bucket_count)
		grow(hash);
	bucket = bucket_of(hash, key_hash);
	node->hash = key_hash;
	node->next = *bucket;
	*bucket = node;
	hash->count++;
}

void hash_remove(struct hash *hash, struct hash_node *node)
{
	struct hash_node **place = bucket_of(hash, node->hash);

	while (*place && *place != node)
		place = &(*place)->next;
	if (!*place)
		return;
	*place = node->next;
	node->next = NULL;
	hash->count--;
}

static struct hash_node *first_match(struct hash_node *node, uint64_t key_hash)
{
	while (node && node->hash != key_hash)
		node = node->next;
	return node;
}

struct hash_node *hash_first(const struct hash *hash, uint64_t key_hash)
{
	return first_match(*bucket_of(hash, key_hash), key_hash);
}

struct hash_node *hash_next(const struct hash_node *node)
{
	return first_match(node->next, node->hash);
}

/*
 * FNV-1a with a final mixing step, because the low bits select the bucket. Targets control the
 * input, but even a target that forces collisions cannot add more nodes than it has LUNs.
 */
uint64_t hash_bytes(const void *bytes, size_t length)
{
	return hash_number(fnv64(FNV64_BASIS, bytes, length));
}

uint64_t hash_text(const char *text)
{
	return hash_bytes(text, strlen(text));
}

uint64_t hash_number(uint64_t number)
{
	number = (number ^ (number >> 33)) * 0xff51afd7ed558ccdU;
	return number ^ (number >> 33);
}
