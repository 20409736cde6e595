/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Slow paths, for both data planes. dsm-slow.h has the rules. slow-monitor.c measures the paths,
 * and slow-paths.c applies and reports the result.
 *
 * A slow path stays usable, and only moves to a separate path group behind its peers. The data
 * plane therefore fails over to it without the help of the manager.
 */
#pragma once

#include <stdbool.h>

struct manager;
struct map;
struct path;
struct plane_io_report;

/* slow-paths.c */
/** Returns whether @path is marginal because it is slow. */
bool path_is_slow(const struct path *path);
/** Returns whether the map's policy skips a slow path even before that path is marginal. */
bool map_skips_outliers(const struct map *map);
/** Moves the slow paths to their own group. Call after the policy has assigned the groups. */
void slow_paths_regroup(struct map *map);
/** Emits the events for a change of path_is_slow(), and updates the condition. */
void slow_path_report(struct path *path);
/** Returns @path to normal use. The caller must touch its map. */
void slow_path_clear(struct path *path);
/** Discards the measurements of a path that has left its map. */
void slow_path_remove(struct path *path);

/* slow-monitor.c */
/** Samples the counters of @map until it is idle. Call when it reports I/O. */
void slow_monitor_on_io(struct map *map);
/** Call after the data plane has closed. */
void slow_monitor_free(struct manager *manager);

/* stuck-paths.c */
/** Tests the paths of @map while @report shows a stall, and fails those that complete nothing. */
void stuck_paths_on_report(struct map *map, const struct plane_io_report *report);
