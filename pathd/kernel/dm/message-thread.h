/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The message thread sends device-mapper messages to maps and does nothing else. It has its own
 * control descriptor, so failing a path never waits behind a table load. The messages for one map
 * stay in order. If the map is suspended, the thread retries the message, and later messages for
 * that map wait.
 */
#pragma once

#include "change.h"

struct message_thread;
struct sd_event;

/**
 * Completion callback; runs in the event loop. @handle is the value passed to
 * message_thread_post(), and @result is 0 or the error that the kernel returned for the last
 * attempt.
 */
typedef void (*message_thread_done)(void *owner, uint32_t handle, const struct dm_message *message,
				    int result);

int message_thread_new(struct sd_event *event, message_thread_done done, void *owner,
		       struct message_thread **out, struct fault *fault);

/**
 * Queue a message. Call from the loop thread; never blocks. Returns 0 or -ENOMEM. On failure,
 * done() is not called.
 */
int message_thread_post(struct message_thread *message_thread, uint32_t handle, const char *uuid,
			const struct dm_message *message);

/** Stop the thread and drop all unsent messages without calling done(). Accepts NULL. */
void message_thread_free(struct message_thread *message_thread);
