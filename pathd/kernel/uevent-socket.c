/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "uevent-socket.h"

#include <errno.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "util/time-slice.h"

#define KERNEL_GROUP 1 /* NETLINK_KOBJECT_UEVENT group of the kernel */

bool uevent_socket_receive(const struct uevent_socket *uevents)
{
	char bytes[UEVENT_SIZE_MAX];
	struct sockaddr_nl from = { 0 };
	struct iovec vector = { .iov_base = bytes, .iov_len = sizeof(bytes) };
	struct msghdr message = {
		.msg_name = &from, .msg_namelen = sizeof(from), .msg_iov = &vector, .msg_iovlen = 1
	};
	const ssize_t length = recvmsg(sd_event_source_get_io_fd(uevents->source), &message,
				       MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	struct uevent uevent;

	if (length < 0 && errno == ENOBUFS) {
		uevents->overflowed(uevents->owner);
		return true;
	}
	if (length < 0)
		return errno == EINTR;
	/* Any process can send to this socket. Only port ID 0 is the kernel. */
	if (from.nl_pid == 0 && !(message.msg_flags & MSG_TRUNC) &&
	    uevent_decode(bytes, (size_t)length, &uevent) == 0)
		uevents->received(uevents->owner, &uevent);
	return true;
}

static int on_readable(sd_event_source *source, int fd, uint32_t events, void *uevents)
{
	while (uevent_socket_receive(uevents) &&
	       !time_slice_expired(sd_event_source_get_event(source)))
		;
	return 0;
}

int uevent_socket_open(struct uevent_socket *uevents, sd_event *event, struct fault *fault)
{
	const struct sockaddr_nl address = { .nl_family = AF_NETLINK, .nl_groups = KERNEL_GROUP };
	const int buffer = UEVENT_BUFFER_BYTES;
	cleanup(closep) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
					NETLINK_KOBJECT_UEVENT);
	int result;

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return fault_set(fault, -errno, "cannot listen to kernel uevents: %s",
				 strerror(errno));
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &buffer, sizeof(buffer)) < 0)
		setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof(buffer));
	result = sd_event_add_io(event, &uevents->source, fd, EPOLLIN, on_readable, uevents);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot add the uevent socket to the event loop: %s",
				 strerror(-result));
	sd_event_source_set_io_fd_own(uevents->source, true);
	fd = -1;
	return 0;
}
