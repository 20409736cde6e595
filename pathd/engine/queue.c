/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Queues I/O while all paths are full or none is usable, and applies the map's no-path policy. */
#include <errno.h>

#include "engine.h"
#include "io.h"
#include "link.h"
#include "map.h"
#include "engine/nbd/server.h"

static void set_queued(struct engine_map *map, uint32_t queued)
{
	counter_set(map->counters.queued, queued);
}

static void expire(struct worker *worker, struct engine_map *map)
{
	map->no_path.expired = true;
	clients_schedule_resume(worker);
	engine_notify_map_expired(worker, map->map_id);
	map_fail_waiting(worker, map, EIO);
	order_fail(worker, map, EIO);
	io_resume_conflicted(worker, map); /* it then fails for lack of a path */
}

static void fail_overdue(struct worker *worker, struct engine_map *map);

static void on_no_path_timer(void *context, struct timer *timer)
{
	struct engine_map *map = container_of(timer, struct engine_map, no_path.timer);
	struct worker *worker = context;

	if (map->spec.no_path == PLANE_NO_PATH_TIMEOUT &&
	    worker->clock.now_ns <
		    map->no_path.since_ns + map->spec.no_path_timeout_ms * NS_PER_MS) {
		fail_overdue(worker, map);
		map_on_no_path(worker, map);
	} else {
		expire(worker, map);
	}
}

/*
 * Return whether a connected path is only waiting for a check. A LUN change and a reservation
 * conflict both take all paths out of use together, until the WWID or the keys have been reread.
 */
static bool awaits_check(const struct worker *worker, const struct engine_map *map)
{
	const struct engine_path *path;

	list_for_each(path, &map->paths, node) {
		const struct link *link = worker->links[path->config.session_id];

		if (path->listed && link_accepts_io(link, path->config.nexus) &&
		    (path->had_conflict || !link_path_is_verified(link, &path->config)))
			return true;
	}
	return false;
}

static void arm_no_path_timer(struct worker *worker, struct engine_no_path *no_path,
			      uint32_t timeout_ms)
{
	no_path->timer.fire = on_no_path_timer;
	timer_arm(&worker->timers, &no_path->timer, no_path->since_ns + timeout_ms * NS_PER_MS);
}

void map_on_no_path(struct worker *worker, struct engine_map *map)
{
	struct engine_no_path *no_path = &map->no_path;

	if (!no_path->all_paths_down) {
		no_path->earlier_ms = map_no_path_total_ms(worker, map);
		no_path->suspect_since_ms = 0;
		no_path->all_paths_down = true;
		clients_schedule_resume(worker);
		engine_notify_no_path(worker, map->map_id, true);
		no_path->since_ns = worker->clock.now_ns;
	}
	if (no_path->expired)
		return;
	switch (map->spec.no_path) {
	case PLANE_NO_PATH_QUEUE:
		timer_disarm(&worker->timers, &no_path->timer);
		break;
	case PLANE_NO_PATH_FAIL:
		if (awaits_check(worker, map))
			arm_no_path_timer(worker, no_path, PLANE_NO_PATH_CHECK_MS);
		else
			expire(worker, map);
		break;
	case PLANE_NO_PATH_TIMEOUT:
		arm_no_path_timer(worker, no_path, map->spec.no_path_timeout_ms);
		deadline_arm(worker, map);
		break;
	}
}

void map_on_usable_path(struct worker *worker, struct engine_map *map, bool works)
{
	struct engine_no_path *no_path = &map->no_path;

	timer_disarm(&worker->timers, &no_path->timer);
	no_path->earlier_ms = map_no_path_total_ms(worker, map);
	no_path->suspect_since_ms = works ? 0 : worker->clock.now_ms;
	if (no_path->all_paths_down) {
		no_path->all_paths_down = false;
		no_path->expired = false;
		clients_schedule_resume(worker);
		engine_notify_no_path(worker, map->map_id, false);
	}
	map_wake(worker, map);
}

void map_wake(struct worker *worker, struct engine_map *map)
{
	if (!list_empty(&map->waiting) && list_empty(&map->waiting_node))
		list_append(&worker->waiting_maps, &map->waiting_node);
}

/* New I/O belongs at the tail, and a retry near the head. */
static void insert_by_sequence(struct list *waiting, struct io *io)
{
	struct list *next = waiting;

	if (!list_empty(waiting) &&
	    list_entry(waiting->prev, struct io, node)->sequence > io->sequence) {
		next = waiting->next;
		while (list_entry(next, struct io, node)->sequence < io->sequence)
			next = next->next;
	}
	list_append(next, &io->node);
}

void map_wait(struct worker *worker, struct io *io)
{
	struct engine_map *map = io->map;

	if (map->no_path.expired) {
		io_finish(worker, io, EIO);
		return;
	}
	io->state = IO_WAITING;
	deadline_on_wait(worker, io);
	if (list_empty(&map->waiting))
		map_watch_windows(worker, map);
	insert_by_sequence(&map->waiting, io);
	set_queued(map, map->counters.queued + 1);
	if (map->choice.count > 0 && list_empty(&map->waiting_node))
		list_append(&worker->waiting_maps, &map->waiting_node);
}

static void dequeue(struct worker *worker, struct io *io)
{
	list_remove(&io->node);
	set_queued(io->map, io->map->counters.queued - 1);
	deadline_update(worker, io);
}

/** Start waiting I/O. Returns true if some is still waiting for a free slot. */
static bool run_waiting(struct worker *worker, struct engine_map *map)
{
	while (!list_empty(&map->waiting) && map->choice.count > 0 && !map->quiesced) {
		struct io *io = list_first(&map->waiting, struct io, node);

		/*
		 * An earlier overlapping write has become unacknowledged. Requeue @io to hold it
		 * behind that write.
		 */
		if (!list_empty(&map->ordered) && !order_allows(io)) {
			dequeue(worker, io);
			io_requeue(worker, io);
			continue;
		}
		if (!map_choose(map, io, worker->clock.now_ns)) {
			map_watch_windows(worker, map);
			return true;
		}
		dequeue(worker, io);
		io_send(worker, io);
	}
	return false;
}

/* A map that has got a slot moves to the tail, so that the maps of a full session alternate. */
void maps_run_waiting(struct worker *worker)
{
	struct engine_map *map, *after;
	struct list served;

	list_init(&served);
	list_for_each_safe(map, after, &worker->waiting_maps, waiting_node) {
		const uint32_t queued = map->counters.queued;

		if (!run_waiting(worker, map)) {
			list_remove(&map->waiting_node);
		} else if (map->counters.queued < queued) {
			list_remove(&map->waiting_node);
			list_append(&served, &map->waiting_node);
		}
	}
	list_splice(&worker->waiting_maps, &served);
}

void map_fail_waiting(struct worker *worker, struct engine_map *map, int error)
{
	while (!list_empty(&map->waiting)) {
		struct io *io = list_first(&map->waiting, struct io, node);

		dequeue(worker, io);
		io_finish(worker, io, error);
	}
}

void map_fail_all_io(struct worker *worker, struct engine_map *map, int error)
{
	map->reject_errno = error;
	clients_schedule_resume(worker);
	map_fail_waiting(worker, map, error);
	io_fail_delayed(worker, map, error);
	order_fail(worker, map, error);
}

static void finish_all(struct worker *worker, struct list *ios, int error)
{
	while (!list_empty(ios)) {
		struct io *io = list_first(ios, struct io, node);

		list_remove(&io->node);
		io_finish(worker, io, error);
	}
}

static void fail_overdue(struct worker *worker, struct engine_map *map)
{
	struct io *io, *after;
	struct list overdue;

	list_init(&overdue);
	list_for_each_safe(io, after, &map->waiting, node) {
		if (!deadline_has_passed(worker, io))
			continue;
		dequeue(worker, io);
		list_append(&overdue, &io->node);
	}
	finish_all(worker, &overdue, EIO);
	order_fail_overdue(worker, map);
}

void map_cancel(struct worker *worker, struct engine_map *map, const void *owner)
{
	struct io *io, *after;
	struct list cancelled;

	list_init(&cancelled);
	list_for_each_safe(io, after, &map->waiting, node) {
		if (io->owner != owner || io->retried)
			continue;
		dequeue(worker, io);
		list_append(&cancelled, &io->node);
	}
	finish_all(worker, &cancelled, ECANCELED);
}
