/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Schedules the next login of a session that is down, with a growing, jittered delay. */
#include <errno.h>
#include <sys/random.h>

#include "base/array.h"
#include "pathd/cause.h"
#include "maps/paths/paths.h"
#include "sessions.h"
#include "util/shortage.h"
#include "util/timer.h"

uint32_t session_jitter_ms(uint32_t pause_ms)
{
	uint16_t draw = UINT16_MAX / 2;

	if (getrandom(&draw, sizeof(draw), GRND_NONBLOCK) < 0)
		draw = UINT16_MAX / 2;
	return (uint32_t)((uint64_t)pause_ms * (700 + (uint64_t)draw * 600 / UINT16_MAX) / 1000);
}

static uint32_t next_delay_ms(struct session *session, enum iscsi_login_retry retry)
{
	struct backoff_state backoff;
	uint32_t pause_ms;

	session_backoff_state(session, &backoff);
	pause_ms = backoff_delay_ms(&backoff, retry);
	if (retry == ISCSI_LOGIN_RETRY_SOON)
		session->retry.pause_ms = pause_ms;
	return pause_ms;
}

static bool is_login_status(const struct fault *fault)
{
	return fault->code < 0 && fault->cause >= CAUSE_LOGIN_REFUSED &&
	       fault->cause <= CAUSE_LOGIN_NO_RESOURCES;
}

static bool is_target_gone(const struct fault *fault)
{
	return fault->cause == CAUSE_LOGIN_NOT_FOUND || fault->cause == CAUSE_LOGIN_REMOVED ||
	       fault->cause == CAUSE_LOGIN_NOT_ALLOWED;
}

void session_schedule_retry(struct session *session, enum iscsi_login_retry retry)
{
	const uint64_t now_ms = manager_now_ms(session->nexus.manager);
	const bool refused = retry == ISCSI_LOGIN_RETRY_NEVER || retry == ISCSI_LOGIN_RETRY_AUTH;
	/* A login that a write drain has interrupted has no error. */
	const bool logs_error = !session->reported && session->retry.fault.code < 0;

	session->retry.at_ms = MAX_OF(now_ms + session_jitter_ms(next_delay_ms(session, retry)),
				      session->retry.not_before_ms);
	timer_set(session->retry.timer, session->retry.at_ms);
	session->nexus.rejected = refused || is_login_status(&session->retry.fault);
	if (session->retry.fault.code < 0)
		no_path_set_target_gone(&session->nexus, is_target_gone(&session->retry.fault));
	session_set_state(session, refused ? MANAGER_SESSION_FAILED : MANAGER_SESSION_RECONNECTING,
			  logs_error ? session->retry.fault.text : NULL);
	session->reported |= logs_error;
	nexus_adoption_end(&session->nexus); /* maps stop waiting for an adopted session */
}

void session_on_drain_attempt(struct session *session)
{
	const bool wanted = session->nexus.wanted;
	const bool has_failed = session->retry.fault.code < 0;
	/* While the drain is pending, a data plane that keeps the session must not get it back. */
	const bool logs_in_only_to_drain = session->drain &&
					   (session_kept_by_plane(session) || !wanted);

	if (!wanted && !write_drain_can_confirm(session)) {
		session_remove(session);
		return;
	}
	if (write_drain_needs_no_login(session)) {
		session->retry.fault = (struct fault){ 0 };
		session_set_state(session, MANAGER_SESSION_RECONNECTING, NULL);
		return;
	}
	if (has_failed || logs_in_only_to_drain)
		session_schedule_retry(session, ISCSI_LOGIN_RETRY_SOON);
	else if (session->retry.at_ms > manager_now_ms(session->nexus.manager))
		timer_set(session->retry.timer, session->retry.at_ms);
	else
		session_connect(session, false);
}

/*
 * Depending on the state, the timer means: retry the login, report a login that could not start,
 * drain through another portal because the login is slow, or stop waiting for the Logout Response.
 */
int session_on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct session *session = owner;
	struct manager *manager = session->nexus.manager;
	struct fault fault;

	switch (session->nexus.state) {
	case MANAGER_SESSION_RECONNECTING:
		session_connect(session, false);
		break;
	case MANAGER_SESSION_FAILED:
		if (session->retry.at_ms != 0) {
			session_connect(session, false);
			break;
		}
		fault = session->retry.fault;
		session_on_failure(session, &fault,
				   fault_is_shortage(&fault) ? ISCSI_LOGIN_RETRY_SOON
							     : ISCSI_LOGIN_RETRY_NEVER);
		break;
	case MANAGER_SESSION_CONNECTING:
		write_drain_watch_login(session);
		break;
	case MANAGER_SESSION_PROBING:
	case MANAGER_SESSION_UP:
		break;
	case MANAGER_SESSION_LOGGING_OUT:
		manager->setup.plane_ops->session_drop(manager->plane, session->nexus.id);
		break;
	}
	return 0;
}
