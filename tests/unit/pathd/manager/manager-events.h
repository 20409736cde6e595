/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Count the manager's events by identifier. Include after cmocka.h. */
#pragma once

#include <string.h>

#include "manager-fixture.h"

struct named_event_count {
	const char *name;
	size_t events;
};

static inline void count_if_named(void *owner, const struct manager_event *event)
{
	struct named_event_count *count = owner;

	count->events += event->name && strcmp(event->name, count->name) == 0;
}

/** Return how often @event was reported. Prefer this to matching the text of an event. */
static inline size_t count_events_of(struct fixture *fixture, enum event event)
{
	struct named_event_count count = { .name = event_row(event, NULL, NULL)->name };
	struct manager_subscription *subscription;

	subscription = manager_subscribe(fixture->manager, 0, count_if_named, &count);
	manager_unsubscribe(subscription);
	return count.events;
}
