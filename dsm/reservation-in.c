/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Intents IN and LOST: keep our key on every path and a reservation on the LUN, and verify both. */
#include <string.h>

#include "base/array.h"

#include "reservation-internal.h"

/* Our key is gone. Determine whether this node was fenced or the LUN lost all keys. */
static bool on_no_key(struct dsm_reservation *unit)
{
	struct dsm_reservation_record *record = &unit->record;
	const bool this_boot = strcmp(record->boot, unit->config->boot) == 0;
	const bool lost = reservation_has_forgotten(unit);

	if (!lost && !this_boot) { /* fenced while the node was down: no I/O from then remains */
		record->intent = DSM_RESERVATION_FENCED;
		unit->unstored = true;
		return true;
	}
	if (!lost) {
		reservation_fenced(unit);
		return true;
	}
	reservation_forget_nexuses(unit, DSM_REGISTRATION_NO);
	unit->recognized = false;
	record->intent = DSM_RESERVATION_LOST;
	unit->unstored = true;
	return true;
}

/* LOST is stored, so that a later registration of the same key is not taken for this node's. */
bool reservation_on_lost(struct dsm_reservation *unit)
{
	struct dsm_reservation_record *record = &unit->record;
	const bool this_boot = strcmp(record->boot, unit->config->boot) == 0;
	const bool none = unit->facts.own + unit->facts.old == 0 && !unit->facts.cut;

	/*
	 * Do not rejoin automatically if this node has fenced a peer, which could write until the
	 * reservation is restored; if another cluster has claimed the LUN; or if APTPL is in use,
	 * because this node may have been fenced by a node that has since left.
	 */
	if (unit->config->rejoin && !(record->fenced_peer && this_boot) && none &&
	    unit->facts.strange == 0 && !reservation_keeps_keys(unit)) {
		record->intent = DSM_RESERVATION_IN;
		record->confirmed = false;
		record->elder = 0;
		unit->restarted = false;
		unit->made = 0;
		unit->calm = reservation_calm(unit);
		unit->alone = true;
		reservation_settle_recents(unit);
		reservation_change_record(unit);
		return true;
	}
	reservation_enter(unit, DSM_RESERVATION_STATE_LOST, "the unit has forgotten all keys%s",
			  none ? "" : ", and another node has this node's now");
	return reservation_settle(unit);
}

/* Enable I/O on nexuses whose key was read back after registering. True if the record changed. */
static bool confirm(struct dsm_reservation *unit)
{
	struct dsm_reservation_record *record = &unit->record;
	bool news = false;

	for (size_t i = 0; i < unit->nexus_count; i++)
		news |= unit->nexuses[i].registration == DSM_REGISTRATION_YES &&
			!unit->nexuses[i].confirmed && reservation_is_shown(&unit->nexuses[i]);
	if (!news)
		return false;
	/* Store this first. Otherwise, after a crash, a fence would look like a first join. */
	if (!record->confirmed || strcmp(record->boot, unit->config->boot) != 0) {
		record->confirmed = true;
		record->fenced_peer = false;
		record->generation = unit->facts.generation;
		reservation_settle_recents(unit);
		reservation_change_record(unit);
		return true;
	}
	for (size_t i = 0; i < unit->nexus_count; i++)
		unit->nexuses[i].confirmed =
			unit->nexuses[i].registration == DSM_REGISTRATION_YES &&
			(unit->nexuses[i].confirmed || reservation_is_shown(&unit->nexuses[i]));
	reservation_settle_recents(unit);
	unit->any_key = false;
	return false;
}

/* Our key has more registrations than this node made. Whether they belong to another node. */
static bool is_doubled(const struct dsm_reservation *unit)
{
	if (unit->support.status != SUPPORT_NO)
		return unit->facts.twin && (!unit->record.confirmed || unit->facts.ours == 0);
	return unit->record.confirmed ? !reservation_keeps_keys(unit) : unit->alone;
}

/*
 * Handle a concurrent join by another cluster or a duplicate node ID: both sides read the keys
 * before either registered. A node that has already joined stays. A node that has not, or whose
 * keys the LUN has lost, unregisters. Returns true if a command was sent (*@again is false) or the
 * record changed (*@again is true).
 */
static bool step_back(struct dsm_reservation *unit, bool *again)
{
	struct dsm_reservation_record *record = &unit->record;
	/* Another node may have registered between READ KEYS and READ FULL STATUS. */
	const bool more = unit->facts.status_fresh
				  ? unit->facts.twin
				  : unit->facts.own > (unit->support.status == SUPPORT_NO
							       ? unit->made
							       : reservation_count_sure(unit));

	*again = false;
	if (unit->any_unit || (record->confirmed && !reservation_has_forgotten(unit)))
		return false;
	if ((record->confirmed || unit->facts.strange == 0) && more && !unit->facts.status_fresh &&
	    unit->support.status != SUPPORT_NO) {
		reservation_send(unit, STEP_STATUS, reservation_reader(unit, false));
		return true;
	}
	if (unit->facts.strange != 0 && !record->confirmed)
		record->intent = DSM_RESERVATION_FOREIGN;
	else if (more && is_doubled(unit))
		record->intent = DSM_RESERVATION_TWIN;
	else
		return false;
	unit->inherited = record->doubts = unit->facts.own;
	/* the rest may belong to the duplicate node */
	unit->made = MIN_OF(unit->made, reservation_count_sure(unit));
	reservation_change_record(unit);
	*again = true;
	return true;
}

/* Remove the old key after a rekey. Returns like withdraw_on_collision(). */
static bool end_old_key(struct dsm_reservation *unit, bool *again)
{
	*again = false;
	if (unit->record.old_key == 0)
		return false;
	/* A path in backoff still writes with the old key. */
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].old && unit->nexuses[i].confirmed)
			return false;
	if (unit->facts.old == 0 && !unit->facts.cut) {
		unit->record.old_key = 0;
		reservation_change_record(unit);
		*again = true;
		return true;
	}
	return reservation_sweep(unit, 0);
}

static bool keep_reservation(struct dsm_reservation *unit, bool *again)
{
	struct dsm_reservation_nexus *through = reservation_reader(unit, true);

	*again = false;
	if (through && reservation_is_vacant(unit)) {
		reservation_send(unit, STEP_INHERIT, through);
		return true;
	}
	if (unit->record.type == SCSI_PR_TYPE_NONE || !through ||
	    unit->facts.reservation.type != SCSI_PR_TYPE_NONE)
		return false;
	if (!unit->reserve_refused) {
		reservation_send(unit, STEP_RESERVE, through);
		return true;
	}
	/* Fall back to the next best type, unless the type is configured. */
	if (unit->config->type != SCSI_PR_TYPE_NONE || reservation_type(unit) == unit->record.type)
		return false;
	unit->reserve_refused = false;
	unit->record.type = reservation_type(unit);
	reservation_change_record(unit);
	*again = true;
	return true;
}

static bool on_joined(struct dsm_reservation *unit)
{
	const struct scsi_pr_reservation *reservation = &unit->facts.reservation;
	size_t confirmed = 0;
	bool again;

	for (size_t i = 0; i < unit->nexus_count; i++)
		confirmed += unit->nexuses[i].confirmed;
	if (unit->split) {
		reservation_enter(unit, DSM_RESERVATION_STATE_SPLIT,
				  "its target port groups show different keys: no fence holds there");
		return reservation_settle(unit);
	}
	if (confirmed == 0) {
		reservation_enter(unit, DSM_RESERVATION_STATE_JOINING, "no path has the key yet");
		return reservation_settle(unit);
	}
	if (end_old_key(unit, &again) || keep_reservation(unit, &again))
		return again;
	if (reservation_sweep_ghosts(unit))
		return false;
	if (reservation->type != SCSI_PR_TYPE_NONE && !scsi_pr_type_shared(reservation->type))
		reservation_enter(unit, DSM_RESERVATION_STATE_JOINED,
				  "reserved as %s by key %016llx: one path of one node may write",
				  scsi_pr_type_name(reservation->type),
				  (unsigned long long)reservation->key);
	else if (unit->reserve_refused)
		reservation_enter(unit, DSM_RESERVATION_STATE_JOINED,
				  "the unit does not have reservations of type %s",
				  scsi_pr_type_name(unit->record.type));
	else if (unit->record.key != unit->config->key)
		reservation_enter(unit, DSM_RESERVATION_STATE_JOINED,
				  "the node's key is another one now: rekey");
	else
		reservation_enter(unit, DSM_RESERVATION_STATE_JOINED, "%s", "");
	return reservation_settle(unit);
}

/*
 * Detect a fence during the join; later registrations must not restore access. Returns like
 * withdraw_on_collision().
 */
static bool is_fenced_joining(struct dsm_reservation *unit, bool *again)
{
	const uint32_t present = unit->facts.own + unit->facts.old;
	const bool had = unit->made > 0 || reservation_count_sure(unit) > 0 ||
			 reservation_count_shown(unit) > 0;
	/* The unit attention may predate the join. Then no key has been removed since. */
	const bool stirred = reservation_calm(unit) != unit->calm;
	const bool robbed = unit->alarm && stirred;
	/*
	 * The unit attention may be lost with the registered paths, and the LUN cannot report which
	 * registrations remain.
	 */
	const bool deaf = stirred && unit->support.status == SUPPORT_NO &&
			  reservation_count_sure(unit) == 0;

	*again = false;
	if ((unit->alarm || reservation_awaits_key(unit) ||
	     present < reservation_count_shown(unit)) &&
	    had && present > 0 && !unit->facts.status_fresh && unit->support.status != SUPPORT_NO) {
		reservation_send(unit, STEP_STATUS, reservation_reader(unit, false));
		return true;
	}
	if (present < unit->made || reservation_misses_shown(unit) ||
	    reservation_misses_made(unit) ||
	    ((robbed || deaf) && had && reservation_may_be_late(unit)) ||
	    (present == 0 && (had || (robbed && reservation_count_recents(unit) > 0))) ||
	    (((unit->alarm && had) || unit->made > 0) && reservation_has_none(unit))) {
		reservation_fenced(unit);
		*again = true;
		return true;
	}
	/* otherwise the surplus could only be another host's */
	if (!unit->alone && !unit->succeeds)
		unit->made = present;
	return false;
}

bool reservation_on_in(struct dsm_reservation *unit)
{
	const struct reservation_facts *facts = &unit->facts;
	bool again;

	if (reservation_order_cleared(unit))
		return true;
	if (unit->record.confirmed && facts->own + facts->old == 0 && !facts->cut)
		return on_no_key(unit);
	if (reservation_meet_twin(unit, &again))
		return again;
	if (!unit->record.confirmed && !facts->cut &&
	    (!reservation_has_forgotten(unit) || reservation_keeps_keys(unit)) &&
	    is_fenced_joining(unit, &again))
		return again;
	if (step_back(unit, &again))
		return again;
	if (!unit->record.confirmed && reservation_is_overcrowded(unit))
		return reservation_settle(unit);
	if (reservation_ask_unlisted(unit))
		return false;
	if (reservation_is_doubtful(unit))
		return reservation_resolve_doubt(unit);
	reservation_end_doubt(unit);
	if (unit->record.confirmed)
		reservation_settle_answered(unit);
	if (reservation_keep_calm(unit))
		return true;
	/*
	 * The target restarted and preserved the keys. Store the new generation, so that a later
	 * fence is not mistaken for a loss of all keys.
	 */
	if (unit->record.confirmed &&
	    reservation_is_before(facts->generation, unit->record.generation)) {
		unit->record.generation = facts->generation;
		unit->unstored = true;
		return true;
	}
	if (confirm(unit))
		return true;
	reservation_drop_unshown(unit);
	if (!unit->split && reservation_register_next(unit))
		return unit->unstored;
	return reservation_forget_doubt(unit) || on_joined(unit);
}
