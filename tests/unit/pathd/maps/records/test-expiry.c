/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of the deletion of the records of volumes and targets that are gone. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>
#include <sqlite3.h>

#include "unit/pathd/manager/manager-fixture-arrays.h"
#include "maps/records/expiry.h"
#include "maps/records/records.h"
#include "util/pool.h"

#define COMMAND(fixture, function, ...)                                                       \
	do {                                                                                  \
		struct fixture_command_result result;                                         \
		const struct manager_reply reply = fixture_reply(&result);                    \
                                                                                              \
		assert_int_equal(function((fixture)->manager, __VA_ARGS__, &reply, NULL), 0); \
		fixture_wait(fixture, &result);                                               \
		assert_int_equal(result.code, 0);                                             \
		fixture_run(fixture, NULL);                                                   \
	} while (0)

#define assert_rows(fixture, count, expected)                                    \
	do {                                                                     \
		struct store_image image = { 0 };                                \
                                                                                 \
		pool_drain((fixture)->pool);                                     \
		assert_int_equal(store_load((fixture)->store, &image, NULL), 0); \
		assert_int_equal(image.count, expected);                         \
		store_image_free(&image);                                        \
	} while (0)

static void log_out(struct fixture *fixture, const char *target)
{
	COMMAND(fixture, manager_logout, &(struct manager_session_selector){ .target = target },
		false);
}

static bool has_record(struct fixture *fixture, const char *name)
{
	return map_record_find_by_name(fixture->manager, name) != NULL;
}

/* Acts as if @count volumes had been attached. */
static void age(struct fixture *fixture, unsigned int count)
{
	fixture_run(fixture, NULL);
	fixture->manager->maps->expiry.generation += count;
	manager_settle_soon(fixture->manager);
	fixture_run(fixture, NULL);
}

static void rescan(struct fixture *fixture)
{
	fixture_report_lun_change(fixture, 1);
	COMMAND(fixture, manager_rescan, &(struct manager_session_selector){ .target = ALPHA });
}

static void record_expires_after_enough_new_volumes(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, NULL);
	log_out(fixture, ALPHA);
	fixture_restart(fixture);
	age(fixture, EXPIRY_AGE - 1);
	assert_true(has_record(fixture, "mpath0"));
	fixture->luns[0].naa++;
	log_in(fixture, BETA, 1, NULL);
	assert_false(has_record(fixture, "mpath0"));
	assert_rows(fixture, map_count, 1);
	assert_rows(fixture, isid_count, 1);
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	assert_string_equal(fixture_session_field(fixture, 2, "target"), BETA);
}

static void deleted_name_is_not_reused_and_isid_stays_the_same(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, NULL);
	log_out(fixture, ALPHA);
	COMMAND(fixture, manager_map_purge, "mpath0", false);
	assert_rows(fixture, isid_count, 0);
	fixture_restart(fixture);
	log_in(fixture, ALPHA, 1, NULL);
	assert_string_equal(search(fixture, ALPHA).map, "mpath1");
	assert_memory_equal(fixture->portals[0].last_isid, fixture->portals[1].last_isid, 6);
}

static void upgrade_from_version_16_keeps_names_and_session_numbers(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture, BETA, 0, NULL);
	fixture->luns[0].naa++;
	log_in(fixture, ALPHA, 1, NULL);
	log_out(fixture, BETA);
	fixture_restart_changed(fixture, "UPDATE maps SET name = 'mpath7' WHERE name = 'mpath0';"
					 "DROP TABLE removed_maps; DROP TABLE name_counters;"
					 "ALTER TABLE logins RENAME iface_name TO unused;"
					 "ALTER TABLE node RENAME ids_from_corosync TO unused1;"
					 "ALTER TABLE node RENAME nodes TO unused4;"
					 "ALTER TABLE maps DROP COLUMN dm_wwid;"
					 "DROP TABLE required_disks;"
					 "DELETE FROM session_numbers; PRAGMA user_version = 16");
	COMMAND(fixture, manager_map_purge, "mpath7", false);
	fixture->luns[0].naa++;
	fixture_restart(fixture);
	fixture_run(fixture, has_one_up);
	assert_string_equal(fixture_session_field(fixture, 2, "target"), ALPHA);
	fixture_run(fixture, NULL);
	assert_string_equal(search(fixture, ALPHA).map, "mpath8");
}

static void volume_that_returned_and_was_not_removed_again_is_kept(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, NULL);
	log_out(fixture, ALPHA);
	log_in(fixture, ALPHA, 0, NULL);
	reboot(fixture);
	age(fixture, EXPIRY_AGE);
	assert_true(has_record(fixture, "mpath0"));
}

static void volume_of_persistent_login_is_kept(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, &persistent);
	log_out(fixture, ALPHA);
	age(fixture, EXPIRY_AGE);
	assert_true(has_record(fixture, "mpath0"));
}

static void unmapped_volume_expires_only_while_its_target_is_reachable(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 2048 };
	log_in(fixture, ALPHA, 0, &persistent);
	fixture->luns[1].present = false;
	rescan(fixture);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	age(fixture, EXPIRY_AGE);
	assert_rows(fixture, map_count, 2);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_one_up);
	age(fixture, EXPIRY_AGE);
	assert_rows(fixture, map_count, 1);
}

static void detached_lun_expires_only_after_it_is_unmapped(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_lun lun = { .target = ALPHA, .lun = 1 };

	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 2, .blocks = 2048 };
	log_in(fixture, ALPHA, 0, NULL);
	COMMAND(fixture, manager_lun_detach, &lun, false, 1000);
	age(fixture, EXPIRY_AGE);
	assert_rows(fixture, lun_count, 1);
	fixture->luns[1].present = false;
	rescan(fixture);
	age(fixture, EXPIRY_AGE);
	assert_rows(fixture, lun_count, 0);
	assert_rows(fixture, map_count, 1);
}

static void record_with_setting_or_key_is_kept(void **state)
{
	static const char *const changes[] = {
		"UPDATE maps SET alias = 'data'",
		"UPDATE maps SET name = 'data0'",
		"UPDATE maps SET specified = 2",
		"UPDATE map_luns SET duplicated = 1",
		"INSERT INTO bindings SELECT wwid FROM maps",
		"INSERT INTO drain_timeouts SELECT wwid, 1 FROM maps",
		"INSERT INTO paths SELECT wwid, 't', 'h', 1, 1, 0, 1, 1 FROM maps",
	};
	struct store_change keys[] = {
		{ .table = &store_caller_keys, .caller_key.record.key = 7 },
		{ .table = &store_cluster_disks, .cluster_disk.role = STORE_DISK_JOINED },
	};

	for (size_t i = 0; i < ARRAY_SIZE(changes) + ARRAY_SIZE(keys); i++) {
		struct fixture *fixture = fixture_new();

		log_in(fixture, ALPHA, 0, NULL);
		strcpy(keys[0].caller_key.wwid, fixture_map(fixture, NULL)->identity);
		strcpy(keys[1].cluster_disk.wwid, fixture_map(fixture, NULL)->identity);
		log_out(fixture, ALPHA);
		if (i < ARRAY_SIZE(keys))
			fixture_store(fixture, &keys[i]);
		fixture_restart_changed(fixture,
					i < ARRAY_SIZE(keys) ? "" : changes[i - ARRAY_SIZE(keys)]);
		age(fixture, EXPIRY_AGE);
		assert_rows(fixture, map_count, 1);
		assert_rows(fixture, isid_count, 1);
		fixture_free(fixture);
	}
}

static void isid_from_another_source_is_kept(void **state)
{
	struct fixture *fixture = *state;

	log_in(fixture, ALPHA, 0, NULL);
	log_out(fixture, ALPHA);
	fixture_restart_changed(fixture, "UPDATE isids SET isid = x'00023d000001'");
	age(fixture, EXPIRY_AGE);
	assert_rows(fixture, map_count, 0);
	assert_rows(fixture, isid_count, 1);
}

static void targets_without_maps_are_bounded(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].present = false;
	fixture_restart_changed(fixture,
				"WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 512) "
				"INSERT INTO chap_memory SELECT 'iqn.2026-01.a:' || i, 5 FROM n");
	log_in(fixture, ALPHA, 0, NULL);
	assert_rows(fixture, chap_memory_count, EXPIRY_TARGETS_MAX);
	log_out(fixture, ALPHA);
	assert_rows(fixture, chap_memory_count, EXPIRY_TARGETS_MAX - 1);
}

static bool second_target_gets_wwid(struct fixture *fixture,
				    const struct manager_login_options *options)
{
	struct search first;

	fixture->luns[0].unregistered = true;
	log_in(fixture, ALPHA, 0, options);
	first = search(fixture, ALPHA);
	log_out(fixture, ALPHA);
	log_in(fixture, BETA, 1, NULL);
	assert_string_equal(search(fixture, BETA).map, "mpath1");
	return strcmp(search(fixture, BETA).identity, first.identity) == 0;
}

static void wwid_of_removed_volume_is_reused_without_suffix(void **state)
{
	assert_true(second_target_gets_wwid(*state, NULL));
}

static void wwid_of_persistent_login_is_not_reused(void **state)
{
	assert_false(second_target_gets_wwid(*state, &persistent));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(record_expires_after_enough_new_volumes),
		ROW(deleted_name_is_not_reused_and_isid_stays_the_same),
		ROW(upgrade_from_version_16_keeps_names_and_session_numbers),
		ROW(volume_that_returned_and_was_not_removed_again_is_kept),
		ROW(volume_of_persistent_login_is_kept),
		ROW(unmapped_volume_expires_only_while_its_target_is_reachable),
		ROW(detached_lun_expires_only_after_it_is_unmapped),
		cmocka_unit_test(record_with_setting_or_key_is_kept),
		ROW(isid_from_another_source_is_kept),
		ROW(targets_without_maps_are_bounded),
		ROW(wwid_of_removed_volume_is_reused_without_suffix),
		ROW(wwid_of_persistent_login_is_not_reused),
	};

	return cmocka_run_group_tests_name("manager expiry", tests, NULL, NULL);
}
