/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Track the key of each nexus, and choose the commands that register or unregister it. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "internal.h"

#define STALE_REGISTRATIONS_MAX \
	32                 /* limit on stale registrations: a LUN lists 1,023 keys for all nodes */
#define MOVE_DELAY_MS 1000 /* time for I/O to finish on paths about to be preempted */
#define BACKOFF_FIRST_MS 200
#define BACKOFF_MAX_MS 60000 /* pathd's limit on the backoff of a refused nexus */

struct dsm_reservation_nexus *reservation_nexus(struct dsm_reservation *pr, uint32_t path_id)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].path.id == path_id)
			return &pr->nexuses[i];
	return NULL;
}

bool reservation_ready(const struct dsm_reservation *pr, const struct dsm_reservation_nexus *nexus)
{
	return nexus->path.nexus != 0 && nexus->backoff_until_ms <= pr->now_ms;
}

static bool has_own_key(const struct dsm_reservation_nexus *nexus)
{
	return nexus->registration == DSM_REGISTRATION_YES && !nexus->has_old_key;
}

struct dsm_reservation_nexus *reservation_pick_nexus(struct dsm_reservation *pr, bool registered)
{
	struct dsm_reservation_nexus *found = NULL;
	unsigned int best = UINT_MAX;

	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];
		const bool has_key = has_own_key(nexus);
		const unsigned int rank = 2 * (pr->cur_request.running && nexus->unresponsive) +
					  !has_key;

		if (!reservation_ready(pr, nexus) || (registered && !has_key) || rank >= best)
			continue;
		found = nexus;
		best = rank;
	}
	return found;
}

bool reservation_attempt(struct dsm_reservation *pr, enum reservation_goal goal,
			 enum reservation_step step)
{
	const struct dsm_reservation_nexus *through = reservation_pick_nexus(pr, true);
	const unsigned int attempts = pr->retries[goal].attempts;
	const struct dsm_reservation_nexus *next;

	if (!through || !reservation_may_attempt(pr, goal))
		return false;
	next = &pr->nexuses[attempts % pr->nexus_count];
	if (attempts > 0 && has_own_key(next) && reservation_ready(pr, next) && !next->unresponsive)
		through = next;
	reservation_send(pr, step, through);
	return true;
}

void reservation_backoff(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus,
			 const char *why)
{
	nexus->nexus_backoff_ms = nexus->nexus_backoff_ms ? MIN_OF(nexus->nexus_backoff_ms * 2,
								   (uint32_t)BACKOFF_MAX_MS)
							  : BACKOFF_FIRST_MS;
	nexus->backoff_until_ms = pr->now_ms + nexus->nexus_backoff_ms;
	if (!why)
		return;
	nexus->registration = DSM_REGISTRATION_REFUSED;
	nexus->confirmed = false;
	nexus->guess = GUESS_NONE;
	snprintf(nexus->reason, sizeof(nexus->reason), "%s", why);
}

void reservation_reset_nexuses(struct dsm_reservation *pr, enum dsm_registration registration)
{
	pr->earlier_port = 0;
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		nexus->registration = registration;
		nexus->confirmed = false;
		nexus->has_old_key = false;
		nexus->on_earlier_port = false;
		nexus->key_seen = false;
		nexus->had_key = false;
		nexus->listing = LISTING_NONE;
		nexus->conflicts = 0;
		nexus->guess = GUESS_NONE;
		nexus->backoff_until_ms = 0;
		nexus->nexus_backoff_ms = 0;
	}
}

/* ---- registering ---- */

/* Prefer READ FULL STATUS for finding a nexus's key, because it changes nothing. */
static bool should_read_status(const struct dsm_reservation *pr,
			       const struct dsm_reservation_nexus *nexus)
{
	const struct reservation_observed *facts = &pr->observed;

	return nexus->registration == DSM_REGISTRATION_UNKNOWN && nexus->guess == GUESS_NONE &&
	       nexus->path.initiator && (facts->truncated || facts->own + facts->old > 0) &&
	       !facts->status_fresh && pr->support.status != SUPPORT_NO;
}

bool reservation_step_registers(enum reservation_step step)
{
	return step == STEP_REGISTER || step == STEP_REGISTER_SPARE || step == STEP_REGISTER_ANY;
}

/* An inherited registration may be the last one of a disconnected member, which would be fenced. */
static bool may_replace_key(const struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	const struct dsm_reservation_request *params = &pr->cur_request.params;
	const bool is_requested = params->op == DSM_RESERVATION_UNFENCE ||
				  (params->op == DSM_RESERVATION_JOIN && params->force);
	bool may_be_last = false;

	for (size_t i = 0; i < MIN_OF(facts->peer_node_count, ARRAY_SIZE(facts->peer_nodes)); i++)
		may_be_last |= pr->config->inherits_keys && facts->peer_registrations[i] == 1;
	return pr->cur_request.running && is_requested && (!may_be_last || params->force);
}

static enum reservation_step register_step(const struct dsm_reservation *pr,
					   struct dsm_reservation_nexus *nexus)
{
	if (nexus->has_old_key)
		return STEP_REGISTER_OLD;
	if (should_read_status(pr, nexus))
		return STEP_STATUS;
	if (nexus->listing == LISTING_UNTESTED)
		return STEP_CHECK_LISTED;
	if (nexus->guess == GUESS_OLD && pr->record.old_key == 0)
		nexus->guess = GUESS_SPARE;
	if (nexus->guess >= GUESS_SPARE + reservation_count_spares(&pr->observed))
		nexus->guess = GUESS_OTHER;
	switch ((enum reservation_guess)nexus->guess) {
	case GUESS_NONE:
		return STEP_REGISTER;
	case GUESS_OWN:
		return STEP_REGISTER_SAME;
	case GUESS_OLD:
		return STEP_REGISTER_OLD;
	case GUESS_OTHER:
		return may_replace_key(pr) ? STEP_REGISTER_ANY : STEP_NONE;
	case GUESS_SPARE:
		break;
	}
	return STEP_REGISTER_SPARE;
}

/*
 * Without an older path that works, only the arbiter can exclude a concurrent fence. Returns true
 * if the record must be stored first.
 */
static bool prepare_registration(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus)
{
	const bool has_lost_key = nexus->conflicts > 0 || nexus->listing == LISTING_REFUTED;
	bool has_working_path = false;

	for (size_t i = 0; i < pr->nexus_count; i++)
		has_working_path |= pr->nexuses[i].confirmed;
	if (has_lost_key && !has_working_path && pr->record.use == DSM_USE_OPEN)
		reservation_close(pr);
	nexus->listing = LISTING_NONE;
	return reservation_note_unconfirmed(pr, nexus) || pr->record_dirty;
}

bool reservation_register_next(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];
		enum reservation_step step;

		if (!reservation_ready(pr, nexus) || has_own_key(nexus))
			continue;
		if (nexus->registration == DSM_REGISTRATION_REFUSED)
			nexus->registration = DSM_REGISTRATION_UNKNOWN;
		step = register_step(pr, nexus);
		if (step == STEP_NONE) {
			reservation_backoff(
				pr, nexus,
				"registered with another key; `pathctl pr unfence` replaces it");
			continue;
		}
		if (!reservation_step_registers(step) || !prepare_registration(pr, nexus))
			reservation_send(pr, step, nexus);
		return true;
	}
	return false;
}

bool reservation_unregister_next(struct dsm_reservation *pr, bool only_unconfirmed)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (!reservation_ready(pr, nexus) || nexus->registration == DSM_REGISTRATION_NO ||
		    (only_unconfirmed && !nexus->register_pending &&
		     nexus->unconfirmed_regs + nexus->earlier_unconfirmed_regs + pr->inherited ==
			     0))
			continue;
		reservation_send(pr,
				 only_unconfirmed && reservation_is_held(pr) ? STEP_VACATE
									     : STEP_UNREGISTER,
				 nexus);
		return true;
	}
	return false;
}

bool reservation_has_registered(const struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].path.nexus != 0 &&
		    pr->nexuses[i].registration != DSM_REGISTRATION_NO)
			return true;
	return false;
}

/* ---- removing stale registrations ---- */

/*
 * One PREEMPT of our key removes the registrations of vanished nexuses. It needs a registered path.
 */
bool reservation_sweep(struct dsm_reservation *pr, uint32_t registrations)
{
	struct dsm_reservation_nexus *through = reservation_pick_nexus(pr, true);
	uint32_t reachable = 0;

	if (pr->swept || !through || through->registration != DSM_REGISTRATION_YES)
		return false;
	for (size_t i = 0; i < pr->nexus_count; i++)
		reachable += reservation_ready(pr, &pr->nexuses[i]) &&
			     pr->nexuses[i].registration == DSM_REGISTRATION_YES;
	if (pr->record.old_key == 0 && registrations <= reachable)
		return false;
	pr->swept = true;
	reservation_send(pr, STEP_SWEEP, through);
	return true;
}

struct dsm_reservation_nexus *reservation_prepare_move(struct dsm_reservation *pr)
{
	struct dsm_reservation_nexus *mover = reservation_pick_nexus(pr, true);

	if (!mover || pr->move_path_id == mover->path.id)
		return mover;
	pr->move_path_id = mover->path.id;
	pr->pause_until_ms = pr->now_ms + MOVE_DELAY_MS;
	return NULL;
}

/*
 * SPC-4, "Preempting", preserves the sender if it preempts a single holder. Under an
 * all-registrants reservation, a target may unregister it too, which would fence this node.
 */
bool reservation_can_preempt_own_key(const struct dsm_reservation *pr)
{
	const struct scsi_pr_reservation *present = &pr->observed.reservation;

	if (pr->support.move == SUPPORT_NO)
		return false;
	if (pr->config->preempt_keeps_sender)
		return true;
	if (scsi_pr_type_all_hold(present->type))
		return pr->config->preempt_keeps_holder;
	return present->type != SCSI_PR_TYPE_NONE && present->key == pr->record.key;
}

bool reservation_has_stale_keys(const struct dsm_reservation *pr)
{
	return pr->replaces_node || pr->observed.own > pr->nexus_count + STALE_REGISTRATIONS_MAX;
}

bool reservation_sweep_stale(struct dsm_reservation *pr)
{
	struct dsm_reservation_nexus *mover;

	if (pr->cur_request.running || pr->suspect)
		return false;
	if (!reservation_has_stale_keys(pr) || !reservation_may_attempt(pr, GOAL_MOVE) ||
	    !reservation_can_preempt_own_key(pr)) {
		pr->move_path_id = 0;
		return false;
	}
	mover = reservation_prepare_move(pr);
	if (mover)
		reservation_send(pr, STEP_MOVE, mover);
	return true;
}
