/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Explains the stalled and failed requests that the data plane reports for a map. */
#pragma once

#include <stdint.h>

#include "pathd/plane.h"

struct map;

/** What stalled requests wait for. MapStats in org.pathd.varlink describes these for users. */
enum stall_cause {
	STALL_UNKNOWN,
	STALL_RESPONSE,
	STALL_RETRY,
	STALL_QUEUE,
	STALL_PATH,
	STALL_PORT_GROUP,
	STALL_REVALIDATION,
	STALL_RESERVATION,
	STALL_WRITE_DRAIN,
	STALL_CAUSE_COUNT,
};

/** Only stall.c changes this. */
struct map_stall {
	/* The current stall. All are 0 if there is none. */
	struct {
		uint32_t requests;
		uint32_t longest_ms;
		enum stall_cause cause;
		uint32_t most_requests;
		uint32_t path_id;                     /* the last one that was reported */
		uint32_t cause_ms[STALL_CAUSE_COUNT]; /* how much of ->longest_ms each explains */
	} now;
	uint32_t count;      /* completed stalls */
	uint64_t total_ms;   /* sum of their longest requests */
	uint32_t longest_ms; /* longest stalled request since stall_reset_longest() */
};

/** Updates the map's conditions, and emits the event after a stall. */
void stall_on_report(struct map *map, const struct plane_io_report *report);
void stall_reset_longest(struct map *map);
/** Returns the name of @cause in the API. */
const char *stall_cause_name(enum stall_cause cause);
