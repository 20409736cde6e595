/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * LUN revalidation. When a target reports that its LUNs have changed, pathd rereads the WWIDs of
 * all of them. The engine data plane pauses their I/O meanwhile. No path fails for this, and a path
 * resumes if its WWID is unchanged.
 *
 * An idle session would not receive the unit attention, so this file also polls each target for
 * it.
 */
#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"
#include "maps/paths/routine.h"
#include "maps/paths/task.h"
#include "identity.h"

#define SCAN_PAUSE_MS 100 /* the WWID checks go first; see lun_revalidate_poll() */
#define RECHECK_MS 2000   /* our limit: from the last trigger until all LUNs are checked again */

static uint32_t poll_period_ms(const struct nexus *nexus)
{
	return nexus->manager->setup.config->session.timers.nop_interval_ms;
}

void lun_revalidate_repeat(struct nexus *nexus)
{
	struct manager *manager = nexus->manager;
	const uint32_t pause_ms = MIN_OF(poll_period_ms(nexus), (uint32_t)RECHECK_MS);

	nexus->watch.recheck_due = true;
	if (nexus->kind == NEXUS_ISCSI && nexus->state == MANAGER_SESSION_UP)
		wheel_set(&manager->maps->timers, &nexus->watch.timer,
			  manager_now_ms(manager) + pause_ms);
}

void lun_revalidate_begin(struct nexus *reporter, uint64_t revalidation_seq)
{
	struct manager *manager = reporter->manager;
	struct nexus *nexus;

	lun_records_suspect(reporter);
	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (nexus->target != reporter->target)
			continue;
		nexus->revalidation_seq = MAX_OF(nexus->revalidation_seq, revalidation_seq);
		nexus->watch.pending = true;
		lun_revalidate_repeat(nexus);
		if (nexus->kind == NEXUS_ISCSI && nexus->state == MANAGER_SESSION_UP)
			nexus_scan_later(nexus, SCAN_PAUSE_MS);
	}
	manager->maps->needs_revalidation = true;
	manager_settle_soon(manager);
}

void path_confirm_wwid(struct path *path, uint64_t revalidation_seq, uint64_t wwid_check_seq)
{
	const uint32_t period_ms = path->dsm.config->verify_period_ms;

	/* Every second periodic check reads the WWID, even if its timer is a little early or late. */
	path->wwid_due_ms = manager_now_ms(path->nexus->manager) + period_ms * 3ULL / 2;
	path->wwid_check_seq = wwid_check_seq;
	if (path->revalidation_seq == revalidation_seq)
		return;
	path->revalidation_seq = revalidation_seq;
	map_touch(path->map);
}

static void on_poll_done(struct task *task, const struct plane_result *result)
{
	struct nexus *nexus = nexus_by_id(task->manager, task->command.session_id);
	struct dsm_outcome outcome;

	task_read_outcome(result, &outcome);
	if (nexus && nexus->number == task->number && outcome.sense.valid &&
	    outcome.sense.key == SCSI_KEY_ILLEGAL_REQUEST)
		nexus->watch.lun0_unsupported = true;
	task_free(task);
}

static const struct task_ops poll_ops = {
	.purpose = "poll for LUN changes",
	.own_events = DSM_EVENT_LUNS,
	.step = on_poll_done,
};

/* Do not poll an unwanted LUN 0: the command would make the kernel create a disk for it. */
static bool may_poll_lun_zero(const struct nexus *nexus)
{
	return !nexus->watch.lun0_unsupported && lun_should_have_path(nexus, 0);
}

/* @again: a LUN change is already known, so a unit attention must not start another revalidation */
static void poll_lun_zero(struct nexus *nexus, bool again)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	const unsigned int length = scsi_cdb_test_unit_ready(cdb);
	struct task *task = task_new(nexus, &poll_ops);

	task->command.is_probe = again;
	task->command.routine = routine_is_running(nexus->manager);
	task_execute(task, 0, cdb, (uint8_t)length, 0, task_timeout_ms(task));
}

/*
 * Resets ->polled_path so that lun_revalidate_poll() starts at the first path, which will report later
 * changes.
 */
static void revalidate_paths(struct nexus *nexus)
{
	struct path *path;
	struct path *after;

	nexus->watch.pending = false;
	nexus->watch.polled_path = 0;
	if (nexus->kind == NEXUS_ISCSI && nexus->number != 0 && !path_at(nexus, 0) &&
	    may_poll_lun_zero(nexus))
		poll_lun_zero(nexus, true);
	list_for_each_safe(path, after, &nexus->paths, node)
		if (path->revalidation_seq < nexus->revalidation_seq)
			path_check_now(path);
}

void lun_revalidate_run(struct manager *manager)
{
	struct nexus *nexus;

	if (!manager->maps->needs_revalidation)
		return;
	manager->maps->needs_revalidation = false;
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (nexus->watch.pending)
			revalidate_paths(nexus);
}

/* ---- polling for LUN changes ---- */

/*
 * Returns the next path in service after the one that was polled last. The list is sorted by path
 * ID.
 */
static struct path *next_path(struct nexus *nexus)
{
	struct path *first = NULL;
	struct path *path;

	list_for_each(path, &nexus->paths, node) {
		if (!dsm_path_in_service(&path->dsm))
			continue;
		if (path->id > nexus->watch.polled_path)
			return path;
		if (!first)
			first = path;
	}
	return first;
}

/* Checks all paths in the background: no I/O waits for these checks. */
static void check_all_paths(struct nexus *nexus)
{
	struct path *path;
	struct path *after;

	nexus->watch.recheck_due = false;
	list_for_each_safe(path, after, &nexus->paths, node)
		path_check_wwid(path);
}

void lun_revalidate_poll(struct nexus *nexus)
{
	struct path *path = path_at(nexus, 0);

	if (!path && may_poll_lun_zero(nexus)) {
		poll_lun_zero(nexus, false);
		return;
	}
	if (!path || !dsm_path_in_service(&path->dsm))
		path = next_path(nexus);
	if (!path)
		return;
	nexus->watch.polled_path = path->id;
	path_check_now(path);
}

static void on_poll_timer(struct wheel_timer *timer)
{
	struct nexus *nexus = container_of(timer, struct nexus, watch.timer);
	const bool has_turn = routine_has_turn(nexus, timer, poll_period_ms(nexus));

	routine_schedule(nexus->manager, timer, poll_period_ms(nexus));
	if (nexus->watch.recheck_due)
		check_all_paths(nexus);
	else if (has_turn && nexus->manager->setup.config->map.verify_interval_ms > 0)
		lun_revalidate_poll(nexus);
}

void lun_revalidate_init(struct nexus *nexus)
{
	wheel_timer_init(&nexus->watch.timer, on_poll_timer);
}

void lun_revalidate_arm_poll(struct nexus *nexus)
{
	if (nexus->watch.recheck_due)
		lun_revalidate_repeat(nexus);
	else if (nexus->kind == NEXUS_ISCSI)
		routine_schedule(nexus->manager, &nexus->watch.timer, poll_period_ms(nexus));
}

void lun_revalidate_stop(struct nexus *nexus)
{
	nexus->watch.lun0_unsupported = false;
	wheel_timer_stop(&nexus->watch.timer);
}
