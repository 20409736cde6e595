/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Log in again on an existing kernel session. The kernel does not expose its command sequence
 * numbers, so the Login PDUs must go through it: they are sent with SEND_PDU and received as
 * events.
 */
#include "session.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/bytes.h"
#include "pathd/iscsi-pdu.h"
#include "util/shortage.h"

#define TASK_TAG_AT 16 /* RFC 7143, 11.2.1.8 */
/*
 * The SCSI layer fails a requeued command only at the third run of its queue. The runs are up to
 * two jiffies apart, which is 20 ms with HZ=100. Source: Linux, scsi_dev_queue_ready().
 */
#define RELEASE_SETTLE_MS 60
#define RELEASE_POLL_MS 10
#define RELEASE_WAIT_MS 5000 /* our limit: targets close a connection that sends no login */

void login_discard(struct netlink_session *session)
{
	struct netlink_session_login *login = &session->login;

	login->events = NULL;
	for (struct netlink_session_job *job;
	     (job = list_pop(&login->requests, struct netlink_session_job, node));)
		job_free(job);
}

void login_report_failure(struct netlink_session *session, const struct fault *fault)
{
	struct netlink_session_login *login = &session->login;
	const struct plane_login_events *events = login->events;

	login->events = NULL;
	if (events)
		events->failed(login->owner, fault);
}

/* ---- open ---- */

/*
 * The kernel releases held I/O (see hold.c) asynchronously, and a login can be faster. The kernel
 * would then resend the I/O on the new connection, which is not verified and may fail in the same
 * way. So the login waits for the release.
 */
static void run_check_release(struct netlink_session_job *job)
{
	job->release_pending = sysfs_release_is_pending(job->sid);
}

static void run_open(struct netlink_session_job *job)
{
	job_run_batch(job);
	run_check_release(job);
}

static void on_opened(struct netlink_session *session, struct netlink_session_job *job)
{
	const struct netlink_sessions *all = session->all;
	struct netlink_session_login *login = &session->login;
	const uint64_t now_ms = netlink_session_now_ms(all);

	/* Process the queued events first, because they belong to the previous connection. */
	listen_drain(session->all);
	if (session->state != NETLINK_SESSION_OPENING)
		return;
	if (job->result < 0) {
		netlink_session_set_state(session, NETLINK_SESSION_LOGIN);
		/* The session may no longer exist. */
		listen_resync(session->all);
		login_report_failure(session, &job->fault);
		return;
	}
	if (job->release_pending || (all->events->is_releasing &&
				     all->events->is_releasing(all->owner, session->session_id)))
		session->releasing_ms = now_ms;
	if (now_ms < session->releasing_ms + RELEASE_SETTLE_MS && now_ms < session->deadline_ms) {
		netlink_session_set_timer(session, now_ms + RELEASE_POLL_MS);
		return;
	}
	netlink_session_set_state(session, NETLINK_SESSION_LOGIN);
	for (struct netlink_session_job *request;
	     (request = list_pop(&login->requests, struct netlink_session_job, node));)
		job_submit(request);
}

void login_on_timer(struct netlink_session *session)
{
	struct netlink_session_job *job = job_new(session->all, session, on_opened);

	job->run = run_check_release;
	job->sid = session->sid;
	job_submit(job);
}

int login_enter(struct netlink_session *session, enum netlink_transport transport,
		const struct plane_login_events *events, void *owner, struct fault *fault)
{
	const bool is_ending = session->destroy_pending ||
			       session->state == NETLINK_SESSION_DESTROYING;

	if (session->state != NETLINK_SESSION_WAITING || is_ending)
		return fault_set(fault, -EBUSY,
				 "cannot log in: the kernel session of session %u is %s",
				 session->session_id, is_ending ? "being removed" : "in use");
	if (session->transport != transport)
		return fault_set(
			fault, -EOPNOTSUPP,
			"cannot log in: the kernel session of session %u uses another adapter",
			session->session_id);
	netlink_session_set_state(session, NETLINK_SESSION_OPENING);
	session->login.events = events;
	session->login.owner = owner;
	session->deadline_ms = netlink_session_now_ms(session->all) + RELEASE_WAIT_MS;
	return 0;
}

int netlink_sessions_login_open(struct netlink_sessions *sessions, uint32_t session_id, int fd,
				const struct plane_login_events *events, void *owner,
				struct fault *fault)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);
	struct netlink_session_job *job;
	int copy;

	if (!session)
		return fault_set(fault, -ENOENT,
				 "cannot log in: session %u does not exist in the kernel",
				 session_id);
	if (login_enter(session, NETLINK_TCP, events, owner, fault) < 0)
		return fault->code;
	copy = SHORTAGE_RETRY(-1, fcntl(fd, F_DUPFD_CLOEXEC, 0));
	if (copy < 0) {
		const int error = errno;

		netlink_sessions_login_close(sessions, session_id);
		return fault_set(fault, -error, "cannot start a login: %s", strerror(error));
	}
	connection_prepare(fd, &session->timers);
	job = job_new(sessions, session, on_opened);
	/* The kernel accepts a new connection only after it has released the old one. */
	netlink_stop(&job->batch, session->sid, NETLINK_STOP_RECOVER);
	netlink_bind(&job->batch, session->sid, copy);
	job->run = run_open;
	job->sid = session->sid;
	job->fd = copy; /* keeps the descriptor in the batch open until it is bound */
	job_submit(job);
	return 0;
}

bool netlink_sessions_is_logging_in(const struct netlink_sessions *sessions, uint32_t session_id)
{
	const struct netlink_session *session = netlink_session_find(sessions, session_id);

	/* An endpoint is still connecting while the state is OPENING. */
	return session && (session->state == NETLINK_SESSION_LOGIN ||
			   (session->state == NETLINK_SESSION_OPENING && !session->endpoint));
}

/* ---- PDUs ---- */

static void on_sent(struct netlink_session *session, struct netlink_session_job *job)
{
	if (job->result < 0 && session->state == NETLINK_SESSION_LOGIN)
		login_report_failure(session, &job->fault);
}

int netlink_sessions_login_send(struct netlink_sessions *sessions, uint32_t session_id,
				const uint8_t *pdu, size_t length)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);
	struct netlink_session_job *job;

	if (!session ||
	    (session->state != NETLINK_SESSION_OPENING && session->state != NETLINK_SESSION_LOGIN))
		return -ENOENT;
	if (length < ISCSI_BHS_BYTES || length > ISCSI_BHS_BYTES + NETLINK_PDU_DATA_MAX)
		return -EMSGSIZE;
	job = job_new(sessions, session, on_sent);
	memcpy(session->login.task_tag, pdu + TASK_TAG_AT, sizeof(session->login.task_tag));
	netlink_send_pdu(&job->batch, session->sid, pdu, length);
	if (session->state == NETLINK_SESSION_OPENING)
		list_append(&session->login.requests, &job->node);
	else
		job_submit(job);
	return 0;
}

void login_on_pdu(struct netlink_session *session, const uint8_t *pdu, size_t length)
{
	struct netlink_session_login *login = &session->login;
	uint8_t padded[ISCSI_BHS_BYTES + NETLINK_MESSAGE_MAX];

	if (session->state != NETLINK_SESSION_LOGIN || !login->events)
		return;
	memcpy(padded, pdu, length);
	memset(padded + length, 0, pad4((uint32_t)length));
	memcpy(padded + TASK_TAG_AT, login->task_tag, sizeof(login->task_tag));
	login->events->received(login->owner, padded, length + pad4((uint32_t)length));
}

/* ---- close ---- */

void netlink_sessions_login_close(struct netlink_sessions *sessions, uint32_t session_id)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (!session)
		return;
	login_discard(session);
	if (session->state != NETLINK_SESSION_OPENING && session->state != NETLINK_SESSION_LOGIN)
		return;
	netlink_session_set_state(session, NETLINK_SESSION_WAITING);
	netlink_session_stop_timer(session);
	netlink_session_stop(session, NULL);
}
