/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "message-thread.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <systemd/sd-event.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/list.h"
#include "util/time-slice.h"

#include "control.h"

#define RETRY_FIRST_MS 1 /* first retry delay for a suspended map; a load suspends it briefly */
#define RETRY_MAX_MS 64
#define TRIES_MAX 200 /* about 12 s; a longer suspension is caused by another program */

struct queued_msg {
	struct list node;
	uint32_t handle;
	struct dm_message message;
	uint64_t not_before_ms;
	unsigned int tries;
	int result;
	char uuid[DM_UUID_MAX];
};

struct message_thread {
	message_thread_done done;
	void *owner;
	sd_event_source *source;
	int control_fd;
	int done_fd; /* eventfd; signals that ->finished is not empty */
	bool running;
	pthread_t thread;

	pthread_mutex_t lock; /* protects all fields below */
	pthread_cond_t changed;
	struct list waiting; /* in the order posted */
	struct list paused;  /* messages for suspended maps, in the order posted */
	struct list finished;
	bool stopping;
};

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/*
 * Return the first paused message for the same map, or NULL. Its retry time applies to all of them.
 */
static struct queued_msg *first_paused_for_map(struct message_thread *message_thread,
					       const struct queued_msg *queued_msg)
{
	struct queued_msg *other;

	list_for_each(other, &message_thread->paused, node)
		if (strcmp(other->uuid, queued_msg->uuid) == 0)
			return other;
	return NULL;
}

/*
 * Return the next message that may be sent. If there is none, return NULL and set @wake_ms to the
 * next retry time, or to 0 to wait for a new message.
 */
static struct queued_msg *next_message(struct message_thread *message_thread, uint64_t *wake_ms)
{
	const uint64_t now = now_ms();
	struct queued_msg *queued_msg, *after, *first;

	*wake_ms = 0;
	list_for_each_safe(queued_msg, after, &message_thread->waiting, node) {
		if (list_empty(&message_thread->paused) ||
		    !first_paused_for_map(message_thread, queued_msg))
			return queued_msg;
		list_remove(&queued_msg->node);
		list_append(&message_thread->paused, &queued_msg->node);
	}
	list_for_each(queued_msg, &message_thread->paused, node) {
		first = first_paused_for_map(message_thread, queued_msg);
		if (first != queued_msg)
			continue;
		if (queued_msg->not_before_ms <= now)
			return queued_msg;
		if (*wake_ms == 0 || queued_msg->not_before_ms < *wake_ms)
			*wake_ms = queued_msg->not_before_ms;
	}
	return NULL;
}

static void wait_until(struct message_thread *message_thread, uint64_t wake_ms)
{
	const struct timespec at = {
		.tv_sec = (time_t)(wake_ms / 1000),
		.tv_nsec = (long)(wake_ms % 1000) * 1000000,
	};

	if (wake_ms == 0)
		pthread_cond_wait(&message_thread->changed, &message_thread->lock);
	else
		pthread_cond_timedwait(&message_thread->changed, &message_thread->lock, &at);
}

/* Schedule a retry, ahead of the other messages for the same map. The caller holds the lock. */
static void defer_message(struct message_thread *message_thread, struct queued_msg *queued_msg)
{
	const unsigned int shift = queued_msg->tries < 6 ? queued_msg->tries : 6;
	const uint64_t pause = (uint64_t)RETRY_FIRST_MS << shift;

	queued_msg->tries++;
	queued_msg->not_before_ms = now_ms() + (pause < RETRY_MAX_MS ? pause : RETRY_MAX_MS);
	list_prepend(&message_thread->paused, &queued_msg->node);
}

static void finish(struct message_thread *message_thread, struct queued_msg *queued_msg, int result)
{
	const bool was_empty = list_empty(&message_thread->finished);

	queued_msg->result = result;
	list_append(&message_thread->finished, &queued_msg->node);
	if (was_empty)
		eventfd_write(message_thread->done_fd, 1);
}

static void send_message(struct message_thread *message_thread, struct queued_msg *queued_msg)
{
	char text[DM_MESSAGE_TEXT_MAX];
	int result;

	list_remove(&queued_msg->node);
	pthread_mutex_unlock(&message_thread->lock);
	dm_message_format(&queued_msg->message, text);
	result = dm_control_message(message_thread->control_fd, queued_msg->uuid, text);
	pthread_mutex_lock(&message_thread->lock);
	if (result == -EBUSY && queued_msg->tries < TRIES_MAX)
		defer_message(message_thread, queued_msg);
	else
		finish(message_thread, queued_msg, result);
}

/* The loop thread has real-time priority like this one, so it runs only if this thread yields. */
static void yield_to_loop(struct message_thread *message_thread)
{
	pthread_mutex_unlock(&message_thread->lock);
	sched_yield();
	pthread_mutex_lock(&message_thread->lock);
}

static void *work(void *argument)
{
	struct message_thread *message_thread = argument;
	struct queued_msg *queued_msg;
	uint64_t wake_ms, began_ms = now_ms();

	pthread_mutex_lock(&message_thread->lock);
	while (!message_thread->stopping) {
		queued_msg = next_message(message_thread, &wake_ms);
		if (!queued_msg) {
			wait_until(message_thread, wake_ms);
			began_ms = now_ms();
			continue;
		}
		send_message(message_thread, queued_msg);
		if (now_ms() >= began_ms + TIME_SLICE_MS) {
			yield_to_loop(message_thread);
			began_ms = now_ms();
		}
	}
	pthread_mutex_unlock(&message_thread->lock);
	return NULL;
}

static struct queued_msg *take_finished(struct message_thread *message_thread)
{
	struct queued_msg *queued_msg = NULL;

	pthread_mutex_lock(&message_thread->lock);
	if (!list_empty(&message_thread->finished)) {
		queued_msg = list_first(&message_thread->finished, struct queued_msg, node);
		list_remove(&queued_msg->node);
	}
	pthread_mutex_unlock(&message_thread->lock);
	return queued_msg;
}

static int on_finished(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	struct message_thread *message_thread = userdata;
	struct queued_msg *queued_msg;
	eventfd_t count;

	eventfd_read(fd, &count);
	while ((queued_msg = take_finished(message_thread))) {
		message_thread->done(message_thread->owner, queued_msg->handle,
				     &queued_msg->message, queued_msg->result);
		free(queued_msg);
		if (time_slice_expired(sd_event_source_get_event(source)))
			return eventfd_write(fd, 1);
	}
	return 0;
}

int message_thread_post(struct message_thread *message_thread, uint32_t handle, const char *uuid,
			const struct dm_message *message)
{
	struct queued_msg *queued_msg = calloc(1, sizeof(*queued_msg));

	if (!queued_msg)
		return -ENOMEM;
	queued_msg->handle = handle;
	queued_msg->message = *message;
	snprintf(queued_msg->uuid, sizeof(queued_msg->uuid), "%s", uuid);
	pthread_mutex_lock(&message_thread->lock);
	list_append(&message_thread->waiting, &queued_msg->node);
	pthread_cond_signal(&message_thread->changed);
	pthread_mutex_unlock(&message_thread->lock);
	return 0;
}

static void free_all(struct list *messages)
{
	while (!list_empty(messages)) {
		struct queued_msg *queued_msg = list_first(messages, struct queued_msg, node);

		list_remove(&queued_msg->node);
		free(queued_msg);
	}
}

void message_thread_free(struct message_thread *message_thread)
{
	if (!message_thread)
		return;
	if (message_thread->running) {
		pthread_mutex_lock(&message_thread->lock);
		message_thread->stopping = true;
		pthread_cond_signal(&message_thread->changed);
		pthread_mutex_unlock(&message_thread->lock);
		pthread_join(message_thread->thread, NULL);
	}
	free_all(&message_thread->waiting);
	free_all(&message_thread->paused);
	free_all(&message_thread->finished);
	sd_event_source_disable_unref(message_thread->source);
	closep(&message_thread->control_fd);
	closep(&message_thread->done_fd);
	pthread_cond_destroy(&message_thread->changed);
	pthread_mutex_destroy(&message_thread->lock);
	free(message_thread);
}

static void message_thread_freep(struct message_thread **message_thread)
{
	message_thread_free(*message_thread);
}

static struct message_thread *new_message_thread(message_thread_done done, void *owner)
{
	struct message_thread *message_thread = calloc(1, sizeof(*message_thread));
	pthread_condattr_t monotonic;

	if (!message_thread)
		return NULL;
	message_thread->done = done;
	message_thread->owner = owner;
	message_thread->control_fd = -1;
	message_thread->done_fd = -1;
	list_init(&message_thread->waiting);
	list_init(&message_thread->paused);
	list_init(&message_thread->finished);
	pthread_mutex_init(&message_thread->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&message_thread->changed, &monotonic);
	pthread_condattr_destroy(&monotonic);
	return message_thread;
}

int message_thread_new(struct sd_event *event, message_thread_done done, void *owner,
		       struct message_thread **out, struct fault *fault)
{
	cleanup(message_thread_freep) struct message_thread *message_thread =
		new_message_thread(done, owner);
	int result;

	if (!message_thread)
		return fault_set(fault, -ENOMEM,
				 "cannot start the device-mapper message thread: out of memory");
	message_thread->control_fd = dm_control_open(fault);
	if (message_thread->control_fd < 0)
		return message_thread->control_fd;
	message_thread->done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (message_thread->done_fd < 0)
		return fault_set(fault, -errno, "cannot create an eventfd: %s", strerror(errno));
	result = sd_event_add_io(event, &message_thread->source, message_thread->done_fd, EPOLLIN,
				 on_finished, message_thread);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot add the device-mapper message thread to the event loop: %s",
				 strerror(-result));
	result = pthread_create(&message_thread->thread, NULL, work, message_thread);
	if (result)
		return fault_set(fault, -result,
				 "cannot start the device-mapper message thread: %s",
				 strerror(result));
	message_thread->running = true;
	*out = take(message_thread);
	return 0;
}
