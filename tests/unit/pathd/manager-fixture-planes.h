/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers for manager tests that run with the fixtures of both data planes. */
#pragma once

#include "manager-fixture-arrays.h"

static inline int set_up_kernel(void **state)
{
	*state = rig_new_kernel(NULL);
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
#define RUN_UNTIL(rig, condition)                                                 \
	do {                                                                      \
		const uint64_t limit_us_ = now_us(rig) + 30000000;                \
                                                                                  \
		while (!(condition)) {                                            \
			if (now_us(rig) > limit_us_)                              \
				fail_msg("timed out waiting for %s", #condition); \
			assert_true(sd_event_run((rig)->event, 100000) >= 0);     \
		}                                                                 \
	} while (0)

/** Runs `pathctl rescan` on one session, or on all if @session_id is 0. */
static inline void rescan(struct rig *rig, uint32_t session_id)
{
	const struct manager_session_selector which = {
		.all = session_id == 0,
		.has_session = session_id != 0,
		.session_id = session_id,
	};
	struct rig_command_result answer;
	const struct manager_reply reply = rig_reply(&answer);

	assert_int_equal(manager_rescan(rig->manager, &which, &reply, NULL), 0);
	rig_wait(rig, &answer);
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
static inline size_t events_named(struct rig *rig, const char *name)
{
	struct manager_subscription *subscription;
	struct named_events events = { .name = name };

	assert_int_equal(manager_subscribe(rig->manager, 0, count_named, &events, &subscription,
					   NULL),
			 0);
	manager_unsubscribe(subscription);
	return events.count;
}

/** Counts the usable paths in the table that this daemon has published for the only map. */
static inline size_t published_paths(struct rig *rig)
{
	const struct rig_map *map = rig_map(rig, NULL);

	return map && map->id != 0 ? map->path_count : 0;
}

/** Drops a session and refuses its logins. Sessions are numbered from 1, portals from 0. */
static inline void take_down(struct rig *rig, uint32_t session_id)
{
	const size_t up = status_of(rig).sessions_up;

	rig->portals[session_id - 1].behavior = RIG_REFUSES;
	rig_lose(rig, session_id, PLANE_DOWN_RESET);
	RUN_UNTIL(rig, status_of(rig).sessions_up == up - 1);
	rig_run(rig, NULL);
}

static inline void bring_up(struct rig *rig, uint32_t session_id)
{
	rig->portals[session_id - 1].behavior = RIG_PORTAL_ACCEPTS;
	RUN_UNTIL(rig, strcmp(rig_session_field(rig, session_id, "state"), "up") == 0);
	rig_run(rig, NULL);
}
