/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A Varlink call in progress. The server validates the call against the interface description and
 * passes it to its method handler. The handler must finish the call exactly once, immediately or
 * later, with one of the functions documented as finishing it. That frees the call. If the client
 * has disconnected by then, the reply is discarded.
 */
#pragma once

#include <stdint.h>

#include "base/fault.h"
#include "base/list.h"
#include "access.h"
#include "varlink-codec.h"

struct call;
struct client;
struct control;
struct json_object;
struct manager;
struct manager_reply;

#define CONTROL_INTERFACE "org.pathd"
#define SERVICE_INTERFACE "org.varlink.service"

/** A method of the interface. */
struct method {
	const char *name; /* NULL terminates a table */
	void (*handle)(struct call *call);
	bool read;   /* read-only: allowed with ACCESS_READ */
	bool root;   /* needs ACCESS_ALL */
	bool urgent; /* root may use CONTROL_RESERVED_CALLS for it */
	bool stream; /* must be called with `more` */
};

/** call_manager - return the manager, which executes the commands. */
struct manager *call_manager(const struct call *call);

/** call_control - return the control server, for methods that concern the server itself. */
struct control *call_control(const struct call *call);

/* ---- parameters; their names and types are already validated ---- */

/** call_parameters - return the parameter object, or NULL if the call has none. */
struct json_object *call_parameters(const struct call *call);

/** Return a string parameter, or NULL if it is missing. It is valid until the call is finished. */
const char *call_text(const struct call *call, const char *name);

/** Return a boolean parameter, or false if it is missing. */
bool call_flag(const struct call *call, const char *name);

/** Return an object or array parameter, or NULL if it is missing. */
struct json_object *call_object(const struct call *call, const char *name);

#define CALL_TEXTS_MAX 64

/**
 * call_members - read the parameter `members` as a list for object_new_with(). Returns false if it
 * is invalid, after finishing the call.
 */
bool call_members(struct call *call, const char *out[CALL_TEXTS_MAX + 1]);

/**
 * call_texts - read an array of at most CALL_TEXTS_MAX strings. A missing array is empty.
 *
 * Returns false if the parameter is invalid. The call has then been finished with an error.
 */
bool call_texts(struct call *call, const char *name, const char **out, size_t *count);

/**
 * call_number - read an integer parameter in the range @min .. @max.
 * @out: unchanged if the parameter is missing
 *
 * Returns false if the parameter is invalid. The call has then been finished with an error.
 */
bool call_number(struct call *call, const char *name, int64_t min, int64_t max, int64_t *out);

/* ---- replies ---- */

/** call_reply - finish the call with a reply. Takes ownership of @parameters, which may be NULL. */
void call_reply(struct call *call, struct json_object *parameters);
/** Finishes the call with a reply whose only parameter is @name. Takes ownership of @value. */
void call_reply_with(struct call *call, const char *name, struct json_object *value);

/**
 * call_continue - send one of several replies, without finishing the call.
 *
 * Returns false if the client has disconnected or is not reading. The caller must then finish the
 * call.
 */
bool call_continue(struct call *call, struct json_object *parameters);

/**
 * call_continue_text - send a copy of the formatted @message as one of several replies.
 * @length: includes the NUL
 *
 * Returns false if the client has disconnected or is not reading. The caller must then finish the
 * call.
 */
bool call_continue_text(struct call *call, const char *message, size_t length);

/**
 * call_invalid_parameter - finish the call with an InvalidParameter error.
 * @allowed: the valid values, separated by ", ", or ""
 */
void call_invalid_parameter(struct call *call, const char *parameter, const char *reason,
			    const char *allowed);

/**
 * call_fault - finish the call with the Varlink error that corresponds to @fault.
 * @kind: the object type, such as "map"
 * @what: the object's name as the user entered it
 */
void call_fault(struct call *call, const char *kind, const char *what, const struct fault *fault);

/**
 * call_slow_subscriber - discard the unsent events and finish the call with a SlowSubscriber error.
 */
void call_slow_subscriber(struct call *call);

/* ---- manager commands ---- */

/**
 * call_await - return the reply callbacks for a manager command with a single result.
 * @kind, @what: the object type and the name that the user entered, for an error reply; must remain
 *   valid until the call is finished
 *
 * When the command completes, the callbacks finish the call with the error or with a reply. The
 * reply is empty except for `unchanged`, if nothing changed, and members from call_add_text().
 */
struct manager_reply call_await(struct call *call, const char *kind, const char *what);

/**
 * call_await_parts - return the reply callbacks for a command with one result per object.
 * @kind, @what: the object type and the name that the user entered, for an error reply; must remain
 *   valid until the call is finished
 *
 * The reply has an array of Result objects named @list, and a `fault` member if the command failed.
 */
struct manager_reply call_await_parts(struct call *call, const char *kind, const char *what,
				      const char *list);

/**
 * Returns the reply callbacks for a command that can create devices. The reply has one Result per
 * object in `results` and, unless the call has ignore_devices, the array `devices`.
 * @kind, @what: name the object in an error reply; must remain valid until the call is finished
 */
struct manager_reply call_await_devices(struct call *call, const char *kind, const char *what);

/** Like call_await_parts(), for a reload: the reply has `changed`, `changes` and `warnings`. */
struct manager_reply call_await_changes(struct call *call);

/**
 * call_add_text - add a string member to the reply of an awaited command.
 * @name: a static string
 * @text: if NULL or "", nothing is added
 */
void call_add_text(struct call *call, const char *name, const char *text);

/** Adds a number to the reply of an awaited command. @name: a static string */
void call_add_number(struct call *call, const char *name, uint64_t number);

/** call_changed - return true if the command changed anything. For use in a @then callback. */
bool call_changed(const struct call *call);

/**
 * call_await_then - return reply callbacks that finish the call if the command fails, and otherwise
 * call @then, which must finish it.
 * @kind, @what: name the object in an error reply; must remain valid until the call is finished
 */
struct manager_reply call_await_then(struct call *call, const char *kind, const char *what,
				     void (*then)(struct call *call));
