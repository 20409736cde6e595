/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "pool.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <systemd/sd-event.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"

#include "time-slice.h"

#define THREADS_MAX 16
#define POOL_QUEUES (POOL_QUEUE_STORE + 1)

struct pool {
	pthread_mutex_t lock;
	pthread_cond_t work;          /* a job may be runnable, or the pool is stopping */
	pthread_cond_t thread_exited; /* a thread has exited */
	struct list waiting[POOL_QUEUES];
	struct list finished; /* jobs whose done() is still to be called */
	unsigned int running[POOL_QUEUES];
	unsigned int shared_max; /* limit on concurrent ANY and FILES jobs */
	bool stopping;
	unsigned int alive;      /* threads that have not exited */
	unsigned int references; /* the threads and the owner; the last one frees the pool */

	/* Main loop thread only. */
	unsigned int pending;
	unsigned int pending_store; /* the part of ->pending in the STORE queue */
	sd_event_source *source;
	int fd; /* eventfd: signals finished jobs */
	unsigned int thread_count;
	pthread_t threads[THREADS_MAX];
};

/* The caller holds the lock. */
static bool may_run(const struct pool *pool, enum pool_queue queue)
{
	const unsigned int shared = pool->running[POOL_QUEUE_ANY] + pool->running[POOL_QUEUE_FILES];

	if (list_empty(&pool->waiting[queue]))
		return false;
	return (queue == POOL_QUEUE_ANY || pool->running[queue] == 0) &&
	       (queue == POOL_QUEUE_STORE || shared < pool->shared_max);
}

/* Dequeue the next job that may run now, or return NULL. The caller holds the lock. */
static struct pool_job *next_job(struct pool *pool)
{
	static const enum pool_queue order[] = { POOL_QUEUE_STORE, POOL_QUEUE_FILES,
						 POOL_QUEUE_ANY };
	struct pool_job *job;

	for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
		if (!may_run(pool, order[i]))
			continue;
		job = list_first(&pool->waiting[order[i]], struct pool_job, node);
		list_remove(&job->node);
		pool->running[order[i]]++;
		return job;
	}
	return NULL;
}

/* Drop a reference and release the lock. */
static void release(struct pool *pool)
{
	const bool last = --pool->references == 0;

	pthread_mutex_unlock(&pool->lock);
	if (!last)
		return;
	pthread_cond_destroy(&pool->work);
	pthread_cond_destroy(&pool->thread_exited);
	pthread_mutex_destroy(&pool->lock);
	if (pool->fd >= 0)
		close(pool->fd);
	free(pool);
}

static void *work(void *argument)
{
	struct pool *pool = argument;
	struct pool_job *job;

	thread_set_background();
	pthread_mutex_lock(&pool->lock);
	for (;;) {
		job = next_job(pool);
		if (!job) {
			if (pool->stopping && list_empty(&pool->waiting[POOL_QUEUE_STORE]))
				break;
			pthread_cond_wait(&pool->work, &pool->lock);
			continue;
		}
		pthread_mutex_unlock(&pool->lock);
		job->run(job);
		pthread_mutex_lock(&pool->lock);
		pool->running[job->queue]--;
		/* A sleeping thread may be waiting for this serial queue, or for shutdown. */
		if (job->queue != POOL_QUEUE_ANY)
			pthread_cond_broadcast(&pool->work);
		list_append(&pool->finished, &job->node);
		eventfd_write(pool->fd, 1);
	}
	pool->alive--;
	pthread_cond_signal(&pool->thread_exited);
	release(pool);
	return NULL;
}

/* Call done() for one finished job. Returns false if there was none. */
static bool deliver(struct pool *pool)
{
	struct pool_job *job = NULL;

	pthread_mutex_lock(&pool->lock);
	if (!list_empty(&pool->finished)) {
		job = list_first(&pool->finished, struct pool_job, node);
		list_remove(&job->node);
	}
	pthread_mutex_unlock(&pool->lock);
	if (!job)
		return false;
	pool->pending--;
	pool->pending_store -= job->queue == POOL_QUEUE_STORE;
	job->done(job); /* may free the job and submit others */
	return true;
}

static int on_finished(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	eventfd_t count;

	eventfd_read(fd, &count);
	while (deliver(userdata))
		if (time_slice_expired(sd_event_source_get_event(source)))
			return eventfd_write(fd, 1);
	return 0;
}

static int start_threads(struct pool *pool, unsigned int threads, struct fault *fault)
{
	int error;

	for (unsigned int i = 0; i < threads; i++) {
		pthread_mutex_lock(&pool->lock);
		pool->alive++;
		pool->references++;
		pthread_mutex_unlock(&pool->lock);
		error = pthread_create(&pool->threads[i], NULL, work, pool);
		if (error) {
			pthread_mutex_lock(&pool->lock);
			pool->alive--;
			pool->references--;
			pthread_mutex_unlock(&pool->lock);
			return fault_set(fault, -error, "cannot start a worker thread: %s",
					 strerror(error));
		}
		pool->thread_count++;
	}
	return 0;
}

static void pool_freep(struct pool **pool)
{
	pool_free(*pool, 0);
}

static int prepare(struct pool *pool, struct sd_event *event, struct fault *fault)
{
	int result;

	pool->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (pool->fd < 0)
		return fault_set(fault, -errno, "cannot create an eventfd: %s", strerror(errno));
	result = sd_event_add_io(event, &pool->source, pool->fd, EPOLLIN, on_finished, pool);
	if (result < 0)
		return fault_set(fault, result, "cannot add the worker pool to the event loop: %s",
				 strerror(-result));
	return 0;
}

int pool_new(struct sd_event *event, unsigned int threads, bool store, struct pool **out,
	     struct fault *fault)
{
	cleanup(pool_freep) struct pool *pool = NULL;
	pthread_condattr_t monotonic;
	int result;

	assert(threads >= 1 && threads + store <= THREADS_MAX);
	pool = calloc(1, sizeof(*pool));
	if (!pool)
		return fault_set(fault, -ENOMEM, "out of memory");
	pool->fd = -1;
	pool->references = 1;
	pool->shared_max = threads;
	for (size_t i = 0; i < POOL_QUEUES; i++)
		list_init(&pool->waiting[i]);
	list_init(&pool->finished);
	pthread_mutex_init(&pool->lock, NULL);
	pthread_cond_init(&pool->work, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&pool->thread_exited, &monotonic);
	pthread_condattr_destroy(&monotonic);
	result = prepare(pool, event, fault);
	if (result == 0)
		result = start_threads(pool, threads + store, fault);
	if (result < 0)
		return result;
	*out = take(pool);
	return 0;
}

/*
 * Handle a job that a done() callback submits during pool_free(). The threads are gone, but
 * database changes must not be lost, so STORE jobs run synchronously.
 */
static void submit_late(struct pool *pool, struct pool_job *job)
{
	if (job->queue == POOL_QUEUE_STORE)
		job->run(job);
	else
		job->cancelled = true;
	list_append(&pool->finished, &job->node);
}

void pool_submit(struct pool *pool, struct pool_job *job)
{
	assert(job->queue != POOL_QUEUE_STORE || pool->thread_count > pool->shared_max);
	job->cancelled = false;
	list_init(&job->node);
	pool->pending++;
	pool->pending_store += job->queue == POOL_QUEUE_STORE;
	pthread_mutex_lock(&pool->lock);
	if (pool->stopping) {
		submit_late(pool, job);
	} else {
		list_append(&pool->waiting[job->queue], &job->node);
		pthread_cond_signal(&pool->work);
	}
	pthread_mutex_unlock(&pool->lock);
}

unsigned int pool_pending(const struct pool *pool)
{
	return pool->pending;
}

/* The caller holds the lock. */
static void await_store_queue(struct pool *pool)
{
	while (pool->running[POOL_QUEUE_STORE] || !list_empty(&pool->waiting[POOL_QUEUE_STORE]))
		pthread_cond_wait(&pool->work, &pool->lock);
}

void pool_drain(struct pool *pool)
{
	while (pool && pool->pending_store > 0) {
		pthread_mutex_lock(&pool->lock);
		await_store_queue(pool);
		pthread_mutex_unlock(&pool->lock);
		deliver(pool);
	}
}

/* Wait for all STORE jobs, then up to @wait_ms for the others. The caller holds the lock. */
static void await_threads(struct pool *pool, uint32_t wait_ms)
{
	struct timespec until;

	await_store_queue(pool);
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += wait_ms / 1000;
	until.tv_nsec += (long)(wait_ms % 1000) * 1000000;
	if (until.tv_nsec >= 1000000000) {
		until.tv_sec++;
		until.tv_nsec -= 1000000000;
	}
	while (pool->alive > 0)
		if (pthread_cond_timedwait(&pool->thread_exited, &pool->lock, &until) == ETIMEDOUT)
			return;
}

/* Cancel the jobs of a queue that have not started. The caller holds the lock. */
static void cancel_queue(struct pool *pool, enum pool_queue queue)
{
	while (!list_empty(&pool->waiting[queue])) {
		struct pool_job *job = list_first(&pool->waiting[queue], struct pool_job, node);

		list_remove(&job->node);
		job->cancelled = true;
		list_append(&pool->finished, &job->node);
	}
}

void pool_free(struct pool *pool, uint32_t wait_ms)
{
	bool all_exited;

	if (!pool)
		return;
	pthread_mutex_lock(&pool->lock);
	pool->stopping = true;
	cancel_queue(pool, POOL_QUEUE_ANY);
	cancel_queue(pool, POOL_QUEUE_FILES);
	pthread_cond_broadcast(&pool->work);
	await_threads(pool, wait_ms);
	all_exited = pool->alive == 0;
	pthread_mutex_unlock(&pool->lock);
	for (unsigned int i = 0; i < pool->thread_count; i++) {
		if (all_exited)
			pthread_join(pool->threads[i], NULL);
		else
			pthread_detach(pool->threads[i]);
	}
	while (deliver(pool))
		;
	sd_event_source_disable_unref(pool->source);
	pthread_mutex_lock(&pool->lock);
	release(pool);
}
