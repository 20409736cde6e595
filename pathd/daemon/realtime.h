/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Real-time scheduling and memory locking, for a host whose disk I/O depends on the daemon. */
#pragma once

/**
 * realtime_enable - switch to SCHED_RR, lock memory, and set PR_SET_IO_FLUSHER.
 *
 * PR_SET_IO_FLUSHER keeps allocations from starting disk I/O. The settings also apply to threads
 * created later. A thread that runs for 5 s without sleeping loses real-time scheduling. If the
 * host does not permit a setting, as in some containers, the daemon runs without it, and logs that
 * for the two memory settings.
 */
void realtime_enable(void);

/**
 * realtime_restore - return this thread to SCHED_RR if it was demoted and has slept since. Cheap.
 */
void realtime_restore(void);
