/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "table.h"

#include <string.h>

const struct policy_ops *const policy_table[] = {
	&policy_failover,
	&policy_round_robin,
	&policy_round_robin_subset,
	&policy_least_queue_depth,
	&policy_weighted_paths,
	&policy_least_blocks,
	NULL,
};

const struct policy_ops *policy_find(const char *name)
{
	for (size_t i = 0; policy_table[i]; i++) {
		const struct policy_ops *policy = policy_table[i];

		if (strcmp(name, policy->name) == 0 ||
		    (policy->alias && strcmp(name, policy->alias) == 0) ||
		    (name[0] == '0' + (char)policy->number && name[1] == '\0'))
			return policy;
	}
	return NULL;
}

const char *policy_names(void)
{
	/* A unit test checks that this string lists every entry of policy_table. */
	return "failover, round-robin, round-robin-subset, least-queue-depth, weighted-paths, "
	       "least-blocks";
}

const struct policy_ops *policy_default(void)
{
	return &policy_least_queue_depth;
}
