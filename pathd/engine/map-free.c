/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Frees a map. The I/O thread releases its part once the last I/O and the last client are gone, and
 * then passes the map to the main loop, which frees the rest.
 */
#include <stdlib.h>
#include <unistd.h>

#include "io.h"
#include "map.h"

void engine_table_free(struct engine_table *table)
{
	if (!table)
		return;
	for (size_t i = 0; i < table->path_count; i++)
		path_counters_put(table->paths[i].counters);
	free(table);
}

void engine_map_free(struct engine_map *map)
{
	if (!map)
		return;
	if (map->service.listener.fd >= 0)
		close(map->service.listener.fd);
	engine_table_free(map->table);
	path_counters_drop_all(map);
	free(map->socket_path);
	free(map);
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

void map_return_to_loop(struct worker *worker, struct engine_map *map)
{
	map->deferred_free.free = return_to_loop;
	worker_defer_free(worker, &map->deferred_free);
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
	map_return_to_loop(worker, map);
}
