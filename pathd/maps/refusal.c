/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Problem entries for `pathctl status`, such as why a path is in no map. Each is shown until it is
 * cleared.
 */
#include <stdlib.h>

#include "base/cleanup.h"
#include "maps.h"
#include "util/timer.h"

struct refusal {
	struct list node; /* in manager->refusals */
	char object[PLANE_NAME_MAX + 8];
	char reason[FAULT_TEXT_MAX];
	const char *hint;
	enum event event;
	uint64_t since_us;
};

void refusal_rename(struct refusal *refusal, const char *noun, const char *name)
{
	if (refusal)
		snprintf(refusal->object, sizeof(refusal->object), "%s %s", noun, name);
}

void refusal_set(struct manager *manager, struct refusal **refusal, enum event event,
		 const char *noun, const char *name, const char *reason, const char *hint)
{
	if (!*refusal) {
		*refusal = calloc(1, sizeof(**refusal));
		if (!*refusal) /* out of memory: only the event reports the problem */
			return;
		(*refusal)->since_us = wall_clock_us();
		list_append(&manager->refusals, &(*refusal)->node);
	}
	refusal_rename(*refusal, noun, name);
	snprintf((*refusal)->reason, sizeof((*refusal)->reason), "%s", reason);
	(*refusal)->hint = hint;
	(*refusal)->event = event;
}

void refusal_clear(struct refusal **refusal)
{
	if (*refusal)
		list_remove(&(*refusal)->node);
	free(take(*refusal));
}

void manager_visit_refusals(struct manager *manager, size_t max,
			    void (*visit)(void *owner, const struct manager_refusal_view *view),
			    void *owner)
{
	const struct refusal *refusal;
	size_t count = 0;

	list_for_each(refusal, &manager->refusals, node) {
		const struct manager_refusal_view view = { refusal->object, refusal->reason,
							   refusal->hint, refusal->since_us,
							   refusal->event };

		if (count++ == max)
			break;
		visit(owner, &view);
	}
}
