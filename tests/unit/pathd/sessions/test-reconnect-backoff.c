/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the reconnect backoff: the delay between login attempts and the timeout of each attempt. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/array.h"
#include "sessions/reconnect-backoff.h"

#define LIMITS .pause_min_ms = 50, .pause_max_ms = 5000
#define KNOWN LIMITS, .login_ms = 10

struct row {
	const char *name;
	struct backoff_state pace;
	enum iscsi_login_retry retry;
	uint32_t pause_ms;
	uint32_t attempt_ms; /* at most 15000 */
	uint32_t connect_ms; /* at most attempt_ms */
};

static const struct row rows[] = {
	{ "the first delay is the minimum",
	  { .age_ms = 0, KNOWN },
	  ISCSI_LOGIN_RETRY_SOON,
	  50,
	  400,
	  150 },
	{ "the delay doubles",
	  { .age_ms = 300, KNOWN, .pause_ms = 30 },
	  ISCSI_LOGIN_RETRY_SOON,
	  60,
	  400,
	  150 },
	{ "an unresponsive portal is retried four times a second",
	  { .age_ms = 4000, KNOWN, .pause_ms = 80 },
	  ISCSI_LOGIN_RETRY_SOON,
	  80,
	  400,
	  150 },
	{ "the retry rate is unchanged after eight seconds",
	  { .age_ms = 7800, KNOWN, .pause_ms = 130 },
	  ISCSI_LOGIN_RETRY_SOON,
	  130,
	  780,
	  150 },
	{ "the delay grows with the length of the outage",
	  { .age_ms = 30000, KNOWN, .pause_ms = 400 },
	  ISCSI_LOGIN_RETRY_SOON,
	  500,
	  3000,
	  500 },
	{ "the delay is capped at reconnect-max",
	  { .age_ms = 3600000, KNOWN, .pause_ms = 4000 },
	  ISCSI_LOGIN_RETRY_SOON,
	  5000,
	  15000,
	  15000 },
	{ "a slow target gets three times its last login time",
	  { .age_ms = 0, LIMITS, .login_ms = 300 },
	  ISCSI_LOGIN_RETRY_SOON,
	  50,
	  900,
	  900 },
	{ "a target without a previous login gets a longer timeout",
	  { .age_ms = 0, LIMITS },
	  ISCSI_LOGIN_RETRY_SOON,
	  50,
	  2000,
	  2000 },
	{ "target not found: short delay early in the outage",
	  { .age_ms = 100, KNOWN },
	  ISCSI_LOGIN_RETRY_LATER,
	  150,
	  400,
	  150 },
	{ "target not found: long delay later in the outage",
	  { .age_ms = 60000, KNOWN },
	  ISCSI_LOGIN_RETRY_LATER,
	  1000,
	  6000,
	  1000 },
	{ "permanent rejection: first retry after a second",
	  { .age_ms = 100, KNOWN },
	  ISCSI_LOGIN_RETRY_NEVER,
	  1000,
	  400,
	  150 },
	{ "permanent rejection: later retries once a minute",
	  { .age_ms = 3600000, KNOWN },
	  ISCSI_LOGIN_RETRY_AUTH,
	  40000,
	  15000,
	  15000 },
	{ "a small reconnect-max takes precedence",
	  { .age_ms = 7800, .pause_min_ms = 10, .pause_max_ms = 20, .login_ms = 1, .pause_ms = 15 },
	  ISCSI_LOGIN_RETRY_SOON,
	  20,
	  780,
	  150 },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	const uint32_t attempt_ms = backoff_reach_timeout_ms(&row->pace, 15000);

	assert_int_equal(backoff_delay_ms(&row->pace, row->retry), row->pause_ms);
	assert_int_equal(attempt_ms, row->attempt_ms);
	assert_int_equal(backoff_connect_timeout_ms(&row->pace, attempt_ms), row->connect_ms);
}

/* ---- flapping sessions ---- */

static void flapping_session_backs_off_exponentially(void **state)
{
	static const uint32_t pauses_ms[] = { 0,   0,   0,    50,   100,  200,
					      400, 800, 1600, 3200, 5000, 5000 };
	struct backoff_flap_state flap = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(pauses_ms); i++)
		assert_int_equal(backoff_on_disconnect(&flap, 20, 50, 5000), pauses_ms[i]);
	/* Sessions last this long when two hosts alternately reinstate each other's session. */
	assert_int_equal(backoff_on_disconnect(&flap, 6500, 50, 5000), 5000);
	assert_int_equal(backoff_on_disconnect(&flap, 24999, 50, 5000), 5000);
	assert_int_equal(backoff_on_disconnect(&flap, 25000, 50, 5000), 0);
	assert_int_equal(flap.short_lived_count, 0);
	assert_int_equal(backoff_on_disconnect(&flap, 5000, 50, 5000), 0);
	assert_int_equal(flap.short_lived_count, 0);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	tests[ARRAY_SIZE(rows)] =
		(struct CMUnitTest)cmocka_unit_test(flapping_session_backs_off_exponentially);
	return cmocka_run_group_tests_name("pace", tests, NULL, NULL);
}
