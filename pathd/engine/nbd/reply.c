/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sends NBD replies. A client's replies from one pass go into one sendmsg(). */
#include <errno.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "engine/map.h"
#include "server.h"

#define REPLY_IOVECS 1024 /* IOV_MAX */

/** Fill @iov with the unsent replies. Returns the number of entries used. */
static size_t gather(const struct nbd_client *client, struct iovec *iov)
{
	size_t skip = client->output.sent;
	const struct request *request;
	size_t count = 0;

	list_for_each(request, &client->output.replies, node) {
		if (count + 2 > REPLY_IOVECS)
			break;
		if (skip < request->header_bytes)
			iov[count++] = (struct iovec){ (uint8_t *)request->header + skip,
						       request->header_bytes - skip };
		skip = skip > request->header_bytes ? skip - request->header_bytes : 0;
		if (skip < request->data_bytes)
			iov[count++] = (struct iovec){ request->buffer + skip,
						       request->data_bytes - skip };
		skip = 0;
	}
	return count;
}

static void drop_sent(struct worker *worker, struct nbd_client *client, size_t bytes)
{
	client->output.sent += bytes;
	while (!list_empty(&client->output.replies)) {
		struct request *request = list_first(&client->output.replies, struct request, node);
		const size_t length = request->header_bytes + (size_t)request->data_bytes;

		if (client->output.sent < length)
			break;
		client->output.sent -= length;
		request_free(worker, request);
	}
}

/** Enable or disable EPOLLOUT. */
static void watch_writable(struct worker *worker, struct nbd_client *client, bool wait)
{
	const uint32_t events = wait ? client->watch.events | EPOLLOUT
				     : client->watch.events & ~(uint32_t)EPOLLOUT;

	if (events != client->watch.events)
		worker_rewatch(worker, &client->watch, events);
}

static void flush(struct worker *worker, struct nbd_client *client)
{
	struct iovec iov[REPLY_IOVECS];

	while (!list_empty(&client->output.replies)) {
		struct msghdr message = { .msg_iov = iov };
		ssize_t sent;

		message.msg_iovlen = gather(client, iov);
		sent = sendmsg(client->watch.fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
		if (sent < 0) {
			if (errno == EINTR)
				continue;
			if (errno == EAGAIN)
				watch_writable(worker, client, true);
			else
				client_close(worker, client);
			return;
		}
		drop_sent(worker, client, (size_t)sent);
	}
	watch_writable(worker, client, false);
}

static void flush_dirty(struct worker *worker)
{
	while (!list_empty(&worker->dirty_clients)) {
		struct nbd_client *client = list_first(&worker->dirty_clients, struct nbd_client,
						       output.dirty_node);

		list_remove(&client->output.dirty_node);
		if (client->state != CLIENT_CLOSED)
			flush(worker, client);
		if (client->paused && client->state == CLIENT_TRANSMISSION)
			client_resume(worker, client);
		client_reap(worker, client);
	}
}

void clients_flush(struct worker *worker)
{
	do
		flush_dirty(worker);
	while (clients_resume_waiting(worker));
}
