/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detects other programs that manage disks and were started after pathd. A worker thread checks for
 * them, and each conflict is reported as an event.
 *
 * Such a program can disable queueing on a map without any notification from the kernel. Therefore
 * all maps are reread during each check period, a fraction at a time, and the data plane corrects
 * any difference from the published state.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "sessions/sessions.h"
#include "util/pool.h"
#include "util/timer.h"

#define CHECK_INTERVAL_MS 5000 /* our limit: interval between two batches of maps */
#define BATCHES 10             /* batches per conflict check: a full cycle takes under a minute */

/* Owned by the pool job, because reading process information can block the thread. */
struct check_job {
	struct pool_job job;
	manager_conflicts_fn check;
	bool coexist_with_multipathd;
	struct neighbours *neighbours; /* NULL: the monitor has been freed */
	struct fault found[MANAGER_CONFLICTS_MAX];
};

struct neighbours {
	struct manager *manager;
	sd_event_source *timer;
	struct check_job *check_job; /* in progress, or NULL */
	unsigned int ticks;
	uint32_t last_map_id; /* the last map of the previous batch */
	struct fault found[MANAGER_CONFLICTS_MAX];
};

static void run(struct pool_job *job)
{
	struct check_job *check_job = container_of(job, struct check_job, job);

	check_job->check(check_job->coexist_with_multipathd, check_job->found);
}

static void apply_result(struct neighbours *neighbours, const struct check_job *check_job)
{
	for (size_t i = 0; i < MANAGER_CONFLICTS_MAX; i++) {
		const struct fault *found = &check_job->found[i];

		/* Compare only the codes, because the text may contain a PID. */
		if (found->code < 0 && neighbours->found[i].code == 0)
			events_report(neighbours->manager->events, EVENT_CONFLICTING_SERVICE,
				      &(struct event_subject){ MANAGER_EVENT_WARNING, "daemon",
							       "conflicts", NULL, NULL },
				      "%s (to disable this check, set detect-conflicts = no in "
				      "[daemon])",
				      found->text);
		neighbours->found[i] = *found;
	}
}

static void on_done(struct pool_job *job)
{
	cleanup(freep) struct check_job *check_job = container_of(job, struct check_job, job);

	if (!check_job->neighbours)
		return;
	check_job->neighbours->check_job = NULL;
	if (!job->cancelled)
		apply_result(check_job->neighbours, check_job);
}

static void check(struct neighbours *neighbours)
{
	const struct manager_setup *setup = &neighbours->manager->setup;
	struct check_job *check_job = neighbours->check_job ? NULL : calloc(1, sizeof(*check_job));

	if (!check_job)
		return;
	check_job->job = (struct pool_job){ .run = run, .done = on_done, .lane = POOL_QUEUE_ANY };
	check_job->check = setup->check_conflicts;
	check_job->coexist_with_multipathd = setup->config->daemon.coexist_with_multipathd;
	check_job->neighbours = neighbours;
	neighbours->check_job = check_job;
	pool_submit(setup->pool, &check_job->job);
}

/* Rereads the next batch of maps. The list is sorted by map ID. */
static void refresh_next_maps(struct neighbours *neighbours)
{
	struct manager *manager = neighbours->manager;
	const uint32_t after = neighbours->last_map_id;
	uint32_t last = 0;
	size_t left = 1;
	struct map *map;

	list_for_each(map, &manager->maps, node)
		left++;
	left = (left + BATCHES - 1) / BATCHES;
	neighbours->last_map_id = 0; /* start over next time, unless maps remain */
	list_for_each(map, &manager->maps, node) {
		if (map->id <= after || !map->published)
			continue;
		if (left-- == 0) {
			neighbours->last_map_id = last;
			return;
		}
		manager->setup.plane_ops->map_refresh_clients(manager->plane, map->id);
		last = map->id;
	}
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct neighbours *neighbours = owner;
	const bool wanted = neighbours->manager->setup.config->daemon.neighbours;

	if (wanted) {
		refresh_next_maps(neighbours);
		if (neighbours->ticks++ % BATCHES == 0)
			check(neighbours);
	} else {
		memset(neighbours->found, 0, sizeof(neighbours->found));
	}
	timer_set_with_slack(neighbours->timer,
			     manager_now_ms(neighbours->manager) + CHECK_INTERVAL_MS,
			     CHECK_INTERVAL_MS / 10);
	return 0;
}

int conflict_monitor_new(struct manager *manager, struct neighbours **out, struct fault *fault)
{
	cleanup(freep) struct neighbours *neighbours = NULL;

	if (!manager->setup.check_conflicts || !manager->setup.plane_ops->map_refresh_clients)
		return 0;
	neighbours = calloc(1, sizeof(*neighbours));
	if (!neighbours)
		return fault_set(fault, -ENOMEM,
				 "cannot start the check for conflicting services: out of memory");
	neighbours->manager = manager;
	if (timer_new(manager->setup.event, on_timer, neighbours, &neighbours->timer, fault) < 0)
		return fault->code;
	timer_set(neighbours->timer, 0);
	*out = take(neighbours);
	return 0;
}

void conflict_monitor_free(struct neighbours *neighbours)
{
	if (!neighbours)
		return;
	if (neighbours->check_job)
		neighbours->check_job->neighbours = NULL;
	sd_event_source_disable_unref(neighbours->timer);
	free(neighbours);
}

void manager_visit_conflicts(const struct manager *manager,
			     void (*visit)(void *owner, const char *text), void *owner)
{
	for (size_t i = 0; manager->neighbours && i < MANAGER_CONFLICTS_MAX; i++)
		if (manager->neighbours->found[i].code < 0)
			visit(owner, manager->neighbours->found[i].text);
}
