/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers shared by the policies: the failover order of paths, and their assignment to groups. */
#pragma once

#include "pathd/policy.h"

/** Return true if the LUN has asymmetric access: some path is non-optimized or in standby. */
bool grouping_asymmetric(const struct policy_path *paths, size_t count);

/**
 * grouping_failover_order - sort the paths into the order in which they take over I/O.
 * @order: receives @count indices into @paths
 *
 * The criteria, by priority: better ALUA state, not configured as standby, already in use, in a
 * preferred target port group, and the map's order. Among paths in preferred target port groups,
 * the last one goes first.
 *
 * Source: Microsoft's DSM, FindStandbyPathToActivate, where the last preferred path wins too.
 */
void grouping_failover_order(const struct policy_path *paths, size_t count, size_t *order);

/**
 * grouping_subset - assign the paths to groups by ALUA state and role.
 * @use_roles: if false, a configured standby role does not give a path its own group
 *
 * The optimized paths that are not configured as standby share group 0. The non-optimized ones
 * share a later group. Each standby path gets its own group, and unavailable paths get none.
 */
void grouping_subset(const struct policy_path *paths, size_t count, bool use_roles,
		     enum policy_failback failback, uint32_t *groups);

/** grouping_by_access - the plan() of a policy that uses all paths with the best ALUA state. */
void grouping_by_access(const struct policy_path *paths, size_t count,
			enum policy_failback failback, uint32_t *groups);

/**
 * grouping_keep_in_use - implement manual failback: move the group that is in use to the front
 * while it has a path that is usable and in an active ALUA state.
 */
void grouping_keep_in_use(const struct policy_path *paths, size_t count,
			  enum policy_failback failback, uint32_t *groups);
