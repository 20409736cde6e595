/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "lane.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <systemd/sd-event.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/list.h"
#include "state/turn.h"

#include "control.h"

#define PAUSE_FIRST_MS 1 /* first retry delay for a suspended map; a load suspends it briefly */
#define PAUSE_MAX_MS 64
#define TRIES_MAX 200 /* about 12 s; a longer suspension is caused by another program */

struct letter {
	struct list node;
	uint32_t handle;
	struct dm_message message;
	uint64_t not_before_ms;
	unsigned int tries;
	int result;
	char uuid[DM_UUID_MAX];
};

struct lane {
	lane_done done;
	void *owner;
	sd_event_source *source;
	int control_fd;
	int done_fd; /* eventfd; signals that ->finished is not empty */
	bool running;
	pthread_t thread;

	pthread_mutex_t lock; /* protects all fields below */
	pthread_cond_t changed;
	struct list waiting;  /* in the order posted */
	struct list paused;   /* messages for suspended maps, in the order posted */
	struct list finished;
	bool ending;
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
static struct letter *earlier_of(struct lane *lane, const struct letter *letter)
{
	struct letter *other;

	list_for_each(other, &lane->paused, node)
		if (strcmp(other->uuid, letter->uuid) == 0)
			return other;
	return NULL;
}

/*
 * Return the next message that may be sent. If there is none, return NULL and set @wake_ms to the
 * next retry time, or to 0 to wait for a new message.
 */
static struct letter *next_letter(struct lane *lane, uint64_t *wake_ms)
{
	const uint64_t now = now_ms();
	struct letter *letter, *after, *first;

	*wake_ms = 0;
	list_for_each_safe(letter, after, &lane->waiting, node) {
		if (list_empty(&lane->paused) || !earlier_of(lane, letter))
			return letter;
		list_remove(&letter->node);
		list_append(&lane->paused, &letter->node);
	}
	list_for_each(letter, &lane->paused, node) {
		first = earlier_of(lane, letter);
		if (first != letter)
			continue;
		if (letter->not_before_ms <= now)
			return letter;
		if (*wake_ms == 0 || letter->not_before_ms < *wake_ms)
			*wake_ms = letter->not_before_ms;
	}
	return NULL;
}

static void wait_until(struct lane *lane, uint64_t wake_ms)
{
	const struct timespec at = {
		.tv_sec = (time_t)(wake_ms / 1000),
		.tv_nsec = (long)(wake_ms % 1000) * 1000000,
	};

	if (wake_ms == 0)
		pthread_cond_wait(&lane->changed, &lane->lock);
	else
		pthread_cond_timedwait(&lane->changed, &lane->lock, &at);
}

/* Schedule a retry, ahead of the other messages for the same map. The caller holds the lock. */
static void pause_letter(struct lane *lane, struct letter *letter)
{
	const unsigned int shift = letter->tries < 6 ? letter->tries : 6;
	const uint64_t pause = (uint64_t)PAUSE_FIRST_MS << shift;

	letter->tries++;
	letter->not_before_ms = now_ms() + (pause < PAUSE_MAX_MS ? pause : PAUSE_MAX_MS);
	list_prepend(&lane->paused, &letter->node);
}

static void finish(struct lane *lane, struct letter *letter, int result)
{
	const bool was_empty = list_empty(&lane->finished);

	letter->result = result;
	list_append(&lane->finished, &letter->node);
	if (was_empty)
		eventfd_write(lane->done_fd, 1);
}

static void send_letter(struct lane *lane, struct letter *letter)
{
	char text[DM_MESSAGE_TEXT_MAX];
	int result;

	list_remove(&letter->node);
	pthread_mutex_unlock(&lane->lock);
	dm_message_format(&letter->message, text);
	result = dm_control_message(lane->control_fd, letter->uuid, text);
	pthread_mutex_lock(&lane->lock);
	if (result == -EBUSY && letter->tries < TRIES_MAX)
		pause_letter(lane, letter);
	else
		finish(lane, letter, result);
}

/* The loop thread has real-time priority like this one, so it runs only if this thread yields. */
static void let_loop_run(struct lane *lane)
{
	pthread_mutex_unlock(&lane->lock);
	sched_yield();
	pthread_mutex_lock(&lane->lock);
}

static void *work(void *argument)
{
	struct lane *lane = argument;
	struct letter *letter;
	uint64_t wake_ms, began_ms = now_ms();

	pthread_mutex_lock(&lane->lock);
	while (!lane->ending) {
		letter = next_letter(lane, &wake_ms);
		if (!letter) {
			wait_until(lane, wake_ms);
			began_ms = now_ms();
			continue;
		}
		send_letter(lane, letter);
		if (now_ms() >= began_ms + LOOP_TURN_MS) {
			let_loop_run(lane);
			began_ms = now_ms();
		}
	}
	pthread_mutex_unlock(&lane->lock);
	return NULL;
}

static struct letter *take_finished(struct lane *lane)
{
	struct letter *letter = NULL;

	pthread_mutex_lock(&lane->lock);
	if (!list_empty(&lane->finished)) {
		letter = list_first(&lane->finished, struct letter, node);
		list_remove(&letter->node);
	}
	pthread_mutex_unlock(&lane->lock);
	return letter;
}

static int on_finished(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	struct lane *lane = userdata;
	struct letter *letter;
	eventfd_t count;

	eventfd_read(fd, &count);
	while ((letter = take_finished(lane))) {
		lane->done(lane->owner, letter->handle, &letter->message, letter->result);
		free(letter);
		if (loop_turn_over(sd_event_source_get_event(source)))
			return eventfd_write(fd, 1);
	}
	return 0;
}

int lane_post(struct lane *lane, uint32_t handle, const char *uuid,
	      const struct dm_message *message)
{
	struct letter *letter = calloc(1, sizeof(*letter));

	if (!letter)
		return -ENOMEM;
	letter->handle = handle;
	letter->message = *message;
	snprintf(letter->uuid, sizeof(letter->uuid), "%s", uuid);
	pthread_mutex_lock(&lane->lock);
	list_append(&lane->waiting, &letter->node);
	pthread_cond_signal(&lane->changed);
	pthread_mutex_unlock(&lane->lock);
	return 0;
}

static void free_all(struct list *letters)
{
	while (!list_empty(letters)) {
		struct letter *letter = list_first(letters, struct letter, node);

		list_remove(&letter->node);
		free(letter);
	}
}

void lane_free(struct lane *lane)
{
	if (!lane)
		return;
	if (lane->running) {
		pthread_mutex_lock(&lane->lock);
		lane->ending = true;
		pthread_cond_signal(&lane->changed);
		pthread_mutex_unlock(&lane->lock);
		pthread_join(lane->thread, NULL);
	}
	free_all(&lane->waiting);
	free_all(&lane->paused);
	free_all(&lane->finished);
	sd_event_source_disable_unref(lane->source);
	closep(&lane->control_fd);
	closep(&lane->done_fd);
	pthread_cond_destroy(&lane->changed);
	pthread_mutex_destroy(&lane->lock);
	free(lane);
}

static void lane_freep(struct lane **lane)
{
	lane_free(*lane);
}

static struct lane *new_lane(lane_done done, void *owner)
{
	struct lane *lane = calloc(1, sizeof(*lane));
	pthread_condattr_t monotonic;

	if (!lane)
		return NULL;
	lane->done = done;
	lane->owner = owner;
	lane->control_fd = -1;
	lane->done_fd = -1;
	list_init(&lane->waiting);
	list_init(&lane->paused);
	list_init(&lane->finished);
	pthread_mutex_init(&lane->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&lane->changed, &monotonic);
	pthread_condattr_destroy(&monotonic);
	return lane;
}

int lane_new(struct sd_event *event, lane_done done, void *owner, struct lane **out,
	     struct fault *fault)
{
	cleanup(lane_freep) struct lane *lane = new_lane(done, owner);
	int result;

	if (!lane)
		return fault_set(fault, -ENOMEM, "no memory for the message lane");
	lane->control_fd = dm_control_open(fault);
	if (lane->control_fd < 0)
		return lane->control_fd;
	lane->done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (lane->done_fd < 0)
		return fault_set(fault, -errno, "cannot make an eventfd: %s", strerror(errno));
	result = sd_event_add_io(event, &lane->source, lane->done_fd, EPOLLIN, on_finished, lane);
	if (result < 0)
		return fault_set(fault, result, "cannot watch the message lane: %s",
				 strerror(-result));
	result = pthread_create(&lane->thread, NULL, work, lane);
	if (result)
		return fault_set(fault, -result, "cannot start the message lane: %s",
				 strerror(result));
	lane->running = true;
	*out = take(lane);
	return 0;
}
