/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Paths of one LUN that report different sizes, write protection or cache settings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager-fixture-planes.h"
#include "pathd/dsm-lun.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-sense.h"

#define FULL 2048 /* blocks of the fixture's LUN */
#define SMALL 1024
#define LARGE 4096

static const struct plane_lun *unit_of(struct rig *rig)
{
	return &rig_map(rig, NULL)->unit;
}

static void log_in_twice(struct rig *rig)
{
	rig->portals_listed = 2;
	rig_log_in(rig, &persistent);
	rig_run(rig, NULL);
}

static void reconnect(struct rig *rig, uint32_t session_id)
{
	take_down(rig, session_id);
	bring_up(rig, session_id);
}

static void assert_only_path_2_is_out(struct rig *rig)
{
	RUN_UNTIL(rig, refusals_of(rig).count == 1 && published_paths(rig) == 1);
	assert_string_equal(refusals_of(rig).object, "path 2:0");
	assert_int_equal(rig_map(rig, NULL)->paths[0].session_id, 1);
	assert_int_equal(rig_map(rig, NULL)->mismatched_count, 1);
	assert_int_equal(unit_of(rig)->capacity_blocks, FULL);
	assert_false(unit_of(rig)->read_only);
	assert_int_equal(status_of(rig).paths_usable, 1);
	assert_string_equal(rig_map_field(rig, "paths_usable"), "1");
	assert_string_equal(rig_map_field(rig, "state"), "degraded");
	assert_string_equal(rig_json_field(manager_describe_paths(rig->manager, NULL, 2),
					   "/0/usable"),
			    "false");
	assert_int_equal(events_named(rig, "path-mismatch"), 1);
}

static void assert_healthy(struct rig *rig)
{
	RUN_UNTIL(rig, published_paths(rig) == 2 && status_of(rig).maps_ok == 1);
	assert_int_equal(refusals_of(rig).count, 0);
	assert_int_equal(status_of(rig).paths_usable, 2);
}

static void set_alua_states(struct rig *rig, uint8_t first, uint8_t second)
{
	const struct rig_map *map = rig_map(rig, NULL);

	rig->alua_states[1] = first;
	rig->alua_states[2] = second;
	rig->events->path_io_result(rig->manager, map->id, map->paths[0].path_id,
				    map->paths[0].nexus,
				    dsm_classify_sense(SCSI_KEY_UNIT_ATTENTION, 0x2a, 0x06));
}

/* ---- write cache and FUA ---- */

static void flushes_are_sent_if_any_path_has_a_cache(void **state)
{
	struct rig *rig = *state;

	rig->views[2].write_through = true;
	log_in_twice(rig);
	assert_true(unit_of(rig)->write_cache);
	reconnect(rig, 2);
	assert_true(unit_of(rig)->write_cache);
	rig->views[1].write_through = true;
	reconnect(rig, 1);
	assert_false(unit_of(rig)->write_cache);
}

static void fua_is_used_only_if_all_paths_support_it(void **state)
{
	struct rig *rig = *state;

	rig->views[1].fua = true;
	log_in_twice(rig);
	assert_false(unit_of(rig)->fua);
	reconnect(rig, 1);
	assert_false(unit_of(rig)->fua);
	rig->views[2].fua = true;
	reconnect(rig, 2);
	assert_true(unit_of(rig)->fua);
}

/* ---- one path differs ---- */

static void a_path_that_returns_smaller_is_kept_out_until_it_grows(void **state)
{
	struct rig *rig = *state;

	configure(rig, "[map]\nverify-interval = 100\n");
	log_in_twice(rig);
	rig->views[2].blocks = SMALL;
	reconnect(rig, 2);
	assert_only_path_2_is_out(rig);
	rig->views[2].blocks = 0; /* without a unit attention */
	assert_healthy(rig);
}

static void a_write_protected_path_is_kept_out_until_it_is_writable(void **state)
{
	struct rig *rig = *state;

	configure(rig, "[map]\nverify-interval = 100\n");
	log_in_twice(rig);
	rig->views[2].write_protected = true;
	rescan(rig, 2);
	assert_only_path_2_is_out(rig);
	rig->views[2].write_protected = false;
	assert_healthy(rig);
}

static void the_first_path_does_not_decide(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	rig->views[2] = (struct rig_view){ .blocks = SMALL, .write_protected = true };
	take_down(rig, 1);
	memset(rig->maps, 0, sizeof(rig->maps)); /* the kernel has no table after a reboot */
	rig_restart(rig);
	RUN_UNTIL(rig, published_paths(rig) == 1);
	assert_int_equal(unit_of(rig)->capacity_blocks, SMALL);
	bring_up(rig, 1);
	RUN_UNTIL(rig, unit_of(rig)->capacity_blocks == FULL);
	assert_only_path_2_is_out(rig);
}

static void check_outage_of_the_good_path(struct rig *rig, struct rig_view bad)
{
	log_in_twice(rig);
	take_down(rig, 1);
	rig->views[2] = bad;
	reconnect(rig, 2);
	assert_int_equal(published_paths(rig), 0);
	assert_int_equal(unit_of(rig)->capacity_blocks, FULL);
	assert_false(unit_of(rig)->read_only);
	bring_up(rig, 1);
	assert_only_path_2_is_out(rig);
	take_down(rig, 1);
	assert_int_equal(published_paths(rig), 0);
	assert_int_equal(unit_of(rig)->capacity_blocks, FULL);
	assert_false(unit_of(rig)->read_only);
}

static void an_outage_of_the_full_size_path_does_not_shrink_the_map(void **state)
{
	check_outage_of_the_good_path(*state, (struct rig_view){ .blocks = SMALL });
}

static void an_outage_of_the_writable_path_does_not_make_the_map_read_only(void **state)
{
	check_outage_of_the_good_path(*state, (struct rig_view){ .write_protected = true });
}

static void disabling_the_full_size_path_lets_the_map_shrink(void **state)
{
	struct rig *rig = *state;
	uint32_t path_id;

	log_in_twice(rig);
	path_id = rig_map_path(rig_map(rig, NULL), 1)->path_id;
	rig->views[2].blocks = SMALL;
	reconnect(rig, 2);
	take_down(rig, 1);
	assert_int_equal(manager_path_fail(rig->manager, path_id, true, NULL), 0);
	RUN_UNTIL(rig, unit_of(rig)->capacity_blocks == SMALL && published_paths(rig) == 1);
}

static void a_restart_does_not_shrink_the_kernel_table(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	rig->views[2].blocks = SMALL;
	reconnect(rig, 2);
	take_down(rig, 1);
	rig_restart(rig);
	RUN_UNTIL(rig, refusals_of(rig).count == 1 || published_paths(rig) > 0);
	assert_int_equal(rig_map(rig, NULL)->blocks, FULL);
	bring_up(rig, 1);
	assert_only_path_2_is_out(rig);
}

/* ---- the whole LUN changes ---- */

static void a_change_of_all_paths_during_a_restart_is_followed(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	rig->units[0].blocks = SMALL;
	rig->views[1].write_protected = rig->views[2].write_protected = true;
	rig_restart(rig);
	assert_healthy(rig);
	assert_int_equal(unit_of(rig)->capacity_blocks, SMALL);
	assert_true(unit_of(rig)->read_only);
}

static void the_map_grows_with_its_last_path(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	rig->views[1].blocks = LARGE;
	reconnect(rig, 1);
	assert_healthy(rig);
	assert_int_equal(unit_of(rig)->capacity_blocks, FULL);
	rig->views[2].blocks = LARGE;
	rescan(rig, 2);
	RUN_UNTIL(rig, unit_of(rig)->capacity_blocks == LARGE);
	assert_healthy(rig);
	assert_int_equal(events_named(rig, "path-mismatch"), 0);
}

static void the_map_shrinks_with_its_last_path(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	rig->views[2].blocks = SMALL;
	rescan(rig, 2);
	assert_only_path_2_is_out(rig);
	rig->views[1].blocks = SMALL;
	rescan(rig, 1);
	RUN_UNTIL(rig, unit_of(rig)->capacity_blocks == SMALL);
	assert_healthy(rig);
}

static void write_protection_of_all_paths_is_followed_without_a_warning(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	rig->views[1].write_protected = rig->views[2].write_protected = true;
	rescan(rig, 1);
	RUN_UNTIL(rig, unit_of(rig)->read_only);
	assert_healthy(rig);
	rig->views[1].write_protected = rig->views[2].write_protected = false;
	rescan(rig, 2);
	RUN_UNTIL(rig, !unit_of(rig)->read_only);
	assert_healthy(rig);
	assert_int_equal(events_named(rig, "path-mismatch"), 0);
}

static void a_live_change_is_followed_while_the_other_path_is_down(void **state)
{
	struct rig *rig = *state;

	log_in_twice(rig);
	take_down(rig, 1);
	rig->views[2] = (struct rig_view){ .blocks = SMALL, .write_protected = true };
	rescan(rig, 2);
	RUN_UNTIL(rig, unit_of(rig)->read_only);
	assert_int_equal(unit_of(rig)->capacity_blocks, SMALL);
	assert_int_equal(published_paths(rig), 1);
	bring_up(rig, 1); /* it has not changed after all */
	assert_only_path_2_is_out(rig);
}

/* ---- standby ports ---- */

static void log_in_with_standby_port(struct rig *rig)
{
	rig->alua = true;
	rig->alua_states[2] = DSM_ALUA_STANDBY;
	log_in_twice(rig);
}

static void a_standby_port_does_not_affect_the_map(void **state)
{
	struct rig *rig = *state;

	rig->views[1] = (struct rig_view){ .write_through = true, .fua = true };
	rig->views[2] = (struct rig_view){ .blocks = SMALL, .write_protected = true };
	log_in_with_standby_port(rig);
	rig->views[1].blocks = LARGE;
	rescan(rig, 0);
	RUN_UNTIL(rig, unit_of(rig)->capacity_blocks == LARGE);
	assert_false(unit_of(rig)->read_only);
	assert_false(unit_of(rig)->write_cache);
	assert_true(unit_of(rig)->fua);
	assert_int_equal(status_of(rig).maps_ok, 1);
	assert_int_equal(refusals_of(rig).count, 0);
}

static void a_standby_port_does_not_keep_the_map_writable(void **state)
{
	struct rig *rig = *state;

	log_in_with_standby_port(rig);
	rig->views[1].write_protected = true;
	rescan(rig, 1);
	RUN_UNTIL(rig, unit_of(rig)->read_only);
	assert_non_null(rig_map_path(rig_map(rig, NULL), 1));
}

static void a_port_is_probed_again_when_it_becomes_active(void **state)
{
	struct rig *rig = *state;

	rig->views[1].write_through = true;
	rig->views[2] = (struct rig_view){ .write_protected = true, .write_through = true };
	log_in_with_standby_port(rig);
	rig->views[2] = (struct rig_view){ 0 };
	set_alua_states(rig, DSM_ALUA_STANDBY, DSM_ALUA_OPTIMIZED);
	while (!unit_of(rig)->write_cache) {
		const unsigned int publications = rig_map(rig, NULL)->publications;

		RUN_UNTIL(rig, rig_map(rig, NULL)->publications > publications);
		assert_false(unit_of(rig)->read_only);
	}
	assert_healthy(rig);
	assert_int_equal(events_named(rig, "path-mismatch"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		BOTH_PLANES(flushes_are_sent_if_any_path_has_a_cache),
		BOTH_PLANES(fua_is_used_only_if_all_paths_support_it),
		BOTH_PLANES(a_path_that_returns_smaller_is_kept_out_until_it_grows),
		BOTH_PLANES(a_write_protected_path_is_kept_out_until_it_is_writable),
		BOTH_PLANES(the_first_path_does_not_decide),
		BOTH_PLANES(an_outage_of_the_full_size_path_does_not_shrink_the_map),
		BOTH_PLANES(an_outage_of_the_writable_path_does_not_make_the_map_read_only),
		BOTH_PLANES(disabling_the_full_size_path_lets_the_map_shrink),
		KERNEL_ROW(a_restart_does_not_shrink_the_kernel_table),
		BOTH_PLANES(a_change_of_all_paths_during_a_restart_is_followed),
		BOTH_PLANES(the_map_grows_with_its_last_path),
		BOTH_PLANES(the_map_shrinks_with_its_last_path),
		BOTH_PLANES(write_protection_of_all_paths_is_followed_without_a_warning),
		BOTH_PLANES(a_live_change_is_followed_while_the_other_path_is_down),
		BOTH_PLANES(a_standby_port_does_not_affect_the_map),
		BOTH_PLANES(a_standby_port_does_not_keep_the_map_writable),
		BOTH_PLANES(a_port_is_probed_again_when_it_becomes_active),
	};

	return cmocka_run_group_tests_name("manager attributes", tests, NULL, NULL);
}
