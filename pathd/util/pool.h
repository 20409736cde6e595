/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The work queue: a pool of threads for work that may block, so that the main loop never does. The
 * main loop thread submits the jobs and runs their completions. Work that must not wait for other
 * work gets a dedicated pool.
 */
#pragma once

#include <stdint.h>

#include "base/list.h"

#include "hash.h"

struct fault;
struct pool;
struct sd_event;

/**
 * Values for a job's ->queue. Any other number, such as the address of an object, also names a
 * serial queue. A serial queue runs one job at a time, in submission order, so a job that hangs
 * blocks one thread and no other queue.
 */
enum pool_queue {
	POOL_QUEUE_ANY,     /* concurrently, as soon as a thread is free */
	POOL_QUEUE_FILES,   /* configuration and secret files: serial */
	POOL_QUEUE_STORE,   /* state database: serial; never cancelled */
	POOL_QUEUE_HISTORY, /* the file of incidents: serial */
};

enum pool_flags {
	POOL_WITH_STORE = 1 << 0, /* allow STORE jobs, and add a thread so that they never wait */
	/* all threads but one start when needed and exit when idle; they have small stacks */
	POOL_ON_DEMAND = 1 << 1,
	POOL_URGENT = 1 << 2, /* for short jobs that must be on time; see thread_set_priority() */
	/*
	 * With POOL_ON_DEMAND, for short jobs that can wait. One thread runs them, and the main loop
	 * gets their completions in batches. Another thread starts after POOL_BATCH_MS without progress.
	 */
	POOL_BATCH = 1 << 3,
	POOL_AWAITS_DESCRIPTORS = 1 << 4, /* see shortage_set_waits() */
};

#define POOL_BATCH_MS 50

/**
 * One job. The caller embeds it and sets ->run, ->done and ->queue. The caller must not touch it
 * between pool_submit() and done().
 */
struct pool_job {
	void (*run)(struct pool_job *job);  /* called in a pool thread; may block */
	void (*done)(struct pool_job *job); /* called in the main loop, exactly once */
	uint64_t queue;
	bool cancelled; /* for done(): by pool_cancel() or pool_free(); run() may have been skipped */

	/* private */
	bool scheduled;         /* ->node is in a list of jobs that wait for a thread */
	uint64_t not_before_ms; /* CLOCK_MONOTONIC; 0: immediately */
	uint64_t started_ms;    /* when run() was called; 0 while the job is scheduled */
	struct list node;
	struct hash_node head; /* for the first job of a serial queue: in the table of queues */
	struct list followers; /* for that job: the rest of the queue */
};

/**
 * pool_new - create a pool and start its threads (only one with POOL_ON_DEMAND).
 * @event: the event loop that runs the completions; borrowed
 * @threads: number of concurrent jobs, not counting the STORE queue; at least 1
 * @flags: enum pool_flags
 *
 * Returns 0 and sets *out, or a negative errno in @fault.
 */
int pool_new(struct sd_event *event, unsigned int threads, unsigned int flags, struct pool **out,
	     struct fault *fault);

/** pool_submit - queue a job. Never blocks and cannot fail. Main loop thread only. */
void pool_submit(struct pool *pool, struct pool_job *job);

/**
 * Queue a job that does not start before @at_ms (CLOCK_MONOTONIC). The start does not depend on the
 * main loop. Never blocks and cannot fail. Main loop thread only.
 */
void pool_submit_at(struct pool *pool, struct pool_job *job, uint64_t at_ms);

/**
 * pool_retry - run the job again after @delay_ms, instead of completing it. Only its run() may call
 * this. The job stays first in its serial queue, but occupies no thread while it waits.
 */
void pool_retry(struct pool_job *job, uint32_t delay_ms);

/**
 * pool_cancel - prevent any further run() of a POOL_QUEUE_ANY job whose done() has not been called
 * yet. Does not wait for a run() in progress. done() is called later. Main loop thread only.
 */
void pool_cancel(struct pool *pool, struct pool_job *job);

/** Return true if the serial @queue has no running or waiting job. */
bool pool_queue_is_idle(struct pool *pool, uint64_t queue);

/**
 * Return when a thread began the current job of the serial @queue (CLOCK_MONOTONIC), or 0 if the
 * queue is idle or waits for a thread.
 */
uint64_t pool_queue_started_ms(struct pool *pool, uint64_t queue);

/** Return true if a job waits for a thread. Jobs behind a running one in its queue do not count. */
bool pool_has_backlog(struct pool *pool);

/** Return the number of submitted jobs whose done() has not been called yet. */
unsigned int pool_pending(const struct pool *pool);

/**
 * pool_drain - complete all STORE jobs, including those that their done() callbacks submit.
 *
 * Call it before freeing the objects that the callbacks use. @pool may be NULL. Blocks. Main loop
 * thread only, and not from a done() callback.
 */
void pool_drain(struct pool *pool);

/**
 * pool_free - stop the threads and free the pool.
 * @wait_ms: how long to wait for running jobs other than STORE jobs
 *
 * Runs all STORE jobs, cancels the other jobs, and calls done() for both kinds before it returns.
 * A job that is still running after @wait_ms is abandoned, with the rest of its serial queue: done()
 * is never called. Its run() must therefore only use memory that is never freed elsewhere. @pool
 * may be NULL. Blocks.
 */
void pool_free(struct pool *pool, uint32_t wait_ms);
