/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Which member of a record each column of its table has. Internal to state/. */
#pragma once

#include "store-sql.h"

enum store_column_type {
	STORE_NUMBER, /* of 1, 2, 4 or 8 bytes: 0 .. highest */
	STORE_TEXT,
	STORE_BYTES,   /* exactly so many */
	STORE_KEY,     /* uint64_t as 8 bytes: SQLite's integers have a sign */
	STORE_KEYS,    /* struct store_keys */
	STORE_SECRET,  /* struct secret_sealed, or NULL */
	STORE_TAG,     /* of a struct iscsi_address, or NULL */
	STORE_OPTIONS, /* struct store_options: several columns */
	STORE_UNUSED,  /* always 0, and in no record */
};

struct store_column {
	const char *name; /* NULL ends a table's */
	enum store_column_type type;
	size_t offset; /* in the record */
	size_t size;
	uint64_t highest;
	bool key; /* one of those that tell which record it is */
};

/** What becomes of a record that is there already. */
enum store_conflict {
	STORE_UPDATE,  /* it gets the new values and keeps its place */
	STORE_REPLACE, /* it is the newest then */
	STORE_LEAVE,   /* it stays as it is */
};

#define STORE_COLUMNS_MAX 16

struct store_table {
	const char *name;
	size_t record_size;
	enum store_conflict conflict;
	bool cache; /* learnt anew where a row is damaged */
	struct store_column columns[STORE_COLUMNS_MAX + 1];
};

extern const struct store_table store_portals;
extern const struct store_table store_isns_servers; /* also struct store_portal */
extern const struct store_table store_ipsecs;
extern const struct store_table store_targets;
extern const struct store_table store_target_portals;
extern const struct store_table store_discovered;
extern const struct store_table store_logins;
extern const struct store_table store_isids;
extern const struct store_table store_open_nexuses;
extern const struct store_table store_maps;
extern const struct store_table store_paths;
extern const struct store_table store_map_targets;
extern const struct store_table store_map_luns;
extern const struct store_table store_bindings;
extern const struct store_table store_units;
extern const struct store_table store_chap_memory;
extern const struct store_table store_session_numbers;
extern const struct store_table store_spellings;
extern const struct store_table store_reservations;
extern const struct store_table store_fences;

/** store_table_put - insert a record. */
int store_table_put(sqlite3 *database, const struct store_table *table, const void *record,
		    struct fault *fault);

/** store_table_select - prepare reading all records in the order of their creation; then comes the rowid. */
int store_table_select(sqlite3 *database, const struct store_table *table, struct sql *out,
		       struct fault *fault);

/** store_table_get - the present row into a zeroed record; sets ->failed when pathd did not write it. */
void store_table_get(struct sql *sql, const struct store_table *table, void *record);
