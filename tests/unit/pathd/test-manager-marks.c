/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of "join = proven": a new target joins a map only after a temporary probe key has shown
 * that it presents the same logical unit.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager-rig-reserve.h"
#include "manager-rig-storages.h"

static const char proven[] = "[map]\njoin = proven\n";

static struct rig_reserve *reserve;

static int set_up_marks(void **state)
{
	reserve = rig_reserve_new(SIM_LIO);
	configure(reserve->rig, proven);
	return 0;
}

static int tear_down_marks(void **state)
{
	rig_reserve_free(reserve);
	return 0;
}

static bool both_are_in(struct rig *rig)
{
	return rig_map(rig, NULL) && rig_map(rig, NULL)->path_count == 2;
}

static bool three_are_in(struct rig *rig)
{
	return rig_map(rig, NULL) && rig_map(rig, NULL)->path_count == 3;
}

static bool one_is_refused(struct rig *rig)
{
	return refusals_of(rig).count == 1;
}

static size_t keys(void)
{
	return reserve->units[0].registration_count;
}

/* The result is stored, so the verification is not repeated after a restart. */
static void a_new_target_leaves_a_mark_once(void **state)
{
	struct rig *rig = reserve->rig;

	log_in(rig, ALPHA, 0, &persistent);
	assert_int_equal(reserve->changes, 0);
	log_in(rig, BETA, 1, &persistent);
	rig_run(rig, both_are_in);
	assert_int_equal(reserve->changes, 2);
	assert_int_equal(keys(), 0);
	assert_int_equal(refusals_of(rig).count, 0);
	rig_restart(rig);
	rig_run(rig, both_are_in);
	assert_int_equal(reserve->changes, 2);
}

static void a_twin_of_the_unit_stays_out(void **state)
{
	struct rig *rig = reserve->rig;

	reserve->units[0].quirks |= SIM_HEADS_APART;
	log_in(rig, ALPHA, 0, &persistent);
	log_in(rig, BETA, 1, &persistent);
	rig_run(rig, one_is_refused);
	assert_string_equal(search(rig, BETA).map, "");
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
	assert_non_null(strstr(refusals_of(rig).reason, "not seen through the map's path"));
	assert_non_null(strstr(refusals_of(rig).hint, "same-storage"));
	assert_int_equal(keys(), 0);
	configure(rig, "[map]\njoin = proven\n[claim]\nsame-storage = " ALPHA " " BETA "\n");
	rig_run(rig, both_are_in);
	assert_int_equal(refusals_of(rig).count, 0);
}

/* An unverified target does not get the map by logging in first, either. */
static void a_new_target_waits_for_one_that_is_known(void **state)
{
	struct rig *rig = reserve->rig;

	log_in(rig, ALPHA, 0, &persistent);
	rig->portals[0].manner = RIG_REFUSES;
	rig_restart(rig);
	log_in(rig, BETA, 1, &persistent);
	rig_run(rig, one_is_refused);
	assert_null(rig_map(rig, NULL));
	assert_non_null(strstr(refusals_of(rig).reason, "none of its paths is there"));
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, both_are_in);
	assert_int_equal(refusals_of(rig).count, 0);
}

static void sessions_of_one_target_need_one_mark(void **state)
{
	struct rig *rig = reserve->rig;

	log_in(rig, ALPHA, 0, &persistent);
	log_in(rig, BETA, 1, &persistent);
	log_in(rig, BETA, 2, &persistent);
	rig_run(rig, three_are_in);
	reserve->changes = 0;
	rig_restart_changed(rig, "DELETE FROM map_targets WHERE target_name = '" BETA "'");
	rig_run(rig, has_three_up);
	rig_run(rig, three_are_in);
	assert_int_equal(reserve->changes, 2);
}

static bool a_change_is_held(struct rig *rig)
{
	return reserve->held > 0;
}

static void a_mark_survives_no_lost_connection(void **state)
{
	struct rig *rig = reserve->rig;

	log_in(rig, ALPHA, 0, &persistent);
	reserve->hold = true;
	log_in(rig, BETA, 1, &persistent);
	rig_run(rig, a_change_is_held);
	rig_reserve_pass_one(reserve); /* execute REGISTER; the unregistration is never sent */
	rig_run(rig, a_change_is_held);
	while (keys() == 0 || reserve->held == 0)
		assert_true(sd_event_run(rig->event, 10000) >= 0);
	rig_lose(rig, 2, PLANE_DOWN_RESET);
	rig_reserve_go_on(reserve);
	rig_run(rig, has_two_up);
	rig_run(rig, both_are_in);
	assert_int_equal(keys(), 0);
}

/* The map exists, but has no usable path through which to read the probe key. */
static void a_new_target_is_asked_again(void **state)
{
	struct rig *rig = reserve->rig;

	log_in(rig, ALPHA, 0, &persistent);
	rig->portals[0].manner = RIG_REFUSES;
	rig_lose(rig, 1, PLANE_DOWN_RESET);
	log_in(rig, BETA, 1, &persistent);
	rig_run(rig, one_is_refused);
	assert_non_null(strstr(refusals_of(rig).hint, "asked again"));
	assert_int_equal(reserve->changes, 0);
	rig->portals[0].manner = RIG_ANSWERS;
	rig_run(rig, both_are_in);
	assert_int_equal(refusals_of(rig).count, 0);
	assert_int_equal(keys(), 0);
}

static void a_protected_unit_needs_no_mark(void **state)
{
	struct rig *rig = reserve->rig;

	configure(rig, "[map]\njoin = proven\n[reservation]\nuse = yes\ncluster-id = aabbccccbbaa\n"
		       "node-id = 1\n");
	log_in(rig, ALPHA, 0, &persistent);
	log_in(rig, BETA, 1, &persistent);
	rig_run(rig, both_are_in);
	assert_int_equal(sim_unit_count(&reserve->units[0], rig_node_key(1)), 2);
	assert_int_equal(keys(), 2);
	assert_int_equal(reserve->changes, 3); /* two registrations and the reservation */
}

static void a_second_lun_of_the_same_logical_unit_joins(void **state)
{
	struct rig *rig = reserve->rig;

	reserve->one_logical_unit = true;
	rig->units[1] = rig->units[0];
	log_in(rig, ALPHA, 0, &persistent);
	rig_run(rig, both_are_in);
	assert_int_equal(reserve->changes, 2);
	assert_int_equal(keys(), 0);
	assert_int_equal(refusals_of(rig).count, 0);
}

static void a_second_lun_that_is_a_clone_fails_verification(void **state)
{
	struct rig *rig = reserve->rig;

	rig->units[1] = rig->units[0];
	log_in(rig, ALPHA, 0, &persistent);
	rig_run(rig, one_is_refused);
	assert_string_equal(refusals_of(rig).object, "path 1:1");
	assert_int_equal(reserve->changes, 2);
	assert_int_equal(reserve->units[1].registration_count, 0);
	assert_int_equal(rig_map(rig, NULL)->path_count, 1);
}

#define MARKS_ROW(function) cmocka_unit_test_setup_teardown(function, set_up_marks, tear_down_marks)

int main(void)
{
	const struct CMUnitTest tests[] = {
		MARKS_ROW(a_new_target_leaves_a_mark_once),
		MARKS_ROW(a_twin_of_the_unit_stays_out),
		MARKS_ROW(a_new_target_waits_for_one_that_is_known),
		MARKS_ROW(sessions_of_one_target_need_one_mark),
		MARKS_ROW(a_mark_survives_no_lost_connection),
		MARKS_ROW(a_new_target_is_asked_again),
		MARKS_ROW(a_protected_unit_needs_no_mark),
		MARKS_ROW(a_second_lun_of_the_same_logical_unit_joins),
		MARKS_ROW(a_second_lun_that_is_a_clone_fails_verification),
	};

	return cmocka_run_group_tests_name("manager marks", tests, NULL, NULL);
}
