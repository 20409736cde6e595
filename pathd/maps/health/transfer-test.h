/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The transfer test of a new connection. PATH_HOLD_UNTESTED keeps I/O off its paths. */
#pragma once

#include "maps/maps.h"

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

/** Starts a test that has waited for the write drain of its session. */
void transfer_test_on_drained(struct nexus *nexus);

/** Starts the test for each connection that needs one and has a testable path in @map. */
void transfer_test_start(struct map *map);

/** Records whether the test may have caused the connection's failure. */
void transfer_test_on_down(struct nexus *nexus, enum plane_down reason);
