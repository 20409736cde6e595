/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <json-c/json_pointer.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include <cmocka.h>

#include "control/control.h"
#include "config/config.h"

#include "control-fixture.h"
#include "control/interface.h"
#include "control/varlink-idl.h"

int fixture_setup(void **state)
{
	struct fixture *fixture = calloc(1, sizeof(*fixture));
	struct fault fault = { 0 };

	strcpy(fixture->directory, "/tmp/pathd-control-XXXXXX");
	assert_non_null(mkdtemp(fixture->directory));
	assert_true(sd_event_new(&fixture->event) >= 0);
	fixture->manager.portals = 2;
	fixture->manager.sessions = 2;
	fixture->manager.ids = (struct manager_node_ids){ MANAGER_IDS_STORED, 0xaabbccccbbaa, 1 };
	fixture->config = config_new();
	snprintf(fixture->config->daemon.run_dir, sizeof(fixture->config->daemon.run_dir), "%s",
		 fixture->directory);
	fixture->config->daemon.control_group[0] = '\0';
	assert_int_equal(control_open(fixture->event, &fixture->manager, fixture->config,
				      &fixture->control, &fault),
			 0);
	assert_int_equal(idl_parse(interface_text, &fixture->idl, &fault), 0);
	fixture->manager.idl = fixture->idl;
	*state = fixture;
	return 0;
}

int fixture_teardown(void **state)
{
	struct fixture *fixture = *state;

	control_close(fixture->control);
	config_free(fixture->config);
	idl_free(fixture->idl);
	sd_event_unref(fixture->event);
	rmdir(fixture->directory);
	free(fixture);
	return 0;
}

int fixture_connect(const struct fixture *fixture)
{
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	fixture_connect_fd(fixture, fd);
	return fd;
}

void fixture_connect_fd(const struct fixture *fixture, int fd)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	snprintf(address.sun_path, sizeof(address.sun_path), "%s/pathd.sock", fixture->directory);
	assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
}

void fixture_run_loop(struct fixture *fixture)
{
	while (sd_event_run(fixture->event, 0) > 0)
		;
}

void fixture_write(struct fixture *fixture, int fd, const char *text)
{
	assert_int_equal(send(fd, text, strlen(text) + 1, MSG_NOSIGNAL), strlen(text) + 1);
	fixture_run_loop(fixture);
}

/* Reads up to and including the NUL that terminates a reply. The next reply stays in the socket. */
static ssize_t recv_reply_part(int fd, char *bytes, size_t size)
{
	const ssize_t count = recv(fd, bytes, size, MSG_DONTWAIT | MSG_PEEK);

	if (count <= 0)
		return count;
	return recv(fd, bytes, strnlen(bytes, (size_t)count - 1) + 1, MSG_DONTWAIT);
}

struct json_object *fixture_read(struct fixture *fixture, int fd)
{
	size_t length = 0;
	size_t capacity = 1 << 16;
	char *bytes = malloc(capacity);
	struct json_object *reply = NULL;

	for (;;) {
		ssize_t count = recv_reply_part(fd, bytes + length, capacity - length);

		if (count < 0 && errno == EAGAIN) {
			fixture_run_loop(fixture);
			count = recv_reply_part(fd, bytes + length, capacity - length);
		}
		if (count <= 0)
			break;
		length += (size_t)count;
		if (bytes[length - 1] == '\0') {
			reply = json_tokener_parse(bytes);
			assert_non_null(reply);
			break;
		}
		if (length == capacity)
			bytes = realloc(bytes, capacity *= 2);
	}
	free(bytes);
	return reply;
}

bool fixture_closed(struct fixture *fixture, int fd)
{
	char byte;

	fixture_run_loop(fixture);
	errno = 0;
	return recv_reply_part(fd, &byte, 1) <= 0 && errno != EAGAIN;
}

void fixture_call(struct fixture *fixture, int fd, const char *method, const char *parameters)
{
	char text[4096];

	snprintf(text, sizeof(text), "{\"method\":\"org.pathd.%s\",\"parameters\":%s}", method,
		 parameters ? parameters : "{}");
	fixture_write(fixture, fd, text);
}

void fixture_check_reply(const struct fixture *fixture, const char *method,
			 struct json_object *reply)
{
	struct json_object *parameters = json_object_object_get(reply, "parameters");
	const char *error = json_object_get_string(json_object_object_get(reply, "error"));
	const struct idl_method *description = idl_method_find(fixture->idl, method);
	struct idl_violation violation = { 0 };
	const struct idl_type *type = NULL;

	assert_non_null(description);
	if (!error)
		type = &description->out;
	else if (strncmp(error, "org.pathd.", 10) == 0)
		type = &idl_error_find(fixture->idl, error + 10)->parameters;
	if (type && idl_check(type, parameters, &violation) < 0)
		fail_msg("the reply to %s does not match the interface description: %s %s", method,
			 violation.parameter, violation.reason);
}

struct json_object *fixture_request(struct fixture *fixture, int fd, const char *method,
				    const char *parameters)
{
	struct json_object *reply;

	fixture_call(fixture, fd, method, parameters);
	reply = fixture_read(fixture, fd);
	if (!reply)
		fail_msg("no reply to %s", method);
	fixture_check_reply(fixture, method, reply);
	return reply;
}

const char *reply_text(struct json_object *reply, const char *path)
{
	struct json_object *value = NULL;

	if (json_pointer_get(reply, path, &value) < 0 || !value)
		return "";
	return json_object_get_string(value);
}
