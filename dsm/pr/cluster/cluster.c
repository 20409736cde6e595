/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Derives the membership from the arbiter, opens the other LUNs, and removes non-members' keys. */
#include <errno.h>
#include <string.h>

#include "pathd/reservation-key.h"

#include "internal.h"

#define RETRY_MS 4000 /* delay after a non-member's key could not be removed */

/* ---- membership ---- */

static enum dsm_membership membership_of(const struct dsm_cluster *cluster,
					 const struct dsm_reservation_record *record)
{
	switch (record->intent) {
	case DSM_RESERVATION_NEW:
		return DSM_MEMBERSHIP_UNKNOWN;
	case DSM_RESERVATION_REGISTERED:
		return record->confirmed ? DSM_MEMBERSHIP_MEMBER : DSM_MEMBERSHIP_UNKNOWN;
	case DSM_RESERVATION_LOST:
		return DSM_MEMBERSHIP_LOST;
	case DSM_RESERVATION_FENCED:
		return strcmp(record->boot_id, cluster->boot_id) == 0 ? DSM_MEMBERSHIP_FENCED
								      : DSM_MEMBERSHIP_OUT;
	case DSM_RESERVATION_UNREGISTERED:
	case DSM_RESERVATION_FOREIGN:
	case DSM_RESERVATION_DUPLICATE_ID:
		break;
	}
	return DSM_MEMBERSHIP_OUT;
}

static void set_membership(struct dsm_cluster *cluster, enum dsm_membership membership,
			   uint64_t key)
{
	if (membership == cluster->membership && key == cluster->key)
		return;
	if (membership == DSM_MEMBERSHIP_FENCED)
		cluster->fenced_ms = cluster->now_ms;
	cluster->membership = membership;
	cluster->key = key;
	cluster_reconfigure_luns(cluster);
}

static void apply_record(struct dsm_cluster *cluster, const struct dsm_reservation_record *record)
{
	const bool was_member = strcmp(record->boot_id, cluster->boot_id) == 0;

	if (was_member != cluster->was_member)
		cluster_touch_all(cluster);
	cluster->was_member = was_member;
	set_membership(cluster, membership_of(cluster, record),
		       record->intent == DSM_RESERVATION_REGISTERED ? record->key : 0);
}

/*
 * Whether this node has just begun to register on an arbiter that lists only other nodes. That is
 * never true for the first node there, so nodes that start together do not wait for each other.
 */
static bool is_returning(const struct dsm_cluster *cluster,
			 const struct dsm_reservation_view *arbiter)
{
	const bool kept_running = cluster->arbiter->command->without_reboot &&
				  cluster->membership == DSM_MEMBERSHIP_LOST;

	return cluster->membership != DSM_MEMBERSHIP_UNKNOWN &&
	       membership_of(cluster, arbiter->record) == DSM_MEMBERSHIP_UNKNOWN && !kept_running &&
	       arbiter->own_registrations == 0 && arbiter->peer_registrations > 0;
}

static void follow_arbiter(struct dsm_cluster *cluster)
{
	const struct dsm_reservation_snapshot *keys;
	struct dsm_reservation_view view;
	bool lost;

	if (!cluster->arbiter || !cluster->arbiter->pr)
		return;
	dsm_reservation_view(cluster->arbiter->pr, &view);
	keys = view.snapshot;
	apply_record(cluster, view.record);
	if (keys->read == cluster->processed_read && keys->state == cluster->processed_state)
		return;
	lost = keys->state == DSM_RESERVATION_STATE_LOST &&
	       cluster->processed_state != DSM_RESERVATION_STATE_LOST;
	cluster->processed_read = keys->read;
	cluster->processed_state = keys->state;
	if (keys->complete)
		roster_update(cluster, keys, lost);
	roster_update_awaited(cluster);
	cluster_touch_all(cluster);
}

/* Request one read at a time, so that many waiting LUNs do not keep interrupting the arbiter. */
static bool reread_arbiter(struct dsm_cluster *cluster, struct dsm_cluster_action *action)
{
	struct dsm_reservation_view view;

	if (!cluster->arbiter || !cluster->arbiter->pr)
		return false;
	dsm_reservation_view(cluster->arbiter->pr, &view);
	if (view.reads >= cluster->wanted_read || view.reads != view.snapshot->read ||
	    cluster->requested_read > view.reads)
		return false;
	cluster->requested_read = view.reads + 1;
	return cluster_feed(action, cluster->arbiter, DSM_RESERVATION_REREAD);
}

/* ---- LUNs that depend on the arbiter ---- */

static bool depends_on_arbiter(const struct dsm_cluster *cluster, const struct dsm_cluster_lun *lun)
{
	return cluster->has_arbiter && lun != cluster->arbiter && !lun->leaving;
}

/* The nodes that have a key on a LUN, but none on the arbiter. */
struct nonmembers {
	uint16_t to_remove; /* one node whose key this node should remove now; 0: none */
	size_t count;
};

static struct nonmembers find_nonmembers(const struct dsm_cluster *cluster,
					 const struct dsm_reservation_snapshot *keys,
					 const struct dsm_reservation_snapshot *arbiter)
{
	struct nonmembers found = { 0 };

	for (size_t i = 0; i < keys->peer_count; i++) {
		const uint16_t node = keys->peers[i];
		const uint64_t key = reservation_key(reservation_key_cluster(cluster->key), node);

		if (snapshot_has_peer(arbiter, node))
			continue;
		found.count++;
		if (dsm_roster_state(&cluster->roster, node) != DSM_NODE_FORMER &&
		    !commands_are_fencing(cluster, key))
			found.to_remove = node;
	}
	return found;
}

static bool remove_nonmember(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
			     uint16_t node, struct dsm_cluster_action *action)
{
	if (!cluster_is_idle(lun) || !cluster_has_reached(cluster, lun->retry_ms))
		return false;
	lun->busy = true;
	lun->command = NULL;
	lun->request = (struct dsm_reservation_request){
		.op = DSM_RESERVATION_FENCE,
		.key = reservation_key(reservation_key_cluster(cluster->key), node),
		.only_if_listed = true,
		.never_hidden = true,
	};
	return cluster_feed(action, lun, DSM_RESERVATION_REQUEST);
}

/*
 * A node registers on the arbiter before any other LUN. So a key that is on @lun, and is missing in
 * a later read of the arbiter, belongs to a node that is no longer a member.
 */
static bool check_members(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
			  struct dsm_cluster_action *action)
{
	struct dsm_reservation_view view, arbiter;
	const struct dsm_reservation_snapshot *keys;
	struct nonmembers nonmembers = { 0 };

	if (!lun->pr || !depends_on_arbiter(cluster, lun) || !cluster->arbiter ||
	    !cluster->arbiter->pr)
		return false;
	dsm_reservation_view(lun->pr, &view);
	dsm_reservation_view(cluster->arbiter->pr, &arbiter);
	keys = view.snapshot;
	if (lun->epoch != keys->epoch || lun->needed_read == 0) {
		lun->epoch = keys->epoch;
		lun->needed_read = arbiter.reads + 1;
	}
	if (keys->registered)
		nonmembers = find_nonmembers(cluster, keys, arbiter.snapshot);
	if (view.record->key != cluster->key) /* its peers may belong to a previous cluster ID */
		nonmembers.to_remove = 0;
	if (keys->need != DSM_NEED_ADMIT && keys->need != DSM_NEED_OPEN &&
	    nonmembers.to_remove == 0)
		return false;
	if (nonmembers.to_remove != 0 && !lun->reachable) {
		lun->needed_read = 0; /* the node may be unfenced before the LUN returns */
		return false;
	}
	cluster->wanted_read = MAX_OF(cluster->wanted_read, lun->needed_read);
	if (arbiter.snapshot->read < lun->needed_read || !arbiter.snapshot->complete ||
	    arbiter.snapshot->state != DSM_RESERVATION_STATE_JOINED ||
	    cluster->membership != DSM_MEMBERSHIP_MEMBER)
		return false;
	if (keys->need == DSM_NEED_ADMIT)
		return cluster->reboot == DSM_REBOOT_NONE &&
		       cluster_feed(action, lun, DSM_RESERVATION_ADMIT);
	for (size_t i = 0; i < keys->peer_count && nonmembers.to_remove != 0; i++)
		if (roster_note_unfenced(cluster, keys->peers[i], arbiter.snapshot))
			nonmembers = find_nonmembers(cluster, keys, arbiter.snapshot);
	if (nonmembers.to_remove != 0)
		return remove_nonmember(cluster, lun, nonmembers.to_remove, action);
	return nonmembers.count == 0 && cluster_feed(action, lun, DSM_RESERVATION_OPEN);
}

/* Report a fenced node's key, unless the first attempt to remove it is still to come. */
static bool update_fenced_peer(const struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
			       struct dsm_cluster_action *action)
{
	struct dsm_reservation_view view;
	uint16_t found = 0;
	bool will_remove;

	if (!lun->pr)
		return false;
	dsm_reservation_view(lun->pr, &view);
	for (size_t i = 0; i < view.snapshot->peer_count; i++)
		if (dsm_roster_state(&cluster->roster, view.snapshot->peers[i]) == DSM_NODE_REMOVED)
			found = view.snapshot->peers[i];
	if (found == 0 && lun->retry_ms <= cluster->now_ms)
		lun->retry_ms = 0;
	will_remove =
		(view.snapshot->registered && lun->reachable) ||
		view.state == DSM_RESERVATION_STATE_JOINING ||
		commands_are_fencing(cluster,
				     reservation_key(reservation_key_cluster(cluster->key), found));
	if (cluster->membership != DSM_MEMBERSHIP_MEMBER || !depends_on_arbiter(cluster, lun) ||
	    (will_remove && lun->retry_ms == 0 && lun->fenced_peer == 0))
		found = 0;
	if (found == lun->fenced_peer)
		return false;
	lun->fenced_peer = found;
	*action = (struct dsm_cluster_action){ .kind = DSM_CLUSTER_REPORT, .lun = lun };
	return true;
}

static bool on_result(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
		      struct dsm_cluster_action *action)
{
	lun->busy = false;
	*action = (struct dsm_cluster_action){
		.kind = DSM_CLUSTER_RESULT,
		.lun = lun,
		.command = lun->command,
	};
	action->result = dsm_reservation_result(lun->pr, &action->text);
	if (lun->command && action->result < 0 && lun->request.op == DSM_RESERVATION_FENCE)
		lun->retry_ms = cluster->now_ms;
	if (lun->command)
		return commands_on_result(cluster, lun, action);
	lun->needed_read = 0;
	if (action->result == -EAGAIN ||
	    (action->result < 0 && roster_is_member(cluster, lun->request.key)))
		return false;
	lun->retry_ms = action->result < 0 ? cluster->now_ms + RETRY_MS : 0;
	return action->result < 0 || dsm_reservation_removed_key(lun->pr);
}

static bool lun_next(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
		     struct dsm_cluster_action *action)
{
	if (lun->busy && !dsm_reservation_has_request(lun->pr) && on_result(cluster, lun, action))
		return true;
	reboot_check_lun(cluster, lun);
	/* The node whose key is being removed has become a member again. */
	if (lun->busy && !lun->command && roster_is_member(cluster, lun->request.key))
		return cluster_feed(action, lun, DSM_RESERVATION_ABORT);
	if (lun->pr && lun->config_version != cluster->config_version) {
		lun->config_version = cluster->config_version;
		*action = (struct dsm_cluster_action){ .kind = DSM_CLUSTER_CONFIGURE, .lun = lun };
		return true;
	}
	return old_users_next(cluster, lun, action) ||
	       commands_next_on_lun(cluster, lun, true, action) ||
	       check_members(cluster, lun, action) ||
	       commands_next_on_lun(cluster, lun, false, action) ||
	       update_fenced_peer(cluster, lun, action);
}

/* ---- interface ---- */

bool dsm_cluster_next(struct dsm_cluster *cluster, uint64_t now_ms,
		      struct dsm_cluster_action *action)
{
	cluster->now_ms = now_ms;
	if (now_ms >= cluster->wake_ms) {
		cluster->wake_ms = UINT64_MAX;
		cluster_touch_all(cluster);
	}
	follow_arbiter(cluster);
	if (cluster->broadcasts != 0) {
		*action = (struct dsm_cluster_action){ .kind = DSM_CLUSTER_BROADCAST,
						       .event.kind =
							       __builtin_ctz(cluster->broadcasts) };
		cluster->broadcasts &= cluster->broadcasts - 1;
		return true;
	}
	do {
		while (!list_empty(&cluster->dirty)) {
			struct dsm_cluster_lun *lun = list_first(&cluster->dirty,
								 struct dsm_cluster_lun, dirty);

			if (lun_next(cluster, lun, action))
				return true;
			list_remove(&lun->dirty);
		}
		if (commands_advance(cluster, action))
			return true;
	} while (!list_empty(&cluster->dirty));
	if (reread_arbiter(cluster, action))
		return true;
	if (!cluster->roster_dirty)
		return false;
	cluster->roster_dirty = false;
	*action = (struct dsm_cluster_action){ .kind = DSM_CLUSTER_STORE };
	return true;
}

void dsm_cluster_init(struct dsm_cluster *cluster, const char *boot_id)
{
	*cluster = (struct dsm_cluster){ .boot_id = boot_id, .wake_ms = UINT64_MAX };
	list_init(&cluster->luns);
	list_init(&cluster->dirty);
}

void dsm_cluster_configure(struct dsm_cluster *cluster, bool has_arbiter,
			   const struct dsm_roster *roster,
			   const struct dsm_reservation_record *record, uint64_t now_ms)
{
	cluster->now_ms = now_ms;
	cluster->has_arbiter = has_arbiter;
	cluster->roster = roster ? *roster : (struct dsm_roster){ 0 };
	roster_update_awaited(cluster);
	dsm_cluster_set_arbiter(cluster, NULL);
	if (has_arbiter && record) {
		apply_record(cluster, record);
		dsm_cluster_require_reboot(cluster, reboot_reason_of(cluster, record));
	} else {
		set_membership(cluster, has_arbiter ? DSM_MEMBERSHIP_UNKNOWN : DSM_MEMBERSHIP_NONE,
			       0);
	}
}

void dsm_cluster_set_nodes(struct dsm_cluster *cluster, const struct dsm_node_list *nodes)
{
	cluster->listed = *nodes;
	roster_update_awaited(cluster);
	cluster_touch_all(cluster);
}

void dsm_cluster_set_arbiter(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun)
{
	struct dsm_cluster_lun *each;

	if (cluster->arbiter == lun)
		return;
	cluster->arbiter = lun;
	/* Each state machine numbers its own reads. */
	cluster->processed_read = cluster->wanted_read = cluster->requested_read = 0;
	cluster->processed_state = DSM_RESERVATION_STATE_UNKNOWN;
	list_for_each(each, &cluster->luns, node)
		each->needed_read = 0;
	cluster_reconfigure_luns(cluster);
}

void dsm_cluster_add(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun)
{
	lun->old_users = DSM_OLD_USERS_UNKNOWN;
	list_append(&cluster->luns, &lun->node);
	list_append(&cluster->dirty, &lun->dirty);
}

void dsm_cluster_remove(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun)
{
	commands_remove_lun(cluster, lun);
	list_remove(&lun->node);
	list_remove(&lun->dirty);
	if (cluster->arbiter == lun)
		dsm_cluster_set_arbiter(cluster, NULL);
}

void dsm_cluster_touch(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun)
{
	struct dsm_reservation_view view;

	cluster_touch(cluster, lun);
	if (lun != cluster->arbiter || !lun->pr || !lun->command)
		return;
	/* The registration can complete before the next dsm_cluster_next(). */
	dsm_reservation_view(lun->pr, &view);
	if (is_returning(cluster, &view))
		cluster->broadcasts |= 1U << DSM_RESERVATION_RETURNING;
}

void dsm_cluster_fill_config(const struct dsm_cluster *cluster, const struct dsm_cluster_lun *lun,
			     struct dsm_reservation_config *config)
{
	config->membership = DSM_MEMBERSHIP_NONE;
	config->awaited = &cluster->awaited;
	config->old_users = old_users_of(lun);
	config->role = lun == cluster->arbiter ? DSM_ROLE_ARBITER
		       : lun->optional         ? DSM_ROLE_OPTIONAL
					       : DSM_ROLE_REQUIRED;
	config->aptpl |= config->role == DSM_ROLE_ARBITER;
	if (!depends_on_arbiter(cluster, lun)) {
		config->join &= cluster->reboot == DSM_REBOOT_NONE; /* it may be a new arbiter */
		return;
	}
	config->membership = cluster->membership;
	if (cluster->key != 0) /* other members would remove any other key */
		config->key = cluster->key;
}
