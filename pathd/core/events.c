/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "events.h"

#include <stdarg.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/list.h"
#include "internal.h"
#include "util/log.h"
#include "util/memory.h"
#include "util/timer.h"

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
	struct events *events = memory_new(sizeof(*events));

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
	struct stored_event *stored =
		memory_new(sizeof(*stored) + string_size(subject->noun) +
			   string_size(subject->object) + string_size(subject->from) +
			   string_size(subject->to) + string_size(map) + string_size(text));
	char *at = stored->strings;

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
		{ "isns", "PATHD_PORTAL" },   { "incident", "PATHD_INCIDENT" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		if (strcmp(fields[i].noun, noun) == 0)
			return fields[i].field;
	return "PATHD_NODE";
}

/* The incident that explains such a change has the warning. */
static bool is_symptom(const struct event_subject *subject, const struct event_row *row)
{
	return subject->to && (!row || row->event == EVENT_STATE_CHANGE) &&
	       subject->level == MANAGER_EVENT_WARNING &&
	       (strcmp(subject->noun, "session") == 0 || strcmp(subject->noun, "path") == 0 ||
		strcmp(subject->noun, "map") == 0);
}

static void log_event(const struct event_subject *subject, const char *map,
		      const struct event_row *row, bool as_notice, const char *text)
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
		 changed ? subject->from : "", changed ? " -> " : "", changed ? subject->to : "",
		 changed ? ": " : "", text);
	log_fields(as_notice ? LOG_LEVEL_NOTICE : levels[subject->level], fields,
		   ARRAY_SIZE(fields), line);
}

static void publish(struct events *events, enum event event, const struct event_subject *subject,
		    const char *map, bool as_notice, const char *text)
{
	const struct event_row *row = event_row(event, subject->noun, subject->to);
	struct manager_subscription *subscription;
	struct manager_subscription *after;
	struct stored_event **slot;

	log_event(subject, map, row, as_notice || is_symptom(subject, row), text);
	events->counts[event]++;
	slot = &events->ring[++events->last % MANAGER_EVENTS_KEPT];
	free(*slot);
	*slot = make_event(subject, map, events->last, text);
	(*slot)->event.name = row ? row->name : NULL;
	(*slot)->event.id = row ? row->id : NULL;
	(*slot)->event.kind = event;
	list_for_each_safe(subscription, after, &events->subscriptions, node)
		subscription->on_event(subscription->owner, &(*slot)->event);
}

__attribute__((format(printf, 5, 0))) static void report(struct events *events, enum event event,
							 const struct event_subject *subject,
							 const char *map, const char *format,
							 va_list arguments)
{
	char text[EVENT_TEXT_MAX];

	vsnprintf(text, sizeof(text), format, arguments);
	publish(events, event, subject, map, false, text);
}

void events_report(struct events *events, enum event event, const struct event_subject *subject,
		   const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	report(events, event, subject, NULL, format, arguments);
	va_end(arguments);
}

void origin_event(const struct event_origin *origin, enum event event,
		  enum manager_event_level level, const char *format, ...)
{
	struct origin_name name = { 0 };
	va_list arguments;

	origin->identify(origin, &name);
	va_start(arguments, format);
	report(origin->manager->events, event,
	       &(struct event_subject){ level, name.noun, name.object, NULL, NULL }, name.map,
	       format, arguments);
	va_end(arguments);
}

void origin_symptom_event(const struct event_origin *origin, enum event event,
			  enum manager_event_level level, const char *text)
{
	struct origin_name name = { 0 };

	origin->identify(origin, &name);
	publish(origin->manager->events, event,
		&(struct event_subject){ level, name.noun, name.object, NULL, NULL }, name.map,
		true, text);
}

void origin_log_event(const struct event_origin *origin, enum event event,
		      enum manager_event_level level, const char *text)
{
	struct origin_name name = { 0 };

	origin->identify(origin, &name);
	log_event(&(struct event_subject){ level, name.noun, name.object, NULL, NULL }, name.map,
		  event_row(event, name.noun, NULL), false, text);
}

/* ---- the rate limit ---- */

/* The newest event that has exceeded a limit. */
struct delayed_event {
	struct manager *manager;
	sd_event_source *timer;
	enum event event;
	struct stored_event *stored;
	unsigned int omitted; /* number of earlier events that it has replaced */
};

__attribute__((format(printf, 5, 6))) static void report_text(struct events *events,
							      enum event event,
							      const struct event_subject *subject,
							      const char *map, const char *format,
							      ...)
{
	va_list arguments;

	va_start(arguments, format);
	report(events, event, subject, map, format, arguments);
	va_end(arguments);
}

static struct event_limit *limit_of(struct event_origin *origin, enum event event, const char *to)
{
	if (event == EVENT_STATE_CHANGE && to)
		return &origin->limits[0];
	return event == EVENT_IO_STALLED ? &origin->limits[1] : NULL;
}

static uint64_t next_allowed_ms(const struct event_limit *limit)
{
	const uint64_t burst_ms = (EVENT_BURST - 1) * EVENT_INTERVAL_MS;

	return limit->full_ms > burst_ms ? limit->full_ms - burst_ms : 0;
}

static void count_event(struct event_limit *limit, uint64_t now_ms)
{
	limit->full_ms = MAX_OF(limit->full_ms, now_ms) + EVENT_INTERVAL_MS;
}

static void report_delayed(struct event_limit *limit)
{
	cleanup(freep) struct delayed_event *delayed = take(limit->delayed);
	const struct manager_event *event = &delayed->stored->event;

	count_event(limit, manager_now_ms(delayed->manager));
	report_text(delayed->manager->events, delayed->event,
		    &(struct event_subject){ event->level, event->noun, event->object, event->from,
					     event->to },
		    event->map, "%s (delayed by the rate limit; earlier events omitted: %u)",
		    event->text, delayed->omitted);
	sd_event_source_disable_unref(delayed->timer);
	free(delayed->stored);
}

static int on_limit_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	report_delayed(owner);
	return 0;
}

/* Takes ownership of @stored. */
static void delay(struct manager *manager, struct event_limit *limit, enum event event,
		  struct stored_event *stored)
{
	struct delayed_event *delayed = limit->delayed;

	if (delayed) {
		free(delayed->stored);
		delayed->stored = stored;
		delayed->omitted++;
		return;
	}
	delayed = memory_new(sizeof(*delayed));
	delayed->timer = timer_new(manager->setup.event, on_limit_timer, limit);
	delayed->manager = manager;
	delayed->event = event;
	delayed->stored = stored;
	timer_set(delayed->timer, next_allowed_ms(limit));
	limit->delayed = delayed;
}

void origin_flush_events(struct event_origin *origin)
{
	for (size_t i = 0; i < ARRAY_SIZE(origin->limits); i++)
		if (origin->limits[i].delayed)
			report_delayed(&origin->limits[i]);
}

void origin_state_event(struct event_origin *origin, enum event event,
			enum manager_event_level level, const char *from, const char *to,
			const char *format, ...)
{
	struct event_limit *limit = limit_of(origin, event, to);
	struct manager *manager = origin->manager;
	struct origin_name name = { 0 };
	struct event_subject subject;
	char text[EVENT_TEXT_MAX];
	va_list arguments;

	origin->identify(origin, &name);
	subject = (struct event_subject){ level, name.noun, name.object, from, to };
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	if (limit) {
		const uint64_t now_ms = manager_now_ms(manager);

		if (limit->delayed || now_ms < next_allowed_ms(limit)) {
			delay(manager, limit, event, make_event(&subject, name.map, 0, text));
			return;
		}
		count_event(limit, now_ms);
	}
	report_text(manager->events, event, &subject, name.map, "%s", text);
}

/* ---- last events and subscribers ---- */

void origin_note(struct event_origin *origin, const char *text)
{
	snprintf(origin->last_event, sizeof(origin->last_event), "%.*s",
		 (int)sizeof(origin->last_event) - 1, text);
	origin->last_event_us = wall_clock_us();
}

struct manager_subscription *manager_subscribe(struct manager *manager, uint64_t after,
					       void (*on_event)(void *owner,
								const struct manager_event *event),
					       void *owner)
{
	struct events *events = manager->events;
	struct manager_subscription *subscription = memory_new(sizeof(*subscription));
	uint64_t sequence = 1;

	subscription->on_event = on_event;
	subscription->owner = owner;
	if (events->last > MANAGER_EVENTS_KEPT)
		sequence = events->last - MANAGER_EVENTS_KEPT + 1;
	if (after < events->last)
		sequence = MAX_OF(sequence, after + 1);
	else
		sequence = events->last + 1;
	for (; sequence <= events->last; sequence++)
		on_event(owner, &events->ring[sequence % MANAGER_EVENTS_KEPT]->event);
	list_append(&events->subscriptions, &subscription->node);
	return subscription;
}

void manager_unsubscribe(struct manager_subscription *subscription)
{
	if (!subscription)
		return;
	list_remove(&subscription->node);
	free(subscription);
}
