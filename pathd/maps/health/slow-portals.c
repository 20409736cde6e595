/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Remembers the portals whose slowness the administrator has accepted, such as those of a distant
 * site. The record names no map, so one acknowledgement also covers idle LUNs and future ones.
 */
#include <stdlib.h>
#include <string.h>

#include "health.h"
#include "util/memory.h"

struct accepted_portal {
	struct accepted_portal *next;
	struct store_slow_portal stored;
};

static const char *portal_of(const struct nexus *nexus)
{
	return nexus->portal[0] ? nexus->portal : nexus->target;
}

static const char *interface_of(const struct nexus *nexus)
{
	return nexus->from ?: "";
}

/* Returns the link that points to the record of @nexus, or the NULL link at the end of the list. */
static struct accepted_portal **find(const struct nexus *nexus)
{
	struct accepted_portal **link = &nexus->manager->maps->slow_portals;

	while (*link && (strcmp((*link)->stored.portal, portal_of(nexus)) != 0 ||
			 strcmp((*link)->stored.from, interface_of(nexus)) != 0))
		link = &(*link)->next;
	return link;
}

static void add(struct manager *manager, const struct store_slow_portal *stored)
{
	struct accepted_portal *portal = memory_new(sizeof(*portal));

	*portal = (struct accepted_portal){ manager->maps->slow_portals, *stored };
	manager->maps->slow_portals = portal;
}

static void remove_at(struct accepted_portal **link)
{
	struct accepted_portal *portal = *link;

	*link = portal->next;
	free(portal);
}

bool slow_portal_is_accepted(const struct nexus *nexus)
{
	return *find(nexus) != NULL;
}

void slow_portal_set_accepted(const struct nexus *nexus, bool accepted)
{
	struct store_change change = { .op = accepted ? STORE_PUT : STORE_DELETE,
				       .table = &store_slow_portals };
	struct store_slow_portal *stored = &change.slow_portal;
	struct accepted_portal **link = find(nexus);

	if ((*link != NULL) == accepted)
		return;
	snprintf(stored->portal, sizeof(stored->portal), "%s", portal_of(nexus));
	snprintf(stored->from, sizeof(stored->from), "%s", interface_of(nexus));
	if (accepted)
		add(nexus->manager, stored);
	else
		remove_at(link);
	manager_store(nexus->manager, &change, 1, NULL, NULL);
	named_event(nexus->manager, EVENT_STATE_CHANGE, MANAGER_EVENT_NOTICE, "portal",
		    stored->portal,
		    accepted ? "the administrator has accepted that its paths are slow"
			     : "its slow paths are reported again, because one was reinstated");
}

void slow_portals_load(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->slow_portal_count; i++)
		add(manager, &image->slow_portals[i]);
}

void slow_portals_free(struct manager *manager)
{
	while (manager->maps->slow_portals)
		remove_at(&manager->maps->slow_portals);
}
