/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Connection handling and the receive path. The header of a PDU is buffered, and its data segment
 * is copied to its destination as it arrives.
 */
#include <errno.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "crc.h"
#include "target.h"

/* from this size on, unneeded write data is dropped with MSG_TRUNC */
#define DISCARD_FROM (64u << 10)

/**
 * violation - log and count a protocol violation by the initiator, and mark the connection for
 * closing.
 */
void violation(struct target *target, struct connection *connection, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	fprintf(stderr, "null-target: violation by %s: ", connection->initiator_name);
	vfprintf(stderr, format, arguments);
	fputc('\n', stderr);
	va_end(arguments);
	target->counters.violations++;
	connection->dead = true;
}

void connection_accept(struct target *target, struct listener *listener)
{
	const int on = 1;
	const int fd = accept4(listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	struct epoll_event event = { .events = EPOLLIN };
	struct connection *connection;

	if (fd < 0)
		return;
	connection = calloc(1, sizeof(*connection));
	if (!connection)
		abort();
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	connection->fd = fd;
	connection->listener = listener;
	connection->stat_sn = target->options.first_stat_sn;
	connection->parameters = (struct parameters){
		.initiator_max_recv = 8192,
		.first_burst = 65536,
		.max_burst = 262144,
		.max_r2t = 1,
		.immediate_data = true,
		.initial_r2t = true,
	};
	strcpy(connection->initiator_name, "(before login)");
	connection->next = target->connections;
	if (connection->next)
		connection->next->previous = connection;
	target->connections = connection;
	target->connection_count++;
	event.data.ptr = connection;
	epoll_ctl(target->epoll_fd, EPOLL_CTL_ADD, fd, &event);
}

/**
 * connection_close - close and free a connection. Call it only from the event handler of that
 * connection.
 */
void connection_close(struct target *target, struct connection *connection)
{
	if (connection->next)
		connection->next->previous = connection->previous;
	if (connection->previous)
		connection->previous->next = connection->next;
	else
		target->connections = connection->next;
	target->connection_count--;
	close(connection->fd);
	for (uint32_t i = 0; i < connection->write_count; i++)
		free(connection->writes[i].parameters);
	free(connection->writes);
	free(connection->pending);
	free(connection->pending_bytes);
	free(connection->text.in);
	free(connection->text.out);
	free(connection);
}

/**
 * set_sequence_numbers - fill in StatSN, ExpCmdSN and MaxCmdSN of a response.
 * @takes_stat_sn: the response consumes a StatSN
 */
void set_sequence_numbers(struct target *target, struct connection *connection, uint8_t *bhs,
			  bool takes_stat_sn)
{
	put32(bhs + AT_STAT_SN, connection->stat_sn);
	connection->stat_sn += takes_stat_sn;
	put32(bhs + AT_EXP_CMD_SN, connection->exp_cmd_sn);
	put32(bhs + AT_MAX_CMD_SN, connection->exp_cmd_sn + target->options.window - 1);
}

/**
 * answer - allocate the header of a response to @request, and fill in the opcode, the F bit, the
 * task tag and the sequence numbers.
 */
uint8_t *response(struct target *target, struct connection *connection, enum opcode opcode,
		  const uint8_t *request)
{
	uint8_t *bhs = output_header(target);

	bhs[0] = (uint8_t)opcode;
	bhs[AT_FLAGS] = FLAG_FINAL;
	memcpy(bhs + AT_ITT, request + AT_ITT, 4);
	set_sequence_numbers(target, connection, bhs, true);
	return bhs;
}

static void header_complete(struct target *target, struct connection *connection)
{
	struct arrival *arrival = &connection->arrival;
	const bool full = connection->stage == STAGE_FULL;

	if (full && connection->parameters.header_digest) {
		const size_t bytes = arrival->header_bytes - 4;
		uint32_t wire;

		memcpy(&wire, arrival->header + bytes, 4);
		if (~crc32_iscsi(arrival->header, (int)bytes, ~0u) != wire)
			return violation(target, connection, "wrong header digest");
	}
	arrival->data_bytes = get24(arrival->header + AT_DATA_LENGTH);
	if (arrival->data_bytes > target->options.max_recv)
		return violation(target, connection,
				 "PDU has %u data bytes, but MaxRecvDataSegmentLength is %u",
				 arrival->data_bytes, target->options.max_recv);
	arrival->data_left = padded(arrival->data_bytes);
	if (full && connection->parameters.data_digest && arrival->data_bytes)
		arrival->data_left += 4;
	arrival->seen = 0;
	arrival->crc = ~0u;
	arrival->sink = NULL;
	arrival->has_task = false;
	arrival->active = true;
	pdu_begin(target, connection);
}

static size_t consume_header(struct target *target, struct connection *connection,
			     const uint8_t *bytes, size_t count)
{
	struct arrival *arrival = &connection->arrival;
	const bool digest = connection->stage == STAGE_FULL && connection->parameters.header_digest;
	size_t need = BHS_BYTES;
	size_t taken = 0;

	for (;;) {
		size_t part;

		if (arrival->header_bytes >= BHS_BYTES)
			need = BHS_BYTES + (size_t)arrival->header[AT_AHS_WORDS] * 4 +
			       (digest ? 4 : 0);
		if (arrival->header_bytes == need) {
			header_complete(target, connection);
			return taken;
		}
		part = need - arrival->header_bytes;
		if (part > count - taken)
			part = count - taken;
		if (!part)
			return taken;
		memcpy(arrival->header + arrival->header_bytes, bytes + taken, part);
		arrival->header_bytes += part;
		taken += part;
	}
}

static size_t consume_data(struct connection *connection, const uint8_t *bytes, size_t count)
{
	struct arrival *arrival = &connection->arrival;
	const uint32_t with_padding = padded(arrival->data_bytes);
	size_t part;

	if (arrival->seen < arrival->data_bytes) {
		part = arrival->data_bytes - arrival->seen;
		part = part < count ? part : count;
		if (arrival->sink)
			memcpy(arrival->sink + arrival->seen, bytes, part);
	} else if (arrival->seen < with_padding) {
		part = with_padding - arrival->seen;
		part = part < count ? part : count;
	} else {
		part = arrival->data_left < count ? arrival->data_left : count;
		memcpy(arrival->crc_wire + (arrival->seen - with_padding), bytes, part);
	}
	if (connection->stage == STAGE_FULL && connection->parameters.data_digest &&
	    arrival->seen < with_padding)
		arrival->crc = crc32_iscsi((uint8_t *)bytes, (int)part, arrival->crc);
	arrival->seen += (uint32_t)part;
	arrival->data_left -= (uint32_t)part;
	return part;
}

static void finish_pdu(struct target *target, struct connection *connection)
{
	struct arrival *arrival = &connection->arrival;

	if (connection->stage == STAGE_FULL && connection->parameters.data_digest &&
	    arrival->data_bytes) {
		uint32_t wire;

		memcpy(&wire, arrival->crc_wire, 4);
		if (~arrival->crc != wire)
			return violation(target, connection, "wrong data digest");
	}
	pdu_end(target, connection);
	arrival->active = false;
	arrival->header_bytes = 0;
}

static void consume(struct target *target, struct connection *connection, const uint8_t *bytes,
		    size_t count)
{
	struct arrival *arrival = &connection->arrival;

	while (!connection->dead && !connection->leaving) {
		size_t taken;

		if (arrival->active && !arrival->data_left) {
			finish_pdu(target, connection);
			continue;
		}
		if (!count)
			break;
		taken = arrival->active ? consume_data(connection, bytes, count)
					: consume_header(target, connection, bytes, count);
		bytes += taken;
		count -= taken;
	}
}

/*
 * Drop write data that is not stored, without copying it from the kernel. Returns false if the
 * socket has no more data.
 */
static bool discard(struct connection *connection)
{
	struct arrival *arrival = &connection->arrival;
	uint32_t left = arrival->data_bytes - arrival->seen;
	ssize_t got;

	if (!arrival->active || arrival->sink || connection->parameters.data_digest ||
	    arrival->seen > arrival->data_bytes || left < DISCARD_FROM)
		return true;
	got = recv(connection->fd, NULL, left, MSG_TRUNC | MSG_DONTWAIT);
	if (got <= 0) {
		connection->dead = got == 0 || errno != EAGAIN;
		return false;
	}
	arrival->seen += (uint32_t)got;
	arrival->data_left -= (uint32_t)got;
	return (uint32_t)got == left;
}

static void receive(struct target *target, struct connection *connection)
{
	ssize_t got;

	if (!discard(connection))
		return;
	got = recv(connection->fd, target->staging, STAGING_BYTES, MSG_DONTWAIT);
	if (got == 0 || (got < 0 && errno != EAGAIN))
		connection->dead = true;
	if (got > 0)
		consume(target, connection, target->staging, (size_t)got);
	else if (connection->arrival.active && !connection->arrival.data_left)
		consume(target, connection, target->staging, 0);
}

void connection_on_ready(struct target *target, struct connection *connection, uint32_t events)
{
	target->counters.passes++;
	if (connection->dead) {
		; /* another connection has reinstated the session */
	} else if (connection->pending) {
		if (events & (EPOLLERR | EPOLLHUP))
			connection->dead = true;
		output_flush(target, connection);
	} else {
		receive(target, connection);
		output_flush(target, connection);
	}
	if (connection->dead || (connection->leaving && !connection->pending))
		connection_close(target, connection);
}
