/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sends the barrier of a write drain (see proof.h) to one LUN, on the reinstated session itself. */
#include "proof.h"

#include "base/cleanup.h"
#include "pathd/log.h"
#include "maps/task.h"

#define PATIENCE_MS 600000 /* the data plane's maximum; the drain has its own time limit */

static struct proof_unit *unit_of(const struct task *task)
{
	const struct proof *proof = task->owner;

	for (size_t i = 0; i < proof->count; i++)
		if (proof->units[i].task == task)
			return &proof->units[i];
	return NULL;
}

/*
 * Forwards a unit attention that the barrier received to the path, which may be removed as a
 * result.
 */
static void tell_path(const struct plane_result *result, struct manager *manager, uint32_t path_id,
		      uint32_t number)
{
	struct path *path = path_find(manager, path_id);
	const struct dsm_rule *rule;
	struct dsm_outcome outcome;

	task_read_outcome(result, &outcome);
	rule = dsm_classify(&outcome);
	if (path && (rule->events & DSM_EVENT_ATTENTION))
		path_on_rule(path, number, rule, false);
}

static void end_barrier(struct task *task, const struct fault *fault)
{
	struct proof *proof = task->owner;
	struct proof_unit *unit = unit_of(task);

	unit->task = NULL;
	if (fault)
		proof_unit_barrier(proof, unit, false);
	if (fault)
		log_line(LOG_LEVEL_INFO, "session %u cannot tell whether lost writes are over: %s",
			 proof->session_id, fault->text);
	else
		proof_unit_over(proof, unit, true);
	task_free(task);
	proof_check(proof);
}

static void step(struct task *task, const struct dsm_probe_event *event)
{
	const struct dsm_barrier *barrier = &task->room->barrier;
	const struct dsm_probe_command *command = &barrier->command;
	struct fault fault = { 0 };
	const int action = dsm_barrier_handle(&task->room->barrier, event, &fault);
	struct proof_unit *unit = unit_of(task);

	if (action == DSM_PROBE_SEND || action == DSM_PROBE_SLEEP)
		proof_unit_barrier(task->owner, unit, action == DSM_PROBE_SEND);
	task->command.ordered = barrier->ordered;
	if (action == DSM_PROBE_SEND)
		task_execute(task, unit->lun, command->cdb, command->cdb_length,
			     command->data_in_length, PATIENCE_MS);
	else if (action == DSM_PROBE_DONE)
		end_barrier(task, NULL);
	else if (action < 0)
		end_barrier(task, &fault);
	else if (action == DSM_PROBE_SLEEP && !task_sleep_until(task, barrier->series.wake_ms))
		end_barrier(task, &(struct fault){ .code = -ENOMEM, .text = "no memory for a timer" });
}

static void tick(struct task *task)
{
	const struct dsm_probe_event event = {
		.kind = DSM_PROBE_TICK,
		.now_ms = manager_now_ms(task->manager),
	};

	step(task, &event);
}

static void on_command(struct task *task, const struct plane_result *result)
{
	struct manager *manager = task->manager;
	const uint32_t path_id = unit_of(task)->path_id;
	const uint32_t number = task->number;
	struct dsm_probe_event event = {
		.kind = DSM_PROBE_RESULT,
		.now_ms = manager_now_ms(manager),
		.data = task->room->data,
		.data_length = result->transferred,
	};

	task_read_outcome(result, &event.outcome);
	step(task, &event);
	tell_path(result, manager, path_id, number);
}

static const struct task_ops barrier_ops = {
	.data_bytes = DSM_BARRIER_DATA_MAX,
	.step = on_command,
	.tick = tick,
};

void task_barrier(struct path *path, struct proof *proof, struct proof_unit *unit)
{
	const struct dsm_probe_event start = {
		.kind = DSM_PROBE_START,
		.now_ms = manager_now_ms(proof->manager),
	};
	struct task *task = task_new(path->nexus, &barrier_ops);

	if (!task)
		return;
	unit->task = task;
	task->owner = proof;
	dsm_barrier_init(&task->room->barrier, path->dsm.unit.geometry.block_bytes);
	step(task, &start);
}
