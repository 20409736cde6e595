/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Connects iSER endpoints. Only the kernel can use one, so even a discovery needs a kernel session.
 * This file relays the PDUs between that session and a socket pair, so that the code for logins and
 * discovery works as it does over TCP. A session that was never attached ends with its socket.
 *
 * Two sequences must never occur. START_CONN without a successful BIND_CONN crashes the kernel.
 * STOP_CONN frees the number of the endpoint, so a later EP_DISCONNECT could close another connection.
 */
#include "session.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/bytes.h"
#include "base/cleanup.h"
#include "host/interface.h"
#include "pathd/iscsi-pdu.h"
#include "util/memory.h"
#include "util/shortage.h"

#define POLL_MIN_MS 2  /* no event announces a connection */
#define REFUSED_MS 900 /* the kernel gives no reason, but its shortest timeout is a second */

/** While a job of the endpoint is pending, only the executor thread uses this. */
struct endpoint_objects {
	int64_t handle;
	uint32_t sid, host;
	unsigned int interface;
	bool has_handle, has_sid;
};

struct relay {
	int fd; /* -1 after the login */
	ino_t caller_inode;
	sd_event_source *io;
	bool started; /* a discovery has sent START_CONN */
	size_t length;
	uint8_t pdu[ISCSI_BHS_BYTES + NETLINK_PDU_DATA_MAX];
};

struct endpoint {
	struct netlink_session *session;
	union resolve_address peer;
	struct netlink_session_depth depth;
	bool discovery;
	uint64_t began_ms;
	struct wheel_timer poll;
	struct netlink_session_job *closer; /* allocated in advance; it frees the endpoint */
	struct endpoint_objects kernel;
	struct relay relay;
};

/* ---- executor thread ---- */

static void run_connect(struct netlink_session_job *job)
{
	struct endpoint *endpoint = job->endpoint;

	command_refresh_transport(job->all->command);
	netlink_endpoint_connect(&job->batch, &endpoint->peer, sizeof(endpoint->peer));
	if (job_flush_batch(job) < 0)
		return;
	endpoint->kernel.handle = job->replies[0].endpoint;
	endpoint->kernel.has_handle = true;
	job->result = -EINPROGRESS;
}

static void run_poll(struct netlink_session_job *job)
{
	struct endpoint *endpoint = job->endpoint;
	struct endpoint_objects *kernel = &endpoint->kernel;

	netlink_endpoint_poll(&job->batch, kernel->handle);
	if (job_flush_batch(job) < 0)
		return;
	if (!kernel->has_sid) {
		netlink_create_bound_session(&job->batch, kernel->handle,
					     endpoint->depth.commands_max,
					     endpoint->depth.queue_depth);
		if (job_flush_batch(job) < 0)
			return;
		kernel->sid = job->replies[0].sid;
		kernel->host = job->replies[0].host;
		kernel->has_sid = true;
		netlink_create_connection(&job->batch, kernel->sid);
	}
	netlink_bind(&job->batch, kernel->sid, kernel->handle);
	netlink_set_number(&job->batch, kernel->sid, NETLINK_DISCOVERY_SESSION,
			   endpoint->discovery);
	job_flush_batch(job);
	kernel->interface = interface_index_to(&endpoint->peer);
}

/* Both commands are one message, because I/O would hang if pathd were killed between them. */
static void run_close(struct netlink_session_job *job)
{
	struct endpoint_objects *kernel = &job->endpoint->kernel;

	if (!kernel->has_handle)
		return;
	kernel->has_handle = false;
	netlink_endpoint_disconnect(&job->batch, kernel->handle);
	if (kernel->has_sid)
		netlink_stop(&job->batch, kernel->sid, NETLINK_STOP_RECOVER);
	job_run_batch(job);
}

/* ---- closing ---- */

static void stop_relay(struct endpoint *endpoint)
{
	wheel_timer_stop(&endpoint->poll);
	sd_event_source_disable_unref(take(endpoint->relay.io));
	closep(&endpoint->relay.fd);
	endpoint->relay.fd = -1;
}

unsigned int endpoint_end_login(struct endpoint *endpoint)
{
	stop_relay(endpoint);
	return endpoint->kernel.interface;
}

static bool is_temporary(const struct netlink_session *session)
{
	return session->session_id >= PLANE_SESSIONS_MAX;
}

static void on_closed(struct netlink_session *session, struct netlink_session_job *job)
{
	if (!is_temporary(session))
		return;
	if (session->has_sid)
		netlink_session_teardown(session);
	else
		netlink_session_release(session);
}

void endpoint_close(struct netlink_session *session)
{
	struct endpoint *endpoint = take(session->endpoint);

	if (!endpoint)
		return;
	stop_relay(endpoint);
	job_submit(endpoint->closer);
}

void endpoint_finish_close(struct netlink_session_job *job)
{
	if (job->run == run_close)
		run_close(job);
}

void endpoint_free(struct netlink_session *session)
{
	struct endpoint *endpoint = take(session->endpoint);

	if (!endpoint)
		return;
	/* An endpoint outlives its process, and the next daemon could not find one that is not bound. */
	if (session->all->closing && session->all->jobs == 0 && endpoint->relay.fd >= 0)
		run_close(endpoint->closer);
	stop_relay(endpoint);
	if (session->jobs == 0) /* otherwise a command hangs in the kernel */
		job_free(endpoint->closer);
}

static void abort_login(struct endpoint *endpoint)
{
	struct netlink_session *session = endpoint->session;

	stop_relay(endpoint);
	netlink_sessions_login_close(session->all, session->session_id);
}

/* ---- the relay ---- */

/* Only one response is outstanding, so the socket has room for it. */
static void deliver(void *owner, const uint8_t *bytes, size_t length)
{
	struct endpoint *endpoint = owner;

	if (send(endpoint->relay.fd, bytes, length, MSG_NOSIGNAL) != (ssize_t)length)
		abort_login(endpoint);
}

static void on_failed(void *endpoint, const struct fault *fault)
{
	abort_login(endpoint);
}

static const struct plane_login_events relay_events = { .received = deliver, .failed = on_failed };

/* The kernel advances CmdSN only on a started connection. The state LOGIN implies a bound one. */
static bool start_discovery(struct endpoint *endpoint)
{
	struct netlink_session *session = endpoint->session;
	struct netlink_session_job *job;

	if (endpoint->relay.started)
		return true;
	if (!endpoint->discovery || session->state != NETLINK_SESSION_LOGIN)
		return false;
	job = job_new(session->all, session, NULL);
	netlink_start(&job->batch, session->sid);
	job_submit(job);
	endpoint->relay.started = true;
	return true;
}

static bool forward(struct endpoint *endpoint)
{
	const struct netlink_session *session = endpoint->session;
	struct relay *relay = &endpoint->relay;
	const uint8_t opcode = relay->pdu[0] & 0x3f;
	const size_t length = relay->length;

	relay->length = 0;
	if (opcode != ISCSI_OPCODE_LOGIN_REQUEST &&
	    (opcode != ISCSI_OPCODE_TEXT_REQUEST || !start_discovery(endpoint)))
		return false;
	return netlink_sessions_login_send(session->all, session->session_id, relay->pdu, length) ==
	       0;
}

static size_t expected_length(const struct relay *relay)
{
	const uint32_t data = relay->length < ISCSI_BHS_BYTES ? 0 : get_be24(relay->pdu + 5);

	return ISCSI_BHS_BYTES + data + pad4(data);
}

static int on_readable(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct endpoint *endpoint = owner;
	struct relay *relay = &endpoint->relay;
	const size_t length = MIN_OF(expected_length(relay), sizeof(relay->pdu));
	const ssize_t got = recv(fd, relay->pdu + relay->length, length - relay->length, 0);

	if (got < 0 && errno == EAGAIN)
		return 0;
	if (got > 0)
		relay->length += (size_t)got;
	if (got <= 0 || (relay->length == expected_length(relay) && !forward(endpoint)))
		abort_login(endpoint);
	return 0;
}

struct netlink_session *endpoint_find_session(const struct netlink_sessions *all, int fd)
{
	struct stat status;

	if (fstat(fd, &status) < 0)
		return NULL;
	for (size_t i = 0; i < NETLINK_SESSIONS_MAX; i++) {
		struct netlink_session *session = all->by_id[i];

		if (session && session->state == NETLINK_SESSION_LOGIN && session->endpoint &&
		    session->endpoint->relay.caller_inode == status.st_ino)
			return session;
	}
	return NULL;
}

/* ---- connecting ---- */

static void report_connect(struct endpoint *endpoint, int error)
{
	if (send(endpoint->relay.fd, &error, sizeof(error), MSG_NOSIGNAL) < 0 || error != 0)
		abort_login(endpoint);
	else
		login_on_timer(endpoint->session);
}

static void on_polled(struct netlink_session *session, struct netlink_session_job *job)
{
	struct endpoint *endpoint = job->endpoint;
	const uint64_t now_ms = netlink_session_now_ms(session->all);
	const uint64_t age_ms = now_ms - endpoint->began_ms;

	if (endpoint->kernel.has_sid && !session->has_sid)
		netlink_session_register(session, endpoint->kernel.sid, endpoint->kernel.host);
	if (session->endpoint != endpoint)
		return;
	if (job->result == -EINPROGRESS)
		wheel_set(&session->all->timers, &endpoint->poll,
			  now_ms + POLL_MIN_MS + age_ms / 8);
	else if (job->result == -ENOTCONN)
		report_connect(endpoint, age_ms < REFUSED_MS ? ECONNREFUSED : ETIMEDOUT);
	else
		report_connect(endpoint, -job->result);
}

static void submit(struct endpoint *endpoint, void (*run)(struct netlink_session_job *job))
{
	struct netlink_session *session = endpoint->session;
	struct netlink_session_job *job = job_new(session->all, session, on_polled);

	job->run = run;
	job->endpoint = endpoint;
	job_submit(job);
}

static void on_poll_due(struct wheel_timer *timer)
{
	submit(container_of(timer, struct endpoint, poll), run_poll);
}

/* Returns the caller's socket, or a negative errno in @fault. */
static int open_relay(struct endpoint *endpoint, struct fault *fault)
{
	struct relay *relay = &endpoint->relay;
	cleanup(closep) int caller = -1;
	struct stat status;
	int fds[2];

	if (SHORTAGE_RETRY(-1, socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
					  fds)) < 0)
		return fault_set(fault, -errno, "cannot create a socket: %s", strerror(errno));
	relay->fd = fds[0];
	caller = fds[1];
	if (fstat(caller, &status) < 0 ||
	    sd_event_add_io(endpoint->session->all->event, &relay->io, relay->fd, EPOLLIN,
			    on_readable, endpoint) < 0)
		return fault_set(fault, -ENOMEM, "cannot start a login: out of memory");
	relay->caller_inode = status.st_ino;
	return take_fd(&caller);
}

static struct endpoint *endpoint_new(struct netlink_session *session,
				     const struct plane_connection *connection)
{
	struct endpoint *endpoint = memory_new(sizeof(*endpoint));
	struct netlink_session_job *closer = job_new(session->all, session, on_closed);

	closer->run = run_close;
	closer->owned = closer->endpoint = endpoint;
	endpoint->closer = closer;
	endpoint->session = session;
	memcpy(&endpoint->peer, connection->peer,
	       connection->peer->sa_family == AF_INET6 ? sizeof(endpoint->peer.in6)
						       : sizeof(endpoint->peer.in));
	endpoint->depth = netlink_session_depth_of(connection->slots, connection->lun_slots);
	endpoint->discovery = connection->discovery;
	endpoint->began_ms = netlink_session_now_ms(session->all);
	endpoint->kernel = (struct endpoint_objects){ .sid = session->sid,
						      .has_sid = session->has_sid };
	endpoint->relay.fd = -1;
	wheel_timer_init(&endpoint->poll, on_poll_due);
	return endpoint;
}

static struct netlink_session *temporary_session_new(struct netlink_sessions *all,
						     struct fault *fault)
{
	uint32_t id = PLANE_SESSIONS_MAX;
	struct netlink_session *session;

	while (netlink_session_find(all, id))
		id++;
	if (id == NETLINK_SESSIONS_MAX) {
		fault_set(fault, -EAGAIN,
			  "cannot start a login: too many iSER logins are in progress");
		return NULL;
	}
	session = netlink_session_new(all, id);
	session->transport = NETLINK_ISER;
	netlink_session_set_state(session, NETLINK_SESSION_WAITING);
	return session;
}

int netlink_sessions_connect(struct netlink_sessions *sessions,
			     const struct plane_connection *connection, struct fault *fault)
{
	struct netlink_session *session =
		connection->session_id ? netlink_session_find(sessions, *connection->session_id)
				       : NULL;
	struct endpoint *endpoint;
	int fd;

	session = session ?: temporary_session_new(sessions, fault);
	if (!session)
		return fault->code;
	endpoint = endpoint_new(session, connection);
	if (login_enter(session, NETLINK_ISER, &relay_events, endpoint, fault) < 0) {
		job_free(endpoint->closer);
		return fault->code;
	}
	netlink_session_stop(session, NULL); /* the previous connection */
	session->endpoint = endpoint;
	fd = open_relay(endpoint, fault);
	if (fd < 0)
		abort_login(endpoint);
	else
		submit(endpoint, run_connect);
	return fd;
}
