/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Probes a path. The commands that the DSM state machine is expected to request next are sent in
 * one batch with the current one, so that a probe takes two or three round trips instead of a
 * dozen.
 */
#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "task.h"

static void on_shot(struct plane_command *command, const struct plane_result *result);

static void end_probe(struct task *task, const struct fault *fault)
{
	struct nexus *nexus = task->nexus;
	struct path *path = task->path;
	const struct dsm_unit unit = task->room->probe.unit;
	const uint32_t events = task->room->probe.events;
	const uint32_t number = task->number;

	path->probe = NULL;
	if (!fault)
		path_trust(path, task->doubts, task->inquiries);
	nexus->probes_running--;
	task_orphan(task); /* commands that were sent ahead may still be outstanding */
	path_on_probe(path, number, &unit, events, fault);
	path_start_probes(nexus);
	nexus_settle(nexus);
}

/* ---- batches ---- */

static void load(struct volley *volley, const struct task *task,
		 const struct dsm_probe_command *command, size_t *used)
{
	struct shot *shot = &volley->shots[volley->count];

	if (*used + command->data_in_length > DSM_PROBE_DATA_MAX)
		return;
	*shot = (struct shot){
		.command = {
			.session_id = task->command.session_id,
			.lun = task->path->lun,
			.cdb_length = command->cdb_length,
			.data = command->data_in_length > 0 ? task->room->data + *used : NULL,
			.data_length = command->data_in_length,
			.timeout_ms = command->timeout_ms,
			.bring_up = true,
			.done = on_shot,
			.owner = (void *)task,
		},
	};
	memcpy(shot->command.cdb, command->cdb, command->cdb_length);
	*used += command->data_in_length;
	volley->count++;
}

static void fire(struct task *task)
{
	struct volley *volley = &task->room->volley;
	struct dsm_probe_command ahead[ARRAY_SIZE(volley->shots) - 1];
	const size_t count = dsm_probe_ahead(&task->room->probe, ahead, ARRAY_SIZE(ahead));
	size_t used = 0;

	volley->count = 0;
	volley->next = 0;
	volley->wanted = false;
	load(volley, task, &task->room->probe.command, &used);
	for (size_t i = 0; i < count; i++)
		load(volley, task, &ahead[i], &used);
	volley->out = volley->count;
	task->busy = true;
	for (size_t i = 0; i < volley->count; i++) {
		volley->shots[i].command.more = i + 1 < volley->count;
		unit_execute(task->manager, &volley->shots[i].command);
	}
}

/* Returns whether @command is the next one in the batch: it is in flight, or has completed. */
static bool was_sent(const struct volley *volley, const struct dsm_probe_command *command)
{
	const struct plane_command *sent = &volley->shots[volley->next].command;

	return volley->next < volley->count && sent->cdb_length == command->cdb_length &&
	       memcmp(sent->cdb, command->cdb, command->cdb_length) == 0;
}

/*
 * After a misprediction, the old commands must complete first, because the next batch reuses their
 * buffer.
 */
static void ask(struct task *task)
{
	struct volley *volley = &task->room->volley;

	if (was_sent(volley, &task->room->probe.command))
		return;
	volley->count = volley->next;
	volley->wanted = true;
	if (volley->out == 0)
		fire(task);
}

/* ---- running the state machine ---- */

/* Returns false if the probe has finished. */
static bool step(struct task *task, const struct dsm_probe_event *event)
{
	struct volley *volley = &task->room->volley;
	struct fault fault = { 0 };
	const int action = dsm_probe_handle(&task->room->probe, event, &fault);

	if (action == DSM_PROBE_SEND) {
		ask(task);
		return true;
	}
	if (action == DSM_PROBE_SLEEP) {
		volley->count = volley->next;
		if (task_sleep_until(task, task->room->probe.series.wake_ms))
			return true;
		fault_set(&fault, -ENOMEM, "no memory for a timer");
	}
	if (action == DSM_PROBE_IDLE)
		return true;
	end_probe(task, action == DSM_PROBE_DONE ? NULL : &fault);
	return false;
}

static void go_on(struct task *task)
{
	struct volley *volley = &task->room->volley;

	while (volley->next < volley->count && volley->shots[volley->next].done) {
		const struct shot *shot = &volley->shots[volley->next++];
		const struct dsm_probe_event event = {
			.kind = DSM_PROBE_RESULT,
			.now_ms = manager_now_ms(task->manager),
			.outcome = shot->outcome,
			.data = shot->command.data,
			.data_length = shot->transferred,
		};

		if (!step(task, &event))
			return;
	}
	if (volley->wanted && volley->out == 0)
		fire(task);
}

static void on_shot(struct plane_command *command, const struct plane_result *result)
{
	struct shot *shot = container_of(command, struct shot, command);
	struct task *task = command->owner;
	struct volley *volley = &task->room->volley;

	task_read_outcome(result, &shot->outcome);
	shot->transferred = result->transferred;
	shot->done = true;
	task->busy = --volley->out > 0;
	if (!task->orphan)
		go_on(task);
	else if (!task->busy)
		task_free(task);
}

static void on_tick(struct task *task)
{
	const struct dsm_probe_event tick = {
		.kind = DSM_PROBE_TICK,
		.now_ms = manager_now_ms(task->manager),
	};

	step(task, &tick);
}

static const struct task_ops probe_ops = { .data_bytes = DSM_PROBE_DATA_MAX, .tick = on_tick };

void task_probe(struct path *path)
{
	struct nexus *nexus = path->nexus;
	struct dsm_probe_event event = { .kind = DSM_PROBE_START };
	struct dsm_probe_config config = dsm_probe_defaults;
	struct task *task;

	if (path->probe) {
		task_orphan(take(path->probe));
		nexus->probes_running--;
	}
	list_remove(&path->in_line);
	list_append(&nexus->waiting, &path->in_line);
	if (nexus->number == 0)
		return;
	if (nexus->probes_running >= PROBES_PER_NEXUS) {
		gather_begin(nexus->manager);
		return;
	}
	task = task_new(nexus, &probe_ops);
	if (!task)
		return;
	list_remove(&path->in_line);
	path->probe = task;
	task->path = path;
	nexus->probes_running++;
	config.register_first = nexus->manager->setup.config->reservation.use;
	config.management_units = nexus->manager->setup.config->claim.management_units;
	config.without_limits = nexus->manager->setup.plane_ops->knows_limits;
	dsm_probe_init(&task->room->probe, &config);
	event.now_ms = manager_now_ms(nexus->manager);
	step(task, &event);
}
