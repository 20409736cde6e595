/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Problem entries for `pathctl status`, such as why a path is in no map. Each is shown until it is
 * cleared.
 */
#include <stdlib.h>

#include "base/cleanup.h"
#include "maps.h"
#include "util/timer.h"

struct problem {
	struct list node; /* in manager->problems */
	char object[PLANE_NAME_MAX + 8];
	char reason[FAULT_TEXT_MAX];
	const char *hint;
	enum event event;
	uint64_t since_us;
};

void problem_rename(struct problem *problem, const char *noun, const char *name)
{
	if (problem)
		snprintf(problem->object, sizeof(problem->object), "%s %s", noun, name);
}

void problem_set(struct manager *manager, struct problem **problem, enum event event,
		 const char *noun, const char *name, const char *reason, const char *hint)
{
	if (!*problem) {
		*problem = calloc(1, sizeof(**problem));
		if (!*problem) /* out of memory: only the event reports the problem */
			return;
		(*problem)->since_us = wall_clock_us();
		list_append(&manager->problems, &(*problem)->node);
	}
	problem_rename(*problem, noun, name);
	snprintf((*problem)->reason, sizeof((*problem)->reason), "%s", reason);
	(*problem)->hint = hint;
	(*problem)->event = event;
}

void problem_clear(struct problem **problem)
{
	if (*problem)
		list_remove(&(*problem)->node);
	free(take(*problem));
}

void manager_visit_problems(struct manager *manager, size_t max,
			    void (*visit)(void *owner, const struct manager_problem_view *view),
			    void *owner)
{
	const struct problem *problem;
	size_t count = 0;

	list_for_each(problem, &manager->problems, node) {
		const struct manager_problem_view view = { problem->object, problem->reason,
							   problem->hint, problem->since_us,
							   problem->event };

		if (count++ == max)
			break;
		visit(owner, &view);
	}
}
