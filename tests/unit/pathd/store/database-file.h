/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Creates and reads STATE_DIR/pathd.db with SQLite alone, without the code under test. */
#pragma once

#include <limits.h>
#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/cleanup.h"

#define FORMATS_DIRECTORY UNIT_DIRECTORY "/pathd/store/formats"

/*
 * Lists the columns, foreign keys and indexes. It omits the order and the defaults of the columns,
 * because pathd names every column in its statements. An INTEGER PRIMARY KEY is never NULL, whether
 * or not it is declared so. Two unused columns of version 21 stay in an upgraded database; see
 * store-schema.c.
 */
/* clang-format off */
static const char describe_schema[] =
	"PRAGMA user_version; PRAGMA application_id;"
	"SELECT t.name, c.name, c.type, c.\"notnull\" OR (c.pk AND c.name = 'id'), c.pk"
	"	FROM sqlite_schema t, pragma_table_info(t.name) c"
	"	WHERE NOT (t.name = 'node' AND c.name IN ('uses_reservations', 'arbiter'))"
	"	ORDER BY 1, 2;"
	"SELECT t.name, k.\"from\", k.\"table\", k.\"to\", k.on_update, k.on_delete"
	"	FROM sqlite_schema t, pragma_foreign_key_list(t.name) k ORDER BY 1, 2;"
	"SELECT t.name, i.name, c.seqno, c.name, i.\"unique\", i.origin"
	"	FROM sqlite_schema t, pragma_index_list(t.name) i, pragma_index_info(i.name) c"
	"	ORDER BY 1, 2, 3";
/* clang-format on */

static inline int append_row(void *rows, int count, char **values, char **)
{
	for (int i = 0; i < count; i++)
		if (fprintf(rows, "%s%c", values[i] ?: "NULL", i + 1 < count ? ' ' : '\n') < 0)
			return 1;
	return 0;
}

/** Runs @sql, and returns the resulting rows as lines of text, which the caller frees. */
static inline char *query(const char *state_dir, const char *sql)
{
	char path[PATH_MAX];
	char *text;
	size_t length;
	FILE *rows = open_memstream(&text, &length);
	sqlite3 *database;

	sqlite3_snprintf(sizeof(path), path, "%s/pathd.db", state_dir);
	assert_int_equal(sqlite3_open(path, &database), SQLITE_OK);
	if (sqlite3_exec(database, sql, append_row, rows, nullptr) != SQLITE_OK)
		fail_msg("%s", sqlite3_errmsg(database));
	sqlite3_close(database);
	assert_int_equal(fclose(rows), 0);
	return text;
}

/** Returns the text of formats/VERSION.SUFFIX, which the caller frees. */
static inline char *read_format_file(int version, const char *suffix)
{
	cleanup(fclosep) FILE *file = nullptr;
	char path[PATH_MAX];
	char *text = nullptr;
	size_t size = 0;

	sqlite3_snprintf(sizeof(path), path, "%s/%d.%s", FORMATS_DIRECTORY, version, suffix);
	file = fopen(path, "re");
	if (!file || getdelim(&text, &size, '\0', file) <= 0)
		fail_msg("cannot read %s", path);
	return text;
}

/** Creates the database that a release has written in schema @version. */
static inline void load_dump(const char *state_dir, int version)
{
	cleanup(freep) char *dump = read_format_file(version, "sql");

	free(query(state_dir, dump));
	free(query(state_dir, "PRAGMA journal_mode = WAL")); /* a dump omits the mode */
}
