/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A LUN that depends on an arbiter; see dsm-cluster.h. A missing key on such a LUN does not decide
 * whether this node is fenced. The intents FENCED and LOST then only mean that the node must
 * register again, which it does as soon as the arbiter shows that it is a member.
 */
#include "base/array.h"

#include "reservation-internal.h"

bool reservation_has_arbiter(const struct dsm_reservation *pr)
{
	return pr->membership != DSM_MEMBERSHIP_NONE;
}

bool reservation_is_closed(const struct dsm_reservation *pr)
{
	return pr->record.use == DSM_USE_FENCE_ONLY ||
	       (reservation_has_arbiter(pr) && pr->record.use != DSM_USE_OPEN);
}

bool reservation_is_missing(const struct dsm_reservation *pr)
{
	return pr->record.type != SCSI_PR_TYPE_NONE &&
	       pr->observed.reservation.type == SCSI_PR_TYPE_NONE;
}

bool reservation_must_rejoin(const struct dsm_reservation *pr)
{
	return reservation_has_arbiter(pr) && (pr->record.intent == DSM_RESERVATION_FENCED ||
					       pr->record.intent == DSM_RESERVATION_LOST);
}

static bool is_nonmember(const struct dsm_reservation *pr)
{
	return pr->membership == DSM_MEMBERSHIP_LOST || pr->membership == DSM_MEMBERSHIP_OUT ||
	       pr->membership == DSM_MEMBERSHIP_FENCED;
}

/* Only a fence closes an open LUN. A fence also changes the intent; see below. */
bool reservation_is_barred(const struct dsm_reservation *pr)
{
	return is_nonmember(pr) &&
	       (pr->record.intent != DSM_RESERVATION_REGISTERED || pr->record.use != DSM_USE_OPEN);
}

void reservation_close(struct dsm_reservation *pr)
{
	pr->granted = DSM_NEED_NOTHING;
	pr->snapshot.need = DSM_NEED_NOTHING;
	if (pr->record.use != DSM_USE_OPEN)
		return;
	pr->record.use = DSM_USE_CLOSED;
	pr->record_dirty = true;
}

void reservation_end_temporary(struct dsm_reservation *pr)
{
	const bool preempted = pr->record.intent == DSM_RESERVATION_FENCED;

	if (pr->record.use != DSM_USE_FENCE_ONLY)
		return;
	pr->record.use = DSM_USE_CLOSED;
	pr->record_dirty = true;
	if (pr->record.intent == DSM_RESERVATION_FOREIGN)
		return;
	pr->record.intent = DSM_RESERVATION_UNREGISTERED;
	reservation_enter(pr, DSM_RESERVATION_STATE_LEAVING, "%s", "");
	if (preempted) /* otherwise a join would resume the registration that was removed */
		reservation_fenced(pr);
}

void reservation_enter_waiting(struct dsm_reservation *pr)
{
	const bool preempted = pr->record.intent == DSM_RESERVATION_FENCED &&
			       reservation_is_this_boot(pr);

	if (pr->membership == DSM_MEMBERSHIP_FENCED ||
	    (pr->membership == DSM_MEMBERSHIP_LOST && preempted))
		reservation_enter(pr, DSM_RESERVATION_STATE_FENCED,
				  "this node's key was preempted");
	else if (pr->membership == DSM_MEMBERSHIP_LOST)
		reservation_enter(pr, DSM_RESERVATION_STATE_LOST,
				  "the arbiter has lost all registrations");
	else if (pr->membership == DSM_MEMBERSHIP_OUT)
		reservation_enter(pr, DSM_RESERVATION_STATE_UNREGISTERED,
				  "this node is not registered on the arbiter; run `pathctl pr "
				  "unfence --all`");
	else if (pr->record.intent == DSM_RESERVATION_LOST)
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINING,
				  "the LUN has lost all registrations; waiting for the arbiter");
	else
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINING,
				  "not used until the arbiter shows that this node is a member");
}

static bool has_io(const struct dsm_reservation *pr)
{
	for (size_t i = 0; i < pr->nexus_count; i++)
		if (pr->nexuses[i].io_allowed)
			return true;
	return false;
}

/* This does not wait for a path, because a fenced node must fail the I/O that it holds. */
void reservation_apply_membership(struct dsm_reservation *pr)
{
	const bool had_arbiter = reservation_has_arbiter(pr);

	if (pr->membership != pr->config->membership)
		pr->granted = DSM_NEED_NOTHING;
	pr->membership = pr->config->membership;
	/* Configuring an arbiter does not interrupt I/O. */
	if (!had_arbiter && reservation_has_arbiter(pr) && has_io(pr)) {
		pr->record.use = DSM_USE_OPEN;
		pr->record_dirty = true;
	}
	if (pr->membership == DSM_MEMBERSHIP_FENCED &&
	    pr->record.intent == DSM_RESERVATION_REGISTERED)
		reservation_fenced(pr);
	if (reservation_must_rejoin(pr) ||
	    (reservation_has_arbiter(pr) && pr->state == DSM_RESERVATION_STATE_FENCED))
		reservation_enter_waiting(pr);
}

bool reservation_on_nonmember(struct dsm_reservation *pr)
{
	const bool withdraws = pr->membership == DSM_MEMBERSHIP_FENCED ||
			       pr->membership == DSM_MEMBERSHIP_OUT;

	if (pr->record.intent == DSM_RESERVATION_REGISTERED && withdraws) {
		reservation_fenced(pr);
		return true;
	}
	if (withdraws) /* treat all registrations as unconfirmed, so that all are removed */
		pr->inherited = MAX_OF(pr->inherited, 1U);
	if (pr->record.intent == DSM_RESERVATION_FENCED && reservation_withdraw(pr))
		return false;
	if (!is_nonmember(pr))
		return reservation_on_new(pr);
	reservation_enter_waiting(pr);
	return reservation_on_stable(pr);
}

/* Return why the arbiter need not be checked yet, or NULL. */
static const char *find_obstacle(const struct dsm_reservation *pr)
{
	if (pr->record.use == DSM_USE_FENCE_ONLY)
		return "registered temporarily for a fence";
	if (pr->record.key != pr->config->key)
		return "not used because this node's key has changed; run `pathctl pr rekey --all`";
	if (reservation_is_missing(pr))
		return "not used because the LUN cannot be reserved; see type in pathd.conf(5)";
	return NULL;
}

bool reservation_on_closed(struct dsm_reservation *pr)
{
	const char *obstacle = find_obstacle(pr);

	if (!obstacle && pr->granted == DSM_NEED_OPEN &&
	    pr->observed.digest == pr->snapshot.digest) {
		pr->record.use = DSM_USE_OPEN;
		pr->record_dirty = true;
		return true;
	}
	if (!obstacle)
		pr->need = DSM_NEED_OPEN;
	reservation_enter(
		pr, DSM_RESERVATION_STATE_JOINING, "%s",
		obstacle
			? obstacle
			: "not used until the arbiter shows that all registered nodes are members");
	return reservation_on_stable(pr);
}
