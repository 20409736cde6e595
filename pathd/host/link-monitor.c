/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "link-monitor.h"

#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fault.h"

#define LOWER_UP 0x10000 /* IFF_LOWER_UP; linux/if.h conflicts with net/if.h */
#define LINK_BUFFER_BYTES (1 << 20)

static void report_loss(struct link_monitor *monitor, unsigned int interface)
{
	char name[IF_NAMESIZE];
	struct fault fault = { 0 };

	fault_set(&fault, -ENETDOWN, "interface %s lost its carrier",
		  if_indextoname(interface, name) ?: "(gone)");
	monitor->lost(monitor, interface, &fault);
}

static void on_link(struct link_monitor *monitor, const struct nlmsghdr *message)
{
	const struct ifinfomsg *link = NLMSG_DATA(message);
	const unsigned int needed = IFF_UP | IFF_RUNNING | LOWER_UP;

	/* Ignore AF_BRIDGE messages: bridges report their ports with the same message types. */
	if (message->nlmsg_len < NLMSG_LENGTH(sizeof(*link)) || link->ifi_index <= 0 ||
	    link->ifi_family != AF_UNSPEC)
		return;
	if (message->nlmsg_type == RTM_DELLINK ||
	    (message->nlmsg_type == RTM_NEWLINK && (link->ifi_flags & needed) != needed))
		report_loss(monitor, (unsigned int)link->ifi_index);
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

int link_monitor_open(struct link_monitor *monitor, sd_event *event, struct fault *fault)
{
	const struct sockaddr_nl address = { .nl_family = AF_NETLINK, .nl_groups = RTMGRP_LINK };
	const int size = LINK_BUFFER_BYTES;
	cleanup(closep) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
					NETLINK_ROUTE);
	int result;

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return fault_set(fault, -errno, "cannot listen to the kernel's link events: %s",
				 strerror(errno));
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size));
	result = sd_event_add_io(event, &monitor->source, fd, EPOLLIN, on_readable, monitor);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot add the link event socket to the event loop: %s",
				 strerror(-result));
	monitor->fd = take_fd(&fd);
	return 0;
}

void link_monitor_close(struct link_monitor *monitor)
{
	if (!monitor->source)
		return;
	monitor->source = sd_event_source_disable_unref(monitor->source);
	close(monitor->fd);
}
