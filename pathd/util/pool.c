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

#include "base/cleanup.h"
#include "base/fault.h"

#include "shortage.h"
#include "time-slice.h"
#include "timer.h"

#define IDLE_MS 10000            /* POOL_ON_DEMAND: an idle thread exits after this time */
#define GROW_RETRY_MS 1000       /* POOL_ON_DEMAND: delay after a thread could not be created */
#define STACK_BYTES (128 * 1024) /* POOL_ON_DEMAND: enough for system calls with small buffers */

/** Jobs that share a limit on the number of threads. */
struct job_class {
	struct list scheduled; /* jobs that wait only for a thread or their time; sorted by time */
	unsigned int count;    /* length of that list */
	unsigned int running;
	unsigned int limit; /* for ->running */
};

struct pool {
	unsigned int flags;
	int fd; /* eventfd: signals finished jobs */

	pthread_mutex_t lock;
	pthread_cond_t work;     /* a job was scheduled, or the pool is stopping */
	pthread_cond_t progress; /* a job has finished, or a thread has exited */
	struct job_class store, shared;
	struct hash queues;   /* the first job of each serial queue that is not idle */
	struct list finished; /* jobs whose done() is still to be called */
	unsigned int threads;
	uint64_t started_ms; /* when a thread last began a job */
	bool stopping;
	bool abandoned; /* pool_free() has returned; the last thread frees the pool */

	/* Main loop thread only. */
	unsigned int pending;
	unsigned int pending_store; /* the part of ->pending in the STORE queue */
	sd_event_source *source;
	sd_event_source *grow_timer;
};

static uint64_t now_ms(void)
{
	return monotonic_clock_us() / 1000;
}

/* ---- scheduling; the caller of these functions holds the lock ---- */

/* Returns false on a timeout. */
static bool wait_until(struct pool *pool, pthread_cond_t *condition, uint64_t at_ms)
{
	const struct timespec at = { (time_t)(at_ms / 1000), (long)(at_ms % 1000) * 1000000 };

	return pthread_cond_timedwait(condition, &pool->lock, &at) != ETIMEDOUT;
}

static struct job_class *class_of(struct pool *pool, const struct pool_job *job)
{
	return job->queue == POOL_QUEUE_STORE ? &pool->store : &pool->shared;
}

static struct pool_job *queue_head(struct pool *pool, uint64_t queue)
{
	struct pool_job *job;

	hash_for_each(job, &pool->queues, hash_number(queue), head)
		if (job->queue == queue)
			return job;
	return NULL;
}

static void schedule(struct pool *pool, struct pool_job *job)
{
	struct job_class *class = class_of(pool, job);
	struct list *before = class->scheduled.prev;

	while (before != &class->scheduled &&
	       list_entry(before, struct pool_job, node)->not_before_ms > job->not_before_ms)
		before = before->prev;
	list_insert_between(&job->node, before, before->next);
	job->scheduled = true;
	job->started_ms = 0;
	class->count++;
}

static void unschedule(struct pool *pool, struct pool_job *job)
{
	list_remove(&job->node);
	job->scheduled = false;
	class_of(pool, job)->count--;
}

static void start_queue(struct pool *pool, struct pool_job *job)
{
	if (job->queue != POOL_QUEUE_ANY)
		hash_put(&pool->queues, &job->head, hash_number(job->queue));
	schedule(pool, job);
}

static bool is_stopped(const struct pool *pool, const struct pool_job *job)
{
	return pool->stopping && job->queue != POOL_QUEUE_STORE;
}

/* Pass a job to the main loop, and schedule the next job of its queue. */
static void finish(struct pool *pool, struct pool_job *job)
{
	list_append(&pool->finished, &job->node);
	if (job->queue != POOL_QUEUE_ANY)
		hash_remove(&pool->queues, &job->head);
	if (is_stopped(pool, job))
		list_splice(&pool->finished, &job->followers);
	if (!list_empty(&job->followers)) {
		struct pool_job *next = list_first(&job->followers, struct pool_job, node);

		list_remove(&next->node);
		list_splice(&next->followers, &job->followers);
		start_queue(pool, next);
	}
	pthread_cond_broadcast(&pool->progress);
}

static struct pool_job *next_job(struct job_class *class)
{
	if (list_empty(&class->scheduled) || class->running == class->limit)
		return NULL;
	return list_first(&class->scheduled, struct pool_job, node);
}

/* ---- threads ---- */

/* Release the lock. If the owner and all threads are gone, also free the pool. */
static void release(struct pool *pool)
{
	const bool last = pool->abandoned && pool->threads == 0;

	pthread_mutex_unlock(&pool->lock);
	if (!last)
		return;
	pthread_cond_destroy(&pool->work);
	pthread_cond_destroy(&pool->progress);
	pthread_mutex_destroy(&pool->lock);
	hash_clear(&pool->queues);
	closep(&pool->fd);
	free(pool);
}

/* The caller holds the lock, which is released while the job runs. */
static void run_job(struct pool *pool, struct pool_job *job, uint64_t now)
{
	struct job_class *class = class_of(pool, job);
	bool wake;

	unschedule(pool, job);
	job->not_before_ms = 0;
	job->started_ms = pool->started_ms = now;
	class->running++;
	pthread_mutex_unlock(&pool->lock);
	job->run(job);
	pthread_mutex_lock(&pool->lock);
	class->running--;
	if (pool->abandoned)
		return;
	if (job->not_before_ms != 0 && !job->cancelled && !is_stopped(pool, job)) {
		schedule(pool, job);
		return;
	}
	wake = list_empty(&pool->finished);
	finish(pool, job);
	if (pool->flags & POOL_BATCH)
		wake = class->count == 0;
	if (!wake)
		return;
	/* Signal without the lock, because the woken main loop takes it immediately. */
	pthread_mutex_unlock(&pool->lock);
	eventfd_write(pool->fd, 1);
	pthread_mutex_lock(&pool->lock);
}

/*
 * Wait until @job is due or another one is scheduled. Returns false if the thread must exit. The
 * last thread stays, because the host may be unable to create one when a path needs it.
 */
static bool await_work(struct pool *pool, const struct pool_job *job)
{
	if (job)
		wait_until(pool, &pool->work, job->not_before_ms);
	else if (pool->stopping)
		return false;
	else if ((pool->flags & POOL_ON_DEMAND) && pool->threads > 1)
		return wait_until(pool, &pool->work, now_ms() + IDLE_MS) ||
		       pool->shared.count > 0 || pool->threads == 1;
	else
		pthread_cond_wait(&pool->work, &pool->lock);
	return true;
}

static void *work(void *argument)
{
	struct pool *pool = argument;

	thread_set_priority(pool->flags & POOL_URGENT);
	if (pool->flags & POOL_AWAITS_DESCRIPTORS)
		shortage_set_waits(SHORTAGE_MEMORY | SHORTAGE_DESCRIPTORS);
	pthread_mutex_lock(&pool->lock);
	for (;;) {
		struct pool_job *job = next_job(&pool->store) ?: next_job(&pool->shared);
		const uint64_t now = now_ms();

		if (job && job->not_before_ms <= now)
			run_job(pool, job, now);
		else if (!await_work(pool, job))
			break;
	}
	pool->threads--;
	pthread_cond_broadcast(&pool->progress);
	release(pool);
	return NULL;
}

/* Returns 0 or a negative errno. The caller holds the lock. */
static int add_thread(struct pool *pool)
{
	pthread_attr_t attributes;
	pthread_t thread;
	int error;

	pthread_attr_init(&attributes);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	if (pool->flags & POOL_ON_DEMAND)
		pthread_attr_setstacksize(&attributes, STACK_BYTES);
	error = pthread_create(&thread, &attributes, work, pool);
	pthread_attr_destroy(&attributes);
	pool->threads += error == 0;
	if (error != 0)
		shortage_note(SHORTAGE_THREADS);
	return -error;
}

void pool_retry(struct pool_job *job, uint32_t delay_ms)
{
	job->not_before_ms = now_ms() + delay_ms;
}

/* ---- main loop ---- */

/* Call done() for one finished job. Returns false if there was none. */
static bool deliver(struct pool *pool)
{
	struct pool_job *job = NULL;

	pthread_mutex_lock(&pool->lock);
	if (!list_empty(&pool->finished)) {
		job = list_first(&pool->finished, struct pool_job, node);
		list_remove(&job->node);
		job->cancelled |= is_stopped(pool, job);
	}
	pthread_mutex_unlock(&pool->lock);
	if (!job)
		return false;
	if (--pool->pending == 0)
		timer_stop(pool->grow_timer);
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

/* The existing threads may hang in their jobs, so a failure is retried. The caller holds the lock. */
static void grow(struct pool *pool)
{
	const struct job_class *shared = &pool->shared;

	while (!pool->stopping &&
	       pool->threads < MIN_OF(shared->count + shared->running, shared->limit)) {
		if (add_thread(pool) < 0) {
			timer_set_earlier(pool->grow_timer, now_ms() + GROW_RETRY_MS);
			return;
		}
	}
}

/* Wakes or adds one thread if the others make no progress. The caller holds the lock. */
static void supervise_batch(struct pool *pool)
{
	const struct job_class *shared = &pool->shared;
	const uint64_t now = now_ms();

	if (!list_empty(&pool->finished))
		eventfd_write(pool->fd, 1);
	if (shared->count > 0 &&
	    (shared->running == 0 || now >= pool->started_ms + POOL_BATCH_MS)) {
		if (pool->threads > shared->running)
			pthread_cond_signal(&pool->work);
		else if (pool->threads < shared->limit)
			add_thread(pool);
	}
	if (pool->pending > 0)
		timer_set(pool->grow_timer, now + POOL_BATCH_MS);
}

static int on_grow_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct pool *pool = owner;

	pthread_mutex_lock(&pool->lock);
	if (pool->flags & POOL_BATCH)
		supervise_batch(pool);
	else
		grow(pool);
	pthread_mutex_unlock(&pool->lock);
	return 0;
}

static void pool_freep(struct pool **pool)
{
	pool_free(*pool, 0);
}

static int start(struct pool *pool, struct sd_event *event, struct fault *fault)
{
	const unsigned int threads = (pool->flags & POOL_ON_DEMAND ? 1 : pool->shared.limit) +
				     pool->store.limit;
	int result;

	pool->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (pool->fd < 0)
		return fault_set(fault, -errno, "cannot create an eventfd: %s", strerror(errno));
	result = sd_event_add_io(event, &pool->source, pool->fd, EPOLLIN, on_finished, pool);
	if (result < 0)
		return fault_set(fault, result, "cannot add the worker pool to the event loop: %s",
				 strerror(-result));
	pool->grow_timer = timer_new(event, on_grow_timer, pool);
	/* The first timer of an event loop needs a descriptor. */
	if (!pool->grow_timer)
		return fault_set(fault, -errno, "cannot create a timer: %s", strerror(errno));
	pthread_mutex_lock(&pool->lock);
	while (result >= 0 && pool->threads < threads)
		result = add_thread(pool);
	pthread_mutex_unlock(&pool->lock);
	if (result < 0)
		return fault_set(fault, result, "cannot start a worker thread: %s",
				 strerror(-result));
	return 0;
}

int pool_new(struct sd_event *event, unsigned int threads, unsigned int flags, struct pool **out,
	     struct fault *fault)
{
	cleanup(pool_freep) struct pool *pool = calloc(1, sizeof(*pool));
	pthread_condattr_t monotonic;
	int result;

	assert(threads >= 1 && !((flags & POOL_WITH_STORE) && (flags & POOL_ON_DEMAND)));
	if (!pool)
		return fault_set(fault, -ENOMEM, "cannot create a worker pool: out of memory");
	pool->flags = flags;
	pool->shared.limit = threads;
	pool->store.limit = flags & POOL_WITH_STORE ? 1 : 0;
	list_init(&pool->shared.scheduled);
	list_init(&pool->store.scheduled);
	list_init(&pool->finished);
	hash_init(&pool->queues);
	pthread_mutex_init(&pool->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&pool->work, &monotonic);
	pthread_cond_init(&pool->progress, &monotonic);
	pthread_condattr_destroy(&monotonic);
	result = start(pool, event, fault);
	if (result < 0)
		return result;
	*out = take(pool);
	return 0;
}

void pool_submit_at(struct pool *pool, struct pool_job *job, uint64_t at_ms)
{
	const bool is_batch = pool->flags & POOL_BATCH;
	struct pool_job *head;

	assert(job->queue != POOL_QUEUE_STORE || (pool->store.limit > 0 && at_ms == 0));
	job->cancelled = false;
	job->scheduled = false;
	job->not_before_ms = at_ms;
	list_init(&job->followers);
	pool->pending++;
	pool->pending_store += job->queue == POOL_QUEUE_STORE;
	pthread_mutex_lock(&pool->lock);
	head = queue_head(pool, job->queue);
	if (pool->stopping) {
		/* A done() callback in pool_free() submits it. Database changes must not be lost. */
		if (job->queue == POOL_QUEUE_STORE)
			job->run(job);
		list_append(&pool->finished, &job->node);
	} else if (head) {
		list_append(&head->followers, &job->node);
	} else {
		start_queue(pool, job);
	}
	if (!is_batch)
		grow(pool);
	pthread_mutex_unlock(&pool->lock);
	/* A batch starts after this loop iteration, which may submit more jobs. */
	if (is_batch)
		timer_set_earlier(pool->grow_timer, 0);
	else if (!head)
		pthread_cond_signal(&pool->work);
}

void pool_submit(struct pool *pool, struct pool_job *job)
{
	pool_submit_at(pool, job, 0);
}

void pool_cancel(struct pool *pool, struct pool_job *job)
{
	assert(job->queue == POOL_QUEUE_ANY);
	pthread_mutex_lock(&pool->lock);
	job->cancelled = true;
	if (job->scheduled) {
		unschedule(pool, job);
		finish(pool, job);
		eventfd_write(pool->fd, 1);
	}
	pthread_mutex_unlock(&pool->lock);
}

bool pool_queue_is_idle(struct pool *pool, uint64_t queue)
{
	bool idle;

	pthread_mutex_lock(&pool->lock);
	idle = !queue_head(pool, queue);
	pthread_mutex_unlock(&pool->lock);
	return idle;
}

uint64_t pool_queue_started_ms(struct pool *pool, uint64_t queue)
{
	const struct pool_job *head;
	uint64_t started_ms;

	pthread_mutex_lock(&pool->lock);
	head = queue_head(pool, queue);
	started_ms = head ? head->started_ms : 0;
	pthread_mutex_unlock(&pool->lock);
	return started_ms;
}

bool pool_has_backlog(struct pool *pool)
{
	bool has_backlog;

	pthread_mutex_lock(&pool->lock);
	has_backlog = pool->shared.count > 0;
	pthread_mutex_unlock(&pool->lock);
	return has_backlog;
}

unsigned int pool_pending(const struct pool *pool)
{
	return pool->pending;
}

/* The caller holds the lock. */
static void await_store_queue(struct pool *pool)
{
	while (queue_head(pool, POOL_QUEUE_STORE))
		pthread_cond_wait(&pool->progress, &pool->lock);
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

void pool_free(struct pool *pool, uint32_t wait_ms)
{
	struct pool_job *job, *after;
	uint64_t until_ms;

	if (!pool)
		return;
	pthread_mutex_lock(&pool->lock);
	pool->stopping = true;
	list_for_each_safe(job, after, &pool->shared.scheduled, node) {
		unschedule(pool, job);
		finish(pool, job);
	}
	pthread_cond_broadcast(&pool->work);
	await_store_queue(pool);
	until_ms = now_ms() + wait_ms;
	while (pool->threads > 0 && wait_until(pool, &pool->progress, until_ms))
		;
	pthread_mutex_unlock(&pool->lock);
	while (deliver(pool))
		;
	sd_event_source_disable_unref(pool->source);
	sd_event_source_disable_unref(pool->grow_timer);
	pthread_mutex_lock(&pool->lock);
	pool->abandoned = true;
	release(pool);
}
