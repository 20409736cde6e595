/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The settings of multipath.conf(5) and its drop-in files as a flat list of entries. If a keyword is
 * repeated, the last value applies, even across several blocks for the same map.
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

#include "host/multipath-conf.h"

struct plan_item;

struct conf {
	struct conf_entry *entries;
	size_t count;
	char **texts; /* strings that the entries point to */
	size_t text_count;
	unsigned int blocks; /* number of blocks, which are numbered from 1 */

	/* Set by effective_read(). */
	bool in_use;   /* the host uses multipath-tools */
	bool running;  /* the entries are from a running multipathd */
	bool complete; /* they include the built-in settings */

	bool without_iscsi; /* the host has maps, and no iSCSI session */
};

/**
 * conf_read - fill a zeroed @conf with the entries of @built_in, then those of the files below @root.
 * @built_in: the output of `multipath -t`, or NULL
 * @built_in_count: receives the number of its entries
 *
 * Returns 0, or the negative errno of the first file that cannot be read; the other files are still
 * parsed.
 */
int conf_read(struct conf *conf, const char *built_in, const char *root, size_t *built_in_count,
	      struct fault *fault);

/** conf_merge_map_blocks - give all `multipath` blocks for one WWID the same block number. */
void conf_merge_map_blocks(struct conf *conf);

void conf_free(struct conf *conf); /* also usable with cleanup() */

/** conf_get - return the last entry for @key, or NULL. @block is 0 for entries outside blocks. */
const struct conf_entry *conf_get(const struct conf *conf, const char *section, unsigned int block,
				  const char *key);

/**
 * conf_value - return the value of the last entry for @key, or "". @block is 0 for entries outside
 * blocks.
 */
const char *conf_value(const struct conf *conf, const char *section, unsigned int block,
		       const char *key);

/** conf_describe - return @entry as the subject of a report line. The caller frees it. */
struct plan_item *conf_describe(const struct conf_entry *entry);

bool conf_is_in(const struct conf_entry *entry, const char *section);
bool conf_is_blacklist(const struct conf_entry *entry); /* or one of its exceptions */
bool conf_is_unparsed(const struct conf_entry *entry);

/** conf_is_one_of - return whether @word is in the space-separated @list. */
bool conf_is_one_of(const char *word, const char *list);
