/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Write drain for one LUN: confirm that all earlier writes have finished. "Barrier" here means an
 * ORDERED read, not a cache flush.
 *
 * A target may accept a new login with the same ISID while it is still executing writes of the old
 * session, although RFC 7143, 6.3.5, requires it to terminate them. A command with the ORDERED
 * attribute starts only after all older commands have completed (SAM-5, "ORDERED task attribute"),
 * so once an ORDERED READ has been executed, no old write can reach the medium. TEST UNIT READY and
 * INQUIRY are not sufficient, because targets let them bypass queued commands.
 *
 * Two SIMPLE commands precede the read. TEST UNIT READY clears unit attentions, because tgt can
 * crash if an ORDERED command encounters one. INQUIRY detects LIO, which drains old commands during
 * the login and must never receive an ORDERED command. Writes are waiting, so each is omitted if
 * the LUN is already known not to need it.
 *
 * Events and actions are those of dsm-probe.h. The data that the read returns is ignored.
 */
#pragma once

#include <stdint.h>

#include "pathd/dsm-probe.h"

#define DSM_BARRIER_DATA_MAX 65536 /* largest block size that pathd supports */
#define DSM_BARRIER_PAGE_BYTES 252 /* of VPD page 83h; the relevant designators come first */

/** The read that confirms the drain of a LUN. */
enum dsm_barrier_method {
	DSM_BARRIER_UNKNOWN, /* an INQUIRY decides */
	DSM_BARRIER_ORDERED,
	DSM_BARRIER_SIMPLE, /* the login has already waited for the old commands */
	DSM_BARRIER_NONE,   /* no read can confirm it, so the barrier fails */
};

/** dsm_barrier_method - return the method for a LUN with these flags of struct dsm_quirks. */
enum dsm_barrier_method dsm_barrier_method(unsigned int quirks);

struct dsm_barrier {
	enum dsm_barrier_method method;
	uint32_t block_bytes;
	uint8_t step; /* private: the current command */
	struct dsm_series series;
	struct dsm_attempts attempts; /* retry counters of the current step */
	bool ordered;                 /* send ->command as ORDERED; false: SIMPLE */
	/* ->timeout_ms is 0, because the command waits as long as the old writes take */
	struct dsm_probe_command command;
};

/**
 * dsm_barrier_init - initialize @barrier. There is nothing to free.
 * @block_bytes: the LUN's block size; 0: unknown
 */
void dsm_barrier_init(struct dsm_barrier *barrier, uint32_t block_bytes,
		      enum dsm_barrier_method method);

/**
 * dsm_barrier_handle - process one event and return the next action.
 * @fault: written only on failure; explains why this path cannot confirm the drain
 *
 * Returns DSM_PROBE_SEND, _SLEEP, _IDLE, DSM_PROBE_DONE once the drain is confirmed, or the
 * negative errno in @fault. After -EOPNOTSUPP, a new attempt on this port is useless: the method is
 * DSM_BARRIER_NONE, or the port denies the commands (reserved, standby, no such LUN, …). The caller
 * must then try another port or wait for a timeout.
 */
int dsm_barrier_handle(struct dsm_barrier *barrier, const struct dsm_probe_event *event,
		       struct fault *fault);
