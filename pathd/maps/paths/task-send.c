/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sends the command of a task, and passes the result to its path and to the task. */
#include <string.h>

#include "base/array.h"
#include "pathd/scsi-cdb.h"
#include "maps/luns/luns.h"
#include "paths.h"
#include "task.h"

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
