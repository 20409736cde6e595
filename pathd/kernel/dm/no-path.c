/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "no-path.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <systemd/sd-event.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/list.h"

#include "control.h"

#define RETRY_MS 5 /* retry delay: a suspended map rejects messages */

enum alarm_state {
	ALARM_OFF,
	ALARM_SET,       /* in ->set */
	ALARM_FIRING,    /* the thread is sending fail_if_no_path, without the lock */
	ALARM_CANCELLED, /* stopped or reset during or after firing; the thread undoes that */
	ALARM_FIRED,     /* in ->fired, waiting for the event loop */
};

struct no_path_alarm {
	struct list node;
	enum alarm_state state;
	bool orphaned; /* the map is gone; the thread frees the alarm */
	bool rearm;    /* set again, for ->at_ms, while in ALARM_CANCELLED */
	bool queues;   /* ALARM_CANCELLED: whether the map must queue afterwards */
	uint64_t at_ms;
	uint32_t handle;
	char uuid[DM_UUID_MAX];
};

struct no_path {
	no_path_expired expired;
	void *owner;
	sd_event_source *source;
	int control_fd;
	int fired_fd; /* eventfd */
	bool running;
	pthread_t thread;

	pthread_mutex_t lock; /* protects all fields below and the alarms */
	pthread_cond_t changed;
	struct list set;
	struct list fired;
	struct list cancelled; /* fired alarms that the thread must undo */
	bool stopping;
};

static uint64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static struct no_path_alarm *earliest(struct no_path *no_path)
{
	struct no_path_alarm *alarm, *first = NULL;

	list_for_each(alarm, &no_path->set, node)
		if (!first || alarm->at_ms < first->at_ms)
			first = alarm;
	return first;
}

static void set_alarm(struct no_path *no_path, struct no_path_alarm *alarm, uint64_t at_ms)
{
	alarm->state = ALARM_SET;
	alarm->at_ms = at_ms;
	list_append(&no_path->set, &alarm->node);
}

static void notify_loop(struct no_path *no_path, struct no_path_alarm *alarm)
{
	alarm->state = ALARM_FIRED;
	list_append(&no_path->fired, &alarm->node);
	eventfd_write(no_path->fired_fd, 1);
}

static int send_text(struct no_path *no_path, const char *uuid, const char *text)
{
	int result;

	pthread_mutex_unlock(&no_path->lock);
	result = dm_control_message(no_path->control_fd, uuid, text);
	pthread_mutex_lock(&no_path->lock);
	return result;
}

/*
 * Handle an alarm that was cancelled while or right after fail_if_no_path was sent: a path came
 * back at that moment, or the map must stop queueing anyway. The requested state may change again
 * meanwhile.
 */
static void undo_firing(struct no_path *no_path, struct no_path_alarm *alarm)
{
	bool queues = false;

	/*
	 * Only this thread may free the alarm now, but the loop may set it again during each
	 * message.
	 */
	while (alarm->queues != queues) {
		queues = alarm->queues;
		send_text(no_path, alarm->uuid, queues ? "queue_if_no_path" : "fail_if_no_path");
	}
	if (alarm->orphaned)
		free(alarm);
	else if (alarm->rearm)
		set_alarm(no_path, alarm, alarm->at_ms);
	else
		alarm->state = ALARM_OFF;
}

static void fire_alarm(struct no_path *no_path, struct no_path_alarm *alarm)
{
	int result;

	list_remove(&alarm->node);
	alarm->state = ALARM_FIRING;
	alarm->rearm = false;
	result = send_text(no_path, alarm->uuid, "fail_if_no_path");
	if (alarm->state == ALARM_CANCELLED)
		undo_firing(no_path, alarm);
	else if (result == -EBUSY)
		set_alarm(no_path, alarm, now_ms() + RETRY_MS);
	else
		notify_loop(no_path, alarm);
}

static void *work(void *argument)
{
	struct no_path *no_path = argument;

	pthread_mutex_lock(&no_path->lock);
	while (!no_path->stopping || !list_empty(&no_path->cancelled)) {
		struct no_path_alarm *alarm = earliest(no_path);
		struct timespec at;

		if (!list_empty(&no_path->cancelled)) {
			alarm = list_first(&no_path->cancelled, struct no_path_alarm, node);
			list_remove(&alarm->node);
			undo_firing(no_path, alarm);
		} else if (!alarm) {
			pthread_cond_wait(&no_path->changed, &no_path->lock);
		} else if (alarm->at_ms <= now_ms()) {
			fire_alarm(no_path, alarm);
		} else {
			at.tv_sec = (time_t)(alarm->at_ms / 1000);
			at.tv_nsec = (long)(alarm->at_ms % 1000) * 1000000;
			pthread_cond_timedwait(&no_path->changed, &no_path->lock, &at);
		}
	}
	pthread_mutex_unlock(&no_path->lock);
	return NULL;
}

static bool next_fired(struct no_path *no_path, uint32_t *handle)
{
	struct no_path_alarm *alarm = NULL;

	pthread_mutex_lock(&no_path->lock);
	if (!list_empty(&no_path->fired)) {
		alarm = list_first(&no_path->fired, struct no_path_alarm, node);
		list_remove(&alarm->node);
		alarm->state = ALARM_OFF;
		*handle = alarm->handle;
	}
	pthread_mutex_unlock(&no_path->lock);
	return alarm != NULL;
}

static int on_fired(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	struct no_path *no_path = userdata;
	eventfd_t count;
	uint32_t handle;

	eventfd_read(fd, &count);
	while (next_fired(no_path, &handle))
		no_path->expired(no_path->owner, handle);
	return 0;
}

struct no_path_alarm *no_path_alarm_new(struct no_path *no_path, uint32_t handle, const char *uuid)
{
	struct no_path_alarm *alarm = calloc(1, sizeof(*alarm));

	if (!alarm)
		return NULL;
	list_init(&alarm->node);
	alarm->handle = handle;
	snprintf(alarm->uuid, sizeof(alarm->uuid), "%s", uuid);
	return alarm;
}

/*
 * Pass a fired alarm back to the thread. The event loop is then never notified that the map stopped
 * queueing, so the thread must turn queueing back on. The caller holds the lock.
 */
static void cancel_fired(struct no_path *no_path, struct no_path_alarm *alarm)
{
	list_remove(&alarm->node);
	alarm->state = ALARM_CANCELLED;
	list_append(&no_path->cancelled, &alarm->node);
	pthread_cond_signal(&no_path->changed);
}

void no_path_alarm_set(struct no_path *no_path, struct no_path_alarm *alarm, uint64_t at_ms)
{
	pthread_mutex_lock(&no_path->lock);
	if (alarm->state == ALARM_FIRED && at_ms > now_ms())
		cancel_fired(no_path, alarm);
	if (alarm->state == ALARM_FIRING || alarm->state == ALARM_CANCELLED) {
		alarm->state = ALARM_CANCELLED;
		alarm->rearm = true;
		alarm->queues = true;
		alarm->at_ms = at_ms;
	} else {
		list_remove(&alarm->node);
		set_alarm(no_path, alarm, at_ms);
		pthread_cond_signal(&no_path->changed);
	}
	pthread_mutex_unlock(&no_path->lock);
}

/* The caller holds the lock. */
static void stop_alarm(struct no_path_alarm *alarm, bool queues)
{
	alarm->rearm = false;
	if (alarm->state == ALARM_FIRING || alarm->state == ALARM_CANCELLED) {
		alarm->state = ALARM_CANCELLED;
		alarm->queues = queues;
		return;
	}
	list_remove(&alarm->node);
	alarm->state = ALARM_OFF;
}

void no_path_alarm_stop(struct no_path *no_path, struct no_path_alarm *alarm, bool queues)
{
	pthread_mutex_lock(&no_path->lock);
	if (alarm->state == ALARM_FIRED && queues)
		cancel_fired(no_path, alarm);
	stop_alarm(alarm, queues);
	pthread_mutex_unlock(&no_path->lock);
}

void no_path_alarm_free(struct no_path *no_path, struct no_path_alarm *alarm)
{
	if (!alarm)
		return;
	pthread_mutex_lock(&no_path->lock);
	stop_alarm(alarm, alarm->state == ALARM_CANCELLED && alarm->queues);
	alarm->orphaned = true;
	if (alarm->state == ALARM_OFF)
		free(alarm);
	pthread_mutex_unlock(&no_path->lock);
}

void no_path_free(struct no_path *no_path)
{
	if (!no_path)
		return;
	if (no_path->running) {
		pthread_mutex_lock(&no_path->lock);
		no_path->stopping = true;
		pthread_cond_signal(&no_path->changed);
		pthread_mutex_unlock(&no_path->lock);
		pthread_join(no_path->thread, NULL);
	}
	sd_event_source_disable_unref(no_path->source);
	closep(&no_path->control_fd);
	closep(&no_path->fired_fd);
	pthread_cond_destroy(&no_path->changed);
	pthread_mutex_destroy(&no_path->lock);
	free(no_path);
}

static void no_path_freep(struct no_path **no_path)
{
	no_path_free(*no_path);
}

static struct no_path *new_no_path(no_path_expired expired, void *owner)
{
	struct no_path *no_path = calloc(1, sizeof(*no_path));
	pthread_condattr_t monotonic;

	if (!no_path)
		return NULL;
	no_path->expired = expired;
	no_path->owner = owner;
	no_path->control_fd = -1;
	no_path->fired_fd = -1;
	list_init(&no_path->set);
	list_init(&no_path->fired);
	list_init(&no_path->cancelled);
	pthread_mutex_init(&no_path->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&no_path->changed, &monotonic);
	pthread_condattr_destroy(&monotonic);
	return no_path;
}

int no_path_new(struct sd_event *event, no_path_expired expired, void *owner, struct no_path **out,
		struct fault *fault)
{
	cleanup(no_path_freep) struct no_path *no_path = new_no_path(expired, owner);
	int result;

	if (!no_path)
		return fault_set(fault, -ENOMEM, "cannot start the no-path timer: out of memory");
	no_path->control_fd = dm_control_open(fault);
	if (no_path->control_fd < 0)
		return no_path->control_fd;
	no_path->fired_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (no_path->fired_fd < 0)
		return fault_set(fault, -errno, "cannot create an eventfd: %s", strerror(errno));
	result = sd_event_add_io(event, &no_path->source, no_path->fired_fd, EPOLLIN, on_fired,
				 no_path);
	if (result < 0)
		return fault_set(fault, result,
				 "cannot add the no-path timer to the event loop: %s",
				 strerror(-result));
	result = pthread_create(&no_path->thread, NULL, work, no_path);
	if (result)
		return fault_set(fault, -result, "cannot start the no-path timer: %s",
				 strerror(result));
	no_path->running = true;
	*out = take(no_path);
	return 0;
}
