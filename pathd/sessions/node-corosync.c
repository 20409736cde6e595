/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Gets the cluster ID and node ID for reservation keys from corosync. corosync may start long after
 * pathd and may hang, so a worker thread polls it, and the last result is kept in the state
 * database.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "sessions.h"
#include "pathd/log.h"
#include "pathd/state/pool.h"
#include "manager/timer.h"

#define FIRST_PAUSE_MS 10000 /* poll interval until corosync first responds */
#define PAUSE_MS 60000

/* Owned by the pool job, because a thread may still be blocked in it when the manager is freed. */
struct question {
	struct pool_job job;
	manager_ids_fn ask;
	struct corosync_watch *watch; /* NULL: the result is no longer needed */
	uint64_t cluster_id;
	uint16_t node_id;
	struct fault fault; /* code 0: both IDs are valid */
};

struct corosync_watch {
	struct manager *manager;
	sd_event_source *timer;
	struct question *question; /* in progress, or NULL */
	bool answered;
	int told; /* the error that was logged last; 0: none */
};

static void run(struct pool_job *job)
{
	struct question *question = container_of(job, struct question, job);

	question->ask(&question->cluster_id, &question->node_id, &question->fault);
}

static void keep_ids(struct manager *manager, const struct question *question)
{
	struct store_node node = manager->node.planned;
	struct fault fault = { 0 };

	if (node.cluster_id == question->cluster_id && node.node_id == question->node_id)
		return;
	node.cluster_id = question->cluster_id;
	node.node_id = question->node_id;
	if (node_store(manager, &node, NULL, &fault) < 0)
		log_line(LOG_LEVEL_ERROR, "corosync's ids are not taken: %s", fault.text);
}

static void take_answer(struct corosync_watch *watch, const struct question *question)
{
	const struct fault *fault = &question->fault;

	if (fault->code == 0)
		keep_ids(watch->manager, question);
	else if (fault->code != watch->told)
		log_line(LOG_LEVEL_WARNING, "no new ids for reservation keys: %s", fault->text);
	watch->told = fault->code;
	watch->answered |= fault->code != -EAGAIN;
	timer_set(watch->timer, manager_now_ms(watch->manager) +
					(watch->answered ? PAUSE_MS : FIRST_PAUSE_MS));
}

static void on_done(struct pool_job *job)
{
	cleanup(freep) struct question *question = container_of(job, struct question, job);

	if (!question->watch)
		return;
	question->watch->question = NULL;
	if (!job->cancelled)
		take_answer(question->watch, question);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct corosync_watch *watch = owner;
	struct question *question = calloc(1, sizeof(*question));

	if (!question) {
		timer_set(watch->timer, manager_now_ms(watch->manager) + PAUSE_MS);
		return 0;
	}
	question->job = (struct pool_job){ .run = run, .done = on_done, .lane = POOL_LANE_ANY };
	question->ask = watch->manager->setup.ask_ids;
	question->watch = watch;
	watch->question = question;
	pool_submit(watch->manager->setup.pool, &question->job);
	return 0;
}

int corosync_watch_new(struct manager *manager, struct corosync_watch **out, struct fault *fault)
{
	cleanup(freep) struct corosync_watch *watch = calloc(1, sizeof(*watch));

	if (!watch)
		return fault_set(fault, -ENOMEM, "no memory for the ids of corosync");
	watch->manager = manager;
	if (timer_new(manager->setup.event, on_timer, watch, &watch->timer, fault) < 0)
		return fault->code;
	timer_set(watch->timer, 0);
	*out = take(watch);
	return 0;
}

void corosync_watch_free(struct corosync_watch *watch)
{
	if (!watch)
		return;
	if (watch->question)
		watch->question->watch = NULL;
	sd_event_source_disable_unref(watch->timer);
	free(watch);
}
