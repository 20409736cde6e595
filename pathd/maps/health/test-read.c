/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sends the test reads of path checks, transfer tests, stalled maps and slow paths. */
#include "base/array.h"
#include "pathd/scsi-cdb.h"

#include "maps/task.h"
#include "health.h"

void path_test_read(struct task *task, const struct path *path, enum test_read kind)
{
	const struct dsm_lun *lun = &path->dsm.lun;
	const uint32_t block_bytes = MIN_OF(lun->geometry.block_bytes,
					    (uint32_t)TRANSFER_BUFFER_BYTES);
	const enum ping_data ping_data = path->nexus->transfer.ping_data;
	const bool large = kind != TEST_READ_BLOCK;
	uint32_t blocks = large ? (TRANSFER_BYTES + block_bytes - 1) / block_bytes : 1;
	uint8_t cdb[SCSI_CDB_SIZE];

	blocks = (uint32_t)MIN_OF((uint64_t)blocks, lun->geometry.capacity_blocks);
	if (lun->limits.max_transfer_blocks > 0)
		blocks = MIN_OF(blocks, lun->limits.max_transfer_blocks);
	task->command.ping_data = large &&
				  (ping_data == PING_DATA_ON || ping_data == PING_DATA_RETRIED);
	task->command.through_sg = kind != TEST_READ_RECOVERY;
	task->sent_us = loop_now_us(task->manager->setup.event);
	/* A slow disk gets as much time as it would for other I/O, even during a login. */
	task_execute(task, path->lun, cdb, (uint8_t)scsi_cdb_read_16(cdb, 0, blocks, false),
		     blocks * block_bytes,
		     large ? task->manager->setup.config->session.timers.command_timeout_ms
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
	if (outcome.transport == DSM_TRANSPORT_DELIVERED && result->status == SCSI_GOOD &&
	    result->transferred < task->command.data_length)
		outcome.transport = DSM_TRANSPORT_CORRUPT;
	rule = dsm_classify(&outcome);
	if (path && rule->action == DSM_ACTION_OK)
		dsm_health_on_good_read(&path->latency.health, task->sent_us / 1000);
	return rule;
}
