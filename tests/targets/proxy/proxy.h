/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * fault-proxy: a TCP proxy between initiator and target that injects network failures. Each path
 * has its own listening port and its own failure settings, which are controlled by text commands on
 * a Unix socket.
 */
#pragma once

#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#define PATHS_MAX 64
#define CHUNK_BYTES (128u << 10)
#define QUEUE_BYTES (1u << 20) /* queue limit per direction; reading stops above it */
#define TICK_MS 10

enum direction { TO_TARGET, TO_INITIATOR };

/** Failure settings for one direction of a path. */
struct fault_plan {
	bool stopped;        /* nothing is read or sent */
	bool dropped;        /* data is read, and so acknowledged, but discarded */
	uint32_t drip_bytes; /* rate limit in bytes per tick; 0: no limit */
	uint32_t delay_ms;
	uint32_t garbage_each; /* overwrite one byte in this many; 0: none */
	uint32_t inject_bytes; /* insert this many random bytes, once */
};

struct path {
	const char *name;
	struct sockaddr_in listen, target;
	char listen_text[32], target_text[32];
	int listen_fd; /* -1: connections are refused */
	bool silent;   /* accept new connections but never forward them */
	bool cutting;
	uint64_t cut_after; /* bytes left until the reset; valid if cutting */
	struct fault_plan plan[2];
	uint64_t bytes[2];
	uint32_t accepted;
};

/** Queued data that waits for its delay to expire or for space in the socket buffer. */
struct chunk {
	struct chunk *next;
	double due_ms;
	size_t bytes, sent;
	uint8_t data[];
};

struct flow {
	struct chunk *head, **tail;
	size_t queued;
	uint32_t allowance; /* bytes that drip_bytes still allows in this tick */
	bool ended;         /* the sender sent FIN */
};

/** The two sockets of a proxied connection. side[TO_TARGET] is the socket to the target. */
struct pair {
	struct pair *next, *previous;
	struct path *path;
	struct side {
		struct pair *pair;
		int fd;
		uint32_t events;
		bool parked; /* the peer closed, but this is hidden while the path is stopped */
	} side[2];
	struct flow flow[2];
	bool connecting, silent, dead, logged_in, carried;
	size_t rewritten; /* bytes to the initiator that were searched for addresses */
};

struct proxy {
	struct path paths[PATHS_MAX];
	size_t path_count;
	struct pair *pairs, *closed_pairs;
	const char *control_path;
	FILE *log;
	int epoll_fd, control_fd, timer_fd;
	bool rewrite;
	uint64_t random_state;
	uint8_t buffer[CHUNK_BYTES];
};

double now_ms(void);
uint32_t random_below(struct proxy *proxy, uint32_t limit);

/* pair.c */
void pair_accept(struct proxy *proxy, struct path *path);
void pair_on_ready(struct proxy *proxy, struct side *side, uint32_t events);
void pair_reset(struct proxy *proxy, struct pair *pair);
void pair_finish(struct proxy *proxy, struct pair *pair);
void pair_update(struct proxy *proxy, struct pair *pair);
void pair_tick(struct proxy *proxy);
void pair_free_closed(struct proxy *proxy);

/* faults.c */
size_t corrupt_chunk(struct proxy *proxy, struct path *path, enum direction direction,
		     uint8_t *data, size_t bytes);
void rewrite_addresses(const struct proxy *proxy, uint8_t *data, size_t bytes);
void watch_login(struct proxy *proxy, struct pair *pair, enum direction direction,
		 const uint8_t *data, size_t bytes);

/* control.c */
int path_listen(struct proxy *proxy, struct path *path);
void control_accept(struct proxy *proxy);
int control_send(const char *socket_path, char **words, int count);
