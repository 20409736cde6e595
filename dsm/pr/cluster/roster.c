/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The roster remembers the nodes that were seen on the arbiter. It distinguishes a node that was
 * fenced from a former member, whose key disappeared because the arbiter lost it.
 */
#include "pathd/reservation-key.h"

#include "internal.h"
#include "pr/lun/internal.h"

/* Return the index of @node, or DSM_RESERVATION_NODES_MAX. */
static size_t find_node(const struct dsm_roster *roster, uint16_t node)
{
	size_t i = 0;

	while (i < DSM_RESERVATION_NODES_MAX && roster->nodes[i] != node)
		i++;
	return i;
}

enum dsm_node_state dsm_roster_state(const struct dsm_roster *roster, uint16_t node)
{
	const size_t i = find_node(roster, node);

	return i < DSM_RESERVATION_NODES_MAX ? roster->states[i] : DSM_NODE_UNKNOWN;
}

static bool is_arbiter_reserved(const struct dsm_cluster *cluster)
{
	struct dsm_reservation_view view;

	if (!cluster->arbiter || !cluster->arbiter->pr || !cluster->roster.known)
		return false;
	dsm_reservation_view(cluster->arbiter->pr, &view);
	return view.record->reserves;
}

/* A node that never came to the reserved arbiter has no storage, or is already locked out. */
void roster_update_awaited(struct dsm_cluster *cluster)
{
	const bool reserved = is_arbiter_reserved(cluster);
	const bool from_roster = reserved &&
				 (cluster->listed.unknown || cluster->listed.count == 0);
	const uint16_t *nodes = from_roster ? cluster->roster.nodes : cluster->listed.nodes;
	const size_t count = from_roster ? DSM_RESERVATION_NODES_MAX : cluster->listed.count;

	cluster->awaited = (struct dsm_node_list){ .unknown = cluster->listed.unknown &&
							      !reserved };
	for (size_t i = 0; i < count; i++) {
		const enum dsm_node_state state = dsm_roster_state(&cluster->roster, nodes[i]);

		if (state != DSM_NODE_REMOVED && (state != DSM_NODE_UNKNOWN || !reserved))
			dsm_node_list_add(&cluster->awaited, nodes[i]);
	}
}

/* In a full roster, a new node replaces one that was removed. */
static void set_state(struct dsm_cluster *cluster, uint16_t node, enum dsm_node_state state)
{
	struct dsm_roster *roster = &cluster->roster;
	size_t i = find_node(roster, node);

	if (i == DSM_RESERVATION_NODES_MAX)
		i = find_node(roster, 0);
	for (size_t k = 0; k < DSM_RESERVATION_NODES_MAX && i == DSM_RESERVATION_NODES_MAX; k++)
		if (roster->states[k] == DSM_NODE_REMOVED)
			i = k;
	if (i == DSM_RESERVATION_NODES_MAX ||
	    (roster->nodes[i] == node && roster->states[i] == state))
		return;
	cluster->roster_dirty = true;
	roster->nodes[i] = node;
	roster->states[i] = (uint8_t)state;
	roster_update_awaited(cluster);
}

bool snapshot_has_peer(const struct dsm_reservation_snapshot *snapshot, uint16_t node)
{
	for (size_t i = 0; i < snapshot->peer_count; i++)
		if (snapshot->peers[i] == node)
			return true;
	return false;
}

/*
 * A restart resets PRGENERATION, and every registration and preempt increments it. So it is either
 * lower than before, or, after a second restart, the same but too low for the preserved keys. A
 * restart matters even with APTPL, because a LUN may hide a key until its node logs in again.
 */
static bool may_have_restarted(const struct dsm_roster *roster,
			       const struct dsm_reservation_snapshot *keys)
{
	return reservation_is_before(keys->generation, roster->generation) ||
	       (keys->generation == roster->generation && keys->generation < keys->registrations);
}

/* Nodes that share a LUN with this node may be running, although the arbiter does not list them. */
static void add_unknown_peers(struct dsm_cluster *cluster)
{
	struct dsm_reservation_view view;
	struct dsm_cluster_lun *lun;

	list_for_each(lun, &cluster->luns, node) {
		if (!lun->pr)
			continue;
		dsm_reservation_view(lun->pr, &view);
		for (size_t i = 0; view.may_open && i < view.snapshot->peer_count; i++)
			if (dsm_roster_state(&cluster->roster, view.snapshot->peers[i]) ==
			    DSM_NODE_UNKNOWN)
				set_state(cluster, view.snapshot->peers[i], DSM_NODE_FORMER);
	}
}

void roster_update(struct dsm_cluster *cluster, const struct dsm_reservation_snapshot *keys,
		   bool lost)
{
	struct dsm_roster *roster = &cluster->roster;
	const bool gap = lost || !roster->known ||
			 reservation_is_before(keys->generation, roster->generation);
	const bool not_fenced = lost || may_have_restarted(roster, keys);

	for (size_t i = 0; i < DSM_RESERVATION_NODES_MAX; i++)
		if (roster->states[i] == DSM_NODE_MEMBER &&
		    !snapshot_has_peer(keys, roster->nodes[i]))
			set_state(cluster, roster->nodes[i],
				  not_fenced ? DSM_NODE_FORMER : DSM_NODE_REMOVED);
	for (size_t i = 0; i < keys->peer_count; i++)
		set_state(cluster, keys->peers[i], DSM_NODE_MEMBER);
	if (gap)
		add_unknown_peers(cluster);
	cluster->roster_dirty |= gap || roster->generation != keys->generation;
	roster->known = true;
	roster->generation = keys->generation;
}

bool roster_note_unfenced(struct dsm_cluster *cluster, uint16_t node,
			  const struct dsm_reservation_snapshot *arbiter)
{
	/* A preempt increments PRGENERATION, and lowers the number of registrations. */
	if (arbiter->generation > arbiter->registrations ||
	    dsm_roster_state(&cluster->roster, node) != DSM_NODE_UNKNOWN)
		return false;
	set_state(cluster, node, DSM_NODE_FORMER);
	return true;
}

static enum dsm_node_state state_of_key(const struct dsm_cluster *cluster, uint64_t key)
{
	return reservation_key_owner(key, cluster->key) == RESERVATION_KEY_PEER
		       ? dsm_roster_state(&cluster->roster, reservation_key_node(key))
		       : DSM_NODE_UNKNOWN;
}

bool roster_is_member(const struct dsm_cluster *cluster, uint64_t key)
{
	return state_of_key(cluster, key) == DSM_NODE_MEMBER;
}

bool roster_may_miss(const struct dsm_cluster *cluster, uint64_t key)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(cluster->arbiter->pr, &view);
	return state_of_key(cluster, key) == DSM_NODE_FORMER ||
	       view.generation < view.registrations;
}

bool roster_may_have_hidden_node(const struct dsm_cluster *cluster, uint64_t key)
{
	for (size_t i = 0; i < DSM_RESERVATION_NODES_MAX; i++)
		if (cluster->roster.states[i] == DSM_NODE_FORMER &&
		    (key == 0 || reservation_key_node(key) == cluster->roster.nodes[i]) &&
		    dsm_reservation_may_hide(cluster->arbiter->pr,
					     reservation_key(reservation_key_cluster(cluster->key),
							     cluster->roster.nodes[i])))
			return true;
	return false;
}

void roster_note_fenced(struct dsm_cluster *cluster, uint64_t key, bool removed)
{
	const bool is_peer = reservation_key_owner(key, cluster->key) == RESERVATION_KEY_PEER;

	if (state_of_key(cluster, key) == DSM_NODE_FORMER ||
	    (removed && is_peer && state_of_key(cluster, key) == DSM_NODE_UNKNOWN))
		set_state(cluster, reservation_key_node(key), DSM_NODE_REMOVED);
}
