/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds paths that do not work, or work badly, and explains stalled I/O. */
#pragma once

#include "maps/maps.h"

/* transfer-test.c */

/*
 * The transfer test of a new connection. PATH_HOLD_UNTESTED keeps I/O off its paths.
 */

/** Returns whether a connection of @nexus has timed out in the test, and none has passed since. */
static inline bool transfer_test_has_timed_out(const struct nexus *nexus)
{
	return nexus->transfer.pause_ms > 0;
}

/**
 * Requires a test of the connection that has just logged in. Call before nexus_bring_up().
 * @draining: the test could block the connection and with it the barrier of the write drain, so it
 *            waits for transfer_test_on_drained(). The wait is limited to 1 s unless
 *            transfer_test_has_timed_out().
 */
void transfer_test_on_login(struct nexus *nexus, bool draining);

/**
 * Returns whether @nexus may run only one probe at a time. Several fill a large frame, and could
 * break the connection before the test or the barrier of a write drain is sent.
 */
static inline bool transfer_test_limits_probes(const struct nexus *nexus)
{
	return nexus->transfer.state != TRANSFER_PASSED &&
	       (nexus->transfer.broken_by_probes || transfer_test_has_timed_out(nexus));
}

/** Starts a test that has waited for the write drain of its session. */
void transfer_test_on_drained(struct nexus *nexus);

/** Starts the test for each connection that needs one and has a testable path in @map. */
void transfer_test_start(struct map *map);

/** Records whether the test may have caused the connection's failure. */
void transfer_test_on_down(struct nexus *nexus, enum plane_down reason);

/* slow-monitor.c, slow-paths.c, slow-portals.c */

/*
 * Slow paths, for both data planes. dsm-slow.h has the rules. slow-monitor.c measures the paths,
 * and slow-paths.c applies and reports the result.
 *
 * A slow path stays usable, and only moves to a separate path group behind its peers. The data
 * plane therefore fails over to it without the help of the manager.
 */

/* slow-paths.c */
/** Returns whether @path is marginal because it is slow. */
bool path_is_slow(const struct path *path);
/** Returns whether the map's policy skips a slow path even before that path is marginal. */
bool map_skips_outliers(const struct map *map);
/** Returns path->in_use as the policy must see it: an unload test must not cause a failover. */
bool path_is_in_use_for_policy(const struct path *path);
/** Moves the slow paths to their own group. Call after the policy has assigned the groups. */
void slow_paths_regroup(struct map *map);
/** Emits the events for a change of path_is_slow(), and updates the condition. */
void slow_path_report(struct path *path);
/** Returns @path to normal use. The caller must touch its map. */
void slow_path_clear(struct path *path);
/** Discards the measurements of a path that has left its map. */
void slow_path_remove(struct path *path);
/** Accepts permanently that the portals of the slow paths of @map are slow. */
void slow_paths_acknowledge(struct map *map);

/* slow-portals.c */
bool slow_portal_is_accepted(const struct nexus *nexus);
/** Stores or deletes the acknowledgement for the portal and the interface of @nexus. */
void slow_portal_set_accepted(const struct nexus *nexus, bool accepted);
void slow_portals_load(struct manager *manager, const struct store_image *image);
void slow_portals_free(struct manager *manager);

/* slow-monitor.c */
/** Samples the counters of @map until it is idle. Call when it reports I/O. */
void slow_monitor_on_io(struct map *map);

/** Returns whether @map has had I/O in the last 5 s before @now_ms. */
static inline bool map_is_busy(const struct map *map, uint64_t now_ms)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (now_ms < path->latency.busy_until_ms)
			return true;
	return false;
}

/** Call after the data plane has closed. */
void slow_monitor_free(struct manager *manager);

/* io-errors.c */
/**
 * Starts to report the errors in the data plane's error_log, if it has one. A log that cannot be read
 * only causes a warning.
 */
void io_errors_open(struct manager *manager);
/** Returns false if the failed requests of volumes are unknown, because the log cannot be read. */
bool io_errors_are_counted(const struct manager *manager);
/** Returns whether the count may lack an error of the last minute, because the kernel limits its log. */
bool io_errors_may_be_missing(const struct manager *manager);
/** Reports the requests that @map fails after no-path-timeout although a session is logged in. */
void io_errors_on_expired(struct map *map);
/** Stops reporting earlier reservation conflicts of @map, because this host has registered a key. */
void io_errors_on_registered(struct map *map);
#define IO_ERRORS_INCOMPLETE " (the kernel limits its log, so other volumes may be affected)"
void io_errors_close(struct manager *manager);

/* stuck-paths.c */
/** Tests the paths of @map while @report shows a stall, and fails those that complete nothing. */
void stuck_paths_on_report(struct map *map, const struct plane_io_report *report);

/* verdict.c */
/** Passes @event to dsm_health_decide(). @out gets one record for each path, in the map's order. */
void map_decide_health(struct map *map, struct dsm_health_event event,
		       struct dsm_health_path out[POLICY_PATHS_MAX]);
/** Returns the verdict on @path for an event of its check. */
enum dsm_health_verdict path_decide_health(struct path *path, enum dsm_health_event_kind kind,
					   bool other_lun_responded);

/* stall.c */

/*
 * Explains the stalled and failed requests that the data plane reports for a volume.
 */

/** Updates the map's conditions, and emits the event after a stall. */
void stall_on_report(struct map *map, const struct plane_io_report *report);
/** Updates the conditions of the plain disk of @path, and emits the event after a stall. */
void stall_on_disk_report(struct path *path, const struct plane_io_report *report);
/** Records that the no-path timeout has failed the waiting requests. */
void stall_on_expired(struct map *map);
void stall_reset_longest(struct map *map);
/** Returns the name of @cause in the API. */
const char *stall_cause_name(enum stall_cause cause);
/** Returns a text that completes "waiting for". */
const char *stall_cause_text(enum stall_cause cause);
