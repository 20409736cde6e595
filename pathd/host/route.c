/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "route.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "util/shortage.h"

struct route_host route_host_of(const union resolve_address *address)
{
	struct route_host host = { .family = (unsigned char)address->any.sa_family };

	if (host.family == AF_INET6) {
		host.length = sizeof(address->in6.sin6_addr);
		memcpy(host.bytes, &address->in6.sin6_addr, sizeof(address->in6.sin6_addr));
	} else {
		host.length = sizeof(address->in.sin_addr);
		memcpy(host.bytes, &address->in.sin_addr, sizeof(address->in.sin_addr));
	}
	return host;
}

int route_open(void)
{
	return SHORTAGE_RETRY(-1, socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
}

static void add_attribute(struct route_message *message, unsigned short type, const void *data,
			  unsigned short length)
{
	struct rtattr *attribute =
		(void *)((char *)message + NLMSG_ALIGN(message->header.nlmsg_len));

	attribute->rta_type = type;
	attribute->rta_len = RTA_LENGTH(length);
	memcpy(RTA_DATA(attribute), data, length);
	message->header.nlmsg_len = NLMSG_ALIGN(message->header.nlmsg_len) +
				    RTA_ALIGN(attribute->rta_len);
}

void route_add_host(struct route_message *message, unsigned short type,
		    const struct route_host *host)
{
	add_attribute(message, type, host->bytes, host->length);
}

/* The kernel has already queued the reply when send() returns. */
int route_transact(int fd, struct route_message *message)
{
	ssize_t got;

	if (send(fd, message, message->header.nlmsg_len, 0) < 0)
		return -errno;
	got = recv(fd, message, sizeof(*message), MSG_DONTWAIT);
	if (got < 0)
		return -errno;
	if (!NLMSG_OK(&message->header, (size_t)got))
		return -EBADMSG;
	return message->header.nlmsg_type == NLMSG_ERROR ? message->body.error.error : 0;
}

/* Send RTM_GETROUTE. Returns the route type, or RTN_UNSPEC if there is no route. */
static int get_route(int fd, const struct route_host *to, unsigned int flags, int interface,
		     struct route *out)
{
	struct route_message message = {
		.header = {
			.nlmsg_len = NLMSG_LENGTH(sizeof(struct rtmsg)),
			.nlmsg_type = RTM_GETROUTE,
			.nlmsg_flags = NLM_F_REQUEST,
		},
		.body.route = {
			.rtm_family = to->family,
			.rtm_dst_len = to->length * 8,
			.rtm_flags = flags,
		},
	};
	int left;

	*out = (struct route){ .hop = *to };
	route_add_host(&message, RTA_DST, to);
	if (interface != 0)
		add_attribute(&message, RTA_OIF, &interface, sizeof(interface));
	if (route_transact(fd, &message) < 0 || message.header.nlmsg_type != RTM_NEWROUTE)
		return RTN_UNSPEC;
	left = (int)RTM_PAYLOAD(&message.header);
	for (const struct rtattr *at = RTM_RTA(&message.body.route); RTA_OK(at, left);
	     at = RTA_NEXT(at, left)) {
		if (at->rta_type == RTA_OIF && RTA_PAYLOAD(at) == sizeof(out->interface))
			memcpy(&out->interface, RTA_DATA(at), sizeof(out->interface));
		else if (at->rta_type == RTA_GATEWAY && RTA_PAYLOAD(at) == out->hop.length)
			memcpy(out->hop.bytes, RTA_DATA(at), out->hop.length);
	}
	return message.body.route.rtm_type;
}

bool route_find(int fd, const struct route_host *to, int interface, struct route *out)
{
	return get_route(fd, to, 0, interface, out) != RTN_UNSPEC && out->interface != 0;
}

/*
 * Traffic to a local address is routed through the loopback interface. Only the FIB entry
 * (RTM_F_FIB_MATCH) names the interface that has the address.
 */
int route_owner(int fd, const struct route_host *address)
{
	struct route route;

	return get_route(fd, address, RTM_F_FIB_MATCH, 0, &route) == RTN_LOCAL ? route.interface : 0;
}

int route_find_altname(int fd, const char *name)
{
	struct route_message message = {
		.header = {
			.nlmsg_len = NLMSG_LENGTH(sizeof(struct ifinfomsg)),
			.nlmsg_type = RTM_GETLINK,
			.nlmsg_flags = NLM_F_REQUEST,
		},
	};
	ssize_t got;

	add_attribute(&message, IFLA_ALT_IFNAME, name, (unsigned short)(strlen(name) + 1));
	if (send(fd, &message, message.header.nlmsg_len, 0) < 0)
		return 0;
	/* The reply may be truncated; only its ifinfomsg header is needed. */
	got = recv(fd, &message, sizeof(message), MSG_DONTWAIT);
	return got >= (ssize_t)NLMSG_LENGTH(sizeof(struct ifinfomsg)) &&
			       message.header.nlmsg_type == RTM_NEWLINK
		       ? message.body.link.ifi_index
		       : 0;
}
