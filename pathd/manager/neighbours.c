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
#include "pathd/state/pool.h"
#include "timer.h"

#define LOOK_MS 5000 /* our limit: interval between two batches of maps */
#define PARTS 10     /* batches per conflict check: a full cycle takes under a minute */

/* Owned by the pool job, because reading process information can block the thread. */
struct question {
	struct pool_job job;
	manager_neighbours_fn ask;
	bool beside_multipathd;
	struct neighbours *neighbours; /* NULL: the monitor has been freed */
	struct fault found[MANAGER_NEIGHBOURS];
};

struct neighbours {
	struct manager *manager;
	sd_event_source *timer;
	struct question *question; /* in progress, or NULL */
	unsigned int looks;
	uint32_t last_map_id; /* the last map of the previous batch */
	struct fault found[MANAGER_NEIGHBOURS];
};

static void run(struct pool_job *job)
{
	struct question *question = container_of(job, struct question, job);

	question->ask(question->beside_multipathd, question->found);
}

static void take_answer(struct neighbours *neighbours, const struct question *question)
{
	for (size_t i = 0; i < MANAGER_NEIGHBOURS; i++) {
		const struct fault *found = &question->found[i];

		/* Compare only the codes, because the text may contain a PID. */
		if (found->code < 0 && neighbours->found[i].code == 0)
			events_tell(neighbours->manager->events, EVENT_NEIGHBOUR,
				    &(struct event_subject){ MANAGER_EVENT_WARNING, "daemon",
							     "neighbours", NULL, NULL },
				    "%s (watch-neighbours = no in [daemon] ends this check)",
				    found->text);
		neighbours->found[i] = *found;
	}
}

static void on_done(struct pool_job *job)
{
	cleanup(freep) struct question *question = container_of(job, struct question, job);

	if (!question->neighbours)
		return;
	question->neighbours->question = NULL;
	if (!job->cancelled)
		take_answer(question->neighbours, question);
}

static void ask(struct neighbours *neighbours)
{
	const struct manager_setup *setup = &neighbours->manager->setup;
	struct question *question = neighbours->question ? NULL : calloc(1, sizeof(*question));

	if (!question)
		return;
	question->job = (struct pool_job){ .run = run, .done = on_done, .lane = POOL_LANE_ANY };
	question->ask = setup->ask_neighbours;
	question->beside_multipathd = setup->config->daemon.beside_multipathd;
	question->neighbours = neighbours;
	neighbours->question = question;
	pool_submit(setup->pool, &question->job);
}

/* Rereads the next batch of maps. The list is sorted by map ID. */
static void look_at_maps(struct neighbours *neighbours)
{
	struct manager *manager = neighbours->manager;
	const uint32_t after = neighbours->last_map_id;
	uint32_t last = 0;
	size_t left = 1;
	struct map *map;

	list_for_each(map, &manager->maps, node)
		left++;
	left = (left + PARTS - 1) / PARTS;
	neighbours->last_map_id = 0; /* start over next time, unless maps remain */
	list_for_each(map, &manager->maps, node) {
		if (map->id <= after || !map->published)
			continue;
		if (left-- == 0) {
			neighbours->last_map_id = last;
			return;
		}
		manager->setup.plane_ops->map_look(manager->plane, map->id);
		last = map->id;
	}
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct neighbours *neighbours = owner;
	const bool wanted = neighbours->manager->setup.config->daemon.neighbours;

	if (wanted) {
		look_at_maps(neighbours);
		if (neighbours->looks++ % PARTS == 0)
			ask(neighbours);
	} else {
		memset(neighbours->found, 0, sizeof(neighbours->found));
	}
	timer_set_about(neighbours->timer, manager_now_ms(neighbours->manager) + LOOK_MS,
			LOOK_MS / 10);
	return 0;
}

int neighbours_new(struct manager *manager, struct neighbours **out, struct fault *fault)
{
	cleanup(freep) struct neighbours *neighbours = NULL;

	if (!manager->setup.ask_neighbours || !manager->setup.plane_ops->map_look)
		return 0;
	neighbours = calloc(1, sizeof(*neighbours));
	if (!neighbours)
		return fault_set(fault, -ENOMEM, "no memory to look for neighbours");
	neighbours->manager = manager;
	if (timer_new(manager->setup.event, on_timer, neighbours, &neighbours->timer, fault) < 0)
		return fault->code;
	timer_set(neighbours->timer, 0);
	*out = take(neighbours);
	return 0;
}

void neighbours_free(struct neighbours *neighbours)
{
	if (!neighbours)
		return;
	if (neighbours->question)
		neighbours->question->neighbours = NULL;
	sd_event_source_disable_unref(neighbours->timer);
	free(neighbours);
}

void manager_visit_neighbours(const struct manager *manager,
			      void (*visit)(void *owner, const char *text), void *owner)
{
	for (size_t i = 0; manager->neighbours && i < MANAGER_NEIGHBOURS; i++)
		if (manager->neighbours->found[i].code < 0)
			visit(owner, manager->neighbours->found[i].text);
}
