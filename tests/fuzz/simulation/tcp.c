/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "tcp.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <linux/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/array.h"
#include "base/bytes.h"

#include "network.h"
#include "simulation.h"
#include "target-internal.h"
#include "virtual.h"

#define FDS_MAX 1024
#define SYN_TIMEOUT_MS 1000
#define TCP_STATE_ESTABLISHED 1

static struct {
	const struct scenario *scenario; /* NULL: the model is not in use */
	struct target *target;
	struct tcp_observer observer;
	struct list open, closed;
	struct connection *by_daemon_fd[FDS_MAX];
	int pipe[2]; /* the read end is never ready, like a socket whose SYN is pending */
	uint64_t sequence;
	bool changed;
	bool sent_locally;
} tcp;

int __real_close(int fd);
ssize_t __real_send(int fd, const void *data, size_t bytes, int flags);

static bool has_fault(uint32_t portal, enum fault_kind kind)
{
	return scenario_find(tcp.scenario, kind, portal, 0);
}

static struct pdu *add_pdu(struct list *list, const uint8_t *data, size_t bytes)
{
	struct pdu *pdu = malloc(sizeof(*pdu) + bytes);

	assert(pdu);
	*pdu = (struct pdu){ .bytes = bytes };
	memcpy(pdu->data, data, bytes);
	list_append(list, &pdu->node);
	tcp.changed = true;
	return pdu;
}

static void free_pdus(struct list *list)
{
	struct pdu *pdu, *after;

	list_for_each_safe(pdu, after, list, node)
		free(pdu);
	list_init(list);
}

/* ---- the packet capture ---- */

static void capture_request(struct connection *connection, const uint8_t *bhs)
{
	const enum iscsi_opcode opcode = bhs[0] & 0x3f;
	const uint32_t itt = get_be32(bhs + 16);

	if (opcode != ISCSI_OPCODE_DATA_OUT)
		simulation_trace(
			"portal %u fd %d > opcode %#x itt %#x, %u bytes, LUN %u, CDB %02x%s LBA %u",
			connection->portal, connection->daemon_fd, opcode, itt, get_be24(bhs + 5),
			bhs[9], bhs[32],
			opcode == ISCSI_OPCODE_SCSI_COMMAND && (bhs[1] & 7) == 2 ? " ORDERED" : "",
			bhs[41]);
	if (opcode == ISCSI_OPCODE_LOGIN_REQUEST)
		connection->isid = get_be64(bhs + 6) & 0xffffffffffff;
	if (opcode == ISCSI_OPCODE_SCSI_COMMAND && (bhs[1] & 0x20)) {
		assert(connection->write_count < TCP_WRITES_MAX);
		connection->writes[connection->write_count++] =
			(struct tcp_write){ itt, bhs[9], ISCSI_TAG_NONE };
	}
	if (opcode == ISCSI_OPCODE_TASK_REQUEST)
		for (uint32_t i = 0; i < connection->write_count; i++)
			if (connection->writes[i].itt == get_be32(bhs + 20))
				connection->writes[i].abort_itt = itt;
}

static void capture_response(struct connection *connection, const uint8_t *bhs)
{
	const enum iscsi_opcode opcode = bhs[0] & 0x3f;
	const uint32_t itt = get_be32(bhs + 16);

	simulation_trace("portal %u fd %d < opcode %#x itt %#x, %u bytes, status %#x",
			 connection->portal, connection->daemon_fd, opcode, itt, get_be24(bhs + 5),
			 bhs[3]);
	connection->logged_in |= opcode == ISCSI_OPCODE_LOGIN_RESPONSE && (bhs[1] & 0x83) == 0x83;
	for (uint32_t i = 0; i < connection->write_count; i++)
		if ((opcode == ISCSI_OPCODE_SCSI_RESPONSE && connection->writes[i].itt == itt) ||
		    (opcode == ISCSI_OPCODE_TASK_RESPONSE &&
		     connection->writes[i].abort_itt == itt))
			connection->writes[i] = connection->writes[--connection->write_count];
}

/* ---- from the daemon to the target ---- */

/* Append @bytes to the stream, and queue the PDUs that they complete. */
static void on_daemon_send(struct connection *connection, const void *data, size_t bytes)
{
	uint8_t *buffer = realloc(connection->partial, connection->partial_bytes + bytes + 1);
	const size_t end = connection->partial_bytes + bytes;
	size_t at = 0;

	assert(buffer);
	memcpy(buffer + connection->partial_bytes, data, bytes);
	if (list_empty(&connection->unacked))
		connection->busy_since_ms = virtual_now_ms();
	connection->sent_ms = virtual_now_ms();
	while (end - at >= ISCSI_BHS_BYTES) {
		const uint32_t data_bytes = get_be24(buffer + at + 5);
		const size_t pdu_bytes = ISCSI_BHS_BYTES + data_bytes + pad4(data_bytes);

		if (end - at < pdu_bytes)
			break;
		add_pdu(&connection->unacked, buffer + at, pdu_bytes)->sequence = ++tcp.sequence;
		capture_request(connection, buffer + at);
		at += pdu_bytes;
	}
	memmove(buffer, buffer + at, end - at);
	connection->partial = buffer;
	connection->partial_bytes = end - at;
}

static void transmit(struct connection *connection)
{
	struct pdu *pdu, *after;

	list_for_each_safe(pdu, after, &connection->unacked, node) {
		if (has_fault(connection->portal, FAULT_DROP) ||
		    (pdu->bytes > SCENARIO_MTU && has_fault(connection->portal, FAULT_LARGE_OUT)))
			return;
		list_remove(&pdu->node);
		list_append(&connection->unread, &pdu->node);
		connection->acked_bytes += pdu->bytes;
		connection->acked_ms = virtual_now_ms();
		connection->busy_ms += connection->acked_ms - connection->busy_since_ms;
		connection->busy_since_ms = connection->acked_ms;
		tcp.changed = true;
	}
}

/* ---- from the target to the daemon ---- */

static void on_target_send(struct connection *connection, const uint8_t *pdu, size_t bytes)
{
	if (connection->daemon_fd >= 0)
		add_pdu(&connection->outgoing, pdu, bytes);
}

static void on_target_close(struct connection *connection)
{
	simulation_trace("portal %u fd %d closed by the target", connection->portal,
			 connection->daemon_fd);
	connection->link = NULL;
	tcp.changed = true;
}

static void write_socket(struct connection *connection)
{
	struct pdu *pdu, *after;

	list_for_each_safe(pdu, after, &connection->outgoing, node) {
		ssize_t sent;

		if (pdu->bytes > SCENARIO_MTU && has_fault(connection->portal, FAULT_LARGE_IN))
			return;
		sent = __real_send(connection->fd, pdu->data + pdu->written,
				   pdu->bytes - pdu->written, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (sent <= 0)
			return;
		tcp.changed = true;
		pdu->written += (size_t)sent;
		connection->received_bytes += (size_t)sent;
		connection->received_ms = connection->acked_ms = virtual_now_ms();
		if (pdu->written < pdu->bytes)
			return;
		capture_response(connection, pdu->data);
		list_remove(&pdu->node);
		free(pdu);
	}
}

/* ---- opening and closing ---- */

static bool refuses(uint32_t portal)
{
	return has_fault(portal, FAULT_REFUSE) || has_fault(portal, FAULT_RESTART);
}

/* Replace the daemon's descriptor with one end of a socket pair, and return the other end. */
static int replace_socket(int daemon_fd)
{
	int ends[2];

	assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) == 0);
	assert(dup2(ends[0], daemon_fd) == daemon_fd);
	__real_close(ends[0]);
	return ends[1];
}

static void send_syn(struct connection *connection)
{
	const uint64_t now_ms = virtual_now_ms();

	if (has_fault(connection->portal, FAULT_DROP)) {
		connection->syn_ms = now_ms + (now_ms - connection->opened_ms) + SYN_TIMEOUT_MS;
		return;
	}
	connection->syn_ms = 0;
	connection->fd = replace_socket(connection->daemon_fd);
	tcp.changed = true;
	if (refuses(connection->portal)) {
		connection->error = ECONNREFUSED;
		return;
	}
	connection->acked_ms = connection->received_ms = connection->sent_ms = now_ms;
	connection->link = target_accept(tcp.target, -1);
	connection->link->port = scenario_port(tcp.scenario, connection->portal);
	connection->link->connection = connection;
}

static void close_socket(struct connection *connection)
{
	if (connection->fd < 0)
		return;
	__real_close(connection->fd);
	connection->fd = -1;
	tcp.changed = true;
}

static void retire(struct connection *connection)
{
	close_socket(connection);
	free_pdus(&connection->unacked);
	free_pdus(&connection->unread);
	free_pdus(&connection->outgoing);
	list_remove(&connection->node);
	list_append(&tcp.closed, &connection->node);
}

static void on_daemon_close(struct connection *connection)
{
	struct linger linger = { 0 };
	socklen_t length = sizeof(linger);

	transmit(connection);
	/* Without SO_LINGER, the kernel keeps retransmitting after close(). */
	if (!list_empty(&connection->unacked) &&
	    getsockopt(connection->daemon_fd, SOL_SOCKET, SO_LINGER, &linger, &length) == 0 &&
	    linger.l_onoff)
		free_pdus(&connection->unacked);
	simulation_trace("portal %u fd %d closed with %u writes", connection->portal,
			 connection->daemon_fd, connection->write_count);
	tcp.by_daemon_fd[connection->daemon_fd] = NULL;
	connection->daemon_fd = -1;
	connection->syn_ms = 0;
	connection->closed_ms = virtual_now_ms();
	free_pdus(&connection->outgoing);
	close_socket(connection);
	/* An abandoned first Login Request has no effect, and a long outage has many of them. */
	if (connection->link && connection->received_bytes == 0)
		target_close_link(tcp.target, connection->link);
	tcp.observer.closed(tcp.observer.owner, connection);
}

static void run_connection(struct connection *connection)
{
	if (connection->syn_ms != 0 && connection->syn_ms <= virtual_now_ms())
		send_syn(connection);
	if (connection->daemon_fd < 0 && !connection->link) {
		retire(connection);
		return;
	}
	if (connection->syn_ms != 0 || has_fault(connection->portal, FAULT_DROP))
		return;
	if (connection->link)
		transmit(connection);
	if (connection->fd >= 0)
		write_socket(connection);
	if (!connection->link)
		close_socket(connection);
	else if (connection->daemon_fd < 0 && list_empty(&connection->unacked) &&
		 list_empty(&connection->unread) && !has_fault(connection->portal, FAULT_HANG))
		target_close_link(tcp.target, connection->link);
}

bool tcp_run(void)
{
	struct connection *connection, *after;
	bool changed;

	list_for_each_safe(connection, after, &tcp.open, node)
		run_connection(connection);
	changed = tcp.changed;
	tcp.changed = false;
	return changed;
}

uint64_t tcp_next_ms(void)
{
	const struct connection *connection;
	uint64_t next_ms = UINT64_MAX;

	list_for_each(connection, &tcp.open, node)
		if (connection->syn_ms != 0)
			next_ms = MIN_OF(next_ms, connection->syn_ms);
	return next_ms;
}

bool tcp_take_local_sends(void)
{
	const bool sent = tcp.sent_locally;

	tcp.sent_locally = false;
	return sent;
}

struct list *tcp_connections(void)
{
	return &tcp.open;
}

void tcp_open(const struct scenario *scenario, struct target *target,
	      const struct tcp_observer *observer)
{
	static const struct target_transport transport = { on_target_send, on_target_close };

	tcp.scenario = scenario;
	tcp.target = target;
	tcp.observer = *observer;
	assert(pipe2(tcp.pipe, O_CLOEXEC) == 0);
	list_init(&tcp.open);
	list_init(&tcp.closed);
	target->transport = &transport;
}

void tcp_close(void)
{
	struct connection *connection, *after;

	list_for_each_safe(connection, after, &tcp.open, node)
		retire(connection);
	list_for_each_safe(connection, after, &tcp.closed, node) {
		assert(connection->daemon_fd < 0); /* otherwise the daemon has leaked it */
		free(connection->partial);
		free(connection);
	}
	close(tcp.pipe[0]);
	close(tcp.pipe[1]);
	tcp.scenario = NULL;
}

/* ---- functions that the linker substitutes (--wrap) ---- */

int __real_connect(int fd, const struct sockaddr *address, socklen_t length);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t length);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t length)
{
	const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)address;
	struct connection *connection;
	uint32_t portal;

	if (!tcp.scenario || address->sa_family != AF_INET)
		return __real_connect(fd, address, length);
	portal = ntohs(in->sin_port) - (uint32_t)NETWORK_PORT;
	simulation_trace("portal %u fd %d connect", portal, fd);
	if (refuses(portal) && !has_fault(portal, FAULT_DROP)) {
		errno = ECONNREFUSED;
		return -1;
	}
	connection = calloc(1, sizeof(*connection));
	assert(connection && fd < FDS_MAX);
	connection->portal = portal;
	connection->daemon_fd = fd;
	connection->fd = -1;
	connection->opened_ms = virtual_now_ms();
	list_init(&connection->unacked);
	list_init(&connection->unread);
	list_init(&connection->outgoing);
	list_append(&tcp.open, &connection->node);
	tcp.by_daemon_fd[fd] = connection;
	send_syn(connection);
	if (connection->syn_ms != 0)
		assert(dup2(tcp.pipe[0], fd) == fd);
	errno = EINPROGRESS;
	return -1;
}

static struct connection *find_connection(int fd)
{
	return fd >= 0 && fd < FDS_MAX ? tcp.by_daemon_fd[fd] : NULL;
}

ssize_t __wrap_send(int fd, const void *data, size_t bytes, int flags);
ssize_t __wrap_send(int fd, const void *data, size_t bytes, int flags)
{
	struct connection *connection = find_connection(fd);

	tcp.sent_locally |= !connection;
	if (!connection)
		return __real_send(fd, data, bytes, flags);
	on_daemon_send(connection, data, bytes);
	return (ssize_t)bytes;
}

ssize_t __real_sendmsg(int fd, const struct msghdr *message, int flags);
ssize_t __wrap_sendmsg(int fd, const struct msghdr *message, int flags);
ssize_t __wrap_sendmsg(int fd, const struct msghdr *message, int flags)
{
	struct connection *connection = find_connection(fd);
	ssize_t sent = 0;

	tcp.sent_locally |= !connection;
	if (!connection)
		return __real_sendmsg(fd, message, flags);
	for (size_t i = 0; i < message->msg_iovlen; i++)
		sent += __wrap_send(fd, message->msg_iov[i].iov_base, message->msg_iov[i].iov_len,
				    flags);
	return sent;
}

int __wrap_close(int fd);
int __wrap_close(int fd)
{
	struct connection *connection = find_connection(fd);

	if (connection)
		on_daemon_close(connection);
	return __real_close(fd);
}

static struct tcp_info describe(struct connection *connection)
{
	const uint64_t now_ms = virtual_now_ms();
	bool busy;

	transmit(connection);
	busy = !list_empty(&connection->unacked);
	return (struct tcp_info){
		.tcpi_state = TCP_STATE_ESTABLISHED,
		.tcpi_snd_wnd = 65535,
		.tcpi_unacked = busy,
		.tcpi_bytes_acked = connection->acked_bytes,
		.tcpi_bytes_received = connection->received_bytes,
		.tcpi_busy_time =
			(connection->busy_ms + (busy ? now_ms - connection->busy_since_ms : 0)) *
			1000,
		.tcpi_last_ack_recv = (uint32_t)(now_ms - connection->acked_ms),
		.tcpi_last_data_recv = (uint32_t)(now_ms - connection->received_ms),
		.tcpi_last_data_sent = (uint32_t)(now_ms - connection->sent_ms),
	};
}

int __real_getsockopt(int fd, int level, int option, void *value, socklen_t *length);
int __wrap_getsockopt(int fd, int level, int option, void *value, socklen_t *length);
int __wrap_getsockopt(int fd, int level, int option, void *value, socklen_t *length)
{
	struct connection *connection = find_connection(fd);

	if (connection && level == IPPROTO_TCP && option == TCP_INFO) {
		assert(*length == sizeof(struct tcp_info));
		*(struct tcp_info *)value = describe(connection);
		return 0;
	}
	if (connection && level == SOL_SOCKET && option == SO_ERROR) {
		*(int *)value = connection->error;
		return 0;
	}
	return __real_getsockopt(fd, level, option, value, length);
}
