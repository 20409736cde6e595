/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "loop.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <systemd/sd-event.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/list.h"

#include "virtual.h"

#define SOURCES_MAX 256

enum kind { KIND_IO, KIND_TIME, KIND_DEFER };

struct sd_event_source {
	struct list node;
	sd_event *event;
	enum kind kind;
	int enabled;
	int fd;
	bool owns_fd;
	uint32_t events;
	uint64_t at_us;
	union {
		sd_event_io_handler_t io;
		sd_event_time_handler_t time;
		sd_event_handler_t defer;
	} call;
	void *owner;
};

struct sd_event {
	unsigned int references;
	struct list sources;
	struct list ended; /* removed sources; freed when no handler is running */
};

int sd_event_new(sd_event **out)
{
	sd_event *event = calloc(1, sizeof(*event));

	if (!event)
		return -ENOMEM;
	event->references = 1;
	list_init(&event->sources);
	list_init(&event->ended);
	*out = event;
	return 0;
}

static void free_all(struct list *sources)
{
	while (!list_empty(sources)) {
		sd_event_source *source = list_first(sources, sd_event_source, node);

		list_remove(&source->node);
		free(source);
	}
}

sd_event *sd_event_ref(sd_event *event)
{
	event->references++;
	return event;
}

sd_event *sd_event_unref(sd_event *event)
{
	if (!event || --event->references > 0)
		return NULL;
	free_all(&event->sources);
	free_all(&event->ended);
	free(event);
	return NULL;
}

int sd_event_now(sd_event *event, clockid_t clock, uint64_t *us)
{
	struct timespec now;

	clock_gettime(clock, &now);
	*us = (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
	return 0;
}

/* ---- sources ---- */

static sd_event_source *add(sd_event *event, enum kind kind, int enabled, void *owner,
			    sd_event_source **out)
{
	sd_event_source *source = calloc(1, sizeof(*source));

	if (!source)
		return NULL;
	source->event = event;
	source->kind = kind;
	source->enabled = enabled;
	source->fd = -1;
	source->owner = owner;
	list_append(&event->sources, &source->node);
	if (out)
		*out = source;
	return source;
}

int sd_event_add_io(sd_event *event, sd_event_source **out, int fd, uint32_t events,
		    sd_event_io_handler_t call, void *owner)
{
	sd_event_source *source = add(event, KIND_IO, SD_EVENT_ON, owner, out);

	if (!source)
		return -ENOMEM;
	source->fd = fd;
	source->events = events;
	source->call.io = call;
	return 0;
}

int sd_event_add_time(sd_event *event, sd_event_source **out, clockid_t clock, uint64_t at_us,
		      uint64_t accuracy_us, sd_event_time_handler_t call, void *owner)
{
	sd_event_source *source = add(event, KIND_TIME, SD_EVENT_ONESHOT, owner, out);

	if (!source)
		return -ENOMEM;
	source->at_us = at_us;
	source->call.time = call;
	return 0;
}

int sd_event_add_defer(sd_event *event, sd_event_source **out, sd_event_handler_t call, void *owner)
{
	sd_event_source *source = add(event, KIND_DEFER, SD_EVENT_ONESHOT, owner, out);

	if (!source)
		return -ENOMEM;
	source->call.defer = call;
	return 0;
}

sd_event_source *sd_event_source_disable_unref(sd_event_source *source)
{
	if (!source)
		return NULL;
	source->enabled = SD_EVENT_OFF;
	if (source->owns_fd)
		close(source->fd);
	list_remove(&source->node);
	list_append(&source->event->ended, &source->node);
	return NULL;
}

sd_event *sd_event_source_get_event(sd_event_source *source)
{
	return source->event;
}

int sd_event_source_set_enabled(sd_event_source *source, int enabled)
{
	if (source)
		source->enabled = enabled;
	return 0;
}

int sd_event_source_get_enabled(sd_event_source *source, int *enabled)
{
	if (enabled)
		*enabled = source->enabled;
	return source->enabled != SD_EVENT_OFF;
}

int sd_event_source_set_time(sd_event_source *source, uint64_t at_us)
{
	source->at_us = at_us;
	return 0;
}

int sd_event_source_get_time(sd_event_source *source, uint64_t *at_us)
{
	*at_us = source->at_us;
	return 0;
}

int sd_event_source_set_description(sd_event_source *source, const char *description)
{
	return 0;
}

int sd_event_source_set_time_accuracy(sd_event_source *source, uint64_t accuracy_us)
{
	return 0;
}

int sd_event_source_set_priority(sd_event_source *source, int64_t priority)
{
	return 0;
}

int sd_event_source_set_ratelimit(sd_event_source *source, uint64_t interval_us, unsigned int burst)
{
	return 0;
}

int sd_event_source_set_io_events(sd_event_source *source, uint32_t events)
{
	source->events = events;
	return 0;
}

int sd_event_source_set_io_fd_own(sd_event_source *source, int owns)
{
	source->owns_fd = owns;
	return 0;
}

/* ---- dispatching ---- */

uint64_t loop_next_us(const sd_event *event)
{
	const sd_event_source *source;
	uint64_t next_us = UINT64_MAX;

	list_for_each(source, &event->sources, node)
		if (source->kind == KIND_TIME && source->enabled != SD_EVENT_OFF)
			next_us = MIN_OF(next_us, source->at_us);
	return next_us;
}

static void call(sd_event_source *source, uint32_t revents)
{
	int result = 0;

	if (source->enabled == SD_EVENT_ONESHOT)
		source->enabled = SD_EVENT_OFF;
	switch (source->kind) {
	case KIND_IO:
		result = source->call.io(source, source->fd, revents, source->owner);
		break;
	case KIND_TIME:
		result = source->call.time(source, source->at_us, source->owner);
		break;
	case KIND_DEFER:
		result = source->call.defer(source, source->owner);
		break;
	}
	if (result < 0)
		source->enabled = SD_EVENT_OFF;
}

/* The EPOLL* event flags have the same values as the POLL* flags. */
static size_t find_due(sd_event *event, sd_event_source *due[], struct pollfd polls[])
{
	sd_event_source *source;
	uint64_t now_us;
	size_t count = 0;

	sd_event_now(event, CLOCK_MONOTONIC, &now_us);
	list_for_each(source, &event->sources, node) {
		if (source->enabled == SD_EVENT_OFF || count == SOURCES_MAX ||
		    (source->kind == KIND_TIME && source->at_us > now_us))
			continue;
		polls[count] = (struct pollfd){ source->fd, (short)source->events, 0 };
		due[count++] = source;
	}
	poll(polls, count, 0);
	return count;
}

bool virtual_run_loop(sd_event *event)
{
	sd_event_source *due[SOURCES_MAX];
	struct pollfd polls[SOURCES_MAX];
	const size_t count = find_due(event, due, polls);
	bool called = false;

	for (size_t i = 0; i < count; i++) {
		/* An earlier handler may have disabled or removed this source. */
		if (due[i]->enabled == SD_EVENT_OFF ||
		    (due[i]->kind == KIND_IO && polls[i].revents == 0))
			continue;
		call(due[i], (uint32_t)polls[i].revents);
		called = true;
	}
	free_all(&event->ended);
	return called;
}
