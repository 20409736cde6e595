/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "events.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/list.h"
#include "internal.h"
#include "util/log.h"
#include "pathd/state-names.h"
#include "util/timer.h"

#define EVENT_TEXT_MAX 512

/* An event and its strings in a single allocation. */
struct stored_event {
	struct manager_event event;
	char strings[];
};

struct events {
	uint64_t last;
	uint64_t counts[EVENT_COUNT];
	struct list subscriptions;
	/* indexed by sequence modulo size; NULL: unused or allocation failed */
	struct stored_event *ring[MANAGER_EVENTS_KEPT];
};

struct manager_subscription {
	struct list node;
	void (*on_event)(void *owner, const struct manager_event *event);
	void *owner;
};

struct events *events_new(void)
{
	struct events *events = calloc(1, sizeof(*events));

	if (events)
		list_init(&events->subscriptions);
	return events;
}

void events_free(struct events *events)
{
	struct manager_subscription *subscription;
	struct manager_subscription *after;

	if (!events)
		return;
	for (size_t i = 0; i < MANAGER_EVENTS_KEPT; i++)
		free(events->ring[i]);
	/* Subscribers keep their handles, and may still call manager_unsubscribe() later. */
	list_for_each_safe(subscription, after, &events->subscriptions, node)
		list_remove(&subscription->node);
	free(events);
}

uint64_t events_last(const struct events *events)
{
	return events->last;
}

uint64_t events_count(const struct events *events, enum event event)
{
	return events->counts[event];
}

static const char *copy_string(char **at, const char *text)
{
	char *copy = *at;

	if (!text)
		return NULL;
	*at = stpcpy(copy, text) + 1;
	return copy;
}

static size_t string_size(const char *text)
{
	return text ? strlen(text) + 1 : 0;
}

static struct stored_event *make_event(const struct event_subject *subject, const char *map,
				       uint64_t sequence, const char *text)
{
	struct stored_event *stored = malloc(sizeof(*stored) + string_size(subject->noun) +
					     string_size(subject->object) +
					     string_size(subject->from) + string_size(subject->to) +
					     string_size(map) + string_size(text));
	char *at;

	if (!stored)
		return NULL;
	at = stored->strings;
	stored->event = (struct manager_event){
		.sequence = sequence,
		.time_us = wall_clock_us(),
		.level = subject->level,
		.noun = copy_string(&at, subject->noun),
		.object = copy_string(&at, subject->object),
		.from = copy_string(&at, subject->from),
		.to = copy_string(&at, subject->to),
		.map = copy_string(&at, map),
		.text = copy_string(&at, text),
	};
	return stored;
}

/*
 * Returns the journal field (PATHD_MAP, PATHD_SESSION, …) that is logged in addition to
 * PATHD_OBJECT, so that one query finds all events about an object.
 */
static const char *field_of_noun(const char *noun)
{
	static const struct {
		const char *noun;
		const char *field;
	} fields[] = {
		{ "map", "PATHD_MAP" },       { "reservation", "PATHD_MAP" },
		{ "path", "PATHD_PATH" },     { "session", "PATHD_SESSION" },
		{ "target", "PATHD_TARGET" }, { "portal", "PATHD_PORTAL" },
		{ "isns", "PATHD_PORTAL" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		if (strcmp(fields[i].noun, noun) == 0)
			return fields[i].field;
	return "PATHD_NODE";
}

static void log_event(const struct event_subject *subject, const char *map,
		      const struct event_row *row, const char *text)
{
	static const enum log_level levels[] = {
		[MANAGER_EVENT_INFO] = LOG_LEVEL_INFO,
		[MANAGER_EVENT_NOTICE] = LOG_LEVEL_NOTICE,
		[MANAGER_EVENT_WARNING] = LOG_LEVEL_WARNING,
		[MANAGER_EVENT_ERROR] = LOG_LEVEL_ERROR,
	};
	const struct log_field fields[] = {
		{ "MESSAGE_ID", row ? row->id : NULL },
		{ "PATHD_EVENT", row ? row->name : NULL },
		{ "PATHD_NOUN", subject->noun },
		{ "PATHD_OBJECT", subject->object },
		{ field_of_noun(subject->noun), subject->object },
		{ "PATHD_MAP", map }, /* for path events */
		{ "PATHD_FROM", subject->from },
		{ "PATHD_TO", subject->to },
	};
	const bool changed = subject->from && subject->to;
	char line[EVENT_TEXT_MAX + 400];

	snprintf(line, sizeof(line), "%s %s: %s%s%s%s%s", subject->noun, subject->object,
		 changed ? state_display_name(subject->from) : "", changed ? " -> " : "",
		 changed ? state_display_name(subject->to) : "", changed ? ": " : "", text);
	log_fields(levels[subject->level], fields, ARRAY_SIZE(fields), line);
}

__attribute__((format(printf, 5, 0))) static void report(struct events *events, enum event event,
							 const struct event_subject *subject,
							 const char *map, const char *format,
							 va_list arguments)
{
	const struct event_row *row = event_row(event, subject->noun, subject->to);
	struct manager_subscription *subscription;
	struct manager_subscription *after;
	char text[EVENT_TEXT_MAX];
	struct stored_event **slot;

	vsnprintf(text, sizeof(text), format, arguments);
	log_event(subject, map, row, text);
	events->counts[event]++;
	slot = &events->ring[++events->last % MANAGER_EVENTS_KEPT];
	free(*slot);
	*slot = make_event(subject, map, events->last, text);
	if (!*slot)
		return;
	(*slot)->event.name = row ? row->name : NULL;
	(*slot)->event.id = row ? row->id : NULL;
	list_for_each_safe(subscription, after, &events->subscriptions, node)
		subscription->on_event(subscription->owner, &(*slot)->event);
}

void events_report(struct events *events, enum event event, const struct event_subject *subject,
		   const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	report(events, event, subject, NULL, format, arguments);
	va_end(arguments);
}

void origin_state_event(const struct event_origin *origin, enum event event,
			enum manager_event_level level, const char *from, const char *to,
			const char *format, ...)
{
	struct origin_name name = { 0 };
	va_list arguments;

	origin->identify(origin, &name);
	va_start(arguments, format);
	report(origin->manager->events, event,
	       &(struct event_subject){ level, name.noun, name.object, from, to }, name.map, format,
	       arguments);
	va_end(arguments);
}

void origin_note(struct event_origin *origin, const char *text)
{
	snprintf(origin->last_event, sizeof(origin->last_event), "%.*s",
		 (int)sizeof(origin->last_event) - 1, text);
	origin->last_event_us = wall_clock_us();
}

int manager_subscribe(struct manager *manager, uint64_t after,
		      void (*on_event)(void *owner, const struct manager_event *event), void *owner,
		      struct manager_subscription **out, struct fault *fault)
{
	struct events *events = manager->events;
	struct manager_subscription *subscription = calloc(1, sizeof(*subscription));
	uint64_t sequence = 1;

	if (!subscription)
		return fault_set(fault, -ENOMEM, "cannot subscribe to events: out of memory");
	subscription->on_event = on_event;
	subscription->owner = owner;
	if (events->last > MANAGER_EVENTS_KEPT)
		sequence = events->last - MANAGER_EVENTS_KEPT + 1;
	if (after < events->last)
		sequence = MAX_OF(sequence, after + 1);
	else
		sequence = events->last + 1;
	for (; sequence <= events->last; sequence++) {
		const struct stored_event *stored = events->ring[sequence % MANAGER_EVENTS_KEPT];

		if (stored)
			on_event(owner, &stored->event);
	}
	list_append(&events->subscriptions, &subscription->node);
	*out = subscription;
	return 0;
}

void manager_unsubscribe(struct manager_subscription *subscription)
{
	if (!subscription)
		return;
	list_remove(&subscription->node);
	free(subscription);
}
