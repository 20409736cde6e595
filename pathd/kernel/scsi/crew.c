/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "crew.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <systemd/sd-event.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "state/turn.h"

#define IDLE_S 10                /* an idle thread exits after this time */
#define STACK_BYTES (128 * 1024) /* jobs only make system calls with small buffers */

struct crew {
	pthread_mutex_t lock;
	pthread_cond_t work;  /* signals a ready queue, or shutdown */
	pthread_cond_t quiet; /* signals that a job finished or a thread exited */
	struct list ready;    /* queues with a job to start */
	unsigned int ready_count;
	struct list finished; /* jobs that wait for done() in the loop */
	unsigned int threads_max;
	unsigned int alive;   /* number of threads */
	unsigned int busy;    /* threads that are running a job */
	unsigned int holders; /* references: the threads and the owner */
	bool ending;
	bool abandoned; /* the owner no longer waits for running jobs */
	int fd;         /* eventfd; signals finished jobs */
	sd_event_source *source;
};

/* Drop a reference and unlock the mutex. The last reference frees the pool. */
static void release(struct crew *crew)
{
	const bool last = --crew->holders == 0;

	pthread_mutex_unlock(&crew->lock);
	if (!last)
		return;
	pthread_cond_destroy(&crew->work);
	pthread_cond_destroy(&crew->quiet);
	pthread_mutex_destroy(&crew->lock);
	if (crew->fd >= 0)
		close(crew->fd);
	free(crew);
}

/* Add the queue to the ready list if it can start a job; returns true if added. Needs the lock. */
static bool make_ready(struct crew *crew, struct crew_lane *lane)
{
	if (lane->running || list_empty(&lane->jobs) || !list_empty(&lane->ready))
		return false;
	list_append(&crew->ready, &lane->ready);
	crew->ready_count++;
	return true;
}

/* Dequeue the next job, or return NULL. The caller holds the lock. */
static struct crew_job *begin_job(struct crew *crew)
{
	struct crew_lane *lane;
	struct crew_job *job;

	if (list_empty(&crew->ready))
		return NULL;
	lane = list_first(&crew->ready, struct crew_lane, ready);
	list_remove(&lane->ready);
	crew->ready_count--;
	job = list_first(&lane->jobs, struct crew_job, node);
	list_remove(&job->node);
	lane->running = true;
	crew->busy++;
	return job;
}

/*
 * Move a job to the finished list. Returns true if the loop must be woken, which is needed only for
 * the first entry because the loop drains the whole list. The caller holds the lock.
 */
static bool end_job(struct crew *crew, struct crew_job *job)
{
	const bool first = list_empty(&crew->finished);

	crew->busy--;
	if (crew->abandoned)
		return false;
	job->lane->running = false;
	make_ready(crew, job->lane);
	list_append(&crew->finished, &job->node);
	pthread_cond_broadcast(&crew->quiet);
	return first;
}

static void run_job(struct crew *crew, struct crew_job *job)
{
	bool first;

	job->run(job);
	pthread_mutex_lock(&crew->lock);
	first = end_job(crew, job);
	pthread_mutex_unlock(&crew->lock);
	/* Signal after unlocking, because the woken loop thread takes the lock immediately. */
	if (first)
		eventfd_write(crew->fd, 1);
}

/* Wait for a job. Returns false after IDLE_S without work. The caller holds the lock. */
static bool await_work(struct crew *crew)
{
	struct timespec until;
	int error;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += IDLE_S;
	error = pthread_cond_timedwait(&crew->work, &crew->lock, &until);
	return error != ETIMEDOUT || crew->ready_count > 0;
}

static void *work(void *argument)
{
	struct crew *crew = argument;
	struct crew_job *job;

	loop_first();
	pthread_mutex_lock(&crew->lock);
	for (;;) {
		job = begin_job(crew);
		if (job) {
			pthread_mutex_unlock(&crew->lock);
			run_job(crew, job);
			pthread_mutex_lock(&crew->lock);
		} else if (crew->ending || !await_work(crew)) {
			break;
		}
	}
	crew->alive--;
	pthread_cond_broadcast(&crew->quiet);
	release(crew);
	return NULL;
}

/* Start another thread unless there are enough idle ones. The caller holds the lock. */
static int reinforce(struct crew *crew)
{
	pthread_attr_t attributes;
	pthread_t thread;
	int error;

	if (crew->ready_count <= crew->alive - crew->busy && crew->alive > 0)
		return 0;
	if (crew->alive >= crew->threads_max)
		return 0;
	pthread_attr_init(&attributes);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	error = pthread_create(&thread, &attributes, work, crew);
	pthread_attr_destroy(&attributes);
	if (error)
		return -error;
	crew->alive++;
	crew->holders++;
	return 0;
}

/* Call done() for one finished job. Returns false if there was none. */
static bool deliver(struct crew *crew, bool ended)
{
	struct crew_job *job = NULL;

	pthread_mutex_lock(&crew->lock);
	if (!list_empty(&crew->finished)) {
		job = list_first(&crew->finished, struct crew_job, node);
		list_remove(&job->node);
	}
	pthread_mutex_unlock(&crew->lock);
	if (job)
		job->done(job, ended);
	return job != NULL;
}

static int on_finished(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	eventfd_t count;

	eventfd_read(fd, &count);
	while (deliver(userdata, false))
		if (loop_turn_over(sd_event_source_get_event(source)))
			return eventfd_write(fd, 1);
	return 0;
}

static void crew_freep(struct crew **crew)
{
	crew_free(*crew, 0);
}

int crew_new(struct sd_event *event, unsigned int threads_max, struct crew **out,
	     struct fault *fault)
{
	cleanup(crew_freep) struct crew *crew = NULL;
	pthread_condattr_t monotonic;
	int result;

	assert(threads_max >= 1 && threads_max <= 1024);
	crew = calloc(1, sizeof(*crew));
	if (!crew)
		return fault_set(fault, -ENOMEM, "out of memory");
	crew->threads_max = threads_max;
	crew->holders = 1;
	list_init(&crew->ready);
	list_init(&crew->finished);
	pthread_mutex_init(&crew->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&crew->work, &monotonic);
	pthread_cond_init(&crew->quiet, &monotonic);
	pthread_condattr_destroy(&monotonic);
	crew->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (crew->fd < 0)
		return fault_set(fault, -errno, "cannot make an eventfd: %s", strerror(errno));
	result = sd_event_add_io(event, &crew->source, crew->fd, EPOLLIN, on_finished, crew);
	if (result < 0)
		return fault_set(fault, result, "cannot watch the crew: %s", strerror(-result));
	/*
	 * Start the first thread now, so that an inability to create threads is reported at
	 * startup.
	 */
	pthread_mutex_lock(&crew->lock);
	result = reinforce(crew);
	pthread_mutex_unlock(&crew->lock);
	if (result < 0)
		return fault_set(fault, result, "cannot start a thread: %s", strerror(-result));
	*out = take(crew);
	return 0;
}

void crew_lane_init(struct crew_lane *lane)
{
	list_init(&lane->jobs);
	list_init(&lane->ready);
	lane->running = false;
}

bool crew_lane_idle(struct crew *crew, struct crew_lane *lane)
{
	bool idle;

	pthread_mutex_lock(&crew->lock);
	idle = !lane->running && list_empty(&lane->jobs);
	pthread_mutex_unlock(&crew->lock);
	return idle;
}

void crew_submit(struct crew *crew, struct crew_lane *lane, struct crew_job *job)
{
	bool more;

	job->lane = lane;
	list_init(&job->node);
	pthread_mutex_lock(&crew->lock);
	list_append(&lane->jobs, &job->node);
	more = make_ready(crew, lane);
	/* If no thread can be created, an existing thread runs the job later. */
	reinforce(crew);
	pthread_mutex_unlock(&crew->lock);
	if (more)
		pthread_cond_signal(&crew->work);
}

/* The caller holds the lock. */
static void drop_waiting_jobs(struct crew *crew)
{
	while (!list_empty(&crew->ready)) {
		struct crew_lane *lane = list_first(&crew->ready, struct crew_lane, ready);

		list_remove(&lane->ready);
		crew->ready_count--;
		list_splice(&crew->finished, &lane->jobs);
	}
}

/* The caller holds the lock. */
static void await_threads(struct crew *crew, unsigned int wait_ms)
{
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += wait_ms / 1000;
	until.tv_nsec += (long)(wait_ms % 1000) * 1000000;
	if (until.tv_nsec >= 1000000000) {
		until.tv_sec++;
		until.tv_nsec -= 1000000000;
	}
	while (crew->alive > 0) {
		if (pthread_cond_timedwait(&crew->quiet, &crew->lock, &until) == ETIMEDOUT)
			break;
		/* A job that finished has made its queue ready again. */
		drop_waiting_jobs(crew);
	}
}

void crew_free(struct crew *crew, unsigned int wait_ms)
{
	if (!crew)
		return;
	pthread_mutex_lock(&crew->lock);
	crew->ending = true;
	drop_waiting_jobs(crew);
	pthread_cond_broadcast(&crew->work);
	await_threads(crew, wait_ms);
	crew->abandoned = true;
	pthread_mutex_unlock(&crew->lock);
	while (deliver(crew, true))
		;
	sd_event_source_disable_unref(crew->source);
	pthread_mutex_lock(&crew->lock);
	release(crew);
}
