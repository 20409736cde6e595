/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of attaching and detaching individual LUNs of a target. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-checks.h"
#include "pathd/cause.h"

#define LUN_COUNT 3

static const struct manager_login_options manual_scan = {
	.values = LOGIN_ONE(SCAN, LOGIN_SCANS_MANUAL),
};

static void add_luns(struct fixture *fixture)
{
	for (unsigned int i = 0; i < LUN_COUNT; i++)
		fixture->luns[i] = (struct fixture_lun){ .present = true,
							 .naa = (uint8_t)(i + 1),
							 .blocks = 2048 };
}

static int set_up_luns(void **state)
{
	*state = fixture_new();
	add_luns(*state);
	return 0;
}

static int set_up_kernel_luns(void **state)
{
	*state = fixture_new_kernel(add_luns);
	return 0;
}

#define ENGINE_TEST(function) cmocka_unit_test_setup_teardown(function, set_up_luns, tear_down)
#define KERNEL_TEST(function) \
	cmocka_unit_test_setup_teardown(function, set_up_kernel_luns, tear_down)

/* ---- helpers ---- */

static size_t count_maps(const struct fixture *fixture)
{
	size_t count = 0;

	for (size_t i = 0; i < sizeof(fixture->maps) / sizeof(fixture->maps[0]); i++)
		count += fixture->maps[i].present;
	return count;
}

static bool has_no_map(struct fixture *fixture)
{
	return count_maps(fixture) == 0;
}

static bool has_one_map(struct fixture *fixture)
{
	return count_maps(fixture) == 1;
}

static unsigned int disks(const struct fixture *fixture)
{
	unsigned int luns = 0;

	for (size_t i = 0; i < FIXTURE_SESSIONS; i++)
		luns |= fixture->sessions[i].luns;
	return luns;
}

/* Add or remove a disk without involving pathd, as a SCSI host scan or `delete` in sysfs does. */
static void change_disk(struct fixture *fixture, uint32_t session_id, unsigned int lun, bool there)
{
	if (there)
		fixture->sessions[session_id].luns |= 1U << lun;
	else
		fixture->sessions[session_id].luns &= ~(1U << lun);
	fixture->events->nexus_luns(fixture->manager, session_id);
}

static void rescan(struct fixture *fixture)
{
	const struct manager_session_selector all = { .all = true };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_rescan(fixture->manager, &all, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	fixture_run(fixture, NULL);
}

/* ---- scan = manual ---- */

static void manual_scan_starts_without_luns(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), 0);
	assert_int_equal(disks(fixture), 0); /* not even for REPORT LUNS */
}

static void sysfs_scan_attaches_the_lun(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	change_disk(fixture, 1, 2, true);
	change_disk(fixture, 2, 2, true);
	fixture_run(fixture, has_one_map);
	rescan(fixture); /* the LUN is attached now, so every session gets a path */
	assert_int_equal(count_maps(fixture), 1);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 4);
	assert_int_equal(disks(fixture), 1 << 2);
}

static void deleted_disk_is_not_recreated_with_manual_scan(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	change_disk(fixture, 1, 2, true);
	rescan(fixture);
	for (uint32_t id = 1; id <= 4; id++) {
		assert_int_equal(fixture_map(fixture, NULL)->path_count, 5 - id);
		change_disk(fixture, id, 2, false);
		rescan(fixture);
	}
	fixture_run(fixture, has_no_map);
	assert_int_equal(disks(fixture), 0);
	change_disk(fixture, 3, 2, true);
	fixture_run(fixture, has_one_map);
}

/* The uevent for the deletion arrives a moment later. */
static void revalidation_does_not_recreate_a_deleted_disk(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	change_disk(fixture, 1, 2, true);
	rescan(fixture);
	fixture->sessions[1].luns = 0;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture->sessions[1].luns, 0);
}

static void logout_clears_luns_attached_by_sysfs_scan(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_session_selector all = { .all = true };
	struct fixture_command_result result;
	struct manager_reply reply;

	fixture_log_in(fixture, &manual_scan);
	change_disk(fixture, 1, 2, true);
	fixture_run(fixture, has_one_map);
	reply = fixture_reply(&result);
	assert_int_equal(manager_logout(fixture->manager, &all, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	reply = fixture_reply(&result);
	assert_int_equal(manager_login(fixture->manager, FIXTURE_TARGET, NULL, 0, &manual_scan,
				       &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), 0);
}

static void attached_luns_survive_a_restart(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	change_disk(fixture, 1, 1, true);
	rescan(fixture);
	fixture_restart(fixture);
	fixture_run(fixture, has_four_up);
	assert_int_equal(count_maps(fixture), 1);
	assert_int_equal(disks(fixture), 1 << 1);
}

/* ---- scan = all: `multipath -f` and `delete` in sysfs ---- */

static size_t count_paths(struct fixture *fixture)
{
	return fixture_count(manager_describe_paths(fixture->manager, NULL, -1), "");
}

static bool has_all_paths(struct fixture *fixture)
{
	return count_maps(fixture) == LUN_COUNT && count_paths(fixture) == 4 * LUN_COUNT;
}

static void remove_maps(struct fixture *fixture)
{
	while (count_maps(fixture) > 0) {
		struct fixture_command_result result;
		const struct manager_reply reply = fixture_reply(&result);

		assert_int_equal(manager_map_remove(fixture->manager,
						    fixture_map(fixture, NULL)->name, false, &reply,
						    NULL),
				 0);
		fixture_wait(fixture, &result);
	}
}

static void change_disks(struct fixture *fixture, unsigned int lun, bool there)
{
	for (uint32_t i = 0; i < FIXTURE_SESSIONS; i++)
		if (fixture->sessions[i].luns != 0 || (there && i >= 1 && i <= 4))
			change_disk(fixture, i, lun, there);
}

static uint64_t scans_until_us;

static bool scans_have_passed(struct fixture *fixture)
{
	return now_us(fixture) >= scans_until_us;
}

/* Wait for five times the scan-interval. */
static void wait_for_scans(struct fixture *fixture)
{
	scans_until_us = now_us(fixture) + 50000;
	fixture_run(fixture, scans_have_passed);
	fixture_run(fixture, NULL);
}

static void manually_removed_lun_returns_only_on_rescan(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->session.scan_interval_ms = 10;
	fixture_log_in(fixture, NULL);
	remove_maps(fixture);
	for (unsigned int lun = 0; lun < LUN_COUNT; lun++) {
		change_disks(fixture, lun, false);
		wait_for_scans(fixture);
		assert_int_equal(count_paths(fixture), 4 * (LUN_COUNT - 1 - lun));
		assert_int_equal(disks(fixture) & ((2U << lun) - 1), 0);
	}
	rescan(fixture);
	assert_true(has_all_paths(fixture));
}

static bool has_additional_path(struct fixture *fixture)
{
	return count_paths(fixture) > 4 * (LUN_COUNT - 1);
}

static void manually_removed_lun_returns_on_relogin(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	remove_maps(fixture);
	change_disks(fixture, 1, false);
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	fixture_run(fixture, has_additional_path);
}

static bool has_map_of_four(struct fixture *fixture)
{
	return count_maps(fixture) == 1 && count_paths(fixture) == 4 * LUN_COUNT;
}

static void manually_removed_lun_returns_on_sysfs_scan(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	remove_maps(fixture);
	change_disks(fixture, 1, false);
	assert_int_equal(count_paths(fixture), 4 * (LUN_COUNT - 1));
	change_disks(fixture, 1, true);
	fixture_run(fixture, has_map_of_four);
}

static void deleting_disks_of_a_map_does_not_detach_the_lun(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	change_disks(fixture, 1, false);
	assert_true(has_all_paths(fixture));
}

static void externally_removed_map_returns_after_a_rescan_and_queues_again(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_map_options disable = { .queueing = &(bool){ false } };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	const struct fixture_map *map;
	char name[PLANE_NAME_MAX];

	fixture_log_in(fixture, NULL);
	map = fixture_map(fixture, NULL);
	strcpy(name, map->name);
	assert_int_equal(manager_map_set(fixture->manager, map->name, &disable, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(map->no_path, PLANE_NO_PATH_FAIL);
	fixture->events->map_changed_externally(fixture->manager, map->id, PLANE_OUTSIDE_REMOVED);
	fixture_run(fixture, NULL);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT);
	assert_int_equal(fixture_map(fixture, name)->no_path, PLANE_NO_PATH_QUEUE);
}

/* ---- attach and detach ---- */

static struct fixture_command_result attach(struct fixture *fixture, const struct manager_lun *lun,
					    uint32_t paths, uint32_t within_ms)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	if (manager_lun_attach(fixture->manager, lun, paths, within_ms, &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	fixture_wait(fixture, &result);
	return result;
}

static struct fixture_command_result run_detach(struct fixture *fixture,
						const struct manager_lun *lun, bool force,
						uint32_t within_ms)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };

	if (manager_lun_detach(fixture->manager, lun, force, within_ms, &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	fixture_wait(fixture, &result);
	return result;
}

static struct fixture_command_result detach(struct fixture *fixture, const struct manager_lun *lun,
					    uint32_t within_ms)
{
	return run_detach(fixture, lun, false, within_ms);
}

static const struct manager_lun lun_1 = { .target = FIXTURE_TARGET, .lun = 1 };

static void single_lun_can_be_attached_and_detached(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, &manual_scan);
	result = attach(fixture, &lun_1, 4, 60000);
	assert_int_equal(result.code, 0);
	assert_string_equal(result.last_object, fixture_map(fixture, NULL)->name);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 4);
	assert_int_equal(fixture_map(fixture, NULL)->publications, 1);
	result = detach(fixture, &lun_1, 60000);
	assert_int_equal(result.code, 0);
	assert_string_equal(result.last_detail, "");
	assert_int_equal(count_maps(fixture), 0);
	assert_int_equal(disks(fixture), 0);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), 0);
	assert_int_equal(detach(fixture, &lun_1, 60000).unneeded, 1);
}

static bool has_two_maps(struct fixture *fixture)
{
	return count_maps(fixture) == 2 && status_of(fixture).sessions_up == 4;
}

static void lun_stays_detached_after_rescan_and_restart(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_login_options persistent = { .persistent = true };
	struct manager_lun lun = { .map = NULL };
	char name[128];

	fixture_log_in(fixture, &persistent);
	assert_int_equal(count_maps(fixture), LUN_COUNT);
	snprintf(name, sizeof(name), "%s", fixture_map(fixture, NULL)->name);
	lun.map = name;
	assert_int_equal(detach(fixture, &lun, 60000).code, 0);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
	fixture_restart(fixture);
	fixture_run(fixture, has_two_maps);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
	assert_null(fixture_map(fixture, name));
	assert_int_equal(attach(fixture, &lun, 0, 60000).code, 0); /* the map name is still known */
	assert_int_equal(count_maps(fixture), LUN_COUNT);
	assert_non_null(fixture_map(fixture, name));
}

static bool has_all_sessions(struct fixture *fixture)
{
	return status_of(fixture).sessions_up == 4;
}

static void detached_lun_is_reattached_by_wwid_with_manual_scan(void **state)
{
	struct fixture *fixture = *state;
	char wwid[128];
	const struct manager_lun lun = { .map = wwid };

	fixture_log_in(fixture, &manual_scan);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	snprintf(wwid, sizeof(wwid), "%s", fixture_map(fixture, NULL)->identity);
	assert_int_equal(detach(fixture, &lun, 60000).code, 0);
	fixture_restart(fixture);
	fixture_run(fixture, has_all_sessions);
	assert_int_equal(count_maps(fixture), 0);
	assert_int_equal(attach(fixture, &lun, 0, 60000).code, 0);
	assert_string_equal(fixture_map(fixture, NULL)->identity, wwid);
}

static bool has_all_maps(struct fixture *fixture)
{
	return count_maps(fixture) == LUN_COUNT;
}

static void replacement_of_a_detached_lun_gets_a_map(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	fixture_report_lun_change(fixture, 1); /* a LUN change that does not affect this LUN */
	rescan(fixture);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
	assert_int_equal(disks(fixture) & 1 << 1, 0);
	fixture->luns[1].naa = 9;
	fixture_report_lun_change(fixture, 1);
	rescan(fixture);
	fixture_run(fixture, has_all_maps);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_REASSIGNED), 1);
}

/* The kernel reports the unit attention during the probe, which discards and restarts the probe. */
static void raise_attention(struct fixture *fixture, unsigned int lun)
{
	fixture->kernel.reports_attentions = true;
	fixture->luns[lun].attention_asc = 0x2a;
	fixture->luns[lun].attention_ascq = 0x09;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture->sessions[id].attention_due = true;
}

static void unit_attention_is_not_taken_for_lun_replacement(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	raise_attention(fixture, 1);
	fixture_report_lun_change(fixture, 1);
	rescan(fixture);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_REASSIGNED), 0);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_WWID_CHANGED), 0);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
}

static void unit_attention_during_attach_is_no_lun_replacement(void **state)
{
	struct fixture *fixture = *state;
	char wwid[128];
	const struct manager_lun lun = { .map = wwid };

	fixture_log_in(fixture, &manual_scan);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	snprintf(wwid, sizeof(wwid), "%s", fixture_map(fixture, NULL)->identity);
	assert_int_equal(detach(fixture, &lun, 60000).code, 0);
	raise_attention(fixture, 1);
	assert_int_equal(attach(fixture, &lun, 4, 60000).code, 0);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_REASSIGNED), 0);
	assert_int_equal(count_events_of(fixture, EVENT_LUN_WWID_CHANGED), 0);
}

/* A program may unmap a volume on the array first and detach it afterwards. */
static void lun_detached_after_unmap_accepts_a_new_volume(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->luns[1].present = false;
	rescan(fixture);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	fixture->luns[1] = (struct fixture_lun){ .present = true, .naa = 9, .blocks = 2048 };
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT);
}

/* A restarted target may lack the LUN for a while. */
static void lun_detached_after_unmap_ignores_the_old_volume(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->luns[1].present = false;
	rescan(fixture);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	fixture->luns[1].present = true;
	fixture_report_lun_change(fixture, 1);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
}

/* The target has not reported the replacement, and no check has detected it yet. */
static void attach_detects_a_silently_replaced_lun(void **state)
{
	struct fixture *fixture = *state;
	char before[128];

	fixture_log_in(fixture, &manual_scan);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	snprintf(before, sizeof(before), "%s", fixture_map(fixture, NULL)->identity);
	fixture->luns[1].naa = 9;
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	assert_int_equal(count_maps(fixture), 1);
	assert_string_not_equal(fixture_map(fixture, NULL)->identity, before);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 4);
}

static void replacement_of_an_attached_lun_is_not_attached(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	fixture->luns[1].naa = 9;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, has_no_map);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), 0);
}

static unsigned int count_publications(const struct fixture *fixture)
{
	unsigned int count = 0;

	for (size_t i = 0; i < sizeof(fixture->maps) / sizeof(fixture->maps[0]); i++)
		count += fixture->maps[i].publications;
	return count;
}

/* A process that opened a short-lived map would lose its writes. */
static void lun_detached_during_probe_gets_no_map(void **state)
{
	struct fixture *fixture = *state;
	unsigned int publications, inquiries;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture->luns[1].present = false;
	fixture_log_in(fixture, NULL);
	publications = count_publications(fixture);
	inquiries = fixture->inquiries;
	fixture->luns[1].present = true;
	assert_int_equal(manager_rescan(fixture->manager,
					&(struct manager_session_selector){ .all = true }, &reply,
					NULL),
			 0);
	while (fixture->inquiries == inquiries)
		assert_true(sd_event_run(fixture->event, 1000000) >= 0);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
	assert_int_equal(count_publications(fixture), publications);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
	fixture->luns[1].naa = 9; /* another logical unit, which was not detached */
	fixture_report_lun_change(fixture, 1);
	rescan(fixture);
	fixture_run(fixture, has_all_maps);
}

static void attach_by_wwid_fails_if_lun_was_replaced(void **state)
{
	struct fixture *fixture = *state;
	char wwid[128];
	const struct manager_lun former = { .map = wwid };
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	snprintf(wwid, sizeof(wwid), "%s", fixture_map(fixture, NULL)->identity);
	assert_int_equal(detach(fixture, &former, 60000).code, 0);
	for (size_t i = 0; i < LUN_COUNT; i++)
		if (wwid[strlen(wwid) - 1] == '0' + fixture->luns[i].naa)
			fixture->luns[i].naa = 9;
	result = attach(fixture, &former, 0, 1000);
	assert_int_equal(result.code, -ENOENT);
	assert_non_null(strstr(result.text, "is now a different logical unit"));
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT);
	fixture_restart(fixture);
	fixture_run(fixture, has_all_maps);
}

static void failed_attach_is_rolled_back(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_lun nothing = { .target = FIXTURE_TARGET, .lun = 9 };
	struct fixture_command_result result;

	fixture_log_in(fixture, &manual_scan);
	result = attach(fixture, &nothing, 0, 100);
	assert_int_equal(result.code, -ENOENT);
	result = attach(fixture, &lun_1, 5, 1500);
	assert_int_equal(result.code, -ETIMEDOUT);
	fixture_run(fixture, has_no_map);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), 0);
}

static void detach_from_a_mistyped_target_fails(void **state)
{
	struct fixture *fixture = *state;
	const struct manager_lun mistyped = { .target = FIXTURE_TARGET "x", .lun = 1 };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	assert_int_equal(manager_lun_detach(fixture->manager, &mistyped, false, 100, &reply, NULL),
			 -ENOTCONN);
	assert_int_equal(manager_logout(fixture->manager,
					&(struct manager_session_selector){ .all = true }, false,
					&reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0); /* this target did have LUNs */
}

/* The next login would recreate the map. */
static void detach_by_name_fails_after_logout(void **state)
{
	struct fixture *fixture = *state;
	char name[128];
	const struct manager_lun by_name = { .map = name };
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	snprintf(name, sizeof(name), "%s", fixture_map(fixture, NULL)->name);
	assert_int_equal(manager_logout(fixture->manager,
					&(struct manager_session_selector){ .all = true }, false,
					&reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	fixture_run(fixture, has_no_map);
	assert_int_equal(manager_lun_detach(fixture->manager, &by_name, false, 100, &reply, NULL),
			 -ENOTCONN);
}

static void map_can_be_specified_by_device_node(void **state)
{
	struct fixture *fixture = *state;
	char node[PLANE_NAME_MAX + 16];
	uint32_t map_id;

	fixture_log_in(fixture, &manual_scan);
	snprintf(node, sizeof(node), "/dev/mapper/%.100s",
		 attach(fixture, &lun_1, 4, 60000).last_object);
	assert_int_equal(manager_find_map(fixture->manager, node, &map_id, NULL), 0);
	assert_int_equal(manager_find_map(fixture->manager, "/dev/mapper/", &map_id, NULL),
			 -ENOENT);
	assert_int_equal(detach(fixture, &(struct manager_lun){ .map = node }, 60000).code, 0);
	assert_int_equal(count_maps(fixture), 0);
}

static void repeated_detach_waits_for_disk_removal(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->kernel.ending_luns = 1 << 1;
	assert_int_equal(detach(fixture, &lun_1, 100).code, -ETIMEDOUT);
	assert_int_equal(detach(fixture, &lun_1, 100).code, -ETIMEDOUT);
	fixture->kernel.ending_luns = 0;
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
}

static void attach_of_unresponsive_lun_times_out(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	fixture->luns[1].present = false; /* so that it has no disk */
	for (size_t i = 0; i < FIXTURE_SESSIONS; i++)
		fixture->sessions[i].deaf = true;
	assert_int_equal(attach(fixture, &lun_1, 4, 1000).code, -ETIMEDOUT);
}

static void logout_rechecks_only_maps_that_had_users(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture_log_in(fixture, NULL);
	fixture->kernel.users = 1;
	fixture->kernel.used_map = fixture->maps[0].id;
	fixture->kernel.looks = 0;
	assert_int_equal(manager_logout(fixture->manager,
					&(struct manager_session_selector){
						.target = FIXTURE_TARGET },
					false, &reply, NULL),
			 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, -EBUSY);
	assert_in_range(fixture->kernel.looks, 10, 2 * 10);
}

static void lun_in_use_is_not_detached(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->kernel.map_in_use = true;
	result = detach(fixture, &lun_1, 100);
	assert_int_equal(result.code, -EBUSY);
	assert_non_null(strstr(result.text, "something has it open"));
	fixture->kernel.map_in_use = false;
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
}

static void lun_with_directly_used_disk_is_not_detached(void **state)
{
	const struct manager_lun lun_2 = { .target = FIXTURE_TARGET, .lun = 2 };
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->kernel.held_session = 2;
	fixture->kernel.held_lun = 1;
	fixture->kernel.disks_unknown = 3 * FIXTURE_PORTALS;
	result = detach(fixture, &lun_1, 100);
	assert_int_equal(result.code, -EBUSY);
	assert_int_equal(result.cause, CAUSE_DISK_IN_USE);
	assert_non_null(strstr(result.text, "sdb is mounted at /mnt")); /* from the fixture */
	assert_int_equal(count_maps(fixture), LUN_COUNT);
	assert_int_equal(detach(fixture, &lun_2, 60000).code, 0);
	fixture->kernel.held_for = 3;
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	assert_int_equal(disks(fixture), 1 << 0);
}

static int on_user_gone(sd_event_source *source, uint64_t usec, void *owner)
{
	((struct fixture *)owner)->kernel.map_in_use = false;
	return 0;
}

/* On a busy host, udev keeps a map open for longer than the minimum of 5 s that a detach waits. */
static void longer_detach_timeout_waits_longer_for_users(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->kernel.map_in_use = true;
	assert_true(sd_event_add_time_relative(fixture->event, NULL, CLOCK_MONOTONIC, 6500000, 1,
					       on_user_gone, fixture) >= 0);
	assert_int_equal(detach(fixture, &lun_1, 600000).code, 0);
}

static void lun_without_paths_is_detached_within_the_timeout(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	for (uint32_t id = 1; id <= FIXTURE_PORTALS; id++)
		fixture_lose(fixture, id, PLANE_DOWN_RESET);
	assert_int_equal(detach(fixture, &lun_1, 300).cause, CAUSE_FLUSH_FAILED);
	result = run_detach(fixture, &lun_1, true, 300);
	assert_int_equal(result.code, 0);
	assert_non_null(strstr(result.last_detail, "no usable path"));
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, has_two_maps);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
}

/* ---- right after a daemon start ---- */

static void detach_after_restart_fails_while_map_is_in_use(void **state)
{
	struct fixture *fixture = *state;
	char name[128];
	const struct manager_lun by_name = { .map = name };

	fixture_log_in(fixture, NULL);
	fixture->kernel.map_in_use = true;
	snprintf(name, sizeof(name), "%s", fixture_map(fixture, NULL)->name);
	fixture_restart(fixture);
	assert_int_equal(detach(fixture, &lun_1, 300).code, -EBUSY);
	fixture_restart(fixture);
	assert_int_equal(detach(fixture, &by_name, 300).code, -EBUSY);
	assert_int_equal(fixture->kernel.lun_deletes, 0);
	fixture->kernel.map_in_use = false;
	fixture_restart(fixture);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
	assert_int_equal(disks(fixture) & 1 << 1, 0);
}

/* A daemon that crashes before the last step of a detach leaves such a disk behind. */
static void detach_deletes_disks_that_have_no_path(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	fixture->sessions[1].luns = 1 << 1;
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	assert_int_equal(disks(fixture), 0);
}

static void restart_deletes_leftover_disks_of_detached_lun(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	fixture->sessions[1].luns = fixture->sessions[3].luns = 1 << 1;
	fixture_restart(fixture);
	fixture_run(fixture, has_all_sessions);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), 0);
	assert_int_equal(disks(fixture), 0);
	change_disk(fixture, 1, 1, true); /* from now on, a manual scan attaches the LUN again */
	fixture_run(fixture, has_one_map);
}

/* The early-boot instance can create such a map, because it does not know what was detached. */
static void restart_keeps_mapped_disks_of_detached_lun(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	fixture_restart_changed(fixture, "UPDATE luns SET attached = 0");
	fixture_run(fixture, has_four_up);
	assert_int_equal(fixture->kernel.lun_deletes, 0);
}

/* The previous daemon may have crashed between removing the map and flushing the cache. */
static void detach_after_restart_waits_for_scan_and_flushes(void **state)
{
	struct fixture *fixture = *state;
	char name[128];
	const struct manager_lun by_name = { .map = name };

	fixture_log_in(fixture, NULL);
	snprintf(name, sizeof(name), "%s", fixture_map(fixture, NULL)->name);
	remove_maps(fixture);
	fixture_restart(fixture);
	assert_int_equal(detach(fixture, &by_name, 60000).unneeded, 0);
	assert_int_equal(fixture->flushes, 2);
	fixture_run(fixture, has_all_sessions);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
	assert_null(fixture_map(fixture, name));
}

static void lun_unseen_since_start_is_reported_as_unflushed(void **state)
{
	struct fixture *fixture = *state;
	char name[128];
	const struct manager_lun by_name = { .map = name };
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	snprintf(name, sizeof(name), "%s", fixture_map(fixture, NULL)->name);
	for (unsigned int i = 0; i < FIXTURE_PORTALS; i++)
		fixture->portals[i].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	/* its LUN number is unknown */
	assert_int_equal(detach(fixture, &by_name, 100).code, -ETIMEDOUT);
	assert_int_equal(detach(fixture, &lun_1, 100).cause, CAUSE_FLUSH_FAILED);
	result = run_detach(fixture, &lun_1, true, 100);
	assert_int_equal(result.code, 0);
	assert_non_null(strstr(result.last_detail, "no usable path"));
}

static void lun_hung_since_start_is_reported_as_unflushed(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->luns[1].timed_out = true;
	fixture_restart(fixture);
	fixture_run(fixture, has_all_sessions);
	assert_non_null(strstr(detach(fixture, &lun_1, 100).text, "not flushed"));
}

/* ---- concurrent commands ---- */

static void begin_attach(struct fixture *fixture, uint32_t paths, uint32_t within_ms,
			 struct fixture_command_result *result)
{
	const struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_lun_attach(fixture->manager, &lun_1, paths, within_ms, &reply,
					    NULL),
			 0);
}

static void begin_detach(struct fixture *fixture, struct fixture_command_result *result)
{
	const struct manager_reply reply = fixture_reply(result);

	assert_int_equal(manager_lun_detach(fixture->manager, &lun_1, false, 60000, &reply, NULL),
			 0);
}

static void wait_if_pending(struct fixture *fixture, struct fixture_command_result *result)
{
	if (!result->done)
		fixture_wait(fixture, result);
}

static void attach_does_not_wait_for_portals_without_the_lun(void **state)
{
	struct fixture *fixture = *state;
	uint64_t since_us;

	fixture->views[3].hidden_luns = fixture->views[4].hidden_luns = 1 << 1;
	fixture_log_in(fixture, &manual_scan);
	since_us = now_us(fixture);
	assert_string_equal(attach(fixture, &lun_1, 0, 30000).last_detail, "2 of 4 paths");
	assert_in_range(now_us(fixture) - since_us, 2000000, 3000000);
	assert_int_equal(attach(fixture, &lun_1, 3, 5000).code, -ETIMEDOUT);
}

static void attach_waits_briefly_for_a_portal_that_is_late(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture->views[4].hidden_luns = 1 << 1;
	fixture_log_in(fixture, &manual_scan);
	begin_attach(fixture, 0, 30000, &result);
	fixture_run(fixture, has_one_map);
	fixture->views[4].hidden_luns = 0;
	fixture_wait(fixture, &result);
	assert_string_equal(result.last_detail, "4 of 4 paths");
}

/*
 * Each string is a sequence of concurrent commands (a: attach, d: detach). It runs once on a
 * detached LUN and once on an attached one.
 */
static void last_concurrent_attach_or_detach_wins(void **state)
{
	static const char *const sequences[] = { "dd", "da", "ad", "dad", "ada", "dda", "aad" };
	struct fixture *fixture = *state;
	struct fixture_command_result results[3];

	fixture_log_in(fixture, &manual_scan);
	for (size_t i = 0; i < 2 * sizeof(sequences) / sizeof(sequences[0]); i++) {
		const char *sequence = sequences[i / 2];
		const size_t count = strlen(sequence);

		assert_int_equal((i % 2 ? attach(fixture, &lun_1, 0, 60000)
					: detach(fixture, &lun_1, 60000))
					 .code,
				 0);
		for (size_t k = 0; k < count; k++)
			if (sequence[k] == 'a')
				begin_attach(fixture, 0, 60000, &results[k]);
			else
				begin_detach(fixture, &results[k]);
		for (size_t k = 0; k < count; k++) {
			wait_if_pending(fixture, &results[k]);
			if (results[k].code != -ECANCELED || sequence[k] == 'd' || k == count - 1)
				assert_int_equal(results[k].code, 0);
		}
		rescan(fixture);
		assert_int_equal(count_maps(fixture), sequence[count - 1] == 'a');
		assert_int_equal(disks(fixture) != 0,
				 sequence[count - 1] == 'a' && fixture->ops.host);
	}
}

static void failed_attach_keeps_lun_of_a_successful_one(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result greedy;

	fixture_log_in(fixture, &manual_scan);
	begin_attach(fixture, 5, 1000, &greedy);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	wait_if_pending(fixture, &greedy);
	assert_int_not_equal(greedy.code, 0);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), 1);
}

static void lun_is_detached_when_all_attaches_fail(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result first;

	fixture_log_in(fixture, &manual_scan);
	begin_attach(fixture, 5, 500, &first);
	assert_int_equal(attach(fixture, &lun_1, 5, 1500).code, -ETIMEDOUT);
	wait_if_pending(fixture, &first);
	fixture_run(fixture, has_no_map);
}

static void failed_attach_can_be_retried_immediately(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	assert_int_not_equal(attach(fixture, &lun_1, 5, 300).code, 0);
	assert_int_equal(attach(fixture, &lun_1, 0, 60000).code, 0);
	rescan(fixture);
	assert_int_equal(count_maps(fixture), 1);
}

static void long_attach_wait_polls_infrequently(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, &manual_scan);
	fixture->kernel.has_no_nodes = true;
	assert_int_equal(attach(fixture, &lun_1, 0, 1500).code, -ETIMEDOUT);
	assert_in_range(fixture->kernel.nodes_missed, 0, 30);
}

static void detached_lun_returns_after_its_map_is_purged(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;
	char name[128];
	struct manager_lun lun = { .map = name };

	fixture_log_in(fixture, NULL);
	snprintf(name, sizeof(name), "%s", fixture_map(fixture, NULL)->name);
	assert_int_equal(detach(fixture, &lun, 60000).code, 0);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_purge(fixture->manager, name, false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	rescan(fixture);
	fixture_run(fixture, has_all_maps);
}

/* ---- cache flush and timeouts ---- */

#define ALL_SESSIONS 0x1e

static void flush_is_retried_on_the_owning_controller(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	for (uint32_t owner = 1; owner <= LUN_COUNT; owner++) {
		const struct manager_lun lun = { .target = FIXTURE_TARGET, .lun = owner - 1 };

		fixture->foreign = ALL_SESSIONS & ~(1U << owner);
		assert_string_equal(detach(fixture, &lun, 60000).last_detail, "");
		assert_int_equal(fixture->flushes, 2 * owner);
	}
}

static void flush_error_is_reported_to_caller_and_as_event(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->foreign = ALL_SESSIONS;
	assert_non_null(strstr(run_detach(fixture, &lun_1, true, 100).last_detail, "not flushed"));
	assert_int_equal(count_events_of(fixture, EVENT_CACHE_NOT_FLUSHED), 1);
}

static void failed_flush_removes_nothing(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->foreign = ALL_SESSIONS;
	assert_int_equal(detach(fixture, &lun_1, 100).cause, CAUSE_FLUSH_FAILED);
	assert_int_equal(count_maps(fixture), LUN_COUNT);
	assert_int_equal(count_events_of(fixture, EVENT_CACHE_NOT_FLUSHED), 0);
	fixture->foreign = 0;
	assert_int_equal(detach(fixture, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(fixture), LUN_COUNT - 1);
}

static bool has_flushed(struct fixture *fixture)
{
	return fixture->flushes > 0;
}

static void flush_that_fails_after_the_removal_restores_the_map(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	begin_detach(fixture, &result);
	fixture_run(fixture, has_flushed);
	fixture->flushes_hang = ALL_SESSIONS;
	for (int i = 0; i < 10000 && !result.done; i++)
		assert_true(sd_event_run(fixture->event, 100000) >= 0);
	assert_int_equal(result.cause, CAUSE_FLUSH_FAILED);
	fixture_run(fixture, has_all_maps);
}

static void flush_error_also_fails_a_concurrent_detach(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result first;
	const struct manager_reply reply = fixture_reply(&first);

	fixture_log_in(fixture, NULL);
	fixture->foreign = ALL_SESSIONS;
	assert_int_equal(manager_lun_detach(fixture->manager, &lun_1, false, 100, &reply, NULL), 0);
	assert_int_equal(detach(fixture, &lun_1, 1000).cause, CAUSE_FLUSH_FAILED);
	assert_int_equal(first.cause, CAUSE_FLUSH_FAILED);
}

static bool a_flush_hangs(struct fixture *fixture)
{
	return fixture->flushes_out != 0;
}

static void hanging_flush_fails_over_when_its_path_fails(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;

	fixture_log_in(fixture, NULL);
	fixture->flushes_hang = ALL_SESSIONS;
	begin_detach(fixture, &result);
	fixture_run(fixture, a_flush_hangs);
	fixture->flushes_hang = fixture->flushes_out;
	fixture->sessions[__builtin_ctz(fixture->flushes_out)].deaf = true;
	fixture_report_lun_change(fixture, 1);
	wait_if_pending(fixture, &result);
	assert_string_equal(result.last_detail, "");
	assert_int_equal(fixture->flushes, 2);
}

static void hanging_flush_times_out(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->flushes_hang = ALL_SESSIONS;
	assert_non_null(strstr(detach(fixture, &lun_1, 100).text, "no response"));
}

static void replaced_lun_is_not_flushed(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->luns[1].naa = 9;
	fixture_report_lun_change(fixture, 1);
	assert_non_null(strstr(detach(fixture, &lun_1, 60000).text, "not flushed"));
	assert_int_equal(fixture->flushes, 0);
}

static void silently_replaced_lun_is_reported_as_unflushed(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->luns[1].naa = 9;
	assert_non_null(strstr(detach(fixture, &lun_1, 60000).text, "not flushed"));
}

static bool lun_1_has_no_disk(struct fixture *fixture)
{
	return !(disks(fixture) & 1 << 1);
}

static void detach_blocked_by_kernel_times_out_and_continues(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	fixture->kernel.removals_hang = true;
	assert_int_equal(detach(fixture, &lun_1, 100).code, -ETIMEDOUT);
	fixture->kernel.removals_hang = false;
	sd_event_source_set_enabled(fixture->kernel.turn, SD_EVENT_ONESHOT);
	fixture_run(fixture, lun_1_has_no_disk);
	assert_int_equal(fixture->flushes, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ENGINE_TEST(manual_scan_starts_without_luns),
		KERNEL_TEST(manual_scan_starts_without_luns),
		KERNEL_TEST(sysfs_scan_attaches_the_lun),
		KERNEL_TEST(deleted_disk_is_not_recreated_with_manual_scan),
		KERNEL_TEST(revalidation_does_not_recreate_a_deleted_disk),
		KERNEL_TEST(logout_clears_luns_attached_by_sysfs_scan),
		KERNEL_TEST(attached_luns_survive_a_restart),
		KERNEL_TEST(manually_removed_lun_returns_only_on_rescan),
		KERNEL_TEST(manually_removed_lun_returns_on_relogin),
		KERNEL_TEST(manually_removed_lun_returns_on_sysfs_scan),
		KERNEL_TEST(deleting_disks_of_a_map_does_not_detach_the_lun),
		KERNEL_TEST(externally_removed_map_returns_after_a_rescan_and_queues_again),
		ENGINE_TEST(single_lun_can_be_attached_and_detached),
		KERNEL_TEST(single_lun_can_be_attached_and_detached),
		ENGINE_TEST(lun_stays_detached_after_rescan_and_restart),
		KERNEL_TEST(lun_stays_detached_after_rescan_and_restart),
		KERNEL_TEST(detached_lun_is_reattached_by_wwid_with_manual_scan),
		ENGINE_TEST(replacement_of_a_detached_lun_gets_a_map),
		KERNEL_TEST(replacement_of_a_detached_lun_gets_a_map),
		KERNEL_TEST(unit_attention_is_not_taken_for_lun_replacement),
		KERNEL_TEST(unit_attention_during_attach_is_no_lun_replacement),
		KERNEL_TEST(lun_detached_after_unmap_accepts_a_new_volume),
		KERNEL_TEST(lun_detached_after_unmap_ignores_the_old_volume),
		ENGINE_TEST(attach_detects_a_silently_replaced_lun),
		KERNEL_TEST(attach_detects_a_silently_replaced_lun),
		KERNEL_TEST(replacement_of_an_attached_lun_is_not_attached),
		ENGINE_TEST(lun_detached_during_probe_gets_no_map),
		ENGINE_TEST(attach_by_wwid_fails_if_lun_was_replaced),
		KERNEL_TEST(failed_attach_is_rolled_back),
		ENGINE_TEST(detach_from_a_mistyped_target_fails),
		KERNEL_TEST(detach_by_name_fails_after_logout),
		KERNEL_TEST(map_can_be_specified_by_device_node),
		KERNEL_TEST(repeated_detach_waits_for_disk_removal),
		KERNEL_TEST(attach_of_unresponsive_lun_times_out),
		KERNEL_TEST(logout_rechecks_only_maps_that_had_users),
		KERNEL_TEST(lun_in_use_is_not_detached),
		KERNEL_TEST(lun_with_directly_used_disk_is_not_detached),
		KERNEL_TEST(longer_detach_timeout_waits_longer_for_users),
		ENGINE_TEST(lun_without_paths_is_detached_within_the_timeout),
		KERNEL_TEST(detach_after_restart_fails_while_map_is_in_use),
		KERNEL_TEST(detach_deletes_disks_that_have_no_path),
		KERNEL_TEST(restart_deletes_leftover_disks_of_detached_lun),
		KERNEL_TEST(restart_keeps_mapped_disks_of_detached_lun),
		ENGINE_TEST(last_concurrent_attach_or_detach_wins),
		KERNEL_TEST(last_concurrent_attach_or_detach_wins),
		KERNEL_TEST(failed_attach_keeps_lun_of_a_successful_one),
		KERNEL_TEST(lun_is_detached_when_all_attaches_fail),
		KERNEL_TEST(failed_attach_can_be_retried_immediately),
		KERNEL_TEST(long_attach_wait_polls_infrequently),
		ENGINE_TEST(detached_lun_returns_after_its_map_is_purged),
		ENGINE_TEST(detach_after_restart_waits_for_scan_and_flushes),
		KERNEL_TEST(detach_after_restart_waits_for_scan_and_flushes),
		ENGINE_TEST(lun_unseen_since_start_is_reported_as_unflushed),
		ENGINE_TEST(lun_hung_since_start_is_reported_as_unflushed),
		ENGINE_TEST(flush_is_retried_on_the_owning_controller),
		ENGINE_TEST(flush_error_is_reported_to_caller_and_as_event),
		ENGINE_TEST(failed_flush_removes_nothing),
		KERNEL_TEST(failed_flush_removes_nothing),
		KERNEL_TEST(flush_that_fails_after_the_removal_restores_the_map),
		ENGINE_TEST(flush_error_also_fails_a_concurrent_detach),
		ENGINE_TEST(hanging_flush_fails_over_when_its_path_fails),
		ENGINE_TEST(attach_does_not_wait_for_portals_without_the_lun),
		KERNEL_TEST(attach_does_not_wait_for_portals_without_the_lun),
		ENGINE_TEST(attach_waits_briefly_for_a_portal_that_is_late),
		ENGINE_TEST(hanging_flush_times_out),
		ENGINE_TEST(replaced_lun_is_not_flushed),
		KERNEL_TEST(silently_replaced_lun_is_reported_as_unflushed),
		KERNEL_TEST(detach_blocked_by_kernel_times_out_and_continues),
	};

	return cmocka_run_group_tests_name("manager LUNs", tests, NULL, NULL);
}
