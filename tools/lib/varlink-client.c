/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <time.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/cause.h"

#include "json.h"
#include "varlink-client.h"

#define REPLY_BYTES_MAX (256U << 20)
#define READ_STEP 65536
#define DEPTH_MAX 32
#define RETRY_FIRST_MS 20
#define RETRY_MAX_MS 1000
#define REFUSAL_MS 1000 /* long enough for the daemon to refuse a repeated call */

struct client {
	struct sockaddr_un address;
	struct json_object *call; /* kept until its first reply, in case the daemon refuses it */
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

/* Replaces the client's connection, if it has one. */
static int connect_client(struct client *client, struct fault *fault)
{
	cleanup(closep) int fd = -1;

	closep(&client->fd);
	client->fd = -1;
	client->length = client->scanned = 0;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0)
		set_send_timeout(fd, client->timeout_ms);
	if (fd < 0 ||
	    connect(fd, (const struct sockaddr *)&client->address, sizeof(client->address)) < 0) {
		if (errno == EAGAIN)
			return timeout_error(client->timeout_ms, fault);
		return fault_set_cause(fault, cause_of(errno), -errno,
				       "cannot connect to pathd at %s: %s",
				       client->address.sun_path, strerror(errno));
	}
	client->fd = take_fd(&fd);
	return 0;
}

int client_open(const char *path, int timeout_ms, struct client **out, struct fault *fault)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct client *client;
	int result;

	if (strlen(path) >= sizeof(address.sun_path))
		return fault_set_cause(fault, CAUSE_BAD_SOCKET, -ENAMETOOLONG,
				       "socket path %s is longer than %zu bytes", path,
				       sizeof(address.sun_path) - 1);
	strcpy(address.sun_path, path);
	client = calloc(1, sizeof(*client));
	if (!client)
		return fault_set(fault, -ENOMEM, "out of memory");
	*client = (struct client){ .address = address, .fd = -1, .timeout_ms = timeout_ms };
	result = connect_client(client, fault);
	if (result < 0) {
		free(client);
		return result;
	}
	*out = client;
	return 0;
}

void client_close(struct client *client)
{
	if (!client)
		return;
	closep(&client->fd);
	json_object_put(client->call);
	free(client->bytes);
	free(client);
}

static int send_call(struct client *client, struct fault *fault)
{
	size_t length, sent = 0;
	const char *text = json_object_to_json_string_length(client->call, JSON_C_TO_STRING_PLAIN,
							     &length);

	while (text && sent < length + 1) {
		const ssize_t count = send(client->fd, text + sent, length + 1 - sent,
					   MSG_NOSIGNAL);

		if (count < 0 && errno == EINTR)
			continue;
		/*
		 * A daemon that rejects the connection sends an error before closing it. Let the
		 * caller read that.
		 */
		if (count < 0 && (errno == EPIPE || errno == ECONNRESET))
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

int client_send(struct client *client, const char *method, struct json_object *parameters,
		bool more, struct fault *fault)
{
	struct json_object *call = json_object_new_object();

	json_object_object_add(call, "method", json_object_new_string(method));
	if (parameters)
		json_object_object_add(call, "parameters", parameters);
	if (more)
		json_object_object_add(call, "more", json_object_new_boolean(true));
	json_object_put(client->call);
	client->call = call;
	return send_call(client, fault);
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

static int receive_reply(struct client *client, int timeout_ms, struct json_object **reply,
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

/* The daemon reports these causes only for a call that it has not executed. */
static bool is_refusal(struct json_object *reply)
{
	const char *cause = text_of(member_of(reply, "parameters"), "cause");

	return has(reply, "error") && (strcmp(cause, "too-many-connections") == 0 ||
				       strcmp(cause, "too-many-subscribers") == 0);
}

/*
 * These parameters only save work. After an upgrade, the daemon keeps running until its restart is
 * safe, and may not know them yet. Returns whether @reply rejects one, which is then removed.
 */
static bool drop_rejected_hint(struct json_object *call, struct json_object *reply)
{
	struct json_object *parameters = member_of(call, "parameters");
	const char *name = text_of(member_of(reply, "parameters"), "parameter");
	const bool is_hint = strcmp(name, "members") == 0 || strcmp(name, "map_only") == 0 ||
			     (strcmp(name, "map") == 0 &&
			      strcmp(text_of(call, "method"), "org.pathd.ListMaps") == 0);

	if (!is_hint || !has(reply, "error") || !has(parameters, name))
		return false;
	json_object_object_del(parameters, name);
	return true;
}

static int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int client_receive(struct client *client, int timeout_ms, struct json_object **reply,
		   struct fault *fault)
{
	const int retry_ms = MAX_OF(timeout_ms, client->timeout_ms);
	const int64_t begun_ms = now_ms();
	int delay_ms = RETRY_FIRST_MS, left_ms = timeout_ms;

	while (receive_reply(client, left_ms, reply, fault) == 0) {
		const int64_t elapsed_ms = now_ms() + delay_ms - begun_ms;

		if (drop_rejected_hint(client->call, *reply)) {
			json_object_put(take(*reply));
			if (connect_client(client, fault) < 0 || send_call(client, fault) < 0)
				break;
			continue;
		}
		if (!client->call || !is_refusal(*reply) ||
		    (retry_ms >= 0 && elapsed_ms > retry_ms)) {
			json_object_put(take(client->call));
			return 0;
		}
		json_object_put(take(*reply));
		poll(NULL, 0, delay_ms);
		delay_ms = MIN_OF(delay_ms * 2, RETRY_MAX_MS);
		if (timeout_ms >= 0)
			left_ms = (int)MAX_OF(timeout_ms - elapsed_ms, (int64_t)REFUSAL_MS);
		if (connect_client(client, fault) < 0 || send_call(client, fault) < 0) {
			/* A caller could take -ETIMEDOUT to mean that the daemon has the call. */
			if (fault->code == -ETIMEDOUT)
				fault->code = -EAGAIN;
			break;
		}
	}
	return fault->code;
}
