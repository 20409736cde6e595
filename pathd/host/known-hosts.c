/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "known-hosts.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"

#define HOSTS_MAX 1024 /* our limit: targets can supply host names too */

struct known_host {
	struct list node;
	union resolve_address address; /* all zeroes: never reached */
	union resolve_address resolved[RESOLVE_ADDRESSES_MAX];
	size_t resolved_count;
	char name[];
};

void known_hosts_init(struct known_hosts *known)
{
	list_init(&known->hosts);
	known->count = 0;
}

static void remove_host(struct known_hosts *known, struct known_host *host)
{
	list_remove(&host->node);
	free(host);
	known->count--;
}

void known_hosts_clear(struct known_hosts *known)
{
	while (!list_empty(&known->hosts))
		remove_host(known, list_first(&known->hosts, struct known_host, node));
}

static struct known_host *find(const struct known_hosts *known, const char *name)
{
	struct known_host *host;

	list_for_each(host, &known->hosts, node)
		if (strcmp(host->name, name) == 0)
			return host;
	return NULL;
}

static struct known_host *add(struct known_hosts *known, const char *name)
{
	struct known_host *host = calloc(1, sizeof(*host) + strlen(name) + 1);

	if (!host)
		return NULL;
	list_init(&host->node);
	strcpy(host->name, name);
	if (known->count == HOSTS_MAX)
		remove_host(known, list_entry(known->hosts.prev, struct known_host, node));
	known->count++;
	return host;
}

/* Find or add the entry and mark it as most recently used. NULL: out of memory. */
static struct known_host *touch_host(struct known_hosts *known, const char *name)
{
	struct known_host *host = find(known, name);

	if (!host)
		host = add(known, name);
	if (!host)
		return NULL;
	list_remove(&host->node);
	list_prepend(&known->hosts, &host->node);
	return host;
}

static union resolve_address with_port(union resolve_address address, uint16_t port)
{
	if (address.any.sa_family == AF_INET6)
		address.in6.sin6_port = htons(port);
	else
		address.in.sin_port = htons(port);
	return address;
}

void known_hosts_put(struct known_hosts *known, const char *name,
		     const union resolve_address *address)
{
	struct known_host *host = touch_host(known, name);

	if (host)
		host->address = *address;
}

bool known_hosts_get(const struct known_hosts *known, const char *name, uint16_t port,
		     union resolve_address *out)
{
	const struct known_host *host = find(known, name);

	if (!host || host->address.any.sa_family == AF_UNSPEC)
		return false;
	*out = with_port(host->address, port);
	return true;
}

void known_hosts_put_resolved(struct known_hosts *known, const char *name,
			      const union resolve_address *addresses, size_t count)
{
	struct known_host *host = touch_host(known, name);

	if (!host)
		return;
	memcpy(host->resolved, addresses, count * sizeof(addresses[0]));
	host->resolved_count = count;
}

size_t known_hosts_get_resolved(const struct known_hosts *known, const char *name, uint16_t port,
				union resolve_address out[RESOLVE_ADDRESSES_MAX])
{
	const struct known_host *host = find(known, name);
	const size_t count = host ? host->resolved_count : 0;

	for (size_t i = 0; i < count; i++)
		out[i] = with_port(host->resolved[i], port);
	return count;
}
