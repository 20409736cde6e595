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

struct rig {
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
	struct rig *rig;
	unsigned int number;
	bool stuck;
};

static void run(struct worker_job *worker_job)
{
	struct job *job = container_of(worker_job, struct job, job);
	struct rig *rig = job->rig;

	pthread_mutex_lock(&rig->lock);
	rig->running++;
	rig->max_running = MAX_OF(rig->max_running, rig->running);
	pthread_mutex_unlock(&rig->lock);
	if (job->stuck)
		sem_wait(&rig->gate);
	else
		nanosleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
	pthread_mutex_lock(&rig->lock);
	rig->running--;
	pthread_mutex_unlock(&rig->lock);
}

static void done(struct worker_job *worker_job, bool ended)
{
	struct job *job = container_of(worker_job, struct job, job);

	if (!ended)
		job->rig->order[job->rig->done] = job->number;
	job->rig->done += !ended;
	job->rig->ended += ended;
	free(job);
}

static void submit(struct rig *rig, unsigned int lane, unsigned int number, bool stuck)
{
	struct job *job = calloc(1, sizeof(*job));

	assert_non_null(job);
	*job = (struct job){
		.job = { .run = run, .done = done }, .rig = rig, .number = number, .stuck = stuck
	};
	worker_pool_submit(rig->worker_pool, &rig->lanes[lane], &job->job);
}

static void await(struct rig *rig, unsigned int count)
{
	while (rig->done < count)
		assert_true(sd_event_run(rig->event, TIMEOUT_US) > 0);
	assert_int_equal(rig->done, count);
}

static int set_up(void **state)
{
	struct rig *rig = calloc(1, sizeof(*rig));
	struct fault fault;

	assert_non_null(rig);
	for (size_t i = 0; i < ARRAY_SIZE(rig->lanes); i++)
		worker_queue_init(&rig->lanes[i]);
	sem_init(&rig->gate, 0, 0);
	pthread_mutex_init(&rig->lock, NULL);
	assert_true(sd_event_new(&rig->event) >= 0);
	assert_int_equal(worker_pool_new(rig->event, 40, &rig->worker_pool, &fault), 0);
	*state = rig;
	return 0;
}

static int tear_down(void **state)
{
	struct rig *rig = *state;

	worker_pool_free(rig->worker_pool, 10000);
	sd_event_unref(rig->event);
	sem_destroy(&rig->gate);
	pthread_mutex_destroy(&rig->lock);
	free(rig);
	return 0;
}

static void jobs_of_one_queue_run_serially_in_order(void **state)
{
	struct rig *rig = *state;

	for (unsigned int i = 0; i < 20; i++)
		submit(rig, 0, i, false);
	await(rig, 20);
	for (unsigned int i = 0; i < 20; i++)
		assert_int_equal(rig->order[i], i);
	assert_int_equal(rig->max_running, 1);
	assert_true(worker_queue_is_idle(rig->worker_pool, &rig->lanes[0]));
}

static void stuck_queue_does_not_block_other_queues(void **state)
{
	struct rig *rig = *state;

	for (unsigned int i = 0; i < 32; i++) {
		submit(rig, i, i, true);
		submit(rig, i, i, false);
	}
	for (unsigned int i = 32; i < 64; i++)
		submit(rig, i, i, false);
	await(rig, 32);
	for (unsigned int i = 0; i < 32; i++)
		assert_true(rig->order[i] >= 32);
	assert_false(worker_queue_is_idle(rig->worker_pool, &rig->lanes[0]));
	for (unsigned int i = 0; i < 32; i++)
		sem_post(&rig->gate);
	while (rig->done < 96)
		assert_true(sd_event_run(rig->event, TIMEOUT_US) > 0);
	assert_true(rig->max_running <= 40);
}

static void free_cancels_all_pending_jobs(void **state)
{
	struct rig *rig = *state;

	submit(rig, 0, 0, true);
	while (rig->max_running == 0)
		nanosleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
	for (unsigned int i = 0; i < 3; i++)
		submit(rig, 0, i, false);
	sem_post(&rig->gate);
	worker_pool_free(rig->worker_pool, 10000);
	rig->worker_pool = NULL;
	/* All four jobs were reported as ended by worker_pool_free(); none completed normally. */
	assert_int_equal(rig->done, 0);
	assert_int_equal(rig->ended, 4);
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
