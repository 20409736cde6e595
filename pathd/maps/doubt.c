/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * LUN revalidation. When a target reports that its LUNs have changed, pathd rereads the WWIDs of
 * all of them. The engine data plane pauses their I/O meanwhile. No path fails for this, and a path
 * resumes if its WWID is unchanged.
 *
 * An idle session would not receive the unit attention, so this file also polls each session for
 * it.
 */
#include "base/array.h"
#include "maps.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"
#include "task.h"

#define LISTEN_SLACK 10 /* timer slack is 1/10 of the interval, to poll sessions together */
#define SCAN_PAUSE_MS 100 /* the WWID checks go first; see lun_revalidate_poll() */
#define AGAIN_MS 2000     /* our limit: from the last trigger until all LUNs are checked again */

static bool share_doubts(struct nexus *a, struct nexus *b)
{
	return a == b ||
	       (a->target == b->target && a->manager->setup.config->session.ask_all_units);
}

static int on_listen_timer(sd_event_source *source, uint64_t usec, void *owner);

static void listen_in(struct nexus *nexus, uint32_t pause_ms)
{
	struct manager *manager = nexus->manager;
	const uint32_t slack_ms = pause_ms / LISTEN_SLACK;

	if (nexus->kind != NEXUS_ISCSI)
		return;
	if (!nexus->listen_timer &&
	    timer_new(manager->setup.event, on_listen_timer, nexus, &nexus->listen_timer, NULL) < 0)
		return;
	timer_set_about(nexus->listen_timer, manager_now_ms(manager) + pause_ms - slack_ms,
			slack_ms);
}

void doubt_ask_again(struct nexus *nexus)
{
	const uint32_t pause_ms = nexus->manager->setup.config->session.timers.nop_interval_ms;

	nexus->ask_again = true;
	if (nexus->state == MANAGER_SESSION_UP)
		listen_in(nexus, MIN_OF(pause_ms, (uint32_t)AGAIN_MS));
}

void doubt_begin(struct nexus *heard, uint64_t doubts)
{
	struct manager *manager = heard->manager;
	struct nexus *nexus;

	units_suspect(heard);
	list_for_each(nexus, &manager->nexuses, node) {
		if (!share_doubts(heard, nexus))
			continue;
		nexus->doubts = MAX_OF(nexus->doubts, doubts);
		nexus->doubted = true;
		doubt_ask_again(nexus);
		if (nexus->kind == NEXUS_ISCSI && nexus->state == MANAGER_SESSION_UP)
			nexus_scan_later(nexus, SCAN_PAUSE_MS);
	}
	manager->doubted = true;
	manager_settle_soon(manager);
}

void path_trust(struct path *path, uint64_t doubts, uint64_t inquiries)
{
	path->inquiries = inquiries;
	if (path->doubts == doubts)
		return;
	path->doubts = doubts;
	map_touch(path->map);
}

static void end_listen(struct task *task, const struct plane_result *result)
{
	struct nexus *nexus = nexus_by_id(task->manager, task->command.session_id);
	struct dsm_outcome outcome;

	task_read_outcome(result, &outcome);
	if (nexus && nexus->number == task->number && outcome.sense.valid &&
	    outcome.sense.key == SCSI_KEY_ILLEGAL_REQUEST)
		nexus->mute = true;
	task_free(task);
}

static const struct task_ops listen_ops = { .step = end_listen };

/* Do not poll an unwanted LUN 0: the command would make the kernel create a disk for it. */
static bool may_ask_unit_zero(const struct nexus *nexus)
{
	return !nexus->mute && unit_is_wanted(nexus, 0);
}

/* @again: a LUN change is already known, so a unit attention must not start another revalidation */
static void ask_unit_zero(struct nexus *nexus, bool again)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	const unsigned int length = scsi_cdb_test_unit_ready(cdb);
	struct task *task = task_new(nexus, &listen_ops);

	if (!task)
		return;
	task->command.bring_up = again;
	task_execute(task, 0, cdb, (uint8_t)length, 0, CHECK_TIMEOUT_MS);
}

/*
 * Resets ->asked so that lun_revalidate_poll() starts at the first path, which will report later
 * changes.
 */
static void ask_units(struct nexus *nexus)
{
	struct path *path;
	struct path *after;

	nexus->doubted = false;
	nexus->asked = 0;
	if (nexus->kind == NEXUS_ISCSI && nexus->number != 0 && !path_at(nexus, 0) &&
	    may_ask_unit_zero(nexus))
		ask_unit_zero(nexus, true);
	list_for_each_safe(path, after, &nexus->paths, node)
		if (path->doubts < nexus->doubts)
			path_ask(path);
}

void doubts_ask(struct manager *manager)
{
	struct nexus *nexus;

	if (!manager->doubted)
		return;
	manager->doubted = false;
	list_for_each(nexus, &manager->nexuses, node)
		if (nexus->doubted)
			ask_units(nexus);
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
		if (path->id > nexus->asked)
			return path;
		if (!first)
			first = path;
	}
	return first;
}

/* Checks all paths in the background: no I/O waits for these checks. */
static void ask_all(struct nexus *nexus)
{
	struct path *path;
	struct path *after;

	nexus->ask_again = false;
	list_for_each_safe(path, after, &nexus->paths, node)
		path_ask(path);
}

void doubt_hear(struct nexus *nexus)
{
	struct path *path = path_at(nexus, 0);

	if (!path && may_ask_unit_zero(nexus)) {
		ask_unit_zero(nexus, false);
		return;
	}
	if (!path || !dsm_path_in_service(&path->dsm))
		path = next_path(nexus);
	if (!path)
		return;
	nexus->asked = path->id;
	path_ask(path);
}

static int on_listen_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct nexus *nexus = owner;

	doubt_listen(nexus);
	if (nexus->manager->setup.config->map.verify_interval_ms == 0)
		return 0;
	if (nexus->ask_again)
		ask_all(nexus);
	else
		doubt_hear(nexus);
	return 0;
}

void doubt_listen(struct nexus *nexus)
{
	listen_in(nexus, nexus->manager->setup.config->session.timers.nop_interval_ms);
}
