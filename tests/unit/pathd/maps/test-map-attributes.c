/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Paths of one LUN that report different sizes, write protection or cache settings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-planes.h"
#include "maps/maps.h"
#include "pathd/dsm-lun.h"
#include "pathd/dsm-verdict.h"
#include "pathd/scsi-sense.h"

#define FULL 2048 /* blocks of the fixture's LUN */
#define SMALL 1024
#define LARGE 4096

static const struct plane_lun *lun_of(struct fixture *fixture)
{
	return &fixture_map(fixture, NULL)->lun;
}

static void log_in_twice(struct fixture *fixture)
{
	fixture->portals_listed = 2;
	fixture_log_in(fixture, &persistent);
	fixture_run(fixture, NULL);
}

static void reconnect(struct fixture *fixture, uint32_t session_id)
{
	take_down(fixture, session_id);
	bring_up(fixture, session_id);
}

static void assert_only_path_2_is_out(struct fixture *fixture)
{
	RUN_UNTIL(fixture, refusals_of(fixture).count == 1 && published_paths(fixture) == 1);
	assert_string_equal(refusals_of(fixture).object, "path 2:0");
	assert_int_equal(fixture_map(fixture, NULL)->paths[0].session_id, 1);
	assert_int_equal(fixture_map(fixture, NULL)->mismatched_count, 1);
	assert_int_equal(lun_of(fixture)->capacity_blocks, FULL);
	assert_false(lun_of(fixture)->read_only);
	assert_int_equal(status_of(fixture).paths_usable, 1);
	assert_string_equal(fixture_map_field(fixture, "paths_usable"), "1");
	assert_string_equal(fixture_map_field(fixture, "state"), "degraded");
	assert_string_equal(fixture_json_field(manager_describe_paths(fixture->manager, NULL, 2),
					       "/0/usable"),
			    "false");
	assert_string_equal(fixture_json_field(manager_describe_paths(fixture->manager, NULL, 2),
					       "/0/holds/0"),
			    "mismatch");
	assert_int_equal(events_named(fixture, "path-mismatch"), 1);
}

static void assert_healthy(struct fixture *fixture)
{
	RUN_UNTIL(fixture, published_paths(fixture) == 2 && status_of(fixture).maps_ok == 1);
	assert_int_equal(refusals_of(fixture).count, 0);
	assert_int_equal(status_of(fixture).paths_usable, 2);
}

static void set_alua_states(struct fixture *fixture, uint8_t first, uint8_t second)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	fixture->alua_states[1] = first;
	fixture->alua_states[2] = second;
	fixture->events->path_io_result(fixture->manager, map->id, map->paths[0].path_id,
					map->paths[0].nexus,
					dsm_classify_sense(SCSI_KEY_UNIT_ATTENTION, 0x2a, 0x06),
					false);
}

/* ---- write cache and FUA ---- */

static void flushes_are_sent_if_any_path_has_a_cache(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[2].write_through = true;
	log_in_twice(fixture);
	assert_true(lun_of(fixture)->write_cache);
	reconnect(fixture, 2);
	assert_true(lun_of(fixture)->write_cache);
	fixture->views[1].write_through = true;
	reconnect(fixture, 1);
	assert_false(lun_of(fixture)->write_cache);
}

static void fua_is_used_only_if_all_paths_support_it(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[1].fua = true;
	log_in_twice(fixture);
	assert_false(lun_of(fixture)->fua);
	reconnect(fixture, 1);
	assert_false(lun_of(fixture)->fua);
	fixture->views[2].fua = true;
	reconnect(fixture, 2);
	assert_true(lun_of(fixture)->fua);
}

/* ---- one path differs ---- */

static void a_path_that_returns_smaller_is_kept_out_until_it_grows(void **state)
{
	struct fixture *fixture = *state;

	configure(fixture, "[map]\nverify-interval = 100ms\n");
	log_in_twice(fixture);
	fixture->views[2].blocks = SMALL;
	reconnect(fixture, 2);
	assert_only_path_2_is_out(fixture);
	fixture->views[2].blocks = 0; /* without a unit attention */
	assert_healthy(fixture);
}

static void a_write_protected_path_is_kept_out_until_it_is_writable(void **state)
{
	struct fixture *fixture = *state;

	configure(fixture, "[map]\nverify-interval = 100ms\n");
	log_in_twice(fixture);
	fixture->views[2].write_protected = true;
	rescan(fixture, 2);
	assert_only_path_2_is_out(fixture);
	fixture->views[2].write_protected = false;
	assert_healthy(fixture);
}

static void the_first_path_does_not_decide(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	fixture->views[2] = (struct fixture_view){ .blocks = SMALL, .write_protected = true };
	take_down(fixture, 1);
	memset(fixture->maps, 0,
	       sizeof(fixture->maps)); /* the kernel has no table after a reboot */
	fixture_restart(fixture);
	RUN_UNTIL(fixture, published_paths(fixture) == 1);
	assert_int_equal(lun_of(fixture)->capacity_blocks, SMALL);
	bring_up(fixture, 1);
	RUN_UNTIL(fixture, lun_of(fixture)->capacity_blocks == FULL);
	assert_only_path_2_is_out(fixture);
}

static void check_outage_of_the_good_path(struct fixture *fixture, struct fixture_view bad)
{
	log_in_twice(fixture);
	take_down(fixture, 1);
	fixture->views[2] = bad;
	reconnect(fixture, 2);
	assert_int_equal(published_paths(fixture), 0);
	assert_int_equal(lun_of(fixture)->capacity_blocks, FULL);
	assert_false(lun_of(fixture)->read_only);
	bring_up(fixture, 1);
	assert_only_path_2_is_out(fixture);
	take_down(fixture, 1);
	assert_int_equal(published_paths(fixture), 0);
	assert_int_equal(lun_of(fixture)->capacity_blocks, FULL);
	assert_false(lun_of(fixture)->read_only);
}

static void an_outage_of_the_full_size_path_does_not_shrink_the_map(void **state)
{
	check_outage_of_the_good_path(*state, (struct fixture_view){ .blocks = SMALL });
}

static void an_outage_of_the_writable_path_does_not_make_the_map_read_only(void **state)
{
	check_outage_of_the_good_path(*state, (struct fixture_view){ .write_protected = true });
}

static void disabling_the_full_size_path_lets_the_map_shrink(void **state)
{
	struct fixture *fixture = *state;
	uint32_t path_id;

	log_in_twice(fixture);
	path_id = fixture_map_path(fixture_map(fixture, NULL), 1)->path_id;
	fixture->views[2].blocks = SMALL;
	reconnect(fixture, 2);
	take_down(fixture, 1);
	assert_int_equal(manager_path_fail(fixture->manager, path_id, true, NULL), 0);
	RUN_UNTIL(fixture,
		  lun_of(fixture)->capacity_blocks == SMALL && published_paths(fixture) == 1);
}

static void a_restart_does_not_shrink_the_kernel_table(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	fixture->views[2].blocks = SMALL;
	reconnect(fixture, 2);
	take_down(fixture, 1);
	fixture_restart(fixture);
	RUN_UNTIL(fixture, refusals_of(fixture).count == 1 || published_paths(fixture) > 0);
	assert_int_equal(fixture_map(fixture, NULL)->blocks, FULL);
	bring_up(fixture, 1);
	assert_only_path_2_is_out(fixture);
}

/* ---- the whole LUN changes ---- */

static void a_change_of_all_paths_during_a_restart_is_followed(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	fixture->luns[0].blocks = SMALL;
	fixture->views[1].write_protected = fixture->views[2].write_protected = true;
	fixture_restart(fixture);
	assert_healthy(fixture);
	assert_int_equal(lun_of(fixture)->capacity_blocks, SMALL);
	assert_true(lun_of(fixture)->read_only);
}

static void the_map_grows_with_its_last_path(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	fixture->views[1].blocks = LARGE;
	reconnect(fixture, 1);
	assert_healthy(fixture);
	assert_int_equal(lun_of(fixture)->capacity_blocks, FULL);
	fixture->views[2].blocks = LARGE;
	rescan(fixture, 2);
	RUN_UNTIL(fixture, lun_of(fixture)->capacity_blocks == LARGE);
	assert_healthy(fixture);
	assert_int_equal(events_named(fixture, "path-mismatch"), 0);
}

static void the_map_shrinks_with_its_last_path(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	fixture->views[2].blocks = SMALL;
	rescan(fixture, 2);
	assert_only_path_2_is_out(fixture);
	fixture->views[1].blocks = SMALL;
	rescan(fixture, 1);
	RUN_UNTIL(fixture, lun_of(fixture)->capacity_blocks == SMALL);
	assert_healthy(fixture);
}

static void write_protection_of_all_paths_is_followed_without_a_warning(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	fixture->views[1].write_protected = fixture->views[2].write_protected = true;
	rescan(fixture, 1);
	RUN_UNTIL(fixture, lun_of(fixture)->read_only);
	assert_healthy(fixture);
	fixture->views[1].write_protected = fixture->views[2].write_protected = false;
	rescan(fixture, 2);
	RUN_UNTIL(fixture, !lun_of(fixture)->read_only);
	assert_healthy(fixture);
	assert_int_equal(events_named(fixture, "path-mismatch"), 0);
}

static void a_live_change_is_followed_while_the_other_path_is_down(void **state)
{
	struct fixture *fixture = *state;

	log_in_twice(fixture);
	take_down(fixture, 1);
	fixture->views[2] = (struct fixture_view){ .blocks = SMALL, .write_protected = true };
	rescan(fixture, 2);
	RUN_UNTIL(fixture, lun_of(fixture)->read_only);
	assert_int_equal(lun_of(fixture)->capacity_blocks, SMALL);
	assert_int_equal(published_paths(fixture), 1);
	bring_up(fixture, 1); /* it has not changed after all */
	assert_only_path_2_is_out(fixture);
}

/* ---- standby ports ---- */

static void log_in_with_standby_port(struct fixture *fixture)
{
	fixture->alua = true;
	fixture->alua_states[2] = DSM_ALUA_STANDBY;
	log_in_twice(fixture);
}

static void a_standby_port_does_not_affect_the_map(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[1] = (struct fixture_view){ .write_through = true, .fua = true };
	fixture->views[2] = (struct fixture_view){ .blocks = SMALL, .write_protected = true };
	log_in_with_standby_port(fixture);
	fixture->views[1].blocks = LARGE;
	rescan(fixture, 0);
	RUN_UNTIL(fixture, lun_of(fixture)->capacity_blocks == LARGE);
	assert_false(lun_of(fixture)->read_only);
	assert_false(lun_of(fixture)->write_cache);
	assert_true(lun_of(fixture)->fua);
	assert_int_equal(status_of(fixture).maps_ok, 1);
	assert_int_equal(refusals_of(fixture).count, 0);
}

static void a_standby_port_does_not_keep_the_map_writable(void **state)
{
	struct fixture *fixture = *state;

	log_in_with_standby_port(fixture);
	fixture->views[1].write_protected = true;
	rescan(fixture, 1);
	RUN_UNTIL(fixture, lun_of(fixture)->read_only);
	assert_non_null(fixture_map_path(fixture_map(fixture, NULL), 1));
}

static void a_port_is_probed_again_when_it_becomes_active(void **state)
{
	struct fixture *fixture = *state;

	fixture->views[1].write_through = true;
	fixture->views[2] = (struct fixture_view){ .write_protected = true, .write_through = true };
	log_in_with_standby_port(fixture);
	fixture->views[2] = (struct fixture_view){ 0 };
	set_alua_states(fixture, DSM_ALUA_STANDBY, DSM_ALUA_OPTIMIZED);
	while (!lun_of(fixture)->write_cache) {
		const unsigned int publications = fixture_map(fixture, NULL)->publications;

		RUN_UNTIL(fixture, fixture_map(fixture, NULL)->publications > publications);
		assert_false(lun_of(fixture)->read_only);
	}
	RUN_UNTIL(fixture, published_paths(fixture) == 2 && status_of(fixture).maps_ok == 1);
	assert_int_equal(refusals_of(fixture).count, 0);
	assert_int_equal(status_of(fixture).paths_usable, 1); /* the other path is in standby */
	assert_int_equal(events_named(fixture, "path-mismatch"), 0);
}

static void only_the_engine_starts_a_stopped_lun(void **state)
{
	struct fixture *fixture = *state;
	const bool is_kernel = fixture->manager->setup.plane_ops->host != NULL;

	log_in_twice(fixture);
	fixture->luns[0].stopped = true;
	reconnect(fixture, 2);
	assert_int_equal(fixture->luns[0].stopped, is_kernel);
	assert_int_equal(published_paths(fixture), is_kernel ? 1 : 2);
}

/* ---- changes without a unit attention ---- */

static void log_in_with_short_interval(struct fixture *fixture)
{
	configure(fixture, "[map]\nverify-interval = 2s\n");
	log_in_twice(fixture);
}

static void unannounced_growth_is_followed(void **state)
{
	struct fixture *fixture = *state;

	log_in_with_short_interval(fixture);
	fixture->luns[0].blocks = LARGE;
	RUN_UNTIL(fixture, lun_of(fixture)->capacity_blocks == LARGE);
	assert_healthy(fixture);
}

static void growth_is_followed_if_read_capacity_16_fails_without_sense(void **state)
{
	struct fixture *fixture = *state;

	fixture->luns[0].only_capacity_10 = true;
	unannounced_growth_is_followed(state);
}

static void unannounced_write_protection_is_followed_and_reported(void **state)
{
	struct fixture *fixture = *state;

	log_in_with_short_interval(fixture);
	fixture->views[1].write_protected = fixture->views[2].write_protected = true;
	RUN_UNTIL(fixture, lun_of(fixture)->read_only);
	assert_int_equal(events_named(fixture, "lun-write-protected"), 1);
	assert_int_equal(events_named(fixture, "lun-writable"), 0);
	fixture->views[1].write_protected = fixture->views[2].write_protected = false;
	RUN_UNTIL(fixture, !lun_of(fixture)->read_only);
	assert_healthy(fixture);
	assert_int_equal(events_named(fixture, "lun-writable"), 1);
}

static void every_path_is_polled_eventually(void **state)
{
	struct fixture *fixture = *state;

	log_in_with_short_interval(fixture);
	fixture->views[2].write_protected = true;
	assert_only_path_2_is_out(fixture);
}

static void polling_costs_two_commands_per_map_and_interval(void **state)
{
	struct fixture *fixture = *state;
	unsigned int commands, ready_tests, inquiries, lists;
	uint64_t end_us;

	log_in_with_short_interval(fixture);
	commands = fixture->commands;
	ready_tests = fixture->ready_tests;
	inquiries = fixture->inquiries;
	lists = fixture->lists;
	end_us = now_us(fixture) + 21000000;
	RUN_UNTIL(fixture, now_us(fixture) >= end_us);
	/* A path check consists of TEST UNIT READY and INQUIRY commands. */
	commands += fixture->ready_tests - ready_tests + fixture->inquiries - inquiries +
		    fixture->lists - lists;
	assert_in_range(fixture->commands - commands, 2 * 8, 2 * 12);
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
		BOTH_PLANES(only_the_engine_starts_a_stopped_lun),
		BOTH_PLANES(unannounced_growth_is_followed),
		BOTH_PLANES(growth_is_followed_if_read_capacity_16_fails_without_sense),
		BOTH_PLANES(unannounced_write_protection_is_followed_and_reported),
		BOTH_PLANES(every_path_is_polled_eventually),
		BOTH_PLANES(polling_costs_two_commands_per_map_and_interval),
	};

	return cmocka_run_group_tests_name("manager attributes", tests, NULL, NULL);
}
