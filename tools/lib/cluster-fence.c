/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The fence, and the checks that predict it.
 *
 * All nodes visit their cluster disks in the same order, and stop at the first failure. A preempt
 * succeeds only while its sender has a key. So the first LUN that two nodes share decides their race,
 * and the loser removes no key.
 */
#include <errno.h>

#include "base/cleanup.h"

#include "pathd/reservation-key.h"

#include "cluster-lun.h"

#define SLOW_WRITES_MS 8000 /* our limit: how long the backing device of LIO may hold a write */
#define REREAD_MS 1000      /* our limit: `pr status` must work while a LUN hangs */
#define RECONNECT_MS 500    /* estimate: sessions that reconnect together have logged in by then */

static uint16_t victim_of(const struct lun *lun)
{
	return reservation_key_node(lun->operation->victim_key);
}

/* ---- first pass: a node that cannot finish removes no key, so that the other node can win ---- */

/*
 * The victim may own a key that the node list does not explain, even if it has another one. A fence of
 * an unlisted ID is exempt, because that is how such keys are removed.
 */
static int check_keys_are_listed(struct lun *lun)
{
	const struct operation *operation = lun->operation;
	const struct dsm_node_list *listed = &operation->nodes;

	if (operation->call->force || listed->count == 0 ||
	    (operation->victim_key != 0 && !dsm_node_list_has(listed, victim_of(lun))))
		return 0;
	for (uint32_t i = 0; i < lun->keys.count; i++) {
		const uint64_t key = scsi_pr_key_at(lun->key_data, i);
		const uint16_t node = reservation_key_node(key);

		if (key != operation->own_key && !dsm_node_list_has(listed, node))
			return fault_set(
				operation->fault, -EKEYREJECTED,
				"node %u has a key, but is not in the node list; correct the "
				"list, or run `pathctl pr fence %u` if that node is gone",
				node, node);
	}
	return 0;
}

static int check_all_keys(struct lun *lun)
{
	if (lun_check_exclusive(lun) < 0)
		return lun->operation->fault->code;
	return check_keys_are_listed(lun);
}

/* The LUN can list this node's key for another host, or for a path that no longer exists. */
static int check_can_fence(struct lun *lun)
{
	struct fault *fault = lun->operation->fault;

	if (lun_read_as_member(lun) < 0)
		return fault->code;
	if (lun->map.state != DSM_DISK_JOINED)
		return fault_set(
			fault, -ENOKEY,
			"this node has not joined the shared LUN; run `pathctl pr join %.128s`",
			lun->map.name);
	return check_all_keys(lun);
}

/* An ID that is neither listed nor registered is probably a typing error. */
static int check_victim_exists(const struct operation *operation, uint16_t node)
{
	for_each_lun(lun, operation)
		if (lun->is_selected && lun_may_have_key(lun, operation->victim_key))
			return 0;
	if (dsm_node_list_has(&operation->nodes, node))
		return 0;
	return fault_set(operation->fault, -ENOENT,
			 "node %u is not in the node list, and has no key; `pathctl node show` "
			 "lists the nodes",
			 node);
}

/* The victim may use a shared LUN without having a key there. */
static int check_peers_are_absent(struct lun *lun)
{
	const uint16_t peer = lun_find_peer(lun);

	if (peer == 0)
		return 0;
	return fault_set(lun->operation->fault, -ENODATA,
			 "node %u has a key on a LUN that this node has not joined, and so cannot "
			 "fence on; run `pathctl pr join %.128s`",
			 peer, lun->map.name);
}

/* ---- second pass: remove the key ---- */

/*
 * After an outage, the first pass completes as soon as one path is back, which is just when the
 * other sessions of all nodes log in. SCST 3.10 deadlocks if a login meets a PREEMPT AND ABORT.
 */
static void wait_for_reconnects(const struct operation *operation)
{
	bool can_hang = false;

	for_each_lun(lun, operation)
		can_hang |= lun->is_selected && lun->map.preempt_can_hang;
	if (can_hang)
		cluster_sleep(RECONNECT_MS);
}

/* Returns 1 if this command has removed the victim's key, 0 if that key was missing, or an error. */
static int preempt(struct lun *lun, enum scsi_pr_out action)
{
	struct operation *operation = lun->operation;
	const int result = lun_remove_key(lun, action, operation->victim_key);

	if (result != -EBADE)
		return result < 0 ? result : 1;
	if (lun_read_as_member(lun) < 0)
		return operation->fault->code;
	if (lun_lists_key(lun, operation->victim_key))
		return fault_set(
			operation->fault, -ENODATA,
			"the LUN has rejected the preempt with RESERVATION CONFLICT, although "
			"it lists the keys of both nodes; repeat the fence");
	return 0;
}

static int remove_victim(struct lun *lun)
{
	const bool was_reserved = lun_is_reserved(lun);
	int result = -EOPNOTSUPP;

	if (lun_reserve(lun) < 0)
		return lun->operation->fault->code;
	if (!lun_may_have_key(lun, lun->operation->victim_key))
		return 0;
	/* On such a target, an abort skips commands, and can hang it. */
	if (!lun->map.checks_at_execution)
		result = preempt(lun, SCSI_PR_PREEMPT_AND_ABORT);
	if (result == -EOPNOTSUPP)
		return preempt(lun, SCSI_PR_PREEMPT);
	/* An abort skips the writes that an unreserved LUN has accepted on paths without a key. */
	lun->is_aborted = result == 1 && was_reserved;
	return result;
}

/* ---- third pass: end the writes that the LUN has accepted from the victim ---- */

/* LIO cannot be reset safely, and its flush does not wait for older writes. */
static void wait_for_slow_writes(struct operation *operation)
{
	bool has_lio = false;

	for_each_lun(lun, operation)
		has_lio |= lun->is_selected && lun->map.checks_at_execution;
	if (!has_lio)
		return;
	cluster_sleep(SLOW_WRITES_MS);
	operation->deadline_ms += SLOW_WRITES_MS;
}

/* A missing key proves nothing: whatever has removed it may not have waited for the writes. */
static int end_writes(struct lun *lun)
{
	/* A reset hangs LIO if a write of any node is waiting for its data. */
	if (lun->map.checks_at_execution)
		return lun_flush(lun);
	return lun->is_aborted ? 0 : lun_reset(lun);
}

/* ---- fourth pass: verify. This also finds a victim that was unfenced meanwhile. ---- */

/* Gateways may keep separate lists of keys. */
static int check_each_path(struct lun *lun)
{
	for (size_t i = 0; i < lun->map.session_count; i++) {
		const uint32_t session = lun->map.sessions[i];

		if (lun_read_keys_on(lun, session, operation_left_ms(lun->operation)) &&
		    lun_may_have_key(lun, lun->operation->victim_key))
			return fault_set(lun->operation->fault, -ENODATA,
					 "node %u still has a key on the portal of session %u; the "
					 "target's gateways may keep separate keys",
					 victim_of(lun), session);
	}
	return 0;
}

static int verify_fence(struct lun *lun)
{
	struct fault *fault = lun->operation->fault;

	if (check_can_fence(lun) < 0)
		return fault->code;
	if (lun_may_have_key(lun, lun->operation->victim_key))
		return fault_set(
			fault, -ENODATA, "node %u %s; repeat the fence", victim_of(lun),
			lun->keys.count < lun->keys.total
				? "may still have a key, because the list of keys is too long"
				: "has a key again");
	if (!lun_is_reserved(lun))
		return fault_set(fault, -ENODATA,
				 "the reservation is gone, so any host can write; repeat the fence");
	return check_each_path(lun);
}

static int report_fence(struct lun *lun)
{
	lun_report(lun, "node %u is fenced", victim_of(lun));
	return 0;
}

int cluster_fence(const struct cluster_call *call, uint16_t node, struct fault *fault)
{
	cleanup(operation_free) struct operation operation = { 0 };

	assert(call->map_count == 0);
	if (operation_start(&operation, call, fault) < 0 ||
	    operation_check_not_fenced(&operation) < 0)
		return fault->code;
	operation.victim_key = operation_key_of(&operation, node);
	if (operation.victim_key == operation.own_key)
		return fault_set(fault, -EINVAL, "a node cannot fence itself");
	if (operation_run(&operation, check_can_fence) < 0 ||
	    operation_run_on_other_maps(&operation, check_peers_are_absent) < 0 ||
	    check_victim_exists(&operation, node) < 0)
		return fault->code;
	wait_for_reconnects(&operation);
	if (operation_run(&operation, remove_victim) < 0)
		return fault->code;
	wait_for_slow_writes(&operation);
	if (operation_run(&operation, end_writes) < 0 ||
	    operation_run(&operation, verify_fence) < 0)
		return fault->code;
	return operation_run(&operation, report_fence);
}

/* ---- would a fence succeed? ---- */

static int check_set_up(struct lun *lun)
{
	return lun->is_omitted ? lun_fail_omitted(lun) : lun_check_name_is_unique(lun);
}

/* Without a cluster manager's list, a node that has joined only some LUNs fences only on those. */
static int check_same_nodes(struct lun *lun)
{
	const struct operation *operation = lun->operation;
	const struct lun *first = operation->luns;

	while (!first->is_selected)
		first++;
	for (size_t i = 0; i < operation->nodes.count; i++) {
		const uint16_t node = operation->nodes.nodes[i];
		const bool is_here = lun_may_have_key(lun, operation_key_of(operation, node));

		if (is_here != lun_may_have_key(first, operation_key_of(operation, node)))
			return fault_set(
				operation->fault, -ENODATA,
				"node %u has %s key here, but %s on map %.64s; run `pathctl pr "
				"join` for both LUNs on that node, or fence it",
				node, is_here ? "a" : "no", is_here ? "none" : "has one",
				first->map.name);
	}
	return 0;
}

/* Under a type with a single holder, the reservation ends when that node leaves. */
static int restore_reservation(struct lun *lun)
{
	const uint16_t absent = lun_find_absent_node(lun);

	if (!lun_is_reserved(lun) && absent != 0)
		return fault_set(
			lun->operation->fault, -ENODATA,
			"any host can write until node %u has joined; if it does not use the "
			"LUN, reserve it with `pathctl pr unfence`",
			absent);
	if (lun_reserve(lun) < 0)
		return lun->operation->fault->code;
	lun_report(lun, "joined and reserved");
	return 0;
}

int cluster_check(const struct cluster_call *call, struct fault *fault)
{
	cleanup(operation_free) struct operation operation = { 0 };

	if (operation_start(&operation, call, fault) < 0 ||
	    operation_check_not_fenced(&operation) < 0 || operation_check_listed(&operation) < 0 ||
	    operation_run(&operation, check_can_fence) < 0 ||
	    operation_run(&operation, check_set_up) < 0)
		return fault->code;
	if (call->map_count == 0 &&
	    operation_run_on_other_maps(&operation, check_peers_are_absent) < 0)
		return fault->code;
	if (call->shared_count == 0 && operation_run(&operation, check_same_nodes) < 0)
		return fault->code;
	return operation_run(&operation, restore_reservation);
}

/* ---- is a node fenced? ---- */

static int check_victim_is_locked_out(struct lun *lun)
{
	if (!lun_is_reserved(lun))
		return fault_set(lun->operation->fault, -ENODATA,
				 "the LUN is not reserved, so a node without a key can write");
	return check_all_keys(lun);
}

int cluster_has_access(const struct cluster_call *call, uint16_t node, struct fault *fault)
{
	cleanup(operation_free) struct operation operation = { 0 };

	if (operation_start(&operation, call, fault) < 0 || operation_run(&operation, lun_read) < 0)
		return fault->code;
	operation.victim_key = operation_key_of(&operation, node);
	for_each_lun(lun, &operation)
		if (lun->is_selected && lun_may_have_key(lun, operation.victim_key))
			return 1;
	if (operation_run(&operation, check_victim_is_locked_out) < 0)
		return fault->code;
	return operation_run_on_other_maps(&operation, check_peers_are_absent);
}

void cluster_reread(const char *socket, const char *map)
{
	const struct cluster_call call = {
		.socket = socket,
		.timeout_ms = REREAD_MS,
		.maps = &map,
		.map_count = map != NULL,
		.only_map = map,
	};
	cleanup(operation_free) struct operation operation = { 0 };
	struct fault ignored = { 0 };

	if (operation_start(&operation, &call, &ignored) < 0)
		return;
	for_each_lun(lun, &operation)
		if (lun->is_selected && lun->map.state != DSM_DISK_OFF &&
		    cluster_now_ms() < operation.deadline_ms)
			lun_read(lun);
}
