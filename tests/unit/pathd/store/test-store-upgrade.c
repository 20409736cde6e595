/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of the upgrade of a state database from schema version 15, and the refusal of older ones. */
#include <errno.h>
#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/fault.h"
#include "host/machine.h"
#include "store/store.h"
#include "store-version-15.h"

#define OPTION_NAMES                                                                     \
	"specified, from_portal, from_target, header_digest, data_digest, time2wait_s, " \
	"time2retain_s, path_timeout_ms, queue_depth, auth, user, secret, target_user"
/* A queue depth of 7, and CHAP with a secret of 2 bytes after its nonce and tag. */
#define OPTION_VALUES "1024 + 224, 1, 2, 0, 0, 0, 0, 0, 7, 1, 'user', zeroblob(30), ''"

/* The rows of isids and map_targets are not in the order of their keys. */
static const char rows_15[] =
	"INSERT INTO node (id, name, host_random, next_login_id, cluster_id, node_id, machine, host)"
	"	VALUES (1, 'iqn.node', 1234, 9, 77, 3, 'id-1', '0a0b0c0d');"
	"INSERT INTO portals (host, port, file, " OPTION_NAMES ")"
	"	VALUES ('portal', 3260, 'a.conf', " OPTION_VALUES ");"
	"INSERT INTO targets (name, alias, hidden, has_address, host, port, " OPTION_NAMES ")"
	"	VALUES ('iqn.b', '', 0, 1, 'one', 3260, " OPTION_VALUES ");"
	"INSERT INTO logins (id, initiator_name, target_name, host, port, slot, former, awaited,"
	"	own_name, " OPTION_NAMES ")"
	"	VALUES (8, 'iqn.node', 'iqn.b', 'one', 3260, 2, 1, 1, 'iqn.own', " OPTION_VALUES
	");"
	"INSERT INTO isids VALUES ('iqn.node', 'iqn.b', 2, x'800102030405'),"
	"	('iqn.node', 'iqn.a', 0, x'800102030406');"
	"INSERT INTO open_nexuses VALUES ('iqn.node', 'iqn.b', 2, 5);"
	"INSERT INTO maps VALUES ('3600', 'data', 'alias', 4, '', 0, 1, 30000, 0, '3601');"
	"INSERT INTO paths VALUES ('3600', 'iqn.b', 'one', 3260, NULL, 0, 1, 10, 0);"
	"INSERT INTO map_targets VALUES ('3600', 'iqn.b', 1), ('3600', 'iqn.a', 0);"
	"INSERT INTO map_luns VALUES ('3600', 'iqn.b', x'0001000000000000', 1);"
	"INSERT INTO bindings VALUES ('3600');"
	"INSERT INTO units VALUES ('iqn.b', 1, '3600', 1);"
	"INSERT INTO target_portals VALUES ('iqn.b', 'two', 3260, 2);"
	"INSERT INTO discovered VALUES ('portal', 3260, 'iqn.b', 'one', 3260, 1, 5);"
	"INSERT INTO isns_servers VALUES ('isns', 3205, '');"
	"INSERT INTO ipsec_portals VALUES ('one', 3260, NULL);"
	"INSERT INTO chap_memory VALUES ('iqn.b', 7);"
	"INSERT INTO spellings VALUES ('iqn.b', 'iqn.B');"
	"INSERT INTO session_numbers VALUES ('iqn.b', 2, 40);"
	"INSERT INTO portal_sets VALUES ('iqn.b', 'one:3260', 1);"
	"INSERT INTO known_portals VALUES ('iqn.b', 'one:3260', 1);"
	"INSERT INTO rosters VALUES (0, '3600', 1, 6, zeroblob(256), zeroblob(128));"
	"INSERT INTO reservations (wwid, intent, key, old_key, type, confirmed, fenced_peer,"
	"	generation, boot, doubts, calm, elder, use)"
	"	VALUES ('3600', 2, x'ff00000000000003', zeroblob(8), 5, 1, 0, 6, 'boot', 11, 12,"
	"	x'000000000000000d', 1);"
	/* one fence in each of the five states */
	"INSERT INTO fences SELECT '3600', CAST('victim-' || column1 AS BLOB), column1, 'node 3',"
	"	100, 200, 1, 2, 'text', zeroblob(392), zeroblob(392)"
	"	FROM (VALUES (0), (1), (2), (3), (4));";

static const struct machine this_machine = { "id-1", "0a0b0c0d" };

struct fixture {
	char dir[32];
	struct store *store;
	struct store_image image;
};

static void execute(const struct fixture *fixture, const char *sql)
{
	sqlite3 *database;
	char path[64];

	snprintf(path, sizeof(path), "%s/pathd.db", fixture->dir);
	assert_int_equal(sqlite3_open(path, &database), SQLITE_OK);
	if (sqlite3_exec(database, sql, NULL, NULL, NULL) != SQLITE_OK)
		fail_msg("%s", sqlite3_errmsg(database));
	sqlite3_close(database);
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

	strcpy(fixture->dir, "/tmp/pathd-test-XXXXXX");
	assert_non_null(mkdtemp(fixture->dir));
	execute(fixture, schema_15);
	execute(fixture, rows_15);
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
	assert_string_equal(image->logins[0].options.own_name, "iqn.own");
	assert_int_equal(image->isid_count, 2);
	assert_memory_equal(image->isids[0].isid.bytes, "\x80\1\2\3\4\5", 6);
	assert_int_equal(image->open_nexuses[0].portal_group, 5);
	assert_int_equal(image->session_numbers[0].number, 40);
	assert_true(image->target_portal_count && image->discovered_count &&
		    image->isns_server_count && image->ipsec_count && image->chap_memory_count &&
		    image->spelling_count && image->portal_set_count && image->known_portal_count);
}

static void check_maps(const struct store_image *image)
{
	const struct dsm_reservation_record *record = &image->reservations[0].record;

	assert_string_equal(image->maps[0].name, "data");
	assert_string_equal(image->maps[0].accepted_wwid, "3601");
	assert_int_equal(image->maps[0].no_path_timeout_ms, 30000);
	assert_int_equal(image->paths[0].weight, 10);
	assert_string_equal(image->map_targets[0].target_name, "iqn.b");
	assert_true(image->map_luns[0].duplicated);
	assert_true(image->luns[0].attached);
	assert_int_equal(image->binding_count, 1);
	assert_int_equal(image->rosters[0].roster.generation, 6);
	assert_int_equal(record->intent, 2);
	assert_true(record->key == 0xff00000000000003);
	assert_int_equal(record->unconfirmed, 11);
	assert_int_equal(record->confirmed_offset, 12);
	assert_int_equal(record->earlier_port, 13);
	assert_int_equal(record->use, DSM_USE_OPEN);
}

static void check_fences(const struct store_image *image)
{
	static const struct {
		enum store_fence_state state;
		const char *result;
	} expected[] = {
		{ STORE_FENCE_LIFTED, "never completed: text" }, /* was pending */
		{ STORE_FENCE_DONE, "text" },
		{ STORE_FENCE_BY_PEER, "text" },
		{ STORE_FENCE_LIFTED, "text" },
		{ STORE_FENCE_LIFTED, "never completed: text" }, /* was cancelled */
	};

	assert_int_equal(image->fence_count, ARRAY_SIZE(expected));
	for (size_t i = 0; i < ARRAY_SIZE(expected); i++) {
		const struct store_fence *fence = &image->fences[i];

		assert_int_equal(fence->state, expected[i].state);
		assert_string_equal(fence->result, expected[i].result);
		assert_string_equal(fence->requester, "node 3");
		assert_int_equal(fence->requested_us, 100);
		assert_true(fence->victim_registered);
		assert_int_equal(fence->abort_method, 2);
	}
}

static void version_15_keeps_all_records(void **state)
{
	struct fixture *fixture = *state;

	for (int start = 0; start < 2; start++) {
		const struct store_image *image = open_store(fixture);

		check_logins(image);
		check_maps(image);
		check_fences(image);
		assert_false(store_was_copied(fixture->store));
		assert_int_equal(store_next_login_id(fixture->store), 9);
	}
}

static void tables_that_version_15_gained_later_are_kept(void **state)
{
	const struct store_change purge = { .op = STORE_DELETE,
					    .table = &store_maps,
					    .map.wwid = "3600" };
	struct fixture *fixture = *state;
	const struct store_image *image;

	execute(fixture,
		"CREATE TABLE drain_timeouts (wwid TEXT NOT NULL PRIMARY KEY REFERENCES maps "
		"	ON DELETE CASCADE, time_us INTEGER NOT NULL);"
		"CREATE TABLE lost_paths (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE, "
		"	target_name TEXT NOT NULL, portal TEXT NOT NULL, "
		"	PRIMARY KEY (wwid, target_name, portal));"
		"INSERT INTO drain_timeouts VALUES ('3600', 5);"
		"INSERT INTO lost_paths VALUES ('3600', 'iqn.b', 'one:3260')");
	image = open_store(fixture);
	assert_int_equal(image->drain_timeouts[0].time_us, 5);
	assert_string_equal(image->lost_paths[0].portal, "one:3260");
	/* The copied rows still belong to their map. */
	assert_int_equal(store_apply(fixture->store, &purge, 1, NULL), 0);
	image = open_store(fixture);
	assert_int_equal(image->drain_timeout_count + image->lost_path_count + image->fence_count,
			 0);
}

static void columns_that_version_15_lacked_at_first_get_defaults(void **state)
{
	struct fixture *fixture = *state;
	const struct store_image *image;

	if (sqlite3_libversion_number() < 3035000)
		skip(); /* the test needs DROP COLUMN; pathd does not */
	execute(fixture,
		"DROP TABLE rosters; DROP TABLE units; DROP TABLE bindings;"
		"ALTER TABLE reservations DROP use; ALTER TABLE reservations DROP gateways;"
		"ALTER TABLE open_nexuses DROP portal_group; ALTER TABLE maps DROP accepted_wwid;"
		"ALTER TABLE logins DROP acknowledged; ALTER TABLE logins DROP all_portals;"
		"ALTER TABLE logins DROP file; ALTER TABLE logins DROP lun_names;"
		"ALTER TABLE logins DROP scan; ALTER TABLE targets DROP lun_names;"
		"ALTER TABLE portals DROP file; ALTER TABLE node DROP file_secret");
	image = open_store(fixture);
	assert_int_equal(image->login_count, 1);
	assert_int_equal(image->roster_count + image->lun_count, 0);
	assert_int_equal(image->reservations[0].record.use, DSM_USE_CLOSED);
	assert_int_equal(image->reservations[0].mode, STORE_DISK_CLUSTER);
	assert_true(image->reservations[0].record.reserves);
	assert_int_equal(image->reservations[0].record.seen_nodes, UINT64_MAX);
	assert_int_equal(image->open_nexuses[0].portal_group, STORE_GROUP_UNKNOWN);
	check_fences(image);
}

static void failed_upgrade_leaves_version_15(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };

	execute(fixture, "INSERT INTO bindings VALUES ('no such map')");
	assert_int_equal(store_open_on(fixture->dir, &this_machine, &fixture->store, &fault),
			 -ENOENT);
	execute(fixture,
		"SELECT doubts FROM reservations; DELETE FROM bindings WHERE wwid != '3600'");
	version_15_keeps_all_records(state);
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

static void backup_of_version_15_is_restored_and_upgraded(void **state)
{
	struct fixture *fixture = *state;
	struct fault fault = { 0 };

	shell(fixture, "mv pathd.db pathd.db.copy");
	assert_int_equal(store_restore(fixture->dir, &fault), 0);
	check_logins(open_store(fixture));
	check_fences(&fixture->image);
}

#define WITH_VERSION_15(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		WITH_VERSION_15(version_15_keeps_all_records),
		WITH_VERSION_15(tables_that_version_15_gained_later_are_kept),
		WITH_VERSION_15(columns_that_version_15_lacked_at_first_get_defaults),
		WITH_VERSION_15(failed_upgrade_leaves_version_15),
		WITH_VERSION_15(version_14_is_refused_and_left_unchanged),
		WITH_VERSION_15(backup_of_version_15_is_restored_and_upgraded),
	};

	return cmocka_run_group_tests_name("store upgrade", tests, NULL, NULL);
}
