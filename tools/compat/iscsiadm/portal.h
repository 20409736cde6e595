/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Portals in iscsiadm's syntax: ADDRESS, ADDRESS:PORT or [IPV6]:PORT, each with an optional ,TAG.
 */
#pragma once

#include <stdint.h>
#include <stdio.h>

#include "base/fault.h"

#define ADM_ADDRESS_SIZE 256
#define ADM_PORT 3260

#define ADM_ADDRESSES_MAX 8 /* our own limit per host name */

struct adm_portal {
	char address[ADM_ADDRESS_SIZE];       /* or a host name; without brackets */
	char resolved[ADM_ADDRESSES_MAX][48]; /* resolved addresses; "" after the last */
	bool has_port;                        /* if false, any port matches */
	uint16_t port;                        /* ADM_PORT if not given */
	int tag;                              /* -1 if unknown */
};

/** adm_portal_parse - parse a portal. Returns 0, or -EINVAL in @fault. */
int adm_portal_parse(const char *text, struct adm_portal *out, struct fault *fault);

/** adm_portal_resolve - resolve a host name so that its addresses also match. May block on DNS. */
void adm_portal_resolve(struct adm_portal *portal);

/** adm_portal_matches - whether @portal matches @pattern. The tag is ignored. */
bool adm_portal_matches(const struct adm_portal *pattern, const struct adm_portal *portal);

/** adm_portal_format - format ADDRESS:PORT, with brackets around IPv6. Returns @text. */
char *adm_portal_format(const struct adm_portal *portal, char text[ADM_ADDRESS_SIZE + 16]);
