/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the upgrade of rare records in the schema of pathd 0.2.0, and the refusal of schemas that are
 * too old. The reservation tables of 0.2.0 are the same as those of 0.4.0. test-store-formats.c opens
 * the records that each release has really written.
 */
#include <errno.h>
#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "host/machine.h"
#include "store/store.h"
#include "database-file.h"

#define NODE_KEY 0xff00000000000003
#define OPTION_NAMES \
	"specified, from_portal, from_target, queue_depth, auth, user, secret, target_user"
/* A queue depth of 7, and CHAP with a secret of 2 bytes after its nonce and tag. */
#define OPTION_VALUES "1024 + 224, 1, 2, 7, 1, 'user', zeroblob(30), ''"

/* Every table has a row. The rows of isids and map_targets are not in the order of their keys. */
/* clang-format off */
static const char rows_16[] =
	"INSERT INTO node (id, name, host_random, next_login_id, cluster_id, node_id, machine, host)"
	"	VALUES (1, 'iqn.node', 1234, 9, 77, 3, 'id-1', '0a0b0c0d');"
	"INSERT INTO portals (host, port, file, " OPTION_NAMES ")"
	"	VALUES ('portal', 3260, 'a.conf', " OPTION_VALUES ");"
	"INSERT INTO isns_servers VALUES ('isns', 3205, '');"
	"INSERT INTO ipsec_portals VALUES ('one', 3260, NULL);"
	"INSERT INTO targets (name, alias, hidden, has_address, host, port, " OPTION_NAMES ")"
	"	VALUES ('iqn.b', '', 0, 1, 'one', 3260, " OPTION_VALUES ");"
	"INSERT INTO target_portals VALUES ('iqn.b', 'two', 3260, 2);"
	"INSERT INTO discovered VALUES ('portal', 3260, 'iqn.b', 'one', 3260, 1, 5);"
	"INSERT INTO logins (id, initiator_name, target_name, host, port, slot, is_previous,"
	"	interface, expected, fixed_initiator_name, boot, " OPTION_NAMES ")"
	"	VALUES (8, 'iqn.node', 'iqn.b', 'one', 3260, 2, 1, 'eth1', 1, 'iqn.own', '',"
	OPTION_VALUES ");"
	"INSERT INTO isids VALUES ('iqn.node', 'iqn.b', 2, x'800102030405'),"
	"	('iqn.node', 'iqn.a', 0, x'800102030406');"
	"INSERT INTO open_nexuses VALUES ('iqn.node', 'iqn.b', 2, 5);"
	"INSERT INTO maps VALUES ('3600', 'data', 'alias', '', '3601', 'mpath0', 4, '', 0, 1, 30000);"
	"INSERT INTO paths VALUES ('3600', 'iqn.b', 'one', 3260, NULL, 0, 1, 10);"
	"INSERT INTO map_targets VALUES ('3600', 'iqn.b', 1), ('3600', 'iqn.a', 0);"
	"INSERT INTO map_luns VALUES ('3600', 'iqn.b', x'0001000000000000', 1);"
	"INSERT INTO bindings VALUES ('3600');"
	"INSERT INTO drain_timeouts VALUES ('3600', 5);"
	"INSERT INTO caller_keys VALUES ('3600', x'0000000000000abc', 1, 0, zeroblob(8), 0,"
	"	zeroblob(8), 0, 0, 5, zeroblob(256), zeroblob(64));"
	"INSERT INTO lost_paths VALUES ('3600', 'iqn.b', 'one:3260');"
	"INSERT INTO luns VALUES ('iqn.b', 1, '3600', 1);"
	"INSERT INTO chap_memory VALUES ('iqn.b', 7);"
	"INSERT INTO portal_sets VALUES ('iqn.b', 'one:3260', 1);"
	"INSERT INTO known_portals VALUES ('iqn.b', 'one:3260', 1);"
	"INSERT INTO session_numbers VALUES ('iqn.b', 2, 40);"
	"INSERT INTO spellings VALUES ('iqn.b', 'iqn.B');"
	"INSERT INTO reservations VALUES ('3600', 2, x'ff00000000000003', zeroblob(8), 5, 1, 6,"
	"	'boot', 0, 12, x'000000000000000d', 1, zeroblob(128), 1, 1, x'0000000000000006');"
	"INSERT INTO fences VALUES ('3600', x'ff00000000000004', 1, 'node 3', 100, 200, 1, 2, 'text',"
	"	zeroblob(392), zeroblob(392));"
	"INSERT INTO rosters VALUES (0, '3600', 1, 6, zeroblob(256), zeroblob(128));";
/* clang-format on */

static const struct machine this_machine = { "id-1", "0a0b0c0d" };

struct fixture {
	char dir[32];
	struct store *store;
	struct store_image image;
};

static void execute(const struct fixture *fixture, const char *sql)
{
	free(query(fixture->dir, sql));
}

/* Run a shell command in the state directory, and expect it to succeed. */
static void shell(const struct fixture *fixture, const char *command)
{
	char line[160];

	snprintf(line, sizeof(line), "cd %s && %s", fixture->dir, command);
	assert_int_equal(system(line), 0);
}

static int set_up(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));
	cleanup(freep) char *delete_rows = NULL;

	strcpy(fixture->dir, "/tmp/pathd-test-XXXXXX");
	assert_non_null(mkdtemp(fixture->dir));
	load_dump(fixture->dir, 16);
	delete_rows = query(fixture->dir, "SELECT 'DELETE FROM ' || name || ';' FROM sqlite_schema "
					  "WHERE type = 'table'");
	execute(fixture, delete_rows);
	execute(fixture, rows_16);
	*state = fixture;
	return 0;
}

static void close_store(struct fixture *fixture)
{
	store_image_free(&fixture->image);
	store_close(fixture->store);
	fixture->store = NULL;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	close_store(fixture);
	shell(fixture, "rm -r \"$PWD\"");
	free(fixture);
	return 0;
}

static const struct store_image *open_store(struct fixture *fixture)
{
	struct fault fault = { 0 };

	close_store(fixture);
	if (store_check_version(fixture->dir, &fault) < 0 ||
	    store_open_on(fixture->dir, &this_machine, &fixture->store, &fault) < 0 ||
	    store_load(fixture->store, &fixture->image, &fault) < 0)
		fail_msg("%s", fault.text);
	return &fixture->image;
}

static void check_options(const struct store_options *options)
{
	assert_int_equal(login_value(&options->values, LOGIN_QUEUE_DEPTH, 0), 7);
	assert_int_equal(options->from_portal, 1);
	assert_int_equal(options->from_target, 2);
	assert_string_equal(options->credentials.user, "user");
	assert_int_equal(options->credentials.secret.length, 2);
}

static void check_logins(const struct store_image *image)
{
	assert_string_equal(image->node.name, "iqn.node");
	assert_int_equal(image->node.host_random, 1234);
	assert_int_equal(image->node.cluster_id, 77);
	assert_int_equal(image->node.node_id, 3);
	assert_string_equal(image->portals[0].file, "a.conf");
	check_options(&image->portals[0].options);
	check_options(&image->targets[0].options);
	check_options(&image->logins[0].options);
	assert_true(image->logins[0].is_previous && image->logins[0].expected);
	assert_string_equal(image->logins[0].from, "eth1");
	assert_string_equal(image->logins[0].options.own_name, "iqn.own");
	assert_string_equal(image->logins[0].options.iface_name, "");
	assert_int_equal(image->isid_count, 2);
	assert_memory_equal(image->isids[0].isid.bytes, "\x80\1\2\3\4\5", 6);
	assert_int_equal(image->open_nexuses[0].portal_group, 5);
	/* A session without a stored number gets the position of its ISID. */
	assert_int_equal(image->session_number_count, 2);
	assert_int_equal(image->session_numbers[0].number, 40);
	assert_int_equal(image->session_numbers[1].number, 2);
}

static void check_targets(const struct store_image *image)
{
	assert_string_equal(image->isns_servers[0].address.host, "isns");
	assert_string_equal(image->ipsecs[0].address.host, "one");
	assert_string_equal(image->target_portals[0].address.host, "two");
	assert_int_equal(image->discovered[0].found_s, 5);
	assert_int_equal(image->chap_memory[0].algorithm, 7);
	assert_int_equal(image->portal_sets[0].set, 1);
	assert_int_equal(image->known_portals[0].origin, STORE_PORTAL_CONFIRMED);
	assert_string_equal(image->spellings[0].spelling, "iqn.B");
}

static void check_maps(const struct store_image *image)
{
	assert_string_equal(image->maps[0].name, "data");
	assert_string_equal(image->maps[0].first_name, "mpath0");
	assert_string_equal(image->maps[0].accepted_wwid, "3601");
	assert_int_equal(image->maps[0].no_path_timeout_ms, 30000);
	assert_int_equal(image->paths[0].weight, 10);
	assert_string_equal(image->map_targets[0].target_name, "iqn.b");
	assert_true(image->map_luns[0].duplicated);
	assert_true(image->luns[0].attached);
	assert_int_equal(image->binding_count, 1);
	assert_int_equal(image->drain_timeouts[0].time_us, 5);
	assert_string_equal(image->lost_paths[0].portal, "one:3260");
}

static void check_cluster_disk(const struct store_image *image, uint64_t key)
{
	assert_int_equal(image->cluster_disk_count, 1);
	assert_int_equal(image->cluster_disks[0].role, STORE_DISK_JOINED);
	assert_int_equal(image->caller_keys[0].record.key, key);
	assert_int_equal(image->caller_keys[0].record.flags, 0); /* never APTPL */
	assert_string_equal(image->converted_disks[0].boot, "boot");
}

static void upgrade_keeps_all_records(void **state)
{
	struct fixture *fixture = *state;

	for (int start = 0; start < 2; start++) {
		const struct store_image *image = open_store(fixture);

		check_logins(image);
		check_targets(image);
		check_maps(image);
		check_cluster_disk(image, NODE_KEY);
		assert_false(store_was_copied(fixture->store));
		assert_int_equal(store_next_login_id(fixture->store), 9);
	}
}

static void upgrade_gives_the_schema_of_a_new_database(void **state)
{
	struct fixture *fixture = *state;
	cleanup(freep) char *upgraded = NULL;
	cleanup(freep) char *created = NULL;

	open_store(fixture);
	close_store(fixture);
	upgraded = query(fixture->dir, describe_schema);
	shell(fixture, "rm pathd.db*");
	open_store(fixture);
	close_store(fixture);
	created = query(fixture->dir, describe_schema);
	assert_non_null(strstr(created, "paths wwid maps NULL CASCADE CASCADE"));
	assert_string_equal(upgraded, created);
}

static void upgraded_records_are_deleted_with_their_map(void **state)
{
	const struct store_change purge = { .op = STORE_DELETE,
					    .table = &store_maps,
					    .map.wwid = "3600" };
	struct fixture *fixture = *state;
	const struct store_image *image;

	open_store(fixture);
	assert_int_equal(store_apply(fixture->store, &purge, 1, NULL), 0);
	image = open_store(fixture);
	assert_int_equal(image->drain_timeout_count + image->lost_path_count +
				 image->caller_key_count,
			 0);
	assert_int_equal(image->cluster_disk_count, 1);
}

/* A table that is newer than the database is created with the columns that later steps add. */
static void step_is_skipped_if_its_table_is_newer_than_the_database(void **state)
{
	execute(*state, "DROP TABLE logins");
	upgrade_gives_the_schema_of_a_new_database(state);
}

static void failed_upgrade_changes_nothing(void **state)
{
	struct fixture *fixture = *state;
	cleanup(freep) char *before = NULL;
	cleanup(freep) char *after = NULL;
	cleanup(freep) char *numbers = NULL;
	struct fault fault = { 0 };

	/* The step to version 17 succeeds, and the next one finds that its column exists. */
	execute(fixture, "ALTER TABLE logins ADD iface_name TEXT");
	before = query(fixture->dir, describe_schema);
	assert_true(store_open_on(fixture->dir, &this_machine, &fixture->store, &fault) < 0);
	assert_non_null(strstr(fault.text, "cannot upgrade from schema version 17"));
	after = query(fixture->dir, describe_schema);
	assert_string_equal(after, before);
	numbers = query(fixture->dir, "SELECT number FROM session_numbers");
	assert_string_equal(numbers, "40\n");
	execute(fixture, "ALTER TABLE logins RENAME iface_name TO unused");
	upgrade_keeps_all_records(state);
}

static void version_14_is_refused_and_left_unchanged(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };

	execute(fixture, "PRAGMA user_version = 14");
	shell(fixture, "cp pathd.db pathd.db.copy");
	assert_int_equal(store_check_version(fixture->dir, NULL), -ENOTSUP);
	assert_int_equal(store_open(fixture->dir, &fixture->store, &fault), -ENOTSUP);
	assert_non_null(strstr(fault.text, "version 14 is too old"));
	assert_non_null(strstr(fault.text, "fence state")); /* the hint is not truncated */
	assert_int_equal(store_restore(fixture->dir, &fault), -ENOTSUP);
	shell(fixture, "cmp pathd.db pathd.db.copy && test ! -e pathd.db.damaged");
}

static void backup_of_version_16_is_restored_and_upgraded(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };

	shell(fixture, "mv pathd.db pathd.db.copy");
	assert_int_equal(store_restore(fixture->dir, &fault), 0);
	check_logins(open_store(fixture));
	check_cluster_disk(&fixture->image, 0); /* as after every restore */
}

static void copied_database_adopts_no_key(void **state)
{
	struct fixture *fixture = *state;

	execute(fixture, "UPDATE node SET machine = 'id-2', host = '01020304'");
	open_store(fixture);
	assert_int_equal(fixture->image.cluster_disks[0].role, STORE_DISK_INHERITED);
	assert_int_equal(fixture->image.caller_keys[0].record.key, 0);
}

/* ---- the reservations of pathd 0.4.0 ---- */

/* Changes to the record of a member. */
#define MEMBER "intent = 2"
#define NEW "intent = 0, key = zeroblob(8), confirmed = 0, type = 0"
#define LEFT "intent = 1, confirmed = 0"
#define FENCED "intent = 3, use = 0"
#define FOREIGN "intent = 4, confirmed = 0, type = 0"
#define DUPLICATE_ID "intent = 5"
#define LOST "intent = 6, use = 0"

/* What a LUN is after the upgrade. */
enum {
	PLAIN = 0,
	INHERITED = STORE_DISK_INHERITED,
	JOINED = STORE_DISK_JOINED,
	KEY = 1 << 2,
	HAD_KEY = 1 << 3, /* in the record's boot; without KEY, it requires a reboot */
	ADOPTED = JOINED | KEY | HAD_KEY,
};

static const struct row {
	const char *name;
	const char *arbiter; /* "1" is the first LUN, and "3601" its original WWID */
	const char *changes[2];
	unsigned int results[2];
} rows[] = {
	/* clang-format off */
	{ "a member adopts its keys", "1", { MEMBER, "use = 0" }, { ADOPTED, ADOPTED } },
	{ "a member without an arbiter adopts its keys", "", { MEMBER, MEMBER }, { ADOPTED, ADOPTED } },
	{ "a member adopts the new key of a pending rekey", "1",
	  { MEMBER, "old_key = x'ff00000000000009'" }, { ADOPTED, ADOPTED } },
	{ "a retired LUN is no cluster disk", "1", { MEMBER, LEFT ", mode = 2" }, { ADOPTED, PLAIN } },
	{ "a retired arbiter decides nothing", "1", { LEFT ", mode = 2", MEMBER }, { PLAIN, ADOPTED } },
	{ "a plain LUN stays plain", "1", { MEMBER, NEW ", mode = 0" }, { ADOPTED, PLAIN } },
	{ "a LUN that a member has left is inherited", "1", { MEMBER, LEFT }, { ADOPTED, INHERITED } },
	{ "a foreign LUN is inherited", "", { MEMBER, FOREIGN }, { ADOPTED, INHERITED } },
	{ "a key that serves only a fence is not adopted", "1", { MEMBER, "use = 2" }, { ADOPTED, INHERITED } },
	{ "an unfinished join needs an unfence", "1", { MEMBER, "confirmed = 0" }, { ADOPTED, JOINED } },
	{ "an unconfirmed registration is not adopted", "1", { MEMBER, "unconfirmed = 1" },
	  { ADOPTED, JOINED | HAD_KEY } },
	{ "with an unconfirmed registration on the arbiter, no key is adopted", "1",
	  { "unconfirmed = 1", MEMBER }, { JOINED | HAD_KEY, JOINED | HAD_KEY } },
	{ "a LUN that was unreachable during the unfence does not exclude a member", "1",
	  { MEMBER, "intent = 3, use = 4" }, { ADOPTED, JOINED } },
	{ "only the arbiter's record shows in which boot a node was fenced", "1", { FENCED, FENCED },
	  { JOINED | HAD_KEY, JOINED } },
	{ "the arbiter is also found by its original WWID", "3601", { FENCED, FENCED },
	  { JOINED | HAD_KEY, JOINED } },
	{ "a fenced node adopts no remaining key", "1", { FENCED, MEMBER }, { JOINED | HAD_KEY, JOINED } },
	{ "a node that was fenced during its join must reboot", "", { FENCED ", confirmed = 0", NEW },
	  { JOINED | HAD_KEY, INHERITED } },
	{ "a former member adopts no remaining key", "1", { LOST, MEMBER }, { JOINED | HAD_KEY, JOINED } },
	{ "a preempt on another LUN than the arbiter is a fence", "1", { MEMBER, "intent = 3, use = 3" },
	  { JOINED | HAD_KEY, JOINED | HAD_KEY } },
	{ "without an arbiter, a fence on one LUN applies to all", "", { MEMBER, FENCED },
	  { JOINED | HAD_KEY, JOINED | HAD_KEY } },
	{ "without an arbiter, a lost key applies to all LUNs", "", { LOST, MEMBER },
	  { JOINED | HAD_KEY, JOINED | HAD_KEY } },
	{ "a node that has left adopts no remaining key", "1", { LEFT, MEMBER }, { INHERITED, JOINED } },
	{ "a node that has never joined inherits its disks", "1", { NEW, NEW }, { INHERITED, INHERITED } },
	{ "a duplicate ID adopts no key", "", { DUPLICATE_ID ", confirmed = 0, type = 0", MEMBER },
	  { INHERITED, JOINED | HAD_KEY } },
	{ "a duplicate ID that has used its key must reboot", "1", { DUPLICATE_ID, FENCED },
	  { INHERITED | HAD_KEY, JOINED } },
	{ "the reset of a SCSI-2 map does not exclude a member", "", { MEMBER, FENCED ", type = 6" },
	  { ADOPTED, JOINED | HAD_KEY } },
	/* clang-format on */
};

static unsigned int result_of(const struct store_image *image, const char *wwid)
{
	unsigned int result = PLAIN;

	for (size_t i = 0; i < image->cluster_disk_count; i++)
		if (strcmp(image->cluster_disks[i].wwid, wwid) == 0)
			result |= image->cluster_disks[i].role;
	for (size_t i = 0; i < image->caller_key_count; i++)
		if (strcmp(image->caller_keys[i].wwid, wwid) == 0 &&
		    image->caller_keys[i].record.key == NODE_KEY)
			result |= KEY;
	for (size_t i = 0; i < image->converted_disk_count; i++)
		if (strcmp(image->converted_disks[i].wwid, wwid) == 0)
			result |= HAD_KEY;
	return result;
}

static void add_lun(const struct fixture *fixture, int wwid, const char *changes)
{
	char sql[640];

	snprintf(sql, sizeof(sql),
		 "INSERT INTO maps VALUES ('%d', 'lun%d', '', '360%d', '', '', 0, '', 0, 0, 0);"
		 "INSERT INTO reservations VALUES ('%d', 2, x'ff00000000000003', zeroblob(8), 7, 1,"
		 "	6, 'boot', 0, 0, zeroblob(8), 1, zeroblob(128), 1, 1, zeroblob(8));"
		 "UPDATE reservations SET %s WHERE wwid = '%d'",
		 wwid, wwid, wwid, wwid, changes, wwid);
	execute(fixture, sql);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	const struct store_image *image;
	void *fixture;
	char sql[80];

	set_up(&fixture);
	snprintf(sql, sizeof(sql), "DELETE FROM reservations; UPDATE rosters SET arbiter = '%s'",
		 row->arbiter);
	execute(fixture, sql);
	add_lun(fixture, 1, row->changes[0]);
	add_lun(fixture, 2, row->changes[1]);
	image = open_store(fixture);
	assert_int_equal(result_of(image, "1"), row->results[0]);
	assert_int_equal(result_of(image, "2"), row->results[1]);
	assert_int_equal(image->caller_keys[0].record.key, 0xabc); /* of a program on a plain map */
	tear_down(&fixture);
}

#define WITH_VERSION_16(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		WITH_VERSION_16(upgrade_keeps_all_records),
		WITH_VERSION_16(upgrade_gives_the_schema_of_a_new_database),
		WITH_VERSION_16(upgraded_records_are_deleted_with_their_map),
		WITH_VERSION_16(step_is_skipped_if_its_table_is_newer_than_the_database),
		WITH_VERSION_16(failed_upgrade_changes_nothing),
		WITH_VERSION_16(version_14_is_refused_and_left_unchanged),
		WITH_VERSION_16(backup_of_version_16_is_restored_and_upgraded),
		WITH_VERSION_16(copied_database_adopts_no_key),
	};
	struct CMUnitTest conversions[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		conversions[i].name = rows[i].name;
		conversions[i].test_func = check_row;
		conversions[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("store upgrade", tests, NULL, NULL) +
	       cmocka_run_group_tests_name("reservations of 0.4.0", conversions, NULL, NULL);
}
