/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A hash index of LUNs by their identifiers. Two LUNs can be the same logical unit only if they
 * share a designator or the serial number (see dsm-identity.h), so a lookup need not compare all
 * LUNs.
 */
#pragma once

#include "pathd/dsm-identity.h"
#include "util/hash.h"

#define LUN_INDEX_KEYS_MAX (DSM_DESIGNATORS_MAX + 1)

struct lun_index_key {
	struct hash_node node;
	struct lun_index_keys *keys;
};

/** All keys under which one LUN is indexed. */
struct lun_index_keys {
	void *owner;
	size_t count;
	struct lun_index_key key[];
};

/**
 * lun_index_put - add a LUN to the index, or replace its keys.
 * @keys: the owner's pointer; *keys is NULL while the LUN is not in the index
 */
void lun_index_put(struct hash *index, struct lun_index_keys **keys,
		   const struct dsm_identity *identity, void *owner);
/** Removes a LUN from the index. Does nothing if *@keys is NULL. */
void lun_index_remove(struct hash *index, struct lun_index_keys **keys);

/** Iterates over the LUNs that share an identifier with ->identity. Zero the private members. */
struct lun_index_iter {
	const struct hash *index;
	const struct dsm_identity *identity;
	size_t next;            /* private */
	struct hash_node *node; /* private */
};

/**
 * Returns the next owner, or NULL at the end. An owner is returned once for each shared identifier.
 */
void *lun_index_next(struct lun_index_iter *iter);
