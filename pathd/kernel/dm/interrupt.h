/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Interrupts a table load that waits for the I/O in flight. The kernel ends that wait on a signal,
 * and keeps the previous table. Source: dm_wait_for_completion() in Linux drivers/md/dm.c.
 */
#pragma once

#include <pthread.h>

enum dm_interrupt_state { DM_INTERRUPT_FORBIDDEN, DM_INTERRUPT_ALLOWED, DM_INTERRUPT_SENT };

/** Shared by the thread that loads a table and the loop thread. Zero it before use. */
struct dm_interrupt {
	enum dm_interrupt_state state;
	pthread_t thread; /* valid unless interrupts are forbidden */
};

/** Let dm_interrupt_send() interrupt the calling thread, until dm_interrupt_forbid(). */
void dm_interrupt_allow(struct dm_interrupt *interrupt);
/** Returns true if a signal was sent since dm_interrupt_allow(). The load may still have succeeded. */
bool dm_interrupt_forbid(struct dm_interrupt *interrupt);
/**
 * Send SIGRTMIN to the thread if it allows that. The signal has no effect if the thread is not
 * waiting yet, so call this repeatedly. Does not block.
 */
void dm_interrupt_send(struct dm_interrupt *interrupt);
