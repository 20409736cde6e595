/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads the ALUA states with REPORT TARGET PORT GROUPS, and passes them to the paths. */
#include <errno.h>

#include "base/cleanup.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-vpd.h"
#include "maps/port-switch.h"
#include "paths.h"
#include "task.h"

static void send_port_groups(struct task *task, uint64_t lun)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	const unsigned int length = scsi_cdb_report_target_port_groups(cdb, GROUPS_BYTES, false);

	task_execute(task, lun, cdb, (uint8_t)length, GROUPS_BYTES, task_timeout_ms(task));
}

static void apply_port_group(struct path *path, const struct scsi_port_group *groups, size_t count,
			     uint32_t transition_ms)
{
	struct dsm_port port = path->dsm.lun.port;
	struct dsm_path_event event = { .kind = DSM_PATH_ALUA,
					.nexus = path->nexus->number,
					.port = &port };

	if (scsi_rtpg_apply(groups, count, transition_ms, &port))
		path_event(path, &event);
}

static void apply_port_groups(struct map *map, const struct scsi_port_group *groups, size_t count,
			      uint32_t transition_ms)
{
	struct path *path, *after;

	list_for_each_safe(path, after, &map->paths, in_map)
		apply_port_group(path, groups, count, transition_ms);
}

/* After an error, the next check of the path requests another report. */
static void on_own_port_group(struct task *task, const struct plane_result *result)
{
	struct scsi_port_group *groups = task->buffer->reported.groups;
	struct path *path = task_find_path(task);
	uint32_t transition_ms = 0;
	int count = 0;

	if (path && result->outcome == PLANE_OUTCOME_RESPONSE && result->status == SCSI_GOOD)
		count = scsi_rtpg_decode(task->buffer->data, result->transferred, groups,
					 PORT_GROUPS_MAX, &transition_ms);
	if (count > 0)
		apply_port_group(path, groups, (size_t)count, transition_ms);
	task_free(task);
}

void task_own_port_group(const struct path *path)
{
	static const struct task_ops ops = { .purpose = "ALUA report",
					     .data_bytes = GROUPS_BYTES,
					     .step = on_own_port_group };
	struct task *task = task_new(path->nexus, &ops);

	send_port_groups(task, path->lun);
}

static void start_port_groups(struct map *map, const struct path *through);

/* Some arrays consist of independent servers, each of which reports only its own group. */
static bool is_omitted(const struct path *path, const struct port_groups *reported)
{
	struct dsm_port port = path->dsm.lun.port;

	/* A path that has failed for another reason could hang, and delay the next refresh. */
	if (path_rank(path) == RANK_NONE && path_allows(path, PATH_HOLD_INACTIVE))
		return false;
	return port.alua && !scsi_rtpg_apply(reported->groups, reported->count, 0, &port);
}

/*
 * Returns the next path whose state is still unknown, or NULL. Each call continues after the path
 * that the previous one chose, so the attempts are finite.
 */
static const struct path *next_path(const struct map *map, struct task *task)
{
	const struct port_groups *reported = &task->buffer->reported;
	const struct path *path;
	unsigned int position = 0;

	list_for_each(path, &map->paths, in_map) {
		const bool was_tried = ++position <= task->rounds ||
				       path->nexus->id == task->command.session_id;

		if (was_tried || !path_allows(path, PATH_HOLDS_COMMAND | PATH_HOLD_UNRESPONSIVE))
			continue;
		if (reported->count > 0 && !is_omitted(path, reported))
			continue;
		task->rounds = position;
		return path;
	}
	return NULL;
}

/* Passes a report to the explicit ALUA switch, after it has been applied to the paths. */
static void update_port_switch(struct map *map, const struct scsi_port_group *groups, size_t count)
{
	struct port_switch *port_switch = map->port_switch;

	if (!port_switch)
		return;
	if (port_switch->stale) {
		port_switch->stale = false;
		task_port_groups(map);
		return;
	}
	port_switch->report = (struct dsm_switch_report){ 0 };
	for (size_t i = 0; i < count; i++) {
		port_switch->report.active |= dsm_alua_state_active(groups[i].state);
		port_switch->report.transition |= groups[i].state == DSM_ALUA_TRANSITIONING;
	}
	port_switch->report_updated = true;
	map_touch(map);
}

/* Continues the refresh on another path or finishes it, and frees @task. */
static void continue_port_groups(struct map *map, struct task *task)
{
	const struct port_groups *reported = &task->buffer->reported;
	const struct path *next = map->port_groups ? NULL : next_path(map, task);

	if (next)
		start_port_groups(map, next);
	if (next && map->port_groups) {
		map->port_groups->rounds = task->rounds;
		map->port_groups->buffer->reported = *reported;
	} else if (reported->count > 0) {
		update_port_switch(map, reported->groups, reported->count);
	}
	if (task->again)
		task_port_groups(map);
	task_free(task);
}

static void step_port_groups(struct task *task, const struct plane_result *result)
{
	struct port_groups *reported = &task->buffer->reported;
	struct scsi_port_group *groups = reported->groups + reported->count;
	struct map *map = task->owner;
	uint32_t transition_ms = 0;
	int count = -EIO;

	if (result->outcome == PLANE_OUTCOME_RESPONSE && result->status == SCSI_CHECK_CONDITION) {
		/* A unit attention requests another report. The retries provide it, and are finite. */
		task->again = false;
		if (task->attempts.same++ < 3) {
			send_port_groups(task, task->command.lun);
			return;
		}
	}
	if (result->outcome == PLANE_OUTCOME_RESPONSE && result->status == SCSI_GOOD)
		count = scsi_rtpg_decode(task->buffer->data, result->transferred, groups,
					 PORT_GROUPS_MAX - reported->count, &transition_ms);
	map->port_groups = NULL;
	if (count > 0) {
		reported->count += (size_t)count;
		apply_port_groups(map, groups, (size_t)count, transition_ms);
	}
	continue_port_groups(map, task);
}

static const struct task_ops port_groups_ops = {
	.purpose = "ALUA report",
	.data_bytes = GROUPS_BYTES,
	.step = step_port_groups,
};

static void start_port_groups(struct map *map, const struct path *through)
{
	struct task *task = task_new(through->nexus, &port_groups_ops);

	task->owner = map;
	map->port_groups = task;
	send_port_groups(task, through->lun);
}

/* A connection whose transfer test is still open may be blocked, even if its path is in service. */
static unsigned int preference(const struct path *path)
{
	return path->nexus->transfer.task ? 0 : 1 + dsm_path_in_service(&path->dsm);
}

/* Returns NULL if every path has one of the reasons in @holds. */
static struct path *choose_path(struct map *map, unsigned int holds)
{
	struct path *chosen = NULL;
	struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (path_allows(path, holds) && (!chosen || preference(path) >= preference(chosen)))
			chosen = path;
	return chosen;
}

/* An inactive path returns only through this report, so a blocked connection must not delay it. */
void task_port_groups(struct map *map)
{
	struct path *through = choose_path(map, PATH_HOLDS_COMMAND | PATH_HOLD_UNRESPONSIVE);
	struct task *task = map->port_groups;
	const struct manager *manager = map->manager;
	const bool must_replace =
		task && through &&
		manager->setup.plane_ops->session_is_unresponsive(manager->plane,
								  task->command.session_id);

	if (task && !must_replace) {
		task->again = true;
		return;
	}
	if (task)
		task_orphan(take(map->port_groups));
	if (!through)
		through = choose_path(map, PATH_HOLDS_COMMAND);
	if (through)
		start_port_groups(map, through);
}
