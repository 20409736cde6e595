/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Adds maps to the I/O thread, applies their tables, and shuts them down. */
#include <errno.h>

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

void map_apply_table(struct worker *worker, struct engine_map *map)
{
	if (list_empty(&map->node)) {
		map_add(worker, map);
		return;
	}
	map_rebuild(worker, map);
	service_update_export(map);
}

void map_shut_down(struct worker *worker, struct engine_map *map)
{
	map->removed = true;
	if (list_empty(&map->node)) { /* map_add() never succeeded */
		map_return_to_loop(worker, map);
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
