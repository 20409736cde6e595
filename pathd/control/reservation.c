/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <string.h>

#include "base/array.h"
#include "pathd/cause.h"

#include "commands/commands.h"
#include "core/describe.h"
#include "reservations/reservations.h"
#include "core/views.h"
#include "util/log.h"

#include "methods.h"
#include "reply.h"

/* ---- queries ---- */

static void add_deleted(void *reply, const char *map)
{
	struct json_object *list = NULL;

	if (!json_object_object_get_ex(reply, "deleted", NULL))
		put(reply, "deleted", json_object_new_array());
	if (json_object_object_get_ex(reply, "deleted", &list) && list)
		json_object_array_add(list, json_object_new_string(map));
}

static void on_list(struct call *call)
{
	const enum dsm_reboot reboot = reservations_reboot_reason(call_manager(call));
	const char *map = call_text(call, "map");
	struct fault fault = { 0 };
	struct json_object *reply;
	uint32_t map_id;

	if (map && manager_find_map(call_manager(call), map, &map_id, &fault) < 0) {
		call_fault(call, "map", map, &fault);
		return;
	}
	reply = json_object_new_object();
	put(reply, "reservations", manager_describe_reservations(call_manager(call), map));
	put_text(reply, "reboot_reason", dsm_reboot_text(reboot));
	put(reply, "cluster", manager_describe_cluster(call_manager(call)));
	if (!map)
		manager_visit_deleted_luns(call_manager(call), add_deleted, reply);
	call_reply(call, reply);
}

static void on_reread(struct call *call)
{
	const struct manager_reply reply = call_await(call, "reservation", NULL);

	manager_keys_reread(call_manager(call), &reply);
}

static void on_list_fences(struct call *call)
{
	const char *map = call_text(call, "map");
	struct json_object *fences = manager_describe_fences(call_manager(call), map);
	struct fault fault = { 0 };

	if (!fences) {
		fault_set_cause(&fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "map %s not found", map);
		call_fault(call, "map", map, &fault);
		return;
	}
	call_reply_with(call, "fences", fences);
}

static void on_list_members(struct call *call)
{
	struct json_object *reply;
	struct fault fault = { 0 };

	if (manager_describe_members(call_manager(call), &reply, &fault) < 0)
		call_fault(call, "reservation", NULL, &fault);
	else
		call_reply(call, reply);
}

/* ---- changes ---- */

static enum dsm_reservation_op verb_of(const char *action)
{
	static const char *const names[] = {
		[DSM_RESERVATION_JOIN] = "join",       [DSM_RESERVATION_UNFENCE] = "unfence",
		[DSM_RESERVATION_LEAVE] = "leave",     [DSM_RESERVATION_RESERVE] = "reserve",
		[DSM_RESERVATION_RELEASE] = "release", [DSM_RESERVATION_PREEMPT] = "preempt",
		[DSM_RESERVATION_FENCE] = "fence",     [DSM_RESERVATION_CLEAR] = "clear",
		[DSM_RESERVATION_REKEY] = "rekey",     [DSM_RESERVATION_VERIFY] = "verify",
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(names[i], action) == 0)
			return (enum dsm_reservation_op)i;
	return DSM_RESERVATION_CHECK_FENCE; /* the only other value that the interface allows */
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
		call_invalid_parameter(call, "node",
				       "cannot be converted to a key: the cluster ID is not set",
				       "");
		return false;
	}
	*key = reservation_key(ids->cluster_id, (uint16_t)node);
	return true;
}

static bool read_node_list(struct call *call, struct dsm_node_list *out)
{
	struct json_object *nodes = call_object(call, "nodes");

	for (size_t i = 0; nodes && i < json_object_array_length(nodes); i++) {
		const int64_t node = json_object_get_int64(json_object_array_get_idx(nodes, i));

		if (node < 1 || node > UINT16_MAX || i == ARRAY_SIZE(out->nodes)) {
			call_invalid_parameter(call, "nodes", "is not a valid node list",
					       "at most 129 IDs from 1 to 65535");
			return false;
		}
		dsm_node_list_add(out, (uint16_t)node);
	}
	return true;
}

/* Read the key to preempt from `key` or, for a fence or its check, from `node`. */
static bool read_key_to_preempt(struct call *call, const struct manager_node_ids *ids,
				struct dsm_reservation_request *request)
{
	const bool takes_key = request->op == DSM_RESERVATION_PREEMPT ||
			       request->op == DSM_RESERVATION_FENCE;
	const bool takes_node = request->op == DSM_RESERVATION_FENCE ||
				request->op == DSM_RESERVATION_CHECK_FENCE;
	const char *text = call_text(call, "key");
	struct fault fault = { 0 };

	if (call_object(call, "node") && (text || !takes_node)) {
		call_invalid_parameter(
			call, "node",
			"is valid only for fence and check_fence, and cannot be combined with key",
			"");
		return false;
	}
	if (text && !takes_key) {
		call_invalid_parameter(call, "key", "is valid only for preempt and fence", "");
		return false;
	}
	if (text && reservation_key_parse(text, &request->key, &fault) < 0) {
		call_invalid_parameter(call, "key", "is not a valid reservation key",
				       "1 to 16 hexadecimal digits, not all 0");
		return false;
	}
	if (!read_node(call, ids, &request->key))
		return false;
	if (takes_key && request->key == 0) {
		call_invalid_parameter(call, "key", "is missing", "");
		return false;
	}
	if (takes_key && request->key == manager_ids_key(ids)) {
		call_invalid_parameter(
			call, text ? "key" : "node",
			"refers to this node; use `pathctl pr leave` to unregister it", "");
		return false;
	}
	return true;
}

/*
 * Accept only reservation types that all registrants share. A type that lets only one I_T nexus
 * write would block this node's other paths.
 */
static bool read_type(struct call *call, struct dsm_reservation_request *request)
{
	const char *text = call_text(call, "type");

	if (!text)
		return true;
	if (request->op != DSM_RESERVATION_RESERVE && request->op != DSM_RESERVATION_RELEASE) {
		call_invalid_parameter(call, "type", "is valid only for reserve and release", "");
		return false;
	}
	if (scsi_pr_type_parse(text, &request->type) == 0 && scsi_pr_type_shared(request->type))
		return true;
	call_invalid_parameter(call, "type",
			       "is not a reservation type that supports multiple paths",
			       "write-exclusive-registrants, exclusive-access-registrants, "
			       "write-exclusive-all-registrants, exclusive-access-all-registrants");
	return false;
}

/*
 * Require force for CLEAR, and for preempting a key that does not belong to a node of this cluster.
 */
static int check_force_required(const struct manager_node_ids *ids,
				const struct dsm_reservation_request *request, struct fault *fault)
{
	char owner_text[32];

	if (request->force)
		return 0;
	if (request->op == DSM_RESERVATION_CLEAR)
		return fault_set_cause(fault, CAUSE_NEEDS_FORCE, -EBUSY,
				       "`pathctl pr clear` removes the reservation and the keys of "
				       "all nodes");
	if (request->op != DSM_RESERVATION_PREEMPT ||
	    reservation_key_owner(request->key, manager_ids_key(ids)) == RESERVATION_KEY_PEER)
		return 0;
	reservation_key_describe(request->key, manager_ids_key(ids), owner_text,
				 sizeof(owner_text));
	return fault_set_cause(fault, CAUSE_NEEDS_FORCE, -EBUSY,
			       "the key does not belong to a node of this cluster (owner: %s)",
			       owner_text);
}

static void on_retire(struct call *call)
{
	const char *map = call_text(call, "map");
	const struct manager_reply reply = call_await_parts(call, "reservation", map, "results");
	struct fault fault = { 0 };

	if (manager_cluster_retire(call_manager(call), map, call_flag(call, "force"), &reply,
				   &fault) < 0)
		call_fault(call, "reservation", map, &fault);
}

static int start_change(struct call *call, const struct manager_reservation_request *change,
			const struct manager_reply *reply, struct fault *fault)
{
	if (change->map && change->request.op == DSM_RESERVATION_JOIN)
		return manager_cluster_join(call_manager(call), change, reply, fault);
	if (change->as_arbiter)
		return fault_set(fault, -EINVAL, "arbiter is valid only for a join of one map");
	return manager_reservation_change(call_manager(call), change, reply, fault);
}

static void on_change(struct call *call)
{
	const char *map = call_text(call, "map");
	struct manager_reservation_request change = {
		.map = map,
		.request = { .op = verb_of(call_text(call, "action")),
			     .force = call_flag(call, "force") },
		.ignore_users = call_flag(call, "ignore_users"),
		.as_arbiter = call_flag(call, "arbiter"),
		.without_reboot = call_flag(call, "without_reboot"),
	};
	struct manager_reply reply;
	struct manager_node_ids ids;
	struct fault fault = { 0 };
	char requester[ACCESS_PEER_TEXT_SIZE];

	manager_node_ids(call_manager(call), &ids);
	if (!read_key_to_preempt(call, &ids, &change.request) ||
	    !read_type(call, &change.request) || !read_node_list(call, &change.nodes))
		return;
	if (!call_number(call, "timeout_ms", 0, INT32_MAX, &change.timeout_ms))
		return;
	call_describe_peer(call, requester);
	change.requester = requester;
	reply = call_await_parts(call, "reservation", map, "results");
	if (check_force_required(&ids, &change.request, &fault) < 0 ||
	    start_change(call, &change, &reply, &fault) < 0)
		call_fault(call, "reservation", map, &fault);
}

const struct method methods_reservation[] = {
	{ .name = "ListReservations", .handle = on_list, .read = true },
	{ .name = "RereadKeys", .handle = on_reread },
	{ .name = "ListFences", .handle = on_list_fences, .read = true },
	{ .name = "ListMembers", .handle = on_list_members, .read = true },
	{ .name = "ChangeReservation", .handle = on_change, .urgent = true },
	{ .name = "RetireClusterDisk", .handle = on_retire },
	{ 0 },
};
