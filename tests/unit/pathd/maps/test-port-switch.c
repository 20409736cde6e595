/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of explicit ALUA port group switches: which paths are used, and how long I/O is queued. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "unit/pathd/manager/manager-fixture-arrays.h"
#include "unit/pathd/manager/manager-fixture-checks.h"
#include "unit/pathd/manager/manager-fixture-planes.h"
#include "pathd/dsm-lun.h"

#define LAST 4 /* session id and port group number */

static bool knows_all_paths(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	return map && status_of(fixture).sessions_up == 4 && map->path_count == 3;
}

static struct fixture *log_in_with(void **state, enum dsm_alua_state of_last)
{
	struct fixture *fixture = *state;

	fixture->alua = fixture->alua_explicit = true;
	fixture->alua_states[LAST] = of_last;
	fixture_log_in(fixture, NULL);
	fixture_run(fixture, knows_all_paths);
	return fixture;
}

static bool all_paths_revalidated(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].revalidation_seq < fixture->revalidation_seq)
			return false;
	return true;
}

/*
 * The path of an unavailable port group is out of service, so a LUN change revalidates only the
 * other paths.
 */
static int switch_after_lun_change(void **state, bool replaced)
{
	struct fixture *fixture = log_in_with(state, DSM_ALUA_UNAVAILABLE);
	struct fixture_command_result result = { 0 };
	const struct manager_reply reply = fixture_reply(&result);
	struct fault fault = { 0 };
	uint32_t path_id = 1 + 2 + 3 + 4;

	for (uint32_t session = 1; session < LAST; session++)
		path_id -= fixture_map_path(fixture_map(fixture, NULL), session)->path_id;
	fixture->luns[FIXTURE_LUNS - 1] = (struct fixture_lun){ .naa = 9, .blocks = 4096 };
	fixture->other_lun = replaced ? 1U << LAST : 0;
	fixture_report_lun_change(fixture, 1);
	fixture_run(fixture, all_paths_revalidated);
	assert_int_equal(manager_map_switch(fixture->manager, fixture_map(fixture, NULL)->name,
					    &path_id, &reply, &fault),
			 0);
	fixture_wait(fixture, &result);
	return result.code;
}

static void switch_is_not_sent_to_a_replaced_lun(void **state)
{
	const struct fixture *fixture = *state;
	const int code = switch_after_lun_change(state, true);

	assert_int_equal(fixture->switches, 0);
	assert_int_not_equal(code, 0);
}

static void switch_is_sent_to_an_unchanged_lun(void **state)
{
	const struct fixture *fixture = *state;

	assert_int_equal(switch_after_lun_change(state, false), 0);
	assert_int_equal(fixture->switches, 1);
}

static uint64_t until_us;

static bool has_waited(struct fixture *fixture)
{
	return now_us(fixture) >= until_us;
}

static bool has_switched(struct fixture *fixture)
{
	return fixture->switches > 0;
}

/* If the connections are dropped later, their barriers need the old port group. */
static void switch_waits_while_a_connection_is_kept(void **state)
{
	struct fixture *fixture = log_in_with(state, DSM_ALUA_STANDBY);
	const struct fault fault = { .code = -ETIMEDOUT, .text = "no response" };

	for (uint32_t id = 1; id < LAST; id++) {
		fixture->portals[id - 1].behavior = FIXTURE_REFUSES;
		fixture->events->session_unreachable(fixture->manager, id,
						     fixture->sessions[id].nexus, &fault);
	}
	until_us = now_us(fixture) + 9000000;
	fixture_run(fixture, has_waited);
	assert_int_equal(fixture->switches, 0);

	fixture->no_unacked_writes = true;
	for (uint32_t id = 1; id < LAST; id++)
		fixture_lose(fixture, id, PLANE_DOWN_TIMEOUT);
	fixture_run(fixture, has_switched);
}

static uint32_t hold_ms(struct fixture *fixture, const char *config)
{
	configure(fixture, config);
	fixture_run(fixture, NULL);
	assert_int_equal(fixture_map(fixture, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	return fixture_map(fixture, NULL)->no_path_timeout_ms;
}

static void io_is_queued_longer_than_the_switch_delay(void **state)
{
	struct fixture *fixture = log_in_with(state, DSM_ALUA_STANDBY);

	assert_int_equal(hold_ms(fixture, "[map]\nno-path = fail\nalua-delay = 100ms\n"), 30000);
	assert_int_equal(hold_ms(fixture, "[map]\nno-path = fail\nalua-delay = 30s\n"), 170000);
	assert_int_equal(hold_ms(fixture, "[map]\nno-path-timeout = 40s\nalua-delay = 20s\n"),
			 120000);
	assert_int_equal(hold_ms(fixture, "[map]\nno-path-timeout = 40s\n"), 40000);
}

static void map_section_inherits_the_no_path_timeout(void **state)
{
	struct fixture *fixture = log_in_with(state, DSM_ALUA_STANDBY);
	char config[256];

	snprintf(config, sizeof(config),
		 "[map]\nno-path = fail\nno-path-timeout = 40s\n[map %s]\nno-path = timeout\n",
		 fixture_map(fixture, NULL)->identity);
	assert_int_equal(hold_ms(fixture, config), 40000);
}

static bool no_path_is_usable(struct fixture *fixture)
{
	return status_of(fixture).paths_usable == 0;
}

static bool rechecks_have_read(struct fixture *fixture)
{
	assert_true(no_path_is_usable(fixture));
	return fixture->reads >= 3 * FIXTURE_PORTALS;
}

/* TEST UNIT READY succeeds throughout, so only a read can show that the port has recovered. */
static void port_without_alua_stays_failed_while_it_rejects_reads(void **state)
{
	struct fixture *fixture = *state;

	fixture->config->map.verify_with = CONFIG_VERIFY_READ;
	fixture_log_in(fixture, NULL);
	fixture->alua_transitioning = true;
	fixture_run(fixture, no_path_is_usable);
	fixture->reads = 0;
	fixture_run(fixture, rechecks_have_read);
	fixture->alua_transitioning = false;
	fixture_run(fixture, has_four_up);
}

static bool prefers_last(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	return fixture_map_path(map, LAST)->group < fixture_map_path(map, 1)->group;
}

static void swap_without_notification(struct fixture *fixture, const char *config)
{
	configure(fixture, config);
	fixture->alua = true;
	fixture->alua_states[LAST] = DSM_ALUA_NON_OPTIMIZED;
	fixture_log_in(fixture, NULL);
	run_ms(fixture, 25000);
	assert_false(prefers_last(fixture));
	memset(fixture->alua_states, DSM_ALUA_NON_OPTIMIZED, sizeof(fixture->alua_states));
	fixture->alua_states[LAST] = DSM_ALUA_OPTIMIZED;
}

static void periodic_check_finds_a_swap_of_port_groups(void **state)
{
	swap_without_notification(*state, "[map]\nverify-interval = 10s\n");
	run_ms(*state, 10000);
	assert_true(prefers_last(*state));
}

static void rescan_finds_a_swap_of_port_groups(void **state)
{
	swap_without_notification(*state, "[map]\nverify-interval = 0\n");
	rescan(*state, 0);
	assert_true(prefers_last(*state));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(switch_is_not_sent_to_a_replaced_lun),
		ROW(switch_is_sent_to_an_unchanged_lun),
		ROW(switch_waits_while_a_connection_is_kept),
		ROW(io_is_queued_longer_than_the_switch_delay),
		ROW(periodic_check_finds_a_swap_of_port_groups),
		ROW(rescan_finds_a_swap_of_port_groups),
		ROW(map_section_inherits_the_no_path_timeout),
		ROW(port_without_alua_stays_failed_while_it_rejects_reads),
	};

	return cmocka_run_group_tests_name("manager switch", tests, NULL, NULL);
}
