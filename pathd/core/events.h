/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The ring buffer of recent events, and its subscribers. */
#pragma once

#include <stdint.h>

#include "event-table.h"
#include "views.h"

struct events;

struct events *events_new(void);
void events_free(struct events *events);

/** Returns the sequence number of the newest event, or 0 if there has been none. */
uint64_t events_last(const struct events *events);

/** events_count - the number of events of this kind since the daemon started. */
uint64_t events_count(const struct events *events, enum event event);

/** The object that an event refers to, and its old and new state. ->from and ->to may be NULL. */
struct event_subject {
	enum manager_event_level level;
	const char *noun;
	const char *object;
	const char *from;
	const char *to;
};

/**
 * events_report - log an event, store it in the ring and notify the subscribers. If memory
 * allocation fails, the event is only logged.
 */
__attribute__((format(printf, 4, 5))) void events_report(struct events *events, enum event event,
							 const struct event_subject *subject,
							 const char *format, ...);

/**
 * events_report_path - like events_report(), for a path. @map is the name of the path's map, so
 * that a search for the map also finds the event; NULL if the path has no map.
 */
__attribute__((format(printf, 5, 6))) void events_report_path(struct events *events,
							      enum event event,
							      const struct event_subject *subject,
							      const char *map, const char *format,
							      ...);

/** events_emit - report an event that is identified only by its noun and new state. */
#define events_emit(events, ...) events_report(events, EVENT_STATE_CHANGE, __VA_ARGS__)
