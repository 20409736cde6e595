/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The engine's I/O thread. It owns the session sockets, the NBD client sockets, all I/O and all
 * timers. The main loop controls it through messages and the maps' RCU tables.
 *
 * One iteration of the thread is called a pass:
 *   1. wait for events;
 *   2. for each ready socket, read, parse and complete everything available;
 *   3. run the expired timers, then choose paths for retried, waiting and new I/O, in that order;
 *   4. send once on each socket that has output.
 */
#pragma once

#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/epoll.h>

#include "base/list.h"
#include "pathd/plane.h"

#include "buffers.h"
#include "mailbox.h"
#include "timers.h"

#define NS_PER_MS 1000000ULL
#define WORKER_STAGING_BYTES (512u << 10) /* receive buffer shared by all sockets */
#define WORKER_ZEROES_BYTES (1u << 20)
/* If at least this much payload is missing, read it directly into its final buffer. */
#define WORKER_DIRECT_BYTES (16u << 10)

struct engine_map;
struct link;
struct request;
struct worker;

/** A descriptor that epoll watches; embedded in its owner. */
struct watch {
	int fd;
	uint32_t events; /* events currently registered with epoll */
	void (*ready)(struct worker *worker, struct watch *watch, uint32_t events);
};

/**
 * Defers freeing an object to the end of the pass, because a pending event may still refer to it.
 */
struct deferred_free {
	struct deferred_free *next;
	void (*free)(struct worker *worker, struct deferred_free *deferred_free);
};

/** The worker's clock: read once after each wait. */
struct worker_clock {
	uint64_t now_ns; /* monotonic */
	uint64_t now_ms;
};

/** Preallocated and recycled memory. */
struct worker_memory {
	struct buffers buffers;
	struct request *requests; /* free list */
	size_t free_requests;
	uint8_t *staging;
	uint8_t *zeroes;
};

struct worker {
	pthread_t thread;
	bool stop;
	int epoll_fd;
	struct worker_clock clock;
	struct worker_memory memory;
	struct timers timers;
	struct watch mail_watch;
	struct watch alarm_watch; /* timerfd for long timeouts; see worker.c */
	uint64_t alarm_ns;        /* its expiry time; 0: not armed */
	struct mailbox mailbox;   /* from the main loop */
	struct mailbox *outbox;   /* to the main loop */
	struct deferred_free *deferred_frees;
	struct link **links;       /* indexed by session ID; PLANE_SESSIONS_MAX entries */
	struct list open_links;    /* the same links as a list */
	uint64_t revalidation_seq; /* number of LUN revalidations started so far */
	struct list maps;          /* struct engine_map */
	struct list fresh;         /* struct io: new, and ready for path selection */
	struct list retries; /* struct io: resent or no longer held, and ready for path selection */
	struct list delayed; /* struct io: sorted by retry time */
	struct timer delay_timer;
	struct timer stall_timer; /* armed while any I/O is open; see stall.c */
	struct list waiting_maps; /* struct engine_map: with I/O that found all paths full */
	struct list dirty_links;  /* links with output to flush */
	struct list dirty_clients;
	struct list memory_waiters; /* clients that wait for memory and hold none, in FIFO order */
	/* clients that wait for memory and hold some; served after ->memory_waiters */
	struct list memory_waiters_holding;
	/* waiting clients of maps without a usable path; no memory is reserved for them */
	struct list memory_waiters_no_path;
	uint32_t clients;          /* connections to all maps */
	uint32_t rejected_clients; /* additional connections that only get a rejection message */
	struct list full_maps;     /* struct engine_map: maps that are rejecting clients */
	uint64_t sequence;         /* of the most recently started I/O */
};

/* worker.c */

/**
 * Start the thread. Returns 0 or a negative errno.
 * @memory_bytes: limit for the data buffers of all clients; see struct plane_nbd
 */
int worker_start(struct worker *worker, struct mailbox *outbox, size_t memory_bytes);

/** Stop the thread and free everything it owns. Blocks until the thread has exited. */
void worker_stop(struct worker *worker);

/* worker-services.c */

/** Add watch->fd to epoll for @events. The caller still owns the descriptor. 0 or -errno. */
int worker_watch(struct worker *worker, struct watch *watch, uint32_t events);
void worker_rewatch(struct worker *worker, struct watch *watch, uint32_t events);
void worker_unwatch(struct worker *worker, struct watch *watch);

void worker_defer_free(struct worker *worker, struct deferred_free *deferred_free);

/** Post @message to the main loop. */
void worker_post(struct worker *worker, struct message *message);

/** Return the description of @error. Unlike strerror(), this uses no static buffer. */
static inline const char *errno_text(int error)
{
	const char *text = strerrordesc_np(error);

	return text ? text : "unknown error";
}
