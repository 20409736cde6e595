/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests for the thread pool (job order, completion in the event loop, shutdown) and name
 * resolution.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "state/pool.h"
#include "state/resolve.h"

#define JOBS 50

struct world {
	sd_event *event;
	struct pool *pool;
	pthread_mutex_t gate; /* a test holds this to block jobs */
	int order[JOBS];      /* job numbers in execution order */
	int running;          /* jobs currently in run_in_order() */
	int most_running;
	int run_count;
	int done_count;
	int cancelled_count;
	int at_gate; /* jobs that have entered run_at_gate() */
	int through_gate;
};

struct numbered {
	struct pool_job job;
	struct world *world;
	int number;
};

static int set_up(void **state)
{
	struct world *world = calloc(1, sizeof(*world));

	pthread_mutex_init(&world->gate, NULL);
	if (sd_event_new(&world->event) < 0 ||
	    pool_new(world->event, 2, true, &world->pool, NULL) < 0)
		return -1;
	*state = world;
	return 0;
}

static int tear_down(void **state)
{
	struct world *world = *state;

	pool_free(world->pool, 5000);
	sd_event_unref(world->event);
	pthread_mutex_destroy(&world->gate);
	free(world);
	return 0;
}

/* Runs the event loop until *@count reaches @wanted. The time limit only bounds a broken pool. */
static void loop_until(struct world *world, const int *count, int wanted)
{
	for (int i = 0; i < 1000 && *count < wanted; i++)
		assert_true(sd_event_run(world->event, 10000) >= 0);
	assert_int_equal(*count, wanted);
}

static void run_in_order(struct pool_job *job)
{
	struct numbered *numbered = container_of(job, struct numbered, job);
	struct world *world = numbered->world;
	const int running = __atomic_add_fetch(&world->running, 1, __ATOMIC_SEQ_CST);

	if (running > world->most_running)
		world->most_running = running;
	world->order[world->run_count++] = numbered->number;
	usleep(numbered->number % 3 * 100);
	__atomic_sub_fetch(&world->running, 1, __ATOMIC_SEQ_CST);
}

static void run_at_gate(struct pool_job *job)
{
	struct world *world = container_of(job, struct numbered, job)->world;

	__atomic_add_fetch(&world->at_gate, 1, __ATOMIC_SEQ_CST);
	pthread_mutex_lock(&world->gate);
	pthread_mutex_unlock(&world->gate);
	__atomic_add_fetch(&world->through_gate, 1, __ATOMIC_SEQ_CST);
}

static void count_done(struct pool_job *job)
{
	struct numbered *numbered = container_of(job, struct numbered, job);

	numbered->world->done_count++;
	numbered->world->cancelled_count += job->cancelled;
	free(numbered);
}

static struct numbered *submit(struct world *world, enum pool_lane lane,
			       void (*run)(struct pool_job *), int number)
{
	struct numbered *numbered = calloc(1, sizeof(*numbered));

	assert_non_null(numbered);
	*numbered = (struct numbered){
		.job = { .run = run, .done = count_done, .lane = lane },
		.world = world,
		.number = number,
	};
	pool_submit(world->pool, &numbered->job);
	return numbered;
}

static void store_jobs_run_one_at_a_time_in_order(void **state)
{
	struct world *world = *state;

	for (int i = 0; i < JOBS; i++)
		submit(world, POOL_LANE_STORE, run_in_order, i);
	assert_int_equal(pool_pending(world->pool), JOBS);
	assert_int_equal(world->done_count, 0);
	loop_until(world, &world->done_count, JOBS);
	for (int i = 0; i < JOBS; i++)
		assert_int_equal(world->order[i], i);
	assert_int_equal(world->most_running, 1);
	assert_int_equal(pool_pending(world->pool), 0);
}

static void stuck_jobs_do_not_hold_the_store_lane_up(void **state)
{
	struct world *world = *state;

	pthread_mutex_lock(&world->gate);
	for (int i = 0; i < 5; i++)
		submit(world, POOL_LANE_ANY, run_at_gate, 0);
	submit(world, POOL_LANE_STORE, run_in_order, 1);
	loop_until(world, &world->done_count, 1);
	assert_int_equal(world->order[0], 1);
	pthread_mutex_unlock(&world->gate);
	loop_until(world, &world->done_count, 6);
}

static void files_that_hang_cost_one_thread(void **state)
{
	struct world *world = *state;

	pthread_mutex_lock(&world->gate);
	for (int i = 0; i < 5; i++)
		submit(world, POOL_LANE_FILES, run_at_gate, 0);
	submit(world, POOL_LANE_ANY, run_in_order, 1);
	submit(world, POOL_LANE_STORE, run_in_order, 2);
	loop_until(world, &world->done_count, 2);
	assert_in_range(__atomic_load_n(&world->at_gate, __ATOMIC_SEQ_CST), 0, 1);
	pthread_mutex_unlock(&world->gate);
	loop_until(world, &world->done_count, 7);
}

static void at_the_end_store_jobs_are_all_run(void **state)
{
	struct world *world = *state;

	for (int i = 0; i < JOBS; i++)
		submit(world, POOL_LANE_STORE, run_in_order, i);
	pool_free(world->pool, 0);
	world->pool = NULL;
	assert_int_equal(world->run_count, JOBS);
	assert_int_equal(world->done_count, JOBS);
	assert_int_equal(world->cancelled_count, 0);
}

static void submit_one_more(struct pool_job *job)
{
	struct numbered *numbered = container_of(job, struct numbered, job);
	struct world *world = numbered->world;

	count_done(job);
	if (world->done_count == 1)
		submit(world, POOL_LANE_STORE, run_in_order, 2);
}

static void draining_runs_store_jobs_and_leaves_others(void **state)
{
	struct world *world = *state;
	struct numbered *first;

	pthread_mutex_lock(&world->gate);
	submit(world, POOL_LANE_ANY, run_at_gate, 0);
	first = submit(world, POOL_LANE_STORE, run_in_order, 1);
	first->job.done = submit_one_more;
	pool_drain(world->pool);
	assert_int_equal(world->done_count, 2);
	assert_int_equal(world->order[1], 2);
	assert_int_equal(pool_pending(world->pool), 1);
	pthread_mutex_unlock(&world->gate);
	loop_until(world, &world->done_count, 3);
	pool_drain(world->pool);
	pool_drain(NULL);
}

static void await_two(const int *count)
{
	for (int i = 0; i < 10000 && __atomic_load_n(count, __ATOMIC_SEQ_CST) < 2; i++)
		usleep(1000);
	assert_int_equal(__atomic_load_n(count, __ATOMIC_SEQ_CST), 2);
}

/* The daemon must be able to exit while lookups hang on an unresponsive name server. */
static void the_end_waits_for_nobody_else(void **state)
{
	static struct numbered *left_behind[2]; /* stays reachable to avoid a leak report */
	struct world *world = *state;

	pthread_mutex_lock(&world->gate);
	for (int i = 0; i < 2; i++)
		left_behind[i] = submit(world, POOL_LANE_ANY, run_at_gate, 0);
	await_two(&world->at_gate);
	for (int i = 0; i < 4; i++)
		submit(world, POOL_LANE_ANY, run_in_order, i);
	pool_free(world->pool, 1);
	world->pool = NULL;
	assert_non_null(left_behind[0]);
	assert_int_equal(world->run_count, 0);
	assert_int_equal(world->cancelled_count, 4);
	assert_int_equal(world->done_count, 4);
	/* The abandoned threads exit when their jobs return. */
	pthread_mutex_unlock(&world->gate);
	await_two(&world->through_gate);
}

/* ---- name resolution ---- */

struct answer {
	int count;
	int code;
	size_t addresses;
	union resolve_address first;
};

static void on_resolved(void *owner, const struct resolve_result *result)
{
	struct answer *answer = owner;

	answer->count++;
	answer->code = result->code;
	answer->addresses = result->count;
	if (result->count > 0)
		answer->first = result->addresses[0];
}

static void names_are_resolved(void **state)
{
	struct world *world = *state;
	struct answer answer = { 0 };

	assert_non_null(resolve_start(world->pool, "localhost", 3260, on_resolved, &answer));
	assert_int_equal(answer.count, 0);
	loop_until(world, &answer.count, 1);
	assert_int_equal(answer.code, 0);
	assert_true(answer.addresses >= 1);
	assert_true(answer.first.any.sa_family == AF_INET ?
			    answer.first.in.sin_port == htons(3260) :
			    answer.first.in6.sin6_port == htons(3260));
}

static void a_bad_name_is_an_error(void **state)
{
	struct world *world = *state;
	struct answer answer = { 0 };

	assert_non_null(resolve_start(world->pool, "a name with blanks", 3260, on_resolved, &answer));
	loop_until(world, &answer.count, 1);
	assert_true(answer.code < 0);
	assert_int_equal(answer.addresses, 0);
}

static void a_cancelled_one_says_nothing(void **state)
{
	struct world *world = *state;
	struct answer cancelled = { 0 };
	struct answer other = { 0 };

	resolve_cancel(resolve_start(world->pool, "127.0.0.1", 1, on_resolved, &cancelled));
	for (int i = 0; i < 100 && pool_pending(world->pool) > 0; i++)
		sd_event_run(world->event, 10000);
	assert_non_null(resolve_start(world->pool, "127.0.0.1", 1, on_resolved, &other));
	loop_until(world, &other.count, 1);
	assert_int_equal(cancelled.count, 0);
}

static void numeric_addresses_need_no_pool(void **state)
{
	union resolve_address address;

	assert_int_equal(resolve_numeric("127.0.0.2", 3261, &address), 0);
	assert_int_equal(address.in.sin_family, AF_INET);
	assert_int_equal(address.in.sin_addr.s_addr, htonl(0x7f000002));
	assert_int_equal(address.in.sin_port, htons(3261));
	assert_int_equal(resolve_numeric("::1", 3261, &address), 0);
	assert_int_equal(address.in6.sin6_family, AF_INET6);
	assert_int_equal(address.in6.sin6_port, htons(3261));
	assert_int_equal(resolve_numeric("localhost", 3261, &address), -EINVAL);
	assert_int_equal(resolve_numeric("", 3261, &address), -EINVAL);
}

#define WITH_POOL(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	static const struct CMUnitTest tests[] = {
		WITH_POOL(store_jobs_run_one_at_a_time_in_order),
		WITH_POOL(stuck_jobs_do_not_hold_the_store_lane_up),
		WITH_POOL(files_that_hang_cost_one_thread),
		WITH_POOL(at_the_end_store_jobs_are_all_run),
		WITH_POOL(draining_runs_store_jobs_and_leaves_others),
		WITH_POOL(names_are_resolved),
		WITH_POOL(a_bad_name_is_an_error),
		WITH_POOL(a_cancelled_one_says_nothing),
		cmocka_unit_test(numeric_addresses_need_no_pool),
		WITH_POOL(the_end_waits_for_nobody_else),
	};

	return cmocka_run_group_tests_name("pool", tests, NULL, NULL);
}
