/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Public interface of the reservation state machine: events, I/O permission and status. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "reservation-internal.h"

#define STORE_PAUSE_MS 1000
#define WAIT_TICK_MS 1000 /* interval for checking a running request's timeouts */
#define UNSUPPORTED_CHECKS 15 /* multiplies the check interval if reservations are unsupported */
#define CONFLICTS_MAX 2 /* I/O conflicts on a registered nexus before it is marked REFUSED */

size_t dsm_reservation_size(void)
{
	return sizeof(struct dsm_reservation);
}

void dsm_reservation_init(struct dsm_reservation *unit, const struct dsm_reservation_config *config,
			  const struct dsm_reservation_record *record, uint64_t now_ms)
{
	unit->config = config;
	unit->now_ms = now_ms;
	if (!record)
		return;
	unit->record = *record;
	unit->inherited = record->doubts;
	unit->calm = record->calm;
	unit->alone = !record->confirmed;
}

/* ---- paths ---- */

static void on_path_up(struct dsm_reservation *unit, const struct dsm_reservation_path *path)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(unit, path->id);
	uint8_t carried = 0;
	bool late = false, elder = false, shown = false;

	if (nexus && nexus->path.nexus == path->nexus) {
		nexus->path = *path;
		return;
	}
	if (!nexus && unit->nexus_count == ARRAY_SIZE(unit->nexuses))
		return;
	if (nexus) {
		carried = (uint8_t)(nexus->recent + nexus->carried);
		late = nexus->late;
		elder = nexus->elder;
		shown = nexus->shown;
	} else {
		nexus = &unit->nexuses[unit->nexus_count++];
	}
	*nexus = (struct dsm_reservation_nexus){
		.path = *path,
		.carried = carried,
		.late = late,
		.elder = elder,
		.shown = shown,
		.since_ms = unit->now_ms,
	};
	reservation_doubt(unit);
	if (unit->unsupported)
		unit->support.asked = false;
}

static void on_path_down(struct dsm_reservation *unit, uint32_t path_id)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(unit, path_id);

	if (!nexus || nexus->path.nexus == 0)
		return;
	nexus->path.nexus = 0;
	nexus->registration = DSM_REGISTRATION_UNKNOWN;
	nexus->confirmed = false;
	nexus->old = false;
	nexus->guess = GUESS_NONE;
	nexus->conflicts = 0;
	nexus->reason[0] = '\0';
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].path.nexus != 0)
			return;
	unit->recognized = false; /* with no path left, changes on the LUN go unnoticed */
}

static void on_path_gone(struct dsm_reservation *unit, uint32_t path_id)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(unit, path_id);

	if (!nexus)
		return;
	unit->recent_gone += nexus->recent + nexus->carried;
	*nexus = unit->nexuses[--unit->nexus_count];
}

/* ---- external events ---- */

static void on_suspect(struct dsm_reservation *unit, const struct dsm_reservation_event *event)
{
	struct dsm_reservation_nexus *nexus = reservation_nexus(unit, event->path.id);

	reservation_doubt(unit);
	unit->suspect = true;
	if (event->preempted)
		reservation_alarm(unit);
	if (!event->conflict)
		return;
	if (!nexus || nexus->path.nexus != event->path.nexus || !nexus->confirmed)
		return;
	nexus->registration = DSM_REGISTRATION_UNKNOWN;
	nexus->confirmed = false;
	/* With two sessions to one portal group, LIO allows I/O on only one of them. */
	if (++nexus->conflicts >= CONFLICTS_MAX)
		reservation_rest(unit, nexus, "the unit refuses I/O although it has the key");
}

static void on_stored(struct dsm_reservation *unit, int error)
{
	if (!unit->storing)
		return;
	unit->storing = false;
	if (error == 0)
		return;
	unit->unstored = true;
	unit->pause_until_ms = unit->now_ms + STORE_PAUSE_MS;
	if (unit->errand.running)
		reservation_end(unit, -EIO, "the state database cannot be written");
}

static uint64_t check_at(const struct dsm_reservation *unit)
{
	const uint64_t interval = unit->config->check_interval_ms;

	return unit->read_ms + (unit->unsupported ? interval * UNSUPPORTED_CHECKS : interval);
}

static void on_tick(struct dsm_reservation *unit)
{
	reservation_order_tick(unit);
	if (unit->facts.keys_fresh && unit->now_ms >= check_at(unit)) {
		unit->swept = false;
		reservation_doubt(unit);
	}
}

/* ---- I/O permission ---- */

/*
 * Whether the LUN may be used without a key. A missing reservation is not enough, because the LUN
 * may have just lost its keys. A node that was fenced or has left would then write concurrently
 * with the nodes that rejoin.
 */
static bool is_open(const struct dsm_reservation *unit)
{
	return !unit->config->reserve && unit->facts.reservation_known &&
	       unit->facts.reservation.type == SCSI_PR_TYPE_NONE;
}

static bool may_carry(const struct dsm_reservation *unit, const struct dsm_reservation_nexus *nexus)
{
	if (nexus->path.nexus == 0)
		return false;
	if (unit->state == DSM_RESERVATION_STATE_UNSUPPORTED)
		return true;
	if (unit->state == DSM_RESERVATION_STATE_LEFT)
		return is_open(unit);
	if (unit->record.intent != DSM_RESERVATION_IN || unit->alarm)
		return false;
	if (unit->moving && unit->mover != nexus->path.id)
		return false;
	return nexus->confirmed;
}

bool dsm_reservation_admits(const struct dsm_reservation *unit, uint32_t path_id, uint32_t nexus)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].path.id == path_id)
			return unit->nexuses[i].path.nexus == nexus && unit->nexuses[i].admitted;
	return false;
}

bool dsm_reservation_blocked(const struct dsm_reservation *unit)
{
	return unit->state == DSM_RESERVATION_STATE_FENCED ||
	       (unit->state == DSM_RESERVATION_STATE_LEFT && !is_open(unit));
}

/* Update the I/O permissions. The caller rereads them only after DSM_RESERVATION_DO_GATE. */
static void watch_gate(struct dsm_reservation *unit)
{
	const bool blocked = dsm_reservation_blocked(unit);
	bool changed = unit->blocked != blocked;

	unit->blocked = blocked;
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];
		const bool admitted = may_carry(unit, nexus);

		changed |= nexus->admitted != admitted;
		nexus->admitted = admitted;
	}
	if (changed)
		unit->todo |= DSM_RESERVATION_DO_GATE;
}

/* ---- events ---- */

uint32_t dsm_reservation_handle(struct dsm_reservation *unit,
				const struct dsm_reservation_event *event)
{
	unit->now_ms = event->now_ms;
	unit->todo = 0;
	switch (event->kind) {
	case DSM_RESERVATION_PATH_UP:
		on_path_up(unit, &event->path);
		break;
	case DSM_RESERVATION_PATH_DOWN:
		on_path_down(unit, event->path.id);
		break;
	case DSM_RESERVATION_PATH_GONE:
		on_path_gone(unit, event->path.id);
		break;
	case DSM_RESERVATION_ANSWER:
		if (unit->step != STEP_NONE)
			reservation_on_answer(unit, event);
		break;
	case DSM_RESERVATION_STORED:
		on_stored(unit, event->error);
		break;
	case DSM_RESERVATION_SUSPECT:
		on_suspect(unit, event);
		break;
	case DSM_RESERVATION_ORDER:
		if (!unit->errand.running)
			reservation_begin(unit, event->order);
		break;
	case DSM_RESERVATION_GO:
		reservation_order_go(unit, event->error);
		break;
	case DSM_RESERVATION_CONFIG:
		reservation_doubt(unit);
		break;
	case DSM_RESERVATION_TICK:
		on_tick(unit);
		break;
	}
	reservation_next(unit);
	watch_gate(unit);
	return unit->todo;
}

/* ---- status queries ---- */

void dsm_reservation_view(const struct dsm_reservation *unit, struct dsm_reservation_view *out)
{
	*out = (struct dsm_reservation_view){
		.state = unit->state,
		.reason = unit->reason,
		.record = &unit->record,
		.keys_known = unit->facts.keys_known,
		.generation = unit->facts.generation,
		.registrations = unit->facts.total,
		.own_registrations = unit->facts.own,
		.reservation_known = unit->facts.reservation_known,
		.reservation = unit->facts.reservation,
		.nexuses = unit->nexuses,
		.nexus_count = unit->nexus_count,
		.heard_ms = unit->heard_ms,
		.checks = unit->checks,
		.checking = unit->suspect,
	};
}

const struct dsm_reservation_command *dsm_reservation_command(const struct dsm_reservation *unit)
{
	return &unit->command;
}

bool dsm_reservation_wake(const struct dsm_reservation *unit, uint64_t *wake_ms)
{
	uint64_t at_ms = UINT64_MAX;
	bool attached = false;

	if (unit->errand.running)
		at_ms = unit->now_ms + WAIT_TICK_MS;
	if (unit->step == STEP_NONE && !unit->storing) {
		for (size_t i = 0; i < unit->nexus_count; i++) {
			if (unit->nexuses[i].path.nexus == 0)
				continue;
			attached = true;
			if (unit->nexuses[i].rest_until_ms > unit->now_ms)
				at_ms = MIN_OF(at_ms, unit->nexuses[i].rest_until_ms);
		}
		if (unit->facts.keys_fresh)
			at_ms = MIN_OF(at_ms, check_at(unit));
		/* a refused request leaves stale state that nothing else would reread */
		else if (attached)
			at_ms = MIN_OF(at_ms, unit->now_ms + WAIT_TICK_MS);
		if (unit->pause_until_ms > unit->now_ms)
			at_ms = unit->pause_until_ms;
	}
	if (at_ms == UINT64_MAX)
		return false;
	*wake_ms = at_ms;
	return true;
}

bool dsm_reservation_ordered(const struct dsm_reservation *unit)
{
	return unit->errand.running;
}

enum dsm_reservation_turn dsm_reservation_turn(const struct dsm_reservation *unit)
{
	const struct reservation_errand *errand = &unit->errand;

	if (!errand->running)
		return DSM_RESERVATION_TURN_OVER;
	if (errand->order.in_turn)
		return errand->ready ? DSM_RESERVATION_TURN_WAITS : DSM_RESERVATION_TURN_LOOKS;
	return errand->absent && unit->facts.victim == 0 ? DSM_RESERVATION_TURN_OVER
							 : DSM_RESERVATION_TURN_TAKES;
}

int dsm_reservation_result(const struct dsm_reservation *unit, const char **text)
{
	*text = unit->errand.text;
	return unit->errand.result;
}

enum dsm_reservation_ending dsm_reservation_ending(const struct dsm_reservation *unit)
{
	return unit->errand.ended ? unit->errand.ending : DSM_RESERVATION_ENDING_NONE;
}

bool dsm_reservation_won(const struct dsm_reservation *unit)
{
	return !unit->errand.running && unit->errand.result == 0 && unit->errand.met;
}

const char *dsm_reservation_state_name(enum dsm_reservation_state state)
{
	static const char *const names[] = {
		[DSM_RESERVATION_STATE_UNKNOWN] = "unknown",
		[DSM_RESERVATION_STATE_LEFT] = "left",
		[DSM_RESERVATION_STATE_JOINING] = "joining",
		[DSM_RESERVATION_STATE_JOINED] = "joined",
		[DSM_RESERVATION_STATE_LEAVING] = "leaving",
		[DSM_RESERVATION_STATE_FENCED] = "fenced",
		[DSM_RESERVATION_STATE_FOREIGN] = "foreign",
		[DSM_RESERVATION_STATE_TWIN] = "twin",
		[DSM_RESERVATION_STATE_LOST] = "lost",
		[DSM_RESERVATION_STATE_BLOCKED] = "blocked",
		[DSM_RESERVATION_STATE_UNSUPPORTED] = "unsupported",
		[DSM_RESERVATION_STATE_SPLIT] = "split",
	};

	return names[state];
}

const char *dsm_registration_name(enum dsm_registration registration)
{
	switch (registration) {
	case DSM_REGISTRATION_UNKNOWN:
		break;
	case DSM_REGISTRATION_NO:
		return "not registered";
	case DSM_REGISTRATION_YES:
		return "registered";
	case DSM_REGISTRATION_REFUSED:
		return "refused";
	}
	return "unknown";
}
