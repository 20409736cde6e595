/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUNs of one target that report the same WWID, and LUNs whose number differs or changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager-fixture-planes.h"

static void add_lun(struct rig *rig, unsigned int lun)
{
	rig->units[lun] = (struct rig_lun){ .present = true, .naa = 1, .blocks = 2048 };
}

static void log_in_twice(struct rig *rig)
{
	rig->portals_listed = 2;
	rig_log_in(rig, &persistent);
	rig_run(rig, NULL);
}

static size_t paths_at(struct rig *rig, uint64_t lun)
{
	size_t count = 0;

	for (size_t i = 0; i < published_paths(rig); i++)
		count += rig_map(rig, NULL)->paths[i].lun == lun << 48;
	return count;
}

/* Waits until the map uses only @lun, on both sessions, and @reported other paths are in the status. */
static void assert_uses(struct rig *rig, uint64_t lun, unsigned int reported)
{
	RUN_UNTIL(rig, paths_at(rig, lun) == 2 && refusals_of(rig).count == reported);
	rig_run(rig, NULL);
	assert_int_equal(published_paths(rig), 2);
	assert_int_equal(status_of(rig).maps, 1);
}

static void renumber(struct rig *rig, unsigned int from, unsigned int to)
{
	rig->units[from].present = false;
	add_lun(rig, to);
}

static void the_lowest_lun_is_used_and_the_other_reported(void **state)
{
	struct rig *rig = *state;

	add_lun(rig, 1);
	log_in_twice(rig);
	assert_uses(rig, 0, 2);
	assert_string_equal(refusals_of(rig).object + strlen("path 1"), ":1");
	rescan(rig, 0);
	assert_int_equal(events_named(rig, "lun-skipped"), 2);
}

static void the_lowest_lun_is_used_although_it_responds_last(void **state)
{
	struct rig *rig = *state;

	add_lun(rig, 1);
	rig->units[0].busy_commands = 6;
	log_in_twice(rig);
	assert_uses(rig, 0, 2);
}

static void the_stored_lun_is_used_instead_of_a_lower_one(void **state)
{
	struct rig *rig = *state;

	renumber(rig, 0, 2);
	log_in_twice(rig);
	add_lun(rig, 1);
	memset(rig->maps, 0, sizeof(rig->maps)); /* only the state database has the number */
	rig->units[2].busy_commands = 6;
	rig_restart(rig);
	rig_run(rig, has_two_up);
	rescan(rig, 0);
	assert_uses(rig, 2, 2);
}

static void the_lun_in_the_kernel_table_is_used_if_none_is_stored(void **state)
{
	struct rig *rig = *state;

	renumber(rig, 0, 2);
	log_in_twice(rig);
	add_lun(rig, 1);
	rescan(rig, 0);
	rig_restart_changed(rig, "DELETE FROM map_luns");
	assert_uses(rig, 2, 2);
}

static void a_clone_does_not_replace_a_missing_original(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	add_lun(rig, 1);
	rescan(rig, 0);
	assert_uses(rig, 0, 2);
	rig->units[0].present = false;
	rescan(rig, 0);
	RUN_UNTIL(rig, status_of(rig).paths == 2);
	rig_run(rig, NULL);
	assert_int_equal(published_paths(rig), 0);
	rig_restart(rig);
	RUN_UNTIL(rig, refusals_of(rig).count == 2 || published_paths(rig) > 0);
	assert_int_equal(published_paths(rig), 0);
	add_lun(rig, 0);
	rescan(rig, 0);
	assert_uses(rig, 0, 2);
}

static void a_clone_is_used_after_the_map_is_deleted(void **state)
{
	struct rig *rig = *state;
	struct rig_command_result answer;
	struct manager_reply reply;

	add_lun(rig, 1);
	log_in_twice(rig);
	rig->units[0].present = false;
	rescan(rig, 0);
	RUN_UNTIL(rig, status_of(rig).maps == 0);
	reply = rig_reply(&answer);
	assert_int_equal(manager_map_purge(rig->manager, "mpath0", false, &reply, NULL), 0);
	rig_wait(rig, &answer);
	rescan(rig, 0);
	assert_uses(rig, 1, 0);
}

static void a_session_that_presents_only_the_clone_is_kept_out(void **state)
{
	struct rig *rig = *state;

	rig->views[1].hidden_luns = 1U << 1;
	rig->views[2].hidden_luns = 1U << 0;
	log_in_twice(rig);
	add_lun(rig, 1);
	rescan(rig, 2);
	RUN_UNTIL(rig, published_paths(rig) == 2); /* nothing suggests a clone yet */
	rig->views[1].hidden_luns = 0;
	rescan(rig, 1);
	RUN_UNTIL(rig, refusals_of(rig).count == 2 && published_paths(rig) == 1);
	assert_int_equal(paths_at(rig, 0), 1);
}

static void a_session_changes_to_the_lun_of_the_other_sessions(void **state)
{
	struct rig *rig = *state;

	rig->views[1].hidden_luns = 1U << 1;
	rig->views[2].hidden_luns = 1U << 0;
	log_in_twice(rig);
	add_lun(rig, 1);
	rescan(rig, 2);
	rig->views[2].hidden_luns = 0;
	rescan(rig, 2);
	assert_uses(rig, 0, 1);
}

static void the_configuration_can_allow_both_luns(void **state)
{
	struct rig *rig = *state;

	add_lun(rig, 1);
	log_in_twice(rig);
	assert_uses(rig, 0, 2);
	configure(rig, "[map]\nallow-duplicate-luns = yes\n");
	RUN_UNTIL(rig, published_paths(rig) == 4);
	assert_int_equal(refusals_of(rig).count, 0);
}

static void ports_of_other_transports_use_the_same_lun(void **state)
{
	struct rig *rig = *state;

	renumber(rig, 0, 1);
	add_lun(rig, 2);
	rig_hotplug_port(rig, 11, "2:0:0", 1U << 1 | 1U << 2);
	rig_hotplug_port(rig, 12, "3:0:0", 1U << 1 | 1U << 2);
	assert_uses(rig, 1, 2);
}

/* ---- healthy systems ---- */

static void portals_may_use_different_numbers(void **state)
{
	struct rig *rig = *state;

	add_lun(rig, 5);
	rig->views[1].hidden_luns = 1U << 5;
	rig->views[2].hidden_luns = 1U << 0;
	log_in_twice(rig);
	RUN_UNTIL(rig, paths_at(rig, 0) == 1 && paths_at(rig, 5) == 1);
	rig_restart(rig);
	RUN_UNTIL(rig, paths_at(rig, 0) == 1 && paths_at(rig, 5) == 1);
	assert_int_equal(events_named(rig, "lun-skipped"), 0);
}

static void targets_may_use_different_numbers(void **state)
{
	struct rig *rig = *state;

	add_lun(rig, 5);
	rig->views[1].hidden_luns = 1U << 5;
	rig->views[2].hidden_luns = 1U << 0;
	log_in(rig, ALPHA, 0, NULL);
	log_in(rig, BETA, 1, NULL);
	RUN_UNTIL(rig, paths_at(rig, 0) == 1 && paths_at(rig, 5) == 1);
	assert_int_equal(events_named(rig, "lun-skipped"), 0);
}

static void a_renumbered_lun_is_followed_and_stored(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	renumber(rig, 0, 3);
	rescan(rig, 0);
	assert_uses(rig, 3, 0);
	assert_int_equal(events_named(rig, "lun-skipped"), 0);
	add_lun(rig, 0); /* a clone gets the old number */
	rig_restart(rig);
	rig_run(rig, has_two_up);
	rescan(rig, 0);
	assert_uses(rig, 3, 2);
}

static void a_lun_that_was_renumbered_during_an_outage_is_followed(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	take_down(rig, 1);
	take_down(rig, 2);
	renumber(rig, 0, 3);
	bring_up(rig, 1);
	bring_up(rig, 2);
	assert_uses(rig, 3, 0);
}

/* The old path still has the WWID until it is checked, which must not count as a clone. */
static void a_lun_that_moves_without_notice_is_followed(void **state)
{
	struct rig *rig = *state;

	configure(rig, "[session]\nscan-interval = 100\n[map]\nverify-interval = 0\n");
	rig->units[0].naa = 7; /* LUN 0 is checked before each scan, so another LUN must move */
	add_lun(rig, 2);
	log_in_twice(rig);
	add_lun(rig, 3);
	rig->units[2].naa = 9;
	RUN_UNTIL(rig, status_of(rig).maps_ok == 3 && status_of(rig).paths_usable == 6);
	assert_int_equal(refusals_of(rig).count, 0);
}

static void renumbering_is_followed_again_after_the_clone_is_unmapped(void **state)
{
	struct rig *rig = *state;

	add_lun(rig, 1);
	log_in_twice(rig);
	assert_uses(rig, 0, 2);
	rig->units[1].present = false;
	rescan(rig, 0);
	assert_uses(rig, 0, 0);
	renumber(rig, 0, 3);
	rescan(rig, 0);
	assert_uses(rig, 3, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(the_lowest_lun_is_used_and_the_other_reported),
		BOTH_PLANES(the_lowest_lun_is_used_although_it_responds_last),
		BOTH_PLANES(the_stored_lun_is_used_instead_of_a_lower_one),
		KERNEL_ROW(the_lun_in_the_kernel_table_is_used_if_none_is_stored),
		BOTH_PLANES(a_clone_does_not_replace_a_missing_original),
		BOTH_PLANES(a_clone_is_used_after_the_map_is_deleted),
		BOTH_PLANES(a_session_that_presents_only_the_clone_is_kept_out),
		BOTH_PLANES(a_session_changes_to_the_lun_of_the_other_sessions),
		BOTH_PLANES(the_configuration_can_allow_both_luns),
		KERNEL_ROW(ports_of_other_transports_use_the_same_lun),
		BOTH_PLANES(portals_may_use_different_numbers),
		BOTH_PLANES(targets_may_use_different_numbers),
		BOTH_PLANES(a_renumbered_lun_is_followed_and_stored),
		BOTH_PLANES(a_lun_that_was_renumbered_during_an_outage_is_followed),
		BOTH_PLANES(a_lun_that_moves_without_notice_is_followed),
		BOTH_PLANES(renumbering_is_followed_again_after_the_clone_is_unmapped),
	};

	return cmocka_run_group_tests_name("manager duplicates", tests, NULL, NULL);
}
