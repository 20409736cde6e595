/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds sessions, and sets their timers. These functions call no other file of this directory. */
#include "session.h"

#include "util/timer.h"

struct netlink_session *netlink_session_find(const struct netlink_sessions *all,
					     uint32_t session_id)
{
	return session_id < NETLINK_SESSIONS_MAX ? all->by_id[session_id] : NULL;
}

struct netlink_session *netlink_session_by_sid(const struct netlink_sessions *all, uint32_t sid)
{
	struct netlink_session *session;

	hash_for_each(session, &all->by_sid, hash_number(sid), by_sid) {
		if (session->sid == sid)
			return session;
	}
	return NULL;
}

uint64_t netlink_session_now_ms(const struct netlink_sessions *all)
{
	return loop_now_ms(all->event);
}

void netlink_session_set_timer(struct netlink_session *session, uint64_t at_ms)
{
	wheel_set(&session->all->timers, &session->timer, at_ms);
}

void netlink_session_stop_timer(struct netlink_session *session)
{
	wheel_timer_stop(&session->timer);
}
