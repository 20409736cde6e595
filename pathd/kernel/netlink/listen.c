/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Receive the kernel's iSCSI events for all sessions, on a separate socket in the event loop. */
#include "session.h"

#include <errno.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "errors.h"
#include "util/log.h"
#include "util/memory.h"
#include "pathd/iscsi-pdu.h"

#define EVENT_GROUP 1
#define EVENT_BUFFER_BYTES (16 << 20) /* for thousands of sessions failing together */

/* ---- event handlers ---- */

/* Returns false if the data segment is not a unit attention. */
static bool report_attention(const struct netlink_session *session,
			     const struct netlink_event *event, uint64_t lun)
{
	const struct netlink_sessions *all = session->all;
	const uint8_t *bytes;
	const size_t length = iscsi_sense_find(event->pdu + ISCSI_BHS_BYTES,
					       event->pdu_length - ISCSI_BHS_BYTES, &bytes);
	struct scsi_sense sense;

	if (!scsi_sense_decode(bytes, length, &sense) || sense.key != SCSI_KEY_UNIT_ATTENTION)
		return false;
	if (all->events->unit_attention)
		all->events->unit_attention(all->owner, session->session_id, lun, sense.asc,
					    sense.ascq);
	return true;
}

static void on_async(struct netlink_session *session, const struct netlink_event *event)
{
	struct netlink_sessions *all = session->all;
	struct iscsi_async message;
	struct plane_async async;
	struct fault fault;

	if (session->nexus == 0 || iscsi_async_decode(&message, event->pdu, NULL) < 0)
		return;
	if (message.event == ISCSI_ASYNC_SCSI && report_attention(session, event, message.lun))
		return;
	async = (struct plane_async){
		.event = (uint8_t)message.event,
		.parameter2 = message.parameter2,
		.parameter3 = message.parameter3,
	};
	all->manager_events->session_async(all->manager, session->session_id, session->nexus,
					   &async);
	if (message.event != ISCSI_ASYNC_CONNECTION_DROP &&
	    message.event != ISCSI_ASYNC_SESSION_DROP)
		return;
	fault_set(&fault, -ECONNRESET, "the target announced that it will drop the %s",
		  message.event == ISCSI_ASYNC_SESSION_DROP ? "session" : "connection");
	netlink_session_lost(session, PLANE_DOWN_TARGET, &fault);
}

static void on_pdu(struct netlink_session *session, const struct netlink_event *event)
{
	switch (event->pdu[0] & 0x3f) {
	case ISCSI_OPCODE_LOGIN_RESPONSE:
		if (!netlink_session_cede(session))
			login_on_pdu(session, event->pdu, event->pdu_length);
		break;
	case ISCSI_OPCODE_TEXT_RESPONSE:
		login_on_pdu(session, event->pdu, event->pdu_length);
		break;
	case ISCSI_OPCODE_LOGOUT_RESPONSE:
		logout_on_response(session, event->pdu);
		break;
	case ISCSI_OPCODE_ASYNC:
		on_async(session, event);
		break;
	default: /* NOP-In needs no handling: the TCP counters show its arrival */
		break;
	}
}

static void on_stopped_by_kernel(struct netlink_session *session)
{
	if (session->iser_hold.state != ISER_HOLD_STARTED)
		return;
	hold_read_foreign(session);
	iser_hold_on_stop(session);
}

static void on_error(struct netlink_session *session, uint32_t number)
{
	const struct netlink_error *error = netlink_error_find(number);
	const int code = error->reason == PLANE_DOWN_PROTOCOL ? -EPROTO
			 : error->reason == PLANE_DOWN_RESET  ? -ECONNRESET
							      : -ETIMEDOUT;
	struct fault fault;

	log_debug("netlink: kernel session %u: connection error %u: %s", session->sid, number,
		  error->text);
	session->counters.digest_errors += error->digest;
	session->counters.aborts += error->recovery;
	session->destroy_pending |= error->fatal;
	/* Without the socket, only the kernel's ping timeout shows how long the target was silent. */
	if (error->reason == PLANE_DOWN_TIMEOUT && session->state == NETLINK_SESSION_UP &&
	    session->fd < 0)
		session->watch.liveness.dead_after_ms = parameters_silence_ms(&session->timers);
	fault_set(&fault, code, "%s", error->text);
	on_stopped_by_kernel(session);
	netlink_session_lost(session, error->reason, &fault);
}

/* The session belongs to iscsid, or pathd has not learned its number yet. */
static void on_unknown_error(struct netlink_sessions *all, const struct netlink_event *event)
{
	uint32_t host;

	all->early_errors[all->early_error_next] = (struct netlink_early_error){ event->sid,
										 event->error };
	all->early_error_next = (all->early_error_next + 1) % NETLINK_EARLY_ERRORS_MAX;
	if (all->events->foreign_error && sysfs_find_host(event->sid, &host))
		all->events->foreign_error(all->owner, host);
}

/* iscsid logs in through the kernel, which sends each response to all listeners. */
static void on_foreign_pdu(struct netlink_sessions *all, const struct netlink_event *event)
{
	struct iscsi_login_response response;
	uint32_t host;

	if (all->events->foreign_login && (event->pdu[0] & 0x3f) == ISCSI_OPCODE_LOGIN_RESPONSE &&
	    iscsi_login_response_decode(&response, event->pdu, NULL) == 0 && response.transit &&
	    response.next_stage == ISCSI_STAGE_FULL_FEATURE && sysfs_find_host(event->sid, &host))
		all->events->foreign_login(all->owner, host, event->sid);
}

static void on_event(struct netlink_sessions *all, const struct netlink_event *event)
{
	struct netlink_session *session = netlink_session_by_sid(all, event->sid);

	if (!session) {
		if (event->kind == NETLINK_EVENT_ERROR)
			on_unknown_error(all, event);
		else if (event->kind == NETLINK_EVENT_PDU)
			on_foreign_pdu(all, event);
		return;
	}
	switch (event->kind) {
	case NETLINK_EVENT_PDU:
		on_pdu(session, event);
		break;
	case NETLINK_EVENT_ERROR:
		on_error(session, event->error);
		break;
	case NETLINK_EVENT_UNBOUND:
		logout_on_unbound(session);
		break;
	case NETLINK_EVENT_DESTROYED:
		netlink_session_gone(session);
		break;
	case NETLINK_EVENT_CREATED:
	case NETLINK_EVENT_OTHER:
		break;
	}
}

/* ---- the socket ---- */

/* Receive and process one event. Returns false if there are no more. */
static bool receive_event(struct netlink_sessions *all)
{
	uint8_t bytes[NETLINK_MESSAGE_MAX];
	struct sockaddr_nl sender = { 0 };
	socklen_t length = sizeof(sender);
	const ssize_t got = recvfrom(all->event_fd, bytes, sizeof(bytes), MSG_DONTWAIT,
				     (struct sockaddr *)&sender, &length);
	struct netlink_event event;

	if (got < 0 && errno == ENOBUFS) {
		listen_resync(all);
		return true;
	}
	if (got < 0)
		return errno == EINTR;
	/* Other processes can send to this socket too. Only port ID 0 is the kernel. */
	if (sender.nl_pid == 0 && netlink_event_decode(bytes, (size_t)got, &event, NULL) == 0)
		on_event(all, &event);
	return true;
}

void listen_drain(struct netlink_sessions *all)
{
	while (receive_event(all))
		;
}

static int on_readable(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	listen_drain(owner);
	return 0;
}

static int open_socket(struct fault *fault)
{
	const struct sockaddr_nl address = { .nl_family = AF_NETLINK, .nl_groups = EVENT_GROUP };
	const int size = EVENT_BUFFER_BYTES;
	cleanup(closep) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
					NETLINK_ISCSI);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return fault_set(fault, -errno, "cannot listen to the kernel's iSCSI events: %s",
				 strerror(errno));
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	return take_fd(&fd);
}

int listen_open(struct netlink_sessions *all, int stored_fd, struct fault *fault)
{
	uint8_t byte;
	int result;

	all->event_fd = stored_fd >= 0 ? stored_fd : open_socket(fault);
	if (all->event_fd < 0)
		return all->event_fd;
	/* Discard the events queued for the previous daemon. sysfs shows their result. */
	while (recv(all->event_fd, &byte, sizeof(byte), MSG_DONTWAIT) >= 0 || errno == ENOBUFS)
		;
	result = sd_event_add_io(all->event, &all->event_source, all->event_fd, EPOLLIN,
				 on_readable, all);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot add the iSCSI event socket to the event loop: %s",
				 strerror(-result));
	return 0;
}

void listen_close(struct netlink_sessions *all)
{
	all->event_source = sd_event_source_disable_unref(all->event_source);
	closep(&all->event_fd);
	all->event_fd = -1;
}

/* ---- resync after lost events ---- */

struct resync_entry {
	uint32_t sid;
	uint32_t nexus; /* when the resync started; 0 if not attached */
	enum sysfs_session state;
};

struct resync {
	struct pool_job job;
	struct netlink_sessions *all;
	size_t count;
	struct resync_entry entries[];
};

static void run_resync(struct pool_job *job)
{
	struct resync *resync = container_of(job, struct resync, job);

	for (size_t i = 0; i < resync->count; i++)
		resync->entries[i].state = sysfs_session_state(resync->entries[i].sid);
}

static void apply(struct netlink_sessions *all, const struct resync_entry *entry)
{
	struct netlink_session *session = netlink_session_by_sid(all, entry->sid);
	struct fault fault;

	/* If the state is unknown, the socket or the next login shows a failure. */
	if (!session || entry->state == SYSFS_SESSION_UNKNOWN)
		return;
	if (entry->state == SYSFS_SESSION_NONE) {
		netlink_session_gone(session);
	} else if (session->state == NETLINK_SESSION_UP && entry->nexus == session->nexus &&
		   entry->state != SYSFS_SESSION_LOGGED_IN) {
		fault_set(&fault, -ECONNRESET, "the connection failed");
		netlink_session_lost(session, PLANE_DOWN_RESET, &fault);
	}
}

static void finish_resync(struct pool_job *job)
{
	struct resync *resync = container_of(job, struct resync, job);
	struct netlink_sessions *all = resync->all;

	all->jobs--;
	all->resyncing = false;
	for (size_t i = 0; !all->closing && i < resync->count; i++)
		apply(all, &resync->entries[i]);
	free(resync);
	if (all->resync_again && !all->closing)
		listen_resync(all);
}

void listen_resync(struct netlink_sessions *all)
{
	struct resync *resync;
	size_t count = 0;

	all->resync_again = all->resyncing;
	for (size_t i = 0; i < PLANE_SESSIONS_MAX; i++)
		count += all->by_id[i] && all->by_id[i]->has_sid;
	if (all->resyncing || count == 0)
		return;
	resync = memory_new(sizeof(*resync) + count * sizeof(resync->entries[0]));
	for (size_t i = 0; i < PLANE_SESSIONS_MAX; i++) {
		const struct netlink_session *session = all->by_id[i];

		if (session && session->has_sid)
			resync->entries[resync->count++] = (struct resync_entry){
				.sid = session->sid,
				.nexus = session->state == NETLINK_SESSION_UP ? session->nexus : 0,
			};
	}
	resync->all = all;
	resync->job = (struct pool_job){
		.run = run_resync,
		.done = finish_resync,
		.queue = POOL_QUEUE_ANY,
	};
	all->resyncing = true;
	all->jobs++;
	pool_submit(all->executor, &resync->job);
}
