/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Duplicate node ID detection. A node that returns and finds its key on the LUN must check that the
 * key is still its own: it may have been fenced, and replaced by another host with the same ID.
 */
#include "reservation-internal.h"

/*
 * Whether our key now belongs to another host. If both hosts are registered, this host's
 * registration may predate the replacement, unless only the daemon was restarted. Without READ FULL
 * STATUS there is no evidence, because other nodes may be fenced or leave at any time.
 */
static bool key_is_another_hosts(const struct dsm_reservation *pr)
{
	return pr->observed.status_fresh && pr->observed.duplicate_id &&
	       (pr->observed.local_entries == 0 || !reservation_is_this_boot(pr));
}

bool reservation_check_duplicate_id(struct dsm_reservation *pr, bool *again)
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

	*again = false;
	if ((pr->own_key_verified && no_key_removed && !replaced) || pr->any_lun ||
	    reservation_has_arbiter(pr) || !pr->record.confirmed ||
	    pr->observed.own + pr->observed.old == 0)
		return false;
	if (pr->support.status != SUPPORT_NO && !pr->observed.status_fresh) {
		reservation_send(pr, STEP_STATUS, reservation_pick_nexus(pr, false));
		return true;
	}
	/* Our key was removed since READ KEYS, or READ FULL STATUS omits it. Count once more. */
	if (pr->observed.status_fresh && pr->observed.status_complete &&
	    pr->observed.status_entries == 0 && !pr->keys_reread) {
		pr->keys_reread = true;
		pr->observed.keys_fresh = false;
		*again = true;
		return true;
	}
	pr->keys_reread = false;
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
