/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>

#include "base/cleanup.h"
#include "pathd/cause.h"

#include "json.h"
#include "varlink-client.h"

#define REPLY_BYTES_MAX (256U << 20)
#define READ_STEP 65536
#define DEPTH_MAX 32

struct client {
	int fd;
	int timeout_ms; /* send timeout */
	char *bytes;
	size_t capacity;
	size_t length;
	size_t scanned;
};

static enum cause cause_of(int error)
{
	switch (error) {
	case ENOENT:
	case ECONNREFUSED:
		return CAUSE_NO_DAEMON;
	case EACCES:
	case EPERM:
		return CAUSE_NOT_IN_GROUP;
	default:
		return CAUSE_BAD_SOCKET;
	}
}

static int timeout_error(int timeout_ms, struct fault *fault)
{
	return fault_set_cause(fault, CAUSE_DAEMON_TIMEOUT, -ETIMEDOUT,
			       "pathd did not reply within %d s", timeout_ms / 1000);
}

/* SO_SNDTIMEO limits send(), and also connect() while the daemon's listen backlog is full. */
static void set_send_timeout(int fd, int timeout_ms)
{
	const struct timeval timeout = { .tv_sec = timeout_ms / 1000,
					 .tv_usec = timeout_ms % 1000 * 1000 };

	if (timeout_ms > 0)
		setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
}

int client_open(const char *path, int timeout_ms, struct client **out, struct fault *fault)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	cleanup(closep) int fd = -1;
	struct client *client;

	if (strlen(path) >= sizeof(address.sun_path))
		return fault_set_cause(fault, CAUSE_BAD_SOCKET, -ENAMETOOLONG,
				       "socket path %s is longer than %zu bytes", path,
				       sizeof(address.sun_path) - 1);
	strcpy(address.sun_path, path);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0)
		set_send_timeout(fd, timeout_ms);
	if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0) {
		if (errno == EAGAIN)
			return timeout_error(timeout_ms, fault);
		return fault_set_cause(fault, cause_of(errno), -errno,
				       "cannot connect to pathd at %s: %s", path, strerror(errno));
	}
	client = calloc(1, sizeof(*client));
	if (!client)
		return fault_set(fault, -ENOMEM, "out of memory");
	client->fd = take_fd(&fd);
	client->timeout_ms = timeout_ms;
	*out = client;
	return 0;
}

void client_close(struct client *client)
{
	if (!client)
		return;
	close(client->fd);
	free(client->bytes);
	free(client);
}

int client_send(struct client *client, const char *method, struct json_object *parameters,
		bool more, struct fault *fault)
{
	cleanup(json_putp) struct json_object *call = json_object_new_object();
	const char *text;
	size_t length;
	size_t sent = 0;

	json_object_object_add(call, "method", json_object_new_string(method));
	if (parameters)
		json_object_object_add(call, "parameters", parameters);
	if (more)
		json_object_object_add(call, "more", json_object_new_boolean(true));
	text = json_object_to_json_string_length(call, JSON_C_TO_STRING_PLAIN, &length);
	while (text && sent < length + 1) {
		const ssize_t count = send(client->fd, text + sent, length + 1 - sent,
					   MSG_NOSIGNAL);

		if (count < 0 && errno == EINTR)
			continue;
		/*
		 * A daemon that rejects the connection sends an error before closing it. Let the
		 * caller read that.
		 */
		if (count < 0 && errno == EPIPE)
			break;
		if (count < 0 && errno == EAGAIN)
			return timeout_error(client->timeout_ms, fault);
		if (count < 0)
			return fault_set_cause(fault, CAUSE_DAEMON_TIMEOUT, -errno,
					       "cannot send the request to pathd: %s",
					       strerror(errno));
		sent += (size_t)count;
	}
	return 0;
}

static int read_some(struct client *client, int timeout_ms, struct fault *fault)
{
	struct pollfd poller = { .fd = client->fd, .events = POLLIN };
	ssize_t count;
	int ready;

	if (client->capacity - client->length < READ_STEP) {
		char *bytes;

		if (client->capacity > REPLY_BYTES_MAX)
			return fault_set_cause(fault, CAUSE_DAEMON_TIMEOUT, -ENOMEM,
					       "the reply from pathd is too large");
		bytes = realloc(client->bytes, client->capacity * 2 + READ_STEP);
		if (!bytes)
			return fault_set(fault, -ENOMEM,
					 "cannot read the reply from pathd: out of memory");
		client->bytes = bytes;
		client->capacity = client->capacity * 2 + READ_STEP;
	}
	do
		ready = poll(&poller, 1, timeout_ms);
	while (ready < 0 && errno == EINTR);
	if (ready == 0)
		return timeout_error(timeout_ms, fault);
	count = recv(client->fd, client->bytes + client->length, client->capacity - client->length,
		     0);
	if (count == 0)
		return fault_set_cause(fault, CAUSE_DAEMON_TIMEOUT, -ECONNRESET,
				       "pathd closed the connection");
	if (count < 0 && errno != EINTR)
		return fault_set_cause(fault, CAUSE_DAEMON_TIMEOUT, -errno,
				       "cannot read the reply from pathd: %s", strerror(errno));
	client->length += count > 0 ? (size_t)count : 0;
	return 0;
}

static struct json_object *parse(const char *text, size_t length)
{
	struct json_tokener *tokener = json_tokener_new_ex(DEPTH_MAX);
	struct json_object *object = NULL;

	if (!tokener)
		return NULL;
	object = json_tokener_parse_ex(tokener, text, (int)length + 1);
	if (json_tokener_get_error(tokener) != json_tokener_success ||
	    !json_object_is_type(object, json_type_object)) {
		json_object_put(object);
		object = NULL;
	}
	json_tokener_free(tokener);
	return object;
}

int client_receive(struct client *client, int timeout_ms, struct json_object **reply,
		   struct fault *fault)
{
	char *end;
	size_t length;

	while (!(end = client->length > client->scanned
			       ? memchr(client->bytes + client->scanned, '\0',
					client->length - client->scanned)
			       : NULL)) {
		client->scanned = client->length;
		if (read_some(client, timeout_ms, fault) < 0)
			return fault->code;
	}
	length = (size_t)(end - client->bytes);
	*reply = parse(client->bytes, length);
	client->length -= length + 1;
	memmove(client->bytes, end + 1, client->length);
	client->scanned = 0;
	if (!*reply)
		return fault_set_cause(fault, CAUSE_DAEMON_TIMEOUT, -EPROTO,
				       "the reply from pathd is not a valid Varlink message");
	return 0;
}
