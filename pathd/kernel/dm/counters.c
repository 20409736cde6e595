/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The counters of maps and paths. Queries return the latest sample of stall.c or of
 * dm_maps_read_counters(). The open count of a map needs a status job with several ioctls, so a query
 * returns the last known value and starts the job for the next query.
 */
#include "map.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/sysmacros.h>

#include "util/text-file.h"

#define SECTOR_BYTES 512

#include <stdlib.h>

#include "base/cleanup.h"

#define STATS_AGE_MS 500 /* a query rereads a status that is this old */
/* If all maps are queried more often than this, each query starts jobs for only some of them. */
#define POLLING_MS 12000
#define JOBS_PER_POLL 8U

static void request_status(struct dm_map *map)
{
	if (!map->kernel.device.exists || map->work.want_users ||
	    dm_maps_now_ms(map->maps) < map->kernel.users_ms + STATS_AGE_MS)
		return;
	map->work.want_users = true;
	dm_map_update(map);
}

/* The time is that of the event loop iteration, so this is true for the rest of one query. */
static bool all_are_current(const struct dm_maps *maps)
{
	return maps->counters.read_ms == dm_maps_now_ms(maps);
}

static void refresh(struct dm_map *map)
{
	if (!all_are_current(map->maps))
		request_status(map);
}

/* ---- reading the block layer's counters ---- */

static int compare_rows(const void *a, const void *b)
{
	const struct block_stats_row *first = a, *second = b;

	return (first->device > second->device) - (first->device < second->device);
}

/* @rows: sorted by device; if NULL, the counters are read from sysfs */
static void read_device(const struct block_stats_row *rows, size_t count, dev_t device,
			struct block_stats *out)
{
	const struct block_stats_row key = { .device = device };
	const struct block_stats_row *row =
		rows ? bsearch(&key, rows, count, sizeof(key), compare_rows) : NULL;

	if (row)
		*out = row->stats;
	else
		block_stats_read(device, out);
}

static void read_map(struct dm_map *map, const struct block_stats_row *rows, size_t count)
{
	if (!map->kernel.device.exists)
		return;
	read_device(rows, count, map->kernel.device.device, &map->kernel.stats);
	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].listed)
			read_device(rows, count, map->paths[i].device,
				    &map->paths[i].history.stats);
}

static void read_all(struct dm_maps *maps)
{
	size_t count, index = 0;
	cleanup(freep) struct block_stats_row *rows = block_stats_read_all(&count);
	const size_t first = maps->counters.next_status;
	const uint64_t now_ms = dm_maps_now_ms(maps);
	const bool polled = maps->counters.read_ms != 0 &&
			    now_ms < maps->counters.read_ms + POLLING_MS;
	struct dm_map *map;

	if (!rows)
		return; /* refresh() starts a job for each map instead */
	qsort(rows, count, sizeof(*rows), compare_rows);
	maps->counters.read_ms = now_ms;
	list_for_each(map, &maps->all, node) {
		if (!dm_map_is_published(map))
			continue;
		read_map(map, rows, count);
		if (!polled || (index >= first && index < first + JOBS_PER_POLL))
			request_status(map);
		index++;
	}
	maps->counters.next_status = first + JOBS_PER_POLL < index ? first + JOBS_PER_POLL : 0;
}

void dm_maps_read_counters(struct dm_maps *maps, uint32_t map_id)
{
	struct dm_map *map = dm_map_published(maps, map_id);

	if (map)
		read_map(map, NULL, 0);
	else if (map_id == PLANE_ALL_MAPS && !all_are_current(maps))
		read_all(maps);
}

/* ---- queries ---- */

static struct plane_map_stats convert(const struct dm_map *map, const struct block_stats *stats)
{
	return (struct plane_map_stats){
		.clients = map->kernel.users,
		.inflight = stats->inflight,
		.queued = map->outage.no_path ? stats->inflight : 0,
		.ios = stats->reads + stats->writes + stats->others,
		.completed = stats->reads + stats->writes,
		.waited_us = (stats->read_ms + stats->write_ms) * 1000,
	};
}

bool dm_maps_stats(const struct dm_maps *maps, uint32_t map_id, struct plane_map_stats *out)
{
	struct dm_map *map = dm_map_published(maps, map_id);

	if (!map)
		return false;
	refresh(map);
	*out = convert(map, &map->kernel.stats);
	for (size_t i = 0; i < map->path_count; i++)
		out->retries += map->paths[i].history.fail_count;
	return true;
}

static uint32_t read_block_bytes(dev_t device)
{
	char path[64], text[16] = "";

	snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/queue/logical_block_size", major(device),
		 minor(device));
	text_file_line(AT_FDCWD, path, text, sizeof(text));
	return (uint32_t)strtoul(text, NULL, 10) ?: SECTOR_BYTES;
}

bool dm_maps_unadopted(const struct dm_maps *maps, const char *wwid, struct plane_found_map *out)
{
	const struct dm_map *map = dm_map_find_preexisting(maps, wwid);
	struct block_stats stats;

	if (!map || !map->kernel.table)
		return false;
	block_stats_read(map->kernel.device.device, &stats);
	*out = (struct plane_found_map){
		.size_bytes = map->kernel.table->size_sectors * SECTOR_BYTES,
		.block_bytes = read_block_bytes(map->kernel.device.device),
		.read_only = map->kernel.table->read_only,
		.has_path = dm_map_has_path(map),
		.queues = map->kernel.table->queue,
		.deadline_ms = dm_map_deadline_ms(map),
		.stats = convert(map, &stats),
	};
	snprintf(out->device, sizeof(out->device), "dm-%u", minor(map->kernel.device.device));
	return true;
}

bool dm_maps_path_stats(const struct dm_maps *maps, uint32_t map_id, uint32_t path_id,
			struct plane_path_stats *out)
{
	struct dm_map *map = dm_map_published(maps, map_id);
	const struct kernel_path *path;

	if (!map)
		return false;
	path = dm_map_path(map, path_id);
	if (!path || !path->listed)
		return false;
	*out = block_stats_of_path(&path->history.stats);
	out->errors = out->retries = path->history.fail_count;
	return true;
}
