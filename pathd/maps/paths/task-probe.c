/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Probes a path. The commands that the DSM state machine is expected to request next are sent in
 * one batch with the current one, so that a probe takes two or three round trips instead of a
 * dozen. A nexus is up when its scan and the last of its probes have finished.
 */
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "maps/health/health.h"
#include "maps/identity/identity.h"
#include "maps/luns/luns.h"
#include "paths.h"
#include "task.h"

static void on_batch_command_done(struct plane_command *command, const struct plane_result *result);

static void finish_probe(struct task *task, const struct fault *fault)
{
	struct nexus *nexus = task->nexus;
	struct path *path = task->path;
	const struct dsm_lun lun = task->buffer->probe.lun;
	const uint32_t events = task->buffer->probe.events;
	const uint32_t nexus_number = task->number;

	path->probe = NULL;
	if (!fault)
		path_confirm_wwid(path, task->revalidation_seq, task->wwid_check_seq);
	nexus->probes.running--;
	task_orphan(task); /* commands that were sent ahead may still be outstanding */
	path_on_probe(path, nexus_number, &lun, events, fault);
	path_start_probes(nexus);
	nexus_settle(nexus);
}

/* ---- batches ---- */

static void add_to_batch(struct probe_batch *probe_batch, const struct task *task,
			 const struct dsm_probe_command *command, size_t *used)
{
	struct batch_entry *batch_entry = &probe_batch->batch_entries[probe_batch->count];

	if (*used + command->data_in_length > DSM_PROBE_DATA_MAX)
		return;
	*batch_entry = (struct batch_entry){
		.command = {
			.session_id = task->command.session_id,
			.lun = task->path->lun,
			.cdb_length = command->cdb_length,
			.data = command->data_in_length > 0 ? task->buffer->data + *used : NULL,
			.data_length = command->data_in_length,
			.timeout_ms = command->timeout_ms,
			.is_probe = true,
			.done = on_batch_command_done,
			.owner = (void *)task,
		},
	};
	memcpy(batch_entry->command.cdb, command->cdb, command->cdb_length);
	*used += command->data_in_length;
	probe_batch->count++;
}

static void send_batch(struct task *task)
{
	struct probe_batch *probe_batch = &task->buffer->probe_batch;
	struct dsm_probe_command ahead[ARRAY_SIZE(probe_batch->batch_entries) - 1];
	const size_t count = dsm_probe_predict(&task->buffer->probe, ahead, ARRAY_SIZE(ahead));
	size_t used = 0;

	probe_batch->count = 0;
	probe_batch->next = 0;
	probe_batch->wanted = false;
	add_to_batch(probe_batch, task, &task->buffer->probe.command, &used);
	for (size_t i = 0; i < count; i++)
		add_to_batch(probe_batch, task, &ahead[i], &used);
	probe_batch->outstanding = probe_batch->count;
	task->busy = true;
	for (size_t i = 0; i < probe_batch->count; i++) {
		probe_batch->batch_entries[i].command.more = i + 1 < probe_batch->count;
		lun_send_command(task->manager, &probe_batch->batch_entries[i].command,
				 task->ops->purpose);
	}
}

/* Returns whether @command is the next one in the batch: it is in flight, or has completed. */
static bool was_sent(const struct probe_batch *probe_batch, const struct dsm_probe_command *command)
{
	const struct plane_command *sent = &probe_batch->batch_entries[probe_batch->next].command;

	return probe_batch->next < probe_batch->count && sent->cdb_length == command->cdb_length &&
	       memcmp(sent->cdb, command->cdb, command->cdb_length) == 0;
}

/*
 * After a misprediction, the old commands must complete first, because the next batch reuses their
 * buffer.
 */
static void request_command(struct task *task)
{
	struct probe_batch *probe_batch = &task->buffer->probe_batch;

	if (was_sent(probe_batch, &task->buffer->probe.command))
		return;
	probe_batch->count = probe_batch->next;
	probe_batch->wanted = true;
	if (probe_batch->outstanding == 0)
		send_batch(task);
}

/* ---- running the state machine ---- */

/* Returns false if the probe has finished. */
static bool step(struct task *task, const struct dsm_probe_event *event)
{
	struct probe_batch *probe_batch = &task->buffer->probe_batch;
	struct fault fault = { 0 };
	const int action = dsm_probe_handle(&task->buffer->probe, event, &fault);

	if (action == DSM_PROBE_SEND) {
		request_command(task);
		return true;
	}
	if (action == DSM_PROBE_SLEEP) {
		probe_batch->count = probe_batch->next;
		task_sleep_until(task, task->buffer->probe.series.wake_ms);
		return true;
	}
	if (action == DSM_PROBE_IDLE)
		return true;
	finish_probe(task, action == DSM_PROBE_DONE ? NULL : &fault);
	return false;
}

static enum dsm_remedy find_remedy(const struct task *task, const struct scsi_sense *sense)
{
	const struct dsm_probe *probe = &task->buffer->probe;

	return config_sense_remedy(task->manager->setup.config,
				   probe->step == DSM_PROBE_STEP_DRAIN ? NULL : &probe->lun.product,
				   sense);
}

static void process_results(struct task *task)
{
	struct probe_batch *probe_batch = &task->buffer->probe_batch;

	while (probe_batch->next < probe_batch->count &&
	       probe_batch->batch_entries[probe_batch->next].done) {
		const struct batch_entry *batch_entry =
			&probe_batch->batch_entries[probe_batch->next++];
		struct dsm_probe_event event = {
			.kind = DSM_PROBE_RESULT,
			.now_ms = manager_now_ms(task->manager),
			.outcome = batch_entry->outcome,
			.data = batch_entry->command.data,
			.data_length = batch_entry->transferred,
		};

		event.outcome.remedy = find_remedy(task, &event.outcome.sense);
		if (!step(task, &event))
			return;
	}
	if (probe_batch->wanted && probe_batch->outstanding == 0)
		send_batch(task);
}

static void on_batch_command_done(struct plane_command *command, const struct plane_result *result)
{
	struct batch_entry *batch_entry = container_of(command, struct batch_entry, command);
	struct task *task = command->owner;
	struct probe_batch *probe_batch = &task->buffer->probe_batch;

	task_read_outcome(result, &batch_entry->outcome);
	batch_entry->transferred = result->transferred;
	batch_entry->done = true;
	task->busy = --probe_batch->outstanding > 0;
	if (!task->orphan)
		process_results(task);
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

static const struct task_ops probe_ops = {
	.purpose = "probe",
	.data_bytes = DSM_PROBE_DATA_MAX,
	.tick = on_tick,
};

void task_probe(struct path *path)
{
	struct nexus *nexus = path->nexus;
	struct dsm_probe_event event = { .kind = DSM_PROBE_START };
	struct dsm_probe_config config = dsm_probe_defaults;
	struct task *task;

	if (path->probe) {
		task_orphan(take(path->probe));
		nexus->probes.running--;
	}
	list_remove(&path->in_probe_queue);
	list_append(&nexus->probes.waiting, &path->in_probe_queue);
	if (nexus->number == 0)
		return;
	if (nexus->probes.running >= (transfer_test_limits_probes(nexus) ? 1 : PROBES_PER_NEXUS)) {
		map_settle_begin(nexus->manager);
		return;
	}
	task = task_new(nexus, &probe_ops);
	list_remove(&path->in_probe_queue);
	path->probe = task;
	task->path = path;
	nexus->probes.running++;
	config.management_luns = nexus->manager->setup.config->claim.management_luns;
	config.without_limits = plane_traits(nexus->manager)->sets_up_luns;
	/* The sd driver starts its disks, except on arrays where that would move the LUN. */
	config.allow_start = !plane_traits(nexus->manager)->sets_up_luns;
	/* The engine sends flushes to such a LUN until it rejects one. */
	config.tests_flush = plane_traits(nexus->manager)->sets_up_luns;
	dsm_probe_init(&task->buffer->probe, &config);
	event.now_ms = manager_now_ms(nexus->manager);
	step(task, &event);
}

/* ---- the end of all probes of a nexus ---- */

/* A deferred test waits for the write drain, which after a crash waits for the nexus to settle. */
static bool awaits_transfer_test(const struct nexus *nexus)
{
	const struct path *path;

	if (nexus->state != MANAGER_SESSION_PROBING || nexus->transfer.state != TRANSFER_PENDING ||
	    nexus->transfer.deferred)
		return false;
	list_for_each(path, &nexus->paths, node)
		if (path_is_testable(path))
			return true;
	return false;
}

static bool is_scanning(const struct nexus *nexus)
{
	return nexus->scan.task || nexus->scan.state == SCAN_NOT_DONE ||
	       nexus->skipped_luns.inquiries_pending > 0;
}

static bool is_probing(const struct nexus *nexus)
{
	return nexus->probes.running > 0 || !list_empty(&nexus->probes.waiting);
}

void nexus_settle(struct nexus *nexus)
{
	char text[NEXUS_SUMMARY_SIZE];

	nexus_place_skipped(nexus);
	if (nexus->number == 0 || is_scanning(nexus) || is_probing(nexus) ||
	    awaits_transfer_test(nexus))
		return;
	nexus_summarize(nexus, text);
	nexus_clear_duplicates(nexus);
	luns_sync_disks(nexus);
	luns_delete_leftover(nexus);
	if (nexus->state == MANAGER_SESSION_PROBING) {
		nexus_set_state(nexus, MANAGER_SESSION_UP, text);
		manager_schedule_trim(nexus->manager);
		lun_revalidate_arm_poll(nexus);
	}
	nexus_recount_missing(nexus);
	nexus_adoption_end(nexus);
	nexus->adoption.state = NEXUS_ADOPTION_NONE;
	list_remove(&nexus->settled);
	list_append(&nexus->manager->maps->settled_nexuses, &nexus->settled);
	manager_settle_soon(nexus->manager);
	nexus_complete_rescan(nexus, text, NULL);
}
