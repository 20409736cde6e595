/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A fence removes only the key that its victim should have. If a LUN has never shown that key, the
 * victim may be writing there with any key whose owner is unknown. If the arbiter lacks it now, the
 * victim may have changed its ID to one that the node list omits.
 */
#include <stdio.h>

#include "pathd/reservation-key.h"

#include "internal.h"

static bool list_exists(const struct dsm_node_list *list)
{
	return list->count > 0 && !list->unknown;
}

static uint64_t own_key(const struct dsm_cluster *cluster, const struct dsm_reservation_view *view)
{
	return view->record->key ?: cluster->key;
}

/* Return a foreign key, a key whose node ID the list of @nodes omits, or 0. */
static uint64_t find_unknown_key(const struct dsm_cluster *cluster,
				 const struct dsm_node_list *nodes,
				 const struct dsm_reservation_view *view)
{
	for (size_t i = 0; i < view->snapshot->peer_count && list_exists(nodes); i++)
		if (!dsm_node_list_has(nodes, view->snapshot->peers[i]))
			return reservation_key(reservation_key_cluster(own_key(cluster, view)),
					       view->snapshot->peers[i]);
	return view->foreign_key;
}

static bool shares_bit(uint16_t node, const uint16_t *others, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (others[i] != 0 && others[i] != node &&
		    dsm_node_bit(others[i]) == dsm_node_bit(node))
			return true;
	return false;
}

/* A stored bit is no evidence if another node or a truncated key list may have set it. */
static bool has_shown(const struct dsm_cluster *cluster, const struct dsm_reservation_view *view,
		      uint64_t seen, uint16_t node)
{
	const struct dsm_reservation_snapshot *keys = view->snapshot;
	const bool ambiguous = seen == UINT64_MAX ||
			       shares_bit(node, keys->peers, keys->peer_count) ||
			       shares_bit(node, cluster->roster.nodes, DSM_RESERVATION_NODES_MAX);

	return snapshot_has_peer(keys, node) || (seen & dsm_node_bit(node) && !ambiguous);
}

/* Return the key of a victim that the LUN has never shown, or 0. A check may have many victims. */
static uint64_t find_unseen_victim(const struct dsm_cluster *cluster,
				   const struct dsm_cluster_command *command,
				   const struct dsm_reservation_view *view, uint64_t seen)
{
	const uint64_t own = own_key(cluster, view), victim = command->request.key;
	const bool listed = list_exists(&command->nodes);
	const uint16_t *nodes = listed ? command->nodes.nodes : cluster->roster.nodes;
	const size_t count = listed ? command->nodes.count : DSM_RESERVATION_NODES_MAX;

	if (reservation_key_owner(victim, own) == RESERVATION_KEY_PEER)
		return has_shown(cluster, view, seen, reservation_key_node(victim)) ? 0 : victim;
	for (size_t i = 0; i < count && victim == 0; i++)
		if (nodes[i] != 0 && nodes[i] != reservation_key_node(own) &&
		    !has_shown(cluster, view, seen, nodes[i]))
			return reservation_key(reservation_key_cluster(own), nodes[i]);
	return victim;
}

static const char *remedy(const struct dsm_reservation_view *view, uint64_t key)
{
	if (key != view->foreign_key)
		return "correct the node list, or fence the unlisted node";
	if (view->snapshot->registered)
		return "remove it with `pathctl pr preempt KEY MAP --force`";
	return "unregister it on its host or, for another cluster's LUN, set reservation = no in [map WWID]";
}

bool victim_may_own_unknown_key(struct dsm_cluster *cluster,
				const struct dsm_cluster_command *command,
				const struct dsm_cluster_lun *lun,
				const struct dsm_reservation_view *view)
{
	const uint64_t key = find_unknown_key(cluster, &command->nodes, view);
	const bool may_be_new_id = lun == cluster->arbiter && key != view->foreign_key;
	const uint64_t seen = may_be_new_id ? 0 : view->record->seen_nodes;
	const uint64_t victim = key != 0 ? find_unseen_victim(cluster, command, view, seen) : 0;
	char victim_text[32], owner_text[32];

	if (victim == 0)
		return false;
	reservation_key_describe(victim, own_key(cluster, view), victim_text, sizeof(victim_text));
	reservation_key_describe(key, own_key(cluster, view), owner_text, sizeof(owner_text));
	snprintf(cluster->text, sizeof(cluster->text),
		 "%s %s on this LUN, and may be using the key %016llx (%s); %s", victim_text,
		 may_be_new_id ? "has no key" : "was never seen", (unsigned long long)key,
		 owner_text, remedy(view, key));
	return true;
}
