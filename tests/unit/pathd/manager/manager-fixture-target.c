/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The fixture's iSCSI target. It supports login without negotiation, SendTargets, reads and Logout. */
#include "manager-fixture-internal.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "base/list.h"

#define BHS_BYTES 48
#define DATA_MAX 8192

enum {
	NOP_OUT = 0x00,
	SCSI_COMMAND = 0x01,
	LOGIN_REQUEST = 0x03,
	TEXT_REQUEST = 0x04,
	LOGOUT_REQUEST = 0x06,
};

struct fixture_connection {
	struct list node;
	struct fixture_portal *portal;
	int fd;
	sd_event_source *io;
	uint8_t bytes[BHS_BYTES + DATA_MAX];
	size_t length;
	uint32_t stat_sn;
	bool full_feature;
	uint8_t isid[6];
};

static void close_connection(struct fixture_connection *connection)
{
	list_remove(&connection->node);
	sd_event_source_disable_unref(connection->io);
	close(connection->fd);
	free(connection);
}

static void send_response(struct fixture_connection *connection, uint8_t *bhs, const char *text,
			  size_t text_length)
{
	uint8_t pdu[BHS_BYTES + DATA_MAX + 4] = { 0 };
	size_t length = BHS_BYTES + pad4((uint32_t)text_length);
	ssize_t sent;

	put_be24(bhs + 5, (uint32_t)text_length);
	put_be32(bhs + 24, connection->stat_sn++);
	put_be32(bhs + 28, get_be32(connection->bytes + 24) + 1);
	put_be32(bhs + 32, get_be32(connection->bytes + 24) + 32);
	memcpy(pdu, bhs, BHS_BYTES);
	memcpy(pdu + BHS_BYTES, text, text_length);
	length += text_length;
	sent = send(connection->fd, pdu, length, MSG_NOSIGNAL);
	/* The initiator may have timed out and closed the connection. */
	if (sent >= 0 || (errno != EPIPE && errno != ECONNRESET))
		assert_int_equal(sent, length);
}

static bool has_key(const struct fixture_connection *connection, const char *pair)
{
	const uint32_t length = get_be24(connection->bytes + 5);

	return memmem(connection->bytes + BHS_BYTES, length, pair, strlen(pair)) != NULL;
}

static size_t add_text(char *out, size_t at, const char *text)
{
	memcpy(out + at, text, strlen(text) + 1);
	return at + strlen(text) + 1;
}

static bool has_other_value(const struct fixture_connection *connection, const char *key,
			    const char *value)
{
	char pair[256];

	if (!value || !has_key(connection, key))
		return false;
	snprintf(pair, sizeof(pair), "%s%s", key, value);
	return !has_key(connection, pair);
}

static bool is_unauthorized(const struct fixture_connection *connection)
{
	return (connection->portal->only_md5 && has_key(connection, "CHAP_A=") &&
		!has_key(connection, "CHAP_A=5")) ||
	       (connection->portal->user && has_key(connection, "AuthMethod=None") &&
		has_key(connection, "SessionType=Normal")) ||
	       has_other_value(connection, "CHAP_N=", connection->portal->user) ||
	       has_other_value(connection, "InitiatorName=", connection->portal->initiator);
}

static void reinstate(struct fixture_connection *connection)
{
	const struct fixture_portal *own = connection->portal;
	struct fixture_connection *old, *next;

	memcpy(connection->isid, connection->bytes + 8, 6);
	for (size_t i = 0; i < FIXTURE_PORTALS; i++) {
		struct fixture_portal *portal = &own->fixture->portals[i];

		if (portal->gateway != own->gateway || portal->tag != own->tag)
			continue;
		list_for_each_safe(old, next, &portal->connections, node)
			if (old != connection && old->full_feature &&
			    memcmp(old->isid, connection->isid, 6) == 0)
				close_connection(old);
	}
}

static void on_login(struct fixture_connection *connection)
{
	struct fixture_portal *portal = connection->portal;
	const uint8_t *request = connection->bytes;
	uint8_t bhs[BHS_BYTES] = { 0x23 };
	char text[1024];
	size_t length = 0;

	bhs[1] = request[1] & 0x8f; /* accept the requested stage transition */
	memcpy(bhs + 8, request + 8, 6);
	put_be16(bhs + 14, 1);
	memcpy(bhs + 16, request + 16, 4);
	if (portal->open_discovery && has_key(connection, "SessionType=Discovery") &&
	    has_key(connection, "AuthMethod="))
		length = add_text(text, length, "AuthMethod=None");
	else if (has_key(connection, "AuthMethod=CHAP"))
		length = add_text(text, length, "AuthMethod=CHAP");
	else if (has_key(connection, "AuthMethod="))
		length = add_text(text, length, "AuthMethod=None");
	if (has_key(connection, "CHAP_A=")) { /* any CHAP response is accepted */
		length = add_text(text, length, "CHAP_A=5");
		length = add_text(text, length, "CHAP_I=1");
		length = add_text(text, length, "CHAP_C=0x000102030405060708090a0b0c0d0e0f");
	}
	if (has_key(connection, "InitiatorName="))
		length += 1 +
			  (size_t)sprintf(text + length, "TargetPortalGroupTag=%u", portal->tag);
	if (portal->behavior == FIXTURE_DENIES || portal->behavior == FIXTURE_FAILS) {
		bhs[1] = 0;
		put_be16(bhs + 36, portal->behavior == FIXTURE_DENIES ? 0x0202 : 0x0301);
		send_response(connection, bhs, text, 0);
		return;
	}
	if (has_other_value(connection, "TargetName=", portal->fixture->spelling)) {
		bhs[1] = 0;
		put_be16(bhs + 36, 0x0203);
		send_response(connection, bhs, text, 0);
		return;
	}
	if (is_unauthorized(connection)) {
		portal->foreign_count++;
		if (portal->hangs_up) {
			close_connection(connection);
			return;
		}
		bhs[1] = 0;
		put_be16(bhs + 36, 0x0201);
		send_response(connection, bhs, text, 0);
		return;
	}
	if (portal->behavior == FIXTURE_MOVED || portal->behavior == FIXTURE_MOVED_PERMANENTLY) {
		const struct fixture *fixture = portal->fixture;
		const size_t next = (size_t)(portal - fixture->portals + 1) % FIXTURE_PORTALS;

		bhs[1] = 0;
		put_be16(bhs + 36, portal->behavior == FIXTURE_MOVED ? 0x0101 : 0x0102);
		length = (size_t)snprintf(text, sizeof(text), "TargetAddress=127.0.0.1:%u",
					  fixture->portals[next].port) +
			 1;
		send_response(connection, bhs, text, length);
		return;
	}
	if (!has_key(connection, "SessionType=Discovery") &&
	    has_key(connection, "InitiatorName=")) {
		portal->logins++;
		memcpy(portal->last_isid, request + 8, 6);
		fixture_check_isid(portal->fixture, request + 8);
	}
	if (has_key(connection, "SessionType=Discovery"))
		memcpy(portal->discovery_isid, request + 8, 6);
	portal->digest_requested |= has_key(connection, "DataDigest=CRC32C,None");
	portal->digest_required |= has_key(connection, "DataDigest=CRC32C");
	connection->full_feature = (bhs[1] & 0x83) == 0x83;
	if (connection->full_feature && portal->fixture->reinstates)
		reinstate(connection);
	send_response(connection, bhs, text, length);
	if (connection->full_feature && portal->closes_sessions)
		close_connection(connection);
}

static void on_text(struct fixture_connection *connection)
{
	const struct fixture *fixture = connection->portal->fixture;
	uint8_t bhs[BHS_BYTES] = { 0x24, 0x80 };
	char text[1024] = "TargetName=";
	size_t length = add_text(text, strlen(text),
				 fixture->spelling ? fixture->spelling : FIXTURE_TARGET);

	for (unsigned int i = 0; i < fixture->portals_listed; i++) {
		char line[80], own[32];
		const char *address = fixture->portals[i].listed_as
					      ?: fixture_portal_name(fixture, i, own);

		snprintf(line, sizeof(line), "TargetAddress=%s,%u", address,
			 fixture->portals[i].tag);
		if (*address)
			length = add_text(text, length, line);
	}
	connection->portal->discoveries++;
	memcpy(bhs + 16, connection->bytes + 16, 4);
	put_be32(bhs + 20, 0xffffffff);
	send_response(connection, bhs, text, length);
}

static void on_logout(struct fixture_connection *connection)
{
	uint8_t bhs[BHS_BYTES] = { 0x26, 0x80 };

	memcpy(bhs + 16, connection->bytes + 16, 4);
	send_response(connection, bhs, "", 0);
}

static void on_ping(struct fixture_connection *connection)
{
	uint8_t bhs[BHS_BYTES] = { 0x20, 0x80 };

	memcpy(bhs + 16, connection->bytes + 16, 4);
	put_be32(bhs + 20, 0xffffffff);
	/* The NOP-Out is immediate and does not advance CmdSN. */
	put_be32(connection->bytes + 24, get_be32(connection->bytes + 24) - 1);
	send_response(connection, bhs, "", 0);
}

/* Return as many zero bytes as the command expects. */
static void on_command(struct fixture_connection *connection)
{
	const uint8_t *request = connection->bytes;
	const uint8_t status = connection->portal->status;
	const uint32_t expected = status == SCSI_GOOD ? get_be32(request + 20) : 0;
	const bool ordered = (request[1] & 0x07) == 2;
	uint8_t bhs[BHS_BYTES] = { 0x25, 0x81 }; /* final Data-In with status */
	static const char zeroes[4096];

	connection->portal->ordered += ordered;
	if (ordered && connection->portal->fixture->luns[get_be16(request + 8)].stuck)
		return;
	if (expected == 0) { /* SCSI Response without data */
		bhs[0] = 0x21;
		bhs[1] = 0x80;
		bhs[3] = status;
	}
	memcpy(bhs + 16, request + 16, 4);
	put_be32(bhs + 20, expected == 0 ? 0 : 0xffffffff);
	assert_true(expected <= sizeof(zeroes));
	send_response(connection, bhs, zeroes, expected);
}

static void on_pdu(struct fixture_connection *connection)
{
	switch (connection->bytes[0] & 0x3f) {
	case NOP_OUT:
		on_ping(connection);
		break;
	case SCSI_COMMAND:
		on_command(connection);
		break;
	case LOGIN_REQUEST:
		on_login(connection);
		break;
	case TEXT_REQUEST:
		on_text(connection);
		break;
	case LOGOUT_REQUEST:
		on_logout(connection);
		break;
	default:
		fail_msg("the target received unexpected opcode 0x%02x",
			 connection->bytes[0] & 0x3f);
	}
}

static int on_io(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct fixture_connection *connection = owner;
	size_t want = BHS_BYTES;
	ssize_t got;

	if (connection->length >= BHS_BYTES)
		want += get_be24(connection->bytes + 5) + pad4(get_be24(connection->bytes + 5));
	got = recv(fd, connection->bytes + connection->length, want - connection->length,
		   MSG_DONTWAIT);
	if (got < 0 && errno == EAGAIN)
		return 0;
	if (got <= 0) {
		close_connection(connection);
		return 0;
	}
	connection->length += (size_t)got;
	if (connection->length < BHS_BYTES ||
	    connection->length < BHS_BYTES + get_be24(connection->bytes + 5) +
					 pad4(get_be24(connection->bytes + 5)))
		return 0;
	connection->length = 0;
	if (connection->portal->behavior != FIXTURE_PORTAL_UNRESPONSIVE)
		on_pdu(connection);
	return 0;
}

static int on_accept(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct fixture_portal *portal = owner;
	struct fixture_connection *connection;
	const int accepted = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (accepted < 0)
		return 0;
	if (portal->behavior == FIXTURE_REFUSES) {
		portal->refusals++;
		close(accepted);
		return 0;
	}
	connection = calloc(1, sizeof(*connection));
	assert_non_null(connection);
	connection->portal = portal;
	connection->fd = accepted;
	list_append(&portal->connections, &connection->node);
	assert_true(sd_event_add_io(portal->fixture->event, &connection->io, accepted, EPOLLIN,
				    on_io, connection) >= 0);
	return 0;
}

void fixture_portal_open(struct fixture *fixture, struct fixture_portal *portal)
{
	struct sockaddr_in address = {
		.sin_family = AF_INET,
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK),
	};
	socklen_t length = sizeof(address);

	portal->fixture = fixture;
	portal->tag = 1;
	list_init(&portal->connections);
	portal->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	assert_true(portal->fd >= 0);
	/* Accepted sockets inherit this. Nagle's algorithm would delay a response in real time. */
	assert_int_equal(setsockopt(portal->fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)),
			 0);
	assert_int_equal(bind(portal->fd, (struct sockaddr *)&address, length), 0);
	assert_int_equal(listen(portal->fd, 64), 0);
	assert_int_equal(getsockname(portal->fd, (struct sockaddr *)&address, &length), 0);
	portal->port = ntohs(address.sin_port);
	assert_true(sd_event_add_io(fixture->event, NULL, portal->fd, EPOLLIN, on_accept, portal) >=
		    0);
}

void fixture_portal_disconnect(struct fixture_portal *portal)
{
	while (!list_empty(&portal->connections))
		close_connection(list_first(&portal->connections, struct fixture_connection, node));
}

void fixture_portal_close(struct fixture_portal *portal)
{
	fixture_portal_disconnect(portal);
	close(portal->fd);
}
