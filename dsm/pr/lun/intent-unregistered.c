/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Intent UNREGISTERED: unregister this node, one path at a time. */
#include "internal.h"

/* Whether the reservation that keeps a fenced node out could end with our key. */
static bool upholds_fence(const struct dsm_reservation *pr)
{
	if (pr->record.use != DSM_USE_FENCE_ONLY)
		return false;
	if (reservation_is_vacant(pr)) /* this node was fenced too, and has begun a handover */
		return true;
	return pr->observed.own > 0 &&
	       (scsi_pr_type_all_hold(pr->observed.reservation.type) || reservation_is_held(pr));
}

bool reservation_on_intent_unregistered(struct dsm_reservation *pr)
{
	if (pr->record.key == 0) {
		reservation_enter(pr, DSM_RESERVATION_STATE_UNREGISTERED, "%s", "");
		return reservation_on_stable(pr);
	}
	/* The node is leaving during a rekey: remove the new key first, then the old one. */
	if (pr->record.old_key != 0 && pr->observed.own == 0 && !pr->observed.truncated) {
		pr->record.key = pr->record.old_key;
		pr->record.old_key = 0;
		reservation_reset_nexuses(pr, DSM_REGISTRATION_UNKNOWN);
		reservation_invalidate(pr);
		reservation_change_record(pr);
		return true;
	}
	if (!upholds_fence(pr) && reservation_awaits_holder(pr)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_LEAVING,
				  "waiting for another node to take over the reservation");
		return reservation_poll_holder(pr) || reservation_on_stable(pr);
	}
	if (reservation_may_be_fenced(pr))
		return reservation_check_fenced(pr);
	/*
	 * The node was fenced before it unregistered anything. The difference matters: a node that
	 * left voluntarily may write while the LUN is not reserved, but a fenced node may not.
	 */
	if ((pr->record.confirmed || pr->new_registrations > 0) && pr->observed.own == 0 &&
	    !pr->observed.truncated && !reservation_lun_lost_keys(pr)) {
		reservation_fenced(pr);
		return true;
	}
	if (pr->record.confirmed) {
		pr->record.confirmed = false;
		reservation_change_record(pr);
		return true;
	}
	if (upholds_fence(pr)) {
		reservation_enter(
			pr, DSM_RESERVATION_STATE_UNREGISTERED,
			"this node keeps a key only so that a fenced node cannot write; `pathctl pr leave` removes it");
		return reservation_on_stable(pr);
	}
	if (pr->observed.own == 0 && reservation_abandon_next(pr)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_LEAVING, "%s", "");
		return false;
	}
	if (pr->observed.own + reservation_count_abandoned(pr) == 0 &&
	    (!pr->observed.truncated || (pr->swept && !reservation_has_registered(pr)))) {
		pr->record.key = 0;
		reservation_end_fence_only(pr);
		reservation_reset_nexuses(pr, DSM_REGISTRATION_NO);
		reservation_change_record(pr);
		return true;
	}
	if (!reservation_may_attempt(pr, GOAL_MOVE)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_LEAVING, "%s", reservation_failure(pr));
		return reservation_on_stable(pr);
	}
	if (reservation_hand_over(pr) ||
	    reservation_sweep(pr, pr->observed.truncated ? UINT32_MAX : pr->observed.own) ||
	    reservation_unregister_next(pr, false)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_LEAVING, "%s", "");
		return false;
	}
	if (reservation_has_registered(pr)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_LEAVING, "%s", "");
		return reservation_on_stable(pr);
	}
	reservation_enter(pr, DSM_RESERVATION_STATE_UNREGISTERED,
			  "the LUN still has %u of this node's registrations, because their "
			  "paths are down or the target has not removed them",
			  pr->observed.own + reservation_count_abandoned(pr));
	return reservation_on_stable(pr);
}
