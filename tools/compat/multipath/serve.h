/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The service that handles connections to multipathd's sockets. */
#pragma once

#include "base/fault.h"

/**
 * serve - accept and handle connections until SIGTERM or SIGINT arrives.
 *
 * Listens on the sockets passed by the service manager or, if there are none, on WIRE_SOCKET, and
 * in both cases also on WIRE_SOCKET_FILE. Each connection has its own thread, so a client that
 * waits for a busy map does not block the others. Returns 0, or a negative errno in @fault.
 */
int serve(struct fault *fault);
