/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Internal interfaces of the control server: connections, calls and dispatching. */
#pragma once

#include <stddef.h>
#include <sys/types.h>
#include <systemd/sd-event.h>

#include "base/fault.h"
#include "base/list.h"

#include "config/config.h"

#include "access.h"
#include "control.h"
#include "events.h"
#include "varlink-codec.h"

struct call;
struct idl;
struct json_object;
struct manager;
struct method;
struct subscriber;

/*
 * Our limits. A call in progress occupies its connection, so each kind of lasting call has a limit,
 * and their sum is below the limit for connections. The server always accepts, because a fence
 * could not pass other callers in the listen backlog. It refuses a call over a limit before
 * executing it, and the client repeats the call.
 */
#define CONTROL_COMMANDS_MAX 1024   /* calls in progress, other than subscriptions */
#define CONTROL_RESERVED_CALLS 128  /* further calls, for root's SCSI commands */
#define CONTROL_SUBSCRIBERS_MAX 128 /* the second half is for root */
#define CONTROL_QUERY_CLIENTS 128   /* connections that no lasting call can occupy */
#define CONTROL_EXTRA_CLIENTS \
	(CONTROL_RESERVED_CALLS + CONTROL_SUBSCRIBERS_MAX + CONTROL_QUERY_CLIENTS)
#define CONTROL_UNPRIVILEGED_MAX 32   /* connections without full access */
#define CONTROL_IDLE_MS 2000          /* our limit: longer than a client needs between two calls */
#define CONTROL_UNSENT_MAX (1U << 20) /* unsent bytes at which a client is too slow */
#define CONTROL_CALLS_PER_WAKEUP 16   /* per client, so that other work is not starved */

struct control {
	sd_event *event;
	struct manager *manager;
	struct access_rule rule;
	struct idl *idl;
	struct idl *service_idl;
	char path[CONFIG_PATH_MAX + 16];
	int fd;
	int spare_fd; /* closed on EMFILE, so that a connection can be accepted and rejected */
	sd_event_source *listener;
	sd_event_source *round; /* runs client_round() for each client, after pending sources */
	unsigned int secret_exceptions; /* see secret_parse() */
	size_t commands_max;            /* CONTROL_COMMANDS_MAX, or fewer if RLIMIT_NOFILE is low */
	struct list clients;
	struct list calls;
	struct list subscribers;
	struct event_message event_message;
	void (*reload)(void *owner, bool is_preview, control_reloaded_fn done, void *waiter);
	void *reload_owner;
};

struct client {
	struct list node;
	struct control *control;
	struct call *call; /* the call in progress, or NULL */
	enum access_level access;
	int fd;
	sd_event_source *io;
	struct varlink_input input;
	struct list chunks;
	size_t unsent;
	uint64_t active_ms; /* when it connected, or last sent or received anything */
	bool resume;        /* process buffered input in the next round */
	bool input_closed;  /* no more input will arrive */
	bool finishing;     /* close once all output is sent */
	bool broken;        /* close now */
};

/* ---- client.c: one connection ---- */

/**
 * client_new - create a client for a connection. Takes ownership of @fd, even on failure.
 * @client_list: the list to add the client to
 */
int client_new(struct control *control, int fd, enum access_level access, struct list *client_list,
	       struct client **out, struct fault *fault);

/**
 * client_free - close the connection and free the client. A call in progress continues without it.
 */
void client_free(struct client *client);

/**
 * client_round - raise the client's priority again and resume its buffered calls. It is called
 * after all pending event sources have run.
 *
 * A client's socket has a higher priority than other event sources. Otherwise, under load, a reply
 * would take as many loop iterations as there are pending sources. The priority applies only once
 * per round, so that a client that calls continuously cannot delay a failover.
 */
void client_round(struct client *client);

/* ---- client-output.c ---- */

/** client_flush - send as many of the queued bytes as the socket accepts. */
void client_flush(struct client *client);
void client_free_output(struct client *client);
/** client_set_interest - poll the socket for the events that the client's state requires. */
void client_set_interest(struct client *client);
/** client_resume_next_round - process the client's buffered input in the next round. */
void client_resume_next_round(struct client *client);

/**
 * client_send - queue a message for the client.
 * @bytes: from malloc(); the client takes ownership. NULL means that the message could not
 *   be encoded, and closes the connection.
 * @droppable: client_drop_unsent() may discard the message
 */
void client_send(struct client *client, char *bytes, size_t length, bool droppable);

/** client_drop_unsent - discard the droppable messages that have not been partly sent. */
void client_drop_unsent(struct client *client);

/** client_call_begun - stop reading from the client until client_call_ended(). */
void client_call_begun(struct client *client, struct call *call);
void client_call_ended(struct client *client);

/** client_finish - close the connection once all queued messages are sent. */
void client_finish(struct client *client);

/* ---- dispatch.c ---- */

/**
 * dispatch_message - parse and validate a message, and call its method handler. An invalid message
 * gets an error reply.
 */
void dispatch_message(struct control *control, struct client *client, const char *message,
		      size_t length);

/**
 * dispatch_protocol_error - send an error for input that is not valid Varlink, then close the
 * connection.
 */
void dispatch_protocol_error(struct client *client, const struct fault *fault);

/* ---- call.c ---- */

/**
 * call_new - create a call, which on success takes ownership of the request's JSON.
 * @client: the caller; it gets no reply if the request is oneway
 */
struct call *call_new(struct control *control, struct client *client, struct varlink_call *request);

/** call_orphan - detach the call from its client, which has disconnected. */
void call_orphan(struct call *call);

/** call_abandon - free the call at shutdown, without a reply, and cancel its manager callbacks. */
void call_abandon(struct call *call);

/** calls_count - count the calls in progress of one access level, with or without a client. */
size_t calls_count(const struct control *control, enum access_level access);

struct call *call_of_node(struct list *node);

/** call_service_error - finish the call with an error of org.varlink.service. */
void call_service_error(struct call *call, const char *error, struct json_object *parameters);

/** call_set_orphaned - set a callback for when the client disconnects. It must finish the call. */
void call_set_orphaned(struct call *call, void (*orphaned)(struct call *call, void *owner),
		       void *owner);

/* ---- methods.c ---- */

/** method_find - look up a method of org.pathd by name. Returns NULL if there is none. */
const struct method *method_find(const char *name);

/** method_at - return the method at @index across all tables, or NULL past the last. */
const struct method *method_at(size_t index);
