/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What the parts of the server know of each other: connections, calls, the dispatcher. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/fault.h"
#include "base/list.h"

#include "access.h"
#include "control.h"
#include "varlink-codec.h"

struct call;
struct client;
struct control;
struct event_message;
struct idl;
struct json_object;
struct manager;
struct method;
struct sd_event;
struct subscriber;

#define CONTROL_CLIENTS_MAX 128 /* connections; our limit */
#define CONTROL_OTHERS_MAX 32   /* of these, by users who may only read */
#define CONTROL_SUBSCRIBERS_MAX 32
#define CONTROL_UNSENT_MAX (1U << 20) /* bytes waiting for one client before it is too slow */
#define CONTROL_CALLS_PER_WAKEUP 16   /* then others have their turn */

/* ---- server.c ---- */

struct manager *control_manager(struct control *control);
struct sd_event *control_event(struct control *control);
size_t control_client_count(const struct control *control);
struct list *control_calls(struct control *control);
struct list *control_subscribers(struct control *control);
struct event_message *control_event_message(struct control *control);

/** control_reload - as control_on_reload() said; -EOPNOTSUPP to @done when nobody said. */
void control_reload(struct control *control, control_reloaded_fn done, void *waiter);

/** control_secret_exceptions - which secrets the configuration allows; see secret_parse(). */
unsigned int control_secret_exceptions(const struct control *control);

/**
 * control_round_soon - client_round() for every client, after all that waits in the loop now.
 */
void control_round_soon(struct control *control);

/** control_client_gone - takes @client off the list and frees it. */
void control_client_gone(struct control *control, struct client *client);

/* ---- client.c: one connection ---- */

/**
 * client_new - takes @fd in every case.
 * @client_list: where it is kept
 */
int client_new(struct control *control, int fd, enum access_level access, struct list *client_list,
	       struct client **out, struct fault *fault);

/** client_free - closes; its call, if any, goes on without it. */
void client_free(struct client *client);

/**
 * client_round - all that waited in the loop had its turn.
 *
 * When much happens, a client's call goes before what waits, or its answer would take as many turns
 * as there are sources. But only one in a round: who asks all the time must not hold up a failover.
 */
void client_round(struct client *client);

struct client *client_of_node(struct list *node);

enum access_level client_access(const struct client *client);
void client_who(const struct client *client, char text[ACCESS_WHO_SIZE]);

/**
 * client_send - queue @bytes (malloc()ed, taken; NULL: out of memory, the client is dropped).
 * @droppable: client_drop_unsent() may forget it
 */
void client_send(struct client *client, char *bytes, size_t length, bool droppable);

/** client_unsent - bytes waiting. */
size_t client_unsent(const struct client *client);

/** client_drop_unsent - forget droppable messages of which nothing is sent yet. */
void client_drop_unsent(struct client *client);

/** client_call_begun - nothing else is read until client_call_ended(). */
void client_call_begun(struct client *client, struct call *call);
void client_call_ended(struct client *client);

/** client_finish - close once everything is sent. */
void client_finish(struct client *client);

/* ---- dispatch.c ---- */

/** dispatch_message - parse, check, and call the method. Answers everything that is wrong. */
void dispatch_message(struct control *control, struct client *client, const char *message,
		      size_t length);

/** dispatch_refuse - what came is not Varlink: one answer that says so, then the end. */
void dispatch_refuse(struct client *client, const struct fault *fault);

/* ---- call.c ---- */

/**
 * call_new - create a call, which on success takes ownership of the request's JSON.
 * @client: the caller; it gets no reply if the request is oneway
 */
struct call *call_new(struct control *control, struct client *client, struct varlink_call *request);

/** call_orphan - the client is gone. */
void call_orphan(struct call *call);

/** call_abandon - the server ends: no answer, no callback of the manager any more. */
void call_abandon(struct call *call);

struct call *call_of_node(struct list *node);

/** call_service_error - ends the call with an error of org.varlink.service. */
void call_service_error(struct call *call, const char *error, struct json_object *parameters);

/** call_set_orphaned - @orphaned is called when the client goes away; it must end the call. */
void call_set_orphaned(struct call *call, void (*orphaned)(struct call *call, void *owner),
		       void *owner);

/* ---- methods.c ---- */

/** method_find - of our interface; NULL when there is none. */
const struct method *method_find(const char *name);

/** method_at - the @index'th of all, or NULL past the last. */
const struct method *method_at(size_t index);
