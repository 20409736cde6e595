/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Describes the paths of a map to dsm-health.h, and executes its verdicts. */
#include "base/cleanup.h"

#include "maps/task.h"
#include "health.h"

static void send_read(struct path *path);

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

static void read_counters(const struct map *map)
{
	if (map && map->published && map->manager->setup.plane_ops->host)
		map->manager->setup.plane_ops->host->read_counters(map->manager->plane, map->id);
}

/* A stuck path returns when it passes the transfer test, or when no other path is left. */
static void decide(struct map *map, struct dsm_health_event event, const struct dsm_rule *rule)
{
	struct dsm_health_path records[POLICY_PATHS_MAX] = { 0 };
	struct path *paths[POLICY_PATHS_MAX];
	struct path *path;
	size_t count = 0;

	read_counters(map);
	list_for_each(path, &map->paths, in_map) {
		paths[count] = path;
		records[count++] = describe(path);
	}
	event.now_ms = manager_now_ms(map->manager);
	dsm_health_decide(records, count, &event);
	for (size_t i = 0; i < count; i++)
		if (records[i].verdict == DSM_HEALTH_READ)
			send_read(paths[i]);
		else if (records[i].verdict == DSM_HEALTH_STUCK)
			path_event(paths[i], &(struct dsm_path_event){ .kind = DSM_PATH_STUCK,
								       .rule = rule });
}

static void on_read(struct task *task, const struct plane_result *result)
{
	struct path *path = task->path;
	const struct dsm_rule *rule = path_test_read_finish(task, result, DSM_COMMAND_PROBE);

	task_free(take(path->latency.stall_read));
	if (rule->action == DSM_ACTION_OK)
		decide(path->map, (struct dsm_health_event){ .kind = DSM_HEALTH_READ_DONE }, NULL);
}

static const struct task_ops read_ops = {
	.purpose = "progress test",
	.data_bytes = TRANSFER_BUFFER_BYTES,
	.step = on_read,
};

static void send_read(struct path *path)
{
	struct task *task = task_new(path->nexus, &read_ops);

	if (!task)
		return;
	task->path = path;
	path->latency.stall_read = task;
	path_test_read(task, path, TEST_READ_BLOCK);
}

void stuck_paths_on_report(struct map *map, const struct plane_io_report *report)
{
	const bool waits_for_target = report->stalled > 0 && (report->wait == PLANE_WAIT_RESPONSE ||
							      report->wait == PLANE_WAIT_SLOT);
	struct path *path;

	if (waits_for_target && map_count_paths(map, RANK_LAST_RESORT, NULL) > 1)
		decide(map, (struct dsm_health_event){ .kind = DSM_HEALTH_STALL }, NULL);
	else
		list_for_each(path, &map->paths, in_map)
			dsm_health_end_stall(&path->latency.health);
}

void stuck_paths_on_rejected_read(struct path *path, const struct dsm_rule *rule)
{
	if (path->map)
		decide(path->map,
		       (struct dsm_health_event){ .kind = DSM_HEALTH_READ_REJECTED,
						  .path = &path->latency.health },
		       rule);
}

enum dsm_health_verdict stuck_paths_on_check(struct path *path, enum dsm_health_event_kind kind,
					     bool other_lun_responded)
{
	const struct dsm_health_event event = {
		.kind = kind,
		.now_ms = manager_now_ms(path->nexus->manager),
		.path = &path->latency.health,
		.other_lun_responded = other_lun_responded,
	};
	struct dsm_health_path record;

	read_counters(path->map);
	record = describe(path);
	dsm_health_decide(&record, 1, &event);
	return record.verdict;
}
