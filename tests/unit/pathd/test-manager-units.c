/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of attaching and detaching individual LUNs of a target. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager-rig-checks.h"
#include "pathd/cause.h"

#define UNITS 3

static const struct manager_login_options only_wanted = {
	.values = LOGIN_ONE(SCAN, LOGIN_SCANS_WANTED),
};

static void add_units(struct rig *rig)
{
	for (unsigned int i = 0; i < UNITS; i++)
		rig->units[i] = (struct rig_unit){ .present = true, .naa = (uint8_t)(i + 1), .blocks = 2048 };
}

static int set_up_units(void **state)
{
	*state = rig_new();
	add_units(*state);
	return 0;
}

static int set_up_kernel_units(void **state)
{
	*state = rig_new_kernel(add_units);
	return 0;
}

#define UNITS_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_units, tear_down)
#define DISKS_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_kernel_units, tear_down)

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
	const struct manager_which all = { .all = true };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_rescan(rig->manager, &all, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, 0);
	rig_run(rig, NULL);
}

/* ---- scan = wanted ---- */

static void where_only_wanted_units_count_there_is_none_at_first(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
	assert_int_equal(disks(rig), 0); /* not even for REPORT LUNS */
}

static void a_disk_that_somebody_scans_for_is_wanted(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	change_disk(rig, 1, 2, true);
	change_disk(rig, 2, 2, true);
	rig_run(rig, has_one_map);
	rescan(rig); /* the LUN is attached now, so every session gets a path */
	assert_int_equal(count_maps(rig), 1);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
	assert_int_equal(disks(rig), 1 << 2);
}

static void a_disk_that_somebody_deletes_stays_away(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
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
static void a_question_does_not_bring_a_deleted_disk_back(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	change_disk(rig, 1, 2, true);
	rescan(rig);
	rig->sessions[1].luns = 0;
	rig_doubt(rig, 1);
	rig_run(rig, NULL);
	assert_int_equal(rig->sessions[1].luns, 0);
}

static void after_a_logout_nothing_is_wanted(void **state)
{
	struct rig *rig = *state;
	const struct manager_which all = { .all = true };
	struct rig_answer answer;
	struct manager_reply reply;

	rig_log_in(rig, &only_wanted);
	change_disk(rig, 1, 2, true);
	rig_run(rig, has_one_map);
	reply = rig_reply(&answer);
	assert_int_equal(manager_logout(rig->manager, &all, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	reply = rig_reply(&answer);
	assert_int_equal(manager_login(rig->manager, RIG_TARGET, NULL, 0, &only_wanted, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
}

static void wanted_disks_stay_over_a_restart(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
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
	return count_maps(rig) == UNITS && count_paths(rig) == 4 * UNITS;
}

static void remove_maps(struct rig *rig)
{
	while (count_maps(rig) > 0) {
		struct rig_answer answer;
		const struct manager_reply reply = rig_reply(&answer);

		assert_int_equal(
			manager_map_remove(rig->manager, rig_map(rig, NULL)->name, false, &reply, NULL), 0);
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
static void let_scans_pass(struct rig *rig)
{
	scans_until_us = now_us(rig) + 50000;
	rig_run(rig, scans_have_passed);
	rig_run(rig, NULL);
}

static void a_unit_without_map_and_disks_stays_away_until_a_rescan(void **state)
{
	struct rig *rig = *state;

	rig->config->session.scan_interval_ms = 10;
	rig_log_in(rig, NULL);
	remove_maps(rig);
	for (unsigned int lun = 0; lun < UNITS; lun++) {
		change_disks(rig, lun, false);
		let_scans_pass(rig);
		assert_int_equal(count_paths(rig), 4 * (UNITS - 1 - lun));
		assert_int_equal(disks(rig) & ((2U << lun) - 1), 0);
	}
	rescan(rig);
	assert_true(has_all_paths(rig));
}

static bool has_a_path_more(struct rig *rig)
{
	return count_paths(rig) > 4 * (UNITS - 1);
}

static void or_until_a_login(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	remove_maps(rig);
	change_disks(rig, 1, false);
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	rig_run(rig, has_a_path_more);
}

static bool has_map_of_four(struct rig *rig)
{
	return count_maps(rig) == 1 && count_paths(rig) == 4 * UNITS;
}

static void or_until_somebody_scans_for_it(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	remove_maps(rig);
	change_disks(rig, 1, false);
	assert_int_equal(count_paths(rig), 4 * (UNITS - 1));
	change_disks(rig, 1, true);
	rig_run(rig, has_map_of_four);
}

static void a_disk_that_is_deleted_below_a_map_is_no_detach(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	change_disks(rig, 1, false);
	assert_true(has_all_paths(rig));
}

static void queueing_is_disabled_only_as_long_as_the_kernel_has_the_map(void **state)
{
	struct rig *rig = *state;
	const struct manager_map_options disable = { .queueing = &(bool){ false } };
	struct rig_answer answer;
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

static struct rig_answer attach(struct rig *rig, const struct manager_unit *unit, uint32_t paths,
				uint32_t within_ms)
{
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	if (manager_unit_attach(rig->manager, unit, paths, within_ms, &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	rig_wait(rig, &answer);
	return answer;
}

static struct rig_answer detach(struct rig *rig, const struct manager_unit *unit, uint32_t within_ms)
{
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };

	if (manager_unit_detach(rig->manager, unit, false, within_ms, &reply, &fault) < 0)
		fail_msg("%s", fault.text);
	rig_wait(rig, &answer);
	return answer;
}

static const struct manager_unit lun_1 = { .target = RIG_TARGET, .lun = 1 };

static void a_unit_is_attached_and_detached_alone(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, &only_wanted);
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

static void a_detached_unit_stays_away(void **state)
{
	struct rig *rig = *state;
	const struct manager_login_options persistent = { .persistent = true };
	struct manager_unit unit = { .map = NULL };
	char name[128];

	rig_log_in(rig, &persistent);
	assert_int_equal(count_maps(rig), UNITS);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	unit.map = name;
	assert_int_equal(detach(rig, &unit, 60000).code, 0);
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS - 1);
	rig_restart(rig);
	rig_run(rig, has_two_maps);
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS - 1);
	assert_null(rig_map(rig, name));
	assert_int_equal(attach(rig, &unit, 0, 60000).code, 0); /* the map name is still known */
	assert_int_equal(count_maps(rig), UNITS);
	assert_non_null(rig_map(rig, name));
}

static bool has_all_sessions(struct rig *rig)
{
	return status_of(rig).sessions_up == 4;
}

static void where_only_wanted_units_count_one_is_attached_again_by_its_identity(void **state)
{
	struct rig *rig = *state;
	char wwid[128];
	const struct manager_unit unit = { .map = wwid };

	rig_log_in(rig, &only_wanted);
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
	return count_maps(rig) == UNITS;
}

static void another_unit_at_its_lun_is_a_new_one(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	rig_doubt(rig, 1); /* a LUN change that does not affect this LUN */
	rescan(rig);
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS - 1);
	assert_int_equal(disks(rig) & 1 << 1, 0);
	rig->units[1].naa = 9;
	rig_doubt(rig, 1);
	rescan(rig);
	rig_run(rig, has_all_maps);
	assert_int_equal(count_events_of(rig, EVENT_LUN_REASSIGNED), 1);
}

/* The kernel reports the unit attention during the probe, which discards and restarts the probe. */
static void raise_attention(struct rig *rig, unsigned int lun)
{
	rig->kernel.tells_attentions = true;
	rig->units[lun].attention_asc = 0x2a;
	rig->units[lun].attention_ascq = 0x09;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig->sessions[id].attention_due = true;
}

static void a_unit_attention_does_not_make_a_detached_unit_another(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	raise_attention(rig, 1);
	rig_doubt(rig, 1);
	rescan(rig);
	assert_int_equal(count_events_of(rig, EVENT_LUN_REASSIGNED), 0);
	assert_int_equal(count_events_of(rig, EVENT_UNIT_REPLACED), 0);
	assert_int_equal(count_maps(rig), UNITS - 1);
}

static void nor_one_that_is_attached(void **state)
{
	struct rig *rig = *state;
	char wwid[128];
	const struct manager_unit unit = { .map = wwid };

	rig_log_in(rig, &only_wanted);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	snprintf(wwid, sizeof(wwid), "%s", rig_map(rig, NULL)->identity);
	assert_int_equal(detach(rig, &unit, 60000).code, 0);
	raise_attention(rig, 1);
	assert_int_equal(attach(rig, &unit, 4, 60000).code, 0);
	assert_int_equal(count_events_of(rig, EVENT_LUN_REASSIGNED), 0);
	assert_int_equal(count_events_of(rig, EVENT_UNIT_REPLACED), 0);
}

/* A program may unmap a volume on the array first and detach it afterwards. */
static void a_lun_that_was_detached_empty_is_free_for_a_new_unit(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].present = false;
	rescan(rig);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	rig->units[1] = (struct rig_unit){ .present = true, .naa = 9, .blocks = 2048 };
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS);
}

/* A restarted target may lack the LUN for a while. */
static void but_not_for_the_unit_of_before(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].present = false;
	rescan(rig);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	rig->units[1].present = true;
	rig_doubt(rig, 1);
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS - 1);
}

/* The target has not reported the replacement, and no check has detected it yet. */
static void who_attaches_gets_the_unit_that_is_there(void **state)
{
	struct rig *rig = *state;
	char before[128];

	rig_log_in(rig, &only_wanted);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	snprintf(before, sizeof(before), "%s", rig_map(rig, NULL)->identity);
	rig->units[1].naa = 9;
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	assert_int_equal(count_maps(rig), 1);
	assert_string_not_equal(rig_map(rig, NULL)->identity, before);
	assert_int_equal(rig_map(rig, NULL)->path_count, 4);
}

static void only_the_unit_that_was_attached_is_wanted(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	rig->units[1].naa = 9;
	rig_doubt(rig, 1);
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
static void a_unit_that_is_just_found_gets_no_map_when_it_is_detached(void **state)
{
	struct rig *rig = *state;
	unsigned int publications, inquiries;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig->units[1].present = false;
	rig_log_in(rig, NULL);
	publications = count_publications(rig);
	inquiries = rig->inquiries;
	rig->units[1].present = true;
	assert_int_equal(manager_rescan(rig->manager, &(struct manager_which){ .all = true }, &reply, NULL), 0);
	while (rig->inquiries == inquiries)
		assert_true(sd_event_run(rig->event, 1000000) >= 0);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(rig), UNITS - 1);
	assert_int_equal(count_publications(rig), publications);
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS - 1);
	rig->units[1].naa = 9; /* another logical unit, which was not detached */
	rig_doubt(rig, 1);
	rescan(rig);
	rig_run(rig, has_all_maps);
}

static void a_unit_that_has_gone_is_not_mistaken_for_the_next(void **state)
{
	struct rig *rig = *state;
	char wwid[128];
	const struct manager_unit former = { .map = wwid };
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	snprintf(wwid, sizeof(wwid), "%s", rig_map(rig, NULL)->identity);
	assert_int_equal(detach(rig, &former, 60000).code, 0);
	for (size_t i = 0; i < UNITS; i++)
		if (wwid[strlen(wwid) - 1] == '0' + rig->units[i].naa)
			rig->units[i].naa = 9;
	answer = attach(rig, &former, 0, 1000);
	assert_int_equal(answer.code, -ENOENT);
	assert_non_null(strstr(answer.text, "leads to another unit now"));
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS);
	rig_restart(rig);
	rig_run(rig, has_all_maps);
}

static void what_does_not_come_in_time_goes_again(void **state)
{
	struct rig *rig = *state;
	const struct manager_unit nothing = { .target = RIG_TARGET, .lun = 9 };
	struct rig_answer answer;

	rig_log_in(rig, &only_wanted);
	answer = attach(rig, &nothing, 0, 100);
	assert_int_equal(answer.code, -ENOENT);
	answer = attach(rig, &lun_1, 5, 1500);
	assert_int_equal(answer.code, -ETIMEDOUT);
	rig_run(rig, has_no_map);
	rescan(rig);
	assert_int_equal(count_maps(rig), 0);
}

static void a_mistyped_target_has_no_unit_to_detach(void **state)
{
	struct rig *rig = *state;
	const struct manager_unit mistyped = { .target = RIG_TARGET "x", .lun = 1 };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	assert_int_equal(manager_unit_detach(rig->manager, &mistyped, false, 100, &reply, NULL), -ENOTCONN);
	assert_int_equal(manager_logout(rig->manager, &(struct manager_which){ .all = true }, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0); /* this target did have LUNs */
}

/* The next login would recreate the map. */
static void after_a_logout_a_map_is_not_called_detached(void **state)
{
	struct rig *rig = *state;
	char name[128];
	const struct manager_unit by_name = { .map = name };
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	assert_int_equal(manager_logout(rig->manager, &(struct manager_which){ .all = true }, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rig_run(rig, has_no_map);
	assert_int_equal(manager_unit_detach(rig->manager, &by_name, false, 100, &reply, NULL), -ENOTCONN);
}

static void a_map_is_known_by_its_node(void **state)
{
	struct rig *rig = *state;
	char node[PLANE_NAME_MAX + 16];
	uint32_t map_id;

	rig_log_in(rig, &only_wanted);
	snprintf(node, sizeof(node), "/dev/mapper/%.100s", attach(rig, &lun_1, 4, 60000).last_object);
	assert_int_equal(manager_find_map(rig->manager, node, &map_id, NULL), 0);
	assert_int_equal(manager_find_map(rig->manager, "/dev/mapper/", &map_id, NULL), -ENOENT);
	assert_int_equal(detach(rig, &(struct manager_unit){ .map = node }, 60000).code, 0);
	assert_int_equal(count_maps(rig), 0);
}

static void a_detach_that_is_asked_again_waits_for_the_disks(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.ending_luns = 1 << 1;
	assert_int_equal(detach(rig, &lun_1, 100).code, -ETIMEDOUT);
	assert_int_equal(detach(rig, &lun_1, 100).code, -ETIMEDOUT);
	rig->kernel.ending_luns = 0;
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
}

static void a_unit_that_does_not_answer_is_not_called_absent(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	rig->units[1].present = false; /* so that it has no disk */
	for (size_t i = 0; i < RIG_SESSIONS; i++)
		rig->sessions[i].deaf = true;
	assert_int_equal(attach(rig, &lun_1, 4, 1000).code, -ETIMEDOUT);
}

static void a_logout_asks_again_only_for_maps_that_had_users(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	const struct manager_reply reply = rig_reply(&answer);

	rig_log_in(rig, NULL);
	rig->kernel.users = 1;
	rig->kernel.used_map = rig->maps[0].id;
	rig->kernel.looks = 0;
	assert_int_equal(manager_logout(rig->manager, &(struct manager_which){ .target = RIG_TARGET }, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	assert_int_equal(answer.code, -EBUSY);
	assert_in_range(rig->kernel.looks, 10, 2 * 10);
}

static void a_unit_in_use_is_not_detached(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true;
	answer = detach(rig, &lun_1, 100);
	assert_int_equal(answer.code, -EBUSY);
	assert_non_null(strstr(answer.text, "something has it open"));
	rig->kernel.map_in_use = false;
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(rig), UNITS - 1);
}

static void a_unit_whose_disk_is_used_as_it_is_is_not_detached(void **state)
{
	const struct manager_unit lun_2 = { .target = RIG_TARGET, .lun = 2 };
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->kernel.held_session = 2;
	rig->kernel.held_lun = 1;
	rig->kernel.disks_unknown = 3 * RIG_PORTALS;
	answer = detach(rig, &lun_1, 100);
	assert_int_equal(answer.code, -EBUSY);
	assert_int_equal(answer.cause, CAUSE_DISK_IN_USE);
	assert_non_null(strstr(answer.text, "sdb is mounted at /mnt")); /* from the fixture */
	assert_int_equal(count_maps(rig), UNITS);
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
static void who_gives_more_time_has_users_waited_for_longer(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true;
	assert_true(sd_event_add_time_relative(rig->event, NULL, CLOCK_MONOTONIC, 6500000, 1, on_user_gone, rig) >= 0);
	assert_int_equal(detach(rig, &lun_1, 600000).code, 0);
}

static void a_unit_without_a_path_is_detached_in_time(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	for (uint32_t id = 1; id <= RIG_PORTALS; id++)
		rig_lose(rig, id, PLANE_DOWN_RESET);
	answer = detach(rig, &lun_1, 300);
	assert_int_equal(answer.code, 0);
	assert_non_null(strstr(answer.last_detail, "no path leads to it"));
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_ANSWERS;
	rig_run(rig, has_two_maps);
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS - 1);
}

/* ---- right after a daemon start ---- */

static void a_map_of_before_is_asked_whether_it_can_end(void **state)
{
	struct rig *rig = *state;
	char name[128];
	const struct manager_unit by_name = { .map = name };

	rig_log_in(rig, NULL);
	rig->kernel.map_in_use = true;
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	rig_restart(rig);
	assert_int_equal(detach(rig, &lun_1, 300).code, -EBUSY);
	rig_restart(rig);
	assert_int_equal(detach(rig, &by_name, 300).code, -EBUSY);
	assert_int_equal(rig->kernel.unit_forgets, 0);
	rig->kernel.map_in_use = false;
	rig_restart(rig);
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(count_maps(rig), UNITS - 1);
	assert_int_equal(disks(rig) & 1 << 1, 0);
}

/* A daemon that crashes before the last step of a detach leaves such a disk behind. */
static void a_disk_without_a_path_ends_too(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	rig->sessions[1].luns = 1 << 1;
	assert_int_equal(detach(rig, &lun_1, 60000).code, 0);
	assert_int_equal(disks(rig), 0);
}

static void the_next_daemon_ends_such_disks_by_itself(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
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
static void but_not_those_of_a_map(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	rig_restart_changed(rig, "UPDATE units SET wanted = 0");
	rig_run(rig, has_four_up);
	assert_int_equal(rig->kernel.unit_forgets, 0);
}

/* The previous daemon may have crashed between removing the map and flushing the cache. */
static void a_detach_waits_until_its_target_has_told_of_its_units(void **state)
{
	struct rig *rig = *state;
	char name[128];
	const struct manager_unit by_name = { .map = name };

	rig_log_in(rig, NULL);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	remove_maps(rig);
	rig_restart(rig);
	assert_int_equal(detach(rig, &by_name, 60000).unneeded, 0);
	assert_int_equal(rig->flushes, 1);
	rig_run(rig, has_all_sessions);
	rescan(rig);
	assert_int_equal(count_maps(rig), UNITS - 1);
	assert_null(rig_map(rig, name));
}

static void a_unit_that_was_not_met_since_the_start_is_not_called_flushed(void **state)
{
	struct rig *rig = *state;
	char name[128];
	const struct manager_unit by_name = { .map = name };
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	for (unsigned int i = 0; i < RIG_PORTALS; i++)
		rig->portals[i].manner = RIG_REFUSES;
	rig_restart(rig);
	/* its LUN number is unknown */
	assert_int_equal(detach(rig, &by_name, 100).code, -ETIMEDOUT);
	answer = detach(rig, &lun_1, 100);
	assert_int_equal(answer.code, 0);
	assert_non_null(strstr(answer.last_detail, "no path leads to it"));
}

static void nor_is_one_that_has_hung_since(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].timed_out = true;
	rig_restart(rig);
	rig_run(rig, has_all_sessions);
	assert_non_null(strstr(detach(rig, &lun_1, 100).last_detail, "not flushed"));
}

/* ---- concurrent commands ---- */

static void begin_attach(struct rig *rig, uint32_t paths, uint32_t within_ms, struct rig_answer *answer)
{
	const struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_unit_attach(rig->manager, &lun_1, paths, within_ms, &reply, NULL), 0);
}

static void begin_detach(struct rig *rig, struct rig_answer *answer)
{
	const struct manager_reply reply = rig_reply(answer);

	assert_int_equal(manager_unit_detach(rig->manager, &lun_1, false, 60000, &reply, NULL), 0);
}

static void hear(struct rig *rig, struct rig_answer *answer)
{
	if (!answer->done)
		rig_wait(rig, answer);
}

/*
 * Each string is a sequence of concurrent commands (a: attach, d: detach). It runs once on a
 * detached LUN and once on an attached one.
 */
static void the_last_word_about_a_unit_counts(void **state)
{
	static const char *const orders[] = { "dd", "da", "ad", "dad", "ada", "dda", "aad" };
	struct rig *rig = *state;
	struct rig_answer answers[3];

	rig_log_in(rig, &only_wanted);
	for (size_t i = 0; i < 2 * sizeof(orders) / sizeof(orders[0]); i++) {
		const char *order = orders[i / 2];
		const size_t count = strlen(order);

		assert_int_equal((i % 2 ? attach(rig, &lun_1, 0, 60000) : detach(rig, &lun_1, 60000)).code, 0);
		for (size_t k = 0; k < count; k++)
			if (order[k] == 'a')
				begin_attach(rig, 0, 60000, &answers[k]);
			else
				begin_detach(rig, &answers[k]);
		for (size_t k = 0; k < count; k++) {
			hear(rig, &answers[k]);
			if (answers[k].code != -ECANCELED || order[k] == 'd' || k == count - 1)
				assert_int_equal(answers[k].code, 0);
		}
		rescan(rig);
		assert_int_equal(count_maps(rig), order[count - 1] == 'a');
		assert_int_equal(disks(rig) != 0, order[count - 1] == 'a' && rig->ops.nexus_luns);
	}
}

static void an_attach_that_fails_leaves_the_unit_to_who_got_it(void **state)
{
	struct rig *rig = *state;
	struct rig_answer greedy;

	rig_log_in(rig, &only_wanted);
	begin_attach(rig, 5, 1000, &greedy);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	hear(rig, &greedy);
	assert_int_not_equal(greedy.code, 0);
	rescan(rig);
	assert_int_equal(count_maps(rig), 1);
}

static void the_last_attach_that_fails_takes_the_unit_away(void **state)
{
	struct rig *rig = *state;
	struct rig_answer first;

	rig_log_in(rig, &only_wanted);
	begin_attach(rig, 5, 500, &first);
	assert_int_equal(attach(rig, &lun_1, 5, 1500).code, -ETIMEDOUT);
	hear(rig, &first);
	rig_run(rig, has_no_map);
}

static void an_attach_that_failed_can_be_given_again_at_once(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	assert_int_not_equal(attach(rig, &lun_1, 5, 300).code, 0);
	assert_int_equal(attach(rig, &lun_1, 0, 60000).code, 0);
	rescan(rig);
	assert_int_equal(count_maps(rig), 1);
}

static void who_waits_long_looks_seldom(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, &only_wanted);
	rig->kernel.has_no_nodes = true;
	assert_int_equal(attach(rig, &lun_1, 0, 1500).code, -ETIMEDOUT);
	assert_in_range(rig->kernel.nodes_missed, 0, 30);
}

static void a_forgotten_unit_comes_back(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;
	struct manager_reply reply;
	char name[128];
	struct manager_unit unit = { .map = name };

	rig_log_in(rig, NULL);
	snprintf(name, sizeof(name), "%s", rig_map(rig, NULL)->name);
	assert_int_equal(detach(rig, &unit, 60000).code, 0);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_forget(rig->manager, name, false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rescan(rig);
	rig_run(rig, has_all_maps);
}

/* ---- cache flush and timeouts ---- */

#define ALL_SESSIONS 0x1e

static void a_port_that_does_not_have_the_unit_has_not_flushed_it(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	for (uint32_t owner = 1; owner <= UNITS; owner++) {
		const struct manager_unit unit = { .target = RIG_TARGET, .lun = owner - 1 };

		rig->foreign = ALL_SESSIONS & ~(1U << owner);
		assert_string_equal(detach(rig, &unit, 60000).last_detail, "");
		assert_int_equal(rig->flushes, owner);
	}
}

static void what_was_not_flushed_is_told_to_all(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->foreign = ALL_SESSIONS;
	assert_non_null(strstr(detach(rig, &lun_1, 100).last_detail, "not flushed"));
	assert_int_equal(count_events_of(rig, EVENT_CACHE_NOT_FLUSHED), 1);
}

static void who_waits_for_another_detach_hears_what_that_did_not_flush(void **state)
{
	struct rig *rig = *state;
	struct rig_answer first;
	const struct manager_reply reply = rig_reply(&first);

	rig_log_in(rig, NULL);
	rig->foreign = ALL_SESSIONS;
	assert_int_equal(manager_unit_detach(rig->manager, &lun_1, false, 100, &reply, NULL), 0);
	assert_non_null(strstr(detach(rig, &lun_1, 60000).last_detail, "not flushed"));
}

static bool never_gone(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return false;
}

static void who_asks_again_hears_what_a_failed_detach_did_not_flush(void **state)
{
	struct rig *rig = *state;
	const struct plane_ops ops = rig->ops;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->foreign = ALL_SESSIONS;
	rig->ops.unit_gone = never_gone;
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

static void a_flush_leaves_a_path_that_has_failed(void **state)
{
	struct rig *rig = *state;
	struct rig_answer answer;

	rig_log_in(rig, NULL);
	rig->flushes_hang = ALL_SESSIONS;
	begin_detach(rig, &answer);
	rig_run(rig, a_flush_hangs);
	rig->flushes_hang = rig->flushes_out;
	rig->sessions[__builtin_ctz(rig->flushes_out)].deaf = true;
	rig_doubt(rig, 1);
	hear(rig, &answer);
	assert_string_equal(answer.last_detail, "");
	assert_int_equal(rig->flushes, 1);
}

static void a_flush_that_hangs_is_not_waited_for(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->flushes_hang = ALL_SESSIONS;
	assert_non_null(strstr(detach(rig, &lun_1, 100).last_detail, "did not answer"));
}

static void another_unit_is_not_flushed_in_its_place(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].naa = 9;
	rig_doubt(rig, 1);
	assert_non_null(strstr(detach(rig, &lun_1, 60000).last_detail, "not flushed"));
	assert_int_equal(rig->flushes, 0);
}

static void nor_one_that_has_got_the_lun_without_a_word(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->units[1].naa = 9;
	assert_non_null(strstr(detach(rig, &lun_1, 60000).last_detail, "not flushed"));
}

static bool has_no_disk_of_it(struct rig *rig)
{
	return !(disks(rig) & 1 << 1);
}

static void a_detach_that_the_kernel_holds_up_answers_and_goes_on(void **state)
{
	struct rig *rig = *state;

	rig_log_in(rig, NULL);
	rig->kernel.removals_hang = true;
	assert_int_equal(detach(rig, &lun_1, 100).code, -ETIMEDOUT);
	rig->kernel.removals_hang = false;
	sd_event_source_set_enabled(rig->kernel.turn, SD_EVENT_ONESHOT);
	rig_run(rig, has_no_disk_of_it);
	assert_int_equal(rig->flushes, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		UNITS_ROW(where_only_wanted_units_count_there_is_none_at_first),
		DISKS_ROW(where_only_wanted_units_count_there_is_none_at_first),
		DISKS_ROW(a_disk_that_somebody_scans_for_is_wanted),
		DISKS_ROW(a_disk_that_somebody_deletes_stays_away),
		DISKS_ROW(a_question_does_not_bring_a_deleted_disk_back),
		DISKS_ROW(after_a_logout_nothing_is_wanted),
		DISKS_ROW(wanted_disks_stay_over_a_restart),
		DISKS_ROW(a_unit_without_map_and_disks_stays_away_until_a_rescan),
		DISKS_ROW(or_until_a_login),
		DISKS_ROW(or_until_somebody_scans_for_it),
		DISKS_ROW(a_disk_that_is_deleted_below_a_map_is_no_detach),
		DISKS_ROW(queueing_is_disabled_only_as_long_as_the_kernel_has_the_map),
		UNITS_ROW(a_unit_is_attached_and_detached_alone),
		DISKS_ROW(a_unit_is_attached_and_detached_alone),
		UNITS_ROW(a_detached_unit_stays_away),
		DISKS_ROW(a_detached_unit_stays_away),
		DISKS_ROW(where_only_wanted_units_count_one_is_attached_again_by_its_identity),
		UNITS_ROW(another_unit_at_its_lun_is_a_new_one),
		DISKS_ROW(another_unit_at_its_lun_is_a_new_one),
		DISKS_ROW(a_unit_attention_does_not_make_a_detached_unit_another),
		DISKS_ROW(nor_one_that_is_attached),
		DISKS_ROW(a_lun_that_was_detached_empty_is_free_for_a_new_unit),
		DISKS_ROW(but_not_for_the_unit_of_before),
		UNITS_ROW(who_attaches_gets_the_unit_that_is_there),
		DISKS_ROW(who_attaches_gets_the_unit_that_is_there),
		DISKS_ROW(only_the_unit_that_was_attached_is_wanted),
		UNITS_ROW(a_unit_that_is_just_found_gets_no_map_when_it_is_detached),
		UNITS_ROW(a_unit_that_has_gone_is_not_mistaken_for_the_next),
		DISKS_ROW(what_does_not_come_in_time_goes_again),
		UNITS_ROW(a_mistyped_target_has_no_unit_to_detach),
		DISKS_ROW(after_a_logout_a_map_is_not_called_detached),
		DISKS_ROW(a_map_is_known_by_its_node),
		DISKS_ROW(a_detach_that_is_asked_again_waits_for_the_disks),
		DISKS_ROW(a_unit_that_does_not_answer_is_not_called_absent),
		DISKS_ROW(a_logout_asks_again_only_for_maps_that_had_users),
		DISKS_ROW(a_unit_in_use_is_not_detached),
		DISKS_ROW(a_unit_whose_disk_is_used_as_it_is_is_not_detached),
		DISKS_ROW(who_gives_more_time_has_users_waited_for_longer),
		UNITS_ROW(a_unit_without_a_path_is_detached_in_time),
		DISKS_ROW(a_map_of_before_is_asked_whether_it_can_end),
		DISKS_ROW(a_disk_without_a_path_ends_too),
		DISKS_ROW(the_next_daemon_ends_such_disks_by_itself),
		DISKS_ROW(but_not_those_of_a_map),
		UNITS_ROW(the_last_word_about_a_unit_counts),
		DISKS_ROW(the_last_word_about_a_unit_counts),
		DISKS_ROW(an_attach_that_fails_leaves_the_unit_to_who_got_it),
		DISKS_ROW(the_last_attach_that_fails_takes_the_unit_away),
		DISKS_ROW(an_attach_that_failed_can_be_given_again_at_once),
		DISKS_ROW(who_waits_long_looks_seldom),
		UNITS_ROW(a_forgotten_unit_comes_back),
		UNITS_ROW(a_detach_waits_until_its_target_has_told_of_its_units),
		DISKS_ROW(a_detach_waits_until_its_target_has_told_of_its_units),
		UNITS_ROW(a_unit_that_was_not_met_since_the_start_is_not_called_flushed),
		UNITS_ROW(nor_is_one_that_has_hung_since),
		UNITS_ROW(a_port_that_does_not_have_the_unit_has_not_flushed_it),
		UNITS_ROW(what_was_not_flushed_is_told_to_all),
		UNITS_ROW(who_waits_for_another_detach_hears_what_that_did_not_flush),
		DISKS_ROW(who_asks_again_hears_what_a_failed_detach_did_not_flush),
		UNITS_ROW(a_flush_leaves_a_path_that_has_failed),
		UNITS_ROW(a_flush_that_hangs_is_not_waited_for),
		UNITS_ROW(another_unit_is_not_flushed_in_its_place),
		DISKS_ROW(nor_one_that_has_got_the_lun_without_a_word),
		DISKS_ROW(a_detach_that_the_kernel_holds_up_answers_and_goes_on),
	};

	return cmocka_run_group_tests_name("manager, units", tests, NULL, NULL);
}
