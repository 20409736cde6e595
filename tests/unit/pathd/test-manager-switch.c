/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of explicit ALUA port group switches: which paths are used, and how long I/O is queued. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "manager-fixture-arrays.h"
#include "pathd/dsm-lun.h"

#define LAST 4 /* session id and port group number */

static bool knows_all_paths(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, NULL);

	return map && status_of(rig).sessions_up == 4 && map->path_count == 3;
}

static struct rig *log_in_with(void **state, enum dsm_alua_state of_last)
{
	struct rig *rig = *state;

	rig->alua = rig->alua_explicit = true;
	rig->alua_states[LAST] = of_last;
	rig_log_in(rig, NULL);
	rig_run(rig, knows_all_paths);
	return rig;
}

static bool all_paths_revalidated(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, NULL);

	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].doubts < rig->doubts)
			return false;
	return true;
}

/*
 * The path of an unavailable port group is out of service, so a LUN change revalidates only the
 * other paths.
 */
static int switch_after_lun_change(void **state, bool replaced)
{
	struct rig *rig = log_in_with(state, DSM_ALUA_UNAVAILABLE);
	struct rig_command_result answer = { 0 };
	const struct manager_reply reply = rig_reply(&answer);
	struct fault fault = { 0 };
	uint32_t path_id = 1 + 2 + 3 + 4;

	for (uint32_t session = 1; session < LAST; session++)
		path_id -= rig_map_path(rig_map(rig, NULL), session)->path_id;
	rig->units[RIG_LUNS - 1] = (struct rig_lun){ .naa = 9, .blocks = 4096 };
	rig->other_unit = replaced ? 1U << LAST : 0;
	rig_report_lun_change(rig, 1);
	rig_run(rig, all_paths_revalidated);
	assert_int_equal(manager_map_switch(rig->manager, rig_map(rig, NULL)->name, &path_id,
					    &reply, &fault),
			 0);
	rig_wait(rig, &answer);
	return answer.code;
}

static void switch_is_not_sent_to_a_replaced_lun(void **state)
{
	const struct rig *rig = *state;
	const int code = switch_after_lun_change(state, true);

	assert_int_equal(rig->switches, 0);
	assert_int_not_equal(code, 0);
}

static void switch_is_sent_to_an_unchanged_lun(void **state)
{
	const struct rig *rig = *state;

	assert_int_equal(switch_after_lun_change(state, false), 0);
	assert_int_equal(rig->switches, 1);
}

static uint32_t hold_ms(struct rig *rig, const char *config)
{
	configure(rig, config);
	rig_run(rig, NULL);
	assert_int_equal(rig_map(rig, NULL)->no_path, PLANE_NO_PATH_TIMEOUT);
	return rig_map(rig, NULL)->no_path_timeout_ms;
}

static void io_is_queued_longer_than_the_switch_delay(void **state)
{
	struct rig *rig = log_in_with(state, DSM_ALUA_STANDBY);

	assert_int_equal(hold_ms(rig, "[map]\nno-path = fail\nalua-delay = 100\n"), 30000);
	assert_int_equal(hold_ms(rig, "[map]\nno-path = fail\nalua-delay = 30000\n"), 170000);
	assert_int_equal(hold_ms(rig, "[map]\nno-path-timeout = 40000\nalua-delay = 20000\n"),
			 120000);
	assert_int_equal(hold_ms(rig, "[map]\nno-path-timeout = 40000\n"), 40000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(switch_is_not_sent_to_a_replaced_lun),
		ROW(switch_is_sent_to_an_unchanged_lun),
		ROW(io_is_queued_longer_than_the_switch_delay),
	};

	return cmocka_run_group_tests_name("manager switch", tests, NULL, NULL);
}
