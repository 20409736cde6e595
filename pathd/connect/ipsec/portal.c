/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The list of IPsec portals, and their matching to addresses. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "ipsec.h"
#include "util/memory.h"
#include "util/pool.h"
#include "maps/maps.h"

#define END_WAIT_MS 2000 /* our limit for a pending kernel request at exit */

/* Converts an IPv4-mapped address, because packets to ::ffff:192.0.2.1 are sent to 192.0.2.1. */
static union resolve_address unmapped(const union resolve_address *address)
{
	union resolve_address plain = { .in = { .sin_family = AF_INET,
						.sin_port = address->in6.sin6_port } };

	if (address->any.sa_family != AF_INET6 || !IN6_IS_ADDR_V4MAPPED(&address->in6.sin6_addr))
		return *address;
	memcpy(&plain.in.sin_addr, &address->in6.sin6_addr.s6_addr[12], sizeof(plain.in.sin_addr));
	return plain;
}

static bool is_same(const union resolve_address *a, const union resolve_address *b)
{
	if (a->any.sa_family != b->any.sa_family)
		return false;
	if (a->any.sa_family == AF_INET)
		return a->in.sin_port == b->in.sin_port &&
		       a->in.sin_addr.s_addr == b->in.sin_addr.s_addr;
	return a->in6.sin6_port == b->in6.sin6_port &&
	       IN6_ARE_ADDR_EQUAL(&a->in6.sin6_addr, &b->in6.sin6_addr);
}

static bool has_address(const struct ipsec_portal *portal, const union resolve_address *address)
{
	const union resolve_address plain = unmapped(address);

	return is_same(&portal->address, &plain);
}

struct ipsec_portal *ipsec_find(struct manager *manager, const union resolve_address *address)
{
	struct ipsec_portal *portal;

	list_for_each(portal, &manager->ipsec->portals, node)
		if (has_address(portal, address))
			return portal;
	return NULL;
}

/*
 * A host name matches the address at which it was last reached, and all addresses from its last
 * resolution.
 */
bool ipsec_is_at(const struct ipsec_portal *portal, const struct iscsi_address *address)
{
	const struct known_hosts *hosts = &portal->manager->hosts;
	union resolve_address found[RESOLVE_ADDRESSES_MAX + 1];
	size_t count = 1;

	if (resolve_numeric(address->host, address->port, &found[0]) < 0) {
		count = known_hosts_get_resolved(hosts, address->host, address->port, found);
		count += known_hosts_get(hosts, address->host, address->port, &found[count]);
	}
	for (size_t i = 0; i < count; i++)
		if (has_address(portal, &found[i]))
			return true;
	return false;
}

struct ipsec_portal *ipsec_find_named(struct manager *manager, const struct iscsi_address *address)
{
	struct ipsec_portal *portal;

	list_for_each(portal, &manager->ipsec->portals, node)
		if (ipsec_is_at(portal, address))
			return portal;
	return NULL;
}

bool ipsec_is_peer_of(const struct ipsec_portal *portal, const struct nexus *nexus)
{
	return nexus->number != 0 && nexus->peer && has_address(portal, nexus->peer);
}

/* ---- creation and destruction ---- */

struct ipsec_portal *ipsec_portal_new(struct manager *manager, const struct store_ipsec *stored,
				      struct fault *fault)
{
	union resolve_address address;
	struct ipsec_portal *portal;

	if (resolve_numeric(stored->address.host, stored->address.port, &address) < 0) {
		fault_set(fault, -EINVAL, "cannot use IPsec for %s: it is not an IP address",
			  stored->address.host);
		return NULL;
	}
	if (!manager->ipsec->pool &&
	    pool_new(manager->setup.event, 1, 0, &manager->ipsec->pool, fault) < 0)
		return NULL;
	portal = memory_new(sizeof(*portal));
	portal->manager = manager;
	portal->stored = *stored;
	portal->address = address;
	iscsi_address_format(&stored->address, false, portal->name);
	list_init(&portal->waits);
	list_append(&manager->ipsec->portals, &portal->node);
	return portal;
}

void ipsec_portal_free(struct ipsec_portal *portal)
{
	static const struct fault gone = {
		.code = -ECANCELED, .text = "IPsec was removed from the portal during the operation"
	};

	ipsec_run_stop(portal);
	list_remove(&portal->node);
	while (!list_empty(&portal->waits)) {
		struct ipsec_wait *wait = list_first(&portal->waits, struct ipsec_wait, node);

		ipsec_wait_stop(wait);
		wait->done(wait, NULL, &gone);
	}
	free(portal);
}

int ipsec_load(struct manager *manager, const struct store_image *image, struct fault *fault)
{
	for (size_t i = 0; i < image->ipsec_count; i++) {
		struct ipsec_portal *portal = ipsec_portal_new(manager, &image->ipsecs[i], fault);

		if (!portal)
			return fault_prefix(fault, "cannot load the IPsec settings of %s",
					    image->ipsecs[i].address.host);
		/*
		 * Install the drop policy now, because the kernel may already have sessions.
		 * ipsec_check() reports any error.
		 */
		portal->had_drop_policy = xfrm_set_drop_policy(&portal->address, true, NULL) == 0;
		ipsec_check(portal);
	}
	return 0;
}

void ipsec_init(struct manager_ipsec *ipsec)
{
	list_init(&ipsec->portals);
}

void ipsec_free(struct manager *manager)
{
	while (!list_empty(&manager->ipsec->portals)) {
		struct ipsec_portal *portal = list_first(&manager->ipsec->portals,
							 struct ipsec_portal, node);

		free(portal->teardown_owner);
		ipsec_portal_free(portal);
	}
	pool_free(manager->ipsec->pool, END_WAIT_MS);
}
