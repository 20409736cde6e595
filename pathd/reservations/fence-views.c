/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* JSON descriptions of reservation keys, members and stored fences. */
#include <json-c/json.h>

#include "util/json-members.h"
#include "core/describe.h"
#include "reservation.h"

/* ---- keys ---- */

static const char *owner_name(enum reservation_key_owner owner)
{
	switch (owner) {
	case RESERVATION_KEY_OWN:
		return "own";
	case RESERVATION_KEY_PEER:
		return "peer";
	case RESERVATION_KEY_FOREIGN:
		return "foreign";
	case RESERVATION_KEY_UNKNOWN:
		return "unknown";
	}
	return "unknown";
}

void reservation_put_key(struct json_object *out, const char *name, uint64_t key)
{
	char text[RESERVATION_KEY_TEXT_SIZE] = "";

	if (key != 0)
		reservation_key_format(key, text);
	put_text(out, name, text);
}

/* Only the keys of this cluster contain a node ID. */
static void put_node(struct json_object *out, uint64_t key, uint64_t own)
{
	if (reservation_key_owner(key, own) <= RESERVATION_KEY_PEER)
		put_number(out, "node", reservation_key_node(key));
}

struct json_object *reservation_describe_key(uint64_t key, uint32_t registrations, uint64_t own)
{
	struct json_object *out = json_object_new_object();
	char owner_text[32];

	reservation_key_describe(key, own, owner_text, sizeof(owner_text));
	reservation_put_key(out, "key", key);
	put_number(out, "registrations", registrations);
	put_text(out, "owner", owner_name(reservation_key_owner(key, own)));
	put_text(out, "owner_text", owner_text);
	put_node(out, key, own);
	return out;
}

/* ---- members ---- */

int manager_describe_members(struct manager *manager, struct json_object **out, struct fault *fault)
{
	static const char *const memberships[] = {
		[DSM_MEMBERSHIP_NONE] = "unknown",     [DSM_MEMBERSHIP_UNKNOWN] = "unknown",
		[DSM_MEMBERSHIP_MEMBER] = "member",    [DSM_MEMBERSHIP_LOST] = "lost",
		[DSM_MEMBERSHIP_OUT] = "unregistered", [DSM_MEMBERSHIP_FENCED] = "fenced",
	};
	static const char *const states[] = {
		[DSM_NODE_MEMBER] = "member",
		[DSM_NODE_REMOVED] = "removed",
		[DSM_NODE_FORMER] = "former",
	};
	const struct dsm_cluster *cluster = &manager->cluster->dsm;
	struct dsm_reservation_view arbiter = { 0 };
	struct json_object *nodes;

	if (cluster_require_arbiter(manager->cluster, fault) < 0)
		return fault->code;
	nodes = json_object_new_array();
	for (size_t i = 0; i < ARRAY_SIZE(cluster->roster.nodes); i++) {
		const uint8_t state = cluster->roster.states[i];
		struct json_object *node;

		if (state == DSM_NODE_UNKNOWN || state >= ARRAY_SIZE(states))
			continue;
		node = json_object_new_object();
		put_number(node, "node", cluster->roster.nodes[i]);
		put_text(node, "state", states[state]);
		json_object_array_add(nodes, node);
	}
	*out = json_object_new_object();
	put_text(*out, "arbiter", manager->cluster->arbiter);
	put_text(*out, "membership", memberships[cluster->membership]);
	put(*out, "nodes", nodes);
	if (cluster->arbiter && cluster->arbiter->pr)
		dsm_reservation_view(cluster->arbiter->pr, &arbiter);
	if (arbiter.reservation_known)
		put_flag(*out, "aptpl", arbiter.aptpl);
	return 0;
}

/* ---- fences ---- */

static const char *fence_state_name(enum store_fence_state state)
{
	switch (state) {
	case STORE_FENCE_DONE:
		return "done";
	case STORE_FENCE_BY_PEER:
		return "fenced-by-peer";
	case STORE_FENCE_LIFTED:
		return "lifted";
	}
	return "lifted";
}

static const char *abort_method_name(enum dsm_reservation_abort_method ending)
{
	switch (ending) {
	case DSM_ABORT_METHOD_NONE:
		return "none";
	case DSM_ABORT_METHOD_PREEMPT:
		return "abort";
	case DSM_ABORT_METHOD_RESET:
		return "reset";
	case DSM_ABORT_METHOD_FLUSH:
		return "flush";
	}
	return "none";
}

static struct json_object *describe_keys(const struct store_keys *keys, uint64_t own)
{
	struct json_object *out = json_object_new_object();
	struct json_object *list = json_object_new_array();

	for (uint32_t i = 0; i < keys->count; i++)
		json_object_array_add(list, reservation_describe_key(keys->keys[i],
								     keys->registrations[i], own));
	put_number(out, "generation", keys->generation);
	put(out, "keys", list);
	return out;
}

struct listing {
	struct json_object *array;
	uint64_t own; /* this node's key; 0: it has none */
};

static void add_fence(void *owner, const char *map, const struct store_fence *fence)
{
	const struct listing *listing = owner;
	struct json_object *out = json_object_new_object();

	put_text(out, "map", map);
	put_text(out, "wwid", fence->wwid);
	reservation_put_key(out, "victim", fence->victim);
	put_node(out, fence->victim, listing->own);
	put_text(out, "state", fence_state_name(fence->state));
	put_text(out, "requested_by", fence->requester);
	put_number(out, "requested_us", fence->requested_us);
	if (fence->ended_us != 0)
		put_number(out, "ended_us", fence->ended_us);
	put_text(out, "abort_method", abort_method_name(fence->abort_method));
	put_text(out, "result", fence->result);
	put(out, "before", describe_keys(&fence->before, listing->own));
	put(out, "after", describe_keys(&fence->after, listing->own));
	json_object_array_add(listing->array, out);
}

struct json_object *manager_describe_fences(struct manager *manager, const char *map)
{
	struct listing listing = { json_object_new_array(), manager->node.key };

	if (manager_visit_fences(manager, map, add_fence, &listing))
		return listing.array;
	json_object_put(listing.array);
	return NULL;
}
