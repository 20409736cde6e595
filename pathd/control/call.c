/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <inttypes.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"

#include "commands/commands.h"
#include "util/memory.h"

#include "reply.h"
#include "call.h"
#include "server.h"

#define ERROR_NAME_MAX 96

struct call {
	struct list node; /* in the server's list of calls */
	struct control *control;
	struct client *client; /* NULL: oneway call, or the client disconnected */
	enum access_level access;
	struct varlink_call request;

	/* State of the awaited manager command. */
	const char *kind;
	const char *what;
	const char *list; /* name of the results array in the reply */
	struct json_object *results;
	struct json_object *extra_members; /* additional reply members, or NULL */
	char unchanged[360];               /* why the command changed nothing; "" if it did */
	bool changed;                      /* the first of two chained commands changed something */
	void (*then)(struct call *call);

	void (*orphaned)(struct call *call, void *owner);
	void *orphaned_owner;
};

static void call_free(struct call *call)
{
	list_remove(&call->node);
	json_object_put(call->results);
	json_object_put(call->extra_members);
	varlink_call_free(&call->request);
	free(call);
}

struct call *call_new(struct control *control, struct client *client, struct varlink_call *request)
{
	struct call *call = memory_new(sizeof(*call));

	call->control = control;
	call->client = request->oneway ? NULL : client;
	call->access = client->access;
	call->request = *request;
	*request = (struct varlink_call){ 0 };
	list_append(&control->calls, &call->node);
	if (call->client)
		client_call_begun(client, call);
	return call;
}

void call_set_orphaned(struct call *call, void (*orphaned)(struct call *call, void *owner),
		       void *owner)
{
	call->orphaned = orphaned;
	call->orphaned_owner = owner;
}

void call_orphan(struct call *call)
{
	call->client = NULL;
	if (call->orphaned)
		call->orphaned(call, call->orphaned_owner);
}

void call_abandon(struct call *call)
{
	manager_cancel_replies(call->control->manager, call);
	call->client = NULL;
	call_free(call);
}

size_t calls_count(const struct control *control, enum access_level access)
{
	struct call *call;
	size_t count = 0;

	list_for_each(call, &control->calls, node)
		count += call->access == access;
	return count;
}

struct call *call_of_node(struct list *node)
{
	return list_entry(node, struct call, node);
}

struct manager *call_manager(const struct call *call)
{
	return call->control->manager;
}

struct control *call_control(const struct call *call)
{
	return call->control;
}

/* ---- parameters ---- */

struct json_object *call_parameters(const struct call *call)
{
	return call->request.parameters;
}

struct json_object *call_object(const struct call *call, const char *name)
{
	return call->request.parameters ? json_object_object_get(call->request.parameters, name)
					: NULL;
}

const char *call_text(const struct call *call, const char *name)
{
	struct json_object *value = call_object(call, name);

	return value ? json_object_get_string(value) : NULL;
}

bool call_flag(const struct call *call, const char *name)
{
	return json_object_get_boolean(call_object(call, name));
}

bool call_number(struct call *call, const char *name, int64_t min, int64_t max, int64_t *out)
{
	struct json_object *value = call_object(call, name);
	const int64_t number = json_object_get_int64(value);
	char allowed[64];

	if (!value)
		return true;
	if (number < min || number > max) {
		snprintf(allowed, sizeof(allowed), "%" PRId64 " to %" PRId64, min, max);
		call_invalid_parameter(call, name, "is out of range", allowed);
		return false;
	}
	*out = number;
	return true;
}

bool call_texts(struct call *call, const char *name, const char **out, size_t *count)
{
	struct json_object *array = call_object(call, name);

	*count = array ? json_object_array_length(array) : 0;
	if (*count > CALL_TEXTS_MAX) {
		call_invalid_parameter(call, name, "has too many elements", "0 to 64");
		return false;
	}
	for (size_t i = 0; i < *count; i++)
		out[i] = json_object_get_string(json_object_array_get_idx(array, i));
	return true;
}

bool call_members(struct call *call, const char *out[CALL_TEXTS_MAX + 1])
{
	size_t count;

	if (!call_texts(call, "members", out, &count))
		return false;
	out[count] = NULL;
	return true;
}

/* ---- replies ---- */

static void send_reply(struct call *call, struct json_object *parameters, const char *error,
		       bool continues)
{
	size_t length = 0;
	char *bytes;

	if (!call->client) {
		json_object_put(parameters);
		return;
	}
	bytes = varlink_reply_format(parameters, error, continues, &length);
	client_send(call->client, bytes, length, continues);
}

static void finish_call(struct call *call, struct json_object *parameters, const char *error)
{
	struct client *client = call->client;

	send_reply(call, parameters, error, false);
	call_free(call);
	if (client)
		client_call_ended(client);
}

void call_reply(struct call *call, struct json_object *parameters)
{
	finish_call(call, parameters, NULL);
}

void call_reply_with(struct call *call, const char *name, struct json_object *value)
{
	struct json_object *parameters = json_object_new_object();

	json_object_object_add(parameters, name, value);
	call_reply(call, parameters);
}

bool call_continue(struct call *call, struct json_object *parameters)
{
	send_reply(call, parameters, NULL, true);
	return call->client && call->client->unsent <= CONTROL_UNSENT_MAX;
}

bool call_continue_text(struct call *call, const char *message, size_t length)
{
	if (!call->client)
		return false;
	client_send(call->client, memcpy(memory_new(length), message, length), length, true);
	return call->client->unsent <= CONTROL_UNSENT_MAX;
}

void call_service_error(struct call *call, const char *error, struct json_object *parameters)
{
	char name[ERROR_NAME_MAX];

	snprintf(name, sizeof(name), "%s.%s", SERVICE_INTERFACE, error);
	finish_call(call, parameters, name);
}

void call_invalid_parameter(struct call *call, const char *parameter, const char *reason,
			    const char *allowed)
{
	struct json_object *parameters = json_object_new_object();

	put_text(parameters, "parameter", parameter);
	put_text(parameters, "reason", reason);
	put_text(parameters, "allowed", allowed);
	call_service_error(call, "InvalidParameter", parameters);
}

void call_fault(struct call *call, const char *kind, const char *what, const struct fault *fault)
{
	char name[ERROR_NAME_MAX];

	snprintf(name, sizeof(name), "%s.%s", CONTROL_INTERFACE, cause_row(fault)->error);
	finish_call(call, fault_parameters(kind, what, fault), name);
}

void call_slow_subscriber(struct call *call)
{
	struct fault fault = { 0 };

	if (call->client)
		client_drop_unsent(call->client);
	fault_set_cause(&fault, CAUSE_SLOW_SUBSCRIBER, -ENOBUFS,
			"event subscriber is not reading events fast enough");
	call_fault(call, "events", "subscription", &fault);
}

/* ---- manager commands ---- */

static struct json_object *extra_members(struct call *call)
{
	if (!call->extra_members)
		call->extra_members = json_object_new_object();
	return call->extra_members;
}

static void on_partial_result(void *owner, const struct manager_part *part)
{
	struct call *call = owner;
	struct json_object *result = json_object_new_object();

	put_text(result, "what", part->object);
	if (part->warning) {
		if (!json_object_object_get(extra_members(call), "warnings"))
			put(call->extra_members, "warnings", json_object_new_array());
		put_text(result, "reason", part->detail);
		json_object_array_add(json_object_object_get(call->extra_members, "warnings"),
				      result);
		return;
	}
	put_flag(result, "ok", !part->fault);
	put_text_if(result, "detail", part->detail);
	if (part->has_session)
		put_number(result, "session", part->session_id);
	put_text_if(result, "map", part->map);
	if (part->unchanged)
		put_flag(result, "unchanged", true);
	if (part->deferred)
		put_flag(result, "deferred", true);
	if (part->fault)
		put(result, "fault", fault_json(part->object, part->fault));
	json_object_array_add(call->results, result);
}

/* For a command with a single result, record only whether it was unchanged or deferred. */
static void on_only_part(void *owner, const struct manager_part *part)
{
	struct call *call = owner;

	if (part->unchanged)
		snprintf(call->unchanged, sizeof(call->unchanged), "%s", part->detail);
	if (part->deferred && !part->has_session)
		put_flag(extra_members(call), "deferred", true);
}

static void on_done(void *owner, const struct fault *fault)
{
	struct call *call = owner;
	struct json_object *parameters;

	if (fault && !call->list) {
		call_fault(call, call->kind, call->what, fault);
		return;
	}
	if (call->then) {
		void (*then)(struct call * call) = call->then;

		call->then = NULL;
		call->changed = !call->unchanged[0];
		call->unchanged[0] = '\0';
		then(call);
		return;
	}
	parameters = call->extra_members ? take(call->extra_members) : json_object_new_object();
	if (call->list)
		put(parameters, call->list, take(call->results));
	if (!call->changed)
		put_text_if(parameters, "unchanged", call->unchanged);
	if (fault)
		put(parameters, "fault", fault_json(call->what, fault));
	call_reply(call, parameters);
}

bool call_changed(const struct call *call)
{
	return call->changed;
}

void call_add_text(struct call *call, const char *name, const char *text)
{
	put_text_if(extra_members(call), name, text);
}

void call_add_number(struct call *call, const char *name, uint64_t number)
{
	put_number(extra_members(call), name, number);
}

struct manager_reply call_await(struct call *call, const char *kind, const char *what)
{
	call->kind = kind;
	call->what = what;
	return (struct manager_reply){ .part = on_only_part, .done = on_done, .owner = call };
}

struct manager_reply call_await_parts(struct call *call, const char *kind, const char *what,
				      const char *list)
{
	call->kind = kind;
	call->what = what;
	call->list = list;
	call->results = json_object_new_array();
	return (struct manager_reply){ .part = on_partial_result, .done = on_done, .owner = call };
}

static void on_change(void *owner, const struct manager_part *part)
{
	struct call *call = owner;

	on_partial_result(call, part);
	if (!part->warning && !part->unchanged)
		put_flag(call->extra_members, "changed", true);
}

struct manager_reply call_await_changes(struct call *call)
{
	struct manager_reply reply = call_await_parts(call, "configuration", "configuration",
						      "changes");

	put_flag(extra_members(call), "changed", false);
	put(call->extra_members, "warnings", json_object_new_array());
	reply.part = on_change;
	return reply;
}

static void on_device(void *owner, const struct manager_device *device)
{
	struct call *call = owner;
	struct json_object *out = json_object_new_object();
	struct json_object *devices;

	put_text(out, "target", device->target);
	if (device->has_lun)
		put_number(out, "lun", device->lun);
	put_text_if(out, "node", device->node);
	if (*device->node)
		put_number(out, "size_bytes", device->size_bytes);
	put_text_if(out, "detail", device->detail);
	if (json_object_object_get_ex(call->extra_members, "devices", &devices) && devices)
		json_object_array_add(devices, take(out));
	json_object_put(out);
}

struct manager_reply call_await_devices(struct call *call, const char *kind, const char *what)
{
	struct manager_reply reply = call_await_parts(call, kind, what, "results");

	if (call_flag(call, "ignore_devices"))
		return reply;
	call->extra_members = json_object_new_object();
	put(call->extra_members, "devices", json_object_new_array());
	reply.device = on_device;
	return reply;
}

struct manager_reply call_await_then(struct call *call, const char *kind, const char *what,
				     void (*then)(struct call *call))
{
	call->then = then;
	return call_await(call, kind, what);
}
