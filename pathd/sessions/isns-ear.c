/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Listens for state change notifications (SCN) from one iSNS server. Their content is not trusted:
 * a notification only triggers a new query.
 */
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>

#include "base/cleanup.h"
#include "isns-sockets.h"

#define CALLS_MAX 8 /* our limit; isnsd opens a connection for each change, and leaves it open */

struct isns_call {
	struct isns_ear *ear;
	sd_event_source *socket; /* owns the descriptor; NULL: unused slot */
	struct isns_wire *wire;
};

struct isns_ear {
	sd_event_source *socket; /* owns the descriptor; NULL: accept4() has failed */
	union resolve_address local;
	union resolve_address server;
	struct isns_call calls[CALLS_MAX];
	size_t oldest; /* slot that the next connection replaces */
	void (*news)(void *owner);
	void *owner;
};

static bool is_same_host(const union resolve_address *a, const union resolve_address *b)
{
	uint8_t hosts[2][16];

	isns_host_encode(a, hosts[0]);
	isns_host_encode(b, hosts[1]);
	return memcmp(hosts[0], hosts[1], 16) == 0;
}

static void hang_up(struct isns_call *call)
{
	sd_event_source_disable_unref(take(call->socket));
	isns_listener_free(take(call->wire));
}

static int on_call(sd_event_source *source, int fd, uint32_t events, void *owner)
{
	struct isns_call *call = owner;
	uint8_t bytes[4096];
	ssize_t length = 1;

	for (unsigned int reads = 0; reads < ISNS_READS_MAX && length > 0; reads++) {
		length = isns_read(source, call->wire, bytes, sizeof(bytes));
		if (length > 0 && isns_listener_receive(call->wire, bytes, (size_t)length, NULL) < 0)
			length = -EPROTO;
		if (length >= 0 && isns_send(source, call->wire) < 0)
			length = -ECONNRESET;
	}
	if (isns_wire_take_news(call->wire))
		call->ear->news(call->ear->owner);
	if (length < 0)
		hang_up(call);
	return 0;
}

static int on_accept(sd_event_source *source, int listener, uint32_t events, void *owner)
{
	struct isns_ear *ear = owner;
	struct isns_call *call = &ear->calls[ear->oldest];
	union resolve_address peer = { 0 };
	socklen_t length = sizeof(peer);
	cleanup(closep) int fd = accept4(listener, &peer.any, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);

	/*
	 * The socket would stay readable and make the event loop spin. The next query opens a new
	 * listener.
	 */
	if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM))
		sd_event_source_disable_unref(take(ear->socket));
	if (fd < 0 || !is_same_host(&peer, &ear->server))
		return 0;
	if (call->socket)
		ear->news(ear->owner); /* the replaced connection may have an unread SCN */
	hang_up(call);
	ear->oldest = (ear->oldest + 1) % CALLS_MAX;
	call->ear = ear;
	call->wire = isns_listener_new();
	if (!call->wire ||
	    sd_event_add_io(sd_event_source_get_event(source), &call->socket, fd, EPOLLIN, on_call, call) < 0)
		return 0;
	sd_event_source_set_io_fd_own(call->socket, true);
	take_fd(&fd);
	return 0;
}

struct isns_ear *isns_ear_new(struct sd_event *event, const union resolve_address *local,
			      const union resolve_address *server, void (*news)(void *owner), void *owner)
{
	cleanup(freep) struct isns_ear *ear = calloc(1, sizeof(*ear));
	cleanup(closep) int fd = socket(local->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	socklen_t length = sizeof(*local);

	if (!ear || fd < 0)
		return NULL;
	*ear = (struct isns_ear){ .local = *local, .server = *server, .news = news, .owner = owner };
	ear->local.in.sin_port = 0; /* sin6_port has the same offset */
	if (bind(fd, &ear->local.any, length) < 0 || listen(fd, SOMAXCONN) < 0 ||
	    getsockname(fd, &ear->local.any, &length) < 0 ||
	    sd_event_add_io(event, &ear->socket, fd, EPOLLIN, on_accept, ear) < 0)
		return NULL;
	sd_event_source_set_io_fd_own(ear->socket, true);
	take_fd(&fd);
	return take(ear);
}

void isns_ear_free(struct isns_ear *ear)
{
	if (!ear)
		return;
	for (size_t i = 0; i < CALLS_MAX; i++)
		hang_up(&ear->calls[i]);
	sd_event_source_disable_unref(ear->socket);
	free(ear);
}

uint16_t isns_ear_port(const struct isns_ear *ear)
{
	return ntohs(ear->local.in.sin_port);
}

bool isns_ear_fits(const struct isns_ear *ear, const union resolve_address *local,
		   const union resolve_address *server)
{
	return ear->socket && is_same_host(&ear->local, local) && is_same_host(&ear->server, server);
}
