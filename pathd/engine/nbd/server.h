/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The NBD server of a map: its Unix socket, its clients and their requests. All of it runs in the
 * I/O thread. Requests are read in batches, and a client's replies from one pass are sent with one
 * sendmsg().
 */
#pragma once

#include <stdint.h>

#include "base/list.h"

#include "engine/io.h"
#include "protocol.h"
#include "engine/timers.h"
#include "engine/worker.h"

struct map_names;
struct map_service;

#define CLIENT_REQUESTS_MAX 1024     /* our limit: requests in flight per connection */
#define CLIENT_BYTES_MAX (64u << 20) /* our limit: buffers per connection; fits any request */
/* longest message that is parsed in one piece */
#define CLIENT_TAIL_BYTES (NBD_OPTION_DATA_MAX + 16)
/*
 * our limit: concurrent rejected clients that are sent the reason; further ones are just
 * disconnected
 */
#define REJECTED_CLIENTS_MAX 16
/* our limit: clients per MiB of plane_nbd.memory_mib, so that each gets a share */
#define CLIENTS_PER_MIB 16

/** A connection's received but unparsed input. */
struct client_input {
	uint8_t *tail; /* unparsed bytes, from a message boundary; NULL: none */
	size_t tail_bytes;
	struct request *filling; /* the write whose payload is being received, or NULL */
	uint32_t filled;         /* payload bytes received so far */
	uint32_t skip_bytes;     /* remaining payload of a rejected write */
};

/** A connection's pending output. */
struct client_output {
	struct list replies; /* struct request */
	size_t sent;         /* bytes of the first reply that have been sent */
	struct list dirty_node;
};

enum client_state {
	CLIENT_HANDSHAKE,
	CLIENT_TRANSMISSION,
	CLIENT_CLOSING, /* no longer reading; closes after the last reply */
	CLIENT_CLOSED,  /* socket closed; freed after the last request */
};

struct nbd_client {
	struct watch watch;
	struct deferred_free deferred_free;
	struct engine_map *map;
	struct list node; /* in map->service.clients */
	enum client_state state;
	struct timer handshake_timer; /* armed in CLIENT_HANDSHAKE */
	bool sent_disconnect; /* sent NBD_CMD_DISC, so its earlier requests are still executed */
	bool paused;          /* not reading: at its request limit, or waiting for memory */
	struct list memory_wait_node; /* in ->wait_list while the client waits for memory */
	struct list *wait_list;       /* one of the worker's memory_waiters lists */
	struct nbd_handshake handshake;
	struct list running;   /* struct request: received, no reply queued yet */
	uint32_t requests;     /* number of allocated requests */
	uint64_t buffer_bytes; /* allocated size of their buffers */
	struct client_input input;
	struct client_output output;
};

/** One NBD request. If it needs several I/Os, they run one after another. */
struct request {
	/* in client->running, then ->output.replies; when free, linked by ->node.next */
	struct list node;
	struct nbd_client *client;
	struct nbd_request wire;
	struct io io;
	uint8_t *buffer;     /* payload; NULL: none */
	uint64_t done_bytes; /* completed part of wire.length */
	bool flushing;       /* the I/O is a flush, either requested or to emulate FUA */
	bool cached;         /* part of the data was written without FUA */
	uint32_t header_bytes;
	uint32_t data_bytes; /* bytes of ->buffer to send after the header */
	uint8_t header[NBD_REPLY_HEADER_MAX];
};

/* server.c */

/** Start serving @map on its listening socket. Returns 0 or a negative errno. */
int map_service_start(struct worker *worker, struct engine_map *map);
/** Stop accepting clients. Existing clients get their pending replies and are then closed. */
void map_service_stop(struct worker *worker, struct engine_map *map);
/** Replace the export names. */
void map_service_set_names(struct map_service *service, const struct map_names *names);
/** Replace the listening socket with @fd, and take ownership of it. */
void map_service_replace_listener(struct worker *worker, struct engine_map *map, int fd);
/**
 * Update the export's size and flags from the LUN. NBD reports the size only during the handshake,
 * so connected clients keep the old one. Requests beyond the end of a shrunk LUN are rejected, and
 * only new connections see a larger size.
 */
void service_update_export(struct engine_map *map);
void client_close(struct worker *worker, struct nbd_client *client);
/** Close or free @client if its state allows that. Call it after a request has been freed. */
void client_reap(struct worker *worker, struct nbd_client *client);

/* client.c */
void client_on_ready(struct worker *worker, struct watch *watch, uint32_t events);
/** Unpause @client: parse its buffered input, then resume reading. */
void client_resume(struct worker *worker, struct nbd_client *client);
/** Resume the clients waiting for memory, if conditions have changed. True if any was resumed. */
bool clients_resume_waiting(struct worker *worker);
/**
 * Make clients_resume_waiting() recheck the clients that wait for memory, because a map lost or
 * regained its paths or began to fail its I/O.
 */
static inline void clients_schedule_resume(struct worker *worker)
{
	worker->memory.buffers.returned = true;
}
/** Discard the client's unparsed input. */
void client_drop_tail(struct worker *worker, struct nbd_client *client);
/** Return one client's share of @all bytes, but no more than @most. */
static inline size_t client_share(const struct worker *worker, size_t all, size_t most)
{
	return worker->clients == 0 ? most : MIN_OF(all / worker->clients, most);
}

/* request.c */
bool request_carries_data(const struct nbd_request *wire);
/** Allocate a request. NULL: out of memory. */
struct request *request_new(struct worker *worker, struct nbd_client *client,
			    const struct nbd_request *wire);
/** Allocate the payload buffer if the request needs one. False: out of memory. */
bool request_get_buffer(struct worker *worker, struct request *request);
void request_free(struct worker *worker, struct request *request);
void request_start(struct worker *worker, struct request *request);
/**
 * For a write whose client has disconnected: make later overlapping I/O wait for the whole request.
 */
void request_add_ordered(struct request *request);
void request_finish(struct worker *worker, struct request *request, enum nbd_error error);

/* reply.c */
void clients_flush(struct worker *worker);
