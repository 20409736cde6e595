/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The send path. Responses are collected in one arena and one iovec array. All connections share
 * them, because the output of one connection is flushed before the next connection is read.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "crc.h"
#include "target.h"

/* This only reserves address space. Only the pages that a pass writes become resident. */
#define ARENA_BYTES (1ull << 30)
#define IOV_MAX_ALL (1u << 20)

int output_init(struct output *output)
{
	output->arena = mmap(NULL, ARENA_BYTES, PROT_READ | PROT_WRITE,
			     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	output->iov = mmap(NULL, IOV_MAX_ALL * sizeof(*output->iov), PROT_READ | PROT_WRITE,
			   MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	return output->arena == MAP_FAILED || output->iov == MAP_FAILED ? -ENOMEM : 0;
}

/**
 * output_scratch - allocate @bytes from the arena. They are valid until the connection is flushed.
 */
void *output_scratch(struct target *target, size_t bytes)
{
	struct output *output = &target->output;
	void *at = output->arena + output->used;

	if (output->used + bytes > ARENA_BYTES - (1u << 20)) {
		fprintf(stderr, "null-target: the responses of one loop iteration exceed 1 GiB\n");
		abort();
	}
	output->used += bytes;
	return at;
}

static void append(struct output *output, const void *data, size_t bytes)
{
	struct iovec *last = output->count ? &output->iov[output->count - 1] : NULL;

	if (last && (uint8_t *)last->iov_base + last->iov_len == data) {
		last->iov_len += bytes;
		return;
	}
	if (output->count == IOV_MAX_ALL) {
		fprintf(stderr,
			"null-target: the responses of one loop iteration need too many iovecs\n");
		abort();
	}
	output->iov[output->count++] = (struct iovec){ (void *)data, bytes };
}

/**
 * output_header - allocate a zeroed basic header segment. Fill it in and pass it to output_data().
 */
uint8_t *output_header(struct target *target)
{
	uint8_t *bhs = output_scratch(target, BHS_BYTES + 4);

	memset(bhs, 0, BHS_BYTES + 4);
	return bhs;
}

/**
 * output_data - queue a PDU with its header, data, padding and the negotiated digests.
 * @stable: @data stays valid until it has been sent; if false, it is copied
 */
void output_data(struct target *target, struct connection *connection, uint8_t *bhs,
		 const void *data, uint32_t bytes, bool stable)
{
	struct output *output = &target->output;
	const struct parameters *parameters = &connection->parameters;
	const bool digests = connection->stage == STAGE_FULL;
	const bool header_digest = digests && parameters->header_digest;
	const bool data_digest = digests && parameters->data_digest && bytes;
	uint32_t tail = padded(bytes) - bytes;
	uint8_t *after;

	put24(bhs + AT_DATA_LENGTH, bytes);
	if (header_digest) {
		const uint32_t crc = ~crc32_iscsi(bhs, BHS_BYTES, ~0u);

		memcpy(bhs + BHS_BYTES, &crc, 4);
	} else if (output->used == (size_t)(bhs + BHS_BYTES + 4 - output->arena)) {
		output->used -= 4;
	}
	append(output, bhs, BHS_BYTES + (header_digest ? 4 : 0));
	if (!bytes)
		return;
	if (!stable)
		data = memcpy(output_scratch(target, bytes), data, bytes);
	append(output, data, bytes);
	if (!tail && !data_digest)
		return;
	after = output_scratch(target, tail + (data_digest ? 4 : 0));
	memset(after, 0, tail);
	if (data_digest) {
		uint32_t crc = crc32_iscsi((uint8_t *)data, (int)bytes, ~0u);

		crc = ~crc32_iscsi(after, (int)tail, crc);
		memcpy(after + tail, &crc, 4);
	}
	append(output, after, tail + (data_digest ? 4 : 0));
}

static void wait_for_writable(struct target *target, struct connection *connection, bool out)
{
	struct epoll_event event = { .events = out ? EPOLLOUT : EPOLLIN, .data.ptr = connection };

	epoll_ctl(target->epoll_fd, EPOLL_CTL_MOD, connection->fd, &event);
}

/*
 * Send as much as the socket accepts. Returns the number of entries sent completely, and advances
 * the next entry to its first unsent byte.
 */
static size_t send_vector(struct target *target, struct connection *connection, struct iovec *iov,
			  size_t count)
{
	size_t at = 0;

	while (at < count) {
		struct msghdr message = {
			.msg_iov = iov + at,
			.msg_iovlen = count - at < IOV_MAX ? count - at : IOV_MAX,
		};
		ssize_t sent = sendmsg(connection->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);

		target->counters.sends++;
		if (sent < 0) {
			if (errno != EAGAIN)
				connection->dead = true;
			break;
		}
		while (at < count && (size_t)sent >= iov[at].iov_len)
			sent -= (ssize_t)iov[at++].iov_len;
		if (at < count && sent) {
			iov[at].iov_base = (uint8_t *)iov[at].iov_base + sent;
			iov[at].iov_len -= (size_t)sent;
		}
	}
	return at;
}

/*
 * Save the unsent output in the connection. Data in the arena is copied, because the next
 * connection reuses the arena.
 */
static void save_unsent(struct target *target, struct connection *connection, size_t from)
{
	const struct output *output = &target->output;
	size_t bytes = 0;
	uint8_t *copy;

	for (size_t i = from; i < output->count; i++) {
		const uint8_t *base = output->iov[i].iov_base;

		if (base >= output->arena && base < output->arena + ARENA_BYTES)
			bytes += output->iov[i].iov_len;
	}
	connection->pending_count = output->count - from;
	connection->pending_at = 0;
	connection->pending = calloc(connection->pending_count, sizeof(struct iovec));
	connection->pending_bytes = copy = malloc(bytes + 1);
	if (!connection->pending || !copy)
		abort();
	for (size_t i = from; i < output->count; i++) {
		struct iovec iov = output->iov[i];
		const uint8_t *base = iov.iov_base;

		if (base >= output->arena && base < output->arena + ARENA_BYTES) {
			iov.iov_base = memcpy(copy, base, iov.iov_len);
			copy += iov.iov_len;
		}
		connection->pending[i - from] = iov;
	}
	wait_for_writable(target, connection, true);
}

/**
 * output_flush - send the output queued for @connection, or the remainder of an earlier short send.
 */
void output_flush(struct target *target, struct connection *connection)
{
	struct output *output = &target->output;

	if (connection->pending) {
		connection->pending_at +=
			send_vector(target, connection,
				    connection->pending + connection->pending_at,
				    connection->pending_count - connection->pending_at);
		if (connection->dead || connection->pending_at < connection->pending_count)
			return;
		free(connection->pending);
		free(connection->pending_bytes);
		connection->pending = NULL;
		connection->pending_bytes = NULL;
		wait_for_writable(target, connection, false);
		return;
	}
	if (output->count && !connection->dead) {
		const size_t sent_count = send_vector(target, connection, output->iov,
						      output->count);

		if (sent_count < output->count && !connection->dead)
			save_unsent(target, connection, sent_count);
	}
	output->count = 0;
	output->used = 0;
}
