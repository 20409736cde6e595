/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A pool of worker threads for system calls that a device can block indefinitely: scans, deletions,
 * and writes to sg when the SCSI host has no free tag. Jobs are submitted to serial queues. Each
 * queue runs one job at a time, in order, so a hung device blocks one thread and no other queue.
 * The pool starts a thread when all others are busy, and idle threads exit.
 */
#pragma once

#include <stdbool.h>

#include "base/list.h"

struct worker_pool;
struct fault;
struct sd_event;

/**
 * A serial queue of jobs. Embed it in the object that the jobs concern and call
 * worker_queue_init().
 */
struct worker_queue {
	struct list jobs;  /* jobs that have not started */
	struct list ready; /* in the pool's list of queues with a job to start */
	bool running;
};

/**
 * A job. It must be heap-allocated, and done() frees it. run() may access only the job and the
 * memory that the job points to.
 */
struct worker_job {
	void (*run)(struct worker_job *job); /* runs in a worker thread */
	/**
	 * Runs once, in the loop thread. @cancelled is true if the pool is being freed. It is never
	 * called for a job that is still running at that point, or that is queued behind such a
	 * job.
	 */
	void (*done)(struct worker_job *job, bool cancelled);
	struct worker_queue *queue;
	struct list node;
};

/**
 * worker_pool_new - create a pool with at most @threads_max threads (1 .. 1024).
 *
 * Returns 0 and the pool in *out, or the negative errno recorded in @fault.
 */
int worker_pool_new(struct sd_event *event, unsigned int threads_max, struct worker_pool **out,
		    struct fault *fault);

void worker_queue_init(struct worker_queue *queue);

/** Return true if the queue has no running or pending job, so it may be freed. Loop thread only. */
bool worker_queue_is_idle(struct worker_pool *worker_pool, struct worker_queue *queue);

/** worker_pool_submit - append a job to a queue. Never blocks. Loop thread only. */
void worker_pool_submit(struct worker_pool *worker_pool, struct worker_queue *queue,
			struct worker_job *job);

/**
 * worker_pool_free - stop the pool. Accepts NULL.
 *
 * Calls done() with @cancelled set for the jobs that have not started. Waits at most @wait_ms for the
 * running jobs and then abandons them: the pool no longer accesses those jobs or their queues.
 */
void worker_pool_free(struct worker_pool *worker_pool, unsigned int wait_ms);
