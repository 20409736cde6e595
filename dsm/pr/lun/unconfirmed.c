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

#include "internal.h"

#define UNCOUNTED_MAX 2 /* some LUNs do not increment PRGENERATION for a re-registration */

void reservation_confirm_all(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		nexus->on_earlier_port |=
			nexus->unconfirmed_regs + nexus->earlier_unconfirmed_regs > 0 &&
			nexus->registration == DSM_REGISTRATION_YES;
		nexus->key_seen = false;
		nexus->unconfirmed_regs = 0;
		nexus->earlier_unconfirmed_regs = 0;
	}
	pr->unconfirmed_removed = 0;
	pr->inherited = 0;
	pr->new_registrations = 0;
	pr->offset_changed = pr->key_went_missing = false;
}

void reservation_confirm_completed(struct dsm_reservation *pr)
{
	/* For removed paths and previous daemons, it is unknown whether a REGISTER is pending. */
	if (pr->unconfirmed_removed + pr->inherited == 0 && !reservation_register_pending(pr))
		reservation_confirm_all(pr);
}

uint32_t reservation_count_unconfirmed(const struct dsm_reservation *pr)
{
	uint32_t unconfirmed = pr->unconfirmed_removed + pr->inherited;

	for (size_t i = 0; i < pr->nexus_count; i++)
		unconfirmed += pr->nexuses[i].unconfirmed_regs +
			       pr->nexuses[i].earlier_unconfirmed_regs;
	return unconfirmed;
}

/* Count the pending REGISTERs, which may be executed at any time, even after a fence. */
static uint32_t count_pending(const struct dsm_reservation *pr)
{
	uint32_t late = 0;

	for (size_t i = 0; i < pr->nexus_count; i++)
		late += pr->nexuses[i].register_pending &&
			pr->nexuses[i].unconfirmed_regs + pr->nexuses[i].earlier_unconfirmed_regs ==
				0;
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

/* Choose an earlier port other than @except. Prefer the current one, which saves a disk write. */
static uint64_t find_earlier_port(const struct dsm_reservation *pr, uint64_t except)
{
	if (except == 0)
		return 0;
	if (pr->record.earlier_port != 0 && pr->record.earlier_port != except)
		return pr->record.earlier_port;
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].on_earlier_port && port_of(&pr->nexuses[i].path) != except)
			return port_of(&pr->nexuses[i].path);
	return pr->earlier_port == except ? 0 : pr->earlier_port;
}

void reservation_set_earlier_port(struct dsm_reservation *pr,
				  const struct scsi_pr_registration *registration)
{
	if (registration->has_isid && !registration->all_target_ports)
		pr->earlier_port = port_number(registration->isid, registration->relative_port);
}

bool reservation_is_earlier_port(const struct dsm_reservation *pr,
				 const struct scsi_pr_registration *registration)
{
	const uint64_t earlier_port = pr->inherited > 0 ? pr->record.earlier_port
							: pr->earlier_port;

	return registration->has_isid && !registration->all_target_ports &&
	       port_number(registration->isid, registration->relative_port) == earlier_port;
}

/*
 * Without this record, a daemon that restarts before the next read would take the new key for an
 * old one.
 */
bool reservation_note_unconfirmed(struct dsm_reservation *pr, struct dsm_reservation_nexus *nexus)
{
	const uint32_t unconfirmed = reservation_count_unconfirmed(pr);
	const uint64_t earlier_port = find_earlier_port(pr, port_of(&nexus->path));

	nexus->on_earlier_port = false;
	if (pr->earlier_port == port_of(&nexus->path))
		pr->earlier_port = 0;
	if (!pr->record.confirmed ||
	    (pr->record.unconfirmed > unconfirmed && pr->record.earlier_port == earlier_port))
		return false;
	pr->record.unconfirmed = MAX_OF(pr->record.unconfirmed, unconfirmed + 1);
	pr->record.earlier_port = earlier_port;
	pr->record.confirmed_offset = pr->confirmed_offset;
	pr->record_dirty = true;
	return true;
}

bool reservation_clear_unconfirmed(struct dsm_reservation *pr)
{
	if (pr->record.unconfirmed == 0 || reservation_count_unconfirmed(pr) > 0)
		return false;
	pr->record.unconfirmed = 0;
	pr->record_dirty = true;
	return true;
}

bool reservation_register_pending(const struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].register_pending)
			return true;
	return false;
}

uint32_t reservation_count_seen(const struct dsm_reservation *pr)
{
	uint32_t shown = 0;

	for (size_t i = 0; i < pr->nexus_count; i++)
		shown += pr->nexuses[i].key_seen;
	return shown;
}

bool reservation_seen_key_missing(const struct dsm_reservation *pr)
{
	const bool complete = pr->observed.status_fresh && pr->observed.status_complete;

	/* A path whose port is unknown is never found in the list. */
	for (size_t i = 0; i < pr->nexus_count && complete; i++)
		if (pr->nexuses[i].key_seen && !pr->nexuses[i].listed &&
		    port_of(&pr->nexuses[i].path) != 0)
			return true;
	return false;
}

bool reservation_new_key_missing(const struct dsm_reservation *pr)
{
	uint32_t late = 0;

	for (size_t i = 0; i < pr->nexus_count; i++)
		late += pr->nexuses[i].register_pending;
	return pr->key_went_missing &&
	       (pr->offset_changed || reservation_gen_offset(pr) != pr->confirmed_offset) &&
	       pr->observed.own + pr->observed.old < pr->new_registrations + late;
}

bool reservation_status_lacks_key(const struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;

	return facts->status_fresh && facts->local_entries == 0 &&
	       (facts->duplicate_id || facts->status_complete);
}

bool reservation_only_pending_keys(const struct dsm_reservation *pr)
{
	uint32_t late = 0;

	for (size_t i = 0; i < pr->nexus_count; i++) {
		const struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (pr->observed.status_fresh && nexus->listed && !nexus->register_pending)
			return false;
		late += nexus->register_pending;
	}
	return pr->observed.own + pr->observed.old <= late;
}

uint32_t reservation_count_registered(const struct dsm_reservation *pr)
{
	uint32_t sure = 0;

	for (size_t i = 0; i < pr->nexus_count; i++)
		sure += pr->nexuses[i].path.nexus != 0 && !pr->nexuses[i].has_old_key &&
			pr->nexuses[i].registration == DSM_REGISTRATION_YES;
	return sure;
}

uint32_t reservation_gen_offset(const struct dsm_reservation *pr)
{
	return pr->observed.generation - pr->observed.total + pr->reregistrations;
}

void reservation_note_reregister(struct dsm_reservation *pr)
{
	pr->reregistrations++;
	pr->expected_offset++;
}

/* Whether the unconfirmed and pending registrations could account for all entries of our key. */
static bool may_all_be_new(const struct dsm_reservation *pr)
{
	return pr->observed.own + pr->observed.old <=
	       reservation_count_unconfirmed(pr) + count_pending(pr);
}

/*
 * A truncated list may omit our key; then an unchanged generation offset is the only evidence for
 * it. If the LUN supports READ FULL STATUS, use that instead of counting, because other nodes can
 * register several ports with one command, and a node with a duplicate ID has the same key.
 */
bool reservation_may_be_fenced(const struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	const uint32_t unconfirmed = reservation_count_unconfirmed(pr);
	const uint32_t uncounted = pr->confirmed_offset - reservation_gen_offset(pr);
	/* If the list is truncated, a missing reservation shows that the LUN lost all keys. */
	const bool keys_lost = facts->truncated && unconfirmed > 0 &&
			       pr->record.type != SCSI_PR_TYPE_NONE &&
			       facts->reservation.type == SCSI_PR_TYPE_NONE;
	const bool disturbed = pr->restarted || pr->preempt_reported || keys_lost ||
			       uncounted >
				       (facts->truncated || unconfirmed == 0 ? UNCOUNTED_MAX : 0);

	if (!pr->record.confirmed || (unconfirmed + count_pending(pr) == 0 && !facts->truncated))
		return false;
	return pr->support.status == SUPPORT_YES && unconfirmed > 0
		       ? may_all_be_new(pr) || disturbed
		       : may_all_be_new(pr) && disturbed;
}

/* Test a path that was registered earlier. Returns true if the test was sent or must wait. */
static bool test_earlier_path(struct dsm_reservation *pr)
{
	bool waits = false;

	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (nexus->path.nexus == 0 || nexus->registration == DSM_REGISTRATION_NO ||
		    nexus->unconfirmed_regs + nexus->earlier_unconfirmed_regs > 0 ||
		    nexus->register_pending || nexus->has_old_key)
			continue;
		if (reservation_ready(pr, nexus)) {
			reservation_send(pr, STEP_CHECK_FENCED, nexus);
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
bool reservation_test_unlisted(struct dsm_reservation *pr)
{
	if (!pr->preempt_reported || !pr->observed.status_fresh || !pr->observed.status_complete)
		return false;
	/* The test proves nothing if a new registration may apply to all ports of this node. */
	if (pr->observed.own_earlier == 0 && may_all_be_new(pr) && reservation_may_be_fenced(pr))
		return false;
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (!nexus->confirmed || nexus->has_old_key || nexus->listed)
			continue;
		if (reservation_ready(pr, nexus))
			reservation_send(pr, STEP_CHECK_FENCED, nexus);
		return true;
	}
	return false;
}

/* A new registration may apply to all ports of this node, and would then pass the test too. */
bool reservation_test_surviving_key(struct dsm_reservation *pr)
{
	const bool has_only_old_keys = pr->record.confirmed &&
				       reservation_count_unconfirmed(pr) + count_pending(pr) == 0;

	return pr->support.status == SUPPORT_NO && has_only_old_keys && test_earlier_path(pr);
}

static bool conclude_not_fenced(struct dsm_reservation *pr)
{
	reservation_confirm_all(pr);
	reservation_set_baseline(pr);
	return true;
}

bool reservation_check_fenced(struct dsm_reservation *pr)
{
	struct dsm_reservation_nexus *reader = reservation_pick_nexus(pr, false);
	/* with a duplicate node ID, counting our key is meaningless */
	const bool duplicate_id = pr->observed.status_fresh && pr->observed.duplicate_id;
	bool held;

	if (pr->support.status != SUPPORT_NO && !pr->observed.status_fresh) {
		reservation_send(pr, STEP_STATUS, reader);
		return false;
	}
	if (pr->observed.status_fresh &&
	    (pr->observed.own_earlier > 0 ||
	     (!pr->observed.status_complete && !may_all_be_new(pr) && !duplicate_id)))
		return conclude_not_fenced(pr);
	/*
	 * If a key applies to all ports of a node, a new registration makes an old path pass too.
	 */
	if (pr->inherited == 0 && !duplicate_id &&
	    (pr->observed.truncated ||
	     pr->observed.own + pr->observed.old > pr->new_registrations) &&
	    test_earlier_path(pr))
		return false;
	held = pr->observed.truncated && !pr->observed.status_fresh && reservation_is_held(pr);
	/*
	 * The new registrations are unknown. Removing all would release a reservation that other
	 * nodes may rely on.
	 */
	if (held && pr->inherited > 0 && !pr->preempt_reported)
		return conclude_not_fenced(pr);
	if (reservation_unregister_next(pr, true))
		return false;
	/* All new registrations are gone, so the holder is older and was not preempted. */
	if (held)
		return !reservation_clean_up(pr) && conclude_not_fenced(pr);
	reservation_fenced(pr);
	return true;
}

void reservation_set_baseline(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		/* The pending REGISTER has been executed, and before any fence. */
		nexus->register_pending &= nexus->registration != DSM_REGISTRATION_YES &&
					   !(pr->observed.status_fresh && nexus->listed);
	}
	pr->offset_changed |= pr->confirmed_offset != reservation_gen_offset(pr);
	pr->confirmed_offset = reservation_gen_offset(pr);
	pr->preempt_reported = false;
	pr->restarted = false;
	pr->signs = 0;
	/*
	 * The target restarted and preserved the keys. Store the new generation, so that a later
	 * fence is not mistaken for a loss of all keys.
	 */
	if (pr->record.confirmed &&
	    reservation_is_before(pr->observed.generation, pr->record.generation)) {
		pr->record.generation = pr->observed.generation;
		pr->record_dirty = true;
	}
	if (pr->record.use != DSM_USE_UNFENCED && pr->record.use != DSM_USE_RETURNING)
		return;
	pr->record.use = DSM_USE_CLOSED;
	pr->record_dirty = true;
}
