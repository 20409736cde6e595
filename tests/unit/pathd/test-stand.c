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

#include "stand.h"
#include "state/turn.h"

#define SPIN_MS 5000 /* upper limit for the busy loop */

static uint64_t computed_ms(void)
{
	struct timespec time;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
	return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000;
}

static void restless_thread_leaves_real_time_until_it_rests(void **state)
{
	struct rlimit limit;

	stand_first();
	if (sched_getscheduler(0) != SCHED_RR) {
		print_message("real time is not allowed here\n");
		skip();
	}
	assert_int_equal(getrlimit(RLIMIT_RTTIME, &limit), 0);
	assert_in_range(limit.rlim_cur, 1000000, 10000000);
	limit.rlim_cur = 50000; /* shortened for the test */
	assert_int_equal(setrlimit(RLIMIT_RTTIME, &limit), 0);
	while (sched_getscheduler(0) == SCHED_RR && computed_ms() < SPIN_MS)
		;
	stand_again();
	assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
	usleep(1000);
	stand_again();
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

	loop_first();
	*rank = sched_getscheduler(0) == SCHED_RR ? priority() : 0;
	return NULL;
}

static void background_threads_let_the_loop_run_first(void **state)
{
	pthread_t thread;
	int rank = 0;

	stand_first();
	if (sched_getscheduler(0) != SCHED_RR) {
		print_message("real time is not allowed here\n");
		skip();
	}
	assert_int_equal(pthread_create(&thread, NULL, work_in_background, &rank), 0);
	pthread_join(thread, NULL);
	assert_in_range(rank, 1, priority() - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(background_threads_let_the_loop_run_first),
		cmocka_unit_test(restless_thread_leaves_real_time_until_it_rests),
	};

	return cmocka_run_group_tests_name("stand", tests, NULL, NULL);
}
