/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Internals shared by the record source files: the lines of a record and the known keys. */
#pragma once

#include "record.h"

/** A known key and its built-in default. Tables list the keys in the order that open-iscsi uses. */
struct record_key {
	const char *name;
	const char *value;
};

/** record_keys - return the table of known keys for one kind of record. */
const struct record_key *record_keys(enum record_kind kind, size_t *count);

struct record_line {
	char *key;
	char *value; /* never empty */
	size_t key_length;
};

struct record {
	enum record_kind kind;
	struct record_line *lines; /* in file order */
	size_t count;
	char *path; /* where it was read or saved, relative to the record directory; NULL if new */
};
