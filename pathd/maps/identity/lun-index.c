/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "lun-index.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/memory.h"
#include "identity.h"

static size_t hashes_of(const struct dsm_identity *identity, uint64_t hashes[LUN_INDEX_KEYS_MAX])
{
	size_t count = 0;

	for (size_t i = 0; i < identity->count; i++) {
		const struct dsm_designator *designator = &identity->designators[i];

		hashes[count++] = hash_bytes(identity->bytes + designator->offset,
					     designator->length);
	}
	if (identity->serial[0])
		hashes[count++] = hash_text(identity->serial);
	return count;
}

void lun_index_put(struct hash *index, struct lun_index_keys **keys,
		   const struct dsm_identity *identity, void *owner)
{
	uint64_t hashes[LUN_INDEX_KEYS_MAX];
	const size_t count = hashes_of(identity, hashes);
	struct lun_index_keys *new_keys =
		memory_new(sizeof(*new_keys) + count * sizeof(new_keys->key[0]));

	lun_index_remove(index, keys);
	*keys = new_keys;
	new_keys->owner = owner;
	new_keys->count = count;
	for (size_t i = 0; i < count; i++) {
		new_keys->key[i].keys = new_keys;
		hash_put(index, &new_keys->key[i].node, hashes[i]);
	}
}

void lun_index_remove(struct hash *index, struct lun_index_keys **keys)
{
	for (size_t i = 0; *keys && i < (*keys)->count; i++)
		hash_remove(index, &(*keys)->key[i].node);
	free(take(*keys));
}

void *lun_index_next(struct lun_index_iter *iter)
{
	uint64_t hashes[LUN_INDEX_KEYS_MAX];
	const size_t count = hashes_of(iter->identity, hashes);

	if (iter->node)
		iter->node = hash_next(iter->node);
	while (!iter->node && iter->next < count)
		iter->node = hash_first(iter->index, hashes[iter->next++]);
	return iter->node ? container_of(iter->node, struct lun_index_key, node)->keys->owner
			  : NULL;
}
