/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tracks how the kernel holds the I/O of a failed iSER session. Once its recovery_tmo is running,
 * nothing can extend or shorten it.
 *
 * If pathd detects a silent failure, it therefore leaves the connection started during the write
 * drain, and then stops it with a recovery_tmo of 0. If pathd exits meanwhile, the kernel's pings stop
 * the connection.
 *
 * After any other failure, the timer runs. If the drain needs longer, the manager disables the paths
 * of the maps just before the I/O returns to them.
 */
#include "session.h"

#define WARNING_MS 750    /* leaves the default reinstate-timeout its time */
#define TIMER_LATE_MS 800 /* a timer of the kernel can be late by an eighth */

static void on_expiring(struct wheel_timer *timer)
{
	struct netlink_session *session = container_of(timer, struct netlink_session,
						       iser_hold.timer);
	const struct netlink_sessions *all = session->all;
	struct fault fault;

	if (session->iser_hold.state != ISER_HOLD_TIMED)
		return;
	if (netlink_session_now_ms(all) < session->iser_hold.expires_ms)
		fault_set(&fault, -EOPNOTSUPP,
			  "the recovery_tmo of an iSER session cannot be extended");
	else
		fault_set(&fault, -ETIME, "recovery_tmo has expired before pathd could act");
	all->events->hold_failed(all->owner, session->session_id, &fault);
}

void iser_hold_init(struct netlink_session *session)
{
	wheel_timer_init(&session->iser_hold.timer, on_expiring);
}

void iser_hold_on_stop(struct netlink_session *session)
{
	struct iser_hold *hold = &session->iser_hold;

	if (hold->state != ISER_HOLD_STARTED)
		return;
	hold->state = ISER_HOLD_TIMED;
	hold->expires_ms = netlink_session_now_ms(session->all) +
			   1000ULL * (session->hold_source.foreign_s ?: session->hold_s);
	wheel_set(&session->all->timers, &hold->timer, hold->expires_ms - WARNING_MS);
}

void iser_hold_adopt(struct netlink_session *session)
{
	session->iser_hold.state = ISER_HOLD_STARTED;
	iser_hold_on_stop(session);
	wheel_set(&session->all->timers, &session->iser_hold.timer,
		  netlink_session_now_ms(session->all));
}

/* Instead of a longer wait, the kernel resends the I/O on the new connection, as it does under iscsid. */
uint32_t iser_hold_releasing_ms(const struct netlink_session *session)
{
	const struct iser_hold *hold = &session->iser_hold;
	const uint64_t now_ms = netlink_session_now_ms(session->all);
	const bool has_expired = hold->expires_ms + TIMER_LATE_MS <= now_ms;
	const bool is_too_long = hold->expires_ms > now_ms + PLANE_RECOVERY_MAPPED_S * 1000ULL;

	if (hold->state != ISER_HOLD_RELEASED || has_expired || is_too_long)
		return 0;
	return (uint32_t)(hold->expires_ms + TIMER_LATE_MS - now_ms);
}
