/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * One connection to the control socket. Calls are processed one at a time: the next is parsed only
 * after the final reply to the previous one. So replies are in order, and a client cannot queue up
 * unbounded work.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <systemd/sd-event.h>

#include "base/cleanup.h"

#include "server.h"

struct chunk {
	struct list node;
	size_t length;
	size_t sent;
	bool droppable;
	char *bytes;
};

struct client {
	struct list node;
	struct control *control;
	struct call *call; /* the call in progress, or NULL */
	enum access_level access;
	int fd;
	sd_event_source *io;
	struct varlink_input input;
	struct list chunks;
	size_t unsent;
	bool resume;       /* process buffered input in the next round */
	bool input_closed; /* no more input will arrive */
	bool finishing;    /* close once all output is sent */
	bool broken;       /* close now */
};

static void chunk_free(struct client *client, struct chunk *chunk)
{
	client->unsent -= chunk->length - chunk->sent;
	list_remove(&chunk->node);
	free(chunk->bytes);
	free(chunk);
}

static void resume_next_round(struct client *client)
{
	client->resume = true;
	control_schedule_round(client->control);
}

static void set_interest(struct client *client)
{
	uint32_t events = 0;

	if (!client->call && !client->input_closed && !client->finishing &&
	    client->unsent < CONTROL_UNSENT_MAX)
		events |= EPOLLIN;
	if (client->unsent > 0)
		events |= EPOLLOUT;
	sd_event_source_set_io_events(client->io, events);
}

static void flush(struct client *client)
{
	while (!list_empty(&client->chunks)) {
		struct chunk *chunk = list_first(&client->chunks, struct chunk, node);
		const ssize_t count = send(client->fd, chunk->bytes + chunk->sent,
					   chunk->length - chunk->sent,
					   MSG_NOSIGNAL | MSG_DONTWAIT);

		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0) {
			client->broken = errno != EAGAIN;
			return;
		}
		chunk->sent += (size_t)count;
		client->unsent -= (size_t)count;
		if (chunk->sent == chunk->length)
			chunk_free(client, chunk);
	}
}

static void receive_input(struct client *client)
{
	struct fault fault = { 0 };
	size_t space;
	ssize_t count;
	char *bytes = varlink_input_space(&client->input, &space, &fault);

	if (!bytes) {
		dispatch_protocol_error(client, &fault);
		return;
	}
	count = recv(client->fd, bytes, space, MSG_DONTWAIT);
	if (count > 0)
		varlink_input_added(&client->input, (size_t)count);
	else if (count == 0)
		client->input_closed = true;
	else if (errno != EAGAIN && errno != EINTR)
		client->broken = true;
}

/*
 * Dispatch buffered messages until a call has to wait or the per-wakeup limit is reached. Returns
 * true if more messages may be ready.
 */
static bool dispatch_buffered(struct client *client)
{
	const char *message;
	size_t length;

	for (unsigned int i = 0; i < CONTROL_CALLS_PER_WAKEUP; i++) {
		if (client->call || client->finishing || client->broken ||
		    client->unsent >= CONTROL_UNSENT_MAX ||
		    !varlink_input_next(&client->input, &message, &length))
			return false;
		dispatch_message(client->control, client, message, length);
		/* The message may contain a secret. */
		explicit_bzero((char *)message, length);
	}
	return true;
}

static void process_client(struct client *client, bool hung_up)
{
	bool more;
	bool blocked;

	flush(client);
	more = dispatch_buffered(client);
	blocked = client->unsent >= CONTROL_UNSENT_MAX;
	flush(client);
	more = more || (blocked && client->unsent < CONTROL_UNSENT_MAX);
	if (!more && !client->call && client->unsent == 0 &&
	    (client->input_closed || client->finishing))
		client->broken = true;
	/*
	 * After a hangup, close without sending the replies, but first process the calls already
	 * received.
	 */
	if (hung_up && client->input_closed && !more)
		client->broken = true;
	if (client->broken) {
		control_remove_client(client->control, client);
		return;
	}
	if (more)
		resume_next_round(client);
	set_interest(client);
}

static int on_io(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct client *client = owner;
	const bool hung_up = revents & (EPOLLHUP | EPOLLERR);

	sd_event_source_set_priority(source, SD_EVENT_PRIORITY_NORMAL);
	control_schedule_round(client->control);
	if ((revents & EPOLLIN) || (hung_up && !client->call))
		receive_input(client);
	else if (hung_up)
		client->input_closed = true;
	process_client(client, hung_up);
	return 0;
}

void client_round(struct client *client)
{
	const bool resume = client->resume;

	client->resume = false;
	sd_event_source_set_priority(client->io, SD_EVENT_PRIORITY_NORMAL - 1);
	if (resume)
		process_client(client, false);
}

int client_new(struct control *control, int fd, enum access_level access, struct list *client_list,
	       struct client **out, struct fault *fault)
{
	struct client *client = calloc(1, sizeof(*client));
	int result;

	if (!client) {
		close(fd);
		return fault_set(fault, -ENOMEM, "cannot accept a client: out of memory");
	}
	client->control = control;
	client->access = access;
	client->fd = fd;
	list_init(&client->chunks);
	list_append(client_list, &client->node);
	result = sd_event_add_io(control_event(control), &client->io, fd, EPOLLIN, on_io, client);
	if (result < 0) {
		client_free(client);
		return fault_set(fault, result, "cannot add a client to the event loop: %s",
				 strerror(-result));
	}
	sd_event_source_set_priority(client->io, SD_EVENT_PRIORITY_NORMAL - 1);
	*out = client;
	return 0;
}

void client_free(struct client *client)
{
	struct call *call = client->call;

	client->call = NULL;
	if (call)
		call_orphan(call);
	while (!list_empty(&client->chunks))
		chunk_free(client, list_first(&client->chunks, struct chunk, node));
	list_remove(&client->node);
	sd_event_source_disable_unref(client->io);
	close(client->fd);
	varlink_input_free(&client->input);
	free(client);
}

struct client *client_of_node(struct list *node)
{
	return list_entry(node, struct client, node);
}

enum access_level client_access(const struct client *client)
{
	return client->access;
}

void client_describe_peer(const struct client *client, char text[ACCESS_PEER_TEXT_SIZE])
{
	access_describe_peer(client->fd, text);
}

void client_send(struct client *client, char *bytes, size_t length, bool droppable)
{
	struct chunk *chunk = malloc(sizeof(*chunk));

	if (!bytes || !chunk) {
		free(bytes);
		free(chunk);
		client->finishing = true; /* a reply was lost, so do not leave the client waiting */
		resume_next_round(client);
		return;
	}
	*chunk = (struct chunk){ .length = length, .droppable = droppable, .bytes = bytes };
	list_append(&client->chunks, &chunk->node);
	client->unsent += length;
	set_interest(client);
}

size_t client_unsent(const struct client *client)
{
	return client->unsent;
}

void client_drop_unsent(struct client *client)
{
	struct chunk *chunk;
	struct chunk *after;

	list_for_each_safe(chunk, after, &client->chunks, node)
		if (chunk->droppable && chunk->sent == 0)
			chunk_free(client, chunk);
}

void client_call_begun(struct client *client, struct call *call)
{
	client->call = call;
	set_interest(client);
}

void client_call_ended(struct client *client)
{
	client->call = NULL;
	resume_next_round(client);
	set_interest(client);
}

void client_finish(struct client *client)
{
	client->finishing = true;
	resume_next_round(client);
}
