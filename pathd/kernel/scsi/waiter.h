/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Waiters: child processes that wait for a disk in place of the daemon.
 *
 * A process cannot exit, even after SIGKILL, while one of its threads waits uninterruptibly or while
 * it is the last user of an address space with outstanding AIO. It keeps its locks meanwhile, and
 * systemd does not start the next daemon. A waiter shares the daemon's memory, but none of its
 * descriptors, and can outlive it. Waiters need close_range() (Linux 5.9).
 */
#pragma once

struct memory_holder;

/**
 * Writes @value to a sysfs attribute that waits for SCSI commands. Returns 0 or a negative errno.
 * Blocks, but the thread can be killed. Writes directly if no process can be created.
 */
int waiter_write(const char *path, const char *value);

/** Starts a waiter that becomes the last user of the daemon's memory. Returns NULL on failure. */
struct memory_holder *memory_holder_start(void);
/** Stops the waiter and frees @holder, which may be NULL. */
void memory_holder_stop(struct memory_holder *holder);
