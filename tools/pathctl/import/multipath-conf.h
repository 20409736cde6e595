/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Parses multipath.conf(5) and its drop-in files into a flat list of entries. A line is `NAME {`,
 * `}` or `KEYWORD VALUE`. If a keyword is repeated, the last value applies, even across several
 * blocks for the same map or device.
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

struct conf_entry {
	const char *section; /* "defaults", "blacklist", "devices", "overrides", "multipaths", … */
	unsigned int block; /* number of its block (`device {`) across all files; 0: not in a block */
	const char *block_name; /* "device", "multipath", "protocol"; "": not in a block */
	char *key;
	char *value;      /* without quotes */
	const char *file; /* without the root prefix */
	unsigned int line;
};

struct conf {
	struct conf_entry *entries;
	size_t count;
	char **texts; /* strings that the entries point to */
	size_t text_count;
	unsigned int blocks; /* number of blocks, which are numbered from 1 */
};

/**
 * conf_read - read /etc/multipath.conf and the .conf files in /etc/multipath/conf.d below @root.
 * @out: must be freed with conf_free(), even after an error
 *
 * Missing files are ignored. Returns 0, or the negative errno from reading a file.
 */
int conf_read(const char *root, struct conf *out, struct fault *fault);
void conf_free(struct conf *conf); /* also usable with cleanup() */

/** conf_get - return the last entry for @key, or NULL. @block is 0 for entries outside blocks. */
const struct conf_entry *conf_get(const struct conf *conf, const char *section, unsigned int block,
				  const char *key);
