/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Handling of link-local and loopback addresses that targets report during discovery. */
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
