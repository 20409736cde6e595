/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Track the key of each nexus, and choose the commands that register or unregister it. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "reservation-internal.h"

#define GHOSTS_MAX 32      /* limit on stale registrations: a LUN lists 1,023 keys for all nodes */
#define MOVE_PAUSE_MS 1000 /* time for I/O to finish on paths about to be preempted */
#define REST_FIRST_MS 200
#define REST_MAX_MS 60000 /* pathd's limit on the backoff of a refused nexus */

struct dsm_reservation_nexus *reservation_nexus(struct dsm_reservation *unit, uint32_t path_id)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].path.id == path_id)
			return &unit->nexuses[i];
	return NULL;
}

bool reservation_ready(const struct dsm_reservation *unit,
		       const struct dsm_reservation_nexus *nexus)
{
	return nexus->path.nexus != 0 && nexus->rest_until_ms <= unit->now_ms;
}

struct dsm_reservation_nexus *reservation_reader(struct dsm_reservation *unit, bool registered)
{
	struct dsm_reservation_nexus *found = NULL;
	unsigned int best = UINT_MAX;

	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];
		const bool has_key = nexus->registration == DSM_REGISTRATION_YES && !nexus->old;
		const unsigned int rank = 2 * (unit->errand.running && nexus->mute) + !has_key;

		if (!reservation_ready(unit, nexus) || (registered && !has_key) ||
		    rank >= best)
			continue;
		found = nexus;
		best = rank;
	}
	return found;
}

void reservation_rest(struct dsm_reservation *unit, struct dsm_reservation_nexus *nexus,
		      const char *why)
{
	nexus->rest_ms = nexus->rest_ms ? MIN_OF(nexus->rest_ms * 2, (uint32_t)REST_MAX_MS)
					: REST_FIRST_MS;
	nexus->rest_until_ms = unit->now_ms + nexus->rest_ms;
	if (!why)
		return;
	nexus->registration = DSM_REGISTRATION_REFUSED;
	nexus->confirmed = false;
	nexus->guess = GUESS_NONE;
	snprintf(nexus->reason, sizeof(nexus->reason), "%s", why);
}

void reservation_forget_nexuses(struct dsm_reservation *unit, enum dsm_registration registration)
{
	unit->elder = 0;
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		nexus->registration = registration;
		nexus->confirmed = false;
		nexus->old = false;
		nexus->elder = false;
		nexus->shown = false;
		nexus->guess = GUESS_NONE;
		nexus->rest_until_ms = 0;
		nexus->rest_ms = 0;
	}
}

/* ---- registering ---- */

/* Prefer READ FULL STATUS for finding a nexus's key, because it changes nothing. */
static bool can_look(const struct dsm_reservation *unit, const struct dsm_reservation_nexus *nexus)
{
	const struct reservation_facts *facts = &unit->facts;

	return nexus->registration == DSM_REGISTRATION_UNKNOWN && nexus->guess == GUESS_NONE &&
	       nexus->path.initiator && (facts->cut || facts->own + facts->old > 0) &&
	       !facts->status_fresh &&
	       unit->support.status != SUPPORT_NO;
}

bool reservation_makes_key(enum reservation_step step)
{
	return step == STEP_REGISTER || step == STEP_RETURN || step == STEP_REGISTER_ANY;
}

static enum reservation_step register_step(const struct dsm_reservation *unit,
					   struct dsm_reservation_nexus *nexus)
{
	if (nexus->old)
		return STEP_REGISTER_OLD;
	if (can_look(unit, nexus))
		return STEP_STATUS;
	if (nexus->guess == GUESS_OLD && unit->record.old_key == 0)
		nexus->guess = GUESS_SPARE;
	if (nexus->guess >= GUESS_SPARE + unit->facts.spares)
		nexus->guess = GUESS_OTHER;
	switch ((enum reservation_guess)nexus->guess) {
	case GUESS_NONE:
		return STEP_REGISTER;
	case GUESS_OURS:
		return STEP_REGISTER_SAME;
	case GUESS_OLD:
		return STEP_REGISTER_OLD;
	case GUESS_OTHER:
		return unit->any_key ? STEP_REGISTER_ANY : STEP_NONE;
	case GUESS_SPARE:
		break;
	}
	return STEP_RETURN;
}

bool reservation_register_next(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];
		enum reservation_step step;

		if (!reservation_ready(unit, nexus) ||
		    (nexus->registration == DSM_REGISTRATION_YES && !nexus->old))
			continue;
		if (nexus->registration == DSM_REGISTRATION_REFUSED)
			nexus->registration = DSM_REGISTRATION_UNKNOWN;
		step = register_step(unit, nexus);
		if (step == STEP_NONE) {
			reservation_rest(unit, nexus,
					 "it has another key: `pathctl pr unfence` puts ours there");
			continue;
		}
		if (!reservation_makes_key(step) ||
		    !reservation_note_doubt(unit, nexus))
			reservation_send(unit, step, nexus);
		return true;
	}
	return false;
}

bool reservation_unregister_next(struct dsm_reservation *unit, bool recent)
{
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (!reservation_ready(unit, nexus) || nexus->registration == DSM_REGISTRATION_NO ||
		    (recent && !nexus->late &&
		     nexus->recent + nexus->carried + unit->inherited == 0))
			continue;
		reservation_send(unit, recent && reservation_is_held(unit) ? STEP_VACATE
									   : STEP_UNREGISTER, nexus);
		return true;
	}
	return false;
}

bool reservation_is_resting(const struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->nexuses[i].path.nexus != 0 &&
		    unit->nexuses[i].registration != DSM_REGISTRATION_NO)
			return true;
	return false;
}

/* ---- removing stale registrations ---- */

/*
 * One PREEMPT of our key removes the registrations of vanished nexuses. It needs a registered path.
 */
bool reservation_sweep(struct dsm_reservation *unit, uint32_t registrations)
{
	struct dsm_reservation_nexus *through = reservation_reader(unit, true);
	uint32_t reachable = 0;

	if (unit->swept || !through || through->registration != DSM_REGISTRATION_YES)
		return false;
	for (size_t i = 0; i < unit->nexus_count; i++)
		reachable += reservation_ready(unit, &unit->nexuses[i]) &&
			     unit->nexuses[i].registration == DSM_REGISTRATION_YES;
	if (unit->record.old_key == 0 && registrations <= reachable)
		return false;
	unit->swept = true;
	reservation_send(unit, STEP_SWEEP, through);
	return true;
}

struct dsm_reservation_nexus *reservation_gather(struct dsm_reservation *unit)
{
	struct dsm_reservation_nexus *mover = reservation_reader(unit, true);

	if (!mover || (unit->moving && unit->mover == mover->path.id))
		return mover;
	unit->moving = true;
	unit->mover = mover->path.id;
	unit->pause_until_ms = unit->now_ms + MOVE_PAUSE_MS;
	return NULL;
}

/* Whether preempting our own key preserves the sender's registration. SPC-4, "Preempting". */
static bool keeps_sender(const struct dsm_reservation *unit)
{
	const struct scsi_pr_reservation *present = &unit->facts.reservation;

	return unit->config->keeps_sender || scsi_pr_type_all_hold(present->type) ||
	       (present->type != SCSI_PR_TYPE_NONE && present->key == unit->record.key);
}

bool reservation_sweep_ghosts(struct dsm_reservation *unit)
{
	struct dsm_reservation_nexus *mover;

	if (unit->errand.running || unit->suspect)
		return false;
	if ((unit->facts.own <= unit->nexus_count + GHOSTS_MAX && !unit->succeeds) ||
	    !keeps_sender(unit)) {
		unit->moving = false;
		return false;
	}
	mover = reservation_gather(unit);
	if (mover)
		reservation_send(unit, STEP_MOVE, mover);
	return true;
}
