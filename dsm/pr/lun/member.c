/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A LUN that depends on an arbiter; see dsm-cluster.h. A missing key on such a LUN does not decide
 * whether this node is fenced. The intents FENCED and LOST then only mean that the node must
 * register again, which it does as soon as the arbiter shows that it is a member. The exception is
 * evidence of a preempt, which may be the fence of a tool that does not know the arbiter.
 */
#include <stdio.h>

#include "base/array.h"

#include "pathd/reservation-key.h"

#include "internal.h"

bool reservation_has_arbiter(const struct dsm_reservation *pr)
{
	return pr->membership != DSM_MEMBERSHIP_NONE;
}

bool reservation_is_closed(const struct dsm_reservation *pr)
{
	return pr->record.use == DSM_USE_FENCE_ONLY ||
	       (reservation_has_arbiter(pr) && pr->record.use != DSM_USE_OPEN);
}

bool reservation_is_preempted(const struct dsm_reservation *pr)
{
	return reservation_has_arbiter(pr) && pr->record.use == DSM_USE_PREEMPTED;
}

void reservation_on_unfencing(struct dsm_reservation *pr)
{
	if (!reservation_has_arbiter(pr) || pr->record.intent == DSM_RESERVATION_NEW ||
	    (pr->record.use != DSM_USE_CLOSED && pr->record.use != DSM_USE_PREEMPTED))
		return;
	pr->record.use = DSM_USE_UNFENCED;
	pr->record_dirty = true;
	if (reservation_must_rejoin(pr))
		reservation_enter_waiting(pr);
}

bool dsm_reservation_update_record(struct dsm_reservation_record *record,
				   enum dsm_reservation_event_kind kind)
{
	const bool returns = kind == DSM_RESERVATION_RETURNING;

	if (record->intent == DSM_RESERVATION_NEW || record->use == DSM_USE_FENCE_ONLY ||
	    record->use == DSM_USE_RETURNING || (returns && record->use == DSM_USE_PREEMPTED))
		return false;
	record->use = returns ? DSM_USE_RETURNING : DSM_USE_UNFENCED;
	return true;
}

/* After a reboot, a node that does not know that it has joined would take a fence for a first join. */
bool dsm_reservation_needs_database(const struct dsm_reservation *pr,
				    const struct dsm_reservation_record *record,
				    const struct dsm_reservation_record *stored)
{
	const bool has_joined = stored->intent == DSM_RESERVATION_REGISTERED && stored->confirmed &&
				record->confirmed;

	return !reservation_has_arbiter(pr) && record->intent == DSM_RESERVATION_REGISTERED &&
	       record->use != DSM_USE_FENCE_ONLY && !has_joined;
}

void dsm_reservation_merge_record(struct dsm_reservation_record *record,
				  const struct dsm_reservation_record *copy)
{
	if (record->intent == DSM_RESERVATION_FENCED && copy->intent == DSM_RESERVATION_REGISTERED)
		record->seen_nodes |= copy->seen_nodes;
	else
		*record = *copy;
}

static bool lacks_cluster_keys(const struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;

	return facts->keys_known && !facts->truncated &&
	       facts->own + facts->old + facts->peer_node_count + facts->vacant == 0;
}

bool reservation_seems_retired(const struct dsm_reservation *pr)
{
	return pr->membership == DSM_MEMBERSHIP_MEMBER && pr->record.use == DSM_USE_RETURNING &&
	       !pr->config->permanent && lacks_cluster_keys(pr);
}

/* A LUN that has lost its keys starts again at PRGENERATION 0. */
bool reservation_note_abandoned(struct dsm_reservation *pr)
{
	if (pr->record.intent != DSM_RESERVATION_REGISTERED || !pr->record.confirmed ||
	    !reservation_has_arbiter(pr) || !lacks_cluster_keys(pr) ||
	    reservation_is_this_boot(pr) ||
	    !reservation_is_before(pr->record.generation, pr->observed.generation))
		return false;
	pr->record_dirty |= dsm_reservation_update_record(&pr->record, DSM_RESERVATION_RETURNING);
	return pr->record_dirty;
}

bool reservation_note_peers(struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	const bool complete = !facts->truncated &&
			      facts->peer_node_count <= ARRAY_SIZE(facts->peer_nodes);
	const bool in_cluster = reservation_has_arbiter(pr) || pr->config->role == DSM_ROLE_ARBITER;
	uint64_t seen = complete ? pr->record.seen_nodes : UINT64_MAX;

	for (size_t i = 0; complete && i < facts->peer_node_count; i++)
		seen |= dsm_node_bit(facts->peer_nodes[i]);
	if (!in_cluster || seen == pr->record.seen_nodes)
		return false;
	pr->record.seen_nodes = seen;
	pr->record_dirty = true;
	return true;
}

bool reservation_has_peer(const struct reservation_observed *facts, uint16_t node)
{
	for (size_t i = 0; i < MIN_OF(facts->peer_node_count, ARRAY_SIZE(facts->peer_nodes)); i++)
		if (facts->peer_nodes[i] == node)
			return true;
	return false;
}

static bool has_key(const struct dsm_reservation *pr, uint16_t node)
{
	return node == reservation_key_node(pr->record.key) ||
	       reservation_has_peer(&pr->observed, node);
}

/* A node that uses the LUN without a key would get I/O errors. */
bool reservation_awaits_nodes(const struct dsm_reservation *pr, char why[REASON_SIZE])
{
	const struct dsm_node_list *awaited = pr->config->awaited;
	char nodes[32] = "", what[50] = "the node list can be read";
	size_t count = 0, length = 0;

	if (!awaited || pr->record.reserves || pr->record.type == SCSI_PR_TYPE_NONE ||
	    pr->observed.reservation.type != SCSI_PR_TYPE_NONE)
		return false;
	for (size_t i = 0; i < awaited->count; i++) {
		if (has_key(pr, awaited->nodes[i]))
			continue;
		if (length + sizeof(", 65535, ...") <= sizeof(nodes))
			length += (size_t)snprintf(nodes + length, sizeof(nodes) - length, "%s%u",
						   count++ ? ", " : "", awaited->nodes[i]);
		else
			snprintf(nodes + length, sizeof(nodes) - length, ", ...");
	}
	if (count > 0)
		snprintf(what, sizeof(what),
			 count == 1 ? "node %s has a key" : "nodes %s have a key", nodes);
	else if (!awaited->unknown)
		return false;
	snprintf(why, REASON_SIZE, "the LUN is not reserved until %s", what);
	return true;
}

bool reservation_is_missing(const struct dsm_reservation *pr)
{
	return pr->record.reserves && pr->record.type != SCSI_PR_TYPE_NONE &&
	       pr->observed.reservation.type == SCSI_PR_TYPE_NONE;
}

bool reservation_must_rejoin(const struct dsm_reservation *pr)
{
	return reservation_has_arbiter(pr) && (pr->record.intent == DSM_RESERVATION_FENCED ||
					       pr->record.intent == DSM_RESERVATION_LOST);
}

static bool is_nonmember(const struct dsm_reservation *pr)
{
	return dsm_membership_is_out(pr->membership);
}

/* Only a fence closes an open LUN. A fence also changes the intent; see below. */
bool reservation_is_barred(const struct dsm_reservation *pr)
{
	return (is_nonmember(pr) || reservation_is_preempted(pr)) &&
	       (pr->record.intent != DSM_RESERVATION_REGISTERED || pr->record.use != DSM_USE_OPEN);
}

static void open_lun(struct dsm_reservation *pr)
{
	pr->join = JOIN_OVER_KEY;
	pr->record.use = DSM_USE_OPEN;
	pr->record_dirty = true;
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

void reservation_end_fence_only(struct dsm_reservation *pr)
{
	if (pr->record.use != DSM_USE_FENCE_ONLY)
		return;
	pr->record.use = DSM_USE_CLOSED;
	pr->record_dirty = true;
}

void reservation_end_temporary(struct dsm_reservation *pr)
{
	const bool preempted = pr->record.intent == DSM_RESERVATION_FENCED;

	if (pr->record.use != DSM_USE_FENCE_ONLY ||
	    pr->record.intent == DSM_RESERVATION_UNREGISTERED)
		return;
	if (pr->record.intent == DSM_RESERVATION_FOREIGN) {
		reservation_end_fence_only(pr);
		return;
	}
	pr->record_dirty = true;
	pr->record.intent = DSM_RESERVATION_UNREGISTERED;
	reservation_enter(pr, DSM_RESERVATION_STATE_LEAVING, "%s", "");
	if (preempted) /* otherwise a join would resume the registration that was removed */
		reservation_fenced(pr);
}

void reservation_enter_waiting(struct dsm_reservation *pr)
{
	const bool removed = pr->record.intent == DSM_RESERVATION_FENCED &&
			     reservation_is_this_boot(pr);

	if (removed && reservation_is_preempted(pr))
		reservation_enter(pr, DSM_RESERVATION_STATE_FENCED,
				  "this node's key was preempted");
	else if (pr->membership == DSM_MEMBERSHIP_FENCED ||
		 (pr->membership == DSM_MEMBERSHIP_LOST && removed))
		reservation_enter(pr, DSM_RESERVATION_STATE_FENCED,
				  "this node's key on the arbiter LUN was removed or lost");
	else if (reservation_is_preempted(pr))
		reservation_enter(pr, DSM_RESERVATION_STATE_UNREGISTERED,
				  "this node's key was preempted before this boot; run `pathctl pr "
				  "unfence --all`");
	else if (pr->membership == DSM_MEMBERSHIP_LOST)
		reservation_enter(pr, DSM_RESERVATION_STATE_LOST,
				  "the arbiter LUN, which defines the cluster's members, has lost "
				  "all registrations");
	else if (pr->membership == DSM_MEMBERSHIP_OUT)
		reservation_enter(pr, DSM_RESERVATION_STATE_UNREGISTERED,
				  "this node is not registered on the arbiter LUN; run `pathctl pr "
				  "unfence --all`");
	else if (pr->record.intent == DSM_RESERVATION_LOST)
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINING,
				  "the LUN has lost all registrations; waiting for the arbiter LUN "
				  "to confirm that this node is a cluster member");
	else
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINING,
				  "not used until the arbiter LUN confirms that this node is a "
				  "cluster member");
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
	if (!had_arbiter && reservation_has_arbiter(pr) && has_io(pr))
		open_lun(pr);
	if (pr->membership == DSM_MEMBERSHIP_FENCED &&
	    pr->record.intent == DSM_RESERVATION_REGISTERED)
		reservation_fenced(pr);
	if (reservation_must_rejoin(pr) ||
	    (reservation_has_arbiter(pr) && pr->state == DSM_RESERVATION_STATE_FENCED))
		reservation_enter_waiting(pr);
}

/*
 * An all-registrants reservation ends with its last key, and a fenced node could then write. The
 * keys of other nodes do not prevent that, because those nodes may be withdrawing them too.
 */
static bool must_keep_keys(const struct dsm_reservation *pr)
{
	const bool may_follow_fence = pr->join == JOIN_WITHOUT_KEY;
	/* Another node may create the reservation at any moment. */
	const enum scsi_pr_type type = pr->observed.reservation.type ?: pr->record.type;

	return scsi_pr_type_all_hold(type) &&
	       (!may_follow_fence || pr->record.use == DSM_USE_FENCE_ONLY);
}

bool reservation_on_nonmember(struct dsm_reservation *pr)
{
	const bool withdraws = pr->membership == DSM_MEMBERSHIP_FENCED ||
			       pr->membership == DSM_MEMBERSHIP_OUT;

	if (pr->record.intent == DSM_RESERVATION_REGISTERED && withdraws) {
		reservation_fenced(pr);
		return true;
	}
	/* Treat all registrations as unconfirmed, so that all are removed. */
	if (withdraws && !must_keep_keys(pr))
		pr->inherited = MAX_OF(pr->inherited, 1U);
	if (pr->record.intent == DSM_RESERVATION_FENCED && reservation_withdraw(pr))
		return false;
	if (!is_nonmember(pr) && !reservation_is_preempted(pr))
		return reservation_on_new(pr);
	reservation_enter_waiting(pr);
	return reservation_on_stable(pr);
}

/* Return why the arbiter need not be checked yet, or NULL. */
static const char *find_obstacle(const struct dsm_reservation *pr)
{
	if (pr->record.use == DSM_USE_FENCE_ONLY)
		return "this node's key is registered only to fence another node";
	if (pr->record.key != pr->config->key)
		return "not used because this node's configured key differs from its registered "
		       "key; run `pathctl pr rekey --all`";
	if (reservation_is_missing(pr))
		return reservation_goal_failure(pr, GOAL_RESERVATION)
			       ?: "not used because the LUN cannot be reserved; see type in [reservation] of "
				  "pathd.conf";
	return NULL;
}

bool reservation_on_closed(struct dsm_reservation *pr)
{
	const char *obstacle = find_obstacle(pr);
	const char *why =
		"not used until the arbiter LUN confirms that all nodes registered on this LUN are "
		"cluster members";

	if (!obstacle && pr->granted == DSM_NEED_OPEN &&
	    pr->observed.digest == pr->snapshot.digest) {
		open_lun(pr);
		return true;
	}
	if (!obstacle)
		pr->need = DSM_NEED_OPEN;
	reservation_enter(pr, DSM_RESERVATION_STATE_JOINING, "%s", obstacle ? obstacle : why);
	return reservation_on_stable(pr);
}
