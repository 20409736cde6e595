/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The policy_ops of each policy, defined at the end of the policy's source file. */
#pragma once

#include "pathd/policy.h"

extern const struct policy_ops policy_failover;
extern const struct policy_ops policy_round_robin;
extern const struct policy_ops policy_round_robin_subset;
extern const struct policy_ops policy_least_queue_depth;
extern const struct policy_ops policy_weighted_paths;
extern const struct policy_ops policy_least_blocks;
extern const struct policy_ops policy_least_delay;

/** State of the two round-robin policies. */
struct rotation {
	uint32_t next; /* candidate index; may be out of range if the group shrank */
};

/** The choose() function of both round-robin policies. */
size_t rotation_choose(void *memory, const struct policy_candidate *candidates, size_t count,
		       const struct policy_io *io);
