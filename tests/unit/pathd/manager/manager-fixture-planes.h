/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers for manager tests that run with the fixtures of both data planes. */
#pragma once

#include "manager-fixture-arrays.h"

static inline int set_up_kernel(void **state)
{
	*state = fixture_new_kernel(NULL);
	return 0;
}

#define ENGINE_ROW(function)                                            \
	{                                                               \
		"engine: " #function, function, set_up, tear_down, NULL \
	}
#define KERNEL_ROW(function)                                                   \
	{                                                                      \
		"kernel: " #function, function, set_up_kernel, tear_down, NULL \
	}
#define BOTH_PLANES(function) ENGINE_ROW(function), KERNEL_ROW(function)

/** Runs the event loop until @condition holds. Fails the test after 30 s. */
#define RUN_UNTIL(fixture, condition)                                             \
	do {                                                                      \
		const uint64_t limit_us_ = now_us(fixture) + 30000000;            \
                                                                                  \
		while (!(condition)) {                                            \
			if (now_us(fixture) > limit_us_)                          \
				fail_msg("timed out waiting for %s", #condition); \
			assert_true(sd_event_run((fixture)->event, 100000) >= 0); \
		}                                                                 \
	} while (0)

/** Runs the event loop for @ms, which must be less than 30 s. */
static inline void run_ms(struct fixture *fixture, uint64_t ms)
{
	const uint64_t until_us = now_us(fixture) + ms * 1000;

	RUN_UNTIL(fixture, now_us(fixture) >= until_us);
}

/** Runs `pathctl rescan` on one session, or on all if @session_id is 0. */
static inline void rescan(struct fixture *fixture, uint32_t session_id)
{
	const struct manager_session_selector which = {
		.all = session_id == 0,
		.has_session = session_id != 0,
		.session_id = session_id,
	};
	struct fixture_command_result result;
	const struct manager_reply reply = fixture_reply(&result);

	assert_int_equal(manager_rescan(fixture->manager, &which, &reply, NULL), 0);
	fixture_wait(fixture, &result);
}

struct named_events {
	const char *name;
	size_t count;
};

static inline void count_named(void *owner, const struct manager_event *event)
{
	struct named_events *events = owner;

	events->count += event->name && strcmp(event->name, events->name) == 0;
}

/** Counts the events with this name in pathd-events(7). */
static inline size_t events_named(struct fixture *fixture, const char *name)
{
	struct manager_subscription *subscription;
	struct named_events events = { .name = name };

	subscription = manager_subscribe(fixture->manager, 0, count_named, &events);
	manager_unsubscribe(subscription);
	return events.count;
}

/** Counts the usable paths in the table that this daemon has published for the only map. */
static inline size_t published_paths(struct fixture *fixture)
{
	const struct fixture_map *map = fixture_map(fixture, NULL);

	return map && map->id != 0 ? map->path_count : 0;
}

/** Drops a session and refuses its logins. Sessions are numbered from 1, portals from 0. */
static inline void take_down(struct fixture *fixture, uint32_t session_id)
{
	const size_t up = status_of(fixture).sessions_up;

	fixture->portals[session_id - 1].behavior = FIXTURE_REFUSES;
	fixture_lose(fixture, session_id, PLANE_DOWN_RESET);
	RUN_UNTIL(fixture, status_of(fixture).sessions_up == up - 1);
	fixture_run(fixture, NULL);
}

static inline void bring_up(struct fixture *fixture, uint32_t session_id)
{
	fixture->portals[session_id - 1].behavior = FIXTURE_PORTAL_ACCEPTS;
	RUN_UNTIL(fixture, strcmp(fixture_session_field(fixture, session_id, "state"), "up") == 0);
	fixture_run(fixture, NULL);
}
