/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Choose the next step from the observed state and the intent. Nothing here depends on earlier
 * steps: after a crash, a lost response or a change by another node, the same checks run again.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "internal.h"

#define ITERATIONS_MAX 8 /* an iteration without a command changes the record; a few suffice */
#define BURST_COMMANDS_MAX \
	400 /* commands before a forced delay; 64 paths need about half of this */
#define BURST_DELAY_MS 1000

void reservation_invalidate(struct dsm_reservation *pr)
{
	pr->observed.keys_fresh = false;
	pr->observed.reservation_fresh = false;
	pr->observed.status_fresh = false;
	pr->invalidated = true;
}

/*
 * The LUN blocks a fenced node only while it is reserved. The fencing node may leave, and release
 * the reservation, before this node has read the keys. So I/O must stop now.
 */
void reservation_on_preempt_ua(struct dsm_reservation *pr, bool cleared)
{
	pr->signs |= cleared ? SIGN_CLEAR : SIGN_PREEMPT;
	reservation_invalidate(pr);
	pr->preempt_reported = true;
}

void reservation_enter(struct dsm_reservation *pr, enum dsm_reservation_state state,
		       const char *format, ...)
{
	char reason[sizeof(pr->reason)];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(reason, sizeof(reason), format, arguments);
	va_end(arguments);
	if (pr->state == state && strcmp(pr->reason, reason) == 0)
		return;
	pr->todo |= DSM_RESERVATION_DO_LOG;
	pr->state = state;
	memcpy(pr->reason, reason, sizeof(reason));
}

bool reservation_is_this_boot(const struct dsm_reservation *pr)
{
	return strcmp(pr->record.boot_id, pr->config->boot_id) == 0;
}

void reservation_change_record(struct dsm_reservation *pr)
{
	memcpy(pr->record.boot_id, pr->config->boot_id, strlen(pr->config->boot_id) + 1);
	pr->record_dirty = true;
}

static void take_snapshot(struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	struct dsm_reservation_snapshot *snapshot = &pr->snapshot;

	snapshot->epoch += snapshot->digest != facts->digest || snapshot->need != pr->need;
	snapshot->read = facts->read;
	snapshot->state = pr->state;
	snapshot->need = pr->need;
	snapshot->registered = reservation_is_registered(pr);
	snapshot->complete = facts->keys_known && !facts->truncated && !pr->split &&
			     facts->peer_node_count <= ARRAY_SIZE(facts->peer_nodes);
	snapshot->generation = facts->generation;
	snapshot->registrations = facts->total;
	snapshot->digest = facts->digest;
	snapshot->peer_count = MIN_OF(facts->peer_node_count, ARRAY_SIZE(facts->peer_nodes));
	memcpy(snapshot->peers, facts->peer_nodes, snapshot->peer_count * sizeof(uint16_t));
}

bool reservation_on_stable(struct dsm_reservation *pr)
{
	take_snapshot(pr);
	pr->granted = DSM_NEED_NOTHING; /* it applied to the previous snapshot */
	if (pr->need != DSM_NEED_ADMIT) /* a join that keeps failing must not spin */
		pr->unstable_commands = 0;
	for (size_t i = 0; i < pr->nexus_count; i++)
		pr->nexuses[i].attentions = 0;
	pr->preempt_reported = false;
	if (pr->suspect) {
		pr->suspect = false;
		pr->checks++;
		pr->todo |= DSM_RESERVATION_DO_UPDATE_IO;
	}
	return reservation_request_next(pr);
}

/* A session does not survive a restart of the target. Only a preempt leaves a key behind. */
static bool has_preempt_evidence(const struct dsm_reservation *pr)
{
	const bool cleared = pr->signs & SIGN_CLEAR &&
			     (!pr->config->preempt_reports_clear || pr->observed.total == 0);
	const bool reset = pr->signs & SIGN_RESET || pr->restarted;

	return pr->signs & SIGN_PREEMPT ||
	       (pr->signs & (SIGN_CONFLICT | SIGN_READ) && !cleared && !reset);
}

void reservation_note_evidence(struct dsm_reservation *pr)
{
	if (pr->record.intent == DSM_RESERVATION_REGISTERED && pr->record.use == DSM_USE_CLOSED &&
	    pr->membership != DSM_MEMBERSHIP_FENCED && pr->membership != DSM_MEMBERSHIP_OUT &&
	    has_preempt_evidence(pr))
		pr->record.use = DSM_USE_PREEMPTED;
}

static void enter_fenced(struct dsm_reservation *pr)
{
	reservation_enter(pr, DSM_RESERVATION_STATE_FENCED, "this node's key was %s",
			  pr->record.use == DSM_USE_PREEMPTED ? "preempted" : "removed or lost");
}

void reservation_fenced(struct dsm_reservation *pr)
{
	reservation_close(pr);
	reservation_note_evidence(pr);
	/* A leaving node may not have used its key during this boot, so the boot ID stays. */
	if (pr->record.intent != DSM_RESERVATION_UNREGISTERED)
		reservation_change_record(pr);
	pr->record_dirty = true;
	/* With an arbiter, the intent FENCED would make a node register that wants to leave. */
	if (reservation_has_arbiter(pr) && pr->record.intent == DSM_RESERVATION_UNREGISTERED) {
		pr->record.confirmed = false;
		reservation_confirm_all(pr);
		return;
	}
	pr->record.intent = DSM_RESERVATION_FENCED;
	if (reservation_has_arbiter(pr))
		reservation_enter_waiting(pr);
	else
		enter_fenced(pr);
}

/*
 * A LUN that lost all keys restarts PRGENERATION at 0. An empty key list alone is not evidence,
 * because the node that fenced this one may have left. Every new registration increments
 * PRGENERATION, so if there are more keys than that, some survived the restart.
 */
bool reservation_lun_lost_keys(const struct dsm_reservation *pr)
{
	const struct dsm_reservation_record *record = &pr->record;
	const bool back = record->confirmed &&
			  reservation_is_before(pr->observed.generation, record->generation);

	return (pr->restarted || back) && pr->observed.generation >= pr->observed.total;
}

bool reservation_uses_aptpl(const struct dsm_reservation *pr)
{
	return pr->config->aptpl && pr->support.aptpl;
}

/* ---- this node has lost its key ---- */

/*
 * Like all state functions (on_*() and reservation_on_*() that evaluate() calls), this returns true
 * if reservation_next() must run another iteration now, for example to store a changed record. It
 * returns false to wait for the next event: a command was sent, or there is nothing to do.
 */
static bool on_fenced(struct dsm_reservation *pr)
{
	if (!reservation_is_this_boot(pr)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_UNREGISTERED,
				  "this node %s fenced before this boot; run `pathctl pr "
				  "unfence` to register again",
				  pr->record.use == DSM_USE_PREEMPTED ? "was" : "may have been");
		return reservation_on_stable(pr);
	}
	enter_fenced(pr);
	/* Remove the registrations made before the fence was detected. */
	if (pr->observed.own > 0 && reservation_unregister_next(pr, true))
		return false;
	return reservation_on_stable(pr);
}

/* LOST is stored, so that a later registration of the same key is not taken for this node's. */
static bool on_lost(struct dsm_reservation *pr)
{
	const bool none = pr->observed.own + pr->observed.old == 0 && !pr->observed.truncated;

	reservation_enter(pr, DSM_RESERVATION_STATE_LOST, "the LUN has lost all registrations%s",
			  none ? "" : ", and another node may have registered this node's key");
	return reservation_on_stable(pr);
}

/* ---- one iteration ---- */

/* Send the next read that is needed. Returns true if the observed state is complete. */
static bool read_next(struct dsm_reservation *pr)
{
	struct dsm_reservation_nexus *reader = reservation_pick_nexus(pr, false);
	const struct reservation_observed *facts = &pr->observed;

	if (!reader) {
		if (!facts->keys_known)
			reservation_enter(pr, DSM_RESERVATION_STATE_UNKNOWN,
					  "no path is responding");
		return false;
	}
	if (!facts->keys_fresh)
		reservation_send(pr, STEP_KEYS, reader);
	else if (!pr->unsupported && !pr->support.queried)
		reservation_send(pr, STEP_CAPABILITIES, reader);
	else if (!facts->reservation_fresh)
		reservation_send(pr, STEP_RESERVATION, reader);
	else
		return pr->unsupported || !reservation_group_next(pr);
	return false;
}

static void reset_met_goals(struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	const bool stays = pr->record.intent == DSM_RESERVATION_REGISTERED;
	const bool joins = reservation_has_arbiter(pr) && !reservation_is_barred(pr) &&
			   (stays || reservation_must_rejoin(pr));
	const bool hands_over = pr->record.intent == DSM_RESERVATION_UNREGISTERED &&
				reservation_is_held(pr) && !pr->swept;
	const bool unmet[GOAL_COUNT] = {
		[GOAL_KEY] = joins && facts->own == 0 && !facts->truncated,
		[GOAL_RESERVATION] = stays && reservation_is_missing(pr) && !pr->reserve_refused,
		[GOAL_TAKEOVER] = stays && reservation_is_vacant(pr),
		[GOAL_MOVE] = stays ? reservation_has_stale_keys(pr) : hands_over,
		[GOAL_NO_OLD_KEY] = stays && facts->old > 0,
		[GOAL_APTPL] = stays && reservation_uses_aptpl(pr) && !pr->support.aptpl_active,
		[GOAL_NO_NONMEMBER] = true, /* until the keys change; see read.c */
	};

	for (size_t goal = 0; goal < GOAL_COUNT; goal++)
		if (!unmet[goal])
			backoff_reset(&pr->retries[goal]);
}

static bool evaluate(struct dsm_reservation *pr)
{
	reset_met_goals(pr);
	pr->cur_request.keys_read = true;
	pr->need = DSM_NEED_NOTHING;
	reservation_note_abort(pr);
	if (pr->unsupported) {
		reservation_enter(pr, DSM_RESERVATION_STATE_UNSUPPORTED,
				  "the LUN does not support persistent reservations");
		return reservation_on_stable(pr);
	}
	if (pr->cur_request.as_new)
		return reservation_on_new(pr);
	if (reservation_must_rejoin(pr) ||
	    (pr->record.intent == DSM_RESERVATION_REGISTERED && reservation_is_barred(pr)))
		return reservation_on_nonmember(pr);
	switch (pr->record.intent) {
	case DSM_RESERVATION_NEW:
		return reservation_on_new(pr);
	case DSM_RESERVATION_UNREGISTERED:
		return reservation_on_intent_unregistered(pr);
	case DSM_RESERVATION_REGISTERED:
		return reservation_on_intent_registered(pr);
	case DSM_RESERVATION_LOST:
		return on_lost(pr);
	case DSM_RESERVATION_FOREIGN:
	case DSM_RESERVATION_DUPLICATE_ID:
		return reservation_on_excluded(pr);
	case DSM_RESERVATION_FENCED:
		break;
	}
	return on_fenced(pr);
}

static bool iterate(struct dsm_reservation *pr)
{
	if (pr->record_dirty) {
		pr->record_dirty = false;
		pr->storing = true;
		pr->todo |= DSM_RESERVATION_DO_STORE;
		return false;
	}
	if (pr->unstable_commands > BURST_COMMANDS_MAX) {
		pr->unstable_commands = 0;
		pr->pause_until_ms = pr->now_ms + BURST_DELAY_MS;
		return false;
	}
	return read_next(pr) && (pr->record_dirty || reservation_note_peers(pr) ||
				 reservation_note_abandoned(pr) || evaluate(pr));
}

void reservation_next(struct dsm_reservation *pr)
{
	for (unsigned int iteration = 0; iteration < ITERATIONS_MAX; iteration++)
		if (pr->step != STEP_NONE || pr->storing || pr->pause_until_ms > pr->now_ms ||
		    !iterate(pr))
			return;
}
