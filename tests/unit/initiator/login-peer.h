/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Scripted target for the login and discovery tests. It records the requests that it receives. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "pathd/iscsi-login.h"
#include "pathd/iscsi-pdu.h"

#define PEER_REPLIES_MAX 20
#define PEER_TEXT_MAX 8192

/** One Login Response. An entry with text NULL and status 0 terminates a script. */
struct peer_reply {
	uint8_t flags; /* byte 1: T, C, CSG, NSG */
	uint16_t status;
	const char *text;
	size_t size;    /* including the last NUL */
	uint8_t damage; /* offset of a header byte to invert; 0: none */
};

#define PART(bytes, count) .text = (bytes), .size = (count)
#define TEXT_OF(string) PART(string, sizeof(string))
#define NO_TEXT PART("", 0)
#define STAY(stage, ...)                           \
	{                                          \
		.flags = (stage) << 2, __VA_ARGS__ \
	}
#define MOVE(stage, next, ...)                                     \
	{                                                          \
		.flags = 0x80 | (stage) << 2 | (next), __VA_ARGS__ \
	}
#define MORE(stage, ...)                                  \
	{                                                 \
		.flags = 0x40 | (stage) << 2, __VA_ARGS__ \
	}
#define REFUSE(code, ...)                     \
	{                                     \
		.status = (code), __VA_ARGS__ \
	}

/** One PDU that the initiator sent. */
struct peer_request {
	uint8_t bhs[ISCSI_BHS_BYTES];
	size_t size;
	char text[PEER_TEXT_MAX + 1];
};

struct peer {
	struct peer_request requests[PEER_REPLIES_MAX];
	size_t count;
	size_t piece; /* maximum bytes transferred per call */
};

/** Read the initiator's next request in chunks of ->piece bytes. Returns false if there is none. */
static inline bool peer_take(struct peer *peer, struct iscsi_login *login)
{
	struct peer_request *request = &peer->requests[peer->count];
	uint8_t pdu[ISCSI_BHS_BYTES + PEER_TEXT_MAX];
	size_t done = 0;
	size_t length;
	const uint8_t *bytes;

	for (;;) {
		iscsi_login_output(login, &bytes, &length);
		if (length == 0)
			break;
		if (length > peer->piece)
			length = peer->piece;
		memcpy(pdu + done, bytes, length);
		done += length;
		iscsi_login_sent(login, length);
	}
	if (done == 0)
		return false;
	memcpy(request->bhs, pdu, sizeof(request->bhs));
	request->size = get_be24(pdu + 5);
	memcpy(request->text, pdu + ISCSI_BHS_BYTES, request->size);
	request->text[request->size] = '\0';
	peer->count++;
	return true;
}

/** Return the value of @key in @request, or NULL if it is missing. */
static inline const char *peer_value(const struct peer_request *request, const char *key)
{
	const size_t length = strlen(key);

	for (size_t at = 0; at < request->size; at += strlen(request->text + at) + 1)
		if (strncmp(request->text + at, key, length) == 0 &&
		    request->text[at + length] == '=')
			return request->text + at + length + 1;
	return NULL;
}

/** Deliver one response in chunks, and return the result of the last iscsi_login_receive(). */
static inline int peer_reply(struct peer *peer, struct iscsi_login *login,
			     const struct peer_reply *reply, uint64_t now_ms, struct fault *fault)
{
	static uint8_t pdu[ISCSI_BHS_BYTES + PEER_TEXT_MAX + 4];
	const uint8_t *request = peer->requests[peer->count - 1].bhs;
	const size_t total = ISCSI_BHS_BYTES + reply->size + pad4((uint32_t)reply->size);
	size_t done = 0;
	int result = ISCSI_LOGIN_WAIT;

	memset(pdu, 0, sizeof(pdu));
	pdu[0] = ISCSI_OPCODE_LOGIN_RESPONSE;
	pdu[1] = reply->flags;
	put_be24(pdu + 5, (uint32_t)reply->size);
	memcpy(pdu + 8, request + 8, 6);   /* ISID */
	memcpy(pdu + 16, request + 16, 4); /* ITT */
	put_be16(pdu + 14, get_be16(request + 14));
	if ((reply->flags & 0x83) == 0x83 && get_be16(request + 14) == 0)
		put_be16(pdu + 14, 0x1234);                /* TSIH */
	put_be32(pdu + 24, (uint32_t)(100 + peer->count)); /* StatSN */
	put_be32(pdu + 28, get_be32(request + 24));        /* ExpCmdSN */
	put_be32(pdu + 32, get_be32(request + 24) + 31);   /* MaxCmdSN */
	put_be16(pdu + 36, reply->status);
	memcpy(pdu + ISCSI_BHS_BYTES, reply->text, reply->size);
	if (reply->damage)
		pdu[reply->damage] = (uint8_t)~pdu[reply->damage];
	while (done < total && result == ISCSI_LOGIN_WAIT && iscsi_login_want(login) > 0) {
		size_t length = MIN_OF(iscsi_login_want(login), peer->piece);

		length = MIN_OF(length, total - done);
		result = iscsi_login_receive(login, pdu + done, length, now_ms, fault);
		done += length;
	}
	return result;
}

/** Start a login and play @replies until the script or the login ends. Returns the last result. */
static inline int peer_run(struct peer *peer, struct iscsi_login *login,
			   const struct iscsi_login_config *config,
			   const struct peer_reply *replies, struct fault *fault)
{
	int result = iscsi_login_start(login, config, 1000, fault);

	for (size_t i = 0; result == ISCSI_LOGIN_SEND && i < PEER_REPLIES_MAX; i++) {
		if (!peer_take(peer, login))
			break;
		if (!replies[i].text && !replies[i].status)
			break;
		result = peer_reply(peer, login, &replies[i], 1000, fault);
	}
	return result;
}
