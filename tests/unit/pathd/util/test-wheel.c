/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/array.h"
#include "util/timer.h"
#include "util/wheel.h"

static sd_event *event;
static struct wheel wheel;
static uint64_t start_ms;
static struct item {
	struct wheel_timer timer;
	uint64_t fired_ms; /* since the start; 0: not yet */
} items[3 * WHEEL_BATCH];

static void on_timer(struct wheel_timer *timer)
{
	container_of(timer, struct item, timer)->fired_ms = loop_now_ms(event) - start_ms;
}

/* Sets all timers to 100 ms. */
static void open_wheel(enum wheel_kind kind)
{
	assert_return_code(sd_event_new(&event), 0);
	wheel = (struct wheel){ 0 };
	wheel_open(&wheel, event, kind);
	start_ms = loop_now_ms(event);
	for (size_t i = 0; i < ARRAY_SIZE(items); i++) {
		items[i].fired_ms = 0;
		wheel_timer_init(&items[i].timer, on_timer);
		wheel_set(&wheel, &items[i].timer, start_ms + 100);
	}
}

static int tear_down(void **state)
{
	wheel_close(&wheel);
	sd_event_unref(event);
	return 0;
}

/* Returns the number of loop iterations until no timer is left. */
static unsigned int run(void)
{
	unsigned int iterations = 0;

	while (sd_event_run(event, 10000000) > 0)
		assert_true(++iterations < 1000);
	return iterations;
}

static void equal_times_run_in_batches_without_delay(void **state)
{
	open_wheel(WHEEL_EXACT);
	assert_int_equal(run(), 3);
	for (size_t i = 0; i < ARRAY_SIZE(items); i++)
		assert_int_equal(items[i].fired_ms, 100);
}

static void moved_timers_run_on_time_and_a_stopped_one_does_not(void **state)
{
	open_wheel(WHEEL_EXACT);
	for (size_t i = 1; i < ARRAY_SIZE(items); i++)
		wheel_set(&wheel, &items[i].timer, start_ms + i * 618 % 997);
	wheel_timer_stop(&items[0].timer);
	run();
	for (size_t i = 0; i < ARRAY_SIZE(items); i++)
		assert_int_equal(items[i].fired_ms, i * 618 % 997);
}

static void routine_wheel_pauses_between_batches(void **state)
{
	open_wheel(WHEEL_ROUTINE);
	run();
	for (size_t i = 0; i < ARRAY_SIZE(items); i++)
		assert_int_equal(items[i].fired_ms, 100 + i / WHEEL_BATCH * WHEEL_PAUSE_MS);
}

static bool is_in_first_second(void *owner)
{
	return loop_now_ms(event) < start_ms + 1000;
}

static void routine_wheel_waits_for_its_owner(void **state)
{
	open_wheel(WHEEL_ROUTINE);
	wheel.must_wait = is_in_first_second;
	run();
	assert_int_equal(items[0].fired_ms, 1000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(equal_times_run_in_batches_without_delay, tear_down),
		cmocka_unit_test_teardown(moved_timers_run_on_time_and_a_stopped_one_does_not,
					  tear_down),
		cmocka_unit_test_teardown(routine_wheel_pauses_between_batches, tear_down),
		cmocka_unit_test_teardown(routine_wheel_waits_for_its_owner, tear_down),
	};

	return cmocka_run_group_tests_name("timer wheel", tests, NULL, NULL);
}
