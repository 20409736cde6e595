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
#include "kernel/scsi/crew.h"

#define PATIENCE_US 20000000

struct rig {
	struct sd_event *event;
	struct crew *crew;
	struct crew_lane lanes[64];
	sem_t gate; /* stuck jobs wait on this */
	unsigned int order[128];
	unsigned int done, ended;
	unsigned int running, most; /* protected by the lock */
	pthread_mutex_t lock;
};

struct job {
	struct crew_job job;
	struct rig *rig;
	unsigned int number;
	bool stuck;
};

static void run(struct crew_job *crew_job)
{
	struct job *job = container_of(crew_job, struct job, job);
	struct rig *rig = job->rig;

	pthread_mutex_lock(&rig->lock);
	rig->running++;
	rig->most = MAX_OF(rig->most, rig->running);
	pthread_mutex_unlock(&rig->lock);
	if (job->stuck)
		sem_wait(&rig->gate);
	else
		nanosleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
	pthread_mutex_lock(&rig->lock);
	rig->running--;
	pthread_mutex_unlock(&rig->lock);
}

static void done(struct crew_job *crew_job, bool ended)
{
	struct job *job = container_of(crew_job, struct job, job);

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
	*job = (struct job){ .job = { .run = run, .done = done }, .rig = rig, .number = number,
			     .stuck = stuck };
	crew_submit(rig->crew, &rig->lanes[lane], &job->job);
}

static void await(struct rig *rig, unsigned int count)
{
	while (rig->done < count)
		assert_true(sd_event_run(rig->event, PATIENCE_US) > 0);
	assert_int_equal(rig->done, count);
}

static int set_up(void **state)
{
	struct rig *rig = calloc(1, sizeof(*rig));
	struct fault fault;

	assert_non_null(rig);
	for (size_t i = 0; i < ARRAY_SIZE(rig->lanes); i++)
		crew_lane_init(&rig->lanes[i]);
	sem_init(&rig->gate, 0, 0);
	pthread_mutex_init(&rig->lock, NULL);
	assert_true(sd_event_new(&rig->event) >= 0);
	assert_int_equal(crew_new(rig->event, 40, &rig->crew, &fault), 0);
	*state = rig;
	return 0;
}

static int tear_down(void **state)
{
	struct rig *rig = *state;

	crew_free(rig->crew, 10000);
	sd_event_unref(rig->event);
	sem_destroy(&rig->gate);
	pthread_mutex_destroy(&rig->lock);
	free(rig);
	return 0;
}

static void test_order(void **state)
{
	struct rig *rig = *state;

	for (unsigned int i = 0; i < 20; i++)
		submit(rig, 0, i, false);
	await(rig, 20);
	for (unsigned int i = 0; i < 20; i++)
		assert_int_equal(rig->order[i], i);
	assert_int_equal(rig->most, 1);
	assert_true(crew_lane_idle(rig->crew, &rig->lanes[0]));
}

static void test_stuck_lane(void **state)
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
	assert_false(crew_lane_idle(rig->crew, &rig->lanes[0]));
	for (unsigned int i = 0; i < 32; i++)
		sem_post(&rig->gate);
	while (rig->done < 96)
		assert_true(sd_event_run(rig->event, PATIENCE_US) > 0);
	assert_true(rig->most <= 40);
}

static void test_end(void **state)
{
	struct rig *rig = *state;

	submit(rig, 0, 0, true);
	while (rig->most == 0)
		nanosleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
	for (unsigned int i = 0; i < 3; i++)
		submit(rig, 0, i, false);
	sem_post(&rig->gate);
	crew_free(rig->crew, 10000);
	rig->crew = NULL;
	/* All four jobs were reported as ended by crew_free(); none completed normally. */
	assert_int_equal(rig->done, 0);
	assert_int_equal(rig->ended, 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		{ "a lane runs its jobs one at a time, in order", test_order, set_up, tear_down, NULL },
		{ "a lane that is stuck holds no other", test_stuck_lane, set_up, tear_down, NULL },
		{ "the end", test_end, set_up, tear_down, NULL },
	};

	return cmocka_run_group_tests_name("disks: crew", tests, NULL, NULL);
}
