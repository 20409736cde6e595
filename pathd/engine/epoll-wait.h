/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <sys/epoll.h>
#include <time.h>

/** Like epoll_wait(), but @timeout has a resolution of nanoseconds. */
int epoll_wait_precise(int fd, struct epoll_event *events, int max, const struct timespec *timeout);
