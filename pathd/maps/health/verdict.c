/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Describes the paths of a map to dsm-health.h. The callers execute the verdicts. */
#include "health.h"

/* The data plane avoids an unresponsive session itself, and decides when to drop it. */
static struct dsm_health_path describe(struct path *path)
{
	const struct manager *manager = path->nexus->manager;
	const enum path_rank rank = path_rank(path);
	const bool may_read = path_allows(path, PATH_HOLDS_COMMAND | PATH_HOLD_REVALIDATION |
							PATH_HOLD_UNRESPONSIVE) &&
			      (rank == RANK_ACTIVE || path_is_tested(path));
	struct plane_path_stats stats = { 0 };

	if (path->map && path->map->published)
		manager->setup.plane_ops->path_stats(manager->plane, path->map->id, path->id,
						     &stats);
	return (struct dsm_health_path){
		.health = &path->latency.health,
		.rank = may_read ? rank : RANK_NONE,
		.in_use = path->in_use,
		.reading = path->latency.stall_read != NULL,
		/* Not requests, because the kernel counts a path check as a read. */
		.transferred = stats.bytes_read + stats.bytes_written,
	};
}

void map_decide_health(struct map *map, struct dsm_health_event event,
		       struct dsm_health_path out[POLICY_PATHS_MAX])
{
	const struct manager *manager = map->manager;
	struct path *path;
	size_t count = 0;

	if (map->published && manager->setup.plane_ops->host)
		manager->setup.plane_ops->host->read_counters(manager->plane, map->id);
	list_for_each(path, &map->paths, in_map)
		out[count++] = describe(path);
	event.now_ms = manager_now_ms(map->manager);
	dsm_health_decide(out, count, &event);
}

enum dsm_health_verdict path_decide_health(struct path *path, enum dsm_health_event_kind kind,
					   bool other_lun_responded)
{
	const struct dsm_health_event event = {
		.kind = kind,
		.now_ms = manager_now_ms(path->nexus->manager),
		.path = &path->latency.health,
		.other_lun_responded = other_lun_responded,
	};
	struct dsm_health_path records[POLICY_PATHS_MAX] = { 0 };
	struct dsm_health_path *record = records;

	if (path->map) {
		map_decide_health(path->map, event, records);
	} else {
		*record = describe(path);
		dsm_health_decide(record, 1, &event);
	}
	while (record->health != event.path)
		record++;
	return record->verdict;
}
