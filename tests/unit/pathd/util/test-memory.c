/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Allocations and timers that do not fail during a memory shortage. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "util/memory.h"
#include "util/timer.h"

#define FAILURES 10 /* more than the memory reserve has parts */

static unsigned int failures; /* this many of the next calls fail */

#define WRAP(type, name, ...)            \
	type __real_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__)

static bool fails(void)
{
	if (failures == 0)
		return false;
	failures--;
	errno = ENOMEM;
	return true;
}

WRAP(void *, realloc, void *memory, size_t bytes)
{
	return fails() ? NULL : __real_realloc(memory, bytes);
}

WRAP(int, sd_event_add_time, sd_event *event, sd_event_source **out, clockid_t clock, uint64_t us,
     uint64_t accuracy_us, sd_event_time_handler_t handler, void *owner)
{
	return fails() ? -ENOMEM
		       : __real_sd_event_add_time(event, out, clock, us, accuracy_us, handler,
						  owner);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	return 0;
}

static void resize_waits_for_memory_and_keeps_the_content(void **state)
{
	char *text = text_copy("kept");

	failures = FAILURES;
	text = memory_resize(text, 2, 1024 * 1024);
	failures = 0;
	assert_string_equal(text, "kept");
	free(text);
}

static void size_that_overflows_aborts_instead_of_waiting(void **state)
{
	const pid_t child = fork();
	volatile size_t count = SIZE_MAX;
	int status;

	if (child == 0) {
		setrlimit(RLIMIT_CORE, &(struct rlimit){ 0 });
		alarm(10);
		free(memory_new_array(count, 2));
		_exit(0);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFSIGNALED(status));
	assert_int_equal(WTERMSIG(status), SIGABRT);
}

static void new_timer_waits_for_memory(void **state)
{
	sd_event_source *timer;
	sd_event *event;

	assert_return_code(sd_event_new(&event), 0);
	failures = FAILURES;
	timer = timer_new(event, on_timer, NULL);
	failures = 0;
	assert_non_null(timer);
	sd_event_source_unref(timer);
	sd_event_unref(event);
}

static void timer_of_a_finished_loop_is_null_and_can_be_used(void **state)
{
	sd_event_source *timer;
	uint64_t end_ms = 0;
	sd_event *event;

	assert_return_code(sd_event_new(&event), 0);
	assert_return_code(sd_event_exit(event, 0), 0);
	assert_return_code(sd_event_loop(event), 0);
	timer = timer_new(event, on_timer, NULL);
	assert_null(timer);
	timer_set(timer, 0);
	timer_set_with_slack(timer, 0, 1);
	timer_set_earlier(timer, 0);
	timer_debounce(timer, 1, 2, &end_ms);
	timer_stop(timer);
	sd_event_unref(event);
}

static int open_reserves(void **state)
{
	return shortage_open(NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(resize_waits_for_memory_and_keeps_the_content),
		cmocka_unit_test(size_that_overflows_aborts_instead_of_waiting),
		cmocka_unit_test(new_timer_waits_for_memory),
		cmocka_unit_test(timer_of_a_finished_loop_is_null_and_can_be_used),
	};

	return cmocka_run_group_tests_name("memory", tests, open_reserves, NULL);
}
