/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The part of resolve.h that needs no thread pool, so that pathctl does not link libsystemd. */
#include "resolve.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <string.h>

#include "base/array.h"

static bool copy_address(const struct addrinfo *info, uint16_t port, union resolve_address *out)
{
	memset(out, 0, sizeof(*out));
	if (info->ai_family == AF_INET && info->ai_addrlen == sizeof(out->in)) {
		memcpy(&out->in, info->ai_addr, sizeof(out->in));
		out->in.sin_port = htons(port);
		return true;
	}
	if (info->ai_family == AF_INET6 && info->ai_addrlen == sizeof(out->in6)) {
		memcpy(&out->in6, info->ai_addr, sizeof(out->in6));
		out->in6.sin6_port = htons(port);
		return true;
	}
	return false;
}

int resolve_lookup(const char *host, uint16_t port, int flags, union resolve_address *addresses,
		   size_t capacity, size_t *count)
{
	const struct addrinfo hints = {
		.ai_flags = flags,
		.ai_family = AF_UNSPEC,
		.ai_socktype = SOCK_STREAM,
	};
	struct addrinfo *list = NULL;
	int error;

	errno = 0;
	error = getaddrinfo(host, NULL, &hints, &list);
	if (error)
		return error;
	*count = 0;
	for (const struct addrinfo *at = list; at && *count < capacity; at = at->ai_next)
		if (copy_address(at, port, &addresses[*count]))
			(*count)++;
	freeaddrinfo(list);
	return *count == 0 ? EAI_NODATA : 0;
}

int resolve_numeric(const char *host, uint16_t port, union resolve_address *out)
{
	char address[INET6_ADDRSTRLEN + 1] = "";
	size_t count;

	memcpy(address, host, MIN_OF(strcspn(host, "%"), sizeof(address) - 1));
	return resolve_lookup(address, port, AI_NUMERICHOST, out, 1, &count) ? -EINVAL : 0;
}
