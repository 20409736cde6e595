/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Attributes the symptom of each session to an interface, portal, controller, target or array.
 *
 * An object explains a symptom if no session through it gets further. A session that fails earlier,
 * for example because its interface has no carrier, is no evidence for or against the object. Of
 * the objects that explain a session's symptom, the one that explains the most sessions is chosen.
 * If two sessions get no response on the same route, its other sessions count as silent too,
 * until they have had time to notice the same fault.
 *
 * No protocol names an array, and the number of a port group is unique only within a LUN. So sessions
 * belong to one controller if a chain of common portals and port groups connects them, and to one
 * array if a chain of common portals, targets and LUNs does.
 */
#pragma once

#include <stddef.h>

/** How far a session gets, in ascending order. */
enum symptom {
	SYMPTOM_INTERFACE, /* its interface is down, or has lost its carrier, address or route */
	SYMPTOM_NO_ROUTE,
	SYMPTOM_NO_RESPONSE,
	SYMPTOM_REFUSED,     /* the TCP connection is refused */
	SYMPTOM_LOGIN_FAILS, /* for any other reason, such as CHAP or the access list */
	SYMPTOM_LARGE_TRANSFERS_FAIL,
	SYMPTOM_CARRIER_FLAPS,
	SYMPTOM_CLOSED_BY_TARGET, /* repeatedly, although the logins succeed */
	SYMPTOM_FLAPS,            /* for any other reason */
	SYMPTOM_SLOW,
	SYMPTOM_WINDOW_CLOSED,
	SYMPTOM_NONE,
};

/** Of two objects that explain the same number of sessions, the earlier one is chosen. */
enum scope {
	SCOPE_SESSION, /* no other object explains the symptom */
	SCOPE_PORTAL,
	SCOPE_TARGET,
	SCOPE_ARRAY,
	SCOPE_PORT_GROUP, /* of one LUN */
	SCOPE_CONTROLLER,
	SCOPE_INTERFACE,
	SCOPE_COUNT,
};

struct diagnosis {
	/*
	 * The objects that the session uses; "": unknown; [0] is ignored. diagnose() sets the
	 * controller to one of its port groups. For the array, the caller names one of the LUNs,
	 * and diagnose() replaces that with the array's first portal or target.
	 */
	const char *objects[SCOPE_COUNT];
	enum symptom symptom;
	bool is_recent; /* it failed or logged in less than nop-interval plus nop-timeout ago */
	/* The result. The caller zeroes it. */
	enum scope scope;
	size_t explained;         /* sessions with this symptom that use the object */
	struct diagnosis *joined; /* used by diagnose(): leads to the first session of its chain */
	enum symptom assumed; /* used by diagnose(): includes a silence that is not noticed yet */
};

/** diagnose - set the result for all @sessions, including the healthy ones. Reorders the array. */
void diagnose(struct diagnosis **sessions, size_t count);
