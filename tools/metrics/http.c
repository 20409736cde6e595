/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "http.h"

#include <errno.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/cleanup.h"

#include "deadline.h"

#define PATH "/metrics"

/* ---- the request ---- */

/* If @head starts with @word and a space, returns their combined length. Otherwise returns 0. */
static size_t begins_with(const char *head, size_t length, const char *word)
{
	const size_t size = strlen(word);

	return length > size && memcmp(head, word, size) == 0 && head[size] == ' ' ? size + 1 : 0;
}

int http_request_status(const char *head, size_t length)
{
	const char *end = memchr(head, '\r', length);
	const char *space = memchr(head, ' ', length);
	size_t method;

	if (!end || !space || space == head || space > end)
		return 400;
	method = begins_with(head, length, "GET");
	if (method == 0)
		method = begins_with(head, length, "HEAD");
	if (method == 0)
		return 405;
	head += method;
	length = (size_t)(end - head);
	if (!memmem(head, length, " HTTP/1.", 8))
		return 400;
	if (length <= strlen(PATH) || memcmp(head, PATH, strlen(PATH)) != 0)
		return 404;
	return head[strlen(PATH)] == ' ' || head[strlen(PATH)] == '?' ? 200 : 404;
}

/* ---- the connection ---- */

static int await(int connection, short events, int64_t until_ms)
{
	struct pollfd wait = { .fd = connection, .events = events };

	for (;;) {
		const int left_ms = deadline_left(until_ms);
		const int count = left_ms > 0 ? poll(&wait, 1, left_ms) : 0;

		if (count > 0)
			return 0;
		if (count == 0)
			return -ETIMEDOUT;
		if (errno != EINTR)
			return -errno;
	}
}

/*
 * Reads until the empty line. Returns the length read, HTTP_HEAD_MAX if the request is too long, or
 * a negative errno.
 */
static int read_head(int connection, int64_t until_ms, char head[HTTP_HEAD_MAX])
{
	size_t length = 0;

	while (length < HTTP_HEAD_MAX && !memmem(head, length, "\r\n\r\n", 4)) {
		const int code = await(connection, POLLIN, until_ms);
		ssize_t count;

		if (code < 0)
			return code;
		count = recv(connection, head + length, HTTP_HEAD_MAX - length, MSG_DONTWAIT);
		if (count == 0)
			return -ENOTCONN;
		if (count < 0 && errno != EINTR && errno != EAGAIN)
			return -errno;
		length += count > 0 ? (size_t)count : 0;
	}
	return (int)length;
}

static int send_text(int connection, const char *text, int64_t until_ms)
{
	size_t left = strlen(text);

	while (left > 0) {
		const int code = await(connection, POLLOUT, until_ms);
		ssize_t count;

		if (code < 0)
			return code;
		count = send(connection, text, left, MSG_DONTWAIT | MSG_NOSIGNAL);
		if (count < 0 && errno != EINTR && errno != EAGAIN)
			return -errno;
		text += count > 0 ? count : 0;
		left -= count > 0 ? (size_t)count : 0;
	}
	return 0;
}

/* ---- the response ---- */

static const char *reason_of(int status)
{
	switch (status) {
	case 200:
		return "OK";
	case 400:
		return "Bad Request";
	case 404:
		return "Not Found";
	case 405:
		return "Method Not Allowed";
	case 431:
		return "Request Header Fields Too Large";
	default:
		return "Service Unavailable";
	}
}

static int send_response(int connection, int status, const char *body, bool head_only,
			 int64_t until_ms)
{
	char head[300];
	int code;

	snprintf(head, sizeof(head),
		 "HTTP/1.1 %d %s\r\n"
		 "Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
		 "Content-Length: %zu\r\n"
		 "%sConnection: close\r\n\r\n",
		 status, reason_of(status), strlen(body),
		 status == 405 ? "Allow: GET, HEAD\r\n" : "");
	code = send_text(connection, head, until_ms);
	return code == 0 && !head_only ? send_text(connection, body, until_ms) : code;
}

int http_serve(int connection, int timeout_ms, char *(*make_body)(void *owner), void *owner)
{
	cleanup(freep) char *text = NULL;
	char head[HTTP_HEAD_MAX];
	const int length = read_head(connection, deadline_in(timeout_ms), head);
	int status;

	if (length < 0)
		return length;
	status = length < HTTP_HEAD_MAX ? http_request_status(head, (size_t)length) : 431;
	if (status == 200) {
		text = make_body(owner);
		status = text ? 200 : 503;
	}
	return send_response(connection, status, text ? text : "pathd's metrics are at " PATH "\n",
			     begins_with(head, (size_t)length, "HEAD") > 0,
			     deadline_in(timeout_ms));
}
