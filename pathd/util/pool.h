/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A thread pool for blocking work (name resolution, file I/O, the state database), so that the main
 * loop never blocks. The main loop thread submits the jobs and runs their completions.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

struct fault;
struct pool;
struct sd_event;

/** The work queues of the pool. A job's queue determines when it may run. */
enum pool_queue {
	POOL_QUEUE_ANY,   /* concurrently, as soon as a thread is free */
	POOL_QUEUE_FILES, /* configuration and secret files: serial, in submission order */
	POOL_QUEUE_STORE, /* state database: serial, in submission order; never cancelled */
};

/**
 * One job. The caller embeds it and sets ->run, ->done and ->queue. The caller must not touch it
 * between pool_submit() and done().
 */
struct pool_job {
	void (*run)(struct pool_job *job);  /* called in a pool thread; may block */
	void (*done)(struct pool_job *job); /* called in the main loop, exactly once */
	enum pool_queue queue;
	bool cancelled;   /* for done(): run() was skipped because the pool is shutting down */
	struct list node; /* private */
};

/**
 * pool_new - create a pool and start its threads.
 * @event: the event loop that runs the completions; borrowed
 * @threads: number of concurrent jobs from the ANY and FILES queues, 1 .. 15
 * @store: add a thread, so that STORE jobs never wait for other queues; if false, STORE jobs are
 *   not allowed
 *
 * Returns 0 and sets *out, or a negative errno in @fault.
 */
int pool_new(struct sd_event *event, unsigned int threads, bool store, struct pool **out,
	     struct fault *fault);

/** pool_submit - queue a job. Never blocks and cannot fail. Main loop thread only. */
void pool_submit(struct pool *pool, struct pool_job *job);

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
 * @wait_ms: how long to wait for running ANY and FILES jobs
 *
 * Runs all STORE jobs, cancels the other jobs that have not started, and calls done() for both
 * kinds before it returns. A job that is still running after @wait_ms is abandoned: its thread is
 * detached and its done() is never called. Its run() must therefore only use memory that is never
 * freed elsewhere. @pool may be NULL. Blocks.
 */
void pool_free(struct pool *pool, uint32_t wait_ms);
