/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * During a login burst, delays all commands to the new sessions' LUNs until the last session is up.
 * udev runs its programs for every new disk, which would slow down the remaining logins.
 */
#include "kernel.h"

#include "manager/timer.h"

#define QUIET_MS 250    /* a gap this long between two sessions ends the burst */
#define LONGEST_MS 8000 /* upper limit of the delay */

void kernel_crowd_come(struct plane *plane, struct kernel_session *session)
{
	struct kernel_crowd *crowd = &plane->crowd;

	if (!session->crowded && list_empty(&crowd->sessions)) {
		kernel_session_up(plane, session);
		return;
	}
	list_append(&crowd->sessions, &session->in_crowd);
	timer_put_off(crowd->timer, QUIET_MS, LONGEST_MS, &crowd->end_ms);
}

int kernel_crowd_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct plane *plane = owner;

	while (!list_empty(&plane->crowd.sessions)) {
		struct kernel_session *session =
			list_first(&plane->crowd.sessions, struct kernel_session, in_crowd);

		list_remove(&session->in_crowd);
		kernel_session_up(plane, session);
	}
	return 0;
}
