/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Selects the outgoing interfaces for a login to a portal. Each interface gets its own session. */
#pragma once

#include "internal.h"

#define LOGIN_INTERFACES_MAX 16 /* our limit: interfaces for one portal */

struct login_interfaces {
	char from[LOGIN_INTERFACES_MAX][PLANE_INTERFACE_SIZE]; /* "": chosen by routing */
	size_t count; /* 0: none of the requested interfaces reaches the portal */
};

/**
 * login_interfaces_check - check that each entry is an interface, an address or "all", and that
 * there are at most LOGIN_INTERFACES_MAX. Returns 0, or -EINVAL with the reason in @fault.
 */
int login_interfaces_check(const struct manager_login_options *options, struct fault *fault);

/**
 * login_interfaces_for_discovery - copy the interface of @options, which may be NULL, to @from.
 *
 * Returns 0, or -EINVAL if they list more than one interface, "all", or an invalid one.
 */
int login_interfaces_for_discovery(const struct manager_login_options *options,
				   char from[PLANE_INTERFACE_SIZE], struct fault *fault);

/**
 * login_interfaces_explicit - return true if an entry other than "all" is given, which makes
 * link-local portals reachable.
 */
bool login_interfaces_explicit(const struct manager_login_options *options);

/**
 * login_interfaces_include - return true if @options list @from, list "all", or list no interface.
 */
bool login_interfaces_include(const struct manager_login_options *options, const char *from);

/**
 * login_interfaces_find - determine which of the requested interfaces to use for @address.
 *
 * "all" selects every interface that has the portal on its link. If no interface is requested,
 * those of the stored logins and existing sessions are used, or else that of the discovery portal
 * with this address.
 */
void login_interfaces_find(const struct target *target, const struct iscsi_address *address,
			   const struct manager_login_options *options,
			   struct login_interfaces *out);

/**
 * login_interfaces_session - return the session number @index (from 0) among those to @address that
 * use @from, or NULL.
 * @include_usable: continue counting with sessions that can be bound to @from or can substitute for
 *   such a session
 */
struct session *login_interfaces_session(const struct target *target,
					 const struct iscsi_address *address, const char *from,
					 size_t index, bool include_usable);
