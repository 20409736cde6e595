/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The memory, the timer and the owner of a task. task-send.c sends its commands. */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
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
