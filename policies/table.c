/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "table.h"

#include <stdio.h>
#include <string.h>

#include "base/array.h"

const struct policy_ops *const policy_table[] = {
	&policy_failover,           &policy_round_robin,
	&policy_round_robin_subset, &policy_least_queue_depth,
	&policy_weighted_paths,     &policy_least_blocks,
	&policy_least_delay,        NULL,
};

static const struct {
	const char *name;
	const struct policy_ops *policy;
} synonyms[] = {
	{ "least-queue", &policy_least_queue_depth },
	/* multipath.conf selects these policies by their path selectors. */
	{ "historical-service-time", &policy_least_delay },
	{ "queue-length", &policy_least_queue_depth },
	{ "service-time", &policy_least_blocks },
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
	for (size_t i = 0; i < ARRAY_SIZE(synonyms); i++)
		if (strcmp(name, synonyms[i].name) == 0)
			return synonyms[i].policy;
	return NULL;
}

struct policy_names policy_names(unsigned int flags)
{
	struct policy_names names = { "" };

	for (size_t i = 0; policy_table[i]; i++) {
		const size_t used = strlen(names.text);

		if ((policy_table[i]->flags & flags) == flags)
			snprintf(names.text + used, sizeof(names.text) - used, "%s%s",
				 used ? ", " : "", policy_table[i]->name);
	}
	return names;
}

const struct policy_ops *policy_default(void)
{
	return &policy_least_queue_depth;
}

const struct policy_ops *policy_single_path(void)
{
	return &policy_failover;
}
