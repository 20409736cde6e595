/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Ensures one daemon per run directory. The kernel releases the lock however the process exits. */
#pragma once

struct fault;

enum run_lock_role {
	RUN_LOCK_PLAIN,
	RUN_LOCK_EARLY,     /* early-boot instance; yields to RUN_LOCK_SUCCESSOR */
	RUN_LOCK_SUCCESSOR, /* terminates an early-boot instance and waits for its lock */
};

/**
 * run_lock_take - create @run_dir if necessary, and lock it.
 *
 * Returns a descriptor that holds the lock, or a negative errno: -EBUSY if another daemon holds the
 * lock; -EALREADY for RUN_LOCK_EARLY if a regular daemon has already run.
 */
int run_lock_take(const char *run_dir, enum run_lock_role role, struct fault *fault);
