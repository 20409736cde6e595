/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Failover-only policy: one path handles all I/O, and the others are ordered standbys. Unless
 * failback is manual, I/O fails back immediately to the preferred path or, if that is not
 * available, to the primary path if it is active/optimized. Any other path that recovers becomes a
 * standby, unless its ALUA state is better than that of the path in use.
 * Source: Microsoft MPIO, "Fail Over Only".
 */
#include "grouping.h"
#include "table.h"

/*
 * A lower rank is used first. The preferred path ranks high even if it is non-optimized, because it
 * works and the administrator chose it.
 */
static unsigned int rank(const struct policy_path *path, enum policy_failback failback)
{
	const bool active = path->access <= POLICY_ACCESS_NON_OPTIMIZED;

	if (failback == POLICY_FAILBACK_MANUAL && active && path->in_use && path->usable)
		return 0;
	if (path->preferred && active)
		return 1;
	if (path->role == POLICY_ROLE_PRIMARY && path->access == POLICY_ACCESS_OPTIMIZED)
		return 2;
	return 3;
}

static void plan(const struct policy_path *paths, size_t count, enum policy_failback failback,
		 uint32_t *groups)
{
	size_t order[POLICY_PATHS_MAX];
	uint32_t next = 0;

	grouping_failover_order(paths, count, order);
	for (unsigned int wanted = 0; wanted <= 3; wanted++) {
		for (size_t i = 0; i < count; i++) {
			if (rank(&paths[order[i]], failback) != wanted)
				continue;
			groups[order[i]] = paths[order[i]].access == POLICY_ACCESS_UNAVAILABLE
						   ? POLICY_GROUP_NONE
						   : next++;
		}
	}
}

/* Each group has only one path. */
static size_t choose(void *memory, const struct policy_candidate *candidates, size_t count,
		     const struct policy_io *io)
{
	return 0;
}

const struct policy_ops policy_failover = {
	.name = "failover",
	.alias = "fail-over-only",
	.number = 1,
	.help = "use one path at a time",
	.flags = POLICY_HAS_ROLES | POLICY_HAS_PREFERRED | POLICY_ONE_PRIMARY,
	.selector = "queue-length", /* its count of requests can end a write drain */
	.selector_path_args = "1",
	.plan = plan,
	.choose = choose,
};
