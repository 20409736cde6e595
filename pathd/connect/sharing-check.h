/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks whether two portals share their sessions, so that a login through one reinstates a session
 * on the other (RFC 7143, 6.3.5). Independent gateways can report the same target name and portal
 * group tag without doing so.
 *
 * The check logs in with a spare ISID through the first portal, the second, and the first again.
 * The target must close the previous connection each time. It must then leave the last connection
 * open for as long as the logins took, which shows that it does not close every such session.
 */
#pragma once

struct fault;
struct login_plan;
struct manager;
struct sharing_check;

struct sharing_check_events {
	/** Fills in the login for portal 0 or 1. Returns 0, or a negative errno in @fault. */
	int (*plan)(void *owner, unsigned int portal, struct login_plan *plan, struct fault *fault);
	/** Reports the result, or why there is none (@fault). The check is already freed. */
	void (*done)(void *owner, bool shared, const struct fault *fault);
};

/** Starts a check. No callback runs before this returns. */
struct sharing_check *sharing_check_start(struct manager *manager,
					  const struct sharing_check_events *events, void *owner);

/** Logs out and frees @check without a callback. NULL is allowed. */
void sharing_check_cancel(struct sharing_check *check);
