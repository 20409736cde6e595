/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A blocking Varlink client on a Unix socket, with timeouts. */
#pragma once

#include "base/fault.h"

struct client;
struct json_object;

/**
 * client_open - connect to the socket at @path.
 * @timeout_ms: limits connect() and every later send, as a hung daemon would block both; -1 waits
 *   indefinitely
 *
 * Returns 0 and sets *out, or a negative errno in @fault.
 */
int client_open(const char *path, int timeout_ms, struct client **out, struct fault *fault);

/** client_close - close the connection and free @client, which may be NULL. */
void client_close(struct client *client);

/**
 * client_send - send one method call.
 * @method: the full name, including the interface
 * @parameters: consumed; may be NULL
 */
int client_send(struct client *client, const char *method, struct json_object *parameters,
		bool more, struct fault *fault);

/**
 * client_receive - wait for the next reply, an object with "parameters", "error" and "continues".
 * @timeout_ms: -1 waits indefinitely
 *
 * If the daemon refuses the call at one of its limits, this function repeats the call on a new
 * connection. It returns the refusal after @timeout_ms or the timeout of client_open(), whichever is
 * longer.
 *
 * Returns 0 and sets *reply, which the caller releases with json_object_put(). Otherwise returns a
 * negative errno in @fault, including -ETIMEDOUT, -ECONNRESET (the daemon closed the connection)
 * and -EPROTO (the reply is not valid Varlink).
 */
int client_receive(struct client *client, int timeout_ms, struct json_object **reply,
		   struct fault *fault);
