/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Messages between two threads: a queue and an eventfd that wakes the reader. */
#pragma once

#include <pthread.h>
#include <stddef.h>

/** Embedded in a larger struct. Once posted, it belongs to run(). */
struct message {
	struct message *next;
	/** Called in the receiving thread, with the @context passed to mailbox_drain(). */
	void (*run)(void *context, struct message *message);
	/** Called instead of run() if the mailbox is closed with the message still queued. */
	void (*discard)(struct message *message);
};

/**
 * A coalesced notification, for state of which only the latest value matters. At most one message
 * is queued, however long the reader takes. It is embedded in the object that it reports on, and
 * that object must stay valid until a later message has run.
 */
struct pending_notice {
	struct message message;
	bool posted; /* queued and not yet read */
};

struct mailbox {
	pthread_mutex_t lock;
	struct message *first;
	struct message **last;
	int fd; /* eventfd: readable when messages are queued */
};

/**
 * Allocate zeroed memory for a message to the I/O thread; release it with free().
 *
 * Must not fail, because unacknowledged writes may be waiting for the message. The daemon's
 * allocator ensures that; see daemon/allocator.c.
 */
void *engine_alloc_message(size_t bytes);

/** Returns 0 or a negative errno. */
int mailbox_open(struct mailbox *mailbox);

/** Close the mailbox and discard queued messages. No thread may post afterwards. */
void mailbox_close(struct mailbox *mailbox);

/** Post @message from any thread and transfer its ownership. Messages run in posting order. */
void mailbox_post(struct mailbox *mailbox, struct message *message);

/** Post @pending unless it is already queued. Write the state that it reports first. */
void mailbox_post_coalesced(struct mailbox *mailbox, struct pending_notice *pending,
			    void (*run)(void *context, struct message *message));

/** Allow @pending to be posted again. Call it in run(), before reading the reported state. */
void mailbox_ack_coalesced(struct pending_notice *pending);

/** Run all queued messages in the receiving thread. */
void mailbox_drain(struct mailbox *mailbox, void *context);
