/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

/**
 * crash_set - simulate a crash of the daemon. While @now is true, jobs for the state database are
 * not run, so that the following shutdown only frees memory.
 */
void crash_set(bool now);
