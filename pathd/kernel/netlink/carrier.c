/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Detect a loss of carrier on a local interface through rtnetlink. The connections that use the
 * interface are failed immediately, long before TCP would notice.
 */
#include "session.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"

#define LOWER_UP 0x10000 /* IFF_LOWER_UP; linux/if.h conflicts with net/if.h */
#define LINK_BUFFER_BYTES (1 << 20)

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

static void fail_interface(struct netlink_sessions *all, unsigned int interface)
{
	char name[IF_NAMESIZE] = "";
	struct fault fault;

	if_indextoname(interface, name);
	fault_set(&fault, -ENETDOWN, "interface %s lost its carrier", name[0] ? name : "(gone)");
	for (size_t i = 0; i < PLANE_SESSIONS_MAX; i++) {
		struct netlink_session *session = all->by_id[i];

		if (session && session->interface == interface && session->nexus != 0)
			netlink_session_lost(session, PLANE_DOWN_RESET, &fault);
	}
}

static void on_link(struct netlink_sessions *all, const struct nlmsghdr *message)
{
	const struct ifinfomsg *link = NLMSG_DATA(message);
	const unsigned int needed = IFF_UP | IFF_RUNNING | LOWER_UP;

	/* Ignore AF_BRIDGE messages: bridges report their ports with the same message types. */
	if (message->nlmsg_len < NLMSG_LENGTH(sizeof(*link)) || link->ifi_index <= 0 ||
	    link->ifi_family != AF_UNSPEC)
		return;
	if (message->nlmsg_type == RTM_DELLINK ||
	    (message->nlmsg_type == RTM_NEWLINK && (link->ifi_flags & needed) != needed))
		fail_interface(all, (unsigned int)link->ifi_index);
}

static int on_readable(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	union {
		struct nlmsghdr header;
		char bytes[16384];
	} buffer;
	struct sockaddr_nl sender = { 0 };
	socklen_t length = sizeof(sender);
	ssize_t got;

	while ((got = recvfrom(fd, &buffer, sizeof(buffer), MSG_DONTWAIT,
			       (struct sockaddr *)&sender, &length)) > 0) {
		/* Other processes can send to this socket too. Only port ID 0 is the kernel. */
		unsigned int left = sender.nl_pid == 0 ? (unsigned int)got : 0;

		for (const struct nlmsghdr *message = &buffer.header; NLMSG_OK(message, left);
		     message = NLMSG_NEXT(message, left))
			on_link(owner, message);
	}
	return 0;
}

int carrier_open(struct netlink_sessions *all, struct fault *fault)
{
	const struct sockaddr_nl address = { .nl_family = AF_NETLINK, .nl_groups = RTMGRP_LINK };
	const int size = LINK_BUFFER_BYTES;
	int result;

	all->route_fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
	if (all->route_fd < 0 ||
	    bind(all->route_fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return fault_set(fault, -errno, "cannot listen to the kernel's link events: %s",
				 strerror(errno));
	setsockopt(all->route_fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	result = sd_event_add_io(all->event, &all->route_source, all->route_fd, EPOLLIN,
				 on_readable, all);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot add the link event socket to the event loop: %s",
				 strerror(-result));
	return 0;
}

void carrier_close(struct netlink_sessions *all)
{
	all->route_source = sd_event_source_disable_unref(all->route_source);
	closep(&all->route_fd);
	all->route_fd = -1;
}
