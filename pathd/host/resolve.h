/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Resolves host names to socket addresses in the blocking pool. Try resolve_numeric() first: a
 * numeric address needs no thread, so it cannot be delayed by another lookup that hangs.
 */
#pragma once

#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

struct fault;
struct pool;
struct resolve;

#define RESOLVE_ADDRESSES_MAX 16 /* our limit: further addresses of a name are ignored */

union resolve_address {
	struct sockaddr any;
	struct sockaddr_in in;
	struct sockaddr_in6 in6;
};

/** Result of a lookup; valid only during the callback. */
struct resolve_result {
	int code; /* 0 or a negative errno; -ENOENT: no such host; -EAGAIN: name server failure */
	const struct fault *fault;              /* valid when code < 0 */
	const union resolve_address *addresses; /* in order of preference, with the port set */
	size_t count;                           /* 1 .. RESOLVE_ADDRESSES_MAX when code == 0 */
};

/** Called once in the main loop, unless the lookup is cancelled. Never from resolve_start(). */
typedef void (*resolve_done_fn)(void *owner, const struct resolve_result *result);

/**
 * resolve_start - start resolving @host to TCP addresses.
 * @host: a name or an address, IPv6 without brackets; copied
 *
 * Returns a handle that is valid until the callback, or NULL if out of memory.
 */
struct resolve *resolve_start(struct pool *pool, const char *host, uint16_t port,
			      resolve_done_fn done, void *owner);

/** resolve_cancel - suppress the callback and invalidate the handle. NULL is allowed. */
void resolve_cancel(struct resolve *resolve);

/**
 * resolve_lookup - call getaddrinfo(3) with @flags. Blocks, unless they include AI_NUMERICHOST.
 *
 * Returns 0 and at least one address, or an EAI_ code.
 */
int resolve_lookup(const char *host, uint16_t port, int flags, union resolve_address *addresses,
		   size_t capacity, size_t *count);

/**
 * resolve_numeric - parse a numeric address. Returns -EINVAL if @host is not numeric.
 *
 * Never blocks. The zone of a link-local address (fe80::1%eth0) is ignored; pass that interface to
 * interface_bind().
 */
int resolve_numeric(const char *host, uint16_t port, union resolve_address *out);
