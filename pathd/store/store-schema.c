/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Creates and upgrades the database. store-table.c describes the current form of the tables. Every
 * change to them needs a new VERSION, except for a column that an older pathd can ignore, such as a
 * login option. A change to an existing table also needs an entry in steps[], and a new VERSION needs
 * a dump in tests/unit/pathd/store/formats/.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "host/machine.h"
#include "store.h"
#include "store-records.h"
#include "store-table.h"

#define APPLICATION_ID 0x70617468 /* "path" */
#define OLDEST_VERSION 15         /* of pathd 0.1.0 */
#define VERSION 23

/* machine and host identify the host that created the state directory: struct machine. */
static const char node_table[] =
	"CREATE TABLE node (id INTEGER PRIMARY KEY CHECK (id = 1), name TEXT NOT NULL, "
	"	host_random INTEGER NOT NULL, target_secret BLOB, file_secret BLOB, "
	"	next_login_id INTEGER NOT NULL, cluster_id INTEGER NOT NULL DEFAULT 0, "
	"	node_id INTEGER NOT NULL DEFAULT 0, machine TEXT NOT NULL DEFAULT '', "
	"	host TEXT NOT NULL DEFAULT '', ids_from_corosync INTEGER NOT NULL DEFAULT 0, "
	"	nodes TEXT NOT NULL DEFAULT '')";

/*
 * The changes to existing tables, in ascending order of versions. A step is skipped if the database
 * is older than its table, because that table is created after the steps, in its current form.
 * Versions 17, 19 and 21 also added tables.
 */
static const struct step {
	int version; /* the first that has the change */
	const char *table;
	const char *sql;
} steps[] = {
	/* Session numbers no longer follow from the order of the ISIDs, which can now expire. */
	{ 17, "session_numbers",
	  "INSERT OR IGNORE INTO session_numbers "
	  "	SELECT target_name, slot, min(row_number() OVER (ORDER BY min(rowid)), 65535) "
	  "	FROM isids GROUP BY target_name, slot" },
	{ 18, "logins", "ALTER TABLE logins ADD iface_name TEXT NOT NULL DEFAULT ''" },
	{ 20, "node",
	  "ALTER TABLE node ADD ids_from_corosync INTEGER NOT NULL DEFAULT 0; "
	  "ALTER TABLE node ADD nodes TEXT NOT NULL DEFAULT ''" },
	{ 22, "maps", "ALTER TABLE maps ADD dm_wwid TEXT NOT NULL DEFAULT ''" },
};

/*
 * Converts the reservation records of 0.4.0, after the new tables are created. The columns
 * uses_reservations and arbiter stay in the node table, because SQLite 3.34 cannot drop a column.
 *   mode:   1 cluster disk or SCSI-2 map, also if only pathd.conf made it one
 *   intent: 0 never joined, 1 left, 2 registered, 3 fenced, 4 foreign, 5 duplicate ID, 6 lost
 *   use:    2 registered only to fence another node; 4 and 5 unfenced since the last intent
 */
/* clang-format off */
static const struct step reservations_step = { 23, "reservations",
	/* An unconfirmed registration may have followed a fence, and a test would accept it. */
	"CREATE VIEW disks AS SELECT *, "
	"	intent = 2 AND use != 2 AND confirmed AND unconfirmed = 0 AS has_key, "
	"	intent IN (3, 6) AND use < 4 AS has_lost_key, "
	"	wwid IN (SELECT wwid FROM maps, rosters "
	"		WHERE arbiter != '' AND arbiter IN (wwid, original_wwid)) AS is_arbiter "
	"	FROM reservations WHERE mode = 1; "
	/* Only an unfence registers on a joined disk that has no key. */
	"INSERT INTO cluster_disks (wwid, role) "
	"	SELECT wwid, 1 + (intent IN (3, 6) OR intent = 2 AND use != 2) FROM disks; "
	/* Only a member adopts keys. Types 0 and 6 may be SCSI-2 maps, whose keys a reset removes. */
	"DELETE FROM caller_keys WHERE wwid IN (SELECT wwid FROM disks); "
	"INSERT INTO caller_keys (wwid, key, adopted, flags, configured, changing, next_key, "
	"		next_flags, holder, type, ports, marks) "
	"	SELECT wwid, key, 1, 0, zeroblob(8), 0, zeroblob(8), 0, 0, 0, zeroblob(256), "
	"		zeroblob(64) FROM disks JOIN maps USING (wwid) "
	"	WHERE has_key AND NOT EXISTS (SELECT 1 FROM disks WHERE is_arbiter AND NOT has_key "
	"		OR intent = 5 OR has_lost_key AND type NOT IN (0, 6)); "
	/* A node without a key on the arbiter marked its other disks as fenced even after a reboot. */
	"INSERT INTO converted_disks (wwid, boot) SELECT wwid, boot FROM disks "
	"	WHERE (has_lost_key AND (intent = 3 OR confirmed) "
	"		OR intent IN (2, 5) AND use != 2 AND confirmed) "
	"	AND (is_arbiter OR NOT EXISTS (SELECT 1 FROM disks WHERE is_arbiter AND intent != 2)); "
	"DROP VIEW disks; DROP TABLE reservations; DROP TABLE fences; DROP TABLE rosters" };
/* clang-format on */

static int make_node(sqlite3 *database, const struct machine *machine, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };
	uint32_t host_random;

	if (machine_isid_random(machine, &host_random) < 0)
		return fault_set(fault, -EIO,
				 "state database: no random data available for new ISIDs");
	if (sql_prepare(
		    database,
		    "INSERT INTO node (id, name, host_random, next_login_id) VALUES (1, '', ?, 1)",
		    &sql, fault) < 0)
		return fault->code;
	sql_put_number(&sql, host_random);
	return sql_run(&sql, fault);
}

/* Add the columns of login options that are newer than the database. An older pathd ignores them. */
static int add_option_columns(sqlite3 *database, const char *table, struct fault *fault)
{
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++)
		if (sql_add_column(database, table, login_option_table[i].column, SQL_OPTION_TYPE,
				   fault) < 0)
			return fault->code;
	return 0;
}

int store_repair(sqlite3 *database, int (*check)(sqlite3 *database, struct fault *fault),
		 struct fault *fault)
{
	struct fault again = { 0 };

	if (sql_execute(database, "BEGIN IMMEDIATE; DROP TABLE discovered", NULL) == 0 &&
	    store_table_create(database, &store_discovered, NULL) == 0 &&
	    sql_execute(database, "REINDEX", NULL) == 0 && check(database, &again) == 0 &&
	    sql_execute(database, "COMMIT", NULL) == 0)
		return 0;
	sql_execute(database, "ROLLBACK", NULL);
	return fault->code;
}

/* ---- versions ---- */

static int check_version(int64_t version, struct fault *fault)
{
	if (version > VERSION)
		return fault_set(
			fault, -ENOTSUP,
			"state database: schema version %lld is not supported (maximum %d); "
			"use the newer pathd that wrote it",
			(long long)version, VERSION);
	if (version < OLDEST_VERSION)
		return fault_set(fault, -ENOTSUP,
				 "state database: schema version %lld is too old (minimum %d); "
				 "keep the file: it holds this host's ISIDs and fence state",
				 (long long)version, OLDEST_VERSION);
	return 0;
}

/*
 * A running daemon has locked the database exclusively, so read the version from the file header.
 * Source: SQLite Database File Format, 1.3.
 */
int store_check_version(const char *state_dir, struct fault *fault)
{
	uint8_t header[100];
	char path[4096];
	cleanup(closep) int fd = -1;

	snprintf(path, sizeof(path), "%s/pathd.db", state_dir);
	/* The package scripts call this as root, also if the directory belongs to pathd-engine. */
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0 || read(fd, header, sizeof(header)) != sizeof(header) ||
	    get_be32(header + 68) != APPLICATION_ID)
		return 0;
	return check_version(get_be32(header + 60), fault);
}

int store_read_version(sqlite3 *database, struct fault *fault)
{
	int64_t version;
	int64_t application;
	int64_t tables;

	if (sql_number(database, "PRAGMA user_version", &version, fault) < 0 ||
	    sql_number(database, "PRAGMA application_id", &application, fault) < 0 ||
	    sql_number(database, "SELECT count(*) FROM sqlite_schema", &tables, fault) < 0)
		return fault->code;
	if (tables == 0 && version == 0)
		return 0;
	if (application != APPLICATION_ID)
		return fault_set(fault, -EUCLEAN, "state database: not created by pathd");
	return check_version(version, fault) < 0 ? fault->code : (int)version;
}

static int run_step(sqlite3 *database, const struct step *step, struct fault *fault)
{
	int64_t columns;
	char sql[96];

	snprintf(sql, sizeof(sql), "SELECT count(*) FROM pragma_table_info('%s')", step->table);
	if (sql_number(database, sql, &columns, fault) < 0)
		return fault->code;
	return columns > 0 ? sql_execute(database, step->sql, fault) : 0;
}

/* @version is 0 for an empty database. */
static int write_schema(sqlite3 *database, int version, const struct machine *machine,
			struct fault *fault)
{
	char pragmas[80];

	if (version == 15 && store_convert_version_15(database, fault) < 0)
		return fault_prefix(fault, "cannot upgrade from schema version 15");
	for (const struct step *step = steps; step < steps + ARRAY_SIZE(steps); step++)
		if (step->version > version && run_step(database, step, fault) < 0)
			return fault_prefix(fault, "cannot upgrade from schema version %d",
					    step->version - 1);
	if (version == 0 && (sql_execute(database, node_table, fault) < 0 ||
			     make_node(database, machine, fault) < 0))
		return fault->code;
	for (size_t i = 0; store_tables[i]; i++)
		if (store_table_create(database, store_tables[i], fault) < 0)
			return fault->code;
	if (reservations_step.version > version &&
	    run_step(database, &reservations_step, fault) < 0)
		return fault_prefix(fault, "cannot convert the reservations of pathd 0.4.0");
	snprintf(pragmas, sizeof(pragmas), "PRAGMA application_id = %d; PRAGMA user_version = %d",
		 APPLICATION_ID, VERSION);
	return sql_execute(database, pragmas, fault);
}

static int change_version(sqlite3 *database, int version, const struct machine *machine,
			  struct fault *fault)
{
	if (sql_execute(database, "BEGIN IMMEDIATE", fault) < 0)
		return fault->code;
	if (write_schema(database, version, machine, fault) < 0) {
		sql_execute(database, "ROLLBACK", NULL);
		return fault->code;
	}
	return sql_execute(database, "COMMIT", fault);
}

int store_migrate(sqlite3 *database, int version, const struct machine *machine,
		  struct fault *fault)
{
	if ((version != VERSION && change_version(database, version, machine, fault) < 0) ||
	    sql_add_column(database, "node", "copied_name", "TEXT NOT NULL DEFAULT ''", fault) <
		    0 ||
	    sql_add_column(database, "map_targets", "retired", "INTEGER NOT NULL DEFAULT 0",
			   fault) < 0 ||
	    add_option_columns(database, "portals", fault) < 0 ||
	    add_option_columns(database, "targets", fault) < 0)
		return fault->code;
	return add_option_columns(database, "logins", fault);
}
