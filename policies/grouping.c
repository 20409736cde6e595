/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "grouping.h"

bool grouping_asymmetric(const struct policy_path *paths, size_t count)
{
	/*
	 * UNAVAILABLE does not imply asymmetric access: an offline path has that state on any LUN.
	 */
	for (size_t i = 0; i < count; i++)
		if (paths[i].access == POLICY_ACCESS_NON_OPTIMIZED ||
		    paths[i].access == POLICY_ACCESS_STANDBY)
			return true;
	return false;
}

/*
 * Return true if @a goes before @b in the failover order. @a is the later one in the map's order.
 */
static bool fails_over_before(const struct policy_path *a, const struct policy_path *b)
{
	const bool a_standby = a->role == POLICY_ROLE_STANDBY;
	const bool b_standby = b->role == POLICY_ROLE_STANDBY;
	const bool a_active = a->in_use && a->usable;
	const bool b_active = b->in_use && b->usable;

	if (a->access != b->access)
		return a->access < b->access;
	if (a_standby != b_standby)
		return b_standby;
	if (a_active != b_active)
		return a_active;
	if (a->target_preferred != b->target_preferred)
		return a->target_preferred;
	return a->target_preferred;
}

void grouping_failover_order(const struct policy_path *paths, size_t count, size_t *order)
{
	size_t at;

	for (size_t i = 0; i < count; i++) {
		for (at = i; at > 0; at--) {
			if (!fails_over_before(&paths[i], &paths[order[at - 1]]))
				break;
			order[at] = order[at - 1];
		}
		order[at] = i;
	}
}

void grouping_keep_in_use(const struct policy_path *paths, size_t count,
			  enum policy_failback failback, uint32_t *groups)
{
	uint32_t kept = POLICY_GROUP_NONE;

	if (failback != POLICY_FAILBACK_MANUAL)
		return;
	for (size_t i = 0; i < count; i++)
		if (paths[i].in_use && paths[i].usable && groups[i] < kept &&
		    paths[i].access <= POLICY_ACCESS_NON_OPTIMIZED)
			kept = groups[i];
	if (kept == POLICY_GROUP_NONE)
		return;
	for (size_t i = 0; i < count; i++) {
		if (groups[i] == kept)
			groups[i] = 0;
		else if (groups[i] < kept)
			groups[i]++;
	}
}

/*
 * The groups in order of use: primary paths, optimized standby paths, non-optimized paths, the
 * rest.
 */
void grouping_subset(const struct policy_path *paths, size_t count, bool use_roles,
		     enum policy_failback failback, uint32_t *groups)
{
	size_t order[POLICY_PATHS_MAX];
	enum policy_access shared_access = POLICY_ACCESS_OPTIMIZED;
	uint32_t shared = 0; /* the group of active paths of shared_access */
	uint32_t next = 1;

	grouping_failover_order(paths, count, order);
	for (size_t i = 0; i < count; i++) {
		const struct policy_path *path = &paths[order[i]];
		uint32_t *group = &groups[order[i]];

		if (path->access == POLICY_ACCESS_UNAVAILABLE) {
			*group = POLICY_GROUP_NONE;
			continue;
		}
		if (path->access == POLICY_ACCESS_STANDBY ||
		    (use_roles && path->role == POLICY_ROLE_STANDBY)) {
			*group = next++;
			continue;
		}
		if (path->access != shared_access) {
			shared_access = path->access;
			shared = next++;
		}
		*group = shared;
	}
	grouping_keep_in_use(paths, count, failback, groups);
}

void grouping_by_access(const struct policy_path *paths, size_t count,
			enum policy_failback failback, uint32_t *groups)
{
	grouping_subset(paths, count, false, failback, groups);
}
