/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the scheduling priorities of the threads. */
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "daemon/realtime.h"
#include "util/time-slice.h"

static void *read_worker_nice(void *nice)
{
	thread_set_priority(false);
	*(int *)nice = getpriority(PRIO_PROCESS, 0);
	return NULL;
}

static int worker_nice(void)
{
	pthread_t thread;
	int nice;

	assert_int_equal(pthread_create(&thread, NULL, read_worker_nice, &nice), 0);
	pthread_join(thread, NULL);
	return nice;
}

static void worker_of_an_ordinary_process_keeps_its_priority(void **state)
{
	assert_int_equal(worker_nice(), getpriority(PRIO_PROCESS, 0));
}

static void worker_has_lower_priority_than_loop(void **state)
{
	realtime_enable();
	if (getpriority(PRIO_PROCESS, 0) != LOOP_NICE) {
		print_message("raising the priority is not permitted here\n");
		skip();
	}
	assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
	assert_int_equal(worker_nice(), WORKER_NICE);
	assert_int_equal(getpriority(PRIO_PROCESS, 0), LOOP_NICE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(worker_of_an_ordinary_process_keeps_its_priority),
		cmocka_unit_test(worker_has_lower_priority_than_loop),
	};

	return cmocka_run_group_tests_name("priorities", tests, NULL, NULL);
}
