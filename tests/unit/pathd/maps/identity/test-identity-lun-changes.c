/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A LUN that returns with another size or other identifiers while its map is in use. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "unit/pathd/store/full-disk.h"
#include "unit/pathd/manager/manager-fixture-planes.h"

#define FULL 2048 /* blocks of the fixture's LUN */
#define TGT_DEFAULT "IET     00010001"

static void log_in_and_open(struct fixture *fixture)
{
	fixture->portals_listed = 2;
	fixture_log_in(fixture, &persistent);
	fixture_run(fixture, NULL);
	fixture->kernel.users = 1;
	fixture->kernel.used_map = fixture_map(fixture, "mpath0")->id;
	fixture->events->map_clients(fixture->manager, fixture->kernel.used_map, 1);
}

/* Gives the LUN identifiers like those of tgt: @t10, and no globally unique designator. */
static void use_t10(struct fixture *fixture, const char *t10)
{
	fixture->luns[0].unregistered = true;
	fixture->luns[0].t10 = t10;
}

static size_t usable(struct fixture *fixture)
{
	return fixture_map(fixture, "mpath0")->path_count;
}

/* Removes the LUN from the target, and returns its settings. */
static struct fixture_lun unmap(struct fixture *fixture)
{
	const struct fixture_lun lun = fixture->luns[0];

	fixture->luns[0].present = false;
	rescan(fixture, 0);
	RUN_UNTIL(fixture, status_of(fixture).paths == 0 && usable(fixture) == 0);
	return lun;
}

static void present(struct fixture *fixture, unsigned int number, struct fixture_lun lun)
{
	fixture->luns[number] = lun;
	rescan(fixture, 0);
	fixture_run(fixture, NULL);
}

static void present_with_size(struct fixture *fixture, uint64_t blocks)
{
	struct fixture_lun lun = unmap(fixture);

	lun.blocks = blocks;
	present(fixture, 0, lun);
}

static void assert_used(struct fixture *fixture, uint64_t blocks)
{
	RUN_UNTIL(fixture, usable(fixture) == 2);
	assert_int_equal(fixture_map(fixture, "mpath0")->lun.capacity_blocks, blocks);
	assert_int_equal(refusals_of(fixture).count, 0);
	assert_int_equal(status_of(fixture).maps, 1);
}

static void assert_refused(struct fixture *fixture)
{
	RUN_UNTIL(fixture, refusals_of(fixture).count == 2);
	fixture_run(fixture, NULL);
	assert_int_equal(usable(fixture), 0);
	assert_int_equal(fixture_map(fixture, "mpath0")->lun.capacity_blocks, FULL);
	assert_int_equal(events_named(fixture, "lun-identity-accepted"), 0);
}

static void reconnect_all(struct fixture *fixture)
{
	take_down(fixture, 1);
	take_down(fixture, 2);
	bring_up(fixture, 1);
	bring_up(fixture, 2);
}

/* ---- size ---- */

static void larger_lun_with_a_globally_unique_wwid_was_resized(void **state)
{
	log_in_and_open(*state);
	present_with_size(*state, 2 * FULL);
	assert_used(*state, 2 * FULL);
}

static void larger_lun_with_a_configured_t10_id_was_resized(void **state)
{
	use_t10(*state, "volume-0001");
	log_in_and_open(*state);
	present_with_size(*state, 2 * FULL);
	assert_used(*state, 2 * FULL);
}

static void larger_lun_with_a_default_identity_is_refused(void **state)
{
	use_t10(*state, TGT_DEFAULT);
	log_in_and_open(*state);
	present_with_size(*state, 2 * FULL);
	assert_refused(*state);
}

static void smaller_lun_is_refused(void **state)
{
	log_in_and_open(*state);
	present_with_size(*state, FULL - 1);
	assert_refused(*state);
}

static void larger_clone_is_refused_after_its_original_is_unmapped(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_lun clone = fixture->luns[0];

	log_in_and_open(fixture);
	clone.blocks = 2 * FULL;
	present(fixture, 1, clone);
	rescan(fixture, 0);
	fixture->luns[0].present = false;
	rescan(fixture, 0);
	rescan(fixture, 0);
	assert_refused(fixture);
}

/* ---- weak designators ---- */

static void weak_designator_may_change_during_an_outage(void **state)
{
	struct fixture *fixture = *state;
	uint32_t path_id;

	fixture->luns[0].local_naa = 1;
	log_in_and_open(fixture);
	path_id = fixture_map_path(fixture_map(fixture, NULL), 1)->path_id;
	fixture->luns[0].local_naa = 2;
	reconnect_all(fixture);
	assert_used(fixture, FULL);
	/* A new path could not confirm the write drain of the old one. */
	assert_int_equal(fixture_map_path(fixture_map(fixture, NULL), 1)->path_id, path_id);
	assert_int_equal(events_named(fixture, "lun-identity-accepted"), 1);
}

static void weak_designator_may_change_while_the_lun_is_unmapped(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_lun lun;

	fixture->luns[0].local_naa = 1;
	log_in_and_open(fixture);
	lun = unmap(fixture);
	lun.local_naa = 2;
	present(fixture, 0, lun);
	assert_used(fixture, FULL);
	assert_int_equal(events_named(fixture, "lun-identity-accepted"), 1);
}

static void weak_designator_of_a_default_identity_must_not_change(void **state)
{
	struct fixture *fixture = *state;

	use_t10(fixture, TGT_DEFAULT);
	fixture->luns[0].local_naa = 1;
	log_in_and_open(fixture);
	fixture->luns[0].local_naa = 2;
	reconnect_all(fixture);
	assert_refused(fixture);
}

static void weak_designator_must_not_change_with_the_lun_number(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_lun lun;

	fixture->luns[0].local_naa = 1;
	log_in_and_open(fixture);
	lun = unmap(fixture);
	lun.local_naa = 2;
	present(fixture, 1, lun);
	assert_refused(fixture);
}

static void weak_designator_must_not_change_with_the_target(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_lun lun;

	fixture->luns[0].local_naa = 1;
	log_in_and_open(fixture);
	lun = unmap(fixture);
	take_down(fixture, 1);
	take_down(fixture, 2);
	lun.local_naa = 2;
	fixture->luns[0] = lun;
	log_in(fixture, ALPHA, 2, NULL);
	log_in(fixture, BETA, 3, NULL);
	assert_refused(fixture);
}

static void weak_designator_must_not_change_after_a_clone_was_seen(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].local_naa = 1;
	log_in_and_open(fixture);
	present(fixture, 1, fixture->luns[0]);
	rescan(fixture, 0);
	fixture->luns[1].present = false;
	fixture->luns[0].local_naa = 2;
	reconnect_all(fixture);
	assert_refused(fixture);
}

static void new_path_must_agree_with_a_working_path(void **state)
{
	struct fixture *fixture = *state;

	use_t10(fixture, "volume-0001");
	fixture->luns[0].local_naa = 1;
	fixture->views[2].hidden_luns = 1;
	log_in_and_open(fixture);
	fixture->luns[0].local_naa = 2;
	fixture->views[2].hidden_luns = 0;
	rescan(fixture, 2);
	assert_int_equal(refusals_of(fixture).count, 1);
	assert_null(fixture_map_path(fixture_map(fixture, NULL), 2));
	rescan(fixture, 1);
	assert_used(fixture, FULL);
}

static void serial_number_and_product_may_change_with_a_registered_naa(void **state)
{
	struct fixture *fixture = *state;

	log_in_and_open(fixture);
	fixture->luns[0].serial = 'X';
	fixture->luns[0].product = "NEW DISK        ";
	reconnect_all(fixture);
	assert_used(fixture, FULL);
	assert_int_equal(events_named(fixture, "lun-identity-accepted"), 2);
}

static void new_serial_number_does_not_excuse_a_smaller_lun(void **state)
{
	struct fixture *fixture = *state;

	log_in_and_open(fixture);
	fixture->luns[0].serial = 'X';
	present_with_size(fixture, FULL - 1);
	assert_refused(fixture);
}

static void upgraded_controller_joins_one_with_the_old_names(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[2].hidden_luns = 1;
	log_in_and_open(fixture);
	fixture->luns[0].serial = 'X';
	fixture->luns[0].product = "NEW DISK        ";
	fixture->views[2].hidden_luns = 0;
	rescan(fixture, 2);
	assert_used(fixture, FULL);
}

static void changed_serial_number_is_refused(void **state)
{
	struct fixture *fixture = *state;

	use_t10(fixture, "volume-0001");
	log_in_and_open(fixture);
	fixture->luns[0].serial = 'X';
	reconnect_all(fixture);
	assert_refused(fixture);
}

/* ---- volumes with the same T10 vendor ID ---- */

static struct fixture_lun volume(uint8_t naa)
{
	return (struct fixture_lun){
		.present = true, .naa = naa, .t10 = "EXAMPLE same", .blocks = FULL
	};
}

static bool has_paths_at(struct fixture *fixture, const char *name, uint64_t lun)
{
	const struct fixture_map *map = fixture_map(fixture, name);

	return map && map->id != 0 && map->path_count == 2 && map->paths[0].lun == lun << 48 &&
	       map->paths[1].lun == lun << 48;
}

static void assert_volumes_at(struct fixture *fixture, uint64_t first, uint64_t second)
{
	RUN_UNTIL(fixture, has_paths_at(fixture, "mpath0", first) &&
				   has_paths_at(fixture, "mpath1", second));
	fixture_run(fixture, NULL);
	assert_int_equal(refusals_of(fixture).count, 0);
	assert_int_equal(status_of(fixture).maps, 2);
}

static void log_in_to_two_volumes(struct fixture *fixture)
{
	fixture->luns[0] = volume(1);
	fixture->luns[1] = volume(2);
	log_in_and_open(fixture);
	assert_volumes_at(fixture, 0, 1);
}

static void volumes_with_one_t10_id_keep_their_maps_after_restarts(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_two_volumes(fixture);
	fixture_restart(fixture);
	assert_volumes_at(fixture, 0, 1);
	fixture->luns[0] = volume(2);
	fixture->luns[1] = volume(1);
	fixture_restart(fixture);
	assert_volumes_at(fixture, 1, 0);
}

static void volumes_with_one_t10_id_may_swap_their_numbers(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_two_volumes(fixture);
	fixture->luns[0] = volume(2);
	fixture->luns[1] = volume(1);
	reconnect_all(fixture);
	assert_volumes_at(fixture, 1, 0);
}

static void other_naa_with_the_t10_id_and_number_of_a_map_is_refused(void **state)
{
	struct fixture *fixture = *state;

	log_in_to_two_volumes(fixture);
	fixture->luns[0] = volume(3);
	reconnect_all(fixture);
	assert_refused(fixture);
	RUN_UNTIL(fixture, has_paths_at(fixture, "mpath1", 1));
}

static void same_t10_id_is_refused_unless_both_naas_are_globally_unique(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_lun other = volume(2);

	fixture->luns[0] = volume(1);
	log_in_and_open(fixture);
	other.unregistered = true;
	present(fixture, 1, other);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 2);
	assert_int_equal(status_of(fixture).maps, 1);
}

/* ---- pathctl map accept ---- */

#define NEW_WWID "360253850000000000000000000000002"

static int accept_lun(struct fixture *fixture, const char *wwid)
{
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_map_accept(fixture->manager, "mpath0", wwid, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	return result.code;
}

static void change_wwid(struct fixture *fixture)
{
	fixture->luns[0].naa = 2;
	reconnect_all(fixture);
	RUN_UNTIL(fixture, fixture_map(fixture, "mpath1") && status_of(fixture).paths_usable == 2);
	fixture_run(fixture, NULL);
}

static void new_serial_number_and_size_can_be_accepted(void **state)
{
	struct fixture *fixture = *state;

	use_t10(fixture, "volume-0001");
	log_in_and_open(fixture);
	assert_int_equal(accept_lun(fixture, NULL), 0);
	fixture->luns[0].serial = 'X';
	present_with_size(fixture, 2 * FULL);
	assert_refused(fixture);
	assert_int_equal(accept_lun(fixture, NULL), 0);
	assert_used(fixture, 2 * FULL);
	assert_int_equal(events_named(fixture, "lun-identity-accepted"), 1);
}

static void new_wwid_can_be_accepted_permanently(void **state)
{
	struct fixture *fixture = *state;

	log_in_and_open(fixture);
	change_wwid(fixture);
	assert_int_equal(accept_lun(fixture, NULL), -EINVAL);
	assert_int_equal(accept_lun(fixture, "36001"), -EINVAL);
	assert_int_equal(usable(fixture), 0);
	assert_int_equal(accept_lun(fixture, NEW_WWID), 0);
	assert_used(fixture, FULL);
	/* The old WWID is now another volume, which must not get the map. */
	fixture->luns[1] = fixture->luns[0];
	fixture->luns[1].naa = 1;
	fixture_restart(fixture);
	RUN_UNTIL(fixture, status_of(fixture).maps == 2 && status_of(fixture).paths_usable == 4);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture_map(fixture, "mpath0")->paths[0].lun, 0);
	assert_null(fixture_map(fixture, "mpath1"));
}

static void new_wwid_is_not_accepted_unless_it_is_stored(void **state)
{
	struct fixture *fixture = *state;
	int code;

	log_in_and_open(fixture);
	change_wwid(fixture);
	set_disk_full(true);
	code = accept_lun(fixture, NEW_WWID);
	set_disk_full(false);
	assert_int_equal(code, -EIO);
	RUN_UNTIL(fixture, fixture_map(fixture, "mpath1"));
	assert_int_equal(usable(fixture), 0);
	assert_int_equal(events_named(fixture, "state-not-stored"), 0);
}

static void replace_lun(struct fixture *fixture, uint64_t naa)
{
	fixture->luns[0].present = false;
	rescan(fixture, 0);
	RUN_UNTIL(fixture, status_of(fixture).paths == 0);
	present(fixture, 0, (struct fixture_lun){ .present = true, .naa = naa, .blocks = FULL });
}

static void number_of_stored_maps_of_a_target_is_limited(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	fixture->config->claim.max_maps_per_target = 2;
	fixture->portals_listed = 2;
	fixture_log_in(fixture, &persistent);
	replace_lun(fixture, 2);
	RUN_UNTIL(fixture, fixture_map(fixture, "mpath1"));
	replace_lun(fixture, 3);
	RUN_UNTIL(fixture, events_named(fixture, "lun-skipped") > 0);
	assert_int_equal(status_of(fixture).maps, 0);
	replace_lun(fixture, 1); /* a known WWID still gets its map */
	RUN_UNTIL(fixture, fixture_map(fixture, "mpath0"));
	assert_int_equal(manager_map_purge(fixture->manager, "mpath1", false, &reply, NULL), 0);
	fixture_wait(fixture, &result);
	replace_lun(fixture, 3);
	RUN_UNTIL(fixture, fixture_map(fixture, "mpath2"));
}

static void lun_whose_new_map_is_in_use_is_not_accepted(void **state)
{
	struct fixture *fixture = *state;

	log_in_and_open(fixture);
	change_wwid(fixture);
	fixture->kernel.used_map = 0;
	fixture->kernel.map_in_use = true;
	fixture->events->map_clients(fixture->manager, fixture_map(fixture, "mpath1")->id, 1);
	assert_int_equal(accept_lun(fixture, NEW_WWID), -EBUSY);
	assert_int_equal(usable(fixture), 0);
	assert_int_equal(fixture_map(fixture, "mpath1")->path_count, 2);
}

static void smaller_or_missing_lun_is_not_accepted(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_lun lun;

	log_in_and_open(fixture);
	lun = unmap(fixture);
	assert_int_equal(accept_lun(fixture, NULL), -ENOENT);
	lun.blocks = FULL - 1;
	present(fixture, 0, lun);
	assert_int_equal(accept_lun(fixture, NULL), -EMEDIUMTYPE);
	assert_refused(fixture);
}

static void lun_is_not_accepted_while_the_old_one_is_reachable(void **state)
{
	struct fixture *fixture = *state;

	use_t10(fixture, "volume-0001");
	fixture->views[2].hidden_luns = 1;
	log_in_and_open(fixture);
	fixture->views[2].hidden_luns = 0;
	fixture->luns[0].serial = 'X';
	rescan(fixture, 2);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 1);
	fixture->luns[0].serial = 0;
	assert_int_equal(accept_lun(fixture, NULL), -EBUSY);
}

static void lun_is_not_accepted_if_the_sessions_disagree(void **state)
{
	struct fixture *fixture = *state;
	struct fixture_lun lun;

	use_t10(fixture, "volume-0001");
	log_in_and_open(fixture);
	lun = unmap(fixture);
	lun.serial = 'X';
	fixture->views[2].blocks = 2 * FULL;
	present(fixture, 0, lun);
	assert_int_equal(accept_lun(fixture, NULL), -EUCLEAN);
}

static void old_lun_does_not_return_to_the_map_after_an_acceptance(void **state)
{
	struct fixture *fixture = *state;

	use_t10(fixture, "volume-0001");
	log_in_and_open(fixture);
	take_down(fixture, 2);
	fixture->luns[0].serial = 'X';
	rescan(fixture, 1);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 1);
	assert_int_equal(accept_lun(fixture, NULL), 0);
	RUN_UNTIL(fixture, usable(fixture) == 1);
	fixture->luns[0].serial = 0;
	bring_up(fixture, 2);
	assert_null(fixture_map_path(fixture_map(fixture, "mpath0"), 2));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(larger_lun_with_a_globally_unique_wwid_was_resized),
		BOTH_PLANES(larger_lun_with_a_configured_t10_id_was_resized),
		BOTH_PLANES(larger_lun_with_a_default_identity_is_refused),
		BOTH_PLANES(smaller_lun_is_refused),
		BOTH_PLANES(larger_clone_is_refused_after_its_original_is_unmapped),
		BOTH_PLANES(weak_designator_may_change_during_an_outage),
		BOTH_PLANES(weak_designator_may_change_while_the_lun_is_unmapped),
		BOTH_PLANES(weak_designator_of_a_default_identity_must_not_change),
		BOTH_PLANES(weak_designator_must_not_change_with_the_lun_number),
		BOTH_PLANES(weak_designator_must_not_change_with_the_target),
		BOTH_PLANES(weak_designator_must_not_change_after_a_clone_was_seen),
		BOTH_PLANES(new_path_must_agree_with_a_working_path),
		BOTH_PLANES(serial_number_and_product_may_change_with_a_registered_naa),
		BOTH_PLANES(new_serial_number_does_not_excuse_a_smaller_lun),
		BOTH_PLANES(upgraded_controller_joins_one_with_the_old_names),
		BOTH_PLANES(changed_serial_number_is_refused),
		BOTH_PLANES(volumes_with_one_t10_id_keep_their_maps_after_restarts),
		BOTH_PLANES(volumes_with_one_t10_id_may_swap_their_numbers),
		BOTH_PLANES(other_naa_with_the_t10_id_and_number_of_a_map_is_refused),
		BOTH_PLANES(same_t10_id_is_refused_unless_both_naas_are_globally_unique),
		BOTH_PLANES(new_serial_number_and_size_can_be_accepted),
		BOTH_PLANES(new_wwid_can_be_accepted_permanently),
		BOTH_PLANES(new_wwid_is_not_accepted_unless_it_is_stored),
		BOTH_PLANES(number_of_stored_maps_of_a_target_is_limited),
		BOTH_PLANES(lun_whose_new_map_is_in_use_is_not_accepted),
		BOTH_PLANES(smaller_or_missing_lun_is_not_accepted),
		BOTH_PLANES(lun_is_not_accepted_while_the_old_one_is_reachable),
		BOTH_PLANES(lun_is_not_accepted_if_the_sessions_disagree),
		BOTH_PLANES(old_lun_does_not_return_to_the_map_after_an_acceptance),
	};

	return cmocka_run_group_tests_name("manager LUN changes", tests, NULL, NULL);
}
