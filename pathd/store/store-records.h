/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Schema, record and backup functions of the state database. Internal to store/. */
#pragma once

#include <sqlite3.h>

#include "store.h"

struct fault;
struct machine;

/**
 * store_read_version - return the schema version, or 0 for an empty database. Changes nothing.
 *
 * Errors: -ENOTSUP if this pathd cannot use or upgrade the version; -EUCLEAN for a foreign database.
 */
int store_read_version(sqlite3 *database, struct fault *fault);

/** store_migrate - upgrade the schema from @version, or create it for @machine if @version is 0. */
int store_migrate(sqlite3 *database, int version, const struct machine *machine,
		  struct fault *fault);

/** store_convert_version_15 - convert the tables to version 16, inside the caller's transaction. */
[[nodiscard]] int store_convert_version_15(sqlite3 *database, struct fault *fault);

/** store_change_record - apply one change inside the caller's transaction. */
int store_change_record(sqlite3 *database, const struct store_change *change, struct fault *fault);

/**
 * store_repair - rebuild the indexes and empty the discovery cache of a corrupt database.
 * @check: integrity check; returns 0 if the database is intact
 *
 * Returns 0 if that has repaired the database. Otherwise rolls back and returns the error that
 * @fault already holds.
 */
int store_repair(sqlite3 *database, int (*check)(sqlite3 *database, struct fault *fault),
		 struct fault *fault);

/** store_backup_write - replace the backup, pathd.db.copy. Blocks. */
int store_backup_write(sqlite3 *database, const char *state_dir, struct fault *fault);

bool store_has_backup(const char *state_dir);

/**
 * store_backup_is_stale - return whether a backup exists and the database may be newer.
 *
 * Call it only while the database is closed.
 */
bool store_backup_is_stale(const char *state_dir);

/**
 * store_backup_is_orphaned - return whether a backup exists but the database is missing or empty.
 */
bool store_backup_is_orphaned(const char *state_dir);

/** store_read_records - read all tables into @out, which must be zeroed. */
int store_read_records(sqlite3 *database, struct store_image *out, struct fault *fault);
