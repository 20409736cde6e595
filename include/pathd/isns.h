/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The iSNS client functions that an initiator needs, as state machines without socket or clock.
 *
 * A query (struct isns_query) is one connection to a server. It makes sure that this node is
 * registered, which also renews the registration, and fetches the targets that the node may see. A
 * listener handles one connection that the server opens to send state change notifications (SCN).
 *
 * Both are driven through a struct isns_wire: send the bytes from isns_wire_output(), read up to
 * isns_wire_want() bytes, and pass them to isns_query_receive() or isns_listener_receive().
 *
 * Source: RFC 4171, 5.1 (PDU), 5.6.5 (requests), 5.7.5 (responses), 6 (attributes).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/iscsi-name.h"

struct fault;
struct iscsi_discovery;

#define ISNS_PORT_DEFAULT 3205
#define ISNS_RESPONSE_BYTES_MAX (4U << 20) /* our limit: bytes per message in a query */
#define ISNS_REQUEST_BYTES_MAX (64U << 10) /* our limit: bytes per message to a listener */
#define ISNS_PDUS_MAX 8192                 /* our limit: PDUs per message */
#define ISNS_TARGETS_MAX 16384             /* our limit: targets per server */
#define ISNS_PORTALS_MAX 64                /* our limit: portals per target; the rest are ignored */
#define ISNS_NODES_MAX 65536               /* our limit: nodes of any type listed with DevGetNext */
#define ISNS_SERVER_REQUESTS_MAX 65536     /* our limit: server requests per connection */

/**
 * isns_address_parse - parse the `host[:port]` of an iSNS server. The default port is 3205.
 *
 * Returns 0, or -EINVAL with the reason in @fault and @out unchanged. A portal group tag is
 * invalid.
 */
int isns_address_parse(const char *text, struct iscsi_address *out, struct fault *fault);

/* ---- connection I/O ---- */

struct isns_wire;

/**
 * Get the bytes to send; *length is 0 if there are none. They remain valid until the next call that
 * changes the query or listener.
 */
void isns_wire_output(const struct isns_wire *wire, const uint8_t **bytes, size_t *length);

/** Report that @length bytes of the output were written to the socket. */
void isns_wire_sent(struct isns_wire *wire, size_t length);

/** Return the maximum number of bytes to read next, or 0 while output is pending. */
size_t isns_wire_want(const struct isns_wire *wire);

/** Return true if the server has sent an SCN since the last call. */
bool isns_wire_take_scn(struct isns_wire *wire);

/* ---- listener: needs only a struct isns_wire ---- */

/** _new() returns NULL if out of memory. _free() accepts NULL. */
struct isns_wire *isns_listener_new(void);
void isns_listener_free(struct isns_wire *wire);

/**
 * isns_listener_receive - process 1 .. isns_wire_want() received bytes and reply to requests.
 *
 * Returns 0, or -EPROTO, -EPROTONOSUPPORT, -EFBIG or -ENOMEM in @fault. After an error, the caller
 * must close the connection.
 */
int isns_listener_receive(struct isns_wire *wire, const uint8_t *bytes, size_t length,
			  struct fault *fault);

/* ---- query ---- */

struct isns_query_config {
	char name[ISCSI_NAME_SIZE]; /* this node's name, also its entity identifier */
	uint8_t address[16];        /* listener address; IPv4 as ::ffff:a.b.c.d */
	uint16_t port;              /* listener TCP port; 0: register without a portal */
	bool registered;            /* the previous query registered these values */
	bool deregister;            /* only deregister the node */
};

/** The results of a query, other than the target list. */
struct isns_query_summary {
	bool was_unknown; /* the server did not know this node, and may have lost targets too */
	bool registered;
	bool scn_registered;      /* the server will send SCNs */
	bool partial;             /* the target list may be incomplete */
	uint32_t period_s;        /* registration period; 0: unlimited or not reported */
	uint64_t fingerprint;     /* hash of the list, to detect changes */
	char register_error[120]; /* why node or SCN registration failed; "" if neither did */
};

enum isns_query_action {
	ISNS_QUERY_WAIT,   /* continue sending and receiving */
	ISNS_QUERY_SEND,   /* response received, next request queued: restart the timeout */
	ISNS_QUERY_FINISH, /* close the socket */
};

struct isns_query;

/**
 * Create a query, with its first request ready to send. @config is copied. Returns NULL if out of
 * memory. isns_query_free() accepts NULL.
 */
struct isns_query *isns_query_new(const struct isns_query_config *config);
void isns_query_free(struct isns_query *query);

/** Return the query's connection state. It is valid until the query is freed. */
struct isns_wire *isns_query_wire(struct isns_query *query);

/**
 * isns_query_receive - process 1 .. isns_wire_want() received bytes.
 *
 * Do not call it after ISNS_QUERY_FINISH or an error.
 *
 * Returns an isns_query_action, or the negative errno recorded in @fault:
 *   -EPROTO           the response violates RFC 4171
 *   -EPROTONOSUPPORT  the server uses another protocol version
 *   -EACCES           the server denies this node access
 *   -EREMOTEIO        the server reported another error
 *   -EFBIG            a limit was exceeded
 *   -ENOMEM           out of memory
 */
int isns_query_receive(struct isns_query *query, const uint8_t *bytes, size_t length,
		       struct fault *fault);

/** Return the results so far. They are valid until the query is freed. */
const struct isns_query_summary *isns_query_summary(const struct isns_query *query);

/**
 * isns_query_take_targets - return the target list in the form of a SendTargets result (see
 * iscsi-discovery.h).
 *
 * Call it once, after ISNS_QUERY_FINISH. The caller frees the list. Returns NULL if the query only
 * deregistered the node.
 */
struct iscsi_discovery *isns_query_take_targets(struct isns_query *query);
