/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * NBD load generator with low overhead: it batches many requests in one send() and many replies in
 * one recv(). It supports only simple replies. Source: the NBD protocol document, newstyle
 * negotiation.
 */
#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#include "load.h"

#define REQUEST_BYTES 28
#define REPLY_BYTES 16
#define RECEIVE_BYTES (1u << 20)
#define REQUEST_MAGIC 0x25609513u
#define REPLY_MAGIC 0x67446698u

struct load {
	struct load_options options;
	struct load_window window;
	int fd;
	uint64_t offset_state;
	uint32_t outstanding;
	uint64_t started;
	uint8_t *send_buffer; /* requests, each write followed by its data */
	uint8_t *receive_buffer;
	size_t held; /* bytes of an incomplete reply in receive_buffer */
	size_t skip; /* bytes of read data that are still to be discarded */
};

static void fail(const char *what)
{
	fprintf(stderr, "nbd-load: %s: %s\n", what, strerror(errno));
	exit(1);
}

static void send_all(int fd, const void *data, size_t bytes)
{
	const uint8_t *at = data;

	while (bytes) {
		const ssize_t sent = send(fd, at, bytes, MSG_NOSIGNAL);

		if (sent < 0)
			fail("send");
		at += sent;
		bytes -= (size_t)sent;
	}
}

static void receive_all(int fd, void *data, size_t bytes)
{
	uint8_t *at = data;

	while (bytes) {
		const ssize_t got = recv(fd, at, bytes, 0);

		if (got <= 0)
			fail("negotiation");
		at += got;
		bytes -= (size_t)got;
	}
}

static void put(uint8_t **at, uint64_t value, unsigned int bytes)
{
	for (unsigned int i = 0; i < bytes; i++)
		*(*at)++ = (uint8_t)(value >> 8 * (bytes - 1 - i));
}

/* Use NBD_OPT_EXPORT_NAME: it is the shortest handshake, and every server supports it. */
static void negotiate(struct load *load)
{
	const size_t name_bytes = strlen(load->options.export);
	uint8_t greeting[18], reply[10];
	uint8_t message[16 + 4096];
	uint8_t *at = message;
	uint64_t size;

	if (name_bytes > 4096)
		exit(2);
	receive_all(load->fd, greeting, sizeof(greeting));
	put(&at, 3, 4); /* fixed newstyle, no zeroes */
	put(&at, 0x49484156454f5054ull, 8);
	put(&at, 1, 4);
	put(&at, name_bytes, 4);
	memcpy(at, load->options.export, name_bytes);
	send_all(load->fd, message, (size_t)(at - message) + name_bytes);
	receive_all(load->fd, reply, sizeof(reply));
	memcpy(&size, reply, 8);
	size = be64toh(size);
	if (size < load->options.size_bytes)
		load->options.size_bytes = size;
	if (size < load->options.block_bytes) {
		fprintf(stderr, "nbd-load: the export has only %lu bytes, less than --block\n",
			size);
		exit(1);
	}
}

static void open_socket(struct load *load)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	if (!load->options.socket || strlen(load->options.socket) >= sizeof(address.sun_path)) {
		fprintf(stderr, "nbd-load: --socket is missing or too long\n");
		exit(2);
	}
	strcpy(address.sun_path, load->options.socket);
	load->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (connect(load->fd, (struct sockaddr *)&address, sizeof(address)))
		fail(load->options.socket);
	negotiate(load);
}

/* Fill the queue up to --depth with a single send(). The content of the write data is arbitrary. */
static void send_requests(struct load *load, bool more)
{
	const struct load_options *options = &load->options;
	const size_t data_bytes = options->write ? options->block_bytes : 0;
	uint8_t *at = load->send_buffer;

	while (more && load->outstanding < options->depth &&
	       (!options->count || load->started < options->count)) {
		put(&at, REQUEST_MAGIC, 4);
		put(&at, 0, 2);
		put(&at, options->write, 2);
		put(&at, load->started++, 8);
		put(&at, load_next_offset(options, &load->offset_state), 8);
		put(&at, options->block_bytes, 4);
		at += data_bytes;
		load->outstanding++;
	}
	if (at != load->send_buffer)
		send_all(load->fd, load->send_buffer, (size_t)(at - load->send_buffer));
}

static void parse_replies(struct load *load, size_t bytes)
{
	const size_t data_bytes = load->options.write ? 0 : load->options.block_bytes;
	size_t at = 0;

	while (at < bytes) {
		uint32_t magic, error;
		size_t part;

		if (load->skip) {
			part = load->skip < bytes - at ? load->skip : bytes - at;
			load->skip -= part;
			at += part;
			continue;
		}
		if (bytes - at < REPLY_BYTES)
			break;
		memcpy(&magic, load->receive_buffer + at, 4);
		memcpy(&error, load->receive_buffer + at + 4, 4);
		if (be32toh(magic) != REPLY_MAGIC || error) {
			fprintf(stderr, "nbd-load: bad reply: magic %08x, error %u\n",
				be32toh(magic), be32toh(error));
			exit(1);
		}
		at += REPLY_BYTES;
		load->skip = data_bytes;
		load->outstanding--;
		load->window.ios++;
	}
	load->held = bytes - at;
	memmove(load->receive_buffer, load->receive_buffer + at, load->held);
}

/*
 * Receive the outstanding replies, then send NBD_CMD_DISC. Servers log an error if a client just
 * closes the socket.
 */
static void disconnect(struct load *load)
{
	uint8_t message[REQUEST_BYTES] = { 0 };
	uint8_t *at = message;

	while (load->outstanding || load->skip) {
		const ssize_t got = recv(load->fd, load->receive_buffer + load->held,
					 RECEIVE_BYTES - load->held, 0);

		if (got <= 0)
			return;
		parse_replies(load, load->held + (size_t)got);
	}
	put(&at, REQUEST_MAGIC, 4);
	put(&at, 2, 4);
	send_all(load->fd, message, sizeof(message));
	close(load->fd);
}

static void run_until(struct load *load, double until_s)
{
	for (;;) {
		const bool more = until_s == 0 || load_now_s() < until_s;
		ssize_t got;

		if (!more)
			return;
		send_requests(load, true);
		if (!load->outstanding && !load->skip)
			return;
		got = recv(load->fd, load->receive_buffer + load->held, RECEIVE_BYTES - load->held,
			   0);
		if (got <= 0)
			fail("receive");
		parse_replies(load, load->held + (size_t)got);
	}
}

int main(int argc, char **argv)
{
	static struct load load;
	const struct load_options *options = &load.options;

	load_options_read(&load.options, argc, argv);
	load.send_buffer = calloc(options->depth, REQUEST_BYTES + (size_t)options->block_bytes);
	load.receive_buffer = malloc(RECEIVE_BYTES);
	if (!load.send_buffer || !load.receive_buffer)
		fail("memory");
	open_socket(&load);
	if (!options->count)
		run_until(&load, load_now_s() + options->seconds / 5);
	load_window_open(&load.window, options);
	run_until(&load, options->count ? 0 : load_now_s() + options->seconds);
	load_window_close(&load.window, options);
	load_print(&load.window);
	disconnect(&load);
	return 0;
}
