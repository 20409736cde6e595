/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Intents NEW, FOREIGN and DUPLICATE_ID: determine whether this node may join a LUN. */
#include <string.h>

#include "pathd/reservation-key.h"

#include "internal.h"

/*
 * Store the decision to stay off the LUN: its keys may disappear briefly, for example after a
 * target restart, and that must not let this node claim it. A refused request changes nothing.
 */
static bool exclude_lun(struct dsm_reservation *pr, enum dsm_reservation_intent intent)
{
	if (pr->record.intent != DSM_RESERVATION_NEW && !reservation_must_rejoin(pr))
		return reservation_on_stable(pr);
	pr->record.intent = intent;
	pr->record.key = pr->config->key;
	reservation_change_record(pr);
	return true;
}

/*
 * If the cluster already uses the LUN, an administrator has accepted the foreign key. A node that
 * stayed away could not fence there. A reservation that a foreign key holds is never accepted.
 */
bool reservation_is_foreign(const struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	const uint64_t holder = facts->reservation.type != SCSI_PR_TYPE_NONE
					? facts->reservation.key
					: 0;
	const bool foreign_holder = holder != 0 && reservation_key_cluster(holder) !=
							   reservation_key_cluster(pr->config->key);
	const bool own_key_is_new = pr->record.intent == DSM_RESERVATION_FOREIGN ||
				    (pr->join == JOIN_WITHOUT_KEY && !pr->record.confirmed);
	const bool used_by_cluster = facts->peer_node_count + facts->vacant > 0 ||
				     (facts->own > 0 && !own_key_is_new);

	return facts->foreign_key != 0 &&
	       (!reservation_has_arbiter(pr) || !used_by_cluster || foreign_holder);
}

static bool on_foreign(struct dsm_reservation *pr)
{
	char owner[32];

	reservation_key_describe(pr->observed.foreign_key, pr->config->key, owner, sizeof(owner));
	reservation_enter(pr, DSM_RESERVATION_STATE_FOREIGN,
			  "the LUN has the key %016llx (%s), which does not belong to this "
			  "cluster",
			  (unsigned long long)pr->observed.foreign_key, owner);
	return exclude_lun(pr, DSM_RESERVATION_FOREIGN);
}

/*
 * Our key is registered unexpectedly. Whether it must be treated as another node's. Without READ
 * FULL STATUS, a member assumes that an earlier login has left it; so does a node that has
 * registered a path just after it was fenced, or that could not verify its key after a reboot.
 */
static bool is_duplicate_id(struct dsm_reservation *pr)
{
	const bool left_over =
		reservation_has_arbiter(pr) ||
		((pr->config->role == DSM_ROLE_ARBITER || !reservation_is_this_boot(pr)) &&
		 pr->record.intent == DSM_RESERVATION_FENCED && pr->record.unconfirmed > 0);

	return pr->observed.duplicate_id ||
	       (pr->support.status == SUPPORT_NO && (!left_over || pr->any_lun));
}

/* A joining node must see all keys, to rule out other clusters. */
bool reservation_too_many_keys(struct dsm_reservation *pr)
{
	if (!pr->observed.truncated || pr->any_lun)
		return false;
	reservation_enter(pr, DSM_RESERVATION_STATE_BLOCKED,
			  "the LUN has too many keys to read; if all belong to this cluster, run "
			  "`pathctl pr join --force`");
	return true;
}

/* With two nodes on such a LUN, a reconnect, leave or fence of one can fence the other. */
static bool refuse_to_share(struct dsm_reservation *pr)
{
	if (!pr->config->shifts_keys || pr->observed.peer_node_count == 0 || pr->any_lun)
		return false;
	reservation_enter(
		pr, DSM_RESERVATION_STATE_BLOCKED,
		"this target confuses the keys of different nodes; to accept the risk, use --force or the quirk isolates-keys");
	return true;
}

/* A node that has never had a key cannot see its own fence. It only sees the reservation. */
static bool wait_for_old_users(struct dsm_reservation *pr)
{
	const struct reservation_observed *facts = &pr->observed;
	const bool never_joined = pr->record.intent == DSM_RESERVATION_NEW ||
				  pr->record.intent == DSM_RESERVATION_FOREIGN;
	const bool locked_out = facts->reservation.type != SCSI_PR_TYPE_NONE && facts->own == 0 &&
				facts->peer_node_count > 0;

	if (pr->config->old_users == DSM_OLD_USERS_NONE || !never_joined || !locked_out)
		return false;
	pr->need = DSM_NEED_NO_USERS;
	if (pr->config->old_users == DSM_OLD_USERS_FOUND)
		reservation_enter(
			pr, DSM_RESERVATION_STATE_BLOCKED,
			"this node may have been fenced, because other nodes have reserved the LUN and it is in use here");
	else
		reservation_enter(
			pr, DSM_RESERVATION_STATE_JOINING,
			"other nodes have reserved the LUN; checking whether it is in use here");
	return true;
}

static void start_joining(struct dsm_reservation *pr, uint64_t old_key)
{
	const struct dsm_reservation_config *config = pr->config;
	const bool for_fence = pr->cur_request.as_new ? pr->cur_request.params.may_register
						      : pr->record.use == DSM_USE_FENCE_ONLY;
	struct dsm_reservation_record record = {
		.intent = DSM_RESERVATION_REGISTERED,
		.key = config->key,
		.old_key = old_key,
		.type = config->reserve ? reservation_type(pr) : SCSI_PR_TYPE_NONE,
		.reserves = pr->record.reserves,
		.seen_nodes = pr->record.seen_nodes,
		.use = for_fence ? DSM_USE_FENCE_ONLY : DSM_USE_CLOSED,
	};
	char why[REASON_SIZE];

	memcpy(record.gateways, pr->record.gateways, sizeof(record.gateways));
	pr->record = record;
	pr->record.reserves = !reservation_awaits_nodes(pr, why);
	pr->signs = 0;
	pr->granted = DSM_NEED_NOTHING;
	pr->cur_request.as_new = false;
	pr->restarted = false;
	pr->vacant_on = 0;
	pr->new_registrations = 0;
	pr->inherited = 0;
	pr->confirmed_offset = reservation_gen_offset(pr);
	pr->join = pr->observed.own == 0 ? JOIN_WITHOUT_KEY : JOIN_OVER_KEY;
	if (pr->join == JOIN_WITHOUT_KEY)
		reservation_confirm_all(pr);
	reservation_reset_nexuses(pr, DSM_REGISTRATION_UNKNOWN);
	reservation_enter(pr, DSM_RESERVATION_STATE_JOINING, "%s", "");
	if (pr->join == JOIN_OVER_KEY) /* the key may belong to a node that has since left */
		reservation_invalidate(pr);
	reservation_change_record(pr);
}

bool reservation_on_new(struct dsm_reservation *pr)
{
	const struct dsm_reservation_config *config = pr->config;
	/* Registrations that this node could not remove when it left are not a duplicate node. */
	const uint64_t left = pr->record.intent == DSM_RESERVATION_UNREGISTERED ? pr->record.key
										: 0;
	const bool key_is_expected = left == config->key || pr->observed.own == 0;

	if (!pr->any_lun && reservation_is_foreign(pr))
		return on_foreign(pr);
	if (reservation_too_many_keys(pr))
		return reservation_on_stable(pr);
	if (!key_is_expected && !pr->observed.status_fresh && pr->support.status != SUPPORT_NO) {
		reservation_send(pr, STEP_STATUS, reservation_pick_nexus(pr, false));
		return false;
	}
	/* The arbiter decides which of two hosts owns a key; the member replaces the other host. */
	if (!key_is_expected && is_duplicate_id(pr) && !pr->any_lun &&
	    !reservation_has_arbiter(pr)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_DUPLICATE_ID,
				  "this node's key %016llx is already registered%s",
				  (unsigned long long)config->key,
				  pr->observed.duplicate_id
					  ? " by another node"
					  : "; if this host registered it, join with --force");
		return exclude_lun(pr, DSM_RESERVATION_DUPLICATE_ID);
	}
	if (wait_for_old_users(pr))
		return reservation_on_stable(pr);
	if (reservation_request_leaves(pr)) {
		pr->record.intent = DSM_RESERVATION_UNREGISTERED;
		reservation_change_record(pr);
		return true;
	}
	if (reservation_seems_retired(pr) &&
	    !(reservation_request_joins(pr) && pr->cur_request.params.revives)) {
		reservation_enter(
			pr, DSM_RESERVATION_STATE_UNREGISTERED,
			"no node has a key on the LUN, so it may have been retired while this node was away");
		return reservation_on_stable(pr);
	}
	if (!config->join && !reservation_request_joins(pr) && !reservation_must_rejoin(pr)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_UNREGISTERED,
				  "this node has not registered its key yet");
		return reservation_on_stable(pr);
	}
	if (refuse_to_share(pr))
		return reservation_on_stable(pr);
	if (!reservation_may_attempt(pr, GOAL_KEY)) {
		reservation_enter(pr, DSM_RESERVATION_STATE_JOINING, "%s", reservation_failure(pr));
		return reservation_on_stable(pr);
	}
	if (reservation_has_arbiter(pr) && pr->granted != DSM_NEED_ADMIT) {
		pr->need = DSM_NEED_ADMIT;
		reservation_enter_waiting(pr);
		return reservation_on_stable(pr);
	}
	pr->replaces_node = !key_is_expected && is_duplicate_id(pr);
	start_joining(pr, left == config->key ? 0 : left);
	return true;
}

bool reservation_on_excluded(struct dsm_reservation *pr)
{
	const bool duplicate_id = pr->record.intent == DSM_RESERVATION_DUPLICATE_ID;
	const bool peer_has_joined = !duplicate_id && reservation_has_arbiter(pr) &&
				     pr->observed.peer_node_count > 0 &&
				     !reservation_is_foreign(pr);

	/* Remove the registrations made before the collision was detected. */
	if (reservation_withdraw(pr))
		return false;
	/* A peer fenced this node first. Changing the ID must not undo that. */
	if (pr->new_registrations > 0 && pr->observed.own == 0 && !pr->observed.truncated &&
	    !reservation_lun_lost_keys(pr)) {
		pr->new_registrations =
			0; /* a member evaluates the LUN again, and may return here */
		reservation_fenced(pr);
		return true;
	}
	/*
	 * After an ID change, evaluate the LUN as a new node, unless the old key is still
	 * registered. Do the same if another node has made it a cluster disk.
	 */
	if (peer_has_joined ||
	    (pr->record.key != pr->config->key &&
	     (duplicate_id || (pr->observed.own == 0 && !pr->observed.truncated)))) {
		pr->record = (struct dsm_reservation_record){ .intent = DSM_RESERVATION_NEW,
							      .seen_nodes = pr->record.seen_nodes };
		pr->new_registrations = 0;
		reservation_invalidate(pr);
		reservation_change_record(pr);
		return true;
	}
	if (duplicate_id && pr->observed.own == 0)
		reservation_enter(pr, DSM_RESERVATION_STATE_DUPLICATE_ID,
				  "another node may have used this node's key; make sure that "
				  "node IDs are unique, then run `pathctl pr join`");
	else if (!duplicate_id && pr->observed.foreign_key == 0)
		reservation_enter(pr, DSM_RESERVATION_STATE_FOREIGN,
				  "the LUN had keys from outside this cluster; if their owner no "
				  "longer uses it, run `pathctl pr join`");
	else if (!duplicate_id)
		return on_foreign(pr);
	else if (pr->state != DSM_RESERVATION_STATE_DUPLICATE_ID)
		reservation_enter(pr, DSM_RESERVATION_STATE_DUPLICATE_ID,
				  "this node's key %016llx is already registered",
				  (unsigned long long)pr->record.key);
	return reservation_on_stable(pr);
}
