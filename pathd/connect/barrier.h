/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Runs a write drain (see write-drain.h) on a temporary connection that the manager owns,
 * without the data plane.
 *
 * The caller has logged in with the ISID of a failed session. This module sends each LUN a barrier,
 * an ORDERED read that completes only after the commands that the failed session left behind (state
 * machine: dsm-barrier.h), and then logs out. It runs in the main event loop and never blocks.
 *
 * Over iSER no barrier can be sent. The login then confirms only the LUNs whose target is known to
 * finish old commands first. If others remain, ->done() reports -EOPNOTSUPP.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/dsm-barrier.h"

struct barrier;
struct fault;
struct iscsi_negotiated;
struct sd_event;

/** A LUN that may have unfinished writes from the failed session. */
struct barrier_lun {
	uint64_t lun;
	uint32_t block_bytes; /* 0: unknown */
	enum dsm_barrier_method method;
};

struct barrier_events {
	/**
	 * A command was sent to @lun (@out is true), or the LUN waits to retry and has none
	 * outstanding.
	 */
	void (*outstanding)(void *owner, uint64_t lun, bool out);
	/**
	 * All writes to @lun from before the login have finished, or @fault says why this target
	 * port cannot confirm that. Called once per LUN, unless the connection fails first.
	 */
	void (*lun_done)(void *owner, uint64_t lun, const struct fault *fault);
	/**
	 * Every LUN has been reported, or the connection failed first (@fault). The barrier is
	 * already freed.
	 */
	void (*done)(void *owner, const struct fault *fault);
};

/**
 * barrier_start - start sending barriers. A barrier has no time limit as long as the target
 * responds.
 * @fd: connected, in full-feature phase, nothing read beyond the login; consumed even on failure
 * @luns: copied; if @count is 0, the session is only logged out
 * @timeout_ms: the connection fails if the target sends nothing for this long; 100 .. 600000
 *
 * Returns 0 and *out, which is valid until ->done() is called, or a negative errno in @fault. No
 * callback runs before this function returns.
 */
int barrier_start(struct sd_event *event, uint32_t session_id, int fd,
		  const struct iscsi_negotiated *negotiated, const struct barrier_lun *luns,
		  size_t count, uint32_t timeout_ms, const struct barrier_events *events,
		  void *owner, struct barrier **out, struct fault *fault);

/** barrier_is_running - return whether @lun is one of the LUNs, and has not been reported yet. */
bool barrier_is_running(const struct barrier *barrier, uint64_t lun);

/**
 * barrier_cancel - close the connection and free @barrier without further callbacks. NULL is
 * allowed.
 */
void barrier_cancel(struct barrier *barrier);

/**
 * barrier_log_out - send a Logout Request on a connection that has sent nothing since its login.
 * Does not wait for the response, and does not close @fd.
 */
void barrier_log_out(int fd, const struct iscsi_negotiated *negotiated);
