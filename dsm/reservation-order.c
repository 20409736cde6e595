/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Requests from the administrator. Each request describes a desired state of the LUN, which is
 * compared with the observed state after every command, so a lost response does no harm.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "pathd/reservation-key.h"

#include "reservation-internal.h"

#define BLIND_MS 10000 /* fail a request after this long without a response */
#define ORDER_MS 25000 /* pathd's limit for a whole request; fence agents wait 30 s */
#define TRIES_MAX 12    /* per request: commands that change the LUN */

void reservation_end(struct dsm_reservation *unit, int result, const char *format, ...)
{
	struct reservation_errand *errand = &unit->errand;
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(errand->text, sizeof(errand->text), format, arguments);
	va_end(arguments);
	if (errand->anew)
		reservation_doubt(unit); /* the join was refused: return to the previous state */
	errand->result = result;
	errand->running = false;
	unit->moving = false;
	errand->anew = false;
	unit->any_key = false;
	unit->todo |= DSM_RESERVATION_DO_DONE;
}

bool reservation_order_joins(const struct dsm_reservation *unit)
{
	const struct reservation_errand *errand = &unit->errand;

	return errand->running && (errand->order.verb == DSM_RESERVATION_JOIN ||
				   errand->order.verb == DSM_RESERVATION_UNFENCE);
}

bool reservation_order_leaves(const struct dsm_reservation *unit)
{
	return unit->errand.running && unit->errand.order.verb == DSM_RESERVATION_LEAVE;
}

void reservation_describe(const struct dsm_reservation *unit, uint64_t key, char text[32])
{
	reservation_key_describe(key, unit->record.key, text, 32);
}

void reservation_send_change(struct dsm_reservation *unit, enum reservation_step step,
			struct dsm_reservation_nexus *through)
{
	if (++unit->errand.tries > TRIES_MAX)
		reservation_end(unit, -ENODATA, "the unit does not do it: see `pathctl pr status`");
	else
		reservation_send(unit, step, through);
}

/* ---- starting a request ---- */

static bool is_latched(const struct dsm_reservation *unit)
{
	return unit->record.intent == DSM_RESERVATION_FENCED &&
	       strcmp(unit->record.boot, unit->config->boot) == 0;
}

/* Unless already joined, treat the LUN as new and check its ownership first. */
static void begin_join(struct dsm_reservation *unit, const struct dsm_reservation_order *order)
{
	bool in = unit->record.intent == DSM_RESERVATION_IN &&
		  unit->state != DSM_RESERVATION_STATE_LOST;

	/* A LEAVE has not unregistered anything yet, although a peer may have preempted the key. */
	if (unit->record.intent == DSM_RESERVATION_OUT && unit->record.key != 0 &&
	    (unit->record.confirmed || unit->made > 0)) {
		unit->record.intent = DSM_RESERVATION_IN;
		unit->unstored = true;
		in = true;
		/* The outstanding command may remove one registration, or all. */
		reservation_forget_nexuses(unit, DSM_REGISTRATION_UNKNOWN);
	}
	if (order->verb == DSM_RESERVATION_JOIN && is_latched(unit)) {
		reservation_end(unit, -EKEYREVOKED, "this node is fenced: `pathctl pr unfence`");
		return;
	}
	unit->any_unit = order->force;
	unit->any_key = order->verb == DSM_RESERVATION_UNFENCE || order->force;
	unit->errand.anew = !in;
	for (size_t i = 0; i < unit->nexus_count; i++)
		unit->nexuses[i].rest_until_ms = 0;
}

static void begin_leave(struct dsm_reservation *unit)
{
	/* With intent NEW, the LUN's ownership is checked first. */
	if (unit->record.intent != DSM_RESERVATION_IN &&
	    unit->record.intent != DSM_RESERVATION_OUT &&
	    unit->record.intent != DSM_RESERVATION_LOST)
		return;
	unit->record.intent = DSM_RESERVATION_OUT;
	unit->unstored = true;
}

void reservation_begin(struct dsm_reservation *unit, const struct dsm_reservation_order *order)
{
	unit->errand = (struct reservation_errand){
		.running = true,
		.order = *order,
		.since_ms = unit->now_ms,
	};
	for (size_t i = 0; i < unit->nexus_count; i++)
		unit->nexuses[i].mute = false;
	unit->swept = false;
	unit->pause_until_ms = 0;
	reservation_doubt(unit);
	switch (order->verb) {
	case DSM_RESERVATION_JOIN:
	case DSM_RESERVATION_UNFENCE:
		begin_join(unit, order);
		break;
	case DSM_RESERVATION_LEAVE:
		begin_leave(unit);
		break;
	case DSM_RESERVATION_REKEY:
		/* so that existing registrations of the new key are counted */
		unit->errand.order.key = unit->config->key;
		break;
	case DSM_RESERVATION_RESERVE:
	case DSM_RESERVATION_RELEASE:
	case DSM_RESERVATION_PREEMPT:
	case DSM_RESERVATION_FENCE:
	case DSM_RESERVATION_CLEAR:
	case DSM_RESERVATION_VERIFY:
		break;
	}
}

/* ---- states in which a request finishes immediately ---- */

static const struct hindrance {
	int result;
	const char *text;
} hindrances[] = {
	[DSM_RESERVATION_STATE_LEFT] = { -ENOKEY, "not registered: `pathctl pr join` first" },
	[DSM_RESERVATION_STATE_FENCED] = { -EKEYREVOKED, "this node is fenced" },
	[DSM_RESERVATION_STATE_FOREIGN] = { -EKEYREJECTED, NULL },
	[DSM_RESERVATION_STATE_TWIN] = { -EKEYREJECTED, NULL },
	[DSM_RESERVATION_STATE_LOST] = { -ENOKEY, NULL },
	[DSM_RESERVATION_STATE_BLOCKED] = { -EBADE, NULL },
	[DSM_RESERVATION_STATE_UNSUPPORTED] = { -EOPNOTSUPP, NULL },
};

static bool is_hindered(struct dsm_reservation *unit)
{
	const enum dsm_reservation_verb verb = unit->errand.order.verb;
	const struct hindrance *hindrance;

	if (unit->state == DSM_RESERVATION_STATE_LEFT &&
	    (verb == DSM_RESERVATION_LEAVE || verb == DSM_RESERVATION_VERIFY)) {
		reservation_end(unit, 0, "not registered%s%s", unit->reason[0] ? ": " : "",
				unit->reason);
		return true;
	}
	/* A node that is fenced during its own fence has lost the race. */
	if (unit->state == DSM_RESERVATION_STATE_FENCED && unit->errand.tries > 0) {
		reservation_end(unit, -ENOKEY, "another node was faster: this node is fenced");
		return true;
	}
	if (unit->state >= sizeof(hindrances) / sizeof(hindrances[0]))
		return false;
	hindrance = &hindrances[unit->state];
	if (hindrance->result == 0)
		return false;
	reservation_end(unit, hindrance->result, "%s",
			hindrance->text ? hindrance->text : unit->reason);
	return true;
}

/* ---- the requests, once the node has joined and the state is stable ---- */

static void end_joined(struct dsm_reservation *unit)
{
	size_t confirmed = 0, attached = 0;

	for (size_t i = 0; i < unit->nexus_count; i++) {
		confirmed += unit->nexuses[i].confirmed;
		attached += unit->nexuses[i].path.nexus != 0;
	}
	reservation_end(unit, 0, "registered on %zu of %zu paths", confirmed, attached);
}

static bool reserve(struct dsm_reservation *unit)
{
	const struct scsi_pr_reservation *present = &unit->facts.reservation;
	const enum scsi_pr_type wanted = unit->errand.order.type ? unit->errand.order.type
								 : reservation_type(unit);
	char holder[32];

	if (!unit->errand.begun && present->type == SCSI_PR_TYPE_NONE) {
		unit->errand.begun = true;
		unit->reserve_refused = false;
		unit->record.type = wanted;
		unit->unstored = true;
		return true;
	}
	reservation_describe(unit, present->key, holder);
	if (present->type == SCSI_PR_TYPE_NONE) {
		if (unit->reserve_refused)
			reservation_end(unit, -EOPNOTSUPP, "the unit does not have type %s",
					scsi_pr_type_name(wanted));
		return false;
	}
	if (present->type != wanted) {
		reservation_end(unit, -EBADE, "it is reserved as %s", scsi_pr_type_name(present->type));
		return false;
	}
	if (unit->record.type != wanted) {
		unit->record.type = wanted;
		unit->unstored = true;
		return true;
	}
	if (scsi_pr_type_all_hold(present->type))
		reservation_end(unit, 0, "reserved as %s", scsi_pr_type_name(present->type));
	else
		reservation_end(unit, 0, "reserved as %s by %s", scsi_pr_type_name(present->type),
				holder);
	return false;
}

static struct dsm_reservation_nexus *nth_confirmed(struct dsm_reservation *unit, uint32_t index)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].confirmed && reservation_ready(unit, &unit->nexuses[i]) &&
		    index-- == 0)
			return &unit->nexuses[i];
	return NULL;
}

/*
 * The holding nexus no longer exists, and RELEASE from a non-holder returns GOOD without effect. So
 * first move the reservation to an existing path.
 */
static void move_reservation(struct dsm_reservation *unit)
{
	struct dsm_reservation_nexus *mover = reservation_gather(unit);

	if (mover)
		reservation_send_change(unit, STEP_MOVE, mover);
}

static bool release(struct dsm_reservation *unit)
{
	const struct scsi_pr_reservation *present = &unit->facts.reservation;
	struct dsm_reservation_nexus *through;
	char holder[32];

	if (unit->errand.released > 0 && present->type != SCSI_PR_TYPE_NONE &&
	    present->key != unit->record.key) {
		reservation_end(unit, 0, "released; another node has reserved the unit since");
		return false;
	}
	if (present->type != SCSI_PR_TYPE_NONE && scsi_pr_type_all_hold(present->type) &&
	    !unit->errand.order.force) {
		reservation_end(unit, -EBUSY,
				"all nodes hold this reservation: releasing it ends the protection "
				"of the whole cluster; --force does it");
		return false;
	}
	if (present->type != SCSI_PR_TYPE_NONE && !scsi_pr_type_all_hold(present->type) &&
	    present->key != unit->record.key) {
		reservation_describe(unit, present->key, holder);
		reservation_end(unit, -EBADE, "it is held by %s, and stays", holder);
		return false;
	}
	if (unit->errand.order.type != SCSI_PR_TYPE_NONE && present->type != SCSI_PR_TYPE_NONE &&
	    unit->errand.order.type != present->type) {
		reservation_end(unit, -EBADE, "its type is %s, and it stays",
				scsi_pr_type_name(present->type));
		return false;
	}
	if (unit->record.type != SCSI_PR_TYPE_NONE) { /* otherwise this node would reserve again */
		unit->record.type = SCSI_PR_TYPE_NONE;
		unit->unstored = true;
		return true;
	}
	if (present->type == SCSI_PR_TYPE_NONE) {
		reservation_end(unit, 0, "no reservation");
		return false;
	}
	through = nth_confirmed(unit, unit->errand.released);
	if (through)
		reservation_send_change(unit, STEP_RELEASE, through);
	else
		move_reservation(unit);
	return false;
}

bool reservation_order_cleared(struct dsm_reservation *unit)
{
	struct reservation_errand *errand = &unit->errand;

	if (!errand->running || errand->order.verb != DSM_RESERVATION_CLEAR ||
	    errand->tries == 0 || unit->facts.total > 0)
		return false;
	unit->record = (struct dsm_reservation_record){ .intent = DSM_RESERVATION_OUT };
	unit->unstored = true;
	reservation_forget_nexuses(unit, DSM_REGISTRATION_NO);
	reservation_settle_recents(unit);
	reservation_end(unit, 0, "no keys and no reservation are left");
	return true;
}

static bool clear(struct dsm_reservation *unit)
{
	const struct reservation_facts *facts = &unit->facts;
	struct dsm_reservation_nexus *through = reservation_reader(unit, true);

	if ((facts->peers > 0 || facts->strange != 0) && !unit->errand.order.force)
		reservation_end(unit, -EBUSY,
				"%u registrations of others would go, too; --force does it",
				facts->total - facts->own);
	else if (through)
		reservation_send_change(unit, STEP_CLEAR, through);
	return false;
}

/* A path that is down would retain the old key, and could write with it after a fence. */
static bool all_registered(const struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (!unit->nexuses[i].confirmed)
			return false;
	return true;
}

static bool rekey(struct dsm_reservation *unit)
{
	const uint64_t key = unit->config->key;

	if (unit->record.key == key) {
		if (unit->record.old_key == 0)
			reservation_end(unit, 0, "its key is %016llx", (unsigned long long)key);
		return false;
	}
	if (unit->facts.victim > 0) {
		reservation_end(unit, -EKEYREJECTED, "key %016llx is registered already",
				(unsigned long long)key);
		return false;
	}
	if (!all_registered(unit) && !unit->errand.order.force) {
		reservation_end(unit, -EBUSY,
				"a path that is down would keep the old key; --force does it");
		return false;
	}
	unit->record.old_key = unit->record.key;
	unit->record.key = key;
	unit->unstored = true;
	for (size_t i = 0; i < unit->nexus_count; i++)
		unit->nexuses[i].old = unit->nexuses[i].registration == DSM_REGISTRATION_YES;
	reservation_doubt(unit); /* recount with the new key and old key */
	return true;
}

bool reservation_order_next(struct dsm_reservation *unit)
{
	if (!unit->errand.running || is_hindered(unit))
		return false;
	if (unit->state == DSM_RESERVATION_STATE_SPLIT)
		return reservation_preempt_split(unit);
	if (unit->state != DSM_RESERVATION_STATE_JOINED)
		return false;
	switch (unit->errand.order.verb) {
	case DSM_RESERVATION_JOIN:
	case DSM_RESERVATION_UNFENCE:
	case DSM_RESERVATION_VERIFY:
		end_joined(unit);
		break;
	case DSM_RESERVATION_RESERVE:
		return reserve(unit);
	case DSM_RESERVATION_RELEASE:
		return release(unit);
	case DSM_RESERVATION_PREEMPT:
	case DSM_RESERVATION_FENCE:
		return reservation_preempt(unit);
	case DSM_RESERVATION_CLEAR:
		return clear(unit);
	case DSM_RESERVATION_REKEY:
		return rekey(unit);
	case DSM_RESERVATION_LEAVE:
		break;
	}
	return false;
}

void reservation_order_go(struct dsm_reservation *unit, int error)
{
	if (unit->errand.running && error == -ENODATA)
		reservation_end(unit, -ENODATA, "no path answers; nobody knows how far it went");
	if (!unit->errand.running || !unit->errand.order.in_turn)
		return;
	unit->errand.order.in_turn = false;
	if (error < 0)
		reservation_end(unit, error, "nothing was done");
}

/* False while a command that changes the LUN is outstanding: its result is worth waiting for. */
static bool is_dead(const struct dsm_reservation *unit)
{
	bool attached = false;

	for (size_t i = 0; i < unit->nexus_count; i++)
		attached |= unit->nexuses[i].path.nexus != 0;
	return (unit->silent || !attached) && unit->step < STEP_REGISTER &&
	       unit->now_ms >= MAX_OF(unit->heard_ms, unit->errand.since_ms) + BLIND_MS;
}

void reservation_order_tick(struct dsm_reservation *unit)
{
	const struct reservation_errand *errand = &unit->errand;

	if (!errand->running)
		return;
	if (!errand->read && unit->now_ms >= errand->since_ms + BLIND_MS)
		reservation_end(unit, -ENODATA, "its keys cannot be read: %s",
				unit->reason[0] ? unit->reason : "no path answers");
	else if (is_dead(unit))
		reservation_end(unit, -ENODATA,
				"the unit has ceased to answer; nobody knows how far it went");
	else if (unit->now_ms >= errand->since_ms + ORDER_MS)
		reservation_end(unit, -ENODATA, "not done within %d s; nobody knows how far it went",
				ORDER_MS / 1000);
}
