/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Fencing: preempt another node's key and terminate its outstanding commands. */
#include <errno.h>

#include "reservation-internal.h"

#define ENDS_MAX 4 /* limit on failed resets or flushes; each tries another path if possible */

/*
 * The peer key is gone; make sure that the peer's commands have finished too. They have if this
 * node removed the key with PREEMPT AND ABORT. If another node removed it, that node may have
 * failed before terminating them. With ->checks_at_execution, the remaining commands are in the
 * backing device's queue, and a completed flush shows that this queue is making progress.
 */
static bool is_out(struct dsm_reservation *unit, struct dsm_reservation_nexus *through)
{
	const struct dsm_reservation_config *config = unit->config;
	const struct reservation_errand *errand = &unit->errand;

	if (errand->order.verb == DSM_RESERVATION_PREEMPT || errand->ended ||
	    (config->abort == DSM_RESERVATION_ABORT_NONE && !config->checks_late))
		return true;
	if (errand->failed_ends >= ENDS_MAX)
		reservation_end(unit, -EIO, "its key is gone, but perhaps not its commands: %s",
				config->checks_late ? "the unit did not flush"
						    : "the unit refused a reset");
	else
		reservation_send_change(unit, config->checks_late ? STEP_FLUSH : STEP_RESET,
					through);
	return false;
}

static enum reservation_step preempt_step(struct dsm_reservation *unit)
{
	if (unit->errand.order.verb == DSM_RESERVATION_PREEMPT || unit->config->checks_late)
		return STEP_PREEMPT;
	if (unit->support.abort != SUPPORT_NO)
		return STEP_PREEMPT_AND_ABORT;
	return unit->config->abort == DSM_RESERVATION_ABORT_REQUIRE ? STEP_NONE : STEP_PREEMPT;
}

static void send_preempt(struct dsm_reservation *unit, struct dsm_reservation_nexus *through)
{
	const enum reservation_step step = preempt_step(unit);

	if (step == STEP_NONE)
		reservation_end(unit, -EOPNOTSUPP,
				"the unit has no PREEMPT AND ABORT, and abort=require");
	else
		reservation_send_change(unit, step, through);
}

static struct dsm_reservation_nexus *find_refused(struct dsm_reservation *unit)
{
	for (size_t i = 0; i < unit->nexus_count; i++)
		if (unit->errand.refused_on != 0 &&
		    unit->nexuses[i].path.nexus == unit->errand.refused_on)
			return &unit->nexuses[i];
	return NULL;
}

/*
 * The peer key may exist although it is not listed: lists can be truncated, and some LUNs hide the
 * keys of disconnected nodes. So send a PREEMPT anyway. It gets a conflict if the peer key does not
 * exist, but also if our own key is gone, so our key must then be verified.
 */
static bool is_absent(struct dsm_reservation *unit, struct dsm_reservation_nexus *through)
{
	struct dsm_reservation_nexus *refused = find_refused(unit);

	if (unit->errand.absent)
		return true;
	if (!refused)
		send_preempt(unit, through);
	else if (!reservation_ready(unit, refused))
		return false;
	else if (unit->support.status != SUPPORT_NO && !unit->facts.status_fresh)
		reservation_send(unit, STEP_STATUS, refused);
	else if (unit->facts.status_fresh && refused->listed)
		unit->errand.absent = true;
	else
		reservation_send(unit, STEP_PROOF, refused);
	return unit->errand.absent;
}

static void end_preempt(struct dsm_reservation *unit, const char *victim)
{
	const struct reservation_errand *errand = &unit->errand;
	const bool certain =
		errand->order.force || errand->order.verb == DSM_RESERVATION_PREEMPT;

	/* The peer may still write with a key from before the cluster ID changed. */
	if (unit->facts.disguised && !certain)
		reservation_end(unit, -ENODATA,
				"%s has no key, but one with its node id has another cluster id: "
				"`pathctl pr rekey` on every node", victim);
	else if (!certain && reservation_may_hide(unit, errand->order.key))
		reservation_end(unit, -ENODATA,
				"%s has no key that can be seen, but may have one again when it "
				"comes back: --force if it is off", victim);
	else
		reservation_end(unit, 0, "%s has no key%s", victim, errand->met ? " any more" : "");
}

bool reservation_preempt(struct dsm_reservation *unit)
{
	struct dsm_reservation_nexus *through = reservation_reader(unit, true);
	char victim[32];

	if (!through)
		return false;
	reservation_describe(unit, unit->errand.order.key, victim);
	if (unit->errand.order.key == unit->record.key) {
		reservation_end(unit, -EBADE,
				"this node still has that key here: `pathctl pr rekey` first");
		return false;
	}
	if (unit->errand.order.verb == DSM_RESERVATION_FENCE &&
	    unit->facts.reservation.type == SCSI_PR_TYPE_NONE) {
		reservation_end(unit, -EBADE,
				"no reservation keeps %s out: `pathctl pr reserve` first", victim);
		return false;
	}
	if (!unit->record.fenced_peer) {
		unit->record.fenced_peer = true;
		unit->unstored = true;
		return true;
	}
	if (unit->errand.order.in_turn) {
		unit->errand.ready = true;
		return false;
	}
	unit->errand.met |= unit->facts.victim > 0;
	if (unit->facts.victim > 0)
		send_preempt(unit, through);
	else if (is_absent(unit, through) && is_out(unit, through))
		end_preempt(unit, victim);
	return false;
}

bool reservation_preempt_split(struct dsm_reservation *unit)
{
	const enum dsm_reservation_verb verb = unit->errand.order.verb;
	struct dsm_reservation_nexus *through = reservation_group_with_victim(unit);

	if (through && unit->errand.order.in_turn)
		unit->errand.ready = true;
	else if (through && (verb == DSM_RESERVATION_FENCE || verb == DSM_RESERVATION_PREEMPT))
		send_preempt(unit, through);
	else
		reservation_end(unit, -EOPNOTSUPP, "%s", unit->reason);
	return false;
}
