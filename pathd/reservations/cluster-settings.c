/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The node list and the arbiter that apply, and the rules for changing them by command. */
#include <errno.h>

#include "maps/identity/identity.h"
#include "maps/records/records.h"
#include "reservation.h"

/* ---- the node list ---- */

enum cluster_nodes_source cluster_nodes_source(const struct manager *manager)
{
	const struct config_reservation *config = &manager->setup.config->reservation;

	if (config->nodes.count > 0 || config->nodes.unknown)
		return CLUSTER_NODES_FILE;
	if (*manager->node.stored.nodes && !config->has_nodes_file)
		return CLUSTER_NODES_STORED;
	return node_follows_corosync(manager) ? CLUSTER_NODES_COROSYNC : CLUSTER_NODES_NONE;
}

void cluster_read_nodes(const struct manager *manager, struct dsm_node_list *out)
{
	switch (cluster_nodes_source(manager)) {
	case CLUSTER_NODES_NONE:
	case CLUSTER_NODES_FILE:
		*out = manager->setup.config->reservation.nodes;
		break;
	case CLUSTER_NODES_STORED:
		node_names_parse(manager->node.stored.nodes, out, NULL);
		break;
	case CLUSTER_NODES_COROSYNC:
		*out = manager->cluster->corosync_nodes;
		out->unknown |= out->count == 0;
		break;
	}
}

const char *cluster_node_name(const struct manager *manager, uint16_t node,
			      char name[NODE_NAME_SIZE])
{
	const char *const names[] = {
		[CLUSTER_NODES_NONE] = "",
		[CLUSTER_NODES_FILE] = manager->setup.config->reservation.node_names,
		[CLUSTER_NODES_STORED] = manager->node.stored.nodes,
		[CLUSTER_NODES_COROSYNC] = manager->cluster->corosync_names,
	};

	return node_names_find(names[cluster_nodes_source(manager)], node, name);
}

int reservations_require_node_list(const struct manager *manager, struct fault *fault)
{
	const struct dsm_node_list *listed = &manager->cluster->dsm.listed;

	if (listed->count == 0 || listed->unknown)
		return fault_set_cause(
			fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
			"cannot set the arbiter without a valid node list: its "
			"reservation would lock out the nodes that have not joined yet");
	if (!dsm_node_list_has(listed, manager->node.ids.node_id))
		return fault_set_cause(
			fault, CAUSE_CLUSTER_NOT_SET, -EOPNOTSUPP,
			"cannot set the arbiter: this node's ID %u is not in the node list",
			manager->node.ids.node_id);
	return 0;
}

/* ---- the arbiter ---- */

bool map_record_is_arbiter(const struct manager *manager, const struct map_record *record)
{
	const char *arbiter = node_arbiter(manager);

	return *arbiter && map_record_has_cluster_wwid(manager, record, arbiter);
}

enum dsm_reboot reservations_reboot_reason(const struct manager *manager)
{
	return dsm_cluster_reboot_reason(&manager->cluster->dsm, NULL);
}

bool reservations_await_unfence(const struct manager *manager)
{
	const struct map_record *record;

	list_for_each(record, &manager->maps->records, node) {
		const enum dsm_reservation_intent intent = record->reservation.intent;
		const bool decides = *node_arbiter(manager)
					     ? map_record_is_arbiter(manager, record)
					     : record->disk_mode == STORE_DISK_CLUSTER;

		if (decides && (intent == DSM_RESERVATION_FENCED || intent == DSM_RESERVATION_LOST))
			return true;
	}
	return reservations_reboot_reason(manager) != DSM_REBOOT_NONE;
}

int reservations_check_change(const struct manager *manager, const char *what, struct fault *fault)
{
	if (!reservations_await_unfence(manager))
		return 0;
	return fault_set(fault, -EKEYREVOKED,
			 "cannot change %s: this node is fenced or has lost its key; unfence it "
			 "first, or add --without-reboot if no other node has taken over",
			 what);
}

int cluster_check_retire_arbiter(const struct manager *manager, const struct map_record *record,
				 struct fault *fault)
{
	const struct map_record *other;

	if (*manager->setup.config->reservation.arbiter || !map_record_is_arbiter(manager, record))
		return 0;
	if (reservations_await_unfence(manager))
		return fault_set(
			fault, -EKEYREVOKED,
			"cannot retire the arbiter %s: this node is fenced or has lost its key",
			record->stored.name);
	list_for_each(other, &manager->maps->records, node)
		if (other != record && other->disk_mode == STORE_DISK_CLUSTER)
			return fault_set_cause(
				fault, CAUSE_ARBITER_REQUIRED, -EOPNOTSUPP,
				"cannot retire the arbiter %s: retire map %s first, or choose "
				"another arbiter with `pathctl pr join WWID --arbiter`",
				record->stored.name, other->stored.name);
	return 0;
}
