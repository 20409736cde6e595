/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "removed.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/memory.h"
#include "command.h"
#include "internal.h"

#define REMOVED_MAX 256 /* our limit: beyond it, the oldest name is dropped */

struct removed {
	struct list node; /* in manager->core.removed */
	const char *noun;
	char name[];
};

static struct removed *find(const struct manager *manager, const char *noun, const char *name)
{
	struct removed *removed;

	list_for_each(removed, &manager->core.removed, node)
		if (strcmp(removed->noun, noun) == 0 && strcmp(removed->name, name) == 0)
			return removed;
	return NULL;
}

static void free_entry(struct manager *manager, struct removed *removed)
{
	manager->core.removed_count--;
	list_remove(&removed->node);
	free(removed);
}

void removed_note(struct manager *manager, const char *noun, const char *name)
{
	struct removed *removed = find(manager, noun, name);

	if (removed)
		free_entry(manager, removed);
	removed = memory_new(sizeof(*removed) + strlen(name) + 1);
	removed->noun = noun;
	strcpy(removed->name, name);
	list_append(&manager->core.removed, &removed->node);
	if (++manager->core.removed_count > REMOVED_MAX)
		free_entry(manager, list_first(&manager->core.removed, struct removed, node));
}

bool was_removed_earlier(const struct manager *manager, const char *noun, const char *name)
{
	return find(manager, noun, name) != NULL;
}

void removed_free(struct manager *manager)
{
	while (!list_empty(&manager->core.removed))
		free_entry(manager, list_first(&manager->core.removed, struct removed, node));
}

void removed_suggest(struct removed_suggestions *others, const char *name)
{
	const size_t length = strlen(others->text);

	if (length + strlen(name) + 3 < sizeof(others->text))
		snprintf(others->text + length, sizeof(others->text) - length, "%s%s",
			 length > 0 ? ", " : "", name);
	else
		others->omitted++;
}

int removed_reply(struct manager *manager, const struct manager_reply *reply, const char *noun,
		  const char *name, const struct removed_suggestions *others, enum cause cause,
		  struct fault *fault)
{
	char more[32] = "";

	if (was_removed_earlier(manager, noun, name)) {
		command_reply_unchanged(manager, reply, name, "already removed");
		return 0;
	}
	if (others->omitted > 0)
		snprintf(more, sizeof(more), " and %zu more", others->omitted);
	return fault_set_cause(fault, cause, -ENOENT, "%s %.100s not found%s%s%s", noun, name,
			       *others->text ? "; known: " : "; none exist", others->text, more);
}
