/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the paths of a stalled map, and fails those that are stuck. dsm-health.h has the rules. */
#include "base/cleanup.h"

#include "maps/paths/task.h"
#include "health.h"
#include "maps/paths/paths.h"

static void send_read(struct path *path);

/* A stuck path returns when it passes the transfer test, or when no other path is left. */
static void decide(struct map *map, enum dsm_health_event_kind kind)
{
	struct dsm_health_path records[POLICY_PATHS_MAX];
	const struct dsm_health_path *record = records;
	struct path *path;

	map_decide_health(map, (struct dsm_health_event){ .kind = kind }, records);
	list_for_each(path, &map->paths, in_map) {
		if (record->verdict == DSM_HEALTH_READ)
			send_read(path);
		else if (record->verdict == DSM_HEALTH_STUCK)
			path_event(path, &(struct dsm_path_event){ .kind = DSM_PATH_STUCK });
		record++;
	}
}

static void on_read(struct task *task, const struct plane_result *result)
{
	struct path *path = task->path;
	const struct dsm_rule *rule = path_test_read_finish(task, result, DSM_COMMAND_PROBE);

	task_free(take(path->latency.stall_read));
	if (rule->action == DSM_ACTION_OK)
		decide(path->map, DSM_HEALTH_READ_DONE);
}

static const struct task_ops read_ops = {
	.purpose = "progress test",
	.data_bytes = TRANSFER_BUFFER_BYTES,
	.step = on_read,
};

static void send_read(struct path *path)
{
	struct task *task = task_new(path->nexus, &read_ops);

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
		decide(map, DSM_HEALTH_STALL);
	else
		list_for_each(path, &map->paths, in_map)
			dsm_health_end_stall(&path->latency.health);
}
