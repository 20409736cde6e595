/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Handover of a reservation when its holder leaves. A reservation of type 5 or 6 is released when
 * its single holder unregisters. Until another node reserves the LUN again, any node could write,
 * including a fenced one. So the holder replaces its key with the vacant key (node ID 0, which no
 * node has). A registered node that sees the vacant key preempts it, which transfers the
 * reservation without a gap. A holder that appears to be the only node does this too, because
 * another node may have joined since it read the keys.
 */
#include "base/array.h"

#include "pathd/reservation-key.h"

#include "internal.h"

#define POLL_MS 1000U
#define HANDOVER_MS 15000U /* pathd's limit on how long a leaving node waits */

uint64_t reservation_vacant_key(uint64_t key)
{
	return reservation_key(reservation_key_cluster(key), 0);
}

static bool has_one_holder(const struct scsi_pr_reservation *reservation)
{
	return scsi_pr_type_shared(reservation->type) && !scsi_pr_type_all_hold(reservation->type);
}

bool reservation_is_held(const struct dsm_reservation *pr)
{
	const struct scsi_pr_reservation *present = &pr->observed.reservation;

	return has_one_holder(present) && present->key == pr->record.key;
}

bool reservation_is_vacant(const struct dsm_reservation *pr)
{
	const struct scsi_pr_reservation *present = &pr->observed.reservation;

	return has_one_holder(present) && present->key == reservation_vacant_key(pr->record.key);
}

/* Return the nexus with this number, or NULL if it is gone or in backoff. */
static struct dsm_reservation_nexus *find_ready(struct dsm_reservation *pr, uint32_t number)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (number != 0 && pr->nexuses[i].path.nexus == number &&
		    reservation_ready(pr, &pr->nexuses[i]))
			return &pr->nexuses[i];
	return NULL;
}

/* If the LUN does not report which path has our key, find out by re-registering it on each. */
static bool find_registered_path(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (nexus->registration != DSM_REGISTRATION_UNKNOWN || nexus->guess > GUESS_OWN ||
		    !reservation_ready(pr, nexus))
			continue;
		reservation_send(pr, STEP_REGISTER_SAME, nexus);
		return true;
	}
	return false;
}

bool reservation_hand_over(struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	/* A truncated list may hide further registrations of our key. */
	const bool several = facts->truncated ? !pr->swept : facts->own > 1;
	struct dsm_reservation_nexus *through = reservation_pick_nexus(pr, true);

	if (!reservation_is_held(pr))
		return false;
	if (!through && pr->support.status != SUPPORT_NO && !facts->status_fresh) {
		through = reservation_pick_nexus(pr, false);
		if (through)
			reservation_send(pr, STEP_STATUS, through);
		return through;
	}
	if (!through)
		return find_registered_path(pr);
	/* The holding path is unknown. Preempt our own key, so that only one path has it. */
	if (several && !pr->swept) {
		pr->swept = true;
		reservation_send(pr, STEP_MOVE, through);
		return true;
	}
	if (several) /* registrations that came later: the holder is the path chosen above */
		through = find_ready(pr, pr->held_on);
	if (through)
		reservation_send(pr, STEP_VACATE, through);
	return through;
}

bool reservation_clean_up(struct dsm_reservation *pr)
{
	struct dsm_reservation_nexus *vacated = find_ready(pr, pr->vacant_on);

	if (!vacated || reservation_is_vacant(pr))
		return false;
	pr->vacant_on = 0;
	reservation_send(pr, STEP_UNREGISTER_VACANT, vacated);
	return true;
}

bool reservation_withdraw(struct dsm_reservation *pr)
{
	return reservation_clean_up(pr) ||
	       (pr->observed.own > 0 && reservation_unregister_next(pr, true));
}

void reservation_on_vacated(struct dsm_reservation *pr, const struct dsm_reservation_nexus *nexus)
{
	pr->vacant_on = nexus->path.nexus;
	pr->vacant_until_ms = pr->now_ms +
			      MIN_OF(2 * pr->config->check_interval_ms + POLL_MS, HANDOVER_MS);
}

bool reservation_awaits_holder(struct dsm_reservation *pr)
{
	struct dsm_reservation_nexus *vacated = find_ready(pr, pr->vacant_on);
	const bool vacant = pr->observed.vacant > 0 || reservation_is_vacant(pr);

	if (pr->vacant_on == 0)
		return false;
	/* Any remaining registration of our key belongs to a node with a duplicate ID. */
	if (vacant &&
	    (pr->observed.peer_node_count + pr->observed.own > 0 || pr->observed.truncated)) {
		if (pr->now_ms < pr->vacant_until_ms)
			return true;
		/* the peers are down, and will find the key when they return */
		pr->vacant_on = 0;
		return false;
	}
	pr->vacant_on = 0;
	if (vacant && vacated)
		reservation_send(pr, STEP_UNREGISTER_VACANT, vacated);
	return vacant && vacated;
}

uint32_t reservation_count_abandoned(const struct dsm_reservation *pr)
{
	return pr->observed.peer_node_count == 0 && !pr->observed.truncated ? pr->observed.vacant
									    : 0;
}

bool reservation_abandon_next(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count && reservation_count_abandoned(pr) > 0; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (nexus->registration != DSM_REGISTRATION_UNKNOWN ||
		    !reservation_ready(pr, nexus))
			continue;
		reservation_send(pr, STEP_UNREGISTER_VACANT, nexus);
		return true;
	}
	return false;
}

bool reservation_poll_holder(struct dsm_reservation *pr)
{
	if (pr->step != STEP_NONE || pr->now_ms < pr->read_ms + POLL_MS)
		return false;
	reservation_invalidate(pr);
	return true;
}
