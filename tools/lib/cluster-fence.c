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

#define SETTLE_MS \
	100 /* estimate: writes that LIO has queued with a flush finish this soon after it */
#define RECONNECT_MS 500 /* estimate: sessions that reconnect together have logged in by then */

static uint16_t victim_of(const struct lun *lun)
{
	return reservation_key_node(lun->operation->victim_key);
}

static int fail_not_joined(struct lun *lun, uint16_t node)
{
	return fault_set(lun->operation->fault, -ENODATA,
			 "node %u has a key on a LUN that this node has not joined, and so cannot "
			 "fence on; run `pathctl pr join %.128s`",
			 node, lun->map.name);
}

/* ---- first pass: a node that cannot finish removes no key, so that the other node can win ---- */

/* The LUN can list this node's key for another host, or for a path that no longer exists. */
static int check_can_fence(struct lun *lun)
{
	struct fault *fault = lun->operation->fault;

	if (lun_read_as_member(lun) < 0)
		return fault->code;
	if (lun->map.state != DSM_DISK_JOINED)
		return fault_set(fault, -ENOKEY, "the paths of this node have no key");
	return lun_check_exclusive(lun);
}

static int check_victim_is_absent(struct lun *lun)
{
	return lun_lists_key(lun, lun->operation->victim_key) ? fail_not_joined(lun, victim_of(lun))
							      : 0;
}

/* ---- second pass: remove the key, and end the commands that the LUN has accepted with it ---- */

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

/* After a conflict, the fence continues only if the victim's key is the one that was missing. */
static int preempt(struct lun *lun, enum scsi_pr_out action)
{
	struct operation *operation = lun->operation;
	const int result = lun_remove_key(lun, action, operation->victim_key);

	if (result != -EBADE)
		return result;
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
	int result;

	if (lun_reserve(lun) < 0)
		return lun->operation->fault->code;
	if (!lun_may_have_key(lun, lun->operation->victim_key))
		return 0;
	/* An abort or a reset can hang such a target. The third pass flushes instead. */
	if (lun->map.checks_at_execution)
		return preempt(lun, SCSI_PR_PREEMPT);
	result = preempt(lun, SCSI_PR_PREEMPT_AND_ABORT);
	if (result != -EOPNOTSUPP)
		return result;
	return preempt(lun, SCSI_PR_PREEMPT) < 0 ? lun->operation->fault->code : lun_reset(lun);
}

/* ---- third pass: verify. This also finds a victim that was unfenced during the second. ---- */

/* Gateways may keep separate lists of keys. */
static int check_each_path(struct lun *lun)
{
	for (size_t i = 0; i < lun->map.session_count; i++) {
		const uint32_t session = lun->map.sessions[i];

		if (lun_read_keys_on(lun, session) &&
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
	if (check_each_path(lun) < 0)
		return fault->code;
	return lun->map.checks_at_execution ? lun_flush(lun) : 0;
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
	    operation_run_on_other_maps(&operation, check_victim_is_absent) < 0)
		return fault->code;
	wait_for_reconnects(&operation);
	if (operation_run(&operation, remove_victim) < 0 ||
	    operation_run(&operation, verify_fence) < 0)
		return fault->code;
	cluster_sleep(SETTLE_MS);
	return operation_run(&operation, report_fence);
}

/* ---- would a fence succeed? ---- */

static int check_peers_are_absent(struct lun *lun)
{
	const uint16_t peer = lun_find_peer(lun);

	return peer != 0 ? fail_not_joined(lun, peer) : 0;
}

/* A node that has joined only some cluster disks would fence only on those. */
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
	    operation_check_not_fenced(&operation) < 0 ||
	    operation_run(&operation, check_can_fence) < 0 ||
	    operation_check_listed(&operation) < 0)
		return fault->code;
	if (call->map_count == 0 &&
	    operation_run_on_other_maps(&operation, check_peers_are_absent) < 0)
		return fault->code;
	if (operation_run(&operation, check_same_nodes) < 0)
		return fault->code;
	return operation_run(&operation, restore_reservation);
}

/* ---- is a node fenced? ---- */

static int check_victim_is_locked_out(struct lun *lun)
{
	if (!lun_is_reserved(lun))
		return fault_set(lun->operation->fault, -ENODATA,
				 "the LUN is not reserved, so a node without a key can write");
	return lun_check_exclusive(lun);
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
	return operation_run_on_other_maps(&operation, check_victim_is_absent);
}

void cluster_reread(const struct cluster_call *call)
{
	cleanup(operation_free) struct operation operation = { 0 };
	struct fault ignored = { 0 };

	if (operation_start(&operation, call, &ignored) < 0)
		return;
	for_each_lun(lun, &operation)
		if (lun->is_selected && lun->map.state != DSM_DISK_OFF &&
		    cluster_now_ms() < operation.deadline_ms)
			lun_read(lun);
}
