/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Runs the daemon in virtual time and in a single thread, so that a simulation is deterministic and
 * never sleeps. The clock advances only on request. The I/O thread runs only when it is called,
 * until it would block. sd-event is replaced by a small event loop, because the real one sleeps in
 * real time and derives its wake-up times from the boot ID.
 *
 * The linker redirects the calls here (--wrap, see meson.build), so the simulation runs the same
 * library code that is shipped.
 */
#pragma once

#include <stdint.h>

struct sd_event;

/**
 * virtual_begin - reset the simulated state. Until virtual_end(), the clocks and new threads
 * are simulated.
 */
void virtual_begin(void);
void virtual_end(void);

uint64_t virtual_now_ms(void);
void virtual_advance_us(uint64_t us);

/** virtual_advance_to_timer - advance the clock to the next timer, but by at most @most_ms. */
void virtual_advance_to_timer(struct sd_event *event, uint64_t most_ms);

/** virtual_next_timer_ns - return the time to which virtual_advance_to_timer() would advance. */
uint64_t virtual_next_timer_ns(struct sd_event *event, uint64_t most_ms);

/** virtual_run_thread - run the I/O thread until it would block. */
void virtual_run_thread(void);

/** virtual_run_loop - call each event handler that is due, once. Returns false if none was due. */
bool virtual_run_loop(struct sd_event *event);
