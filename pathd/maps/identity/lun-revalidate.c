/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * LUN revalidation. When a target reports that its LUNs have changed, pathd rereads the WWIDs of
 * all of them. The engine data plane pauses their I/O meanwhile. No path fails for this, and a path
 * resumes if its WWID is unchanged.
 *
 * An idle session would not receive the unit attention, so a timer in this file also starts the
 * polls for it.
 */
#include "base/array.h"
#include "maps/luns/luns.h"
#include "maps/paths/paths.h"
#include "maps/paths/routine.h"
#include "identity.h"

#define SCAN_PAUSE_MS 100 /* the WWID checks go first; see lun_revalidate_poll() */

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
	    lun_zero_may_be_polled(nexus))
		lun_zero_poll(nexus, true);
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

/* Checks all paths in the background: no I/O waits for these checks. */
static void check_all_paths(struct nexus *nexus)
{
	struct path *path;
	struct path *after;

	nexus->watch.recheck_due = false;
	list_for_each_safe(path, after, &nexus->paths, node)
		path_check_wwid(path);
}

static void on_poll_timer(struct wheel_timer *timer)
{
	struct nexus *nexus = container_of(timer, struct nexus, watch.timer);
	const bool has_turn = routine_has_turn(nexus, timer, lun_poll_period_ms(nexus));

	routine_schedule(nexus->manager, timer, lun_poll_period_ms(nexus));
	if (nexus->watch.recheck_due)
		check_all_paths(nexus);
	else if (has_turn && nexus->manager->setup.config->map.verify_interval_ms > 0)
		lun_revalidate_poll(nexus);
}

void lun_revalidate_init(struct nexus *nexus)
{
	wheel_timer_init(&nexus->watch.timer, on_poll_timer);
}
