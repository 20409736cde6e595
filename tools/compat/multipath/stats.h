/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The path failure count of maps. pathd's own counters never decrease, because they are metrics, so
 * `reset maps stats` only changes what this process reports. Thread safe.
 */
#pragma once

#include <stdint.h>

struct multipath_map;

/** stats_path_faults - return the failures of the map's paths since stats_reset(). */
int64_t stats_path_faults(const struct multipath_map *map);
void stats_reset(const struct multipath_map *map);
