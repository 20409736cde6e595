/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests real-time scheduling, and the demotion of a thread that never sleeps. */
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/realtime.h"
#include "util/time-slice.h"

#define SPIN_MS 5000 /* upper limit for the busy loop */

static uint64_t thread_cpu_ms(void)
{
	struct timespec time;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
	return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000;
}

static void spinning_thread_loses_realtime_until_it_sleeps(void **state)
{
	struct rlimit limit;

	realtime_enable();
	if (sched_getscheduler(0) != SCHED_RR) {
		print_message("real-time scheduling is not permitted here\n");
		skip();
	}
	assert_int_equal(getrlimit(RLIMIT_RTTIME, &limit), 0);
	assert_in_range(limit.rlim_cur, 1000000, 10000000);
	limit.rlim_cur = 50000; /* shortened for the test */
	assert_int_equal(setrlimit(RLIMIT_RTTIME, &limit), 0);
	while (sched_getscheduler(0) == SCHED_RR && thread_cpu_ms() < SPIN_MS)
		;
	realtime_restore();
	assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
	usleep(1000);
	realtime_restore();
	assert_int_equal(sched_getscheduler(0), SCHED_RR);
	assert_int_equal(getrlimit(RLIMIT_RTTIME, &limit), 0);
	assert_in_range(limit.rlim_cur, 1000000, 10000000);
}

static int priority(void)
{
	struct sched_param param = { 0 };

	sched_getparam(0, &param);
	return param.sched_priority;
}

static void *work_in_background(void *argument)
{
	int *rank = argument;

	thread_set_background();
	*rank = sched_getscheduler(0) == SCHED_RR ? priority() : 0;
	return NULL;
}

static void background_thread_has_lower_priority_than_loop(void **state)
{
	pthread_t thread;
	int rank = 0;

	realtime_enable();
	if (sched_getscheduler(0) != SCHED_RR) {
		print_message("real-time scheduling is not permitted here\n");
		skip();
	}
	assert_int_equal(pthread_create(&thread, NULL, work_in_background, &rank), 0);
	pthread_join(thread, NULL);
	assert_in_range(rank, 1, priority() - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(background_thread_has_lower_priority_than_loop),
		cmocka_unit_test(spinning_thread_loses_realtime_until_it_sleeps),
	};

	return cmocka_run_group_tests_name("stand", tests, NULL, NULL);
}
