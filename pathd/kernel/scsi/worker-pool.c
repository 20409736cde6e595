/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "worker-pool.h"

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
#include "util/time-slice.h"

#define IDLE_S 10                /* an idle thread exits after this time */
#define STACK_BYTES (128 * 1024) /* jobs only make system calls with small buffers */

struct worker_pool {
	pthread_mutex_t lock;
	pthread_cond_t work;     /* signals a ready queue, or shutdown */
	pthread_cond_t progress; /* signals that a job finished or a thread exited */
	struct list ready;       /* queues with a job to start */
	unsigned int ready_count;
	struct list finished; /* jobs that wait for done() in the loop */
	unsigned int threads_max;
	unsigned int thread_count; /* number of threads */
	unsigned int busy;         /* threads that are running a job */
	unsigned int references;   /* references: the threads and the owner */
	bool stopping;
	bool abandoned; /* the owner no longer waits for running jobs */
	int fd;         /* eventfd; signals finished jobs */
	sd_event_source *source;
};

/* Drop a reference and unlock the mutex. The last reference frees the pool. */
static void release(struct worker_pool *worker_pool)
{
	const bool last = --worker_pool->references == 0;

	pthread_mutex_unlock(&worker_pool->lock);
	if (!last)
		return;
	pthread_cond_destroy(&worker_pool->work);
	pthread_cond_destroy(&worker_pool->progress);
	pthread_mutex_destroy(&worker_pool->lock);
	if (worker_pool->fd >= 0)
		close(worker_pool->fd);
	free(worker_pool);
}

/* Add the queue to the ready list if it can start a job; returns true if added. Needs the lock. */
static bool make_ready(struct worker_pool *worker_pool, struct worker_queue *queue)
{
	if (queue->running || list_empty(&queue->jobs) || !list_empty(&queue->ready))
		return false;
	list_append(&worker_pool->ready, &queue->ready);
	worker_pool->ready_count++;
	return true;
}

/* Dequeue the next job, or return NULL. The caller holds the lock. */
static struct worker_job *begin_job(struct worker_pool *worker_pool)
{
	struct worker_queue *queue;
	struct worker_job *job;

	if (list_empty(&worker_pool->ready))
		return NULL;
	queue = list_first(&worker_pool->ready, struct worker_queue, ready);
	list_remove(&queue->ready);
	worker_pool->ready_count--;
	job = list_first(&queue->jobs, struct worker_job, node);
	list_remove(&job->node);
	queue->running = true;
	worker_pool->busy++;
	return job;
}

/*
 * Move a job to the finished list. Returns true if the loop must be woken, which is needed only for
 * the first entry because the loop drains the whole list. The caller holds the lock.
 */
static bool finish_job(struct worker_pool *worker_pool, struct worker_job *job)
{
	const bool first = list_empty(&worker_pool->finished);

	worker_pool->busy--;
	if (worker_pool->abandoned)
		return false;
	job->queue->running = false;
	make_ready(worker_pool, job->queue);
	list_append(&worker_pool->finished, &job->node);
	pthread_cond_broadcast(&worker_pool->progress);
	return first;
}

static void run_job(struct worker_pool *worker_pool, struct worker_job *job)
{
	bool first;

	job->run(job);
	pthread_mutex_lock(&worker_pool->lock);
	first = finish_job(worker_pool, job);
	pthread_mutex_unlock(&worker_pool->lock);
	/* Signal after unlocking, because the woken loop thread takes the lock immediately. */
	if (first)
		eventfd_write(worker_pool->fd, 1);
}

/* Wait for a job. Returns false after IDLE_S without work. The caller holds the lock. */
static bool await_work(struct worker_pool *worker_pool)
{
	struct timespec until;
	int error;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += IDLE_S;
	error = pthread_cond_timedwait(&worker_pool->work, &worker_pool->lock, &until);
	return error != ETIMEDOUT || worker_pool->ready_count > 0;
}

static void *work(void *argument)
{
	struct worker_pool *worker_pool = argument;
	struct worker_job *job;

	thread_set_background();
	pthread_mutex_lock(&worker_pool->lock);
	for (;;) {
		job = begin_job(worker_pool);
		if (job) {
			pthread_mutex_unlock(&worker_pool->lock);
			run_job(worker_pool, job);
			pthread_mutex_lock(&worker_pool->lock);
		} else if (worker_pool->stopping || !await_work(worker_pool)) {
			break;
		}
	}
	worker_pool->thread_count--;
	pthread_cond_broadcast(&worker_pool->progress);
	release(worker_pool);
	return NULL;
}

/* Start another thread unless there are enough idle ones. The caller holds the lock. */
static int add_thread_if_needed(struct worker_pool *worker_pool)
{
	pthread_attr_t attributes;
	pthread_t thread;
	int error;

	if (worker_pool->ready_count <= worker_pool->thread_count - worker_pool->busy &&
	    worker_pool->thread_count > 0)
		return 0;
	if (worker_pool->thread_count >= worker_pool->threads_max)
		return 0;
	pthread_attr_init(&attributes);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	error = pthread_create(&thread, &attributes, work, worker_pool);
	pthread_attr_destroy(&attributes);
	if (error)
		return -error;
	worker_pool->thread_count++;
	worker_pool->references++;
	return 0;
}

/* Call done() for one finished job. Returns false if there was none. */
static bool deliver(struct worker_pool *worker_pool, bool ended)
{
	struct worker_job *job = NULL;

	pthread_mutex_lock(&worker_pool->lock);
	if (!list_empty(&worker_pool->finished)) {
		job = list_first(&worker_pool->finished, struct worker_job, node);
		list_remove(&job->node);
	}
	pthread_mutex_unlock(&worker_pool->lock);
	if (job)
		job->done(job, ended);
	return job != NULL;
}

static int on_finished(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	eventfd_t count;

	eventfd_read(fd, &count);
	while (deliver(userdata, false))
		if (time_slice_expired(sd_event_source_get_event(source)))
			return eventfd_write(fd, 1);
	return 0;
}

static void worker_pool_freep(struct worker_pool **worker_pool)
{
	worker_pool_free(*worker_pool, 0);
}

int worker_pool_new(struct sd_event *event, unsigned int threads_max, struct worker_pool **out,
		    struct fault *fault)
{
	cleanup(worker_pool_freep) struct worker_pool *worker_pool = NULL;
	pthread_condattr_t monotonic;
	int result;

	assert(threads_max >= 1 && threads_max <= 1024);
	worker_pool = calloc(1, sizeof(*worker_pool));
	if (!worker_pool)
		return fault_set(fault, -ENOMEM, "out of memory");
	worker_pool->threads_max = threads_max;
	worker_pool->references = 1;
	list_init(&worker_pool->ready);
	list_init(&worker_pool->finished);
	pthread_mutex_init(&worker_pool->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&worker_pool->work, &monotonic);
	pthread_cond_init(&worker_pool->progress, &monotonic);
	pthread_condattr_destroy(&monotonic);
	worker_pool->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (worker_pool->fd < 0)
		return fault_set(fault, -errno, "cannot create an eventfd: %s", strerror(errno));
	result = sd_event_add_io(event, &worker_pool->source, worker_pool->fd, EPOLLIN, on_finished,
				 worker_pool);
	if (result < 0)
		return fault_set(fault, result, "cannot add the worker pool to the event loop: %s",
				 strerror(-result));
	/*
	 * Start the first thread now, so that an inability to create threads is reported at
	 * startup.
	 */
	pthread_mutex_lock(&worker_pool->lock);
	result = add_thread_if_needed(worker_pool);
	pthread_mutex_unlock(&worker_pool->lock);
	if (result < 0)
		return fault_set(fault, result, "cannot start a thread: %s", strerror(-result));
	*out = take(worker_pool);
	return 0;
}

void worker_queue_init(struct worker_queue *queue)
{
	list_init(&queue->jobs);
	list_init(&queue->ready);
	queue->running = false;
}

bool worker_queue_is_idle(struct worker_pool *worker_pool, struct worker_queue *queue)
{
	bool idle;

	pthread_mutex_lock(&worker_pool->lock);
	idle = !queue->running && list_empty(&queue->jobs);
	pthread_mutex_unlock(&worker_pool->lock);
	return idle;
}

void worker_pool_submit(struct worker_pool *worker_pool, struct worker_queue *queue,
			struct worker_job *job)
{
	bool more;

	job->queue = queue;
	list_init(&job->node);
	pthread_mutex_lock(&worker_pool->lock);
	list_append(&queue->jobs, &job->node);
	more = make_ready(worker_pool, queue);
	/* If no thread can be created, an existing thread runs the job later. */
	add_thread_if_needed(worker_pool);
	pthread_mutex_unlock(&worker_pool->lock);
	if (more)
		pthread_cond_signal(&worker_pool->work);
}

/* The caller holds the lock. */
static void drop_waiting_jobs(struct worker_pool *worker_pool)
{
	while (!list_empty(&worker_pool->ready)) {
		struct worker_queue *queue = list_first(&worker_pool->ready, struct worker_queue,
							ready);

		list_remove(&queue->ready);
		worker_pool->ready_count--;
		list_splice(&worker_pool->finished, &queue->jobs);
	}
}

/* The caller holds the lock. */
static void await_threads(struct worker_pool *worker_pool, unsigned int wait_ms)
{
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += wait_ms / 1000;
	until.tv_nsec += (long)(wait_ms % 1000) * 1000000;
	if (until.tv_nsec >= 1000000000) {
		until.tv_sec++;
		until.tv_nsec -= 1000000000;
	}
	while (worker_pool->thread_count > 0) {
		if (pthread_cond_timedwait(&worker_pool->progress, &worker_pool->lock, &until) ==
		    ETIMEDOUT)
			break;
		/* A job that finished has made its queue ready again. */
		drop_waiting_jobs(worker_pool);
	}
}

void worker_pool_free(struct worker_pool *worker_pool, unsigned int wait_ms)
{
	if (!worker_pool)
		return;
	pthread_mutex_lock(&worker_pool->lock);
	worker_pool->stopping = true;
	drop_waiting_jobs(worker_pool);
	pthread_cond_broadcast(&worker_pool->work);
	await_threads(worker_pool, wait_ms);
	worker_pool->abandoned = true;
	pthread_mutex_unlock(&worker_pool->lock);
	while (deliver(worker_pool, true))
		;
	sd_event_source_disable_unref(worker_pool->source);
	pthread_mutex_lock(&worker_pool->lock);
	release(worker_pool);
}
