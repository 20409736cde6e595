/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "problem.h"

#include <stdlib.h>
#include <string.h>

#include "util/memory.h"

const char *const problem_kind_names[PROBLEM_KINDS] = {
	[PROBLEM_INTERFACE] = "interface",
	[PROBLEM_PORTAL] = "portal",
	[PROBLEM_CONTROLLER] = "controller",
	[PROBLEM_TARGET] = "target",
	[PROBLEM_ARRAY] = "array",
	[PROBLEM_SESSION] = "session",
	[PROBLEM_PATH] = "path",
	[PROBLEM_MAP] = "map",
	[PROBLEM_DISK] = "disk",
	[PROBLEM_NODE] = "node",
	[PROBLEM_CONFIGURATION] = "configuration",
	[PROBLEM_LOGIN] = "login",
	[PROBLEM_DISCOVERY] = "discovery",
	[PROBLEM_ISNS] = "isns",
};

struct problem *problem_new(enum problem_kind kind)
{
	struct problem *problem = memory_new(sizeof(*problem));

	list_init(&problem->node);
	problem->kind = kind;
	return problem;
}

static void volumes_clear(struct problem_volumes *volumes)
{
	for (size_t i = 0; i < problem_volumes_named(volumes); i++)
		free(volumes->names[i]);
}

void problem_free(struct problem *problem)
{
	volumes_clear(&problem->maps);
	volumes_clear(&problem->disks);
	free(problem->what);
	free(problem->reason);
	free(problem->impact);
	free(problem->hint);
	free(problem);
}

void problems_clear(struct list *problems)
{
	struct problem *problem;

	while ((problem = list_pop(problems, struct problem, node)))
		problem_free(problem);
}

bool problem_volumes_has(const struct problem_volumes *volumes, const char *name)
{
	for (size_t i = 0; i < problem_volumes_named(volumes); i++)
		if (strcmp(volumes->names[i], name) == 0)
			return true;
	return false;
}

void problem_volumes_add(struct problem_volumes *volumes, const char *name)
{
	if (volumes->count < PROBLEM_NAMES_MAX)
		volumes->names[volumes->count] = text_copy(name);
	volumes->count++;
}
