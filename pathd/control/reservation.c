/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "pathd/cause.h"

#include "manager/describe.h"
#include "manager/reservations.h"
#include "manager/views.h"

#include "methods.h"

/* ---- queries ---- */

static void on_list(struct call *call)
{
	const char *map = call_text(call, "map");
	struct fault fault = { 0 };
	uint32_t map_id;

	if (map && manager_find_map(call_manager(call), map, &map_id, &fault) < 0)
		call_fault(call, "map", map, &fault);
	else
		call_reply_with(call, "reservations",
				manager_describe_reservations(call_manager(call), map));
}

static void on_list_fences(struct call *call)
{
	const char *map = call_text(call, "map");
	struct json_object *fences = manager_describe_fences(call_manager(call), map);
	struct fault fault = { 0 };

	if (!fences) {
		fault_because(&fault, CAUSE_NO_MAP, -ENOENT, "there is no map %s", map);
		call_fault(call, "map", map, &fault);
		return;
	}
	call_reply_with(call, "fences", fences);
}

/* ---- changes ---- */

static enum dsm_reservation_verb verb_of(const char *action)
{
	static const char *const names[] = {
		[DSM_RESERVATION_JOIN] = "join",       [DSM_RESERVATION_UNFENCE] = "unfence",
		[DSM_RESERVATION_LEAVE] = "leave",     [DSM_RESERVATION_RESERVE] = "reserve",
		[DSM_RESERVATION_RELEASE] = "release", [DSM_RESERVATION_PREEMPT] = "preempt",
		[DSM_RESERVATION_FENCE] = "fence",     [DSM_RESERVATION_CLEAR] = "clear",
		[DSM_RESERVATION_REKEY] = "rekey",
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(names[i], action) == 0)
			return (enum dsm_reservation_verb)i;
	return DSM_RESERVATION_VERIFY; /* the only other value that the interface allows */
}

/* Convert the parameter `node`, if present, to the reservation key of that cluster node. */
static bool read_node(struct call *call, const struct manager_node_ids *ids, uint64_t *key)
{
	int64_t node = 0;

	if (!call_number(call, "node", 1, UINT16_MAX, &node))
		return false;
	if (node == 0)
		return true;
	if (ids->cluster_id == 0) {
		call_refuse(call, "node", "has no key: the cluster id is not set", "");
		return false;
	}
	*key = reservation_key(ids->cluster_id, (uint16_t)node);
	return true;
}

/* Read the key to preempt from `key` or, for a fence only, from `node`. */
static bool read_victim(struct call *call, const struct manager_node_ids *ids,
			struct dsm_reservation_order *order)
{
	const bool takes_key = order->verb == DSM_RESERVATION_PREEMPT ||
			       order->verb == DSM_RESERVATION_FENCE;
	const char *text = call_text(call, "key");
	struct fault fault = { 0 };

	if (call_object(call, "node") && (text || order->verb != DSM_RESERVATION_FENCE)) {
		call_refuse(call, "node", "goes with fence only, and not with key", "");
		return false;
	}
	if (text && !takes_key) {
		call_refuse(call, "key", "goes with preempt and fence only", "");
		return false;
	}
	if (text && reservation_key_parse(text, &order->key, &fault) < 0) {
		call_refuse(call, "key", "is not a key", "1 to 16 hexadecimal digits, not all 0");
		return false;
	}
	if (!read_node(call, ids, &order->key))
		return false;
	if (takes_key && order->key == 0) {
		call_refuse(call, "key", "is missing", "");
		return false;
	}
	if (takes_key && order->key == manager_ids_key(ids)) {
		call_refuse(call, text ? "key" : "node", "is this node itself: that is leave", "");
		return false;
	}
	return true;
}

/*
 * Accept only reservation types that all registrants share. A type that lets only one I_T nexus
 * write would block this node's other paths.
 */
static bool read_type(struct call *call, struct dsm_reservation_order *order)
{
	const char *text = call_text(call, "type");

	if (!text)
		return true;
	if (order->verb != DSM_RESERVATION_RESERVE && order->verb != DSM_RESERVATION_RELEASE) {
		call_refuse(call, "type", "goes with reserve and release only", "");
		return false;
	}
	if (scsi_pr_type_parse(text, &order->type) == 0 && scsi_pr_type_shared(order->type))
		return true;
	call_refuse(call, "type", "is not a type that several paths can use",
		    "write-exclusive-registrants, exclusive-access-registrants, "
		    "write-exclusive-all-registrants, exclusive-access-all-registrants");
	return false;
}

/*
 * Require force for CLEAR, and for preempting a key that does not belong to a node of this cluster.
 */
static int check_meant(const struct manager_node_ids *ids,
		       const struct dsm_reservation_order *order, struct fault *fault)
{
	char whose[32];

	if (order->force)
		return 0;
	if (order->verb == DSM_RESERVATION_CLEAR)
		return fault_because(fault, CAUSE_NEEDS_FORCE, -EBUSY,
				     "clear takes away the keys of all nodes, and what is "
				     "reserved");
	if (order->verb != DSM_RESERVATION_PREEMPT ||
	    reservation_key_owner(order->key, manager_ids_key(ids)) == RESERVATION_KEY_PEER)
		return 0;
	reservation_key_describe(order->key, manager_ids_key(ids), whose, sizeof(whose));
	return fault_because(fault, CAUSE_NEEDS_FORCE, -EBUSY,
			     "the key is not of this cluster, but of: %s", whose);
}

static void on_change(struct call *call)
{
	const char *map = call_text(call, "map");
	struct manager_reservation_order change = {
		.map = map,
		.order = { .verb = verb_of(call_text(call, "action")),
			   .force = call_flag(call, "force") },
	};
	struct manager_reply reply;
	struct manager_node_ids ids;
	struct fault fault = { 0 };
	char who[ACCESS_WHO_SIZE];

	manager_node_ids(call_manager(call), &ids);
	if (!read_victim(call, &ids, &change.order) || !read_type(call, &change.order))
		return;
	call_who(call, who);
	change.who = who;
	reply = call_await_parts(call, "reservation", map, "results");
	if (check_meant(&ids, &change.order, &fault) < 0 ||
	    manager_reservation_change(call_manager(call), &change, &reply, &fault) < 0)
		call_fault(call, "reservation", map, &fault);
}

const struct method methods_reservation[] = {
	{ .name = "ListReservations", .handle = on_list, .read = true },
	{ .name = "ListFences", .handle = on_list_fences, .read = true },
	{ .name = "ChangeReservation", .handle = on_change },
	{ 0 },
};
