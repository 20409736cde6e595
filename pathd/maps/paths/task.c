/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Common code for all tasks, test reads, and the task for REPORT TARGET PORT GROUPS. LUN scans are
 * in path-scan.c, path probes in task-probe.c, and path checks in task-check.c.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/dsm-probe.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-reserve.h"
#include "pathd/scsi-vpd.h"
#include "maps/luns/luns.h"
#include "maps/port-switch.h"
#include "paths.h"
#include "task.h"
#include "util/memory.h"
#include "util/timer.h"

#define TIMEOUT_MIN_MS 5000

struct path *task_find_path(const struct task *task)
{
	struct nexus *nexus = nexus_by_id(task->manager, task->command.session_id);

	return nexus ? path_at(nexus, task->command.lun) : NULL;
}

/* A target reports a unit attention or a warning only once, to any command. */
static void forward_attention(const struct task *task, const struct plane_result *result)
{
	struct path *path = result->status == SCSI_CHECK_CONDITION ? task_find_path(task) : NULL;
	const struct dsm_rule *rule;
	struct dsm_outcome outcome;

	if (!path)
		return;
	task_read_outcome(result, &outcome);
	rule = dsm_classify(&outcome);
	if ((rule->events & TASK_FORWARDED_EVENTS) && !(rule->events & task->ops->own_events))
		path_on_rule(path, task->number, rule, false);
}

static void on_done(struct plane_command *command, const struct plane_result *result)
{
	struct task *task = command->owner;

	forward_attention(task, result); /* this can orphan the task */
	task->busy = false;
	if (task->orphan)
		task_free(task);
	else
		task->ops->step(task, result);
}

struct task_buffer *task_buffer_new(size_t data_bytes)
{
	return memory_new(sizeof(struct task_buffer) + data_bytes);
}

struct task *task_new(struct nexus *nexus, const struct task_ops *ops)
{
	struct task *task = memory_new(sizeof(*task));

	if (ops->data_bytes > 0)
		task->buffer = task_buffer_new(ops->data_bytes);
	task->manager = nexus->manager;
	task->ops = ops;
	task->nexus = nexus;
	task->number = nexus->number;
	task->revalidation_seq = nexus->revalidation_seq;
	task->wwid_check_seq = nexus->manager->maps->wwid_check_seq;
	task->command.session_id = nexus->id;
	task->command.owner = task;
	list_init(&task->in_check_queue);
	list_append(&nexus->manager->maps->tasks, &task->node);
	return task;
}

void task_free(struct task *task)
{
	assert(!task->busy);
	sd_event_source_disable_unref(task->timer);
	list_remove(&task->node);
	list_remove(&task->in_check_queue);
	free(task->luns);
	free(task->buffer);
	free(task->check_commands);
	free(task);
}

void task_orphan(struct task *task)
{
	task->orphan = true;
	task->nexus = NULL;
	task->path = NULL;
	task->owner = NULL;
	if (!task->busy)
		task_free(task);
}

void tasks_free(struct manager *manager)
{
	struct task *task;
	struct task *after;

	list_for_each_safe(task, after, &manager->maps->tasks, node) {
		task->busy = false; /* the data plane is closed, so no callback follows */
		task_free(task);
	}
}

/*
 * A command that times out is aborted, and an abort without a response closes the connection. So once
 * the nexus handles I/O, these commands must wait as long as the I/O does.
 */
uint32_t task_timeout_ms(const struct task *task)
{
	const uint32_t command_ms = task->manager->setup.config->session.timers.command_timeout_ms;

	return task->nexus->state == MANAGER_SESSION_UP
		       ? MAX_OF(command_ms, (uint32_t)TIMEOUT_MIN_MS)
		       : TIMEOUT_MIN_MS;
}

void task_execute(struct task *task, uint64_t lun, const uint8_t *cdb, uint8_t cdb_length,
		  uint32_t data_length, uint32_t timeout_ms)
{
	struct plane_command *command = &task->command;

	assert(!task->busy && cdb_length <= sizeof(command->cdb));
	command->lun = lun;
	memset(command->cdb, 0, sizeof(command->cdb));
	memcpy(command->cdb, cdb, cdb_length);
	command->cdb_length = cdb_length;
	command->data = data_length > 0 ? task->buffer->data : NULL;
	command->data_length = data_length;
	command->timeout_ms = timeout_ms;
	task_execute_command(task);
}

void task_execute_command(struct task *task)
{
	assert(!task->busy);
	task->busy = true;
	task->command.done = on_done;
	lun_send_command(task->manager, &task->command, task->ops->purpose);
}

void task_read_outcome(const struct plane_result *result, struct dsm_outcome *outcome)
{
	static const enum dsm_transport transports[] = {
		[PLANE_OUTCOME_RESPONSE] = DSM_TRANSPORT_DELIVERED,
		[PLANE_OUTCOME_NOT_SENT] = DSM_TRANSPORT_NO_CONNECTION,
		[PLANE_OUTCOME_LOST] = DSM_TRANSPORT_LOST,
		[PLANE_OUTCOME_TIMEOUT] = DSM_TRANSPORT_TIMEOUT,
		[PLANE_OUTCOME_DIGEST] = DSM_TRANSPORT_CORRUPT,
		[PLANE_OUTCOME_BLOCKED] = DSM_TRANSPORT_BLOCKED,
	};

	memset(outcome, 0, sizeof(*outcome));
	outcome->command = DSM_COMMAND_PROBE;
	outcome->transport = transports[result->outcome];
	outcome->status = result->status;
	scsi_sense_decode(result->sense, result->sense_length, &outcome->sense);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct task *task = owner;

	if (!task->orphan)
		task->ops->tick(task);
	return 0;
}

void task_sleep_until(struct task *task, uint64_t at_ms)
{
	if (!task->timer)
		task->timer = timer_new(task->manager->setup.event, on_timer, task);
	timer_set(task->timer, at_ms);
}

/* ---- test reads ---- */

/* The configuration and the quirks can lower the limit that the LUN reports. */
static uint32_t max_blocks(const struct map *map)
{
	const uint32_t blocks = map->published ? map->published->spec.lun.max_transfer_blocks : 1;

	return blocks ?: UINT32_MAX;
}

void path_test_read(struct task *task, const struct path *path, enum test_read kind)
{
	const struct dsm_lun *lun = &path->dsm.lun;
	const uint32_t block_bytes = MIN_OF(lun->geometry.block_bytes,
					    (uint32_t)TRANSFER_BUFFER_BYTES);
	const enum ping_data ping_data = path->nexus->transfer.ping_data;
	const bool tests_transfer = kind == TEST_READ_LOGIN || kind == TEST_READ_RECOVERY;
	uint32_t blocks = tests_transfer ? (TRANSFER_BYTES + block_bytes - 1) / block_bytes : 1;
	uint8_t cdb[SCSI_CDB_SIZE];

	if (kind == TEST_READ_LARGE)
		blocks = MIN_OF(DSM_SLOW_LARGE_BYTES / block_bytes, max_blocks(path->map));
	blocks = (uint32_t)MIN_OF((uint64_t)blocks, lun->geometry.capacity_blocks);
	if (lun->limits.max_transfer_blocks > 0)
		blocks = MIN_OF(blocks, lun->limits.max_transfer_blocks);
	task->command.ping_data = tests_transfer &&
				  (ping_data == PING_DATA_ON || ping_data == PING_DATA_RETRIED);
	task->command.through_sg = kind != TEST_READ_RECOVERY;
	task->sent_us = loop_now_us(task->manager->setup.event);
	/* A slow disk gets as much time as it would for other I/O, even during a login. */
	task_execute(task, path->lun, cdb, (uint8_t)scsi_cdb_read_16(cdb, 0, blocks, false),
		     blocks * block_bytes,
		     tests_transfer ? task->manager->setup.config->session.timers.command_timeout_ms
				    : task_timeout_ms(task));
}

const struct dsm_rule *path_test_read_finish(const struct task *task,
					     const struct plane_result *result,
					     enum dsm_command_class command)
{
	struct path *path = task_find_path(task);
	const struct dsm_rule *rule;
	struct dsm_outcome outcome;

	task_read_outcome(result, &outcome);
	outcome.command = command;
	if (path)
		path_find_remedy(path, &outcome);
	if (outcome.transport == DSM_TRANSPORT_DELIVERED && result->status == SCSI_GOOD &&
	    result->transferred < task->command.data_length)
		outcome.transport = DSM_TRANSPORT_CORRUPT;
	rule = dsm_classify(&outcome);
	if (path && rule->action == DSM_ACTION_OK)
		dsm_health_on_good_read(&path->latency.health, task->sent_us / 1000);
	return rule;
}

/* ---- port groups ---- */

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
		if (++position <= task->rounds || path->nexus->id == task->command.session_id ||
		    !path_allows(path, PATH_HOLDS_COMMAND | PATH_HOLD_UNRESPONSIVE) ||
		    (reported->count > 0 && !is_omitted(path, reported)))
			continue;
		task->rounds = position;
		return path;
	}
	return NULL;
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
		port_switch_on_groups(map, reported->groups, reported->count);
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

	if (task && (!through || !map->manager->setup.plane_ops->session_is_unresponsive(
					 map->manager->plane, task->command.session_id))) {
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

void task_fill_reservation(struct task *task, uint64_t lun,
			   const struct dsm_reservation_command *from)
{
	struct plane_command *command = &task->command;

	command->lun = lun;
	command->cdb_length = from->cdb_length;
	memcpy(command->cdb, from->cdb, sizeof(from->cdb));
	command->data_out = from->data_out_length > 0;
	command->data_length = command->data_out ? from->data_out_length : from->data_in_length;
	command->data = command->data_length > 0 ? task->buffer->data : NULL;
	memcpy(task->buffer->data, from->data_out, from->data_out_length);
	command->timeout_ms = from->timeout_ms;
}
