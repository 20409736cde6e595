/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Scheduling priority and memory locking, for a host whose disk I/O depends on the daemon. */
#pragma once

/**
 * realtime_enable - switch to LOOP_NICE, lock memory, and set PR_SET_IO_FLUSHER.
 *
 * PR_SET_IO_FLUSHER keeps allocations from starting disk I/O. The settings also apply to threads
 * created later, until they call thread_set_priority(). If the
 * host does not permit a setting, as in some containers, the daemon runs without it, and logs that
 * for the two memory settings.
 */
void realtime_enable(void);
