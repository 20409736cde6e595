/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "time-slice.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>

#include "base/cleanup.h"

void thread_set_priority(bool urgent)
{
	const struct sched_param lowest = { .sched_priority = 1 };

	/* On Linux, the nice value belongs to the thread. */
	if (getpriority(PRIO_PROCESS, 0) != LOOP_NICE)
		return;
	if (urgent)
		pthread_setschedparam(pthread_self(), SCHED_RR, &lowest);
	else
		setpriority(PRIO_PROCESS, 0, WORKER_NICE);
}

int loop_add_work(struct sd_event *event, struct sd_event_source **out,
		  sd_event_io_handler_t handler, void *owner)
{
	/*
	 * The eventfd is always readable, so when enabled it is queued like any other I/O source.
	 */
	cleanup(closep) int fd = eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK);
	sd_event_source *source = NULL;
	int result;

	if (fd < 0)
		return -errno;
	result = sd_event_add_io(event, &source, fd, EPOLLIN, handler, owner);
	if (result < 0)
		return result;
	sd_event_source_set_io_fd_own(source, true);
	fd = -1;
	result = sd_event_source_set_enabled(source, SD_EVENT_OFF);
	if (result < 0)
		sd_event_source_disable_unref(source);
	else
		*out = source;
	return result < 0 ? result : 0;
}
