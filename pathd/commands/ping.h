/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests whether a portal responds. This runs in the main event loop and never blocks. */
#pragma once

#include "commands.h"

struct manager_ping_result {
	const char *portal;          /* the portal that responded; differs after a redirect */
	uint64_t time_us;            /* for name lookup, connect and login */
	const char *local;           /* local address; "" if the login was rejected */
	const char *interface;       /* outgoing interface; "" if rejected or unknown */
	const char *refusal;         /* why the login was rejected; "": accepted */
	uint32_t lost_segment_bytes; /* TCP segments of this size do not arrive; 0: they do */
};

/** @fault is set if there was no iSCSI response. Otherwise @result is valid during the call. */
typedef void (*manager_ping_fn)(void *owner, const struct manager_ping_result *result,
				const struct fault *fault);

/**
 * manager_ping - open a discovery session without credentials and disconnect. Nothing is stored.
 * @from: the outgoing interface, by name or address; NULL: use the routing table
 *
 * Returns 0 and calls @done once, later. Otherwise returns a negative errno in @fault: -EINVAL for
 * an invalid argument, or the reason why the login cannot start.
 */
int manager_ping(struct manager *manager, const char *portal, const char *from,
		 manager_ping_fn done, void *owner, struct fault *fault);
