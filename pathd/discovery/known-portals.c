/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The portals that a login to all portals of a target has included so far. An address that is not
 * among them is new. One that is among them but has no login was removed by the administrator.
 */
#include <stdlib.h>
#include <string.h>

#include "util/memory.h"

#include "discovery.h"

struct known_portal *known_portal_find(const struct target *target,
				       const struct iscsi_address *address)
{
	struct known_portal *known;

	list_for_each(known, &target->known_portals, node)
		if (iscsi_address_equal(&known->address, address))
			return known;
	return NULL;
}

enum store_portal_origin known_portal_origin(const struct target *target,
					     const struct iscsi_address *address)
{
	const struct known_portal *known = known_portal_find(target, address);

	return known ? known->origin : STORE_PORTAL_NEW;
}

static struct known_portal *get(struct target *target, const struct iscsi_address *address)
{
	struct known_portal *known = known_portal_find(target, address);

	if (known)
		return known;
	known = memory_new(sizeof(*known));
	known->address = *address;
	list_append(&target->known_portals, &known->node);
	return known;
}

struct known_portal *known_portal_set(struct target *target, const struct iscsi_address *address,
				      enum store_portal_origin origin)
{
	struct store_change put = { .op = STORE_PUT,
				    .table = &store_known_portals,
				    .known_portal.origin = origin };
	struct known_portal *known = get(target, address);

	if (known->origin == origin)
		return known;
	known->origin = origin;
	strcpy(put.known_portal.target_name, target->name);
	iscsi_address_format(address, false, put.known_portal.portal);
	manager_store(target->manager, &put, 1, NULL, NULL);
	return known;
}

void known_portals_load(struct target *target, const struct store_known_portal *stored)
{
	struct iscsi_address address;
	struct known_portal *known;

	if (iscsi_address_parse(stored->portal, &address, NULL) < 0)
		return;
	known = get(target, &address);
	known->origin = stored->origin;
}

void known_portals_free(struct target *target)
{
	for (struct known_portal *known;
	     (known = list_pop(&target->known_portals, struct known_portal, node));)
		free(known);
}
