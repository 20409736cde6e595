/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests for the state database: persistence, validation and recovery. test-store-kill.c covers
 * SIGKILL.
 */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include <cmocka.h>

#include "full-disk.h"
#include "base/array.h"
#include "base/fault.h"
#include "host/machine.h"
#include "util/pool.h"
#include "store/store-note.h"
#include "store/store.h"

#define NODE "iqn.2026-01.org.example:node"
#define DISK "iqn.2026-01.org.example:disk"
#define WWID "naa.600000000000000000000001"

struct fixture {
	char dir[48];
	char state_dir[64];
	char database[80];
	struct store *store;
};

static int set_up(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));
	struct fault fault = { 0 };

	strcpy(fixture->dir, "/tmp/pathd-test-XXXXXX");
	if (!mkdtemp(fixture->dir))
		return -1;
	snprintf(fixture->state_dir, sizeof(fixture->state_dir), "%s/state", fixture->dir);
	snprintf(fixture->database, sizeof(fixture->database), "%s/pathd.db", fixture->state_dir);
	if (store_open(fixture->state_dir, &fixture->store, &fault) < 0)
		fail_msg("%s", fault.text);
	*state = fixture;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;
	char command[96];

	store_close(fixture->store);
	snprintf(command, sizeof(command), "rm -rf %s", fixture->dir);
	free(fixture);
	return system(command);
}

static struct store_image load(struct fixture *fixture)
{
	struct store_image image = { 0 };
	struct fault fault = { 0 };

	if (store_load(fixture->store, &image, &fault) < 0)
		fail_msg("%s", fault.text);
	return image;
}

static void reopen(struct fixture *fixture)
{
	struct fault fault = { 0 };

	store_close(fixture->store);
	fixture->store = NULL;
	if (store_open(fixture->state_dir, &fixture->store, &fault) < 0)
		fail_msg("%s", fault.text);
}

static void apply(struct fixture *fixture, const struct store_change *change)
{
	struct fault fault = { 0 };

	if (store_apply(fixture->store, change, 1, &fault) < 0)
		fail_msg("%s", fault.text);
}

/* Every field has a distinct value. */
static const struct store_options some_options = {
	.values = {
		.given = 0x61b,
		.values = {
			[LOGIN_HEADER_DIGEST] = ISCSI_DIGEST_OFFER_CRC32C,
			[LOGIN_DATA_DIGEST] = ISCSI_DIGEST_OFFER_NONE_CRC32C,
			[LOGIN_TIME2WAIT] = 2,
			[LOGIN_TIME2RETAIN] = 3600,
			[LOGIN_PATH_TIMEOUT] = 600000,
			[LOGIN_QUEUE_DEPTH] = 4096,
		},
	},
	.has_auth = true,
	.credentials = {
		.auth = STORE_AUTH_MUTUAL,
		.user = "us",
		.secret = { "nonce1", "tag1", "sealed", 6 },
		.target_user = "them",
		.target_secret = { "nonce2", "tag2", { 0, 1, 2 }, 3 },
	},
};

static const struct store_change changes[] = {
	{ .op = STORE_PUT,
	  .table = &store_portals,
	  .portal = { .address = { .host = "fe80::1", .port = 3260 } } },
	{ .op = STORE_PUT,
	  .table = &store_targets,
	  .target = { .name = DISK,
		      .alias = "a \"quoted\" one; DROP TABLE",
		      .hidden = true,
		      .has_address = true,
		      .address = { "10.0.0.1", 65535, true, 65535 } } },
	{ .op = STORE_PUT,
	  .table = &store_discovered,
	  .discovered = { .portal = { .host = "fe80::1", .port = 3260 },
			  .target_name = DISK,
			  .address = { "10.0.0.2", 1, true, 0 },
			  .found_s = 1800000000000 } },
	{ .op = STORE_PUT,
	  .table = &store_logins,
	  .login = { .id = 7,
		     .initiator_name = NODE,
		     .target_name = DISK,
		     .address = { .host = "host.example", .port = 3261 },
		     .slot = 65535,
		     .from = "enP1p1s0",
		     .expected = true } },
	{ .op = STORE_PUT,
	  .table = &store_isids,
	  .isid = { NODE, DISK, 65535, { { 0x80, 0, 0xff, 1, 2, 3 } } } },
	{ .op = STORE_PUT,
	  .table = &store_maps,
	  .map = { .wwid = WWID,
		   .name = "mpath0",
		   .alias = "data",
		   .specified = 0xf,
		   .policy = "weighted-paths",
		   .failback = POLICY_FAILBACK_MANUAL,
		   .no_path = PLANE_NO_PATH_QUEUE,
		   .no_path_timeout_ms = UINT32_MAX } },
	{ .op = STORE_PUT,
	  .table = &store_paths,
	  .path = { .wwid = WWID,
		    .target_name = DISK,
		    .address = { "10.0.0.1", 3260, true, 1 },
		    .role = POLICY_ROLE_STANDBY,
		    .preferred = true,
		    .weight = UINT32_MAX } },
	{ .op = STORE_PUT,
	  .table = &store_chap_memory,
	  .chap_memory = { .target_name = DISK, .algorithm = ISCSI_CHAP_SHA3_256 } },
	{ .op = STORE_PUT,
	  .table = &store_cluster_disks,
	  .cluster_disk = { WWID, STORE_DISK_JOINED } },
	{ .op = STORE_PUT,
	  .table = &store_map_targets,
	  .map_target = { .wwid = WWID, .target_name = DISK, .auth = STORE_AUTH_MUTUAL } },
	{ .op = STORE_PUT,
	  .table = &store_caller_keys,
	  .caller_key = { WWID,
			  { .key = 0xffeeddccbbaa0001,
			    .changing = UINT32_MAX,
			    .flags = SCSI_PR_APTPL,
			    .ports = { 1, [DSM_CALLER_PATHS_MAX - 1] = UINT32_MAX } } } },
	{ .op = STORE_PUT,
	  .table = &store_target_portals,
	  .target_portal = { .target_name = DISK, .address = { "10.0.0.3", 3260, true, 3 } } },
	{ .op = STORE_PUT,
	  .table = &store_luns,
	  .lun = { .target_name = DISK, .lun = UINT32_MAX, .wwid = WWID, .attached = true } },
};

static void put_everything(struct fixture *fixture, struct store_change all[ARRAY_SIZE(changes)])
{
	struct fault fault = { 0 };

	memcpy(all, changes, sizeof(changes));
	all[0].portal.options = some_options;
	all[1].target.options = some_options;
	all[3].login.options = some_options;
	if (store_apply(fixture->store, all, ARRAY_SIZE(changes), &fault) < 0)
		fail_msg("%s", fault.text);
}

static void all_record_types_survive_reopen(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_change node = { .op = STORE_UPDATE, .table = &store_node_settings };
	const struct store_change file = { .op = STORE_UPDATE,
					   .table = &store_node_file_secret,
					   .node.file_secret = { "n", "t", "file", 4 } };
	struct store_image image;
	uint32_t host_random;

	image = load(fixture);
	host_random = image.node.host_random;
	assert_true(host_random <= 0xffffff);
	store_image_free(&image);

	put_everything(fixture, all);
	node.node = (struct store_node){ .name = NODE,
					 .host_random = host_random + 1,
					 .target_secret = { "n", "t", "secret", 6 },
					 .cluster_id = 0xffffffffffff,
					 .node_id = UINT16_MAX };
	apply(fixture, &node);
	apply(fixture, &file);
	apply(fixture, &node);
	reopen(fixture);
	image = load(fixture);
	assert_int_equal(image.portal_count, 1);
	assert_memory_equal(&image.portals[0], &all[0].portal, sizeof(all[0].portal));
	assert_int_equal(image.target_count, 1);
	assert_memory_equal(&image.targets[0], &all[1].target, sizeof(all[1].target));
	assert_int_equal(image.discovered_count, 1);
	assert_memory_equal(&image.discovered[0], &all[2].discovered, sizeof(all[2].discovered));
	assert_int_equal(image.login_count, 1);
	assert_memory_equal(&image.logins[0], &all[3].login, sizeof(all[3].login));
	assert_int_equal(image.isid_count, 1);
	assert_memory_equal(&image.isids[0], &all[4].isid, sizeof(all[4].isid));
	assert_int_equal(image.map_count, 1);
	assert_memory_equal(&image.maps[0], &all[5].map, sizeof(all[5].map));
	assert_int_equal(image.path_count, 1);
	assert_memory_equal(&image.paths[0], &all[6].path, sizeof(all[6].path));
	assert_int_equal(image.chap_memory_count, 1);
	assert_memory_equal(&image.chap_memory[0], &all[7].chap_memory, sizeof(all[7].chap_memory));
	assert_int_equal(image.cluster_disk_count, 1);
	assert_memory_equal(&image.cluster_disks[0], &all[8].cluster_disk,
			    sizeof(all[8].cluster_disk));
	assert_int_equal(image.map_target_count, 1);
	assert_memory_equal(&image.map_targets[0], &all[9].map_target, sizeof(all[9].map_target));
	assert_int_equal(image.caller_key_count, 1);
	assert_memory_equal(&image.caller_keys[0], &all[10].caller_key, sizeof(all[10].caller_key));
	assert_int_equal(image.target_portal_count, 1);
	assert_memory_equal(&image.target_portals[0], &all[11].target_portal,
			    sizeof(all[11].target_portal));
	assert_int_equal(image.lun_count, 1);
	assert_memory_equal(&image.luns[0], &all[12].lun, sizeof(all[12].lun));
	assert_string_equal(image.node.name, NODE);
	assert_int_equal(image.node.host_random, host_random);
	assert_int_equal(image.node.target_secret.length, 6);
	assert_int_equal(image.node.file_secret.length, 4);
	assert_true(image.node.cluster_id == 0xffffffffffff);
	assert_int_equal(image.node.node_id, UINT16_MAX);
	store_image_free(&image);
}

static void put_replaces_record_and_keeps_order(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_change second = { .op = STORE_PUT,
				       .table = &store_portals,
				       .portal = { .address = { .host = "z", .port = 1 } } };
	struct store_image image;

	put_everything(fixture, all);
	apply(fixture, &second);
	all[0].portal.options.values.values[LOGIN_QUEUE_DEPTH] = 1;
	all[0].portal.options.credentials.secret = (struct secret_sealed){ 0 };
	all[1].target.hidden = false;
	all[5].map.specified = 0;
	all[6].path.role = POLICY_ROLE_PRIMARY;
	all[7].chap_memory.algorithm = ISCSI_CHAP_SHA1;
	all[8].cluster_disk.role = STORE_DISK_INHERITED;
	all[9].map_target.auth = STORE_AUTH_CHAP;
	all[10].caller_key.record.key = 2;
	all[12].lun.attached = false;
	assert_int_equal(store_apply(fixture->store, all, ARRAY_SIZE(all), NULL), 0);
	image = load(fixture);
	assert_int_equal(image.portal_count, 2);
	assert_memory_equal(&image.portals[0], &all[0].portal, sizeof(all[0].portal));
	assert_int_equal(image.target_count, 1);
	assert_false(image.targets[0].hidden);
	assert_int_equal(image.login_count, 1);
	assert_int_equal(image.map_count, 1);
	assert_int_equal(image.maps[0].specified, 0);
	assert_int_equal(image.path_count, 1); /* survives the replacement of its map */
	assert_int_equal(image.paths[0].role, POLICY_ROLE_PRIMARY);
	assert_int_equal(image.chap_memory[0].algorithm, ISCSI_CHAP_SHA1);
	assert_int_equal(image.map_target_count, 1);
	assert_int_equal(image.map_targets[0].auth, STORE_AUTH_CHAP);
	assert_int_equal(image.caller_key_count, 1);
	assert_int_equal(image.caller_keys[0].record.key, 2);
	assert_int_equal(image.lun_count, 1);
	assert_false(image.luns[0].attached);
	assert_int_equal(image.cluster_disk_count, 1);
	assert_memory_equal(&image.cluster_disks[0], &all[8].cluster_disk,
			    sizeof(all[8].cluster_disk));
	store_image_free(&image);
}

static void replacing_target_clears_its_portals(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image;

	put_everything(fixture, all);
	apply(fixture, &all[1]);
	image = load(fixture);
	assert_int_equal(image.target_count, 1);
	assert_int_equal(image.target_portal_count, 0);
	store_image_free(&image);
}

static void removal_deletes_only_dependent_records(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	const struct store_change removals[] = {
		{ .op = STORE_DELETE, .table = &store_portals, .portal = changes[0].portal },
		{ .op = STORE_CLEAR,
		  .table = &store_discovered,
		  .discovered.portal = changes[0].portal.address },
		{ .op = STORE_DELETE, .table = &store_targets, .target = changes[1].target },
		{ .op = STORE_DELETE, .table = &store_logins, .login = changes[3].login },
		{ .op = STORE_CLEAR, .table = &store_paths, .path = changes[6].path },
		{ .op = STORE_DELETE, .table = &store_luns, .lun = changes[12].lun },
	};
	const struct store_change leave = { .op = STORE_DELETE,
					    .table = &store_cluster_disks,
					    .cluster_disk = changes[8].cluster_disk };
	struct store_image image;

	put_everything(fixture, all);
	assert_int_equal(store_apply(fixture->store, removals, ARRAY_SIZE(removals), NULL), 0);
	assert_int_equal(store_apply(fixture->store, removals, ARRAY_SIZE(removals), NULL), 0);
	image = load(fixture);
	assert_int_equal(image.portal_count, 0);
	assert_int_equal(image.discovered_count, 0);
	assert_int_equal(image.target_count, 0);
	assert_int_equal(image.target_portal_count, 0);
	assert_int_equal(image.login_count, 0);
	assert_int_equal(image.path_count, 0);
	assert_int_equal(image.lun_count, 0);
	assert_int_equal(image.map_count, 1); /* map names and ISIDs are kept permanently */
	assert_int_equal(image.isid_count, 1);
	assert_int_equal(image.cluster_disk_count, 1); /* only a leave removes it */
	store_image_free(&image);

	apply(fixture, &leave);
	image = load(fixture);
	assert_int_equal(image.cluster_disk_count, 0);
	store_image_free(&image);
}

static void login_ids_are_not_used_again(void **state)
{
	struct fixture *fixture = *state;
	struct store_change login = { .op = STORE_PUT, .table = &store_logins };

	assert_int_equal(store_next_login_id(fixture->store), 1);
	assert_int_equal(store_next_login_id(fixture->store), 2);
	login.login.id = 2;
	apply(fixture, &login);
	login.op = STORE_DELETE;
	apply(fixture, &login);
	reopen(fixture);
	assert_int_equal(store_next_login_id(fixture->store), 3);
}

static void an_isid_never_changes(void **state)
{
	struct fixture *fixture = *state;
	const struct store_isid first = { NODE, DISK, 0, { { 0x80, 0, 0, 0, 0, 0 } } };
	struct store_change change = { .op = STORE_PUT, .table = &store_isids, .isid = first };
	struct fault fault = { 0 };

	apply(fixture, &change);
	apply(fixture, &change); /* a retry after a lost acknowledgement succeeds */
	change.isid.isid.bytes[5] = 1;
	assert_int_equal(store_apply(fixture->store, &change, 1, &fault), -EEXIST);
	change.isid = first;
	change.isid.slot = 1;
	assert_int_equal(store_apply(fixture->store, &change, 1, &fault), -EEXIST);
	strcpy(change.isid.target_name, DISK "2");
	apply(fixture, &change);
}

static void failed_transaction_changes_nothing(void **state)
{
	struct fixture *fixture = *state;
	const struct store_change both[] = {
		{ .op = STORE_PUT,
		  .table = &store_portals,
		  .portal = { .address = { .host = "a", .port = 1 } } },
		{ .op = STORE_PUT, .table = &store_paths, .path = { .wwid = "no such map" } },
	};
	struct store_image image;

	assert_int_equal(store_apply(fixture->store, both, 2, NULL), -ENOENT);
	image = load(fixture);
	assert_int_equal(image.portal_count, 0);
	store_image_free(&image);
}

static void two_maps_cannot_have_one_name(void **state)
{
	struct fixture *fixture = *state;
	struct store_change map = { .op = STORE_PUT,
				    .table = &store_maps,
				    .map = { .wwid = "wwid1", .name = "mpath0" } };

	apply(fixture, &map);
	strcpy(map.map.wwid, "wwid2");
	assert_int_equal(store_apply(fixture->store, &map, 1, NULL), -EEXIST);
}

static void database_is_private_and_locked(void **state)
{
	struct fixture *fixture = *state;
	struct store *second = NULL;
	struct fault fault = { 0 };
	struct stat status;

	assert_int_equal(stat(fixture->database, &status), 0);
	assert_int_equal(status.st_mode & 07777, 0600);
	assert_int_equal(stat(fixture->state_dir, &status), 0);
	assert_int_equal(status.st_mode & 07777, 0700);
	assert_int_equal(store_open(fixture->state_dir, &second, &fault), -EBUSY);
	assert_null(second);
}

static void execute(const struct fixture *fixture, const char *sql)
{
	sqlite3 *database;

	assert_int_equal(sqlite3_open(fixture->database, &database), SQLITE_OK);
	assert_int_equal(sqlite3_exec(database, sql, NULL, NULL, NULL), SQLITE_OK);
	sqlite3_close(database);
}

static void expect_open_error(struct fixture *fixture, int code)
{
	struct store *store = NULL;
	struct fault fault = { 0 };

	assert_int_equal(store_open(fixture->state_dir, &store, &fault), code);
	assert_null(store);
}

static void clear_deletes_only_the_records_of_one_owner(void **state)
{
	struct fixture *fixture = *state;
	struct store_change first = changes[2];
	struct store_change second = changes[2];
	struct store_image image;

	second.discovered.portal.port++;
	apply(fixture, &first);
	apply(fixture, &second);
	first.discovered.address.port++;
	apply(fixture, &first);
	first.op = STORE_CLEAR;
	apply(fixture, &first);
	image = load(fixture);
	assert_int_equal(image.discovered_count, 1);
	assert_memory_equal(&image.discovered[0], &second.discovered, sizeof(second.discovered));
	store_image_free(&image);
}

static void update_changes_one_part_and_creates_no_record(void **state)
{
	struct fixture *fixture = *state;
	struct store_change update = { .op = STORE_UPDATE,
				       .table = &store_login_acknowledged,
				       .login = { .id = 8, .acknowledged = true } };
	struct store_login expected = changes[3].login;
	struct store_image image;

	apply(fixture, &changes[3]);
	apply(fixture, &update);
	image = load(fixture);
	assert_int_equal(image.login_count, 1);
	assert_false(image.logins[0].acknowledged);
	store_image_free(&image);
	update.login.id = expected.id;
	apply(fixture, &update);
	image = load(fixture);
	expected.acknowledged = true;
	assert_memory_equal(&image.logins[0], &expected, sizeof(expected));
	store_image_free(&image);
}

static void a_new_login_option_gets_its_column(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image;

	put_everything(fixture, all);
	store_close(fixture->store);
	fixture->store = NULL;
	for (size_t i = 0; i < 3; i++) {
		static const char *const tables[] = { "portals", "targets", "logins" };
		char sql[200];

		snprintf(sql, sizeof(sql),
			 "ALTER TABLE %s DROP COLUMN queue_depth; "
			 "UPDATE %s SET specified = specified & ~1024",
			 tables[i], tables[i]);
		execute(fixture, sql);
	}
	reopen(fixture);
	image = load(fixture);
	assert_false(login_has(&image.logins[0].options.values, LOGIN_QUEUE_DEPTH));
	assert_int_equal(login_value(&image.logins[0].options.values, LOGIN_TIME2RETAIN, 0), 3600);
	store_image_free(&image);
	apply(fixture, &all[3]);
	image = load(fixture);
	assert_int_equal(login_value(&image.logins[0].options.values, LOGIN_QUEUE_DEPTH, 0), 4096);
	store_image_free(&image);
}

static void a_newer_schema_is_refused(void **state)
{
	struct fixture *fixture = *state;

	store_close(fixture->store);
	fixture->store = NULL;
	assert_int_equal(store_check_version(fixture->state_dir, NULL), 0);
	execute(fixture, "PRAGMA user_version = 1000");
	assert_int_equal(store_check_version(fixture->state_dir, NULL), -ENOTSUP);
	expect_open_error(fixture, -ENOTSUP);
}

static void a_foreign_database_is_refused(void **state)
{
	struct fixture *fixture = *state;

	store_close(fixture->store);
	fixture->store = NULL;
	execute(fixture, "PRAGMA application_id = 0");
	expect_open_error(fixture, -EUCLEAN);
}

static void garbage_is_refused(void **state)
{
	struct fixture *fixture = *state;
	char block[8192];
	int fd;

	store_close(fixture->store);
	fixture->store = NULL;
	memset(block, 0x5a, sizeof(block));
	fd = open(fixture->database, O_WRONLY | O_CLOEXEC);
	assert_int_equal(write(fd, block, sizeof(block)), sizeof(block));
	close(fd);
	expect_open_error(fixture, -EUCLEAN);
}

static void invalid_map_row_is_rejected(void **state)
{
	struct fixture *fixture = *state;
	struct store_change map = { .op = STORE_PUT,
				    .table = &store_maps,
				    .map = { .wwid = "wwid1", .name = "mpath0" } };
	struct store_image image = { 0 };
	struct fault fault = { 0 };

	apply(fixture, &map);
	store_close(fixture->store);
	fixture->store = NULL;
	execute(fixture, "UPDATE maps SET failback = 2");
	assert_int_equal(store_open(fixture->state_dir, &fixture->store, &fault), 0);
	assert_int_equal(store_load(fixture->store, &image, &fault), -EUCLEAN);
	assert_string_equal(fault.text, "state database: row 1 of maps (wwid 'wwid1') is invalid");
	assert_int_equal(image.map_count, 0);
}

static void invalid_cluster_disk_row_is_rejected(void **state)
{
	struct fixture *fixture = *state;
	struct store_image image = { 0 };
	struct fault fault = { 0 };

	apply(fixture, &changes[8]);
	store_close(fixture->store);
	fixture->store = NULL;
	execute(fixture, "UPDATE cluster_disks SET role = 3");
	assert_int_equal(store_open(fixture->state_dir, &fixture->store, &fault), 0);
	assert_int_equal(store_load(fixture->store, &image, &fault), -EUCLEAN);
	assert_int_equal(image.cluster_disk_count, 0);
}

/* ---- corruption and recovery ---- */

static void reopen_after_sql(struct fixture *fixture, const char *sql)
{
	struct fault fault = { 0 };

	store_close(fixture->store);
	fixture->store = NULL;
	execute(fixture, sql);
	if (store_open(fixture->state_dir, &fixture->store, &fault) < 0)
		fail_msg("%s", fault.text);
}

static void corrupt_cache_rows_are_discarded(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image;

	put_everything(fixture, all);
	reopen_after_sql(fixture, "UPDATE discovered SET port = 'none'; "
				  "UPDATE chap_memory SET algorithm = -1");
	image = load(fixture);
	assert_int_equal(image.discovered_count, 0);
	assert_int_equal(image.chap_memory_count, 0);
	assert_int_equal(image.login_count, 1);
	store_image_free(&image);
	assert_int_equal(store_apply(fixture->store, all, ARRAY_SIZE(all), NULL), 0);
	image = load(fixture);
	assert_int_equal(image.discovered_count, 1);
	store_image_free(&image);
}

/*
 * The backup is meant for a corrupt database. Restoring it after a mere read error would lose newer
 * changes.
 */
static void read_error_is_not_reported_as_corruption(void **state)
{
	struct fixture *fixture = *state;
	struct store_image image = { 0 };
	struct fault fault = { 0 };

	reopen_after_sql(fixture,
			 "ALTER TABLE node RENAME TO kept; CREATE VIEW node AS SELECT "
			 "abs(-9223372036854775807 - 1) AS name, host_random, target_secret, "
			 "next_login_id, file_secret, cluster_id, node_id, machine, host, "
			 "copied_name FROM kept");
	assert_int_equal(store_load(fixture->store, &image, &fault), -EIO);
	store_close(fixture->store);
	fixture->store = NULL;
	execute(fixture, "DROP VIEW node; CREATE VIEW node AS SELECT next_login_id, "
			 "abs(-9223372036854775807 - 1) AS machine, host, file_secret, "
			 "copied_name FROM kept");
	assert_int_equal(store_open(fixture->state_dir, &fixture->store, &fault), -EIO);
}

/* @host is stored in both a table row and an index. Corrupts one of them so that they differ. */
static void corrupt_row_or_index(const struct fixture *fixture, const char *host)
{
	char content[65536 * 4];
	const int fd = open(fixture->database, O_RDWR | O_CLOEXEC);
	const ssize_t length = read(fd, content, sizeof(content));
	const char *place = memmem(content, (size_t)length, host, strlen(host));

	assert_non_null(place);
	assert_int_equal(pwrite(fd, "X", 1, place - content), 1);
	close(fd);
}

static void corrupt_discovery_index_does_not_prevent_open(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image;

	put_everything(fixture, all);
	store_close(fixture->store);
	fixture->store = NULL;
	corrupt_row_or_index(fixture, "10.0.0.2");
	reopen(fixture);
	image = load(fixture);
	assert_int_equal(image.discovered_count, 0);
	assert_int_equal(image.isid_count, 1);
	store_image_free(&image);
}

static void make_backup(struct fixture *fixture)
{
	sd_event *event;
	struct pool *pool;

	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(pool_new(event, 1, POOL_WITH_STORE, &pool, NULL), 0);
	store_attach(fixture->store, pool);
	store_backup(fixture->store);
	pool_free(pool, 0);
	sd_event_unref(event);
}

static void corrupt_database_is_restored_from_backup(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image = { 0 };
	struct fault fault = { 0 };
	char hint[200];
	char fresh[128];

	snprintf(fresh, sizeof(fresh), "%s.new", fixture->database);
	store_restore_hint(fixture->state_dir, hint, sizeof(hint));
	assert_non_null(strstr(hint, "no backup exists"));
	assert_int_equal(store_restore(fixture->state_dir, &fault), -ENOENT);
	put_everything(fixture, all);
	make_backup(fixture);
	reopen_after_sql(fixture, "UPDATE maps SET failback = 2");
	assert_int_equal(store_load(fixture->store, &image, &fault), -EUCLEAN);
	make_backup(fixture);
	assert_int_equal(access(fresh, F_OK), -1); /* the failed backup leaves no temporary file */
	store_close(fixture->store);
	fixture->store = NULL;
	store_restore_hint(fixture->state_dir, hint, sizeof(hint));
	if (store_restore(fixture->state_dir, &fault) < 0)
		fail_msg("%s", fault.text);
	if (store_open(fixture->state_dir, &fixture->store, &fault) < 0)
		fail_msg("%s", fault.text);
	image = load(fixture);
	assert_int_equal(image.login_count, 1);
	assert_int_equal(image.maps[0].failback, POLICY_FAILBACK_MANUAL);
	/* Other nodes may have fenced this node since the backup. */
	assert_int_equal(image.cluster_disks[0].role, STORE_DISK_JOINED);
	assert_int_equal(image.caller_keys[0].record.key, 0);
	assert_int_equal(image.caller_keys[0].record.changing, 0);
	store_image_free(&image);
}

/* An unclean shutdown can leave an empty file, and an interrupted restore can leave no file. */
static void missing_database_with_backup_is_not_recreated(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image;
	struct fault fault = { 0 };

	put_everything(fixture, all);
	make_backup(fixture);
	store_close(fixture->store);
	fixture->store = NULL;
	assert_int_equal(truncate(fixture->database, 0), 0);
	assert_int_equal(store_open(fixture->state_dir, &fixture->store, &fault), -EUCLEAN);
	assert_int_equal(unlink(fixture->database), 0);
	for (int start = 0; start < 2; start++)
		assert_int_equal(store_open(fixture->state_dir, &fixture->store, &fault), -EUCLEAN);
	assert_int_equal(store_restore(fixture->state_dir, &fault), 0);
	assert_int_equal(store_open(fixture->state_dir, &fixture->store, &fault), 0);
	image = load(fixture);
	assert_int_equal(image.login_count, 1);
	store_image_free(&image);
}

static const struct machine this_machine = { "id-1", "0a0b0c0d" };

static void restart_on(struct fixture *fixture, const char *id, const char *host)
{
	struct machine machine = { 0 };
	struct fault fault = { 0 };

	strcpy(machine.id, id);
	strcpy(machine.host, host);
	store_close(fixture->store);
	fixture->store = NULL;
	if (store_open_on(fixture->state_dir, &machine, &fixture->store, &fault) < 0)
		fail_msg("%s", fault.text);
}

/* Two hosts with the same initiator name and ISIDs would keep reinstating each other's sessions. */
static void state_copied_from_other_host_gets_new_isids(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image;

	restart_on(fixture, this_machine.id, this_machine.host);
	put_everything(fixture, all);
	restart_on(fixture, this_machine.id, "");
	assert_false(store_was_copied(fixture->store));
	restart_on(fixture, "id-2", "11223344");
	assert_true(store_was_copied(fixture->store));
	image = load(fixture);
	assert_int_equal(image.isid_count, 0);
	assert_int_equal(image.node.host_random, 0x112233);
	assert_int_equal(image.login_count, 1);
	assert_int_equal(image.map_count, 1);
	store_image_free(&image);
	restart_on(fixture, "id-2", "11223344"); /* it now belongs to this host */
	assert_false(store_was_copied(fixture->store));
	restart_on(fixture, "id-3", "");
	assert_true(store_was_copied(fixture->store));
}

static void state_copied_from_other_host_drops_registrations(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];

	restart_on(fixture, "id-1", "");
	put_everything(fixture, all);
	for (int is_copy = 0; is_copy <= 1; is_copy++) {
		struct store_image image;

		restart_on(fixture, is_copy ? "id-2" : "id-1", "");
		image = load(fixture);
		assert_int_equal(image.cluster_disks[0].role,
				 is_copy ? STORE_DISK_INHERITED : STORE_DISK_JOINED);
		assert_int_equal(image.caller_keys[0].record.key == 0, is_copy);
		assert_int_equal(image.caller_keys[0].record.changing == 0, is_copy);
		store_image_free(&image);
	}
}

static void note_may_lack_columns_but_must_be_valid(void **state)
{
	static const char *const invalid[] = { " adopted=02", " adopted=0100", " adopted=1",
					       " adopted=xy" };
	struct store_caller_key stored = { .record.key = 7 };
	const struct run_key key = run_key("test");
	struct fixture *fixture = *state;
	struct run_state *notes;
	sd_event *event;

	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(run_state_open(event, fixture->state_dir, "boot", &notes, NULL), 0);
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		run_state_set(notes, key, invalid[i]);
		assert_false(store_note_get(notes, key, &store_caller_keys, &stored));
		assert_false(stored.record.adopted);
	}
	run_state_set(notes, key, " unknown=00 adopted=01");
	assert_true(store_note_get(notes, key, &store_caller_keys, &stored));
	assert_true(stored.record.adopted);
	assert_int_equal(stored.record.key, 7);
	run_state_close(notes);
	sd_event_unref(event);
}

/* Otherwise the old sessions would remain on the target, and pathd would not drain their writes. */
static void new_machine_id_on_same_host_keeps_isids(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image;

	restart_on(fixture, this_machine.id, this_machine.host);
	put_everything(fixture, all);
	restart_on(fixture, "id-2", this_machine.host);
	assert_false(store_was_copied(fixture->store));
	restart_on(fixture, "id-3", this_machine.host);
	assert_false(store_was_copied(fixture->store));
	image = load(fixture);
	assert_int_equal(image.isid_count, 1);
	store_image_free(&image);
}

static void remove_state_dir(const struct fixture *fixture)
{
	char command[120];

	snprintf(command, sizeof(command), "rm -rf %s", fixture->state_dir);
	assert_int_equal(system(command), 0);
}

/*
 * The container has no machine ID and a new host name on each start. Its state directory is a
 * persistent volume.
 */
static void recreated_container_keeps_isids_and_open_nexuses(void **state)
{
	const struct store_change open = {
		.op = STORE_PUT,
		.table = &store_open_nexuses,
		.open_nexus.key = { .initiator_name = NODE, .target_name = DISK },
	};
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	struct store_image image;

	remove_state_dir(fixture);
	restart_on(fixture, "", this_machine.host);
	put_everything(fixture, all);
	apply(fixture, &open);
	restart_on(fixture, "", "11223344");
	assert_false(store_was_copied(fixture->store));
	image = load(fixture);
	assert_int_equal(image.isid_count, 1);
	assert_int_equal(image.open_nexus_count, 1);
	store_image_free(&image);
}

/* A diskless host starts with an empty state directory on every boot. */
static void isids_are_stable_without_state_directory(void **state)
{
	struct fixture *fixture = *state;

	for (int start = 0; start < 2; start++) {
		struct store_image image;

		remove_state_dir(fixture);
		restart_on(fixture, start == 0 ? "id-1" : "id-2", this_machine.host);
		image = load(fixture);
		assert_int_equal(image.node.host_random, 0x0a0b0c);
		store_image_free(&image);
	}
}

static void map_removal_deletes_paths_but_keeps_cluster_disk(void **state)
{
	struct fixture *fixture = *state;
	struct store_change all[ARRAY_SIZE(changes)];
	const struct store_change removal = { .op = STORE_DELETE,
					      .table = &store_maps,
					      .map = changes[5].map };
	struct store_image image;

	put_everything(fixture, all);
	apply(fixture, &removal);
	image = load(fixture);
	assert_int_equal(image.map_count + image.path_count + image.map_target_count, 0);
	assert_int_equal(image.cluster_disk_count, 1); /* needs its own removal request */
	store_image_free(&image);
}

/* ---- asynchronous submissions ---- */

#define SUBMISSIONS 100

struct submitted {
	int done;
	int codes[SUBMISSIONS];
	struct store *store;
};

static void on_done(void *owner, int code, const struct fault *fault)
{
	struct submitted *submitted = owner;

	submitted->codes[submitted->done++] = code;
}

static void submissions_fail_independently_and_keep_order(void **state)
{
	struct fixture *fixture = *state;
	struct submitted submitted = { 0 };
	struct store_change change = { .op = STORE_PUT, .table = &store_portals };
	const struct store_change bad = { .op = STORE_PUT,
					  .table = &store_paths,
					  .path = { .wwid = "none" } };
	struct store_image image;
	sd_event *event;
	struct pool *pool;

	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(pool_new(event, 1, POOL_WITH_STORE, &pool, NULL), 0);
	store_attach(fixture->store, pool);
	for (int i = 0; i < SUBMISSIONS; i++) {
		change.portal.address.port = (uint16_t)(1 + i);
		store_submit(fixture->store, i % 10 == 9 ? &bad : &change, 1, on_done, &submitted);
	}
	assert_int_equal(submitted.done, 0);
	for (int i = 0; i < 1000 && submitted.done < SUBMISSIONS; i++)
		sd_event_run(event, 10000000);
	assert_int_equal(submitted.done, SUBMISSIONS);
	for (int i = 0; i < SUBMISSIONS; i++)
		assert_int_equal(submitted.codes[i], i % 10 == 9 ? -ENOENT : 0);
	pool_free(pool, 1000);
	sd_event_unref(event);
	image = load(fixture);
	assert_int_equal(image.portal_count, SUBMISSIONS * 9 / 10);
	for (size_t i = 1; i < image.portal_count; i++)
		assert_true(image.portals[i - 1].address.port < image.portals[i].address.port);
	store_image_free(&image);
}

/* RLIMIT_FSIZE simulates a full disk. */
static void writes_fail_on_full_disk_and_succeed_afterwards(void **state)
{
	struct fixture *fixture = *state;
	struct submitted submitted = { 0 };
	struct store_change change = { .op = STORE_PUT, .table = &store_portals };
	struct store_image image;
	struct rlimit before;
	struct rlimit full;
	sd_event *event;
	struct pool *pool;

	signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	full = (struct rlimit){ 4096, before.rlim_max };
	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(pool_new(event, 1, POOL_WITH_STORE, &pool, NULL), 0);
	store_attach(fixture->store, pool);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &full), 0);
	for (int i = 0; i < 10; i++) {
		change.portal.address.port = (uint16_t)(1 + i);
		store_submit(fixture->store, &change, 1, on_done, &submitted);
	}
	pool_drain(pool);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(submitted.done, 10);
	for (int i = 0; i < 10; i++)
		assert_true(submitted.codes[i] < 0);
	image = load(fixture);
	assert_int_equal(image.portal_count, 0);
	store_image_free(&image);
	store_submit(fixture->store, &change, 1, on_done, &submitted);
	pool_free(pool, 0);
	sd_event_unref(event);
	assert_int_equal(submitted.codes[10], 0);
	reopen(fixture);
	image = load(fixture);
	assert_int_equal(image.portal_count, 1);
	store_image_free(&image);
}

/* Returns a change of one of a few related records. The maps in the mask @maps exist. */
static struct store_change random_change(unsigned int *seed, unsigned int *maps)
{
	const unsigned int key = (unsigned int)rand_r(seed) % 2;
	const unsigned int value = (unsigned int)rand_r(seed) % 1000;
	struct store_change change;

	memset(&change, 0, sizeof(change));
	change.op = rand_r(seed) % 4 ? STORE_PUT : STORE_DELETE;
	switch (*maps >> key & 1 ? rand_r(seed) % 5 : 0) {
	case 0:
		change.table = &store_maps;
		change.map.wwid[0] = change.map.name[0] = (char)('a' + key);
		change.map.no_path_timeout_ms = value;
		*maps = change.op == STORE_PUT ? *maps | 1U << key : *maps & ~(1U << key);
		break;
	case 1:
	case 2:
		change.op = value % 5 ? change.op : STORE_CLEAR;
		change.table = &store_paths;
		change.path.wwid[0] = (char)('a' + key);
		change.path.address.port = value % 2;
		change.path.weight = value;
		break;
	default:
		change.op = value % 3 ? change.op : STORE_UPDATE;
		change.table = value % 3 ? &store_logins : &store_login_expected;
		change.login.id = 1 + key;
		change.login.expected = value % 2;
	}
	return change;
}

#define assert_same_records(a, b, records, count)                              \
	do {                                                                   \
		assert_int_equal((a).count, (b).count);                        \
		if ((a).count > 0)                                             \
			assert_memory_equal((a).records, (b).records,          \
					    (a).count * sizeof(*(a).records)); \
	} while (0)

static void pending_changes_are_merged_and_give_the_same_result(void **state)
{
	struct fixture *fixture = *state;
	struct store_change series[60];
	unsigned int seed = 1, maps = 0;
	struct store *reference;
	char directory[128];
	sd_event *event;
	struct pool *pool;

	snprintf(directory, sizeof(directory), "%s/reference", fixture->dir);
	assert_int_equal(store_open(directory, &reference, NULL), 0);
	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(pool_new(event, 1, POOL_WITH_STORE, &pool, NULL), 0);
	store_attach(fixture->store, pool);
	for (size_t count = 2; count <= ARRAY_SIZE(series); count += 2) {
		struct store_image image, expected = { 0 };

		for (size_t i = 0; i < count; i++)
			series[i] = random_change(&seed, &maps);
		set_disk_full(true);
		for (size_t i = 0; i < count - 1; i++)
			store_submit(fixture->store, &series[i], 1, NULL, NULL);
		pool_drain(pool);
		set_disk_full(false);
		assert_true(store_pending_count(fixture->store) <= 20);
		store_submit(fixture->store, &series[count - 1], 1, NULL, NULL);
		pool_drain(pool);
		assert_int_equal(store_pending_count(fixture->store), 0);
		assert_int_equal(store_apply(reference, series, count, NULL), 0);
		assert_int_equal(store_load(reference, &expected, NULL), 0);
		image = load(fixture);
		assert_same_records(image, expected, maps, map_count);
		assert_same_records(image, expected, paths, path_count);
		assert_same_records(image, expected, logins, login_count);
		store_image_free(&image);
		store_image_free(&expected);
	}
	pool_free(pool, 0);
	sd_event_unref(event);
	store_close(reference);
}

/* A required disk is identified by a WWID, but does not belong to the map with that WWID. */
static void deleted_map_does_not_cancel_a_pending_required_disk(void **state)
{
	const struct store_change series[] = {
		{ .op = STORE_PUT, .table = &store_required_disks, .binding.wwid = WWID },
		{ .op = STORE_DELETE, .table = &store_maps, .map.wwid = WWID },
	};
	struct fixture *fixture = *state;
	sd_event *event;
	struct pool *pool;

	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(pool_new(event, 1, POOL_WITH_STORE, &pool, NULL), 0);
	store_attach(fixture->store, pool);
	set_disk_full(true);
	store_submit(fixture->store, series, ARRAY_SIZE(series), NULL, NULL);
	pool_drain(pool);
	set_disk_full(false);
	assert_int_equal(store_pending_count(fixture->store), 2);
	pool_free(pool, 0);
	sd_event_unref(event);
}

/* The trigger rolls back the whole transaction, as SQLite does after an I/O error. */
static void rolled_back_batch_stores_nothing(void **state)
{
	struct fixture *fixture = *state;
	struct submitted submitted = { 0 };
	struct store_change change = { .op = STORE_PUT, .table = &store_portals };
	struct store_image image;
	sd_event *event;
	struct pool *pool;

	store_close(fixture->store);
	fixture->store = NULL;
	execute(fixture, "CREATE TRIGGER io_error BEFORE INSERT ON portals WHEN NEW.port = 3 "
			 "BEGIN SELECT RAISE(ROLLBACK, 'simulated'); END");
	reopen(fixture);
	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(pool_new(event, 1, POOL_WITH_STORE, &pool, NULL), 0);
	store_attach(fixture->store, pool);
	/* Port 1 starts a batch immediately. Ports 2 to 4 form the next batch. */
	for (uint16_t port = 1; port <= 4; port++) {
		change.portal.address.port = port;
		store_submit(fixture->store, &change, 1, on_done, &submitted);
	}
	pool_free(pool, 0);
	sd_event_unref(event);
	assert_int_equal(submitted.done, 4);
	assert_int_equal(submitted.codes[0], 0);
	for (int i = 1; i < 4; i++)
		assert_true(submitted.codes[i] < 0);
	image = load(fixture);
	assert_int_equal(image.portal_count, 1);
	assert_int_equal(image.portals[0].address.port, 1);
	store_image_free(&image);
}

static void submit_another(void *owner, int code, const struct fault *fault)
{
	struct submitted *submitted = owner;
	const struct store_change change = {
		.op = STORE_PUT,
		.table = &store_portals,
		.portal = { .address = { .host = "late",
					 .port = (uint16_t)(1 + submitted->done) } },
	};

	submitted->codes[submitted->done++] = code;
	if (submitted->done < 5)
		store_submit(submitted->store, &change, 1, submit_another, submitted);
}

static void shutdown_completes_pending_submissions(void **state)
{
	struct fixture *fixture = *state;
	struct submitted submitted = { .store = fixture->store };
	const struct store_change change = { .op = STORE_PUT, .table = &store_portals };
	struct store_image image;
	sd_event *event;
	struct pool *pool;

	assert_true(sd_event_new(&event) >= 0);
	assert_int_equal(pool_new(event, 1, POOL_WITH_STORE, &pool, NULL), 0);
	store_attach(fixture->store, pool);
	store_submit(fixture->store, &change, 1, submit_another, &submitted);
	pool_free(pool, 0);
	sd_event_unref(event);
	assert_int_equal(submitted.done, 5);
	reopen(fixture);
	image = load(fixture);
	assert_int_equal(image.portal_count, 5);
	store_image_free(&image);
}

#define WITH_STORE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		WITH_STORE(all_record_types_survive_reopen),
		WITH_STORE(put_replaces_record_and_keeps_order),
		WITH_STORE(replacing_target_clears_its_portals),
		WITH_STORE(removal_deletes_only_dependent_records),
		WITH_STORE(login_ids_are_not_used_again),
		WITH_STORE(an_isid_never_changes),
		WITH_STORE(failed_transaction_changes_nothing),
		WITH_STORE(two_maps_cannot_have_one_name),
		WITH_STORE(database_is_private_and_locked),
		WITH_STORE(clear_deletes_only_the_records_of_one_owner),
		WITH_STORE(update_changes_one_part_and_creates_no_record),
		WITH_STORE(a_new_login_option_gets_its_column),
		WITH_STORE(a_newer_schema_is_refused),
		WITH_STORE(a_foreign_database_is_refused),
		WITH_STORE(garbage_is_refused),
		WITH_STORE(invalid_map_row_is_rejected),
		WITH_STORE(invalid_cluster_disk_row_is_rejected),
		WITH_STORE(corrupt_cache_rows_are_discarded),
		WITH_STORE(read_error_is_not_reported_as_corruption),
		WITH_STORE(corrupt_discovery_index_does_not_prevent_open),
		WITH_STORE(corrupt_database_is_restored_from_backup),
		WITH_STORE(missing_database_with_backup_is_not_recreated),
		WITH_STORE(state_copied_from_other_host_gets_new_isids),
		WITH_STORE(state_copied_from_other_host_drops_registrations),
		WITH_STORE(note_may_lack_columns_but_must_be_valid),
		WITH_STORE(new_machine_id_on_same_host_keeps_isids),
		WITH_STORE(recreated_container_keeps_isids_and_open_nexuses),
		WITH_STORE(isids_are_stable_without_state_directory),
		WITH_STORE(map_removal_deletes_paths_but_keeps_cluster_disk),
		WITH_STORE(submissions_fail_independently_and_keep_order),
		WITH_STORE(shutdown_completes_pending_submissions),
		WITH_STORE(writes_fail_on_full_disk_and_succeed_afterwards),
		WITH_STORE(pending_changes_are_merged_and_give_the_same_result),
		WITH_STORE(deleted_map_does_not_cancel_a_pending_required_disk),
		WITH_STORE(rolled_back_batch_stores_nothing),
	};

	return cmocka_run_group_tests_name("store", tests, NULL, NULL);
}
