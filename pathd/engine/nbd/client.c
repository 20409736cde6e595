/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads and parses the input of NBD clients: first the handshake, then batches of requests. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "engine/map.h"
#include "server.h"

#define READ_ROUNDS 4                  /* per client and pass, for fairness to other sockets */
#define TAILS_BYTES ((size_t)32 << 20) /* our limit: unparsed input of all clients together */

void client_drop_tail(struct worker *worker, struct nbd_client *client)
{
	struct client_input *input = &client->input;

	buffer_put(&worker->memory.buffers, input->tail, input->tail_bytes);
	input->tail = NULL;
	input->tail_bytes = 0;
}

/** Save unparsed input as the client's tail. Returns false if out of memory. */
static bool save_tail(struct worker *worker, struct nbd_client *client, const uint8_t *bytes,
		      size_t length)
{
	struct client_input *input = &client->input;

	client_drop_tail(worker, client);
	if (length == 0)
		return true;
	input->tail = buffer_get(&worker->memory.buffers, length);
	if (!input->tail)
		return false;
	memcpy(input->tail, bytes, length);
	input->tail_bytes = length;
	return true;
}

/** Copy the tail to the staging buffer and return its length. */
static size_t unpack_tail(struct worker *worker, const struct nbd_client *client)
{
	const struct client_input *input = &client->input;

	if (input->tail)
		memcpy(worker->memory.staging, input->tail, input->tail_bytes);
	return input->tail_bytes;
}

/* Return whether the client's map is queueing I/O until a path recovers. */
static bool waits_for_path(const struct nbd_client *client)
{
	const struct engine_map *map = client->map;

	return map->no_path.all_paths_down && !map->no_path.expired && !map->reject_errno;
}

/*
 * Return whether the client may allocate a buffer for @wire.
 *   - A client may hold no more memory than it leaves free. Clients that do not read their replies
 *     can then tie up part of the memory, but never all of it.
 *   - Clients of maps without a usable path leave half of the memory to other maps, however many
 *     such clients there are.
 *   - While a client that holds no memory is waiting because its request is too large, the other
 *     clients get one request at a time.
 */
static bool has_memory(const struct worker *worker, const struct nbd_client *client,
		       const struct nbd_request *wire)
{
	const struct buffers *buffers = &worker->memory.buffers;
	const size_t free_bytes = buffers_left(buffers);
	const size_t others = waits_for_path(client) ? buffers->bytes_max / 2 : 0;
	const size_t left = free_bytes - MIN_OF(others, free_bytes);
	const size_t bytes = client->buffer_bytes + buffer_size(wire->length);

	if (client->buffer_bytes > 0 && !list_empty(&worker->memory_waiters))
		return false;
	return bytes <= CLIENT_BYTES_MAX && bytes + buffer_size(wire->length) <= left;
}

/*
 * Select the wait list. A client that holds memory can usually continue once one of its own replies
 * is sent. But it may read no replies until all its requests have been read, and then it depends on
 * memory that other clients release.
 */
static struct list *wait_list_of(struct worker *worker, const struct nbd_client *client)
{
	if (waits_for_path(client))
		return &worker->memory_waiters_no_path;
	return client->buffer_bytes > 0 ? &worker->memory_waiters_holding : &worker->memory_waiters;
}

/** Append the client to the appropriate wait list, unless it is already in it. */
static void add_to_wait_list(struct worker *worker, struct nbd_client *client)
{
	struct list *wait_list = wait_list_of(worker, client);

	if (!list_empty(&client->memory_wait_node) && client->wait_list == wait_list)
		return;
	list_remove(&client->memory_wait_node);
	client->wait_list = wait_list;
	list_append(wait_list, &client->memory_wait_node);
}

/** Return whether the request may start now. If not, pause the client until resources are free. */
static bool may_start(struct worker *worker, struct nbd_client *client,
		      const struct nbd_request *wire, enum nbd_error error)
{
	/*
	 * Only one of its own replies can lift this limit, so do not put it on a memory wait list.
	 */
	if (client->requests >= CLIENT_REQUESTS_MAX) {
		client->paused = true;
		return false;
	}
	client->paused = !error && request_carries_data(wire) && !has_memory(worker, client, wire);
	if (client->paused)
		add_to_wait_list(worker, client);
	return !client->paused;
}

static void reject_request(struct worker *worker, struct nbd_client *client,
			   struct request *request, enum nbd_error error)
{
	if (request->wire.command == NBD_COMMAND_WRITE)
		client->input.skip_bytes = request->wire.length;
	request_finish(worker, request, error);
}

static void on_request(struct worker *worker, struct nbd_client *client,
		       const struct nbd_request *wire, enum nbd_error error)
{
	struct request *request = request_new(worker, client, wire);

	list_remove(&client->memory_wait_node);
	if (!request) {
		client_close(worker, client);
		return;
	}
	if (!error && !request_get_buffer(worker, request))
		error = NBD_ENOMEM;
	if (error) {
		reject_request(worker, client, request, error);
	} else if (wire->command == NBD_COMMAND_WRITE) {
		client->input.filling = request;
		client->input.filled = 0;
	} else {
		request_start(worker, request);
	}
}

static void finish_payload(struct worker *worker, struct nbd_client *client)
{
	struct request *request = client->input.filling;

	client->input.filling = NULL;
	request_start(worker, request);
}

/** Copy write payload from the staging buffer. Returns the number of bytes consumed. */
static size_t fill(struct worker *worker, struct nbd_client *client, const uint8_t *in,
		   size_t length)
{
	struct client_input *input = &client->input;
	const size_t bytes = MIN_OF(length, (size_t)(input->filling->wire.length - input->filled));

	memcpy(input->filling->buffer + input->filled, in, bytes);
	input->filled += (uint32_t)bytes;
	if (input->filled == input->filling->wire.length)
		finish_payload(worker, client);
	return bytes;
}

/** Parse one step of the transmission phase. Returns the bytes consumed; 0 stops parsing. */
static size_t parse_request(struct worker *worker, struct nbd_client *client, const uint8_t *in,
			    size_t length)
{
	struct nbd_request wire;
	enum nbd_error error;

	if (client->input.skip_bytes) {
		const size_t skipped = MIN_OF(length, (size_t)client->input.skip_bytes);

		client->input.skip_bytes -= (uint32_t)skipped;
		return skipped;
	}
	if (client->input.filling)
		return fill(worker, client, in, length);
	if (length < NBD_REQUEST_BYTES)
		return 0;
	if (nbd_request_decode(in, &wire) < 0) {
		client_close(worker, client);
		return 0;
	}
	if (wire.command == NBD_COMMAND_DISCONNECT) {
		client->sent_disconnect = true;
		client->state = CLIENT_CLOSING;
		return 0;
	}
	error = nbd_request_check(&wire, &client->map->service.export, &client->handshake);
	if (!may_start(worker, client, &wire, error))
		return 0;
	on_request(worker, client, &wire, error);
	return NBD_REQUEST_BYTES;
}

/** Parse one step of the handshake. Returns the bytes consumed; 0 stops parsing. */
static size_t parse_option(struct worker *worker, struct nbd_client *client, const uint8_t *in,
			   size_t length)
{
	uint8_t out[NBD_OUTPUT_MAX];
	size_t consumed, out_bytes;
	const enum nbd_step step = nbd_handshake_feed(&client->handshake,
						      &client->map->service.export, in, length,
						      &consumed, out, &out_bytes);

	/* The replies to all options that a client may send fit into the socket buffer. */
	if (out_bytes && send(client->watch.fd, out, out_bytes, MSG_DONTWAIT | MSG_NOSIGNAL) !=
				 (ssize_t)out_bytes) {
		client_close(worker, client);
		return 0;
	}
	if (step == NBD_STEP_TRANSMIT) {
		client->state = CLIENT_TRANSMISSION;
		timer_disarm(&worker->timers, &client->handshake_timer);
	} else if (step == NBD_STEP_END) {
		client->state = CLIENT_CLOSING;
	}
	return consumed;
}

/** Parse @length bytes at @in, and save the remainder as the tail. */
static void parse(struct worker *worker, struct nbd_client *client, const uint8_t *in,
		  size_t length)
{
	while (length > 0) {
		size_t taken = 0;

		if (client->state == CLIENT_HANDSHAKE)
			taken = parse_option(worker, client, in, length);
		else if (client->state == CLIENT_TRANSMISSION)
			taken = parse_request(worker, client, in, length);
		if (taken == 0)
			break;
		in += taken;
		length -= taken;
	}
	if (client->state == CLIENT_CLOSED || client->state == CLIENT_CLOSING)
		return;
	if (!save_tail(worker, client, in, length))
		client_close(worker, client);
}

/** Read and parse once. Returns true if the buffers were filled, so more data may be available. */
static bool read_once(struct worker *worker, struct nbd_client *client)
{
	struct client_input *input = &client->input;
	uint8_t *staging = worker->memory.staging;
	const size_t capacity = MAX_OF(client_share(worker, TAILS_BYTES, WORKER_STAGING_BYTES),
				       (size_t)2 * CLIENT_TAIL_BYTES);
	const size_t tail = unpack_tail(worker, client);
	struct iovec iov[2];
	size_t direct = 0, requested;
	ssize_t got;

	if (input->filling && input->filling->wire.length - input->filled >= WORKER_DIRECT_BYTES)
		direct = input->filling->wire.length - input->filled;
	if (direct)
		iov[0] = (struct iovec){ input->filling->buffer + input->filled, direct };
	else
		iov[0] = (struct iovec){ NULL, 0 };
	iov[1] = (struct iovec){ staging + tail, capacity - tail };
	requested = direct + iov[1].iov_len;
	got = direct ? readv(client->watch.fd, iov, 2)
		     : read(client->watch.fd, iov[1].iov_base, iov[1].iov_len);
	if (got <= 0) {
		if (got == 0 || (errno != EAGAIN && errno != EINTR))
			client_close(worker, client);
		return false;
	}
	direct = MIN_OF(direct, (size_t)got);
	if (direct) {
		input->filled += (uint32_t)direct;
		if (input->filled == input->filling->wire.length)
			finish_payload(worker, client);
	}
	parse(worker, client, staging, tail + (size_t)got - direct);
	return (size_t)got == requested;
}

static bool is_reading(const struct nbd_client *client)
{
	return !client->paused &&
	       (client->state == CLIENT_HANDSHAKE || client->state == CLIENT_TRANSMISSION);
}

/** Enable or disable EPOLLIN according to the client's state. */
static void update_interest(struct worker *worker, struct nbd_client *client)
{
	const uint32_t events = is_reading(client) ? client->watch.events | EPOLLIN
						   : client->watch.events & ~(uint32_t)EPOLLIN;

	if (client->state != CLIENT_CLOSED && events != client->watch.events)
		worker_rewatch(worker, &client->watch, events);
}

void client_on_ready(struct worker *worker, struct watch *watch, uint32_t events)
{
	struct nbd_client *client = container_of(watch, struct nbd_client, watch);

	if (client->state == CLIENT_CLOSED)
		return;
	if (events & (EPOLLERR | EPOLLHUP) && !(events & EPOLLIN)) {
		client_close(worker, client);
		client_reap(worker, client);
		return;
	}
	for (int round = 0; round < READ_ROUNDS && is_reading(client); round++) {
		if (!(events & EPOLLIN) || !read_once(worker, client))
			break;
	}
	update_interest(worker, client);
	/*
	 * The socket is writable again. The end of the pass sends the replies and resumes a paused
	 * client.
	 */
	if (events & EPOLLOUT && list_empty(&client->output.dirty_node))
		list_append(&worker->dirty_clients, &client->output.dirty_node);
	client_reap(worker, client);
}

void client_resume(struct worker *worker, struct nbd_client *client)
{
	const size_t length = unpack_tail(worker, client);

	client->paused = false;
	parse(worker, client, worker->memory.staging, length);
	update_interest(worker, client);
}

static bool resume_list(struct worker *worker, struct list *wait_list)
{
	struct nbd_client *client, *after;
	bool any = false;

	list_for_each_safe(client, after, wait_list, memory_wait_node) {
		struct nbd_request wire;

		nbd_request_decode(client->input.tail, &wire);
		if (!has_memory(worker, client, &wire)) {
			/* the right list changes when its map loses or regains paths */
			add_to_wait_list(worker, client);
			continue;
		}
		client_resume(worker, client);
		client_reap(worker, client);
		any = true;
	}
	return any;
}

bool clients_resume_waiting(struct worker *worker)
{
	bool any;

	if (!worker->memory.buffers.returned)
		return false;
	worker->memory.buffers.returned = false;
	any = resume_list(worker, &worker->memory_waiters);
	any |= resume_list(worker, &worker->memory_waiters_holding);
	return resume_list(worker, &worker->memory_waiters_no_path) || any;
}
