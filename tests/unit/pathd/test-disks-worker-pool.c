/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <systemd/sd-event.h>
#include <time.h>

#include "base/array.h"
#include "base/fault.h"
#include "kernel/scsi/worker-pool.h"

#define TIMEOUT_US 20000000

struct fixture {
	struct sd_event *event;
	struct worker_pool *worker_pool;
	struct worker_queue lanes[64];
	sem_t gate; /* stuck jobs wait on this */
	unsigned int order[128];
	unsigned int done, ended;
	unsigned int running, max_running; /* protected by the lock */
	pthread_mutex_t lock;
};

struct job {
	struct worker_job job;
	struct fixture *fixture;
	unsigned int number;
	bool stuck;
};

static void run(struct worker_job *worker_job)
{
	struct job *job = container_of(worker_job, struct job, job);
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

static void done(struct worker_job *worker_job, bool ended)
{
	struct job *job = container_of(worker_job, struct job, job);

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
	*job = (struct job){ .job = { .run = run, .done = done },
			     .fixture = fixture,
			     .number = number,
			     .stuck = stuck };
	worker_pool_submit(fixture->worker_pool, &fixture->lanes[lane], &job->job);
}

static void await(struct fixture *fixture, unsigned int count)
{
	while (fixture->done < count)
		assert_true(sd_event_run(fixture->event, TIMEOUT_US) > 0);
	assert_int_equal(fixture->done, count);
}

static int set_up(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));
	struct fault fault;

	assert_non_null(fixture);
	for (size_t i = 0; i < ARRAY_SIZE(fixture->lanes); i++)
		worker_queue_init(&fixture->lanes[i]);
	sem_init(&fixture->gate, 0, 0);
	pthread_mutex_init(&fixture->lock, NULL);
	assert_true(sd_event_new(&fixture->event) >= 0);
	assert_int_equal(worker_pool_new(fixture->event, 40, &fixture->worker_pool, &fault), 0);
	*state = fixture;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *fixture = *state;

	worker_pool_free(fixture->worker_pool, 10000);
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
	assert_true(worker_queue_is_idle(fixture->worker_pool, &fixture->lanes[0]));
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
	assert_false(worker_queue_is_idle(fixture->worker_pool, &fixture->lanes[0]));
	for (unsigned int i = 0; i < 32; i++)
		sem_post(&fixture->gate);
	while (fixture->done < 96)
		assert_true(sd_event_run(fixture->event, TIMEOUT_US) > 0);
	assert_true(fixture->max_running <= 40);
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
	worker_pool_free(fixture->worker_pool, 10000);
	fixture->worker_pool = NULL;
	/* All four jobs were reported as ended by worker_pool_free(); none completed normally. */
	assert_int_equal(fixture->done, 0);
	assert_int_equal(fixture->ended, 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		{ "jobs of one queue run serially in order",
		  jobs_of_one_queue_run_serially_in_order, set_up, tear_down, NULL },
		{ "a stuck queue does not block other queues",
		  stuck_queue_does_not_block_other_queues, set_up, tear_down, NULL },
		{ "freeing the pool cancels all pending jobs", free_cancels_all_pending_jobs,
		  set_up, tear_down, NULL },
	};

	return cmocka_run_group_tests_name("disks: worker pool", tests, NULL, NULL);
}
