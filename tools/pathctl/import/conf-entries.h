/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Parses multipath.conf(5) and its drop-in files into a flat list of entries. A line is `NAME {`,
 * `}` or `KEYWORD VALUE`. If a keyword is repeated, the last value applies, even across several
 * blocks for the same map.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/fault.h"

/** Text that cannot be parsed has the section "", and the reason in ->block_name. */
struct conf_entry {
	const char *section; /* "defaults", "blacklist", "devices", "overrides", "multipaths", … */
	unsigned int block; /* number of its block (`device {`) across all files; 0: not in a block */
	const char *block_name; /* "device", "multipath", "protocol"; "": not in a block */
	char *key;
	char *value;      /* without quotes */
	const char *file; /* without the root prefix; NULL: not in a file, so normally built in */
	unsigned int line;
};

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
};

/** conf_add_built_in - append the entries in @text, without a file. A zeroed @conf is empty. */
void conf_add_built_in(struct conf *conf, const char *text);

/**
 * conf_add_files - append /etc/multipath.conf and the .conf files in its config_dir below @root.
 *
 * Missing files are ignored. Returns 0, or the negative errno from reading a file.
 */
int conf_add_files(struct conf *conf, const char *root, struct fault *fault);

/** conf_merge_map_blocks - give all `multipath` blocks for one WWID the same block number. */
void conf_merge_map_blocks(struct conf *conf);

/** conf_truncate - keep only the first @count entries. */
void conf_truncate(struct conf *conf, size_t count);
void conf_free(struct conf *conf); /* also usable with cleanup() */

/** conf_get - return the last entry for @key, or NULL. @block is 0 for entries outside blocks. */
const struct conf_entry *conf_get(const struct conf *conf, const char *section, unsigned int block,
				  const char *key);

/** conf_value - like conf_get(), but returns the value, or "". */
const char *conf_value(const struct conf *conf, const char *section, unsigned int block,
		       const char *key);

/** conf_describe - return the name of @entry in the report. The caller frees it. */
char *conf_describe(const struct conf_entry *entry);

bool conf_is_in(const struct conf_entry *entry, const char *section);
bool conf_is_blacklist(const struct conf_entry *entry); /* or one of its exceptions */
bool conf_is_unparsed(const struct conf_entry *entry);

/** conf_is_one_of - return whether @word is in the space-separated @list. */
bool conf_is_one_of(const char *word, const char *list);
