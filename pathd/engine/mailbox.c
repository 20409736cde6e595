/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "mailbox.h"

#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

void *engine_alloc_message(size_t bytes)
{
	void *message = calloc(1, bytes);

	assert(message);
	return message;
}

int mailbox_open(struct mailbox *mailbox)
{
	mailbox->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (mailbox->fd < 0)
		return -errno;
	pthread_mutex_init(&mailbox->lock, NULL);
	mailbox->first = NULL;
	mailbox->last = &mailbox->first;
	return 0;
}

static struct message *take_all(struct mailbox *mailbox)
{
	struct message *first;

	pthread_mutex_lock(&mailbox->lock);
	first = mailbox->first;
	mailbox->first = NULL;
	mailbox->last = &mailbox->first;
	pthread_mutex_unlock(&mailbox->lock);
	return first;
}

void mailbox_close(struct mailbox *mailbox)
{
	struct message *message;

	if (mailbox->fd < 0)
		return;
	message = take_all(mailbox);
	while (message) {
		struct message *next = message->next;

		message->discard(message);
		message = next;
	}
	pthread_mutex_destroy(&mailbox->lock);
	close(mailbox->fd);
	mailbox->fd = -1;
}

void mailbox_post(struct mailbox *mailbox, struct message *message)
{
	const uint64_t one = 1;
	bool was_empty;

	message->next = NULL;
	pthread_mutex_lock(&mailbox->lock);
	was_empty = !mailbox->first;
	*mailbox->last = message;
	mailbox->last = &message->next;
	pthread_mutex_unlock(&mailbox->lock);
	/*
	 * The write cannot fail: the counter of an eventfd that is being read never nears its
	 * limit.
	 */
	if (was_empty && write(mailbox->fd, &one, sizeof(one)) < 0)
		return;
}

static void discard_coalesced(struct message *message)
{
}

void mailbox_post_coalesced(struct mailbox *mailbox, struct pending_notice *pending,
			    void (*run)(void *context, struct message *message))
{
	if (__atomic_exchange_n(&pending->posted, true, __ATOMIC_ACQ_REL))
		return;
	pending->message.run = run;
	pending->message.discard = discard_coalesced;
	mailbox_post(mailbox, &pending->message);
}

void mailbox_ack_coalesced(struct pending_notice *pending)
{
	(void)__atomic_exchange_n(&pending->posted, false, __ATOMIC_ACQ_REL);
}

void mailbox_drain(struct mailbox *mailbox, void *context)
{
	struct message *message;
	uint64_t count;

	/*
	 * Read the eventfd before the queue, so that a message posted in between causes another
	 * wake-up.
	 */
	if (read(mailbox->fd, &count, sizeof(count)) < 0 && errno != EAGAIN)
		return;
	message = take_all(mailbox);
	while (message) {
		struct message *next = message->next;

		message->run(context, message);
		message = next;
	}
}
