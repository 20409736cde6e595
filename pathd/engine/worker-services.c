/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What the I/O thread provides to the objects that it runs: epoll registration, freeing at the end
 * of the pass, and messages to the main loop.
 */
#include <errno.h>

#include "worker.h"

int worker_watch(struct worker *worker, struct watch *watch, uint32_t events)
{
	struct epoll_event event = { .events = events, .data.ptr = watch };

	watch->events = events;
	return epoll_ctl(worker->epoll_fd, EPOLL_CTL_ADD, watch->fd, &event) < 0 ? -errno : 0;
}

void worker_rewatch(struct worker *worker, struct watch *watch, uint32_t events)
{
	struct epoll_event event = { .events = events, .data.ptr = watch };

	watch->events = events;
	epoll_ctl(worker->epoll_fd, EPOLL_CTL_MOD, watch->fd, &event);
}

void worker_unwatch(struct worker *worker, struct watch *watch)
{
	epoll_ctl(worker->epoll_fd, EPOLL_CTL_DEL, watch->fd, NULL);
}

void worker_defer_free(struct worker *worker, struct deferred_free *deferred_free)
{
	deferred_free->next = worker->deferred_frees;
	worker->deferred_frees = deferred_free;
}

/* Not inlined, so that its callers in the I/O path need no stack protector for its variables. */
__attribute__((noinline)) void worker_post(struct worker *worker, struct message *message)
{
	mailbox_post(worker->outbox, message);
}
