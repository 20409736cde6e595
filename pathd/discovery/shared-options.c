/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Deduplicates login options. With their sealed secrets they take 1 KiB, and a thousand sessions
 * usually have the same ones.
 */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "util/memory.h"
#include "discovery.h"

struct shared_options {
	struct hash_node node; /* in manager->discovery->shared_options */
	struct manager *manager;
	unsigned int refcount;
	struct store_options options;
};

const struct store_options *options_share(struct manager *manager,
					  const struct store_options *options)
{
	const uint64_t key = hash_bytes(options, sizeof(*options));
	struct hash_node *node = hash_first(&manager->discovery->shared_options, key);
	struct shared_options *shared;

	for (; node; node = hash_next(node)) {
		shared = container_of(node, struct shared_options, node);
		if (memcmp(&shared->options, options, sizeof(*options)) == 0) {
			shared->refcount++;
			return &shared->options;
		}
	}
	shared = memory_new(sizeof(*shared));
	shared->manager = manager;
	shared->refcount = 1;
	/* Copy the padding too, because the hash and memcmp() include it. */
	memcpy(&shared->options, options, sizeof(*options));
	hash_put(&manager->discovery->shared_options, &shared->node, key);
	return &shared->options;
}

void options_unshare(const struct store_options *options)
{
	struct shared_options *shared;

	if (!options)
		return;
	shared = container_of(options, struct shared_options, options);
	if (--shared->refcount > 0)
		return;
	hash_remove(&shared->manager->discovery->shared_options, &shared->node);
	free(shared);
}
