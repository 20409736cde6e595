/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests of "join = verified": a new target joins a map only after a temporary probe key has shown
 * that it presents the same logical unit.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "manager-fixture-reserve.h"
#include "manager-fixture-arrays.h"

static const char verify_config[] = "[map]\njoin = verified\n";

static struct fixture_reserve *reserve;

static int set_up_verify(void **state)
{
	reserve = fixture_reserve_new(SIM_LIO);
	configure(reserve->fixture, verify_config);
	return 0;
}

static int tear_down_verify(void **state)
{
	fixture_reserve_free(reserve);
	return 0;
}

static bool map_has_two_paths(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) && fixture_map(fixture, NULL)->path_count == 2;
}

static bool three_paths_joined(struct fixture *fixture)
{
	return fixture_map(fixture, NULL) && fixture_map(fixture, NULL)->path_count == 3;
}

static bool one_is_refused(struct fixture *fixture)
{
	return refusals_of(fixture).count == 1;
}

static size_t keys(void)
{
	return reserve->luns[0].registration_count;
}

/* The result is stored, so the verification is not repeated after a restart. */
static void new_target_is_verified_only_once(void **state)
{
	struct fixture *fixture = reserve->fixture;

	log_in(fixture, ALPHA, 0, &persistent);
	assert_int_equal(reserve->changes, 0);
	log_in(fixture, BETA, 1, &persistent);
	fixture_run(fixture, map_has_two_paths);
	assert_int_equal(reserve->changes, 2);
	assert_int_equal(keys(), 0);
	assert_int_equal(refusals_of(fixture).count, 0);
	fixture_restart(fixture);
	fixture_run(fixture, map_has_two_paths);
	assert_int_equal(reserve->changes, 2);
}

static void other_lun_with_duplicate_wwid_is_refused(void **state)
{
	struct fixture *fixture = reserve->fixture;

	reserve->luns[0].quirks |= SIM_SPLIT_CONTROLLERS;
	log_in(fixture, ALPHA, 0, &persistent);
	log_in(fixture, BETA, 1, &persistent);
	fixture_run(fixture, one_is_refused);
	assert_string_equal(search(fixture, BETA).map, "");
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
	assert_non_null(
		strstr(refusals_of(fixture).reason, "not visible on the map's existing path"));
	assert_non_null(strstr(refusals_of(fixture).hint, "same-array"));
	assert_int_equal(keys(), 0);
	configure(fixture, "[map]\njoin = verified\n[claim]\nsame-array = " ALPHA " " BETA "\n");
	fixture_run(fixture, map_has_two_paths);
	assert_int_equal(refusals_of(fixture).count, 0);
}

/* An unverified target does not get the map by logging in first, either. */
static void new_target_waits_for_a_verified_path(void **state)
{
	struct fixture *fixture = reserve->fixture;

	log_in(fixture, ALPHA, 0, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_restart(fixture);
	log_in(fixture, BETA, 1, &persistent);
	fixture_run(fixture, one_is_refused);
	assert_null(fixture_map(fixture, NULL));
	assert_non_null(strstr(refusals_of(fixture).reason, "no working path to compare it with"));
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, map_has_two_paths);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void sessions_of_one_target_need_one_probe_key(void **state)
{
	struct fixture *fixture = reserve->fixture;

	log_in(fixture, ALPHA, 0, &persistent);
	log_in(fixture, BETA, 1, &persistent);
	log_in(fixture, BETA, 2, &persistent);
	fixture_run(fixture, three_paths_joined);
	reserve->changes = 0;
	fixture_restart_changed(fixture, "DELETE FROM map_targets WHERE target_name = '" BETA "'");
	fixture_run(fixture, has_three_up);
	fixture_run(fixture, three_paths_joined);
	assert_int_equal(reserve->changes, 2);
}

static bool pr_out_is_held(struct fixture *fixture)
{
	return reserve->held > 0;
}

static void probe_key_is_removed_after_connection_loss(void **state)
{
	struct fixture *fixture = reserve->fixture;

	log_in(fixture, ALPHA, 0, &persistent);
	reserve->hold = true;
	log_in(fixture, BETA, 1, &persistent);
	fixture_run(fixture, pr_out_is_held);
	fixture_reserve_pass_one(reserve); /* execute REGISTER; the unregistration is never sent */
	fixture_run(fixture, pr_out_is_held);
	while (keys() == 0 || reserve->held == 0)
		assert_true(sd_event_run(fixture->event, 10000) >= 0);
	fixture_lose(fixture, 2, PLANE_DOWN_RESET);
	fixture_reserve_resume(reserve);
	fixture_run(fixture, has_two_up);
	fixture_run(fixture, map_has_two_paths);
	assert_int_equal(keys(), 0);
}

/* The map exists, but has no usable path through which to read the probe key. */
static void verification_is_retried_when_a_path_recovers(void **state)
{
	struct fixture *fixture = reserve->fixture;

	log_in(fixture, ALPHA, 0, &persistent);
	fixture->portals[0].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	log_in(fixture, BETA, 1, &persistent);
	fixture_run(fixture, one_is_refused);
	assert_non_null(strstr(refusals_of(fixture).hint, "will retry"));
	assert_int_equal(reserve->changes, 0);
	fixture->portals[0].behavior = FIXTURE_PORTAL_ACCEPTS;
	fixture_run(fixture, map_has_two_paths);
	assert_int_equal(refusals_of(fixture).count, 0);
	assert_int_equal(keys(), 0);
}

static void lun_with_reservations_needs_no_probe_key(void **state)
{
	struct fixture *fixture = reserve->fixture;

	configure(
		fixture,
		"[map]\njoin = verified\nreservation = yes\n[reservation]\nuse = yes\ncluster-id = aabbccccbbaa\n"
		"node-id = 1\n");
	log_in(fixture, ALPHA, 0, &persistent);
	log_in(fixture, BETA, 1, &persistent);
	fixture_run(fixture, map_has_two_paths);
	assert_int_equal(sim_lun_count(&reserve->luns[0], fixture_node_key(1)), 2);
	assert_int_equal(keys(), 2);
	assert_int_equal(reserve->changes, 3); /* two registrations and the reservation */
}

static void a_second_lun_of_the_same_logical_unit_joins(void **state)
{
	struct fixture *fixture = reserve->fixture;

	reserve->one_logical_unit = true;
	fixture->luns[1] = fixture->luns[0];
	log_in(fixture, ALPHA, 0, &persistent);
	fixture_run(fixture, map_has_two_paths);
	assert_int_equal(reserve->changes, 2);
	assert_int_equal(keys(), 0);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void a_second_lun_that_is_a_clone_fails_verification(void **state)
{
	struct fixture *fixture = reserve->fixture;

	fixture->luns[1] = fixture->luns[0];
	log_in(fixture, ALPHA, 0, &persistent);
	fixture_run(fixture, one_is_refused);
	assert_string_equal(refusals_of(fixture).object, "path 1:1");
	assert_int_equal(reserve->changes, 2);
	assert_int_equal(reserve->luns[1].registration_count, 0);
	assert_int_equal(fixture_map(fixture, NULL)->path_count, 1);
}

#define VERIFY_TEST(function) \
	cmocka_unit_test_setup_teardown(function, set_up_verify, tear_down_verify)

int main(void)
{
	const struct CMUnitTest tests[] = {
		VERIFY_TEST(new_target_is_verified_only_once),
		VERIFY_TEST(other_lun_with_duplicate_wwid_is_refused),
		VERIFY_TEST(new_target_waits_for_a_verified_path),
		VERIFY_TEST(sessions_of_one_target_need_one_probe_key),
		VERIFY_TEST(probe_key_is_removed_after_connection_loss),
		VERIFY_TEST(verification_is_retried_when_a_path_recovers),
		VERIFY_TEST(lun_with_reservations_needs_no_probe_key),
		VERIFY_TEST(a_second_lun_of_the_same_logical_unit_joins),
		VERIFY_TEST(a_second_lun_that_is_a_clone_fails_verification),
	};

	return cmocka_run_group_tests_name("manager probe keys", tests, NULL, NULL);
}
