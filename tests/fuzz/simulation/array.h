/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Drives the simulated target by the clock, and gives its gateways the faults of a scenario. */
#pragma once

#include "tcp.h"

/** What only the array can know. */
struct array_observer {
	/**
	 * A write from @connection is about to overwrite one that the daemon sent later. The array
	 * discards it, so that the clients can go on verifying all data.
	 */
	void (*late_write)(void *owner, const struct connection *connection, uint32_t lun);
	/** An ORDERED command from @connection has been executed. */
	void (*barrier)(void *owner, const struct connection *connection, uint32_t lun);
	void *owner;
};

struct array {
	const struct scenario *scenario;
	struct target *target;
	struct array_observer observer;
	uint32_t begun;                                 /* bit mask of the faults that have begun */
	uint64_t sequences[TARGET_LUNS][TARGET_BLOCKS]; /* of the last write to each block */
	uint64_t accepted_ms[TARGET_LUNS];     /* when it accepted the newest executed client I/O */
	uint64_t medium_error_ms[TARGET_LUNS]; /* when it last reported one */
	uint64_t next_ms; /* when a login or command is next due; set by array_run() */
};

void array_open(struct array *array, const struct scenario *scenario, struct target *target,
		const struct array_observer *observer);

/** array_run - read the PDUs and execute the commands that are due. Returns true if there were any. */
bool array_run(struct array *array);

/**
 * array_barrier_blocks - return whether an ORDERED command has to wait, and blocks the newer
 * commands to @lun on @portal.
 */
bool array_barrier_blocks(const struct array *array, uint32_t portal, uint32_t lun);
