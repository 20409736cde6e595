/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* epoll_pwait2() needs Linux 5.11. Without it, poll the epoll descriptor. */
#include "epoll-wait.h"

#include <errno.h>
#include <poll.h>

int epoll_wait_precise(int fd, struct epoll_event *events, int max, const struct timespec *timeout)
{
	struct pollfd ready = { .fd = fd, .events = POLLIN };
	int count;

	count = epoll_pwait2(fd, events, max, timeout, NULL);
	if (count >= 0 || errno != ENOSYS)
		return count;
	count = ppoll(&ready, 1, timeout, NULL);
	return count <= 0 ? count : epoll_wait(fd, events, max, 0);
}
