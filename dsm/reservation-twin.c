/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Duplicate node ID detection. A node that returns and finds its key on the LUN must check that the
 * key is still its own: it may have been fenced, and replaced by another host with the same ID.
 */
#include <string.h>

#include "reservation-internal.h"

static bool is_this_boot(const struct dsm_reservation *unit)
{
	return strcmp(unit->record.boot, unit->config->boot) == 0;
}

/*
 * Whether our key now belongs to another host. If both hosts are registered, this host's
 * registration may predate the replacement. Without READ FULL STATUS, the only evidence is that
 * some keys were removed since, possibly this node's. Neither applies after a mere daemon restart,
 * because other nodes may join and leave at any time.
 */
static bool is_of_another(const struct dsm_reservation *unit)
{
	if (unit->facts.status_fresh)
		return unit->facts.twin && (unit->facts.ours == 0 || !is_this_boot(unit));
	return !is_this_boot(unit) && reservation_count_sure(unit) == 0 &&
	       reservation_calm(unit) != unit->record.calm;
}

/*
 * Test whether one of this node's ports still has our key; a PREEMPT would have removed it from
 * all. This does not work if the last registration may have been executed after a fence.
 */
static bool ask_port(struct dsm_reservation *unit)
{
	if (unit->facts.status_fresh || unit->inherited > 0 || !is_of_another(unit))
		return false;
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (nexus->registration != DSM_REGISTRATION_UNKNOWN ||
		    !reservation_ready(unit, nexus))
			continue;
		reservation_send(unit, STEP_WITNESS, nexus);
		return true;
	}
	return false;
}

bool reservation_meet_twin(struct dsm_reservation *unit, bool *again)
{
	const bool calm = unit->support.status != SUPPORT_YES ||
			  (!unit->alarm && reservation_calm(unit) == unit->calm);
	/*
	 * The generation offset can look unchanged if another node registers several ports in one
	 * command.
	 */
	const bool replaced = unit->facts.status_fresh && unit->facts.status_complete &&
			      unit->facts.twin && unit->facts.ours == 0;

	*again = false;
	if ((unit->recognized && calm && !replaced) || unit->any_unit || !unit->record.confirmed ||
	    unit->facts.own + unit->facts.old == 0)
		return false;
	if (unit->support.status != SUPPORT_NO && !unit->facts.status_fresh) {
		reservation_send(unit, STEP_STATUS, reservation_reader(unit, false));
		return true;
	}
	/* Our key was removed since READ KEYS, or READ FULL STATUS omits it. Count once more. */
	if (unit->facts.status_fresh && unit->facts.status_complete && unit->facts.shown == 0 &&
	    !unit->counted_again) {
		unit->counted_again = true;
		unit->facts.keys_fresh = false;
		*again = true;
		return true;
	}
	unit->counted_again = false;
	if (ask_port(unit))
		return true;
	unit->recognized = !is_of_another(unit);
	if (unit->recognized)
		return false;
	*again = true;
	if (is_this_boot(unit)) /* writes from before the fence may still be queued */
		reservation_fenced(unit);
	else
		unit->record.intent = DSM_RESERVATION_TWIN;
	unit->unstored = true;
	return true;
}

bool reservation_keep_calm(struct dsm_reservation *unit)
{
	struct dsm_reservation_record *record = &unit->record;

	if (!record->confirmed || record->doubts > 0 || record->calm == unit->calm ||
	    unit->support.status == SUPPORT_YES)
		return false;
	record->calm = unit->calm;
	unit->unstored = true;
	return true;
}
