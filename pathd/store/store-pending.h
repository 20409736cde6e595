/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The changes that could not be written, in order. A new change replaces those that it makes
 * obsolete, so the list does not grow while a record keeps changing. Internal to store/.
 */
#pragma once

#include "base/list.h"
#include "util/hash.h"
#include "store.h"

struct pending_write {
	struct list node;
	struct hash_node by_owner;
	struct store_change change;
};

struct store_pending {
	struct list writes;
	struct hash by_owner; /* by the first key column, which all related changes share */
};

void store_pending_init(struct store_pending *pending);
void store_pending_add(struct store_pending *pending, const struct store_change *change);
void store_pending_clear(struct store_pending *pending);
