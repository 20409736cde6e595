/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <systemd/sd-event.h>
#include <time.h>

#include "base/array.h"
#include "base/fault.h"
#include "util/pool.h"

#define TIMEOUT_US 20000000
#define QUEUE(number) (100 + (number))

struct fixture {
	struct sd_event *event;
	struct pool *pool;
	sem_t gate; /* stuck jobs wait on this */
	unsigned int order[128];
	unsigned int done, ended;
	unsigned int running, max_running; /* protected by the lock */
	pthread_mutex_t lock;
};

struct job {
	struct pool_job job;
	struct fixture *fixture;
	unsigned int number;
	bool stuck;
	unsigned int retries;
};

static bool threads_are_short;

typeof(pthread_create) __real_pthread_create, __wrap_pthread_create;
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
			  void *(*start)(void *), void *argument)
{
	return threads_are_short ? EAGAIN
				 : __real_pthread_create(thread, attributes, start, argument);
}

static void run(struct pool_job *pool_job)
{
	struct job *job = container_of(pool_job, struct job, job);
	struct fixture *fixture = job->fixture;

	pthread_mutex_lock(&fixture->lock);
	fixture->running++;
	fixture->max_running = MAX_OF(fixture->max_running, fixture->running);
	pthread_mutex_unlock(&fixture->lock);
	if (job->stuck)
		sem_wait(&fixture->gate);
	else
		nanosleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
	pthread_mutex_lock(&fixture->lock);
	fixture->running--;
	pthread_mutex_unlock(&fixture->lock);
}

static void done(struct pool_job *pool_job)
{
	const bool ended = pool_job->cancelled;
	struct job *job = container_of(pool_job, struct job, job);

	if (!ended)
		job->fixture->order[job->fixture->done] = job->number;
	job->fixture->done += !ended;
	job->fixture->ended += ended;
	free(job);
}

static void submit(struct fixture *fixture, unsigned int lane, unsigned int number, bool stuck)
{
	struct job *job = calloc(1, sizeof(*job));

	assert_non_null(job);
	*job = (struct job){ .job = { .run = run, .done = done, .queue = QUEUE(lane) },
			     .fixture = fixture,
			     .number = number,
			     .stuck = stuck };
	pool_submit(fixture->pool, &job->job);
}

static void await(struct fixture *fixture, unsigned int count)
{
	while (fixture->done < count)
		assert_true(sd_event_run(fixture->event, TIMEOUT_US) > 0);
	assert_int_equal(fixture->done, count);
}

static int set_up_with(void **state, unsigned int flags)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));
	struct fault fault;

	assert_non_null(fixture);
	sem_init(&fixture->gate, 0, 0);
	pthread_mutex_init(&fixture->lock, NULL);
	assert_true(sd_event_new(&fixture->event) >= 0);
	assert_int_equal(pool_new(fixture->event, 40, flags, &fixture->pool, &fault), 0);
	*state = fixture;
	return 0;
}

static int set_up(void **state)
{
	return set_up_with(state, POOL_ON_DEMAND);
}

static int set_up_batch(void **state)
{
	return set_up_with(state, POOL_ON_DEMAND | POOL_BATCH);
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	pool_free(fixture->pool, 10000);
	sd_event_unref(fixture->event);
	sem_destroy(&fixture->gate);
	pthread_mutex_destroy(&fixture->lock);
	free(fixture);
	return 0;
}

static void jobs_of_one_queue_run_serially_in_order(void **state)
{
	struct fixture *fixture = *state;

	for (unsigned int i = 0; i < 20; i++)
		submit(fixture, 0, i, false);
	await(fixture, 20);
	for (unsigned int i = 0; i < 20; i++)
		assert_int_equal(fixture->order[i], i);
	assert_int_equal(fixture->max_running, 1);
	assert_true(pool_queue_is_idle(fixture->pool, QUEUE(0)));
}

static void stuck_queue_does_not_block_other_queues(void **state)
{
	struct fixture *fixture = *state;

	for (unsigned int i = 0; i < 32; i++) {
		submit(fixture, i, i, true);
		submit(fixture, i, i, false);
	}
	for (unsigned int i = 32; i < 64; i++)
		submit(fixture, i, i, false);
	await(fixture, 32);
	for (unsigned int i = 0; i < 32; i++)
		assert_true(fixture->order[i] >= 32);
	assert_false(pool_queue_is_idle(fixture->pool, QUEUE(0)));
	for (unsigned int i = 0; i < 32; i++)
		sem_post(&fixture->gate);
	while (fixture->done < 96)
		assert_true(sd_event_run(fixture->event, TIMEOUT_US) > 0);
	assert_true(fixture->max_running <= 40);
}

static void waiting_job_gets_a_thread_after_a_shortage(void **state)
{
	struct fixture *fixture = *state;

	threads_are_short = true;
	submit(fixture, 0, 0, true);
	submit(fixture, 1, 1, false);
	threads_are_short = false;
	await(fixture, 1);
	sem_post(&fixture->gate);
	await(fixture, 2);
}

static void backlog_counts_only_jobs_that_wait_for_a_thread(void **state)
{
	struct fixture *fixture = *state;

	threads_are_short = true;
	submit(fixture, 0, 0, false);
	submit(fixture, 0, 1, true);
	submit(fixture, 0, 2, false);
	await(fixture, 1); /* although its batch has not ended */
	while (pool_queue_started_ms(fixture->pool, QUEUE(0)) == 0)
		assert_true(sd_event_run(fixture->event, TIMEOUT_US) > 0);
	assert_false(pool_has_backlog(fixture->pool));
	submit(fixture, 1, 3, false);
	assert_true(pool_has_backlog(fixture->pool));
	assert_int_equal(pool_queue_started_ms(fixture->pool, QUEUE(1)), 0);
	threads_are_short = false;
	await(fixture, 2);
	sem_post(&fixture->gate);
	await(fixture, 4);
}

static void free_cancels_all_pending_jobs(void **state)
{
	struct fixture *fixture = *state;

	submit(fixture, 0, 0, true);
	while (fixture->max_running == 0)
		nanosleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
	for (unsigned int i = 0; i < 3; i++)
		submit(fixture, 0, i, false);
	sem_post(&fixture->gate);
	pool_free(fixture->pool, 10000);
	fixture->pool = NULL;
	/* All four jobs were reported as ended by pool_free(); none completed normally. */
	assert_int_equal(fixture->done, 0);
	assert_int_equal(fixture->ended, 4);
}

static void retry(struct pool_job *pool_job)
{
	struct job *job = container_of(pool_job, struct job, job);

	if (job->retries-- > 0)
		pool_retry(pool_job, 100);
}

static struct job *new_retrying_job(struct fixture *fixture, uint64_t queue, unsigned int retries)
{
	struct job *job = calloc(1, sizeof(*job));

	assert_non_null(job);
	job->job = (struct pool_job){ .run = retry, .done = done, .queue = queue };
	job->fixture = fixture;
	job->retries = retries;
	return job;
}

static void retry_delays_only_its_own_queue(void **state)
{
	struct fixture *fixture = *state;

	pool_free(fixture->pool, 10000);
	assert_int_equal(pool_new(fixture->event, 1, POOL_URGENT, &fixture->pool, NULL), 0);
	pool_submit(fixture->pool, &new_retrying_job(fixture, QUEUE(0), 2)->job);
	submit(fixture, 0, 1, false);
	submit(fixture, 1, 2, false);
	await(fixture, 3);
	assert_memory_equal(fixture->order, ((unsigned int[]){ 2, 0, 1 }), 3 * sizeof(int));
}

static void cancel_completes_delayed_and_retrying_jobs(void **state)
{
	struct fixture *fixture = *state;
	struct job *delayed = new_retrying_job(fixture, POOL_QUEUE_ANY, 0);
	struct job *retrying = new_retrying_job(fixture, POOL_QUEUE_ANY, 1000000);

	pool_submit_at(fixture->pool, &delayed->job, UINT64_C(1) << 40);
	pool_submit(fixture->pool, &retrying->job);
	submit(fixture, 0, 1, false);
	await(fixture, 1);
	pool_cancel(fixture->pool, &delayed->job);
	pool_cancel(fixture->pool, &retrying->job);
	while (pool_pending(fixture->pool) > 0)
		assert_true(sd_event_run(fixture->event, TIMEOUT_US) > 0);
	assert_int_equal(fixture->ended, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		{ "jobs of one queue run serially in order",
		  jobs_of_one_queue_run_serially_in_order, set_up, tear_down, NULL },
		{ "a stuck queue does not block other queues",
		  stuck_queue_does_not_block_other_queues, set_up, tear_down, NULL },
		{ "a waiting job gets a thread after a shortage",
		  waiting_job_gets_a_thread_after_a_shortage, set_up, tear_down, NULL },
		{ "a stuck queue does not block the rest of a batch",
		  stuck_queue_does_not_block_other_queues, set_up_batch, tear_down, NULL },
		{ "the backlog counts only jobs that wait for a thread",
		  backlog_counts_only_jobs_that_wait_for_a_thread, set_up_batch, tear_down, NULL },
		{ "freeing the pool cancels all pending jobs", free_cancels_all_pending_jobs,
		  set_up, tear_down, NULL },
		{ "a retry delays only its own queue", retry_delays_only_its_own_queue, set_up,
		  tear_down, NULL },
		{ "cancelling completes delayed and retrying jobs",
		  cancel_completes_delayed_and_retrying_jobs, set_up, tear_down, NULL },
	};

	return cmocka_run_group_tests_name("pool: serial queues", tests, NULL, NULL);
}
