/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* LUNs of one target that report the same WWID, and LUNs whose number differs or changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-planes.h"

static void add_lun(struct fixture *fixture, unsigned int lun)
{
	fixture->luns[lun] = (struct fixture_lun){ .present = true, .naa = 1, .blocks = 2048 };
}

static void log_in_twice(struct fixture *fixture)
{
	fixture->portals_listed = 2;
	fixture_log_in(fixture, &persistent);
	fixture_run(fixture, NULL);
}

static size_t paths_at(struct fixture *fixture, uint64_t lun)
{
	size_t count = 0;

	for (size_t i = 0; i < published_paths(fixture); i++)
		count += fixture_map(fixture, NULL)->paths[i].lun == lun << 48;
	return count;
}

/* Waits until the map uses only @lun, on both sessions, and @reported other paths are in the status. */
static void assert_uses(struct fixture *fixture, uint64_t lun, unsigned int reported)
{
	RUN_UNTIL(fixture, paths_at(fixture, lun) == 2 && refusals_of(fixture).count == reported);
	fixture_run(fixture, NULL);
	assert_int_equal(published_paths(fixture), 2);
	assert_int_equal(status_of(fixture).maps, 1);
}

static void renumber(struct fixture *fixture, unsigned int from, unsigned int to)
{
	fixture->luns[from].present = false;
	add_lun(fixture, to);
}

/* The map has LUN 0 before the clone appears as LUN 1. */
static void log_in_and_add_clone(struct fixture *fixture)
{
	log_in_twice(fixture);
	add_lun(fixture, 1);
	rescan(fixture, 0);
}

static void a_later_clone_is_reported_once(void **state)
{
	struct fixture *fixture = *state;

	log_in_and_add_clone(fixture);
	assert_uses(fixture, 0, 2);
	assert_string_equal(refusals_of(fixture).object + strlen("path 1"), ":1");
	rescan(fixture, 0);
	assert_int_equal(events_named(fixture, "lun-skipped"), 2);
}

static void assert_uses_neither(struct fixture *fixture)
{
	RUN_UNTIL(fixture, refusals_of(fixture).count == 4 || status_of(fixture).maps > 0);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).maps, 0);
}

static void without_a_record_the_administrator_chooses(void **state)
{
	const struct manager_lun lun = { .target = FIXTURE_TARGET, .lun = 1 };
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	add_lun(fixture, 1);
	log_in_twice(fixture);
	assert_uses_neither(fixture);
	assert_int_equal(manager_lun_attach(fixture->manager, &lun, 0, 5000, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	assert_int_equal(result.code, 0);
	assert_uses(fixture, 1, 2);
	fixture->luns[1].present = false; /* LUN 0 is now known to be a clone */
	rescan(fixture, 0);
	RUN_UNTIL(fixture, status_of(fixture).paths == 2);
	fixture_run(fixture, NULL);
	assert_int_equal(published_paths(fixture), 0);
}

static void a_clone_is_noticed_although_its_local_designator_differs(void **state)
{
	struct fixture *fixture = *state;

	add_lun(fixture, 1);
	fixture->luns[0].local_naa = 1;
	fixture->luns[1].local_naa = 2;
	log_in_twice(fixture);
	assert_uses_neither(fixture);
}

static void a_lun_gets_no_map_before_a_slower_one_has_responded(void **state)
{
	struct fixture *fixture = *state;

	add_lun(fixture, 1);
	fixture->luns[1].busy_commands = 6;
	log_in_twice(fixture);
	assert_uses_neither(fixture);
}

static void the_remaining_lun_is_used_when_the_other_is_unmapped(void **state)
{
	struct fixture *fixture = *state;

	add_lun(fixture, 1);
	log_in_twice(fixture);
	assert_uses_neither(fixture);
	fixture->luns[0].present = false;
	rescan(fixture, 0);
	assert_uses(fixture, 1, 0);
}

static void a_lun_that_is_renumbered_and_cloned_at_once_is_not_followed(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	take_down(fixture, 1);
	take_down(fixture, 2);
	renumber(fixture, 0, 3);
	add_lun(fixture, 2);
	bring_up(fixture, 1);
	bring_up(fixture, 2);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 4 || paths_at(fixture, 2) > 0);
	assert_int_equal(paths_at(fixture, 2) + paths_at(fixture, 3), 0);
}

static void the_stored_lun_is_used_instead_of_a_lower_one(void **state)
{
	struct fixture *fixture = *state;

	renumber(fixture, 0, 2);
	log_in_twice(fixture);
	add_lun(fixture, 1);
	memset(fixture->maps, 0,
	       sizeof(fixture->maps)); /* only the state database has the number */
	fixture->luns[2].busy_commands = 6;
	fixture_restart(fixture);
	fixture_run(fixture, has_two_up);
	rescan(fixture, 0);
	assert_uses(fixture, 2, 2);
}

static void the_lun_in_the_kernel_table_is_used_if_none_is_stored(void **state)
{
	struct fixture *fixture = *state;

	renumber(fixture, 0, 2);
	log_in_twice(fixture);
	add_lun(fixture, 1);
	rescan(fixture, 0);
	fixture_restart_changed(fixture, "DELETE FROM map_luns");
	assert_uses(fixture, 2, 2);
}

static void a_clone_does_not_replace_a_missing_original(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	add_lun(fixture, 1);
	rescan(fixture, 0);
	assert_uses(fixture, 0, 2);
	fixture->luns[0].present = false;
	rescan(fixture, 0);
	RUN_UNTIL(fixture, status_of(fixture).paths == 2);
	fixture_run(fixture, NULL);
	assert_int_equal(published_paths(fixture), 0);
	fixture_restart(fixture);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 2 || published_paths(fixture) > 0);
	assert_int_equal(published_paths(fixture), 0);
	add_lun(fixture, 0);
	rescan(fixture, 0);
	assert_uses(fixture, 0, 2);
}

static void a_clone_is_used_after_the_map_is_deleted(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	struct manager_reply reply;

	log_in_and_add_clone(fixture);
	assert_uses(fixture, 0, 2);
	fixture->luns[0].present = false;
	rescan(fixture, 0);
	RUN_UNTIL(fixture, status_of(fixture).maps == 0);
	reply = fixture_reply(&result);
	assert_int_equal(manager_map_purge(fixture->manager, "mpath0", false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	rescan(fixture, 0);
	assert_uses(fixture, 1, 0);
}

static void a_session_that_presents_only_the_clone_is_kept_out(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[1].hidden_luns = 1U << 1;
	fixture->views[2].hidden_luns = 1U << 0;
	log_in_twice(fixture);
	add_lun(fixture, 1);
	rescan(fixture, 2);
	RUN_UNTIL(fixture, published_paths(fixture) == 2); /* nothing suggests a clone yet */
	fixture->views[1].hidden_luns = 0;
	rescan(fixture, 1);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 2 && published_paths(fixture) == 1);
	assert_int_equal(paths_at(fixture, 0), 1);
}

static void a_session_changes_to_the_lun_of_the_other_sessions(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[1].hidden_luns = 1U << 1;
	fixture->views[2].hidden_luns = 1U << 0;
	log_in_twice(fixture);
	add_lun(fixture, 1);
	rescan(fixture, 2);
	fixture->views[2].hidden_luns = 0;
	rescan(fixture, 2);
	assert_uses(fixture, 0, 1);
}

static void the_configuration_can_allow_both_luns(void **state)
{
	struct fixture *fixture = *state;

	log_in_and_add_clone(fixture);
	assert_uses(fixture, 0, 2);
	configure(fixture, "[map]\nallow-duplicate-luns = yes\n");
	RUN_UNTIL(fixture, published_paths(fixture) == 4);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void ports_of_other_transports_use_the_same_lun(void **state)
{
	struct fixture *fixture = *state;

	renumber(fixture, 0, 1);
	add_lun(fixture, 2);
	fixture_hotplug_port(fixture, 11, "2:0:0", 1U << 1 | 1U << 2);
	fixture_hotplug_port(fixture, 12, "3:0:0", 1U << 1 | 1U << 2);
	fixture_run(fixture, NULL);
	assert_int_equal(status_of(fixture).maps, 0);
	fixture_hotplug_port(fixture, 13, "4:0:0", 1U << 2);
	RUN_UNTIL(fixture, status_of(fixture).maps == 1);
	rescan(fixture, 0);
	RUN_UNTIL(fixture, paths_at(fixture, 2) == 3);
	assert_int_equal(published_paths(fixture), 3);
}

/* ---- healthy systems ---- */

static void portals_may_use_different_numbers(void **state)
{
	struct fixture *fixture = *state;

	add_lun(fixture, 5);
	fixture->views[1].hidden_luns = 1U << 5;
	fixture->views[2].hidden_luns = 1U << 0;
	log_in_twice(fixture);
	RUN_UNTIL(fixture, paths_at(fixture, 0) == 1 && paths_at(fixture, 5) == 1);
	fixture_restart(fixture);
	RUN_UNTIL(fixture, paths_at(fixture, 0) == 1 && paths_at(fixture, 5) == 1);
	assert_int_equal(events_named(fixture, "lun-skipped"), 0);
}

static void targets_may_use_different_numbers(void **state)
{
	struct fixture *fixture = *state;

	add_lun(fixture, 5);
	fixture->views[1].hidden_luns = 1U << 5;
	fixture->views[2].hidden_luns = 1U << 0;
	log_in(fixture, ALPHA, 0, NULL);
	log_in(fixture, BETA, 1, NULL);
	RUN_UNTIL(fixture, paths_at(fixture, 0) == 1 && paths_at(fixture, 5) == 1);
	assert_int_equal(events_named(fixture, "lun-skipped"), 0);
}

static void a_renumbered_lun_is_followed_and_stored(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	renumber(fixture, 0, 3);
	rescan(fixture, 0);
	assert_uses(fixture, 3, 0);
	assert_int_equal(events_named(fixture, "lun-skipped"), 0);
	add_lun(fixture, 0); /* a clone gets the old number */
	fixture_restart(fixture);
	fixture_run(fixture, has_two_up);
	rescan(fixture, 0);
	assert_uses(fixture, 3, 2);
}

static void a_lun_that_was_renumbered_during_an_outage_is_followed(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	take_down(fixture, 1);
	take_down(fixture, 2);
	renumber(fixture, 0, 3);
	bring_up(fixture, 1);
	bring_up(fixture, 2);
	assert_uses(fixture, 3, 0);
}

/* The old path still has the WWID until it is checked, which must not count as a clone. */
static void a_lun_that_moves_without_notice_is_followed(void **state)
{
	struct fixture *fixture = *state;

	configure(fixture, "[session]\nscan-interval = 100ms\n[map]\nverify-interval = 0\n");
	fixture->luns[0].naa = 7; /* LUN 0 is checked before each scan, so another LUN must move */
	add_lun(fixture, 2);
	log_in_twice(fixture);
	add_lun(fixture, 3);
	fixture->luns[2].naa = 9;
	RUN_UNTIL(fixture, status_of(fixture).maps_ok == 3 && status_of(fixture).paths_usable == 6);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void renumbering_is_followed_again_after_the_clone_is_unmapped(void **state)
{
	struct fixture *fixture = *state;

	log_in_and_add_clone(fixture);
	assert_uses(fixture, 0, 2);
	fixture->luns[1].present = false;
	rescan(fixture, 0);
	assert_uses(fixture, 0, 0);
	renumber(fixture, 0, 3);
	rescan(fixture, 0);
	assert_uses(fixture, 3, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(a_later_clone_is_reported_once),
		BOTH_PLANES(without_a_record_the_administrator_chooses),
		BOTH_PLANES(a_clone_is_noticed_although_its_local_designator_differs),
		BOTH_PLANES(a_lun_gets_no_map_before_a_slower_one_has_responded),
		BOTH_PLANES(the_remaining_lun_is_used_when_the_other_is_unmapped),
		BOTH_PLANES(a_lun_that_is_renumbered_and_cloned_at_once_is_not_followed),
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
