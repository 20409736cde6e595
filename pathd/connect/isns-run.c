/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Runs one query of an iSNS server: name resolution, connection to one of its addresses, data
 * transfer and timeouts.
 */
#include <errno.h>
#include <net/if.h>
#include <sys/epoll.h>

#include "base/cleanup.h"
#include "isns-sockets.h"
#include "util/memory.h"
#include "util/shortage.h"
#include "util/timer.h"

/* our limit, for a server that responds just before each request times out */
#define QUERY_MAX_MS 600000

struct isns_run {
	struct list node;
	struct sd_event *event;
	struct isns_run_plan plan;
	struct resolve *resolve; /* while the name is looked up */
	union resolve_address addresses[RESOLVE_ADDRESSES_MAX];
	size_t address_count;
	size_t tried;
	sd_event_source *socket; /* owns the descriptor */
	sd_event_source *timer;
	uint64_t end_ms;
	struct isns_query *query; /* NULL until it is connected */
};

int isns_send(sd_event_source *source, struct isns_wire *wire)
{
	const uint8_t *bytes;
	size_t length;
	ssize_t sent = 0;

	isns_wire_output(wire, &bytes, &length);
	if (length > 0)
		sent = send(sd_event_source_get_io_fd(source), bytes, length, MSG_NOSIGNAL);
	if (sent < 0 && errno != EAGAIN)
		return -errno;
	if (sent > 0)
		isns_wire_sent(wire, (size_t)sent);
	return sd_event_source_set_io_events(source, isns_wire_want(wire) > 0 ? EPOLLIN : EPOLLOUT);
}

ssize_t isns_read(sd_event_source *source, const struct isns_wire *wire, uint8_t *bytes,
		  size_t size)
{
	const size_t want = MIN_OF(isns_wire_want(wire), size);
	ssize_t length;

	if (want == 0)
		return 0;
	length = recv(sd_event_source_get_io_fd(source), bytes, want, 0);
	if (length < 0)
		return errno == EAGAIN ? 0 : -errno;
	return length > 0 ? length : -ECONNRESET;
}

void isns_host_encode(const union resolve_address *address, uint8_t out[16])
{
	if (address->any.sa_family == AF_INET6) {
		memcpy(out, &address->in6.sin6_addr, 16);
		return;
	}
	memset(out, 0, 10);
	memset(out + 10, 0xff, 2);
	memcpy(out + 12, &address->in.sin_addr, 4);
}

void isns_run_cancel(struct isns_run *run)
{
	if (!run)
		return;
	list_remove(&run->node);
	resolve_cancel(run->resolve);
	sd_event_source_disable_unref(run->socket);
	sd_event_source_disable_unref(run->timer);
	isns_query_free(run->query);
	free(run);
}

void isns_runs_cancel(struct list *runs)
{
	while (!list_empty(runs))
		isns_run_cancel(list_first(runs, struct isns_run, node));
}

static void finish(struct isns_run *run, const struct fault *fault)
{
	if (run->plan.ops->done)
		run->plan.ops->done(run->plan.owner, run->query, fault);
	isns_run_cancel(run);
}

static void restart_timeout(struct isns_run *run)
{
	timer_set(run->timer, MIN_OF(loop_now_ms(run->event) + run->plan.timeout_ms, run->end_ms));
}

/* ---- data transfer ---- */

/* Returns an isns_query_action, or a negative errno. */
static int transfer(struct isns_run *run, struct fault *fault)
{
	struct isns_wire *wire = isns_query_wire(run->query);
	uint8_t bytes[8192];

	for (unsigned int reads = 0;; reads++) {
		ssize_t length = isns_send(run->socket, wire);
		int action;

		if (length >= 0)
			length = reads < ISNS_READS_MAX
					 ? isns_read(run->socket, wire, bytes, sizeof(bytes))
					 : 0;
		if (length < 0)
			return fault_set(fault, (int)length, "connection lost: %s",
					 strerror((int)-length));
		if (length == 0)
			return ISNS_QUERY_WAIT;
		action = isns_query_receive(run->query, bytes, (size_t)length, fault);
		if (isns_wire_take_scn(wire) && run->plan.ops->changed)
			run->plan.ops->changed(run->plan.owner);
		if (action < 0 || action == ISNS_QUERY_FINISH)
			return action;
		if (action == ISNS_QUERY_SEND)
			restart_timeout(run);
	}
}

/* ---- connecting ---- */

static int on_socket(sd_event_source *source, int fd, uint32_t events, void *owner);

static int start_connect(struct isns_run *run, union resolve_address *address)
{
	const bool ipv6 = address->any.sa_family == AF_INET6;
	const char *zone = strchr(run->plan.server.host, '%');
	cleanup(closep) int fd =
		SHORTAGE_RETRY(-1, socket(address->any.sa_family,
					  SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	int code;

	if (fd < 0)
		return -errno;
	if (ipv6 && zone)
		address->in6.sin6_scope_id = if_nametoindex(zone + 1);
	if (connect(fd, &address->any, ipv6 ? sizeof(address->in6) : sizeof(address->in)) < 0 &&
	    errno != EINPROGRESS)
		return -errno;
	code = sd_event_add_io(run->event, &run->socket, fd, EPOLLOUT, on_socket, run);
	if (code < 0)
		return code;
	sd_event_source_set_io_fd_own(run->socket, true);
	take_fd(&fd);
	restart_timeout(run);
	return 0;
}

/*
 * Connects to the next address. @code is the error of the previous one, reported if none is left.
 */
static void connect_next(struct isns_run *run, int code)
{
	struct fault fault;

	run->socket = sd_event_source_disable_unref(run->socket);
	while (code < 0 && run->tried < run->address_count)
		code = start_connect(run, &run->addresses[run->tried++]);
	if (code == 0)
		return;
	fault_set(&fault, code, "cannot connect: %s", strerror(-code));
	finish(run, &fault);
}

static int begin_query(struct isns_run *run, int fd)
{
	union resolve_address local;
	socklen_t local_length = sizeof(local);
	int error = 0;
	socklen_t length = sizeof(error);

	if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &length) < 0 ||
	    getsockname(fd, &local.any, &local_length) < 0)
		return -errno;
	if (error != 0)
		return -error;
	if (run->plan.ops->connected)
		run->plan.ops->connected(run->plan.owner, &local, &run->addresses[run->tried - 1],
					 &run->plan.config);
	run->query = isns_query_new(&run->plan.config);
	restart_timeout(run);
	return run->query ? 0 : -ENOMEM;
}

static int on_socket(sd_event_source *source, int fd, uint32_t events, void *owner)
{
	struct isns_run *run = owner;
	struct fault fault = { 0 };
	int code = run->query ? 0 : begin_query(run, fd);

	if (code < 0) {
		connect_next(run, code);
		return 0;
	}
	code = transfer(run, &fault);
	if (code != ISNS_QUERY_WAIT)
		finish(run, code < 0 ? &fault : NULL);
	return 0;
}

static void on_resolved(void *owner, const struct resolve_result *result)
{
	struct isns_run *run = owner;

	run->resolve = NULL;
	if (result->code < 0) {
		finish(run, result->fault);
		return;
	}
	run->address_count = result->count;
	memcpy(run->addresses, result->addresses, result->count * sizeof(*result->addresses));
	connect_next(run, -ENOENT);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct isns_run *run = owner;
	struct fault fault;

	if (!run->query && !run->resolve) {
		connect_next(run, -ETIMEDOUT);
		return 0;
	}
	if (loop_now_ms(run->event) >= run->end_ms)
		fault_set(&fault, -ETIMEDOUT, "query did not complete within %d s",
			  QUERY_MAX_MS / 1000);
	else
		fault_set(&fault, -ETIMEDOUT, "no response %swithin %u ms",
			  run->resolve ? "from the DNS server " : "", run->plan.timeout_ms);
	finish(run, &fault);
	return 0;
}

int isns_run_start(struct sd_event *event, struct pool *pool, const struct isns_run_plan *plan,
		   struct list *runs, struct isns_run **out, struct fault *fault)
{
	cleanup(freep) struct isns_run *run = memory_new(sizeof(*run));
	const struct iscsi_address *server = &plan->server;

	run->event = event;
	run->plan = *plan;
	run->end_ms = loop_now_ms(event) + QUERY_MAX_MS;
	run->timer = timer_new(event, on_timer, run);
	if (resolve_numeric(server->host, server->port, &run->addresses[0]) == 0) {
		run->address_count = 1;
		timer_set(run->timer, 0); /* on_timer() starts the connect */
	} else {
		run->resolve = resolve_start(pool, server->host, server->port, on_resolved, run);
		restart_timeout(run);
	}
	if (run->address_count == 0 && !run->resolve) {
		sd_event_source_disable_unref(run->timer);
		return fault_set(fault, -ENOMEM, "cannot resolve the host name: out of memory");
	}
	list_append(runs, &run->node);
	*out = take(run);
	return 0;
}
