/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Handling of addresses that targets report during discovery, but that this host cannot use. */
#pragma once

#include "discovery.h"

/**
 * address_localize - give a link-local @address the zone (interface) of the discovery portal
 * @requested.
 *
 * Both are on the same link. A zone that the target reported names one of the target's own
 * interfaces and is removed. Other addresses are not changed.
 */
void address_localize(struct iscsi_address *address, const struct iscsi_address *requested);

/**
 * address_unusable_reason - return why this host cannot use @address, or NULL if it may be usable.
 * @bound: the login specifies an interface, so a link-local address needs no zone
 */
const char *address_unusable_reason(const struct target *target,
				    const struct iscsi_address *address, bool bound);

/**
 * address_fallback - return the address of the SendTargets portal of @instance if the target does
 * not report that address itself, as behind NAT. Otherwise returns NULL.
 */
const struct iscsi_address *address_fallback(const struct target_instance *instance);

/** target_has_fallback - return whether address_fallback() finds an address for any instance. */
bool target_has_fallback(const struct target *target);

/** address_bypasses_ipsec - return whether a portal of @target requires IPsec, but @address does not. */
bool address_bypasses_ipsec(const struct target *target, const struct iscsi_address *address);
