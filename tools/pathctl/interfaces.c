/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <dirent.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "interfaces.h"
#include "lib/json.h"

#define NESTED_MAX 8 /* a VLAN on a bridge on a bond has depth 3 */

/* ---- the interface of a session ---- */

static void name_of_address(const struct sockaddr *address, char name[IF_NAMESIZE])
{
	const size_t at = address->sa_family == AF_INET ? offsetof(struct sockaddr_in, sin_addr)
							: offsetof(struct sockaddr_in6, sin6_addr);
	const size_t length = address->sa_family == AF_INET ? 4 : 16;
	struct ifaddrs *all = NULL;

	if (getifaddrs(&all) < 0)
		return;
	for (const struct ifaddrs *one = all; one && !name[0]; one = one->ifa_next)
		if (one->ifa_addr && one->ifa_addr->sa_family == address->sa_family &&
		    memcmp((const char *)one->ifa_addr + at, (const char *)address + at, length) ==
			    0)
			snprintf(name, IF_NAMESIZE, "%s", one->ifa_name);
	freeifaddrs(all);
}

/* Parses ADDRESS:PORT or [ADDRESS]:PORT. The caller frees the result with freeaddrinfo(). */
static struct addrinfo *read_address(const char *text)
{
	const struct addrinfo hints = {
		.ai_flags = AI_NUMERICHOST,
		.ai_socktype = SOCK_DGRAM,
	};
	struct addrinfo *address = NULL;
	const char *colon = strrchr(text, ':');
	char host[64];

	if (!colon)
		return NULL;
	if (*text == '[')
		snprintf(host, sizeof(host), "%.*s", (int)strcspn(text + 1, "]"), text + 1);
	else
		snprintf(host, sizeof(host), "%.*s", (int)(colon - text), text);
	return getaddrinfo(host, colon + 1, &hints, &address) == 0 ? address : NULL;
}

/* connect() on a datagram socket only looks up the route; it sends nothing. */
static void name_of_route(const struct addrinfo *peer, char name[IF_NAMESIZE])
{
	cleanup(closep) int fd = socket(peer->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_storage local;
	socklen_t length = sizeof(local);

	if (fd >= 0 && connect(fd, peer->ai_addr, peer->ai_addrlen) == 0 &&
	    getsockname(fd, (struct sockaddr *)&local, &length) == 0)
		name_of_address((const struct sockaddr *)&local, name);
}

bool is_hardware_session(struct json_object *row)
{
	const char *transport = text_of(row, "transport");

	return *text_of(row, "portal") && *transport && strcmp(transport, "iscsi") != 0;
}

static bool is_iscsid_session(struct json_object *session)
{
	const char *transport = text_of(session, "transport");

	return strcmp(transport, "tcp") == 0 || strcmp(transport, "iser") == 0;
}

void session_interface(struct json_object *session, char name[IF_NAMESIZE])
{
	struct addrinfo *address;

	/*
	 * Prefer the reported interface: the local address may belong to another one, or to
	 * loopback.
	 */
	snprintf(name, IF_NAMESIZE, "%.*s", IF_NAMESIZE - 1, text_of(session, "interface"));
	if (name[0])
		return;
	address = read_address(text_of(session, "local"));
	if (address) {
		name_of_address(address->ai_addr, name);
		freeaddrinfo(address);
		return;
	}
	/* The local address of a session that predates the daemon or belongs to iscsid is unknown, so use the route. */
	address = read_address(text_of(session, is_iscsid_session(session) ? "portal" : "address"));
	if (address) {
		name_of_route(address, name);
		freeaddrinfo(address);
	}
}

/* ---- dependencies between interfaces ---- */

static uint64_t depends_on(const char *name, const char *const *lowers, size_t count, int depth)
{
	char path[300];
	struct dirent *entry;
	uint64_t direct = 0, indirect = 0;
	bool all_down = true;
	DIR *dir;
	bool bond;

	for (size_t i = 0; i < count; i++)
		if (lowers[i] && strcmp(name, lowers[i]) == 0)
			direct |= 1ULL << i;
	snprintf(path, sizeof(path), "/sys/class/net/%s/bonding", name);
	bond = access(path, F_OK) == 0;
	snprintf(path, sizeof(path), "/sys/class/net/%s", name);
	dir = depth < NESTED_MAX ? opendir(path) : NULL;
	if (!dir)
		return direct;
	while ((entry = readdir(dir)))
		if (strncmp(entry->d_name, "lower_", 6) == 0) {
			const uint64_t found = depends_on(entry->d_name + 6, lowers, count,
							  depth + 1);

			indirect |= found;
			all_down &= found != 0;
		}
	closedir(dir);
	return bond && !all_down ? direct : direct | indirect;
}

uint64_t interface_depends_on(const char *name, const char *const *lowers, size_t count)
{
	return depends_on(name, lowers, count, 0);
}
