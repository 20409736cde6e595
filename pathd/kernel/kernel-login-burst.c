/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * During a login burst, delays all commands to the new sessions' LUNs until the last session is up.
 * udev runs its programs for every new disk, which would slow down the remaining logins.
 */
#include "kernel.h"

#include "util/timer.h"

#define QUIET_MS 250    /* a gap this long between two sessions ends the burst */
#define LONGEST_MS 8000 /* upper limit of the delay */

void kernel_login_burst_add(struct plane *plane, struct kernel_session *session)
{
	struct kernel_login_burst *burst = &plane->login_burst;

	if (!session->in_login_burst && list_empty(&burst->sessions)) {
		kernel_session_up(plane, session);
		return;
	}
	list_append(&burst->sessions, &session->burst_node);
	timer_debounce(burst->timer, QUIET_MS, LONGEST_MS, &burst->end_ms);
}

int kernel_login_burst_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct plane *plane = owner;

	for (struct kernel_session *session;
	     (session = list_pop(&plane->login_burst.sessions, struct kernel_session, burst_node));)
		kernel_session_up(plane, session);
	return 0;
}
