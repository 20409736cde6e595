/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The ring of events, and who listens. */
#pragma once

#include <stdint.h>

#include "event-table.h"
#include "views.h"

struct events;

struct events *events_new(void);
void events_free(struct events *events);

/** The newest sequence number; 0: none yet. */
uint64_t events_last(const struct events *events);

/** events_count - the number of events of this kind since the daemon started. */
uint64_t events_count(const struct events *events, enum event event);

/** What an event is about. @from and @to may be NULL. */
struct event_subject {
	enum manager_event_level level;
	const char *noun;
	const char *object;
	const char *from;
	const char *to;
};

/** events_tell - keep it, log it, tell the subscribers. Short of memory it is only logged. */
__attribute__((format(printf, 4, 5))) void events_tell(struct events *events, enum event event,
						       const struct event_subject *subject,
						       const char *format, ...);

/** events_tell_path - the same of a path; @map: by which it can be found, too; NULL: it has none */
__attribute__((format(printf, 5, 6))) void events_tell_path(struct events *events, enum event event,
							    const struct event_subject *subject,
							    const char *map, const char *format, ...);

/** events_emit - one that only its state names. */
#define events_emit(events, ...) events_tell(events, EVENT_OF_STATE, __VA_ARGS__)
