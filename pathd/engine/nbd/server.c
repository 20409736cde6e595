/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Accepts, limits and closes the NBD connections of a map, and describes its export. */
#include "server.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/engine.h"
#include "engine/map.h"
#include "util/shortage.h"

/* Our limit, so that the clients of one map do not lock out those of the others. */
#define CLIENTS_PER_MAP 1024

#define SOCKET_BUFFER_BYTES ((size_t)4 << 20)
/* send buffers of all clients together; with many clients each gets a smaller buffer */
#define SOCKET_BUFFERS_BYTES ((size_t)16 << 20)
#define ACCEPT_ROUNDS 16
#define ACCEPT_PAUSE_MS 100

/* ---- client limits ---- */

/** Return why no further client can be accepted, or NULL if one can. */
static const char *full_reason(const struct worker *worker, const struct engine_map *map)
{
	const struct plane_nbd *settings = map->service.settings;

	if (map->counters.clients >= CLIENTS_PER_MAP)
		return "this map has reached the limit of 1024 clients";
	if (worker->clients / CLIENTS_PER_MIB >= settings->memory_mib)
		return "pathd has reached the client limit for its memory setting (memory in [nbd] "
		       "of pathd.conf)";
	return NULL;
}

static void set_full(struct worker *worker, struct engine_map *map, const char *why)
{
	if (map->service.full_reason == why)
		return;
	list_remove(&map->service.full_node);
	if (why)
		list_append(&worker->full_maps, &map->service.full_node);
	counter_set(map->service.full_reason, why);
	engine_notify_map_clients(worker, map);
}

static void update_client_count(struct worker *worker, struct engine_map *map, int change)
{
	struct engine_map *full, *after;

	worker->clients += (uint32_t)change;
	counter_add(map->counters.clients, (uint32_t)change);
	engine_notify_map_clients(worker, map);
	list_for_each_safe(full, after, &worker->full_maps, service.full_node)
		if (!full_reason(worker, full))
			set_full(worker, full, NULL);
}

/* ---- connections ---- */

static void free_client(struct worker *worker, struct deferred_free *deferred_free)
{
	free(container_of(deferred_free, struct nbd_client, deferred_free));
}

void client_close(struct worker *worker, struct nbd_client *client)
{
	struct request *request;

	if (client->state == CLIENT_CLOSED)
		return;
	client->state = CLIENT_CLOSED;
	worker_unwatch(worker, &client->watch);
	timers_release(&worker->timers, &client->handshake_timer);
	close(client->watch.fd);
	list_remove(&client->memory_wait_node);
	client_drop_tail(worker, client);
	if (client->handshake.reject_reason)
		worker->rejected_clients--;
	else
		update_client_count(worker, client->map, -1);
	if (client->input.filling) {
		request_free(worker, client->input.filling);
		client->input.filling = NULL;
	}
	while (!list_empty(&client->output.replies)) {
		request_free(worker, list_first(&client->output.replies, struct request, node));
	}
	if (!client->sent_disconnect)
		map_cancel(worker, client->map, client);
	/*
	 * The target may execute its in-flight writes at any time, so later overlapping I/O must
	 * wait.
	 */
	list_for_each(request, &client->running, node)
		request_add_ordered(request);
}

void client_reap(struct worker *worker, struct nbd_client *client)
{
	if (client->state == CLIENT_CLOSING && client->requests == 0)
		client_close(worker, client);
	if (client->state != CLIENT_CLOSED || client->requests > 0 || list_empty(&client->node))
		return;
	list_remove(&client->node);
	list_remove(&client->output.dirty_node);
	worker_defer_free(worker, &client->deferred_free);
	map_reap(worker, client->map);
}

/** The client did not select an export in time. */
static void on_handshake_timer(void *context, struct timer *timer)
{
	struct nbd_client *client = container_of(timer, struct nbd_client, handshake_timer);

	client_close(context, client);
	client_reap(context, client);
}

static struct nbd_client *new_client(struct engine_map *map, int fd)
{
	struct nbd_client *client = calloc(1, sizeof(*client));

	if (!client)
		return NULL;
	client->watch = (struct watch){ .fd = fd, .ready = client_on_ready };
	client->handshake_timer.fire = on_handshake_timer;
	client->deferred_free.free = free_client;
	client->map = map;
	client->state = CLIENT_HANDSHAKE;
	list_init(&client->node);
	list_init(&client->memory_wait_node);
	list_init(&client->running);
	list_init(&client->output.replies);
	list_init(&client->output.dirty_node);
	return client;
}

/** Request a send buffer that holds a whole batch of replies. A smaller one also works. */
static void size_buffers(const struct worker *worker, int fd)
{
	const int bytes = (int)client_share(worker, SOCKET_BUFFERS_BYTES, SOCKET_BUFFER_BYTES);

	if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes)) < 0)
		setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
}

/** Register @client with epoll and start its handshake timer. Returns false if out of resources. */
static bool start_client(struct worker *worker, struct nbd_client *client)
{
	const uint32_t timeout_ms = client->map->service.settings->handshake_timeout_ms;

	if (timers_reserve(&worker->timers, 1) < 0)
		return false;
	if (worker_watch(worker, &client->watch, EPOLLIN) < 0) {
		timers_release(&worker->timers, &client->handshake_timer);
		return false;
	}
	timer_arm(&worker->timers, &client->handshake_timer,
		  worker->clock.now_ns + timeout_ms * NS_PER_MS);
	return true;
}

static void accept_client(struct worker *worker, struct engine_map *map, int fd)
{
	const char *full = full_reason(worker, map);
	struct nbd_client *client = NULL;
	uint8_t hello[NBD_HELLO_BYTES];

	nbd_hello_encode(hello);
	if (full)
		set_full(worker, map, full);
	else
		size_buffers(worker, fd);
	if ((!full || worker->rejected_clients < REJECTED_CLIENTS_MAX) &&
	    send(fd, hello, sizeof(hello), MSG_DONTWAIT | MSG_NOSIGNAL) == sizeof(hello))
		client = new_client(map, fd);
	if (!client) {
		close(fd);
		return;
	}
	if (!start_client(worker, client)) {
		close(fd);
		free_client(worker, &client->deferred_free);
		return;
	}
	list_append(&map->service.clients, &client->node);
	client->handshake.reject_reason = full;
	if (full)
		worker->rejected_clients++;
	else
		update_client_count(worker, map, 1);
}

static void on_accept_timer(void *context, struct timer *timer)
{
	struct engine_map *map = container_of(timer, struct engine_map, service.accept_timer);

	worker_rewatch(context, &map->service.listener, EPOLLIN);
}

/*
 * accept4() has run out of descriptors or memory. The client stays in the backlog, so the listener
 * would stay readable; stop polling it for a while.
 */
static void pause_listener(struct worker *worker, struct engine_map *map)
{
	worker_rewatch(worker, &map->service.listener, 0);
	timer_arm(&worker->timers, &map->service.accept_timer,
		  worker->clock.now_ns + ACCEPT_PAUSE_MS * NS_PER_MS);
}

static void on_listener(struct worker *worker, struct watch *watch, uint32_t events)
{
	struct engine_map *map = container_of(watch, struct engine_map, service.listener);

	if (map->removed) /* removed earlier in this pass; the event is stale */
		return;
	for (int round = 0; round < ACCEPT_ROUNDS; round++) {
		int fd;

		/* The reserve is for the recovery of paths. */
		if (shortages() & SHORTAGE_DESCRIPTORS) {
			pause_listener(worker, map);
			return;
		}
		fd = SHORTAGE_RETRY(-1,
				    accept4(watch->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK));
		if (fd < 0) {
			if (errno != EAGAIN && errno != EINTR && errno != ECONNABORTED)
				pause_listener(worker, map);
			return;
		}
		accept_client(worker, map, fd);
	}
}

int map_service_start(struct worker *worker, struct engine_map *map)
{
	map->service.listener.ready = on_listener;
	map->service.accept_timer.fire = on_accept_timer;
	return worker_watch(worker, &map->service.listener, EPOLLIN);
}

void map_service_set_names(struct map_service *service, const struct map_names *names)
{
	service->names = *names;
	service->export.name_count = names->count;
	for (size_t i = 0; i < names->count; i++)
		service->export.names[i] = service->names.text[i];
}

void map_service_replace_listener(struct worker *worker, struct engine_map *map, int fd)
{
	worker_unwatch(worker, &map->service.listener);
	close(map->service.listener.fd);
	map->service.listener.fd = fd;
	map_service_start(worker, map);
}

void map_service_stop(struct worker *worker, struct engine_map *map)
{
	struct nbd_client *client, *after;

	timer_disarm(&worker->timers, &map->service.accept_timer);
	list_remove(&map->service.full_node);
	if (map->service.listener.fd >= 0) {
		worker_unwatch(worker, &map->service.listener);
		close(map->service.listener.fd);
		map->service.listener.fd = -1;
	}
	list_for_each_safe(client, after, &map->service.clients, node) {
		if (client->input.filling) {
			request_free(worker, client->input.filling);
			client->input.filling = NULL;
		}
		/* A closed client's descriptor number may have been reused. */
		if (client->state != CLIENT_CLOSED) {
			client->state = CLIENT_CLOSING;
			list_remove(&client->memory_wait_node);
			worker_rewatch(worker, &client->watch,
				       client->watch.events & ~(uint32_t)EPOLLIN);
		}
		client_reap(worker, client);
	}
}

static uint32_t preferred_block(const struct plane_lun *lun)
{
	uint32_t bytes = MAX_OF(lun->physical_block_size, 4096U);

	/* The protocol requires a power of two. */
	if (bytes & (bytes - 1))
		bytes = 4096;
	bytes = MAX_OF(bytes, lun->block_size);
	return MIN_OF(bytes, NBD_PAYLOAD_MAX);
}

void service_update_export(struct engine_map *map)
{
	const struct plane_lun *lun = &map->spec.lun;
	struct nbd_export *export = &map->service.export;

	export->size_bytes = lun->capacity_blocks * lun->block_size;
	export->block_min = lun->block_size;
	export->block_preferred = preferred_block(lun);
	export->block_max = NBD_PAYLOAD_MAX;
	export->flags = NBD_FLAG_HAS_FLAGS | NBD_FLAG_SEND_FLUSH | NBD_FLAG_SEND_FUA |
			NBD_FLAG_CAN_MULTI_CONN;
	if (lun->read_only) {
		export->flags |= NBD_FLAG_READ_ONLY;
		return;
	}
	export->flags |= NBD_FLAG_SEND_WRITE_ZEROES;
	if (lun->unmap_max_blocks || lun->write_same_unmap)
		export->flags |= NBD_FLAG_SEND_TRIM;
	if (lun->write_same || lun->write_same_unmap)
		export->flags |= NBD_FLAG_SEND_FAST_ZERO;
}
