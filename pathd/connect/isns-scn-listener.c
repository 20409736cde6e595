/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Listens for state change notifications (SCN) from one iSNS server. Their content is not trusted:
 * a notification only triggers a new query.
 */
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>

#include "base/cleanup.h"
#include "util/memory.h"
#include "isns-sockets.h"

#define CONNECTIONS_MAX \
	8 /* our limit; isnsd opens a connection for each change, and leaves it open */

struct scn_connection {
	struct isns_scn_listener *scn;
	sd_event_source *socket; /* owns the descriptor; NULL: unused slot */
	struct isns_wire *wire;
};

struct isns_scn_listener {
	sd_event_source *socket; /* owns the descriptor; NULL: accept4() has failed */
	union resolve_address local;
	union resolve_address server;
	struct scn_connection connections[CONNECTIONS_MAX];
	size_t oldest; /* slot that the next connection replaces */
	void (*on_change)(void *owner);
	void *owner;
};

static bool is_same_host(const union resolve_address *a, const union resolve_address *b)
{
	uint8_t hosts[2][16];

	isns_host_encode(a, hosts[0]);
	isns_host_encode(b, hosts[1]);
	return memcmp(hosts[0], hosts[1], 16) == 0;
}

static void close_connection(struct scn_connection *connection)
{
	sd_event_source_disable_unref(take(connection->socket));
	isns_listener_free(take(connection->wire));
}

static int on_connection_io(sd_event_source *source, int fd, uint32_t events, void *owner)
{
	struct scn_connection *connection = owner;
	uint8_t bytes[4096];
	ssize_t length = 1;

	for (unsigned int reads = 0; reads < ISNS_READS_MAX && length > 0; reads++) {
		length = isns_read(source, connection->wire, bytes, sizeof(bytes));
		if (length > 0 &&
		    isns_listener_receive(connection->wire, bytes, (size_t)length, NULL) < 0)
			length = -EPROTO;
		if (length >= 0 && isns_send(source, connection->wire) < 0)
			length = -ECONNRESET;
	}
	if (isns_wire_take_scn(connection->wire))
		connection->scn->on_change(connection->scn->owner);
	if (length < 0)
		close_connection(connection);
	return 0;
}

static int on_accept(sd_event_source *source, int listener, uint32_t events, void *owner)
{
	struct isns_scn_listener *scn = owner;
	struct scn_connection *connection = &scn->connections[scn->oldest];
	union resolve_address peer = { 0 };
	socklen_t length = sizeof(peer);
	cleanup(closep) int fd = accept4(listener, &peer.any, &length,
					 SOCK_NONBLOCK | SOCK_CLOEXEC);

	/*
	 * The socket would stay readable and make the event loop spin. The next query opens a new
	 * listener.
	 */
	if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM))
		sd_event_source_disable_unref(take(scn->socket));
	if (fd < 0 || !is_same_host(&peer, &scn->server))
		return 0;
	if (connection->socket)
		scn->on_change(scn->owner); /* the replaced connection may have an unread SCN */
	close_connection(connection);
	scn->oldest = (scn->oldest + 1) % CONNECTIONS_MAX;
	connection->scn = scn;
	connection->wire = isns_listener_new();
	if (!connection->wire ||
	    sd_event_add_io(sd_event_source_get_event(source), &connection->socket, fd, EPOLLIN,
			    on_connection_io, connection) < 0)
		return 0;
	sd_event_source_set_io_fd_own(connection->socket, true);
	take_fd(&fd);
	return 0;
}

struct isns_scn_listener *isns_scn_listener_new(struct sd_event *event,
						const union resolve_address *local,
						const union resolve_address *server,
						void (*on_change)(void *owner), void *owner)
{
	cleanup(freep) struct isns_scn_listener *scn = memory_new(sizeof(*scn));
	cleanup(closep) int fd = socket(local->any.sa_family,
					SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	socklen_t length = sizeof(*local);

	if (fd < 0)
		return NULL;
	*scn = (struct isns_scn_listener){
		.local = *local, .server = *server, .on_change = on_change, .owner = owner
	};
	scn->local.in.sin_port = 0; /* sin6_port has the same offset */
	if (bind(fd, &scn->local.any, length) < 0 || listen(fd, SOMAXCONN) < 0 ||
	    getsockname(fd, &scn->local.any, &length) < 0 ||
	    sd_event_add_io(event, &scn->socket, fd, EPOLLIN, on_accept, scn) < 0)
		return NULL;
	sd_event_source_set_io_fd_own(scn->socket, true);
	take_fd(&fd);
	return take(scn);
}

void isns_scn_listener_free(struct isns_scn_listener *scn)
{
	if (!scn)
		return;
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		close_connection(&scn->connections[i]);
	sd_event_source_disable_unref(scn->socket);
	free(scn);
}

uint16_t isns_scn_listener_port(const struct isns_scn_listener *scn)
{
	return ntohs(scn->local.in.sin_port);
}

bool isns_scn_listener_matches(const struct isns_scn_listener *scn,
			       const union resolve_address *local,
			       const union resolve_address *server)
{
	return scn->socket && is_same_host(&scn->local, local) &&
	       is_same_host(&scn->server, server);
}
