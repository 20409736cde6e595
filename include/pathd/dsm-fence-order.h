/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fence ordering: if two nodes fence each other on several LUNs, one of them must win on all.
 *
 * Both nodes read the keys of all LUNs concurrently. Then they preempt one LUN at a time, in the
 * same order. On the first LUN that both use, one node loses its own key and stops. Neither can
 * know which LUN that is, because a key may be stale, left by a node that has long stopped using
 * the LUN. A successful preemption therefore implies nothing about the next LUN. The exception is
 * the arbiter, a LUN that the administrator declares to be used by all nodes.
 */
#pragma once

#include "pathd/dsm-identity.h"
#include "pathd/dsm-reservation.h"

/*
 * How long the fence waits for a LUN that has no usable path. The other node may start with that
 * LUN; the delay makes this node lose, instead of both. The value is an estimate: fencing many LUNs
 * takes less time.
 */
#define DSM_FENCE_NO_PATH_MS 500
/*
 * How long the fence waits for a response if a path is in service, so that one hung LUN does not
 * prevent fencing on the remaining LUNs. After the first hung LUN, the shorter timeout above
 * applies.
 */
#define DSM_FENCE_RESPONSE_MS 5000

struct dsm_fence_order_lun {
	enum dsm_reservation_fence_phase phase;
	bool has_path;       /* a path is in service */
	uint64_t proceed_ms; /* time of its PROCEED event, relative to the start of the fence */
};

/**
 * dsm_fence_order_next - choose the LUN that gets DSM_RESERVATION_PROCEED now.
 * @luns: in the order that all nodes use
 * @waited_ms: time since the start of the fence
 * @won: the peer's key was preempted on the arbiter
 *
 * Returns its index, or @count if no LUN may proceed until a state changes or a timeout expires.
 */
size_t dsm_fence_order_next(const struct dsm_fence_order_lun *luns, size_t count,
			    uint64_t waited_ms, bool won);

/**
 * Result of a fence when some LUNs are missing. Two partitioned nodes may each reach LUNs that are
 * optional for the other, and no configuration may let both win. A node therefore wins only with
 * more than half of the LUNs that both may use, or with exactly half including the first.
 */
struct dsm_fence_order_result {
	size_t fenced; /* LUNs on which the peer's key was preempted */
	size_t missing;
	char first_fenced[DSM_WWID_SIZE]; /* lowest WWID; "": none */
	char first_missing[DSM_WWID_SIZE];
};

/** Add a LUN to @result, as @fenced or missing. @wwid must be the same on every node. */
void dsm_fence_order_count(struct dsm_fence_order_result *result, const char *wwid, bool fenced);
/** Whether this node has won the fence despite the missing LUNs. */
bool dsm_fence_order_won(const struct dsm_fence_order_result *result);
