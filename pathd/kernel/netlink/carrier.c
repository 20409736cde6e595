/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detect a loss of carrier on a local interface through rtnetlink. The connections that use the
 * interface are failed immediately, long before TCP would notice.
 */
#include "session.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"

union address {
	struct sockaddr any;
	struct sockaddr_in in;
	struct sockaddr_in6 in6;
};

/* ---- finding the interface ---- */

static bool same_host(const union address *a, const struct sockaddr *other)
{
	if (!other || other->sa_family != a->any.sa_family)
		return false;
	if (a->any.sa_family == AF_INET)
		return memcmp(&a->in.sin_addr, &((const struct sockaddr_in *)other)->sin_addr,
			      sizeof(a->in.sin_addr)) == 0;
	return memcmp(&a->in6.sin6_addr, &((const struct sockaddr_in6 *)other)->sin6_addr,
		      sizeof(a->in6.sin6_addr)) == 0;
}

unsigned int carrier_interface(int fd)
{
	union address local = { 0 };
	socklen_t length = sizeof(local);
	struct ifaddrs *all = NULL;
	unsigned int found = 0;
	socklen_t size = sizeof(found);

	/*
	 * Prefer the interface that the socket is bound to: another one may have the same address.
	 */
	if (getsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &found, &size) == 0 && found != 0)
		return found;
	found = 0;
	if (fd < 0 || getsockname(fd, &local.any, &length) < 0 || getifaddrs(&all) < 0)
		return 0;
	if (local.any.sa_family == AF_INET || local.any.sa_family == AF_INET6) {
		for (const struct ifaddrs *at = all; at && found == 0; at = at->ifa_next) {
			if (same_host(&local, at->ifa_addr))
				found = if_nametoindex(at->ifa_name);
		}
	}
	freeifaddrs(all);
	return found;
}

unsigned int carrier_interface_to(const char *peer)
{
	const struct addrinfo hints = {
		.ai_flags = AI_NUMERICHOST,
		.ai_socktype = SOCK_DGRAM,
	};
	struct addrinfo *address = NULL;
	cleanup(closep) int fd = -1;
	unsigned int found = 0;

	/* connect() on a datagram socket sends nothing; it only looks up the route. */
	if (getaddrinfo(peer, "3260", &hints, &address) != 0)
		return 0;
	fd = socket(address->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && connect(fd, address->ai_addr, address->ai_addrlen) == 0)
		found = carrier_interface(fd);
	freeaddrinfo(address);
	return found;
}

/* ---- link events ---- */

static void fail_interface(struct link_monitor *monitor, unsigned int interface,
			   const struct fault *fault)
{
	struct netlink_sessions *all = container_of(monitor, struct netlink_sessions, link_monitor);

	for (size_t i = 0; i < PLANE_SESSIONS_MAX; i++) {
		struct netlink_session *session = all->by_id[i];

		if (session && session->interface == interface && session->nexus != 0)
			netlink_session_lost(session, PLANE_DOWN_RESET, fault);
	}
}

int carrier_open(struct netlink_sessions *all, struct fault *fault)
{
	all->link_monitor.lost = fail_interface;
	return link_monitor_open(&all->link_monitor, all->event, fault);
}

void carrier_close(struct netlink_sessions *all)
{
	link_monitor_close(&all->link_monitor);
}
