/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Forwards the data of one proxied connection between its two sockets. */
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy.h"

static int connect_to(const struct sockaddr_in *address)
{
	const int on = 1;
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (connect(fd, (const struct sockaddr *)address, sizeof(*address)) &&
	    errno != EINPROGRESS) {
		close(fd);
		return -1;
	}
	return fd;
}

static void log_event(const struct proxy *proxy, const char *what, const struct path *path)
{
	if (proxy->log)
		fprintf(proxy->log, "%s %s at %.3f\n", what, path->name, now_ms());
}

/**
 * pair_accept - accept a connection and connect to the target. On a silent path, only accept it.
 */
void pair_accept(struct proxy *proxy, struct path *path)
{
	const int on = 1;
	const int fd = accept4(path->listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	struct pair *pair;

	if (fd < 0)
		return;
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	pair = calloc(1, sizeof(*pair));
	if (!pair)
		abort();
	path->accepted++;
	log_event(proxy, "connect", path);
	pair->path = path;
	pair->silent = path->silent;
	pair->connecting = !path->silent;
	pair->side[TO_INITIATOR] = (struct side){ .pair = pair, .fd = fd };
	pair->side[TO_TARGET] =
		(struct side){ .pair = pair, .fd = path->silent ? -1 : connect_to(&path->target) };
	for (int i = 0; i < 2; i++) {
		struct epoll_event event = { .data.ptr = &pair->side[i] };

		pair->flow[i].tail = &pair->flow[i].head;
		if (pair->side[i].fd >= 0)
			epoll_ctl(proxy->epoll_fd, EPOLL_CTL_ADD, pair->side[i].fd, &event);
	}
	pair->next = proxy->pairs;
	if (pair->next)
		pair->next->previous = pair;
	proxy->pairs = pair;
	if (!path->silent && pair->side[TO_TARGET].fd < 0)
		return pair_reset(proxy, pair);
	pair_update(proxy, pair);
}

/**
 * pair_finish - close both sockets. pair_free_closed() frees the pair after the current batch of
 * events.
 */
void pair_finish(struct proxy *proxy, struct pair *pair)
{
	if (pair->dead)
		return;
	pair->dead = true;
	log_event(proxy, "close", pair->path);
	for (int i = 0; i < 2; i++) {
		struct chunk *chunk = pair->flow[i].head;

		while (chunk) {
			struct chunk *const next = chunk->next;

			free(chunk);
			chunk = next;
		}
		pair->flow[i].head = NULL;
		if (pair->side[i].fd >= 0)
			close(pair->side[i].fd);
	}
	if (pair->next)
		pair->next->previous = pair->previous;
	if (pair->previous)
		pair->previous->next = pair->next;
	else
		proxy->pairs = pair->next;
	pair->next = proxy->closed_pairs;
	proxy->closed_pairs = pair;
}

/** pair_reset - close both sockets with a TCP RST. */
void pair_reset(struct proxy *proxy, struct pair *pair)
{
	const struct linger now = { .l_onoff = 1 };

	for (int i = 0; i < 2; i++)
		if (pair->side[i].fd >= 0)
			setsockopt(pair->side[i].fd, SOL_SOCKET, SO_LINGER, &now, sizeof(now));
	pair_finish(proxy, pair);
}

void pair_free_closed(struct proxy *proxy)
{
	while (proxy->closed_pairs) {
		struct pair *const pair = proxy->closed_pairs;

		proxy->closed_pairs = pair->next;
		free(pair);
	}
}

/* A chunk may be sent when its delay has expired and the rate limit allows it. */
static bool may_send(const struct pair *pair, enum direction direction)
{
	const struct flow *flow = &pair->flow[direction];
	const struct fault_plan *plan = &pair->path->plan[direction];

	return flow->head && !plan->stopped && (!plan->drip_bytes || flow->allowance) &&
	       flow->head->due_ms <= now_ms();
}

/** pair_update - set the epoll events of both sockets according to the current state. */
void pair_update(struct proxy *proxy, struct pair *pair)
{
	for (int i = 0; i < 2 && !pair->dead; i++) {
		struct side *side = &pair->side[i];
		const enum direction outbound = (enum direction)i;
		const enum direction inbound = (enum direction) !i;
		const struct flow *flow = &pair->flow[inbound];
		struct epoll_event event = { .data.ptr = side };

		if (side->fd < 0 || (side->parked && pair->path->plan[inbound].stopped))
			continue;
		if (side->parked) {
			side->parked = false;
			side->events = 0;
			epoll_ctl(proxy->epoll_fd, EPOLL_CTL_ADD, side->fd, &event);
		}
		if (pair->silent) {
			event.events = EPOLLRDHUP;
		} else if (pair->connecting) {
			event.events = i == TO_TARGET ? EPOLLOUT : 0;
		} else {
			if (!pair->path->plan[inbound].stopped && !flow->ended &&
			    flow->queued < QUEUE_BYTES && pair->side[inbound].fd >= 0)
				event.events |= EPOLLIN;
			if (may_send(pair, outbound))
				event.events |= EPOLLOUT;
		}
		if (event.events == side->events)
			continue;
		side->events = event.events;
		epoll_ctl(proxy->epoll_fd, EPOLL_CTL_MOD, side->fd, &event);
	}
}

static void send_queued(struct proxy *proxy, struct pair *pair, enum direction direction)
{
	struct flow *flow = &pair->flow[direction];
	const bool drips = pair->path->plan[direction].drip_bytes != 0;

	while (may_send(pair, direction)) {
		struct chunk *chunk = flow->head;
		size_t bytes = chunk->bytes - chunk->sent;
		ssize_t sent;

		if (drips && bytes > flow->allowance)
			bytes = flow->allowance;
		sent = send(pair->side[direction].fd, chunk->data + chunk->sent, bytes,
			    MSG_NOSIGNAL | MSG_DONTWAIT);
		if (sent < 0) {
			if (errno != EAGAIN)
				pair_reset(proxy, pair);
			return;
		}
		chunk->sent += (size_t)sent;
		flow->queued -= (size_t)sent;
		flow->allowance -= drips ? (uint32_t)sent : 0;
		if (chunk->sent < chunk->bytes)
			continue;
		flow->head = chunk->next;
		if (!flow->head)
			flow->tail = &flow->head;
		free(chunk);
	}
	if (!flow->head && flow->ended)
		pair_finish(proxy, pair);
}

static void enqueue(struct pair *pair, enum direction direction, const uint8_t *data, size_t bytes)
{
	struct flow *flow = &pair->flow[direction];
	struct chunk *chunk = malloc(sizeof(*chunk) + bytes);

	if (!chunk)
		abort();
	*chunk = (struct chunk){ .bytes = bytes,
				 .due_ms = now_ms() + pair->path->plan[direction].delay_ms };
	memcpy(chunk->data, data, bytes);
	*flow->tail = chunk;
	flow->tail = &chunk->next;
	flow->queued += bytes;
}

/*
 * Fast path: if nothing is queued and no delay or limit is set, forward the data without queueing
 * it. Returns the number of bytes sent.
 */
static size_t send_straight(struct pair *pair, enum direction direction, const uint8_t *data,
			    size_t bytes)
{
	const struct fault_plan *plan = &pair->path->plan[direction];
	ssize_t sent;

	if (pair->flow[direction].head || plan->delay_ms || plan->drip_bytes || plan->stopped)
		return 0;
	sent = send(pair->side[direction].fd, data, bytes, MSG_NOSIGNAL | MSG_DONTWAIT);
	return sent > 0 ? (size_t)sent : 0;
}

static bool cut_now(struct proxy *proxy, struct path *path, size_t bytes)
{
	if (!path->cutting)
		return false;
	if (path->cut_after > bytes) {
		path->cut_after -= bytes;
		return false;
	}
	path->cutting = false;
	log_event(proxy, "cut", path);
	return true;
}

static void receive(struct proxy *proxy, struct pair *pair, enum direction direction)
{
	struct path *path = pair->path;
	uint8_t *data = proxy->buffer;
	/* Leave half of the buffer free for injected bytes. */
	const ssize_t got = recv(pair->side[!direction].fd, data, CHUNK_BYTES / 2, MSG_DONTWAIT);
	size_t bytes, sent;

	if (got < 0) {
		if (errno != EAGAIN)
			pair_reset(proxy, pair);
		return;
	}
	if (got == 0) {
		pair->flow[direction].ended = true;
		if (!pair->flow[direction].head)
			pair_finish(proxy, pair);
		return;
	}
	bytes = (size_t)got;
	path->bytes[direction] += bytes;
	if (path->plan[direction].dropped)
		return;
	if (proxy->log)
		watch_login(proxy, pair, direction, data, bytes);
	if (proxy->rewrite && direction == TO_INITIATOR && pair->rewritten < QUEUE_BYTES) {
		pair->rewritten += bytes;
		rewrite_addresses(proxy, data, bytes);
	}
	bytes = corrupt_chunk(proxy, path, direction, data, bytes);
	sent = send_straight(pair, direction, data, bytes);
	if (sent < bytes)
		enqueue(pair, direction, data + sent, bytes - sent);
	if (cut_now(proxy, path, bytes))
		pair_reset(proxy, pair);
}

void pair_on_ready(struct proxy *proxy, struct side *side, uint32_t events)
{
	struct pair *pair = side->pair;
	const enum direction outbound = side == &pair->side[TO_TARGET] ? TO_TARGET : TO_INITIATOR;

	if (pair->dead)
		return;
	if (pair->connecting && outbound == TO_TARGET) {
		if (events & (EPOLLERR | EPOLLHUP))
			return pair_reset(proxy, pair);
		pair->connecting = false;
	} else if (pair->silent) {
		return pair_reset(proxy, pair);
	} else if (pair->path->plan[!outbound].stopped) {
		/*
		 * A black hole must not reveal that one side has closed. Data that this side sent
		 * may still be delivered later.
		 */
		if (events & (EPOLLERR | EPOLLHUP)) {
			epoll_ctl(proxy->epoll_fd, EPOLL_CTL_DEL, side->fd, NULL);
			side->parked = true;
			return;
		}
	} else if (events & (EPOLLIN | EPOLLERR | EPOLLHUP)) {
		receive(proxy, pair, (enum direction) !outbound);
	}
	if (!pair->dead && (events & EPOLLOUT))
		send_queued(proxy, pair, outbound);
	if (!pair->dead)
		pair_update(proxy, pair);
}

/**
 * pair_tick - refill the rate limits and send the delayed chunks that are due. Runs every TICK_MS.
 */
void pair_tick(struct proxy *proxy)
{
	struct pair *next;

	for (struct pair *pair = proxy->pairs; pair; pair = next) {
		next = pair->next;
		for (int i = 0; i < 2 && !pair->dead; i++) {
			pair->flow[i].allowance = pair->path->plan[i].drip_bytes;
			if (pair->flow[i].head && !pair->connecting)
				send_queued(proxy, pair, (enum direction)i);
		}
		if (!pair->dead)
			pair_update(proxy, pair);
	}
}
