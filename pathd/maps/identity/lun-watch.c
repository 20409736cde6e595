/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Records when WWIDs were confirmed, and sets the timer for their next check by lun-revalidate.c. */
#include "base/array.h"
#include "maps/paths/routine.h"
#include "identity.h"

#define RECHECK_MS 2000 /* our limit: from the last trigger until all LUNs are checked again */

uint32_t lun_poll_period_ms(const struct nexus *nexus)
{
	return nexus->manager->setup.config->session.timers.nop_interval_ms;
}

void lun_revalidate_repeat(struct nexus *nexus)
{
	struct manager *manager = nexus->manager;
	const uint32_t pause_ms = MIN_OF(lun_poll_period_ms(nexus), (uint32_t)RECHECK_MS);

	nexus->watch.recheck_due = true;
	if (nexus->kind == NEXUS_ISCSI && nexus->state == MANAGER_SESSION_UP)
		wheel_set(&manager->maps->timers, &nexus->watch.timer,
			  manager_now_ms(manager) + pause_ms);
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

void lun_revalidate_arm_poll(struct nexus *nexus)
{
	if (nexus->watch.recheck_due)
		lun_revalidate_repeat(nexus);
	else if (nexus->kind == NEXUS_ISCSI)
		routine_schedule(nexus->manager, &nexus->watch.timer, lun_poll_period_ms(nexus));
}

void lun_revalidate_stop(struct nexus *nexus)
{
	nexus->watch.lun0_unsupported = false;
	wheel_timer_stop(&nexus->watch.timer);
}
