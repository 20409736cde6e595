/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Set how long the kernel holds the I/O of a failed session (recovery_tmo). The kernel reads the
 * value only when the connection fails; a running timer does not change. To apply a new value to a
 * failed session, pathd therefore starts the connection and immediately stops it again. An
 * unconnected socket is enough for that, so it works without a network.
 */
#include "session.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "base/cleanup.h"

static void run_restart_timer(struct netlink_session_job *job)
{
	cleanup(closep) int unconnected = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (unconnected < 0) {
		job->result = fault_set(&job->fault, -errno, "cannot create a socket: %s",
					strerror(errno));
		return;
	}
	netlink_stop(&job->batch, job->sid, NETLINK_STOP_RECOVER);
	netlink_set_number(&job->batch, job->sid, NETLINK_RECOVERY_TIMEOUT, job->hold_s);
	netlink_bind(&job->batch, job->sid, unconnected);
	netlink_start(&job->batch, job->sid);
	netlink_stop(&job->batch, job->sid, NETLINK_STOP_RECOVER);
	job_run_batch(job);
}

static void on_timer_restarted(struct netlink_session *session, struct netlink_session_job *job)
{
	const struct netlink_sessions *all = session->all;

	if (job->hold_s == 0)
		session->releasing_ms = netlink_session_now_ms(all);
	if (job->result < 0 && session->state == NETLINK_SESSION_WAITING)
		all->events->hold_failed(all->owner, session->session_id, &job->fault);
}

static void set_recovery_timeout(struct netlink_session *session, uint32_t hold_s, bool now)
{
	struct netlink_session_job *job = job_new(session->all, session, NULL);

	if (!job)
		return;
	job->sid = session->sid;
	job->hold_s = hold_s;
	if (now) {
		job->run = run_restart_timer;
		job->done = on_timer_restarted;
	} else {
		netlink_set_number(&job->batch, session->sid, NETLINK_RECOVERY_TIMEOUT, hold_s);
	}
	job_submit(job);
}

void hold_apply(struct netlink_session *session, bool shorter)
{
	set_recovery_timeout(session, session->hold_s,
			     shorter && session->state == NETLINK_SESSION_WAITING);
}

void netlink_sessions_hold(struct netlink_sessions *sessions, uint32_t session_id, uint32_t hold_s)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);
	uint32_t before_s;

	if (!session || session->hold_s == hold_s)
		return;
	before_s = session->hold_s;
	session->hold_s = hold_s;
	if (session->has_sid)
		hold_apply(session, hold_s < before_s);
}

uint32_t netlink_sessions_recovery_timeout(const struct netlink_sessions *sessions,
					   uint32_t session_id)
{
	const struct netlink_session *session = netlink_session_find(sessions, session_id);

	return session ? session->hold_s : 0;
}

/* The kernel keeps this value until the session is started again, which restores ->hold_s. */
void netlink_sessions_hold_now(struct netlink_sessions *sessions, uint32_t session_id,
			       uint32_t hold_s)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (session && session->has_sid && session->state == NETLINK_SESSION_WAITING)
		set_recovery_timeout(session, hold_s, true);
}
