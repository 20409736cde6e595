/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of attaching and detaching individual LUNs of a target. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager-fixture-checks.h"
#include "pathd/cause.h"

#define LUN_COUNT 3

static const struct manager_login_options manual_scan = {
	.values = LOGIN_ONE(SCAN, LOGIN_SCANS_MANUAL),
};

static void add_luns(struct rig *rig)
{
	for (unsigned int i = 0; i < LUN_COUNT; i++)
		rig->units[i] = (struct rig_lun){ .present = true,
						  .naa = (uint8_t)(i + 1),
						  .blocks = 2048 };
}

static int set_up_luns(void **state)
{
	*state = rig_new();
	add_luns(*state);
	return 0;
}

static int set_up_kernel_luns(void **state)
{
	*state = rig_new_kernel(add_luns);
	return 0;
}

#define ENGINE_TEST(function) cmocka_unit_test_setup_teardown(function, set_up_luns, tear_down)
#define KERNEL_TEST(function) \
	cmocka_unit_test_setup_teardown(function, set_up_kernel_luns, tear_down)

/* ---- helpers ---- */

static size_t count_maps(const struct rig *rig)
{
	size_t count = 0;

	for (size_t i = 0; i < sizeof(rig->maps) / sizeof(rig->maps[0]); i++)
		count += rig->maps[i].present;
	return count;
}

static bool has_no_map(struct rig *rig)
{
	return count_maps(rig) == 0;
}

static bool has_one_map(struct rig *rig)
{
	return count_maps(rig) == 1;
}

static unsigned int disks(const struct rig *rig)
{
	unsigned int luns = 0;

	for (size_t i = 0; i < RIG_SESSIONS; i++)
		luns |= rig->sessions[i].luns;
	return luns;
}

/* Add or remove a disk without involving pathd, as a SCSI host scan or `delete` in sysfs does. */
static void change_disk(struct rig *rig, uint32_t session_id, unsigned int lun, bool there)
{
	if (there)
		rig->sessions[session_id].luns |= 1U << lun;
	else
		rig->sessions[session_id].luns &= ~(1U << lun);
	rig->events->nexus_luns(rig->manager, session_id);
}

static void rescan(struct rig *rig)
{
	const struct manager_session_selector all = { .all = true };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_rescan(rig->manager, &all, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_run(rig, NULL);
}

/* ---- scan = manual ---- */

static void manual_scan_starts_without_luns(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
	assert_int_equal(disks(rig), 0); /* not even for REPORT LUNS */
}

static void sysfs_scan_attaches_the_lun(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	change_disk(rig, 1, 2, true);
	change_disk(rig, 2, 2, true);
	rig_run(rig, has_one_map);
	rescan(rig); /* the LUN is attached now, so every session gets a path */
	assert_int_equal(count_maps(rig), 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
	assert_int_equal(disks(rig), 1 << 2);
}

static void deleted_disk_is_not_recreated_with_manual_scan(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	change_disk(rig, 1, 2, true);
	rescan(rig);
	for (uint32_t id = 1; id <= 4; id++) {
		assert_int_equal(rig_map(rig, NULL)->path_count, 5 - id);
		change_disk(rig, id, 2, false);
		rescan(rig);
	}
	rig_run(rig, has_no_map);
	assert_int_equal(disks(rig), 0);
	change_disk(rig, 3, 2, true);
	rig_run(rig, has_one_map);
}

/* The uevent for the deletion arrives a moment later. */
static void revalidation_does_not_recreate_a_deleted_disk(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	change_disk(rig, 1, 2, true);
	rescan(rig);
	rig->sessions[1].luns = 0;
	rig_report_lun_change(rig, 1);
	rig_run(rig, NULL);
	assert_int_equal(rig->sessions[1].luns, 0);
}

static void logout_clears_luns_attached_by_sysfs_scan(void **state)
{
	struct rig *rig = *state;
	const struct manager_session_selector all = { .all = true };
	struct rig_command_result answer;
	struct manager_reply reply;

	rig_log_in(rig, &manual_scan);
	change_disk(rig, 1, 2, true);
	rig_run(rig, has_one_map);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &all, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &manual_scan, &reply,
				       NULL),
			 0);
	rig_wait(rig, &answer);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
}

static void attached_luns_survive_a_restart(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	change_disk(rig, 1, 1, true);
	rescan(rig);
	rig_restart(rig);
	rig_run(rig, has_four_up);
	assert_int_equal(count_maps(rig), 1);
	assert_int_equal(disks(rig), 1 << 1);
}

/* ---- scan = all: `multipath -f` and `delete` in sysfs ---- */

static size_t count_paths(struct rig *rig)
{
	return rig_count(manager_describe_paths(rig->manager, NULL, -1), "");
}

static bool has_all_paths(struct rig *rig)
{
	return count_maps(rig) == LUN_COUNT && count_paths(rig) == 4 * LUN_COUNT;
}

static void remove_maps(struct rig *rig)
{
	while (count_maps(rig) > 0) {
		struct rig_command_result answer;
		const struct manager_reply reply = rig_reply(&answer);

		assert_int_equal(manager_map_remove(rig->manager, rig_map(rig, NULL)->name, false,
						    &reply, NULL),
				 0);
		rig_wait(rig, &answer);
	}
}

static void change_disks(struct rig *rig, unsigned int lun, bool there)
{
	for (uint32_t i = 0; i < RIG_SESSIONS; i++)
		if (rig->sessions[i].luns != 0 || (there && i >= 1 && i <= 4))
			change_disk(rig, i, lun, there);
}

static uint64_t scans_until_us;

static bool scans_have_passed(struct rig *rig)
{
	return now_us(rig) >= scans_until_us;
}

/* Wait for five times the scan-interval. */
static void wait_for_scans(struct rig *rig)
{
	scans_until_us = now_us(rig) + 50000;
	rig_run(rig, scans_have_passed);
	rig_run(rig, NULL);
}

static void manually_removed_lun_returns_only_on_rescan(void **state)
{
	struct rig *rig = *state;

	rig->config->session.scan_interval_ms = 10;
	rig_log_in(rig, NULL);
	remove_maps(rig);
	for (unsigned int lun = 0; lun < LUN_COUNT; lun++) {
		change_disks(rig, lun, false);
		wait_for_scans(rig);
		assert_int_equal(count_paths(rig), 4 * (LUN_COUNT - 1 - lun));
		assert_int_equal(disks(rig) & ((2U << lun) - 1), 0);
	}
	rescan(rig);
	assert_true(has_all_paths(rig));
}

static bool has_additional_path(struct rig *rig)
{
	return count_paths(rig) > 4 * (LUN_COUNT - 1);
}

static void manually_removed_lun_returns_on_relogin(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	remove_maps(rig);
	change_disks(rig, 1, false);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_additional_path);
}

static bool has_map_of_four(struct rig *rig)
{
	return count_maps(rig) == 1 && count_paths(rig) == 4 * LUN_COUNT;
}

static void manually_removed_lun_returns_on_sysfs_scan(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	remove_maps(rig);
	change_disks(rig, 1, false);
	assert_int_equal(count_paths(rig), 4 * (LUN_COUNT - 1));
	change_disks(rig, 1, true);
	rig_run(rig, has_map_of_four);
}

static void deleting_disks_of_a_map_does_not_detach_the_lun(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	change_disks(rig, 1, false);
	assert_true(has_all_paths(rig));
}

static void queueing_is_reenabled_when_dm_device_vanishes(void **state)
{
	struct rig *rig = *state;
	const struct manager_map_options disable = { .queueing = &(bool){ false } };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	const struct rig_map *map;

	rig_log_in(rig, NULL);
	map = rig_map(rig, NULL);
	assert_int_equal(manager_map_set(rig->manager, map->name, &disable, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(map->no_path, PLANE_NO_PATH_FAIL);
	rig->events->map_vanished(rig->manager, map->id);
	rig_run(rig, NULL);
	assert_int_equal(map->no_path, PLANE_NO_PATH_TIMEOUT);
}

/* ---- attach and detach ---- */

static struct rig_command_result attach(struct rig *rig, const struct manager_lun *unit,
					uint32_t paths, uint32_t within_ms)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	if (manager_lun_attach(rig->manager, unit, paths, within_ms, &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	rig_wait(rig, &answer);
	return answer;
}

static struct rig_command_result detach(struct rig *rig, const struct manager_lun *unit,
					uint32_t within_ms)
{
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	if (manager_lun_detach(rig->manager, unit, false, within_ms, &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	rig_wait(rig, &answer);
	return answer;
}

static const struct manager_lun lun_1 = { .target = RIG_TARGET, .lun = 1 };

static void single_lun_can_be_attached_and_detached(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, &manual_scan);
	answer = attach(rig, &lun_1, 4, 60000);
	assert_int_equal(answer.code, 0);
	assert_string_equal(answer.last_object, rig_map(rig, NULL)->name);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
	assert_int_equal(rig_map(rig, NULL)->publications, 1);
	answer = detach(rig, &lun_1, 60000);
	assert_int_equal(answer.code, 0);
	assert_string_equal(answer.last_detail, "");
	assert_int_equal(count_maps(rig), 0);
	assert_int_equal(disks(rig), 0);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
	assert_int_equal(detach(rig, &lun_1, 60000).unneeded, 1);
}

static bool has_two_maps(struct rig *rig)
{
	return count_maps(rig) == 2 && status_of(rig).sessions_up == 4;
}

static void lun_stays_detached_after_rescan_and_restart(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	struct manager_lun unit = { .map = NULL };
	char name[128];

	rig_log_in(rig, &persistent);
	assert_int_equal(count_maps(rig), LUN_COUNT);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	unit.map = name;
	assert_int_equal(detach(rig, &unit, 60000).code, 0);
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
	rig_restart(rig);
	rig_run(rig, has_two_maps);
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
	assert_null(rig_map(rig, name));
	assert_int_equal(attach(rig, &unit, 0, 60000).code, 0); /* the map name is still known */
	assert_int_equal(count_maps(rig), LUN_COUNT);
	assert_non_null(rig_map(rig, name));
}

static bool has_all_sessions(struct rig *rig)
{
	return status_of(rig).sessions_up == 4;
}

static void detached_lun_is_reattached_by_wwid_with_manual_scan(void **state)
{
	struct rig *rig = *state;
	char wwid[128];
	const struct manager_lun unit = { .map = wwid };

	rig_log_in(rig, &manual_scan);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	snprintf(wwid, sizeof(wwid), "%s", rig_map(rig, NULL)->identity);
	assert_int_equal(detach(rig, &unit, 60000).code, 0);
	rig_restart(rig);
	rig_run(rig, has_all_sessions);
	assert_int_equal(count_maps(rig), 0);
	assert_int_equal(attach(rig, &unit, 0, 60000).code, 0);
	assert_string_equal(rig_map(rig, NULL)->identity, wwid);
}

static bool has_all_maps(struct rig *rig)
{
	return count_maps(rig) == LUN_COUNT;
}

static void replacement_of_a_detached_lun_gets_a_map(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	rig_report_lun_change(rig, 1); /* a LUN change that does not affect this LUN */
	rescan(rig);
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
	assert_int_equal(disks(rig) & 1 << 1, 0);
	rig->units[1].naa = 9;
	rig_report_lun_change(rig, 1);
	rescan(rig);
	rig_run(rig, has_all_maps);
	assert_int_equal(count_events_of(rig, EVENT_LUN_REASSIGNED), 1);
}

/* The kernel reports the unit attention during the probe, which discards and restarts the probe. */
static void raise_attention(struct rig *rig, unsigned int lun)
{
	rig->kernel.reports_attentions = true;
	rig->units[lun].attention_asc = 0x2a;
	rig->units[lun].attention_ascq = 0x09;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig->sessions[id].attention_due = true;
}

static void unit_attention_is_not_taken_for_lun_replacement(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	raise_attention(rig, 1);
	rig_report_lun_change(rig, 1);
	rescan(rig);
	assert_int_equal(count_events_of(rig, EVENT_LUN_REASSIGNED), 0);
	assert_int_equal(count_events_of(rig, EVENT_LUN_WWID_CHANGED), 0);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
}

static void unit_attention_during_attach_is_no_lun_replacement(void **state)
{
	struct rig *rig = *state;
	char wwid[128];
	const struct manager_lun unit = { .map = wwid };

	rig_log_in(rig, &manual_scan);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	snprintf(wwid, sizeof(wwid), "%s", rig_map(rig, NULL)->identity);
	assert_int_equal(detach(rig, &unit, 60000).code, 0);
	raise_attention(rig, 1);
	assert_int_equal(attach(rig, &unit, 4, 60000).code, 0);
	assert_int_equal(count_events_of(rig, EVENT_LUN_REASSIGNED), 0);
	assert_int_equal(count_events_of(rig, EVENT_LUN_WWID_CHANGED), 0);
}

/* A program may unmap a volume on the array first and detach it afterwards. */
static void lun_detached_after_unmap_accepts_a_new_volume(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].present = false;
	rescan(rig);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	rig->units[1] = (struct rig_lun){ .present = true, .naa = 9, .blocks = 2048 };
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT);
}

/* A restarted target may lack the LUN for a while. */
static void lun_detached_after_unmap_ignores_the_old_volume(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].present = false;
	rescan(rig);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	rig->units[1].present = true;
	rig_report_lun_change(rig, 1);
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
}

/* The target has not reported the replacement, and no check has detected it yet. */
static void attach_detects_a_silently_replaced_lun(void **state)
{
	struct rig *rig = *state;
	char before[128];

	rig_log_in(rig, &manual_scan);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	snprintf(before, sizeof(before), "%s", rig_map(rig, NULL)->identity);
	rig->units[1].naa = 9;
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	assert_int_equal(count_maps(rig), 1);
	assert_string_not_equal(rig_map(rig, NULL)->identity, before);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
}

static void replacement_of_an_attached_lun_is_not_attached(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	rig->units[1].naa = 9;
	rig_report_lun_change(rig, 1);
	rig_run(rig, has_no_map);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
}

static unsigned int count_publications(const struct rig *rig)
{
	unsigned int count = 0;

	for (size_t i = 0; i < sizeof(rig->maps) / sizeof(rig->maps[0]); i++)
		count += rig->maps[i].publications;
	return count;
}

/* A process that opened a short-lived map would lose its writes. */
static void lun_detached_during_probe_gets_no_map(void **state)
{
	struct rig *rig = *state;
	unsigned int publications, inquiries;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig->units[1].present = false;
	rig_log_in(rig, NULL);
	publications = count_publications(rig);
	inquiries = rig->inquiries;
	rig->units[1].present = true;
	assert_int_equal(manager_rescan(rig->manager,
					&(struct manager_session_selector){ .all = true }, &reply,
					NULL),
			 0);
	while (rig->inquiries == inquiries)
		assert_true(sd_event_run(rig->event, 1000000) >= 0);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
	assert_int_equal(count_publications(rig), publications);
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
	rig->units[1].naa = 9; /* another logical unit, which was not detached */
	rig_report_lun_change(rig, 1);
	rescan(rig);
	rig_run(rig, has_all_maps);
}

static void attach_by_wwid_fails_if_lun_was_replaced(void **state)
{
	struct rig *rig = *state;
	char wwid[128];
	const struct manager_lun former = { .map = wwid };
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	snprintf(wwid, sizeof(wwid), "%s", rig_map(rig, NULL)->identity);
	assert_int_equal(detach(rig, &former, 60000).code, 0);
	for (size_t i = 0; i < LUN_COUNT; i++)
		if (wwid[strlen(wwid) - 1] == '0' + rig->units[i].naa)
			rig->units[i].naa = 9;
	answer = attach(rig, &former, 0, 1000);
	assert_int_equal(answer.code, -ENOENT);
	assert_non_null(strstr(answer.text, "is now a different logical unit"));
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT);
	rig_restart(rig);
	rig_run(rig, has_all_maps);
}

static void failed_attach_is_rolled_back(void **state)
{
	struct rig *rig = *state;
	const struct manager_lun nothing = { .target = RIG_TARGET, .lun = 9 };
	struct rig_command_result answer;

	rig_log_in(rig, &manual_scan);
	answer = attach(rig, &nothing, 0, 100);
	assert_int_equal(answer.code, -ENOENT);
	answer = attach(rig, &lun_1, 5, 1500);
	assert_int_equal(answer.code, -ETIMEDOUT);
	rig_run(rig, has_no_map);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
}

static void detach_from_a_mistyped_target_fails(void **state)
{
	struct rig *rig = *state;
	const struct manager_lun mistyped = { .target = RIG_TARGET "x", .lun = 1 };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	assert_int_equal(manager_lun_detach(rig->manager, &mistyped, false, 100, &reply, NULL),
			 -ENOTCONN);
	assert_int_equal(manager_logout(rig->manager,
					&(struct manager_session_selector){ .all = true }, false,
					&reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0); /* this target did have LUNs */
}

/* The next login would recreate the map. */
static void detach_by_name_fails_after_logout(void **state)
{
	struct rig *rig = *state;
	char name[128];
	const struct manager_lun by_name = { .map = name };
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	assert_int_equal(manager_logout(rig->manager,
					&(struct manager_session_selector){ .all = true }, false,
					&reply, NULL),
			 0);
	rig_wait(rig, &answer);
	rig_run(rig, has_no_map);
	assert_int_equal(manager_lun_detach(rig->manager, &by_name, false, 100, &reply, NULL),
			 -ENOTCONN);
}

static void map_can_be_specified_by_device_node(void **state)
{
	struct rig *rig = *state;
	char node[PLANE_NAME_MAX + 16];
	uint32_t map_id;

	rig_log_in(rig, &manual_scan);
	snprintf(node, sizeof(node), "/dev/mapper/%.100s",
		 attach(rig, &lun_1, 4, 60000).last_object);
	assert_int_equal(manager_find_map(rig->manager, node, &map_id, NULL), 0);
	assert_int_equal(manager_find_map(rig->manager, "/dev/mapper/", &map_id, NULL), -ENOENT);
	assert_int_equal(detach(rig, &(struct manager_lun){ .map = node }, 60000).code, 0);
	assert_int_equal(count_maps(rig), 0);
}

static void repeated_detach_waits_for_disk_removal(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.ending_luns = 1 << 1;
	assert_int_equal(detach(rig, &lun_1, 100).code, -ETIMEDOUT);
	assert_int_equal(detach(rig, &lun_1, 100).code, -ETIMEDOUT);
	rig->kernel.ending_luns = 0;
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
}

static void attach_of_unresponsive_lun_times_out(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	rig->units[1].present = false; /* so that it has no disk */
	for (size_t i = 0; i < RIG_SESSIONS; i++)
		rig->sessions[i].deaf = true;
	assert_int_equal(attach(rig, &lun_1, 4, 1000).code, -ETIMEDOUT);
}

static void logout_rechecks_only_maps_that_had_users(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	rig->kernel.used_map = rig->maps[0].id;
	rig->kernel.looks = 0;
	assert_int_equal(manager_logout(rig->manager,
					&(struct manager_session_selector){ .target = RIG_TARGET },
					false, &reply, NULL),
			 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, -EBUSY);
	assert_in_range(rig->kernel.looks, 10, 2 * 10);
}

static void lun_in_use_is_not_detached(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true;
	answer = detach(rig, &lun_1, 100);
	assert_int_equal(answer.code, -EBUSY);
	assert_non_null(strstr(answer.text, "something has it open"));
	rig->kernel.map_in_use = false;
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
}

static void lun_with_directly_used_disk_is_not_detached(void **state)
{
	const struct manager_lun lun_2 = { .target = RIG_TARGET, .lun = 2 };
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->kernel.held_session = 2;
	rig->kernel.held_lun = 1;
	rig->kernel.disks_unknown = 3 * RIG_PORTALS;
	answer = detach(rig, &lun_1, 100);
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(answer.cause, CAUSE_DISK_IN_USE);
	assert_non_null(strstr(answer.text, "sdb is mounted at /mnt")); /* from the fixture */
	assert_int_equal(count_maps(rig), LUN_COUNT);
	assert_int_equal(detach(rig, &lun_2, 60000).code, 0);
	rig->kernel.held_for = 3;
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(disks(rig), 1 << 0);
}

static int on_user_gone(sd_event_source *source, uint64_t usec, void *owner)
{
	((struct rig *)owner)->kernel.map_in_use = false;
	return 0;
}

/* On a busy host, udev keeps a map open for longer than the minimum of 5 s that a detach waits. */
static void longer_detach_timeout_waits_longer_for_users(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true;
	assert_true(sd_event_add_time_relative(rig->event, NULL, CLOCK_MONOTONIC, 6500000, 1,
					       on_user_gone, rig) >= 0);
	assert_int_equal(detach(rig, &lun_1, 600000).code, 0);
}

static void lun_without_paths_is_detached_within_the_timeout(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	answer = detach(rig, &lun_1, 300);
	assert_int_equal(answer.code, 0);
	assert_non_null(strstr(answer.last_detail, "no usable path"));
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_PORTAL_ACCEPTS;
	rig_run(rig, has_two_maps);
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
}

/* ---- right after a daemon start ---- */

static void detach_after_restart_fails_while_map_is_in_use(void **state)
{
	struct rig *rig = *state;
	char name[128];
	const struct manager_lun by_name = { .map = name };

	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true;
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	rig_restart(rig);
	assert_int_equal(detach(rig, &lun_1, 300).code, -EBUSY);
	rig_restart(rig);
	assert_int_equal(detach(rig, &by_name, 300).code, -EBUSY);
	assert_int_equal(rig->kernel.lun_deletes, 0);
	rig->kernel.map_in_use = false;
	rig_restart(rig);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
	assert_int_equal(disks(rig) & 1 << 1, 0);
}

/* A daemon that crashes before the last step of a detach leaves such a disk behind. */
static void detach_deletes_disks_that_have_no_path(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	rig->sessions[1].luns = 1 << 1;
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(disks(rig), 0);
}

static void restart_deletes_leftover_disks_of_detached_lun(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	rig->sessions[1].luns = rig->sessions[3].luns = 1 << 1;
	rig_restart(rig);
	rig_run(rig, has_all_sessions);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
	assert_int_equal(disks(rig), 0);
	change_disk(rig, 1, 1, true); /* from now on, a manual scan attaches the LUN again */
	rig_run(rig, has_one_map);
}

/* The early-boot instance can create such a map, because it does not know what was detached. */
static void restart_keeps_mapped_disks_of_detached_lun(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	rig_restart_changed(rig, "UPDATE units SET wanted = 0");
	rig_run(rig, has_four_up);
	assert_int_equal(rig->kernel.lun_deletes, 0);
}

/* The previous daemon may have crashed between removing the map and flushing the cache. */
static void detach_after_restart_waits_for_scan_and_flushes(void **state)
{
	struct rig *rig = *state;
	char name[128];
	const struct manager_lun by_name = { .map = name };

	rig_log_in(rig, NULL);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	remove_maps(rig);
	rig_restart(rig);
	assert_int_equal(detach(rig, &by_name, 60000).unneeded, 0);
	assert_int_equal(rig->flushes, 1);
	rig_run(rig, has_all_sessions);
	rescan(rig);
	assert_int_equal(count_maps(rig), LUN_COUNT - 1);
	assert_null(rig_map(rig, name));
}

static void lun_unseen_since_start_is_reported_as_unflushed(void **state)
{
	struct rig *rig = *state;
	char name[128];
	const struct manager_lun by_name = { .map = name };
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].behavior = RIG_REFUSES;
	rig_restart(rig);
	/* its LUN number is unknown */
	assert_int_equal(detach(rig, &by_name, 100).code, -ETIMEDOUT);
	answer = detach(rig, &lun_1, 100);
	assert_int_equal(answer.code, 0);
	assert_non_null(strstr(answer.last_detail, "no usable path"));
}

static void lun_hung_since_start_is_reported_as_unflushed(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].timed_out = true;
	rig_restart(rig);
	rig_run(rig, has_all_sessions);
	assert_non_null(strstr(detach(rig, &lun_1, 100).last_detail, "not flushed"));
}

/* ---- concurrent commands ---- */

static void begin_attach(struct rig *rig, uint32_t paths, uint32_t within_ms,
			 struct rig_command_result *answer)
{
	const struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_lun_attach(rig->manager, &lun_1, paths, within_ms, &reply, NULL),
			 0);
}

static void begin_detach(struct rig *rig, struct rig_command_result *answer)
{
	const struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_lun_detach(rig->manager, &lun_1, false, 60000, &reply, NULL), 0);
}

static void wait_if_pending(struct rig *rig, struct rig_command_result *answer)
{
	if (!answer->done)
		rig_wait(rig, answer);
}

/*
 * Each string is a sequence of concurrent commands (a: attach, d: detach). It runs once on a
 * detached LUN and once on an attached one.
 */
static void last_concurrent_attach_or_detach_wins(void **state)
{
	static const char *const sequences[] = { "dd", "da", "ad", "dad", "ada", "dda", "aad" };
	struct rig *rig = *state;
	struct rig_command_result answers[3];

	rig_log_in(rig, &manual_scan);
	for (size_t i = 0; i < 2 * sizeof(sequences) / sizeof(sequences[0]); i++) {
		const char *sequence = sequences[i / 2];
		const size_t count = strlen(sequence);

		assert_int_equal(
			(i % 2 ? attach(rig, &lun_1, 0, 60000) : detach(rig, &lun_1, 60000)).code,
			0);
		for (size_t k = 0; k < count; k++)
			if (sequence[k] == 'a')
				begin_attach(rig, 0, 60000, &answers[k]);
			else
				begin_detach(rig, &answers[k]);
		for (size_t k = 0; k < count; k++) {
			wait_if_pending(rig, &answers[k]);
			if (answers[k].code != -ECANCELED || sequence[k] == 'd' || k == count - 1)
				assert_int_equal(answers[k].code, 0);
		}
		rescan(rig);
		assert_int_equal(count_maps(rig), sequence[count - 1] == 'a');
		assert_int_equal(disks(rig) != 0,
				 sequence[count - 1] == 'a' && rig->ops.nexus_luns);
	}
}

static void failed_attach_keeps_lun_of_a_successful_one(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result greedy;

	rig_log_in(rig, &manual_scan);
	begin_attach(rig, 5, 1000, &greedy);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	wait_if_pending(rig, &greedy);
	assert_int_not_equal(greedy.code, 0);
	rescan(rig);
	assert_int_equal(count_maps(rig), 1);
}

static void lun_is_detached_when_all_attaches_fail(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result first;

	rig_log_in(rig, &manual_scan);
	begin_attach(rig, 5, 500, &first);
	assert_int_equal(attach(rig, &lun_1, 5, 1500).code, -ETIMEDOUT);
	wait_if_pending(rig, &first);
	rig_run(rig, has_no_map);
}

static void failed_attach_can_be_retried_immediately(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	assert_int_not_equal(attach(rig, &lun_1, 5, 300).code, 0);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	rescan(rig);
	assert_int_equal(count_maps(rig), 1);
}

static void long_attach_wait_polls_infrequently(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &manual_scan);
	rig->kernel.has_no_nodes = true;
	assert_int_equal(attach(rig, &lun_1, 0, 1500).code, -ETIMEDOUT);
	assert_in_range(rig->kernel.nodes_missed, 0, 30);
}

static void detached_lun_returns_after_its_map_is_purged(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;
	char name[128];
	struct manager_lun unit = { .map = name };

	rig_log_in(rig, NULL);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	assert_int_equal(detach(rig, &unit, 60000).code, 0);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_purge(rig->manager, name, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rescan(rig);
	rig_run(rig, has_all_maps);
}

/* ---- cache flush and timeouts ---- */

#define ALL_SESSIONS 0x1e

static void flush_is_retried_on_the_owning_controller(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	for (uint32_t owner = 1; owner <= LUN_COUNT; owner++) {
		const struct manager_lun unit = { .target = RIG_TARGET, .lun = owner - 1 };

		rig->foreign = ALL_SESSIONS & ~(1U << owner);
		assert_string_equal(detach(rig, &unit, 60000).last_detail, "");
		assert_int_equal(rig->flushes, owner);
	}
}

static void flush_error_is_reported_to_caller_and_as_event(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->foreign = ALL_SESSIONS;
	assert_non_null(strstr(detach(rig, &lun_1, 100).last_detail, "not flushed"));
	assert_int_equal(count_events_of(rig, EVENT_CACHE_NOT_FLUSHED), 1);
}

static void flush_error_is_reported_to_a_concurrent_detach(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result first;
	const struct manager_reply reply = rig_reply(&first);

	rig_log_in(rig, NULL);
	rig->foreign = ALL_SESSIONS;
	assert_int_equal(manager_lun_detach(rig->manager, &lun_1, false, 100, &reply, NULL), 0);
	assert_non_null(strstr(detach(rig, &lun_1, 60000).last_detail, "not flushed"));
}

static bool never_gone(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return false;
}

static void flush_error_is_reported_to_a_retried_detach(void **state)
{
	struct rig *rig = *state;
	const struct plane_ops ops = rig->ops;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->foreign = ALL_SESSIONS;
	rig->ops.lun_is_gone = never_gone;
	assert_int_equal(detach(rig, &lun_1, 100).code, -ETIMEDOUT);
	rig->ops = ops;
	answer = detach(rig, &lun_1, 60000);
	assert_int_equal(answer.code, 0);
	assert_int_equal(answer.unneeded, 0);
	assert_non_null(strstr(answer.last_detail, "not flushed"));
	assert_int_equal(detach(rig, &lun_1, 60000).unneeded, 1);
}

static bool a_flush_hangs(struct rig *rig)
{
	return rig->flushes_out != 0;
}

static void hanging_flush_fails_over_when_its_path_fails(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;

	rig_log_in(rig, NULL);
	rig->flushes_hang = ALL_SESSIONS;
	begin_detach(rig, &answer);
	rig_run(rig, a_flush_hangs);
	rig->flushes_hang = rig->flushes_out;
	rig->sessions[__builtin_ctz(rig->flushes_out)].deaf = true;
	rig_report_lun_change(rig, 1);
	wait_if_pending(rig, &answer);
	assert_string_equal(answer.last_detail, "");
	assert_int_equal(rig->flushes, 1);
}

static void hanging_flush_times_out(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->flushes_hang = ALL_SESSIONS;
	assert_non_null(strstr(detach(rig, &lun_1, 100).last_detail, "no response"));
}

static void replaced_lun_is_not_flushed(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].naa = 9;
	rig_report_lun_change(rig, 1);
	assert_non_null(strstr(detach(rig, &lun_1, 60000).last_detail, "not flushed"));
	assert_int_equal(rig->flushes, 0);
}

static void silently_replaced_lun_is_reported_as_unflushed(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].naa = 9;
	assert_non_null(strstr(detach(rig, &lun_1, 60000).last_detail, "not flushed"));
}

static bool lun_1_has_no_disk(struct rig *rig)
{
	return !(disks(rig) & 1 << 1);
}

static void detach_blocked_by_kernel_times_out_and_continues(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.removals_hang = true;
	assert_int_equal(detach(rig, &lun_1, 100).code, -ETIMEDOUT);
	rig->kernel.removals_hang = false;
	sd_event_source_set_enabled(rig->kernel.turn, SD_EVENT_ONESHOT);
	rig_run(rig, lun_1_has_no_disk);
	assert_int_equal(rig->flushes, 1);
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
		KERNEL_TEST(queueing_is_reenabled_when_dm_device_vanishes),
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
		ENGINE_TEST(flush_error_is_reported_to_a_concurrent_detach),
		KERNEL_TEST(flush_error_is_reported_to_a_retried_detach),
		ENGINE_TEST(hanging_flush_fails_over_when_its_path_fails),
		ENGINE_TEST(hanging_flush_times_out),
		ENGINE_TEST(replaced_lun_is_not_flushed),
		KERNEL_TEST(silently_replaced_lun_is_reported_as_unflushed),
		KERNEL_TEST(detach_blocked_by_kernel_times_out_and_continues),
	};

	return cmocka_run_group_tests_name("manager LUNs", tests, NULL, NULL);
}
