/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <sys/epoll.h>
#include <time.h>

/**
 * Wait for up to @max events on the epoll descriptor @fd, for at most @timeout, which has a
 * resolution of nanoseconds. Returns the number of events, 0 after the timeout, or -1 with errno
 * set.
 */
int epoll_wait_precise(int fd, struct epoll_event *events, int max, const struct timespec *timeout);
