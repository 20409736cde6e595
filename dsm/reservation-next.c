/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Choose the next step from the observed state and the intent. Nothing here depends on earlier
 * steps: after a crash, a lost response or a change by another node, the same checks run again.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "reservation-internal.h"

#define TURNS_MAX 8          /* an iteration without a command changes the record; a few suffice */
#define RESTLESS_MAX 400     /* commands before a forced delay; 64 paths need about half of this */
#define RESTLESS_PAUSE_MS 1000

void reservation_doubt(struct dsm_reservation *unit)
{
	unit->facts.keys_fresh = false;
	unit->facts.reservation_fresh = false;
	unit->facts.status_fresh = false;
	unit->doubted = true;
}

/*
 * The LUN blocks a fenced node only while it is reserved. The fencing node may leave, and release
 * the reservation, before this node has read the keys. So I/O must stop now.
 */
void reservation_alarm(struct dsm_reservation *unit)
{
	reservation_doubt(unit);
	unit->alarm = true;
}

void reservation_enter(struct dsm_reservation *unit, enum dsm_reservation_state state,
		       const char *format, ...)
{
	char reason[sizeof(unit->reason)];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(reason, sizeof(reason), format, arguments);
	va_end(arguments);
	if (unit->state == state && strcmp(unit->reason, reason) == 0)
		return;
	unit->todo |= DSM_RESERVATION_DO_LOG;
	unit->state = state;
	memcpy(unit->reason, reason, sizeof(reason));
}

void reservation_change_record(struct dsm_reservation *unit)
{
	memcpy(unit->record.boot, unit->config->boot, strlen(unit->config->boot) + 1);
	unit->unstored = true;
}

bool reservation_settle(struct dsm_reservation *unit)
{
	unit->restless = 0;
	unit->alarm = false;
	if (unit->suspect) {
		unit->suspect = false;
		unit->checks++;
		unit->todo |= DSM_RESERVATION_DO_GATE;
	}
	return reservation_order_next(unit);
}

void reservation_fenced(struct dsm_reservation *unit)
{
	unit->record.intent = DSM_RESERVATION_FENCED;
	reservation_change_record(unit);
	reservation_enter(unit, DSM_RESERVATION_STATE_FENCED, "its key was taken away");
}

/*
 * A LUN that lost all keys restarts PRGENERATION at 0. An empty key list alone is not evidence,
 * because the node that fenced this one may have left. Every new registration increments
 * PRGENERATION, so if there are more keys than that, some survived the restart.
 */
bool reservation_has_forgotten(const struct dsm_reservation *unit)
{
	const struct dsm_reservation_record *record = &unit->record;
	const bool back = record->confirmed &&
			  reservation_is_before(unit->facts.generation, record->generation);

	return (unit->restarted || back) && unit->facts.generation >= unit->facts.total;
}

bool reservation_keeps_keys(const struct dsm_reservation *unit)
{
	return unit->config->aptpl && unit->support.aptpl;
}

/* ---- fenced ---- */

static bool on_fenced(struct dsm_reservation *unit)
{
	if (strcmp(unit->record.boot, unit->config->boot) != 0) {
		reservation_enter(unit, DSM_RESERVATION_STATE_LEFT,
				  "it was fenced before this boot; `join` to return");
		return reservation_settle(unit);
	}
	reservation_enter(unit, DSM_RESERVATION_STATE_FENCED, "its key was taken away");
	/* Remove the registrations made before the fence was detected. */
	if (unit->facts.own > 0 && reservation_unregister_next(unit, true))
		return false;
	return reservation_settle(unit);
}

/* ---- one iteration ---- */

/* Send the next read that is needed. Returns true if the observed state is complete. */
static bool read_next(struct dsm_reservation *unit)
{
	struct dsm_reservation_nexus *reader = reservation_reader(unit, false);
	const struct reservation_facts *facts = &unit->facts;

	if (!reader) {
		if (!facts->keys_known)
			reservation_enter(unit, DSM_RESERVATION_STATE_UNKNOWN,
					  "no path answers");
		return false;
	}
	if (!facts->keys_fresh)
		reservation_send(unit, STEP_KEYS, reader);
	else if (!unit->unsupported && !unit->support.asked)
		reservation_send(unit, STEP_CAPABILITIES, reader);
	else if (!facts->reservation_fresh)
		reservation_send(unit, STEP_RESERVATION, reader);
	else
		return unit->unsupported || !reservation_group_next(unit);
	return false;
}

static bool judge(struct dsm_reservation *unit)
{
	unit->errand.read = true;
	if (unit->unsupported) {
		reservation_enter(unit, DSM_RESERVATION_STATE_UNSUPPORTED,
				  "the unit has no persistent reservations");
		return reservation_settle(unit);
	}
	if (unit->errand.anew)
		return reservation_on_new(unit);
	switch (unit->record.intent) {
	case DSM_RESERVATION_NEW:
		return reservation_on_new(unit);
	case DSM_RESERVATION_OUT:
		return reservation_on_out(unit);
	case DSM_RESERVATION_IN:
		return reservation_on_in(unit);
	case DSM_RESERVATION_LOST:
		return reservation_on_lost(unit);
	case DSM_RESERVATION_FOREIGN:
	case DSM_RESERVATION_TWIN:
		return reservation_on_kept_off(unit);
	case DSM_RESERVATION_FENCED:
		break;
	}
	return on_fenced(unit);
}

static bool take_turn(struct dsm_reservation *unit)
{
	if (unit->unstored) {
		unit->unstored = false;
		unit->storing = true;
		unit->todo |= DSM_RESERVATION_DO_STORE;
		return false;
	}
	if (unit->restless > RESTLESS_MAX) {
		unit->restless = 0;
		unit->pause_until_ms = unit->now_ms + RESTLESS_PAUSE_MS;
		return false;
	}
	return read_next(unit) && judge(unit);
}

void reservation_next(struct dsm_reservation *unit)
{
	for (unsigned int turn = 0; turn < TURNS_MAX; turn++)
		if (unit->step != STEP_NONE || unit->storing ||
		    unit->pause_until_ms > unit->now_ms || !take_turn(unit))
			return;
}
