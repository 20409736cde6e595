/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Cache of host name lookups. For each name it holds the address at which the host was last
 * reached, and the last resolver result. The name server may itself be blocked on a disk that pathd
 * manages, and then only this cache has the address of that storage.
 */
#pragma once

#include <stddef.h>

#include "base/list.h"
#include "resolve.h"

/** Zero it, then call known_hosts_init(). */
struct known_hosts {
	struct list hosts; /* most recently used first */
	size_t count;
};

void known_hosts_init(struct known_hosts *known);
void known_hosts_clear(struct known_hosts *known);

/** known_hosts_put - record that @host was reached at @address. Skipped if out of memory. */
void known_hosts_put(struct known_hosts *known, const char *host,
		     const union resolve_address *address);

/**
 * known_hosts_put_resolved - record the resolver's @addresses for @host.
 * @count: 1 .. RESOLVE_ADDRESSES_MAX
 */
void known_hosts_put_resolved(struct known_hosts *known, const char *host,
			      const union resolve_address *addresses, size_t count);

/**
 * known_hosts_get_resolved - get the last resolver result for @host, with the port set to @port.
 *
 * Returns the number of addresses, or 0 if none is cached.
 */
size_t known_hosts_get_resolved(const struct known_hosts *known, const char *host, uint16_t port,
				union resolve_address out[RESOLVE_ADDRESSES_MAX]);

/**
 * known_hosts_get - get the address at which @host was last reached, with the port set to @port.
 *
 * Returns false if the host was never reached or has been evicted from the cache.
 */
bool known_hosts_get(const struct known_hosts *known, const char *host, uint16_t port,
		     union resolve_address *out);
