/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>

#include "base/cleanup.h"

#include "timer.h"

#define RETRY_US 100000 /* our limit: delay before a state is resent */

static void attach_fd(struct msghdr *message, void *control, size_t size, int fd)
{
	struct cmsghdr *header;

	message->msg_control = control;
	message->msg_controllen = size;
	header = CMSG_FIRSTHDR(message);
	header->cmsg_level = SOL_SOCKET;
	header->cmsg_type = SCM_RIGHTS;
	header->cmsg_len = CMSG_LEN(sizeof(fd));
	memcpy(CMSG_DATA(header), &fd, sizeof(fd));
}

int notify_send(const char *text, int fd, unsigned int timeout_ms)
{
	const struct timeval timeout = { timeout_ms / 1000, timeout_ms % 1000 * 1000 };
	const char *path = getenv("NOTIFY_SOCKET");
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fd))] = { 0 };
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct iovec data = { (char *)text, strlen(text) };
	struct msghdr message = { .msg_name = &address, .msg_iov = &data, .msg_iovlen = 1 };
	cleanup(closep) int socket_fd = -1;

	if (!path)
		return 0;
	if (strlen(path) >= sizeof(address.sun_path))
		return -EINVAL;
	memcpy(address.sun_path, path, strlen(path));
	message.msg_namelen = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
	if (path[0] == '@')
		address.sun_path[0] = '\0'; /* abstract socket address */
	if (fd >= 0)
		attach_fd(&message, control, sizeof(control), fd);
	socket_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (socket_fd < 0 ||
	    setsockopt(socket_fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0 ||
	    sendmsg(socket_fd, &message, MSG_NOSIGNAL | (timeout_ms == 0 ? MSG_DONTWAIT : 0)) < 0)
		return -errno;
	return 0;
}

void notify_start(struct notify *notify)
{
	uint64_t limit_us = 0;

	/*
	 * Use a quarter of the timeout, because the loop may sleep for another period before it
	 * sends.
	 */
	if (sd_watchdog_enabled(false, &limit_us) > 0)
		notify->watchdog_period_us = limit_us / 4;
}

void notify_state(struct notify *notify, const char *state)
{
	notify->state = notify_send(state, -1, 0) == -EAGAIN ? state : NULL;
}

uint64_t notify_tick(struct notify *notify)
{
	const uint64_t now = monotonic_clock_us();

	if (notify->state)
		notify_state(notify, notify->state);
	if (notify->watchdog_period_us != 0 &&
	    now >= notify->watchdog_sent_us + notify->watchdog_period_us) {
		notify_send("WATCHDOG=1", -1, 0);
		notify->watchdog_sent_us = now;
	}
	if (notify->state)
		return RETRY_US;
	return notify->watchdog_period_us != 0 ? notify->watchdog_period_us : UINT64_MAX;
}
