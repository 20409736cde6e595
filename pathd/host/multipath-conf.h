/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The parser of multipath.conf(5) and its drop-in files. A line is `NAME {`, `}` or
 * `KEYWORD VALUE`. Outside quotes, # and ! begin a comment.
 */
#pragma once

#include <limits.h>

#include "base/fault.h"

/**
 * One `KEYWORD VALUE` line. A line that cannot be parsed has the section "", the reason in
 * ->block_name, and its text in ->value.
 */
struct conf_entry {
	const char *section; /* "defaults", "blacklist", "devices", "overrides", "multipaths", … */
	/* number of its block (`device {`) across all files; 0: not in a block */
	unsigned int block;
	const char *block_name; /* "device", "multipath", "protocol"; "": not in a block */
	const char *key;
	const char *value; /* without quotes */
	const char *file;  /* without the root prefix; NULL: not in a file, so normally built in */
	unsigned int line;
};

/** The state that lasts from one file to the next. The caller sets the first two members. */
struct multipath_conf_reader {
	/* Called for each entry, in order. The strings are valid only during the call. */
	void (*visit)(void *owner, const struct conf_entry *entry);
	void *owner;
	unsigned int blocks;       /* blocks so far, which are numbered from 1 */
	char config_dir[PATH_MAX]; /* the last value of that keyword; "": the default */
};

/**
 * multipath_conf_read - parse /etc/multipath.conf and the .conf files in its config_dir.
 * @root: "" or an alternative root directory
 *
 * Missing files are ignored. Returns 0, or the negative errno of the first file that cannot be
 * read; the other files are still parsed. Blocks.
 */
int multipath_conf_read(struct multipath_conf_reader *reader, const char *root,
			struct fault *fault);

/* The digest of the version that pathd's configuration was last converted from. */
#define MULTIPATH_CONF_CONVERTED "/etc/pathd/import/multipath-digest"
/* Exists while the last conversion has failed, and has the reason. pathd reads it with pathd.conf. */
#define MULTIPATH_CONF_FAILURE "/etc/pathd/import/multipath-failure"
#define MULTIPATH_CONF_NO_SETTINGS "0"

struct multipath_conf_digest {
	char text[17]; /* hexadecimal, or MULTIPATH_CONF_NO_SETTINGS */
};

/**
 * multipath_conf_digest - hash the settings of the same files and the bindings, without comments and layout.
 *
 * Returns the same as multipath_conf_read(). Blocks.
 */
int multipath_conf_digest(const char *root, struct multipath_conf_digest *out, struct fault *fault);

/** multipath_conf_parse_dump - parse the output of `multipath -t`. Returns 0 or -ENOMEM. */
int multipath_conf_parse_dump(struct multipath_conf_reader *reader, const char *text);
