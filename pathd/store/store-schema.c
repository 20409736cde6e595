/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The database schema. A change that an older pathd cannot ignore requires a new version: append a
 * step, and never edit an existing one. Other additions go into add_columns().
 */
#include <assert.h>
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
#include "store-sql.h"

#define APPLICATION_ID 0x70617468 /* "path" */

#define OPTION_COLUMNS                                                                         \
	"specified INTEGER NOT NULL, flags INTEGER NOT NULL, header_digest INTEGER NOT NULL, " \
	"data_digest INTEGER NOT NULL, max_connections INTEGER NOT NULL, "                     \
	"time2wait_s INTEGER NOT NULL, time2retain_s INTEGER NOT NULL, "                       \
	"path_timeout_ms INTEGER NOT NULL, queue_depth INTEGER NOT NULL, "                     \
	"auth INTEGER NOT NULL, user TEXT NOT NULL, secret BLOB, "                             \
	"target_user TEXT NOT NULL, target_secret BLOB"

/* A cache: the next discovery fills it again. */
#define DISCOVERED_TABLE                                                                     \
	"CREATE TABLE discovered (portal_host TEXT NOT NULL, portal_port INTEGER NOT NULL, " \
	"	target_name TEXT NOT NULL, host TEXT NOT NULL, port INTEGER NOT NULL, "            \
	"	tag INTEGER, found_s INTEGER NOT NULL, "                                           \
	"	PRIMARY KEY (portal_host, portal_port, target_name, host, port));"

/* The columns maps.rr_min_io and paths.admin_failed are unused and always 0. */
static const char version_1[] =
	"CREATE TABLE node (id INTEGER PRIMARY KEY CHECK (id = 1), name TEXT NOT NULL, "
	"	host_random INTEGER NOT NULL, target_secret BLOB, "
	"	next_login_id INTEGER NOT NULL);"
	"CREATE TABLE portals (host TEXT NOT NULL, port INTEGER NOT NULL, " OPTION_COLUMNS
	",	PRIMARY KEY (host, port));"
	"CREATE TABLE targets (name TEXT NOT NULL PRIMARY KEY, alias TEXT NOT NULL, "
	"	hidden INTEGER NOT NULL, has_address INTEGER NOT NULL, host TEXT NOT NULL, "
	"	port INTEGER NOT NULL, tag INTEGER, " OPTION_COLUMNS ");" DISCOVERED_TABLE
	"CREATE TABLE logins (id INTEGER PRIMARY KEY, initiator_name TEXT NOT NULL, "
	"	target_name TEXT NOT NULL, host TEXT NOT NULL, port INTEGER NOT NULL, tag INTEGER, "
	"	slot INTEGER NOT NULL, informational INTEGER NOT NULL, " OPTION_COLUMNS ");"
	"CREATE TABLE isids (initiator_name TEXT NOT NULL, target_name TEXT NOT NULL, "
	"	slot INTEGER NOT NULL, isid BLOB NOT NULL, "
	"	PRIMARY KEY (initiator_name, target_name, slot), "
	"	UNIQUE (initiator_name, target_name, isid));"
	"CREATE TABLE maps (wwid TEXT NOT NULL PRIMARY KEY, name TEXT NOT NULL UNIQUE, "
	"	alias TEXT NOT NULL, specified INTEGER NOT NULL, policy TEXT NOT NULL, "
	"	failback INTEGER NOT NULL, no_path INTEGER NOT NULL, "
	"	no_path_timeout_ms INTEGER NOT NULL, rr_min_io INTEGER NOT NULL);"
	"CREATE TABLE paths (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE, "
	"	target_name TEXT NOT NULL, host TEXT NOT NULL, port INTEGER NOT NULL, tag INTEGER, "
	"	role INTEGER NOT NULL, preferred INTEGER NOT NULL, weight INTEGER NOT NULL, "
	"	admin_failed INTEGER NOT NULL, PRIMARY KEY (wwid, target_name, host, port));"
	"CREATE TABLE chap_memory (target_name TEXT NOT NULL PRIMARY KEY, "
	"	algorithm INTEGER NOT NULL);";

/* Keys are 8-byte blobs in wire format, because SQLite integers are signed. */
static const char version_2[] =
	"CREATE TABLE reservations (wwid TEXT NOT NULL PRIMARY KEY, intent INTEGER NOT NULL, "
	"	key BLOB NOT NULL, old_key BLOB NOT NULL, type INTEGER NOT NULL, "
	"	confirmed INTEGER NOT NULL, fenced_peer INTEGER NOT NULL, "
	"	generation INTEGER NOT NULL, boot TEXT NOT NULL);"
	"ALTER TABLE node ADD COLUMN cluster_id INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE node ADD COLUMN node_id INTEGER NOT NULL DEFAULT 0;";

static const char version_3[] =
	"CREATE TABLE map_targets (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE, "
	"	target_name TEXT NOT NULL, auth INTEGER NOT NULL, PRIMARY KEY (wwid, target_name));";

/* Nexuses that may have writes in flight, with the same key as the isids table. */
static const char version_4[] =
	"CREATE TABLE open_nexuses (initiator_name TEXT NOT NULL, target_name TEXT NOT NULL, "
	"	slot INTEGER NOT NULL, PRIMARY KEY (initiator_name, target_name, slot));";

static const char version_5[] =
	"ALTER TABLE reservations ADD COLUMN doubts INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE reservations ADD COLUMN calm INTEGER NOT NULL DEFAULT 0;"
	"ALTER TABLE reservations ADD COLUMN elder BLOB NOT NULL DEFAULT (zeroblob(8));";

/* keys_before and keys_after: see STORE_KEYS_BYTES. */
static const char version_6[] =
	"CREATE TABLE fences (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE, "
	"	victim BLOB NOT NULL, state INTEGER NOT NULL, who TEXT NOT NULL, "
	"	ordered_us INTEGER NOT NULL, ended_us INTEGER NOT NULL, met INTEGER NOT NULL, "
	"	ending INTEGER NOT NULL, result TEXT NOT NULL, keys_before BLOB NOT NULL, keys_after BLOB NOT NULL, "
	"	PRIMARY KEY (wwid, victim));";

/* The host that created the state directory: ->id of struct machine. "": unknown. */
static const char version_7[] = "ALTER TABLE node ADD COLUMN machine TEXT NOT NULL DEFAULT '';";

/* A second identifier of the host that created the state directory: ->host of struct machine. */
static const char version_8[] = "ALTER TABLE node ADD COLUMN host TEXT NOT NULL DEFAULT '';";

/* The outgoing interface of a login. */
static const char version_9[] = "ALTER TABLE logins ADD COLUMN interface TEXT NOT NULL DEFAULT '';";

static const char version_10[] =
	"ALTER TABLE logins ADD COLUMN awaited INTEGER NOT NULL DEFAULT 1;";

/* The boot ID, for logins that are valid during one boot only. */
static const char version_11[] = "ALTER TABLE logins ADD COLUMN boot TEXT NOT NULL DEFAULT '';";

static const char version_12[] = "ALTER TABLE logins RENAME COLUMN informational TO former;";

static const char version_13[] =
	"CREATE TABLE spellings (target_name TEXT NOT NULL PRIMARY KEY, spelling TEXT NOT NULL);";

#define FROM_COLUMNS(table)                                         \
	"ALTER TABLE " table " RENAME COLUMN flags TO from_portal;" \
	"ALTER TABLE " table " RENAME COLUMN max_connections TO from_target;"

static const char version_14[] = FROM_COLUMNS("portals") FROM_COLUMNS("targets")
	FROM_COLUMNS("logins");

/* A fixed initiator name, which does not change with the node's name. */
static const char version_15[] = "ALTER TABLE logins ADD COLUMN own_name TEXT NOT NULL DEFAULT '';";

/* versions[n] upgrades the schema from version n to n + 1. */
static const char *const versions[] = {
	version_1,  version_2,  version_3,  version_4,  version_5,
	version_6,  version_7,  version_8,  version_9,  version_10,
	version_11, version_12, version_13, version_14, version_15,
};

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

static int upgrade(sqlite3 *database, int64_t version, const struct machine *machine,
		   struct fault *fault)
{
	char pragma[64];

	for (size_t step = (size_t)version; step < ARRAY_SIZE(versions); step++)
		if (sql_execute(database, versions[step], fault) < 0)
			return fault->code;
	if (version == 0 && make_node(database, machine, fault) < 0)
		return fault->code;
	snprintf(pragma, sizeof(pragma), "PRAGMA application_id = %d", APPLICATION_ID);
	if (sql_execute(database, pragma, fault) < 0)
		return fault->code;
	snprintf(pragma, sizeof(pragma), "PRAGMA user_version = %zu", ARRAY_SIZE(versions));
	return sql_execute(database, pragma, fault);
}

int store_repair(sqlite3 *database, int (*check)(sqlite3 *database, struct fault *fault),
		 struct fault *fault)
{
	struct fault again = { 0 };

	if (sql_execute(database,
			"BEGIN IMMEDIATE; DROP TABLE discovered; " DISCOVERED_TABLE "REINDEX",
			NULL) == 0 &&
	    check(database, &again) == 0 && sql_execute(database, "COMMIT", NULL) == 0)
		return 0;
	sql_execute(database, "ROLLBACK", NULL);
	return fault->code;
}

/*
 * Columns and tables that were added later and that an older pathd can ignore. They do not need a
 * new schema version.
 */
static const char target_portals[] =
	"CREATE TABLE IF NOT EXISTS target_portals ("
	"	target_name TEXT NOT NULL REFERENCES targets ON DELETE CASCADE, host TEXT NOT NULL, "
	"	port INTEGER NOT NULL, tag INTEGER, PRIMARY KEY (target_name, host, port));";

/* Explicitly attached and detached LUNs. Without this table, all LUNs are used. */
static const char luns_table[] =
	"CREATE TABLE IF NOT EXISTS units (target_name TEXT NOT NULL, lun INTEGER NOT NULL, "
	"	wwid TEXT NOT NULL, wanted INTEGER NOT NULL, PRIMARY KEY (target_name, lun));";

static const char session_numbers[] =
	"CREATE TABLE IF NOT EXISTS session_numbers (target_name TEXT NOT NULL, slot INTEGER NOT NULL, "
	"	number INTEGER NOT NULL, PRIMARY KEY (target_name, slot));";

static const char portal_sets[] =
	"CREATE TABLE IF NOT EXISTS portal_sets (target_name TEXT NOT NULL, portal TEXT NOT NULL, "
	"	number INTEGER NOT NULL, PRIMARY KEY (target_name, portal));";

static const char known_portals[] =
	"CREATE TABLE IF NOT EXISTS known_portals (target_name TEXT NOT NULL, portal TEXT NOT NULL, "
	"	origin INTEGER NOT NULL, PRIMARY KEY (target_name, portal));";

static const char map_luns[] =
	"CREATE TABLE IF NOT EXISTS map_luns (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE, "
	"	target_name TEXT NOT NULL, lun BLOB NOT NULL, duplicated INTEGER NOT NULL, "
	"	PRIMARY KEY (wwid, target_name));";

static const char drain_timeouts[] =
	"CREATE TABLE IF NOT EXISTS drain_timeouts ("
	"	wwid TEXT NOT NULL PRIMARY KEY REFERENCES maps ON DELETE CASCADE, "
	"	time_us INTEGER NOT NULL);";

static const char lost_paths[] =
	"CREATE TABLE IF NOT EXISTS lost_paths (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE, "
	"	target_name TEXT NOT NULL, portal TEXT NOT NULL, PRIMARY KEY (wwid, target_name, portal));";

static const char bindings[] =
	"CREATE TABLE IF NOT EXISTS bindings ("
	"	wwid TEXT NOT NULL PRIMARY KEY REFERENCES maps ON DELETE CASCADE);";

/*
 * The discovery results of iSNS servers go into the discovered table, whose rows are ignored if
 * their portal is unknown.
 */
static const char isns_servers[] =
	"CREATE TABLE IF NOT EXISTS isns_servers (host TEXT NOT NULL, port INTEGER NOT NULL, "
	"	file TEXT NOT NULL, PRIMARY KEY (host, port));";

static const char ipsec_portals[] =
	"CREATE TABLE IF NOT EXISTS ipsec_portals (host TEXT NOT NULL, port INTEGER NOT NULL, "
	"	secret BLOB, PRIMARY KEY (host, port));";

static const char rosters[] =
	"CREATE TABLE IF NOT EXISTS rosters (id INTEGER NOT NULL PRIMARY KEY, arbiter TEXT NOT NULL, "
	"	known INTEGER NOT NULL, generation INTEGER NOT NULL, nodes BLOB NOT NULL, "
	"	states BLOB NOT NULL);";

/* SQLite accepts only a literal as the default of a column that is added to a table with rows. */
#define ZEROS_32 "0000000000000000000000000000000000000000000000000000000000000000"
static const char gateways_column[] = "BLOB NOT NULL DEFAULT x'" ZEROS_32 ZEROS_32 ZEROS_32 ZEROS_32
				      "'";
static_assert(DSM_RESERVATION_GATEWAYS_MAX == 32, "the default of reservations.gateways");

static const char group_column[] = "INTEGER NOT NULL DEFAULT 65536";
static_assert(STORE_GROUP_UNKNOWN == 65536, "the default of open_nexuses.portal_group");

static int add_column(sqlite3 *database, const char *table, const char *column, const char *type,
		      struct fault *fault)
{
	int64_t count;
	char sql[400];

	snprintf(sql, sizeof(sql), "SELECT count(*) FROM pragma_table_info('%s') WHERE name = '%s'",
		 table, column);
	if (sql_number(database, sql, &count, fault) < 0)
		return fault->code;
	snprintf(sql, sizeof(sql), "ALTER TABLE %s ADD COLUMN %s %s", table, column, type);
	return count == 0 ? sql_execute(database, sql, fault) : 0;
}

static int add_option_columns(sqlite3 *database, const char *table, struct fault *fault)
{
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++)
		if (add_column(database, table, login_option_table[i].column,
			       "INTEGER NOT NULL DEFAULT 0", fault) < 0)
			return fault->code;
	return 0;
}

static int add_columns(sqlite3 *database, struct fault *fault)
{
	static const char *const tables[] = { "portals", "targets", "logins" };

	for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
		if (add_option_columns(database, tables[i], fault) < 0)
			return fault->code;
	if (add_column(database, "portals", "file", "TEXT NOT NULL DEFAULT ''", fault) < 0 ||
	    add_column(database, "targets", "lun_names", "TEXT NOT NULL DEFAULT ''", fault) < 0 ||
	    add_column(database, "logins", "lun_names", "TEXT NOT NULL DEFAULT ''", fault) < 0 ||
	    add_column(database, "node", "file_secret", "BLOB", fault) < 0 ||
	    add_column(database, "open_nexuses", "portal_group", group_column, fault) < 0 ||
	    add_column(database, "reservations", "use", "INTEGER NOT NULL DEFAULT 0", fault) < 0 ||
	    add_column(database, "reservations", "gateways", gateways_column, fault) < 0 ||
	    add_column(database, "logins", "acknowledged", "INTEGER NOT NULL DEFAULT 0", fault) <
		    0 ||
	    add_column(database, "logins", "all_portals", "INTEGER NOT NULL DEFAULT 0", fault) <
		    0 ||
	    add_column(database, "maps", "accepted_wwid", "TEXT NOT NULL DEFAULT ''", fault) < 0 ||
	    sql_execute(database, rosters, fault) < 0 ||
	    sql_execute(database, target_portals, fault) < 0 ||
	    sql_execute(database, map_luns, fault) < 0 ||
	    sql_execute(database, bindings, fault) < 0 ||
	    sql_execute(database, drain_timeouts, fault) < 0 ||
	    sql_execute(database, lost_paths, fault) < 0 ||
	    sql_execute(database, session_numbers, fault) < 0 ||
	    sql_execute(database, portal_sets, fault) < 0 ||
	    sql_execute(database, known_portals, fault) < 0 ||
	    sql_execute(database, isns_servers, fault) < 0 ||
	    sql_execute(database, ipsec_portals, fault) < 0 ||
	    sql_execute(database, luns_table, fault) < 0)
		return fault->code;
	return add_column(database, "logins", "file", "TEXT NOT NULL DEFAULT ''", fault);
}

static int refuse_version(int64_t version, struct fault *fault)
{
	return fault_set(
		fault, -ENOTSUP,
		"state database: schema version %lld is not supported (maximum %zu); use the "
		"newer pathd that wrote it",
		(long long)version, ARRAY_SIZE(versions));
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
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || read(fd, header, sizeof(header)) != sizeof(header) ||
	    get_be32(header + 68) != APPLICATION_ID ||
	    get_be32(header + 60) <= ARRAY_SIZE(versions))
		return 0;
	return refuse_version(get_be32(header + 60), fault);
}

int store_migrate(sqlite3 *database, const struct machine *machine, struct fault *fault)
{
	int64_t version;
	int64_t application;
	int64_t tables;

	if (sql_number(database, "PRAGMA user_version", &version, fault) < 0 ||
	    sql_number(database, "PRAGMA application_id", &application, fault) < 0 ||
	    sql_number(database, "SELECT count(*) FROM sqlite_schema", &tables, fault) < 0)
		return fault->code;
	if (tables > 0 && application != APPLICATION_ID)
		return fault_set(fault, -EUCLEAN, "state database: not created by pathd");
	if (version > (int64_t)ARRAY_SIZE(versions) || version < 0)
		return refuse_version(version, fault);
	if (version == (int64_t)ARRAY_SIZE(versions))
		return add_columns(database, fault);
	if (sql_execute(database, "BEGIN IMMEDIATE", fault) < 0)
		return fault->code;
	if (upgrade(database, version, machine, fault) < 0 || add_columns(database, fault) < 0) {
		sql_execute(database, "ROLLBACK", NULL);
		return fault->code;
	}
	return sql_execute(database, "COMMIT", fault);
}
