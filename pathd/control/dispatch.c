/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Dispatching of calls to method handlers, with the parsing, access check and validation that all
 * methods share.
 */
#include <errno.h>
#include <json-c/json.h>
#include <string.h>

#include "base/array.h"
#include "pathd/cause.h"

#include "reply.h"
#include "call.h"
#include "interface.h"
#include "server.h"
#include "service.h"
#include "varlink-idl.h"

static void reply_service_error(struct call *call, const char *error, const char *name,
				const char *value)
{
	struct json_object *parameters = json_object_new_object();

	put_text(parameters, name, value);
	call_service_error(call, error, parameters);
}

static void deny(struct call *call, const struct method *method)
{
	struct fault fault = { 0 };

	if (method->root)
		fault_set_cause(&fault, CAUSE_ROOT_REQUIRED, -EPERM,
				"permission denied: only root may send SCSI commands");
	else
		fault_set_cause(
			&fault, CAUSE_NOT_IN_GROUP, -EPERM,
			"permission denied: the caller is neither root nor in the group that may "
			"control pathd");
	call_fault(call, "method", method->name, &fault);
}

static bool allowed(const struct client *client, const struct method *method)
{
	switch (client->access) {
	case ACCESS_ALL:
		return true;
	case ACCESS_CONTROL:
		return !method->root;
	case ACCESS_READ:
		return method->read;
	case ACCESS_NONE:
		break;
	}
	return false;
}

static size_t count_other_commands(const struct client *caller)
{
	const struct control *control = caller->control;
	struct client *client;
	size_t count = 0;

	list_for_each(client, &control->clients, node)
		count += client != caller && client->call;
	return count - list_count(&control->subscribers);
}

/*
 * A oneway call, or a call whose client has disconnected, is still work for the daemon. So a client
 * other than root can have only as many calls in progress as its access level has connections.
 */
static int check_outstanding_calls(const struct client *client, struct fault *fault)
{
	const struct control *control = client->control;
	const size_t calls_max = client->access == ACCESS_CONTROL
					 ? control->commands_max + CONTROL_EXTRA_CLIENTS
					 : CONTROL_UNPRIVILEGED_MAX;

	if (client->access == ACCESS_ALL || calls_count(control, client->access) <= calls_max)
		return 0;
	return fault_set_cause(fault, CAUSE_TOO_MANY_CONNECTIONS, -ENOSPC,
			       "cannot start the call: %zu calls of clients with the same "
			       "permissions are in progress",
			       calls_max);
}

/* Returns -ENOSPC if the call would occupy a connection that is kept for other calls. */
static int check_limits(const struct client *client, const struct method *method,
			struct fault *fault)
{
	const struct control *control = client->control;
	const bool root = client->access == ACCESS_ALL;
	const size_t subscribers_max = CONTROL_SUBSCRIBERS_MAX / (root ? 1 : 2);
	const size_t commands_max = control->commands_max +
				    (root && method->urgent ? CONTROL_RESERVED_CALLS : 0);

	if (method->stream && list_count(&control->subscribers) >= subscribers_max)
		return fault_set_cause(fault, CAUSE_TOO_MANY_SUBSCRIBERS, -ENOSPC,
				       "limit of %zu event subscribers reached", subscribers_max);
	if (!method->read && count_other_commands(client) >= commands_max)
		return fault_set_cause(
			fault, CAUSE_TOO_MANY_CONNECTIONS, -ENOSPC,
			"cannot start the command: %zu other commands are in progress",
			commands_max);
	return 0;
}

static void dispatch_pathd_method(struct control *control, struct client *client, struct call *call,
				  const struct varlink_call *request)
{
	const char *name = varlink_call_name(request);
	const struct idl_method *description = idl_method_find(control->idl, name);
	const struct method *method = method_find(name);
	struct idl_violation violation;
	struct fault fault = { 0 };

	if (!description || !method) {
		reply_service_error(call, "MethodNotFound", "method", request->method);
		return;
	}
	if (!allowed(client, method)) {
		deny(call, method);
		return;
	}
	if (idl_check(&description->in, call_parameters(call), &violation) < 0) {
		call_invalid_parameter(call, violation.parameter, violation.reason,
				       violation.allowed);
		return;
	}
	if (method->stream && !request->more) {
		call_service_error(call, "ExpectedMore", NULL);
		return;
	}
	/* A oneway call occupies no connection, and only a disconnect can report its refusal. */
	if (check_outstanding_calls(client, &fault) < 0 ||
	    (!request->oneway && check_limits(client, method, &fault) < 0)) {
		call_fault(call, "daemon", "pathd", &fault);
		if (request->oneway)
			client_finish(client);
		return;
	}
	method->handle(call);
}

void dispatch_protocol_error(struct client *client, const struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();
	size_t length = 0;
	char *bytes;

	put_text(parameters, "parameter", "message");
	put_text(parameters, "reason", fault->text);
	put_text(parameters, "allowed", "");
	bytes = varlink_reply_format(parameters, SERVICE_INTERFACE ".InvalidParameter", false,
				     &length);
	client_send(client, bytes, length, false);
	client_finish(client);
}

void dispatch_message(struct control *control, struct client *client, const char *message,
		      size_t length)
{
	struct varlink_call parsed = { 0 };
	struct varlink_call request;
	struct fault fault = { 0 };
	struct call *call;

	if (varlink_call_parse(message, length, &parsed, &fault) < 0) {
		dispatch_protocol_error(client, &fault);
		return;
	}
	/*
	 * Hold a reference to the JSON, because the call may be finished and freed before we
	 * return.
	 */
	request = parsed;
	json_object_get(request.message);
	call = call_new(control, client, &parsed);
	if (request.upgrade) {
		call_invalid_parameter(call, "upgrade", "is not supported", "");
	} else if (varlink_call_interface_is(&request, SERVICE_INTERFACE)) {
		service_handle(call, &request);
	} else if (varlink_call_interface_is(&request, CONTROL_INTERFACE)) {
		dispatch_pathd_method(control, client, call, &request);
	} else {
		char interface[128];

		snprintf(interface, sizeof(interface), "%.*s", (int)request.interface_length,
			 request.method);
		reply_service_error(call, "InterfaceNotFound", "interface", interface);
	}
	varlink_call_free(&request);
}
