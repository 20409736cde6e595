/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Non-blocking iSNS connections in the main event loop: queries to a server (isns-run.c), and state
 * change notifications (SCN) from it (isns-scn-listener.c).
 */
#pragma once

#include <systemd/sd-event.h>

#include "base/list.h"
#include "pathd/isns.h"
#include "host/resolve.h"

#define ISNS_READS_MAX 32 /* per connection and event loop iteration */

/**
 * isns_send - send as much of @wire's pending output as the socket accepts, and set the events that
 * @source waits for next. Returns 0 or a negative errno.
 */
int isns_send(sd_event_source *source, struct isns_wire *wire);

/**
 * isns_read - read at most the number of bytes that @wire expects. Returns the number read, 0 if
 * none can be read now, or a negative errno (-ECONNRESET at end of file).
 */
ssize_t isns_read(sd_event_source *source, const struct isns_wire *wire, uint8_t *bytes,
		  size_t size);

/** Encodes @address in iSNS format, where IPv4 is ::ffff:a.b.c.d. */
void isns_host_encode(const union resolve_address *address, uint8_t out[16]);

/* ---- queries ---- */

struct isns_run;

/** Callbacks from the event loop, never during isns_run_start(). */
struct isns_run_ops {
	/** Optional. The connection is established. This is the last chance to change @config. */
	void (*connected)(void *owner, const union resolve_address *local,
			  const union resolve_address *server, struct isns_query_config *config);
	/** Optional. The server has reported a change. Must not cancel the run. */
	void (*changed)(void *owner);
	/**
	 * Optional. The run is freed after this call.
	 * @query: the query, borrowed; NULL if no connection was established
	 * @fault: NULL on success
	 */
	void (*done)(void *owner, struct isns_query *query, const struct fault *fault);
};

struct isns_run_plan {
	struct iscsi_address server;
	struct isns_query_config config;
	uint32_t timeout_ms; /* for name resolution, each connect and each response */
	const struct isns_run_ops *ops;
	void *owner;
};

/**
 * isns_run_start - connect to an iSNS server and run one query.
 * @runs: list that holds the run until it finishes
 *
 * Returns 0 and *out, or a negative errno in @fault.
 */
int isns_run_start(struct sd_event *event, struct pool *pool, const struct isns_run_plan *plan,
		   struct list *runs, struct isns_run **out, struct fault *fault);

/** Aborts and frees @run without further callbacks. NULL is allowed. */
void isns_run_cancel(struct isns_run *run);
void isns_runs_cancel(struct list *runs);

/* ---- SCN listener ---- */

struct isns_scn_listener;

/**
 * isns_scn_listener_new - listen on a free port of @local, and accept connections only from
 * @server.
 * @changed: called when the server reports a change; must not free the listener
 *
 * Returns NULL if no port or no memory is available.
 */
struct isns_scn_listener *isns_scn_listener_new(struct sd_event *event,
						const union resolve_address *local,
						const union resolve_address *server,
						void (*changed)(void *owner), void *owner);
/** NULL is allowed. */
void isns_scn_listener_free(struct isns_scn_listener *listener);
uint16_t isns_scn_listener_port(const struct isns_scn_listener *listener);
/** Returns true if the listener still works and was created for these two hosts. */
bool isns_scn_listener_matches(const struct isns_scn_listener *listener,
			       const union resolve_address *local,
			       const union resolve_address *server);
