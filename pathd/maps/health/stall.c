/* SPDX-License-Identifier: LGPL-2.1-or-later */

#include "base/array.h"
#include "health.h"
#include "util/memory.h"
#include "util/timer.h"

static const struct {
	const char *name;
	const char *awaited; /* completes "waiting for" */
	const char *hint;
} causes[STALL_CAUSE_COUNT] = {
	[STALL_UNKNOWN] = { "unknown", "the target or a failover", NULL },
	[STALL_RESPONSE] = { "response", "a response from the target",
			     "check the load and the log of the array, and the network; if only one "
			     "path is slow, disable it with `pathctl path fail`" },
	[STALL_RETRY] = { "retry", "a retry after an error",
			  "check the state of the LUN on the array; `pathctl stats` shows which "
			  "paths have errors" },
	[STALL_QUEUE] = { "queue", "a free command slot",
			  "reduce the load, add sessions, or check the load of the array" },
	[STALL_PATH] = { "path", "a usable path",
			 "restore a path; `pathctl path list` shows why each one is unusable" },
	[STALL_PORT_GROUP] = { "port_group", "an active target port group",
			       "if this persists, activate a reachable controller with `pathctl map "
			       "switch` or with the array's tools" },
	[STALL_REVALIDATION] = { "revalidation", "the verification of the LUN's WWID",
				 "the target has reported a LUN change; if this persists, check "
				 "the LUN mapping on the array" },
	[STALL_RESERVATION] = { "reservation", "the check of this node's reservation key",
				"run `pathctl pr status` to see the reservation" },
	[STALL_WRITE_DRAIN] = { "write_drain", "the writes of a failed session to finish",
				"restore the failed portal, or wait; see reinstate-timeout in "
				"pathd.conf(5)" },
};

const char *stall_cause_name(enum stall_cause cause)
{
	return causes[cause].name;
}

const char *stall_cause_text(enum stall_cause cause)
{
	return causes[cause].awaited;
}

/* Explains a map without a usable path by the hold reasons of the path that is closest to use. */
static enum stall_cause cause_from_holds(const struct map *map)
{
	enum stall_cause cause = STALL_PATH;
	const struct path *path;

	list_for_each(path, &map->paths, in_map) {
		const unsigned int holds = path_holds(path);

		if (holds & PATH_HOLD_NO_SESSION)
			continue;
		if (holds & (PATH_HOLD_INACTIVE | PATH_HOLD_NOT_OWNER))
			cause = STALL_PORT_GROUP;
		else if (holds & PATH_HOLDS_SERVICE)
			continue;
		else if (holds & PATH_HOLD_WRITE_DRAIN)
			return STALL_WRITE_DRAIN;
		else if (holds & PATH_HOLD_NO_KEY)
			return STALL_RESERVATION;
		else if (holds & PATH_HOLD_REVALIDATION)
			return STALL_REVALIDATION;
	}
	return cause;
}

static enum stall_cause cause_of(const struct map *map, enum plane_wait wait)
{
	switch (wait) {
	case PLANE_WAIT_RESPONSE:
		return STALL_RESPONSE;
	case PLANE_WAIT_RETRY:
		return STALL_RETRY;
	case PLANE_WAIT_SLOT:
		return STALL_QUEUE;
	case PLANE_WAIT_KEYS:
		return STALL_RESERVATION;
	case PLANE_WAIT_DRAIN:
		if (map_count_usable(map, NULL) > 0)
			return STALL_WRITE_DRAIN;
		break;
	case PLANE_WAIT_PATH:
		break;
	}
	return cause_from_holds(map);
}

static const char *format_path(const struct map *map, uint32_t path_id, char text[160])
{
	const struct path *path = map_path(map, path_id);
	char name[32];

	if (!path)
		return "";
	path_name(path, name);
	snprintf(text, 160, " (sent on path %s through %.80s)", name,
		 path->nexus->portal[0] ? path->nexus->portal : path->nexus->target);
	return text;
}

/* @where: follows the cause in the text, and names the path or the disk */
static void on_stalled(struct event_origin *origin, struct map_stall *stall,
		       const struct plane_io_report *report, enum stall_cause cause,
		       const char *hint, const char *where)
{
	/* Before the first report, the requests may have waited for something else. */
	if (report->longest_ms > stall->now.longest_ms)
		stall->now.cause_ms[stall->now.requests > 0 ? cause : STALL_UNKNOWN] +=
			report->longest_ms - stall->now.longest_ms;
	stall->now.requests = report->stalled;
	stall->now.longest_ms = report->longest_ms;
	stall->now.cause = cause;
	stall->now.most_requests = MAX_OF(stall->now.most_requests, report->stalled);
	condition_raise_with_hint(origin, CONDITION_IO_STALLED, hint,
				  "%u %s stalled (the oldest for %.1f s), waiting for %s%s",
				  report->stalled,
				  report->stalled == 1 ? "request is" : "requests are",
				  report->longest_ms / 1000.0, causes[cause].awaited, where);
}

static void on_ended(struct event_origin *origin, struct map_stall *stall,
		     const struct plane_io_report *report, const char *where)
{
	const uint32_t requests = MAX_OF(stall->now.most_requests, 1U);
	const uint32_t longest_ms = report->longest_ms;
	/* This applies only if the data plane has not seen the stall before its end. */
	enum stall_cause cause = report->wait == PLANE_WAIT_PATH ? STALL_PATH : STALL_UNKNOWN;

	for (size_t i = 0; i < STALL_CAUSE_COUNT; i++)
		if (stall->now.cause_ms[i] > stall->now.cause_ms[cause])
			cause = i;
	condition_clear(origin, CONDITION_IO_STALLED);
	origin_state_event(origin, EVENT_IO_STALLED, MANAGER_EVENT_WARNING, NULL, NULL,
			   "I/O was stalled for %.1f s: at least %u %s waited, mainly for %s%s",
			   longest_ms / 1000.0, requests, requests == 1 ? "request" : "requests",
			   causes[cause].awaited, where);
	stall->count++;
	stall->total_ms += longest_ms;
	stall->last_ms = longest_ms;
	stall->ended_us = wall_clock_us();
	memset(&stall->now, 0, sizeof(stall->now));
}

void stall_on_report(struct map *map, const struct plane_io_report *report)
{
	struct map_stall *stall = &map->status.stall;
	char path[160];

	stall->longest_ms = MAX_OF(stall->longest_ms, report->longest_ms);
	/* Later reports can name the healthy path on which a request was resent. */
	if (stall->now.path_id == 0 && report->stalled > 0)
		stall->now.path_id = report->path_id;
	if (report->stalled > 0) {
		const enum stall_cause cause = cause_of(map, report->wait);

		on_stalled(&map->origin, stall, report, cause, causes[cause].hint,
			   format_path(map, report->path_id, path));
	} else if (report->longest_ms > 0) {
		on_ended(&map->origin, stall, report, format_path(map, stall->now.path_id, path));
	}
	if (report->error)
		condition_report(&map->origin, CONDITION_IO_FAILED, REPORTER_IO_REPORT, NULL,
				 "requests fail although a path is usable: %s",
				 strerror(report->error));
	else
		condition_withdraw(&map->origin, CONDITION_IO_FAILED, REPORTER_IO_REPORT);
}

void stall_on_disk_report(struct path *path, const struct plane_io_report *report)
{
	const enum stall_cause cause = report->wait == PLANE_WAIT_RETRY  ? STALL_RETRY
				       : report->wait == PLANE_WAIT_PATH ? STALL_PATH
									 : STALL_RESPONSE;
	char device[32], where[160];

	snprintf(where, sizeof(where), " (sent to %s through %.80s)", path_device(path, device),
		 path->nexus->portal);
	if (report->stalled > 0 && path_is_plain_disk(path)) {
		path->stall = path->stall ?: memory_new(sizeof(*path->stall));
		on_stalled(
			&path->origin, path->stall, report, cause,
			"check the state of the LUN, the load and the log of the array, and the network",
			where);
	} else if (condition_is_active(&path->origin, CONDITION_IO_STALLED)) {
		on_ended(&path->origin, path->stall, report, *device ? where : "");
	}
}

void stall_on_expired(struct map *map)
{
	map->status.stall.expired_us = wall_clock_us();
}

void stall_reset_longest(struct map *map)
{
	map->status.stall.longest_ms = 0;
}
