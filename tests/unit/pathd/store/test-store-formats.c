/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Opens the database that each release has written, and compares every value. The expected values are
 * those that formats/record.sh has typed. Those that the release has chosen come from its dump.
 */
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "base/hex.h"
#include "host/machine.h"
#include "store/store.h"
#include "database-file.h"

static const struct format {
	const char *name;
	int version;
	const char *changes; /* SQL that derives a variant from the dump, or nullptr */
} formats[] = {
	{ "format 15 of pathd 0.1.0 opens whole", 15, nullptr },
	{ "format 15 opens without the tables and columns that it gained over time", 15,
	  "DROP TABLE rosters; DROP TABLE session_numbers; ALTER TABLE maps DROP accepted_wwid; "
	  "ALTER TABLE portals DROP file; ALTER TABLE logins DROP file; "
	  "ALTER TABLE logins DROP acknowledged; ALTER TABLE open_nexuses DROP portal_group; "
	  "ALTER TABLE reservations DROP use; ALTER TABLE reservations DROP gateways" },
	{ "format 16 of pathd 0.2.0 opens whole", 16, nullptr },
	{ "format 19 of pathd 0.3.0 opens whole", 19, nullptr },
	{ "format 21 of pathd 0.4.0 opens whole", 21, nullptr },
	{ "format 23 of pathd 0.5.0 opens whole", 23, nullptr },
};

/* The hash of the machine ID that record.sh sets. */
static const struct machine recording_host = { .id = "b1fe7ee3fb3b4f9f90ff795421af8752" };

struct fixture {
	const struct format *format;
	char state_dir[32];
	char dump_dir[32]; /* has the same database, which pathd never opens */
	struct secret_key *key;
	struct store_image image;
};

/* ---- what record.sh has typed ---- */

#define NODE "iqn.2026-01.org.example:node3"
#define ARRAY "iqn.2026-01.org.example:array"
#define BACKUP "iqn.2026-01.org.example:backup"
#define DATA "360000000000000000000000000000011"
#define LOGS "360000000000000000000000000000012"
#define ARCHIVE "360000000000000000000000000000021"
#define BIT(name) (UINT32_C(1) << LOGIN_##name)

static constexpr uint64_t NODE_KEY = 0xaabbccddeeff0003;

/* clang-format off */
#define PORTAL(number) { .host = "127.0.0.1", .port = (number) }
#define TARGET_PORTAL(number) { .host = "127.0.0.1", .port = (number), .has_tag = true, .tag = 1 }

#define PORTAL_BITS (BIT(HEADER_DIGEST) | BIT(LOGIN_TIMEOUT))
#define PORTAL_VALUES \
	[LOGIN_HEADER_DIGEST] = ISCSI_DIGEST_OFFER_NONE_CRC32C, [LOGIN_LOGIN_TIMEOUT] = 7000
#define ARRAY_BITS \
	(BIT(DATA_DIGEST) | BIT(TIME2WAIT) | BIT(TIME2RETAIN) | BIT(PATH_TIMEOUT) | \
	 BIT(QUEUE_DEPTH) | BIT(NOP_TIMEOUT) | BIT(NOP_INTERVAL) | BIT(ABORT_TIMEOUT) | \
	 BIT(RECOVERY_TIMEOUT) | BIT(MAX_RECV_SEGMENT) | BIT(MAX_BURST) | BIT(FIRST_BURST) | \
	 BIT(MAX_OUTSTANDING_R2T) | BIT(INITIAL_R2T) | BIT(IMMEDIATE_DATA))
#define ARRAY_VALUES \
	[LOGIN_DATA_DIGEST] = ISCSI_DIGEST_OFFER_CRC32C_NONE, [LOGIN_TIME2WAIT] = 3, \
	[LOGIN_TIME2RETAIN] = 11, [LOGIN_PATH_TIMEOUT] = 4000, [LOGIN_QUEUE_DEPTH] = 48, \
	[LOGIN_NOP_TIMEOUT] = 6000, [LOGIN_NOP_INTERVAL] = 2000, [LOGIN_ABORT_TIMEOUT] = 9000, \
	[LOGIN_RECOVERY_TIMEOUT] = 77, [LOGIN_MAX_RECV_SEGMENT] = 32768, \
	[LOGIN_MAX_BURST] = 131072, [LOGIN_FIRST_BURST] = 16384, [LOGIN_MAX_OUTSTANDING_R2T] = 2, \
	[LOGIN_INITIAL_R2T] = 1, [LOGIN_IMMEDIATE_DATA] = 0
#define ARRAY_CHAP \
	.has_auth = true, \
	.credentials = { .auth = STORE_AUTH_MUTUAL, .user = "array-user", .target_user = "mutual-user" }
#define BACKUP_CHAP \
	.has_auth = true, \
	.credentials = { .auth = STORE_AUTH_CHAP, .user = "backup-user", .one_way = true }

static const struct store_node node[] = {
	{ .name = NODE, .cluster_id = 0xaabbccddeeff, .node_id = 3 },
};
static const struct store_portal portals[] = {
	{ .address = PORTAL(3260), .options.values = { PORTAL_BITS, { PORTAL_VALUES } } },
	{ .address = PORTAL(3261),
	  .options = { .has_auth = true,
		       .credentials = { .auth = STORE_AUTH_CHAP, .user = "portal-user" } } },
};
static const struct store_portal isns_servers[] = { { .address = PORTAL(3205) } };
static const struct store_ipsec ipsecs[] = { { .address = { .host = "127.0.0.9", .port = 3260 } } };
static const struct store_target targets[] = {
	{ .name = BACKUP, .has_address = true, .address = TARGET_PORTAL(3260),
	  .options = { .values = LOGIN_ONE(QUEUE_DEPTH, 16), BACKUP_CHAP, .lun_names = " 1=archive" } },
};
static const struct store_target_portal target_portals[] = { { BACKUP, TARGET_PORTAL(3261) } };
static const struct store_discovered discovered[] = {
	{ .portal = PORTAL(3260), .target_name = ARRAY, .address = TARGET_PORTAL(3260) },
	{ .portal = PORTAL(3260), .target_name = BACKUP, .address = TARGET_PORTAL(3260) },
	{ .portal = PORTAL(3261), .target_name = ARRAY, .address = TARGET_PORTAL(3261) },
	{ .portal = PORTAL(3261), .target_name = BACKUP, .address = TARGET_PORTAL(3261) },
};
static const struct store_login logins[] = {
	{ .initiator_name = NODE, .target_name = ARRAY, .address = TARGET_PORTAL(3260),
	  .expected = true, .all_portals = true,
	  .options = { .values = { ARRAY_BITS | PORTAL_BITS, { ARRAY_VALUES, PORTAL_VALUES } },
		       ARRAY_CHAP, .from_portal = PORTAL_BITS } },
	{ .initiator_name = NODE, .target_name = ARRAY, .address = TARGET_PORTAL(3261), .slot = 1,
	  .expected = true, .all_portals = true,
	  .options = { .values = { ARRAY_BITS, { ARRAY_VALUES } }, ARRAY_CHAP } },
	{ .initiator_name = NODE, .target_name = BACKUP, .address = TARGET_PORTAL(3260),
	  .from = "lo", .expected = true,
	  .options = { .values = { PORTAL_BITS | BIT(QUEUE_DEPTH) | BIT(SCAN),
				   { PORTAL_VALUES, [LOGIN_QUEUE_DEPTH] = 16,
				     [LOGIN_SCAN] = LOGIN_SCANS_MANUAL } },
		       BACKUP_CHAP, .from_portal = PORTAL_BITS,
		       .from_target = BIT(QUEUE_DEPTH) | STORE_FROM_AUTH | STORE_FROM_LUN_NAMES,
		       .lun_names = " 1=archive" } },
};
static const struct store_isid isids[] = {
	{ .initiator_name = NODE, .target_name = ARRAY, .slot = 0 },
	{ .initiator_name = NODE, .target_name = ARRAY, .slot = 1 },
	{ .initiator_name = NODE, .target_name = BACKUP, .slot = 0 },
};
static const struct store_session_number session_numbers[] = {
	{ ARRAY, 0, 1 }, { ARRAY, 1, 2 }, { BACKUP, 0, 3 },
};
static const struct store_chap_memory chap_memory[] = {
	{ ARRAY, ISCSI_CHAP_MD5 }, { BACKUP, ISCSI_CHAP_MD5 },
};
static const struct store_portal_set portal_sets[] = {
	{ .target_name = ARRAY, .portal = "127.0.0.1:3260" },
	{ .target_name = ARRAY, .portal = "127.0.0.1:3261" },
	{ .target_name = BACKUP, .portal = "127.0.0.1:3260" },
};
static const struct store_known_portal known_portals[] = {
	{ ARRAY, "127.0.0.1:3260", STORE_PORTAL_CONFIRMED },
	{ ARRAY, "127.0.0.1:3261", STORE_PORTAL_CONFIRMED },
};
static const struct store_map maps[] = {
	{ .wwid = DATA, .name = "data", .alias = "database",
	  .specified = STORE_MAP_POLICY | STORE_MAP_FAILBACK | STORE_MAP_NO_PATH,
	  .policy = "failover", .failback = POLICY_FAILBACK_MANUAL,
	  .no_path = PLANE_NO_PATH_TIMEOUT, .no_path_timeout_ms = 45000 },
	{ .wwid = LOGS, .name = "logs", .specified = STORE_MAP_POLICY | STORE_MAP_NO_PATH,
	  .policy = "weighted-paths", .no_path = PLANE_NO_PATH_QUEUE },
	{ .wwid = ARCHIVE, .name = "archive", .specified = STORE_MAP_POLICY,
	  .policy = "round-robin-subset" },
};
static const struct store_path paths[] = {
	{ .wwid = DATA, .target_name = ARRAY, .address = TARGET_PORTAL(3261), .preferred = true },
	{ .wwid = LOGS, .target_name = ARRAY, .address = TARGET_PORTAL(3260), .weight = 10 },
	{ .wwid = LOGS, .target_name = ARRAY, .address = TARGET_PORTAL(3261), .weight = 20 },
	{ .wwid = ARCHIVE, .target_name = BACKUP, .address = TARGET_PORTAL(3260),
	  .role = POLICY_ROLE_PRIMARY },
};
static const struct store_map_target map_targets[] = {
	{ DATA, ARRAY, STORE_AUTH_MUTUAL, false },
	{ LOGS, ARRAY, STORE_AUTH_MUTUAL, false },
	{ ARCHIVE, BACKUP, STORE_AUTH_CHAP, false },
};
static const struct store_map_lun map_luns[] = {
	{ DATA, ARRAY, 0x0001000000000000, false },
	{ LOGS, ARRAY, 0x0002000000000000, false },
	{ ARCHIVE, BACKUP, 0x0001000000000000, false },
};
static const struct store_lost_path lost_paths[] = {
	{ DATA, ARRAY, "127.0.0.1:3260" }, { DATA, ARRAY, "127.0.0.1:3261" },
	{ LOGS, ARRAY, "127.0.0.1:3260" }, { LOGS, ARRAY, "127.0.0.1:3261" },
	{ ARCHIVE, BACKUP, "127.0.0.1:3260" },
};
static const struct store_name_counter name_counters[] = { { "mpath", 2 } };
static const struct store_binding bindings[] = { { LOGS } };
static const struct store_lun luns[] = { { BACKUP, 1, ARCHIVE, true } };
static const struct store_cluster_disk cluster_disks[] = { { DATA, STORE_DISK_JOINED } };
static const struct store_caller_key adopted_keys[] = {
	{ DATA, { .key = NODE_KEY, .adopted = true } },
};
static const struct store_caller_key registered_keys[] = {
	{ DATA, { .key = NODE_KEY, .next_key = NODE_KEY,
		  .marks = { DSM_CALLER_ESTABLISHED, DSM_CALLER_ESTABLISHED } } },
};
static const struct store_converted_disk converted_disks[] = {
	{ DATA, "11111111-2222-4333-8444-555555555555" },
};
/* clang-format on */

/* ---- the loaded records ---- */

/*
 * Each take_…() function checks one value of the image, and then zeroes it. The rest of its record
 * can then be compared as a whole, which includes the members that must be empty.
 */

static void take_secret(const struct fixture *fixture, struct secret_sealed *sealed,
			const char *typed)
{
	struct secret secret = { 0 };

	assert_int_equal(secret_unseal(fixture->key, sealed, &secret, nullptr), 0);
	assert_int_equal(secret.length, strlen(typed));
	assert_memory_equal(secret.bytes, typed, secret.length);
	*sealed = (struct secret_sealed){ 0 };
}

/* Returns the value of @expression in the record @index of @table in the dump. The caller frees it. */
static char *dumped(const struct fixture *fixture, const char *expression, const char *table,
		    size_t index)
{
	char sql[160];
	char *text;

	sqlite3_snprintf(sizeof(sql), sql, "SELECT %s FROM %s ORDER BY rowid LIMIT 1 OFFSET %d",
			 expression, table, (int)index);
	text = query(fixture->dump_dir, sql);
	assert_string_not_equal(text, "");
	text[strlen(text) - 1] = '\0';
	return text;
}

static uint64_t dumped_number(const struct fixture *fixture, const char *column, const char *table,
			      size_t index)
{
	cleanup(freep) char *text = dumped(fixture, column, table, index);

	return strtoull(text, nullptr, 10);
}

static void take_number(uint64_t *number, uint64_t expected)
{
	assert_int_equal(*number, expected);
	*number = 0;
}

static void take_text(char *text, const char *expected)
{
	assert_string_equal(text, expected);
	memset(text, 0, strlen(text));
}

static void take_bytes(void *bytes, size_t size, const char *expected_hex)
{
	uint8_t expected[256];

	assert_int_equal(hex_parse(expected_hex, expected, sizeof(expected)), size);
	assert_memory_equal(bytes, expected, size);
	memset(bytes, 0, size);
}

static void take_secrets(struct fixture *fixture)
{
	struct store_image *image = &fixture->image;

	assert_int_equal(image->portal_count, ARRAY_SIZE(portals));
	assert_int_equal(image->ipsec_count, ARRAY_SIZE(ipsecs));
	assert_int_equal(image->target_count, ARRAY_SIZE(targets));
	take_secret(fixture, &image->node.target_secret, "node-secret-1");
	take_secret(fixture, &image->node.file_secret, "file-secret-1");
	take_secret(fixture, &image->portals[1].options.credentials.secret, "portal-secret-1");
	take_secret(fixture, &image->ipsecs[0].key, "ipsec-key-of-24-bytes-ok");
	take_secret(fixture, &image->targets[0].options.credentials.secret, "backup-secret-1");
	for (size_t i = 0; i < image->login_count; i++) {
		struct store_credentials *credentials = &image->logins[i].options.credentials;
		const bool is_array = strcmp(image->logins[i].target_name, ARRAY) == 0;

		take_secret(fixture, &credentials->secret,
			    is_array ? "array-secret-1" : "backup-secret-1");
		if (is_array)
			take_secret(fixture, &credentials->target_secret, "mutual-secret-1");
	}
}

/* These are random, depend on the time, or do not exist in every format. */
static void take_chosen_values(struct fixture *fixture)
{
	const int version = fixture->format->version;
	struct store_image *image = &fixture->image;

	assert_int_equal(image->node.host_random, dumped_number(fixture, "host_random", "node", 0));
	image->node.host_random = 0;
	take_text(image->node.nodes, version >= 21 ? "3=node3,4=node4" : "");
	for (size_t i = 0; i < image->login_count; i++)
		take_number(&image->logins[i].id, dumped_number(fixture, "id", "logins", i));
	for (size_t i = 0; i < image->discovered_count; i++)
		take_number(&image->discovered[i].found_s,
			    dumped_number(fixture, "found_s", "discovered", i));
	for (size_t i = 0; i < image->portal_set_count; i++)
		take_number(&image->portal_sets[i].set,
			    dumped_number(fixture, "number", "portal_sets", i));
	for (size_t i = 0; i < image->isid_count; i++) {
		cleanup(freep) char *isid = dumped(fixture, "hex(isid)", "isids", i);

		take_bytes(image->isids[i].isid.bytes, sizeof(image->isids[i].isid.bytes), isid);
	}
	for (size_t i = 0; version >= 16 && i < image->map_count; i++) {
		cleanup(freep) char *name = dumped(fixture, "first_name", "maps", i);

		take_text(image->maps[i].first_name, name);
	}
	for (size_t i = 0; version >= 23 && i < image->caller_key_count; i++) {
		struct dsm_caller_record *record = &image->caller_keys[i].record;
		cleanup(freep) char *ports = dumped(fixture, "hex(ports)", "caller_keys", i);

		take_bytes(record->ports, sizeof(record->ports), ports);
	}
}

/* Compares two sets of records. Static records and loaded ones both have zeroes as padding. */
static void check_records(const char *table, const void *loaded, size_t loaded_count,
			  const void *expected, size_t expected_count, size_t record_size)
{
	if (loaded_count != expected_count)
		fail_msg("%s has %zu records instead of %zu", table, loaded_count, expected_count);
	for (size_t i = 0; i < expected_count; i++) {
		const char *record = (const char *)expected + i * record_size;
		bool found = false;

		for (size_t j = 0; j < loaded_count && !found; j++)
			found = memcmp((const char *)loaded + j * record_size, record,
				       record_size) == 0;
		if (!found)
			fail_msg("%s lacks the expected record %zu", table, i);
	}
}

static void check_image(struct fixture *fixture)
{
	const int version = fixture->format->version;
	const struct store_image *image = &fixture->image;
	struct {
#define EXPECTED_MEMBERS(name, type, count) \
	const struct type *name;            \
	size_t count;
		STORE_TABLES(EXPECTED_MEMBERS)
	} expected = { 0 }; /* a table that is not set below must be empty */

#define EXPECT(name, count, records) \
	(expected.name = (records), expected.count = ARRAY_SIZE(records))
	EXPECT(portals, portal_count, portals);
	EXPECT(isns_servers, isns_server_count, isns_servers);
	EXPECT(ipsecs, ipsec_count, ipsecs);
	EXPECT(targets, target_count, targets);
	EXPECT(target_portals, target_portal_count, target_portals);
	EXPECT(discovered, discovered_count, discovered);
	EXPECT(logins, login_count, logins);
	EXPECT(isids, isid_count, isids);
	EXPECT(session_numbers, session_number_count, session_numbers);
	EXPECT(chap_memory, chap_memory_count, chap_memory);
	EXPECT(portal_sets, portal_set_count, portal_sets);
	EXPECT(known_portals, known_portal_count, known_portals);
	EXPECT(maps, map_count, maps);
	EXPECT(paths, path_count, paths);
	EXPECT(map_targets, map_target_count, map_targets);
	EXPECT(map_luns, map_lun_count, map_luns);
	EXPECT(bindings, binding_count, bindings);
	EXPECT(luns, lun_count, luns);
	EXPECT(cluster_disks, cluster_disk_count, cluster_disks);
	if (version >= 19) {
		EXPECT(lost_paths, lost_path_count, lost_paths);
		EXPECT(name_counters, name_counter_count, name_counters);
	}
	if (version >= 23) {
		EXPECT(caller_keys, caller_key_count, registered_keys);
	} else {
		EXPECT(caller_keys, caller_key_count, adopted_keys);
		EXPECT(converted_disks, converted_disk_count, converted_disks);
	}

	take_secrets(fixture);
	take_chosen_values(fixture);
	check_records("node", &image->node, 1, node, 1, sizeof(*node));
#define CHECK_TABLE(name, type, count)                                                 \
	check_records(#name, image->name, image->count, expected.name, expected.count, \
		      sizeof(struct type));
	STORE_TABLES(CHECK_TABLE)
}

/* ---- the database file ---- */

/*
 * Lists each column of the dump, with the table and the column that must now have its values. The
 * reservation records have become cluster disks and keys, which check_image() compares. The roster,
 * the arbiter and the fence records belong to a way of fencing that ended with version 21. The other
 * omitted columns were always 0.
 */
/* clang-format off */
static const char list_columns[] =
	"SELECT t.name, c.name, iif(t.name = 'units', 'luns', t.name),"
	"	CASE t.name || '.' || c.name"
	"		WHEN 'units.wanted' THEN 'attached'"
	"		WHEN 'logins.former' THEN 'is_previous'"
	"		WHEN 'logins.awaited' THEN 'expected'"
	"		WHEN 'logins.own_name' THEN 'fixed_initiator_name'"
	"		ELSE c.name END"
	"	FROM sqlite_schema t, pragma_table_info(t.name) c"
	"	WHERE t.name NOT IN ('reservations', 'rosters', 'fences')"
	"	AND t.name || '.' || c.name NOT IN ('node.uses_reservations', 'node.arbiter',"
	"		'maps.rr_min_io', 'paths.admin_failed')";
/* clang-format on */

/* The upgrade may append rows, but those of the dump keep their values and their order. */
static void check_columns(const struct fixture *fixture)
{
	cleanup(freep) char *columns = query(fixture->dump_dir, list_columns);
	char *rest = columns;

	assert_non_null(strstr(columns, "isids isid isids isid\n"));
	while (*rest) {
		const char *old_table = strsep(&rest, " ");
		const char *old_column = strsep(&rest, " ");
		const char *table = strsep(&rest, " ");
		const char *column = strsep(&rest, "\n");
		cleanup(freep) char *before = nullptr;
		cleanup(freep) char *after = nullptr;
		char sql[160];

		sqlite3_snprintf(sizeof(sql), sql, "SELECT quote(%s) FROM %s ORDER BY rowid",
				 old_column, old_table);
		before = query(fixture->dump_dir, sql);
		sqlite3_snprintf(sizeof(sql), sql, "SELECT quote(%s) FROM %s ORDER BY rowid",
				 column, table);
		after = query(fixture->state_dir, sql);
		if (strncmp(after, before, strlen(before)) != 0)
			fail_msg("%s.%s has changed from\n%sto\n%s", table, column, before, after);
	}
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *)
{
	return remove(path);
}

static void remove_directory(const char *path)
{
	assert_int_equal(nftw(path, remove_entry, 2, FTW_DEPTH | FTW_PHYS), 0);
}

/* Runs @sql on a database that this pathd has created. The caller frees the rows. */
static char *query_new_database(const char *sql)
{
	char state_dir[] = "/tmp/pathd-test-XXXXXX";
	struct store *store = nullptr;
	char *rows;

	assert_non_null(mkdtemp(state_dir));
	assert_int_equal(store_open_on(state_dir, &recording_host, &store, nullptr), 0);
	store_close(store);
	rows = query(state_dir, sql);
	remove_directory(state_dir);
	return rows;
}

/* ---- the tests ---- */

static int set_up(void **state)
{
	const struct format *format = *state;
	struct fixture *fixture = test_malloc(sizeof(*fixture));
	cleanup(freep) char *hex = read_format_file(format->version, "key");
	cleanup(closep) int fd = -1;
	char path[PATH_MAX];
	uint8_t key[32];

	*fixture = (struct fixture){ .format = format,
				     .state_dir = "/tmp/pathd-test-XXXXXX",
				     .dump_dir = "/tmp/pathd-test-XXXXXX" };
	*state = fixture;
	assert_non_null(mkdtemp(fixture->state_dir));
	assert_non_null(mkdtemp(fixture->dump_dir));
	load_dump(fixture->state_dir, format->version);
	load_dump(fixture->dump_dir, format->version);
	if (format->changes)
		free(query(fixture->state_dir, format->changes));

	hex[strcspn(hex, "\n")] = '\0';
	assert_int_equal(hex_parse(hex, key, sizeof(key)), sizeof(key));
	sqlite3_snprintf(sizeof(path), path, "%s/secret.key", fixture->state_dir);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	assert_true(fd >= 0);
	assert_int_equal(write(fd, key, sizeof(key)), sizeof(key));
	assert_int_equal(secret_key_open(fixture->state_dir, &fixture->key, nullptr), 0);
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	store_image_free(&fixture->image);
	secret_key_free(fixture->key);
	remove_directory(fixture->state_dir);
	remove_directory(fixture->dump_dir);
	test_free(fixture);
	return 0;
}

static void check_format(void **state)
{
	struct fixture *fixture = *state;
	cleanup(freep) char *new_schema = query_new_database(describe_schema);

	/* The first start upgrades the database, and the second one finds it upgraded. */
	for (int start = 0; start < 2; start++) {
		cleanup(freep) char *schema = nullptr;
		struct store *store = nullptr;
		struct fault fault = { 0 };

		store_image_free(&fixture->image);
		if (store_check_version(fixture->state_dir, &fault) < 0 ||
		    store_open_on(fixture->state_dir, &recording_host, &store, &fault) < 0 ||
		    store_load(store, &fixture->image, &fault) < 0)
			fail_msg("%s", fault.text);
		assert_false(store_was_copied(store));
		assert_int_equal(store_next_login_id(store),
				 dumped_number(fixture, "next_login_id", "node", 0));
		store_close(store);

		check_image(fixture);
		check_columns(fixture);
		schema = query(fixture->state_dir, describe_schema);
		assert_string_equal(schema, new_schema);
	}
}

/* A backup is upgraded through another connection, which does not enforce foreign keys. */
static void backup_of_format_15_is_restored(void **state)
{
	const struct fixture *fixture = *state;
	cleanup(closep) int directory = open(fixture->state_dir, O_DIRECTORY | O_CLOEXEC);
	cleanup(freep) char *new_schema = query_new_database(describe_schema);
	cleanup(freep) char *schema = nullptr;
	struct fault fault = { 0 };

	assert_true(directory >= 0);
	assert_int_equal(renameat(directory, "pathd.db", directory, "pathd.db.copy"), 0);
	if (store_restore(fixture->state_dir, &fault) < 0)
		fail_msg("%s", fault.text);
	check_columns(fixture);
	schema = query(fixture->state_dir, describe_schema);
	assert_string_equal(schema, new_schema);
}

/* So no version can be released without a dump. */
static void current_format_has_a_dump(void **)
{
	cleanup(freep) char *text = query_new_database("PRAGMA user_version");
	const long version = strtol(text, nullptr, 10);

	if (version != formats[ARRAY_SIZE(formats) - 1].version)
		fail_msg("schema version %ld has no dump; see %s/README.md", version,
			 FORMATS_DIRECTORY);
}

int main(void)
{
	struct CMUnitTest tests[2 + ARRAY_SIZE(formats)] = {
		cmocka_unit_test(current_format_has_a_dump),
		cmocka_unit_test_prestate_setup_teardown(backup_of_format_15_is_restored, set_up,
							 tear_down, (void *)&formats[0]),
	};

	for (size_t i = 0; i < ARRAY_SIZE(formats); i++)
		tests[2 + i] = (struct CMUnitTest){ formats[i].name, check_format, set_up,
						    tear_down, (void *)&formats[i] };
	return cmocka_run_group_tests_name("stored formats", tests, nullptr, nullptr);
}
