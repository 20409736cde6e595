/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Intent OUT: unregister this node, one path at a time. */
#include "reservation-internal.h"

bool reservation_on_out(struct dsm_reservation *unit)
{
	if (unit->record.key == 0) {
		reservation_enter(unit, DSM_RESERVATION_STATE_LEFT, "%s", "");
		return reservation_settle(unit);
	}
	/* The node is leaving during a rekey: remove the new key first, then the old one. */
	if (unit->record.old_key != 0 && unit->facts.own == 0 && !unit->facts.cut) {
		unit->record.key = unit->record.old_key;
		unit->record.old_key = 0;
		reservation_forget_nexuses(unit, DSM_REGISTRATION_UNKNOWN);
		reservation_doubt(unit);
		reservation_change_record(unit);
		return true;
	}
	if (reservation_is_awaiting_heir(unit)) {
		reservation_enter(unit, DSM_RESERVATION_STATE_LEAVING,
				  "until another node holds the reservation");
		return reservation_look_for_heir(unit) || reservation_settle(unit);
	}
	if (reservation_is_doubtful(unit))
		return reservation_resolve_doubt(unit);
	/*
	 * The node was fenced before it unregistered anything. The difference matters: a node that
	 * left voluntarily may write while the LUN is not reserved, but a fenced node may not.
	 */
	if ((unit->record.confirmed || unit->made > 0) && unit->facts.own == 0 &&
	    !unit->facts.cut && !reservation_has_forgotten(unit)) {
		reservation_fenced(unit);
		return true;
	}
	if (unit->record.confirmed) {
		unit->record.confirmed = false;
		reservation_change_record(unit);
		return true;
	}
	if (unit->facts.own == 0 && reservation_abandon_next(unit)) {
		reservation_enter(unit, DSM_RESERVATION_STATE_LEAVING, "%s", "");
		return false;
	}
	if (unit->facts.own + reservation_count_abandoned(unit) == 0 &&
	    (!unit->facts.cut || (unit->swept && !reservation_is_resting(unit)))) {
		unit->record.key = 0;
		reservation_forget_nexuses(unit, DSM_REGISTRATION_NO);
		reservation_change_record(unit);
		return true;
	}
	if (reservation_hand_over(unit) ||
	    reservation_sweep(unit, unit->facts.cut ? UINT32_MAX : unit->facts.own) ||
	    reservation_unregister_next(unit, false)) {
		reservation_enter(unit, DSM_RESERVATION_STATE_LEAVING, "%s", "");
		return false;
	}
	if (reservation_is_resting(unit)) {
		reservation_enter(unit, DSM_RESERVATION_STATE_LEAVING, "%s", "");
		return reservation_settle(unit);
	}
	reservation_enter(unit, DSM_RESERVATION_STATE_LEFT,
			  "%u registrations remain on paths that are down",
			  unit->facts.own + reservation_count_abandoned(unit));
	return reservation_settle(unit);
}
