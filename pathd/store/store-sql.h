/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Thin SQLite wrappers that report errors through struct fault. Internal to store/. */
#pragma once

#include <sqlite3.h>
#include <stddef.h>
#include <stdint.h>

#include "store.h"

struct fault;

#define SQL_MAX 3000 /* size of a buffer for a generated statement */

/** sql_fault - store the connection's last error in @fault and return it as a negative errno. */
int sql_fault(sqlite3 *database, struct fault *fault);

/** sql_execute - run statements that have no parameters and no results. */
int sql_execute(sqlite3 *database, const char *sql, struct fault *fault);

/** sql_number - run a query that returns one integer. */
int sql_number(sqlite3 *database, const char *sql, int64_t *out, struct fault *fault);

/** sql_add_column - add @column with the definition @type to @table, unless the table has it. */
[[nodiscard]] int sql_add_column(sqlite3 *database, const char *table, const char *column,
				 const char *type, struct fault *fault);

/** A statement whose parameters are bound, or columns read, from left to right. Starts zeroed. */
struct sql {
	sqlite3_stmt *statement;
	int index; /* number of parameters bound or columns read so far */
	/* binding: out of memory; reading: a value that pathd would not have written */
	bool failed;
};

int sql_prepare(sqlite3 *database, const char *text, struct sql *out, struct fault *fault);

/** For `cleanup(sql_end) struct sql sql = { 0 }`. */
void sql_end(struct sql *sql);

void sql_put_number(struct sql *sql, int64_t value);
void sql_put_text(struct sql *sql, const char *text); /* must stay valid until sql_run() */
void sql_put_bytes(struct sql *sql, const void *bytes, size_t length); /* copied */
void sql_put_secret(struct sql *sql, const struct secret_sealed *secret);
void sql_put_tag(struct sql *sql, const struct iscsi_address *address); /* tag or NULL */
void sql_put_options(struct sql *sql, const struct store_options *options);

/** sql_run - execute the statement. Returns 0, or a negative errno in @fault. */
int sql_run(struct sql *sql, struct fault *fault);

/*
 * These read the next column of the current row. They set ->failed if the value is out of range,
 * too long or of the wrong type.
 */
uint64_t sql_get_number(struct sql *sql, uint64_t highest);
void sql_get_text(struct sql *sql, char *out, size_t size);
void sql_get_bytes(struct sql *sql, void *out, size_t length); /* exactly @length bytes */
void sql_get_secret(struct sql *sql, struct secret_sealed *out);
void sql_get_tag(struct sql *sql, struct iscsi_address *out);
void sql_get_options(struct sql *sql, struct store_options *out);

/** The columns of struct store_options, in the order of sql_put_options() and sql_get_options(). */
#define SQL_OPTION_COLUMN(name, number, option, member, column, ...) column ", "
#define SQL_OPTION_PARAMETER(...) "?, "
#define SQL_OPTIONS                                                \
	"specified, from_portal, from_target, " LOGIN_OPTION_ROWS( \
		SQL_OPTION_COLUMN) "auth, user, secret, target_user, target_secret"
#define SQL_OPTIONS_PARAMETERS "?, ?, ?, " LOGIN_OPTION_ROWS(SQL_OPTION_PARAMETER) "?, ?, ?, ?, ?"

/** The same columns for CREATE TABLE. An older pathd omits a newer option, so each has a default. */
#define SQL_OPTION_TYPE " INTEGER NOT NULL DEFAULT 0"
#define SQL_OPTION_DEFINITION(name, number, option, member, column, ...) ", " column SQL_OPTION_TYPE
#define SQL_OPTIONS_DEFINITION                                                                     \
	"specified INTEGER NOT NULL, from_portal INTEGER NOT NULL, from_target INTEGER NOT NULL, " \
	"auth INTEGER NOT NULL, user TEXT NOT NULL, secret BLOB, target_user TEXT NOT NULL, "      \
	"target_secret BLOB" LOGIN_OPTION_ROWS(SQL_OPTION_DEFINITION)
