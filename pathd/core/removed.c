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

#define ABSENCE_SIZE 360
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

static void describe_absence(const char *noun, const char *name,
			     const struct removed_suggestions *others, char text[ABSENCE_SIZE])
{
	char more[32] = "";

	if (others->omitted > 0)
		snprintf(more, sizeof(more), " and %zu more", others->omitted);
	snprintf(text, ABSENCE_SIZE, "%.20s %.100s not found%s%.180s%s", noun, name,
		 *others->text ? "; known: " : "; none exist", others->text, more);
}

void removed_reply_absent(struct manager *manager, const struct manager_reply *reply,
			  const char *noun, const char *name,
			  const struct removed_suggestions *others)
{
	char text[ABSENCE_SIZE];

	describe_absence(noun, name, others, text);
	command_reply_unchanged(manager, reply, name, text);
}

int removed_reply_map(struct manager *manager, const struct manager_reply *reply, const char *name,
		      const struct removed_suggestions *others, struct fault *fault)
{
	char text[ABSENCE_SIZE];

	if (was_removed_earlier(manager, "map", name)) {
		command_reply_unchanged(manager, reply, name, "already removed");
		return 0;
	}
	describe_absence("map", name, others, text);
	return fault_set_cause(fault, CAUSE_MAP_NOT_FOUND, -ENOENT, "%s", text);
}
