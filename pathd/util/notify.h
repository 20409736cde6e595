/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Service manager notifications, using the protocol of sd_notify(3) but without blocking. The
 * service manager may be waiting for a disk that is waiting for pathd.
 */
#pragma once

#include <stdint.h>

/**
 * notify_send - send one notification. May be called from any thread.
 * @text: KEY=VALUE lines, as for sd_notify(3)
 * @fd: descriptor to pass along, as for FDSTORE=1; -1: none
 * @timeout_ms: longest time to block; 0: do not block
 *
 * Returns 0, also if NOTIFY_SOCKET is not set, or a negative errno. -EAGAIN means that the message
 * was not accepted in time.
 */
int notify_send(const char *text, int fd, unsigned int timeout_ms);

/** Notification state of the main loop. */
struct notify {
	const char *state;           /* state that is still to be sent; NULL: none */
	uint64_t watchdog_period_us; /* keep-alive period; 0: the watchdog is disabled */
	uint64_t watchdog_sent_us;
};

/** notify_start - enable watchdog keep-alives in notify_tick(). @notify must be zeroed. */
void notify_start(struct notify *notify);

/**
 * notify_state - send @state now, or from notify_tick() if the socket is full.
 * @state: must be in static storage; replaces an older state that is still unsent
 */
void notify_state(struct notify *notify, const char *state);

/**
 * notify_tick - send due notifications. Call it in every main loop iteration.
 *
 * Returns how long the loop may sleep, in microseconds.
 */
uint64_t notify_tick(struct notify *notify);
