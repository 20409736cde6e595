/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "call.h"

#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "json.h"
#include "varlink-client.h"

#define INTERFACE "org.pathd."

const char *pathd_socket(void)
{
	const char *path = getenv("PATHD_SOCKET");

	return path && *path ? path : PATHD_DEFAULT_SOCKET;
}

/* Converts a Varlink error to an errno. The errors in the table have no "code" parameter. */
static int error_code(const char *error, struct json_object *parameters)
{
	static const struct {
		const char *name;
		int code;
	} known[] = {
		{ INTERFACE "NotFound", -ENOENT },
		{ INTERFACE "Busy", -EBUSY },
		{ INTERFACE "InvalidValue", -EINVAL },
		{ INTERFACE "PermissionDenied", -EACCES },
		{ INTERFACE "TimedOut", -ETIMEDOUT },
		{ INTERFACE "NotSupported", -EOPNOTSUPP },
		{ "org.varlink.service.InvalidParameter", -EBADR },
	};
	const int64_t code = number_of(parameters, "code");

	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (strcmp(error, known[i].name) == 0)
			return known[i].code;
	return code > 0 && code < 4096 ? (int)-code : -EIO;
}

bool pathd_is_too_old(const char *error, struct json_object *parameters)
{
	return strcmp(error, "org.varlink.service.MethodNotFound") == 0 ||
	       strcmp(text_of(parameters, "reason"), "is not a known parameter") == 0;
}

void pathd_call_start(struct pathd_call *call, const char *socket, const char *method,
		      struct json_object *parameters, int timeout_ms)
{
	char name[80];

	snprintf(name, sizeof(name), "%s%s", strchr(method, '.') ? "" : INTERFACE, method);
	if (!call->client && client_open(socket, timeout_ms, &call->client, &call->fault) < 0)
		json_object_put(parameters);
	else
		client_send(call->client, name, parameters, call->more, &call->fault);
}

int pathd_call_finish(struct pathd_call *call, int timeout_ms)
{
	struct json_object *parameters;
	const char *error, *reason;

	if (call->fault.code < 0 || call->message ||
	    client_receive(call->client, timeout_ms, &call->message, &call->fault) < 0)
		return call->fault.code;
	error = text_of(call->message, "error");
	parameters = member_of(call->message, "parameters");
	reason = pathd_is_too_old(error, parameters) ? PATHD_TOO_OLD
						     : text_of(parameters, "reason");
	if (*error)
		return fault_set(&call->fault, error_code(error, parameters), "%s",
				 *reason ? reason : error);
	/* Varlink allows a reply to omit empty parameters. */
	call->reply = parameters ? json_object_get(parameters) : json_object_new_object();
	return 0;
}

bool pathd_call_wait(struct pathd_call *call, int timeout_ms)
{
	/* A timeout of the send, or one that the daemon reports, is final. */
	if (call->fault.code < 0 || pathd_call_finish(call, timeout_ms) != -ETIMEDOUT ||
	    call->message)
		return true;
	call->fault = (struct fault){ 0 };
	return false;
}

static void release_reply(struct pathd_call *call)
{
	json_object_put(take(call->message));
	json_object_put(take(call->reply));
}

bool pathd_call_next(struct pathd_call *call)
{
	const bool continues = flag_of(call->message, "continues");

	release_reply(call);
	return continues;
}

int pathd_call_on(struct pathd_call *call, struct client **client, const char *socket,
		  const char *method, struct json_object *parameters, int timeout_ms)
{
	call->client = take(*client);
	pathd_call_start(call, socket, method, parameters, timeout_ms);
	pathd_call_finish(call, timeout_ms);
	if (call->message)
		*client = take(call->client);
	return call->fault.code;
}

void pathd_call_free(struct pathd_call *call)
{
	client_close(take(call->client));
	release_reply(call);
}

int pathd_call(const char *socket, const char *method, struct json_object *parameters,
	       int timeout_ms, struct json_object **reply, struct fault *fault)
{
	cleanup(pathd_call_free) struct pathd_call call = { 0 };

	pathd_call_start(&call, socket, method, parameters, timeout_ms);
	if (pathd_call_finish(&call, timeout_ms) < 0)
		return fault_set_cause(fault, call.fault.cause, call.fault.code, "%s",
				       call.fault.text);
	*reply = take(call.reply);
	return 0;
}
