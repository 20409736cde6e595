/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Duplicate node ID detection. A node that returns and finds its key on the LUN must check that the
 * key is still its own: it may have been fenced, and replaced by another host with the same ID.
 */
#include "internal.h"

/*
 * Whether our key now belongs to another host. If both hosts are registered, this host's
 * registration may predate the replacement, unless only the daemon was restarted.
 */
static bool key_is_another_hosts(const struct dsm_reservation *pr)
{
	return pr->observed.status_fresh && pr->observed.duplicate_id &&
	       (pr->observed.local_entries == 0 || !reservation_is_this_boot(pr));
}

/*
 * Without READ FULL STATUS, a rebooted node knows that the key is its own only if no key has been
 * removed since it last read them, or if one of its paths still has the key.
 */
static bool lacks_evidence(const struct dsm_reservation *pr)
{
	return pr->support.status == SUPPORT_NO && !reservation_is_this_boot(pr) &&
	       reservation_count_registered(pr) == 0 &&
	       reservation_gen_offset(pr) != pr->record.confirmed_offset;
}

/*
 * If the arbiter has restarted while this node was off, a forced fence may have missed our hidden
 * key. That leaves no trace: once the keys are back, PRGENERATION can have its old value.
 */
static bool may_have_missed_fence(const struct dsm_reservation *pr)
{
	return pr->config->role == DSM_ROLE_ARBITER && pr->config->hides_aptpl_keys &&
	       reservation_uses_aptpl(pr) && !reservation_is_this_boot(pr);
}

/* Returns false if no path is left to test. An unconfirmed key may date from after a fence. */
static bool test_next_path(struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count && pr->inherited == 0; i++) {
		struct dsm_reservation_nexus *nexus = &pr->nexuses[i];

		if (nexus->registration == DSM_REGISTRATION_UNKNOWN &&
		    reservation_ready(pr, nexus)) {
			reservation_send(pr, STEP_CHECK_FENCED, nexus);
			return true;
		}
	}
	return false;
}

/* The old boot ID stays, and the key counts as unconfirmed, so that an unfence needs no force. */
static void await_unfence(struct dsm_reservation *pr)
{
	pr->record.intent = DSM_RESERVATION_FENCED;
	pr->record.unconfirmed = 1;
	pr->record_dirty = true;
}

bool reservation_note_offset(struct dsm_reservation *pr)
{
	struct dsm_reservation_record *record = &pr->record;

	if (!record->confirmed || record->unconfirmed > 0 || reservation_has_arbiter(pr) ||
	    record->confirmed_offset == pr->confirmed_offset || pr->support.status == SUPPORT_YES)
		return false;
	record->confirmed_offset = pr->confirmed_offset;
	pr->record_dirty = true;
	return true;
}

static bool is_own_key_still_verified(const struct dsm_reservation *pr)
{
	const bool no_key_removed = pr->support.status != SUPPORT_YES ||
				    (!pr->preempt_reported &&
				     reservation_gen_offset(pr) == pr->confirmed_offset);
	/*
	 * The generation offset can look unchanged if another node registers several ports in one
	 * command.
	 */
	const bool replaced = pr->observed.status_fresh && pr->observed.status_complete &&
			      pr->observed.duplicate_id && pr->observed.local_entries == 0;

	return pr->own_key_verified && no_key_removed && !replaced;
}

static bool needs_duplicate_id_check(const struct dsm_reservation *pr)
{
	const bool lists_own_key = pr->observed.own + pr->observed.old != 0;

	return !pr->any_lun && !reservation_has_arbiter(pr) && pr->record.confirmed &&
	       lists_own_key;
}

bool reservation_check_duplicate_id(struct dsm_reservation *pr, bool *again)
{
	*again = false;
	if (is_own_key_still_verified(pr) || !needs_duplicate_id_check(pr))
		return false;
	if (pr->support.status != SUPPORT_NO && !pr->observed.status_fresh) {
		reservation_send(pr, STEP_STATUS, reservation_pick_nexus(pr, false));
		return true;
	}
	/* Our key was removed since READ KEYS, or READ FULL STATUS omits it. Count once more. */
	if (pr->observed.status_fresh && pr->observed.status_complete &&
	    pr->observed.local_entries == 0 && !pr->observed.duplicate_id && !pr->keys_reread) {
		pr->keys_reread = true;
		pr->observed.keys_fresh = false;
		*again = true;
		return true;
	}
	pr->keys_reread = false;
	if (lacks_evidence(pr)) {
		*again = !test_next_path(pr);
		if (*again)
			await_unfence(pr);
		return true;
	}
	if (!key_is_another_hosts(pr) && may_have_missed_fence(pr)) {
		await_unfence(pr);
		*again = true;
		return true;
	}
	pr->own_key_verified = !key_is_another_hosts(pr);
	if (pr->own_key_verified)
		return false;
	*again = true;
	if (reservation_is_this_boot(pr)) /* writes from before the fence may still be queued */
		reservation_fenced(pr);
	else
		pr->record.intent = DSM_RESERVATION_DUPLICATE_ID;
	pr->record_dirty = true;
	return true;
}
