/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Error handling for I/O: the device-specific module (dsm/) classifies the result, and this file
 * retries or fails the I/O accordingly.
 */
#include <errno.h>

#include "base/trace.h"

#include "engine.h"
#include "io.h"
#include "link.h"
#include "map.h"

#define CONFLICT_WAIT_MS 180000 /* our limit: how long I/O waits for the keys to be reread */
/* our limit: identical results on a path are reported once per interval */
#define REPORT_INTERVAL_MS 10

static enum dsm_command_class class_of(const struct io *io)
{
	switch (io->spec.kind) {
	case IO_READ:
	case IO_LBA_STATUS:
		return DSM_COMMAND_READ;
	case IO_FLUSH:
		return DSM_COMMAND_IDEMPOTENT;
	case IO_WRITE:
	case IO_UNMAP:
	case IO_WRITE_SAME:
	case IO_WRITE_SAME_UNMAP:
		break;
	}
	return DSM_COMMAND_WRITE;
}

static void report_result(struct worker *worker, struct io *io, const struct dsm_rule *rule,
			  bool path_failed)
{
	struct engine_path *path = io->path;

	if (path->reported_rule == rule &&
	    worker->clock.now_ms - path->reported_ms < REPORT_INTERVAL_MS)
		return;
	path->reported_rule = rule;
	path->reported_ms = worker->clock.now_ms;
	engine_notify_io_result(worker, io->map->map_id, &path->config, rule, path_failed);
}

static struct dsm_step decide(struct worker *worker, struct io *io, const struct dsm_rule *rule)
{
	const struct engine_map *map = io->map;
	const struct dsm_retry_context retry_context = {
		.now_ms = worker->clock.now_ms,
		.can_check_resv = map->spec.protected,
		.other_paths = map->choice.count > 1 ? (unsigned int)map->choice.count - 1 : 0,
		.may_fail_over = map->spec.no_path != PLANE_NO_PATH_FAIL ||
				 map_has_other_path(worker, map, io->path->config.session_id),
		.retries = map->spec.options.retries,
	};
	struct dsm_step step;

	io->retried = true;
	step = dsm_decide(rule, class_of(io), &io->attempts, &retry_context);
	if (step.kind == DSM_STEP_FAIL_PATH)
		deadline_on_path_failure(worker, io);
	return step;
}

static void delay_until(struct worker *worker, struct io *io, enum io_state state, uint64_t at_ms)
{
	struct list *pos = &worker->delayed;

	io->state = state;
	io->at_ms = at_ms;
	while (pos->prev != &worker->delayed &&
	       list_entry(pos->prev, struct io, node)->at_ms > at_ms)
		pos = pos->prev;
	list_append(pos, &io->node);
	timer_arm_sooner(&worker->timers, &worker->delay_timer, at_ms * NS_PER_MS);
}

/* Other I/O may always be the first to fail the path, so this counts as a path failure too. */
static void on_path_failed_meanwhile(struct worker *worker, struct io *io)
{
	dsm_attempts_restart(&io->attempts);
	if (io->attempts.path_failures < UINT16_MAX)
		io->attempts.path_failures++;
	deadline_on_path_failure(worker, io);
}

void io_on_delay_timer(void *context, struct timer *timer)
{
	struct worker *worker = context;

	while (!list_empty(&worker->delayed)) {
		struct io *io = list_first(&worker->delayed, struct io, node);

		if (io->at_ms > worker->clock.now_ms) {
			timer_arm(&worker->timers, timer, io->at_ms * NS_PER_MS);
			break;
		}
		list_remove(&io->node);
		if (io->path->failed)
			on_path_failed_meanwhile(worker, io);
		if (io->state == IO_CONFLICT_WAIT) /* the keys could not be read in time */
			io_finish(worker, io, EBADE);
		else
			io_requeue(worker, io);
	}
}

void io_resume_conflicted(struct worker *worker, struct engine_map *map)
{
	struct io *io, *after;

	list_for_each_safe(io, after, &worker->delayed, node) {
		if (io->map != map || io->state != IO_CONFLICT_WAIT)
			continue;
		list_remove(&io->node);
		io_requeue(worker, io);
	}
}

void io_fail_delayed(struct worker *worker, struct engine_map *map, int error)
{
	struct io *io, *after;
	struct list failed;

	list_init(&failed);
	list_for_each_safe(io, after, &worker->delayed, node) {
		if (io->map != map)
			continue;
		list_remove(&io->node);
		list_append(&failed, &io->node);
	}
	while (!list_empty(&failed)) {
		io = list_first(&failed, struct io, node);
		list_remove(&io->node);
		io_finish(worker, io, error);
	}
}

/**
 * Count a retry and, for a write, make overlapping I/O wait behind it. If the map rejects all I/O,
 * fail @io instead and return false.
 */
static bool prepare_retry(struct worker *worker, struct io *io)
{
	if (io->map->reject_errno) {
		io_finish(worker, io, io->map->reject_errno);
		return false;
	}
	counter_add(io->path->counters->retries, 1);
	counter_add(io->map->counters.retries, 1);
	if (io_changes_data(io))
		order_add(io);
	return true;
}

static void send_again(struct worker *worker, struct io *io, uint64_t at_ms)
{
	if (!prepare_retry(worker, io))
		return;
	if (at_ms <= worker->clock.now_ms)
		io_requeue(worker, io);
	else
		delay_until(worker, io, IO_DELAYED, at_ms);
}

static void execute_step(struct worker *worker, struct io *io, const struct dsm_step *step)
{
	struct engine_map *map = io->map;

	io->same_path = step->kind == DSM_STEP_SAME;
	io->other_path = step->kind == DSM_STEP_OTHER || step->kind == DSM_STEP_FAIL_PATH;
	switch (step->kind) {
	case DSM_STEP_DONE:
		io_finish_good(worker, io);
		break;
	case DSM_STEP_FAIL:
	case DSM_STEP_READ_BACK:
		io_finish(worker, io, step->error ? step->error : EIO);
		break;
	case DSM_STEP_HOLD:
		if (prepare_retry(worker, io))
			delay_until(worker, io, IO_CONFLICT_WAIT,
				    worker->clock.now_ms + CONFLICT_WAIT_MS);
		break;
	case DSM_STEP_FAIL_PATH:
		map_fail_path(worker, map, io->path);
		send_again(worker, io, step->at_ms);
		break;
	case DSM_STEP_SAME:
	case DSM_STEP_OTHER:
		send_again(worker, io, step->at_ms);
		break;
	}
}

/* Revise @step, which fails @io, if it has a fallback, and report the first refusal of a kind. */
static void fall_back(struct worker *worker, struct io *io, const struct scsi_sense *sense,
		      struct dsm_step *step)
{
	const unsigned int known = io->map->fallback.refused;
	struct plane_refusal refusal = { .bytes = io->spec.bytes, .sense = *sense };

	step->error = fallback_on_error(io, sense);
	if (step->error == 0)
		step->kind = DSM_STEP_DONE;
	refusal.feature = io->map->fallback.refused & ~known;
	if (refusal.feature)
		engine_notify_refusal(worker, io->map->map_id, &refusal);
}

void io_on_response(struct worker *worker, struct io *io, const struct io_response *response)
{
	struct dsm_outcome outcome = {
		.command = class_of(io),
		.transport = response->transport,
		.status = response->status,
	};
	const struct dsm_rule *rule;
	struct dsm_step step;
	bool fails_path;

	io_account_error(io);
	scsi_sense_decode(response->sense, response->sense_length, &outcome.sense);
	outcome.remedy = dsm_sense_remedy(&io->map->spec.options.sense, &outcome.sense);
	TRACE_6(io_not_good, io->path->config.session_id, io->path->config.lun, io->spec.kind,
		io->spec.lba, response->status,
		outcome.sense.key << 16 | outcome.sense.asc << 8 | outcome.sense.ascq);
	rule = dsm_classify(&outcome);
	/*
	 * The status or sense data indicates success, but data is missing: treat it as a corrupt
	 * transfer.
	 */
	if (rule->action == DSM_ACTION_OK && !response->complete) {
		/* Still report the events in the sense data. */
		if (rule->events)
			report_result(worker, io, rule, false);
		outcome.transport = DSM_TRANSPORT_CORRUPT;
		rule = dsm_classify(&outcome);
	}
	/*
	 * An earlier write has failed after it completed with GOOD. The next flush must report
	 * that.
	 */
	if (rule->sense == DSM_RULE_DEFERRED)
		io->map->deferred_error = true;
	step = decide(worker, io, rule);
	if (step.kind == DSM_STEP_FAIL && step.error == EREMOTEIO)
		fall_back(worker, io, &outcome.sense, &step);
	fails_path = step.kind == DSM_STEP_FAIL_PATH || step.kind == DSM_STEP_HOLD;
	/* Bypass the rate limit when a path fails: only the manager can enable the path again. */
	if (fails_path && !io->path->failed)
		io->path->reported_rule = NULL;
	link_on_lun_events(worker, worker->links[io->path->config.session_id], rule);
	report_result(worker, io, rule, step.kind == DSM_STEP_FAIL_PATH && !io->path->failed);
	/*
	 * This nexus may have lost its key while other nexuses still have theirs. Check its key
	 * before further I/O.
	 */
	if (step.kind == DSM_STEP_HOLD)
		io->path->had_conflict = true;
	if (fails_path)
		map_fail_path(worker, io->map, io->path);
	execute_step(worker, io, &step);
}

void io_resend(struct worker *worker, struct io *io)
{
	io_account_error(io);
	io->same_path = false;
	io->other_path = false;
	send_again(worker, io, worker->clock.now_ms);
}

bool io_on_lost(struct worker *worker, struct io *io, bool sent)
{
	const struct dsm_outcome outcome = {
		.command = class_of(io),
		.transport = sent ? DSM_TRANSPORT_LOST : DSM_TRANSPORT_NO_CONNECTION,
	};
	const bool held = sent && io_changes_data(io);
	struct dsm_step step;

	TRACE_4(io_lost, io->path->config.session_id, io->path->config.lun, io->spec.kind,
		io->spec.lba);
	io_account_error(io);
	step = decide(worker, io, dsm_classify(&outcome));
	if (held) {
		io->drain = (struct io_drain){
			.pending = true,
			.session_id = io->path->config.session_id,
			.nexus = io->path->config.nexus,
			.lun = io->path->config.lun,
		};
	}
	execute_step(worker, io, &step);
	return held;
}
