/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The sending side of a control connection. Calls use it to reply; it never dispatches a call. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "util/memory.h"

#include "server.h"

struct chunk {
	struct list node;
	size_t length;
	size_t sent;
	bool droppable;
	char *bytes;
};

static void chunk_free(struct client *client, struct chunk *chunk)
{
	client->unsent -= chunk->length - chunk->sent;
	list_remove(&chunk->node);
	free(chunk->bytes);
	free(chunk);
}

void client_resume_next_round(struct client *client)
{
	client->resume = true;
	sd_event_source_set_enabled(client->control->round, SD_EVENT_ONESHOT);
}

void client_set_interest(struct client *client)
{
	uint32_t events = 0;

	if (!client->call && !client->input_closed && !client->finishing &&
	    client->unsent < CONTROL_UNSENT_MAX)
		events |= EPOLLIN;
	if (client->unsent > 0)
		events |= EPOLLOUT;
	sd_event_source_set_io_events(client->io, events);
}

void client_flush(struct client *client)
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

void client_send(struct client *client, char *bytes, size_t length, bool droppable)
{
	struct chunk *chunk;

	if (!bytes) {
		client->finishing = true; /* a reply was lost, so do not leave the client waiting */
		client_resume_next_round(client);
		return;
	}
	chunk = memory_new(sizeof(*chunk));
	*chunk = (struct chunk){ .length = length, .droppable = droppable, .bytes = bytes };
	list_append(&client->chunks, &chunk->node);
	client->unsent += length;
	client_set_interest(client);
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
	client_set_interest(client);
}

void client_call_ended(struct client *client)
{
	client->call = NULL;
	client_resume_next_round(client);
	client_set_interest(client);
}

void client_finish(struct client *client)
{
	client->finishing = true;
	client_resume_next_round(client);
}

void client_free_output(struct client *client)
{
	while (!list_empty(&client->chunks))
		chunk_free(client, list_first(&client->chunks, struct chunk, node));
}
