/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * multipathd's protocol on a stream socket. In both directions, a message is a size_t in host byte
 * order, followed by that many bytes of text, including the terminating NUL.
 * Source: libmpathcmd of multipath-tools, whose programs can also connect to this service.
 */
#pragma once

#include <stddef.h>

#include "base/fault.h"

/** An abstract socket name. The '@' stands for the leading NUL. */
#define WIRE_SOCKET "@/org/kernel/linux/storage/multipathd"
/** multipath-tools 0.12 and later also use this socket, for containers. */
#define WIRE_SOCKET_FILE "/run/multipathd.socket"
#define WIRE_COMMAND_MAX 4096      /* our own limit; multipathd's is 512 */
#define WIRE_REPLY_MAX (32U << 20) /* the same as multipathd's limit */

/** wire_test_socket - return $MULTIPATHD_SOCKET, which replaces both sockets in tests, or NULL. */
const char *wire_test_socket(void);

/**
 * wire_connect - connect to the process that serves multipathd's socket on this host.
 *
 * Returns the connected socket, or a negative errno in @fault.
 */
int wire_connect(struct fault *fault);

/**
 * wire_listen - listen on @name, which is WIRE_SOCKET or a path. An existing file is replaced.
 *
 * Returns the socket, or a negative errno in @fault: -EADDRINUSE if another process listens on
 * the abstract name.
 */
int wire_listen(const char *name, struct fault *fault);

/** wire_send - send one message. Blocks. Returns 0 or a negative errno. */
int wire_send(int connection, const char *text);

/**
 * wire_receive - receive one message of at most @max bytes, including the NUL.
 *
 * Returns 0 and sets *text, which the caller frees. Otherwise returns a negative errno, including
 * -ENOTCONN (the peer disconnected) and -EPROTO (an invalid or truncated message).
 */
int wire_receive(int connection, size_t max, char **text);
