/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads in a worker thread whether dm-multipath has a request on a path. The map's own status job is
 * not used, because it may have begun before the caller needed the count, or wait behind a load.
 */
#include <stdlib.h>

#include "base/cleanup.h"
#include "util/memory.h"
#include "util/pool.h"

#include "holder.h"
#include "map.h"
#include "read.h"

struct check {
	struct pool_job job;
	struct dm_maps *maps;
	char uuid[DM_UUID_MAX];
	dev_t device;
	uint32_t session_id, nexus;
	uint64_t lun;
	bool idle;
};

/* The table is read too, because another program may have replaced the selector. */
static void run_check(struct pool_job *job)
{
	struct check *check = container_of(job, struct check, job);
	cleanup(freep) struct dm_table *table = NULL;
	const struct dm_table_path *path;
	struct fault fault;
	struct device map;

	if (dm_read(check->uuid, &map, &table, &fault) < 0 || !table)
		return;
	path = dm_table_find(table, check->device);
	/* The selector does not count the requests of another holder, such as LVM. */
	check->idle = path && path->idle && holder_count(check->device) == 1;
}

static void on_checked(struct pool_job *job)
{
	cleanup(freep) struct check *check = container_of(job, struct check, job);
	const struct dm_maps *maps = check->maps;

	if (!job->cancelled && !maps->closing && check->idle)
		maps->events->path_idle(maps->owner, check->session_id, check->nexus, check->lun);
}

static bool has_only_requests_of_map(const struct kernel_path *path)
{
	const struct dm_map *map = path->map;

	return dm_map_has_device(map, path->device) && !map->kernel.other_user &&
	       !map->spec.options.allow_direct_use;
}

bool dm_path_seems_idle(const struct kernel_path *path)
{
	struct block_stats stats;

	if (!has_only_requests_of_map(path) || !dm_table_counts_requests(path->map->kernel.table))
		return false;
	block_stats_read(path->device, &stats);
	return stats.inflight == 0;
}

void dm_path_check_idle(const struct kernel_path *path, uint32_t nexus)
{
	const struct dm_map *map = path->map;
	struct check *check;

	if (!has_only_requests_of_map(path))
		return;
	check = memory_new(sizeof(*check));
	*check = (struct check){
		.job = { .run = run_check, .done = on_checked },
		.maps = map->maps,
		.device = path->device,
		.session_id = path->path.session_id,
		.nexus = nexus,
		.lun = path->path.lun,
	};
	strcpy(check->uuid, map->uuid);
	pool_submit(map->maps->reader, &check->job);
}
