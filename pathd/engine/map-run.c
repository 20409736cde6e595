/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Adds maps to the I/O thread, and removes them once their last I/O has completed. */
#include <errno.h>
#include <stdlib.h>

#include "engine.h"
#include "io.h"
#include "link.h"
#include "map.h"
#include "engine/nbd/server.h"

void map_add(struct worker *worker, struct engine_map *map)
{
	if (timers_reserve(&worker->timers, 2) < 0)
		return; /* the map is not served; the next table retries */
	list_append(&worker->maps, &map->node);
	map_rebuild(worker, map);
	service_update_export(map);
	map_service_start(worker, map);
}

static void free_paths(struct engine_map *map)
{
	struct engine_path *path, *after;

	list_for_each_safe(path, after, &map->paths, node) {
		list_remove(&path->node);
		path_counters_put(path->counters);
		free(path);
	}
}

static void run_in_loop(void *context, struct message *message)
{
	engine_map_free(container_of(message, struct engine_map, message));
}

static void discard(struct message *message)
{
	engine_map_free(container_of(message, struct engine_map, message));
}

static void return_to_loop(struct worker *worker, struct deferred_free *deferred_free)
{
	struct engine_map *map = container_of(deferred_free, struct engine_map, deferred_free);

	map->message.run = run_in_loop;
	map->message.discard = discard;
	worker_post(worker, &map->message);
}

void map_reap(struct worker *worker, struct engine_map *map)
{
	if (!map->removed || list_empty(&map->node) || map->counters.inflight > 0 ||
	    !list_empty(&map->service.clients))
		return;
	list_remove(&map->node);
	list_remove(&map->waiting_node);
	timers_release(&worker->timers, &map->no_path.timer);
	timers_release(&worker->timers, &map->service.accept_timer);
	free_paths(map);
	order_clear(map);
	map->deferred_free.free = return_to_loop;
	worker_defer_free(worker, &map->deferred_free);
}

void map_apply_table(struct worker *worker, struct engine_map *map)
{
	if (list_empty(&map->node)) {
		map_add(worker, map);
		return;
	}
	map_rebuild(worker, map);
	service_update_export(map);
}

void map_fail_all_io(struct worker *worker, struct engine_map *map, int error)
{
	map->reject_errno = error;
	clients_schedule_resume(worker);
	map_fail_waiting(worker, map, error);
	io_fail_delayed(worker, map, error);
	order_fail(worker, map, error);
}

void map_shut_down(struct worker *worker, struct engine_map *map)
{
	map->removed = true;
	if (list_empty(&map->node)) { /* map_add() never succeeded */
		map->deferred_free.free = return_to_loop;
		worker_defer_free(worker, &map->deferred_free);
		return;
	}
	map_fail_all_io(worker, map, ESHUTDOWN);
	map_service_stop(worker, map);
	map_reap(worker, map);
}

static void close_clients(struct worker *worker, struct engine_map *map)
{
	struct nbd_client *client, *after;

	list_for_each_safe(client, after, &map->service.clients, node) {
		client_close(worker, client);
		client_reap(worker, client);
	}
}

void maps_stop(struct worker *worker)
{
	struct engine_map *map, *after;

	list_for_each_safe(map, after, &worker->maps, node)
		map_shut_down(worker, map);
	links_stop(worker);
	io_run_fresh(worker);
	list_for_each_safe(map, after, &worker->maps, node)
		close_clients(worker, map);
}
