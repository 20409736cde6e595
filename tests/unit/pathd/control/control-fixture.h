/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Test fixture: the control server with a fake manager. Clients run in the same thread. */
#pragma once

#include <stddef.h>

#include "base/fault.h"

#include "fake-manager.h"

struct json_object;

struct fixture {
	char directory[64];
	struct sd_event *event;
	struct manager manager;
	struct config *config;
	struct control *control;
	struct idl *idl; /* the parsed org.pathd interface */
};

/** cmocka setup and teardown functions; *state is the fixture. */
int fixture_setup(void **state);
int fixture_teardown(void **state);

/** fixture_connect - connect a new client socket to the server and return it. */
int fixture_connect(const struct fixture *fixture);

/** fixture_connect_fd - connect the existing socket @fd to the server. */
void fixture_connect_fd(const struct fixture *fixture, int fd);

/** fixture_run_loop - run the server's event loop until it is idle. */
void fixture_run_loop(struct fixture *fixture);

/** fixture_write - send @text and its terminating NUL, then run the event loop. */
void fixture_write(struct fixture *fixture, int fd, const char *text);

/**
 * fixture_read - return the next reply, or NULL if none has arrived or the connection is closed.
 */
struct json_object *fixture_read(struct fixture *fixture, int fd);

/** fixture_closed - return true if the server has closed the connection and no data remains. */
bool fixture_closed(struct fixture *fixture, int fd);

/**
 * fixture_call - send a call of the org.pathd method @method, then run the event loop.
 * @parameters: JSON text, or NULL
 */
void fixture_call(struct fixture *fixture, int fd, const char *method, const char *parameters);

/**
 * fixture_request - call a method and return its reply.
 *
 * Fails the test if there is no reply, or if the reply does not match the interface description.
 */
struct json_object *fixture_request(struct fixture *fixture, int fd, const char *method,
				    const char *parameters);

/** fixture_check_reply - assert that a reply or error matches the interface description. */
void fixture_check_reply(const struct fixture *fixture, const char *method,
			 struct json_object *reply);

/**
 * reply_text - return the value at the JSON pointer @path, such as "/parameters/results/0/ok", as a
 * string. Returns "" if there is no such value.
 */
const char *reply_text(struct json_object *reply, const char *path);
