/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Read the device state, the table and the status of a map. Never waits for I/O. */
#pragma once

#include "library.h"
#include "table.h"

/**
 * dm_read - read the table of a map together with its status.
 * @table: points to the previously read table or to NULL; the table text is not read again if the
 *   status still matches that table
 *
 * Replaces *@table, which is NULL if the map has no multipath table that pathd can parse.
 * The kernel does not report the mode of an active table, so the table's ->read_only is that of the
 * device, which `blockdev --setro` also sets.
 * Returns 0, or the negative errno recorded in @fault. If there is no such map, the function
 * returns 0 with ->exists false.
 */
int dm_read(const char *uuid, struct device *out, struct dm_table **table, struct fault *fault);
