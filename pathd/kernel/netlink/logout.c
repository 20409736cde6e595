/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Log out and destroy a session. The steps, each with a timeout, are: wait for outstanding
 * commands, remove the disks, send Logout, and destroy the kernel session. If the session is kept,
 * the disks and the kernel session stay.
 *
 * If commands do not complete, the connection is dropped as in a failure instead of logged out. The
 * target could still execute them after a Logout, and LIO would not make the next login wait for
 * them.
 */
#include "session.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "pathd/conflict.h"
#include "pathd/iscsi-pdu.h"

/*
 * Our own limit: the poll interval for outstanding commands, and the delay after updating the maps.
 */
#define DRAIN_POLL_MS 5
#define UNBIND_MAX_MS 5000 /* our own limit; the disks flush their caches */
#define LOGOUT_MIN_MS 1000U
#define LOGOUT_MAX_MS 15000U /* iscsid's timeout for the Logout Response */
#define ISER_CLOSE_MS 500 /* our own limit for a target to disconnect after its Logout Response */
#define DESTROY_POLL_MS 1000 /* poll interval, in case the destroy event is lost */

static void run_destroy(struct netlink_session_job *job)
{
	char name[32];

	job_run_batch(job);
	store_name(job->sid, name);
	store_remove(job->all, name);
}

static void send_destroy(struct netlink_session *session)
{
	struct netlink_session_job *job = job_new(session->all, session, NULL);

	job->run = run_destroy;
	job->sid = session->sid;
	netlink_stop(&job->batch, session->sid, NETLINK_STOP_TERMINATE);
	netlink_destroy_connection(&job->batch, session->sid);
	netlink_destroy_session(&job->batch, session->sid);
	job_submit(job);
}

void netlink_session_teardown(struct netlink_session *session)
{
	endpoint_close(session);
	connection_close(session);
	login_discard(session);
	netlink_session_set_state(session, NETLINK_SESSION_DESTROYING);
	session->destroy_pending = true;
	netlink_session_set_timer(session, netlink_session_now_ms(session->all) + DESTROY_POLL_MS);
	send_destroy(session);
}

static void report_gone(struct netlink_session *session, const char *why)
{
	struct netlink_sessions *all = session->all;
	const uint32_t session_id = session->session_id;
	const bool requested = session->destroy_pending;
	struct fault fault;

	fault_set(&fault, requested ? -ESHUTDOWN : -ECONNRESET, "%s",
		  requested ? "logged out" : why);
	connection_close(session);
	netlink_session_set_state(session, NETLINK_SESSION_DESTROYING);
	session->destroy_pending = true;
	login_report_failure(session, &fault);
	netlink_session_report_down(session, requested ? PLANE_DOWN_LOGOUT : PLANE_DOWN_RESET,
				    &fault);
	netlink_session_release(session);
	all->events->gone(all->owner, session_id);
}

void netlink_session_gone(struct netlink_session *session)
{
	report_gone(session, "the kernel session was removed by another program");
}

/* Two daemons that recover one session would keep closing each other's connections. */
bool netlink_session_cede(struct netlink_session *session)
{
	const bool is_settled = session->state == NETLINK_SESSION_UP ||
				session->state == NETLINK_SESSION_WAITING;

	if (!session->has_creator || session->destroy_pending || !is_settled ||
	    conflict_iscsid_listens("") <= 0)
		return false;
	report_gone(session,
		    "iscsid has started, and has taken back the kernel session that it created");
	return true;
}

/* Finish the logout after the Logout Response has arrived, or when none will arrive. */
static void finish_logout(struct netlink_session *session)
{
	struct fault fault;

	fault_set(&fault, -ESHUTDOWN, "logged out");
	connection_close(session);
	netlink_session_set_state(session, NETLINK_SESSION_WAITING);
	if (session->destroy_pending)
		netlink_session_teardown(session);
	else
		netlink_session_stop(session, NULL);
	netlink_session_report_down(session, PLANE_DOWN_LOGOUT, &fault);
}

static void on_logout_sent(struct netlink_session *session, struct netlink_session_job *job)
{
	if (job->result < 0 && session->state == NETLINK_SESSION_LOGGING_OUT)
		finish_logout(session);
}

static uint32_t logout_timeout_ms(const struct plane_session_timers *timers)
{
	const uint32_t at_least_ms = MAX_OF(timers->path_timeout_ms, LOGOUT_MIN_MS);

	return MIN_OF(at_least_ms, LOGOUT_MAX_MS);
}

static void send_logout(struct netlink_session *session)
{
	const struct iscsi_logout_request request = {
		.immediate = true,
		.reason = ISCSI_LOGOUT_CLOSE_SESSION,
	};
	struct netlink_session_job *job = job_new(session->all, session, on_logout_sent);
	uint8_t pdu[ISCSI_BHS_BYTES];

	netlink_session_set_state(session, NETLINK_SESSION_LOGGING_OUT);
	netlink_session_set_timer(session, netlink_session_now_ms(session->all) +
						   logout_timeout_ms(&session->timers));
	iscsi_logout_request_encode(pdu, &request);
	netlink_send_pdu(&job->batch, session->sid, pdu, sizeof(pdu));
	job_submit(job);
}

static void unbind(struct netlink_session *session)
{
	struct netlink_session_job *job = job_new(session->all, session, NULL);

	netlink_session_set_state(session, NETLINK_SESSION_UNBINDING);
	netlink_session_set_timer(session, netlink_session_now_ms(session->all) + UNBIND_MAX_MS);
	netlink_unbind_session(&job->batch, session->sid);
	job_submit(job);
}

static void drain(struct netlink_session *session)
{
	const uint64_t now_ms = netlink_session_now_ms(session->all);
	const uint32_t busy = sysfs_read_number(session->busy_fd);
	struct fault fault;

	if (busy > 0 && now_ms < session->deadline_ms) {
		netlink_session_set_timer(session, now_ms + DRAIN_POLL_MS);
	} else if (busy > 0 && !session->destroy_pending) {
		fault_set(&fault, -ETIME, "%u commands were still outstanding at logout", busy);
		netlink_session_lost(session, PLANE_DOWN_DROPPED, &fault);
	} else if (session->destroy_pending || session->destroy_on_logout) {
		session->destroy_pending = true;
		unbind(session);
	} else {
		send_logout(session);
	}
}

/*
 * The removal may have been lost or rejected. If it is only slow, the kernel no longer finds the
 * session by its ID, and rejects the repetition.
 */
static void on_checked(struct netlink_session *session, struct netlink_session_job *job)
{
	if (session->state != NETLINK_SESSION_DESTROYING || job->state == SYSFS_SESSION_UNKNOWN)
		return;
	if (job->state == SYSFS_SESSION_NONE)
		netlink_session_gone(session);
	else
		send_destroy(session);
}

static void run_check(struct netlink_session_job *job)
{
	job->state = sysfs_session_state(job->sid);
}

static void check_destroyed(struct netlink_session *session)
{
	struct netlink_session_job *job = job_new(session->all, session, on_checked);

	netlink_session_set_timer(session, netlink_session_now_ms(session->all) + DESTROY_POLL_MS);
	job->run = run_check;
	job->sid = session->sid;
	job_submit(job);
}

void logout_on_timer(struct netlink_session *session)
{
	switch (session->state) {
	case NETLINK_SESSION_DRAINING:
		drain(session);
		break;
	case NETLINK_SESSION_UNBINDING:
		send_logout(session);
		break;
	case NETLINK_SESSION_LOGGING_OUT:
		finish_logout(session);
		break;
	case NETLINK_SESSION_DESTROYING:
		check_destroyed(session);
		break;
	case NETLINK_SESSION_STARTING:
	case NETLINK_SESSION_UP:
	case NETLINK_SESSION_WAITING:
	case NETLINK_SESSION_OPENING:
	case NETLINK_SESSION_LOGIN:
		break;
	}
}

/*
 * An RDMA adapter delivers the response before it acknowledges it, and a disconnect discards the
 * acknowledgement. The target would then see a failed logout, so let it disconnect first.
 */
void logout_on_response(struct netlink_session *session, const uint8_t *pdu)
{
	struct iscsi_logout_response response;

	if (session->state != NETLINK_SESSION_LOGGING_OUT)
		return;
	if (iscsi_logout_response_decode(&response, pdu, NULL) == 0)
		session->counters.time2wait_s = response.time2wait_s;
	if (session->transport == NETLINK_ISER)
		netlink_session_set_timer(session,
					  netlink_session_now_ms(session->all) + ISER_CLOSE_MS);
	else
		finish_logout(session);
}

void logout_on_unbound(struct netlink_session *session)
{
	if (session->state == NETLINK_SESSION_UNBINDING)
		send_logout(session);
}

/*
 * The timer performs the remaining steps. Callbacks must not run from inside this call, and I/O may
 * still be passing through the block layer to the session.
 */
void netlink_session_start_logout(struct netlink_session *session, uint32_t drain_ms)
{
	const uint64_t now_ms = netlink_session_now_ms(session->all);

	netlink_session_set_state(session, NETLINK_SESSION_DRAINING);
	session->deadline_ms = now_ms + drain_ms;
	netlink_session_set_timer(session, now_ms + DRAIN_POLL_MS);
}

void netlink_sessions_logout(struct netlink_sessions *sessions, uint32_t session_id,
			     uint32_t drain_ms, bool keep)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (!session)
		return;
	session->destroy_on_logout = !keep;
	/* Only a session that is up has commands to wait for. */
	if (session->state == NETLINK_SESSION_UP)
		netlink_session_start_logout(session, drain_ms);
	else if (!keep)
		netlink_sessions_destroy(sessions, session_id);
}

void netlink_sessions_destroy(struct netlink_sessions *sessions, uint32_t session_id)
{
	struct netlink_session *session = netlink_session_find(sessions, session_id);

	if (!session)
		return;
	session->destroy_pending = true;
	switch (session->state) {
	case NETLINK_SESSION_UP:
		netlink_session_start_logout(session, 0);
		break;
	case NETLINK_SESSION_WAITING:
	case NETLINK_SESSION_OPENING:
	case NETLINK_SESSION_LOGIN:
		netlink_session_teardown(session);
		break;
	case NETLINK_SESSION_STARTING: /* these states check ->destroy_pending later */
	case NETLINK_SESSION_DRAINING:
	case NETLINK_SESSION_UNBINDING:
	case NETLINK_SESSION_LOGGING_OUT:
	case NETLINK_SESSION_DESTROYING:
		break;
	}
}
