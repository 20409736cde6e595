/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Describes the cluster's nodes, and the keys that they and other hosts have on a cluster disk. */
#include <inttypes.h>
#include <json-c/json.h>
#include <stdlib.h>

#include "core/describe.h"
#include "reservation.h"
#include "util/json-members.h"

static void put_name(struct json_object *out, const struct manager *manager, uint16_t node)
{
	char name[NODE_NAME_SIZE];

	if (*cluster_node_name(manager, node, name))
		put_text(out, "name", name);
}

/* ---- keys ---- */

/* If the record has no key, the key from the node's IDs identifies its peers. */
static uint64_t own_key(const struct map *map)
{
	return map->record->reservation.key ?: map->manager->node.key;
}

/* Returns why the key of another node of this cluster should not be registered, or NULL. */
static const char *why_stale(const struct dsm_cluster *cluster, uint16_t node)
{
	const bool has_list = cluster->listed.count > 0 && !cluster->listed.unknown;
	const enum dsm_node_state state = dsm_roster_state(&cluster->roster, node);

	if (cluster->membership == DSM_MEMBERSHIP_MEMBER && state == DSM_NODE_REMOVED)
		return "its node was fenced or has left";
	if (cluster->membership == DSM_MEMBERSHIP_MEMBER && state == DSM_NODE_FORMER)
		return "its node has no key on the arbiter, but may be running";
	if (has_list && !dsm_node_list_has(&cluster->listed, node))
		return "its node is not in the node list; if it is running, correct the list instead";
	return NULL;
}

static void put_removal(struct json_object *out, const struct map *map, uint64_t key)
{
	const struct dsm_cluster *cluster = &map->manager->cluster->dsm;
	const enum reservation_key_owner owner = reservation_key_owner(key, own_key(map));
	const char *name = map->record->stored.name;
	const uint16_t node = reservation_key_node(key);
	char command[2 * sizeof(map->record->stored.name) + 100];
	int length = 0;

	if (owner == RESERVATION_KEY_OWN && map->manager->node.key != 0 &&
	    key != map->manager->node.key) {
		put_text(out, "stale", "this node's IDs have changed");
		strcpy(command, "pathctl pr rekey --all");
	} else if (owner == RESERVATION_KEY_PEER && why_stale(cluster, node)) {
		put_text(out, "stale", why_stale(cluster, node));
		sprintf(command, "pathctl pr fence %u %s", node,
			cluster->has_arbiter ? "--all" : name);
	} else if (owner > RESERVATION_KEY_PEER && !reservation_key_is_probe(key)) {
		/* Only a registered node can preempt. */
		if (map->record->reservation.intent == DSM_RESERVATION_FOREIGN)
			length = sprintf(command, "pathctl pr join %s --force && ", name);
		sprintf(command + length, "pathctl pr preempt %016" PRIx64 " %s --force", key,
			name);
	} else {
		return;
	}
	put_text(out, "remove_with", command);
}

struct json_object *map_describe_keys(const struct map *map)
{
	struct json_object *keys = json_object_new_array();

	for (size_t i = 0; i < map->reservation->key_count; i++) {
		const struct manager_reservation_key *each = &map->reservation->keys[i];
		struct json_object *out = reservation_describe_key(each->key, each->registrations,
								   own_key(map));

		if (reservation_key_owner(each->key, own_key(map)) <= RESERVATION_KEY_PEER)
			put_name(out, map->manager, reservation_key_node(each->key));
		put_removal(out, map, each->key);
		json_object_array_add(keys, out);
	}
	return keys;
}

/* ---- nodes ---- */

static void add_node(struct dsm_node_list *list, uint16_t node)
{
	if (node != 0 && !dsm_node_list_has(list, node))
		dsm_node_list_add(list, node);
}

static void add_registered_nodes(struct dsm_node_list *list, const struct map *map)
{
	for (size_t i = 0; map->reservation && i < map->reservation->key_count; i++) {
		const uint64_t key = map->reservation->keys[i].key;

		if (reservation_key_owner(key, own_key(map)) <= RESERVATION_KEY_PEER)
			add_node(list, reservation_key_node(key));
	}
}

static int compare_nodes(const void *a, const void *b)
{
	return *(const uint16_t *)a - *(const uint16_t *)b;
}

static struct json_object *describe_nodes(const struct manager *manager)
{
	const struct dsm_node_list *listed = &manager->cluster->dsm.listed;
	struct json_object *nodes = json_object_new_array();
	struct dsm_node_list all = *listed;
	const struct map *map;

	add_node(&all, manager->node.ids.node_id);
	list_for_each(map, &manager->maps->all, node)
		add_registered_nodes(&all, map);
	qsort(all.nodes, all.count, sizeof(*all.nodes), compare_nodes);
	for (size_t i = 0; i < all.count; i++) {
		struct json_object *node = json_object_new_object();

		put_number(node, "node", all.nodes[i]);
		put_name(node, manager, all.nodes[i]);
		put_flag(node, "listed", dsm_node_list_has(listed, all.nodes[i]));
		json_object_array_add(nodes, node);
	}
	return nodes;
}

struct json_object *manager_describe_cluster(struct manager *manager)
{
	static const char *const sources[] = {
		[CLUSTER_NODES_NONE] = "none",
		[CLUSTER_NODES_FILE] = "configured",
		[CLUSTER_NODES_STORED] = "stored",
		[CLUSTER_NODES_COROSYNC] = "corosync",
	};
	const struct manager_node_ids *ids = &manager->node.ids;
	struct json_object *out = json_object_new_object();
	char cluster_id[RESERVATION_KEY_TEXT_SIZE] = "";

	if (ids->cluster_id != 0)
		snprintf(cluster_id, sizeof(cluster_id), "%012" PRIx64, ids->cluster_id);
	put_text(out, "cluster_id", cluster_id);
	if (ids->node_id != 0)
		put_number(out, "node_id", ids->node_id);
	put_text(out, "arbiter", manager->cluster->arbiter);
	put_text(out, "nodes_source", sources[cluster_nodes_source(manager)]);
	put(out, "nodes", describe_nodes(manager));
	return out;
}
