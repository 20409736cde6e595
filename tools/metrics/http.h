/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A minimal HTTP server for scrapers, with one request per connection. Source: RFC 9112. */
#pragma once

#include <stddef.h>

#define HTTP_HEAD_MAX 8192 /* our own limit; scrapers send about 300 bytes */

/**
 * http_request_status - validate a request and return the HTTP status for it.
 * @head: the request line and headers; @length arbitrary bytes
 *
 * Returns 200 for GET or HEAD of /metrics, with any query string. Otherwise returns 400, 404 or
 * 405.
 */
int http_request_status(const char *head, size_t length);

/**
 * http_serve - respond to one request on a connected stream socket, without closing the socket.
 * @make_body: called only for a valid request; returns a string that this function frees, or NULL
 *   for status 503
 * @timeout_ms: applies to receiving the request, and again to sending the response
 *
 * Returns 0, also after an error response. Otherwise returns a negative errno, including
 * -ETIMEDOUT, and -ENOTCONN if the peer disconnected without sending a complete request.
 */
int http_serve(int connection, int timeout_ms, char *(*make_body)(void *owner), void *owner);
