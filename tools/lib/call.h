/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A method call to the daemon. Each call in flight needs its own connection, because the daemon
 * handles the calls of one connection in sequence.
 */
#pragma once

#include "base/fault.h"

/* The packages do not restart the daemon if that would interrupt I/O, or if its start would fail. */
#define PATHD_TOO_OLD \
	"the running pathd is older than this program; restart it to complete the upgrade"

struct client;
struct json_object;

/** Starts zeroed. The caller may set the first two members. Release it with pathd_call_free(). */
struct pathd_call {
	struct client *client; /* owned; NULL: pathd_call_start() connects */
	bool more;             /* request a stream of replies */
	/* the whole Varlink reply, which may be an error; NULL if none has arrived */
	struct json_object *message;
	struct json_object *reply; /* the parameters of a successful reply, or NULL */
	struct fault fault;        /* from the connection or the daemon; ->code is 0 on success */
};

#define PATHD_DEFAULT_SOCKET "/run/pathd/pathd.sock"

/** Return the path of the daemon's socket: $PATHD_SOCKET, or PATHD_DEFAULT_SOCKET. */
const char *pathd_socket(void);

/**
 * pathd_call_start - send a call without waiting for the reply. An error is kept in call->fault.
 * @method: the name without the interface, if that is org.pathd
 * @parameters: consumed; may be NULL
 * @timeout_ms: for connecting and sending
 */
void pathd_call_start(struct pathd_call *call, const char *socket, const char *method,
		      struct json_object *parameters, int timeout_ms);

/**
 * pathd_call_wait - wait for the reply or an error, unless the call already has one.
 *
 * Returns false on timeout; the call then stays pending.
 */
bool pathd_call_wait(struct pathd_call *call, int timeout_ms);

/**
 * pathd_call_finish - wait for the reply or an error, unless the call already has one. A timeout
 * fails the call. Returns 0, or the negative errno in call->fault.
 * @timeout_ms: -1 waits indefinitely
 */
int pathd_call_finish(struct pathd_call *call, int timeout_ms);

/** pathd_call_next - release a reply of a stream. Returns whether there is another to wait for. */
bool pathd_call_next(struct pathd_call *call);

/**
 * pathd_call_on - start and finish a call on a connection that the caller keeps between calls.
 * @client: the connection, or NULL to connect. If no reply arrives, it is set to NULL and closed with
 *   @call, so that a late reply is not mistaken for the reply to the next call.
 *
 * Returns call->fault.code.
 */
int pathd_call_on(struct pathd_call *call, struct client **client, const char *socket,
		  const char *method, struct json_object *parameters, int timeout_ms);

/** pathd_call_free - release the reply and disconnect, which does not cancel a pending call. */
void pathd_call_free(struct pathd_call *call); /* also usable with cleanup() */

/**
 * pathd_call - connect to the daemon, call one method and disconnect.
 *
 * Returns 0 and sets *reply, which the caller releases with json_object_put(). Otherwise returns a
 * negative errno in @fault, from the daemon's reply or from the connection.
 */
int pathd_call(const char *socket, const char *method, struct json_object *parameters,
	       int timeout_ms, struct json_object **reply, struct fault *fault);

/** Returns whether the daemon has rejected a call because it lacks the method or a parameter. */
bool pathd_is_too_old(const char *error, struct json_object *parameters);
