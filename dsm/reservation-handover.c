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

#include "reservation-internal.h"

#define LOOK_MS 1000U
#define HANDOVER_MS 15000U /* pathd's limit on how long a leaving node waits */

uint64_t reservation_vacant_key(uint64_t key)
{
	return reservation_key(reservation_key_cluster(key), 0);
}

static bool has_one_holder(const struct scsi_pr_reservation *reservation)
{
	return scsi_pr_type_shared(reservation->type) && !scsi_pr_type_all_hold(reservation->type);
}

bool reservation_is_held(const struct dsm_reservation *unit)
{
	const struct scsi_pr_reservation *present = &unit->facts.reservation;

	return has_one_holder(present) && present->key == unit->record.key;
}

bool reservation_is_vacant(const struct dsm_reservation *unit)
{
	const struct scsi_pr_reservation *present = &unit->facts.reservation;

	return has_one_holder(present) &&
	       present->key == reservation_vacant_key(unit->record.key);
}

/* Return the nexus with this number, or NULL if it is gone or in backoff. */
static struct dsm_reservation_nexus *find_ready(struct dsm_reservation *unit, uint32_t number)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (number != 0 && unit->nexuses[i].path.nexus == number &&
		    reservation_ready(unit, &unit->nexuses[i]))
			return &unit->nexuses[i];
	return NULL;
}

/* If the LUN does not report which path has our key, find out by re-registering it on each. */
static bool look_for_key(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (nexus->registration != DSM_REGISTRATION_UNKNOWN || nexus->guess > GUESS_OURS ||
		    !reservation_ready(unit, nexus))
			continue;
		reservation_send(unit, STEP_REGISTER_SAME, nexus);
		return true;
	}
	return false;
}

bool reservation_hand_over(struct dsm_reservation *unit)
{
	const struct reservation_facts *facts = &unit->facts;
	/* A truncated list may hide further registrations of our key. */
	const bool several = facts->cut ? !unit->swept : facts->own > 1;
	struct dsm_reservation_nexus *through = reservation_reader(unit, true);

	if (!reservation_is_held(unit))
		return false;
	if (!through && unit->support.status != SUPPORT_NO && !facts->status_fresh) {
		through = reservation_reader(unit, false);
		if (through)
			reservation_send(unit, STEP_STATUS, through);
		return through;
	}
	if (!through)
		return look_for_key(unit);
	/* The holding path is unknown. Preempt our own key, so that only one path has it. */
	if (several && !unit->swept) {
		unit->swept = true;
		reservation_send(unit, STEP_MOVE, through);
		return true;
	}
	if (several) /* registrations that came later: the holder is the path chosen above */
		through = find_ready(unit, unit->held_on);
	if (through)
		reservation_send(unit, STEP_VACATE, through);
	return through;
}

bool reservation_clean_up(struct dsm_reservation *unit)
{
	struct dsm_reservation_nexus *vacated = find_ready(unit, unit->vacant_on);

	if (!vacated || reservation_is_vacant(unit))
		return false;
	unit->vacant_on = 0;
	reservation_send(unit, STEP_ABANDON, vacated);
	return true;
}

bool reservation_withdraw(struct dsm_reservation *unit)
{
	return reservation_clean_up(unit) ||
	       (unit->facts.own > 0 && reservation_unregister_next(unit, true));
}

void reservation_on_vacated(struct dsm_reservation *unit, const struct dsm_reservation_nexus *nexus)
{
	unit->vacant_on = nexus->path.nexus;
	unit->vacant_until_ms =
		unit->now_ms + MIN_OF(2 * unit->config->check_interval_ms + LOOK_MS, HANDOVER_MS);
}

bool reservation_is_awaiting_heir(struct dsm_reservation *unit)
{
	struct dsm_reservation_nexus *vacated = find_ready(unit, unit->vacant_on);
	const bool vacant = unit->facts.vacant > 0 || reservation_is_vacant(unit);

	if (unit->vacant_on == 0)
		return false;
	/* Any remaining registration of our key belongs to a node with a duplicate ID. */
	if (vacant && (unit->facts.peers + unit->facts.own > 0 || unit->facts.cut)) {
		if (unit->now_ms < unit->vacant_until_ms)
			return true;
		/* the peers are down, and will find the key when they return */
		unit->vacant_on = 0;
		return false;
	}
	unit->vacant_on = 0;
	if (vacant && vacated)
		reservation_send(unit, STEP_ABANDON, vacated);
	return vacant && vacated;
}

uint32_t reservation_count_abandoned(const struct dsm_reservation *unit)
{
	return unit->facts.peers == 0 && !unit->facts.cut ? unit->facts.vacant : 0;
}

bool reservation_abandon_next(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count && reservation_count_abandoned(unit) > 0; i++) {
		struct dsm_reservation_nexus *nexus = &unit->nexuses[i];

		if (nexus->registration != DSM_REGISTRATION_UNKNOWN ||
		    !reservation_ready(unit, nexus))
			continue;
		reservation_send(unit, STEP_ABANDON, nexus);
		return true;
	}
	return false;
}

bool reservation_look_for_heir(struct dsm_reservation *unit)
{
	if (unit->step != STEP_NONE || unit->now_ms < unit->read_ms + LOOK_MS)
		return false;
	reservation_doubt(unit);
	return true;
}
