/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * One connection to the control socket. Calls are processed one at a time: the next is parsed only
 * after the final reply to the previous one. So replies are in order. A oneway call has no reply;
 * dispatch.c limits the work that a client can queue with it.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <systemd/sd-event.h>

#include "base/cleanup.h"

#include "util/memory.h"
#include "util/timer.h"

#include "server.h"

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

	client->active_ms = loop_now_ms(client->control->event);
	client_flush(client);
	more = dispatch_buffered(client);
	blocked = client->unsent >= CONTROL_UNSENT_MAX;
	client_flush(client);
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
		client_free(client);
		return;
	}
	if (more)
		client_resume_next_round(client);
	client_set_interest(client);
}

static int on_io(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct client *client = owner;
	const bool hung_up = revents & (EPOLLHUP | EPOLLERR);

	sd_event_source_set_priority(source, SD_EVENT_PRIORITY_NORMAL);
	sd_event_source_set_enabled(client->control->round, SD_EVENT_ONESHOT);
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
	struct client *client = memory_new(sizeof(*client));
	int result;

	client->control = control;
	client->access = access;
	client->fd = fd;
	client->active_ms = loop_now_ms(control->event);
	list_init(&client->chunks);
	list_append(client_list, &client->node);
	result = sd_event_add_io(control->event, &client->io, fd, EPOLLIN, on_io, client);
	if (result < 0) {
		client_free(client);
		return fault_set(fault, result,
				 "cannot add a client of the control socket to the event loop: %s",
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
	client_free_output(client);
	list_remove(&client->node);
	sd_event_source_disable_unref(client->io);
	close(client->fd);
	varlink_input_free(&client->input);
	free(client);
}
