/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "address-scope.h"

#include <string.h>

#include "connect/ipsec/ipsec.h"
#include "host/known-hosts.h"

static bool is_link_local(const struct iscsi_address *address)
{
	union resolve_address numeric;

	return strchr(address->host, ':') && resolve_numeric(address->host, 0, &numeric) == 0 &&
	       IN6_IS_ADDR_LINKLOCAL(&numeric.in6.sin6_addr);
}

static bool is_loopback(const struct iscsi_address *address)
{
	union resolve_address numeric;

	if (resolve_numeric(address->host, 0, &numeric) < 0)
		return strcmp(address->host, "localhost") == 0;
	return numeric.any.sa_family == AF_INET6 ? IN6_IS_ADDR_LOOPBACK(&numeric.in6.sin6_addr)
						 : ntohl(numeric.in.sin_addr.s_addr) >> 24 == 127;
}

void address_localize(struct iscsi_address *address, const struct iscsi_address *requested)
{
	const char *zone = strchr(requested->host, '%');
	size_t length;

	if (!is_link_local(address))
		return;
	length = strcspn(address->host, "%");
	snprintf(address->host + length, sizeof(address->host) - length, "%s", zone ? zone : "");
}

/*
 * Returns true for a loopback address that a remote portal reported. It is valid if it was added
 * manually or reported by a portal on this host.
 */
static bool is_remote_loopback(const struct target *target, const struct iscsi_address *address)
{
	const struct target_instance *instance;

	if (!is_loopback(address))
		return false;
	list_for_each(instance, &target->instances, node)
		for (size_t i = 0; i < instance->address_count; i++)
			if (iscsi_address_equal(&instance->addresses[i], address) &&
			    (!instance->portal || is_loopback(&instance->portal->address)))
				return false;
	return true;
}

const char *address_unusable_reason(const struct target *target,
				    const struct iscsi_address *address, bool bound)
{
	if (!bound && !strchr(address->host, '%') && is_link_local(address))
		return "link-local address without an interface";
	return is_remote_loopback(target, address) ? "loopback address of a remote target" : NULL;
}

bool address_bypasses_ipsec(const struct target *target, const struct iscsi_address *address)
{
	const struct known_portal *known;

	if (ipsec_find_named(target->manager, address))
		return false;
	list_for_each(known, &target->known_portals, node)
		if (ipsec_find_named(target->manager, &known->address))
			return true;
	return false;
}

/* Most targets report numeric addresses, even if the portal was added by its host name. */
static bool reports_resolved_address(const struct target_instance *instance)
{
	const struct iscsi_address *named = &instance->portal->address;
	union resolve_address resolved, reported;

	if (!known_hosts_get(&instance->target->manager->hosts, named->host, named->port,
			     &resolved))
		return false;
	for (size_t i = 0; i < instance->address_count; i++)
		if (resolve_numeric(instance->addresses[i].host, instance->addresses[i].port,
				    &reported) == 0 &&
		    memcmp(&resolved, &reported, sizeof(resolved)) == 0)
			return true;
	return false;
}

const struct iscsi_address *address_fallback(const struct target_instance *instance)
{
	const struct portal *portal = instance->portal;

	if (!portal || portal->isns || portal->state != MANAGER_PORTAL_OK ||
	    target_address(instance->target, &portal->address) ||
	    reports_resolved_address(instance) ||
	    address_bypasses_ipsec(instance->target, &portal->address))
		return NULL;
	return &portal->address;
}

bool target_has_fallback(const struct target *target)
{
	const struct target_instance *instance;

	list_for_each(instance, &target->instances, node)
		if (address_fallback(instance))
			return true;
	return false;
}
