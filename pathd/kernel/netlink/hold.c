/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Set how long the kernel holds the I/O of a failed session (recovery_tmo). The kernel reads the
 * value only when the connection fails; a running timer does not change. To apply a new value to a
 * failed session, pathd therefore starts the connection and immediately stops it again. An
 * unconnected socket is enough for that, so it works without a network.
 *
 * Once a program such as multipathd has written recovery_tmo in sysfs, the kernel ignores values
 * from netlink. pathd then writes sysfs between the start and the stop, and restores that program's
 * value after the next login.
 *
 * On an iSER session, that restart would crash the kernel; see iser-hold.c.
 */
#include "session.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "util/shortage.h"

/* Returns true if the kernel has ignored the value that @job has just set through netlink. */
static bool is_overridden(const struct netlink_session_job *job)
{
	return sysfs_read_recovery_timeout(job->sid) != job->hold_s;
}

/*
 * The kernel sends the held I/O as soon as the connection starts. On an unconnected socket that
 * fails the session again, and sysfs rejects the write. So connect @fd to a loopback socket that
 * nothing reads. Returns that socket, or -1.
 */
static int connect_to_sink(int fd)
{
	struct sockaddr_in address = { .sin_family = AF_INET,
				       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	cleanup(closep) int sink = SHORTAGE_RETRY(-1,
						  socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
	socklen_t length = sizeof(address);

	if (sink < 0 || bind(sink, (struct sockaddr *)&address, length) < 0 ||
	    listen(sink, 1) < 0 || getsockname(sink, (struct sockaddr *)&address, &length) < 0 ||
	    (connect(fd, (struct sockaddr *)&address, length) < 0 && errno != EINPROGRESS))
		return -1;
	return take_fd(&sink);
}

static void restart_through_sysfs(struct netlink_session_job *job, int fd)
{
	int sink = connect_to_sink(fd);
	int result;

	netlink_bind(&job->batch, job->sid, fd);
	netlink_start(&job->batch, job->sid);
	job_flush_batch(job);
	result = job->result ?: sysfs_write_recovery_timeout(job->sid, job->hold_s);
	netlink_stop(&job->batch, job->sid, NETLINK_STOP_RECOVER);
	job_flush_batch(job);
	closep(&sink);
	if (result < 0)
		job->result = fault_set(&job->fault, result,
					"cannot set recovery_tmo of kernel session %u: %s",
					job->sid, strerror(-result));
}

static void run_restart_timer(struct netlink_session_job *job)
{
	cleanup(closep) int fd =
		SHORTAGE_RETRY(-1, socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));

	if (fd < 0) {
		job->result = fault_set(&job->fault, -errno, "cannot create a socket: %s",
					strerror(errno));
		return;
	}
	netlink_stop(&job->batch, job->sid, NETLINK_STOP_RECOVER);
	netlink_set_number(&job->batch, job->sid, NETLINK_RECOVERY_TIMEOUT, job->hold_s);
	job_flush_batch(job);
	if (is_overridden(job)) {
		restart_through_sysfs(job, fd);
		return;
	}
	netlink_bind(&job->batch, job->sid, fd);
	netlink_start(&job->batch, job->sid);
	netlink_stop(&job->batch, job->sid, NETLINK_STOP_RECOVER);
	job_flush_batch(job);
}

void hold_restore(struct netlink_session_job *job)
{
	if (!is_overridden(job))
		return;
	if (job->hold_source.kind == HOLD_FROM_NETLINK)
		job->hold_source.kind = HOLD_FROM_SYSFS;
	sysfs_write_recovery_timeout(job->sid, job->hold_source.foreign_s ?: job->hold_s);
}

void hold_read_foreign(struct netlink_session *session)
{
	const unsigned int failures = shortage_failures();
	const uint32_t found_s = sysfs_read_recovery_timeout(session->sid);

	if (shortage_failures() != failures)
		return;
	if (found_s != 0 && found_s != session->hold_s)
		session->hold_source = (struct netlink_hold_source){ HOLD_FROM_OTHER_PROGRAM,
								     found_s };
	else
		session->hold_source = (struct netlink_hold_source){ .kind = HOLD_FROM_NETLINK };
}

uint32_t netlink_sessions_foreign_timeout(const struct netlink_sessions *sessions,
					  uint32_t session_id)
{
	const struct netlink_session *session = netlink_session_find(sessions, session_id);

	return session ? MIN_OF(session->hold_source.foreign_s, PLANE_RECOVERY_MAX_S) : 0;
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

	job->sid = session->sid;
	job->hold_s = hold_s;
	if (now) {
		job->run = run_restart_timer;
		job->done = on_timer_restarted;
	} else if (session->hold_source.kind == HOLD_FROM_SYSFS) {
		job->run = hold_restore;
	} else {
		netlink_set_number(&job->batch, session->sid, NETLINK_RECOVERY_TIMEOUT, hold_s);
	}
	job_submit(job);
}

void hold_apply(struct netlink_session *session, bool shorter)
{
	set_recovery_timeout(session, session->hold_s,
			     shorter && session->state == NETLINK_SESSION_WAITING &&
				     session->transport == NETLINK_TCP);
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

bool netlink_sessions_can_release(const struct netlink_sessions *sessions, uint32_t session_id)
{
	const struct netlink_session *session = netlink_session_find(sessions, session_id);

	return session && session->transport == NETLINK_TCP;
}

static void run_set_while_started(struct netlink_session_job *job)
{
	netlink_set_number(&job->batch, job->sid, NETLINK_RECOVERY_TIMEOUT, job->hold_s);
	job_run_batch(job);
	hold_restore(job);
}

static void release_iser(struct netlink_session *session)
{
	struct iser_hold *hold = &session->iser_hold;
	struct netlink_session_job *job = hold->state == ISER_HOLD_STARTED
						  ? job_new(session->all, session,
							    on_timer_restarted)
						  : NULL;

	if (job) {
		job->run = run_set_while_started;
		job->sid = session->sid;
		job_submit(job);
		hold->state = ISER_HOLD_NONE;
		netlink_session_stop(session, NULL);
	} else if (hold->state == ISER_HOLD_TIMED) {
		hold->state = ISER_HOLD_RELEASED;
	}
}

void netlink_sessions_start_hold(struct netlink_sessions *sessions, uint32_t session_id)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (session && session->state == NETLINK_SESSION_WAITING &&
	    session->iser_hold.state == ISER_HOLD_STARTED)
		netlink_session_stop(session, NULL);
}

/* The kernel keeps this value until the session is started again, which restores ->hold_s. */
void netlink_sessions_hold_now(struct netlink_sessions *sessions, uint32_t session_id,
			       uint32_t hold_s)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (!session || !session->has_sid || session->state != NETLINK_SESSION_WAITING)
		return;
	if (session->transport == NETLINK_TCP)
		set_recovery_timeout(session, hold_s, true);
	else if (hold_s == 0)
		release_iser(session);
}
