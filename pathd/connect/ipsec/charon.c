/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "charon.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/un.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "base/fnv.h"
#include "util/shortage.h"
#include "util/timer.h"
#include "pathd/cause.h"
#include "vici.h"

/* time for three IKE attempts; restarting is faster than charon's growing backoff */
#define EXCHANGE_MS "14000"
#define TOTAL_TIMEOUT_MS 20000 /* EXCHANGE_MS plus time for the other steps */
#define RESPONSE_MAX 16384     /* our limit; the longest packet is a log line */
#define NAME_SIZE (2 * INET6_ADDRSTRLEN + 16)

enum step {
	STEP_TERMINATE_OLD,
	STEP_LOAD_KEY,
	STEP_LOAD_CONNECTION,
	STEP_SUBSCRIBE_LOG,
	STEP_INITIATE, /* last step of a successful negotiation; the rest clean up */
	STEP_TERMINATE,
	STEP_UNLOAD_CONNECTION, /* this and STEP_TERMINATE run once per source */
	STEP_UNLOAD_KEY,
};

/** Allocated in memory that is excluded from core dumps. */
struct charon_exchange {
	int fd;
	sd_event_source *io;
	sd_event_source *timer;
	charon_done_fn done;
	void *owner;
	enum step step;
	struct xfrm_sources sources; /* the last entry is the current one */
	union resolve_address portal;
	struct secret key;             /* length 0: unload everything */
	const struct refusal *refusal; /* cause found in charon's log, or NULL */
	struct fault fault;
	struct vici_packet request;
	size_t received;
	uint8_t response[RESPONSE_MAX];
};

/*
 * charon's response reports only that the negotiation failed. The cause appears in its log, with
 * the names from RFC 7296, 3.10.1.
 */
static const struct refusal {
	const char *logged;
	enum cause cause;
	const char *text;
} refusals[] = {
	{ "AUTHENTICATION_FAILED", CAUSE_IPSEC_KEY_REJECTED,
	  "the portal rejected the IPsec pre-shared key for this host's address" },
	{ "MAC mismatched", CAUSE_IPSEC_KEY_REJECTED,
	  "the portal uses a different IPsec pre-shared key" },
	{ "NO_PROPOSAL_CHOSEN", CAUSE_IPSEC_NEGOTIATION_FAILED,
	  "the portal has no IPsec configuration for this host, or requires different algorithms" },
	{ "TS_UNACCEPTABLE", CAUSE_IPSEC_NEGOTIATION_FAILED,
	  "the portal has no IPsec policy for this TCP port" },
	{ "unable to install", CAUSE_IPSEC_UNAVAILABLE,
	  "cannot install the negotiated IPsec keys in the kernel" },
};

/* ---- requests ---- */

static const char *host_text(const union resolve_address *address, char text[INET6_ADDRSTRLEN])
{
	const bool ipv6 = address->any.sa_family == AF_INET6;

	return inet_ntop(address->any.sa_family,
			 ipv6 ? (const void *)&address->in6.sin6_addr
			      : (const void *)&address->in.sin_addr,
			 text, INET6_ADDRSTRLEN);
}

/*
 * Derives the reqid from the name. It must be stable because sockets are pinned to it, and far from
 * the values that IKE daemons assign sequentially.
 */
static uint32_t request_id(const char *name)
{
	return 0x40000000 | fnv32(FNV32_BASIS, name, strlen(name)) >> 2;
}

static void put_side(struct vici_packet *request, const char *side, const char *host)
{
	vici_open_section(request, side);
	vici_put(request, "auth", "psk");
	vici_put(request, "id", host);
	vici_close_section(request);
}

static void put_child(struct vici_packet *request, const char *name,
		      const union resolve_address *portal)
{
	const uint16_t port = portal->any.sa_family == AF_INET6 ? portal->in6.sin6_port
								: portal->in.sin_port;
	char text[32];

	vici_open_section(request, "children");
	vici_open_section(request, "iscsi");
	vici_put(request, "mode", "transport");
	vici_put_list(request, "local_ts", "dynamic[tcp]");
	snprintf(text, sizeof(text), "dynamic[tcp/%u]", ntohs(port));
	vici_put_list(request, "remote_ts", text);
	snprintf(text, sizeof(text), "%u", XFRM_OWN_PRIORITY);
	vici_put(request, "priority", text);
	snprintf(text, sizeof(text), "%u", request_id(name));
	vici_put(request, "reqid", text);
	vici_close_section(request);
	vici_close_section(request);
}

static void encode_step(struct charon_exchange *exchange)
{
	struct vici_packet *request = &exchange->request;
	char source[INET6_ADDRSTRLEN] = "", portal[INET6_ADDRSTRLEN];
	char name[NAME_SIZE], key_name[NAME_SIZE];

	if (exchange->sources.count > 0)
		host_text(&exchange->sources.all[exchange->sources.count - 1], source);
	snprintf(key_name, sizeof(key_name), "pathd-%s", host_text(&exchange->portal, portal));
	snprintf(name, sizeof(name), "pathd-%s-from-%s", portal, source);
	switch (exchange->step) {
	case STEP_TERMINATE_OLD:
	case STEP_TERMINATE:
		vici_begin(request, VICI_REQUEST, "terminate");
		vici_put(request, "ike", name);
		vici_put(request, "force", "yes"); /* the peer may not respond */
		break;
	case STEP_LOAD_KEY:
		vici_begin(request, VICI_REQUEST, "load-shared");
		vici_put(request, "id", key_name);
		vici_put(request, "type", "IKE");
		vici_put_bytes(request, "data", exchange->key.bytes, exchange->key.length);
		vici_put_list(request, "owners", portal);
		break;
	case STEP_LOAD_CONNECTION:
		vici_begin(request, VICI_REQUEST, "load-conn");
		vici_open_section(request, name);
		vici_put(request, "version", "2");
		vici_put(request, "mobike", "no"); /* a path must stay on its interface */
		vici_put_list(request, "local_addrs", source);
		vici_put_list(request, "remote_addrs", portal);
		put_side(request, "local", source);
		put_side(request, "remote", portal);
		put_child(request, name, &exchange->portal);
		vici_close_section(request);
		break;
	case STEP_SUBSCRIBE_LOG:
		vici_begin(request, VICI_REGISTER, "control-log");
		break;
	case STEP_INITIATE:
		vici_begin(request, VICI_REQUEST, "initiate");
		vici_put(request, "ike", name);
		vici_put(request, "child", "iscsi");
		vici_put(request, "timeout", EXCHANGE_MS);
		break;
	case STEP_UNLOAD_CONNECTION:
		vici_begin(request, VICI_REQUEST, "unload-conn");
		vici_put(request, "name", name);
		break;
	case STEP_UNLOAD_KEY:
		vici_begin(request, VICI_REQUEST, "unload-shared");
		vici_put(request, "id", key_name);
		break;
	}
}

static int fail_no_daemon(struct fault *fault, int error)
{
	return fault_set_cause(
		fault, CAUSE_IPSEC_NO_IKE_DAEMON, -ENOLINK,
		"cannot reach strongSwan's IKE daemon, which IPsec requires, at " CHARON_SOCKET
		": %s",
		strerror(error));
}

/* Only one small request is outstanding at a time, so it always fits into the socket buffer. */
static int send_request(struct charon_exchange *exchange, enum step step, struct fault *fault)
{
	exchange->step = step;
	encode_step(exchange);
	if (send(exchange->fd, exchange->request.bytes, exchange->request.size, MSG_NOSIGNAL) !=
	    (ssize_t)exchange->request.size)
		return fail_no_daemon(fault, errno);
	return 0;
}

/* ---- responses ---- */

static void note_failure(struct charon_exchange *exchange, const uint8_t *bytes, size_t size)
{
	static const char late[] = "not established after";

	if (exchange->refusal)
		fault_set_cause(&exchange->fault, exchange->refusal->cause, -EPROTO, "%s",
				exchange->refusal->text);
	else if (exchange->step != STEP_INITIATE)
		fault_set_cause(&exchange->fault, CAUSE_IPSEC_NEGOTIATION_FAILED, -EPROTO,
				"strongSwan rejected the IPsec %s",
				exchange->step == STEP_LOAD_KEY ? "key" : "connection");
	else if (memmem(bytes, size, late, sizeof(late) - 1))
		fault_set_cause(&exchange->fault, CAUSE_IPSEC_NEGOTIATION_FAILED, -ETIMEDOUT,
				"no response from the portal's IKE daemon");
	else
		fault_set_cause(&exchange->fault, CAUSE_IPSEC_NEGOTIATION_FAILED, -EPROTO,
				"IPsec key negotiation failed");
}

/*
 * Selects the next step, or returns false if there is none. Errors from terminating or unloading
 * are ignored, because the object may not exist.
 */
static bool choose_next(struct charon_exchange *exchange, const uint8_t *bytes, size_t size,
			enum step *next)
{
	*next = exchange->step + 1;
	switch (exchange->step) {
	case STEP_LOAD_KEY:
	case STEP_LOAD_CONNECTION:
	case STEP_INITIATE:
		if (vici_is_success(bytes, size))
			return exchange->step != STEP_INITIATE;
		note_failure(exchange, bytes, size);
		*next = STEP_TERMINATE;
		break;
	case STEP_UNLOAD_CONNECTION:
		if (--exchange->sources.count > 0)
			*next = STEP_TERMINATE;
		/* after a failed negotiation, other sources may need the key */
		return exchange->key.length == 0;
	case STEP_UNLOAD_KEY:
		return false;
	case STEP_TERMINATE_OLD:
	case STEP_SUBSCRIBE_LOG:
	case STEP_TERMINATE:
		break;
	}
	return true;
}

static bool handle_packet(struct charon_exchange *exchange, const uint8_t *bytes, size_t size)
{
	enum step next;

	if (size == 0 || bytes[0] != VICI_EVENT)
		return choose_next(exchange, bytes, size, &next) &&
		       send_request(exchange, next, &exchange->fault) == 0;
	for (size_t i = 0; i < ARRAY_SIZE(refusals) && !exchange->refusal; i++)
		if (memmem(bytes, size, refusals[i].logged, strlen(refusals[i].logged)))
			exchange->refusal = &refusals[i];
	return true;
}

/* Returns false when the exchange has finished. */
static bool handle_packets(struct charon_exchange *exchange)
{
	while (exchange->received >= VICI_LENGTH_BYTES) {
		const size_t size = get_be32(exchange->response);

		if (size > sizeof(exchange->response) - VICI_LENGTH_BYTES) {
			fail_no_daemon(&exchange->fault, EMSGSIZE);
			return false;
		}
		if (exchange->received < VICI_LENGTH_BYTES + size)
			break;
		if (!handle_packet(exchange, exchange->response + VICI_LENGTH_BYTES, size))
			return false;
		exchange->received -= VICI_LENGTH_BYTES + size;
		memmove(exchange->response, exchange->response + VICI_LENGTH_BYTES + size,
			exchange->received);
	}
	return true;
}

static void finish(struct charon_exchange *exchange)
{
	exchange->done(exchange->owner, exchange->fault.code < 0 ? &exchange->fault : NULL);
	charon_cancel(exchange);
}

static int on_readable(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct charon_exchange *exchange = owner;
	const ssize_t got = recv(fd, exchange->response + exchange->received,
				 sizeof(exchange->response) - exchange->received, 0);

	if (got < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (got <= 0)
		fail_no_daemon(&exchange->fault, got < 0 ? errno : ECONNRESET);
	else
		exchange->received += (size_t)got;
	if (got <= 0 || !handle_packets(exchange))
		finish(exchange);
	return 0;
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct charon_exchange *exchange = owner;

	if (exchange->fault.code == 0)
		fail_no_daemon(&exchange->fault, ETIMEDOUT);
	finish(exchange);
	return 0;
}

/* ---- start and cancellation ---- */

void charon_cancel(struct charon_exchange *exchange)
{
	if (!exchange)
		return;
	sd_event_source_disable_unref(exchange->io);
	sd_event_source_disable_unref(exchange->timer);
	closep(&exchange->fd);
	secret_memory_free(exchange, sizeof(*exchange));
}

/*
 * Returns true if the connect error means that no usable charon exists. A hung one accepts the
 * connection or has a full backlog.
 */
static bool is_absence(int error)
{
	return error == ENOENT || error == ECONNREFUSED || error == EACCES;
}

static int connect_socket(struct sd_event *event, struct charon_exchange *exchange,
			  struct fault *fault)
{
	const struct sockaddr_un address = { .sun_family = AF_UNIX, .sun_path = CHARON_SOCKET };

	exchange->fd =
		SHORTAGE_RETRY(-1, socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (exchange->fd < 0 ||
	    connect(exchange->fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return exchange->key.length == 0 && is_absence(errno)
			       ? CHARON_ABSENT
			       : fail_no_daemon(fault, errno);
	if (sd_event_add_io(event, &exchange->io, exchange->fd, EPOLLIN, on_readable, exchange) < 0)
		return fault_set(fault, -ENOMEM, "cannot contact the IKE daemon: out of memory");
	exchange->timer = timer_new(event, on_timer, exchange);
	timer_set(exchange->timer, loop_now_ms(event) + TOTAL_TIMEOUT_MS);
	return 0;
}

static int start(struct sd_event *event, const struct xfrm_sources *sources,
		 const union resolve_address *portal, const struct secret *key, charon_done_fn done,
		 void *owner, struct charon_exchange **out, struct fault *fault)
{
	const enum step first = key                  ? STEP_TERMINATE_OLD
				: sources->count > 0 ? STEP_TERMINATE
						     : STEP_UNLOAD_KEY;
	struct charon_exchange *exchange = secret_memory_new(sizeof(*exchange));
	int code;

	if (!exchange)
		return fault_set(fault, -ENOMEM, "cannot contact the IKE daemon: out of memory");
	exchange->done = done;
	exchange->owner = owner;
	exchange->sources = *sources;
	exchange->portal = *portal;
	if (key)
		exchange->key = *key;
	code = connect_socket(event, exchange, fault);
	if (code == 0)
		code = send_request(exchange, first, fault);
	if (code != 0) {
		charon_cancel(exchange);
		return code;
	}
	*out = exchange;
	return 0;
}

int charon_negotiate(struct sd_event *event, const union resolve_address *source,
		     const union resolve_address *portal, const struct secret *key,
		     charon_done_fn done, void *owner, struct charon_exchange **out,
		     struct fault *fault)
{
	const struct xfrm_sources sources = { .count = 1, .all = { *source } };

	return start(event, &sources, portal, key, done, owner, out, fault);
}

int charon_unload(struct sd_event *event, const struct xfrm_sources *sources,
		  const union resolve_address *portal, charon_done_fn done, void *owner,
		  struct charon_exchange **out, struct fault *fault)
{
	return start(event, sources, portal, NULL, done, owner, out, fault);
}
