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
#include "base/cleanup.h"
#include "pathd/iscsi-pdu.h"

#define TASK_TAG_AT 16 /* RFC 7143, 11.2.1.8 */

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

static void on_opened(struct netlink_session *session, struct netlink_session_job *job)
{
	struct netlink_session_login *login = &session->login;

	/* Process the queued events first, because they belong to the previous connection. */
	listen_drain(session->all);
	if (session->state != NETLINK_SESSION_OPENING)
		return;
	if (job->result < 0) {
		session->state = NETLINK_SESSION_LOGIN;
		/* The session may no longer exist. */
		listen_resync(session->all);
		login_report_failure(session, &job->fault);
		return;
	}
	session->state = NETLINK_SESSION_LOGIN;
	for (struct netlink_session_job *request;
	     (request = list_pop(&login->requests, struct netlink_session_job, node));)
		job_submit(request);
}

int netlink_sessions_login_open(struct netlink_sessions *sessions, uint32_t session_id, int fd,
				const struct plane_login_events *events, void *owner,
				struct fault *fault)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);
	struct netlink_session_job *job;
	int copy;

	if (!session)
		return fault_set(fault, -ENOENT, "session %u has no kernel session", session_id);
	if (session->state != NETLINK_SESSION_WAITING || session->destroy_pending)
		return fault_set(fault, -EBUSY,
				 "cannot log in: the kernel session of session %u is %s",
				 session_id,
				 session->destroy_pending ||
						 session->state == NETLINK_SESSION_DESTROYING
					 ? "being removed"
					 : "in use");
	job = job_new(sessions, session, on_opened);
	copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	if (!job || copy < 0) {
		const int error = job ? errno : ENOMEM;

		if (job)
			job_free(job);
		closep(&copy);
		return fault_set(fault, -error, "cannot start a login: %s", strerror(error));
	}
	connection_prepare(fd, &session->timers);
	/* The kernel accepts a new connection only after it has released the old one. */
	netlink_stop(&job->batch, session->sid, NETLINK_STOP_RECOVER);
	netlink_bind(&job->batch, session->sid, copy);
	session->state = NETLINK_SESSION_OPENING;
	session->login.events = events;
	session->login.owner = owner;
	job->fd = copy; /* keeps the descriptor in the batch open until it is bound */
	job_submit(job);
	return 0;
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
	if (!job)
		return -ENOMEM;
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
	session->state = NETLINK_SESSION_WAITING;
	netlink_session_stop(session, NULL);
}
