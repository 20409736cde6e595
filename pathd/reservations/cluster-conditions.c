/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports problems that would make a fence fail or be ineffective, before a fence is needed. */
#include <errno.h>

#include "pathd/cause.h"
#include "pathd/dsm-quirks.h"

#include "core/conditions.h"
#include "reservation.h"
#include "maps/paths/paths.h"

/* ---- this node ---- */

int cluster_require_arbiter(const struct cluster *cluster, struct fault *fault)
{
	const char *wwid = NULL;
	const struct cluster_lun *lun;

	if (cluster->dsm.has_arbiter)
		return 0;
	if (!reservations_enabled(cluster->manager))
		return fault_set(fault, -EOPNOTSUPP,
				 "persistent reservations are disabled %s; see pathd-cluster(7)",
				 cluster->manager->setup.config->reservation.use == CONFIG_USE_NO
					 ? "by use = no in pathd.conf"
					 : "until `pathctl pr join MAP --arbiter` has succeeded");
	/* Suggest the lowest WWID, which is most likely the same on all nodes. */
	list_for_each(lun, &cluster->dsm.luns, dsm.node)
		if (!lun->dsm.optional && (!wwid || strcmp(lun->wwid, wwid) < 0))
			wwid = lun->wwid;
	return fault_set_cause(fault, CAUSE_ARBITER_REQUIRED, -EOPNOTSUPP,
			       "fencing requires an arbiter, a LUN that all nodes share; run "
			       "`pathctl pr join %.128s --arbiter` on every node",
			       wwid ? wwid : "WWID");
}

/* Being fenced and a loss of keys are reported separately. */
static bool is_usable(const struct dsm_cluster_lun *arbiter)
{
	struct dsm_reservation_view view;

	if (!arbiter || !arbiter->reachable)
		return false;
	dsm_reservation_view(arbiter->pr, &view);
	return view.snapshot->complete && view.state != DSM_RESERVATION_STATE_FOREIGN &&
	       view.state != DSM_RESERVATION_STATE_BLOCKED;
}

/* The delay keeps the start of the daemon and short outages out of the log. */
static uint64_t check_arbiter(struct cluster *cluster)
{
	struct event_origin *node = &cluster->manager->node.origin;
	const uint64_t now_ms = manager_now_ms(cluster->manager);

	if (!cluster->dsm.has_arbiter || is_usable(cluster->dsm.arbiter)) {
		cluster->arbiter_down_ms = 0;
		condition_clear(node, CONDITION_ARBITER_UNAVAILABLE);
		return UINT64_MAX;
	}
	if (cluster->arbiter_down_ms == 0)
		cluster->arbiter_down_ms = now_ms;
	if (now_ms < cluster->arbiter_down_ms + DSM_CLUSTER_WAIT_MS)
		return cluster->arbiter_down_ms + DSM_CLUSTER_WAIT_MS;
	condition_raise(node, CONDITION_ARBITER_UNAVAILABLE,
			"the arbiter LUN %.128s, which records the cluster's members, is "
			"unreachable or this node cannot register on it, so this node cannot fence "
			"other nodes or start to use shared LUNs",
			cluster->arbiter);
	return UINT64_MAX;
}

static void check_former_members(struct cluster *cluster)
{
	struct event_origin *node = &cluster->manager->node.origin;
	const struct dsm_roster *roster = &cluster->dsm.roster;
	unsigned int first = 0, count = 0;
	char hint[160];
	char more[40] = "";

	for (size_t i = 0; i < ARRAY_SIZE(roster->nodes); i++)
		if (roster->states[i] == DSM_NODE_FORMER && count++ == 0)
			first = roster->nodes[i];
	if (count == 0) {
		condition_clear(node, CONDITION_FORMER_MEMBER);
		return;
	}
	if (count > 1)
		snprintf(more, sizeof(more), " (and %u more)", count - 1);
	snprintf(hint, sizeof(hint),
		 "reboot node %u and run `pathctl pr unfence --all` there, or run `pathctl pr "
		 "fence %u --all` on this node",
		 first, first);
	condition_raise_with_hint(
		node, CONDITION_FORMER_MEMBER, hint,
		"node %u%s has no key on the arbiter LUN but is not known to be fenced, and may "
		"still be writing; this node does not start to use LUNs with that node's key",
		first, more);
}

/* A known fence is reported separately, and so is an independent LUN that has lost its keys. */
static void check_reboot(struct cluster *cluster)
{
	struct event_origin *node = &cluster->manager->node.origin;
	const enum dsm_reboot reason = cluster->dsm.reboot;

	if (reason == DSM_REBOOT_NONE || reason == DSM_REBOOT_FENCED)
		condition_clear(node, CONDITION_POSSIBLY_FENCED);
	else
		condition_raise(node, CONDITION_POSSIBLY_FENCED, "%s", dsm_reboot_text(reason));
}

uint64_t cluster_update_conditions(struct cluster *cluster)
{
	check_reboot(cluster);
	check_former_members(cluster);
	return check_arbiter(cluster);
}

/* ---- maps ---- */

static void check_fenced_peer(const struct reservation *reservation)
{
	struct event_origin *map = &reservation->map->origin;

	if (reservation->lun && reservation->lun->dsm.fenced_peer != 0)
		condition_raise(map, CONDITION_FENCE_INCOMPLETE,
				"node %u was fenced or has left, but still has a key and can write",
				reservation->lun->dsm.fenced_peer);
	else
		condition_clear(map, CONDITION_FENCE_INCOMPLETE);
}

/* Returns the ID of a node that has a key on the arbiter @map but is not in the node list, or 0. */
static uint16_t find_unlisted_member(const struct map *map,
				     const struct dsm_reservation_snapshot *keys)
{
	const struct dsm_node_list *listed = &map->manager->cluster->dsm.listed;

	if (listed->count == 0 || listed->unknown ||
	    !map_record_is_arbiter(map->manager, map->record))
		return 0;
	for (size_t i = 0; i < keys->peer_count; i++)
		if (!dsm_node_list_has(listed, keys->peers[i]))
			return keys->peers[i];
	return 0;
}

/* Both kinds of keys can fail a fence, because its victim may be using them. */
static void check_unknown_keys(struct map *map, const struct dsm_reservation_view *view)
{
	const bool is_registered = view->record->intent == DSM_RESERVATION_REGISTERED &&
				   view->record->confirmed;
	const uint16_t unlisted = find_unlisted_member(map, view->snapshot);
	char owner_text[32];

	if (is_registered && view->foreign_key != 0) {
		reservation_key_describe(view->foreign_key, view->record->key, owner_text,
					 sizeof(owner_text));
		condition_raise(
			&map->origin, CONDITION_FOREIGN_KEY,
			"the key %016llx (%s) from outside this cluster is registered, and its "
			"owner can write",
			(unsigned long long)view->foreign_key, owner_text);
	} else if (is_registered && unlisted != 0) {
		condition_raise_with_hint(
			&map->origin, CONDITION_FOREIGN_KEY,
			"correct the node list (`pathctl node show`) on all nodes; if that node is no "
			"longer a member, run `pathctl pr fence NODE --all`",
			"node %u is registered but not in the node list, so fences can fail",
			unlisted);
	} else {
		condition_clear(&map->origin, CONDITION_FOREIGN_KEY);
	}
}

void reservation_update_conditions(const struct reservation *reservation)
{
	struct map *map = reservation->map;
	struct dsm_reservation_view view;

	check_fenced_peer(reservation);
	dsm_reservation_view(reservation->pr, &view);
	check_unknown_keys(map, &view);
	if (view.state == DSM_RESERVATION_STATE_JOINED && !view.record->reserves)
		condition_raise(&map->origin, CONDITION_NOT_RESERVED, "any host can write: %s",
				view.reason);
	else
		condition_clear(&map->origin, CONDITION_NOT_RESERVED);
	if (view.snapshot->peer_count > 1 && map_has_quirk(map, DSM_QUIRK_PREEMPT_REMOVES_ALL_KEYS))
		condition_raise(&map->origin, CONDITION_PREEMPT_REMOVES_ALL,
				"fencing one node on this target also removes the keys of the "
				"other nodes");
	else
		condition_clear(&map->origin, CONDITION_PREEMPT_REMOVES_ALL);
	if (view.same_name_node != 0)
		condition_raise_with_hint(
			&map->origin, CONDITION_FENCE_UNRELIABLE,
			"run `pathctl pr leave --all` on both nodes, change the initiator name of one and reboot it, then run `pathctl pr join --all` on both",
			"node %u has the same initiator name as this node, so the target confuses their registrations and a fence fails",
			view.same_name_node);
	else if (view.state == DSM_RESERVATION_STATE_JOINED &&
		 map_has_quirk(map, DSM_QUIRK_INHERITS_KEYS))
		condition_raise(
			&map->origin, CONDITION_FENCE_UNRELIABLE,
			"fences fail, because this target can let a fenced node write again after a reconnect");
	else
		condition_clear(&map->origin, CONDITION_FENCE_UNRELIABLE);
}

void manager_visit_deleted_luns(struct manager *manager,
				void (*visit)(void *owner, const char *map), void *owner)
{
	const struct map_record *record;

	list_for_each(record, &manager->maps->records, node)
		if (manager->cluster->dsm.has_arbiter && cluster_expects(manager, record) &&
		    !map_record_is_awaited(manager, record) &&
		    record->reservation.seen_nodes != 0 && !map_record_is_optional(manager, record))
			visit(owner, record->stored.name);
}
