/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Converts a database of schema version 15 (pathd 0.1.0) to version 16, from which the steps in
 * store-schema.c continue. So the definitions here are those of version 16, and never change.
 *
 * Of the reservation and fence records, only what those steps read is converted.
 */
#include "base/array.h"
#include "base/fault.h"
#include "store-records.h"
#include "store-sql.h"

/* Version 15 gained tables over time, so a database can lack some of them. */
static const char add_and_rename[] =
	"CREATE TABLE IF NOT EXISTS session_numbers (target_name TEXT NOT NULL, "
	"	slot INTEGER NOT NULL, number INTEGER NOT NULL, PRIMARY KEY (target_name, slot)); "
	"CREATE TABLE IF NOT EXISTS rosters (arbiter TEXT NOT NULL); "
	"CREATE TABLE IF NOT EXISTS units (target_name TEXT NOT NULL, lun INTEGER NOT NULL, "
	"	wwid TEXT NOT NULL, wanted INTEGER NOT NULL, PRIMARY KEY (target_name, lun)); "
	"ALTER TABLE units RENAME TO luns; "
	"ALTER TABLE luns RENAME wanted TO attached; "
	"ALTER TABLE logins RENAME former TO is_previous; "
	"ALTER TABLE logins RENAME awaited TO expected; "
	"ALTER TABLE logins RENAME own_name TO fixed_initiator_name; "
	"ALTER TABLE reservations RENAME doubts TO unconfirmed";

#define EMPTY_TEXT "TEXT NOT NULL DEFAULT ''"
#define ZERO "INTEGER NOT NULL DEFAULT 0"

/* The columns that all or some databases of version 15 lack. */
static const struct added_column {
	const char *table;
	const char *name;
	const char *type;
} added_columns[] = {
	{ "node", "file_secret", "BLOB" },
	{ "portals", "file", EMPTY_TEXT },
	{ "portals", "interface", EMPTY_TEXT },
	{ "targets", "lun_names", EMPTY_TEXT },
	{ "logins", "acknowledged", ZERO },
	{ "logins", "all_portals", ZERO },
	{ "logins", "file", EMPTY_TEXT },
	{ "logins", "lun_names", EMPTY_TEXT },
	{ "open_nexuses", "portal_group", "INTEGER NOT NULL DEFAULT 65536" }, /* unknown */
	{ "maps", "accepted_wwid", EMPTY_TEXT },
	{ "reservations", "use", ZERO },
	/* In version 15, every LUN with a reservation record is a cluster disk. */
	{ "reservations", "mode", "INTEGER NOT NULL DEFAULT 1" },
};

#define MAP_WWID "wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON UPDATE CASCADE, "

/*
 * These tables lose an unused column or gain ON UPDATE CASCADE. ALTER TABLE cannot change a foreign
 * key, so they are created again. The parent comes first.
 */
static const struct rebuilt_table {
	const char *name;
	const char *copied_columns;
	const char *definition;
} rebuilt_tables[] = {
	{ "maps",
	  "wwid, name, alias, accepted_wwid, specified, policy, failback, no_path, "
	  "no_path_timeout_ms",
	  "wwid TEXT NOT NULL PRIMARY KEY, name TEXT NOT NULL UNIQUE, alias TEXT NOT NULL, "
	  "original_wwid TEXT NOT NULL DEFAULT '', accepted_wwid TEXT NOT NULL, "
	  "first_name TEXT NOT NULL DEFAULT '', specified INTEGER NOT NULL, policy TEXT NOT NULL, "
	  "failback INTEGER NOT NULL, no_path INTEGER NOT NULL, no_path_timeout_ms INTEGER NOT NULL" },
	{ "paths", "wwid, target_name, host, port, tag, role, preferred, weight",
	  MAP_WWID "target_name TEXT NOT NULL, host TEXT NOT NULL, port INTEGER NOT NULL, "
		   "tag INTEGER, role INTEGER NOT NULL, preferred INTEGER NOT NULL, "
		   "weight INTEGER NOT NULL, PRIMARY KEY (wwid, target_name, host, port)" },
	{ "map_targets", "wwid, target_name, auth",
	  MAP_WWID "target_name TEXT NOT NULL, auth INTEGER NOT NULL, "
		   "PRIMARY KEY (wwid, target_name)" },
	{ "map_luns", "wwid, target_name, lun, duplicated",
	  MAP_WWID "target_name TEXT NOT NULL, lun BLOB NOT NULL, duplicated INTEGER NOT NULL, "
		   "PRIMARY KEY (wwid, target_name)" },
	{ "bindings", "wwid", MAP_WWID "PRIMARY KEY (wwid)" },
	{ "drain_timeouts", "wwid, time_us",
	  MAP_WWID "time_us INTEGER NOT NULL, PRIMARY KEY (wwid)" },
	{ "lost_paths", "wwid, target_name, portal",
	  MAP_WWID "target_name TEXT NOT NULL, portal TEXT NOT NULL, "
		   "PRIMARY KEY (wwid, target_name, portal)" },
};

int store_convert_version_15(sqlite3 *database, struct fault *fault)
{
	char sql[SQL_MAX];

	if (sql_execute(database, add_and_rename, fault) < 0)
		return fault->code;
	for (size_t i = 0; i < ARRAY_SIZE(added_columns); i++) {
		const struct added_column *column = &added_columns[i];

		if (sql_add_column(database, column->table, column->name, column->type, fault) < 0)
			return fault->code;
	}

	/* Keep the order of the rows: it determines the first target of a map. */
	for (size_t i = 0; i < ARRAY_SIZE(rebuilt_tables); i++) {
		const struct rebuilt_table *table = &rebuilt_tables[i];

		sqlite3_snprintf(
			sizeof(sql), sql,
			"CREATE TABLE IF NOT EXISTS %s (%s); ALTER TABLE %s RENAME TO old_%s",
			table->name, table->copied_columns, table->name, table->name);
		if (sql_execute(database, sql, fault) < 0)
			return fault->code;
		sqlite3_snprintf(sizeof(sql), sql,
				 "CREATE TABLE %s (%s); "
				 "INSERT INTO %s (%s) SELECT %s FROM old_%s ORDER BY rowid",
				 table->name, table->definition, table->name, table->copied_columns,
				 table->copied_columns, table->name);
		if (sql_execute(database, sql, fault) < 0)
			return fault->code;
	}

	/* Dropping old_maps deletes the rows that refer to it, so all copies must exist by now. */
	for (size_t i = 0; i < ARRAY_SIZE(rebuilt_tables); i++) {
		sqlite3_snprintf(sizeof(sql), sql, "DROP TABLE old_%s", rebuilt_tables[i].name);
		if (sql_execute(database, sql, fault) < 0)
			return fault->code;
	}
	return 0;
}
