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
#include "util/pool.h"
#include "host/resolve.h"

#define JOBS 50

struct fixture {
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
	struct fixture *fixture;
	int number;
};

static int set_up(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));

	pthread_mutex_init(&fixture->gate, NULL);
	if (sd_event_new(&fixture->event) < 0 ||
	    pool_new(fixture->event, 2, POOL_WITH_STORE, &fixture->pool, NULL) < 0)
		return -1;
	*state = fixture;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	pool_free(fixture->pool, 5000);
	sd_event_unref(fixture->event);
	pthread_mutex_destroy(&fixture->gate);
	free(fixture);
	return 0;
}

/* Runs the event loop until *@count reaches @wanted. The time limit only bounds a broken pool. */
static void loop_until(struct fixture *fixture, const int *count, int wanted)
{
	for (int i = 0; i < 1000 && *count < wanted; i++)
		assert_true(sd_event_run(fixture->event, 10000) >= 0);
	assert_int_equal(*count, wanted);
}

static void run_in_order(struct pool_job *job)
{
	struct numbered *numbered = container_of(job, struct numbered, job);
	struct fixture *fixture = numbered->fixture;
	const int running = __atomic_add_fetch(&fixture->running, 1, __ATOMIC_SEQ_CST);

	if (running > fixture->most_running)
		fixture->most_running = running;
	fixture->order[fixture->run_count++] = numbered->number;
	usleep(numbered->number % 3 * 100);
	__atomic_sub_fetch(&fixture->running, 1, __ATOMIC_SEQ_CST);
}

static void run_at_gate(struct pool_job *job)
{
	struct fixture *fixture = container_of(job, struct numbered, job)->fixture;

	__atomic_add_fetch(&fixture->at_gate, 1, __ATOMIC_SEQ_CST);
	pthread_mutex_lock(&fixture->gate);
	pthread_mutex_unlock(&fixture->gate);
	__atomic_add_fetch(&fixture->through_gate, 1, __ATOMIC_SEQ_CST);
}

static void count_done(struct pool_job *job)
{
	struct numbered *numbered = container_of(job, struct numbered, job);

	numbered->fixture->done_count++;
	numbered->fixture->cancelled_count += job->cancelled;
	free(numbered);
}

static struct numbered *submit(struct fixture *fixture, enum pool_queue lane,
			       void (*run)(struct pool_job *), int number)
{
	struct numbered *numbered = calloc(1, sizeof(*numbered));

	assert_non_null(numbered);
	*numbered = (struct numbered){
		.job = { .run = run, .done = count_done, .queue = lane },
		.fixture = fixture,
		.number = number,
	};
	pool_submit(fixture->pool, &numbered->job);
	return numbered;
}

static void store_jobs_run_one_at_a_time_in_order(void **state)
{
	struct fixture *fixture = *state;

	for (int i = 0; i < JOBS; i++)
		submit(fixture, POOL_QUEUE_STORE, run_in_order, i);
	assert_int_equal(pool_pending(fixture->pool), JOBS);
	assert_int_equal(fixture->done_count, 0);
	loop_until(fixture, &fixture->done_count, JOBS);
	for (int i = 0; i < JOBS; i++)
		assert_int_equal(fixture->order[i], i);
	assert_int_equal(fixture->most_running, 1);
	assert_int_equal(pool_pending(fixture->pool), 0);
}

static void stuck_jobs_do_not_block_store_queue(void **state)
{
	struct fixture *fixture = *state;

	pthread_mutex_lock(&fixture->gate);
	for (int i = 0; i < 5; i++)
		submit(fixture, POOL_QUEUE_ANY, run_at_gate, 0);
	submit(fixture, POOL_QUEUE_STORE, run_in_order, 1);
	loop_until(fixture, &fixture->done_count, 1);
	assert_int_equal(fixture->order[0], 1);
	pthread_mutex_unlock(&fixture->gate);
	loop_until(fixture, &fixture->done_count, 6);
}

static void hung_file_jobs_occupy_one_thread(void **state)
{
	struct fixture *fixture = *state;

	pthread_mutex_lock(&fixture->gate);
	for (int i = 0; i < 5; i++)
		submit(fixture, POOL_QUEUE_FILES, run_at_gate, 0);
	submit(fixture, POOL_QUEUE_ANY, run_in_order, 1);
	submit(fixture, POOL_QUEUE_STORE, run_in_order, 2);
	loop_until(fixture, &fixture->done_count, 2);
	assert_in_range(__atomic_load_n(&fixture->at_gate, __ATOMIC_SEQ_CST), 0, 1);
	pthread_mutex_unlock(&fixture->gate);
	loop_until(fixture, &fixture->done_count, 7);
}

static void free_runs_all_store_jobs(void **state)
{
	struct fixture *fixture = *state;

	for (int i = 0; i < JOBS; i++)
		submit(fixture, POOL_QUEUE_STORE, run_in_order, i);
	pool_free(fixture->pool, 0);
	fixture->pool = NULL;
	assert_int_equal(fixture->run_count, JOBS);
	assert_int_equal(fixture->done_count, JOBS);
	assert_int_equal(fixture->cancelled_count, 0);
}

static void submit_one_more(struct pool_job *job)
{
	struct numbered *numbered = container_of(job, struct numbered, job);
	struct fixture *fixture = numbered->fixture;

	count_done(job);
	if (fixture->done_count == 1)
		submit(fixture, POOL_QUEUE_STORE, run_in_order, 2);
}

static void drain_waits_only_for_store_jobs(void **state)
{
	struct fixture *fixture = *state;
	struct numbered *first;

	pthread_mutex_lock(&fixture->gate);
	submit(fixture, POOL_QUEUE_ANY, run_at_gate, 0);
	first = submit(fixture, POOL_QUEUE_STORE, run_in_order, 1);
	first->job.done = submit_one_more;
	pool_drain(fixture->pool);
	assert_int_equal(fixture->done_count, 2);
	assert_int_equal(fixture->order[1], 2);
	assert_int_equal(pool_pending(fixture->pool), 1);
	pthread_mutex_unlock(&fixture->gate);
	loop_until(fixture, &fixture->done_count, 3);
	pool_drain(fixture->pool);
	pool_drain(NULL);
}

static void await_two(const int *count)
{
	for (int i = 0; i < 10000 && __atomic_load_n(count, __ATOMIC_SEQ_CST) < 2; i++)
		usleep(1000);
	assert_int_equal(__atomic_load_n(count, __ATOMIC_SEQ_CST), 2);
}

/* The daemon must be able to exit while lookups hang on an unresponsive name server. */
static void free_does_not_wait_for_stuck_jobs(void **state)
{
	static struct numbered *abandoned[2]; /* stays reachable to avoid a leak report */
	struct fixture *fixture = *state;

	pthread_mutex_lock(&fixture->gate);
	for (int i = 0; i < 2; i++)
		abandoned[i] = submit(fixture, POOL_QUEUE_ANY, run_at_gate, 0);
	await_two(&fixture->at_gate);
	for (int i = 0; i < 4; i++)
		submit(fixture, POOL_QUEUE_ANY, run_in_order, i);
	pool_free(fixture->pool, 1);
	fixture->pool = NULL;
	assert_non_null(abandoned[0]);
	assert_int_equal(fixture->run_count, 0);
	assert_int_equal(fixture->cancelled_count, 4);
	assert_int_equal(fixture->done_count, 4);
	/* The abandoned threads exit when their jobs return. */
	pthread_mutex_unlock(&fixture->gate);
	await_two(&fixture->through_gate);
}

/* ---- name resolution ---- */

struct lookup {
	int count;
	int code;
	size_t addresses;
	union resolve_address first;
};

static void on_resolved(void *owner, const struct resolve_result *result)
{
	struct lookup *lookup = owner;

	lookup->count++;
	lookup->code = result->code;
	lookup->addresses = result->count;
	if (result->count > 0)
		lookup->first = result->addresses[0];
}

static void names_are_resolved(void **state)
{
	struct fixture *fixture = *state;
	struct lookup lookup = { 0 };

	assert_non_null(resolve_start(fixture->pool, "localhost", 3260, on_resolved, &lookup));
	assert_int_equal(lookup.count, 0);
	loop_until(fixture, &lookup.count, 1);
	assert_int_equal(lookup.code, 0);
	assert_true(lookup.addresses >= 1);
	assert_true(lookup.first.any.sa_family == AF_INET
			    ? lookup.first.in.sin_port == htons(3260)
			    : lookup.first.in6.sin6_port == htons(3260));
}

static void a_bad_name_is_an_error(void **state)
{
	struct fixture *fixture = *state;
	struct lookup lookup = { 0 };

	assert_non_null(
		resolve_start(fixture->pool, "a name with blanks", 3260, on_resolved, &lookup));
	loop_until(fixture, &lookup.count, 1);
	assert_true(lookup.code < 0);
	assert_int_equal(lookup.addresses, 0);
}

static void cancelled_lookup_has_no_callback(void **state)
{
	struct fixture *fixture = *state;
	struct lookup cancelled = { 0 };
	struct lookup other = { 0 };

	resolve_cancel(resolve_start(fixture->pool, "127.0.0.1", 1, on_resolved, &cancelled));
	for (int i = 0; i < 100 && pool_pending(fixture->pool) > 0; i++)
		sd_event_run(fixture->event, 10000);
	assert_non_null(resolve_start(fixture->pool, "127.0.0.1", 1, on_resolved, &other));
	loop_until(fixture, &other.count, 1);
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
		WITH_POOL(stuck_jobs_do_not_block_store_queue),
		WITH_POOL(hung_file_jobs_occupy_one_thread),
		WITH_POOL(free_runs_all_store_jobs),
		WITH_POOL(drain_waits_only_for_store_jobs),
		WITH_POOL(names_are_resolved),
		WITH_POOL(a_bad_name_is_an_error),
		WITH_POOL(cancelled_lookup_has_no_callback),
		cmocka_unit_test(numeric_addresses_need_no_pool),
		WITH_POOL(free_does_not_wait_for_stuck_jobs),
	};

	return cmocka_run_group_tests_name("pool", tests, NULL, NULL);
}
