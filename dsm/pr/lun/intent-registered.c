/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Intent REGISTERED: keep and verify our key on every path, and the LUN's reservation. */
#include "base/array.h"

#include "internal.h"

/* Our key is gone. Determine whether this node was fenced or the LUN lost all keys. */
static bool on_no_key(struct dsm_reservation *pr)
{
	struct dsm_reservation_record *record = &pr->record;
	const bool lost = reservation_lun_lost_keys(pr);

	reservation_close(pr);
	/* fenced while the node was down: no I/O from then remains */
	if (!lost && !reservation_is_this_boot(pr)) {
		reservation_note_evidence(pr);
		record->intent = DSM_RESERVATION_FENCED;
		pr->record_dirty = true;
		return true;
	}
	if (!lost) {
		reservation_fenced(pr);
		return true;
	}
	reservation_reset_nexuses(pr, DSM_REGISTRATION_NO);
	pr->own_key_verified = false;
	record->intent = DSM_RESERVATION_LOST;
	pr->record_dirty = true;
	return true;
}

/* Enable I/O on nexuses whose key was read back after registering. True if the record changed. */
static bool confirm(struct dsm_reservation *pr)
{
	struct dsm_reservation_record *record = &pr->record;
	bool has_new = false;

	for (size_t i = 0; i < pr->nexus_count; i++)
		has_new |= pr->nexuses[i].registration == DSM_REGISTRATION_YES &&
			   !pr->nexuses[i].confirmed && reservation_group_has_key(&pr->nexuses[i]);
	if (!has_new)
		return false;
	/* Store this first. Otherwise, after a crash, a fence would look like a first join. */
	if (!record->confirmed || !reservation_is_this_boot(pr)) {
		record->confirmed = true;
		record->generation = pr->observed.generation;
		reservation_confirm_all(pr);
		reservation_change_record(pr);
		return true;
	}
	for (size_t i = 0; i < pr->nexus_count; i++)
		pr->nexuses[i].confirmed = pr->nexuses[i].registration == DSM_REGISTRATION_YES &&
					   (pr->nexuses[i].confirmed ||
					    reservation_group_has_key(&pr->nexuses[i]));
	for (size_t i = 0; i < pr->nexus_count; i++)
		pr->nexuses[i].had_key |= pr->nexuses[i].confirmed;
	reservation_confirm_all(pr);
	return false;
}

/* Our key has more registrations than this node made. Whether they belong to another node. */
static bool has_duplicate_node(const struct dsm_reservation *pr)
{
	if (reservation_has_arbiter(pr)) /* duplicate IDs are detected there */
		return false;
	if (pr->support.status != SUPPORT_NO)
		return pr->observed.duplicate_id &&
		       (!pr->record.confirmed || pr->observed.local_entries == 0);
	return pr->record.confirmed ? !reservation_uses_aptpl(pr) : pr->join == JOIN_WITHOUT_KEY;
}

/*
 * Handle a concurrent join by another cluster or a duplicate node ID: both sides read the keys
 * before either registered. A node that has already joined stays. A node that has not, or whose
 * keys the LUN has lost, unregisters. Returns true if a command was sent (*@again is false) or the
 * record changed (*@again is true).
 */
static bool withdraw_on_collision(struct dsm_reservation *pr, bool *again)
{
	struct dsm_reservation_record *record = &pr->record;
	/* Another node may have registered between READ KEYS and READ FULL STATUS. */
	const bool more = pr->observed.status_fresh
				  ? pr->observed.duplicate_id
				  : pr->observed.own > (pr->support.status == SUPPORT_NO
								? pr->new_registrations
								: reservation_count_registered(pr));

	*again = false;
	if (pr->any_lun || (record->confirmed && !reservation_lun_lost_keys(pr)))
		return false;
	if ((record->confirmed || !reservation_is_foreign(pr)) && more &&
	    !pr->observed.status_fresh && pr->support.status != SUPPORT_NO) {
		reservation_send(pr, STEP_STATUS, reservation_pick_nexus(pr, false));
		return true;
	}
	if (more && has_duplicate_node(pr) && reservation_test_surviving_key(pr))
		return true;
	if (reservation_is_foreign(pr) && !record->confirmed)
		record->intent = DSM_RESERVATION_FOREIGN;
	else if (more && has_duplicate_node(pr))
		record->intent = DSM_RESERVATION_DUPLICATE_ID;
	else
		return false;
	pr->inherited = record->unconfirmed = pr->observed.own;
	/* the rest may belong to the duplicate node */
	pr->new_registrations = MIN_OF(pr->new_registrations, reservation_count_registered(pr));
	reservation_change_record(pr);
	*again = true;
	return true;
}

/* Remove the old key after a rekey. Returns like withdraw_on_collision(). */
static bool remove_old_key(struct dsm_reservation *pr, bool *again)
{
	*again = false;
	if (pr->record.old_key == 0)
		return false;
	/* A path in backoff still writes with the old key. */
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].has_old_key && pr->nexuses[i].confirmed)
			return false;
	if (pr->observed.old == 0 && !pr->observed.truncated) {
		pr->record.old_key = 0;
		reservation_change_record(pr);
		*again = true;
		return true;
	}
	return reservation_may_attempt(pr, GOAL_NO_OLD_KEY) && reservation_sweep(pr, 0);
}

static bool request_needs_reservation(const struct reservation_request_state *request)
{
	return request->running &&
	       (request->params.op == DSM_RESERVATION_FENCE ||
		(request->params.op == DSM_RESERVATION_RESERVE && request->params.force));
}

static bool maintain_reservation(struct dsm_reservation *pr, bool *again)
{
	struct dsm_reservation_nexus *through = reservation_pick_nexus(pr, true);
	char why[REASON_SIZE];

	*again = false;
	if (!pr->record.reserves) {
		*again = !reservation_awaits_nodes(pr, why) ||
			 request_needs_reservation(&pr->cur_request);
		pr->record.reserves = *again;
		pr->record_dirty |= *again;
		/* The keys were read before the reservation, and may lack the last node to join. */
		if (*again && pr->config->role == DSM_ROLE_ARBITER)
			reservation_invalidate(pr);
		return *again;
	}
	if (reservation_is_vacant(pr))
		return reservation_attempt(pr, GOAL_TAKEOVER, STEP_PREEMPT_VACANT);
	if (pr->record.type == SCSI_PR_TYPE_NONE || !through ||
	    pr->observed.reservation.type != SCSI_PR_TYPE_NONE)
		return false;
	if (!pr->reserve_refused)
		return reservation_attempt(pr, GOAL_RESERVATION, STEP_RESERVE);
	/* Fall back to the next best type, unless the type is configured. */
	if (pr->config->type != SCSI_PR_TYPE_NONE || reservation_type(pr) == pr->record.type)
		return false;
	pr->reserve_refused = false;
	pr->record.type = reservation_type(pr);
	reservation_change_record(pr);
	*again = true;
	return true;
}

/* APTPL takes effect with the next REGISTER, which a joined node would otherwise not send. */
static bool activate_aptpl(struct dsm_reservation *pr)
{
	return reservation_uses_aptpl(pr) && !pr->support.aptpl_active &&
	       reservation_attempt(pr, GOAL_APTPL, STEP_CHECK_OWN_KEY);
}

static bool on_joined(struct dsm_reservation *pr)
{
	const struct scsi_pr_reservation *reservation = &pr->observed.reservation;
	size_t confirmed = 0;
	char why[REASON_SIZE] = "";
	bool again;

	for (size_t i = 0; i < pr->nexus_count; i++)
		confirmed += pr->nexuses[i].confirmed;
	if (pr->split) {
		reservation_enter(
			pr, DSM_RESERVATION_STATE_SPLIT,
			"the paths to the LUN report different keys or reservations, so fencing is "
			"not reliable");
		return reservation_on_stable(pr);
	}
	if (confirmed == 0) {
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINING,
				  "this node's key is not registered on any path yet");
		return reservation_on_stable(pr);
	}
	if (remove_old_key(pr, &again) || maintain_reservation(pr, &again))
		return again;
	if (reservation_sweep_stale(pr) || activate_aptpl(pr))
		return false;
	if (reservation_is_closed(pr))
		return reservation_on_closed(pr);
	reservation_awaits_nodes(pr, why);
	if (reservation->type != SCSI_PR_TYPE_NONE && !scsi_pr_type_shared(reservation->type))
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINED,
				  "the LUN is reserved as %s by key %016llx: only one path can "
				  "write",
				  scsi_pr_type_name(reservation->type),
				  (unsigned long long)reservation->key);
	else if (pr->reserve_refused)
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINED,
				  "the LUN does not support reservation type %s",
				  scsi_pr_type_name(pr->record.type));
	else if (pr->record.key != pr->config->key)
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINED,
				  "this node's configured key differs from its registered key; run "
				  "`pathctl pr rekey --all`");
	else
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINED, "%s",
				  reservation_failure(pr) ?: why);
	return reservation_on_stable(pr);
}

/*
 * Detect a fence during the join; later registrations must not restore access. Returns like
 * withdraw_on_collision().
 */
static bool check_fenced_in_join(struct dsm_reservation *pr, bool *again)
{
	const uint32_t present = pr->observed.own + pr->observed.old;
	const bool had = pr->new_registrations > 0 || reservation_count_registered(pr) > 0 ||
			 reservation_count_seen(pr) > 0;
	/* The unit attention may predate the join. Then no key has been removed since. */
	const bool offset_changed = reservation_gen_offset(pr) != pr->confirmed_offset;
	const bool preempt_reported = pr->preempt_reported && offset_changed;
	/*
	 * The unit attention may be lost with the registered paths, and the LUN cannot report which
	 * registrations remain.
	 */
	const bool may_have_missed_ua = offset_changed && pr->support.status == SUPPORT_NO &&
					reservation_count_registered(pr) == 0;
	const bool count_is_ambiguous = had && present > 0 &&
					(pr->preempt_reported || reservation_register_pending(pr) ||
					 present < reservation_count_seen(pr));
	const bool can_read_status = !pr->observed.status_fresh && pr->support.status != SUPPORT_NO;
	const bool some_are_gone = present < pr->new_registrations ||
				   reservation_seen_key_missing(pr) ||
				   reservation_new_key_missing(pr);
	const bool rest_may_follow_fence = (preempt_reported || may_have_missed_ua) && had &&
					   reservation_only_pending_keys(pr);
	const bool all_are_gone = present == 0 && (had || (preempt_reported &&
							   reservation_count_unconfirmed(pr) > 0));
	const bool gone_from_status = ((pr->preempt_reported && had) ||
				       pr->new_registrations > 0) &&
				      reservation_status_lacks_key(pr);

	*again = false;
	if (count_is_ambiguous && can_read_status) {
		reservation_send(pr, STEP_STATUS, reservation_pick_nexus(pr, false));
		return true;
	}
	if (some_are_gone || rest_may_follow_fence || all_are_gone || gone_from_status) {
		reservation_fenced(pr);
		*again = true;
		return true;
	}
	/* otherwise the surplus could only be another host's */
	if (pr->join != JOIN_WITHOUT_KEY && !pr->replaces_node)
		pr->new_registrations = present;
	return false;
}

bool reservation_on_intent_registered(struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	bool again;

	if (reservation_request_cleared(pr))
		return true;
	if (pr->record.confirmed && facts->own + facts->old == 0 && !facts->truncated)
		return on_no_key(pr);
	if (reservation_check_duplicate_id(pr, &again))
		return again;
	if (!pr->record.confirmed && !facts->truncated &&
	    (!reservation_lun_lost_keys(pr) || reservation_uses_aptpl(pr)) &&
	    check_fenced_in_join(pr, &again))
		return again;
	if (withdraw_on_collision(pr, &again))
		return again;
	if (!pr->record.confirmed && reservation_too_many_keys(pr))
		return reservation_on_stable(pr);
	if (reservation_test_unlisted(pr))
		return false;
	if (reservation_may_be_fenced(pr))
		return reservation_check_fenced(pr);
	reservation_set_baseline(pr);
	if (pr->record_dirty)
		return true;
	if (pr->record.confirmed)
		reservation_confirm_completed(pr);
	if (confirm(pr))
		return true;
	reservation_drop_unlisted(pr);
	if (!pr->split && reservation_register_next(pr))
		return pr->record_dirty;
	return reservation_clear_unconfirmed(pr) || reservation_note_offset(pr) || on_joined(pr);
}
