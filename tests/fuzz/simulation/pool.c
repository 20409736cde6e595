/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A replacement for the pool of blocking jobs that uses no threads. Each job runs in a later
 * iteration of the event loop.
 */
#include "util/pool.h"

#include <assert.h>
#include <stdlib.h>
#include <systemd/sd-event.h>

#include "base/fault.h"
#include "host/neighbour.h"

#include "crash.h"

struct pool {
	struct list jobs;
	unsigned int pending;
	sd_event_source *defer;
};

static bool crashed;

void crash_set(bool now)
{
	crashed = now;
}

static void finish_first(struct pool *pool, bool cancelled)
{
	struct pool_job *job = list_first(&pool->jobs, struct pool_job, node);

	list_remove(&job->node);
	job->cancelled = cancelled;
	if (!cancelled && !(crashed && job->queue == POOL_QUEUE_STORE))
		job->run(job);
	pool->pending--;
	job->done(job);
}

static int on_defer(sd_event_source *source, void *owner)
{
	struct pool *pool = owner;

	if (!list_empty(&pool->jobs))
		finish_first(pool, false);
	return list_empty(&pool->jobs) ? 0 : sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

int pool_new(struct sd_event *event, unsigned int threads, unsigned int flags, struct pool **out,
	     struct fault *fault)
{
	struct pool *pool = calloc(1, sizeof(*pool));

	assert(pool);
	list_init(&pool->jobs);
	sd_event_add_defer(event, &pool->defer, on_defer, pool);
	*out = pool;
	return 0;
}

void pool_submit(struct pool *pool, struct pool_job *job)
{
	list_init(&job->node);
	list_append(&pool->jobs, &job->node);
	pool->pending++;
	sd_event_source_set_enabled(pool->defer, SD_EVENT_ONESHOT);
}

bool pool_queue_is_idle(struct pool *pool, uint64_t queue)
{
	const struct pool_job *job;

	list_for_each(job, &pool->jobs, node)
		if (job->queue == queue)
			return false;
	return true;
}

/* The event loop never sees a job running. */
uint64_t pool_queue_started_ms(struct pool *pool, uint64_t queue)
{
	return 0;
}

unsigned int pool_pending(const struct pool *pool)
{
	return pool->pending;
}

void pool_drain(struct pool *pool)
{
	while (!list_empty(&pool->jobs))
		finish_first(pool, false);
}

void pool_free(struct pool *pool, uint32_t wait_ms)
{
	if (!pool)
		return;
	while (!list_empty(&pool->jobs))
		finish_first(pool, list_first(&pool->jobs, struct pool_job, node)->queue ==
					   POOL_QUEUE_ANY);
	sd_event_source_disable_unref(pool->defer);
	free(pool);
}

/* Stub: simulated connections do not use the neighbour table of the host. */
void neighbour_reset_incomplete(struct pool *pool, const union resolve_address *address,
				int interface)
{
}
