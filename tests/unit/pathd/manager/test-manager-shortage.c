/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests of the manager when local calls fail despite the retries of util/shortage.h. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "manager-fixture-checks.h"
#include "store/store.h"
#include "util/pool.h"

static bool lacks_descriptors;

#define WRAP(type, name, ...)            \
	type __real_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__)

WRAP(int, socket, int domain, int type, int protocol)
{
	if (!lacks_descriptors)
		return __real_socket(domain, type, protocol);
	errno = EMFILE;
	return -1;
}

static void run_for_ms(struct fixture *fixture, uint64_t ms)
{
	const uint64_t end_us = now_us(fixture) + ms * 1000;

	while (now_us(fixture) < end_us)
		assert_true(sd_event_run(fixture->event, 100000) >= 0);
}

static void reconnect_without_descriptors_blames_no_portal_and_releases_no_write(void **state)
{
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	lacks_descriptors = true;
	fixture_lose(fixture, 1, PLANE_DOWN_RESET);
	run_for_ms(fixture, 40000);
	lacks_descriptors = false;
	assert_int_equal(fixture->sessions[1].drained, 0);
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "event"), "local-shortage");
	fixture_run(fixture, has_four_up);
	assert_int_equal(drain_timeouts(fixture, "session"), 0);
	assert_int_equal(problem_count(fixture), 0);
}

static int refuse_table(struct plane *plane, const struct plane_map_config *config,
			struct fault *fault)
{
	return fault_set(fault, -ENOSPC, "cannot create a socket");
}

static void refused_table_is_published_again(void **state)
{
	struct fixture *fixture = *state;
	const struct plane_ops working = fixture->ops;

	fixture->ops.map_publish = refuse_table;
	fixture_log_in(fixture, NULL);
	run_for_ms(fixture, 10000);
	assert_int_equal(count_events_of(fixture, EVENT_MAP_LOAD_FAILED), 1);
	fixture->ops = working;
	run_for_ms(fixture, 1100);
	assert_true(has_four_up(fixture));
}

static void hang(struct pool_job *job)
{
	usleep(60000000);
}

static void on_hang_done(struct pool_job *job)
{
}

static void hung_database_write_is_reported_until_it_completes(void **state)
{
	static struct pool_job job = { .run = hang,
				       .done = on_hang_done,
				       .queue = POOL_QUEUE_STORE };
	struct fixture *fixture = *state;

	fixture_log_in(fixture, NULL);
	pool_submit(fixture->pool, &job);
	assert_int_equal(manager_map_rename(fixture->manager, "mpath0", "data", NULL, NULL), 0);
	run_for_ms(fixture, 29000);
	assert_int_equal(problem_count(fixture), 0);
	run_for_ms(fixture, 7000);
	assert_string_equal(problem_field(fixture, 0, "event"), "state-not-stored");
	run_for_ms(fixture, 25000);
	assert_int_equal(problem_count(fixture), 0);
	assert_non_null(fixture_map(fixture, "data"));
}

static void hung_table_load_is_reported_until_it_completes(void **state)
{
	struct fixture *fixture = *state;
	uint32_t id;

	fixture_log_in(fixture, NULL);
	id = fixture_map(fixture, NULL)->id;
	fixture->events->map_load_error(fixture->manager, id,
					&(struct fault){ .code = -ETIME, .text = "it hangs" });
	assert_int_equal(problem_count(fixture), 1);
	assert_string_equal(problem_field(fixture, 0, "event"), "map-load-failed");
	fixture->events->map_load_error(fixture->manager, id, &(struct fault){ 0 });
	assert_int_equal(problem_count(fixture), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(reconnect_without_descriptors_blames_no_portal_and_releases_no_write),
		ROW(refused_table_is_published_again),
		ROW(hung_database_write_is_reported_until_it_completes),
		ROW(hung_table_load_is_reported_until_it_completes),
	};

	return cmocka_run_group_tests_name("manager shortage", tests, NULL, NULL);
}
