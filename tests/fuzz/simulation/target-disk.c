/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Execution of the SCSI commands that the simulated target has queued. */
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"

#include "target-internal.h"
#include "lun.h"

/* SAM-5, "Task attributes". */
bool target_may_begin(const struct target *target, const struct task *task)
{
	const struct task *older;

	if (task->got < task->bytes)
		return false;
	list_for_each(older, &target->tasks, node) {
		if (older == task)
			break;
		if (older->lun != task->lun || older->port.server != task->port.server)
			continue;
		if (task->ordered || (older->ordered && !target->passes_ordered))
			return false;
	}
	return true;
}

static void fail(struct target *target, const struct task *task, uint32_t how)
{
	static const struct {
		uint8_t status, key;
		uint16_t asc;
	} errors[] = {
		{ SCSI_BUSY, 0, 0 },
		{ SCSI_TASK_SET_FULL, 0, 0 },
		{ SCSI_TASK_ABORTED, 0, 0 },
		{ SCSI_CHECK_CONDITION, 6, 0x2900 },  /* power on or reset */
		{ SCSI_CHECK_CONDITION, 6, 0x2a06 },  /* ALUA state changed */
		{ SCSI_CHECK_CONDITION, 2, 0x0401 },  /* becoming ready */
		{ SCSI_CHECK_CONDITION, 11, 0x4700 }, /* parity error */
		{ SCSI_CHECK_CONDITION, 6, 0x3f0e },  /* reported LUNs changed */
		{ SCSI_RESERVATION_CONFLICT, 0, 0 },
	};
	const size_t index = how % ARRAY_SIZE(errors);

	target_respond(target, task, errors[index].status, errors[index].key, errors[index].asc);
}

static void read_blocks(struct target *target, const struct task *task, uint32_t how)
{
	const uint8_t *data = target->disks[task->lun] + (size_t)task->lba * TARGET_BLOCK_BYTES;
	const uint32_t half = how & 1 ? task->bytes / 8 * 4 : 0;

	if (!task->link)
		return;
	if (half > 0)
		target_send_data(target, task, data, 0, half);
	target_send_data(target, task, data, half, task->bytes);
}

/*
 * Write up to @blocks more blocks of the task to the disk. Returns true if the write is complete.
 */
static bool write_blocks(struct target *target, struct task *task, uint32_t blocks)
{
	const bool same = task->cdb[0] == SCSI_WRITE_SAME_16;

	target->late += !task->link;
	for (; blocks > 0 && task->carried < task->blocks; blocks--, task->carried++)
		memcpy(target->disks[task->lun] +
			       (size_t)(task->lba + task->carried) * TARGET_BLOCK_BYTES,
		       task->data + (same ? 0 : (size_t)task->carried * TARGET_BLOCK_BYTES),
		       TARGET_BLOCK_BYTES);
	return task->carried == task->blocks;
}

/* Respond to a command other than a read or write. */
static void respond_to_non_io(struct target *target, const struct task *task)
{
	uint8_t data[LUN_RESPONSE_BYTES] = { 0 };
	uint8_t bhs[ISCSI_BHS_BYTES] = { ISCSI_OPCODE_DATA_IN, 0x81 };
	struct lun_rejection refusal = { 0 };
	const uint32_t length = MIN_OF(lun_build_response(target, task, data, &refusal),
				       task->bytes);

	if (refusal.key != 0 || length == 0) {
		target_respond(target, task, refusal.key ? SCSI_CHECK_CONDITION : SCSI_GOOD,
			       refusal.key, refusal.asc);
		return;
	}
	if (!task->link)
		return;
	bhs[1] |= length < task->bytes ? 2 : 0; /* U: residual underflow */
	put_be32(bhs + 16, task->itt);
	put_be32(bhs + 20, ISCSI_TAG_NONE);
	put_be32(bhs + 44, task->bytes - length);
	target_send_pdu(target, task->link, bhs, data, length);
	task->link->stat_sn++;
}

void target_execute_task(struct target *target, struct task *task, uint32_t how)
{
	const uint32_t blocks = how >= 0x80 ? 1 + (how & 7) : TARGET_BLOCKS;

	if (is_write(task) && !write_blocks(target, task, blocks))
		return;
	if (how >= 0xf0)
		fail(target, task, how);
	else if (task->cdb[0] == SCSI_READ_16)
		read_blocks(target, task, how);
	else if (is_write(task))
		target_respond(target, task, SCSI_GOOD, 0, 0);
	else
		respond_to_non_io(target, task);
	target_free_task(task);
}

void target_execute(struct target *target, uint32_t which, uint32_t count, uint32_t how)
{
	struct task *task, *after;

	list_for_each_safe(task, after, &target->tasks, node) {
		if (count == 0)
			break;
		if (which > 0) {
			which--;
			continue;
		}
		if (!target_may_begin(target, task) ||
		    (target->delay_orphaned_tasks && !task->link))
			continue;
		target_execute_task(target, task, how);
		count--;
	}
}
