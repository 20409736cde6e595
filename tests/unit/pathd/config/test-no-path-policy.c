/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of no_path_policy(): each rule, and the precedence between the rules. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "config/config.h"
#include "config/no-path-policy.h"

/* clang-format off */
#define FAIL { PLANE_NO_PATH_FAIL, 0 }
#define QUEUE { PLANE_NO_PATH_QUEUE, 0 }
#define TIMEOUT(ms) { PLANE_NO_PATH_TIMEOUT, ms }
#define DEFAULT(ms) { CONFIG_NO_PATH_DEFAULT, ms }
/* clang-format on */
#define AUTO TIMEOUT(CONFIG_NO_PATH_AUTO)
#define UNSET DEFAULT(CONFIG_NO_PATH_AUTO)
#define WITH(setting, ...)                         \
	{                                          \
		.configured = setting, __VA_ARGS__ \
	}

static const struct row {
	const char *name;
	struct no_path_input input;
	struct map_no_path expected;
} rows[] = {
	{ "the default queues without a limit", WITH(UNSET), QUEUE },
	{ "the default uses no-path-timeout if that is set", WITH(DEFAULT(5000)), TIMEOUT(5000) },
	{ "the default is 60 s with reservations", WITH(UNSET, .reservation_wanted = true),
	  TIMEOUT(60000) },
	{ "the default ends 60 s after the LUN was unmapped",
	  WITH(UNSET, .lun = NO_PATH_LUN_UNMAPPED, .gone_after_ms = 2000000), TIMEOUT(2060000) },
	{ "the default ends 15 minutes after the target has gone",
	  WITH(UNSET, .lun = NO_PATH_LUN_GONE, .gone_after_ms = 2000000), TIMEOUT(2900000) },
	{ "the default queues on a system map whose target has gone",
	  WITH(UNSET, .system = true, .lun = NO_PATH_LUN_GONE), QUEUE },
	{ "a target that has gone keeps queue", WITH(QUEUE, .lun = NO_PATH_LUN_GONE), QUEUE },
	{ "a target that has gone does not extend a written timeout",
	  WITH(AUTO, .lun = NO_PATH_LUN_GONE, .gone_after_ms = 7), TIMEOUT(900000) },

	{ "fail is kept", WITH(FAIL), FAIL },
	{ "queue is kept", WITH(QUEUE), QUEUE },
	{ "an explicit timeout is kept",
	  WITH(TIMEOUT(5000), .system = true, .reservation_wanted = true), TIMEOUT(5000) },
	{ "auto is 15 minutes", WITH(AUTO), TIMEOUT(900000) },
	{ "auto is 60 s with reservations", WITH(AUTO, .reservation_wanted = true),
	  TIMEOUT(60000) },
	{ "auto queues on a system map", WITH(AUTO, .system = true), QUEUE },
	{ "fail is kept on a system map", WITH(FAIL, .system = true), FAIL },
	{ "disabled queueing overrides queue", WITH(QUEUE, .no_queueing = true), FAIL },
	{ "a restarted timeout is extended", WITH(TIMEOUT(5000), .extra_ms = 700), TIMEOUT(5700) },

	{ "a logout overrides all other states",
	  WITH(QUEUE, .logged_out = true, .draining = true, .may_switch = true,
	       .revalidating = true),
	  FAIL },
	{ "a write drain overrides fail", WITH(FAIL, .draining = true, .may_switch = true), QUEUE },
	{ "disabled queueing overrides a write drain",
	  WITH(QUEUE, .draining = true, .no_queueing = true), FAIL },

	{ "an unmapped LUN limits the extended timeout to 60 s",
	  WITH(TIMEOUT(60000), .lun = NO_PATH_LUN_UNMAPPED, .extra_ms = 1), TIMEOUT(60000) },
	{ "an unmapped LUN keeps a shorter timeout",
	  WITH(TIMEOUT(59999), .lun = NO_PATH_LUN_UNMAPPED), TIMEOUT(59999) },
	{ "an unmapped LUN keeps queue", WITH(QUEUE, .lun = NO_PATH_LUN_UNMAPPED), QUEUE },

	{ "a switch overrides fail", WITH(FAIL, .may_switch = true, .revalidating = true),
	  TIMEOUT(30000) },
	{ "a switch overrides disabled queueing",
	  WITH(QUEUE, .may_switch = true, .no_queueing = true), TIMEOUT(30000) },
	{ "a switch extends a shorter timeout", WITH(TIMEOUT(29999), .may_switch = true),
	  TIMEOUT(30000) },
	{ "a switch keeps a longer timeout", WITH(TIMEOUT(30001), .may_switch = true),
	  TIMEOUT(30001) },
	{ "a switch keeps queue", WITH(QUEUE, .may_switch = true), QUEUE },
	{ "the time for a switch grows with alua-delay",
	  WITH(FAIL, .may_switch = true, .alua_delay_ms = 10000), TIMEOUT(70000) },
	{ "with a reservation, a switch overrides fail for 20 s",
	  WITH(FAIL, .may_switch = true, .has_reservation = true), TIMEOUT(20000) },
	{ "with a reservation, a switch keeps a shorter timeout",
	  WITH(TIMEOUT(5000), .may_switch = true, .has_reservation = true), TIMEOUT(5000) },

	{ "revalidation overrides fail for 2 s", WITH(FAIL, .revalidating = true), TIMEOUT(2000) },
	{ "revalidation keeps a shorter timeout", WITH(TIMEOUT(100), .revalidating = true),
	  TIMEOUT(100) },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	const struct map_no_path result = no_path_policy(&row->input);

	assert_int_equal(result.action, row->expected.action);
	if (result.action == PLANE_NO_PATH_TIMEOUT)
		assert_int_equal(result.timeout_ms, row->expected.timeout_ms);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("no-path policy", tests, NULL, NULL);
}
