/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Unconfirmed registrations: detect a fence between two reads of the keys. If this node registers
 * another path and then finds no more registrations than it has just made, it may have been fenced
 * in between. The old registrations would be gone, and the new ones would wrongly restore its
 * access.
 */
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"

#include "reservation-internal.h"

#define UNCOUNTED_MAX 2 /* some LUNs do not increment PRGENERATION for a re-registration */

void reservation_settle_recents(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		nexus->elder |= nexus->recent + nexus->carried > 0 &&
				nexus->registration == DSM_REGISTRATION_YES;
		nexus->shown = false;
		nexus->recent = 0;
		nexus->carried = 0;
	}
	unit->recent_gone = 0;
	unit->inherited = 0;
	unit->made = 0;
	unit->stirred = unit->missed = false;
}

void reservation_settle_answered(struct dsm_reservation *unit)
{
	/* For removed paths and previous daemons, it is unknown whether a REGISTER is pending. */
	if (unit->recent_gone + unit->inherited == 0 && !reservation_awaits_key(unit))
		reservation_settle_recents(unit);
}

uint32_t reservation_count_recents(const struct dsm_reservation *unit)
{
	uint32_t recents = unit->recent_gone + unit->inherited;

	for (size_t i = 0; i < unit->nexus_count; i++)
		recents += unit->nexuses[i].recent + unit->nexuses[i].carried;
	return recents;
}

/* Count the pending REGISTERs, which may be executed at any time, even after a fence. */
static uint32_t count_late(const struct dsm_reservation *unit)
{
	uint32_t late = 0;

	for (size_t i = 0; i < unit->nexus_count; i++)
		late += unit->nexuses[i].late &&
			unit->nexuses[i].recent + unit->nexuses[i].carried == 0;
	return late;
}

/* Combine ISID and relative port into one ID. It is never 0, because ports start at 1. */
static uint64_t port_number(const uint8_t isid[6], uint16_t relative_port)
{
	uint8_t bytes[8];

	memcpy(bytes, isid, 6);
	put_be16(bytes + 6, relative_port);
	return get_be64(bytes);
}

static uint64_t port_of(const struct dsm_reservation_path *path)
{
	return path->initiator && path->has_relative_port
		       ? port_number(path->isid, path->relative_port)
		       : 0;
}

/* Choose an anchor port other than @except. Prefer the current one, which saves a disk write. */
static uint64_t find_elder(const struct dsm_reservation *unit, uint64_t but)
{
	if (but == 0)
		return 0;
	if (unit->record.elder != 0 && unit->record.elder != but)
		return unit->record.elder;
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].elder && port_of(&unit->nexuses[i].path) != but)
			return port_of(&unit->nexuses[i].path);
	return unit->elder == but ? 0 : unit->elder;
}

void reservation_see_elder(struct dsm_reservation *unit,
			   const struct scsi_pr_registration *registration)
{
	if (registration->has_isid && !registration->all_target_ports)
		unit->elder = port_number(registration->isid, registration->relative_port);
}

bool reservation_is_elder(const struct dsm_reservation *unit,
			  const struct scsi_pr_registration *registration)
{
	const uint64_t elder = unit->inherited > 0 ? unit->record.elder : unit->elder;

	return registration->has_isid && !registration->all_target_ports &&
	       port_number(registration->isid, registration->relative_port) == elder;
}

/*
 * Without this record, a daemon that restarts before the next read would take the new key for an
 * old one.
 */
bool reservation_note_doubt(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus)
{
	const uint32_t recents = reservation_count_recents(unit);
	const uint64_t elder = find_elder(unit, port_of(&nexus->path));

	nexus->elder = false;
	if (unit->elder == port_of(&nexus->path))
		unit->elder = 0;
	if (!unit->record.confirmed ||
	    (unit->record.doubts > recents && unit->record.elder == elder))
		return false;
	unit->record.doubts = MAX_OF(unit->record.doubts, recents + 1);
	unit->record.elder = elder;
	unit->record.calm = unit->calm;
	unit->unstored = true;
	return true;
}

bool reservation_forget_doubt(struct dsm_reservation *unit)
{
	if (unit->record.doubts == 0 || reservation_count_recents(unit) > 0)
		return false;
	unit->record.doubts = 0;
	unit->unstored = true;
	return true;
}

bool reservation_awaits_key(const struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].late)
			return true;
	return false;
}

uint32_t reservation_count_shown(const struct dsm_reservation *unit)
{
	uint32_t shown = 0;

	for (size_t i = 0; i < unit->nexus_count; i++)
		shown += unit->nexuses[i].shown;
	return shown;
}

bool reservation_misses_shown(const struct dsm_reservation *unit)
{
	const bool complete = unit->facts.status_fresh && unit->facts.status_complete;

	for (size_t i = 0; i < unit->nexus_count && complete; i++)
		if (unit->nexuses[i].shown && !unit->nexuses[i].listed)
			return true;
	return false;
}

bool reservation_misses_made(const struct dsm_reservation *unit)
{
	uint32_t late = 0;

	for (size_t i = 0; i < unit->nexus_count; i++)
		late += unit->nexuses[i].late;
	return unit->missed && (unit->stirred || reservation_calm(unit) != unit->calm) &&
	       unit->facts.own + unit->facts.old < unit->made + late;
}

bool reservation_has_none(const struct dsm_reservation *unit)
{
	const struct reservation_facts *facts = &unit->facts;

	return facts->status_fresh && facts->ours == 0 &&
	       (facts->twin || (facts->shown == 0 && facts->status_complete));
}

bool reservation_may_be_late(const struct dsm_reservation *unit)
{
	uint32_t late = 0;

	for (size_t i = 0; i < unit->nexus_count; i++) {
		const struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (unit->facts.status_fresh && nexus->listed && !nexus->late)
			return false;
		late += nexus->late;
	}
	return unit->facts.own + unit->facts.old <= late;
}

uint32_t reservation_count_sure(const struct dsm_reservation *unit)
{
	uint32_t sure = 0;

	for (size_t i = 0; i < unit->nexus_count; i++)
		sure += unit->nexuses[i].path.nexus != 0 && !unit->nexuses[i].old &&
			unit->nexuses[i].registration == DSM_REGISTRATION_YES;
	return sure;
}

uint32_t reservation_calm(const struct dsm_reservation *unit)
{
	return unit->facts.generation - unit->facts.total + unit->asked;
}

void reservation_count_asked(struct dsm_reservation *unit)
{
	unit->asked++;
	unit->undisturbed++;
}

/* Whether the unconfirmed and pending registrations could account for all entries of our key. */
static bool is_few(const struct dsm_reservation *unit)
{
	return unit->facts.own + unit->facts.old <=
	       reservation_count_recents(unit) + count_late(unit);
}

/*
 * A truncated list may omit our key; then an unchanged generation offset is the only evidence for
 * it. If the LUN supports READ FULL STATUS, use that instead of counting, because other nodes can
 * register several ports with one command, and a node with a duplicate ID has the same key.
 */
bool reservation_is_doubtful(const struct dsm_reservation *unit)
{
	const struct reservation_facts *facts = &unit->facts;
	const uint32_t recents = reservation_count_recents(unit);
	const uint32_t uncounted = unit->calm - reservation_calm(unit);
	/* If the list is truncated, a missing reservation shows that the LUN lost all keys. */
	const bool forgotten = facts->cut && recents > 0 && unit->record.type != SCSI_PR_TYPE_NONE &&
			       facts->reservation.type == SCSI_PR_TYPE_NONE;
	const bool disturbed = unit->restarted || unit->alarm || forgotten ||
			       uncounted > (facts->cut || recents == 0 ? UNCOUNTED_MAX : 0);

	if (!unit->record.confirmed || (recents + count_late(unit) == 0 && !facts->cut))
		return false;
	return unit->support.status == SUPPORT_YES && recents > 0
		       ? is_few(unit) || disturbed
		       : is_few(unit) && disturbed;
}

/* Test a path that was registered earlier. Returns true if the test was sent or must wait. */
static bool ask_witness(struct dsm_reservation *unit)
{
	bool waits = false;

	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (nexus->path.nexus == 0 || nexus->registration == DSM_REGISTRATION_NO ||
		    nexus->recent + nexus->carried > 0 || nexus->late || nexus->old)
			continue;
		if (reservation_ready(unit, nexus)) {
			reservation_send(unit, STEP_WITNESS, nexus);
			return true;
		}
		waits = true;
	}
	return waits;
}

/*
 * A PREEMPT removes our key from all paths. If one path has it and another has lost it, the first
 * was registered afterwards, perhaps by a command from a previous daemon.
 */
bool reservation_ask_unlisted(struct dsm_reservation *unit)
{
	if (!unit->alarm || !unit->facts.status_fresh || !unit->facts.status_complete)
		return false;
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (!nexus->confirmed || nexus->old || nexus->listed)
			continue;
		if (reservation_ready(unit, nexus))
			reservation_send(unit, STEP_WITNESS, nexus);
		return true;
	}
	return false;
}

static bool end_well(struct dsm_reservation *unit)
{
	reservation_settle_recents(unit);
	reservation_end_doubt(unit);
	return true;
}

bool reservation_resolve_doubt(struct dsm_reservation *unit)
{
	struct dsm_reservation_nexus *reader = reservation_reader(unit, false);
	/* then counting our key is meaningless */
	const bool twin = unit->facts.status_fresh && unit->facts.twin;
	bool held;

	if (unit->support.status != SUPPORT_NO && !unit->facts.status_fresh) {
		reservation_send(unit, STEP_STATUS, reader);
		return false;
	}
	if (unit->facts.status_fresh &&
	    (unit->facts.seniors > 0 ||
	     (!unit->facts.status_complete && !is_few(unit) && !twin)))
		return end_well(unit);
	/*
	 * If a key applies to all ports of a node, a new registration makes an old path pass too.
	 */
	if (unit->inherited == 0 && !twin &&
	    (unit->facts.cut || unit->facts.own + unit->facts.old > unit->made) &&
	    ask_witness(unit))
		return false;
	held = unit->facts.cut && !unit->facts.status_fresh && reservation_is_held(unit);
	/*
	 * The new registrations are unknown. Removing all would release a reservation that other
	 * nodes may rely on.
	 */
	if (held && unit->inherited > 0 && !unit->alarm)
		return end_well(unit);
	if (reservation_unregister_next(unit, true))
		return false;
	/* All new registrations are gone, so the holder is older and was not preempted. */
	if (held)
		return !reservation_clean_up(unit) && end_well(unit);
	reservation_fenced(unit);
	return true;
}

void reservation_end_doubt(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		/* The pending REGISTER has been executed, and before any fence. */
		nexus->late &= nexus->registration != DSM_REGISTRATION_YES &&
			       !(unit->facts.status_fresh && nexus->listed);
	}
	unit->stirred |= unit->calm != reservation_calm(unit);
	unit->calm = reservation_calm(unit);
	unit->alarm = false;
	unit->restarted = false;
}
